//! Task that owns the swarm. It handles events of the network and commands of other modules.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::StreamExt;
use horahora_protocol::{
    NodeId, Timestamp,
    group::GroupId,
    message::{self, Request, Response},
};
use horahora_system::clock;
use libp2p::{
    Multiaddr, PeerId, Swarm, autonat, dcutr, gossipsub, identify, mdns, ping, relay,
    request_response::ResponseChannel,
    swarm::{ConnectionId, DialError, StreamUpgradeError, SwarmEvent, dial_opts::DialOpts},
};
use tokio::sync::{mpsc, oneshot, watch};

use super::{
    AskError, Misbehaviour, Peer, PeerStore, Place, RequestCounts, Support,
    behaviour::{Behaviour, BehaviourEvent},
    news::News,
    node_id, peer_id,
    reach::Outside,
};

pub(super) mod addresses;
mod ask;
mod bucket;
mod circuits;
mod dht;
mod dial;
mod home;
mod judge;
mod lines;
mod peer_lists;
mod routing;
pub(super) mod topics;

use ask::Requests;
use circuits::Circuits;
use dht::Queries;
pub(super) use dht::{Lookup, MAX_PROVIDERS};
pub(super) use dial::{named, reach};
use home::RelayState;
pub(super) use lines::through;
use lines::{Connection, Connections};
pub(super) use peer_lists::PeerLists;
pub(super) use routing::{Dht, Records, Routing, Status};
use topics::Topics;

/// Interval at which the task checks which nodes to contact again. `dial` has the delays between attempts.
const REDIAL: Duration = Duration::from_secs(5);
/// Interval between checks for unneeded relayed connections and DHT queries, and for delayed requests.
const TEND: Duration = Duration::from_secs(1);
/// Interval at which connections to friends are used, so that neither side closes them as idle.
const KEEP_ALIVE: Duration = Duration::from_secs(300);

/// Command from another module.
#[derive(Debug)]
pub(super) enum Command {
    Ask(PeerId, Request, oneshot::Sender<Result<Response, AskError>>),
    Answer(ResponseChannel<Response>, Response),
    Publish(GroupId, Vec<u8>),
    Subscribe(Vec<GroupId>),
    Provide(Dht, Records, Vec<u8>, oneshot::Sender<bool>),
    Providers(Dht, Lookup),
    /// Connects once, without following or storing the nodes.
    DialStrangers(Vec<Multiaddr>),
    Count(oneshot::Sender<RequestCounts>),
    Dial(NodeId),
    Call(NodeId),
    /// Ends the attempts that `Call` began.
    EndCall(NodeId),
    Want(Vec<NodeId>),
    Forget(NodeId),
    Disconnect(NodeId),
    Block(PeerId),
    PassOn(Parcel),
}

/// Network event for the feed sync.
#[derive(Debug)]
pub(super) enum NetEvent {
    /// A node that supports Horahora's protocols has connected.
    Met(NodeId),
    /// A node sent a request.
    Asked(NodeId, Request, ResponseChannel<Response>),
    /// A node sent the proof of a fork in a feed.
    Forked(GroupId, Vec<u8>),
    /// A node sent the entry that removes this node from a group.
    Removed(GroupId, Vec<u8>),
    /// A node forwarded gossip of a group, written by `source`.
    Gossip { from: NodeId, source: NodeId, group: GroupId, news: News, parcel: Option<Parcel> },
}

/// Gossip message that waits to be forwarded.
#[derive(Debug)]
pub(super) struct Parcel {
    id: gossipsub::MessageId,
    from: PeerId,
}

impl Peer {
    /// Switches to another connection.
    fn on(&mut self, line: &Connection) {
        self.address = line.address.to_string();
        (self.outgoing, self.relayed) = (line.outgoing, line.relayed);
    }
}

