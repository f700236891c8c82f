//! One owner's objects in memory, so that a request about them wakes no disk.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

use horahora_protocol::{
    Cid, Timestamp,
    encrypted::{Kind, Name, message::Object},
};

use super::{folder::Inventory, rules::Moment};

/// Maximum number of unfinished objects of one owner. It bounds the work that offers without data can cause.
const MAX_INCOMING: usize = 1_024;
/// Maximum number of objects of one owner. Each takes about 400 bytes of memory.
const MAX_OBJECTS: usize = 500_000;

/// The progress of an object that lacks data. It starts from the first blob after a restart, because a power cut can damage files
/// that were not synced.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Transfer {
    /// Place in the order of the offers.
    order: u64,
    /// Number of blobs that are known to be intact.
    pub(super) blobs: usize,
    pub(super) failures: u32,
    /// Time of the next attempt, on the steady clock.
    pub(super) retry_at: Timestamp,
}

/// The objects of one name, and the size of their files. They can share blobs.
#[derive(Debug, Default)]
struct Slot {
    objects: Vec<Cid>,
    bytes: u64,
}

#[derive(Debug, Default)]
pub(super) struct Index {
    objects: BTreeMap<Cid, Object>,
    names: BTreeMap<Name, Slot>,
    /// Objects that have never been complete.
    pub(super) incoming: BTreeMap<Cid, Transfer>,
    pub(super) damaged: BTreeMap<Cid, Transfer>,
    pub(super) dropped: BTreeMap<Cid, Moment>,
    /// Unfinished objects that were given up, and whose files are not deleted yet.
    pub(super) abandoned: Vec<Object>,
    bytes: u64,
    /// Number of complete captures. The revisions of a capture count once.
    captures: u64,
    offers: u64,
}

impl Index {
    /// The sizes are too small until the names of [`Index::unmeasured`] are measured.
    pub(super) fn new(Inventory { complete, unfinished, mut dropped, damaged }: Inventory) -> Self {
        let mut index = Self::default();
        for object in complete {
            if index.insert(object) {
                index.captures += u64::from(index.is_sole_capture(&object));
                index.set_bytes(&object.name, object.bytes.max(index.bytes_of(&object.name)));
            }
        }
        dropped.retain(|cid, _| index.objects.contains_key(cid));
        let damaged = damaged.into_iter().filter(|cid| index.objects.contains_key(cid));
        (index.damaged, index.dropped) = (damaged.map(|cid| (cid, Transfer::default())).collect(), dropped);
        unfinished.into_iter().for_each(|object| index.accept(object));
        index
    }

    pub(super) fn get(&self, cid: &Cid) -> Option<Object> {
        self.objects.get(cid).copied()
    }

    /// An object that is complete, or was before it got damaged.
    pub(super) fn stored(&self, cid: &Cid) -> Option<Object> {
        self.get(cid).filter(|_| !self.incoming.contains_key(cid))
    }

