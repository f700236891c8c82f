//! The rules of copying, as functions of facts and time: which videos this node must store, and when a copy starts.

use horahora_protocol::Timestamp;
use horahora_storage::tables::{Code, JobRow, State};
use horahora_system::clock::DAY_MS;

/// Longest delay of a failed copy while a node with the video is connected.
const RETRY_MS: u64 = 3_600_000;
/// Delay before a job that ended without an error runs again. It bounds the work if a job cannot complete its copy.
const REPEAT_MS: u64 = 60_000;
/// Time for which new copies wait for an offline member. Others would otherwise repeat its queued copies every night.
const MAX_AWAITED_MS: u64 = DAY_MS;
/// Time in which members can connect to a node that had no connections. It starts again with each visit of a laptop, which may
/// have the last copy, so it must be short.
const RECONNECT_MS: u64 = 60_000;

/// Reason why a video is stored on this node or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Why {
    /// No group of this node requires copies of the video.
    NoPolicy,
    /// The video was deleted or taken down on this node.
    Deleted,
    /// This node has a complete copy.
    Here,
    /// This node archived, keeps or mirrors the video, but its copy is incomplete, damaged or outdated.
    Incomplete,
    /// Enough other nodes have a copy: their number, and the number wanted.
    Enough(usize, usize),
    /// Other nodes were chosen for the missing copies.
    Others,
    /// No member was chosen, although this node has space. It may share its storage with a holder.
    NoTaker,
    /// This node was chosen for a copy.
    Placed,
    /// This node has too little disk space for a copy.
    NoRoom,
    /// No available member has a copy to fetch.
    NoHolder,
}

/// State of a copy that this node must store and does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transfer {
    /// The copy needs a new job now.
    Due,
    /// The copy waits for its turn.
    Queued,
    Running,
    /// Another member copies the video first, so that its only source uploads less.
    Deferred,
    /// The last attempt failed, and the next one is not due yet.
    Failed,
    /// The node is paused, or in its quiet hours.
    Paused,
    /// No connected member has the missing data.
    NoSource,
    /// The disk, or the space for copies, is full.
    NoSpace,
}

/// The facts about a published video on this node.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct VideoFacts {
    /// Whether this node has a complete copy of every version.
    pub(super) is_stored: bool,
    /// Whether data is missing of a version that this node archived, keeps or mirrors.
    pub(super) lacks_kept_data: bool,
    pub(super) removal: Option<Removal>,
}

/// The way in which a video was removed from this node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Removal {
    TakenDown,
    /// The deletion relied on another copy. `is_needed` if that copy is about to leave, and no other member takes it.
    Deleted {
        is_needed: bool,
    },
}

/// The facts about the copies of a video in one group.
#[derive(Debug, Clone, Copy)]
pub(super) struct GroupFacts {
    /// Number of copies on available members that stay.
    pub(super) copies: usize,
    pub(super) wanted: usize,
    /// Size of one copy. It is 0 if no available member has one.
    pub(super) bytes: u64,
    /// Free space for copies on this node.
    pub(super) free_bytes: u64,
    /// Number of members that the placement chose for the missing copies.
    pub(super) chosen: usize,
    /// Whether this node is one of them.
    pub(super) is_chosen: bool,
}

/// The facts about a missing copy.
#[derive(Debug, Clone, Copy)]
pub(super) struct TransferFacts<'a> {
    pub(super) job: Option<&'a JobRow>,
    pub(super) is_paused: bool,
    pub(super) has_source: bool,
    /// Whether every source is sending data that comes before this copy.
    pub(super) is_source_busy: bool,
    /// Whether the missing data fits into the space for copies.
    pub(super) fits: bool,
}

/// The facts about another member.
#[derive(Debug, Clone, Copy)]
pub(super) struct MemberFacts {
    pub(super) is_connected: bool,
    /// Time since its last connection, without the downtime of this node. `None` if the member is unknown.
    pub(super) offline_ms: Option<u64>,
    /// Time for which the member has failed its storage checks.
    pub(super) failing_ms: Option<u64>,
}

/// The times for which the copies of a member still count.
#[derive(Debug, Clone, Copy)]
pub(super) struct Grace {
    pub(super) offline_ms: u64,
    pub(super) failure_ms: u64,
}

