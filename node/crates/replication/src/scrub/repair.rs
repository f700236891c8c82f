//! Repairs recorded damage. Finds the videos that the disk lacks at a start, and the other videos that contain a lost blob.

use std::{collections::BTreeSet, time::Duration};

use horahora_protocol::{Cid, codec};
use horahora_storage::{
    blobs::confirm_loss,
    db::StoreError,
    tables::{CAPTURES, HOLDINGS},
};
use horahora_system::{clock, tasks::Tasks};
use tokio::time::{sleep, timeout};

use super::{
    Inner, Round, Scrub, ScrubError,
    capture::{self, PAUSE_FACTOR},
};

/// Interval between attempts at copies that are still damaged. Kept videos also have a job, which runs when a node connects.
const RETRY_INTERVAL: Duration = Duration::from_secs(3_600);
/// Time in which lost blobs are collected for one search through all manifests.
const COLLECT_TIME: Duration = Duration::from_secs(1);

pub(super) fn start(scrub: &Scrub, tasks: &Tasks) {
    let (repairing, searching) = (scrub.clone(), scrub.clone());
    tasks.keep("repair", async move {
        if let Err(error) = find_missing_packs(&repairing.0).await {
            tracing::error!("could not compare the stored videos with the database: {error}");
        }
        // Only the first attempt reads the whole video. Later ones look for the missing files.
        let (mut found, mut quick) = (None, false);
        loop {
            if let Err(error) = repair(&repairing, found, quick).await {
                tracing::error!("could not repair damaged videos: {error}");
            }
            found = timeout(RETRY_INTERVAL, repairing.0.catalogue.damage.next()).await.ok();
            quick = found.is_none();
        }
    });
    tasks.keep("trace-damage", async move {
        loop {
            searching.0.blobs.findings().changed().await;
            sleep(COLLECT_TIME).await;
            let begun = clock::steady();
            if let Err(error) = trace(&searching.0).await {
                tracing::error!("could not find the videos that contain a damaged blob: {error}");
            }
            sleep(Duration::from_millis(clock::steady().ms_since(begun) * PAUSE_FACTOR)).await;
        }
    });
}

/// Checks and repairs the `found` captures, or else all damaged ones. One bad blob is rarely the only one.
async fn repair(scrub: &Scrub, found: Option<BTreeSet<Cid>>, quick: bool) -> Result<(), ScrubError> {
    let Inner { catalogue, store, quiet_hours, .. } = &*scrub.0;
    for copy in catalogue.damage.all()? {
        let is_due = found.as_ref().map_or(!copy.is_repaired, |found| found.contains(&copy.capture));
        if let Some(row) = store.get(&CAPTURES, &copy.capture.to_bytes())?.filter(|_| is_due) {
            quiet_hours.over().await;
            capture::check(&scrub.0, &row, &mut Round { hurried: true, quick, ..Round::default() }).await?;
        }
    }
    Ok(catalogue.damage.tidy(scrub.round()?.unwrap_or_default().repairs_since())?)
}

/// An older copy of the blob folder has the right label, and lacks all later videos. The index of the packs is in memory, so a
/// normal start reads no file for this.
async fn find_missing_packs(scrub: &Inner) -> Result<(), StoreError> {
    // Read first, so that the index has the pack of a copy that has just arrived.
    let copies = scrub.store.readable(&HOLDINGS)?;
    let packs: BTreeSet<u64> =
        scrub.blobs.packs().index().headers().iter().map(|header| header.id.short()).collect();
    let mut has_lost_copy = false;
    for (key, stored) in copies {
        if stored.is_whole()
            && stored.pack.is_some_and(|(pack, _)| !packs.contains(&pack))
            && let Ok(manifest) = Cid::from_bytes(&key)
        {
            has_lost_copy |= scrub.catalogue.damage.recount(&manifest).await?;
        }
    }
    // Such a folder also lacks the later revisions of the videos that it has.
    if has_lost_copy { recount_affected(scrub, &BTreeSet::new()).await } else { Ok(()) }
}

/// Counts every copy again that contains one of the queued blobs.
async fn trace(scrub: &Inner) -> Result<(), StoreError> {
    let mut lost = BTreeSet::new();
    for cid in scrub.blobs.findings().take() {
        lost.extend(confirm_loss(&scrub.blobs, cid).await.then_some(cid));
    }
    if lost.is_empty() { Ok(()) } else { recount_affected(scrub, &lost).await }
}

/// Counts every copy again that has lost its manifest, or contains a `lost` blob.
async fn recount_affected(scrub: &Inner, lost: &BTreeSet<Cid>) -> Result<(), StoreError> {
    let Inner { catalogue, store, blobs, .. } = scrub;
    for (key, stored) in store.readable(&HOLDINGS)? {
        let Some(manifest) = Cid::from_bytes(&key).ok().filter(|_| stored.blobs > 0) else { continue };
        let is_affected = match blobs.read_verified(manifest).await {
            Ok(block) => codec::links(&block).iter().flatten().any(|link| lost.contains(link)),
            Err(error) => error.is_loss(),
        };
        if is_affected {
            catalogue.damage.recount(&manifest).await?;
        }
        tokio::task::yield_now().await;
    }
    Ok(())
}
