//! The caveats that members add to their reports: copies that failed a proof, and copies on a disk that is missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_protocol::{
    Cid, NodeId, Timestamp,
    caveats::{Caveats, MAX_UNMOUNTED},
    group::GroupId,
    holdings::{mark, marks, write},
    limits,
};
use horahora_storage::{
    db::{Store, StoreError, Table, if_readable},
    tables::copies_key,
};
use horahora_system::clock::DAY_MS;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::ChangedMarks;

/// Under `PREFIX ‖ group ‖ member`. Members without caveats have no row.
const CAVEATS: Table<Row> = Table::named("copy_proofs");
const PREFIX: &[u8] = b"caveats/";

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Row {
    group: GroupId,
    member: NodeId,
    digest: Cid,
    /// Time at which the member last confirmed the caveats, to within a day.
    at: Timestamp,
    unproven: BTreeSet<(NodeId, Cid)>,
    /// Sorted marks, each with the time at which it first arrived.
    unmounted: Vec<(u64, Timestamp)>,
}

impl Row {
    fn key(&self) -> Vec<u8> {
        [PREFIX, &copies_key(&self.group, &self.member)].concat()
    }

    fn marks(&self) -> impl Iterator<Item = u64> {
        let unproven = self.unproven.iter().map(|(_, capture)| mark(capture));
        unproven.chain(self.unmounted.iter().map(|(mark, _)| *mark))
    }

    fn unmounted_since(&self, mark: u64) -> Option<Timestamp> {
        let index = self.unmounted.binary_search_by_key(&mark, |(known, _)| *known).ok()?;
        Some(self.unmounted[index].1)
    }
}

/// Handle to the caveats of all members. Cheap to clone.
#[derive(Debug, Clone)]
pub struct KnownCaveats {
    store: Store,
    me: NodeId,
    rows: Arc<RwLock<BTreeMap<(GroupId, NodeId), Row>>>,
    own_unmounted: Arc<RwLock<BTreeMap<GroupId, BTreeSet<u64>>>>,
    has_checked_mounts: Arc<AtomicBool>,
    changes: watch::Sender<u64>,
    changed_marks: ChangedMarks,
}

impl KnownCaveats {
    pub(super) fn open(
        store: Store,
        me: NodeId,
        changes: watch::Sender<u64>,
        changed_marks: ChangedMarks,
    ) -> Result<Self, StoreError> {
        let stored = if_readable(store.scan(&CAVEATS, PREFIX, None, usize::MAX).map(Some))?;
        let rows = stored.into_iter().flatten().map(|(_, row)| ((row.group, row.member), row)).collect();
        Ok(Self {
            store,
            me,
            rows: Arc::new(RwLock::new(rows)),
            own_unmounted: Arc::default(),
            has_checked_mounts: Arc::default(),
            changes,
            changed_marks,
        })
    }

    /// Whether another member reports that a node failed to prove its copy of a capture.
    pub(super) fn is_unproven(&self, node: &NodeId, capture: &Cid) -> bool {
        self.rows.read().values().any(|row| row.unproven.contains(&(*node, *capture)))
    }

    /// The other members that have one of these captures on a missing disk, each with the time since which that is known.
    #[must_use]
    pub fn unmounted(&self, group: &GroupId, captures: &[Cid]) -> Vec<(NodeId, Timestamp)> {
        let since = |row: &Row| captures.iter().find_map(|capture| row.unmounted_since(mark(capture)));
        let rows = self.rows.read();
        let in_group = rows.values().filter(|row| row.group == *group);
        in_group.filter_map(|row| Some((row.member, since(row)?))).collect()
    }

    /// The marks of this node's copies on missing disks. `None` until the first check, because an empty list would restart
    /// the waiting time of the members.
    #[must_use]
    pub fn own_unmounted(&self, group: &GroupId) -> Option<Vec<u8>> {
        self.has_checked_mounts.load(Ordering::Acquire).then(|| {
            let own = self.own_unmounted.read();
            write(&own.get(group).into_iter().flatten().take(MAX_UNMOUNTED).copied().collect::<Vec<_>>())
        })
    }

    pub(crate) fn set_own_unmounted(&self, captures: &[(Vec<GroupId>, Cid)]) {
        let mut own = BTreeMap::<GroupId, BTreeSet<u64>>::new();
        for (groups, capture) in captures {
            for group in groups {
                own.entry(*group).or_default().insert(mark(capture));
            }
        }
        *self.own_unmounted.write() = own;
    }

