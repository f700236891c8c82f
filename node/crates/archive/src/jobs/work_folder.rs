//! The folders of unfinished jobs. Each capture has one, with the site's files and the journal of the blobs that were
//! made of them.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use horahora_protocol::{Cid, manifest::File};
use horahora_sources::Fetched;
use horahora_storage::{
    blobs::journal::{self, Journal},
    db::{Batch, StoreError, if_readable},
    tables::{CAPTURES, Failure, JOBS, JobKey, JobRow, OPEN_JOBS, SEGMENTS, State},
};
use horahora_system::{file_name, tasks::Tasks};
use tokio::time::sleep;

use super::{Inner, Jobs, disk};

/// File that marks the download as complete. It lists the downloaded files.
const FETCHED: &str = "fetched.json";
/// Interval of the clean-up, and the age at which an unused folder is deleted.
const DAY: Duration = Duration::from_secs(24 * 3600);

impl Jobs {
    /// Deletes the leftovers of ended jobs, at the start and once a day.
    pub(super) fn collect_garbage(&self, tasks: &Tasks) {
        let jobs = self.clone();
        tasks.spawn("sweep", async move {
            loop {
                if let Err(error) = jobs.0.garbage.collect_ended_work().await {
                    tracing::error!("could not delete leftover data of ended jobs: {error}");
                }
                sleep(DAY).await;
                if let Err(error) = jobs.0.clear_old_folders() {
                    tracing::error!("could not delete the folders of ended jobs: {error}");
                }
            }
        });
    }
}

impl Inner {
    /// Returns the folder of a capture.
    pub(super) fn folder(&self, capture: &Cid) -> PathBuf {
        let name: String = capture.hash()[..12].iter().map(|byte| format!("{byte:02x}")).collect();
        self.deps.dir.join(name)
    }

    /// Creates the folder of a capture if necessary, and opens its journal.
    pub(super) fn open_folder(&self, capture: &Cid) -> Result<(PathBuf, Journal), Failure> {
        let dir = self.folder(capture);
        fs::create_dir_all(&dir).map_err(disk)?;
        let journal = Journal::open(&dir.join(journal::NAME)).map_err(disk)?;
        Ok((dir, journal))
    }

    /// Returns the original files of a captured video. Missing ones are restored from their chunks.
    pub(super) async fn restore_originals(
        &self,
        dir: &Path,
        files: &[File],
    ) -> Result<Vec<PathBuf>, Failure> {
        let _one = self.restoring.lock().await;
        let mut paths = Vec::new();
        for file in files {
            let name = file_name::portable(&file.name);
            let path = dir.join(&*name);
            let whole = |path: &Path| fs::metadata(path).is_ok_and(|found| found.len() == file.bytes);
            if !whole(&path) {
                let temporary = dir.join(format!("{name}.part-restored"));
                let mut out = tokio::fs::File::create(&temporary).await.map_err(disk)?;
                for chunk in &file.chunks {
                    let bytes = self.deps.blobs.read_verified(chunk.cid).await.map_err(disk)?;
                    tokio::io::AsyncWriteExt::write_all(&mut out, &bytes).await.map_err(disk)?;
                }
                tokio::io::AsyncWriteExt::flush(&mut out).await.map_err(disk)?;
                fs::rename(&temporary, &path).map_err(disk)?;
            }
            paths.push(path);
        }
        Ok(paths)
    }

    /// Deletes the folder of a job's capture when no other job needs it. After a failure, the journal stays. The garbage
    /// collector reads it after the next start.
    pub(super) fn close_folder(&self, job: &JobRow) {
        let capture = match &job.key {
            JobKey::List { .. } | JobKey::Keep { .. } => return,
            JobKey::Capture { .. } | JobKey::Look { .. } => self.capture_id(job).0,
            JobKey::Rendition { capture, .. } => *capture,
        };
        let Ok(others) = self.is_from_other_node(&capture) else { return };
        // For a capture of another member, this node only makes the renditions that it was assigned.
        let open = if others {
            Ok(self.scheduler.makes_other_rendition(&capture, &job.key.text()))
        } else {
            self.has_open_jobs(&capture, job)
        };
        let Ok(open) = open else { return };
        let dir = self.folder(&capture);
        if open || !dir.exists() {
            return;
        }
        let published = self.deps.store.get(&CAPTURES, &capture.to_bytes()).ok().flatten();
        // After a finished check for changes, all stored blobs are linked by a manifest.
        let looked = matches!(job.key, JobKey::Look { .. }) && job.state == State::Done;
        let removed = if looked
            || published.is_some_and(|row| !row.revisions.is_empty() && (!others || job.state == State::Done))
        {
            fs::remove_dir_all(&dir)
        } else {
            clear_but_journal(&dir)
        };
        if let Err(error) = removed {
            tracing::warn!(dir = %dir.display(), "could not delete the folder of an ended job: {error}");
        }
    }

