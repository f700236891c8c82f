//! Database: typed tables over sled. No other module uses sled.
//!
//! A [`Batch`] changes any number of tables in one transaction. Before the node promises something to the outside that
//! depends on a batch, [`Store::durable`] must have returned: sled's own flush does not call fsync.

use std::{
    collections::{BTreeMap, BTreeSet},
    marker::PhantomData,
    path::Path,
    sync::Arc,
    thread,
    time::Duration,
};

use horahora_protocol::step_limit::StepLimit;
use horahora_system::{boxed, tasks::spawn_blocking};
use parking_lot::{Mutex, MutexGuard, RwLock};
use serde::{Serialize, de::DeserializeOwned};
use sled::Tree;
use thiserror::Error;
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    sync::watch,
    task::block_in_place,
};
use tokio_util::sync::CancellationToken;

mod backup;
mod changes;
mod commit;
mod decisions;
mod engine;
mod flusher;
mod indexes;
mod job_counts;
mod migrate;
mod record;
mod revision;
mod row_cache;
mod stamps;
mod trees;

pub use changes::Changes;
use changes::Follower;
pub use decisions::{Decisions, MAX_COUNTED_CHANGES, MAX_SNAPSHOT_ENTRY_BYTES};
use horahora_system::{disk, opaque::Opaque};
pub use record::Record;
pub use stamps::{Latest, RowId, row_id};
pub use trees::{Origin, Pace};
use trees::{TREES, index_of};

/// Whether the database was restored from a backup and the node has not started since. Stored under [`RESTORED_KEY`].
pub const RESTORED: Table<bool> = Table::named("meta");

/// Key of the only row of [`RESTORED`].
pub const RESTORED_KEY: &[u8] = b"restored";

/// Version of the database schema. Newer databases are refused, older ones are migrated.
const SCHEMA: u64 = 10;
/// Tables that decide who is logged in, and with which role.
const ACCESS_TABLES: [usize; 3] = [index_of("people"), index_of("sessions"), index_of("tokens")];
/// Delay between attempts to lock the data folder, and their number: 3 s in total.
const RETRY: Duration = Duration::from_millis(100);
const ATTEMPTS: u32 = 30;
/// Number of records up to which a scan hardly changes the cache.
const SHORT_SCAN: usize = 50;
/// Maximum number of records on a page of [`Store::pages`].
const MAX_PAGE: StepLimit = StepLimit::new("database page", 1_000, 2..=8);
/// Tables with video ids as keys whose content is shown in video lists.
const VIDEO_TABLES: [usize; 10] = [
    index_of("adult_decisions"),
    index_of("adult_marks"),
    index_of("audiences"),
    index_of("file_places"),
    index_of("videos"),
    index_of("listed_files"),
    index_of("tallies"),
    index_of("site_counts"),
    index_of("dropped"),
    index_of("sole_viewers"),
];
/// Tables that decide which texts of a video are searched. Their keys are a video's id, or begin with it and a zero.
const TEXT_TABLES: [usize; 4] =
    [index_of("videos"), index_of("said"), index_of("hidden_posts"), index_of("dropped")];
/// One row of this table decides who sees all videos of a group.
const GROUP_VIEWERS_TABLE: usize = index_of("group_viewers");
const HOLDINGS_TABLE: usize = index_of("holdings");
/// Tables that decide which captures need an encrypted copy.
const CAPTURE_TABLES: [usize; 6] = [
    index_of("kept"),
    index_of("captures"),
    HOLDINGS_TABLE,
    index_of("dropped"),
    index_of("file_places"),
    index_of("file_versions"),
];

