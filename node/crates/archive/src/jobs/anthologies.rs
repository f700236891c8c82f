//! Keeps the parts of Bilibili's videos in step with the site: adds new parts, marks removed ones, and checks moved ones.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use horahora_ledger::{
    apply::requests::{self, options_of},
    keeping,
};
use horahora_protocol::{VideoId, request::RequestStatus};
use horahora_sources::{
    Item, ListRange,
    anthology::{Anthology, KnownPart, PartChoice, PartId, Place, parts_of, split_title},
    sites::BILIBILI,
};
use horahora_storage::tables::{Code, Failure, RequestRow, VideoRow};
use horahora_system::{boxed, source_url::host_of};
use parking_lot::Mutex;

use super::{
    Deps,
    listed::{ListedVideos, new_parts::PartPrivacy},
    recheck::schedule::RecheckSchedule,
    rows::{is_listed, video_row},
    source_site::SourceSite,
};
use crate::audience::Protection;
use crate::requesters::ingest_for_video;

mod known_parts;

use known_parts::KnownParts;

/// Maximum number of videos whose parts are looked up after one listing. Checks for changes cover the others.
const MAX_LOOKUPS: usize = 50;
/// The site rounds the length of each part to seconds.
const ROUNDING_MS: u64 = 1_000;

#[derive(Debug)]
pub(super) struct Anthologies {
    deps: Arc<Deps>,
    listed: Arc<ListedVideos>,
    source_site: Arc<SourceSite>,
    rechecks: Arc<RecheckSchedule>,
    known: KnownParts,
    /// The new position for which a check of a part was queued. Otherwise the checks of two parts could queue each other.
    moves: Mutex<HashMap<VideoId, Option<usize>>>,
    /// The listed length for which a video was looked up, so that a lasting difference costs one request.
    lengths: Mutex<HashMap<VideoId, u64>>,
}

impl Anthologies {
    pub(super) fn new(
        deps: &Arc<Deps>,
        listed: &Arc<ListedVideos>,
        source_site: &Arc<SourceSite>,
        rechecks: &Arc<RecheckSchedule>,
    ) -> Self {
        Self {
            deps: deps.clone(),
            listed: listed.clone(),
            source_site: source_site.clone(),
            rechecks: rechecks.clone(),
            known: KnownParts::new(deps),
            moves: Mutex::default(),
            lengths: Mutex::default(),
        }
    }

    /// Makes a download take this video's own part, wherever it is now.
    #[boxed]
    pub(super) async fn choice(&self, video: &VideoId) -> Result<Arc<PartChoice>, Failure> {
        let known = match PartId::of(video) {
            Some(id) => self.known.of(&id.bvid).await?,
            None => Vec::new(),
        };
        Ok(Arc::new(PartChoice::new(video.clone(), known)))
    }

    /// Replaces the ids of listed parts, which are positions, with their ids in the archive.
    #[boxed]
    pub(super) async fn identify(&self, anthology: &Anthology, page: &mut [Item]) -> Result<(), Failure> {
        let items = anthology.items(&self.known.of(&anthology.bvid).await?);
        for item in page {
            if let Some(index) = anthology.parts.iter().position(|part| part.id == item.id.site_id()) {
                item.id = items[index].id.clone();
                item.earlier.clear();
            }
        }
        Ok(())
    }

    /// Archives the site's parts instead of a video that is none of them. Returns the failure for that video.
    #[boxed]
    pub(super) async fn replace(&self, video: &VideoId, anthology: &Anthology) -> Result<Failure, Failure> {
        let known = self.known.of(&anthology.bvid).await?;
        let failure = if known.iter().any(|part| part.id == *video) {
            removed()
        } else {
            self.listed.add_parts(video, anthology.items(&known)).await?
        };
        self.update(anthology).await?;
        Ok(failure)
    }

    /// Applies the site's current list of parts to the archive.
    #[boxed]
    pub(super) async fn update(&self, anthology: &Anthology) -> Result<(), Failure> {
        let known = self.known.of(&anthology.bvid).await?;
        self.add_new(&anthology.bvid, &anthology.items(&known)).await?;
        for part in &known {
            self.update_part(part, anthology).await?;
        }
        Ok(())
    }

    /// Adds the parts to the requests for the whole video.
    async fn add_new(&self, bvid: &str, items: &[Item]) -> Result<(), Failure> {
        let (store, catalogue) = (&self.deps.store, &self.deps.catalogue);
        let Ok(whole) = VideoId::new(BILIBILI, bvid) else { return Ok(()) };
        let of_whole = catalogue.video(&whole)?.map(|row| row.requests).unwrap_or_default();
        let parts = parts_of(store, bvid)?;
        let is_deleted = |part: &VideoRow| matches!(keeping::deletion(store, &part.id), Ok(Some(_)));
        // A replaced file looks like a new part, and must not bring a deleted video back.
        if !parts.is_empty() && parts.iter().all(is_deleted) {
            return Ok(());
        }
        let mut all: BTreeSet<_> = parts.into_iter().flat_map(|row| row.requests).collect();
        all.extend(&of_whole);
        for request in all {
            let Some((key, mut row)) = requests::find(store, &request)? else { continue };
            let is_new = |item: &&Item| {
                !is_listed(catalogue, &request, &item.id) && wants(&row, of_whole.contains(&request), item)
            };
            let mut new: Vec<_> = items.iter().filter(is_new).cloned().collect();
            // An earlier request is no consent to share a private part.
            let audience = &self.deps.audience;
            new.retain(|item| matches!(audience.records().protection(&item.id), Ok(Protection::None)));
            if !new.is_empty() {
                let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
                if PartPrivacy::of(&self.deps, bvid, &group)?.stays_local() {
                    row.group = Some(audience.local());
                }
                self.listed.add_found(&key, &row, &new).await?;
            }
        }
        Ok(())
    }

