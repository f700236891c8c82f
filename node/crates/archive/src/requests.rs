//! Archive requests: the videos and lists that people want archived, and the state of each request.

use std::sync::Arc;

use horahora_ledger::{
    apply::requests::{
        canonical, default_options, find, insert_request, options_of, subscribe, told_options, videos_of,
    },
    approval::Approvals,
    feeds::{Feeds, FeedsError},
};
use horahora_protocol::{
    Cid, VideoId,
    entry::{Body, Request},
    group::GroupId,
    request::{Options, Stand},
};
use horahora_sources::{Ingest, LinkInfo, SourceError, check_link};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Block, Failure, JobKey, REQUEST_KEYS, REQUESTS, RequestRow, State, VIDEOS, VideoRow},
};
use horahora_system::events::Events;
use thiserror::Error;
use tokio::sync::Mutex;

use super::{audience::Audience, jobs::Jobs};

mod approve;
mod checks;
mod control;
mod creators;
mod import;
mod new_videos;
mod view;

pub use approve::{Filter, Queue, ruling};
pub use checks::Late;
pub use creators::uploads_of;

pub use view::{Counts, RequestView};

/// Handle to the node's archive requests. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Requests {
    store: Store,
    feeds: Feeds,
    ingest: Ingest,
    jobs: Jobs,
    live: Events,
    approvals: Approvals,
    /// Held while checking whether a source was requested before, so that it does not get two requests.
    submitting: Arc<Mutex<()>>,
    /// Recent views of long requests, which take a while to build.
    counted: Arc<view::Counted>,
    /// Schedule for checking followed sources for new videos.
    checks: Arc<checks::Plan>,
}

/// Videos of a request per database read.
const PAGE: usize = 1_000;

