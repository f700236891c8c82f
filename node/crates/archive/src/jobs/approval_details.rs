//! Asks the site for the creator and tags of videos that wait for approval, if their listing contained neither. People
//! need them to decide.

use horahora_ledger::{apply, catalogue::introduce};
use horahora_protocol::{Cid, approval::Approve, group::GroupId, limits};
use horahora_sources::Item;
use horahora_storage::{
    db::Batch,
    tables::{Code, Failure, VIDEOS, VideoRow},
};

use super::{Inner, disk, listing::Parts};

/// Maximum number of videos to ask for after one listing. The others follow after the next listings.
const LOOKS: usize = 50;
/// Videos of a request per database read.
const PAGE: usize = 1_000;

impl Inner {
    /// Asks the site for the missing details and publishes them in the group.
    pub(super) async fn ask_for_details(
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
        let mut parts = Parts::new(*request, n);
        for (number, video) in (1..).zip(&unknown) {
            let doing = format!("asks for what waits for approval, {number} of {}", unknown.len());
            self.deps.live.progress(job, 1.0, &doing);
            match self.deps.ingest.ask(&video.url).await {
                Ok(found) => {
                    let item = found.and_then(|found| found.first.into_iter().next());
                    let Some(item) = item.filter(|item| item.id == video.id) else { continue };
                    self.note_details(&item)?;
                    if let Some(part) = parts.add(&item) {
                        self.publish_listing(group, part).await?;
                    }
                }
                // The site wants fewer requests. The next listing continues here.
                Err(failure) if matches!(failure.code, Code::RateLimited | Code::Budget) => break,
                Err(_) => {}
            }
        }
        if !parts.is_empty() {
            self.publish_listing(group, parts.part).await?;
        }
        Ok(())
    }

    /// Returns videos of a request that wait for approval and have neither a creator nor tags.
    fn without_details(&self, request: &Cid) -> Result<Vec<VideoRow>, Failure> {
        let (mut unknown, mut after) = (Vec::new(), None::<Vec<u8>>);
        loop {
            let page = apply::requests::videos_of(&self.deps.store, request, after.as_deref(), PAGE)
                .map_err(disk)?;
            let Some((last, _)) = page.last() else { return Ok(unknown) };
            after = Some(last.clone());
            for (_, id) in page {
                let row = self.deps.catalogue.video(&id).map_err(disk)?;
                let nameless = |row: &VideoRow| row.creator_id.is_none() && row.tags.is_empty();
                unknown.extend(row.filter(|row| row.code == Some(Code::Approval) && nameless(row)));
                if unknown.len() >= LOOKS {
                    return Ok(unknown);
                }
            }
        }
    }

    fn note_details(&self, item: &Item) -> Result<(), Failure> {
        let _changing = self.deps.store.changing();
        let mut video = self.video(&item.id)?;
        let mut batch = Batch::default();
        let (title, about) = (item.title.as_deref(), item.about());
        introduce(&self.deps.store, &mut video, title, about.as_ref(), &mut batch).map_err(disk)?;
        batch.put(&VIDEOS, item.id.as_str().as_bytes(), &video);
        // The creator may have been approved already.
        let approvals = self.deps.catalogue.approvals();
        apply::admission::update_video(&self.deps.store, approvals, &mut batch, None, &item.id)
            .map_err(disk)?;
        self.deps.store.write(batch).map_err(disk)?;
        self.scheduler.wake();
        Ok(())
    }
}

const _: () = assert!(LOOKS <= limits::LISTED, "all details fit into one listing entry");
