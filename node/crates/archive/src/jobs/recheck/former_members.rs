//! The videos whose author has left, has been offline for days, or no longer stores them. One holder of each stands in for it.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{catalogue::Catalogue, group_mirrors, groups::View, keeping, lending};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId, group::GroupId};
use horahora_sources::Login;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CAPTURES, CaptureRow, JOBS, RECHECKS, VideoRow, due_of},
};
use horahora_system::clock;

use super::own_captures;
use crate::{
    jobs::{Deps, recheck_times::plan_first_recheck},
    safety::Census,
};

/// Rows per database read.
const PAGE: usize = 1_000;
/// Start of the keys of checks in [`JOBS`].
const JOB_PREFIX: &[u8] = b"look/";

/// The groups of this node that have or had other members or a mirror, each with its present ones.
pub(super) type Memberships = BTreeMap<GroupId, BTreeSet<NodeId>>;

/// A video that this node stores, and whose authors in a group no longer look after it.
#[derive(Debug)]
pub(super) struct Orphan {
    /// A capture that this node stores.
    pub(super) capture: Cid,
    pub(super) fetched: Timestamp,
    /// The first of the groups, which has that capture.
    pub(super) group: GroupId,
    /// The groups in which the video has no author.
    pub(super) groups: Vec<GroupId>,
    /// Those of them for which this node checks it regularly.
    pub(super) assigned: Vec<GroupId>,
}

impl Orphan {
    /// `None` also if the video cannot be checked on a site.
    pub(super) fn of(deps: &Deps, video: &VideoRow) -> Result<Option<Self>, StoreError> {
        if has_usable_link(video) { Self::with_any_link(deps, video) } else { Ok(None) }
    }

    pub(super) fn with_any_link(deps: &Deps, video: &VideoRow) -> Result<Option<Self>, StoreError> {
        let catalogue = &deps.catalogue;
        let census = deps.safety.census();
        let me = deps.me();
        if keeping::is_deleted(&deps.store, &video.id)? || catalogue.measures().is_taken_down(&video.id)? {
            return Ok(None);
        }
        let mut captures = catalogue.captures.of(video)?;
        captures.retain(|(_, row)| !row.disputed);
        let groups: BTreeSet<_> = captures.iter().flat_map(|(_, row)| &row.groups).collect();
        let mut found = None;
        for group in groups {
            let in_group: Vec<_> = captures.iter().filter(|(_, row)| row.groups.contains(group)).collect();
            let view = catalogue.groups().get(group).filter(|view| catalogue.groups().takes_part(view));
            let Some(present) = view.map(|view| present_members(&census, &view)) else { continue };
            let mut has_author = false;
            for (capture, row) in in_group.iter().copied() {
                has_author |= !lacks_author(catalogue, (group, &present), capture, row)
                    && !catalogue.captures.is_continued(video, capture)?;
            }
            if has_author {
                continue;
            }
            let mut holders = vec![me];
            let mut stored = None;
            for (capture, row) in in_group {
                if group_mirrors::relies_on_source(catalogue, group, capture)? {
                    continue;
                }
                let counts =
                    |of: &GroupId, node: &NodeId| of == group && *node != me && census.counts(of, node);
                holders.extend(catalogue.copies().holders(capture, counts));
                // The shown capture comes first.
                if stored.is_none()
                    && row.by.is_some()
                    && catalogue.holdings.complete_revision(capture)?.is_some()
                {
                    stored = Some((*capture, row.started));
                }
            }
            let Some((capture, fetched)) = stored else { continue };
            let orphan = found.get_or_insert(Self {
                capture,
                fetched,
                group: *group,
                groups: Vec::new(),
                assigned: Vec::new(),
            });
            orphan.groups.push(*group);
            orphan.assigned.extend((checker(&video.id, &holders) == Some(me)).then_some(*group));
        }
        Ok(found)
    }

    pub(super) fn is_assigned(&self) -> bool {
        !self.assigned.is_empty()
    }

    /// Each of the groups learns the result, so the cookies must be lent to all of them.
    pub(super) fn login(&self, catalogue: &Catalogue) -> Result<Login, StoreError> {
        for group in &self.groups {
            if !lending::is_lent(catalogue, group)? {
                return Ok(Login::Guest);
            }
        }
        Ok(Login::Lent)
    }
}

pub(super) fn memberships(deps: &Deps) -> Memberships {
    let (groups, census) = (deps.catalogue.groups(), deps.safety.census());
    let of = |view: &View| {
        let is_shared = !view.group.gone.is_empty()
            || view.group.members.len() > 1
            || group_mirrors::has_mirrored(&deps.store, &view.id).unwrap_or(true);
        (is_shared && groups.takes_part(view)).then(|| (view.id, present_members(&census, view)))
    };
    groups.all().iter().filter_map(|view| of(view)).collect()
}

