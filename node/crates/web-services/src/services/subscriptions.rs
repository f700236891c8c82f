//! The list of everything that is followed: a user's creators and searches, joined with the requests that archive new videos.

use std::collections::{BTreeMap, BTreeSet};

use horahora_accounts::{Accounts, Rank};
use horahora_archive::requests::{FollowedSources, Requests, SourceChecks, is_known_list, uploads_of};
use horahora_ledger::{
    apply::requests::videos_of,
    catalogue::{
        Catalogue,
        source_names::{
            creator_of, source_key, {self},
        },
    },
};
use horahora_protocol::{Cid, Codec, NodeId, VideoId, group::GroupId, request::RequestStatus};
use horahora_search::{Directory, Page, Query, Search, Sort, mark_key, number, sort_name};
use horahora_storage::tables::RequestRow;
use horahora_system::{boxed, tasks::spawn_blocking, text::fold};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use crate::{
    error::ApiError,
    queries::search::SearchQuery,
    services::{archiving::without_path, browsing::Browsing, completeness::Completeness},
    state::NodeParts,
};

/// Maximum number of videos that are read for one list or search. Each costs two reads, and a page has many lists.
const MAX_READ: usize = 1_000;
/// Maximum number of entries of all lists together among which the newest videos are searched.
const MAX_LISTED: usize = 5_000;
/// Number of the newest unread links that are compared with the pages of known creators. Each costs a read for each site.
const MAX_UNREAD_LINKS: usize = 200;
/// Length of an ID in characters: short enough to type, and unique among thousands.
const ID_CHARS: usize = 8;

/// A viewer with their account. An admin with a login link or the node's token has none.
#[derive(Debug, Clone, Copy)]
pub struct Subscriber {
    pub viewer: Viewer,
    pub user: Option<NodeId>,
}

/// A followed creator, list or search.
#[derive(Debug, Clone, Default)]
pub struct Subscription {
    pub id: String,
    pub name: String,
    /// Site and ID of the creator.
    pub creator: Option<(String, String)>,
    /// The user's followed searches for it, as query strings.
    pub searches: Vec<String>,
    /// The requests that follow it. Each group can have one.
    pub requests: Vec<RequestRow>,
}

impl Subscription {
    /// The request that archives new videos, or else a paused one.
    #[must_use]
    pub fn request(&self) -> Option<&RequestRow> {
        self.requests.iter().min_by_key(|request| request.stand)
    }

    #[must_use]
    pub fn archives_new(&self) -> bool {
        self.request().is_some_and(|request| request.stand == RequestStatus::Active)
    }

    #[must_use]
    pub fn is_followed(&self) -> bool {
        !self.searches.is_empty() || !self.requests.is_empty()
    }

    /// The query string, if this is a search for more than a creator.
    #[must_use]
    pub fn search(&self) -> Option<&str> {
        self.searches.first().filter(|_| self.creator.is_none()).map(String::as_str)
    }

    /// Whether the name or a link contains a text.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        let text = fold(text.trim());
        let links = self.requests.iter().map(|request| without_path(&request.url));
        links.chain([self.name.clone()]).any(|known| fold(&known).contains(text.as_str()))
    }
}

/// The archived videos of a subscription, as far as the viewer may see them.
#[derive(Debug, Clone, Default)]
pub struct Contents {
    pub videos: u64,
    pub bytes: u64,
    /// Whether there are too many videos to add up, so that the figures are minimums.
    pub is_partial: bool,
    /// Whether these are the videos on a creator's page.
    pub is_of_creator: bool,
    /// Path of a thumbnail.
    pub picture: Option<String>,
}

/// Lists subscriptions and their videos.
#[derive(Debug, Clone)]
pub struct Subscriptions {
    accounts: Accounts,
    catalogue: Catalogue,
    followed: FollowedSources,
    /// Its counts are those of the last pass over the archive.
    counted: Requests,
    search: Search,
    visibility: VisibilityRules,
}

