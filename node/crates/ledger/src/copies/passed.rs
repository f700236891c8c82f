//! Passes on the signed reports of other members. Two members that are off at different times never hear from each other.

use horahora_protocol::{
    NodeId, Timestamp, group::GroupId, holdings::Holdings, passed_reports::PASSED_BYTES,
    step_limit::StepLimit,
};
use horahora_storage::db::StoreError;
use serde_bytes::ByteBuf;

use super::{Copies, CopiesUpdate, NodeCopies, SentShelf};

const SENT_BYTES: StepLimit = StepLimit::new("bytes of passed shelves", PASSED_BYTES, 32..=128);

impl Copies {
    /// The time of a node's report, if this node can pass it on.
    #[must_use]
    pub fn passable_time(&self, group: &GroupId, node: &NodeId) -> Option<Timestamp> {
        self.all.read().get(group)?.get(node).filter(|known| is_passable(known)).map(|known| known.row.at)
    }

    /// Whether a report of this time is news. A node that has refused to report must end that itself.
    #[must_use]
    pub fn lacks_report(&self, group: &GroupId, node: &NodeId, at: Timestamp) -> bool {
        let all = self.all.read();
        let known = all.get(group).and_then(|nodes| nodes.get(node));
        known.is_none_or(|known| !known.row.is_withheld && known.row.at < at)
    }

    /// A node's signed report, and the shelves that the requesting node lacks, as many as fit.
    #[must_use]
    pub fn pass_on(
        &self,
        group: &GroupId,
        node: &NodeId,
        prints: &[u8],
    ) -> Option<(ByteBuf, Vec<SentShelf>)> {
        let all = self.all.read();
        let known = all.get(group)?.get(node).filter(|known| is_passable(known))?;
        Some((known.record.clone(), known.held.shelves_unlike(prints, &SENT_BYTES)))
    }

    /// Stores a report that another member has passed on. Its storage checks were chosen for that member, so the known ones stay.
    pub fn apply_passed(
        &self,
        holdings: &Holdings,
        record: &[u8],
        shelves: &[SentShelf],
    ) -> Result<CopiesUpdate, StoreError> {
        let all = self.all.read();
        let known = all.get(&holdings.group).and_then(|nodes| nodes.get(&holdings.node));
        let audits = known.map(|known| known.row.audits.clone()).unwrap_or_default();
        drop(all);
        self.apply(&Holdings { audits, ..holdings.clone() }, record, shelves)
    }
}

fn is_passable(known: &NodeCopies) -> bool {
    !known.record.is_empty() && !known.row.is_withheld
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec, NodeKey, step_limit::shrink_in_thread};
    use horahora_storage::db::Store;

    use super::{super::OwnStatus, *};

    #[tokio::test]
    async fn a_report_reaches_a_third_node_in_steps_and_after_a_restart() {
        let _shrunk = shrink_in_thread(1);
        let group = Cid::of(Codec::DagCbor, b"group");
        let captures: Vec<_> = (0..60_u32).map(|n| Cid::of(Codec::DagCbor, &n.to_be_bytes())).collect();
        let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let keys = [1, 2, 3].map(|n| NodeKey::from_secret(&[n; 32]));
        let stores = [0, 1, 2].map(|n: usize| Store::open(dirs[n].path()).unwrap());
        let open = |n: usize| Copies::open(stores[n].clone(), keys[n].node_id()).unwrap();
        let (maker, middle, node) = (open(0), open(1), keys[0].node_id());
        captures.iter().for_each(|capture| maker.set_own(&[group], capture, true));
        let tell = || {
            let known = middle.known(&group, &node);
            let (record, shelves) = maker.answer(&keys[0], &group, OwnStatus::default(), &known);
            middle.apply(&Holdings::decode(&record).unwrap(), &record, &shelves).unwrap()
        };
        while tell() == CopiesUpdate::Partial {
            assert_eq!(middle.passable_time(&group, &node), None, "a part matches no signature");
        }

        let (restarted, third) = (open(1), open(2));
        let at = restarted.passable_time(&group, &node).unwrap();
        let mut steps = 0;
        while third.lacks_report(&group, &node, at) {
            let (record, shelves) = restarted.pass_on(&group, &node, &third.known(&group, &node)).unwrap();
            third.apply_passed(&Holdings::decode(&record).unwrap(), &record, &shelves).unwrap();
            steps += 1;
        }
        assert!(steps > 1);
        assert!(captures.iter().all(|capture| third.is_reported(&node, capture)));
        assert!(third.passable_time(&group, &node).is_some());
        third.set_withheld(&group, &node).unwrap();
        assert!(!third.lacks_report(&group, &node, Timestamp(u64::MAX)));
        assert_eq!(third.passable_time(&group, &node), None);
    }
}
