//! The part of this node's space that transfers have taken.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{
    budgets::{Budgets, Space},
    groups::View,
};
use horahora_plan::{Gap, GapKind, Room};
use horahora_protocol::group::GroupId;

/// Generous size of the pictures and details beside a video's file, which the announced size of a copy leaves out.
const SIDECAR_BYTES: u64 = 256 << 10;

/// The space that closing these gaps takes. Sidecars count until a copy is complete, because they can arrive after all announced
/// bytes. Small videos that arrive together would otherwise exceed a budget.
pub(super) fn space_for<'a>(gaps: impl Iterator<Item = &'a Gap>) -> u64 {
    let copies = gaps.filter(|gap| gap.kind == GapKind::Copy);
    copies.map(|gap| gap.bytes.saturating_add(SIDECAR_BYTES)).fold(0, u64::saturating_add)
}

/// The missing bytes of the copies that have a job.
pub(super) struct Coming<'a> {
    budgets: &'a Budgets,
    space: Space<'a>,
    /// The space under the limits of the node that these copies leave.
    left: u64,
    groups: BTreeMap<GroupId, u64>,
}

impl<'a> Coming<'a> {
    pub(super) fn new(budgets: &'a Budgets, space: Space<'a>, room: u64) -> Self {
        Self { budgets, space, left: room, groups: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, bytes: u64, groups: &[GroupId]) {
        self.left = self.left.saturating_sub(bytes);
        for group in groups {
            let coming = self.groups.entry(*group).or_default();
            *coming = coming.saturating_add(bytes);
        }
    }

    /// Whether one more copy fits beside these and the running downloads.
    pub(super) fn fits(&self, bytes: u64, room: Room) -> bool {
        let free = room.group.map_or(room.bytes, |group| {
            let taken = self.of(&group).saturating_add(self.budgets.reserved(&group).downloading);
            // Downloads and copies that ended during the search are in neither `room` nor `taken`.
            room.bytes.min(self.space.of(&group).room).saturating_sub(taken)
        });
        bytes <= self.left.min(free)
    }

    /// Keeps downloads from taking the space of these copies.
    pub(super) fn reserve(&self, groups: &[Arc<View>]) {
        for view in groups {
            self.budgets.reserve(view.id, |reserved| reserved.copying = self.of(&view.id));
        }
    }

    fn of(&self, group: &GroupId) -> u64 {
        self.groups.get(group).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_copy_holds_space_for_its_sidecars_when_no_announced_byte_is_missing() {
        for (kind, bytes, expected) in [
            (GapKind::Copy, 7, SIDECAR_BYTES + 7),
            (GapKind::Copy, 0, SIDECAR_BYTES),
            (GapKind::Revision, 0, 0),
        ] {
            let gap = Gap { kind, bytes, is_own: false, sources: Vec::new() };
            assert_eq!(space_for([&gap].into_iter()), expected);
        }
    }
}
