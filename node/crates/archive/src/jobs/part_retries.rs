//! Reports the parts that a capture of this node lacks, and schedules the attempts to get them.
//!
//! An attempt is a `look` job that leaves out the parts which the capture has.

use std::sync::Arc;

use horahora_ledger::missing_parts::{self, ANNOUNCED_LENGTH, TOO_SHORT, is_too_short};
use horahora_protocol::{
    Cid, Timestamp, VideoId,
    entry::Body,
    group::GroupId,
    missing::{MAX_PARTS, MissingPart, MissingParts},
};
use horahora_storage::{
    db::{Batch, StoreError, Table},
    tables::{Failure, JOBS, JobKey, JobRow, State, VideoRow},
};
use horahora_system::clock;

use super::{Deps, local_io, rows::job_for};

/// The creation time of a video's `look` job, if that job is such an attempt.
const PART_RETRIES: Table<Timestamp> = Table::named("part_retries");
const FIRST_DELAY_MS: u64 = 10 * 60_000;
const MAX_DELAY_MS: u64 = 24 * 3_600_000;
/// After this time, only the regular checks for changes try again.
const RETRY_PERIOD_MS: u64 = 7 * MAX_DELAY_MS;
/// Codes of failures that waiting does not cure.
const LASTING: [&str; 6] = ["login", "gone", "geo", "too_large", TOO_SHORT, ANNOUNCED_LENGTH];
/// The ages of a short download at which it is repeated before its regular checks. Each attempt fetches the whole video.
const SHORT_RETRIES_MS: [u64; 2] = [3_600_000, 6 * 3_600_000];

/// The missing parts of this node's captures.
#[derive(Debug)]
pub(super) struct PartRetries {
    deps: Arc<Deps>,
}

impl PartRetries {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    pub(super) fn missing(&self, capture: &Cid) -> Result<Vec<MissingPart>, Failure> {
        Ok(self.entry(capture)?.map_or_else(Vec::new, |entry| entry.parts))
    }

    /// Publishes the parts that a capture lacks now, if they or the codes of their failures have changed.
    pub(super) async fn report(&self, capture: Cid, found: &[MissingPart]) -> Result<(), Failure> {
        let mut parts: Vec<MissingPart> = Vec::new();
        for part in found {
            if parts.len() < MAX_PARTS && !parts.iter().any(|known| known.is_same_part(part)) {
                parts.push(part.clone());
            }
        }
        let (since, before) =
            self.entry(&capture)?.map(|entry| (entry.since, entry.parts)).unwrap_or_default();
        let earlier = |part: &MissingPart| before.iter().find(|known| known.is_same_part(part));
        if parts.len() == before.len()
            && parts.iter().all(|part| earlier(part).is_some_and(|known| known.code == part.code))
        {
            return Ok(());
        }
        let since = if parts.iter().all(|part| earlier(part).is_some()) { since } else { clock::now() };
        let (entry, me) = (MissingParts { v: 1, capture, since, parts }, self.deps.me());
        let groups = self.deps.feeds.places(self.deps.catalogue.captures.groups_of(&capture)?, false).await;
        let publish = self.deps.feeds.publish(&groups, Body::MissingParts(entry.clone()), |_, batch| {
            missing_parts::apply(&me, &entry, batch);
        });
        publish.await.map(|_| ()).map_err(local_io)
    }

    /// Repeats the latest entry about a capture in groups that get the capture now.
    pub(super) async fn share(&self, capture: &Cid, groups: &[GroupId]) -> Result<(), Failure> {
        let Some(entry) = self.entry(capture)? else { return Ok(()) };
        self.deps
            .feeds
            .publish(groups, Body::MissingParts(entry), |_, _| ())
            .await
            .map(|_| ())
            .map_err(local_io)
    }

