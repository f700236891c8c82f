//! Selects the jobs that the claims task reads: each job once, and again when a row changes that decides about it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};

use horahora_ledger::apply::requests::{list_job, options_of, videos_of};
use horahora_protocol::{Cid, NodeId, group::GroupId, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::{
    db::{Changes, Store, StoreError, if_readable},
    tables::{JOBS, JobKey, Lane, OPEN_JOBS, REQUESTS, RequestRow},
};

/// The tables that decide whether a job can start, for which groups, and how soon.
const TABLES: [&str; 6] = ["jobs", "videos", "recoveries", "verdicts", "captures", "requests"];
/// Length of a group's ID in the key of a verdict.
const GROUP_BYTES: usize = 36;
/// Number of jobs between which the task answers other members.
const STEP: StepLimit = StepLimit::new("claims step", 1_000, 1..=5);
/// Number of jobs that are read in turn without a change of their own.
const TURN: StepLimit = StepLimit::new("claims turn", 100, 1..=5);

/// The names of the jobs that are still to be read.
pub(super) struct ChangedJobs {
    store: Store,
    me: NodeId,
    changes: Changes,
    names: BTreeSet<String>,
    /// By the key of their request, whose row also changes with each page of a listing.
    demands: BTreeMap<Vec<u8>, Demand>,
    /// The key of the open job that was last read in turn. Empty before the first.
    position: Vec<u8>,
    /// Whether all jobs after `position` must be read now.
    is_passing: bool,
    /// The jobs whose start depends on something that no row shows, and the one that was read last.
    polled: BTreeSet<String>,
    last_polled: String,
    /// The jobs that are read again once this node has the entries of their group.
    postponed: BTreeMap<GroupId, BTreeSet<String>>,
}

/// The properties of a request that concern the claims of its jobs.
#[derive(PartialEq, Eq)]
struct Demand {
    status: RequestStatus,
    weight: u32,
    is_own: bool,
    group: Option<GroupId>,
}

impl ChangedJobs {
    /// Begins with a pass over all jobs.
    pub(super) fn follow(store: &Store, me: NodeId) -> Self {
        Self {
            store: store.clone(),
            me,
            changes: store.follow(&TABLES),
            names: BTreeSet::new(),
            demands: BTreeMap::new(),
            position: Vec::new(),
            is_passing: true,
            polled: BTreeSet::new(),
            last_polled: String::new(),
            postponed: BTreeMap::new(),
        }
    }

    /// Reads all jobs again that can start, because something has changed for many of them.
    pub(super) fn request_pass(&mut self) {
        self.position.clear();
        self.is_passing = true;
    }

    /// Sets whether a job is read regularly.
    pub(super) fn set_polled(&mut self, name: String, is_polled: bool) {
        if is_polled {
            self.polled.insert(name);
        } else {
            self.polled.remove(&name);
        }
    }

    /// Reads a job again after [`Self::resume`], unless a change has it read earlier.
    pub(super) fn postpone(&mut self, group: GroupId, name: String) {
        self.postponed.entry(group).or_default().insert(name);
    }

    pub(super) fn has_postponed(&self) -> bool {
        !self.postponed.is_empty()
    }

    /// Reads the postponed jobs of the groups that are ready.
    pub(super) fn resume(&mut self, is_ready: impl Fn(&GroupId) -> bool) {
        for (_, mut names) in self.postponed.extract_if(.., |group, _| is_ready(group)) {
            self.names.append(&mut names);
        }
    }

    /// Whether the next step should follow at once.
    pub(super) fn has_more(&self) -> bool {
        self.is_passing || !self.names.is_empty()
    }

    /// Returns the jobs of the next step. While the node `is_active`, a few further jobs take their turn, because priorities also
    /// change with time.
    pub(super) fn take(&mut self, is_active: bool) -> Result<BTreeSet<String>, StoreError> {
        for key in self.changes.take() {
            self.note(&key)?;
        }
        let mut names: BTreeSet<_> = std::iter::from_fn(|| self.names.pop_first()).take(STEP.get()).collect();
        if self.is_passing && self.position.is_empty() {
            let requests = self.store.readable(&REQUESTS)?.into_iter();
            self.demands = requests.map(|(key, row)| (key, self.demand(&row))).collect();
        }
        if self.is_passing || is_active {
            names.extend(self.next_open(if self.is_passing { STEP.get() } else { TURN.get() })?);
        }
        let later = self.polled.range::<str, _>((Excluded(self.last_polled.as_str()), Unbounded));
        let polled: Vec<_> =
            later.chain(&self.polled).take(TURN.get().min(self.polled.len())).cloned().collect();
        self.last_polled = polled.last().cloned().unwrap_or_default();
        names.extend(polled);
        for postponed in self.postponed.values_mut() {
            for name in &names {
                postponed.remove(name);
            }
        }
        Ok(names)
    }

    fn note(&mut self, key: &[u8]) -> Result<(), StoreError> {
        let Some((table, key)) = key.split_first() else { return Ok(()) };
        let download = |video: &[u8]| format!("capture/{}", String::from_utf8_lossy(video));
        match TABLES[usize::from(*table)] {
            "jobs" if key.starts_with(b"keep/") || key.starts_with(b"look/") => {}
            "jobs" => _ = self.names.insert(String::from_utf8_lossy(key).into_owned()),
            // The other verdicts change the rows of the jobs that they release.
            "verdicts" => {
                let video = key.get(GROUP_BYTES..).and_then(|subject| subject.strip_prefix(&[0]));
                self.names.extend(video.map(download));
            }
            "captures" => {
                let Ok(capture) = Cid::from_bytes(key) else { return Ok(()) };
                let prefix = format!("rendition/{capture}/");
                let jobs =
                    if_readable(self.store.scan(&JOBS, prefix.as_bytes(), None, usize::MAX).map(Some))?;
                self.names.extend(jobs.into_iter().flatten().map(|(_, job)| job.key.text()));
            }
            "requests" => self.note_request(key)?,
            _ => _ = self.names.insert(download(key)),
        }
        Ok(())
    }

    fn note_request(&mut self, key: &[u8]) -> Result<(), StoreError> {
        let Some(row) = if_readable(self.store.get(&REQUESTS, key))? else {
            self.demands.remove(key);
            return Ok(());
        };
        let demand = self.demand(&row);
        // The jobs and videos of a new request have changed themselves.
        let has_changed = self.demands.get(key).is_some_and(|known| *known != demand);
        self.demands.insert(key.to_vec(), demand);
        if !has_changed {
            return Ok(());
        }
        self.names.insert(list_job(&row).key.text());
        let videos = videos_of(&self.store, &row.id, None, STEP.get())?;
        if videos.len() == STEP.get() {
            self.request_pass();
        }
        self.names.extend(videos.into_iter().map(|(_, video)| JobKey::Capture { video }.text()));
        Ok(())
    }

    fn demand(&self, row: &RequestRow) -> Demand {
        let weight = options_of(row).priority.weight(row.wanted_by());
        Demand { status: row.stand, weight, is_own: row.is_wanted_by(&self.me), group: row.group }
    }

    /// The next jobs that a group divides among its members. Paused jobs and those that wait for approval are in other queues.
    fn next_open(&mut self, limit: usize) -> Result<Vec<String>, StoreError> {
        let mut names = Vec::new();
        for lane in Lane::SHARED.map(Lane::prefix) {
            if self.position.first() > lane.first() {
                continue;
            }
            let after = self.position.starts_with(&lane).then_some(self.position.as_slice());
            let mut page = self.store.scan(&OPEN_JOBS, &lane, after, limit - names.len())?;
            names.extend(page.iter().map(|(_, key)| key.text()));
            if names.len() == limit {
                self.position = page.pop().map(|(last, _)| last).unwrap_or_default();
                return Ok(names);
            }
        }
        self.position.clear();
        self.is_passing = false;
        Ok(names)
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey, Timestamp, VideoId, step_limit::shrink_in_thread};
    use horahora_storage::tables::{Code, JobRow, State};

    use super::*;

    fn put(store: &Store, number: u64, state: State, code: Option<Code>) -> String {
        let key = JobKey::Capture { video: VideoId::new("example", &number.to_string()).unwrap() };
        let job = JobRow::queued(
            key.clone(),
            None,
            "https://example.org/".into(),
            String::new(),
            Timestamp(number),
        );
        store.put(&JOBS, key.text().as_bytes(), &JobRow { state, code, ..job }).unwrap();
        key.text()
    }

    fn take_all(changed: &mut ChangedJobs) -> BTreeSet<String> {
        let mut names = changed.take(false).unwrap();
        while changed.has_more() {
            names.extend(changed.take(false).unwrap());
        }
        names
    }

    #[test]
    fn every_job_that_can_start_is_read_once_and_again_only_after_a_change() {
        for seed in 0..8 {
            let _shrunk = shrink_in_thread(seed);
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(dir.path()).unwrap();
            let mut ready = BTreeSet::new();
            for number in 0..40 {
                match number % 4 {
                    0 => _ = put(&store, number, State::Waiting, Some(Code::Approval)),
                    1 => _ = put(&store, number, State::Waiting, Some(Code::Paused)),
                    2 => _ = ready.insert(put(&store, number, State::Waiting, Some(Code::Transient))),
                    _ => _ = ready.insert(put(&store, number, State::Queued, None)),
                }
            }
            let mut changed = ChangedJobs::follow(&store, NodeKey::from_secret(&[1; 32]).node_id());
            assert_eq!(take_all(&mut changed), ready, "seed {seed}");
            assert!(take_all(&mut changed).is_empty(), "seed {seed}");

            let approved: BTreeSet<_> = (2..9).map(|n| put(&store, n * 4, State::Queued, None)).collect();
            assert_eq!(take_all(&mut changed), approved, "seed {seed}");

            let group = Cid::of(Codec::DagCbor, b"group");
            for name in &approved {
                changed.postpone(group, name.clone());
            }
            changed.resume(|_| false);
            assert!(take_all(&mut changed).is_empty() && changed.has_postponed(), "seed {seed}");
            changed.resume(|_| true);
            assert_eq!(take_all(&mut changed), approved, "seed {seed}");

            for name in &approved {
                changed.set_polled(name.clone(), true);
            }
            let polled: BTreeSet<_> = approved.iter().flat_map(|_| changed.take(false).unwrap()).collect();
            assert_eq!(polled, approved, "seed {seed}");
            let in_turn: BTreeSet<_> = (0..40).flat_map(|_| changed.take(true).unwrap()).collect();
            assert_eq!(in_turn, &ready | &approved, "seed {seed}");
        }
    }
}
