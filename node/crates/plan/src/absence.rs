//! The time for which another node has been offline. Only time in which this node ran counts, because it knows nothing about
//! the rest.

use horahora_protocol::Timestamp;
use serde::{Deserialize, Serialize};

use crate::MAX_OFFLINE_MS;

/// A longer gap between two readings of the clock means that the node was stopped or suspended, or that its clock was wrong.
const MAX_GAP_MS: u64 = 3_600_000;
/// Maximum number of recorded downtimes. Older ones count as uptime.
const MAX_DOWNTIMES: usize = 256;

/// The times at which this node ran.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub struct Uptime {
    /// The latest reading of the clock.
    now: Timestamp,
    /// Starts and ends, the oldest first.
    downtimes: Vec<(Timestamp, Timestamp)>,
}

/// The signs that this node has of another one.
#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
pub struct Absence {
    /// The latest time at which it was connected to this node, or signed a report for another member.
    last_connected: Timestamp,
    /// The time at which another member reported a longer absence, and that absence in milliseconds.
    report: Option<(Timestamp, u64)>,
}

impl Uptime {
    #[must_use]
    pub fn starting_at(now: Timestamp) -> Self {
        Self { now, downtimes: Vec::new() }
    }

    /// Records that this node runs.
    pub fn advance(&mut self, now: Timestamp) {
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

    #[must_use]
    pub fn ms_since(&self, since: Timestamp) -> u64 {
        let down_ms = self.downtimes.iter().map(|(start, end)| end.ms_since(since.max(*start))).sum();
        self.now.ms_since(since).saturating_sub(down_ms)
    }
}

impl Absence {
    /// The state of a node that is connected now.
    #[must_use]
    pub fn connected(uptime: &Uptime) -> Self {
        Self { last_connected: uptime.now, report: None }
    }

    /// Whether the node's copies count only because this node did not run.
    #[must_use]
    pub fn is_in_doubt(self, seen: Timestamp, uptime: &Uptime) -> bool {
        uptime.now.ms_since(seen.max(self.last_connected)) >= MAX_OFFLINE_MS
            && self.offline_ms(seen, uptime) < MAX_OFFLINE_MS
    }

    /// The absence of an offline node that was online at `seen` or later.
    #[must_use]
    pub fn offline_ms(self, seen: Timestamp, uptime: &Uptime) -> u64 {
        let seen = seen.max(self.last_connected);
        match self.report.filter(|(at, _)| seen < *at) {
            Some((at, ms)) => ms.saturating_add(uptime.ms_since(at)).min(uptime.now.ms_since(seen)),
            None => uptime.ms_since(seen),
        }
    }

    /// Records the time at which the node signed a report that another member has passed on.
    pub fn note_signed(&mut self, at: Timestamp, uptime: &Uptime) {
        // Members pass a report from the future back and forth, so it would keep its signer online for ever.
        if at <= uptime.now {
            self.last_connected = self.last_connected.max(at);
        }
    }

    /// Adds the absence that another member has measured.
    pub fn add_report(&mut self, seen: Timestamp, offline_ms: u64, uptime: &Uptime) {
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
            let mut member = Absence { last_connected: Timestamp(10 * HOUR_MS), report: None };
            member.note_signed(Timestamp(signed * HOUR_MS), &uptime);
            assert_eq!(member.offline_ms(Timestamp(0), &uptime), expected * HOUR_MS, "{signed}");
        }
    }

    #[test]
    fn a_report_counts_only_for_the_time_since_the_last_connection() {
        let (uptime, later) = (running_at([1, 2, 100]), running_at([1, 2, 100, 101]));
        for (reported, expected) in [(1, 3), (80, 81), (101, 101), (102, 3)] {
            let mut member = Absence::default();
            member.add_report(Timestamp(0), reported * HOUR_MS, &uptime);
            assert_eq!(member.offline_ms(Timestamp(0), &later), expected * HOUR_MS, "{reported}");
            assert_eq!(member.offline_ms(later.now, &later), 0);
        }
    }
}
