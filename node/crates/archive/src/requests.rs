//! Archive requests: the videos and lists that people want archived, and the state of each request.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use horahora_files::{
    folders::{self, ImportedFolder, LaterFiles},
    library::in_place::{self, ImportMode},
};
use horahora_ledger::{
    apply::{
        admission::change_request,
        requests::{
            canonical, default_options, find, insert_request, is_local, is_wider, list_job, options_of, put,
            source, told_options, videos_of,
        },
    },
    approval::Approvals,
    events::{Event, Events},
    feeds::{Feeds, FeedsError, repeats},
    filters::filtered_options,
    groups::Groups,
    listed_files, sole_viewers,
    subscriptions::{Subscription, may_change},
};
use horahora_protocol::{
    Cid, Codec, VideoId,
    approval::{GroupBlock, Step, Subject, Verdict},
    codec,
    entry::{Body, Request},
    filter::{FilteredOptions, Filters},
    group::GroupId,
    request::{Options, RequestChange, RequestStatus},
};
use horahora_sources::{Ingest, LinkInfo, SourceError, check_link, sites::is_share_code, standard_link};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Block, Failure, JobRow, REQUEST_KEYS, REQUESTS, RequestRow, State, VIDEOS, VideoRow, aged_key},
};
use horahora_system::{boxed, clock, read_text, secrets::has_secret, tasks::Tasks};
use thiserror::Error;
use tokio::sync::Mutex;
use url::Url;

use crate::{
    audience::{
        Audience, FileAudience, FileChoice, Placement, RequestGroup, earlier, link_targets, removed_imports,
    },
    jobs::{Deps, Jobs},
};

mod approve;
mod checks;
mod completeness;
mod control;
mod creators;
mod filters;
mod followed;
mod new_videos;
mod retries;
mod updates;
mod view;
mod waiting;

use approve::Approver;
pub use approve::{Filter, ruling};
use checks::CheckPlanner;
pub use checks::Late;
pub use completeness::Completeness;
use control::{Cause, list_again};
pub use creators::uploads_of;
pub use followed::{FollowedSources, SourceChecks, is_known_list};
use updates::Updates;
use view::Views;
pub use view::{Counts, RequestView};
pub use waiting::Queue;

/// Handle to the node's archive requests. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Requests {
    store: Store,
    groups: Groups,
    feeds: Feeds,
    ingest: Ingest,
    jobs: Jobs,
    audience: Audience,
    events: Events,
    approver: Approver,
    /// Held while checking whether a source was requested before, so that it does not get two requests.
    submitting: Arc<Mutex<()>>,
    views: Arc<Views>,
    reuses_counts: bool,
    checks: Arc<CheckPlanner>,
    followed: FollowedSources,
    updates: Updates,
}

/// Whether new videos of a request's source are archived automatically.
fn archives_new(row: &RequestRow) -> bool {
    row.stand == RequestStatus::Active && options_of(row).follow
}

/// The reason why a request was not accepted.
#[derive(Debug, Error)]
pub enum RequestError {
    /// The link can never be archived.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The disk failed, or this node may not write in the group.
    #[error(transparent)]
    Feeds(#[from] FeedsError),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// There is no such request.
    #[error("This node has no request with this ID.")]
    Unknown,
    /// The admins govern the request's group, and another member made the request or subscribed to it.
    #[error("Another member wants this download. In this group, ask an admin to change it.")]
    NotOwn,
    /// A member's rejection would have no effect.
    #[error(
        "This group needs no approvals, so only its admins can reject videos. Ask an admin, or remove your own download."
    )]
    AdminsOnly,
    /// The path cannot be read.
    #[error("{0} is not a folder or file that this node can read. Check the path and its permissions.")]
    Folder(String),
    /// The files of an import cannot stay where they are.
    #[error(
        "Files cannot stay in place in or above the node's data folder, in that of another node, or if the node has a bucket or shares its storage. Choose another folder, or import copies."
    )]
    InPlace,
    /// A text is longer than allowed.
    #[error(
        "The wanted words of a title cannot be longer than 512 bytes. A download can leave out at most 100 words and 100 tags, each of at most 256 bytes. Shorten the filters."
    )]
    TooLong,
    /// A video is to be taken that the request does not list.
    #[error("This download does not list the video {0}. Check the ID, or archive the video's own link.")]
    NotListed(VideoId),
    /// Filters were set for an import.
    #[error("An import cannot have filters. Import only the folders that you want.")]
    FilteredImport,
    /// A verdict names nothing, or too much.
    #[error("Name 1 to 200 videos, creators or tags, and give a reason of at most 1,024 bytes.")]
    Verdict,
    /// The site or yt-dlp failed.
    #[error(transparent)]
    Site(#[from] Failure),
}

