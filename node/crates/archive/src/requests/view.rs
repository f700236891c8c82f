//! Builds the view of a request that the web interface and the API show.

use std::{collections::BTreeMap, sync::Arc};

use horahora_files::imports::left_out;
use horahora_ledger::{
    apply::requests::{is_local, options_of, videos_of},
    catalogue::{Catalogue, source_names},
    events::Events,
    feeds::Feeds,
    filters::{self, filtered_options},
    reuse::{Pass, Revision},
    withdrawals::GroupWithdrawals,
};
use horahora_protocol::{
    Cid, Timestamp, VideoId,
    filter::{FilteredOptions, Filters},
    group::GroupId,
    request::{Options, RequestStatus},
};
use horahora_sources::is_too_old;
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store, StoreError, blocking_wait},
    tables::{
        ApprovalHold, CAPTURES, Code, JOBS, JobKey, JobRow, LEFT_OUT, LeftOut, RequestRow, State, VIDEOS,
        VideoRow,
    },
};
use horahora_system::{clock, tracking};
use parking_lot::Mutex;
use serde::Serialize;

use super::{Completeness, Late, checks::CheckPlanner};
use crate::jobs::ListCount;
use crate::{
    audience::{
        Audience,
        questions::{self, Question},
        queued::{MOVES, request_key, video_key},
    },
    jobs::{Deps, ImportProgress, Jobs, WITHDRAWN, details_only::has_tried},
    safety::{ArchiveState, Safety},
};
use horahora_ledger::missing_parts::{self, is_too_short};
use horahora_system::secrets::has_secret;

/// Maximum number of video ids in the view of a request. The API returns all of them in pages.
const MAX_IDS: usize = 1_000;
/// Requests with fewer videos are counted for every view.
const MIN_CACHED_VIDEOS: u64 = 10;

/// Time after a request in which this node queues the media of videos that have only their details.
const MEDIA_QUEUE_MS: u64 = 60_000;

/// Reason of a request whose video is lost.
const LOST: &str =
    "This video was archived, but no member has a copy any more. Try again to download it again.";
const DELETED: &str =
    "A member deleted the last copy of this video. An admin of the group can get it back under Overview.";

const ONLY_DETAILS: &str = "Only the details of this video are archived. The member that archived them downloads the video if it has disk space. Try again to download it on this node.";

const GONE_WITH_DETAILS: &str =
    "Only the details of this video are archived. Its site no longer has the video.";
const WANTS_NO_MEDIA: &str = "This download archives only details and comments. To get the videos too, edit it, or ask the member that added it.";

const NO_VIDEOS: &str = "The source has no videos that match the options of this request.";
const NO_NEW_VIDEOS: &str =
    "The subscription has no videos yet. New ones that match its options are archived automatically.";

const REJECTED: &str =
    "The group has rejected some of these videos, so they stay on this node. Their pages show the reason.";
const KEPT_AT_HOME: &str = "Videos that are not public on their site stay on this node. To share them, open Overview, or run `horahora audience VIDEO --group NAME`.";
const NOT_SHARED: &str = "The group lacks videos that this node has for a narrower audience. To share one, use its page, or run `horahora audience VIDEO --group NAME`.";

