//! A malicious peer for tests. It uses Horahora's protocols, gives wrong answers and attacks nodes on command.
//!
//! It is not a node: it has only a swarm, a key and a [`Conduct`]. `story` contains its data, and `answer` its answers.
//! `forge` creates records with wrong signatures, `attack` actively misbehaves, and `kind` names all attacks for the command
//! line.

#![expect(unreachable_code, reason = "libp2p's derive forwards the events of behaviours that have none")]

use std::{collections::BTreeSet, fmt, future::Future, sync::Arc, time::Duration};

use anyhow::{Context, Result, anyhow, bail};
use futures::StreamExt;
use horahora_protocol::{
    Cid, Codec, NodeId, NodeKey, limits,
    message::{self, Gossip, Message as _},
};
use libp2p::{
    Multiaddr, PeerId, Stream, StreamProtocol, Swarm, SwarmBuilder, gossipsub, identify, identity,
    kad::{self, store::RecordStore as _},
    noise, ping, request_response,
    swarm::{NetworkBehaviour, SwarmEvent},
    tcp, yamux,
};
use libp2p_stream::Control;
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::JoinSet,
    time::timeout,
};

mod answer;
mod attack;
mod forge;
mod kind;
mod liar;
mod story;
mod wire;

pub use answer::{Conduct, Lie, Says, Wants};
pub use attack::{BadQuestion, Held};
pub use forge::{forged_growing, forged_video, padded_growing};
pub use kind::{Kind, by_hand};
pub use liar::Liar;
pub use story::{Chronicle, Story};
use wire::Reply;

/// Maximum time to connect, to open a stream, or to deliver gossip.
const TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum time that gossip waits in the send queue.
const FLOOD: Duration = Duration::from_secs(120);
/// Interval between attempts that need the other node.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum number of commands that wait for the swarm.
const ORDERS: usize = 64;

#[derive(NetworkBehaviour)]
struct Behaviour {
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    gossip: gossipsub::Behaviour,
    kad: kad::Behaviour<kad::store::MemoryStore>,
    sync: request_response::Behaviour<wire::RawCodec>,
    streams: libp2p_stream::Behaviour,
}

enum Order {
    Dial(Multiaddr),
    Gossip(String, Vec<u8>, oneshot::Sender<Result<()>>),
    Providers(Vec<u8>, oneshot::Sender<usize>),
    StoresRecord(Vec<u8>, oneshot::Sender<bool>),
    Subscribe(String),
    Topics(oneshot::Sender<BTreeSet<String>>),
}

/// A malicious peer. Dropping this value ends it.
pub struct Hostile {
    key: Arc<NodeKey>,
    keypair: identity::Keypair,
    control: Control,
    orders: mpsc::Sender<Order>,
    conduct: Arc<Mutex<Conduct>>,
    addresses: watch::Receiver<Vec<Multiaddr>>,
    peers: watch::Receiver<BTreeSet<PeerId>>,
    _tasks: JoinSet<()>,
}

impl fmt::Debug for Hostile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Hostile({})", self.id())
    }
}

impl Hostile {
    /// Starts a peer with a key derived from `seed`. It listens on loopback and answers as `manner` defines.
    ///
    /// # Errors
    /// When it cannot listen.
    pub fn start(seed: &str, conduct: Conduct) -> Result<Self> {
        let key = Arc::new(key_of(seed));
        let keypair = identity::Keypair::ed25519_from_bytes(key.secret())?;
        let mut swarm = build(keypair.clone())?;
        for address in ["/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"] {
            swarm.listen_on(address.parse()?)?;
        }
        let mut control = swarm.behaviour().streams.new_control();
        let incoming = control.accept(StreamProtocol::new(message::BLOBS)).map_err(|e| anyhow!("{e}"))?;
        let conduct = Arc::new(Mutex::new(conduct));
        let (orders, inbox) = mpsc::channel(ORDERS);
        let (announce_addresses, addresses) = watch::channel(Vec::new());
        let (announce_peers, peers) = watch::channel(BTreeSet::new());
        let mut tasks = JoinSet::new();
        let answerer = answer::Answerer { key: Arc::clone(&key), conduct: Arc::clone(&conduct) };
        tasks.spawn(answer::give(incoming, Arc::clone(&conduct)));
        tasks.spawn(run(swarm, control.clone(), inbox, announce_addresses, announce_peers, answerer));
        Ok(Self { key, keypair, control, orders, conduct, addresses, peers, _tasks: tasks })
    }

