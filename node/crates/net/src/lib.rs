//! Connections to other nodes. One task owns the libp2p swarm; other modules use the methods of [`Net`]. libp2p's types
//! are not visible outside: other modules identify peers by [`NodeId`].
//!
//! `behaviour` configures the protocols, `swarm` runs them, and `codec` encodes messages. `streams` opens and accepts streams.
//! `exchange` fetches blobs, `serve` sends them, and `ask_many` queries several nodes at once.
//! `sync` synchronises feeds, and `notices` informs nodes of forks and removals.
//! `announce` publishes keys in the DHT, and `peer_store` stores addresses.
//! `listen` opens the listen addresses, and `reach` opens their ports on the router. `open_network` finds strangers.
//! `versions` decides which nodes this one works with, and `introductions` which of them may learn of each other.
//! `misbehaviour` counts offences of peers, `news` checks gossip, and `traffic` counts the transferred data.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp,
    encrypted::message as encrypted_message,
    group::GroupId,
    message::{Request, Response},
};
use horahora_storage::db::Store;
use horahora_system::{boxed, opaque::Opaque, settings::LiveSettings, tasks::Tasks};
pub use libp2p::Multiaddr;
use libp2p::{PeerId, identity};
use thiserror::Error;
use tokio::sync::{mpsc, oneshot, watch};

mod announce;
mod ask_many;
pub mod bandwidth;
mod behaviour;
pub mod bootstrap;
pub mod claims;
mod codec;
pub mod encrypted;
mod exchange;
pub mod fetch;
mod introductions;
mod limits;
mod listen;
mod misbehaviour;
mod news;
mod notices;
pub mod open_network;
mod peer_store;
mod preview;
pub mod private_data;
mod reach;
pub mod rendezvous;
mod serve;
mod streams;
mod swarm;
mod sync;
mod traffic;
pub mod transcode;
mod versions;

pub use announce::{start as announce, start_open as announce_to_strangers};
pub use ask_many::RequestCounts;
pub use exchange::BlobFailure;
pub use introductions::Introductions;
pub use limits::Limits;
pub use listen::{ListenError, PORT};
pub use misbehaviour::{Misbehaviour, Offence};
pub use peer_store::PeerStore;
pub use reach::{Diagnosis, PublicAddress, ReachOptions, Situation, for_ticket, is_public, stun_servers};
pub use serve::{BlobProvider, PendingRemoval};
use swarm::{Command, NetEvent};
pub use sync::{
    AddressScope, Deps as SyncDeps, FeedSync, Joining, NoPreview, find_holders, follow_group, join_group,
    nodes_for_link, peer_backups::forget as forget_peer_backups, preview_group, preview_link, volunteers,
};
pub use traffic::{Flow, Traffic};
pub use versions::Support;

/// Capacity of the channel for commands to the swarm.
const COMMANDS: usize = 256;
/// Capacity of the channel for events to the feed sync. Further events are dropped and requested again later.
const EVENTS: usize = 256;

/// Connected node.
#[derive(Debug, Clone)]
pub struct Peer {
    /// Time since which the node is connected.
    pub since: Timestamp,
    /// Remote address of this connection.
    pub address: String,
    /// Whether this node opened the connection.
    pub outgoing: bool,
    /// Whether the node is only reachable through a relay.
    pub relayed: bool,
    /// Program and version of the node, empty until it reported them.
    pub software: String,
    pub support: Support,
    /// Whether the public groups of the node should be followed.
    pub follow: bool,
}

impl Peer {
    /// Type of the connection: `direct` or `relayed`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        if self.relayed { "relayed" } else { "direct" }
    }
}

/// Nodes that are connected now.
pub type Peers = BTreeMap<NodeId, Peer>;

/// Reachability of this node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reach {
    /// Whether nodes on the internet can connect to this one. `None` until one has tried.
    pub is_open: Option<bool>,
    /// Whether a test or a connection from the internet supports `is_open`. Otherwise it follows from a public address.
    pub is_confirmed: bool,
    /// Whether the latest tests have all ended without a result.
    pub tests_fail: bool,
    /// Number of relays through which this node can be reached.
    pub relays: usize,
    /// Port for TCP and UDP.
    pub port: Option<u16>,
    /// Whether the default port is in use by another program, so that the port changes with each start.
    pub port_changes: bool,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Place {
    addresses: Vec<Multiaddr>,
    reach: Reach,
}

/// Handle to the network. Cheap to clone.
#[derive(Clone)]
pub struct Net(Opaque<Inner>);

impl std::fmt::Debug for Net {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Net")
    }
}

