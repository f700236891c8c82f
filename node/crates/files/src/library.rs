//! The library gives each stored video one ordinary file, and a pack that finds its blobs in that file. See decision 0067.
//!
//! This file finds the videos that need work, and `form` chooses it. `builder` writes packs, `sidecars` the files beside a video, and `in_place`,
//! `absences` and `moved` follow the files that users change.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicBool},
    time::Duration,
};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{Cid, Timestamp, VideoId, manifest::Manifest};
use horahora_storage::{
    blobs::{
        Location,
        journal::Journal,
        packs::{Draft, Header, Media, PackId, belongs_to_a_node, identity::is_member_file, partial},
    },
    db::{Batch, StoreError, Table},
    tables::{Code, Failure, HOLDINGS},
};
use horahora_system::{boxed, clock, tasks::Tasks};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

pub mod absences;
mod builder;
mod deps;
mod files;
mod form;
pub mod in_place;
mod kept_path;
pub mod layout;
mod mapper;
mod moved;
pub mod overwritten;
mod own_files;
mod readers;
mod sidecars;
pub mod space;
pub mod stored_files;
mod watched_copies;
mod write_back;

use builder::Builder;
pub use deps::{Deps, VideoFacts};
pub use files::{read_chunks, restore_file};
use form::{Action, Current, Form, Offer, Storage};
pub use write_back::write_back;

/// The videos whose files may have to be written or updated.
const QUEUE: Table<Queued> = Table::named("library_queue");
const RETRY_INTERVAL: Duration = Duration::from_secs(600);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Queued {
    video: VideoId,
    /// Shows whether the video was queued again during its update.
    nonce: u32,
}

