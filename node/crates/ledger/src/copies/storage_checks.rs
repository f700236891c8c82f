//! Results of storage checks: this node's own, and those reported by others.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId, Timestamp,
    audit::{Audited, Reputation},
    group::GroupId,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::STORAGE_CHECKS,
};
use horahora_system::clock;

use super::Copies;

/// End of the keys in [`STORAGE_CHECKS`]. Rows without it are from checks that named manifests which the member could not know.
const KEY_SUFFIX: &[u8] = b"/2";

#[derive(Debug, Default)]
pub(super) struct StorageChecks {
    /// Latest storage check of each node by this one.
    latest: BTreeMap<NodeId, Audited>,
    notices: BTreeMap<NodeId, Notice>,
}

/// A failed storage check that only the checked member receives, so that it searches for further damage. Other members
/// would stop counting all of its copies.
#[derive(Debug, Clone, Copy)]
struct Notice {
    at: Timestamp,
    is_sent: bool,
}

/// Reads the stored checks, and discards the failures that earlier versions found. A real failure shows in the next check.
pub(super) fn read(store: &Store) -> Result<StorageChecks, StoreError> {
    let mut checks = StorageChecks::default();
    let mut batch = Batch::default();
    for (stored_key, check) in store.scan(&STORAGE_CHECKS, b"", None, usize::MAX)? {
        if stored_key != key(&check.node) {
            batch.remove(&STORAGE_CHECKS, &stored_key);
            if check.failing.is_some() {
                continue;
            }
            batch.put(&STORAGE_CHECKS, &key(&check.node), &check);
        }
        checks.latest.insert(check.node, check);
    }
    store.write(batch)?;
    Ok(checks)
}

fn key(node: &NodeId) -> Vec<u8> {
    [node.public_key(), KEY_SUFFIX].concat()
}

impl Copies {
    /// Records the result of a storage check and publishes it.
    pub fn audited(&self, node: NodeId, proven: bool) -> Result<Audited, StoreError> {
        let now = clock::now();
        let mut audits = self.audits.lock();
        let before = audits.latest.get(&node).and_then(|word| word.failing);
        let word = Audited { node, at: now, failing: (!proven).then(|| before.unwrap_or(now)) };
        audits.latest.insert(node, word);
        drop(audits);
        self.store.put(&STORAGE_CHECKS, &key(&node), &word)?;
        self.announce();
        Ok(word)
    }

    /// Withdraws the result for a node that has nothing left to prove.
    pub fn forget_audit(&self, node: &NodeId) -> Result<(), StoreError> {
        if self.audits.lock().latest.remove(node).is_some() {
            self.store.remove(&STORAGE_CHECKS, &key(node))?;
            self.announce();
        }
        Ok(())
    }

    /// Makes a member search for missing files, without discounting its other copies.
    pub fn add_damage_notice(&self, node: NodeId) {
        self.audits.lock().notices.insert(node, Notice { at: clock::now(), is_sent: false });
        self.announce();
    }

    /// Ends the notice for a member, unless the member has yet to receive it.
    pub fn end_damage_notice(&self, node: &NodeId) {
        let notices = &mut self.audits.lock().notices;
        if notices.get(node).is_some_and(|notice| notice.is_sent) {
            notices.remove(node);
            self.announce();
        }
    }

    #[must_use]
    pub fn has_damage_notice(&self, node: &NodeId) -> bool {
        self.audits.lock().notices.contains_key(node)
    }

    /// The results to send to one member.
    #[must_use]
    pub fn audits_for(&self, member: &NodeId) -> Vec<Audited> {
        let mut all = self.audits();
        if let Some(notice) = self.audits.lock().notices.get_mut(member) {
            notice.is_sent = true;
            all.retain(|check| check.node != *member);
            all.insert(0, Audited { node: *member, at: notice.at, failing: Some(notice.at) });
        }
        all
    }

    /// Results of this node's own storage checks, newest first.
    #[must_use]
    pub fn audits(&self) -> Vec<Audited> {
        let mut all: Vec<_> = self.audits.lock().latest.values().copied().collect();
        all.sort_by_key(|word| std::cmp::Reverse(word.at));
        all
    }

    /// Combined result of all storage checks of a node, by this node and by those for which `counts` is true.
    #[must_use]
    pub fn reputation(&self, node: &NodeId, counts: impl Fn(&GroupId, &NodeId) -> bool) -> Reputation {
        let mut words = BTreeMap::new();
        words.extend(self.audits.lock().latest.get(node).map(|word| (self.me, *word)));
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

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    fn nodes() -> [NodeId; 3] {
        [1, 2, 3].map(|byte| NodeKey::from_secret(&[byte; 32]).node_id())
    }

    #[test]
    fn an_upgrade_discards_only_the_failures_of_earlier_versions() {
        let [me, failed, passed] = nodes();
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let check = |node, failing| Audited { node, at: Timestamp(9), failing };
        for old in [check(failed, Some(Timestamp(5))), check(passed, None)] {
            store.put(&STORAGE_CHECKS, old.node.public_key(), &old).unwrap();
        }
        let open = || Copies::open(store.clone(), me).unwrap();
        assert_eq!(open().audits(), [check(passed, None)]);
        let new = open().audited(failed, false).unwrap();
        assert_eq!(open().audits(), [new, check(passed, None)]);
    }

    #[test]
    fn a_damage_notice_reaches_only_the_checked_member() {
        let [me, checked, other] = nodes();
        let dir = tempfile::tempdir().unwrap();
        let copies = Copies::open(Store::open(dir.path()).unwrap(), me).unwrap();
        let is_failing_for = |member| copies.audits_for(member)[0].failing.is_some();
        copies.audited(checked, true).unwrap();
        copies.add_damage_notice(checked);
        copies.end_damage_notice(&checked);
        assert!(!is_failing_for(&other) && is_failing_for(&checked));
        copies.end_damage_notice(&checked);
        assert!(!is_failing_for(&checked));
    }
}
