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
        packs::{JoinedFiles, Map, Matcher, PackWriter},
    },
    tables::Failure,
};

use super::files::blocking;

/// A segment with more literal bytes than this, and than half of its size, stays loose.
const SMALL_MAP_BYTES: usize = 16 << 10;

/// Each step moves the mapper to a thread that may block, and back.
pub(super) struct Mapper {
    pub(super) writer: PackWriter,
    media: Arc<JoinedFiles>,
    matcher: Matcher,
}

impl Mapper {
    pub(super) fn new(writer: PackWriter, media: &[(PathBuf, u64)]) -> Result<Self, Failure> {
        let media = Arc::new(JoinedFiles::open(media).map_err(Failure::local)?);
        Ok(Self { writer, matcher: Matcher::new(Arc::clone(&media)), media })
    }

    /// Adds the originals, if the media consists of exactly these files.
    pub(super) async fn add_unchanged(mut self, files: &[File]) -> Result<Self, Failure> {
        let mut start = 0;
        for file in files {
            for &chunk in &file.chunks {
                self = blocking(move || {
                    self.writer.add(chunk, &Map::of_range(start, chunk.bytes), &self.media).map(|()| self)
                })
                .await?;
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

    pub(super) async fn add_rendition(
        mut self,
        blobs: &Blobs,
        rendition: &Rendition,
    ) -> Result<Self, Failure> {
        self.matcher = Matcher::new(Arc::clone(&self.media));
        // Many videos have the same init segment.
        for segment in rendition.blobs().skip(1) {
            let bytes = blobs.read_verified(segment.cid).await?;
            self = blocking(move || {
                let samples = sample_ranges(&bytes);
                let map = self.matcher.map(&bytes, &samples)?;
                if !samples.is_empty() && map.literal_bytes() <= SMALL_MAP_BYTES.max(bytes.len() / 2) {
                    self.writer.add(segment, &map, &self.media)?;
                }
                Ok(self)
            })
            .await?;
        }
        Ok(self)
    }
}
