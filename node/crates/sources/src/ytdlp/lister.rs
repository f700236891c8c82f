//! Reads a list page by page, and detects its end.

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use horahora_protocol::{Timestamp, VideoId, step_limit::StepLimit};
use horahora_storage::tables::{Code, Failure, LeftOut};
use horahora_system::{clock::DAY_MS, tools::Toolset};

use super::{
    Child, Event, Order, SiteAccess, Tries,
    failure::explain,
    is_arranged,
    listed_item::{Episode, ListedItem},
    video_of_list,
};
use crate::{Item, ListRange, anthology::Anthology, availability, metadata::fields::text};

/// Number of known videos in a row after which the rest of a list counts as known. This is several pages on any site.
const KNOWN_IN_A_ROW: StepLimit = StepLimit::new("known videos in a row", 100, 3..=6);
/// Number of requests without a new video after which reading stops. Some sites report more videos than they show, and yt-dlp
/// would request the missing ones forever.
const MAX_FRUITLESS_REQUESTS: u32 = 30;
/// Maximum number of videos per page.
const CHUNK: StepLimit = StepLimit::new("videos of a listed page", 500, 2..=5);
/// Arguments with which yt-dlp reads only the page of a video on YouTube, even if the video cannot be played.
const TITLE_ONLY: [&str; 4] = [
    "--no-playlist",
    "--ignore-no-formats-error",
    "--extractor-args",
    "youtube:player_client=web;player_skip=configs,js;skip=hls,dash",
];

/// The tabs of a channel on YouTube can lack videos that its list of uploads has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Uploads {
    Unwanted,
    Wanted,
    Begun,
}

/// A list that is being read. Dropping it stops the process.
pub struct Lister<'a> {
    access: SiteAccess<'a>,
    pub(crate) url: &'a str,
    wish: ListRange,
    /// Attempts with different versions of yt-dlp. `None` after the first page.
    pub(crate) tries: Option<Tries>,
    tools: Arc<Toolset>,
    child: Option<Child>,
    /// The failure that ended the list. It follows the videos that were found before it.
    failure: Option<Failure>,
    /// The next request of yt-dlp. It waits until the caller has stored the videos found so far.
    asks: Option<String>,
    /// Hashes of the videos found so far.
    listed: BTreeSet<u64>,
    /// Hashes of those that the list shows as deleted or private.
    placeholders: BTreeSet<u64>,
    /// The episodes on the last page of a feed, by their URLs.
    episodes: BTreeMap<String, Episode>,
    known_in_a_row: usize,
    /// Whether new videos can follow any number of known ones.
    hides_new: bool,
    /// Whether the list starts with the newest, and its last video so far is older than wanted.
    has_passed_start: bool,
    fruitless_requests: u32,
    /// Number of the entries that the site has sent, including repeated and unusable ones.
    entries: u64,
    /// Whether the site has no further entries to give.
    has_ended: bool,
    channel: Option<String>,
    /// The step of reading a channel's list of uploads.
    uploads: Uploads,
    /// Whether the link is a list, even one with a single video.
    pub list: bool,
    /// Whether a site's own extractor reads the list, and reports no restriction.
    pub is_public: bool,
    /// Whether a list that its site counts as empty is no failure. One that had videos before is more likely a fault of the site.
    pub may_be_empty: bool,
    /// The standard link to which a short link has led.
    pub target: Option<String>,
    pub title: Option<String>,
    /// Number of videos, as reported by the source.
    pub count: Option<u64>,
    /// Number of videos that were skipped at the start.
    pub skipped: u64,
    /// For a list that continues only by date: the remaining videos were uploaded before this time.
    pub before: Option<Timestamp>,
    /// Parts of the list that cannot be archived.
    pub left_out: LeftOut,
    /// Whether the list was read to its end.
    pub whole: bool,
    /// All parts of the video, if the link is a video on Bilibili.
    pub anthology: Option<Anthology>,
}

impl std::fmt::Debug for Lister<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lister")
            .field("url", &self.url)
            .field("listed", &self.listed.len())
            .finish_non_exhaustive()
    }
}