    pub(crate) fn set_mounts_checked(&self) {
        self.has_checked_mounts.store(true, Ordering::Release);
    }

    /// The digest of the known caveats of a member.
    #[must_use]
    pub fn digest(&self, group: &GroupId, member: &NodeId) -> Cid {
        self.rows.read().get(&(*group, *member)).map_or_else(|| Caveats::default().digest(), |row| row.digest)
    }

    /// Stores the caveats of a member. `None` confirms the known ones.
    pub fn apply(
        &self,
        group: GroupId,
        member: NodeId,
        caveats: Option<&Caveats>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let mut rows = self.rows.write();
        let known = rows.get_mut(&(group, member));
        let Some(caveats) = caveats else {
            let Some(row) = known.filter(|row| now.ms_since(row.at) >= DAY_MS) else { return Ok(()) };
            row.at = now;
            return self.store.put(&CAVEATS, &row.key(), row);
        };
        let since = |mark| known.as_ref().and_then(|row| row.unmounted_since(mark)).unwrap_or(now);
        let unmounted: BTreeMap<_, _> = marks(&caveats.unmounted).map(|mark| (mark, since(mark))).collect();
        let row = Row {
            group,
            member,
            digest: caveats.digest(),
            at: now,
            // This node reads its own copies.
            unproven: caveats.unproven.iter().copied().filter(|(holder, _)| *holder != self.me).collect(),
            unmounted: unmounted.into_iter().collect(),
        };
        self.changed_marks.note(row.marks().chain(known.iter().flat_map(|known| known.marks())));
        if *caveats == Caveats::default() {
            self.store.remove(&CAVEATS, &row.key())?;
            rows.remove(&(group, member));
        } else {
            self.store.put(&CAVEATS, &row.key(), &row)?;
            rows.insert((group, member), row);
        }
        self.changes.send_modify(|count| *count += 1);
        Ok(())
    }

    /// Removes the caveats of former members, and those that are as old as an expired storage check.
    pub fn expire(
        &self,
        is_member: impl Fn(&GroupId, &NodeId) -> bool,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let ages: Vec<_> = self.rows.read().iter().map(|(key, row)| (*key, now.ms_since(row.at))).collect();
        for ((group, member), age_ms) in ages {
            if (age_ms >= limits::AUDITED_MS || !is_member(&group, &member))
                && let Some(row) = self.rows.write().remove(&(group, member))
            {
                self.store.remove(&CAVEATS, &row.key())?;
                self.changed_marks.note(row.marks());
                self.changes.send_modify(|count| *count += 1);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    #[test]
    fn caveats_keep_their_first_time_outlast_a_restart_and_expire() {
        let [me, member, holder] = [1, 2, 3].map(|byte| NodeKey::from_secret(&[byte; 32]).node_id());
        let [group, first, second] = [1, 2, 3].map(|byte| Cid::of(Codec::DagCbor, &[byte]));
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let open =
            || KnownCaveats::open(store.clone(), me, watch::Sender::new(0), ChangedMarks::default()).unwrap();
        let caveats = |captures: &[Cid]| Caveats {
            unproven: vec![(holder, first), (me, first)],
            unmounted: write(&captures.iter().map(mark).collect::<Vec<_>>()).into(),
        };
        open().apply(group, member, Some(&caveats(&[first])), Timestamp(1)).unwrap();
        open().apply(group, member, Some(&caveats(&[first, second])), Timestamp(2)).unwrap();

        let known = open();
        assert_eq!(known.digest(&group, &member), caveats(&[first, second]).digest());
        assert_eq!(known.unmounted(&group, &[first]), [(member, Timestamp(1))]);
        assert_eq!(known.unmounted(&group, &[second]), [(member, Timestamp(2))]);
        assert!(known.is_unproven(&holder, &first));
        assert!(!known.is_unproven(&holder, &second) && !known.is_unproven(&me, &first));

        known.apply(group, member, None, Timestamp(2 * DAY_MS)).unwrap();
        for (day, is_member, stays) in [(4, true, true), (5, true, false), (0, false, false)] {
            known.expire(|_, _| is_member, Timestamp(day * DAY_MS)).unwrap();
            assert_eq!(open().is_unproven(&holder, &first), stays, "day {day}");
            known.apply(group, member, Some(&caveats(&[])), Timestamp(2 * DAY_MS)).unwrap();
        }
    }
}
