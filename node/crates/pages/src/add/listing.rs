//! Lists one folder of the server. It reads only names, and none in the node's own folders.

use std::{
    collections::{BTreeSet, VecDeque},
    fs, io,
    path::{Path, PathBuf},
};

use horahora_import_readers::{is_media, system_folder};

/// Folders of the operating system, which would bury the few with videos. A typed path still opens them.
const SYSTEM: [&str; 11] =
    ["bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "proc", "sbin", "sys", "usr"];

#[derive(Debug, Default)]
pub(super) struct Listing {
    /// Without symbolic links.
    pub(super) path: PathBuf,
    /// Sorted by name.
    pub(super) folders: Vec<PathBuf>,
    /// Number of video and audio files, with those in subfolders.
    pub(super) media_files: usize,
    /// Whether some subfolders were not counted.
    pub(super) is_partial: bool,
    /// An import of such a folder would give the node's private videos a new audience.
    pub(super) contains_own_folder: bool,
}

#[derive(Debug)]
pub(super) enum ListingError {
    OwnFolder,
    Unreadable(io::Error),
}

/// Lists a folder, or a single file. Subfolders are counted while `has_time` returns true.
pub(super) fn list(
    path: &Path,
    own_folders: &[PathBuf],
    has_time: impl Fn() -> bool,
) -> Result<Listing, ListingError> {
    let own: Vec<_> = own_folders.iter().filter_map(|folder| folder.canonicalize().ok()).collect();
    let path = Path::new("/").join(path).canonicalize().map_err(ListingError::Unreadable)?;
    if own.iter().any(|folder| path.starts_with(folder)) {
        return Err(ListingError::OwnFolder);
    }
    if path.is_file() {
        let media_files = is_media(&path.to_string_lossy()).into();
        return Ok(Listing { path, media_files, ..Listing::default() });
    }
    let (mut folders, media_files) = read(&path, &own).map_err(ListingError::Unreadable)?;
    let (mut unread, mut seen) = (VecDeque::from(folders.clone()), BTreeSet::from([path.clone()]));
    folders.retain(|folder| !folder.file_name().unwrap_or_default().to_string_lossy().starts_with('.'));
    folders.sort_by_cached_key(|folder| folder.to_string_lossy().to_lowercase());
    let contains_own_folder = own.iter().any(|folder| folder.starts_with(&path));
    let mut listing = Listing { path, folders, media_files, is_partial: false, contains_own_folder };
    while !contains_own_folder
        && has_time()
        && let Some(folder) = unread.pop_front()
    {
        // An import follows each link once, too.
        let folder = folder.canonicalize().unwrap_or(folder);
        if own.iter().any(|own| folder.starts_with(own)) || !seen.insert(folder.clone()) {
            continue;
        }
        match read(&folder, &own) {
            Ok((subfolders, media_files)) => {
                unread.extend(subfolders);
                listing.media_files += media_files;
            }
            Err(_) => listing.is_partial = true,
        }
    }
    listing.is_partial |= !unread.is_empty();
    Ok(listing)
}

/// The subfolders of a folder, and the number of its own video and audio files.
fn read(path: &Path, own: &[PathBuf]) -> io::Result<(Vec<PathBuf>, usize)> {
    let (mut folders, mut media_files) = (Vec::new(), 0);
    for entry in fs::read_dir(path)?.flatten() {
        let (name, inner) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        let is_system = path.parent().is_none() && SYSTEM.contains(&name.as_str());
        if is_system || system_folder(&name).is_some() || own.contains(&inner) {
            continue;
        }
        // The entry has the type, which saves a hard disk one seek per file.
        if entry.file_type().is_ok_and(|kind| kind.is_dir() || (kind.is_symlink() && inner.is_dir())) {
            folders.push(inner);
        } else if is_media(&name) && !name.starts_with("._") {
            media_files += 1;
        }
    }
    Ok((folders, media_files))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn subfolders_are_counted_once_while_there_is_time() {
        let dir = tempfile::tempdir().unwrap();
        for file in ["a.mp4", "2024/b.mkv", "2024/May/c.mp3", "2024/@eaDir/b.mp4"] {
            let path = dir.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "x").unwrap();
        }
        symlink(dir.path(), dir.path().join("2024/loop")).unwrap();
        for (has_time, expected) in [(true, (3, false)), (false, (1, true))] {
            let listing = list(dir.path(), &[], || has_time).unwrap();
            assert_eq!((listing.media_files, listing.is_partial), expected);
        }
    }

    #[test]
    fn own_folders_are_neither_listed_nor_opened() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        for folder in ["data/cookies", "data 2", "Films", "@eaDir", ".cache"] {
            fs::create_dir_all(root.join(folder)).unwrap();
        }
        for file in ["data/api-token", "data/b.mp4", "Films/a.mp4", "Films/a.srt", "Films/._a.mp4"] {
            fs::write(root.join(file), "x").unwrap();
        }
        symlink(root.join("data"), root.join("Films/link")).unwrap();
        let open = |path: &str| list(&root.join(path), &[root.join("data")], || true);
        let top = open("").unwrap();
        assert_eq!(top.folders, [root.join("data 2"), root.join("Films")]);
        assert!(top.contains_own_folder);
        for path in ["Films", "Films/a.mp4"] {
            let found = open(path).unwrap();
            assert_eq!((found.media_files, found.contains_own_folder), (1, false), "{path}");
        }
        for path in ["data", "data/api-token", "Films/../data/cookies", "Films/link"] {
            assert!(matches!(open(path), Err(ListingError::OwnFolder)), "{path}");
        }
        assert!(matches!(open("missing"), Err(ListingError::Unreadable(_))));
    }
}
