//! The videos behind the totals of a summary, so that a page of them needs no pass over the archive.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Bound, Range},
};

use horahora_protocol::{NodeId, Timestamp, VideoId, group::GroupId};
use horahora_storage::tables::aged_key;
use parking_lot::Mutex;

use super::{Assessment, SafetyState};

/// Length of the age at the start of a key.
const AGE_BYTES: usize = size_of::<u64>();

/// A list of videos. A video may have left it since the summary, so callers assess each one again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum List {
    /// The videos that count for a state.
    State(SafetyState),
    /// Those that have the state, but are deleted or belong to followed nodes.
    Uncounted(SafetyState),
    Leftovers,
    /// The videos with a version that exists only on this node.
    OnlyOn(NodeId),
    /// The videos with a version that only this member of a group has.
    OnlyWith(GroupId, NodeId),
}

impl List {
    pub(super) fn all_of(assessment: &Assessment) -> BTreeSet<Self> {
        let mut lists = BTreeSet::from([match assessment.state() {
            _ if assessment.is_leftover() => Self::Leftovers,
            state if assessment.is_counted() => Self::State(state),
            state => Self::Uncounted(state),
        }]);
        for copies in &assessment.versions {
            lists.extend(copies.sole_holder().filter(|_| assessment.is_counted()).map(Self::OnlyOn));
            for (group, member) in &copies.sole_holders {
                lists.insert(Self::OnlyWith(*group, *member));
            }
        }
        lists
    }
}

/// All lists of a summary, newest video first. The keys are those of `VIDEOS_BY_AGE`.
#[derive(Debug, Default)]
pub struct Lists {
    /// All keys in one buffer, because an allocation for each would take more memory than the keys.
    keys: Vec<u8>,
    lists: BTreeMap<List, Vec<Range<u32>>>,
    /// The videos that have entered a list since the summary.
    later: Mutex<BTreeMap<List, BTreeSet<Vec<u8>>>>,
}

impl Lists {
    /// Up to `limit` videos of these lists whose keys are greater than `after`, each with its key.
    #[must_use]
    pub fn page(&self, lists: &[List], after: Option<&[u8]>, limit: usize) -> Vec<(Vec<u8>, VideoId)> {
        let (mut keys, after) = (BTreeSet::new(), after.unwrap_or_default());
        for list in lists {
            let places = self.places(list);
            let start = places.partition_point(|place| key_at(&self.keys, place) <= after);
            keys.extend(places[start..].iter().take(limit).map(|place| key_at(&self.keys, place).to_vec()));
            if let Some(later) = self.later.lock().get(list) {
                keys.extend(
                    later.range::<[u8], _>((Bound::Excluded(after), Bound::Unbounded)).take(limit).cloned(),
                );
            }
        }
        let with_id = |key: Vec<u8>| {
            let id: VideoId = str::from_utf8(&key[AGE_BYTES..]).ok()?.parse().ok()?;
            Some((key, id))
        };
        keys.into_iter().filter_map(with_id).take(limit).collect()
    }

    /// Adds a video during the pass, which ends with [`Self::sort`].
    pub(super) fn add(&mut self, id: &VideoId, added: Timestamp, lists: BTreeSet<List>) {
        let start = self.keys.len() as u32;
        self.keys.extend(aged_key(added, id.as_str().as_bytes()));
        for list in lists {
            self.lists.entry(list).or_default().push(start..self.keys.len() as u32);
        }
    }

    pub(super) fn sort(&mut self) {
        self.keys.shrink_to_fit();
        for places in self.lists.values_mut() {
            places.shrink_to_fit();
            places.sort_unstable_by(|a, b| key_at(&self.keys, a).cmp(key_at(&self.keys, b)));
        }
    }

    /// Adds a video after the pass.
    pub(super) fn add_later(&self, id: &VideoId, added: Timestamp, lists: BTreeSet<List>) {
        let key = aged_key(added, id.as_str().as_bytes());
        for list in lists {
            if self
                .places(&list)
                .binary_search_by(|place| key_at(&self.keys, place).cmp(key.as_slice()))
                .is_err()
            {
                self.later.lock().entry(list).or_default().insert(key.clone());
            }
        }
    }

    /// Whether a counted video has stopped being safe since the pass, or has arrived without enough copies.
    pub(super) fn has_later_risk(&self) -> bool {
        self.later.lock().keys().any(|list| matches!(list, List::State(state) if *state != SafetyState::Safe))
    }

    fn places(&self, list: &List) -> &[Range<u32>] {
        self.lists.get(list).map(Vec::as_slice).unwrap_or_default()
    }
}

fn key_at<'a>(keys: &'a [u8], place: &Range<u32>) -> &'a [u8] {
    &keys[place.start as usize..place.end as usize]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_merge_lists_and_later_videos_newest_first() {
        let id = |name: &str| VideoId::new("example", name).unwrap();
        let (lost, deleted) = (List::State(SafetyState::Lost), List::Uncounted(SafetyState::Lost));
        let mut lists = Lists::default();
        for (name, added, list) in
            [("a", 1, lost), ("b", 4, deleted), ("c", 2, lost), ("d", 3, List::Leftovers)]
        {
            lists.add(&id(name), Timestamp(added), [list].into());
        }
        lists.sort();
        lists.add_later(&id("b"), Timestamp(4), [List::Leftovers].into());
        assert!(!lists.has_later_risk());
        lists.add_later(&id("d"), Timestamp(3), [lost].into());
        assert!(lists.has_later_risk());
        lists.add_later(&id("c"), Timestamp(2), [lost, deleted].into());

        let ids = |page: &[(Vec<u8>, VideoId)]| page.iter().map(|(_, id)| id.clone()).collect::<Vec<_>>();
        let first = lists.page(&[lost, deleted], None, 2);
        assert_eq!(ids(&first), ["b", "d"].map(id));
        assert_eq!(ids(&lists.page(&[lost, deleted], Some(first[1].0.as_slice()), 9)), ["c", "a"].map(id));
        assert!(lists.page(&[List::State(SafetyState::Safe)], None, 9).is_empty());
    }
}
