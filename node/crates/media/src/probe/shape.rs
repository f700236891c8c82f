//! Detects videos that change their size or aspect ratio. This happens in live streams, for example when a phone is
//! rotated or a guest joins.
//!
//! Key frames begin with a description of the frames that follow, unless the file's header has it. Comparing these
//! few bytes takes milliseconds. Key frames are decoded only if the bytes differ.

use std::{collections::BTreeMap, fs::File, io, os::unix::fs::FileExt, path::Path};

use horahora_system::{process::tail, tasks::spawn_blocking, tools::Toolset};

use super::{TIMEOUT, VideoStream, timing::Frame};
use crate::ffmpeg_reading;

/// Bytes of a key frame that contain its description. In a transport stream it is within the first 188.
const HEAD_BYTES: usize = 256;
const TS_PACKET_BYTES: usize = 188;
/// Aspect ratios that differ by less than this count as equal.
const ALIKE: f64 = 0.01;

/// Displayed width and height in square pixels.
type Size = (u32, u32);

/// How a video changes midway.
#[derive(Debug, Default)]
pub(super) struct Changes {
    /// The frame size into which all parts fit, if their aspect ratios differ. It is the size that is shown longest.
    pub canvas: Option<Size>,
    /// Whether a copy would lose a later description of the frames.
    pub loses_description: bool,
}

/// `renewed` means that the container changed the description of the video midway, which a copied stream cannot do.
pub(super) async fn changes(
    tools: &Toolset,
    file: &Path,
    video: &VideoStream,
    frames: &[Frame],
    renewed: bool,
) -> Changes {
    let differs = may_change(file, &video.codec, frames).await;
    if !renewed && !differs {
        return Changes::default();
    }
    // Apple's players accept HEVC only if the header has the one description, so ffmpeg removes all others.
    let loses_description = differs && video.codec == "hevc";
    let canvas = match sizes(tools, file, video.index).await {
        Ok(sizes) => choose(&sizes, renewed),
        Err(error) => {
            tracing::warn!(file = %file.display(), "could not read the frame sizes of a video: {error}");
            None
        }
    };
    Changes { canvas, loses_description }
}

async fn may_change(file: &Path, codec: &str, frames: &[Frame]) -> bool {
    let places: Vec<u64> = frames.iter().filter(|frame| frame.key).filter_map(|frame| frame.at).collect();
    let (file, codec) = (file.to_owned(), codec.to_owned());
    let look = move || differ(&File::open(file)?, &codec, &places);
    matches!(spawn_blocking(look).await, Ok(Ok(true)))
}

/// Whether the key frames at these positions have different descriptions.
fn differ(file: &File, codec: &str, places: &[u64]) -> io::Result<bool> {
    let mut known: Option<Vec<u8>> = None;
    for (number, place) in places.iter().enumerate() {
        let mut head = [0; HEAD_BYTES];
        let read = file.read_at(&mut head, *place)?;
        let Some(found) = description(codec, &head[..read]) else { continue };
        // If the first key frame has no description, a later one may replace that of the header.
        // One of two equal descriptions may be cut shorter by the end of a packet.
        if known.as_deref().map_or(number > 0, |known| !known.starts_with(found) && !found.starts_with(known))
        {
            return Ok(true);
        }
        known = Some(found.to_vec());
    }
    Ok(false)
}

/// The part of a key frame's first bytes that describes the video, or `None` if only the file's header describes it.
/// Containers may put a few bytes before it.
///
/// Sources: ITU-T H.264, 7.3.1 and H.265, 7.3.1.2 (parameter sets), RFC 6386, 9.1 (VP8), the VP9 bitstream
/// specification, 6.2, the AV1 specification, 5.3, ISO/IEC 13818-2, 6.2.2.1 and 14496-2, 6.2.3.
fn description<'a>(codec: &str, head: &'a [u8]) -> Option<&'a [u8]> {
    let after = |mark: &[u8], length: usize| {
        let at = head.windows(mark.len()).position(|bytes| bytes == mark)? + mark.len();
        head.get(at..at + length)
    };
    match codec {
        "h264" => unit(head, 12, |unit| unit[0] & 0x9f == 7),
        "hevc" => hevc_sets(head),
        "vp8" => after(&[0x9d, 1, 0x2a], 4),
        "vp9" => after(&[0x49, 0x83, 0x42], 4),
        // At the start, or after the header of a Matroska block.
        "av1" => [0, 4].iter().find_map(|at| {
            let unit = head.get(*at..)?;
            (unit.first() == Some(&0x0a)).then(|| unit.get(2..2 + usize::from(*unit.get(1)?)))?
        }),
        "mpeg2video" => after(&[0, 0, 1, 0xb3], 3),
        "mpeg4" => after(&[0, 0, 1, 0x20], 10),
        _ => None,
    }
}

