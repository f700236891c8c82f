//! Finds the frames that must be decoded to show one frame of each time span. In H.264 from a video site, that is about
//! half of them. The shown frames keep every pixel, so the previews have the same bytes as with all frames.

use std::{collections::BTreeMap, fs::File, os::unix::fs::FileExt, path::Path};

use horahora_system::{tasks::spawn_blocking, tools::Toolset};

use super::{Packets, VideoStream, probe, timing::Frame};
use crate::timeline::Clock;

/// Frames that one number of the filter describes. ffmpeg's numbers are exact up to 53 bits.
const WORD_FRAMES: usize = 48;
/// Linux allows 128 KiB for an argument, and the filter takes less than a byte for each frame. Later frames are all decoded.
const MAX_FRAMES: usize = 100_000;
/// Frames with more units than this are not read to their end. Encoders write at most one for each row of blocks.
const MAX_UNITS: usize = 300;
/// Bytes between the position of a Matroska block and its frame.
const BLOCK_HEADER_BYTES: u64 = 4;
/// Times and the start of the file are each rounded to microseconds.
const ROUNDING: f64 = 2e-6;

/// The meaning of a frame for those that are decoded after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// No other frame needs it.
    Disposable,
    /// Later frames may need it.
    Reference,
    /// Later frames need none before it.
    Start,
}

/// A bitstream filter for ffmpeg that passes only the last frame of each span of `every_ms`, and the frames that it needs.
/// `None` if that is not known, or if all frames are needed.
pub(crate) async fn packet_filter(
    tools: &Toolset,
    file: &Path,
    video: &VideoStream,
    clock: Option<&Clock>,
    every_ms: u64,
) -> Option<String> {
    let is_h264 = video.codec == "h264";
    let is_known = is_h264 || ["vp8", "vp9", "av1"].contains(&video.codec.as_str());
    let found = probe(tools, file).await.ok().filter(|_| is_known && !video.interlaced)?;
    let header_bytes = match found.container.split(',').next()? {
        "mov" => 0,
        "matroska" => BLOCK_HEADER_BYTES,
        _ => return None,
    };
    let packets = Packets::of_file(tools, file).await.ok()?;
    let frames = packets.or_those_of(tools, file, video).await.ok()?.frames;
    let (path, shift) = (file.to_owned(), clock.map_or(-found.start, |clock| clock.shift));
    let find = move || {
        let file = File::open(path).ok()?;
        let role = |frame: &Frame| match frame.bytes {
            // ffmpeg may not count an empty packet.
            0 => None,
            bytes if is_h264 => h264_role(&file, frame.at?.checked_add(header_bytes)?, bytes),
            _ => Some(if frame.key { Role::Start } else { Role::Reference }),
        };
        let roles: Vec<Role> = frames.iter().take(MAX_FRAMES).map(role).collect::<Option<_>>()?;
        filter(&unneeded(&roles, &last_of_each_span(&frames, shift, every_ms)?))
    };
    spawn_blocking(find).await.ok()?
}

/// Whether each frame is the last of its span, after `shift` seconds are added to its time. `None` if a frame has no time.
fn last_of_each_span(frames: &[Frame], shift: f64, every_ms: u64) -> Option<Vec<bool>> {
    let mut latest = BTreeMap::new();
    for (number, frame) in frames.iter().enumerate().filter(|(_, frame)| !frame.is_hidden) {
        let time = frame.shown? + shift + ROUNDING;
        let last = latest.entry((time * 1000.0 / every_ms as f64).floor() as i64).or_insert((time, number));
        if time >= last.0 {
            *last = (time, number);
        }
    }
    let mut is_last = vec![false; frames.len()];
    for (_, number) in latest.into_values() {
        is_last[number] = true;
    }
    Some(is_last)
}

/// Whether each frame with a role can be left out. A start always stays, because it can describe the later frames.
fn unneeded(roles: &[Role], is_shown: &[bool]) -> Vec<bool> {
    let mut is_needed_later = is_shown.len() > roles.len();
    let mut unneeded = vec![false; roles.len()];
    for (number, role) in roles.iter().enumerate().rev() {
        is_needed_later |= is_shown[number];
        match role {
            Role::Disposable => unneeded[number] = !is_shown[number],
            Role::Reference => unneeded[number] = !is_needed_later,
            Role::Start => is_needed_later = false,
        }
    }
    unneeded
}

