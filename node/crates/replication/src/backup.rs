//! Full backup of a node in one file: key, settings, cookies and database. Blobs are not included; other members have
//! them.
//!
//! The file is a gzip-compressed tar archive (POSIX.1-2001). Members also keep a small backup for each other, without
//! the key and without data that is in feeds ([`crate::peer_backup`]).

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, BufReader, BufWriter, Read, Seek, Write},
    path::Path,
};

use anyhow::{Context, Result, bail, ensure};
use flate2::{Compression, read::GzDecoder, write::GzEncoder};
pub use horahora_archive::safety::{PHRASE_SAVED, PHRASE_SAVED_KEY};
use horahora_archive::{jobs, safety::unshared::UnsharedVideo};
use horahora_ledger::catalogue::{PublicPause, RestoredGroups, TAGS};
use horahora_protocol::{NodeId, NodeKey, Timestamp, limits};
use horahora_storage::{
    db::{Batch, Origin, RESTORED, RESTORED_KEY, Store, StoreError, Table, tables_from},
    tables::{
        ACCEPTED, BACKUP_AT, BACKUP_KEY, CAPTURES, CaptureRow, HOLDINGS, KEPT, MANIFESTS, MEASURES, OWN_FEED,
        OWN_FEED_KEY, OWN_FEEDS, OwnFeed, PLACES, VIDEOS,
    },
};
use horahora_system::{clock, identity};
use serde::{Deserialize, Serialize};

use super::scrub::{SCRUB, SCRUB_KEY};

/// Last backup that was sent to members, under [`PEER_BACKUP_KEY`].
pub const PEER_BACKUP: Table<StoredBackup> = Table::named("meta");

/// Key of the only row of [`PEER_BACKUP`].
pub const PEER_BACKUP_KEY: &[u8] = b"deposit";

/// Time since which the blobs may have entries that the database lacks, under [`OLDER_DATABASE_KEY`].
pub const OLDER_DATABASE: Table<Timestamp> = Table::named("meta");

/// Key of the only row of [`OLDER_DATABASE`].
pub const OLDER_DATABASE_KEY: &[u8] = b"older_database";

/// Backup that was last sent to members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredBackup {
    /// Time of the backup.
    pub at: Timestamp,
    /// Members that store it.
    pub with: BTreeSet<NodeId>,
    /// Checksum of the unshared videos that it names.
    #[serde(default)]
    pub unshared: u32,
    /// Number of unshared videos whose names did not fit.
    #[serde(default)]
    pub unnamed: usize,
}

/// Files of the data folder that are included.
const FILES: [&str; 3] = ["identity.key", "api-token", "config.toml"];
const COOKIES: &str = "cookies";
const DATABASE: &str = "database";
/// The size that members accept, less the space that the encryption needs.
const MAX_SMALL_BYTES: usize = limits::DEPOSIT_PARTS * limits::DEPOSIT_BYTES - 64;

/// Creates a backup of a running node. Returns a temporary file, which is deleted when it is closed.
pub fn make(dir: &Path, store: &Store) -> Result<File> {
    let out = BufWriter::new(tempfile::tempfile_in(dir)?);
    let mut extra = Batch::default();
    extra.put(&BACKUP_AT, BACKUP_KEY, &clock::now());
    let mut file = pack(dir, &FILES, (out, Compression::fast()), &extra, |records| store.dump(records))?;
    file.flush()?;
    let mut file = file.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.rewind()?;
    Ok(file)
}

/// Creates a small backup of the running node `me`, without the key and without data that is in feeds. Also returns the number
/// of `unshared` videos whose names did not fit.
pub fn small(dir: &Path, store: &Store, me: &NodeId, unshared: &[UnsharedVideo]) -> Result<(Vec<u8>, usize)> {
    let mut tables = tables_from(&[Origin::Database, Origin::Blobs]);
    let whole = pack_small(dir, store, me, unshared, &tables)?;
    if whole.len() <= MAX_SMALL_BYTES {
        return Ok((whole, 0));
    }
    // Accounts and audiences matter more than the names of restored files.
    tracing::warn!(
        "the backup at other members is too large for the paths of imported files; only a backup file has them"
    );
    tables.retain(|table| *table != PLACES.name());
    let (packed, named) =
        with_most_names(unshared.len(), |named| pack_small(dir, store, me, &unshared[..named], &tables))?;
    Ok((packed, unshared.len() - named))
}

/// Packs a backup with fewer names until it fits, or has none. Returns it with its number of names.
fn with_most_names(mut names: usize, pack: impl Fn(usize) -> Result<Vec<u8>>) -> Result<(Vec<u8>, usize)> {
    loop {
        let packed = pack(names)?;
        if packed.len() <= MAX_SMALL_BYTES || names == 0 {
            return Ok((packed, names));
        }
        names = names.saturating_mul(MAX_SMALL_BYTES) / packed.len() * 3 / 4;
    }
}

