//! The garbage collector: deletes blobs that nothing on this node needs any more.
//!
//! A blob is needed as long as it is named by one of these roots, or by a manifest that a root names:
//!
//! - captures: their start, their draft, and every revision of their manifest. A deletion ignores the manifests of deleted videos
//! - the hidden copies of void captures, and the manifests that a rebuild could not place
//! - videos from a CAR file whose capture is not published yet
//! - segments of renditions that are being encoded
//! - renditions from other members that are not in a manifest yet
//! - this node's own feeds
//! - the journals of unfinished jobs, whose blobs are not in the database yet
//!
//! The collector does not examine every blob. Candidates come from five modules:
//!
//! - `videos`: the blobs of deleted videos
//! - `recalled`: the blobs of captures that their author took back
//! - `restored`: the same blobs if a restore has brought them back; checked at each start and after each scrub
//! - `ended_work`: the journals of jobs that are over, at each start and once a day
//! - `strays`: media files that no block links, for example after a power cut; checked after each scrub
//!
//! A manifest is only read if the row of its capture in `capture_blobs` does not rule out all candidates.
//!
//! Jobs write blobs all the time, and may write a candidate again. The roots are therefore read twice. After the first
//! pass, unneeded candidates are marked for deletion: they count as absent, and writing one again removes the mark. Then
//! the journals and all rows that changed meanwhile are read. Blobs that are still marked and not needed are deleted.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
};

use horahora_ledger::{
    catalogue::{
        Catalogue,
        capture_blobs::{CaptureBlobs, Prefix, prefix},
    },
    feeds::Feeds,
    unplaced, void_captures,
};
use horahora_protocol::VideoId;
use horahora_protocol::{
    Cid, Codec,
    manifest::{Manifest, Rendition},
};
use horahora_storage::blobs::packs::PackId;
use horahora_storage::{
    blobs::{Blobs, journal},
    db::{Batch, Store, StoreError},
    tables::{CAPTURES, RENDERED, SEGMENTS, SHARED_VIDEOS, SegmentRow},
};
use thiserror::Error;
use tokio::sync::{Mutex, MutexGuard, watch};

mod ended_work;
mod recalled;
mod restored;
mod strays;
mod videos;

pub use ended_work::{collect_ended_work, end_journal};
pub(crate) use recalled::{awaits_import, collect_recalled};
pub(crate) use restored::collect_restored;
pub use strays::collect_strays;
pub use videos::{VideoGarbage, find_garbage_of, set_aside_damaged_manifests};

/// Captures per database read.
const PAGE: usize = 500;
/// Free disk space from which the collector records the blobs of the manifests that it reads.
const MIN_FREE_BYTES: u64 = 100 << 20;

/// Deletes blobs that nothing on this node needs.
#[derive(Debug)]
pub struct GarbageCollector {
    store: Store,
    blobs: Blobs,
    feeds: Feeds,
    catalogue: Catalogue,
    /// The folder with one subfolder per unfinished job, which contains the job's journal.
    work: PathBuf,
    revisions: Mutex<()>,
    recalls_collected: watch::Sender<()>,
}

