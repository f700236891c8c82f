//! The numbers of entries that sites count in their lists, and that the members who read them have received.

use horahora_protocol::{Cid, Timestamp, entry::Entry, group::GroupId, request::ListCount};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use serde::{Deserialize, Serialize};

use crate::{apply::requests::find, groups::key_of, subscriptions};

/// The latest statement about each request, under `group ‖ n ‖ request`. It can arrive before its request.
const LIST_COUNTS: Table<Statement> = Table::named("subscriptions");

/// An entry with a count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Statement {
    pub count: ListCount,
    pub at: Timestamp,
    #[serde(with = "serde_bytes")]
    entry_key: Vec<u8>,
}

impl Statement {
    /// The number of the listing comes first, because a member's clock may be wrong.
    fn order(&self) -> (u32, Timestamp, &[u8]) {
        (self.count.n, self.at, &self.entry_key)
    }
}

/// The latest statement about a request, or about another one that has the same row.
pub fn of(store: &Store, group: &GroupId, request: &Cid) -> Result<Option<Statement>, StoreError> {
    let mut latest = store.get(&LIST_COUNTS, &key(group, request))?;
    for other in subscriptions::requests_of_same_source(store, group, request)? {
        if let Some(statement) = store.get(&LIST_COUNTS, &key(group, &other))?
            && latest.as_ref().is_none_or(|latest| latest.order() < statement.order())
            && find(store, &other)?.is_some_and(|(_, row)| row.id == *request)
        {
            latest = Some(statement);
        }
    }
    Ok(latest)
}

pub(crate) fn apply(
    store: &Store,
    entry: &Entry,
    count: &ListCount,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = key(&entry.group, &count.request);
    let statement = Statement { count: count.clone(), at: entry.at, entry_key: key_of(entry) };
    if store.get_after(batch, &LIST_COUNTS, &key)?.is_none_or(|known| known.order() < statement.order()) {
        batch.put(&LIST_COUNTS, &key, &statement);
    }
    Ok(())
}

/// `counting` then applies the remaining entries of this kind again.
pub(crate) fn undo(entry: &Entry, count: &ListCount, batch: &mut Batch) {
    batch.remove(&LIST_COUNTS, &key(&entry.group, &count.request));
}

fn key(group: &GroupId, request: &Cid) -> Vec<u8> {
    subscriptions::key(group, b'n', &[request])
}
