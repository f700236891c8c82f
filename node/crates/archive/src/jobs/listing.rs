//! Lists the videos behind the URL of a request, and makes sure that each of them gets captured.

use std::sync::Arc;

use horahora_ledger::{
    apply::{self, requests::FULL_PASS},
    events::{Event, Step},
};
use horahora_protocol::{
    Cid, VideoId,
    approval::{self, Approve},
    group::GroupId,
    limits,
    request::{Options, RequestStatus},
};
use horahora_sources::{
    Item, Kind, ListRange, Lister, Login, is_arranged, link_of, of_link, sites::all_ids, video_id,
    web_archives::original_of,
};
use horahora_storage::{
    db::Batch,
    tables::{Code, Failure, JobRow, LEFT_OUT, LeftOut, RequestRow},
};
use horahora_system::clock;

use super::{
    Deps,
    anthologies::Anthologies,
    imports::ImportJobs,
    known_ids::KnownIds,
    list_counts::ListCount,
    listed::{ListedVideos, ListingParts, Reached},
    local_io,
    recovery::Recoveries,
    rows::is_listed,
    shared::Shared,
    source_site::SourceSite,
};
use crate::{
    lookup::is_withheld,
    requesters::{ingest_for_request, login_for_request},
};

pub(super) mod approval_details;
mod default_group;
pub(super) mod extent;
mod order;
mod position;
mod quick_check;
pub(super) mod selection;
pub(super) mod turns;
mod undated;

use approval_details::ApprovalDetails;
use default_group::DefaultGroup;
use extent::{Extent, is_replaced};
use position::Position;
use quick_check::QuickCheck;
use selection::Selection;
use undated::Undated;

/// The title that YouTube's playlists show for a deleted video.
const DELETED_TITLE: &str = "[Deleted video]";

/// Runs listing jobs.
#[derive(Debug)]
pub(super) struct ListingJob {
    deps: Arc<Deps>,
    known_ids: Arc<KnownIds>,
    listed: Arc<ListedVideos>,
    source_site: Arc<SourceSite>,
    anthologies: Arc<Anthologies>,
    selection: Arc<Selection>,
    approval_details: Arc<ApprovalDetails>,
    recoveries: Arc<Recoveries>,
    quick_check: QuickCheck,
    imports: Arc<dyn ImportJobs>,
}

