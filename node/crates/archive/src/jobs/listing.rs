//! Lists the videos behind the URL of a request, and makes sure that each of them gets captured.

use std::collections::BTreeSet;

use horahora_ledger::{apply, catalogue::introduce};
use horahora_protocol::{
    Cid, VideoId,
    approval::{Approve, Step},
    codec,
    entry::{Body, Listed, Listing},
    group::GroupId,
    limits,
    request::Stand,
};
use horahora_sources::{Item, Kind, ListRange, is_arranged, of_link};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        Code, DROPPED, Failure, JOBS, JobKey, JobRow, LEFT_OUT, LeftOut, REQUESTS, RequestRow, State, VIDEOS,
        VIDEOS_BY_AGE, VideoRow, aged_key,
    },
};
use horahora_system::clock;
use serde_json::json;

use super::{Inner, disk, origin::Missed};

mod episodes;
mod selection;

pub(super) use episodes::describe_episode;
pub(super) use selection::Selection;

/// When a followed list is listed automatically, failed videos are retried only after this time. New ones have their own
/// schedule: see `requests::new_videos`.
const FAILED_RETRY_MS: u64 = 30 * clock::DAY_MS;

/// The reason for listing a source.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ListingReason {
    /// Somebody requested this single video.
    Video,
    /// Somebody requested the list.
    List,
    /// Nobody asked: the list is followed.
    Nobody,
}

/// Maximum size of one part of a listing, in bytes. It leaves some room in the body of an entry.
const PART_BYTES: usize = 48 << 10;
/// Every Nth listing covers the whole source. The others stop where all videos are known.
const FULL_PASS: u32 = 10;
/// Number of videos that are listed again when an interrupted listing continues, because some may have been deleted
/// meanwhile.
const OVERLAP: usize = 200;

/// Progress of a listing.
struct Reached<'a> {
    title: &'a Option<String>,
    list: bool,
    /// Number of videos listed so far, from the start of the source.
    videos: u64,
}

/// Splits a listing into the parts that are sent to the other members.
pub(super) struct Parts {
    pub(super) part: Listing,
    bytes: usize,
}

impl Parts {
    pub(super) fn new(request: Cid, n: u32) -> Self {
        let part = Listing { v: 1, request, n, title: None, items: Vec::new(), last: false };
        Self { part, bytes: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.part.items.is_empty()
    }

    /// Adds a video. Returns the previous part if that is full.
    pub(super) fn add(&mut self, item: &Item) -> Option<Listing> {
        let title = item
            .title
            .as_ref()
            .map(|title| title[..title.floor_char_boundary(limits::NAME_BYTES)].to_owned());
        let listed = Listed { video: item.id.clone(), url: item.url.clone(), title, about: item.about() };
        let size = codec::encode(&listed).len();
        let full = self.part.items.len() >= limits::LISTED || self.bytes + size > PART_BYTES;
        let told = full.then(|| {
            self.bytes = 0;
            let items = std::mem::take(&mut self.part.items);
            Listing { items, ..self.part.clone() }
        });
        self.bytes += size;
        self.part.items.push(listed);
        told
    }
}

impl Inner {
    pub(super) async fn list(&self, request: Cid, n: u32, job: &JobRow) -> Result<(), Failure> {
        self.deps.live.progress(&job.key.text(), 0.0, "asks the site what this is");
        let Some((key, row)) = apply::requests::find(&self.deps.store, &request).map_err(disk)? else {
            return Ok(());
        };
        if apply::requests::is_local(&job.url) {
            // Older versions stored requests of other members without checking them.
            if row.by.is_some_and(|by| by != self.deps.key.node_id()) {
                let why =
                    "Another member requested a folder on this computer. Only this node's admin may do that.";
                return Err(Failure::new(Code::Unsupported, why));
            }
            return self.list_folder(&key, &row, job).await;
        }
        let listed = if n == row.listings {
            self.check(&key, &row, job).await
        } else if let Some(video) = self.named_in_link(&row).await? {
            self.list_single(&key, &row, n, video).await
        } else {
            self.list_source(&key, &row, n, job).await
        };
        listed.map_err(|failure| if row.is_list() { failure.of_list() } else { failure })
    }

