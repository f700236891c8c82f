//! Jobs: units of work that are stored in the database, their order and their results.
//!
//! Workers (`worker`) get their next job from the `scheduler`, and store its state in the `queue`. After a crash the database
//! row still exists and the job runs again, so every job must be able to run twice.
//!
//! Each `JobKind` has a module of the same name with one `run` method. The kinds do not call each other. They use shared parts,
//! such as `Publisher` and `WorkFolders`, which `shared` creates. [`Jobs`] is the interface for other modules.
//! The jobs of folders and files are in the crate `import`, behind the traits of `imports`.
//!
//! Take locks in this order: the revisions lock of the garbage collector, the database lock (`Store::changing`), the scheduler
//! lock. Take none of them while original files are restored or compressed.

use std::{io, path::Path, sync::Arc};

use bytes::Bytes;
use futures::Stream;
use horahora_files::{
    corrections::Details,
    folders::read_released_copy,
    library::{InPlaceFolder, Library},
};
use horahora_ledger::{
    apply::requests::{self, is_local},
    feeds::FeedsError,
};
use horahora_net::fetch::Source;
use horahora_protocol::{
    Cid, VideoId,
    group::GroupId,
    manifest::{Manifest, Rendition},
};
use horahora_sources::Closed;
use horahora_storage::{
    db::StoreError,
    tables::{CaptureRow, Failure, JobKey, JobRow, UploadMetadata, VideoRow},
};
use horahora_system::{boxed, opaque::Opaque, settings::Adopt, tasks::Tasks};

use crate::{
    gc::{self, GarbageError},
    lookup::FoundCopy,
    safety::undecided::Undecided,
};

mod adoption;
mod anthologies;
mod archiver;
mod availability;
mod busy_videos;
mod capture;
mod car;
mod creator_profiles;
mod decisions;
mod delete;

mod copier;
mod copy_slots;
mod deleted;
mod deletion_waves;
mod deps;
mod details;
mod details_check;
pub(crate) mod details_only;
mod disk_space;
mod donation;
mod download_room;
mod encode;
mod episodes;
mod extras;
mod failures;
mod fetch_blobs;
mod files;
pub mod for_imports;
mod group_jobs;
mod group_mirror;
mod imports;
mod keep;
mod kind;
mod known_ids;
mod later_files;
mod library_facts;
mod list_counts;
mod listed;
mod listing;
mod local;
mod new_cookies;
mod own_copies;
mod package;
mod part_retries;
mod parts;
mod pins;
mod priority;
mod publish;
mod queue;
mod recheck;
mod recheck_times;
mod recounts;
mod recover_error;
mod recovery;
mod redo;
mod rendition;
mod repackage;
mod repair;
mod restored;
mod revisions;
mod rows;
mod scheduler;
mod shared;
mod short_downloads;
mod source_checks;
mod source_files;
mod source_site;
mod text_tracks;
mod unfulfilled;
mod version_tags;
mod void_copies;
mod work_folder;
mod worker;

use availability::download_again;
pub use busy_videos::BusyVideos;
pub use car::{Imported, TakeError};
pub use delete::Deleter;

pub use availability::delays_download;
pub use deps::Deps;
use details::{duration_ms_of, embedded_details};
pub(crate) use disk_space::FULL_DISK_MS;
pub use donation::DonatedFile;
pub use download_room::DownloadRoom;
pub(crate) use download_room::{Purpose, Rooms};
use encode::playable_renditions;
pub(crate) use failures::WITHDRAWN;
use failures::local_io;
pub use files::media_type;
pub(crate) use files::{last_manifest, read_json};
use group_jobs::GroupJobs;
pub(crate) use group_mirror::needed_by;
pub use imports::{ImportJobs, ImportProgress, ImportedFiles};
pub use kind::{EXTRAS, MIRROR_REVISION, PREPARE, REDO};
pub(crate) use list_counts::ListCount;
use local::{car_copies::resume_car_copies, is_imported};
pub use package::rules::is_unpackaged;
use parts::Parts;
pub use pins::Pins;
pub(crate) use priority::{ClassId, PriorityClass};
pub use queue::Queue;
pub use recover_error::RecoverError;
pub use recovery::RecoverySource;
use redo::queue_redo;
pub use repair::survey::RepairProgress;
pub use rows::is_on_site;
pub use scheduler::{FETCHERS, LISTERS};
pub use shared::Shared;
use source_checks::SourceChecks;
pub(crate) use source_checks::check_key;

/// Handle to the node's jobs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Jobs(Opaque<Parts>);

