//! Frees disk space when it is low or a budget is exceeded. Videos that were only watched go first, then surplus, volunteered
//! and mirrored copies. A copy that a group needs is deleted only after another member has taken its place.
//!
//! Imported videos and those that somebody wants are never deleted, nor those with too few other complete copies.
//! If several members have a surplus copy, all compute the same decision about who may delete it, so two never delete
//! at once.

use std::sync::atomic::Ordering;

use horahora_archive::deletion::{Cause, DeleteError};
use horahora_ledger::catalogue::MAX_DECLINED;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::db::StoreError;
use horahora_system::{clock, tasks::spawn_blocking};

use super::Mirror;

mod candidates;
mod needs;

use candidates::Candidate;
use needs::{Kind, Need, Needs};

/// Maximum number of videos deleted at once. Each deletion has to read all manifests on this node.
const BATCH: usize = 100;

/// Result of the search for deletable videos.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Search {
    /// Duration in milliseconds, without the time spent waiting for other nodes.
    pub took: u64,
    /// Whether a video was kept only because other nodes did not prove their copies in time.
    pub unproven: bool,
    pub has_deleted: bool,
}

/// Mirrored and volunteered copies that would give way if another copy were known. Only an admin can delete them.
#[derive(Debug, Clone)]
pub struct LastCopies {
    pub videos: u64,
    pub bytes: u64,
    /// The largest of them, and its size.
    pub largest: (VideoId, u64),
}

/// The steps that would meet the needs.
#[derive(Default)]
struct Plan {
    /// The copies that other nodes can prove now, in the order of their deletion.
    deletable: Vec<Candidate>,
    /// Captures that other members are to store in place of this node.
    handed_over: Vec<Cid>,
    last_copies: Option<LastCopies>,
}

/// Deletes videos that are not needed here, if disk space is low.
pub(super) async fn free_disk_space(mirror: &Mirror) -> Result<Search, DeleteError> {
    let (mut needs, begun) = (needs_of(mirror), clock::steady());
    let plan = if needs.is_empty() {
        Plan::default()
    } else {
        let (cloned, needs) = (mirror.clone(), needs.clone());
        let Ok(plan) = spawn_blocking(move || Plan::of(&cloned, &needs)).await else {
            return Ok(Search::default());
        };
        plan?
    };
    let Plan { mut deletable, handed_over, last_copies } = plan;
    mirror.deps.catalogue.holdings.set_handed_over(handed_over);
    *mirror.last_copies.lock() = last_copies;
    let mut search = Search { took: clock::steady().ms_since(begun), ..Search::default() };
    let mut going = Vec::new();
    // Start after the videos for which no node answered last time.
    let passed = mirror.passed.load(Ordering::Relaxed) % deletable.len().max(1);
    deletable.rotate_left(passed);
    for one in deletable.into_iter().take(BATCH) {
        if !needs.are_served_by(&one.facts) {
            continue;
        }
        match mirror.deps.gate.clear(&one.video, Cause::Space(one.others)).await {
            Ok(clearance) => {
                needs.reduce(&one.facts);
                going.push(clearance);
            }
            Err(DeleteError::Last(_)) => search.unproven = true,
            Err(DeleteError::Wanted(_) | DeleteError::Busy) => {}
            Err(error) => return Err(error),
        }
    }
    mirror
        .passed
        .store(if search.unproven && going.is_empty() { passed + BATCH } else { 0 }, Ordering::Relaxed);
    if !going.is_empty() {
        let videos = going.len();
        let freed = mirror.deps.jobs.deleter().delete_copies(going).await?;
        tracing::info!(videos, freed, "deleted videos to free disk space; other nodes have copies");
        search.has_deleted = freed > 0;
    }
    Ok(search)
}

fn needs_of(mirror: &Mirror) -> Needs {
    let (deps, space) = (&mirror.deps, mirror.deps.safety.space());
    let (stored, shortages) = (deps.catalogue.holdings.totals().bytes, deps.catalogue.budgets.shortages());
    let own = shortages.get(&None).map_or(0, |bytes| bytes.saturating_sub(deps.share.writable()));
    let node = Need { wanted: deps.share.lacking(stored).max(own), excess: deps.share.excess(stored) };
    let mut needs = Needs { node, ..Needs::default() };
    for view in deps.groups.all().iter().filter(|view| deps.groups.takes_part(view)) {
        let (own, awaited) = (space.of(&view.id), shortages.get(&Some(view.id)).copied().unwrap_or(0));
        let need = Need { wanted: awaited.saturating_sub(own.budget_left()), excess: own.excess() };
        // Space outside the group helps only as far as its budget allows.
        let on_node = awaited.min(own.budget_left()).saturating_sub(own.room);
        needs.node.wanted = needs.node.wanted.max(on_node);
        needs.groups.insert(view.id, need);
    }
    needs
}

impl Plan {
    fn of(mirror: &Mirror, needs: &Needs) -> Result<Self, StoreError> {
        let (deps, mut plan, mut left) = (&mirror.deps, Self::default(), needs.clone());
        for one in candidates::find(mirror, needs.has_excess())? {
            let (kind, is_planned) = (one.facts.kind, left.are_served_by(&one.facts));
            // Further candidates stand in for those whose proofs fail.
            let is_reserve = kind < Kind::HandedOver && plan.deletable.len() < BATCH * 10;
            if !(is_planned || (is_reserve && needs.are_served_by(&one.facts))) {
                continue;
            }
            let Some(video) = deps.catalogue.video(&one.video)? else { continue };
            let is_deletable =
                kind != Kind::Movable && deps.gate.may_clear(&one.video, Cause::Space(one.others));
            if is_deletable || kind >= Kind::HandedOver {
                left.reduce(&one.facts);
            }
            if kind >= Kind::HandedOver && plan.handed_over.len() < MAX_DECLINED {
                plan.handed_over.extend(video.all_captures());
            }
            if is_deletable {
                plan.deletable.push(one);
            } else if is_planned
                && matches!(kind, Kind::Volunteered | Kind::Mirrored)
                && deps.gate.stored_versions(&video)?.iter().any(|copies| copies.holders == [deps.me])
            {
                plan.add_last_copy(one.video, one.facts.bytes);
            }
        }
        let waits = !deps.catalogue.budgets.shortages().is_empty() || deps.share.writable() == 0;
        plan.last_copies.take_if(|_| left.is_empty() || !(waits || left.has_excess()));
        Ok(plan)
    }

    fn add_last_copy(&mut self, video: VideoId, bytes: u64) {
        let last =
            self.last_copies.get_or_insert(LastCopies { videos: 0, bytes: 0, largest: (video.clone(), 0) });
        (last.videos, last.bytes) = (last.videos + 1, last.bytes.saturating_add(bytes));
        if bytes > last.largest.1 {
            last.largest = (video, bytes);
        }
    }
}