    /// Returns the video of a YouTube link if nothing depends on its details before the download. Reading them twice would
    /// double the requests, which YouTube limits strictly.
    async fn named_in_link(&self, row: &RequestRow) -> Result<Option<Item>, Failure> {
        let Some(id) = of_link(&row.url).filter(|id| id.site() == "youtube") else { return Ok(None) };
        let (options, approvals) = (apply::requests::options_of(row), self.deps.catalogue.approvals());
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let has_rules = approvals.rules(&group).approve != Approve::Never
            || !approvals.standing(&group, Step::Fetch, 1).map_err(disk)?.is_empty();
        if has_rules || options.title.is_some() || options.since.is_some() {
            return Ok(None);
        }
        self.deps.tools.ready().await;
        let link = self.deps.ingest.inspect(&row.url).await?;
        // Clips and embedded lists have links of the same form.
        let is_video = link.is_some_and(|link| link.kind == Kind::Video && link.id == Some(id.to_string()));
        Ok(is_video.then(|| Item {
            url: format!("https://www.youtube.com/watch?v={}", id.site_id()),
            id,
            earlier: Vec::new(),
            title: None,
            published: None,
            duration_s: None,
            creator: None,
            tags: Vec::new(),
        }))
    }

    async fn list_single(
        &self,
        key: &[u8],
        row: &RequestRow,
        n: u32,
        mut video: Item,
    ) -> Result<(), Failure> {
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.keep_known_name(&mut video).map_err(disk)?;
        let mut page = [video];
        self.find_uploaded(&mut page, &group).map_err(disk)?;
        self.note_listed(key, &page, &group, None).await?;
        let mut parts = Parts::new(row.id, n);
        parts.add(&page[0]);
        self.finish_listing(&row.id, LeftOut::default(), true)?;
        self.publish_last(&group, parts).await
    }

    async fn list_source(&self, key: &[u8], row: &RequestRow, n: u32, job: &JobRow) -> Result<(), Failure> {
        let (request, text) = (row.id, job.key.text());
        let (options, selection) = (apply::requests::options_of(row), Selection::of(self, row));
        // Videos added or deleted in the middle of a list are found by the occasional complete listing. After an
        // interrupted listing, unknown videos may follow the known ones.
        let stops = !n.is_multiple_of(FULL_PASS) && !is_arranged(&job.url) && row.reached == 0;
        let known = |id: &VideoId| stops && self.is_listed(&request, id);
        let most = options.newest.map_or(limits::LISTING_ITEMS, |newest| newest as usize);
        // An interrupted listing continues slightly before the place where it stopped.
        let skip = usize::try_from(row.reached).unwrap_or(0).saturating_sub(OVERLAP);
        let wish = ListRange { skip, most: most.saturating_sub(skip).max(1), since: options.since };
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let (mut parts, mut title) = (Parts::new(request, n), row.title.clone());
        let mut lister = self.deps.ingest.list(&job.url, wish).await?;
        let mut reached = 0;
        loop {
            let mut page = self.deps.ingest.next(&mut lister, known).await?;
            if page.is_empty() {
                break;
            }
            reached += page.len() as u64;
            selection.identify(&mut page, &mut lister)?;
            let mut page = selection.wanted(page, &mut lister).await?;
            self.find_uploaded(&mut page, &group).map_err(disk)?;
            title =
                lister.title.clone().or(title).or_else(|| page.first().and_then(|item| item.title.clone()));
            let now = Reached { title: &title, list: lister.list, videos: lister.skipped + reached };
            self.note_listed(key, &page, &group, Some(&now)).await?;
            // Stored first, so that the site never has to be asked for this page again.
            self.deps.store.durable().await.map_err(disk)?;
            parts.part.title.clone_from(&title);
            for part in page.iter().filter_map(|item| parts.add(item)).collect::<Vec<_>>() {
                self.publish_listing(&group, part).await?;
            }
            self.report_progress(&text, now.videos, lister.count);
        }
        if lister.skipped + reached >= limits::LISTING_ITEMS as u64 {
            lister.whole = false;
            lister.left_out.add("the rest of the list", "a request cannot have more videos");
        }
        // After a complete listing, known videos that are missing from it may be gone.
        let full = n.is_multiple_of(FULL_PASS) || !is_arranged(&job.url);
        let whole = full && lister.list && lister.whole && lister.skipped == 0 && options.newest.is_none();
        let missed = if whole { self.find_missed(&request, &lister)? } else { Missed::default() };
        let seen = lister.whole && lister.skipped == 0;
        let left_out = std::mem::take(&mut lister.left_out);
        drop(lister);
        self.ask_for_missed(missed, &group, &text).await?;
        self.ask_for_details(&request, n, &group, &text).await?;
        self.finish_listing(&request, left_out, seen)?;
        self.publish_last(&group, parts).await
    }

