//! Repeats a request for a user: retries its failed videos, and lists its source again.

use horahora_ledger::{
    apply::requests::{is_local, list_job, videos_of},
    missing_parts::{self, is_too_short},
};
use horahora_protocol::{VideoId, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::{
    db::StoreError,
    tables::{Code, JobKey, REQUEST_VIDEOS, RequestRow, State, VIDEOS},
};

use super::{
    Requests,
    control::{Cause, list_again},
};

/// Videos of a request per database read.
const PAGE: StepLimit = StepLimit::new("retried videos", 1_000, 1..=4);

impl Requests {
    /// `cause` is that of the listing, if one follows.
    pub(super) fn retry_or_relist(
        &self,
        key: &[u8],
        row: &RequestRow,
        cause: Cause,
    ) -> Result<(), StoreError> {
        if row.stand == RequestStatus::Paused {
            return Ok(());
        }
        let view = self.views.view(row, false)?;
        let is_site_list = row.is_list() && !is_local(&row.url);
        let has_ended = view.state.ended();
        // Every member that subscribes repeats the request, which must not cost a listing each time.
        let lists = (is_site_list && cause == Cause::Retry)
            || (has_ended
                && (view.state != State::Done
                    || view.counts.failed > 0
                    || row.is_list()
                    || self.is_lost(row)?));
        if view.state == State::Waiting {
            self.jobs.queue().retry(&list_job(row).key)?;
        }
        if lists {
            list_again(&self.store, &self.jobs, key, cause)?;
        }
        // A listing takes hours to reach some videos, and lacks those that their site hides.
        if is_site_list || !has_ended {
            self.retry_videos(row, view.state == State::Waiting)?;
        }
        if cause == Cause::Retry && view.options.media && !is_local(&row.url) {
            for page in self.store.pages(&REQUEST_VIDEOS, &row.id.to_bytes(), PAGE.get()) {
                let videos: Vec<_> = page?.into_iter().map(|(_, video)| video).collect();
                self.jobs.download_missing_media(&videos)?;
                if view.has_gaps() {
                    self.retry_short_videos(&videos)?;
                }
            }
        }
        Ok(())
    }

    fn retry_short_videos(&self, videos: &[VideoId]) -> Result<(), StoreError> {
        for id in videos {
            if let Some(video) = self.store.get(&VIDEOS, id.as_str().as_bytes())?
                && missing_parts::of_video(&self.store, &video, &self.feeds.me())?.iter().any(is_too_short)
            {
                self.jobs.look_again(&video)?;
            }
        }
        Ok(())
    }

    /// `may_be_blocked` is whether queued videos may wait for the pause of their site, which a retry ends.
    fn retry_videos(&self, row: &RequestRow, mut may_be_blocked: bool) -> Result<(), StoreError> {
        let queue = self.jobs.queue();
        for page in self.store.pages(&REQUEST_VIDEOS, &row.id.to_bytes(), PAGE.get()) {
            for (_, video) in page? {
                let Some(job) = queue.get(&JobKey::Capture { video })? else { continue };
                let is_due = match job.state {
                    State::Running | State::Done => false,
                    State::Queued => std::mem::take(&mut may_be_blocked) || job.attempts > 0,
                    _ => !job.code.is_some_and(is_on_purpose),
                };
                if is_due {
                    queue.retry(&job.key)?;
                }
            }
        }
        Ok(())
    }

    /// Whether the video of a request for a single one is lost.
    fn is_lost(&self, row: &RequestRow) -> Result<bool, StoreError> {
        let videos: Vec<_> =
            videos_of(&self.store, &row.id, None, 1)?.into_iter().map(|(_, id)| id).collect();
        self.jobs.lost_any(&videos)
    }
}

/// Whether a job with this code waits or has ended because of a decision, which a retry does not change.
fn is_on_purpose(code: Code) -> bool {
    code == Code::Approval || code.is_left_out()
}