/// A request as the API returns it.
#[derive(Debug, Clone, Serialize)]
pub struct RequestView {
    /// Id of the request.
    pub id: String,
    /// URL of the source.
    pub url: String,
    /// Title of the source.
    pub title: Option<String>,
    /// Name to show: that of the creator, or else the title.
    pub name: Option<String>,
    /// Time when the request was made.
    pub at: Timestamp,
    /// State of the request.
    pub state: State,
    /// Code of the reason why the request does not continue.
    pub code: Option<Code>,
    /// The same reason as text.
    pub reason: Option<String>,
    /// Progress, from 0 to 1.
    pub progress: f64,
    /// Ids of the first 1,000 videos.
    pub videos: Vec<String>,
    /// Number of videos.
    pub count: u64,
    /// Number of videos in each state.
    pub counts: Counts,
    /// The numbers of a list on a site.
    pub completeness: Option<Completeness>,
    /// The remaining work of an import.
    pub import: Option<ImportProgress>,
    /// Number of members that want this request.
    pub subscribers: u32,
    /// Whether this node wants this request.
    pub subscribed: bool,
    /// Id of the group that the request belongs to.
    pub group: String,
    /// Whether the request is active, paused or removed.
    pub stand: RequestStatus,
    /// Options, such as the quality.
    pub options: Options,
    pub filters: Filters,
    /// Number of videos that the filters leave out.
    pub filtered: u64,
    /// Time of the last check for new videos, if the source is followed.
    pub checked_at: Option<Timestamp>,
    /// Time of the next automatic check for new videos, if the source is followed.
    pub next_check_at: Option<Timestamp>,
    /// Time at which the source is listed completely again, if it is followed.
    pub next_at: Option<Timestamp>,
    /// Reason why the next check is later than usual.
    pub late: Option<Late>,
    /// Parts of the source that cannot be archived.
    pub left_out: Option<LeftOut>,
    /// Whether the state and the reason are those of the source instead of its videos.
    #[serde(skip)]
    pub is_about_source: bool,
    /// The first 1,000 videos that could not be archived. It includes those that a viewer may not see.
    #[serde(skip)]
    pub failed_videos: Vec<VideoId>,
    /// Whether a member has withdrawn one of its videos. The rows of the videos do not show that.
    #[serde(skip)]
    pub has_withdrawn: bool,
    /// Whether a retry or an action can help one of the videos that could not be archived.
    #[serde(skip)]
    pub has_curable_failure: bool,
}

impl RequestView {
    /// Whether all videos of an ended request were deleted.
    #[must_use]
    pub fn is_deleted(&self) -> bool {
        let Counts { done, deleted, failed, .. } = self.counts;
        self.state == State::Done && deleted > 0 && deleted == done + failed && self.next_check_at.is_none()
    }

    /// Whether the source offers more than the videos of the request, such as the rest of a list or the end of a video.
    #[must_use]
    pub fn has_gaps(&self) -> bool {
        self.left_out.as_ref().is_some_and(|left| !left_out::has_only_notes(left))
    }

    #[must_use]
    pub fn filtered_options(&self) -> FilteredOptions {
        FilteredOptions { options: self.options.clone(), filters: self.filters.clone() }
    }
}

/// Number of videos in each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Archived completely.
    pub done: u64,
    /// Those of the done videos that were deleted since.
    pub deleted: u64,
    /// In progress.
    pub running: u64,
    /// Ended without success.
    pub failed: u64,
    /// Those of the failed videos that are left out on purpose, for example by a block.
    pub skipped: u64,
    /// Not started yet, or waiting for a retry.
    pub waiting: u64,
}

impl Counts {
    /// Number of the videos that are done and not deleted.
    #[must_use]
    pub fn archived(&self) -> u64 {
        self.done - self.deleted
    }

    /// Number of the videos that are wanted and could not be archived.
    #[must_use]
    pub fn failures(&self) -> u64 {
        self.failed - self.skipped
    }
}

/// Builds the views of requests.
#[derive(Debug)]
pub(super) struct Views {
    audience: Audience,
    catalogue: Catalogue,
    store: Store,
    feeds: Feeds,
    jobs: Jobs,
    safety: Safety,
    events: Events,
    checks: Arc<CheckPlanner>,
    blobs: Blobs,
    sums: Mutex<BTreeMap<Cid, CachedSum>>,
    /// Held while a long request is counted, so that simultaneous views share the result.
    counting: Mutex<()>,
}

impl Views {
    pub(super) fn new(deps: &Deps, jobs: Jobs, checks: Arc<CheckPlanner>) -> Self {
        let Deps { audience, catalogue, store, feeds, safety, events, blobs, .. } = deps.clone();
        Self {
            audience,
            catalogue,
            store,
            safety,
            feeds,
            jobs,
            events,
            checks,
            blobs,
            sums: Mutex::default(),
            counting: Mutex::default(),
        }
    }

