//! Copies a published capture from other nodes. Its bytes travel once and are written once: the chunks go straight into their
//! file, and the copied segments are found in that file by the maps of a holder, or else cut from it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

use horahora_files::library::{Library, Originals, has_plausible_originals, stored_files};
use horahora_ledger::keeping;
use horahora_net::{fetch::Source, private_data::is_concealed};
use horahora_protocol::{
    Cid,
    manifest::{Blob, Manifest, Rendition},
};
use horahora_storage::{
    blobs::{
        journal::Journal,
        packs::{
            Hint, PackId,
            partial::{PartialFiles, complete_files},
        },
    },
    tables::{Code, Failure},
};

use super::{
    Deps,
    disk_space::check_space,
    fetch_blobs::BlobFetcher,
    repackage,
    work_folder::{CopyFolder, WorkFolders},
};
use crate::gc::GarbageCollector;

mod concealed;

use concealed::ConcealedCopies;

/// A capture to copy.
#[derive(Debug, Clone, Copy)]
pub(super) struct Transfer<'a> {
    pub(super) cid: Cid,
    pub(super) manifest: &'a Manifest,
    pub(super) source: Source,
    /// A new revision or a repair does not convert a copy that an earlier release stored.
    pub(super) is_new: bool,
    /// The job that gets the progress. Empty if there is none.
    pub(super) job: &'a str,
}

#[derive(Debug)]
pub(super) struct Copier {
    deps: Arc<Deps>,
    garbage: Arc<GarbageCollector>,
    folders: Arc<WorkFolders>,
    library: Arc<Library>,
    fetcher: Arc<BlobFetcher>,
    concealed: ConcealedCopies,
    /// Copies arrive together, but a hard disk is faster with one large file at a time.
    cutting: tokio::sync::Mutex<()>,
    /// A lock for each capture that is being copied. A repair and a job would otherwise both fetch every missing byte.
    copying: parking_lot::Mutex<BTreeMap<Cid, Arc<tokio::sync::Mutex<()>>>>,
}

impl Copier {
    pub(super) fn new(
        deps: &Arc<Deps>,
        garbage: &Arc<GarbageCollector>,
        folders: &Arc<WorkFolders>,
        library: &Arc<Library>,
        fetcher: &Arc<BlobFetcher>,
    ) -> Self {
        Self {
            deps: deps.clone(),
            garbage: garbage.clone(),
            folders: folders.clone(),
            library: library.clone(),
            fetcher: fetcher.clone(),
            concealed: ConcealedCopies::new(deps),
            cutting: tokio::sync::Mutex::default(),
            copying: parking_lot::Mutex::default(),
        }
    }

    /// Stores the missing blobs of a capture, as long as `wanted` returns true. From an encrypted copy, it lacks the segments
    /// that could not be cut.
    pub(super) async fn copy(
        &self,
        transfer: Transfer<'_>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let Transfer { cid, manifest, source, job, .. } = transfer;
        let _copying = self.lock_of(manifest.capture).lock_owned().await;
        if is_concealed(&self.deps.catalogue, &cid, manifest)? {
            let spared = Box::pin(self.spared_if_lacking(transfer)).await?;
            Box::pin(self.concealed.receive(transfer, &spared, &wanted)).await?;
        }
        if Box::pin(self.copy_by_maps(transfer, &wanted)).await? {
            return Ok(());
        }
        let makeable = repackage::makeable(&self.deps, &cid, manifest);
        let mut available = manifest.blobs();
        if self.deps.fetch.is_only_encrypted(&cid) {
            let segments: BTreeSet<Cid> =
                manifest.renditions.iter().flat_map(Rendition::blobs).map(|blob| blob.cid).collect();
            available.retain(|blob| !segments.contains(&blob.cid));
        }
        let (later, first): (Vec<Blob>, Vec<Blob>) =
            available.iter().copied().partition(|blob| makeable.contains(&blob.cid));
        let files = if wanted()? { self.partial_files(transfer).await? } else { None };
        self.fetcher.fetch_into(files.as_ref(), job, source, first, &wanted).await?;
        if let Some(files) = files
            && wanted()?
        {
            files.save().await?;
        }
        if !makeable.is_empty() {
            let _turn = self.cutting.lock().await;
            let Some((mut folder, journal)) = self.open_folder(&cid, &wanted).await? else { return Ok(()) };
            let header = || self.deps.blobs.packs().index().header(&PackId::of(manifest));
            let was_packed = header().is_some();
            let made = self.cut(transfer, makeable, &folder.dir, &journal).await;
            drop(journal);
            // Its author can take a video back at any time.
            folder.has_garbage = !wanted()?;
            match made {
                Err(failure) if failure.code == Code::DiskFull => return Err(failure),
                Err(failure) => {
                    tracing::info!(video = %manifest.video, "could not make the segments, so they are fetched: {failure}");
                }
                // A new pack has synced everything.
                Ok(())
                    if !was_packed
                        && header().is_some()
                        && later.iter().all(|blob| self.deps.blobs.has(&blob.cid)) =>
                {
                    return Ok(());
                }
                Ok(()) => {}
            }
        }
        // A chunk may be damaged, or its partial file may have been deleted while it arrived.
        self.fetcher.fetch_all(job, source, available, &wanted).await
    }

