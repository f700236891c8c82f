//! The full check of another member's capture. It is continued only if the site has news, so most checks publish nothing.

use horahora_ledger::events::Step;
use horahora_sources::{DownloadOutcome, Ingest, PartOptions};
use horahora_storage::tables::{Failure, JobRow, VideoRow};

use super::{
    RecheckJob,
    changes::{Archived, Offered},
    continuations::StoredRevision,
    former_members::Orphan,
};
use crate::jobs::{files::read_json, local_io, rows::wanted_quality};

impl RecheckJob {
    /// Adds the site's news to a continuation of `base`. Returns whether the site clearly has the video.
    pub(super) async fn recheck_for_author(
        &self,
        row: &VideoRow,
        (orphan, base): (&Orphan, &StoredRevision),
        ingest: &Ingest,
        job: &JobRow,
    ) -> Result<bool, Failure> {
        let blobs = &self.deps.blobs;
        let with_info =
            |info| Archived { manifest: base.manifest.clone(), info, missing: base.missing.clone() };
        let archived = with_info(read_json(blobs, base.manifest.last_info()).await);
        let choice = self.anthologies.choice(&row.id).await?;
        let wanted = PartOptions { choice: Some(choice), ..archived.wanted_parts(false) };
        let (outcome, journal) = self.fetch_parts(row, ingest, &wanted, job).await?;
        let DownloadOutcome::Files(fetched) = outcome else { return Ok(false) };
        let offered = Offered::read(*fetched);
        if archived.is_placeholder(&offered) {
            return Ok(false);
        }
        self.deps.events.progress(&job.key.text(), 0.8, Step::StoreChanges);
        let changes = archived.changes(&offered).map_err(local_io)?;
        let missing = archived.still_missing(&wanted, &offered);
        // The next check of the continuation downloads a better version.
        let is_surpassed = offered.has_media()
            && wanted_quality(&self.deps.store, &row.id)?.media
            && with_info(read_json(blobs, base.manifest.info.as_ref()).await).is_surpassed_by(&offered);
        let has_news =
            changes.info.is_some() || changes.thumbnail.is_some() || !changes.text_tracks.is_empty();
        if (has_news || missing.len() < base.missing.len() || is_surpassed)
            && let Some(ours) = self.continuations.publish(orphan, base).await?
        {
            self.publish_changes(changes, &ours, &journal, job).await?;
            self.part_retries.report(ours.capture, &missing).await?;
            self.part_retries.schedule(row, &ours.capture, job)?;
        }
        Ok(offered.has_media())
    }
}
