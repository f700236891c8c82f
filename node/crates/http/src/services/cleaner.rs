//! Deletes videos, on request or by the clean-up rules. Also deletes files that were made for downloads and players, and copies
//! for groups when archiving reaches the storage limit.

use std::{fs, sync::Arc, time::Duration};

use axum::http::HeaderMap;
use horahora_app::{
    cleanup::{Cleanup, Plan, Removal, Rules, Why},
    config::Config,
    moderation::Moderation,
};
use horahora_archive::{
    deletion::{Cause, Clearance, DeleteError, Refusals},
    jobs::Jobs,
};
use horahora_protocol::Cid;
use horahora_replication::mirror::{Mirror, make_way};
use horahora_storage::tables::{Code, VideoRow};
use horahora_system::{clock, disk::size, tasks::Tasks};
use horahora_web::{Lang, THUMBNAIL_WIDTHS, Text, scope, tr};
use serde::Deserialize;
use tokio::time::{sleep, timeout};
use utoipa::ToSchema;

use crate::{
    auth::audit::{ActionText, CLEANUP, why},
    error::ApiError,
    media::{
        download::DownloadFolder,
        thumbnails::{FOLDER, name},
    },
    services::videos::Videos,
    state::{NodeParts, auth::Auth, conversions::Conversions},
};

/// Interval between two checks. They also run when the settings or the rules change.
const CHECK_INTERVAL: Duration = Duration::from_secs(1_800);
/// Maximum number of videos deleted in one check. Each deletion has to read all manifests on this node.
const BATCH: usize = 100;
/// Interval between two attempts to free space while a download waits for it.
const MAKE_WAY_INTERVAL: Duration = Duration::from_secs(10);
/// Time until the freed space is measured.
const MEASURED: Duration = Duration::from_secs(60);

#[derive(Debug, Default, Deserialize, ToSchema)]
pub struct Deletion {
    #[serde(default)]
    #[schema(required = true)]
    pub reason: String,
    // Whether to delete the shown version even if no other member has it, or a user wants it.
    #[serde(default)]
    pub last: bool,
    // Captures whose versions are deleted even if no other member has them.
    #[serde(default)]
    pub versions: Vec<String>,
    // Whether to delete the video even if a user wants it.
    #[serde(default)]
    pub wanted: bool,
}

/// Deletes videos and files, and notes each deleted video in the moderation log.
#[derive(Debug, Clone)]
pub struct Cleaner {
    pub cleanup: Cleanup,
    auth: Arc<Auth>,
    config: Config,
    conversions: Arc<Conversions>,
    jobs: Jobs,
    mirror: Mirror,
    moderation: Moderation,
    download_folder: DownloadFolder,
    videos: Videos,
}

impl Cleaner {
    pub fn new(
        parts: &NodeParts,
        conversions: &Arc<Conversions>,
        download_folder: &DownloadFolder,
        videos: &Videos,
    ) -> Self {
        Self {
            cleanup: Cleanup {
                catalogue: parts.catalogue.clone(),
                jobs: parts.jobs.clone(),
                accounts: parts.accounts.clone(),
            },
            auth: Arc::clone(&parts.auth),
            config: parts.config.clone(),
            conversions: Arc::clone(conversions),
            jobs: parts.jobs.clone(),
            mirror: parts.mirror.clone(),
            moderation: parts.moderation.clone(),
            download_folder: download_folder.clone(),
            videos: videos.clone(),
        }
    }

    /// Starts the clean-up tasks.
    pub fn start(&self, tasks: &Tasks) {
        let (cleaner, mut changes) = (self.clone(), self.config.settings.changes());
        tasks.spawn("cleanup", async move {
            loop {
                if let Ok(Err(_)) = timeout(CHECK_INTERVAL, changes.changed()).await {
                    return;
                }
                changes.mark_unchanged();

                // Somebody may have raised the storage limit.
                if let Err(error) = cleaner.jobs.try_again(&[Code::DiskFull]) {
                    tracing::error!("could not retry the jobs that wait for disk space: {error}");
                }
                if let Err(error) = cleaner.apply_rules().await {
                    tracing::error!("the clean-up rules failed: {}", error.message);
                }
            }
        });
        self.download_folder.delete_unfinished();
        let cleaner = self.clone();
        tasks.spawn("make-way", async move {
            loop {
                // An attempt fails while a copy is still being fetched or its other holder is offline, so it is repeated.
                let _ = timeout(MAKE_WAY_INTERVAL, cleaner.config.space.limit_reached()).await;
                cleaner.delete_unwanted_files();
                if let Err(error) = cleaner.free_disk_space().await {
                    tracing::error!("could not free disk space for a download: {}", error.message);
                }
            }
        });
    }

