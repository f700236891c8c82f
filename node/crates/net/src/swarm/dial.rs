//! Chooses the nodes to connect to, and lists this node's own addresses.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

use horahora_protocol::{NodeId, Timestamp};
use horahora_system::clock;
use libp2p::{
    Multiaddr, PeerId,
    multiaddr::Protocol,
    swarm::dial_opts::{DialOpts, PeerCondition},
};

use super::{
    SwarmTask,
    addresses::{is_link_local, preference},
    lines::{is_circuit, through},
};
use crate::{Place, Reach, node_id, peer_id};

/// First and longest delay between attempts: for nodes that should always be connected, and for others.
const REDIAL_MS: [u64; 2] = [5_000, 30_000];
const REDIAL_LATE_MS: [u64; 2] = [60_000, 5 * 60_000];
/// Longest delay during the first attempts, and their number. Linux routers close the hole of an unanswered UDP packet
/// after 30 s. These attempts keep it open, so that the next dial of a node behind another router gets through.
const REDIAL_EARLY_MS: u64 = 15_000;
const EARLY_ATTEMPTS: u32 = 12;
/// Number of failed attempts that [`SwarmTask::callable`] assumes for configured addresses. These are tried all the time, and
/// their attempts are not counted.
const CONFIGURED_ATTEMPTS: u32 = 3;
/// With fewer connections than this, known nodes are also contacted. More are found through the DHT.
pub(super) const ENOUGH: usize = 8;
/// Interval at which a random member of this node's groups is contacted, even with enough connections. Otherwise
/// separated parts of a group, each with enough connections, would never find each other again.
const ONE_MORE_MS: u64 = 60_000;

/// The failed attempts to reach a node.
#[derive(Debug, Clone, Default)]
pub(super) struct Redial {
    next: Timestamp,
    times: u32,
    /// The addresses that were tried. A new one is tried at once.
    addresses: Vec<String>,
}

impl SwarmTask {
    pub(super) fn list_addresses(&self, routed: &[IpAddr]) {
        let own = *self.swarm.local_peer_id();
        let known = self.swarm.listeners().chain(self.swarm.external_addresses());
        let known = known.filter(|address| !is_link_local(address));
        let all: BTreeSet<Multiaddr> =
            known.filter_map(|address| address.clone().with_p2p(own).ok()).collect();
        let mut all: Vec<_> = all.into_iter().collect();
        all.sort_by_cached_key(|address| {
            (is_circuit(address), self.home.rank(address), preference(address, routed))
        });
        let port = |address: &Multiaddr| {
            address.iter().find_map(|part| if let Protocol::Tcp(port) = part { Some(port) } else { None })
        };
        let relays = all.iter().filter_map(through).collect::<BTreeSet<_>>().len();
        let port = all.iter().filter(|address| !is_circuit(address)).find_map(port);
        let (is_confirmed, tests_fail) = (self.home.is_confirmed(), self.home.tests_fail());
        let reach =
            Reach { is_open: self.is_open(), is_confirmed, tests_fail, relays, port, port_changes: false };
        let place = Place { addresses: all, reach };
        self.tell_place.send_if_modified(|current| {
            let news = *current != place;
            *current = place;
            news
        });
    }

    /// Connects to a node found on the local network, which may be a member with a new address.
    pub(super) fn on_discovered(&mut self, peer_id: PeerId, address: Multiaddr) {
        self.near.insert(peer_id);
        if !self.swarm.is_connected(&peer_id) && !is_circuit(&address) {
            let _ = self.swarm.dial(DialOpts::peer_id(peer_id).addresses(vec![address]).build());
        }
    }

    /// Connects to missing nodes, and unblocks peers whose block has expired.
    pub(super) fn dial_missing(&mut self) {
        for node in self.refusals.forgiven() {
            self.swarm.behaviour_mut().blocked.unblock_peer(peer_id(&node));
        }
        let now = clock::now();
        for address in self.configured.clone() {
            let peer = named(&address).or(self.reached.get(&address).copied());
            let is_away = peer.is_none_or(|peer| !self.swarm.is_connected(&peer));
            let callable =
                if is_away { self.callable(vec![address], CONFIGURED_ATTEMPTS, now) } else { Vec::new() };
            for address in callable {
                if let Err(error) = self.swarm.dial(address.clone()) {
                    tracing::debug!(%address, "could not dial an address: {error}");
                }
            }
        }
        // The node may not have been ready at the first attempt. mDNS knows the valid addresses of these nodes.
        for peer in self.near.clone() {
            if !self.swarm.is_connected(&peer) {
                let _ = self.swarm.dial(peer);
            }
        }
        let known = self.book.all();
        let fellows = self.fellows.iter().filter(|node| self.peers.online().contains_key(node)).count();
        let random_fellow = self.random_fellow(now);
        for (node, row) in known {
            let peer = peer_id(&node);
            let is_current =
                |tried: &&Redial| row.addresses.iter().all(|address| tried.addresses.contains(address));
            let tried = self.redial.get(&node).filter(is_current);
            let (next, times) = tried.map(|tried| (tried.next, tried.times)).unwrap_or_default();
            let lonely = self.peers.online().len() < ENOUGH;
            let fellow = self.fellows.contains(&node) && fellows < ENOUGH;
            let soon = row.followed || fellow || self.called.contains(&node);
            let due = random_fellow == Some(node) || ((soon || lonely) && next <= now);
            if self.swarm.is_connected(&peer) || row.addresses.is_empty() || !due {
                continue;
            }
            self.dial_known(&node, &row.addresses, times, now);
            let [first, longest] = if soon { REDIAL_MS } else { REDIAL_LATE_MS };
            let longest = if soon && times < EARLY_ATTEMPTS { REDIAL_EARLY_MS } else { longest };
            let pause = clock::jittered(clock::growing_pause_ms(first, longest, times));
            self.redial.insert(
                node,
                Redial { next: now.plus_ms(pause), times: times + 1, addresses: row.addresses },
            );
        }
    }

