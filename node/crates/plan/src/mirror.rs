//! The rules of groups that mirror other groups. No result depends on the order in which entries arrive.

use horahora_protocol::Timestamp;
use serde::{Deserialize, Serialize};

use crate::MAX_OFFLINE_MS;

/// Number of failed attempts after which a mirror takes another version of a video. Their growing pauses add up to three days.
const ATTEMPTS_PER_VERSION: u32 = 18;

/// An entry that starts or ends a mirror or a consent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decision {
    pub at: Timestamp,
    pub choice: Choice,
    /// Whether its writer has the right to decide.
    pub is_entitled: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Choice {
    Allow,
    /// The copies are deleted.
    End,
    /// No further videos are copied, but the copies stay.
    Keep,
}

/// The facts about one copied capture.
#[derive(Debug, Clone, Copy, Default)]
pub struct FateFacts {
    /// Whether it was copied for a mirror instead of a request.
    pub is_mirrored: bool,
    /// Whether a holder made it only to add the site's news to another capture.
    pub is_continuation: bool,
    /// Whether the author has recalled the original.
    pub is_recalled: bool,
    pub is_withdrawn: bool,
    /// Whether the video has no original site.
    pub is_upload: bool,
    /// Whether the mirroring group has also requested the video.
    pub is_requested: bool,
    /// Whether a consent that it needs was revoked.
    pub is_revoked: bool,
    /// The end of its mirror.
    pub end: Option<Choice>,
}

/// The future of a copied capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    Mirrored,
    /// It is an ordinary capture of its group.
    Own,
    /// Every node deletes it.
    Recalled,
    /// The same, but the cause is in a private group and cannot be forwarded.
    Revoked,
    /// It leaves the group, and complete copies stay on their nodes.
    Withdrawn,
    /// It leaves the group, and only copies in use stay.
    Ended,
}

/// The time of the permission that is in force. `decisions` are in order. An end stops new copies whoever wrote it, because the
/// appointment of its admin may not have arrived yet.
#[must_use]
pub fn allowed_since(decisions: &[Decision]) -> Option<Timestamp> {
    let last = decisions.iter().rfind(|one| one.is_entitled || one.choice != Choice::Allow)?;
    (last.choice == Choice::Allow).then_some(last.at)
}

/// The end that applies to the copies which rest on the permission at `since`.
#[must_use]
pub fn end_after(decisions: &[Decision], since: Timestamp) -> Option<Choice> {
    let mut later = decisions.iter().filter(|one| one.is_entitled && one.at > since);
    later.find(|one| one.choice != Choice::Allow).map(|one| one.choice)
}

#[must_use]
pub fn fate(facts: FateFacts) -> Fate {
    match facts {
        FateFacts { is_recalled: true, .. } => Fate::Recalled,
        FateFacts { is_revoked: true, .. } => Fate::Revoked,
        // A group keeps what it requested.
        FateFacts { is_mirrored: false, is_continuation: false, .. } => Fate::Own,
        // An author who is alone in a group writes no recall, because it does not know of the mirror.
        FateFacts { is_withdrawn: true, is_upload: true, .. } => Fate::Recalled,
        FateFacts { end: Some(Choice::End), .. } => Fate::Ended,
        FateFacts { is_withdrawn: true, is_requested: false, .. } => Fate::Withdrawn,
        FateFacts { end: Some(Choice::Keep), .. } | FateFacts { is_mirrored: false, .. } => Fate::Own,
        FateFacts { .. } => Fate::Mirrored,
    }
}

/// Whether a mirror may copy anything but the latest revision of the shown capture. The same files lose nothing. Another
/// version stays for good, so it must not replace one whose holders are only off for the night. Connections cause further
/// attempts, so the age of the job counts too.
#[must_use]
pub fn may_substitute(has_same_files: bool, failed_attempts: u32, waited_ms: u64) -> bool {
    if has_same_files {
        failed_attempts > 0
    } else {
        failed_attempts >= ATTEMPTS_PER_VERSION && waited_ms >= MAX_OFFLINE_MS
    }
}

/// Whether a group that has taken over its source downloads a video that it could not copy. Another version has had its attempt
/// by then.
#[must_use]
pub fn may_download(failed_attempts: u32, waited_ms: u64) -> bool {
    may_substitute(false, failed_attempts.saturating_sub(1), waited_ms)
}

/// Whether a copy stays on its node after the end of its mirror. One from a private source would be beyond the reach of take-backs.
#[must_use]
pub fn outlasts_end(is_from_private: bool, is_in_use: bool) -> bool {
    is_in_use && !is_from_private
}

