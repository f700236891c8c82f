//! Figures that take a pass over the whole archive: the stage of each download, waiting approvals, and safety.

use std::{sync::Arc, time::Duration};

use horahora_archive::{
    requests::{Filter, RequestView, Requests},
    safety::{Safety, Summary},
};
use horahora_ledger::{
    catalogue::Catalogue,
    events::{Event, Events},
    reuse::{self, Pass, Revision},
};
use horahora_protocol::{
    Cid, Timestamp,
    approval::{Approve, Step},
    group::GroupId,
    request::RequestStatus,
    step_limit::StepLimit,
};
use horahora_storage::tables::{Code, RequestRow, State};
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::{error::ApiError, services::archiving::request_id, state::NodeParts};

/// Number of rows per read.
const PAGE: StepLimit = StepLimit::new("counted requests", 500, 1..=4);
/// Time for which a page waits for a pass over a large archive.
const MAX_WAIT: Duration = Duration::from_millis(300);
/// Time between passes, as a multiple of the time that the last one took.
const REUSE_FACTOR: u64 = 20;
/// Time for which expired totals stand in for the running pass.
const GRACE_MS: u64 = 60_000;
/// Events that can change the totals.
const CHANGES: [&str; 5] = ["request", "job", "video", "approval", "copies"];

/// The result of one pass. It includes downloads and groups that a viewer may not see.
#[derive(Debug)]
pub struct Totals {
    /// Newest first.
    pub(super) downloads: Vec<Download>,
    /// The number of videos that wait for approval, for each queue that has any.
    pub approvals: Vec<(GroupId, Step, u64)>,
    pub safety: Arc<Summary>,
    pub failing_sources: Vec<RequestRow>,
}

#[derive(Debug, Clone, Copy)]
pub struct Download {
    pub id: Cid,
    pub stage: Stage,
    pub is_subscription: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Active,
    /// Somebody can retry the download or fix its cause.
    Failed,
    /// The site has deleted the videos, so only a copy helps.
    Missing,
    Done,
}

impl Stage {
    pub fn of(state: State, code: Option<Code>) -> Self {
        let is_skipped = code.is_some_and(Code::is_left_out);
        let is_retrying = matches!(
            code,
            Some(
                Code::Transient
                    | Code::Forbidden
                    | Code::ExtractorBroken
                    | Code::ToolBroken
                    | Code::LocalIo
                    | Code::DiskFull
            )
        );
        match state {
            State::Waiting if is_retrying => Self::Failed,
            State::Queued | State::Running | State::Waiting => Self::Active,
            State::Done => Self::Done,
            _ if is_skipped => Self::Done,
            State::Gone => Self::Missing,
            State::NeedsOperator | State::Failed | State::Refused => Self::Failed,
        }
    }
}

/// Makes the totals on request, one pass at a time. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Counter {
    catalogue: Catalogue,
    events: Events,
    requests: Requests,
    safety: Safety,
    tasks: Tasks,
    cache: Arc<Mutex<Cache>>,
}

impl Counter {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            events: parts.events.clone(),
            requests: parts.requests.clone(),
            safety: parts.safety.clone(),
            tasks: parts.sync.tasks().clone(),
            cache: Arc::default(),
        }
    }

    /// `None` if the database fails, or while a large archive is being counted. An event follows that pass.
    #[boxed]
    pub async fn totals(&self) -> Option<Arc<Totals>> {
        let counter = self.clone();
        if reuse::is_small(&self.catalogue).ok()? {
            return spawn_blocking(move || counter.count_or_log()).await.ok()?;
        }
        let revision = self.safety.revision().ok()?;
        let unchanged = self.cache.lock().unchanged(revision, self.last_change());
        if unchanged.is_some() {
            return unchanged;
        }
        let delay = self.cache.lock().begin(clock::steady(), self.last_change());
        match delay {
            // The pass continues after the time limit.
            Some(Duration::ZERO) => _ = timeout(MAX_WAIT, spawn_blocking(move || counter.refresh())).await,
            Some(delay) => self.tasks.spawn("totals", async move {
                tokio::time::sleep(delay).await;
                _ = spawn_blocking(move || counter.refresh()).await;
            }),
            None => {}
        }
        self.cache.lock().read(clock::steady())
    }

    fn refresh(&self) {
        let (begun, revision) = (clock::steady(), self.safety.revision().ok());
        let totals = self.count_or_log();
        // The summary may be from before the last change.
        let revision = revision.filter(|now| totals.as_ref().is_some_and(|one| one.safety.is_current(*now)));
        let rows = reuse::archive_rows(&self.catalogue).unwrap_or_default();
        let is_outdated = self.last_change() >= begun;
        let mut cache = self.cache.lock();
        if cache.finish(totals, begun, clock::steady()) {
            self.events.emit(Event::Copies(None));
        }
        cache.pass = revision.map(|revision| Pass::end(revision, begun, rows));
        // That event is no change. Otherwise each pass would cause the next one.
        cache.current_at = if is_outdated { Timestamp(0) } else { self.last_change() };
    }

    fn last_change(&self) -> Timestamp {
        self.events.last_of(&CHANGES)
    }

    fn count_or_log(&self) -> Option<Arc<Totals>> {
        let log = |error: &ApiError| tracing::warn!("could not count the archive: {}", error.message);
        self.count().inspect_err(log).ok().map(Arc::new)
    }

    fn count(&self) -> Result<Totals, ApiError> {
        let (mut downloads, mut after) = (Vec::new(), None::<Vec<u8>>);
        loop {
            let (requests, next) = self.requests.page(after.as_deref(), PAGE.get())?;
            for request in &requests {
                downloads.push(download(request)?);
            }
            after = next;
            if after.is_none() {
                break;
            }
        }
        Ok(Totals {
            downloads,
            approvals: self.approvals()?,
            safety: self.safety.summary()?,
            failing_sources: self.requests.failing_sources()?,
        })
    }

    /// Counts [`Totals::approvals`] now.
    pub fn approvals(&self) -> Result<Vec<(GroupId, Step, u64)>, ApiError> {
        let mut approvals = Vec::new();
        for view in self.catalogue.groups().all().iter() {
            for step in [Step::Fetch, Step::Show] {
                if view.group.rules.at(step) != Approve::Never {
                    let waiting = self.requests.waiting(&view.id, step, &Filter::default(), 0)?.waiting;
                    approvals.extend((waiting > 0).then_some((view.id, step, waiting)));
                }
            }
        }
        Ok(approvals)
    }
}