/// The original files of a capture, outside the blob store.
#[derive(Debug, Clone, Copy)]
pub enum Originals<'a> {
    /// Only their blobs exist.
    Stored,
    /// Temporary files of the node, which it may keep.
    Temporary(&'a [PathBuf]),
    /// Files of the user, which are copied.
    Foreign(&'a [PathBuf]),
    /// Files of the user that stay where they are, with the imported folder.
    InPlace(&'a [PathBuf], &'a InPlaceFolder),
}

/// An imported folder whose files stay where they are.
#[derive(Debug, Clone)]
pub struct InPlaceFolder {
    pub path: PathBuf,
    /// Whether its files may replace those of the node. A user must agree to that each time: after an import as a copy, users
    /// delete their files.
    pub may_replace: bool,
}

#[derive(Debug)]
pub struct Library {
    deps: Arc<Deps>,
    /// One video at a time: names must stay free until they are used, and hard disks are no faster with several.
    builder: tokio::sync::Mutex<Builder>,
    news: Notify,
    problem: Mutex<Option<String>>,
    /// The times at which files in place were given up within the last day. Held during a check of files.
    released_at: tokio::sync::Mutex<Vec<Timestamp>>,
    /// Whether a moved file was found since [`absences::take_found`].
    has_found: AtomicBool,
}

impl Library {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        let deps = Arc::new(deps);
        absences::release_damaged(&deps);
        Self {
            builder: Builder::new(&deps).into(),
            deps,
            news: Notify::new(),
            problem: Mutex::default(),
            released_at: tokio::sync::Mutex::default(),
            has_found: AtomicBool::new(false),
        }
    }

    pub fn start(self: &Arc<Self>, tasks: &Tasks) {
        let library = Arc::clone(self);
        let watching = Arc::clone(self);
        tasks.keep("library", async move { library.run().await });
        tasks.keep("library-files", async move { in_place::watch(&watching).await });
        let checking = Arc::clone(self);
        tasks.keep("own-files", async move { own_files::watch(&checking).await });
        let converting = Arc::clone(self);
        tasks.keep("file-readers", readers::watch(Arc::clone(&self.deps)));
        tasks.keep("watched-copies", async move { watched_copies::watch(&converting).await });
    }

    /// Whether videos become ordinary files. They do not in a bucket, or in a folder that another node also uses.
    #[boxed]
    pub async fn has_files(&self) -> Result<bool, Failure> {
        Ok(!self.deps.blobs.has_bucket() && !self.deps.blobs.neighbours().share_storage().await?)
    }

    /// Nodes delete files in their own folders, so none of them can be used in place.
    #[boxed]
    pub async fn can_use_in_place(&self, path: &Path) -> Result<bool, Failure> {
        Ok(!self.is_written_by_a_node(path) && self.has_files().await?)
    }

    /// Whether a path is in or above a folder of this node, or among the files of another one.
    #[must_use]
    pub fn is_written_by_a_node(&self, path: &Path) -> bool {
        let overlaps =
            |own: &Path| own.canonicalize().is_ok_and(|own| path.starts_with(&own) || own.starts_with(path));
        overlaps(self.deps.blobs.dir())
            || belongs_to_a_node(path)
            || self.deps.dir.parent().is_some_and(overlaps)
    }

    /// Starts a draft for the segments of these originals. `Foreign` ones are copied as the draft reads them.
    pub async fn draft(&self, originals: Originals<'_>, journal: &Journal) -> Result<Draft, Failure> {
        let blobs = &self.deps.blobs;
        let (paths, copied) = match originals {
            Originals::Stored => (&[][..], false),
            // Several files are merged instead.
            Originals::Foreign(paths) => (paths, paths.len() == 1),
            Originals::Temporary(paths) | Originals::InPlace(paths, _) => (paths, false),
        };
        if paths.is_empty() || !self.has_files().await? {
            return Ok(Draft::loose(blobs, journal));
        }
        Draft::mapping(blobs, journal, paths, copied).map_err(Failure::local)
    }

    /// Whether the originals of a capture have a pack, or are about to get one.
    #[must_use]
    pub fn is_packed(&self, manifest: &Manifest) -> bool {
        self.deps.blobs.packs().index().has_file(&PackId::of(manifest)) || self.has_partial(manifest)
    }

    /// Stores verified originals and their drafted segments, for a capture that is about to be published or completed. Equal bytes
    /// are stored once.
    pub async fn add(
        &self,
        manifest: &Manifest,
        originals: Originals<'_>,
        draft: &Draft,
    ) -> Result<(), Failure> {
        let journal = draft.journal();
        let builder = self.builder.lock().await;
        let blobs = &self.deps.blobs;
        // The pack may belong to a capture that is being deleted.
        for blob in manifest.blobs() {
            if draft.has(&blob.cid) || blobs.packs().index().containing(blob.cid).next().is_some() {
                journal.note(&blob.cid).map_err(Failure::local)?;
                blobs.unmark(&blob.cid);
            }
        }
        let current = match self.verified_state(manifest).await? {
            // The user's file may be gone afterwards, so the stored one must have every byte.
            Current::Intact(form) if !self.has_intact_originals(manifest).await => Current::Damaged(form),
            current => current,
        };
        let offer = self.offer(manifest, originals)?;
        self.apply(&builder, manifest, (current, offer), originals, Some(draft)).await?;
        if current == Current::Unmounted {
            in_place::unmounted(self).await;
        }
        Ok(())
    }

    /// Stores drafted segments of a capture whose chunks are stored, and gives it its file. Nothing is stored if the video was
    /// deleted meanwhile.
    pub async fn add_segments(
        &self,
        manifest: &Manifest,
        originals: Originals<'_>,
        draft: &Draft,
    ) -> Result<(), Failure> {
        let builder = self.builder.lock().await;
        let current = self.verified_state(manifest).await?;
        self.apply(&builder, manifest, (current, Offer::None), originals, Some(draft)).await
    }

    /// Whether a capture has no pack yet, and its file could be written as it arrives.
    #[boxed]
    pub async fn takes_mapped(&self, manifest: &Manifest) -> Result<bool, Failure> {
        Ok(!self.deps.blobs.packs().index().has_file(&PackId::of(manifest))
            && self.can_use_maps(manifest).await?)
    }

    /// The same, as if the capture had no pack.
    #[boxed]
    pub async fn can_use_maps(&self, manifest: &Manifest) -> Result<bool, Failure> {
        Ok(has_plausible_originals(manifest)
            && partial::are_possible(&self.deps.blobs)
            && self.has_files().await?)
    }

    /// Makes a received file that of its capture, and syncs it with all blobs that were fetched before.
    #[boxed]
    pub async fn add_mapped(
        &self,
        manifest: &Manifest,
        file: partial::MappedFile,
        journal: &Journal,
    ) -> Result<(), Failure> {
        let builder = self.builder.lock().await;
        if !self.takes_mapped(manifest).await? {
            return Err(Failure::new(Code::Transient, "the video was stored in another way meanwhile"));
        }
        builder.take(manifest, file, journal).await?;
        self.remove_partial(manifest, true).await
    }

    /// Gives a capture whose files are in place a file of the node's own, unless those files are damaged.
    async fn copy_in(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        let builder = self.builder.lock().await;
        let current = self.verified_state(manifest).await?;
        if current == Current::Intact(Form::InPlace) && self.has_intact_originals(manifest).await {
            self.apply(&builder, manifest, (current, Offer::Copy), Originals::Stored, None).await?;
            self.deps.catalogue.holdings.update_size(&cid, manifest)?;
            readers::set(&self.deps, manifest).await?;
        }
        Ok(())
    }

    /// Whether [`Library::add`] would leave the pack of a complete capture as it is. This reads no media.
    pub async fn is_stored_as(&self, manifest: &Manifest, originals: Originals<'_>) -> Result<bool, Failure> {
        let action =
            form::choose(self.storage().await?, self.state(manifest), self.offer(manifest, originals)?);
        Ok(matches!(action, Action::Leave | Action::Extend))
    }

    /// Updates the files of a video in the background, also after a restart.
    pub fn queue(&self, video: &VideoId) -> Result<(), StoreError> {
        self.queue_all([video.clone()])
    }

    /// Starts the work that [`queue_in`] has stored.
    pub fn wake(&self) {
        self.news.notify_one();
    }

    /// Queues the videos that are stored as separate blobs, by an earlier release or while another node used the folder.
    pub fn convert_all(&self) -> Result<(), StoreError> {
        self.queue_all(self.unconverted()?)
    }

    /// The complete videos that have no pack.
    pub fn unconverted(&self) -> Result<BTreeSet<VideoId>, StoreError> {
        let (captures, holdings) = (&self.deps.catalogue.captures, &self.deps.catalogue.holdings);
        let is_packed = |cid: &Cid| holdings.get(cid).is_ok_and(|row| row.is_packed);
        let mut videos = BTreeSet::new();
        for (key, row) in self.deps.store.readable(&HOLDINGS)? {
            if let Some(manifest) = Cid::from_bytes(&key).ok().filter(|_| row.is_whole() && !row.is_packed)
                && let Some(made) = captures.manifest(&manifest)?
                // Only the latest revision is counted again when the pack is written.
                && !captures.revisions(&made.capture)?.iter().skip_while(|cid| **cid != manifest).any(is_packed)
            {
                videos.insert(made.video);
            }
        }
        Ok(videos)
    }

    /// Number of queued videos, and the reason why some of them wait.
    pub fn progress(&self) -> Result<(usize, Option<String>), StoreError> {
        let count = self.deps.store.keys(&QUEUE, None, usize::MAX)?.len();
        Ok((count, self.problem.lock().clone().filter(|_| count > 0)))
    }

    /// Writes the file of a complete capture again if it is damaged, after its blobs were checked and repaired.
    #[boxed]
    pub async fn repair(&self, cid: Cid, manifest: &Manifest) -> Result<(), StoreError> {
        let blobs = &self.deps.blobs;
        let was_fetched = |cid: Cid| {
            blobs.locate(&cid) == Location::Loose && blobs.packs().index().containing(cid).next().is_some()
        };
        // The queue shows the work, and continues it after a restart.
        if manifest.blobs().iter().any(|blob| was_fetched(blob.cid)) {
            self.queue(&manifest.video)?;
        }
        let repaired = async {
            let Some(header) = self.deps.blobs.packs().index().header(&PackId::of(manifest)) else {
                return self.update(cid, manifest).await;
            };
            if self.has_files().await? && files::is_merge_damaged(&self.deps.blobs, &header).await {
                self.builder.lock().await.build(manifest, Form::Own, Originals::Stored, None, None).await?;
            }
            self.update(cid, manifest).await
        };
        repaired.await.or_else(|failure| {
            tracing::warn!(video = %manifest.video, "could not write the video's file again: {failure}");
            self.queue(&manifest.video)
        })
    }

    /// Merges the originals of a complete capture again. The old file stays until all its blobs are stored elsewhere.
    #[boxed]
    pub async fn merge_again(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        let builder = self.builder.lock().await;
        // Segments of other captures with the same originals leave the pack, and the queue adds them again.
        self.queue(&manifest.video)?;
        // The originals, the new file, and the originals and their segments as loose blobs.
        let bytes = manifest.original.iter().map(|file| file.bytes).sum::<u64>().saturating_mul(4);
        self.deps.disk.check(bytes).map_err(|full| Failure::no_room(&full))?;
        builder.build(manifest, Form::Own, Originals::Stored, None, None).await?;
        Ok(self.deps.catalogue.holdings.update_size(&cid, manifest)?)
    }

    /// Brings the pack and the files of a complete capture up to date.
    async fn update(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        let builder = self.builder.lock().await;
        let catalogue = &self.deps.catalogue;
        if !catalogue.holdings.get(&cid)?.is_whole() {
            return Ok(());
        }
        if has_plausible_originals(manifest) {
            let had_partial = self.has_partial(manifest);
            let current = self.verified_state(manifest).await?;
            let applied =
                self.apply(&builder, manifest, (current, Offer::None), Originals::Stored, None).await;
            if applied.is_err() && had_partial {
                catalogue.damage.recount(&cid).await?;
            }
            applied?;
        }
        catalogue.holdings.update_size(&cid, manifest)?;
        readers::set(&self.deps, manifest).await
    }

    /// The journal of the `draft` protects the originals that are offered.
    async fn apply(
        &self,
        builder: &Builder,
        manifest: &Manifest,
        (current, offer): (Current, Offer),
        originals: Originals<'_>,
        draft: Option<&Draft>,
    ) -> Result<(), Failure> {
        let blobs = &self.deps.blobs;
        let id = PackId::of(manifest);
        let storage = self.storage().await?;
        // A bucket or a neighbour has come since the copy began.
        if storage != Storage::Folder {
            self.remove_partial(manifest, false).await?;
        }
        let mut action = form::choose(storage, current, offer);
        if action == Action::Unpack {
            blobs.packs().change().await.unpack(&id).await?;
            action = form::choose(storage, Current::Loose, offer);
        }
        match action {
            Action::Leave | Action::Unpack => {}
            Action::Extend => {
                builder.extend(manifest, draft).await?;
                self.remove_partial(manifest, false).await?;
            }
            Action::Write(form) => {
                let journal = draft.filter(|_| offer != Offer::None).map(Draft::journal);
                let before = blobs.packs().index().header(&id);
                let built = builder.build(manifest, form, originals, draft, journal).await;
                let after = blobs.packs().index().header(&id);
                let is_new =
                    built.is_ok() && after.as_ref().map(Arc::as_ptr) != before.as_ref().map(Arc::as_ptr);
                // A damaged chunk would fail each attempt. Once it is gone, it is fetched again.
                if is_new || built.as_ref().is_err_and(|failure| failure.code == Code::LocalIo) {
                    self.remove_partial(manifest, is_new && after.is_some()).await?;
                }
                built?;
                if current == Current::Damaged(Form::InPlace) && form != Form::InPlace {
                    tracing::warn!(
                        video = %manifest.video,
                        "a file that was used in place is changed or missing; the node now has its own copy"
                    );
                }
            }
        }
        let Some(draft) = draft.filter(|draft| draft.has_maps()) else { return Ok(()) };
        if storage == Storage::Folder {
            // Viewers may have had segments stored loose.
            blobs.packs().change().await.remove_duplicates(&id).await?;
        }
        if manifest.original.iter().flat_map(|file| &file.chunks).all(|chunk| blobs.has(&chunk.cid)) {
            draft.store_rest(&manifest.blobs()).await?;
        }
        Ok(())
    }

    async fn storage(&self) -> Result<Storage, Failure> {
        let blobs = &self.deps.blobs;
        Ok(match (blobs.has_bucket(), blobs.neighbours().share_storage().await?) {
            (false, false) => Storage::Folder,
            (true, false) => Storage::Bucket,
            (false, true) => Storage::SharedFolder,
            (true, true) => Storage::SharedBucket,
        })
    }

    /// The state of a capture's originals, as far as names and sizes show it.
    fn state(&self, manifest: &Manifest) -> Current {
        let blobs = &self.deps.blobs;
        let Some(header) = blobs.packs().index().header(&PackId::of(manifest)) else {
            let mut chunks = manifest.original.iter().flat_map(|file| &file.chunks);
            let is_loose = chunks.all(|chunk| blobs.locate(&chunk.cid) == Location::Loose);
            return if is_loose { Current::Loose } else { Current::Absent };
        };
        match &header.media {
            Media::Own(_) if header.media.files(blobs.dir()).iter().all(in_place::has_size) => {
                Current::Intact(Form::Own)
            }
            Media::Own(_) => Current::Damaged(Form::Own),
            Media::InPlace { .. } if blobs.packs().has_files(&header) => Current::Intact(Form::InPlace),
            Media::InPlace { .. } if blobs.packs().awaited().contains(&header) => Current::Unmounted,
            Media::InPlace { .. } => Current::Damaged(Form::InPlace),
            Media::Chunks => Current::Intact(Form::Chunks),
        }
    }

    /// Also reads the blobs of the pack that were repaired or stored again, and deletes their loose form if the pack has them.
    async fn verified_state(&self, manifest: &Manifest) -> Result<Current, Failure> {
        let blobs = &self.deps.blobs;
        match self.state(manifest) {
            Current::Intact(form)
                if !blobs.neighbours().share_storage().await?
                    && !blobs.packs().change().await.remove_duplicates(&PackId::of(manifest)).await? =>
            {
                Ok(Current::Damaged(form))
            }
            current => Ok(current),
        }
    }

    fn has_partial(&self, manifest: &Manifest) -> bool {
        self.deps.blobs.packs().index().header(&PackId::of(manifest).partial()).is_some()
    }

    /// Deletes the partial files of a capture. Unless its pack `is_new`, and so has just been verified, their chunks are stored
    /// loose if nothing else has them.
    async fn remove_partial(&self, manifest: &Manifest, is_new: bool) -> Result<(), Failure> {
        if !self.has_partial(manifest) {
            return Ok(());
        }
        let chunks = manifest.original.iter().flat_map(|file| &file.chunks).map(|chunk| chunk.cid);
        let replaced: BTreeSet<_> = chunks.filter(|_| is_new).collect();
        self.deps.blobs.packs().change().await.dissolve(&PackId::of(manifest).partial(), &replaced).await?;
        Ok(())
    }

    async fn has_intact_originals(&self, manifest: &Manifest) -> bool {
        for chunk in manifest.original.iter().flat_map(|file| &file.chunks) {
            if self.deps.blobs.read_verified(chunk.cid).await.is_err() {
                return false;
            }
        }
        true
    }

    fn offer(&self, manifest: &Manifest, originals: Originals<'_>) -> Result<Offer, StoreError> {
        Ok(match originals {
            Originals::Stored => Offer::None,
            Originals::InPlace(paths, folder) if !paths.iter().any(|path| belongs_to_a_node(path)) => {
                // A member that uses the same file would have no second copy any more.
                let is_separate = || !paths.iter().any(|path| is_member_file(&self.deps.blobs, path));
                let may_replace = folder.may_replace
                    && (self.deps.facts.is_from_members(&manifest.video)?
                        || crate::folders::is_source_in_place(&self.deps.store, &manifest.video, paths)?);
                if may_replace && is_separate() { Offer::Replacement } else { Offer::InPlace }
            }
            _ => Offer::Copy,
        })
    }

    /// Whether a bucket was set or removed since a pack was written.
    fn is_misplaced(&self, header: &Header) -> bool {
        match header.media {
            Media::Own(_) => self.deps.blobs.has_bucket(),
            Media::Chunks => !self.deps.blobs.has_bucket(),
            Media::InPlace { .. } => false,
        }
    }

    fn queue_all(&self, videos: impl IntoIterator<Item = VideoId>) -> Result<(), StoreError> {
        let (store, mut batch) = (&self.deps.store, Batch::default());
        let _changing = store.changing();
        for video in videos {
            queue_in(&mut batch, video);
        }
        store.write(batch)?;
        self.news.notify_one();
        Ok(())
    }

    async fn run(&self) {
        if let Err(error) = partial::remove_unlisted(&self.deps.blobs).await {
            tracing::warn!("could not delete the files of interrupted copies: {error}");
        }
        let misplaced =
            self.deps.blobs.packs().index().headers().into_iter().filter(|header| self.is_misplaced(header));
        if let Err(error) = self.queue_all(misplaced.map(|header| header.video.clone())) {
            tracing::error!("could not queue the videos that must move to or from the bucket: {error}");
        }
        if self.deps.blobs.neighbours().share_storage().await.is_ok_and(|is_shared| !is_shared)
            && let Err(error) = self.convert_all()
        {
            tracing::error!("could not queue the videos that are not ordinary files yet: {error}");
        }
        let (mut failed, mut retries) = (BTreeSet::new(), tokio::time::interval(RETRY_INTERVAL));
        retries.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut tools = self.deps.tools.changed();
        loop {
            tokio::select! {
                () = self.news.notified() => {}
                _ = retries.tick() => failed.clear(),
                Ok(()) = tools.changed() => failed.clear(),
            }
            let mut queued = self.deps.store.readable(&QUEUE).unwrap_or_default();
            if !queued.iter().any(|(_, one)| failed.contains(&one.nonce)) {
                *self.problem.lock() = None;
            }
            queued.retain(|(_, one)| !failed.contains(&one.nonce));
            for (key, one) in queued {
                self.deps.quiet_hours.over().await;
                if let Err(failure) = self.update_video(&key, &one).await {
                    tracing::warn!(video = %one.video, "could not write the video's files: {failure}");
                    failed.insert(one.nonce);
                    *self.problem.lock() = Some(failure.reason);
                }
            }
        }
    }

    async fn update_video(&self, key: &[u8], queued: &Queued) -> Result<(), Failure> {
        for (cid, manifest) in stored_manifests(&self.deps.catalogue, &queued.video).await? {
            self.update(cid, &manifest).await?;
        }
        let _changing = self.deps.store.changing();
        if self.deps.store.get(&QUEUE, key)?.as_ref() == Some(queued) {
            self.deps.store.remove(&QUEUE, key)?;
        }
        Ok(())
    }
}

