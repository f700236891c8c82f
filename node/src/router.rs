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
use horahora_http_server::Handler;
use horahora_web_services::{
    apps::{self, quick_connect::QuickConnect},
    auth::{
        self,
        proxies::TrustedProxies,
        rights::{Rights, Routes},
    },
    balancer, error,
    forms::{self, Forms},
    outside, routes,
    state::{AppState, Stop, auth::Auth},
};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower::{Service as _, service_fn};
use tower_http::compression::{CompressionLayer, CompressionLevel};

/// Runs the HTTP server until `stop`. Open requests are completed.
pub(crate) async fn serve(listener: TcpListener, state: Arc<AppState>, stop: CancellationToken) {
    horahora_pages::share::begin_feed_ids(&state.node_records);
    horahora_jellyfin::discovery::answer_apps(&state.config, &state.key, &state.sync, &listener);
    let proxies = TrustedProxies::new(&state.config.trusted_proxies);
    let outside = outside::ProxyPaths::new(&state.key.node_id(), proxies.clone());
    let auth = Arc::clone(&state.auth);
    let https = state.https.clone();
    let router = router(state, &stop);
    horahora_http_server::serve(listener, &https, entrance(router, outside, proxies, auth), stop).await;
}

/// The routes as seen from outside: below a path of a reverse proxy, and with the paths that Jellyfin apps use. From here
/// on, `ConnectInfo` has the address of the client instead of its proxy.
fn entrance(
    router: Router,
    outside: outside::ProxyPaths,
    proxies: TrustedProxies,
    auth: Arc<Auth>,
) -> Handler {
    Handler::new(service_fn(move |mut request: Request| {
        let (mut router, outside) = (router.clone(), outside.clone());
        let (proxies, auth) = (proxies.clone(), Arc::clone(&auth));
        async move {
            let from = request.extensions().get::<ConnectInfo<SocketAddr>>();
            let from = from.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |ConnectInfo(from)| from.ip());
            let base = match outside.enter(from, &mut request) {
                Ok(base) => base,
                Err(error) => return Ok(error.into_response()),
            };
            let source = proxies.source(from, request.headers());
            if source.is_untrusted_proxy {
                auth.notice_proxy(source.client, request.headers());
            }
            request.extensions_mut().insert(ConnectInfo(SocketAddr::new(source.client, 0)));
            let is_app = apps::paths::enter(&mut request);
            let is_shared = balancer::is_shared_media(&request);
            let mut response = router.call(request).await?;
            if is_shared {
                balancer::pass_on(&mut response);
            }
            if is_app {
                apps::paths::leave(response.headers_mut());
            }
            outside.leave(&base, response.headers_mut());
            Ok(response)
        }
    }))
}

/// The routes by the middleware that they pass: pages, other routes, file data, and downloads.
fn route_sets() -> [Routes; 4] {
    [
        horahora_pages::routes::all().merge(routes::login()).merge(horahora_api::routes::pages()),
        horahora_api::routes::all().merge(routes::media()).merge(horahora_jellyfin::routes()),
        routes::bytes().merge(horahora_jellyfin::byte_routes()),
        routes::downloads(),
    ]
}

