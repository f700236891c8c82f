//! Protocols of the swarm and their settings. The measured settings are explained in docs/decisions.

#![expect(unreachable_code, reason = "libp2p's derive forwards the events of behaviours that have none")]

use std::{num::NonZeroUsize, time::Duration};

use anyhow::{Result, anyhow};
use horahora_protocol::{limits, message};
use libp2p::{
    Multiaddr, PeerId, StreamProtocol, Swarm, SwarmBuilder, allow_block_list, autonat, connection_limits,
    dcutr, gossipsub, identify, identity, kad, mdns, noise, ping, relay, request_response,
    swarm::{ExternalAddrExpired, FromSwarm, NetworkBehaviour, behaviour::toggle::Toggle},
    yamux,
};

use super::{Introductions, codec::SyncCodec, reach::Outside, streams::Streams, swarm::Dht};

mod buffered_tcp;
mod friends_dht;
mod listed;
pub(super) mod providers;

use friends_dht::FriendsDht;
use listed::Listed;
use providers::Providers;

/// Maximum number of incoming connections. Each costs about 100 kB, and more once it has carried blobs.
const INCOMING: u32 = 256;
/// Maximum number of incoming connections during the handshake. It usually takes a moment, but a stranger may take 10
/// s.
const INCOMING_UNKNOWN: u32 = 64;
/// Maximum number of all connections. Those beyond `INCOMING` are reserved for outgoing ones.
const CONNECTIONS: u32 = 512;
/// Maximum number of connections to one node: two nodes may connect to each other at the same time, each over TCP and
/// QUIC, plus one through a relay and one for a reachability test.
const CONNECTIONS_PER_NODE: u32 = 6;
/// Maximum number of nodes behind routers that this node relays for. Each needs an open connection.
pub(super) const RELAYED_NODES: usize = 64;
/// Maximum number of simultaneous circuits through this node. Sixteen homes without direct connections need 120, one for
/// each pair. All share this node's bandwidth.
const CIRCUITS: usize = 128;
/// Maximum number of circuits from and to one node.
const CIRCUITS_PER_NODE: usize = 16;
/// Data limit of one circuit, both directions together: two hours of video at 4.7 Mbit/s. The ends then open a new
/// circuit and try again to connect directly.
const CIRCUIT_BYTES: u64 = 4 << 30;
/// Maximum duration of one circuit: about one film. Afterwards the node has to open a new one.
const CIRCUIT_TIME: Duration = Duration::from_secs(2 * 3600);
/// Delay before the first reachability test. The node first connects to the peers it knows.
const TEST_DELAY: Duration = Duration::from_secs(5);
/// Interval between tests while the result is uncertain, and between two tests by the same node. It must be longer than
/// a test of both addresses.
const TEST_INTERVAL: Duration = Duration::from_secs(30);
/// Number of results that confirm the previous one before the tests become rare. `swarm/home` requires four new ones.
const TEST_CONFIDENCE: usize = 4;
/// Time after which gossip offences count only a tenth, unless there are new ones.
const SCORE_DECAY: Duration = Duration::from_secs(600);
/// Maximum size of a DHT message. The library's default of 16 KiB is too small for 20 providers and 20 closer nodes
/// with many addresses.
const DHT_MESSAGE_BYTES: usize = 64 << 10;
/// Maximum time to wait for an answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum duration of a DHT query.
const DHT_TIMEOUT: Duration = Duration::from_secs(20);
/// Number of parallel requests of a DHT query. A silent node occupies one for 10 s. With 30 % silent nodes and the
/// library's default of 3, one query in 37 would stall at its first step.
const DHT_PARALLEL: NonZeroUsize = NonZeroUsize::new(10).expect("10 is not zero");
/// Lifetime of provider records. They are renewed earlier.
pub(super) const RECORD_LIFE: Duration = Duration::from_secs(48 * 3600);
/// Interval at which a node repeats the search for nodes, the exchange of addresses, and a certain reachability test.
/// Changes start each of them sooner.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3600);
/// Time after which unused connections are closed. `swarm` keeps those to friends in use.
const IDLE: Duration = Duration::from_secs(600);
/// Maximum number of simultaneous requests on one connection, in both directions together. Further ones are dropped
/// without an answer. Nodes of the first release send up to 60, this one fewer: see `swarm/ask`.
const MAX_REQUESTS: usize = 100;
/// Pings are most of an idle node's traffic.
pub(super) const PING_INTERVAL: Duration = Duration::from_secs(40);
/// Full buffers on a slow connection can delay a response by many seconds.
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(30);
/// Some routers drop a UDP binding after 30 s. With a node that has a shorter timeout, its own packets keep the connection.
const QUIC_KEEP_ALIVE: Duration = Duration::from_secs(15);
const QUIC_TIMEOUT_MS: u32 = 20_000;

