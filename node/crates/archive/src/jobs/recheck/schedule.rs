//! Starts the checks for changes that are due or requested.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CAPTURES, CaptureRow, DROPPED, JOBS, JobKey, JobRow, RECHECKS, VIDEOS, VideoRow, due_of},
};
use horahora_system::{clock, tasks::Tasks};
use parking_lot::Mutex;

use crate::jobs::{Deps, local::is_imported, part_retries::unmark_retry, queue::Queue, rows::job_for};

/// Time between two searches for videos that are due for a check.
const TICK: Duration = Duration::from_secs(60);
/// Maximum number of jobs to create per search. The other videos stay due.
const AT_ONCE: usize = 100;

/// The videos for which a user has requested a check that has not started yet.
pub(in crate::jobs) type RequestedChecks = Arc<Mutex<BTreeSet<VideoId>>>;

/// Creates the jobs that check archived videos for changes.
#[derive(Debug)]
pub(in crate::jobs) struct RecheckSchedule {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    requested: RequestedChecks,
}

impl RecheckSchedule {
    pub(in crate::jobs) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>, requested: &RequestedChecks) -> Self {
        Self { deps: deps.clone(), queue: queue.clone(), requested: requested.clone() }
    }

    /// Regularly creates jobs for videos that are due for a check.
    pub(in crate::jobs) fn follow(self: &Arc<Self>, tasks: &Tasks) {
        let rechecks = Arc::clone(self);
        tasks.spawn("looks", async move {
            let mut ticks = tokio::time::interval(TICK);
            loop {
                ticks.tick().await;
                if let Err(error) = rechecks.queue_due(clock::now()) {
                    tracing::error!("could not read which archived videos to check for changes: {error}");
                }
            }
        });
    }

    fn queue_due(&self, now: Timestamp) -> Result<(), StoreError> {
        let due: Vec<_> = self.deps.store.scan(&RECHECKS, b"", None, AT_ONCE)?;
        for (key, _) in due {
            let Some((at, capture)) = due_of(&key).filter(|(at, _)| *at <= now) else { break };
            let _changing = self.deps.store.changing();
            let mut batch = Batch::default();
            batch.remove(&RECHECKS, &key);
            let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
            if let Some(row) = row.filter(|row| row.by.is_none())
                && let Some(video) = self.deps.store.get(&VIDEOS, row.video.as_str().as_bytes())?
                && self.deps.store.get(&DROPPED, row.video.as_str().as_bytes())?.is_none()
            {
                tracing::debug!(video = %row.video, due = at.0, "archived video is due for a check on its original site");
                self.put_recheck_job(&video, &mut batch)?;
            }
            self.deps.store.write(batch)?;
        }
        self.queue.wake();
        Ok(())
    }

    /// Brings the regular check of a video forward. Deleted and imported videos have none.
    pub(in crate::jobs) fn queue_early(&self, video: &VideoRow) -> Result<(), StoreError> {
        let is_deleted = self.deps.store.get(&DROPPED, video.id.as_str().as_bytes())?.is_some();
        if !is_deleted && !is_imported(&self.deps.store, &self.queue, &video.id)? {
            self.queue_now(video)?;
        }
        Ok(())
    }

    /// Checks an archived video for changes now. Returns false if this node did not download it.
    pub(in crate::jobs) fn queue_now(&self, video: &VideoRow) -> Result<bool, StoreError> {
        if self.deps.catalogue.captures.authored(video)?.is_empty()
            || horahora_ledger::apply::requests::is_local(&video.url)
        {
            return Ok(false);
        }
        self.deps.ingest.reopen(&video.url);
        let _changing = self.deps.store.changing();
        let mut batch = Batch::default();
        // The job plans the next check. A row that stayed would start a second series of checks.
        for key in self.deps.store.keys(&RECHECKS, None, usize::MAX)? {
            if due_of(&key).is_some_and(|(_, planned)| video.all_captures().any(|capture| capture == planned))
            {
                batch.remove(&RECHECKS, &key);
            }
        }
        self.requested.lock().insert(video.id.clone());
        self.put_recheck_job(video, &mut batch)?;
        self.deps.store.write(batch)?;
        self.queue.wake();
        Ok(true)
    }

    fn put_recheck_job(&self, video: &VideoRow, batch: &mut Batch) -> Result<(), StoreError> {
        let key = JobKey::Look { video: video.id.clone() };
        let known: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
        let mut job = job_for(key, video, clock::now());
        if let Some(known) = known.filter(|known| !known.state.ended()) {
            // A job that waits for a retry continues with the capture that it started.
            job.created = known.created;
        }
        unmark_retry(&video.id, batch);
        job.put(batch);
        Ok(())
    }
}