/// Plans a check for each video that is assigned to this node and has none, and for its copies from a source that its group has
/// taken over. Reads all captures.
/// Returns the stored videos without an author that may need their first encode.
pub(super) fn plan_checks(deps: &Deps, memberships: &Memberships) -> Result<Vec<VideoId>, StoreError> {
    let catalogue = &deps.catalogue;
    let store = &deps.store;
    // A job plans its next check before it ends. In this order of reading, one of the two is seen.
    let mut running = BTreeSet::new();
    for page in store.pages(&JOBS, JOB_PREFIX, PAGE) {
        running
            .extend(page?.into_iter().filter(|(_, job)| !job.state.ended()).filter_map(|(_, job)| job.video));
    }
    let keys = store.keys(&RECHECKS, None, usize::MAX)?.into_iter();
    let mut planned: BTreeSet<_> = keys.filter_map(|key| Some(due_of(&key)?.1)).collect();
    let mut unplayable = Vec::new();
    for page in store.pages(&CAPTURES, b"", PAGE) {
        let mut batch = Batch::default();
        for (key, row) in page? {
            let Ok(capture) = Cid::from_bytes(&key) else { continue };
            if !planned.contains(&capture)
                && !running.contains(&row.video)
                && own_captures::is_checked_copy(catalogue, &capture, &row)?
                && catalogue.holdings.complete_revision(&capture)?.is_some()
                && let Some(video) = catalogue.video(&row.video)?.filter(has_usable_link)
                && !video.all_captures().any(|capture| planned.contains(&capture))
            {
                let fetched = catalogue.captures.last_summary(&capture, &row)?.fetched_at;
                plan_first_recheck(&mut batch, &capture, fetched, clock::now());
                planned.insert(capture);
            }
            let mut groups = row.groups.iter().filter_map(|group| memberships.get_key_value(group));
            if !groups.any(|group| lacks_author(catalogue, group, &capture, &row))
                || catalogue.holdings.complete_revision(&capture)?.is_none()
            {
                continue;
            }
            let last = catalogue.captures.last_summary(&capture, &row)?;
            if !last.original.is_empty()
                && last.summary.bit_rate.is_none()
                && catalogue.video(&row.video)?.is_some_and(|video| video.capture == Some(capture))
            {
                unplayable.push(row.video.clone());
            }
            if !planned.contains(&capture)
                && !running.contains(&row.video)
                && let Some(video) = catalogue.video(&row.video)?
                && !video.all_captures().any(|capture| planned.contains(&capture))
                && !checks_as_author(catalogue, &video)?
                && let Some(orphan) = Orphan::of(deps, &video)?.filter(Orphan::is_assigned)
            {
                plan_first_recheck(&mut batch, &orphan.capture, orphan.fetched, clock::now());
                planned.insert(orphan.capture);
            }
        }
        store.write(batch)?;
    }
    Ok(unplayable)
}

fn checks_as_author(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    for (capture, row) in own_captures::checked(catalogue, video)? {
        if !own_captures::is_household(catalogue, &row)
            && !catalogue.captures.is_continued(video, &capture)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Most members that stop using their node never leave the group.
fn present_members(census: &Census<'_>, view: &View) -> BTreeSet<NodeId> {
    let absent = census.absent_members(&view.id);
    let members = view.group.members.keys().copied();
    members.filter(|node| view.group.counts(node) && !absent.contains(node)).collect()
}

/// An author can add to its capture only while it stores the data.
fn lacks_author(
    catalogue: &Catalogue,
    (group, present): (&GroupId, &BTreeSet<NodeId>),
    capture: &Cid,
    row: &CaptureRow,
) -> bool {
    let copies = catalogue.copies();
    row.by.is_some_and(|author| {
        !present.contains(&author)
            || (copies.holders(capture, |of, node| of == group && *node == author).is_empty()
                && !copies.is_unreported(group, &author, capture, row.started))
    })
}

/// A request with a secret link stays on its node, and members get the link without the secret. A check would take the site's
/// refusal for a deletion.
pub(super) fn has_usable_link(video: &VideoRow) -> bool {
    video.url.starts_with("http") && (video.id.site() != "generic" || !video.requests.is_empty())
}

/// The holder that checks a video. The videos spread evenly, and only those of a holder that goes move to others.
fn checker(video: &VideoId, holders: &[NodeId]) -> Option<NodeId> {
    let rank = |node: &NodeId| *blake3::hash(format!("{video} {node}").as_bytes()).as_bytes();
    holders.iter().copied().min_by_key(rank)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn holders_share_the_videos_and_take_over_only_those_of_one_that_goes() {
        let [a, b, c] = [1, 2, 3].map(|n| NodeKey::from_secret(&[n; 32]).node_id());
        let mut moved = 0;
        for number in 0..300 {
            let video = format!("niconico:sm{number}").parse().unwrap();
            let first = checker(&video, &[a, b, c]);
            assert_eq!(first, checker(&video, &[c, a, b, a]));
            if first == Some(c) {
                moved += 1;
            } else {
                assert_eq!(first, checker(&video, &[a, b]));
            }
        }
        assert!((70..130).contains(&moved), "{moved}");
    }
}