impl Requests {
    /// Opens the requests in this database.
    pub fn open(deps: &Deps, jobs: Jobs) -> Result<Self, StoreError> {
        let Deps { store, feeds, ingest, events, audience, .. } = deps.clone();
        earlier::record_grants(&audience)?;
        let approver = Approver::new(deps, jobs.clone());
        let checks = Arc::new(CheckPlanner::new(store.clone(), feeds.clone(), ingest.clone(), jobs.clone()));
        let views = Arc::new(Views::new(deps, jobs.clone(), checks.clone()));
        let followed = FollowedSources::new(store.clone(), checks.clone());
        let submitting = Arc::default();
        let updates = Updates::new(deps, jobs.clone());
        Ok(Self {
            store,
            groups: deps.catalogue.groups().clone(),
            feeds,
            ingest,
            jobs,
            audience,
            events,
            approver,
            submitting,
            views,
            reuses_counts: false,
            checks,
            followed,
            updates,
        })
    }

    /// A handle whose views reuse the last counts of each list. The caller has them counted again in the background.
    #[must_use]
    pub fn with_cached_counts(&self) -> Self {
        Self { reuses_counts: true, ..self.clone() }
    }

    /// The requests that follow a source.
    #[must_use]
    pub fn followed(&self) -> &FollowedSources {
        &self.followed
    }

    /// Access to the source sites.
    #[must_use]
    pub fn ingest(&self) -> &Ingest {
        &self.ingest
    }

    /// Returns information about a link. With `offline`, the node does not contact the site, so some links return fewer
    /// details. Returns `None` while yt-dlp is not installed yet.
    ///
    /// # Errors
    /// If the link can never be archived, or if the site fails.
    #[boxed]
    pub async fn inspect(&self, text: &str, offline: bool) -> Result<Option<LinkInfo>, RequestError> {
        let text = &standard_link(text);
        let url = if offline { check_link(text)? } else { self.ingest.check(text).await? };
        let found = if offline {
            self.ingest.inspect(url.as_str()).await
        } else {
            self.ingest.ask(url.as_str()).await
        };
        Ok(found?)
    }

