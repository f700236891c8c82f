//! Starts the checks for changes that are due or requested.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use horahora_ledger::keeping;
use horahora_protocol::{Cid, Timestamp, VideoId, step_limit::StepLimit};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{JOBS, JobKey, JobRow, RECHECKS, VideoRow, due_key, due_of},
};
use horahora_system::{
    clock,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;

use super::{
    continuations::Continuations,
    former_members::{self, Memberships, Orphan},
    own_captures, unplanned,
};
use crate::jobs::{Deps, local::is_imported, part_retries::unmark_retry, queue::Queue, rows::job_for};

/// Time between two searches for videos that are due for a check.
const TICK: Duration = Duration::from_secs(60);
/// Maximum number of jobs to create per search. The other videos stay due.
const AT_ONCE: StepLimit = StepLimit::new("due checks", 100, 3..=6);

/// Up to this number of requested checks go before the downloads of their site. More would delay videos that can still be saved.
const MAX_URGENT: usize = 3;

/// The videos for which a user has requested a check that has not started yet.
pub(in crate::jobs) type RequestedChecks = Arc<Mutex<BTreeSet<VideoId>>>;

/// Creates the jobs that check archived videos for changes.
#[derive(Debug)]
pub(in crate::jobs) struct RecheckSchedule {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    requested: RequestedChecks,
    continuations: Arc<Continuations>,
    /// Whether regular checks are turned on.
    is_following: AtomicBool,
}

impl RecheckSchedule {
    pub(in crate::jobs) fn new(
        deps: &Arc<Deps>,
        queue: &Arc<Queue>,
        requested: &RequestedChecks,
        continuations: &Arc<Continuations>,
    ) -> Self {
        Self {
            deps: deps.clone(),
            queue: queue.clone(),
            requested: requested.clone(),
            continuations: continuations.clone(),
            is_following: AtomicBool::new(false),
        }
    }

    /// Regularly creates jobs for videos that are due for a check.
    pub(in crate::jobs) fn follow(self: &Arc<Self>, tasks: &Tasks) {
        self.is_following.store(true, Ordering::Relaxed);
        let rechecks = Arc::clone(self);
        tasks.spawn("looks", async move {
            let mut ticks = tokio::time::interval(TICK);
            let (mut planned_for, mut own_planned_on) = (None, None);
            loop {
                ticks.tick().await;
                let today = Some(clock::maintenance_day(clock::now()));
                if std::mem::replace(&mut own_planned_on, today) != today {
                    rechecks.plan_own().await;
                }
                // Holders change all the time, so their changes wait for the next day.
                let memberships = former_members::memberships(&rechecks.deps);
                let state =
                    (!memberships.is_empty()).then(|| (clock::maintenance_day(clock::now()), memberships));
                if let Some((_, memberships)) = state.clone().filter(|_| state != planned_for) {
                    rechecks.stand_in(memberships).await;
                }
                planned_for = state;
                if let Err(error) = rechecks.queue_due(clock::now()) {
                    tracing::error!("could not read which archived videos to check for changes: {error}");
                }
            }
        });
    }

    async fn plan_own(&self) {
        let (deps, queue) = (Arc::clone(&self.deps), Arc::clone(&self.queue));
        if let Ok(Err(error)) = spawn_blocking(move || unplanned::plan_checks(&deps, &queue)).await {
            tracing::error!("could not plan the missing checks of this node's downloads: {error}");
        }
    }

    /// Plans the checks and the first encodes that this node makes in place of other members.
    async fn stand_in(&self, memberships: Memberships) {
        let deps = Arc::clone(&self.deps);
        let Ok(planned) = spawn_blocking(move || former_members::plan_checks(&deps, &memberships)).await
        else {
            return;
        };
        let unplayable = planned.unwrap_or_else(|error| {
            tracing::error!("could not plan the checks of former members' videos: {error}");
            Vec::new()
        });
        for video in unplayable {
            if let Err(failure) = self.continuations.make_playable(&video).await {
                tracing::warn!(%video, "could not start the encode of another member's video: {}", failure.reason);
            }
        }
    }

    fn queue_due(&self, now: Timestamp) -> Result<(), StoreError> {
        let due: Vec<_> = self.deps.store.scan(&RECHECKS, b"", None, AT_ONCE.get())?;
        for (key, fetched) in due {
            let Some((at, capture)) = due_of(&key).filter(|(at, _)| *at <= now) else { break };
            let video = self.video_to_check(&capture)?;
            let awaits_data = unplanned::awaits_data(&self.deps, &capture)?;
            let _changing = self.deps.store.changing();
            let mut batch = Batch::default();
            batch.remove(&RECHECKS, &key);
            if let Some(video) = video
                && !keeping::is_deleted(&self.deps.store, &video.id)?
            {
                if awaits_data {
                    batch.put(&RECHECKS, &due_key(now.plus_ms(clock::DAY_MS), &capture), &fetched);
                } else {
                    tracing::debug!(video = %video.id, due = at.0, "archived video is due for a check on its original site");
                    self.put_recheck_job(&video, &mut batch)?;
                }
            }
            self.deps.store.write(batch)?;
        }
        self.queue.wake();
        Ok(())
    }

    /// The video of a capture, unless another node has taken over its checks.
    fn video_to_check(&self, capture: &Cid) -> Result<Option<VideoRow>, StoreError> {
        let Some(row) = self.deps.catalogue.captures.row(capture)? else { return Ok(None) };
        let Some(video) = self.deps.catalogue.video(&row.video)? else { return Ok(None) };
        let is_ours =
            row.by.is_none() || Orphan::of(&self.deps, &video)?.is_some_and(|orphan| orphan.is_assigned());
        Ok(is_ours.then_some(video))
    }

    /// Whether this node stores a video whose author no longer looks after it, and can therefore check it.
    pub(in crate::jobs) fn stands_in_for_author(&self, video: &VideoRow) -> Result<bool, StoreError> {
        for (capture, row) in self.deps.catalogue.captures.own(video)? {
            if own_captures::is_checked_copy(&self.deps.catalogue, &capture, &row)? {
                return Ok(former_members::has_usable_link(video));
            }
        }
        Ok(Orphan::of(&self.deps, video)?.is_some())
    }

    /// Brings the regular check of a video forward.
    pub(in crate::jobs) fn queue_early(&self, video: &VideoRow) -> Result<(), StoreError> {
        if self.has_regular_checks(video)? {
            self.queue(&[video])?;
        }
        Ok(())
    }

    /// The same for many videos, unless regular checks are turned off.
    pub(in crate::jobs) fn queue_in_turn(&self, videos: &[VideoRow]) -> Result<(), StoreError> {
        let mut due = Vec::new();
        for video in videos.iter().filter(|_| self.is_following.load(Ordering::Relaxed)) {
            let is_ours = !own_captures::checked(&self.deps.catalogue, video)?.is_empty()
                || Orphan::of(&self.deps, video)?.is_some_and(|orphan| orphan.is_assigned());
            due.extend((is_ours && self.has_regular_checks(video)?).then_some(video));
        }
        if due.is_empty() { Ok(()) } else { self.queue(&due) }
    }

    /// Downloads those of the videos of which only the details are archived, whichever member has archived them.
    pub(in crate::jobs) fn queue_missing_media(&self, videos: &[VideoId]) -> Result<(), StoreError> {
        let mut due = Vec::new();
        for id in videos {
            if let Some(video) = self.deps.catalogue.video(id)?
                && self.deps.catalogue.captures.has_only_details(&video)?
                && video.unseen.is_none()
            {
                due.push(video);
            }
        }
        if due.is_empty() { Ok(()) } else { self.queue(&Vec::from_iter(&due)) }
    }

    /// Checks an archived video for changes now. Returns false if that is the job of another node.
    pub(in crate::jobs) fn queue_now(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let may_check = self.may_check(video)?;
        if may_check {
            self.deps.ingest.reopen(&video.url);
            self.queue(&[video])?;
        }
        Ok(may_check)
    }

    fn may_check(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(!horahora_ledger::apply::requests::is_local(&video.url)
            && (!self.deps.catalogue.captures.authored(video)?.is_empty()
                || self.stands_in_for_author(video)?))
    }

    /// Deleted and imported videos have none.
    fn has_regular_checks(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let is_deleted = keeping::is_deleted(&self.deps.store, &video.id)?;
        Ok(!is_deleted && !is_imported(&self.deps.store, &self.queue, &video.id)? && self.may_check(video)?)
    }

    fn queue(&self, videos: &[&VideoRow]) -> Result<(), StoreError> {
        let captures: BTreeSet<_> = videos.iter().flat_map(|video| video.all_captures()).collect();
        let _changing = self.deps.store.changing();
        let mut batch = Batch::default();
        // The job plans the next check. A row that stayed would start a second series of checks.
        for key in self.deps.store.keys(&RECHECKS, None, usize::MAX)? {
            if due_of(&key).is_some_and(|(_, planned)| captures.contains(&planned)) {
                batch.remove(&RECHECKS, &key);
            }
        }
        for video in videos {
            self.requested.lock().insert(video.id.clone());
            if videos.len() <= MAX_URGENT {
                self.queue.note_urgent_check(&video.id);
            }
            self.put_recheck_job(video, &mut batch)?;
        }
        self.deps.store.write(batch)?;
        self.queue.wake();
        Ok(())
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
