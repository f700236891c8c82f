//! Brings a restored database up to date with the disk and the bucket, before the node answers anybody.

use std::{fs, path::Path, sync::Arc};

use anyhow::Result;
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds, keeping, lending};
use horahora_protocol::{Cid, NodeId, NodeKey, group::GroupId};
use horahora_replication::{
    backup::{OLDER_DATABASE, OLDER_DATABASE_KEY},
    member_feeds,
    others_data::OthersData,
};
use horahora_storage::{
    blobs::{BlobError, Blobs},
    db::{Batch, RESTORED, RESTORED_KEY, Store},
    tables::{CAPTURES, ENTRIES, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, entry_key},
};
use horahora_system::{boxed, clock};

use super::{count, found::FoundFeeds};

/// Time after a restore in which each start looks for the blobs of missing videos. This reads every folder.
const SEARCH_MS: u64 = 30 * clock::DAY_MS;

/// Applies the entries that only the blob folder has, and counts the stored videos. Does nothing at a normal start.
///
/// # Errors
/// When the disk or the database fails.
#[boxed]
pub async fn catch_up(dir: &Path, store: &Store, blobs: &Blobs, key: &Arc<NodeKey>) -> Result<()> {
    let store = &store.derived();
    let Some(since) = store.get(&OLDER_DATABASE, OLDER_DATABASE_KEY)? else { return Ok(()) };
    let Some(home) = store.get(&OWN_FEED, OWN_FEED_KEY)? else { return Ok(()) };
    tracing::info!("looking for stored data that is newer than the database");
    let read = async {
        blobs.list_bucket().await?;
        FoundFeeds::read(blobs).await
    };
    let found = match read.await {
        Err(error @ (BlobError::Bucket { .. } | BlobError::Unread { .. })) => {
            tracing::warn!(
                "could not look for newer data; restart the node when the bucket is back: {error}"
            );
            return Ok(());
        }
        found => found?,
    };
    if prepare(store, &found, key.node_id(), &home.group)? && dir.join("search").exists() {
        fs::remove_dir_all(dir.join("search"))?;
    }
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), key).await?;
    let feeds = Feeds::open(Arc::clone(key), catalogue.clone(), "").await?;
    let applied = found.apply(&feeds).await?;
    found.mark_left_groups(&catalogue)?;
    count(store, blobs, &catalogue).await?;
    // This follows the count, because a withdrawal spares only a copy that counts as stored.
    let has_newer_feeds = member_feeds::restore(&catalogue, &feeds).await;
    if has_newer_feeds {
        let others = OthersData::find(&catalogue, None);
        for copy in &others.copies {
            copy.restore(&catalogue).await?;
        }
        count(store, blobs, &catalogue).await?;
    }
    tracing::info!(
        entries = applied.entries,
        unusable = applied.lost,
        "added the newer entries in the stored data"
    );
    if applied.entries > 0 || has_newer_feeds {
        catalogue.public_pause.begin_once(key)?;
    }
    for (group, manifest) in catalogue.public_pause.awaited().groups {
        if blobs.has(&manifest) && !applied.incomplete.contains(&group) {
            catalogue.public_pause.confirm(None, &[group])?;
        }
    }
    if (applied.lost == 0 && has_own_videos(&catalogue)?) || clock::now().ms_since(since) > SEARCH_MS {
        store.remove(&OLDER_DATABASE, OLDER_DATABASE_KEY)?;
    }
    Ok(store.durable().await?)
}

/// Returns whether there are newer entries. If so, records their groups and ends the feeds that they continue.
fn prepare(store: &Store, found: &FoundFeeds, me: NodeId, home: &GroupId) -> Result<bool> {
    let mut batch = Batch::default();
    for feed in found.feeds_of(me) {
        let Some((last, _)) = found.feeds[&feed].last_key_value() else { continue };
        if store.get(&ENTRIES, &entry_key(&feed, *last))?.is_some() {
            continue;
        }
        batch.put(&RESTORED, RESTORED_KEY, &true);
        let is_known = feed.group == *home || store.get(&OWN_FEEDS, &feed.group.to_bytes())?.is_some();
        if let Some(group) = found.geneses.get(&feed.group).filter(|_| !is_known) {
            group.join(&mut batch);
            lending::set(&feed.group, false, &mut batch);
        }
    }
    let has_newer = !batch.is_empty();
    store.write(batch)?;
    Ok(has_newer)
}

/// Whether the node stores anything, including all videos that it archived and did not delete.
fn has_own_videos(catalogue: &Catalogue) -> Result<bool> {
    for (key, row) in catalogue.store.readable(&CAPTURES)? {
        if let Some(last) = row.revisions.last().filter(|_| row.by.is_none())
            && !keeping::has_moved(&catalogue.store, &Cid::from_bytes(&key)?)?
            && !catalogue.holdings.get(last)?.is_whole()
            && !keeping::is_deleted(&catalogue.store, &row.video)?
        {
            return Ok(false);
        }
    }
    Ok(catalogue.holdings.totals().whole > 0)
}