    /// ID of the peer.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.key.node_id()
    }

    /// Key of the peer.
    #[must_use]
    pub fn key(&self) -> &NodeKey {
        &self.key
    }

    /// The peer's own group, which [`Story::with_own`] and [`padded_growing`] use.
    #[must_use]
    pub fn group(&self) -> Cid {
        story::genesis(&self.key, story::NAME).block().0
    }

    /// Changes how the peer answers from now on.
    pub fn behave(&self, change: impl FnOnce(&mut Conduct)) {
        change(&mut self.conduct.lock());
    }

    /// Number of blob requests and questions received so far.
    #[must_use]
    pub fn asked(&self) -> u64 {
        self.conduct.lock().asked
    }

    /// Number of requested blobs other than manifests.
    #[must_use]
    pub fn media_requests(&self) -> u64 {
        self.conduct.lock().media_requests
    }

    /// TCP address for other nodes.
    ///
    /// # Errors
    /// When the peer does not listen in time.
    pub async fn address(&self) -> Result<String> {
        let tcp = |all: &Vec<Multiaddr>| all.iter().map(ToString::to_string).find(|a| a.contains("/tcp/"));
        let mut addresses = self.addresses.clone();
        let known = within("it listens", addresses.wait_for(|all| tcp(all).is_some())).await??;
        Ok(format!("{}/p2p/{}", tcp(&known).context("an address")?, self.id()))
    }

    /// Connects to a node, and waits until the node has identified itself.
    ///
    /// # Errors
    /// When the address does not end with the node's ID, or no node answers.
    pub async fn connect(&self, address: &str) -> Result<NodeId> {
        let (_, node) = address.rsplit_once("/p2p/").context("the address ends with /p2p/ and an id")?;
        let node: NodeId = node.parse()?;
        self.orders.send(Order::Dial(address.parse()?)).await?;
        self.met(&node).await?;
        Ok(node)
    }

    /// Waits until a node is connected and has identified itself.
    ///
    /// # Errors
    /// When it takes too long.
    pub async fn met(&self, node: &NodeId) -> Result<()> {
        let peer = peer_id(node)?;
        within("they meet", self.peers.clone().wait_for(|peers| peers.contains(&peer))).await??;
        Ok(())
    }

    /// Whether a node is connected.
    #[must_use]
    pub fn is_connected(&self, node: &NodeId) -> bool {
        peer_id(node).is_ok_and(|peer| self.peers.borrow().contains(&peer))
    }

    /// Sends gossip to a group. Waits until another node has subscribed to it.
    ///
    /// # Errors
    /// When no node subscribes in time.
    pub async fn gossip(&self, group: &Cid, bytes: &[u8]) -> Result<()> {
        let saying = async {
            while self.try_gossip(group, bytes.to_vec()).await.is_err() {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        };
        within("somebody hears the gossip", saying).await
    }

    /// Sends gossip to the current subscribers of a group.
    ///
    /// # Errors
    /// When there are none, or the send queue is full.
    pub async fn try_gossip(&self, group: &Cid, bytes: Vec<u8>) -> Result<()> {
        let (reply, done) = oneshot::channel();
        self.orders.send(Order::Gossip(message::topic(group), bytes, reply)).await?;
        done.await?
    }

    /// Number of providers of a key in the hash table.
    ///
    /// # Errors
    /// When the peer has ended.
    pub async fn providers(&self, key: Vec<u8>) -> Result<usize> {
        let (reply, found) = oneshot::channel();
        self.orders.send(Order::Providers(key, reply)).await?;
        within("the hash table answers", found).await?.context("the peer runs")
    }

    /// Whether another node has sent this peer a provider record for a key.
    ///
    /// # Errors
    /// When the peer has ended.
    pub async fn stores_record(&self, key: Vec<u8>) -> Result<bool> {
        let (reply, stores) = oneshot::channel();
        self.orders.send(Order::StoresRecord(key, reply)).await?;
        Ok(stores.await?)
    }

    /// Subscribes to the gossip of a public group.
    ///
    /// # Errors
    /// When the peer has ended.
    pub async fn subscribe(&self, group: &Cid) -> Result<()> {
        Ok(self.orders.send(Order::Subscribe(message::topic(group))).await?)
    }

    /// Gossip received so far, by subscription or as a member of a private group.
    #[must_use]
    pub fn received_gossip(&self) -> Vec<Gossip> {
        self.conduct.lock().gossip.clone()
    }

    /// Gossip topics to which connected nodes have subscribed.
    ///
    /// # Errors
    /// When the peer has ended.
    pub async fn topics(&self) -> Result<BTreeSet<String>> {
        let (reply, received) = oneshot::channel();
        self.orders.send(Order::Topics(reply)).await?;
        Ok(received.await?)
    }

    /// Opens a stream to a connected node.
    async fn open(&self, node: &NodeId, protocol: &'static str) -> Result<Stream> {
        if !self.is_connected(node) {
            bail!("{node} is not connected");
        }
        let mut control = self.control.clone();
        let opening = control.open_stream(peer_id(node)?, StreamProtocol::new(protocol));
        within("a stream opens", opening).await?.map_err(|error| anyhow!("{error}"))
    }
}

