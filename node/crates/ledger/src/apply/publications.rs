//! The order in which an author has published the revisions of a capture and taken it back. These entries can be in several groups
//! and incarnations, whose feeds arrive in any order.

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    entry::{Body, Capture, Entry},
    feed::FeedId,
    group::{GroupId, Place},
    withdrawal::Withdrawal,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::copies_key,
};
use serde::{Deserialize, Serialize};

use super::{recall, withdrawal};
use crate::{
    audiences,
    catalogue::{Catalogue, Transaction},
};

/// Under `group ‖ author ‖ capture`.
const PUBLICATIONS: Table<Latest> = Table::named("publications");

type Field = fn(&mut Latest) -> &mut Option<(u64, u64)>;

/// The incarnation and the number of the latest entry of each kind.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Latest {
    #[serde(rename = "c", default, skip_serializing_if = "Option::is_none")]
    capture: Option<(u64, u64)>,
    #[serde(rename = "w", default, skip_serializing_if = "Option::is_none")]
    withdrawal: Option<(u64, u64)>,
    #[serde(rename = "r", default, skip_serializing_if = "Option::is_none")]
    recall: Option<(u64, u64)>,
    #[serde(rename = "v", default, skip_serializing_if = "Vec::is_empty")]
    revisions: Vec<Revision>,
    /// The further entries that name one of these manifests. They share a video again after its withdrawal.
    #[serde(rename = "a", default, skip_serializing_if = "Vec::is_empty")]
    again: Vec<Revision>,
}

/// The first entry of a group that names a manifest.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Revision {
    #[serde(rename = "m")]
    manifest: Cid,
    #[serde(rename = "p")]
    position: Option<(u64, u64)>,
    #[serde(rename = "t")]
    at: Timestamp,
}

impl Latest {
    fn revision(&self, manifest: &Cid) -> Option<&Revision> {
        self.revisions.iter().rfind(|revision| revision.manifest == *manifest)
    }

    fn add_revision(&mut self, entry: &Entry, manifest: Cid) {
        let new = Revision { manifest, position: position(entry), at: entry.at };
        let known = self.revision(&manifest).copied();
        if known.is_none_or(|known| known.position > new.position) {
            self.revisions.retain(|known| known.manifest != manifest);
            self.revisions.push(new);
            self.again.extend(known);
        } else if known.iter().chain(&self.again).all(|known| known.position != new.position) {
            self.again.push(new);
        }
    }
}

/// The signed time at which a capture entered a group: that of its first entry since its last withdrawal, if it has one.
pub(crate) fn entered(
    store: &Store,
    batch: &Batch,
    (group, author): (&GroupId, &NodeId),
    capture: &Cid,
) -> Result<Option<Timestamp>, StoreError> {
    let latest = store.get_after(batch, &PUBLICATIONS, &key_in(group, author, capture))?.unwrap_or_default();
    let (ended, all) = (latest.withdrawal.max(latest.recall), latest.revisions.iter().chain(&latest.again));
    Ok(all.min_by_key(|revision| (revision.position < ended, revision.position)).map(|revision| revision.at))
}

/// The manifests of a capture's entries in a group since its last withdrawal, with their signed times, in the order of the feed.
pub(crate) fn revisions(
    store: &Store,
    batch: &Batch,
    (group, author): (&GroupId, &NodeId),
    capture: &Cid,
) -> Result<Vec<(Cid, Timestamp)>, StoreError> {
    let latest = store.get_after(batch, &PUBLICATIONS, &key_in(group, author, capture))?.unwrap_or_default();
    let (ended, all) = (latest.withdrawal.max(latest.recall), latest.revisions.iter().chain(&latest.again));
    let mut current: Vec<_> = all.filter(|revision| revision.position >= ended).collect();
    current.sort_by_key(|revision| revision.position);
    Ok(current.into_iter().map(|revision| (revision.manifest, revision.at)).collect())
}

/// Records the position of a capture that counts, of a withdrawal or of a recall.
pub(crate) fn record(store: &Store, entry: &Entry, body: &Body, batch: &mut Batch) -> Result<(), StoreError> {
    let (captures, field): (&[Cid], Field) = match body {
        Body::Capture(body) => (std::slice::from_ref(&body.capture), |latest| &mut latest.capture),
        Body::Withdrawal(body) => (&body.captures, |latest| &mut latest.withdrawal),
        Body::Recall(body) => (&body.captures, |latest| &mut latest.recall),
        _ => return Ok(()),
    };
    for capture in captures {
        let mut latest = get(store, entry, capture, batch)?;
        let known = field(&mut latest);
        *known = (*known).max(position(entry));
        if let Body::Capture(body) = body {
            latest.add_revision(entry, body.manifest);
        }
        batch.put(&PUBLICATIONS, &key(entry, capture), &latest);
    }
    Ok(())
}

/// Whether the entry's writer has not published a capture again since that entry.
pub(crate) fn is_current(
    store: &Store,
    entry: &Entry,
    capture: &Cid,
    batch: &Batch,
) -> Result<bool, StoreError> {
    Ok(get(store, entry, capture, batch)?.capture <= position(entry))
}

/// How many of a capture's last `revisions` were published after this entry. A group lacks the revisions from before a video was
/// shared with it, so they can arrive last. The author's clock decides only where the entry's own group gives no order.
pub(crate) fn count_later_revisions(
    catalogue: &Catalogue,
    entry: &Entry,
    capture: &Cid,
    revisions: &[Cid],
    batch: &Batch,
) -> Result<usize, StoreError> {
    let here = get(&catalogue.store, entry, capture, batch)?;
    let is_earlier =
        |manifest: &Cid| here.revision(manifest).is_some_and(|one| one.position <= position(entry));
    let candidates = revisions.rsplit(is_earlier).next().unwrap_or_default();
    if candidates.is_empty() {
        return Ok(0);
    }
    let groups = in_all_groups(catalogue, &entry.node, capture, batch)?;
    let is_later = |manifest: &Cid| {
        let times = groups.iter().filter_map(|group| group.revision(manifest)).map(|one| one.at);
        here.revision(manifest).is_some() || times.min().is_some_and(|at| at > entry.at)
    };
    Ok(candidates.iter().skip_while(|manifest| !is_later(manifest)).count())
}

