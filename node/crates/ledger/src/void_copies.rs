//! The hidden copies of void captures that members report, and the admins' decisions about them. Each entry has a row, and is
//! judged when it is read.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    entry::{Body, Entry},
    group::{GroupId, Place},
    request::RequestStatus,
    void_copy::{Description, VoidChange, VoidCopy},
};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::VideoRow,
};
use horahora_system::{boxed, clock};
use serde::{Deserialize, Serialize};

use crate::{
    apply::requests,
    catalogue::{Catalogue, Transaction},
    feeds::{Feeds, FeedsError},
    group_mirrors::rows::{self, Proof, TAKE_BACKS},
    groups::key_of,
    void_captures::{self, is_downloadable, queue_download},
    withdrawals::Withdrawn,
};

/// Under `capture ‖ key of the entry`, so the rows of one writer are in the order of its feeds.
const VOID_COPIES: Table<Row> = Table::named("void_copies");

#[derive(Debug, Serialize, Deserialize)]
struct Row {
    group: GroupId,
    /// Writer, incarnation and number of the entry.
    place: (NodeId, u64, u64),
    at: Timestamp,
    received: Timestamp,
    body: VoidCopy,
}

/// A void capture of which members have reported a copy.
#[derive(Debug, Clone)]
pub struct ReportedCopy {
    pub group: GroupId,
    pub capture: Cid,
    pub description: Description,
    /// The current members that store it. It stays missing if they have all left or lost it.
    pub holders: Vec<NodeId>,
    /// Whether this node has reported the copy and not released it, even if its data is lost.
    pub is_reported_here: bool,
    pub decision: Option<Decision>,
    /// Time at which this node received the report.
    pub received: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    Accept,
    Discard,
}

/// Adds the effect of a member's entry to the batch.
pub fn apply(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &VoidCopy,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = key(entry, body);
    if catalogue.store.get_after(batch, &VOID_COPIES, &key)?.is_some() {
        return Ok(());
    }
    if let VoidChange::Stored(description) = &body.change
        && entry.node == catalogue.me
    {
        void_captures::restore(&catalogue.store, (body.capture, entry.group), description, batch)?;
    }
    let place = (entry.node, entry.incarnation, entry.seq);
    let row = Row { group: entry.group, place, at: entry.at, received: clock::now(), body: body.clone() };
    batch.put(&VOID_COPIES, &key, &row);
    Ok(())
}

/// Undoes an entry that no longer counts.
pub fn revert(entry: &Entry, body: &VoidCopy, batch: &mut Batch) {
    batch.remove(&VOID_COPIES, &key(entry, body));
}

/// Writes an entry of this node.
#[boxed]
pub async fn publish(
    feeds: &Feeds,
    (group, capture): (GroupId, Cid),
    change: VoidChange,
) -> Result<(), FeedsError> {
    feeds.publish(&[group], Body::VoidCopy(VoidCopy { v: 1, capture, change }), |_, _| ()).await.map(drop)
}

/// The reported copies in the groups of this node, without those that all their holders have released.
pub fn reported(catalogue: &Catalogue) -> Result<Vec<ReportedCopy>, StoreError> {
    let rows = catalogue.store.scan(&VOID_COPIES, b"", None, usize::MAX)?;
    let mut all = Vec::new();
    for rows in rows.chunk_by(|(_, a), (_, b)| (a.body.capture, a.group) == (b.body.capture, b.group)) {
        let group = rows[0].1.group;
        let capture = rows[0].1.body.capture;
        let Some(view) = catalogue.groups.get(&group).filter(|view| catalogue.groups.takes_part(view)) else {
            continue;
        };
        let mut reports = BTreeMap::new();
        let mut holders = BTreeSet::new();
        for (_, row) in rows {
            match &row.body.change {
                VoidChange::Stored(description) => {
                    reports.insert(row.place.0, (description, row.received));
                    holders.insert(row.place.0);
                }
                VoidChange::Lost => _ = holders.remove(&row.place.0),
                VoidChange::Released => _ = reports.remove(&row.place.0),
                VoidChange::Accept | VoidChange::Discard => {}
            }
        }
        let Some((description, received)) = reports.values().next().copied() else { continue };
        let mut description = Description::clone(description);
        description.url = description.url.take().filter(|url| is_downloadable(&description.video, url));
        if description.title.is_empty() {
            description.title = description.video.to_string();
        }
        all.push(ReportedCopy {
            group,
            capture,
            description,
            is_reported_here: reports.contains_key(&catalogue.me),
            holders: reports
                .into_keys()
                .filter(|node| holders.contains(node) && view.group.counts(node))
                .collect(),
            decision: latest_decision(rows.iter().map(|(_, row)| row), |place| {
                view.group.is_from_admin(place)
            }),
            received,
        });
    }
    Ok(all)
}

