//! Stores the videos that a listing found, and publishes them in the group.

use std::{collections::BTreeSet, sync::Arc};

use horahora_ledger::{
    apply,
    audiences::Action,
    catalogue::{Transaction, introduce},
    filters, group_mirrors,
    keeping::{self, Answer, Request},
    losses,
    source_rules::is_only_for_others,
};
use horahora_protocol::{
    Cid, Timestamp, VideoId, codec,
    entry::{Body, Listed, Listing},
    group::GroupId,
    limits,
    request::RequestStatus,
    step_limit::StepLimit,
};
use horahora_sources::Item;
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{
        CaptureRow, Code, Failure, JOBS, JobKey, JobRow, REQUESTS, RequestRow, State, VIDEOS, VideoRow,
    },
};
use horahora_system::{boxed, clock};

use super::{
    Deps,
    availability::Availability,
    deleted::{answer_to, deleted_here, given_up},
    known_ids::KnownIds,
    listing::extent::is_replaced,
    local::is_imported,
    local_io,
    publish::Publisher,
    queue::Queue,
    rows::video_row,
};
use crate::audience::Consent;

pub(super) mod new_parts;

/// When a followed list is listed automatically, failed videos are retried only after this time. New ones have their own
/// schedule: see `requests::new_videos`.
const FAILED_RETRY_MS: u64 = 30 * clock::DAY_MS;
/// Maximum size of one part of a listing, in bytes. It leaves some room in the body of an entry.
const PART_BYTES: usize = 48 << 10;
/// Maximum number of videos in one part.
const PART_VIDEOS: StepLimit = StepLimit::new("videos of a listing entry", limits::LISTED, 2..=5);

/// The reason for listing a source.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ListingReason {
    /// Somebody requested this single video.
    Video,
    /// Somebody requested the list at this time.
    List(Timestamp),
    /// Nobody asked: the list is followed, or a restore repeats a request.
    Nobody,
}

impl ListingReason {
    /// Whether a listing starts a failed job again.
    fn retries(self, job: &JobRow, now: Timestamp) -> bool {
        match self {
            Self::Video => true,
            // A repeated request retries its failed videos at once. Its options may have changed during that attempt.
            Self::List(at) => job.updated <= at || job.code == Some(Code::Unwanted),
            // Failed videos are retried automatically, but not each time their list is checked.
            Self::Nobody => now.ms_since(job.updated) >= FAILED_RETRY_MS,
        }
    }
}

/// Progress of a listing.
pub(super) struct Reached<'a> {
    /// Number of the listing.
    pub(super) n: u32,
    pub(super) title: &'a Option<String>,
    pub(super) list: bool,
    /// Number of videos listed so far, from the start of the source.
    pub(super) videos: u64,
    /// See [`RequestRow::has_read_alone`].
    pub(super) has_read_alone: bool,
}

/// Splits a listing into the parts that are sent to the other members.
pub(super) struct ListingParts {
    pub(super) part: Listing,
    bytes: usize,
}

