//! The nodes of a history, and the delivery of their entries.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

use horahora_protocol::{
    Cid, NodeId, NodeKey, VideoId,
    feed::{FeedId, Head},
    group::{Change, Genesis, GroupId, Role, Ticket},
    heads::{RangesRequest, RangesResponse},
    message::{EntryBlocks, Message},
};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store, Table},
    tables::{Block, ENTRIES, OwnFeed, feed_key},
};
use horahora_system::clock;
use serde::de::IgnoredAny;
use tempfile::TempDir;

use crate::{
    apply::{admission, listings},
    catalogue::Catalogue,
    counting::{self, upgrade},
    feeds::{
        Feeds, drop_group,
        exchange::{self, NoRanges, Peer},
        follow, membership, repeats,
    },
    group_mirrors::index,
    groups::View,
};

/// The nodes below this number take the steps. Node 0 is the founder.
pub(super) const WRITERS: usize = 5;
/// An admin that never loses its role.
pub(super) const OLD_MEMBER: usize = 1;
pub(super) const NEWCOMER: usize = 5;
pub(super) const FOLLOWER: usize = 6;
/// Has the key of the old member.
pub(super) const REBUILT: usize = 7;
pub(super) const VIDEOS: u8 = 5;

pub(super) struct Nodes {
    feeds: Vec<Feeds>,
    _dir: TempDir,
}

impl Nodes {
    pub(super) async fn open() -> Self {
        let (dir, mut feeds) = (tempfile::tempdir().unwrap(), Vec::new());
        for node in 0..=REBUILT {
            let secret = u8::try_from(if node == REBUILT { OLD_MEMBER } else { node }).unwrap() + 1;
            let key = Arc::new(NodeKey::from_secret(&[secret; 32]));
            let store = Store::open(&dir.path().join(format!("db-{node}"))).unwrap();
            let blobs = Blobs::open(&dir.path().join(format!("blobs-{node}"))).unwrap();
            let catalogue = Catalogue::open(store, blobs, &key).await.unwrap();
            feeds.push(Feeds::open(key, catalogue, "node").await.unwrap());
        }
        Self { feeds, _dir: dir }
    }
}

pub(super) struct World {
    nodes: Nodes,
    /// Keeps the videos and links of this history apart from those of earlier ones.
    number: u64,
    pub(super) group: GroupId,
    comparisons: AtomicUsize,
}

impl World {
    /// A group with its founder, the old member and two further members.
    pub(super) async fn new(nodes: Nodes, number: u64, is_private: bool) -> Self {
        let group = membership::create(&nodes.feeds[0], "Keepers", is_private, 1).await.unwrap();
        let world = Self { nodes, number, group, comparisons: AtomicUsize::new(0) };
        for node in [OLD_MEMBER, 2, 3] {
            world.join(node, 0, Role::Member).await;
        }
        membership::rule(world.node(0), &group, &world.node(OLD_MEMBER).me(), Some(Role::Admin))
            .await
            .unwrap();
        for node in [OLD_MEMBER, 2, 3] {
            world.sync(0, node).await;
        }
        world
    }

    pub(super) async fn end(self) -> Nodes {
        for node in &self.nodes.feeds {
            drop_group(node, &self.group).await.unwrap();
        }
        self.nodes
    }

    pub(super) fn node(&self, node: usize) -> &Feeds {
        &self.nodes.feeds[node]
    }

    pub(super) fn view(&self, node: usize) -> Option<Arc<View>> {
        self.node(node).groups.get(&self.group)
    }

    pub(super) fn video(&self, number: u8) -> VideoId {
        format!("example:{}-{number}.", self.number).parse().unwrap()
    }

    pub(super) fn videos(&self) -> impl Iterator<Item = VideoId> {
        (0..VIDEOS).map(|number| self.video(number))
    }

    pub(super) fn link(&self, name: &str) -> String {
        format!("https://a.example/{}/{name}", self.number)
    }