fn pack_small(
    dir: &Path,
    store: &Store,
    me: &NodeId,
    unshared: &[UnsharedVideo],
    tables: &[&str],
) -> Result<Vec<u8>> {
    let corrected = store.readable(&TAGS)?.into_iter().filter(|(_, row)| row.is_by(me));
    let corrected: BTreeSet<Vec<u8>> = corrected.map(|(video, _)| video).collect();
    // Decisions of other nodes' moderators come back with their feeds, and could exceed the size limit of the backup.
    let is_own = |table: &str, key: &[u8]| match table {
        _ if table == MEASURES.name() => key.ends_with(me.public_key()),
        _ if table == PLACES.name() => !key.starts_with(horahora_files::places::LISTED),
        _ if table == TAGS.name() => corrected.contains(key),
        _ => true,
    };
    let (mut dump, mut extra) = (Vec::new(), Batch::default());
    store.dump_some(&mut dump, |table| tables.contains(&table), is_own)?;
    unshared.iter().for_each(|video| video.put(&mut extra));
    Store::dump_batch(&extra, &mut dump)?;
    let out = (Vec::new(), Compression::default());
    pack(dir, &FILES[1..], out, &Batch::default(), |records| Store::group_dump_by_video(&dump, records))
}

fn pack<W: Write>(
    dir: &Path,
    files: &[&str],
    (out, level): (W, Compression),
    extra: &Batch,
    dump: impl FnOnce(&mut BufWriter<File>) -> Result<(), StoreError>,
) -> Result<W> {
    let mut records = BufWriter::new(tempfile::tempfile_in(dir)?);
    dump(&mut records)?;
    Store::dump_batch(extra, &mut records)?;
    let mut records = records.into_inner().map_err(io::IntoInnerError::into_error)?;
    let mut tar = tar::Builder::new(GzEncoder::new(out, level));
    for name in files {
        if let Ok(mut file) = File::open(dir.join(name)) {
            tar.append_file(name, &mut file)?;
        }
    }
    if dir.join(COOKIES).is_dir() {
        tar.append_dir_all(COOKIES, dir.join(COOKIES))?;
    }
    records.rewind()?;
    tar.append_file(DATABASE, &mut records)?;
    Ok(tar.into_inner()?.finish()?)
}

/// Creates a data folder from a backup. At its next start the node fetches its videos from other members. Returns their
/// number.
///
/// # Errors
/// When the folder already has a node, the file is not a valid backup, or the disk fails.
pub fn restore(dir: &Path, backup: &Path) -> Result<usize> {
    ensure!(!dir.join("identity.key").exists(), "{}", already_has_node(dir));
    ensure_no_node(dir)?;
    let file = File::open(backup).with_context(|| format!("could not read {}", backup.display()))?;
    fs::create_dir_all(dir)?;
    // Do not change the folder before the complete backup is unpacked.
    let new = tempfile::TempDir::with_prefix_in("restore-", dir)?;
    unpack(new.path(), BufReader::new(file))
        .with_context(|| format!("{} is not a complete backup of a node", backup.display()))?;
    let key = identity::load(&new.path().join("identity.key"))?;
    let videos = queue_videos(&open_restored(new.path(), &key)?)?;
    move_files(new.path(), dir)?;
    Ok(videos)
}

/// Creates a data folder from a key and a small backup. At its next start the node fetches its feeds and videos from
/// other nodes.
///
/// # Errors
/// When the folder already has a node, or the disk fails.
pub fn restore_small(dir: &Path, key: &NodeKey, stored: &StoredBackup, packed: &[u8]) -> Result<()> {
    ensure_no_node(dir)?;
    let new = tempfile::TempDir::with_prefix_in("restore-", dir)?;
    unpack(new.path(), packed).context("the backup from the members is incomplete")?;
    identity::write(&new.path().join("identity.key"), key)?;
    let store = open_restored(new.path(), key)?;
    store.put(&PEER_BACKUP, PEER_BACKUP_KEY, stored)?;
    // Without a key file, the admin has just typed the phrase.
    if !dir.join("identity.key").exists() && store.get(&PHRASE_SAVED, PHRASE_SAVED_KEY)?.is_none() {
        store.put(&PHRASE_SAVED, PHRASE_SAVED_KEY, &clock::now())?;
    }
    start_new_feeds(&store)?;
    drop(store);
    move_files(new.path(), dir)
}

/// Checks that a folder has no database yet.
///
/// # Errors
/// When the folder has a database.
pub fn ensure_no_node(dir: &Path) -> Result<()> {
    ensure!(!dir.join("db").exists(), "{}", already_has_node(dir));
    Ok(())
}

/// Makes the next start look for newer entries in the blobs.
pub fn note_older_database(store: &Store) -> Result<(), StoreError> {
    horahora_files::folders::note_restore(store)?;
    store.put(&OLDER_DATABASE, OLDER_DATABASE_KEY, &clock::now())
}

