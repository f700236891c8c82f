//! Keeps copies of other nodes' videos. The `keep` job adopts a file at hand, fetches the missing blobs, and runs again for each new revision.

use std::{cmp::Reverse, sync::Arc, time::Duration};

use horahora_files::library::Library;
use horahora_ledger::{
    catalogue::{Standing, StoredCapture, Version},
    events::{Event, Step},
    keeping,
    marked_copies::{self, Occasion},
};
use horahora_net::fetch::{FetchError, Source, find_outside, has_outside_copy};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    manifest::{Blob, Manifest},
};
use horahora_storage::tables::{CAPTURES, CaptureRow, Code, Failure, JobRow, VideoRow};
use tokio::time::timeout;

use super::{
    Deps, WITHDRAWN,
    adoption::Adopter,
    availability::{Availability, end_refused_download},
    copier::{Copier, Transfer},
    fetch_blobs::{BlobFetcher, failure},
    queue::Queue,
    repair::survey::set_checked,
    restored::RestoredCaptures,
    rows::is_from_other_node,
    shared::Shared,
};
use crate::{
    equal_captures::{authors::further_captures, unreported},
    gc::GarbageCollector,
    safety::Assessment,
};

mod lost_revisions;

use lost_revisions::LostRevisions;

/// Maximum number of earlier revisions to fetch of another node's capture, because its author can publish any number.
const MAX_EARLIER_REVISIONS: usize = 128;
/// Time after a start for which the copy of an own video waits for a keeper of the log.
const LOG_WAIT_MS: u64 = 60_000;

/// Runs keep jobs.
#[derive(Debug)]
pub(super) struct KeepJob {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    availability: Arc<Availability>,
    lost_revisions: LostRevisions,
    fetcher: Arc<BlobFetcher>,
    copier: Arc<Copier>,
    library: Arc<Library>,
    adopter: Arc<Adopter>,
    queue: Arc<Queue>,
    restored: RestoredCaptures,
}

