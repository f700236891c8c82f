//! Publishes captures: stores the manifest as a blob, announces it in the feed, and applies all consequences in one
//! transaction.

pub(super) mod deciding_tags;

use std::sync::Arc;

use horahora_files::imports::left_out::{END_MISSING, UNPLAYABLE};
use horahora_ledger::{
    apply,
    catalogue::{Captures, Transaction, describe},
    feeds::membership,
    group_mirrors,
};
use horahora_media::ladder::RenditionPlan;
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
        PACKAGE, RENDERED, State, VIDEOS, VideoRow, picture, rung_prefix,
    },
};
use horahora_system::{boxed, clock};

use crate::audience::Occasion;

use super::{
    Deps,
    files::last_manifest,
    imports::ImportedFiles,
    kind::EXTRAS,
    local_io,
    package::rules::is_unpackaged,
    part_retries::PartRetries,
    queue::{AWAITS_ENCODING, Queue},
    recheck_times::plan_recheck,
    recounts::Recounts,
    repair::survey::set_checked,
    rows::{capture_row, video_row},
    source_site::SourceSite,
};
use crate::gc::GarbageCollector;

/// An imported file whose video may be archived already.
#[derive(Debug)]
pub struct SharedFile {
    pub video: VideoId,
    /// The capture that has the file.
    pub original: Option<Cid>,
    /// The group that gets this capture, but not the private captures of other files.
    pub chosen: Option<GroupId>,
}

/// Stores drafts and publishes the revisions of this node's captures.
#[derive(Debug)]
pub struct Publisher {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    queue: Arc<Queue>,
    part_retries: Arc<PartRetries>,
    imported_files: Arc<dyn ImportedFiles>,
    source_site: SourceSite,
    recounts: Recounts,
}

impl Publisher {
    pub(super) fn new(
        deps: &Arc<Deps>,
        garbage: &Arc<GarbageCollector>,
        queue: &Arc<Queue>,
        part_retries: &Arc<PartRetries>,
        imported_files: &Arc<dyn ImportedFiles>,
    ) -> Self {
        let (garbage, queue, part_retries) = (garbage.clone(), queue.clone(), part_retries.clone());
        Self {
            deps: deps.clone(),
            garbage,
            queue,
            part_retries,
            imported_files: imported_files.clone(),
            source_site: SourceSite::new(deps),
            recounts: Recounts::new(deps),
        }
    }

    /// Stores that this capture is in progress, with the metadata from the site. Renditions of an earlier run are kept.
    pub(super) fn begin(&self, mut draft: Manifest, job: &JobRow) -> Result<Manifest, Failure> {
        let capture = draft.capture;
        let mut tx = Transaction::begin(&self.deps.store);
        let known: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
        let mut row = known.unwrap_or(CaptureRow {
            video: draft.video.clone(),
            started: clock::now(),
            draft: None,
            rungs: Vec::new(),
            revisions: Vec::new(),
            by: None,
            groups: Vec::new(),
            disputed: false,
        });
        if let Some(earlier) = row.draft.take() {
            draft.renditions = earlier.renditions;
        }
        row.draft = Some(draft.clone());
        let mut video = video_row(&self.deps.store, &draft.video)?;
        row.groups = match group_mirrors::group_of_job(job) {
            Some(group) => vec![group],
            None => self.deps.audience.groups_for(&video, &[], Occasion::of_new(job), &mut tx)?,
        };
        // A complete capture stays visible until this one is complete and better.
        if video.manifest.is_none() {
            describe(&self.deps.store, &mut video, &Summary::of(&draft), &mut tx)?;
            video.capture = Some(capture);
        }
        tx.put(&CAPTURES, &capture.to_bytes(), &row);
        tx.put_video(&video);
        tx.commit()?;
        self.deps.catalogue.notify_pages(&video);
        Ok(draft)
    }

