//! Reads groups and feeds from the blobs, and applies this node's entries that a database lacks.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, stream};
use horahora_ledger::{
    catalogue::Catalogue,
    feeds::{Feeds, verified_entry},
};
use horahora_protocol::{
    Cid, Codec, NodeId, Verified,
    entry::{Body, kind_of},
    feed::FeedId,
    group::{Change, Genesis, GroupChange, GroupId},
    limits,
    message::EntryBlocks,
};
use horahora_storage::{
    blobs::{BlobError, Blobs},
    db::{Batch, StoreError},
    tables::{Block, GROUPS, GroupRow, OWN_FEEDS, OwnFeed},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

/// Number of blocks that are read at once. Each may be a request to a bucket.
const PARALLEL: usize = 16;
/// Number of blocks between two log lines.
const PROGRESS_BLOCKS: usize = 10_000;

/// Groups and feeds found in the blobs.
#[derive(Default)]
pub(super) struct FoundFeeds {
    pub(super) geneses: BTreeMap<GroupId, FoundGroup>,
    /// The entries of each feed by their sequence numbers.
    pub(super) feeds: BTreeMap<FeedId, BTreeMap<u64, EntryBlocks>>,
    /// The blocks that are neither entries nor their bodies.
    pub(super) other_blocks: BTreeSet<Cid>,
}

pub(super) struct FoundGroup {
    pub(super) id: GroupId,
    pub(super) genesis: Verified<Genesis>,
    block: Vec<u8>,
}

/// Result of applying the found entries.
#[derive(Default)]
pub(super) struct Applied {
    pub(super) entries: usize,
    /// Number of unusable entries, because earlier ones are missing.
    pub(super) lost: usize,
    /// The groups of the unusable entries.
    pub(super) incomplete: BTreeSet<GroupId>,
}

impl FoundFeeds {
    /// Reads all blocks that are small enough to be entries or geneses. Damaged ones are skipped.
    pub(super) async fn read(blobs: &Blobs) -> Result<Self, BlobError> {
        let is_small = |cid: &Cid| blobs.size(cid).is_ok_and(|bytes| bytes <= limits::ENTRY_BYTES as u64);
        let other_blocks: BTreeSet<_> = blobs.list().filter(|cid| cid.codec() == Codec::DagCbor).collect();
        let blocks: Vec<_> = other_blocks.iter().copied().filter(is_small).collect();
        let (mut found, total) = (Self { other_blocks, ..Self::default() }, blocks.len());
        let mut reads =
            stream::iter(blocks).map(|cid| read_intact(blobs, cid)).buffer_unordered(PARALLEL).enumerate();
        while let Some((done, block)) = reads.next().await {
            if (done + 1).is_multiple_of(PROGRESS_BLOCKS) {
                tracing::info!("reading the entries in the stored data: {} of {total} blocks", done + 1);
            }
            let Some(block) = block? else { continue };
            if let Ok(genesis) = Genesis::decode(&block) {
                let id = Cid::of(Codec::DagCbor, &block);
                found.geneses.insert(id, FoundGroup { id, genesis, block });
            } else if let Some(entry) = verified_entry(&block) {
                let feed = FeedId { group: entry.group, node: entry.node, incarnation: entry.incarnation };
                found.other_blocks.remove(&Cid::of(Codec::DagCbor, &block));
                found.other_blocks.remove(&entry.body);
                let body = read_intact(blobs, entry.body).await?.map(ByteBuf::from);
                found
                    .feeds
                    .entry(feed)
                    .or_default()
                    .insert(entry.seq, EntryBlocks { entry: ByteBuf::from(block), body });
            }
        }
        Ok(found)
    }

    pub(super) fn feeds_of(&self, node: NodeId) -> Vec<FeedId> {
        self.feeds.keys().filter(|feed| feed.node == node).copied().collect()
    }

    /// The groups to which a node wrote.
    pub(super) fn groups_of(&self, node: NodeId) -> Vec<&FoundGroup> {
        let feeds = self.feeds_of(node);
        self.geneses.values().filter(|group| feeds.iter().any(|feed| feed.group == group.id)).collect()
    }

    /// Applies the entries that continue this node's earlier feeds, and the changes of others to its groups.
    pub(super) async fn apply(&self, feeds: &Feeds) -> Result<Applied, StoreError> {
        let (mut own, mut applied) = (self.feeds_of(feeds.me()), Applied::default());
        for (feed, chain) in &self.feeds {
            if feed.node != feeds.me() && own.iter().any(|own| own.group == feed.group) {
                let next = feeds.head(feed)?.map_or(0, |head| head.seq + 1);
                feeds.remember(chain.range(next..).map(|(_, blocks)| blocks))?;
            }
        }
        // The node's own public group comes first, because its entries move requests to the local group.
        own.sort_by_key(|feed| feed.group != feeds.home());
        let written = feeds.own_heads().await;
        own.retain(|feed| written.iter().all(|(written, _)| written != feed));
        for feed in own {
            let next = feeds.head(&feed)?.map_or(0, |head| head.seq + 1);
            let chain = self.feeds[&feed].range(next..);
            // Other members of a group can send the damaged entry and all later ones.
            let shared = self.feeds.keys().any(|other| other.group == feed.group && other.node != feed.node);
            // Entries after a gap cannot be verified.
            let blocks: Vec<_> = (next..)
                .zip(chain.clone())
                .take_while(|(place, (seq, blocks))| place == *seq && (blocks.body.is_some() || !shared))
                .map(|(_, (_, blocks))| blocks.clone())
                .collect();
            let taken = feeds.restore(feed, &blocks).await.unwrap_or_else(|error| {
                tracing::warn!(group = %feed.group, "could not restore a feed: {error}");
                0
            });
            let lost = chain.count() - taken;
            let lacks_withdrawal = blocks.iter().any(|blocks| {
                blocks.body.is_none()
                    && kind_of(&blocks.entry).is_some_and(|kind| kind == "withdrawal" || kind == "recall")
            });
            applied.entries += taken;
            applied.lost += lost;
            applied.incomplete.extend((lost > 0 || lacks_withdrawal).then_some(feed.group));
        }
        Ok(applied)
    }

    /// Number of this node's found entries that no source could apply.
    pub(super) fn count_unapplied(&self, feeds: &Feeds) -> Result<usize, StoreError> {
        let mut count = 0;
        for feed in self.feeds_of(feeds.me()) {
            let next = feeds.head(&feed)?.map_or(0, |head| head.seq + 1);
            count += self.feeds[&feed].range(next..).count();
        }
        Ok(count)
    }

    /// Marks the groups that this node has left, after [`Self::apply`]. The backup at other members has only this mark.
    pub(super) fn mark_left_groups(&self, catalogue: &Catalogue) -> Result<(), StoreError> {
        let (store, me) = (&catalogue.store, catalogue.me());
        for (key, own) in store.readable(&OWN_FEEDS)? {
            let feeds = self.feeds.iter().filter(|(feed, _)| feed.node == me && feed.group == own.group);
            let last = feeds
                .max_by_key(|(feed, _)| feed.incarnation)
                .and_then(|(_, chain)| chain.values().next_back());
            // Either sign alone could be a gap in the blobs of a node that has joined again.
            if last.is_some_and(is_leave) && catalogue.groups().role(&own.group).is_none() {
                store.put(&OWN_FEEDS, &key, &OwnFeed { left: true, ..own })?;
            }
        }
        Ok(())
    }
}

impl FoundGroup {
    /// A new incarnation of this node's feed in the group.
    pub(super) fn new_feed(&self) -> OwnFeed {
        OwnFeed {
            group: self.id,
            genesis: Block(self.block.clone()),
            group_name: self.genesis.name.clone(),
            incarnation: clock::now().0,
            head: None,
            left: false,
        }
    }

    /// Records that this node writes to the group.
    pub(super) fn join(&self, batch: &mut Batch) {
        let (name, founder) = (self.genesis.name.clone(), self.genesis.founder);
        let row =
            GroupRow { genesis: Block(self.block.clone()), name, founder, since: clock::now(), via: founder };
        batch.put(&GROUPS, &self.id.to_bytes(), &row);
        batch.put(&OWN_FEEDS, &self.id.to_bytes(), &self.new_feed());
    }
}

fn is_leave(blocks: &EntryBlocks) -> bool {
    let body = blocks.body.as_ref().and_then(|body| Body::decode(Body::GROUP, body).ok());
    matches!(body, Some(Body::Group(GroupChange { change: Change::Leave, .. })))
}

async fn read_intact(blobs: &Blobs, cid: Cid) -> Result<Option<Vec<u8>>, BlobError> {
    match blobs.read_verified(cid).await {
        Err(error) if error.is_loss() => Ok(None),
        read => read.map(|block| Some(block.to_vec())),
    }
}
