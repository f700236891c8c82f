//! Feeds of other nodes: checks, stores and applies their entries.
//!
//! An entry is stored only after its signature and its place in the hash chain were checked:
//! - [`Feeds::accept`] checks the chain and the signatures, and writes the entries with their effects;
//! - `facts` applies changes to the group, and drops the entries that no longer count because of them;
//! - `forks` does the same if a node signed two entries with the same number.
//!
//! `follow` manages the followed groups.

use std::sync::Arc;

use horahora_protocol::{
    Cid, Codec, NodeId, Verified,
    entry::{Body, BodyError, Entry},
    feed::{Feed, FeedError, FeedId, Head},
    group::{Fact, GroupId, Limit, Place},
    heads::{self, FeedHead},
    limits,
    message::{EntryBlocks, GroupHeads},
    step_limit::StepLimit,
};
use horahora_storage::{
    db::StoreError,
    tables::{ENTRIES, FEEDS, entry_key, feed_key, feed_of},
};
use horahora_system::{boxed, clock};
use serde_bytes::ByteBuf;
use thiserror::Error;

use super::{AppliedEntry, Feeds, feed_id};
use crate::{
    catalogue::Transaction,
    counting, curation,
    groups::{Groups, View},
    offers, withdrawals,
};

mod facts;
mod follow;
mod forks;

pub(super) use facts::apply_facts;
pub use follow::{FollowedGroup, drop_group, follow, follow_link, followed_links, unfollow};
pub use forks::apply_fork;

const SENT_ENTRIES: StepLimit = StepLimit::new("sent entries", limits::BATCH_ENTRIES, 2..=8);

