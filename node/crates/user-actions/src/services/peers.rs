//! The status of other nodes: members of groups, and all known nodes.

use std::collections::BTreeMap;

use horahora_ledger::{
    budgets::Space,
    catalogue::{Catalogue, Totals},
    feeds::Feeds,
    groups::View,
};
use horahora_net::{FeedSync, Flow, Net, Peer};
use horahora_protocol::{
    NodeId, Timestamp,
    group::{GroupId, Role},
};
use horahora_storage::{db::StoreError, tables::PeerRow};
use horahora_system::{boxed, clock};

use crate::services::{names::Names, visibility::Viewer};

/// Time without news after which a member counts as offline. Members report to the group about once a minute.
const SILENT_MS: u64 = 5 * 60_000;

/// Maximum number of offline nodes in the list.
const AWAY: usize = 100;

/// A member, as far as this node knows it.
#[derive(Debug)]
pub struct MemberStatus {
    pub node: NodeId,
    pub name: String,
    pub role: Role,
    pub via: NodeId,
    pub here: bool,
    pub connected: bool,
    /// Such a member counts as offline.
    pub needs_upgrade: bool,
    /// Type of the connection: `direct` or `relayed`.
    pub kind: Option<&'static str>,
    pub address: Option<String>,
    pub software: Option<String>,
    pub seen: Option<Timestamp>,
    pub head: Option<u64>,
    /// Number of complete videos, number of partly stored videos, and their size in bytes.
    pub holds: Option<(u64, u64, u64)>,
    pub free: Option<u64>,
    /// The part of the free space that the member offers to the group.
    pub room: Option<u64>,
    pub forked: bool,
}

impl MemberStatus {
    /// Whether the member is online but not connected to this node: other nodes had a message from it recently.
    pub fn is_heard_of(&self) -> bool {
        !self.connected
            && !self.needs_upgrade
            && self.seen.is_some_and(|seen| clock::now().ms_since(seen) < SILENT_MS)
    }
}

/// Another node, connected or offline.
#[derive(Debug)]
pub struct KnownNode {
    pub id: NodeId,
    pub row: PeerRow,
    pub peer: Option<Peer>,
    pub flow: Flow,
    pub needs_upgrade: bool,
}

/// Reports which nodes are online, and how much they store.
#[derive(Debug, Clone)]
pub struct Peers {
    pub catalogue: Catalogue,
    pub feeds: Feeds,
    pub net: Net,
    pub sync: FeedSync,
    pub quota: horahora_system::disk::StorageQuota,
    pub names: Names,
}

impl Peers {
    /// The members of a group: this node first, then sorted by id.
    #[boxed]
    pub async fn members(&self, view: &View) -> Result<Vec<MemberStatus>, StoreError> {
        let me = self.catalogue.me();
        let (peers, now) = (self.net.peers(), clock::now());
        let (heads, own) = (self.feeds.remote_heads(&view.id)?, self.feeds.own_head_in(&view.id).await);
        let totals = self.catalogue.holdings.totals_in(&view.id);
        let (reports, space) =
            (self.catalogue.copies().nodes(&view.id), Space::new(&self.catalogue, &self.quota));
        let mut all = Vec::new();
        for (node, member) in &view.group.members {
            let (presence, peer) = (self.sync.presence_in(&view.id, node), peers.get(node));
            let feeds = heads.iter().filter(|(feed, _)| feed.node == *node);
            let last = feeds.max_by_key(|(feed, _)| feed.incarnation);
            let here = *node == me;
            all.push(MemberStatus {
                node: *node,
                name: self.names.reported(node),
                role: member.role,
                via: member.via,
                here,
                connected: here || peer.is_some(),
                needs_upgrade: self.net.needs_upgrade(node),
                kind: peer.map(|peer| peer.kind()),
                address: peer.map(|peer| peer.address.clone()),
                software: match here {
                    true => Some(concat!("horahora/", env!("CARGO_PKG_VERSION")).to_owned()),
                    false => self
                        .net
                        .book()
                        .get(node)
                        .map(|row| row.software)
                        .filter(|software| !software.is_empty()),
                },
                seen: match here || peer.is_some() {
                    true => Some(now),
                    false => self
                        .net
                        .book()
                        .get(node)
                        .and_then(|row| row.last_seen())
                        .max(presence.as_ref().map(|said| said.at.min(now))),
                },
                head: if here { own.map(|(_, head)| head.seq) } else { last.map(|(_, head)| head.seq) },
                holds: match here {
                    true => Some((totals.whole, totals.part, totals.bytes)),
                    false => presence.as_ref().map(|said| (said.videos, said.parts, said.bytes)),
                },
                free: if here { Some(self.sync.free()) } else { presence.as_ref().map(|said| said.free) },
                room: if here {
                    Some(space.of(&view.id).room)
                } else {
                    reports.get(node).map(|row| row.room)
                }
                .filter(|_| view.group.counts(node)),
                forked: view.group.forks.contains_key(node),
            });
        }
        all.sort_by_key(|member| !member.here);
        Ok(all)
    }

    /// Connected nodes, the longest connection first, then offline nodes, the latest seen first.
    pub fn known_nodes(&self, viewer: Viewer) -> Vec<KnownNode> {
        let (connections, flows) = (self.net.connections(), self.net.traffic().flows());
        let mut rows = BTreeMap::from_iter(self.net.book().all());
        rows.retain(|id, row| connections.contains_key(id) || (row.followed && !row.ignored));
        for id in connections.keys() {
            rows.entry(*id).or_default();
        }
        let known = |(id, row): (NodeId, PeerRow)| {
            let needs_upgrade = self.net.needs_upgrade(&id);
            let peer = connections.get(&id).filter(|_| !needs_upgrade).cloned();
            KnownNode { id, row, peer, flow: flows.get(&id).copied().unwrap_or_default(), needs_upgrade }
        };
        let mut all: Vec<_> =
            rows.into_iter().filter(|(id, _)| self.names.shows(viewer, id)).map(known).collect();
        all.sort_by_key(|known| match &known.peer {
            Some(peer) => (0, peer.since.0, known.id),
            None => (1, u64::MAX - known.row.seen.0, known.id),
        });
        let connected = all.iter().filter(|known| known.peer.is_some()).count();
        all.truncate(connected + AWAY);
        all
    }

    /// The amount of data that a node reports, for the groups that the viewer may see.
    pub fn stored_by(&self, node: &NodeId, viewer: Viewer) -> Option<Totals> {
        let shown = |group: &GroupId| viewer.is_insider() || self.catalogue.groups().is_public(group);
        self.sync.holds(node, |group| self.catalogue.groups().get(group).is_none() || shown(group))
    }
}
