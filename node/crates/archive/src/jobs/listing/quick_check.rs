//! Quick checks of followed sources. A check reads only the start of a list, where sites show new videos, and adds them at
//! once. The complete listings in between find the rest.
//!
//! A check has the name of the source's next listing. The members of a group therefore share the checks like other jobs,
//! and members with an older version take part as witnesses. Afterwards the claim is given back, because the listing
//! itself is still to come.

use std::{borrow::Cow, sync::Arc};

use horahora_ledger::{
    apply::requests::{find, options_of, put, videos_of},
    events::{Event, Step},
};
use horahora_protocol::{VideoId, limits, request::RequestStatus, step_limit::StepLimit};
use horahora_sources::{Item, ListRange, is_arranged};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Code, Failure, JobRow, RequestRow},
};
use horahora_system::clock;
use url::Url;

use super::{approval_details::ApprovalDetails, order, selection::Selection};
use crate::jobs::{
    Deps, anthologies::Anthologies, known_ids::KnownIds, listed::ListedVideos, rows::is_listed,
    shared::Shared,
};
use crate::requesters::ingest_for_request;

/// Number of pages without a known video after which a listing continues the work. Niconico's current search ends after 50.
const PAGES: StepLimit = StepLimit::new("pages of a check", 40, 1..=3);
/// Number of videos to read again at each end of an arranged list.
const OVERLAP: usize = 50;
/// Number of videos in which the channel behind a name is searched.
const SAMPLE: usize = 20;

/// A whole channel on YouTube.
#[derive(Debug, PartialEq, Eq)]
enum Channel {
    /// By its permanent id.
    Id(String),
    /// By its name, such as `@rabbit`, in lower case.
    Name(String),
}

/// The new videos in a part of a list.
#[derive(Debug)]
struct Found {
    videos: Vec<Item>,
    /// Number of videos before that part.
    skipped: usize,
    /// Without a known video in the part, the videos next to it may be new too. A title filter allows no such conclusion.
    meets_known: bool,
}

/// Runs the quick checks of followed sources.
#[derive(Debug)]
pub(super) struct QuickCheck {
    deps: Arc<Deps>,
    known_ids: Arc<KnownIds>,
    listed: Arc<ListedVideos>,
    anthologies: Arc<Anthologies>,
    selection: Arc<Selection>,
    approval_details: Arc<ApprovalDetails>,
}

impl QuickCheck {
    pub(super) fn new(deps: &Arc<Deps>, shared: &Shared) -> Self {
        let Shared { known_ids, listed, anthologies, selection, approval_details, .. } = shared.clone();
        Self { deps: deps.clone(), known_ids, listed, anthologies, selection, approval_details }
    }

    /// Adds the new videos at the start of a followed source.
    pub(super) async fn run(&self, key: &[u8], row: &RequestRow, job: &JobRow) -> Result<(), Failure> {
        if row.stand != RequestStatus::Active || !options_of(row).follow {
            return Ok(());
        }
        self.deps.events.progress(&job.key.text(), 0.0, Step::CheckSite);
        let source = order::for_new_videos(&job.url, &options_of(row));
        let found = match self.quick_list(&source, row)? {
            // Not every source has such a list.
            Some(url) => match self.find_new(&url, row).await {
                Err(failure)
                    if matches!(failure.code, Code::Gone | Code::Unsupported | Code::ExtractorBroken) =>
                {
                    self.find_new(&source, row).await?
                }
                found => found?,
            },
            None => self.find_new(&source, row).await?,
        };
        if found.is_empty() {
            return Ok(());
        }
        tracing::info!(request = %row.id, videos = found.len(), "followed source has new videos");
        self.listed.add_found(key, row, &found).await?;
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.approval_details.look_up(&row.id, row.listings - 1, &group, &job.key.text()).await?;
        self.deps.events.emit(Event::Request(row.id));
        Ok(())
    }

    /// Returns the new videos of a list.
    async fn find_new(&self, url: &str, row: &RequestRow) -> Result<Vec<Item>, Failure> {
        let newest = options_of(row).newest.filter(|_| !is_arranged(url));
        let most = newest.map_or(limits::LISTING_ITEMS, |newest| newest as usize);
        let count = if is_arranged(url) { usize::try_from(row.count).unwrap_or(0) } else { 0 };
        let end = self.read(url, row, count.saturating_sub(OVERLAP), most).await?;
        if end.skipped == 0 {
            return Ok(end.videos);
        }
        if end.meets_known {
            // The owner of a list can put new videos first.
            let start = self.read(url, row, 0, end.skipped.min(OVERLAP)).await?;
            if start.meets_known {
                return Ok(start.videos.into_iter().chain(end.videos).collect());
            }
        }
        Ok(self.read(url, row, 0, most).await?.videos)
    }