impl Jobs {
    /// Opens the jobs in the database. Interrupted ones are queued again.
    pub fn open(deps: Arc<Deps>, shared: Shared, imports: Arc<dyn ImportJobs>) -> anyhow::Result<Self> {
        std::fs::create_dir_all(&deps.dir)?;
        let jobs = Self(Opaque::new(Parts::new(deps, shared, imports)));
        jobs.0.shared.queue.requeue_interrupted()?;
        resume_car_copies(&jobs.0.deps.store, jobs.0.deps.me())?;
        jobs.0.shared.imported_files.resume()?;
        horahora_ledger::listed_files::remove_unwanted(&jobs.0.deps.store)?;
        if let Err(error) = read_released_copy(&jobs.0.deps.catalogue) {
            tracing::warn!("could not read the audiences of imported folders from the blob folder: {error}");
        }
        horahora_files::places::restore_index(&jobs.0.deps.store)?;
        horahora_files::places::forget_unlisted(&jobs.0.deps.store)?;
        jobs.0.imports.prepare_search();
        jobs.0.shared.folders.clear()?;
        Ok(jobs)
    }

    /// `None` until the tools are installed.
    pub(crate) fn ytdlp_version(&self) -> Option<String> {
        self.0.deps.ytdlp_version()
    }

    /// Publishes a capture of this node again as a video of its own, in the same groups.
    pub(crate) async fn separate_capture(&self, capture: &Cid) -> Result<(), Failure> {
        self.0.imports.separate_capture(capture).await
    }

    /// The jobs that the members of a group divide among themselves.
    pub(crate) fn group_jobs(&self) -> &GroupJobs {
        &self.0.shared.group_jobs
    }

    /// The space for the downloads of groups.
    #[must_use]
    pub fn download_room(&self) -> &DownloadRoom {
        &self.0.shared.download_room
    }

    /// The stored jobs and their states.
    #[must_use]
    pub fn queue(&self) -> &Queue {
        &self.0.shared.queue
    }

    /// The videos that this node keeps completely.
    #[must_use]
    pub fn pins(&self) -> &Pins {
        &self.0.shared.pins
    }

    /// Deletes videos that the gate has cleared.
    #[must_use]
    pub fn deleter(&self) -> Arc<Deleter> {
        Arc::clone(&self.0.deleter)
    }

    /// The ordinary files of the videos.
    #[must_use]
    pub fn library(&self) -> &Library {
        &self.0.shared.library
    }

    /// Notifies when this node has deleted videos that their owner took back.
    #[must_use]
    pub fn recalls_collected(&self) -> tokio::sync::watch::Receiver<()> {
        self.garbage().recalls_collected()
    }

    /// The garbage collector.
    pub(crate) fn garbage(&self) -> &crate::gc::GarbageCollector {
        &self.0.shared.garbage
    }

    /// The quick checks of followed sources.
    pub(crate) fn source_checks(&self) -> &SourceChecks {
        &self.0.source_checks
    }

    /// Starts the workers and the background tasks that maintain the jobs.
    pub fn start(&self, has_regular_checks: bool, tasks: &Tasks) {
        // This is first, because the checks that the tasks below ask for are dropped without it.
        if has_regular_checks {
            self.0.rechecks.follow(tasks);
        }
        self.0.shared.folders.collect_garbage(tasks);
        self.0.revisions.follow(tasks);
        self.0.shared.queue.follow_tools(tasks);
        new_cookies::follow(&self.0.deps, &self.0.shared.queue, tasks);
        extras::postponed::follow(self.0.deps.store.clone(), self.0.shared.queue.clone(), tasks);
        self.0.workers.start(tasks);
        self.0.shared.library.start(tasks);
        self.0.imports.start(tasks);
        self.0.shared.survey.start(tasks);
        let Shared { part_retries, queue, rechecks, .. } = &self.0.shared;
        short_downloads::ShortDownloads::new(&self.0.deps, part_retries).start(queue, rechecks, tasks);
        deletion_waves::DeletionWaves::start(&self.0.deps, queue, rechecks, tasks);
        details_only::follow(&self.0.deps, rechecks, tasks);
        unfulfilled::reopen_once(&self.0.deps, queue, tasks);
        void_copies::VoidCopies::start(&self.0.deps, &self.0.shared, tasks);
    }

    /// The stored videos that are still to be checked for wrong playback, or to be repaired.
    pub fn repair_progress(&self) -> Result<RepairProgress, StoreError> {
        self.0.shared.survey.progress()
    }

