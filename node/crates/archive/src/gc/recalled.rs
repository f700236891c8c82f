//! Garbage of captures that their author took back: their media and their manifests.

use std::collections::BTreeSet;

use horahora_ledger::apply::{
    recall::{self, RECALLS, Recalled},
    requests::is_local,
};
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    blobs::packs::PackId,
    db::StoreError,
    tables::{JOBS, JobKey},
};

use horahora_system::tasks::spawn_blocking;

use super::{GarbageCollector, GarbageError, unreadable};

/// Deletes the blobs that no other capture needs, and then the records of these captures. `unpublished` are their blobs that are in
/// no manifest yet.
pub(crate) async fn collect_recalled(
    collector: &GarbageCollector,
    recalled: &[Recalled],
    unpublished: BTreeSet<Cid>,
) -> Result<(), GarbageError> {
    let GarbageCollector { catalogue, store, .. } = collector;
    let mut candidates = unpublished;
    let mut packs = BTreeSet::new();
    for Recalled { capture, video, revisions } in recalled {
        for revision in revisions {
            // The author has added the capture again.
            if catalogue.captures.manifest(revision)?.is_some() {
                continue;
            }
            catalogue.holdings.uncount([(*revision, *capture)])?;
            // The media of a damaged manifest become strays, which the next scrub deletes.
            if let Ok(Some(manifest)) = collector.read_manifest(revision, true).await {
                candidates.extend(manifest.blobs().into_iter().map(|blob| blob.cid));
                packs.insert(PackId::of(&manifest));
            }
            candidates.extend([*revision, *capture]);
        }
        if catalogue.video(video)?.is_none_or(|row| row.capture.is_none()) {
            packs.extend(collector.packs_of(video));
        }
    }
    catalogue.holdings.recount()?;
    candidates.extend(blobs_in(collector, &packs));
    candidates.retain(|cid| collector.blobs.locate(cid).has_bytes());
    // Deleting one blob of a pack would also remove the file of a capture with the same originals.
    let index = collector.blobs.packs().index();
    let touched =
        candidates.iter().flat_map(|cid| index.containing(*cid)).map(|pack| pack.header.video.clone());
    let videos: BTreeSet<_> = touched.chain(recalled.iter().map(|one| one.video.clone())).collect();
    for video in &videos {
        let needed = needed_packs(collector, video).await?;
        blobs_in(collector, &needed).iter().for_each(|cid| _ = candidates.remove(cid));
        packs.retain(|pack| !needed.contains(pack));
    }
    collector.collect(candidates).await?;
    // A pack is still there if another video has the same bytes.
    packs.retain(|pack| index.header(pack).is_some());
    if !packs.is_empty() {
        collector.blobs.packs().change().await.delete(packs, &BTreeSet::new()).await.map_err(unreadable)?;
    }
    let erasing = catalogue.clone();
    spawn_blocking(move || recall::erase_entries(&erasing)).await.map_err(|_| GarbageError::Stopped)??;
    let _changing = store.changing();
    for one in recalled {
        let key = one.capture.to_bytes();
        if store.get(&RECALLS, &key)?.as_ref() == Some(one) {
            store.remove(&RECALLS, &key)?;
        }
    }
    collector.recalls_collected.send_replace(());
    Ok(())
}

/// Whether a user of this node has handed in a file of the video that has no capture yet. It may have the recalled bytes.
pub(crate) fn awaits_import(collector: &GarbageCollector, video: &VideoId) -> Result<bool, StoreError> {
    let key = JobKey::Capture { video: video.clone() };
    let job = collector.store.get(&JOBS, key.text().as_bytes())?;
    Ok(job.is_some_and(|job| !job.state.ended() && is_local(&job.url)))
}

/// The packs of a video that belong to its remaining captures.
async fn needed_packs(
    collector: &GarbageCollector,
    video: &VideoId,
) -> Result<BTreeSet<PackId>, GarbageError> {
    let mut needed = BTreeSet::new();
    let Some(row) = collector.catalogue.video(video)? else { return Ok(needed) };
    for (_, capture) in collector.catalogue.captures.of(&row)? {
        let stored = capture.revisions.iter().rfind(|revision| collector.blobs.locate(revision).is_on_disk());
        match stored {
            Some(revision) => {
                needed.extend(
                    collector.read_manifest(revision, capture.by.is_some()).await?.as_ref().map(PackId::of),
                );
            }
            // Without its manifest, any pack can be that of this node's own capture.
            None if capture.by.is_none() => return Ok(collector.packs_of(video)),
            None => {}
        }
    }
    Ok(needed)
}

fn blobs_in(collector: &GarbageCollector, packs: &BTreeSet<PackId>) -> Vec<Cid> {
    let mut blobs = Vec::new();
    for pack in packs.iter().filter_map(|id| collector.blobs.packs().index().get(id)) {
        blobs.extend(pack.blobs().map(|blob| blob.cid));
    }
    blobs
}
