//! Recognises files whose program has paused: a downloader between picture and sound, or an upload that will resume.

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use horahora_import_readers::is_stream_part;
use horahora_media::cut_off::is_incomplete;

/// No encoder ends a file with this many zeros, but a file whose space was reserved does.
const ZERO_BYTES: usize = 64 << 10;

/// Whether the media files of a video look as if more is to come. This blocks.
pub(super) fn looks_unfinished(media: &[PathBuf]) -> bool {
    let [file] = media else { return false };
    is_stream_part(file) || is_incomplete(file).unwrap_or(false) || ends_with_zeros(file).unwrap_or(false)
}

fn ends_with_zeros(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    let Some(at) = file.metadata()?.len().checked_sub(ZERO_BYTES as u64) else { return Ok(false) };
    let mut end = vec![0; ZERO_BYTES];
    file.read_exact_at(&mut end, at)?;
    Ok(end.iter().all(|byte| *byte == 0))
}
