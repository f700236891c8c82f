//! All routes of the node, and the minimum role for each.

use std::{fs, path::PathBuf};

/// The minimum role for each route. Reading needs no role on this computer unless it is listed here. Other routes that are
/// not listed are for admins.
pub(crate) const RIGHTS: [(&str, &str); 196] = [
    ("GET /api/v1/groups/{group}/mirrors", "admin"),
    ("GET /api/v1/groups/reply", "admin"),
    ("GET /overview", "trusted"),
    ("GET /safety", "trusted"),
    ("GET /api/v1/safety", "trusted"),
    ("GET /watch/{video}/deletion", "admin"),
    ("GET /api/v1/videos/{video}/deletion", "admin"),
    ("GET /sharing", "admin"),
    ("GET /api/v1/sharing", "admin"),
    ("GET /api/v1/groups/{group}/members/{node}/handover", "admin"),
    ("GET /api/v1/groups/{group}/members/{node}/contributions", "admin"),
    ("GET /api/v1/groups/{group}/charter", "trusted"),
    ("GET /api/v1/groups/tickets", "admin"),
    ("POST /login", "nobody"),
    ("POST /sign-up", "nobody"),
    ("POST /language", "nobody"),
    ("POST /api/v1/session", "nobody"),
    ("POST /api/v1/people", "nobody"),
    ("GET /account", "viewer"),
    ("POST /account", "viewer"),
    ("POST /logout", "viewer"),
    ("GET /api/v1/account", "viewer"),
    ("DELETE /api/v1/account", "viewer"),
    ("POST /api/v1/account/password", "viewer"),
    ("GET /api/v1/account/export", "viewer"),
    ("DELETE /api/v1/account/session", "viewer"),
    ("DELETE /api/v1/account/sessions/{session}", "viewer"),
    ("GET /account/tokens", "viewer"),
    ("POST /account/tokens", "viewer"),
    ("GET /api/v1/account/tokens", "viewer"),
    ("POST /api/v1/account/tokens", "viewer"),
    ("DELETE /api/v1/account/tokens/{token}", "viewer"),
    ("GET /library", "viewer"),
    ("POST /library", "viewer"),
    ("GET /subscriptions", "viewer"),
    ("POST /subscriptions", "viewer"),
    ("GET /api/v1/subscriptions", "viewer"),
    ("POST /api/v1/subscriptions", "trusted"),
    ("DELETE /api/v1/subscriptions", "viewer"),
    ("GET /following", "viewer"),
    ("POST /following", "viewer"),
    ("GET /api/v1/account/following", "viewer"),
    ("POST /api/v1/account/following", "viewer"),
    ("DELETE /api/v1/account/following", "viewer"),
    ("GET /api/v1/account/following/videos", "viewer"),
    ("GET /api/v1/account/favourites", "viewer"),
    ("PUT /api/v1/account/favourites/{video}", "viewer"),
    ("DELETE /api/v1/account/favourites/{video}", "viewer"),
    ("GET /api/v1/account/history", "viewer"),
    ("POST /api/v1/account/history", "viewer"),
    ("DELETE /api/v1/account/history", "viewer"),
    ("DELETE /api/v1/account/history/{video}", "viewer"),
    ("GET /api/v1/account/later", "viewer"),
    ("PUT /api/v1/account/later/{video}", "viewer"),
    ("DELETE /api/v1/account/later/{video}", "viewer"),
    ("GET /api/v1/account/progress", "viewer"),
    ("PUT /api/v1/account/progress", "viewer"),
    ("DELETE /api/v1/account/progress", "viewer"),
    ("GET /api/v1/account/progress/{video}", "viewer"),
    ("PUT /api/v1/account/progress/{video}", "viewer"),
    ("DELETE /api/v1/account/progress/{video}", "viewer"),
    ("POST /watch/{video}/say", "viewer"),
    ("POST /api/v1/videos/{video}/comments", "viewer"),
    ("POST /api/v1/videos/{video}/danmaku", "viewer"),
    ("POST /api/v1/videos/{video}/vote", "viewer"),
    ("POST /api/v1/videos/{video}/view", "nobody"),
    ("DELETE /api/v1/comments/{act}", "viewer"),
    ("GET /api/v1/inspect", "trusted"),
    ("GET /api/v1/videos/{video}/who", "trusted"),
    ("POST /archive", "trusted"),
    ("POST /api/v1/requests", "trusted"),
    ("GET /api/v1/wanted", "trusted"),
    ("DELETE /api/v1/wanted/{video}", "trusted"),
    ("GET /api/v1/list-check", "trusted"),
    ("POST /api/v1/list-check", "trusted"),
    ("DELETE /api/v1/list-check", "trusted"),
    ("POST /api/v1/list-check/cancel", "trusted"),
    ("POST /api/v1/list-check/resume", "trusted"),
    ("POST /api/v1/list-check/recover", "trusted"),
    ("GET /api/v1/videos/{video}/lookup", "trusted"),
    ("POST /api/v1/videos/{video}/lookup", "trusted"),
    ("POST /api/v1/videos/{video}/recover", "trusted"),
    ("GET /find/{video}/{manifest}/manifest.mpd", "trusted"),
    ("GET /find/{video}/{manifest}/playlist.m3u8", "trusted"),
    ("GET /find/{video}/{manifest}/{rendition}/{file}", "trusted"),
    ("GET /find/{video}/{manifest}/watch", "trusted"),
    ("POST /find/{video}", "trusted"),
    ("POST /find/{video}/keep", "trusted"),
    ("GET /check", "trusted"),
    ("POST /check", "trusted"),
    ("GET /wanted", "trusted"),
    ("POST /wanted", "trusted"),
    ("POST /wanted/{video}/remove", "trusted"),
    ("GET /share-links", "viewer"),
    ("POST /share-links", "viewer"),
    ("GET /suggested-links", "viewer"),
    ("POST /suggested-links", "viewer"),
    ("GET /moderate/suggested-links", "moderator"),
    ("POST /moderate/suggested-links", "moderator"),
    ("GET /api/v1/share-links", "viewer"),
    ("POST /api/v1/share-links", "trusted"),
    ("DELETE /api/v1/share-links/{link}", "viewer"),
    ("GET /api/v1/account/suggested-links", "viewer"),
    ("POST /api/v1/account/suggested-links", "viewer"),
    ("GET /api/v1/suggested-links", "moderator"),
    ("POST /api/v1/suggested-links/{link}", "moderator"),
    ("POST /archive/{request}", "moderator"),
    ("POST /api/v1/requests/{request}", "moderator"),
    ("DELETE /api/v1/requests/{request}", "moderator"),
    ("POST /api/v1/requests/{request}/retry", "moderator"),
    ("POST /moderate", "moderator"),
    ("GET /api/v1/approvals", "moderator"),
    ("POST /api/v1/approvals", "moderator"),
    ("POST /watch/{video}/look", "moderator"),
    ("POST /api/v1/videos/{video}/look", "moderator"),
    ("GET /moderate/log", "moderator"),
    ("GET /api/v1/audit", "moderator"),
    ("POST /moderate/several", "moderator"),
    ("POST /selection", "viewer"),
    ("GET /selection/{selection}", "viewer"),
    ("POST /selection/{selection}", "viewer"),
    ("POST /api/v1/selections", "viewer"),
    ("GET /api/v1/selections/{selection}", "viewer"),
    ("POST /api/v1/selections/{selection}/start", "viewer"),
    ("POST /api/v1/selections/{selection}/stop", "viewer"),
    ("GET /api/v1/selections/{selection}/archive.car", "admin"),
    ("POST /api/v1/tags", "moderator"),
    ("POST /sign-up/moving", "nobody"),
    ("GET /settings/health", "admin"),
    ("GET /api/v1/health", "admin"),
    ("GET /api/v1/settings/cleanup", "admin"),
    ("GET /api/v1/backup", "admin"),
    ("GET /api/v1/scrub", "admin"),
    ("GET /api/v1/storage", "admin"),
    ("GET /api/v1/imports/audience", "admin"),
    ("GET /api/v1/imports/space", "admin"),
    ("GET /api/v1/rest", "admin"),
    ("GET /api/v1/archive.car", "admin"),
    ("GET /settings/log", "admin"),
    ("GET /api/v1/logs", "admin"),
    ("GET /api/v1/imports", "admin"),
    ("GET /moderate/measures", "moderator"),
    ("POST /moderate/measures", "moderator"),
    ("GET /api/v1/measures", "moderator"),
    ("POST /api/v1/measures", "moderator"),
    ("PUT /api/v1/measures/threshold", "admin"),
    ("GET /api/v1/measures/lists/{node}", "moderator"),
    ("PUT /api/v1/measures/lists/{node}", "admin"),
    ("POST /watch/{video}/hide", "moderator"),
    ("POST /api/v1/videos/{video}/hidden", "moderator"),
    ("DELETE /api/v1/videos/{video}/hidden", "moderator"),
    ("GET /lists", "viewer"),
    ("POST /lists", "viewer"),
    ("POST /lists/{list}", "viewer"),
    ("GET /api/v1/account/lists", "viewer"),
    ("POST /api/v1/account/lists", "viewer"),
    ("POST /api/v1/lists/{list}", "viewer"),
    ("DELETE /api/v1/lists/{list}", "viewer"),
    ("GET /api/v1/account/reports", "viewer"),
    ("POST /watch/{video}/report", "viewer"),
    ("POST /api/v1/videos/{video}/reports", "viewer"),
    ("POST /add", "viewer"),
    ("GET /add/folder", "admin"),
    ("POST /upload/{upload}/subtitles", "viewer"),
    ("GET /upload", "viewer"),
    ("POST /upload", "viewer"),
    ("POST /upload/{upload}", "viewer"),
    ("GET /api/v1/uploads", "viewer"),
    ("POST /api/v1/uploads", "viewer"),
    ("OPTIONS /api/v1/uploads", "viewer"),
    ("GET /api/v1/uploads/{upload}", "viewer"),
    ("HEAD /api/v1/uploads/{upload}", "viewer"),
    ("POST /api/v1/uploads/{upload}", "viewer"),
    ("PATCH /api/v1/uploads/{upload}", "viewer"),
    ("DELETE /api/v1/uploads/{upload}", "viewer"),
    ("GET /api/v1/uploads/{upload}/file", "viewer"),
    ("PUT /api/v1/uploads/{upload}/thumbnail", "viewer"),
    ("GET /moderate/uploads", "moderator"),
    ("POST /moderate/uploads", "moderator"),
    ("GET /moderate/reports", "moderator"),
    ("POST /moderate/reports", "moderator"),
    ("GET /api/v1/reports", "moderator"),
    ("POST /api/v1/reports/{report}", "moderator"),
    ("POST /api/v1/uploads/{upload}/verdict", "moderator"),
    ("GET /people", "moderator"),
    ("GET /settings", "admin"),
    ("GET /setup", "admin"),
    ("GET /setup/restore", "admin"),
    ("GET /api/v1/settings", "admin"),
    ("GET /api/v1/people", "admin"),
    ("GET /api/v1/invitations", "admin"),
    ("GET /api/v1/house", "admin"),
    ("GET /api/v1/sites", "admin"),
    ("POST /people", "admin"),
    ("POST /api/v1/people/{person}", "admin"),
    ("DELETE /api/v1/people/{person}", "admin"),
];