/// Reason why entries of another node were refused.
#[derive(Debug, Error)]
pub enum AcceptError {
    /// The group is unknown, or the node may not write to it.
    #[error("the node may not write to this feed")]
    NotAllowed,
    /// An entry does not continue its feed.
    #[error(transparent)]
    Feed(#[from] FeedError),
    /// A body does not match the hash or the kind in its entry.
    #[error("the body of entry {0} does not match the entry")]
    Body(u64),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Where entries come from.
#[derive(Debug, Clone, Copy)]
enum Source {
    Network,
    OwnDisk,
}

impl Feeds {
    /// Checks entries and writes them with their effects. Returns the number of new entries. Entries before an invalid
    /// one are kept; those that do not count for their group are skipped.
    ///
    /// Cancel-safe: the effects are applied as soon as the entries are written, because the same entries never arrive
    /// again.
    #[boxed]
    pub async fn accept(&self, id: FeedId, blocks: &[EntryBlocks]) -> Result<usize, AcceptError> {
        self.take(id, blocks, Source::Network).await
    }

    /// The same for an earlier feed of this node from its own disk. Its videos return even if the group does not count them.
    #[boxed]
    pub async fn restore(&self, id: FeedId, blocks: &[EntryBlocks]) -> Result<usize, AcceptError> {
        self.take(id, blocks, Source::OwnDisk).await
    }

    async fn take(&self, id: FeedId, blocks: &[EntryBlocks], source: Source) -> Result<usize, AcceptError> {
        let _one = self.accepting.lock().await;
        let own = self.own.lock().await.get(&id.group).map(|own| feed_id(&self.key, own));
        let view = self.groups.get(&id.group).filter(|_| own != Some(id)).ok_or(AcceptError::NotAllowed)?;
        let mut feed = Feed::new(id, self.head(&id)?);
        let limit = match source {
            Source::Network => view.group.limit(&id),
            Source::OwnDisk => view.stored_part(&id, &self.me()),
        };
        let remaining = match limit {
            Limit::Open => usize::MAX,
            Limit::UpTo(last) => {
                usize::try_from(last.saturating_add(1).saturating_sub(feed.next_seq())).unwrap_or(usize::MAX)
            }
            Limit::Nothing => return Err(AcceptError::NotAllowed),
        };
        let blocks = &blocks[..blocks.len().min(remaining)];
        let signed: Vec<&[u8]> = blocks.iter().map(|block| block.entry.as_slice()).collect();
        let known = feed.head();
        let (entries, failed) = feed.accept_all(&signed);
        if id.node == self.me() {
            entries.iter().for_each(|entry| self.key_use.check_entry_time(entry.at));
        }
        // The jobs of the first entries are visible before the last one is applied, which can take minutes.
        let _applying = self.catching_up.begin(id.group, &blocks[..entries.len()], clock::steady());
        let mut failed = failed.map(AcceptError::from);
        let mut facts = Vec::new();
        let mut last = known;
        let mut applied = Vec::new();
        let new = {
            // Earlier entries of this node are old decisions too, and must not outrank later ones.
            let store = self.store.derived();
            let mut tx = Transaction::begin(&store);
            // This node may have changed the group since the checks.
            let view = self.groups.get(&id.group).unwrap_or(view);
            for (entry, blocks) in entries.iter().zip(blocks) {
                match self.apply_entry(&view, entry, blocks, source, &mut tx, &mut applied) {
                    Ok(fact) => facts.extend(fact),
                    Err(error) => {
                        failed = Some(error);
                        break;
                    }
                }
                let head = Head { seq: entry.seq, entry: Cid::of(Codec::DagCbor, &blocks.entry) };
                last = Some(head);
                // One batch of listings can name tens of thousands of videos.
                if tx.is_full() || tx.fills_redo_record() {
                    tx.put(&FEEDS, &feed_key(&id), &head);
                    tx.commit()?;
                }
            }
            let new = last.map_or(0, |last| last.seq + 1) - known.map_or(0, |known| known.seq + 1);
            if let Some(last) = last.filter(|_| new > 0) {
                tx.put(&FEEDS, &feed_key(&id), &last);
                tx.commit()?;
            }
            new
        };
        if new > 0 {
            let changed = !facts.is_empty();
            apply_facts(self, &id.group, facts)?;
            curation::tag_edits::follow_reverts(&self.catalogue, &id.group, &applied)?;
            self.moved.send_replace(());
            for body in applied {
                self.send_applied(AppliedEntry { group: id.group, node: id.node, body: Arc::new(body) });
            }
            self.store.durable().await?;
            if changed && let Err(error) = self.keep_changes(&id.group).await {
                // The next start stores them as blobs.
                tracing::error!(
                    "could not store changes of a group as blobs; the next start retries: {error}"
                );
            }
        }
        failed.map_or(Ok(usize::try_from(new).unwrap_or(usize::MAX)), Err)
    }

    /// Checks an entry's body, and adds the entry with its effects to the transaction. Returns its change to the group, if
    /// any. Other bodies that count are added to `applied`.
    fn apply_entry(
        &self,
        view: &View,
        entry: &Verified<Entry>,
        blocks: &EntryBlocks,
        source: Source,
        tx: &mut Transaction,
        applied: &mut Vec<Body>,
    ) -> Result<Option<(Place, Fact)>, AcceptError> {
        let feed = FeedId { group: entry.group, node: entry.node, incarnation: entry.incarnation };
        let role = match source {
            Source::Network => counting::role_of(&self.catalogue, entry, tx)?,
            Source::OwnDisk => counting::role_of_stored(&self.catalogue, view, entry, tx)?,
        };
        let mut fact = None;
        // Bodies that change a group are never erased. A missing one means that the sender hides it.
        if blocks.body.is_none() && Body::is_fact(&entry.kind) {
            return Err(AcceptError::Body(entry.seq));
        }
        if let Some(body) = &blocks.body {
            if body.len() > limits::BODY_BYTES || !entry.body.matches(body) {
                return Err(AcceptError::Body(entry.seq));
            }
            match Body::decode(&entry.kind, body) {
                Ok(record) if Body::is_fact(&entry.kind) => fact = Groups::note(entry, &record, body, tx),
                Ok(record) => {
                    let id = Cid::of(Codec::DagCbor, &blocks.entry);
                    self.catalogue.apply_as(view, (&id, entry), &record, role, tx)?;
                    applied.extend(role.map(|_| record));
                }
                // Later versions of this program can read them.
                Err(BodyError::UnknownKind(_) | BodyError::UnknownVersion(_)) => {}
                Err(BodyError::TooLong(_) | BodyError::Codec(_)) => {
                    return Err(AcceptError::Body(entry.seq));
                }
            }
        }
        tx.put(&ENTRIES, &entry_key(&feed, entry.seq), blocks);
        Ok(fact)
    }

    /// Known feeds of all groups that `reader` may read, this node's own first group first. A message needs
    /// [`shorten`](super::exchange::shorten).
    #[boxed]
    pub async fn heads(&self, reader: &NodeId) -> Result<Vec<(GroupId, GroupHeads)>, StoreError> {
        let mut views = self.groups.all();
        views.retain(|view| view.group.may_read(reader));
        views.sort_by_key(|view| view.id != self.home);
        let mut all = Vec::new();
        for view in views {
            let heads = GroupHeads {
                genesis: ByteBuf::from(view.genesis.clone()),
                feeds: Some(self.heads_in(&view.id).await?),
                forks: view.proofs.iter().cloned().map(ByteBuf::from).collect(),
                presences: Vec::new(),
            };
            all.push((view.id, heads));
        }
        Ok(all)
    }

    /// The sorted heads of all feeds of a group.
    pub(super) async fn heads_in(&self, group: &GroupId) -> Result<Vec<FeedHead>, StoreError> {
        let own = self.own_head_in(group).await;
        let mut all = self.remote_heads(group)?;
        // A new incarnation may have ended the own feed meanwhile.
        let own = own.filter(|(own, _)| all.iter().all(|(feed, _)| feed != own));
        all.extend(own);
        let mut all: Vec<_> =
            all.into_iter().map(|(feed, head)| (feed.node, feed.incarnation, head)).collect();
        all.sort_unstable_by_key(heads::key);
        Ok(all)
    }

    /// Heads of a group's feeds on this node, except for the feed that this node writes now.
    pub fn remote_heads(&self, group: &GroupId) -> Result<Vec<(FeedId, Head)>, StoreError> {
        let rows = self.store.scan(&FEEDS, &group.to_bytes(), None, usize::MAX)?;
        Ok(rows.into_iter().filter_map(|(key, head)| Some((feed_of(&key)?, head))).collect())
    }

    /// Feeds that this node writes now, with their heads.
    #[boxed]
    pub async fn own_heads(&self) -> Vec<(FeedId, Head)> {
        let own = self.own.lock().await;
        own.values().filter_map(|own| Some((feed_id(&self.key, own), own.head?))).collect()
    }

    /// Stored head of another node's feed.
    pub fn head(&self, feed: &FeedId) -> Result<Option<Head>, StoreError> {
        self.store.get(&FEEDS, &feed_key(feed))
    }

    /// Whether this node wants entries of the feed up to `seq`: they count for their group, and another node writes the
    /// feed.
    #[boxed]
    pub async fn wants(&self, feed: &FeedId, seq: u64) -> bool {
        let own = self.own.lock().await.get(&feed.group).map(|own| feed_id(&self.key, own));
        let next = self.head(feed).ok().flatten().map_or(0, |head| head.seq.saturating_add(1));
        let counts = self.groups.get(&feed.group).is_some_and(|view| view.group.limit(feed).allows(next));
        own != Some(*feed) && next <= seq && counts
    }

    /// Signed entry with this number in a feed, if it is stored here.
    pub fn entry(&self, feed: &FeedId, seq: u64) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.store.get(&ENTRIES, &entry_key(feed, seq))?.map(|row| row.entry.into_vec()))
    }