fn download(request: &RequestView) -> Result<Download, ApiError> {
    let stage = match Stage::of(request.state, request.code) {
        // A deleted list has no videos to look for.
        Stage::Missing if request.is_about_source => Stage::Failed,
        Stage::Done if request.has_withdrawn || request.has_curable_failure || request.has_gaps() => {
            Stage::Failed
        }
        Stage::Done if request.counts.failures() > 0 => Stage::Missing,
        stage => stage,
    };
    let is_paused_list = request.stand == RequestStatus::Paused && request.count != 1;
    let is_subscription = request.next_check_at.is_some() || (is_paused_list && request.options.follow);
    Ok(Download { id: request_id(&request.id)?, stage, is_subscription })
}

#[derive(Debug, Default)]
struct Cache {
    totals: Option<Arc<Totals>>,
    expires: Timestamp,
    pass: Option<Pass>,
    /// Time of the last change that the totals include.
    current_at: Timestamp,
    is_counting: bool,
    /// Whether a page was sent without the result of the running pass.
    is_awaited: bool,
}

impl Cache {
    /// The totals, unless anything has changed since their pass.
    fn unchanged(&mut self, revision: Revision, last_change: Timestamp) -> Option<Arc<Totals>> {
        let now = clock::steady();
        self.pass.filter(|pass| pass.is_current(revision, now) && last_change <= self.current_at)?;
        // They also stand in for the pass after the next change.
        self.expires = self.expires.max(now);
        self.totals.clone()
    }

    /// Returns the delay after which the caller must make a pass, if any. Open pages would miss the last change without it.
    fn begin(&mut self, now: Timestamp, last_change: Timestamp) -> Option<Duration> {
        let is_due = !self.is_counting && (now >= self.expires || last_change > self.current_at);
        self.is_counting |= is_due;
        is_due.then(|| Duration::from_millis(self.expires.0.saturating_sub(now.0)))
    }

    fn read(&mut self, now: Timestamp) -> Option<Arc<Totals>> {
        self.is_awaited = self.is_counting;
        self.totals.clone().filter(|_| now < self.expires.plus_ms(GRACE_MS))
    }

    /// Returns whether open pages must load the result.
    fn finish(&mut self, totals: Option<Arc<Totals>>, begun: Timestamp, now: Timestamp) -> bool {
        let expires = now.plus_ms(now.ms_since(begun) * REUSE_FACTOR);
        std::mem::replace(self, Self { totals, expires, ..Self::default() }).is_awaited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_and_deleted_videos_are_no_failures() {
        for (state, code, stage) in [
            (State::Waiting, Code::Approval, Stage::Active),
            (State::NeedsOperator, Code::Login, Stage::Failed),
            (State::Waiting, Code::Transient, Stage::Failed),
            (State::Gone, Code::Gone, Stage::Missing),
            (State::Refused, Code::Unwanted, Stage::Done),
        ] {
            assert_eq!(Stage::of(state, Some(code)), stage);
        }
    }

    #[test]
    fn pages_share_one_pass_and_old_totals_are_unknown() {
        let totals = Totals {
            downloads: Vec::new(),
            approvals: Vec::new(),
            safety: Arc::default(),
            failing_sources: Vec::new(),
        };
        let mut cache = Cache::default();
        let never = Timestamp(0);
        assert_eq!([0, 1].map(|now| cache.begin(Timestamp(now), never)), [Some(Duration::ZERO), None]);
        assert!(cache.read(Timestamp(300)).is_none());
        assert!(cache.finish(Some(Arc::new(totals)), Timestamp(0), Timestamp(1_000)));
        assert_eq!(cache.begin(Timestamp(20_000), never), None);
        assert_eq!(
            cache.begin(Timestamp(20_000), Timestamp(19_000)),
            Some(Duration::from_secs(1)),
            "a change is counted later"
        );
        assert!(cache.read(Timestamp(21_300)).is_some());
        assert!(cache.read(Timestamp(21_000 + GRACE_MS)).is_none());
    }
}