    pub async fn delete_video(
        &self,
        row: &VideoRow,
        headers: &HeaderMap,
        deletion: &Deletion,
    ) -> Result<(u64, ActionText), ApiError> {
        let by = self.auth.sender_name(headers);
        let named = deletion.versions.iter().filter_map(|version| version.parse().ok());
        let versions = named.chain(row.capture.filter(|_| deletion.last)).collect();
        let cause = Cause::Admin { versions, wanted: deletion.wanted || deletion.last };
        let freed = self.jobs.delete(&row.id, cause, &by, &deletion.reason).await?;
        self.delete_unwanted_files();
        if let Some(manifest) = &row.manifest {
            self.delete_thumbnails(manifest);
        }
        let action = || tr("did-delete").with("title", &row.title).with("size", size(freed));
        let done = ActionText::new(|| action().with("why", why(deletion.reason.trim())));
        Ok((freed, done))
    }

    /// Deletes videos that the gate has cleared. Returns the number of bytes freed, and the videos that stay.
    pub(crate) async fn delete_cleared(
        &self,
        cleared: Vec<Clearance>,
        by: &str,
        reason: &str,
    ) -> Result<(u64, Refusals), ApiError> {
        let manifests: Vec<Cid> = cleared.iter().filter_map(|one| one.video.manifest).collect();
        let deleted = self.jobs.delete_cleared(cleared, by, reason).await?;
        self.delete_unwanted_files();
        for manifest in &manifests {
            self.delete_thumbnails(manifest);
        }
        Ok(deleted)
    }

    /// The videos that these rules would delete now.
    pub async fn plan(&self, rules: Rules) -> Result<Plan, ApiError> {
        let cleanup = self.cleanup.clone();
        let planned = tokio::task::spawn_blocking(move || cleanup.plan(rules, clock::now())).await;
        Ok(planned.map_err(ApiError::ours)??)
    }

    /// Stores the rules. They are applied at once.
    pub async fn set_rules(&self, rules: Rules) -> Result<ActionText, ApiError> {
        self.cleanup.set_rules(rules).await?;
        // This wakes all tasks that follow the settings.
        self.config.reload()?;
        let are_on = rules.are_on();
        Ok(ActionText::new(|| if are_on { tr("did-cleanup-on") } else { tr("did-cleanup-off") }))
    }

    /// Deletes the downloads and conversions of videos that were deleted or taken down, and old downloads.
    fn delete_unwanted_files(&self) {
        self.download_folder.delete_unwanted();
        self.conversions.delete(|manifest| self.videos.is_removed(manifest));
    }

    /// Deletes the small thumbnails of a video.
    fn delete_thumbnails(&self, manifest: &Cid) {
        for width in THUMBNAIL_WIDTHS {
            // Most videos have none.
            let _ = fs::remove_file(self.config.data_dir.join(FOLDER).join(name(manifest, width)));
        }
    }

    async fn apply_rules(&self) -> Result<(), ApiError> {
        let rules = self.cleanup.rules()?;
        let mut deleted = 0;
        for removal in self.plan(rules).await?.removals {
            // Somebody may have changed the rules meanwhile.
            if deleted >= BATCH || self.cleanup.rules()? != rules {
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
            let action = || tr("did-delete").with("title", &video.title).with("size", size(freed));
            let done = ActionText::new(|| action().with("why", why(&cleanup_reason(&because).to_string())));
            self.moderation.note(CLEANUP, done.0)?;
        }
        Ok(())
    }

    /// Frees space for a download that the storage limit refused, and retries the download.
    async fn free_disk_space(&self) -> Result<(), ApiError> {
        if self.config.share.needed_for_downloads() == 0 {
            return Ok(());
        }
        // Files for downloads and conversions can be made again, so they go before any copy.
        let deleted = self.download_folder.delete_finished() + self.conversions.delete(|_| true);
        if deleted == 0 && make_way(&self.mirror).await? == 0 {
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
pub fn cleanup_reason(because: &Why) -> Text {
    match because {
        Why::Watched(days) => tr("cleanup-why-watched").with("n", *days),
        Why::Older(newest, source) => tr("cleanup-why-older").with("n", *newest).with("source", source),
        Why::Unwatched(days) => tr("cleanup-why-unwatched").with("n", *days),
    }
}
