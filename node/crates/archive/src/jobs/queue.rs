//! The stored jobs: what happens after a failure, which jobs are retried, and which state a video gets from its jobs.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use horahora_ledger::{apply, catalogue::Transaction, events::Event, keeping};
use horahora_protocol::{Cid, Timestamp, VideoId, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::{
    db::{StoreError, Table, if_readable},
    tables::{
        CAPTURES, CaptureRow, Code, Failure, JOBS, JobKey, JobRow, Lane, OPEN_JOBS, Reaction, State, VIDEOS,
        VideoRow,
    },
};
use horahora_system::{
    clock, secrets,
    tasks::{Tasks, spawn_blocking},
};

use super::{
    BusyVideos, Deps,
    disk_space::check_space,
    extras::rules::is_postponed,
    kind::JobKind,
    rows::{is_from_other_node, job_for},
    scheduler::Scheduler,
};

/// Maximum delay between two attempts.
const MAX_PAUSE_MS: u64 = 8 * 3600 * 1000;
/// Shortest pause after the announced time of a video has passed.
const LATE_START_MS: u64 = 2 * 60_000;
/// The versions of the tools for which the failed jobs were last retried.
const RETRIED_WITH: Table<String> = Table::named("meta");
const YTDLP_KEY: &[u8] = b"retried_with_ytdlp";
const BLOCKS_KEY: &[u8] = b"retried_with_block_rules";
/// The version of the rules that tell a block from the refusal of a video.
const BLOCK_RULES: &str = "1";
const MAX_BLOCKED_DELAY_MS: u64 = 6 * 3_600_000;
const FFMPEG_KEY: &[u8] = b"retried_with_ffmpeg";
/// The reason of a video whose first renditions are still to be made.
pub(super) const AWAITS_ENCODING: &str =
    "The original file is stored. Browsers need an encoded version, which is not complete yet.";
const AWAITS_REPAIR: &str =
    "Audio and video may be out of sync. The node repairs the video from its original file.";
/// Jobs per database read.
const PAGE: StepLimit = StepLimit::new("queue page", 1_000, 1..=5);

/// The stored jobs, and the changes of their states.
#[derive(Debug)]
pub struct Queue {
    deps: Arc<Deps>,
    scheduler: Arc<Scheduler>,
}

impl Queue {
    pub(super) fn new(deps: &Arc<Deps>, scheduler: &Arc<Scheduler>) -> Self {
        Self { deps: deps.clone(), scheduler: scheduler.clone() }
    }

    /// Returns a job.
    pub fn get(&self, key: &JobKey) -> Result<Option<JobRow>, StoreError> {
        self.named(&key.text())
    }

    /// Returns the job with this name.
    pub fn named(&self, name: &str) -> Result<Option<JobRow>, StoreError> {
        self.deps.store.get(&JOBS, name.as_bytes())
    }

    /// Returns up to `limit` jobs that have not ended: first the running ones, then the oldest of each chosen queue.
    pub fn open_jobs(&self, is_chosen: fn(Lane) -> bool, limit: usize) -> Result<Vec<JobRow>, StoreError> {
        let mut jobs = Vec::new();
        for name in self.scheduler.running() {
            jobs.extend(self.named(&name)?);
        }
        let at_work: BTreeSet<_> = jobs.iter().map(|job: &JobRow| job.key.clone()).collect();
        for lane in Lane::ALL.into_iter().filter(|lane| is_chosen(*lane)) {
            if jobs.len() >= limit {
                break;
            }
            for (_, key) in self.deps.store.scan(&OPEN_JOBS, &lane.prefix(), None, limit)? {
                if !at_work.contains(&key) {
                    jobs.extend(if_readable(self.get(&key))?);
                }
            }
        }
        jobs.retain(|job| !job.state.ended());
        jobs.truncate(limit);
        // Listings and captures have several queues, and must keep their place when their state changes.
        jobs.sort_by_key(|job| match job.key {
            _ if at_work.contains(&job.key) => (0, None),
            JobKey::List { .. } => (1, Some(job.created)),
            JobKey::Capture { .. } => (2, Some(job.created)),
            _ => (3, None),
        });
        Ok(jobs)
    }

    /// Visits all jobs of the chosen queues, without holding them in memory.
    pub(super) fn each_open_job(
        &self,
        is_chosen: impl Fn(Lane) -> bool,
        mut visit: impl FnMut(JobRow) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        for lane in Lane::ALL.into_iter().filter(|lane| is_chosen(*lane)) {
            for page in self.deps.store.pages(&OPEN_JOBS, &lane.prefix(), PAGE.get()) {
                for (_, key) in page? {
                    let job = if_readable(self.get(&key))?;
                    job.filter(|job| !job.state.ended()).map(&mut visit).transpose()?;
                }
            }
        }
        Ok(())
    }

    /// The number of open jobs in each state.
    pub fn count_open(&self) -> Result<BTreeMap<State, u64>, StoreError> {
        self.deps.store.count_open_jobs()
    }

    /// Whether the capture of a video is still to be made.
    pub fn is_capturing(&self, video: &VideoId) -> Result<bool, StoreError> {
        Ok(self.get(&JobKey::Capture { video: video.clone() })?.is_some_and(|job| !job.state.ended()))
    }

    /// Returns the videos that are being processed or fetched on this node. Further renditions that have not started
    /// do not count: any node with the video can make them. Nor does a recheck that waits, because its site may fail for weeks.
    pub fn worked_on(&self) -> Result<BusyVideos, StoreError> {
        let mut videos = BTreeSet::new();
        self.each_open_job(
            |lane| !lane.is_backlog(),
            |job| {
                let is_first = matches!(JobKind::of(&job.key), JobKind::Package { .. });
                let can_wait = matches!(job.key, JobKey::Rendition { .. } | JobKey::Look { .. });
                if job.state == State::Running || is_first || !can_wait {
                    videos.extend(job.video);
                }
                Ok(())
            },
        )?;
        Ok(BusyVideos::new(&self.deps.store, videos))
    }

    /// Returns the keys of all rendition jobs for this node's captures of a video, in any state.
    pub(super) fn rendition_jobs(&self, video: &VideoRow) -> Result<Vec<JobKey>, StoreError> {
        let jobs_of = |(capture, row): (Cid, CaptureRow)| {
            row.rungs.into_iter().map(move |rung| JobKey::Rendition { capture, rung })
        };
        Ok(self.deps.catalogue.captures.own(video)?.into_iter().flat_map(jobs_of).collect())
    }

    /// Queues jobs for a published capture of this node, in this order.
    pub(super) fn add_rungs(&self, capture: &Cid, names: &[String]) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.deps.store);
        let Some(mut row) = self.deps.catalogue.captures.row(capture)? else { return Ok(()) };
        let Some(video) = self.deps.catalogue.video(&row.video)? else { return Ok(()) };
        let new: Vec<_> = names.iter().filter(|name| !row.rungs.contains(name)).cloned().collect();
        row.rungs.extend(new);
        // The state of the video follows from the stored row.
        self.deps.store.put(&CAPTURES, &capture.to_bytes(), &row)?;
        for (index, name) in (0..).zip(names) {
            let key = JobKey::Rendition { capture: *capture, rung: name.clone() };
            // A job that is running would overwrite the new row when it ends.
            if !matches!(JobKind::of(&key), JobKind::Package { .. } | JobKind::Repair { .. })
                || self.get(&key)?.is_none_or(|job| job.state != State::Running)
            {
                self.put_job(&mut tx, job_for(key, &video, clock::now().plus_ms(index)))?;
            }
        }
        tx.commit()?;
        self.wake();
        Ok(())
    }

    /// Ends the first encodes and the repairs of a video that are running.
    pub(super) async fn interrupt_encodes(&self, video: &VideoRow) {
        for capture in video.all_captures().collect::<Vec<_>>() {
            self.scheduler.interrupt(&capture).await;
        }
    }

    /// Ends and forgets the jobs of these videos whose captures were taken back. A mirror makes renditions for its copies too.
    pub(crate) async fn drop_recalled(&self, videos: &BTreeSet<VideoId>) -> Result<(), StoreError> {
        let mut orphans = Vec::new();
        self.each_open_job(
            |lane| !lane.is_backlog(),
            |job| {
                if let JobKey::Rendition { capture, .. } = &job.key
                    && job.video.as_ref().is_some_and(|video| videos.contains(video))
                    && self.deps.catalogue.captures.row(capture)?.is_none()
                {
                    orphans.push((*capture, job.key.clone()));
                }
                Ok(())
            },
        )?;
        for (capture, key) in orphans {
            self.scheduler.interrupt(&capture).await;
            let mut tx = Transaction::begin(&self.deps.store);
            if self.get(&key)?.is_some_and(|job| job.state != State::Running) {
                tx.remove(&JOBS, key.text().as_bytes());
            }
            tx.commit()?;
        }
        Ok(())
    }

    /// Makes idle workers check for new jobs.
    pub fn wake(&self) {
        self.scheduler.wake();
    }

    /// Lets the next check of a video start although its site has downloads waiting.
    pub(super) fn note_urgent_check(&self, video: &VideoId) {
        self.scheduler.note_urgent_check(video);
    }

    /// Marks a download that has not begun as changed, so that the claims task reads its priority again.
    pub(super) fn update_priority(&self, video: &VideoId) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.deps.store);
        let job = self.get(&JobKey::Capture { video: video.clone() })?;
        if let Some(job) =
            job.filter(|job| job.state == State::Queued && !apply::requests::is_local(&job.url))
        {
            JobRow { updated: clock::now(), ..job }.put(&mut tx);
        }
        tx.commit()
    }

    /// Retries an ended or waiting job now.
    pub fn retry(&self, key: &JobKey) -> Result<(), StoreError> {
        let Some(mut job) = self.get(key)? else { return Ok(()) };
        if matches!(job.state, State::Running | State::Done) {
            return Ok(());
        }
        self.deps.ingest.reopen(&job.url);
        // Most jobs of a long request would be written again without a change.
        let is_due = job.state == State::Queued && job.attempts == 0 && job.not_before <= clock::now();
        if (is_due && job.code.is_none()) || job.code == Some(Code::Approval) {
            self.wake();
            return Ok(());
        }
        (job.state, job.code, job.reason) = (State::Queued, None, None);
        (job.attempts, job.not_before) = (0, Timestamp::default());
        self.set(job)?;
        self.wake();
        Ok(())
    }

    /// Immediately retries waiting jobs that failed for one of these reasons, because the cause may be gone.
    pub fn try_again(&self, causes: &[Code]) -> Result<(), StoreError> {
        let may_have_failed = |lane: Lane| lane == Lane::Retry || !lane.is_backlog();
        self.each_open_job(may_have_failed, |job| {
            if job.state == State::Waiting && job.code.is_some_and(|code| causes.contains(&code)) {
                self.set(JobRow { state: State::Queued, not_before: Timestamp::default(), ..job })?;
            }
            Ok(())
        })?;
        self.wake();
        Ok(())
    }

    /// Retries jobs that wait for a node with a copy, because a node has connected.
    pub fn retry_waiting_copies(&self) -> Result<(), StoreError> {
        let lane = Lane::Keep.prefix();
        for (_, key) in self.deps.store.scan(&OPEN_JOBS, &lane, None, usize::MAX)? {
            if self.get(&key)?.is_some_and(|job| {
                job.state == State::Waiting && matches!(job.code, Some(Code::NoHolder | Code::Transient))
            }) {
                self.retry(&key)?;
            }
        }
        Ok(())
    }

    /// Immediately retries jobs that failed because of a tool, whenever the tools change.
    pub(super) fn follow_tools(self: &Arc<Self>, tasks: &Tasks) {
        let queue = Arc::clone(self);
        let mut changed = self.deps.tools.changed();
        tasks.spawn("tools-mended", async move {
            while changed.changed().await.is_ok() {
                let Some(tools) = changed.borrow_and_update().clone() else { continue };
                let queue = queue.clone();
                let version = |tool: &str| tools.versions.get(tool).cloned().unwrap_or_default();
                let ytdlp = version("yt-dlp");
                // This program decides what ffmpeg has to do, so its upgrades count too.
                let ffmpeg = format!("{} {}", version("ffmpeg"), env!("CARGO_PKG_VERSION"));
                let retry = move || {
                    queue.try_again(&[Code::ToolBroken, Code::ExtractorBroken])?;
                    queue.retry_after_update(YTDLP_KEY, &ytdlp, |job| {
                        job.code == Some(Code::ExtractorBroken)
                    })?;
                    queue.retry_after_update(BLOCKS_KEY, &BLOCK_RULES.to_owned(), may_have_met_a_block)?;
                    queue.retry_after_update(FFMPEG_KEY, &ffmpeg, has_failed_in_packaging)
                };
                if let Ok(Err(error)) = spawn_blocking(retry).await {
                    tracing::error!("could not retry the jobs that wait for a tool: {error}");
                }
            }
        });
    }

    /// Gives each job that failed with another version of a tool or of cookies one more attempt, even if the job had ended.
    /// Returns whether the version is new.
    pub(super) fn retry_after_update(
        &self,
        key: &[u8],
        version: &String,
        is_caused_by_tool: impl Fn(&JobRow) -> bool,
    ) -> Result<bool, StoreError> {
        let store = &self.deps.store;
        if store.get(&RETRIED_WITH, key)?.as_ref() == Some(version) {
            return Ok(false);
        }
        let mut names = store.keys(&JOBS, None, PAGE.get())?;
        while let Some(last) = names.last().cloned() {
            for name in names {
                self.retry_if(&name, &is_caused_by_tool)?;
            }
            names = store.keys(&JOBS, Some(&last), PAGE.get())?;
        }
        store.put(&RETRIED_WITH, key, version)?;
        self.wake();
        Ok(true)
    }

    /// Gives a job that has failed for this cause one more attempt.
    pub(crate) fn retry_if(
        &self,
        name: &[u8],
        has_cause: impl Fn(&JobRow) -> bool,
    ) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let mut tx = Transaction::begin(store);
        let is_stuck = |job: &JobRow| {
            has_cause(job) && !matches!(job.state, State::Queued | State::Running | State::Done)
        };
        if let Some(job) = if_readable(store.get(&JOBS, name))?.filter(is_stuck)
            && self.is_still_needed(&job)?
        {
            self.put_job(&mut tx, JobRow { state: State::Queued, not_before: Timestamp::default(), ..job })?;
            tx.commit()?;
        }
        Ok(())
    }

    /// Queues the jobs again that were running when the node stopped.
    pub(super) fn requeue_interrupted(&self) -> Result<(), StoreError> {
        self.each_open_job(
            |lane| !lane.is_backlog(),
            |job| {
                if job.state == State::Running {
                    // An unreadable video must not keep the node from starting.
                    if_readable(self.set(JobRow { state: State::Queued, ..job }).map(Some))?;
                }
                Ok(())
            },
        )
    }

    /// Stores the new state of a job, and updates its video.
    pub(super) fn set(&self, job: JobRow) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.deps.store);
        self.put_job(&mut tx, job)?;
        tx.commit()
    }

    /// Stores the end of a job, unless a new job with the same name was requested meanwhile.
    pub(super) fn end(&self, job: &JobRow) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.deps.store);
        if self.is_replaced(job)? {
            return Ok(());
        }
        self.put_job(&mut tx, job.clone())?;
        tx.commit()
    }

    /// Handles the failure of a job: schedules the next attempt or gives the job up.
    pub(super) fn fail(&self, job: &mut JobRow, failure: &Failure) -> Result<(), StoreError> {
        let mut tx = Transaction::begin(&self.deps.store);
        let now = clock::now();
        // If the disk is full, report that instead of the failed write, because the solution is to free up space.
        let full = check_space(&self.deps.disk, 0).err().filter(|_| failure.code == Code::LocalIo);
        let failure = full.as_ref().unwrap_or(failure);
        match failure.code {
            Code::ToolBroken => self.deps.tools.broken(),
            Code::ExtractorBroken => self.deps.tools.outdated(),
            _ => {}
        }
        tracing::warn!(job = job.key.text(), code = ?failure.code, "{failure}");
        // Reasons are shown to visitors and published to groups.
        let reason = secrets::hide(&failure.reason).into_owned();
        (job.code, job.reason, job.updated) = (Some(failure.code), Some(reason), now);
        if failure.went_on {
            job.attempts = 0;
        }
        job.state = match self.reaction(job, failure)? {
            Reaction::Stop(state) => state,
            Reaction::Retry { tries, then, .. } if job.attempts + 1 >= tries => then,
            Reaction::Retry { .. } if failure.announced.is_some() => {
                let at = failure.announced.unwrap_or(now);
                job.not_before = attempt_for(at, now, job.attempts);
                job.attempts += u32::from(at <= now);
                State::Waiting
            }
            // The pause applies to the whole site, not only to this job.
            Reaction::Retry { pause_ms, .. } if failure.code.is_site_pause() => {
                let closed = self.deps.ingest.closed(&job.url).map(|closed| closed.until);
                job.not_before = closed.unwrap_or_else(|| now.plus_ms(pause_ms));
                // Other videos go first after the pause, or one whose media is always refused would renew it forever.
                if failure.code == Code::RateLimited && matches!(job.key, JobKey::Capture { .. }) {
                    let own_ms = (now.ms_since(job.created) / 4).min(MAX_BLOCKED_DELAY_MS);
                    job.not_before = job.not_before.max(now.plus_ms(own_ms));
                }
                State::Waiting
            }
            // The job does not run again until there is enough space. See `disk_space`.
            Reaction::Retry { pause_ms, .. } if failure.code == Code::DiskFull => {
                self.scheduler.wait_for_space(job, failure);
                job.not_before = now.plus_ms(pause_ms);
                State::Waiting
            }
            Reaction::Retry { pause_ms, .. } => {
                // Retry sooner the first time, because the URL of the file may simply have expired.
                let first = failure.code == Code::ExtractorBroken && job.attempts == 0;
                let pause_ms = if first { 300_000 } else { pause_ms };
                let pause = clock::growing_pause_ms(pause_ms, MAX_PAUSE_MS, job.attempts);
                job.attempts = job.attempts.saturating_add(1);
                job.not_before = now.plus_ms(clock::jittered(pause));
                State::Waiting
            }
        };
        // The failure of one revision must not end or delay the job for the next one.
        if matches!(job.key, JobKey::Keep { .. }) && self.is_replaced(job)? {
            return Ok(());
        }
        self.put_job(&mut tx, job.clone())?;
        tx.commit()
    }

    fn is_replaced(&self, job: &JobRow) -> Result<bool, StoreError> {
        Ok(self.get(&job.key)?.is_some_and(|known| known.created != job.created))
    }

    fn reaction(&self, job: &JobRow, failure: &Failure) -> Result<Reaction, StoreError> {
        // The next complete listing of a followed source is days away, and sites answer 404 by mistake.
        if let (JobKey::List { request, n }, Code::Gone) = (&job.key, failure.code)
            && let Some((_, row)) = apply::requests::find(&self.deps.store, request)?
            && row.by_itself
            && *n < row.listings
        {
            return Ok(Reaction::Retry { pause_ms: 60_000, tries: 5, then: State::Gone });
        }
        Ok(failure.reaction())
    }

    /// Whether neither a later listing nor a capture of another member has replaced a job.
    fn is_still_needed(&self, job: &JobRow) -> Result<bool, StoreError> {
        Ok(match &job.key {
            JobKey::List { request, n } => apply::requests::find(&self.deps.store, request)?
                .is_some_and(|(_, row)| n.saturating_add(1) >= row.listings),
            JobKey::Capture { video } => {
                let video = self.deps.catalogue.video(video)?;
                let missing = video.filter(|video| video.manifest.is_none());
                job.state == State::Waiting || missing.map_or(Ok(false), |video| self.is_wanted(&video))?
            }
            _ => true,
        })
    }

    /// Whether a user has neither deleted a video nor removed all its requests.
    fn is_wanted(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let mut is_requested = video.requests.is_empty();
        for request in &video.requests {
            let row = apply::requests::find(&self.deps.store, request)?;
            is_requested |= row.is_some_and(|(_, row)| row.stand != RequestStatus::Removed);
        }
        Ok(is_requested && !keeping::is_deleted(&self.deps.store, &video.id)?)
    }

    /// Adds a job and the resulting state of its video to the transaction, and updates open pages.
    pub(super) fn put_job(&self, tx: &mut Transaction, job: JobRow) -> Result<(), StoreError> {
        let job = apply::admission::admit(&self.deps.store, self.deps.catalogue.approvals(), job)?;
        job.put(tx);
        if let Some(id) = &job.video
            && !matches!(job.key, JobKey::Keep { .. } | JobKey::Look { .. })
            && let Some(mut video) = self.deps.store.get(&VIDEOS, id.as_str().as_bytes())?
        {
            self.update_state(&mut video, &job)?;
            tx.put_video(&video);
            self.deps.catalogue.notify_pages(&video);
        }
        self.deps.events.emit(Event::JobState {
            id: job.key.text(),
            state: job.state,
            video: job.video.clone(),
        });
        Ok(())
    }

    /// Derives the state of a video from its jobs: first from the capture, and after that from the renditions.
    pub(super) fn update_state(&self, video: &mut VideoRow, changed: &JobRow) -> Result<(), StoreError> {
        let capture_key = JobKey::Capture { video: video.id.clone() };
        let state_of = |key: &JobKey| -> Result<Option<JobRow>, StoreError> {
            if *key == changed.key {
                Ok(Some(changed.clone()))
            } else {
                self.deps.store.get(&JOBS, key.text().as_bytes())
            }
        };
        // If another node made the shown capture, a failure of this node's own capture job does not matter.
        let others = video
            .capture
            .map(|shown| is_from_other_node(&self.deps.store, &shown))
            .transpose()?
            .unwrap_or_default();
        let mut capture = match state_of(&capture_key)? {
            Some(capture) => capture,
            // A rebuilt database has no jobs for the captures that it found.
            None if !others
                && video.manifest.is_some()
                && matches!(changed.key, JobKey::Rendition { .. }) =>
            {
                JobRow { state: State::Done, code: None, reason: None, ..changed.clone() }
            }
            None => return Ok(()),
        };
        if others && capture.state.ended() && changed.key != capture_key {
            (capture.state, capture.code, capture.reason) = (State::Done, None, None);
        }
        (video.state, video.code, video.reason) = (capture.state, capture.code, capture.reason);
        if capture.state != State::Done {
            return Ok(());
        }
        if video.audio_only {
            video.reason = Some("The source contains only audio.".to_owned());
        }
        for key in self.rendition_jobs(video)? {
            let Some(rung) = state_of(&key)?.filter(|job| !is_postponed(job)) else { continue };
            let is_shown =
                matches!(&key, JobKey::Rendition { capture, .. } if video.capture == Some(*capture));
            let why = rung.reason.as_deref().unwrap_or_default();
            let note = match JobKind::of(&key) {
                JobKind::Package { .. } | JobKind::Repair { .. } if rung.state == State::Refused => continue,
                // The original is archived, however long these jobs wait.
                JobKind::Package { .. } if rung.code.is_some() => {
                    Some(format!("The original file is stored, but it does not play in the browser. {why}"))
                }
                JobKind::Repair { .. } if rung.state == State::Done => continue,
                JobKind::Repair { .. } if rung.state.ended() => {
                    Some(format!("Audio and video may be out of sync, and the repair failed. {why}"))
                }
                JobKind::Repair { .. } => Some(AWAITS_REPAIR.to_owned()),
                _ => None,
            };
            if note.is_some() {
                video.reason = note.filter(|_| is_shown).or(video.reason.take());
                continue;
            }
            if !rung.state.ended() {
                let is_unplayable = is_shown && matches!(JobKind::of(&key), JobKind::Package { .. });
                let reason = is_unplayable.then(|| AWAITS_ENCODING.to_owned());
                (video.state, video.code, video.reason) = (State::Running, None, reason);
                return Ok(());
            }
            if rung.state != State::Done {
                video.reason =
                    Some(format!("The video plays, but one lower resolution could not be made. {why}"));
            }
        }
        Ok(())
    }
}

