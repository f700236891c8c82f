//! Rebuilds the database from the blobs: the node's own groups, videos, requests and comments, the feeds of other
//! nodes, and the leftovers. Copies whose entries are missing are matched again when these arrive.
//!
//! The node's own decisions come from the old database, as far as it is readable, and from their log. All else that a rebuild
//! writes is derived or guessed, and never counts as a decision.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context, Result, ensure};
use horahora_ledger::{
    catalogue::{Catalogue, LogGaps, OutOfDate, Transaction},
    feeds::Feeds,
    keeping, lending, unplaced,
};
use horahora_protocol::{Cid, NodeId, Timestamp, group::GroupId, manifest::Manifest};
use horahora_replication::{
    backup::{PEER_BACKUP, PEER_BACKUP_KEY},
    decisions::{ASKS_FRIENDS, ASKS_FRIENDS_KEY, StoppedNode},
    member_feeds,
    others_data::OthersData,
    own_disk,
};
use horahora_storage::{
    blobs::{Blobs, Bucket},
    db::{Batch, Store, StoreError},
    tables::{CAPTURES, OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::{boxed, clock, identity};
use serde::Serialize;

use crate::{
    config::{Config, RunOptions},
    restore::adapt_found,
};

mod catch_up;
mod found;
mod local;
mod times;

pub use catch_up::catch_up;
use found::FoundFeeds;
pub use times::mend_times;

/// Result of a rebuild.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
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
    /// Number of stored videos whose entries are missing. Their data stays.
    pub unplaced: usize,
    /// Number of the damaged or missing files of the log of decisions.
    pub damaged_decisions: usize,
    /// Location of the old database.
    pub old: Option<PathBuf>,
}

/// Refuses to start if a node has blobs but no database. Otherwise a new, empty archive would be created over them.
///
/// # Errors
/// When the database is missing.
#[boxed]
pub async fn ensure_database(dir: &Path, bucket: Option<Bucket>) -> Result<()> {
    if dir.join("db").exists() || !dir.join("identity.key").exists() {
        return Ok(());
    }
    let blobs = dir.join("blobs");
    if let Some(bucket) = bucket {
        let (url, me) = (bucket.standing().url, identity::load(&dir.join("identity.key"))?.node_id());
        let blobs = Blobs::open(&blobs)?.beside(Some(bucket)).await?;
        // The bucket may hold only the data of other nodes.
        ensure!(
            FoundFeeds::read(&blobs).await?.feeds_of(me).is_empty(),
            "the database of this node is missing, but its archived data is still in the bucket {url}. Run \
             `horahora rebuild` to restore the database. To start a new archive instead, use another bucket and an empty data folder"
        );
        return Ok(());
    }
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
#[boxed]
pub async fn rebuild(dir: &Path, bucket: Option<Bucket>) -> Result<Rebuilt> {
    rebuild_with(dir, bucket, adapt_to_data_folder).await
}

/// Changes recorded settings. It gets the data folder, and a folder with their file.
pub(crate) type Adapt = fn(&Path, &Path) -> Result<()>;

fn adapt_to_data_folder(dir: &Path, folder: &Path) -> Result<()> {
    adapt_found(folder, &Config::load(dir, RunOptions::default())?)
}

#[boxed]
pub(crate) async fn rebuild_with(dir: &Path, bucket: Option<Bucket>, adapt: Adapt) -> Result<Rebuilt> {
    ensure!(
        dir.join("identity.key").exists() && (bucket.is_some() || dir.join("blobs").exists()),
        "{} does not contain a node; choose its folder with --data-dir. If only `blobs` has survived, run `horahora restore`",
        dir.display()
    );
    horahora_system::data_folder::protect(dir)?;
    let key = Arc::new(identity::load(&dir.join("identity.key"))?);
    // A running node locks the database, even if it is damaged.
    let old = match dir.join("db").exists().then(|| Store::open(&dir.join("db"))) {
        Some(Err(error @ (StoreError::InUse | StoreError::TooNew(_)))) => return Err(error.into()),
        old => old.and_then(Result::ok),
    };
    own_disk::check_videos(dir, old.as_ref(), bucket.is_some())?;
    let blobs = Blobs::open(&dir.join("blobs"))?.beside(bucket).await?;
    let me = key.node_id();
    blobs.neighbours().register(me)?;
    let found = FoundFeeds::read(&blobs).await?;
    let own = found.feeds_of(me);
    ensure!(
        !own.is_empty(),
        "could not rebuild the database: none of the blobs is a feed entry of this node"
    );
    // The new database is complete before it replaces the old one.
    let new = tempfile::TempDir::with_prefix_in("rebuild-", dir)?;
    let store = Store::open(new.path())?.derived();
    let has_local_data = old.as_ref().map_or(Ok(false), |old| copy_local_data(old, &store))?;
    let groups = write_groups(&store, &found, me, has_local_data)?;
    let node = StoppedNode { dir, store: &store, key: &key };
    node.stamp_rows((!has_local_data).then(Timestamp::default))?;
    if !has_local_data {
        store.put(&ASKS_FRIENDS, ASKS_FRIENDS_KEY, &true)?;
    }
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), &key).await?;
    let feeds = Feeds::open(Arc::clone(&key), catalogue.clone(), "").await?;
    let mut unknown: Vec<_> = own.iter().map(|feed| feed.group).collect();
    unknown.retain(|group| !found.geneses.contains_key(group));
    unknown.dedup();
    let applied = found.apply(&feeds).await?;
    let mut rebuilt = Rebuilt { groups, unknown, entries: applied.entries, ..Rebuilt::default() };
    let others = OthersData::find(&catalogue, old.as_ref());
    for group in &others.groups {
        group.restore(&feeds).await?;
    }
    member_feeds::restore(&catalogue, &feeds).await;
    if let Some(old) = &old
        && let Err(error) = local::copy_imports(old, &store)
    {
        tracing::warn!("could not restore unfinished imports of local files; import them again: {error}");
    }
    if let Some(old) = &old
        && let Err(error) = local::copy_outside_feeds(old, &feeds, &catalogue).await
    {
        tracing::warn!("could not restore the videos of groups that this node follows or has left: {error}");
    }
    found.mark_left_groups(&catalogue)?;
    // Settings that have outlasted the database are at least as new as the log.
    let adapt = |folder: &Path| adapt(dir, folder);
    node.apply_found(&blobs, "", (!dir.join("config.toml").exists()).then_some(&adapt)).await?;
    for copy in &others.copies {
        copy.restore(&catalogue).await?;
    }
    // The blobs may be an older copy, or lack their last entries.
    OutOfDate::begin_after_rebuild(&store, &key)?;
    rebuilt.videos = count(&store, &blobs, &catalogue).await?;
    rebuilt.lost = found.count_unapplied(&feeds)?;
    rebuilt.damaged_decisions = LogGaps::read(&store)?.batches;
    rebuilt.unplaced = note_unplaced(&found, &catalogue).await?;
    store.durable().await?;
    let read = old.is_some();
    drop((feeds, catalogue, store, old));
    rebuilt.old = replace_database(dir, new.path(), read)?;
    Ok(rebuilt)
}