impl ListingParts {
    pub(super) fn new(request: Cid, n: u32) -> Self {
        let part = Listing { v: 1, request, n, title: None, items: Vec::new(), last: false };
        Self { part, bytes: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.part.items.is_empty()
    }

    /// Ends the current part, unless it is empty.
    pub(super) fn take(&mut self) -> Option<Listing> {
        self.bytes = 0;
        let items = std::mem::take(&mut self.part.items);
        (!items.is_empty()).then(|| Listing { items, ..self.part.clone() })
    }

    /// Adds a video. Returns the previous part if that is full.
    pub(super) fn add(&mut self, item: &Item) -> Option<Listing> {
        let title = item
            .title
            .as_ref()
            .map(|title| title[..title.floor_char_boundary(limits::NAME_BYTES)].to_owned());
        let listed = Listed { video: item.id.clone(), url: item.url.clone(), title, about: item.about() };
        let size = codec::encode(&listed).len();
        let full = self.part.items.len() >= PART_VIDEOS.get() || self.bytes + size > PART_BYTES;
        let previous = if full { self.take() } else { None };
        self.bytes += size;
        self.part.items.push(listed);
        previous
    }
}

/// Adds listed videos to their requests, and creates their capture jobs.
#[derive(Debug)]
pub(super) struct ListedVideos {
    deps: Arc<Deps>,
    queue: Arc<Queue>,
    availability: Arc<Availability>,
    known_ids: Arc<KnownIds>,
    publisher: Arc<Publisher>,
}

impl ListedVideos {
    pub(super) fn new(
        deps: &Arc<Deps>,
        queue: &Arc<Queue>,
        availability: &Arc<Availability>,
        known_ids: &Arc<KnownIds>,
        publisher: &Arc<Publisher>,
    ) -> Self {
        let (queue, availability, known_ids) = (queue.clone(), availability.clone(), known_ids.clone());
        Self { deps: deps.clone(), queue, availability, known_ids, publisher: publisher.clone() }
    }

    /// Adds listed videos to a request and makes sure that each of them gets captured.
    pub(super) async fn add(
        &self,
        key: &[u8],
        items: &[Item],
        group: &GroupId,
        now: Option<&Reached<'_>>,
    ) -> Result<(), Failure> {
        let audience = &self.deps.audience;
        if now.is_some_and(|now| now.list) && items.iter().any(|item| item.is_restricted) {
            self.keep_out_restricted(key, items)?;
        }
        let protected = self.protect_new_parts(key, items, group, now.is_some_and(|now| now.list)).await?;
        let (shared, chosen, consent) = {
            let mut tx = Transaction::begin(&self.deps.store);
            let row: Option<RequestRow> = self.deps.store.get(&REQUESTS, key)?;
            let Some(mut row) = row.filter(|row| row.stand != RequestStatus::Removed) else { return Ok(()) };
            let mut shared = Vec::new();
            let before = row.count;
            let list = row.is_list() || now.is_some_and(|now| now.list);
            let listing_reason = match (list, row.by_itself) {
                (false, _) => ListingReason::Video,
                (true, false) => ListingReason::List(row.repeated_at.unwrap_or(row.at)),
                (true, true) => ListingReason::Nobody,
            };
            // A list can contain a video twice.
            let mut seen = BTreeSet::new();
            let may_be_private = self.deps.ingest.may_read_private(&row.url);
            let placement = audience.placement_of(&row)?;
            // The default group gets a stored video that is public on its site, although it lacks the request.
            let default =
                placement.default.filter(|group| *group != self.deps.feeds.home() && !row.by_itself);
            for item in items.iter().filter(|item| seen.insert(&item.id)) {
                if item.is_restricted || (may_be_private && item.title.is_some()) {
                    horahora_ledger::wanted::note_restricted(&item.id, &mut tx);
                }
                let is_named = listing_reason == ListingReason::Video;
                let answer =
                    if is_named { answer_to(&self.deps, &row, &item.id, group)? } else { Answer::Granted };
                let is_deleted = match answer {
                    Answer::Granted => false,
                    Answer::Outranked => true,
                    Answer::LeftToOthers => return Err(deleted_here()),
                    Answer::GivenUp => return Err(given_up()),
                };
                let is_replayed = is_named && (is_deleted || self.is_replayed(&row, item, group)?);
                let reason = if is_replayed { ListingReason::Nobody } else { listing_reason };
                let request = match reason {
                    ListingReason::Video => keeping::request_of(&row, self.deps.me()),
                    ListingReason::List(_) | ListingReason::Nobody => Request::AUTOMATIC,
                };
                if keeping::end_deletion(&self.deps.store, &item.id, request, &mut tx)? {
                    self.want_capture(&mut tx, item, group, reason)?;
                }
                let is_new = self.add_to_request(&mut tx, &mut row, item, *group)?;
                if (is_new || (default.is_some() && !is_deleted))
                    && !protected.contains(&item.id)
                    && !self.is_left_out(&tx, &row, item)?
                {
                    shared.push(item);
                }
                // This request may pause the video, or end its pause.
                let approvals = self.deps.catalogue.approvals();
                apply::admission::update_video(&self.deps.store, approvals, &mut tx, Some(&row), &item.id)?;
            }
            if row.count > before {
                apply::requests::note_more_videos(&mut row, now.map(|now| now.n), clock::now());
            }
            if let Some(now) = now {
                row.title.clone_from(now.title);
                row.list |= now.list;
                if !is_replaced(&self.deps.store, &row, now.n)? {
                    (row.reached, row.has_read_alone) = (now.videos, now.has_read_alone);
                }
            }
            apply::requests::put(&mut tx, key, &row);
            tx.commit()?;
            // Taking over a subscription is no choice of an audience for this node's videos.
            let is_own = row.by.is_none_or(|by| by == self.deps.me())
                && !group_mirrors::takeover::is_taken_subscription(&self.deps.store, group, &row.url)?;
            (
                shared,
                placement.choice(audience).or(default).filter(|_| is_own),
                placement.consent(audience, !list),
            )
        };
        self.queue.wake();
        let mut offered = Vec::new();
        let mut others = Vec::new();
        {
            let mut tx = Transaction::begin(&self.deps.store);
            for item in shared {
                let is_allowed = match chosen {
                    Some(group)
                        if self.is_offered(item)? && !self.is_left_to_mirror(item, &group, consent)? =>
                    {
                        audience.records().widen(&item.id, &group, (Action::Request, consent), &mut tx)?
                    }
                    _ => false,
                };
                if is_allowed { &mut offered } else { &mut others }.push(item.id.clone());
            }
            tx.commit()?;
        }
        self.publisher.share(&offered, chosen).await?;
        self.publisher.share(&others, None).await
    }