#[derive(NetworkBehaviour)]
pub(super) struct Behaviour {
    limits: connection_limits::Behaviour,
    pub(super) blocked: allow_block_list::Behaviour<allow_block_list::BlockedPeers>,
    identify: Listed<identify::Behaviour>,
    ping: ping::Behaviour,
    pub(super) relay: relay::Behaviour,
    relayed: relay::client::Behaviour,
    punch: dcutr::Behaviour,
    reached: Listed<autonat::v1::Behaviour>,
    mdns: Toggle<mdns::tokio::Behaviour>,
    pub(super) gossip: gossipsub::Behaviour,
    kad: FriendsDht,
    open_kad: Listed<kad::Behaviour<Providers>>,
    pub(super) sync: request_response::Behaviour<SyncCodec>,
    pub(super) streams: Streams,
}

impl Behaviour {
    pub(super) fn dht(&mut self, dht: Dht) -> &mut kad::Behaviour<Providers> {
        match dht {
            Dht::Friends => &mut self.kad.kad.inner,
            Dht::Open => &mut self.open_kad.inner,
        }
    }

    /// Sets the listen addresses that other nodes get, and the addresses for reachability tests.
    pub(super) fn list(&mut self, listeners: &[Multiaddr], tested: &[Multiaddr]) {
        self.identify.list(listeners);
        self.kad.kad.list(listeners);
        self.open_kad.list(listeners);
        self.reached.list(tested);
    }

    /// Sends this node's addresses and protocols to connected nodes.
    pub(super) fn push_identity(&mut self, peers: impl IntoIterator<Item = PeerId>) {
        self.identify.inner.push(peers);
    }

    /// Makes reachability tests frequent again. The library has no call for that, but loses its confidence when the
    /// address of a successful test expires, or by one step for each new address after failed tests.
    pub(super) fn restart_tests(&mut self) {
        if let Some(addr) = &self.reached.inner.public_address().cloned() {
            self.reached.on_swarm_event(FromSwarm::ExternalAddrExpired(ExternalAddrExpired { addr }));
        } else {
            (0..TEST_CONFIDENCE).for_each(|_| self.reached.repeat_address());
        }
    }
}

pub(super) fn build(
    keypair: identity::Keypair,
    with_mdns: bool,
    outside: Outside,
    introductions: Introductions,
) -> Result<Swarm<Behaviour>> {
    let tcp = buffered_tcp::transport(&keypair)?;
    Ok(SwarmBuilder::with_existing_identity(keypair)
        .with_tokio()
        .with_quic_config(|mut config| {
            (config.keep_alive_interval, config.max_idle_timeout) = (QUIC_KEEP_ALIVE, QUIC_TIMEOUT_MS);
            config
        })
        .with_other_transport(|_| tcp)?
        .with_dns()?
        .with_relay_client(noise::Config::new, yamux::Config::default)?
        .with_behaviour(|keypair, relayed| behaviour(keypair, relayed, with_mdns, outside, introductions))?
        .with_swarm_config(|config| config.with_idle_connection_timeout(IDLE))
        .build())
}

type BoxedError = Box<dyn std::error::Error + Send + Sync>;

