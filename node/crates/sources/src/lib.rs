//! Access to source sites: lists the videos behind a URL and downloads their files.
//!
//! Only yt-dlp decides what a URL is. It runs as a child process under the driver in `python/driver`, which reports events and
//! failures as lines of JSON.

use std::{
    collections::BTreeMap,
    path::{Component, Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_protocol::{
    Timestamp, VideoId,
    entry::About,
    limits,
    manifest::Creator,
    missing::{MissingPart, Part},
};
use horahora_storage::{
    data_usage::DataUsage,
    db::Store,
    tables::{Code, Failure},
};
use horahora_system::{
    boxed, read_text,
    settings::{LiveSettings, SourceOptions},
    source_url::host_of,
    tasks::spawn_blocking,
    tools::{Tools, Toolset, ytdlp::Workspace},
    tracking,
};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, mpsc::Sender};
use url::Url;

pub mod address;
pub mod anthology;
pub mod availability;
mod cookies;
pub mod formats;
mod login;
mod metadata;
mod pace;
mod python;
mod refusals;
mod site;
mod site_test;
pub mod sites;
mod stored;
pub mod web_archives;
mod ytdlp;

pub use cookies::{
    CookieState, CookiesError, CookiesVersion, MAX_BYTES as COOKIES_BYTES, check_cookies, last_expiry,
};
pub use horahora_system::source_url::{SourceError, check_link, check_source};
pub use login::{Access, Login};
pub use metadata::{add_details, fields, is_placeholder, read_info, site_fields};
pub use pace::{Closed, SiteUsage, SiteView};
use pace::{Pace, RequestKind};
pub use python::SCRIPTS;
use refusals::{RefusalRecords, Refusals};
pub use site_test::{SiteTest, SiteTestStep, TESTED_SITES};
pub use sites::{link_of, of_link, standard_link};
use stored::StoredFetched;
pub use stored::{to_path, to_text};
pub use ytdlp::{CreatorProfile, Lister, PartOptions, is_arranged, is_too_old, video_id};
use ytdlp::{Download, SiteAccess, Tries, UnsupportedSites};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    Video,
    Playlist,
    /// Cannot be archived.
    Unsupported,
}

/// Information about a link from yt-dlp.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LinkInfo {
    /// Lower-case key of the extractor for this link.
    pub extractor: Option<String>,
    /// Site and type of the link in yt-dlp's words, for example `niconico tag`.
    pub site: Option<String>,
    pub kind: Kind,
    /// `<extractor>:<id>`, if the link contains the id. For a video, this is its id in the archive.
    pub id: Option<String>,
    /// Title, if the site was asked.
    pub title: Option<String>,
    /// Number of videos, if the site was asked and reports it.
    pub count: Option<u64>,
    /// The first videos, if the site was asked.
    #[serde(skip)]
    pub first: Vec<Item>,
}

/// A video in a listing.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    pub id: VideoId,
    /// Ids of the same video in older versions of yt-dlp, if the listing contains them.
    pub earlier: Vec<VideoId>,
    pub url: String,
    /// Title, if the listing contains it.
    pub title: Option<String>,
    /// Time of publication, if the listing contains it.
    pub published: Option<Timestamp>,
    /// Length in seconds, if the listing contains it.
    pub duration_s: Option<f64>,
    /// Creator, if the listing contains one.
    pub creator: Option<Creator>,
    /// Tags, if the listing contains them.
    pub tags: Vec<String>,
    /// Whether the listing reports that not everybody can find and watch it.
    pub is_restricted: bool,
}

impl Item {
    /// Returns the details besides the title, or `None` if there are none.
    #[must_use]
    pub fn about(&self) -> Option<About> {
        let creator = self.creator.clone().map(|creator| Creator {
            url: creator.url.filter(|url| url.len() <= limits::URL_BYTES),
            ..creator
        });
        let about = About {
            creator,
            tags: self.tags.iter().take(limits::TAGS).cloned().collect(),
            published_at: self.published,
            duration_ms: self.duration_s.map_or(0, |seconds| (seconds * 1000.0) as u64),
        };
        (about != About::default()).then_some(about)
    }
}