    /// Progress of a video, from 0 to 1. The download and the first renditions are most of it.
    pub(super) fn video_progress(&self, video: &VideoRow) -> Result<f64, StoreError> {
        const CAPTURE: f64 = 0.7;
        let of = |key: &JobKey| self.events.of(&key.text()).map_or(0.0, |progress| progress.fraction);
        if video.state == State::Done {
            return Ok(1.0);
        }
        if video.manifest.is_none() {
            return Ok(CAPTURE * of(&JobKey::Capture { video: video.id.clone() }));
        }
        let Some(capture) = video.capture else { return Ok(CAPTURE) };
        let rungs = self.store.get(&CAPTURES, &capture.to_bytes())?.map_or_else(Vec::new, |row| row.rungs);
        let mut done = 0.0;
        for rung in &rungs {
            let key = JobKey::Rendition { capture, rung: rung.clone() };
            let job: Option<JobRow> = self.store.get(&JOBS, key.text().as_bytes())?;
            done += if job.is_some_and(|job| job.state.ended()) { 1.0 } else { of(&key) };
        }
        Ok(CAPTURE + (1.0 - CAPTURE) * done / rungs.len().max(1) as f64)
    }
    /// Returns the view of a request. The counts of a long one may be a little outdated. With `reuses_counts`, they are those
    /// of the last view, however old.
    pub(super) fn view(&self, row: &RequestRow, reuses_counts: bool) -> Result<RequestView, StoreError> {
        let FilteredOptions { options, filters } = filtered_options(row);
        let named = videos_of(&self.store, &row.id, None, MAX_IDS)?;
        let checks = self.checks.checks_of(row)?;
        let placement = self.audience.placement_of(row)?;
        let default = placement.default.filter(|_| !has_secret(&row.url));
        let mut view = RequestView {
            id: row.id.to_string(),
            url: tracking::remove(&row.url).into_owned(),
            title: row.title.clone(),
            name: None,
            at: row.at,
            state: State::Queued,
            code: None,
            reason: None,
            progress: 0.0,
            videos: named.iter().map(|(_, id)| id.to_string()).collect(),
            count: row.count,
            counts: Counts::default(),
            completeness: None,
            import: None,
            subscribers: row.wanted_by(),
            subscribed: row.by.is_none() || row.is_wanted_by(&self.feeds.me()),
            group: default.unwrap_or(placement.group).to_string(),
            stand: row.stand,
            checked_at: checks.last,
            next_check_at: checks.next,
            next_at: checks.next.map(|_| row.next_at),
            late: checks.late,
            left_out: None,
            is_about_source: false,
            failed_videos: Vec::new(),
            has_withdrawn: false,
            has_curable_failure: false,
            options,
            filters,
            filtered: 0,
        };
        let listing = self.checks.unfinished_listing(row)?;
        if row.count == 0 && listing.is_none() {
            // The listing may have ended after this row was read. The row then lacks the videos that were found.
            let newer = horahora_ledger::apply::requests::find(&self.store, &row.id)?
                .filter(|(_, newer)| newer.count > 0);
            if let Some((_, newer)) = newer {
                return self.view(&newer, reuses_counts);
            }
        }
        let (mut short, mut offer) = (0, None);
        if row.count > 0 {
            let sum = self.cached_sum(row, named, reuses_counts)?;
            (short, offer) = (sum.short, sum.offer);
            let queued = sum.first.get(&State::Queued).map(|video| (video.id.clone(), video.url.clone()));
            view.completeness = is_site_list(row).then(|| self.with_space(row, sum.completeness));
            sum.write_to(&mut view);
            if let Some((video, url)) = queued.filter(|_| listing.is_none()) {
                if let Some(job) = self.jobs.queue().get(&JobKey::Capture { video })? {
                    self.show_held_back(&mut view, &job)?;
                }
                self.show_pause(&mut view, &url);
            }
        }
        let is_busy = row.count > 0 && matches!(view.state, State::Queued | State::Running);
        if let Some(job) = listing.filter(|job| !job.state.ended() || !is_busy) {
            let broke_off = row.is_list() && row.reached > 0 && !is_local(&row.url);
            let reason = job.reason.clone().map(|why| match broke_off {
                true => format!("The list is incomplete: reading stopped after entry {}. {why}", row.reached),
                false => why,
            });
            (view.state, view.code, view.reason, view.is_about_source) = (job.state, job.code, reason, true);
            self.show_held_back(&mut view, &job)?;
            self.show_pause(&mut view, &row.url);
        } else if let Some(Late { code, reason }) = self.checks.failing_check(row)?.filter(|_| !is_busy) {
            (view.state, view.code, view.is_about_source) = (State::NeedsOperator, Some(code), true);
            view.reason = Some(format!("The checks for new videos keep failing. {reason}"));
        } else if self.is_moving(row, default)? {
            show_move(&mut view);
        } else if row.count == 0 {
            (view.state, view.progress) = (State::Done, 1.0);
            view.reason =
                Some(if view.next_check_at.is_some() { NO_NEW_VIDEOS } else { NO_VIDEOS }.to_owned());
        }
        view.left_out = self.gaps(&mut view, row, short)?;
        show_gaps(&mut view, row);
        if offer == Some(REJECTED) {
            view.reason =
                Some(view.reason.take().map_or(REJECTED.to_owned(), |first| format!("{first} {REJECTED}")));
        } else if view.state == State::Done && view.reason.is_none() {
            view.reason = offer.or((!view.options.media).then_some(WANTS_NO_MEDIA)).map(str::to_owned);
        }
        self.add_import(&mut view, row)?;
        // A list on a site keeps its name while it has only one video. A folder with one video is named after the video.
        let list_title = row.title.as_ref().filter(|_| row.is_list() && !is_local(&row.url));
        let title = list_title.or(view.title.as_ref());
        view.name = source_names::of_link(&self.store, &row.url, title.map(String::as_str))?;
        Ok(view)
    }