    /// Publishes this node's captures of these videos in the groups that the videos were added to. Private captures go
    /// only to the group that a user has `chosen`.
    #[boxed]
    pub async fn publish_in_new_groups(
        &self,
        videos: &[VideoId],
        chosen: Option<GroupId>,
    ) -> Result<(), Failure> {
        self.0.shared.publisher.share(videos, chosen).await
    }

    /// Publishes one capture of this node in a further group.
    pub(crate) async fn publish_capture(
        &self,
        video: &VideoId,
        capture: Cid,
        group: GroupId,
    ) -> Result<(), Failure> {
        let file = publish::SharedFile { video: video.clone(), original: Some(capture), chosen: Some(group) };
        if self.0.shared.publisher.share_files(&[file]).await? {
            self.0.deps.catalogue.holdings.recount()?;
        }
        Ok(())
    }

    /// Makes idle workers check for new jobs.
    pub fn wake(&self) {
        self.0.shared.scheduler.wake();
    }

    /// Returns a video with a capture that is available. If no reachable node has a complete copy of the shown one, it is
    /// one of `others`.
    #[boxed]
    pub async fn available_version(
        &self,
        video: VideoRow,
        others: Vec<(Cid, CaptureRow)>,
    ) -> Result<VideoRow, StoreError> {
        self.0.shared.availability.available_version(video, others).await
    }

    /// Replaces the node's own file of a capture by an equal one in an imported folder.
    #[boxed]
    pub async fn use_in_place(
        &self,
        capture: (Cid, &Manifest),
        file: &std::path::Path,
        folder: &std::path::Path,
    ) -> Result<bool, Failure> {
        let files = horahora_sources::Fetched { media: vec![file.to_owned()], ..Default::default() };
        let folder = InPlaceFolder { path: folder.to_owned(), may_replace: true };
        Box::pin(self.0.shared.adopter.adopt(capture, &files, Some(&folder), "")).await
    }

    /// Ends the downloads of lost videos whose files were found again.
    pub fn end_needless_downloads(&self) -> Result<(), StoreError> {
        availability::end_needless_downloads(&self.0.deps, &self.0.shared.queue)
    }

    /// Whether a file of a video waits for its import, or is being imported.
    pub fn awaits_import(&self, video: &VideoId) -> Result<bool, StoreError> {
        let job = self.queue().get(&JobKey::Capture { video: video.clone() })?;
        Ok(job.is_some_and(|job| !job.state.ended() && is_local(&job.url)))
    }

    /// Imports a listed file or the file of a video next, because a user waits for it.
    pub fn import_next(&self, video: &VideoId) {
        self.0.shared.scheduler.move_to_front(video.clone());
    }

    /// The reason why an import takes in no files now, if there is one.
    pub fn import_obstacle(&self, request: &Cid) -> Result<Option<Failure>, StoreError> {
        let Some((_, row)) = requests::find(&self.0.deps.store, request)? else { return Ok(None) };
        let job = self.queue().get(&requests::list_job(&row).key)?;
        let failure = job.and_then(|job| Some(Failure::new(job.code?, job.reason?)));
        Ok(failure.or_else(|| self.closed(&row.url).map(|closed| closed.why)))
    }

    /// Makes the extras of a capture next if they are waiting, because a user watches it.
    pub fn note_watched(&self, manifest: &Manifest) {
        let key = JobKey::Rendition { capture: manifest.capture, rung: EXTRAS.to_owned() };
        if self.queue().get(&key).is_ok_and(|job| job.is_some_and(|job| !job.state.ended())) {
            self.0.shared.scheduler.move_to_front(manifest.video.clone());
        }
    }

    /// The remaining work of an import. `None` if no file waits.
    pub(crate) fn import_progress(&self, request: &Cid) -> Result<Option<ImportProgress>, StoreError> {
        self.0.imports.progress(request)
    }

    /// Prepares the removal of an import. Uploads of the same files go on.
    pub(crate) fn leave_to_uploads(&self, import: &Cid) -> Result<(), StoreError> {
        self.0.shared.imported_files.leave_to_uploads(import)
    }

    /// Whether any of these videos was archived, but no node has a complete copy of it any more.
    pub fn lost_any(&self, videos: &[VideoId]) -> Result<bool, StoreError> {
        self.0.shared.availability.lost_any(videos)
    }

    /// Whether this node, or another one that was online recently, has a complete copy of a video.
    pub fn is_held(&self, video: &VideoId) -> Result<bool, StoreError> {
        self.0.shared.availability.is_stored(video)
    }

