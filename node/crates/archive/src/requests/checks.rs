//! Plans the quick checks of followed sources for new videos, and shows when they happen and why one is late.
//!
//! The members of a group share the checks. For each source, the claims name the member that suits it best. The others
//! wait a little longer, and check only if that member does not.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{apply::requests::is_local, feeds::Feeds};
use horahora_net::claims::JobView;
use horahora_protocol::{
    Cid, NodeId, Timestamp,
    rank::{self, Subject},
};
use horahora_sources::{Ingest, is_arranged};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{Code, JobKey, JobRow, RequestRow, State},
};
use horahora_system::{clock::DAY_MS, tasks::spawn_blocking};
use parking_lot::Mutex;
use serde::Serialize;
use url::Url;

use super::{is_followed, new_videos::NewVideos};
use crate::jobs::{Jobs, check_key};

/// Usual time between two checks of a source. The turns of other members and the check itself may add up to 3 minutes, so
/// a new video is found within 15.
const DEFAULT_MS: u64 = 12 * 60_000;
/// Environment variable with another interval in seconds.
const VARIABLE: &str = "HORAHORA_CHECK_SECONDS";
/// Number of searches for due sources in one interval.
const TICKS: u64 = 60;
/// Number of requests that a check usually takes.
const CHECK_REQUESTS: u64 = 2;
/// Factor by which checks stay below the request limit of a site. The other requests are for downloads.
const SHARE: u64 = 2;
/// Number of videos on a page of a playlist. A check reads all pages, because new videos are last.
const PAGE_VIDEOS: u64 = 100;
/// Longest time between two checks of a source that fails.
const MAX_FAILING_INTERVAL_MS: u64 = DAY_MS / 4;
/// Number of usual intervals for which a source must fail before a warning appears. Shorter outages need no attention.
const WARN_AFTER_INTERVALS: u64 = 2;

/// Reason why a check is later than usual.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Late {
    /// Code of the reason.
    pub code: Code,
    /// The reason as text.
    pub reason: String,
}

/// The checks of a source for new videos. All fields are empty if it is not followed.
#[derive(Debug, Default)]
pub(super) struct Checks {
    pub(super) last: Option<Timestamp>,
    pub(super) next: Option<Timestamp>,
    pub(super) late: Option<Late>,
}

/// Starts the checks that are due, and knows the interval of each source.
#[derive(Debug)]
pub(super) struct CheckPlanner {
    feeds: Feeds,
    ingest: Ingest,
    jobs: Jobs,
    default_ms: u64,
    /// Longer intervals of sources on sites whose request limit does not allow the usual one.
    longer: Mutex<BTreeMap<Cid, u64>>,
    new_videos: Arc<Mutex<NewVideos>>,
}

impl CheckPlanner {
    pub(super) fn new(store: Store, feeds: Feeds, ingest: Ingest, jobs: Jobs) -> Self {
        let set = std::env::var(VARIABLE).ok().and_then(|seconds| seconds.parse::<u64>().ok());
        let default_ms = set.filter(|seconds| *seconds > 0).map_or(DEFAULT_MS, |seconds| seconds * 1000);
        let new_videos = Arc::new(Mutex::new(NewVideos::new(store, jobs.clone(), default_ms)));
        Self { feeds, ingest, jobs, default_ms, longer: Mutex::default(), new_videos }
    }

    /// Time between two searches for due sources.
    pub(super) fn tick(&self) -> Duration {
        Duration::from_millis((self.default_ms / TICKS).max(100))
    }

    fn interval_ms(&self, request: &Cid) -> u64 {
        let longer = self.longer.lock();
        longer.get(request).copied().unwrap_or(self.default_ms)
    }

