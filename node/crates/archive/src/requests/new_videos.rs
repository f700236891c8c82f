//! Retries new videos of followed sources that were not available at first. Creators often open a video to members first, and
//! sites list videos before they have processed them.

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{Cid, Timestamp, step_limit::StepLimit};
use horahora_storage::{
    db::{Changes, Store, StoreError, if_readable},
    tables::{Code, JOBS, JobKey, JobRow, RequestRow, VIDEOS},
};
use horahora_system::clock::DAY_MS;

use crate::jobs::Jobs;

/// Time for which a video counts as new. After that, complete listings retry it once a month.
const NEW_MS: u64 = 30 * DAY_MS;
/// Shortest and longest pause between two attempts, in usual intervals between checks: 1 hour and 12 hours.
const PAUSE_INTERVALS: (u64, u64) = (5, 60);
/// The start of the names of all capture jobs.
const CAPTURE: &[u8] = b"capture/";
/// Jobs per database read.
const PAGE: StepLimit = StepLimit::new("jobs searched for new videos", 1_000, 1..=4);

/// Knows the young jobs whose videos were withheld. It reads all jobs once, and then only those that change.
#[derive(Debug)]
pub(super) struct NewVideos {
    store: Store,
    jobs: Jobs,
    interval_ms: u64,
    changes: Changes,
    /// The names of those jobs. `None` until a source is followed.
    withheld: Option<BTreeSet<Vec<u8>>>,
    searched_at: Timestamp,
}

impl NewVideos {
    /// `interval_ms` is the usual time between two checks.
    pub(super) fn new(store: Store, jobs: Jobs, interval_ms: u64) -> Self {
        let changes = store.follow(&[JOBS.name()]);
        Self { store, jobs, interval_ms, changes, withheld: None, searched_at: Timestamp::default() }
    }

    /// Retries the new videos of these followed sources whose pause is over.
    pub(super) fn retry_due(&mut self, rows: &[RequestRow], now: Timestamp) -> Result<(), StoreError> {
        let changed = self.changes.take();
        // After an error, all jobs are read again.
        let mut withheld = match self.withheld.take() {
            Some(withheld) => withheld,
            None if rows.is_empty() => return Ok(()),
            None => self.read_all()?,
        };
        for key in changed {
            self.note(&key[1..], &mut withheld)?;
        }
        if now.0.abs_diff(self.searched_at.0) >= self.interval_ms && !withheld.is_empty() {
            self.searched_at = now;
            let starts = self.starts(rows)?;
            for name in withheld.clone() {
                let job = if_readable(self.store.get(&JOBS, &name))?;
                if let Some(job) = job.filter(|job| now.ms_since(job.updated) < NEW_MS) {
                    self.retry_if_new(&job, &starts, now)?;
                } else {
                    withheld.remove(&name);
                }
            }
        }
        self.withheld = Some(withheld);
        Ok(())
    }

    fn read_all(&self) -> Result<BTreeSet<Vec<u8>>, StoreError> {
        let (mut withheld, mut after) = (BTreeSet::new(), CAPTURE.to_vec());
        loop {
            let names = self.store.keys(&JOBS, Some(&after), PAGE.get())?;
            names.iter().try_for_each(|name| self.note(name, &mut withheld))?;
            let Some(last) = names.last().filter(|name| name.starts_with(CAPTURE)) else {
                return Ok(withheld);
            };
            after.clone_from(last);
        }
    }

    fn note(&self, name: &[u8], withheld: &mut BTreeSet<Vec<u8>>) -> Result<(), StoreError> {
        if name.starts_with(CAPTURE)
            && if_readable(self.store.get(&JOBS, name))?.as_ref().is_some_and(is_withheld)
        {
            withheld.insert(name.to_vec());
        } else {
            withheld.remove(name);
        }
        Ok(())
    }

