//! Finds the chunks and the copied segments of a capture in its media, and adds their maps to a pack.

use std::{
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_media::fragment::sample_ranges;
use horahora_protocol::manifest::{File, Rendition};
use horahora_storage::{
    blobs::{
        Blobs, Buffer,
        packs::{Draft, HashedFiles, JoinedFiles, Matcher, PackWriter},
    },
    tables::Failure,
};

use super::files::blocking;

/// Each step moves the mapper to a thread that may block, and back.
pub(super) struct Mapper {
    writer: PackWriter,
    media: Arc<HashedFiles>,
    matcher: Matcher,
    draft: Option<Draft>,
    /// Whether the draft has read this very media, so that its hashes and maps need no second read.
    is_drafted: bool,
}

impl Mapper {
    /// Other programs may write to media that `is_foreign`.
    pub(super) fn new(
        writer: PackWriter,
        paths: &[PathBuf],
        is_foreign: bool,
        draft: Option<&Draft>,
    ) -> Result<Self, Failure> {
        let drafted = draft
            .and_then(Draft::media)
            .filter(|media| media.are_at(paths) && (!is_foreign || media.is_unchanged()));
        let media = match drafted {
            Some(media) => Arc::clone(media),
            None => Arc::new(HashedFiles::open(paths).map_err(Failure::local)?),
        };
        let matcher = Matcher::new(Arc::clone(&media));
        Ok(Self { writer, media, matcher, draft: draft.cloned(), is_drafted: drafted.is_some() })
    }

    /// Adds the originals, if the media consists of exactly these files.
    pub(super) async fn add_unchanged(mut self, files: &[File]) -> Result<Self, Failure> {
        let mut start = 0;
        for file in files {
            for &chunk in &file.chunks {
                self =
                    blocking(move || self.writer.add_chunk(chunk, start, &self.media).map(|()| self)).await?;
                start += chunk.bytes;
            }
        }
        Ok(self)
    }

    /// Adds an original at `path` whose `packets` were merged into the media.
    pub(super) async fn add_merged(
        mut self,
        file: &File,
        path: &Path,
        packets: &[Range<u64>],
    ) -> Result<Self, Failure> {
        let original = Arc::new(JoinedFiles::open(&[(path.to_owned(), file.bytes)]).map_err(Failure::local)?);
        self.matcher = Matcher::new(Arc::clone(&self.media));
        let mut start = 0;
        for &chunk in &file.chunks {
            let first = packets.partition_point(|packet| packet.start < start).saturating_sub(1);
            let inside: Vec<_> = packets[first..]
                .iter()
                .take_while(|packet| packet.start < start + chunk.bytes)
                .map(|packet| {
                    packet.start.saturating_sub(start) as usize..packet.end.saturating_sub(start) as usize
                })
                .collect();
            let original = Arc::clone(&original);
            self = blocking(move || {
                let mut bytes = Buffer::new(chunk.bytes as usize);
                original.read_at(&mut bytes, start)?;
                self.writer.add(chunk, &self.matcher.map(&bytes, &inside)?, &self.media).map(|()| self)
            })
            .await?;
            start += chunk.bytes;
        }
        Ok(self)
    }

    /// Adds the segments that are drafted or stored.
    pub(super) async fn add_rendition(
        mut self,
        blobs: &Blobs,
        rendition: &Rendition,
    ) -> Result<Self, Failure> {
        self.matcher = Matcher::new(Arc::clone(&self.media));
        // Many videos have the same init segment.
        for segment in rendition.blobs().skip(1) {
            let bytes = match self.draft.clone().filter(|draft| draft.has(&segment.cid)) {
                _ if self.writer.has(&segment.cid) => continue,
                Some(draft) if self.is_drafted => {
                    self = blocking(move || draft.pass_map(segment, &mut self.writer).map(|()| self)).await?;
                    continue;
                }
                Some(draft) => draft.read(segment.cid).await?,
                None if blobs.has(&segment.cid) => blobs.read_verified(segment.cid).await?,
                None => continue,
            };
            self = blocking(move || {
                if let Some(map) = self.matcher.map_segment(&bytes, &sample_ranges(&bytes))? {
                    self.writer.add(segment, &map, &self.media)?;
                }
                Ok(self)
            })
            .await?;
        }
        Ok(self)
    }

    pub(super) fn finish(mut self) -> PackWriter {
        if let Some(draft) = &self.draft {
            self.writer.set_new(|cid| draft.has(cid));
        }
        self.writer
    }
}
