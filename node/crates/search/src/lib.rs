//! Full-text search for videos. The index contains only data from the database, so it can be rebuilt at any time.
//!
//! It covers all videos that can be watched, with their titles, tags, creators and texts.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    ops::Range,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use horahora_ledger::{
    catalogue::{Catalogue, site_counts},
    events::{Event, Events},
    group_mirrors,
    groups::Visibility,
    keeping, listed_files, public_groups, sole_viewers, source_rules,
};
use horahora_protocol::{NodeId, VideoId, step_limit::StepLimit};
use horahora_storage::{
    db::{Store, StoreError},
    tables::{SUMMARIES, TALLIES, Tally, VIDEOS, VideoRow, summary_key},
};
use horahora_system::{
    boxed, clock,
    disk::entries,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use serde::Serialize;
use tantivy::TantivyError;
use thiserror::Error;

mod aliases;
mod any_of;
mod change_log;
mod clauses;
mod counts;
mod directory;
mod earlier_titles;
mod english;
mod expansion;
mod files;
mod folders;
mod index;
mod keywords;
mod letters;
mod limits;
mod links;
mod listed;
mod matches;
mod names;
mod order;
mod pace;
mod positions;
pub mod query;
mod ranking;
mod related;
mod repair;
mod schema;
mod sentences;
mod shown;
mod sorting;
mod spelling;
mod suggestions;
mod text_files;
mod tokens;
mod top;
mod years;

pub use aliases::NameKind;
use aliases::{Aliases, statements::Statements};
pub use change_log::{ChangeLog, Cursor, Listed, Listing};
pub use directory::{Directory, Entry};
pub use expansion::Expansion;
use folders::Folders;
pub use folders::folder_key;
use index::SearchIndex;
use keywords::Keyword;
use limits::Limits;
pub use links::Linked;
pub use listed::ListedFiles;
pub use matches::Match;
pub use names::sort_name;
pub use order::Order;
use query::{In, Part};
pub use repair::Repair;
use repair::{Repairs, without_panic};
pub use sentences::{Passage, TextKind};
pub use shown::{Shown, ShownCreator};
pub use suggestions::Suggestion;
pub use text_files::TextScope;
use text_files::{ALL_LINES, Stamp, TextFiles};

/// First delay before a failed write is retried. It doubles each time, up to the maximum.
const FIRST_RETRY_MS: u64 = 5_000;
const MAX_RETRY_MS: u64 = 3_600_000;
/// Maximum number of documents per write. Between two writes, searches can already find the first ones.
const BATCH: StepLimit = StepLimit::new("indexed videos", 5_000, 2..=8);
/// Maximum size of the texts per write, because they wait in memory.
const BATCH_TEXT_BYTES: usize = 4_000_000;
/// Larger pages are for exports, which need no sentences.
const MAX_SHOWN_RESULTS: usize = 200;
/// Version of the index format. Each version has its own folder and is built from the database.
/// An update of the stemmer or of the lists of characters changes tokens, and so needs a new version.
const FORMAT: &str = "11";

/// An error of the search.
#[derive(Debug, Error)]
pub enum SearchError {
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The index failed.
    #[error("error in the search index: {0}")]
    Index(#[from] TantivyError),
    /// The search thread crashed.
    #[error("the search crashed")]
    Died,
    /// The index lacks videos, and cannot be written.
    #[error("the search index is incomplete, and could not be written: {0}")]
    Incomplete(String),
}

/// A search with its filters.
#[derive(Debug, Clone)]
pub struct Query {
    /// Keywords and other parts of the text that the user entered.
    pub parts: Vec<Part>,
    /// Whether keywords also match descriptions, subtitles, danmaku and comments.
    pub texts: bool,
    /// Only videos from one of these sites. Empty for all sites.
    pub sites: Vec<String>,
    /// Only videos by this creator: the site, and the creator's ID there.
    pub creator: Option<(String, String)>,
    /// Only videos of the group with this ID.
    pub group: Option<String>,
    /// Only the videos that `group` has from a mirror, or only its others.
    pub mirrored: Option<bool>,
    /// Only videos of this length.
    pub length: Option<Length>,
    /// Only videos published from the first time until before the second one, in ms since 1970.
    pub published: (Option<u64>, Option<u64>),
    /// Only videos published in one of these years (UTC). Empty for all.
    pub years: Vec<i16>,
    /// Only videos that are no longer on the original site.
    pub gone: bool,
    /// Whether to include videos that were deleted on this node.
    pub deleted: Deleted,
    /// Whether to include the files that wait for their import.
    pub listed: ListedFiles,
    /// The narrowest visibility to include.
    pub sees: Visibility,
    /// The user whose "only me" videos are included.
    pub user: Option<NodeId>,
    /// Whether to exclude videos that are hidden or wait for approval.
    pub shown: bool,
    /// Only videos that have one of the tags or creators in each of these lists, by [`mark_key`].
    pub marks: Vec<Vec<u64>>,
    /// Only videos with a [`sort_name`] from the first one until before the second one.
    pub names: (Option<String>, Option<String>),
    /// Only videos with these keys.
    pub only: Option<Vec<u64>>,
    /// No videos with these keys.
    pub except: Vec<u64>,
    /// Order of the results.
    pub sort: Sort,
    /// Whether to count the results only in total, which is faster.
    pub only_total: bool,
    /// The aliases of the names in this search. The search fills them in.
    pub expansion: Expansion,
}

impl Default for Query {
    /// A visitor's search for all videos.
    fn default() -> Self {
        Self {
            parts: Vec::new(),
            texts: false,
            sites: Vec::new(),
            creator: None,
            group: None,
            mirrored: None,
            length: None,
            published: (None, None),
            years: Vec::new(),
            gone: false,
            deleted: Deleted::default(),
            listed: ListedFiles::default(),
            sees: Visibility::Public,
            user: None,
            shown: false,
            marks: Vec::new(),
            names: (None, None),
            only: None,
            except: Vec::new(),
            sort: Sort::default(),
            only_total: false,
            expansion: Expansion::default(),
        }
    }
}

impl Query {
    fn keywords(&self) -> Vec<Keyword> {
        let parts = self.parts.iter().filter(|part| part.is_keyword());
        Keyword::all(&parts.map(|part| part.text.as_str()).collect::<Vec<_>>())
    }
}

/// The place of deleted videos in the results. They cannot be played, but their titles stay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Deleted {
    /// Left out.
    #[default]
    Excluded,
    /// Among the others.
    Included,
    /// The only results.
    Only,
}

/// Order of search results.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Sort {
    /// Best match first. Without keywords, newest in the archive first.
    #[default]
    Relevance,
    /// Newest in the archive first.
    Added,
    /// Latest publication date first.
    Newest,
    /// Earliest publication date first.
    Oldest,
    /// Longest first.
    Longest,
    /// Shortest first.
    Shortest,
    /// Most views on all nodes first.
    Views,
    /// Most views on this node first.
    ViewsHere,
    /// Most views on the original site first.
    SiteViews,
    /// Best rating first.
    Rating,
    /// Oldest in the archive first.
    Earliest,
    /// By title.
    Name,
    /// By title, last one first.
    NameBackwards,
    /// In a random order that stays the same.
    Random,
}

