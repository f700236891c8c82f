//! Workers: each one repeatedly takes a job from the scheduler, runs it and stores the result.

use std::{iter::repeat_n, panic::AssertUnwindSafe, time::Duration};

use futures::FutureExt as _;
use horahora_storage::{
    db::StoreError,
    tables::{Code, Failure, JobKey, JobRow, State},
};
use horahora_system::{clock, tasks::Tasks};

use super::{
    EXTRAS, Jobs, REDO,
    scheduler::{Next, WorkerKind},
};

/// Number of videos to download at the same time. Two keep a home connection busy without looking like an attack.
pub const FETCHERS: usize = 2;
/// Number of listings at the same time. A large channel takes long, because its site limits the requests, and must not delay a
/// single video of another site.
pub const LISTERS: usize = 3;
/// Number of videos to copy from other nodes at the same time.
const KEEPERS: usize = 1;
/// Number of archived videos to check for changes at the same time. New videos are more important.
const LOOKERS: usize = 1;
/// Number of local files to import at the same time.
const IMPORTERS: usize = 1;
/// Delay of a worker after a failed read or write of the database.
const FAILED_STORE: Duration = Duration::from_secs(10);

impl Jobs {
    pub(super) fn start_workers(&self, tasks: &Tasks) {
        let workers = [
            (WorkerKind::Fetch, FETCHERS + LISTERS),
            // Even with 0 encoders, audio tracks and preview images are made on this node.
            (WorkerKind::Encode, self.encoders().max(1)),
            (WorkerKind::Keep, KEEPERS),
            (WorkerKind::Look, LOOKERS),
            (WorkerKind::Import, IMPORTERS),
        ];
        for kind in workers.into_iter().flat_map(|(kind, count)| repeat_n(kind, count)) {
            let jobs = self.clone();
            tasks.spawn("worker", async move { jobs.work(kind).await });
        }
    }

    async fn work(&self, kind: WorkerKind) {
        let mut woken = self.0.scheduler.wakeups();
        loop {
            woken.mark_unchanged();
            match self.0.scheduler.next(kind) {
                Ok(Next::Run(job)) => {
                    let name = job.key.text();
                    if self.run_safely(*job).await.is_err() {
                        // The database cannot be written, so an immediate retry would fail as well.
                        tokio::time::sleep(FAILED_STORE).await;
                    }
                    self.0.deps.live.end(&name);
                    self.0.scheduler.finished(&name);
                }
                Ok(Next::Wait(pause)) => {
                    let _ = tokio::time::timeout(pause, woken.changed()).await;
                }
                Err(error) => {
                    tracing::error!("could not read the next job: {error}");
                    let _ = tokio::time::timeout(FAILED_STORE, woken.changed()).await;
                }
            }
        }
    }

    /// Runs a job. A panic ends the job, but not the worker.
    async fn run_safely(&self, mut job: JobRow) -> Result<(), StoreError> {
        if let Ok(done) = AssertUnwindSafe(self.run(job.clone())).catch_unwind().await {
            return done;
        }
        let said = "An internal error stopped this job. Please report this bug and include the node's log.";
        tracing::error!(job = job.key.text(), "{said}");
        self.0.fail(&mut job, &Failure::new(Code::Postprocess, said))?;
        self.report_to_claims(&job).await;
        Ok(())
    }

    /// Runs a job and stores the result. An error means that the database failed, not the job.
    #[tracing::instrument(name = "job", parent = None, skip_all, fields(id = job.key.text()))]
    async fn run(&self, mut job: JobRow) -> Result<(), StoreError> {
        let name = job.key.text();
        let is_check = self.0.is_check(&job.key)?;
        // Each followed source is checked a hundred times a day.
        if is_check {
            tracing::debug!(job = name, "check started");
        } else {
            tracing::info!(job = name, "job started");
        }
        (job.state, job.code, job.reason, job.updated) = (State::Running, None, None, clock::now());
        self.set(job.clone()).inspect_err(|error| {
            tracing::error!(job = name, "could not store the state of the job: {error}")
        })?;
        let cancelled = self.0.scheduler.cancellation(&name);
        let Some(done) = cancelled.run_until_cancelled(self.do_job(&job)).await else {
            return if is_check { self.end(&job.done(clock::now())) } else { self.leave_to_other(job) };
        };
        if matches!(job.key, JobKey::Capture { .. } | JobKey::Look { .. }) {
            self.0.deps.growing.end(&self.0.capture_id(&job).0);
        }
        let ended = match done {
            Ok(()) => {
                if !is_check {
                    tracing::info!(job = name, "job done");
                }
                (job.state, job.updated) = (State::Done, clock::now());
                self.end(&job)
            }
            Err(failure) => self.0.fail(&mut job, &failure),
        };
        ended.inspect_err(|error| {
            tracing::error!(job = name, "could not store the result of the job: {error}")
        })?;
        self.0.close_folder(&job);
        if let Some(video) = job.video.as_ref().filter(|_| job.state == State::Done) {
            self.delta_compress_soon(video);
        }
        if is_check && job.state == State::Done {
            self.give_back_check(&job).await;
        } else {
            self.report_to_claims(&job).await;
        }
        Ok(())
    }

    async fn do_job(&self, job: &JobRow) -> Result<(), Failure> {
        if !matches!(job.key, JobKey::List { .. }) {
            self.0.has_room(0)?;
        }
        match &job.key {
            JobKey::List { request, n } => self.0.list(*request, *n, job).await,
            JobKey::Capture { video } => self.0.obtain(video, job).await,
            JobKey::Rendition { capture, rung } if rung == REDO => self.0.redo(*capture, job).await,
            JobKey::Rendition { capture, rung } if rung == EXTRAS => self.0.extras(*capture, job).await,
            JobKey::Rendition { capture, rung } => self.0.rendition(*capture, rung, job).await,
            JobKey::Keep { video } => self.0.keep(video, job).await,
            JobKey::Look { video } => self.0.look(video, job).await,
        }
    }
}