/// Number of videos to show of a list before it is requested: one page on most sites.
const SAMPLE: usize = 100;

/// An empty file in the folder of a download that has used an account. It outlasts a restart, as the downloaded files do.
const ACCOUNT_MARK: &str = ".used-account";
/// A file in the folder of a download for which the site asked a guest to log in. It contains the reason.
const REFUSAL_MARK: &str = ".refused-to-guest";

/// The part of a list to read.
#[derive(Debug, Clone, Copy)]
pub struct ListRange {
    /// Approximate number of videos to skip at the start, if that saves requests to the site.
    pub skip: usize,
    /// Maximum number of videos.
    pub most: usize,
    /// Videos published before this time are not wanted. If the list starts with the newest, reading stops there.
    pub since: Option<Timestamp>,
}

/// Options for downloading a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quality {
    /// Maximum height in pixels, if the site offers it.
    pub max_height: Option<u32>,
    /// Maximum size in bytes, if the site reports the size before the download.
    pub max_bytes: Option<u64>,
    /// Whether to store the comments below the video.
    pub comments: bool,
    /// Earliest time of publication, if the site reports it.
    pub since: Option<Timestamp>,
    /// Whether to download video and audio, not only the details.
    pub media: bool,
    /// Whether to store the details even if the site no longer provides video and audio.
    pub lost: bool,
}

impl Quality {
    /// Best quality, with everything.
    pub const ANY: Self =
        Self { max_height: None, max_bytes: None, comments: true, since: None, media: true, lost: false };

    /// Returns options that satisfy both.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self {
            max_height: self.max_height.zip(other.max_height).map(|(a, b)| a.max(b)),
            max_bytes: self.max_bytes.zip(other.max_bytes).map(|(a, b)| a.max(b)),
            comments: self.comments || other.comments,
            since: self.since.zip(other.since).map(|(a, b)| a.min(b)),
            media: self.media || other.media,
            lost: self.lost && other.lost,
        }
    }
}

/// The files of a download. They are recorded in the job's folder, so that a restart does not download them again.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(from = "StoredFetched", into = "StoredFetched")]
pub struct Fetched {
    /// The site's original media files, best video first, not merged.
    pub media: Vec<PathBuf>,
    /// The site's metadata (`info.json`).
    pub info: Option<PathBuf>,
    pub thumbnail: Option<PathBuf>,
    pub text_tracks: Vec<TrackFile>,
    /// The parts that the site offers, but that are not among the files.
    pub missing: Vec<MissingPart>,
}

impl Fetched {
    /// Whether all files are in this folder. yt-dlp names them, and must not make the node archive a file that it cannot read itself.
    #[must_use]
    pub fn is_within(&self, dir: &Path) -> bool {
        let tracks = self.text_tracks.iter().map(|track| &track.path);
        self.media.iter().chain(&self.info).chain(&self.thumbnail).chain(tracks).all(|path| {
            path.strip_prefix(dir)
                .is_ok_and(|rest| rest.components().all(|part| matches!(part, Component::Normal(_))))
        })
    }
}

/// A file with subtitles or danmaku.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrackFile {
    /// The language of subtitles, or the name of another track, such as `danmaku`.
    pub lang: String,
    pub format: String,
    pub path: PathBuf,
}

#[derive(Debug, Clone, PartialEq)]
pub enum DownloadOutcome {
    Files(Box<Fetched>),
    /// No files, because the link turned out to contain several videos.
    Parts(Vec<Item>),
}

#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Downloaded {
    /// Bytes downloaded so far.
    pub bytes: u64,
    /// Total size in bytes, if the site reports it.
    pub total: Option<u64>,
    /// Whether the site does not report the size of one of the files.
    pub endless: bool,
    /// Progress, from 0 to 1.
    pub fraction: f64,
    /// The part that is being downloaded after the media.
    pub part: Option<Part>,
    /// Number of requests for this part so far.
    pub requests: u32,
}