impl VideoFacts {
    /// Decides whether this node stores the video, given the decision of each of its groups.
    pub(super) fn decide(self, groups: &[Why]) -> Why {
        match self.removal {
            None if self.lacks_kept_data => Why::Incomplete,
            _ if self.is_stored => Why::Here,
            Some(Removal::Deleted { is_needed: true }) => Why::Placed,
            Some(_) => Why::Deleted,
            None if groups.contains(&Why::Placed) => Why::Placed,
            None => groups.iter().copied().rfind(|why| *why != Why::NoPolicy).unwrap_or(Why::NoPolicy),
        }
    }
}

impl GroupFacts {
    pub(super) fn decide(self) -> Why {
        match self {
            // A group without extra copies moves a video only when its holder leaves.
            Self { wanted: 1, chosen: 0, .. } => Why::NoPolicy,
            Self { copies, wanted, .. } if copies >= wanted => Why::Enough(copies, wanted),
            Self { bytes: 0, .. } => Why::NoHolder,
            Self { is_chosen: true, .. } => Why::Placed,
            Self { bytes, free_bytes, .. } if free_bytes <= bytes => Why::NoRoom,
            Self { chosen: 0, .. } => Why::NoTaker,
            Self { .. } => Why::Others,
        }
    }
}

impl TransferFacts<'_> {
    pub(super) fn decide(self, now: Timestamp) -> Transfer {
        match self.job.map(|job| (job.state, job.code, now.ms_since(job.updated))) {
            _ if self.is_paused => Transfer::Paused,
            _ if !self.has_source => Transfer::NoSource,
            Some((State::Running, ..)) => Transfer::Running,
            Some((State::Queued, ..)) => Transfer::Queued,
            Some((State::Waiting, Some(Code::DiskFull), _)) => Transfer::NoSpace,
            _ if !self.fits => Transfer::NoSpace,
            _ if self.is_source_busy => Transfer::Queued,
            Some((State::Done | State::Refused, _, ..REPEAT_MS)) => Transfer::Queued,
            None | Some((State::Done | State::Refused, ..) | (_, _, RETRY_MS..)) => Transfer::Due,
            Some(_) => Transfer::Failed,
        }
    }
}

impl MemberFacts {
    /// Whether the member's copies count for the placement. This node has had connections for `online_ms`. Before that its own
    /// network may have failed, so others get time to connect.
    pub(super) fn is_available(self, online_ms: u64, grace: Grace) -> bool {
        let is_excused = |ms| ms < grace.offline_ms || online_ms < grace.failure_ms.min(RECONNECT_MS);
        (self.is_connected || self.offline_ms.is_some_and(is_excused))
            && self.failing_ms.is_none_or(|ms| ms < grace.failure_ms)
    }