/// Whether new videos of a request's source are archived automatically.
fn archives_new(row: &RequestRow) -> bool {
    row.stand == Stand::Active && options_of(row).follow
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
    /// The path cannot be read.
    #[error("{0} is not a folder or file that this node can read. Check the path and its permissions.")]
    Folder(String),
    /// A text is longer than allowed.
    #[error("A title filter cannot be longer than 512 bytes. Shorten it.")]
    TooLong,
    /// A verdict names nothing, or too much.
    #[error("Name 1 to 200 videos, creators or tags, and give a reason of at most 1,024 bytes.")]
    Verdict,
    /// The site or yt-dlp failed.
    #[error(transparent)]
    Site(#[from] Failure),
}

impl Requests {
    /// Opens the requests in this database.
    ///
    /// # Errors
    /// If the database fails.
    pub fn open(
        store: Store,
        feeds: Feeds,
        ingest: Ingest,
        jobs: Jobs,
        live: Events,
    ) -> Result<Self, StoreError> {
        let approvals = jobs.approvals();
        let (submitting, counted, checks) = (Arc::default(), Arc::default(), Arc::default());
        Ok(Self { store, feeds, ingest, jobs, live, approvals, submitting, counted, checks })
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
    pub async fn inspect(&self, text: &str, offline: bool) -> Result<Option<LinkInfo>, RequestError> {
        let url = if offline { check_link(text)? } else { self.ingest.check(text).await? };
        let found = if offline {
            self.ingest.inspect(url.as_str()).await
        } else {
            self.ingest.ask(url.as_str()).await
        };
        Ok(found?)
    }

    /// Adds a request and returns its id. The request is on the disk when this returns. A source that was requested
    /// before keeps its request, and whatever failed in it is retried. `wish` turns the current options into the wanted
    /// ones. For a new request, the current options are the defaults.
    ///
    /// # Errors
    /// If the link can never be archived, `wish` fails, the options are too long, or the disk fails.
    pub async fn submit<E: From<RequestError>>(
        &self,
        text: &str,
        group: Option<GroupId>,
        wish: impl Fn(Options) -> Result<Options, E>,
    ) -> Result<Cid, E> {
        let options = wish(default_options())?;
        if !options.is_bounded() {
            return Err(RequestError::TooLong.into());
        }
        let (id, row) = self.find_or_create(text, group, options).await?;
        let before = options_of(&row);
        let options = wish(before.clone())?;
        if row.stand == Stand::Paused || options != before {
            self.change(&id, Some(Stand::Active), Some(options)).await?;
        }
        Ok(id)
    }

    /// Finds the request for this source in the group, or creates it. Returns the row with the options that the group
    /// knows so far.
    async fn find_or_create(
        &self,
        text: &str,
        group: Option<GroupId>,
        options: Options,
    ) -> Result<(Cid, RequestRow), RequestError> {
        let mut url = self.ingest.check(text).await?;
        url.set_fragment(None);
        let placement = self.jobs.audience().place(text, group).await?;
        let (group, _one) = (placement.group, self.submitting.lock().await);
        let canonical = canonical(&url, &group);
        let mut known: Option<Block> = self.store.get(&REQUEST_KEYS, canonical.as_bytes())?;
        if known.is_none() && group == self.feeds.home() {
            // The key that older versions used, before groups shared requests.
            known = self.store.get(&REQUEST_KEYS, url.as_str().as_bytes())?;
        }
        if let Some(Block(key)) = known
            && let Some(row) = self.store.get(&REQUESTS, &key)?
        {
            self.subscribe(&key, &row).await?;
            let mut batch = Batch::default();
            Audience::remember(&row.id, placement, &mut batch);
            self.store.write(batch)?;
            let known = row.clone();
            self.retry_or_relist(&key, row)?;
            self.store.durable().await?;
            return Ok((known.id, known));
        }
        let told = told_options(options.follow);
        let body = Body::Request(Request { v: 1, url: text.trim().to_owned(), follow: options.follow });
        let groups = [group];
        let mut made = None;
        self.feeds
            .publish(&groups, body, |entry, batch| {
                let Some(entry) = entry else { return };
                // This node may start before the options are published, so its row already contains them.
                let row = insert_request(batch, entry, (text, &url), options);
                Audience::remember(&row.id, placement, batch);
                made = Some(RequestRow { options: Some(told), ..row });
            })
            .await?;
        let row = made.ok_or(FeedsError::NotAMember)?;
        let id = row.id;
        self.jobs.wake();
        self.live.tell("request", serde_json::json!({ "id": id.to_string() }));
        Ok((id, row))
    }

    /// Tells the group that this node also wants a request of another member, unless it did so before.
    async fn subscribe(&self, key: &[u8], row: &RequestRow) -> Result<(), RequestError> {
        let me = self.feeds.node();
        let Some(group) = row.group.filter(|_| !row.is_wanted_by(&me) && row.by.is_some()) else {
            return Ok(());
        };
        let follow = options_of(row).follow;
        let body = Body::Request(Request { v: 1, url: row.url.clone(), follow });
        let (groups, mut written) = ([group], Ok(()));
        let publish = self.feeds.publish(&groups, body, |entry, batch| {
            let Some(entry) = entry else { return };
            written = subscribe(&self.store, key, (&entry.block().0, entry.node), batch);
        });
        publish.await?;
        Ok(written?)
    }

    /// Adds this node to those that want a request of another member.
    ///
    /// # Errors
    /// If the request is unknown, this node may not write in its group, or the disk fails.
    pub async fn want_too(&self, id: &Cid) -> Result<(), RequestError> {
        let _one = self.submitting.lock().await;
        let (key, row) = find(&self.store, id)?.ok_or(RequestError::Unknown)?;
        self.subscribe(&key, &row).await?;
        self.store.durable().await?;
        self.live.tell("request", serde_json::json!({ "id": id.to_string() }));
        Ok(())
    }

    fn retry_or_relist(&self, key: &[u8], row: RequestRow) -> Result<(), StoreError> {
        if row.stand == Stand::Paused {
            return Ok(());
        }
        let view = self.view(&row)?;
        if view.state == State::Waiting {
            self.jobs.retry(&JobKey::List { request: row.id, n: row.listings - 1 })?;
            let mut after: Option<Vec<u8>> = None;
            loop {
                let page = videos_of(&self.store, &row.id, after.as_deref(), PAGE)?;
                let Some((last, _)) = page.last() else { break };
                after = Some(last.clone());
                for (_, video) in page {
                    self.jobs.retry(&JobKey::Capture { video })?;
                }
            }
        } else if view.state.ended()
            && (view.state != State::Done
                || view.counts.failed > 0
                || row.is_list()
                || self.jobs.lost_any(&self.first_videos(&row.id)?)?)
        {
            self.list_again(key, false)?;
        }
        Ok(())
    }

    fn first_videos(&self, id: &Cid) -> Result<Vec<VideoId>, StoreError> {
        Ok(videos_of(&self.store, id, None, PAGE)?.into_iter().map(|(_, video)| video).collect())
    }

    /// Returns one request, or `None` if the id is unknown.
    ///
    /// # Errors
    /// If the database fails.
    pub fn get(&self, id: &Cid) -> Result<Option<RequestView>, StoreError> {
        find(&self.store, id)?.map(|(_, row)| self.view(&row)).transpose()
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
        let (_, row) = find(&self.store, id)?.ok_or(RequestError::Unknown)?;
        let page = videos_of(&self.store, &row.id, after, limit)?;
        let next = (page.len() == limit).then(|| page.last().map(|(key, _)| key.clone())).flatten();
        let mut videos = Vec::new();
        for (_, video) in page {
            videos.extend(self.store.get(&VIDEOS, video.as_str().as_bytes())?);
        }
        Ok((videos, next))
    }

    /// Returns requests, newest first, and the key of the next page.
    ///
    /// # Errors
    /// If the database fails.
    pub fn page(
        &self,
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<(Vec<RequestView>, Option<Vec<u8>>), StoreError> {
        let rows = self.store.scan(&REQUESTS, b"", after, limit)?;
        let next = (rows.len() == limit).then(|| rows.last().map(|(key, _)| key.clone())).flatten();
        let wanted = rows.iter().filter(|(_, row)| row.stand != Stand::Removed);
        let views = wanted.map(|(_, row)| self.view(row)).collect::<Result<_, _>>()?;
        Ok((views, next))
    }
}
