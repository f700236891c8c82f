//! Finds the copies that this node could delete or hand over, and the proofs that each deletion needs.

use std::collections::BTreeSet;

use horahora_ledger::{budgets::has_moved, group_mirrors};
use horahora_protocol::{
    VideoId,
    group::GroupId,
    placement::{Keeper, placed, takers},
    rank::Subject,
};
use horahora_storage::{
    db::StoreError,
    tables::{DROPPED, MIRRORED, State, VideoRow},
};

use super::needs::{CopyFacts, Kind};
use crate::mirror::{
    Mirror, Snapshot,
    stored::{Stored, stored_videos},
};

/// A video that could be deleted from this node.
pub(super) struct Candidate {
    pub(super) video: VideoId,
    pub(super) facts: CopyFacts,
    /// Number of other nodes that must prove a complete copy.
    pub(super) others: usize,
    /// Sort key within one kind: this node's own captures last, because only their author adds revisions. Then the oldest first.
    order: (bool, i64),
}

/// The candidates in the order of their deletion. Needed copies are included only if they `may_move`.
pub(super) fn find(mirror: &Mirror, may_move: bool) -> Result<Vec<Candidate>, StoreError> {
    let (deps, snapshot, mut found) = (&mirror.deps, mirror.snapshot(), Vec::new());
    let busy = deps.jobs.queue().worked_on()?;
    for (id, stored) in stored_videos(&deps.catalogue)? {
        let stays = stored.bytes == 0
            || busy.contains(&id)
            || deps.gate.interest(&id)?.is_some()
            || deps.store.get(&DROPPED, id.as_str().as_bytes())?.is_some();
        // A takedown can be lifted, so only this node's admin deletes such a copy.
        if !stays
            && let Some(video) = deps.catalogue.video(&id)?
            && !deps.catalogue.measures().is_taken_down_by_admins(&video)?
        {
            found.extend(examine(mirror, &video, stored, may_move, &snapshot)?);
        }
    }
    found.sort_by_key(|one| (one.facts.kind, one.order));
    Ok(found)
}

fn examine(
    mirror: &Mirror,
    video: &VideoRow,
    stored: Stored,
    may_move: bool,
    snapshot: &Snapshot,
) -> Result<Option<Candidate>, StoreError> {
    let (catalogue, downloads) = (&mirror.deps.catalogue, mirror.deps.jobs.download_room());
    let (mut groups, mut is_author) = (catalogue.groups_of_video(video)?, false);
    for (capture, row) in catalogue.captures.own(video)? {
        is_author |= !has_moved(&catalogue.store, &capture)?;
        groups.extend(row.groups);
    }
    // A capture that is also in the household, or in a group that this node has left, is the node's own.
    let is_only_for_groups = |groups: &[GroupId]| {
        let own = catalogue.captures.own(video)?;
        Ok::<_, StoreError>(own.iter().flat_map(|(_, row)| &row.groups).all(|group| groups.contains(group)))
    };
    groups.sort_unstable();
    groups.dedup();
    groups.retain(|group| snapshot.members.contains_key(group));
    if is_author && (groups.is_empty() || video.state != State::Done || !is_only_for_groups(&groups)?) {
        return Ok(None);
    }
    let is_placed = catalogue.store.get(&MIRRORED, video.id.as_str().as_bytes())?.is_some();
    let mut is_mirrored = !groups.is_empty();
    for group in &groups {
        is_mirrored &= group_mirrors::is_mirrored(catalogue, group, video)?;
    }
    let surplus = match (is_author, stored.is_complete) {
        (true, _) => None,
        (false, true) => others_needed(mirror, video, snapshot)?,
        (false, false) => Some(1),
    };
    let found = match surplus {
        Some(others) if !is_placed => Some((Kind::Watched, others)),
        Some(others) if groups.is_empty() => Some((Kind::Volunteered, others)),
        Some(others) => Some((Kind::Surplus, others)),
        None if is_mirrored => Some((Kind::Mirrored, 1)),
        None if !may_move || !stored.is_complete || (is_author && downloads.is_imported(video)?) => None,
        // One action withdraws all own videos from the node's public group, and members then no longer pass them on.
        None if is_author
            && groups.contains(&mirror.deps.feeds.home())
            && !downloads.is_for_others(video)? =>
        {
            None
        }
        None => handover(mirror, video, &groups, snapshot)?,
    };
    let Some((kind, others)) = found else { return Ok(None) };
    let is_requested = is_author && !downloads.is_for_others(video)?;
    Ok(Some(Candidate {
        video: video.id.clone(),
        facts: CopyFacts { kind, bytes: stored.bytes, groups, is_requested },
        others,
        order: (is_author, catalogue.holdings.since(&stored.manifest)),
    }))
}

/// How far the groups of a video are from doing without this node's copy, and the number of copies that they want. `None` if
/// no member can take the copy.
fn handover(
    mirror: &Mirror,
    video: &VideoRow,
    groups: &[GroupId],
    snapshot: &Snapshot,
) -> Result<Option<(Kind, usize)>, StoreError> {
    let (mut kind, mut others) = (Kind::HandedOver, 1);
    for group in groups {
        let Some(view) = mirror.deps.groups.get(group) else { return Ok(None) };
        let copies = mirror.deps.catalogue.copies_of(&view.group.rules, video)?;
        // This node's copy is counted, so the group needs one more than usual.
        let places = mirror.places(&view, video, copies.saturating_add(1), snapshot, |placing| {
            takers(snapshot.members(group), placing)
        })?;
        if places.there < places.wanted {
            // In a group without extra copies, no member has agreed to store the videos of others.
            if copies == 0 || places.there + places.chosen.len() < places.wanted {
                return Ok(None);
            }
            kind = Kind::Movable;
        }
        others = others.max(places.wanted - 1);
    }
    Ok((!groups.is_empty()).then_some((kind, others)))
}

/// Number of other nodes that must have a complete copy before this one may be deleted. `None` if this copy must
/// stay.
fn others_needed(
    mirror: &Mirror,
    video: &VideoRow,
    snapshot: &Snapshot,
) -> Result<Option<usize>, StoreError> {
    let (holders, mut needed) = (mirror.deps.catalogue.holders(video)?, 1);
    let maker =
        video.capture.map(|capture| mirror.deps.catalogue.captures.maker(&capture)).transpose()?.flatten();
    for group in mirror.deps.catalogue.groups_of_video(video)? {
        let Some(view) = mirror.deps.groups.get(&group).filter(|view| mirror.keeps(view)) else { continue };
        let copies = mirror.deps.catalogue.copies_of(&view.group.rules, video)?;
        let wanted = usize::try_from(copies).unwrap_or(usize::MAX).saturating_add(1);
        let handing_over = snapshot.refused(&group, video);
        let (first, others): (Vec<_>, Vec<_>) = holders
            .iter()
            .filter(|node| snapshot.alive.contains(node) && !handing_over.contains(node))
            .map(|node| match snapshot.member(&group, node) {
                Some(member) => member.keeper(),
                None => Keeper { node: *node, weight: 1, domain: String::new() },
            })
            .partition(|keeper| Some(keeper.node) == maker);
        // The node that archived the video keeps its copy.
        let covered: BTreeSet<_> = first.iter().map(|keeper| keeper.domain.clone()).collect();
        let subject = Subject::named(video.id.as_str());
        let stay = placed(&others, subject, wanted.saturating_sub(first.len()), &covered);
        if stay.iter().any(|keeper| keeper.node == mirror.deps.me) {
            return Ok(None);
        }
        needed = needed.max(wanted);
    }
    Ok(Some(needed))
}
