//! Storage settings and syncing of sled. With sled's defaults a power cut could lose data.
//!
//! sled writes a page that is larger than a quarter of a segment into a separate file and never syncs that file. After
//! a power cut the file may be empty, and sled then takes that place for the end of its log (0.34.7: `blob_io.rs`,
//! `iterator.rs`).
//!
//! Segments are therefore large here, and the remaining separate files are synced as well.

use std::{
    collections::BTreeSet,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};

use parking_lot::Mutex;

/// A page has at most sixteen records. The longest records, parts of a listing, take 48 kB each.
const SEGMENT: usize = 4 << 20;
/// Size of the cache. A record outside of it comes from the kernel's cache, which takes about 20 µs more.
/// Each MiB of it takes about five of memory, because sled counts only the stored size of a page.
const CACHE: u64 = 8 << 20;

/// Opens or creates a database. The error has the kind `WouldBlock` if another process has the database open.
pub(super) fn open(dir: &Path) -> sled::Result<sled::Db> {
    // sled's own timer syncs even if nothing was written. `Flusher` replaces it, except for its cleaning of old segments,
    // which sled also does whenever it rewrites a page.
    let config = || sled::Config::new().path(dir).cache_capacity(CACHE).flush_every_ms(None);
    let opened = match config().segment_size(SEGMENT).open() {
        // An existing database keeps its original segment size.
        Err(sled::Error::Unsupported(_)) => config().open(),
        opened => opened,
    };
    opened.map_err(explain_lock)
}

/// sled keeps the cause of a failed lock only in the text of its error.
fn explain_lock(error: sled::Error) -> sled::Error {
    let text = error.to_string();
    match text.split_once("could not acquire lock on ") {
        None => error,
        Some((_, cause)) if cause.contains("kind: WouldBlock") => {
            io::Error::from(io::ErrorKind::WouldBlock).into()
        }
        Some((_, cause)) => io::Error::other(format!(
            "could not lock {cause}; move the data folder to a file system with locks, such as a local disk"
        ))
        .into(),
    }
}

/// Writes the log to its file, without syncing it.
pub(super) fn flush(db: &sled::Db) -> sled::Result<()> {
    db.flush()?;
    // sled leaves the log's buffer in a list of this thread, which is only emptied when it has 64 entries. A thread that does
    // nothing else would hold as many segments in memory.
    crossbeam_epoch::pin().flush();
    Ok(())
}

/// Lets the cache evict pages during a long scan. It does so only after 16,000 accesses, and a scan counts as one per page.
pub(super) fn count_access(tree: &sled::Tree, key: &[u8]) -> sled::Result<()> {
    tree.get(key).map(drop)
}

/// Files of an open database.
#[derive(Debug)]
pub(super) struct Files {
    log: fs::File,
    large: PathBuf,
    /// Names of separate page files that are already synced.
    synced: Mutex<BTreeSet<OsString>>,
}

impl Files {
    pub(super) fn of(dir: &Path) -> io::Result<Self> {
        Ok(Self { log: fs::File::open(dir.join("db"))?, large: dir.join("blobs"), synced: Mutex::default() })
    }

    /// Waits until everything that sled has written would survive a power cut.
    pub(super) fn sync(&self) -> io::Result<()> {
        let found = fs::read_dir(&self.large)?.map(|entry| Ok(entry?.file_name()));
        let found = found.collect::<io::Result<BTreeSet<_>>>()?;
        let mut synced = self.synced.lock();
        if !found.is_subset(&synced) {
            for name in found.difference(&synced) {
                match fs::File::open(self.large.join(name)).and_then(|file| file.sync_all()) {
                    // sled has replaced the page meanwhile.
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    done => done?,
                }
            }
            fs::File::open(&self.large)?.sync_all()?;
        }
        *synced = found;
        drop(synced);
        // The log refers to the page files, so it is synced last.
        self.log.sync_data()
    }

    #[cfg(test)]
    pub(super) fn synced_pages(&self) -> usize {
        self.synced.lock().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn large(dir: &Path) -> usize {
        fs::read_dir(dir.join("blobs")).unwrap().count()
    }

    /// Fills pages with records of this size.
    fn write(db: &sled::Db, bytes: usize) {
        for number in 0..64_u8 {
            db.insert([number], vec![number; bytes]).unwrap();
        }
        db.flush().unwrap();
    }

    #[test]
    fn large_records_stay_in_the_log_and_separate_files_are_synced() {
        let dir = tempfile::tempdir().unwrap();
        let db = open(dir.path()).unwrap();
        write(&db, 48 << 10);
        assert_eq!(large(dir.path()), 0);
        write(&db, 1 << 20);
        let files = Files::of(dir.path()).unwrap();
        files.sync().unwrap();
        let synced = files.synced_pages();
        assert!(synced > 0 && synced == large(dir.path()));
    }

    #[test]
    fn a_database_with_another_segment_size_opens() {
        let dir = tempfile::tempdir().unwrap();
        write(&sled::open(dir.path()).unwrap(), 10);
        // Child processes of other tests may also hold the lock for a moment.
        let opened = (0..10_000).find_map(|_| open(dir.path()).ok());
        assert_eq!(opened.unwrap().len(), 64);
    }

    #[test]
    fn only_a_taken_lock_means_that_the_database_is_in_use() {
        let is_in_use = |error: &sled::Error| matches!(error, sled::Error::Io(io) if io.kind() == io::ErrorKind::WouldBlock);
        let dir = tempfile::tempdir().unwrap();
        let _first = open(dir.path()).unwrap();
        assert!(is_in_use(&open(dir.path()).unwrap_err()));
        let cause = io::Error::from(io::ErrorKind::Unsupported);
        let error =
            explain_lock(io::Error::other(format!("could not acquire lock on \"db\": {cause:?}")).into());
        assert!(!is_in_use(&error) && error.to_string().contains("file system with locks"), "{error}");
    }
}
