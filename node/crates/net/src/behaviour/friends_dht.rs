//! The friends' DHT, in which [`Introductions`] decides about each node in a response.
//!
//! The library gives every node the same response. Received responses are filtered too, so that a private friend does not lead this
//! node to strangers, whatever it sends.

use std::task::{Context, Poll};

use libp2p::{
    Multiaddr, PeerId,
    core::{Endpoint, transport::PortUse},
    kad::{self, KadPeer},
    swarm::{
        ConnectionDenied, ConnectionId, FromSwarm, NetworkBehaviour, THandler, THandlerInEvent,
        THandlerOutEvent, ToSwarm,
    },
};

use super::{listed::Listed, providers::Providers};
use crate::{Introductions, introductions::relay_of, node_id};

type Kademlia = Listed<kad::Behaviour<Providers>>;
type Sent = THandlerInEvent<Kademlia>;
type Received = THandlerOutEvent<Kademlia>;

pub(crate) struct FriendsDht {
    pub(super) kad: Kademlia,
    pub(super) introductions: Introductions,
}

impl FriendsDht {
    /// Removes the nodes and relays that `partner` must not meet.
    fn filter(&self, partner: &PeerId, named: &mut Vec<KadPeer>) {
        let Some(partner) = node_id(partner) else { return named.clear() };
        let may_meet = |node| self.introductions.may_meet(&node, &partner);
        named.retain(|peer| node_id(&peer.node_id).is_some_and(may_meet));
        for peer in named {
            peer.multiaddrs.retain(|address| relay_of(address).is_none_or(may_meet));
        }
    }
}

impl NetworkBehaviour for FriendsDht {
    type ConnectionHandler = THandler<Kademlia>;
    type ToSwarm = kad::Event;

    fn handle_established_inbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.kad.handle_established_inbound_connection(connection, peer, local, remote)
    }

    fn handle_pending_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: Option<PeerId>,
        addresses: &[Multiaddr],
        role: Endpoint,
    ) -> Result<Vec<Multiaddr>, ConnectionDenied> {
        self.kad.handle_pending_outbound_connection(connection, peer, addresses, role)
    }

    fn handle_established_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port_use: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.kad.handle_established_outbound_connection(connection, peer, address, role, port_use)
    }

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        self.kad.on_swarm_event(event);
    }

    fn on_connection_handler_event(&mut self, peer: PeerId, connection: ConnectionId, mut event: Received) {
        match &mut event {
            Received::FindNodeRes { closer_peers, .. } | Received::GetRecordRes { closer_peers, .. } => {
                self.filter(&peer, closer_peers);
            }
            Received::GetProvidersRes { closer_peers, provider_peers, .. } => {
                self.filter(&peer, closer_peers);
                self.filter(&peer, provider_peers);
            }
            _ => {}
        }
        self.kad.on_connection_handler_event(peer, connection, event);
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<ToSwarm<kad::Event, Sent>> {
        let mut next = self.kad.poll(context);
        if let Poll::Ready(ToSwarm::NotifyHandler { peer_id, event, .. }) = &mut next {
            match event {
                Sent::FindNodeRes { closer_peers, .. } | Sent::GetRecordRes { closer_peers, .. } => {
                    self.filter(peer_id, closer_peers);
                }
                Sent::GetProvidersRes { closer_peers, provider_peers, .. } => {
                    self.filter(peer_id, closer_peers);
                    self.filter(peer_id, provider_peers);
                }
                Sent::AddProvider { provider, .. } => {
                    let may_name =
                        |relay| node_id(peer_id).is_some_and(|to| self.introductions.may_name(&relay, &to));
                    provider.multiaddrs.retain(|address| relay_of(address).is_none_or(may_name));
                }
                _ => {}
            }
        }
        next
    }
}