    /// Publishes the poster of a capture that is in progress.
    pub(super) fn note_poster(&self, capture: &Cid, poster: &File) -> Result<(), Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
        let Some(mut row) = row else { return Ok(()) };
        let Some(draft) = &mut row.draft else { return Ok(()) };
        draft.poster = Some(poster.clone());
        self.deps.in_progress.poster(draft);
        let mut video = video_row(&self.deps.store, &row.video)?;
        if video.manifest.is_none() {
            describe(&self.deps.store, &mut video, &Summary::of(draft), &mut tx)?;
            tx.put_video(&video);
        }
        tx.put(&CAPTURES, &capture.to_bytes(), &row);
        tx.commit()?;
        self.deps.catalogue.notify_pages(&video);
        Ok(())
    }

    /// Publishes the first revision. The remaining renditions become jobs. The video is playable, unless its first renditions
    /// have failed, or are `postponed` to the job of this name.
    pub(super) async fn publish_first(
        &self,
        mut manifest: Manifest,
        (plan, postponed): (&RenditionPlan, Option<&str>),
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let mut row = capture_row(&self.deps.store, &manifest.capture)?;
        manifest.renditions = row.draft.take().map_or_else(Vec::new, |draft| draft.renditions);
        super::version_tags::add(&self.deps, &mut manifest, plan, job).await?;
        let is_playable = !is_unpackaged(&manifest);
        row.rungs =
            if is_playable { later_jobs(plan) } else { vec![postponed.unwrap_or(PACKAGE).to_owned()] };
        // A copy of another capture has no plan.
        if is_playable && !plan.first.is_empty() {
            set_checked(&self.deps.store, &manifest.capture)?;
        }
        let is_mirrored = group_mirrors::group_of_job(job).is_some();
        if !is_mirrored {
            self.deps.audience.records().store(&manifest.video, false)?;
        }
        // A link without its secret leads nowhere, which a check would take for a deletion.
        let is_stripped = job.url != manifest.source_url
            && !self.deps.audience.secret_links(&video_row(&self.deps.store, &manifest.video)?)?.is_empty();
        // A mirror gets changes from its source instead of the site.
        let is_checked = !is_mirrored
            && ((!apply::requests::is_local(&job.url) && !is_stripped) || manifest.adopted.is_some());
        if is_checked {
            let mut batch = Batch::default();
            plan_recheck(&mut batch, &manifest.capture, manifest.fetched_at, clock::now());
            self.deps.store.write(batch)?;
        }
        let video = video_row(&self.deps.store, &manifest.video)?;
        let later: Vec<_> =
            row.rungs.iter().enumerate().map(|(i, rung)| later_job(job, &manifest, rung, i)).collect();
        let id = manifest.video.clone();
        let is_file = apply::requests::is_local(&job.url) && manifest.adopted.is_none();
        if let Some(why) = fault_of(&manifest).filter(|_| is_file && postponed.is_none()) {
            // Publishing starts the next copy of the video, whose files replace these.
            self.imported_files.report_fault(&id, why)?;
        }
        let capture = manifest.capture;
        self.source_site.note_capture(&manifest, job, &row.groups).await?;
        self.publish(manifest, row, video, journal, job, &later).await?;
        self.source_site.share(&id, &self.deps.catalogue.captures.groups_of(&capture)?).await?;
        if is_checked {
            self.part_retries.schedule(&video_row(&self.deps.store, &id)?, &capture, job)?;
        }
        Ok(())
    }

    /// Publishes the revision with the first renditions of a capture, or with repaired ones. `rungs` are the jobs that follow.
    pub(super) async fn publish_packaged(
        &self,
        capture: &Cid,
        rungs: &[String],
        journal: &Journal,
        job: &JobRow,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let mut row = capture_row(&self.deps.store, capture)?;
        let mut manifest = last_manifest(&self.deps.blobs, &row).await?;
        manifest.previous = row.revisions.last().copied();
        change(&mut manifest);
        row.rungs.retain(|rung| {
            !rungs.contains(rung) && JobKey::Rendition { capture: *capture, rung: rung.clone() } != job.key
        });
        row.rungs.extend_from_slice(rungs);
        let later: Vec<_> =
            rungs.iter().enumerate().map(|(i, rung)| later_job(job, &manifest, rung, i)).collect();
        let video = video_row(&self.deps.store, &row.video)?;
        self.update_fault(&manifest)?;
        self.publish(manifest, row, video, journal, job, &later).await?;
        Ok(set_checked(&self.deps.store, capture)?)
    }

    /// Lists an imported file on its request if it has a fault, and no longer otherwise.
    pub(super) fn update_fault(&self, manifest: &Manifest) -> Result<(), Failure> {
        self.imported_files.update_fault(manifest, fault_of(manifest))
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
    pub async fn publish_changed(
        &self,
        capture: &Cid,
        journal: &Journal,
        job: &JobRow,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let row = capture_row(&self.deps.store, capture)?;
        let mut manifest = last_manifest(&self.deps.blobs, &row).await?;
        manifest.previous = row.revisions.last().copied();
        change(&mut manifest);
        let video = video_row(&self.deps.store, &row.video)?;
        self.publish(manifest, row, video, journal, job, &[]).await
    }

    /// Publishes an earlier manifest as the successor of a `lost` one, unless that has a successor already.
    pub(super) async fn publish_instead(
        &self,
        lost: Cid,
        earlier: Manifest,
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let row = capture_row(&self.deps.store, &earlier.capture)?;
        if row.revisions.last() != Some(&lost) {
            return Ok(());
        }
        let video = video_row(&self.deps.store, &row.video)?;
        self.publish(Manifest { previous: Some(lost), ..earlier }, row, video, journal, job, &[]).await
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
        // A mirror must equal its source.
        if group_mirrors::group_of_job(job).is_none()
            && !self.deps.catalogue.captures.is_mirrored_here(&manifest.capture)?
        {
            horahora_files::corrections::of(&self.deps.store, &manifest.video)?.apply(&mut manifest.meta);
        }
        // Best video first, then audio.
        manifest.renditions.sort_by_key(|r| (r.kind, std::cmp::Reverse(r.height), r.id.clone()));
        let block = codec::encode(&manifest);
        if let Err(error) = Manifest::decode(&block) {
            let reason = format!(
                "Could not save the video's list of files: {error}. Please report this bug and include the node's log."
            );
            return Err(Failure::new(Code::Damaged, reason));
        }
        let cid = self.deps.blobs.put(Codec::DagCbor, block.into(), Some(journal)).await?;
        self.deps.blobs.sync().await?;
        row.revisions.push(cid);
        let done = job.clone().done(clock::now());
        let body = capture_entry(&self.deps, &manifest, cid, &row.rungs)?;
        let summary = ManifestSummary::of(&body);
        let occasion = if row.revisions.len() == 1 { Occasion::of_new(job) } else { Occasion::Update(None) };
        let _groups = self.deps.audience.lock_groups().await;
        let groups = self.groups_for(&manifest.capture, &mut row, occasion).await?;
        let mut written = Ok(());
        let write = |_: Option<&_>, tx: &mut Transaction| {
            tx.put(&CAPTURES, &manifest.capture.to_bytes(), &row);
            let made = ManifestRow { capture: manifest.capture, video: video.id.clone(), by: self.deps.me() };
            tx.put(&MANIFESTS, &cid.to_bytes(), &made);
            // A check still has to report its missing parts and to plan the next attempt.
            if manifest.previous.is_none() || !matches!(done.key, JobKey::Look { .. }) {
                done.put(tx);
            }
            if let JobKey::Rendition { capture, rung } = &done.key {
                tx.remove(&RENDERED, &rung_prefix(capture, rung));
            }
            later.iter().for_each(|job| job.put(tx));
            written = self.show(&mut video, (manifest.capture, cid), &summary, tx).and_then(|()| {
                self.queue.update_state(&mut video, &done)?;
                if !later.is_empty() {
                    // The rows of these jobs are written in this batch, so `update_state` could not see them yet.
                    let is_unplayable = is_unpackaged(&manifest) && video.capture == Some(manifest.capture);
                    let reason = is_unplayable.then(|| AWAITS_ENCODING.to_owned());
                    (video.state, video.code, video.reason) = (State::Running, None, reason);
                }
                if job.state == State::Running {
                    // The job is done with this write, so its remaining work must be part of it.
                    horahora_files::library::queue_in(tx, video.id.clone());
                }
                if matches!(done.key, JobKey::Capture { .. }) {
                    self.imported_files.start_next(&mut video, &done, tx)?;
                }
                tx.put_video(&video);
                Ok(())
            });
        };
        // Counted before publishing, so that the video is never visible without its stored blobs, and again afterwards,
        // for the manifests that it replaces.
        self.deps.catalogue.holdings.count(cid, &manifest)?;
        self.deps.feeds.publish(&groups, Body::Capture(body), write).await.map_err(local_io)?;
        written.map_err(local_io)?;
        self.deps.catalogue.holdings.count(cid, &manifest)?;
        self.recount_earlier_captures(&video).await?;
        self.deps.catalogue.notify_pages(&video);
        Ok(())
    }

    /// Makes a video show the best of its captures, including the new one. After a network split, another node may have
    /// captured it as well. One capture is shown, and the other one stays.
    fn show(
        &self,
        video: &mut VideoRow,
        (capture, manifest): (Cid, Cid),
        summary: &ManifestSummary,
        batch: &mut Batch,
    ) -> Result<(), StoreError> {
        // Read again, because captures of other nodes may have arrived meanwhile.
        if let Some(known) = self.deps.store.get(&VIDEOS, video.id.as_str().as_bytes())? {
            *video = known;
        }
        Captures::note(video, capture, &manifest, summary, batch);
        self.deps.catalogue.captures.show(video, batch).map(|_| ())
    }

    /// Updates the groups of a capture, and returns those to publish it in. Groups that this node has left are skipped.
    async fn groups_for(
        &self,
        capture: &Cid,
        row: &mut CaptureRow,
        occasion: Occasion<'_>,
    ) -> Result<Vec<GroupId>, Failure> {
        let captures = &self.deps.catalogue.captures;
        // Another node's video is not this node's to share, and an older version may have a scene that was cut out.
        if captures.is_made_for_others(capture)?
            || captures.file_versions().is_replaced(&row.video, capture, &Batch::default())?
        {
            return Ok(self.deps.feeds.places(row.groups.clone(), false).await);
        }
        {
            let mut tx = Transaction::begin(&self.deps.store);
            let video = video_row(&self.deps.store, &row.video)?;
            row.groups = self.deps.audience.groups_for(&video, &row.groups, occasion, &mut tx)?;
            if !tx.is_empty() {
                tx.commit()?;
            }
        }
        if row.groups.contains(&self.deps.audience.local()) {
            membership::local_group(&self.deps.feeds).await.map_err(local_io)?;
        }
        Ok(self.deps.feeds.places(row.groups.clone(), false).await)
    }

    /// Publishes captures of this node in groups that requested the videos later. Private captures go only to `chosen`.
    #[boxed]
    pub async fn share(&self, videos: &[VideoId], chosen: Option<GroupId>) -> Result<(), Failure> {
        let mut shared = false;
        for video in videos {
            shared |= self.share_one(video, |_| chosen).await?;
        }
        if shared { self.recounts.request().map_err(local_io) } else { Ok(()) }
    }

    /// The same for imported files. Returns whether the caller has to count the stored copies again.
    #[boxed]
    pub async fn share_files(&self, files: &[SharedFile]) -> Result<bool, Failure> {
        let mut shared = false;
        for SharedFile { video, original, chosen } in files {
            shared |= self.share_one(video, |capture| chosen.filter(|_| Some(capture) == *original)).await?;
        }
        Ok(shared)
    }

    async fn share_one(
        &self,
        video: &VideoId,
        chosen_for: impl Fn(Cid) -> Option<GroupId>,
    ) -> Result<bool, Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        let _groups = self.deps.audience.lock_groups().await;
        let mut video = video_row(&self.deps.store, video)?;
        let mut shared = false;
        for (capture, mut row) in self.deps.catalogue.captures.own(&video)? {
            let before = row.groups.clone();
            let groups = self.groups_for(&capture, &mut row, Occasion::Update(chosen_for(capture))).await?;
            let new: Vec<_> = groups.into_iter().filter(|group| !before.contains(group)).collect();
            let Some(last) = row.revisions.last().copied().filter(|_| !new.is_empty()) else { continue };
            // A group must not take a deleted video for archived.
            if !self.deps.catalogue.holdings.get(&last)?.is_whole() {
                continue;
            }
            let manifest = last_manifest(&self.deps.blobs, &row).await?;
            let body = capture_entry(&self.deps, &manifest, last, &row.rungs)?;
            let summary = ManifestSummary::of(&body);
            let mut written = Ok(());
            let write = |_: Option<&_>, tx: &mut Transaction| {
                tx.put(&CAPTURES, &capture.to_bytes(), &row);
                written = self.show(&mut video, (capture, last), &summary, tx);
                tx.put_video(&video);
            };
            self.part_retries.share(&capture, &new).await?;
            self.deps.feeds.publish(&new, Body::Capture(body), write).await.map_err(local_io)?;
            written.map_err(local_io)?;
            // Members must learn of this copy before the next recount.
            self.deps
                .catalogue
                .copies()
                .move_own(&capture, &self.deps.catalogue.captures.groups_of(&capture)?);
            self.source_site.share(&video.id, &new).await?;
            shared = true;
        }
        Ok(shared)
    }

    /// Counts the blobs of earlier captures again. A new capture may have restored missing ones, because sites usually
    /// send the same data.
    async fn recount_earlier_captures(&self, video: &VideoRow) -> Result<(), Failure> {
        for (_, row) in self.deps.catalogue.captures.own(video)? {
            let Some(last) = row.revisions.last() else { continue };
            let stored = self.deps.catalogue.holdings.get(last)?;
            if stored.of_blobs > 0 && !stored.is_whole() {
                // Unreadable manifests are handled by the next scrub.
                let Ok(manifest) = last_manifest(&self.deps.blobs, &row).await else { continue };
                self.deps.catalogue.holdings.count(*last, &manifest)?;
            }
        }
        Ok(())
    }
}

