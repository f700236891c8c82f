//! Imports videos from files on this computer. The listing job of a folder has two stages. `lister` shows all files at once, and
//! `intake` then reads one after the other, just ahead of their capture jobs. Those read the files in place instead of downloading
//! them. `waiting` orders the files, and `backlog` sets the pace.
//!
//! `attempt` imports one copy of a video. `recordings`, `separate` and `clips` part videos that share an id. `supplements` adds what archived
//! files lack, and `combine` shares metadata between copies. `preview` shows what an import would do.

use std::{
    collections::{BTreeSet, HashSet},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use horahora_archive::jobs::{
    Deps, Queue,
    for_imports::{Adopter, Scheduler, local_io},
};
use horahora_files::{
    folders::{Listing, Scanner},
    library::{Library, in_place},
};
use horahora_import_readers::{FoundVideo, scan};
use horahora_ledger::{
    apply::{admission::PAUSED, requests::is_local},
    events::Step,
};
use horahora_protocol::{Timestamp, request::RequestStatus, step_limit::StepLimit};
use horahora_storage::tables::{Code, Failure, JobKey, JobRow, RequestRow};
use horahora_system::{clock, tasks::spawn_blocking};
use tokio::{sync::Mutex, time::timeout};

use crate::{local::first_file, lone_info, shared::Shared};

mod additions;
pub(super) mod attempt;
mod audiences;
pub(super) mod backlog;
pub(super) mod clips;
mod combine;
pub(super) mod earlier_files;
mod folder;
pub(super) mod group_wait;
pub(super) mod identify;
mod intake;
mod known_captures;
mod lister;
pub(super) mod preview;
mod recordings;
mod reservations;
mod scanned;
pub(super) mod search;
mod selection;
mod separate;
mod supplements;
pub(super) mod upload;
mod versions;
mod waiting;

use backlog::{AHEAD_FILES, Backlogs};
use folder::{FolderImport, unreadable_folder};
use intake::{Intake, Taken};
use lister::Lister;
use reservations::{Reservation, Reservations};
use scanned::ScannedFiles;
use selection::Selected;
use separate::separate;
use waiting::{WaitingFile, WaitingFiles};

/// Number of videos per database write.
const CHUNK: StepLimit = StepLimit::new("imported videos", 100, 1..=4);
/// Size of the files from which on their captures are queued before further files are read.
const BATCH_BYTES: u64 = 64 << 20;
/// Time after which a waiting import checks again. Nothing reports the end of quiet hours, or that the disk has space.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Time between two calls of [`FolderListing::save`] during a long import.
const SAVE_INTERVAL_MS: u64 = 10 * 60_000;

/// Runs the listing jobs of local folders.
#[derive(Debug)]
pub(super) struct FolderListing {
    deps: Arc<Deps>,
    scheduler: Arc<Scheduler>,
    queue: Arc<Queue>,
    library: Arc<Library>,
    adopter: Arc<Adopter>,
    scanner: Arc<Scanner>,
    backlogs: Arc<Backlogs>,
    lister: Lister,
    intake: Intake,
    scanned: ScannedFiles,
    reservations: Reservations,
    /// Held for each batch of the intake. Imports then take turns at the disk, and never decide on one video at the same time.
    turn: Mutex<()>,
}

/// The files of a running job.
struct Files<'a> {
    /// The first file of each video that the job has dealt with.
    known: HashSet<PathBuf>,
    waiting: WaitingFiles,
    taken: Taken,
    reservation: Reservation<'a>,
}