    fn starts(&self, rows: &[RequestRow]) -> Result<BTreeMap<Cid, Start>, StoreError> {
        let start = |row: &RequestRow| {
            let first_listing = self.jobs.queue().get(&JobKey::List { request: row.id, n: 0 })?;
            let listed_at = first_listing.map_or(row.at, |job| job.updated);
            Ok((row.id, Start { listed_at, backlog_at: row.backlog_at }))
        };
        rows.iter().map(start).collect()
    }

    fn retry_if_new(
        &self,
        job: &JobRow,
        starts: &BTreeMap<Cid, Start>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let Some(id) = job.video.as_ref().filter(|_| is_due(job, self.interval_ms, now)) else {
            return Ok(());
        };
        let Some(video) = if_readable(self.store.get(&VIDEOS, id.as_str().as_bytes()))? else {
            return Ok(());
        };
        let is_recent = video.published_at.is_some_and(|at| now.ms_since(at) < NEW_MS);
        let mut starts = video.requests.iter().filter_map(|request| starts.get(request));
        let is_new =
            starts.any(|start| is_recent || start.precedes(job.created, video.published_at.is_some()));
        // A retry would end the pause of the site.
        if is_new && video.manifest.is_none() && self.jobs.closed(&job.url).is_none() {
            self.jobs.queue().retry(&job.key)?;
        }
        Ok(())
    }
}

/// The times at which this node got the older videos of a source.
#[derive(Debug)]
struct Start {
    /// The end of the first listing.
    listed_at: Timestamp,
    backlog_at: Option<Timestamp>,
}

impl Start {
    /// Whether a video was found after the older ones. Wider options and a late join bring those after the first listing too. A
    /// video without a date gets the benefit of the doubt, because a later listing must not end its retries.
    fn precedes(&self, found_at: Timestamp, has_date: bool) -> bool {
        found_at > self.listed_at && (!has_date || self.backlog_at.is_none_or(|at| found_at > at))
    }
}

/// Whether a job ended in its first month because its site withheld the video.
fn is_withheld(job: &JobRow) -> bool {
    let is_refused = matches!(
        job.code,
        Some(Code::Gone | Code::Login | Code::Geo | Code::Forbidden | Code::Refused | Code::NotYet)
    );
    job.state.ended() && is_refused && job.updated.ms_since(job.created) < NEW_MS
}

/// Whether the job of a withheld video has paused for a quarter of its age.
fn is_due(job: &JobRow, interval_ms: u64, now: Timestamp) -> bool {
    let (shortest, longest) = PAUSE_INTERVALS;
    let pause_ms =
        (job.updated.ms_since(job.created) / 4).clamp(shortest * interval_ms, longest * interval_ms);
    is_withheld(job) && now.ms_since(job.updated) >= pause_ms
}

#[cfg(test)]
mod tests {
    use horahora_storage::tables::State;

    use super::*;

    #[test]
    fn old_videos_from_a_later_listing_of_the_whole_source_are_not_new() {
        let start = Start { listed_at: Timestamp(10), backlog_at: Some(Timestamp(20)) };
        let is_new = |has_date| [5, 15, 25].map(|found_at| start.precedes(Timestamp(found_at), has_date));
        assert_eq!([is_new(true), is_new(false)], [[false, false, true], [false, true, true]]);
    }

    #[test]
    fn a_withheld_video_is_retried_within_hours_for_a_month() {
        const HOUR_MS: u64 = 3_600_000;
        let key = JobKey::Capture { video: "youtube:abcdefghijk".parse().unwrap() };
        let queued = JobRow::queued(key, None, String::new(), String::new(), Timestamp(0));
        let mut job = JobRow { state: State::NeedsOperator, code: Some(Code::Login), ..queued };
        let mut hours = vec![0];
        for hour in 1..60 * 24 {
            if is_due(&job, HOUR_MS / 5, Timestamp(hour * HOUR_MS)) {
                job.updated = Timestamp(hour * HOUR_MS);
                hours.push(hour);
            }
        }
        assert_eq!(hours[..7], [0, 1, 2, 3, 4, 5, 7]);
        assert_eq!(hours.windows(2).map(|pair| pair[1] - pair[0]).max(), Some(12));
        assert_eq!(hours.last().unwrap() / 24, 30);
    }
}
