//! Finds work that could proceed and does not. It is a task of its own and judges by results, so it also notices a worker that
//! has stopped.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use horahora_ledger::{apply::requests::is_local, catalogue::Totals};
use horahora_plan::Transfer;
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::StoreError,
    tables::{Code, JobKey, JobRow, Lane, State},
};
use horahora_system::{clock, tasks::spawn_blocking};
use tokio::time::sleep;

use super::Parts;

/// Minimum time between two inspections.
const INTERVAL_MS: u64 = 20_000;
/// Minimum pause as a multiple of the duration of the last inspection.
const PAUSE_FACTOR: u64 = 200;
/// Number of jobs that are inspected. They are the running and the next ones, so any progress shows among them.
const MAX_JOBS: usize = 500;
/// Time without new data after which waiting copies are stalled. The largest blobs take less on a slow connection.
const COPY_PATIENCE_MS: u64 = 10 * 60_000;
/// Time without progress after which other jobs are stalled. Some steps of a long video report none.
const JOB_PATIENCE_MS: u64 = 60 * 60_000;

/// Work that could proceed and does not.
#[derive(Debug, Clone, Copy, Default)]
pub struct Stalled {
    /// Number of videos that this node must store and could fetch.
    pub copies: usize,
    /// Number of other jobs.
    pub jobs: usize,
}

/// The facts of one inspection.
#[derive(Debug, Default)]
struct Inspection {
    /// Missing copies without an obstacle, and whether their attempts keep failing.
    copies: Vec<(VideoId, bool)>,
    stored: Totals,
    /// Size of the encrypted copies of other nodes, for which other copies wait.
    encrypted_bytes: u64,
    /// Names of the other jobs that depend on this node alone, with their progress.
    jobs: Vec<(String, Option<(f64, String)>)>,
}

/// The last facts, each with the time since which it is unchanged.
#[derive(Debug, Default)]
struct Watchdog {
    last: Inspection,
    copies_since: BTreeMap<VideoId, Timestamp>,
    stored_since: Timestamp,
    jobs_since: Timestamp,
}

/// Keeps [`super::Planner::stalled`] current.
pub(super) async fn run(parts: Arc<Parts>) {
    let mut watchdog = Watchdog::default();
    let mut pause_ms = INTERVAL_MS;
    loop {
        sleep(Duration::from_millis(pause_ms)).await;
        let inspected = Arc::clone(&parts);
        let begun = clock::steady();
        match spawn_blocking(move || inspect(&inspected)).await {
            Ok(Ok(inspection)) => *parts.stalled.lock() = watchdog.judge(inspection, begun),
            Ok(Err(error)) => tracing::error!("could not check for stalled work: {error}"),
            Err(_) => {}
        }
        pause_ms = (clock::steady().ms_since(begun) * PAUSE_FACTOR).clamp(INTERVAL_MS, COPY_PATIENCE_MS);
    }
}

impl Watchdog {
    fn judge(&mut self, inspection: Inspection, now: Timestamp) -> Stalled {
        if (inspection.stored, inspection.encrypted_bytes) != (self.last.stored, self.last.encrypted_bytes) {
            self.stored_since = now;
        }
        if inspection.jobs != self.last.jobs {
            self.jobs_since = now;
        }
        let (before, mut stalled) = (std::mem::take(&mut self.copies_since), Stalled::default());
        for (video, keeps_failing) in &inspection.copies {
            let since = before.get(video).copied().unwrap_or(now);
            // A source that has just returned gets the time for another attempt.
            if (*keeps_failing && since < now)
                || now.ms_since(since.max(self.stored_since)) >= COPY_PATIENCE_MS
            {
                stalled.copies += 1;
            }
            self.copies_since.insert(video.clone(), since);
        }
        if now.ms_since(self.jobs_since) >= JOB_PATIENCE_MS {
            stalled.jobs = inspection.jobs.len();
        }
        self.last = inspection;
        stalled
    }
}

fn inspect(parts: &Parts) -> Result<Inspection, StoreError> {
    let deps = &parts.deps;
    let encrypted_bytes = deps.catalogue.budgets.encrypted().groups.values().sum();
    let mut inspection =
        Inspection { stored: deps.catalogue.holdings.totals(), encrypted_bytes, ..Inspection::default() };
    if deps.quiet_hours.now().is_some() {
        return Ok(inspection);
    }
    for job in deps.jobs.queue().open_jobs(has_own_jobs, MAX_JOBS)?.into_iter().filter(depends_on_this_node) {
        let name = job.key.text();
        let progress = deps.catalogue.events.of(&name).map(|now| (now.fraction, now.step.to_string()));
        inspection.jobs.push((name, progress));
    }
    for (video, entry, fetch) in parts.agenda.lock().fetches() {
        if let Transfer::Due | Transfer::Queued | Transfer::Running | Transfer::Failed = fetch.transfer {
            inspection.copies.push((video.clone(), entry.keeps_failing));
        }
    }
    Ok(inspection)
}