/// The admins' decision about a void capture.
pub fn decision(
    catalogue: &Catalogue,
    group: &GroupId,
    capture: &Cid,
) -> Result<Option<Decision>, StoreError> {
    let Some(view) = catalogue.groups.get(group) else { return Ok(None) };
    let prefix = [capture.to_bytes(), group.to_bytes()].concat();
    let rows = catalogue.store.scan(&VOID_COPIES, &prefix, None, usize::MAX)?;
    Ok(latest_decision(rows.iter().map(|(_, row)| row), |place| view.group.is_from_admin(place)))
}

/// The entry with which the author took a void capture back or withdrew it. That entry may be void too.
pub fn take_back(catalogue: &Catalogue, copy: &Description) -> Result<Option<Proof>, StoreError> {
    let known = catalogue.store.get(&TAKE_BACKS, &rows::take_back_key(&copy.original))?.unwrap_or_default();
    Ok([known.recall, known.withdrawal].into_iter().flatten().find(|proof| proof.at > copy.original.after))
}

/// Makes this node want the video of a reported copy, as a listing does. Returns whether there is a new job.
pub fn want(catalogue: &Catalogue, copy: &ReportedCopy) -> Result<bool, StoreError> {
    let store = &catalogue.store;
    let Description { video: id, title, .. } = &copy.description;
    let Some(url) = &copy.description.url else { return Ok(false) };
    if Withdrawn::of(store, &copy.group, &catalogue.me).has_video(id)? {
        return Ok(false);
    }
    let mut tx = Transaction::begin(store);
    let fresh = || VideoRow::queued(id.clone(), title.clone(), url.clone(), clock::now());
    let mut video = catalogue.video(id)?.unwrap_or_else(fresh);
    let before = (video.groups.len(), video.requests.len());
    video.groups.extend((!video.groups.contains(&copy.group)).then_some(copy.group));
    let mut removed = Vec::new();
    for request in &copy.description.requests {
        let found = requests::find_after(store, &tx, request)?;
        let Some((key, mut row)) = found.filter(|(_, row)| row.group == Some(copy.group)) else { continue };
        if row.stand == RequestStatus::Removed {
            removed.push(row.id);
        } else if requests::add_video(store, &mut row, &mut video, &mut tx)? {
            requests::put(&mut tx, &key, &row);
        }
    }
    if !removed.is_empty() && video.requests.iter().all(|request| removed.contains(request)) {
        return Ok(false);
    }
    if before != (video.groups.len(), video.requests.len()) {
        catalogue.put_video(&mut tx, &video);
    }
    let is_queued = queue_download(catalogue, &copy.group, (id, url), Some(copy.received), &mut tx)?;
    if !tx.is_empty() {
        tx.commit()?;
    }
    Ok(is_queued)
}

fn latest_decision<'a>(
    rows: impl Iterator<Item = &'a Row>,
    is_from_admin: impl Fn(&Place) -> bool,
) -> Option<Decision> {
    let decisions = rows.filter_map(|row| {
        let (node, incarnation, seq) = row.place;
        let decision = match row.body.change {
            VoidChange::Accept => Decision::Accept,
            VoidChange::Discard => Decision::Discard,
            VoidChange::Stored(_) | VoidChange::Released | VoidChange::Lost => return None,
        };
        is_from_admin(&Place { node, incarnation, seq }).then_some(((row.at, row.place), decision))
    });
    decisions.max_by_key(|(order, _)| *order).map(|(_, decision)| decision)
}

fn key(entry: &Entry, body: &VoidCopy) -> Vec<u8> {
    [body.capture.to_bytes(), key_of(entry)].concat()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    #[test]
    fn the_latest_decision_of_an_admin_counts_in_any_order() {
        let [admin, member] = [1, 2].map(|seed| NodeKey::from_secret(&[seed; 32]).node_id());
        let id = Cid::of(Codec::DagCbor, b"id");
        let row = |node, at, change| Row {
            group: id,
            place: (node, 1, at),
            at: Timestamp(at),
            received: Timestamp(0),
            body: VoidCopy { v: 1, capture: id, change },
        };
        let rows = [
            row(member, 3, VoidChange::Discard),
            row(admin, 1, VoidChange::Discard),
            row(admin, 2, VoidChange::Accept),
        ];
        let is_from_admin = |place: &Place| place.node == admin;
        assert_eq!(latest_decision(rows[..1].iter(), is_from_admin), None);
        assert_eq!(latest_decision(rows.iter(), is_from_admin), Some(Decision::Accept));
        assert_eq!(latest_decision(rows.iter().rev(), is_from_admin), Some(Decision::Accept));
    }
}
