//! Decides whether a refusal concerns one video or list, or is an outage or a block of this node by the site. Both pause the site,
//! and are charged to no video.

use std::{collections::BTreeMap, sync::Arc};

use horahora_protocol::Timestamp;
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Code, Failure},
};
use horahora_system::{clock, secrets::has_secret};
use parking_lot::Mutex;

use crate::{Ingest, ListRange, Lister, TESTED_SITES, pace::RequestKind, site};

/// The start of the reason if a site calls a video unavailable without saying why.
pub(crate) const UNCLEAR: &str = "The site calls this video unavailable, without a reason. It counts as gone if that is still so a day later.";
/// The start of the reason if a site refuses every video to the cookies of an account.
pub(crate) const ENDED_SESSION: &str = "The site has ended the session of this node's account. Downloads continue when an admin adds new cookies on the Sites page, or removes the old ones.";
const GONE: &str = "This video is no longer on the original site.";
const BLOCKED: &str = "The site also refuses a video that worked before, so it blocks this node. The node will retry automatically. A proxy may help.";
const MEDIA_BLOCKED: &str = "The site denies the media of several videos, so it probably blocks this node. The node will retry automatically. A proxy may help.";
const OUTAGE: &str = "The site is down, or this node is offline. The node will retry automatically. If the site opens in a browser, check this node's network and proxy.";
const OWN_REFUSAL: &str =
    "The site refuses this video, although other videos work. The node will retry automatically.";

/// The time of the first such answer for each link, under [`UNCLEAR_PREFIX`].
const FIRST_UNCLEAR: Table<Timestamp> = Table::named("meta");
const UNCLEAR_PREFIX: &[u8] = b"local/unclear/";
/// Time for which a successful probe stands for further ones, so that a list of refused videos does not double the requests.
const PROBE_VALID_MS: u64 = 60_000;
/// Number of missing videos in a row from which the site is probed. Single ones are common, and get no further request.
const MISSING_BEFORE_PROBE: u32 = 3;

/// The facts that outlast one request. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct RefusalRecords {
    store: Store,
    /// The time of each site's last successful probe.
    probed: Arc<Mutex<BTreeMap<String, Timestamp>>>,
    /// The first link of each site whose media was denied since the last download.
    denied_media: Arc<Mutex<BTreeMap<String, String>>>,
    /// The last link of each site that failed with a network or server error since the last successful request.
    unreached: Arc<Mutex<BTreeMap<String, String>>>,
    /// The number of each site's missing videos since its last successful request for a video.
    missing: Arc<Mutex<BTreeMap<String, u32>>>,
}

impl RefusalRecords {
    pub(crate) fn new(store: Store) -> Self {
        Self {
            store,
            probed: Arc::default(),
            denied_media: Arc::default(),
            unreached: Arc::default(),
            missing: Arc::default(),
        }
    }

    /// The time from which another unclear answer confirms the first one.
    fn confirmation_time(&self, url: &str) -> Result<Timestamp, StoreError> {
        let now = clock::now();
        let known = self.store.get(&FIRST_UNCLEAR, &unclear_key(url))?.filter(|first| *first <= now);
        if known.is_none() {
            self.store.put(&FIRST_UNCLEAR, &unclear_key(url), &now)?;
        }
        Ok(known.unwrap_or(now).plus_ms(clock::DAY_MS))
    }

    fn forget_unclear(&self, url: &str) -> Result<(), StoreError> {
        if self.store.get(&FIRST_UNCLEAR, &unclear_key(url))?.is_some() {
            self.store.remove(&FIRST_UNCLEAR, &unclear_key(url))?;
        }
        Ok(())
    }
}

/// The result of reading a video that worked before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Probe {
    Works,
    Blocked,
    Unreachable,
    /// Even the site's old and famous video is missing.
    Missing,
    /// There is no such video, or its failure may be its own.
    Unclear,
}

/// Judges the results of one site's requests.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Refusals<'a>(pub(crate) &'a Ingest);

