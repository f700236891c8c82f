//! After a restore, strangers get no videos until the node has looked for later withdrawals.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::{
    Cid, Codec, NodeId, NodeKey, Timestamp,
    group::{GroupId, Role},
};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{CAPTURES, ENTRIES, OWN_FEED, OWN_FEED_KEY, PEERS, REQUESTS},
};
use horahora_system::clock;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};

use crate::{
    absences::{Absences, MAX_OFFLINE_MS},
    apply::requests::is_local,
    groups::Groups,
};

const PAUSE: Table<Awaited> = Table::named("meta");
const PAUSE_KEY: &[u8] = b"public_pause";
/// A node outside this node's groups is awaited if it was connected within this time before the backup.
const RECENT_MS: u64 = 7 * clock::DAY_MS;

/// The places that may know of a withdrawal that the backup lacks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Awaited {
    /// Public groups whose entries neither a disk nor a node has provided. Each comes with a manifest of this node, by which
    /// the old disk is recognised, or else with an address that no disk has.
    pub groups: Vec<(GroupId, Cid)>,
    /// Nodes that have not compared their feeds with this one.
    pub nodes: BTreeSet<NodeId>,
    /// The public groups whose feeds another member has compared with this node, each with the time of the first comparison.
    #[serde(default)]
    compared: Vec<(GroupId, Timestamp)>,
}

