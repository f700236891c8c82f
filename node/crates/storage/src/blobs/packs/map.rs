//! A map describes a blob as ranges of a media file, and the literal bytes between them.

use std::{io, ops::Range};

use bytes::{Buf, BufMut, Bytes};
use horahora_protocol::limits;

use super::{HashedFiles, JoinedFiles};
use crate::blobs::Buffer;

/// Ranges that are closer than this are read from a file together. Copying the gap costs less than another system call.
const FILE_GAP: u64 = 8 << 10;
/// Maximum size of such a read. It fits into the processor's cache.
const FILE_SPAN: u64 = 256 << 10;
/// The unit in which a disk fails.
const SECTOR_BYTES: u64 = 4 << 10;
const ENCODED_RUN_BYTES: usize = 16;

/// Bytes of a blob that are also in the media.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) in_blob: usize,
    pub(super) in_media: u64,
    pub(super) length: usize,
}

impl Run {
    pub(super) fn blob_end(&self) -> usize {
        self.in_blob + self.length
    }

    pub(super) fn media_end(&self) -> u64 {
        self.in_media.saturating_add(self.length as u64)
    }
}

#[derive(Debug)]
pub struct Map {
    /// In the order of the blob, without overlaps.
    runs: Vec<Run>,
    literals: Vec<u8>,
}

/// One read of the media, and the runs inside it.
pub(super) struct Span<'a> {
    pub(super) range: Range<u64>,
    runs: &'a [Run],
}

impl Span<'_> {
    pub(super) fn copy(&self, read: &[u8], blob: &mut [u8]) {
        for run in self.runs {
            let start = (run.in_media - self.range.start) as usize;
            blob[run.in_blob..run.blob_end()].copy_from_slice(&read[start..start + run.length]);
        }
    }
}

impl Map {
    /// The map of a blob that is one range of the media.
    #[must_use]
    pub fn of_range(start: u64, length: u64) -> Self {
        Self {
            runs: vec![Run { in_blob: 0, in_media: start, length: length as usize }],
            literals: Vec::new(),
        }
    }

    pub(super) fn new(blob: &[u8], runs: Vec<Run>) -> Self {
        let (mut literals, mut end) = (Vec::new(), 0);
        for run in &runs {
            literals.extend_from_slice(&blob[end..run.in_blob]);
            end = run.blob_end();
        }
        literals.extend_from_slice(&blob[end..]);
        Self { runs, literals }
    }

    /// The literals fill the blob between and after the runs.
    pub(super) fn of_parts(runs: Vec<Run>, literals: Vec<u8>) -> Self {
        Self { runs, literals }
    }

    pub(super) fn runs(&self) -> &[Run] {
        &self.runs
    }

    pub(super) fn literals(&self) -> &[u8] {
        &self.literals
    }

    /// Number of bytes that are not in the media.
    #[must_use]
    pub fn literal_bytes(&self) -> usize {
        self.literals.len()
    }

    pub(super) fn blob_bytes(&self) -> usize {
        self.literals.len() + self.runs.iter().map(|run| run.length).sum::<usize>()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.literals.len() + size_of_val(self.runs.as_slice())
    }

    /// The place of a range of the blob in the media, if one run has all of it.
    pub(super) fn in_media(&self, range: &Range<u64>) -> Option<Range<u64>> {
        let run = self.runs.get(self.runs.partition_point(|run| run.blob_end() as u64 <= range.start))?;
        let start = run.in_media + range.start.checked_sub(run.in_blob as u64)?;
        (range.end <= run.blob_end() as u64).then(|| start..start + range.end.saturating_sub(range.start))
    }

    /// The map of a range of the blob. It ends with the blob at the latest.
    pub(super) fn part(&self, range: Range<u64>) -> Self {
        let end = range.end.min(self.blob_bytes() as u64) as usize;
        let start = range.start.min(end as u64) as usize;
        let (mut runs, mut mapped_before, mut mapped_inside) = (Vec::new(), 0, 0);
        for run in self.runs.iter().take_while(|run| run.in_blob < end) {
            let skipped = start.saturating_sub(run.in_blob).min(run.length);
            let length = run.blob_end().min(end) - run.in_blob - skipped;
            if length > 0 {
                let in_blob = run.in_blob + skipped - start;
                runs.push(Run { in_blob, in_media: run.in_media + skipped as u64, length });
            }
            mapped_before += skipped;
            mapped_inside += length;
        }
        let literals = &self.literals[start - mapped_before..end - mapped_before - mapped_inside];
        Self { runs, literals: literals.to_vec() }
    }

    /// Positions are relative to the end of the previous run, because small numbers compress well.
    pub(super) fn encode(&self) -> io::Result<Vec<u8>> {
        let (mut bytes, mut blob_end, mut media_end) = (Vec::new(), 0, 0);
        bytes.put_u32_le(self.runs.len() as u32);
        for run in &self.runs {
            bytes.put_u32_le((run.in_blob - blob_end) as u32);
            bytes.put_u64_le(run.in_media.wrapping_sub(media_end));
            bytes.put_u32_le(run.length as u32);
            (blob_end, media_end) = (run.blob_end(), run.media_end());
        }
        bytes.extend_from_slice(&self.literals);
        zstd::bulk::compress(&bytes, zstd::DEFAULT_COMPRESSION_LEVEL)
    }

