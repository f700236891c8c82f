//! Garbage of deleted videos: blobs that only these videos needed.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{
    catalogue::capture_blobs::{CaptureBlobs, Prefix, prefix},
    keeping,
};
use horahora_protocol::{Cid, VideoId, manifest::Manifest};
use horahora_storage::blobs::packs::PackId;
use horahora_storage::{
    blobs::BlobError,
    db::{Batch, if_readable},
    tables::{CaptureRow, VideoRow},
};
use tokio::sync::MutexGuard;

use super::{GarbageCollector, GarbageError, unreadable};

/// Blobs that only some videos need. While this exists, nothing else can write a manifest revision or delete blobs.
#[derive(Debug)]
pub struct VideoGarbage<'a> {
    collector: &'a GarbageCollector,
    /// The manifests of which some blobs are on this node, as counted in the catalogue.
    counted: Vec<(Cid, Manifest)>,
    blobs: BTreeSet<Cid>,
    packs: BTreeSet<PackId>,
    /// Every manifest that was read while searching for the blobs.
    read: BTreeSet<Cid>,
    /// The manifests of earlier deleted videos that link some of the blobs, each with its video.
    deleted_earlier: Vec<(Cid, VideoId)>,
    _revisions: MutexGuard<'a, ()>,
}

/// Finds the blobs that nothing needs once these videos are deleted.
///
/// # Errors
/// If something cannot be read, because it might link any blob.
pub async fn find_garbage_of<'a>(
    collector: &'a GarbageCollector,
    videos: &[VideoRow],
) -> Result<VideoGarbage<'a>, GarbageError> {
    loop {
        let (manifests, candidates) = parts_of(collector, videos).await?;
        let mut read: BTreeSet<Cid> = manifests.keys().copied().collect();
        // Manifests outlast a deletion. If they kept blobs, the data that two videos share would never go.
        let deleted = deleted_captures(collector).await?;
        read.extend(deleted.iter().flat_map(|(_, row)| row.revisions.clone()));
        let blobs = collector.without_needed(candidates, &mut read).await?;
        let mut earlier = manifests_linking(collector, &deleted, &blobs).await?;
        earlier.retain(|revision, _| !manifests.contains_key(revision));
        let revisions = collector.lock_revisions().await;
        // Reading the archive takes a while. If one of the videos got a new revision meanwhile, its blobs have to be
        // deleted as well.
        if parts_of(collector, videos).await?.0.len() != manifests.len() {
            continue;
        }
        let mut packs: BTreeSet<_> = manifests.values().map(PackId::of).collect();
        for video in videos {
            // A damaged manifest does not name its pack.
            if manifests.values().all(|manifest| manifest.video != video.id) {
                packs.extend(collector.packs_of(&video.id));
            }
        }
        let deleted_earlier =
            earlier.iter().map(|(revision, manifest)| (*revision, manifest.video.clone())).collect();
        let mut counted = Vec::new();
        for (revision, manifest) in manifests.into_iter().chain(earlier) {
            if collector.catalogue.holdings.get(&revision)?.of_blobs > 0 {
                counted.push((revision, manifest));
            }
        }
        return Ok(VideoGarbage {
            collector,
            counted,
            blobs,
            packs,
            read,
            deleted_earlier,
            _revisions: revisions,
        });
    }
}

/// Moves damaged manifests of a video out of the way. An unreadable manifest might link any blob, so it blocks all
/// deletion, even that of its own video.
pub async fn set_aside_damaged_manifests(
    collector: &GarbageCollector,
    video: &VideoRow,
) -> Result<(), GarbageError> {
    for (capture, row) in collector.catalogue.captures.of(video)? {
        for revision in row.revisions {
            if let Err(BlobError::Damaged(_)) = collector.blobs.read_verified(revision).await {
                collector.blobs.set_aside(&revision).map_err(unreadable)?;
                collector.catalogue.holdings.uncount([(revision, capture)])?;
            }
        }
    }
    Ok(())
}