    /// A request does not share a stored video that its filters leave out.
    fn is_left_out(&self, batch: &Batch, row: &RequestRow, item: &Item) -> Result<bool, StoreError> {
        let store = &self.deps.store;
        let Some(video) = store.get_after(batch, &VIDEOS, item.id.as_str().as_bytes())? else {
            return Ok(false);
        };
        Ok(filters::of_request(store, batch, row, &video)?.is_some())
    }

    /// A default group does not learn of the new videos that this node's own list shows as restricted.
    fn keep_out_restricted(&self, key: &[u8], items: &[Item]) -> Result<(), StoreError> {
        let Some(row) = self.deps.store.get(&REQUESTS, key)? else { return Ok(()) };
        let placement = self.deps.audience.placement_of(&row)?;
        let is_only_own = row.by.iter().chain(&row.subscribers).all(|node| *node == self.deps.me());
        if !is_only_own || placement.chosen.is_some() || placement.group == self.deps.audience.local() {
            return Ok(());
        }
        let mut tx = Transaction::begin(&self.deps.store);
        for item in items.iter().filter(|item| item.is_restricted) {
            if self.deps.catalogue.video(&item.id)?.is_none() {
                self.deps.audience.withdrawn(&placement.group).set_video(&item.id, true, &mut tx);
            }
        }
        tx.commit()
    }

    /// A request for just one part, or by another member, decides about its videos itself.
    #[boxed]
    async fn protect_new_parts(
        &self,
        key: &[u8],
        items: &[Item],
        group: &GroupId,
        is_list: bool,
    ) -> Result<BTreeSet<VideoId>, Failure> {
        let row: Option<RequestRow> = self.deps.store.get(&REQUESTS, key)?;
        let inherits = row.is_some_and(|row| {
            let is_own = row.by.is_none_or(|by| by == self.deps.me()) || *group == self.deps.audience.local();
            is_own && (is_list || row.is_list() || row.count > 0)
        });
        if inherits { new_parts::protect(&self.deps, items, group).await } else { Ok(BTreeSet::new()) }
    }