struct Inner {
    me: NodeId,
    commands: mpsc::Sender<Command>,
    place: watch::Receiver<Place>,
    outside: reach::Outside,
    open_network: watch::Sender<open_network::OpenNetworkState>,
    routing: watch::Receiver<swarm::Status>,
    port_changes: bool,
    connections: watch::Receiver<Peers>,
    peers: watch::Receiver<Peers>,
    introductions: Introductions,
    settings: Option<LiveSettings>,
    streams: streams::Control,
    links: exchange::Links,
    forks: notices::Notices,
    removals: notices::Notices,
    previews: preview::Previews,
    refusals: Misbehaviour,
    traffic: Traffic,
    book: PeerStore,
    blob_provider: BlobProvider,
}

#[derive(Debug)]
pub struct NetOptions {
    /// Addresses to listen on. If empty, the default ones are used.
    pub listen: Vec<Multiaddr>,
    /// Peers to stay connected to.
    pub peers: Vec<Multiaddr>,
    /// Whether to search for nodes on the local network.
    pub mdns: bool,
    /// Whether to act as a relay for nodes behind routers.
    pub relay: bool,
    /// Port mapping and the sources of the public address.
    pub reach: ReachOptions,
    /// Bandwidth limits for blobs.
    pub limits: Limits,
}

/// Reason why a request was not answered.
#[derive(Debug, Error)]
pub enum AskError {
    /// The node is not connected, or the connection broke.
    #[error("the node is not connected")]
    Gone,
    #[error("the node did not answer in time")]
    Late,
    /// The node does not support this version of the protocol.
    #[error("the node runs an incompatible version")]
    Foreign,
}

/// Reason why a node address is invalid.
#[derive(Debug, Error)]
pub enum AddressError {
    /// The text is not a multiaddr.
    #[error("this is not a node address; it should look like /ip4/192.168.1.5/tcp/4150/p2p/12D3KooW…")]
    Malformed,
    /// The address lacks the `/p2p/` part with the id of the node.
    #[error(
        "the address must end with /p2p/ and the id of the node; copy it from the Groups page of the other node"
    )]
    NoNode,
    #[error("this is the address of this node; enter the address of another one")]
    Own,
}

impl Net {
    /// Starts the network: listens, connects to the configured peers, and serves blobs in the background. Returns a
    /// handle and the events for the feed sync.
    ///
    /// # Errors
    /// When this node cannot listen on an address.
    pub fn open(
        key: &NodeKey,
        options: NetOptions,
        store: &Store,
        blob_provider: BlobProvider,
        tasks: &Tasks,
    ) -> Result<(Self, NetEvents)> {
        let keypair = identity::Keypair::ed25519_from_bytes(key.secret())
            .context("could not use the key of this node")?;
        // Strangers can connect before the task of the open network runs.
        let settings = options.reach.settings.clone();
        let is_open = settings.as_ref().is_some_and(|settings| settings.now().open_network);
        let open_network = watch::Sender::new(if is_open {
            open_network::OpenNetworkState::Joining
        } else {
            open_network::OpenNetworkState::Off
        });
        let (status, routing) = watch::channel(swarm::Status::default());
        let outside = reach::Outside::start(options.reach, store, tasks);
        let introductions = Introductions::new(blob_provider.catalogue());
        let mut swarm = behaviour::build(keypair, options.mdns, outside.clone(), introductions.clone())?;
        let port_changes = listen::open(&mut swarm, options.listen)?;
        let control = swarm.behaviour().streams.control();
        let (commands, inbox) = mpsc::channel(COMMANDS);
        let (news, event_receiver) = mpsc::channel(EVENTS);
        let forks = notices::Notices::start(notices::FORK, control.clone(), news.clone(), tasks)?;
        let removals = notices::Notices::start(notices::REMOVAL, control.clone(), news.clone(), tasks)?;
        let (tell_place, place) = watch::channel(Place::default());
        let lists = swarm::PeerLists::default();
        let (connections, peers) = lists.subscribe();
        let (refusals, traffic, book) =
            (Misbehaviour::default(), Traffic::new(options.limits), PeerStore(store.clone()));
        let owner = swarm::SwarmTask::new(
            swarm,
            options.peers,
            options.relay,
            outside.clone(),
            swarm::Routing::new(open_network.subscribe(), status),
            inbox,
            news,
            tell_place,
            lists,
            refusals.clone(),
            book.clone(),
        );
        tasks.keep("net", owner.run());
        let net = Self(Opaque::new(Inner {
            me: key.node_id(),
            commands,
            place,
            outside,
            open_network,
            routing,
            port_changes,
            connections,
            peers,
            introductions,
            settings,
            streams: control.clone(),
            links: exchange::Links::new(control.clone(), traffic.clone(), tasks.clone()),
            forks,
            removals,
            previews: preview::Previews(control.clone()),
            refusals,
            traffic,
            book,
            blob_provider,
        }));
        encrypted::start(&control, net.blob_provider().encrypted.clone(), tasks)?;
        serve::start(&control, &net, tasks)?;
        Ok((net, NetEvents(event_receiver)))
    }

