//! Forks: nodes with a conflicting history, which signed two entries with the same number in one feed.

use horahora_protocol::{
    NodeId,
    feed::FeedId,
    group::{Fork, GroupId},
};
use horahora_storage::db::{Batch, StoreError};
use horahora_system::boxed;

use super::facts::follow_change;
use crate::feeds::{Feeds, feed_id, verified_entry};

/// Applies the proof of a fork: entries from the fork on no longer count. Returns the node if the fork is new.
#[boxed]
pub async fn apply_fork(feeds: &Feeds, group: &GroupId, proof: &[u8]) -> Result<Option<NodeId>, StoreError> {
    let _one = feeds.accepting.lock().await;
    let mut batch = Batch::default();
    let Some((_, after)) = feeds.groups.apply_fork(group, proof, &mut batch) else { return Ok(None) };
    feeds.store.write(batch)?;
    follow_change(feeds, &after)?;
    feeds.moved.send_replace(());
    feeds.store.durable().await?;
    let Some(fork) = Fork::decode(proof) else { return Ok(None) };
    let Some((feed, seq)) = fork.proven(group) else { return Ok(None) };
    if feed.node == feeds.me() {
        check_key_use(feeds, &fork, &feed, seq)?;
    }
    let own = feeds.own.lock().await.get(group).map(|own| feed_id(&feeds.key, own));
    // After a restored backup or a power cut, no node accepts more entries of this feed. Start a new one.
    if own == Some(feed)
        && let Err(error) = feeds.reincarnate(group).await
    {
        tracing::error!(%group, "could not start a new feed for this node: {error}");
    }
    let node = feed.node;
    tracing::warn!(%node, %group, "node has a conflicting history: it signed two entries with the same number");
    Ok(Some(node))
}

/// Checks whether the fork of an own feed was caused by another machine with this node's key.
fn check_key_use(feeds: &Feeds, fork: &Fork, feed: &FeedId, seq: u64) -> Result<(), StoreError> {
    let ours = feeds.entry(feed, seq)?;
    for block in [&fork.first, &fork.second] {
        if ours.as_deref() != Some(block.as_slice())
            && let Some(entry) = verified_entry(block)
        {
            feeds.key_use.check_entry_time(entry.at);
        }
    }
    Ok(())
}