impl Sort {
    /// The orders that people can choose, with their names.
    pub const ALL: [(&'static str, Self); 11] = [
        ("relevance", Self::Relevance),
        ("added", Self::Added),
        ("newest", Self::Newest),
        ("oldest", Self::Oldest),
        ("longest", Self::Longest),
        ("shortest", Self::Shortest),
        ("views", Self::Views),
        ("views-here", Self::ViewsHere),
        ("rating", Self::Rating),
        ("site-views", Self::SiteViews),
        ("title", Self::Name),
    ];
}

/// Length of a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Length {
    /// Less than 4 minutes.
    Short,
    /// 4 to 20 minutes.
    Middle,
    /// 20 minutes or more.
    Long,
}

impl Length {
    /// All lengths with their names.
    pub const ALL: [(&'static str, Self); 3] =
        [("short", Self::Short), ("middle", Self::Middle), ("long", Self::Long)];

    /// Whether a video of this duration has this length.
    #[must_use]
    pub fn includes(self, duration_ms: u64) -> bool {
        let (from, until) = self.bounds_ms();
        from.is_none_or(|from| from <= duration_ms) && until.is_none_or(|until| duration_ms < until)
    }

    fn bounds_ms(self) -> (Option<u64>, Option<u64>) {
        const FOUR: u64 = 4 * 60_000;
        const TWENTY: u64 = 20 * 60_000;
        match self {
            Self::Short => (None, Some(FOUR)),
            Self::Middle => (Some(FOUR), Some(TWENTY)),
            Self::Long => (Some(TWENTY), None),
        }
    }

    fn of(ms: u64) -> Self {
        let fits = |length: &Self| length.bounds_ms().1.is_none_or(|end| ms < end);
        [Self::Short, Self::Middle].into_iter().find(fits).unwrap_or(Self::Long)
    }
}

/// A page of search results.
#[derive(Debug, Clone, Copy, Default)]
pub struct Page {
    /// Number of results before the page.
    pub skip: usize,
    /// Maximum number of results on the page. At least one.
    pub limit: usize,
}

/// Search results.
#[derive(Debug, Clone, Default)]
pub struct SearchResults {
    /// The videos on the page, in order.
    pub ids: Vec<VideoId>,
    /// Number of all results.
    pub total: u64,
    /// Number of results by site.
    pub sites: BTreeMap<String, u64>,
    /// Number of results by [`Length`].
    pub lengths: [u64; Length::ALL.len()],
    /// The best sentence of each video on the page that has keywords in its texts.
    pub matches: BTreeMap<VideoId, Match>,
}

/// The indexed data of a video.
#[derive(Debug, Serialize)]
struct Document {
    id: VideoId,
    title: String,
    earlier_titles: BTreeSet<String>,
    creator: String,
    creator_id: Option<String>,
    tags: Vec<String>,
    #[serde(skip_serializing_if = "Folders::is_empty")]
    folders: Folders,
    published: Option<u64>,
    added: u64,
    duration_ms: u64,
    visibility: Visibility,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    owners: Vec<NodeId>,
    shown: bool,
    /// Whether it is a file that waits for its import.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    listed: bool,
    deleted: bool,
    gone: bool,
    views: u64,
    site_views: u64,
    here: u64,
    rating: u64,
    groups: Vec<String>,
    /// The groups that have the video only because of a mirror.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    mirrors: Vec<String>,
    bytes: u64,
    texts: Option<Stamp>,
    /// The texts, from [`sentences::for_index`]. They are read only if the document is written.
    #[serde(skip)]
    sentences: String,
    /// The mark of the original files.
    files: Option<u64>,
    /// The marks of the IDs in the description, which is read with the texts.
    #[serde(skip)]
    mentions: BTreeSet<u64>,
}

/// The key of a video with its new document, or with none if the video leaves the index.
type Change = (u64, Option<Document>);

impl Document {
    /// A hash of the content, which shows whether the document changed.
    fn fingerprint(&self) -> u64 {
        number(&serde_ipld_dagcbor::to_vec(self).expect("a document has a DAG-CBOR form"))
    }
}

/// Handle to the search. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Search {
    store: Store,
    catalogue: Catalogue,
    index: SearchIndex,
    texts: Arc<TextFiles>,
    /// Fingerprints of the indexed documents by key.
    fingerprints: Arc<Mutex<BTreeMap<u64, u64>>>,
    /// Number of indexed videos.
    count: Arc<AtomicU64>,
    directory: Arc<directory::Kept>,
    change_log: ChangeLog,
    /// The error of the latest write, if it failed.
    failure: Arc<Mutex<Option<String>>>,
    events: Events,
    limits: Arc<Limits>,
    pace: Arc<pace::Pace>,
    repairs: Arc<Repairs>,
    statements: Arc<Statements>,
}

impl Search {
    /// Opens the index below `dir`. An unreadable index is rebuilt.
    pub fn open(store: Store, catalogue: Catalogue, events: Events, dir: &Path) -> Result<Self, SearchError> {
        let form = dir.join(FORMAT);
        let open = || -> Result<_, SearchError> {
            let index = SearchIndex::open(&form)?;
            Ok((index.fingerprints()?, index.videos()?, index))
        };
        let repairs = Arc::<Repairs>::default();
        let (fingerprints, count, index) = without_panic(open).or_else(|error| {
            tracing::warn!("could not open the search index; rebuilding it: {error}");
            clear(&form).map_err(TantivyError::from)?;
            repairs.begin();
            open()
        })?;
        for old in entries(dir).filter(|old| *old != form) {
            clear(&old).map_err(TantivyError::from)?;
        }
        let began_empty = fingerprints.is_empty() && !store.keys(&VIDEOS, None, 1)?.is_empty();
        repairs.began_empty.store(began_empty, Ordering::SeqCst);
        let count = Arc::new(AtomicU64::new(count));
        store.changed_videos().follow();
        let (fingerprints, directory) = (Arc::new(Mutex::new(fingerprints)), Arc::default());
        let change_log = ChangeLog::open(store.clone())?;
        Ok(Self {
            statements: Arc::new(Statements::new(&store, &catalogue)),
            store,
            catalogue,
            index,
            texts: Arc::new(TextFiles::open(&form.join("texts"))),
            fingerprints,
            count,
            directory,
            change_log,
            failure: Arc::default(),
            events,
            limits: Arc::default(),
            pace: Arc::default(),
            repairs,
        })
    }

