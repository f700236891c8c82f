//! Decides which versions of a video still matter.

use horahora_ledger::catalogue::is_same_length;
use horahora_protocol::Timestamp;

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
