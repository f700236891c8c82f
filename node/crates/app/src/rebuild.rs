//! Rebuilds the database from the blobs: the node's own groups, videos, requests and comments. Data of other nodes
//! comes back with their feeds, and their blobs are matched again.
//!
//! Accounts, local moderation decisions and other data without feed entries are copied from the old database if it is
//! still readable. Otherwise they are only in a backup.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context, Result, ensure};
use horahora_ledger::{
    catalogue::{Catalogue, Transaction},
    feeds::Feeds,
};
use horahora_protocol::{
    Cid, Codec, NodeId, Signed, Verified, codec,
    entry::Entry,
    feed::FeedId,
    group::{Genesis, GroupId},
    limits,
    manifest::Manifest,
    message::EntryBlocks,
};
use horahora_replication::{
    backup::{PEER_BACKUP, PEER_BACKUP_KEY},
    own_disk,
};
use horahora_storage::{
    blobs::{Blobs, Bucket},
    db::{Batch, Store, StoreError},
    tables::{
        Block, CAPTURES, DROPPED, DroppedRow, GROUPS, GroupRow, OWN_FEED, OWN_FEED_KEY, OWN_FEEDS, OwnFeed,
    },
};
use horahora_system::{clock, identity};
use serde::Serialize;
use serde_bytes::ByteBuf;

mod local;
mod times;

pub use times::mend_times;

/// Result of a rebuild.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct Rebuilt {
    /// Number of groups that this node writes to.
    pub groups: usize,
    /// Number of restored entries of its feeds.
    pub entries: usize,
    /// Number of unusable entries, because earlier ones are missing.
    pub lost: usize,
    /// Groups with a missing genesis block. The node must join them again.
    pub unknown: Vec<GroupId>,
    /// Number of videos that this node archived.
    pub videos: usize,
    /// Location of the old database.
    pub old: Option<PathBuf>,
}

/// Entries of a feed by their sequence numbers.
type Chain = BTreeMap<u64, EntryBlocks>;

/// Groups and feeds found in the blobs.
#[derive(Default)]
struct Found {
    geneses: BTreeMap<GroupId, (Vec<u8>, Verified<Genesis>)>,
    feeds: BTreeMap<FeedId, Chain>,
}

/// Refuses to start if a node has blobs but no database. Otherwise a new, empty archive would be created over them.
///
/// # Errors
/// When the database is missing.
pub fn ensure_database(dir: &Path) -> Result<()> {
    if dir.join("db").exists() || !dir.join("identity.key").exists() {
        return Ok(());
    }
    let blobs = dir.join("blobs");
    ensure!(
        !blobs.exists() || Blobs::open(&blobs)?.list().next().is_none(),
        "the database of this node is missing, but its archived data is still in {}. Run `horahora rebuild` to \
         restore the database. To start a new archive instead, move that folder away",
        blobs.display()
    );
    Ok(())
}

