//! Announces changes: new feed entries, unfinished captures, and this node's copies.
//!
//! In private groups, every member forwards new entries to the members that have not announced them themselves.

use horahora_ledger::events::Event;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use horahora_protocol::{
    NodeId, Timestamp,
    feed::{FeedId, Head},
    group::GroupId,
    limits,
    message::{Gossip, Message, Request},
    step_limit::StepLimit,
};
use horahora_system::clock;
use serde_bytes::ByteBuf;
use tokio::time::{interval, sleep};

use super::{FeedSync, PRESENCES, heads::compare_with, holdings::compare_holdings};
use crate::traffic;

/// Interval for collecting changes before they are announced.
const GATHER: Duration = Duration::from_secs(2);
/// Minimum interval between two announcements of this node's copies. By then all nodes may request a report again. The
/// last change is therefore announced twice.
const ANNOUNCE_COPIES_MS: u64 = 4_000;
/// Delay between a new group and the comparison with all nodes. A node often learns of several groups at once.
const NEW_GROUPS_MS: u64 = 300;
const MESSAGE_HEADS: StepLimit = StepLimit::new("heads in gossip", limits::GOSSIP_FEEDS, 1..=3);
const MESSAGE_RECORDS: StepLimit = StepLimit::new("records in gossip", limits::GOSSIP_GROWING, 1..=2);

/// Record of an unfinished capture that must be forwarded.
#[derive(Debug)]
pub(super) struct RelayedRecord {
    pub(super) group: GroupId,
    pub(super) block: Vec<u8>,
    /// Nodes that have sent it.
    pub(super) known: BTreeSet<NodeId>,
}

/// Latest known entry of each feed, with the nodes that have announced it.
#[derive(Debug, Default)]
pub(super) struct KnownHeads(BTreeMap<FeedId, (Head, BTreeSet<NodeId>)>);

impl KnownHeads {
    /// Records that a node has all entries up to this one.
    pub(super) fn add(&mut self, node: NodeId, feed: FeedId, head: Head) {
        if self.0.len() >= PRESENCES {
            self.0.clear();
        }
        let (known, nodes) = self.0.entry(feed).or_insert_with(|| (head, BTreeSet::new()));
        if head.seq > known.seq {
            (*known, *nodes) = (head, BTreeSet::new());
        }
        if *known == head {
            nodes.insert(node);
        }
    }

    /// Whether a node has this entry. The author of a feed always has.
    fn has(&self, node: &NodeId, feed: &FeedId, head: &Head) -> bool {
        let announced = |(known, nodes): &(Head, BTreeSet<NodeId>)| known == head && nodes.contains(node);
        feed.node == *node || self.0.get(feed).is_some_and(announced)
    }
}

/// Changes in a group.
#[derive(Debug, Default)]
struct Changes {
    heads: Vec<(FeedId, Head)>,
    records: Vec<(Vec<u8>, BTreeSet<NodeId>)>,
}

/// Collects changes on this node and announces them to the groups.
pub(super) async fn publish_loop(sync: &FeedSync) {
    let deps = sync.deps();
    let (mut gather, mut tick) = (interval(GATHER), interval(traffic::TICK));
    let mut moved = deps.feeds.moved();
    let (mut announced, mut has_moved) = (BTreeMap::new(), true);
    let (mut groups, mut fellows) = (BTreeSet::new(), Vec::new());
    let mut compare_groups = None::<Timestamp>;
    let mut copies_changed = deps.catalogue.copies().own_changed();
    let mut announce_copies = None::<Timestamp>;
    subscribe(sync, &mut groups).await;
    loop {
        tokio::select! {
            _ = gather.tick() => {
                // A group can have thousands of feeds, so an idle node does not read them.
                let has_heads = std::mem::take(&mut has_moved);
                let heads = if has_heads { new_heads(sync, &mut announced).await } else { Vec::new() };
                publish_news(sync, heads).await;
                let now = clock::steady();
                if announce_copies.is_none_or(|at| at <= now) {
                    let changed = copies_changed.has_changed().unwrap_or(false);
                    copies_changed.mark_unchanged();
                    if changed || announce_copies.is_some() {
                        // The requested nodes also request the report of this one.
                        for node in deps.net.compatible_peers() {
                            sync.spawn(move |sync| async move { compare_holdings(&sync, node).await });
                        }
                    }
                    announce_copies = changed.then(|| now.plus_ms(ANNOUNCE_COPIES_MS));
                }
            }
            _ = tick.tick() => {
                if deps.net.traffic().tick() {
                    deps.events.emit(Event::Nodes);
                }
            }
            Ok(()) = moved.changed() => {
                has_moved = true;
                // The Groups page shows members and feed heads.
                deps.events.emit(Event::Nodes);
                // A new member requests a relay slot at once, and waits ever longer after each refusal.
                let members = deps.groups.fellows();
                if members != fellows {
                    fellows.clone_from(&members);
                    deps.net.want(members).await;
                }
                if subscribe(sync, &mut groups).await {
                    compare_groups.get_or_insert_with(|| clock::steady().plus_ms(NEW_GROUPS_MS));
                }
            }
            () = sleep(until(compare_groups)), if compare_groups.is_some() => {
                compare_groups = None;
                for node in deps.net.compatible_peers().into_iter().filter(|node| deps.net.book().get(node).is_some()) {
                    sync.spawn(move |sync| async move { _ = compare_with(&sync, node).await });
                }
            }
        }
    }
}