    /// Whether a request is on its way to its default group, which lists it again.
    fn is_moving(&self, row: &RequestRow, default: Option<GroupId>) -> Result<bool, StoreError> {
        let Some(group) = default.filter(|_| row.stand != RequestStatus::Removed) else { return Ok(false) };
        // The move removes the request before it leaves the queue.
        Ok(self.store.get(&MOVES, &request_key(&group, &row.id))?.is_some()
            || horahora_ledger::apply::requests::find(&self.store, &row.id)?
                .is_some_and(|(_, newer)| newer.stand == RequestStatus::Removed))
    }

    /// Explains why the group did not get a video.
    fn offer(&self, row: &RequestRow, video: &VideoRow) -> Result<Option<&'static str>, StoreError> {
        if video.stays_at_home() {
            return Ok(Some(REJECTED));
        }
        if video.manifest.is_none() || is_local(&row.url) {
            return Ok(None);
        }
        if let Some(Question::Share(_)) = questions::of(&self.store, &video.id)? {
            return Ok(Some(KEPT_AT_HOME));
        }
        let is_shared = row.stand == RequestStatus::Active
            && row.group.is_some_and(|group| group != self.feeds.home() && group != self.audience.local());
        Ok((is_shared && self.is_kept_from_group(row, video)?).then_some(NOT_SHARED))
    }

    /// Everything that the source offers and no video of the request has. `short` videos lack their ends.
    fn gaps(
        &self,
        view: &mut RequestView,
        row: &RequestRow,
        short: u64,
    ) -> Result<Option<LeftOut>, StoreError> {
        let mut left = self.store.get(&LEFT_OUT, &row.id.to_bytes())?.unwrap_or_default();
        if short > 0 {
            let name = if short == 1 {
                "the end of 1 video".to_owned()
            } else {
                format!("the ends of {short} videos")
            };
            left.add(&name, "the site announces more than the node received");
        }
        if let Some(count) = ListCount::of(&self.store, &row.id)? {
            let ListCount { announced, received, .. } = count;
            if count.is_large() {
                let why = format!(
                    "the site counts {announced}, and the node received {received}; it reads the list again later"
                );
                left.set("the rest of the list", &why);
                view.completeness.iter_mut().for_each(|counted| counted.add_missing(announced - received));
            } else if view.state == State::Done {
                let note = format!(
                    "The site also counts {} entries that it does not list, which are probably hidden videos.",
                    announced - received
                );
                view.reason =
                    Some(view.reason.take().map_or_else(|| note.clone(), |first| format!("{first} {note}")));
            }
        }
        Ok(Some(left).filter(|left| left.count > 0))
    }

    /// Adds the files that an import has yet to store.
    fn add_import(&self, view: &mut RequestView, row: &RequestRow) -> Result<(), StoreError> {
        let is_import =
            is_local(&row.url) && view.state != State::Done && row.stand != RequestStatus::Removed;
        let progress = if is_import { self.jobs.import_progress(&row.id)? } else { None };
        let Some(progress) = progress else { return Ok(()) };
        let closed = self.jobs.closed(&row.url);
        let is_running =
            row.stand == RequestStatus::Active && matches!(view.state, State::Queued | State::Running);
        let seconds_left = progress.seconds_left.filter(|_| is_running && closed.is_none());
        view.import = Some(ImportProgress { seconds_left, ..progress });
        if progress.listed > 0 {
            view.counts.waiting += progress.listed;
            view.progress *= row.count as f64 / (row.count + progress.listed) as f64;
            view.title.clone_from(&row.title);
            if let Some(closed) = closed.filter(|_| is_running) {
                (view.state, view.code, view.reason) =
                    (State::Waiting, Some(closed.why.code), Some(closed.why.reason));
            }
        }
        Ok(())
    }

    fn cached_sum(
        &self,
        row: &RequestRow,
        first: Vec<(Vec<u8>, VideoId)>,
        reuses_counts: bool,
    ) -> Result<Sum, StoreError> {
        let usable = || {
            let cached = self.sums.lock().get(&row.id).cloned();
            cached.filter(|cached| {
                let is_fresh = || {
                    let now = clock::steady();
                    cached.pass.is_recent(now) || cached.pass.is_current(Revision::of(&self.catalogue), now)
                };
                is_reusable([cached.count, row.count], is_fresh, reuses_counts)
            })
        };
        let is_pass = row.count > MAX_IDS as u64 && usable().is_none();
        let _turn = is_pass.then(|| blocking_wait(|| self.counting.lock()));
        let (sum, pass) = match usable() {
            Some(cached) if cached.count == row.count => return Ok(cached.sum),
            // A list that is being read gains videos all the time, so only those are counted.
            Some(CachedSum { sum, pass, .. }) => {
                let added = videos_of(&self.store, &row.id, sum.last_key.as_deref(), MAX_IDS)?;
                (self.sum(row, sum, added)?, pass)
            }
            None if row.count < MIN_CACHED_VIDEOS => return self.sum(row, Sum::default(), first),
            None => {
                let (revision, begun) = (Revision::of(&self.catalogue), clock::steady());
                (self.sum(row, Sum::default(), first)?, Pass::end(revision, begun, row.count as usize))
            }
        };
        self.sums.lock().insert(row.id, CachedSum { sum: sum.clone(), count: row.count, pass });
        Ok(sum)
    }

    /// Adds the states of a request's videos to a sum, from this page to the end.
    fn sum(
        &self,
        row: &RequestRow,
        mut sum: Sum,
        mut page: Vec<(Vec<u8>, VideoId)>,
    ) -> Result<Sum, StoreError> {
        let census = self.safety.census();
        let is_counted = is_site_list(row);
        let wants_media = options_of(row).media && !is_local(&row.url);
        let is_of_others = row.by.is_some() && !row.is_wanted_by(&self.feeds.me());
        let shared = row
            .group
            .filter(|group| is_counted && *group != self.feeds.home() && self.catalogue.members(group) > 1);
        let withdrawals = row
            .group
            .map(|group| GroupWithdrawals::of(&self.catalogue, &group))
            .transpose()?
            .unwrap_or_default();
        while let Some((last, _)) = page.last().cloned() {
            let full = page.len() == MAX_IDS;
            for (_, id) in page {
                let Some(mut video) = self.store.get(&VIDEOS, id.as_str().as_bytes())? else {
                    if is_counted || withdrawals.has_video(&id)? {
                        sum.add_dropped();
                    }
                    continue;
                };
                let is_filtered = filters::of_request(&self.store, &Batch::default(), row, &video)?.is_some();
                sum.filtered += u64::from(is_filtered);
                if is_filtered && row.is_list() {
                    sum.skip();
                    continue;
                }
                if sum.offer.is_none() || video.stays_at_home() {
                    sum.offer = self.offer(row, &video)?;
                }
                let may_be_lost = video.state == State::Done && !self.is_stored_here(&video);
                let is_assessed = may_be_lost || (is_counted && video.manifest.is_some());
                let mut assessment = if is_assessed { census.assess(&video)? } else { None };
                if let Some(exclusion) = rejection_for(row, &video) {
                    (video.state, video.code, video.reason) =
                        (State::Refused, Some(exclusion.code), Some(exclusion.reason));
                    assessment = None;
                } else if wants_media
                    && !assessment.as_ref().is_some_and(|found| found.is_deleted)
                    && self.mark_missing_media(row, &mut video)?
                {
                    // Copies of the details are no copies of the video.
                    assessment = None;
                } else if shared.is_some()
                    && withdrawals.has_video(&id)?
                    && self.stays_withdrawn(&video, shared)?
                {
                    (video.state, video.code, video.reason) =
                        (State::NeedsOperator, Some(Code::Withdrawn), Some(WITHDRAWN.to_owned()));
                } else if may_be_lost
                    && assessment.as_ref().is_some_and(|found| !found.has_any_copy() && !found.is_deleted)
                {
                    let is_undecided = assessment.iter().any(|found| !found.worst().deleted_by.is_empty());
                    let reason = if is_undecided { DELETED } else { LOST };
                    (video.state, video.code, video.reason) =
                        (State::NeedsOperator, Some(Code::NoHolder), Some(reason.to_owned()));
                } else if is_of_others
                    && self.is_kept_from_group(row, &video)?
                    && !withdrawals.has_video(&id)?
                {
                    (video.state, video.code, video.reason) =
                        (State::Waiting, None, Some(NOT_SHARED.to_owned()));
                }
                if row.is_list() && is_too_old(&video) {
                    sum.skip();
                } else {
                    let is_short = missing_parts::of_video(&self.store, &video, &self.feeds.me())?
                        .iter()
                        .any(is_too_short);
                    let archive_state = assessment.as_ref().map(|found| found.archive_state());
                    let is_deleted =
                        video.state == State::Done && archive_state == Some(ArchiveState::Deleted);
                    sum.counts.deleted += u64::from(is_deleted && video.code != Some(Code::Parts));
                    sum.short += u64::from(is_short && !is_deleted);
                    sum.completeness.add(&video, assessment.as_ref(), shared, is_short);
                    sum.add(self.video_progress(&video)?, video);
                }
            }
            page = if full { videos_of(&self.store, &row.id, Some(&last), MAX_IDS)? } else { Vec::new() };
            sum.last_key = Some(last);
        }
        Ok(sum)
    }

    /// Gives a video of which only the details are archived the state of its media. Returns whether it is such a video.
    fn mark_missing_media(&self, row: &RequestRow, video: &mut VideoRow) -> Result<bool, StoreError> {
        let captures = &self.catalogue.captures;
        let shared = row.group.filter(|group| ![self.feeds.home(), self.audience.local()].contains(group));
        if video.state != State::Done {
            return Ok(false);
        }
        if !captures.has_only_details(video)? {
            // The shown capture may be one that the group does not get.
            let Some(group) = shared.filter(|_| video.captures.len() > 1) else { return Ok(false) };
            let lacks = !captures.has_media_in(video, &group)?
                && captures.has_in(video, &group, &Batch::default())?;
            if lacks {
                (video.state, video.code, video.reason) =
                    (State::NeedsOperator, None, Some(NOT_SHARED.to_owned()));
            }
            return Ok(lacks);
        }
        let is_new = clock::now().ms_since(row.repeated_at.unwrap_or(row.at)) < MEDIA_QUEUE_MS;
        let is_ours = shared.is_none() || !captures.authored(video)?.is_empty();
        let is_due = is_new && is_ours && !has_tried(&self.store, &video.id)?;
        let download = self.jobs.queue().get(&JobKey::Look { video: video.id.clone() })?;
        (video.state, video.code, video.reason) = match download.filter(|job| job.state != State::Done) {
            Some(job) => (job.state, job.code, job.reason),
            None if is_due => (State::Queued, None, None),
            None if video.gone.is_some() => {
                (State::Gone, Some(Code::Gone), Some(GONE_WITH_DETAILS.to_owned()))
            }
            None => (State::NeedsOperator, None, Some(ONLY_DETAILS.to_owned())),
        };
        Ok(true)
    }

    /// Whether the group of a request lacks a video that this node has for a narrower audience.
    fn is_kept_from_group(&self, row: &RequestRow, video: &VideoRow) -> Result<bool, StoreError> {
        let Some(group) = row.group.filter(|_| video.state == State::Done) else { return Ok(false) };
        if video.manifest.is_none() || self.catalogue.captures.has_in(video, &group, &Batch::default())? {
            return Ok(false);
        }
        let own = self.audience.records().own_groups(video)?;
        Ok(!own.is_empty()
            && !own.contains(&group)
            && self.catalogue.groups().role(&group).is_some()
            && self.store.get(&MOVES, &video_key(&group, video))?.is_none())
    }

    /// Whether a group has no other capture of a withdrawn video, and no download is planned.
    fn stays_withdrawn(&self, video: &VideoRow, group: Option<GroupId>) -> Result<bool, StoreError> {
        let Some(group) = group else { return Ok(false) };
        Ok(!self.catalogue.captures.has_in(video, &group, &Batch::default())?
            && !self.jobs.queue().is_capturing(&video.id)?)
    }

    /// Adds the space for the waiting videos, and that of the group.
    fn with_space(&self, row: &RequestRow, counted: Completeness) -> Completeness {
        let group = row.group.unwrap_or_else(|| self.feeds.home());
        let demand = self.safety.latest_demand(&group);
        let needed_bytes = counted.needed_bytes.saturating_add(demand.bytes_for(counted.waiting));
        Completeness { needed_bytes, offered_bytes: demand.offered, ..counted }
    }

    /// Saves most videos the slow search for copies at other members.
    fn is_stored_here(&self, video: &VideoRow) -> bool {
        self.safety.is_stored_here(video) && !self.blobs.packs().is_unmounted(&video.id)
    }

    /// Shows the reason if a queued job of the request cannot start in its groups.
    fn show_held_back(&self, view: &mut RequestView, job: &JobRow) -> Result<(), StoreError> {
        if matches!(view.state, State::Queued | State::Running)
            && view.counts.running == 0
            && let Some(why) = self.jobs.why_held_back(job)?
        {
            (view.state, view.code, view.reason) = (State::Waiting, Some(why.code), Some(why.reason));
        }
        Ok(())
    }

    /// Shows the reason if the site is paused. Otherwise a queued request would look forgotten.
    fn show_pause(&self, view: &mut RequestView, url: &str) {
        if let Some(closed) = self.jobs.closed(url).filter(|_| view.state == State::Queued) {
            (view.state, view.code, view.reason) =
                (State::Waiting, Some(closed.why.code), Some(closed.why.reason));
        }
    }
}