impl<'a> Lister<'a> {
    pub(crate) async fn start(
        tries: Tries,
        access: SiteAccess<'a>,
        url: &'a str,
        range: ListRange,
    ) -> Result<Self, Failure> {
        let tools = Arc::clone(tries.tools());
        let child = run(&tools, &access, url, range, &list_args(url, range)).await?;
        Ok(Self { tries: Some(tries), ..Self::of(child, tools, access, url, range) })
    }

    /// Starts to read the title of a video of this list from the video's own page on YouTube.
    ///
    /// # Errors
    /// If yt-dlp does not run.
    pub async fn look_up_title<'b>(&mut self, url: &'b str) -> Result<Lister<'b>, Failure>
    where
        'a: 'b,
    {
        let range = ListRange { skip: 0, most: 1, since: None };
        let (tools, access) = (Arc::clone(&self.tools), self.access.clone());
        let child = run(&tools, &access, url, range, &TITLE_ONLY).await?;
        Ok(Lister::of(child, tools, access, url, range))
    }

    fn of(child: Child, tools: Arc<Toolset>, access: SiteAccess<'a>, url: &'a str, wish: ListRange) -> Self {
        Self {
            child: Some(child),
            failure: None,
            tries: None,
            tools,
            access,
            url,
            wish,
            asks: None,
            listed: BTreeSet::new(),
            placeholders: BTreeSet::new(),
            episodes: BTreeMap::new(),
            known_in_a_row: 0,
            hides_new: false,
            has_passed_start: false,
            fruitless_requests: 0,
            entries: 0,
            has_ended: false,
            channel: None,
            uploads: Uploads::Unwanted,
            list: false,
            is_public: false,
            may_be_empty: false,
            target: None,
            title: None,
            count: None,
            skipped: 0,
            before: None,
            left_out: LeftOut::default(),
            whole: false,
            anthology: None,
        }
    }

    /// Restarts with another version of yt-dlp if the first one failed before it found a video. Returns whether it did.
    pub(crate) async fn restart_after(&mut self, failure: &Failure) -> Result<bool, Failure> {
        let Some(tries) = self.tries.as_mut().filter(|_| self.listed.is_empty()) else { return Ok(false) };
        if !tries.should_retry(failure) {
            return Ok(false);
        }
        self.tools = Arc::clone(tries.tools());
        let args = list_args(self.url, self.wish);
        self.child = Some(run(&self.tools, &self.access, self.url, self.wish, &args).await?);
        (self.asks, self.fruitless_requests, self.left_out) = (None, 0, LeftOut::default());
        self.entries = 0;
        Ok(true)
    }

    /// Makes the listing of a whole channel on YouTube go on with its list of uploads.
    pub fn include_uploads(&mut self) {
        self.uploads = Uploads::Wanted;
    }

    /// The number of entries that the site has sent. `None` until the list has ended. Entries before the earliest wanted date are
    /// not missed, so they count as sent.
    #[must_use]
    pub fn received(&self) -> Option<u64> {
        if self.has_passed_start && self.child.is_none() {
            return Some(self.entries.max(self.count.unwrap_or(0)));
        }
        self.has_ended.then_some(self.entries)
    }

    /// Ends the list, or goes on with the uploads of its channel.
    async fn end(&mut self) -> Result<(), Failure> {
        let channel = self.channel.as_deref().and_then(|id| id.strip_prefix("UC"));
        let Some(rest) = channel.filter(|_| self.uploads == Uploads::Wanted) else {
            (self.whole, self.has_ended) = (true, true);
            return Ok(());
        };
        let url = format!("https://www.youtube.com/playlist?list=UU{rest}");
        let range = ListRange { skip: 0, ..self.wish };
        self.child = Some(run(&self.tools, &self.access, &url, range, &list_args(&url, range)).await?);
        (self.uploads, self.count, self.entries) = (Uploads::Begun, None, 0);
        Ok(())
    }

    /// Stops a list whose pages bring nothing new.
    fn give_up(&mut self) {
        (self.child, self.has_ended) = (None, true);
        if self.count.is_none() {
            self.left_out.add("the rest of the list", "the site does not show it");
        }
    }

    /// Records an entry, and returns its video unless the list has had that before.
    fn add(&mut self, told: ListedItem, known: &impl Fn(&Item) -> bool) -> Option<Item> {
        let is_placeholder = told.is_placeholder();
        let episode = told.episode();
        let Some(mut item) = told.item() else {
            self.left_out.add("an entry", "it has no link");
            return None;
        };
        let is_new = self.listed.insert(hash(&item.id));
        if is_new || self.uploads == Uploads::Begun {
            self.fruitless_requests = 0;
        }
        if !is_new {
            return None;
        }
        self.placeholders.extend(is_placeholder.then(|| hash(&item.id)));
        self.episodes.extend(episode.map(|episode| (item.url.clone(), episode)));
        if self.list && item.id.site() == "youtube" {
            item.published = item.published.map(latest_meant_by);
        }
        let too_old = self.wish.since.zip(item.published).is_some_and(|(since, at)| at < since);
        self.has_passed_start = too_old && !is_arranged(self.url);
        let known = self.has_passed_start || known(&item);
        self.known_in_a_row = if known { self.known_in_a_row + 1 } else { 0 };
        Some(item)
    }

    /// Whether the list offers this video, as far as it was read.
    #[must_use]
    pub fn has_listed(&self, id: &VideoId) -> bool {
        self.listed.contains(&hash(id)) && !self.placeholders.contains(&hash(id))
    }

    /// Records that the archive has a listed video under the id `other`.
    pub fn note_other_id(&mut self, listed: &VideoId, other: &VideoId) {
        if self.has_listed(listed) {
            self.listed.insert(hash(other));
        }
    }

    /// The data of a feed about the entry with this URL on the last page.
    #[must_use]
    pub fn episode(&self, url: &str) -> Option<&Episode> {
        self.episodes.get(url)
    }

    /// Whether the next page costs another request to the site.
    #[must_use]
    pub fn needs_request(&self) -> bool {
        self.asks.is_some()
    }

    /// Returns the next videos in the order of the site, or none at the end. `known` returns whether a video is already
    /// known. After many known videos in a row, the site is not asked for the rest of the list.
    ///
    /// # Errors
    /// A [`Failure`] with the reason. Videos that were returned before stay valid.
    pub async fn next(&mut self, known: impl Fn(&Item) -> bool) -> Result<Vec<Item>, Failure> {
        let mut page = Vec::new();
        self.episodes.clear();
        while page.len() < CHUNK.get() {
            let Some(child) = &mut self.child else { break };
            if let Some(url) = self.asks.take() {
                self.access.ingest.pace.ask(&self.access.options, &url).await?;
                child.allow_request().await?;
            }
            let event = child.next().await?;
            // Later redirects belong to the entries of a list.
            if !self.list {
                self.target.clone_from(&child.target);
            }
            self.entries +=
                u64::from(matches!(event, Some(Event::Item(_) | Event::Unusable { .. } | Event::Repeated)));
            match event {
                Some(Event::Ask { url }) => {
                    self.asks = Some(url);
                    self.fruitless_requests += 1;
                    if self.known_in_a_row >= KNOWN_IN_A_ROW.get() && !self.hides_new {
                        self.child = None;
                    } else if self.list && self.fruitless_requests > MAX_FRUITLESS_REQUESTS {
                        self.give_up();
                    }
                    if !page.is_empty() {
                        break;
                    }
                }
                Some(Event::Source { count, .. }) if self.uploads == Uploads::Begun => {
                    self.count = count.as_u64()
                }
                Some(Event::Source { title, count, skipped, about, channel, hides_new }) => {
                    self.is_public = !availability::is_restricted(&about)
                        && about["extractor_key"].as_str().is_some_and(|key| !availability::is_generic(key));
                    (self.entries, self.channel, self.hides_new) = (skipped, text(&channel), hides_new);
                    (self.list, self.title, self.count, self.skipped) =
                        (true, text(&title), count.as_u64(), skipped);
                }
                // The first videos of a nested list may all be known from another one, so start counting again. Sources have
                // few nested lists, so reading still ends.
                Some(Event::List { more }) => {
                    self.fruitless_requests = 0;
                    self.count = self.count.map(|count| count.saturating_add_signed(more));
                }
                Some(Event::Position { before }) => {
                    self.before = Some(Timestamp(before.saturating_mul(1_000)))
                }
                Some(Event::Anthology(anthology)) => self.anthology = Some(anthology),
                Some(Event::Unusable { title, reason }) => {
                    let title = text(&title).unwrap_or_else(|| "an entry without a title".to_owned());
                    self.left_out.add(&title, &text(&reason).unwrap_or_default());
                }
                Some(Event::Item(told)) => page.extend(self.add(told, &known)),
                // Not every channel has such a list.
                Some(Event::Failure(reported))
                    if self.uploads == Uploads::Begun
                        && !matches!(reported.kind, Code::RateLimited | Code::Transient) =>
                {
                    let is_absent = matches!(reported.kind, Code::Gone | Code::Unsupported);
                    if !is_absent {
                        self.left_out.add("the list of uploads", "the list could not be read");
                    }
                    (self.child, self.whole, self.has_ended) = (None, is_absent, is_absent);
                }
                Some(Event::Failure(mut reported)) => {
                    if let Some(left) = self.left_out.sentence().filter(|_| self.listed.is_empty()) {
                        reported.message = format!("{} {left}", reported.message);
                    }
                    self.failure = Some(reported.explain(&self.access, self.url));
                    self.child = None;
                }
                Some(
                    Event::Repeated
                    | Event::Creator(_)
                    | Event::Inspected { .. }
                    | Event::Names { .. }
                    | Event::Progress(_)
                    | Event::Done { .. },
                ) => {}
                None => {
                    if let Some(child) = self.child.take() {
                        child.finish().await?;
                        self.end().await?;
                    }
                }
            }
        }
        if let Some(failure) = self.failure.take_if(|_| page.is_empty()) {
            return Err(failure);
        }
        let is_still_empty = self.may_be_empty && self.count == Some(0);
        if self.child.is_none() && self.listed.is_empty() && self.skipped == 0 && !is_still_empty {
            return Err(explain(Code::Unsupported, "There is no video at this link."));
        }
        Ok(page)
    }
}

