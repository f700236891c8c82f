//! The log of this node's own decisions: all that neither feeds nor blobs bring back.
//!
//! The database stamps each change. This module writes the changes as encrypted batches beside the videos. Friends store these like
//! encrypted copies, and members store a snapshot ([`crate::peer_backup`]). A restore is the union of all batches that it finds.

use std::{fs, path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Result, ensure};
use horahora_ledger::catalogue::Catalogue;
use horahora_net::{Net, bootstrap};
use horahora_protocol::{Cid, Codec, NodeKey, Timestamp};
use horahora_storage::db::{Store, StoreError};
use horahora_system::{
    boxed,
    clock::{self, DailyWork},
    opaque::Opaque,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::{runtime::Handle, sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

mod batch;
mod entries;
pub(crate) mod files;
mod folder;
mod merge;
mod released;
pub(crate) mod rules;

pub use batch::{RecordBatch, complete};
pub(crate) use batch::{pad, seal};
pub use entries::{retain_local_entries, set_revisions};
pub use files::{AdaptSettings, note_adapted_files};
use folder::{BatchFolder, LOG, LOG_KEY, LogRow};
pub use folder::{INBOX, Logged};
pub(crate) use merge::is_recently_restored;
pub use merge::{ASKS_FRIENDS, ASKS_FRIENDS_KEY, StoppedNode};
pub use released::{open_backup, open_batches};

/// Time in which the rows of one action are collected.
const COLLECT_TIME: Duration = Duration::from_millis(200);
/// Interval in which the files with settings are compared, and a failed batch is repeated.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Number of restarts that are remembered.
const MAX_ADOPTED: usize = 16;

/// Handle to the log. Cheap to clone.
#[derive(Debug, Clone)]
pub struct DecisionLog(Opaque<Parts>);

#[derive(Debug)]
struct Parts {
    dir: PathBuf,
    key: Arc<NodeKey>,
    catalogue: Catalogue,
    net: Net,
    folder: BatchFolder,
    batches: watch::Sender<Arc<[Logged]>>,
    /// The files at the last batch. Held while the log changes.
    files: Mutex<files::Fingerprints>,
    restart: CancellationToken,
}

impl DecisionLog {
    /// Starts to write the log. `restart` is cancelled when another node has decisions that the database lacks.
    pub fn start(
        dir: PathBuf,
        key: Arc<NodeKey>,
        catalogue: Catalogue,
        net: Net,
        restart: CancellationToken,
        tasks: &Tasks,
    ) -> Result<Self, StoreError> {
        let folder = BatchFolder::of_log(&dir, key.node_id());
        let batches = watch::Sender::new(LogRow::read(&catalogue.store)?.batches.into());
        let parts = Parts { dir, key, catalogue, net, folder, batches, files: Mutex::default(), restart };
        let log = Self(Opaque::new(parts));
        tasks.keep("decisions", log.clone().run());
        Ok(log)
    }

    /// All batches, the oldest first, and their later changes.
    #[must_use]
    pub fn batches(&self) -> watch::Receiver<Arc<[Logged]>> {
        self.0.batches.subscribe()
    }

    /// The time up to which the log has all decisions.
    #[must_use]
    pub fn until(&self) -> Timestamp {
        self.0.batches.borrow().last().map(|batch| batch.until).unwrap_or_default()
    }

    /// Whether the settings, the cookies or the token may have changed since the last batch.
    #[must_use]
    pub fn has_unrecorded_files(&self) -> bool {
        self.0.files.try_lock().is_none_or(|known| *known != files::fingerprints(&self.0.dir))
    }

    /// Writes the changes so far.
    #[boxed]
    pub async fn record(&self) -> Result<()> {
        let parts = self.0.clone();
        spawn_blocking(move || parts.record()).await?
    }

    /// The file of a batch. If it is lost, a snapshot replaces the log.
    #[boxed]
    pub async fn read(&self, cid: Cid) -> Result<Vec<u8>> {
        let parts = self.0.clone();
        let read = move || {
            parts.folder.read(&cid).inspect_err(|_| {
                if parts.batches.borrow().iter().any(|batch| batch.blob.cid == cid) {
                    parts.folder.remove(&cid);
                    _ = parts.record();
                }
            })
        };
        spawn_blocking(read).await?
    }

    /// All decisions as one batch, with the entries of small groups only. `is_only_copy` if no friend takes the log. This blocks.
    pub(crate) fn snapshot(&self, is_only_copy: bool) -> Result<RecordBatch> {
        let Parts { dir, catalogue, .. } = &*self.0;
        let decisions = catalogue.store.decisions();
        files::note(dir, &catalogue.store)?;
        let until = decisions.latest().change;
        let small_groups =
            entries::small_groups(&catalogue.store, is_only_copy.then(|| catalogue.groups().local()))?;
        let mut batch = RecordBatch::new(clock::now(), decisions.all_with_entries_of(&small_groups)?);
        files::fill(dir, &mut batch.records);
        batch.until = until;
        batch.snapshot_at = decisions.snapshot_at()?.unwrap_or_default();
        Ok(batch)
    }

    /// Saves records from another node for the next start, if the database lacks any. Returns whether it did.
    ///
    /// # Errors
    /// While a member has frozen this node's key, because a thief may have written them.
    #[boxed]
    pub async fn adopt(&self, batch: RecordBatch) -> Result<bool> {
        let Parts { catalogue, net, .. } = &*self.0;
        let store = catalogue.store.clone();
        let find_news = move || -> Result<_> {
            let has_news =
                merge::has_later_rows(&store, &batch)? || entries::has_unknown(&store, &batch.records)?;
            Ok(has_news.then_some(batch))
        };
        let Some(batch) = spawn_blocking(find_news).await?? else { return Ok(false) };
        let mut members = catalogue.groups().fellows();
        members.retain(|node| catalogue.groups().is_fellow(node));
        ensure!(
            !bootstrap::is_frozen_at_any(net, &members).await,
            "a friend has frozen the key of this node"
        );
        let parts = self.0.clone();
        spawn_blocking(move || parts.adopt(&batch)).await?
    }

    /// Restarts the node, so that it applies the adopted records. This never returns.
    pub async fn restart(&self) {
        tracing::warn!(
            "another node has decisions of this one that its database lacks; restarting to add them"
        );
        self.0.restart.cancel();
        std::future::pending().await
    }

    async fn run(self) {
        let Parts { dir, catalogue, files, .. } = &*self.0;
        let mut changes = catalogue.store.decisions().changes();
        let mut daily_work = DailyWork::default();
        let mut written = None::<Timestamp>;
        let mut busy_ms = 0;
        let mut has_failed = false;
        loop {
            let until = self.until();
            let files_changed = async {
                if has_failed {
                    return sleep(CHECK_INTERVAL).await;
                }
                while !self.has_unrecorded_files() {
                    sleep(CHECK_INTERVAL).await;
                }
            };
            tokio::select! {
                biased;
                () = daily_work.due() => {}
                _ = changes.wait_for(|latest| latest.change > until), if !has_failed => {}
                () = files_changed => {}
            }
            let age_ms = || written.map_or(u64::MAX, |at| clock::steady().ms_since(at));
            let rest = |pause_ms: u64| sleep(Duration::from_millis(pause_ms.saturating_sub(age_ms())));
            let urgent = async {
                let has_urgent_files =
                    || files.try_lock().is_some_and(|known| files::has_urgent_change(dir, &known));
                let files_changed = async {
                    while !has_urgent_files() {
                        sleep(CHECK_INTERVAL).await;
                    }
                };
                tokio::select! {
                    _ = changes.wait_for(|latest| latest.urgent > until) => {}
                    () = files_changed => {}
                }
                rest(rules::MAX_URGENT_PAUSE_MS).await;
            };
            tokio::select! {
                () = rest(rules::pause_ms(busy_ms)) => {}
                () = urgent => {}
            }
            sleep(COLLECT_TIME).await;
            busy_ms = rules::busy_ms(busy_ms, age_ms());
            let result = self.record().await;
            if let (Err(error), false) = (&result, has_failed) {
                tracing::warn!("could not write the log of decisions; the node tries again: {error:#}");
            }
            has_failed = result.is_err();
            written = Some(clock::steady());
        }
    }
}

impl Parts {
    fn record(&self) -> Result<()> {
        let store = &self.catalogue.store;
        let mut known_files = self.files.lock();
        ensure!(!self.catalogue.blobs().is_disk_missing(), "the disk with this node's videos is missing");
        let is_urgent = files::has_urgent_change(&self.dir, &known_files);
        *known_files = files::fingerprints(&self.dir);
        files::note(&self.dir, store)?;
        if is_urgent {
            store.decisions().hurry();
        }
        let mut row = LogRow::read(store)?;
        let until = store.decisions().latest().change;
        let (mut records, mut rows) = store.decisions().unrecorded()?;
        let stored = self.folder.list();
        let is_intact = row.batches.iter().all(|batch| stored.contains(&batch.blob.cid));
        let mut before = row.batches.last().copied().filter(|_| is_intact);
        if records.is_empty() && before.is_some_and(|last| last.until >= until) {
            self.batches.send_if_modified(|known| {
                std::mem::replace(known, row.batches.as_slice().into())[..] != row.batches[..]
            });
            return Ok(());
        }
        let age_ms = clock::now().ms_since(row.began);
        let snapshot_bytes =
            row.batches.iter().take(row.snapshot_batches).map(|batch| batch.blob.bytes).sum();
        let later_batches = row.batches.len().saturating_sub(row.snapshot_batches);
        if before.is_none() || rules::is_snapshot_due(snapshot_bytes, later_batches, age_ms) {
            if row.began.0 > 0 && age_ms >= rules::SNAPSHOT_INTERVAL_MS {
                self.remove_released_copies();
            }
            row.start_over();
            row.began = clock::now();
            records = store.decisions().all()?;
            before = None;
        }
        files::fill(&self.dir, &mut records);
        // After a power cut, the log must not be ahead of the database.
        sync(store)?;
        let snapshot_at = store.decisions().snapshot_at()?.unwrap_or_default();
        let parts = batch::split(records);
        let last = parts.len() - 1;
        for (number, records) in parts.into_iter().enumerate() {
            // The clock may have been set back.
            row.written = clock::now().max(row.written.plus_ms(1)).max(until);
            let mut batch = RecordBatch::new(row.written, records);
            batch.previous = row.batches.last().map(|batch| batch.blob.cid);
            batch.until =
                if number == last { until } else { before.map(|last| last.until).unwrap_or_default() };
            batch.snapshot_at = if number == last { snapshot_at } else { Timestamp::default() };
            row.batches.push(Logged { blob: self.folder.write(&self.key, &batch)?, until: batch.until });
        }
        if before.is_none() {
            row.snapshot_batches = row.batches.len();
        }
        std::mem::take(&mut row.obsolete).iter().for_each(|cid| self.folder.remove(cid));
        rows.put(&LOG, LOG_KEY, &row);
        store.write(rows)?;
        sync(store)?;
        self.batches.send_replace(row.batches.into());
        Ok(())
    }

    fn adopt(&self, batch: &RecordBatch) -> Result<bool> {
        let store = &self.catalogue.store;
        let _changing = self.files.lock();
        let mut row = LogRow::read(store)?;
        let content = Cid::of(Codec::Raw, &batch.pack()?);
        // An entry that cannot be applied must not restart the node again and again.
        if row.adopted.contains(&content) {
            return Ok(false);
        }
        BatchFolder::inbox(&self.dir).write(&self.key, batch)?;
        row.adopted.insert(0, content);
        row.adopted.truncate(MAX_ADOPTED);
        store.put(&LOG, LOG_KEY, &row)?;
        sync(store).map(|()| true)
    }

    /// They have the paths of videos that were deleted since.
    fn remove_released_copies(&self) {
        for name in ["folders", "budgets"] {
            _ = fs::remove_file(self.catalogue.blobs().dir().join(format!("{name}-{}", self.key.node_id())));
        }
    }
}

/// For a thread that may block.
fn sync(store: &Store) -> Result<()> {
    Ok(Handle::current().block_on(store.durable())?)
}