    /// Downloads a lost video again for the groups that had it. Returns false if this node cannot do that, or tried it recently.
    /// With `is_requested`, a user asked for it, so earlier attempts and deletions do not matter.
    pub fn download_again(&self, video: &VideoId, is_requested: bool) -> Result<bool, StoreError> {
        if !is_requested && self.0.imports.is_searching() {
            return Ok(false);
        }
        download_again(&self.0.deps, &self.0.shared.queue, video, is_requested)
    }

    /// Gets a missing video back if `keep` is set, and otherwise gives it up for its group. The caller has checked the right.
    #[boxed]
    pub async fn decide(&self, video: &Undecided, keep: bool) -> Result<(), FeedsError> {
        decisions::decide(&self.0.deps, &self.0.shared, video, keep).await
    }

    /// Repairs a copy from a file on this computer, if there is one with its originals. Returns whether there is.
    #[boxed]
    pub async fn adopt_local_file(&self, cid: Cid, manifest: &Manifest) -> Result<bool, Failure> {
        self.0.shared.adopter.adopt_any(cid, manifest, "").await
    }

    /// Fetches the lost chunks of a damaged copy and cuts its lost segments from them, unless these are few.
    #[boxed]
    pub async fn repair_from_originals(
        &self,
        cid: Cid,
        manifest: &Manifest,
        source: Source,
    ) -> Result<(), Failure> {
        self.0.shared.copier.repair(cid, manifest, source).await
    }

    /// Whether the setting `adopt` allows lookups that no user started.
    #[must_use]
    pub fn looks_for_copies(&self) -> bool {
        self.0.deps.adopt != Adopt::Never
    }

    /// Whether the setting `adopt` allows taking a copy without a user's decision.
    #[must_use]
    pub fn takes_automatically(&self, copy: &FoundCopy) -> bool {
        self.0.deps.takes_automatically(copy)
    }

    /// Whether a group of this node wants a video, so that it can be recovered.
    #[must_use]
    pub fn is_requested(&self, video: &VideoRow) -> bool {
        self.0.shared.recoveries.is_requested(video)
    }

    /// Captures a requested video from this source. If that fails, the video returns to its earlier state.
    ///
    /// # Errors
    /// See [`RecoverError`].
    pub fn recover(&self, video: &VideoId, source: RecoverySource) -> Result<(), RecoverError> {
        self.0.shared.recoveries.start(video, source)
    }

    /// Captures a wanted video from a donated file. Returns the ID that the capture gets.
    ///
    /// # Errors
    /// See [`RecoverError`].
    pub fn accept_donation(&self, video: &VideoId, file: DonatedFile) -> Result<Cid, RecoverError> {
        self.0.shared.recoveries.start_donation(video, file)
    }

    /// Returns the reason why the last recovery of a video failed.
    pub fn recovery_problem(&self, video: &VideoId) -> Result<Option<String>, StoreError> {
        self.0.shared.recoveries.problem(video)
    }

    /// Returns when the web archives last did not have a video.
    pub fn web_archives_missed_at(
        &self,
        video: &VideoId,
    ) -> Result<Option<horahora_protocol::Timestamp>, StoreError> {
        self.0.shared.recoveries.missed_at(video)
    }

    /// Returns the playable renditions of a capture that is in progress: complete ones, and those that are still being
    /// encoded.
    pub fn renditions_in_progress(&self, capture: &Cid) -> Result<Vec<Rendition>, StoreError> {
        playable_renditions(&self.0.deps.store, capture)
    }

    /// Whether files of a video were imported on this node. No site is known to offer the same files.
    pub fn is_imported(&self, video: &VideoId) -> Result<bool, StoreError> {
        is_imported(&self.0.deps.store, &self.0.shared.queue, video)
    }

    /// Checks this node's captures of a video and encodes outdated renditions again. Returns the number of captures to
    /// check.
    pub fn redo(&self, video: &VideoRow) -> Result<usize, StoreError> {
        queue_redo(&self.0.deps.catalogue, &self.0.shared.queue, video, REDO)
    }

    /// The same, but the lower resolutions are encoded whatever the setting is.
    pub fn prepare(&self, video: &VideoRow) -> Result<usize, StoreError> {
        queue_redo(&self.0.deps.catalogue, &self.0.shared.queue, video, PREPARE)
    }

    #[must_use]
    pub fn encodes_in_advance(&self) -> bool {
        self.0.deps.extent().in_advance
    }

    /// Drops the encodes of this node's videos that have not begun.
    pub fn drop_waiting_encodes(&self) -> Result<(), StoreError> {
        redo::drop_waiting_encodes(&self.0.deps.store, &self.0.shared.queue)
    }

