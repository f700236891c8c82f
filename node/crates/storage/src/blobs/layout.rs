//! Paths of blob files: 1,024 folders, named by the third- and second-last characters of the address, like
//! `next-to-last/2` in IPFS's flatfs. All folders are created at the start, so that storing a blob creates none.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use horahora_protocol::Cid;
use horahora_system::file_system;

/// Marker file: the folders exist and all blobs are in the right one.
const MARK: &str = "layout";
const VERSION: &str = "2\n";
/// RFC 4648 base32 alphabet in lower case, as used in addresses.
const LETTERS: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";

/// Path of a blob in the store at `dir`.
pub(super) fn path(dir: &Path, cid: &Cid) -> PathBuf {
    let name = cid.to_string();
    let folder = name.get(name.len().saturating_sub(3)..name.len().saturating_sub(1)).unwrap_or_default();
    let mut path = PathBuf::with_capacity(dir.as_os_str().len() + folder.len() + name.len() + 2);
    path.extend([dir, Path::new(folder), Path::new(&name)]);
    path
}

/// Whether the store at `dir` has a block, without opening the store. A store with the earlier layout counts as complete.
#[must_use]
pub fn is_in_folder(dir: &Path, cid: &Cid) -> bool {
    let is_earlier = || {
        !dir.join(MARK).exists()
            && folders(dir).is_ok_and(|found| {
                found.iter().any(|one| !one.ends_with("tmp") && !one.ends_with("lost+found"))
            })
    };
    path(dir, cid).exists() || is_earlier()
}

/// Creates the folders and moves blobs of an earlier version, which used two levels of folders. After a crash the next
/// start continues.
pub(super) fn arrange(dir: &Path) -> io::Result<()> {
    if fs::read_to_string(dir.join(MARK)).is_ok_and(|version| version == VERSION) {
        return Ok(());
    }
    let old: Vec<PathBuf> =
        folders(dir)?.iter().map(|above| folders(above)).collect::<Result<Vec<_>, _>>()?.concat();
    for first in LETTERS {
        for second in LETTERS {
            fs::create_dir_all(dir.join(format!("{}{}", char::from(*first), char::from(*second))))?;
        }
    }
    for folder in old {
        for file in fs::read_dir(&folder)?.flatten() {
            if let Some(cid) = file.file_name().to_str().and_then(|name| name.parse().ok()) {
                fs::rename(file.path(), path(dir, &cid))?;
            }
        }
        // Files that are not blobs stay where they are.
        let _ = fs::remove_dir(&folder);
        let above = folder.parent().unwrap_or(dir);
        if !above
            .file_name()
            .is_some_and(|name| name.as_encoded_bytes().iter().all(|letter| LETTERS.contains(letter)))
        {
            let _ = fs::remove_dir(above);
        }
    }
    file_system::sync(dir)?;
    fs::write(dir.join(MARK), VERSION)
}

fn folders(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let all = fs::read_dir(dir)?.flatten();
    Ok(all
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .collect())
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn blobs_of_an_earlier_version_are_moved() {
        let dir = tempfile::tempdir().unwrap();
        let blobs: Vec<(Cid, Vec<u8>)> = (0..200_u8).map(|n| (Cid::of(Codec::Raw, &[n]), vec![n])).collect();
        for (cid, bytes) in &blobs {
            let [a, b, ..] = cid.hash();
            let folder = dir.path().join(format!("{a:02x}/{b:02x}"));
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join(cid.to_string()), bytes).unwrap();
        }
        arrange(dir.path()).unwrap();
        for (cid, bytes) in &blobs {
            assert_eq!(fs::read(path(dir.path(), cid)).unwrap(), *bytes);
        }
        assert_eq!(folders(dir.path()).unwrap().len(), 1_024, "the old folders are gone");
        let stray = path(dir.path(), &blobs[0].0);
        fs::remove_file(&stray).unwrap();
        arrange(dir.path()).unwrap();
        assert!(!stray.exists(), "the folders are created only once");
    }
}
