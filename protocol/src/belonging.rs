//! Decides whether a video belongs in a group. Downloading, copying, counting and showing all ask [`belonging`].
//!
//! Each verdict is judged by the rules of its own time, and each video by the mildest rules since it entered the group. So a
//! change of the rules neither shows a rejected video nor hides an approved one.

use std::{cmp::Reverse, collections::BTreeMap};

use crate::{
    approval::{Approve, Reach, Ruling, Step, Subject},
    id::NodeId,
    time::Timestamp,
};

/// The time of a video that is still to enter the group.
const FUTURE: Timestamp = Timestamp(u64::MAX);

/// The rules of a group from one change to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    /// The time of the change.
    pub since: Timestamp,
    /// The videos that need approval before their download.
    pub approve: Approve,
    /// The videos that need approval before they are shown.
    pub show: Approve,
    /// The number of members that must approve.
    pub needed: usize,
    /// Whether the admins govern.
    pub is_governed: bool,
}

/// All periods of a group, the earliest first. Before them, [`Period::FIRST`] applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct History(pub Vec<Period>);

/// A verdict or a block about the video, its creator or one of its tags on the site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Vote {
    /// The video, the creator or the tag.
    pub subject: Subject,
    /// The step for which it was written. A rejection applies to both.
    pub step: Step,
    /// The writer.
    pub by: NodeId,
    /// Whether it counts as that of an admin.
    pub is_admin: bool,
    /// The signed time.
    pub at: Timestamp,
    /// The decision.
    pub ruling: Ruling,
    /// The writer's reason.
    pub reason: String,
    /// The nodes that a rejection binds.
    pub reach: Reach,
    /// Whether the rejection of a creator or a tag also covers the videos that the group had before.
    pub covers_earlier: bool,
}

/// The facts about one video in one group.
#[derive(Debug, Clone, Default)]
pub struct Case {
    /// All votes that count, in any order.
    pub votes: Vec<Vote>,
    /// The signed time of its first capture in the group.
    pub entered: Option<Timestamp>,
    /// The time since which the group has or has approved another video of its creator.
    pub creator_fetched: Option<Timestamp>,
    /// The time since which the group shows another video of its creator.
    pub creator_shown: Option<Timestamp>,
}

/// The state of a video in one step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Belonging {
    /// It may be downloaded or shown.
    Belongs {
        /// The time since which it needs no further approval.
        since: Timestamp,
    },
    /// It needs more approvals.
    Waits {
        /// The number that it has.
        approvals: usize,
    },
    /// This vote rejects it.
    Rejected(Vote),
}

/// Whether a group downloads a video, or shows it.
#[must_use]
pub fn belonging(history: &History, case: &Case, step: Step) -> Belonging {
    let mut judgement = Judgement { history, case, votes: Vec::new() };
    for vote in in_order(&case.votes) {
        if vote.ruling != Ruling::Refused || judgement.is_covered_by(vote, step) {
            judgement.votes.push(vote);
        }
    }
    judgement.result(step)
}

/// The one of the votes on a subject that is in effect. They must be of one step.
#[must_use]
pub fn decision(history: &History, votes: &[Vote]) -> Option<Vote> {
    let judgement = Judgement { history, case: &Case::default(), votes: in_order(votes) };
    let is_rejection = |vote: &Vote| vote.ruling == Ruling::Refused;
    let latest = judgement.decisions().into_iter().max_by_key(|vote| vote.order())?;
    let rejections =
        judgement.decisions().into_iter().filter(|vote| is_rejection(latest) && is_rejection(vote));
    Some(rejections.max_by_key(|vote| (vote.reach, vote.order())).unwrap_or(latest).clone())
}

/// The number of nodes that approve a subject. The votes must be of one step.
#[must_use]
pub fn approvals(votes: &[Vote]) -> usize {
    approving(in_order(votes).into_iter()).len()
}

impl Period {
    /// The rules of a group that has set none.
    pub const FIRST: Self = Self {
        since: Timestamp(0),
        approve: Approve::Never,
        show: Approve::Never,
        needed: 1,
        is_governed: false,
    };

