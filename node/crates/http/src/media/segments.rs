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
    state::Shared,
};

/// `GET /media/{manifest}/{rendition}/{file}`
pub async fn segment(
    State(state): Shared,
    Path((manifest, rendition, file)): Path<(String, String, String)>,
    asked: HeaderMap,
) -> MediaResult {
    let source = state.media.source(&manifest)?;
    let manifest = state.media.manifest(&manifest).await?;
    if file == PLAYLIST {
        let (rendition, target) = (find(&manifest.renditions, &rendition)?, target(&manifest.renditions));
        return Ok(for_ever(m3u8(hls::media(rendition, target, Presentation::Static))));
    }
    state.media.segment(&manifest.renditions, source, (&rendition, &file), &asked).await
}

/// `GET /media/live/{capture}/{rendition}/{file}`
pub(crate) async fn live_segment(
    State(state): Shared,
    Path((capture, rendition, file)): Path<(String, String, String)>,
    asked: HeaderMap,
) -> MediaResult {
    let PlayableCapture { renditions, presentation, source } = state.media.playable(&capture).await?;
    if file == PLAYLIST {
        let target = planned_target(&renditions);
        return Ok(m3u8(hls::media(find(&renditions, &rendition)?, target, presentation)));
    }
    let mut response = state.media.segment(&renditions, source, (&rendition, &file), &asked).await?;
    // A capture that restarts after a crash can write other bytes here.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(response)
}