/// Access to source sites. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Ingest {
    tools: Tools,
    settings: LiveSettings,
    meter: DataUsage,
    workspace: Arc<Workspace>,
    pace: Arc<Pace>,
    refusals: RefusalRecords,
    cookie_changes: Arc<Notify>,
    unsupported: Arc<UnsupportedSites>,
    /// Receives yt-dlp's warnings during the test of a site.
    warnings: Option<Sender<String>>,
    login: Login,
}

impl Ingest {
    /// Opens the access to source sites with these settings. Writes the driver and the plugins into the data folder.
    pub fn open(
        tools: Tools,
        settings: LiveSettings,
        meter: DataUsage,
        store: Store,
        data: &Path,
    ) -> anyhow::Result<Self> {
        let workspace = Workspace::create(data, &SCRIPTS)?.into();
        let pace = Arc::new(Pace::open(store.clone())?);
        Ok(Self {
            tools,
            settings,
            meter,
            workspace,
            pace,
            refusals: RefusalRecords::new(store),
            cookie_changes: Arc::default(),
            unsupported: Arc::default(),
            warnings: None,
            login: Login::Own,
        })
    }

    /// The same access with another use of this node's accounts.
    #[must_use]
    pub fn with_login(&self, login: Login) -> Self {
        Self { login, ..self.clone() }
    }

    /// The settings with which a job begins. Those for another member have no account.
    fn options(&self) -> Arc<SourceOptions> {
        let own = self.own_options();
        if self.login == Login::Own { own } else { Arc::new(login::for_guest(&own)) }
    }

    fn own_options(&self) -> Arc<SourceOptions> {
        self.settings.now().source
    }

    /// Checks whether `text` can be a source, without contacting the site.
    #[boxed]
    pub async fn check(&self, text: &str) -> Result<Url, SourceError> {
        let options = self.options();
        check_source(text, options.allow_private, options.proxy.is_some()).await
    }

    /// Returns the ids of the videos at these links without contacting their sites. `None` stands for sites that yt-dlp
    /// does not support.
    ///
    /// # Errors
    /// If yt-dlp does not run.
    #[boxed]
    pub async fn video_ids(&self, links: &[&str]) -> Result<Vec<Option<VideoId>>, Failure> {
        let versions = self.tools.by_site().await;
        let options = self.options();
        // Sites can have different versions of yt-dlp, and each version takes one run.
        let mut runs: BTreeMap<_, (&Toolset, Vec<usize>)> = BTreeMap::new();
        for (index, link) in links.iter().enumerate() {
            let tools = &**versions.first_choice(&site::domain(link));
            runs.entry(&tools.newer).or_insert_with(|| (tools, Vec::new())).1.push(index);
        }
        let id = |link: LinkInfo| {
            let known = link.kind == Kind::Video && link.extractor.as_deref() != Some("generic");
            link.id.filter(|_| known)?.parse().ok()
        };
        let mut ids = vec![None; links.len()];
        for (tools, indexes) in runs.into_values() {
            let urls: Vec<_> = indexes.iter().map(|index| links[*index]).collect();
            let found =
                ytdlp::inspect(self.tools.ytdlp(), tools, &self.workspace, &options.ytdlp_args, &urls)
                    .await?;
            for (index, link) in indexes.into_iter().zip(found) {
                ids[index] = id(link);
            }
        }
        Ok(ids)
    }

    /// Returns information about a link without contacting its site. Returns `None` while yt-dlp is not installed yet.
    ///
    /// # Errors
    /// If yt-dlp does not run.
    #[boxed]
    pub async fn inspect(&self, url: &str) -> Result<Option<LinkInfo>, Failure> {
        if self.tools.now().is_none() {
            return Ok(None);
        }
        let tools = self.tools_for(url).await;
        let mut found =
            ytdlp::inspect(self.tools.ytdlp(), &tools, &self.workspace, &self.options().ytdlp_args, &[url])
                .await?;
        Ok(found.pop())
    }

