//! Segments and playlists of renditions.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, HeaderValue, header},
};
use horahora_media::{
    hls,
    mpd::Presentation,
    tracks::rates::{planned_target, target},
};

use crate::{
    media::{MediaResult, PLAYLIST, PlayableCapture, find, for_ever, playlists::m3u8},
    state::{AppState, Shared},
};

/// `GET /media/{manifest}/{rendition}/{file}`
pub(crate) async fn segment(
    State(state): Shared,
    Path(path): Path<(String, String, String)>,
    request_headers: HeaderMap,
) -> MediaResult {
    send(&state, path, &request_headers, "").await
}

/// Sends a segment or the playlist of a rendition. `query` ends each URL in the playlist.
pub async fn send(
    state: &AppState,
    (manifest, rendition, file): (String, String, String),
    request_headers: &HeaderMap,
    query: &str,
) -> MediaResult {
    let source = state.media.source(&manifest)?;
    let manifest = state.media.manifest(&manifest).await?;
    if file == PLAYLIST {
        let (rendition, target) = (find(&manifest.renditions, &rendition)?, target(&manifest.renditions));
        return Ok(for_ever(m3u8(hls::media(rendition, target, Presentation::Static, query))));
    }
    state.media.segment(&manifest.renditions, source, (&rendition, &file), request_headers).await
}

/// `GET /media/live/{capture}/{rendition}/{file}`
pub(crate) async fn live_segment(
    State(state): Shared,
    Path((capture, rendition, file)): Path<(String, String, String)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let PlayableCapture { renditions, presentation, source } = state.media.playable(&capture).await?;
    if file == PLAYLIST {
        let target = planned_target(&renditions);
        return Ok(m3u8(hls::media(find(&renditions, &rendition)?, target, presentation, "")));
    }
    let mut response =
        state.media.segment(&renditions, source, (&rendition, &file), &request_headers).await?;
    // A capture that restarts after a crash can write other bytes here.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(response)
}
