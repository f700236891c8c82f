//! The record of each imported folder with its audience, and of the video at each imported path. Backups carry both, and both
//! outlast the import and its videos, so that a private folder stays private.
//!
//! `scanner` looks after the folders. `tree` reads one, `comparison` compares it with what `known` has stored, and `rules` decides.
//! `origins` and `subfolders` follow moves, `held` and `exposed` list the videos that wait for the admin, and `watcher` chooses the time of a scan.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use horahora_protocol::{Cid, VideoId};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use crate::audience::FileAudience;

mod comparison;
pub mod exposed;
pub mod held;
mod known;
mod mounts;
mod origins;
mod released;
pub mod rules;
mod scan;
mod scanner;
pub mod skipped;
mod subfolders;
mod tree;
mod unfinished;
mod watcher;

use known::{Counts, FILES, KnownFile, LastScan, SCANS, Stage};
pub(crate) use known::{awaits_import, note_unchanged};
pub use known::{
    count_files_of, due_files, is_due, is_later, limits_of, note_import, note_restore, note_taken,
    skipped_files, waiting_files,
};
pub use released::read_released_copy;
pub use scanner::{FolderStatus, Listing, Scanned, Scanner, Selection, Trigger};
use tree::Identity;
pub(crate) use tree::Tree;
pub use watcher::{Reports, Watcher};

/// Under the canonical path.
const FOLDERS: Table<Row> = Table::named("imported_folders");
/// Under the start of the path's hash, which keeps the backup small.
const PATHS: Table<VideoId> = Table::named("imported_paths");
const PATH_KEY_BYTES: usize = 12;
/// The listed videos that will not be stored, under [`ABANDONED_PREFIX`] and their IDs. Backups carry these too.
const ABANDONED: Table<bool> = Table::named("meta");
const ABANDONED_PREFIX: &[u8] = b"abandoned/";

/// A folder or single file that the admin imported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImportedFolder {
    pub path: PathBuf,
    /// Whether its last import left the files in place.
    pub is_in_place: bool,
    /// The widest audience that its new files get without being named.
    pub audience: FileAudience,
}

/// The treatment of the files that appear or change in a folder after its import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LaterFiles {
    /// An earlier release imported the folder, and the admin has not agreed yet.
    #[default]
    Undecided,
    /// They are imported for this audience, within that of the folder.
    Imported(FileAudience),
    Ignored,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Row {
    is_in_place: bool,
    audience: FileAudience,
    /// The last import, if the user named its audience.
    named_by: Option<Cid>,
    /// The audience before that import.
    #[serde(default)]
    earlier: Option<FileAudience>,
    /// Whether that audience was Household, and only a default had set it.
    #[serde(default)]
    was_kept_by_default: bool,
    #[serde(default)]
    later_files: LaterFiles,
    /// The folders that were at this path. A single file has none.
    #[serde(default)]
    identities: Vec<Identity>,
    /// Whether the folder was found under another name, or the admin has accepted that it is gone.
    #[serde(default)]
    is_superseded: bool,
    /// Whether the folder is gone and has left the list. Its audience still applies to its path.
    #[serde(default)]
    is_forgotten: bool,
    /// Whether a person chose its group. Releases also gave a folder the group that the node had joined first.
    #[serde(default)]
    is_chosen: bool,
    /// Whether its import was removed. An import around it then takes its later files, within its audience.
    #[serde(default)]
    is_removed: bool,
}

/// All rows by their paths.
type Rows = BTreeMap<PathBuf, Row>;

impl Row {
    fn new(is_in_place: bool, audience: FileAudience, last: Option<Self>) -> Self {
        let is_chosen = last.as_ref().is_some_and(Self::is_chosen);
        let is_removed = last.as_ref().is_some_and(|last| last.is_removed);
        let (later_files, identities, is_superseded, is_forgotten) = last
            .map(|last| (last.later_files, last.identities, last.is_superseded, last.is_forgotten))
            .unwrap_or_default();
        Self {
            is_in_place,
            audience,
            named_by: None,
            earlier: None,
            was_kept_by_default: false,
            later_files,
            identities,
            is_superseded,
            is_forgotten,
            is_chosen,
            is_removed,
        }
    }

    fn is_chosen(&self) -> bool {
        self.is_chosen || self.named_by.is_some()
    }
}

/// All records, ordered by path.
pub fn all(store: &Store) -> Result<Vec<ImportedFolder>, StoreError> {
    with_prefix(store, b"")
}

