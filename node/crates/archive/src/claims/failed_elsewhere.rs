//! Lets a node without disk space name the videos that other members could not download.
//!
//! Such a node claims no download, so it never meets the failure itself, and would show the video as waiting for ever. It takes
//! the other member's failure instead, and makes its own attempt once it has space.

use std::collections::BTreeMap;

use horahora_ledger::failures::{self, FAILURES, PREFIX, Row};
use horahora_protocol::{group::GroupId, step_limit::StepLimit};
use horahora_storage::{
    db::{Changes, Store, StoreError},
    tables::{Failure, JobKey, JobRow, Reaction, State},
};

use super::admission::Admission;
use crate::jobs::{Jobs, Purpose};

const PAGE: StepLimit = StepLimit::new("failures of other members", 1_000, 1..=3);
const NOTE: &str = "Another member has reported this. This node tries it too when it has disk space.";

/// Ends and reopens the jobs of this node as its space changes.
pub(super) struct FailedElsewhere {
    store: Store,
    jobs: Jobs,
    changes: Changes,
    /// For each group, whether there was space for the downloads of other members, and for this node's own.
    had_space: BTreeMap<GroupId, [bool; 2]>,
}

impl FailedElsewhere {
    pub(super) fn new(store: &Store, jobs: &Jobs) -> Self {
        let changes = store.follow(&[FAILURES.name()]);
        Self { store: store.clone(), jobs: jobs.clone(), changes, had_space: BTreeMap::new() }
    }

    /// The jobs that have got a failure since the last call.
    pub(super) fn take_new(&self) -> impl Iterator<Item = String> {
        let keys = self.changes.take().into_iter();
        keys.filter_map(|key| String::from_utf8(key.get(1..)?.strip_prefix(PREFIX)?.to_vec()).ok())
    }

    /// Ends a download for which none of its groups has space, if another member has failed. Returns whether it did.
    pub(super) fn end(
        &self,
        job: &JobRow,
        groups: &[GroupId],
        admission: &mut Admission,
    ) -> Result<bool, StoreError> {
        if job.state == State::Running || !matches!(job.key, JobKey::Capture { .. }) {
            return Ok(false);
        }
        let Some(Row { code, reason, .. }) = failures::of(&self.store, &job.key.text())? else {
            return Ok(false);
        };
        for group in groups {
            let purpose = admission.gate_of(job, group)?.purpose.unwrap_or(Purpose::Own);
            if purpose == Purpose::Mirror || admission.has_space(group, purpose) {
                return Ok(false);
            }
        }
        let failure = Failure::new(code, format!("{reason} {NOTE}"));
        let (Reaction::Stop(state) | Reaction::Retry { then: state, .. }) = failure.reaction();
        self.jobs.group_jobs().end_unattempted(job, state, failure).map(|()| true)
    }

    /// Follows the space of a group. Returns the jobs to read again.
    pub(super) fn follow_space(
        &mut self,
        group: GroupId,
        admission: &mut Admission,
    ) -> Result<Vec<String>, StoreError> {
        let has_space = [Purpose::Others, Purpose::Own].map(|purpose| admission.has_space(&group, purpose));
        let mut names = Vec::new();
        if self.had_space.insert(group, has_space) == Some(has_space) {
            return Ok(names);
        }
        for page in self.store.pages(&FAILURES, PREFIX, PAGE.get()) {
            for (_, Row { job, .. }) in page? {
                if has_space.contains(&true) {
                    let is_unattempted =
                        |job: &JobRow| job.reason.as_ref().is_some_and(|why| why.ends_with(NOTE));
                    self.jobs.queue().retry_if(job.as_bytes(), is_unattempted)?;
                }
                names.push(job);
            }
        }
        Ok(names)
    }
}
