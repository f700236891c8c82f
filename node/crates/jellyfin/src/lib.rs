//! The part of the Jellyfin API that its apps need, so that they can play this node's videos.
//!
//! `apps::paths` recognises their requests and changes them to one form below `/jellyfin`. After that they pass the same checks
//! as all other requests. Tokens are ordinary API tokens, and IDs are hashes of the node's own IDs.

use std::sync::Arc;

use axum::Router;
use horahora_http::state::AppState;

mod access;
mod asker;
mod body;
mod creators;
pub mod discovery;
mod found;
mod images;
mod item;
mod items;
mod library_changes;
mod listing;
mod login;
mod marks;
mod playback;
mod playlists;
mod preferences;
mod quick_connect;
mod selection;
mod sessions;
mod socket;
mod sync_queue;
mod system;
mod types;
mod wish;

/// All routes except those that return file data.
pub fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .merge(system::routes())
        .merge(login::routes())
        .merge(quick_connect::routes())
        .merge(preferences::routes())
        .merge(sessions::routes())
        .merge(socket::routes())
        .merge(sync_queue::routes())
        .merge(items::routes())
        .merge(creators::routes())
        .merge(playlists::routes())
        .merge(marks::routes())
        .merge(images::routes())
        .merge(playback::routes())
        .layer(axum::Extension(sessions::Sessions::default()))
        .layer(axum::Extension(listing::LongLists::default()))
}

/// Routes that return file data.
pub fn byte_routes() -> Router<Arc<AppState>> {
    playback::byte_routes()
}