/// The records below a folder, without its own.
pub fn inside(store: &Store, folder: &Path) -> Result<Vec<ImportedFolder>, StoreError> {
    let mut found = with_prefix(store, key(&folder.join("")))?;
    found.retain(|inner| inner.path != folder);
    Ok(found)
}

/// The audience of the closest folder around a path for which one was chosen.
pub fn audience_at(store: &Store, path: &Path) -> Result<FileAudience, StoreError> {
    for folder in path.ancestors() {
        match store.get(&FOLDERS, key(folder))? {
            Some(row) if row.audience != FileAudience::Unchosen => return Ok(row.audience),
            _ => {}
        }
    }
    Ok(FileAudience::Unchosen)
}

/// Whether a person chose the audience of the closest imported folder around a path.
pub fn is_audience_chosen(store: &Store, path: &Path) -> Result<bool, StoreError> {
    for folder in path.ancestors() {
        if let Some(row) = store.get(&FOLDERS, key(folder))? {
            return Ok(row.is_chosen());
        }
    }
    Ok(false)
}

/// Records that a person chose the audience of a folder. The caller holds the lock for changes.
pub fn confirm_audience(store: &Store, folder: &Path, batch: &mut Batch) -> Result<(), StoreError> {
    if let Some(row) = store.get_after(batch, &FOLDERS, key(folder))? {
        batch.put(&FOLDERS, key(folder), &Row { is_chosen: true, ..row });
    }
    Ok(())
}

/// Whether a file's path below its closest imported folder has a name that file managers hide, or a bin.
pub fn is_hidden(store: &Store, file: &Path) -> Result<bool, StoreError> {
    let mut is_hidden = false;
    for (inner, folder) in file.ancestors().zip(file.ancestors().skip(1)) {
        let name = inner.file_name().unwrap_or_default().to_string_lossy();
        is_hidden |= name.starts_with('.') || horahora_import_readers::system_folder(&name).is_some();
        if store.get(&FOLDERS, key(folder))?.is_some() {
            return Ok(is_hidden);
        }
    }
    Ok(false)
}

/// Records an import. `named_by` is its request, if the user named the audience. Only that replaces an earlier choice.
pub fn record(
    store: &Store,
    folder: &ImportedFolder,
    named_by: Option<Cid>,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let last = store.get_after(batch, &FOLDERS, key(&folder.path))?;
    let kept = last.as_ref().map(|row| row.audience);
    let audience =
        kept.filter(|kept| named_by.is_none() && *kept != FileAudience::Unchosen).unwrap_or(folder.audience);
    let (earlier, was_kept_by_default) = match last.as_ref().filter(|row| row.named_by == named_by) {
        Some(repeated) => (repeated.earlier, repeated.was_kept_by_default),
        None => (Some(audience_at(store, &folder.path)?), is_kept_by_default(store, &folder.path)?),
    };
    batch.put(
        &FOLDERS,
        key(&folder.path),
        &Row {
            named_by,
            earlier,
            was_kept_by_default,
            is_superseded: false,
            is_forgotten: false,
            ..Row::new(folder.is_in_place, audience, last)
        },
    );
    if named_by.is_some() && audience.is_private() {
        for inner in inside(store, &folder.path)? {
            let audience = inner.audience.within(audience);
            let row = Row::new(inner.is_in_place, audience, store.get(&FOLDERS, key(&inner.path))?);
            batch.put(&FOLDERS, key(&inner.path), &row);
        }
    }
    Ok(())
}

/// The treatment of a folder's later files. `None` if it was never imported.
pub fn later_files(store: &Store, folder: &Path) -> Result<Option<LaterFiles>, StoreError> {
    Ok(store.get(&FOLDERS, key(folder))?.map(|row| row.later_files))
}

/// The same, but a folder whose import was removed has the treatment that the import around it gives its files.
pub fn later_files_in_force(store: &Store, folder: &Path) -> Result<Option<LaterFiles>, StoreError> {
    let Some(row) = store.get(&FOLDERS, key(folder))? else { return Ok(None) };
    let records = if row.is_removed { rows(store)? } else { Rows::new() };
    Ok(Some(match heir_of(&records, folder).map(|(_, heir)| heir.later_files) {
        Some(LaterFiles::Imported(audience)) => LaterFiles::Imported(audience.within(row.audience)),
        _ => row.later_files,
    }))
}

