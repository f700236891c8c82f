//! Deletes a volunteer's copies.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_archive::deletion::{
    Cause, DeleteError,
    spot_check::{ReportedCopy, unconfirmed},
};
use horahora_protocol::{Cid, VideoId, group::GroupId, step_limit::StepLimit};
use horahora_storage::{
    db::StoreError,
    tables::{HOLDINGS, JobKey},
};
use horahora_system::tasks::spawn_blocking;
use tokio::time::sleep;

use super::Deps;

/// Maximum number of videos deleted at once. Each deletion has to read all manifests on this node.
pub(super) const BATCH: StepLimit = StepLimit::new("released volunteered copies", 100, 2..=4);
/// A cancelled job ends after its current blob. It gets this many checks at this interval.
const JOB_CHECKS: usize = 240;
const JOB_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Deletes all of these copies if members prove theirs. Otherwise it deletes none, and returns a video that must stay.
pub(super) async fn with_proofs(deps: &Deps, videos: &[VideoId]) -> Result<Option<VideoId>, DeleteError> {
    let mut cleared = Vec::new();
    for video in videos {
        match deps.gate.clear(video, Cause::Space(1)).await {
            Ok(clearance) => cleared.push(clearance),
            Err(error @ (DeleteError::Store(_) | DeleteError::Garbage(_))) => return Err(error),
            Err(_) => return Ok(Some(video.clone())),
        }
    }
    if cleared.is_empty() {
        return Ok(None);
    }
    // The deleter skips videos with a job, and their space would be given away twice.
    let busy = deps.jobs.queue().worked_on()?;
    if let Some(video) = videos.iter().find(|video| busy.contains(video)) {
        return Ok(Some(video.clone()));
    }
    deps.jobs.deleter().delete_copies(cleared, &|_| true).await?;
    Ok(None)
}

/// Adds those of the `going` videos to the `known` last copies whose other copies fail a spot check.
pub(super) async fn last_copies(
    deps: &Arc<Deps>,
    going: &[VideoId],
    known: Vec<VideoId>,
) -> Result<Vec<VideoId>, DeleteError> {
    let mut last = BTreeSet::from_iter(known);
    let others: Vec<_> = going.iter().filter(|id| !last.contains(*id)).cloned().collect();
    let shared = Arc::clone(deps);
    let reported = spawn_blocking(move || reported_copies(&shared, &others)).await;
    last.extend(unconfirmed(&deps.gate, reported.map_err(|_| DeleteError::Busy)??).await?);
    Ok(last.into_iter().collect())
}

fn reported_copies(deps: &Deps, videos: &[VideoId]) -> Result<Vec<ReportedCopy>, StoreError> {
    let mut reported = Vec::new();
    for id in videos {
        let Some(video) = deps.catalogue.video(id)? else { continue };
        let stored = deps.gate.stored_versions(&video)?;
        for copies in stored.iter().filter(|copies| copies.holders.contains(&deps.catalogue.me())) {
            let (capture, holders) = (copies.version.id(), deps.gate.staying_holders(copies)?);
            reported.push(ReportedCopy { video: id.clone(), capture, holders, on_site: copies.on_site });
        }
    }
    Ok(reported)
}

/// Deletes copies that are incomplete, or that the admin gave up. Videos that a user wants stay.
pub(super) async fn without_proofs(deps: &Deps, videos: &[VideoId]) -> Result<(), DeleteError> {
    if videos.is_empty() {
        return Ok(());
    }
    cancel_jobs(deps, videos).await?;
    for batch in videos.chunks(BATCH.get()) {
        let mut cleared = Vec::new();
        for video in batch {
            match deps.gate.clear_volunteered(video) {
                Ok(clearance) => cleared.push(clearance),
                Err(DeleteError::Wanted(_) | DeleteError::Busy) => {}
                Err(error) => return Err(error),
            }
        }
        deps.jobs.deleter().delete_copies(cleared, &|_| true).await?;
    }
    Ok(())
}

/// Stops counting the blobs that deleted copies share with other videos. They would keep these videos listed after the node
/// stops following the group. This blocks.
pub(super) fn forget_remnants(deps: &Deps, group: &GroupId) -> Result<(), StoreError> {
    let catalogue = &deps.catalogue;
    for (key, holding) in catalogue.store.scan(&HOLDINGS, b"", None, usize::MAX)? {
        let Some(manifest) = Cid::from_bytes(&key).ok().filter(|_| holding.blobs > 0 && !holding.is_whole())
        else {
            continue;
        };
        let Some(made) = catalogue.captures.manifest(&manifest)? else { continue };
        if catalogue.captures.groups_of(&made.capture)? == [*group]
            && made.by != catalogue.me()
            && deps.jobs.queue().get(&JobKey::Keep { video: made.video.clone() })?.is_some()
            && deps.gate.interest(&made.video)?.is_none()
        {
            catalogue.holdings.uncount([(manifest, made.capture)])?;
        }
    }
    Ok(())
}

async fn cancel_jobs(deps: &Deps, videos: &[VideoId]) -> Result<(), DeleteError> {
    let (mut busy, mut cancelled) = (deps.jobs.queue().worked_on()?, Vec::new());
    for id in videos.iter().filter(|id| busy.contains(id)) {
        if let Some(video) = deps.catalogue.video(id)?
            && deps.gate.interest(id)?.is_none()
        {
            deps.jobs.pins().unpin(&video).await?;
            cancelled.push(id);
        }
    }
    for _ in 0..JOB_CHECKS {
        if !cancelled.iter().any(|id| busy.contains(id)) {
            break;
        }
        sleep(JOB_CHECK_INTERVAL).await;
        busy = deps.jobs.queue().worked_on()?;
    }
    Ok(())
}