fn build(keypair: identity::Keypair) -> Result<Swarm<Behaviour>> {
    let id = keypair.public().to_peer_id();
    let gossip = gossipsub::ConfigBuilder::default()
        .protocol_id(message::GOSSIP, gossipsub::Version::V1_1)
        .validation_mode(gossipsub::ValidationMode::Permissive)
        .max_transmit_size(8 * limits::GOSSIP_BYTES)
        // A node on a busy computer reads slowly. With a short queue, most messages of a flood would be dropped before they
        // are sent.
        .publish_queue_duration(FLOOD)
        .build()?;
    let author = gossipsub::MessageAuthenticity::Signed(keypair.clone());
    let mut kad = kad::Behaviour::with_config(
        id,
        kad::store::MemoryStore::new(id),
        kad::Config::new(StreamProtocol::new(message::KADEMLIA)),
    );
    kad.set_mode(Some(kad::Mode::Server));
    let protocol = [(StreamProtocol::new(message::SYNC), request_response::ProtocolSupport::Inbound)];
    let identify = identify::Config::new(message::IDENTIFY.to_owned(), keypair.public())
        .with_agent_version("hostile/1".to_owned());
    let behaviour = Behaviour {
        identify: identify::Behaviour::new(identify),
        ping: ping::Behaviour::default(),
        gossip: gossipsub::Behaviour::new(author, gossip).map_err(|error| anyhow!(error))?,
        kad,
        sync: request_response::Behaviour::with_codec(
            wire::RawCodec,
            protocol,
            request_response::Config::default().with_request_timeout(Duration::from_secs(120)),
        ),
        streams: libp2p_stream::Behaviour::new(),
    };
    Ok(SwarmBuilder::with_existing_identity(keypair)
        .with_tokio()
        .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)?
        .with_quic()
        .with_behaviour(|_| behaviour)?
        .with_swarm_config(|config| config.with_idle_connection_timeout(Duration::from_secs(600)))
        .build())
}

