//! The capture job. It gets a video from a CAR file, local files, another node, the original site or a web archive.

use std::sync::Arc;

use horahora_ledger::{apply, group_mirrors, keeping, withdrawals::GroupWithdrawals};
use horahora_protocol::VideoId;
use horahora_storage::tables::{Code, Failure, JobRow, SHARED_VIDEOS};
use horahora_system::boxed;

use super::{
    Deps, WITHDRAWN,
    archiver::Archiver,
    availability::Availability,
    deleted::deleted_here,
    group_mirror::next_to_copy,
    imports::ImportJobs,
    local::car_copies::end_car_copy,
    local_io,
    recovery::{Recoveries, Recovery, RecoverySource, recovery_of},
    rows::video_row,
    shared::Shared,
    source_site::SourceSite,
};
use crate::lookup::is_withheld;

mod peer_copy;
mod web_archives;

use peer_copy::{PeerCopier, Trust, no_copy};

/// Runs capture jobs.
#[derive(Debug)]
pub(super) struct CaptureJob {
    deps: Arc<Deps>,
    archiver: Arc<Archiver>,
    availability: Arc<Availability>,
    recoveries: Arc<Recoveries>,
    source_site: Arc<SourceSite>,
    imports: Arc<dyn ImportJobs>,
    peer_copier: PeerCopier,
}

impl CaptureJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared, imports: &Arc<dyn ImportJobs>) -> Self {
        let imports = imports.clone();
        let peer_copier = PeerCopier::new(deps, shared);
        let Shared { archiver, availability, recoveries, source_site, .. } = shared.clone();
        Self { deps: deps.clone(), archiver, availability, recoveries, source_site, imports, peer_copier }
    }

    /// Gets a video: from other nodes if the settings allow it, otherwise from its site.
    #[boxed]
    pub(super) async fn run(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        // Lists and other members queue downloads without knowing of this node's deletions.
        if keeping::is_deleted(&self.deps.store, video)? {
            return Err(deleted_here());
        }
        if let Some(group) = group_mirrors::group_of_job(job) {
            let needed = next_to_copy(&self.deps, &self.availability, &group, video, job).await?;
            let Some(needed) = needed else { return Ok(()) };
            return self
                .peer_copier
                .copy_from_peer(video, job, needed.author, needed.manifest, Trust::Trusted)
                .await;
        }
        let key = video.as_str().as_bytes();
        if let Some(manifest) = self.deps.store.get(&SHARED_VIDEOS, key)? {
            self.peer_copier
                .copy_from_peer(video, job, self.deps.catalogue.me(), manifest, Trust::Trusted)
                .await?;
            return end_car_copy(&self.deps.store, video, manifest).map_err(local_io);
        }
        if let Some(recovery) = recovery_of(&self.deps.store, job)? {
            if let Some(refusal) = self.recoveries.take_refusal(video) {
                self.source_site.note_refusal(video, &refusal).await?;
            }
            return self.recover(video, job, recovery).await;
        }
        if apply::requests::is_local(&job.url) {
            return self.imports.import_file(video, job).await;
        }
        if self.peer_copier.use_source_of_takeover(video, job).await? {
            return Ok(());
        }
        let refusal = self.recoveries.take_refusal(video);
        if refusal.is_none() && self.peer_copier.needs_no_capture(video)? {
            return Ok(());
        }
        let failure = match refusal {
            Some(failure) => failure,
            None if self.peer_copier.use_existing_copy(video, job).await? => return Ok(()),
            None => match self.archiver.capture(video, job).await {
                Ok(()) => return Ok(()),
                Err(failure) => failure,
            },
        };
        self.source_site.note_refusal(video, &failure).await?;
        if is_withheld(failure.code) && self.availability.is_complete_here(video)? {
            return Ok(());
        }
        // As long as the site gives the video, unverified copies are not used.
        if is_withheld(failure.code) && self.peer_copier.use_found_copy(video, job).await? {
            return Ok(());
        }
        match self.imports.import_instead(video, job, failure) {
            Err(refusal)
                if matches!(refusal.code, Code::Gone | Code::Legal) && self.is_withdrawn(video)? =>
            {
                Err(Failure::new(Code::Withdrawn, WITHDRAWN))
            }
            Err(refusal)
                if is_withheld(refusal.code)
                    && !self.availability.is_stored(video)?
                    && web_archives::are_next(&self.deps, &self.recoveries, video)? =>
            {
                let recovery = self.recoveries.continue_in_web_archives(video, job, refusal)?;
                self.recover(video, job, recovery).await
            }
            imported => imported,
        }
    }

    /// Whether a member has taken its capture out of a group that wants the video. The video is then not missing.
    fn is_withdrawn(&self, video: &VideoId) -> Result<bool, Failure> {
        for group in video_row(&self.deps.store, video)?.groups {
            if GroupWithdrawals::of(&self.deps.catalogue, &group)?.has_video(video)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn recover(&self, video: &VideoId, job: &JobRow, recovery: Recovery) -> Result<(), Failure> {
        let recovered = match recovery.source {
            RecoverySource::Automatic => match self.peer_copier.use_found_copy(video, job).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(no_copy()),
                Err(failure) => Err(failure),
            },
            RecoverySource::Node { node, manifest } => {
                self.peer_copier.use_chosen_copy(video, job, node, manifest).await
            }
            RecoverySource::Member { node, manifest } => {
                self.peer_copier.copy_from_peer(video, job, node, manifest, Trust::Own).await
            }
            RecoverySource::OriginalSite => self.archiver.capture(video, job).await,
            RecoverySource::Donation => match &recovery.donated {
                Some(file) => self.archiver.capture_donation(video, job, file).await,
                None => Err(no_copy()),
            },
            RecoverySource::WebArchives => {
                match web_archives::capture(&self.deps, &self.archiver, video, job).await {
                    Err(failure) if web_archives::is_retried(&failure, job) => return Err(failure),
                    captured => captured,
                }
            }
        };
        match recovered {
            Ok(()) => self.recoveries.finish(video, job).await,
            Err(failure) if matches!(failure.code, Code::LocalIo | Code::DiskFull) => Err(failure),
            Err(failure) => {
                let failure = self.recoveries.fail(video, recovery, &failure)?;
                if self.availability.is_stored(video)? { Ok(()) } else { Err(failure) }
            }
        }
    }
}
