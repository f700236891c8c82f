//! Segments and playlists of renditions.

use std::slice;

use axum::{
    extract::{Path, Query, State},
    http::{HeaderMap, HeaderValue, header},
    response::IntoResponse,
};
use horahora_media::{
    fragment, hls,
    mpd::Presentation,
    on_demand,
    tracks::{
        self,
        rates::{planned_target, target},
    },
};
use horahora_net::fetch::Source;
use horahora_protocol::manifest::{Blob, Rendition};
use horahora_system::boxed;

use crate::{
    media::{
        MediaResult, PLAYLIST, PlayableCapture, address, find, for_ever, piece_of, playlists::m3u8,
        unknown_segment,
    },
    state::{AppState, Shared},
};

/// The parameters of a rendition's playlist.
#[derive(Debug, Default, serde::Deserialize)]
pub struct MediaOptions {
    /// The target duration of the main playlist that links to it, in seconds.
    pub target: Option<u64>,
    /// The end of each URL in the playlist.
    #[serde(skip)]
    pub query: String,
}

impl MediaOptions {
    fn playlist(&self, rendition: &Rendition, stored: &[Rendition]) -> String {
        let seconds = self.target.unwrap_or_else(|| target(stored)).max(target(slice::from_ref(rendition)));
        hls::media(rendition, seconds, Presentation::Static, &self.query)
    }
}

/// `GET /media/{manifest}/{rendition}/{file}`
pub(crate) async fn segment(
    State(state): Shared,
    Path(path): Path<(String, String, String)>,
    options: Query<MediaOptions>,
    request_headers: HeaderMap,
) -> MediaResult {
    send(&state, path, &request_headers, &options).await
}

/// Sends a segment or the playlist of a rendition.
#[boxed]
pub async fn send(
    state: &AppState,
    (manifest, rendition, file): (String, String, String),
    request_headers: &HeaderMap,
    options: &MediaOptions,
) -> MediaResult {
    let source = state.media.source(&manifest)?;
    if on_demand::is_on_demand(&rendition) {
        return Box::pin(send_on_demand(state, &manifest, (&rendition, &file), options)).await;
    }
    let manifest = state.media.manifest(&manifest).await?;
    let stored = &manifest.renditions;
    if file == PLAYLIST {
        return Ok(for_ever(m3u8(options.playlist(find(stored, &rendition)?, stored))));
    }
    send_stored(state, stored, source, (&rendition, &file), request_headers).await
}

/// Segment 0 of a video that begins late.
pub(super) struct LeadIn {
    /// The stored segment from which it is made.
    pub(super) first: Blob,
    ticks: u64,
}

impl LeadIn {
    /// `None` for all other files.
    pub(super) fn at(renditions: &[Rendition], (id, file): (&str, &str)) -> Option<Self> {
        let rendition = renditions.iter().find(|rendition| file == "0.m4s" && rendition.id == id)?;
        Some(Self { ticks: tracks::lead_in(rendition)?, first: rendition.blobs().nth(1)? })
    }

    pub(super) fn response(&self, first: &[u8]) -> MediaResult {
        let bytes = fragment::lead_in(first, self.ticks).ok_or_else(unknown_segment)?;
        let headers = [("content-type", "video/mp4"), ("x-content-type-options", "nosniff")];
        Ok(for_ever((headers, bytes).into_response()))
    }
}

async fn send_stored(
    state: &AppState,
    renditions: &[Rendition],
    source: Source,
    file: (&str, &str),
    request_headers: &HeaderMap,
) -> MediaResult {
    match LeadIn::at(renditions, file) {
        Some(lead_in) => lead_in.response(&state.media.read_blob(lead_in.first, source).await?),
        None => state.media.segment(renditions, source, file, request_headers).await,
    }
}

async fn send_on_demand(
    state: &AppState,
    manifest: &str,
    (id, file): (&str, &str),
    options: &MediaOptions,
) -> MediaResult {
    let (cid, source, manifest) =
        (address(manifest)?, state.media.source(manifest)?, state.media.manifest(manifest).await?);
    let display = state.transcoder.display(&manifest, source).await?;
    let rendition = on_demand::find(&manifest.renditions, display, id).ok_or_else(unknown_segment)?;
    if file == PLAYLIST {
        return Ok(m3u8(options.playlist(&rendition, &manifest.renditions)));
    }
    let (_, media_type) = piece_of(slice::from_ref(&rendition), (id, file))?;
    let index = file.strip_suffix(".m4s").and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
    let bytes = state.transcoder.segment((cid, &manifest), source, &rendition, index).await?;
    let speed = if state.transcoder.too_slow().contains_key(&cid) { "too-slow" } else { "ok" };
    // Another version of ffmpeg may write segments that do not fit a cached init segment.
    let headers = [
        ("cache-control", "private, no-store"),
        ("x-content-type-options", "nosniff"),
        ("x-horahora-transcode", speed),
    ];
    Ok((headers, [(header::CONTENT_TYPE, media_type)], bytes).into_response())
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
        send_stored(&state, &renditions, source, (&rendition, &file), &request_headers).await?;
    // A capture that restarts after a crash can write other bytes here.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(response)
}
