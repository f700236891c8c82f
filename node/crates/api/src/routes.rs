//! The routes of the API.

use std::sync::Arc;

use axum::{
    Router,
    routing::{delete, get, post, put},
};
use horahora_http::state::AppState;

use crate::{
    about_pages, account, approvals, audit, car, cleanup, comments, creators, deletion, events, following,
    groups, handover, health, imports, inspect, jobs, library, lists, logs, measures, metrics, node, nodes,
    openapi, outlook, people, progress, proofs, quiet_hours, replies, reports, requests, safety, search,
    settings, sharing, sites, tags, tokens, uploads, videos,
};

/// All routes below `/api/v1`, and `/healthz`.
pub fn all() -> Router<Arc<AppState>> {
    node_routes().merge(account_routes())
}

/// The documentation of the API and the metrics. They pass the same middleware as pages.
pub fn pages() -> Router<Arc<AppState>> {
    Router::new().route("/metrics", get(metrics::metrics)).route("/api", get(openapi::page))
}

fn node_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/healthz", get(node::healthz))
        .route("/api/v1/openapi.json", get(openapi::json))
        .route("/api/v1/node", get(node::node))
        .route("/api/v1/requests", get(requests::list).post(requests::submit))
        .route(
            "/api/v1/requests/{request}",
            get(requests::one).post(requests::change).delete(requests::remove),
        )
        .route("/api/v1/imports", get(imports::preview).post(imports::import))
        .route("/api/v1/archive.car", get(car::export).post(car::import))
        .route("/api/v1/requests/{request}/videos", get(requests::videos))
        .route("/api/v1/requests/{request}/retry", post(requests::retry))
        .route("/api/v1/approvals", get(approvals::queue).post(approvals::judge))
        .route("/api/v1/sites", get(sites::list))
        .route("/api/v1/sites/{site}/cookies", put(sites::keep_cookies).delete(sites::forget_cookies))
        .route("/api/v1/sites/{site}/resume", post(sites::resume))
        .route("/api/v1/sites/{site}/test", post(sites::test))
        .route("/api/v1/search", get(search::list))
        .route("/api/v1/inspect", get(inspect::inspect))
        .route("/api/v1/videos", get(videos::videos))
        .route("/api/v1/videos/{video}", get(videos::video).delete(deletion::api))
        .route("/api/v1/videos/{video}/keep", post(videos::keep).delete(videos::let_go))
        .route("/api/v1/videos/{video}/look", post(videos::look))
        .route("/api/v1/videos/{video}/redo", post(videos::redo))
        .route("/api/v1/logs", get(logs::list))
        .route("/api/v1/health", get(health::api))
        .route("/api/v1/backup", get(health::download).post(health::leave))
        .route("/api/v1/rest", get(quiet_hours::show).post(quiet_hours::begin).delete(quiet_hours::end))
        .route("/api/v1/scrub", get(health::scrub).post(health::scrub_now))
        .route("/api/v1/tags", post(tags::correct))
        .route("/api/v1/measures", get(measures::list).post(measures::decide))
        .route("/api/v1/measures/threshold", put(measures::threshold))
        .route("/api/v1/measures/lists/{node}", get(measures::words).put(measures::weigh))
        .route("/api/v1/videos/{video}/replies", get(replies::list))
        .route("/api/v1/videos/{video}/hidden", post(measures::hide).delete(measures::show))
        .route("/api/v1/videos/{video}/reports", post(reports::report))
        .route("/api/v1/reports", get(reports::list))
        .route("/api/v1/reports/{report}", post(reports::answer))
        .route(
            "/api/v1/uploads",
            get(uploads::list).post(uploads::begin).options(uploads::supported_versions),
        )
        .route(
            "/api/v1/uploads/{upload}",
            get(uploads::one)
                .head(uploads::head)
                .post(uploads::post)
                .patch(uploads::append)
                .delete(uploads::remove),
        )
        .route("/api/v1/uploads/{upload}/file", get(uploads::file))
        .route("/api/v1/uploads/{upload}/thumbnail", put(uploads::thumbnail))
        .route("/api/v1/uploads/{upload}/verdict", post(uploads::judge))
        .route("/api/v1/lists/{list}", get(lists::one).post(lists::api_change).delete(lists::remove))
        .route("/api/v1/audit", get(audit::list))
        .route("/api/v1/videos/{video}/comments", get(comments::comments).post(comments::comment))
        .route("/api/v1/videos/{video}/danmaku", get(comments::danmaku).post(comments::add_danmaku))
        .route("/api/v1/videos/{video}/vote", post(comments::vote))
        .route("/api/v1/videos/{video}/view", post(comments::view))
        .route("/api/v1/comments/{act}", delete(comments::remove_comment))
        .route("/api/v1/creators/{site}/{id}", get(creators::one))
        .route("/api/v1/nodes", get(nodes::list).post(nodes::add))
        .route("/api/v1/nodes/{node}", delete(nodes::forget))
        .route("/api/v1/videos/{video}/who", get(groups::who))
        .route("/api/v1/videos/{video}/holders", get(proofs::holders))
        .route("/api/v1/nodes/{node}/audit", post(proofs::audit))
        .merge(group_routes())
        .route("/api/v1/jobs", get(jobs::jobs))
        .route("/api/v1/verify", post(node::verify))
        .route("/api/v1/people", get(people::list).post(account::api_sign_up))
        .route("/api/v1/people/{person}", post(people::rule).delete(people::remove))
        .route("/api/v1/invitations", get(people::invitations).post(people::invite))
        .route("/api/v1/pages/{page}", get(about_pages::one).put(about_pages::set))
        .route("/api/v1/settings", get(settings::list).post(settings::set))
        .route("/api/v1/settings/cleanup", get(cleanup::show).post(cleanup::set))
        .route("/api/v1/restart", post(settings::restart))
        .route("/api/v1/house", get(people::house).post(people::set_house))
        .route("/api/v1/login-links", post(account::login_link))
        .route("/api/v1/events", get(events::events))
}