/// The sequence and picture parameter sets of H.265, as far as they are in one piece.
fn hevc_sets(head: &[u8]) -> Option<&[u8]> {
    let head = if head.first() == Some(&0x47) { &head[..head.len().min(TS_PACKET_BYTES)] } else { head };
    let from =
        |kind: u8| Some(unit(head, 2, |unit| unit == [kind, 1])?.as_ptr().addr() - head.as_ptr().addr());
    let sequence = from(0x42)?;
    let end = from(0x44).filter(|picture| *picture > sequence).map_or(head.len(), |picture| {
        match head[picture - 1] {
            1 => picture + head[picture..].windows(2).take_while(|bytes| *bytes != [0, 0]).count(),
            length => picture + usize::from(length),
        }
    });
    head.get(sequence..end.min(head.len()))
}

/// The first bytes of a matching H.264 or H.265 unit. Units begin after a start code or after their length. Neither
/// can appear within a unit.
fn unit(head: &[u8], length: usize, is_wanted: impl Fn(&[u8]) -> bool) -> Option<&[u8]> {
    (0..head.len()).find_map(|at| {
        let begin = match head.get(at..at + 4)? {
            [0, 0, 1, _] => at + 3,
            [0, 0, 0, size] if *size > 3 => at + 4,
            _ => return None,
        };
        head.get(begin..begin + length).filter(|unit| is_wanted(unit))
    })
}

/// Times and sizes of all key frames.
async fn sizes(tools: &Toolset, file: &Path, stream: u32) -> anyhow::Result<Vec<(f64, Size)>> {
    let mut running =
        ffmpeg_reading(tools, &["-nostdin", "-nostats", "-hide_banner", "-skip_frame", "nokey"], file)
            .args(["-map", &format!("0:{stream}"), "-vf", "showinfo=checksum=0"])
            .args(["-fps_mode", "passthrough", "-f", "null", "-"])
            .start()?;
    let (_output, errors) = running.pipes();
    let mut found = Vec::new();
    let reading = tail(errors, |line| {
        let size = read_size(line);
        found.extend(size);
        size.is_some()
    });
    let complaints = running.within(TIMEOUT, reading).await?;
    match running.finish(complaints).await {
        Err(error) if found.is_empty() => Err(error.into()),
        _ => Ok(found),
    }
}

/// Parses a line of ffmpeg's `showinfo` filter: `… pts_time:2.02 … sar:1/1 s:640x360 …`.
fn read_size(line: &str) -> Option<(f64, Size)> {
    let value = |name: &str| line.split_whitespace().find_map(|word| word.strip_prefix(name));
    let (width, height) = value("s:")?.split_once('x')?;
    let (wide, high) = value("sar:")?.split_once('/')?;
    let (width, wide): (u64, u64) = (width.parse().ok()?, wide.parse().ok()?);
    let high = high.parse::<u64>().ok().filter(|high| *high > 0 && wide > 0);
    let shown = high.map_or(width, |high| width * wide / high);
    Some((value("pts_time:")?.parse().ok()?, (shown.try_into().ok()?, height.parse().ok()?)))
}

