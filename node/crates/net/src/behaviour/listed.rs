//! A protocol that gets only the chosen addresses of this node.
//!
//! The library gives each protocol the addresses of all network interfaces, and AutoNAT keeps every address that was ever
//! observed. But a message of AutoNAT has at most 1,024 bytes, and one of identify 4,096. A longer one fails as a whole.

use std::{
    collections::BTreeSet,
    task::{Context, Poll},
};

use libp2p::{
    Multiaddr, PeerId,
    core::{
        Endpoint,
        transport::{ListenerId, PortUse},
    },
    swarm::{
        ConnectionDenied, ConnectionId, ExpiredListenAddr, FromSwarm, NetworkBehaviour, NewListenAddr,
        THandler, THandlerInEvent, THandlerOutEvent, ToSwarm,
    },
};

pub(crate) struct Listed<B> {
    pub(crate) inner: B,
    addresses: BTreeSet<Multiaddr>,
    /// The events need an ID, but none of the protocols reads it.
    listener_id: ListenerId,
}

impl<B: NetworkBehaviour> Listed<B> {
    pub(super) fn new(inner: B) -> Self {
        Self { inner, addresses: BTreeSet::new(), listener_id: ListenerId::next() }
    }

    /// Makes these the only listen addresses of the protocol.
    pub(super) fn list(&mut self, addresses: &[Multiaddr]) {
        let (wanted, listener_id) = (addresses.iter().cloned().collect::<BTreeSet<_>>(), self.listener_id);
        for addr in wanted.difference(&self.addresses) {
            self.inner.on_swarm_event(FromSwarm::NewListenAddr(NewListenAddr { listener_id, addr }));
        }
        for addr in self.addresses.difference(&wanted) {
            self.inner.on_swarm_event(FromSwarm::ExpiredListenAddr(ExpiredListenAddr { listener_id, addr }));
        }
        self.addresses = wanted;
    }

    /// Passes a listed address to the protocol as if it were new.
    pub(super) fn repeat_address(&mut self) {
        if let Some(addr) = self.addresses.first() {
            self.inner.on_swarm_event(FromSwarm::NewListenAddr(NewListenAddr {
                listener_id: self.listener_id,
                addr,
            }));
        }
    }
}

impl<B: NetworkBehaviour> NetworkBehaviour for Listed<B> {
    type ConnectionHandler = B::ConnectionHandler;
    type ToSwarm = B::ToSwarm;

    fn on_swarm_event(&mut self, event: FromSwarm<'_>) {
        if !matches!(
            event,
            FromSwarm::NewListenAddr(_)
                | FromSwarm::ExpiredListenAddr(_)
                | FromSwarm::NewExternalAddrCandidate(_)
        ) {
            self.inner.on_swarm_event(event);
        }
    }

    fn handle_pending_inbound_connection(
        &mut self,
        connection: ConnectionId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<(), ConnectionDenied> {
        self.inner.handle_pending_inbound_connection(connection, local, remote)
    }

    fn handle_established_inbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        local: &Multiaddr,
        remote: &Multiaddr,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.inner.handle_established_inbound_connection(connection, peer, local, remote)
    }

    fn handle_pending_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: Option<PeerId>,
        addresses: &[Multiaddr],
        role: Endpoint,
    ) -> Result<Vec<Multiaddr>, ConnectionDenied> {
        self.inner.handle_pending_outbound_connection(connection, peer, addresses, role)
    }

    fn handle_established_outbound_connection(
        &mut self,
        connection: ConnectionId,
        peer: PeerId,
        address: &Multiaddr,
        role: Endpoint,
        port_use: PortUse,
    ) -> Result<THandler<Self>, ConnectionDenied> {
        self.inner.handle_established_outbound_connection(connection, peer, address, role, port_use)
    }

    fn on_connection_handler_event(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        event: THandlerOutEvent<Self>,
    ) {
        self.inner.on_connection_handler_event(peer, connection, event);
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<ToSwarm<Self::ToSwarm, THandlerInEvent<Self>>> {
        self.inner.poll(context)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::StreamExt;
    use libp2p::{
        Swarm, SwarmBuilder,
        autonat::v1::{Behaviour, Config, Event, OutboundProbeError, OutboundProbeEvent},
        noise,
        swarm::{NewExternalAddrCandidate, SwarmEvent},
        tcp, yamux,
    };
    use tokio::time::timeout;

    use super::*;
    use crate::swarm::addresses::to_test;

    async fn listening() -> (Swarm<Listed<Behaviour>>, Multiaddr) {
        let pause = Duration::from_millis(50);
        let config =
            Config { boot_delay: pause, retry_interval: pause, only_global_ips: false, ..Config::default() };
        let mut swarm = SwarmBuilder::with_new_identity()
            .with_tokio()
            .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)
            .unwrap()
            .with_behaviour(|keypair| Listed::new(Behaviour::new(keypair.public().to_peer_id(), config)))
            .unwrap()
            .with_swarm_config(|config| config.with_idle_connection_timeout(Duration::from_secs(60)))
            .build();
        swarm.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
        loop {
            if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await {
                return (swarm, address);
            }
        }
    }

    #[tokio::test]
    async fn reachability_is_tested_after_hundreds_of_new_addresses() {
        let ((mut home, own), (mut server, address)) = (listening().await, listening().await);
        for day in 1..=250 {
            let addr: Multiaddr = format!("/ip4/127.0.1.{day}/tcp/{}", 4000 + day).parse().unwrap();
            let behaviour = home.behaviour_mut();
            behaviour.on_swarm_event(FromSwarm::NewExternalAddrCandidate(NewExternalAddrCandidate {
                addr: &addr,
            }));
            behaviour.on_swarm_event(FromSwarm::NewListenAddr(NewListenAddr {
                listener_id: ListenerId::next(),
                addr: &addr,
            }));
            behaviour.list(&to_test([&addr]));
        }
        home.behaviour_mut().list(&to_test([&own]));
        home.dial(address).unwrap();
        let test = async {
            loop {
                tokio::select! {
                    _ = server.select_next_some() => {}
                    event = home.select_next_some() => match event {
                        SwarmEvent::Behaviour(Event::OutboundProbe(OutboundProbeEvent::Response { address, .. })) => return address,
                        SwarmEvent::Behaviour(Event::OutboundProbe(OutboundProbeEvent::Error { error, .. })) => {
                            assert!(matches!(error, OutboundProbeError::NoServer), "{error:?}");
                        }
                        _ => {}
                    },
                }
            }
        };
        assert!(timeout(Duration::from_secs(60), test).await.unwrap().starts_with(&own));
    }
}