/// The reason why the group of a download has removed one of its videos.
fn rejection_for(row: &RequestRow, video: &VideoRow) -> Option<ApprovalHold> {
    let group = row.group.filter(|group| !is_local(&row.url) && video.is_rejected_in(group))?;
    video.exclusion(&group).map(|exclusion| exclusion.hold.clone())
}

fn is_site_list(row: &RequestRow) -> bool {
    row.is_list() && !is_local(&row.url) && row.stand != RequestStatus::Removed
}

#[derive(Debug, Clone)]
struct CachedSum {
    sum: Sum,
    /// Number of videos that the request had.
    count: u64,
    pass: Pass,
}

/// Whether the sum of a request can be reused, given its number of videos then and now.
fn is_reusable([counted, count]: [u64; 2], is_fresh: impl FnOnce() -> bool, reuses_counts: bool) -> bool {
    if counted > MAX_IDS as u64 {
        counted <= count && (reuses_counts || is_fresh())
    } else {
        counted == count && reuses_counts
    }
}

/// Totals over all videos of a request.
#[derive(Debug, Clone, Default)]
struct Sum {
    failed_videos: Vec<VideoId>,
    has_withdrawn: bool,
    has_curable_failure: bool,
    counts: Counts,
    completeness: Completeness,
    /// Number of the videos that are shorter than their site announces.
    short: u64,
    /// Number of the videos that the filters leave out.
    filtered: u64,
    /// The reason why the group lacks the first video that it did not get.
    offer: Option<&'static str>,
    videos: u64,
    progress: f64,
    /// The first video of each state.
    first: BTreeMap<State, VideoRow>,
    /// The key of the last counted video in its request.
    last_key: Option<Vec<u8>>,
}

