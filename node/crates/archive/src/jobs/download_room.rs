//! Decides whether this node has space for a download of a group. A member without space leaves the download to the others.

use std::{collections::BTreeMap, sync::Arc};

use horahora_ledger::{apply::requests, budgets::unclaimed_room, catalogue::Catalogue, group_mirrors};
use horahora_protocol::{NodeId, VideoId, group::GroupId, step_limit::StepLimit};
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{Code, Failure, JobKey, JobRow, Lane, OPEN_JOBS, VideoRow},
};
use horahora_system::disk::size;
use parking_lot::Mutex;

use super::{Deps, FETCHERS, local::is_imported, queue::Queue, rows::video_row};

mod rules;

pub(crate) use rules::{Purpose, Rooms};
use rules::{UpcomingCopies, WORK_FACTOR};

/// Maximum number of sizes in memory.
const MAX_SIZES: usize = 10_000;
/// Number of jobs at each end of a queue among which those of this node are searched first.
const PROBED_JOBS: StepLimit = StepLimit::new("probed jobs", 100, 1..=4);
/// Number of further jobs of a queue that each search reads.
const SEARCHED_JOBS: StepLimit = StepLimit::new("jobs searched for own work", 500, 2..=5);
const GROUP_FULL: &str = "No member that is online has disk space for this video. Raise a budget on the Groups page, or invite another node; the download then starts automatically.";

/// The space for downloads.
#[derive(Debug)]
pub struct DownloadRoom {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    /// Sizes of the videos that turned out to be too large, so that their sites are not asked again.
    sizes: Mutex<BTreeMap<VideoId, u64>>,
    /// For each queue, the key after which the search for own work continues.
    searched: Mutex<BTreeMap<Lane, Vec<u8>>>,
}

impl DownloadRoom {
    pub(super) fn new(deps: &Arc<Deps>, queue: &Arc<Queue>) -> Self {
        Self { deps: deps.clone(), queue: queue.clone(), sizes: Mutex::default(), searched: Mutex::default() }
    }

    pub(crate) fn rooms(&self, group: &GroupId) -> Rooms {
        let (catalogue, space) = (&self.deps.catalogue, self.deps.safety.space());
        let (own, reserved) = (space.of(group), catalogue.budgets.reserved(group));
        let video_bytes = self.deps.safety.video_bytes(group);
        let upcoming = UpcomingCopies {
            videos: reserved.running_elsewhere + reserved.uncounted,
            extra_copies: catalogue.groups().get(group).map_or(0, |view| u64::from(view.group.rules.copies)),
            takers: catalogue.copies().count_with_room(group) as u64,
        };
        Rooms {
            is_shared: catalogue.members(group) > 1,
            writable: space.quota.writable(),
            budget_left: own.budget.map(|_| own.budget_left()),
            room: own.room,
            mirror_room: space.mirror_room(group).saturating_sub(reserved.owed_mirrored),
            owed: reserved.owed.max(reserved.copying).saturating_add(upcoming.bytes(video_bytes)),
            video_bytes,
        }
    }

    /// The purpose of a job in a group. `None` if it is no download.
    pub(crate) fn purpose(&self, job: &JobRow, group: &GroupId) -> Result<Option<Purpose>, StoreError> {
        let JobKey::Capture { video } = &job.key else { return Ok(None) };
        let catalogue = &self.deps.catalogue;
        if group_mirrors::group_of_job(job).is_some() {
            let is_taken_over = |video| group_mirrors::takeover::is_in_source(catalogue, group, &video);
            let is_own = catalogue.video(video)?.map_or(Ok(false), is_taken_over)?;
            return Ok(Some(if is_own { Purpose::Others } else { Purpose::Mirror }));
        }
        let is_for_others = catalogue.members(group) > 1
            && catalogue.video(video)?.map_or(Ok(false), |video| is_for_others(catalogue, &video))?;
        Ok(Some(if is_for_others { Purpose::Others } else { Purpose::Own }))
    }

    /// Whether a download may start. `bytes` is its size, if that is known. Mirrored and volunteered copies give way to a
    /// download that does not fit.
    pub(crate) fn admits(&self, bytes: Option<u64>, group: &GroupId, purpose: Purpose, rooms: Rooms) -> bool {
        let fits = rooms.fits(purpose, bytes);
        if !fits && purpose == Purpose::Mirror {
            self.deps
                .catalogue
                .budgets
                .reserve(*group, |reserved| reserved.refused_mirrored = bytes.unwrap_or(0));
        } else if !fits {
            let reserved = rooms.reservation().saturating_mul(FETCHERS as u64);
            let wanted = bytes.unwrap_or(0).max(reserved).max(1).saturating_mul(WORK_FACTOR);
            self.deps.catalogue.budgets.report_shortage(Some(*group), wanted.saturating_add(rooms.owed));
        }
        fits
    }

    /// Whether this node may make a rendition. For another member's capture it first has to fetch the originals.
    pub(crate) fn admits_rendition(&self, job: &JobRow) -> Result<bool, StoreError> {
        let (catalogue, JobKey::Rendition { capture, .. }) = (&self.deps.catalogue, &job.key) else {
            return Ok(true);
        };
        let Some(row) = catalogue.captures.row(capture)?.filter(|row| row.by.is_some()) else {
            return Ok(true);
        };
        let Some(room) = unclaimed_room(catalogue, &row.groups) else { return Ok(true) };
        let Some(video) = catalogue.video(&row.video)? else { return Ok(true) };
        let version = catalogue.captures.versions(&video)?.into_iter().find(|version| version.has(capture));
        version
            .map_or(Ok(true), |version| Ok(version.bytes <= room || catalogue.holdings.is_stored(&version)?))
    }

