//! Plans the checks of this node's own downloads that have none. The schedule is in no log, so a restore or a rebuild lacks it.

use std::collections::BTreeSet;

use horahora_ledger::{apply::requests, keeping};
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{CAPTURES, CaptureRow, JOBS, RECHECKS, VideoRow, due_of},
};
use horahora_system::clock::{self, DAY_MS};

use super::{former_members::has_usable_link, own_captures};
use crate::jobs::{Deps, local::is_imported, queue::Queue, recheck_times::plan_first_recheck};

/// Rows per database read.
const PAGE: usize = 1_000;
/// Start of the keys of checks in [`JOBS`].
const JOB_PREFIX: &[u8] = b"look/";

/// Reads all captures. This blocks.
pub(super) fn plan_checks(deps: &Deps, queue: &Queue) -> Result<(), StoreError> {
    let store = &deps.store;
    let planned = planned_captures(store)?;
    let mut found = Vec::new();
    for page in store.pages(&CAPTURES, b"", PAGE) {
        for (key, row) in page? {
            let Ok(capture) = Cid::from_bytes(&key) else { continue };
            if row.by.is_none()
                && !row.revisions.is_empty()
                && !planned.contains(&capture)
                && let Some(video) = deps.catalogue.video(&row.video)?
                && needs_checks(deps, queue, &video, (&capture, &row))?
            {
                let captures: Vec<Cid> = video.all_captures().collect();
                found.push((capture, row.started, row.video, captures));
            }
        }
    }
    if found.is_empty() {
        return Ok(());
    }
    let _changing = store.changing();
    // A job plans its next check before it ends. In this order of reading, one of the two is seen.
    let running = videos_with_job(store)?;
    let planned = planned_captures(store)?;
    found.retain(|(_, _, video, captures)| {
        !running.contains(video) && !captures.iter().any(|capture| planned.contains(capture))
    });
    if found.is_empty() {
        return Ok(());
    }
    // The first day belongs to the rest of the restore.
    let tomorrow = clock::now().plus_ms(DAY_MS);
    let mut batch = Batch::default();
    for (capture, fetched, ..) in &found {
        plan_first_recheck(&mut batch, capture, *fetched, tomorrow);
    }
    store.write(batch)?;
    tracing::info!(videos = found.len(), "planned the missing checks for changes of this node's downloads");
    Ok(())
}

/// Whether a capture is this node's, and its data has not returned yet. A check would report that data as damaged.
pub(super) fn awaits_data(deps: &Deps, capture: &Cid) -> Result<bool, StoreError> {
    let Some(row) = deps.catalogue.captures.row(capture)? else { return Ok(false) };
    let Some(manifest) = row.revisions.last().filter(|_| row.by.is_none()) else { return Ok(false) };
    Ok(!keeping::has_moved(&deps.store, capture)?
        && (!deps.blobs.has(manifest) || deps.catalogue.holdings.complete_revision(capture)?.is_none()))
}

fn needs_checks(
    deps: &Deps,
    queue: &Queue,
    video: &VideoRow,
    (capture, row): (&Cid, &CaptureRow),
) -> Result<bool, StoreError> {
    let catalogue = &deps.catalogue;
    Ok(has_usable_link(video)
        && !keeping::is_deleted(&deps.store, &video.id)?
        && row.revisions.last().is_some_and(|manifest| deps.blobs.has(manifest))
        && own_captures::checked(catalogue, video)?.first().is_some_and(|(first, _)| first == capture)
        && (own_captures::is_checked_copy(catalogue, capture, row)?
            || (!is_imported(&deps.store, queue, &video.id)? && is_requested_from_site(deps, video)?)))
}

/// A restored node has no list of its imports, whose sites must not learn of them. A link without its secret leads nowhere.
fn is_requested_from_site(deps: &Deps, video: &VideoRow) -> Result<bool, StoreError> {
    for request in &video.requests {
        if requests::find(&deps.store, request)?.is_some_and(|(_, row)| !requests::is_local(&row.url)) {
            return Ok(deps.audience.secret_links(video)?.iter().all(|link| *link == video.url));
        }
    }
    Ok(false)
}

fn planned_captures(store: &Store) -> Result<BTreeSet<Cid>, StoreError> {
    Ok(store.keys(&RECHECKS, None, usize::MAX)?.into_iter().filter_map(|key| Some(due_of(&key)?.1)).collect())
}

fn videos_with_job(store: &Store) -> Result<BTreeSet<VideoId>, StoreError> {
    let mut videos = BTreeSet::new();
    for page in store.pages(&JOBS, JOB_PREFIX, PAGE) {
        videos
            .extend(page?.into_iter().filter(|(_, job)| !job.state.ended()).filter_map(|(_, job)| job.video));
    }
    Ok(videos)
}
