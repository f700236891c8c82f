//! Detects whether other nodes can connect to this one. If so, it acts as a relay for nodes that are not reachable.
//! Otherwise it reserves slots at reachable nodes and uses them as relays.
//!
//! Until nodes on the internet have tried, a node counts as reachable only if it has a public IPv4 address of its own,
//! and its tests do not keep failing. Global IPv6 addresses prove nothing, because most home routers block incoming
//! connections to them.
//!
//! A node at home relays only for members of its groups. It also publishes the addresses that `reach` finds.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use horahora_protocol::{Timestamp, message};
use horahora_system::clock;
use libp2p::{
    Multiaddr, PeerId,
    autonat::v1::{OutboundProbeError, OutboundProbeEvent, ResponseError},
    core::{ConnectedPoint, transport::ListenerId},
    identify,
    multiaddr::Protocol,
    relay,
    swarm::{ConnectionId, FromSwarm, NetworkBehaviour, NewExternalAddrCandidate},
};

use super::{SwarmTask, addresses, dial::reach, lines::is_circuit, routing::Access};
use crate::{
    node_id, peer_id,
    reach::{Outside, ip_of, public_ip4, routed_ips},
};

/// Number of relay reservations: one more than needed, so that the node stays reachable if a relay fails.
const SLOTS: usize = 2;
/// First and longest delay before a relay without a free slot is asked again. The delay doubles each time. A relay
/// answers 30 times per hour.
const RETRY_MS: [u64; 2] = [30_000, 15 * 60_000];
/// Number of equal results in a row that are required. The AutoNAT specification says "more than 3": a single node may
/// lie, be behind the same router, or have a temporary connection problem.
const REQUIRED_RESULTS: u32 = 4;

/// Reachability and relay reservations of this node.
#[derive(Debug, Default)]
pub(super) struct RelayState {
    /// Whether this node may act as a relay.
    relays: bool,
    /// Results of the reachability tests.
    answers: Answers,
    /// Addresses at which the tests have succeeded, while the overall result is still open.
    found: BTreeSet<Multiaddr>,
    /// Connected nodes that act as relays, with their public addresses.
    offers: BTreeMap<PeerId, Multiaddr>,
    /// Relays with an active or requested reservation.
    slots: BTreeMap<PeerId, ListenerId>,
    /// Relays that have accepted their last request.
    accepted: BTreeSet<PeerId>,
    /// Time of the next request and number of failures, by relay.
    later: BTreeMap<PeerId, (Timestamp, u32)>,
    pub(super) outside: Outside,
    /// Addresses from `outside` that the swarm publishes, best first.
    published: Vec<Multiaddr>,
    /// The public address to which the results apply, and whether its port was mapped.
    tested: (Option<Ipv4Addr>, bool),
    /// Whether a node on the internet has connected to this one without hole punching.
    was_reached: bool,
    /// This node's address as connected nodes see it, with the start of their connections.
    observed: BTreeMap<PeerId, (Timestamp, Ipv4Addr)>,
}

/// Results of reachability tests.
#[derive(Debug, Default)]
struct Answers {
    last: Option<bool>,
    times: u32,
    believed: Option<bool>,
    /// Number of tests in a row that ended without a result.
    failures: u32,
}

impl Answers {
    /// Adds a result. Returns whether this changes the conclusion.
    fn add(&mut self, reached: bool) -> bool {
        self.failures = 0;
        self.times =
            if self.last.replace(reached) == Some(reached) { self.times.saturating_add(1) } else { 1 };
        self.times >= REQUIRED_RESULTS && self.believed.replace(reached) != Some(reached)
    }
}

impl RelayState {
    pub(super) fn new(relays: bool, outside: Outside) -> Self {
        Self { relays, outside, ..Self::default() }
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.was_reached || self.answers.believed.is_some()
    }

    pub(super) fn tests_fail(&self) -> bool {
        self.answers.failures >= REQUIRED_RESULTS
    }

