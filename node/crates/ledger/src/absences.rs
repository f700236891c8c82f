//! Stores the time for which other nodes have been offline. `horahora_plan` has the rules.

use std::collections::BTreeMap;

pub use horahora_plan::MAX_OFFLINE_MS;
use horahora_plan::{Absence, Uptime};
use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table, if_readable},
    tables::PEERS,
};
use horahora_system::clock;
use parking_lot::{Mutex, MutexGuard};

const ROW: Table<(Uptime, Vec<(NodeId, Absence)>)> = Table::named("meta");
const ROW_KEY: &[u8] = b"absences";

#[derive(Debug)]
struct State {
    uptime: Uptime,
    members: BTreeMap<NodeId, Absence>,
}

/// Measures the absences of other nodes.
#[derive(Debug)]
pub struct Absences {
    store: Store,
    state: Mutex<State>,
}

impl Absences {
    pub(crate) fn open(store: Store) -> Result<Self, StoreError> {
        let (uptime, members) = match if_readable(store.get(&ROW, ROW_KEY))? {
            Some(row) => row,
            None => {
                // The node ran at least until its latest connection.
                let latest = store.readable(&PEERS)?.iter().map(|(_, row)| row.seen).max();
                let now = latest.filter(|seen| seen.0 > 0).unwrap_or_else(clock::now);
                (Uptime::starting_at(now), Vec::new())
            }
        };
        Ok(Self { store, state: Mutex::new(State { uptime, members: members.into_iter().collect() }) })
    }

    /// The absence of an offline node that was online at `seen` or later, in milliseconds.
    #[must_use]
    pub fn offline_ms(&self, node: &NodeId, seen: Timestamp) -> u64 {
        let state = self.current();
        state.members.get(node).copied().unwrap_or_default().offline_ms(seen, &state.uptime)
    }

    /// The time for which this node has run since `since`, in milliseconds.
    pub(crate) fn uptime_ms(&self, since: Timestamp) -> u64 {
        self.current().uptime.ms_since(since)
    }

    /// Whether the copies of such a node count only because this node did not run.
    #[must_use]
    pub fn is_in_doubt(&self, node: &NodeId, seen: Timestamp) -> bool {
        let state = self.current();
        state.members.get(node).copied().unwrap_or_default().is_in_doubt(seen, &state.uptime)
    }

    /// Adds the absence that another member has measured. It may have run while this node did not.
    pub fn add_report(&self, node: NodeId, seen: Timestamp, offline_ms: u64) {
        let State { uptime, members } = &mut *self.current();
        members.entry(node).or_default().add_report(seen, offline_ms, uptime);
    }

    /// Records the time at which a member signed a report that another one has passed on.
    pub fn note_signed(&self, node: NodeId, at: Timestamp) {
        let State { uptime, members } = &mut *self.current();
        members.entry(node).or_default().note_signed(at, uptime);
    }

    /// Records that this node runs, and which of the other members are connected. The record is written with the next change of
    /// the database, so that it does not wake the disk.
    pub fn record(&self, members: &[NodeId], connected: &[NodeId]) {
        let (mut state, mut batch) = (self.current(), Batch::default());
        let seen_now = Absence::connected(&state.uptime);
        state.members.extend(connected.iter().map(|node| (*node, seen_now)));
        state.members.retain(|node, _| members.contains(node));
        batch.put(&ROW, ROW_KEY, &(state.uptime.clone(), state.members.clone().into_iter().collect()));
        self.store.defer(batch);
    }

    fn current(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock();
        state.uptime.advance(clock::now());
        state
    }
}
