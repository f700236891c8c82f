//! The `look` job checks archived videos for changes on their original site. New comments, subtitles and details are stored
//! next to the old ones. If the site offers a better version, the video is captured again. Each node checks the videos that it
//! captured. A holder stands in for an author that has left, is absent or no longer stores the video.

use std::sync::Arc;

use horahora_ledger::{
    budgets::{room_for_revisions, unclaimed_room},
    catalogue::Transaction,
    donations,
    events::Step,
    keeping,
};
use horahora_protocol::{
    Cid, VideoId,
    group::GroupId,
    limits,
    manifest::{File, Manifest, Recheck},
};
use horahora_sources::{DownloadOutcome, Downloaded, Ingest, Kind, PartOptions, anthology::PartChoice};
use horahora_storage::{
    blobs::journal::Journal,
    db::Batch,
    tables::{CAPTURES, Code, Failure, JobKey, JobRow, Reaction, VideoRow},
};
use horahora_system::clock;

use super::{
    Deps,
    anthologies::Anthologies,
    archiver::Archiver,
    creator_profiles::CreatorProfiles,
    disk_space::check_space,
    episodes::describe_episode,
    files::{last_manifest, read_json, store_file},
    later_files::store_later_files,
    local::is_imported,
    local_io,
    part_retries::{PartRetries, unmark_retry},
    publish::Publisher,
    queue::Queue,
    recheck_times::plan_recheck,
    rows::{capture_id, capture_row, job_for, video_row, wanted_quality},
    shared::Shared,
    source_site::SourceSite,
    work_folder::WorkFolders,
};
use crate::requesters::ingest_for_video;

mod changes;
pub(super) mod continuations;
mod former_members;
mod own_captures;
pub(super) mod schedule;
mod stand_in;
mod unplanned;

use changes::{Archived, Changes, Offered};
use continuations::Continuations;
use former_members::Orphan;
use schedule::RequestedChecks;

/// Runs the checks for changes.
#[derive(Debug)]
pub(super) struct RecheckJob {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    part_retries: Arc<PartRetries>,
    publisher: Arc<Publisher>,
    queue: Arc<Queue>,
    source_site: Arc<SourceSite>,
    archiver: Arc<Archiver>,
    anthologies: Arc<Anthologies>,
    continuations: Arc<Continuations>,
    creator_profiles: CreatorProfiles,
    requested: RequestedChecks,
}

