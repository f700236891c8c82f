//! Lists one folder of the server. It reads only names, and none in the node's own folders.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use horahora_import::{is_media, system_folder};

/// Folders of the operating system, which would bury the few with videos. A typed path still opens them.
const SYSTEM: [&str; 11] =
    ["bin", "boot", "dev", "etc", "lib", "lib32", "lib64", "proc", "sbin", "sys", "usr"];

#[derive(Debug, Default)]
pub(super) struct Listing {
    /// Without symbolic links.
    pub(super) path: PathBuf,
    /// Sorted by name.
    pub(super) folders: Vec<PathBuf>,
    /// Number of video and audio files, without those in subfolders.
    pub(super) media_files: usize,
    /// An import of such a folder would give the node's private videos a new audience.
    pub(super) contains_own_folder: bool,
}

#[derive(Debug)]
pub(super) enum ListingError {
    OwnFolder,
    Unreadable(io::Error),
}

/// Lists a folder, or a single file.
pub(super) fn list(path: &Path, own_folders: &[PathBuf]) -> Result<Listing, ListingError> {
    let own: Vec<_> = own_folders.iter().filter_map(|folder| folder.canonicalize().ok()).collect();
    let path = Path::new("/").join(path).canonicalize().map_err(ListingError::Unreadable)?;
    if own.iter().any(|folder| path.starts_with(folder)) {
        return Err(ListingError::OwnFolder);
    }
    if path.is_file() {
        let media_files = is_media(&path.to_string_lossy()).into();
        return Ok(Listing { path, media_files, ..Listing::default() });
    }
    let (mut folders, mut media_files) = (Vec::new(), 0);
    for entry in fs::read_dir(&path).map_err(ListingError::Unreadable)?.flatten() {
        let (name, inner) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        let is_system = path.parent().is_none() && SYSTEM.contains(&name.as_str());
        if is_system || name.starts_with('.') || system_folder(&name).is_some() || own.contains(&inner) {
            continue;
        }
        // The entry has the type, which saves a hard disk one seek per file.
        if entry.file_type().is_ok_and(|kind| kind.is_dir() || (kind.is_symlink() && inner.is_dir())) {
            folders.push(inner);
        } else if is_media(&name) {
            media_files += 1;
        }
    }
    folders.sort_by_cached_key(|folder| folder.to_string_lossy().to_lowercase());
    let contains_own_folder = own.iter().any(|folder| folder.starts_with(&path));
    Ok(Listing { path, folders, media_files, contains_own_folder })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn own_folders_are_neither_listed_nor_opened() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        for folder in ["data/cookies", "data 2", "Films", "@eaDir", ".cache"] {
            fs::create_dir_all(root.join(folder)).unwrap();
        }
        for file in ["data/api-token", "Films/a.mp4", "Films/a.srt", "Films/._a.mp4"] {
            fs::write(root.join(file), "x").unwrap();
        }
        symlink(root.join("data"), root.join("Films/link")).unwrap();
        let open = |path: &str| list(&root.join(path), &[root.join("data")]);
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
