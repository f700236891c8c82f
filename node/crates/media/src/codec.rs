//! Reads the properties of a track from its init segment: codec string, timescale and size.
//!
//! Sources: RFC 6381 and ISO/IEC 14496-15 (avc1), the AV1 and VP9 bindings to ISO media (av01, vp09).

use super::split::{children, find, number};

/// The properties of a track that players need.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Track {
    /// RFC 6381 codec string.
    pub codecs: String,
    /// Ticks per second.
    pub timescale: u32,
    /// Width in pixels, 0 for audio.
    pub width: u32,
    /// Height in pixels, 0 for audio.
    pub height: u32,
    /// Number of channels, 0 for video.
    pub channels: u32,
    /// Samples per second, 0 for video.
    pub sample_rate: u32,
}

/// Reads the first track of an init segment. Returns `None` for unsupported codecs.
#[must_use]
pub fn read_init(init: &[u8]) -> Option<Track> {
    let mdhd = find(find(find(find(init, b"moov")?, b"trak")?, b"mdia")?, b"mdhd")?;
    let timescale = number(mdhd, if mdhd.first() == Some(&1) { 20 } else { 12 })?;
    let (kind, sample) = sample_entry(init)?;
    let pair = |at: usize| sample.get(at..at + 2).map(|b| u32::from(u16::from_be_bytes([b[0], b[1]])));
    let mut track = Track { timescale: u32::try_from(timescale).ok()?, ..Track::default() };
    let video_boxes = sample.get(78..);
    let audio_boxes = sample.get(28..);
    track.codecs = match &kind {
        b"avc1" | b"avc3" => {
            let avcc = find(video_boxes?, b"avcC")?.get(1..4)?;
            format!("avc1.{:02x}{:02x}{:02x}", avcc[0], avcc[1], avcc[2])
        }
        b"vp09" => {
            let vpcc = find(video_boxes?, b"vpcC")?.get(4..7)?;
            format!("vp09.{:02}.{:02}.{:02}", vpcc[0], vpcc[1], vpcc[2] >> 4)
        }
        b"hvc1" => hevc(find(video_boxes?, b"hvcC")?)?,
        b"av01" => av1(find(video_boxes?, b"av1C")?)?,
        b"mp4a" => format!("mp4a.40.{}", audio_object_type(find(audio_boxes?, b"esds")?)?),
        b"Opus" => "opus".to_owned(),
        b"fLaC" => "flac".to_owned(),
        _ => return None,
    };
    if matches!(&kind, b"mp4a" | b"Opus" | b"fLaC") {
        track.channels = pair(16)?;
        // The field of the sample entry has only 16 bits. ffmpeg halves higher rates, but uses the real one as the timescale.
        track.sample_rate = match &kind {
            b"fLaC" => flac_rate(find(audio_boxes?, b"dfLa")?)?,
            b"mp4a" if track.timescale > u32::from(u16::MAX) => track.timescale,
            _ => pair(24)?,
        };
    } else {
        (track.width, track.height) = (pair(24)?, pair(26)?);
    }
    Some(track)
}

/// A box in the description of a video track, such as `avcC`.
pub(crate) fn video_box<'a>(init: &'a [u8], kind: &[u8; 4]) -> Option<&'a [u8]> {
    find(sample_entry(init)?.1.get(78..)?, kind)
}

/// A box in the description of an audio track, such as `dfLa`.
pub(crate) fn audio_box<'a>(init: &'a [u8], kind: &[u8; 4]) -> Option<&'a [u8]> {
    find(sample_entry(init)?.1.get(28..)?, kind)
}

fn sample_entry(init: &[u8]) -> Option<([u8; 4], &[u8])> {
    let path = [b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd"];
    children(path.into_iter().try_fold(init, find)?.get(8..)?).next()
}

/// The rate has 20 bits and begins at byte 10 of the stream info (RFC 9639, section 8.2), which follows two headers of 4 bytes.
fn flac_rate(dfla: &[u8]) -> Option<u32> {
    u32::try_from(number(dfla, 18)? >> 12).ok()
}

/// ISO/IEC 14496-15, annex E.3.
fn hevc(hvcc: &[u8]) -> Option<String> {
    let (profile, level) = (hvcc.get(1)?, hvcc.get(12)?);
    let (space, tier) =
        (["", "A", "B", "C"][usize::from(profile >> 6)], if profile & 0x20 == 0 { 'L' } else { 'H' });
    let compatible = (number(hvcc, 2)? as u32).reverse_bits();
    let used = hvcc[6..12].iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let constraints: String = hvcc[6..6 + used].iter().map(|byte| format!(".{byte:X}")).collect();
    Some(format!("hvc1.{space}{}.{compatible:X}.{tier}{level}{constraints}", profile & 0x1f))
}

fn av1(av1c: &[u8]) -> Option<String> {
    let (profile, level) = (av1c.get(1)? >> 5, av1c.get(1)? & 0x1f);
    let flags = av1c.get(2)?;
    let tier = if flags & 0x80 == 0 { 'M' } else { 'H' };
    let depth = match (flags & 0x40 != 0, flags & 0x20 != 0) {
        (true, true) => 12,
        (true, false) => 10,
        _ => 8,
    };
    Some(format!("av01.{profile}.{level:02}{tier}.{depth:02}"))
}

/// The audio object type in an `esds` box: the first five bits of the decoder-specific information (ISO/IEC 14496-3).
fn audio_object_type(esds: &[u8]) -> Option<u8> {
    let mut at = 4;
    loop {
        let tag = *esds.get(at)?;
        at += 1;
        while *esds.get(at)? & 0x80 != 0 {
            at += 1;
        }
        at += 1;
        match tag {
            3 => at += 3,
            4 => at += 13,
            5 => return Some(esds.get(at)? >> 3),
            _ => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mp4_box(kind: &[u8; 4], content: &[u8]) -> Vec<u8> {
        [u32::try_from(content.len() + 8).unwrap().to_be_bytes().as_slice(), kind, content].concat()
    }

    /// An init segment of 96 kHz, with half that rate in its sample entry.
    fn init(codec: &[u8; 4], description: &[u8]) -> Vec<u8> {
        let mut entry = [[0; 28].as_slice(), description].concat();
        entry[24..26].copy_from_slice(&48_000_u16.to_be_bytes());
        let stsd = mp4_box(b"stsd", &[vec![0; 8], mp4_box(codec, &entry)].concat());
        let mdhd = mp4_box(b"mdhd", &[0, 0, 0, 96_000].map(u32::to_be_bytes).concat());
        let mdia = [mdhd, mp4_box(b"minf", &mp4_box(b"stbl", &stsd))].concat();
        mp4_box(b"moov", &mp4_box(b"trak", &mp4_box(b"mdia", &mdia)))
    }

    #[test]
    fn sample_rates_beyond_16_bits_are_read() {
        let dfla = mp4_box(b"dfLa", &[[0; 18].as_slice(), &[0x17, 0x70, 0x02, 0xf0]].concat());
        let esds = mp4_box(b"esds", &[0, 0, 0, 0, 5, 2, 0x10, 0x10]);
        for init in [init(b"fLaC", &dfla), init(b"mp4a", &esds)] {
            assert_eq!(read_init(&init).unwrap().sample_rate, 96_000);
        }
    }
}
