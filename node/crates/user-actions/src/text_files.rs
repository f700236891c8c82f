//! The files of a video that contain the comments and danmaku from its site.

use horahora_protocol::manifest::{File, Manifest, TextTrack};
use horahora_subtitles::danmaku::{SEGMENTS, is_ass};

/// Number of comment files that are read, the latest first.
const FILES: usize = 4;

pub fn reply_files(manifest: &Manifest) -> Vec<&File> {
    let looks = manifest.looks.iter().rev().filter_map(|look| look.info.as_ref());
    looks.take(FILES).chain(&manifest.info).collect()
}

/// The danmaku files of a manifest, the latest first. Tracks that only repeat another one in a different format are left out.
pub fn danmaku_files(manifest: &Manifest) -> Vec<&File> {
    let is_original = |track: &TextTrack| track.lang != SEGMENTS && !is_ass(&track.format);
    let has_original = manifest.all_danmaku().any(|(_, track)| is_original(track));
    let is_shown = |track: &TextTrack| if has_original { is_original(track) } else { is_ass(&track.format) };
    let tracks = manifest.all_danmaku().filter(|(_, track)| is_shown(track));
    let mut files: Vec<_> = tracks.map(|(_, track)| &track.file).collect();
    files.reverse();
    files
}
