//! Decides after a start whether this node continues its feed or begins a new incarnation.
//!
//! On an older disk, the next entry would get a number that other nodes already have, and that is a fork. A feed therefore
//! continues only if other nodes or the [`RunRecord`] show that it is complete.

use std::{collections::BTreeMap, time::Duration};

use horahora_protocol::{NodeId, Timestamp, group::GroupId, heads::FeedHead};
use horahora_storage::tables::OwnFeed;
use horahora_system::{boxed, clock, tasks::Tasks};

use super::{
    Feeds, FeedsError,
    run_record::{Finding, RunRecord},
};

/// Maximum time that the first write after a start waits for other nodes to confirm the head of the own feed.
const CONFIRM_LIMIT: Duration = Duration::from_secs(10);
/// Longest time without any connection after which a feed can continue. It spans a night or a day off, and a longer pause costs at
/// most one feed in this time.
const MAX_OFFLINE_MS: u64 = 2 * clock::DAY_MS;
/// Interval at which the record notes that the node still runs.
const RECORD_INTERVAL: Duration = Duration::from_secs(60);

/// Why an own feed cannot simply be continued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Doubt {
    /// Other nodes may have later entries. Without a confirmation, a new incarnation begins.
    Unconfirmed,
    /// This node has no later entries, but may have been offline since the image was made. A second node settles the doubt, because
    /// nodes that are online together have each other's entries.
    ConfirmedOnce(NodeId),
    /// The node ran on this computer with the same head a moment ago. Unless another node has later entries, the feed continues.
    Restarted,
    /// A new incarnation begins whatever other nodes report, because they may be out of date too.
    Outdated,
}

/// The doubt about a feed that other nodes may have read. An empty one is given up, which leaves no feed behind.
///
/// `last_seen` is the last connection that the database knows of. An image is at least that old.
pub(super) fn doubt_at_start(own: &OwnFeed, last_seen: Timestamp) -> Doubt {
    let is_recent = clock::now().ms_since(last_seen) <= MAX_OFFLINE_MS;
    if own.head.is_some() && is_recent { Doubt::Unconfirmed } else { Doubt::Outdated }
}

/// Compares the own feeds with the record of this node's last run, and keeps that record up to date. Call it before the first write.
#[boxed]
pub async fn keep_record(feeds: &Feeds, tasks: &Tasks) {
    open_record(feeds).await;
    let feeds = feeds.clone();
    tasks.spawn("run-record", async move {
        let mut ticks = tokio::time::interval(RECORD_INTERVAL);
        loop {
            ticks.tick().await;
            record(&feeds, feeds.own.lock().await.values());
        }
    });
}

/// Waits until the next entry of this node in a group cannot fork its feed.
pub(super) async fn wait(feeds: &Feeds, group: &GroupId) -> Result<(), FeedsError> {
    let mut doubts = feeds.doubts.subscribe();
    let decided = doubts.wait_for(|doubts| doubts.get(group).is_none_or(|doubt| *doubt == Doubt::Outdated));
    drop(tokio::time::timeout(CONFIRM_LIMIT, decided).await);
    if doubt(feeds, group).is_some() { decide_alone(feeds, group).await } else { Ok(()) }
}

/// Handles the heads of another node, if they include the feed that this node writes.
pub(super) async fn compare(
    feeds: &Feeds,
    group: &GroupId,
    peer: NodeId,
    listed: &[FeedHead],
) -> Result<(), FeedsError> {
    let mut own = feeds.own.lock().await;
    let Some((incarnation, ours)) = own.get(group).map(|own| (own.incarnation, own.head)) else {
        return Ok(());
    };
    let Some((.., theirs)) = listed.iter().find(|feed| (feed.0, feed.1) == (feeds.me(), incarnation)) else {
        return Ok(());
    };
    if ours.is_some_and(|ours| theirs.seq < ours.seq || *theirs == ours) {
        confirm(feeds, group, peer);
        return Ok(());
    }
    tracing::warn!(
        %group,
        "other nodes have later entries of this node's feed, as after a restored backup; starting a new incarnation"
    );
    feeds.begin_incarnation(&mut own, group).await
}

