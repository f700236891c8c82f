//! Chooses the node for each regular comparison. As in Trickle (RFC 6206), the pauses grow while nothing changes on this node.
//!
//! A change that gossip lost still arrives: the node that has it starts a comparison, and the other one then compares in return.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_ledger::copies::Copies;
use horahora_protocol::{NodeId, Timestamp, codec, group::GroupId};
use horahora_system::clock;
use parking_lot::Mutex;
use tokio::time::{MissedTickBehavior, interval};

use super::{ANTI_ENTROPY, FeedSync, heads::compare_with};

/// A pause is this many times as long as the unchanged time before it.
const PAUSE_FACTOR: u64 = 3;
const MAX_PAUSE_MS: u64 = 3_600_000;
/// A change of the system clock by this much is news, because other nodes check their clocks against it.
const CLOCK_STEP_MS: u64 = 60_000;

/// The first and the latest successful comparison with one node, while the state was the same.
#[derive(Debug, Clone, Copy)]
struct Unchanged {
    state: blake3::Hash,
    first: Timestamp,
    last: Timestamp,
}

#[derive(Debug, Default)]
struct Schedule(BTreeMap<NodeId, Unchanged>);

impl Schedule {
    fn is_due(&self, node: &NodeId, state: blake3::Hash, now: Timestamp) -> bool {
        self.get(node, state).is_none_or(|Unchanged { first, last, .. }| {
            now.ms_since(last) >= (last.ms_since(first) * PAUSE_FACTOR).min(MAX_PAUSE_MS)
        })
    }

    fn record(&mut self, node: NodeId, state: blake3::Hash, now: Timestamp) {
        let first = self.get(&node, state).map_or(now, |known| known.first);
        self.0.insert(node, Unchanged { state, first, last: now });
    }

    fn get(&self, node: &NodeId, state: blake3::Hash) -> Option<Unchanged> {
        self.0.get(node).copied().filter(|known| known.state == state)
    }
}

pub(super) async fn keep_comparing(sync: FeedSync) {
    let (schedule, mut turns) = (Arc::new(Mutex::new(Schedule::default())), interval(ANTI_ENTROPY));
    turns.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut room = 0;
    loop {
        turns.tick().await;
        let mut peers = sync.deps().net.peers();
        // Nodes of the open network are not stored.
        peers.retain(|node, _| sync.deps().net.book().get(node).is_some());
        schedule.lock().0.retain(|node, _| peers.contains_key(node));
        if peers.is_empty() {
            continue;
        }
        let (own, now) = (own_state(&sync, &mut room).await, clock::steady());
        let due: Vec<_> = peers
            .into_iter()
            .map(|(node, peer)| {
                (node, own.clone().update(&codec::encode(&(peer.since, peer.follow))).finalize())
            })
            .filter(|(node, state)| schedule.lock().is_due(node, *state, now))
            .collect();
        let index = usize::from(u16::from_le_bytes(clock::random())) % due.len().max(1);
        if let Some(&(node, state)) = due.get(index) {
            let schedule = Arc::clone(&schedule);
            sync.spawn(move |sync| async move {
                if compare_with(&sync, node).await {
                    schedule.lock().record(node, state, now);
                }
            });
        }
    }
}