    async fn update_part(&self, part: &KnownPart, anthology: &Anthology) -> Result<(), Failure> {
        let row = video_row(&self.deps.store, &part.id)?;
        // A title or a length is no evidence of a removal.
        let Some(cid) = part.cid.filter(|_| row.manifest.is_some()) else { return Ok(()) };
        let Some(current) = anthology.parts.iter().find(|current| current.cid == cid) else {
            return self.source_site.note_refusal(&row.id, &removed()).await;
        };
        if row.gone.is_some() {
            let captures = self.deps.catalogue.captures.of(&row)?;
            let groups: BTreeSet<_> = captures.into_iter().flat_map(|(_, capture)| capture.groups).collect();
            self.source_site.publish_availability(&Vec::from_iter(groups), row.id.clone(), false).await?;
        }
        let position = position_in(&current.title);
        if position == position_in(&row.title) {
            self.moves.lock().remove(&row.id);
        } else if self.moves.lock().insert(row.id.clone(), position) != Some(position) {
            self.rechecks.queue_early(&row)?;
        }
        Ok(())
    }

    /// The archived videos on a page of a list whose parts may have changed. Lists show at most the total length.
    /// `is_thorough` adds all videos that have several parts.
    pub(super) fn due(&self, page: &[Item], is_thorough: bool) -> Result<Vec<Item>, Failure> {
        let mut due = Vec::new();
        for item in page {
            let Some(PartId { bvid, place: Place::Whole }) = PartId::of(&item.id) else { continue };
            if self.deps.catalogue.video(&item.id)?.is_none_or(|row| !row.state.ended()) {
                continue;
            }
            let parts = parts_of(&self.deps.store, &bvid)?;
            let is_new = |length: u64| {
                has_other_length(&parts, length) && self.lengths.lock().get(&item.id) != Some(&length)
            };
            let is_unusual = parts.iter().any(|part| part.id != item.id || part.gone.is_some());
            if parts.iter().any(|part| part.manifest.is_some())
                && (length_ms(item).is_some_and(is_new) || (is_thorough && is_unusual))
            {
                due.push(item.clone());
            }
        }
        Ok(due)
    }

    /// Reads the parts of these videos from the site, and applies them.
    #[boxed]
    pub(super) async fn look_up(&self, videos: &[Item]) -> Result<(), Failure> {
        let mut videos = videos.to_vec();
        // Otherwise the same videos of a long list would use up the limit each time.
        videos.sort_by_cached_key(|video| self.lengths.lock().get(&video.id).copied() == length_ms(video));
        for video in videos.iter().take(MAX_LOOKUPS) {
            match self.read(video).await {
                Ok(Some(anthology)) => self.update(&anthology).await?,
                // The next listing continues here.
                Err(failure) if failure.code.is_site_pause() || failure.code == Code::Transient => {
                    break;
                }
                Ok(None) | Err(_) => {}
            }
            self.lengths.lock().extend(length_ms(video).map(|length| (video.id.clone(), length)));
        }
        Ok(())
    }

    async fn read(&self, video: &Item) -> Result<Option<Anthology>, Failure> {
        let ingest = ingest_for_video(&self.deps, &video.id)?;
        let mut lister = ingest.list(&video.url, ListRange { skip: 0, most: 1, since: None }).await?;
        ingest.next(&mut lister, |_| false).await?;
        Ok(lister.anthology.take())
    }
}

/// Whether a request that has a part of a video wants this one too. `has_whole` is true if it listed the video as one entry.
fn wants(request: &RequestRow, has_whole: bool, part: &Item) -> bool {
    if request.stand == RequestStatus::Removed || requests::is_local(&request.url) {
        return false;
    }
    let options = options_of(request);
    // A list on another site names single parts.
    let is_on_site =
        host_of(&request.url).is_some_and(|host| host.ends_with("bilibili.com") || host == "b23.tv");
    let lists_parts = is_on_site && request.list;
    has_whole || (lists_parts && options.newest.is_none() && options.wants(part.title.as_deref(), None))
}

fn has_other_length(parts: &[VideoRow], listed_ms: u64) -> bool {
    let lengths: Vec<_> =
        parts.iter().filter(|part| part.gone.is_none()).map(|part| part.duration_ms).collect();
    lengths.iter().sum::<u64>().abs_diff(listed_ms) > ROUNDING_MS * lengths.len() as u64
}

fn length_ms(item: &Item) -> Option<u64> {
    item.duration_s.map(|seconds| (seconds * 1000.0) as u64)
}

fn position_in(title: &str) -> Option<usize> {
    split_title(title).map(|(_, position, _)| position)
}

fn removed() -> Failure {
    Failure::new(Code::Gone, "This video is no longer on the original site.")
}
