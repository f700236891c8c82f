//! Detects that this node is far behind in a group. Its feeds then arrive one after the other, so a video can look missing although
//! its capture is only a feed away.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Timestamp, group::GroupId, message::EntryBlocks};
use horahora_system::clock;
use parking_lot::Mutex;

/// Size of the entries of about 100 downloads. Gossip brings fewer at once.
const LARGE_BATCH_BYTES: usize = 256 << 10;
/// Time after the end of a large batch within which the next one arrives.
const NEXT_BATCH_MS: u64 = 5_000;
/// Maximum duration of a wait. A member that keeps writing large batches must not stop the downloads.
const MAX_WAIT_MS: u64 = 30 * 60_000;
/// Time without a large batch after which a new wait can begin. Jobs would hardly start in a shorter gap.
const MIN_GAP_MS: u64 = 5 * 60_000;

/// The latest large batches of each group. Only new entries that a member has signed count.
#[derive(Debug, Clone, Default)]
pub(super) struct CatchingUp(Arc<Mutex<BTreeMap<GroupId, Batches>>>);

/// The times of a series of large batches, by the steady clock.
#[derive(Debug)]
struct Batches {
    first: Timestamp,
    /// The end of the latest one. `None` while it is applied.
    ended: Option<Timestamp>,
}

impl Batches {
    fn idle_ms(&self, now: Timestamp) -> u64 {
        self.ended.map_or(0, |ended| now.ms_since(ended))
    }
}

/// A large batch that is being applied. The wait lasts until it is dropped, also after an error or a cancellation.
#[derive(Debug)]
pub(super) struct Applying<'a>(&'a CatchingUp, GroupId);

impl Drop for Applying<'_> {
    fn drop(&mut self) {
        if let Some(batches) = self.0.0.lock().get_mut(&self.1) {
            batches.ended = Some(clock::steady());
        }
    }
}

impl CatchingUp {
    /// `None` for a small batch. Batches are applied one at a time.
    #[must_use]
    pub(super) fn begin(
        &self,
        group: GroupId,
        verified: &[EntryBlocks],
        now: Timestamp,
    ) -> Option<Applying<'_>> {
        let bytes =
            |blocks: &EntryBlocks| blocks.entry.len() + blocks.body.as_ref().map_or(0, |body| body.len());
        if verified.iter().map(bytes).sum::<usize>() < LARGE_BATCH_BYTES {
            return None;
        }
        let mut groups = self.0.lock();
        let continued = groups.get(&group).filter(|batches| batches.idle_ms(now) < MIN_GAP_MS);
        let first = continued.map_or(now, |batches| batches.first);
        groups.insert(group, Batches { first, ended: None });
        Some(Applying(self, group))
    }

    pub(super) fn is_on(&self, group: &GroupId, now: Timestamp) -> bool {
        self.0.lock().get(group).is_some_and(|batches| {
            batches.idle_ms(now) < NEXT_BATCH_MS && now < batches.first.plus_ms(MAX_WAIT_MS)
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_bytes::ByteBuf;

    use super::*;
    use crate::feeds::remote::tests::cid;

    fn large_batch() -> [EntryBlocks; 1] {
        [EntryBlocks { entry: ByteBuf::new(), body: Some(vec![0; LARGE_BATCH_BYTES].into()) }]
    }

    /// Applies a batch that takes no time.
    fn apply(state: &CatchingUp, group: GroupId, batch: &[EntryBlocks], now: Timestamp) {
        if let Some(applying) = state.begin(group, batch, now) {
            drop(applying);
            state.0.lock().get_mut(&group).unwrap().ended = Some(now);
        }
    }

    #[test]
    fn only_a_large_batch_begins_the_wait_of_its_group() {
        let (state, group) = (CatchingUp::default(), cid("group"));
        let blocks = EntryBlocks { entry: ByteBuf::new(), body: Some(vec![0; LARGE_BATCH_BYTES / 2].into()) };
        apply(&state, group, std::slice::from_ref(&blocks), Timestamp(0));
        assert!(!state.is_on(&group, Timestamp(0)));
        apply(&state, group, &[blocks.clone(), blocks], Timestamp(0));
        assert!(state.is_on(&group, Timestamp(NEXT_BATCH_MS - 1)));
        assert!(!state.is_on(&group, Timestamp(NEXT_BATCH_MS)) && !state.is_on(&cid("other"), Timestamp(0)));
    }

    #[test]
    fn a_wait_lasts_while_a_slow_batch_is_applied() {
        let (state, group, start) = (CatchingUp::default(), cid("group"), clock::steady());
        let applying = state.begin(group, &large_batch(), start);
        assert!(state.is_on(&group, start.plus_ms(MAX_WAIT_MS - 1)));
        assert!(!state.is_on(&group, start.plus_ms(MAX_WAIT_MS)));
        drop(applying);
        assert!(state.is_on(&group, start.plus_ms(NEXT_BATCH_MS - 1)));
        assert!(!state.is_on(&group, clock::steady().plus_ms(NEXT_BATCH_MS)));
    }

    #[test]
    fn a_wait_ends_although_large_batches_continue() {
        let (state, group, batch) = (CatchingUp::default(), cid("group"), large_batch());
        let waits_at = |ms: u64| {
            apply(&state, group, &batch, Timestamp(ms));
            state.is_on(&group, Timestamp(ms))
        };
        for ms in (0..=2 * MAX_WAIT_MS).step_by(10_000) {
            assert_eq!(waits_at(ms), ms < MAX_WAIT_MS, "{ms}");
        }
        assert!(waits_at(2 * MAX_WAIT_MS + MIN_GAP_MS));
    }
}