    async fn publish_last(&self, group: &GroupId, mut parts: Parts) -> Result<(), Failure> {
        self.deps.store.durable().await.map_err(disk)?;
        let request = parts.part.request;
        parts.part.last = true;
        self.publish_listing(group, parts.part).await?;
        self.deps.live.tell("request", json!({ "id": request.to_string() }));
        Ok(())
    }

    fn report_progress(&self, job: &str, videos: u64, count: Option<u64>) {
        let fraction = count.map_or(0.0, |count| videos as f64 / count.max(1) as f64).min(1.0);
        let of = count.map(|count| format!(" of {count}")).unwrap_or_default();
        self.deps.live.progress(job, fraction, &format!("lists the source, {videos}{of} so far"));
    }

    /// Records that a source was listed to its end, and which parts were skipped. If not everything was `seen` again,
    /// earlier skipped parts stay recorded.
    fn finish_listing(&self, request: &Cid, left_out: LeftOut, seen: bool) -> Result<(), Failure> {
        let _changing = self.deps.store.changing();
        let Some((key, mut row)) = apply::requests::find(&self.deps.store, request).map_err(disk)? else {
            return Ok(());
        };
        let news = std::mem::take(&mut row.news);
        row.reached = 0;
        apply::requests::schedule_next_listing(&mut row, clock::now(), news);
        let mut batch = Batch::default();
        apply::requests::put(&mut batch, &key, &row);
        let known: Option<LeftOut> = self.deps.store.get(&LEFT_OUT, &request.to_bytes()).map_err(disk)?;
        let stays = !seen && known.is_some_and(|known| known.count >= left_out.count);
        if left_out.count > 0 && !stays {
            batch.put(&LEFT_OUT, &request.to_bytes(), &left_out);
        } else if seen {
            batch.remove(&LEFT_OUT, &request.to_bytes());
        }
        self.deps.store.write(batch).map_err(disk)
    }

    pub(super) async fn publish_listing(&self, group: &GroupId, mut part: Listing) -> Result<(), Failure> {
        // Some sites use the whole description as the title.
        if let Some(title) = &mut part.title {
            title.truncate(title.floor_char_boundary(limits::NAME_BYTES));
        }
        if self.has_other_members(group) {
            self.deps.feeds.publish(&[*group], Body::Listing(part), |_, _| ()).await.map_err(disk)?;
        }
        Ok(())
    }

    /// Adds listed videos to a request and makes sure that each of them gets captured.
    async fn note_listed(
        &self,
        key: &[u8],
        items: &[Item],
        group: &GroupId,
        now: Option<&Reached<'_>>,
    ) -> Result<(), Failure> {
        let shared = {
            let _changing = self.deps.store.changing();
            let row: Option<RequestRow> = self.deps.store.get(&REQUESTS, key).map_err(disk)?;
            let Some(mut row) = row.filter(|row| row.stand != Stand::Removed) else { return Ok(()) };
            let (mut batch, mut shared, before) = (Batch::default(), Vec::new(), row.count);
            let list = row.is_list() || now.is_some_and(|now| now.list);
            let listing_reason = match (list, row.by_itself) {
                (false, _) => ListingReason::Video,
                (true, false) => ListingReason::List,
                (true, true) => ListingReason::Nobody,
            };
            // A list can contain a video twice.
            let mut seen = BTreeSet::new();
            for item in items.iter().filter(|item| seen.insert(&item.id)) {
                self.want_capture(&mut batch, item, group, listing_reason)?;
                if self.add_to_request(&mut batch, &mut row, item, *group).map_err(disk)? {
                    shared.push(item.id.clone());
                }
                // This request may pause the video, or end its pause.
                let approvals = self.deps.catalogue.approvals();
                apply::admission::update_video(&self.deps.store, approvals, &mut batch, Some(&row), &item.id)
                    .map_err(disk)?;
            }
            row.news |= row.count > before;
            if let Some(now) = now {
                row.title.clone_from(now.title);
                (row.list, row.reached) = (row.list || now.list, now.videos);
            }
            apply::requests::put(&mut batch, key, &row);
            self.deps.store.write(batch).map_err(disk)?;
            shared
        };
        self.scheduler.wake();
        self.share(&shared).await
    }