impl Refusals<'_> {
    pub(crate) fn note_success(self, url: &str, kind: RequestKind) -> Result<(), Failure> {
        let is_video = kind > RequestKind::List;
        self.0.refusals.unreached.lock().remove(&site::domain(url));
        if is_video {
            self.0.refusals.missing.lock().remove(&site::domain(url));
        }
        if kind == RequestKind::Media {
            self.0.refusals.denied_media.lock().remove(&site::domain(url));
        }
        let is_probe = is_video && !self.0.has_login(url) && !has_secret(url);
        self.0.pace.note_success(&self.0.options(), url, kind, is_probe);
        Ok(if is_video { self.0.refusals.forget_unclear(url) } else { Ok(()) }?)
    }

    /// Returns the failure with the code of its real cause, and pauses the site if that is a block.
    pub(crate) async fn judge(self, url: &str, kind: RequestKind, failure: Failure) -> Failure {
        let is_unclear = failure.code == Code::Gone && failure.reason.starts_with(UNCLEAR);
        let is_denied = failure.code == Code::ExtractorBroken && failure.reason.contains("HTTP Error 403");
        match failure.code {
            _ if kind == RequestKind::Media && is_denied && self.denies_all_media(url) => {
                // An outdated yt-dlp looks the same.
                self.0.tools.outdated();
                self.pause(url, kind, reworded(&failure, Code::RateLimited, MEDIA_BLOCKED))
            }
            // A probe for another member would be a guest's, and would work.
            Code::RateLimited if failure.reason.starts_with(ENDED_SESSION) => {
                let failure = self.pause(url, kind.max(RequestKind::Details), failure);
                self.0.pace.note_ended_session(&self.0.options(), url);
                failure
            }
            Code::RateLimited => {
                // A probe is one more request, so the first refusal gets none. It reads no media, and proves nothing about them.
                let may_be_own = kind != RequestKind::Media
                    && failure.announced.is_none()
                    && self.0.pace.has_refused(&self.0.options(), url);
                if !may_be_own || self.probe(url).await != Probe::Works {
                    self.pause(url, kind, failure)
                } else if kind == RequestKind::List {
                    // With a time that has passed, only this job waits, and longer each time. The code stays, so that the list
                    // is never given up, and new cookies retry it.
                    Failure { announced: Some(clock::now()), ..failure }
                } else {
                    reworded(&failure, Code::Transient, OWN_REFUSAL)
                }
            }
            Code::Forbidden | Code::Gone if failure.code == Code::Forbidden || is_unclear => {
                if self.probe(url).await == Probe::Blocked {
                    return self.pause(
                        url,
                        kind.max(RequestKind::Details),
                        reworded(&failure, Code::RateLimited, BLOCKED),
                    );
                }
                if is_unclear { self.confirm(url, &failure) } else { failure }
            }
            Code::Transient => {
                if !self.follows_other_failure(url) || self.probe(url).await != Probe::Unreachable {
                    return failure;
                }
                self.pause_for_outage(url, &failure)
            }
            // A site that has moved its API responds as if all videos were deleted.
            Code::Gone if kind > RequestKind::List => {
                if self.count_missing(url) < MISSING_BEFORE_PROBE {
                    return failure;
                }
                match self.probe(url).await {
                    Probe::Works | Probe::Unclear => return failure,
                    Probe::Missing => self.0.tools.outdated(),
                    // Another job may have paused the site meanwhile.
                    Probe::Blocked | Probe::Unreachable => {}
                }
                self.pause_for_outage(url, &failure)
            }
            _ => failure,
        }
    }

    fn pause_for_outage(self, url: &str, failure: &Failure) -> Failure {
        self.0.pace.start_outage_pause(&self.0.options(), url);
        Failure { went_on: failure.went_on, ..reworded(failure, Code::Outage, OUTAGE) }
    }

    /// Records a missing video. Returns the number of such videos in a row.
    fn count_missing(self, url: &str) -> u32 {
        let mut missing = self.0.refusals.missing.lock();
        let count = missing.entry(site::domain(url)).or_default();
        *count = count.saturating_add(1);
        *count
    }

    fn pause(self, url: &str, kind: RequestKind, failure: Failure) -> Failure {
        let options = self.0.options();
        self.0.pace.start_pause(&options, url, kind);
        if let Some(until) = failure.announced {
            self.0.pace.extend_pause(&options, url, until);
        }
        failure
    }

    fn confirm(self, url: &str, unclear: &Failure) -> Failure {
        match self.0.refusals.confirmation_time(url) {
            Ok(at) if at <= clock::now() => reworded(unclear, Code::Gone, GONE),
            Ok(at) => Failure { announced: Some(at), ..reworded(unclear, Code::Forbidden, UNCLEAR) },
            Err(error) => error.into(),
        }
    }

    /// Reads the details of a video that worked before.
    async fn probe(self, url: &str) -> Probe {
        let ingest = self.0;
        let site = site::domain(url);
        if ingest.closed(url).is_some_and(|closed| closed.why.code == Code::RateLimited) {
            return Probe::Blocked;
        }
        let probed = ingest.refusals.probed.lock().get(&site).copied();
        if probed.is_some_and(|at| clock::steady().ms_since(at) < PROBE_VALID_MS) {
            return Probe::Works;
        }
        // The last video may have been deleted together with this one, so an old and famous one has the last word.
        let tested = TESTED_SITES.iter().find(|(name, link)| *name == site && *link != url);
        let links = ingest
            .pace
            .other_video(&ingest.options(), url)
            .into_iter()
            .chain(tested.map(|(_, link)| (*link).to_owned()));
        let mut result = Probe::Unclear;
        for link in links.collect::<Vec<_>>() {
            let Err(failure) = self.read(&link).await else {
                ingest.refusals.probed.lock().insert(site, clock::steady());
                return Probe::Works;
            };
            let is_block = matches!(failure.code, Code::RateLimited | Code::Forbidden)
                || (tested.is_some() && failure.reason.starts_with(UNCLEAR));
            result = match failure.code {
                _ if is_block => Probe::Blocked,
                // Another job may have paused the site meanwhile.
                Code::Transient | Code::Budget | Code::Outage => Probe::Unreachable,
                Code::Gone if tested.is_some() => Probe::Missing,
                _ => Probe::Unclear,
            };
        }
        result
    }

    /// Records a network or server error. Returns whether the previous request had one too, for another link.
    fn follows_other_failure(self, url: &str) -> bool {
        let previous = self.0.refusals.unreached.lock().insert(site::domain(url), url.to_owned());
        previous.is_some_and(|previous| previous != url)
    }

    async fn read(self, link: &str) -> Result<(), Failure> {
        let range = ListRange { skip: 0, most: 1, since: None };
        let mut lister = Lister::start(self.0.tries(link).await, self.0.access(), link, range).await?;
        lister.next(|_| false).await.map(drop)
    }

    /// Whether the site has denied the media of another video too, and has given none since. A probe would be a whole download.
    fn denies_all_media(self, url: &str) -> bool {
        let mut denied = self.0.refusals.denied_media.lock();
        let first = denied.entry(site::domain(url)).or_insert_with(|| url.to_owned());
        first != url || self.0.pace.has_refused(&self.0.options(), url)
    }
}

/// The failure with another code and explanation. The site's own words in brackets stay.
fn reworded(failure: &Failure, code: Code, meaning: &str) -> Failure {
    let words = failure.reason.find(". (").map_or("", |at| &failure.reason[at + 1..]);
    Failure::new(code, format!("{meaning}{words}"))
}

fn unclear_key(url: &str) -> Vec<u8> {
    [UNCLEAR_PREFIX, blake3::hash(url.as_bytes()).as_bytes()].concat()
}