/// Copies the data that is in neither feeds nor blobs. Returns whether all of it was readable.
fn copy_local_data(old: &Store, new: &Store) -> Result<bool, StoreError> {
    if old.carry(new)? {
        return Ok(true);
    }
    tracing::warn!("the old database is only partly readable: some accounts, lists or settings are missing");
    // Members may have a complete backup. Without this record the node reads it before it sends another.
    new.remove(&PEER_BACKUP, PEER_BACKUP_KEY)?;
    Ok(false)
}

/// Records the groups to which this node wrote, each with a new incarnation of its feed. The first public one that it founded
/// is its own.
fn write_groups(store: &Store, found: &FoundFeeds, me: NodeId, has_local_data: bool) -> Result<usize> {
    let mut own = found.groups_of(me);
    own.sort_by_key(|group| (group.genesis.founder != me, !group.genesis.public, group.genesis.at));
    let mut batch = Batch::default();
    if let Some((home, joined)) = own.split_first() {
        ensure!(home.genesis.founder == me, "the blobs do not include this node's own first group");
        batch.put(&OWN_FEED, OWN_FEED_KEY, &home.new_feed());
        joined.iter().for_each(|group| group.join(&mut batch));
    }
    // A private group without a recorded choice would get the cookies.
    if !has_local_data {
        for group in &own {
            lending::set(&group.id, false, &mut batch);
        }
    }
    ensure!(
        !own.is_empty(),
        "the blobs do not include any group of this node; use `horahora restore` with a backup or with other members"
    );
    store.write(batch)?;
    Ok(own.len())
}