    /// Checks an archived video for changes now. Returns false if that is the job of another node.
    pub fn look_again(&self, video: &VideoRow) -> Result<bool, StoreError> {
        self.0.rechecks.queue_now(video)
    }

    /// Downloads those of the videos of which only the details are archived.
    pub(crate) fn download_missing_media(&self, videos: &[VideoId]) -> Result<(), StoreError> {
        self.0.rechecks.queue_missing_media(videos)
    }

    /// Whether this node stores a former member's video, and can therefore check that the site still has it.
    pub fn stands_in_for_author(&self, video: &VideoRow) -> Result<bool, StoreError> {
        self.0.rechecks.stands_in_for_author(video)
    }

    /// Publishes new details of a video that this node archived. Earlier revisions keep the old ones.
    #[boxed]
    pub async fn describe(
        &self,
        video: &VideoId,
        metadata: &UploadMetadata,
        thumbnail: Option<&Path>,
    ) -> Result<(), Failure> {
        self.0.details.describe(video, metadata, thumbnail).await
    }

    /// Stores the details that a user has corrected, and publishes them in this node's captures of the video.
    #[boxed]
    pub async fn correct(&self, video: &VideoRow, details: Details) -> Result<(), Failure> {
        self.0.details.correct(video, details).await
    }

    /// The title and the description that a program embedded in a file. Empty if there are none, or if the tools are not
    /// installed yet.
    #[boxed]
    pub async fn embedded_details(&self, file: &Path) -> (String, String) {
        embedded_details(&self.0.deps.tools, file).await
    }

    /// The length of a media file. 0 if it cannot be read, or if the tools are not installed yet.
    #[boxed]
    pub async fn duration_ms_of(&self, file: &Path) -> u64 {
        duration_ms_of(&self.0.deps.tools, file).await
    }

    /// Imports the videos of a CAR file into a group's archive, by default this node's own. For videos that a feed
    /// already lists, the missing blobs are stored. New videos become captures of this node.
    ///
    /// # Errors
    /// See [`TakeError`].
    pub async fn take_car(
        &self,
        file: impl Stream<Item = io::Result<Bytes>>,
        choice: crate::audience::FileChoice,
    ) -> Result<Imported, TakeError> {
        self.0.car_importer.import(file, choice).await
    }

    /// Makes the encrypted copy of an earlier node's capture a capture of this node. Its job fetches the data.
    ///
    /// # Errors
    /// If the database fails.
    #[boxed]
    pub async fn take_encrypted_copy(
        &self,
        cid: Cid,
        manifest: &Manifest,
        audience: crate::audience::FileAudience,
    ) -> Result<(), TakeError> {
        let choice = crate::audience::FileChoice { audience, is_named: true };
        self.0.car_importer.adopt(cid, manifest, choice).await?;
        self.wake();
        Ok(())
    }

    /// Lists a capture of this node in the local group, after a restore found it only in an encrypted copy.
    #[boxed]
    pub async fn list_restored_capture(&self, cid: Cid, manifest: &Manifest) -> Result<(), Failure> {
        restored::RestoredCaptures::new(&self.0.deps, &self.0.shared).list_again(cid, manifest).await
    }

    /// The sections of a CAR file that keep the private videos among these manifests private when it is imported.
    pub fn car_marks(&self, manifests: &[Cid]) -> Result<Vec<u8>, StoreError> {
        car::marks::sections(&self.0.deps, manifests)
    }

    /// Returns until when nothing is fetched from `url`, and why: quiet hours, a paused site or a full disk.
    #[must_use]
    pub fn closed(&self, url: &str) -> Option<Closed> {
        self.0.shared.scheduler.closed(url)
    }

    /// The reason why a queued job cannot start in its groups: this node may be out of date, or no member has space.
    ///
    /// # Errors
    /// If the database fails.
    pub fn why_held_back(&self, job: &JobRow) -> Result<Option<Failure>, StoreError> {
        match self.group_jobs().why_delayed(job)? {
            None => self.download_room().why_full(job),
            delayed => Ok(delayed),
        }
    }

    /// Deletes media files that a power cut left behind and nothing needs. Returns the number of bytes freed.
    ///
    /// # Errors
    /// If the database fails, or if something cannot be read, because that might link any blob. Nothing is deleted then.
    #[boxed]
    pub async fn remove_strays(&self) -> Result<u64, GarbageError> {
        gc::collect_strays(&self.0.shared.garbage).await
    }
}
