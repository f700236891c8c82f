//! Writes and syncs the database's log soon after a change, and leaves the disk alone otherwise.

use std::{
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use parking_lot::{Condvar, Mutex, MutexGuard};

use super::engine::{self, Files};

const DELAY: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
struct Flags {
    has_changes: bool,
    is_closed: bool,
}

/// Dropping it waits for its thread, so that the database can be opened again at once.
#[derive(Debug)]
pub(super) struct Flusher {
    shared: Arc<(Mutex<Flags>, Condvar)>,
    thread: Option<JoinHandle<()>>,
}

impl Flusher {
    /// `files` must be opened for this purpose alone. Linux reports a failed write once to each handle, and
    /// [`Store::durable`](super::Store::durable) must still see it.
    pub(super) fn start(db: sled::Db, files: Arc<Files>) -> io::Result<Self> {
        let shared = Arc::<(Mutex<Flags>, Condvar)>::default();
        let own = Arc::clone(&shared);
        let run = move || {
            let (mut flags, changed) = (own.0.lock(), &own.1);
            while !flags.is_closed {
                changed.wait_while(&mut flags, |flags| !flags.has_changes && !flags.is_closed);
                changed.wait_while_for(&mut flags, |flags| !flags.is_closed, DELAY);
                let has_changes = std::mem::take(&mut flags.has_changes);
                MutexGuard::unlocked(&mut flags, || {
                    // sled returns the error of a flush to the next write.
                    if engine::flush(&db).is_ok()
                        && has_changes
                        && let Err(error) = files.sync()
                    {
                        tracing::warn!("could not sync the database to the disk: {error}");
                    }
                });
            }
        };
        Ok(Self { shared, thread: Some(thread::Builder::new().name("db-flusher".to_owned()).spawn(run)?) })
    }

    pub(super) fn note_change(&self) {
        if !std::mem::replace(&mut self.shared.0.lock().has_changes, true) {
            self.shared.1.notify_one();
        }
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        self.shared.0.lock().is_closed = true;
        self.shared.1.notify_one();
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disk_is_synced_only_after_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let db = engine::open(dir.path()).unwrap();
        let files = Arc::new(Files::of(dir.path()).unwrap());
        // A record of this size gets a file of its own, whose sync is recorded.
        db.insert("large", vec![1; 4 << 20]).unwrap();
        drop(Flusher::start(db.clone(), Arc::clone(&files)).unwrap());
        assert_eq!(files.synced_pages(), 0);

        let flusher = Flusher::start(db, Arc::clone(&files)).unwrap();
        flusher.note_change();
        let is_synced = |_| {
            thread::park_timeout(DELAY / 10);
            files.synced_pages() > 0
        };
        assert!((0..2_400).any(is_synced));
    }
}