impl Sum {
    /// Counts a video that the request does not want. Some lists have no dates, so that only the download finds this out.
    fn skip(&mut self) {
        self.completeness.left_out += 1;
        self.videos += 1;
        self.progress += 1.0;
    }

    /// Counts a video that has left the group together with its capture.
    fn add_dropped(&mut self) {
        self.videos += 1;
        self.progress += 1.0;
        self.counts.failed += 1;
        self.completeness.add_missing(1);
        self.has_withdrawn = true;
    }

    fn add(&mut self, progress: f64, video: VideoRow) {
        self.videos += 1;
        self.progress += progress;
        self.has_withdrawn |= video.code == Some(Code::Withdrawn);
        match video.state {
            // This link turned out to be several videos, which are counted instead.
            _ if video.code == Some(Code::Parts) => {}
            State::Done => self.counts.done += 1,
            State::Running => self.counts.running += 1,
            State::Queued | State::Waiting => self.counts.waiting += 1,
            State::NeedsOperator | State::Failed | State::Gone | State::Refused => {
                self.counts.failed += 1;
                let is_skipped = video.code.is_some_and(Code::is_left_out);
                self.counts.skipped += u64::from(is_skipped);
                self.has_curable_failure |= !is_skipped && video.state != State::Gone;
                if !is_skipped && self.failed_videos.len() < MAX_IDS {
                    self.failed_videos.push(video.id.clone());
                }
            }
        }
        self.first.entry(video.state).or_insert(video);
    }