    /// Repairs a damaged copy in the same way, if cutting its lost segments saves traffic.
    pub(super) async fn repair(&self, cid: Cid, manifest: &Manifest, source: Source) -> Result<(), Failure> {
        let store = &self.deps.store;
        if repackage::makeable(&self.deps, &cid, manifest).is_empty() || self.deps.quiet_hours.now().is_some()
        {
            return Ok(());
        }
        let wanted = || {
            let is_listed = self.deps.catalogue.captures.manifest(&cid)?.is_some();
            Ok::<_, Failure>(is_listed && !keeping::is_deleted(store, &manifest.video)?)
        };
        self.copy(Transfer { cid, manifest, source, is_new: false, job: "" }, wanted).await
    }

    /// Gives a capture its first file without ffmpeg. Returns false if no holder has usable maps. The chunks that have arrived
    /// until then stay stored.
    async fn copy_by_maps(
        &self,
        transfer: Transfer<'_>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<bool, Failure> {
        let Transfer { cid, manifest, source, job, .. } = transfer;
        let (blobs, mut fetched) = (&self.deps.blobs, manifest.blobs());
        if !self.gets_pack(transfer)
            || fetched.iter().all(|blob| blobs.has(&blob.cid))
            || !self.library.takes_mapped(manifest).await?
            || !wanted()?
        {
            return Ok(false);
        }
        let Some(hint) = self.hint(transfer, |blob| !blobs.has(&blob.cid)).await else { return Ok(false) };
        let mapped: BTreeSet<Cid> = hint.segments().collect();
        fetched.retain(|blob| !mapped.contains(&blob.cid));
        let Some(files) = PartialFiles::open(blobs, manifest, Some(&hint)).await? else { return Ok(false) };
        self.fetcher.fetch_into(Some(&files), job, source, fetched, &wanted).await?;
        let _turn = self.cutting.lock().await;
        let Some((mut folder, journal)) = self.open_folder(&cid, &wanted).await? else { return Ok(true) };
        let stored = match files.verify(hint).await {
            Ok(Some(file)) => self.library.add_mapped(manifest, file, &journal).await,
            Ok(None) => Err(Failure::new(Code::Damaged, "the maps do not fit the file")),
            Err(error) => Err(error.into()),
        };
        drop(journal);
        // Its author can take a video back at any time.
        folder.has_garbage = !wanted()?;
        let Some(failure) = stored.err().filter(|_| !folder.has_garbage) else { return Ok(true) };
        files.save().await?;
        if failure.code == Code::DiskFull {
            return Err(failure);
        }
        tracing::info!(video = %manifest.video, "could not use the maps of another node, so the segments are cut: {failure}");
        Ok(false)
    }

