//! Recognises the node's own files that another program has changed, and keeps them out of the way of a repair.
//!
//! The node writes the files of a video before its pack. A file that is newer than the pack therefore comes from somebody else.

use std::{
    fs,
    io::{self, BufRead, BufReader},
    path::{Path, PathBuf},
};

use horahora_system::file_system;

use super::{Header, OwnFiles};

/// Whether a media file of the node was written after its pack. `blobs` is the blob folder.
#[must_use]
pub fn has_newer_media(blobs: &Path, header: &Header) -> bool {
    let pack = blobs.join(header.id.path());
    header.media.own().is_some() && header.media.files(blobs).iter().any(|(path, _)| is_newer(path, &pack))
}

/// Records that the present files of a pack are those of the node, whatever their times.
pub fn accept_times(blobs: &Path, header: &Header) -> io::Result<()> {
    let Some(own) = header.media.own() else { return Ok(()) };
    let pack = blobs.join(header.id.path());
    for (suffix, _) in own.files.iter().chain(&own.sidecars) {
        let path = own.path(blobs, suffix);
        if is_newer(&path, &pack) {
            fs::File::open(&pack)?.set_modified(path.metadata()?.modified()?)?;
        }
    }
    Ok(())
}

/// Renames the edited files of `previous` that are about to be replaced or deleted. `new` are the temporary files with their
/// suffixes, and `staying` all paths of the next pack.
pub(super) fn move_aside(
    blobs: &Path,
    previous: &Header,
    new: &[(PathBuf, String)],
    staying: &[PathBuf],
) -> io::Result<()> {
    let Some(own) = previous.media.own().filter(|_| !previous.id.is_partial()) else { return Ok(()) };
    let pack = blobs.join(previous.id.path());
    for (suffix, bytes) in own.files.iter().chain(&own.sidecars) {
        let path = own.path(blobs, suffix);
        let Some(size) = path.metadata().ok().filter(fs::Metadata::is_file).map(|found| found.len()) else {
            continue;
        };
        let is_edit = match new.iter().find(|(_, other)| other == suffix) {
            // A file that cannot be read is on a damaged disk.
            Some((replacement, _)) => {
                (size != *bytes || is_newer(&path, &pack)) && !is_start_of(&path, replacement).unwrap_or(true)
            }
            None => size != *bytes && !staying.contains(&path),
        };
        if is_edit {
            let aside = free_name(blobs, own, suffix)?;
            file_system::rename_durably(&path, &aside)?;
            tracing::warn!(video = %previous.video, file = %aside.display(), "an edited file was renamed to keep it");
        }
    }
    Ok(())
}

/// A name at the limit of the file system has no space for the note, and is replaced.
fn free_name(blobs: &Path, own: &OwnFiles, suffix: &str) -> io::Result<PathBuf> {
    for number in 1_u64.. {
        let note = if number == 1 { "edited".to_owned() } else { format!("edited {number}") };
        let mut path = own.path(blobs, &format!(" ({note}){suffix}"));
        if path.symlink_metadata().is_err_and(|error| error.kind() != io::ErrorKind::NotFound) {
            path.set_file_name(format!("{note}{suffix}"));
        }
        if !path.try_exists()? {
            return Ok(path);
        }
    }
    unreachable!("one of the names is free")
}

fn is_newer(file: &Path, pack: &Path) -> bool {
    let modified = |path: &Path| path.metadata().and_then(|found| found.modified()).ok();
    modified(file).zip(modified(pack)).is_some_and(|(file, pack)| file > pack)
}

/// Whether `other` has all bytes of `one`. A file that was only cut off has nothing to keep.
fn is_start_of(one: &Path, other: &Path) -> io::Result<bool> {
    let mut one = BufReader::new(fs::File::open(one)?);
    let mut other = BufReader::new(fs::File::open(other)?);
    loop {
        let left = one.fill_buf()?;
        let right = other.fill_buf()?;
        let bytes = left.len().min(right.len());
        if bytes == 0 || left[..bytes] != right[..bytes] {
            return Ok(left.is_empty());
        }
        one.consume(bytes);
        other.consume(bytes);
    }
}
