//! This node's own feeds: one in its own first group, and one in each group that it joined. `remote` handles the feeds
//! of other nodes, `exchange` finds them, `confirmation` keeps a restored node from forking, and `membership` changes groups.
//!
//! An entry and its effects are written in one transaction and synced to disk before they are sent. Own entries are
//! also stored as blobs, so that the database can be rebuilt from the blobs.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_protocol::{
    Cid, Codec, NodeId, NodeKey, Signed, Timestamp, Verified, codec,
    entry::{Body, BodyError, Entry, Profile},
    feed::{Feed, FeedId, Head},
    group::{Genesis, GroupId, Role},
    limits,
    message::EntryBlocks,
};
use horahora_system::boxed;
use serde_bytes::ByteBuf;
use thiserror::Error;
use tokio::sync::{Mutex, broadcast, watch};

mod catching_up;
pub mod confirmation;
pub mod exchange;
#[cfg(test)]
mod histories;
mod key_use;
pub mod membership;
pub mod receipts;
mod remote;
pub mod removals;
pub mod repeats;
mod run_record;
mod times;
pub mod void_admissions;

use horahora_storage::{
    blobs::{BlobError, Blobs},
    db::{Batch, RESTORED, RESTORED_KEY, Store, StoreError},
    tables::{
        Block, CHANGES, ENTRIES, FEEDS, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, OwnFeed, PEERS, entry_key,
        feed_key,
    },
};
use horahora_system::clock;
pub use key_use::KeyUse;
pub use membership::{DEFAULT_EXTRA_COPIES, JoinRefusal, MembershipError};
pub use remote::{
    AcceptError, FollowedGroup, apply_fork, drop_group, follow, follow_link, followed_links, unfollow,
};

use self::{catching_up::CatchingUp, confirmation::Doubt, run_record::RunRecord};
use crate::{
    catalogue::{Catalogue, Transaction},
    curation::tag_edits,
    groups::Groups,
    permits::Permit,
};

/// Number of last entries in each own feed whose blobs may be missing after a crash.
const RESTORED_ENTRIES: usize = 64;
/// Number of entries of a feed after which their blobs are synced.
const MAX_UNSYNCED_ENTRIES: u64 = RESTORED_ENTRIES as u64 / 2;

/// Capacity of the channel for applied entries. A receiver that falls behind misses some.
const APPLIED: usize = 4096;

/// Content of an entry that was just stored.
#[derive(Debug, Clone)]
pub struct AppliedEntry {
    pub group: GroupId,
    /// Author of the entry.
    pub node: NodeId,
    pub body: Arc<Body>,
}

/// Handle to this node's own feeds and those it follows. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Feeds {
    key: Arc<NodeKey>,
    store: Store,
    blobs: Blobs,
    pub(crate) catalogue: Catalogue,
    groups: Groups,
    own: Arc<Mutex<BTreeMap<GroupId, OwnFeed>>>,
    home: GroupId,

    name: Arc<str>,
    moved: watch::Sender<()>,
    applied: broadcast::Sender<AppliedEntry>,
    moderated: broadcast::Sender<AppliedEntry>,
    /// Own feeds of which other nodes may have later entries, because too few have confirmed them since the start.
    doubts: watch::Sender<BTreeMap<GroupId, Doubt>>,
    run_record: Arc<parking_lot::Mutex<Option<RunRecord>>>,
    /// Locked while entries of other nodes are stored.
    accepting: Arc<Mutex<()>>,
    catching_up: CatchingUp,
    /// Locked while entries are repeated in the local group, so that each is repeated once.
    repeating: Arc<Mutex<()>>,
    key_use: KeyUse,
    /// Whether the blobs of the last own entry may not be synced.
    has_unsynced: Arc<AtomicBool>,
}

