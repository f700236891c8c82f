//! Imports videos from a CAR file that `web-services/media/car` wrote, for example from a portable disk. Only blobs that belong
//! to its videos are stored.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::PathBuf,
    sync::Arc,
};

use bytes::Bytes;
use futures::{Stream, StreamExt};
use horahora_ledger::{apply::recall, catalogue::Transaction, feeds::FeedsError, sole_viewers};
use horahora_protocol::{
    Cid, Codec, VideoId,
    car::{CarError, Part, Reader},
    limits,
    manifest::Manifest,
};
use horahora_storage::{
    blobs::{
        BlobError,
        journal::{self, Journal},
    },
    db::StoreError,
    tables::{Failure, VideoRow},
};
use horahora_system::{clock, disk::DiskFull};
use thiserror::Error;

use super::{
    Deps,
    availability::Availability,
    local::{
        Local,
        car_copies::{add_car_copy, has_other_car_copy},
        note_local,
    },
    pins::Pins,
    publish::first_blobs,
    queue::Queue,
    shared::Shared,
};
use crate::audience::{FileAudience, FileChoice, NewFile, Placement, has_public_original};

pub(super) mod marks;

/// Maximum number of missing blobs to look for at the same time. This is enough for the largest manifest whose blobs are
/// elsewhere in the file.
const AWAITED: usize = limits::SEGMENTS * 8;

/// Result of importing a CAR file.
#[derive(Debug, Default)]
pub struct Imported {
    /// Videos that are now complete on this node.
    pub videos: u64,
    /// Videos that were skipped, because the group already has another copy.
    pub others: u64,
    /// Videos with blobs that are neither in the file nor on this node.
    pub incomplete: Vec<VideoId>,
    /// Blocks that do not match their addresses.
    pub damaged: u64,
    /// Number of bytes written.
    pub bytes: u64,
}

/// The reason why an import stopped early. Videos that were imported before stay.
#[derive(Debug, Error)]
pub enum TakeError {
    /// The file is not a valid CAR file.
    #[error(transparent)]
    Car(#[from] CarError),
    /// The file ended early.
    #[error("the transfer of the file was interrupted: {0}; import the file again")]
    Line(io::Error),
    /// The disk has too little free space.
    #[error("{0}")]
    Room(DiskFull),
    /// This node is not a member of the group.
    #[error("this node is not a member of that group, so it cannot add videos to it")]
    Group,
    /// The disk failed.
    #[error(transparent)]
    Blobs(#[from] BlobError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The disk or the database failed.
    #[error("{0}")]
    Disk(String),
}

impl From<Failure> for TakeError {
    fn from(failure: Failure) -> Self {
        Self::Disk(failure.reason)
    }
}

/// Imports CAR files.
#[derive(Debug)]
pub(super) struct CarImporter {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    availability: Arc<Availability>,
    pins: Arc<Pins>,
}

impl CarImporter {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { queue, availability, pins, .. } = shared.clone();
        Self { deps: deps.clone(), queue, availability, pins }
    }

    /// Imports the videos of a CAR file into a group's archive, by default this node's own. For videos that a feed
    /// already lists, the missing blobs are stored. New videos become captures of this node.
    pub(super) async fn import(
        &self,
        file: impl Stream<Item = io::Result<Bytes>>,
        choice: FileChoice,
    ) -> Result<Imported, TakeError> {
        let group = self.deps.audience.group_of(choice.audience);
        let placement = self.deps.audience.place_files(group).await.map_err(|error| match error {
            FeedsError::NotAMember => TakeError::Group,
            error => TakeError::Disk(error.to_string()),
        })?;
        // If the import is interrupted, the garbage collector deletes the leftovers after the next start.
        let dir = self.deps.dir.join(format!("car-{}", clock::now().0));
        fs::create_dir_all(&dir).map_err(BlobError::from)?;
        let journal = Journal::open(&dir.join(journal::NAME)).map_err(BlobError::from)?;
        let mut import = CarImport {
            importer: self,
            placement,
            choice,
            dir,
            journal,
            roots: BTreeSet::new(),
            marks: BTreeMap::new(),
            awaited: BTreeMap::new(),
            late: Vec::new(),
            complete: BTreeSet::new(),
            imported: Imported::default(),
        };
        let (mut reader, mut file) = (Reader::default(), std::pin::pin!(file));
        while let Some(piece) = file.next().await {
            reader.push(&piece.map_err(TakeError::Line)?);
            while let Some(part) = reader.next_part()? {
                import.take_part(part).await?;
            }
        }
        reader.end()?;
        import.end().await
    }

    /// Makes a video that no feed lists a capture of this node.
    pub(super) async fn adopt(
        &self,
        cid: Cid,
        manifest: &Manifest,
        choice: FileChoice,
    ) -> Result<(), TakeError> {
        let admissions = self.deps.audience.admissions();
        // The file may be older than the take-back of its video.
        let is_taken_back = recall::is_remembered(&self.deps.store, &manifest.capture)?;
        let file = NewFile {
            video: &manifest.video,
            url: &manifest.source_url,
            choice: if is_taken_back { choice.within(FileAudience::Household) } else { choice },
            is_single: false,
            has_new_content: true,
        };
        if admissions.limits_to_admins(file)? {
            let videos = std::slice::from_ref(&manifest.video);
            let limited = sole_viewers::set(&self.deps.feeds, videos, Some(Vec::new())).await;
            limited.map_err(|error| TakeError::Disk(error.to_string()))?;
        }
        let video = self.deps.catalogue.video(&manifest.video)?;
        let mut tx = Transaction::begin(&self.deps.store);
        let local = Local {
            is_further: video.as_ref().is_some_and(|video| video.manifest.is_some()),
            title: manifest.meta.title.clone(),
            url: manifest.source_url.clone(),
            source: format!("file:///{cid}"),
            group: admissions.admit(file, &mut tx)?.group,
        };
        let is_next = has_other_car_copy(&self.deps.store, &manifest.video, cid)?;
        if let Some(video) = video.filter(|_| is_next) {
            self.deps.audience.plan(&video, &local.source, &[local.group], &mut tx)?;
        }
        let waits = is_next || !note_local(&self.deps, &self.availability, &manifest.video, local, &mut tx)?;
        add_car_copy(&manifest.video, cid, waits, &mut tx);
        Ok(tx.commit()?)
    }
}

/// An import that is in progress.
struct CarImport<'a> {
    importer: &'a CarImporter,
    placement: Placement,
    choice: FileChoice,
    dir: PathBuf,
    journal: Journal,
    roots: BTreeSet<Cid>,
    /// The private audiences of some roots.
    marks: BTreeMap<Cid, FileAudience>,
    /// Missing blobs and their sizes.
    awaited: BTreeMap<Cid, u64>,
    /// Manifests whose videos are not complete yet.
    late: Vec<Cid>,
    /// Videos with at least one complete copy.
    complete: BTreeSet<VideoId>,
    imported: Imported,
}

