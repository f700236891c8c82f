//! Losses that an admin has accepted, by deleting a last copy or by giving up a lost video.

use std::collections::BTreeMap;

use horahora_protocol::{
    Cid, Timestamp,
    entry::{Body, Entry},
    group::GroupId,
    loss::{AcceptedLoss, MAX_CAPTURES},
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::{CAPTURES, DROPPED},
};
use horahora_system::{boxed, clock};
use serde::{Deserialize, Serialize};

use crate::{
    catalogue::{Catalogue, Version},
    feeds::{Feeds, FeedsError},
};

/// Under `capture` for decisions on this node, and under `capture ‖ group` for entries.
const ACCEPTED_LOSSES: Table<LossRow> = Table::named("accepted_losses");
/// Number of rows read from the database at once.
const PAGE: usize = 500;

#[derive(Debug, Serialize, Deserialize)]
struct LossRow {
    capture: Cid,
    /// The group of the entry. The entry may arrive before its capture, so the group is compared when the row is read.
    group: Option<GroupId>,
    at: Timestamp,
}

/// Adds the effect of an entry to the batch.
pub fn apply(entry: &Entry, loss: &AcceptedLoss, batch: &mut Batch) {
    for capture in &loss.captures {
        let key = [capture.to_bytes(), entry.group.to_bytes()].concat();
        batch.put(
            &ACCEPTED_LOSSES,
            &key,
            &LossRow { capture: *capture, group: Some(entry.group), at: entry.at.min(clock::now()) },
        );
    }
}

/// Removes the effect of an entry that no longer counts.
pub fn revert(entry: &Entry, loss: &AcceptedLoss, batch: &mut Batch) {
    for capture in &loss.captures {
        batch.remove(&ACCEPTED_LOSSES, &[capture.to_bytes(), entry.group.to_bytes()].concat());
    }
}

/// Adds to the batch that this node accepts the loss of a version.
pub fn accept(version: &Version, batch: &mut Batch) {
    for capture in &version.captures {
        let row = LossRow { capture: capture.id, group: None, at: clock::now() };
        batch.put(&ACCEPTED_LOSSES, &capture.id.to_bytes(), &row);
    }
}

/// Announces to their groups that this node deletes the last copies of these versions.
#[boxed]
pub async fn announce(feeds: &Feeds, catalogue: &Catalogue, versions: &[Version]) -> Result<(), FeedsError> {
    let mut by_group = BTreeMap::<GroupId, Vec<Cid>>::new();
    for capture in versions.iter().flat_map(|version| &version.captures) {
        for group in catalogue.captures.groups_of(&capture.id)? {
            by_group.entry(group).or_default().push(capture.id);
        }
    }
    for group in feeds.writable().await {
        for captures in by_group.remove(&group).unwrap_or_default().chunks(MAX_CAPTURES) {
            let loss = AcceptedLoss { v: 1, captures: captures.to_vec() };
            feeds.publish(&[group], Body::AcceptedLoss(loss), |_, _| ()).await?;
        }
    }
    Ok(())
}

/// Whether the loss of all captures of a version is accepted. A later download of the same files is a new capture.
pub fn is_accepted(store: &Store, version: &Version) -> Result<bool, StoreError> {
    for capture in &version.captures {
        let rows = store.scan(&ACCEPTED_LOSSES, &capture.id.to_bytes(), None, usize::MAX)?;
        if !rows.iter().any(|(_, row)| row.group.is_none_or(|group| version.groups.contains(&group))) {
            return Ok(false);
        }
    }
    Ok(true)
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
                is_restored |= store.get(&DROPPED, row.video.as_str().as_bytes())?.is_none();
            }
            if is_restored {
                batch.remove(&ACCEPTED_LOSSES, &key);
            }
        }
        store.write(batch)?;
    }
    Ok(())
}