impl Awaited {
    fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.nodes.is_empty()
    }

    /// The former members, and all nodes once they have had the time in which an offline member's copies count.
    fn overdue(
        &self,
        is_gone: impl Fn(&NodeId) -> bool,
        uptime_ms: impl Fn(Timestamp) -> u64,
    ) -> Vec<NodeId> {
        let Some(latest) = self.compared.iter().map(|(_, at)| *at).max() else { return Vec::new() };
        let has_waited = uptime_ms(latest) >= MAX_OFFLINE_MS;
        self.nodes.iter().filter(|node| has_waited || is_gone(node)).copied().collect()
    }

    fn is_compared(&self, group: &GroupId) -> bool {
        self.compared.iter().any(|(compared, _)| compared == group)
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

    /// Starts the pause in a restored database, unless it shows that the node had neither published anything nor was about to.
    pub fn begin(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        let groups = Groups::open(store.clone(), key)?;
        let mut public = published_in(store, &groups)?;
        public.extend(own_manifests(store, &groups)?);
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
        store.put(
            &PAUSE,
            PAUSE_KEY,
            &Awaited { groups: public.into_iter().collect(), nodes, ..Awaited::default() },
        )
    }

    /// The same, unless an earlier restore has decided about the pause.
    pub fn begin_if_new(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        if store.get(&PAUSE, PAUSE_KEY)?.is_none() { Self::begin(store, key) } else { Ok(()) }
    }

    /// Starts or updates the pause after the disk has provided entries, which may have the node's first public videos.
    pub fn begin_once(&self, key: &NodeKey) -> Result<(), StoreError> {
        Self::begin_if_new(&self.store, key)?;
        *self.awaited.write() = self.store.get(&PAUSE, PAUSE_KEY)?.unwrap_or_default();
        let own = own_manifests(&self.store, &Groups::open(self.store.clone(), key)?)?;
        self.change(|awaited| {
            for (group, manifest) in &mut awaited.groups {
                if *manifest == no_manifest(group) {
                    *manifest = own.get(&*group).copied().unwrap_or(*manifest);
                }
            }
        })
    }

    /// Whether the entries of a public group are still awaited.
    pub(super) fn lacks_entries_in(&self, group: &GroupId) -> bool {
        self.awaited.read().groups.iter().any(|(awaited, _)| awaited == group)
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

    /// Records that `node` has compared these groups with this node. Only a member speaks for a group.
    pub(super) fn note_member(
        &self,
        groups: &Groups,
        node: &NodeId,
        compared: &[GroupId],
    ) -> Result<(), StoreError> {
        let public: Vec<_> = compared
            .iter()
            .copied()
            .filter(|group| groups.is_public(group) && groups.counts(group, node))
            .collect();
        self.change(|awaited| {
            for group in public {
                if !awaited.is_empty() && !awaited.is_compared(&group) {
                    awaited.compared.push((group, clock::now()));
                }
            }
        })
    }

    /// Stops waiting for the nodes that may never return, if a member of each public group of this node has compared its feeds.
    /// Those members show every video whose withdrawal they lack, so this node then shows nothing that its groups hide. This blocks.
    pub fn skip_overdue(&self, groups: &Groups, absences: &Absences) -> Result<(), StoreError> {
        let awaited = self.awaited();
        if awaited.nodes.is_empty() {
            return Ok(());
        }
        let fellows = groups.fellows();
        let is_gone =
            |node: &NodeId| !fellows.contains(node) && groups.any(|view| view.group.gone.contains_key(node));
        let overdue = awaited.overdue(is_gone, |since| absences.uptime_ms(since));
        if overdue.is_empty() {
            return Ok(());
        }
        let mut public = published_in(&self.store, groups)?;
        public.extend(own_manifests(&self.store, groups)?);
        if !public.keys().all(|group| awaited.is_compared(group)) {
            return Ok(());
        }
        tracing::info!(nodes = overdue.len(), "the pause of public videos no longer waits for absent nodes");
        self.change(|awaited| awaited.nodes.retain(|node| !overdue.contains(node)))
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

/// One manifest of this node for each public group in which it has a capture.
fn own_manifests(store: &Store, groups: &Groups) -> Result<BTreeMap<GroupId, Cid>, StoreError> {
    let home = store.get(&OWN_FEED, OWN_FEED_KEY)?.map(|own| own.group);
    let mut manifests = BTreeMap::new();
    for (_, row) in store.readable(&CAPTURES)? {
        let Some(last) = row.revisions.last().filter(|_| row.by.is_none()) else { continue };
        let all = row.groups.iter().copied().chain(home.filter(|_| row.groups.is_empty()));
        manifests.extend(all.filter(|group| groups.is_public(group)).map(|group| (group, *last)));
    }
    Ok(manifests)
}

/// The public groups whose links this node would download, and those in which it may have taken down the videos of others.
fn published_in(store: &Store, groups: &Groups) -> Result<BTreeMap<GroupId, Cid>, StoreError> {
    let home = store.get(&OWN_FEED, OWN_FEED_KEY)?.map(|own| own.group);
    let mut found = BTreeSet::new();
    for (_, request) in store.readable(&REQUESTS)? {
        found.extend(request.group.or(home).filter(|_| !is_local(&request.url)));
    }
    for (_, capture) in store.readable(&CAPTURES)? {
        found.extend(capture.groups.into_iter().filter(|group| groups.role(group) == Some(Role::Admin)));
    }
    found.retain(|group| groups.get(group).is_some_and(|view| view.group.public && groups.takes_part(&view)));
    Ok(found.into_iter().map(|group| (group, no_manifest(&group))).collect())
}

fn no_manifest(group: &GroupId) -> Cid {
    Cid::of(Codec::Raw, &group.to_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absent_nodes_are_skipped_only_after_a_member_has_compared_its_feeds() {
        let [member, removed] = [1, 2].map(|n| NodeId::from_public_key([n; 32]));
        let [group, other] = [b"a", b"b"].map(|name| Cid::of(Codec::DagCbor, name));
        let one = vec![(group, Timestamp(0))];
        for (compared, now, expected) in [
            (vec![], 10 * MAX_OFFLINE_MS, vec![]),
            (one.clone(), MAX_OFFLINE_MS - 1, vec![removed]),
            (one, MAX_OFFLINE_MS, vec![member, removed]),
            (vec![(group, Timestamp(0)), (other, Timestamp(1))], MAX_OFFLINE_MS, vec![removed]),
        ] {
            let awaited = Awaited { groups: Vec::new(), nodes: [member, removed].into(), compared };
            let overdue = awaited.overdue(|node| *node == removed, |since| Timestamp(now).ms_since(since));
            assert_eq!(overdue, expected, "{awaited:?}");
        }
    }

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
                .put(
                    &PAUSE,
                    PAUSE_KEY,
                    &Awaited { groups: vec![(group, group)], nodes: [friend].into(), ..Awaited::default() },
                )
                .unwrap();
            let open = || PublicPause::open(store.clone()).unwrap();
            steps.iter().for_each(|(node, group)| open().confirm(node.as_ref(), &[*group]).unwrap());
            assert_eq!(open().is_on(), is_on, "{steps:?}");
        }
    }
}
