//! Completes the captures of this node that come back from encrypted copies. Those have the originals and the side files, but no
//! segments.

use std::sync::Arc;

use horahora_files::corrections;
use horahora_ledger::feeds::membership;
use horahora_media::recipe::is_copied;
use horahora_protocol::{
    Cid,
    entry::Body,
    manifest::{Manifest, MediaKind, Rendition},
};
use horahora_storage::{
    blobs::Blobs,
    db::Batch,
    tables::{ENCODE, Failure, PACKAGE},
};

use super::{
    Deps,
    details::details_job,
    local_io,
    publish::{Publisher, capture_entry},
    queue::Queue,
    rows::video_row,
    shared::Shared,
    work_folder::WorkFolders,
};

#[derive(Debug)]
pub(super) struct RestoredCaptures {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    publisher: Arc<Publisher>,
    queue: Arc<Queue>,
}

impl RestoredCaptures {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, publisher, queue, .. } = shared.clone();
        Self { deps: deps.clone(), folders, publisher, queue }
    }

    /// Publishes a revision if the latest one, `cid`, names segments that could not be made again, or lacks a correction.
    /// Another version of ffmpeg can give other bytes, and no node has the old ones.
    pub(super) async fn finish(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        let (Deps { blobs, catalogue, store, .. }, capture) = (&*self.deps, manifest.capture);
        let has_originals =
            manifest.original.iter().flat_map(|file| &file.chunks).all(|chunk| blobs.has(&chunk.cid));
        if catalogue.captures.revisions(&capture)?.last() != Some(&cid) || !has_originals {
            return Ok(());
        }
        let mut corrected = manifest.meta.clone();
        if !catalogue.captures.file_versions().is_replaced(&manifest.video, &capture, &Batch::default())? {
            corrections::of(store, &manifest.video)?.apply(&mut corrected);
        }
        let segments_job = job_for_segments(blobs, manifest);
        if segments_job.is_none() && corrected == manifest.meta {
            return Ok(());
        }
        let job = details_job(&video_row(store, &manifest.video)?, capture, corrected.title);
        let (_, journal) = self.folders.open(&capture)?;
        let change = |latest: &mut Manifest| latest.renditions.retain(|_| segments_job.is_none());
        self.publisher.publish_changed(&capture, &journal, &job, change).await?;
        self.folders.close(&job);
        if let Some(rung) = segments_job {
            tracing::info!(video = %manifest.video, "the segments of a restored video are made again from its originals");
            self.queue.add_rungs(&capture, &[rung.to_owned()])?;
        }
        Ok(())
    }

    /// Lists a capture in the local group again. Members send the entries of a video that was taken back without their bodies.
    pub(super) async fn list_again(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        let Deps { catalogue, feeds, .. } = &*self.deps;
        let group = membership::local_group(feeds).await.map_err(local_io)?;
        let Some(view) = catalogue.groups().get(&group) else { return Ok(()) };
        let body = Body::Capture(capture_entry(&self.deps, manifest, cid, &[])?);
        let mut applied = Ok(());
        let groups = [group];
        let published = feeds.publish(&groups, body.clone(), |entry, tx| {
            applied = entry.map_or(Ok(()), |entry| catalogue.apply(&view, entry, &body, tx));
        });
        published.await.map_err(local_io)?;
        Ok(applied?)
    }
}

/// The name of the job that makes the segments of a manifest again, if any are missing.
pub(super) fn job_for_segments(blobs: &Blobs, manifest: &Manifest) -> Option<&'static str> {
    let is_encoded = |one: &Rendition| one.kind == MediaKind::Video && !is_copied(one);
    let rung = if manifest.renditions.iter().any(is_encoded) { ENCODE } else { PACKAGE };
    lacks_segments(blobs, manifest).then_some(rung)
}

pub(super) fn lacks_segments(blobs: &Blobs, manifest: &Manifest) -> bool {
    manifest.renditions.iter().flat_map(Rendition::blobs).any(|blob| !blobs.has(&blob.cid))
}