    fn is_open(&self, has_public_address: bool) -> Option<bool> {
        let has_evidence = self.was_reached || (has_public_address && !self.tests_fail());
        self.answers.believed.or(has_evidence.then_some(true))
    }

    /// Sort key that puts the published addresses first, in their order.
    pub(super) fn rank(&self, address: &Multiaddr) -> usize {
        let position = self.published.iter().position(|published| address.starts_with(published));
        position.unwrap_or(usize::MAX)
    }

    /// Addresses of a node through the connected relays for which `may_ask` is true.
    pub(super) fn circuits_to(&self, node: PeerId, may_ask: impl Fn(&PeerId) -> bool) -> Vec<Multiaddr> {
        let relays = self.offers.iter().filter(|(relay, _)| may_ask(relay));
        let relays = relays.filter_map(|(relay, address)| address.clone().with_p2p(*relay).ok());
        relays.map(|address| address.with(Protocol::P2pCircuit).with(Protocol::P2p(node))).collect()
    }

    /// Allows a request at once. A relay at home refuses this node until both are members of one group.
    pub(super) fn end_delay(&mut self, relay: &PeerId) {
        self.later.remove(relay);
    }

    /// Delays the next request to a relay without a free slot.
    fn delay_request(&mut self, relay: PeerId, now: Timestamp) {
        let (until, times) = self.later.entry(relay).or_default();
        let [first, longest] = RETRY_MS;
        *until = now.plus_ms(clock::growing_pause_ms(first, longest, *times));
        *times += 1;
    }
}

impl SwarmTask {
    /// Handles the result of a reachability test.
    pub(super) fn on_reachability_result(&mut self, response: &OutboundProbeEvent) {
        let reached = match response {
            OutboundProbeEvent::Response { address, .. } => {
                if !self.is_reachable() {
                    self.home.found.insert(address.clone());
                }
                true
            }
            OutboundProbeEvent::Error {
                error: OutboundProbeError::Response(ResponseError::DialError),
                ..
            } => false,
            OutboundProbeEvent::Error { peer: Some(peer), error, .. } => {
                tracing::debug!(node = %peer, "a reachability test ended without a result: {error:?}");
                self.home.answers.failures = self.home.answers.failures.saturating_add(1);
                return self.update_relaying();
            }
            OutboundProbeEvent::Request { .. } | OutboundProbeEvent::Error { peer: None, .. } => return,
        };
        if !reached {
            self.home.found.clear();
        }
        if !self.home.answers.add(reached) {
            return;
        }
        tracing::info!(reachable = self.is_reachable(), "determined whether other nodes can reach this one");
        let found = std::mem::take(&mut self.home.found);
        if reached {
            if let Some(ip) = found.iter().find_map(public_ip4) {
                self.home.outside.report(ip);
            }
            found.into_iter().for_each(|address| self.swarm.add_external_address(address));
            let peers: Vec<_> = self.swarm.connected_peers().copied().collect();
            self.swarm.behaviour_mut().push_identity(peers);
        } else {
            self.home.was_reached = false;
            self.withdraw_addresses(|_| true);
        }
        self.update_relaying();
    }

    /// Takes a new connection as evidence that this node is reachable, if it came from the internet over IPv4.
    pub(super) fn check_incoming(&mut self, peer: &PeerId, endpoint: &ConnectedPoint) {
        if self.home.was_reached || endpoint.is_dialer() || endpoint.is_relayed() {
            return;
        }
        let (remote, facts) = (endpoint.get_remote_address(), self.home.outside.facts());
        let is_outside = public_ip4(remote).is_some_and(|ip| Some(ip) != facts.public_ip());
        // Hole punching also causes incoming QUIC connections, but only from nodes that this one knows.
        let is_tcp = remote.iter().any(|part| matches!(part, Protocol::Tcp(_)));
        let is_stranger = || {
            self.lines.best(peer).is_none()
                && node_id(peer).is_some_and(|node| self.book.get(&node).is_none())
        };
        if is_outside && (is_tcp || facts.is_mapped() || is_stranger()) {
            self.home.was_reached = true;
            if self.home.answers.believed == Some(false) {
                self.restart_tests();
            }
            self.update_relaying();
        }
    }

