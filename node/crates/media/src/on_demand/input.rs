//! Collects the stored samples that one on-demand segment needs.
//!
//! The manifest only gives the first segment to read. The times of the samples decide on the others: frames can depend on the
//! previous segment, and manifests of earlier releases list a variable frame rate seconds away from its real times.

use std::ops::Range;

use horahora_protocol::{
    limits,
    manifest::{Blob, MediaKind, Rendition},
};

use super::{audio, ends, index_at, is_h264, source};
use crate::fragment::{self, Sample};

/// Limits for the stored segments of one input. They bound the memory and the waiting time, whatever the samples claim.
const MAX_SEGMENTS: usize = 16;
const MAX_BYTES: u64 = 3 * limits::BLOB_BYTES as u64;

/// The source of one segment. Call [`Input::add`] with each blob that is [`Input::missing`].
#[derive(Debug)]
pub struct Input<'a> {
    pub(super) source: &'a Rendition,
    pub(super) rendition: &'a Rendition,
    /// `None` for the init segment, which is encoded from the first frame.
    pub(super) index: Option<usize>,
    /// The time of the segment, in ticks of `rendition`.
    pub(super) ticks: Range<u64>,
    /// The stored init segment.
    pub(super) init: Option<Vec<u8>>,
    /// Index of the stored segment that the manifest lists for this time.
    listed: usize,
    /// Indexes of the stored segments that were added.
    added: Range<usize>,
    samples: Vec<Sample>,
}

impl<'a> Input<'a> {
    /// `None` if the on-demand rendition does not have this segment.
    #[must_use]
    pub fn new(stored: &'a [Rendition], rendition: &'a Rendition, index: Option<usize>) -> Option<Self> {
        let source = source(stored, &rendition.id)?;
        let (before, rest) = rendition.segments.split_at_checked(index.unwrap_or(0))?;
        let start = rendition.start + before.iter().map(|segment| segment.duration).sum::<u64>();
        let duration = if index.is_some() { rest.first()?.duration } else { step(rendition).into() };
        let middle = (start + duration / 2) as f64 / f64::from(rendition.timescale);
        let listed = index_at(&ends(source), middle);
        let (ticks, added) = (start..start + duration, listed..listed);
        Some(Self { source, rendition, index, ticks, init: None, listed, added, samples: Vec::new() })
    }

    /// The stored segment that the manifest lists for this time.
    #[must_use]
    pub fn listed(&self) -> Blob {
        self.blob(self.listed)
    }

    /// Whether the result has a lower bit rate than the listed segment.
    #[must_use]
    pub fn is_smaller(&self) -> bool {
        let stored = self.source.segments[self.listed];
        let seconds = stored.duration as f64 / f64::from(self.source.timescale);
        self.rendition.bandwidth as f64 * seconds < stored.bytes as f64 * 8.0
    }

    /// The next blob to add.
    #[must_use]
    pub fn missing(&self) -> Option<Blob> {
        if self.init.is_none() { Some(self.source.init) } else { self.next().map(|index| self.blob(index)) }
    }

    /// Adds the content of the missing blob.
    pub fn add(&mut self, bytes: &[u8]) {
        if self.init.is_none() {
            self.init = Some(bytes.to_vec());
        } else if let Some(index) = self.next() {
            let at = if index < self.added.start { 0 } else { self.samples.len() };
            self.samples.splice(at..at, fragment::samples(bytes).unwrap_or_default());
            self.added = self.added.start.min(index)..self.added.end.max(index + 1);
        }
    }

    /// Duration of an encoded sample, in ticks of `rendition`.
    pub(super) fn step(&self) -> u32 {
        step(self.rendition)
    }

    /// Number of samples to encode.
    pub(super) fn count(&self) -> u64 {
        (self.ticks.end - self.ticks.start) / u64::from(self.step())
    }

    /// The samples to decode. Empty only if no stored segment was readable.
    pub(super) fn samples(&self) -> &[Sample] {
        let (first, until) = (self.entry().unwrap_or(0), self.wanted().end);
        let samples = &self.samples[first..];
        let last = samples.iter().rposition(|sample| sample.shown < until).unwrap_or(0);
        samples.get(..=last).unwrap_or_default()
    }

    /// A file for ffmpeg with the stored init segment, and samples that are decoded from `time` on.
    pub(super) fn file(&self, time: u64, samples: &[Sample]) -> Vec<u8> {
        [self.init.as_deref().unwrap_or_default(), &fragment::write(1, time, samples)].concat()
    }

    fn blob(&self, index: usize) -> Blob {
        let segment = self.source.segments[index];
        Blob { cid: segment.cid, bytes: segment.bytes }
    }

