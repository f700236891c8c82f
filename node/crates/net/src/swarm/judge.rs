//! Validates gossip and requests before they are processed or forwarded, and records offences. A token bucket limits
//! the messages of each peer.

use horahora_protocol::{
    NodeId,
    group::GroupId,
    message::{self, Gossip, Message, Request, Response},
};
use horahora_system::clock;
use libp2p::{
    PeerId, gossipsub,
    request_response::{self, InboundFailure, OutboundFailure},
};

use super::{Bucket, NetEvent, Parcel, SwarmTask};
use crate::{
    AskError, Offence,
    misbehaviour::{of_io, of_message},
    news::News,
    node_id, peer_id,
};

/// Maximum number of requests and messages of one peer: per second on average, and at once.
const PER_SECOND: f64 = 50.0;
const BURST: f64 = 100.0;
/// Maximum number of token buckets. All are reset when there are more.
const MAX_BUCKETS: usize = 10_000;

impl SwarmTask {
    /// Decides whether a gossip message is forwarded. `None` means that the feed sync decides later, once it has
    /// fetched the announced entries.
    pub(super) fn judge(
        &mut self,
        from: PeerId,
        id: &gossipsub::MessageId,
        message: &gossipsub::Message,
    ) -> Option<gossipsub::MessageAcceptance> {
        use gossipsub::MessageAcceptance::{Accept, Ignore};
        let heard = self.read(from, message);
        let (source, group, news) = match heard {
            Ok(heard) => heard,
            Err(verdict) => return Some(verdict),
        };
        let Some(node) = node_id(&from) else { return Some(Ignore) };
        let parcel = (!news.heads.is_empty()).then(|| Parcel { id: id.clone(), from });
        let waits = parcel.is_some();
        let told = self.tell(NetEvent::Gossip { from: node, source, group, news, parcel });
        (!waits || !told).then_some(Accept)
    }

    fn read(
        &mut self,
        from: PeerId,
        message: &gossipsub::Message,
    ) -> Result<(NodeId, GroupId, News), gossipsub::MessageAcceptance> {
        use gossipsub::MessageAcceptance::{Ignore, Reject};
        let Some(node) = node_id(&from) else { return Err(Reject) };
        let Some(group) = self.topics.get(&message.topic).copied() else { return Err(Ignore) };
        let Some(source) = message.source.and_then(|source| node_id(&source)) else { return Err(Reject) };
        // The limit applies to the author. An honest neighbour that forwarded the message is not blamed.
        if !self.spend(&source) {
            if source == node {
                self.refuse(&node, Offence::Flood);
            }
            return Err(Ignore);
        }
        let gossip = Gossip::decode(&message.data).map_err(|error| of_message(&error));
        match gossip.and_then(|gossip| News::read(&group, gossip)) {
            Ok(news) => Ok((source, group, news)),
            Err(reason) => Err(self.reject(&node, reason)),
        }
    }

    fn reject(&mut self, node: &NodeId, reason: Offence) -> gossipsub::MessageAcceptance {
        self.refuse(node, reason);
        gossipsub::MessageAcceptance::Reject
    }

    pub(super) fn refuse(&mut self, node: &NodeId, reason: Offence) {
        if self.refusals.note(node, reason) {
            self.swarm.behaviour_mut().blocked.block_peer(peer_id(node));
        }
    }

    /// Takes one token of a peer. Returns false if none is left.
    pub(super) fn spend(&mut self, node: &NodeId) -> bool {
        let now = clock::now();
        if self.buckets.len() >= MAX_BUCKETS {
            self.buckets.clear();
        }
        let bucket = self.buckets.entry(*node).or_insert(Bucket { tokens: BURST, at: now });
        let gained = now.ms_since(bucket.at) as f64 / 1000.0 * PER_SECOND;
        *bucket = Bucket { tokens: (bucket.tokens + gained).min(BURST), at: now };
        if bucket.tokens >= 1.0 {
            bucket.tokens -= 1.0;
            return true;
        }
        false
    }

    pub(super) fn handle_sync(&mut self, event: request_response::Event<Request, Response>) {
        use request_response::{Event, Message};
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                let Some(node) = node_id(&peer) else { return };
                if !self.spend(&node) {
                    self.refuse(&node, Offence::Flood);
                    let busy = Response::Refused(message::Refusal::Busy);
                    let _ = self.swarm.behaviour_mut().sync.send_response(channel, busy);
                    return;
                }
                self.tell(NetEvent::Asked(node, request, channel));
            }
            Event::Message { peer, message: Message::Response { request_id, response }, .. } => {
                self.answered(peer, request_id, Ok(response));
            }
            Event::OutboundFailure { peer, request_id, error, .. } => {
                if let (OutboundFailure::Io(error), Some(node)) = (&error, node_id(&peer))
                    && let Some(reason) = of_io(error)
                {
                    self.refuse(&node, reason);
                }
                let why = match error {
                    OutboundFailure::Timeout => AskError::Late,
                    OutboundFailure::UnsupportedProtocols => AskError::Foreign,
                    _ => AskError::Gone,
                };
                self.answered(peer, request_id, Err(why));
            }
            Event::InboundFailure { peer, error: InboundFailure::Io(error), .. } => {
                if let (Some(node), Some(reason)) = (node_id(&peer), of_io(&error)) {
                    self.refuse(&node, reason);
                }
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }
}