    /// Whether a node shares the group's work, by its own knowledge and that of the old member.
    pub(super) fn is_member(&self, node: usize) -> bool {
        self.view(node).is_some_and(|view| self.node(node).groups.takes_part(&view))
            && self.view(OLD_MEMBER).unwrap().group.counts(&self.node(node).me())
    }

    /// Redeems a ticket of `via`, if the group's rules allow that, and fetches the feeds from there.
    pub(super) async fn join(&self, node: usize, via: usize, role: Role) {
        if self.admit(node, via, role).await.is_some() {
            self.sync(via, node).await;
        }
    }

    /// Admits a former member as a follower, as only released versions do.
    pub(super) async fn return_as_follower(&self, node: usize, via: usize) {
        let (id, ticket, redemption) = self.redeem(node, via, Role::Follower).await.unwrap();
        let change = Change::Admit { invite: ticket.invite.to_vec().into(), redemption: redemption.into() };
        membership::publish_change(self.node(via), &self.group, change).await.unwrap();
        let genesis = &self.view(via).unwrap().genesis;
        membership::joined(self.node(node), &id, &ticket, genesis, self.node(via).me()).await.unwrap();
        self.sync(via, node).await;
    }

    /// Lets a node compare its heads with another one once. Returns whether it got any entries.
    pub(super) async fn sync(&self, from: usize, to: usize) -> bool {
        let peer = Sender { world: self, from, to, delivered: AtomicUsize::new(0) };
        let offered = self.node(from).heads(&self.node(to).me()).await.unwrap();
        if let Some((_, mut heads)) = offered.into_iter().find(|(id, _)| *id == self.group)
            && self.view(to).is_some()
        {
            let turn = self.comparisons.fetch_add(1, Ordering::Relaxed);
            exchange::shorten(self.node(from), &self.group, &mut heads, 1, turn);
            let listed = heads.feeds.unwrap();
            exchange::check_own_feed(self.node(to), &self.group, peer.id(), Some(&listed)).await.unwrap();
            exchange::catch_up(self.node(to), &self.group, &listed, &peer).await.unwrap();
        }
        self.finish_work(to).await;
        peer.delivered.into_inner() > 0
    }

    /// Checks that a node lacks no entry of the old member that it would accept.
    pub(super) async fn has_every_feed(&self, node: usize) -> Result<(), String> {
        for (writer, incarnation, head) in self.node(OLD_MEMBER).heads_in(&self.group).await.unwrap() {
            let feed = FeedId { group: self.group, node: writer, incarnation };
            if self.node(node).wants(&feed, head.seq).await {
                return Err(format!("node {node} lacks entries of {feed:?}"));
            }
        }
        Ok(())
    }

    /// Gives a node the next few entries of some feeds.
    pub(super) async fn sync_some(&self, from: usize, to: usize, rng: &mut fastrand::Rng) {
        let mut feeds = self.feeds(from).await;
        rng.shuffle(&mut feeds);
        feeds.truncate(rng.usize(1..=4));
        for feed in feeds {
            self.deliver(from, to, feed, rng.usize(1..=8)).await;
        }
        self.finish_work(to).await;
    }

    /// Exchanges entries through the old member until nobody gets or writes a new one.
    pub(super) async fn sync_all(&self) {
        loop {
            let mut has_new = false;
            for node in (0..=NEWCOMER).filter(|node| *node != OLD_MEMBER) {
                has_new |= self.sync(node, OLD_MEMBER).await | self.sync(OLD_MEMBER, node).await;
            }
            if !has_new {
                return;
            }
        }
    }

    /// The newcomer also gets entries from nodes that are out of date, and those that the group has cut off.
    pub(super) async fn add_newcomer(&self, rng: &mut fastrand::Rng) {
        self.admit(NEWCOMER, OLD_MEMBER, Role::Member).await.unwrap();
        for _ in 0..rng.usize(0..24) {
            self.sync_some(rng.usize(..WRITERS), NEWCOMER, rng).await;
        }
    }