impl FolderListing {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { scheduler, queue, library, adopter, backlogs, .. } = shared.clone();
        Self {
            deps: deps.clone(),
            scheduler,
            queue,
            library,
            adopter,
            scanner: shared.scanner.clone(),
            backlogs,
            lister: Lister::new(deps, shared),
            intake: Intake::new(deps, shared),
            scanned: ScannedFiles::new(deps, shared),
            reservations: Reservations::default(),
            turn: Mutex::default(),
        }
    }

    /// Lists a folder. Each video whose files are not archived yet gets a job on this node. Files that are not imported
    /// are named on the request.
    pub(super) async fn run(&self, key: &[u8], row: &RequestRow, job: &JobRow) -> Result<(), Failure> {
        let earlier_jobs = self.scheduler.running();
        let import = FolderImport::new(&self.deps, key, row, job)?;
        let text = job.key.text();
        let dir = &import.dir;
        if import.status()?.is_none() {
            return Ok(());
        }
        self.deps.events.progress(&text, 0.0, Step::ScanFolder);
        import.audiences()?.await_take_backs(&import.group).await?;
        let folder = dir.clone();
        let found = spawn_blocking(move || scan(&folder)).await.map_err(local_io)?;
        let mut found = found.map_err(unreadable_folder)?;
        let has_narrowed = import.audiences()?.narrow_gone(dir, &found.videos).await?;
        let Selected { scanned, is_complete } =
            selection::select(&self.deps, &self.scanner, &import, &mut found).await?;
        horahora_files::folders::skipped::remove_left_out(&self.deps.store, &mut found.skipped)?;
        let has_details =
            lone_info::sort_out(&self.deps, (row, import.group), dir, &mut found.skipped).await?;
        let Some(reservation) = self.reserve(&import, &found.videos).await? else { return Ok(()) };
        let media: Vec<_> = found.videos.iter().map(|video| video.files.media.clone()).collect();
        self.adopter.forget_folders();
        let all = found.videos.len();
        found.skipped.iter().for_each(|file| import.leave_out(&file.path, &file.reason));
        import.save_left_out()?;
        self.lister.forget_others(&import, &found.videos).await?;
        let known = found.videos.iter().map(|found| first_file(found).to_owned()).collect();
        let (mut videos, unfinished) = identify::finished(found.videos).await?;
        separate(&self.deps, &mut videos).await?;
        let mut files =
            Files { known, waiting: WaitingFiles::default(), taken: Taken::default(), reservation };
        files.taken.unfinished.extend(unfinished.iter().map(|found| first_file(found).to_owned()));
        let taken_in = match self.list(&import, videos, &mut files).await {
            Ok(()) => self.take_in(&import, &mut files).await,
            failed => failed,
        };
        self.save(&mut files.taken)?;
        taken_in?;
        if import.status()?.is_none() {
            return Ok(());
        }
        self.scanned.update(scanned, dir).await?;
        if import.in_place.is_none() {
            self.await_imports(&earlier_jobs).await?;
            let report = |done: usize, total: usize| {
                self.deps.events.progress(&text, done as f64 / total as f64, Step::ReadFiles { done, total });
            };
            in_place::release(&self.library, &media, report).await?;
        }
        self.deps.store.durable().await?;
        // The import of an empty folder has done its work if it has narrowed the folder's earlier videos.
        let needs_videos = is_complete && (all > 0 || !(has_narrowed || has_details));
        outcome(&import, needs_videos.then_some(all), &files.taken)
    }

    /// Waits until no earlier import has yet to take in one of these videos. `None` if this one is no longer wanted.
    async fn reserve(
        &self,
        import: &FolderImport,
        videos: &[FoundVideo],
    ) -> Result<Option<Reservation<'_>>, Failure> {
        let paths: Vec<_> = videos.iter().map(|found| first_file(found).to_owned()).collect();
        let name = import.job.key.text();
        while import.status()?.is_some() {
            if let Some(reservation) = self.reservations.try_reserve(&name, &paths) {
                return Ok(Some(reservation));
            }
            self.deps.events.progress(&name, 0.0, Step::AwaitImport);
            self.scheduler.end_listing(&name);
            _ = timeout(CHECK_INTERVAL, self.reservations.until_free(&paths)).await;
        }
        Ok(None)
    }

    /// The first stage. Only the files that users open meanwhile are read completely.
    async fn list(
        &self,
        import: &FolderImport,
        videos: Vec<FoundVideo>,
        files: &mut Files<'_>,
    ) -> Result<(), Failure> {
        let (total, mut videos) = (videos.len(), videos.into_iter());
        while videos.len() > 0 && import.status()?.is_some() {
            let done = total - videos.len();
            let step = Step::ReadFiles { done, total };
            self.deps.events.progress(&import.job.key.text(), done as f64 / total as f64, step);
            let chunk: Vec<_> = videos.by_ref().take(CHUNK.get()).collect();
            self.lister.list(import, chunk).await?.into_iter().for_each(|file| files.waiting.add(file));
            let opened = files.waiting.take_opened(&self.scheduler.opened());
            if !opened.is_empty() {
                self.take_batch(import, opened, files).await?;
            }
        }
        Ok(())
    }

    /// The second stage. It ends early if the job is no longer wanted, and fails if the request is paused.
    async fn take_in(&self, import: &FolderImport, files: &mut Files<'_>) -> Result<(), Failure> {
        let request = import.request.id;
        let name = import.job.key.text();
        let mut woken = self.scheduler.wakeups();
        let mut saved = None::<Timestamp>;
        self.backlogs.restart(request);
        while !files.waiting.is_empty() {
            woken.mark_unchanged();
            let Some(status) = import.status()? else { break };
            self.deps.events.progress(&name, files.waiting.progress(), Step::StoreOriginals);
            let batch = if saved.is_none() {
                // The captures of the first batch show the reason if the import cannot go on.
                files.waiting.take_next(AHEAD_FILES.get(), BATCH_BYTES)
            } else if status == RequestStatus::Paused {
                return Err(Failure::new(Code::Paused, PAUSED));
            } else if self.scheduler.closed(&import.job.url).is_some() {
                self.backlogs.restart(request);
                Vec::new()
            } else {
                if self.scanner.take_offer(&request) {
                    self.add_later_files(import, files).await?;
                }
                self.next_batch(import, &mut files.waiting)?
            };
            if batch.is_empty() {
                _ = timeout(CHECK_INTERVAL, woken.changed()).await;
                continue;
            }
            self.take_batch(import, batch, files).await?;
            self.scheduler.end_listing(&name);
            let now = clock::steady();
            if !files.waiting.is_empty() && saved.is_none_or(|at| now.ms_since(at) >= SAVE_INTERVAL_MS) {
                self.save(&mut files.taken)?;
                saved = Some(now);
            }
        }
        Ok(())
    }

    /// Lists the files that have arrived since the job began. The folder's next listing takes those that this one cannot.
    async fn add_later_files(&self, import: &FolderImport, files: &mut Files<'_>) -> Result<(), Failure> {
        if self.deps.catalogue.out_of_date.delays_scan(&import.group) {
            return Ok(());
        }
        let dir = import.dir.clone();
        let Ok(mut found) = spawn_blocking(move || scan(&dir)).await.map_err(local_io)? else {
            return Ok(());
        };
        found.videos.retain(|found| !files.known.contains(first_file(found)));
        let listing = Listing {
            folder: import.dir.components().collect(),
            request: import.request.id,
            is_automatic: true,
        };
        let (mut videos, _) =
            identify::finished(self.scanner.select_later(listing, found.videos).await?).await?;
        let paths: Vec<_> = videos.iter().map(|found| first_file(found).to_owned()).collect();
        if !files.reservation.try_add(&paths) {
            return Ok(());
        }
        files.known.extend(paths);
        separate(&self.deps, &mut videos).await?;
        self.list(import, videos, files).await
    }

    /// Does the work whose cost grows with the archive, and that therefore must not follow each batch.
    fn save(&self, taken: &mut Taken) -> Result<(), Failure> {
        if std::mem::take(&mut taken.has_shared) {
            self.deps.catalogue.holdings.recount()?;
        }
        Ok(())
    }

    /// A file that a user has opened, or else the next ones if the captures are about to need them.
    fn next_batch(
        &self,
        import: &FolderImport,
        waiting: &mut WaitingFiles,
    ) -> Result<Vec<WaitingFile>, Failure> {
        let opened = waiting.take_opened(&self.scheduler.opened());
        if !opened.is_empty() {
            return Ok(opened);
        }
        let room = self.backlogs.room(&import.request.id, self.reservations.imports())?;
        Ok(waiting.take_next(room, BATCH_BYTES))
    }

    async fn take_batch(
        &self,
        import: &FolderImport,
        batch: Vec<WaitingFile>,
        files: &mut Files<'_>,
    ) -> Result<(), Failure> {
        let paths: Vec<PathBuf> = batch.iter().map(|file| first_file(&file.found).to_owned()).collect();
        let _turn = self.turn.lock().await;
        self.intake.take(import, batch, &mut files.taken).await?;
        files.reservation.release(&paths);
        Ok(())
    }

    /// Waits for the captures of files among these jobs. They may still leave their files in place.
    async fn await_imports(&self, jobs: &BTreeSet<String>) -> Result<(), Failure> {
        let mut woken = self.scheduler.wakeups();
        for name in jobs {
            let is_import = |job: JobRow| matches!(job.key, JobKey::Capture { .. }) && is_local(&job.url);
            while self.scheduler.running().contains(name) && self.queue.named(name)?.is_some_and(is_import) {
                _ = woken.changed().await;
            }
        }
        Ok(())
    }
}

