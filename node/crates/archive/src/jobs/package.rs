//! Makes a capture playable that was published without renditions. The job's failure is the reason that pages show.

use std::sync::Arc;

use horahora_ledger::events::Step;
use horahora_media::pictures;
use horahora_protocol::{Cid, manifest::Manifest};
use horahora_storage::tables::{Failure, JobRow};

use super::{
    Deps,
    encode::Encoder,
    files::{last_manifest, read_json, store_bytes},
    local_io,
    parts::Shared,
    publish::Publisher,
    rows::capture_row,
    source_media::Probed,
    work_folder::WorkFolders,
};

/// Whether a manifest has media that only other programs can play.
#[must_use]
pub fn is_unpackaged(manifest: &Manifest) -> bool {
    manifest.renditions.is_empty() && !manifest.original.is_empty()
}

/// Runs package jobs.
#[derive(Debug)]
pub(super) struct PackageJob {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    encoder: Arc<Encoder>,
    publisher: Arc<Publisher>,
}

impl PackageJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, encoder, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), folders, encoder, publisher }
    }

    /// Publishes the first renditions in one revision, because a part of them would play without video or without audio.
    pub(super) async fn run(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let packaged = self.package(capture, job).await;
        if packaged.is_err() {
            self.encoder.discard(&capture)?;
            self.folders.end_journal(&self.folders.path(&capture), true).map_err(local_io)?;
        }
        packaged
    }

    async fn package(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let Deps { blobs, events, store, .. } = &*self.deps;
        let tools = self.deps.tools.ready().await;
        let (dir, journal) = self.folders.open(&capture)?;
        let text = job.key.text();
        events.progress(&text, 0.0, Step::ReadOriginal);
        let manifest = last_manifest(blobs, &capture_row(store, &capture)?).await?;
        if !is_unpackaged(&manifest) {
            return Ok(());
        }
        let files = self.folders.originals(&dir, &manifest).await?;
        let info = read_json(blobs, manifest.info.as_ref()).await;
        let probed = Probed::of_files(&tools, &files, || ()).await?.with_info(&info);
        let frame = probed.picture();
        let sources = probed.plan(self.deps.extent());
        sources.check_codecs()?;
        let mut renditions = Vec::new();
        for rung in &sources.plan.first {
            let report = |done: f64| events.progress(&text, done * 0.98, Step::Package { done });
            renditions
                .push(self.encoder.make_rendition(&tools, capture, &journal, &sources, rung, report).await?);
        }
        let mut poster = manifest.poster;
        if poster.is_none()
            && let Some(jpeg) = pictures::poster(&tools, None, frame).await
        {
            poster = Some(store_bytes(blobs, "poster.jpg", "image/jpeg", jpeg, &journal).await?);
        }
        let add = |manifest: &mut Manifest| {
            manifest.renditions = renditions;
            manifest.poster = manifest.poster.take().or(poster);
            if manifest.meta.duration_ms == 0 {
                manifest.meta.duration_ms = (sources.duration * 1000.0) as u64;
            }
        };
        self.publisher.publish_packaged(&capture, &sources.plan, &journal, job, add).await
    }
}
