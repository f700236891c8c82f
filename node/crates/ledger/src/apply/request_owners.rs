//! Decides which changes of a request count. Where the admins govern, only those of the requester and of admins do.
//!
//! A change can arrive before the charter or the role that decides about it. So all changes are recorded, and [`reconcile`]
//! corrects the requests whenever the group changes.

use std::collections::BTreeMap;

use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified,
    entry::{Entry, Request},
    feed::FeedId,
    group::{Group, GroupId, Role},
    request::{RequestChange, RequestStatus},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{Block, REQUEST_KEYS, RequestRow, entry_of},
};
use serde::{Deserialize, Serialize};

use super::{admission, requests};
use crate::{
    catalogue::{Catalogue, Transaction},
    events::Event,
    groups::{View, key_of, place},
};

/// The entries of the kind `request`, under `group ‖ address of the entry`.
const AUTHORS: Table<AuthorRow> = Table::named("request_authors");
/// The entries of the kind `request-change`, under their keys.
const CHANGES: Table<ChangeRow> = Table::named("request_changes");

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct AuthorRow {
    node: NodeId,
    follow: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct ChangeRow {
    at: Timestamp,
    change: RequestChange,
}

type Stamp = (Timestamp, NodeId);

/// The recorded changes of one request.
#[derive(Debug, Default)]
struct History {
    /// The latest change that counts.
    latest: Option<(Stamp, RequestChange)>,
    void: Vec<Stamp>,
}

/// Whether `node` may change a request now. The first requester of a link must not end it for the members that also want it.
#[must_use]
pub fn may_change(group: &Group, node: &NodeId, request: &RequestRow) -> bool {
    let is_only_requester = request.by.is_none_or(|by| by == *node)
        && request.subscribers.iter().all(|other| other == node || !group.counts(other));
    !group.is_governed() || is_only_requester || group.role(node) == Some(Role::Admin)
}

/// Whether the change in an entry counts.
pub(super) fn counts(
    store: &Store,
    batch: &Batch,
    view: &View,
    (feed, seq): (&FeedId, u64),
    change: &RequestChange,
) -> Result<bool, StoreError> {
    let (group, place) = (&view.group, place(feed, seq));
    if !group.limit(feed).allows(seq) {
        return Ok(false);
    }
    if group.is_from_admin(&place) {
        return Ok(true);
    }
    // The author of the named entry is the same on every node. The first requester of a link is not.
    let author = store.get_after(batch, &AUTHORS, &author_key(&view.id, &change.request))?;
    let is_own = author.is_some_and(|author| author.node == feed.node);
    Ok(group.role(&feed.node) != Some(Role::Follower) && (is_own || !group.is_governed_at(&place)))
}

/// Gives each request of a group the latest change that counts.
pub(crate) fn reconcile(catalogue: &Catalogue, view: &View) -> Result<(), StoreError> {
    if view.group.charter_number() == 0 {
        return Ok(());
    }
    let store = &catalogue.store;
    let mut histories = BTreeMap::<Cid, History>::new();
    for (key, ChangeRow { at, change }) in store.scan(&CHANGES, &view.id.to_bytes(), None, usize::MAX)? {
        let found = requests::find(store, &change.request)?.filter(|(_, row)| row.group == Some(view.id));
        let Some(((feed, seq), (_, row))) = entry_of(&key).zip(found) else { continue };
        let (history, stamp) = (histories.entry(row.id).or_default(), (at, feed.node));
        if !counts(store, &Batch::default(), view, (&feed, seq), &change)? {
            history.void.push(stamp);
        } else if history.latest.as_ref().is_none_or(|(known, _)| *known <= stamp) {
            history.latest = Some((stamp, change));
        }
    }
    histories.into_iter().try_for_each(|(request, history)| correct(catalogue, &view.id, &request, history))
}

fn correct(catalogue: &Catalogue, group: &GroupId, id: &Cid, history: History) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let mut tx = Transaction::begin(store);
    let Some((key, mut row)) = requests::find(store, id)? else { return Ok(()) };
    let latest = history.latest.as_ref().map(|(stamp, _)| *stamp);
    let is_void = row.changed.is_some_and(|applied| history.void.contains(&applied));
    if latest == row.changed || (!is_void && latest < row.changed) {
        return Ok(());
    }
    let follow = store.get(&AUTHORS, &author_key(group, id))?.is_some_and(|author| author.follow);
    let options = requests::told_options(follow);
    let unchanged = RequestChange { v: 1, request: *id, stand: RequestStatus::Active, options };
    let change = history.latest.map_or(unchanged, |(_, change)| change);
    if change.stand != RequestStatus::Removed
        && let Some(name) = requests::source(&row.url).map(|url| requests::canonical(&url, group))
        && store.get(&REQUEST_KEYS, name.as_bytes())?.is_none()
    {
        // A removal deletes the lookup key.
        tx.put(&REQUEST_KEYS, name.as_bytes(), &Block(key.clone()));
    }
    row.changed = latest;
    admission::change_request(store, &catalogue.approvals, &key, &mut row, &change, &mut tx)?;
    tx.commit()?;
    catalogue.events.emit(Event::Request(*id));
    Ok(())
}

pub(crate) fn record_request(entry: &Verified<Entry>, request: &Request, batch: &mut Batch) {
    let row = AuthorRow { node: entry.node, follow: request.follow };
    batch.put(&AUTHORS, &author_key(&entry.group, &entry.block().0), &row);
}

pub(crate) fn record_change(entry: &Entry, change: &RequestChange, at: Timestamp, batch: &mut Batch) {
    batch.put(&CHANGES, &key_of(entry), &ChangeRow { at, change: change.clone() });
}

pub(crate) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    for (key, _) in store.scan(&AUTHORS, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&AUTHORS, &key);
    }
    for (key, _) in store.scan(&CHANGES, &group.to_bytes(), None, usize::MAX)? {
        batch.remove(&CHANGES, &key);
    }
    Ok(())
}

fn author_key(group: &GroupId, request: &Cid) -> Vec<u8> {
    [group.to_bytes(), request.to_bytes()].concat()
}