    /// Whether a new download would give what this node has. Only then may a request take a private capture into its group,
    /// which is often just the default one. The item of a dead link has no title.
    fn is_offered(&self, item: &Item) -> Result<bool, StoreError> {
        Ok(item.title.is_some()
            && self.deps.catalogue.video(&item.id)?.is_some_and(|video| video.gone.is_none())
            && !is_imported(&self.deps.store, &self.queue, &item.id)?)
    }

    /// Whether a list must not share this node's capture of a video, because the group has taken over a source that has it.
    fn is_left_to_mirror(&self, item: &Item, group: &GroupId, consent: Consent) -> Result<bool, StoreError> {
        let video = self.deps.catalogue.video(&item.id)?.filter(|_| consent == Consent::List);
        video.map_or(Ok(false), |video| {
            group_mirrors::takeover::is_in_source(&self.deps.catalogue, group, &video)
        })
    }

    /// Adds videos that were found apart from a complete listing, and publishes them in the group.
    pub(super) async fn add_found(
        &self,
        key: &[u8],
        row: &RequestRow,
        items: &[Item],
    ) -> Result<(), Failure> {
        let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
        self.add(key, items, &group, None).await?;
        // Stored first, so that the group never waits for videos that this node has forgotten.
        self.deps.store.durable().await?;
        let mut listing = ListingParts::new(row.id, row.listings - 1);
        listing.part.title.clone_from(&row.title);
        let full: Vec<_> = items.iter().filter_map(|item| listing.add(item)).collect();
        for part in full.into_iter().chain([listing.part]) {
            self.publish_listing(&group, part).await?;
        }
        Ok(())
    }

    /// Adds the parts of something that was listed as a single video, and makes sure that they get captured. Returns the
    /// failure for the single video.
    pub(super) async fn add_parts(&self, video: &VideoId, mut parts: Vec<Item>) -> Result<Failure, Failure> {
        parts.retain(|part| part.id != *video);
        if parts.is_empty() {
            return Ok(Failure::new(Code::Unsupported, "This is a list, not a video."));
        }
        let found = parts.clone();
        for request in video_row(&self.deps.store, video)?.requests {
            let Some((key, row)) = apply::requests::find(&self.deps.store, &request)? else {
                continue;
            };
            let group = row.group.unwrap_or_else(|| self.deps.feeds.home());
            parts.clone_from(&found);
            for part in &mut parts {
                self.known_ids.use_known_id(part, &group)?;
            }
            self.add_found(&key, &row, &parts).await?;
        }
        if let [only] = parts.as_slice() {
            let reason = format!("This is the same video as {}, which is already archived.", only.id);
            if video_row(&self.deps.store, &only.id).is_ok_and(|row| row.manifest.is_some()) {
                return Ok(Failure::new(Code::Duplicate, reason));
            }
        }
        let reason = format!("This video has {} parts, which are archived as separate videos.", parts.len());
        Ok(Failure::new(Code::Parts, reason))
    }

    pub(super) async fn publish_listing(&self, group: &GroupId, mut part: Listing) -> Result<(), Failure> {
        // Some sites use the whole description as the title.
        if let Some(title) = &mut part.title {
            title.truncate(title.floor_char_boundary(limits::NAME_BYTES));
        }
        if self.deps.catalogue.members(group) <= 1 {
            // Later members list the source themselves. But they would drop a mirrored video that its author has withdrawn,
            // unless they know that the group requested it.
            let items = self.mirrored(group, part.items)?;
            if items.is_empty() {
                return Ok(());
            }
            part = Listing { items, title: None, last: false, ..part };
        }
        self.remove_withdrawn(group, &mut part)?;
        self.deps.feeds.publish(&[*group], Body::Listing(part), |_, _| ()).await.map_err(local_io)?;
        Ok(())
    }