/// Whether the jobs of a queue can depend on this node alone before they run.
fn has_own_jobs(lane: Lane) -> bool {
    matches!(lane, Lane::Folder | Lane::Import | Lane::Extras | Lane::Package | Lane::Encode | Lane::Repair)
}

/// Queued jobs of other kinds may wait for their site, or for another member.
fn depends_on_this_node(job: &JobRow) -> bool {
    match (&job.key, job.state) {
        (JobKey::Keep { .. }, _) => false,
        (JobKey::List { .. } | JobKey::Capture { .. }, State::Queued) => is_local(&job.url),
        (JobKey::Rendition { .. }, State::Queued) => job.key.shared().is_none(),
        (_, state) => state == State::Running,
    }
}

/// One interrupted transfer is normal, but an error of the disk is not.
pub(super) fn keeps_failing(job: &JobRow) -> bool {
    job.code == Some(Code::LocalIo)
        || matches!(
            (job.state, job.attempts),
            (State::Failed | State::NeedsOperator, _) | (State::Waiting, 2..)
        )
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Cid, Codec};

    use super::*;

    fn video() -> VideoId {
        VideoId::new("example", "a").unwrap()
    }

    fn job(key: &JobKey, url: &str, state: State) -> JobRow {
        JobRow { state, ..JobRow::queued(key.clone(), None, url.to_owned(), String::new(), Timestamp(0)) }
    }

    #[test]
    fn a_copy_is_stalled_if_it_keeps_failing_or_no_data_arrives() {
        let mut watchdog = Watchdog::default();
        for (minute, keeps_failing, bytes, expected) in [
            (100, Some(false), 0, 0),
            (109, Some(false), 0, 0),
            (110, Some(false), 0, 1),
            (111, Some(false), 1, 0),
            (121, Some(false), 1, 1),
            (122, None, 1, 0),
            (600, Some(true), 1, 0),
            (601, Some(true), 2, 1),
        ] {
            let copies = Vec::from_iter(keeps_failing.map(|fails| (video(), fails)));
            let inspection =
                Inspection { copies, stored: Totals { bytes, ..Totals::default() }, ..Inspection::default() };
            assert_eq!(watchdog.judge(inspection, Timestamp(minute * 60_000)).copies, expected, "{minute}");
        }
    }

    #[test]
    fn jobs_are_stalled_after_an_hour_without_progress() {
        let mut watchdog = Watchdog::default();
        for (minute, fraction, expected) in [(100, 0.1, 0), (159, 0.1, 0), (160, 0.1, 1), (161, 0.2, 0)] {
            let jobs = vec![("capture/a".to_owned(), Some((fraction, String::new())))];
            let inspection = Inspection { jobs, ..Inspection::default() };
            assert_eq!(watchdog.judge(inspection, Timestamp(minute * 60_000)).jobs, expected, "{minute}");
        }
    }

    #[test]
    fn jobs_that_may_wait_for_others_are_not_watched() {
        let rendition =
            |rung: &str| JobKey::Rendition { capture: Cid::of(Codec::DagCbor, b""), rung: rung.to_owned() };
        for (key, url, expected) in [
            (JobKey::Capture { video: video() }, "file:///a", [true, true, false]),
            (JobKey::Capture { video: video() }, "https://example.org", [false, true, false]),
            (rendition("v480"), "file:///a", [false, true, false]),
            (rendition("extras"), "https://example.org", [true, true, false]),
            (JobKey::Keep { video: video() }, "file:///a", [false; 3]),
        ] {
            let states = [State::Queued, State::Running, State::Waiting];
            assert_eq!(states.map(|state| depends_on_this_node(&job(&key, url, state))), expected, "{key:?}");
        }
    }

    #[test]
    fn one_failed_attempt_is_no_stall() {
        for (state, attempts, expected) in [
            (State::Waiting, 1, false),
            (State::Waiting, 2, true),
            (State::Running, 2, false),
            (State::Failed, 0, true),
            (State::NeedsOperator, 0, true),
        ] {
            let job = JobRow { attempts, ..job(&JobKey::Keep { video: video() }, "", state) };
            assert_eq!(keeps_failing(&job), expected, "{job:?}");
            assert!(keeps_failing(&JobRow { code: Some(Code::LocalIo), ..job }));
        }
    }
}
