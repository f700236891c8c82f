//! DHT queries and their results.

use std::collections::HashMap;

use horahora_protocol::NodeId;
use libp2p::{Swarm, kad};
use tokio::sync::{mpsc, oneshot};

use crate::{behaviour::Behaviour, node_id};

/// Maximum number of a key's providers to connect to.
const PROVIDERS: usize = 20;

/// Maximum number of simultaneous DHT queries.
const QUERIES: usize = 64;

/// Running queries with the channels of their callers.
#[derive(Debug, Default)]
pub(super) struct Queries {
    providing: HashMap<kad::QueryId, oneshot::Sender<bool>>,
    looking: HashMap<kad::QueryId, mpsc::Sender<NodeId>>,
}

impl Queries {
    pub(super) fn provide(&mut self, swarm: &mut Swarm<Behaviour>, key: &[u8], reply: oneshot::Sender<bool>) {
        let has_capacity = self.providing.len() < QUERIES;
        match swarm.behaviour_mut().kad.start_providing(kad::RecordKey::new(&key)) {
            Ok(query) if has_capacity => _ = self.providing.insert(query, reply),
            Ok(_) => _ = reply.send(false),
            Err(error) => {
                tracing::debug!("could not announce a key in the DHT: {error}");
                let _ = reply.send(false);
            }
        }
    }

    pub(super) fn find_providers(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        key: &[u8],
        tell: mpsc::Sender<NodeId>,
    ) {
        if self.looking.len() < QUERIES {
            let query = swarm.behaviour_mut().kad.get_providers(kad::RecordKey::new(&key));
            self.looking.insert(query, tell);
        }
    }

    pub(super) fn on_progress(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        id: kad::QueryId,
        result: kad::QueryResult,
        stats: &kad::QueryStats,
        last: bool,
    ) {
        match result {
            kad::QueryResult::StartProviding(done) => {
                if let Some(reply) = self.providing.remove(&id) {
                    // If the routing table is empty, the library returns Ok although it contacted no node.
                    let _ = reply.send(done.is_ok() && stats.num_successes() > 0);
                }
            }
            kad::QueryResult::GetProviders(Ok(kad::GetProvidersOk::FoundProviders { providers, .. })) => {
                let Some(tell) = self.looking.get(&id) else { return };
                for peer in providers.iter().take(PROVIDERS) {
                    let Some(node) = node_id(peer) else { continue };
                    let _ = tell.try_send(node);
                    // Connect now, because the addresses are dropped at the end of the query.
                    if !swarm.is_connected(peer) && peer != swarm.local_peer_id() {
                        let _ = swarm.dial(*peer);
                    }
                }
            }
            kad::QueryResult::Bootstrap(_) if !last => end_small_refresh(swarm, &id),
            _ => {}
        }
        if last {
            self.looking.remove(&id);
        }
    }
}

/// Ends the search for more nodes after its first step in a small network. The first step asks all nodes for the 20
/// nodes closest to this one, so with fewer than 20 it already finds all of them. The library would continue with one
/// search for each distance, and every node would repeat this whenever a node joins.
fn end_small_refresh(swarm: &mut Swarm<Behaviour>, id: &kad::QueryId) {
    let kad = &mut swarm.behaviour_mut().kad;
    let known: usize = kad.kbuckets().map(|bucket| bucket.num_entries()).sum();
    if known < kad::K_VALUE.get()
        && let Some(mut query) = kad.query_mut(id)
    {
        query.finish();
    }
}