fn choose(sizes: &[(f64, Size)], renewed: bool) -> Option<Size> {
    let mut lasting: BTreeMap<Size, f64> = BTreeMap::new();
    for pair in sizes.windows(2) {
        *lasting.entry(pair[0].1).or_default() += (pair[1].0 - pair[0].0).max(0.0);
    }
    // Include the last key frame, although its duration is not known.
    lasting.entry(sizes.last()?.1).or_default();
    let shape = |(width, height): Size| f64::from(width) / f64::from(height.max(1));
    let (longest, _) = lasting.iter().max_by(|one, other| one.1.total_cmp(other.1))?;
    let distorts = lasting.keys().any(|size| (shape(*size) / shape(*longest) - 1.0).abs() > ALIKE);
    (distorts || (renewed && lasting.len() > 1)).then_some(*longest)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    /// Parameter sets written by x264 for 640 x 360 and 360 x 640.
    const WIDE: &[u8] = &[0x67, 0x64, 0, 0x1e, 0xac, 0xd9, 0x40, 0xa0, 0x2f, 0xf9, 0x70, 0x11, 0, 0, 3, 0];
    const TALL: &[u8] = &[0x67, 0x64, 0, 0x1e, 0xac, 0xd9, 0x40, 0x5c, 0x14, 0x7f, 0x9f, 0x01, 0x10, 0, 0, 3];

    #[test]
    fn key_frames_describe_the_video() {
        let delimiter = [0, 0, 0, 2, 9, 0xf0];
        let in_mp4 = [&delimiter[..], &[0, 0, 0, 26], WIDE, &[0x65, 0x88]].concat();
        let in_stream = [&[0x47, 0x41, 0, 0x30, 7][..], &[0, 0, 0, 1, 9, 0xf0, 0, 0, 0, 1], WIDE].concat();
        assert_eq!(description("h264", &in_mp4), Some(&WIDE[..12]));
        assert_eq!(description("h264", &in_stream), Some(&WIDE[..12]));
        assert_eq!(description("h264", &[0, 0, 2, 0x9d, 6, 5, 0xff, 0xff, 0x99, 0x67, 0x67, 0x67]), None);
        let sets = [0x42, 1, 7, 7, 0, 0, 0, 1, 0x44, 1, 8, 9];
        assert_eq!(
            description("hevc", &[&[0, 0, 1][..], &sets, &[0, 0, 1, 0x26, 1]].concat()),
            Some(&sets[..])
        );
        let sets = [0x42, 1, 7, 7, 0, 0, 0, 4, 0x44, 1, 8, 9];
        assert_eq!(description("hevc", &[&[0, 0, 0, 4][..], &sets, &[0, 1, 9, 9]].concat()), Some(&sets[..]));
        let vp9 = [0x81, 0, 0, 0x80, 0x82, 0x49, 0x83, 0x42, 0, 0x27, 0xf0, 0x16, 0x70, 0, 0];
        assert_eq!(description("vp9", &vp9), Some(&[0, 0x27, 0xf0, 0x16][..]));
        assert_eq!(description("av1", &[0x0a, 2, 7, 8, 0x32]), Some(&[7, 8][..]));
        assert_eq!(description("av1", &[0x81, 0, 0x0a, 0x80, 0x0a, 2, 7, 8]), Some(&[7, 8][..]));
        assert_eq!(description("wmv2", &in_mp4), None);
        assert_eq!(description("h264", &[]), None);
    }

    #[test]
    fn only_different_descriptions_count_as_a_change() {
        let mut file = tempfile::tempfile().unwrap();
        let frame = |set: &[u8]| [&[0, 0, 0, 26][..], set, &[0x65; 300]].concat();
        let (wide, tall, plain) = (frame(WIDE), frame(TALL), vec![0x65; 320]);
        let places = |file: &mut File, frames: &[&Vec<u8>]| {
            file.set_len(0).unwrap();
            io::Seek::rewind(file).unwrap();
            frames.iter().for_each(|frame| file.write_all(frame).unwrap());
            (0..frames.len() as u64).map(|number| number * 320).collect::<Vec<_>>()
        };
        for (frames, wanted) in [
            (vec![&wide, &wide, &wide], false),
            (vec![&wide, &plain, &wide], false),
            (vec![&plain, &plain], false),
            (vec![&wide, &tall], true),
            (vec![&plain, &tall], true),
        ] {
            let places = places(&mut file, &frames);
            assert_eq!(differ(&file, "h264", &places).unwrap(), wanted);
        }
    }

    #[test]
    fn the_longest_part_sets_the_size() {
        let line = |at: &str, sar: &str, size: &str| {
            read_size(&format!(
                "[Parsed_showinfo_0 @ 0x55] n:   0 pts: 2023 pts_time:{at}   duration: 40 fmt:yuv420p sar:{sar} s:{size} i:P"
            ))
        };
        assert_eq!(line("2.023", "64/45", "720x576"), Some((2.023, (1024, 576))));
        assert_eq!(line("0", "0/1", "640x360"), Some((0.0, (640, 360))));
        assert_eq!(
            [line("NOPTS", "1/1", "640x360"), read_size("Stream #0:0: Video: h264, 640x360")],
            [None, None]
        );
        let phone = [(0.0, (360, 640)), (2.0, (640, 360)), (4.0, (640, 360)), (9.0, (640, 360))];
        assert_eq!(choose(&phone, false), Some((640, 360)));
        let sizes =
            |all: &[Size]| (0..).zip(all).map(|(at, size)| (f64::from(at), *size)).collect::<Vec<_>>();
        let finer = sizes(&[(1280, 720), (1280, 720), (1920, 1080)]);
        assert_eq!([choose(&finer, false), choose(&finer, true)], [None, Some((1280, 720))]);
        let end = sizes(&[(1280, 720), (720, 1280)]);
        assert_eq!(choose(&end, false), Some((1280, 720)));
        assert_eq!([choose(&sizes(&[(640, 360); 3]), true), choose(&[], true)], [None, None]);
    }
}