    /// Adds a request and returns its id. The request is on the disk when this returns. A source that was requested
    /// before keeps its request, and whatever failed in it is retried. `edit_options` turns the current options into the wanted
    /// ones. For a new request, the current options are the defaults.
    ///
    /// # Errors
    /// If the link can never be archived, `edit_options` fails, the options are too long, or the disk fails.
    pub async fn submit<E: From<RequestError>>(
        &self,
        text: &str,
        group: RequestGroup,
        edit_options: impl Fn(FilteredOptions) -> Result<FilteredOptions, E>,
    ) -> Result<Cid, E> {
        let wanted = edit_options(FilteredOptions::new(default_options(), Filters::default()))?;
        if !wanted.is_bounded() {
            return Err(RequestError::TooLong.into());
        }
        let started = clock::now();
        let (id, row) = self.find_or_create(text, group, wanted).await?;
        let known = filtered_options(&row);
        let wanted = edit_options(known.clone())?;
        let (before, options) = (&known.options, &wanted.options);
        // A request that follows its source also serves a member who wants only the present videos.
        let is_served = Options { follow: before.follow, ..options.clone() } == *before
            && wanted.filters == known.filters
            && (before.follow || !options.follow || horahora_sources::of_link(&row.url).is_some());
        let is_left_alone = is_served && !self.may_change(&row);
        if row.stand == RequestStatus::Paused || (wanted != known && !is_left_alone) {
            self.edit(&id, Some(RequestStatus::Active), wanted).await?;
        } else if row.by == Some(self.feeds.me()) && row.at >= started && self.is_shared_list(&row) {
            // Without its options, a new request looks like one that only joins a subscription, which this node may not know yet.
            match self.change(&id, None, None).await {
                Ok(()) | Err(RequestError::NotOwn) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(id)
    }

    /// Whether a request follows a list that other members may follow too. Links of single videos are too many for a second entry.
    fn is_shared_list(&self, row: &RequestRow) -> bool {
        let view = row.group.and_then(|group| self.groups.get(&group));
        let is_search = ["/tag/", "/search"].iter().any(|sign| row.url.contains(sign));
        archives_new(row)
            && (is_search || is_known_list(row))
            && view.is_some_and(|view| view.group.members.len() > 1)
    }

    /// Finds the request for this source in the group, or creates it. Returns the row with the options that the group
    /// knows so far.
    async fn find_or_create(
        &self,
        pasted: &str,
        group: RequestGroup,
        FilteredOptions { options, filters }: FilteredOptions,
    ) -> Result<(Cid, RequestRow), RequestError> {
        let link = standard_link(pasted);
        let text = link.as_str();
        self.ingest.check(text).await?;
        let mut placement = self.audience.place(text, group, self.ingest.may_read_private(text)).await?;
        let _one = self.submitting.lock().await;
        // A link that the group has is no secret there.
        if let Some(default) = placement.default.filter(|_| !has_secret(text))
            && self.stored_request(text, &default)?.is_some()
        {
            placement = self.audience.place(text, RequestGroup::Answered(default), false).await?;
        }
        if is_share_code(text)
            && !matches!(group, RequestGroup::Answered(_))
            && self.stored_request(text, &placement.group)?.is_none()
        {
            placement = self.audience.hold_back(placement).await?;
        }
        let group = placement.group;
        // Older versions store links as they were pasted. Such a request stays in use if its link has led to videos.
        let earlier = self.stored_request(pasted, &group)?.filter(|(_, row)| row.count > 0);
        if let Some((key, row)) = earlier.or(self.stored_request(text, &group)?) {
            self.subscribe(&row).await?;
            let has_new_default =
                placement.default.is_some() && self.audience.placement_of(&row)?.default != placement.default;
            self.audience.remember_again(&row, placement)?;
            control::note_repetition(&self.store, &key)?;
            if row.stand == RequestStatus::Active && has_new_default {
                list_again(&self.store, &self.jobs, &key, Cause::Request)?;
            } else {
                self.retry_or_relist(&key, &row, Cause::Request)?;
            }
            self.store.durable().await?;
            let filters = if row.has_filter_entry { row.filters.clone() } else { Filters::default() };
            return Ok((row.id, RequestRow { filters, ..row }));
        }
        let announced = told_options(options.follow);
        let body = Body::Request(Request { v: 1, url: text.to_owned(), follow: options.follow });
        let groups = [group];
        let mut made = None;
        self.feeds
            .publish(&groups, body, |entry, batch| {
                let Some(entry) = entry else { return };
                // This node may start before the options are published, so its row already contains them.
                let row = insert_request(batch, entry, text, options);
                put(batch, &aged_key(row.at, &row.id.to_bytes()), &RequestRow { filters, ..row.clone() });
                Audience::remember(&row.id, placement, batch);
                made = Some(RequestRow { options: Some(announced), ..row });
            })
            .await?;
        let row = made.ok_or(FeedsError::NotAMember)?;
        let id = row.id;
        self.jobs.wake();
        self.events.emit(Event::Request(id));
        Ok((id, row))
    }

    pub(crate) fn wake_jobs(&self) {
        self.jobs.wake();
    }

    /// Gives a group the subscription of another one, with its options and status. A request for the same link is reused.
    pub(crate) async fn take_over(&self, group: GroupId, taken: &Subscription) -> Result<(), RequestError> {
        let Subscription { url: link, status, options, filters, .. } = taken;
        let wanted = FilteredOptions::new(options.clone(), filters.clone().unwrap_or_default());
        check_link(link)?;
        let one = self.submitting.lock().await;
        let mut id = self.stored_request(link, &group)?.map(|(_, row)| row.id);
        if id.is_none() {
            let body = Body::Request(Request { v: 1, url: link.clone(), follow: true });
            let groups = [group];
            let mut written = Ok(());
            let publish = self.feeds.publish(&groups, body, |entry, tx| {
                let Some(entry) = entry else { return };
                // A paused subscription must not start its listing before the next entry.
                let mut row = insert_request(tx, entry, link, options.clone());
                row.filters = wanted.filters.clone();
                let change =
                    RequestChange { v: 1, request: row.id, stand: *status, options: options.clone() };
                let key = aged_key(row.at, &row.id.to_bytes());
                written = change_request(&self.store, self.approvals(), &key, &mut row, &change, tx);
                id = Some(row.id);
            });
            publish.await?;
            written?;
        }
        drop(one);
        let id = id.ok_or(FeedsError::NotAMember)?;
        self.edit(&id, Some(*status), wanted).await?;
        self.inherit_taken(&id, taken.taken.iter().cloned().collect()).await
    }

    /// The key and the row of the request with exactly this link.
    fn stored_request(
        &self,
        link: &str,
        group: &GroupId,
    ) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
        let Some(url) = source(link) else { return Ok(None) };
        let mut known: Option<Block> = self.store.get(&REQUEST_KEYS, canonical(&url, group).as_bytes())?;
        if known.is_none() && *group == self.feeds.home() {
            // The key that older versions used, before groups shared requests.
            known = self.store.get(&REQUEST_KEYS, url.as_str().as_bytes())?;
        }
        let Some(Block(key)) = known else { return Ok(None) };
        Ok(self.store.get(&REQUESTS, &key)?.map(|row| (key, row)))
    }

    /// Tells the group that this node also wants a request of another member, unless it did so before.
    async fn subscribe(&self, row: &RequestRow) -> Result<(), RequestError> {
        let me = self.feeds.me();
        let Some(group) = row.group.filter(|_| !row.is_wanted_by(&me) && row.by.is_some()) else {
            return Ok(());
        };
        let follow = options_of(row).follow;
        let body = Body::Request(Request { v: 1, url: row.url.clone(), follow });
        self.feeds.publish(&[group], body, |_, _| ()).await?;
        Ok(())
    }

    /// Adds this node to those that want a request of another member.
    ///
    /// # Errors
    /// If the request is unknown, this node may not write in its group, or the disk fails.
    #[boxed]
    pub async fn want_too(&self, id: &Cid) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (_, row) = find(&self.store, id)?.ok_or(RequestError::Unknown)?;
        self.subscribe(&row).await?;
        self.store.durable().await?;
        self.events.emit(Event::Request(*id));
        Ok(())
    }

