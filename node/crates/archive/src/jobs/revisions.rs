//! Fetches or counts the new revisions of videos that are stored on this node.

use std::sync::Arc;

use horahora_ledger::{keeping::Keeping, marked_copies::Occasion};
use horahora_protocol::Cid;
use horahora_storage::{
    db::StoreError,
    tables::{HOLDINGS, MANIFESTS, VIDEOS, VideoRow},
};
use horahora_system::tasks::Tasks;
use tokio::task::yield_now;

use super::{Deps, pins::Pins, shared::Shared};
use crate::equal_captures::authors::further_captures;

/// Manifests per database read.
const PAGE: usize = 1_000;

/// Follows the new revisions in the catalogue.
#[derive(Debug)]
pub(super) struct Revisions {
    deps: Arc<Deps>,
    pins: Arc<Pins>,
}

impl Revisions {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        Self { deps: deps.clone(), pins: shared.pins.clone() }
    }

    /// Reacts to new revisions in the catalogue. Those of kept videos are fetched. For others, the blobs that are already
    /// on this node are counted.
    pub(super) fn follow(self: &Arc<Self>, tasks: &Tasks) {
        let revisions = Arc::clone(self);
        tasks.spawn("revisions", async move {
            let learned = revisions.deps.catalogue.new_manifests();
            learned.follow();
            if let Err(error) = revisions.count_uncounted().await {
                tracing::error!("could not count the stored blobs of videos: {error}");
            }
            loop {
                learned.some().await;
                let keys = learned.take();
                // The last ones may not be written yet. Taking the lock waits for that.
                drop(revisions.deps.store.changing());
                for key in keys {
                    if let Ok(manifest) = Cid::from_bytes(&key)
                        && let Err(error) = revisions.note_revision(manifest).await
                    {
                        tracing::error!("could not process the new revision of a video: {error}");
                    }
                    yield_now().await;
                }
            }
        });
    }

    async fn note_revision(&self, manifest: Cid) -> Result<(), StoreError> {
        let Some(made) = self.deps.catalogue.captures.manifest(&manifest)? else { return Ok(()) };
        let grew_here = self.deps.in_progress.elsewhere(&made.capture).is_some();
        self.deps.in_progress.end(&made.capture);
        let video: Option<VideoRow> = self.deps.store.get(&VIDEOS, made.video.as_str().as_bytes())?;
        let is_latest = self.deps.catalogue.captures.revisions(&made.capture)?.last() == Some(&manifest);
        let Some(video) = video.filter(|_| is_latest) else { return Ok(()) };
        let keeping = Keeping::of(&self.deps.store, &video.id)?;
        let dropped = keeping.deletion.is_some();
        // If this node made the video but no longer has it, the data was lost.
        let lost = made.by == self.deps.me() && !dropped && !self.deps.blobs.has(&manifest);
        if lost || keeping.pinned.is_some() {
            self.pins.mark(&video.id, Occasion::Check)?;
        } else if keeping.accepted.is_some()
            || (!dropped && self.is_further_capture(&video, &made.capture, &manifest)?)
        {
            // The plan fetches it.
        } else if grew_here
            || self.deps.blobs.has(&manifest)
            || self.deps.catalogue.holdings.has_earlier(&made.capture, &manifest)?
        {
            let fetch = self.deps.fetch.clone();
            if let Err(error) = fetch.manifest(manifest).await {
                tracing::debug!(%manifest, "new revision not fetched until the video is watched: {error}");
            }
        }
        Ok(())
    }

    /// Whether this node stores a member's capture beside its own capture of the same files. Such a copy has no pin.
    fn is_further_capture(
        &self,
        video: &VideoRow,
        capture: &Cid,
        manifest: &Cid,
    ) -> Result<bool, StoreError> {
        let Deps { catalogue, fetch, .. } = &*self.deps;
        if !catalogue.holdings.has_earlier(capture, manifest)? {
            return Ok(false);
        }
        for version in catalogue.captures.versions(video)? {
            if version.captures.iter().any(|one| one.author == catalogue.me()) && version.has(capture) {
                let further = further_captures(catalogue, &version, |node| fetch.is_connected(node))?;
                return Ok(further.iter().any(|part| part.has(capture)));
            }
        }
        Ok(false)
    }

    /// Counts manifests that were not counted yet, for example after the database was rebuilt.
    async fn count_uncounted(&self) -> Result<(), StoreError> {
        for page in self.deps.store.pages(&MANIFESTS, b"", PAGE) {
            for (key, _) in page? {
                let Ok(manifest) = Cid::from_bytes(&key) else { continue };
                if self.deps.store.get(&HOLDINGS, &key)?.is_none() && self.deps.blobs.has(&manifest) {
                    self.note_revision(manifest).await?;
                }
            }
        }
        Ok(())
    }
}
