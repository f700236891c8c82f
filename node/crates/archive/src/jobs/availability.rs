//! Handles captures of which no node has a complete copy any more. Another capture of the same video replaces them, or
//! the video is downloaded again.

use std::{sync::Arc, time::Duration};

use horahora_ledger::{
    apply::requests::is_local,
    catalogue::Transaction,
    keeping::{self, Request},
    losses,
};
use horahora_net::fetch::has_outside_copy;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, Code, JobKey, JobRow, State, VideoRow},
};
use horahora_system::clock::{self, DAY_MS};
use tokio::time::timeout;

use super::{Deps, queue::Queue};
use crate::safety::VersionCopies;

/// Time after which a failed download of a lost video is tried again automatically.
const RETRY_MS: u64 = 30 * DAY_MS;
/// Maximum time to wait for other nodes, because a page may be waiting for the result.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Finds out whether any node still has a complete copy of a capture.
#[derive(Debug)]
pub struct Availability {
    deps: Arc<Deps>,
}

impl Availability {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    /// Whether any of these videos was deleted on this node, or archived and then lost.
    pub(super) fn lost_any(&self, videos: &[VideoId]) -> Result<bool, StoreError> {
        for id in videos {
            if let Some(video) = self.deps.catalogue.video(id)?
                && (self.is_lost(&video)? || keeping::is_deleted(&self.deps.store, id)?)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether this node, or another one that was online recently, has a complete copy of a video.
    pub(super) fn is_stored(&self, video: &VideoId) -> Result<bool, StoreError> {
        let row = self.deps.catalogue.video(video)?.filter(|row| row.manifest.is_some());
        row.map_or(Ok(false), |row| Ok(!self.is_lost(&row)?))
    }

    /// Whether this node stores a copy for its groups, which all have the video. A refused download then leaves nothing missing.
    pub(super) fn is_complete_here(&self, video: &VideoId) -> Result<bool, StoreError> {
        let catalogue = &self.deps.catalogue;
        let Some(row) = catalogue.video(video)? else { return Ok(false) };
        Ok(keeping::is_accepted(&self.deps.store, video)?
            && catalogue.captures.has_in_all(&row, &row.groups)?
            && catalogue.holdings.of_shown(&row)?.is_whole()
            && !self.is_lost(&row)?)
    }

    pub(super) async fn available_version(
        &self,
        video: VideoRow,
        others: Vec<(Cid, CaptureRow)>,
    ) -> Result<VideoRow, StoreError> {
        let Some(shown) = video.manifest.filter(|_| !others.is_empty()) else { return Ok(video) };
        let found = async {
            if self.is_available(shown).await? {
                return Ok(None);
            }
            for (capture, row) in others.iter().filter(|(_, row)| !row.disputed) {
                if let Some(last) = row.revisions.last()
                    && self.is_available(*last).await?
                {
                    return Ok(Some((*capture, *last)));
                }
            }
            Ok::<_, StoreError>(None)
        };
        let Some((capture, manifest)) = timeout(TIMEOUT, found).await.unwrap_or(Ok(None))? else {
            return Ok(video);
        };
        Ok(VideoRow { capture: Some(capture), manifest: Some(manifest), ..video })
    }

    /// Whether this node or a connected one has all blobs of a manifest.
    pub(super) async fn is_available(&self, manifest: Cid) -> Result<bool, StoreError> {
        if self.deps.catalogue.holdings.get(&manifest)?.is_whole()
            || has_outside_copy(&self.deps.fetch, &manifest)
        {
            return Ok(true);
        }
        let Ok(named) = self.deps.fetch.manifest(manifest).await else { return Ok(false) };
        let of = named.blobs().len() as u64;
        Ok(self.deps.fetch.holders(manifest).await.iter().any(|(_, stored)| stored.blobs >= of))
    }

    /// Whether a request for an archived video needs a new download. Somebody who asks for a video does not want to wait for
    /// members that are offline, so this is true sooner than the state `lost`.
    pub fn is_lost(&self, video: &VideoRow) -> Result<bool, StoreError> {
        let Some(assessment) = self.deps.safety.assess(video)? else { return Ok(false) };
        Ok(assessment.can_download_again() || !self.is_any_at_hand(&assessment.versions)?)
    }

    /// Whether this node, or a member that was online recently, has a complete copy of a capture's version.
    pub fn has_copy_of(&self, video: &VideoRow, capture: &Cid) -> Result<bool, StoreError> {
        let mut versions =
            self.deps.safety.assess(video)?.map_or_else(Vec::new, |assessment| assessment.versions);
        versions.retain(|copies| copies.version.has(capture));
        self.is_any_at_hand(&versions)
    }

    /// A request is decided only once, so it must not rely on a report that is older than its holder's deletion.
    fn is_any_at_hand(&self, versions: &[VersionCopies]) -> Result<bool, StoreError> {
        let Deps { store, catalogue, fetch, .. } = &*self.deps;
        for copies in versions {
            if copies.holders.contains(&catalogue.me()) {
                return Ok(true);
            }
            let captures: Vec<_> = copies.version.captures.iter().map(|capture| capture.id).collect();
            for node in copies.holders.iter().filter(|node| fetch.was_there_lately(node)) {
                if !losses::is_announced_by(store, catalogue.copies(), node, &captures)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}

/// Whether the capture job of a lost video is still open, or has failed too recently for an automatic download.
#[must_use]
pub fn delays_download(job: &JobRow) -> bool {
    !job.state.ended() || (job.state != State::Done && clock::now().ms_since(job.updated) < RETRY_MS)
}

/// Downloads a lost video again for the groups that had it. Returns false if this node cannot do that, or tried it recently.
/// With `is_requested`, a user asked for it, so earlier attempts and deletions do not matter.
pub(super) fn download_again(
    deps: &Deps,
    queue: &Queue,
    video: &VideoId,
    is_requested: bool,
) -> Result<bool, StoreError> {
    let mut tx = Transaction::begin(&deps.store);
    let now = clock::now();
    let Some(mut row) = deps.catalogue.video(video)?.filter(|row| row.url.starts_with("http")) else {
        return Ok(false);
    };
    let Some(assessment) =
        deps.safety.assess(&row)?.filter(|found| found.can_download_again() || !found.has_any_copy())
    else {
        return Ok(false);
    };
    let job = JobKey::Capture { video: video.clone() };
    let blocks = |known: &JobRow| if is_requested { !known.state.ended() } else { delays_download(known) };
    let request = if is_requested { Request::NOW } else { Request::AUTOMATIC };
    let joined = deps.catalogue.groups().joined();
    let groups = assessment.versions.iter().flat_map(|copies| &copies.version.groups);
    let groups: Vec<_> = groups.filter(|group| joined.contains(group)).collect();
    if groups.is_empty()
        || queue.get(&job)?.as_ref().is_some_and(blocks)
        || deps.catalogue.measures().is_taken_down(video)?
        || losses::is_given_up(&deps.catalogue, &row)?
        || !keeping::end_deletion(&deps.store, video, request, &mut tx)?
    {
        return Ok(false);
    }
    for group in groups {
        if !row.groups.contains(group) {
            row.groups.push(*group);
        }
    }
    tx.put_video(&row);
    tx.commit()?;
    // This becomes a separate capture. The remains of the first one stay.
    queue.put_job(&mut tx, JobRow::queued(job, Some(video.clone()), row.url, row.title, now))?;
    tx.commit()?;
    queue.wake();
    Ok(true)
}

/// Ends the download of a lost video that its site has refused, because a copy has arrived from another node.
pub(super) fn end_refused_download(
    availability: &Availability,
    queue: &Queue,
    video: &VideoId,
) -> Result<(), StoreError> {
    let key = JobKey::Capture { video: video.clone() };
    let is_refused = |job: &JobRow| job.state != State::Running && job.code.is_some_and(Code::is_withheld);
    if !queue.get(&key)?.as_ref().is_some_and(is_refused) || !availability.is_complete_here(video)? {
        return Ok(());
    }
    let mut tx = Transaction::begin(&availability.deps.store);
    if let Some(job) = queue.get(&key)?.filter(is_refused) {
        queue.put_job(&mut tx, job.done(clock::now()))?;
    }
    tx.commit()
}

/// Ends the downloads that [`download_again`] has queued for videos whose files were found again. A running one is finished.
pub(super) fn end_needless_downloads(deps: &Deps, queue: &Queue) -> Result<(), StoreError> {
    let catalogue = &deps.catalogue;
    for copy in catalogue.damage.all()?.into_iter().filter(|copy| copy.is_repaired && copy.is_user_change) {
        let Some(last) = catalogue.captures.revisions(&copy.capture)?.pop() else { continue };
        let mut tx = Transaction::begin(&deps.store);
        if let Some(job) = queue.get(&JobKey::Capture { video: copy.video })?
            && matches!(job.state, State::Queued | State::Waiting)
            && job.created >= copy.at
            && !is_local(&job.url)
            && catalogue.holdings.get(&last)?.is_whole()
        {
            queue.put_job(&mut tx, job.done(clock::now()))?;
            tx.commit()?;
        }
    }
    Ok(())
}