    /// Starts a check of each of these followed sources that is due.
    pub(super) async fn check_due(&self, rows: &[RequestRow], now: Timestamp) -> Result<(), StoreError> {
        let rows: Vec<_> = rows.iter().filter(|row| !is_local(&row.url)).collect();
        self.plan_intervals(&rows);
        let shared = rows.iter().filter(|row| self.jobs.source_checks().members_for(row) > 1);
        let names: Vec<_> = shared.map(|row| check_key(row).text()).collect();
        let views =
            if names.is_empty() { BTreeMap::new() } else { self.jobs.source_checks().claims_of(names).await };
        for row in rows {
            let name = check_key(row).text();
            let (view, job) = (views.get(&name), self.jobs.queue().named(&name)?);
            if view.is_some_and(|view| view.claimant.is_some()) {
                continue;
            }
            let interval = self.interval_ms(&row.id);
            let last = last_check(row, job.as_ref(), interval);
            if let Some(at) =
                view.and_then(|view| checked_by_other(view, now)).filter(|at| at.ms_since(last) > 1_000)
            {
                self.jobs.source_checks().note_check(row, at)?;
                continue;
            }
            if job.as_ref().is_some_and(|job| !job.state.ended()) {
                continue;
            }
            let alone = self.jobs.source_checks().members_for(row) <= 1;
            let turn = if alone { 0 } else { turn_ms(interval, &self.feeds.me(), &name, view) };
            let is_due = next_check(row, job.as_ref(), interval).plus_ms(turn) <= now;
            if is_due && self.jobs.closed(&row.url).is_none() {
                self.jobs.source_checks().check_source(row)?;
            }
        }
        Ok(())
    }

    /// Retries the new videos of these followed sources that were withheld.
    pub(super) async fn retry_new_videos(
        &self,
        mut rows: Vec<RequestRow>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        rows.retain(|row| !is_local(&row.url));
        let new_videos = self.new_videos.clone();
        spawn_blocking(move || new_videos.lock().retry_due(&rows, now))
            .await
            .map_err(std::io::Error::other)?
    }

    /// Whether a request follows a source that has stopped working.
    pub(super) fn is_failing(&self, row: &RequestRow) -> Result<bool, StoreError> {
        let has_failed = |job: JobRow| job.state.ended() || keeps_failing(&job, self.default_ms);
        Ok(is_followed(row)
            && (self.unfinished_listing(row)?.is_some_and(has_failed) || self.failing_check(row)?.is_some()))
    }

    /// Returns the last failure of a followed source whose checks keep failing.
    pub(super) fn failing_check(&self, row: &RequestRow) -> Result<Option<Late>, StoreError> {
        let job = if is_followed(row) { self.jobs.queue().get(&check_key(row))? } else { None };
        Ok(job.filter(|job| keeps_failing(job, self.default_ms)).map(last_failure))
    }

    /// Returns the latest listing of a request, unless this node or another member has completed it.
    pub(super) fn unfinished_listing(&self, row: &RequestRow) -> Result<Option<JobRow>, StoreError> {
        let job = self.jobs.queue().get(&JobKey::List { request: row.id, n: row.listings - 1 })?;
        let is_replaced = |job: &JobRow| {
            let is_over = last_listing(row) > job.created || job.code == Some(Code::Unwanted);
            // A single video and the files of a folder show their own failures.
            job.state.ended() && row.count > 0 && (is_over || !row.is_list() || is_local(&row.url))
        };
        Ok(job.filter(|job| job.state != State::Done && !is_replaced(job)))
    }

    /// Lengthens the intervals of sources on sites with a request limit, if there are many of them.
    fn plan_intervals(&self, rows: &[&RequestRow]) {
        let mut sources: BTreeMap<String, u64> = BTreeMap::new();
        for row in rows {
            let pages = if is_arranged(&row.url) { row.count / PAGE_VIDEOS } else { 0 };
            *sources.entry(host(&row.url)).or_default() += CHECK_REQUESTS + pages;
        }
        let sites = if rows.is_empty() { Vec::new() } else { self.ingest.sites() };
        let mut longer = BTreeMap::new();
        for row in rows {
            let host = host(&row.url);
            let requests = sources.get(&host).copied().unwrap_or(CHECK_REQUESTS) * SHARE;
            let site =
                sites.iter().find(|site| host == site.site || host.ends_with(&format!(".{}", site.site)));
            let limits = [
                self.ingest.requests_per_minute(&row.url).map(|limit| (u64::from(limit), 60_000)),
                site.and_then(|site| site.requests_per_day).map(|limit| (limit, DAY_MS)),
            ];
            // Some members may be offline or have an older version.
            let members = self.jobs.source_checks().members_for(row).div_ceil(2).max(1) as u64;
            let needs =
                limits.into_iter().flatten().map(|(limit, ms)| requests * ms / limit.max(1) / members);
            let needs = needs.max().unwrap_or(0);
            if needs > self.default_ms {
                longer.insert(row.id, needs);
            }
        }
        *self.longer.lock() = longer;
    }

