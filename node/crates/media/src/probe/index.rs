//! Reads the times and sizes of video frames from the index of an MP4 file (ISO/IEC 14496-12, 8.6 and 8.7). Used only
//! for files in which ffmpeg is known to see the same frames.
//!
//! A test compares the results with ffprobe for all sample files. The boxes are read in a loop, not recursively,
//! because a malicious file could nest them very deeply.

use std::{
    fs::File,
    io::{Read, Seek, SeekFrom},
    path::Path,
};

use mp4_atom::{
    Atom, Co64, Ctts, Decode, Elst, FourCC, Ftyp, Hdlr, Header, Mdhd, Mvhd, ReadFrom, Stco, Stsc, Stss, Stsz,
    StszSamples, Stts,
};

use super::timing::Frame;

/// Maximum size of the index: about four hours of video.
const INDEX_BYTES: usize = 8 << 20;
/// ffmpeg treats larger offsets as errors (libavformat/mov.c).
const OFFSET: i64 = 1 << 28;
const MOOV: FourCC = FourCC::new(b"moov");
const TRAK: FourCC = FourCC::new(b"trak");
const QUICKTIME: FourCC = FourCC::new(b"qt  ");
const PICTURE: FourCC = FourCC::new(b"vide");
const FRAGMENTS: FourCC = FourCC::new(b"mvex");

/// The index of the first video stream and its frames.
///
/// Returns `None` if there is no such index, if it is larger than [`INDEX_BYTES`], or if ffmpeg could see other
/// frames. That is the case for fragmented and incomplete files, QuickTime, edit lists that cut, and several
/// descriptions of the video.
pub(super) fn first_picture(file: &Path) -> Option<(u32, Vec<Frame>)> {
    let moov = moov(file, false)?;
    let movie = Boxes(&moov);
    let timescale = movie.leaf::<Mvhd>()?.timescale;
    if movie.has(FRAGMENTS) {
        return None;
    }
    let (stream, track) = (0..).zip(movie.all(TRAK)).find(|(_, track)| {
        track.inner(b"mdia").and_then(Boxes::leaf::<Hdlr>).is_some_and(|handler| handler.handler == PICTURE)
    })?;
    Some((stream, frames(track, timescale)?))
}

/// The time of each packet of an audio stream in seconds. `None` if the index is missing, or is not the only source of the
/// times, as with fragments and several edits.
pub(super) fn times(file: &Path, stream: u32) -> Option<Vec<f64>> {
    let moov = moov(file, false)?;
    let movie = Boxes(&moov);
    let track = movie.all(TRAK).nth(usize::try_from(stream).ok()?)?;
    let edits = track.inner(b"edts").and_then(Boxes::leaf::<Elst>).map(|edits| edits.entries);
    let skipped = match edits.as_deref().unwrap_or_default() {
        _ if movie.has(FRAGMENTS) => return None,
        [] => 0.0,
        [edit] => edit.media_time? as f64,
        _ => return None,
    };
    let media = track.inner(b"mdia")?;
    let table = media.inner(b"minf")?.inner(b"stbl")?;
    let timescale = f64::from(media.leaf::<Mdhd>()?.timescale);
    let StszSamples::Different { sizes } = table.leaf::<Stsz>()?.samples else { return None };
    let times = decoded(&table.leaf::<Stts>()?, sizes.len())?;
    timescale.is_normal().then(|| times.iter().map(|time| (*time as f64 - skipped) / timescale).collect())
}

/// The seconds from the start of a stream's only edit to the first frame that begins in it.
pub(super) fn first_frame_of_edit(file: &Path, stream: u32) -> Option<f64> {
    let moov = moov(file, true)?;
    let track = Boxes(&moov).all(TRAK).nth(usize::try_from(stream).ok()?)?;
    let edits = track.inner(b"edts")?.leaf::<Elst>()?.entries;
    let start = i64::try_from(edits.first().filter(|_| edits.len() == 1)?.media_time?).ok()?;
    let media = track.inner(b"mdia")?;
    let table = media.inner(b"minf")?.inner(b"stbl")?;
    let StszSamples::Different { sizes } = table.leaf::<Stsz>()?.samples else { return None };
    let first = shown(table, sizes.len())?.into_iter().filter(|time| *time >= start).min()?;
    Some((first - start) as f64 / f64::from(media.leaf::<Mdhd>()?.timescale)).filter(|late| late.is_finite())
}

/// The content of the `moov` box, if the file is complete.
fn moov(path: &Path, allows_quicktime: bool) -> Option<Vec<u8>> {
    let mut file = File::open(path).ok()?;
    let length = file.metadata().ok()?.len();
    let (mut at, mut index) = (0, None);
    while at < length {
        let header = Header::read_from(&mut file).ok()?;
        let body = file.stream_position().ok()?;
        let size = header.size.map_or(length - body, |size| size as u64);
        at = body.checked_add(size).filter(|end| *end <= length)?;
        match header.kind {
            Ftyp::KIND if body == 8 => {
                let mut brand = [0; 4];
                file.read_exact(&mut brand).ok()?;
                if FourCC::from(brand) == QUICKTIME && !allows_quicktime {
                    return None;
                }
            }
            MOOV if index.is_none() && size <= INDEX_BYTES as u64 => {
                let mut bytes = vec![0; usize::try_from(size).ok()?];
                file.read_exact(&mut bytes).ok()?;
                index = Some(bytes);
            }
            _ if body == 8 || header.kind == MOOV => return None,
            _ => (),
        }
        file.seek(SeekFrom::Start(at)).ok()?;
    }
    index
}