    /// Sets the state of the request. With one video, it is the state of that video. With several, it is the first one in
    /// `order` that a video has.
    fn write_to(self, view: &mut RequestView) {
        view.has_curable_failure = self.has_curable_failure;
        let Self { counts, videos, progress, first, failed_videos, has_withdrawn, filtered, .. } = self;
        view.filtered = filtered;
        view.has_withdrawn = has_withdrawn;
        view.failed_videos = failed_videos;
        view.counts = counts;
        view.progress = progress / videos.max(1) as f64;
        let mut all = first.values();
        if let (1, Some(video)) = (videos, all.next()) {
            view.title = Some(video.title.clone());
            (view.state, view.code, view.reason) = (video.state, video.code, video.reason.clone());
            return;
        }
        if videos == 1 && has_withdrawn {
            (view.state, view.code, view.reason) =
                (State::NeedsOperator, Some(Code::Withdrawn), Some(WITHDRAWN.to_owned()));
            return;
        }
        let order = [
            State::Running,
            State::Queued,
            State::Waiting,
            State::NeedsOperator,
            State::Failed,
            State::Gone,
            State::Refused,
        ];
        let (Counts { done, running, waiting, .. }, failed) = (counts, counts.failures());
        if running + waiting == 0 && (done > 0 || (videos > 0 && first.is_empty())) {
            view.state = State::Done;
            view.reason = (failed > 0).then(|| format!("{failed} of {videos} videos could not be archived."));
        } else if let Some(video) = order.iter().find_map(|state| first.get(state)) {
            (view.state, view.code, view.reason) = (video.state, video.code, video.reason.clone());
            // While one of several videos has yet to start, the request as a whole is running.
            if done > 0 && video.state == State::Queued {
                view.state = State::Running;
            }
        }
    }
}