/// Moves the old database of a data folder aside and creates a new one. No node may be running there. With a `bucket`,
/// only the key file is needed.
///
/// # Errors
/// When the folder has no node, the node is running, or the disk fails. The old database is kept.
pub async fn rebuild(dir: &Path, bucket: Option<Bucket>) -> Result<Rebuilt> {
    ensure!(
        dir.join("identity.key").exists() && (bucket.is_some() || dir.join("blobs").exists()),
        "{} does not contain a node; choose its folder with --data-dir",
        dir.display()
    );
    let key = Arc::new(identity::load(&dir.join("identity.key"))?);
    // A running node locks the database, even if it is damaged.
    let old = match dir.join("db").exists().then(|| Store::open(&dir.join("db"))) {
        Some(Err(error @ (StoreError::InUse | StoreError::TooNew(_)))) => return Err(error.into()),
        old => old.and_then(Result::ok),
    };
    own_disk::check_videos(dir, old.as_ref(), bucket.is_some())?;
    let (blobs, me) = (Blobs::open(&dir.join("blobs"))?.beside(bucket).await?, key.node_id());
    let found = find(&blobs).await;
    let mut own: Vec<_> = found.feeds.keys().filter(|feed| feed.node == me).copied().collect();
    ensure!(
        !own.is_empty(),
        "could not rebuild the database: none of the blobs is a feed entry of this node"
    );
    // The new database is complete before it replaces the old one.
    let new = tempfile::TempDir::with_prefix_in("rebuild-", dir)?;
    let store = Store::open(new.path())?;
    if let Some(old) = &old {
        copy_local_data(old, &store)?;
    }
    let groups = write_groups(&store, &found, me)?;
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), &key).await?;
    let feeds = Feeds::open(key, catalogue.clone(), "").await?;
    let mut unknown: Vec<_> = own.iter().map(|feed| feed.group).collect();
    unknown.retain(|group| !found.geneses.contains_key(group));
    unknown.dedup();
    let mut rebuilt = Rebuilt { groups, unknown, ..Rebuilt::default() };
    feeds.remember(
        found.feeds.iter().filter(|(feed, _)| feed.node != me).flat_map(|(_, chain)| chain.values()),
    )?;
    // The node's own public group comes first, because its entries move requests to the local group.
    own.sort_by_key(|feed| feed.group != feeds.home());
    for feed in own {
        let chain = &found.feeds[&feed];
        // Other members of a group can send the damaged entry and all later ones.
        let shared = found.feeds.keys().any(|other| other.group == feed.group && other.node != me);
        // Entries after a gap cannot be verified.
        let whole: Vec<_> = (0..)
            .zip(chain)
            .take_while(|(place, (seq, blocks))| place == *seq && (blocks.body.is_some() || !shared))
            .collect();
        let blocks: Vec<_> = whole.into_iter().map(|(_, (_, blocks))| blocks.clone()).collect();
        let taken = feeds.accept(feed, &blocks).await.unwrap_or_else(|error| {
            tracing::warn!(group = %feed.group, "could not restore a feed: {error}");
            0
        });
        rebuilt.entries += taken;
        rebuilt.lost += chain.len() - taken;
    }
    if let Some(old) = &old
        && let Err(error) = local::copy_imports(old, &store)
    {
        tracing::warn!("could not restore unfinished imports of local files; import them again: {error}");
    }
    rebuilt.videos = count(&store, &blobs, &catalogue).await?;
    store.durable().await?;
    let read = old.is_some();
    drop((feeds, catalogue, store, old));
    rebuilt.old = replace_database(dir, new.path(), read)?;
    Ok(rebuilt)
}

/// Copies the data that is in neither feeds nor blobs.
fn copy_local_data(old: &Store, new: &Store) -> Result<(), StoreError> {
    if old.carry(new)? {
        return Ok(());
    }
    tracing::warn!("the old database is only partly readable: some accounts, lists or settings are missing");
    // Members may have a complete backup. Without this record the node does not replace it with an incomplete one.
    new.remove(&PEER_BACKUP, PEER_BACKUP_KEY)
}

/// Reads all blocks that are small enough to be entries or geneses.
async fn find(blobs: &Blobs) -> Found {
    let mut found = Found::default();
    for cid in blobs.list().filter(|cid| cid.codec() == Codec::DagCbor) {
        if !blobs.size(&cid).is_ok_and(|bytes| bytes <= limits::ENTRY_BYTES as u64) {
            continue;
        }
        let Ok(block) = blobs.read_verified(cid).await else { continue };
        if let Ok(genesis) = Genesis::decode(&block) {
            found.geneses.insert(cid, (block.to_vec(), genesis));
        } else if let Some(entry) = read(&block) {
            let feed = FeedId { group: entry.group, node: entry.node, incarnation: entry.incarnation };
            let body = blobs.read_verified(entry.body).await.ok().map(|body| ByteBuf::from(body.to_vec()));
            let blocks = EntryBlocks { entry: ByteBuf::from(block.to_vec()), body };
            found.feeds.entry(feed).or_default().insert(entry.seq, blocks);
        }
    }
    found
}

fn read(block: &[u8]) -> Option<Verified<Entry>> {
    codec::decode::<Signed<Entry>>(block, limits::ENTRY_BYTES).ok()?.verify().ok()
}

