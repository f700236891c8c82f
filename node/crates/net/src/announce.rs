//! Publishes this node's keys in the DHT.
//!
//! libp2p's record store is lost at a restart, and its timer does not limit the number of requests. The keys therefore come from a queue of
//! the catalogue. This task publishes them and repeats that in regular intervals.

use std::time::Duration;

use horahora_ledger::announce::DhtAnnouncer;
use horahora_system::tasks::Tasks;
use tokio::task::JoinSet;

use super::{Net, behaviour::RECORD_LIFE};

/// Interval between announcements of a key. Records expire after 48 h.
const INTERVAL_MS: u64 = 22 * 3600 * 1000;
const _: () =
    assert!(INTERVAL_MS < RECORD_LIFE.as_millis() as u64, "records must be renewed before they expire");
/// Number of parallel queries.
const PARALLEL: usize = 8;
/// Maximum pause before the next attempt if no node could be reached.
const ALONE: Duration = Duration::from_secs(15);
/// Interval between checks for due keys.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Number of checks in half an interval. All keys are renewed within that time.
const CHECKS: usize = (INTERVAL_MS / 2 / 60_000) as usize;

/// Publishes the keys of the queue until the node stops.
pub fn start(queue: DhtAnnouncer, net: Net, tasks: &Tasks) {
    tasks.spawn("provide", async move { run(&queue, &net).await });
}

async fn run(queue: &DhtAnnouncer, net: &Net) {
    loop {
        let batch = queue.take(PARALLEL);
        if batch.is_empty() {
            queue.changed(CHECK_INTERVAL).await;
            queue.renew(INTERVAL_MS, CHECKS);
            continue;
        }
        let mut queries = JoinSet::new();
        for key in batch {
            let net = net.clone();
            queries.spawn(async move { (net.provide(key.clone()).await, key) });
        }
        let mut alone = false;
        for (announced, key) in queries.join_all().await {
            if announced {
                queue.announced(&key);
            } else {
                queue.put_back(key);
                alone = true;
            }
        }
        if alone {
            let mut peers = net.peers_changed();
            let _ = tokio::time::timeout(ALONE, peers.changed()).await;
            // Wait until the new peer has identified itself.
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }
}
