//! Starts writing data to disk early, so that the final sync of a large file is short.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use horahora_system::{file_system::sync, tasks::spawn_blocking};
use parking_lot::Mutex;

/// Number of written bytes after which a sync starts in the background.
const PORTION: u64 = 128 << 20;

/// State of the background sync.
#[derive(Debug, Default)]
pub(super) struct WriteOut {
    waiting: AtomicU64,
    running: AtomicBool,
    /// The kernel reports a disk error only once, but the next caller of `sync` must get it. Locked while a sync is running.
    failed: Mutex<Option<io::Error>>,
    /// The number of syncs for callers that have begun, and the number of the last one that succeeded.
    begun: AtomicU64,
    succeeded: AtomicU64,
}

impl WriteOut {
    /// Reports `bytes` newly written into the folder. Never blocks.
    pub(super) fn written(self: &Arc<Self>, dir: &Arc<PathBuf>, bytes: u64) {
        if self.waiting.fetch_add(bytes, Ordering::Relaxed) + bytes < PORTION
            || self.running.swap(true, Ordering::AcqRel)
        {
            return;
        }
        self.waiting.store(0, Ordering::Relaxed);
        let (this, dir) = (Arc::clone(self), Arc::clone(dir));
        spawn_blocking(move || {
            let mut failed = this.failed.lock();
            if let Err(error) = sync(&dir) {
                *failed = Some(error);
            }
            drop(failed);
            this.running.store(false, Ordering::Release);
        });
    }

    /// Waits until everything is on disk. Callers who wait at the same time share one sync.
    pub(super) fn sync(&self, dir: &Path) -> io::Result<()> {
        let too_early = self.begun.load(Ordering::SeqCst);
        let mut failed = self.failed.lock();
        if failed.is_none() && self.succeeded.load(Ordering::SeqCst) > too_early {
            return Ok(());
        }
        let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
        let synced = sync(dir);
        failed.take().map_or(synced, Err).inspect(|()| self.succeeded.store(number, Ordering::SeqCst))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_of_the_background_sync_is_returned_by_the_next_sync() {
        let (dir, out) = (tempfile::tempdir().unwrap(), WriteOut::default());
        *out.failed.lock() = Some(io::ErrorKind::StorageFull.into());
        assert_eq!(out.sync(dir.path()).unwrap_err().kind(), io::ErrorKind::StorageFull);
        out.sync(dir.path()).unwrap();
    }
}