    #[must_use]
    pub fn me(&self) -> NodeId {
        self.0.me
    }

    /// Addresses at which this node can be reached, each with its `/p2p/` part. Public ones come first, those through
    /// relays last.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.0.place.borrow().addresses.iter().map(ToString::to_string).collect()
    }

    #[must_use]
    pub fn reach(&self) -> Reach {
        Reach { port_changes: self.0.port_changes, ..self.0.place.borrow().reach }
    }

    /// The situation of this node as seen from the internet.
    #[must_use]
    pub fn diagnosis(&self) -> Diagnosis {
        self.0.outside.facts().diagnosis(self.reach().is_open)
    }

    /// Lets [`Net::reach_out`] and later starts open the port, unless a setting forbids it. The caller makes sure that an
    /// open port shows nothing that the user has not chosen.
    pub fn allow_port_mapping(&self) {
        self.0.outside.allow_mapping();
    }

    /// Opens the port if that is allowed, and finds the public address. Takes a few seconds at most.
    #[boxed]
    pub async fn reach_out(&self) {
        self.0.outside.reach_out(self.0.place.clone()).await;
    }

    /// Removes the port mappings, after the tasks have stopped.
    #[boxed]
    pub async fn close_port(&self) {
        self.0.outside.close().await;
    }

    /// Records the public address that another source has seen.
    pub fn report_public_ip(&self, ip: std::net::Ipv4Addr) {
        self.0.outside.report(ip);
    }

    /// Waits until this node has an address.
    pub async fn listening(&self) {
        let _ = self.0.place.clone().wait_for(|place| !place.addresses.is_empty()).await;
    }

    /// All connected nodes, also those that this one does not work with.
    #[must_use]
    pub fn connections(&self) -> Peers {
        self.0.connections.borrow().clone()
    }

    /// Which nodes may be named to whom.
    #[must_use]
    pub fn introductions(&self) -> &Introductions {
        &self.0.introductions
    }

    /// The nodes that count as online: they are connected, and have [`Support::Full`].
    #[must_use]
    pub fn peers(&self) -> Peers {
        self.0.peers.borrow().clone()
    }

    /// Notifies when a node connects or disconnects.
    #[must_use]
    pub fn peers_changed(&self) -> watch::Receiver<Peers> {
        self.0.peers.clone()
    }

    #[must_use]
    pub fn refusals(&self) -> &Misbehaviour {
        &self.0.refusals
    }

    #[must_use]
    pub fn traffic(&self) -> &Traffic {
        &self.0.traffic
    }

    /// Access to local blobs for other nodes.
    #[must_use]
    pub fn blob_provider(&self) -> &BlobProvider {
        &self.0.blob_provider
    }

    /// Known nodes with their addresses.
    #[must_use]
    pub fn book(&self) -> &PeerStore {
        &self.0.book
    }

    /// The protocol for the figures of a group.
    #[must_use]
    pub fn previews(&self) -> &preview::Previews {
        &self.0.previews
    }

    /// Connects to a node now and after every restart, and follows its public groups. Returns the id of the node.
    ///
    /// # Errors
    /// When the text is not the address of another node.
    #[boxed]
    pub async fn add(&self, text: &str) -> Result<NodeId, AddressError> {
        let address: Multiaddr = text.trim().parse().map_err(|_| AddressError::Malformed)?;
        let node = swarm::named(&address).and_then(|peer| node_id(&peer)).ok_or(AddressError::NoNode)?;
        if node == self.0.me {
            return Err(AddressError::Own);
        }
        self.0.book.follow(&node, &[address.to_string()]);
        self.0.book.durable().await;
        self.send(Command::Dial(node)).await;
        Ok(node)
    }

    /// [`Net::addresses`] without those that need hole punching, which a stranger cannot arrange.
    fn addresses_for_strangers(&self) -> Vec<String> {
        let (guesses, place) = (self.0.outside.facts().guesses(), self.0.place.borrow());
        let is_open = place.reach.is_open == Some(true);
        let works = |address: &&Multiaddr| is_open || !guesses.iter().any(|guess| address.starts_with(guess));
        place.addresses.iter().filter(works).map(ToString::to_string).collect()
    }

    /// The addresses of another node that could be reachable from this one.
    fn usable(&self, addresses: &[String]) -> Vec<String> {
        reach::usable(&self.0.place.borrow().addresses, addresses)
    }

    /// Stays connected to some of these nodes, the other members of this node's groups.
    async fn want(&self, fellows: Vec<NodeId>) {
        self.send(Command::Want(fellows)).await;
    }

    /// Stops connecting to a node and following its groups.
    #[boxed]
    pub async fn forget(&self, node: &NodeId) {
        self.0.book.ignore(node);
        self.0.book.durable().await;
        self.send(Command::Forget(*node)).await;
    }

    /// Sends a request to a connected node.
    #[boxed]
    pub async fn ask(&self, node: &NodeId, request: Request) -> Result<Response, AskError> {
        if self.is_outdated(node) && !versions::only_reads(&request) {
            return Err(AskError::Foreign);
        }
        let (reply, response) = oneshot::channel();
        self.send(Command::Ask(peer_id(node), request, reply)).await;
        response.await.map_err(|_| AskError::Gone)?
    }

    /// Sends a request about encrypted copies to a connected node. A restore also meets nodes that lack the protocol.
    #[boxed]
    pub async fn ask_encrypted(
        &self,
        node: &NodeId,
        request: &encrypted_message::Request,
    ) -> Result<encrypted_message::Response, AskError> {
        if !self.0.connections.borrow().contains_key(node) {
            return Err(AskError::Gone);
        }
        encrypted::ask(&self.0.streams, node, request).await
    }

    /// Passes all requests about encrypted copies to `handler` until the tasks stop.
    pub fn serve_encrypted(&self, handler: Arc<dyn encrypted::Handler>, tasks: &Tasks) {
        self.0.blob_provider.encrypted.fill(handler, tasks);
    }

    /// Fetches a blob from one node and verifies it. `of` is the manifest or capture that it belongs to, `bytes` its
    /// size if known.
    ///
    /// # Errors
    /// See [`BlobFailure`]. Offences of the peer are already recorded.
    #[boxed]
    pub async fn blob(
        &self,
        node: &NodeId,
        cid: Cid,
        of: Cid,
        bytes: Option<u64>,
        urgent: bool,
    ) -> Result<bytes::Bytes, BlobFailure> {
        let got = self.0.links.fetch(node, cid, of, bytes, urgent).await;
        if let Err(BlobFailure::Bad(reason)) = &got {
            self.refuse(node, *reason).await;
        }
        got
    }

    /// Sends a gossip message to all members of a group.
    #[boxed]
    pub async fn publish(&self, group: GroupId, bytes: Vec<u8>) {
        self.send(Command::Publish(group, bytes)).await;
    }

    /// Sets the groups whose gossip this node receives.
    #[boxed]
    pub async fn subscribe(&self, groups: Vec<GroupId>) {
        self.send(Command::Subscribe(groups)).await;
    }

    /// Records an offence of a peer, and blocks the peer if there are too many.
    #[boxed]
    pub async fn refuse(&self, node: &NodeId, reason: Offence) {
        if self.0.refusals.note(node, reason) {
            self.0.links.forget(node);
            self.send(Command::Block(peer_id(node))).await;
        }
    }

    async fn send(&self, command: Command) {
        // Sending only fails while the node shuts down.
        let _ = self.0.commands.send(command).await;
    }
}

