//! Segments and playlists of renditions.

use std::slice;

use axum::{
    extract::{Path, Query},
    http::{HeaderMap, HeaderValue, header},
    response::IntoResponse,
};
use horahora_media::{
    hls, on_demand,
    tracks::rates::{planned_target, target},
};
use horahora_protocol::manifest::Rendition;
use horahora_system::boxed;

use crate::{
    Service,
    media::{
        MediaResult, PLAYLIST, PlayableCapture, address, find, for_ever, piece_of, playlists::m3u8,
        unknown_segment,
    },
    services::{media_files::MediaFiles, transcoder::Transcoder},
};

crate::services! {
    /// Sends segments. Each field costs time in every request of a player.
    pub struct Segments {
        media: Service<MediaFiles>,
        transcoder: Service<Transcoder>,
    }
}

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
        hls::media(rendition, seconds, &self.query)
    }
}

/// `GET /media/{manifest}/{rendition}/{file}`
pub(crate) async fn segment(
    segments: Segments,
    Path(path): Path<(String, String, String)>,
    options: Query<MediaOptions>,
    request_headers: HeaderMap,
) -> MediaResult {
    send(&segments, path, &request_headers, &options).await
}

/// Sends a segment or the playlist of a rendition.
#[boxed]
pub async fn send(
    segments: &Segments,
    (manifest, rendition, file): (String, String, String),
    request_headers: &HeaderMap,
    options: &MediaOptions,
) -> MediaResult {
    let source = segments.media.source(&manifest)?;
    if on_demand::is_on_demand(&rendition) {
        return Box::pin(send_on_demand(segments, &manifest, (&rendition, &file), options)).await;
    }
    let manifest = segments.media.manifest(&manifest).await?;
    let stored = &manifest.renditions;
    if file == PLAYLIST {
        return Ok(for_ever(m3u8(options.playlist(find(stored, &rendition)?, stored))));
    }
    segments.media.segment(stored, source, (&rendition, &file), request_headers).await
}

async fn send_on_demand(
    segments: &Segments,
    manifest: &str,
    (id, file): (&str, &str),
    options: &MediaOptions,
) -> MediaResult {
    let (cid, source, manifest) =
        (address(manifest)?, segments.media.source(manifest)?, segments.media.manifest(manifest).await?);
    let display = segments.transcoder.display(&manifest, source).await?;
    let rendition = on_demand::find(&manifest.renditions, display, id).ok_or_else(unknown_segment)?;
    if file == PLAYLIST {
        return Ok(m3u8(options.playlist(&rendition, &manifest.renditions)));
    }
    let (_, media_type) = piece_of(slice::from_ref(&rendition), (id, file))?;
    let index = file.strip_suffix(".m4s").and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
    let bytes = segments.transcoder.segment((cid, &manifest), source, &rendition, index).await?;
    let speed = if segments.transcoder.too_slow().contains_key(&cid) { "too-slow" } else { "ok" };
    // Each encode can give other bytes, so there is no ETag and there are no ranges.
    let headers = [
        ("cache-control", "private, no-store"),
        ("x-content-type-options", "nosniff"),
        ("x-horahora-transcode", speed),
    ];
    Ok((headers, [(header::CONTENT_TYPE, media_type)], bytes).into_response())
}

/// `GET /media/live/{capture}/{rendition}/{file}`
pub(crate) async fn live_segment(
    media: Service<MediaFiles>,
    Path((capture, rendition, file)): Path<(String, String, String)>,
    request_headers: HeaderMap,
) -> MediaResult {
    let PlayableCapture { renditions, presentation, source } = media.playable(&capture).await?;
    if file == PLAYLIST {
        let target = planned_target(&renditions);
        return Ok(m3u8(hls::growing_media(find(&renditions, &rendition)?, target, presentation)));
    }
    let mut response = media.segment(&renditions, source, (&rendition, &file), &request_headers).await?;
    // A capture that restarts after a crash can write other bytes here.
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(response)
}
