//! The files that the player of a share link needs, below the link's own path. Originals and metadata are not among them.

use axum::{
    extract::{Path, Query, State},
    http::{HeaderMap, HeaderValue, header},
    response::Response,
};

use crate::{
    error::ApiError,
    media::{MediaResult, PLAYLIST, address, danmaku, files, playlists, segments, storyboard},
    services::link_sharing::unknown_link,
    state::{AppState, Shared},
};

/// `GET /shared/{key}/media/{manifest}/{file}`
pub(crate) async fn file(
    State(state): Shared,
    Path((key, manifest, file)): Path<(String, String, String)>,
    options: Query<playlists::PlaylistOptions>,
    headers: HeaderMap,
) -> MediaResult {
    check(&state, &key, &manifest)?;
    let (state, manifest) = (State(state), Path(manifest));
    let response = match file.as_str() {
        "manifest.mpd" => playlists::mpd(state, manifest, options).await,
        PLAYLIST => playlists::playlist(state, manifest, options).await,
        "poster.jpg" => files::poster(state, manifest, headers).await,
        "danmaku.json" => danmaku::all_danmaku(state, manifest).await,
        _ => Err(unknown_file()),
    };
    response.map(for_guest)
}

/// `GET /shared/{key}/media/{manifest}/{folder}/{file}`
pub(crate) async fn in_folder(
    State(state): Shared,
    Path((key, manifest, folder, file)): Path<(String, String, String, String)>,
    options: Query<segments::MediaOptions>,
    headers: HeaderMap,
) -> MediaResult {
    check(&state, &key, &manifest)?;
    let response = if folder == "subtitles" {
        let number: usize = file.parse().map_err(|_| unknown_file())?;
        files::subtitles(State(state), Path((manifest, number)), headers).await
    } else if folder == "storyboard" {
        storyboard::sheet(State(state), Path((manifest, file)), headers).await
    } else {
        segments::send(&state, (manifest, folder, file), &headers, &options).await
    };
    response.map(for_guest)
}

/// Keeps a response out of search engines and caches, so that revoking a link works immediately.
pub fn for_guest(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    headers.insert("x-robots-tag", HeaderValue::from_static("noindex, nofollow"));
    response
}

fn check(state: &AppState, key: &str, manifest: &str) -> Result<(), ApiError> {
    if state.link_sharing.opens_manifest(key, &address(manifest)?)? { Ok(()) } else { Err(unknown_link()) }
}

fn unknown_file() -> ApiError {
    ApiError::not_found("unknown-file", "The video does not have this file.")
}