/// The result of a job that has found `all` videos and taken in every file that it could. `all` is `None` if the job
/// imports only a part of its folder.
fn outcome(import: &FolderImport, all: Option<usize>, taken: &Taken) -> Result<(), Failure> {
    if let Some((first, others)) = taken.unfinished.split_first() {
        let first = import.name_of(first);
        let others = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        let why = format!(
            "Another program is still writing {first}{others}. The import continues when the file is complete."
        );
        return Err(Failure::new(Code::Transient, why));
    }
    if let Some(all) = all.filter(|_| taken.videos == 0) {
        let left = import.left_out();
        let why = why_nothing(&import.dir, all, left.count);
        let why = left.sentence().map_or_else(|| why.to_owned(), |skipped| format!("{why} {skipped}"));
        return Err(Failure::new(Code::Unsupported, why));
    }
    Ok(())
}

/// The reason why a folder or file with this number of videos gives none to import. `skipped` files have a reason of their own.
fn why_nothing(dir: &Path, videos: usize, skipped: u64) -> &'static str {
    match videos {
        0 if dir.is_dir() => "This folder and its subfolders contain no videos. Check the path.",
        0 if skipped == 0 => {
            "This file does not have the name of a video, and is not a .car file from `horahora export`. For links and subscriptions, use `horahora archive --from FILE`."
        }
        0 => "This file cannot be imported.",
        _ => "No video in this folder can be imported.",
    }
}
