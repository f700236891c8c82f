//! Complete copies of captures on each node: the latest reports of other nodes, and this node's own count. Stored in
//! the database, because a node that is offline for an hour still has its copies.
//!
//! Nodes exchange this information in a compact form with three terms:
//! - a **mark** stands for a capture: the first eight bytes of its hash;
//! - a **shelf** is the set of a node's marks that start with the same byte, so there are 256 shelves;
//! - a **print** is an eight-byte hash of a shelf: two nodes with the same print have the same marks in it.
//!
//! Example: node A has 200,000 captures and archives one more, with the mark `3f9c…`. B sends A the prints of what it
//! knows of A ([`Copies::known`], 2 kB). Only the print of shelf `3f` has changed. A therefore answers with its own
//! prints, signed, and the 780 marks of that shelf ([`Copies::answer`], 6 kB instead of 1.6 MB). B checks the marks
//! against the signed print and stores them ([`Copies::apply`]). From then on A is among the [`Copies::holders`] of the
//! new capture.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_protocol::{
    Cid, NodeId, NodeKey, Timestamp,
    audit::Audited,
    group::GroupId,
    holdings::{Holdings, mark, marks, write},
    limits,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::copies_key,
};
use horahora_system::clock;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use tokio::sync::watch;

mod caveats;
mod changed_marks;
mod passed;
mod storage_checks;
mod stored;
mod stores;

pub use caveats::KnownCaveats;
pub use changed_marks::ChangedMarks;
pub use stored::SentShelf;
pub use stores::Stores;

use stored::StoredCaptures;

/// Reported copies of all nodes, under `group ‖ node`.
pub const COPIES: Table<CopiesRow> = Table::named("copies");

/// Time after the entry of a capture in which the reports of its author may still lack it.
const REPORT_DELAY_MS: u64 = 5_000;
/// Size after which a response has no further shelves.
const SENT_BYTES: StepLimit = StepLimit::new("bytes of shelves", limits::BATCH_BYTES, 32..=128);

/// A row of [`COPIES`]: the latest report of a node about a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiesRow {
    /// Time of the report.
    pub at: Timestamp,
    /// Disk space for copies, including the part in use, in bytes.
    pub capacity: u64,
    /// Unused part of that space in bytes.
    pub room: u64,
    /// Failure domain of the node.
    pub domain: String,
    /// Whether the node has refused a later report, so that this one says nothing about the present.
    #[serde(default)]
    pub is_withheld: bool,
    /// Marks of captures that the node refuses to store.
    #[serde(default)]
    never: ByteBuf,
    /// Results of the node's latest storage checks of others.
    #[serde(default)]
    audits: Vec<Audited>,
    /// Marks of complete copies, one list per shelf, in the form in which they are sent.
    shelves: Vec<ByteBuf>,
    /// The signed report that has exactly these marks, or nothing.
    #[serde(default)]
    record: ByteBuf,
}

impl CopiesRow {
    /// Marks of the captures that the node refuses to store.
    pub fn refused_marks(&self) -> impl Iterator<Item = u64> {
        marks(&self.never)
    }

    /// Whether the node refuses to store one of these captures.
    #[must_use]
    pub fn refuses(&self, captures: &[Cid]) -> bool {
        marks(&self.never).any(|never| captures.iter().any(|capture| mark(capture) == never))
    }
}

/// Known copies of one node in one group.
#[derive(Debug, Clone, Default)]
struct NodeCopies {
    /// The other fields of the report. Its shelves and its record are empty here.
    row: CopiesRow,
    record: ByteBuf,
    held: StoredCaptures,
    /// Time of the report that last changed the marks. The database has this time instead of that of the latest report:
    /// `published` does not outlast a restart, and a later time would then deny the older videos that the node has just added.
    marks_changed: Timestamp,
    /// Captures that the node published after its latest report, each with the time of its entry.
    published: BTreeMap<u64, Timestamp>,
}

impl NodeCopies {
    fn to_stored(&self) -> CopiesRow {
        let (shelves, record) = (self.held.to_stored(), self.record.clone());
        CopiesRow { at: self.marks_changed, shelves, record, ..self.row.clone() }
    }
}

type All = BTreeMap<GroupId, BTreeMap<NodeId, NodeCopies>>;

