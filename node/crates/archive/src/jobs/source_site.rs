//! Checks whether archived videos still exist on their original site. Videos that their source no longer lists, or lists
//! again, are looked up one by one: a list alone is no evidence.

use std::sync::Arc;

use horahora_ledger::{
    apply,
    catalogue::{Transaction, site_states},
    events::Step,
};
use horahora_protocol::{
    Cid, VideoId,
    entry::{Body, Origin},
    group::GroupId,
    manifest::Manifest,
};
use horahora_sources::{Kind, Lister, anthology::PartId, sites::BILIBILI};
use horahora_storage::tables::{DonationTag, Failure, JobRow, VideoRow};

use super::{Deps, listing::turns::next_videos, local_io, rows::video_row};
use crate::requesters::ingest_for_video;
use crate::web_archives;

/// Looks up videos on their original site, and publishes which ones are gone.
#[derive(Debug)]
pub(super) struct SourceSite {
    deps: Arc<Deps>,
}

impl SourceSite {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    /// Looks up the videos that are no longer listed or listed again, and reports to the group which ones are gone or back.
    pub(super) async fn look_up_missed(
        &self,
        missed: Vec<VideoRow>,
        group: &GroupId,
        job: &str,
    ) -> Result<(), Failure> {
        let total = missed.len();
        for (number, video) in (1..).zip(&missed) {
            self.deps.events.progress(job, 1.0, Step::LookUpMissed { done: number, total });
            let ingest = ingest_for_video(&self.deps, &video.id)?;
            match ingest.ask(&video.url).await {
                Err(failure) if failure.is_removal() && video.gone.is_none() => {
                    self.publish_availability(&[*group], video.id.clone(), true).await?;
                }
                Ok(Some(found)) if found.kind == Kind::Video && video.gone.is_some() => {
                    self.publish_availability(&[*group], video.id.clone(), false).await?;
                }
                // The site wants fewer requests. Later listings look up the other videos.
                Err(failure) if failure.code.is_site_pause() => break,
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Returns archived videos that a complete listing of their source lacks, and deleted ones that it has again.
    pub(super) fn find_missed(&self, request: &Cid, lister: &Lister<'_>) -> Result<Vec<VideoRow>, Failure> {
        let has_changed = |video: &VideoRow| {
            video.manifest.is_some()
                && !is_part_of_listed(&video.id, lister)
                && lister.has_listed(&video.id) == video.gone.is_some()
        };
        Ok(next_videos(&self.deps.catalogue, request, "missed", has_changed)?)
    }

    /// Marks a known video as gone if its site's refusal shows that. The mark is then in place for a copy from any source.
    pub(super) async fn note_refusal(&self, video: &VideoId, refusal: &Failure) -> Result<(), Failure> {
        let catalogue = &self.deps.catalogue;
        let Some(row) = catalogue.video(video)?.filter(|row| refusal.is_removal() && row.gone.is_none())
        else {
            return Ok(());
        };
        // The site still has such a video, and the group has no copy that the mark would protect.
        if refusal.is_for_members() && row.manifest.is_none() {
            return Ok(());
        }
        // Other members need the mark before there is a capture, because one of them may import the video.
        let mut groups: Vec<_> =
            row.groups.iter().copied().filter(|group| catalogue.members(group) > 1).collect();
        groups.extend(catalogue.captures.of(&row)?.into_iter().flat_map(|(_, capture)| capture.groups));
        groups.sort_unstable();
        groups.dedup();
        self.publish_availability(&groups, row.id, true).await
    }

    /// Removes the mark of a video if this new capture is a download from its site.
    pub(super) async fn note_capture(
        &self,
        manifest: &Manifest,
        job: &JobRow,
        groups: &[GroupId],
    ) -> Result<(), Failure> {
        let is_from_site = !apply::requests::is_local(&job.url)
            && manifest.adopted.is_none()
            && DonationTag::read(&manifest.tools).is_none()
            && web_archives::source_of(manifest).is_none();
        // The row gets the mark of a group only with a capture, if the mark is older than the row.
        let is_marked = video_row(&self.deps.store, &manifest.video)?.gone.is_some()
            || site_states::of(&self.deps.store, &manifest.video)?.last().is_some_and(|state| state.is_gone);
        if is_from_site && is_marked {
            self.publish_availability(groups, manifest.video.clone(), false).await?;
        }
        Ok(())
    }

    /// Publishes the mark of a video in those of its groups that lack it.
    pub(super) async fn share(&self, video: &VideoId, groups: &[GroupId]) -> Result<(), Failure> {
        let states = site_states::of(&self.deps.store, video)?;
        let has_mark =
            |group: &GroupId| states.iter().rfind(|one| one.group == *group).is_some_and(|one| one.is_gone);
        let lacking: Vec<_> = groups.iter().copied().filter(|group| !has_mark(group)).collect();
        if !lacking.is_empty() && video_row(&self.deps.store, video)?.gone.is_some() {
            self.publish_availability(&lacking, video.clone(), true).await?;
        }
        Ok(())
    }

    /// Tells groups whether a video still exists on its original site. Groups that this node has left are skipped.
    pub(super) async fn publish_availability(
        &self,
        groups: &[GroupId],
        video: VideoId,
        gone: bool,
    ) -> Result<(), Failure> {
        // The stored URL of a file from a paid feed lacks its key, so the site's refusal is no evidence.
        if gone
            && video.site() == "generic"
            && !self.deps.audience.secret_links(&video_row(&self.deps.store, &video)?)?.is_empty()
        {
            return Ok(());
        }
        let writable = self.deps.feeds.writable().await;
        let groups: Vec<_> = groups.iter().copied().filter(|group| writable.contains(group)).collect();
        tracing::info!(%video, gone, "video availability on the original site changed");
        let origin = Origin { v: 1, video, gone };
        if groups.is_empty() {
            let mut tx = Transaction::begin(&self.deps.store);
            site_states::mark_locally(&self.deps.catalogue, &origin, &mut tx)?;
            return Ok(tx.commit()?);
        }
        self.deps.feeds.publish(&groups, Body::Origin(origin), |_, _| ()).await.map(drop).map_err(local_io)
    }
}

/// Whether the list has the Bilibili video to which this part belongs. The link of the part may lead to another one by now, so
/// only the video's own list of parts is evidence.
fn is_part_of_listed(id: &VideoId, lister: &Lister<'_>) -> bool {
    let whole = PartId::of(id).and_then(|part| VideoId::new(BILIBILI, &part.bvid).ok());
    whole.is_some_and(|whole| lister.anthology.is_some() || lister.has_listed(&whole))
}