/// Earlier versions charged a block to the videos that met it, and took a bare "Video unavailable" for a deletion.
fn may_have_met_a_block(job: &JobRow) -> bool {
    let is_unclear = job.reason.as_ref().is_some_and(|reason| reason.ends_with("Video unavailable)"));
    matches!(job.key, JobKey::Capture { .. } | JobKey::List { .. })
        && job.state.ended()
        && (is_unclear || matches!(job.code, Some(Code::RateLimited | Code::Forbidden)))
}

/// Earlier versions gave up the whole capture if its renditions failed.
fn has_failed_in_packaging(job: &JobRow) -> bool {
    match JobKind::of(&job.key) {
        JobKind::Package { .. } | JobKind::Repair { .. } => true,
        JobKind::Capture { .. } => matches!(job.code, Some(Code::Damaged | Code::ToolBroken)),
        _ => false,
    }
}

/// Time of the next attempt for a video that is announced for `at`. Creators can move that time, so it is read again daily.
/// Once it has passed, pauses stay short for a day, because some creators delete a stream soon after its end.
fn attempt_for(at: Timestamp, now: Timestamp, attempts: u32) -> Timestamp {
    if at > now {
        at.min(now.plus_ms(clock::DAY_MS))
    } else {
        let longest = if now.ms_since(at) < clock::DAY_MS { 3_600_000 } else { MAX_PAUSE_MS };
        now.plus_ms(clock::growing_pause_ms(LATE_START_MS, longest, attempts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_announced_video_is_tried_at_its_time_and_soon_after() {
        let minutes = |at: u64, now: u64, attempts| {
            attempt_for(Timestamp(at * 60_000), Timestamp(now * 60_000), attempts).0 / 60_000
        };
        assert_eq!([minutes(10, 0, 0), minutes(5_000, 0, 0)], [10, 1_440]);
        assert_eq!([minutes(10, 10, 0), minutes(10, 200, 9), minutes(0, 5_000, 40)], [12, 260, 5_480]);
    }
}
