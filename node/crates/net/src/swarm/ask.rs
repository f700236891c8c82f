//! Requests to other nodes: a few at once to each, while the others wait in a queue.
//!
//! At nodes of the first release, one connection has room for 16 requests, counting both sides. Further ones are
//! dropped without an answer, and the sender waits until the timeout.

use std::collections::{BTreeMap, HashMap, VecDeque};

use horahora_protocol::message::{Request, Response};
use libp2p::{PeerId, Swarm, request_response::OutboundRequestId};
use tokio::sync::oneshot;

use crate::{AskError, behaviour::Behaviour};

/// Maximum number of simultaneous requests to one node: half of the 16 that nodes of the first release accept.
const PARALLEL: usize = 8;
/// Maximum number of queued requests to one node. Further ones fail as if the node was disconnected, and the callers
/// retry later.
const WAITING: usize = 1_000;

/// Channel for the answer to a request.
type Reply = oneshot::Sender<Result<Response, AskError>>;

#[derive(Debug, Default)]
struct RequestQueue {
    under_way: usize,
    waiting: VecDeque<(Request, Reply)>,
}

impl RequestQueue {
    /// Takes the next request, if it may be sent now. Skips those whose callers were dropped.
    fn next(&mut self) -> Option<(Request, Reply)> {
        while self.under_way < PARALLEL {
            let (request, reply) = self.waiting.pop_front()?;
            if !reply.is_closed() {
                self.under_way += 1;
                return Some((request, reply));
            }
        }
        None
    }
}

/// Queued and unanswered requests to all nodes.
#[derive(Debug, Default)]
pub(super) struct Requests {
    queues: BTreeMap<PeerId, RequestQueue>,
    sent: HashMap<OutboundRequestId, Reply>,
}

impl Requests {
    /// Queues a request to a node.
    pub(super) fn ask(&mut self, swarm: &mut Swarm<Behaviour>, peer: PeerId, request: Request, reply: Reply) {
        let requests = self.queues.entry(peer).or_default();
        if requests.waiting.len() >= WAITING {
            let _ = reply.send(Err(AskError::Gone));
            return;
        }
        requests.waiting.push_back((request, reply));
        self.ask_next(swarm, peer);
    }

    /// Delivers an answer to its caller and sends the next request.
    pub(super) fn answered(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        peer: PeerId,
        id: OutboundRequestId,
        response: Result<Response, AskError>,
    ) {
        let Some(reply) = self.sent.remove(&id) else { return };
        let _ = reply.send(response);
        if let Some(requests) = self.queues.get_mut(&peer) {
            requests.under_way = requests.under_way.saturating_sub(1);
        }
        self.ask_next(swarm, peer);
    }

    fn ask_next(&mut self, swarm: &mut Swarm<Behaviour>, peer: PeerId) {
        let is_connected = swarm.is_connected(&peer);
        let Some(requests) = self.queues.get_mut(&peer) else { return };
        while let Some((request, reply)) = requests.next() {
            if is_connected {
                let id = swarm.behaviour_mut().sync.send_request(&peer, request);
                self.sent.insert(id, reply);
            } else {
                requests.under_way -= 1;
                let _ = reply.send(Err(AskError::Gone));
            }
        }
        if requests.under_way == 0 {
            self.queues.remove(&peer);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_limited_and_sent_in_turn() {
        let request = || Request::Holding { manifests: Vec::new() };
        let (mut requests, mut askers) = (RequestQueue::default(), Vec::new());
        for _ in 0..60 {
            let (reply, asker) = oneshot::channel();
            requests.waiting.push_back((request(), reply));
            askers.push(asker);
        }
        // One caller is dropped.
        askers.remove(3);
        let mut asked = 0;
        while let Some((_, reply)) = requests.next() {
            asked += 1;
            drop(reply);
        }
        assert_eq!((asked, requests.under_way), (PARALLEL, PARALLEL));
        while requests.under_way > 0 {
            requests.under_way -= 1;
            asked += usize::from(requests.next().is_some());
        }
        assert_eq!(asked, 59);
    }
}