fn behaviour(
    keypair: &identity::Keypair,
    relayed: relay::client::Behaviour,
    with_mdns: bool,
    outside: Outside,
    introductions: Introductions,
) -> Result<Behaviour, BoxedError> {
    let peer_id = keypair.public().to_peer_id();
    let agent = concat!("horahora/", env!("CARGO_PKG_VERSION")).to_owned();
    let identify = identify::Config::new(message::IDENTIFY.to_owned(), keypair.public())
        .with_agent_version(agent)
        .with_interval(REFRESH_INTERVAL)
        .with_push_listen_addr_updates(true);
    let found =
        if with_mdns { mdns::tokio::Behaviour::new(mdns::Config::default(), peer_id).ok() } else { None };
    let limits = connection_limits::ConnectionLimits::default()
        .with_max_pending_incoming(Some(INCOMING_UNKNOWN))
        .with_max_established_incoming(Some(INCOMING))
        .with_max_established(Some(CONNECTIONS))
        .with_max_established_per_peer(Some(CONNECTIONS_PER_NODE));
    let sync = request_response::Config::default()
        .with_request_timeout(REQUEST_TIMEOUT)
        .with_max_concurrent_streams(MAX_REQUESTS);
    let protocol = [(StreamProtocol::new(message::SYNC), request_response::ProtocolSupport::Full)];
    Ok(Behaviour {
        limits: connection_limits::Behaviour::new(limits),
        blocked: allow_block_list::Behaviour::default(),
        identify: Listed::new(identify::Behaviour::new(identify)),
        ping: ping::Behaviour::new(
            ping::Config::new().with_interval(PING_INTERVAL).with_timeout(PING_TIMEOUT),
        ),
        relay: relay_for_others(peer_id, outside),
        relayed,
        punch: dcutr::Behaviour::new(peer_id),
        reached: Listed::new(reached(peer_id)),
        mdns: found.into(),
        gossip: gossip(keypair)?,
        kad: FriendsDht { kad: kademlia(peer_id, Dht::Friends), introductions },
        open_kad: kademlia(peer_id, Dht::Open),
        sync: request_response::Behaviour::with_codec(SyncCodec, protocol, sync),
        streams: Streams::default(),
    })
}

/// `swarm/home` decides whether this node relays, so relaying is disabled at first.
fn relay_for_others(peer_id: PeerId, outside: Outside) -> relay::Behaviour {
    let mut config = relay::Config {
        // The library also refuses renewals at this limit, so `Outside::relays_for` applies the real one.
        max_reservations: 2 * RELAYED_NODES,
        max_circuits: CIRCUITS,
        max_circuits_per_peer: CIRCUITS_PER_NODE,
        max_circuit_duration: CIRCUIT_TIME,
        max_circuit_bytes: CIRCUIT_BYTES,
        ..relay::Config::default()
    };
    // A circuit leads to a node with a slot, so this check covers circuits too. It comes first, so that a refused node does
    // not use up the limit of its address.
    let is_allowed: Box<dyn relay::RateLimiter> =
        Box::new(move |peer: PeerId, _: &Multiaddr, _| outside.relays_for(&peer));
    config.reservation_rate_limiters.insert(0, is_allowed);
    let mut relay = relay::Behaviour::new(peer_id, config);
    relay.set_status(Some(relay::Status::Disable));
    relay
}

/// Tests whether other nodes can connect to this one (AutoNAT), and does the same for them. Version 1 of the protocol
/// uses all connected nodes, including those that opened the connection, but never nodes on the local network.
fn reached(peer_id: PeerId) -> autonat::v1::Behaviour {
    let config = autonat::v1::Config {
        boot_delay: TEST_DELAY,
        retry_interval: TEST_INTERVAL,
        refresh_interval: REFRESH_INTERVAL,
        throttle_server_period: TEST_INTERVAL,
        confidence_max: TEST_CONFIDENCE,
        ..autonat::v1::Config::default()
    };
    autonat::v1::Behaviour::new(peer_id, config)
}