/// Queues an archived video, whose side files carry its audience.
pub fn queue_if_archived(catalogue: &Catalogue, video: &VideoId) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    let _changing = catalogue.store.changing();
    if catalogue.video(video)?.is_some_and(|row| row.manifest.is_some()) {
        queue_in(&mut batch, video.clone());
    }
    catalogue.store.write(batch)
}

/// Queues a video as part of another change. The caller holds the lock for changes.
pub fn queue_in(batch: &mut Batch, video: VideoId) {
    let key = video.as_str().as_bytes().to_vec();
    batch.put(&QUEUE, &key, &Queued { video, nonce: u32::from_le_bytes(clock::random()) });
}

/// The latest counted revision of each capture of a video.
pub async fn stored_manifests(
    catalogue: &Catalogue,
    video: &VideoId,
) -> Result<Vec<(Cid, Manifest)>, Failure> {
    let mut found = Vec::new();
    let Some(video) = catalogue.video(video)? else { return Ok(found) };
    for (_, row) in catalogue.captures.of(&video)? {
        let is_counted = |cid: &Cid| catalogue.holdings.get(cid).is_ok_and(|stored| stored.of_blobs > 0);
        if let Some(cid) = row.revisions.into_iter().rfind(is_counted)
            && let Ok(block) = catalogue.blobs().read_verified(cid).await
        {
            found.extend(Manifest::decode(&block).ok().map(|manifest| (cid, manifest)));
        }
    }
    Ok(found)
}

/// Whether a capture has originals that can become a file. A manifest of another node could repeat one chunk until the disk is full.
pub fn has_plausible_originals(manifest: &Manifest) -> bool {
    let bytes: u64 = manifest.original.iter().map(|file| file.bytes).sum();
    (1..=16 * manifest.blobs().iter().map(|blob| blob.bytes).sum::<u64>()).contains(&bytes)
}
