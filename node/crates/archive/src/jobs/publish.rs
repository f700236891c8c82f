//! Publishes captures: stores the manifest as a blob, announces it in the feed, and applies all consequences in one
//! transaction.

use horahora_ledger::{apply, catalogue::Catalogue};
use horahora_media::ladder::Plan;
use horahora_protocol::{
    Cid, Codec, VideoId, codec,
    entry::{Body, Capture},
    group::GroupId,
    limits,
    manifest::{File, Manifest, MediaKind},
    summary::Summary,
};
use horahora_storage::{
    blobs::journal::Journal,
    db::{Batch, StoreError},
    tables::{
        CAPTURES, CaptureRow, Code, Failure, JobKey, JobRow, MANIFESTS, ManifestRow, ManifestSummary,
        RENDERED, State, VIDEOS, VideoRow, picture, rung_prefix,
    },
};
use horahora_system::clock;

use super::{EXTRAS, Inner, disk, look::plan_look, part_retries::PartRetries};

impl Inner {
    /// Publishes the first revision, which makes the video playable. The remaining renditions become jobs.
    pub(super) async fn publish_first(
        &self,
        mut manifest: Manifest,
        plan: &Plan,
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let mut row = self.capture_row(&manifest.capture)?;
        manifest.renditions = row.draft.take().map_or_else(Vec::new, |draft| draft.renditions);
        row.rungs = later_jobs(plan);
        // A link without its secret leads nowhere, which a check would take for a deletion.
        let is_stripped = job.url != manifest.source_url
            && !self.deps.audience.secret_links(&self.video(&manifest.video)?).map_err(disk)?.is_empty();
        let is_checked = (!apply::requests::is_local(&job.url) && !is_stripped) || manifest.adopted.is_some();
        if is_checked {
            let mut batch = Batch::default();
            plan_look(&mut batch, &manifest.capture, manifest.fetched_at, clock::now());
            self.deps.store.write(batch).map_err(disk)?;
        }
        let video = self.video(&manifest.video)?;
        let later: Vec<_> =
            row.rungs.iter().enumerate().map(|(i, rung)| later_job(job, &manifest, rung, i)).collect();
        let (id, missing_ms) =
            (manifest.video.clone(), manifest.renditions.iter().map(|made| made.missing_ms).max());
        let is_file = apply::requests::is_local(&job.url) && manifest.adopted.is_none();
        if is_file && missing_ms > Some(0) {
            // Publishing starts the next copy of the video, whose files replace these.
            self.report_missing_end(&id)?;
        }
        let capture = manifest.capture;
        self.publish(manifest, row, video, journal, job, &later).await?;
        if is_checked {
            PartRetries(&self.deps).schedule(&self.video(&id)?, &capture, job)?;
        }
        Ok(())
    }

    /// Publishes a further revision with one more rendition.
    pub(super) async fn publish_next(
        &self,
        rendition: horahora_protocol::manifest::Rendition,
        capture: &Cid,
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let add = |manifest: &mut Manifest| {
            manifest.renditions.retain(|known| known.id != rendition.id);
            manifest.renditions.push(rendition);
        };
        self.publish_changed(capture, journal, job, add).await
    }

    /// Publishes a changed version of the last revision.
    pub(super) async fn publish_changed(
        &self,
        capture: &Cid,
        journal: &Journal,
        job: &JobRow,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let row = self.capture_row(capture)?;
        let mut manifest = self.last_manifest(&row).await?;
        manifest.previous = row.revisions.last().copied();
        change(&mut manifest);
        let video = self.video(&row.video)?;
        self.publish(manifest, row, video, journal, job, &[]).await
    }

