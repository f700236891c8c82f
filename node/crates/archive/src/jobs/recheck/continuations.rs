//! Only its author can add to a capture. If the author is away, a holder publishes a continuation: a capture of its own with the
//! same blobs, which then gets the additions. The earlier capture stays as it is.

use std::sync::Arc;

use horahora_files::library::Library;
use horahora_ledger::{
    budgets::room_for_revisions,
    events::Event,
    group_mirrors::{is_held_here, selection::original_of},
    missing_parts,
};
use horahora_protocol::{
    Cid, VideoId, codec, entry::CaptureStart, limits, manifest::Manifest, missing::MissingPart,
    moderation::Action,
};
use horahora_storage::{
    db::Batch,
    tables::{ENCODE, Failure, ManifestSummary, VideoRow},
};
use horahora_system::clock;

use super::former_members::{Orphan, has_usable_link};
use crate::{
    gc::GarbageCollector,
    jobs::{
        Deps, local_io,
        own_copies::OwnCopy,
        package::rules::is_unpackaged,
        part_retries::PartRetries,
        queue::Queue,
        recheck_times::plan_recheck,
        rows::{capture_row, video_row},
    },
};

/// The revision of another member's capture that this node stores.
pub(super) struct StoredRevision {
    cid: Cid,
    pub(super) manifest: Manifest,
    pub(super) missing: Vec<MissingPart>,
}

/// Publishes the continuations of this node.
#[derive(Debug)]
pub(in crate::jobs) struct Continuations {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    queue: Arc<Queue>,
    library: Arc<Library>,
    part_retries: Arc<PartRetries>,
}

impl Continuations {
    pub(in crate::jobs) fn new(
        deps: &Arc<Deps>,
        garbage: &Arc<GarbageCollector>,
        queue: &Arc<Queue>,
        library: &Arc<Library>,
        part_retries: &Arc<PartRetries>,
    ) -> Self {
        Self {
            deps: deps.clone(),
            garbage: garbage.clone(),
            queue: queue.clone(),
            library: library.clone(),
            part_retries: part_retries.clone(),
        }
    }

    /// The revision to continue. `None` if this node may not continue the capture.
    pub(super) async fn base(
        &self,
        video: &VideoRow,
        orphan: &Orphan,
    ) -> Result<Option<StoredRevision>, Failure> {
        let Deps { blobs, catalogue, store, .. } = &*self.deps;
        let Some(cid) = catalogue.holdings.complete_revision(&orphan.capture)? else { return Ok(None) };
        let Some(author) = catalogue.captures.maker(&orphan.capture)? else { return Ok(None) };
        if !self.may_continue(video, orphan)? {
            return Ok(None);
        }
        let block = blobs.read_verified(cid).await.ok();
        let manifest = block.and_then(|block| Manifest::decode(&block).ok());
        let missing = missing_parts::of_capture(store, &orphan.capture, &author)?;
        let missing = missing.map_or_else(Vec::new, |entry| entry.parts);
        let manifest = manifest.filter(|manifest| manifest.video == video.id);
        Ok(manifest.map(|manifest| StoredRevision { cid, manifest, missing }))
    }

    fn may_continue(&self, video: &VideoRow, orphan: &Orphan) -> Result<bool, Failure> {
        let Deps { audience, catalogue, store, .. } = &*self.deps;
        let (group, row) = (orphan.group, capture_row(store, &orphan.capture)?);
        // A capture of this node would escape a measure against the author.
        let is_open = catalogue.measures().open_groups(video, &row, Action::Hide).contains(&group)
            && catalogue.measures().of_video(video)?.is_none_or(|measure| measure.action < Action::Hide);
        // A member can still replace its own file, to cut a scene out. A continuation would keep showing the old version.
        let may_change = video.id.site() == "upload"
            && (row.by.is_some_and(|author| catalogue.groups().counts(&group, &author))
                || catalogue.captures.last_summary(&orphan.capture, &row)?.version.is_some());
        let author = row.by.unwrap_or(catalogue.me());
        let is_held = is_held_here(store, &Batch::default(), video, (&orphan.capture, &author))?;
        let is_paused = catalogue.public_pause.is_on() && catalogue.groups().is_public(&group);
        Ok(is_open
            && !is_held
            && !may_change
            && !is_paused
            && !audience.withdrawn(&group).has_video(&video.id)?
            && video.captures.len() < limits::CAPTURES_SHOWN
            && room_for_revisions(catalogue, &[group], 0) > 0)
    }

    /// Publishes the continuation of `base`, and plans its checks and its first encode. `None` if that is no longer allowed.
    pub(super) async fn publish(
        &self,
        orphan: &Orphan,
        base: &StoredRevision,
    ) -> Result<Option<Manifest>, Failure> {
        let Deps { catalogue, store, .. } = &*self.deps;
        let (group, video) = (orphan.group, video_row(store, &base.manifest.video)?);
        let row = capture_row(store, &orphan.capture)?;
        let Some(original) = original_of(catalogue, &orphan.capture, &row, &group)? else { return Ok(None) };
        // The latest of equal captures is shown, and the date remains that of the download.
        let fetched_at = base.manifest.fetched_at.plus_ms(video.captures.len() as u64);
        let (capture, start) = codec::block(&CaptureStart {
            v: 1,
            node: self.deps.me(),
            video: video.id.clone(),
            at: fetched_at,
        });
        if !self.may_continue(&video, orphan)? || catalogue.captures.row(&capture)?.is_some() {
            return Ok(None);
        }
        let mut ours = Manifest {
            capture,
            previous: None,
            adopted: Some(base.cid),
            fetched_at,
            ..base.manifest.clone()
        };
        ours.tools.insert(ManifestSummary::CONTINUES.to_owned(), orphan.capture.to_string());
        // Only the author knew whether a video of a private group is public on its site.
        let is_personal = !catalogue.groups().is_public(&group);
        let copy = OwnCopy { group, original, start, manifest: &ours, is_personal, ended_job: None };
        copy.publish(&self.deps, &self.garbage).await.map_err(local_io)?;
        if catalogue.captures.row(&capture)?.is_none() {
            return Ok(None);
        }
        if has_usable_link(&video) {
            let mut batch = Batch::default();
            plan_recheck(&mut batch, &capture, fetched_at, clock::now());
            store.write(batch)?;
        }
        if is_unpackaged(&ours) {
            self.queue.add_rungs(&capture, &[ENCODE.to_owned()])?;
        }
        self.part_retries.report(capture, &base.missing).await?;
        self.library.queue(&video.id)?;
        self.deps.events.emit(Event::Videos);
        tracing::info!(video = %video.id, "this node continues another member's capture");
        Ok(Some(ours))
    }

    /// Continues a capture that has no renditions, if this node is the holder that stands in for its author.
    pub(super) async fn make_playable(&self, video: &VideoId) -> Result<(), Failure> {
        let Some(video) = self.deps.catalogue.video(video)? else { return Ok(()) };
        if let Some(orphan) = Orphan::with_any_link(&self.deps, &video)?.filter(Orphan::is_assigned)
            && let Some(base) = self.base(&video, &orphan).await?
            && is_unpackaged(&base.manifest)
        {
            self.publish(&orphan, &base).await?;
        }
        Ok(())
    }
}