    /// Entries of a feed starting with number `from`, as many as fit into one batch. Empty if `reader` may not read the
    /// group.
    pub fn entries(&self, reader: &NodeId, feed: &FeedId, from: u64) -> Result<Vec<EntryBlocks>, StoreError> {
        if !offers::may_get(&self.catalogue, reader, offers::Asked::Entries(&feed.group)) {
            return Ok(Vec::new());
        }
        let after = from.checked_sub(1).map(|seq| entry_key(feed, seq));
        let rows = self.store.scan(&ENTRIES, &feed_key(feed), after.as_deref(), SENT_ENTRIES.get())?;
        let mut batch = Vec::new();
        let mut bytes = 0;
        for (_, row) in rows {
            bytes += row.entry.len() + row.body.as_ref().map_or(0, |body| body.len());
            if bytes > limits::BATCH_BYTES && !batch.is_empty() {
                break;
            }
            batch.push(row);
        }
        withdrawals::hide_bodies(&self.store, feed, feed.group == self.home, &mut batch)?;
        curation::hide_taken_back(&self.catalogue, &feed.group, &mut batch)?;
        Ok(batch)
    }

    /// This node's own feed in a group and its head, if it has entries.
    #[boxed]
    pub async fn own_head_in(&self, group: &GroupId) -> Option<(FeedId, Head)> {
        let own = self.own.lock().await;
        let own = own.get(group)?;
        Some((feed_id(&self.key, own), own.head?))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::sync::Arc;

    use futures::FutureExt;
    use horahora_protocol::{
        NodeKey, Timestamp,
        entry::Capture,
        group::Role,
        group_mirror::{MirrorChange, Start},
    };
    use horahora_storage::{blobs::Blobs, db::Store};
    use horahora_system::identity;

    use super::*;
    use crate::{
        catalogue::Catalogue,
        feeds::membership,
        group_mirrors::{self, index},
    };

    pub(in crate::feeds) async fn feeds(dir: &std::path::Path) -> Feeds {
        let store = Store::open(&dir.join("db")).unwrap();
        let blobs = Blobs::open(&dir.join("blobs")).unwrap();
        let key = Arc::new(identity::load_or_create(&dir.join("identity.key")).unwrap());
        let catalogue = Catalogue::open(store, blobs, &key).await.unwrap();
        Feeds::open(key, catalogue, "n").await.unwrap()
    }

    #[tokio::test]
    async fn effects_of_entries_are_applied_even_if_the_call_is_cancelled() {
        let (home, away) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (here, there) = (feeds(home.path()).await, feeds(away.path()).await);
        let group = membership::create(&there, "Keepers", false, 0).await.unwrap();
        membership::set_policy(&there, &group, false).await.unwrap();
        let genesis = there.groups.get(&group).unwrap().genesis.clone();
        let writer = there.key.node_id();
        assert!(follow(&here, &genesis, writer).await.unwrap());
        let (feed, head) = there.own_head_in(&group).await.unwrap();
        let blocks = there.entries(&here.key.node_id(), &feed, 0).unwrap();
        // The call is dropped after its first step, in which a fast computer can already finish the work.
        let _ = here.accept(feed, &blocks).now_or_never();
        assert_eq!(here.head(&feed).unwrap(), Some(head));
        assert!(!here.groups.get(&group).unwrap().group.members_invite, "the policy applies");
    }

    /// Gives a node the entries of a group that another one has.
    async fn sync(from: &Feeds, to: &Feeds, group: &GroupId) {
        let mut heads = from.remote_heads(group).unwrap();
        heads.extend(from.own_head_in(group).await);
        // The entries of one feed admit the writer of the next.
        for (feed, head) in heads.iter().chain(&heads) {
            if to.wants(feed, head.seq).await {
                let next = to.head(feed).unwrap().map_or(0, |known| known.seq + 1);
                to.accept(*feed, &from.entries(&to.me(), feed, next).unwrap()).await.unwrap();
            }
        }
    }

    /// Redeems the only open ticket of a node.
    async fn join(node: &Feeds, via: &Feeds) {
        let [(id, row)] = &membership::joins(node).unwrap()[..] else { panic!("one ticket is open") };
        let (_, ticket) = membership::read_ticket(&row.ticket).unwrap();
        let redemption = ticket.redeem(&node.key, row.incarnation).unwrap().block().1;
        let genesis = membership::admit(via, &node.me(), &ticket.invite, &redemption).await.unwrap();
        let group = membership::joined(node, id, &ticket, &genesis, via.me()).await.unwrap();
        sync(via, node, &group).await;
    }

    #[tokio::test]
    async fn a_ticket_is_redeemed_again_if_a_former_admin_has_admitted_the_node() {
        for (role, leaves) in [(Some(Role::Member), false), (None, false), (Some(Role::Member), true)] {
            let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
            let founder = feeds(dirs[0].path()).await;
            let (deputy, late) = (feeds(dirs[1].path()).await, feeds(dirs[2].path()).await);
            let group = membership::create(&founder, "Keepers", false, 0).await.unwrap();
            for node in [&deputy, &late] {
                let expires = clock::now().plus_ms(clock::DAY_MS);
                let ticket = membership::invite(&founder, &group, Role::Member, expires, 1, Vec::new());
                membership::redeem(node, &ticket.unwrap().to_string()).await.unwrap();
            }
            join(&deputy, &founder).await;
            membership::rule(&founder, &group, &deputy.me(), Some(Role::Admin)).await.unwrap();
            sync(&founder, &deputy, &group).await;
            membership::rule(&founder, &group, &deputy.me(), role).await.unwrap();
            let state = || {
                membership::retry_void_admissions(&late).unwrap();
                (late.groups.role(&group), membership::joins(&late).unwrap().len())
            };
            join(&late, &deputy).await;
            assert_eq!(state(), (Some(Role::Member), 0));
            if leaves {
                membership::leave(&late, &group).await.unwrap();
                sync(&founder, &late, &group).await;
                assert_eq!(state(), (None, 0), "a node that has left stays outside");
                continue;
            }
            sync(&founder, &late, &group).await;
            assert_eq!(state(), (None, 1), "{role:?}");
            join(&late, &founder).await;
            assert_eq!(state(), (Some(Role::Member), 0), "{role:?}");
        }
    }

    #[tokio::test]
    async fn a_node_that_has_redeemed_a_second_ticket_can_leave() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let (founder, node) = (feeds(dirs[0].path()).await, feeds(dirs[1].path()).await);
        let group = membership::create(&founder, "Keepers", true, 0).await.unwrap();
        for role in [Role::Follower, Role::Member] {
            let start = clock::now();
            let ticket =
                membership::invite(&founder, &group, role, start.plus_ms(clock::DAY_MS), 1, Vec::new());
            // Each ticket needs a later incarnation, which is the time in milliseconds.
            while clock::now() <= start {
                tokio::task::yield_now().await;
            }
            membership::redeem(&node, &ticket.unwrap().to_string()).await.unwrap();
            join(&node, &founder).await;
            assert_eq!(node.groups.role(&group), Some(role));
        }
        membership::leave(&node, &group).await.unwrap();
        let (feed, _) = node.own_head_in(&group).await.unwrap();
        founder.accept(feed, &node.entries(&founder.me(), &feed, 0).unwrap()).await.unwrap();
        assert_eq!(node.groups.role(&group), None);
        assert_eq!(founder.groups.get(&group).unwrap().group.role(&node.me()), None);
    }