    /// Checks an address that one node has confirmed. The library would already publish it, but a single node must not
    /// decide.
    pub(super) fn on_address_confirmed(&mut self, address: Multiaddr) {
        let is_sure = self.is_reachable() || is_circuit(&address) || is_public_ip4(&address);
        if is_sure || self.home.published.contains(&address) {
            self.update_relaying();
        } else {
            self.swarm.remove_external_address(&address);
        }
    }

    /// Handles the end of a listen address. Tests may have confirmed it, and their results do not apply to the next one.
    pub(super) fn on_address_lost(&mut self, lost: &Multiaddr) {
        if !is_circuit(lost) && reach(lost) == 2 {
            self.withdraw_addresses(|address| ip_of(address) == ip_of(lost));
            self.home.found.retain(|address| ip_of(address) != ip_of(lost));
        }
        if is_public_ip4(lost) {
            self.home.was_reached = false;
            self.restart_tests();
        }
        self.update_relaying();
    }

    fn restart_tests(&mut self) {
        self.home.answers = Answers::default();
        self.home.found.clear();
        self.swarm.behaviour_mut().restart_tests();
    }

    /// Checks whether a node offers to act as a relay, after it sent its protocols and addresses.
    pub(super) fn check_relay_offer(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        info: &identify::Info,
    ) {
        let Some(line) = self.lines.get(&peer, connection).filter(|line| !line.relayed) else { return };
        if let Some(ip) = public_ip4(&info.observed_addr).filter(|_| reach(&line.address) == 2) {
            self.home.observed.insert(peer, (line.since, ip));
        }
        let speaks = |name: &str| info.protocols.iter().any(|protocol| protocol.as_ref() == name);
        let called = line.outgoing.then_some(&line.address);
        let known = info.listen_addrs.iter().chain(called);
        let usable = known.filter(|address| reach(address) == 2 && !is_circuit(address));
        // An address to which this node has connected is certainly correct.
        let best = usable.max_by_key(|address| (called == Some(address), address.to_string()));
        match best {
            Some(address) if speaks(message::SYNC) && speaks(relay::HOP_PROTOCOL_NAME.as_ref()) => {
                self.home.offers.insert(peer, address.clone());
            }
            _ => _ = self.home.offers.remove(&peer),
        }
        self.update_relaying();
    }

    /// Handles the end of the last connection to a relay. When it reconnects, it is asked without delay.
    pub(super) fn remove_relay_offer(&mut self, peer: &PeerId) {
        self.home.offers.remove(peer);
        self.home.later.remove(peer);
        self.home.observed.remove(peer);
    }

    /// Handles the end of a listener. If it was a relay reservation, looks for another one.
    pub(super) fn on_listener_closed(&mut self, listener: ListenerId) {
        let Some((peer, _)) = self.home.slots.iter().find(|(_, id)| **id == listener) else { return };
        let peer = *peer;
        tracing::debug!(relay = %peer, "a relay reservation has ended");
        self.home.slots.remove(&peer);
        if self.swarm.is_connected(&peer) {
            self.home.delay_request(peer, clock::now());
        }
        self.update_relaying();
    }

    /// Handles an accepted relay reservation.
    pub(super) fn on_reservation_accepted(&mut self, relay: &PeerId) {
        self.home.later.remove(relay);
        self.home.accepted.insert(*relay);
    }

