//! Opens and accepts the streams of this project's own protocols.
//!
//! libp2p-stream only opens them. It would drop an incoming stream whenever another one has not been taken yet, and all
//! members of a group react to an announcement at the same moment.

#![expect(unreachable_code, reason = "libp2p's derive forwards the events of behaviours that have none")]

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use futures::channel::mpsc;
use libp2p::{PeerId, Stream, StreamProtocol, swarm::NetworkBehaviour};
use libp2p_stream::OpenStreamError;
use parking_lot::Mutex;
use thiserror::Error;

mod inbound;

/// Number of incoming streams of one protocol that can wait: two for each member of a large group. Further ones are dropped.
const BACKLOG: usize = 64;

/// The incoming streams of one protocol.
pub(crate) type IncomingStreams = mpsc::Receiver<(PeerId, Stream)>;

type Queues = Arc<Mutex<HashMap<StreamProtocol, mpsc::Sender<(PeerId, Stream)>>>>;

#[derive(Debug, Error)]
#[error("the protocol is already being served")]
pub(crate) struct AlreadyServed;

#[derive(NetworkBehaviour, Default)]
pub(crate) struct Streams {
    outbound: libp2p_stream::Behaviour,
    inbound: inbound::Listener,
}

impl Streams {
    pub(crate) fn control(&self) -> Control {
        Control { outbound: self.outbound.new_control(), queues: Arc::clone(&self.inbound.queues) }
    }
}

/// Handle to the streams. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Control {
    outbound: libp2p_stream::Control,
    queues: Queues,
}

impl Control {
    pub(crate) async fn open_stream(
        &self,
        peer: PeerId,
        protocol: StreamProtocol,
    ) -> Result<Stream, OpenStreamError> {
        self.outbound.clone().open_stream(peer, protocol).await
    }

    pub(crate) fn accept(&self, protocol: StreamProtocol) -> Result<IncomingStreams, AlreadyServed> {
        let mut queues = self.queues.lock();
        let Entry::Vacant(entry) = queues.entry(protocol) else { return Err(AlreadyServed) };
        let (sender, incoming) = mpsc::channel(BACKLOG);
        entry.insert(sender);
        Ok(incoming)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::{AsyncReadExt, AsyncWriteExt, StreamExt};
    use libp2p::{Swarm, SwarmBuilder, noise, swarm::SwarmEvent, tcp, yamux};
    use tokio::task::JoinSet;

    use super::*;

    const PROTOCOL: StreamProtocol = StreamProtocol::new("/test/1");

    fn swarm() -> Swarm<Streams> {
        SwarmBuilder::with_new_identity()
            .with_tokio()
            .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)
            .unwrap()
            .with_behaviour(|_| Streams::default())
            .unwrap()
            .with_swarm_config(|config| config.with_idle_connection_timeout(Duration::from_secs(600)))
            .build()
    }

    #[tokio::test]
    async fn streams_wait_until_they_are_taken() {
        let (mut server, mut client) = (swarm(), swarm());
        let (peer, control) = (*server.local_peer_id(), client.behaviour().control());
        let mut incoming = server.behaviour().control().accept(PROTOCOL).unwrap();
        assert!(server.behaviour().control().accept(PROTOCOL).is_err());
        server.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
        let SwarmEvent::NewListenAddr { address, .. } = server.select_next_some().await else {
            panic!("the server does not listen")
        };
        let mut swarms = JoinSet::new();
        swarms.spawn(server.count());
        client.dial(address).unwrap();
        while !matches!(client.select_next_some().await, SwarmEvent::ConnectionEstablished { .. }) {}
        swarms.spawn(client.count());

        let mut opened = Vec::new();
        for number in 0..30_u8 {
            let mut stream = control.open_stream(peer, PROTOCOL).await.unwrap();
            stream.write_all(&[number]).await.unwrap();
            stream.flush().await.unwrap();
            opened.push(stream);
        }
        let other = control.open_stream(peer, StreamProtocol::new("/other/1")).await;
        assert!(matches!(other, Err(OpenStreamError::UnsupportedProtocol(_))));
        for number in 0..30_u8 {
            let (_, mut stream) = incoming.try_recv().expect("the stream waits");
            let mut byte = [0];
            stream.read_exact(&mut byte).await.unwrap();
            assert_eq!(byte, [number]);
        }
    }
}