    /// Records that a user has named the group of a request's new videos, whatever was chosen for them before.
    ///
    /// # Errors
    /// If the disk fails.
    #[boxed]
    pub async fn name_group(&self, row: &RequestRow, group: GroupId) -> Result<(), RequestError> {
        let placement = self.audience.place(&row.url, RequestGroup::Named(group), false).await?;
        self.audience.remember_again(row, placement)?;
        Ok(self.store.durable().await?)
    }

    /// The request with this ID, or the one that has replaced it in its default group.
    fn current(&self, id: &Cid) -> Result<Option<(Vec<u8>, RequestRow)>, StoreError> {
        let Some((key, row)) = find(&self.store, id)? else { return Ok(None) };
        if row.stand == RequestStatus::Removed
            && let Some(group) = self.audience.placement_of(&row)?.default
            && let Some(moved) =
                self.stored_request(&link_targets::resolved(&self.store, &row.url)?, &group)?
        {
            return Ok(Some(moved));
        }
        Ok(Some((key, row)))
    }

    /// Returns one request, or `None` if the id is unknown.
    pub fn get(&self, id: &Cid) -> Result<Option<RequestView>, StoreError> {
        self.current(id)?.map(|(_, row)| self.views.view(&row, self.reuses_counts)).transpose()
    }