/// Gossip messages are signed and only forwarded after validation. Equal contents count as one message, whoever sends
/// them.
fn gossip(keypair: &identity::Keypair) -> Result<gossipsub::Behaviour> {
    let id = |message: &gossipsub::Message| {
        let mut hash = blake3::Hasher::new();
        hash.update(message.topic.as_str().as_bytes()).update(&[0]).update(&message.data);
        gossipsub::MessageId::from(hash.finalize().as_bytes().to_vec())
    };
    let config = gossipsub::ConfigBuilder::default()
        .protocol_id(message::GOSSIP, gossipsub::Version::V1_1)
        .validation_mode(gossipsub::ValidationMode::Strict)
        .validate_messages()
        .message_id_fn(id)
        .max_transmit_size(limits::GOSSIP_BYTES + 4096)
        .build()
        .map_err(|error| anyhow!("could not set up gossip: {error}"))?;
    let mut gossip =
        gossipsub::Behaviour::new(gossipsub::MessageAuthenticity::Signed(keypair.clone()), config)
            .map_err(|error| anyhow!("could not set up gossip: {error}"))?;
    gossip
        .with_peer_score(peer_score(), thresholds())
        .map_err(|error| anyhow!("could not set up gossip: {error}"))?;
    Ok(gossip)
}

/// Only offences lower the score of a peer. Its IP address does not count, because honest nodes share homes, routers
/// and relays. Its speed does not count either.
fn peer_score() -> gossipsub::PeerScoreParams {
    gossipsub::PeerScoreParams {
        topic_score_cap: CREDIT,
        app_specific_weight: 0.0,
        ip_colocation_factor_weight: 0.0,
        slow_peer_weight: 0.0,
        // A few broken promises are normal when connections break.
        behaviour_penalty_weight: -1.0,
        behaviour_penalty_threshold: 6.0,
        behaviour_penalty_decay: fading(),
        retain_score: SCORE_DECAY,
        ..gossipsub::PeerScoreParams::default()
    }
}

/// Maximum score that a peer can earn with valid messages in all groups. One rejected message cancels it.
const CREDIT: f64 = 10.0;

/// One rejected message costs 10 points, two cost 40 and three cost 90. The first one removes a peer without earned
/// points from the mesh.
fn thresholds() -> gossipsub::PeerScoreThresholds {
    gossipsub::PeerScoreThresholds {
        // After one rejected message: its offers are ignored.
        gossip_threshold: -5.0,
        // After two: nothing is sent to the peer.
        publish_threshold: -25.0,
        // After three, or four for a peer with earned points: its messages are ignored.
        graylist_threshold: -75.0,
        // Peer exchange is not used.
        accept_px_threshold: CREDIT,
        opportunistic_graft_threshold: 1.0,
    }
}

/// Scoring of a group's messages. Silence is not punished, because a group may have no messages for days.
pub(super) fn topic_score() -> gossipsub::TopicScoreParams {
    gossipsub::TopicScoreParams {
        topic_weight: 1.0,
        time_in_mesh_weight: 0.0,
        first_message_deliveries_weight: 1.0,
        first_message_deliveries_decay: fading(),
        first_message_deliveries_cap: CREDIT,
        mesh_message_deliveries_weight: 0.0,
        mesh_failure_penalty_weight: 0.0,
        invalid_message_deliveries_weight: -10.0,
        invalid_message_deliveries_decay: fading(),
        ..gossipsub::TopicScoreParams::default()
    }
}

/// Share of the score that remains after each second.
fn fading() -> f64 {
    gossipsub::score_parameter_decay(SCORE_DECAY)
}

