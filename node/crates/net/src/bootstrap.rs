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

use crate::{Net, introductions::relay_of, node_id, swarm, swarm::Command};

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

/// Whether a new node could connect to a connected one after this node is lost. That fails after a reply code or a rendezvous,
/// whose holes in the routers belong to this node's port, and if this node is the other one's only relay.
#[boxed]
pub async fn is_dialable(net: &Net, node: &NodeId) -> bool {
    let Some(peer) = net.readable_peers().remove(node) else { return false };
    if peer.outgoing && peer.address.contains("/tcp/") {
        return true;
    }
    let known = net.book().get(node).map(|row| row.addresses).unwrap_or_default();
    let endpoints = endpoints_elsewhere(&known, net.me(), &net.addresses());
    let probes = endpoints.into_iter().map(|endpoint| async move {
        matches!(timeout(PROBE_TIMEOUT, TcpStream::connect(endpoint)).await, Ok(Ok(_)))
    });
    join_all(probes).await.contains(&true)
}

/// The TCP endpoints of another node, without those at which this node would accept its own probe. These are its relay, and the
/// private addresses that both nodes have, as containers in two homes do.
fn endpoints_elsewhere(known: &[String], me: NodeId, own: &[String]) -> Vec<(String, u16)> {
    let relay = |address: &str| relay_of(&address.parse::<Multiaddr>().ok()?);
    let direct = own.iter().filter(|address| relay(address.as_str()).is_none());
    let own_endpoints: Vec<_> = direct.filter_map(|address| tcp_endpoint(address)).collect();
    known
        .iter()
        .filter(|address| relay(address.as_str()) != Some(me))
        .filter_map(|address| tcp_endpoint(address))
        .filter(|endpoint| !own_endpoints.contains(endpoint))
        .collect()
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

    #[test]
    fn a_probe_leaves_out_the_addresses_that_lead_to_this_node() {
        let [me, friend, third] = [1, 2, 3].map(|n| NodeKey::from_secret(&[n; 32]).node_id());
        let own = [
            format!("/ip4/172.18.0.2/tcp/4150/p2p/{me}"),
            format!("/ip4/192.0.2.3/tcp/4150/p2p/{third}/p2p-circuit/p2p/{me}"),
        ];
        let known = [
            format!("/dns4/attic.example/tcp/4150/p2p/{me}/p2p-circuit/p2p/{friend}"),
            format!("/ip4/172.18.0.2/tcp/4150/p2p/{friend}"),
            format!("/ip4/192.0.2.2/tcp/4150/p2p/{friend}"),
            format!("/ip4/192.0.2.3/tcp/4150/p2p/{third}/p2p-circuit/p2p/{friend}"),
        ];
        let expected = ["192.0.2.2", "192.0.2.3"].map(|host| (host.to_owned(), 4150_u16));
        assert_eq!(endpoints_elsewhere(&known, me, &own), expected);
    }
}