    /// The objects in the order of their addresses.
    pub(super) fn after(&self, cid: Option<Cid>) -> impl Iterator<Item = Object> {
        self.objects
            .range((cid.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
            .map(|(_, one)| *one)
    }

    pub(super) fn of_name(&self, name: &Name) -> Vec<Object> {
        self.names.get(name).iter().flat_map(|slot| &slot.objects).filter_map(|cid| self.get(cid)).collect()
    }

    /// The names whose size does not follow from a single complete object.
    pub(super) fn unmeasured(&self) -> Vec<Name> {
        let is_plain = |slot: &Slot| matches!(slot.objects[..], [only] if !self.incoming.contains_key(&only));
        self.names.iter().filter(|(_, slot)| !is_plain(slot)).map(|(name, _)| *name).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// The size of all files.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn captures(&self) -> u64 {
        self.captures
    }

    /// Whether an object is a capture of which no other revision is complete.
    fn is_sole_capture(&self, object: &Object) -> bool {
        let is_other = |cid: &Cid| *cid != object.manifest && !self.incoming.contains_key(cid);
        object.kind == Kind::Capture
            && !self.names.get(&object.name).is_some_and(|slot| slot.objects.iter().any(is_other))
    }

    /// The number of names with an object that was dropped after a moment, and their size. One deleted video drops all its revisions.
    pub(super) fn deletions(&self, after: Option<Moment>) -> (u64, u64) {
        let later =
            self.dropped_captures().filter(|(_, since)| after.is_none_or(|after| since.is_after(after)));
        let names: BTreeSet<_> = later.map(|(name, _)| name).collect();
        (names.len() as u64, names.iter().map(|name| self.bytes_of(name)).sum())
    }

    /// Owners also drop the batches of records that a snapshot has replaced, which is no cause for a warning.
    pub(super) fn dropped_captures(&self) -> impl Iterator<Item = (Name, Moment)> {
        let objects = self.dropped.iter().filter_map(|(cid, since)| Some((self.get(cid)?, *since)));
        objects.filter(|(object, _)| object.kind == Kind::Capture).map(|(object, since)| (object.name, since))
    }

    pub(super) fn bytes_of(&self, name: &Name) -> u64 {
        self.names.get(name).map_or(0, |slot| slot.bytes)
    }

    pub(super) fn set_bytes(&mut self, name: &Name, bytes: u64) {
        if let Some(slot) = self.names.get_mut(name) {
            self.bytes =
                self.bytes.saturating_sub(std::mem::replace(&mut slot.bytes, bytes)).saturating_add(bytes);
        }
    }

    /// The least space that an object still needs. A new revision shares most blobs with the last one.
    pub(super) fn needed_bytes(&self, object: &Object) -> u64 {
        object.bytes.saturating_sub(self.bytes_of(&object.name))
    }

    /// The least space that all unfinished objects need. Revisions of one video count once.
    pub(super) fn incoming_bytes(&self) -> u64 {
        let mut by_name = BTreeMap::<Name, u64>::new();
        for object in self.incoming.keys().filter_map(|cid| self.objects.get(cid)) {
            let bytes = by_name.entry(object.name).or_default();
            *bytes = self.needed_bytes(object).max(*bytes);
        }
        by_name.into_values().fold(0, u64::saturating_add)
    }

    pub(super) fn is_queue_full(&self) -> bool {
        self.incoming.len() + self.abandoned.len() >= MAX_INCOMING
    }

    pub(super) fn has_too_many(&self) -> bool {
        self.objects.len() >= MAX_OBJECTS
    }

    /// Queues an object that is not known yet.
    pub(super) fn accept(&mut self, object: Object) {
        if self.insert(object) {
            self.offers += 1;
            self.abandoned.retain(|other| *other != object);
            self.incoming.insert(object.manifest, Transfer { order: self.offers, ..Transfer::default() });
        }
    }

    pub(super) fn transfer(&mut self, cid: &Cid) -> Option<&mut Transfer> {
        self.incoming.get_mut(cid).or_else(|| self.damaged.get_mut(cid))
    }

    /// The objects to fetch now: records first, because captures cannot be restored without them. Repairs follow.
    pub(super) fn due(&self, takes_new: bool, now: Timestamp) -> Vec<Object> {
        let repairs = self.damaged.iter().filter(|(cid, _)| !self.dropped.contains_key(cid));
        let all = repairs.chain(self.incoming.iter().filter(|_| takes_new));
        let ready = all.filter(|(_, transfer)| transfer.retry_at <= now);
        let mut due: Vec<_> =
            ready.filter_map(|(cid, transfer)| Some((self.get(cid)?, transfer.order))).collect();
        due.sort_by_key(|(object, order)| (object.kind != Kind::Records, *order));
        due.into_iter().map(|(object, _)| object).collect()
    }

    pub(super) fn complete(&mut self, object: &Object) {
        self.damaged.remove(&object.manifest);
        if self.incoming.remove(&object.manifest).is_some() {
            self.captures += u64::from(self.is_sole_capture(object));
        }
    }

    /// Gives up an object, unless it has ever been complete.
    pub(super) fn abandon(&mut self, cid: &Cid) {
        if let Some(object) = self.get(cid).filter(|_| self.incoming.contains_key(cid)) {
            self.remove(&object);
            self.abandoned.push(object);
        }
    }

    pub(super) fn remove(&mut self, object: &Object) {
        let cid = &object.manifest;
        if self.objects.remove(cid).is_some() && self.incoming.remove(cid).is_none() {
            self.captures -= u64::from(self.is_sole_capture(object));
        }
        self.damaged.remove(cid);
        self.dropped.remove(cid);
        let Some(slot) = self.names.get_mut(&object.name) else { return };
        slot.objects.retain(|other| other != cid);
        if slot.objects.is_empty() {
            self.set_bytes(&object.name, 0);
            self.names.remove(&object.name);
        }
    }

    /// Returns whether the object is new.
    fn insert(&mut self, object: Object) -> bool {
        let is_new = !self.objects.contains_key(&object.manifest);
        if is_new {
            self.objects.insert(object.manifest, object);
            self.names.entry(object.name).or_default().objects.push(object.manifest);
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    fn object(number: usize, name: u8, kind: Kind) -> Object {
        Object {
            manifest: Cid::of(Codec::Raw, &number.to_le_bytes()),
            name: Name([name; 32]),
            kind,
            bytes: 10,
        }
    }

    #[test]
    fn records_come_first_and_repairs_before_new_captures() {
        let [damaged, dropped, first, second] = [0, 1, 2, 3].map(|number| object(number, 0, Kind::Capture));
        let records = object(4, 1, Kind::Records);
        let mut index = Index::new(Inventory {
            complete: vec![damaged, dropped],
            unfinished: vec![first, second, records],
            dropped: [(dropped.manifest, Moment::default())].into(),
            damaged: [damaged.manifest, dropped.manifest].into(),
        });
        assert_eq!(index.due(true, Timestamp(0)), [records, damaged, first, second]);
        assert_eq!(index.due(false, Timestamp(0)), [damaged]);
        assert_eq!((index.captures(), index.bytes(), index.incoming_bytes()), (1, 10, 10));
        assert_eq!([None, Some(Moment::default())].map(|after| index.deletions(after)), [(1, 10), (0, 0)]);
        [damaged, first].iter().for_each(|object| index.abandon(&object.manifest));
        assert_eq!(index.abandoned, [first], "an object that was complete is never given up");
        index.accept(object(5, 1, Kind::Records));
        assert_eq!(index.incoming_bytes(), 10, "objects of one name share their blobs");
    }

    #[test]
    fn offers_that_are_dropped_at_once_still_fill_the_queue() {
        let mut index = Index::default();
        for number in 0..MAX_INCOMING {
            assert!(!index.is_queue_full());
            let object = object(number, 0, Kind::Records);
            index.accept(object);
            index.abandon(&object.manifest);
        }
        assert!(index.is_queue_full());
    }
}