fn frames(track: Boxes<'_>, movie_timescale: u32) -> Option<Vec<Frame>> {
    let media = track.inner(b"mdia")?;
    let table = media.inner(b"minf")?.inner(b"stbl")?;
    let timescale = f64::from(media.leaf::<Mdhd>()?.timescale);
    let StszSamples::Different { sizes } = table.leaf::<Stsz>()?.samples else { return None };
    let places = places(table, &sizes)?;
    let shown = shown(table, sizes.len())?;
    let (first, last) = (*shown.iter().min()?, *shown.iter().max()?);
    let start = match track.inner(b"edts") {
        Some(edits) => start(&edits.leaf::<Elst>()?, first, last, timescale / f64::from(movie_timescale))?,
        None => 0,
    };
    let mut key = vec![!table.has(Stss::KIND); sizes.len()];
    if table.has(Stss::KIND) {
        for number in table.leaf::<Stss>()?.entries {
            *key.get_mut(usize::try_from(number).ok()?.checked_sub(1)?)? = true;
        }
    }
    // Round like ffprobe, so that both methods give the same time for a frame.
    let seconds = |ticks: i64| (((ticks - start) as f64 / timescale) * 1e6).round() / 1e6;
    let frame = |n: usize| Frame {
        shown: Some(seconds(shown[n])),
        decoded: None,
        at: Some(places[n]),
        bytes: u64::from(sizes[n]),
        key: key[n],
        is_hidden: false,
    };
    timescale.is_normal().then(|| (0..sizes.len()).map(frame).collect())
}

/// The display time of each frame in ticks.
fn shown(table: Boxes<'_>, count: usize) -> Option<Vec<i64>> {
    let decoded = decoded(&table.leaf::<Stts>()?, count)?;
    let offsets = match table.has(Ctts::KIND) {
        true => offsets(&table.leaf::<Ctts>()?, count)?,
        false => vec![0; count],
    };
    Some(decoded.iter().zip(&offsets).map(|(time, offset)| time + offset).collect())
}

/// The position of each frame in the file.
fn places(table: Boxes<'_>, sizes: &[u32]) -> Option<Vec<u64>> {
    let chunks: Vec<u64> = match table.has(Co64::KIND) {
        true => table.leaf::<Co64>()?.entries,
        false => table.leaf::<Stco>()?.entries.into_iter().map(u64::from).collect(),
    };
    let runs = table.leaf::<Stsc>()?.entries;
    let (mut places, mut run) = (Vec::with_capacity(sizes.len()), 0);
    for (number, chunk) in (1..).zip(chunks) {
        while runs.get(run + 1).is_some_and(|next| next.first_chunk <= number) {
            run += 1;
        }
        let samples = runs.get(run).filter(|run| run.sample_description_index == 1)?;
        let mut at = chunk;
        for size in sizes.iter().skip(places.len()).take(usize::try_from(samples.samples_per_chunk).ok()?) {
            places.push(at);
            at = at.checked_add(u64::from(*size))?;
        }
    }
    (places.len() == sizes.len()).then_some(places)
}

/// The decoding time of each frame in ticks.
fn decoded(table: &Stts, count: usize) -> Option<Vec<i64>> {
    let mut times = Vec::with_capacity(count);
    let mut time = 0_i64;
    for entry in &table.entries {
        let delta = i64::from(i32::try_from(entry.sample_delta).ok()?);
        for _ in 0..entry.sample_count {
            if times.len() == count {
                return None;
            }
            times.push(time);
            time += delta;
        }
    }
    (times.len() == count).then_some(times)
}

/// The time between decoding and displaying each frame in ticks.
fn offsets(table: &Ctts, count: usize) -> Option<Vec<i64>> {
    let mut offsets = Vec::with_capacity(count);
    for entry in &table.entries {
        let more = usize::try_from(entry.sample_count).ok()?;
        if more > count - offsets.len() || entry.sample_offset.abs() > OFFSET {
            return None;
        }
        offsets.resize(offsets.len() + more, entry.sample_offset);
    }
    (offsets.len() == count).then_some(offsets)
}

/// The tick at which playback starts, if the edit list contains only that: one edit that covers all frames.
fn start(edits: &Elst, first: i64, last: i64, ticks: f64) -> Option<i64> {
    let [edit] = edits.entries.as_slice() else { return None };
    let start = i64::try_from(edit.media_time?).ok()?;
    let end = start as f64 + edit.segment_duration as f64 * ticks;
    let whole = start == first && (edit.segment_duration == 0 || end > last as f64);
    (whole && edit.media_rate.integer() == 1 && edit.media_rate.decimal() == 0).then_some(start)
}

/// A sequence of MP4 boxes.
#[derive(Clone, Copy)]
struct Boxes<'a>(&'a [u8]);

impl<'a> Boxes<'a> {
    /// The content of each box of a kind, up to the first invalid box.
    fn all(self, kind: FourCC) -> impl Iterator<Item = Boxes<'a>> {
        let (mut rest, mut all) = (self.0, Vec::new());
        while rest.len() >= 8 {
            let Ok(header) = Header::decode(&mut rest) else { break };
            let Some((body, after)) = rest.split_at_checked(header.size.unwrap_or(rest.len())) else { break };
            all.extend((header.kind == kind).then_some(Self(body)));
            rest = after;
        }
        all.into_iter()
    }

    /// The content of the first box of a kind.
    fn inner(self, kind: &[u8; 4]) -> Option<Self> {
        self.all(FourCC::new(kind)).next()
    }

    fn has(self, kind: FourCC) -> bool {
        self.all(kind).next().is_some()
    }

    /// Decodes the first box of a kind, if it is valid.
    fn leaf<T: Atom>(self) -> Option<T> {
        let mut body = self.all(T::KIND).next()?.0;
        T::decode_body(&mut body).ok()
    }
}
