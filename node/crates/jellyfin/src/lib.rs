//! The part of the Jellyfin API that its apps need, so that they can play this node's videos.
//!
//! `apps::paths` recognises their requests and changes them to one form below `/jellyfin`. After that they pass the same checks
//! as all other requests. Tokens are ordinary API tokens, and IDs are hashes of the node's own IDs.

use horahora_web_services::auth::rights::{
    Need::{Anyone, Viewer},
    Routes,
};

mod access;
mod asker;
mod body;
mod creators;
pub mod discovery;
mod found;
mod images;
mod item;
mod item_query;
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

pub use playback::byte_routes;

/// Paths that apps use before they log in.
const OPEN: [&str; 10] = [
    "/jellyfin/options",
    "/jellyfin/system/info/public",
    "/jellyfin/branding/..",
    "/jellyfin/users/public",
    "/jellyfin/users/authenticatebyname",
    "/jellyfin/users/authenticatewithquickconnect",
    "/jellyfin/users/forgotpassword",
    "/jellyfin/quickconnect/enabled",
    "/jellyfin/quickconnect/initiate",
    "/jellyfin/quickconnect/connect",
];
/// Paths that apps read without a token. Their handlers check the pass that the app got with the video.
const FILES: [&str; 7] = [
    "/jellyfin/videos/{id}/{file}/..",
    "/jellyfin/items/{id}/images/..",
    "/jellyfin/items/{id}/file/..",
    "/jellyfin/items/{id}/download/..",
    "/jellyfin/genres/{name}/images/..",
    "/jellyfin/persons/{name}/images/..",
    "/jellyfin/artists/{name}/images/..",
];

/// All routes except those that return file data.
pub fn routes() -> Routes {
    Routes::default()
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
        .extension(sessions::Sessions::default())
        .extension(listing::LongLists::default())
        .unrouted(&["/jellyfin/.."], Viewer, Viewer)
        .unrouted(&OPEN, Anyone, Anyone)
        .unrouted(&FILES, Anyone, Viewer)
}