/// Records the groups to which this node wrote, each with a new incarnation of its feed. The first public one that it founded
/// is its own.
fn write_groups(store: &Store, found: &Found, me: NodeId) -> Result<usize> {
    let mut own: Vec<_> = found
        .geneses
        .iter()
        .filter(|(group, _)| found.feeds.keys().any(|feed| feed.node == me && feed.group == **group))
        .collect();
    own.sort_by_key(|(_, (_, genesis))| (genesis.founder != me, !genesis.public, genesis.at));
    let (mut batch, now) = (Batch::default(), clock::now());
    for (number, (group, (block, genesis))) in own.iter().enumerate() {
        let feed = OwnFeed {
            group: **group,
            genesis: Block(block.clone()),
            group_name: genesis.name.clone(),
            incarnation: now.0,
            head: None,
            left: false,
        };
        if number == 0 {
            ensure!(genesis.founder == me, "the blobs do not include this node's own first group");
            batch.put(&OWN_FEED, OWN_FEED_KEY, &feed);
            continue;
        }
        let row = GroupRow {
            genesis: Block(block.clone()),
            name: genesis.name.clone(),
            founder: genesis.founder,
            since: now,
            via: genesis.founder,
        };
        batch.put(&GROUPS, &group.to_bytes(), &row);
        batch.put(&OWN_FEEDS, &group.to_bytes(), &feed);
    }
    ensure!(
        !own.is_empty(),
        "the blobs do not include any group of this node; use `horahora restore` with a backup or with other members"
    );
    store.write(batch)?;
    Ok(own.len())
}

/// Counts the stored blobs of each video. Returns the number of videos that this node archived.
async fn count(store: &Store, blobs: &Blobs, catalogue: &Catalogue) -> Result<usize> {
    let mut videos = 0;
    for (key, mut row) in store.scan(&CAPTURES, b"", None, usize::MAX)? {
        if row.groups.len() > 1 || row.groups.contains(&catalogue.groups().local()) {
            order_revisions(blobs, &mut row.revisions).await;
            let mut tx = Transaction::begin(store);
            tx.put(&CAPTURES, &key, &row);
            if let Some(mut video) = catalogue.video(&row.video)? {
                catalogue.captures.show(&mut video, &mut tx)?;
                tx.put_video(&video);
            }
            tx.commit()?;
        }
        let Some(last) = row.revisions.last() else { continue };
        if let Ok(block) = blobs.read_verified(*last).await
            && let Ok(manifest) = Manifest::decode(&block)
        {
            let stored = catalogue.holdings.count(*last, &manifest)?;
            let id = row.video.as_str().as_bytes();
            if stored.blobs == 0 && stored.of_blobs > 0 && store.get(&DROPPED, id)?.is_none() {
                // The video was deleted on this node and must not be fetched again automatically.
                let reason =
                    "No data of this video was on this node when the database was rebuilt.".to_owned();
                store.put(
                    &DROPPED,
                    id,
                    &DroppedRow { at: clock::now(), by: "rebuild".to_owned(), reason },
                )?;
            }
            videos += 1;
        }
    }
    Ok(videos)
}

/// Replaces the old database by the new one. The old one is kept beside it.
fn replace_database(dir: &Path, new: &Path, read: bool) -> Result<Option<PathBuf>> {
    let (db, jobs) = (dir.join("db"), dir.join("jobs"));
    let old = db.exists().then(|| dir.join(format!("db-before-{}", clock::now().0)));
    if let Some(old) = &old {
        fs::rename(&db, old).context("could not move the old database aside")?;
    }
    fs::rename(new, &db)?;
    let uploads = dir.join("uploads");
    if !read && uploads.exists() {
        // The owners of these files are unknown now. Keep them, because the node would delete them.
        fs::rename(&uploads, dir.join(format!("uploads-before-{}", clock::now().0)))?;
    }
    // Unfinished jobs and the search index do not match the new database.
    for unfit in [jobs, dir.join("search")].iter().filter(|unfit| unfit.exists()) {
        fs::remove_dir_all(unfit)?;
    }
    Ok(old)
}

/// Sorts revisions by their links. The feeds of several groups each name some of them, and are read one after the other.
async fn order_revisions(blobs: &Blobs, revisions: &mut [Cid]) {
    let mut previous = BTreeMap::new();
    for revision in revisions.iter() {
        let manifest =
            blobs.read_verified(*revision).await.ok().and_then(|block| Manifest::decode(&block).ok());
        previous.extend(manifest.and_then(|manifest| Some((*revision, manifest.previous?))));
    }
    revisions
        .sort_by_key(|revision| std::iter::successors(Some(revision), |later| previous.get(later)).count());
}
