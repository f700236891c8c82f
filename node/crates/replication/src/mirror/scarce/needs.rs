//! The space that this node has to free, and which copies may provide it, as functions of plain facts.

use std::collections::BTreeMap;

use horahora_protocol::group::GroupId;

/// The reason why this node has a copy. Earlier variants are deleted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Watched,
    /// Its groups have enough better placed copies.
    Surplus,
    /// It is for a group of which this node is no member.
    Volunteered,
    /// Its groups mirror the video.
    Mirrored,
    /// Its groups have all their copies on other members.
    HandedOver,
    /// Another member has space for it, and must copy it first.
    Movable,
}

/// The facts about one copy.
#[derive(Debug, Clone)]
pub(super) struct CopyFacts {
    pub(super) kind: Kind,
    pub(super) bytes: u64,
    /// The groups of this node that have the video.
    pub(super) groups: Vec<GroupId>,
    /// Whether this node has downloaded the video for its own request. `mirror_gb` does not limit these.
    pub(super) is_requested: bool,
}

/// Bytes to free under one limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Need {
    /// For new videos and copies. No needed copy gives way to these.
    pub(super) wanted: u64,
    /// Bytes beyond the limit. Needed copies move to other members.
    pub(super) excess: u64,
}

/// Bytes to free on the node as a whole, and in each group with a budget.
#[derive(Debug, Clone, Default)]
pub(super) struct Needs {
    pub(super) node: Need,
    pub(super) groups: BTreeMap<GroupId, Need>,
}

impl Need {
    fn is_served_by(self, kind: Kind, may_move: bool) -> bool {
        if kind < Kind::HandedOver { self.wanted > 0 || self.excess > 0 } else { may_move && self.excess > 0 }
    }

    fn reduce(&mut self, bytes: u64) {
        (self.wanted, self.excess) = (self.wanted.saturating_sub(bytes), self.excess.saturating_sub(bytes));
    }
}

impl Needs {
    pub(super) fn is_empty(&self) -> bool {
        self.all().all(|need| *need == Need::default())
    }

    pub(super) fn has_excess(&self) -> bool {
        self.all().any(|need| need.excess > 0)
    }

    /// Whether the deletion of a copy helps, and is allowed for that need.
    pub(super) fn are_served_by(&self, copy: &CopyFacts) -> bool {
        let mut of_groups = copy.groups.iter().filter_map(|group| self.groups.get(group));
        self.node.is_served_by(copy.kind, !copy.is_requested)
            || of_groups.any(|need| need.is_served_by(copy.kind, true))
    }

    pub(super) fn reduce(&mut self, copy: &CopyFacts) {
        self.node.reduce(copy.bytes);
        let of_groups = self.groups.iter_mut().filter(|(group, _)| copy.groups.contains(group));
        of_groups.for_each(|(_, need)| need.reduce(copy.bytes));
    }

    fn all(&self) -> impl Iterator<Item = &Need> {
        self.groups.values().chain([&self.node])
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    #[test]
    fn needed_copies_move_only_from_a_node_that_is_over_its_limit() {
        let [ours, other] = [1, 2].map(|number| Cid::of(Codec::DagCbor, &[number]));
        let (wanted, excess) = (Need { wanted: 5, excess: 0 }, Need { wanted: 0, excess: 5 });
        let of_node = |node| Needs { node, ..Needs::default() };
        let of_group = |group, need| Needs { groups: [(group, need)].into(), ..Needs::default() };
        for (needs, expected) in [
            (of_node(wanted), [true, false, false]),
            (of_node(excess), [true, true, false]),
            (of_group(ours, wanted), [true, false, false]),
            (of_group(ours, excess), [true, true, true]),
            (of_group(other, excess), [false; 3]),
        ] {
            let copies = [(Kind::Mirrored, false), (Kind::Movable, false), (Kind::Movable, true)]
                .map(|(kind, is_requested)| CopyFacts { kind, bytes: 5, groups: vec![ours], is_requested });
            assert_eq!(copies.each_ref().map(|copy| needs.are_served_by(copy)), expected, "{needs:?}");
            let mut left = needs.clone();
            left.reduce(&copies[0]);
            assert_eq!(left.is_empty(), expected[0]);
        }
    }
}