/// Whether a mirror hides a copy. Its source has no say over a video that the mirror's group has requested. The mark of an author
/// in a private source still applies, like a take-back.
#[must_use]
pub fn hides(is_objected: bool, is_marked_private: bool, is_requested: bool) -> bool {
    is_marked_private || (is_objected && !is_requested)
}

/// Whether the copy of another's video that has left its last group is only a leftover, and not a video of this household.
#[must_use]
pub fn is_leftover(is_pinned: bool, is_requested: bool) -> bool {
    !is_pinned && !is_requested
}

#[cfg(test)]
mod tests {
    use super::{
        Choice::{Allow, End, Keep},
        *,
    };

    fn history(steps: &[(Choice, bool)]) -> Vec<Decision> {
        let decision = |(at, &(choice, is_entitled))| Decision { at: Timestamp(at), choice, is_entitled };
        (1..).zip(steps).map(decision).collect()
    }

    #[test]
    fn only_admins_start_and_only_their_end_deletes() {
        // The entries, the permission in force, and the end of the copies from the first entry.
        let cases: [(&[(Choice, bool)], _, _); 7] = [
            (&[], None, None),
            (&[(Allow, false)], None, None),
            (&[(Allow, true), (Allow, false)], Some(1), None),
            (&[(Allow, true), (End, false)], None, None),
            (&[(Allow, true), (End, true)], None, Some(End)),
            (&[(Allow, true), (End, true), (Allow, true)], Some(3), Some(End)),
            (&[(Allow, true), (Keep, true), (Allow, true), (End, true)], None, Some(Keep)),
        ];
        for (steps, since, end) in cases {
            assert_eq!(allowed_since(&history(steps)), since.map(Timestamp), "{steps:?}");
            assert_eq!(end_after(&history(steps), Timestamp(1)), end, "{steps:?}");
        }
        assert_eq!(end_after(&history(&[(Allow, true), (End, true), (Allow, true)]), Timestamp(3)), None);
    }

    #[test]
    fn another_version_is_copied_much_later_than_an_earlier_revision() {
        assert!(!may_substitute(true, 0, MAX_OFFLINE_MS) && may_substitute(true, 1, 0));
        assert!(!may_substitute(false, ATTEMPTS_PER_VERSION - 1, MAX_OFFLINE_MS));
        assert!(!may_substitute(false, ATTEMPTS_PER_VERSION, MAX_OFFLINE_MS - 1));
        assert!(may_substitute(false, ATTEMPTS_PER_VERSION, MAX_OFFLINE_MS));
    }

    #[test]
    fn a_download_follows_the_attempt_at_another_version() {
        assert!(!may_download(0, u64::MAX) && !may_download(ATTEMPTS_PER_VERSION, MAX_OFFLINE_MS));
        assert!(!may_download(u32::MAX, MAX_OFFLINE_MS - 1));
        assert!(may_download(ATTEMPTS_PER_VERSION + 1, MAX_OFFLINE_MS));
    }

    #[test]
    fn a_continuation_leaves_with_its_original() {
        let continuation = FateFacts { is_continuation: true, ..FateFacts::default() };
        let withdrawn = FateFacts { is_withdrawn: true, ..continuation };
        assert_eq!(fate(continuation), Fate::Own);
        assert_eq!(fate(withdrawn), Fate::Withdrawn);
        assert_eq!(fate(FateFacts { is_requested: true, ..withdrawn }), Fate::Own);
    }

    #[test]
    fn take_backs_outlast_the_mirror() {
        let mirrored = FateFacts { is_mirrored: true, ..FateFacts::default() };
        let kept = FateFacts { end: Some(Keep), ..mirrored };
        let cases = [
            (mirrored, Fate::Mirrored),
            (kept, Fate::Own),
            (FateFacts { end: Some(End), ..mirrored }, Fate::Ended),
            (FateFacts { is_withdrawn: true, ..mirrored }, Fate::Withdrawn),
            (FateFacts { is_withdrawn: true, is_requested: true, ..mirrored }, Fate::Mirrored),
            (FateFacts { is_recalled: true, is_withdrawn: true, ..kept }, Fate::Recalled),
            (FateFacts { is_withdrawn: true, is_upload: true, ..kept }, Fate::Recalled),
            (FateFacts { is_revoked: true, ..kept }, Fate::Revoked),
            (FateFacts { is_withdrawn: true, ..FateFacts::default() }, Fate::Own),
            (FateFacts { is_recalled: true, ..FateFacts::default() }, Fate::Recalled),
        ];
        for (facts, expected) in cases {
            assert_eq!(fate(facts), expected, "{facts:?}");
        }
    }
}