/// Reason why an entry could not be written.
#[derive(Debug, Error)]
pub enum FeedsError {
    /// The key file does not match the author of the stored feed.
    #[error(
        "identity.key does not belong to this data folder. Restore the original file from a backup, \
         or start with an empty data folder."
    )]
    OtherKey,
    /// This node may not write to the group.
    #[error("this node is not a member of that group; join it with a ticket first")]
    NotAMember,
    /// The audience of a video or link in the entry lacks the group.
    #[error("the audience of this video or link does not include that group; share it with the group first")]
    NotPermitted,
    /// Other nodes would reject the entry and all later entries of this node.
    #[error("could not publish to the group: {0}")]
    Unsayable(BodyError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Blobs(#[from] BlobError),
}

impl Feeds {
    /// Opens the node's feeds. The first start creates the node's own group and publishes its profile.
    #[boxed]
    pub async fn open(key: Arc<NodeKey>, catalogue: Catalogue, node_name: &str) -> Result<Self, FeedsError> {
        let (store, blobs) = (catalogue.store.clone(), catalogue.blobs().clone());
        let groups = catalogue.groups().clone();
        let known: Option<OwnFeed> = store.get(&OWN_FEED, OWN_FEED_KEY)?;
        let first = known.is_none();
        if let Some(own) = &known
            && own.head.is_some()
            && store.scan(&ENTRIES, &feed_key(&feed_id(&key, own)), None, 1)?.is_empty()
        {
            return Err(FeedsError::OtherKey);
        }
        let home = known.unwrap_or_else(|| own_feed(&crate::groups::own_genesis(&key)));
        groups.add(&home.genesis.0)?;
        groups.rename(&home.group, node_name);
        let group = home.group;
        let joined: Vec<(Vec<u8>, OwnFeed)> = store.scan(&OWN_FEEDS, b"", None, usize::MAX)?;
        let own: BTreeMap<_, _> =
            joined.into_iter().map(|(_, own)| own).chain([home]).map(|own| (own.group, own)).collect();
        let last_seen = store.readable(&PEERS)?.iter().map(|(_, row)| row.seen).max();
        let doubts = own
            .values()
            .filter(|own| own.group != groups.local())
            .filter_map(|own| Some((own.group, confirmation::doubt_at_start(own, last_seen?))))
            .collect();
        let feeds = Self {
            key,
            store,
            blobs,
            catalogue,
            groups,
            own: Arc::new(Mutex::new(own)),
            home: group,
            name: node_name.into(),
            moved: watch::Sender::new(()),
            applied: broadcast::Sender::new(APPLIED),
            moderated: broadcast::Sender::new(APPLIED),
            doubts: watch::Sender::new(doubts),
            run_record: Arc::default(),
            accepting: Arc::default(),
            catching_up: CatchingUp::default(),
            repeating: Arc::default(),
            key_use: KeyUse::default(),
            has_unsynced: Arc::default(),
        };
        if first {
            feeds.publish(&[group], feeds.profile(), |_, _| ()).await?;
        }
        feeds.restore_blobs().await?;
        if feeds.store.get(&RESTORED, RESTORED_KEY)? == Some(true) {
            // Other nodes may have later entries of these feeds than the backup. Always start new feeds.
            let groups: Vec<_> = feeds.own.lock().await.keys().copied().collect();
            for group in groups {
                feeds.reincarnate(&group).await?;
            }
            feeds.store.remove(&RESTORED, RESTORED_KEY)?;
            feeds.store.durable().await?;
        }
        Ok(feeds)
    }

    fn profile(&self) -> Body {
        let software = concat!("horahora/", env!("CARGO_PKG_VERSION")).to_owned();
        Body::Profile(Profile { v: 1, name: self.name.to_string(), software })
    }

    #[must_use]
    pub fn me(&self) -> NodeId {
        self.key.node_id()
    }

    /// Detects whether another machine uses this node's key.
    #[must_use]
    pub fn key_use(&self) -> &KeyUse {
        &self.key_use
    }

    /// Id of this node's own first group.
    #[must_use]
    pub fn home(&self) -> GroupId {
        self.home
    }

    /// Groups that this node writes to, its own first one first.
    #[boxed]
    pub async fn writable(&self) -> Vec<GroupId> {
        let own = self.own.lock().await;
        let member = |group: &GroupId| self.groups.role(group) >= Some(Role::Member);
        let joined = own.values().filter(|own| !own.left).map(|own| own.group);
        let mut all: Vec<_> = joined.filter(member).collect();
        all.sort_by_key(|group| *group != self.home);
        all
    }

    /// Groups to which an entry about a video of `groups` is written: those that this node writes to. For a public
    /// video without such a group, the node's own first group.
    #[boxed]
    pub async fn places(&self, mut groups: Vec<GroupId>, public: bool) -> Vec<GroupId> {
        let writable = self.writable().await;
        groups.retain(|group| writable.contains(group));
        if groups.is_empty() && public {
            groups.push(self.home);
        }
        groups
    }

    /// Notifies when a feed has new entries or a group was added.
    #[must_use]
    pub fn moved(&self) -> watch::Receiver<()> {
        self.moved.subscribe()
    }

    /// Whether many further entries of a group are probably about to arrive.
    #[must_use]
    pub fn is_catching_up(&self, group: &GroupId) -> bool {
        self.catching_up.is_on(group, clock::steady())
    }

    /// Wakes the receivers of [`Feeds::moved`], after earlier entries had a late effect.
    pub fn notify(&self) {
        self.moved.send_replace(());
    }

    /// Receives the content of stored entries, both this node's and those of others.
    #[must_use]
    pub fn applied(&self) -> broadcast::Receiver<AppliedEntry> {
        self.applied.subscribe()
    }

    /// The same for verdicts, blocks and measures. Missing one costs a pass over all videos, so other entries must not displace them.
    #[must_use]
    pub fn moderated(&self) -> broadcast::Receiver<AppliedEntry> {
        self.moderated.subscribe()
    }

    /// An error of a channel only means that it has no receivers.
    fn send_applied(&self, entry: AppliedEntry) {
        if matches!(*entry.body, Body::Verdict(_) | Body::Block(_) | Body::Measure(_)) {
            let _ = self.moderated.send(entry.clone());
        }
        let _ = self.applied.send(entry);
    }

    /// Writes an entry to each of these groups, together with the changes that `with` adds to the transaction. Everything is
    /// synced to disk when this returns. `with` gets the first entry, or `None` if there are no groups.
    ///
    /// Not cancel-safe: call it from a task that runs to its end.
    ///
    /// # Errors
    /// When this node may not write to a group, the body has no [`Permit`] for it, or the disk fails. Nothing was written in this case.
    pub async fn publish(
        &self,
        groups: &[GroupId],
        body: Body,
        with: impl FnOnce(Option<&Verified<Entry>>, &mut Transaction),
    ) -> Result<Option<Verified<Entry>>, FeedsError> {
        if let Body::Capture(capture) = &body
            && groups.contains(&self.groups.local())
        {
            repeats::write_earlier_revisions(self, &capture.video).await?;
        }
        self.write(Permit::new(&self.catalogue, groups, body)?, None, with).await
    }

    /// `at` is the time of an earlier entry that this one repeats.
    async fn write(
        &self,
        permit: Permit,
        at: Option<Timestamp>,
        with: impl FnOnce(Option<&Verified<Entry>>, &mut Transaction),
    ) -> Result<Option<Verified<Entry>>, FeedsError> {
        let (groups, body) = permit.into_parts();
        let groups = groups.as_slice();
        for group in groups {
            confirmation::wait(self, group).await?;
            if matches!(body, Body::Withdrawal(_) | Body::Recall(_)) {
                self.use_latest_incarnation(group).await?;
            }
        }
        let mut own = self.own.lock().await;
        let at = at.map_or_else(|| times::of_new_entry(&self.catalogue, groups, &body), Ok)?;
        let (body_cid, body_block) = body.block();
        Body::decode(body.kind(), &body_block).map_err(FeedsError::Unsayable)?;
        let mut batch = Batch::default();
        let mut entries = Vec::new();
        let mut nexts = Vec::new();
        let mut facts = Vec::new();
        for group in groups {
            let known = own.get(group).filter(|own| !own.left).ok_or(FeedsError::NotAMember)?;
            let mut feed = Feed::new(feed_id(&self.key, known), known.head);
            let entry = feed.append(&self.key, &body, at);
            let next = OwnFeed { head: feed.head(), ..known.clone() };
            let blocks = EntryBlocks {
                entry: ByteBuf::from(entry.block().1),
                body: Some(ByteBuf::from(body_block.clone())),
            };
            batch.put(&ENTRIES, &entry_key(&feed.id(), entry.seq), &blocks);
            self.put_own(&mut batch, &next);
            facts.extend(Groups::note(&entry, &body, &body_block, &mut batch).map(|fact| (*group, fact)));
            entries.push(entry);
            nexts.push(next);
        }
        {
            let mut tx = Transaction::begin_with(&self.store, batch);
            with(entries.first(), &mut tx);
            for entry in &entries {
                self.catalogue.apply_own(entry, &body, &mut tx)?;
                repeats::note_entry(&self.store, entry, &body, &mut tx)?;
            }
            confirmation::record(self, nexts.iter());
            tx.commit()?;
        }
        for next in nexts {
            own.insert(next.group, next);
        }
        self.store.durable().await?;
        if !entries.is_empty() {
            let is_frequent = matches!(body, Body::Capture(_) | Body::Curation(_));
            self.keep_published(&entries, (body_cid, body_block), is_frequent).await?;
        }
        drop(own);
        for (group, fact) in facts {
            remote::apply_facts(self, &group, vec![fact])?;
        }
        for group in groups {
            tag_edits::follow_reverts(&self.catalogue, group, std::slice::from_ref(&body))?;
        }
        self.moved.send_replace(());
        let body = Arc::new(body);
        let node = self.key.node_id();
        for group in groups {
            self.send_applied(AppliedEntry { group: *group, node, body: Arc::clone(&body) });
        }
        Ok(entries.into_iter().next())
    }

    fn put_own(&self, batch: &mut Batch, own: &OwnFeed) {
        if own.group == self.home {
            batch.put(&OWN_FEED, OWN_FEED_KEY, own);
        } else {
            batch.put(&OWN_FEEDS, &own.group.to_bytes(), own);
        }
    }

    /// Starts a new incarnation if this node has written in a later one than its current, as after a rebuild with a clock that was
    /// set back. Readers order the entries of a node by their incarnations.
    async fn use_latest_incarnation(&self, group: &GroupId) -> Result<(), FeedsError> {
        let current = self.own.lock().await.get(group).map(|own| own.incarnation);
        if current.is_some() && self.latest_ended_incarnation(group)? > current {
            self.reincarnate(group).await
        } else {
            Ok(())
        }
    }

    fn latest_ended_incarnation(&self, group: &GroupId) -> Result<Option<u64>, StoreError> {
        Ok(self
            .remote_heads(group)?
            .iter()
            .filter(|(feed, _)| feed.node == self.me())
            .map(|(feed, _)| feed.incarnation)
            .max())
    }

    pub(crate) async fn reincarnate(&self, group: &GroupId) -> Result<(), FeedsError> {
        let mut own = self.own.lock().await;
        self.begin_incarnation(&mut own, group).await
    }

    async fn begin_incarnation(
        &self,
        own: &mut BTreeMap<GroupId, OwnFeed>,
        group: &GroupId,
    ) -> Result<(), FeedsError> {
        if let Some(known) = own.get(group) {
            let Timestamp(now) = clock::now();
            let latest = self.latest_ended_incarnation(group)?.unwrap_or_default().max(known.incarnation);
            let next =
                OwnFeed { incarnation: now.max(latest.saturating_add(1)), head: None, ..known.clone() };
            let mut batch = Batch::default();
            // Keep the head of the old feed, so that its missing entries are fetched from others.
            if let Some(head) = known.head {
                batch.put(&FEEDS, &feed_key(&feed_id(&self.key, known)), &head);
            }
            self.put_own(&mut batch, &next);
            self.store.write(batch)?;
            self.store.durable().await?;
            own.insert(*group, next);
        }
        self.doubts.send_if_modified(|doubts| doubts.remove(group).is_some());
        Ok(())
    }

    /// All blocks of the own feeds (geneses, entries, bodies), and the entries of others that changed their groups.
    #[boxed]
    pub async fn blocks(&self) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut blocks = self.last_blocks(usize::MAX).await?;
        let groups: Vec<_> = self.own.lock().await.keys().copied().collect();
        for group in groups {
            blocks.extend(self.changes(&group)?);
        }
        Ok(blocks)
    }

    async fn last_blocks(&self, entries: usize) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut blocks = Vec::new();
        for (feed, head, genesis) in self.own_feeds().await? {
            blocks.extend(genesis);
            let after = head.seq.checked_sub(entries as u64).map(|seq| entry_key(&feed, seq));
            for (_, row) in self.store.scan(&ENTRIES, &feed_key(&feed), after.as_deref(), usize::MAX)? {
                blocks.extend(row.body.map(ByteBuf::into_vec));
                blocks.push(row.entry.into_vec());
            }
        }
        Ok(blocks)
    }

    /// All feeds that this node has written, including earlier incarnations, with their heads and the groups' geneses.
    async fn own_feeds(&self) -> Result<Vec<(FeedId, Head, Option<Vec<u8>>)>, StoreError> {
        let own = self.own.lock().await.clone();
        let me = self.key.node_id();
        let mut feeds = Vec::new();
        for own in own.values() {
            let genesis = Some(own.genesis.0.clone());
            feeds.extend(own.head.map(|head| (feed_id(&self.key, own), head, genesis)));
            for (feed, head) in self.remote_heads(&own.group)? {
                if feed.node == me {
                    feeds.push((feed, head, None));
                }
            }
        }
        Ok(feeds)
    }

    /// Verifies the hash chain and all signatures of the own feeds. Returns the number of entries.
    ///
    /// # Errors
    /// When an entry is missing or invalid. The message describes the first problem.
    #[boxed]
    pub async fn check(&self) -> Result<u64, String> {
        let mut count = 0;
        for (id, head, genesis) in self.own_feeds().await.map_err(|error| error.to_string())? {
            let entries = self.store.scan(&ENTRIES, &feed_key(&id), None, usize::MAX);
            let mut feed = Feed::new(id, None);
            for (_, row) in entries.map_err(|error| error.to_string())? {
                let entry = feed.accept(&row.entry).map_err(|error| error.to_string())?;
                // Feeds that came back from other nodes lack the bodies of withdrawn entries.
                if !row.body.map_or(genesis.is_none(), |body| entry.body.matches(&body)) {
                    return Err(format!("the body of entry {} is missing or changed", entry.seq));
                }
            }
            if feed.head() != Some(head) {
                return Err("a feed ends before its head; entries are missing".to_owned());
            }
            count += feed.next_seq();
        }
        Ok(count)
    }

    /// Writes missing and incomplete blobs of the last entries again after a crash. Earlier blobs are already synced.
    async fn restore_blobs(&self) -> Result<(), FeedsError> {
        self.keep_missing(self.last_blocks(RESTORED_ENTRIES).await?).await?;
        let own = self.own.lock().await.clone();
        for (group, OwnFeed { genesis: Block(genesis), .. }) in own {
            // After a restore the blocks are only in the database.
            self.keep_missing(vec![genesis]).await?;
            self.keep_changes(&group).await?;
        }
        Ok(())
    }

    /// Stores new entries and their body as blobs. Captures and statements come by the thousand, so theirs are synced with later
    /// blobs. The database has them meanwhile, and each start restores the last ones.
    async fn keep_published(
        &self,
        entries: &[Verified<Entry>],
        body: (Cid, Vec<u8>),
        is_frequent: bool,
    ) -> Result<(), BlobError> {
        let blocks: Vec<_> = entries.iter().map(|entry| entry.block()).chain([body]).collect();
        for (cid, block) in blocks {
            // The same body may be synced already, for an entry in another group.
            if is_frequent && !self.blobs.has(&cid) {
                self.blobs.put_copy(cid, block).await?;
            } else {
                self.keep(cid, block).await?;
            }
        }
        // A rebuild stops at a missing entry, and must not miss a later one of another kind, such as a take-back.
        let follows_unsynced = self.has_unsynced.swap(is_frequent, Ordering::Relaxed) && !is_frequent;
        if follows_unsynced
            || entries.iter().any(|entry| (entry.seq + 1).is_multiple_of(MAX_UNSYNCED_ENTRIES))
        {
            self.blobs.sync().await?;
        }
        Ok(())
    }

    async fn keep(&self, cid: Cid, block: Vec<u8>) -> Result<(), BlobError> {
        let kept = self.blobs.put(Codec::DagCbor, block.into(), None).await?;
        assert_eq!(kept, cid, "the blob is kept under the address that the feed links");
        Ok(())
    }

    /// Stores missing changes of this group as blobs, so that a rebuilt database knows the members.
    async fn keep_changes(&self, group: &GroupId) -> Result<(), FeedsError> {
        if self.own.lock().await.contains_key(group) {
            self.keep_missing(self.changes(group)?).await?;
        }
        Ok(())
    }

    async fn keep_missing(&self, blocks: Vec<Vec<u8>>) -> Result<(), BlobError> {
        for block in blocks {
            let cid = Cid::of(Codec::DagCbor, &block);
            if self.blobs.lacks(&cid, &block) {
                self.keep(cid, block).await?;
            }
        }
        Ok(())
    }

    /// Blocks of all entries that changed a group, with their bodies.
    fn changes(&self, group: &GroupId) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut blocks = Vec::new();
        for (key, Block(body)) in self.store.scan(&CHANGES, &group.to_bytes(), None, usize::MAX)? {
            let entry = self.store.get(&ENTRIES, &key)?;
            blocks.extend(entry.map(|row| row.entry.into_vec()));
            blocks.push(body);
        }
        Ok(blocks)
    }

    /// Applies changes to groups before the feeds with these entries arrive again.
    pub fn remember<'a>(&self, entries: impl Iterator<Item = &'a EntryBlocks>) -> Result<(), StoreError> {
        for EntryBlocks { entry, body } in entries {
            let (Some(entry), Some(body)) = (verified_entry(entry), body) else { continue };
            let Some(record) =
                Body::is_fact(&entry.kind).then(|| Body::decode(&entry.kind, body).ok()).flatten()
            else {
                continue;
            };
            let mut batch = Batch::default();
            let fact = Groups::note(&entry, &record, body, &mut batch);
            self.store.write(batch)?;
            remote::apply_facts(self, &entry.group, fact.into_iter().collect())?;
        }
        Ok(())
    }
}

/// Decodes an entry, unless its signature is invalid.
#[must_use]
pub fn verified_entry(block: &[u8]) -> Option<Verified<Entry>> {
    codec::decode::<Signed<Entry>>(block, limits::ENTRY_BYTES).ok()?.verify().ok()
}

fn new_genesis(key: &NodeKey, name: &str, public: bool) -> Verified<Genesis> {
    let (founder, nonce) = (key.node_id(), clock::random::<16>().to_vec());
    key.sign(Genesis { v: 1, founder, name: name.to_owned(), public, at: clock::now(), nonce })
}

fn own_feed(genesis: &Verified<Genesis>) -> OwnFeed {
    let ((group, block), Timestamp(incarnation)) = (genesis.block(), clock::now());
    let group_name = genesis.name.clone();
    OwnFeed { group, genesis: Block(block), group_name, incarnation, head: None, left: false }
}

fn feed_id(key: &NodeKey, own: &OwnFeed) -> FeedId {
    FeedId { group: own.group, node: key.node_id(), incarnation: own.incarnation }
}
