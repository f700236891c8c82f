//! Walks through a folder, its subfolders and linked folders. Unreadable files are reported, and the walk continues.

use std::{
    collections::BTreeSet,
    fs::{self, DirEntry, Metadata},
    io,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use super::{
    Scan,
    file::{File, decode, folder_name, head, is_apple_double},
};

/// Internal folders of systems and programs, in lower case, with the reason for skipping them. `*` at the end stands for
/// any digits.
const SYSTEM: [(&str, &str); 48] = [
    ("$recycle.bin", TRASH),
    ("#recycle", TRASH),
    ("#snapshot", EARLIER),
    (".@__thumb", PREVIEWS),
    (".appledb", RECORDS),
    (".appledesktop", RECORDS),
    (".appledouble", RECORDS),
    (".documentrevisions-v100", EARLIER),
    (".dropbox.cache", RECORDS),
    (".fseventsd", RECORDS),
    (".git", RECORDS),
    (".globaltrash", TRASH),
    (".hg", RECORDS),
    (".incomplete", RECORDS),
    (".recycle", TRASH),
    (".recycle.bin", TRASH),
    (".recyclebin", TRASH),
    (".snapshot", EARLIER),
    (".snapshots", EARLIER),
    (".spotlight-v100", RECORDS),
    (".stfolder", RECORDS),
    (".stversions", EARLIER),
    (".svn", RECORDS),
    (".sync", EARLIER),
    (".temporaryitems", RECORDS),
    (".thumbnails", PREVIEWS),
    (".trash", TRASH),
    (".trash-*", TRASH),
    (".trash-storage", TRASH),
    (".trashes", TRASH),
    (".zfs", EARLIER),
    ("@eadir", PREVIEWS),
    ("@recently-snapshot", EARLIER),
    ("@recycle", TRASH),
    ("@sharesnap", EARLIER),
    ("@synologydrive", EARLIER),
    ("@tmp", RECORDS),
    ("__macosx", RECORDS),
    ("found.*", RECORDS),
    ("lost+found", RECORDS),
    ("network recycle bin", TRASH),
    ("network trash folder", TRASH),
    ("recycled", TRASH),
    ("recycler", TRASH),
    ("system volume information", RECORDS),
    ("temporary items", RECORDS),
    ("trashbox", TRASH),
    ("~snapshot", EARLIER),
];
const TRASH: &str = "it contains deleted files";
const EARLIER: &str = "it contains earlier versions of files";
const PREVIEWS: &str = "it contains preview images of a program";
const RECORDS: &str = "it contains internal data of the system or a program";

/// Internal files of systems and programs.
const SYSTEM_FILES: [&str; 5] =
    [".ds_store", "desktop.ini", "ehthumbs.db", "thumbs.db", "horahora-export.jsonl"];
/// The starts of the names that Android and Syncthing give to deleted and unfinished files, with the reason for skipping them.
const PREFIXES: [(&str, &str); 4] = [
    (".pending-", UNFINISHED),
    (".syncthing.", UNFINISHED),
    (".trashed-", "it is a deleted file"),
    ("~syncthing~", UNFINISHED),
];
const UNFINISHED: &str = "a program has not finished writing it";
/// Maximum size of the placeholder files of git-annex and Git LFS.
const STAND_IN: u64 = 32 << 10;

/// A folder and its files, sorted by name.
#[derive(Debug)]
pub(super) struct Folder {
    pub(super) path: PathBuf,
    pub(super) files: Vec<File>,
}

/// Selects the subfolders to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    All,
    /// Only folders with subtitles.
    Siblings,
}

#[derive(Debug)]
struct Walk<'a> {
    depth: Depth,
    scan: &'a mut Scan,
    folders: Vec<Folder>,
    /// The real paths of the folders that were already read. A share that spans several file systems repeats inode numbers.
    read: BTreeSet<PathBuf>,
    next: Vec<PathBuf>,
    /// Links to folders. They are read last, so that each folder is listed under its real path if possible.
    links: Vec<PathBuf>,
}