    /// Reads a list until a page has known videos, or up to `most` videos if it is arranged.
    async fn read(&self, url: &str, row: &RequestRow, skip: usize, most: usize) -> Result<Found, Failure> {
        let (options, arranged) = (options_of(row), is_arranged(url));
        let range = ListRange { skip, most, since: options.since };
        // With a title filter, few videos are known. A page without known ones then does not mean that the next page has new
        // ones.
        let mut pages = if options.title.is_some() { 1 } else { PAGES.get() };
        let known = |id: &VideoId| is_listed(&self.deps.catalogue, &row.id, id);
        let ingest = ingest_for_request(&self.deps, row)?;
        let (mut lister, mut found) = (ingest.list(url, range).await?, Vec::new());
        lister.may_be_empty = row.count == 0;
        let (mut has_known, mut changed) = (false, Vec::new());
        loop {
            let mut page = ingest.next(&mut lister, |_| false).await?;
            let length = page.len();
            self.selection.identify(row, &mut page, &mut lister).await?;
            changed.extend(self.anthologies.due(&page, false)?);
            page.retain(|item| options.wants(None, item.published) && !known(&item.id));
            has_known |= page.len() < length;
            found.extend(self.selection.wanted(&options, page, &mut lister).await?);
            // A feed arrives in one response, and can have its new episodes at either end.
            let may_stop = !arranged && lister.needs_request();
            pages -= usize::from(may_stop);
            if length == 0 || (may_stop && (has_known || pages == 0)) {
                break;
            }
        }
        let skipped = usize::try_from(lister.skipped).unwrap_or(0);
        drop(lister);
        if pages == 0 && !has_known && options.title.is_none() {
            self.list_soon(row)?;
        }
        self.anthologies.look_up(&changed).await?;
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.known_ids.find_uploaded(&mut found, &group)?;
        found.retain(|item| !known(&item.id));
        Ok(Found { videos: found, skipped, meets_known: has_known || options.title.is_some() })
    }

    /// Makes the next listing due.
    fn list_soon(&self, row: &RequestRow) -> Result<(), StoreError> {
        let store = &self.deps.store;
        let _changing = store.changing();
        let Some((key, row)) = find(store, &row.id)? else { return Ok(()) };
        let mut batch = Batch::default();
        put(&mut batch, &key, &RequestRow { next_at: row.next_at.min(clock::now()), ..row });
        store.write(batch)
    }

    /// Returns a list that has the new videos of a source sooner or with fewer requests. YouTube's list of all uploads of a
    /// channel takes one or two requests, while the channel's page takes one for each tab. Niconico's own search is
    /// current, while complete listings use data that is up to a day old.
    fn quick_list(&self, source: &str, row: &RequestRow) -> Result<Option<String>, StoreError> {
        if let Some(search) = recent_on_niconico(source) {
            return Ok(Some(search));
        }
        Ok(match channel_of(source) {
            Some(Channel::Id(id)) => Some(uploads(&id)),
            Some(Channel::Name(name)) => self.id_of_channel(row, &name)?.map(|id| uploads(&id)),
            None => None,
        })
    }

    /// Finds the id behind the name of a channel among the creators of its archived videos.
    fn id_of_channel(&self, row: &RequestRow, name: &str) -> Result<Option<String>, StoreError> {
        let mut last = None;
        for (_, video) in videos_of(&self.deps.store, &row.id, None, SAMPLE)? {
            let video = self.deps.catalogue.video(&video)?;
            let Some(id) = video.and_then(|video| video.creator_id).filter(|id| is_channel_id(id)) else {
                continue;
            };
            if last.as_ref() == Some(&id) {
                continue;
            }
            let names = self.deps.catalogue.creators.names("youtube", &id)?;
            let is_same =
                |url: &String| matches!(channel_of(url), Some(Channel::Name(known)) if known == name);
            if names.iter().filter_map(|known| known.url.as_ref()).any(is_same) {
                return Ok(Some(id));
            }
            last = Some(id);
        }
        Ok(None)
    }
}

pub(super) fn is_whole_channel(url: &str) -> bool {
    channel_of(url).is_some()
}

