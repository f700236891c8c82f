//! Results of DHT queries.

use libp2p::kad;

use super::SwarmTask;
use crate::node_id;

/// Maximum number of a key's providers to connect to.
const PROVIDERS: usize = 20;

impl SwarmTask {
    pub(super) fn on_query_progress(
        &mut self,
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
                    if !self.swarm.is_connected(peer) && peer != self.swarm.local_peer_id() {
                        let _ = self.swarm.dial(*peer);
                    }
                }
            }
            kad::QueryResult::Bootstrap(_) if !last => self.end_small_refresh(&id),
            _ => {}
        }
        if last {
            self.looking.remove(&id);
        }
    }

    /// Ends the search for more nodes after its first step in a small network. The first step asks all nodes for the 20
    /// nodes closest to this one, so with fewer than 20 it already finds all of them. The library would continue with one
    /// search for each distance, and every node would repeat this whenever a node joins.
    fn end_small_refresh(&mut self, id: &kad::QueryId) {
        let kad = &mut self.swarm.behaviour_mut().kad;
        let known: usize = kad.kbuckets().map(|bucket| bucket.num_entries()).sum();
        if known < kad::K_VALUE.get()
            && let Some(mut query) = kad.query_mut(id)
        {
            query.finish();
        }
    }
}
