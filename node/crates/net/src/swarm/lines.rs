//! Connections to each node. There can be several, for example a relayed and a direct one. The direct one is used, and
//! the relayed one is closed.

use std::{collections::BTreeMap, time::Duration};

use horahora_protocol::Timestamp;
use libp2p::{
    Multiaddr, PeerId,
    core::{ConnectedPoint, transport::PortUse},
    multiaddr::Protocol,
    swarm::ConnectionId,
};

use crate::behaviour::{PING_INTERVAL, PING_TIMEOUT};

/// Time for which a relayed connection stays open beside a direct one, so that the other side also notices the direct
/// one.
const OVERLAP: Duration = Duration::from_secs(1);

#[derive(Debug, Clone)]
pub(super) struct Connection {
    pub(super) address: Multiaddr,
    pub(super) outgoing: bool,
    pub(super) relayed: bool,
    pub(super) since: Timestamp,
    /// Whether this node dialled from a new port, as reachability tests do.
    has_new_port: bool,
    /// Steady time of the last response to a ping.
    pinged: Option<Timestamp>,
}

impl Connection {
    pub(super) fn new(endpoint: &ConnectedPoint, since: Timestamp) -> Self {
        let address = match endpoint {
            // A node that connects through a relay has only the relay's address.
            ConnectedPoint::Listener { local_addr, send_back_addr } if endpoint.is_relayed() => {
                send_back_addr.iter().fold(local_addr.clone(), Multiaddr::with)
            }
            _ => endpoint.get_remote_address().clone(),
        };
        let has_new_port = matches!(endpoint, ConnectedPoint::Dialer { port_use: PortUse::New, .. });
        Self {
            address,
            outgoing: endpoint.is_dialer(),
            has_new_port,
            relayed: endpoint.is_relayed(),
            since,
            pinged: None,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Connections(BTreeMap<PeerId, BTreeMap<ConnectionId, Connection>>);

impl Connections {
    pub(super) fn opened(&mut self, peer: PeerId, id: ConnectionId, line: Connection) {
        self.0.entry(peer).or_default().insert(id, line);
    }

    pub(super) fn closed(&mut self, peer: &PeerId, id: ConnectionId) -> Option<Connection> {
        let lines = self.0.get_mut(peer)?;
        let line = lines.remove(&id);
        if lines.is_empty() {
            self.0.remove(peer);
        }
        line
    }

    /// Returns the connection to use: direct ones first, then the newest, because older ones may be dead without having
    /// been noticed.
    pub(super) fn best(&self, peer: &PeerId) -> Option<&Connection> {
        let lines = self.0.get(peer)?;
        lines.iter().max_by_key(|(id, line)| (!line.relayed, **id)).map(|(_, line)| line)
    }

    pub(super) fn get(&self, peer: &PeerId, id: ConnectionId) -> Option<&Connection> {
        self.0.get(peer)?.get(&id)
    }

    pub(super) fn record_ping(&mut self, peer: &PeerId, id: ConnectionId, now: Timestamp) {
        if let Some(line) = self.0.get_mut(peer).and_then(|lines| lines.get_mut(&id)) {
            line.pinged = Some(now);
        }
    }

    /// Returns each connection once whose ping is overdue. The library reports only the second failure.
    pub(super) fn take_silent(&mut self, now: Timestamp) -> Vec<(PeerId, ConnectionId)> {
        let (limit_ms, mut silent) = ((PING_INTERVAL + PING_TIMEOUT).as_millis() as u64, Vec::new());
        for (peer, lines) in &mut self.0 {
            for (id, line) in lines {
                silent.extend(line.pinged.take_if(|at| now.ms_since(*at) > limit_ms).map(|_| (*peer, *id)));
            }
        }
        silent
    }

    /// The connection that this node just opened to test whether `peer` is reachable, unless it is the only direct one.
    pub(super) fn dial_back(&self, peer: &PeerId, address: &Multiaddr) -> Option<ConnectionId> {
        let mut direct = self.0.get(peer)?.iter().filter(|(_, line)| !line.relayed);
        let (id, _) = direct.clone().rfind(|(_, line)| line.has_new_port && line.address == *address)?;
        direct.any(|(other, _)| other != id).then_some(*id)
    }

    /// Relayed connections that a direct one has replaced.
    pub(super) fn superseded(&self, now: Timestamp) -> Vec<ConnectionId> {
        let settled =
            |line: &Connection| !line.relayed && now.ms_since(line.since) >= OVERLAP.as_millis() as u64;
        let lines = self.0.values().filter(|lines| lines.values().any(settled));
        lines.flatten().filter(|(_, line)| line.relayed).map(|(id, _)| *id).collect()
    }
}

/// Relay that an address leads through, if any.
pub(crate) fn through(address: &Multiaddr) -> Option<PeerId> {
    let mut relay = None;
    for part in address {
        match part {
            Protocol::P2p(peer) => relay = Some(peer),
            Protocol::P2pCircuit => return relay,
            _ => {}
        }
    }
    None
}

/// Whether an address leads through a relay.
pub(super) fn is_circuit(address: &Multiaddr) -> bool {
    address.iter().any(|part| part == Protocol::P2pCircuit)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(relayed: bool, since: u64) -> Connection {
        Connection {
            address: Multiaddr::empty(),
            outgoing: true,
            relayed,
            since: Timestamp(since),
            has_new_port: false,
            pinged: None,
        }
    }

    #[test]
    fn a_reachability_test_leaves_no_second_connection() {
        let (peer, address, mut lines) = (PeerId::random(), Multiaddr::empty(), Connections::default());
        let [first, test, relayed] = [1, 2, 3].map(ConnectionId::new_unchecked);
        lines.opened(peer, first, line(false, 0));
        lines.opened(peer, relayed, line(true, 0));
        assert_eq!(lines.dial_back(&peer, &address), None);
        lines.opened(peer, test, Connection { has_new_port: true, ..line(false, 0) });
        assert_eq!(lines.dial_back(&peer, &address), Some(test));
        lines.closed(&peer, first);
        assert_eq!(lines.dial_back(&peer, &address), None);
    }

    #[test]
    fn one_missing_ping_ends_a_connection() {
        let (peer, id, mut lines) =
            (PeerId::random(), ConnectionId::new_unchecked(1), Connections::default());
        lines.opened(peer, id, line(false, 0));
        lines.record_ping(&peer, id, Timestamp(0));
        assert!(lines.take_silent(Timestamp(70_000)).is_empty());
        assert_eq!(lines.take_silent(Timestamp(71_000)), [(peer, id)]);
    }

    #[test]
    fn a_direct_connection_replaces_the_relayed_one_after_a_moment() {
        let (peer, mut lines) = (PeerId::random(), Connections::default());
        let (first, second) = (ConnectionId::new_unchecked(1), ConnectionId::new_unchecked(2));
        lines.opened(peer, second, line(true, 5_000));
        assert!(lines.best(&peer).unwrap().relayed);
        assert!(lines.superseded(Timestamp(60_000)).is_empty());
        lines.opened(peer, first, line(false, 10_000));
        assert!(!lines.best(&peer).unwrap().relayed);
        assert!(lines.superseded(Timestamp(10_500)).is_empty());
        assert_eq!(lines.superseded(Timestamp(11_000)), [second]);
        assert!(lines.closed(&peer, first).is_some());
        assert!(lines.best(&peer).unwrap().relayed);
        assert!(lines.closed(&peer, second).is_some());
        assert!(lines.best(&peer).is_none());
    }

    #[test]
    fn the_relay_of_an_address_is_recognised() {
        let (relay, peer) = (PeerId::random(), PeerId::random());
        let direct: Multiaddr = format!("/ip4/9.9.9.9/tcp/1/p2p/{peer}").parse().unwrap();
        let circuit: Multiaddr =
            format!("/ip4/9.9.9.9/tcp/1/p2p/{relay}/p2p-circuit/p2p/{peer}").parse().unwrap();
        assert_eq!((through(&direct), is_circuit(&direct)), (None, false));
        assert_eq!((through(&circuit), is_circuit(&circuit)), (Some(relay), true));
    }
}
