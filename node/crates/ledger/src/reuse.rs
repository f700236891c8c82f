//! Decides whether the result of a pass over the archive can be used again.

use horahora_protocol::Timestamp;
use horahora_storage::{
    db::StoreError,
    tables::{REQUESTS, VIDEOS},
};
use horahora_system::clock;

use crate::{catalogue::Catalogue, changed_videos::rules_of};

/// A pass over fewer rows is repeated for every request, so a small archive never shows an old result.
const MIN_ROWS: usize = 500;
/// A pass that takes less time is repeated after every change.
const QUICK_MS: u64 = 25;
/// Pause between two passes while the archive changes, as a multiple of the time that the last one took.
const CHANGED_FACTOR: u64 = 20;
/// The same while it does not change. Time alone can change a result, as when a grace period ends.
const UNCHANGED_FACTOR: u64 = 1_000;
const MAX_UNCHANGED_MS: u64 = 10 * 60_000;

/// The age that a result may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness {
    /// It includes every change. Requests then decide how often a pass runs, so this is only for admins.
    Current,
    /// It may lack the changes since a recent pass.
    Recent,
    /// The same, and the request does not wait for a slow pass if there is an earlier result.
    Latest,
}

/// A hash that changes with the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revision(blake3::Hash);

impl Revision {
    /// Covers the database, the state of all groups and measures, and the reports of other nodes.
    #[must_use]
    pub fn of(catalogue: &Catalogue) -> Self {
        let reports = *catalogue.copies().others_changed().borrow();
        Self(rules_of(catalogue)).with(&catalogue.store.revision().to_be_bytes()).with(&reports.to_be_bytes())
    }

    /// Adds a fact on which a result also depends.
    #[must_use]
    pub fn with(self, fact: &[u8]) -> Self {
        Self(blake3::keyed_hash(self.0.as_bytes(), fact))
    }
}

/// A finished pass. Its times are those of the steady clock.
#[derive(Debug, Clone, Copy)]
pub struct Pass {
    revision: Revision,
    ended: Timestamp,
    took_ms: u64,
    rows: usize,
}

impl Pass {
    /// Records a pass that ends now. `revision` must be from before its first read, so that a change during the pass outdates it.
    #[must_use]
    pub fn end(revision: Revision, begun: Timestamp, rows: usize) -> Self {
        let ended = clock::steady();
        Self { revision, ended, took_ms: ended.ms_since(begun), rows }
    }

    /// Whether nothing has changed since the pass began.
    #[must_use]
    pub fn is_current(&self, revision: Revision, now: Timestamp) -> bool {
        let life_ms = (self.took_ms * UNCHANGED_FACTOR).min(MAX_UNCHANGED_MS);
        self.rows >= MIN_ROWS && self.revision == revision && now.ms_since(self.ended) < life_ms
    }

    /// Whether another pass would be too early.
    #[must_use]
    pub fn is_recent(&self, now: Timestamp) -> bool {
        self.is_costly() && now.ms_since(self.ended) < self.took_ms * CHANGED_FACTOR
    }

    /// Whether the pass costs too much to repeat it after every change.
    #[must_use]
    pub fn is_costly(&self) -> bool {
        self.rows >= MIN_ROWS && self.took_ms >= QUICK_MS
    }

    #[must_use]
    pub fn took_ms(&self) -> u64 {
        self.took_ms
    }
}

/// The rows of a pass over all videos or requests that does not count them. This counts only as far as [`Pass`] needs it.
pub fn archive_rows(catalogue: &Catalogue) -> Result<usize, StoreError> {
    let store = &catalogue.store;
    Ok(store.keys(&VIDEOS, None, MIN_ROWS)?.len().max(store.keys(&REQUESTS, None, MIN_ROWS)?.len()))
}

/// Whether every request may read all videos and requests.
pub fn is_small(catalogue: &Catalogue) -> Result<bool, StoreError> {
    Ok(archive_rows(catalogue)? < MIN_ROWS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_lasts_long_without_a_change_and_briefly_with_one() {
        let revision = Revision(blake3::hash(b""));
        let pass = Pass { revision, ended: Timestamp(0), took_ms: 100, rows: MIN_ROWS };
        assert!(
            pass.is_current(revision, Timestamp(99_000)) && !pass.is_current(revision, Timestamp(100_000))
        );
        assert!(!pass.is_current(revision.with(b"change"), Timestamp(1)));
        assert!(pass.is_recent(Timestamp(1_999)) && !pass.is_recent(Timestamp(2_000)));
        assert!(!Pass { took_ms: 4_000, ..pass }.is_current(revision, Timestamp(MAX_UNCHANGED_MS)));
        assert!(!Pass { took_ms: QUICK_MS - 1, ..pass }.is_recent(Timestamp(1)));

        let small = Pass { rows: MIN_ROWS - 1, ..pass };
        assert!(!small.is_current(revision, Timestamp(1)) && !small.is_recent(Timestamp(1)));
    }
}