    /// The listed videos that a mirror has brought into the group.
    fn mirrored(&self, group: &GroupId, items: Vec<Listed>) -> Result<Vec<Listed>, StoreError> {
        let (catalogue, mut mirrored) = (&self.deps.catalogue, Vec::new());
        if !group_mirrors::has_mirrored(&self.deps.store, group)? {
            return Ok(mirrored);
        }
        for item in items {
            let Some(video) = catalogue.video(&item.video)? else { continue };
            for capture in video.all_captures() {
                if group_mirrors::source_of(catalogue, group, &capture)?.is_some() {
                    mirrored.push(item);
                    break;
                }
            }
        }
        Ok(mirrored)
    }

    /// This node's lists do not name videos that it keeps out of the group. The list of another member stays complete.
    fn remove_withdrawn(&self, group: &GroupId, part: &mut Listing) -> Result<(), StoreError> {
        let is_own_list = apply::requests::find(&self.deps.store, &part.request)?.is_some_and(|(_, row)| {
            row.by.is_none_or(|by| by == self.deps.me()) && (row.is_list() || row.count > 1)
        });
        if !is_own_list || part.items.is_empty() {
            return Ok(());
        }
        let withdrawn = self.deps.audience.withdrawn(group);
        for item in std::mem::take(&mut part.items) {
            if !withdrawn.has_video(&item.video)? {
                part.items.push(item);
            }
        }
        // A list of parts has the title of its video.
        if part.items.is_empty() {
            part.title = None;
        }
        Ok(())
    }
    /// Adds a video to a request and to a group. Returns whether it is new in the group.
    fn add_to_request(
        &self,
        tx: &mut Transaction,
        row: &mut RequestRow,
        item: &Item,
        group: GroupId,
    ) -> Result<bool, StoreError> {
        let id = item.id.as_str().as_bytes();
        let known: Option<VideoRow> = self.deps.store.get_after(tx, &VIDEOS, id)?;
        let Some(mut video) = known else { return Ok(false) };
        let listed = apply::requests::add_video(&self.deps.store, row, &mut video, tx)?;
        let audience = &self.deps.audience;
        // A later check of the list must not undo a user's decision about one of its videos.
        if (listed || !row.by_itself) && audience.placement_of(row)?.is_private(audience) {
            audience.records().mark_private(&item.id, tx)?;
        }
        let introduced = self.introduce(&mut video, item, tx)?;
        let news = self.deps.audience.add(&mut video, group)?;
        if listed || news || introduced {
            tx.put_video(&video);
        }
        Ok(news)
    }

    fn introduce(&self, video: &mut VideoRow, item: &Item, batch: &mut Batch) -> Result<bool, StoreError> {
        introduce(&self.deps.store, video, item.title.as_deref(), item.about().as_ref(), batch)
    }

    /// Whether a group needs no capture of its own. For the household and the node's own public group, a capture in any
    /// group of which this node is a member is enough. For other groups it is not, because their members do not see that capture.
    fn is_captured(&self, batch: &Batch, item: &Item, group: &GroupId) -> Result<bool, StoreError> {
        let row: Option<VideoRow> = self.deps.store.get(&VIDEOS, item.id.as_str().as_bytes())?;
        let Some(video) = row.filter(|row| row.manifest.is_some()) else { return Ok(false) };
        let is_own = [self.deps.feeds.home(), self.deps.audience.local()].contains(group);
        Ok((is_own && !is_only_for_others(&self.deps.catalogue, &video)?)
            || self.deps.catalogue.captures.has_in(&video, group, batch)?)
    }

    /// Whether the video is captured for a group, or was captured by this node, which can then share it.
    fn is_here(&self, batch: &Batch, item: &Item, group: &GroupId) -> Result<bool, StoreError> {
        let own = match self.deps.catalogue.video(&item.id)? {
            Some(video) => !self.deps.catalogue.captures.authored(&video)?.is_empty(),
            None => false,
        };
        Ok(own || self.is_captured(batch, item, group)?)
    }

