//! Decides when changes are written. Each write syncs ten files and makes later merges longer, so an import must not cause one
//! for each video. Readers do not notice the delay, because they end it.

use std::time::Duration;

use horahora_protocol::Timestamp;
use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};

/// Changes within this time are written together.
const BATCH_DELAY: Duration = Duration::from_millis(300);
/// The same in bulk work: if a reader waits, and if none does.
const MIN_BULK_DELAY: Duration = Duration::from_secs(1);
const MAX_BULK_DELAY: Duration = Duration::from_secs(10);
/// Maximum time that a reader waits for a write.
const MAX_READER_WAIT: Duration = Duration::from_secs(1);
/// Number of changes in a row from which work counts as bulk work, and the pause that ends it.
const BULK_CHANGES: usize = 50;
const PAUSE_MS: u64 = 5_000;

/// The changes that were written since the last pause.
#[derive(Debug, Default)]
pub(super) struct Streak {
    changes: usize,
    written_at: Option<Timestamp>,
}

impl Streak {
    pub(super) fn add(&mut self, changes: usize, now: Timestamp) {
        *self = Self { changes: self.changes.saturating_add(changes), written_at: Some(now) };
    }

    /// Notes that another change has arrived. Returns whether it is part of bulk work.
    pub(super) fn continues(&mut self, now: Timestamp) -> bool {
        if self.written_at.is_some_and(|at| now.ms_since(at) >= PAUSE_MS) {
            self.changes = 0;
        }
        self.changes >= BULK_CHANGES
    }
}

#[derive(Debug, Default)]
pub(super) struct Pace {
    is_postponed: watch::Sender<bool>,
    readers: Notify,
}

impl Pace {
    /// Waits until the changes are to be written.
    pub(super) async fn wait_for_turn(&self, is_bulk: bool) {
        sleep(if is_bulk { MIN_BULK_DELAY } else { BATCH_DELAY }).await;
        if is_bulk {
            self.is_postponed.send_replace(true);
            let _ = timeout(MAX_BULK_DELAY.saturating_sub(MIN_BULK_DELAY), self.readers.notified()).await;
        }
    }

    pub(super) fn note_written(&self) {
        self.is_postponed.send_replace(false);
    }

    /// Has postponed changes written, and waits for that.
    pub(super) async fn hurry(&self) {
        if *self.is_postponed.borrow() {
            self.readers.notify_one();
            let mut changes = self.is_postponed.subscribe();
            let written = async { changes.wait_for(|is_postponed| !is_postponed).await.is_ok() };
            let _ = timeout(MAX_READER_WAIT, written).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_changes_without_a_pause_are_bulk_work() {
        let mut streak = Streak::default();
        streak.add(BULK_CHANGES - 1, Timestamp(0));
        assert!(!streak.continues(Timestamp(1)));
        streak.add(1, Timestamp(2));
        assert!(streak.continues(Timestamp(PAUSE_MS + 1)));
        assert!(!streak.continues(Timestamp(PAUSE_MS + 2)));
    }
}
