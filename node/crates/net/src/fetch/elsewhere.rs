//! Searches for captures of a video outside the group that wants it, so that an existing copy is fetched instead of
//! downloading the video again.

use std::{collections::BTreeSet, num::NonZeroU32, pin::pin, time::Duration};

use futures::{
    FutureExt, StreamExt,
    future::Fuse,
    stream::{self, FuturesUnordered},
};
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use horahora_protocol::{
    Cid, NodeId, VideoId, limits,
    message::{Request, Response},
};
use horahora_system::boxed;
use tokio::time::{Sleep, sleep, timeout};

use super::Fetch;
use crate::open_network::lookup_peers;

/// Time limit for a DHT query. One silent node delays its end by 10 s, but the providers arrive much sooner.
const LOOK_UP: Duration = Duration::from_secs(5);
/// Time limit for the connection to a provider.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for a node's answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which further holders are collected after the first one.
const COLLECT_TIME: Duration = Duration::from_secs(1);
/// Maximum number of connected strangers to ask. They may have a copy that they have not announced yet, but DHT queries
/// leave hundreds of connections open.
const MAX_STRANGERS: usize = 20;
/// Maximum number of searches per second. The others wait here, because their time limits would run in the request queue.
const SEARCHES_PER_SECOND: NonZeroU32 = NonZeroU32::new(15).expect("15 is not zero");

/// Nodes that claim to have a complete capture of a video, with its manifest, in the order of their answers. Asks
/// connected nodes and those listed in the DHT. Only DHT names of public groups are used.
///
/// Returns soon after the first holder has answered, but always waits for the trusted nodes that it has asked. While
/// many searches run, this one waits for its turn.
#[boxed]
pub async fn find_captures(fetch: &Fetch, video: &VideoId) -> Vec<(NodeId, Cid)> {
    fetch.0.searches.until_ready().await;
    let listed = fetch.0.net.listed(video, LOOK_UP);
    let mut candidates = stream::iter(neighbours(fetch)).chain(listed);
    let mut asked = BTreeSet::from([fetch.0.net.me()]);
    let mut trusted = BTreeSet::new();
    let mut answers = FuturesUnordered::new();
    let mut collect_time = pin!(Fuse::<Sleep>::terminated());
    let mut found = Vec::new();
    let (mut is_searching, mut has_enough) = (true, false);
    while is_searching || !answers.is_empty() {
        tokio::select! {
            candidate = candidates.next(), if is_searching => match candidate {
                Some(node) if asked.insert(node) => {
                    if is_trusted(fetch, &node) {
                        trusted.insert(node);
                    }
                    answers.push(ask_when_connected(fetch, video, node));
                }
                Some(_) => {}
                None => is_searching = false,
            },
            Some((node, manifests)) = answers.next() => {
                trusted.remove(&node);
                if found.is_empty() && !manifests.is_empty() {
                    collect_time.set(sleep(COLLECT_TIME).fuse());
                }
                found.extend(manifests);
            }
            () = &mut collect_time => has_enough = true,
        }
        // A stranger's quick answer must not hide a trusted copy.
        if has_enough && trusted.is_empty() {
            break;
        }
    }
    found
}

/// The same as [`find_captures`], but asks only these nodes, as far as they are connected, and not the DHT.
#[boxed]
pub async fn find_captures_at(fetch: &Fetch, video: &VideoId, mut nodes: Vec<NodeId>) -> Vec<(NodeId, Cid)> {
    nodes.sort_unstable();
    nodes.dedup();
    if nodes.is_empty() {
        return Vec::new();
    }
    fetch.0.searches.until_ready().await;
    let request = Request::Captures { video: video.clone() };
    let responses = fetch.0.net.ask_all(nodes, &request, RESPONSE_TIMEOUT).await;
    responses.into_iter().flat_map(|(node, response)| captures(node, response)).collect()
}

/// Limits the rate of searches, so that a long list of videos does not flood the connected nodes.
pub(super) fn search_limiter() -> DefaultDirectRateLimiter {
    RateLimiter::direct(Quota::per_second(SEARCHES_PER_SECOND))
}

/// Connected nodes to ask: all trusted ones, and the strangers with the oldest connections.
fn neighbours(fetch: &Fetch) -> Vec<NodeId> {
    let mut peers: Vec<_> = lookup_peers(&fetch.0.net).into_iter().collect();
    peers.sort_by_key(|(_, peer)| peer.since);
    let (mut nodes, strangers): (Vec<NodeId>, Vec<NodeId>) =
        peers.into_iter().map(|(node, _)| node).partition(|node| is_trusted(fetch, node));
    nodes.extend(strangers.into_iter().take(MAX_STRANGERS));
    nodes
}

fn is_trusted(fetch: &Fetch, node: &NodeId) -> bool {
    fetch.0.catalogue.trusts(node) || fetch.0.net.follows(node)
}

async fn ask_when_connected(fetch: &Fetch, video: &VideoId, node: NodeId) -> (NodeId, Vec<(NodeId, Cid)>) {
    let net = &fetch.0.net;
    if timeout(CONNECT_TIMEOUT, net.connected(node)).await.is_err() {
        return (node, Vec::new());
    }
    let request = Request::Captures { video: video.clone() };
    match timeout(RESPONSE_TIMEOUT, net.ask(&node, request)).await {
        Ok(Ok(response)) => (node, captures(node, response)),
        _ => (node, Vec::new()),
    }
}

fn captures(node: NodeId, response: Response) -> Vec<(NodeId, Cid)> {
    let Response::Captures(manifests) = response else { return Vec::new() };
    manifests.into_iter().take(limits::COPIES).map(|manifest| (node, manifest)).collect()
}
