//! Copies of videos that came in a CAR file and are not captures of this node yet. A video has only one capture job, so its
//! copies become captures one after the other.

use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{BROUGHT, JOBS, JobKey, JobRow, VIDEOS, VideoRow},
};

use super::Inner;

impl Inner {
    /// Whether another copy of a video is becoming a capture.
    pub(super) fn is_other_brought(&self, video: &VideoId, manifest: Cid) -> Result<bool, StoreError> {
        Ok(self.deps.store.get(&BROUGHT, video.as_str().as_bytes())?.is_some_and(|other| other != manifest))
    }

    /// Adds a copy of a video to the batch. If it `waits`, it becomes a capture after the video's current job.
    pub(super) fn note_brought(&self, video: &VideoId, manifest: Cid, waits: bool, batch: &mut Batch) {
        let key = if waits { waiting_key(video, &manifest) } else { video.as_str().as_bytes().to_vec() };
        batch.put(&BROUGHT, &key, &manifest);
    }

    /// Adds to the batch that the next waiting copy of a video becomes a capture, after the video's job ended. Returns
    /// whether there is one.
    pub(super) fn next_brought(
        &self,
        video: &mut VideoRow,
        ended: &JobRow,
        batch: &mut Batch,
    ) -> Result<bool, StoreError> {
        let next = self.deps.store.scan(&BROUGHT, &prefix(&video.id), None, 1)?;
        let Some((key, manifest)) = next.into_iter().next() else { return Ok(false) };
        let created = self.end_before(video, ended, batch)?;
        let source = format!("file:///{manifest}");
        let job_key = JobKey::Capture { video: video.id.clone() };
        let job = JobRow::queued(job_key, Some(video.id.clone()), source, video.title.clone(), created);
        (video.state, video.code, video.reason) = (job.state, None, None);
        job.put(batch);
        batch.remove(&BROUGHT, &key);
        batch.put(&BROUGHT, video.id.as_str().as_bytes(), &manifest);
        Ok(true)
    }

    /// Removes a copy that became a capture. Its job may already have started the next one.
    pub(super) fn end_brought(&self, video: &VideoId, manifest: Cid) -> Result<(), StoreError> {
        let _changing = self.deps.store.changing();
        if self.is_other_brought(video, manifest)? {
            return Ok(());
        }
        let mut batch = Batch::default();
        batch.remove(&BROUGHT, video.as_str().as_bytes());
        self.deps.store.write(batch)
    }

    /// Starts waiting copies whose videos have no open job, for example because their last one failed.
    pub(super) fn resume_brought(&self) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let _changing = store.changing();
        for (key, _) in store.readable(&BROUGHT)? {
            let Some(at) = key.iter().position(|byte| *byte == 0) else { continue };
            let Some(mut video) = store.get(&VIDEOS, &key[..at])? else { continue };
            let job_key = JobKey::Capture { video: video.id.clone() }.text();
            let job: Option<JobRow> = store.get(&JOBS, job_key.as_bytes())?;
            if let Some(job) = job.filter(|job| job.state.ended()) {
                let mut batch = Batch::default();
                self.next_brought(&mut video, &job, &mut batch)?;
                batch.put(&VIDEOS, &key[..at], &video);
                store.write(batch)?;
            }
        }
        Ok(())
    }

    /// Adds to the batch that no copy of a video becomes a capture. `undo` restores them.
    pub(super) fn forget_brought(
        &self,
        video: &VideoRow,
        batch: &mut Batch,
        undo: &mut Batch,
    ) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let key = video.id.as_str().as_bytes().to_vec();
        let current = store.get(&BROUGHT, &key)?.map(|manifest| (key, manifest));
        let waiting = store.scan(&BROUGHT, &prefix(&video.id), None, usize::MAX)?;
        for (key, manifest) in current.into_iter().chain(waiting) {
            undo.put(&BROUGHT, &key, &manifest);
            batch.remove(&BROUGHT, &key);
        }
        Ok(())
    }
}

fn prefix(video: &VideoId) -> Vec<u8> {
    [video.as_str().as_bytes(), &[0]].concat()
}

fn waiting_key(video: &VideoId, manifest: &Cid) -> Vec<u8> {
    [prefix(video).as_slice(), &manifest.to_bytes()].concat()
}
