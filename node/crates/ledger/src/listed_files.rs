//! Files that an import has found, but not read yet. The ID of a home video is the hash of its content, so such a file has a
//! provisional ID. It is no video: no entry, list or other node ever gets that ID.

use std::{collections::BTreeMap, ffi::OsStr, os::unix::ffi::OsStrExt, path::Path};

use horahora_protocol::{Cid, Timestamp, VideoId, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::{
    db::{Rows, Store, StoreError, Table, if_readable},
    tables::{JOBS, JobKey, VIDEOS, VideoRow},
};
use serde::{Deserialize, Serialize};

use crate::{
    apply::requests::{find, is_local},
    catalogue::Transaction,
    groups::Visibility,
};

/// Under the provisional ID, which begins with a hash of the request.
const FILES: Table<ListedFile> = Table::named("listed_files");
/// Under the ID of the request.
const TOTALS: Table<Totals> = Table::named("listed_totals");
/// The video that each provisional ID has become.
const SUCCESSORS: Table<VideoId> = Table::named("listed_videos");
const SITE: &str = "listed";
/// Number of hexadecimal digits of the request, and of the path, in a provisional ID.
const REQUEST_DIGITS: usize = 12;
const PATH_DIGITS: usize = 24;
/// Files per database write.
const PAGE: StepLimit = StepLimit::new("listed files", 1_000, 1..=4);

/// A file that waits for its import.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedFile {
    pub id: VideoId,
    pub request: Cid,
    /// The path of its first media file.
    #[serde(with = "serde_bytes")]
    pub path: Vec<u8>,
    /// Size of all its media files.
    pub bytes: u64,
    pub modified_ms: u64,
    pub added: Timestamp,
    pub title: String,
    pub creator: Option<String>,
    pub tags: Vec<String>,
    pub duration_ms: u64,
    pub published_at: Option<Timestamp>,
    /// The tags that are embedded in the file, if they were read and are small.
    pub embedded: Option<BTreeMap<String, String>>,
    pub is_for_admins: bool,
    /// Whether the group of its import will get it.
    pub is_shared: bool,
}

/// The listed files of one import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    pub files: u64,
    pub bytes: u64,
    /// The part that the group of the import will get.
    pub shared_files: u64,
    pub shared_bytes: u64,
}

impl ListedFile {
    #[must_use]
    pub fn path(&self) -> &Path {
        Path::new(OsStr::from_bytes(&self.path))
    }

    /// The content is still unknown, and may be that of an adult or private video. Viewers and visitors therefore see no file.
    #[must_use]
    pub fn visibility(&self) -> Visibility {
        if self.is_for_admins { Visibility::Owner } else { Visibility::Trusted }
    }

    /// The file in the form that lists show. This row is never stored.
    #[must_use]
    pub fn into_row(self) -> VideoRow {
        let mut row = VideoRow::queued(self.id.clone(), self.title.clone(), "file:".to_owned(), self.added);
        self.describe(&mut row);
        row
    }

    fn describe(self, video: &mut VideoRow) {
        video.duration_ms = self.duration_ms;
        video.published_at = video.published_at.or(self.published_at);
        video.creator = video.creator.take().or(self.creator);
        if video.tags.is_empty() {
            video.tags = self.tags;
        }
    }
}

impl Totals {
    fn change(&mut self, file: &ListedFile, by: fn(u64, u64) -> u64) {
        (self.files, self.bytes) = (by(self.files, 1), by(self.bytes, file.bytes));
        if file.is_shared {
            self.shared_files = by(self.shared_files, 1);
            self.shared_bytes = by(self.shared_bytes, file.bytes);
        }
    }
}

/// The provisional ID of a file in an import.
#[must_use]
pub fn id_of(request: &Cid, path: &Path) -> VideoId {
    let path = blake3::hash(&[&request.to_bytes()[..], path.as_os_str().as_bytes()].concat()).to_hex();
    let id = format!("{}{}", request_digits(request), &path[..PATH_DIGITS]);
    VideoId::new(SITE, &id).expect("hexadecimal digits are a valid ID")
}

#[must_use]
pub fn is_provisional(id: &VideoId) -> bool {
    id.site() == SITE
}

pub fn get(store: &Store, id: &VideoId) -> Result<Option<ListedFile>, StoreError> {
    if is_provisional(id) { if_readable(store.get(&FILES, key(id))) } else { Ok(None) }
}

/// The video that a listed file has become.
pub fn successor(store: &Store, id: &VideoId) -> Result<Option<VideoId>, StoreError> {
    store.get(&SUCCESSORS, key(id))
}

/// Whether a video cannot be played until the import of a folder has stored its file. Lists show it like a listed file.
pub fn awaits_import(store: &Store, video: &VideoRow) -> Result<bool, StoreError> {
    if video.manifest.is_some() || video.state.ended() || video.requests.is_empty() {
        return Ok(false);
    }
    let name = JobKey::Capture { video: video.id.clone() }.text();
    Ok(if_readable(store.get(&JOBS, name.as_bytes()))?.is_some_and(|job| is_local(&job.url)))
}

pub fn totals(store: &Store, request: &Cid) -> Result<Totals, StoreError> {
    Ok(if_readable(store.get(&TOTALS, &request.to_bytes()))?.unwrap_or_default())
}

