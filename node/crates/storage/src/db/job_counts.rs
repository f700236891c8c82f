//! The number of open jobs in each state. They are counted when somebody first asks, and each later write adjusts the numbers.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use sled::Tree;

use super::{Batch, Store, StoreError, blocking_wait, if_readable, index_of};
use crate::tables::{JOBS, JobRow, Lane, OPEN_JOBS, State};

const TABLE: usize = index_of("jobs");
/// Jobs per database read.
const PAGE: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct JobCounts(Mutex<Option<BTreeMap<State, u64>>>);

impl JobCounts {
    /// Counts a batch that is about to be written. No other batch may be written in between.
    pub(super) fn note(&self, trees: &[Tree], batch: &Batch) -> sled::Result<()> {
        let mut counts = self.0.lock();
        let Some(counts) = counts.as_mut() else { return Ok(()) };
        for ((_, key), job) in batch.0.range((TABLE, Vec::new())..(TABLE + 1, Vec::new())) {
            if let Some(state) = trees[TABLE].get(key)?.as_deref().and_then(open_state) {
                counts.entry(state).and_modify(|count| *count = count.saturating_sub(1));
            }
            if let Some(state) = job.as_deref().and_then(open_state) {
                *counts.entry(state).or_default() += 1;
            }
        }
        Ok(())
    }
}

impl Store {
    /// The number of open jobs in each state. Writers wait during the first call.
    pub fn count_open_jobs(&self) -> Result<BTreeMap<State, u64>, StoreError> {
        let known = self.job_counts.0.lock().clone();
        known.map_or_else(|| blocking_wait(|| self.begin_job_counts()), Ok)
    }

    fn begin_job_counts(&self) -> Result<BTreeMap<State, u64>, StoreError> {
        let _quiet = self.quiet.write();
        let mut counts = BTreeMap::<State, u64>::new();
        for lane in Lane::ALL {
            let prefix = lane.prefix();
            for page in self.pages(&OPEN_JOBS, &prefix, PAGE) {
                for (_, key) in page? {
                    let state = match lane {
                        // All jobs of a backlog have the same state, so their rows are not needed.
                        Lane::Download => Some(State::Queued),
                        _ if lane.is_backlog() => Some(State::Waiting),
                        _ => if_readable(self.get(&JOBS, key.text().as_bytes()))?.map(|job| job.state),
                    };
                    if let Some(state) = state {
                        *counts.entry(state).or_default() += 1;
                    }
                }
            }
        }
        *self.job_counts.0.lock() = Some(counts.clone());
        Ok(counts)
    }
}

fn open_state(job: &[u8]) -> Option<State> {
    let job: JobRow = serde_ipld_dagcbor::from_slice(job).ok()?;
    (!job.state.ended()).then_some(job.state)
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Timestamp, VideoId};

    use super::*;
    use crate::tables::JobKey;

    #[test]
    fn the_numbers_follow_each_write() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let put = |name: &str, state: State| {
            let key = JobKey::Capture { video: VideoId::new("example", name).unwrap() };
            let job =
                JobRow { state, ..JobRow::queued(key, None, String::new(), String::new(), Timestamp(1)) };
            store.put(&JOBS, job.key.text().as_bytes(), &job).unwrap();
        };
        let counts = || {
            let counts = store.count_open_jobs().unwrap();
            [State::Queued, State::Running, State::Waiting]
                .map(|state| counts.get(&state).copied().unwrap_or(0))
        };
        put("a", State::Queued);
        put("b", State::Running);
        assert_eq!(counts(), [1, 1, 0]);
        put("a", State::Waiting);
        put("b", State::Done);
        put("c", State::Waiting);
        assert_eq!(counts(), [0, 0, 2]);
        store.remove(&JOBS, b"capture/example:a").unwrap();
        assert_eq!(counts(), [0, 0, 1]);
    }
}
