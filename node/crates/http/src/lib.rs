//! The web interface and the API. A handler reads its parameters, calls one method and returns the result.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::Arc,
};

use axum::{
    Router,
    extract::{ConnectInfo, DefaultBodyLimit, Request},
    http::{Extensions, HeaderMap, Method, StatusCode, Version, header},
    middleware,
    response::IntoResponse as _,
    routing::{delete, get, post, put},
};
use horahora_server::{Files, Handler, OpenFile};
use horahora_system::clock;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tower::{Service as _, service_fn};
use tower_http::compression::{CompressionLayer, CompressionLevel};

use crate::{
    apps::{paths, quick_connect::QuickConnect},
    state::Stop,
};

mod api;
mod apps;
mod auth;
pub mod check_names;
mod error;
mod format;
mod jellyfin;
mod media;
mod oembed;
mod outside;
mod pages;
mod params;
mod queries;
mod services;
mod setting_names;
mod state;

pub use format::doing;
pub use state::{AppState, NodeParts, auth::Auth, popular::Popular, replies::Replies};

/// Maximum size of an exported account, with full favourites, history and lists.
const ACCOUNT_BYTES: usize = 8 << 20;

/// Runs the HTTP server until `stop`. Open requests are completed.
pub async fn serve(listener: TcpListener, state: Arc<AppState>, stop: CancellationToken) {
    if let Err(error) = pages::share::begin_feed_ids(&state) {
        tracing::error!("could not save the start of the feed IDs: {error}");
    }
    jellyfin::discovery::answer_apps(&state, &listener);
    let outside = outside::ProxyPaths::new(&state.key.node_id());
    let files = Arc::new(DirectFiles { state: Arc::clone(&state), outside: outside.clone() });
    let router = router(state, &stop);
    horahora_server::serve(listener, files, entrance(router, outside), stop).await;
}

/// Files for requests that need neither the router nor any waiting.
struct DirectFiles {
    state: Arc<AppState>,
    outside: outside::ProxyPaths,
}

impl Files for DirectFiles {
    fn version(&self) -> u64 {
        // Sessions end with time. Everything else that decides about access is in the database.
        self.state.store.writes() + clock::steady().0 / 1_000
    }