    /// Returns videos of a request in the order in which they were found, and the key of the next page.
    ///
    /// # Errors
    /// If the request is unknown, or the database fails.
    pub fn videos(
        &self,
        id: &Cid,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<VideoRow>, Option<Vec<u8>>), RequestError> {
        let (_, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        let page = videos_of(&self.store, &row.id, after, limit)?;
        let next = (page.len() == limit).then(|| page.last().map(|(key, _)| key.clone())).flatten();
        let mut videos = Vec::new();
        for (_, video) in page {
            videos.extend(self.store.get(&VIDEOS, video.as_str().as_bytes())?);
        }
        Ok((videos, next))
    }

    /// Returns requests, newest first, and the key of the next page.
    pub fn page(
        &self,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<RequestView>, Option<Vec<u8>>), StoreError> {
        self.filtered_page(after, limit, &|_| true)
    }

    /// The same without the requests that are not wanted, whose views cost far more than their rows.
    pub fn filtered_page(
        &self,
        after: Option<&[u8]>,
        limit: usize,
        is_wanted: &dyn Fn(&RequestRow) -> bool,
    ) -> Result<(Vec<RequestView>, Option<Vec<u8>>), StoreError> {
        let rows = self.store.scan(&REQUESTS, b"", after, limit)?;
        let next = (rows.len() == limit).then(|| rows.last().map(|(key, _)| key.clone())).flatten();
        let wanted = rows.iter().filter(|(_, row)| row.stand != RequestStatus::Removed && is_wanted(row));
        let views =
            wanted.map(|(_, row)| self.views.view(row, self.reuses_counts)).collect::<Result<_, _>>()?;
        Ok((views, next))
    }

    /// Whether the rules of a request's group let this node change it.
    #[must_use]
    pub fn may_change(&self, row: &RequestRow) -> bool {
        let view = row.group.and_then(|group| self.groups.get(&group));
        view.is_none_or(|view| may_change(&view.group, &self.feeds.me(), row))
    }

    /// Changes the state or the options of a request, and publishes the change in the group.
    ///
    /// # Errors
    /// If the request is unknown, this node may not write in its group, or the disk fails.
    #[boxed]
    pub async fn change(
        &self,
        id: &Cid,
        status: Option<RequestStatus>,
        options: Option<Options>,
    ) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        if !self.may_change(&row) {
            return Err(RequestError::NotOwn);
        }
        let change = RequestChange {
            v: 1,
            request: row.id,
            stand: status.unwrap_or(row.stand),
            options: options.unwrap_or_else(|| options_of(&row)),
        };
        if !change.options.is_bounded() {
            return Err(RequestError::TooLong);
        }
        let group = row.group.unwrap_or_else(|| self.feeds.home());
        let removes_import = is_local(&row.url) && change.stand == RequestStatus::Removed;
        if removes_import {
            self.jobs.leave_to_uploads(id)?;
        }
        let mut written = Ok(());
        let body = Body::RequestChange(change.clone());
        // Imports of local files concern only this node, so nothing is published.
        let announced = if is_local(&row.url) { Vec::new() } else { vec![group] };
        self.feeds
            .publish(&announced, body, |entry, tx| {
                written = (|| {
                    // Read again, because listings of other members may have arrived meanwhile.
                    let mut row: RequestRow = self.store.get(&REQUESTS, &key)?.unwrap_or_else(|| row.clone());
                    let now = entry.map_or_else(clock::now, |entry| entry.at);
                    row.changed = entry.map(|entry| (now, entry.node));
                    change_request(&self.store, self.approvals(), &key, &mut row, &change, tx)
                })();
            })
            .await?;
        written?;
        self.updates.wake();
        let may_be_list = (row.is_list() || row.count == 0) && !is_local(&row.url);
        if may_be_list
            && change.stand != RequestStatus::Removed
            && is_wider(&change.options, &options_of(&row))
        {
            list_again(&self.store, &self.jobs, &key, Cause::WiderOptions)?;
            self.store.durable().await?;
        }
        if removes_import {
            self.updates.finish().await?;
            listed_files::remove_unwanted(&self.store)?;
            horahora_files::places::forget_unlisted(&self.store)?;
            horahora_files::imports::lone_info::set(&self.store, id, &[])?;
            removed_imports::forget(&self.audience, id)?;
            self.ignore_later_files(&row.url).await?;
        }
        self.jobs.wake();
        self.events.emit(Event::Request(change.request));
        Ok(())
    }