/// Reason why a database operation failed.
#[derive(Debug, Error)]
pub enum StoreError {
    /// Another process has the database open.
    #[error("the data folder is in use by another horahora process; stop it first")]
    InUse,
    /// The database was written by a later version.
    #[error("the data folder was written by a later version (schema {0}); update Horahora")]
    TooNew(u64),
    /// A record does not match the type of its table.
    #[error("a record of the table “{table}” is damaged; stop the node and run `horahora rebuild`")]
    Damaged { table: &'static str },
    /// The disk or the database failed.
    #[error("the database failed: {0}")]
    Sled(sled::Error),
    #[error("the disk failed: {0}")]
    Io(#[from] std::io::Error),
}

impl From<sled::Error> for StoreError {
    fn from(error: sled::Error) -> Self {
        match error {
            sled::Error::Io(error) => Self::Io(error),
            error => Self::Sled(error),
        }
    }
}

impl StoreError {
    /// Whether the failure only means that the disk is full.
    #[must_use]
    pub fn disk_is_full(&self) -> bool {
        disk::is_full(self)
    }
}

/// Table with byte keys and values of type `V`. A [`Batch`] can only change it if it is `WRITABLE`.
#[derive(Debug)]
pub struct Table<V, const WRITABLE: bool = true> {
    index: usize,
    value: PhantomData<fn() -> V>,
}

impl<V, const W: bool> Table<V, W> {
    /// Returns the table with this name in `TREES`.
    pub const fn named(name: &str) -> Self {
        Self { index: index_of(name), value: PhantomData }
    }

    /// Name of the table on disk.
    #[must_use]
    pub fn name(&self) -> &'static str {
        TREES[self.index].0
    }
}

/// Records with their keys.
pub type Rows<V> = Vec<(Vec<u8>, V)>;

type RowVisitor<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), StoreError> + 'a;

/// Changes that are written together. If a record is changed twice, the later change counts.
#[derive(Debug, Default)]
#[must_use]
pub struct Batch(BTreeMap<(usize, Vec<u8>), Option<Vec<u8>>>);

impl Batch {
    pub fn put<V: Serialize>(&mut self, table: &Table<V>, key: &[u8], value: &V) {
        let bytes = serde_ipld_dagcbor::to_vec(value).expect("rows have a DAG-CBOR form");
        self.0.insert((table.index, key.to_vec()), Some(bytes));
    }

    /// Number of changed records.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn remove<V>(&mut self, table: &Table<V>, key: &[u8]) {
        self.0.insert((table.index, key.to_vec()), None);
    }

    /// The changed tables, in order.
    fn tables(&self) -> Vec<usize> {
        let mut tables: Vec<usize> = self.0.keys().map(|(table, _)| *table).collect();
        tables.dedup();
        tables
    }
}

/// Handle to the open database. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Store {
    db: Opaque<sled::Db>,
    trees: Opaque<Vec<Tree>>,
    commits: Opaque<commit::Commits>,
    flusher: Opaque<flusher::Flusher>,
    /// Changes that wait for the next write.
    deferred: Arc<Mutex<Batch>>,
    changing: Arc<Mutex<()>>,
    /// Locked for writing by a backup and for reading by every write.
    quiet: Arc<RwLock<()>>,
    videos: Changes,
    texts: Changes,
    holdings: Changes,
    captures: Changes,
    followers: Arc<Mutex<Vec<Follower>>>,
    writes: revision::WriteCounter,
    /// Cancelled once a write has failed.
    failed: CancellationToken,
    /// Notifies after each write to [`ACCESS_TABLES`].
    access: watch::Sender<()>,
    stamper: Arc<stamps::Stamper>,
    job_counts: Arc<job_counts::JobCounts>,
    max_pace: Pace,
    /// Tables with at least one unreadable record.
    damaged: Arc<Mutex<BTreeSet<&'static str>>>,
}