    /// Returns information about a link, including data from its site. Returns `None` while yt-dlp is not installed yet.
    #[boxed]
    pub async fn ask(&self, url: &str) -> Result<Option<LinkInfo>, Failure> {
        let Some(found) = self.inspect(url).await? else { return Ok(None) };
        if found.kind == Kind::Unsupported {
            return Ok(Some(found));
        }
        let range = ListRange { skip: 0, most: SAMPLE, since: None };
        let listed = async {
            let mut lister = Lister::start(self.tries(url).await, self.access(), url, range).await?;
            let first = lister.next(|_| false).await?;
            let only = first.first().cloned();
            let video = only.as_ref().filter(|_| !lister.list).map(|only| &only.id);
            Ok(LinkInfo {
                first,
                kind: if lister.list { Kind::Playlist } else { Kind::Video },
                title: lister.title.clone().or_else(|| only.as_ref().and_then(|only| only.title.clone())),
                count: lister.count,
                id: video.map(VideoId::to_string).or(found.id),
                extractor: video.map(|id| id.site().to_owned()).or(found.extractor),
                site: found.site.clone(),
            })
        };
        let listed = listed.await;
        let kind = kind_of_listing(url, listed.as_ref().ok().map(|found| found.kind != Kind::Video));
        match self.note(url, kind, listed).await {
            Err(failure) if failure.code == Code::Unsupported => {
                let kind = Kind::Unsupported;
                let extractor = None;
                let none = LinkInfo { extractor, kind, id: None, title: None, count: None, ..found };
                Ok(Some(none))
            }
            response => response.map(Some),
        }
    }

    /// Updates the state of a site after a request, and gives a failure the code of its real cause.
    async fn note<T>(&self, url: &str, kind: RequestKind, done: Result<T, Failure>) -> Result<T, Failure> {
        match done {
            Ok(value) => Refusals(self).note_success(url, kind).map(|()| value),
            Err(failure) => Err(Box::pin(Refusals(self).judge(url, kind, failure)).await),
        }
    }

    /// Maximum number of requests per minute to the site of a link. `None` means no limit.
    #[must_use]
    pub fn requests_per_minute(&self, url: &str) -> Option<u32> {
        self.pace.per_minute(&self.options(), url)
    }

    /// Returns until when the site of a link is paused and why, or `None` if it is not.
    #[must_use]
    pub fn closed(&self, url: &str) -> Option<Closed> {
        self.pace.closed(&self.options(), url)
    }

    /// Ends the pause of a link's site.
    pub fn reopen(&self, url: &str) {
        self.pace.end_pause(&self.options(), url);
    }

    /// Returns all sites that were used or that have settings.
    #[must_use]
    pub fn sites(&self) -> Vec<SiteView> {
        self.pace.views(&self.options())
    }

    /// Saves an account's cookies for a site.
    ///
    /// # Errors
    /// If the cookies cannot be used, or the disk fails.
    pub fn keep_cookies(&self, site: &str, text: &str) -> Result<(), CookiesError> {
        cookies::keep(&self.options(), site, text)?;
        self.reopen(&format!("https://{}/", host_of(site).unwrap_or_default()));
        self.cookie_changes.notify_one();
        Ok(())
    }

    /// Wakes the task that retries jobs when cookies are saved or lent.
    #[must_use]
    pub fn cookie_changes(&self) -> &Notify {
        &self.cookie_changes
    }

    /// The cookie files of all sites.
    #[must_use]
    pub fn cookie_files(&self) -> Vec<CookiesVersion> {
        cookies::versions(&self.own_options())
    }

    /// Whether this node's own requests for a link use a cookie file.
    #[must_use]
    pub fn uses_cookie_file(&self, url: &str, file: &CookiesVersion) -> bool {
        file.is_used_for(&self.own_options(), url)
    }

    /// Whether downloads from the site of a link may use an account.
    #[must_use]
    pub fn has_login(&self, url: &str) -> bool {
        self.login != Login::Guest && login::is_used(&self.own_options(), url)
    }

    /// Whether this node has an account on any site.
    #[must_use]
    pub fn has_any_login(&self) -> bool {
        self.has_login("") || self.sites().iter().any(|site| site.cookies.is_some())
    }