    /// Creates the job for the next attempt, if one is due. `current` is the job that made the last one.
    pub(super) fn schedule(&self, video: &VideoRow, capture: &Cid, current: &JobRow) -> Result<(), Failure> {
        let now = clock::now();
        let Some(at) = self.entry(capture)?.and_then(|entry| next_attempt(&entry, now)) else {
            return Ok(());
        };
        let _changing = self.deps.store.changing();
        let key = JobKey::Look { video: video.id.clone() };
        let known: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
        if known.as_ref().is_some_and(|known| !known.state.ended() && known.created != current.created) {
            return Ok(());
        }
        // A job with the same creation time would count as the current one.
        let created = now.max(current.created.plus_ms(1));
        let mut job = job_for(key, video, created);
        if at > now {
            (job.state, job.not_before) = (State::Waiting, at);
            job.reason = Some("Parts of the video are still missing.".to_owned());
        }
        let mut batch = Batch::default();
        batch.put(&PART_RETRIES, video.id.as_str().as_bytes(), &job.created);
        job.put(&mut batch);
        self.deps.store.write(batch).map_err(local_io)
    }

    /// Whether a check downloads a short capture again. The first attempts for other parts do not.
    pub(super) fn wants_download(&self, capture: &Cid, is_retry: bool) -> Result<bool, Failure> {
        let entry = self.entry(capture)?.filter(|entry| entry.parts.iter().any(is_too_short));
        Ok(entry.is_some_and(|entry| !is_retry || clock::now().ms_since(entry.since) >= SHORT_RETRIES_MS[0]))
    }

    /// Whether a `look` job is only for the missing parts.
    pub(super) fn is_retry(&self, video: &VideoId, job: &JobRow) -> Result<bool, StoreError> {
        Ok(self.deps.store.get(&PART_RETRIES, video.as_str().as_bytes())? == Some(job.created))
    }

    fn entry(&self, capture: &Cid) -> Result<Option<MissingParts>, Failure> {
        missing_parts::of_capture(&self.deps.store, capture, &self.deps.me()).map_err(local_io)
    }
}

/// Makes the `look` job of a video a full check.
pub(super) fn unmark_retry(video: &VideoId, batch: &mut Batch) {
    batch.remove(&PART_RETRIES, video.as_str().as_bytes());
}

/// The time of the next attempt. The delay is the time for which the parts have been missing, so it doubles.
fn next_attempt(entry: &MissingParts, now: Timestamp) -> Option<Timestamp> {
    let age = now.ms_since(entry.since);
    let is_curable = |part: &MissingPart| part.code.as_deref().is_some_and(|code| !LASTING.contains(&code));
    if age < FIRST_DELAY_MS && entry.parts.iter().any(|part| part.code.is_none()) {
        return Some(now);
    }
    let is_due =
        age < RETRY_PERIOD_MS && entry.parts.iter().any(|part| part.code.is_none() || is_curable(part));
    let of_length = SHORT_RETRIES_MS.into_iter().find(|at| *at > age && entry.parts.iter().any(is_too_short));
    let of_parts = is_due.then(|| now.plus_ms(age.clamp(FIRST_DELAY_MS, MAX_DELAY_MS)));
    of_parts.into_iter().chain(of_length.map(|at| entry.since.plus_ms(at))).min()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{codec, missing::Part};

    use super::*;

    fn missing(code: Option<&str>) -> MissingParts {
        let part = MissingPart {
            part: Part::Comments,
            language: None,
            code: code.map(str::to_owned),
            details: String::new(),
        };
        MissingParts { v: 1, capture: codec::block(&"capture").0, since: Timestamp(0), parts: vec![part] }
    }

    #[test]
    fn delays_double_up_to_a_day_and_end_after_a_week() {
        let entry = missing(Some("rate_limited"));
        let times = std::iter::successors(next_attempt(&entry, Timestamp(0)), |at| next_attempt(&entry, *at));
        let minutes: Vec<_> = times.map(|at| at.0 / 60_000).collect();
        assert_eq!(minutes[..10], [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 4000]);
        assert_eq!(minutes.last(), Some(&11_200));
    }

    #[test]
    fn a_short_download_is_repeated_twice_before_its_regular_checks() {
        let entry = missing(Some(TOO_SHORT));
        let times = std::iter::successors(next_attempt(&entry, Timestamp(0)), |at| next_attempt(&entry, *at));
        assert_eq!(Vec::from_iter(times.map(|at| at.0)), SHORT_RETRIES_MS);
    }

    #[test]
    fn untried_parts_follow_at_once_and_lasting_failures_wait_for_the_next_check() {
        assert_eq!(next_attempt(&missing(None), Timestamp(5)), Some(Timestamp(5)));
        assert_eq!(next_attempt(&missing(Some("login")), Timestamp(5)), None);
    }
}
