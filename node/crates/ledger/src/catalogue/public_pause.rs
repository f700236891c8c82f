//! After a restore, strangers get no videos until the node has looked everywhere for later withdrawals.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::{Cid, NodeId, NodeKey, group::GroupId};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{CAPTURES, ENTRIES, OWN_FEED, OWN_FEED_KEY, PEERS},
};
use horahora_system::clock;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};

use crate::groups::Groups;

const PAUSE: Table<Awaited> = Table::named("meta");
const PAUSE_KEY: &[u8] = b"public_pause";
/// A node outside this node's groups is awaited if it was connected within this time before the backup.
const RECENT_MS: u64 = 7 * clock::DAY_MS;

/// The places that may know of a withdrawal that the backup lacks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Awaited {
    /// Public groups with own videos whose entries neither a disk nor a node has provided. Each comes with one of its
    /// manifests, by which the old disk is recognised.
    pub groups: Vec<(GroupId, Cid)>,
    /// Nodes that have not compared their feeds with this one.
    pub nodes: BTreeSet<NodeId>,
}

impl Awaited {
    fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.nodes.is_empty()
    }
}

/// Handle to the pause. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PublicPause {
    store: Store,
    awaited: Arc<RwLock<Awaited>>,
}

impl PublicPause {
    pub(super) fn open(store: Store) -> Result<Self, StoreError> {
        let awaited = store.get(&PAUSE, PAUSE_KEY)?.unwrap_or_default();
        Ok(Self { store, awaited: Arc::new(RwLock::new(awaited)) })
    }

    /// Starts the pause in a restored database, unless it shows that the node had published nothing.
    pub fn begin(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        let groups = Groups::open(store.clone(), key)?;
        let (home, mut public) = (store.get(&OWN_FEED, OWN_FEED_KEY)?.map(|own| own.group), BTreeMap::new());
        for (_, row) in store.readable(&CAPTURES)? {
            let Some(last) = row.revisions.last().filter(|_| row.by.is_none()) else { continue };
            let all = row.groups.iter().copied().chain(home.filter(|_| row.groups.is_empty()));
            public.extend(all.filter(|group| groups.is_public(group)).map(|group| (group, *last)));
        }
        // The backup at other members has no entries, so it does not show what was public.
        if public.is_empty() && !store.keys(&ENTRIES, None, 1)?.is_empty() {
            return store.remove(&PAUSE, PAUSE_KEY);
        }
        let peers = store.readable(&PEERS)?;
        let latest = peers.iter().map(|(_, row)| row.seen).max().unwrap_or_default();
        let recent = peers
            .into_iter()
            .filter(|(_, row)| !row.ignored && row.seen.0 > 0 && latest.ms_since(row.seen) < RECENT_MS)
            .filter_map(|(key, _)| Some(NodeId::from_public_key(key.try_into().ok()?)));
        let nodes = recent.chain(groups.fellows()).collect();
        store.put(&PAUSE, PAUSE_KEY, &Awaited { groups: public.into_iter().collect(), nodes })
    }

    /// The same, unless an earlier restore has decided about the pause.
    pub fn begin_if_new(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        if store.get(&PAUSE, PAUSE_KEY)?.is_none() { Self::begin(store, key) } else { Ok(()) }
    }

    /// Starts the pause if the node's first public videos came from its disk, and not from the backup.
    pub fn begin_once(&self, key: &NodeKey) -> Result<(), StoreError> {
        Self::begin_if_new(&self.store, key)?;
        *self.awaited.write() = self.store.get(&PAUSE, PAUSE_KEY)?.unwrap_or_default();
        Ok(())
    }

    #[must_use]
    pub fn is_on(&self) -> bool {
        !self.awaited.read().is_empty()
    }

    #[must_use]
    pub fn awaited(&self) -> Awaited {
        self.awaited.read().clone()
    }

    /// Records that this node has all its entries in `groups` that a node has, or else the disk.
    pub fn confirm(&self, node: Option<&NodeId>, groups: &[GroupId]) -> Result<(), StoreError> {
        self.change(|awaited| {
            awaited.nodes.retain(|awaited| Some(awaited) != node);
            awaited.groups.retain(|(group, _)| !groups.contains(group));
        })
    }

    /// Ends the pause, because an admin has checked the public videos.
    pub fn end(&self) -> Result<(), StoreError> {
        self.change(|awaited| *awaited = Awaited::default())
    }

    fn change(&self, change: impl FnOnce(&mut Awaited)) -> Result<(), StoreError> {
        let mut awaited = self.awaited.write();
        let before = awaited.clone();
        change(&mut awaited);
        if *awaited == before { Ok(()) } else { self.store.put(&PAUSE, PAUSE_KEY, &awaited) }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn the_pause_needs_every_node_and_a_source_for_every_group() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let [friend, stranger] = [1, 2].map(|n| NodeKey::from_secret(&[n; 32]).node_id());
        let [group, other] = [b"a", b"b"].map(|name| Cid::of(Codec::DagCbor, name));
        for (steps, is_on) in [
            (vec![], true),
            (vec![(None, group)], true),
            (vec![(Some(stranger), group)], true),
            (vec![(Some(friend), other)], true),
            (vec![(Some(friend), group)], false),
            (vec![(Some(friend), other), (None, group)], false),
        ] {
            store
                .put(&PAUSE, PAUSE_KEY, &Awaited { groups: vec![(group, group)], nodes: [friend].into() })
                .unwrap();
            let open = || PublicPause::open(store.clone()).unwrap();
            steps.iter().for_each(|(node, group)| open().confirm(node.as_ref(), &[*group]).unwrap());
            assert_eq!(open().is_on(), is_on, "{steps:?}");
        }
    }
}