/// Hashes everything that a comparison sends, except for times. `room` is the free space in the previous hash.
async fn own_state(sync: &FeedSync, room: &mut u64) -> Box<blake3::Hasher> {
    let (deps, mut hash) = (sync.deps(), Box::new(blake3::Hasher::new()));
    let views = deps.groups.all();
    let groups: Vec<_> = views.iter().map(|view| view.id).collect();
    hash.update(&own_reports(deps.catalogue.copies(), deps.catalogue.me(), &groups));
    for view in views {
        let claims: Vec<_> = deps.claims.known(view.id).await.into_iter().map(|(block, _)| block).collect();
        let heads = deps.feeds.remote_heads(&view.id).unwrap_or_default();
        let refused = deps.catalogue.holdings.refused(&view.id).unwrap_or_default();
        let budget = deps.catalogue.budgets.get(&view.id);
        hash.update(&codec::encode(&(view.id, view.proofs.len(), heads, claims, refused, budget)));
    }
    hash.update(&codec::encode(&deps.feeds.own_heads().await));
    for known in sync.0.presences.lock().values().map(|known| &known.presence) {
        hash.update(&codec::encode(&(&known.name, known.videos, known.bytes, &known.addresses)));
    }
    let stored_bytes = deps.catalogue.holdings.totals().bytes;
    *room = settled(*room, deps.share.room(stored_bytes));
    let space = [deps.share.capacity(stored_bytes), *room];
    let clock_steps = clock::now().0.abs_diff(clock::steady().0) / CLOCK_STEP_MS;
    let addresses = crate::for_ticket(&deps.net.addresses());
    hash.update(&codec::encode(&(stored_bytes, space, deps.quiet_hours.is_spent(), clock_steps, addresses)));
    hash
}

/// This node's copies, its neighbours, and the nodes that fail its storage checks. Passed checks are left out: they happen
/// every day, and `publish` announces them.
fn own_reports(copies: &Copies, me: NodeId, groups: &[GroupId]) -> Vec<u8> {
    let stored: Vec<_> =
        groups.iter().map(|group| *copies.digest(group, |node| *node == me).as_bytes()).collect();
    let failing: BTreeSet<_> =
        copies.audits().iter().filter(|check| check.failing.is_some()).map(|check| check.node).collect();
    codec::encode(&(stored, failing, copies.stores.reported_by(&me)))
}

/// Ignores changes of up to a quarter. Other programs change the free space all the time.
fn settled(before: u64, now: u64) -> u64 {
    if now.abs_diff(before) > before / 4 { now } else { before }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};
    use horahora_storage::db::Store;

    use super::*;

    /// The seconds of the comparisons in three hours, with a change at this second.
    fn comparisons(change_s: u64) -> Vec<u64> {
        let (mut schedule, node, mut times) =
            (Schedule::default(), NodeId::from_public_key([1; 32]), Vec::new());
        for second in (0..3 * 3_600).step_by(25) {
            let (state, now) = (blake3::hash(&[u8::from(second >= change_s)]), Timestamp(second * 1_000));
            if schedule.is_due(&node, state, now) {
                schedule.record(node, state, now);
                times.push(second);
            }
        }
        times
    }

    #[test]
    fn pauses_grow_to_an_hour_and_a_change_ends_them() {
        assert_eq!(comparisons(0), [0, 25, 100, 400, 1_600, 5_200, 8_800]);
        assert_eq!(comparisons(10_000)[7..], [10_000, 10_025, 10_100, 10_400]);
    }

    #[tokio::test]
    async fn passed_checks_and_reports_of_others_are_no_change() {
        let [me, other] = [1, 2].map(|byte| NodeId::from_public_key([byte; 32]));
        let [group, capture] = [1, 2].map(|byte| Cid::of(Codec::DagCbor, &[byte]));
        let dir = tempfile::tempdir().unwrap();
        let copies = Copies::open(Store::open(dir.path()).unwrap(), me).unwrap();
        let state = || own_reports(&copies, me, &[group]);
        let mut last = state();
        let mut has_changed = || std::mem::replace(&mut last, state()) != state();
        for (is_proven, is_change) in [(true, false), (false, true), (false, false), (true, true)] {
            copies.audited(other, is_proven).unwrap();
            assert_eq!(has_changed(), is_change);
        }
        copies.stores.report(other, [me].into()).unwrap();
        assert!(!has_changed());
        copies.stores.report(me, [other].into()).unwrap();
        assert!(has_changed());
        copies.set_own(&[group], &capture, true);
        assert!(has_changed());
    }

    #[test]
    fn only_large_changes_of_free_space_count() {
        assert_eq!([0, 74, 75, 125, 126].map(|now| settled(100, now)), [0, 74, 100, 100, 126]);
        assert_eq!(settled(0, 1), 1);
    }
}