/// Result of processing a report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopiesUpdate {
    /// All copies of the node are known now.
    Complete,
    /// The node has more than fits into one answer. Ask it again.
    Partial,
    /// Nothing changed: a later report is known, or the group has too many captures.
    Ignored,
    /// The marks do not match the signed prints.
    Forged,
}

/// Status of this node that is sent along with its copies.
#[derive(Debug, Clone, Default)]
pub struct OwnStatus {
    /// Disk space for copies, including the part in use, in bytes.
    pub capacity: u64,
    /// Unused part of that space in bytes.
    pub room: u64,
    /// Failure domain of this node.
    pub domain: String,
    /// Captures that this node refuses to store.
    pub never: Vec<Cid>,
    /// Results of this node's latest storage checks of others.
    pub audits: Vec<Audited>,
}

/// Handle to the known copies. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Copies {
    pub stores: Stores,
    pub caveats: KnownCaveats,
    pub changed_marks: ChangedMarks,
    store: Store,
    me: NodeId,
    all: Arc<RwLock<All>>,
    audits: Arc<Mutex<storage_checks::StorageChecks>>,
    /// Captures that a node reports, but failed to prove to this one.
    disproved: Arc<RwLock<BTreeSet<(NodeId, Cid)>>>,
    removed_at: Arc<Mutex<Option<Timestamp>>>,
    /// Change counters: one for this node's own copies, one for those of other nodes.
    own: watch::Sender<u64>,
    others: watch::Sender<u64>,
}

impl Copies {
    /// Loads the known copies from the database.
    pub fn open(store: Store, me: NodeId) -> Result<Self, StoreError> {
        let mut all = All::new();
        for (key, mut row) in store.scan(&COPIES, b"", None, usize::MAX)? {
            let Some((group, node)) = copies_of(&key) else { continue };
            let held = StoredCaptures::from_stored(&std::mem::take(&mut row.shelves));
            let record = std::mem::take(&mut row.record);
            let known = NodeCopies { marks_changed: row.at, row, record, held, published: BTreeMap::new() };
            all.entry(group).or_default().insert(node, known);
        }
        let others = watch::Sender::new(0);
        let changed_marks = ChangedMarks::default();
        Ok(Self {
            stores: Stores::open(store.clone(), others.clone())?,
            caveats: KnownCaveats::open(store.clone(), me, others.clone(), changed_marks.clone())?,
            changed_marks,
            audits: Arc::new(Mutex::new(storage_checks::read(&store)?)),
            store,
            me,
            all: Arc::new(RwLock::new(all)),
            disproved: Arc::default(),
            removed_at: Arc::default(),
            own: watch::Sender::new(0),
            others,
        })
    }

