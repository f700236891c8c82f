//! Requests to several nodes: those that the DHT lists, or all connected ones.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use horahora_protocol::{
    NodeId,
    message::{Request, Response},
};
use tokio::time::timeout;

use super::Net;

impl Net {
    /// Nodes that the DHT lists for any of these keys within the time limit. Connections to them are opened at once.
    pub async fn named(&self, keys: Vec<Vec<u8>>, wait: Duration) -> BTreeSet<NodeId> {
        let looking = keys.into_iter().map(async |key| {
            let mut nodes = Vec::new();
            let mut providers = self.providers(key).await;
            let look = async {
                while let Some(node) = providers.recv().await {
                    nodes.push(node);
                }
            };
            let _ = timeout(wait, look).await;
            nodes
        });
        join_all(looking).await.into_iter().flatten().collect()
    }

    /// Connected nodes that support Horahora's protocols.
    #[must_use]
    pub fn compatible_peers(&self) -> Vec<NodeId> {
        self.peers().into_iter().filter(|(_, peer)| peer.is_compatible).map(|(node, _)| node).collect()
    }

    /// Answers of all connected nodes to a request, as far as they arrive in time.
    pub async fn ask_everyone(&self, request: &Request, wait: Duration) -> Vec<(NodeId, Response)> {
        self.ask_all(self.compatible_peers(), request, wait).await
    }

    /// Answers of these nodes to a request, as far as they arrive in time.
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