    /// Returns the last and the next check of a source, and why the next one is late.
    pub(super) fn checks_of(&self, row: &RequestRow) -> Result<Checks, StoreError> {
        if !is_followed(row) || is_local(&row.url) {
            return Ok(Checks::default());
        }
        let job = self.jobs.queue().get(&check_key(row))?;
        let interval = self.interval_ms(&row.id);
        let last = last_check(row, job.as_ref(), interval);
        let mut next = next_check(row, job.as_ref(), interval).min(row.next_at);
        let mut late = None;
        if interval > self.default_ms {
            let minutes = interval / 60_000;
            let reason = format!(
                "The request limit for {} allows a check of each followed source every {minutes} min.",
                host(&row.url)
            );
            late = Some(Late { code: Code::Budget, reason });
        }
        if let Some(job) = job.filter(|job| job.state != State::Done)
            && let (Some(code), Some(reason)) = (job.code, job.reason)
        {
            late = Some(Late { code, reason });
        }
        if let Some(closed) = self.jobs.closed(&row.url).filter(|closed| closed.until > next) {
            next = closed.until;
            late = Some(Late { code: closed.why.code, reason: closed.why.reason });
        }
        Ok(Checks { last: Some(last), next: Some(next), late })
    }
}

/// Whether the attempts of a check or a listing have failed for a while.
fn keeps_failing(job: &JobRow, interval_ms: u64) -> bool {
    let is_blocked = job.code == Some(Code::RateLimited);
    let has_failed = job.state != State::Done && (job.state.ended() || job.attempts > 0 || is_blocked);
    has_failed && job.updated.ms_since(job.created) >= WARN_AFTER_INTERVALS * interval_ms
}

/// A running job has no failure, so it gets a general one.
fn last_failure(job: JobRow) -> Late {
    let running = || "The node is trying again now.".to_owned();
    Late { code: job.code.unwrap_or(Code::Transient), reason: job.reason.unwrap_or_else(running) }
}

/// Time at which a member completed the last listing, or at which the current one began.
fn last_listing(row: &RequestRow) -> Timestamp {
    Timestamp(row.next_at.0.saturating_sub(row.interval_ms))
}

/// Time of the last complete listing or quick check, even if the check failed.
fn last_check(row: &RequestRow, job: Option<&JobRow>, interval_ms: u64) -> Timestamp {
    let listed = last_listing(row);
    let checked = job.map(|job| match job.state {
        // This check was added one interval after the last one.
        State::Queued | State::Running if job.attempts == 0 => {
            Timestamp(job.created.0.saturating_sub(interval_ms))
        }
        _ => job.updated,
    });
    checked.map_or(listed, |checked| checked.max(listed))
}

/// Time of the next check by the group. The next complete listing may be earlier.
fn next_check(row: &RequestRow, job: Option<&JobRow>, interval_ms: u64) -> Timestamp {
    match job {
        Some(job) if job.state == State::Waiting => job.not_before,
        // The source may be gone for good, so the pause grows with the time for which it has failed.
        Some(job) if job.state.ended() && job.state != State::Done => job
            .updated
            .plus_ms(job.updated.ms_since(job.created).min(MAX_FAILING_INTERVAL_MS).max(interval_ms)),
        _ => last_check(row, job, interval_ms).plus_ms(interval_ms),
    }
}

/// Time at which another member began a check that it has finished. After a failure, members do not rely on each other.
fn checked_by_other(view: &JobView, now: Timestamp) -> Option<Timestamp> {
    let checked = view.since_ms > 0 && view.failures.is_empty() && view.place != "mine";
    checked.then(|| Timestamp(now.0.saturating_sub(view.since_ms)))
}

