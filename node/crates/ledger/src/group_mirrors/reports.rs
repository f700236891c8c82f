//! The progress that mirrors report to this member of their source. Anybody can send a report, so reports are limited, stay in
//! memory, and are only shown.

use std::collections::BTreeMap;

use horahora_protocol::{Timestamp, group::GroupId, group_mirror::MirrorReport};
use horahora_system::clock::DAY_MS;
use parking_lot::Mutex;

/// Maximum number of reported mirrors of a group.
const MAX_MIRRORS: usize = 32;
/// Time after which a report that was not repeated is no longer shown.
const EXPIRY_MS: u64 = 3 * DAY_MS;

/// The reports for each source, the oldest first.
#[derive(Debug, Default)]
pub struct MirrorReports(Mutex<BTreeMap<GroupId, Vec<(Timestamp, MirrorReport)>>>);

impl MirrorReports {
    /// Replaces the report about a mirror. Returns whether it differs from the last one.
    pub fn record(&self, source: GroupId, report: MirrorReport, now: Timestamp) -> bool {
        let mut all = self.0.lock();
        let known = all.entry(source).or_default();
        let is_new = known.iter().all(|(_, other)| *other != report);
        known.retain(|(_, other)| other.mirror != report.mirror);
        known.extend(report.progress.is_some().then_some((now, report)));
        if known.len() > MAX_MIRRORS {
            known.remove(0);
        }
        is_new
    }

    /// The current reports, in a stable order.
    #[must_use]
    pub fn of(&self, source: &GroupId, now: Timestamp) -> Vec<MirrorReport> {
        let mut known = self.0.lock().get(source).cloned().unwrap_or_default();
        known.retain(|(at, _)| now.ms_since(*at) <= EXPIRY_MS);
        known.sort_by_key(|(_, report)| report.mirror);
        known.into_iter().map(|(_, report)| report).collect()
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec, group_mirror::Progress};

    use super::*;

    #[test]
    fn reports_are_limited_and_end_or_expire() {
        let (reports, now) = (MirrorReports::default(), Timestamp(1));
        let id = |number: usize| Cid::of(Codec::DagCbor, &number.to_be_bytes());
        let report = |number, progress| MirrorReport { mirror: id(number), name: None, progress };
        for number in 0..=MAX_MIRRORS {
            assert!(reports.record(id(0), report(number, Some(Progress::default())), now));
        }
        assert!(!reports.record(id(0), report(1, Some(Progress::default())), now));
        assert_eq!(reports.of(&id(0), now).len(), MAX_MIRRORS);
        reports.record(id(0), report(1, None), now);
        assert_eq!(reports.of(&id(0), now.plus_ms(EXPIRY_MS)).len(), MAX_MIRRORS - 1);
        assert!(reports.of(&id(0), now.plus_ms(EXPIRY_MS + 1)).is_empty());
    }
}
