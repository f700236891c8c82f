//! Deliberate losses: deleted last copies, and lost videos that were given up. Where the admins govern, only their entries bind
//! the group. Each entry has its rows, which are judged when they are read.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_plan::deletion::Removals;
use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    entry::{Body, Entry},
    group::{GroupId, Place, Role},
    loss::{AcceptedLoss, MAX_CAPTURES},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CAPTURES, VideoRow},
};
use horahora_system::{boxed, clock};
use serde::{Deserialize, Serialize};

use crate::{
    catalogue::{Catalogue, Version},
    copies::Copies,
    feeds::{Feeds, FeedsError},
    groups::{View, key_of},
    keeping, permits,
};

/// Under `capture` for decisions on this node, and under `capture ‖ key of the entry` for entries. Before schema 9, entries
/// had their rows under `capture ‖ group`.
const ACCEPTED_LOSSES: Table<LossRow> = Table::named("accepted_losses");
/// Number of rows read from the database at once.
const PAGE: usize = 500;
const CAPTURES_PER_ENTRY: StepLimit = StepLimit::new("accepted losses", MAX_CAPTURES, 1..=3);

#[derive(Debug, Serialize, Deserialize)]
struct LossRow {
    capture: Cid,
    /// The group of the entry. The entry may arrive before its capture, so the group is compared when the row is read.
    group: Option<GroupId>,
    at: Timestamp,
    /// Writer, incarnation and number of the entry.
    #[serde(default)]
    place: Option<(NodeId, u64, u64)>,
}

/// A row as it counts now.
#[derive(Debug, Clone, Copy)]
enum Consent {
    /// A decision on this node.
    Local,
    Binding(GroupId),
    /// The deletion by a member, which waits for an admin.
    Unconfirmed(GroupId, NodeId),
}

/// Adds the effect of a member's entry to the batch.
pub fn apply(entry: &Entry, loss: &AcceptedLoss, batch: &mut Batch) {
    // An entry from a clock that runs ahead must not outlast later copies.
    let at = entry.at.min(clock::now());
    let place = Some((entry.node, entry.incarnation, entry.seq));
    for capture in &loss.captures {
        batch.remove(&ACCEPTED_LOSSES, &[capture.to_bytes(), entry.group.to_bytes()].concat());
        let row = LossRow { capture: *capture, group: Some(entry.group), at, place };
        batch.put(&ACCEPTED_LOSSES, &key(capture, entry), &row);
    }
}

/// Undoes an entry that no longer counts.
pub fn revert(entry: &Entry, loss: &AcceptedLoss, batch: &mut Batch) {
    for capture in &loss.captures {
        batch.remove(&ACCEPTED_LOSSES, &[capture.to_bytes(), entry.group.to_bytes()].concat());
        batch.remove(&ACCEPTED_LOSSES, &key(capture, entry));
    }
}

/// Adds to the batch that this node accepts the loss of a version.
pub fn accept(version: &Version, batch: &mut Batch) {
    for capture in &version.captures {
        let row = LossRow { capture: capture.id, group: None, at: clock::now(), place: None };
        batch.put(&ACCEPTED_LOSSES, &capture.id.to_bytes(), &row);
    }
}

/// Announces to their groups that this node deletes the last copies of these versions.
#[boxed]
pub async fn announce(feeds: &Feeds, catalogue: &Catalogue, versions: &[Version]) -> Result<(), FeedsError> {
    let mut by_group = BTreeMap::<GroupId, Vec<Cid>>::new();
    for capture in versions.iter().flat_map(|version| &version.captures) {
        for group in catalogue.captures.groups_of(&capture.id)? {
            if permits::may_retract(catalogue, &group, &[capture.id])? {
                by_group.entry(group).or_default().push(capture.id);
            }
        }
    }
    for (group, captures) in by_group {
        publish(feeds, group, &captures).await?;
    }
    Ok(())
}

/// Announces to one group that this node accepts the loss of these captures.
#[boxed]
pub async fn publish(feeds: &Feeds, group: GroupId, captures: &[Cid]) -> Result<(), FeedsError> {
    for captures in captures.chunks(CAPTURES_PER_ENTRY.get()) {
        let loss = AcceptedLoss { v: 1, captures: captures.to_vec() };
        feeds.publish(&[group], Body::AcceptedLoss(loss), |_, _| ()).await?;
    }
    Ok(())
}

