//! Applies the clean-up rules and notes each deletion in the moderation log. Also deletes files that were made for downloads and
//! players, and copies for groups when archiving reaches the storage limit.

use std::{sync::Arc, time::Duration};

use horahora_app::cleanup::{Cleanup, Plan, Removal, Rules, Why};
use horahora_archive::deletion::{Cause, DeleteError};
use horahora_protocol::Cid;
use horahora_storage::tables::Code;
use horahora_system::{clock, disk::size, tasks::Tasks};
use horahora_web::{Lang, Text, scope, tr};
use tokio::time::{sleep, timeout};

use crate::{
    auth::audit::{ActionText, CLEANUP, why},
    error::ApiError,
    state::AppState,
};

/// Interval between two checks. They also run when the settings or the rules change.
const EVERY: Duration = Duration::from_secs(1_800);
/// Maximum number of videos deleted in one check. Each deletion has to read all manifests on this node.
const BATCH: usize = 100;
/// Interval between two attempts to free space while a download waits for it.
const MAKE_WAY_INTERVAL: Duration = Duration::from_secs(10);
/// Time until the freed space is measured.
const MEASURED: Duration = Duration::from_secs(60);

/// Starts the clean-up tasks.
pub(super) fn start(state: &Arc<AppState>, tasks: &Tasks) {
    let (cleaner, mut changes) = (Arc::clone(state), state.config.tuned.changes());
    tasks.spawn("cleanup", async move {
        loop {
            if let Ok(Err(_)) = timeout(EVERY, changes.changed()).await {
                return;
            }
            changes.mark_unchanged();

            // Somebody may have raised the storage limit.
            if let Err(error) = cleaner.jobs.try_again(&[Code::DiskFull]) {
                tracing::error!("could not retry the jobs that wait for disk space: {error}");
            }
            if let Err(error) = cleaner.clean_up().await {
                tracing::error!("the clean-up rules failed: {}", error.message);
            }
        }
    });
    state.delete_unfinished_downloads();
    let state = Arc::clone(state);
    tasks.spawn("make-way", async move {
        loop {
            // An attempt fails while a copy is still being fetched or its other holder is offline, so it is repeated.
            let _ = timeout(MAKE_WAY_INTERVAL, state.config.space.limit_reached()).await;
            state.delete_unwanted_files();
            if let Err(error) = state.make_way().await {
                tracing::error!("could not free disk space for a download: {}", error.message);
            }
        }
    });
}

impl AppState {
    pub(super) fn cleanup(&self) -> Cleanup {
        Cleanup {
            store: self.store.clone(),
            catalogue: self.catalogue.clone(),
            jobs: self.jobs.clone(),
            people: self.people.clone(),
        }
    }

    /// Deletes the downloads and conversions of videos that were deleted or taken down, and old downloads.
    pub(super) fn delete_unwanted_files(&self) {
        self.delete_unwanted_downloads();
        self.conversions.delete(|manifest| self.is_removed(manifest));
    }

    /// Whether the video of a manifest was deleted or taken down.
    pub(super) fn is_removed(&self, manifest: &Cid) -> bool {
        let Ok(Some(made)) = self.catalogue.manifest(manifest) else { return false };
        self.deleted(&made.video).is_ok_and(|deleted| deleted.is_some())
            || self.catalogue.is_taken_down(&made.video).unwrap_or_default()
    }

    /// The videos that these rules would delete now.
    pub(super) async fn cleanup_plan(&self, rules: Rules) -> Result<Plan, ApiError> {
        let cleanup = self.cleanup();
        let planned = tokio::task::spawn_blocking(move || cleanup.plan(rules, clock::now())).await;
        Ok(planned.map_err(ApiError::ours)??)
    }

    /// Stores the rules. They are applied at once.
    pub(super) async fn set_cleanup(&self, rules: Rules) -> Result<ActionText, ApiError> {
        self.cleanup().set_rules(rules).await?;
        // This wakes all tasks that follow the settings.
        self.config.reload()?;
        let are_on = rules.are_on();
        Ok(ActionText::new(|| if are_on { tr("did-cleanup-on") } else { tr("did-cleanup-off") }))
    }

    async fn clean_up(&self) -> Result<(), ApiError> {
        let rules = self.cleanup().rules()?;
        let mut deleted = 0;
        for removal in self.cleanup_plan(rules).await?.removals {
            // Somebody may have changed the rules meanwhile.
            if deleted >= BATCH || self.cleanup().rules()? != rules {
                return Ok(());
            }
            let Removal { video, last, why: because, .. } = removal;
            let reason = scope(Lang::En, || cleanup_reason(&because).to_string());
            let freed = match self.jobs.delete(&video.id, Cause::Rule(last), CLEANUP, &reason).await {
                Ok(freed) => freed,
                // The other copies are on nodes that are offline, or a job needs the video. The next check tries again.
                Err(DeleteError::Last(_) | DeleteError::Busy | DeleteError::Wanted(_)) => continue,
                Err(DeleteError::ChangedOnSite) => {
                    // The check records the change, so that the next plan leaves this video out.
                    self.jobs.look_again(&video)?;
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            deleted += 1;
            tracing::info!(video = %video.id, freed, reason, "deleted a video according to the clean-up rules");
            let words = || tr("did-delete").with("title", &video.title).with("size", size(freed));
            let done = ActionText::new(|| words().with("why", why(&cleanup_reason(&because).to_string())));
            self.moderation.note(CLEANUP, done.0)?;
        }
        Ok(())
    }

    /// Frees space for a download that the storage limit refused, and retries the download.
    async fn make_way(&self) -> Result<(), ApiError> {
        if self.config.share.needed_for_downloads() == 0 {
            return Ok(());
        }
        // Files for downloads and conversions can be made again, so they go before any copy.
        let deleted = self.delete_finished_downloads() + self.conversions.delete(|_| true);
        if deleted == 0 && self.mirror.make_way().await? == 0 {
            return Ok(());
        }
        let measured = async {
            while self.config.share.needed_for_downloads() > 0 {
                sleep(Duration::from_secs(1)).await;
            }
        };
        if timeout(MEASURED, measured).await.is_ok() {
            self.jobs.try_again(&[Code::DiskFull])?;
        }
        Ok(())
    }
}

/// The reason why a rule deletes a video.
pub(super) fn cleanup_reason(because: &Why) -> Text {
    match because {
        Why::Watched(days) => tr("cleanup-why-watched").with("n", *days),
        Why::Older(newest, source) => tr("cleanup-why-older").with("n", *newest).with("source", source),
        Why::Unwatched(days) => tr("cleanup-why-unwatched").with("n", *days),
    }
}