/// Reads the headers of a frame's units, each of which follows its length in four bytes. `None` for any other content.
///
/// Sources: ITU-T H.264, 7.4.1, and ISO/IEC 14496-15, 4.3.3.
fn h264_role(file: &File, mut at: u64, bytes: u64) -> Option<Role> {
    let (end, mut role, mut has_parameters) = (at.checked_add(bytes)?, None, false);
    for _ in 0..MAX_UNITS {
        if at >= end {
            break;
        }
        let mut head = [0; 5];
        file.read_exact_at(&mut head, at).ok()?;
        let [length @ .., header] = head;
        match (header & 0x1f, header >> 5) {
            (5, _) => role = Some(Role::Start),
            (1, 0) => role = role.max(Some(Role::Disposable)),
            (1, _) => role = role.max(Some(Role::Reference)),
            (7 | 8, _) => has_parameters = true,
            // Messages, delimiters and padding change no pixel.
            (6 | 9 | 12, _) => {}
            _ => return None,
        }
        at = at.checked_add(4 + u64::from(u32::from_be_bytes(length)))?;
    }
    // Parameter sets outlast a start, so only a frame that always stays may have them.
    role.filter(|role| at == end && (!has_parameters || *role == Role::Start))
}

/// The filter has one bit for each packet. `n` counts the packets.
fn filter(unneeded: &[bool]) -> Option<String> {
    let word = |bits: &[bool]| bits.iter().rev().fold(0_u64, |word, bit| (word << 1) | u64::from(*bit));
    let words: Vec<u64> = unneeded.chunks(WORD_FRAMES).map(word).chain([0]).collect();
    let bit = format!("mod(floor({}/pow(2,mod(n,{WORD_FRAMES}))),2)", word_of_packet(&words, 0));
    unneeded.contains(&true).then(|| format!("noise=drop={}", bit.replace(',', "\\,")))
}

/// Searches the words by halves, because ffmpeg limits the depth of expressions. `skipped` words come before these.
fn word_of_packet(words: &[u64], skipped: usize) -> String {
    if let [word] = words {
        return word.to_string();
    }
    let (earlier, later) = words.split_at(words.len() / 2);
    let middle = skipped + earlier.len();
    let (earlier, later) = (word_of_packet(earlier, skipped), word_of_packet(later, middle));
    format!("if(lt(n,{}),{earlier},{later})", middle * WORD_FRAMES)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn marks(bits: &[bool]) -> String {
        bits.iter().map(|bit| if *bit { 'x' } else { '-' }).collect()
    }

    #[test]
    fn a_span_ends_with_its_latest_visible_frame() {
        let line = |frame: &str| frame.replacen(':', ",0,1,0,", 1) + "\n";
        let list: String = "5:K 5.9:_ 5.5:_ 6:_ 8.2:_ 8.4:_D".split(' ').map(line).collect();
        let frames = Packets::read(&list).frames;
        assert_eq!(marks(&last_of_each_span(&frames, -5.0, 1_000).unwrap()), "-x-xx-");
        assert_eq!(marks(&last_of_each_span(&frames, -5.0, 2_000).unwrap()), "---xx-");
        assert_eq!(last_of_each_span(&Packets::read(&line("N/A:K")).frames, 0.0, 1_000), None);
    }

    #[test]
    fn only_shown_frames_and_their_references_are_needed() {
        use Role::{Disposable as D, Reference as R, Start as S};
        let of = |roles: &[Role], shown: &str| {
            marks(&unneeded(roles, &shown.chars().map(|mark| mark == 'x').collect::<Vec<_>>()))
        };
        assert_eq!(of(&[S, R, D, R, D, R, D, S, R, S, R], "----x-----x"), "--x--xx-x--");
        assert_eq!(of(&[S, R, D], "----"), "--x", "frames beyond the limit may need the references");
    }

    #[test]
    fn the_units_of_a_frame_give_its_role() {
        let of = |headers: &[u8], missing: u64| {
            let bytes: Vec<u8> = headers.iter().flat_map(|header| [0, 0, 0, 2, *header, 9]).collect();
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(&bytes).unwrap();
            h264_role(&file, 0, bytes.len() as u64 - missing)
        };
        assert_eq!(of(&[0x09, 0x06, 0x01, 0x01], 0), Some(Role::Disposable));
        assert_eq!(of(&[0x41, 0x01], 0), Some(Role::Reference));
        assert_eq!(of(&[0x67, 0x68, 0x65], 0), Some(Role::Start));
        // New parameters without a start, a unit of an extension, no picture, and a wrong length.
        assert_eq!([of(&[0x68, 0x01], 0), of(&[0x01, 0x14], 0), of(&[0x06], 0), of(&[0x01], 1)], [None; 4]);
    }

    #[test]
    fn the_filter_fits_into_an_argument() {
        let short = r"noise=drop=mod(floor(if(lt(n\,48)\,6\,0)/pow(2\,mod(n\,48)))\,2)";
        assert_eq!(filter(&[false, true, true]).as_deref(), Some(short));
        assert_eq!(filter(&[false; 3]), None);
        assert!(filter(&vec![true; MAX_FRAMES]).unwrap().len() < 128 << 10);
    }
}
