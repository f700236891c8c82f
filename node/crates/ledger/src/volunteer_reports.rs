//! The copies that volunteers report to this member. Anybody can send a report, so reports are limited, stay in memory, and
//! count for neither safety nor placement. Volunteers repeat them after a restart of the member.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    group::GroupId,
    holdings::mark,
    volunteers::{MAX_COUNTED, PARTS, part_of},
};
use horahora_system::clock::{DAY_MS, growing_pause_ms};
use parking_lot::RwLock;
use tokio::sync::watch;

/// Maximum number of volunteers of a group, twice that of a large community.
const MAX_VOLUNTEERS: usize = 2_048;
/// Maximum number of marks in all reports of a group. They take 32 MiB.
const MAX_MARKS: usize = 4 << 20;
/// Time after which a report that was not repeated is forgotten.
const EXPIRY_MS: u64 = 3 * DAY_MS;
/// Time for which a passed check is valid. Each check downloads one blob.
const RECHECK_MS: u64 = 7 * DAY_MS;
/// Pause after the first failed check. It grows fourfold with each further one.
pub const RETRY_MS: u64 = 15_000;

/// The volunteers of a group that passed their latest check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct VolunteerTotals {
    pub volunteers: u64,
    /// The disk space that they offer, by their own account.
    pub keep_bytes: u64,
}

/// Handle to the reports. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct VolunteerReports {
    groups: Arc<RwLock<BTreeMap<GroupId, GroupReports>>>,
    changes: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct GroupReports {
    reports: BTreeMap<NodeId, Report>,
    /// Number of checked volunteers for each mark.
    counts: BTreeMap<u64, u16>,
}

#[derive(Debug, Default)]
struct Report {
    keep_bytes: u64,
    /// In ascending order.
    marks: Vec<u64>,
    at: Timestamp,
    check: Check,
}

#[derive(Debug, Clone, Copy, Default)]
struct Check {
    has_passed: bool,
    failures: u32,
    due: Timestamp,
    /// Size of the report at that time. A volunteer must not pass with one video and then claim all.
    marks: usize,
}