    /// Adjusts relaying, relay reservations, the list of addresses and the DHTs to the current reachability.
    pub(super) fn update_relaying(&mut self) {
        let is_on_network = self.swarm.listeners().any(|address| !is_circuit(address) && reach(address) > 0);
        let routed = if is_on_network { routed_ips() } else { Vec::new() };
        let listed = addresses::choose(self.swarm.listeners(), &routed);
        self.follow_outside();
        // Most tests come over IPv4, and free ports differ between the IP versions.
        let (ip6, others): (Vec<&Multiaddr>, Vec<&Multiaddr>) =
            listed.iter().partition(|address| ip_of(address).is_some_and(|ip| ip.is_ipv6()));
        let tested = addresses::to_test(self.home.published.iter().chain(others).chain(ip6));
        self.swarm.behaviour_mut().list(&listed, &tested);
        let is_at_home = !self.swarm.listeners().any(is_public_ip4);
        self.home.outside.limit_relaying(is_at_home.then(|| self.fellows.iter().map(peer_id).collect()));
        let reachable = self.is_reachable();
        if reachable {
            self.publish_own_addresses(&listed);
        }
        let known = self.swarm.external_addresses().any(|address| !is_circuit(address));
        let status = if reachable && known && self.home.relays {
            relay::Status::Enable
        } else {
            relay::Status::Disable
        };
        self.swarm.behaviour_mut().relay.set_status(Some(status));
        if reachable {
            // libp2p-relay 0.22 panics if a reservation is accepted after its listener was removed.
            for relay in std::mem::take(&mut self.home.accepted) {
                if let Some(listener) = self.home.slots.remove(&relay) {
                    self.swarm.remove_listener(listener);
                }
            }
        } else if is_on_network {
            self.look_for_relays();
        }
        self.list_addresses(&routed);
        let has_open_port = self.home.outside.facts().has_open_port();
        let access = Access {
            is_direct: self.is_open().or(has_open_port.then_some(true)),
            has_relay: self.swarm.listeners().any(is_circuit)
                && !self.home.slots.keys().any(|relay| self.is_stored(relay)),
        };
        self.routing.update(self.swarm.behaviour_mut(), access);
    }

    fn is_stored(&self, peer: &PeerId) -> bool {
        node_id(peer).is_some_and(|node| self.book.get(&node).is_some())
    }

    fn is_reachable(&self) -> bool {
        self.is_open().unwrap_or(false)
    }

    /// Whether other nodes can connect to this one. `None` until it was tested, unless this node has a public address.
    pub(super) fn is_open(&self) -> Option<bool> {
        self.home.is_open(self.swarm.listeners().any(is_public_ip4))
    }

    /// Passes the swarm's view to `reach`, and publishes the addresses that result. Connected nodes get changes at once.
    fn follow_outside(&mut self) {
        // A stranger must not choose the address in this node's tickets.
        let is_member = |peer: &PeerId| node_id(peer).is_some_and(|node| self.fellows.contains(&node));
        let newest =
            self.home.observed.iter().filter(|(peer, _)| is_member(peer)).map(|(_, seen)| *seen).max();
        self.home.outside.observe(self.swarm.listeners(), newest.map(|(_, ip)| ip));
        let facts = self.home.outside.facts();
        let (ip, is_mapped) = (facts.public_ip(), facts.is_mapped());
        let (old_ip, was_mapped) = std::mem::replace(&mut self.home.tested, (ip, is_mapped));
        let has_moved = old_ip.is_some() && old_ip != ip;
        let is_outdated = if is_mapped { self.is_open() == Some(false) && !was_mapped } else { was_mapped };
        if has_moved || is_outdated {
            self.home.was_reached = false;
            self.restart_tests();
        }
        let addresses = facts.addresses();
        if addresses == self.home.published && !has_moved {
            return;
        }
        let old = std::mem::replace(&mut self.home.published, addresses.clone());
        self.withdraw_addresses(|address| {
            old.contains(address) || (has_moved && public_ip4(address).is_some_and(|other| Some(other) != ip))
        });
        for address in addresses {
            // Hole punching uses only candidates, and a published address never becomes one.
            let candidate = NewExternalAddrCandidate { addr: &address };
            self.swarm.behaviour_mut().on_swarm_event(FromSwarm::NewExternalAddrCandidate(candidate));
            self.swarm.add_external_address(address);
        }
        let peers: Vec<_> = self.swarm.connected_peers().copied().collect();
        self.swarm.behaviour_mut().push_identity(peers);
    }

