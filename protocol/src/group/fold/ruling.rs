//! Decisions of admins about a node, combined into one.

use std::collections::BTreeMap;

use super::Place;
use crate::{group::Role, id::NodeId};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Ruling {
    /// The admin's distance from the founder, and its id.
    pub(super) by: (u32, NodeId),
    /// The node's new role. `None` if it is removed.
    pub(super) role: Option<Role>,
    /// The highest role that this decision or an earlier one gave the node.
    pub(super) was: Option<Role>,
    /// The node's last entries that count if it is removed, by incarnation.
    pub(super) last: BTreeMap<u64, u64>,
    /// The last entries that count as those of an admin. `None` if there is no limit because the node is an admin.
    pub(super) ruled: Option<BTreeMap<u64, u64>>,
    /// The last entries that may admit nodes. `None` if there is no limit because the node is at least a member.
    pub(super) invited: Option<BTreeMap<u64, u64>>,
}

impl Ruling {
    pub(super) fn new(by: (u32, NodeId), role: Option<Role>, last: &BTreeMap<u64, u64>) -> Self {
        let below = |min| (role < Some(min)).then(|| last.clone());
        let (ruled, invited) = (below(Role::Admin), below(Role::Member));
        Self { by, role, was: role, last: last.clone(), ruled, invited }
    }

    /// Combines this decision with an earlier one of the same admin. Entries that the earlier one made void stay
    /// void.
    pub(super) fn after(self, earlier: &Self) -> Self {
        let was = self.was.max(earlier.was);
        let (ruled, invited) = (meet(self.ruled, &earlier.ruled), meet(self.invited, &earlier.invited));
        Self { was, ruled, invited, ..self }
    }

    /// Combines this decision with one of an admin farther from the founder. The limits of that one apply only to
    /// roles that this decision never gave.
    pub(super) fn over(self, farther: &Self) -> Self {
        let free = |min| self.was >= Some(min);
        let ruled = if free(Role::Admin) { self.ruled } else { meet(self.ruled, &farther.ruled) };
        let invited = if free(Role::Member) { self.invited } else { meet(self.invited, &farther.invited) };
        Self { was: self.was.max(farther.was), ruled, invited, ..self }
    }
}

/// The entries that both limits allow. `None` as the first limit means no limit, and that stays so.
fn meet(one: Option<BTreeMap<u64, u64>>, other: &Option<BTreeMap<u64, u64>>) -> Option<BTreeMap<u64, u64>> {
    let one = one?;
    let Some(other) = other else { return Some(one) };
    Some(one.into_iter().filter_map(|(life, seq)| Some((life, seq.min(*other.get(&life)?)))).collect())
}

/// Whether a limit, by incarnation, allows the entry at this place. `None` allows all.
pub(super) fn counts(last: Option<&BTreeMap<u64, u64>>, place: &Place) -> bool {
    last.is_none_or(|last| last.get(&place.incarnation).is_some_and(|last| place.seq <= *last))
}