/// The latest time at which this node has published a revision of its capture, in any group.
pub(crate) fn latest_time(catalogue: &Catalogue, capture: &Cid) -> Result<Option<Timestamp>, StoreError> {
    let groups = in_all_groups(catalogue, &catalogue.me(), capture, &Batch::default())?;
    Ok(groups.iter().flat_map(|group| &group.revisions).map(|revision| revision.at).max())
}

/// The places of the entries with which this node has published a capture in a group.
pub(crate) fn own_places(
    catalogue: &Catalogue,
    group: &GroupId,
    capture: &Cid,
) -> Result<Vec<Place>, StoreError> {
    let node = catalogue.me();
    let latest = catalogue.store.get(&PUBLICATIONS, &key_in(group, &node, capture))?.unwrap_or_default();
    let positions = latest.revisions.iter().filter_map(|revision| revision.position).chain(latest.capture);
    Ok(positions.map(|(incarnation, seq)| Place { node, incarnation, seq }).collect())
}

/// Whether this node's last entry about a capture in any group is a withdrawal or recall that the group does not store.
pub(crate) fn has_cut_off_withdrawal(catalogue: &Catalogue, capture: &Cid) -> Result<bool, StoreError> {
    let node = catalogue.me();
    for view in catalogue.groups().all() {
        let latest =
            catalogue.store.get(&PUBLICATIONS, &key_in(&view.id, &node, capture))?.unwrap_or_default();
        if let Some((incarnation, seq)) =
            latest.withdrawal.max(latest.recall).filter(|place| Some(*place) > latest.capture)
            && !view.group.limit(&FeedId { group: view.id, node, incarnation }).allows(seq)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) fn is_taken_back(
    store: &Store,
    entry: &Entry,
    capture: &Cid,
    batch: &Batch,
) -> Result<bool, StoreError> {
    let latest = get(store, entry, capture, batch)?;
    Ok(latest.withdrawal.max(latest.recall) > latest.capture)
}

/// Applies a withdrawal or a recall to the captures that were not published again.
pub(crate) fn take_back(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Body,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let (Body::Withdrawal(all) | Body::Recall(all)) = body else { return Ok(()) };
    record(&catalogue.store, entry, body, tx)?;
    let mut current = Withdrawal { captures: Vec::new(), ..all.clone() };
    for capture in &all.captures {
        current.captures.extend(is_current(&catalogue.store, entry, capture, tx)?.then_some(*capture));
    }
    apply(catalogue, entry, &current, matches!(body, Body::Recall(_)), tx)
}

/// Repeats the withdrawal or recall of a capture whose entry has arrived after it.
pub(crate) fn take_back_again(
    catalogue: &Catalogue,
    entry: &Entry,
    Capture { capture, video, .. }: &Capture,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let is_withdrawn_here = entry.node == catalogue.me()
        && audiences::get(&catalogue.store, tx, video)?
            .is_some_and(|facts| facts.is_withdrawn_only_here(&entry.group));
    if !is_withdrawn_here && !is_taken_back(&catalogue.store, entry, capture, tx)? {
        return Ok(());
    }
    let latest = get(&catalogue.store, entry, capture, tx)?;
    let body = Withdrawal { v: 1, captures: vec![*capture], requests: Vec::new() };
    apply(catalogue, entry, &body, latest.recall > latest.capture, tx)
}

/// The entries that still count are recorded again afterwards.
pub(crate) fn forget_capture(
    store: &Store,
    entry: &Entry,
    capture: &Cid,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let latest = get(store, entry, capture, batch)?;
    batch.put(
        &PUBLICATIONS,
        &key(entry, capture),
        &Latest { capture: None, revisions: Vec::new(), ..latest },
    );
    Ok(())
}

/// Removes the records of a group.
pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, _) in store.scan(&PUBLICATIONS, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&PUBLICATIONS, &key);
    }
    Ok(())
}

fn apply(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Withdrawal,
    is_recall: bool,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let apply = if is_recall { recall::apply } else { withdrawal::apply };
    apply(catalogue, (&entry.group, &entry.node), body, tx)
}

fn get(store: &Store, entry: &Entry, capture: &Cid, batch: &Batch) -> Result<Latest, StoreError> {
    Ok(store.get_after(batch, &PUBLICATIONS, &key(entry, capture))?.unwrap_or_default())
}

fn in_all_groups(
    catalogue: &Catalogue,
    author: &NodeId,
    capture: &Cid,
    batch: &Batch,
) -> Result<Vec<Latest>, StoreError> {
    let mut all = Vec::new();
    for view in catalogue.groups().all() {
        all.extend(catalogue.store.get_after(batch, &PUBLICATIONS, &key_in(&view.id, author, capture))?);
    }
    Ok(all)
}

fn position(entry: &Entry) -> Option<(u64, u64)> {
    Some((entry.incarnation, entry.seq))
}

fn key(entry: &Entry, capture: &Cid) -> Vec<u8> {
    key_in(&entry.group, &entry.node, capture)
}

fn key_in(group: &GroupId, author: &NodeId, capture: &Cid) -> Vec<u8> {
    [copies_key(group, author), capture.to_bytes()].concat()
}
