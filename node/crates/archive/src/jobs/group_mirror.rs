//! The parts of jobs that concern mirrors: the history of a copied capture, and the job that copies its later revisions.

use std::sync::Arc;

use horahora_ledger::{
    catalogue::{Catalogue, Transaction, is_excerpt},
    feeds::FeedsError,
    group_mirrors::{
        self, index,
        rows::{self, ADOPTIONS, AdoptionRow, REVISIONS},
        rules::may_substitute,
        selection::{Candidate, Selection, original_of, select},
    },
};
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid, VideoId,
    group::GroupId,
    group_mirror::{Adoption, MirrorChange},
    manifest::Manifest,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, Failure, JobRow},
};
use horahora_system::{boxed, clock};

use super::{
    Deps,
    availability::Availability,
    fetch_blobs::{BlobFetcher, failure},
    files::last_manifest,
    local_io,
    publish::Publisher,
    repair::survey::set_unchecked,
    rows::video_row,
    shared::Shared,
    work_folder::WorkFolders,
};
use crate::audience::Occasion;

/// Number of a capture's latest revisions that are tried, because an author can publish any number.
const MAX_TRIED_REVISIONS: usize = 16;

/// The captures of which a mirror of this group has to copy one for a video, the preferred one first.
pub(crate) fn needed_by(
    catalogue: &Catalogue,
    group: &GroupId,
    video: &VideoId,
) -> Result<Vec<Candidate>, StoreError> {
    let mut needed = Vec::new();
    let Some(video) = catalogue.video(video)? else { return Ok(needed) };
    for mirror in group_mirrors::active(catalogue, group)? {
        if let Selection::Needed(candidates) = select(catalogue, &mirror, &video)? {
            needed.extend(candidates);
        }
    }
    Ok(needed)
}

/// The capture and the revision that the job of a mirror copies now. The preferred ones may have vanished with their author.
#[boxed]
pub(super) async fn next_to_copy(
    deps: &Deps,
    availability: &Availability,
    group: &GroupId,
    video: &VideoId,
    job: &JobRow,
) -> Result<Option<Candidate>, StoreError> {
    let catalogue = &deps.catalogue;
    let needed = needed_by(catalogue, group, video)?;
    let (Some(first), Some(row)) = (needed.first().copied(), catalogue.video(video)?) else {
        return Ok(None);
    };
    let versions = catalogue.captures.all_versions(&row)?;
    let preferred_ms =
        versions.iter().find(|one| one.has(&first.terms.copied)).map_or(0, |one| one.duration_ms);
    for candidate in needed {
        let Some(version) = versions.iter().find(|one| one.has(&candidate.terms.copied)) else { continue };
        let has_source = catalogue.holdings.is_stored(version)?
            || catalogue.reported_holders(version).iter().any(|node| deps.fetch.is_connected(node));
        if !has_source
            || !may_substitute(
                version.has(&first.terms.copied),
                job.attempts,
                clock::now().ms_since(job.created),
            )
            || is_excerpt(version.duration_ms, preferred_ms)
        {
            continue;
        }
        let revisions = catalogue.captures.revisions(&candidate.terms.copied)?;
        for manifest in revisions.into_iter().rev().take(MAX_TRIED_REVISIONS) {
            if availability.is_available(manifest).await? {
                return Ok(Some(Candidate { manifest, ..candidate }));
            }
        }
    }
    Ok(Some(first))
}