pub(super) struct SwarmTask {
    swarm: Swarm<Behaviour>,
    configured: Vec<Multiaddr>,
    /// Peers that answered at configured addresses without a node id.
    reached: BTreeMap<Multiaddr, PeerId>,
    /// Nodes found on the local network. They are dialled, but not followed: a dormitory or a café has strangers too.
    near: BTreeSet<PeerId>,
    /// Other members of this node's groups.
    fellows: BTreeSet<NodeId>,
    /// Time at which the next random member is contacted.
    next_fellow: Timestamp,
    /// Nodes from tickets, which are contacted once.
    called: BTreeSet<NodeId>,
    lines: Connections,
    home: RelayState,
    redial: BTreeMap<NodeId, dial::Redial>,
    topics: Topics,
    buckets: BTreeMap<NodeId, bucket::Bucket>,
    requests: Requests,
    circuits: Circuits,
    /// By [`Dht`].
    queries: [Queries; 2],
    routing: Routing,
    inbox: mpsc::Receiver<Command>,
    news: mpsc::Sender<NetEvent>,
    tell_place: watch::Sender<Place>,
    peers: PeerLists,
    refusals: Misbehaviour,
    book: PeerStore,
}

impl SwarmTask {
    #[expect(clippy::too_many_arguments, reason = "the task connects the channels of all other modules")]
    pub(super) fn new(
        swarm: Swarm<Behaviour>,
        configured: Vec<Multiaddr>,
        relays: bool,
        outside: Outside,
        routing: Routing,
        inbox: mpsc::Receiver<Command>,
        news: mpsc::Sender<NetEvent>,
        tell_place: watch::Sender<Place>,
        peers: PeerLists,
        refusals: Misbehaviour,
        book: PeerStore,
    ) -> Self {
        Self {
            swarm,
            configured,
            reached: BTreeMap::new(),
            near: BTreeSet::new(),
            fellows: BTreeSet::new(),
            next_fellow: Timestamp(0),
            called: BTreeSet::new(),
            lines: Connections::default(),
            home: RelayState::new(relays, outside),
            redial: BTreeMap::new(),
            topics: Topics::default(),
            buckets: BTreeMap::new(),
            requests: Requests::default(),
            circuits: Circuits::default(),
            queries: Dht::ALL.map(Queries::new),
            routing,
            inbox,
            news,
            tell_place,
            peers,
            refusals,
            book,
        }
    }

    pub(super) async fn run(mut self) {
        let (mut redial, mut tend) = (tokio::time::interval(REDIAL), tokio::time::interval(TEND));
        let mut outside = self.home.outside.subscribe();
        let (mut open_network, mut keep_alive) =
            (self.routing.open_network.clone(), tokio::time::interval(KEEP_ALIVE));
        keep_alive.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut was_open = self.routing.is_open();
        self.update_relaying();
        loop {
            tokio::select! {
                event = self.swarm.select_next_some() => self.handle_event(event),
                Some(command) = self.inbox.recv() => self.handle_command(command),
                Ok(()) = outside.changed() => self.update_relaying(),
                _ = redial.tick() => {
                    self.dial_missing();
                    self.update_relaying();
                }
                Ok(()) = open_network.changed() => {
                    if std::mem::replace(&mut was_open, self.routing.is_open()) && !was_open {
                        self.disconnect_strangers();
                    }
                    self.update_relaying();
                }
                _ = tend.tick() => self.tend(),
                _ = keep_alive.tick() => self.keep_alive(),
            }
        }
    }

    fn tend(&mut self) {
        self.requests.send_delayed(&mut self.swarm);
        for line in self.lines.superseded(clock::now()) {
            self.swarm.close_connection(line);
        }
        for (peer, line) in self.lines.take_silent(clock::steady()) {
            self.close_unresponsive(peer, line, &ping::Failure::Timeout);
        }
        for queries in &mut self.queries {
            queries.end_abandoned(&mut self.swarm);
            queries.send_stalled(&mut self.swarm);
        }
    }

