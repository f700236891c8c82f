//! Applies the earlier listings and the new status of a long request to its videos, in the background and in batches.

use std::{sync::Arc, time::Duration};

use horahora_ledger::{
    apply::{admission::continue_update, listings},
    catalogue::Catalogue,
    events::Event,
    feeds::Feeds,
};
use horahora_storage::db::StoreError;
use horahora_system::tasks::spawn_blocking;
use tokio::{sync::Notify, time::sleep};

use crate::jobs::{Deps, Jobs};

/// Time after which a failed batch is tried again.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Runs the batches. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Updates {
    catalogue: Catalogue,
    feeds: Feeds,
    jobs: Jobs,
    /// Changes of imports write no entry that would wake the task.
    changed: Arc<Notify>,
}

impl Updates {
    pub(super) fn new(deps: &Deps, jobs: Jobs) -> Self {
        Self { catalogue: deps.catalogue.clone(), feeds: deps.feeds.clone(), jobs, changed: Arc::default() }
    }

    pub(super) fn wake(&self) {
        self.changed.notify_one();
    }

    /// Keeps running the batches, including those from before a restart.
    pub(super) async fn follow(self) {
        let mut moved = self.feeds.moved();
        loop {
            if let Err(error) = self.finish().await {
                tracing::error!("could not update the videos of a changed download: {error}");
                sleep(RETRY_INTERVAL).await;
                continue;
            }
            tokio::select! {
                () = self.changed.notified() => {}
                Ok(()) = moved.changed() => {}
            }
        }
    }

    /// Returns when no batch is left.
    pub(super) async fn finish(&self) -> Result<(), StoreError> {
        let mut has_changed = false;
        loop {
            let catalogue = self.catalogue.clone();
            let batch = spawn_blocking(move || -> Result<bool, StoreError> {
                Ok(listings::apply_next(&catalogue)?
                    || continue_update(&catalogue.store, catalogue.approvals())?)
            });
            if !batch.await.map_err(std::io::Error::other)?? {
                break;
            }
            has_changed = true;
        }
        if has_changed {
            tracing::info!("all videos of the changed downloads are updated");
            self.jobs.wake();
            self.catalogue.events.emit(Event::Videos);
        }
        Ok(())
    }
}