    /// The videos that need approval for a step.
    #[must_use]
    pub fn rule(&self, step: Step) -> Approve {
        match step {
            Step::Fetch => self.approve,
            Step::Show => self.show,
        }
    }
}

impl History {
    /// The period in which a time lies.
    #[must_use]
    pub fn at(&self, time: Timestamp) -> Period {
        self.0.iter().rfind(|period| period.since <= time).copied().unwrap_or(Period::FIRST)
    }

    /// The present period.
    #[must_use]
    pub fn current(&self) -> Period {
        self.at(FUTURE)
    }

    /// The earliest time from `start` on at which the rules are as `is_wanted` demands.
    fn first(&self, start: Timestamp, is_wanted: impl Fn(&Period) -> bool) -> Option<Timestamp> {
        let later = self.0.iter().map(|period| period.since).filter(|since| *since > start);
        std::iter::once(start).chain(later).find(|time| is_wanted(&self.at(*time)))
    }
}

impl Vote {
    fn order(&self) -> (Timestamp, NodeId, u8, Reach, bool, &str) {
        (self.at, self.by, self.ruling as u8, self.reach, self.covers_earlier, &self.reason)
    }

    fn is_about_video(&self) -> bool {
        matches!(self.subject, Subject::Video(_))
    }

    /// A video is narrower than its creator, and a creator is narrower than a tag.
    fn width(&self) -> u8 {
        match self.subject {
            Subject::Video(_) => 0,
            Subject::Creator { .. } => 1,
            Subject::Tag(_) => 2,
        }
    }
}

/// A case with those of its votes that concern the video, the earliest first.
struct Judgement<'a> {
    history: &'a History,
    case: &'a Case,
    votes: Vec<&'a Vote>,
}

impl<'a> Judgement<'a> {
    /// Whether a rejection that follows the votes so far concerns the video.
    fn is_covered_by(&self, rejection: &Vote, step: Step) -> bool {
        let Some(entered) = self.case.entered.filter(|entered| *entered < rejection.at) else { return true };
        let is_of_review = rejection.step == Step::Show && self.history.at(entered).show != Approve::Never;
        if rejection.is_admin && (rejection.is_about_video() || rejection.covers_earlier || is_of_review) {
            return true;
        }
        let is_shown =
            || matches!(self.result(Step::Show), Belonging::Belongs { since } if since <= rejection.at);
        match (rejection.is_about_video(), step) {
            (true, Step::Fetch) => true,
            (true, Step::Show) => !is_shown(),
            (false, _) => is_of_review && !is_shown(),
        }
    }

    fn result(&self, step: Step) -> Belonging {
        let decisions = self.decisions();
        let approvals = || decisions.iter().filter(|vote| vote.ruling == Ruling::Approved);
        let rejections = decisions.iter().filter(|vote| {
            vote.ruling == Ruling::Refused && !approvals().any(|approval| self.is_exception(approval, vote))
        });
        if let Some(rejection) =
            rejections.max_by_key(|vote| (vote.reach, Reverse(vote.width()), vote.order()))
        {
            return Belonging::Rejected((*rejection).clone());
        }
        let start = self.case.entered.unwrap_or(FUTURE);
        let is_rule = |rule: Approve| move |period: &Period| period.rule(step) == rule;
        let known = match step {
            Step::Fetch => self.case.creator_fetched,
            Step::Show => self.case.creator_shown,
        };
        let free = [
            self.case.entered.filter(|_| step == Step::Fetch),
            self.history.first(start, is_rule(Approve::Never)),
            known.and_then(|known| self.history.first(start.max(known), is_rule(Approve::NewCreators))),
        ];
        let of_step = || approvals().filter(|vote| vote.step == step);
        let approved = of_step().map(|vote| self.complete_since(vote));
        match free.into_iter().chain(approved).flatten().min() {
            Some(since) => Belonging::Belongs { since },
            None => Belonging::Waits {
                approvals: of_step().map(|vote| self.approval_times(vote).len()).max().unwrap_or(0),
            },
        }
    }