    /// The changes of all videos. A change appears there when searches find it.
    #[must_use]
    pub fn change_log(&self) -> &ChangeLog {
        &self.change_log
    }

    /// Starts updating the index. Changes from before the start are included.
    pub fn start(&self, tasks: &Tasks) {
        tasks.keep("corrections", Arc::clone(&self.statements).follow());
        let search = self.clone();
        tasks.keep("search", async move {
            // Some damage causes wrong results instead of errors.
            let checking = search.clone();
            let _ = spawn_blocking(move || checking.check()).await;
            search.keep_current().await;
        });
    }

    /// The reason why the index is not up to date, if it could not be written.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Searches for videos.
    #[boxed]
    pub async fn find(&self, query: Query, page: Page) -> Result<SearchResults, SearchError> {
        self.pace.hurry().await;
        // Other pages list videos without keywords, and must not wait behind searches.
        let is_listing = query.parts.iter().all(|part| matches!(part.field, In::Tag | In::Site));
        let work = move |search: &Self| search.results(query.clone(), page);
        if is_listing { self.clone().run_blocking(work).await } else { self.run_limited(work).await }
    }

    /// The text of a search with its misspelt keywords corrected. None if there is nothing to correct, or the node is busy.
    #[boxed]
    pub async fn correct(&self, query: Query) -> Result<Option<String>, SearchError> {
        let Some(_permit) = self.limits.correction() else { return Ok(None) };
        self.run_limited(move |search| spelling::correct(search, &query)).await
    }