    #[tracing::instrument(skip_all)]
    async fn publish(
        &self,
        mut manifest: Manifest,
        mut row: CaptureRow,
        mut video: VideoRow,
        journal: &Journal,
        job: &JobRow,
        later: &[JobRow],
    ) -> Result<(), Failure> {
        // Best video first, then audio.
        manifest.renditions.sort_by_key(|r| (r.kind, std::cmp::Reverse(r.height), r.id.clone()));
        let block = codec::encode(&manifest);
        if let Err(error) = Manifest::decode(&block) {
            let reason = format!(
                "Could not save the video's list of files: {error}. Please report this bug and include the node's log."
            );
            return Err(Failure::new(Code::Damaged, reason));
        }
        let cid = self.deps.blobs.put(Codec::DagCbor, block.into(), Some(journal)).await.map_err(disk)?;
        self.deps.blobs.sync().await.map_err(disk)?;
        row.revisions.push(cid);
        let done = job.clone().done(clock::now());
        let body = capture_entry(&manifest, cid, &row.rungs);
        let told = ManifestSummary::of(&body);
        let (_groups, is_first) = (self.deps.audience.lock_groups().await, row.revisions.len() == 1);
        let groups = self.groups_for(&mut row, is_first).await?;
        let mut written = Ok(());
        let write = |_: Option<&_>, batch: &mut Batch| {
            batch.put(&CAPTURES, &manifest.capture.to_bytes(), &row);
            let made = ManifestRow {
                capture: manifest.capture,
                video: video.id.clone(),
                by: self.deps.key.node_id(),
            };
            batch.put(&MANIFESTS, &cid.to_bytes(), &made);
            done.put(batch);
            if let JobKey::Rendition { capture, rung } = &done.key {
                batch.remove(&RENDERED, &rung_prefix(capture, rung));
            }
            later.iter().for_each(|job| job.put(batch));
            written = self.show(&mut video, (manifest.capture, cid), &told, batch).and_then(|()| {
                self.update_state(&mut video, &done)?;
                if !later.is_empty() {
                    // The rows of these jobs are written in this batch, so `update_state` could not see them yet.
                    (video.state, video.code, video.reason) = (State::Running, None, None);
                }
                if matches!(done.key, JobKey::Capture { .. }) {
                    self.next_copy(&mut video, &done, batch)?;
                }
                batch.put(&VIDEOS, video.id.as_str().as_bytes(), &video);
                Ok(())
            });
        };
        // Counted before publishing, so that the video is never visible without its stored blobs, and again afterwards,
        // for the manifests that it replaces.
        self.deps.catalogue.count(cid, &manifest).map_err(disk)?;
        self.deps.feeds.publish(&groups, Body::Capture(body), write).await.map_err(disk)?;
        written.map_err(disk)?;
        self.deps.catalogue.count(cid, &manifest).map_err(disk)?;
        self.recount_earlier_captures(&video).await?;
        self.notify_pages(&video);
        Ok(())
    }

    /// Makes a video show the best of its captures, including the new one. After a network split, another node may have
    /// captured it as well. One capture is shown, and the other one stays.
    fn show(
        &self,
        video: &mut VideoRow,
        (capture, manifest): (Cid, Cid),
        told: &ManifestSummary,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        // Read again, because captures of other nodes may have arrived meanwhile.
        if let Some(known) = self.deps.store.get(&VIDEOS, video.id.as_str().as_bytes())? {
            *video = known;
        }
        Catalogue::note(video, capture, &manifest, told, batch);
        self.deps.catalogue.show(video, batch).map(|_| ())
    }

    /// Updates the groups of a capture, and returns those to publish it in. Groups that this node has left are skipped.
    async fn groups_for(&self, row: &mut CaptureRow, is_new: bool) -> Result<Vec<GroupId>, Failure> {
        row.groups =
            self.deps.audience.groups_for(&self.video(&row.video)?, &row.groups, is_new).map_err(disk)?;
        if row.groups.contains(&self.deps.audience.local()) {
            self.deps.feeds.local_group().await.map_err(disk)?;
        }
        Ok(self.deps.feeds.places(row.groups.clone(), false).await)
    }

    /// Publishes captures of this node in groups that requested the videos later.
    pub(super) async fn share(&self, videos: &[VideoId]) -> Result<(), Failure> {
        let mut shared = false;
        for video in videos {
            shared |= self.share_one(video).await?;
        }
        if shared { self.deps.catalogue.recount().map_err(disk) } else { Ok(()) }
    }