impl Subscriptions {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self {
            accounts: parts.accounts.clone(),
            catalogue: parts.catalogue.clone(),
            followed: parts.requests.followed().clone(),
            counted: parts.requests.with_cached_counts(),
            search: parts.search.clone(),
            visibility: visibility.clone(),
        }
    }

    /// All subscriptions, sorted by name.
    #[boxed]
    pub async fn all(&self, subscriber: Subscriber) -> Result<Vec<Subscription>, ApiError> {
        let (this, directory) = (self.clone(), self.search.directory().await?);
        spawn_blocking(move || this.collect(subscriber, &directory)).await.map_err(ApiError::ours)?
    }

    #[boxed]
    pub async fn get(&self, subscriber: Subscriber, id: &str) -> Result<Option<Subscription>, ApiError> {
        Ok(self.all(subscriber).await?.into_iter().find(|subscription| subscription.id == id))
    }

    /// The searches and requests that follow a creator. The result has no ID and no name.
    pub fn of_creator(&self, subscriber: Subscriber, site: &str, id: &str) -> Result<Subscription, ApiError> {
        let ids = BTreeSet::from([id.to_owned(), self.catalogue.creators.main_id(site, id)?]);
        let mut keys: BTreeSet<String> = self.links(site, id)?.iter().map(|link| source_key(link)).collect();
        let mut searches = Vec::new();
        for id in ids {
            keys.insert(format!("{site}/{id}"));
            if let (Some(user), Some(search)) =
                (&subscriber.user, SearchQuery::of_creator(site, &id).followable())
                && self.accounts.lists.follows(user, &search)?
            {
                searches.push(search);
            }
        }
        let requests = self.visible(subscriber.viewer, self.followed.matching(|key| keys.contains(key))?)?;
        let creator = Some((site.to_owned(), id.to_owned()));
        Ok(Subscription { creator, searches, requests, ..Subscription::default() })
    }

    /// The requests that follow a link, in any of its forms.
    pub fn of_link(&self, viewer: Viewer, link: &str) -> Result<Vec<RequestRow>, ApiError> {
        let wanted = source_key(link);
        self.visible(viewer, self.followed.matching(|key| key == wanted)?)
    }

    /// Links to a creator's uploads on the original site. New requests use the first one.
    pub fn links(&self, site: &str, id: &str) -> Result<Vec<String>, ApiError> {
        let names = self.catalogue.creators.names(site, id)?;
        Ok(uploads_of(site, id, names.iter().filter_map(|row| row.url.as_deref())))
    }

    /// Whether somebody may pause or end the requests: moderators, and the trusted user who made them.
    pub fn may_stop(&self, subscriber: Subscriber, subscription: &Subscription) -> bool {
        let is_own = |request: &RequestRow| {
            let user_requests = &self.accounts.user_requests;
            subscriber
                .user
                .is_some_and(|user| user_requests.has_requested(&user, &request.id).unwrap_or(false))
        };
        let viewer = subscriber.viewer;
        viewer.is(Rank::Moderator) || (viewer.is(Rank::Trusted) && subscription.requests.iter().all(is_own))
    }

    pub fn checks(&self, subscription: &Subscription) -> Result<SourceChecks, ApiError> {
        Ok(subscription
            .request()
            .map(|request| self.followed.checks(request))
            .transpose()?
            .unwrap_or_default())
    }

    /// The numbers of a request. Call [`Counter::totals`](super::totals::Counter::totals) first, which updates them.
    #[boxed]
    pub async fn completeness(&self, request: Option<&RequestRow>) -> Result<Option<Completeness>, ApiError> {
        let (Some(id), counted) = (request.map(|request| request.id), self.counted.clone()) else {
            return Ok(None);
        };
        let view = spawn_blocking(move || counted.get(&id)).await.map_err(ApiError::ours)??;
        Ok(view.and_then(|view| view.completeness).map(Into::into))
    }

    /// The names and requests of a group's subscriptions that visitors may see, the longest lists first.
    pub fn of_group(&self, group: &GroupId) -> Result<Vec<(String, RequestRow)>, ApiError> {
        let mut all = Vec::new();
        for request in self.visible(Viewer::VISITOR, self.followed.lists(0)?)? {
            if request.group == Some(*group) && request.is_list() {
                let title = source_names::of_request(&self.catalogue.store, &request)?;
                all.push((without_path(title.as_deref().unwrap_or(&request.url)), request));
            }
        }
        all.sort_by_key(|(_, request)| std::cmp::Reverse(request.count));
        Ok(all)
    }

    #[boxed]
    pub async fn contents(
        &self,
        browsing: &Browsing,
        subscriber: Subscriber,
        subscription: &Subscription,
    ) -> Result<Contents, ApiError> {
        let this = self.clone();
        let viewer = subscriber.viewer;
        let request = subscription.request().map(|request| request.id);
        let task = if let Some((site, id)) = &subscription.creator {
            let directory = self.search.directory().await?;
            let term = format!("{site}/{id}");
            spawn_blocking(move || match (this.contents_of_creator(viewer, &directory, &term)?, request) {
                // The videos can name their creator by another ID than the link, and the search lags behind.
                (contents, Some(request)) if contents.videos == 0 => {
                    this.contents_of_request(viewer, &request)
                }
                (contents, _) => Ok(contents),
            })
        } else if let Some(request) = request {
            spawn_blocking(move || this.contents_of_request(viewer, &request))
        } else {
            let search = subscription.search().unwrap_or_default();
            let videos = latest_results(browsing, subscriber, search, (Sort::Added, MAX_READ)).await?;
            spawn_blocking(move || this.add_up(viewer, &videos))
        };
        task.await.map_err(ApiError::ours)?
    }

    /// The newest videos of these subscriptions: by publication with [`Sort::Newest`], or else by their arrival.
    #[boxed]
    pub async fn newest_videos(
        &self,
        browsing: &Browsing,
        subscriber: Subscriber,
        subscriptions: &[Subscription],
        (sort, limit): (Sort, usize),
    ) -> Result<Vec<VisibleVideo>, ApiError> {
        let viewer = subscriber.viewer;
        let latest = || Query { sees: viewer.sees(), sort, ..Query::default() };
        let mut ids = BTreeSet::new();
        let mut marks = Vec::new();
        let mut lists = BTreeSet::new();
        for subscription in subscriptions {
            if let Some((site, id)) = &subscription.creator {
                marks.push(mark_key("creator", &format!("{site}/{id}")));
            } else if let Some(search) = subscription.search() {
                ids.extend(latest_results(browsing, subscriber, search, (sort, limit)).await?);
            } else {
                lists.extend(subscription.requests.iter().map(|request| request.id));
            }
        }
        if !marks.is_empty() {
            let query = Query { marks: vec![marks], ..latest() };
            ids.extend(self.search.find(query, Page { skip: 0, limit }).await?.ids);
        }
        // The index does not have the requests of a video, so lists are searched among the latest videos.
        let mut recent = Vec::new();
        if !lists.is_empty() {
            let query = Query { sort: Sort::Added, ..latest() };
            recent = self.search.find(query, Page { skip: 0, limit: MAX_READ }).await?.ids;
        }
        // The newest videos of a list may have arrived long ago, because sites list them first.
        if !lists.is_empty() && sort == Sort::Newest {
            let query = Query { only: Some(self.first_keys(lists.clone()).await?), ..latest() };
            ids.extend(self.search.find(query, Page { skip: 0, limit }).await?.ids);
        }
        let visibility = self.visibility.clone();
        let read = move || -> Result<Vec<VisibleVideo>, ApiError> {
            let mut rows = Vec::new();
            for id in ids.iter().chain(recent.iter().filter(|id| !ids.contains(*id))) {
                let is_wanted = |row: &VisibleVideo| {
                    ids.contains(id) || row.requests.iter().any(|request| lists.contains(request))
                };
                rows.extend(visibility.video(viewer, id)?.filter(is_wanted));
            }
            let age = |row: &VisibleVideo| (row.published_at.filter(|_| sort == Sort::Newest), row.added);
            rows.sort_by(|a, b| age(b).cmp(&age(a)).then_with(|| a.id.cmp(&b.id)));
            rows.truncate(limit);
            Ok(rows)
        };
        spawn_blocking(read).await.map_err(ApiError::ours)?
    }

    /// The search keys of the first videos of each list.
    async fn first_keys(&self, lists: BTreeSet<Cid>) -> Result<Vec<u64>, ApiError> {
        let store = self.catalogue.store.clone();
        let read = move || -> Result<Vec<u64>, ApiError> {
            let mut keys = Vec::new();
            for list in &lists {
                let videos = videos_of(&store, list, None, MAX_LISTED.div_ceil(lists.len()))?;
                keys.extend(videos.iter().map(|(_, video)| number(video.as_str().as_bytes())));
            }
            Ok(keys)
        };
        spawn_blocking(read).await.map_err(ApiError::ours)?
    }

    fn collect(&self, subscriber: Subscriber, directory: &Directory) -> Result<Vec<Subscription>, ApiError> {
        let viewer = subscriber.viewer;
        let visible =
            directory.playable_creators().iter().filter(|entry| entry.visible[viewer.sees() as usize] > 0);
        let visible: BTreeSet<&str> = visible.map(|entry| entry.term.as_str()).collect();
        let sites: BTreeSet<&str> = visible.iter().filter_map(|term| Some(term.split_once('/')?.0)).collect();
        let mut by_key = BTreeMap::<String, Subscription>::new();
        for request in self.visible(viewer, self.followed.lists(MAX_UNREAD_LINKS)?)? {
            let creator = self.creator_of_link(&request.url, &sites)?;
            if creator.is_none() && !is_known_list(&request) {
                continue;
            }
            let key = creator
                .as_ref()
                .map_or_else(|| source_key(&request.url), |(site, id)| format!("{site}/{id}"));
            let title = source_names::of_request(&self.catalogue.store, &request)?;
            let name = without_path(title.as_deref().unwrap_or(&request.url));
            let new = Subscription { name, creator, ..Subscription::default() };
            by_key.entry(key).or_insert(new).requests.push(request);
        }
        let searches = subscriber.user.map(|user| self.accounts.lists.followed(&user)).transpose()?;
        for (search, _) in searches.unwrap_or_default() {
            let query = SearchQuery::read(Some(&search))?;
            let is_only_filter = |(site, id): &(&str, &str)| {
                SearchQuery::of_creator(site, id).followable() == query.followable()
            };
            let (key, name, creator) = if let Some((site, id)) = query.creator().filter(is_only_filter) {
                // The main ID would reveal that this node has videos of the creator.
                let main = self.catalogue.creators.main_id(site, id)?;
                let is_known = viewer.is_insider() || visible.contains(format!("{site}/{main}").as_str());
                let id = if is_known { main } else { id.to_owned() };
                (format!("{site}/{id}"), format!("{site}/{id}"), Some((site.to_owned(), id)))
            } else {
                let name = if query.text.is_empty() { search.clone() } else { query.text.clone() };
                (format!("?{search}"), name, None)
            };
            let new = Subscription { name, creator, ..Subscription::default() };
            by_key.entry(key).or_insert(new).searches.push(search);
        }
        let mut all = Vec::new();
        for (key, mut subscription) in by_key {
            // A name that only hidden videos have must not be revealed by following an ID.
            if let Some((site, id)) = &subscription.creator
                && (viewer.is_insider() || visible.contains(key.as_str()))
                && let Some(name) = self.catalogue.creators.name(site, id)?
            {
                subscription.name = name;
            }
            let hash = Cid::of(Codec::DagCbor, key.as_bytes()).to_string();
            all.push(Subscription { id: hash[hash.len() - ID_CHARS..].to_owned(), ..subscription });
        }
        all.sort_by_cached_key(|subscription| sort_name(&subscription.name));
        Ok(all)
    }

    /// Those of the requests that the viewer may see. This node can change only those of groups that it is a member of.
    fn visible(&self, viewer: Viewer, all: Vec<RequestRow>) -> Result<Vec<RequestRow>, ApiError> {
        let groups = self.catalogue.groups();
        let own = [groups.local(), self.visibility.feeds.home()];
        let mut requests = Vec::new();
        for request in all {
            let takes_part = request.group.is_none_or(|group| {
                own.contains(&group) || groups.get(&group).is_some_and(|view| groups.takes_part(&view))
            });
            if takes_part && self.visibility.shows_request(viewer, &request.id)? {
                requests.push(request);
            }
        }
        Ok(requests)
    }

    /// The creator whose uploads a link lists. On most sites, the link of a creator's page ends with their ID.
    fn creator_of_link(
        &self,
        link: &str,
        sites: &BTreeSet<&str>,
    ) -> Result<Option<(String, String)>, ApiError> {
        let creators = &self.catalogue.creators;
        if let Some((site, id)) = creator_of(link) {
            return Ok(Some((site.to_owned(), creators.main_id(site, &id)?)));
        }
        let key = source_key(link);
        let Some((_, id)) = key.strip_suffix('?').and_then(|path| path.rsplit_once('/')) else {
            return Ok(None);
        };
        for site in sites.iter().copied() {
            if self.links(site, id)?.iter().any(|known| source_key(known) == key) {
                return Ok(Some((site.to_owned(), creators.main_id(site, id)?)));
            }
        }
        Ok(None)
    }

    fn contents_of_creator(
        &self,
        viewer: Viewer,
        directory: &Directory,
        term: &str,
    ) -> Result<Contents, ApiError> {
        let Some(entry) = directory.playable_creators().iter().find(|entry| entry.term == term) else {
            return Ok(Contents::default());
        };
        let sees = viewer.sees() as usize;
        let picture = self.visibility.video(viewer, &entry.video)?.as_ref().and_then(picture);
        let (videos, bytes) = (entry.visible[sees], entry.bytes[sees]);
        Ok(Contents { videos, bytes, is_partial: false, is_of_creator: true, picture })
    }

    fn contents_of_request(&self, viewer: Viewer, request: &Cid) -> Result<Contents, ApiError> {
        let listed = videos_of(&self.catalogue.store, request, None, MAX_READ)?;
        let videos: Vec<_> = listed.into_iter().map(|(_, video)| video).collect();
        self.add_up(viewer, &videos)
    }

    fn add_up(&self, viewer: Viewer, videos: &[VideoId]) -> Result<Contents, ApiError> {
        let mut contents = Contents { is_partial: videos.len() >= MAX_READ, ..Contents::default() };
        for id in videos {
            let Some(video) = self.visibility.video(viewer, id)? else { continue };
            let Some(manifest) = video.manifest else { continue };
            contents.videos += 1;
            contents.bytes += self.catalogue.holdings.get(&manifest)?.complete_bytes();
            if contents.picture.is_none() {
                contents.picture = picture(&video);
            }
        }
        Ok(contents)
    }
}

/// The results of a followed search that were archived last.
async fn latest_results(
    browsing: &Browsing,
    subscriber: Subscriber,
    search: &str,
    (sort, limit): (Sort, usize),
) -> Result<Vec<VideoId>, ApiError> {
    let mut query = SearchQuery::read(Some(search))?;
    (query.sort, query.deleted) = (sort, Some(false));
    match browsing.find(&query, subscriber.viewer, subscriber.user.as_ref(), Page { skip: 0, limit }).await {
        Ok(found) => Ok(found.ids),
        // The group or playlist in its filters may be gone, and the user must still be able to unfollow it.
        Err(error) if error.status.is_client_error() => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

fn picture(video: &VisibleVideo) -> Option<String> {
    video.manifest.filter(|_| video.poster).map(|manifest| format!("/media/{manifest}/poster.jpg"))
}
