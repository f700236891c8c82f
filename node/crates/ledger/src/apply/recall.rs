//! Applies entries with which a node takes its personal videos back. Other nodes forget the captures at once, and the garbage
//! collector then deletes their blobs. They remember each recall, because a restore can bring the blobs back.

use std::collections::BTreeSet;

use horahora_protocol::{
    Cid, NodeId, VideoId,
    entry::{Body, kind_of},
    group::GroupId,
    limits,
    message::EntryBlocks,
    withdrawal::Withdrawal,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CAPTURES, ENTRIES, entry_of},
};
use serde::{Deserialize, Serialize};

use super::withdrawal;
use crate::{
    audiences::{self, Choice, Facts},
    catalogue::{Catalogue, Transaction},
    donations,
};

/// Captures whose blobs are still to be deleted, under their IDs.
pub const RECALLS: Table<Recalled> = Table::named("recalls");
/// Under [`REMEMBERED_PREFIX`]` ‖ capture ‖ writer`. Backups have this table.
const REMEMBERED: Table<Remembered> = Table::named("withdrawn");
const REMEMBERED_PREFIX: &[u8] = b"recalled";

/// A capture that its author took back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recalled {
    pub capture: Cid,
    pub video: VideoId,
    pub revisions: Vec<Cid>,
}

/// The lasting record of a recall by another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remembered {
    pub capture: Cid,
    pub writer: NodeId,
    /// `None` while this node does not know the capture, and therefore not whether the writer is its author.
    pub video: Option<VideoId>,
}

impl Remembered {
    pub fn put(&self, batch: &mut Batch) {
        batch.put(&REMEMBERED, &remembered_key(&self.capture, &self.writer), self);
    }
}

/// The effect of an entry on one capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Effect {
    /// It stays, and is marked private.
    Mark,
    /// At most, it leaves the group.
    Keep,
    Delete,
}

/// Adds the effects of an entry by `writer` in `group` to the transaction.
pub fn apply(
    catalogue: &Catalogue,
    (group, writer): (&GroupId, &NodeId),
    body: &Withdrawal,
    tx: &mut Transaction,
) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let local = catalogue.groups.local();
    for capture in &body.captures {
        let key = capture.to_bytes();
        let Some(row) = store.get_after(tx, &CAPTURES, &key)? else {
            remember_unknown(catalogue, capture, writer, tx)?;
            continue;
        };
        if row.by.unwrap_or(catalogue.me) == *writer && donations::remove(catalogue, capture, tx)? {
            continue;
        }
        let has_other_group = row.groups.iter().any(|other| other != group && *other != local);
        match effect(row.by.unwrap_or(catalogue.me) == *writer, row.by.is_none(), has_other_group) {
            Effect::Keep => {}
            // The owner took back only an older version.
            Effect::Mark if catalogue.captures.file_versions().is_replaced(&row.video, capture, tx)? => {}
            Effect::Mark => {
                let facts = audiences::get(store, tx, &row.video)?.unwrap_or_default();
                audiences::put(
                    &row.video,
                    &Facts { is_personal: true, choice: Choice::Private, marks_only_files: false, ..facts },
                    tx,
                );
            }
            Effect::Delete => {
                withdrawal::note_leaving(catalogue, (group, writer), (capture, &row.video), tx)?;
                catalogue.drop_capture(&key, &row, &row.revisions, tx)?;
                Remembered { capture: *capture, writer: *writer, video: Some(row.video.clone()) }.put(tx);
                let mut revisions = row.revisions;
                revisions
                    .extend(store.get_after(tx, &RECALLS, &key)?.into_iter().flat_map(|old| old.revisions));
                tx.put(&RECALLS, &key, &Recalled { capture: *capture, video: row.video, revisions });
            }
        }
    }
    withdrawal::apply(catalogue, (group, writer), body, tx)
}

/// All recalls by other nodes whose captures were not published again.
pub fn remembered(store: &Store) -> Result<Vec<Remembered>, StoreError> {
    Ok(store
        .scan(&REMEMBERED, REMEMBERED_PREFIX, None, usize::MAX)?
        .into_iter()
        .map(|(_, row)| row)
        .collect())
}

/// Whether another node has recalled a capture that was not published again.
pub fn is_remembered(store: &Store, capture: &Cid) -> Result<bool, StoreError> {
    let prefix = [REMEMBERED_PREFIX, &capture.to_bytes()].concat();
    Ok(!store.scan(&REMEMBERED, &prefix, None, 1)?.is_empty())
}

/// Removes the bodies of the entries that published recalled captures, because they have the titles. The chain stays valid.
pub fn erase_entries(catalogue: &Catalogue) -> Result<(), StoreError> {
    let store = &catalogue.store;
    let recalled: BTreeSet<_> = remembered(store)?.into_iter().map(|one| (one.capture, one.writer)).collect();
    if recalled.is_empty() {
        return Ok(());
    }
    for page in store.pages(&ENTRIES, b"", limits::BATCH_ENTRIES) {
        for (key, row) in
            page?.into_iter().filter(|(_, row)| kind_of(&row.entry).is_some_and(|kind| kind == "capture"))
        {
            let body = row.body.as_ref().map(|body| Body::decode("capture", body));
            let (Some((feed, _)), Some(Ok(Body::Capture(body)))) = (entry_of(&key), body) else { continue };
            if recalled.contains(&(body.capture, feed.node))
                && catalogue.captures.row(&body.capture)?.is_none()
            {
                store.put(&ENTRIES, &key, &EntryBlocks { body: None, ..row })?;
            }
        }
    }
    Ok(())
}

/// Ends the recall of a capture that its author publishes again.
pub(super) fn forget(capture: &Cid, author: &NodeId, batch: &mut Batch) {
    batch.remove(&REMEMBERED, &remembered_key(capture, author));
}

fn remember_unknown(
    catalogue: &Catalogue,
    capture: &Cid,
    writer: &NodeId,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let known = catalogue.store.get_after(batch, &REMEMBERED, &remembered_key(capture, writer))?;
    if *writer != catalogue.me && known.is_none() {
        Remembered { capture: *capture, writer: *writer, video: None }.put(batch);
    }
    Ok(())
}

fn remembered_key(capture: &Cid, writer: &NodeId) -> Vec<u8> {
    [REMEMBERED_PREFIX, &capture.to_bytes(), writer.public_key().as_slice()].concat()
}

fn effect(is_by_writer: bool, is_own: bool, has_other_group: bool) -> Effect {
    match (is_by_writer, is_own, has_other_group) {
        (true, true, _) => Effect::Mark,
        (true, false, false) => Effect::Delete,
        (true, false, true) | (false, ..) => Effect::Keep,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_author_makes_other_nodes_delete_a_capture() {
        for (is_own, has_other_group, by_author) in [
            (false, false, Effect::Delete),
            (false, true, Effect::Keep),
            (true, false, Effect::Mark),
            (true, true, Effect::Mark),
        ] {
            assert_eq!(effect(true, is_own, has_other_group), by_author);
            assert_eq!(effect(false, is_own, has_other_group), Effect::Keep);
        }
    }
}
