//! Plays a copy that a lookup found on another node. The data passes through memory and is not stored.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, HeaderValue, header},
    response::{IntoResponse, Response},
};
use horahora_archive::lookup::FoundCopy;
use horahora_media::{
    hls::{self, Additions},
    mpd::{Presentation, mpd as describe},
    tracks::rates::target,
};

use crate::{
    error::ApiError,
    media::{
        MediaResult, PLAYLIST, find, piece_of,
        playlists::{dash, m3u8},
    },
    services::finding::video_id,
    state::{AppState, Shared},
};

/// `GET /find/{video}/{manifest}/manifest.mpd`
pub(crate) async fn mpd(
    State(state): Shared,
    Path((video, manifest)): Path<(String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&state, &headers, &video, &manifest)?;
    let manifest = state.lookup.manifest(&copy).await?;
    Ok(private(dash(describe(&manifest.renditions, Presentation::Static))))
}

/// `GET /find/{video}/{manifest}/playlist.m3u8`
pub(crate) async fn playlist(
    State(state): Shared,
    Path((video, manifest)): Path<(String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&state, &headers, &video, &manifest)?;
    let manifest = state.lookup.manifest(&copy).await?;
    let renditions = &manifest.renditions;
    Ok(private(m3u8(hls::multivariant(renditions, target(renditions), &Additions::default()))))
}

/// `GET /find/{video}/{manifest}/{rendition}/{file}`
pub(crate) async fn segment(
    State(state): Shared,
    Path((video, manifest, rendition, file)): Path<(String, String, String, String)>,
    headers: HeaderMap,
) -> MediaResult {
    let copy = found_copy(&state, &headers, &video, &manifest)?;
    let manifest = state.lookup.manifest(&copy).await?;
    let renditions = &manifest.renditions;
    if file == PLAYLIST {
        let text = hls::media(find(renditions, &rendition)?, target(renditions), Presentation::Static, "");
        return Ok(private(m3u8(text)));
    }
    // The media type is one of two fixed ones, never a text of the other node.
    let (blob, media_type) = piece_of(renditions, (&rendition, &file))?;
    let bytes = state.lookup.blob(&copy, blob).await?;
    Ok(private(([(header::CONTENT_TYPE, media_type)], bytes).into_response()))
}

fn found_copy(
    state: &AppState,
    headers: &HeaderMap,
    video: &str,
    manifest: &str,
) -> Result<FoundCopy, ApiError> {
    state.finding.copy(state.auth.viewer(headers), &video_id(video)?, manifest)
}

fn private(mut response: Response) -> Response {
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}