async fn new_heads(sync: &FeedSync, announced: &mut BTreeMap<FeedId, Head>) -> Vec<(FeedId, Head)> {
    let deps = sync.deps();
    let mut heads = deps.feeds.own_heads().await;
    let private: Vec<_> = deps.groups.all().into_iter().filter(|view| !view.group.public).collect();
    for view in &private {
        heads.extend(deps.feeds.remote_heads(&view.id).unwrap_or_default());
    }
    heads.retain(|(feed, head)| announced.insert(*feed, *head) != Some(*head));
    heads
}

async fn publish_news(sync: &FeedSync, heads: Vec<(FeedId, Head)>) {
    let deps = sync.deps();
    let mut news: BTreeMap<GroupId, Changes> = BTreeMap::new();
    for (feed, head) in heads {
        news.entry(feed.group).or_default().heads.push((feed, head));
    }
    for (group, record) in deps.in_progress.news() {
        news.entry(group).or_default().records.push((record, BTreeSet::new()));
    }
    for record in std::mem::take(&mut *sync.0.relayed.lock()) {
        news.entry(record.group).or_default().records.push((record.block, record.known));
    }
    for (group, changes) in news {
        if deps.groups.is_public(&group) {
            let records = changes.records.into_iter().map(|(block, _)| block).collect();
            for gossip in batches(changes.heads, records) {
                deps.net.publish(group, gossip.encode()).await;
            }
        } else {
            send_changes(sync, group, &changes);
        }
    }
}

/// Sends each connected member of a private group the changes that it does not have yet.
fn send_changes(sync: &FeedSync, group: GroupId, changes: &Changes) {
    for node in connected_members(sync, &group) {
        let heads: Vec<_> = {
            let known = sync.0.known_heads.lock();
            let heads = changes.heads.iter().filter(|(feed, head)| !known.has(&node, feed, head));
            heads.copied().collect()
        };
        let records = changes.records.iter().filter(|(_, known)| !known.contains(&node));
        for gossip in batches(heads, records.map(|(block, _)| block.clone()).collect()) {
            send_gossip(sync, node, group, gossip);
        }
    }
}

pub(super) fn connected_members(sync: &FeedSync, group: &GroupId) -> Vec<NodeId> {
    let Some(view) = sync.deps().groups.get(group) else { return Vec::new() };
    let peers = sync.deps().net.peers();
    view.group.members.keys().filter(|node| peers.contains_key(node)).copied().collect()
}

pub(super) fn send_gossip(sync: &FeedSync, node: NodeId, group: GroupId, gossip: Gossip) {
    sync.spawn(move |sync| async move { _ = sync.ask(&node, Request::News { group, gossip }).await });
}

/// Subscribes to all known public groups. Returns whether a group was added or removed.
async fn subscribe(sync: &FeedSync, known: &mut BTreeSet<GroupId>) -> bool {
    let all = sync.deps().groups.all();
    let now: BTreeSet<_> = all.iter().map(|view| view.id).collect();
    if now == *known {
        return false;
    }
    *known = now;
    let mut public: Vec<_> = all.iter().filter(|view| view.group.public).collect();
    // Own groups come first, because the number of subscriptions is limited: see `swarm/topics`.
    public.sort_by_key(|view| !sync.deps().groups.takes_part(view));
    sync.deps().net.subscribe(public.into_iter().map(|view| view.id).collect()).await;
    true
}

fn until(at: Option<Timestamp>) -> Duration {
    Duration::from_millis(at.map_or(0, |at| at.ms_since(clock::steady())))
}

/// Splits news into messages within the size limits.
fn batches(heads: Vec<(FeedId, Head)>, growing: Vec<Vec<u8>>) -> Vec<Gossip> {
    let empty = || Gossip { v: 1, heads: Vec::new(), growing: Vec::new(), claims: Vec::new() };
    let (mut all, mut next, mut bytes) = (Vec::new(), empty(), 0);
    for heads in heads.chunks(MESSAGE_HEADS.get()) {
        all.push(Gossip { heads: heads.to_vec(), ..empty() });
    }
    for record in growing {
        if bytes + record.len() > limits::GOSSIP_BYTES - 2048 || next.growing.len() >= MESSAGE_RECORDS.get() {
            all.push(std::mem::replace(&mut next, empty()));
            bytes = 0;
        }
        bytes += record.len();
        next.growing.push(ByteBuf::from(record));
    }
    if !next.growing.is_empty() {
        all.push(next);
    }
    all
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    #[test]
    fn entries_are_not_forwarded_to_nodes_that_have_them() {
        let [author, reader, other] = [1, 2, 3].map(|byte| NodeId::from_public_key([byte; 32]));
        let cid = |n: u64| Cid::of(Codec::Raw, &n.to_le_bytes());
        let feed = FeedId { group: cid(0), node: author, incarnation: 1 };
        let head = |seq: u64| Head { seq, entry: cid(seq) };
        let mut known = KnownHeads::default();
        let has = |known: &KnownHeads, node| [1, 2].map(|seq| known.has(node, &feed, &head(seq)));
        assert_eq!([has(&known, &author), has(&known, &reader)], [[true; 2], [false; 2]]);
        known.add(reader, feed, head(1));
        assert_eq!([has(&known, &reader), has(&known, &other)], [[true, false], [false; 2]]);
        known.add(other, feed, head(2));
        known.add(reader, feed, head(1));
        assert_eq!([has(&known, &reader), has(&known, &other)], [[false; 2], [false, true]]);
    }
}
