//! The files of videos on this computer. Listings, captures and uploads all use them.
//!
//! `copies` queues the copies of a video, and `prepare` reads the files of the current one. `known` and `same` recognise files
//! that are already archived. `info` creates their metadata, and `attachments` removes the secrets inside a file.

use std::path::{Path, PathBuf};

use horahora_import_readers::{Field, FoundVideo};
use horahora_storage::tables::{Code, Failure};
use horahora_system::read_text;

mod attachments;
pub(super) mod copies;
pub(super) mod info;
pub(super) mod known;
pub(super) mod prepare;
pub(super) mod same;

/// Reason for a file that was listed, but was gone before it was read.
pub(super) const VANISHED: &str = "it disappeared before it was stored";

pub(super) fn check_files_exist(media: &[PathBuf]) -> Result<(), Failure> {
    let Some(missing) = media.iter().find(|file| !file.is_file()) else { return Ok(()) };
    let why = format!("{} no longer exists. Import the folder again.", name(missing));
    Err(Failure::new(Code::Gone, why))
}

/// The media file by which a video is known within its folder.
pub(super) fn first_file(found: &FoundVideo) -> &Path {
    found.files.media.first().map_or(Path::new(""), PathBuf::as_path)
}

pub(super) fn name(path: &Path) -> String {
    path.file_name().map(|name| read_text::path(Path::new(name))).unwrap_or_default()
}

/// Returns a file's path within the imported folder. The location of that folder is only for the node's admin to know.
pub(super) fn relative(path: &Path, dir: &Path) -> String {
    let inside = path.strip_prefix(dir).ok().filter(|inside| *inside != Path::new(""));
    inside.map_or_else(|| name(path), read_text::path)
}

/// The link to a video's page, from its metadata. A further recording has none, because that link leads to another stream.
pub(super) fn link_of(found: &FoundVideo) -> Option<&str> {
    if found.id.as_ref().is_some_and(|id| id.recorded_under().is_some()) {
        return None;
    }
    let stated = found.metadata.as_ref().and_then(|metadata| metadata.get(Field::WebpageUrl));
    found.url.as_deref().or(stated).filter(|link| link.starts_with("http"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_relative_to_the_imported_folder() {
        let dir = Path::new("/srv/films");
        assert_eq!(relative(Path::new("/srv/films/2009/猫.mp4"), dir), "2009/猫.mp4");
        assert_eq!(relative(Path::new("/srv/films/a.mp4"), Path::new("/srv/films/a.mp4")), "a.mp4");
        assert_eq!(relative(Path::new("/elsewhere/a.mp4"), dir), "a.mp4");
    }
}