    /// Whether the site offers a video without an account. This stores its details in `dir`.
    ///
    /// # Errors
    /// If the site gives no answer about the video now.
    #[boxed]
    pub async fn works_without_login(&self, url: &str, dir: &Path) -> Result<bool, Failure> {
        login::is_open(self.read_as_guest(url, dir).await.map(|()| true))
    }

    /// Whether this node's account may read something at a link that a guest cannot. It does not contact the site.
    #[must_use]
    pub fn may_read_private(&self, url: &str) -> bool {
        self.has_login(url) && availability::may_be_private(url)
    }

    /// Whether the site lists the videos of a link without an account. A block of guests counts as no, and does not pause the
    /// site, because the account may still work.
    ///
    /// # Errors
    /// If the site cannot be reached now.
    #[boxed]
    pub async fn lists_without_login(&self, url: &str) -> Result<bool, Failure> {
        let guest = self.with_login(Login::Guest);
        let listed = async {
            let mut lister = guest.list(url, ListRange { skip: 0, most: 1, since: None }).await?;
            Ok::<_, Failure>(!lister.next(|_| false).await?.is_empty())
        };
        match listed.await {
            Err(failure) if failure.code == Code::RateLimited => Ok(false),
            listed => login::is_open(listed),
        }
    }

    /// The people to whom the site gives a video. This stores its details in `dir`.
    #[boxed]
    pub async fn access_to(&self, url: &str, dir: &Path) -> Access {
        self.read_as_guest(url, dir)
            .await
            .map_or_else(|failure| Access::of_refusal(&failure), |()| Access::Open)
    }

    async fn read_as_guest(&self, url: &str, dir: &Path) -> Result<(), Failure> {
        std::fs::create_dir_all(dir).map_err(Failure::local)?;
        let access = SiteAccess { ingest: self, options: Arc::new(login::for_guest(&self.own_options())) };
        let tools = self.tools_for(url).await;
        let details = Quality { media: false, comments: false, ..Quality::ANY };
        let download = Download { url, dir, quality: details, parts: &PartOptions::none() };
        download.run(&tools, &access, &|_: &Item| Ok(()), &|_| Ok(())).await.map(|_| ())
    }

    /// The settings for the first attempt of a download, if it is made without the account.
    async fn guest_attempt(&self, url: &str, dir: &Path) -> Result<Option<Arc<SourceOptions>>, Failure> {
        match self.login {
            Login::Own => Ok(login::guest_first(&self.options(), url).map(Arc::new)),
            Login::Lent if self.has_login(url) && login::improves_formats(url) => {
                match self.read_as_guest(url, &dir.join("without-login")).await {
                    Err(failure) if !login::may_lend(&failure, url) => {
                        self.note(url, RequestKind::Details, Err(failure)).await
                    }
                    Ok(()) | Err(_) => Ok(None),
                }
            }
            Login::Lent | Login::Guest => Ok(Some(self.options())),
        }
    }

    /// Whether a download that failed as a guest continues with the account.
    fn retries_with_login(&self, failure: &Failure, url: &str) -> bool {
        match self.login {
            Login::Own => login::may_help(failure),
            Login::Lent | Login::Guest => self.has_login(url) && login::may_lend(failure, url),
        }
    }

    /// Deletes the saved cookies of a site.
    pub fn forget_cookies(&self, site: &str) -> Result<(), CookiesError> {
        cookies::forget(&self.options(), site)?;
        self.reopen(&format!("https://{}/", host_of(site).unwrap_or_default()));
        Ok(())
    }

    /// The tools with the version of yt-dlp that the site of a link uses. Waits until they are installed.
    #[boxed]
    pub async fn tools_for(&self, url: &str) -> Arc<Toolset> {
        Arc::clone(self.tools.by_site().await.first_choice(&site::domain(url)))
    }

    async fn tries(&self, url: &str) -> Tries {
        Tries::begin(&self.tools, &self.unsupported, url).await
    }