    #[tokio::test]
    async fn revisions_have_one_order_however_the_feeds_of_two_groups_arrive() {
        let dir = tempfile::tempdir().unwrap();
        let (reader, key) = (feeds(dir.path()).await, NodeKey::from_secret(&[1; 32]));
        let mut written = Vec::new();
        for name in ["Family", "Friends"] {
            let group = membership::create(&reader, name, false, 0).await.unwrap();
            membership::rule(&reader, &group, &key.node_id(), Some(Role::Member)).await.unwrap();
            written.push(Feed::new(FeedId { group, node: key.node_id(), incarnation: 1 }, None));
        }
        // The revision and the time of each entry, in each of the two groups.
        let histories: [(&str, [&[_]; 2]); 3] = [
            ("shared later", [&[(1, 10), (2, 20), (3, 30), (4, 40)], &[(3, 35), (4, 40)]]),
            ("first group left", [&[(1, 10), (2, 20)], &[(3, 35), (4, 40)]]),
            ("clock set back", [&[(1, 10), (2, 20), (3, 30), (4, 5)], &[(3, 35), (4, 5)]]),
        ];
        for (number, (name, entries)) in histories.into_iter().enumerate() {
            let total = entries[0].len() + entries[1].len();
            // Each bit says from which group the next entry arrives.
            for order in (0..1_usize << total).filter(|order| order.count_ones() == 2) {
                let id = format!("{number}x{order}");
                let (capture_id, video) = (cid(&id), format!("example:{id}"));
                let manifest = |revision: u8| cid(&format!("{id} {revision}"));
                let mut rest = entries.map(<[_]>::iter);
                for group in (0..total).map(|step| order >> step & 1) {
                    let &(revision, at) = rest[group].next().unwrap();
                    let body = Body::Capture(Capture {
                        capture: capture_id,
                        video: video.parse().unwrap(),
                        manifest: manifest(revision),
                        missing: (revision < 4).then(|| "480p".to_owned()).into_iter().collect(),
                        ..capture("")
                    });
                    let entry = ByteBuf::from(written[group].append(&key, &body, Timestamp(at)).block().1);
                    let blocks = [EntryBlocks { entry, body: Some(ByteBuf::from(body.block().1)) }];
                    assert_eq!(reader.accept(written[group].id(), &blocks).await.unwrap(), 1);
                }
                let row = reader.catalogue.captures.row(&capture_id).unwrap().unwrap();
                assert_eq!(row.revisions, [1, 2, 3, 4].map(manifest), "{name}, order {order:b}");
                assert!(row.rungs.is_empty(), "{name}, order {order:b}: {:?} is missing", row.rungs);
            }
        }
    }

