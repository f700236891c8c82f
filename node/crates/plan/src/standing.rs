//! The meaning of another node's report that it has a copy.

use horahora_protocol::limits;

const DAY_MS: u64 = 24 * 3_600_000;
/// Time for which the copies of an offline member count. A computer that is off over a weekend has lost nothing.
pub const MAX_OFFLINE_MS: u64 = 3 * DAY_MS;
/// Time for which new copies wait for a member that is offline or makes no progress. Others would otherwise repeat its queued
/// copies every night.
pub(crate) const MAX_AWAITED_MS: u64 = DAY_MS;
/// Time in which members can connect to a node that had no connections. It starts again with each visit of a laptop, which may
/// have the last copy, so it must be short.
const RECONNECT_MS: u64 = 60_000;

/// The facts about another node in one group.
#[derive(Debug, Clone, Copy, Default)]
pub struct Contact {
    pub is_member: bool,
    /// False once this node gets no reports any more, as after it has left a private group or was removed.
    pub is_reporting: bool,
    pub is_leaving: bool,
    /// Time since its last connection, without the downtime of this node.
    pub offline_ms: Option<u64>,
    /// Time for which it has failed its storage checks.
    pub failing_ms: Option<u64>,
}

/// The standing of a node in a group. A deletion never rests on it, but on a proof.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// It is connected, or was within a day.
    Present,
    /// It is offline. Its copies count, but no new copy waits for it.
    Away,
    /// Its copies count, but others replace them because it is about to leave.
    Leaving,
    /// The same, because it has been offline for longer than `repair_after_min`.
    Overdue,
    /// Its copies no longer count, but are not replaced yet.
    Excused,
    /// It has been offline for too long, fails its storage checks, or sends no reports.
    Lapsed,
    /// It is no member. Its copies never count, but a lost video returns from them.
    Outside,
}

/// Time in which a member can recover from a failed storage check or connection. Unlike a night offline, these are faults.
#[must_use]
pub fn failure_grace_ms(repair_after_ms: u64) -> u64 {
    repair_after_ms.min(limits::REPAIR_AFTER_MS)
}

/// Whether the recovery of lost videos waits for a member that refuses to report. A member that has lost its database reports
/// again soon, and one that has left never does. But unless the group `is_shared` by another connected member, it may have removed
/// this node and lost nothing, so the wait lasts for as long as the member keeps connecting.
#[must_use]
pub fn awaits_withheld_report(report_age_ms: u64, is_absent: bool, is_shared: bool) -> bool {
    !is_absent && (report_age_ms < MAX_OFFLINE_MS || !is_shared)
}

impl Contact {
    /// This node has had connections for `online_ms`. Before that its own network may have failed, so others get time to connect.
    #[must_use]
    pub fn standing(self, repair_after_ms: u64, online_ms: u64) -> Standing {
        let grace_ms = failure_grace_ms(repair_after_ms);
        let is_within = |limit_ms: u64| self.offline_ms.is_none_or(|ms| ms < limit_ms);
        let is_excused = is_within(repair_after_ms) || online_ms < grace_ms.min(RECONNECT_MS);
        match (is_within(MAX_OFFLINE_MS), is_excused && !self.is_leaving) {
            _ if !self.is_member => Standing::Outside,
            _ if !self.is_reporting || self.failing_ms.is_some_and(|ms| ms >= grace_ms) => Standing::Lapsed,
            (false, false) => Standing::Lapsed,
            (false, true) => Standing::Excused,
            (true, false) if self.is_leaving => Standing::Leaving,
            (true, false) => Standing::Overdue,
            (true, true) if is_within(MAX_AWAITED_MS) => Standing::Present,
            (true, true) => Standing::Away,
        }
    }
}

impl Standing {
    /// Whether its copies count for the safety.
    #[must_use]
    pub fn counts(self) -> bool {
        matches!(self, Self::Present | Self::Away | Self::Leaving | Self::Overdue)
    }

    /// Whether no other member replaces its copies.
    #[must_use]
    pub fn keeps_place(self) -> bool {
        matches!(self, Self::Present | Self::Away | Self::Excused)
    }
}

#[cfg(test)]
mod tests {
    use super::{Standing::*, *};

    #[test]
    fn a_withheld_report_is_awaited_for_three_days_unless_this_node_may_be_removed() {
        for (age_days, is_absent, is_shared, expected) in [
            (2, false, true, true),
            (3, false, true, false),
            (9, false, false, true),
            (3, true, false, false),
        ] {
            assert_eq!(awaits_withheld_report(age_days * DAY_MS, is_absent, is_shared), expected);
        }
    }

    #[test]
    fn absence_failure_and_settings_decide_the_standing() {
        let member = Contact { is_member: true, is_reporting: true, ..Contact::default() };
        let offline = |hours: u64| Contact { offline_ms: Some(hours * 3_600_000), ..member };
        let failing = |ms| Contact { failing_ms: Some(ms), ..member };
        for (contact, repair_days, online_ms, expected) in [
            (Contact::default(), 3, 60_000, Outside),
            (Contact { is_reporting: false, ..member }, 3, 60_000, Lapsed),
            (Contact { is_leaving: true, ..member }, 3, 60_000, Leaving),
            (failing(limits::REPAIR_AFTER_MS - 1), 3, 60_000, Present),
            (failing(limits::REPAIR_AFTER_MS), 3, 0, Lapsed),
            (offline(23), 3, 60_000, Present),
            (offline(24), 3, 60_000, Away),
            (offline(24), 1, 60_000, Overdue),
            (offline(72), 3, 60_000, Lapsed),
            (offline(72), 3, 59_000, Excused),
            (offline(72), 4, 60_000, Excused),
        ] {
            assert_eq!(contact.standing(repair_days * DAY_MS, online_ms), expected, "{contact:?}");
        }
    }
}
