//! The jobs that members of a group divide among themselves. The claims task reads them here, and reports which of them
//! this node has to do.

use horahora_ledger::apply;
use horahora_net::claims::Ended;
use horahora_protocol::{Cid, Timestamp, group::GroupId};
use horahora_sources::Closed;
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{CAPTURES, CaptureRow, JobKey, JobRow, OPEN_JOBS, State, VIDEOS, VideoRow},
};
use horahora_system::clock;
use tokio::sync::watch;

use super::{Inner, Jobs};

impl Jobs {
    /// Returns a receiver that is notified when jobs are added or end.
    #[must_use]
    pub fn woken(&self) -> watch::Receiver<()> {
        self.0.scheduler.wakeups()
    }

    /// Returns open jobs of the kinds that a group divides among its members.
    ///
    /// # Errors
    /// If the database fails.
    pub fn shared(&self, limit: usize) -> Result<Vec<JobRow>, StoreError> {
        let mut jobs = Vec::new();
        for kind in [0_u8, 1, 2] {
            // Both ends of the queue are read, so that a new request does not wait behind a long list that is paused.
            for (_, key) in self.0.deps.store.ends(&OPEN_JOBS, &[kind], limit)? {
                // Only this node can import local files. Renditions of them can be made by any node that has fetched the
                // video.
                let here = |job: &JobRow| kind < 2 && apply::requests::is_local(&job.url);
                let open = |job: &JobRow| !job.state.ended() && !here(job);
                if key.shared().is_some() {
                    jobs.extend(if_readable(self.get(&key))?.filter(open));
                }
            }
        }
        Ok(jobs)
    }

    /// Starts a rendition job whose result another member reported, to check that result on this node. Returns whether the job
    /// is of this kind.
    ///
    /// # Errors
    /// If the database fails.
    pub fn check_reported_result(&self, job: &JobRow) -> Result<bool, StoreError> {
        let JobKey::Rendition { capture, rung } = &job.key else { return Ok(false) };
        if self.0.deps.catalogue.rendered(capture, rung)?.is_none() {
            return Ok(false);
        }
        let name = job.key.text();
        if job.not_before <= clock::now() && self.0.scheduler.assign(name) {
            self.wake();
        }
        Ok(true)
    }

    /// Returns until when nothing is fetched from `url`, and why: quiet hours, a paused site or a full disk.
    #[must_use]
    pub fn closed(&self, url: &str) -> Option<Closed> {
        self.0.scheduler.closed(url)
    }

    /// The earliest time at which a job may start. It depends on the job's own delay and, if it needs its site, on the
    /// pause of the site.
    #[must_use]
    pub fn earliest_start(&self, job: &JobRow) -> Timestamp {
        self.0.scheduler.earliest_start(job)
    }

    /// Assigns a job to this node, as the group agreed.
    ///
    /// # Errors
    /// If the database fails.
    pub fn assign(&self, job: &JobRow) -> Result<(), StoreError> {
        if job.state.ended() {
            // The job was reported as done, but the result was missing or invalid.
            let again = JobRow { state: State::Queued, code: None, reason: None, attempts: 0, ..job.clone() };
            self.set(again)?;
        }
        self.0.scheduler.assign(job.key.text());
        self.wake();
        Ok(())
    }

    /// Stops a job that now belongs to another member. The garbage collector deletes its partial results.
    pub fn revoke(&self, name: &str) {
        self.0.scheduler.revoke(name);
    }

    /// Stores the state of a withdrawn job. It waits for the result of the other node.
    pub(super) fn leave_to_other(&self, mut job: JobRow) -> Result<(), StoreError> {
        tracing::info!(job = job.key.text(), "job left to another node");
        if matches!(job.key, JobKey::Capture { .. }) {
            self.0.deps.growing.end(&self.0.capture_id(&job).0);
        }
        let done = match (&job.key, &job.video) {
            // The node that made the capture still has to check the rendition of the other node.
            (JobKey::Rendition { capture, rung }, _) => {
                let row: Option<CaptureRow> = self.0.deps.store.get(&CAPTURES, &capture.to_bytes())?;
                let made = self.0.deps.catalogue.rendered(capture, rung)?.is_some();
                row.is_none_or(|row| row.by.is_some() && (made || !row.rungs.contains(rung)))
            }
            (_, Some(video)) => {
                let captured: Option<VideoRow> = self.0.deps.store.get(&VIDEOS, video.as_str().as_bytes())?;
                captured.is_some_and(|video| video.manifest.is_some())
            }
            _ => false,
        };
        job.state = if done { State::Done } else { State::Queued };
        self.set(job)
    }

    /// Reports the result of a job to the group.
    pub(super) async fn report_to_claims(&self, job: &JobRow) {
        let name = job.key.text();
        if !self.0.scheduler.unassign(&name) {
            return;
        }
        let failure = job.code.map(horahora_storage::tables::Code::name).zip(job.reason.clone());
        let not_before = self.earliest_start(job);
        self.0.deps.claims.ended(Ended { job: name, state: job.state, failure, not_before }).await;
    }
}

impl Inner {
    /// Whether another node made this capture.
    pub(super) fn is_from_other_node(&self, capture: &Cid) -> Result<bool, StoreError> {
        let row: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &capture.to_bytes())?;
        Ok(row.is_some_and(|row| row.by.is_some()))
    }

    /// Whether a group has other members who need to know the videos of a request.
    pub(super) fn has_other_members(&self, group: &GroupId) -> bool {
        self.deps.catalogue.members(group) > 1
    }
}
