//! Jobs: units of work that are stored in the database, their order and their results.
//!
//! Workers (`worker`) get their next job from the `scheduler`. After a crash the database row still exists and the job
//! runs again, so every job must be able to run twice. Each kind of job has a module of the same name: `listing`,
//! `capture`, `rendition` (with `extras` and `redo`), `keep` and `look`.
//!
//! [`Jobs`] is the interface for other modules. [`Inner`] contains the steps that jobs consist of.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use horahora_ledger::{
    approval::Approvals, catalogue::Catalogue, feeds::Feeds, in_progress::CapturesInProgress,
};
use horahora_net::{bandwidth::QuietHours, claims::Claims, fetch::Fetch};
use horahora_protocol::{NodeKey, VideoId};
use horahora_sources::Ingest;
use horahora_storage::{
    blobs::Blobs,
    db::{Store, StoreError, if_readable},
    tables::{Failure, JOBS, JobKey, JobRow, OPEN_JOBS, State},
};
use horahora_system::{
    disk::Disk, events::Events, opaque::Opaque, settings::Adopt, tasks::Tasks, tools::Tools,
};
use tokio::sync::Mutex;

use super::{audience::Audience, deletion::Gate, gc::GarbageCollector, safety::Safety};

mod adopt;
mod approval_details;
mod brought;
mod capture;
mod car;
mod changes;
mod check;
mod check_rendition;
mod delete;
mod delta;
mod details;
mod encode;
mod extras;
mod fetch_blobs;
mod import;
mod keep;
mod later_files;
mod listing;
mod look;
mod lost;
mod origin;
mod part_retries;
mod privacy;

mod priority;
mod publish;
mod redo;
mod rendition;
mod room;
mod scheduler;

mod shared;
mod source_media;
mod state;
mod work_folder;
mod worker;

pub use capture::media_type;
pub use car::{Imported, TakeError};
pub(crate) use check::check_key;

pub use delta::delta_compress;
pub use extras::EXTRAS;
pub use import::{Preview, PreviewedVideo, Standing};
pub use keep::keep_job;
pub use priority::PriorityClass;
pub use redo::REDO;
use scheduler::Scheduler;
pub use worker::{FETCHERS, LISTERS};

/// Handle to the node's jobs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Jobs(Opaque<Inner>);

/// Everything that jobs need from the rest of the node.
#[derive(Debug)]
pub struct Deps {
    // Storage.
    /// The database.
    pub store: Store,
    /// The blobs.
    pub blobs: Blobs,
    /// Free space on the disk.
    pub space: Disk,
    /// Folder for the files of unfinished jobs.
    pub dir: PathBuf,

    // Groups.
    /// The node's key.
    pub key: Arc<NodeKey>,
    /// The feeds of this node and of others.
    pub feeds: Feeds,
    /// The videos that the groups have.
    pub catalogue: Catalogue,
    /// Captures that are not published yet.
    pub growing: CapturesInProgress,
    /// Decides which member does which job.
    pub claims: Claims,
    /// Counts the copies of videos.
    pub safety: Safety,
    /// Decides whether a video may be deleted.
    pub gate: Gate,
    /// Decides in which groups a video is published.
    pub audience: Audience,

    // Sources and tools.
    /// Downloads from source sites.
    pub ingest: Ingest,
    /// Fetches blobs from other nodes.
    pub fetch: Fetch,
    /// yt-dlp and ffmpeg.
    pub tools: Tools,

    // Settings.
    /// Quiet hours, in which no new job starts.
    pub rest: QuietHours,
    /// Which nodes' copies are used instead of downloading a video.
    pub adopt: Adopt,
    /// Whether to encode video in AV1 as well.
    pub av1: bool,
    /// Number of renditions to encode at the same time. With 0, other members of the group encode them.
    pub encoders: usize,

    // The running process.
    /// Progress and events.
    pub live: Events,
    /// Background tasks.
    pub tasks: Tasks,
}

/// State that all jobs share.
///
/// Take locks in this order: the revisions lock of the garbage collector, the database lock ([`Store::changing`]), the
/// scheduler lock. While holding `restoring` or `compressing`, take none of them.
#[derive(Debug)]
struct Inner {
    deps: Deps,
    scheduler: Scheduler,
    garbage: GarbageCollector,
    /// Held while original files are restored, because two jobs of one capture need the same files.
    restoring: Mutex<()>,
    /// Held while a video is delta-compressed, so that only one is at a time.
    compressing: Mutex<()>,
}