/// Time that this node leaves to other members before it checks a source. The members start at different times.
fn turn_ms(interval_ms: u64, me: &NodeId, name: &str, view: Option<&JobView>) -> u64 {
    if view.is_some_and(|view| view.next == Some(*me)) {
        return 0;
    }
    interval_ms / 20 + rank::lot(me, Subject::named(name)) % (interval_ms / 10).max(1)
}

fn host(url: &str) -> String {
    let host = Url::parse(url).ok().and_then(|url| url.host_str().map(str::to_lowercase));
    host.map(|host| host.trim_start_matches("www.").to_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use horahora_ledger::apply::requests::schedule_next_listing;
    use horahora_protocol::{Codec, NodeKey, request::Options};

    use super::*;

    const NOW: Timestamp = Timestamp(1_800_000_000_000);

    fn row() -> RequestRow {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let mut row =
            RequestRow::new(id, "https://example.org/tag", Timestamp(1), id, by, Options::default());
        schedule_next_listing(&mut row, NOW, true);
        row
    }

    fn job(row: &RequestRow, state: State, updated: Timestamp) -> JobRow {
        let job = JobRow::queued(check_key(row), None, row.url.clone(), String::new(), updated);
        JobRow { state, ..job }
    }

    #[test]
    fn a_source_is_checked_often_but_less_often_the_longer_it_fails() {
        let row = row();
        assert!(matches!(check_key(&row), JobKey::List { n: 1, .. }));
        let last = |job: Option<&JobRow>| last_check(&row, job, DEFAULT_MS);
        assert_eq!((last(None), next_check(&row, None, DEFAULT_MS)), (NOW, NOW.plus_ms(DEFAULT_MS)));
        let later = NOW.plus_ms(3_600_000);
        let done = job(&row, State::Done, later);
        assert_eq!(next_check(&row, Some(&done), DEFAULT_MS), later.plus_ms(DEFAULT_MS));
        let gone = job(&row, State::Gone, later);
        let queued = job(&row, State::Queued, later);
        assert_eq!(last(Some(&queued)).plus_ms(DEFAULT_MS), later);
        assert_eq!(next_check(&row, Some(&gone), DEFAULT_MS), later.plus_ms(DEFAULT_MS));
        let still_gone = JobRow { created: NOW, ..gone.clone() };
        assert_eq!(next_check(&row, Some(&still_gone), DEFAULT_MS), later.plus_ms(3_600_000));
        assert!(keeps_failing(&still_gone, DEFAULT_MS) && !keeps_failing(&gone, DEFAULT_MS));
        let waits = JobRow { not_before: later.plus_ms(5), ..job(&row, State::Waiting, later) };
        assert_eq!(next_check(&row, Some(&waits), DEFAULT_MS), later.plus_ms(5));
    }

    #[test]
    fn the_best_member_checks_first_and_the_others_later_at_different_times() {
        let [one, two] = [1, 2].map(|secret| NodeKey::from_secret(&[secret; 32]).node_id());
        let view = JobView {
            group: row().id,
            job: "list/x/1".to_owned(),
            place: "open",
            claimant: None,
            epoch: 0,
            progress: 0.0,
            since_ms: 5_000,
            witnessed: false,
            next: Some(one),
            failures: Vec::new(),
        };
        let turn = |me: &NodeId| turn_ms(DEFAULT_MS, me, &view.job, Some(&view));
        assert_eq!(turn(&one), 0);
        assert!((DEFAULT_MS / 20..DEFAULT_MS / 20 + DEFAULT_MS / 10).contains(&turn(&two)));
        assert_ne!(turn_ms(DEFAULT_MS, &one, &view.job, None), turn_ms(DEFAULT_MS, &two, &view.job, None));
        assert_eq!(checked_by_other(&view, NOW), Some(Timestamp(NOW.0 - 5_000)));
        let failed = JobView { failures: vec![(two, "geo".to_owned(), String::new())], ..view };
        assert_eq!(checked_by_other(&failed, NOW), None);
    }
}