/// The minimum role for a route.
pub(crate) fn minimum_role(route: &str) -> &'static str {
    let named = RIGHTS.iter().find(|(named, _)| *named == route).map(|(_, role)| *role);
    named.unwrap_or(if route.starts_with("GET ") { "nobody" } else { "admin" })
}

/// Method and path of every route in the router.
pub(crate) fn routes() -> Vec<String> {
    let crates = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../node/crates");
    let read = |name: &str| fs::read_to_string(crates.join(name).join("src/routes.rs")).unwrap();
    declared_in(&["pages", "api", "http"].map(read).concat())
}

/// The same with the routes for Jellyfin apps, and any other that is declared beside its handler.
pub(crate) fn all_routes() -> Vec<String> {
    let mut files = super::repository::tracked();
    files.retain(|file| file.starts_with("node/") && file.ends_with(".rs"));
    let sources =
        files.iter().map(|file| super::repository::read(file)).filter(|text| text.contains("Routes"));
    let mut all: Vec<_> = sources.flat_map(|text| declared_in(&text)).chain(routes()).collect();
    all.sort();
    all.dedup();
    all
}

fn declared_in(source: &str) -> Vec<String> {
    let text: String = source.split_whitespace().collect();
    let mut all = Vec::new();
    for (at, _) in text.match_indices("\"/") {
        let path = text[at + 1..].split('"').next().unwrap();
        for method in ["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS"] {
            let calls = [format!("{}(", method.to_lowercase()), format!("Method::{method},")];
            if calls.iter().any(|call| text[..at].ends_with(call)) {
                all.push(format!("{method} {path}"));
            }
        }
    }
    all
}