/// Network events for the feed sync.
#[derive(Debug)]
pub struct NetEvents(mpsc::Receiver<NetEvent>);

/// Maximum time that a peer may take for a small request.
const REQUEST_LIMIT: Duration = Duration::from_secs(20);

/// Id of the node that an address belongs to.
fn node_of(address: &str) -> Option<NodeId> {
    let address: Multiaddr = address.parse().ok()?;
    swarm::named(&address).and_then(|peer| node_id(&peer))
}

/// Start of a `PeerId` with an Ed25519 key: identity multihash of 36 bytes, then the type and length of the key.
const PEER_ID_PREFIX: [u8; 6] = [0x00, 0x24, 0x08, 0x01, 0x12, 0x20];

fn peer_id(node: &NodeId) -> PeerId {
    let bytes = [PEER_ID_PREFIX.as_slice(), node.public_key()].concat();
    PeerId::from_bytes(&bytes).expect("an identity multihash of 36 bytes is a peer id")
}

/// Node with this `PeerId`, unless it has a key of another type.
fn node_id(peer: &PeerId) -> Option<NodeId> {
    let bytes = peer.to_bytes();
    let key = bytes.strip_prefix(PEER_ID_PREFIX.as_slice())?;
    key.try_into().ok().map(NodeId::from_public_key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_ids_and_peer_ids_are_the_same_text() {
        let peer = identity::Keypair::generate_ed25519().public().to_peer_id();
        let node = node_id(&peer).expect("it has an Ed25519 key");
        assert_eq!((node.to_string(), peer_id(&node)), (peer.to_string(), peer));
    }
}