fn channel_of(url: &str) -> Option<Channel> {
    let url = Url::parse(url).ok()?;
    let host = url.host_str()?;
    if !matches!(host, "youtube.com" | "www.youtube.com" | "m.youtube.com") {
        return None;
    }
    let parts: Vec<_> = url.path_segments()?.filter(|part| !part.is_empty()).collect();
    match parts.as_slice() {
        ["channel", id] | ["channel", id, "featured"] if is_channel_id(id) => {
            Some(Channel::Id((*id).to_owned()))
        }
        [name] | [name, "featured"] if name.starts_with('@') => Some(Channel::Name(name.to_lowercase())),
        _ => None,
    }
}

/// Returns the address of Niconico's search for the newest videos of a tag or search page. Other sort orders and filters are
/// not supported.
fn recent_on_niconico(url: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    if !matches!(url.host_str()?, "nicovideo.jp" | "www.nicovideo.jp" | "sp.nicovideo.jp") {
        return None;
    }
    let by_time = |(name, value): (Cow<str>, Cow<str>)| match &*name {
        "sort" => value == "f" || value == "registeredAt",
        "order" => value == "d" || value == "desc",
        "start" | "end" => value.is_empty(),
        _ => true,
    };
    let parts: Vec<_> = url.path_segments()?.collect();
    let (kind, words) = match parts.as_slice() {
        ["tag", words] => ("tag", words),
        ["search", words] => ("keyword", words),
        _ => return None,
    };
    if words.is_empty() || !url.query_pairs().all(by_time) {
        return None;
    }
    // In these paths, + stands for a space, as in a query.
    let pair = format!("{kind}={}", words.replace('&', "%26"));
    let words = url::form_urlencoded::parse(pair.as_bytes()).next()?.1.into_owned();
    let query = url::form_urlencoded::Serializer::new(String::new()).append_pair(kind, &words).finish();
    Some(format!("https://nvapi.nicovideo.jp/v2/search/video?{query}"))
}

fn is_channel_id(id: &str) -> bool {
    let fits = |letter: u8| letter.is_ascii_alphanumeric() || b"-_".contains(&letter);
    id.len() == 24 && id.starts_with("UC") && id.bytes().all(fits)
}

fn uploads(channel: &str) -> String {
    format!("https://www.youtube.com/playlist?list=UU{}", &channel[2..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_of_niconico_are_checked_with_the_current_search() {
        let search = "https://nvapi.nicovideo.jp/v2/search/video?";
        for (url, query) in [
            ("https://www.nicovideo.jp/tag/%E9%9F%B3MAD", Some("tag=%E9%9F%B3MAD")),
            ("https://www.nicovideo.jp/tag/a+b?sort=f&order=d&ref=x", Some("tag=a+b")),
            ("https://www.nicovideo.jp/search/a%26b", Some("keyword=a%26b")),
            ("https://www.nicovideo.jp/search/a&b", Some("keyword=a%26b")),
            ("https://www.nicovideo.jp/tag/a?sort=v", None),
            ("https://www.nicovideo.jp/tag/a?start=2020-01-01", None),
            ("https://www.nicovideo.jp/user/4/video", None),
            ("https://example.org/tag/a", None),
        ] {
            assert_eq!(recent_on_niconico(url), query.map(|query| format!("{search}{query}")), "{url}");
        }
    }

    #[test]
    fn only_whole_channels_are_checked_by_their_uploads() {
        let id = "UCuAXFkgsw1L7xaCfnd5JJOw";
        let channel = channel_of(&format!("https://www.youtube.com/channel/{id}/")).unwrap();
        assert_eq!(channel, Channel::Id(id.to_owned()));
        assert_eq!(uploads(id), "https://www.youtube.com/playlist?list=UUuAXFkgsw1L7xaCfnd5JJOw");
        assert!(!is_arranged(&uploads(id)), "the newest video is first");
        let name = Some(Channel::Name("@rabbit".to_owned()));
        assert_eq!(channel_of("https://youtube.com/@Rabbit?si=x"), name);
        for other in [
            format!("https://www.youtube.com/channel/{id}/shorts"),
            "https://www.youtube.com/@rabbit/videos".to_owned(),
            "https://www.youtube.com/channel/UCshort".to_owned(),
            format!("https://example.org/channel/{id}"),
            "https://www.nicovideo.jp/user/1".to_owned(),
        ] {
            assert_eq!(channel_of(&other), None, "{other}");
        }
    }
}
