//! Packs: blobs that have no file of their own, because their bytes are in the ordinary file of a video.
//!
//! A pack has a [`Map`] for each chunk of the originals and for each copied segment. All other blobs are *loose*. A loose blob
//! outranks a packed one, so a repair simply stores it. This file reads packs, and `changes` writes and deletes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use horahora_protocol::{Cid, VideoId, limits};
use horahora_system::hanging::HangingFolders;
use parking_lot::Mutex;

use super::{ASIDE, BlobError, Blobs, blocking, unread};

mod awaited;
mod changes;
mod draft;
pub mod edits;
mod file;
mod hashed;
mod header;
mod hint;
pub mod identity;
mod index;
mod joined;
mod map;
mod matcher;
mod merge;
pub mod partial;
mod ranges;
mod salvage;
#[cfg(test)]
mod tests;

pub use awaited::{Absence, AwaitedFiles};
pub use changes::{NewPack, PackChanges};
pub use draft::{Draft, DraftTrack, take_drafted};
pub use file::{Pack, PackWriter};
pub use hashed::HashedFiles;
pub use header::{Header, ImportFolder, Media, OwnFiles, PackId, UserFile, VIDEOS};
pub use hint::{Hint, maps_for_peer};
pub use index::PackIndex;
pub use joined::JoinedFiles;
pub use map::Map;
pub use matcher::Matcher;
pub(super) use ranges::{MappedBlob, VerifiedMaps};
pub use salvage::salvage;

/// The folder with the packs, in that of the blobs.
pub(super) const FOLDER: &str = "packs";

/// The videos in each imported folder.
pub type VideosByFolder = BTreeMap<PathBuf, BTreeSet<VideoId>>;

#[derive(Debug)]
pub(super) struct PacksState {
    pub(super) index: PackIndex,
    drafts: draft::Drafts,
    partials: partial::OpenPartials,
    changing: Arc<tokio::sync::Mutex<()>>,
    unmounted: Mutex<VideosByFolder>,
    hanging: HangingFolders,
    awaited: Arc<AwaitedFiles>,
}

impl PacksState {
    pub(super) fn load(dir: &Path) -> io::Result<Self> {
        Ok(Self {
            index: PackIndex::load(dir)?,
            drafts: draft::Drafts::default(),
            partials: partial::OpenPartials::default(),
            changing: Arc::default(),
            unmounted: Mutex::default(),
            hanging: HangingFolders::default(),
            awaited: Arc::default(),
        })
    }
}

/// The packs of a blob store.
#[derive(Debug, Clone, Copy)]
pub struct Packs<'a>(pub(super) &'a Blobs);

