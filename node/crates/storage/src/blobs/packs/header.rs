//! The description of a pack: its video, and the place of its media.

use std::{
    collections::BTreeSet,
    ffi::OsString,
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use horahora_protocol::{Cid, VideoId, manifest::Manifest};
use serde::{Deserialize, Serialize};

/// The folder with the ordinary files, in that of the blobs.
pub const VIDEOS: &str = "videos";
const PARTIAL: &str = ".part";

/// Name of a pack. All captures of a video with the same original files have one pack.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PackId(pub(super) String);

impl PackId {
    #[must_use]
    pub fn of(manifest: &Manifest) -> Self {
        let mut hash = blake3::Hasher::new();
        hash.update(manifest.video.as_str().as_bytes()).update(&[0]);
        for chunk in manifest.original.iter().flat_map(|file| &file.chunks) {
            hash.update(chunk.cid.hash());
        }
        Self(hash.finalize().to_hex()[..32].to_owned())
    }

    pub(in crate::blobs) fn from_file_name(name: &str) -> Option<Self> {
        let id = name.strip_suffix(".pack")?;
        let digits = id.strip_suffix(PARTIAL).unwrap_or(id);
        digits.bytes().all(|digit| digit.is_ascii_hexdigit()).then(|| Self(id.to_owned()))
    }

    /// The name of the pack that lists the chunks of the same files while they arrive.
    #[must_use]
    pub fn partial(&self) -> Self {
        Self(format!("{}{PARTIAL}", self.0))
    }

    #[must_use]
    pub fn is_partial(&self) -> bool {
        self.0.ends_with(PARTIAL)
    }

    /// The start of the ID, which tells the packs of one node apart.
    #[must_use]
    pub fn short(&self) -> u64 {
        self.0.get(..16).and_then(|start| u64::from_str_radix(start, 16).ok()).unwrap_or_default()
    }

    /// The path in the blob folder, and in a bucket.
    #[must_use]
    pub fn path(&self) -> String {
        format!("{}/{}.pack", super::FOLDER, self.0)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    pub id: PackId,
    pub video: VideoId,
    pub media: Media,
    /// The last segment of each rendition that was searched in the media.
    pub renditions: BTreeSet<Cid>,
}

/// The data to which the maps of a pack refer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Media {
    Own(OwnFiles),
    /// Files of the user. The node only reads them.
    InPlace {
        folder: ImportFolder,
        files: Vec<UserFile>,
    },
    /// The chunks of the original files, which are objects in a bucket.
    Chunks,
}

/// Files that the node wrote.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnFiles {
    /// Their path in [`VIDEOS`], without a suffix.
    pub stem: String,
    /// Suffix and size of each media file.
    pub files: Vec<(String, u64)>,
    /// Hash of a file that was merged from the originals. No blob covers the bytes of its container.
    pub merged_hash: Option<String>,
    /// Suffix and size of the details, images and texts.
    pub sidecars: Vec<(String, u64)>,
}

impl OwnFiles {
    /// `blobs` is the blob folder.
    #[must_use]
    pub fn path(&self, blobs: &Path, suffix: &str) -> PathBuf {
        blobs.join(VIDEOS).join(format!("{}{suffix}", self.stem))
    }
}

impl Media {
    /// The paths and sizes of the files. `blobs` is the blob folder.
    #[must_use]
    pub fn files(&self, blobs: &Path) -> Vec<(PathBuf, u64)> {
        match self {
            Self::Own(own) => {
                own.files.iter().map(|(suffix, bytes)| (own.path(blobs, suffix), *bytes)).collect()
            }
            Self::InPlace { files, .. } => {
                files.iter().map(|file| (file.path().to_owned(), file.bytes)).collect()
            }
            Self::Chunks => Vec::new(),
        }
    }

    #[must_use]
    pub fn own(&self) -> Option<&OwnFiles> {
        if let Self::Own(own) = self { Some(own) } else { None }
    }

    #[must_use]
    pub fn import_folder(&self) -> Option<&ImportFolder> {
        if let Self::InPlace { folder, .. } = self { Some(folder) } else { None }
    }
}

/// A file that is used in place, as it was when it was last verified.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct UserFile {
    /// A `PathBuf` can only be stored if it is UTF-8.
    path: OsString,
    pub bytes: u64,
    /// Seconds and nanoseconds since 1970.
    pub modified: (i64, i64),
}

impl UserFile {
    pub fn of(path: &Path) -> io::Result<Self> {
        let found = fs::metadata(path)?;
        Ok(Self { path: path.into(), bytes: found.len(), modified: (found.mtime(), found.mtime_nsec()) })
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    #[must_use]
    pub fn is_unchanged(&self) -> bool {
        Self::of(self.path()).is_ok_and(|now| now == *self)
    }
}

/// The folder by which a missing disk is told from a missing file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ImportFolder {
    path: OsString,
    inode: u64,
    is_mount_point: bool,
}

impl ImportFolder {
    /// The imported folder, or the mount point of the file's disk if that is inside.
    pub fn of(file: &Path, imported: &Path) -> io::Result<Self> {
        let mut folders = file.ancestors().skip(1);
        let path =
            folders.find(|folder| imported.starts_with(folder) || is_mount_point(folder)).unwrap_or(imported);
        Ok(Self { path: path.into(), inode: fs::metadata(path)?.ino(), is_mount_point: is_mount_point(path) })
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    /// Whether the folder is gone, or an empty one has taken its place.
    #[must_use]
    pub fn is_missing(&self) -> bool {
        let Ok(found) = fs::metadata(self.path()) else { return true };
        let is_empty = || !fs::read_dir(self.path()).is_ok_and(|mut entries| entries.next().is_some());
        (self.is_mount_point && !is_mount_point(self.path())) || (found.ino() != self.inode && is_empty())
    }
}

fn is_mount_point(folder: &Path) -> bool {
    let device = |path: &Path| fs::metadata(path).ok().map(|found| found.dev());
    folder.parent().is_some_and(|parent| device(parent) != device(folder))
}