    /// Removes direct external addresses, except those from `reach`.
    fn withdraw_addresses(&mut self, is_wrong: impl Fn(&Multiaddr) -> bool) {
        let mut wrong: Vec<_> = self.swarm.external_addresses().cloned().collect();
        wrong.retain(|address| {
            !is_circuit(address) && !self.home.published.contains(address) && is_wrong(address)
        });
        for address in &wrong {
            self.swarm.remove_external_address(address);
        }
    }

    /// Publishes this node's public IPv4 addresses. The library only publishes addresses that were added explicitly.
    fn publish_own_addresses(&mut self, listed: &[Multiaddr]) {
        let known: Vec<_> = self.swarm.external_addresses().cloned().collect();
        for address in listed.iter().filter(|address| is_public_ip4(address) && !known.contains(address)) {
            self.swarm.add_external_address(address.clone());
        }
    }

    fn look_for_relays(&mut self) {
        let now = clock::now();
        let home = &self.home;
        let waits = |peer: &PeerId| home.later.get(peer).is_some_and(|(until, _)| *until > now);
        let free = |peer: &PeerId| !home.slots.contains_key(peer) && !waits(peer);
        // A relay sees who connects to this node, so strangers of the open network need the opt-in.
        let is_allowed = |peer: &PeerId| self.routing.is_open() || self.is_stored(peer);
        let wanted: Vec<_> = home
            .offers
            .iter()
            .filter(|(peer, _)| free(peer) && is_allowed(peer))
            .map(|(peer, address)| (*peer, address.clone()))
            .take(SLOTS.saturating_sub(home.slots.len()))
            .collect();
        for (peer, address) in wanted {
            let Ok(address) = address.with_p2p(peer) else { continue };
            match self.swarm.listen_on(address.with(Protocol::P2pCircuit)) {
                Ok(listener) => {
                    tracing::debug!(relay = ?node_id(&peer), "requesting a relay reservation");
                    self.home.slots.insert(peer, listener);
                    self.home.accepted.remove(&peer);
                }
                Err(error) => {
                    tracing::debug!("could not request a relay reservation: {error}");
                    self.home.delay_request(peer, now);
                }
            }
        }
    }
}

/// Whether this is a public IPv4 address of this machine.
fn is_public_ip4(address: &Multiaddr) -> bool {
    let ip4 = address.iter().any(|part| matches!(part, Protocol::Ip4(_)));
    ip4 && reach(address) == 2 && !is_circuit(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_test_does_not_decide_about_reachability() {
        let mut responses = Answers::default();
        let changes: Vec<_> = [true, true, true, false, true, true, true, true, true]
            .into_iter()
            .map(|reached| responses.add(reached))
            .collect();
        assert_eq!(changes, [false, false, false, false, false, false, false, true, false]);
        assert_eq!(responses.believed, Some(true));
        assert!(
            !responses.add(false) && !responses.add(false) && !responses.add(false) && responses.add(false)
        );
        assert_eq!(responses.believed, Some(false));
    }

    #[test]
    fn the_delay_for_a_full_relay_increases() {
        let (mut home, relay, mut now) =
            (RelayState::new(true, Outside::default()), PeerId::random(), Timestamp(0));
        let pauses = [30, 60, 120, 240, 480, 900, 900].map(|seconds| seconds * 1_000);
        for pause in pauses {
            home.delay_request(relay, now);
            assert_eq!(home.later[&relay].0.ms_since(now), pause);
            now = now.plus_ms(pause);
        }
    }

    #[test]
    fn a_public_address_is_no_evidence_while_tests_fail() {
        let mut home = RelayState::default();
        assert_eq!((home.is_open(true), home.is_confirmed()), (Some(true), false));
        home.answers.failures = REQUIRED_RESULTS;
        assert_eq!(home.is_open(true), None);
        for _ in 0..REQUIRED_RESULTS {
            home.answers.add(false);
        }
        assert_eq!((home.is_open(true), home.is_confirmed(), home.tests_fail()), (Some(false), true, false));
    }
}