    fn access(&self) -> SiteAccess<'_> {
        SiteAccess { ingest: self, options: self.options() }
    }

    /// Starts to list the videos at `url`.
    pub async fn list<'a>(&'a self, url: &'a str, range: ListRange) -> Result<Lister<'a>, Failure> {
        self.check(url).await.map_err(|error| Failure::new(Code::Unsupported, error.to_string()))?;
        Lister::start(self.tries(url).await, self.access(), url, range).await
    }

    /// Returns the next page of a listing. See [`Lister::next`].
    pub async fn next(
        &self,
        lister: &mut Lister<'_>,
        known: impl Fn(&Item) -> bool,
    ) -> Result<Vec<Item>, Failure> {
        let mut page = lister.next(&known).await;
        while let Err(failure) = &page
            && lister.restart_after(failure).await?
        {
            page = lister.next(&known).await;
        }
        if let Some(tries) = lister.tries.take() {
            page = tries.end(&self.tools, &self.unsupported, page).await;
        }
        let kind = kind_of_listing(lister.url, (page.is_ok() || lister.list).then_some(lister.list));
        self.note(lister.url, kind, page).await
    }

    /// Downloads the video at `url` into `dir`, and resumes an earlier download. Before it starts, `known` receives the
    /// video's ids. `progress` receives the progress. Both can stop the download by returning an error.
    /// Thumbnail, subtitles and comments follow the media, as far as that is quick. The result names the missing ones.
    ///
    /// # Errors
    /// A [`Failure`] with the reason. Partial downloads stay in `dir`.
    pub async fn fetch(
        &self,
        url: &str,
        dir: &Path,
        quality: Quality,
        choice: Arc<anthology::PartChoice>,
        known: impl Fn(&Item) -> Result<(), Failure> + Send + Sync,
        progress: impl Fn(Downloaded) -> Result<(), Failure> + Send + Sync,
    ) -> Result<DownloadOutcome, Failure> {
        let parts = &PartOptions { choice: Some(choice), ..PartOptions::QUICK };
        self.download(Download { url, dir, quality, parts }, known, progress).await
    }

    /// Downloads the details of the video at `url` and the selected parts into `dir`, however long that takes.
    ///
    /// # Errors
    /// A [`Failure`] with the reason. A part that fails is no error.
    pub async fn fetch_parts(
        &self,
        url: &str,
        dir: &Path,
        quality: Quality,
        parts: &PartOptions,
        progress: impl Fn(Downloaded) -> Result<(), Failure> + Send + Sync,
    ) -> Result<DownloadOutcome, Failure> {
        let quality = Quality { media: false, max_bytes: None, since: None, ..quality };
        self.download(Download { url, dir, quality, parts }, |_| Ok(()), progress).await
    }

    async fn download(
        &self,
        download: Download<'_>,
        known: impl Fn(&Item) -> Result<(), Failure> + Send + Sync,
        progress: impl Fn(Downloaded) -> Result<(), Failure> + Send + Sync,
    ) -> Result<DownloadOutcome, Failure> {
        let url = download.url;
        self.check(url).await.map_err(|error| Failure::new(Code::Unsupported, error.to_string()))?;
        let mut guest = self.guest_attempt(url, download.dir).await?;
        let mut refusal = None;
        let mut tries = self.tries(url).await;
        let has_details = AtomicBool::new(false);
        let known = |item: &Item| {
            has_details.store(true, Ordering::Relaxed);
            known(item)
        };
        let fetched = loop {
            let tools = Arc::clone(tries.tools());
            if guest.is_none() && self.has_login(url) {
                std::fs::write(download.dir.join(ACCOUNT_MARK), b"").map_err(Failure::local)?;
            }
            let access =
                SiteAccess { ingest: self, options: guest.clone().unwrap_or_else(|| self.own_options()) };
            match download.run(&tools, &access, &known, &progress).await {
                Err(failure) if guest.is_some() && self.retries_with_login(&failure, url) => {
                    if failure.code == Code::Login {
                        std::fs::write(download.dir.join(REFUSAL_MARK), &failure.reason)
                            .map_err(Failure::local)?;
                    }
                    (guest, refusal) = (None, Some(failure));
                }
                // The link is a list that only the account can read.
                Ok(parts @ DownloadOutcome::Parts(_)) if self.login == Login::Lent => {
                    break refusal.map_or(Ok(parts), Err);
                }
                Err(failure) if tries.should_retry(&failure) => {}
                fetched => break fetched,
            }
        };
        let fetched = tries.end(&self.tools, &self.unsupported, fetched).await;
        if let Ok(DownloadOutcome::Files(files)) = &fetched
            && let Some(info) = files.info.clone()
        {
            let is_adult = was_refused_as_sensitive(download.dir);
            spawn_blocking(move || clean_info(&info, is_adult))
                .await
                .map_err(Failure::local)?
                .map_err(Failure::local)?;
        }
        let has_reached_media = download.quality.media && has_details.load(Ordering::Relaxed);
        let kind = if has_reached_media { RequestKind::Media } else { RequestKind::Details };
        match &fetched {
            // The download has paused the site.
            Ok(DownloadOutcome::Files(files)) if ytdlp::limits_danmaku(&files.missing) => fetched,
            _ => self.note(url, kind, fetched).await,
        }
    }
}