/// A page of the files of an import, in no particular order.
pub fn of_request(
    store: &Store,
    request: &Cid,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Rows<ListedFile>, StoreError> {
    store.scan(&FILES, format!("{SITE}:{}", request_digits(request)).as_bytes(), after, limit)
}

/// The files of all imports.
pub fn all(store: &Store) -> Result<Vec<ListedFile>, StoreError> {
    Ok(store.readable(&FILES)?.into_iter().map(|(_, file)| file).collect())
}

/// The provisional IDs of all files, in their text form.
pub fn keys(store: &Store) -> Result<Vec<Vec<u8>>, StoreError> {
    store.keys(&FILES, None, usize::MAX)
}

/// Adds or replaces a file.
pub fn put(store: &Store, file: &ListedFile, tx: &mut Transaction) -> Result<(), StoreError> {
    remove(store, &file.id, tx)?;
    tx.put(&FILES, key(&file.id), file);
    count(store, file, u64::saturating_add, tx)
}

/// Removes a file, and returns it.
pub fn remove(store: &Store, id: &VideoId, tx: &mut Transaction) -> Result<Option<ListedFile>, StoreError> {
    let Some(file) = if_readable(store.get_after(tx, &FILES, key(id)))? else { return Ok(None) };
    tx.remove(&FILES, key(id));
    count(store, &file, u64::saturating_sub, tx)?;
    Ok(Some(file))
}

/// Replaces a file by its video, which shows the file's details until it has a capture.
pub fn replace(store: &Store, id: &VideoId, video: &VideoId, tx: &mut Transaction) -> Result<(), StoreError> {
    let Some(file) = remove(store, id, tx)? else { return Ok(()) };
    tx.put(&SUCCESSORS, key(id), video);
    if let Some(mut row) = store.get_after(tx, &VIDEOS, key(video))?.filter(|row| row.manifest.is_none()) {
        file.describe(&mut row);
        tx.put_video(&row);
    }
    Ok(())
}

/// Removes the files of the imports that were removed.
pub fn remove_unwanted(store: &Store) -> Result<(), StoreError> {
    for request in store.keys(&TOTALS, None, usize::MAX)? {
        let Ok(request) = Cid::from_bytes(&request) else { continue };
        loop {
            let mut tx = Transaction::begin(store);
            if find(store, &request)?.is_some_and(|(_, row)| row.stand != RequestStatus::Removed) {
                break;
            }
            let page = of_request(store, &request, None, PAGE.get())?;
            page.iter().for_each(|(key, _)| tx.remove(&FILES, key));
            let is_last = page.len() < PAGE.get();
            if is_last {
                tx.remove(&TOTALS, &request.to_bytes());
            }
            tx.commit()?;
            if is_last {
                break;
            }
        }
    }
    Ok(())
}

/// Hides the files that any import has listed in a folder from everybody but the admins.
pub fn limit_to_admins(store: &Store, folder: &Path) -> Result<(), StoreError> {
    // A listing that began earlier has written its files once the lock is free.
    drop(store.changing());
    for page in store.pages(&FILES, b"", PAGE.get()) {
        let mut tx = Transaction::begin(store);
        for (_, file) in page?.into_iter().filter(|(_, file)| file.path().starts_with(folder)) {
            if let Some(file) = get(store, &file.id)? {
                put(store, &ListedFile { is_for_admins: true, is_shared: false, ..file }, &mut tx)?;
            }
        }
        tx.commit()?;
    }
    Ok(())
}

fn count(
    store: &Store,
    file: &ListedFile,
    by: fn(u64, u64) -> u64,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let key = file.request.to_bytes();
    let mut totals = if_readable(store.get_after(tx, &TOTALS, &key))?.unwrap_or_default();
    totals.change(file, by);
    if totals.files == 0 {
        tx.remove(&TOTALS, &key);
    } else {
        tx.put(&TOTALS, &key, &totals);
    }
    Ok(())
}

fn request_digits(request: &Cid) -> String {
    blake3::hash(&request.to_bytes()).to_hex()[..REQUEST_DIGITS].to_owned()
}

fn key(id: &VideoId) -> &[u8] {
    id.as_str().as_bytes()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn totals_follow_the_files_of_an_import() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let request = Cid::of(Codec::DagCbor, b"folder");
        let file = |path: &str, bytes| ListedFile {
            id: id_of(&request, Path::new(path)),
            request,
            path: path.into(),
            bytes,
            modified_ms: 0,
            added: Timestamp(1),
            title: String::new(),
            creator: None,
            tags: Vec::new(),
            duration_ms: 0,
            published_at: None,
            embedded: None,
            is_for_admins: false,
            is_shared: true,
        };
        let mut tx = Transaction::begin(&store);
        for (path, bytes) in [("/a/1.mp4", 5), ("/a/1.mp4", 1), ("/ab/2.mp4", 20), ("/ab/3.mp4", 300)] {
            put(&store, &file(path, bytes), &mut tx).unwrap();
        }
        let (read, video) = (file("/ab/3.mp4", 0).id, VideoId::new("upload", "3").unwrap());
        replace(&store, &read, &video, &mut tx).unwrap();
        tx.commit().unwrap();
        drop(tx);
        limit_to_admins(&store, Path::new("/a")).unwrap();
        let expected = Totals { files: 2, bytes: 21, shared_files: 1, shared_bytes: 20 };
        assert_eq!(totals(&store, &request).unwrap(), expected);

        remove_unwanted(&store).unwrap();
        assert_eq!(totals(&store, &request).unwrap(), Totals::default());
        assert!(keys(&store).unwrap().is_empty());
        assert_eq!(successor(&store, &read).unwrap(), Some(video));
    }
}