    /// The latest vote on each subject in each step, without those of members that the admins overrule. An admin's
    /// rejection stays beside a later one with a shorter reach, because blocking again must not show a video on any node.
    fn decisions(&self) -> Vec<&'a Vote> {
        let latest = |counts: &dyn Fn(&Vote) -> bool| -> Vec<&'a Vote> {
            let votes = self.votes.iter().filter(|vote| counts(vote));
            BTreeMap::from_iter(votes.map(|vote| ((vote.step, &vote.subject), *vote))).into_values().collect()
        };
        let of_admins = latest(&|vote| vote.is_admin);
        let counts = |vote: &Vote| {
            let period = self.history.at(vote.at);
            let is_unasked = period.is_governed && period.rule(vote.step) == Approve::Never;
            let overrules = |admin: &&Vote| {
                admin.step == vote.step && admin.ruling != Ruling::Open && self.outranks(admin, vote)
            };
            vote.is_admin || !(is_unasked || of_admins.iter().any(overrules))
        };
        let mut decisions = latest(&counts);
        for last in decisions.clone().into_iter().filter(|vote| vote.reach == Reach::Group) {
            let wider = self
                .votes
                .iter()
                .copied()
                .rev()
                .filter(|vote| (vote.step, &vote.subject) == (last.step, &last.subject) && counts(vote))
                .take_while(|vote| vote.ruling == Ruling::Refused)
                .find(|vote| vote.is_admin && vote.reach == Reach::Everywhere);
            decisions.extend(wider);
        }
        decisions
    }

    /// Whether the admins governed when the later of the two votes was written, and only the first is theirs.
    fn outranks(&self, vote: &Vote, other: &Vote) -> bool {
        vote.is_admin && !other.is_admin && self.history.at(vote.at.max(other.at)).is_governed
    }

    /// Whether an approval exempts the video from the rejection of a wider subject.
    fn is_exception(&self, approval: &Vote, rejection: &Vote) -> bool {
        // Somebody has watched a video that is approved in a review, but not one that is approved for its download.
        let is_informed =
            approval.step == rejection.step || (approval.step == Step::Show && approval.is_about_video());
        // A lower number that is set later must not show a rejected video.
        let was_enough = || {
            let mut times = self.approval_times(approval).into_iter().zip(1..);
            times.any(|(at, count)| self.history.at(at).needed <= count)
        };
        approval.width() < rejection.width()
            && is_informed
            && (!rejection.covers_earlier || approval.at >= rejection.at)
            && !self.outranks(rejection, approval)
            && (approval.is_admin || was_enough())
    }

    /// The time at which a subject first had as many approvals as the rules then demanded.
    fn complete_since(&self, approval: &Vote) -> Option<Timestamp> {
        let times = self.approval_times(approval).into_iter().zip(1..);
        times.filter_map(|(at, count)| self.history.first(at, |period| period.needed <= count)).min()
    }

    /// The times since which nodes approve the subject of an approval, the earliest first.
    fn approval_times(&self, approval: &Vote) -> Vec<Timestamp> {
        let is_same = |vote: &&Vote| (vote.step, &vote.subject) == (approval.step, &approval.subject);
        let mut since = approving(self.votes.iter().copied().filter(is_same));
        // A former admin cannot undo as a member what it has decided as an admin.
        since.entry(approval.by).or_insert(approval.at);
        let mut times: Vec<_> = since.into_values().collect();
        times.sort_unstable();
        times
    }
}

fn in_order(votes: &[Vote]) -> Vec<&Vote> {
    let mut all: Vec<_> = votes.iter().collect();
    all.sort_by_key(|vote| vote.order());
    all
}

/// The nodes whose latest vote approves, each with the time since which it does.
fn approving<'a>(in_order: impl Iterator<Item = &'a Vote>) -> BTreeMap<NodeId, Timestamp> {
    let mut since = BTreeMap::new();
    for vote in in_order {
        match vote.ruling {
            Ruling::Approved => _ = since.entry(vote.by).or_insert(vote.at),
            Ruling::Refused | Ruling::Open => _ = since.remove(&vote.by),
        }
    }
    since
}

#[cfg(test)]
mod tests;