/// Whether the loss of all captures of a version is accepted. A later download of the same files is a new capture.
pub fn is_accepted(catalogue: &Catalogue, version: &Version) -> Result<bool, StoreError> {
    let is_own = |group: &GroupId| catalogue.groups().role(group).is_some();
    let has_own = version.groups.iter().any(is_own);
    for capture in &version.captures {
        // The copy of a mirror does not undo the decision of this node's group.
        if has_own
            && version.captures.len() > 1
            && !catalogue.captures.groups_of(&capture.id)?.iter().any(is_own)
        {
            continue;
        }
        let consents = consents(catalogue, &capture.id, &version.groups)?;
        if consents.is_empty() || !unconfirmed(&consents).is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The members whose deletion of a version waits for an admin, each with the group.
pub fn deleted_by(catalogue: &Catalogue, version: &Version) -> Result<Vec<(GroupId, NodeId)>, StoreError> {
    let mut all = BTreeSet::new();
    for capture in &version.captures {
        all.extend(unconfirmed(&consents(catalogue, &capture.id, &version.groups)?));
    }
    Ok(all.into_iter().collect())
}

/// Whether a node has announced the loss of all these captures, and no later report has them. The entry arrives before the
/// node's next report, and until then the earlier report still makes the node a holder.
pub fn is_announced_by(
    store: &Store,
    copies: &Copies,
    node: &NodeId,
    captures: &[Cid],
) -> Result<bool, StoreError> {
    for capture in captures {
        let is_in_force = |row: &LossRow| {
            row.place.is_some_and(|(writer, ..)| writer == *node)
                && !copies.is_reported_after(capture, row.at)
        };
        let rows = store.scan(&ACCEPTED_LOSSES, &capture.to_bytes(), None, usize::MAX)?;
        if !rows.iter().any(|(_, row)| is_in_force(row)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The decisions against a video that a request in a group has to outrank. `requester` is the node that has made it.
pub fn removals(
    catalogue: &Catalogue,
    video: &VideoRow,
    group: &GroupId,
    requester: &NodeId,
) -> Result<Removals, StoreError> {
    let deleted_at = keeping::deletion(&catalogue.store, &video.id)?.map(|row| row.at);
    let (mut lost_at, mut are_bound) = (None, Vec::new());
    for (capture, row) in catalogue.captures.of(video)? {
        let rows = catalogue.store.scan(&ACCEPTED_LOSSES, &capture.to_bytes(), None, usize::MAX)?;
        lost_at = lost_at.max(rows.iter().map(|(_, row)| row.at).max());
        if row.groups.contains(group) {
            let mut is_bound = false;
            for (_, row) in &rows {
                is_bound |= matches!(judge(catalogue, row)?, Consent::Binding(bound) if bound == *group);
            }
            are_bound.push(is_bound);
        }
    }
    let is_subject =
        |view: Arc<View>| view.group.is_governed() && view.group.role(requester) != Some(Role::Admin);
    let is_given_up = !are_bound.is_empty()
        && !are_bound.contains(&false)
        && catalogue.groups().get(group).is_some_and(is_subject);
    Ok(Removals { deleted_at, lost_at, is_given_up })
}

/// Whether an admin has given a video up in one of these groups, in which this node is only a member. It must not bring the
/// video back there.
pub fn is_given_up_in(
    catalogue: &Catalogue,
    video: &VideoId,
    groups: &[GroupId],
) -> Result<bool, StoreError> {
    for group in groups.iter().filter(|group| catalogue.groups().role(group) == Some(Role::Member)) {
        if let Some(video) = catalogue.video(video)?
            && removals(catalogue, &video, group, &catalogue.me())?.is_given_up
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The same for all groups of the video.
pub fn is_given_up(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    is_given_up_in(catalogue, &video.id, &catalogue.groups_of_video(video)?)
}

/// The videos whose last copy a member without the right to bind its group has deleted. An admin may have confirmed that since.
pub fn unconfirmed_videos(catalogue: &Catalogue) -> Result<BTreeSet<VideoId>, StoreError> {
    let mut videos = BTreeSet::new();
    for page in catalogue.store.pages(&ACCEPTED_LOSSES, b"", PAGE) {
        for (_, row) in page? {
            if matches!(judge(catalogue, &row)?, Consent::Unconfirmed(..)) {
                videos.extend(catalogue.captures.row(&row.capture)?.map(|capture| capture.video));
            }
        }
    }
    Ok(videos)
}

/// Forgets the accepted losses of captures that have a copy again. Nobody has agreed to lose that copy.
pub fn forget_restored(catalogue: &Catalogue) -> Result<(), StoreError> {
    let (store, copies) = (&catalogue.store, catalogue.copies());
    for page in store.pages(&ACCEPTED_LOSSES, b"", PAGE) {
        let mut batch = Batch::default();
        for (key, LossRow { capture, at, .. }) in page? {
            let mut is_restored = copies.is_reported_after(&capture, at);
            if copies.is_reported(&catalogue.me(), &capture)
                && let Some(row) = store.get(&CAPTURES, &capture.to_bytes())?
            {
                is_restored |= !keeping::is_deleted(store, &row.video)?;
            }
            if is_restored {
                batch.remove(&ACCEPTED_LOSSES, &key);
            }
        }
        store.write(batch)?;
    }
    Ok(())
}

fn consents(catalogue: &Catalogue, capture: &Cid, groups: &[GroupId]) -> Result<Vec<Consent>, StoreError> {
    let mut rows = catalogue.store.scan(&ACCEPTED_LOSSES, &capture.to_bytes(), None, usize::MAX)?;
    rows.retain(|(_, row)| row.group.is_none_or(|group| groups.contains(&group)));
    rows.iter().map(|(_, row)| judge(catalogue, row)).collect()
}

fn judge(catalogue: &Catalogue, row: &LossRow) -> Result<Consent, StoreError> {
    let Some(group) = row.group else { return Ok(Consent::Local) };
    if let Some(((node, incarnation, seq), view)) = row.place.zip(catalogue.groups().get(&group))
        && view.group.is_governed()
        && !catalogue.approvals().is_written_as_admin(&view, &Place { node, incarnation, seq })?
    {
        return Ok(Consent::Unconfirmed(group, node));
    }
    Ok(Consent::Binding(group))
}

/// Neither the deleting node's own decision nor the consent of another group confirms a deletion.
fn unconfirmed(consents: &[Consent]) -> Vec<(GroupId, NodeId)> {
    let is_bound =
        |group| consents.iter().any(|one| matches!(one, Consent::Binding(bound) if *bound == group));
    let waiting = consents.iter().filter_map(|one| match *one {
        Consent::Unconfirmed(group, node) if !is_bound(group) => Some((group, node)),
        _ => None,
    });
    waiting.collect()
}

fn key(capture: &Cid, entry: &Entry) -> Vec<u8> {
    [capture.to_bytes(), key_of(entry)].concat()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey, holdings::Holdings};

    use super::{Consent::*, *};
    use crate::copies::OwnStatus;

    #[tokio::test]
    async fn an_announced_loss_counts_before_the_next_report_and_until_a_later_copy() {
        let [group, capture, newer] = [b"a", b"b", b"c"].map(|name| Cid::of(Codec::DagCbor, name));
        let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let keys = [1, 2].map(|n| NodeKey::from_secret(&[n; 32]));
        let stores = [0, 1].map(|n: usize| Store::open(dirs[n].path()).unwrap());
        let [deleter, reader] =
            [0, 1].map(|n: usize| Copies::open(stores[n].clone(), keys[n].node_id()).unwrap());
        let [node, other] = [keys[0].node_id(), keys[1].node_id()];
        let is_announced =
            |node: NodeId, captures: &[Cid]| is_announced_by(&stores[1], &reader, &node, captures).unwrap();
        let announce = |at: Timestamp| {
            let row = LossRow { capture, group: Some(group), at, place: Some((node, 1, 0)) };
            stores[1].put(&ACCEPTED_LOSSES, &capture.to_bytes(), &row).unwrap();
        };
        deleter.set_own(&[group], &capture, true);
        let (record, shelves) = deleter.answer(&keys[0], &group, OwnStatus::default(), b"");
        reader.apply(&Holdings::decode(&record).unwrap(), &record, &shelves).unwrap();
        let reported_at = reader.nodes(&group)[&node].at;
        assert!(!is_announced(node, &[capture]));

        announce(reported_at.plus_ms(1));
        assert!(is_announced(node, &[capture]));
        assert!(!is_announced(other, &[capture]), "another holder keeps its copy");
        assert!(!is_announced(node, &[capture, newer]), "the same files were downloaded again");
        announce(Timestamp(reported_at.0 - 1));
        assert!(!is_announced(node, &[capture]), "the node has a copy again");
    }

    #[test]
    fn only_an_admin_of_the_same_group_confirms_a_deletion() {
        let [group, other] = [b"a", b"b"].map(|name| Cid::of(Codec::DagCbor, name));
        let member = NodeKey::from_secret(&[1; 32]).node_id();
        for (further, waits) in [(Local, true), (Binding(other), true), (Binding(group), false)] {
            let found = unconfirmed(&[Unconfirmed(group, member), further]);
            assert_eq!(found, Vec::from_iter(waits.then_some((group, member))), "{further:?}");
        }
    }
}
