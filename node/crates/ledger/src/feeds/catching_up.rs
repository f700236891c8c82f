//! Detects that this node is far behind in a group. Its feeds then arrive one after the other, so a video can look missing although
//! its capture is only a feed away.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::{Timestamp, group::GroupId, message::EntryBlocks};
use parking_lot::Mutex;

/// Size of the entries of about 100 downloads. Gossip brings fewer at once.
const LARGE_BATCH_BYTES: usize = 256 << 10;
/// Time after a large batch within which the next one arrives.
const NEXT_BATCH_MS: u64 = 5_000;

/// The end of each group's wait, by the steady clock. Only new entries that a member has signed count.
#[derive(Debug, Clone, Default)]
pub(super) struct CatchingUp(Arc<Mutex<BTreeMap<GroupId, Timestamp>>>);

impl CatchingUp {
    pub(super) fn note(&self, group: GroupId, verified: &[EntryBlocks], now: Timestamp) {
        let bytes =
            |blocks: &EntryBlocks| blocks.entry.len() + blocks.body.as_ref().map_or(0, |body| body.len());
        if verified.iter().map(bytes).sum::<usize>() >= LARGE_BATCH_BYTES {
            self.0.lock().insert(group, now.plus_ms(NEXT_BATCH_MS));
        }
    }

    pub(super) fn is_on(&self, group: &GroupId, now: Timestamp) -> bool {
        self.0.lock().get(group).is_some_and(|until| now < *until)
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
}
