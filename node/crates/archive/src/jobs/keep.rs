//! Keeps copies of other nodes' videos. The `keep` job fetches the missing blobs, and runs again for each new revision.

use horahora_ledger::catalogue::{StoredCapture, Version};
use horahora_net::fetch::{FetchError, Source};
use horahora_protocol::{Cid, Timestamp, VideoId, manifest::Manifest};
use horahora_storage::{
    db::{Batch, StoreError, Table, if_readable},
    tables::{
        CAPTURES, CaptureRow, Code, DROPPED, Failure, HOLDINGS, JOBS, JobKey, JobRow, KEPT, MANIFESTS,
        MIRRORED, OPEN_JOBS, State, VIDEOS, VideoRow,
    },
};
use horahora_system::{clock, tasks::Tasks};
use serde_json::json;
use tokio::sync::broadcast::error::RecvError;

use super::{Inner, Jobs, disk, fetch_blobs::failure};

impl Inner {
    /// Fetches every version of a video. One that nobody has does not fail the others, and a user does not wait for one whose holders
    /// are offline.
    pub(super) async fn keep(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        // A deletion that is under way would remove blobs that this job has already found.
        drop(self.garbage.lock_revisions().await);
        let row = self.video(video)?;
        let Some(assessment) = self.deps.safety.assess(&row).map_err(disk)? else {
            return Err(Failure::new(
                Code::NotYet,
                "Another node is still archiving this video. The copy is made when that is done.",
            ));
        };
        let is_pinned = self.deps.store.get(&KEPT, video.as_str().as_bytes()).map_err(disk)?.is_some();
        let (mut failures, mut missing, mut has_one) = (Vec::new(), Vec::new(), false);
        for copies in &assessment.versions {
            match self.keep_version(video, &copies.version, &job.key.text()).await {
                Ok(()) => has_one = true,
                Err(failure)
                    if failure.code == Code::NoHolder && (copies.holders.is_empty() || is_pinned) =>
                {
                    missing.push(failure);
                }
                Err(failure) => failures.push(failure),
            }
        }
        self.deps.live.tell("video", json!({ "id": video.to_string() }));
        failures.into_iter().chain(missing.into_iter().filter(|_| !has_one)).next().map_or(Ok(()), Err)
    }

    /// Fetches the first capture of a version that is available.
    async fn keep_version(&self, video: &VideoId, version: &Version, text: &str) -> Result<(), Failure> {
        let mut captures = version.captures.clone();
        if captures.len() > 1 {
            let mut available = Vec::new();
            for capture in &captures {
                available
                    .extend(self.is_available(capture.manifest).await.map_err(disk)?.then_some(capture.id));
            }
            captures.sort_by_key(|capture| !available.contains(&capture.id));
        }
        self.keep_capture(video, &captures[0], text).await
    }

    async fn keep_capture(
        &self,
        video: &VideoId,
        capture: &StoredCapture,
        text: &str,
    ) -> Result<(), Failure> {
        let StoredCapture { manifest: cid, author, bytes: reported, .. } = *capture;
        self.deps.live.progress(text, 0.0, "asks who holds it");
        let manifest = self.deps.fetch.manifest(cid).await.map_err(failure)?;
        // The group chose this node because of the reported size, so refuse a larger video.
        let bytes: u64 = manifest.blobs().iter().map(|blob| blob.bytes).sum();
        let is_pinned = self.deps.store.get(&KEPT, video.as_str().as_bytes()).map_err(disk)?.is_some();
        if bytes > reported && !is_pinned && author != self.deps.catalogue.me() {
            let why = format!(
                "This video takes {bytes} bytes, but {reported} were reported. To copy it anyway, choose “Keep a copy here”."
            );
            return Err(Failure::new(Code::Damaged, why));
        }
        let source = Source { manifest: Some(cid), capture: None, maker: Some(author) };
        self.deps.fetch.holders(cid).await;
        self.fetch_blobs(text, source, manifest.blobs(), || self.is_wanted(video)).await?;
        self.deps.catalogue.count(cid, &manifest).map_err(disk)?;
        self.fetch_earlier_revisions(text, &manifest, cid, video).await
    }

