//! The capture job. It gets a video from a CAR file, local files, another node or the original site.

use std::sync::Arc;

use horahora_ledger::apply;
use horahora_protocol::VideoId;
use horahora_storage::tables::{Code, Failure, JobRow, SHARED_VIDEOS};
use horahora_system::settings::Adopt;

use super::{
    Deps, archiver::Archiver, import::attempt::CopyImporter, local::car_copies::end_car_copy, local_io,
    parts::Shared,
};

mod peer_copy;

use peer_copy::PeerCopier;

/// Runs capture jobs.
#[derive(Debug)]
pub(super) struct CaptureJob {
    deps: Arc<Deps>,
    archiver: Arc<Archiver>,
    importer: CopyImporter,
    peer_copier: PeerCopier,
}

impl CaptureJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let importer = CopyImporter::new(deps, shared);
        let peer_copier = PeerCopier::new(deps, shared);
        Self { deps: deps.clone(), archiver: shared.archiver.clone(), importer, peer_copier }
    }

    /// Gets a video: from other nodes if the settings allow it, otherwise from its site.
    pub(super) async fn run(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let key = video.as_str().as_bytes();
        if let Some(manifest) = self.deps.store.get(&SHARED_VIDEOS, key)? {
            self.peer_copier.copy_from_peer(video, job, self.deps.catalogue.me(), manifest).await?;
            return end_car_copy(&self.deps.store, video, manifest).map_err(local_io);
        }
        if apply::requests::is_local(&job.url) {
            return self.importer.import(video, job).await;
        }
        if self.peer_copier.use_existing_copy(video, job, false).await? {
            return Ok(());
        }
        match self.archiver.capture(video, job).await {
            // As long as the site has the video, copies of untrusted nodes are not used.
            Err(failure) if matches!(failure.code, Code::Gone | Code::Legal) => {
                let adopted = self.deps.adopt == Adopt::Any
                    && self.peer_copier.use_existing_copy(video, job, true).await?;
                if adopted { Ok(()) } else { self.importer.import_instead(video, job, failure) }
            }
            Err(failure) => self.importer.import_instead(video, job, failure),
            Ok(()) => Ok(()),
        }
    }
}