impl VolunteerReports {
    /// Notifies when a report or the result of its check changes.
    #[must_use]
    pub fn changed(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Replaces the report of a volunteer. Returns false if checked volunteers fill the limits.
    pub fn record(
        &self,
        group: GroupId,
        node: NodeId,
        keep_bytes: u64,
        marks: Vec<u64>,
        now: Timestamp,
    ) -> bool {
        let mut groups = self.groups.write();
        let known = groups.entry(group).or_default();
        let check = known.remove(&node).unwrap_or_default().check;
        let fits = keep_bytes == 0 || known.make_room(marks.len());
        if fits && keep_bytes > 0 {
            known.insert(node, Report { keep_bytes, marks, at: now, check });
        }
        self.changes.send_replace(());
        fits
    }

    /// Forgets the reports that were not repeated, and those of nodes that have become members. Returns whether any remain.
    pub fn expire(&self, is_member: impl Fn(&GroupId, &NodeId) -> bool, now: Timestamp) -> bool {
        let mut groups = self.groups.write();
        for (group, known) in &mut *groups {
            let reports = known.reports.iter();
            let expired = reports
                .filter(|(node, report)| now.ms_since(report.at) > EXPIRY_MS || is_member(group, node));
            for node in expired.map(|(node, _)| *node).collect::<Vec<_>>() {
                known.remove(&node);
            }
        }
        groups.retain(|_, known| !known.reports.is_empty());
        !groups.is_empty()
    }

    /// The connected volunteer whose check is the most overdue, and the mark that `random` selects from its report.
    pub fn next_check(
        &self,
        is_connected: impl Fn(&NodeId) -> bool,
        random: usize,
        now: Timestamp,
    ) -> Option<(GroupId, NodeId, u64)> {
        let groups = self.groups.read();
        let all = groups.iter().flat_map(|(group, known)| known.reports.iter().map(move |one| (group, one)));
        let due = all.filter(|(_, (node, Report { marks, check, .. }))| {
            let has_grown = check.has_passed && marks.len() > check.marks * 2;
            !marks.is_empty() && (check.due <= now || has_grown) && is_connected(node)
        });
        let (group, (node, report)) = due.min_by_key(|(_, (_, report))| (report.check.due, report.at))?;
        Some((*group, *node, report.marks[random % report.marks.len()]))
    }

    /// Records the result of a check.
    pub fn set_checked(&self, group: &GroupId, node: NodeId, has_passed: bool, now: Timestamp) {
        let mut groups = self.groups.write();
        let Some(known) = groups.get_mut(group) else { return };
        let Some(report) = known.remove(&node) else { return };
        let failures = if has_passed { 0 } else { report.check.failures + 1 };
        let pause_ms = match failures {
            0 => RECHECK_MS,
            failures => growing_pause_ms(RETRY_MS, DAY_MS, 2 * (failures - 1)),
        };
        let check = Check { has_passed, failures, due: now.plus_ms(pause_ms), marks: report.marks.len() };
        known.insert(node, Report { check, ..report });
        self.changes.send_replace(());
    }

    #[must_use]
    pub fn totals(&self, group: &GroupId) -> VolunteerTotals {
        let groups = self.groups.read();
        let reports = groups.get(group).into_iter().flat_map(|known| known.reports.values());
        reports.filter(|report| report.check.has_passed).fold(VolunteerTotals::default(), |sum, report| {
            VolunteerTotals {
                volunteers: sum.volunteers + 1,
                keep_bytes: sum.keep_bytes.saturating_add(report.keep_bytes),
            }
        })
    }

    /// Whether a node has passed its latest check as a volunteer of any group.
    #[must_use]
    pub fn is_checked(&self, node: &NodeId) -> bool {
        self.groups
            .read()
            .values()
            .filter_map(|known| known.reports.get(node))
            .any(|one| one.check.has_passed)
    }

    /// Whether a checked volunteer reports a capture.
    #[must_use]
    pub fn has_copy(&self, group: &GroupId, capture: &Cid) -> bool {
        self.groups.read().get(group).is_some_and(|known| known.counts.contains_key(&mark(capture)))
    }

    /// The volunteers that report a capture in any group, those that passed their check first.
    #[must_use]
    pub fn claimants(&self, capture: &Cid) -> Vec<NodeId> {
        let (groups, mark) = (self.groups.read(), mark(capture));
        let all = groups.values().flat_map(|known| &known.reports);
        let mut found: Vec<_> = all.filter(|(_, report)| report.marks.binary_search(&mark).is_ok()).collect();
        found.sort_by_key(|(_, report)| !report.check.has_passed);
        found.into_iter().map(|(node, _)| *node).collect()
    }

    /// One part of the marks, each with its number of checked volunteers other than `asker`.
    #[must_use]
    pub fn counts(&self, group: &GroupId, part: u8, asker: &NodeId) -> (Vec<u64>, Vec<u8>) {
        let groups = self.groups.read();
        let Some(known) = groups.get(group) else { return Default::default() };
        let own = known.reports.get(asker).filter(|report| report.check.has_passed);
        let all = known.counts.range(u64::from(part) << 60..).take_while(|(mark, _)| part_of(**mark) == part);
        all.take(MAX_COUNTED)
            .map(|(mark, count)| {
                let is_own = own.is_some_and(|own| own.marks.binary_search(mark).is_ok());
                (*mark, u8::try_from(count.saturating_sub(is_own.into())).unwrap_or(u8::MAX))
            })
            .unzip()
    }
}

impl GroupReports {
    fn insert(&mut self, node: NodeId, report: Report) {
        for mark in report.marks.iter().filter(|_| report.check.has_passed) {
            if self.counts.len() < MAX_COUNTED * usize::from(PARTS) || self.counts.contains_key(mark) {
                let count = self.counts.entry(*mark).or_default();
                *count = count.saturating_add(1);
            }
        }
        self.reports.insert(node, report);
    }