    /// Creators, tags and videos for an unfinished search. Hidden videos contribute nothing.
    #[boxed]
    pub async fn suggest(&self, text: String, sees: Visibility) -> Result<Vec<Suggestion>, SearchError> {
        self.pace.hurry().await;
        self.run_limited(move |search| suggestions::of(search, &text, sees)).await
    }

    /// Replaces the texts of a video. `source` is a fingerprint of their origin. Blocks; the index follows in the background.
    pub fn set_texts(
        &self,
        video: &VideoId,
        source: u64,
        scope: TextScope,
        passages: Vec<Passage>,
    ) -> Result<(), SearchError> {
        let sentences = sentences::of(passages);
        self.texts.write(key_of(video), source, scope, &sentences).map_err(TantivyError::from)?;
        self.store.changed_videos().put_back([video.as_str().as_bytes().to_vec()].into());
        Ok(())
    }

    /// The fingerprint that was stored with the texts of a video. None if the texts must be read. Blocks.
    #[must_use]
    pub fn texts_source(&self, video: &VideoId) -> Option<u64> {
        Some(self.texts_of(&self.catalogue.video(video).ok()??).ok()??.source)
    }

    /// The stored sentences of the shown capture of a video. Blocks.
    #[must_use]
    pub fn stored_texts(&self, video: &VideoId) -> Vec<Passage> {
        let stamp = self.catalogue.video(video).ok().flatten().and_then(|row| self.texts_of(&row).ok()?);
        stamp.and_then(|stamp| self.texts.read(key_of(video), stamp, ALL_LINES)).unwrap_or_default()
    }

    /// Finds a video by the first eight bytes of the BLAKE3 hash of its ID.
    #[boxed]
    pub async fn by_key(&self, key: u64) -> Result<Option<VideoId>, SearchError> {
        self.pace.hurry().await;
        self.clone().run_blocking(move |search| Ok(search.index.by_key(key)?)).await
    }

    /// Finds related videos by tags and creator. Rare tags have more influence.
    #[boxed]
    pub async fn related(
        &self,
        video: &VideoRow,
        sees: Visibility,
        limit: usize,
    ) -> Result<Vec<VideoId>, SearchError> {
        let creator = video.creator_id.as_ref().map(|id| (video.id.site().to_owned(), id.clone()));
        let (id, tags) = (video.id.clone(), video.tags.clone());
        let near = move |search: &Self| Ok(search.index.near(&tags, creator.as_ref(), sees, limit + 1)?);
        let mut found = self.clone().run_blocking(near).await?;
        found.retain(|other| *other != id);
        found.truncate(limit);
        Ok(found)
    }

    /// Finds the videos with the same files, and those that have one of `words` in their title or description. `audience` is a
    /// search for all videos of the viewer.
    #[boxed]
    pub async fn linked(
        &self,
        video: &VideoRow,
        words: Vec<String>,
        audience: Query,
        limit: usize,
    ) -> Result<Linked, SearchError> {
        let video = video.clone();
        self.clone().run_blocking(move |search| links::of(search, &video, &words, (&audience, limit))).await
    }

