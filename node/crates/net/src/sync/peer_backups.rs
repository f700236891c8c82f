//! Backups of other members on this node, stored as files under their node ids.

use std::{fs, io, os::unix::fs::MetadataExt, path::Path};

use horahora_protocol::{NodeId, Timestamp};
use horahora_system::{
    clock,
    disk::entries,
    file_system::{Readers, create_folder_durably, rename_durably, write_durably},
};

/// Folder with the backups of other nodes.
const FOLDER: &str = "deposits";
/// Time for which the backup of a former member is kept.
const LEFT_MS: u64 = 90 * clock::DAY_MS;

/// Stores a part of a member's backup. The last part completes it, and it replaces the previous backup. The part is on
/// the disk when this returns, because the member then relies on it.
pub(crate) fn take(
    dir: &Path,
    node: &NodeId,
    at: Timestamp,
    part: u32,
    of: u32,
    bytes: &[u8],
) -> io::Result<()> {
    let folder = dir.join(FOLDER).join(node.to_string());
    let coming = folder.join(format!("{}.new", at.0));
    if part == 0 {
        // Delete an incomplete backup.
        for other in entries(&folder).filter(|path| path.extension().is_some()) {
            fs::remove_dir_all(other)?;
        }
        create_folder_durably(&coming)?;
    }
    write_durably(&coming.join(part.to_string()), bytes, Readers::Unchanged)?;
    if part + 1 < of || !(0..of).all(|part| coming.join(part.to_string()).exists()) {
        return Ok(());
    }
    let whole = folder.join(at.0.to_string());
    if whole.exists() {
        // The member repeats a backup. Deleting the first copy would leave none for a moment.
        entries(&coming)
            .try_for_each(|part| rename_durably(&part, &whole.join(part.file_name().unwrap_or_default())))?;
    } else {
        rename_durably(&coming, &whole)?;
    }
    for other in entries(&folder).filter(|path| *path != whole) {
        fs::remove_dir_all(other)?;
    }
    Ok(())
}

/// Deletes backups of former members that were not renewed for a long time.
pub fn forget(dir: &Path, stays: impl Fn(&NodeId) -> bool) {
    for folder in entries(&dir.join(FOLDER)) {
        let node = folder.file_name().and_then(|name| name.to_str()?.parse().ok());
        let renewed = fs::metadata(&folder).map_or(0, |found| found.mtime().unsigned_abs() * 1_000);
        let old = clock::now().ms_since(Timestamp(renewed)) > LEFT_MS;
        if old && !node.is_some_and(|node| stays(&node)) {
            // If this fails, the next call retries.
            let _ = fs::remove_dir_all(folder);
        }
    }
}

/// Part of a node's backup, with the time of the backup and the number of parts.
#[must_use]
pub(crate) fn give(dir: &Path, node: &NodeId, part: u32) -> Option<(Timestamp, u32, Vec<u8>)> {
    let folder = dir.join(FOLDER).join(node.to_string());
    // After a power cut, the previous backup may still be beside the new one.
    let at: u64 = entries(&folder).filter_map(|path| path.file_name()?.to_str()?.parse().ok()).max()?;
    let whole = folder.join(at.to_string());
    let bytes = fs::read(whole.join(part.to_string())).ok()?;
    let parts = (0..u32::MAX).find(|part| !whole.join(part.to_string()).exists())?;
    Some((Timestamp(at), parts, bytes))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn only_a_complete_backup_replaces_the_previous_one() {
        let (dir, node) = (tempfile::tempdir().unwrap(), NodeKey::from_secret(&[1; 32]).node_id());
        let put =
            |at, part, of, bytes: &[u8]| take(dir.path(), &node, Timestamp(at), part, of, bytes).unwrap();
        put(7, 0, 2, b"a");
        assert_eq!(give(dir.path(), &node, 0), None);
        put(7, 1, 2, b"b");
        assert_eq!(give(dir.path(), &node, 1), Some((Timestamp(7), 2, b"b".to_vec())));
        put(8, 0, 2, b"c");
        assert_eq!(
            give(dir.path(), &node, 0).unwrap().0,
            Timestamp(7),
            "an incomplete backup replaces nothing"
        );
        put(9, 0, 1, b"d");
        assert_eq!(give(dir.path(), &node, 0), Some((Timestamp(9), 1, b"d".to_vec())));
        assert_eq!((give(dir.path(), &node, 1), entries(&dir.path().join(FOLDER)).count()), (None, 1));
    }

    #[test]
    fn the_newest_complete_backup_counts_after_a_power_cut() {
        let dir = tempfile::tempdir().unwrap();
        let node = NodeKey::from_secret(&[1; 32]).node_id();
        for _repeated in 0..2 {
            take(dir.path(), &node, Timestamp(10), 0, 1, b"new").unwrap();
        }
        let folder = dir.path().join(FOLDER).join(node.to_string());
        for left_over in ["1", "9", "11.new"] {
            fs::create_dir(folder.join(left_over)).unwrap();
            fs::write(folder.join(left_over).join("0"), "other").unwrap();
        }
        assert_eq!(give(dir.path(), &node, 0), Some((Timestamp(10), 1, b"new".to_vec())));
    }
}