    /// Fetches earlier revisions of a capture that this node made itself and then lost. Missing ones are skipped if no
    /// node has them.
    async fn fetch_earlier_revisions(
        &self,
        text: &str,
        manifest: &Manifest,
        last: Cid,
        video: &VideoId,
    ) -> Result<(), Failure> {
        let made: Option<CaptureRow> =
            self.deps.store.get(&CAPTURES, &manifest.capture.to_bytes()).map_err(disk)?;
        let Some(made) = made.filter(|made| made.by.is_none()) else { return Ok(()) };
        for cid in made.revisions.into_iter().filter(|cid| *cid != last) {
            let earlier = match self.deps.fetch.manifest(cid).await {
                Ok(earlier) => earlier,
                Err(error @ (FetchError::Disk(_) | FetchError::Full)) => return Err(failure(error)),
                Err(_) => continue,
            };
            let source = Source { manifest: Some(cid), ..Source::default() };
            match self.fetch_blobs(text, source, earlier.blobs(), || self.is_wanted(video)).await {
                Err(failure) if failure.code != Code::NoHolder => return Err(failure),
                _ => {}
            }
        }
        Ok(())
    }

    fn is_wanted(&self, video: &VideoId) -> Result<bool, Failure> {
        let (store, key) = (&self.deps.store, video.as_str().as_bytes());
        if store.get(&KEPT, key).map_err(disk)?.or(store.get(&MIRRORED, key).map_err(disk)?).is_some() {
            return Ok(true);
        }
        let is_own = !self.deps.catalogue.own_captures(&self.video(video)?).map_err(disk)?.is_empty();
        Ok(is_own && store.get(&DROPPED, key).map_err(disk)?.is_none())
    }
}