    async fn share_one(&self, video: &VideoId) -> Result<bool, Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let _groups = self.deps.audience.lock_groups().await;
        let mut video = self.video(video)?;
        let mut shared = false;
        for (capture, mut row) in self.deps.catalogue.own_captures(&video).map_err(disk)? {
            let before = row.groups.clone();
            let groups = self.groups_for(&mut row, true).await?;
            let new: Vec<_> = groups.into_iter().filter(|group| !before.contains(group)).collect();
            let Some(last) = row.revisions.last().copied().filter(|_| !new.is_empty()) else { continue };
            // A group must not take a deleted video for archived.
            if !self.deps.catalogue.holding(&last).map_err(disk)?.is_whole() {
                continue;
            }
            let manifest = self.last_manifest(&row).await?;
            let body = capture_entry(&manifest, last, &row.rungs);
            let told = ManifestSummary::of(&body);
            let mut written = Ok(());
            let write = |_: Option<&_>, batch: &mut Batch| {
                batch.put(&CAPTURES, &capture.to_bytes(), &row);
                written = self.show(&mut video, (capture, last), &told, batch);
                batch.put(&VIDEOS, video.id.as_str().as_bytes(), &video);
            };
            PartRetries(&self.deps).share(&capture, &new).await?;
            self.deps.feeds.publish(&new, Body::Capture(body), write).await.map_err(disk)?;
            written.map_err(disk)?;
            shared = true;
        }
        Ok(shared)
    }

    pub(super) fn capture_row(&self, capture: &Cid) -> Result<CaptureRow, Failure> {
        let row = self.deps.store.get(&CAPTURES, &capture.to_bytes()).map_err(disk)?;
        row.ok_or_else(|| disk("the database has no row for this capture"))
    }

    pub(super) async fn last_manifest(&self, row: &CaptureRow) -> Result<Manifest, Failure> {
        let cid = *row.revisions.last().ok_or_else(|| disk("the capture has no manifest"))?;
        let block = self.deps.blobs.read_verified(cid).await.map_err(disk)?;
        Manifest::decode(&block).map_err(disk)
    }

    /// Returns the keys of all rendition jobs for this node's captures of a video, in any state.
    pub(super) fn rendition_jobs(&self, video: &VideoRow) -> Result<Vec<JobKey>, StoreError> {
        let jobs_of = |(capture, row): (Cid, CaptureRow)| {
            row.rungs.into_iter().map(move |rung| JobKey::Rendition { capture, rung })
        };
        Ok(self.deps.catalogue.own_captures(video)?.into_iter().flat_map(jobs_of).collect())
    }
}

/// Creates the feed entry for a manifest. `rungs` are all jobs of the capture, some of which are not done yet.
fn capture_entry(manifest: &Manifest, cid: Cid, rungs: &[String]) -> Capture {
    let made = |rung: &String| manifest.renditions.iter().any(|made| made.id == *rung);
    let missing = rungs.iter().filter(|rung| picture(rung).is_some() && !made(rung));
    Capture {
        v: 2,
        capture: manifest.capture,
        video: manifest.video.clone(),
        source_url: manifest.source_url.clone(),
        fetched_at: manifest.fetched_at,
        tools: manifest.tools.clone(),
        info: manifest.info.as_ref().and_then(first_blob),
        original: first_blobs(manifest),
        manifest: cid,
        summary: Some(Summary::of(manifest)),
        missing: missing.take(limits::RENDITIONS).cloned().collect(),
    }
}

/// Returns the first blob of each original file. Manifests with equal lists have equal originals.
pub(super) fn first_blobs(manifest: &Manifest) -> Vec<Cid> {
    manifest.original.iter().filter_map(first_blob).collect()
}

fn first_blob(file: &File) -> Option<Cid> {
    file.chunks.first().map(|chunk| chunk.cid)
}

/// Returns the names of the jobs that follow a capture, in order. The extras come after all audio tracks, whose loudness
/// they measure, and before the videos, which the storyboard does not need.
fn later_jobs(plan: &Plan) -> Vec<String> {
    let names = |kind| plan.later.iter().filter(move |rung| rung.kind == kind).map(|rung| rung.id.clone());
    let extras = (!plan.first.is_empty()).then(|| EXTRAS.to_owned());
    names(MediaKind::Audio).chain(extras).chain(names(MediaKind::Video)).collect()
}

/// Creates one of the jobs that follow a capture. `index` is its position, because jobs run in the order of their
/// creation.
pub(super) fn later_job(capture_job: &JobRow, manifest: &Manifest, rung: &str, index: usize) -> JobRow {
    let key = JobKey::Rendition { capture: manifest.capture, rung: rung.to_owned() };
    let now = clock::now().plus_ms(index as u64);
    JobRow::queued(key, capture_job.video.clone(), capture_job.url.clone(), manifest.meta.title.clone(), now)
}