    /// Records that the known nodes are still online, and uses one connection to each node that would be dialled again.
    fn keep_alive(&mut self) {
        let peers = self.peers.online().clone();
        for (node, peer) in peers.iter().filter(|(node, _)| self.book.get(node).is_some()) {
            self.book.seen(node, &[]);
            // If both members did this, they could keep two connections.
            let is_due = if self.fellows.contains(node) {
                *self.swarm.local_peer_id() < peer_id(node)
            } else {
                peer.follow
                    || self.near.contains(&peer_id(node))
                    || (peer.outgoing && peers.len() <= dial::ENOUGH)
            };
            self.swarm.behaviour_mut().push_identity(is_due.then(|| peer_id(node)));
        }
    }

    fn disconnect_strangers(&mut self) {
        for (node, peer) in self.peers.connections() {
            if !peer.follow && !self.fellows.contains(&node) {
                let _ = self.swarm.disconnect_peer_id(peer_id(&node));
            }
        }
    }

    fn handle_command(&mut self, command: Command) {
        match command {
            Command::Ask(peer, request, reply) => {
                if matches!(request, Request::Captures { .. }) {
                    self.queries[Dht::Friends as usize].count_captures_request();
                }
                self.requests.ask(&mut self.swarm, peer, request, reply);
            }
            Command::Answer(channel, response) => {
                // The requesting node may have disconnected.
                let _ = self.swarm.behaviour_mut().sync.send_response(channel, response);
            }
            Command::Publish(group, bytes) => {
                let topic = gossipsub::IdentTopic::new(message::topic(&group));
                if let Err(error) = self.swarm.behaviour_mut().gossip.publish(topic, bytes) {
                    tracing::trace!("could not publish gossip: {error}");
                }
            }
            Command::Subscribe(groups) => self.topics.subscribe(&mut self.swarm, &groups),
            Command::Provide(dht, records, key, reply) => {
                self.queries[dht as usize].provide(&mut self.swarm, records, &key, reply)
            }
            Command::Providers(dht, lookup) => {
                self.queries[dht as usize].find_providers(&mut self.swarm, lookup)
            }
            Command::Count(reply) => _ = reply.send(self.queries[Dht::Friends as usize].counts()),
            Command::DialStrangers(addresses) => {
                for address in addresses {
                    // If two nodes dial each other from their listen ports, both begin the same handshake and fail.
                    let _ = self
                        .swarm
                        .dial(DialOpts::unknown_peer_id().address(address).allocate_new_port().build());
                }
            }
            Command::Disconnect(node) => _ = self.swarm.disconnect_peer_id(peer_id(&node)),
            Command::Forget(node) => {
                self.near.remove(&peer_id(&node));
                self.change_peer(&node, |peer| peer.follow = false);
            }
            Command::Dial(node) => {
                self.redial.remove(&node);
                self.change_peer(&node, |peer| peer.follow = true);
                self.tell(NetEvent::Met(node));
                self.dial_missing();
            }
            Command::Call(node) => {
                self.redial.remove(&node);
                self.called.insert(node);
                self.dial_missing();
            }
            Command::EndCall(node) => _ = self.called.remove(&node),
            Command::Want(fellows) => {
                let fellows: BTreeSet<_> = fellows.into_iter().collect();
                if fellows != self.fellows {
                    let peers = fellows.iter().map(peer_id).collect();
                    self.swarm.behaviour_mut().dht(Dht::Friends).store_mut().set_fellows(&peers);
                    // The first attempt after a start comes before the members are known, and got the long delay of others.
                    self.redial.retain(|node, _| self.fellows.contains(node) || !fellows.contains(node));
                    for node in fellows.difference(&self.fellows) {
                        self.home.end_delay(&peer_id(node));
                    }
                    self.fellows = fellows;
                    self.update_relaying();
                    self.dial_missing();
                }
            }
            Command::PassOn(parcel) => self.report_verdict(&parcel, gossipsub::MessageAcceptance::Accept),
            Command::Block(peer) => _ = self.swarm.behaviour_mut().blocked.block_peer(peer),
        }
    }

