//! The videos of which this node keeps a copy, because a user or the group wants one.

use std::sync::Arc;

use horahora_ledger::events::Event;
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{DROPPED, JOBS, JobKey, JobRow, KEPT, MIRRORED, State, VIDEOS, VideoRow},
};
use horahora_system::clock;

use super::{Deps, queue::Queue, rows::job_for};

/// Records why a video is kept, and creates its job.
#[derive(Debug)]
pub(super) struct Pins {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
}

impl Pins {
    pub(super) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>) -> Self {
        Self { deps: deps.clone(), queue: queue.clone() }
    }

    /// Keeps a complete copy of a video on this node, including later revisions. The decision is on the disk when this
    /// returns.
    pub(super) async fn pin(&self, video: &VideoRow) -> Result<(), StoreError> {
        self.queue_job(Some(&KEPT), video).await
    }

    /// Keeps a complete copy of a video because the group chose this node to store one.
    pub(super) async fn mirror(&self, video: &VideoRow) -> Result<(), StoreError> {
        self.queue_job(Some(&MIRRORED), video).await
    }

    /// Queues the job, and records its reason in `table`. Without a table, the reason stays as it is.
    pub(super) async fn queue_job(
        &self,
        table: Option<&Table<Timestamp>>,
        video: &VideoRow,
    ) -> Result<(), StoreError> {
        {
            // A deletion checks the pins under this lock.
            let _changing = self.deps.store.changing();
            let (key, mut batch) = (video.id.as_str().as_bytes(), Batch::default());
            if let Some(table) = table {
                batch.put(table, key, &clock::now());
                batch.remove(&DROPPED, key);
            }
            keep_job(video).put(&mut batch);
            self.deps.store.write(batch)?;
        }
        self.deps.store.durable().await?;
        self.queue.wake();
        self.deps.events.emit(Event::Video(video.id.clone()));
        Ok(())
    }

    /// Fetches the data of a video that the disk lost. Only for this node's `own` videos and those that it keeps.
    pub(super) async fn restore(&self, video: &VideoRow, own: bool) -> Result<(), StoreError> {
        let (store, key) = (&self.deps.store, video.id.as_str().as_bytes());
        let is_kept = store.get(&KEPT, key)?.or(store.get(&MIRRORED, key)?).is_some();
        if is_kept || (own && store.get(&DROPPED, key)?.is_none()) {
            self.queue_job(None, video).await
        } else {
            Ok(())
        }
    }

    /// Stops keeping a video. Its data stays until the space is needed.
    pub(super) async fn unpin(&self, video: &VideoRow) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.remove(&KEPT, video.id.as_str().as_bytes());
        batch.remove(&MIRRORED, video.id.as_str().as_bytes());
        let key = JobKey::Keep { video: video.id.clone() };
        // A running job notices the change itself.
        if let Some(job) =
            self.queue.get(&key)?.filter(|job| !job.state.ended() && job.state != State::Running)
        {
            (JobRow { state: State::Refused, updated: clock::now(), ..job }).put(&mut batch);
        }
        self.deps.store.write(batch)?;
        self.deps.store.durable().await?;
        self.deps.events.emit(Event::Video(video.id.clone()));
        Ok(())
    }

    /// Returns the job that keeps a video, or `None` if the video is not kept.
    pub(super) fn job_of(&self, video: &VideoId) -> Result<Option<JobRow>, StoreError> {
        let key = video.as_str().as_bytes();
        let kept =
            self.deps.store.get(&KEPT, key)?.is_some() || self.deps.store.get(&MIRRORED, key)?.is_some();
        // A video of this node that is being restored has a job without a pin.
        Ok(self.queue.get(&JobKey::Keep { video: video.clone() })?.filter(|job| kept || !job.state.ended()))
    }

    /// Restarts jobs that are done although a newer revision of their video is known.
    pub(super) fn resume(&self) -> Result<(), StoreError> {
        let mirrored = self.deps.store.scan(&MIRRORED, b"", None, usize::MAX)?;
        for (id, _) in self.deps.store.scan(&KEPT, b"", None, usize::MAX)?.into_iter().chain(mirrored) {
            let Some(video) = if_readable(self.deps.store.get(&VIDEOS, &id))? else { continue };
            let key = JobKey::Keep { video: video.id.clone() };
            let job: Option<JobRow> = if_readable(self.deps.store.get(&JOBS, key.text().as_bytes()))?;
            let whole = video.manifest.map(|cid| self.deps.catalogue.holdings.get(&cid)).transpose()?;
            if job.is_some_and(|job| job.state == State::Done) && whole.is_some_and(|row| !row.is_whole()) {
                let mut batch = Batch::default();
                keep_job(&video).put(&mut batch);
                self.deps.store.write(batch)?;
            }
        }
        Ok(())
    }
}

/// Creates the job that keeps a video.
pub fn keep_job(video: &VideoRow) -> JobRow {
    let key = JobKey::Keep { video: video.id.clone() };
    job_for(key, video, clock::now())
}
