//! Keeps the other accounts of this computer out of the data folder. Only the files of public videos can stay readable, and the
//! library decides about those.

use std::{
    fs::{self, DirBuilder, Permissions},
    io,
    os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _},
    path::Path,
};

use rustix::{fs::Mode, process::umask};

use crate::disk::{BLOBS, entries};

/// The rights of the owner's group, and of everybody else.
pub const GROUP_AND_OTHERS: u32 = 0o077;
const OTHERS: u32 = 0o007;
/// The set-group-ID bit and the group's right to write. An admin sets both if nodes of several accounts use one folder.
const SHARED_WITH_GROUP: u32 = 0o2020;
/// The entries that a folder can have before it has a node. A folder with other ones may serve other purposes too.
const BEFORE_A_NODE: [&str; 5] = ["config.toml", "tools", BLOBS, "disk-label", "lost+found"];
/// The node's private entries. Those that end with a hyphen are the starts of names.
const PRIVATE: [&str; 21] = [
    "acme.json",
    "api-token",
    "backup-",
    "config-of-backup.toml",
    "config.toml",
    "conversions",
    "cookies",
    "db",
    "db-",
    "deposits",
    "downloads",
    "encrypted-manifests",
    "identity.key",
    "jobs",
    "rebuild-",
    "restore-",
    "search",
    "thumbnails",
    "uploads",
    "uploads-before-",
    "yt-dlp-work",
];

/// Creates the data folder if it is missing. Only its owner can open a folder that has no node yet.
pub fn create(dir: &Path) -> io::Result<()> {
    dir.parent().map(fs::create_dir_all).transpose()?;
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    let blobs = dir.join(BLOBS);
    // The videos can be on another disk, where the data folder does not protect them.
    for (folder, mask) in [(dir, GROUP_AND_OTHERS), (&blobs, mask_of(&blobs))] {
        let is_unused = |entry: &Path| BEFORE_A_NODE.iter().any(|name| entry.ends_with(name));
        if entries(folder).all(|entry| is_unused(&entry)) {
            remove_rights(folder, mask);
        }
    }
    Ok(())
}

/// Also closes the private entries of an existing folder, and every file that this process creates from now on. The work does not
/// depend on the number of videos.
pub fn protect(dir: &Path) -> io::Result<()> {
    create(dir)?;
    let blobs = dir.join(BLOBS);
    let mask = mask_of(&blobs);
    let mode = Mode::from_bits_truncate(mask as _);
    umask(umask(mode) | mode);
    for entry in entries(dir) {
        let name = entry.file_name().unwrap_or_default().to_string_lossy();
        if PRIVATE.iter().any(|own| name == *own || (own.ends_with('-') && name.starts_with(own))) {
            remove_rights(&entry, GROUP_AND_OTHERS);
        }
    }
    // The library notices by its own file that the rights were changed.
    for entry in entries(&blobs) {
        if !entry.ends_with("videos") && !entry.ends_with(READERS_FILE) {
            remove_rights(&entry, mask);
        }
    }
    Ok(())
}

/// The file in the blob folder that records that each video's file has its readers.
pub const READERS_FILE: &str = "readers";

/// Takes these rights away from a file or folder.
pub fn remove_rights(path: &Path, rights: u32) {
    change_mode(path, |mode| mode & !rights);
}

/// Gives these rights to a file or folder.
pub fn add_rights(path: &Path, rights: u32) {
    change_mode(path, |mode| mode | rights);
}

/// A failure is no error: exFAT and some network shares have no rights to set, and the health check reports a readable key.
fn change_mode(path: &Path, change: impl FnOnce(u32) -> u32) {
    let Ok(mode) = fs::metadata(path).map(|found| found.mode() & 0o7777) else { return };
    let wanted = change(mode);
    if wanted != mode {
        let _ = fs::set_permissions(path, Permissions::from_mode(wanted));
    }
}

fn mask_of(blobs: &Path) -> u32 {
    let is_shared =
        fs::metadata(blobs).is_ok_and(|found| found.mode() & SHARED_WITH_GROUP == SHARED_WITH_GROUP);
    if is_shared { OTHERS } else { GROUP_AND_OTHERS }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_folder_without_a_node_or_foreign_files_is_closed() {
        for (entry, expected) in [("config.toml", 0o700), ("identity.key", 0o755), ("letter.txt", 0o755)] {
            let dir = tempfile::tempdir().unwrap();
            fs::write(dir.path().join(entry), "").unwrap();
            fs::set_permissions(dir.path(), Permissions::from_mode(0o755)).unwrap();
            create(dir.path()).unwrap();
            assert_eq!(dir.path().metadata().unwrap().mode() & 0o777, expected, "{entry}");
        }
    }
}
