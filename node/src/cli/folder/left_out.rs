//! Moves the files of exported videos that have become hidden to a folder that media centres ignore, and back. They are never
//! deleted, because an export may be the last copy.

use std::{
    fs::{self, DirBuilder},
    io,
    os::unix::fs::DirBuilderExt,
    path::Path,
};

use super::{record::Exported, write::HIDE};

/// An import shares no file below a folder whose name starts with a dot.
pub(super) const FOLDER: &str = ".left-out";

/// Whether the export folder has any file of a copy in its usual place.
pub(super) fn is_shown(dir: &Path, row: &Exported) -> bool {
    row.files.keys().any(|ending| is_movable(dir, row, ending))
}

pub(super) fn set_aside(dir: &Path, row: &Exported) -> io::Result<()> {
    if !is_shown(dir, row) {
        return Ok(());
    }
    let aside = dir.join(FOLDER);
    DirBuilder::new().recursive(true).mode(0o700).create(&aside)?;
    HIDE.iter().try_for_each(|name| fs::write(aside.join(name), ""))?;
    for ending in row.files.keys().filter(|ending| is_movable(dir, row, ending)) {
        move_between(dir, &aside, row, ending)?;
    }
    Ok(())
}

pub(super) fn bring_back(dir: &Path, row: &Exported) -> io::Result<()> {
    let aside = dir.join(FOLDER);
    let is_due = |ending: &&String| row.path(&aside, ending).exists() && !row.path(dir, ending).exists();
    row.files.keys().filter(is_due).try_for_each(|ending| move_between(&aside, dir, row, ending))
}

/// A file that was set aside is replaced only by an exported one. The user may have put another file in its place.
fn is_movable(dir: &Path, row: &Exported, ending: &str) -> bool {
    row.has(dir, ending) || (row.path(dir, ending).exists() && !row.path(&dir.join(FOLDER), ending).exists())
}

/// Also removes the folders that become empty, because their names describe the video.
fn move_between(from: &Path, to: &Path, row: &Exported, ending: &str) -> io::Result<()> {
    let (old, new) = (row.path(from, ending), row.path(to, ending));
    new.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::rename(&old, &new)?;
    for folder in old.ancestors().skip(1).take_while(|folder| *folder != from) {
        if fs::remove_dir(folder).is_err() {
            break;
        }
    }
    Ok(())
}