    /// Removes the reports of nodes for which `counts` is false.
    pub fn forget(&self, counts: impl Fn(&GroupId, &NodeId) -> bool) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        let mut all = self.all.write();
        for (group, nodes) in &mut *all {
            nodes.retain(|node, _| {
                let stays = *node == self.me || counts(group, node);
                if !stays {
                    batch.remove(&COPIES, &copies_key(group, node));
                }
                stays
            });
        }
        drop(all);
        self.store.write(batch)
    }

    /// Notifies when this node has a new report: its copies changed, or it checked another node.
    #[must_use]
    pub fn own_changed(&self) -> watch::Receiver<u64> {
        self.own.subscribe()
    }

    /// Triggers a new report of this node.
    pub fn announce(&self) {
        self.own.send_modify(|count| *count += 1);
    }

    /// Notifies when the report of another node changes something.
    #[must_use]
    pub fn others_changed(&self) -> watch::Receiver<u64> {
        self.others.subscribe()
    }

    /// Records whether this node has a complete copy of a capture, for each of the capture's groups.
    pub fn set_own(&self, groups: &[GroupId], capture: &Cid, whole: bool) {
        let mut all = self.all.write();
        let mut changed = false;
        for group in groups {
            changed |= all.entry(*group).or_default().entry(self.me).or_default().held.set(capture, whole);
        }
        if changed {
            self.changed_marks.note([mark(capture)]);
            self.announce();
        }
        if changed && !whole {
            *self.removed_at.lock() = Some(clock::steady());
        }
    }

    /// The steady time at which this node's report last lost a copy.
    #[must_use]
    pub fn removed_at(&self) -> Option<Timestamp> {
        *self.removed_at.lock()
    }

    /// Reports this node's copy of a capture, if it has one, in exactly these groups.
    pub fn move_own(&self, capture: &Cid, groups: &[GroupId]) {
        if self.is_reported(&self.me, capture) {
            self.set_own(groups, capture, true);
            let others: Vec<_> =
                self.all.read().keys().filter(|group| !groups.contains(group)).copied().collect();
            self.set_own(&others, capture, false);
        }
    }

    /// Replaces the set of captures of which this node has complete copies.
    pub fn replace_own(&self, whole: &[(Vec<GroupId>, Cid)]) {
        let mut own = BTreeMap::<GroupId, NodeCopies>::new();
        for (groups, capture) in whole {
            for group in groups {
                own.entry(*group).or_default().held.set(capture, true);
            }
        }
        let mut all = self.all.write();
        let mut changed = false;
        for group in all.keys().copied().chain(own.keys().copied()).collect::<BTreeSet<_>>() {
            let nodes = all.entry(group).or_default();
            let now = own.remove(&group);
            let before = nodes.remove(&self.me).unwrap_or_default();
            let different = before.held.difference(&now.clone().unwrap_or_default().held);
            changed |= !different.is_empty();
            self.changed_marks.note(different);
            nodes.extend(now.map(|now| (self.me, now)));
        }
        if changed {
            self.announce();
        }
    }

    /// Nodes with a complete copy of a capture, in any group for which `counts` is true.
    #[must_use]
    pub fn holders(&self, capture: &Cid, counts: impl Fn(&GroupId, &NodeId) -> bool) -> Vec<NodeId> {
        let mut reported = Vec::new();
        for (group, nodes) in &*self.all.read() {
            let holding = nodes.iter().filter(|(_, known)| known.held.contains(capture));
            reported.extend(holding.map(|(node, _)| (*group, *node)));
        }
        // `counts` may read the reports too. Under the lock, it would deadlock with a waiting writer.
        let mut holders = Vec::new();
        for (group, node) in reported {
            if !holders.contains(&node) && counts(&group, &node) {
                holders.push(node);
            }
        }
        holders.retain(|node| !self.is_disproved(node, capture));
        holders
    }

    /// Whether a node reports a complete copy of a capture, even one that it failed to prove.
    #[must_use]
    pub fn is_reported(&self, node: &NodeId, capture: &Cid) -> bool {
        self.all.read().values().filter_map(|nodes| nodes.get(node)).any(|known| known.held.contains(capture))
    }

    /// The same, but only in these groups.
    #[must_use]
    pub fn is_reported_in(&self, groups: &[GroupId], node: &NodeId, capture: &Cid) -> bool {
        let all = self.all.read();
        groups.iter().filter_map(|group| all.get(group)?.get(node)).any(|known| known.held.contains(capture))
    }

    /// Whether another node has reported after `time` that it stores a capture, and has not deleted it.
    #[must_use]
    pub fn is_reported_after(&self, capture: &Cid, time: Timestamp) -> bool {
        self.all.read().values().flatten().any(|(node, known)| {
            known.row.at > time
                && known.held.contains(capture)
                && !known.row.refuses(&[*capture])
                && !self.is_disproved(node, capture)
        })
    }

    /// Sets whether a node has failed to prove its copy of a capture. Such a node is not among the holders.
    pub fn set_disproved(&self, node: NodeId, capture: Cid, is_disproved: bool) {
        let mut all = self.disproved.write();
        let changed = if is_disproved { all.insert((node, capture)) } else { all.remove(&(node, capture)) };
        if changed {
            self.changed_marks.note([mark(&capture)]);
            self.others.send_modify(|count| *count += 1);
            self.announce();
        }
    }

    /// The copies that their holders failed to prove to this node.
    #[must_use]
    pub fn own_disproved(&self) -> Vec<(NodeId, Cid)> {
        self.disproved.read().iter().copied().collect()
    }

    /// Whether any node has failed to prove its copy of a capture.
    #[must_use]
    pub fn has_disproved(&self, capture: &Cid) -> bool {
        self.disproved.read().iter().any(|(_, known)| known == capture)
    }

    fn is_disproved(&self, node: &NodeId, capture: &Cid) -> bool {
        self.disproved.read().contains(&(*node, *capture)) || self.caveats.is_unproven(node, capture)
    }

    /// Records that a node which used to report its copies in a group refuses to do so. Its next report ends this.
    pub fn set_withheld(&self, group: &GroupId, node: &NodeId) -> Result<(), StoreError> {
        let mut all = self.all.write();
        let known = all.get_mut(group).and_then(|nodes| nodes.get_mut(node));
        let Some(known) = known.filter(|known| !known.row.is_withheld) else { return Ok(()) };
        known.row.is_withheld = true;
        let row = known.to_stored();
        drop(all);
        self.others.send_modify(|count| *count += 1);
        self.store.put(&COPIES, &copies_key(group, node), &row)
    }

    /// Whether this node has ever got a node's report of its copies in a group.
    #[must_use]
    pub fn has_report(&self, group: &GroupId, node: &NodeId) -> bool {
        self.all.read().get(group).is_some_and(|nodes| nodes.contains_key(node))
    }

    /// Whether a node refuses to report its copies in a group.
    #[must_use]
    pub fn is_withheld(&self, group: &GroupId, node: &NodeId) -> bool {
        self.all
            .read()
            .get(group)
            .and_then(|nodes| nodes.get(node))
            .is_some_and(|known| known.row.is_withheld)
    }

    /// Records that a node published a capture. A node publishes only what it has, but its next report arrives later.
    pub fn note_published(&self, group: &GroupId, node: &NodeId, capture: &Cid, at: Timestamp) {
        let mut all = self.all.write();
        let known = all.get_mut(group).and_then(|nodes| nodes.get_mut(node));
        if let Some(known) = known.filter(|known| at.plus_ms(REPORT_DELAY_MS) > known.row.at) {
            known.published.insert(mark(capture), at);
        }
    }

    /// Whether the author of a capture has not reported its copies since it made the capture at `made`.
    #[must_use]
    pub fn is_unreported(&self, group: &GroupId, author: &NodeId, capture: &Cid, made: Timestamp) -> bool {
        let all = self.all.read();
        all.get(group).and_then(|nodes| nodes.get(author)).is_none_or(|known| {
            let is_newer = known.row.at < made || known.published.contains_key(&mark(capture));
            is_newer && !known.row.refuses(&[*capture]) && !self.is_disproved(author, capture)
        })
    }

    /// Whether a node has reported that it deleted one of these captures.
    #[must_use]
    pub fn is_deleted_somewhere(&self, groups: &[GroupId], captures: &[Cid]) -> bool {
        let all = self.all.read();
        let mut nodes = groups.iter().filter_map(|group| all.get(group)).flat_map(BTreeMap::values);
        nodes.any(|known| known.row.refuses(captures))
    }

    /// BLAKE3 hash of all copies in a group on nodes for which `counts` is true. Nodes with the same information get
    /// the same hash.
    #[must_use]
    pub fn digest(&self, group: &GroupId, counts: impl Fn(&NodeId) -> bool) -> blake3::Hash {
        let mut hash = blake3::Hasher::new();
        let all = self.all.read();
        // A node without copies may not have reported yet.
        let holds = |(node, known): &(&NodeId, &NodeCopies)| known.held.count() > 0 && counts(node);
        for (node, known) in all.get(group).into_iter().flatten().filter(holds) {
            hash.update(node.public_key()).update(&known.held.prints());
        }
        hash.finalize()
    }

    /// Latest reports of all nodes of a group.
    #[must_use]
    pub fn nodes(&self, group: &GroupId) -> BTreeMap<NodeId, CopiesRow> {
        let all = self.all.read();
        let nodes = all.get(group).into_iter().flatten();
        nodes.map(|(node, known)| (*node, known.row.clone())).collect()
    }

    /// Number of other nodes that report free space for a group.
    #[must_use]
    pub fn count_with_room(&self, group: &GroupId) -> usize {
        let all = self.all.read();
        all.get(group)
            .into_iter()
            .flatten()
            .filter(|(node, known)| **node != self.me && known.row.room > 0)
            .count()
    }

    /// Prints of the known copies of a node in a group, for [`horahora_protocol::message::Request::Kept`].
    #[must_use]
    pub fn known(&self, group: &GroupId, node: &NodeId) -> Vec<u8> {
        let all = self.all.read();
        all.get(group).and_then(|nodes| nodes.get(node)).map(|known| known.held.prints()).unwrap_or_default()
    }

    /// Signed report of this node's copies in a group, and the shelves that the requesting node lacks, as many as fit.
    #[must_use]
    pub fn answer(
        &self,
        key: &NodeKey,
        group: &GroupId,
        status: OwnStatus,
        known: &[u8],
    ) -> (Vec<u8>, Vec<SentShelf>) {
        let all = self.all.read();
        let own = all.get(group).and_then(|nodes| nodes.get(&self.me)).map(|own| own.held.clone());
        drop(all);
        let own = own.unwrap_or_default();
        let OwnStatus { capacity, room, domain, never, audits } = status;
        let never: Vec<_> = never.iter().take(limits::NEVER).map(mark).collect();
        let holdings = Holdings {
            v: 1,
            node: self.me,
            group: *group,
            at: clock::now(),
            shelves: ByteBuf::from(own.prints()),
            capacity,
            room,
            domain,
            never: ByteBuf::from(write(&never)),
            audits,
        };
        (key.sign(holdings).block().1, own.shelves_unlike(known, &SENT_BYTES))
    }

    /// Stores the report of another node. `record` is its signed form.
    pub fn apply(
        &self,
        holdings: &Holdings,
        record: &[u8],
        shelves: &[SentShelf],
    ) -> Result<CopiesUpdate, StoreError> {
        let mut all = self.all.write();
        let nodes = all.entry(holdings.group).or_default();
        let others = nodes.iter().filter(|(node, _)| **node != holdings.node);
        let others: usize = others.map(|(_, other)| other.held.count()).sum();
        let known = nodes.entry(holdings.node).or_default();
        if known.row.at > holdings.at {
            return Ok(CopiesUpdate::Ignored);
        }
        let Some(stored) = known.held.with_shelves(shelves, &holdings.shelves) else {
            return Ok(CopiesUpdate::Forged);
        };
        if others + stored.count() > limits::GROUP_MARKS {
            tracing::warn!(node = %holdings.node, "ignored a report of copies: the group has too many captures");
            return Ok(CopiesUpdate::Ignored);
        }
        let is_exact = stored.prints() == **holdings.shelves;
        let is_partial = !is_exact && !shelves.is_empty();
        let row = CopiesRow {
            // An incomplete report keeps the old time, so that the next part is accepted. A time in the future is
            // limited to now, so that a temporarily wrong clock does not block later reports.
            at: if is_partial { known.row.at } else { holdings.at.min(clock::now()) },
            capacity: holdings.capacity,
            room: holdings.room,
            domain: holdings.domain.clone(),
            is_withheld: false,
            never: holdings.never.clone(),
            audits: holdings.audits.clone(),
            ..CopiesRow::default()
        };
        let has_other_marks = stored != known.held || row.never != known.row.never;
        if has_other_marks {
            known.marks_changed = row.at;
            let refused = [&row, &known.row].map(|row| row.refused_marks().collect::<BTreeSet<_>>());
            self.changed_marks.note(refused[0].symmetric_difference(&refused[1]).copied());
            self.changed_marks.note(stored.difference(&known.held));
        }
        self.changed_marks.note(known.published.keys().copied());
        let changed = has_other_marks
            || known.row.is_withheld
            || row.capacity != known.row.capacity
            || row.domain != known.row.domain
            || row.audits != known.row.audits;
        // An empty first report matters for its disk space, and a first record for passing it on.
        let is_first = known.row.at.0 == 0 || known.record.is_empty();
        known.record = if is_exact { ByteBuf::from(record) } else { ByteBuf::new() };
        known.published.retain(|_, at| is_partial || at.plus_ms(REPORT_DELAY_MS) > holdings.at);
        (known.row, known.held) = (row, stored);
        if changed || is_first {
            let row = known.to_stored();
            drop(all);
            self.store.put(&COPIES, &copies_key(&holdings.group, &holdings.node), &row)?;
            self.others.send_modify(|count| *count += 1);
        }
        Ok(if is_partial { CopiesUpdate::Partial } else { CopiesUpdate::Complete })
    }
}

