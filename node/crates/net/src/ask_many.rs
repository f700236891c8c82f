//! Requests to several nodes: those that the DHT lists, or all connected ones.

use std::{collections::BTreeSet, time::Duration};

use futures::{
    StreamExt,
    future::join_all,
    stream::{self, BoxStream},
};
use horahora_protocol::{
    NodeId, VideoId,
    message::{Names, Request, Response},
};
use horahora_system::boxed;
use tokio::{
    sync::{mpsc, oneshot},
    time::{sleep, timeout},
};

use super::{
    Net,
    swarm::{Command, Dht, Lookup, MAX_PROVIDERS},
};

/// Time limit for finding a node again.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Numbers of requests that this node has sent since its start. Attempts to reach offline nodes count too.
#[derive(Debug, Clone, Copy, Default)]
pub struct RequestCounts {
    /// Kademlia requests of finished searches for providers.
    pub lookups: u64,
    /// Kademlia requests of finished announcements.
    pub announcements: u64,
    /// Requests for the captures of a video.
    pub captures: u64,
    /// Number of searches for providers that are not counted yet, because they still run.
    pub running: usize,
}

impl Net {
    /// Nodes that the friends' DHT lists for any of these keys within the time limit. Connections to them are opened at once.
    #[boxed]
    pub async fn named(&self, keys: Vec<Vec<u8>>, wait: Duration) -> BTreeSet<NodeId> {
        self.search(keys.into_iter().map(|key| (Dht::Friends, key)).collect(), wait).collect().await
    }

    /// Nodes that may have a public video, according to both DHTs.
    pub(crate) fn listed(&self, video: &VideoId, wait: Duration) -> BoxStream<'_, NodeId> {
        let names = Names::public();
        let mut keys = vec![(Dht::Friends, names.video(video)), (Dht::Friends, names.shard(video))];
        keys.extend(crate::open_network::is_on(self).then(|| (Dht::Open, names.shard(video))));
        self.search(keys, wait)
    }

    /// Connects to a stranger that has a public video. Such connections close when idle, and their addresses are not stored.
    #[boxed]
    pub async fn reconnect(&self, node: NodeId, video: &VideoId) {
        let search = async {
            let listed: BTreeSet<NodeId> = self.listed(video, RECONNECT_TIMEOUT).collect().await;
            if listed.contains(&node) {
                sleep(RECONNECT_TIMEOUT).await;
            }
        };
        tokio::select! {
            biased;
            () = self.connected(node) => {}
            () = search => {}
        }
    }

    /// Providers as they are found, once for each key. The time limit of a key begins with its query, which may
    /// have to wait for others. Dropping the stream ends the queries.
    fn search(&self, keys: Vec<(Dht, Vec<u8>)>, wait: Duration) -> BoxStream<'_, NodeId> {
        let in_time = move |mut found: mpsc::Receiver<NodeId>| {
            stream::poll_fn(move |context| found.poll_recv(context)).take_until(sleep(wait))
        };
        let queries = keys.into_iter().map(|key| stream::once(self.providers(key)).flat_map(in_time).boxed());
        stream::select_all(queries).boxed()
    }

    /// Waits until a query for the providers of a key has started.
    async fn providers(&self, (dht, key): (Dht, Vec<u8>)) -> mpsc::Receiver<NodeId> {
        let (found, providers) = mpsc::channel(MAX_PROVIDERS);
        let (started, start) = oneshot::channel();
        self.send(Command::Providers(dht, Lookup { key, found, started })).await;
        // Waiting only fails while the node shuts down.
        let _ = start.await;
        providers
    }

    /// Waits until a node is connected.
    pub(crate) async fn connected(&self, node: NodeId) {
        let mut peers = self.peers_changed();
        let _ = peers.wait_for(move |peers| peers.contains_key(&node)).await;
    }

    /// Whether a node is connected and followed.
    pub(crate) fn follows(&self, node: &NodeId) -> bool {
        self.0.connections.borrow().get(node).is_some_and(|peer| peer.follow)
    }

    /// Closes the connections to a node. Either side can open new ones.
    pub async fn disconnect(&self, node: &NodeId) {
        self.send(Command::Disconnect(*node)).await;
    }

    /// Cost of this node's searches and announcements in the friends' DHT so far.
    pub async fn request_counts(&self) -> RequestCounts {
        let (reply, counts) = oneshot::channel();
        self.send(Command::Count(reply)).await;
        counts.await.unwrap_or_default()
    }

    /// The IDs of [`Net::peers`].
    #[must_use]
    pub fn compatible_peers(&self) -> Vec<NodeId> {
        self.0.peers.borrow().keys().copied().collect()
    }

    /// Answers of these nodes to a request, as far as they arrive in time.
    #[boxed]
    pub async fn ask_all(
        &self,
        nodes: Vec<NodeId>,
        request: &Request,
        wait: Duration,
    ) -> Vec<(NodeId, Response)> {
        let asking = nodes.iter().map(async |node| {
            let answered = timeout(wait, self.ask(node, request.clone())).await;
            answered.ok()?.ok().map(|response| (*node, response))
        });
        join_all(asking).await.into_iter().flatten().collect()
    }
}
