//! Stored feeds: their heads and entries, for this node and for others that request them.

use horahora_protocol::{
    NodeId,
    feed::{FeedId, Head},
    group::GroupId,
    limits,
    message::{EntryBlocks, GroupHeads},
};
use horahora_storage::{
    db::StoreError,
    tables::{ENTRIES, FEEDS, entry_key, feed_key, feed_of},
};
use serde_bytes::ByteBuf;

use crate::{
    feeds::{Feeds, feed_id},
    withdrawals,
};

impl Feeds {
    /// Known feeds of all groups that `reader` may read, this node's own first group first.
    pub async fn heads(&self, reader: &NodeId) -> Result<Vec<(GroupId, GroupHeads)>, StoreError> {
        let own = self.own.lock().await.clone();
        let mut views = self.groups.all();
        views.retain(|view| view.group.may_read(reader));
        views.sort_by_key(|view| view.id != self.home);
        let mut all = Vec::new();
        for view in views {
            let mine = own.get(&view.id).and_then(|own| Some((feed_id(&self.key, own), own.head?)));
            let mut feeds = self.remote_heads(&view.id)?;
            feeds.extend(mine);
            let mut feeds: Vec<_> =
                feeds.into_iter().map(|(feed, head)| (feed.node, feed.incarnation, head)).collect();
            feeds.sort_unstable_by_key(|(node, incarnation, _)| (*node, *incarnation));
            feeds.truncate(limits::FEEDS);
            let heads = GroupHeads {
                genesis: ByteBuf::from(view.genesis.clone()),
                feeds: Some(feeds),
                forks: view.proofs.iter().take(limits::FORKS).cloned().map(ByteBuf::from).collect(),
                presences: Vec::new(),
            };
            all.push((view.id, heads));
        }
        Ok(all)
    }

    /// Heads of a group's feeds on this node, except for the feed that this node writes now.
    pub fn remote_heads(&self, group: &GroupId) -> Result<Vec<(FeedId, Head)>, StoreError> {
        let rows = self.store.scan(&FEEDS, &group.to_bytes(), None, usize::MAX)?;
        Ok(rows.into_iter().filter_map(|(key, head)| Some((feed_of(&key)?, head))).collect())
    }

    /// Feeds that this node writes now, with their heads.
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
        if !self.groups.may_read(&feed.group, reader) {
            return Ok(Vec::new());
        }
        let after = from.checked_sub(1).map(|seq| entry_key(feed, seq));
        let rows = self.store.scan(&ENTRIES, &feed_key(feed), after.as_deref(), limits::BATCH_ENTRIES)?;
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (_, row) in rows {
            bytes += row.entry.len() + row.body.as_ref().map_or(0, |body| body.len());
            if bytes > limits::BATCH_BYTES && !batch.is_empty() {
                break;
            }
            batch.push(row);
        }
        if self.groups.is_public(&feed.group) {
            withdrawals::hide_bodies(&self.store, feed, feed.group == self.home, &mut batch)?;
        }
        Ok(batch)
    }
}