fn group_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/v1/groups", get(groups::list).post(groups::create))
        .route("/api/v1/groups/join", post(groups::join))
        .route("/api/v1/groups/{group}", delete(groups::forget))
        .route("/api/v1/groups/{group}/members", get(groups::members))
        .route("/api/v1/groups/{group}/members/{node}", post(groups::rule).delete(handover::remove))
        .route("/api/v1/groups/{group}/members/{node}/handover", get(handover::show).delete(handover::cancel))
        .route("/api/v1/groups/preview", post(groups::preview))
        .route("/api/v1/safety", get(safety::api))
        .route("/api/v1/sharing", get(sharing::show))
        .route("/api/v1/sharing/withdraw", post(sharing::withdraw))
        .route("/api/v1/videos/{video}/visibility", post(sharing::set))
        .route("/api/v1/groups/{group}/invites", post(groups::invite))
        .route("/api/v1/groups/{group}/bring", post(groups::bring))
        .route("/api/v1/groups/{group}/leave", post(handover::leave))
        .route("/api/v1/groups/{group}/policy", get(groups::policy).post(groups::set_policy))
        .route("/api/v1/groups/{group}/outlook", get(outlook::api))
        .route("/api/v1/groups/{group}/rules", get(approvals::rules).post(approvals::set_rules))
}

fn account_routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/v1/session", post(account::api_log_in))
        .route("/api/v1/account", get(account::mine).delete(account::remove))
        .route("/api/v1/account/password", post(account::api_password))
        .route("/api/v1/account/export", get(account::export))
        .route("/api/v1/account/favourites", get(library::favourites))
        .route(
            "/api/v1/account/favourites/{video}",
            put(library::keep_favourite).delete(library::drop_favourite),
        )
        .route(
            "/api/v1/account/following",
            get(following::list).post(following::follow).delete(following::unfollow),
        )
        .route("/api/v1/account/following/videos", get(following::videos))
        .route("/api/v1/account/lists", get(lists::mine).post(lists::api_make))
        .route("/api/v1/account/reports", get(reports::mine))
        .route("/api/v1/account/tokens", get(tokens::list).post(tokens::make))
        .route("/api/v1/account/tokens/{token}", delete(tokens::end))
        .route(
            "/api/v1/account/history",
            get(library::history).post(library::rest).delete(library::clear_history),
        )
        .route("/api/v1/account/history/{video}", delete(library::forget))
        .route("/api/v1/account/later", get(library::later))
        .route("/api/v1/account/later/{video}", put(library::keep_for_later).delete(library::drop_later))
        .route(
            "/api/v1/account/progress",
            get(progress::list).put(progress::take_over).delete(progress::forget_all),
        )
        .route(
            "/api/v1/account/progress/{video}",
            get(progress::one).put(progress::report).delete(progress::forget),
        )
        .route("/api/v1/account/session", delete(account::api_log_out))
        .route("/api/v1/account/sessions/{session}", delete(account::end_session))
}
