//! Checks each stored capture once that an earlier release may have made, and queues the repair of wrong ones.
//!
//! A row marks each capture that needs no check. Finding the others reads only the database, so no disk with videos wakes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use horahora_files::library::Library;
use horahora_protocol::{Cid, VideoId, step_limit::StepLimit};
use horahora_storage::{
    db::{Store, StoreError, if_readable},
    tables::{
        CAPTURES, CHECKED_CAPTURES, CaptureRow, Code, ENCODE, Failure, JobKey, Lane, OPEN_JOBS, PACKAGE,
        REPAIR, State,
    },
};
use horahora_system::{clock, tasks::Tasks};
use parking_lot::Mutex;
use tokio::{sync::Notify, time::sleep};

use super::inspector::{Finding, Inspector};
use crate::jobs::{
    Deps,
    files::last_manifest,
    package::rules::{is_unpackaged, package_rung},
    queue::Queue,
    work_folder::WorkFolders,
};

/// Captures per database read.
const PAGE: StepLimit = StepLimit::new("inspected captures", 500, 1..=4);
/// The pause after a check is as long as the check, so that viewers and jobs get the disk, but at most this.
const MAX_PAUSE_MS: u64 = 60_000;
/// Time between two looks at the list of missing folders, which is in memory.
const MOUNT_CHECK_INTERVAL: Duration = Duration::from_secs(30);
const UNMOUNTED: &str =
    "Some of them are in an imported folder that is missing. The check continues when the folder is back.";

/// The remaining work for stored videos that may play wrongly.
#[derive(Debug, Clone, Default)]
pub struct RepairProgress {
    /// Number of captures that are still to be checked.
    pub unchecked: usize,
    /// Number of captures whose repair has not ended.
    pub repairing: usize,
    /// The reason why some checks wait.
    pub problem: Option<String>,
}

pub(in crate::jobs) fn set_checked(store: &Store, capture: &Cid) -> Result<(), StoreError> {
    store.put(&CHECKED_CAPTURES, &capture.to_bytes(), &true)
}

pub(in crate::jobs) fn set_unchecked(store: &Store, capture: &Cid) -> Result<(), StoreError> {
    store.remove(&CHECKED_CAPTURES, &capture.to_bytes())
}

#[derive(Debug, Default)]
struct Unchecked {
    due: BTreeSet<Cid>,
    /// Captures that wait for the disk of their video.
    unmounted: BTreeMap<Cid, VideoId>,
    /// Captures that are tried again the next day, with the reasons.
    failed: BTreeMap<Cid, String>,
}

#[derive(Debug)]
pub struct Survey {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    inspector: Inspector,
    unchecked: Mutex<Unchecked>,
    news: Notify,
}

impl Survey {
    pub(in crate::jobs) fn new(
        deps: &Arc<Deps>,
        queue: &Arc<Queue>,
        folders: &Arc<WorkFolders>,
        library: &Arc<Library>,
    ) -> Self {
        Self {
            deps: deps.clone(),
            queue: queue.clone(),
            inspector: Inspector::new(deps, folders, library),
            unchecked: Mutex::default(),
            news: Notify::new(),
        }
    }

    pub(in crate::jobs) fn start(self: &Arc<Self>, tasks: &Tasks) {
        let survey = Arc::clone(self);
        tasks.spawn("repairs", async move { survey.run().await });
    }

    pub(in crate::jobs) fn progress(&self) -> Result<RepairProgress, StoreError> {
        let repairing = self.deps.store.scan(&OPEN_JOBS, &Lane::Repair.prefix(), None, usize::MAX)?.len();
        let Unchecked { due, unmounted, failed } = &*self.unchecked.lock();
        let problem =
            failed.values().next().cloned().or_else(|| (!unmounted.is_empty()).then(|| UNMOUNTED.to_owned()));
        Ok(RepairProgress { unchecked: due.len() + unmounted.len() + failed.len(), repairing, problem })
    }

    /// Checks the captures of a video that has just been stored or changed, if they need it.
    pub fn add_video(&self, video: &VideoId) -> Result<(), StoreError> {
        let Some(video) = self.deps.catalogue.video(video)? else { return Ok(()) };
        for (capture, row) in self.deps.catalogue.captures.of(&video)? {
            self.resume_encode(capture, &row)?;
            self.add(capture, &row)?;
        }
        Ok(())
    }

    /// Queues a first encode again that a deletion has ended. Its video would otherwise count as done until its check.
    fn resume_encode(&self, capture: Cid, row: &CaptureRow) -> Result<(), StoreError> {
        let rung = package_rung(row).to_owned();
        let job = self.queue.get(&JobKey::Rendition { capture, rung: rung.clone() })?;
        let Some(last) = row.revisions.last().filter(|_| job.is_some_and(|job| job.state == State::Refused))
        else {
            return Ok(());
        };
        if self.deps.catalogue.holdings.get(last)?.is_whole() {
            self.queue.add_rungs(&capture, &[rung])
        } else {
            Ok(())
        }
    }

    fn add(&self, capture: Cid, row: &CaptureRow) -> Result<(), StoreError> {
        if self.needs_check(capture, row)? {
            let mut unchecked = self.unchecked.lock();
            unchecked.unmounted.remove(&capture);
            unchecked.failed.remove(&capture);
            unchecked.due.insert(capture);
            self.news.notify_one();
        }
        Ok(())
    }