    fn remove(&mut self, node: &NodeId) -> Option<Report> {
        let report = self.reports.remove(node)?;
        for mark in report.marks.iter().filter(|_| report.check.has_passed) {
            match self.counts.get_mut(mark) {
                Some(count) if *count > 1 => *count -= 1,
                _ => _ = self.counts.remove(mark),
            }
        }
        Some(report)
    }

    /// Removes reports that have not passed a check, the failed and oldest ones first, until one more fits.
    fn make_room(&mut self, marks: usize) -> bool {
        let mut total = marks + self.reports.values().map(|report| report.marks.len()).sum::<usize>();
        while self.reports.len() >= MAX_VOLUNTEERS || total > MAX_MARKS {
            let unchecked = self.reports.iter().filter(|(_, report)| !report.check.has_passed);
            let first = unchecked.min_by_key(|(_, report)| (report.check.failures == 0, report.at));
            let Some(node) = first.map(|(node, _)| *node) else { return false };
            total -= self.remove(&node).map_or(0, |report| report.marks.len());
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, volunteers::MAX_REPORTED};

    use super::*;

    const NOW: Timestamp = Timestamp(1);

    fn group() -> GroupId {
        Cid::of(Codec::DagCbor, b"group")
    }

    fn node(number: usize) -> NodeId {
        NodeId::from_public_key(*blake3::hash(&number.to_be_bytes()).as_bytes())
    }

    #[test]
    fn only_checked_reports_are_counted_and_they_expire() {
        let reports = VolunteerReports::default();
        for number in 0..3 {
            reports.record(group(), node(number), 10, vec![7], NOW);
        }
        reports.set_checked(&group(), node(0), true, NOW);
        reports.set_checked(&group(), node(1), false, NOW);
        assert_eq!(reports.totals(&group()), VolunteerTotals { volunteers: 1, keep_bytes: 10 });
        assert_eq!(reports.counts(&group(), 0, &node(1)), (vec![7], vec![1]));
        assert_eq!(reports.counts(&group(), 0, &node(0)), (vec![7], vec![0]));
        assert_eq!(reports.next_check(|_| true, 5, NOW), Some((group(), node(2), 7)));
        reports.record(group(), node(0), 10, vec![7, 8, 9], NOW);
        assert_eq!(reports.next_check(|one| *one != node(2), 5, NOW), Some((group(), node(0), 9)));
        assert!(reports.expire(|_, one| *one == node(0), NOW.plus_ms(EXPIRY_MS)));
        assert_eq!(reports.totals(&group()), VolunteerTotals::default(), "a member is no volunteer");
        assert!(!reports.expire(|_, _| false, NOW.plus_ms(EXPIRY_MS + 1)));
    }

    #[test]
    fn many_or_large_reports_stay_within_the_limits_and_displace_no_checked_one() {
        for (senders, marks) in [(MAX_VOLUNTEERS + 10, 1), (MAX_MARKS / MAX_REPORTED + 10, MAX_REPORTED)] {
            let reports = VolunteerReports::default();
            reports.record(group(), node(0), 10, vec![7], NOW);
            reports.set_checked(&group(), node(0), true, NOW);
            for number in 1..senders {
                assert!(reports.record(group(), node(number), 10, vec![0; marks], NOW.plus_ms(1)));
            }
            let groups = reports.groups.read();
            let known = &groups[&group()].reports;
            assert!(known.len() <= MAX_VOLUNTEERS && known.contains_key(&node(0)));
            assert!(known.values().map(|report| report.marks.len()).sum::<usize>() <= MAX_MARKS);
        }
    }
}