    pub(super) async fn add_follower(&self, rng: &mut fastrand::Rng) {
        let view = self.view(OLD_MEMBER).unwrap();
        if view.group.public {
            follow(self.node(FOLLOWER), &view.genesis, view.founder()).await.unwrap();
        } else {
            self.admit(FOLLOWER, OLD_MEMBER, Role::Follower).await.unwrap();
        }
        for _ in 0..rng.usize(0..16) {
            self.sync_some(OLD_MEMBER, FOLLOWER, rng).await;
        }
        self.sync(OLD_MEMBER, FOLLOWER).await;
    }

    /// Reads the old member's stored entries as a rebuild does: the facts, then its own feeds, then the others.
    pub(super) async fn rebuild(&self, rng: &mut fastrand::Rng) {
        let (node, view) = (self.node(REBUILT), self.view(OLD_MEMBER).unwrap());
        let mut feeds = self.stored(OLD_MEMBER);
        let incarnation = feeds.iter().map(|(feed, _)| feed.incarnation + 1).max().unwrap();
        let (genesis, group_name) = (Block(view.genesis.clone()), view.name.clone());
        let own = OwnFeed { group: self.group, genesis, group_name, incarnation, head: None, left: false };
        membership::enter(node, &own, &Genesis::decode(&view.genesis).unwrap(), view.founder())
            .await
            .unwrap();
        rng.shuffle(&mut feeds);
        feeds.sort_by_key(|(feed, _)| {
            (feed.node != node.me(), (feed.node == node.me()).then_some(feed.incarnation))
        });
        for (_, entries) in feeds.iter().filter(|(feed, _)| feed.node != node.me()) {
            node.remember(entries.iter()).unwrap();
        }
        // A feed is refused until the entry that admits its writer has arrived.
        while !feeds.is_empty() {
            let (feed, entries) = feeds.remove(0);
            if node.accept(feed, &entries).await.is_err() {
                feeds.push((feed, entries));
            }
        }
        self.finish_work(REBUILT).await;
    }

    /// Removes the tables that earlier versions lack, and reads the entries again.
    pub(super) async fn upgrade(&self, node: usize) {
        const NEW_TABLES: [Table<IgnoredAny>; 4] = [
            Table::named("counted_feeds"),
            Table::named("subscriptions"),
            Table::named("publications"),
            Table::named("verdicts"),
        ];
        let (catalogue, mut batch) = (&self.node(node).catalogue, Batch::default());
        for table in &NEW_TABLES {
            catalogue
                .store
                .keys(table, None, usize::MAX)
                .unwrap()
                .iter()
                .for_each(|key| batch.remove(table, key));
        }
        catalogue.store.write(batch).unwrap();
        upgrade::run(catalogue).unwrap();
        counting::settle(catalogue, &self.group).unwrap();
        self.finish_work(node).await;
    }

    /// All feeds of the group on a node, without hiding any body.
    pub(super) fn stored(&self, node: usize) -> Vec<(FeedId, Vec<EntryBlocks>)> {
        let store = &self.node(node).store;
        let keys = store.scan(&ENTRIES, &self.group.to_bytes(), None, usize::MAX).unwrap();
        let mut feeds: Vec<_> =
            keys.iter().filter_map(|(key, _)| Some(horahora_storage::tables::entry_of(key)?.0)).collect();
        feeds.dedup();
        let entries = |feed: &FeedId| {
            keys.iter()
                .filter(|(key, _)| key.starts_with(&feed_key(feed)))
                .map(|(_, row)| row.clone())
                .collect()
        };
        feeds.iter().map(|feed| (*feed, entries(feed))).collect()
    }

    /// Does what the background tasks of a node do after new entries.
    pub(super) async fn finish_work(&self, node: usize) {
        let (feeds, catalogue) = (self.node(node), &self.node(node).catalogue);
        while listings::apply_next(catalogue).unwrap()
            || admission::continue_update(&catalogue.store, catalogue.approvals()).unwrap()
        {}
        repeats::write_due(feeds).await.unwrap();
    }

