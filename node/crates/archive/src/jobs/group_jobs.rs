//! The jobs that members of a group divide among themselves. The claims task reads them here, and reports which of them
//! this node has to do.

use std::sync::Arc;

use horahora_ledger::{apply, group_mirrors, handovers};
use horahora_net::claims::Ended;
use horahora_protocol::{Timestamp, claim::Kind, entry, group::GroupId};
use horahora_storage::{
    db::StoreError,
    tables::{CAPTURES, CaptureRow, Code, Failure, JobKey, JobRow, State, VIDEOS, VideoRow},
};
use horahora_system::clock;
use tokio::sync::watch;

use super::{
    Deps,
    priority::{PriorityClass, class_of, class_of_rung},
    queue::Queue,
    recovery::{RecoverySource, recovery_of},
    rows::capture_id,
    scheduler::Scheduler,
};

const AFTER_RESTORE: &str = "This node was restored or rebuilt, and may lack your later takedowns. The download starts when a member of the group connects. Overview shows how to continue without one.";
const DURING_PUBLIC_PAUSE: &str = "Public videos are paused, because this node was restored and may lack your later takedowns. To start the download, check the videos on the People page, and resume sharing.";
const CATCHING_UP: &str = "This node is still receiving the changes of its group. New downloads wait for up to 30 minutes, because another member may already have the videos.";
const LEAVING: &str =
    "This node is handing over its videos, so the other members do the downloads of its group.";

/// The jobs that a group divides among its members, as the claims task and the workers use them.
#[derive(Debug)]
pub(crate) struct GroupJobs {
    deps: Arc<Deps>,
    scheduler: Arc<Scheduler>,
    queue: Arc<Queue>,
}

impl GroupJobs {
    pub(super) fn new(deps: &Arc<Deps>, scheduler: &Arc<Scheduler>, queue: &Arc<Queue>) -> Self {
        let (scheduler, queue) = (scheduler.clone(), queue.clone());
        Self { deps: deps.clone(), scheduler, queue }
    }

    /// Returns a receiver that is notified when jobs are added or end.
    pub(crate) fn woken(&self) -> watch::Receiver<()> {
        self.scheduler.wakeups()
    }

    /// Returns the groups that a job is for, and its priority class.
    pub(crate) fn groups_of(&self, job: &JobRow) -> Result<(Vec<GroupId>, PriorityClass), StoreError> {
        if let Some(group) = group_mirrors::group_of_job(job) {
            let video = job.video.as_ref().map(|id| self.deps.catalogue.video(id)).transpose()?.flatten();
            let is_endangered = video.is_some_and(|video| !super::is_on_site(&video));
            let class = if is_endangered { PriorityClass::ENDANGERED } else { PriorityClass::DEFAULT };
            return Ok((vec![group], class));
        }
        let home = self.deps.feeds.home();
        let (groups, class) = match &job.key {
            JobKey::List { request, .. } => {
                let row = apply::requests::find(&self.deps.store, request)?;
                (vec![row.and_then(|(_, row)| row.group).unwrap_or(home)], PriorityClass::DEFAULT)
            }
            JobKey::Capture { video } => {
                let row: Option<VideoRow> = self.deps.store.get(&VIDEOS, video.as_str().as_bytes())?;
                let class = row.as_ref().map(|row| class_of(&self.deps.catalogue, row)).transpose()?;
                (row.map(|row| row.groups).unwrap_or_default(), class.unwrap_or(PriorityClass::DEFAULT))
            }
            JobKey::Rendition { capture, rung } => {
                (self.deps.catalogue.captures.groups_of(capture)?, class_of_rung(rung))
            }
            JobKey::Keep { .. } | JobKey::Look { .. } => (Vec::new(), PriorityClass::DEFAULT),
        };
        Ok((if groups.is_empty() { vec![home] } else { groups }, class))
    }

    /// Whether this node hands over its videos in a group. It then starts no downloads for the group, because each one is a further
    /// video that only this node has, and the handover would last as long as the queue.
    pub(crate) fn is_leaving(&self, group: &GroupId) -> bool {
        let leaving = handovers::leaving(&self.deps.store, self.deps.catalogue.groups());
        leaving.is_ok_and(|all| all.iter().any(|one| one.group == *group && one.node == self.deps.me()))
    }

    /// The reason why a queued download or listing does not start in any of its groups: a handover, a restore, or entries that
    /// still arrive.
    pub(super) fn why_delayed(&self, job: &JobRow) -> Result<Option<Failure>, StoreError> {
        let is_claimed = matches!(job.key, JobKey::List { .. } | JobKey::Capture { .. })
            && !apply::requests::is_local(&job.url);
        let out_of_date = &self.deps.catalogue.out_of_date;
        if !is_claimed || job.state != State::Queued {
            return Ok(None);
        }
        let (groups, _) = self.groups_of(job)?;
        if matches!(job.key, JobKey::Capture { .. }) && groups.iter().all(|group| self.is_leaving(group)) {
            return Ok(Some(Failure::new(Code::Transient, LEAVING)));
        }
        let others: Vec<_> = groups.iter().filter(|group| !out_of_date.delays_downloads(group)).collect();
        if !others.is_empty() {
            let is_catching_up = others.into_iter().all(|group| self.deps.feeds.is_catching_up(group));
            return Ok(is_catching_up.then(|| Failure::new(Code::Transient, CATCHING_UP)));
        }
        let awaits_member = out_of_date.awaited_groups().iter().any(|group| groups.contains(group));
        Ok(Some(Failure::new(
            Code::Transient,
            if awaits_member { AFTER_RESTORE } else { DURING_PUBLIC_PAUSE },
        )))
    }