impl ListingJob {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared, imports: &Arc<dyn ImportJobs>) -> Self {
        let Shared { known_ids, listed, source_site, selection, approval_details, .. } = shared.clone();
        let quick_check = QuickCheck::new(deps, shared);
        Self {
            deps: deps.clone(),
            known_ids,
            listed,
            source_site,
            anthologies: shared.anthologies.clone(),
            selection,
            approval_details,
            recoveries: shared.recoveries.clone(),
            quick_check,
            imports: imports.clone(),
        }
    }

    pub(super) async fn run(&self, request: Cid, n: u32, job: &JobRow) -> Result<(), Failure> {
        self.deps.events.progress(&job.key.text(), 0.0, Step::ReadLink);
        let Some((key, row)) = apply::requests::find(&self.deps.store, &request)? else {
            return Ok(());
        };
        if apply::requests::is_local(&job.url) {
            // Older versions stored requests of other members without checking them.
            if row.by.is_some_and(|by| by != self.deps.me()) {
                let why =
                    "Another member requested a folder on this computer. Only this node's admin may do that.";
                return Err(Failure::new(Code::Unsupported, why));
            }
            return self.imports.list_folder(&key, &row, job).await;
        }
        let listed = if n == row.listings {
            self.quick_check.run(&key, &row, job).await
        } else if is_replaced(&self.deps.store, &row, n)? {
            let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
            self.publish_last(&group, ListingParts::new(request, n)).await
        } else if let Some(video) = self.original_in_link(&row) {
            self.list_deleted(&key, &row, n, video).await
        } else if let Some(video) = self.archived_before_joining(&row, n)? {
            self.list_single(&key, &row, n, video).await
        } else if let Some(video) = self.named_in_link(&row).await? {
            self.list_single(&key, &row, n, video).await
        } else {
            self.recoveries.forget_refusal(&row.url);
            let furthest = position::furthest(&self.deps.store, &row, n)?;
            match self.list_source(&key, &furthest, n, job).await {
                Err(failure) if is_withheld(failure.code) => self.list_withheld(&key, &row, n, failure).await,
                listed => listed,
            }
        };
        listed.map_err(|failure| if row.is_list() { failure.of_list() } else { failure })
    }

    /// Returns the video of an earlier member's request, if the group has it under exactly this link. A node that is alone
    /// publishes no listings, so the second member would otherwise read each of its links on the site again.
    fn archived_before_joining(&self, row: &RequestRow, n: u32) -> Result<Option<Item>, Failure> {
        let catalogue = &self.deps.catalogue;
        let is_replay = n == 0
            && row.is_inherited
            && !row.is_list()
            && row.repeated_at.is_none()
            && row.by.is_some_and(|by| by != self.deps.me());
        let Some((group, id)) = row.group.filter(|_| is_replay).zip(only_video_of(&row.url)) else {
            return Ok(None);
        };
        let Some(video) = catalogue.video(&id)? else { return Ok(None) };
        Ok(catalogue.captures.has_media_in(&video, &group)?.then(|| without_details(id, row.url.clone())))
    }

    /// Returns the video of a YouTube link if nothing depends on its details before the download. Reading them twice would
    /// double the requests, which YouTube limits strictly.
    async fn named_in_link(&self, row: &RequestRow) -> Result<Option<Item>, Failure> {
        let Some(id) = of_link(&row.url).filter(|id| id.site() == "youtube") else { return Ok(None) };
        let (options, approvals) = (apply::requests::options_of(row), self.deps.catalogue.approvals());
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let has_rules = approvals.rules(&group).approve != Approve::Never
            || !approvals.standing(&group, approval::Step::Fetch, 1)?.is_empty();
        // No download follows for a followed node's video, so only the listing can notice a deletion.
        let is_followed = self.recoveries.relies_on_followed_node(&id, &group)?;
        let needs_answer =
            DefaultGroup::of(&self.deps, row)?.map(|group| group.takes_video(&id)).transpose()?;
        if has_rules
            || is_followed
            || needs_answer == Some(true)
            || options.title.is_some()
            || options.since.is_some()
        {
            return Ok(None);
        }
        self.deps.tools.ready().await;
        let link = self.deps.ingest.inspect(&row.url).await?;
        // Clips and embedded lists have links of the same form.
        let is_video = link.is_some_and(|link| link.kind == Kind::Video && link.id == Some(id.to_string()));
        let url = format!("https://www.youtube.com/watch?v={}", id.site_id());
        Ok(is_video.then(|| without_details(id, url)))
    }

    /// Returns the original video for a link of a web archive. A request that was listed under another id keeps that.
    fn original_in_link(&self, row: &RequestRow) -> Option<Item> {
        let id = original_of(&row.url)?;
        let url = link_of(&id)?;
        (row.count == 0 || is_listed(&self.deps.catalogue, &row.id, &id)).then(|| without_details(id, url))
    }

    /// Lists the video of a link that its site refuses. This node may store it, or its capture job may find a copy.
    async fn list_withheld(
        &self,
        key: &[u8],
        row: &RequestRow,
        n: u32,
        failure: Failure,
    ) -> Result<(), Failure> {
        let Some(id) = self.id_in_link(row).await else { return Err(failure) };
        let mut video = Item { earlier: all_ids(&id), ..without_details(id, row.url.clone()) };
        self.known_ids.use_known_id(&mut video, &row.group.unwrap_or_else(|| self.deps.feeds.home()))?;
        // An earlier listing found other ids, such as the parts of the video.
        if row.count > 0 && !is_listed(&self.deps.catalogue, &row.id, &video.id) {
            return Err(failure);
        }
        if failure.code == Code::Gone
            && let Some(group) = DefaultGroup::of_video(&self.deps, row, &video.id)?
        {
            return group.hand_over().await;
        }
        // Listings use no lent account, but the download may.
        if failure.code != Code::Login || login_for_request(&self.deps, row)? != Login::Lent {
            self.source_site.note_refusal(&video.id, &failure).await?;
            self.recoveries.note_refusal(&video.id, &row.url, failure);
        }
        self.list_single(key, row, n, video).await
    }

    /// Lists a video that its site no longer has. Its link opens nothing, and a member may have a copy.
    async fn list_deleted(&self, key: &[u8], row: &RequestRow, n: u32, video: Item) -> Result<(), Failure> {
        match DefaultGroup::of_video(&self.deps, row, &video.id)? {
            Some(group) => group.hand_over().await,
            None => self.list_single(key, row, n, video).await,
        }
    }

    /// Returns the single video that a link names, without a request to the site.
    async fn id_in_link(&self, row: &RequestRow) -> Option<VideoId> {
        if row.is_list() {
            return None;
        }
        let link = self.deps.ingest.inspect(&row.url).await.ok().flatten()?;
        if link.kind != Kind::Video {
            return None;
        }
        let id = of_link(&row.url).or_else(|| link.id.as_ref()?.parse().ok())?;
        // A page of an unknown site may have been anything, unless it was archived as a video.
        let is_known = self.deps.catalogue.video(&id).is_ok_and(|video| video.is_some());
        (link.extractor.as_deref() != Some("generic") || is_known).then_some(id)
    }

    async fn list_single(
        &self,
        key: &[u8],
        row: &RequestRow,
        n: u32,
        mut video: Item,
    ) -> Result<(), Failure> {
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.known_ids.use_known_id(&mut video, &group)?;
        let mut page = [video];
        self.known_ids.find_uploaded(&mut page, &group)?;
        self.listed.add(key, &page, &group, None).await?;
        let mut parts = ListingParts::new(row.id, n);
        parts.add(&page[0]);
        self.recoveries.take_followed_copy(&page[0].id, &group)?;
        self.finish_listing(&row.id, LeftOut::default(), true)?;
        self.publish_last(&group, parts).await
    }

    async fn list_source(&self, key: &[u8], row: &RequestRow, n: u32, job: &JobRow) -> Result<(), Failure> {
        let request = row.id;
        let text = job.key.text();
        let options = apply::requests::options_of(row);
        let tool = self.deps.ytdlp_version().unwrap_or_default();
        let gap = ListCount::of(&self.deps.store, &request)?;
        let has_gap = gap.is_some_and(|gap| gap.is_tried_next(row, clock::now(), &tool));
        let extent = Extent::of(row, n, has_gap);
        let max = most_videos(&options);
        let mut position = Position::of(&self.deps, row, n, extent)?;
        let skip = position.skip();
        let range = ListRange { skip, most: max, since: options.since };
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        let mut parts = ListingParts::new(request, n);
        let mut title = row.title.clone();
        let ingest = ingest_for_request(&self.deps, row)?;
        // Where a site ends a search early, the link's own order decides which of the existing videos are archived.
        let wants_all = extent.is_whole && options.since.is_none();
        let url = if wants_all { job.url.clone() } else { order::for_new_videos(&job.url, &options) };
        let url = position.link(url);
        let mut lister = ingest.list(&url, range).await?;
        lister.may_be_empty = row.count == 0;
        if extent.is_whole && options.newest.is_none() && quick_check::is_whole_channel(&job.url) {
            lister.include_uploads();
        }
        let mut reached = 0;
        let mut changed = Vec::new();
        // Other members skip their own first listing once this one ends, so they need all of its pages.
        let mut has_read_alone = n == 0 && skip > 0 && row.has_read_alone;
        let is_alone = || self.deps.catalogue.members(&group) <= 1;
        let mut undated = Undated::new(&self.deps, &ingest, row, extent.is_whole);
        loop {
            let known = |item: &Item| undated.is_past(item) || self.may_stop_at(extent, &request, item);
            let page = ingest.next(&mut lister, known).await;
            position.save(&page, &self.listed, &mut parts).await?;
            let mut page = page?;
            if reached == 0
                && let Some(group) = DefaultGroup::if_public(&self.deps, row, &lister, &page)?
                && !group.needs_account(&row.url).await?
            {
                return group.hand_over().await;
            }
            let has_lost_place = reached == 0 && lister.skipped > 0 && self.has_lost_place(row, &page);
            if has_lost_place || (has_read_alone && !is_alone()) {
                drop(lister);
                let from_start = position::from_start(&self.deps.store, row)?;
                return Box::pin(self.list_source(key, &from_start, n, job)).await;
            }
            page.truncate(max.saturating_sub(usize::try_from(lister.skipped + reached).unwrap_or(max)));
            // An empty first page still gives the request its title.
            let is_last = page.is_empty();
            if is_last && reached > 0 {
                break;
            }
            // The rest of a long list can take hours.
            let current = apply::requests::find(&self.deps.store, &request)?;
            let Some((_, current)) = current.filter(|(_, row)| row.stand != RequestStatus::Removed) else {
                return Ok(());
            };
            if is_replaced(&self.deps.store, &current, n)? {
                return self.publish_last(&group, parts).await;
            }
            reached += page.len() as u64;
            self.selection.identify(row, &mut page, &mut lister).await?;
            let page = undated.cut(page).await?;
            let mut page = self.selection.wanted(&options, page, &mut lister).await?;
            self.known_ids.find_uploaded(&mut page, &group)?;
            title =
                lister.title.clone().or(title).or_else(|| page.first().and_then(|item| item.title.clone()));
            has_read_alone |= n == 0 && lister.list && is_alone();
            let videos = lister.skipped + reached;
            let now = Reached { n, title: &title, list: lister.list, videos, has_read_alone };
            self.note_deleted(&page, &lister, &group)?;
            let news: Vec<_> = page.iter().filter(|item| self.is_news(extent, row, item)).collect();
            self.listed.add(key, &page, &group, Some(&now)).await?;
            changed.extend(self.anthologies.due(&page, true)?);
            page.iter().try_for_each(|item| self.recoveries.take_followed_copy(&item.id, &group))?;
            // Stored first, so that the site never has to be asked for this page again.
            self.deps.store.durable().await?;
            parts.part.title.clone_from(&title);
            let mut full: Vec<_> = news.into_iter().filter_map(|item| parts.add(item)).collect();
            // A last part without videos shows the other members that a source with one video is a list.
            let is_short_list = lister.is_public && lister.anthology.is_none() && reached == 1;
            // After a crash, the overlap would not reach a new video that has waited for many pages.
            full.extend((!extent.publishes_known || is_short_list).then(|| parts.take()).flatten());
            for part in full {
                self.listed.publish_listing(&group, part).await?;
            }
            position.advance(videos, lister.before, has_read_alone);
            self.report_progress(&text, now.videos, lister.count);
            if is_last {
                break;
            }
        }
        if lister.skipped + reached >= limits::LISTING_ITEMS as u64 {
            lister.whole = false;
            lister.left_out.add("the rest of the list", "a request cannot have more videos");
        }
        self.conclude(row, n, job, lister, &changed).await?;
        if has_read_alone && !is_alone() {
            // The member that has just joined lists the source itself.
            return Ok(());
        }
        self.publish_last(&group, parts).await
    }

    /// Whether a listing publishes a video. One that a user has started repeats those that failed elsewhere, so that the other members
    /// retry them: this node may have no disk space.
    fn is_news(&self, extent: Extent, row: &RequestRow, item: &Item) -> bool {
        extent.publishes_known
            || !is_listed(&self.deps.catalogue, &row.id, &item.id)
            || (!row.by_itself && horahora_ledger::failures::has_video(&self.deps.store, &item.id))
    }

    /// Compares an ended listing with the site's count and the known videos. `changed` are the videos whose parts are due.
    async fn conclude(
        &self,
        row: &RequestRow,
        n: u32,
        job: &JobRow,
        mut lister: Lister<'_>,
        changed: &[Item],
    ) -> Result<(), Failure> {
        let (request, options, text) = (row.id, apply::requests::options_of(row), job.key.text());
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        if let Some(received) = lister.received() {
            ListCount::record(
                &self.deps,
                &request,
                n,
                lister.count.unwrap_or(0).min(most_videos(&options) as u64),
                received,
            )
            .await?;
        }
        // After a complete listing, known videos that are missing from it may be gone.
        let full = n.is_multiple_of(FULL_PASS) || !is_arranged(&job.url);
        let whole = full && lister.list && lister.whole && lister.skipped == 0 && options.newest.is_none();
        let missed = if whole { self.source_site.find_missed(&request, &lister)? } else { Vec::new() };
        let seen = lister.whole && lister.skipped == 0;
        let left_out = std::mem::take(&mut lister.left_out);
        let anthology = lister.anthology.take();
        drop(lister);
        match anthology {
            Some(anthology) => self.anthologies.update(&anthology).await?,
            None => self.anthologies.look_up(changed).await?,
        }
        self.source_site.look_up_missed(missed, &group, &text).await?;
        self.approval_details.look_up(&request, n, &group, &text).await?;
        self.finish_listing(&request, left_out, seen)
    }

    /// Whether a listing has continued behind its earlier end, because the list has lost more videos than the overlap covers.
    fn has_lost_place(&self, row: &RequestRow, first_page: &[Item]) -> bool {
        // With a title filter, few videos are known.
        row.count > 0
            && apply::requests::options_of(row).title.is_none()
            && !first_page.iter().any(|item| is_listed(&self.deps.catalogue, &row.id, &item.id))
    }

    fn may_stop_at(&self, extent: Extent, request: &Cid, item: &Item) -> bool {
        let video = self.deps.catalogue.video(&item.id).ok().flatten();
        video.is_some_and(|video| {
            video.requests.contains(request) && extent.may_stop_at(item.published, video.added)
        })
    }

    /// Saves a request to the site for each new entry that a list shows as deleted. Private ones are still tried, because a
    /// login may give them, unless a followed node has the video.
    fn note_deleted(&self, page: &[Item], lister: &Lister<'_>, group: &GroupId) -> Result<(), Failure> {
        for item in page.iter().filter(|item| !lister.has_listed(&item.id)) {
            let is_deleted = item.title.as_deref() == Some(DELETED_TITLE);
            if (is_deleted && self.deps.catalogue.video(&item.id)?.is_none())
                || self.recoveries.relies_on_followed_node(&item.id, group)?
            {
                let failure = Failure::new(Code::Gone, "This video is no longer on the original site.");
                self.recoveries.note_refusal(&item.id, &item.url, failure);
            }
        }
        Ok(())
    }

    async fn publish_last(&self, group: &GroupId, mut parts: ListingParts) -> Result<(), Failure> {
        self.deps.store.durable().await?;
        let request = parts.part.request;
        parts.part.last = true;
        self.listed.publish_listing(group, parts.part).await?;
        self.deps.events.emit(Event::Request(request));
        Ok(())
    }

    fn report_progress(&self, job: &str, videos: u64, count: Option<u64>) {
        let fraction = count.map_or(0.0, |count| videos as f64 / count.max(1) as f64).min(1.0);
        self.deps.events.progress(job, fraction, Step::List { videos, total: count });
    }

    /// Records that a source was listed to its end, and which parts were skipped. If not everything was `seen` again,
    /// earlier skipped parts stay recorded.
    fn finish_listing(&self, request: &Cid, left_out: LeftOut, seen: bool) -> Result<(), Failure> {
        let _changing = self.deps.store.changing();
        let Some((key, mut row)) = apply::requests::find(&self.deps.store, request)? else {
            return Ok(());
        };
        let news = std::mem::take(&mut row.news);
        row.reached = 0;
        apply::requests::schedule_next_listing(&mut row, clock::now(), news);
        let mut batch = Batch::default();
        apply::requests::put(&mut batch, &key, &row);
        let known: Option<LeftOut> = self.deps.store.get(&LEFT_OUT, &request.to_bytes())?;
        let stays = !seen && known.is_some_and(|known| known.count >= left_out.count);
        if left_out.count > 0 && !stays {
            batch.put(&LEFT_OUT, &request.to_bytes(), &left_out);
        } else if seen {
            batch.remove(&LEFT_OUT, &request.to_bytes());
        }
        self.deps.store.write(batch).map_err(local_io)
    }
}