/// All routes. Middleware added last runs first.
fn router(state: Arc<AppState>, stop: &CancellationToken) -> Router {
    let mut rights = Rights::default();
    let [pages, others, bytes, downloads] = route_sets().map(|routes| rights.register(routes));
    let guard_state = (Arc::clone(&state), Arc::new(rights));
    let gate = middleware::from_fn_with_state(guard_state.clone(), auth::gate::gate);
    let guard = middleware::from_fn_with_state(guard_state.clone(), auth::guard::guard);
    let byte_access = middleware::from_fn_with_state(guard_state, auth::byte_access::check_byte_access);
    let error_pages =
        middleware::from_fn_with_state(Arc::clone(&state), horahora_pages::messages::errors_for_people);
    let bytes = bytes.method_not_allowed_fallback(error::no_such_method).layer(byte_access.clone());
    let downloads = downloads
        .method_not_allowed_fallback(error::no_such_method)
        .layer(byte_access)
        .layer(error_pages.clone())
        .layer(middleware::from_fn(auth::language::set_language));
    let guarded = pages
        .layer(middleware::from_fn_with_state(Arc::clone(&state), horahora_pages::library::for_viewer))
        .merge(others)
        .fallback(error::no_such_page)
        .method_not_allowed_fallback(error::no_such_method)
        .layer(middleware::from_fn(error::in_one_form))
        .layer(gate)
        .layer(middleware::from_fn_with_state(Arc::clone(&state), horahora_pages::swapped_links::open_copy))
        .layer(middleware::from_fn_with_state(Arc::clone(&state), auth::audit::record))
        .layer(guard);
    let forms = Forms::new(Arc::clone(&state), guarded.clone().with_state(Arc::clone(&state)));
    guarded
        .layer(middleware::from_fn_with_state(forms, forms::handle))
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
    let texts = [
        "text/html",
        "text/javascript",
        "application/json",
        "application/atom+xml",
        "application/dash+xml",
        "application/xml",
    ];
    !headers.contains_key(header::ETAG) && texts.iter().any(|text| kind.starts_with(text))
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use horahora_web_services::auth::rights::Need::{Admin, Anyone, Moderator, Trusted, Viewer, Watching};

    use super::*;

    #[test]
    fn routes_need_the_right_role() {
        let mut rights = Rights::default();
        let _routers = route_sets().map(|routes| rights.register(routes));
        for (method, path, need) in [
            ("GET", "/", Watching),
            ("GET", "/watch/niconico%3Asm9", Watching),
            ("GET", "/media/bafy/v480/1.m4s", Watching),
            ("GET", "/login", Anyone),
            ("GET", "/robots.txt", Anyone),
            ("GET", "/video/BV1GJ411x7h7", Watching),
            ("GET", "/metrics", Admin),
            ("POST", "/sign-up", Anyone),
            ("POST", "/language", Anyone),
            ("GET", "/assets/app.js", Anyone),
            ("GET", "/account", Viewer),
            ("POST", "/account/password", Viewer),
            ("POST", "/logout", Viewer),
            ("GET", "/library", Viewer),
            ("PUT", "/api/v1/account/favourites/x", Viewer),
            ("POST", "/archive", Trusted),
            ("POST", "/api/v1/requests", Trusted),
            ("DELETE", "/api/v1/requests/bafy", Moderator),
            ("POST", "/moderate", Moderator),
            ("POST", "/moderate/uploads", Moderator),
            ("GET", "/api/v1/reports", Moderator),
            ("POST", "/api/v1/videos/x/reports", Watching),
            ("PATCH", "/api/v1/uploads/x", Viewer),
            ("OPTIONS", "/api/v1/uploads", Viewer),
            ("POST", "/api/v1/uploads/x/verdict", Moderator),
            ("GET", "/lists", Viewer),
            ("GET", "/lists/x", Watching),
            ("POST", "/lists/x", Viewer),
            ("GET", "/people", Moderator),
            ("POST", "/people", Admin),
            ("GET", "/api/v1/people", Admin),
            ("GET", "/api/v1/sites", Admin),
            ("GET", "/api/v1/imports", Admin),
            ("POST", "/api/v1/imports", Admin),
            ("GET", "/api/v1/approvals", Moderator),
            ("GET", "/api/v1/openapi.json", Watching),
            ("GET", "/api/v1/inspect", Trusted),
            ("POST", "/api/v1/people", Anyone),
            ("POST", "/api/v1/people/12D3", Admin),
            ("POST", "/groups", Admin),
            ("POST", "/api/v1/login-links", Admin),
            ("POST", "/jellyfin/users/authenticatebyname", Anyone),
            ("GET", "/jellyfin/items", Viewer),
            ("GET", "/jellyfin/items/a/images/primary", Anyone),
            ("POST", "/jellyfin/items/a/images/primary", Viewer),
            ("POST", "/anything/else", Admin),
            ("OPTIONS", "/", Watching),
            ("GET", "/settings/unknown", Admin),
            ("GET", "/api/v1/tags", Moderator),
        ] {
            let request = Request::builder().method(method).uri(path).body(Body::empty()).unwrap();
            assert_eq!(rights.need(&request), need, "{method} {path}");
        }
    }
}
