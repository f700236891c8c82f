//! Known nodes and their addresses, so that a restarted node can reconnect.

use std::collections::BTreeSet;

use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Batch, Pace, Store},
    tables::{PEERS, PeerRow},
};
use horahora_system::clock;

/// Maximum number of nodes. The ones not seen for the longest time are removed first, followed ones last.
const MAX_NODES: usize = 1_000;
/// Maximum number of addresses per node.
pub(super) const ADDRESSES: usize = 12;
/// Maximum length of a node's program and version, which that node chooses.
pub(super) const SOFTWARE_CHARS: usize = 64;

/// Handle to the known nodes. Cheap to clone. If the disk fails, only addresses are lost.
#[derive(Debug, Clone)]
pub struct PeerStore(pub(super) Store);

impl PeerStore {
    #[must_use]
    pub fn all(&self) -> Vec<(NodeId, PeerRow)> {
        let rows = self.0.scan(&PEERS, b"", None, usize::MAX).unwrap_or_default();
        rows.into_iter()
            .filter_map(|(key, row)| Some((NodeId::from_public_key(key.try_into().ok()?), row)))
            .map(|(node, row)| (node, self.get(&node).unwrap_or(row)))
            .collect()
    }

    #[must_use]
    pub fn get(&self, node: &NodeId) -> Option<PeerRow> {
        self.0.get_deferred(&PEERS, node.public_key()).ok().flatten()
    }

    /// Records a connection to the node at these addresses, best first. Older addresses follow.
    pub(super) fn seen(&self, node: &NodeId, addresses: &[String]) {
        self.change(node, |row| {
            row.seen = clock::now();
            remember(row, addresses);
        });
    }

    pub(super) fn seen_by_member(&self, node: &NodeId, at: Timestamp) {
        self.change(node, |row| row.seen_by_member = at.max(row.seen_by_member).min(clock::now()));
    }

    /// Adds addresses that a node reported. Addresses that are known to work stay first.
    pub(super) fn at(&self, node: &NodeId, addresses: &[String]) {
        let known = self.get(node).unwrap_or_default();
        let new = |address: &&String| {
            let bare = address.split("/p2p/").next().unwrap_or_default();
            !known.addresses.iter().any(|old| old.split("/p2p/").next() == Some(bare))
        };
        let new: Vec<_> = addresses.iter().filter(new).cloned().collect();
        if !new.is_empty() {
            self.change(node, |row| {
                let mut all = std::mem::take(&mut row.addresses);
                // Make space by dropping the oldest addresses.
                all.truncate(ADDRESSES.saturating_sub(new.len()));
                all.extend(new);
                remember(row, &all);
            });
        }
    }

    /// Puts addresses that the node itself has just signed before all others.
    pub(super) fn prefer(&self, node: &NodeId, addresses: &[String]) {
        self.change(node, |row| remember(row, addresses));
    }

    /// Marks a node to be connected to and followed.
    pub(super) fn follow(&self, node: &NodeId, addresses: &[String]) {
        self.change(node, |row| {
            (row.followed, row.ignored) = (true, false);
            remember(row, addresses);
        });
    }

    /// Marks a node to be ignored.
    pub(super) fn ignore(&self, node: &NodeId) {
        self.change(node, |row| (row.followed, row.ignored) = (false, true));
    }

    /// Waits until the changes are synced to disk.
    pub(super) async fn durable(&self) {
        if let Err(error) = self.0.durable().await {
            tracing::warn!("could not store node addresses: {error}");
        }
    }

    /// Stores the name that the node reported.
    pub(super) fn name(&self, node: &NodeId, name: &str) {
        self.change(node, |row| name.clone_into(&mut row.name));
    }

    pub(super) fn set_software(&self, node: &NodeId, software: &str) {
        let software: String = software.chars().take(SOFTWARE_CHARS).collect();
        if self.get(node).is_none_or(|row| row.software != software) {
            self.change(node, |row| row.software = software);
        }
    }

    fn change(&self, node: &NodeId, change: impl FnOnce(&mut PeerRow)) {
        let known = self.get(node);
        let mut row = known.clone().unwrap_or_default();
        change(&mut row);
        let mut batch = Batch::default();
        if known.is_none() {
            self.free_disk_space(&mut batch);
        }
        batch.put(&PEERS, node.public_key(), &row);
        // Connected nodes repeat their addresses every few minutes.
        let lasting = |row: &PeerRow| {
            (
                row.addresses.iter().cloned().collect::<BTreeSet<_>>(),
                row.name.clone(),
                row.software.clone(),
                row.followed,
                row.ignored,
                clock::maintenance_day(row.seen),
            )
        };
        if known.as_ref().is_some_and(|known| lasting(known) == lasting(&row)) {
            return self.0.defer(batch);
        }
        let choice = |row: &PeerRow| (row.followed, row.ignored);
        let pace =
            if choice(&known.unwrap_or_default()) == choice(&row) { Pace::Derived } else { Pace::Urgent };
        if let Err(error) = self.0.paced(pace).write(batch) {
            tracing::warn!("could not store node addresses: {error}");
        }
    }

    fn free_disk_space(&self, batch: &mut Batch) {
        let mut all = self.all();
        if all.len() >= MAX_NODES {
            all.sort_by_key(|(_, row)| (row.followed, row.seen));
            for (node, _) in all.iter().take(all.len() + 1 - MAX_NODES) {
                batch.remove(&PEERS, node.public_key());
            }
        }
    }
}

fn remember(row: &mut PeerRow, addresses: &[String]) {
    let old = std::mem::take(&mut row.addresses);
    for address in addresses.iter().cloned().chain(old) {
        if row.addresses.len() < ADDRESSES && !row.addresses.contains(&address) {
            row.addresses.push(address);
        }
    }
}