impl CarImport<'_> {
    async fn take_part(&mut self, part: Part) -> Result<(), TakeError> {
        match part {
            Part::Roots(roots) => self.roots.extend(roots),
            Part::Damaged(cid) => {
                tracing::warn!(%cid, "damaged block in the CAR file");
                self.imported.damaged += 1;
                // The block may have been the mark of any video.
                if cid.codec() == Codec::DagCbor && !self.roots.contains(&cid) {
                    self.marks.extend(self.roots.iter().map(|root| (*root, FileAudience::OnlyMe)));
                }
            }
            Part::Block(cid, bytes) if self.awaited.remove(&cid).is_some() => {
                self.keep_blob(cid.codec(), bytes).await?;
            }
            Part::Block(cid, bytes) if self.roots.remove(&cid) => {
                if let Ok(manifest) = Manifest::decode(&bytes) {
                    self.finish_last_video().await?;
                    self.begin_video(cid, bytes, &manifest).await?;
                }
            }
            Part::Block(_, bytes) => {
                if let Some((root, audience)) =
                    marks::read(&bytes).filter(|(root, _)| self.roots.contains(root))
                {
                    self.marks.insert(root, audience);
                }
            }
        }
        Ok(())
    }

    async fn keep_blob(&mut self, codec: Codec, bytes: Vec<u8>) -> Result<(), TakeError> {
        self.imported.bytes += bytes.len() as u64;
        self.importer.deps.blobs.put(codec, bytes.into(), Some(&self.journal)).await?;
        Ok(())
    }

    /// Starts to collect the missing blobs of a video, unless the video is skipped.
    async fn begin_video(&mut self, cid: Cid, block: Vec<u8>, manifest: &Manifest) -> Result<(), TakeError> {
        if self.importer.deps.catalogue.captures.manifest(&cid)?.is_none() {
            let video: Option<VideoRow> = self.importer.deps.catalogue.video(&manifest.video)?;
            let has = |video: &VideoRow| self.has_copy(video, &cid, manifest);
            if manifest.original.is_empty() || video.as_ref().map(has).transpose()? == Some(true) {
                self.imported.others += 1;
                return Ok(());
            }
        }
        let blobs = manifest.blobs();
        // Blobs that are already on this node are needed from now on. The journal protects them from deletion during the
        // import.
        for blob in &blobs {
            self.journal.note(&blob.cid).map_err(BlobError::from)?;
        }
        let missing =
            blobs.iter().filter(|blob| self.importer.deps.blobs.size(&blob.cid).ok() != Some(blob.bytes));
        let missing: BTreeMap<_, _> = missing.map(|blob| (blob.cid, blob.bytes)).collect();
        self.importer.deps.disk.check(missing.values().sum()).map_err(TakeError::Room)?;
        if self.awaited.len() + missing.len() > AWAITED {
            self.awaited.clear();
        }
        self.awaited.extend(missing);
        self.late.push(cid);
        self.keep_blob(Codec::DagCbor, block).await
    }

    /// Completes the video that was started last, if all its blobs are here.
    async fn finish_last_video(&mut self) -> Result<(), TakeError> {
        match self.late.last().copied() {
            Some(last) if self.awaited.is_empty() && self.finish_video(&last).await? => _ = self.late.pop(),
            _ => {}
        }
        Ok(())
    }

    async fn end(mut self) -> Result<Imported, TakeError> {
        for cid in std::mem::take(&mut self.late) {
            if !self.finish_video(&cid).await? {
                let manifest = self.manifest(&cid).await?;
                self.imported.incomplete.push(manifest.video);
            }
        }
        if self.imported.incomplete.is_empty() {
            let _ = fs::remove_dir_all(&self.dir);
        }
        self.importer.deps.store.durable().await?;
        self.importer.queue.wake();
        Ok(self.imported)
    }

    async fn manifest(&self, cid: &Cid) -> Result<Manifest, TakeError> {
        let block = self.importer.deps.blobs.read_verified(*cid).await?;
        Manifest::decode(&block).map_err(|error| TakeError::Disk(error.to_string()))
    }

    /// Completes a video if all its blobs are here. Returns whether they are.
    async fn finish_video(&mut self, cid: &Cid) -> Result<bool, TakeError> {
        let manifest = self.manifest(cid).await?;
        let known = self.importer.deps.catalogue.captures.manifest(cid)?;
        let whole = manifest.blobs().iter().all(|blob| self.importer.deps.blobs.has(&blob.cid));
        if !whole && known.is_none() {
            return Ok(false);
        }
        self.importer.deps.blobs.sync().await?;
        match known.and(self.importer.deps.catalogue.video(&manifest.video)?) {
            // The job finds the blobs that are here, and fetches the others from other nodes.
            Some(video) if video.manifest == Some(*cid) => self.importer.pins.pin(&video).await?,
            Some(_) => _ = self.importer.deps.catalogue.holdings.count(*cid, &manifest)?,
            None => {
                let choice = self.marks.get(cid).map_or(self.choice, |mark| self.choice.within(*mark));
                self.importer.adopt(*cid, &manifest, choice).await?;
            }
        }
        if whole && self.complete.insert(manifest.video) {
            self.imported.videos += 1;
        }
        Ok(whole)
    }

    /// Whether the group has a copy of a video with the same original files, or as many copies as a video can have.
    fn has_copy(&self, video: &VideoRow, cid: &Cid, manifest: &Manifest) -> Result<bool, StoreError> {
        let original = first_blobs(manifest);
        let is_marked = self.marks.contains_key(cid);
        let captures = self.importer.deps.catalogue.captures.of(video)?;
        let is_full = captures.len() >= limits::CAPTURES_SHOWN;
        for (capture, row) in captures {
            let is_here = row.groups.is_empty()
                || row.groups.contains(&self.placement.group)
                || (is_marked && row.by.is_none());
            // A member can take its personal video back.
            let stays = row.by.is_none()
                || capture == manifest.capture
                || has_public_original(&manifest.video, &manifest.source_url);
            let Some(latest) = row.revisions.last().filter(|_| is_here && stays && !row.disputed) else {
                continue;
            };
            let known = self.importer.deps.catalogue.captures.original_of(&capture, latest)?;
            if (known.is_empty() || known == original)
                && self.importer.availability.has_copy_of(video, &capture)?
            {
                return Ok(true);
            }
        }
        Ok(is_full)
    }
}
