//! The verdicts of all members on one subject, and which of them is in effect.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId, Timestamp,
    approval::{Ruling, Subject},
    group::{Group, Role},
};
use serde::{Deserialize, Serialize};

/// The latest verdict of each node in each role. A former admin must not undo as a member what it has decided as an admin.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Votes {
    pub(super) subject: Subject,
    votes: Vec<Vote>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Vote {
    pub(super) by: NodeId,
    /// The role with which its entry counts.
    pub(super) role: Role,
    pub(super) at: Timestamp,
    pub(super) ruling: Ruling,
    pub(super) reason: String,
}

impl Vote {
    fn order(&self) -> (Timestamp, NodeId, u8, &str) {
        (self.at, self.by, self.ruling as u8, &self.reason)
    }
}

impl Votes {
    pub(super) fn new(subject: Subject) -> Self {
        Self { subject, votes: Vec::new() }
    }

    pub(super) fn add(&mut self, vote: &Vote) {
        match self.votes.iter_mut().find(|known| (known.by, known.role) == (vote.by, vote.role)) {
            Some(known) if known.order() < vote.order() => known.clone_from(vote),
            Some(_) => {}
            None => self.votes.push(vote.clone()),
        }
    }

    pub(super) fn remove(&mut self, node: &NodeId) {
        self.votes.retain(|vote| vote.by != *node);
    }

    pub(super) fn latest_time(&self) -> Option<Timestamp> {
        self.votes.iter().map(|vote| vote.at).max()
    }

    /// The latest verdict that has not lapsed.
    pub(super) fn latest(&self, group: &Group) -> Option<&Vote> {
        self.counting(group, Role::Member).max_by_key(|vote| vote.order())
    }

    /// The latest verdict of the admins, if they govern the group and have not left the subject open.
    pub(super) fn of_admins(&self, group: &Group) -> Option<&Vote> {
        let latest = self.counting(group, Role::Admin).max_by_key(|vote| vote.order());
        latest.filter(|vote| group.is_governed() && vote.ruling != Ruling::Open)
    }

    /// The number of nodes that approve.
    pub(super) fn approvals(&self, group: &Group) -> usize {
        let mut latest = BTreeMap::<NodeId, &Vote>::new();
        for vote in self.counting(group, Role::Member) {
            let known = latest.entry(vote.by).or_insert(vote);
            *known = std::cmp::max_by_key(*known, vote, |vote| vote.order());
        }
        latest.extend(
            self.of_admins(group).filter(|vote| vote.ruling == Ruling::Approved).map(|vote| (vote.by, vote)),
        );
        latest.values().filter(|vote| vote.ruling == Ruling::Approved).count()
    }

    /// The verdicts that count with at least this role.
    pub(super) fn counting(&self, group: &Group, role: Role) -> impl Iterator<Item = &Vote> {
        self.votes.iter().filter(move |vote| group.verdict_role(&vote.by, vote.role) >= Some(role))
    }
}
