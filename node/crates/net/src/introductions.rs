//! Decides which nodes may learn of each other through this one.
//!
//! A node that is known only from private groups is named only to the members of those groups. It is not told of other nodes
//! either, because it would connect to them.

use std::{collections::BTreeSet, sync::Arc};

use horahora_ledger::{
    catalogue::Catalogue,
    groups::{Groups, View},
};
use horahora_protocol::NodeId;
use horahora_storage::{db::Store, tables::FEEDS};
use libp2p::Multiaddr;
use parking_lot::RwLock;
use tokio::sync::watch;

use super::{node_id, swarm::through};

/// Maximum number of nodes from tickets. Each ticket names a few.
const MAX_TICKET_NODES: usize = 1_000;

/// Handle to the rule. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Introductions {
    groups: Groups,
    store: Store,
    circles: Arc<RwLock<Circles>>,
}

/// The other nodes by the way in which this one knows them.
#[derive(Debug, Default)]
struct Circles {
    /// The members of each private group.
    groups: Vec<BTreeSet<NodeId>>,
    /// The present and former members of all private groups.
    private: BTreeSet<NodeId>,
    /// The nodes that tickets have named. Their groups are not known before this node has joined.
    from_tickets: BTreeSet<NodeId>,
    /// This node, and the members of public groups that are in use.
    public: BTreeSet<NodeId>,
}

impl Introductions {
    /// The rule for the present groups. Only the handle of a running network follows their changes.
    #[must_use]
    pub fn new(catalogue: &Catalogue) -> Self {
        let introductions = Self {
            groups: catalogue.groups().clone(),
            store: catalogue.store.clone(),
            circles: Arc::default(),
        };
        introductions.update();
        introductions
    }

    /// Whether a node is known only from private groups.
    #[must_use]
    pub fn is_private(&self, node: &NodeId) -> bool {
        self.circles.read().is_private(node)
    }

    /// Whether an address leads through such a node.
    #[must_use]
    pub fn has_private_relay(&self, address: &str) -> bool {
        address
            .parse()
            .ok()
            .and_then(|address| relay_of(&address))
            .is_some_and(|relay| self.is_private(&relay))
    }

    /// Whether `receiver` may learn of a node.
    pub(super) fn may_name(&self, node: &NodeId, receiver: &NodeId) -> bool {
        self.circles.read().may_name(node, receiver)
    }

    /// Whether the DHT may lead two nodes to each other.
    pub(super) fn may_meet(&self, one: &NodeId, other: &NodeId) -> bool {
        let me = self.groups.me();
        *one == me || *other == me || (self.may_name(one, other) && self.may_name(other, one))
    }

    pub(super) fn add_ticket_nodes(&self, nodes: impl Iterator<Item = NodeId>) {
        let known = &mut self.circles.write().from_tickets;
        if known.len() >= MAX_TICKET_NODES {
            known.clear();
        }
        known.extend(nodes);
    }

    /// Follows the changes of groups until the node stops.
    pub(super) async fn follow(self, mut moved: watch::Receiver<()>) {
        loop {
            self.update();
            if moved.changed().await.is_err() {
                return;
            }
        }
    }

    /// Whether a group has one member, and no entry except its profile. Every node begins with such a public group.
    /// `own_entries` is the length of the feed that this node writes.
    pub(super) fn is_unused(&self, view: &View, own_entries: u64) -> bool {
        let stored = || self.store.scan(&FEEDS, &view.id.to_bytes(), None, 2).unwrap_or_default();
        view.group.members.len() == 1
            && stored()
                .iter()
                .fold(own_entries, |sum, (_, head)| sum.saturating_add(head.seq).saturating_add(1))
                <= 1
    }

    fn update(&self) {
        let (mut groups, mut private, mut public) =
            (Vec::new(), BTreeSet::new(), BTreeSet::from([self.groups.me()]));
        for view in self.groups.all() {
            let members = view.group.members.keys().copied();
            if !view.group.public {
                private.extend(members.clone().chain(view.group.gone.keys().copied()));
                groups.push(members.collect());
            } else if !self.is_unused(&view, 0) {
                public.extend(members);
            }
        }
        let circles = &mut *self.circles.write();
        (circles.groups, circles.private, circles.public) = (groups, private, public);
    }
}

impl Circles {
    fn is_private(&self, node: &NodeId) -> bool {
        (self.private.contains(node) || self.from_tickets.contains(node)) && !self.public.contains(node)
    }

    fn may_name(&self, node: &NodeId, receiver: &NodeId) -> bool {
        node == receiver
            || !self.is_private(node)
            || self.groups.iter().any(|members| members.contains(node) && members.contains(receiver))
    }
}

/// The node through which an address leads.
pub(super) fn relay_of(address: &Multiaddr) -> Option<NodeId> {
    node_id(&through(address)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_members_are_named_only_inside_their_groups() {
        let [sister, brother, colleague, both, former, issuer, stranger] =
            [1, 2, 3, 4, 5, 6, 7].map(|n| NodeId::from_public_key([n; 32]));
        let circles = Circles {
            groups: vec![[sister, brother, both].into(), [colleague].into()],
            private: [sister, brother, colleague, both, former].into(),
            from_tickets: [issuer].into(),
            public: [both].into(),
        };
        for (node, receiver, expected) in [
            (sister, brother, true),
            (sister, both, true),
            (sister, colleague, false),
            (sister, former, false),
            (sister, stranger, false),
            (former, stranger, false),
            (issuer, stranger, false),
            (both, stranger, true),
            (stranger, both, true),
        ] {
            assert_eq!(circles.may_name(&node, &receiver), expected, "{node} to {receiver}");
        }
    }
}