impl RecheckJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, part_retries, publisher, source_site, archiver, .. } = shared.clone();
        Self {
            deps: deps.clone(),
            folders,
            part_retries,
            publisher,
            queue: shared.queue.clone(),
            source_site,
            archiver,
            anthologies: shared.anthologies.clone(),
            continuations: shared.continuations.clone(),
            creator_profiles: CreatorProfiles::new(deps),
            requested: shared.requested_checks.clone(),
        }
    }

    /// Checks a video for changes on its original site.
    pub(super) async fn run(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let is_requested = self.requested.lock().remove(video);
        let row = video_row(&self.deps.store, video)?;
        let Some(capture) = self.last_capture(&row)? else { return self.check_orphan(&row, job).await };

        let is_retry = self.part_retries.is_retry(video, job)?;
        let is_continued = self.deps.catalogue.captures.is_continued(&row, &capture)?;
        if (is_continued || self.is_household_import(video, &capture)?)
            && Orphan::of(&self.deps, &row)?.is_some_and(|orphan| is_requested || orphan.is_assigned())
        {
            return self.check_orphan(&row, job).await;
        }
        // The author of the continuation checks the video. This node keeps its schedule, in case that one is removed.
        if is_continued && !is_requested {
            return self.plan_next(&row, &capture, is_retry, job).await;
        }
        let choice = self.anthologies.choice(video).await?;
        let checked = self.recheck(&row, capture, is_retry, &choice, job).await;
        if let Some(anthology) = choice.listed().filter(|_| checked.is_ok()) {
            self.anthologies.update(&anthology).await?;
        }
        // If the video was captured again, the new capture has its own schedule.
        let is_latest = self.last_capture(&video_row(&self.deps.store, video)?)? == Some(capture);
        let is_repeated = checked.is_ok() && self.repeat_if_requested(&row)?;
        if is_last_attempt(checked.as_ref().err(), job) && is_latest && !is_repeated {
            self.plan_next(&row, &capture, is_retry, job).await?;
            if checked.is_ok() && self.may_add_to(&capture)? {
                self.part_retries.schedule(&row, &capture, job)?;
            }
        }
        let own = own_captures::checked(&self.deps.catalogue, &row)?;
        let mut groups: Vec<_> = own.into_iter().flat_map(|(_, row)| row.groups).collect();
        // A group may have the video from a former member, while this node's capture is in another one.
        groups.extend(Orphan::of(&self.deps, &row)?.into_iter().flat_map(|orphan| orphan.assigned));
        groups.sort_unstable();
        groups.dedup();
        self.report(&row, &groups, checked).await
    }

    /// Checks a video in place of its author, and downloads it if only its details are archived.
    async fn check_orphan(&self, row: &VideoRow, job: &JobRow) -> Result<(), Failure> {
        let Some(orphan) = Orphan::of(&self.deps, row)? else {
            return self.download_for_author(row, job).await;
        };
        self.deps.events.progress(&job.key.text(), 0.0, Step::CheckSite);
        let ingest = self.deps.ingest.with_login(orphan.login(&self.deps.catalogue)?);
        let needs_download =
            self.lacks_wanted_media(row)? || donations::awaits_verified(&self.deps.catalogue, &row.id)?;
        let base = if needs_download { None } else { self.continuations.base(row, &orphan).await? };
        let mut checked = match &base {
            Some(base) => self.recheck_for_author(row, (&orphan, base), &ingest, job).await,
            None => {
                ingest.ask(&row.url).await.map(|found| found.is_some_and(|found| found.kind == Kind::Video))
            }
        };
        if matches!(checked, Ok(true)) && needs_download {
            self.want_in_groups_of(&row.id, &orphan.capture, job)?;
            checked = self.archiver.capture(&row.id, job).await.map(|()| true);
        }
        let reported = self.report(row, &orphan.groups, checked).await;
        let is_repeated = reported.is_ok() && self.repeat_if_requested(row)?;
        if orphan.is_assigned() && is_last_attempt(reported.as_ref().err(), job) && !is_repeated {
            let mut batch = Batch::default();
            plan_recheck(&mut batch, &orphan.capture, orphan.fetched, clock::now());
            self.deps.store.write(batch)?;
        }
        reported
    }

    /// Downloads a video of which another member has archived only the details. That member may have no space.
    async fn download_for_author(&self, row: &VideoRow, job: &JobRow) -> Result<(), Failure> {
        let Some(capture) = row.capture else { return Ok(()) };
        let groups = self.deps.catalogue.captures.groups_of(&capture)?;
        if !self.lacks_wanted_media(row)? || unclaimed_room(&self.deps.catalogue, &groups) == Some(0) {
            return Ok(());
        }
        self.want_in_groups_of(&row.id, &capture, job)?;
        let captured = self.archiver.capture(&row.id, job).await;
        self.report(row, &groups, captured.map(|()| true)).await
    }

    fn lacks_wanted_media(&self, row: &VideoRow) -> Result<bool, Failure> {
        Ok(self.deps.catalogue.captures.has_only_details(row)?
            && self.deps.catalogue.captures.blocked_since(row)?.is_none()
            && wanted_quality(&self.deps.store, &row.id)?.media)
    }

    /// Publishes that a video is gone or back, if a check shows that. `row` is from before the check.
    async fn report(
        &self,
        row: &VideoRow,
        groups: &[GroupId],
        checked: Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let video = &row.id;
        match checked {
            Err(failure) if failure.is_removal() => {
                if row.gone.is_none() {
                    self.source_site.publish_availability(groups, video.clone(), true).await?;
                }
                Ok(())
            }
            Ok(true) if row.gone.is_some() && video_row(&self.deps.store, video)?.gone.is_some() => {
                self.source_site.publish_availability(groups, video.clone(), false).await
            }
            done => done.map(|_| ()),
        }
    }

    /// Queues another check if a user requested one while this one ran, because the site may have changed after it was read.
    fn repeat_if_requested(&self, video: &VideoRow) -> Result<bool, Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        if !self.requested.lock().contains(&video.id) {
            return Ok(false);
        }
        job_for(JobKey::Look { video: video.id.clone() }, video, clock::now()).put(&mut tx);
        tx.commit()?;
        Ok(true)
    }

    /// Plans the next full check after a job.
    async fn plan_next(
        &self,
        video: &VideoRow,
        capture: &Cid,
        was_retry: bool,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let fetched =
            last_manifest(&self.deps.blobs, &capture_row(&self.deps.store, capture)?).await?.fetched_at;
        let _changing = self.deps.store.changing();
        let mut batch = Batch::default();
        if !was_retry {
            plan_recheck(&mut batch, capture, fetched, clock::now());
        } else if !self.part_retries.is_retry(&video.id, job)? {
            // A full check was requested while the retry ran.
            job_for(job.key.clone(), video, clock::now()).put(&mut batch);
        }
        unmark_retry(&video.id, &mut batch);
        self.deps.store.write(batch).map_err(local_io)
    }

    fn is_household_import(&self, video: &VideoId, capture: &Cid) -> Result<bool, Failure> {
        let row = capture_row(&self.deps.store, capture)?;
        Ok(own_captures::is_household(&self.deps.catalogue, &row)
            && is_imported(&self.deps.store, &self.queue, video)?)
    }

    /// Returns the capture of this node that gets the site's news.
    fn last_capture(&self, video: &VideoRow) -> Result<Option<Cid>, Failure> {
        Ok(own_captures::checked(&self.deps.catalogue, video)?.first().map(|(capture, _)| *capture))
    }

    /// A revision needs the capture's data, and space in the budget.
    fn may_add_to(&self, capture: &Cid) -> Result<bool, Failure> {
        let groups = self.deps.catalogue.captures.groups_of(capture)?;
        Ok(!keeping::has_moved(&self.deps.store, capture)?
            && room_for_revisions(&self.deps.catalogue, &groups, 0) > 0)
    }

    /// Whether the budget has space for a better version. The size of all blobs is about twice that of the archived one.
    fn has_room_for_another(&self, capture: &Cid, archived: &Manifest) -> Result<bool, Failure> {
        let room = unclaimed_room(&self.deps.catalogue, &self.deps.catalogue.captures.groups_of(capture)?);
        Ok(room.is_none_or(|room| archived.blobs().iter().map(|blob| blob.bytes).sum::<u64>() <= room))
    }

    /// Adds the site's news to a capture. Returns whether the site clearly has the video.
    async fn recheck(
        &self,
        row: &VideoRow,
        capture: Cid,
        is_retry: bool,
        choice: &Arc<PartChoice>,
        job: &JobRow,
    ) -> Result<bool, Failure> {
        let text = job.key.text();
        self.deps.events.progress(&text, 0.0, Step::CheckSite);
        // The group still learns when the site deletes the video.
        if !self.may_add_to(&capture)? || self.deps.catalogue.captures.blocked_since(row)?.is_some() {
            let ingest = ingest_for_video(&self.deps, &row.id)?;
            return Ok(ingest.ask(&row.url).await?.is_some_and(|found| found.kind == Kind::Video));
        }
        let (making, _) = capture_id(self.deps.me(), job);
        // An earlier run started to capture a better version, so continue with that.
        if self.deps.store.get(&CAPTURES, &making.to_bytes())?.is_some() {
            return self.archiver.capture(&row.id, job).await.map(|()| true);
        }
        let mut archived = self.archived(&capture, Manifest::last_info).await?;
        let quality = wanted_quality(&self.deps.store, &row.id)?;
        let wanted = PartOptions { choice: Some(choice.clone()), ..archived.wanted_parts(is_retry) };
        let ingest = ingest_for_video(&self.deps, &row.id)?;
        let (outcome, journal) = self.fetch_parts(row, &ingest, &wanted, job).await?;
        let offered = match outcome {
            DownloadOutcome::Files(fetched) => {
                describe_episode(&self.deps, &row.id, fetched.info.as_deref())?;
                self.creator_profiles.add_if_newest(row, fetched.info.as_deref()).await?;
                Offered::read(*fetched)
            }
            DownloadOutcome::Parts(_) => return self.give_up_pending(capture, archived).await,
        };
        if archived.is_placeholder(&offered) {
            tracing::info!(video = %row.id, "the original site sent no details, so the archived ones stay");
            return self.give_up_pending(capture, archived).await;
        }
        if quality.media
            && self.has_room_for_another(&capture, &archived.manifest)?
            && ((offered.has_media() && self.part_retries.wants_download(&capture, is_retry)?)
                || self.is_better_than_all(row, &offered).await?)
        {
            tracing::info!(video = %row.id, "the original site offers a better version than the archived one");
            self.want_in_groups_of(&row.id, &capture, job)?;
            match self.archiver.capture(&row.id, job).await {
                // The download is no longer than the archived one, whose attempts may have ended now.
                Err(failure) if failure.code == Code::Duplicate => {
                    archived.missing = self.part_retries.missing(&capture)?
                }
                captured => return captured.map(|()| true),
            }
        }
        self.deps.events.progress(&text, 0.8, Step::StoreChanges);
        let changes = archived.changes(&offered).map_err(local_io)?;
        self.publish_changes(changes, &archived.manifest, &journal, job).await?;
        self.part_retries.report(capture, &archived.still_missing(&wanted, &offered)).await?;
        Ok(offered.has_media())
    }

    /// Downloads all but the media into the job's folder. Also returns the journal of that folder.
    async fn fetch_parts(
        &self,
        row: &VideoRow,
        ingest: &Ingest,
        wanted: &PartOptions,
        job: &JobRow,
    ) -> Result<(DownloadOutcome, Journal), Failure> {
        let (dir, journal) = self.folders.open(&capture_id(self.deps.me(), job).0)?;
        let dir = dir.join("look");
        std::fs::create_dir_all(&dir).map_err(local_io)?;
        let (text, quality) = (job.key.text(), wanted_quality(&self.deps.store, &row.id)?);
        let report = |at: Downloaded| {
            if let Some(part) = at.part {
                self.deps.events.progress(&text, 0.4, Step::DownloadPart { part, requests: at.requests });
            }
            check_space(&self.deps.disk, 0)
        };
        let outcome = ingest.fetch_parts(&row.url, &dir, quality, wanted, report).await?;
        Ok((outcome, journal))
    }

    /// Makes the next capture of a video go to the groups of an earlier one. After a rebuild, only the capture has them.
    fn want_in_groups_of(&self, video: &VideoId, capture: &Cid, job: &JobRow) -> Result<(), Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        let mut video = video_row(&self.deps.store, video)?;
        let groups = capture_row(&self.deps.store, capture)?.groups;
        self.deps.audience.plan(&video, &job.url, &groups, &mut tx)?;
        for group in groups {
            self.deps.audience.add(&mut video, group)?;
        }
        tx.put_video(&video);
        tx.commit().map_err(local_io)
    }

    /// Counts a useless response as a failed attempt, so that the next one waits.
    async fn give_up_pending(&self, capture: Cid, mut archived: Archived) -> Result<bool, Failure> {
        for part in &mut archived.missing {
            part.code.get_or_insert_with(|| Code::Transient.name());
        }
        self.part_retries.report(capture, &archived.missing).await.map(|()| false)
    }

    async fn archived(
        &self,
        capture: &Cid,
        info_of: fn(&Manifest) -> Option<&File>,
    ) -> Result<Archived, Failure> {
        let manifest = last_manifest(&self.deps.blobs, &capture_row(&self.deps.store, capture)?).await?;
        let info = read_json(&self.deps.blobs, info_of(&manifest)).await;
        Ok(Archived { manifest, info, missing: self.part_retries.missing(capture)? })
    }

    /// Whether the site offers a better version than every copy of this node. Some copies may have been imported from a
    /// folder.
    async fn is_better_than_all(&self, video: &VideoRow, offered: &Offered) -> Result<bool, Failure> {
        if offered.has_media() && donations::awaits_verified(&self.deps.catalogue, &video.id)? {
            return Ok(true);
        }
        for (capture, _) in self.deps.catalogue.captures.own(video)? {
            if !self.archived(&capture, |manifest| manifest.info.as_ref()).await?.is_surpassed_by(offered) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Publishes a further revision of `last`, unless nothing has changed.
    async fn publish_changes(
        &self,
        changes: Changes,
        last: &Manifest,
        journal: &Journal,
        job: &JobRow,
    ) -> Result<(), Failure> {
        let Changes { meta, chapters, info, thumbnail, text_tracks } = changes;
        let mut files = store_later_files(
            &self.deps.blobs,
            &self.deps.tools,
            last,
            thumbnail.as_deref(),
            &text_tracks,
            journal,
        )
        .await?;
        if files.is_empty() && info.is_none() {
            return Ok(());
        }
        let mut look = Recheck { at: clock::now(), info: None, danmaku: std::mem::take(&mut files.danmaku) };
        if let Some(info) = info {
            let path = self.folders.path(&capture_id(self.deps.me(), job).0).join("media.info.json");
            std::fs::write(&path, info.to_string()).map_err(local_io)?;
            look.info = Some(store_file(&self.deps.blobs, &path, journal).await?);
            // A later capture in this folder would take the file for its own.
            std::fs::remove_file(&path).map_err(local_io)?;
        }
        self.deps.events.progress(&job.key.text(), 0.9, Step::Publish);
        let change = |manifest: &mut Manifest| {
            (manifest.meta, manifest.chapters) = (meta, chapters);
            files.add_to(manifest);
            // The new info.json has all comments of the one before.
            if manifest.looks.len() >= limits::LOOKS
                && let Some(replaced) = manifest.looks.pop()
            {
                look.info = look.info.or(replaced.info);
                look.danmaku.splice(..0, replaced.danmaku);
            }
            manifest.looks.push(look);
        };
        self.publisher.publish_changed(&last.capture, journal, job, change).await
    }
}

/// Whether a job ends with this result. Otherwise it is retried automatically.
fn is_last_attempt(failure: Option<&Failure>, job: &JobRow) -> bool {
    match failure.map(Failure::reaction) {
        Some(Reaction::Retry { tries, .. }) => job.attempts + 1 >= tries,
        Some(Reaction::Stop(_)) | None => true,
    }
}
