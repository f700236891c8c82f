//! Garbage of captures that their author took back: their media and their manifests.

use std::collections::BTreeSet;

use horahora_ledger::apply::recall::{RECALLS, Recalled};

use super::{GarbageCollector, GarbageError};

/// Deletes the blobs that no other capture needs, and then the records of these captures.
pub(crate) async fn collect_recalled(
    collector: &GarbageCollector,
    recalled: &[Recalled],
) -> Result<(), GarbageError> {
    let GarbageCollector { catalogue, store, .. } = collector;
    let mut candidates = BTreeSet::new();
    for Recalled { capture, revisions, .. } in recalled {
        for revision in revisions {
            // The author has added the capture again.
            if catalogue.captures.manifest(revision)?.is_some() {
                continue;
            }
            catalogue.holdings.uncount([(*revision, *capture)])?;
            // The media of a damaged manifest become strays, which the next scrub deletes.
            if let Ok(Some(manifest)) = collector.read_manifest(revision, true).await {
                candidates.extend(manifest.blobs().into_iter().map(|blob| blob.cid));
            }
            candidates.extend([*revision, *capture]);
        }
    }
    catalogue.holdings.recount()?;
    candidates.retain(|cid| collector.blobs.locate(cid).has_bytes());
    collector.collect(candidates).await?;
    for Recalled { video, .. } in recalled {
        // The file is still there if another video has the same bytes.
        let packs = collector.packs_of(video);
        if !packs.is_empty() && catalogue.video(video)?.is_none_or(|row| row.capture.is_none()) {
            collector
                .blobs
                .packs()
                .change()
                .await
                .delete(packs, &BTreeSet::new())
                .await
                .map_err(super::unreadable)?;
        }
    }
    let _changing = store.changing();
    for one in recalled {
        let key = one.capture.to_bytes();
        if store.get(&RECALLS, &key)?.as_ref() == Some(one) {
            store.remove(&RECALLS, &key)?;
        }
    }
    Ok(())
}