/// Announces that a new capture is a copy, so that a take-back of its original reaches it. `theirs` has the address `copied`.
/// Returns false if a mirror no longer needs or may have the copy.
pub(super) async fn announce_copy(
    deps: &Deps,
    job: &JobRow,
    capture: Cid,
    (copied, theirs): (Cid, &Manifest),
) -> Result<bool, Failure> {
    let catalogue = &deps.catalogue;
    if let Some(group) = group_mirrors::group_of_job(job) {
        index::catch_up(&deps.feeds, catalogue).await?;
        let made = catalogue.captures.manifest(&copied)?.map(|made| made.capture);
        let needed = needed_by(catalogue, &group, &theirs.video)?;
        let needed = needed.into_iter().find(|one| Some(one.terms.copied) == made);
        let Some(Candidate { original, terms, .. }) = needed else { return Ok(false) };
        deps.store.put(&REVISIONS, &rows::revision_key(&capture), &copied)?;
        let adoption = Adoption { capture, original, terms: Some(terms) };
        publish(deps, &[group], &theirs.video, adoption).await.map_err(local_io)?;
        return Ok(true);
    }
    // The copy of a mirror that this node does not follow names the manifest of its source.
    let original = theirs.adopted.map(|cid| catalogue.captures.manifest(&cid)).transpose()?.flatten();
    let original = original.filter(|made| made.video == theirs.video);
    let Some(made) = catalogue.captures.manifest(&copied)?.or(original) else { return Ok(true) };
    let Some(row) = catalogue.captures.row(&made.capture)?.filter(|row| row.by.is_some()) else {
        return Ok(true);
    };
    if let Some(source) = row.groups.iter().find(|group| catalogue.groups().is_public(group))
        && let Some(original) = original_of(catalogue, &made.capture, &row, source)?
    {
        let video = video_row(&deps.store, &theirs.video)?;
        let groups = deps.audience.groups_for(&video, &[], Occasion::of_new(job), &mut Batch::default())?;
        let places = deps.feeds.places(groups, false).await;
        let adoption = Adoption { capture, original, terms: None };
        publish(deps, &places, &theirs.video, adoption).await.map_err(local_io)?;
    }
    Ok(true)
}

async fn publish(
    deps: &Deps,
    groups: &[GroupId],
    video: &VideoId,
    adoption: Adoption,
) -> Result<(), FeedsError> {
    let Some(group) = groups.first() else { return Ok(()) };
    let row = AdoptionRow { group: *group, author: deps.me(), adoption };
    // The groups of the capture depend on the row, so it cannot wait for the index.
    let write = |_: Option<&_>, tx: &mut Transaction| {
        tx.put(&ADOPTIONS, &rows::adoption_key(&adoption.capture, &row.author), &row);
        if adoption.terms.is_some() {
            deps.audience.withdrawn(group).set_video(video, false, tx);
        }
    };
    deps.feeds.publish(groups, MirrorChange::Adoption(Box::new(adoption)).into(), write).await.map(|_| ())
}

/// Gives a mirrored capture of this node the latest revision of its source.
#[derive(Debug)]
pub(super) struct MirrorRevisionJob {
    deps: Arc<Deps>,
    folders: Arc<WorkFolders>,
    fetcher: Arc<BlobFetcher>,
    publisher: Arc<Publisher>,
}

impl MirrorRevisionJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { folders, fetcher, publisher, .. } = shared.clone();
        Self { deps: deps.clone(), folders, fetcher, publisher }
    }

    pub(super) async fn run(&self, capture: Cid, job: &JobRow) -> Result<(), Failure> {
        let Deps { catalogue, store, blobs, fetch, .. } = &*self.deps;
        let terms =
            group_mirrors::adoption(store, &capture, &self.deps.me())?.and_then(|row| row.adoption.terms);
        let (Some(terms), Some(row)) = (terms, catalogue.captures.row(&capture)?) else { return Ok(()) };
        let Some(latest) = catalogue.captures.revisions(&terms.copied)?.pop() else { return Ok(()) };
        let ours = last_manifest(blobs, &row).await?;
        if ours.adopted != Some(latest) {
            let theirs = fetch.manifest(latest).await.map_err(failure)?;
            // A revision adds to a capture. It must not replace the video that the mirror preserves.
            if theirs.video != ours.video || theirs.original != ours.original {
                let reason = "The copy on the other node is incomplete or of a different video.";
                return Err(Failure::new(Code::Damaged, reason));
            }
            let (_, journal) = self.folders.open(&capture)?;
            theirs.blobs().iter().try_for_each(|blob| journal.note(&blob.cid)).map_err(local_io)?;
            let source = Source {
                manifest: Some(latest),
                capture: None,
                maker: catalogue.captures.maker(&terms.copied)?,
            };
            self.fetcher.fetch_all(&job.key.text(), source, theirs.blobs(), || Ok(true)).await?;
            let replace = |manifest: &mut Manifest| {
                *manifest = Manifest {
                    capture,
                    previous: manifest.previous,
                    adopted: Some(latest),
                    ..Manifest::clone(&theirs)
                };
            };
            // A source with an earlier release would bring back the renditions that this node has repaired.
            if theirs.renditions != ours.renditions {
                set_unchecked(store, &capture)?;
            }
            self.publisher.publish_changed(&capture, &journal, job, replace).await?;
        }
        Ok(store.put(&REVISIONS, &rows::revision_key(&capture), &latest)?)
    }
}