/// Reads a folder and its subfolders, and returns them sorted by path.
///
/// # Errors
/// If the folder itself cannot be read.
pub(super) fn walk(root: &Path, depth: Depth, scan: &mut Scan) -> io::Result<Vec<Folder>> {
    let (folders, read) = (Vec::new(), BTreeSet::new());
    let mut walk = Walk { depth, scan, folders, read, next: Vec::new(), links: Vec::new() };
    walk.read(root)?;
    while let Some(path) = walk.next.pop().or_else(|| walk.links.pop()) {
        if let Err(error) = walk.read(&path) {
            walk.scan.skip(path, format!("the folder cannot be read: {error}"));
        }
    }
    walk.folders.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(walk.folders)
}

impl Walk<'_> {
    fn read(&mut self, path: &Path) -> io::Result<()> {
        if !self.read.insert(path.canonicalize()?) {
            self.scan.ignore(path.to_owned(), "it is a link to a folder that is scanned anyway");
            return Ok(());
        }
        let mut paths = Vec::new();
        let mut names = Vec::new();
        for entry in fs::read_dir(path)? {
            match entry {
                Ok(entry) => {
                    if let Some(found) = self.enter(&entry) {
                        names.push(entry.file_name());
                        paths.push((entry.path(), found));
                    }
                }
                Err(error) => {
                    self.scan.skip(path.to_owned(), format!("not all of the folder can be read: {error}"));
                }
            }
        }
        let mut files = Vec::with_capacity(paths.len());
        for ((path, found), name) in paths.into_iter().zip(decode(&names)) {
            match File::new(path.clone(), &name, &found) {
                Ok(file) if is_stand_in(&file) => self.scan.skip(path, NOT_FETCHED.to_owned()),
                Ok(file) => files.push(file),
                Err(error) => self.scan.skip(path, format!("it cannot be read: {error}")),
            }
        }
        files.sort_by(|a: &File, b| a.path.cmp(&b.path));
        self.folders.push(Folder { path: path.to_owned(), files });
        Ok(())
    }

    /// Adds a folder to the list of folders to read. For a file, returns its metadata.
    fn enter(&mut self, entry: &DirEntry) -> Option<Metadata> {
        let path = entry.path();
        let is_link = entry.file_type().is_ok_and(|kind| kind.is_symlink());
        let found = match fs::metadata(&path) {
            Ok(found) => found,
            Err(error) => {
                self.scan.skip(path.clone(), missing_reason(&path, is_link, &error));
                return None;
            }
        };
        let start = entry.file_name();
        if let Some((_, reason)) =
            PREFIXES.iter().find(|(known, _)| start.as_bytes().starts_with(known.as_bytes()))
        {
            self.scan.ignore(path, reason);
            return None;
        }
        if found.is_dir() {
            let name = folder_name(&path);
            if let Some(reason) = system_folder(&name) {
                self.scan.ignore(path, reason);
            } else if self.depth == Depth::All || is_subtitles(&name) {
                if is_link { &mut self.links } else { &mut self.next }.push(path);
            }
            return None;
        }
        let name = entry.file_name();
        let is_system = SYSTEM_FILES.iter().any(|known| name.eq_ignore_ascii_case(known));
        if is_system || is_apple_double(&name, &path) {
            self.scan.ignore(path, "it is an internal file of the system or a program");
            return None;
        }
        if is_backup(&path) {
            self.scan.ignore(path, "it is exiftool's backup of the file next to it");
            return None;
        }
        if !found.is_file() {
            self.scan.ignore(path, "it is a device or a socket, not a file");
            return None;
        }
        Some(found)
    }
}

const NOT_FETCHED: &str = "its content is not on this computer; fetch it with `git annex get` or `git lfs pull`, then import the folder again";

/// Returns the reason why a listed file cannot be opened.
fn missing_reason(path: &Path, is_link: bool, error: &io::Error) -> String {
    let target = if is_link { fs::read_link(path).ok() } else { None };
    match target {
        Some(target) if target.components().any(|part| part.as_os_str() == "annex") => NOT_FETCHED.to_owned(),
        Some(_) if error.kind() == io::ErrorKind::NotFound => {
            "it is a link to a file that is missing; connect the disk that has it, then import the folder again".to_owned()
        }
        _ => format!("it cannot be read: {error}"),
    }
}

