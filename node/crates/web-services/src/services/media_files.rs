//! Manifests and files of videos, from this node or from others.

use std::sync::Arc;

use axum::http::{HeaderMap, HeaderValue, StatusCode};
use horahora_archive::jobs::Jobs;
use horahora_ledger::{catalogue::Catalogue, in_progress::CapturesInProgress};
use horahora_media::mpd::Presentation;
use horahora_net::fetch::{Fetch, Source};
use horahora_protocol::{
    Cid,
    manifest::{Blob, File, Manifest, Rendition},
};
use horahora_storage::tables::{CAPTURES, CaptureRow};
use horahora_system::{boxed, clock};

use crate::{
    error::ApiError,
    media::{
        self, LARGEST_READ, MediaResult, PlayableCapture,
        bytes::{self, Content, answer},
        piece_of,
    },
    services::videos::Videos,
    state::NodeParts,
};

/// Loads manifests and files, and responds with their data.
#[derive(Debug, Clone)]
pub struct MediaFiles {
    catalogue: Catalogue,
    fetch: Fetch,
    in_progress: CapturesInProgress,
    jobs: Jobs,
    videos: Videos,
}

impl MediaFiles {
    pub fn new(parts: &NodeParts, videos: &Videos) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            fetch: parts.fetch.clone(),
            in_progress: parts.in_progress.clone(),
            jobs: parts.jobs.clone(),
            videos: videos.clone(),
        }
    }

    /// Loads a manifest, from other nodes if necessary.
    #[boxed]
    pub async fn manifest(&self, cid: &str) -> Result<Arc<Manifest>, ApiError> {
        Ok(self.fetch.manifest_for_viewer(media::address(cid)?).await?)
    }

    /// The nodes to ask for the blobs of a manifest.
    pub fn source(&self, cid: &str) -> Result<Source, ApiError> {
        let cid = media::address(cid)?;
        let made = self.catalogue.captures.manifest(&cid)?.ok_or_else(media::unknown_blob)?;
        if self.videos.deleted(&made.video)?.is_some() {
            let message = "This node's copy was deleted. Other nodes may have one.";
            return Err(ApiError::new(StatusCode::GONE, "deleted-here", message));
        }
        Ok(Source { manifest: Some(cid), capture: None, maker: Some(made.by) })
    }

    /// The draft of an unfinished capture, or else its first manifest.
    #[boxed]
    pub async fn draft(&self, capture: &str) -> Result<Manifest, ApiError> {
        let row = self.catalogue.store.get(&CAPTURES, &media::address(capture)?.to_bytes())?;
        let row = row.ok_or_else(media::unknown_capture)?;
        match (row.draft, row.revisions.first()) {
            (Some(draft), _) => Ok(draft),
            (None, Some(first)) => Ok(Arc::unwrap_or_clone(self.manifest(&first.to_string()).await?)),
            (None, None) => Err(media::unknown_capture()),
        }
    }

    /// Whether the author of a published capture is making its first renditions now.
    #[must_use]
    pub fn is_being_encoded(&self, capture: &Cid) -> bool {
        // Most captures are not in progress, which needs no read of the database.
        self.in_progress.groups(capture).is_some()
            && matches!(self.catalogue.captures.maker(capture), Ok(Some(author)) if self.in_progress.made_by(capture, &author).is_some())
    }

    /// The playable part of a capture, finished or not.
    pub(crate) async fn playable(&self, capture: &str) -> Result<PlayableCapture, ApiError> {
        let cid = media::address(capture)?;
        let row: Option<CaptureRow> = self.catalogue.store.get(&CAPTURES, &cid.to_bytes())?;
        if let (None, Some(elsewhere)) = (&row, self.in_progress.elsewhere(&cid)) {
            let presentation = Presentation::Growing { began: elsewhere.began, now: clock::now() };
            let source = Source { manifest: None, capture: Some(cid), maker: Some(elsewhere.node) };
            return Ok(PlayableCapture { renditions: elsewhere.renditions, presentation, source });
        }
        let began = row.as_ref().map_or_else(clock::now, |row| row.started);
        let draft = self.draft(capture).await?;
        if !draft.original.is_empty() {
            let maker = row.as_ref().and_then(|row| row.by);
            let revisions = row.map(|row| row.revisions).unwrap_or_default();
            let mut source = Source { manifest: revisions.first().copied(), capture: Some(cid), maker };
            let mut renditions = draft.renditions;
            // A capture that has to be encoded is published before its renditions.
            if let Some(last) = revisions.last().filter(|_| renditions.is_empty()) {
                source.manifest = Some(*last);
                renditions.clone_from(&self.manifest(&last.to_string()).await?.renditions);
            }
            let encoding = self.in_progress.made_by(&cid, &maker.unwrap_or(self.catalogue.me()));
            if let Some(encoding) = encoding.filter(|_| renditions.is_empty()) {
                let presentation = Presentation::Growing { began: encoding.began, now: clock::now() };
                let source = Source { manifest: None, ..source };
                return Ok(PlayableCapture { renditions: encoding.renditions, presentation, source });
            }
            return Ok(PlayableCapture { renditions, presentation: Presentation::Static, source });
        }
        let presentation = Presentation::Growing { began, now: clock::now() };
        Ok(PlayableCapture {
            renditions: self.jobs.renditions_in_progress(&cid)?,
            presentation,
            source: Source::default(),
        })
    }

    pub async fn segment(
        &self,
        renditions: &[Rendition],
        source: Source,
        piece: (&str, &str),
        request_headers: &HeaderMap,
    ) -> MediaResult {
        let (blob, media_type) = piece_of(renditions, piece)?;
        let tag = blob.cid.to_string();
        let content = Content { parts: vec![blob], tag, media_type, save_as: None, source, found: None };
        answer(self.catalogue.blobs(), &self.fetch, content, request_headers).await
    }

    /// Reads a whole file, unless it is too large.
    #[boxed]
    pub async fn read(&self, file: &File, source: Source) -> Result<Vec<u8>, ApiError> {
        if file.bytes > LARGEST_READ {
            return Err(ApiError::new(
                StatusCode::UNPROCESSABLE_ENTITY,
                "too-large",
                format!("This file is too large to be converted. The limit is {} MB.", LARGEST_READ >> 20),
            ));
        }
        let mut bytes = Vec::new();
        for chunk in &file.chunks {
            bytes.extend_from_slice(&self.read_blob(*chunk, source).await?);
        }
        Ok(bytes)
    }

    /// Reads a blob, from other nodes if necessary.
    #[boxed]
    pub async fn read_blob(&self, blob: Blob, source: Source) -> Result<axum::body::Bytes, ApiError> {
        match self.fetch.for_viewer(blob, source).await? {
            Some(bytes) => Ok(bytes),
            None => Ok(self.catalogue.blobs().read_verified(blob.cid).await?),
        }
    }

    #[boxed]
    pub async fn file(
        &self,
        file: Option<&File>,
        source: Source,
        save_as: Option<String>,
        request_headers: &HeaderMap,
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
        answer(self.catalogue.blobs(), &self.fetch, content, request_headers).await
    }
}
