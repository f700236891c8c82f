//! Nodes that use the same disk, bucket or files. Together they have only one copy of a video.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::NodeId;
use horahora_storage::db::{Store, StoreError, Table};
use parking_lot::RwLock;
use tokio::sync::watch;

/// The nodes that each node found on its storage, under its public key.
const STORES: Table<BTreeSet<NodeId>> = Table::named("stores");

type Reports = BTreeMap<NodeId, BTreeSet<NodeId>>;

/// Handle to the reports of all nodes, including this one. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Stores {
    store: Store,
    reports: Arc<RwLock<Reports>>,
    changes: watch::Sender<u64>,
}

impl Stores {
    pub(super) fn open(store: Store, changes: watch::Sender<u64>) -> Result<Self, StoreError> {
        let mut reports = Reports::new();
        for (key, others) in store.readable(&STORES)? {
            if let Ok(key) = <[u8; 32]>::try_from(key.as_slice()) {
                reports.insert(NodeId::from_public_key(key), others);
            }
        }
        Ok(Self { store, reports: Arc::new(RwLock::new(reports)), changes })
    }

    /// Whether the copies of two nodes are one copy. True for a node and itself.
    #[must_use]
    pub fn are_shared(&self, one: &NodeId, other: &NodeId) -> bool {
        are_shared(&self.reports.read(), one, other)
    }

    /// The other nodes whose copies are one copy with those of this node.
    #[must_use]
    pub fn neighbours_of(&self, node: &NodeId) -> BTreeSet<NodeId> {
        let reports = self.reports.read();
        let all = reports.keys().chain(reports.values().flatten()).copied();
        all.filter(|other| other != node && are_shared(&reports, node, other)).collect()
    }

    /// All pairs of different nodes whose copies are one copy, in both orders.
    #[must_use]
    pub fn pairs(&self) -> BTreeSet<(NodeId, NodeId)> {
        let reports = self.reports.read().clone();
        let nodes = reports.keys().chain(reports.values().flatten());
        nodes.flat_map(|node| self.neighbours_of(node).into_iter().map(|other| (*node, other))).collect()
    }

    /// The nodes that a node found on its storage.
    #[must_use]
    pub fn reported_by(&self, node: &NodeId) -> BTreeSet<NodeId> {
        self.reports.read().get(node).cloned().unwrap_or_default()
    }

    /// Saves the nodes that a node found on its storage.
    pub fn report(&self, node: NodeId, others: BTreeSet<NodeId>) -> Result<(), StoreError> {
        let mut reports = self.reports.write();
        if reports.get(&node).map_or(others.is_empty(), |known| *known == others) {
            return Ok(());
        }
        self.store.put(&STORES, node.public_key(), &others)?;
        reports.insert(node, others);
        self.changes.send_modify(|count| *count += 1);
        Ok(())
    }
}

/// One report is enough: a node cannot see hard links to its files.
fn are_shared(reports: &Reports, one: &NodeId, other: &NodeId) -> bool {
    let uses = |node: &NodeId| node == other || reports.get(other).is_some_and(|found| found.contains(node));
    uses(one) || reports.get(one).is_some_and(|found| found.iter().any(uses))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_report_or_a_common_neighbour_makes_one_copy() {
        let [a, b, c, d] = [1, 2, 3, 4].map(|n| NodeId::from_public_key([n; 32]));
        for (reports, expected) in [
            (vec![], false),
            (vec![(a, vec![b])], true),
            (vec![(b, vec![a])], true),
            (vec![(a, vec![c]), (b, vec![c])], true),
            (vec![(a, vec![c]), (b, vec![d])], false),
            (vec![(c, vec![a, b])], false),
        ] {
            let reports: Reports =
                reports.into_iter().map(|(node, found)| (node, found.into_iter().collect())).collect();
            assert_eq!(are_shared(&reports, &a, &b), expected, "{reports:?}");
            assert!(are_shared(&reports, &a, &a));
        }
    }
}
