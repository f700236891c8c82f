//! The groups in which a restored node may lack entries of its own, such as a take-back after the backup.

use std::collections::BTreeSet;

use horahora_protocol::{NodeId, NodeKey, group::GroupId};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{ENTRIES, OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::boxed;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::groups::Groups;

const RESTORED: Table<Row> = Table::named("meta");
const RESTORED_KEY: &[u8] = b"restored_groups";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Row {
    /// Groups whose feeds this node has not compared with a member.
    groups: BTreeSet<GroupId>,
    /// The backup at other members has no entries, so it does not show which groups have members.
    lacks_members: bool,
}

#[derive(Debug)]
pub struct RestoredGroups {
    store: Store,
    groups: Groups,
    me: NodeId,
    row: watch::Sender<Row>,
}

impl RestoredGroups {
    pub(super) fn open(store: Store, groups: Groups, me: NodeId) -> Result<Self, StoreError> {
        let row = watch::Sender::new(store.get(&RESTORED, RESTORED_KEY)?.unwrap_or_default());
        Ok(Self { store, groups, me, row })
    }

    /// Records the groups of a restored database.
    pub fn begin(store: &Store, key: &NodeKey) -> Result<(), StoreError> {
        let all = Groups::open(store.clone(), key)?;
        let own = [Some(all.local()), store.get(&OWN_FEED, OWN_FEED_KEY)?.map(|own| own.group)];
        let groups: BTreeSet<_> =
            all.joined().into_iter().filter(|group| !own.contains(&Some(*group))).collect();
        let mut lacks_members = false;
        for group in &groups {
            lacks_members |= store.scan(&ENTRIES, &group.to_bytes(), None, 1)?.is_empty();
        }
        store.put(&RESTORED, RESTORED_KEY, &Row { groups, lacks_members })
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.row.borrow().groups.is_empty()
    }

    /// Whether the node has not learnt yet who the members of its groups are.
    #[must_use]
    pub fn lacks_members(&self) -> bool {
        self.row.borrow().lacks_members && !self.is_empty()
    }

    /// Whether members may have entries of this node that the node lacks.
    #[must_use]
    pub fn contains(&self, group: &GroupId) -> bool {
        self.row.borrow().groups.contains(group)
    }

    /// Ends when no member can have entries of this node that the node lacks.
    #[boxed]
    pub async fn until_current(&self, group: &GroupId) {
        let has_members =
            self.groups.get(group).is_some_and(|view| view.group.members.keys().any(|node| *node != self.me));
        let is_current = |row: &Row| !row.groups.contains(group) || !(has_members || row.lacks_members);
        _ = self.row.subscribe().wait_for(is_current).await;
    }

    /// Records that this node has all its entries in `groups` that another node has.
    pub fn confirm(&self, groups: &[GroupId]) -> Result<(), StoreError> {
        let is_changed = self.row.send_if_modified(|row| {
            let count = row.groups.len();
            row.groups.retain(|group| !groups.contains(group));
            row.lacks_members &= row.groups.len() == count;
            row.groups.len() < count
        });
        let row = self.row.borrow().clone();
        if is_changed { self.store.put(&RESTORED, RESTORED_KEY, &row) } else { Ok(()) }
    }
}
