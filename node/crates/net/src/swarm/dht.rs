//! DHT queries and their results.

use std::collections::{BTreeSet, HashMap, VecDeque};

use horahora_protocol::{NodeId, Timestamp, step_limit::StepLimit};
use horahora_system::clock;
use libp2p::{
    Swarm,
    kad::{self, store::RecordStore},
};
use tokio::sync::{mpsc, oneshot};

use super::{Dht, Records};
use crate::{PeerStore, RequestCounts, behaviour::Behaviour, node_id};

/// Maximum number of a key's providers to connect to. One answer lists 20, and the answers of nodes can differ.
pub(crate) const MAX_PROVIDERS: usize = 64;

/// Maximum number of simultaneous DHT queries.
const QUERIES: StepLimit = StepLimit::new("DHT queries", 64, 2..=4);

/// An announcement goes to the closest nodes so far after this time without a response, or after the longer time in all.
/// The library would wait 10 s for each silent node, and store nothing after its own timeout.
const STALLED_MS: u64 = 1_500;
const MAX_SEARCH_MS: u64 = 15_000;

#[derive(Debug)]
struct Announcement {
    reply: oneshot::Sender<bool>,
    started: Timestamp,
    /// The number of responses, and the time at which it last changed.
    progress: (u32, Timestamp),
}

impl Announcement {
    fn has_searched_enough(&mut self, responses: u32, now: Timestamp) -> bool {
        if responses != self.progress.0 {
            self.progress = (responses, now);
        }
        responses > 0
            && (now.ms_since(self.progress.1) >= STALLED_MS || now.ms_since(self.started) >= MAX_SEARCH_MS)
    }
}

/// Search for the providers of a key.
#[derive(Debug)]
pub(crate) struct Lookup {
    pub(crate) key: Vec<u8>,
    /// Receives each provider once. The search ends when the receiver is dropped.
    pub(crate) found: mpsc::Sender<NodeId>,
    pub(crate) started: oneshot::Sender<()>,
}

#[derive(Debug)]
struct RunningLookup {
    found: mpsc::Sender<NodeId>,
    providers: BTreeSet<NodeId>,
}

/// Running queries with the channels of their callers.
#[derive(Debug)]
pub(super) struct Queries {
    dht: Dht,
    providing: HashMap<kad::QueryId, Announcement>,
    looking: HashMap<kad::QueryId, RunningLookup>,
    /// Searches beyond [`QUERIES`]. Each has a waiting caller, so the callers limit their number.
    waiting: VecDeque<Lookup>,
    counts: RequestCounts,
}

impl Queries {
    pub(super) fn new(dht: Dht) -> Self {
        Self {
            dht,
            providing: HashMap::new(),
            looking: HashMap::new(),
            waiting: VecDeque::new(),
            counts: RequestCounts::default(),
        }
    }

    pub(super) fn provide(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        records: Records,
        key: &[u8],
        reply: oneshot::Sender<bool>,
    ) {
        let (me, key, now) = (*swarm.local_peer_id(), kad::RecordKey::new(&key), clock::steady());
        let kad = swarm.behaviour_mut().dht(self.dht);
        if records == Records::Local {
            let _ = reply
                .send(kad.store_mut().add_provider(kad::ProviderRecord::new(key, me, Vec::new())).is_ok());
            return;
        }
        match kad.start_providing(key) {
            Ok(query) => {
                _ = self.providing.insert(query, Announcement { reply, started: now, progress: (0, now) })
            }
            Err(error) => {
                tracing::debug!("could not announce a key in the DHT: {error}");
                let _ = reply.send(false);
            }
        }
    }

    /// Sends the announcements that only wait for silent nodes.
    pub(super) fn send_stalled(&mut self, swarm: &mut Swarm<Behaviour>) {
        for (id, announcement) in &mut self.providing {
            if let Some(mut query) = swarm.behaviour_mut().dht(self.dht).query_mut(id)
                && matches!(
                    query.info(),
                    kad::QueryInfo::AddProvider { phase: kad::AddProviderPhase::GetClosestPeers, .. }
                )
                && announcement.has_searched_enough(query.stats().num_successes(), clock::steady())
            {
                query.finish();
            }
        }
    }

    pub(super) fn find_providers(&mut self, swarm: &mut Swarm<Behaviour>, lookup: Lookup) {
        self.waiting.push_back(lookup);
        self.start_waiting(swarm);
    }

    /// Ends the searches that have no caller. They would keep their places until all silent nodes have timed out.
    pub(super) fn end_abandoned(&mut self, swarm: &mut Swarm<Behaviour>) {
        self.waiting.retain(|lookup| !lookup.found.is_closed());
        for (id, _) in self.looking.iter().filter(|(_, lookup)| lookup.found.is_closed()) {
            if let Some(mut query) = swarm.behaviour_mut().dht(self.dht).query_mut(id) {
                query.finish();
            }
        }
    }

