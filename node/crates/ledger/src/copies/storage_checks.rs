//! Results of storage checks: this node's own, and those reported by others.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId,
    audit::{Audited, Reputation},
    group::GroupId,
};
use horahora_storage::{
    db::{Store, StoreError},
    tables::STORAGE_CHECKS,
};
use horahora_system::clock;

use super::Copies;

/// Latest storage check of each node by this one.
pub(super) type StorageChecks = BTreeMap<NodeId, Audited>;

pub(super) fn read(store: &Store) -> Result<StorageChecks, StoreError> {
    let rows = store.scan(&STORAGE_CHECKS, b"", None, usize::MAX)?;
    Ok(rows.into_iter().map(|(_, word): (_, Audited)| (word.node, word)).collect())
}

impl Copies {
    /// Records the result of a storage check and publishes it.
    pub fn audited(&self, node: NodeId, proven: bool) -> Result<Audited, StoreError> {
        let now = clock::now();
        let mut audits = self.audits.lock();
        let before = audits.get(&node).and_then(|word| word.failing);
        let word = Audited { node, at: now, failing: (!proven).then(|| before.unwrap_or(now)) };
        audits.insert(node, word);
        drop(audits);
        self.store.put(&STORAGE_CHECKS, node.public_key(), &word)?;
        self.announce();
        Ok(word)
    }

    /// Results of this node's own storage checks, newest first.
    #[must_use]
    pub fn audits(&self) -> Vec<Audited> {
        let mut all: Vec<_> = self.audits.lock().values().copied().collect();
        all.sort_by_key(|word| std::cmp::Reverse(word.at));
        all
    }

    /// Combined result of all storage checks of a node, by this node and by those for which `counts` is true.
    #[must_use]
    pub fn reputation(&self, node: &NodeId, counts: impl Fn(&GroupId, &NodeId) -> bool) -> Reputation {
        let mut words = BTreeMap::new();
        words.extend(self.audits.lock().get(node).map(|word| (self.me, *word)));
        let all = self.all.read();
        for (group, nodes) in &*all {
            for (auditor, known) in nodes.iter().filter(|(auditor, _)| *auditor != node) {
                let Some(word) = known.row.audits.iter().find(|word| word.node == *node) else { continue };
                let newer = words.get(auditor).is_none_or(|last: &Audited| last.at < word.at);
                if newer && counts(group, auditor) {
                    words.insert(*auditor, *word);
                }
            }
        }
        Reputation::of(&words, clock::now())
    }
}