    fn dial_known(&mut self, node: &NodeId, known: &[String], times: u32, now: Timestamp) {
        let peer = peer_id(node);
        let mut addresses: Vec<_> = known.iter().filter_map(|address| address.parse().ok()).collect();
        if self.fellows.contains(node) {
            // Members use each other as relays, and the news of a reservation takes up to a minute.
            let is_member =
                |relay: &PeerId| node_id(relay).is_some_and(|relay| self.fellows.contains(&relay));
            addresses.extend(self.home.circuits_to(peer, is_member));
        }
        let addresses = self.callable(addresses, times, now);
        // An earlier attempt may still wait for a closed router. That must not use up one of the few turns at a relay.
        let condition = if addresses.iter().any(is_circuit) {
            PeerCondition::Disconnected
        } else {
            PeerCondition::DisconnectedAndNotDialing
        };
        if !addresses.is_empty() {
            let _ =
                self.swarm.dial(DialOpts::peer_id(peer).condition(condition).addresses(addresses).build());
        }
    }

    fn callable(&mut self, addresses: Vec<Multiaddr>, times: u32, now: Timestamp) -> Vec<Multiaddr> {
        let swarm = &self.swarm;
        self.circuits.callable(addresses, times, now, |relay| swarm.is_connected(relay))
    }

    /// Retries the nodes behind a relay soon after the relay has connected.
    pub(super) fn retry_behind_relay(&mut self, relay: &PeerId) {
        let leads = |address: &String| address.parse().is_ok_and(|address| through(&address) == Some(*relay));
        let book = &self.book;
        self.redial.retain(|node, _| !book.get(node).is_some_and(|row| row.addresses.iter().any(leads)));
    }

    /// Random member of this node's groups that is not connected, if it is time for one.
    fn random_fellow(&mut self, now: Timestamp) -> Option<NodeId> {
        if self.next_fellow > now {
            return None;
        }
        self.next_fellow = now.plus_ms(clock::jittered(ONE_MORE_MS));
        let absent: Vec<_> =
            self.fellows.iter().filter(|node| !self.swarm.is_connected(&peer_id(node))).collect();
        let index = usize::from(u16::from_le_bytes(clock::random())) % absent.len().max(1);
        absent.get(index).copied().copied()
    }
}

/// Node expected at an address. For an address through a relay, the node behind it.
pub(crate) fn named(address: &Multiaddr) -> Option<PeerId> {
    let parts: Vec<_> = address.iter().collect();
    let behind = parts.iter().rposition(|part| *part == Protocol::P2pCircuit).map_or(0, |at| at + 1);
    parts[behind..].iter().find_map(|part| match part {
        Protocol::P2p(peer) => Some(*peer),
        _ => None,
    })
}

/// Scope of an address: 0 for this machine, 1 for the local network, 2 for the internet.
pub(crate) fn reach(address: &Multiaddr) -> u8 {
    let of = address.iter().find_map(|part| match part {
        Protocol::Ip4(ip) if ip.is_loopback() => Some(0),
        Protocol::Ip4(ip) if ip.is_private() || ip.is_link_local() || is_shared(ip) => Some(1),
        Protocol::Ip6(ip) if ip.is_loopback() => Some(0),
        Protocol::Ip6(ip) if ip.is_unique_local() || ip.is_unicast_link_local() => Some(1),
        _ => None,
    });
    of.unwrap_or(2)
}

/// Whether this is an address for customers behind a provider's NAT (RFC 6598).
fn is_shared(ip: Ipv4Addr) -> bool {
    ip.octets()[0] == 100 && ip.octets()[1] & 0xC0 == 0x40
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_through_a_relay_names_the_node_behind_it() {
        let (relay, node) = (PeerId::random(), PeerId::random());
        let named = |text: String| named(&text.parse().expect("an address"));
        assert_eq!(named(format!("/ip4/9.9.9.9/tcp/1/p2p/{node}")), Some(node));
        assert_eq!(named(format!("/ip4/9.9.9.9/tcp/1/p2p/{relay}/p2p-circuit/p2p/{node}")), Some(node));
        assert_eq!(named(format!("/ip4/9.9.9.9/tcp/1/p2p/{relay}/p2p-circuit")), None);
        assert_eq!(named("/ip4/9.9.9.9/tcp/1".to_owned()), None);
    }

    #[test]
    fn the_scope_of_an_address_depends_on_its_network() {
        for (text, far) in [
            ("/ip4/127.0.0.1/tcp/1", 0),
            ("/ip4/192.168.1.5/tcp/1", 1),
            ("/ip4/100.64.0.1/tcp/1", 1),
            ("/ip4/100.128.0.1/tcp/1", 2),
            ("/ip6/fe80::1/tcp/1", 1),
            ("/dns4/example.org/tcp/1", 2),
        ] {
            assert_eq!(reach(&text.parse().expect("an address")), far, "{text}");
        }
    }
}