    /// A public group with a further writer, and a node that follows it.
    struct Scene {
        founder: Feeds,
        reader: Feeds,
        key: NodeKey,
        feed: Feed,
        _dirs: [tempfile::TempDir; 2],
    }

    impl Scene {
        async fn new() -> Self {
            let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
            let (founder, reader) = (feeds(dirs[0].path()).await, feeds(dirs[1].path()).await);
            let group = membership::create(&founder, "Keepers", false, 0).await.unwrap();
            let genesis = founder.groups.get(&group).unwrap().genesis.clone();
            assert!(follow(&reader, &genesis, founder.me()).await.unwrap());
            let key = NodeKey::from_secret(&[1; 32]);
            let feed = Feed::new(FeedId { group, node: key.node_id(), incarnation: 1 }, None);
            Self { founder, reader, key, feed, _dirs: dirs }
        }

        async fn set_role(&self, role: Role) {
            let FeedId { group, node, .. } = self.feed.id();
            membership::rule(&self.founder, &group, &node, Some(role)).await.unwrap();
        }

        /// Gives the founder an entry of the writer.
        async fn write(&mut self, body: Body) {
            let entry = ByteBuf::from(self.feed.append(&self.key, &body, clock::now()).block().1);
            let blocks = [EntryBlocks { entry, body: Some(ByteBuf::from(body.block().1)) }];
            assert_eq!(self.founder.accept(self.feed.id(), &blocks).await.unwrap(), 1);
        }