impl KeepJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { garbage, availability, fetcher, copier, library, adopter, queue, .. } = shared.clone();
        let restored = RestoredCaptures::new(deps, shared);
        let lost_revisions = LostRevisions::new(deps, shared);
        Self {
            deps: deps.clone(),
            garbage,
            availability,
            lost_revisions,
            fetcher,
            copier,
            library,
            adopter,
            queue,
            restored,
        }
    }

    pub(super) async fn run(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        let fetched = self.fetch_versions(video, job).await;
        // The worker queues the files only after a success, but some versions may be complete.
        if fetched.is_err() {
            self.library.queue(video)?;
        }
        fetched
    }

    /// Fetches every version of a video. One that nobody has does not fail the others, and a user does not wait for one whose holders
    /// are offline.
    async fn fetch_versions(&self, video: &VideoId, job: &JobRow) -> Result<(), Failure> {
        // A deletion that is under way would remove blobs that this job has already found.
        drop(self.garbage.lock_revisions().await);
        // A withdrawal removes the row of a video that is not stored here yet.
        let row = self.deps.catalogue.video(video)?.ok_or_else(|| Failure::new(Code::Unwanted, WITHDRAWN))?;
        let Some(assessment) = self.deps.safety.assess(&row)? else {
            return Err(Failure::new(
                Code::NotYet,
                "Another node is still archiving this video. The copy is made when that is done.",
            ));
        };
        let is_pinned = keeping::is_pinned(&self.deps.store, video)?;
        let mut failures = Vec::new();
        let mut missing = Vec::new();
        let mut has_one = false;
        for copies in assessment.versions.iter().filter(|one| one.version.standing != Standing::Overwritten) {
            if !copies.has_copy() {
                find_outside(&self.deps.fetch, video, &copies.version).await.map_err(failure)?;
            }
            match self.fetch_version(video, &copies.version, job).await {
                Ok(()) => has_one = true,
                Err(failure)
                    if failure.code == Code::NoHolder && (copies.holders.is_empty() || is_pinned) =>
                {
                    missing.push(failure);
                }
                Err(failure) => failures.push(failure),
            }
            for part in unreported(&self.deps.catalogue, &copies.version)? {
                failures.extend(self.fetch_version(video, &part, job).await.err());
            }
            let is_connected = |node: &NodeId| self.deps.fetch.is_connected(node);
            for part in further_captures(&self.deps.catalogue, &copies.version, is_connected)? {
                failures.extend(Box::pin(self.fetch_version(video, &part, job)).await.err());
            }
        }
        for version in self.carried_versions(&row, &assessment)? {
            match Box::pin(self.fetch_version(video, &version, job)).await {
                Ok(()) => has_one = true,
                Err(failure) => failures.push(failure),
            }
        }
        end_refused_download(&self.availability, &self.queue, video)?;
        self.deps.events.emit(Event::Video(video.clone()));
        failures.into_iter().chain(missing.into_iter().filter(|_| !has_one)).next().map_or(Ok(()), Err)
    }

    /// The earlier versions of a changed file that matter and are only in a carried folder, the newest first. An assessment omits
    /// them, because it knows no copy.
    fn carried_versions(&self, video: &VideoRow, assessment: &Assessment) -> Result<Vec<Version>, Failure> {
        let Deps { catalogue, fetch, .. } = &*self.deps;
        if video.all_captures().nth(1).is_none() {
            return Ok(Vec::new());
        }
        let is_carried =
            |version: &Version| version.captures.iter().any(|one| fetch.is_carried(&one.manifest));
        let has_current = assessment.versions.iter().any(|one| {
            matches!(one.version.standing, Standing::Current | Standing::Overwritten)
                && (one.has_copy() || is_carried(&one.version))
        });
        let mut versions = catalogue.captures.all_versions(video)?;
        versions.retain(|version| {
            (version.standing == Standing::InDoubt
                || (version.standing == Standing::Replaced && !has_current))
                && assessment.versions.iter().all(|one| one.version.id() != version.id())
                && is_carried(version)
        });
        versions.sort_by_key(|version| Reverse(version.fetched_at()));
        Ok(versions)
    }

    /// Fetches the first capture of a version that is available.
    async fn fetch_version(&self, video: &VideoId, version: &Version, job: &JobRow) -> Result<(), Failure> {
        let mut captures = version.captures.clone();
        if captures.len() > 1 {
            let mut available = Vec::new();
            for capture in &captures {
                let revisions = self.deps.catalogue.captures.revisions(&capture.id)?;
                if revisions.iter().any(|revision| has_outside_copy(&self.deps.fetch, revision))
                    || self.availability.is_available(capture.manifest).await?
                {
                    available.push(capture.id);
                }
            }
            let catalogue = &self.deps.catalogue;
            // A member can take its capture back, so that of this node comes first.
            captures.sort_by_key(|capture| {
                let is_complete = catalogue.holdings.get(&capture.manifest).is_ok_and(|row| row.is_whole());
                let is_available = available.contains(&capture.id);
                // Only one capture of a version gets an encrypted copy.
                let has_source = is_available
                    || !catalogue.encrypted.of(&capture.id).is_empty()
                    || self.deps.fetch.is_carried(&capture.manifest);
                (!is_available, !has_source, capture.author != catalogue.me(), !is_complete)
            });
        }
        // A new revision or a repair does not convert a copy that an earlier release stored.
        let catalogue = &self.deps.catalogue;
        let is_new = !catalogue.holdings.is_stored(version)? && !catalogue.damage.is_open(&captures[0].id)?;
        let (latest, text) = (captures[0], job.key.text());
        // Requests for the latest revision would outlast their failure, and fail the same blobs of the earlier one.
        let attempt = match is_new && self.has_only_earlier(version, &latest)? {
            true => Err(failure(FetchError::NoHolder { asked: 0 })),
            false => self.fetch_capture(video, &latest, is_new, &text).await,
        };
        let missing = match attempt {
            Err(failure) if failure.code == Code::NoHolder => failure,
            result => return result,
        };
        let Some(earlier) = Box::pin(self.lost_revisions.substitute(version, &latest)).await? else {
            return Err(missing);
        };
        Box::pin(self.fetch_capture(video, &StoredCapture { manifest: earlier, ..latest }, is_new, &text))
            .await?;
        let is_replaced =
            Box::pin(self.lost_revisions.replace(version, &latest, earlier, job.created)).await?;
        if is_replaced { Ok(()) } else { Err(missing) }
    }

    /// Whether the only known source of a lost version is a node outside its groups that has an earlier revision.
    fn has_only_earlier(&self, version: &Version, latest: &StoredCapture) -> Result<bool, Failure> {
        let Deps { catalogue, fetch, .. } = &*self.deps;
        Ok(!has_outside_copy(fetch, &latest.manifest)
            && catalogue.captures.revisions(&latest.id)?.iter().any(|cid| has_outside_copy(fetch, cid))
            && !catalogue.reported_holders(version).iter().any(|node| fetch.is_connected(node)))
    }

    async fn fetch_capture(
        &self,
        video: &VideoId,
        capture: &StoredCapture,
        is_new: bool,
        text: &str,
    ) -> Result<(), Failure> {
        let StoredCapture { manifest: cid, author, bytes: reported, .. } = *capture;
        self.deps.events.progress(text, 0.0, Step::FindHolders);
        let (manifest, _) =
            tokio::join!(self.deps.fetch.manifest(cid), self.deps.fetch.find_senders(cid, reported));
        let manifest = manifest.map_err(failure)?;
        // The group chose this node because of the reported size, so refuse a larger video.
        let bytes: u64 = manifest.blobs().iter().map(|blob| blob.bytes).sum();
        let is_pinned = keeping::is_pinned(&self.deps.store, video)?;
        if bytes > reported && !is_pinned && author != self.deps.catalogue.me() {
            let why = format!(
                "This video takes {bytes} bytes, but {reported} were reported. To copy it anyway, choose “Keep a copy here”."
            );
            return Err(Failure::new(Code::Damaged, why));
        }
        let source = Source { manifest: Some(cid), capture: None, maker: Some(author) };
        if self.is_wanted(video)? {
            self.adopter.adopt_any(cid, &manifest, text).await?;
        }
        if author == self.deps.me() && !self.deps.catalogue.holdings.get(&cid)?.is_whole() {
            self.until_log_is_compared().await;
        }
        // With the record of its start, the encrypted copy comes out the same, so that it is proved and not sent again.
        if self.deps.fetch.is_only_encrypted(&cid) && !self.deps.blobs.has(&manifest.capture) {
            _ = Box::pin(self.deps.fetch.blob(manifest.capture, None, source, false)).await;
        }
        let transfer = Transfer { cid, manifest: &manifest, source, is_new, job: text };
        self.copier.copy(transfer, || self.is_wanted(video)).await?;
        // Only the author repairs renditions, and a file that is written now needs no repair.
        if is_new && is_from_other_node(&self.deps.store, &manifest.capture)? {
            set_checked(&self.deps.store, &manifest.capture)?;
        }
        self.deps.catalogue.holdings.count(cid, &manifest)?;
        self.deps.catalogue.holdings.fall_back_to(&capture.id, &cid)?;
        if self.deps.fetch.is_only_encrypted(&cid) && self.is_wanted(video)? {
            Box::pin(self.restored.finish(cid, &manifest)).await?;
        }
        self.fetch_earlier_revisions(text, &manifest, cid, video).await
    }

    /// A node on an older disk image learns only from its log in which folder the file of its own video lies.
    async fn until_log_is_compared(&self) {
        let Deps { catalogue, fetch, safety, .. } = &*self.deps;
        let has_member = || catalogue.groups().fellows().iter().any(|node| fetch.is_connected(node));
        let left = Duration::from_millis(LOG_WAIT_MS.saturating_sub(safety.uptime_ms()));
        let mut changes = catalogue.out_of_date.changes();
        let compared = async {
            while catalogue.out_of_date.awaits_log() && has_member() && changes.changed().await.is_ok() {}
        };
        _ = timeout(left, compared).await;
    }

    /// Fetches earlier revisions of a capture that this node made itself and then lost. Missing ones are skipped if no
    /// node has them. For other nodes' captures it fetches the history: earlier manifests and their thumbnails.
    async fn fetch_earlier_revisions(
        &self,
        text: &str,
        manifest: &Manifest,
        last: Cid,
        video: &VideoId,
    ) -> Result<(), Failure> {
        let made: Option<CaptureRow> = self.deps.store.get(&CAPTURES, &manifest.capture.to_bytes())?;
        let Some(made) = made.filter(|made| made.by.is_none() || !manifest.looks.is_empty()) else {
            return Ok(());
        };
        let maker = made.by;
        let limit = if maker.is_some() { MAX_EARLIER_REVISIONS } else { usize::MAX };
        for cid in made.revisions.into_iter().take_while(|cid| *cid != last).take(limit) {
            let earlier = match self.deps.fetch.manifest(cid).await {
                Ok(earlier) => earlier,
                Err(error @ (FetchError::Disk(_) | FetchError::Full)) => return Err(failure(error)),
                // The copy is complete, so it must not wait for an author that is offline.
                Err(_) if maker.is_some() => break,
                Err(_) => continue,
            };
            let source = Source { manifest: Some(cid), capture: None, maker };
            let blobs = if maker.is_some() { small_images(&earlier) } else { earlier.blobs() };
            match self.fetcher.fetch_all(text, source, blobs, || self.is_wanted(video)).await {
                Err(failure) if failure.code != Code::NoHolder => return Err(failure),
                _ => {}
            }
        }
        Ok(())
    }

    fn is_wanted(&self, video: &VideoId) -> Result<bool, Failure> {
        let catalogue = &self.deps.catalogue;
        let Some(row) = catalogue.video(video)? else { return Ok(false) };
        Ok(marked_copies::needs_copy(catalogue, &row, Occasion::Need)?)
    }
}

/// The thumbnail and the poster, unless they are large. The reported size of a capture does not include earlier ones.
fn small_images(manifest: &Manifest) -> Vec<Blob> {
    let images = manifest.thumbnail.iter().chain(&manifest.poster);
    let mut blobs: Vec<_> = images.filter(|file| file.chunks.len() == 1).map(|file| file.chunks[0]).collect();
    blobs.dedup();
    blobs
}