/// Opens an unpacked database, and records that it lacks everything after the backup.
fn open_restored(dir: &Path, key: &NodeKey) -> Result<Store> {
    let store = Store::open(&dir.join("db"))?;
    note_older_database(&store)?;
    PublicPause::begin(&store, key)?;
    RestoredGroups::begin(&store, key)?;
    Ok(store)
}

fn already_has_node(dir: &Path) -> String {
    format!(
        "{} already contains a node. Choose an empty folder with --data-dir, or move the existing one away.",
        dir.display()
    )
}

/// Moves the unpacked files into the data folder.
fn move_files(new: &Path, dir: &Path) -> Result<()> {
    for entry in fs::read_dir(new)?.flatten() {
        let to = dir.join(entry.file_name());
        if to.is_dir() {
            fs::remove_dir_all(&to)?;
        }
        fs::rename(entry.path(), to)?;
    }
    Ok(())
}

/// Starts a new incarnation of each own feed, because their entries are not in the backup. Other nodes send the old
/// ones.
fn start_new_feeds(store: &Store) -> Result<()> {
    let (mut batch, incarnation) = (Batch::default(), clock::now().0);
    let restarted = |own: OwnFeed| OwnFeed { head: None, incarnation, ..own };
    for (key, own) in store.scan(&OWN_FEEDS, b"", None, usize::MAX)? {
        batch.put(&OWN_FEEDS, &key, &restarted(own));
    }
    let home =
        store.get(&OWN_FEED, OWN_FEED_KEY)?.context("the node's own first group is missing in the backup")?;
    batch.put(&OWN_FEED, OWN_FEED_KEY, &restarted(home));
    // The new data folder has no finished scrub.
    batch.remove(&SCRUB, SCRUB_KEY);
    Ok(store.write(batch)?)
}

fn unpack(dir: &Path, from: impl Read) -> Result<()> {
    let mut tar = tar::Archive::new(GzDecoder::new(from));
    let mut database = false;
    for entry in tar.entries()? {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        // A link would make the node read or write files outside its folder.
        ensure!(entry.link_name()?.is_none(), "unexpected link in the backup: {}", path.display());
        match path.to_str() {
            Some(DATABASE) => {
                Store::load(&dir.join("db"), &mut BufReader::new(&mut entry))?;
                database = true;
            }
            Some(name) if FILES.contains(&name) || path.starts_with(COOKIES) => {
                // `unpack_in` refuses paths outside the folder.
                ensure!(entry.unpack_in(dir)?, "unexpected file in the backup: {name}");
            }
            _ => bail!("unexpected file in the backup: {}", path.display()),
        }
    }
    ensure!(database, "the backup has no database");
    Ok(())
}

/// Queues all videos that were complete on the old node. The start counts which blobs exist. Unfinished captures start
/// again, and so do the feeds, because other nodes may have later entries than the backup.
pub(super) fn queue_videos(store: &Store) -> Result<usize> {
    let (mut batch, mut videos) = (Batch::default(), BTreeSet::new());
    batch.put(&RESTORED, RESTORED_KEY, &true);
    for (key, capture) in store.scan(&CAPTURES, b"", None, usize::MAX)? {
        if capture.draft.is_some() {
            batch.put(&CAPTURES, &key, &CaptureRow { draft: None, ..capture });
        }
    }
    for (key, holding) in store.scan(&HOLDINGS, b"", None, usize::MAX)? {
        batch.remove(&HOLDINGS, &key);
        let Some(made) = store.get(&MANIFESTS, &key)?.filter(|_| holding.is_whole()) else { continue };
        let id = made.video.as_str().as_bytes();
        let Some(video) = store.get(&VIDEOS, id)? else { continue };
        // Videos that were only watched or copied here may be deleted again when disk space is low.
        let capture = store.get(&CAPTURES, &made.capture.to_bytes())?;
        let own = capture.is_some_and(|capture| capture.by.is_none());
        if !own && store.get(&KEPT, id)?.is_none() && store.get(&ACCEPTED, id)?.is_none() {
            batch.put(&ACCEPTED, id, &clock::now());
        }
        jobs::keep_job(&video).put(&mut batch);
        videos.insert(made.video);
    }
    store.write(batch)?;
    Ok(videos.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_left_out_until_the_backup_fits() {
        let named = |other_bytes: usize, names| {
            with_most_names(names, |names| Ok(vec![0; other_bytes + names * 100])).unwrap().1
        };
        assert_eq!(named(0, 100_000), 100_000);
        assert!((20_000..=MAX_SMALL_BYTES / 200).contains(&named(MAX_SMALL_BYTES / 2, 200_000)));
        assert_eq!(named(MAX_SMALL_BYTES + 1, 5), 0);
    }
}