/// The reason why the file of a capture may be damaged.
fn fault_of(manifest: &Manifest) -> Option<&'static str> {
    if is_unpackaged(manifest) {
        return Some(UNPLAYABLE);
    }
    manifest.renditions.iter().any(|made| made.missing_ms > 0).then_some(END_MISSING)
}

/// Creates the feed entry for a manifest. `rungs` are all jobs of the capture, some of which are not done yet.
pub(super) fn capture_entry(
    deps: &Deps,
    manifest: &Manifest,
    cid: Cid,
    rungs: &[String],
) -> Result<Capture, StoreError> {
    let made = |rung: &String| manifest.renditions.iter().any(|made| made.id == *rung);
    let missing = rungs.iter().filter(|rung| picture(rung).is_some() && !made(rung));
    Ok(Capture {
        v: 2,
        capture: manifest.capture,
        video: manifest.video.clone(),
        source_url: manifest.source_url.clone(),
        fetched_at: manifest.fetched_at,
        tools: manifest.tools.clone(),
        info: manifest.info.as_ref().and_then(first_blob),
        original: first_blobs(manifest),
        manifest: cid,
        summary: Some(deciding_tags::summary(deps, manifest, &cid)?),
        missing: missing.take(limits::RENDITIONS).cloned().collect(),
    })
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
pub(super) fn later_jobs(plan: &RenditionPlan) -> Vec<String> {
    let names = |kind| plan.later.iter().filter(move |rung| rung.kind == kind).map(|rung| rung.id.clone());
    let extras = (!plan.first.is_empty()).then(|| EXTRAS.to_owned());
    names(MediaKind::Audio).chain(extras).chain(names(MediaKind::Video)).collect()
}

/// Creates one of the jobs that follow a capture. `index` is its position, because jobs run in the order of their
/// creation.
fn later_job(capture_job: &JobRow, manifest: &Manifest, rung: &str, index: usize) -> JobRow {
    let key = JobKey::Rendition { capture: manifest.capture, rung: rung.to_owned() };
    let now = clock::now().plus_ms(index as u64);
    JobRow::queued(key, capture_job.video.clone(), capture_job.url.clone(), manifest.meta.title.clone(), now)
}