fn most_videos(options: &Options) -> usize {
    options.newest.map_or(limits::LISTING_ITEMS, |newest| limits::LISTING_ITEMS.min(newest as usize))
}

/// The ID that a video with exactly this link would have. A link of Bilibili can also stand for several parts.
fn only_video_of(url: &str) -> Option<VideoId> {
    match of_link(url) {
        Some(id) => (id.site() != "bilibili" && link_of(&id).as_deref() == Some(url)).then_some(id),
        None => video_id("generic", "", url).ok(),
    }
}

fn without_details(id: VideoId, url: String) -> Item {
    Item {
        url,
        id,
        earlier: Vec::new(),
        title: None,
        published: None,
        duration_s: None,
        creator: None,
        tags: Vec::new(),
        is_restricted: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_usual_link_of_one_video_names_it() {
        let site = |url: &str| only_video_of(url).map(|id| id.site().to_owned());
        assert_eq!(site("https://www.nicovideo.jp/watch/sm9").as_deref(), Some("niconico"));
        assert_eq!(site("https://example.org/clip.mp4").as_deref(), Some("generic"));
        assert_eq!(site("https://www.youtube.com/watch?v=jNQXAC9IVRw&list=PL1"), None);
        assert_eq!(site("https://www.bilibili.com/video/BV1xx411c7mD"), None);
    }
}