impl Jobs {
    /// Opens the jobs in the database. Interrupted ones are queued again.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn open(deps: Deps) -> anyhow::Result<Self> {
        std::fs::create_dir_all(&deps.dir)?;
        let (store, blobs, dir) = (deps.store.clone(), deps.blobs.clone(), deps.dir.clone());
        let garbage =
            GarbageCollector::new(store.clone(), blobs, deps.feeds.clone(), deps.catalogue.clone(), dir);
        let scheduler = Scheduler::new(store, deps.ingest.clone(), deps.rest.clone(), deps.space.clone());
        let (restoring, compressing) = (Mutex::default(), Mutex::default());
        let jobs = Self(Opaque::new(Inner { deps, scheduler, garbage, restoring, compressing }));
        for mut job in jobs.open_jobs(usize::MAX)? {
            if job.state == State::Running {
                job.state = State::Queued;
                // An unreadable video must not keep the node from starting.
                if_readable(jobs.set(job).map(Some))?;
            }
        }
        jobs.0.resume_brought()?;
        jobs.0.resume_copies()?;
        jobs.0.clear_folders()?;
        jobs.resume_keeping()?;
        Ok(jobs)
    }

    /// Starts the workers and the background tasks that maintain the jobs.
    pub fn start(&self, tasks: &Tasks) {
        self.collect_garbage(tasks);
        self.follow_revisions(tasks);
        self.follow_tools(tasks);
        self.start_workers(tasks);
    }

    /// The approval rules and verdicts of the groups.
    #[must_use]
    pub fn approvals(&self) -> Approvals {
        self.0.deps.catalogue.approvals().clone()
    }

    /// The safety of the archive.
    #[must_use]
    pub fn safety(&self) -> &Safety {
        &self.0.deps.safety
    }

    /// The gate for deletions.
    #[must_use]
    pub fn gate(&self) -> &Gate {
        &self.0.deps.gate
    }

    /// The rules for who gets new videos.
    #[must_use]
    pub fn audience(&self) -> &Audience {
        &self.0.deps.audience
    }

    /// Quiet hours, in which no new job starts.
    #[must_use]
    pub fn rest(&self) -> &QuietHours {
        &self.0.deps.rest
    }

    /// Number of renditions that are encoded at the same time.
    #[must_use]
    pub fn encoders(&self) -> usize {
        self.0.deps.encoders
    }

    /// Publishes this node's captures of these videos in the groups that the videos were added to.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn publish_in_new_groups(&self, videos: &[VideoId]) -> Result<(), Failure> {
        self.0.share(videos).await
    }

    /// Makes idle workers check for new jobs.
    pub fn wake(&self) {
        self.0.scheduler.wake();
    }

    /// Returns a job.
    ///
    /// # Errors
    /// If the database fails.
    pub fn get(&self, key: &JobKey) -> Result<Option<JobRow>, StoreError> {
        self.named(&key.text())
    }

    /// Returns the job with this name.
    ///
    /// # Errors
    /// If the database fails.
    pub fn named(&self, name: &str) -> Result<Option<JobRow>, StoreError> {
        self.0.deps.store.get(&JOBS, name.as_bytes())
    }

    /// Returns jobs that have not ended: first the running ones, then the oldest of each kind.
    ///
    /// # Errors
    /// If the database fails.
    pub fn open_jobs(&self, limit: usize) -> Result<Vec<JobRow>, StoreError> {
        let mut jobs = Vec::new();
        for name in self.0.scheduler.running() {
            jobs.extend(self.named(&name)?);
        }
        let at_work: BTreeSet<_> = jobs.iter().map(|job: &JobRow| job.key.clone()).collect();
        for (_, key) in self.0.deps.store.scan(&OPEN_JOBS, b"", None, limit)? {
            if !at_work.contains(&key) {
                jobs.extend(if_readable(self.get(&key))?);
            }
        }
        jobs.retain(|job| !job.state.ended());
        jobs.truncate(limit);
        Ok(jobs)
    }
}

impl Inner {
    /// Checks whether this many more bytes may be written to the disk.
    fn has_room(&self, bytes: u64) -> Result<(), Failure> {
        self.deps.space.check(bytes).map_err(|full| Failure::no_room(&full))
    }
}

/// Wraps an error of this node's disk or database.
fn disk(error: impl Into<Box<dyn std::error::Error>>) -> Failure {
    Failure::local(error)
}