    fn needs_check(&self, capture: Cid, row: &CaptureRow) -> Result<bool, StoreError> {
        let Some(last) = row.revisions.last() else { return Ok(false) };
        if self.deps.store.get(&CHECKED_CAPTURES, &capture.to_bytes())?.is_some()
            || !self.deps.catalogue.holdings.get(last)?.is_whole()
        {
            return Ok(false);
        }
        for rung in [PACKAGE, ENCODE, REPAIR] {
            let job = self.queue.get(&JobKey::Rendition { capture, rung: rung.to_owned() })?;
            // A job that has failed runs again after the next update.
            if job.is_some_and(|job| !job.state.ended() || job.state == State::Failed) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Finds the unchecked captures at the start and once a day, because restores and rebuilds bring them in many ways.
    async fn run(&self) {
        let mut searched = None;
        loop {
            let today = Some(clock::maintenance_day(clock::now()));
            if searched != today
                && let Err(error) = self.add_all().await
            {
                tracing::error!("could not find the stored videos that may play wrongly: {error}");
            }
            searched = today;
            let next = self.unchecked.lock().due.first().copied();
            let Some(capture) = next else {
                let awaits_disk = !self.unchecked.lock().unmounted.is_empty();
                let pause = if awaits_disk { MOUNT_CHECK_INTERVAL } else { clock::until_maintenance() };
                let _ = tokio::time::timeout(pause, self.news.notified()).await;
                self.add_mounted();
                continue;
            };
            self.deps.quiet_hours.over().await;
            let begun = clock::steady();
            // The video may have been deleted meanwhile.
            let checked = self.check(capture).await.or_else(|failure| match self.unchecked_row(capture) {
                Ok(None) => Ok(None),
                _ => Err(failure),
            });
            self.note_result(capture, checked);
            sleep(Duration::from_millis(clock::steady().ms_since(begun).min(MAX_PAUSE_MS))).await;
        }
    }

    async fn add_all(&self) -> Result<(), StoreError> {
        let store = &self.deps.store;
        self.unchecked.lock().failed.clear();
        let mut keys = store.keys(&CAPTURES, None, PAGE.get())?;
        while let Some(last) = keys.last().cloned() {
            for key in keys {
                if let (Ok(capture), Some(row)) =
                    (Cid::from_bytes(&key), if_readable(store.get(&CAPTURES, &key))?)
                {
                    self.add(capture, &row)?;
                }
            }
            tokio::task::yield_now().await;
            keys = store.keys(&CAPTURES, Some(&last), PAGE.get())?;
        }
        for page in store.pages(&CHECKED_CAPTURES, b"", PAGE.get()) {
            for (key, _) in page? {
                if if_readable(store.get(&CAPTURES, &key))?.is_none() {
                    store.remove(&CHECKED_CAPTURES, &key)?;
                }
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    fn add_mounted(&self) {
        let Unchecked { due, unmounted, .. } = &mut *self.unchecked.lock();
        let packs = self.deps.blobs.packs();
        due.extend(
            unmounted.iter().filter(|(_, video)| !packs.is_unmounted(video)).map(|(capture, _)| *capture),
        );
        unmounted.retain(|capture, _| !due.contains(capture));
    }

    fn unchecked_row(&self, capture: Cid) -> Result<Option<CaptureRow>, StoreError> {
        let Some(row) = self.deps.catalogue.captures.row(&capture)? else { return Ok(None) };
        Ok(self.needs_check(capture, &row)?.then_some(row))
    }

    /// Returns the video if its disk is missing.
    async fn check(&self, capture: Cid) -> Result<Option<VideoId>, Failure> {
        let Deps { blobs, store, .. } = &*self.deps;
        let Some(row) = self.unchecked_row(capture)? else { return Ok(None) };
        let Some(last) = row.revisions.last() else { return Ok(None) };
        if blobs.packs().is_unmounted(&row.video) {
            return Ok(Some(row.video));
        }
        let (manifest, is_own) = (last_manifest(blobs, &row).await?, row.by.is_none());
        let finding = match self.inspector.inspect(*last, &manifest, is_own).await {
            // Nothing better can be made of such originals.
            Err(failure) if matches!(failure.code, Code::NotMedia | Code::Damaged) => Finding::Right,
            finding => finding?,
        };
        match finding {
            Finding::Unmounted => return Ok(Some(row.video)),
            Finding::Wrong => self.queue.add_rungs(&capture, &[REPAIR.to_owned()])?,
            // The job for its first renditions was lost with the database.
            Finding::Right if is_own && is_unpackaged(&manifest) => {
                self.queue.add_rungs(&capture, &[package_rung(&row).to_owned()])?;
            }
            Finding::Right => set_checked(store, &capture)?,
        }
        Ok(None)
    }

    fn note_result(&self, capture: Cid, checked: Result<Option<VideoId>, Failure>) {
        let mut unchecked = self.unchecked.lock();
        unchecked.due.remove(&capture);
        match checked {
            Ok(unmounted) => unchecked.unmounted.extend(unmounted.map(|video| (capture, video))),
            Err(failure) => {
                tracing::warn!(%capture, "could not check whether a stored video plays in sync: {failure}");
                unchecked.failed.insert(capture, failure.reason);
            }
        }
    }
}