impl Store {
    /// Opens or creates the database in `dir`. Retries for a moment if it is locked: a child process that the previous
    /// holder has just forked keeps the lock until it executes another program.
    ///
    /// # Errors
    /// When another process uses the database, a later version wrote it, or the disk fails.
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        let mut tries = 0;
        let db = loop {
            match engine::open(dir) {
                Err(sled::Error::Io(io)) if io.kind() == std::io::ErrorKind::WouldBlock => {
                    tries += 1;
                    if tries > ATTEMPTS {
                        return Err(StoreError::InUse);
                    }
                    thread::sleep(RETRY);
                }
                opened => break opened?,
            }
        };
        let trees = TREES.iter().map(|(name, _)| db.open_tree(name)).collect::<Result<Vec<_>, _>>()?;
        let commits = commit::Commits::open(&db, &trees)?;
        let flusher =
            flusher::Flusher::start(db.clone(), engine::Files::of(dir)?, Arc::new(engine::Files::of(dir)?))?;
        // After a crash of the process, the recovered records may not be synced.
        flusher.note_change();
        let store = Self {
            flusher: Opaque::new(flusher),
            deferred: Arc::default(),
            stamper: Arc::new(stamps::Stamper::open(&trees)),
            db: Opaque::new(db),
            trees: Opaque::new(trees),
            commits: Opaque::new(commits),
            changing: Arc::default(),
            quiet: Arc::default(),
            videos: Changes::default(),
            texts: Changes::default(),
            holdings: Changes::default(),
            captures: Changes::default(),
            followers: Arc::default(),
            job_counts: Arc::default(),
            writes: revision::WriteCounter::default(),
            access: watch::Sender::new(()),
            max_pace: Pace::Urgent,
            failed: CancellationToken::new(),
            damaged: Arc::default(),
        };
        let schema: Table<u64> = Table::named("meta");
        match store.get(&schema, b"schema")? {
            Some(SCHEMA) => {}
            Some(newer) if newer > SCHEMA => return Err(StoreError::TooNew(newer)),
            Some(older) => {
                migrate::keep_old(&store, dir)?;
                migrate::from(&store, older)?;
                // The migration reads records of the old form on purpose, so they do not count as damaged.
                store.damaged.lock().clear();
            }
            None => store.put(&schema, b"schema", &SCHEMA)?,
        }
        Ok(store)
    }

    /// Lock for rows that several tasks change (videos, requests, jobs). Hold it from reading a row until the result is
    /// written. Otherwise one of two writers overwrites the changes of the other.
    pub fn changing(&self) -> MutexGuard<'_, ()> {
        self.changing.try_lock().unwrap_or_else(|| blocking_wait(|| self.changing.lock()))
    }

    pub fn get<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
        key: &[u8],
    ) -> Result<Option<V>, StoreError> {
        self.get_encoded(table.index, key)?.map(|bytes| self.read(table, &bytes)).transpose()
    }

    fn get_encoded(&self, table: usize, key: &[u8]) -> sled::Result<Option<sled::IVec>> {
        self.commits.get(&self.trees, table, key)
    }

    /// Reads one record as it will be once `batch` is written.
    pub fn get_after<V: DeserializeOwned, const W: bool>(
        &self,
        batch: &Batch,
        table: &Table<V, W>,
        key: &[u8],
    ) -> Result<Option<V>, StoreError> {
        match batch.0.get(&(table.index, key.to_vec())) {
            Some(changed) => changed.as_ref().map(|bytes| self.read(table, bytes)).transpose(),
            None => self.get(table, key),
        }
    }

    /// Returns up to `limit` records in key order, whose keys start with `prefix` and are greater than `after`.
    pub fn scan<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Rows<V>, StoreError> {
        let mut rows = Vec::new();
        self.visit(table.index, prefix, after, limit, &mut |key, bytes| {
            rows.push((key.to_vec(), self.read(table, bytes)?));
            Ok(())
        })?;
        Ok(rows)
    }

    /// Returns all records whose keys start with `prefix`, as they will be once `batch` is written.
    pub fn scan_after<V: DeserializeOwned, const W: bool>(
        &self,
        batch: &Batch,
        table: &Table<V, W>,
        prefix: &[u8],
    ) -> Result<Rows<V>, StoreError> {
        let mut rows: BTreeMap<_, _> = self.scan(table, prefix, None, usize::MAX)?.into_iter().collect();
        let changes = batch.0.range((table.index, prefix.to_vec())..);
        for ((_, key), bytes) in
            changes.take_while(|((index, key), _)| *index == table.index && key.starts_with(prefix))
        {
            match bytes {
                Some(bytes) => rows.insert(key.clone(), self.read(table, bytes)?),
                None => rows.remove(key),
            };
        }
        Ok(rows.into_iter().collect())
    }

    /// Removes those changes from a batch that would leave their records as they are.
    pub fn drop_unchanged(&self, batch: &mut Batch) -> Result<(), StoreError> {
        for ((table, key), bytes) in std::mem::take(&mut batch.0) {
            if self.get_encoded(table, &key)?.as_deref() != bytes.as_deref() {
                batch.0.insert((table, key), bytes);
            }
        }
        Ok(())
    }

    /// The part of a scan that is the same for all types of rows.
    fn visit(
        &self,
        table: usize,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        visitor: &mut RowVisitor<'_>,
    ) -> Result<(), StoreError> {
        use std::ops::Bound::{Excluded, Included, Unbounded};
        if self.commits.is_empty(&self.trees, table) {
            return Ok(());
        }
        let start = after.map_or(Included(prefix), Excluded);
        let items = self.commits.items(self.trees[table].range::<&[u8], _>((start, Unbounded)));
        for (number, item) in items.take(limit).enumerate() {
            let (key, bytes) = item?;
            if !key.starts_with(prefix) {
                break;
            }
            if number >= SHORT_SCAN {
                engine::count_access(&self.trees[table], &key)?;
            }
            visitor(&key, &bytes)?;
        }
        Ok(())
    }

    /// Reads the records whose keys start with `prefix` in pages of up to `limit`, so that a large table is never in memory.
    pub fn pages<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
        prefix: &[u8],
        limit: usize,
    ) -> impl Iterator<Item = Result<Rows<V>, StoreError>> {
        let (mut after, limit) = (None::<Vec<u8>>, limit.min(MAX_PAGE.get()));
        std::iter::from_fn(move || {
            let page = self.scan(table, prefix, after.as_deref(), limit);
            if let Ok(page) = &page {
                after = Some(page.last()?.0.clone());
            }
            Some(page)
        })
    }

    /// Returns all readable records of a table.
    pub fn readable<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
    ) -> Result<Rows<V>, StoreError> {
        let keys = self.keys(table, None, usize::MAX)?.into_iter();
        let read = |key: Vec<u8>| if_readable(self.get(table, &key)).map(|row| row.map(|row| (key, row)));
        keys.filter_map(|key| read(key).transpose()).collect()
    }

    /// Returns the first and the last records whose keys start with `prefix`, up to `limit` of each, in key order.
    pub fn ends<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
        prefix: &[u8],
        limit: usize,
    ) -> Result<Rows<V>, StoreError> {
        let mut found = self.scan(table, prefix, None, limit)?;
        let Some((after, _)) = found.last().filter(|_| found.len() == limit) else { return Ok(found) };
        let after = after.clone();
        let mut last = Vec::new();
        for item in self.commits.items(self.trees[table.index].scan_prefix(prefix).rev()).take(limit) {
            let (key, bytes) = item?;
            if *key <= *after {
                break;
            }
            last.push((key.to_vec(), self.read(table, &bytes)?));
        }
        found.extend(last.into_iter().rev());
        Ok(found)
    }

    /// Returns up to `limit` keys of a table that are greater than `after`, in order.
    pub fn keys<V, const W: bool>(
        &self,
        table: &Table<V, W>,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut keys = Vec::new();
        self.visit(table.index, b"", after, limit, &mut |key, _| {
            keys.push(key.to_vec());
            Ok(())
        })?;
        Ok(keys)
    }

    pub fn put<V: Serialize>(&self, table: &Table<V>, key: &[u8], value: &V) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.put(table, key, value);
        self.write(batch)
    }

    pub fn remove<V>(&self, table: &Table<V>, key: &[u8]) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.remove(table, key);
        self.write(batch)
    }

    /// Keeps changes in memory until something else is written, so that they do not wake the disk. A crash loses them, and only
    /// [`Store::get_deferred`] sees them.
    pub fn defer(&self, mut batch: Batch) {
        self.deferred.lock().0.append(&mut batch.0);
    }

    /// Reads a record that may have a deferred change.
    pub fn get_deferred<V: DeserializeOwned>(
        &self,
        table: &Table<V>,
        key: &[u8],
    ) -> Result<Option<V>, StoreError> {
        self.get_after(&self.deferred.lock(), table, key)
    }

    pub fn write_deferred(&self) -> Result<(), StoreError> {
        let batch = std::mem::take(&mut *self.deferred.lock());
        self.derived().write(batch)
    }

    /// Writes all changes of `batch` in one transaction, together with the resulting changes of indexes.
    pub fn write(&self, batch: Batch) -> Result<(), StoreError> {
        self.commit(batch, Some(self.max_pace), flusher::Flusher::note_change)
    }

    /// The same for rows that count the progress of a job, such as one per segment. A crash can lose those of the last second.
    /// In return, they do not wait for the disk one by one.
    pub fn write_progress(&self, batch: Batch) -> Result<(), StoreError> {
        self.commit(batch, Some(self.max_pace), flusher::Flusher::note_minor_change)
    }

    /// Without a pace, the batch has its own stamps.
    fn commit(
        &self,
        mut batch: Batch,
        pace: Option<Pace>,
        note: fn(&flusher::Flusher),
    ) -> Result<(), StoreError> {
        // A backup of a large database takes long.
        let _writing = self.quiet.try_read().unwrap_or_else(|| blocking_wait(|| self.quiet.read()));
        if batch.0.is_empty() {
            return Ok(());
        }
        let deferred = std::mem::take(&mut self.deferred.lock().0);
        let prepare = |batch: &mut Batch| {
            let change = pace.map(|pace| self.stamper.stamp(&self.trees, batch, pace)).transpose()?;
            for (key, value) in deferred {
                batch.0.entry(key).or_insert(value);
            }
            self.job_counts.note(&self.trees, batch)?;
            Ok(change.flatten())
        };
        let written = self.commits.write(&self.trees, &mut batch, prepare, |change| {
            note(&self.flusher);
            if let Some(Some((at, pace))) = change {
                self.stamper.publish(*at, *pace);
            }
        });
        written.map_err(|error| self.mark_failed(error.into()))?;
        self.writes.note(&batch);
        let changed = batch.tables();
        if changed.iter().any(|index| ACCESS_TABLES.contains(index)) {
            self.access.send_replace(());
        }
        if changed.contains(&GROUP_VIEWERS_TABLE) {
            for changes in [&self.videos, &self.texts] {
                changes.add(self.trees[index_of("videos")].iter().keys().flatten().map(|key| key.to_vec()));
            }
        }
        let texts = batch.0.keys().filter(|(index, _)| TEXT_TABLES.contains(index));
        self.texts.add(texts.map(|(_, key)| key.iter().copied().take_while(|byte| *byte != 0).collect()));
        let holdings = batch.0.keys().filter(|(index, _)| *index == HOLDINGS_TABLE);
        self.holdings.add(holdings.map(|(_, key)| key.clone()));
        let captures = batch.0.keys().filter(|(index, _)| CAPTURE_TABLES.contains(index));
        self.captures.add(captures.map(|(_, key)| key.clone()));
        self.followers.lock().iter().for_each(|follower| follower.note(&batch));
        let videos = batch.0.into_keys().filter(|(index, _)| VIDEO_TABLES.contains(index));
        self.videos.add(videos.map(|(_, key)| key));
        Ok(())
    }

    /// Records the keys that are written to these tables. Each key gets a first byte: the place of its table in this list.
    #[must_use]
    pub fn follow(&self, tables: &[&str]) -> Changes {
        let follower = Follower {
            tables: tables.iter().map(|name| index_of(name)).collect(),
            changes: Changes::default(),
        };
        follower.changes.follow();
        self.followers.lock().push(follower.clone());
        follower.changes
    }

    /// A number that grows with every write that can change a figure about the archive.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.writes.get()
    }

    /// Ids of videos whose data in lists has changed.
    #[must_use]
    pub fn changed_videos(&self) -> &Changes {
        &self.videos
    }

    /// Ids of videos whose texts may have changed.
    #[must_use]
    pub fn changed_texts(&self) -> &Changes {
        &self.texts
    }

    /// Addresses of manifests whose stored part has changed.
    #[must_use]
    pub fn changed_holdings(&self) -> &Changes {
        &self.holdings
    }

    /// Keys of captures, manifests and videos whose groups, stored parts or files have changed.
    #[must_use]
    pub fn changed_captures(&self) -> &Changes {
        &self.captures
    }

    /// Notifies when an account, a session or a token changes.
    #[must_use]
    pub fn changed_access(&self) -> watch::Receiver<()> {
        self.access.subscribe()
    }

    /// The node's own decisions.
    #[must_use]
    pub fn decisions(&self) -> Decisions<'_> {
        Decisions(self)
    }

    /// A handle whose changes are derived or guessed, and never count as decisions.
    #[must_use]
    pub fn derived(&self) -> Self {
        self.paced(Pace::Derived)
    }

    /// A handle whose changes have at most this pace.
    #[must_use]
    pub fn paced(&self, max_pace: Pace) -> Self {
        Self { max_pace: max_pace.min(self.max_pace), ..self.clone() }
    }

    /// Waits until everything written so far would survive a crash and a power cut.
    #[boxed]
    pub async fn durable(&self) -> Result<(), StoreError> {
        let Some(changes) = self.flusher.unsynced() else { return Ok(()) };
        let flusher = self.flusher.clone();
        // Not `flush_async`: it waits in the same few threads that sled writes with, so seven calls at once would wait
        // for writes that never begin.
        let synced = spawn_blocking(move || flusher.sync(changes));
        synced.await.map_err(std::io::Error::other)?.map_err(|error| self.mark_failed(error))
    }

    /// Token that is cancelled once a write has failed. sled then refuses all later writes until it is reopened. Stored data
    /// can still be read.
    #[must_use]
    pub fn failed(&self) -> CancellationToken {
        self.failed.clone()
    }

    fn mark_failed(&self, error: StoreError) -> StoreError {
        self.failed.cancel();
        error
    }

    // Not inlined, so that higher crates reuse the decoder of a row.
    #[inline(never)]
    fn read<V: DeserializeOwned, const W: bool>(
        &self,
        table: &Table<V, W>,
        bytes: &[u8],
    ) -> Result<V, StoreError> {
        serde_ipld_dagcbor::from_slice(bytes).map_err(|_| self.mark_damaged(table.name()))
    }

    fn mark_damaged(&self, table: &'static str) -> StoreError {
        if self.damaged.lock().insert(table) {
            tracing::error!(table, "a database record is damaged; stop the node and run `horahora rebuild`");
        }
        StoreError::Damaged { table }
    }

    /// Tables in which an unreadable record was found since the start.
    #[must_use]
    pub fn damaged(&self) -> Vec<&'static str> {
        self.damaged.lock().iter().copied().collect()
    }
}