fn list_args(url: &str, range: ListRange) -> Vec<&'static str> {
    let mut args = vec![if video_of_list(url) { "--no-playlist" } else { "--yes-playlist" }];
    // Without this, yt-dlp takes a page without data for the end of the list.
    args.extend(["--extractor-args", "youtube:raise_incomplete_data"]);
    if range.since.is_some() {
        // Without this, YouTube's lists contain no dates, and every video would need a request.
        args.extend(["--extractor-args", "youtubetab:approximate_date"]);
    }
    args
}

async fn run(
    tools: &Toolset,
    SiteAccess { ingest, options }: &SiteAccess<'_>,
    url: &str,
    range: ListRange,
    args: &[&str],
) -> Result<Child, Failure> {
    let args: Vec<_> = args.iter().map(OsString::from).collect();
    let dir = &ingest.workspace.temporary;
    let order = Order { mode: "list", skip: range.skip, most: range.most, dir, args: &args, urls: &[url] };
    Child::start(ingest.tools.ytdlp(), tools, options, &ingest.workspace, order).await
}

/// YouTube's lists say "1 day ago", and yt-dlp rounds that to the nearest day, hour or minute. A time that is too early would
/// exclude a wanted video for good, while the download checks one that is too late.
fn latest_meant_by(rounded: Timestamp) -> Timestamp {
    let unit_ms = [DAY_MS, 3_600_000, 60_000].into_iter().find(|unit| rounded.0.is_multiple_of(*unit));
    rounded.plus_ms(unit_ms.map_or(0, |unit| unit / 2 - 1))
}

fn hash(id: &VideoId) -> u64 {
    let mut hasher = DefaultHasher::new();
    id.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rounded_time_is_never_before_the_upload() {
        for unit_ms in [DAY_MS, 3_600_000, 60_000] {
            for uploaded in (0..100).map(|step| 20_000 * DAY_MS + step * unit_ms / 50) {
                let rounded = (uploaded + unit_ms / 2) / unit_ms * unit_ms;
                assert!((uploaded..uploaded + DAY_MS).contains(&latest_meant_by(Timestamp(rounded)).0));
            }
        }
    }
}