/// Returns the reason for skipping a folder, if it is an internal one.
#[must_use]
pub fn system_folder(name: &str) -> Option<&'static str> {
    let name = name.to_lowercase();
    let fits = |known: &str| match known.strip_suffix('*') {
        Some(start) => {
            name.strip_prefix(start).is_some_and(|rest| rest.bytes().all(|digit| digit.is_ascii_digit()))
        }
        None => name == known,
    };
    SYSTEM.iter().find(|(known, _)| fits(known)).map(|(_, reason)| *reason)
}

/// Whether exiftool has kept this file when it changed the one next to it.
#[must_use]
pub fn is_backup(path: &Path) -> bool {
    let edited = path.as_os_str().as_bytes().strip_suffix(b"_original");
    edited.is_some_and(|edited| Path::new(std::ffi::OsStr::from_bytes(edited)).is_file())
}

/// Whether a folder with this name contains the subtitles of the videos next to it.
pub(super) fn is_subtitles(name: &str) -> bool {
    ["sub", "subs", "subtitle", "subtitles", "字幕"].contains(&name.to_lowercase().as_str())
}

/// Whether a file is a placeholder for a video that git-annex or Git LFS has not downloaded.
fn is_stand_in(file: &File) -> bool {
    let names = ["/annex/objects/", "version https://git-lfs."];
    let begins = |head: Vec<u8>| names.iter().any(|name| head.starts_with(name.as_bytes()));
    file.kind.is_media() && (1..STAND_IN).contains(&file.bytes) && head(&file.path).is_ok_and(begins)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::Skipped;

    fn names(root: &Path, scan: &mut Scan) -> Vec<String> {
        let folders = walk(root, Depth::All, scan).unwrap();
        let files = folders.iter().flat_map(|folder| &folder.files);
        files.map(|file| file.path.strip_prefix(root).unwrap().display().to_string()).collect()
    }

    #[test]
    fn links_are_followed_once_and_broken_ones_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        let (root, other) = (dir.path().join("root"), dir.path().join("other"));
        fs::create_dir_all(root.join("a")).unwrap();
        fs::create_dir_all(&other).unwrap();
        fs::write(root.join("a/1.mp4"), "x").unwrap();
        fs::write(other.join("2.mp4"), "x").unwrap();
        symlink(&root, root.join("a/loop")).unwrap();
        symlink(&other, root.join("disk")).unwrap();
        symlink("/nowhere/3.mp4", root.join("3.mp4")).unwrap();
        symlink(".git/annex/objects/4.mp4", root.join("4.mp4")).unwrap();
        fs::write(root.join("5.mp4"), "/annex/objects/SHA256E-s9--ab.mp4\n").unwrap();
        let mut scan = Scan::default();
        assert_eq!(names(&root, &mut scan), ["a/1.mp4", "disk/2.mp4"]);
        assert_eq!(scan.ignored.len(), 1, "{:?}", scan.ignored);
        scan.skipped.sort_by(|a, b| a.path.cmp(&b.path));
        let reason: Vec<_> = scan.skipped.iter().map(|Skipped { reason, .. }| &reason[..20]).collect();
        assert_eq!(reason, ["it is a link to a fi", "its content is not o", "its content is not o"]);
    }

    #[test]
    fn internal_folders_of_systems_are_ignored() {
        let dir = tempfile::tempdir().unwrap();
        for folder in [
            "@eaDir",
            "#recycle",
            ".recycle",
            ".Recycle.Bin",
            ".Trash-1000",
            ".stversions",
            "$RECYCLE.BIN",
            "lost+found",
            ".git",
            ".films",
            "Found",
        ] {
            fs::create_dir(dir.path().join(folder)).unwrap();
            fs::write(dir.path().join(folder).join("a.mp4"), "x").unwrap();
        }
        fs::write(dir.path().join("._b.mp4"), b"\0\x05\x16\x07\0").unwrap();
        for name in
            ["._c.mp4", ".trashed-1799999999-VID.mp4", ".pending-1799999999-VID.mp4", ".syncthing.a.mp4.tmp"]
        {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        let mut scan = Scan::default();
        assert_eq!(names(dir.path(), &mut scan), ["._c.mp4", ".films/a.mp4", "Found/a.mp4"]);
        assert_eq!((scan.ignored.len(), scan.skipped.len()), (13, 0));
    }
}
