//! Decides whether a budget has space for data that no claim or placement admits: later revisions, and parts of videos that are
//! only read. Only budgets limit these.

use horahora_protocol::{Cid, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{Holding, VideoRow},
};

use super::GroupSpace;
use crate::catalogue::Catalogue;

/// Bytes that revisions of a video in these groups may add. The space that other videos have reserved stays theirs, because their
/// revisions may arrive at the same time. This video has reserved `awaited_bytes`.
#[must_use]
pub fn room_for_revisions(catalogue: &Catalogue, groups: &[GroupId], awaited_bytes: u64) -> u64 {
    let room = largest(catalogue, groups, |group, space| {
        let of_others = catalogue.holdings.totals_in(group).awaited_bytes.saturating_sub(awaited_bytes);
        space.budget.map(|budget| budget.saturating_sub(space.used).saturating_sub(of_others))
    });
    room.unwrap_or(u64::MAX)
}

/// Bytes that neither stored videos nor the downloads and copies to come need. `None` if no budget applies.
#[must_use]
pub fn unclaimed_room(catalogue: &Catalogue, groups: &[GroupId]) -> Option<u64> {
    largest(catalogue, groups, |group, space| {
        let work = catalogue.budgets.reserved(group);
        let copies = work.owed.saturating_add(work.owed_mirrored).max(work.copying);
        space.budget.map(|_| space.budget_left().saturating_sub(copies.saturating_add(work.downloading)))
    })
}

/// Whether the latest revisions of a stored video fit. If not, the node keeps its earlier ones, which still count as a copy.
pub fn admits_revision(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    for version in catalogue.captures.versions(video)? {
        let Some(stored) = catalogue.holdings.latest_copy(&version)?.filter(Holding::is_whole) else {
            continue;
        };
        let latest = version.captures.iter().map(|capture| capture.bytes).max().unwrap_or(0);
        if latest.saturating_sub(stored.of_bytes)
            > room_for_revisions(catalogue, &version.groups, stored.awaited_bytes)
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Bytes of a manifest that may be stored because somebody reads them. `None` if no budget applies, as for the repair of a copy.
pub fn room_for_reading(catalogue: &Catalogue, manifest: &Cid) -> Result<Option<u64>, StoreError> {
    if catalogue.holdings.get(manifest)?.is_whole() {
        return Ok(None);
    }
    Ok(unclaimed_room(catalogue, &catalogue.captures.groups_of_manifest(manifest)?))
}

/// As for a copy, the group with the most space decides. `None` if this node is a member of none, or one sets no limit.
fn largest(
    catalogue: &Catalogue,
    groups: &[GroupId],
    room: impl Fn(&GroupId, GroupSpace) -> Option<u64>,
) -> Option<u64> {
    let known = catalogue.groups();
    let own = groups.iter().filter(|group| known.get(group).is_some_and(|view| known.takes_part(&view)));
    let rooms: Option<Vec<_>> =
        own.map(|group| room(group, GroupSpace::of_budget(catalogue, group))).collect();
    rooms?.into_iter().max()
}