/// The DHT stores only provider records. `announce` renews this node's own ones instead of the library's timer.
fn kademlia(peer_id: PeerId, dht: Dht) -> Listed<kad::Behaviour<Providers>> {
    let mut config = kad::Config::new(dht.protocol());
    config
        .set_query_timeout(DHT_TIMEOUT)
        .set_parallelism(DHT_PARALLEL)
        .set_periodic_bootstrap_interval(Some(REFRESH_INTERVAL))
        // `swarm/routing` fills the table and sets the mode.
        .set_kbucket_inserts(kad::BucketInserts::Manual)
        // `swarm/dht` stores the records.
        .set_record_filtering(kad::StoreInserts::FilterBoth)
        .set_max_packet_size(DHT_MESSAGE_BYTES)
        .set_provider_record_ttl(Some(RECORD_LIFE))
        .set_provider_publication_interval(None)
        .set_publication_interval(None)
        .set_replication_interval(None);
    let mut kad = kad::Behaviour::with_config(peer_id, Providers::new(peer_id), config);
    kad.set_mode(Some(kad::Mode::Client));
    Listed::new(kad)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::StreamExt;
    use horahora_protocol::{Cid, Codec};
    use libp2p::swarm::SwarmEvent;
    use tokio::time::timeout;

    use super::*;
    use crate::swarm::topics::MAX_TOPICS;

    fn gossiping() -> Swarm<gossipsub::Behaviour> {
        let topic = gossipsub::IdentTopic::new("t");
        let mut swarm = SwarmBuilder::with_new_identity()
            .with_tokio()
            .with_tcp(libp2p::tcp::Config::default(), noise::Config::new, yamux::Config::default)
            .unwrap()
            .with_behaviour(|keypair| gossip(keypair).unwrap())
            .unwrap()
            .with_swarm_config(|config| config.with_idle_connection_timeout(IDLE))
            .build();
        swarm.behaviour_mut().subscribe(&topic).unwrap();
        swarm.behaviour_mut().set_topic_params(topic, topic_score()).unwrap();
        swarm
    }

    #[tokio::test]
    async fn a_peer_with_rejected_messages_leaves_the_mesh_and_is_then_ignored() {
        let (mut judge, mut liar) = (gossiping(), gossiping());
        let (from, topic) = (*liar.local_peer_id(), gossipsub::IdentTopic::new("t"));
        judge.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
        let (mut heard, mut was_in_mesh, mut number) = (0, false, 0_u32);
        let mut pause = tokio::time::interval(Duration::from_millis(100));
        let graylisted = thresholds().graylist_threshold;
        let trial = async {
            loop {
                let gossip = judge.behaviour();
                let score = gossip.peer_score(&from).unwrap_or(0.0);
                let in_mesh = gossip.mesh_peers(&topic.hash()).any(|peer| *peer == from);
                was_in_mesh |= in_mesh;
                if score < graylisted && !in_mesh && number > heard + 5 {
                    return heard;
                }
                tokio::select! {
                    event = judge.select_next_some() => match event {
                        SwarmEvent::NewListenAddr { address, .. } => liar.dial(address).unwrap(),
                        SwarmEvent::Behaviour(gossipsub::Event::Message { message_id, .. }) => {
                            heard += 1;
                            let reject = gossipsub::MessageAcceptance::Reject;
                            judge.behaviour_mut().report_message_validation_result(&message_id, &from, reject);
                        }
                        _ => {}
                    },
                    _ = liar.select_next_some() => {}
                    // Publish invalid messages only after the peer has joined the mesh.
                    _ = pause.tick(), if was_in_mesh => {
                        number += 1;
                        let _ = liar.behaviour_mut().publish(topic.clone(), number.to_be_bytes());
                    }
                }
            }
        };
        let heard = timeout(Duration::from_secs(30), trial).await.unwrap();
        assert_eq!(heard, 3, "messages after the third rejected one are ignored");
    }

    #[tokio::test]
    async fn a_peer_accepts_the_maximum_number_of_subscriptions() {
        let (mut peer, mut follower) = (gossiping(), gossiping());
        for number in 1..MAX_TOPICS {
            let topic = message::topic(&Cid::of(Codec::DagCbor, &number.to_le_bytes()));
            follower.behaviour_mut().subscribe(&gossipsub::IdentTopic::new(topic)).unwrap();
        }
        peer.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
        let trial = async {
            while !peer.behaviour().all_peers().any(|(_, topics)| topics.len() == MAX_TOPICS) {
                tokio::select! {
                    event = peer.select_next_some() => if let SwarmEvent::NewListenAddr { address, .. } = event {
                        follower.dial(address).unwrap();
                    },
                    _ = follower.select_next_some() => {}
                }
            }
        };
        timeout(Duration::from_secs(30), trial).await.expect("the peer records all subscriptions");
    }
}