impl Jobs {
    /// Keeps a complete copy of a video on this node, including later revisions. The decision is on the disk when this
    /// returns.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn keep(&self, video: &VideoRow) -> Result<(), StoreError> {
        self.keep_for(Some(&KEPT), video).await
    }

    /// Keeps a complete copy of a video because the group chose this node to store one.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn mirror(&self, video: &VideoRow) -> Result<(), StoreError> {
        self.keep_for(Some(&MIRRORED), video).await
    }

    /// Queues the job, and records its reason in `table`. Without a table, the reason stays as it is.
    async fn keep_for(&self, table: Option<&Table<Timestamp>>, video: &VideoRow) -> Result<(), StoreError> {
        {
            // A deletion checks the pins under this lock.
            let _changing = self.0.deps.store.changing();
            let (key, mut batch) = (video.id.as_str().as_bytes(), Batch::default());
            if let Some(table) = table {
                batch.put(table, key, &clock::now());
                batch.remove(&DROPPED, key);
            }
            keep_job(video).put(&mut batch);
            self.0.deps.store.write(batch)?;
        }
        self.0.deps.store.durable().await?;
        self.wake();
        self.0.deps.live.tell("video", json!({ "id": video.id }));
        Ok(())
    }

    /// Fetches the data of a video that the disk lost. Only for this node's `own` videos and those that it keeps.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn bring_back(&self, video: &VideoRow, own: bool) -> Result<(), StoreError> {
        let (store, key) = (&self.0.deps.store, video.id.as_str().as_bytes());
        let is_kept = store.get(&KEPT, key)?.or(store.get(&MIRRORED, key)?).is_some();
        if is_kept || (own && store.get(&DROPPED, key)?.is_none()) {
            self.keep_for(None, video).await
        } else {
            Ok(())
        }
    }

    /// Stops keeping a video. Its data stays until the space is needed.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn let_go(&self, video: &VideoRow) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.remove(&KEPT, video.id.as_str().as_bytes());
        batch.remove(&MIRRORED, video.id.as_str().as_bytes());
        let key = JobKey::Keep { video: video.id.clone() };
        // A running job notices the change itself.
        if let Some(job) = self.get(&key)?.filter(|job| !job.state.ended() && job.state != State::Running) {
            (JobRow { state: State::Refused, updated: clock::now(), ..job }).put(&mut batch);
        }
        self.0.deps.store.write(batch)?;
        self.0.deps.store.durable().await?;
        self.0.deps.live.tell("video", json!({ "id": video.id }));
        Ok(())
    }

    /// Returns the job that keeps a video, or `None` if the video is not kept.
    ///
    /// # Errors
    /// If the database fails.
    pub fn kept(&self, video: &VideoId) -> Result<Option<JobRow>, StoreError> {
        let key = video.as_str().as_bytes();
        let kept =
            self.0.deps.store.get(&KEPT, key)?.is_some() || self.0.deps.store.get(&MIRRORED, key)?.is_some();
        // A video of this node that is being restored has a job without a pin.
        Ok(self.get(&JobKey::Keep { video: video.clone() })?.filter(|job| kept || !job.state.ended()))
    }

    /// Reacts to new revisions in the catalogue. Those of kept videos are fetched. For others, the blobs that are already
    /// on this node are counted.
    pub(super) fn follow_revisions(&self, tasks: &Tasks) {
        let jobs = self.clone();
        tasks.spawn("revisions", async move {
            let mut learned = jobs.0.deps.catalogue.new_manifests();
            if let Err(error) = jobs.count_uncounted().await {
                tracing::error!("could not count the stored blobs of videos: {error}");
            }
            loop {
                let done = match learned.recv().await {
                    Ok(manifest) => jobs.note_revision(manifest).await,
                    Err(RecvError::Lagged(_)) => jobs.count_uncounted().await,
                    Err(RecvError::Closed) => return,
                };
                if let Err(error) = done {
                    tracing::error!("could not process the new revision of a video: {error}");
                }
            }
        });
    }

    async fn note_revision(&self, manifest: Cid) -> Result<(), StoreError> {
        // The message arrives while the database is still being written. Taking the lock waits for that.
        drop(self.0.deps.store.changing());
        let Some(made) = self.0.deps.catalogue.manifest(&manifest)? else { return Ok(()) };
        let grew_here = self.0.deps.growing.elsewhere(&made.capture).is_some();
        self.0.deps.growing.end(&made.capture);
        let video: Option<VideoRow> = self.0.deps.store.get(&VIDEOS, made.video.as_str().as_bytes())?;
        let is_latest = self.0.deps.catalogue.revisions(&made.capture)?.last() == Some(&manifest);
        let Some(video) = video.filter(|_| is_latest) else { return Ok(()) };
        let key = video.id.as_str().as_bytes();
        let dropped = self.0.deps.store.get(&DROPPED, key)?.is_some();
        // If this node made the video but no longer has it, the data was lost.
        let lost = made.by == self.0.deps.key.node_id() && !dropped && !self.0.deps.blobs.has(&manifest);
        if lost || self.0.deps.store.get(&KEPT, key)?.or(self.0.deps.store.get(&MIRRORED, key)?).is_some() {
            self.keep_for(None, &video).await?;
        } else if grew_here
            || self.0.deps.blobs.has(&manifest)
            || self.0.deps.catalogue.holds_earlier(&made.capture, &manifest)?
        {
            let fetch = self.0.deps.fetch.clone();
            if let Err(error) = fetch.manifest(manifest).await {
                tracing::debug!(%manifest, "new revision not fetched until the video is watched: {error}");
            }
        }
        Ok(())
    }

    /// Counts manifests that were not counted yet, for example after the database was rebuilt.
    async fn count_uncounted(&self) -> Result<(), StoreError> {
        for (key, _) in self.0.deps.store.scan(&MANIFESTS, b"", None, usize::MAX)? {
            let Ok(manifest) = Cid::from_bytes(&key) else { continue };
            if self.0.deps.store.get(&HOLDINGS, &key)?.is_none() && self.0.deps.blobs.has(&manifest) {
                self.note_revision(manifest).await?;
            }
        }
        Ok(())
    }

    /// Retries jobs that wait for a node with a copy, because a node has connected.
    ///
    /// # Errors
    /// If the database fails.
    pub fn retry_waiting_copies(&self) -> Result<(), StoreError> {
        let lane = [JobKey::KEEP_LANE];
        for (_, key) in self.0.deps.store.scan(&OPEN_JOBS, &lane, None, usize::MAX)? {
            if self
                .get(&key)?
                .is_some_and(|job| job.state == State::Waiting && job.code == Some(Code::NoHolder))
            {
                self.retry(&key)?;
            }
        }
        Ok(())
    }

    /// Restarts jobs that are done although a newer revision of their video is known.
    pub(super) fn resume_keeping(&self) -> Result<(), StoreError> {
        let mirrored = self.0.deps.store.scan(&MIRRORED, b"", None, usize::MAX)?;
        for (id, _) in self.0.deps.store.scan(&KEPT, b"", None, usize::MAX)?.into_iter().chain(mirrored) {
            let Some(video) = if_readable(self.0.deps.store.get(&VIDEOS, &id))? else { continue };
            let key = JobKey::Keep { video: video.id.clone() };
            let job: Option<JobRow> = if_readable(self.0.deps.store.get(&JOBS, key.text().as_bytes()))?;
            let whole = video.manifest.map(|cid| self.0.deps.catalogue.holding(&cid)).transpose()?;
            if job.is_some_and(|job| job.state == State::Done) && whole.is_some_and(|row| !row.is_whole()) {
                let mut batch = Batch::default();
                keep_job(&video).put(&mut batch);
                self.0.deps.store.write(batch)?;
            }
        }
        Ok(())
    }
}

/// Creates the job that keeps a video.
pub fn keep_job(video: &VideoRow) -> JobRow {
    let key = JobKey::Keep { video: video.id.clone() };
    JobRow::queued(key, Some(video.id.clone()), video.url.clone(), video.title.clone(), clock::now())
}