/// Before the site has answered, only the form of a link shows whether it is a list.
fn kind_of_listing(url: &str, is_list: Option<bool>) -> RequestKind {
    if is_list.unwrap_or_else(|| of_link(url).is_none()) { RequestKind::List } else { RequestKind::Details }
}

/// Whether the download in a folder has used an account. The metadata of sites does not show that reliably.
#[must_use]
pub fn used_account(dir: &Path) -> bool {
    dir.join(ACCOUNT_MARK).exists()
}

/// Whether the site has refused the download in this folder to a guest.
#[must_use]
pub fn was_refused_to_guest(dir: &Path) -> bool {
    dir.join(REFUSAL_MARK).exists()
}

/// yt-dlp sets no age limit for the videos that Niconico refuses to guests as sensitive.
fn was_refused_as_sensitive(dir: &Path) -> bool {
    std::fs::read_to_string(dir.join(REFUSAL_MARK)).is_ok_and(|reason| reason.contains("Sensitive content"))
}

/// yt-dlp records the access data of formats, and the link that it was given or redirected to.
fn clean_info(info: &Path, is_adult: bool) -> std::io::Result<()> {
    let json = std::fs::read(info)?;
    let mut fields = read_text::json(&json).unwrap_or_default();
    let is_rated = is_adult && fields.is_object();
    if is_rated {
        fields["age_limit"] = 18.into();
    }
    let json = if formats::keep_listed_fields(&mut fields) || is_rated {
        serde_json::to_vec(&fields)?
    } else {
        // A file that is nested too deeply cannot be parsed.
        formats::without_secret_fields(json)
    };
    let json = tracking::remove_in_json(&json).unwrap_or(json);
    let new = info.with_extension("cleaned");
    std::fs::write(&new, json)?;
    std::fs::rename(new, info)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_video_that_niconico_calls_sensitive_gets_an_age_limit() {
        for (message, expected) in
            [("Sensitive content, login required", Some(18)), ("Premium members only", None)]
        {
            let dir = tempfile::tempdir().unwrap();
            let info = dir.path().join("media.info.json");
            std::fs::write(&info, r#"{"id":"sm9","formats":[]}"#).unwrap();
            std::fs::write(dir.path().join(REFUSAL_MARK), format!("It failed. (sm9: {message})")).unwrap();
            clean_info(&info, was_refused_as_sensitive(dir.path())).unwrap();
            let fields = read_text::json(&std::fs::read(&info).unwrap()).unwrap();
            assert_eq!(fields["age_limit"].as_u64(), expected, "{message}");
        }
    }

    #[test]
    fn only_files_in_the_folder_of_a_download_are_accepted() {
        let dir = Path::new("/data/jobs/a");
        for (name, expected) in
            [("media.mp4", true), ("../../identity.key", false), ("/data/identity.key", false)]
        {
            let media = Fetched { media: vec![dir.join(name)], ..Fetched::default() };
            let info = Fetched { info: Some(dir.join(name)), ..Fetched::default() };
            assert_eq!([media.is_within(dir), info.is_within(dir)], [expected; 2], "{name}");
        }
    }
}