    /// Returns `None` unless this is a valid map of a blob with this size.
    pub(super) fn decode(encoded: &[u8], blob_bytes: u64) -> Option<Self> {
        Self::decode_within(encoded, blob_bytes, 2 * limits::BLOB_BYTES as u64)
    }

    /// The same for a map that takes at most `max_bytes` without compression.
    pub(super) fn decode_within(encoded: &[u8], blob_bytes: u64, max_bytes: u64) -> Option<Self> {
        let size = zstd::zstd_safe::get_frame_content_size(encoded).ok()??.min(max_bytes);
        let bytes = zstd::bulk::decompress(encoded, size as usize).ok()?;
        let mut rest = bytes.as_slice();
        let count = rest.try_get_u32_le().ok()? as usize;
        let (mut list, literals) = rest.split_at_checked(count * ENCODED_RUN_BYTES)?;
        let (mut runs, mut blob_end, mut media_end) = (Vec::with_capacity(count), 0, 0_u64);
        while !list.is_empty() {
            let run = Run {
                in_blob: blob_end + list.get_u32_le() as usize,
                in_media: media_end.wrapping_add(list.get_u64_le()),
                length: list.get_u32_le() as usize,
            };
            (blob_end, media_end) = (run.blob_end(), run.in_media.checked_add(run.length as u64)?);
            runs.push(run);
        }
        let map = Self { runs, literals: literals.to_vec() };
        (map.blob_bytes() as u64 == blob_bytes && blob_end as u64 <= blob_bytes).then_some(map)
    }

    /// The blob with only its literal bytes. [`Span::copy`] adds the others.
    pub(super) fn outline(&self) -> Buffer {
        let (mut blob, mut literals, mut end) = (Buffer::new(self.blob_bytes()), self.literals.as_slice(), 0);
        for run in &self.runs {
            literals.copy_to_slice(&mut blob[end..run.in_blob]);
            end = run.blob_end();
        }
        blob[end..].copy_from_slice(literals);
        blob
    }

    pub(super) fn spans(&self, max_gap: u64, max_bytes: u64) -> Vec<Span<'_>> {
        let (mut spans, mut rest) = (Vec::new(), self.runs.as_slice());
        while let Some(first) = rest.first() {
            let is_near = |pair: &&[Run]| {
                pair[1].in_media.checked_sub(pair[0].media_end()).is_some_and(|gap| gap <= max_gap)
                    && pair[1].media_end() - first.in_media <= max_bytes
            };
            let (runs, later) = rest.split_at(1 + rest.windows(2).take_while(is_near).count());
            spans.push(Span { range: first.in_media..runs[runs.len() - 1].media_end(), runs });
            rest = later;
        }
        spans
    }

    /// The same as [`Map::apply`], from chunks that are mostly in memory.
    pub(super) fn apply_hashed(&self, media: &HashedFiles) -> io::Result<Bytes> {
        let mut blob = self.outline();
        for run in &self.runs {
            media.read_at(&mut blob[run.in_blob..run.blob_end()], run.in_media)?;
        }
        Ok(blob.into())
    }

    /// Builds the blob from the readable parts of the media. The caller checks its hash.
    pub(super) fn apply_readable(&self, media: &JoinedFiles) -> Buffer {
        let mut blob = self.outline();
        for run in &self.runs {
            let mut done = 0;
            while done < run.length {
                let at = run.in_media + done as u64;
                let length = ((SECTOR_BYTES - at % SECTOR_BYTES) as usize).min(run.length - done);
                let _ = media.read_at(&mut blob[run.in_blob + done..][..length], at);
                done += length;
            }
        }
        blob
    }

    /// Copies into `blob` the bytes of the media that it has in common with another, intact blob.
    pub(super) fn overlay(&self, blob: &mut [u8], other: &Self, intact: &[u8]) {
        for run in &self.runs {
            for from in &other.runs {
                let start = run.in_media.max(from.in_media);
                let length = run.media_end().min(from.media_end()).saturating_sub(start) as usize;
                if length > 0 {
                    let source = &intact[from.in_blob + (start - from.in_media) as usize..][..length];
                    blob[run.in_blob + (start - run.in_media) as usize..][..length].copy_from_slice(source);
                }
            }
        }
    }

    /// Builds the blob. The caller checks its hash.
    pub(super) fn apply(&self, media: &JoinedFiles) -> io::Result<Bytes> {
        let (mut blob, mut buffer) = (self.outline(), Buffer::new(FILE_SPAN as usize));
        for span in self.spans(FILE_GAP, FILE_SPAN) {
            if let [run] = span.runs {
                media.read_at(&mut blob[run.in_blob..run.blob_end()], run.in_media)?;
            } else {
                let read = &mut buffer[..(span.range.end - span.range.start) as usize];
                media.read_at(read, span.range.start)?;
                span.copy(read, &mut blob);
            }
        }
        Ok(blob.into())
    }
}