    /// Whether a capture has open jobs.
    fn has_open_jobs(&self, capture: &Cid, job: &JobRow) -> Result<bool, StoreError> {
        for (_, key) in self.deps.store.scan(&OPEN_JOBS, b"", None, usize::MAX)? {
            let is_open = match &key {
                JobKey::Rendition { capture: of, .. } => of == capture,
                // The next copy of a video is a separate capture.
                JobKey::Capture { video } if Some(video) == job.video.as_ref() => {
                    let open = if_readable(self.deps.store.get(&JOBS, key.text().as_bytes()))?;
                    open.is_some_and(|open: JobRow| self.capture_id(&open).0 == *capture)
                }
                JobKey::Capture { .. } | JobKey::List { .. } | JobKey::Keep { .. } | JobKey::Look { .. } => {
                    false
                }
            };
            if is_open {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Deletes the folders of ended jobs, ends all journals and discards partially encoded renditions. Must run before
    /// the workers start.
    pub(super) fn clear_folders(&self) -> anyhow::Result<()> {
        let mut batch = Batch::default();
        for key in self.deps.store.keys(&SEGMENTS, None, usize::MAX)? {
            batch.remove(&SEGMENTS, &key);
        }
        self.deps.store.write(batch)?;
        let needed = self.needed_folders()?;
        for folder in self.folders()? {
            // A job that continues starts a new journal.
            self.garbage.end_journal(&folder)?;
            if !needed.contains(&folder) {
                fs::remove_dir_all(folder)?;
            }
        }
        Ok(())
    }

    /// Deletes the folders of ended jobs while workers are running. Folders that changed within the last day are kept,
    /// because a job may use them again.
    fn clear_old_folders(&self) -> anyhow::Result<()> {
        let folders = self.folders()?;
        let needed = self.needed_folders()?;
        for folder in folders.iter().filter(|folder| !needed.contains(*folder)) {
            // A long job regularly writes to its journal.
            let touched =
                [folder.clone(), folder.join(journal::NAME)].map(|path| fs::metadata(path)?.modified());
            let touched = touched.into_iter().flatten().max();
            if touched.is_some_and(|at| at.elapsed().is_ok_and(|age| age > DAY)) {
                self.garbage.end_journal(folder)?;
                fs::remove_dir_all(folder)?;
            }
        }
        Ok(())
    }

    fn folders(&self) -> io::Result<Vec<PathBuf>> {
        let entries = fs::read_dir(&self.deps.dir)?.flatten().map(|entry| entry.path());
        Ok(entries.filter(|path| path.is_dir()).collect())
    }

    /// Returns the folders of open jobs.
    fn needed_folders(&self) -> Result<BTreeSet<PathBuf>, StoreError> {
        let mut needed = BTreeSet::new();
        for (_, key) in self.deps.store.scan(&OPEN_JOBS, b"", None, usize::MAX)? {
            if let Some(job) = if_readable(self.deps.store.get(&JOBS, key.text().as_bytes()))? {
                match &job.key {
                    JobKey::List { .. } | JobKey::Keep { .. } => {}
                    JobKey::Capture { .. } | JobKey::Look { .. } => {
                        _ = needed.insert(self.folder(&self.capture_id(&job).0))
                    }
                    JobKey::Rendition { capture, .. } => _ = needed.insert(self.folder(capture)),
                }
            }
        }
        Ok(needed)
    }
}

fn clear_but_journal(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else if entry.file_name() != journal::NAME {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Returns the files that an earlier run downloaded, if they are complete.
pub(super) fn load_fetched(dir: &Path) -> Option<Fetched> {
    let fetched: Fetched = serde_json::from_slice(&fs::read(dir.join(FETCHED)).ok()?).ok()?;
    fetched.media.iter().all(|path| path.is_file()).then_some(fetched)
}

/// Records that the download is complete.
pub(super) fn save_fetched(dir: &Path, fetched: &Fetched) -> Result<(), Failure> {
    let temporary = dir.join("fetched.new");
    let json = serde_json::to_vec(fetched).map_err(disk)?;
    fs::write(&temporary, json).and_then(|()| fs::rename(&temporary, dir.join(FETCHED))).map_err(disk)
}