/// Notes that another node has no later entries of the feed that this node writes.
pub(super) fn confirm(feeds: &Feeds, group: &GroupId, peer: NodeId) {
    let me = feeds.me();
    let is_only_other_member = feeds
        .groups
        .get(group)
        .is_some_and(|view| view.group.members.keys().copied().filter(|node| *node != me).eq([peer]));
    feeds.doubts.send_if_modified(|doubts| {
        let Some(before) = doubts.get(group).copied() else { return false };
        let after = after_confirmation(before, peer, is_only_other_member);
        match after {
            Some(doubt) => _ = doubts.insert(*group, doubt),
            None => _ = doubts.remove(group),
        }
        after != Some(before)
    });
}

/// The doubt that remains. `None` lets the feed continue.
fn after_confirmation(doubt: Doubt, peer: NodeId, is_only_other_member: bool) -> Option<Doubt> {
    match doubt {
        Doubt::Outdated => Some(doubt),
        Doubt::Restarted => None,
        _ if is_only_other_member => None,
        Doubt::Unconfirmed => Some(Doubt::ConfirmedOnce(peer)),
        Doubt::ConfirmedOnce(first) => (first == peer).then_some(doubt),
    }
}

/// Records the heads that are known to be the latest. Call it with the own feeds locked, and before other nodes can read the heads.
pub(super) fn record<'a>(feeds: &Feeds, own: impl Iterator<Item = &'a OwnFeed>) {
    if let Some(record) = feeds.run_record.lock().as_mut() {
        let latest = own.filter(|own| matches!(doubt(feeds, &own.group), None | Some(Doubt::Restarted)));
        record.update(latest.filter_map(|own| Some((own.group, own.head?.entry))));
    }
}

async fn open_record(feeds: &Feeds) {
    // No node confirms the local feed, but a keeper of the log may have later entries. Only a new incarnation lets them return.
    let local = feeds.groups.local();
    if feeds.catalogue.out_of_date.has_keepers() && feeds.own.lock().await.contains_key(&local) {
        feeds.doubts.send_modify(|all| _ = all.insert(local, Doubt::Outdated));
    }
    let record = match RunRecord::open(&feeds.me()) {
        Ok(record) => record,
        Err(error) => {
            tracing::info!(
                "could not keep the heads of this node's feeds in memory for its next start: {error}"
            );
            return;
        }
    };
    let mut doubts = BTreeMap::new();
    for own in feeds.own.lock().await.values().filter(|own| !own.left) {
        match own.head.map(|head| record.compare(&own.group, &head.entry)) {
            Some(Finding::Latest) if own.group == local => {
                feeds.doubts.send_modify(|all| _ = all.remove(&local))
            }
            _ if own.group == local => {}
            Some(Finding::Replaced) => _ = doubts.insert(own.group, Doubt::Outdated),
            Some(Finding::Latest) if doubt(feeds, &own.group).is_some() => {
                doubts.insert(own.group, Doubt::Restarted);
            }
            _ => {}
        }
    }
    feeds.doubts.send_modify(|all| all.extend(doubts));
    *feeds.run_record.lock() = Some(record);
}

async fn decide_alone(feeds: &Feeds, group: &GroupId) -> Result<(), FeedsError> {
    // Several writes can wait at once, and only the first one decides.
    let mut own = feeds.own.lock().await;
    match doubt(feeds, group) {
        None | Some(Doubt::Restarted) => {
            feeds.doubts.send_if_modified(|doubts| doubts.remove(group).is_some());
            Ok(())
        }
        Some(Doubt::Unconfirmed | Doubt::ConfirmedOnce(_) | Doubt::Outdated) => {
            tracing::info!(%group, "the end of this node's feed is not confirmed; starting a new incarnation");
            feeds.begin_incarnation(&mut own, group).await
        }
    }
}