/// The caller holds the lock for changes.
pub fn set_later_files(
    store: &Store,
    folder: &Path,
    later_files: LaterFiles,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    if let Some(row) = store.get_after(batch, &FOLDERS, key(folder))? {
        batch.put(&FOLDERS, key(folder), &Row { later_files, is_removed: false, ..row });
    }
    Ok(())
}

/// Ends the import of a folder's later files, because its import was removed. The caller holds the lock for changes.
pub fn note_removal(store: &Store, folder: &Path, batch: &mut Batch) -> Result<(), StoreError> {
    let mut records = rows(store)?;
    let Some(row) = records.get_mut(folder) else { return Ok(()) };
    (row.later_files, row.is_removed) = (LaterFiles::Ignored, true);
    batch.put(&FOLDERS, key(folder), &*row);
    let Some((heir, _)) = heir_of(&records, folder) else { return Ok(()) };
    if let Some(scan) = store.get(&SCANS, key(heir))? {
        batch.put(&SCANS, key(heir), &LastScan { digest: None, ..scan });
    }
    // Files that only the removed import had allowed must pass the rules of the folder around it.
    for (file, row) in known::below(store, folder)? {
        if row.stage == Stage::Due && folder_of(&records, &file).is_some_and(|(owner, _)| owner == heir) {
            batch.put(&FILES, key(&file), &KnownFile { stage: Stage::New, ..row });
        }
    }
    Ok(())
}

/// Removes a folder and the question about its changed files from the list until it returns. Returns false, and changes nothing,
/// unless it was missing at its last scan.
pub fn forget(store: &Store, folder: &Path) -> Result<bool, StoreError> {
    let Some(last) = store.get(&SCANS, key(folder))?.filter(|last| last.is_missing) else { return Ok(false) };
    change_row(store, folder, |row| row.is_forgotten = true)?;
    let counts = Counts { asked: 0, ..last.counts };
    store.put(&SCANS, key(folder), &LastScan { counts, ..last })?;
    Ok(true)
}

/// Takes back the wider audience that a removed import gave to its folder.
pub fn revert(store: &Store, import: &Cid) -> Result<(), StoreError> {
    for (key, row) in store.readable(&FOLDERS)? {
        if let Some(earlier) = row.earlier.filter(|_| row.named_by == Some(*import)) {
            let audience = row.audience.within(earlier);
            store.put(&FOLDERS, &key, &Row { audience, named_by: None, earlier: None, ..row })?;
        }
    }
    Ok(())
}

/// Whether a folder was public before its last import.
pub fn was_public(store: &Store, folder: &Path) -> Result<bool, StoreError> {
    let earlier = store.get(&FOLDERS, key(folder))?.and_then(|row| row.earlier);
    Ok(matches!(earlier, Some(FileAudience::Everybody(_))))
}

/// Whether only a default kept a folder in the household before its last import.
pub fn was_kept_by_default(store: &Store, folder: &Path) -> Result<bool, StoreError> {
    Ok(store.get(&FOLDERS, key(folder))?.is_some_and(|row| row.was_kept_by_default))
}

fn is_kept_by_default(store: &Store, path: &Path) -> Result<bool, StoreError> {
    for folder in path.ancestors() {
        if store.get(&FOLDERS, key(folder))?.is_some_and(|row| row.is_chosen()) {
            return Ok(false);
        }
    }
    Ok(audience_at(store, path)? == FileAudience::Household)
}

/// Whether this request is the last import of a folder, and the user named its audience.
pub fn is_named_by(store: &Store, folder: &Path, request: &Cid) -> Result<bool, StoreError> {
    Ok(store.get(&FOLDERS, key(folder))?.is_some_and(|row| row.named_by == Some(*request)))
}

/// The video that a file was at its last import. A home video gets another ID when its file changes.
pub fn video_at(store: &Store, file: &Path) -> Result<Option<VideoId>, StoreError> {
    store.get(&PATHS, &path_key(file))
}

/// Whether a video was imported from these files before, and the last import around them left them in place.
pub fn is_source_in_place(store: &Store, video: &VideoId, files: &[PathBuf]) -> Result<bool, StoreError> {
    let Some(file) = files.first() else { return Ok(false) };
    for folder in file.ancestors() {
        if let Some(row) = store.get(&FOLDERS, key(folder))? {
            return Ok(row.is_in_place && video_at(store, file)?.as_ref() == Some(video));
        }
    }
    Ok(false)
}