        async fn founders_feed(&self) -> FeedId {
            self.founder.own_head_in(&self.feed.id().group).await.unwrap().0
        }

        /// Gives the reader the rest of a feed, and returns the number of mirrors that it then knows.
        async fn deliver(&self, feed: FeedId) -> usize {
            let from = self.reader.head(&feed).unwrap().map_or(0, |head| head.seq + 1);
            let blocks = self.founder.entries(&self.reader.me(), &feed, from).unwrap();
            self.reader.accept(feed, &blocks).await.unwrap();
            index::catch_up(&self.reader, &self.reader.catalogue).await.unwrap();
            group_mirrors::active(&self.reader.catalogue, &feed.group).unwrap().len()
        }
    }

    pub(in crate::feeds) fn cid(name: &str) -> Cid {
        Cid::of(Codec::DagCbor, name.as_bytes())
    }

    pub(in crate::feeds) fn capture(revision: &str) -> Capture {
        Capture {
            v: 1,
            capture: cid("capture"),
            video: "niconico:sm9".parse().unwrap(),
            source_url: "https://www.nicovideo.jp/watch/sm9".to_owned(),
            fetched_at: clock::now(),
            tools: [].into(),
            info: None,
            original: Vec::new(),
            manifest: cid(revision),
            summary: None,
            missing: Vec::new(),
        }
    }

    fn start() -> Body {
        let name = "Source".to_owned();
        MirrorChange::Start(Start { source: cid("source"), name, link: None, scopes: Vec::new() }).into()
    }

    #[tokio::test]
    async fn a_capture_counts_if_it_arrives_before_the_promotion_of_its_writer() {
        let mut scene = Scene::new().await;
        let (founders, writers) = (scene.founders_feed().await, scene.feed.id());
        scene.set_role(Role::Follower).await;
        scene.deliver(founders).await;
        scene.set_role(Role::Member).await;
        scene.write(Body::Capture(capture("manifest"))).await;
        let groups = || scene.reader.catalogue.captures.groups_of(&cid("capture")).unwrap();
        scene.deliver(writers).await;
        assert!(groups().is_empty());
        scene.deliver(founders).await;
        assert_eq!(groups(), [writers.group]);
    }

    #[tokio::test]
    async fn a_mirror_counts_if_it_arrives_before_the_appointment_of_a_follower() {
        for last_role in [Role::Admin, Role::Member, Role::Follower] {
            let mut scene = Scene::new().await;
            let (founders, writers) = (scene.founders_feed().await, scene.feed.id());
            scene.set_role(Role::Follower).await;
            scene.deliver(founders).await;
            scene.set_role(Role::Admin).await;
            scene.write(start()).await;
            scene.set_role(last_role).await;
            assert_eq!(
                [scene.deliver(writers).await, scene.deliver(founders).await],
                [0, 1],
                "{last_role:?}"
            );
        }
    }

    #[tokio::test]
    async fn a_newcomer_knows_the_mirror_of_an_admin_that_is_now_a_follower() {
        let mut scene = Scene::new().await;
        scene.set_role(Role::Admin).await;
        scene.write(start()).await;
        scene.set_role(Role::Follower).await;
        scene.write(MirrorChange::End { source: cid("source"), keep: false }.into()).await;
        scene.deliver(scene.founders_feed().await).await;
        assert_eq!(scene.deliver(scene.feed.id()).await, 1, "a follower cannot end it");
    }
}
