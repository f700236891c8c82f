//! The numbers that show how complete the archive of a list is.

use horahora_protocol::group::GroupId;
use horahora_storage::tables::{Code, Failure, State, VideoRow};
use serde::Serialize;

use crate::safety::{Assessment, SafetyState};

/// The videos of a list. `on_site + gone` and `archived + waiting + missing` are both the total of those that are not left out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Completeness {
    pub on_site: u64,
    pub gone: u64,
    /// The group has a complete copy.
    pub archived: u64,
    /// Those of the archived videos that have enough copies.
    pub safe: u64,
    pub waiting: u64,
    /// Not archived and not planned, shorter than announced, or counted but not listed by the site.
    pub missing: u64,
    /// Excluded by the options of the request, rejected or deleted.
    pub left_out: u64,
    /// Size of all wanted copies of the archived and the waiting videos.
    pub needed_bytes: u64,
    /// Space that the members give to the whole group.
    pub offered_bytes: u64,
}

/// The place of one video in the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standing {
    Archived,
    Waiting,
    Missing,
    LeftOut,
}

impl Completeness {
    /// Counts a video. Only copies in `shared` count, if that is given, because its members get no others.
    pub(super) fn add(
        &mut self,
        video: &VideoRow,
        assessment: Option<&Assessment>,
        shared: Option<GroupId>,
        is_short: bool,
    ) {
        let mut versions: Vec<_> = assessment.iter().flat_map(|found| &found.versions).collect();
        versions.retain(|copies| shared.is_none_or(|group| copies.version.groups.contains(&group)));
        let has_copy = versions.iter().any(|copies| copies.has_copy());
        let is_deleted = assessment.is_some_and(|found| found.is_deleted);
        match standing(video.state, video.code, has_copy, is_deleted) {
            Standing::Archived if is_short => self.missing += 1,
            Standing::Archived => {
                self.archived += 1;
                self.safe += u64::from(versions.iter().all(|copies| copies.state() == SafetyState::Safe));
                for copies in versions {
                    let bytes = copies.version.bytes.saturating_mul(copies.basis.wanted as u64);
                    self.needed_bytes = self.needed_bytes.saturating_add(bytes);
                }
            }
            Standing::Waiting => self.waiting += 1,
            Standing::Missing => self.missing += 1,
            Standing::LeftOut => {
                self.left_out += 1;
                return;
            }
        }
        if is_gone(video) {
            self.gone += 1;
        } else {
            self.on_site += 1;
        }
    }

    /// Counts videos without a row: the site has not listed them, or they left the group together with their captures.
    pub(super) fn add_missing(&mut self, videos: u64) {
        self.on_site += videos;
        self.missing += videos;
    }
}

/// The mark of a video can also mean that its site has closed it to the public.
fn is_gone(video: &VideoRow) -> bool {
    let failure = video.code.zip(video.reason.as_deref());
    let is_for_members = || failure.is_some_and(|(code, reason)| Failure::new(code, reason).is_for_members());
    video.state == State::Gone || (video.gone.is_some() && !is_for_members())
}

fn standing(state: State, code: Option<Code>, has_copy: bool, is_deleted: bool) -> Standing {
    let is_unwanted = code.is_some_and(Code::is_left_out);
    match state {
        _ if has_copy => Standing::Archived,
        _ if is_deleted || is_unwanted => Standing::LeftOut,
        // A video that is done for another group is still to come for this one.
        State::Queued | State::Running | State::Waiting | State::Done => Standing::Waiting,
        State::NeedsOperator | State::Failed | State::Gone | State::Refused => Standing::Missing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_copy_makes_a_video_archived() {
        for (state, code, has_copy, is_deleted, expected) in [
            (State::Done, None, true, false, Standing::Archived),
            (State::Running, None, true, false, Standing::Archived),
            (State::Done, None, false, false, Standing::Waiting),
            (State::Done, None, false, true, Standing::LeftOut),
            (State::Waiting, Some(Code::Paused), false, false, Standing::Waiting),
            (State::Gone, Some(Code::Gone), false, false, Standing::Missing),
            (State::NeedsOperator, Some(Code::Withdrawn), false, false, Standing::Missing),
            (State::Refused, Some(Code::Parts), false, false, Standing::LeftOut),
        ] {
            assert_eq!(standing(state, code, has_copy, is_deleted), expected, "{state:?} {code:?}");
        }
    }
}