    /// Whether a request was fulfilled before. A later member or a restore repeats a request,
    /// because a node that is alone publishes no listings. If its video is lost, the copy plan decides: it knows of deletions,
    /// and gives the friends time to respond.
    fn is_replayed(&self, request: &RequestRow, item: &Item, group: &GroupId) -> Result<bool, StoreError> {
        let catalogue = &self.deps.catalogue;
        let Some(video) = catalogue.video(&item.id)? else { return Ok(false) };
        if request.listings != 1 || request.repeated_at.is_some() {
            return Ok(false);
        }
        let is_own = request.by.is_none_or(|by| by == self.deps.me());
        let captures =
            if is_own { catalogue.captures.authored(&video)? } else { catalogue.captures.of(&video)? };
        // A request under a second link is newer than its capture. It asks for a new one only if it follows a deletion.
        let removals = losses::removals(catalogue, &video, group, &self.deps.me())?;
        let takes_older_capture = request.is_inherited && removals.deleted_at.or(removals.lost_at).is_none();
        let fulfils = |capture: &CaptureRow| takes_older_capture || capture.started > request.at;
        Ok(captures.iter().any(|(_, row)| fulfils(row) && (is_own || row.groups.contains(group))))
    }

    /// Makes sure that a video has a capture job. There is only one per video, however often it is requested. A failed
    /// job is retried.
    fn want_capture(
        &self,
        tx: &mut Transaction,
        item: &Item,
        group: &GroupId,
        listing_reason: ListingReason,
    ) -> Result<(), Failure> {
        let key = JobKey::Capture { video: item.id.clone() };
        let now = clock::now();
        let known: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
        // Only a request for this single video captures a lost video again. Lists are checked again automatically.
        let video =
            if listing_reason == ListingReason::Video { self.deps.catalogue.video(&item.id)? } else { None };
        let lost = video.map(|video| self.availability.is_lost(&video)).transpose()? == Some(true);
        let title = item.title.clone().unwrap_or_else(|| item.id.to_string());
        let job = match known.filter(|job| !horahora_ledger::group_mirrors::gives_way(job)) {
            Some(job) if !job.state.ended() => return Ok(()),
            // This becomes a separate capture. The remains of the first one stay.
            _ if lost => JobRow::queued(key, Some(item.id.clone()), item.url.clone(), title, now),
            Some(job) if job.state != State::Done && !listing_reason.retries(&job, now) => return Ok(()),
            // If only another group has the video, it still has to be captured for this one.
            Some(job) if job.state == State::Done && self.is_here(tx, item, group)? => {
                return self.want_renditions(tx, item);
            }
            Some(job) => {
                JobRow { state: State::Queued, code: None, reason: None, attempts: 0, not_before: now, ..job }
            }
            // Another member already captured it, so it can be watched and kept from there.
            None if self.is_captured(tx, item, group)? => return Ok(()),
            None => JobRow::queued(key, Some(item.id.clone()), item.url.clone(), title, now),
        };
        if self.deps.store.get(&VIDEOS, item.id.as_str().as_bytes())?.is_none() {
            let mut video = VideoRow::queued(item.id.clone(), job.title.clone(), item.url.clone(), now);
            self.introduce(&mut video, item, tx)?;
            tx.put_video(&video);
            job.put(tx);
            self.deps.catalogue.notify_pages(&video);
            return Ok(());
        }
        self.queue.put_job(tx, job).map_err(local_io)
    }

    /// Retries failed renditions when somebody requests the video again.
    fn want_renditions(&self, tx: &mut Transaction, item: &Item) -> Result<(), Failure> {
        let video = video_row(&self.deps.store, &item.id)?;
        for key in self.queue.rendition_jobs(&video)? {
            let job: Option<JobRow> = self.deps.store.get(&JOBS, key.text().as_bytes())?;
            if let Some(mut job) = job.filter(|job| job.state.ended() && job.state != State::Done) {
                (job.state, job.code, job.reason, job.attempts) = (State::Queued, None, None, 0);
                self.queue.put_job(tx, job)?;
            }
        }
        Ok(())
    }
}