    fn find(&self, from: IpAddr, method: &Method, path: &str, headers: &HeaderMap) -> Option<OpenFile> {
        if !media::direct::is_direct(method, path) || headers.contains_key(auth::client::PREFIX) {
            return None;
        }
        let headers = self.outside.with_common_cookie(headers);
        media::direct::find(&self.state, from, (method, path, &headers))
    }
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
            let is_app = paths::enter(&mut request);
            let mut answer = router.call(request).await?;
            if is_app {
                paths::leave(answer.headers_mut());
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
    let error_pages = middleware::from_fn_with_state(Arc::clone(&state), pages::messages::errors_for_people);
    let bytes = byte_routes()
        .merge(jellyfin::byte_routes())
        .method_not_allowed_fallback(error::no_such_method)
        .layer(byte_access.clone());
    let downloads = download_routes()
        .method_not_allowed_fallback(error::no_such_method)
        .layer(byte_access)
        .layer(error_pages.clone())
        .layer(middleware::from_fn(auth::language::set_language));
    page_routes()
        .layer(middleware::from_fn_with_state(Arc::clone(&state), pages::library::for_viewer))
        .merge(api_routes())
        .merge(account_routes())
        .merge(media_routes())
        .merge(jellyfin::routes())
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

fn page_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/", get(pages::home::home))
        .route("/search", get(pages::search::page))
        .route("/archive", get(pages::archive::archive).post(pages::archive::request))
        .route("/archive/{request}", get(pages::requests::page).post(pages::requests::change))
        .route("/metrics", get(api::metrics::metrics))
        .route("/moderate", get(pages::moderate::page).post(pages::moderate::change))
        .route("/moderate/log", get(pages::audit::page))
        .route("/moderate/several", post(pages::selection::form))
        .route("/moderate/measures", get(pages::measures::page).post(pages::measures::change))
        .route("/sites", get(pages::sites::page).post(pages::sites::change))
        .route("/nodes", get(pages::nodes::nodes).post(pages::nodes::add_form))
        .route("/nodes/forget", post(pages::nodes::forget_form))
        .route("/groups", get(pages::groups::to_page).post(pages::groups::create))
        .route("/groups/join", get(pages::groups::to_page).post(pages::groups::join))
        .route("/groups/joins/forget", post(pages::groups::forget_join))
        .route("/groups/invite", get(pages::groups::to_page).post(pages::groups::invite))
        .route("/groups/{group}/role", get(pages::groups::to_page).post(pages::groups::role))
        .route("/groups/{group}/remove", get(pages::groups::to_page).post(pages::handover::remove))
        .route("/groups/{group}/bring", get(pages::groups::to_page).post(pages::groups::bring))
        .route("/groups/{group}/leave", get(pages::groups::to_page).post(pages::handover::leave))
        .route("/groups/{group}/stay", get(pages::groups::to_page).post(pages::handover::cancel))
        .route("/groups/{group}/copies", get(pages::groups::to_page).post(pages::groups::copies))
        .route("/safety", get(pages::safety::page).post(pages::safety::change))
        .route("/sharing", get(pages::sharing::page).post(pages::sharing::withdraw))
        .route("/watch/{video}/visibility", post(pages::sharing::change))
        .route("/groups/{group}/forget", get(pages::groups::to_page).post(pages::groups::forget_group))
        .route("/groups/{group}/policy", get(pages::groups::to_page).post(pages::groups::policy))
        .route("/watch/{video}", get(pages::watch::watch))
        .route("/watch/{video}/look", post(pages::watch::look))
        .route("/watch/{video}/hide", post(pages::measures::form))
        .route("/watch/{video}/delete", post(pages::deletion::form))
        .route("/watch/{video}/report", post(pages::reports::form))
        .route("/watch/{video}/keep", post(pages::watch::keep))
        .route("/watch/{video}/say", post(pages::comments::form))
        .route("/watch/{video}/let-go", post(pages::watch::let_go))
        .route("/creators/{site}/{id}", get(pages::creators::page))
        .route("/embed/{video}", get(pages::share::embed))
        .route("/oembed", get(pages::share::oembed))
        .route("/feeds/search.atom", get(pages::share::atom))
        .route("/login", get(auth::login::login).post(auth::login::log_in))
        .route("/logout", post(auth::login::log_out))
        .route("/sign-up", get(auth::sign_up::sign_up_page).post(auth::sign_up::sign_up))
        .route("/sign-up/moving", post(auth::sign_up::move_in).layer(DefaultBodyLimit::max(ACCOUNT_BYTES)))
        .route("/account", get(pages::account::page).post(pages::account::change))
        .route("/account/tokens", get(pages::account::page).post(pages::tokens::form))
        .route("/language", post(auth::language::choose))
        .route("/library", get(pages::library::page).post(pages::library::change))
        .route("/following", get(pages::following::page).post(pages::following::change))
        .route("/lists", get(pages::lists::all).post(pages::lists::make))
        .route("/lists/{list}", get(pages::lists::page).post(pages::lists::change))
        .route(
            "/upload",
            get(pages::uploads::page).post(pages::uploads::send).layer(DefaultBodyLimit::disable()),
        )
        .route("/upload/{upload}", post(pages::uploads::change))
        .route("/moderate/uploads", get(pages::uploads::queue).post(pages::uploads::judge))
        .route("/moderate/reports", get(pages::reports::page).post(pages::reports::answer_form))
        .route("/people", get(pages::people::page).post(pages::people::change))
        .route("/setup", get(pages::setup::page).post(pages::setup::begin))
        .route("/settings/log", get(pages::logs::page))
        .route("/settings/health", get(pages::health::page))
        .route("/settings/rest", post(pages::quiet_hours::change))
        .route("/settings", get(pages::settings::page).post(pages::settings::change))
        .route("/settings/cleanup", post(pages::cleanup::change))
        .route("/pages/{page}", get(pages::about_pages::page).post(pages::about_pages::change))
        .route("/api", get(api::openapi::page))
        .route("/app.webmanifest", get(pages::assets::app))
        .route("/assets/{name}", get(pages::assets::asset))
}

fn api_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/healthz", get(api::node::healthz))
        .route("/api/v1/openapi.json", get(api::openapi::json))
        .route("/api/v1/node", get(api::node::node))
        .route("/api/v1/requests", get(api::requests::list).post(api::requests::submit))
        .route(
            "/api/v1/requests/{request}",
            get(api::requests::one).post(api::requests::change).delete(api::requests::remove),
        )
        .route("/api/v1/imports", get(api::imports::preview).post(api::imports::import))
        .route("/api/v1/archive.car", get(api::car::export).post(api::car::import))
        .route("/api/v1/requests/{request}/videos", get(api::requests::videos))
        .route("/api/v1/requests/{request}/retry", post(api::requests::retry))
        .route("/api/v1/approvals", get(api::approvals::queue).post(api::approvals::judge))
        .route("/api/v1/sites", get(api::sites::list))
        .route(
            "/api/v1/sites/{site}/cookies",
            put(api::sites::keep_cookies).delete(api::sites::forget_cookies),
        )
        .route("/api/v1/sites/{site}/resume", post(api::sites::resume))
        .route("/api/v1/sites/{site}/test", post(api::sites::test))
        .route("/api/v1/search", get(api::search::list))
        .route("/api/v1/inspect", get(api::inspect::inspect))
        .route("/api/v1/videos", get(api::videos::videos))
        .route("/api/v1/videos/{video}", get(api::videos::video).delete(api::deletion::api))
        .route("/api/v1/videos/{video}/keep", post(api::videos::keep).delete(api::videos::let_go))
        .route("/api/v1/videos/{video}/look", post(api::videos::look))
        .route("/api/v1/videos/{video}/redo", post(api::videos::redo))
        .route("/api/v1/logs", get(api::logs::list))
        .route("/api/v1/health", get(api::health::api))
        .route("/api/v1/backup", get(api::health::download).post(api::health::leave))
        .route(
            "/api/v1/rest",
            get(api::quiet_hours::show).post(api::quiet_hours::begin).delete(api::quiet_hours::end),
        )
        .route("/api/v1/scrub", get(api::health::scrub).post(api::health::scrub_now))
        .route("/api/v1/tags", post(api::tags::correct))
        .route("/api/v1/measures", get(api::measures::list).post(api::measures::decide))
        .route("/api/v1/measures/threshold", put(api::measures::threshold))
        .route("/api/v1/measures/lists/{node}", get(api::measures::words).put(api::measures::weigh))
        .route("/api/v1/videos/{video}/replies", get(api::replies::list))
        .route("/api/v1/videos/{video}/hidden", post(api::measures::hide).delete(api::measures::show))
        .route("/api/v1/videos/{video}/reports", post(api::reports::report))
        .route("/api/v1/reports", get(api::reports::list))
        .route("/api/v1/reports/{report}", post(api::reports::answer))
        .route(
            "/api/v1/uploads",
            get(api::uploads::list).post(api::uploads::begin).options(api::uploads::supported_versions),
        )
        .route(
            "/api/v1/uploads/{upload}",
            get(api::uploads::one)
                .head(api::uploads::head)
                .post(api::uploads::post)
                .patch(api::uploads::append)
                .delete(api::uploads::remove),
        )
        .route("/api/v1/uploads/{upload}/file", get(api::uploads::file))
        .route("/api/v1/uploads/{upload}/thumbnail", put(api::uploads::thumbnail))
        .route("/api/v1/uploads/{upload}/verdict", post(api::uploads::judge))
        .route(
            "/api/v1/lists/{list}",
            get(api::lists::one).post(api::lists::api_change).delete(api::lists::remove),
        )
        .route("/api/v1/audit", get(api::audit::list))
        .route("/api/v1/videos/{video}/comments", get(api::comments::comments).post(api::comments::comment))
        .route("/api/v1/videos/{video}/danmaku", get(api::comments::danmaku).post(api::comments::add_danmaku))
        .route("/api/v1/videos/{video}/vote", post(api::comments::vote))
        .route("/api/v1/videos/{video}/view", post(api::comments::view))
        .route("/api/v1/comments/{act}", delete(api::comments::remove_comment))
        .route("/api/v1/creators/{site}/{id}", get(api::creators::one))
        .route("/api/v1/nodes", get(api::nodes::list).post(api::nodes::add))
        .route("/api/v1/nodes/{node}", delete(api::nodes::forget))
        .route("/api/v1/videos/{video}/who", get(api::groups::who))
        .route("/api/v1/videos/{video}/holders", get(api::proofs::holders))
        .route("/api/v1/nodes/{node}/audit", post(api::proofs::audit))
        .merge(group_routes())
        .route("/api/v1/jobs", get(api::jobs::jobs))
        .route("/api/v1/verify", post(api::node::verify))
        .route("/api/v1/people", get(api::people::list).post(api::account::api_sign_up))
        .route("/api/v1/people/{person}", post(api::people::rule).delete(api::people::remove))
        .route("/api/v1/invitations", get(api::people::invitations).post(api::people::invite))
        .route("/api/v1/pages/{page}", get(api::about_pages::one).put(api::about_pages::set))
        .route("/api/v1/settings", get(api::settings::list).post(api::settings::set))
        .route("/api/v1/settings/cleanup", get(api::cleanup::show).post(api::cleanup::set))
        .route("/api/v1/restart", post(api::settings::restart))
        .route("/api/v1/house", get(api::people::house).post(api::people::set_house))
        .route("/api/v1/login-links", post(api::account::login_link))
        .route("/api/v1/events", get(api::events::events))
}