    /// Adds the parts of something that was listed as a single video, and makes sure that they get captured. Returns the
    /// failure for the single video.
    pub(super) async fn note_parts(&self, video: &VideoId, mut parts: Vec<Item>) -> Result<Failure, Failure> {
        parts.retain(|part| part.id != *video);
        if parts.is_empty() {
            return Ok(Failure::new(Code::Unsupported, "This is a list, not a video."));
        }
        for part in &mut parts {
            self.keep_known_name(part).map_err(disk)?;
        }
        for request in self.video(video)?.requests {
            let Some((key, row)) = apply::requests::find(&self.deps.store, &request).map_err(disk)? else {
                continue;
            };
            self.add_found(&key, &row, &parts).await?;
        }
        let reason = format!("This video has {} parts, which are archived as separate videos.", parts.len());
        Ok(Failure::new(Code::Parts, reason))
    }

    /// Adds videos that were found apart from a complete listing, and publishes them in the group.
    pub(super) async fn add_found(
        &self,
        key: &[u8],
        row: &RequestRow,
        items: &[Item],
    ) -> Result<(), Failure> {
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.note_listed(key, items, &group, None).await?;
        // Stored first, so that the group never waits for videos that this node has forgotten.
        self.deps.store.durable().await.map_err(disk)?;
        let mut listing = Parts::new(row.id, row.listings - 1);
        listing.part.title.clone_from(&row.title);
        let full: Vec<_> = items.iter().filter_map(|item| listing.add(item)).collect();
        for part in full.into_iter().chain([listing.part]) {
            self.publish_listing(&group, part).await?;
        }
        Ok(())
    }

    /// Whether a request already contains a video.
    pub(super) fn is_listed(&self, request: &Cid, id: &VideoId) -> bool {
        let row = self.deps.catalogue.video(id).ok().flatten();
        row.is_some_and(|row| row.requests.contains(request))
    }

    /// Keeps the id of a video that is known under an id from an older version of yt-dlp, or that was imported before its
    /// site was known.
    pub(super) fn keep_known_name(&self, item: &mut Item) -> Result<(), StoreError> {
        let earlier = std::mem::take(&mut item.earlier);
        if self.deps.catalogue.video(&item.id)?.is_some() {
            return Ok(());
        }
        for name in self.earlier_name(&item.id)?.into_iter().chain(earlier) {
            if self.deps.catalogue.video(&name)?.is_some() {
                item.id = name;
                return Ok(());
            }
        }
        Ok(())
    }

    /// Adds a video to a request and to a group. Returns whether it is new in the group.
    fn add_to_request(
        &self,
        batch: &mut Batch,
        row: &mut RequestRow,
        item: &Item,
        group: GroupId,
    ) -> Result<bool, StoreError> {
        let id = item.id.as_str().as_bytes();
        let known: Option<VideoRow> = self.deps.store.get_after(batch, &VIDEOS, id)?;
        let Some(mut video) = known else { return Ok(false) };
        let listed = apply::requests::add_video(row, &mut video, batch);
        let told = self.introduce(&mut video, item, batch)?;
        let news = self.deps.audience.add(&mut video, group)?;
        if listed || news || told {
            batch.put(&VIDEOS, id, &video);
        }
        Ok(news)
    }

    fn introduce(&self, video: &mut VideoRow, item: &Item, batch: &mut Batch) -> Result<bool, StoreError> {
        introduce(&self.deps.store, video, item.title.as_deref(), item.about().as_ref(), batch)
    }

