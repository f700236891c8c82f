//! The encrypted copies of this node at other members: which keeper has which object, and whether it was proved.
//!
//! Rows are found by the pseudonym of their capture. A keeper's list therefore restores them before the capture is known.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp,
    encrypted::{
        Keys, Kind, Name,
        message::{Listed, Object, State},
    },
};
use horahora_storage::db::{Batch, Store, StoreError, Table};
use horahora_system::clock;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

pub mod deletions;

/// Under `keeper ‖ object`.
const COPIES: Table<CopyRow> = Table::named("encrypted_copies");
/// Under the keeper's key.
const KEEPERS: Table<(NodeId, KeeperRow)> = Table::named("encrypted_keepers");

/// One object at one keeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyRow {
    pub name: Name,
    pub keeper: NodeId,
    /// Address of the encrypted manifest.
    pub object: Cid,
    pub kind: Kind,
    pub bytes: u64,
    pub state: CopyState,
    /// Start of this state.
    pub since: Timestamp,
    /// The latest plain manifest in the object, or the batch of records. `None` if the object is only known from a list.
    pub revision: Option<Cid>,
}

impl CopyRow {
    /// An object that is about to be offered.
    #[must_use]
    pub fn offered(keeper: NodeId, object: &Object, revision: Option<Cid>) -> Self {
        let (name, kind, bytes) = (object.name, object.kind, object.bytes);
        let (state, since) = (CopyState::Offered, clock::now());
        Self { name, keeper, object: object.manifest, kind, bytes, state, since, revision }
    }

    /// The row after a report of its keeper. `None` if the keeper has nothing of the object.
    #[must_use]
    pub fn reported(self, report: State) -> Option<Self> {
        let state = match report {
            State::Absent | State::NoSpace | State::Busy => return None,
            State::Pulling => CopyState::Offered,
            State::Stored if self.state == CopyState::Proved => CopyState::Proved,
            State::Stored => CopyState::Stored,
            State::Damaged => CopyState::Damaged,
            State::Dropped { until } => CopyState::Dropped { until },
        };
        Some(self.with(state))
    }

    #[must_use]
    pub fn with(self, state: CopyState) -> Self {
        if state == self.state { self } else { Self { state, since: clock::now(), ..self } }
    }

    /// Whether the keeper has all of the object, and is not about to delete it.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        matches!(self.state, CopyState::Stored | CopyState::Proved)
    }

    #[must_use]
    pub fn is_dropped(&self) -> bool {
        matches!(self.state, CopyState::Dropped { .. })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CopyState {
    /// The keeper still fetches the object.
    Offered,
    /// The keeper reports all of it, but has not proved that.
    Stored,
    Proved,
    /// The keeper fetches parts of it again.
    Damaged,
    /// The keeper deletes it at this time.
    Dropped {
        until: Timestamp,
    },
}

/// The latest status of a member that stores encrypted copies, or could.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeeperRow {
    pub standing: Standing,
    pub free_bytes: u64,
    /// Whether the keeper has proved the records that a restore of its proved captures needs.
    pub has_records: bool,
    /// These records have all decisions up to this time.
    #[serde(default)]
    pub records_until: Timestamp,
}

impl KeeperRow {
    /// The time up to which a restore gets all decisions from the keeper.
    #[must_use]
    pub fn decisions_until(&self) -> Timestamp {
        if self.has_records { self.records_until } else { Timestamp::default() }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    Accepts,
    /// It keeps what it has, and takes nothing new.
    #[default]
    #[serde(alias = "older-version")]
    NotAgreed,
    /// This node can neither fetch nor check its copies.
    Frozen,
    /// It deletes all copies at this time.
    Ending {
        at: Timestamp,
    },
}

/// A complete copy of a capture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Held {
    pub keeper: NodeId,
    /// Whether any revision is proved. All have the same originals.
    pub is_proved: bool,
    pub has_records: bool,
    pub standing: Standing,
}

/// Keeper and object.
type Key = (NodeId, Cid);

#[derive(Debug, Default)]
struct Rows {
    by_keeper: BTreeMap<NodeId, BTreeMap<Cid, CopyRow>>,
    by_name: BTreeMap<Name, BTreeSet<Key>>,
    /// The objects of each keeper that are not proved.
    unproved: BTreeMap<NodeId, BTreeSet<Cid>>,
    keepers: BTreeMap<NodeId, KeeperRow>,
}

impl Rows {
    fn get(&self, (keeper, object): &Key) -> Option<CopyRow> {
        self.by_keeper.get(keeper)?.get(object).copied()
    }