fn group_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/v1/groups", get(api::groups::list).post(api::groups::create))
        .route("/api/v1/groups/join", post(api::groups::join))
        .route("/api/v1/groups/{group}", delete(api::groups::forget))
        .route("/api/v1/groups/{group}/members", get(api::groups::members))
        .route("/api/v1/groups/{group}/members/{node}", post(api::groups::rule).delete(api::handover::remove))
        .route(
            "/api/v1/groups/{group}/members/{node}/handover",
            get(api::handover::show).delete(api::handover::cancel),
        )
        .route("/api/v1/groups/preview", post(api::groups::preview))
        .route("/api/v1/safety", get(api::safety::api))
        .route("/api/v1/sharing", get(api::sharing::show))
        .route("/api/v1/sharing/withdraw", post(api::sharing::withdraw))
        .route("/api/v1/videos/{video}/visibility", post(api::sharing::set))
        .route("/api/v1/groups/{group}/invites", post(api::groups::invite))
        .route("/api/v1/groups/{group}/bring", post(api::groups::bring))
        .route("/api/v1/groups/{group}/leave", post(api::handover::leave))
        .route("/api/v1/groups/{group}/policy", get(api::groups::policy).post(api::groups::set_policy))
        .route("/api/v1/groups/{group}/outlook", get(api::outlook::api))
        .route("/api/v1/groups/{group}/rules", get(api::approvals::rules).post(api::approvals::set_rules))
}