    /// Whether other members make the new copies that this one would be chosen for.
    pub(super) fn is_away(self) -> bool {
        !self.is_connected && self.offline_ms.is_none_or(|ms| ms >= MAX_AWAITED_MS)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::VideoId;
    use horahora_storage::tables::JobKey;

    use super::*;

    #[test]
    fn the_state_on_this_node_comes_before_the_groups() {
        use Why::{Deleted, Here, Incomplete, Others, Placed};
        let columns = [(false, false), (false, true), (true, false), (true, true)];
        for (removal, expected) in [
            (None, [Others, Incomplete, Here, Incomplete]),
            (Some(Removal::TakenDown), [Deleted, Deleted, Here, Here]),
            (Some(Removal::Deleted { is_needed: false }), [Deleted, Deleted, Here, Here]),
            (Some(Removal::Deleted { is_needed: true }), [Placed, Placed, Here, Here]),
        ] {
            let decide = |(is_stored, lacks_kept_data)| {
                VideoFacts { is_stored, lacks_kept_data, removal }.decide(&[Others])
            };
            assert_eq!(columns.map(decide), expected, "{removal:?}");
        }
    }

    #[test]
    fn one_group_is_enough_to_place_a_copy() {
        let decide = |groups: &[Why]| VideoFacts::default().decide(groups);
        assert_eq!(decide(&[]), Why::NoPolicy);
        assert_eq!(decide(&[Why::Placed, Why::Others]), Why::Placed);
        assert_eq!(decide(&[Why::NoRoom, Why::NoPolicy]), Why::NoRoom);
    }

    #[test]
    fn a_group_places_only_missing_copies_that_have_a_holder() {
        for (copies, wanted, bytes, free_bytes, chosen, is_chosen, expected) in [
            (1, 1, 5, 9, 0, false, Why::NoPolicy),
            (0, 1, 5, 9, 1, true, Why::Placed),
            (0, 1, 5, 9, 1, false, Why::Others),
            (2, 2, 5, 9, 0, false, Why::Enough(2, 2)),
            (3, 2, 5, 0, 0, false, Why::Enough(3, 2)),
            (0, 2, 0, 9, 0, false, Why::NoHolder),
            (1, 2, 5, 9, 1, true, Why::Placed),
            (1, 2, 5, 6, 1, false, Why::Others),
            (1, 2, 5, 6, 0, false, Why::NoTaker),
            (1, 2, 5, 5, 1, false, Why::NoRoom),
            (1, 2, 5, 0, 0, false, Why::NoRoom),
        ] {
            let facts = GroupFacts { copies, wanted, bytes, free_bytes, chosen, is_chosen };
            assert_eq!(facts.decide(), expected, "{facts:?}");
        }
    }

    #[test]
    fn every_missing_copy_has_a_job_an_obstacle_or_a_time() {
        use Transfer::{Due, Failed, NoSource, NoSpace, Paused, Queued, Running};
        let key = JobKey::Keep { video: VideoId::new("example", "a").unwrap() };
        let queued = JobRow::queued(key, None, String::new(), String::new(), Timestamp(0));
        let times = [REPEAT_MS - 1, REPEAT_MS, RETRY_MS - 1, RETRY_MS].map(Timestamp);
        for (state, code, by_time, without_space) in [
            (None, None, [Due; 4], NoSpace),
            (Some(State::Queued), None, [Queued; 4], Queued),
            (Some(State::Running), None, [Running; 4], Running),
            (Some(State::Waiting), Some(Code::DiskFull), [NoSpace; 4], NoSpace),
            (Some(State::Waiting), Some(Code::NoHolder), [Failed, Failed, Failed, Due], NoSpace),
            (Some(State::Failed), Some(Code::Damaged), [Failed, Failed, Failed, Due], NoSpace),
            (Some(State::NeedsOperator), Some(Code::LocalIo), [Failed, Failed, Failed, Due], NoSpace),
            (Some(State::Gone), Some(Code::Gone), [Failed, Failed, Failed, Due], NoSpace),
            (Some(State::Done), None, [Queued, Due, Due, Due], NoSpace),
            (Some(State::Refused), None, [Queued, Due, Due, Due], NoSpace),
        ] {
            let job = state.map(|state| JobRow { state, code, ..queued.clone() });
            let ready = TransferFacts {
                job: job.as_ref(),
                is_paused: false,
                has_source: true,
                is_source_busy: false,
                fits: true,
            };
            let behind =
                by_time.map(|transfer| if matches!(transfer, Due | Failed) { Queued } else { transfer });
            for (facts, expected) in [
                (ready, by_time),
                (TransferFacts { is_source_busy: true, ..ready }, behind),
                (TransferFacts { fits: false, ..ready }, [without_space; 4]),
                (TransferFacts { has_source: false, ..ready }, [NoSource; 4]),
                (TransferFacts { is_paused: true, ..ready }, [Paused; 4]),
            ] {
                assert_eq!(times.map(|now| facts.decide(now)), expected, "{facts:?}");
            }
        }
    }

    #[test]
    fn a_member_counts_until_its_absence_or_failure_outlasts_the_grace_time() {
        let grace = Grace { offline_ms: 100, failure_ms: 10 };
        for (is_connected, offline_ms, failing_ms, online_ms, expected) in [
            (true, None, None, 10, true),
            (true, None, Some(9), 10, true),
            (true, None, Some(10), 0, false),
            (false, None, None, 0, false),
            (false, Some(99), None, 10, true),
            (false, Some(99), Some(10), 10, false),
            (false, Some(100), None, 10, false),
            (false, Some(500), None, 9, true),
        ] {
            let facts = MemberFacts { is_connected, offline_ms, failing_ms };
            assert_eq!(facts.is_available(online_ms, grace), expected, "{facts:?}");
        }
    }

    #[test]
    fn a_short_visit_is_enough_to_replace_the_copies_of_a_vanished_member() {
        let grace = Grace { offline_ms: 3 * DAY_MS, failure_ms: 3_600_000 };
        let vanished = MemberFacts { is_connected: false, offline_ms: Some(5 * DAY_MS), failing_ms: None };
        assert_eq!([59_000, 60_000].map(|online_ms| vanished.is_available(online_ms, grace)), [true, false]);
    }

    #[test]
    fn new_copies_wait_for_a_night_but_not_for_a_weekend() {
        for (is_connected, hours, expected) in [(false, 16, false), (false, 24, true), (true, 24, false)] {
            let facts = MemberFacts { is_connected, offline_ms: Some(hours * 3_600_000), failing_ms: None };
            assert_eq!(facts.is_away(), expected, "{facts:?}");
        }
    }
}
