//! The places at which members can continue the unfinished listings of others.

use horahora_protocol::{Cid, Timestamp, entry::Entry, group::GroupId, request::ListPosition};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use crate::{groups::key_of, subscriptions};

/// The latest position of each request, under `group ‖ p ‖ request`. It can arrive before its request.
const LIST_POSITIONS: Table<Statement> = Table::named("subscriptions");

#[derive(Debug, Serialize, Deserialize)]
struct Statement {
    position: ListPosition,
    at: Timestamp,
    #[serde(with = "serde_bytes")]
    entry_key: Vec<u8>,
}

impl Statement {
    /// The furthest position does not count, because a listing that has lost its place starts again.
    fn order(&self) -> (u32, Timestamp, &[u8]) {
        (self.position.n, self.at, &self.entry_key)
    }
}

/// The latest position of exactly this request. Another request for the same source may have other options.
pub fn of(store: &Store, group: &GroupId, request: &Cid) -> Result<Option<ListPosition>, StoreError> {
    Ok(store.get(&LIST_POSITIONS, &key(group, request))?.map(|statement| statement.position))
}

pub(crate) fn apply(
    store: &Store,
    entry: &Entry,
    position: &ListPosition,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = key(&entry.group, &position.request);
    let statement = Statement { position: *position, at: entry.at, entry_key: key_of(entry) };
    if store.get_after(batch, &LIST_POSITIONS, &key)?.is_none_or(|known| known.order() < statement.order()) {
        batch.put(&LIST_POSITIONS, &key, &statement);
    }
    Ok(())
}

/// `counting` then applies the remaining entries of this kind again.
pub(crate) fn undo(entry: &Entry, position: &ListPosition, batch: &mut Batch) {
    batch.remove(&LIST_POSITIONS, &key(&entry.group, &position.request));
}

fn key(group: &GroupId, request: &Cid) -> Vec<u8> {
    subscriptions::key(group, b'p', &[request])
}
