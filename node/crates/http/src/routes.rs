//! The routes for login and for the files of videos.

use std::sync::Arc;

use axum::{
    Router,
    extract::DefaultBodyLimit,
    routing::{get, post},
};

use crate::{auth, media, state::AppState};

/// Maximum size of an exported account, with full favourites, history and lists.
const ACCOUNT_BYTES: usize = 8 << 20;

/// Pages that log users in and out, or create their account.
pub fn login() -> Router<Arc<AppState>> {
    Router::new()
        .route("/login", get(auth::login::login).post(auth::login::log_in))
        .route("/logout", post(auth::login::log_out))
        .route("/sign-up", get(auth::sign_up::sign_up_page).post(auth::sign_up::sign_up))
        .route("/sign-up/moving", post(auth::sign_up::move_in).layer(DefaultBodyLimit::max(ACCOUNT_BYTES)))
        .route("/language", post(auth::language::choose))
}

/// Playlists, images, subtitles and other small files of videos.
pub fn media() -> Router<Arc<AppState>> {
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
pub fn bytes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/media/live/{capture}/{rendition}/{file}", get(media::segments::live_segment))
        .route("/media/{manifest}/{rendition}/{file}", get(media::segments::segment))
        .route("/blobs/{cid}", get(media::files::blob))
}

/// Files that people download in a browser, so errors are shown as pages.
pub fn downloads() -> Router<Arc<AppState>> {
    Router::new().route("/media/{manifest}/original/{number}", get(media::files::original)).route(
        "/media/{manifest}/download",
        get(media::download::download).layer(axum::Extension(media::download::Turn::default())),
    )
}
