//! The groups that a known group mirrors or has mirrored. They are in memory, because every request for a blob needs them.

use std::collections::BTreeSet;

use horahora_protocol::group::GroupId;
use horahora_storage::db::{Store, StoreError};
use tokio::sync::watch;

use super::rows::{self, MIRROR_DECISIONS_PREFIX};

#[derive(Debug)]
pub struct MirrorSources(watch::Sender<BTreeSet<GroupId>>);

impl MirrorSources {
    pub(crate) fn open(store: &Store) -> Result<Self, StoreError> {
        let decisions = rows::decisions(store, MIRROR_DECISIONS_PREFIX)?;
        Ok(Self(watch::Sender::new(decisions.iter().map(|row| row.other).collect())))
    }

    #[must_use]
    pub fn contains(&self, group: &GroupId) -> bool {
        self.0.borrow().contains(group)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<BTreeSet<GroupId>> {
        self.0.subscribe()
    }

    pub(super) fn add(&self, source: GroupId) {
        self.0.send_if_modified(|sources| sources.insert(source));
    }
}
