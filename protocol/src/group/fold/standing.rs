//! The rights that the writer of an entry had.

use std::collections::BTreeMap;

use super::{
    Forks, Place,
    ruling::{Ruling, counts},
};
use crate::id::NodeId;

/// The parts of a group that limit the rights of its nodes.
pub(super) struct Standing<'a> {
    pub(super) ranks: &'a BTreeMap<NodeId, u32>,
    pub(super) rulings: &'a BTreeMap<NodeId, Ruling>,
    pub(super) forks: &'a Forks,
    pub(super) left: &'a BTreeMap<(NodeId, u64), u64>,
}

impl Standing<'_> {
    /// Whether the writer had neither left nor forked its feed before a fact. Does not check the writer's role.
    pub(super) fn is_valid(&self, place: &Place) -> bool {
        let before_fork = self
            .forks
            .get(&place.node)
            .is_none_or(|(incarnation, seq)| (place.incarnation, place.seq) < (*incarnation, *seq));
        let before_leave =
            self.left.get(&(place.node, place.incarnation)).is_none_or(|left| place.seq <= *left);
        before_fork && before_leave
    }

    /// Whether the writer was an admin when it wrote a fact.
    pub(super) fn is_from_admin(&self, place: &Place) -> bool {
        let admin = self.ranks.contains_key(&place.node);
        let ruling = self.rulings.get(&place.node);
        let standing = ruling.is_none_or(|ruling| counts(ruling.ruled.as_ref(), place));
        admin && standing && self.is_valid(place) && !self.left_between(&place.node, 0, place.incarnation)
    }

    /// Whether a node left in an incarnation from `first` up to but not including `last`.
    pub(super) fn left_between(&self, node: &NodeId, first: u64, last: u64) -> bool {
        first < last && self.left.range((*node, first)..(*node, last)).next().is_some()
    }
}