    /// The title, tags and creator of a video after the corrections of its groups. No rule may read them.
    #[must_use]
    pub fn shown(&self, video: &VideoRow) -> Shown {
        let tags = self.shown_tags(video, &video.tags);
        Shown { title: self.shown_title(video), tags, creator: self.shown_creator(video) }
    }

    /// The corrected title, or else that of the site.
    #[must_use]
    pub fn shown_title(&self, video: &VideoRow) -> String {
        shown::corrected_title(self, video).ok().flatten().unwrap_or_else(|| video.title.clone())
    }

    /// The account that stands for the creator of a video.
    #[must_use]
    pub fn shown_creator(&self, video: &VideoRow) -> Option<ShownCreator> {
        shown::creator(self, video)
    }

    /// These tags of a video, with one spelling for equal ones.
    #[must_use]
    pub fn shown_tags(&self, video: &VideoRow, tags: &[String]) -> Vec<String> {
        shown::tags(self, video, tags)
    }

    /// The other terms that are the same as this one for a viewer, each with its name.
    #[must_use]
    pub fn equal_names(&self, kind: NameKind, term: &str, sees: Visibility) -> Vec<(String, String)> {
        expansion::equal_names(self, kind, term, sees)
    }

    /// The terms that are the same as a tag or creator with this text in its name. Some may be those of hidden videos.
    #[must_use]
    pub fn equal_terms(&self, kind: NameKind, text: &str, sees: Visibility) -> BTreeSet<String> {
        expansion::terms_named(self, kind, text, sees)
    }

    fn aliases(&self) -> Arc<Aliases> {
        self.statements.current()
    }

    /// The number of videos that can be watched: those that a viewer with this access sees.
    pub fn total(&self, sees: Visibility) -> Result<u64, SearchError> {
        Ok(if sees == Visibility::Owner {
            self.count.load(Ordering::Relaxed)
        } else {
            self.guarded(|search| Ok(search.index.visible(sees)?))?
        })
    }

    /// The number of results of a search.
    pub fn count(&self, query: &Query) -> Result<u64, SearchError> {
        let query = Query { expansion: Expansion::of(self, query), ..query.clone() };
        self.guarded(|search| Ok(search.index.find(&query, Page { skip: 0, limit: 1 })?.total))
    }

    /// The number of videos that a user sees besides those of [`Search::total`], as their owner.
    pub fn owned(&self, sees: Visibility, user: Option<&NodeId>) -> Result<u64, SearchError> {
        let Some(user) = user.filter(|_| sees < Visibility::Owner) else { return Ok(0) };
        self.guarded(|search| Ok(search.index.owned_by(user)?))
    }

    /// Indexes all videos at the start and after each repair, and then the changed ones.
    async fn keep_current(&self) {
        let (mut filled, mut failures, mut streak) = (None, 0, pace::Streak::default());
        loop {
            let repairs = self.repairs.begun();
            let caught_up = if filled == Some(repairs) { Ok(()) } else { self.fill(repairs).await };
            if caught_up.is_ok() {
                filled = Some(repairs);
            }
            let followed = self.write_changes(&mut streak).await;
            let failure = caught_up.and(followed).err();
            self.report(failure.as_ref());
            if let Some(error) = failure {
                tracing::error!("could not write to the search index: {error}");
                let pause_ms = clock::growing_pause_ms(FIRST_RETRY_MS, MAX_RETRY_MS, failures);
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
                failures += 1;
                continue;
            }
            failures = 0;
            let changes = self.store.changed_videos();
            tokio::select! {
                () = changes.some() => self.pace.wait_for_turn(streak.continues(clock::steady())).await,
                () = self.repairs.emptied.notified() => {}
            }
        }
    }

    /// Indexes all videos that are missing or outdated. That ends the `repairs` which have begun.
    async fn fill(&self, repairs: u64) -> Result<(), SearchError> {
        self.clone().run_blocking(Self::catch_up).await?;
        if self.repairs.finish(repairs) {
            tracing::info!("rebuilt the search index");
            self.events.emit(Event::Videos);
        }
        // Counting takes long in a large archive, so do it before the first app needs the result.
        if self.is_large()
            && let Err(error) = self.directory().await
        {
            tracing::warn!("could not count the creators and tags: {error}");
        }
        Ok(())
    }

    async fn write_changes(&self, streak: &mut pace::Streak) -> Result<(), SearchError> {
        let changed = self.store.changed_videos().take();
        let keys = changed.clone();
        let result = self.clone().run_blocking(move |search| search.follow(&keys)).await;
        self.pace.note_written();
        streak.add(changed.len(), clock::steady());
        if result.is_err() {
            self.store.changed_videos().put_back(changed);
        }
        result
    }

