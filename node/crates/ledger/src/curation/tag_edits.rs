//! Extends the revert of a member's statements to its `tags` entries.
//!
//! Tags are part of a video's row, so readers cannot decide about them. The reverts under which a group's entries were applied are
//! therefore stored, and [`settle`] applies the difference to those in effect.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{
    NodeId,
    curation::{Curation, Statement},
    entry::{Body, Entry},
    group::{GroupId, Place, Role},
    moderation::Tags,
};
use horahora_storage::db::{Batch, Store, StoreError, Table};

use super::{
    rows,
    rules::{Reverts, is_within},
};
use crate::{
    catalogue::{Catalogue, Transaction, tags},
    groups::{View, feed_of, key_of, place},
    stored_entries::{self, StoredEntry},
};

/// Under [`APPLIED_PREFIX`]` ‖ group`.
const APPLIED: Table<Vec<AppliedRevert>> = Table::named("counted_feeds");
const APPLIED_PREFIX: &[u8] = b"reverts/";
/// Writer, incarnation and number of each entry from a member, under [`EDITS_PREFIX`]` ‖ key of the entry`.
const EDITS: Table<(NodeId, u64, u64)> = Table::named("counted_feeds");
const EDITS_PREFIX: &[u8] = b"tag-edits/";
/// Rows per database read.
const PAGE: usize = 1_000;

/// A node with the last undone entry of each of its feeds.
type AppliedRevert = (NodeId, Vec<(u64, u64)>);

/// The numbers of one member's statements and edits of tags.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ChangeCounts {
    /// Those that a revert would undo.
    pub revertible: usize,
    /// Those that a revert has undone.
    pub reverted: usize,
}

/// The present and former members that have made changes in a group.
pub fn change_counts(
    catalogue: &Catalogue,
    group: &GroupId,
) -> Result<BTreeMap<NodeId, ChangeCounts>, StoreError> {
    let (curated, mut all) = (super::of(catalogue, group)?, BTreeMap::<NodeId, ChangeCounts>::new());
    for (node, count) in &curated.writers {
        all.entry(*node).or_default().revertible = *count;
    }
    for (node, count) in &curated.reverted {
        all.entry(*node).or_default().reverted = *count;
    }
    let (store, prefix) = (&catalogue.store, [EDITS_PREFIX, &group.to_bytes()].concat());
    let reverts = applied(store, group)?;
    for page in store.pages(&EDITS, &prefix, PAGE) {
        for (_, (node, incarnation, seq)) in page? {
            let counts = all.entry(node).or_default();
            if is_within(&reverts, &Place { node, incarnation, seq }) {
                counts.reverted += 1;
            } else {
                counts.revertible += 1;
            }
        }
    }
    Ok(all)
}

/// Adds the effects of a member's entry to the transaction, unless a revert covers the entry.
pub(crate) fn apply(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Tags,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    record(entry, tx);
    if is_within(&applied(&catalogue.store, &entry.group)?, &place_of(entry)) {
        return Ok(());
    }
    tags::apply(catalogue, (entry.at, entry.node), Some(entry.group), body, tx)
}

/// Counts an entry among the changes of its writer.
pub(crate) fn record(entry: &Entry, batch: &mut Batch) {
    batch.put(&EDITS, &edit_key(entry), &(entry.node, entry.incarnation, entry.seq));
}

/// Removes all tags of an entry's writer from its videos. The caller applies the entries that still count again.
pub(crate) fn undo(
    catalogue: &Catalogue,
    entry: &Entry,
    body: &Tags,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    tx.remove(&EDITS, &edit_key(entry));
    for video in &body.videos {
        tags::forget(catalogue, video, &|group, node| (group, node) == (entry.group, entry.node), tx)?;
    }
    Ok(())
}

/// Calls [`settle`] if a revert is among the bodies of entries that were just stored.
pub(crate) fn follow_reverts(
    catalogue: &Catalogue,
    group: &GroupId,
    bodies: &[Body],
) -> Result<(), StoreError> {
    let is_revert =
        |body: &Body| matches!(body, Body::Curation(Curation { statement: Statement::Revert { .. }, .. }));
    if !bodies.iter().any(is_revert) {
        return Ok(());
    }
    let store = catalogue.store.derived();
    let mut tx = Transaction::begin(&store);
    catalogue.groups.get(group).map_or(Ok(()), |view| settle(catalogue, &view, &mut tx))
}

/// Undoes the entries that a revert has begun to cover, and applies those that it no longer covers. The transaction must be empty.
/// The reverts are written last, so the next start repeats an interrupted call.
pub(crate) fn settle(catalogue: &Catalogue, view: &View, tx: &mut Transaction) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let (before, after) = (applied(store, &view.id)?, rows::reverts(store, view)?);
    if before == after {
        return Ok(());
    }
    let is_edit =
        |entry: &Entry| entry.kind == "tags" && view.group.role_at(&place_of(entry)) >= Some(Role::Member);
    let has_changed = |entry: &Entry| {
        is_edit(entry) && is_within(&before, &place_of(entry)) != is_within(&after, &place_of(entry))
    };
    let mut videos = BTreeSet::new();
    for stored in stored_entries::read(store, view.id.to_bytes(), None, &has_changed) {
        let StoredEntry { entry, body: Body::Tags(body), .. } = stored? else { continue };
        undo(catalogue, &entry, &body, tx)?;
        record(&entry, tx);
        videos.extend(body.videos);
        tx.commit_if_full()?;
    }
    if !videos.is_empty() {
        // A video's row has only the latest edit of each tag, so the replaced ones come from their entries.
        let counts = |entry: &Entry| is_edit(entry) && !is_within(&after, &place_of(entry));
        for stored in stored_entries::read(store, view.id.to_bytes(), None, &counts) {
            let StoredEntry { entry, body: Body::Tags(mut body), .. } = stored? else { continue };
            body.videos.retain(|video| videos.contains(video));
            tags::apply(catalogue, (entry.at, entry.node), Some(view.id), &body, tx)?;
            tx.commit_if_full()?;
        }
    }
    tx.put(&APPLIED, &applied_key(&view.id), &Vec::from_iter(after));
    tx.commit()
}

/// Removes the records of a group.
pub(super) fn forget(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    let prefix = [EDITS_PREFIX, &group.to_bytes()].concat();
    for page in store.pages(&EDITS, &prefix, PAGE) {
        page?.iter().for_each(|(key, _)| batch.remove(&EDITS, key));
    }
    batch.remove(&APPLIED, &applied_key(group));
    Ok(())
}

fn applied(store: &Store, group: &GroupId) -> Result<Reverts, StoreError> {
    Ok(store.get(&APPLIED, &applied_key(group))?.into_iter().flatten().collect())
}

fn applied_key(group: &GroupId) -> Vec<u8> {
    [APPLIED_PREFIX, &group.to_bytes()].concat()
}

fn edit_key(entry: &Entry) -> Vec<u8> {
    [EDITS_PREFIX, &key_of(entry)].concat()
}

fn place_of(entry: &Entry) -> Place {
    place(&feed_of(entry), entry.seq)
}