impl<'a> Packs<'a> {
    #[must_use]
    pub fn index(self) -> &'a PackIndex {
        &self.0.packs.index
    }

    /// Waits until nothing else changes packs.
    pub async fn change(self) -> PackChanges {
        PackChanges::new(self.0.clone(), Arc::clone(&self.0.packs.changing).lock_owned().await)
    }

    #[must_use]
    pub fn awaited(self) -> &'a AwaitedFiles {
        &self.0.packs.awaited
    }

    #[must_use]
    pub fn hanging(self) -> &'a HangingFolders {
        &self.0.packs.hanging
    }

    /// Whether the files of a pack are in an imported folder that does not respond.
    #[must_use]
    pub fn hangs(self, header: &Header) -> bool {
        header.media.import_folder().is_some_and(|folder| self.hanging().contains(folder.path()))
    }

    /// The packs whose files have changed or vanished, and that wait for the admin or for an import.
    #[must_use]
    pub fn unreleased(self) -> Vec<Arc<Header>> {
        let mut headers = self.awaited().unreleased();
        headers.retain(|header| self.index().header(&header.id).is_some_and(|now| now.media == header.media));
        headers
    }

    /// Checks which imported folders are missing now, or do not respond. The videos of [`Packs::unreleased`] count with them. This blocks.
    pub fn find_unmounted(self) -> VideosByFolder {
        let (headers, mut checked, mut found) =
            (self.index().headers(), BTreeMap::new(), VideosByFolder::new());
        let is_missing = |folder: &ImportFolder| {
            let checked = folder.clone();
            self.hanging().check(folder.path(), move |_| checked.is_missing())
        };
        for header in &headers {
            if let Some(folder) = header.media.import_folder()
                && checked
                    .entry(folder)
                    .or_insert_with(|| is_missing(folder))
                    .is_none_or(|is_missing| is_missing && !self.has_files(header))
            {
                found.entry(folder.path().to_owned()).or_default().insert(header.video.clone());
            }
        }
        for header in self.unreleased() {
            if let Some(folder) = header.media.import_folder() {
                found.entry(folder.path().to_owned()).or_default().insert(header.video.clone());
            }
        }
        self.0.packs.unmounted.lock().clone_from(&found);
        found
    }

    /// Number of the videos whose folders were missing at the last check.
    #[must_use]
    pub fn count_unmounted(self) -> usize {
        self.0.packs.unmounted.lock().values().flatten().count()
    }

    /// Whether a video's folder was missing at the last check. Its blobs still count as stored, so that nothing is fetched again.
    #[must_use]
    pub fn is_unmounted(self, video: &VideoId) -> bool {
        self.0.packs.unmounted.lock().values().any(|videos| videos.contains(video))
    }

    /// Whether the media files exist. Only a read shows whether they are intact.
    #[must_use]
    pub fn has_files(self, header: &Header) -> bool {
        header.media.files(&self.0.dir).iter().all(|(path, _)| path.is_file())
    }

    pub(super) fn contains(self, cid: &Cid) -> bool {
        self.index().containing(*cid).next().is_some()
    }

    pub(super) fn size(self, cid: &Cid) -> Option<u64> {
        let has_media = |pack: &Arc<Pack>| {
            pack.chunks()
                .first()
                .is_none_or(|chunk| self.0.found(&chunk.cid).is_ok() || self.contains(&chunk.cid))
                && (self.has_files(&pack.header) || self.awaited().contains(&pack.header))
        };
        self.index().containing(*cid).find(has_media)?.size_of(cid).filter(|_| !self.is_set_aside(cid))
    }

    pub(super) fn is_set_aside(self, cid: &Cid) -> bool {
        self.0.path(cid).with_extension(ASIDE).exists()
    }

    /// Reads and verifies a blob from any pack but `except`.
    pub(super) async fn read(self, cid: Cid, except: Option<&PackId>) -> Result<Bytes, BlobError> {
        let mut failure = BlobError::Missing(cid);
        for pack in self.index().containing(cid) {
            if Some(&pack.header.id) != except {
                match self.read_from(pack, cid).await {
                    Ok(bytes) => return Ok(bytes),
                    Err(error) if failure.is_loss() && !matches!(error, BlobError::Missing(_)) => {
                        failure = error
                    }
                    Err(_) => {}
                }
            }
        }
        Err(failure)
    }

    /// Reads and verifies a blob of one pack.
    pub async fn read_from(self, pack: Arc<Pack>, cid: Cid) -> Result<Bytes, BlobError> {
        if pack.header.media == Media::Chunks {
            return self.read_from_chunks(&pack, cid).await;
        }
        let dir = Arc::clone(&self.0.dir);
        let awaited = Arc::clone(&self.0.packs.awaited);
        blocking(move || match read_from_files(&dir, &pack, cid) {
            Err(error) if error.is_loss() && awaited.contains(&pack.header) => Err(BlobError::Unmounted),
            read => read,
        })
        .await
    }

    /// After a node has left its bucket, a chunk may be in the file of another video with the same originals.
    async fn read_chunk(self, cid: Cid, part: Range<u64>) -> Result<Bytes, BlobError> {
        let read = self.0.read_loose(cid, part.start, part.end - part.start).await;
        let Some(pack) = read.is_err().then(|| self.index().containing(cid).next()).flatten() else {
            return read;
        };
        let dir = Arc::clone(&self.0.dir);
        blocking(move || read_from_files(&dir, &pack, cid).map(|chunk| super::read::slice(&chunk, part)))
            .await
    }

    async fn read_from_chunks(self, pack: &Pack, cid: Cid) -> Result<Bytes, BlobError> {
        const REQUEST_BYTES: u64 = limits::CHUNK_BYTES as u64;
        let map = pack.map(&cid).map_err(|error| unread(&cid, error))?;
        let mut blob = map.outline();
        for span in map.spans(REQUEST_BYTES, REQUEST_BYTES) {
            let mut read = Vec::new();
            for (number, part) in
                joined::overlaps(pack.chunks().iter().map(|chunk| chunk.bytes), span.range.clone())
            {
                let bytes = self.read_chunk(pack.chunks()[number].cid, part).await;
                read.extend_from_slice(
                    &bytes.map_err(|error| if error.is_loss() { BlobError::Damaged(cid) } else { error })?,
                );
            }
            read.resize((span.range.end - span.range.start) as usize, 0);
            span.copy(&read, &mut blob);
        }
        if cid.matches(&blob) { Ok(blob.into()) } else { Err(BlobError::Damaged(cid)) }
    }
}

/// Whether a path is among the ordinary files of any node. That node may delete them.
#[must_use]
pub fn belongs_to_a_node(path: &Path) -> bool {
    let is_library = |folder: &Path| folder.ends_with(VIDEOS) && folder.with_file_name(FOLDER).is_dir();
    path.canonicalize().is_ok_and(|path| path.ancestors().any(is_library))
}

/// Reads and verifies a blob of a pack in the blob folder `dir`.
pub(super) fn read_from_files(dir: &Path, pack: &Pack, cid: Cid) -> Result<Bytes, BlobError> {
    match JoinedFiles::open(&pack.header.media.files(dir)).and_then(|media| pack.map(&cid)?.apply(&media)) {
        Ok(bytes) if cid.matches(&bytes) => Ok(bytes),
        Ok(_) => Err(BlobError::Damaged(cid)),
        Err(_) if pack.header.media.import_folder().is_some_and(ImportFolder::is_missing) => {
            Err(BlobError::Unmounted)
        }
        Err(error) => Err(unread(&cid, error)),
    }
}