/// The manifests of these videos, and those of their blobs that are on this node.
async fn parts_of(
    collector: &GarbageCollector,
    videos: &[VideoRow],
) -> Result<(BTreeMap<Cid, Manifest>, BTreeSet<Cid>), GarbageError> {
    let (mut manifests, mut blobs) = (BTreeMap::new(), BTreeSet::new());
    for video in videos {
        for (_, row) in collector.catalogue.captures.of(video)? {
            for revision in row.revisions {
                let Some(manifest) = collector.read_manifest(&revision, row.by.is_some()).await? else {
                    continue;
                };
                blobs.extend(manifest.blobs().into_iter().map(|blob| blob.cid));
                manifests.insert(revision, manifest);
            }
        }
    }
    blobs.retain(|cid| collector.blobs.locate(cid).has_bytes());
    Ok((manifests, blobs))
}

async fn deleted_captures(collector: &GarbageCollector) -> Result<Vec<(Cid, CaptureRow)>, GarbageError> {
    let mut all = Vec::new();
    for (id, _) in keeping::all_deleted(&collector.store)? {
        if let Some(video) = if_readable(collector.catalogue.video(&id))? {
            all.extend(collector.catalogue.captures.of(&video)?);
        }
        // A node can have deleted most of a large archive, so let other tasks run.
        tokio::task::coop::consume_budget().await;
    }
    Ok(all)
}

/// The manifests of these captures that link any of the blobs.
async fn manifests_linking(
    collector: &GarbageCollector,
    captures: &[(Cid, CaptureRow)],
    blobs: &BTreeSet<Cid>,
) -> Result<BTreeMap<Cid, Manifest>, GarbageError> {
    let prefixes: BTreeSet<Prefix> = blobs.iter().map(prefix).collect();
    let mut found = BTreeMap::new();
    for (capture, row) in captures {
        let key = capture.to_bytes();
        let (mut known, mut batch) = (CaptureBlobs::of(&collector.store, &key)?, Batch::default());
        for revision in &row.revisions {
            if blobs.is_empty() || known.rules_out(revision, |one| prefixes.contains(one)) {
                continue;
            }
            let Some(manifest) = collector.read_manifest(revision, row.by.is_some()).await? else { continue };
            known.add(&key, *revision, &manifest, &mut batch);
            if manifest.blobs().iter().any(|blob| blobs.contains(&blob.cid)) {
                found.insert(*revision, manifest);
            }
        }
        collector.save_capture_blobs(batch)?;
        tokio::task::coop::consume_budget().await;
    }
    Ok(found)
}

impl VideoGarbage<'_> {
    /// Deletes the blobs, after the database rows of the videos were removed. If that fails, `undo` restores the rows.
    /// Returns the number of bytes freed.
    ///
    /// # Errors
    /// If the database fails, or if something cannot be read, because that might link any blob.
    pub async fn delete(mut self, undo: Batch) -> Result<u64, GarbageError> {
        let GarbageCollector { catalogue, store, .. } = self.collector;
        catalogue
            .holdings
            .uncount(self.counted.iter().map(|(revision, manifest)| (*revision, manifest.capture)))?;
        store.durable().await?;
        for (revision, video) in &self.deleted_earlier {
            // A user may have requested the video again during the search.
            if !keeping::is_deleted(store, video).unwrap_or(false) {
                self.read.remove(revision);
            }
        }
        let freed = self.collector.delete(self.blobs, self.packs, &mut self.read).await;
        if freed.is_err() {
            store.write(undo)?;
        }
        // Blobs that are shared with other videos are still on this node.
        for (revision, manifest) in &self.counted {
            if freed.is_ok() {
                catalogue.holdings.count_unfetched(*revision, manifest)?;
            } else {
                catalogue.holdings.count(*revision, manifest)?;
            }
        }
        freed
    }
}