/// Counts the stored blobs of each capture whose manifest is stored. Returns the number of this node's own captures.
async fn count(store: &Store, blobs: &Blobs, catalogue: &Catalogue) -> Result<usize> {
    let mut videos = 0;
    for (key, mut row) in store.scan(&CAPTURES, b"", None, usize::MAX)? {
        if row.by.is_none() && (row.groups.len() > 1 || row.groups.contains(&catalogue.groups().local())) {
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
            // The copy of the records in the blob folder may not know that a moved capture came back.
            if stored.is_whole() && keeping::has_moved(store, &manifest.capture)? {
                let mut batch = Batch::default();
                keeping::note_return(&manifest.capture, &mut batch);
                store.write(batch)?;
            }
            let is_own = row.by.is_none()
                && !keeping::has_moved(store, &manifest.capture)?
                && !catalogue.captures.file_versions().is_outdated(&row.video, &manifest.capture)?;
            videos += usize::from(is_own);
        }
        if row.by.is_some() && !catalogue.holdings.get(last)?.is_whole() {
            count_earlier_revision(catalogue, &row.revisions).await?;
        }
    }
    Ok(videos)
}

/// Records the stored manifests that no entry names. Returns the number of their videos.
async fn note_unplaced(found: &FoundFeeds, catalogue: &Catalogue) -> Result<usize> {
    let blobs = catalogue.blobs();
    let mut videos = BTreeSet::new();
    for cid in &found.other_blocks {
        if catalogue.captures.manifest(cid)?.is_none()
            && let Ok(block) = blobs.read_verified(*cid).await
            && let Ok(manifest) = Manifest::decode(&block)
            && manifest.original.iter().flat_map(|file| &file.chunks).any(|chunk| blobs.has(&chunk.cid))
            && unplaced::note(catalogue, *cid, &manifest)?
        {
            videos.insert(manifest.video);
        }
    }
    Ok(videos.len())
}

/// The latest revision of another node's capture may never have arrived.
async fn count_earlier_revision(catalogue: &Catalogue, revisions: &[Cid]) -> Result<()> {
    for revision in revisions.iter().rev().skip(1) {
        if let Some(manifest) = catalogue.holdings.read_if_complete(*revision).await {
            catalogue.holdings.count(*revision, &manifest)?;
            return Ok(catalogue.holdings.fall_back_to(&manifest.capture, revision)?);
        }
    }
    Ok(())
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
    // Without the links, the order of the feeds is the best guess.
    if !revisions.iter().all(|revision| blobs.has(revision)) {
        return;
    }
    for revision in revisions.iter() {
        let manifest =
            blobs.read_verified(*revision).await.ok().and_then(|block| Manifest::decode(&block).ok());
        previous.extend(manifest.and_then(|manifest| Some((*revision, manifest.previous?))));
    }
    revisions
        .sort_by_key(|revision| std::iter::successors(Some(revision), |later| previous.get(later)).count());
}