/// The reason why nothing was deleted.
#[derive(Debug, Error)]
pub enum GarbageError {
    /// Some data on this node cannot be read. It might link any blob.
    #[error(
        "Nothing was deleted, because some data on this node cannot be read: {0}. Run `horahora doctor --verify` for details."
    )]
    Unreadable(String),
    /// The node is shutting down.
    #[error("The node stopped before anything was deleted. Delete it again after the restart.")]
    Stopped,
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl GarbageCollector {
    /// Creates the collector. `work` is the folder that contains the folders of unfinished jobs.
    #[must_use]
    pub fn new(store: Store, blobs: Blobs, feeds: Feeds, catalogue: Catalogue, work: PathBuf) -> Self {
        Self {
            store,
            blobs,
            feeds,
            catalogue,
            work,
            revisions: Mutex::default(),
            recalls_collected: watch::Sender::new(()),
        }
    }

    /// Notifies when the blobs of captures were deleted because their author took them back.
    pub(crate) fn recalls_collected(&self) -> watch::Receiver<()> {
        self.recalls_collected.subscribe()
    }

    /// Waits until no manifest is being changed and no blob deleted, and prevents both while the guard is held. Hold it
    /// from reading the last revision of a manifest until the next one is written, because the new revision links the
    /// same blobs.
    pub async fn lock_revisions(&self) -> MutexGuard<'_, ()> {
        self.revisions.lock().await
    }

    /// Deletes the candidates that nothing needs. Returns the number of bytes freed.
    async fn collect(&self, candidates: BTreeSet<Cid>) -> Result<u64, GarbageError> {
        // Reading the whole archive takes a while, so the lock is not held yet. Everything that changes meanwhile is read
        // again later.
        let mut read = BTreeSet::new();
        let garbage = self.without_needed(candidates, &mut read).await?;
        if garbage.is_empty() {
            return Ok(0);
        }
        let _revisions = self.lock_revisions().await;
        self.delete(garbage, BTreeSet::new(), &mut read).await
    }

    /// Deletes blobs, except those that became needed after the manifests in `read` were read. Returns the number of
    /// bytes freed. The caller must hold the revisions lock.
    async fn delete(
        &self,
        mut garbage: BTreeSet<Cid>,
        packs: BTreeSet<PackId>,
        read: &mut BTreeSet<Cid>,
    ) -> Result<u64, GarbageError> {
        // A pack that is being replaced would remove the marks.
        let changes = self.blobs.packs().change().await;
        self.blobs.mark_for_deletion(&garbage);
        for folder in fs::read_dir(&self.work).into_iter().flatten().flatten() {
            for cid in journal::read(&folder.path().join(journal::NAME)) {
                if garbage.remove(&cid) {
                    self.blobs.unmark(&cid);
                }
            }
        }
        let delete = async {
            let garbage = self.without_needed(garbage, read).await?;

            let freed = changes.delete(packs, &garbage).await.map_err(unreadable)?;
            Ok(freed + garbage.iter().map(|cid| self.blobs.delete_marked(cid)).sum::<u64>())
        };
        let freed = delete.await;
        self.blobs.unmark_all();
        freed
    }

    /// Returns the candidates that no root needs; journals are not checked here. Manifests in `read` are skipped, and
    /// those that are read or ruled out are added to it.
    async fn without_needed(
        &self,
        mut candidates: BTreeSet<Cid>,
        read: &mut BTreeSet<Cid>,
    ) -> Result<BTreeSet<Cid>, GarbageError> {
        if self.blobs.is_disk_missing() {
            return Err(unreadable("the disk with the videos is missing"));
        }
        self.keep_captures(&mut candidates, read).await?;
        self.keep_hidden_copies(&mut candidates).await?;
        self.keep_unpublished_imports(&mut candidates).await?;
        self.keep_renditions_in_progress(&mut candidates)?;
        self.keep_received_renditions(&mut candidates).await?;
        if candidates.iter().any(|cid| cid.codec() == Codec::DagCbor) {
            for block in self.feeds.blocks().await? {
                candidates.remove(&Cid::of(Codec::DagCbor, &block));
            }
        }
        Ok(candidates)
    }

    fn packs_of(&self, video: &VideoId) -> BTreeSet<PackId> {
        self.blobs
            .packs()
            .index()
            .headers()
            .iter()
            .filter(|header| header.video == *video)
            .map(|header| header.id.clone())
            .collect()
    }

    async fn keep_captures(
        &self,
        candidates: &mut BTreeSet<Cid>,
        read: &mut BTreeSet<Cid>,
    ) -> Result<(), GarbageError> {
        let mut by_prefix = BTreeMap::<Prefix, Vec<Cid>>::new();
        candidates.iter().for_each(|cid| by_prefix.entry(prefix(cid)).or_default().push(*cid));
        for page in self.store.pages(&CAPTURES, b"", PAGE) {
            for (key, row) in page? {
                if let Ok(capture) = Cid::from_bytes(&key) {
                    candidates.remove(&capture);
                }
                row.draft.iter().for_each(|draft| keep_blobs_of(draft, candidates));
                row.revisions.iter().for_each(|revision| _ = candidates.remove(revision));
                let unread: Vec<_> =
                    row.revisions.iter().filter(|revision| !read.contains(*revision)).collect();
                if candidates.is_empty() || unread.is_empty() {
                    continue;
                }
                let (mut known, mut batch) = (CaptureBlobs::of(&self.store, &key)?, Batch::default());
                for revision in unread {
                    let is_candidate = |prefix: &Prefix| {
                        by_prefix
                            .get(prefix)
                            .is_some_and(|cids| cids.iter().any(|cid| candidates.contains(cid)))
                    };
                    if !known.rules_out(revision, is_candidate) {
                        // Videos from other nodes may be stored here only in part.
                        let Some(manifest) = self.read_manifest(revision, row.by.is_some()).await? else {
                            continue;
                        };
                        known.add(&key, *revision, &manifest, &mut batch);
                        manifest.adopted.iter().for_each(|copied| _ = candidates.remove(copied));
                        keep_blobs_of(&manifest, candidates);
                    }
                    read.insert(*revision);
                }
                self.save_capture_blobs(batch)?;
            }
            // Reading a large archive takes a while, so let other tasks run.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// On a full disk these rows could make the database fail, and with it the deletion.
    fn save_capture_blobs(&self, batch: Batch) -> Result<(), StoreError> {
        if !batch.is_empty() && self.blobs.room().is_none_or(|room| room.free >= MIN_FREE_BYTES) {
            self.store.write(batch)?;
        }
        Ok(())
    }

    async fn keep_hidden_copies(&self, candidates: &mut BTreeSet<Cid>) -> Result<(), GarbageError> {
        let unplaced = unplaced::manifests(&self.catalogue)?;
        let hidden = void_captures::hidden(&self.store)?;
        for revision in hidden.iter().flat_map(|copy| &copy.revisions).chain(&unplaced) {
            // A revision that is valid in another group is a video like any other.
            if !candidates.is_empty() && self.catalogue.captures.manifest(revision)?.is_none() {
                candidates.remove(revision);
                let manifest = self.read_manifest(revision, true).await?;
                manifest.iter().for_each(|manifest| keep_blobs_of(manifest, candidates));
            }
        }
        Ok(())
    }

    async fn keep_unpublished_imports(&self, candidates: &mut BTreeSet<Cid>) -> Result<(), GarbageError> {
        for (_, imported) in self.store.scan(&SHARED_VIDEOS, b"", None, usize::MAX)? {
            candidates.remove(&imported);
            let manifest = self.read_manifest(&imported, false).await?;
            manifest.iter().for_each(|manifest| keep_blobs_of(manifest, candidates));
        }
        Ok(())
    }

    fn keep_renditions_in_progress(&self, candidates: &mut BTreeSet<Cid>) -> Result<(), GarbageError> {
        for (_, row) in self.store.scan(&SEGMENTS, b"", None, usize::MAX)? {
            match row {
                SegmentRow::Head(rendition) => _ = candidates.remove(&rendition.init.cid),
                SegmentRow::Segment(segment) => _ = candidates.remove(&segment.cid),
            }
        }
        Ok(())
    }

    async fn keep_received_renditions(&self, candidates: &mut BTreeSet<Cid>) -> Result<(), GarbageError> {
        for (_, received) in self.store.scan(&RENDERED, b"", None, usize::MAX)? {
            candidates.remove(&received.rendition);
            if self.blobs.locate(&received.rendition).is_on_disk() {
                let block = self.blobs.read_verified(received.rendition).await.map_err(unreadable)?;
                let rendition = Rendition::decode(&block).map_err(unreadable)?;
                rendition.blobs().for_each(|blob| _ = candidates.remove(&blob.cid));
            }
        }
        Ok(())
    }

    /// Reads a manifest if it is on this node. Data from other nodes (`others`) may turn out not to be a manifest, and
    /// then links nothing.
    async fn read_manifest(&self, cid: &Cid, others: bool) -> Result<Option<Manifest>, GarbageError> {
        if !self.blobs.locate(cid).is_on_disk() {
            return Ok(None);
        }
        let block = self.blobs.read_verified(*cid).await.map_err(unreadable)?;
        match Manifest::decode(&block) {
            Err(_) if others => Ok(None),
            decoded => decoded.map(Some).map_err(unreadable),
        }
    }
}

fn keep_blobs_of(manifest: &Manifest, candidates: &mut BTreeSet<Cid>) {
    for blob in manifest.blobs() {
        candidates.remove(&blob.cid);
    }
}

fn unreadable(error: impl std::fmt::Display) -> GarbageError {
    GarbageError::Unreadable(error.to_string())
}
