//! Shares the result of a pass over the archive among requests, one pass at a time.

use std::sync::Arc;

use horahora_ledger::reuse::{Freshness, Pass, Revision};
use horahora_storage::db::StoreError;
use horahora_system::{clock, tasks::spawn_blocking};
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use crate::error::ApiError;

/// With [`Freshness::Latest`], requests do not wait for a pass that takes more time than this.
const SLOW_MS: u64 = 500;

/// The latest result of a pass. It may name videos that a viewer no longer sees, so callers check each one.
#[derive(Debug)]
pub(crate) struct Reused<T> {
    latest: Mutex<Option<(Pass, Arc<T>)>>,
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl<T> Default for Reused<T> {
    fn default() -> Self {
        Self { latest: Mutex::new(None), turn: Arc::default() }
    }
}

impl<T: Send + Sync + 'static> Reused<T> {
    /// The latest result if it is fresh enough, or else a new one. `read` blocks, and also returns the number of rows that it read.
    pub(crate) async fn get(
        self: &Arc<Self>,
        freshness: Freshness,
        revision: Revision,
        read: impl FnOnce() -> Result<(T, usize), StoreError> + Send + 'static,
    ) -> Result<Arc<T>, ApiError> {
        let is_fresh = |pass: &Pass| {
            let now = clock::steady();
            pass.is_current(revision, now) || (freshness != Freshness::Current && pass.is_recent(now))
        };
        if let Some(result) = self.latest_if(is_fresh) {
            return Ok(result);
        }
        let reused = Arc::clone(self);
        let is_slow = |pass: &Pass| pass.is_costly() && pass.took_ms() >= SLOW_MS;
        if let Some(result) = self.latest_if(is_slow).filter(|_| freshness == Freshness::Latest) {
            if let Ok(turn) = Arc::clone(&self.turn).try_lock_owned() {
                spawn_blocking(move || {
                    if let Err(error) = reused.refresh(turn, revision, read) {
                        tracing::warn!("could not count the archive: {error}");
                    }
                });
            }
            return Ok(result);
        }
        let turn = Arc::clone(&self.turn).lock_owned().await;
        // Another request may have made the pass meanwhile.
        if let Some(result) = self.latest_if(is_fresh) {
            return Ok(result);
        }
        Ok(spawn_blocking(move || reused.refresh(turn, revision, read)).await.map_err(ApiError::ours)??)
    }

    fn latest_if(&self, is_usable: impl Fn(&Pass) -> bool) -> Option<Arc<T>> {
        self.latest.lock().as_ref().filter(|(pass, _)| is_usable(pass)).map(|(_, result)| Arc::clone(result))
    }

    /// The pass keeps the turn and stores its result, so a client that disconnects cannot start a second one.
    fn refresh(
        &self,
        _turn: OwnedMutexGuard<()>,
        revision: Revision,
        read: impl FnOnce() -> Result<(T, usize), StoreError>,
    ) -> Result<Arc<T>, StoreError> {
        let begun = clock::steady();
        let (result, rows) = read()?;
        let result = Arc::new(result);
        *self.latest.lock() = Some((Pass::end(revision, begun, rows), Arc::clone(&result)));
        Ok(result)
    }
}
