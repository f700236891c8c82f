//! The routes of the pages.

use std::sync::Arc;

use axum::{
    Router,
    extract::DefaultBodyLimit,
    routing::{get, post},
};
use horahora_http::state::AppState;

use crate::{
    about_pages, account, archive, assets, audit, cleanup, comments, creators, deletion, following, groups,
    handover, health, home, library, lists, logs, measures, moderate, nodes, people, quiet_hours, reports,
    requests, safety, search, selection, settings, setup, share, sharing, sites, tokens, uploads, watch,
};

/// All pages.
pub fn all() -> Router<Arc<AppState>> {
    Router::new()
        .route("/", get(home::home))
        .route("/search", get(search::page))
        .route("/archive", get(archive::archive).post(archive::request))
        .route("/archive/{request}", get(requests::page).post(requests::change))
        .route("/moderate", get(moderate::page).post(moderate::change))
        .route("/moderate/log", get(audit::page))
        .route("/moderate/several", post(selection::form))
        .route("/moderate/measures", get(measures::page).post(measures::change))
        .route("/sites", get(sites::page).post(sites::change))
        .route("/nodes", get(nodes::nodes).post(nodes::add_form))
        .route("/nodes/forget", post(nodes::forget_form))
        .route("/groups", get(groups::to_page).post(groups::create))
        .route("/groups/join", get(groups::to_page).post(groups::join))
        .route("/groups/joins/forget", post(groups::forget_join))
        .route("/groups/invite", get(groups::to_page).post(groups::invite))
        .route("/groups/{group}/role", get(groups::to_page).post(groups::role))
        .route("/groups/{group}/remove", get(groups::to_page).post(handover::remove))
        .route("/groups/{group}/bring", get(groups::to_page).post(groups::bring))
        .route("/groups/{group}/leave", get(groups::to_page).post(handover::leave))
        .route("/groups/{group}/stay", get(groups::to_page).post(handover::cancel))
        .route("/groups/{group}/copies", get(groups::to_page).post(groups::copies))
        .route("/safety", get(safety::page).post(safety::change))
        .route("/sharing", get(sharing::page).post(sharing::withdraw))
        .route("/watch/{video}/visibility", post(sharing::change))
        .route("/groups/{group}/forget", get(groups::to_page).post(groups::forget_group))
        .route("/groups/{group}/policy", get(groups::to_page).post(groups::policy))
        .route("/watch/{video}", get(watch::watch))
        .route("/watch/{video}/look", post(watch::look))
        .route("/watch/{video}/hide", post(measures::form))
        .route("/watch/{video}/delete", post(deletion::form))
        .route("/watch/{video}/report", post(reports::form))
        .route("/watch/{video}/keep", post(watch::keep))
        .route("/watch/{video}/say", post(comments::form))
        .route("/watch/{video}/let-go", post(watch::let_go))
        .route("/creators/{site}/{id}", get(creators::page))
        .route("/embed/{video}", get(share::embed))
        .route("/oembed", get(share::oembed))
        .route("/feeds/search.atom", get(share::atom))
        .route("/account", get(account::page).post(account::change))
        .route("/account/tokens", get(account::page).post(tokens::form))
        .route("/library", get(library::page).post(library::change))
        .route("/following", get(following::page).post(following::change))
        .route("/lists", get(lists::all).post(lists::make))
        .route("/lists/{list}", get(lists::page).post(lists::change))
        .route("/upload", get(uploads::page).post(uploads::send).layer(DefaultBodyLimit::disable()))
        .route("/upload/{upload}", post(uploads::change))
        .route("/moderate/uploads", get(uploads::queue).post(uploads::judge))
        .route("/moderate/reports", get(reports::page).post(reports::answer_form))
        .route("/people", get(people::page).post(people::change))
        .route("/setup", get(setup::page).post(setup::begin))
        .route("/settings/log", get(logs::page))
        .route("/settings/health", get(health::page))
        .route("/settings/rest", post(quiet_hours::change))
        .route("/settings", get(settings::page).post(settings::change))
        .route("/settings/cleanup", post(cleanup::change))
        .route("/pages/{page}", get(about_pages::page).post(about_pages::change))
        .route("/app.webmanifest", get(assets::app))
        .route("/assets/{name}", get(assets::asset))
}
