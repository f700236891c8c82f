//! Updates the totals of the groups after videos were added to them. A recount reads all videos, and a large move would ask for
//! one after every few of them.

use std::{sync::Arc, time::Duration};

use horahora_protocol::Timestamp;
use horahora_storage::db::StoreError;
use horahora_system::{clock, tasks::spawn_blocking};
use parking_lot::Mutex;

use super::Deps;

/// A recount that takes less time than this is never postponed.
const QUICK_MS: u64 = 100;
/// Pause after a slower one, as a multiple of its duration.
const PAUSE_FACTOR: u64 = 20;

#[derive(Debug, Clone)]
pub(super) struct Recounts {
    deps: Arc<Deps>,
    /// The end of the pause, and whether a recount waits for it.
    pause: Arc<Mutex<(Timestamp, bool)>>,
}

impl Recounts {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), pause: Arc::default() }
    }

    /// Recounts now, or at the end of the pause.
    pub(super) fn request(&self) -> Result<(), StoreError> {
        let mut pause = self.pause.lock();
        let wait_ms = pause.0.ms_since(clock::steady());
        if wait_ms == 0 {
            drop(pause);
            return self.recount();
        }
        if !std::mem::replace(&mut pause.1, true) {
            let recounts = self.clone();
            self.deps.tasks.spawn("recount", async move {
                tokio::time::sleep(Duration::from_millis(wait_ms)).await;
                recounts.pause.lock().1 = false;
                if let Ok(Err(error)) = spawn_blocking(move || recounts.recount()).await {
                    tracing::error!("could not count the stored videos of the groups: {error}");
                }
            });
        }
        Ok(())
    }

    fn recount(&self) -> Result<(), StoreError> {
        let begun = clock::steady();
        self.deps.catalogue.holdings.recount()?;
        let now = clock::steady();
        if now.ms_since(begun) >= QUICK_MS {
            self.pause.lock().0 = now.plus_ms(now.ms_since(begun) * PAUSE_FACTOR);
        }
        Ok(())
    }
}
