//! The space that this node has to free, and the copies that provide it.

use std::collections::BTreeMap;

use horahora_protocol::group::GroupId;

use crate::{Kind, Release};

/// Maximum number of copies that stand in for those whose proofs fail.
const MAX_RESERVES: usize = 1_000;

/// Bytes to free under one limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Need {
    /// For new videos and copies. No needed copy gives way to these.
    pub wanted: u64,
    /// Bytes beyond the limit. Needed copies move to other members.
    pub excess: u64,
}

/// The state of the limits that apply to the node as a whole, in bytes.
#[derive(Debug, Clone, Copy, Default)]
pub struct NodeLimits {
    /// Stored videos beyond `mirror_gb`.
    pub beyond_quota: u64,
    /// Size of the data folder beyond `total_gb`.
    pub beyond_total: u64,
    /// Free space on the disk of the videos.
    pub free: u64,
    pub keep_free: u64,
}

impl NodeLimits {
    /// The node's [`Need::excess`].
    #[must_use]
    pub fn excess(self) -> u64 {
        self.beyond_quota.max(self.disk_excess())
    }

    /// The same without `mirror_gb`. The reserve counts, because the database and other programs keep writing after the copies have
    /// filled the disk.
    #[must_use]
    pub fn disk_excess(self) -> u64 {
        self.beyond_total.max(self.keep_free.saturating_sub(self.free))
    }
}

/// Bytes to free on the node as a whole, and in each group with a budget.
#[derive(Debug, Clone, Default)]
pub struct Needs {
    pub node: Need,
    /// The part of the node's excess for which its own downloads move too. See [`NodeLimits::disk_excess`].
    pub disk_excess: u64,
    pub groups: BTreeMap<GroupId, Need>,
}

/// The steps that would meet the needs, as indexes of copies.
#[derive(Debug, Default)]
pub struct Choice {
    /// The copies that other nodes can prove now, in the order of their deletion. Delete only as many as are needed.
    pub deletable: Vec<usize>,
    /// The copies that other members are to store in place of this node.
    pub handed_over: Vec<usize>,
    /// The copies that would give way if another one were proved.
    pub for_admin: Vec<usize>,
    /// The needs that are left afterwards.
    pub left: Needs,
}

impl Need {
    fn is_served_by(self, kind: Kind, may_move: bool) -> bool {
        if kind < Kind::HandedOver { self.wanted > 0 || self.excess > 0 } else { may_move && self.excess > 0 }
    }

    fn reduce(&mut self, bytes: u64) {
        self.wanted = self.wanted.saturating_sub(bytes);
        self.excess = self.excess.saturating_sub(bytes);
    }
}

impl Needs {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.all().all(|need| *need == Need::default())
    }

    #[must_use]
    pub fn has_excess(&self) -> bool {
        self.all().any(|need| need.excess > 0)
    }

    /// Whether the deletion of a copy helps, and is allowed for that need.
    #[must_use]
    pub fn are_served_by(&self, copy: &Release) -> bool {
        let mut of_groups = copy.groups.iter().filter_map(|group| self.groups.get(group));
        self.node.is_served_by(copy.kind, !copy.is_requested || self.disk_excess > 0)
            || of_groups.any(|need| need.is_served_by(copy.kind, true))
    }

    pub fn reduce(&mut self, copy: &Release) {
        self.node.reduce(copy.bytes);
        self.disk_excess = self.disk_excess.saturating_sub(copy.bytes);
        let of_groups = self.groups.iter_mut().filter(|(group, _)| copy.groups.contains(group));
        of_groups.for_each(|(_, need)| need.reduce(copy.bytes));
    }

    /// Chooses among copies that are sorted by their [`Kind`].
    #[must_use]
    pub fn choose<'a>(&self, copies: impl IntoIterator<Item = &'a Release>) -> Choice {
        let mut choice = Choice { left: self.clone(), ..Choice::default() };
        for (index, copy) in copies.into_iter().enumerate() {
            let is_planned = choice.left.are_served_by(copy);
            let moves = copy.kind >= Kind::HandedOver;
            if !is_planned && (moves || choice.deletable.len() >= MAX_RESERVES || !self.are_served_by(copy)) {
                continue;
            }
            let is_deletable = copy.is_provable && copy.kind != Kind::Movable;
            if is_deletable || moves {
                choice.left.reduce(copy);
            }
            choice.handed_over.extend(moves.then_some(index));
            choice.deletable.extend(is_deletable.then_some(index));
            choice.for_admin.extend((is_planned && copy.needs_admin).then_some(index));
        }
        choice
    }

    /// All limits, that of the node last.
    pub fn all(&self) -> impl Iterator<Item = &Need> {
        self.groups.values().chain([&self.node])
    }
}
