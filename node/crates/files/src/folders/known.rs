//! The stored results of the last scan: one row for each video's files, and one for each folder.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use horahora_protocol::{Cid, Timestamp, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use super::{LaterFiles, key, path_of, rules::Hold, tree::Stamp};
use crate::audience::FileAudience;

/// Under the path of the first media file.
pub(super) const FILES: Table<KnownFile> = Table::named("scanned_files");
/// Under the path of the folder.
pub(super) const SCANS: Table<LastScan> = Table::named("folder_scans");
/// The imports that a user has started and that have not read their folder yet, under [`IMPORT_PREFIX`] and their requests.
const STARTED: Table<bool> = Table::named("meta");
const IMPORT_PREFIX: &[u8] = b"started_import/";
/// Rows per database read.
const PAGE: usize = 500;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Stage {
    /// Nothing has decided to import the file.
    #[default]
    New,
    /// The next listing of its folder imports it.
    Due,
    Taken,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownFile {
    pub(super) stamp: Stamp,
    /// The digest of the subtitles, images and metadata.
    pub(super) side_files: u64,
    pub(super) stage: Stage,
    /// Until the file is taken: the reason why it stays in the household, and the audience of the place that it came from.
    pub(super) hold: Option<Hold>,
    pub(super) limit: Option<FileAudience>,
    /// The row stays for a while, because the file may appear in another folder.
    pub(super) gone_at: Option<Timestamp>,
    /// Whether it counts as taken only because of its path, as its video's captures had not arrived after a restore.
    #[serde(default)]
    pub(super) is_assumed: bool,
    /// Whether it has appeared after the last import that a user has started.
    #[serde(default)]
    pub(super) is_later: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LastScan {
    pub(super) at: Timestamp,
    /// The digest of the folder's tree. `None` if files wait, so that the next scan must compare all of them.
    pub(super) digest: Option<u64>,
    pub(super) is_missing: bool,
    pub(super) is_restored: bool,
    /// The keys of the disks and links whose files may be shared.
    pub(super) sources: BTreeSet<u64>,
    /// The times at which files were shared, and at which files were replaced, within the last day.
    pub(super) new_at: Vec<Timestamp>,
    pub(super) changed_at: Vec<Timestamp>,
    pub(super) counts: Counts,
    /// The holds of the files that are due.
    pub(super) holds: BTreeSet<Hold>,
    /// The first of the skipped files: their paths within the folder, and the reasons.
    #[serde(default)]
    pub(super) skipped: Vec<(String, String)>,
}

/// Numbers of the videos in a folder, without those of imported folders inside it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Counts {
    pub(super) all: usize,
    pub(super) due: usize,
    /// Those that stay in the household, whether they are due or taken.
    pub(super) held: usize,
    pub(super) waiting: usize,
    pub(super) left: usize,
    pub(super) asked: usize,
    #[serde(default)]
    pub(super) assumed: usize,
    /// The files and subfolders that may be videos, and cannot be imported.
    #[serde(default)]
    pub(super) skipped: usize,
    /// Those that the admin has left out.
    #[serde(default)]
    pub(super) left_out: usize,
}

pub(super) fn below(store: &Store, folder: &Path) -> Result<BTreeMap<PathBuf, KnownFile>, StoreError> {
    let rows = store.scan(&FILES, key(&folder.join("")), None, usize::MAX)?;
    Ok(rows.into_iter().map(|(key, row)| (path_of(&key), row)).collect())
}

/// Records that a user has started an import, which therefore takes in all files that it finds.
pub fn note_import(request: &Cid, batch: &mut Batch) {
    batch.put(&STARTED, &import_key(request), &true);
}

pub(super) fn is_started(store: &Store, request: &Cid) -> Result<bool, StoreError> {
    Ok(store.get(&STARTED, &import_key(request))?.is_some())
}

pub(super) fn end_import(request: &Cid, batch: &mut Batch) {
    batch.remove(&STARTED, &import_key(request));
}

/// Makes the next scans share nothing without a question, because decisions since the backup are lost.
pub fn note_restore(store: &Store) -> Result<(), StoreError> {
    for (key, scan) in store.readable(&SCANS)? {
        store.put(&SCANS, &key, &LastScan { is_restored: true, digest: None, ..scan })?;
    }
    Ok(())
}

/// The widest audience of a file that is about to be imported, and the reason why it stays in the household for now.
pub fn limits_of(store: &Store, file: &Path) -> Result<(Option<FileAudience>, Option<Hold>), StoreError> {
    Ok(store.get(&FILES, key(file))?.map(|row| (row.limit, row.hold)).unwrap_or_default())
}

/// Number of the new or changed files in all folders that wait until their folder is quiet, or for an answer. A question outlasts
/// its disk, because a card whose camera has used the same names again may be formatted next.
pub fn waiting_files(store: &Store) -> Result<u64, StoreError> {
    let count = |scan: &LastScan| scan.counts.asked + if scan.is_missing { 0 } else { scan.counts.waiting };
    Ok(store.readable(&SCANS)?.iter().map(|(_, scan)| count(scan) as u64).sum())
}

/// Number of the files in a folder that may be videos, and that the last scan had to skip.
pub fn skipped_files(store: &Store, folder: &Path) -> Result<u64, StoreError> {
    Ok(store.get(&SCANS, key(folder))?.map_or(0, |scan| scan.counts.skipped as u64))
}

/// For each imported folder, the number of its files that belong to these videos. This reads the rows of all imported files.
pub fn count_files_of(
    store: &Store,
    videos: &BTreeSet<VideoId>,
) -> Result<BTreeMap<PathBuf, usize>, StoreError> {
    let mut counts = BTreeMap::new();
    if videos.is_empty() {
        return Ok(counts);
    }
    let folders = super::rows(store)?;
    for page in store.pages(&FILES, b"", PAGE) {
        for (key, _) in page?.iter().filter(|(_, row)| row.gone_at.is_none()) {
            let file = path_of(key);
            if super::video_at(store, &file)?.is_some_and(|video| videos.contains(&video))
                && let Some((folder, _)) = super::folder_of(&folders, &file)
            {
                *counts.entry(folder.clone()).or_default() += 1;
            }
        }
    }
    Ok(counts)
}

/// Number of the files that the next listing of a folder imports.
pub fn due_files(store: &Store, folder: &Path) -> Result<u64, StoreError> {
    Ok(store.get(&SCANS, key(folder))?.map_or(0, |scan| scan.counts.due as u64))
}

/// Whether the file at this path was never imported. A file that has moved is no longer at its path.
pub fn is_due(store: &Store, file: &Path) -> Result<bool, StoreError> {
    Ok(store.get(&FILES, key(file))?.is_some_and(|row| row.stage == Stage::Due))
}

/// Whether a file has appeared after the last import that a user has started.
pub fn is_later(store: &Store, file: &Path) -> Result<bool, StoreError> {
    Ok(store.get(&FILES, key(file))?.is_some_and(|row| row.is_later))
}

/// Records that an import has dealt with a file.
pub fn note_taken(store: &Store, file: &Path, batch: &mut Batch) -> Result<(), StoreError> {
    if let Some(row) = store.get(&FILES, key(file))?.filter(|row| row.stage == Stage::Due) {
        batch.put(&FILES, key(file), &KnownFile { stage: Stage::Taken, hold: None, limit: None, ..row });
    }
    Ok(())
}

/// Records that files with a new time still have their content.
pub(crate) fn note_unchanged(store: &Store, media: &[PathBuf]) -> Result<(), StoreError> {
    let Some((file, stamp)) = media.first().zip(Stamp::of(media)) else { return Ok(()) };
    let _changing = store.changing();
    match store.get(&FILES, key(file))? {
        Some(row) if row.stamp.bytes == stamp.bytes => {
            store.put(&FILES, key(file), &KnownFile { stamp, ..row })
        }
        _ => Ok(()),
    }
}

/// Whether changed files are still to be imported. `is_over`: the listing of their folder has just ended.
pub(crate) fn awaits_import(store: &Store, media: &[PathBuf], is_over: bool) -> Result<bool, StoreError> {
    let Some((file, stamp)) = media.first().zip(Stamp::of(media)) else { return Ok(false) };
    let Some(row) = store.get(&FILES, key(file))?.filter(|row| row.gone_at.is_none()) else {
        return Ok(false);
    };
    if row.stamp.matches(&stamp) {
        return Ok(row.stage == Stage::Due && !is_over);
    }
    let folders = super::rows(store)?;
    Ok(super::folder_of(&folders, file)
        .is_some_and(|(_, row)| matches!(row.later_files, LaterFiles::Imported(_))))
}

fn import_key(request: &Cid) -> Vec<u8> {
    [IMPORT_PREFIX, &request.to_bytes()[..]].concat()
}