fn copies_of(key: &[u8]) -> Option<(GroupId, NodeId)> {
    let (group, node) = key.split_at_checked(36)?;
    Some((Cid::from_bytes(group).ok()?, NodeId::from_public_key(node.try_into().ok()?)))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[tokio::test]
    async fn only_changed_shelves_are_sent_and_they_are_stored() {
        let group = Cid::of(Codec::DagCbor, b"group");
        let captures: Vec<_> = (0..600_u32).map(|n| Cid::of(Codec::DagCbor, &n.to_be_bytes())).collect();
        let (dirs, keys) = (
            [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()],
            [1, 2].map(|n| NodeKey::from_secret(&[n; 32])),
        );
        let [maker, reader] = [0, 1]
            .map(|n: usize| Copies::open(Store::open(dirs[n].path()).unwrap(), keys[n].node_id()).unwrap());
        let tell = || {
            let known = reader.known(&group, &keys[0].node_id());
            let (record, shelves) = maker.answer(&keys[0], &group, OwnStatus::default(), &known);
            let holdings = Holdings::decode(&record).unwrap();
            (reader.apply(&holdings, &record, &shelves).unwrap(), shelves.len())
        };
        captures.iter().for_each(|capture| maker.set_own(&[group], capture, true));
        assert_eq!(tell().0, CopiesUpdate::Complete);
        let anybody = |_: &GroupId, _: &NodeId| true;
        assert_eq!(reader.holders(&captures[7], anybody), [keys[0].node_id()]);
        maker.set_own(&[group], &captures[7], false);
        assert_eq!(tell(), (CopiesUpdate::Complete, 1), "one shelf changed");
        assert!(reader.holders(&captures[7], anybody).is_empty());
        let (record, mut shelves) = maker.answer(&keys[0], &group, OwnStatus::default(), b"");
        shelves[0].1.truncate(8);
        let holdings = Holdings::decode(&record).unwrap();
        assert_eq!(
            reader.apply(&holdings, &record, &shelves).unwrap(),
            CopiesUpdate::Forged,
            "marks without a matching signed print are refused"
        );
        drop(reader);
        let again = Copies::open(Store::open(dirs[1].path()).unwrap(), keys[1].node_id()).unwrap();
        assert_eq!(again.holders(&captures[8], anybody), [keys[0].node_id()]);
    }

    #[test]
    fn the_filter_for_holders_runs_without_the_lock() {
        let [group, capture] = [b"group".as_slice(), b"capture"].map(|name| Cid::of(Codec::DagCbor, name));
        let (dir, me) = (tempfile::tempdir().unwrap(), NodeKey::from_secret(&[1; 32]).node_id());
        let copies = Copies::open(Store::open(dir.path()).unwrap(), me).unwrap();
        copies.set_own(&[group], &capture, true);
        assert_eq!(copies.holders(&capture, |_, _| !copies.all.is_locked()), [me]);
    }

    #[tokio::test]
    async fn a_report_without_new_marks_denies_no_capture_after_a_restart() {
        let [group, capture] = [b"group".as_slice(), b"capture"].map(|name| Cid::of(Codec::DagCbor, name));
        let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let keys = [1, 2].map(|n| NodeKey::from_secret(&[n; 32]));
        let stores = [0, 1].map(|n: usize| Store::open(dirs[n].path()).unwrap());
        let open = |n: usize| Copies::open(stores[n].clone(), keys[n].node_id()).unwrap();
        let (maker, reader, made) = (open(0), open(1), Timestamp(1));
        for capacity in [100, 200] {
            let status = OwnStatus { capacity, ..OwnStatus::default() };
            let (record, shelves) = maker.answer(&keys[0], &group, status, b"");
            reader.apply(&Holdings::decode(&record).unwrap(), &record, &shelves).unwrap();
        }
        let (author, restarted) = (keys[0].node_id(), open(1));
        assert!(!reader.is_unreported(&group, &author, &capture, made));
        assert!(restarted.is_unreported(&group, &author, &capture, made));
        assert_eq!(restarted.nodes(&group)[&author].capacity, 200);
    }
}