    /// Starts a rendition job whose result another member reported, to check that result on this node. Returns whether the job
    /// is of this kind.
    pub(crate) fn check_reported_result(&self, job: &JobRow) -> Result<bool, StoreError> {
        let JobKey::Rendition { capture, rung } = &job.key else { return Ok(false) };
        if self.deps.catalogue.captures.rendered(capture, rung)?.is_none() {
            return Ok(false);
        }
        let name = job.key.text();
        if job.not_before <= clock::now() && self.scheduler.assign(name) {
            self.queue.wake();
        }
        Ok(true)
    }

    /// Starts a job that recovers a video, which needs no claim. Returns whether the job is of this kind.
    pub(crate) fn start_recovery(&self, job: &JobRow) -> Result<bool, StoreError> {
        let Some(recovery) = recovery_of(&self.deps.store, job)? else { return Ok(false) };
        let uses_site = recovery.source == RecoverySource::OriginalSite;
        let start = if uses_site { self.scheduler.earliest_start(job) } else { job.not_before };
        if start <= clock::now() && self.scheduler.assign(job.key.text()) {
            self.queue.wake();
        }
        Ok(true)
    }

    /// The time when a job's own delay is over.
    pub(crate) fn own_start(&self, job: &JobRow) -> Timestamp {
        self.scheduler.own_start(job)
    }

    /// The time from which this node can start jobs of a kind for the site of `url`.
    pub(crate) fn opens(&self, kind: Kind, url: &str) -> Timestamp {
        self.scheduler.opens(kind, url)
    }

    /// Assigns a job to this node, as the group agreed.
    pub(crate) fn assign(&self, job: &JobRow) -> Result<(), StoreError> {
        if job.state.ended() {
            // The job was reported as done, but the result was missing or invalid.
            let again = JobRow { state: State::Queued, code: None, reason: None, attempts: 0, ..job.clone() };
            self.queue.set(again)?;
        }
        self.scheduler.assign(job.key.text());
        self.queue.wake();
        Ok(())
    }

    /// Ends a capture that its group has given up because the site lost the video. The video is then wanted on this node too.
    pub(crate) fn end_as_gone(&self, group: &GroupId, failure: &entry::Failure) -> Result<(), StoreError> {
        let code = [Code::Gone, Code::Legal].into_iter().find(|code| code.name() == failure.code);
        let (Some(code), Some(job)) = (code, self.queue.named(&failure.job)?) else { return Ok(()) };
        let is_open = matches!(job.state, State::Queued | State::Waiting);
        if !is_open
            || !matches!(job.key, JobKey::Capture { .. })
            || self.groups_of(&job)?.0 != [*group]
            || recovery_of(&self.deps.store, &job)?.is_some()
        {
            return Ok(());
        }
        let reason = Some(failure.reason.clone());
        self.queue.end(&JobRow { state: State::Gone, code: Some(code), reason, updated: clock::now(), ..job })
    }

    /// Ends a job with the failure of another member.
    pub(crate) fn end_unattempted(
        &self,
        job: &JobRow,
        state: State,
        failure: Failure,
    ) -> Result<(), StoreError> {
        let (code, reason) = (Some(failure.code), Some(failure.reason));
        self.queue.end(&JobRow { state, code, reason, updated: clock::now(), ..job.clone() })
    }

    /// Stops a job that now belongs to another member. The garbage collector deletes its partial results.
    pub(crate) fn revoke(&self, name: &str) {
        self.scheduler.revoke(name);
    }

    /// Stores the state of a withdrawn job. It waits for the result of the other node.
    pub(super) fn leave_to_other(&self, mut job: JobRow) -> Result<(), StoreError> {
        tracing::info!(job = job.key.text(), "job left to another node");
        if matches!(job.key, JobKey::Capture { .. }) {
            self.deps.in_progress.end(&capture_id(self.deps.me(), &job).0);
        }
        let done = match (&job.key, &job.video) {
            // The node that made the capture still has to check the rendition of the other node.
            (JobKey::Rendition { capture, rung }, _) => {
                let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
                let made = self.deps.catalogue.captures.rendered(capture, rung)?.is_some();
                row.is_none_or(|row| row.by.is_some() && (made || !row.rungs.contains(rung)))
            }
            (_, Some(video)) => {
                let captured: Option<VideoRow> = self.deps.store.get(&VIDEOS, video.as_str().as_bytes())?;
                captured.is_some_and(|video| video.manifest.is_some())
            }
            _ => false,
        };
        job.state = if done { State::Done } else { State::Queued };
        self.queue.set(job)
    }

    /// Reports the result of a job to the group.
    pub(super) async fn report_to_claims(&self, job: &JobRow) {
        let name = job.key.text();
        if !self.scheduler.unassign(&name) {
            return;
        }
        let failure = job.code.map(Code::name).zip(job.reason.clone());
        let not_before = self.scheduler.earliest_start(job);
        self.deps.claims.ended(Ended { job: name, state: job.state, failure, not_before }).await;
    }

    /// Ends the claim for a check, and leaves the listing of the same name to the group.
    pub(super) async fn give_back_check(&self, job: &JobRow) {
        let name = job.key.text();
        if self.scheduler.unassign(&name) {
            // Blocks the job on this node until the next check or listing adds it again.
            let not_before = clock::now().plus_ms(365 * clock::DAY_MS);
            let ended = Ended { job: name, state: State::Waiting, failure: None, not_before };
            self.deps.claims.ended(ended).await;
        }
    }
}
