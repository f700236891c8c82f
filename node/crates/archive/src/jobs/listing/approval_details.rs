//! Asks the site for the creator and tags of videos that wait for approval, if their listing contained neither. People
//! need them to decide.

use std::sync::Arc;

use horahora_ledger::{
    apply,
    catalogue::{Transaction, introduce},
    events::Step,
};
use horahora_protocol::{Cid, approval::Approve, group::GroupId};
use horahora_sources::Item;
use horahora_storage::tables::{Code, Failure, VideoRow};

use super::turns::next_videos;
use crate::jobs::{
    Deps,
    listed::{ListedVideos, ListingParts},
    queue::Queue,
    rows::video_row,
};
use crate::requesters::ingest_for_video;

/// Gets the details that people need to approve a video.
#[derive(Debug)]
pub(in crate::jobs) struct ApprovalDetails {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    listed: Arc<ListedVideos>,
}

impl ApprovalDetails {
    pub(in crate::jobs) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>, listed: &Arc<ListedVideos>) -> Self {
        let (queue, listed) = (queue.clone(), listed.clone());
        Self { deps: deps.clone(), queue, listed }
    }

    /// Asks the site for the missing details and publishes them in the group.
    pub(in crate::jobs) async fn look_up(
        &self,
        request: &Cid,
        n: u32,
        group: &GroupId,
        job: &str,
    ) -> Result<(), Failure> {
        if self.deps.catalogue.approvals().rules(group).approve == Approve::Never {
            return Ok(());
        }
        let unknown = next_videos(&self.deps.catalogue, request, "details", lacks_details)?;
        let mut parts = ListingParts::new(*request, n);
        for (number, video) in (1..).zip(&unknown) {
            self.deps.events.progress(job, 1.0, Step::LookUpDetails { done: number, total: unknown.len() });
            let ingest = ingest_for_video(&self.deps, &video.id)?;
            match ingest.ask(&video.url).await {
                Ok(found) => {
                    let item = found.and_then(|found| found.first.into_iter().next());
                    let Some(item) = item.filter(|item| item.id == video.id) else { continue };
                    self.note_details(&item)?;
                    if let Some(part) = parts.add(&item) {
                        self.listed.publish_listing(group, part).await?;
                    }
                }
                // The site wants fewer requests. Later listings look up the other videos.
                Err(failure) if failure.code.is_site_pause() => break,
                Err(_) => {}
            }
        }
        if !parts.is_empty() {
            self.listed.publish_listing(group, parts.part).await?;
        }
        Ok(())
    }

    fn note_details(&self, item: &Item) -> Result<(), Failure> {
        let mut tx = Transaction::begin(&self.deps.store);
        let mut video = video_row(&self.deps.store, &item.id)?;
        let (title, about) = (item.title.as_deref(), item.about());
        introduce(&self.deps.store, &mut video, title, about.as_ref(), &mut tx)?;
        tx.put_video(&video);
        // The creator may have been approved already.
        let approvals = self.deps.catalogue.approvals();
        apply::admission::update_video(&self.deps.store, approvals, &mut tx, None, &item.id)?;
        tx.commit()?;
        self.queue.wake();
        Ok(())
    }
}

/// Whether a video waits for approval, and has neither a creator nor tags.
fn lacks_details(video: &VideoRow) -> bool {
    video.code == Some(Code::Approval) && video.creator_id.is_none() && video.tags.is_empty()
}