fn doubt(feeds: &Feeds, group: &GroupId) -> Option<Doubt> {
    feeds.doubts.borrow().get(group).copied()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use horahora_protocol::{
        NodeKey,
        feed::{FeedId, Head},
    };
    use horahora_storage::{
        db::Batch,
        tables::{PEERS, PeerRow},
    };

    use super::*;
    use crate::feeds::{membership, remote::tests::feeds};

    fn peer(number: u8) -> NodeId {
        NodeKey::from_secret(&[number; 32]).node_id()
    }

    fn set_last_seen(node: &Feeds, hours_ago: u64) {
        let seen = Timestamp(clock::now().0 - hours_ago * 3_600_000);
        node.store.put(&PEERS, &[1; 32], &PeerRow { seen, ..PeerRow::default() }).unwrap();
    }

    /// A node that has met another one, and its group.
    async fn founder(dir: &std::path::Path) -> (Feeds, GroupId) {
        let node = feeds(dir).await;
        open_record(&node).await;
        set_last_seen(&node, 0);
        let group = membership::create(&node, "Keepers", false, 0).await.unwrap();
        (node, group)
    }

    /// Without the record, as after a restart of the computer.
    async fn start(node: &Feeds) -> Feeds {
        Feeds::open(Arc::clone(&node.key), node.catalogue.clone(), "n").await.unwrap()
    }

    /// Returns the feed of the new entry.
    async fn write_alone(node: &Feeds, group: &GroupId) -> FeedId {
        decide_alone(node, group).await.unwrap();
        node.publish(&[*group], node.profile(), |_, _| ()).await.unwrap();
        node.own_head_in(group).await.unwrap().0
    }

    #[tokio::test]
    async fn restarts_continue_the_feed_and_an_older_database_does_not() {
        let dir = tempfile::tempdir().unwrap();
        let (mut node, group) = founder(dir.path()).await;
        let (feed, old_head) = node.own_head_in(&group).await.unwrap();
        let old = node.own.lock().await[&group].clone();
        for _ in 0..5 {
            node = start(&node).await;
            open_record(&node).await;
            assert_eq!(doubt(&node, &group), Some(Doubt::Restarted));
            assert_eq!(write_alone(&node, &group).await, feed);
        }

        let mut batch = Batch::default();
        node.put_own(&mut batch, &old);
        node.store.write(batch).unwrap();
        // A start without a write must not make the old head the recorded one.
        for _ in 0..2 {
            node = start(&node).await;
            open_record(&node).await;
            for number in [1, 2] {
                let listed = [(feed.node, feed.incarnation, old_head)];
                compare(&node, &group, peer(number), &listed).await.unwrap();
            }
            record(&node, node.own.lock().await.values());
        }
        assert!(write_alone(&node, &group).await.incarnation > feed.incarnation);
    }

    #[tokio::test]
    async fn without_the_record_only_two_nodes_and_a_short_pause_let_the_feed_continue() {
        let dir = tempfile::tempdir().unwrap();
        let (mut node, group) = founder(dir.path()).await;
        // The hours offline, and the responding nodes with the number of their further entries.
        let cases = [
            (12, &[][..], false),
            (12, &[(1, 0)], false),
            (12, &[(1, 0), (1, 0)], false),
            (12, &[(1, 0), (2, 0)], true),
            (12, &[(1, 0), (2, 1)], false),
            (12, &[(1, 1)], false),
            (47, &[(1, 0), (2, 0)], true),
            (49, &[(1, 0), (2, 0)], false),
        ];
        for (hours, responses, continues) in cases {
            set_last_seen(&node, hours);
            node = start(&node).await;
            let (feed, head) = node.own_head_in(&group).await.unwrap();
            for (number, ahead) in responses {
                let listed = [(feed.node, feed.incarnation, Head { seq: head.seq + ahead, ..head })];
                compare(&node, &group, peer(*number), &listed).await.unwrap();
            }
            assert_eq!(write_alone(&node, &group).await == feed, continues, "{hours} h, {responses:?}");
        }
    }

    #[test]
    fn the_only_other_member_needs_no_second_confirmation() {
        for (doubt, expected) in [
            (Doubt::Unconfirmed, None),
            (Doubt::ConfirmedOnce(peer(1)), None),
            (Doubt::Outdated, Some(Doubt::Outdated)),
        ] {
            assert_eq!(after_confirmation(doubt, peer(1), true), expected, "{doubt:?}");
        }
    }
}
