//! Writes the original of a video back to the place in an imported folder from which it has vanished.

use std::{ffi::OsString, fs, os::unix::fs::MetadataExt as _, path::Path};

use horahora_protocol::manifest::{File, Manifest};
use horahora_storage::{
    blobs::Blobs,
    tables::{Failure, Place},
};
use horahora_system::{
    data_folder::{GROUP_AND_OTHERS, add_rights},
    file_system::{create_folder_durably, persist_new, sync_folder},
};

use super::{
    files::{blocking, restore_file},
    layout::plan::{Content, Copy},
};
use crate::places;

/// Scans pass over it, and the next attempt replaces what a crash has left.
const TEMPORARY: &str = ".horahora.part";

/// Writes the only original of a stored capture with its time, and its subtitles. No file is replaced.
pub async fn write_back(blobs: &Blobs, manifest: &Manifest, place: &Place) -> Result<(), Failure> {
    let [original] = manifest.original.as_slice() else { return Ok(()) };
    for planned in Copy::stored(manifest).plan() {
        if let Content::File(side) = planned.content
            && manifest.subtitles.iter().any(|track| track.file == *side.file)
        {
            let mut path = OsString::from(place.file().with_extension(""));
            path.push(&planned.ending);
            write_new(blobs, side.file, Path::new(&path), place).await?;
        }
    }
    write_new(blobs, original, place.file(), place).await
}

async fn write_new(blobs: &Blobs, file: &File, path: &Path, place: &Place) -> Result<(), Failure> {
    let folder = path.parent().unwrap_or(path).to_owned();
    let path = path.to_owned();
    let wanted = path.clone();
    let parent = folder.clone();
    let create = move || {
        if wanted.symlink_metadata().is_ok() {
            return Ok(None);
        }
        // The node's own files are closed to other accounts, but these get the readers of the user's folder.
        let missing: Vec<_> = parent.ancestors().take_while(|folder| !folder.exists()).collect();
        let above = parent.ancestors().find_map(|folder| folder.metadata().ok());
        let rights = above.map_or(0, |found| found.mode() & GROUP_AND_OTHERS);
        create_folder_durably(&parent)?;
        missing.into_iter().for_each(|folder| add_rights(folder, rights));
        _ = fs::remove_file(parent.join(TEMPORARY));
        let file = tempfile::Builder::new().prefix(TEMPORARY).rand_bytes(0).tempfile_in(&parent)?;
        add_rights(file.path(), rights & 0o044);
        Ok(Some(file))
    };
    let Some(temporary) = blocking(create).await? else { return Ok(()) };
    restore_file(blobs, file, temporary.path()).await?;
    let modified = place.modified;
    blocking(move || {
        places::set_modified(temporary.path(), modified)?;
        temporary.as_file().sync_all()?;
        persist_new(temporary, &path)?;
        sync_folder(&folder)
    })
    .await
}
