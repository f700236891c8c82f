//! Media for players: segments, manifests and files of finished and unfinished captures.

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::Response,
};
use horahora_media::mpd::Presentation;
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid,
    manifest::{Blob, File, Manifest, MediaKind, Rendition},
};
use horahora_storage::tables::{CAPTURES, CaptureRow};
use horahora_system::clock;

use crate::{
    Arc,
    error::ApiError,
    media::bytes::{Content, answer},
    state::AppState,
};

pub(super) mod bytes;
pub(super) mod car;
pub(super) mod conversion;
pub(super) mod danmaku;
pub(super) mod direct;
pub(super) mod download;
pub(super) mod files;
pub(super) mod playlists;
pub(super) mod segments;
pub(super) mod storyboard;
pub(super) mod thumbnails;

/// File name of a rendition's playlist, next to its segments.
const PLAYLIST: &str = "playlist.m3u8";
/// Maximum size of a file that is read into memory at once.
pub(crate) const LARGEST_READ: u64 = 128 << 20;

type MediaResult = Result<Response, ApiError>;

/// Whether playback can start. Audio tracks are ready before the first video segment.
pub(crate) fn is_playable(renditions: &[Rendition]) -> bool {
    renditions.iter().any(|r| r.kind == MediaKind::Video && !r.segments.is_empty())
}

/// The playable part of a capture, and the nodes that have its data.
struct PlayableCapture {
    renditions: Vec<Rendition>,
    presentation: Presentation,
    source: Source,
}

impl AppState {
    /// Loads a manifest, from other nodes if necessary.
    pub(crate) async fn manifest(&self, cid: &str) -> Result<Arc<Manifest>, ApiError> {
        Ok(self.fetch.manifest(address(cid)?).await?)
    }

    /// The nodes to ask for the blobs of a manifest.
    pub(crate) fn source(&self, cid: &str) -> Result<Source, ApiError> {
        let cid = address(cid)?;
        let made = self.catalogue.manifest(&cid)?;
        if let Some(made) = &made
            && self.deleted(&made.video)?.is_some()
        {
            let message = "This node's copy was deleted. Other nodes may have one.";
            return Err(ApiError::new(StatusCode::GONE, "deleted-here", message));
        }
        let maker = made.map(|made| made.by);
        Ok(Source { manifest: Some(cid), capture: None, maker })
    }

    /// The draft of an unfinished capture, or else its first manifest.
    pub(crate) async fn draft(&self, capture: &str) -> Result<Manifest, ApiError> {
        let row = self.store.get(&CAPTURES, &address(capture)?.to_bytes())?;
        let unknown =
            || ApiError::not_found("unknown-capture", "There is no capture with this ID on this node.");
        let row = row.ok_or_else(unknown)?;
        match (row.draft, row.revisions.first()) {
            (Some(draft), _) => Ok(draft),
            (None, Some(first)) => Ok(Arc::unwrap_or_clone(self.manifest(&first.to_string()).await?)),
            (None, None) => Err(unknown()),
        }
    }

    /// The playable part of a capture, finished or not.
    async fn growing(&self, capture: &str) -> Result<PlayableCapture, ApiError> {
        let cid = address(capture)?;
        let row: Option<CaptureRow> = self.store.get(&CAPTURES, &cid.to_bytes())?;
        if let (None, Some(elsewhere)) = (&row, self.growing.elsewhere(&cid)) {
            let presentation = Presentation::Growing { began: elsewhere.began, now: clock::now() };
            let source = Source { manifest: None, capture: Some(cid), maker: Some(elsewhere.node) };
            return Ok(PlayableCapture { renditions: elsewhere.renditions, presentation, source });
        }
        let began = row.as_ref().map_or_else(clock::now, |row| row.started);
        let draft = self.draft(capture).await?;
        if !draft.original.is_empty() {
            let maker = row.as_ref().and_then(|row| row.by);
            let source = Source {
                manifest: row.and_then(|row| row.revisions.first().copied()),
                capture: Some(cid),
                maker,
            };
            return Ok(PlayableCapture {
                renditions: draft.renditions,
                presentation: Presentation::Static,
                source,
            });
        }
        let presentation = Presentation::Growing { began, now: clock::now() };
        Ok(PlayableCapture { renditions: self.jobs.growing(&cid)?, presentation, source: Source::default() })
    }

    async fn piece(
        &self,
        renditions: &[Rendition],
        source: Source,
        piece: (&str, &str),
        asked: &HeaderMap,
    ) -> MediaResult {
        let (blob, media_type) = piece_of(renditions, piece)?;
        let tag = blob.cid.to_string();
        let content = Content { parts: vec![blob], tag, media_type, save_as: None, source, found: None };
        answer(&self.blobs, &self.fetch, content, asked).await
    }

    /// Reads a whole file, unless it is too large.
    pub(crate) async fn whole(&self, file: &File, source: Source) -> Result<Vec<u8>, ApiError> {
        if file.bytes > LARGEST_READ {
            return Err(ApiError::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                "too-large",
                format!("This file is too large to be converted. The limit is {} MB.", LARGEST_READ >> 20),
            ));
        }
        let mut bytes = Vec::new();
        for chunk in &file.chunks {
            self.fetch.blob(chunk.cid, Some(chunk.bytes), source, true).await?;
            bytes.extend_from_slice(&self.blobs.read_verified(chunk.cid).await?);
        }
        Ok(bytes)
    }

    async fn file(
        &self,
        file: Option<&File>,
        source: Source,
        save_as: Option<String>,
        asked: &HeaderMap,
    ) -> MediaResult {
        let file =
            file.ok_or_else(|| ApiError::not_found("unknown-file", "The video does not have this file."))?;
        let ids: String = file.chunks.iter().map(|chunk| chunk.cid.to_string()).collect();
        let tag = blake3::hash(ids.as_bytes()).to_hex().to_string();
        // yt-dlp converts text to UTF-8, whatever the site sent.
        let charset = if file.media_type.starts_with("text/") { "; charset=utf-8" } else { "" };
        let media_type = HeaderValue::try_from(format!("{}{charset}", file.media_type));
        let media_type = media_type.unwrap_or(bytes::ANY_DATA);
        let content = Content { parts: file.chunks.clone(), tag, media_type, save_as, source, found: None };
        answer(&self.blobs, &self.fetch, content, asked).await
    }
}

/// A CID in a path.
fn address(text: &str) -> Result<Cid, ApiError> {
    text.parse().map_err(|error: horahora_protocol::codec::CidError| {
        ApiError::bad("bad-cid", format!("“{text:.80}” cannot be read: {error}."))
    })
}

/// The blob that a rendition's file consists of, and its media type.
fn piece_of(renditions: &[Rendition], (id, file): (&str, &str)) -> Result<(Blob, HeaderValue), ApiError> {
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

fn unknown_segment() -> ApiError {
    ApiError::not_found("unknown-segment", "This rendition or segment does not exist.")
}

/// Lets clients cache the answer forever, because the address names its exact content.
fn for_ever(mut response: Response) -> Response {
    let forever = HeaderValue::from_static("public, max-age=31536000, immutable");
    response.headers_mut().insert(header::CACHE_CONTROL, forever);
    response
}
