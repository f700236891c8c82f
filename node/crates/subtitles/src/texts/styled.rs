//! The ASS files behind WebVTT tracks, for players that show their styles.

use horahora_protocol::manifest::TextTrack;
use horahora_system::read_text;

use super::{BYTES, SHOWN, names};
use crate::danmaku::is_ass;

/// The ASS file from which a WebVTT track was made.
#[must_use]
pub fn ass_of<'a>(webvtt: &TextTrack, tracks: &'a [TextTrack]) -> Option<&'a TextTrack> {
    let exists = |name: &String| tracks.iter().any(|track| track.format == SHOWN && track.file.name == *name);
    // If a track has the second name, the one with the first name has another source.
    let conversion = |ass: &TextTrack| names(&ass.file.name).into_iter().rev().find(exists);
    let mut styled = tracks.iter().filter(|ass| is_ass(&ass.format) && ass.file.bytes <= BYTES as u64);
    styled.find(|ass| conversion(ass).as_ref() == Some(&webvtt.file.name))
}

/// The text of an ASS file in any encoding. `None` if the file has another format despite its name.
#[must_use]
pub fn read(bytes: &[u8], language: &str) -> Option<String> {
    let text = read_text::decode(bytes, Some(language));
    text.lines().any(|line| line.starts_with("Dialogue:")).then_some(text)
}
