//! Passes the marks of the captures whose copies have changed to the tasks that follow them.

use std::{collections::BTreeSet, sync::Arc};

use horahora_storage::db::Changes;
use parking_lot::Mutex;

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ChangedMarks(Arc<Mutex<Vec<Changes>>>);

impl ChangedMarks {
    /// The first byte of their keys. The mark follows.
    pub(crate) const KIND: u8 = u8::MAX;

    pub(crate) fn add_follower(&self, changes: Changes) {
        self.0.lock().push(changes);
    }

    pub(super) fn note(&self, marks: impl IntoIterator<Item = u64>) {
        let key = |mark: u64| [[Self::KIND].as_slice(), &mark.to_be_bytes()].concat();
        let keys: BTreeSet<_> = marks.into_iter().map(key).collect();
        self.0.lock().iter().for_each(|changes| changes.put_back(keys.clone()));
    }
}