    /// Does the slower work that only readers need.
    pub(super) async fn refresh(&self, node: usize) {
        let (feeds, catalogue) = (self.node(node), &self.node(node).catalogue);
        index::catch_up(feeds, catalogue).await.unwrap();
        catalogue.measures().refresh().unwrap();
        admission::update_all(catalogue).unwrap();
    }

    async fn admit(&self, node: usize, via: usize, role: Role) -> Option<()> {
        let (id, ticket, redemption) = self.redeem(node, via, role).await?;
        let (node, via) = (self.node(node), self.node(via));
        let genesis = membership::admit(via, &node.me(), &ticket.invite, &redemption).await.ok()?;
        let is_member = via.groups.counts(&self.group, &node.me());
        assert!(role == Role::Member || !is_member, "a follower's ticket has made a member");
        membership::joined(node, &id, &ticket, &genesis, via.me()).await.ok().map(drop)
    }

    /// Returns a new ticket of `via` with its ID, and the signed redemption.
    async fn redeem(&self, node: usize, via: usize, role: Role) -> Option<(Cid, Ticket, Vec<u8>)> {
        let (node, via) = (self.node(node), self.node(via));
        // A node that returns needs a later incarnation, which is the time in milliseconds.
        let earlier = node.own.lock().await.get(&self.group).map_or(0, |own| own.incarnation);
        while clock::now().0 <= earlier {
            tokio::task::yield_now().await;
        }
        let ticket =
            membership::invite(via, &self.group, role, clock::now().plus_ms(clock::DAY_MS), 1, Vec::new())
                .ok()?;
        let (id, ticket) = membership::redeem(node, &ticket.to_string()).await.unwrap();
        let (_, row) = membership::joins(node).unwrap().into_iter().find(|(known, _)| *known == id).unwrap();
        let redemption = ticket.redeem(&node.key, row.incarnation).unwrap().block().1;
        Some((id, ticket, redemption))
    }

    async fn feeds(&self, node: usize) -> Vec<FeedId> {
        let mut heads = self.node(node).remote_heads(&self.group).unwrap();
        heads.extend(self.node(node).own_head_in(&self.group).await);
        heads.into_iter().map(|(feed, _)| feed).collect()
    }

    async fn deliver(&self, from: usize, to: usize, feed: FeedId, limit: usize) -> usize {
        let (from, to) = (self.node(from), self.node(to));
        let next = to.head(&feed).unwrap().map_or(0, |head| head.seq + 1);
        if from.entry(&feed, next).unwrap().is_none() || !to.wants(&feed, next).await {
            return 0;
        }
        let mut entries = from.entries(&to.me(), &feed, next).unwrap();
        entries.truncate(limit);
        to.accept(feed, &entries).await.unwrap()
    }
}

/// Stands for the network between two nodes.
struct Sender<'a> {
    world: &'a World,
    from: usize,
    to: usize,
    delivered: AtomicUsize,
}

impl Peer for Sender<'_> {
    fn id(&self) -> NodeId {
        self.world.node(self.from).me()
    }

    async fn ranges(&self, request: RangesRequest) -> Result<RangesResponse, NoRanges> {
        let (request, reader) =
            (RangesRequest::decode(&request.encode()).unwrap(), self.world.node(self.to).me());
        exchange::respond(self.world.node(self.from), &reader, &request)
            .await
            .unwrap()
            .ok_or(NoRanges::Refused)
    }

    async fn pull(&self, feed: FeedId, head: Head) -> bool {
        let mut has_new = false;
        while self.world.node(self.to).wants(&feed, head.seq).await {
            let count = self.world.deliver(self.from, self.to, feed, usize::MAX).await;
            if count == 0 {
                break;
            }
            self.delivered.fetch_add(count, Ordering::Relaxed);
            has_new = true;
        }
        has_new
    }
}