    /// Whether a group needs no capture of its own. For this node's own groups, the copy of a followed node is enough. For
    /// other groups it is not, because their members do not see that copy.
    fn is_captured(&self, batch: &Batch, item: &Item, group: &GroupId) -> Result<bool, StoreError> {
        let row: Option<VideoRow> = self.deps.store.get(&VIDEOS, item.id.as_str().as_bytes())?;
        let Some(video) = row.filter(|row| row.manifest.is_some()) else { return Ok(false) };
        let is_own = [self.deps.feeds.home(), self.deps.audience.local()].contains(group);
        Ok(is_own || self.deps.catalogue.has_in(&video, group, batch)?)
    }

    /// Whether the video is captured for a group, or was captured by this node, which can then share it.
    fn is_here(&self, batch: &Batch, item: &Item, group: &GroupId) -> Result<bool, StoreError> {
        let own = match self.deps.catalogue.video(&item.id)? {
            Some(video) => !self.deps.catalogue.own_captures(&video)?.is_empty(),
            None => false,
        };
        Ok(own || self.is_captured(batch, item, group)?)
    }

    /// Makes sure that a video has a capture job. There is only one per video, however often it is requested. A failed
    /// job is retried.
    fn want_capture(
        &self,
        batch: &mut Batch,
        item: &Item,
        group: &GroupId,
        listing_reason: ListingReason,
    ) -> Result<(), Failure> {
        let key = JobKey::Capture { video: item.id.clone() };
        let now = clock::now();
        let known: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes()).map_err(disk)?;
        // Only a request for this single video captures a lost video again. Lists are checked again automatically.
        let video = if listing_reason == ListingReason::Video {
            self.deps.catalogue.video(&item.id).map_err(disk)?
        } else {
            None
        };
        let lost = video.map(|video| self.is_lost(&video)).transpose().map_err(disk)? == Some(true);
        let job = match known {
            Some(job) if !job.state.ended() => return Ok(()),
            // This becomes a separate capture. The remains of the first one stay.
            _ if lost => {
                batch.remove(&DROPPED, item.id.as_str().as_bytes());
                let title = item.title.clone().unwrap_or_else(|| item.id.to_string());
                JobRow::queued(key, Some(item.id.clone()), item.url.clone(), title, now)
            }
            // Failed videos are retried automatically, but not each time their list is checked.
            Some(job)
                if listing_reason == ListingReason::Nobody
                    && job.state != State::Done
                    && now.ms_since(job.updated) < FAILED_RETRY_MS =>
            {
                return Ok(());
            }
            // If only another group has the video, it still has to be captured for this one.
            Some(job) if job.state == State::Done && self.is_here(batch, item, group).map_err(disk)? => {
                return self.want_renditions(batch, item);
            }
            Some(job) => {
                JobRow { state: State::Queued, code: None, reason: None, attempts: 0, not_before: now, ..job }
            }
            // Another node already captured it, so it can be watched and kept from there.
            None if self.is_captured(batch, item, group).map_err(disk)? => return Ok(()),
            None => {
                let title = item.title.clone().unwrap_or_else(|| item.id.to_string());
                JobRow::queued(key, Some(item.id.clone()), item.url.clone(), title, now)
            }
        };
        if self.deps.store.get(&VIDEOS, item.id.as_str().as_bytes()).map_err(disk)?.is_none() {
            let mut video = VideoRow::queued(item.id.clone(), job.title.clone(), item.url.clone(), now);
            self.introduce(&mut video, item, batch).map_err(disk)?;
            batch.put(&VIDEOS, item.id.as_str().as_bytes(), &video);
            batch.put(&VIDEOS_BY_AGE, &aged_key(now, item.id.as_str().as_bytes()), &item.id);
            job.put(batch);
            self.notify_pages(&video);
            return Ok(());
        }
        self.put_job(batch, job).map_err(disk)
    }

    /// Retries failed renditions when somebody requests the video again.
    fn want_renditions(&self, batch: &mut Batch, item: &Item) -> Result<(), Failure> {
        let video = self.video(&item.id)?;
        for key in self.rendition_jobs(&video).map_err(disk)? {
            let job: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes()).map_err(disk)?;
            if let Some(mut job) = job.filter(|job| job.state.ended() && job.state != State::Done) {
                (job.state, job.code, job.reason, job.attempts) = (State::Queued, None, None, 0);
                self.put_job(batch, job).map_err(disk)?;
            }
        }
        Ok(())
    }
}