    fn results(&self, mut query: Query, page: Page) -> Result<SearchResults, SearchError> {
        query.expansion = Expansion::of(self, &query);
        if !query.texts || query.parts.is_empty() || page.limit > MAX_SHOWN_RESULTS {
            return Ok(self.index.find(&query, page)?);
        }
        let keywords = query.keywords();
        let (mut found, mut sentences) = self.index.find_with_sentences(&query, page, &keywords)?;
        // The index can be outdated. A count alone would reveal a word of a video that was just hidden.
        let excluded = query.except.len();
        for id in &found.ids {
            if self.visible_row(id, query.sees, query.user.as_ref(), query.shown)?.is_none() {
                query.except.push(key_of(id));
            }
        }
        if query.except.len() > excluded {
            (found, sentences) = self.index.find_with_sentences(&query, page, &keywords)?;
        }
        for (id, numbers) in sentences {
            let stamp = self.texts.stamp(key_of(&id));
            let texts = stamp.and_then(|stamp| self.read_texts(&id, stamp, numbers));
            if let Some(best) = texts.and_then(|texts| Match::new(texts, &keywords)) {
                found.matches.insert(id, best);
            }
        }
        Ok(found)
    }

    /// The current row of a video, if a search with this access may find it.
    fn visible_row(
        &self,
        id: &VideoId,
        sees: Visibility,
        user: Option<&NodeId>,
        only_shown: bool,
    ) -> Result<Option<VideoRow>, StoreError> {
        if let Some(file) = listed_files::get(&self.store, id)? {
            return Ok((file.visibility() <= sees).then(|| file.into_row()));
        }
        let Some(row) = self.catalogue.video(id)? else { return Ok(None) };
        let (shown, visibility) = self.audience(&row)?;
        let is_seen = visibility <= sees || self.owners(id, shown)?.iter().any(|owner| Some(owner) == user);
        Ok((is_seen && (shown || !only_shown)).then_some(row))
    }

    /// Whether a video is neither hidden nor waits for approval, and its visibility.
    fn audience(&self, row: &VideoRow) -> Result<(bool, Visibility), StoreError> {
        let shown = row.unseen.is_none()
            && self.catalogue.measures().of_video(row)?.is_none()
            && source_rules::withheld(&self.catalogue, row)?.is_none();
        let visibility = horahora_ledger::viewing::of_video(&self.catalogue, row)?;
        Ok((shown, if shown { visibility } else { visibility.max(Visibility::Trusted) }))
    }

    /// The users who find a video as its owners. A hidden video is hidden from them too.
    fn owners(&self, video: &VideoId, is_shown: bool) -> Result<Vec<NodeId>, StoreError> {
        Ok(sole_viewers::of(&self.store, video)?.filter(|_| is_shown).unwrap_or_default())
    }

    /// The stored texts, unless they were read for another capture or a narrower audience.
    fn texts_of(&self, row: &VideoRow) -> Result<Option<Stamp>, StoreError> {
        let Some(stamp) = self.texts.stamp(key_of(&row.id)) else { return Ok(None) };
        let current = TextScope::new(row.capture, self.catalogue.visibility(row)?);
        Ok(stamp.scope.covers(current).then_some(stamp))
    }

    /// Reads the texts of a video. If their file is lost or damaged, they are collected again.
    fn read_texts(&self, video: &VideoId, stamp: Stamp, lines: Range<usize>) -> Option<Vec<Passage>> {
        let sentences = self.texts.read(key_of(video), stamp, lines);
        if sentences.is_none() {
            self.store.changed_texts().put_back([video.as_str().as_bytes().to_vec()].into());
        }
        sentences
    }

    fn report(&self, failure: Option<&SearchError>) {
        *self.failure.lock() = failure.map(ToString::to_string);
    }

    /// Runs work that waits for the disk on a separate thread.
    async fn run_blocking<T: Send + 'static>(
        self,
        work: impl Fn(&Self) -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T, SearchError> {
        spawn_blocking(move || self.guarded(work)).await.map_err(|_| SearchError::Died)?
    }

    /// Runs a search when one of the limited threads is free.
    async fn run_limited<T: Send + 'static>(
        &self,
        work: impl Fn(&Self) -> Result<T, SearchError> + Send + 'static,
    ) -> Result<T, SearchError> {
        let permit = self.limits.thread().await;
        let limited = move |search: &Self| {
            // The work continues if its request is cancelled.
            let _permit = &permit;
            work(search)
        };
        self.clone().run_blocking(limited).await
    }

