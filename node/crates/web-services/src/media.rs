//! Media for players: segments, manifests and files of finished and unfinished captures.

use axum::{
    http::{HeaderValue, header},
    response::Response,
};
use horahora_media::mpd::Presentation;
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid,
    manifest::{Blob, MediaKind, Rendition},
};

use crate::error::ApiError;

pub mod bytes;
pub mod car;
pub mod conversion;
pub mod danmaku;

pub mod download;
pub mod files;
pub(crate) mod found;
pub mod guest;
pub mod playlists;
pub mod segments;
pub mod storyboard;
pub mod thumbnails;

/// File name of a rendition's playlist, next to its segments.
const PLAYLIST: &str = "playlist.m3u8";
/// Maximum size of a file that is read into memory at once.
pub const LARGEST_READ: u64 = 128 << 20;

pub type MediaResult = Result<Response, ApiError>;

/// Whether playback can start. Audio tracks are ready before the first video segment.
pub fn is_playable(renditions: &[Rendition]) -> bool {
    renditions.iter().any(|r| r.kind == MediaKind::Video && !r.segments.is_empty())
}

/// The playable part of a capture, and the nodes that have its data.
pub(crate) struct PlayableCapture {
    pub(crate) renditions: Vec<Rendition>,
    pub(crate) presentation: Presentation,
    pub(crate) source: Source,
}

/// A CID in a path.
pub(crate) fn address(text: &str) -> Result<Cid, ApiError> {
    text.parse().map_err(|error: horahora_protocol::codec::CidError| {
        ApiError::bad("bad-cid", format!("“{text:.80}” cannot be read: {error}."))
    })
}

/// The blob that a rendition's file consists of, and its media type.
pub(crate) fn piece_of(
    renditions: &[Rendition],
    (id, file): (&str, &str),
) -> Result<(Blob, HeaderValue), ApiError> {
    let rendition = find(renditions, id)?;
    let blob = match file.strip_suffix(".m4s").and_then(|number| number.parse::<usize>().ok()) {
        Some(number) => number
            .checked_sub(1)
            .and_then(|index| rendition.segments.get(index))
            .map(|segment| Blob { cid: segment.cid, bytes: segment.bytes }),
        None => (file == "init.mp4").then_some(rendition.init),
    };
    let media_type = match rendition.kind {
        MediaKind::Video => "video/mp4",
        MediaKind::Audio => "audio/mp4",
    };
    Ok((blob.ok_or_else(unknown_segment)?, HeaderValue::from_static(media_type)))
}

fn find<'a>(renditions: &'a [Rendition], id: &str) -> Result<&'a Rendition, ApiError> {
    renditions.iter().find(|rendition| rendition.id == id).ok_or_else(unknown_segment)
}

pub(crate) fn unknown_blob() -> ApiError {
    ApiError::not_found("unknown-blob", "There is no data with this address on this node.")
}

pub(crate) fn unknown_capture() -> ApiError {
    ApiError::not_found("unknown-capture", "There is no capture with this ID on this node.")
}

fn unknown_segment() -> ApiError {
    ApiError::not_found("unknown-segment", "This rendition or segment does not exist.")
}

/// Lets clients cache the answer forever, because the address names its exact content.
fn for_ever(mut response: Response) -> Response {
    let forever = HeaderValue::from_static("public, max-age=31536000, immutable");
    response.headers_mut().insert(header::CACHE_CONTROL, forever);
    response
}