    /// Retries everything in a request that ended without success, and reads its whole list again.
    ///
    /// # Errors
    /// If the request is unknown, or the database fails.
    #[boxed]
    pub async fn retry(&self, id: &Cid) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        Ok(self.retry_or_relist(&key, &row, Cause::Retry)?)
    }

    /// Has the effect of adding a request's link again: failed videos are retried, and an idle list is searched for new ones.
    ///
    /// # Errors
    /// If the request is unknown, or the database fails.
    #[boxed]
    pub async fn repeat(&self, id: &Cid) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = self.current(id)?.ok_or(RequestError::Unknown)?;
        Ok(self.retry_or_relist(&key, &row, Cause::Request)?)
    }

    /// Imports a folder of videos, or a single file, into a group's archive. Returns the id of the request. The same
    /// folder keeps its request: new files are added, and failed ones are retried. `watches` is the choice for
    /// [`Requests::watches`].
    ///
    /// # Errors
    /// If the path cannot be read, this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn import(
        &self,
        dir: &Path,
        choice: FileChoice,
        mode: ImportMode,
        watches: Option<bool>,
    ) -> Result<Cid, RequestError> {
        let (dir, FileChoice { audience, is_named }) = self.resolve_import(dir, choice)?;
        let stays_in_place = mode != ImportMode::Copy;
        if stays_in_place && !self.jobs.library().can_use_in_place(&dir).await? {
            return Err(RequestError::InPlace);
        }
        let is_watched = self.watches(&dir, watches)?;
        let folder = ImportedFolder { path: dir, is_in_place: stays_in_place, audience };
        let mut batch = Batch::default();
        let (id, url, placement) = self.plan_import(&folder, &mut batch).await?;
        // A repeated form must not end a narrowing that has not reached all files yet.
        let is_named = is_named || (audience.is_private() && self.is_named_and_open(&id, &folder.path)?);
        folders::note_import(&id, &mut batch);
        {
            let _changing = self.store.changing();
            let later_files = match folders::later_files_in_force(&self.store, &folder.path)? {
                // A default replaces no choice.
                Some(LaterFiles::Imported(known))
                    if is_watched
                        && !is_named
                        && known != FileAudience::Unchosen
                        && !self.audience.admissions().is_unconfirmed(&folder.path, known)? =>
                {
                    LaterFiles::Imported(known)
                }
                _ if is_watched => LaterFiles::Imported(
                    placement.for_files(&self.audience, audience == FileAudience::OnlyMe),
                ),
                Some(LaterFiles::Undecided) if watches.is_none() => LaterFiles::Undecided,
                _ => LaterFiles::Ignored,
            };
            folders::record(&self.store, &folder, is_named.then_some(id), &mut batch)?;
            if audience.group().is_some() {
                folders::confirm_audience(&self.store, &folder.path, &mut batch)?;
            }
            folders::set_later_files(&self.store, &folder.path, later_files, &mut batch)?;
            self.store.write(batch)?;
        }
        if audience == FileAudience::OnlyMe {
            listed_files::limit_to_admins(&self.store, &folder.path)?;
        }
        self.list_folder(id, &folder.path, (&url, placement.group), Some(mode)).await
    }

    /// Whether a user has named the audience of this import, and its listing has not ended.
    fn is_named_and_open(&self, id: &Cid, dir: &Path) -> Result<bool, StoreError> {
        let Some((_, row)) = find(&self.store, id)? else { return Ok(false) };
        let listing: Option<JobRow> = self.jobs.queue().get(&list_job(&row).key)?;
        Ok(!row.by_itself
            && listing.is_some_and(|job| !job.state.ended())
            && folders::is_named_by(&self.store, dir, id)?)
    }

    /// Whether an import makes the node import the later files of its folder. Without a choice, a known folder stays as it is.
    pub fn watches(&self, dir: &Path, choice: Option<bool>) -> Result<bool, StoreError> {
        let by_default =
            matches!(folders::later_files_in_force(&self.store, dir)?, None | Some(LaterFiles::Imported(_)));
        Ok(choice.unwrap_or(by_default) && dir.is_dir() && !self.jobs.library().is_written_by_a_node(dir))
    }

    /// Imports the files of a folder that its scan has allowed. Returns false if its import is paused.
    #[boxed]
    pub async fn import_later_files(&self, folder: ImportedFolder) -> Result<bool, RequestError> {
        let mut batch = Batch::default();
        let (id, url, placement) = self.plan_import(&folder, &mut batch).await?;
        if find(&self.store, &id)?.is_some_and(|(_, row)| row.stand == RequestStatus::Paused) {
            return Ok(false);
        }
        if url.ends_with('/') {
            self.store.write(batch)?;
            self.list_folder(id, &folder.path, (&url, placement.group), None).await?;
        }
        Ok(true)
    }

    /// The ID of the request that imports a folder for its audience.
    #[boxed]
    pub async fn id_of_import(&self, folder: &ImportedFolder) -> Result<Cid, RequestError> {
        Ok(self.plan_import(folder, &mut Batch::default()).await?.0)
    }

    /// Adds the choices of an import to a batch. Returns the ID and the address of its request.
    async fn plan_import(
        &self,
        folder: &ImportedFolder,
        batch: &mut Batch,
    ) -> Result<(Cid, String, Placement), RequestError> {
        let ImportedFolder { path: dir, is_in_place, audience } = folder;
        let placement = self.audience.place_files(self.audience.group_of(*audience)).await?;
        let only_me = *audience == FileAudience::OnlyMe;
        let url = if dir.is_dir() { Url::from_directory_path(dir) } else { Url::from_file_path(dir) };
        let url = url.map_err(|()| unreadable_path(dir))?.to_string();
        let kind = if only_me { "import for admins" } else { "import" };
        let id = Cid::of(Codec::DagCbor, &codec::encode(&(kind, &url, placement.group)));
        if only_me {
            sole_viewers::add_import(&id, batch);
        }
        in_place::set_import(&id, is_in_place.then_some(dir.as_path()), batch);
        Audience::remember(&id, placement, batch);
        Ok((id, url, placement))
    }

    /// Ends the import of later files for a removed import, unless they belong to its folder's import for another audience.
    async fn ignore_later_files(&self, url: &str) -> Result<(), StoreError> {
        let Some(dir) = Url::parse(url).ok().and_then(|url| url.to_file_path().ok()) else { return Ok(()) };
        let dir = dir.components().as_path();
        if let Some(LaterFiles::Imported(audience)) = folders::later_files(&self.store, dir)? {
            // A private import of a folder around it may have narrowed the audience since.
            let audience =
                self.audience.admissions().at_path(dir, FileChoice { audience, is_named: false })?.audience;
            let folder = ImportedFolder { path: dir.to_owned(), is_in_place: false, audience };
            if let Ok((id, ..)) = self.plan_import(&folder, &mut Batch::default()).await
                && find(&self.store, &id)?.is_some_and(|(_, row)| row.stand != RequestStatus::Removed)
            {
                return Ok(());
            }
        }
        let _changing = self.store.changing();
        let mut batch = Batch::default();
        folders::note_removal(&self.store, dir, &mut batch)?;
        self.store.write(batch)
    }

    /// Starts the listing of an import, and creates its request if there is none. A scan has no `mode`.
    async fn list_folder(
        &self,
        id: Cid,
        dir: &Path,
        (url, group): (&str, GroupId),
        mode: Option<ImportMode>,
    ) -> Result<Cid, RequestError> {
        let is_automatic = mode.is_none();
        // The request was paused or removed, and is wanted again.
        if find(&self.store, &id)?.is_some_and(|(_, row)| row.stand != RequestStatus::Active) {
            self.change(&id, Some(RequestStatus::Active), None).await?;
        }
        let _one = self.submitting.lock().await;
        let note_start = |listings: u32| {
            let listing = (mode == Some(ImportMode::InsteadOfCopies)).then_some(listings);
            if is_automatic { Ok(()) } else { in_place::allow_replacing(&self.store, &id, listing) }
        };
        if let Some((key, row)) = find(&self.store, &id)? {
            let listing: Option<JobRow> = self.jobs.queue().get(&list_job(&row).key)?;
            // A job that runs has walked the folder already, perhaps hours ago. The new one replaces it.
            let has_ended = listing.as_ref().is_none_or(|job| job.state.ended());
            if is_automatic && !has_ended {
                return Ok(id);
            }
            if has_ended || row.by_itself || listing.is_some_and(|job| job.state == State::Running) {
                note_start(row.listings + 1)?;
                let cause = if is_automatic { Cause::Schedule } else { Cause::Request };
                list_again(&self.store, &self.jobs, &key, cause)?;
            } else {
                note_start(row.listings)?;
                control::note_repetition(&self.store, &key)?;
                self.retry_or_relist(&key, &row, Cause::Request)?;
            }
            return Ok(id);
        }
        let (at, me) = (clock::now(), self.feeds.me());
        let mut row = RequestRow::new(id, url, at, group, me, Options::default());
        let name = dir.file_name().map_or_else(|| url.to_owned(), |name| read_text::path(Path::new(name)));
        (row.title, row.list, row.by_itself) = (Some(name), true, is_automatic);
        note_start(row.listings)?;
        let key = aged_key(at, &id.to_bytes());
        let mut batch = Batch::default();
        put(&mut batch, &key, &row);
        batch.put(&REQUEST_KEYS, &id.to_bytes(), &Block(key.clone()));
        list_job(&row).put(&mut batch);
        self.store.write(batch)?;
        self.store.durable().await?;
        self.jobs.wake();
        self.events.emit(Event::Request(id));
        Ok(id)
    }

    /// The audience of the new videos of an import.
    pub fn import_audience(&self, id: &Cid) -> Result<Option<FileAudience>, StoreError> {
        find(&self.store, id)?.map(|(_, row)| self.audience.admissions().of_import(&row)).transpose()
    }

    /// Resolves the path of a local folder or file. A default audience is never wider than the one that the folder has.
    ///
    /// # Errors
    /// If the path does not exist, or the database fails.
    pub fn resolve_import(
        &self,
        dir: &Path,
        choice: FileChoice,
    ) -> Result<(PathBuf, FileChoice), RequestError> {
        let dir = dir.canonicalize().map_err(|_| unreadable_path(dir))?;
        let choice =
            if choice.is_named { choice } else { self.audience.admissions().at_path(&dir, choice)? };
        Ok((dir, choice))
    }

    /// Returns the request for one of these sources in these groups. One that archives new videos comes first.
    pub fn for_any(&self, sources: &[String], groups: &[GroupId]) -> Result<Option<RequestRow>, StoreError> {
        creators::request_for_any(&self.store, sources, groups)
    }

    /// The approval rules and verdicts of the groups.
    #[must_use]
    pub fn approvals(&self) -> &Approvals {
        self.approver.approvals()
    }

    /// Publishes a verdict about videos, creators or tags in a group, and applies it.
    ///
    /// # Errors
    /// If the verdict is too long, this node may not write in the group, or the disk fails.
    #[boxed]
    pub async fn judge(&self, group: GroupId, verdict: Verdict) -> Result<(), RequestError> {
        self.approver.judge(group, verdict).await
    }

    /// Removes any number of videos, creators and tags from a group.
    ///
    /// # Errors
    /// As [`Self::judge`], and if this node is no admin of the group.
    #[boxed]
    pub async fn block(&self, group: GroupId, block: GroupBlock) -> Result<(), RequestError> {
        self.approver.block(group, block).await
    }

    /// Ends the rejections of any number of subjects. A video that its creator or a tag rejects becomes an exception.
    ///
    /// # Errors
    /// As [`Self::block`].
    #[boxed]
    pub async fn unblock(&self, group: GroupId, subjects: &[Subject]) -> Result<(), RequestError> {
        self.approver.unblock(group, subjects).await
    }

    /// Returns the videos of a group that wait for approval.
    pub fn waiting(
        &self,
        group: &GroupId,
        step: Step,
        filter: &Filter,
        limit: usize,
    ) -> Result<Queue, StoreError> {
        self.approver.waiting(group, step, filter, limit)
    }

    /// Returns the followed sources that have stopped working.
    pub fn failing_sources(&self) -> Result<Vec<RequestRow>, StoreError> {
        self.followed.failing()
    }

    /// Progress of a video, from 0 to 1. The download and the first renditions are most of it.
    pub fn video_progress(&self, video: &VideoRow) -> Result<f64, StoreError> {
        self.views.video_progress(video)
    }

    /// Starts the tasks that check followed sources for new videos, and keep approvals and listings current.
    pub fn start(&self, tasks: &Tasks) {
        self.approver.follow_approvals(tasks);
        tasks.keep("repeated-entries", repeats::follow(self.feeds.clone()));
        tasks.keep("request-updates", self.updates.clone().follow());
        let checks = self.checks.clone();
        let followed = self.followed.clone();
        tasks.keep("follow", control::follow(self.store.clone(), self.jobs.clone(), checks, followed));
    }
}

/// The error for a folder or file that cannot be imported.
#[must_use]
pub fn unreadable_path(dir: &Path) -> RequestError {
    RequestError::Folder(dir.display().to_string())
}

/// Whether the list of a request was read once and is followed since.
fn is_followed(row: &RequestRow) -> bool {
    row.next_at.0 > 0 && row.is_list() && archives_new(row)
}