fn account_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/v1/session", post(api::account::api_log_in))
        .route("/api/v1/account", get(api::account::mine).delete(api::account::remove))
        .route("/api/v1/account/password", post(api::account::api_password))
        .route("/api/v1/account/export", get(api::account::export))
        .route("/api/v1/account/favourites", get(api::library::favourites))
        .route(
            "/api/v1/account/favourites/{video}",
            put(api::library::keep_favourite).delete(api::library::drop_favourite),
        )
        .route(
            "/api/v1/account/following",
            get(api::following::list).post(api::following::follow).delete(api::following::unfollow),
        )
        .route("/api/v1/account/following/videos", get(api::following::videos))
        .route("/api/v1/account/lists", get(api::lists::mine).post(api::lists::api_make))
        .route("/api/v1/account/reports", get(api::reports::mine))
        .route("/api/v1/account/tokens", get(api::tokens::list).post(api::tokens::make))
        .route("/api/v1/account/tokens/{token}", delete(api::tokens::end))
        .route(
            "/api/v1/account/history",
            get(api::library::history).post(api::library::rest).delete(api::library::clear_history),
        )
        .route("/api/v1/account/history/{video}", delete(api::library::forget))
        .route("/api/v1/account/later", get(api::library::later))
        .route(
            "/api/v1/account/later/{video}",
            put(api::library::keep_for_later).delete(api::library::drop_later),
        )
        .route(
            "/api/v1/account/progress",
            get(api::progress::list).put(api::progress::take_over).delete(api::progress::forget_all),
        )
        .route(
            "/api/v1/account/progress/{video}",
            get(api::progress::one).put(api::progress::report).delete(api::progress::forget),
        )
        .route("/api/v1/account/session", delete(api::account::api_log_out))
        .route("/api/v1/account/sessions/{session}", delete(api::account::end_session))
}