    fn set(&mut self, key @ (keeper, object): Key, row: Option<CopyRow>) {
        let (all, unproved) =
            (self.by_keeper.entry(keeper).or_default(), self.unproved.entry(keeper).or_default());
        unproved.remove(&object);
        if let Some(old) = all.remove(&object) {
            self.by_name.entry(old.name).or_default().remove(&key);
        }
        if let Some(row) = row {
            all.insert(object, row);
            unproved.extend((row.state != CopyState::Proved).then_some(object));
            self.by_name.entry(row.name).or_default().insert(key);
        }
    }
}

/// Handle to the rows, which are all in memory. Cheap to clone.
#[derive(Debug, Clone)]
pub struct EncryptedCopies {
    store: Store,
    keys: Keys,
    rows: Arc<RwLock<Rows>>,
    changes: watch::Sender<()>,
}

impl EncryptedCopies {
    pub(crate) fn open(store: Store, key: &NodeKey) -> Result<Self, StoreError> {
        deletions::suspend_if_restored(&store)?;
        let mut rows = Rows::default();
        for (_, row) in store.readable(&COPIES)? {
            rows.set((row.keeper, row.object), Some(row));
        }
        rows.keepers.extend(store.readable(&KEEPERS)?.into_iter().map(|(_, keeper)| keeper));
        let rows = Arc::new(RwLock::new(rows));
        Ok(Self { store, keys: Keys::new(key), rows, changes: watch::Sender::new(()) })
    }

    /// The pseudonym of a capture or a batch of records.
    #[must_use]
    pub fn name(&self, id: &Cid) -> Name {
        self.keys.name(id)
    }

    /// The objects of all revisions of a capture, at all keepers.
    #[must_use]
    pub fn of(&self, capture: &Cid) -> Vec<CopyRow> {
        if self.rows.read().by_name.is_empty() { Vec::new() } else { self.named(&self.name(capture)) }
    }

    #[must_use]
    pub fn named(&self, name: &Name) -> Vec<CopyRow> {
        let rows = self.rows.read();
        rows.by_name.get(name).into_iter().flatten().filter_map(|key| rows.get(key)).collect()
    }

    /// The complete copies of a capture, one for each keeper.
    #[must_use]
    pub fn keepers_of(&self, capture: &Cid) -> Vec<Held> {
        let (rows, mut proved) = (self.of(capture), BTreeMap::<NodeId, bool>::new());
        for row in rows.iter().filter(|row| row.is_complete()) {
            // Revisions share their ciphertexts.
            let is_later_damage = |other: &CopyRow| {
                other.keeper == row.keeper && other.state == CopyState::Damaged && other.since >= row.since
            };
            *proved.entry(row.keeper).or_default() |=
                row.state == CopyState::Proved && !rows.iter().any(is_later_damage);
        }
        let held = |(keeper, is_proved): (NodeId, bool)| {
            let KeeperRow { standing, has_records, .. } = self.keeper(&keeper).unwrap_or_default();
            Held { keeper, is_proved, has_records, standing }
        };
        proved.into_iter().map(held).collect()
    }

    #[must_use]
    pub fn get(&self, keeper: &NodeId, object: &Cid) -> Option<CopyRow> {
        self.rows.read().get(&(*keeper, *object))
    }

    /// All objects at a keeper.
    #[must_use]
    pub fn at(&self, keeper: &NodeId) -> Vec<CopyRow> {
        self.rows.read().by_keeper.get(keeper).into_iter().flat_map(BTreeMap::values).copied().collect()
    }

    #[must_use]
    pub fn has_any_at(&self, keeper: &NodeId) -> bool {
        self.rows.read().by_keeper.get(keeper).is_some_and(|all| !all.is_empty())
    }

    /// Whether any keeper has this object.
    #[must_use]
    pub fn has_object(&self, object: &Cid) -> bool {
        self.rows.read().by_keeper.values().any(|all| all.contains_key(object))
    }

    /// The objects at a keeper in any state but [`CopyState::Proved`].
    #[must_use]
    pub fn unproved_at(&self, keeper: &NodeId) -> Vec<CopyRow> {
        let rows = self.rows.read();
        rows.unproved.get(keeper).into_iter().flatten().filter_map(|cid| rows.get(&(*keeper, *cid))).collect()
    }

    #[must_use]
    pub fn keeper(&self, node: &NodeId) -> Option<KeeperRow> {
        self.rows.read().keepers.get(node).copied()
    }