    fn handle_event(&mut self, event: SwarmEvent<BehaviourEvent>) {
        match event {
            SwarmEvent::NewListenAddr { address, .. } if addresses::is_link_local(&address) => {}
            SwarmEvent::NewListenAddr { .. } | SwarmEvent::ExternalAddrExpired { .. } => {
                self.update_relaying()
            }
            SwarmEvent::ExpiredListenAddr { address, .. } => self.on_address_lost(&address),
            SwarmEvent::ExternalAddrConfirmed { address } => self.on_address_confirmed(address),
            SwarmEvent::ListenerClosed { listener_id, .. } => self.on_listener_closed(listener_id),
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                let address = endpoint.get_remote_address().clone();
                if endpoint.is_dialer() && self.configured.contains(&address) {
                    self.reached.insert(address, peer_id);
                }
                self.check_incoming(&peer_id, &endpoint);
                self.lines.opened(peer_id, connection_id, Connection::new(&endpoint, clock::now()));
                self.on_connected(peer_id);
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, num_established, .. } => {
                self.on_disconnected(peer_id, connection_id, num_established);
            }
            SwarmEvent::OutgoingConnectionError { peer_id, error, .. } => {
                tracing::debug!(?peer_id, "could not connect to a node: {error}");
                if let Some(peer) = peer_id.filter(|peer| !self.swarm.is_connected(peer))
                    && matches!(error, DialError::Transport(_) | DialError::WrongPeerId { .. })
                {
                    self.routing.on_unreachable(self.swarm.behaviour_mut(), &peer);
                }
            }
            SwarmEvent::Behaviour(event) => self.handle_behaviour(event),
            _ => {}
        }
    }

    fn handle_behaviour(&mut self, event: BehaviourEvent) {
        match event {
            BehaviourEvent::Identify(identify::Event::Received { connection_id, peer_id, info }) => {
                self.on_identified(peer_id, &info);
                self.check_relay_offer(peer_id, connection_id, &info);
            }
            BehaviourEvent::Identify(identify::Event::Error {
                connection_id,
                peer_id,
                error: StreamUpgradeError::Timeout,
            }) => self.close_unidentified(peer_id, connection_id),
            BehaviourEvent::Identify(identify::Event::Error { peer_id, error, .. }) => {
                tracing::debug!(node = %peer_id, "could not exchange addresses and protocols with a node: {error}");
            }
            BehaviourEvent::Relay(relay::Event::ReservationReqAccepted { src_peer_id, .. }) => {
                self.home.outside.set_relayed(src_peer_id, true);
            }
            BehaviourEvent::Relay(relay::Event::ReservationTimedOut { src_peer_id }) => {
                self.home.outside.set_relayed(src_peer_id, false);
            }
            BehaviourEvent::Reached(autonat::v1::Event::OutboundProbe(response)) => {
                self.on_reachability_result(&response)
            }
            BehaviourEvent::Reached(autonat::v1::Event::InboundProbe(
                autonat::v1::InboundProbeEvent::Response { peer, address, .. },
            )) => {
                // The library keeps the connection. Requests would then keep it in use, and its pings cost 2 MB a day.
                if let Some(line) = self.lines.dial_back(&peer, &address) {
                    self.swarm.close_connection(line);
                }
            }
            BehaviourEvent::Relayed(relay::client::Event::ReservationReqAccepted {
                relay_peer_id, ..
            }) => {
                self.on_reservation_accepted(&relay_peer_id);
            }
            BehaviourEvent::Punch(dcutr::Event { remote_peer_id, result }) => match result {
                Ok(_) => tracing::info!(node = %remote_peer_id, "established a direct connection"),
                Err(error) => {
                    tracing::info!(node = %remote_peer_id, "could not establish a direct connection: {error}")
                }
            },
            BehaviourEvent::Mdns(mdns::Event::Discovered(found)) => {
                for (peer, address) in found {
                    self.on_discovered(peer, address);
                }
            }
            BehaviourEvent::Gossip(gossipsub::Event::Message { propagation_source, message_id, message }) => {
                if let Some(verdict) = judge::judge(self, propagation_source, &message_id, &message) {
                    self.report_verdict(&Parcel { id: message_id, from: propagation_source }, verdict);
                }
            }
            BehaviourEvent::Kad(event) => {
                self.queries[Dht::Friends as usize].on_event(&mut self.swarm, &self.book, event)
            }
            BehaviourEvent::OpenKad(event) => {
                self.queries[Dht::Open as usize].on_event(&mut self.swarm, &self.book, event)
            }
            BehaviourEvent::Ping(ping::Event { peer, connection, result: Ok(_) }) => {
                self.lines.record_ping(&peer, connection, clock::steady());
            }
            BehaviourEvent::Sync(event) => judge::handle_sync(self, event),
            BehaviourEvent::Ping(ping::Event { peer, connection, result: Err(failure) }) => {
                self.close_unresponsive(peer, connection, &failure);
            }
            _ => {}
        }
    }

    /// Closes a connection that does not answer pings, so that a new one is opened. TCP would keep it for minutes, and
    /// requests on it would wait in vain.
    fn close_unresponsive(&mut self, peer: PeerId, connection: ConnectionId, failure: &ping::Failure) {
        if !matches!(failure, ping::Failure::Unsupported) {
            tracing::info!(node = ?node_id(&peer), "closing an unresponsive connection: {failure}");
            self.swarm.close_connection(connection);
        }
    }

    /// Closes a connection whose node did not report its protocols in time, so that a new one is opened. The library would
    /// ask again only after an hour, and until then the node would count as offline.
    fn close_unidentified(&mut self, peer_id: PeerId, connection: ConnectionId) {
        let Some(node) = node_id(&peer_id) else { return };
        if self
            .peers
            .get(&node)
            .is_none_or(|peer| matches!(peer.support, Support::Unknown | Support::Foreign))
        {
            tracing::info!(%node, "closing a connection, because the node did not identify itself in time");
            self.swarm.close_connection(connection);
        }
    }

    fn on_connected(&mut self, peer_id: PeerId) {
        let Some(node) = node_id(&peer_id) else {
            // Only ed25519 keys are valid node ids.
            let _ = self.swarm.disconnect_peer_id(peer_id);
            return;
        };
        self.redial.remove(&node);
        self.called.remove(&node);
        self.retry_behind_relay(&peer_id);
        let known = self.book.get(&node).unwrap_or_default();
        let follow = !known.ignored
            && (known.followed
                || self.reached.values().any(|reached| *reached == peer_id)
                || self.configured.iter().any(|address| named(address) == Some(peer_id)));
        let Some(line) = self.lines.best(&peer_id).cloned() else { return };
        let peer = Peer {
            since: line.since,
            address: line.address.to_string(),
            outgoing: line.outgoing,
            relayed: line.relayed,
            software: String::new(),
            support: Support::Unknown,
            follow,
        };
        self.peers.change(|peers| {
            let news = peers.get(&node).is_none_or(|peer| peer.relayed != line.relayed);
            if news {
                tracing::info!(%node, address = peer.address, relayed = peer.relayed, "node connected");
            }
            let entry = peers.entry(node).or_insert_with(|| peer.clone());
            entry.on(&line);
            entry.follow |= follow;
            news
        });
    }

    fn on_disconnected(&mut self, peer_id: PeerId, connection: ConnectionId, left: u32) {
        let line = self.lines.closed(&peer_id, connection);
        if left == 0 {
            self.home.outside.set_relayed(peer_id, false);
        }
        let Some(node) = node_id(&peer_id) else { return };
        if left == 0 {
            tracing::info!(%node, "node disconnected");
            self.remove_relay_offer(&peer_id);
            self.peers.change(|peers| peers.remove(&node).is_some());
            self.swarm.behaviour_mut().gossip.remove_blacklisted_peer(&peer_id);
            self.buckets.remove(&node);
            return;
        }
        let Some(best) = self.lines.best(&peer_id).cloned() else { return };
        self.peers.change(|peers| {
            let Some(peer) = peers.get_mut(&node) else { return false };
            let news = peer.relayed != best.relayed;
            peer.on(&best);
            news
        });
        if line.is_some_and(|line| line.relayed) && self.book.get(&node).is_some() {
            // Requests on the closed connection were not answered, so compare again.
            self.tell(NetEvent::Met(node));
        }
    }

    fn on_identified(&mut self, peer_id: PeerId, info: &identify::Info) {
        let Some(node) = node_id(&peer_id) else { return };
        let speaks = info.protocols.iter().any(|protocol| protocol.as_ref() == message::SYNC);
        let Some(peer) = self.peers.get(&node) else { return };
        let remote: Option<Multiaddr> = peer.address.parse().ok();
        let usable = info
            .listen_addrs
            .iter()
            .filter(|address| remote.as_ref().is_none_or(|remote| reach(address) >= reach(remote)))
            .filter(|address| named(address).is_none_or(|named| named == peer_id))
            .filter(|address| through(address) != Some(*self.swarm.local_peer_id()));
        let mut usable = addresses::choose(usable, &[]);
        usable.truncate(crate::peer_store::ADDRESSES);
        let is_friend = peer.follow || self.fellows.contains(&node);
        let software: String = info.agent_version.chars().take(crate::peer_store::SOFTWARE_CHARS).collect();
        let support = Support::of(speaks, &software);
        if support == Support::Outdated {
            self.swarm.behaviour_mut().gossip.blacklist_peer(&peer_id);
        } else if speaks {
            let dialled = remote.iter().filter(|_| peer.outgoing);
            let addresses = dialled.chain(&usable).cloned().collect();
            self.routing.on_identified(
                self.swarm.behaviour_mut(),
                &peer_id,
                &info.protocols,
                addresses,
                is_friend,
            );
        }
        // Nodes of the open network come and go all day. One that follows or joins starts a comparison, and is stored then.
        // Without an open port they serve neither DHT.
        let is_open = self.routing.is_open() || !info.protocols.contains(&Dht::Friends.protocol());
        let is_stored = !is_open || is_friend || self.book.get(&node).is_some();
        if speaks && is_stored {
            let mut texts: Vec<_> = usable.iter().map(ToString::to_string).collect();
            texts.sort_by_key(|text| {
                (text.contains("/p2p-circuit"), !peer.address.starts_with(text.as_str()))
            });
            crate::rendezvous::keep_observed(&mut texts, remote.as_ref());
            if support == Support::Full {
                self.book.seen(&node, &texts);
            } else {
                self.book.prefer(&node, &texts);
            }
            self.book.set_software(&node, &software);
        }
        let first = speaks && peer.support != support;
        self.change_peer(&node, |peer| (peer.support, peer.software) = (support, software));
        if first && is_stored {
            self.tell(NetEvent::Met(node));
        }
    }

    fn change_peer(&self, node: &NodeId, change: impl FnOnce(&mut Peer)) {
        self.peers.change(|peers| peers.get_mut(node).map(change).is_some());
    }

    fn report_verdict(&mut self, parcel: &Parcel, verdict: gossipsub::MessageAcceptance) {
        let gossip = &mut self.swarm.behaviour_mut().gossip;
        let _ = gossip.report_message_validation_result(&parcel.id, &parcel.from, verdict);
    }

    /// Sends an event to the feed sync. Returns false if the channel is full.
    fn tell(&self, news: NetEvent) -> bool {
        let sent = self.news.try_send(news).is_ok();
        if !sent {
            tracing::debug!("dropped a network event; it will be requested again");
        }
        sent
    }
}
