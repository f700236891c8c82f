//! Finds the packets of a track in a media file. Containers keep the bytes and the order of packets, so a forward search finds
//! them without a parser for the container. A wrong guess only costs space, because all bytes are compared.

use std::{io, ops::Range, sync::Arc};

use memchr::memmem;

use super::{HashedFiles, Map, hashed::changed, map::Run};

/// Length of the text that is searched. Shorter packets stay literal.
const NEEDLE: usize = 24;
/// Places in a packet that are tried. Containers may change its first bytes, or cut it in two.
const OFFSETS: [usize; 3] = [0, NEEDLE, 4 * NEEDLE];
/// Distances that are searched, one after the other. The near ones come first, so that a repeated header is not found far ahead.
const DISTANCES: [u64; 4] = [2 << 10, 32 << 10, 512 << 10, 16 << 20];
const WINDOW: usize = 1 << 20;
/// A segment with more literal bytes than this, and than half of its size, stays loose.
const SMALL_MAP_BYTES: usize = 16 << 10;
/// Number of times that the media may be searched in vain. Afterwards only the nearest distance is tried.
const MAX_PASSES: u64 = 32;
/// Only packets of this size justify a search of the whole media, once the track was found.
const LARGE_PACKET: usize = 512;

/// The search for one track.
#[derive(Debug)]
pub struct Matcher {
    media: Arc<HashedFiles>,
    window: Vec<u8>,
    window_start: u64,
    /// End of the last match.
    cursor: u64,
    /// Bytes that may still be searched for packets that are not found.
    budget: u64,
}

impl Matcher {
    #[must_use]
    pub fn new(media: Arc<HashedFiles>) -> Self {
        let budget = media.bytes().max(WINDOW as u64).saturating_mul(MAX_PASSES);
        Self { media, window: Vec::new(), window_start: 0, cursor: 0, budget }
    }

    /// The same search, for a track whose file begins at this position.
    pub(super) fn starting_at(self, cursor: u64) -> Self {
        Self { cursor, ..self }
    }

    /// Maps the next segment of the track, unless that would save little.
    pub fn map_segment(&mut self, segment: &[u8], packets: &[Range<usize>]) -> io::Result<Option<Map>> {
        if packets.is_empty() {
            return Ok(None);
        }
        let map = self.map(segment, packets)?;
        Ok((map.literal_bytes() <= SMALL_MAP_BYTES.max(segment.len() / 2)).then_some(map))
    }

    /// Maps the next blob of the track. `packets` are their approximate places in the blob, in order.
    pub fn map(&mut self, blob: &[u8], packets: &[Range<usize>]) -> io::Result<Map> {
        let (mut runs, mut done) = (Vec::new(), 0);
        for packet in packets {
            while let Some(rest) = blob.get(packet.start.max(done)..packet.end.min(blob.len()))
                && let Some((offset, found)) = self.find(rest)?
            {
                let start = packet.start.max(done) + offset;
                let before = self.common_before(&blob[done..start], found);
                let length = before + self.common_after(&blob[start..], found)?;
                let run = Run { in_blob: start - before, in_media: found - before as u64, length };
                if length < NEEDLE {
                    return Err(changed());
                }
                (done, self.cursor) = (run.blob_end(), run.media_end());
                runs.push(run);
            }
        }
        Ok(Map::new(blob, runs))
    }

    /// Returns an offset in the packet, and the position of the same bytes in the media.
    fn find(&mut self, packet: &[u8]) -> io::Result<Option<(usize, u64)>> {
        let (cursor, end, mut searched) = (self.cursor, self.media.bytes(), 0);
        let everywhere = (cursor == 0 || packet.len() >= LARGE_PACKET).then_some(0..end);
        let ranges = DISTANCES.iter().map(|distance| cursor..end.min(cursor + distance)).chain(everywhere);
        for range in ranges.take(if self.budget == 0 { 1 } else { usize::MAX }) {
            for offset in OFFSETS {
                let Some(needle) = packet.get(offset..offset + NEEDLE) else { break };
                if let Some(found) = self.search(needle, range.clone())? {
                    // Packets in the wrong order would otherwise cost a pass each.
                    if found < cursor {
                        self.budget = self.budget.saturating_sub(searched + cursor);
                    }
                    return Ok(Some((offset, found)));
                }
                searched += range.end - range.start;
            }
        }
        self.budget = self.budget.saturating_sub(searched);
        Ok(None)
    }

    fn search(&mut self, needle: &[u8], mut range: Range<u64>) -> io::Result<Option<u64>> {
        while range.start + NEEDLE as u64 <= range.end {
            let bytes = self.bytes_at(range.start)?;
            let bytes = &bytes[..(bytes.len() as u64).min(range.end - range.start) as usize];
            if let Some(found) = memmem::find(bytes, needle) {
                return Ok(Some(range.start + found as u64));
            }
            range.start += (bytes.len() + 1 - NEEDLE) as u64;
        }
        Ok(None)
    }

    /// `at` must be in the window.
    fn common_before(&self, blob: &[u8], at: u64) -> usize {
        let media = &self.window[..(at - self.window_start) as usize];
        blob.iter().rev().zip(media.iter().rev()).take_while(|(one, other)| one == other).count()
    }

    fn common_after(&mut self, blob: &[u8], at: u64) -> io::Result<usize> {
        const BLOCK: usize = 128;
        let mut length = 0;
        loop {
            let (media, rest) = (self.bytes_at(at + length as u64)?, &blob[length..]);
            let blocks = rest
                .as_chunks::<BLOCK>()
                .0
                .iter()
                .zip(media.as_chunks::<BLOCK>().0)
                .take_while(|(one, other)| one == other);
            let mut common = blocks.count() * BLOCK;
            common +=
                rest[common..].iter().zip(&media[common..]).take_while(|(one, other)| one == other).count();
            length += common;
            if common == 0 || common < media.len() {
                return Ok(length);
            }
        }
    }

    /// The media from this position on: at least a needle, unless it ends before.
    fn bytes_at(&mut self, at: u64) -> io::Result<&[u8]> {
        let end = self.media.bytes();
        if at < self.window_start
            || end.min(at + NEEDLE as u64) > self.window_start + self.window.len() as u64
        {
            self.window.resize((end - at).min(WINDOW as u64) as usize, 0);
            self.media.read_at(&mut self.window, at)?;
            self.window_start = at;
        }
        Ok(&self.window[(at - self.window_start) as usize..])
    }
}
