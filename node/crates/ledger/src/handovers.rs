//! Members that are about to leave a group, according to the group's entries.

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    group::{Group, GroupId, Role},
    handover::Handover,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::copies_key,
};
use horahora_system::clock::{self, DAY_MS};
use serde::{Deserialize, Serialize};

use super::groups::Groups;

/// Handovers that have started, under `group ‖ member`.
const HANDOVERS: Table<HandoverRow> = Table::named("handovers");
/// The handovers of this node after which the member stays as a follower. Their entries have no field for that.
const DEMOTIONS: Table<bool> = Table::named("meta");
const DEMOTIONS_PREFIX: &[u8] = b"demotion/";
/// Time after which a handover no longer counts, because its author may be gone.
pub const MAX_HANDOVER_MS: u64 = 30 * DAY_MS;

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct HandoverRow {
    by: NodeId,
    since: Timestamp,
}

/// A member that is about to leave a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leaving {
    pub group: GroupId,
    /// The member.
    pub node: NodeId,
    /// The node that started the handover: the member itself or an admin.
    pub by: NodeId,
    /// Time of the latest entry that announced the handover.
    pub since: Timestamp,
}

/// The result of a handover for its member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Departure {
    /// It leaves, or is removed.
    Exit,
    /// It becomes a follower, whose copies do not count.
    Demotion,
}

impl Departure {
    /// The role of the member afterwards.
    #[must_use]
    pub fn role(self) -> Option<Role> {
        (self == Self::Demotion).then_some(Role::Follower)
    }
}

/// The result of a handover that this node has started.
pub fn departure(store: &Store, member: (GroupId, NodeId)) -> Result<Departure, StoreError> {
    Ok(store.get(&DEMOTIONS, &demotion_key(member))?.map_or(Departure::Exit, |_| Departure::Demotion))
}

/// Stores the result of a handover that this node starts.
pub fn set_departure(store: &Store, member: (GroupId, NodeId), new: Departure) -> Result<(), StoreError> {
    match new {
        _ if departure(store, member)? == new => Ok(()),
        Departure::Demotion => store.put(&DEMOTIONS, &demotion_key(member), &true),
        Departure::Exit => store.remove(&DEMOTIONS, &demotion_key(member)),
    }
}

/// Whether a handover by `writer` counts.
#[must_use]
pub fn may_start(group: &Group, writer: &NodeId, member: &NodeId) -> bool {
    writer == member || group.may_rule(writer, member)
}

/// Adds the effect of an entry to the batch.
pub fn apply(group: &GroupId, (since, by): (Timestamp, NodeId), handover: &Handover, batch: &mut Batch) {
    let key = copies_key(group, &handover.node);
    if handover.active {
        batch.put(&HANDOVERS, &key, &HandoverRow { by, since });
    } else {
        batch.remove(&HANDOVERS, &key);
    }
}

/// The members that are about to leave.
pub fn leaving(store: &Store, groups: &Groups) -> Result<Vec<Leaving>, StoreError> {
    let read = |(key, row): (Vec<u8>, HandoverRow)| {
        let (group, node) = key.split_last_chunk()?;
        let group = Cid::from_bytes(group).ok()?;
        let node = NodeId::from_public_key(*node);
        let is_current = clock::now().ms_since(row.since) < MAX_HANDOVER_MS
            && groups
                .get(&group)
                .is_some_and(|view| view.group.counts(&node) && may_start(&view.group, &row.by, &node));
        is_current.then_some(Leaving { group, node, by: row.by, since: row.since })
    };
    Ok(store.scan(&HANDOVERS, b"", None, usize::MAX)?.into_iter().filter_map(read).collect())
}

fn demotion_key((group, node): (GroupId, NodeId)) -> Vec<u8> {
    [DEMOTIONS_PREFIX, &copies_key(&group, &node)].concat()
}