    /// Compares the whole index with the database.
    fn catch_up(&self) -> Result<(), SearchError> {
        let mut stale = self.fingerprints.lock().clone();
        let mut orphans: BTreeSet<u64> = self.texts.keys().into_iter().collect();
        let mut after = None::<Vec<u8>>;
        loop {
            let rows = self.store.scan(&VIDEOS, b"", after.as_deref(), BATCH.get())?;
            let Some((last, _)) = rows.last() else { break };
            after = Some(last.clone());
            for (key, _) in &rows {
                stale.remove(&number(key));
                orphans.remove(&number(key));
            }
            self.update(rows.into_iter().map(|(_, row)| (row.id.clone(), Some(row))).collect())?;
        }
        let listed: BTreeSet<_> = listed_files::keys(&self.store)?.into_iter().collect();
        for key in &listed {
            stale.remove(&number(key));
        }
        self.follow(&listed)?;
        for key in orphans {
            self.texts.remove(key);
        }
        let deleted = stale.into_keys().filter_map(|key| self.index.by_key(key).transpose());
        self.update(deleted.map(|id| Ok((id?, None))).collect::<Result<_, SearchError>>()?)
    }

    /// Indexes changed videos.
    fn follow(&self, keys: &BTreeSet<Vec<u8>>) -> Result<(), SearchError> {
        let ids: Vec<VideoId> =
            keys.iter().filter_map(|key| str::from_utf8(key).ok()?.parse().ok()).collect();
        for ids in ids.chunks(BATCH.get()) {
            let rows = ids.iter().map(|id| Ok((id.clone(), self.catalogue.video(id)?)));
            self.update(rows.collect::<Result<_, StoreError>>()?)?;
        }
        Ok(())
    }

    /// Updates the index and the change log. Deleted videos have no row.
    fn update(&self, rows: Vec<(VideoId, Option<VideoRow>)>) -> Result<(), SearchError> {
        let (mut documents, mut states) = (Vec::new(), Vec::new());
        for (id, row) in rows {
            let shown = |row: &VideoRow| Listed::fingerprint(row, &self.shown_title(row));
            let fingerprint = row.as_ref().map_or(0, shown);
            let document = match listed::document(self, &id, row.as_ref())? {
                None => row.map(|row| self.document(row)).transpose()?.flatten(),
                listed => listed,
            };
            if document.is_none() {
                self.texts.remove(key_of(&id));
            }
            let shown = document.as_ref().filter(|document| document.shown);
            let listed = shown.map(|document| Listed::new(document.visibility, fingerprint));
            documents.push((key_of(&id), document));
            states.push((id, listed));
        }
        self.put(documents)?;
        Ok(self.change_log.record(&states)?)
    }

    /// Writes the documents that differ from the index.
    fn put(&self, mut changes: Vec<Change>) -> Result<(), SearchError> {
        let mut fingerprints = self.fingerprints.lock();
        changes.retain(|(key, document)| {
            fingerprints.get(key).copied() != document.as_ref().map(Document::fingerprint)
        });
        let mut changes = changes.into_iter().peekable();
        while changes.peek().is_some() {
            let portion = self.with_texts(&mut changes);
            self.index.put(&portion)?;
            for (key, document) in &portion {
                match document {
                    Some(document) => fingerprints.insert(*key, document.fingerprint()),
                    None => fingerprints.remove(key),
                };
            }
            self.count.store(self.index.videos()?, Ordering::Relaxed);
            // Open pages may show the number of videos from before this change, so make them reload it.
            self.events.emit(Event::Videos);
        }
        Ok(())
    }

    /// Takes the changes for one write, and reads their texts.
    fn with_texts(&self, changes: &mut impl Iterator<Item = Change>) -> Vec<Change> {
        let (mut portion, mut bytes) = (Vec::new(), 0);
        while portion.len() < BATCH.get() && bytes < BATCH_TEXT_BYTES {
            let Some((key, mut document)) = changes.next() else { break };
            if let Some(document) = &mut document {
                match document.texts.and_then(|stamp| self.read_texts(&document.id, stamp, ALL_LINES)) {
                    Some(texts) => {
                        let description = texts.iter().filter(|text| text.kind == TextKind::Description);
                        document.mentions =
                            description.flat_map(|text| links::mention_marks(&text.text)).collect();
                        document.sentences = sentences::for_index(&texts);
                    }
                    None => document.texts = None,
                }
                bytes += document.sentences.len();
            }
            portion.push((key, document));
        }
        portion
    }

