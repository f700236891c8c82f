//! The stored verdicts and blocks of all members on one subject in one step.

use horahora_protocol::{
    NodeId, Timestamp,
    approval::{Reach, Ruling, Step, Subject},
    belonging,
    entry::{Body, Entry},
    group::{Group, Role},
};
use serde::{Deserialize, Serialize};

use super::history::Appointments;

/// Number of a node's latest votes on one subject that are kept. Earlier ones only show since when a decision stands.
const MAX_PER_NODE: usize = 16;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Votes {
    pub(super) subject: Subject,
    votes: Vec<Vote>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Vote {
    by: NodeId,
    /// The role with which its entry counts.
    role: Role,
    at: Timestamp,
    ruling: Ruling,
    reason: String,
    #[serde(default)]
    reach: Reach,
    #[serde(default)]
    covers_earlier: bool,
    /// A block of a video has the effect of an admin's rejection, but moderators may not undo it.
    #[serde(default)]
    is_block: bool,
}

/// The step and the subjects of a verdict or a block.
pub fn subjects_of(body: &Body) -> (Step, &[Subject]) {
    match body {
        Body::Verdict(verdict) => (verdict.step, &verdict.subjects),
        Body::Block(block) => (Step::Fetch, &block.subjects),
        _ => (Step::Fetch, &[]),
    }
}

impl Vote {
    /// The vote in a verdict or a block.
    pub(super) fn of(entry: &Entry, role: Role, body: &Body) -> Option<Self> {
        let (ruling, reason, reach, covers_earlier) = match body {
            Body::Verdict(verdict) => (verdict.ruling, &verdict.reason, Reach::Everywhere, false),
            Body::Block(block) => (Ruling::Refused, &block.reason, block.reach, block.covers_earlier),
            _ => return None,
        };
        Some(Self {
            by: entry.node,
            role,
            at: entry.at,
            ruling,
            reason: reason.clone(),
            reach,
            covers_earlier,
            is_block: matches!(body, Body::Block(_)),
        })
    }
}

impl Votes {
    pub(super) fn new(subject: Subject) -> Self {
        Self { subject, votes: Vec::new() }
    }

    pub(super) fn add(&mut self, vote: &Vote) {
        // An entry is applied again when its writer gets a higher role.
        self.votes.retain(|known| Vote { role: vote.role, ..known.clone() } != *vote);
        self.votes.push(vote.clone());
        let own = || {
            self.votes.iter().enumerate().filter(|(_, known)| (known.by, known.role) == (vote.by, vote.role))
        };
        if own().count() > MAX_PER_NODE
            && let Some((oldest, _)) = own().min_by_key(|(_, known)| (known.at, known.ruling as u8))
        {
            self.votes.remove(oldest);
        }
    }

    pub(super) fn remove(&mut self, node: &NodeId) {
        self.votes.retain(|vote| vote.by != *node);
    }

    /// Whether a rejection was written as a block, or a block has repeated it.
    pub(super) fn has_block(&self, rejection: &belonging::Vote) -> bool {
        self.votes.iter().any(|vote| vote.is_block && (vote.at, vote.by) >= (rejection.at, rejection.by))
    }

    pub(super) fn latest_time(&self) -> Option<Timestamp> {
        self.votes.iter().map(|vote| vote.at).max()
    }

    /// The votes that have not lapsed with the role of their writer. Those from before an appointment stay a member's, because a
    /// promotion must neither lift a block nor hide a video.
    pub(super) fn counting(
        self,
        group: &Group,
        appointments: &Appointments,
        step: Step,
    ) -> impl Iterator<Item = belonging::Vote> {
        self.votes.into_iter().filter_map(
            move |Vote { by, role, at, ruling, reason, reach, covers_earlier, .. }| {
                let is_before_appointment = appointments.get(&by).is_some_and(|since| at < *since);
                let role = if is_before_appointment { role.min(Role::Member) } else { role };
                let (is_admin, subject) =
                    (group.verdict_role(&by, role)? == Role::Admin, self.subject.clone());
                Some(belonging::Vote {
                    subject,
                    step,
                    by,
                    is_admin,
                    at,
                    ruling,
                    reason,
                    reach,
                    covers_earlier,
                })
            },
        )
    }
}
