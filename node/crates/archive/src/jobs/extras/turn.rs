//! Decides when the extras of a video may be made. They take more processor time than its capture, and make no video safer.

use std::collections::BTreeSet;

use horahora_ledger::catalogue::Catalogue;
use horahora_net::fetch::Fetch;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::{Rows, StoreError, if_readable},
    tables::{JOBS, JobKey, Lane, OPEN_JOBS, State},
};

use crate::jobs::{Deps, kind::JobKind};

/// The end of a transfer to another node wakes no worker, so extras that wait are checked again after this time.
pub(in crate::jobs) const CHECK_MS: u64 = 1_000;
/// Number of the oldest and of the newest jobs of a queue among which a ready import is searched. If all of them wait, extras
/// may run.
const SEARCHED_JOBS: usize = 32;

/// The work on this node that comes before extras.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Work {
    None,
    /// The node sends or fetches copies.
    Copying,
    Importing,
}

/// The facts for one search of the queue.
#[derive(Debug)]
pub(in crate::jobs) struct Load {
    work: Work,
    watched: Vec<Cid>,
}

#[derive(Debug)]
pub(in crate::jobs) struct ExtrasTurn {
    catalogue: Catalogue,
    fetch: Fetch,
}

impl ExtrasTurn {
    pub(in crate::jobs) fn new(deps: &Deps) -> Self {
        Self { catalogue: deps.catalogue.clone(), fetch: deps.fetch.clone() }
    }

    /// `running` are the names of this node's running jobs.
    pub(in crate::jobs) fn load(
        &self,
        running: &BTreeSet<String>,
        watched: &[VideoId],
    ) -> Result<Load, StoreError> {
        let is_fetching = running.iter().any(|name| name.starts_with("keep/"));
        let work = match () {
            () if self.is_importing()? => Work::Importing,
            () if is_fetching || self.fetch.is_sending_copies() => Work::Copying,
            () => Work::None,
        };
        Ok(Load { work, watched: self.captures_of(watched)? })
    }

    pub(in crate::jobs) fn waits(&self, load: &Load, capture: &Cid) -> bool {
        let me = self.catalogue.me();
        let has_other_copy = || !self.catalogue.copies().holders(capture, |_, node| *node != me).is_empty();
        must_wait(load.work, load.watched.contains(capture), has_other_copy)
    }

    /// The open extras of watched videos, each after the audio tracks that it measures.
    pub(in crate::jobs) fn jobs_of(&self, watched: &[VideoId]) -> Result<Rows<JobKey>, StoreError> {
        let mut keys = Vec::new();
        for capture in self.captures_of(watched)? {
            let prefix = format!("rendition/{capture}/");
            let mut jobs =
                if_readable(self.catalogue.store.scan(&JOBS, prefix.as_bytes(), None, usize::MAX).map(Some))?
                    .unwrap_or_default();
            jobs.retain(|(_, job)| {
                !job.state.ended()
                    && matches!(JobKind::of(&job.key), JobKind::Extras { .. } | JobKind::Rendition { .. })
            });
            jobs.sort_by_key(|(_, job)| job.created);
            keys.extend(jobs.into_iter().map(|(name, job)| (name, job.key)));
        }
        Ok(keys)
    }

    fn captures_of(&self, videos: &[VideoId]) -> Result<Vec<Cid>, StoreError> {
        let mut captures = Vec::new();
        for video in videos {
            captures.extend(if_readable(self.catalogue.video(video))?.and_then(|row| row.capture));
        }
        Ok(captures)
    }

    fn is_importing(&self) -> Result<bool, StoreError> {
        let store = &self.catalogue.store;
        for lane in [Lane::Folder, Lane::Import] {
            for (_, key) in store.ends(&OPEN_JOBS, &lane.prefix(), SEARCHED_JOBS)? {
                let job = if_readable(store.get(&JOBS, key.text().as_bytes()))?;
                if job.is_some_and(|job| matches!(job.state, State::Queued | State::Running)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

fn must_wait(work: Work, is_watched: bool, has_other_copy: impl FnOnce() -> bool) -> bool {
    match work {
        _ if is_watched => false,
        Work::None => false,
        Work::Copying => !has_other_copy(),
        Work::Importing => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extras_wait_for_imports_and_for_first_copies_unless_the_video_is_watched() {
        for (work, expected) in
            [(Work::None, [false, false]), (Work::Copying, [true, false]), (Work::Importing, [true, true])]
        {
            assert_eq!(
                [false, true].map(|has_copy| must_wait(work, false, || has_copy)),
                expected,
                "{work:?}"
            );
            assert!(!must_wait(work, true, || false));
        }
    }
}