    #[must_use]
    pub fn keepers(&self) -> Vec<(NodeId, KeeperRow)> {
        self.rows.read().keepers.clone().into_iter().collect()
    }

    /// Notifies when an object or a keeper changes its state.
    #[must_use]
    pub fn changed(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Replaces the row of an object, or removes it.
    pub fn set(&self, keeper: NodeId, object: Cid, row: Option<CopyRow>) -> Result<(), StoreError> {
        self.write(vec![((keeper, object), row)])
    }

    /// Records the objects in a keeper's list, or in a part of it. Returns whether a row changed.
    pub fn note_listed(&self, keeper: NodeId, listed: &[Listed]) -> Result<bool, StoreError> {
        let mut changes = Vec::new();
        for one in listed {
            let old = self.get(&keeper, &one.object.manifest);
            let new = old.unwrap_or_else(|| CopyRow::offered(keeper, &one.object, None)).reported(one.state);
            changes.extend((new != old).then_some(((keeper, one.object.manifest), new)));
        }
        let has_changed = !changes.is_empty();
        self.write(changes).map(|()| has_changed)
    }

    /// Changes the status of a keeper.
    pub fn set_keeper(&self, node: NodeId, change: impl FnOnce(&mut KeeperRow)) -> Result<(), StoreError> {
        let (mut rows, mut batch) = (self.rows.write(), Batch::default());
        let old = rows.keepers.get(&node).copied();
        let mut new = old.unwrap_or_default();
        change(&mut new);
        rows.keepers.insert(node, new);
        drop(rows);
        batch.put(&KEEPERS, node.public_key(), &(node, new));
        // The free space changes all the time, which must not wake the disk.
        if old.is_some_and(|old| KeeperRow { free_bytes: new.free_bytes, ..old } == new) {
            self.store.defer(batch);
            return Ok(());
        }
        self.changes.send_replace(());
        self.store.write(batch)
    }

    fn write(&self, changes: Vec<(Key, Option<CopyRow>)>) -> Result<(), StoreError> {
        if changes.is_empty() {
            return Ok(());
        }
        let is_proved_batch = |row: CopyRow| row.kind == Kind::Records && row.state == CopyState::Proved;
        let mut batch = Batch::default();
        for ((keeper, object), row) in &changes {
            // A dropped batch is one that a snapshot has replaced, or its drop is undone.
            let is_readable = |row: CopyRow| is_proved_batch(row) || row.is_dropped();
            if self.get(keeper, object).is_some_and(is_proved_batch) && !row.is_some_and(is_readable) {
                self.set_keeper(*keeper, |keeper| keeper.has_records = false)?;
            }
            let key = [&keeper.public_key()[..], &object.to_bytes()].concat();
            match row {
                Some(row) => batch.put(&COPIES, &key, row),
                None => batch.remove(&COPIES, &key),
            }
        }
        self.store.write(batch)?;
        let mut rows = self.rows.write();
        changes.into_iter().for_each(|(key, row)| rows.set(key, row));
        self.changes.send_replace(());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn only_a_proof_makes_a_listed_copy_proved_and_any_other_report_ends_that() {
        let dir = tempfile::tempdir().unwrap();
        let (store, key) = (Store::open(dir.path()).unwrap(), NodeKey::from_secret(&[1; 32]));
        let copies = EncryptedCopies::open(store.clone(), &key).unwrap();
        let (keeper, capture) = (NodeId::from_public_key([2; 32]), Cid::of(Codec::DagCbor, b"capture"));
        let manifest = Cid::of(Codec::Raw, b"object");
        let object = Object { manifest, name: copies.name(&capture), kind: Kind::Capture, bytes: 1 };
        let list =
            |state| copies.note_listed(keeper, &[Listed { object, state, since: Timestamp(0) }]).unwrap();
        let proved =
            |copies: &EncryptedCopies| copies.keepers_of(&capture).first().map(|held| held.is_proved);
        for (report, expected) in [
            (State::Stored, Some(true)),
            (State::Pulling, None),
            (State::Damaged, None),
            (State::Dropped { until: Timestamp(1) }, None),
            (State::Absent, None),
        ] {
            list(State::Absent);
            list(State::Stored);
            assert_eq!(proved(&copies), Some(false));
            let row = copies.get(&keeper, &manifest).unwrap();
            copies.set(keeper, manifest, Some(row.with(CopyState::Proved))).unwrap();
            list(report);
            assert_eq!(proved(&copies), expected, "{report:?}");
            assert_eq!(proved(&EncryptedCopies::open(store.clone(), &key).unwrap()), expected);
        }
    }
}