/// The videos of all imported paths.
pub fn videos(store: &Store) -> Result<Vec<VideoId>, StoreError> {
    Ok(store.readable(&PATHS)?.into_iter().map(|(_, video)| video).collect())
}

pub fn set_video_at(file: &Path, video: &VideoId, batch: &mut Batch) {
    batch.put(&PATHS, &path_key(file), video);
    batch.remove(&ABANDONED, &abandoned_key(video));
}

/// Records that the import of a listed video was removed or has named it as missing. That lasts until it is listed again.
pub fn abandon(video: &VideoId, batch: &mut Batch) {
    batch.put(&ABANDONED, &abandoned_key(video), &true);
}

pub fn is_abandoned(store: &Store, video: &VideoId) -> Result<bool, StoreError> {
    Ok(store.get(&ABANDONED, &abandoned_key(video))?.is_some())
}

fn abandoned_key(video: &VideoId) -> Vec<u8> {
    [ABANDONED_PREFIX, video.as_str().as_bytes()].concat()
}

fn with_prefix(store: &Store, prefix: &[u8]) -> Result<Vec<ImportedFolder>, StoreError> {
    let folder = |(key, row): (Vec<u8>, Row)| ImportedFolder {
        path: path_of(&key),
        is_in_place: row.is_in_place,
        audience: row.audience,
    };
    Ok(store.scan(&FOLDERS, prefix, None, usize::MAX)?.into_iter().map(folder).collect())
}

fn rows(store: &Store) -> Result<Rows, StoreError> {
    Ok(store.readable(&FOLDERS)?.into_iter().map(|(key, row)| (path_of(&key), row)).collect())
}

fn change_row(store: &Store, folder: &Path, change: impl FnOnce(&mut Row)) -> Result<(), StoreError> {
    let _changing = store.changing();
    let Some(mut row) = store.get(&FOLDERS, key(folder))? else { return Ok(()) };
    change(&mut row);
    store.put(&FOLDERS, key(folder), &row)
}

/// The imported folder whose scans decide about a file.
fn folder_of<'a>(rows: &'a Rows, file: &Path) -> Option<(&'a PathBuf, &'a Row)> {
    let closest = closest_to(rows, file)?;
    heir_of(rows, closest.0).or(Some(closest))
}

/// The closest imported folder around a file.
fn closest_to<'a>(rows: &'a Rows, file: &Path) -> Option<(&'a PathBuf, &'a Row)> {
    file.ancestors().skip(1).find_map(|folder| rows.get_key_value(folder))
}

/// The closest record of a file, if only the node's default has given it its audience.
fn default_record<'a>(rows: &'a Rows, file: &Path) -> Option<&'a Row> {
    let mut records = file.ancestors().filter_map(|around| rows.get(around));
    let closest = records.next().filter(|row| !row.is_chosen())?;
    records.all(|around| !around.audience.is_private()).then_some(closest)
}

/// The folder that takes the later files of an inner one whose import was removed.
fn heir_of<'a>(rows: &'a Rows, folder: &Path) -> Option<(&'a PathBuf, &'a Row)> {
    let mut records = folder.ancestors().filter_map(|around| rows.get_key_value(around));
    let (path, row) = records.find(|(_, row)| !row.is_removed)?;
    (path != folder && matches!(row.later_files, LaterFiles::Imported(_))).then_some((path, row))
}

fn path_of(key: &[u8]) -> PathBuf {
    OsStr::from_bytes(key).into()
}

fn key(path: &Path) -> &[u8] {
    path.as_os_str().as_bytes()
}