async fn run(
    mut swarm: Swarm<Behaviour>,
    control: Control,
    mut inbox: mpsc::Receiver<Order>,
    addresses: watch::Sender<Vec<Multiaddr>>,
    peers: watch::Sender<BTreeSet<PeerId>>,
    answerer: answer::Answerer,
) {
    // Keeps the channels of questions that are never answered. Dropping them would send an error to the node.
    let mut unanswered = Vec::new();
    let mut looking = std::collections::HashMap::new();
    let mut proving = JoinSet::new();
    loop {
        tokio::select! {
            event = swarm.select_next_some() => match event {
                SwarmEvent::NewListenAddr { address, .. } => addresses.send_modify(|all| all.push(address)),
                SwarmEvent::ConnectionClosed { peer_id, num_established: 0, .. } => {
                    peers.send_modify(|peers| _ = peers.remove(&peer_id));
                }
                SwarmEvent::Behaviour(BehaviourEvent::Identify(identify::Event::Received {
                    peer_id, info, ..
                })) => {
                    for address in info.listen_addrs {
                        swarm.behaviour_mut().kad.add_address(&peer_id, address);
                    }
                    peers.send_modify(|peers| _ = peers.insert(peer_id));
                }
                SwarmEvent::Behaviour(BehaviourEvent::Sync(request_response::Event::Message {
                    message: request_response::Message::Request { request, channel, .. }, ..
                })) if let Some((liar, (nonce, blobs))) = answerer.liar().zip(liar::asked(&request)) => {
                    let proofs = liar.proves(control.clone(), answerer.key.node_id(), nonce, blobs);
                    proving.spawn(async move { (channel, proofs.await) });
                }
                SwarmEvent::Behaviour(BehaviourEvent::Sync(request_response::Event::Message {
                    message: request_response::Message::Request { request, channel, .. }, ..
                })) => match answerer.answer(&request) {
                    Some(reply) => _ = swarm.behaviour_mut().sync.send_response(channel, reply),
                    None => unanswered.push(channel),
                },
                SwarmEvent::Behaviour(BehaviourEvent::Gossip(gossipsub::Event::Message { message, .. })) => {
                    answerer.conduct.lock().gossip.extend(Gossip::decode(&message.data).ok());
                }
                SwarmEvent::Behaviour(BehaviourEvent::Kad(kad::Event::OutboundQueryProgressed {
                    id,
                    result: kad::QueryResult::GetProviders(found),
                    step,
                    ..
                })) => {
                    if let (Ok(kad::GetProvidersOk::FoundProviders { providers, .. }), Some((count, _))) =
                        (found, looking.get_mut(&id))
                    {
                        *count += providers.len();
                    }
                    if step.last
                        && let Some((count, reply)) = looking.remove(&id)
                    {
                        let reply: oneshot::Sender<usize> = reply;
                        let _ = reply.send(count);
                    }
                }
                _ => {}
            },
            Some(Ok((channel, proofs))) = proving.join_next() => {
                _ = swarm.behaviour_mut().sync.send_response(channel, proofs);
            }
            Some(order) = inbox.recv() => match order {
                Order::Dial(address) => _ = swarm.dial(address),
                Order::Gossip(topic, bytes, reply) => {
                    let topic = gossipsub::IdentTopic::new(topic);
                    let said = swarm.behaviour_mut().gossip.publish(topic, bytes);
                    let _ = reply.send(said.map(|_| ()).map_err(|error| anyhow!("{error}")));
                }
                Order::Providers(key, reply) => {
                    let query = swarm.behaviour_mut().kad.get_providers(kad::RecordKey::new(&key));
                    looking.insert(query, (0, reply));
                }
                Order::StoresRecord(key, reply) => {
                    let records = swarm.behaviour_mut().kad.store_mut().providers(&kad::RecordKey::new(&key));
                    let _ = reply.send(!records.is_empty());
                }
                Order::Subscribe(topic) => {
                    let _ = swarm.behaviour_mut().gossip.subscribe(&gossipsub::IdentTopic::new(topic));
                }
                Order::Topics(reply) => {
                    let heard = swarm.behaviour().gossip.all_peers();
                    let topics = heard.flat_map(|(_, topics)| topics).map(ToString::to_string).collect();
                    let _ = reply.send(topics);
                }
            },
            else => return,
        }
    }
}

/// The key that belongs to a seed.
fn key_of(seed: &str) -> NodeKey {
    NodeKey::from_secret(Cid::of(Codec::Raw, seed.as_bytes()).hash())
}

fn peer_id(node: &NodeId) -> Result<PeerId> {
    node.to_string().parse().map_err(|error| anyhow!("{error}"))
}

async fn within<T>(what: &str, work: impl Future<Output = T>) -> Result<T> {
    timeout(TIMEOUT, work).await.with_context(|| format!("within {TIMEOUT:?} it did not happen that {what}"))
}