    /// Creates the document of a video. None if it cannot be watched.
    fn document(&self, row: VideoRow) -> Result<Option<Document>, StoreError> {
        let Some(manifest) = row.manifest else { return Ok(None) };
        let (shown, visibility) = self.audience(&row)?;
        let summary =
            row.capture.map(|capture| self.store.get(&SUMMARIES, &summary_key(&capture, &manifest)));
        let mut groups = self.catalogue.groups_keeping(&row)?;
        let mut others = public_groups::showing(&self.catalogue, &row)?;
        others.retain(|group| !groups.contains(group));
        groups.extend(others);
        let mut mirrors = Vec::new();
        for group in &groups {
            mirrors
                .extend(group_mirrors::is_mirrored(&self.catalogue, group, &row)?.then(|| group.to_string()));
        }
        let tally: Tally = self.store.get(&TALLIES, row.id.as_str().as_bytes())?.unwrap_or_default();
        let (summary, corrected) = (summary.transpose()?.flatten(), shown::corrected_title(self, &row)?);
        let mut earlier_titles = earlier_titles::of(&self.store, &row)?;
        earlier_titles.extend(corrected.as_ref().map(|_| row.title.clone()));
        Ok(Some(Document {
            earlier_titles,
            files: summary.as_ref().and_then(|stored| links::files_mark(&stored.original)),
            mentions: BTreeSet::new(),
            folders: Folders::of(&self.store, &row.id)?,
            texts: self.texts_of(&row)?,
            owners: self.owners(&row.id, shown)?,
            sentences: String::new(),
            site_views: site_counts::of(&self.store, &row.id)?.views.unwrap_or(0),
            bytes: summary.map_or(0, |stored| stored.summary.bytes),
            deleted: keeping::is_deleted(&self.store, &row.id)?,
            id: row.id,
            title: corrected.unwrap_or(row.title),
            creator: row.creator.unwrap_or_default(),
            creator_id: row.creator_id,
            tags: row.tags,
            published: row.published_at.map(|at| at.0),
            added: row.added.0,
            duration_ms: row.duration_ms,
            visibility,
            shown,
            listed: false,
            gone: row.gone.is_some(),
            views: coarse(tally.viewed()),
            here: coarse(tally.viewed_on(&self.catalogue.me())),
            groups: groups.iter().map(ToString::to_string).collect(),
            mirrors,
            rating: rating(tally.up, tally.down),
        }))
    }
}

/// The first eight bytes of a BLAKE3 hash. A document's key is this number for its key in the database.
#[must_use]
pub fn number(bytes: &[u8]) -> u64 {
    let hash = blake3::hash(bytes);
    u64::from_be_bytes(hash.as_bytes()[..8].try_into().expect("a hash has 32 bytes"))
}

/// The key of a `tag` (case-folded) or a `creator` (site, slash, ID) in the index.
#[must_use]
pub fn mark_key(kind: &str, text: &str) -> u64 {
    number(&[kind.as_bytes(), b"\0", text.as_bytes()].concat())
}

fn key_of(video: &VideoId) -> u64 {
    number(video.as_str().as_bytes())
}

/// Rounds a number down to its first two digits. This barely affects the order, and avoids updating a video for every view.
fn coarse(number: u64) -> u64 {
    let unit = 10_u64.pow(number.checked_ilog10().unwrap_or(0).saturating_sub(1));
    number / unit * unit
}

/// The rating in thousandths: the lower bound of Wilson's score interval at 95 % confidence (E. B. Wilson, 1927). It estimates
/// the minimum share of positive votes, so that many votes count more than a few.
fn rating(up: u64, down: u64) -> u64 {
    const Z: f64 = 1.96;
    let (all, share) = ((up + down) as f64, up as f64 / (up + down).max(1) as f64);
    if all == 0.0 {
        return 0;
    }
    let spread = Z * ((share * (1.0 - share) + Z * Z / (4.0 * all)) / all).sqrt();
    ((share + Z * Z / (2.0 * all) - spread) / (1.0 + Z * Z / all) * 1000.0).max(0.0) as u64
}

fn clear(dir: &Path) -> std::io::Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn views_are_rounded_and_many_votes_count_more_than_a_few() {
        assert_eq!([0, 7, 42, 199, 1_234, 99_999].map(coarse), [0, 7, 42, 190, 1_200, 99_000]);
        let rated =
            [(0, 0), (0, 5), (1, 0), (10, 0), (100, 10), (1000, 0)].map(|(up, down)| rating(up, down));
        assert!(rated.is_sorted() && rated[0] == 0 && rated[5] > 990, "{rated:?}");
    }
}
