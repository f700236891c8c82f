//! Whether users with the role `viewer` see the videos of a private group on this node.

use horahora_protocol::{
    Timestamp,
    entry::Body,
    group::{GroupId, Role},
    viewers::Viewers,
};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::boxed;
use serde::{Deserialize, Serialize};

use super::{
    feeds::{Feeds, MembershipError},
    groups::View,
};

/// Under the group's ID.
pub const CHOICES: Table<Choices> = Table::named("group_viewers");

/// The two choices about one group. Groups of earlier versions have neither.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choices {
    /// The latest choice of the group's admins.
    pub group: Option<bool>,
    /// The choice of this node's admin.
    pub node: Option<bool>,
    /// Time of the choice in `group`.
    pub(crate) at: Timestamp,
}

impl Choices {
    /// Whether viewers see the videos: somebody has allowed it, and nobody has refused it.
    #[must_use]
    pub fn are_allowed(self) -> bool {
        [self.group, self.node].into_iter().flatten().min().unwrap_or(false)
    }

    /// This node's choice, with the later of two choices of the group. The entry for that one is not applied again.
    #[must_use]
    pub fn with_later_choice_of_group(self, other: Self) -> Self {
        if other.at > self.at { Self { node: self.node, ..other } } else { self }
    }

    /// The choices after an entry. A refusal counts from every member, as it does on earlier versions.
    fn after(self, at: Timestamp, allowed: bool, is_by_admin: bool) -> Self {
        let counts = if allowed { is_by_admin && at > self.at } else { at >= self.at };
        if counts { Self { group: Some(allowed), at, ..self } } else { self }
    }
}

/// The choices about a group.
pub fn of(store: &Store, group: &GroupId) -> Result<Choices, StoreError> {
    Ok(store.get(&CHOICES, &group.to_bytes())?.unwrap_or_default())
}

/// Records the choice of this node's admin.
pub fn set_for_node(store: &Store, group: &GroupId, allowed: bool) -> Result<(), StoreError> {
    let _changing = store.changing();
    store.put(&CHOICES, &group.to_bytes(), &Choices { node: Some(allowed), ..of(store, group)? })
}

/// Publishes the choice for all members.
///
/// # Errors
/// When this node is not an admin of the group, or the disk fails.
#[boxed]
pub async fn set_for_group(feeds: &Feeds, view: &View, allowed: bool) -> Result<(), MembershipError> {
    if view.group.role(&feeds.me()) != Some(Role::Admin) {
        return Err(MembershipError::NotAllowed("only an admin can change the rules of the group"));
    }
    feeds.publish(&[view.id], Body::Viewers(Viewers { v: 1, allowed }), |_, _| ()).await?;
    Ok(())
}

/// Adds the effect of an entry to the batch.
pub(super) fn apply(
    store: &Store,
    view: &View,
    (at, role): (Timestamp, Role),
    allowed: bool,
    batch: &mut Batch,
) -> Result<(), StoreError> {
    let key = view.id.to_bytes();
    let before = store.get_after(batch, &CHOICES, &key)?.unwrap_or_default();
    let after = before.after(at, allowed, role == Role::Admin);
    if after != before && !view.group.public {
        batch.put(&CHOICES, &key, &after);
    }
    Ok(())
}

/// Removes the choice of the group's admins. The entries that still count are applied again afterwards.
pub(crate) fn forget_choice(store: &Store, group: &GroupId, batch: &mut Batch) -> Result<(), StoreError> {
    if let Some(Choices { node, .. }) = store.get_after(batch, &CHOICES, &group.to_bytes())? {
        batch.put(&CHOICES, &group.to_bytes(), &Choices { node, ..Choices::default() });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn viewers_need_one_permission_and_no_refusal() {
        let all = [None, Some(true), Some(false)];
        let table =
            all.map(|group| all.map(|node| Choices { group, node, ..Choices::default() }.are_allowed()));
        assert_eq!(table, [[false, true, false], [true, true, false], [false, false, false]]);
    }

    #[test]
    fn latest_entry_counts_and_only_admins_allow() {
        for (allowed, is_by_admin, counts) in [
            (true, true, [false, false, true]),
            (true, false, [false, false, false]),
            (false, true, [false, true, true]),
            (false, false, [false, true, true]),
        ] {
            let before = Choices { group: Some(!allowed), node: None, at: Timestamp(5) };
            let changed =
                [4, 5, 6].map(|at| before.after(Timestamp(at), allowed, is_by_admin).group == Some(allowed));
            assert_eq!(changed, counts, "allowed: {allowed}, by an admin: {is_by_admin}");
        }
    }
}