/// Runs a blocking wait or a long read without blocking other tasks on this runtime thread.
pub fn blocking_wait<T>(wait: impl FnOnce() -> T) -> T {
    let many = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    if Handle::try_current().is_ok_and(many) { block_in_place(wait) } else { wait() }
}

/// Treats a damaged record as absent, where it must not stop the others. The health page reports the damage.
pub fn if_readable<T>(found: Result<Option<T>, StoreError>) -> Result<Option<T>, StoreError> {
    match found {
        Err(StoreError::Damaged { .. }) => Ok(None),
        found => found,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_of_a_later_version_is_refused() {
        // An older program drops unknown fields whenever it writes a row.
        assert_eq!((SCHEMA, TREES.len()), (10, 147), "increase the schema version for a new table or field");
        let dir = tempfile::tempdir().unwrap();
        let schema: Table<u64> = Table::named("meta");
        let mut batch = Batch::default();
        batch.put(&schema, b"schema", &(SCHEMA + 1));
        Store::open(dir.path()).unwrap().write(batch).unwrap();
        assert!(matches!(Store::open(dir.path()), Err(StoreError::TooNew(_))));
    }

    #[test]
    fn a_full_disk_is_recognised_in_the_first_and_later_errors_of_sled() {
        let full = sled::Error::Io(std::io::ErrorKind::StorageFull.into());
        let later = full.clone();
        assert!(StoreError::from(full).disk_is_full() && StoreError::from(later).disk_is_full());
        assert!(!StoreError::from(sled::Error::Unsupported(String::new())).disk_is_full());
    }

    #[test]
    fn a_damaged_record_is_reported_and_the_others_stay_readable() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (text, number): (Table<String>, Table<u64>) = (Table::named("jobs"), Table::named("jobs"));
        let mut batch = Batch::default();
        batch.put(&text, b"damaged", &"no number".to_owned());
        batch.put(&number, b"whole", &7);
        store.write(batch).unwrap();
        assert!(store.damaged().is_empty());
        assert!(matches!(store.get(&number, b"damaged"), Err(StoreError::Damaged { table: "jobs" })));
        assert_eq!(if_readable(store.get(&number, b"damaged")).unwrap(), None);
        assert_eq!(if_readable(store.get(&number, b"whole")).unwrap(), Some(7));
        assert_eq!(store.damaged(), ["jobs"]);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn many_callers_can_wait_for_the_disk_at_once() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let (store, table) = (&store, &Table::<u64>::named("meta"));
        let write = |number: u64| async move {
            let mut batch = Batch::default();
            batch.put(table, &number.to_be_bytes(), &number);
            store.write(batch)?;
            store.durable().await
        };
        for _round in 0..20 {
            futures::future::try_join_all((0..64).map(write)).await.unwrap();
        }
    }
}
