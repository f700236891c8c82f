//! Asks the site for the creator and tags of videos that wait for approval, if their listing contained neither. People
//! need them to decide.

use std::sync::Arc;

use horahora_ledger::{
    apply,
    catalogue::{Transaction, introduce},
    events::Step,
};
use horahora_protocol::{Cid, approval::Approve, group::GroupId, limits};
use horahora_sources::Item;
use horahora_storage::tables::{Code, Failure, VideoRow};

use crate::jobs::{
    Deps,
    listed::{ListedVideos, ListingParts},
    queue::Queue,
    rows::video_row,
};
use crate::requesters::ingest_for_video;

/// Maximum number of videos to ask for after one listing. The others follow after the next listings.
const MAX_LOOKUPS: usize = 50;
/// Videos of a request per database read.
const PAGE: usize = 1_000;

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
        let unknown = self.without_details(request)?;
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
                // The site wants fewer requests. The next listing continues here.
                Err(failure) if matches!(failure.code, Code::RateLimited | Code::Budget) => break,
                Err(_) => {}
            }
        }
        if !parts.is_empty() {
            self.listed.publish_listing(group, parts.part).await?;
        }
        Ok(())
    }

    /// Returns videos of a request that wait for approval and have neither a creator nor tags.
    fn without_details(&self, request: &Cid) -> Result<Vec<VideoRow>, Failure> {
        let (mut unknown, mut after) = (Vec::new(), None::<Vec<u8>>);
        loop {
            let page = apply::requests::videos_of(&self.deps.store, request, after.as_deref(), PAGE)?;
            let Some((last, _)) = page.last() else { return Ok(unknown) };
            after = Some(last.clone());
            for (_, id) in page {
                let row = self.deps.catalogue.video(&id)?;
                let nameless = |row: &VideoRow| row.creator_id.is_none() && row.tags.is_empty();
                unknown.extend(row.filter(|row| row.code == Some(Code::Approval) && nameless(row)));
                if unknown.len() >= MAX_LOOKUPS {
                    return Ok(unknown);
                }
            }
        }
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

const _: () = assert!(MAX_LOOKUPS <= limits::LISTED, "all details fit into one listing entry");
