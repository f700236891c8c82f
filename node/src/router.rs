//! Connects the pages, the API and the Jellyfin API to the HTTP server, behind the checks that all requests pass.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
};

use axum::{
    Router,
    extract::{ConnectInfo, Request},
    http::{Extensions, HeaderMap, StatusCode, Version, header},
    middleware,
    response::IntoResponse as _,
};
use horahora_http::{
    apps::{self, quick_connect::QuickConnect},
    auth, error,
    media::direct::DirectFiles,
    outside, routes,
    state::{AppState, Stop},
};
use horahora_server::Handler;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower::{Service as _, service_fn};
use tower_http::compression::{CompressionLayer, CompressionLevel};

/// Runs the HTTP server until `stop`. Open requests are completed.
pub(crate) async fn serve(listener: TcpListener, state: Arc<AppState>, stop: CancellationToken) {
    horahora_pages::share::begin_feed_ids(&state);
    horahora_jellyfin::discovery::answer_apps(&state, &listener);
    let outside = outside::ProxyPaths::new(&state.key.node_id());
    let files = Arc::new(DirectFiles::new(&state, &outside));
    let router = router(state, &stop);
    horahora_server::serve(listener, files, entrance(router, outside), stop).await;
}

/// The routes as seen from outside: below a path of a reverse proxy, and with the paths that Jellyfin apps use.
fn entrance(router: Router, outside: outside::ProxyPaths) -> Handler {
    Handler::new(service_fn(move |mut request: Request| {
        let (mut router, outside) = (router.clone(), outside.clone());
        async move {
            let from = request.extensions().get::<ConnectInfo<SocketAddr>>();
            let from = from.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |ConnectInfo(from)| from.ip());
            let base = match outside.enter(from, &mut request) {
                Ok(base) => base,
                Err(error) => return Ok(error.into_response()),
            };
            let is_app = apps::paths::enter(&mut request);
            let mut answer = router.call(request).await?;
            if is_app {
                apps::paths::leave(answer.headers_mut());
            }
            outside.leave(&base, answer.headers_mut());
            Ok(answer)
        }
    }))
}

/// All routes. Middleware added last runs first.
fn router(state: Arc<AppState>, stop: &CancellationToken) -> Router {
    let (gate, guard) = (
        middleware::from_fn_with_state(Arc::clone(&state), auth::gate::gate),
        middleware::from_fn_with_state(Arc::clone(&state), auth::guard::guard),
    );
    let byte_access =
        middleware::from_fn_with_state(Arc::clone(&state), auth::byte_access::check_byte_access);
    let error_pages =
        middleware::from_fn_with_state(Arc::clone(&state), horahora_pages::messages::errors_for_people);
    let bytes = routes::bytes()
        .merge(horahora_jellyfin::byte_routes())
        .method_not_allowed_fallback(error::no_such_method)
        .layer(byte_access.clone());
    let downloads = routes::downloads()
        .method_not_allowed_fallback(error::no_such_method)
        .layer(byte_access)
        .layer(error_pages.clone())
        .layer(middleware::from_fn(auth::language::set_language));
    horahora_pages::routes::all()
        .merge(routes::login())
        .merge(horahora_api::routes::pages())
        .layer(middleware::from_fn_with_state(Arc::clone(&state), horahora_pages::library::for_viewer))
        .merge(horahora_api::routes::all())
        .merge(routes::media())
        .merge(horahora_jellyfin::routes())
        .fallback(error::no_such_page)
        .method_not_allowed_fallback(error::no_such_method)
        .layer(middleware::from_fn(error::in_one_form))
        .layer(gate)
        .layer(middleware::from_fn_with_state(Arc::clone(&state), auth::audit::record))
        .layer(guard)
        .layer(error_pages)
        .layer(middleware::from_fn(auth::language::set_language))
        .layer(middleware::from_fn(outside::links::rewrite))
        .layer(CompressionLayer::new().quality(CompressionLevel::Fastest).compress_when(is_text))
        .layer(axum::Extension(Stop(stop.clone())))
        .layer(axum::Extension(QuickConnect::default()))
        .merge(bytes)
        .merge(downloads)
        .with_state(state)
}

/// Whether to compress an answer. Only generated text is compressed: files have an ETag, and their bytes are sent unchanged.
fn is_text(_: StatusCode, _: Version, headers: &HeaderMap, _: &Extensions) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let texts =
        ["text/html", "text/javascript", "application/json", "application/atom+xml", "application/dash+xml"];
    !headers.contains_key(header::ETAG) && texts.iter().any(|text| kind.starts_with(text))
}
