//! The connections of a node that has lost its disks: it has no address book, and no router expects it.

use std::time::Duration;

use futures::future::join_all;
use horahora_protocol::{
    Cid, Codec, NodeId, NodeKey,
    encrypted::message as encrypted,
    group::Genesis,
    message::{Ask, GroupHeads, Presence, Request, Response},
};
use horahora_system::{boxed, clock};
use libp2p::{Multiaddr, multiaddr::Protocol};
use tokio::{net::TcpStream, time::timeout};

use crate::{Net, node_id, swarm, swarm::Command};

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The node that an address names.
#[must_use]
pub fn node_at(address: &Multiaddr) -> Option<NodeId> {
    node_id(&swarm::named(address)?)
}

/// Connects to a node at addresses that somebody else has reported.
#[boxed]
pub async fn call(net: &Net, node: NodeId, addresses: &[String]) {
    net.book().follow(&node, addresses);
    net.send(Command::Dial(node)).await;
}

/// The groups that a connected node shares with a key.
#[derive(Debug, Default)]
pub struct CommonGroups {
    /// Each with its addresses.
    pub members: Vec<(NodeId, Vec<String>)>,
    /// Only members learn of a private group.
    pub has_private_group: bool,
}

#[boxed]
pub async fn common_groups(net: &Net, key: &NodeKey, node: &NodeId) -> CommonGroups {
    let presence = key.sign(Presence {
        v: 2,
        node: key.node_id(),
        // No group has this ID, so the presence is passed on to nobody.
        group: Cid::of(Codec::DagCbor, &clock::random::<32>()),
        at: clock::now(),
        name: String::new(),
        software: String::new(),
        videos: 0,
        parts: 0,
        bytes: 0,
        free: 0,
        addresses: Vec::new(),
    });
    let ask = Ask { v: 2, presence: presence.block().1.into(), groups: Vec::new() };
    let Ok(Response::Heads(heads)) = net.ask(node, Request::Heads(ask)).await else {
        return CommonGroups::default();
    };
    let blocks = heads.groups.iter().flat_map(|group| &group.presences);
    let presences = blocks.filter_map(|block| Presence::decode(block).ok());
    let is_private =
        |group: &GroupHeads| Genesis::decode(&group.genesis).is_ok_and(|genesis| !genesis.public);
    CommonGroups {
        members: presences.map(|presence| (presence.node, net.usable(&presence.addresses))).collect(),
        has_private_group: heads.groups.iter().any(is_private),
    }
}

/// Whether a connected node has frozen the key of this one, or has removed it from a group.
#[boxed]
pub async fn is_frozen_at(net: &Net, node: &NodeId) -> bool {
    let status = timeout(PROBE_TIMEOUT, net.ask_encrypted(node, &encrypted::Request::Status)).await;
    matches!(status, Ok(Ok(encrypted::Response::Status(status))) if status.frozen)
}

/// Whether any of these members has frozen the key. Those that are online get a moment to connect.
#[boxed]
pub async fn is_frozen_at_any(net: &Net, members: &[NodeId]) -> bool {
    let mut peers = net.peers_changed();
    let connected =
        async { peers.wait_for(|peers| members.iter().all(|node| peers.contains_key(node))).await.is_ok() };
    _ = timeout(PROBE_TIMEOUT, connected).await;
    let peers = net.readable_peers();
    let asked = members.iter().filter(|node| peers.contains_key(node)).map(|node| is_frozen_at(net, node));
    join_all(asked).await.contains(&true)
}

/// Whether a new node could connect to a connected one. That fails after a reply code or a rendezvous, whose holes in the routers
/// belong to this node's port.
#[boxed]
pub async fn is_dialable(net: &Net, node: &NodeId) -> bool {
    let Some(peer) = net.readable_peers().remove(node) else { return false };
    if peer.outgoing && peer.address.contains("/tcp/") {
        return true;
    }
    let known = net.book().get(node).map(|row| row.addresses).unwrap_or_default();
    let probes = known.iter().filter_map(|address| tcp_endpoint(address)).map(|endpoint| async move {
        matches!(timeout(PROBE_TIMEOUT, TcpStream::connect(endpoint)).await, Ok(Ok(_)))
    });
    join_all(probes).await.contains(&true)
}

/// Host and port of an address, or of its relay.
fn tcp_endpoint(address: &str) -> Option<(String, u16)> {
    let address: Multiaddr = address.parse().ok()?;
    let mut parts = address.iter();
    let host = match parts.next()? {
        Protocol::Ip4(ip) => ip.to_string(),
        Protocol::Ip6(ip) => ip.to_string(),
        Protocol::Dns(name) | Protocol::Dns4(name) | Protocol::Dns6(name) => name.into_owned(),
        _ => return None,
    };
    if let Protocol::Tcp(port) = parts.next()? { Some((host, port)) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tcp_addresses_are_probed() {
        assert_eq!(tcp_endpoint("/dns4/barn.example/tcp/4150"), Some(("barn.example".to_owned(), 4150)));
        assert_eq!(tcp_endpoint("/ip4/127.0.0.1/udp/4150/quic-v1"), None);
    }
}