/// Names the gaps of a request that is otherwise done.
fn show_gaps(view: &mut RequestView, row: &RequestRow) {
    if view.state != State::Done {
        return;
    }
    if let Some(left) = view.left_out.as_ref().and_then(left_out::summary) {
        view.reason = Some([view.reason.take().unwrap_or_default(), left].join(" ").trim().to_owned());
    }
    // A video that a site lost may be gone for good. Missing files of a folder can be repaired and imported again.
    if is_local(&row.url) && (view.has_gaps() || view.counts.failed > 0) {
        view.state = State::NeedsOperator;
    }
}

/// A request that moves is listed again, which may mend what the last listing has left.
fn show_move(view: &mut RequestView) {
    if view.state.ended() && view.state != State::Done {
        (view.state, view.code, view.reason) = (State::Queued, None, None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_counts_are_reused_only_on_request_or_for_a_long_list() {
        for (cached, count, is_fresh, reuses_counts, is_usable) in [
            (200, 200, true, false, false),
            (200, 200, false, true, true),
            (200, 201, true, true, false),
            (10_000, 10_000, true, false, true),
            (10_000, 10_000, false, false, false),
            (10_000, 10_100, true, false, true),
            (10_000, 10_100, false, false, false),
            (10_000, 9_999, true, true, false),
        ] {
            assert_eq!(
                is_reusable([cached, count], || is_fresh, reuses_counts),
                is_usable,
                "{count}, {is_fresh}"
            );
        }
    }
}
