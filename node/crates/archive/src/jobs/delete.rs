//! Deletes videos from this node, either because a person wants it or because the disk space is needed and other nodes
//! have copies.
//!
//! The gate (`archive::deletion`) decides whether a video may be deleted.
//! First the database rows record that the video is gone. Then the garbage collector deletes the blobs that only this
//! video needed. The entries in the feeds and the video's manifests stay.

use std::sync::Arc;

use horahora_ledger::events::Event;
use horahora_protocol::VideoId;
use horahora_storage::{
    db::{Batch, if_readable},
    tables::{DROPPED, DroppedRow, JobKey, JobRow, KEPT, MIRRORED, OPEN_JOBS, State, VideoRow},
};
use horahora_system::clock;
use tokio::sync::oneshot;

use super::{
    Deps,
    local::{car_copies::forget_car_copies, copies::WaitingCopies},
    parts::Shared,
    queue::Queue,
};
use crate::{
    deletion::{Cause, Clearance, DeleteError},
    gc::{self, GarbageCollector, GarbageError},
};

/// Deletes videos from this node.
#[derive(Debug)]
pub(super) struct Deleter {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    queue: Arc<Queue>,
    copies: Arc<WaitingCopies>,
}

impl Deleter {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { garbage, queue, copies, .. } = shared.clone();
        Self { deps: deps.clone(), garbage, queue, copies }
    }

    /// Deletes everything of a video except its manifests. It is not fetched again until somebody wants to keep it.
    /// Returns the number of bytes freed.
    pub(super) async fn delete(
        self: &Arc<Self>,
        video: &VideoId,
        cause: Cause,
        by: &str,
        reason: &str,
    ) -> Result<u64, DeleteError> {
        let reason = reason.trim();
        if reason.is_empty() {
            return Err(DeleteError::Reason);
        }
        let clearance = self.deps.gate.clear(video, cause).await?;
        let row = DroppedRow { at: clock::now(), by: by.to_owned(), reason: reason.to_owned() };
        let deleter = Arc::clone(self);
        // Runs in a separate task, so that it finishes even if the caller is gone.
        let (sender, deleted) = oneshot::channel();
        self.deps.tasks.spawn("delete", async move {
            let _ = sender.send(deleter.delete_now(&clearance, &row).await);
        });
        deleted.await.unwrap_or(Err(GarbageError::Stopped.into()))
    }

    /// Deletes this node's copies of videos that other nodes store, because the disk space is needed. The videos can still be
    /// watched and mirrored again later. Returns the number of deleted bytes.
    pub(super) async fn delete_copies(&self, mut cleared: Vec<Clearance>) -> Result<u64, DeleteError> {
        let busy = self.queue.worked_on()?;
        cleared.retain(|one| !busy.contains(&one.video.id) && self.deps.gate.confirm(one).is_ok());
        let videos: Vec<_> = cleared.iter().map(|one| one.video.clone()).collect();
        let garbage = gc::find_garbage_of(&self.garbage, &videos).await?;
        let undo = self.stop_mirroring(&cleared)?;
        Ok(garbage.delete(undo).await?)
    }

    async fn delete_now(&self, clearance: &Clearance, row: &DroppedRow) -> Result<u64, DeleteError> {
        let video = &clearance.video;
        self.open_jobs_of(video)?;
        gc::set_aside_damaged_manifests(&self.garbage, video).await?;
        let garbage = gc::find_garbage_of(&self.garbage, std::slice::from_ref(video)).await?;
        let (undo, refused) = self.note_deletion(clearance, row)?;
        let freed = garbage.delete(undo).await?;
        if let Some(job) = refused {
            // The state of the video follows from the states of its jobs.
            self.queue.set(job)?;
        }
        self.deps.events.emit(Event::Video(video.id.clone()));
        Ok(freed)
    }

    /// Returns the open jobs of a video. Fails if one of them is running, except for fetching a copy.
    fn open_jobs_of(&self, video: &VideoRow) -> Result<Vec<JobRow>, DeleteError> {
        let mut jobs = Vec::new();
        for (_, job) in self.deps.store.scan(&OPEN_JOBS, b"", None, usize::MAX)? {
            let row = if_readable(self.queue.get(&job))?;
            let Some(row) = row.filter(|row| row.video.as_ref() == Some(&video.id)) else {
                continue;
            };
            if row.state == State::Running && !matches!(row.key, JobKey::Keep { .. }) {
                return Err(DeleteError::Busy);
            }
            jobs.push(row);
        }
        Ok(jobs)
    }

    /// Records that a video is deleted, and cancels its jobs. Returns the changes that undo this, and the last cancelled
    /// job.
    fn note_deletion(
        &self,
        clearance: &Clearance,
        row: &DroppedRow,
    ) -> Result<(Batch, Option<JobRow>), DeleteError> {
        let (store, video) = (&self.deps.store, &clearance.video);
        let _changing = store.changing();
        self.deps.gate.confirm(clearance)?;
        let key = video.id.as_str().as_bytes();
        let (mut batch, mut undo) = (Batch::default(), Batch::default());
        let mut refused = None;
        for job in self.open_jobs_of(video)? {
            job.put(&mut undo);
            let job = JobRow { state: State::Refused, updated: clock::now(), ..job };
            job.put(&mut batch);
            refused = Some(job);
        }
        for table in [&KEPT, &MIRRORED] {
            if let Some(since) = store.get(table, key)? {
                undo.put(table, key, &since);
            }
            batch.remove(table, key);
        }
        forget_car_copies(&self.deps.store, video, &mut batch, &mut undo)?;
        self.copies.forget(video, &mut batch, &mut undo)?;
        undo.remove(&DROPPED, key);
        batch.put(&DROPPED, key, row);
        store.write(batch)?;
        Ok((undo, refused))
    }

    /// Records that these videos are no longer mirrored. Returns the changes that undo this.
    fn stop_mirroring(&self, cleared: &[Clearance]) -> Result<Batch, DeleteError> {
        let store = &self.deps.store;
        let _changing = store.changing();
        let (mut batch, mut undo) = (Batch::default(), Batch::default());
        for clearance in cleared {
            self.deps.gate.confirm(clearance)?;
            let key = clearance.video.id.as_str().as_bytes();
            if let Some(since) = store.get(&MIRRORED, key)? {
                undo.put(&MIRRORED, key, &since);
                batch.remove(&MIRRORED, key);
            }
        }
        store.write(batch)?;
        Ok(undo)
    }
}
