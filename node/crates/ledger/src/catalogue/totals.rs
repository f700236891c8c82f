//! Adds up what this node stores. Captures of the same files share one pack, which counts once.

use std::collections::BTreeMap;

use horahora_protocol::{group::GroupId, message::Presence};
use horahora_storage::tables::Holding;

/// Number and size of stored captures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Totals {
    /// Number of complete copies.
    pub whole: u64,
    /// Number of incomplete captures.
    pub part: u64,
    /// Space that they take, in bytes.
    pub bytes: u64,
    /// Size of their blobs, of which many share their bytes. Only known for this node.
    pub blob_bytes: u64,
    /// Estimate for the previews and renditions that they still lack. Only known for this node.
    pub awaited_bytes: u64,
}

impl std::ops::Add for Totals {
    type Output = Self;

    fn add(self, more: Self) -> Self {
        Self {
            whole: self.whole.saturating_add(more.whole),
            part: self.part.saturating_add(more.part),
            bytes: self.bytes.saturating_add(more.bytes),
            blob_bytes: self.blob_bytes.saturating_add(more.blob_bytes),
            awaited_bytes: self.awaited_bytes.saturating_add(more.awaited_bytes),
        }
    }
}

impl Totals {
    /// Totals of a group as reported by another node.
    #[must_use]
    pub fn of(presence: &Presence) -> Self {
        Self { whole: presence.videos, part: presence.parts, bytes: presence.bytes, ..Self::default() }
    }
}

/// Totals of this node for each group, and for everything under `None`.
#[derive(Debug, Default)]
pub(super) struct Sums(BTreeMap<Option<GroupId>, Sum>);

impl Sums {
    pub(super) fn of(&self, group: Option<GroupId>) -> Totals {
        self.0.get(&group).map(|sum| sum.totals).unwrap_or_default()
    }

    pub(super) fn change(&mut self, groups: &[GroupId], old: Option<Holding>, new: Option<Holding>) {
        for group in groups.iter().copied().map(Some).chain([None]) {
            let sum = self.0.entry(group).or_default();
            old.iter().filter(|row| row.blobs > 0).for_each(|row| sum.remove(row));
            new.iter().filter(|row| row.blobs > 0).for_each(|row| sum.add(row));
        }
    }
}

#[derive(Debug, Default)]
struct Sum {
    totals: Totals,
    packs: BTreeMap<u64, CountedPack>,
}

#[derive(Debug, Default)]
struct CountedPack {
    /// Number of its incomplete and of its complete captures.
    captures: [u32; 2],
    bytes: u64,
}

impl Sum {
    fn add(&mut self, row: &Holding) {
        let mut is_first = true;
        self.totals.blob_bytes += row.bytes;
        self.totals.awaited_bytes += row.awaited_bytes;
        self.totals.bytes += row.disk_bytes();
        if let Some((key, bytes)) = row.pack {
            let pack = self.packs.entry(key).or_default();
            pack.captures[usize::from(row.is_whole())] += 1;
            is_first = pack.captures[usize::from(row.is_whole())] == 1;
            self.totals.bytes = self.totals.bytes.saturating_sub(std::mem::replace(&mut pack.bytes, bytes));
        }
        *self.count(row) += u64::from(is_first);
    }

    fn remove(&mut self, row: &Holding) {
        let (mut is_last, mut freed) = (true, row.disk_bytes());
        if let Some((key, bytes)) = row.pack
            && let Some(pack) = self.packs.get_mut(&key)
        {
            let captures = &mut pack.captures[usize::from(row.is_whole())];
            *captures = captures.saturating_sub(1);
            (is_last, freed) = (*captures == 0, freed.saturating_sub(bytes));
            if pack.captures == [0, 0] {
                freed += pack.bytes;
                self.packs.remove(&key);
            }
        }
        self.totals.blob_bytes = self.totals.blob_bytes.saturating_sub(row.bytes);
        self.totals.awaited_bytes = self.totals.awaited_bytes.saturating_sub(row.awaited_bytes);
        self.totals.bytes = self.totals.bytes.saturating_sub(freed);
        let count = self.count(row);
        *count = count.saturating_sub(u64::from(is_last));
    }

    fn count(&mut self, row: &Holding) -> &mut u64 {
        if row.is_whole() { &mut self.totals.whole } else { &mut self.totals.part }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pack_counts_once_and_until_its_last_capture_is_gone() {
        let row = |key: u64, bytes: u64| {
            Some(Holding {
                blobs: 1,
                of_blobs: 1,
                copy_bytes: Some(bytes + 1),
                pack: Some((key, bytes)),
                ..Holding::default()
            })
        };
        let mut sums = Sums::default();
        for (old, new, expected) in [
            (None, row(1, 100), (1, 101)),
            (None, row(1, 110), (1, 112)),
            (None, row(2, 50), (2, 163)),
            (row(1, 110), None, (2, 162)),
            (row(1, 100), None, (1, 51)),
            (row(2, 50), None, (0, 0)),
        ] {
            sums.change(&[], old, new);
            assert_eq!((sums.of(None).whole, sums.of(None).bytes), expected);
        }
    }
}