fn path_key(file: &Path) -> Vec<u8> {
    blake3::hash(key(file)).as_bytes()[..PATH_KEY_BYTES].to_vec()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::{FileAudience::*, *};

    fn import(store: &Store, path: &str, audience: FileAudience, is_named: bool) {
        let folder = ImportedFolder { path: path.into(), is_in_place: true, audience };
        let mut batch = Batch::default();
        record(store, &folder, is_named.then(|| Cid::of(Codec::DagCbor, path.as_bytes())), &mut batch)
            .unwrap();
        store.write(batch).unwrap();
    }

    #[test]
    fn a_named_import_knows_whether_only_a_default_kept_its_folder() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let friends = Friends(Cid::of(Codec::DagCbor, b"friends"));
        import(&store, "/downloads", Household, false);
        import(&store, "/family", Household, true);
        import(&store, "/family/2019", Household, false);
        for (path, expected) in
            [("/downloads/songs", true), ("/downloads", true), ("/family/2019", false), ("/new", false)]
        {
            for _ in 0..2 {
                import(&store, path, friends, true);
                assert_eq!(was_kept_by_default(&store, Path::new(path)).unwrap(), expected, "{path}");
            }
        }
    }

    #[test]
    fn a_removed_import_leaves_no_wider_audience() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let friends = Friends(Cid::of(Codec::DagCbor, b"friends"));
        import(&store, "/family", Household, false);
        import(&store, "/diary", friends, false);
        for (path, named, expected) in [
            ("/family/trip", friends, Household),
            ("/family", friends, Household),
            ("/diary", OnlyMe, OnlyMe),
            ("/films", friends, friends),
        ] {
            import(&store, path, named, true);
            import(&store, path, named, true);
            revert(&store, &Cid::of(Codec::DagCbor, path.as_bytes())).unwrap();
            assert_eq!(audience_at(&store, Path::new(path)).unwrap(), expected, "{path}");
        }
    }

    #[test]
    fn the_files_of_a_removed_import_belong_to_the_import_around_it() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (outer, inner) = (Path::new("/videos"), Path::new("/videos/phone"));
        let file = inner.join("a.mp4");
        let change = |folder: &Path, later_files: Option<LaterFiles>| {
            let mut batch = Batch::default();
            match later_files {
                Some(later_files) => set_later_files(&store, folder, later_files, &mut batch).unwrap(),
                None => note_removal(&store, folder, &mut batch).unwrap(),
            }
            store.write(batch).unwrap();
            folder_of(&rows(&store).unwrap(), &file).unwrap().0.clone()
        };
        import(&store, "/videos", Household, true);
        import(&store, "/videos/phone", OnlyMe, true);
        store.put(&FILES, key(&file), &KnownFile { stage: Stage::Due, ..KnownFile::default() }).unwrap();
        assert_eq!(change(outer, Some(LaterFiles::Imported(Household))), inner);
        assert_eq!(change(inner, None), outer);
        assert_eq!(audience_at(&store, &file).unwrap(), OnlyMe);
        assert!(!is_due(&store, &file).unwrap());
        assert_eq!(change(inner, Some(LaterFiles::Ignored)), inner, "a choice to ignore the files stands");
        assert_eq!(change(inner, Some(LaterFiles::Imported(OnlyMe))), inner);
        assert_eq!(change(outer, None), inner);
    }

    #[test]
    fn changed_files_of_a_removed_card_count_as_not_stored_until_it_is_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let card = Path::new("/card");
        import(&store, "/card", Household, false);
        let counts = Counts { asked: 11, waiting: 1, ..Counts::default() };
        for (is_missing, before, after) in [(false, 12, 12), (true, 11, 0)] {
            store.put(&SCANS, key(card), &LastScan { is_missing, counts, ..LastScan::default() }).unwrap();
            assert_eq!(waiting_files(&store).unwrap(), before);
            assert_eq!(forget(&store, card).unwrap(), is_missing);
            assert_eq!(waiting_files(&store).unwrap(), after);
        }
    }

    #[test]
    fn the_closest_named_choice_counts() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let friends = Friends(Cid::of(Codec::DagCbor, b"friends"));
        let at = |path: &str| audience_at(&store, Path::new(path)).unwrap();
        import(&store, "/films/family/2019", Unchosen, false);
        import(&store, "/films/family", OnlyMe, true);
        import(&store, "/films", friends, true);
        assert_eq!(at("/films/family/2019/a.mp4"), OnlyMe);
        assert_eq!(at("/films/family-films/a.mp4"), friends);
        assert_eq!(at("/music/a.mp4"), Unchosen);

        import(&store, "/films/family", friends, false);
        assert_eq!(at("/films/family/a.mp4"), OnlyMe, "a default replaces no choice");
        import(&store, "/films/family/trip", friends, true);
        assert_eq!(at("/films/family/trip/a.mp4"), friends);
        import(&store, "/films", Household, true);
        assert_eq!([at("/films/family/trip/a.mp4"), at("/films/family/a.mp4")], [Household, OnlyMe]);
        assert_eq!(inside(&store, Path::new("/films/family")).unwrap().len(), 2);
    }
}