    pub(super) fn count_captures_request(&mut self) {
        self.counts.captures += 1;
    }

    pub(super) fn counts(&self) -> RequestCounts {
        RequestCounts { running: self.looking.len(), ..self.counts }
    }

    pub(super) fn on_event(&mut self, swarm: &mut Swarm<Behaviour>, book: &PeerStore, event: kad::Event) {
        match event {
            kad::Event::OutboundQueryProgressed { id, result, stats, step } => {
                self.on_progress(swarm, id, result, &stats, step.last);
            }
            kad::Event::InboundRequest {
                request: kad::InboundRequest::AddProvider { record: Some(record) },
            } => {
                crate::codec::trace_received(record.key.as_ref());
                store_provider(swarm, self.dht, book, record);
            }
            _ => {}
        }
    }

    fn on_progress(
        &mut self,
        swarm: &mut Swarm<Behaviour>,
        id: kad::QueryId,
        result: kad::QueryResult,
        stats: &kad::QueryStats,
        last: bool,
    ) {
        match result {
            kad::QueryResult::StartProviding(done) => {
                self.counts.announcements += u64::from(stats.num_requests());
                if let Some(Announcement { reply, .. }) = self.providing.remove(&id) {
                    // If the routing table is empty, the library returns Ok although it contacted no node.
                    let _ = reply.send(done.is_ok() && stats.num_successes() > 0);
                }
            }
            kad::QueryResult::GetProviders(Ok(kad::GetProvidersOk::FoundProviders { providers, .. })) => {
                let Some(lookup) = self.looking.get_mut(&id) else { return };
                for peer in providers {
                    let Some(node) = node_id(&peer) else { continue };
                    if lookup.providers.len() < MAX_PROVIDERS && lookup.providers.insert(node) {
                        let _ = lookup.found.try_send(node);
                    }
                    // Connect now, because the addresses are dropped at the end of the query. A later answer may have
                    // better ones.
                    let is_wanted = lookup.providers.contains(&node) && peer != *swarm.local_peer_id();
                    if is_wanted && !swarm.is_connected(&peer) {
                        let _ = swarm.dial(peer);
                    }
                }
            }
            kad::QueryResult::Bootstrap(_) if !last => end_small_refresh(swarm, self.dht, &id),
            _ => {}
        }
        if last && self.looking.remove(&id).is_some() {
            self.counts.lookups += u64::from(stats.num_requests());
            self.start_waiting(swarm);
        }
    }

    fn start_waiting(&mut self, swarm: &mut Swarm<Behaviour>) {
        while self.looking.len() < QUERIES.get() {
            let Some(Lookup { key, found, started }) = self.waiting.pop_front() else { return };
            if started.send(()).is_ok() {
                let query = swarm.behaviour_mut().dht(self.dht).get_providers(kad::RecordKey::new(&key));
                self.looking.insert(query, RunningLookup { found, providers: BTreeSet::new() });
            }
        }
    }
}

/// Stores the announcement of another node.
///
/// An announcement has only confirmed public addresses, so it has none on a local network or soon after a start. The
/// library omits such a provider from its answers, unless the routing table had space for it.
fn store_provider(swarm: &mut Swarm<Behaviour>, dht: Dht, book: &PeerStore, mut record: kad::ProviderRecord) {
    if record.addresses.is_empty()
        && let Some(known) = node_id(&record.provider).and_then(|node| book.get(&node))
    {
        record.addresses = known.addresses.iter().filter_map(|address| address.parse().ok()).collect();
    }
    if let Err(error) = swarm.behaviour_mut().dht(dht).store_mut().add_provider(record) {
        tracing::debug!("could not store the DHT record of another node: {error}");
    }
}

/// Ends the search for more nodes after its first step in a small network. The first step asks all nodes for the 20
/// nodes closest to this one, so with fewer than 20 it already finds all of them. The library would continue with one
/// search for each distance, and every node would repeat this whenever a node joins.
fn end_small_refresh(swarm: &mut Swarm<Behaviour>, dht: Dht, id: &kad::QueryId) {
    let kad = swarm.behaviour_mut().dht(dht);
    let known: usize = kad.kbuckets().map(|bucket| bucket.num_entries()).sum();
    if known < kad::K_VALUE.get()
        && let Some(mut query) = kad.query_mut(id)
    {
        query.finish();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_announcement_does_not_wait_for_silent_nodes() {
        let last_second = |responses: fn(u32) -> u32| {
            let started = Timestamp(0);
            let mut announcement =
                Announcement { reply: oneshot::channel().0, started, progress: (0, started) };
            (1..20_u32).find(|second| {
                announcement.has_searched_enough(responses(*second), Timestamp(u64::from(*second) * 1_000))
            })
        };
        assert_eq!(last_second(|_| 14), Some(3));
        assert_eq!(last_second(|second| second), Some(15));
        assert_eq!(last_second(|_| 0), None);
    }
}
