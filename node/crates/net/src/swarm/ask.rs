//! Requests to other nodes: a few at once to each, and too slowly to count as a flood. The others wait in a queue.
//!
//! At nodes of the first release, one connection has room for 16 requests, counting both sides. Further ones are
//! dropped without an answer, and the sender waits until the timeout.

use std::collections::{BTreeMap, HashMap, VecDeque};

use horahora_protocol::{
    Timestamp,
    message::{Request, Response},
    step_limit::StepLimit,
};
use horahora_system::clock;
use libp2p::{PeerId, Swarm, request_response::OutboundRequestId};
use tokio::sync::oneshot;

use super::bucket::{Bucket, SENT};
use crate::{AskError, behaviour::Behaviour};

/// Maximum number of simultaneous requests to one node: half of the 16 that nodes of the first release accept.
const PARALLEL: StepLimit = StepLimit::new("requests per node", 8, 2..=4);
/// Maximum number of queued requests to one node. Further ones fail as if the node was disconnected, and the callers
/// retry later.
const WAITING: usize = 1_000;

/// Channel for the answer to a request.
type Reply = oneshot::Sender<Result<Response, AskError>>;

#[derive(Debug)]
struct RequestQueue {
    under_way: usize,
    bucket: Bucket,
    waiting: VecDeque<(Request, Reply)>,
}

impl RequestQueue {
    fn new(now: Timestamp) -> Self {
        Self { under_way: 0, bucket: Bucket::full(SENT, now), waiting: VecDeque::new() }
    }

    /// Takes the next request, if it may be sent now. Skips those whose callers were dropped.
    fn next(&mut self, now: Timestamp) -> Option<(Request, Reply)> {
        while self.waiting.front()?.1.is_closed() {
            self.waiting.pop_front();
        }
        if self.under_way >= PARALLEL.get() || !self.bucket.spend(now) {
            return None;
        }
        self.under_way += 1;
        self.waiting.pop_front()
    }

    /// Whether a new queue would be the same.
    fn is_unused(&self, now: Timestamp) -> bool {
        self.under_way == 0 && self.waiting.is_empty() && self.bucket.is_full(now)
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
        let requests = self.queues.entry(peer).or_insert_with(|| RequestQueue::new(clock::steady()));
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

    /// Sends the requests that have waited for a token, and forgets the unused queues.
    pub(super) fn send_delayed(&mut self, swarm: &mut Swarm<Behaviour>) {
        self.queues.retain(|_, requests| !requests.is_unused(clock::steady()));
        let peers: Vec<_> = self.queues.keys().copied().collect();
        for peer in peers {
            self.ask_next(swarm, peer);
        }
    }

    fn ask_next(&mut self, swarm: &mut Swarm<Behaviour>, peer: PeerId) {
        let Some(requests) = self.queues.get_mut(&peer) else { return };
        if !swarm.is_connected(&peer) {
            for (_, reply) in requests.waiting.drain(..) {
                let _ = reply.send(Err(AskError::Gone));
            }
        }
        while let Some((request, reply)) = requests.next(clock::steady()) {
            let id = swarm.behaviour_mut().sync.send_request(&peer, request);
            self.sent.insert(id, reply);
        }
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::step_limit::shrink_in_thread;

    use super::{super::bucket::RECEIVED, *};

    const START: Timestamp = Timestamp(0);

    #[test]
    fn requests_are_limited_and_sent_in_turn() {
        send_in_turn();
        for seed in 0..8 {
            let _shrunk = shrink_in_thread(seed);
            send_in_turn();
        }
    }

    fn send_in_turn() {
        let request = || Request::Holding { manifests: Vec::new() };
        let (mut requests, mut askers) = (RequestQueue::new(START), Vec::new());
        for _ in 0..60 {
            let (reply, asker) = oneshot::channel();
            requests.waiting.push_back((request(), reply));
            askers.push(asker);
        }
        // One caller is dropped.
        askers.remove(3);
        let mut asked = 0;
        while let Some((_, reply)) = requests.next(START) {
            asked += 1;
            drop(reply);
        }
        assert_eq!((asked, requests.under_way), (PARALLEL.get(), PARALLEL.get()));
        while requests.under_way > 0 {
            requests.under_way -= 1;
            asked += usize::from(requests.next(START).is_some());
        }
        assert_eq!(asked, 59);
    }

    #[test]
    fn a_node_that_answers_at_once_gets_all_requests_and_no_flood() {
        let mut requests = RequestQueue::new(START);
        let mut askers = Vec::new();
        for _ in 0..WAITING {
            let (reply, asker) = oneshot::channel();
            requests.waiting.push_back((Request::Holding { manifests: Vec::new() }, reply));
            askers.push(asker);
        }
        let mut receiver = Bucket::full(RECEIVED, START);
        for second in 0..30 {
            let now = START.plus_ms(second * 1000);
            while requests.next(now).is_some() {
                assert!(receiver.spend(now), "a flood of requests after {second} s");
                requests.under_way -= 1;
            }
            assert!((0..5).all(|_| receiver.spend(now)), "no room for gossip after {second} s");
            assert!(second > 0 || !requests.is_unused(now));
        }
        assert!(requests.is_unused(START.plus_ms(30_000)));
    }
}