    /// Index of the next stored segment to add.
    fn next(&self) -> Option<usize> {
        let bytes: u64 = self.source.segments[self.added.clone()].iter().map(|segment| segment.bytes).sum();
        let Some(latest) = self.samples.iter().map(|sample| sample.shown).max() else {
            return self.added.is_empty().then_some(self.listed);
        };
        if self.added.len() >= MAX_SEGMENTS || bytes >= MAX_BYTES {
            return None;
        }
        let earlier = self.added.start.checked_sub(1).filter(|_| self.entry().is_none());
        let is_complete = latest + 2 * self.half_step() >= self.wanted().end;
        earlier.or((!is_complete && self.added.end < self.source.segments.len()).then_some(self.added.end))
    }

    /// Index of the sample at which decoding must begin, if it was added.
    fn entry(&self) -> Option<usize> {
        let from = self.wanted().start;
        let mut keys =
            self.samples.iter().enumerate().rev().filter(|(_, one)| one.is_key && one.shown <= from);
        let (index, key) = keys.next()?;
        if is_h264(self.source) && is_gradual(&key.data) { Some(keys.next()?.0) } else { Some(index) }
    }

    /// The times of the stored samples that the segment uses, in ticks of the source. A frame is shown in the nearest step.
    fn wanted(&self) -> Range<i64> {
        let Range { start, end } = self.ticks;
        let (start, end) = (self.source_ticks(start as f64), self.source_ticks(end as f64));
        match self.source.kind {
            MediaKind::Video => start + self.half_step()..end - self.half_step(),
            MediaKind::Audio => {
                let margin = self.source_ticks(audio::MARGIN_STEPS * f64::from(self.step()));
                start - margin..end + margin
            }
        }
    }

    /// In ticks of the source.
    fn half_step(&self) -> i64 {
        self.source_ticks(f64::from(self.step()) / 2.0)
    }

    fn source_ticks(&self, ticks: f64) -> i64 {
        (ticks * f64::from(self.source.timescale) / f64::from(self.rendition.timescale)).round() as i64
    }
}

fn step(rendition: &Rendition) -> u32 {
    if rendition.kind == MediaKind::Video { rendition.frame_rate.1 } else { audio::FRAME }
}

/// Whether an H.264 key frame only begins an intra refresh, so that the picture is complete at the next key frame. Its first slice
/// is then not an I slice. Source: ITU-T H.264, 7.3.1 and 7.3.3.
fn is_gradual(mut units: &[u8]) -> bool {
    while let Some((length, rest)) = units.split_first_chunk::<4>() {
        match rest {
            [header, slice, ..] if header & 0x1f == 1 => return *slice != 0x88 && slice & 0xf0 != 0xb0,
            _ => units = rest.get(u32::from_be_bytes(*length) as usize..).unwrap_or_default(),
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use horahora_protocol::manifest::Segment;

    use super::*;
    use crate::{display::Display, on_demand::pictures, tracks::tests::picture};

    const IDR: [u8; 6] = [0, 0, 0, 2, 0x65, 0x88];
    const I_SLICE: [u8; 6] = [0, 0, 0, 2, 0x41, 0x88];
    const P_SLICE: [u8; 6] = [0, 0, 0, 2, 0x41, 0x9a];

    /// The stored segments that are read for the third of five, and the time of the first frame that is decoded. Each is listed
    /// with 2 s. Its key frame is `late` ms after that, and `leading` frames are shown before the key frame.
    fn read(key: [u8; 6], late: i64, leading: i64) -> (Vec<u64>, i64) {
        let mut source = picture("v360", 360);
        source.segments =
            (0..5).map(|bytes| Segment { bytes, duration: 2_000, ..source.segments[0] }).collect();
        let stored = [source];
        let rendition = pictures(&stored, Display::default()).remove(0);
        let mut input = Input::new(&stored, &rendition, Some(2)).unwrap();
        input.add(b"init");
        let mut read = Vec::new();
        while let Some(Blob { bytes: index, .. }) = input.missing() {
            let frame = |number: i64| Sample {
                shown: index.cast_signed() * 2_000 + late + number * 40,
                duration: 40,
                is_key: number == 0,
                data: key.to_vec(),
            };
            let frames: Vec<_> =
                [0].into_iter().chain(-leading..0).chain(1..50 - leading).map(frame).collect();
            input.add(&fragment::write(1, index * 2_000, &frames));
            read.push(index);
        }
        (read, input.samples()[0].shown)
    }

    #[test]
    fn the_times_of_frames_select_the_stored_segments() {
        assert_eq!(read(IDR, 0, 0), (vec![2], 4_000), "closed GOP");
        assert_eq!(read(I_SLICE, 80, 2), (vec![2, 1], 2_080), "open GOP, listed by its first frame");
        assert_eq!(read(I_SLICE, 0, 2), (vec![2, 3], 4_000), "open GOP, listed by its key frame");
        assert_eq!(read(P_SLICE, 0, 0), (vec![2, 1], 2_000), "intra refresh");
        assert_eq!(read(IDR, -2_000, 0), (vec![2, 3], 4_000), "listed too late");
        assert_eq!(read(IDR, 3_000, 0), (vec![2, 1, 0], 3_000), "listed too early");
    }
}