    /// The maps of a holder, unless missing segments that it has not mapped would travel beside the originals.
    async fn hint(&self, transfer: Transfer<'_>, is_missing: impl Fn(&Blob) -> bool) -> Option<Hint> {
        let Transfer { cid, manifest, source, job, .. } = transfer;
        let hint = self.fetcher.hint(job, source, manifest).await?;
        let mapped: BTreeSet<Cid> = hint.segments().collect();
        let is_unmapped = |blob: &Blob| !mapped.contains(&blob.cid) && is_missing(blob);
        repackage::makeable_if(&self.deps, &cid, manifest, is_unmapped).is_empty().then_some(hint)
    }

    /// The blobs that a node without the video would not fetch. Such a node asks for maps, so this one does too.
    async fn spared_if_lacking(&self, transfer: Transfer<'_>) -> Result<BTreeSet<Cid>, Failure> {
        if self.library.can_use_maps(transfer.manifest).await?
            && let Some(hint) = self.hint(transfer, |_| true).await
        {
            return Ok(hint.segments().collect());
        }
        Ok(repackage::makeable_if(&self.deps, &transfer.cid, transfer.manifest, |_| true))
    }

    /// `None` if the video is not wanted. While the folder is open a deletion is refused, because it would miss the segments that
    /// are still to come.
    async fn open_folder(
        &self,
        cid: &Cid,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<Option<(CopyFolder<'_>, Journal)>, Failure> {
        let _revisions = self.garbage.lock_revisions().await;
        wanted()?.then(|| self.folders.open_for_copy(cid)).transpose()
    }

    fn lock_of(&self, capture: Cid) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.copying.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(capture).or_default())
    }

    /// The files into which the chunks are written. `None` if they stay loose, as when a few replace damaged ones.
    async fn partial_files(&self, transfer: Transfer<'_>) -> Result<Option<PartialFiles>, Failure> {
        let manifest = transfer.manifest;
        let packs = self.deps.blobs.packs();
        let id = PackId::of(manifest);
        let has_media = packs.index().header(&id).is_some_and(|header| packs.has_files(&header));
        let lacks_chunks = manifest
            .original
            .iter()
            .flat_map(|file| &file.chunks)
            .any(|chunk| !self.deps.blobs.has(&chunk.cid));
        if has_media
            || !lacks_chunks
            || !self.gets_pack(transfer)
            || !has_plausible_originals(manifest)
            || !self.library.has_files().await?
        {
            return Ok(None);
        }
        Ok(PartialFiles::open(&self.deps.blobs, manifest, None).await?)
    }

    fn gets_pack(&self, transfer: Transfer<'_>) -> bool {
        transfer.is_new || self.library.is_packed(transfer.manifest)
    }

    /// Makes the `missing` segments from the originals, and gives the video its file.
    async fn cut(
        &self,
        transfer: Transfer<'_>,
        missing: BTreeSet<Cid>,
        dir: &Path,
        journal: &Journal,
    ) -> Result<(), Failure> {
        let manifest = transfer.manifest;
        // A take-back can miss the segments of a pack that is stored at that moment.
        missing.iter().try_for_each(|cid| journal.note(cid)).map_err(Failure::local)?;
        // Each segment is checked against its address, so the files need no check before.
        let blobs = &self.deps.blobs;
        let stored = complete_files(blobs, manifest).or_else(|| stored_files::originals(blobs, manifest));
        let files = match &stored {
            Some(files) => files.clone(),
            None => {
                check_space(&self.deps.disk, manifest.original.iter().map(|file| file.bytes).sum())?;
                self.folders.restore_originals(dir, &manifest.original).await?
            }
        };
        let gets_pack = self.gets_pack(transfer);
        let source = if gets_pack { Originals::Temporary(&files) } else { Originals::Stored };
        let draft = self.library.draft(source, journal).await?.only(missing.clone());
        let made = repackage::make(&self.deps, manifest, &files, &missing, &draft, transfer.job).await;
        if gets_pack {
            let originals = if stored.is_some() { Originals::Stored } else { source };
            self.library.add_segments(manifest, originals, &draft).await?;
        }
        made
    }
}
