//! Publishes this node's keys in the DHT.
//!
//! libp2p's record store is lost at a restart, and its timer does not limit the number of requests. The keys therefore come from a queue of
//! the catalogue. This task publishes them and repeats that in regular intervals.

use std::time::Duration;

use futures::{StreamExt, stream::FuturesUnordered};
use horahora_ledger::announce::DhtAnnouncer;
use horahora_protocol::step_limit::StepLimit;
use horahora_system::tasks::Tasks;
use tokio::sync::oneshot;

use super::{
    Net,
    behaviour::RECORD_LIFE,
    swarm::{Command, Dht, Records},
};

/// Interval between announcements of a key. Records expire after 48 h.
const INTERVAL_MS: u64 = 22 * 3600 * 1000;
const _: () =
    assert!(INTERVAL_MS < RECORD_LIFE.as_millis() as u64, "records must be renewed before they expire");
/// Number of parallel queries. Each can have two streams to a node, which accepts 32.
const PARALLEL: StepLimit = StepLimit::new("parallel announcements", 16, 1..=3);
/// Pause after a query that reached no node.
const RETRY_PAUSE: Duration = Duration::from_secs(15);
/// Interval between checks for due keys.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Number of checks in half an interval. All keys are renewed within that time.
const CHECKS: usize = (INTERVAL_MS / 2 / 60_000) as usize;

/// Publishes the keys of the queue among friends until the node stops.
pub fn start(queue: DhtAnnouncer, net: Net, tasks: &Tasks) {
    tasks.spawn("provide", run(queue, net, Dht::Friends));
}

/// Publishes the keys of the queue while the node is in the open network.
pub fn start_open(queue: DhtAnnouncer, net: Net, tasks: &Tasks) {
    tasks.spawn("provide-open", run(queue, net, Dht::Open));
}

async fn run(queue: DhtAnnouncer, net: Net, dht: Dht) {
    let (mut routing, mut queries, mut has_local) = (net.0.routing.clone(), FuturesUnordered::new(), false);
    loop {
        let records = routing.borrow_and_update().records[dht as usize];
        if records == Records::Remote && has_local && queries.is_empty() {
            queue.repeat_all();
            has_local = false;
        }
        has_local |= records == Records::Local;
        if records == Records::Local || (records == Records::Remote && !has_local) {
            for key in queue.take(PARALLEL.get() - queries.len()) {
                queries.push(provide(&queue, &net, dht, records, key));
            }
        }
        tokio::select! {
            Some(()) = queries.next() => {}
            Ok(()) = routing.changed() => {}
            () = queue.changed(CHECK_INTERVAL) => {
                if queries.is_empty() && records != Records::Nowhere {
                    queue.renew(INTERVAL_MS, CHECKS);
                }
            }
        }
    }
}

async fn provide(queue: &DhtAnnouncer, net: &Net, dht: Dht, records: Records, key: Vec<u8>) {
    let (reply, done) = oneshot::channel();
    net.send(Command::Provide(dht, records, key.clone(), reply)).await;
    if done.await.unwrap_or(false) {
        queue.announced(&key);
    } else {
        tokio::time::sleep(RETRY_PAUSE).await;
        queue.put_back(key);
    }
}
