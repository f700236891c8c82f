//! Deletes videos from this node, either because a person wants it or because the disk space is needed and other nodes
//! have copies.
//!
//! The gate (`archive::deletion`) decides whether a video may be deleted.
//! First the database rows record that the video is gone. Then the garbage collector deletes the blobs that only this
//! video needed. The entries in the feeds and the video's manifests stay.

use std::collections::BTreeSet;

use horahora_protocol::VideoId;
use horahora_storage::{
    db::{Batch, StoreError, if_readable},
    tables::{DROPPED, DroppedRow, JobKey, JobRow, KEPT, MIRRORED, OPEN_JOBS, State, VideoRow},
};
use horahora_system::clock;
use tokio::sync::oneshot;

use super::Jobs;
use crate::{
    deletion::{Cause, Clearance, DeleteError},
    gc::GarbageError,
};

impl Jobs {
    /// Deletes everything of a video except its manifests. It is not fetched again until somebody wants to keep it.
    /// Returns the number of bytes freed.
    ///
    /// # Errors
    /// See [`DeleteError`].
    pub async fn delete(
        &self,
        video: &VideoId,
        cause: Cause,
        by: &str,
        reason: &str,
    ) -> Result<u64, DeleteError> {
        let reason = reason.trim();
        if reason.is_empty() {
            return Err(DeleteError::Reason);
        }
        let clearance = self.0.deps.gate.clear(video, cause).await?;
        let row = DroppedRow { at: clock::now(), by: by.to_owned(), reason: reason.to_owned() };
        let jobs = self.clone();
        // Runs in a separate task, so that it finishes even if the caller is gone.
        let (sender, deleted) = oneshot::channel();
        self.0.deps.tasks.spawn("delete", async move {
            let _ = sender.send(jobs.delete_now(&clearance, &row).await);
        });
        deleted.await.unwrap_or(Err(GarbageError::Stopped.into()))
    }

    /// Deletes this node's copies of videos that other nodes store, because the disk space is needed. The videos can still be
    /// watched and mirrored again later. Returns the number of deleted bytes.
    ///
    /// # Errors
    /// See [`DeleteError`].
    pub async fn delete_copies(&self, mut cleared: Vec<Clearance>) -> Result<u64, DeleteError> {
        let busy = self.worked_on()?;
        cleared.retain(|one| !busy.contains(&one.video.id) && self.0.deps.gate.confirm(one).is_ok());
        let videos: Vec<_> = cleared.iter().map(|one| one.video.clone()).collect();
        let garbage = self.0.garbage.find_garbage_of(&videos).await?;
        let undo = self.stop_mirroring(&cleared)?;
        Ok(garbage.delete(undo).await?)
    }

    /// Returns the videos that are being processed or fetched on this node. Renditions that have not started do not
    /// count: any node with the video can make them.
    ///
    /// # Errors
    /// If the database fails.
    pub fn worked_on(&self) -> Result<BTreeSet<VideoId>, StoreError> {
        let mut videos = BTreeSet::new();
        for (_, job) in self.0.deps.store.scan(&OPEN_JOBS, b"", None, usize::MAX)? {
            let Some(row) = if_readable(self.get(&job))? else { continue };
            if row.state == State::Running || !matches!(row.key, JobKey::Rendition { .. }) {
                videos.extend(row.video);
            }
        }
        Ok(videos)
    }

    /// Deletes media files that a power cut left behind and nothing needs. Returns the number of bytes freed.
    ///
    /// # Errors
    /// If the database fails, or if something cannot be read, because that might link any blob. Nothing is deleted then.
    pub async fn remove_strays(&self) -> Result<u64, GarbageError> {
        self.0.garbage.collect_strays().await
    }

    async fn delete_now(&self, clearance: &Clearance, row: &DroppedRow) -> Result<u64, DeleteError> {
        let video = &clearance.video;
        self.open_jobs_of(video)?;
        self.0.garbage.set_aside_damaged_manifests(video).await?;
        let garbage = self.0.garbage.find_garbage_of(std::slice::from_ref(video)).await?;
        let (undo, refused) = self.note_deletion(clearance, row)?;
        let freed = garbage.delete(undo).await?;
        if let Some(job) = refused {
            // The state of the video follows from the states of its jobs.
            self.set(job)?;
        }
        self.0.deps.live.tell("video", serde_json::json!({ "id": video.id }));
        Ok(freed)
    }

    /// Returns the open jobs of a video. Fails if one of them is running, except for fetching a copy.
    fn open_jobs_of(&self, video: &VideoRow) -> Result<Vec<JobRow>, DeleteError> {
        let mut jobs = Vec::new();
        for (_, job) in self.0.deps.store.scan(&OPEN_JOBS, b"", None, usize::MAX)? {
            let row = if_readable(self.get(&job))?;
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
        let (store, video) = (&self.0.deps.store, &clearance.video);
        let _changing = store.changing();
        self.0.deps.gate.confirm(clearance)?;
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
        self.0.forget_brought(video, &mut batch, &mut undo)?;
        self.0.forget_copies(video, &mut batch, &mut undo)?;
        undo.remove(&DROPPED, key);
        batch.put(&DROPPED, key, row);
        store.write(batch)?;
        Ok((undo, refused))
    }

    /// Records that these videos are no longer mirrored. Returns the changes that undo this.
    fn stop_mirroring(&self, cleared: &[Clearance]) -> Result<Batch, DeleteError> {
        let store = &self.0.deps.store;
        let _changing = store.changing();
        let (mut batch, mut undo) = (Batch::default(), Batch::default());
        for clearance in cleared {
            self.0.deps.gate.confirm(clearance)?;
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