    /// Stops a download at its beginning if the site reports a size that no group of the video allows.
    pub(super) fn check_size(&self, job: &JobRow, video: &VideoId, bytes: u64) -> Result<(), Failure> {
        let mut allowed = None;
        for group in self.own_groups(&video_row(&self.deps.store, video)?) {
            let purpose = self.purpose(job, &group)?.unwrap_or(Purpose::Own);
            allowed = allowed.max(Some(self.rooms(&group).allowed(purpose)));
        }
        if allowed.is_none_or(|allowed| bytes <= allowed) {
            return Ok(());
        }
        let mut sizes = self.sizes.lock();
        if sizes.len() >= MAX_SIZES {
            sizes.pop_first();
        }
        sizes.insert(video.clone(), bytes);
        let reason = format!(
            "The video takes {}, which is more than this node has left for the group. It waits for a member with enough disk space.",
            size(bytes)
        );
        Err(Failure::new(Code::DiskFull, reason))
    }

    /// The reason why a queued download waits, if neither this node nor a connected member has space for it.
    pub fn why_full(&self, job: &JobRow) -> Result<Option<Failure>, StoreError> {
        let (catalogue, JobKey::Capture { video }) = (&self.deps.catalogue, &job.key) else {
            return Ok(None);
        };
        let Some(video) = catalogue.video(video)?.filter(|_| !requests::is_local(&job.url)) else {
            return Ok(None);
        };
        let groups = self.own_groups(&video);
        for group in &groups {
            let purpose = self.purpose(job, group)?.unwrap_or(Purpose::Own);
            let rooms = self.rooms(group);
            let bytes = self.known_bytes(job)?;
            let needed = bytes.unwrap_or(0).max(rooms.reservation()).saturating_mul(WORK_FACTOR);
            let is_online =
                |node: &NodeId| self.deps.fetch.is_connected(node) && catalogue.groups().counts(group, node);
            let reports = catalogue.copies().nodes(group);
            if rooms.fits(purpose, bytes)
                || reports.iter().any(|(node, row)| row.room > needed && is_online(node))
            {
                return Ok(None);
            }
        }
        Ok((!groups.is_empty()).then(|| Failure::new(Code::DiskFull, GROUP_FULL)))
    }

    /// Whether a file, or a video that no other member shares, waits in the queue. This reads only a few rows, and repeated
    /// calls cover the whole queue.
    pub fn has_own_work(&self) -> Result<bool, StoreError> {
        let store = &self.deps.store;
        for lane in [Lane::Folder, Lane::Import, Lane::Downloading, Lane::Retry, Lane::Download] {
            let after = self.searched.lock().get(&lane).cloned();
            let ends = store.ends(&OPEN_JOBS, &lane.prefix(), PROBED_JOBS.get())?;
            let page = store.scan(&OPEN_JOBS, &lane.prefix(), after.as_deref(), SEARCHED_JOBS.get())?;
            for (_, key) in ends.iter().chain(&page) {
                if self.is_own_work(key)? {
                    return Ok(true);
                }
            }
            let mut searched = self.searched.lock();
            searched.remove(&lane);
            searched.extend(page.last().map(|(last, _)| (lane, last.clone())));
        }
        Ok(false)
    }

    fn is_own_work(&self, key: &JobKey) -> Result<bool, StoreError> {
        let catalogue = &self.deps.catalogue;
        let Some(job) = if_readable(self.queue.get(key))? else { return Ok(false) };
        let video = job.video.as_ref().map(|video| catalogue.video(video)).transpose()?.flatten();
        let is_unshared = |video: VideoRow| video.groups.iter().all(|group| catalogue.members(group) < 2);
        Ok(requests::is_local(&job.url) || video.is_some_and(is_unshared))
    }

    /// Whether this node's capture of a video came from a file. Such a capture never moves to other members.
    pub fn is_imported(&self, video: &VideoRow) -> Result<bool, StoreError> {
        Ok(!video.url.starts_with("http") || is_imported(&self.deps.store, &self.queue, &video.id)?)
    }

    /// Whether other members have requested a video, and this node has not.
    pub fn is_for_others(&self, video: &VideoRow) -> Result<bool, StoreError> {
        is_for_others(&self.deps.catalogue, video)
    }

    fn own_groups(&self, video: &VideoRow) -> Vec<GroupId> {
        let groups = self.deps.catalogue.groups();
        let is_own = |group: &&GroupId| **group == groups.local() || groups.counts(group, &self.deps.me());
        video.groups.iter().filter(is_own).copied().collect()
    }

    pub(crate) fn known_bytes(&self, job: &JobRow) -> Result<Option<u64>, StoreError> {
        let Some(video) = &job.video else { return Ok(None) };
        if group_mirrors::group_of_job(job).is_none() {
            return Ok(self.sizes.lock().get(video).copied());
        }
        let Some(video) = self.deps.catalogue.video(video)? else { return Ok(None) };
        Ok(self.deps.catalogue.captures.versions(&video)?.iter().map(|version| version.bytes).max())
    }
}

fn is_for_others(catalogue: &Catalogue, video: &VideoRow) -> Result<bool, StoreError> {
    let mut is_requested = false;
    for id in &video.requests {
        let Some((_, request)) = requests::find(&catalogue.store, id)? else { continue };
        if request.by.is_none() || request.is_wanted_by(&catalogue.me()) {
            return Ok(false);
        }
        is_requested = true;
    }
    Ok(is_requested)
}
