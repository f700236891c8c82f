//! Tracks written records for tasks that follow the database with a delay, such as the search index.

use std::{collections::BTreeSet, sync::Arc};

use horahora_system::boxed;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Batch;

/// Keys of written records without duplicates. Recording starts with [`Changes::follow`].
#[derive(Debug, Clone, Default)]
pub struct Changes(Arc<Noted>);

#[derive(Debug, Default)]
struct Noted {
    keys: Mutex<Option<BTreeSet<Vec<u8>>>>,
    more: Notify,
}

/// A task that follows some tables, given by their indexes.
#[derive(Debug, Clone)]
pub(super) struct Follower {
    pub(super) tables: Vec<usize>,
    pub(super) changes: Changes,
}

impl Follower {
    pub(super) fn note(&self, batch: &Batch) {
        self.changes.add(batch.0.keys().filter_map(|(table, key)| {
            let place = self.tables.iter().position(|followed| followed == table)?;
            Some([&[place as u8], key.as_slice()].concat())
        }));
    }
}

impl Changes {
    pub(super) fn add(&self, keys: impl Iterator<Item = Vec<u8>>) {
        let mut noted = self.0.keys.lock();
        let Some(noted) = noted.as_mut() else { return };
        let before = noted.len();
        noted.extend(keys);
        if noted.len() > before {
            self.0.more.notify_one();
        }
    }

    /// Starts recording.
    pub fn follow(&self) {
        self.0.keys.lock().get_or_insert_default();
    }

    /// Waits until a key is recorded. Supports one follower. Cancel-safe.
    #[boxed]
    pub async fn some(&self) {
        self.0.more.notified().await;
    }

    /// Records keys again after their processing failed.
    pub fn put_back(&self, keys: BTreeSet<Vec<u8>>) {
        self.add(keys.into_iter());
    }

    /// Whether no key is recorded.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.keys.lock().as_ref().is_none_or(BTreeSet::is_empty)
    }

    /// Returns and clears the recorded keys.
    #[must_use]
    pub fn take(&self) -> BTreeSet<Vec<u8>> {
        let mut noted = self.0.keys.lock();
        noted.as_mut().map(std::mem::take).unwrap_or_default()
    }
}
