//! The rules of safety, as functions of plain facts.

use horahora_ledger::catalogue::is_same_length;
use horahora_protocol::Timestamp;

use super::{MAX_OFFLINE_MS, SafetyState};

/// One copy is never safe, whatever a group wants.
const MIN_COPIES: usize = 2;

/// Another node that has reported copies in a group.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reporter {
    pub is_member: bool,
    /// False once this node gets no reports any more, as after it has left a private group or was removed.
    pub is_reporting: bool,
    /// Time since which it fails storage checks.
    pub failing_since: Option<Timestamp>,
    /// Time for which it has been offline, without the downtime of this node.
    pub offline_ms: Option<u64>,
}

/// One version of a video.
#[derive(Debug, Clone, Copy)]
pub(super) struct VersionFacts {
    pub fate: Fate,
    pub fetched_at: Timestamp,
    pub duration_ms: u64,
    /// Whether its author has a conflicting history.
    pub is_disputed: bool,
    pub is_playable: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Stored,
    Lost,
    /// It is lost, and an admin has accepted that.
    GivenUp,
}

/// Whether the copies of another node count. It has `repair_ms` to pass its storage checks again.
pub(super) fn counts(node: Reporter, repair_ms: u64, now: Timestamp) -> bool {
    node.is_member
        && node.is_reporting
        && node.failing_since.is_none_or(|since| now.ms_since(since) < repair_ms)
        && node.offline_ms.is_none_or(|ms| ms < MAX_OFFLINE_MS)
}

/// Number of copies that make a version safe, if its groups want these numbers besides the first one.
pub(super) fn wanted(extra_copies: &[u32]) -> usize {
    extra_copies.iter().map(|extra| *extra as usize + 1).fold(MIN_COPIES, usize::max)
}

pub(super) fn state(copies: usize, wanted: usize, on_site: bool) -> SafetyState {
    match copies {
        0 => SafetyState::Lost,
        1 if !on_site => SafetyState::LastCopy,
        copies if copies < wanted => SafetyState::TooFew,
        _ => SafetyState::Safe,
    }
}

/// Whether a version without copies no longer matters, because a later download of the same length has replaced it. Sites do not
/// always send the same bytes. A destroyed file keeps the length in its header, so it must also play.
pub(super) fn is_obsolete(one: &VersionFacts, all: &[VersionFacts]) -> bool {
    let replaces = |other: &VersionFacts| {
        let is_successor =
            other.fetched_at > one.fetched_at && is_same_length(other.duration_ms, one.duration_ms);
        match other.fate {
            Fate::Stored => is_successor || one.is_disputed,
            Fate::GivenUp => is_successor,
            Fate::Lost => false,
        }
    };
    one.fate != Fate::Stored && all.iter().filter(|other| other.is_playable || !one.is_playable).any(replaces)
}

/// Whether a video counts as deleted on purpose instead of lost.
pub(super) fn is_deleted(fates: &[Fate]) -> bool {
    fates.contains(&Fate::GivenUp) && !fates.contains(&Fate::Lost)
}

#[cfg(test)]
mod tests {
    use super::{
        Fate::{GivenUp, Lost, Stored},
        *,
    };

    #[test]
    fn copies_count_on_members_that_report_and_were_recently_well() {
        let (now, repair_ms) = (Timestamp(2 * MAX_OFFLINE_MS), 1_000);
        let ages = |limit| [(None, true), (Some(limit - 1), true), (Some(limit), false)];
        let since = |age: Option<u64>| age.map(|ms| Timestamp(now.0 - ms));
        for (is_member, is_reporting) in [(true, true), (true, false), (false, true), (false, false)] {
            for (failing, is_excused) in ages(repair_ms) {
                for (offline, is_recent) in ages(MAX_OFFLINE_MS) {
                    let node = Reporter {
                        is_member,
                        is_reporting,
                        failing_since: since(failing),
                        offline_ms: offline,
                    };
                    let expected = [is_member, is_reporting, is_excused, is_recent] == [true; 4];
                    assert_eq!(counts(node, repair_ms, now), expected, "{node:?}");
                }
            }
        }
    }

    #[test]
    fn the_state_follows_from_copies_rules_and_site() {
        for (extra, on_site, expected) in [
            (&[][..], true, ["lost", "too-few", "safe", "safe"]),
            (&[0], false, ["lost", "last-copy", "safe", "safe"]),
            (&[1], true, ["lost", "too-few", "safe", "safe"]),
            (&[2, 1], true, ["lost", "too-few", "too-few", "safe"]),
            (&[0, 2], false, ["lost", "last-copy", "too-few", "safe"]),
        ] {
            assert_eq!([0, 1, 2, 3].map(|copies| state(copies, wanted(extra), on_site).name()), expected);
        }
    }

    #[test]
    fn only_a_later_version_of_the_same_length_replaces_a_lost_one() {
        let version = |fate, at, duration_ms, is_disputed| VersionFacts {
            fate,
            fetched_at: Timestamp(at),
            duration_ms,
            is_disputed,
            is_playable: true,
        };
        // The other version is stored, given up or lost.
        for (at, duration_ms, is_disputed, expected) in [
            (6, 9_000, false, [true, true, false]),
            (5, 9_000, false, [false; 3]),
            (4, 9_000, false, [false; 3]),
            (6, 5_000, false, [false; 3]),
            (4, 5_000, true, [true, false, false]),
        ] {
            for (fate, expected) in [(Lost, expected), (GivenUp, expected), (Stored, [false; 3])] {
                let one = version(fate, 5, 9_000, is_disputed);
                let found = [Stored, GivenUp, Lost]
                    .map(|other| is_obsolete(&one, &[one, version(other, at, duration_ms, false)]));
                assert_eq!(found, expected, "{one:?} {at} {duration_ms}");
            }
        }
    }

    #[test]
    fn a_version_that_does_not_play_replaces_none_that_did() {
        let version = |fate, at, is_playable| VersionFacts {
            fate,
            fetched_at: Timestamp(at),
            duration_ms: 9_000,
            is_disputed: false,
            is_playable,
        };
        for (was_playable, expected) in [(true, false), (false, true)] {
            let lost = version(Lost, 5, was_playable);
            assert_eq!(is_obsolete(&lost, &[lost, version(Stored, 6, false)]), expected);
        }
    }

    #[test]
    fn one_loss_without_consent_makes_a_video_lost() {
        let with = |first| [Stored, GivenUp, Lost].map(|second| is_deleted(&[first, second]));
        assert_eq!(
            [Stored, GivenUp, Lost].map(with),
            [[false, true, false], [true, true, false], [false; 3]]
        );
    }
}
