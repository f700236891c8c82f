//! Writes entries again whose content would otherwise never reach later members.
//!
//! - An own entry about several videos is withheld as a whole once one of them is withdrawn. Its other subjects are repeated with
//!   the same time, so that the repetition overrides nothing.
//! - A removal can cut off a take-back that this node has applied already. It cannot be undone, so it is forwarded.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp,
    entry::{Body, Entry},
    group::GroupId,
    group_mirror::MirrorChange,
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::copies_key,
};
use horahora_system::{boxed, clock, tasks::spawn_blocking};

use super::{Feeds, FeedsError};
use crate::{
    stored_entries::{self, StoredEntry},
    withdrawals::Withdrawn,
};

/// A random number under [`WITHHELD_PREFIX`]` ‖ group`, while own entries may need a repetition.
const WITHHELD: Table<u64> = Table::named("counted_feeds");
const WITHHELD_PREFIX: &[u8] = b"withheld/";
/// The take-backs to forward, under [`CUT_OFF_PREFIX`]` ‖ group ‖ address`.
const CUT_OFF: Table<EntryBlocks> = Table::named("counted_feeds");
const CUT_OFF_PREFIX: &[u8] = b"cut-off/";
/// The kinds of entries that can name several videos.
const KINDS: [&str; 4] = ["verdict", "listing", "tags", "views"];

/// Keeps writing the entries that become due.
#[boxed]
pub async fn follow(feeds: Feeds) {
    let mut moved = feeds.moved();
    loop {
        if let Err(error) = write_due(&feeds).await {
            tracing::error!("could not repeat entries for later members of a group: {error}");
        }
        if moved.changed().await.is_err() {
            return;
        }
    }
}

/// Writes the entries that are due in the groups of which this node is a member.
#[boxed]
pub(crate) async fn write_due(feeds: &Feeds) -> Result<(), FeedsError> {
    let store = &feeds.store;
    for group in feeds.writable().await {
        for (key, EntryBlocks { entry, body }) in
            store.scan(&CUT_OFF, &key(CUT_OFF_PREFIX, &group), None, usize::MAX)?
        {
            let forward = MirrorChange::Forward { entry, body: body.unwrap_or_default() };
            feeds.publish(&[group], forward.into(), |_, tx| tx.remove(&CUT_OFF, &key)).await?;
        }
        let marker = key(WITHHELD_PREFIX, &group);
        let Some(number) = store.get(&WITHHELD, &marker)? else { continue };
        let (reader, me) = (store.clone(), feeds.me());
        let due = spawn_blocking(move || missing_repetitions(&reader, &group, &me)).await;
        for (at, body) in due.map_err(|error| StoreError::Io(std::io::Error::other(error)))?? {
            feeds.publish_at(&[group], body, Some(at), |_, _| ()).await?;
        }
        let _changing = store.changing();
        if store.get(&WITHHELD, &marker)? == Some(number) {
            store.remove(&WITHHELD, &marker)?;
        }
    }
    Ok(())
}

/// Records that own entries in a group may be withheld now.
pub(crate) fn note_withheld(group: &GroupId, batch: &mut Batch) {
    batch.put(&WITHHELD, &key(WITHHELD_PREFIX, group), &u64::from_le_bytes(clock::random()));
}

/// The same if this node has withdrawn anything from the group.
pub(crate) fn note_withdrawal(
    store: &Store,
    group: &GroupId,
    me: &NodeId,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    if Withdrawn::of(store, group, me).has_any()? {
        note_withheld(group, batch);
    }
    Ok(())
}

/// The same if a new own entry is withheld from the start.
pub(super) fn note_entry(
    store: &Store,
    entry: &Entry,
    body: &Body,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let withdrawn = Withdrawn::of(store, &entry.group, &entry.node);
    if KINDS.contains(&body.kind()) && withdrawn.has_any()? && withdrawn.rest_of(body)?.is_some() {
        note_withheld(&entry.group, batch);
    }
    Ok(())
}

/// Records a take-back that no entry of the group carries any longer.
pub(crate) fn note_cut_off(group: &GroupId, blocks: &EntryBlocks, batch: &mut Batch) {
    let address = Cid::of(Codec::DagCbor, &blocks.entry);
    batch.put(&CUT_OFF, &[key(CUT_OFF_PREFIX, group), address.to_bytes()].concat(), blocks);
}

fn missing_repetitions(
    store: &Store,
    group: &GroupId,
    me: &NodeId,
) -> Result<Vec<(Timestamp, Body)>, StoreError> {
    let withdrawn = Withdrawn::of(store, group, me);
    let (mut written, mut due) = (BTreeSet::new(), Vec::new());
    for stored in stored_entries::read(store, copies_key(group, me), None, &|entry| {
        KINDS.contains(&entry.kind.as_str())
    }) {
        let StoredEntry { entry, body, .. } = stored?;
        written.insert((entry.at, entry.body));
        due.extend(withdrawn.rest_of(&body)?.map(|rest| (entry.at, rest)));
    }
    due.retain(|(at, body)| written.insert((*at, body.block().0)));
    Ok(due)
}

fn key(prefix: &[u8], group: &GroupId) -> Vec<u8> {
    [prefix, &group.to_bytes()].concat()
}
