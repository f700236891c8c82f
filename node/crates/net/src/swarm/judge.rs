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

use super::{
    NetEvent, Parcel, SwarmTask,
    bucket::{Bucket, RECEIVED},
};
use crate::{
    AskError, Offence,
    misbehaviour::{of_io, of_message},
    news::News,
    node_id, peer_id,
};

/// Maximum number of token buckets. All are reset when there are more.
const MAX_BUCKETS: usize = 10_000;

/// Decides whether a gossip message is forwarded. `None` means that the feed sync decides later, once it has
/// fetched the announced entries.
pub(super) fn judge(
    task: &mut SwarmTask,
    from: PeerId,
    id: &gossipsub::MessageId,
    message: &gossipsub::Message,
) -> Option<gossipsub::MessageAcceptance> {
    use gossipsub::MessageAcceptance::{Accept, Ignore};
    let (source, group, news) = match read(task, from, message) {
        Ok(received) => received,
        Err(verdict) => return Some(verdict),
    };
    let Some(node) = node_id(&from) else { return Some(Ignore) };
    let parcel = (!news.heads.is_empty()).then(|| Parcel { id: id.clone(), from });
    let waits = parcel.is_some();
    let sent = task.tell(NetEvent::Gossip { from: node, source, group, news, parcel });
    (!waits || !sent).then_some(Accept)
}

fn read(
    task: &mut SwarmTask,
    from: PeerId,
    message: &gossipsub::Message,
) -> Result<(NodeId, GroupId, News), gossipsub::MessageAcceptance> {
    use gossipsub::MessageAcceptance::{Ignore, Reject};
    let Some(node) = node_id(&from) else { return Err(Reject) };
    let Some(group) = task.topics.group(&message.topic) else { return Err(Ignore) };
    let Some(source) = message.source.and_then(|source| node_id(&source)) else { return Err(Reject) };
    // The limit applies to the author. An honest neighbour that forwarded the message is not blamed.
    if !spend(task, &source) {
        if source == node {
            refuse(task, &node, Offence::Flood);
        }
        return Err(Ignore);
    }
    crate::codec::trace_received(&message.data);
    let gossip = Gossip::decode(&message.data).map_err(|error| of_message(&error));
    match gossip.and_then(|gossip| News::read(&group, gossip)) {
        Ok(news) => Ok((source, group, news)),
        Err(reason) => {
            refuse(task, &node, reason);
            Err(Reject)
        }
    }
}

fn refuse(task: &mut SwarmTask, node: &NodeId, reason: Offence) {
    if task.refusals.note(node, reason) {
        task.swarm.behaviour_mut().blocked.block_peer(peer_id(node));
    }
}

/// Takes one token of a peer. Returns false if none is left.
fn spend(task: &mut SwarmTask, node: &NodeId) -> bool {
    let now = clock::now();
    if task.buckets.len() >= MAX_BUCKETS {
        task.buckets.clear();
    }
    task.buckets.entry(*node).or_insert(Bucket::full(RECEIVED, now)).spend(now)
}

pub(super) fn handle_sync(task: &mut SwarmTask, event: request_response::Event<Request, Response>) {
    use request_response::{Event, Message};
    match event {
        Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
            let Some(node) = node_id(&peer) else { return };
            if !spend(task, &node) {
                refuse(task, &node, Offence::Flood);
                let busy = Response::Refused(message::Refusal::Busy);
                let _ = task.swarm.behaviour_mut().sync.send_response(channel, busy);
                return;
            }
            task.tell(NetEvent::Asked(node, request, channel));
        }
        Event::Message { peer, message: Message::Response { request_id, response }, .. } => {
            task.requests.answered(&mut task.swarm, peer, request_id, Ok(response));
        }
        Event::OutboundFailure { peer, request_id, error, .. } => {
            if let (OutboundFailure::Io(error), Some(node)) = (&error, node_id(&peer))
                && let Some(reason) = of_io(error)
            {
                refuse(task, &node, reason);
            }
            let why = match error {
                OutboundFailure::Timeout => AskError::Late,
                OutboundFailure::UnsupportedProtocols => AskError::Foreign,
                _ => AskError::Gone,
            };
            task.requests.answered(&mut task.swarm, peer, request_id, Err(why));
        }
        Event::InboundFailure { peer, error: InboundFailure::Io(error), .. } => {
            if let (Some(node), Some(reason)) = (node_id(&peer), of_io(&error)) {
                refuse(task, &node, reason);
            }
        }
        Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
    }
}
