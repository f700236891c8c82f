//! The time for which other nodes have been offline. Only time in which this node ran counts, because it knows nothing about
//! the rest.

use std::collections::BTreeMap;

pub use horahora_plan::MAX_OFFLINE_MS;
use horahora_protocol::{NodeId, Timestamp};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table, if_readable},
    tables::PEERS,
};
use horahora_system::clock;
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

const ROW: Table<(Uptime, Vec<(NodeId, Member)>)> = Table::named("meta");
const ROW_KEY: &[u8] = b"absences";
/// A longer gap between two readings of the clock means that the node was stopped or suspended, or that its clock was wrong.
const MAX_GAP_MS: u64 = 3_600_000;
/// Maximum number of recorded downtimes. Older ones count as uptime.
const MAX_DOWNTIMES: usize = 256;

/// The times at which this node ran.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
struct Uptime {
    /// The latest reading of the clock.
    now: Timestamp,
    /// Starts and ends, the oldest first.
    downtimes: Vec<(Timestamp, Timestamp)>,
}

#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
struct Member {
    /// The latest time at which it was connected to this node, or signed a report for another member.
    last_connected: Timestamp,
    /// The time at which another member reported a longer absence, and that absence in milliseconds.
    report: Option<(Timestamp, u64)>,
}

#[derive(Debug)]
struct State {
    uptime: Uptime,
    members: BTreeMap<NodeId, Member>,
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
                (Uptime { now, downtimes: Vec::new() }, Vec::new())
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
        let member = state.members.get(node).copied().unwrap_or_default();
        state.uptime.now.ms_since(seen.max(member.last_connected)) >= MAX_OFFLINE_MS
            && member.offline_ms(seen, &state.uptime) < MAX_OFFLINE_MS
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
        let seen_now = Member { last_connected: state.uptime.now, report: None };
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

impl Uptime {
    fn advance(&mut self, now: Timestamp) {
        if now.ms_since(self.now) > MAX_GAP_MS {
            self.downtimes.push((self.now, now));
            self.downtimes.drain(..self.downtimes.len().saturating_sub(MAX_DOWNTIMES));
        } else if now < self.now {
            self.downtimes.retain_mut(|(start, end)| {
                *end = now.min(*end);
                *start < now
            });
        }
        self.now = now;
    }

    fn ms_since(&self, since: Timestamp) -> u64 {
        let down_ms = self.downtimes.iter().map(|(start, end)| end.ms_since(since.max(*start))).sum();
        self.now.ms_since(since).saturating_sub(down_ms)
    }
}

impl Member {
    fn offline_ms(self, seen: Timestamp, uptime: &Uptime) -> u64 {
        let seen = seen.max(self.last_connected);
        match self.report.filter(|(at, _)| seen < *at) {
            Some((at, ms)) => ms.saturating_add(uptime.ms_since(at)).min(uptime.now.ms_since(seen)),
            None => uptime.ms_since(seen),
        }
    }

    fn note_signed(&mut self, at: Timestamp, uptime: &Uptime) {
        // Members pass a report from the future back and forth, so it would keep its signer online for ever.
        if at <= uptime.now {
            self.last_connected = self.last_connected.max(at);
        }
    }

    fn add_report(&mut self, seen: Timestamp, offline_ms: u64, uptime: &Uptime) {
        // A member that has missed this node's last connection may just be unable to reach the other one.
        let max_ms = uptime.now.ms_since(seen.max(self.last_connected)) + MAX_GAP_MS;
        if (self.offline_ms(seen, uptime)..=max_ms).contains(&offline_ms) {
            self.report = Some((uptime.now, offline_ms));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    fn running_at(hours: impl IntoIterator<Item = u64>) -> Uptime {
        let mut uptime = Uptime::default();
        hours.into_iter().for_each(|hour| uptime.advance(Timestamp(hour * HOUR_MS)));
        uptime
    }

    #[test]
    fn only_uptime_counts() {
        let evenings = (0..120).filter(|hour| hour % 24 >= 19).collect();
        for (hours, since, expected) in [
            (vec![1, 2, 3], 1, 2),
            (vec![1, 2, 338, 339], 1, 2),
            (vec![1, 2, 338, 339], 100, 1),
            (evenings, 0, 20),
            // The clock is set forward, and corrected.
            (vec![1, 9_000, 1, 2, 3], 0, 3),
        ] {
            assert_eq!(running_at(hours).ms_since(Timestamp(since * HOUR_MS)), expected * HOUR_MS);
        }
    }

    #[test]
    fn a_signed_report_ends_an_absence_unless_it_is_from_the_future() {
        let uptime = running_at(1..=100);
        for (signed, expected) in [(5, 90), (98, 2), (101, 90)] {
            let mut member = Member { last_connected: Timestamp(10 * HOUR_MS), report: None };
            member.note_signed(Timestamp(signed * HOUR_MS), &uptime);
            assert_eq!(member.offline_ms(Timestamp(0), &uptime), expected * HOUR_MS, "{signed}");
        }
    }

    #[test]
    fn a_report_counts_only_for_the_time_since_the_last_connection() {
        let (uptime, later) = (running_at([1, 2, 100]), running_at([1, 2, 100, 101]));
        for (reported, expected) in [(1, 3), (80, 81), (101, 101), (102, 3)] {
            let mut member = Member::default();
            member.add_report(Timestamp(0), reported * HOUR_MS, &uptime);
            assert_eq!(member.offline_ms(Timestamp(0), &later), expected * HOUR_MS, "{reported}");
            assert_eq!(member.offline_ms(later.now, &later), 0);
        }
    }
}