fn media_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/media/live/{capture}/manifest.mpd", get(media::playlists::live_mpd))
        .route("/media/live/{capture}/playlist.m3u8", get(media::playlists::live_playlist))
        .route("/media/live/{capture}/poster.jpg", get(media::files::live_poster))
        .route("/media/live/{capture}/subtitles/{number}", get(media::files::live_subtitles))
        .route("/media/{manifest}/manifest.mpd", get(media::playlists::mpd))
        .route("/media/{manifest}/playlist.m3u8", get(media::playlists::playlist))
        .route("/media/{manifest}/open.m3u", get(media::playlists::open))
        .route("/media/{manifest}/poster.jpg", get(media::files::poster))
        .route(
            "/media/{manifest}/poster/{file}",
            get(media::thumbnails::small).layer(axum::Extension(media::thumbnails::Turns::default())),
        )
        .route("/media/{manifest}/subtitles/{number}", get(media::files::subtitles))
        .route("/media/{manifest}/danmaku/{number}", get(media::danmaku::danmaku))
        .route("/media/{manifest}/danmaku.json", get(media::danmaku::all_danmaku))
        .route("/media/{manifest}/chapters.vtt", get(media::storyboard::chapters))
        .route("/media/{manifest}/storyboard.vtt", get(media::storyboard::storyboard))
        .route("/media/{manifest}/storyboard/{sheet}", get(media::storyboard::sheet))
        .route("/media/{manifest}/info.json", get(media::files::info))
        .route("/ipfs/{cid}", get(media::car::ipfs))
}

/// Routes that return file data. They have a cheaper access check, because players call them many times per second.
fn byte_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/media/live/{capture}/{rendition}/{file}", get(media::segments::live_segment))
        .route("/media/{manifest}/{rendition}/{file}", get(media::segments::segment))
        .route("/blobs/{cid}", get(media::files::blob))
}

/// Files that people download in a browser, so errors are shown as pages.
fn download_routes() -> Router<Arc<AppState>> {
    Router::new().route("/media/{manifest}/original/{number}", get(media::files::original)).route(
        "/media/{manifest}/download",
        get(media::download::download).layer(axum::Extension(media::download::Turn::default())),
    )
}
