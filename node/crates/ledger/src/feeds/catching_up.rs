//! Detects that this node is far behind in a group. Its feeds then arrive one after the other, so a video can look missing although
//! its capture is only a feed away.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Timestamp, group::GroupId, message::EntryBlocks};
use parking_lot::Mutex;

/// Size of the entries of about 100 downloads. Gossip brings fewer at once.
const LARGE_BATCH_BYTES: usize = 256 << 10;
/// Time after a large batch within which the next one arrives.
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
    last: Timestamp,
}

impl CatchingUp {
    pub(super) fn note(&self, group: GroupId, verified: &[EntryBlocks], now: Timestamp) {
        let bytes =
            |blocks: &EntryBlocks| blocks.entry.len() + blocks.body.as_ref().map_or(0, |body| body.len());
        if verified.iter().map(bytes).sum::<usize>() >= LARGE_BATCH_BYTES {
            let mut groups = self.0.lock();
            let continued = groups.get(&group).filter(|batches| now.ms_since(batches.last) < MIN_GAP_MS);
            let first = continued.map_or(now, |batches| batches.first);
            groups.insert(group, Batches { first, last: now });
        }
    }

    pub(super) fn is_on(&self, group: &GroupId, now: Timestamp) -> bool {
        self.0.lock().get(group).is_some_and(|batches| {
            now < batches.last.plus_ms(NEXT_BATCH_MS).min(batches.first.plus_ms(MAX_WAIT_MS))
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_bytes::ByteBuf;

    use super::*;
    use crate::feeds::remote::tests::cid;

    #[test]
    fn only_a_large_batch_begins_the_wait_of_its_group() {
        let (state, group) = (CatchingUp::default(), cid("group"));
        let blocks = EntryBlocks { entry: ByteBuf::new(), body: Some(vec![0; LARGE_BATCH_BYTES / 2].into()) };
        state.note(group, std::slice::from_ref(&blocks), Timestamp(0));
        assert!(!state.is_on(&group, Timestamp(0)));
        state.note(group, &[blocks.clone(), blocks], Timestamp(0));
        assert!(state.is_on(&group, Timestamp(NEXT_BATCH_MS - 1)));
        assert!(!state.is_on(&group, Timestamp(NEXT_BATCH_MS)) && !state.is_on(&cid("other"), Timestamp(0)));
    }

    #[test]
    fn a_wait_ends_although_large_batches_continue() {
        let (state, group) = (CatchingUp::default(), cid("group"));
        let batch = [EntryBlocks { entry: ByteBuf::new(), body: Some(vec![0; LARGE_BATCH_BYTES].into()) }];
        let waits_at = |ms: u64| {
            state.note(group, &batch, Timestamp(ms));
            state.is_on(&group, Timestamp(ms))
        };
        for ms in (0..=2 * MAX_WAIT_MS).step_by(10_000) {
            assert_eq!(waits_at(ms), ms < MAX_WAIT_MS, "{ms}");
        }
        assert!(waits_at(2 * MAX_WAIT_MS + MIN_GAP_MS));
    }
}
