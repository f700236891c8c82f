//! Limits requests and downloads per site: requests per minute and per day, bytes per day, and hours. Also pauses a site
//! for a while after it reported too many requests.
//!
//! Each limit applies to one site and to the IP address that this node uses there, its own or that of a proxy. The
//! members of a group can together use the sum of their limits: each node counts for itself. If a node reaches its limit
//! or is rejected, the claims give the job to another member.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use horahora_protocol::Timestamp;
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Code, Failure},
};
use horahora_system::{
    clock,
    settings::{Hours, SourceOptions},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use url::{Host, Url};

use super::{cookies, refusals::ENDED_SESSION, site};

/// Usage of each site. The key consists of the names of the site and the proxy.
const SITES: Table<SiteUsage> = Table::named("sites");

/// Default limit of requests per minute for a site. Niconico blocks guests who send more. A person who browses for videos
/// sends fewer.
const REQUESTS_PER_MINUTE: u32 = 20;
/// YouTube blocks guests after about 1,000 requests per hour.
const YOUTUBE_REQUESTS_PER_MINUTE: u32 = 15;
/// Slightly more than a minute, because some requests take longer to arrive than others.
const MINUTE_MS: u64 = 63_000;
/// First pause after a site has blocked this node. It doubles each time until a request of the refused kind succeeds.
const FIRST_PAUSE_MS: u64 = 30_000;
const MAX_PAUSE_MS: u64 = 8 * 3_600_000;
/// Longest pause during an outage. Unlike a block, an outage does not last longer if the node retries.
const MAX_OUTAGE_PAUSE_MS: u64 = 15 * 60_000;

/// This node's usage of a site, as stored in [`SITES`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteUsage {
    /// Times of the last requests, oldest first. Only as many as the limit per minute allows.
    recent: VecDeque<Timestamp>,
    /// The day that the following numbers refer to.
    day: i64,
    /// Requests on that day.
    requests: u64,
    /// Bytes downloaded on that day.
    bytes: u64,
    /// End of the current pause.
    until: Timestamp,
    /// Number of pauses since the last successful request of the refused kind.
    refusals: u32,
    #[serde(default)]
    refused: RequestKind,
    /// Whether the cause of the current pause is that the site no longer accepts the cookies.
    #[serde(default)]
    has_ended_session: bool,
    /// The links of the last two videos that the site gave to a guest, newest first. One of them may be the next that it refuses.
    #[serde(default)]
    last_videos: Vec<String>,
    /// End of the pause for an outage. It is not stored, because the network is often back after a restart.
    #[serde(skip)]
    outage_until: Timestamp,
    /// Number of such pauses since the last successful request.
    #[serde(skip)]
    outage_pauses: u32,
}

/// Sites block the later kinds first, and go on answering the earlier ones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum RequestKind {
    #[default]
    List,
    Details,
    Media,
}

/// The limits for a site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct Rules {
    per_minute: Option<u32>,
    per_day: Option<u64>,
    bytes_per_day: Option<u64>,
    hours: Option<Hours>,
}

/// A pause of a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Closed {
    pub until: Timestamp,
    pub why: Failure,
}

/// A site and its usage, as shown on the Sites page and by the API.
#[derive(Debug, Clone)]
pub struct SiteView {
    /// Host name of the site, with the port if it is not the default one.
    pub site: String,
    pub requests_minute: u64,
    /// Limit of requests per minute. `None` means no limit.
    pub requests_per_minute: Option<u32>,
    pub requests_today: u64,
    pub requests_per_day: Option<u64>,
    pub bytes_today: u64,
    pub bytes_per_day: Option<u64>,
    /// Hours of the day in which the site may be used.
    pub hours: Option<String>,
    /// End of the current pause.
    pub closed_until: Option<Timestamp>,
    /// Code of the reason for the pause.
    pub code: Option<Code>,
    /// The same reason as text.
    pub reason: Option<String>,
    pub cookies: Option<cookies::CookieState>,
}

/// Counts the usage of all sites and applies the limits.
#[derive(Debug)]
pub(super) struct Pace {
    store: Store,
    sites: Mutex<BTreeMap<String, SiteUsage>>,
}

impl Pace {
    pub(super) fn open(store: Store) -> Result<Self, StoreError> {
        let (mut sites, latest) = (BTreeMap::new(), clock::now().plus_ms(2 * MAX_PAUSE_MS));
        for (key, mut usage) in store.scan(&SITES, b"", None, usize::MAX)? {
            // The pause was stored while the clock was wrong.
            if usage.until > latest {
                usage.until = Timestamp::default();
            }
            sites.insert(String::from_utf8_lossy(&key).into_owned(), usage);
        }
        Ok(Self { store, sites: Mutex::new(sites) })
    }

    /// Waits until another request to the site of `url` is allowed.
    ///
    /// # Errors
    /// If the site is paused, or a daily limit or the hours do not allow requests.
    pub(super) async fn ask(&self, options: &SourceOptions, url: &str) -> Result<(), Failure> {
        let (name, rules) = (name_of(options, url), rules(options, url));
        loop {
            let (now, next) = self.change(&key(options, url), |usage| {
                // Read under the lock. Otherwise a request that another job counted in between would seem to be in the
                // future, and would be dropped from the count.
                let now = clock::now();
                if let Some(closed) = usage.closed(&name, &rules, now) {
                    return Err(closed.why);
                }
                let next = usage.next(&rules, now);
                if next <= now {
                    usage.count(&rules, now);
                }
                Ok((now, next))
            })?;
            if next <= now {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(clock::jittered(next.ms_since(now).min(2_000)))).await;
        }
    }

    /// Counts bytes that were downloaded from the site of `url`.
    pub(super) fn downloaded(&self, options: &SourceOptions, url: &str, bytes: u64) {
        self.change(&key(options, url), |usage| {
            usage.turn_day(clock::now());
            usage.bytes += bytes;
        });
    }

    /// Pauses the site of `url`, because it blocks this node.
    pub(super) fn start_pause(&self, options: &SourceOptions, url: &str, kind: RequestKind) {
        self.change(&key(options, url), |usage| usage.refuse(clock::now(), kind));
    }

    /// Pauses the site of `url`, because the site or this node's network is down.
    pub(super) fn start_outage_pause(&self, options: &SourceOptions, url: &str) {
        self.change(&key(options, url), |usage| usage.note_outage(clock::now()));
    }

    /// Records the cause of the pause that has just begun.
    pub(super) fn note_ended_session(&self, options: &SourceOptions, url: &str) {
        self.change(&key(options, url), |usage| usage.has_ended_session = true);
    }

    /// Makes the pause of the site of `url` last until the time that the site has named.
    pub(super) fn extend_pause(&self, options: &SourceOptions, url: &str, until: Timestamp) {
        let until = until.min(clock::now().plus_ms(2 * MAX_PAUSE_MS));
        self.change(&key(options, url), |usage| usage.until = usage.until.max(until));
    }

    /// Ends the pause of the site of `url` for a retry. If the block lasts, the next pause is still longer.
    pub(super) fn end_pause(&self, options: &SourceOptions, url: &str) {
        let key = key(options, url);
        let now = clock::now();
        if self.sites.lock().get(&key).is_some_and(|usage| usage.until.max(usage.outage_until) > now) {
            self.change(&key, |usage| (usage.until, usage.outage_until) = (usage.until.min(now), now));
        }
    }

    /// Records a successful request. With `is_probe`, later refusals are compared with this video.
    pub(super) fn note_success(&self, options: &SourceOptions, url: &str, kind: RequestKind, is_probe: bool) {
        let key = key(options, url);
        let was_paused = |usage: &SiteUsage| usage.refusals > 0 || usage.outage_pauses > 0;
        if is_probe || self.sites.lock().get(&key).is_some_and(was_paused) {
            self.change(&key, |usage| {
                usage.accept(kind);
                if is_probe {
                    usage.last_videos = [url.to_owned()].into_iter().chain(usage.other_video(url)).collect();
                }
            });
        }
    }

    /// The link of another video that the site of `url` has given.
    pub(super) fn other_video(&self, options: &SourceOptions, url: &str) -> Option<String> {
        self.sites.lock().get(&key(options, url))?.other_video(url)
    }

    /// Whether the site of `url` was paused, and has given nothing of the refused kind since.
    pub(super) fn has_refused(&self, options: &SourceOptions, url: &str) -> bool {
        self.sites.lock().get(&key(options, url)).is_some_and(|usage| usage.refusals > 0)
    }

    /// Returns until when the site of `url` is paused and why, or `None` if it is not.
    pub(super) fn closed(&self, options: &SourceOptions, url: &str) -> Option<Closed> {
        let name = name_of(options, url);
        let nothing = SiteUsage::default();
        let sites = self.sites.lock();
        let usage = sites.get(&key(options, url)).unwrap_or(&nothing);
        usage.closed(&name, &rules(options, url), clock::now())
    }

    /// Returns the limit of requests per minute for the site of `url`.
    pub(super) fn per_minute(&self, options: &SourceOptions, url: &str) -> Option<u32> {
        rules(options, url).per_minute
    }

    /// Returns the usage of all known sites, sorted by name.
    pub(super) fn views(&self, options: &SourceOptions) -> Vec<SiteView> {
        let now = clock::now();
        let known = self.sites.lock().clone();
        let mut names: BTreeMap<String, SiteUsage> = BTreeMap::new();
        for (key, usage) in known {
            let (name, via) = key.split_once(' ').unwrap_or((&key, ""));
            // Usage through a different proxy does not count.
            if site::proxy(options, &format!("https://{name}")).unwrap_or_default() == via {
                names.insert(name.to_owned(), usage);
            }
        }
        for name in options.sites.keys().map(|name| name.to_lowercase()).chain(cookies::saved_sites(options))
        {
            names.entry(name).or_default();
        }
        names.iter().map(|(name, usage)| view(options, name, usage, now)).collect()
    }

    fn change<T>(&self, key: &str, change: impl FnOnce(&mut SiteUsage) -> T) -> T {
        let mut sites = self.sites.lock();
        let usage = sites.entry(key.to_owned()).or_default();
        let done = change(usage);
        if let Err(error) = self.store.put(&SITES, key.as_bytes(), &*usage) {
            // The counts stay in memory until the node stops.
            tracing::warn!("could not store the number of requests to {key}: {error}");
        }
        done
    }
}

impl SiteUsage {
    fn other_video(&self, url: &str) -> Option<String> {
        self.last_videos.iter().find(|last| *last != url).cloned()
    }

    fn closed(&self, name: &str, rules: &Rules, now: Timestamp) -> Option<Closed> {
        let closed = |until, code, reason| Some(Closed { until, why: Failure::new(code, reason) });
        if self.until > now && self.has_ended_session {
            return closed(self.until, Code::RateLimited, ENDED_SESSION.to_owned());
        }
        if self.until > now {
            let pause = length(self.until.ms_since(now));
            let why = format!("{name} is limiting requests. The node will retry in {pause}.");
            return closed(self.until, Code::RateLimited, why);
        }
        if self.outage_until > now {
            let pause = length(self.outage_until.ms_since(now));
            let why = format!("{name} is down, or this node is offline. The node will retry in {pause}.");
            return closed(self.outage_until, Code::Outage, why);
        }
        let local = clock::local(now);
        if let Some(hours) = rules.hours
            && let Some(ms) = hours.opens_in_ms(local.ms)
        {
            let why = format!(
                "Requests to {name} are only allowed at {hours} (set in config.toml). The node will continue then."
            );
            return closed(now.plus_ms(ms), Code::Budget, why);
        }
        let tomorrow = now.plus_ms(clock::DAY_MS - local.ms);
        let today = self.day == local.day;
        if let Some(max) = rules.per_day.filter(|max| today && self.requests >= *max) {
            let why = format!(
                "Today's request limit for {name} ({max}) is reached. The node will continue tomorrow."
            );
            return closed(tomorrow, Code::Budget, why);
        }
        if let Some(max) = rules.bytes_per_day.filter(|max| today && self.bytes >= *max) {
            let max = max as f64 / 1e9;
            let why = format!(
                "Today's limit of {max:.1} GB from {name} is reached. The node will continue tomorrow."
            );
            return closed(tomorrow, Code::Budget, why);
        }
        None
    }

    /// Returns the earliest time for the next request.
    fn next(&mut self, rules: &Rules, now: Timestamp) -> Timestamp {
        // Requests in the future were counted while the clock was wrong.
        self.recent.retain(|at| *at <= now);
        let max = rules.per_minute.map_or(usize::MAX, |max| max as usize);
        let first = self.recent.len().checked_sub(max).and_then(|index| self.recent.get(index));
        first.map_or(now, |at| at.plus_ms(MINUTE_MS))
    }

    fn count(&mut self, rules: &Rules, now: Timestamp) {
        self.turn_day(now);
        self.requests += 1;
        let max = rules.per_minute.unwrap_or(REQUESTS_PER_MINUTE) as usize;
        self.recent.push_back(now);
        while self.recent.len() > max {
            self.recent.pop_front();
        }
    }

    fn accept(&mut self, kind: RequestKind) {
        (self.outage_until, self.outage_pauses) = (Timestamp::default(), 0);
        if kind >= self.refused {
            (self.until, self.refusals, self.refused) = (Timestamp::default(), 0, RequestKind::List);
        }
    }

    fn refuse(&mut self, now: Timestamp, kind: RequestKind) {
        // Several running requests may be rejected at the same time. They count only once.
        if self.until > now {
            return;
        }
        // Nothing of the refused kind has been requested for a day, so this is another block.
        if now.ms_since(self.until) > clock::DAY_MS {
            self.accept(RequestKind::Media);
        }
        (self.refused, self.has_ended_session) = (self.refused.max(kind), false);
        let pause = clock::growing_pause_ms(FIRST_PAUSE_MS, MAX_PAUSE_MS, self.refusals);
        self.until = now.plus_ms(clock::jittered(pause));
        self.refusals += 1;
    }

    fn note_outage(&mut self, now: Timestamp) {
        if self.outage_until <= now {
            let pause = clock::growing_pause_ms(FIRST_PAUSE_MS, MAX_OUTAGE_PAUSE_MS, self.outage_pauses);
            self.outage_until = now.plus_ms(clock::jittered(pause));
            self.outage_pauses += 1;
        }
    }

    fn turn_day(&mut self, now: Timestamp) {
        let day = clock::local(now).day;
        if self.day != day {
            (self.day, self.requests, self.bytes) = (day, 0, 0);
        }
    }
}

fn view(options: &SourceOptions, name: &str, usage: &SiteUsage, now: Timestamp) -> SiteView {
    let url = format!("https://{name}");
    let rules = rules(options, &url);
    let closed = usage.closed(name, &rules, now);
    let today = usage.day == clock::local(now).day;
    let minute = usage.recent.iter().filter(|at| at.plus_ms(60_000) > now).count();
    SiteView {
        site: name.to_owned(),
        requests_minute: minute as u64,
        requests_per_minute: rules.per_minute,
        requests_today: if today { usage.requests } else { 0 },
        requests_per_day: rules.per_day,
        bytes_today: if today { usage.bytes } else { 0 },
        bytes_per_day: rules.bytes_per_day,
        hours: rules.hours.map(|hours| hours.to_string()),
        closed_until: closed.as_ref().map(|closed| closed.until),
        code: closed.as_ref().map(|closed| closed.why.code),
        reason: closed.map(|closed| closed.why.reason),
        cookies: cookies::state(options, &url),
    }
}

/// Returns the key of a count: the site, and the proxy if one is used.
fn key(options: &SourceOptions, url: &str) -> String {
    format!("{} {}", name_of(options, url), site::proxy(options, url).unwrap_or_default())
}

/// Returns the name of a link's site: as in config.toml, otherwise its main domain, otherwise its host and port.
fn name_of(options: &SourceOptions, url: &str) -> String {
    let configured = site::names(options, url).first().map(|name| name.to_lowercase());
    if let Some(name) = configured.or_else(|| site::main_domain(url).map(str::to_owned)) {
        return name;
    }
    let Some(url) = Url::parse(url).ok() else { return String::new() };
    let host = url.host_str().unwrap_or_default().to_lowercase();
    url.port().map_or_else(|| host.clone(), |port| format!("{host}:{port}"))
}

fn rules(options: &SourceOptions, url: &str) -> Rules {
    let default = match site::main_domain(url) {
        Some("youtube.com") => Some(YOUTUBE_REQUESTS_PER_MINUTE),
        _ => (!is_private(url)).then_some(REQUESTS_PER_MINUTE),
    };
    Rules {
        // 0 means no limit.
        per_minute: site::setting(options, url, |site| site.requests_per_minute)
            .or(default)
            .filter(|max| *max > 0),
        per_day: site::setting(options, url, |site| site.requests_per_day).filter(|max| *max > 0),
        bytes_per_day: site::setting(options, url, |site| site.bytes_per_day).filter(|max| *max > 0),
        hours: site::setting(options, url, |site| site.hours),
    }
}

/// Whether a link leads to a private address. There is no default limit for these.
fn is_private(url: &str) -> bool {
    match Url::parse(url).ok().as_ref().and_then(Url::host) {
        Some(Host::Ipv4(ip)) => ip.is_private() || ip.is_loopback() || ip.is_link_local(),
        Some(Host::Ipv6(ip)) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
        Some(Host::Domain(name)) => name == "localhost" || name.ends_with(".local"),
        None => true,
    }
}

fn length(ms: u64) -> String {
    let seconds = ms.div_ceil(1000);
    if seconds < 120 { format!("{seconds} s") } else { format!("{} min", seconds.div_ceil(60)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(1_800_000_000_000);

    fn rules(per_minute: u32) -> Rules {
        Rules { per_minute: Some(per_minute), ..Rules::default() }
    }

    /// Sends requests as early as allowed, and returns their times.
    fn asks(rules: &Rules, times: usize) -> Vec<Timestamp> {
        let (mut usage, mut now, mut sent) = (SiteUsage::default(), NOW, Vec::new());
        for _ in 0..times {
            now = usage.next(rules, now).max(now);
            usage.count(rules, now);
            sent.push(now);
        }
        sent
    }

    #[test]
    fn no_minute_has_more_requests_than_allowed() {
        let sent = asks(&rules(20), 200);
        for (index, at) in sent.iter().enumerate() {
            let minute = sent[index..].iter().take_while(|other| other.ms_since(*at) < 60_000).count();
            assert!(minute <= 20, "{minute} from the {index}th on");
        }
        assert_eq!(sent[19], NOW, "the first requests do not wait");
        assert_eq!(sent[199].ms_since(NOW), 9 * MINUTE_MS, "the limit is used completely");
    }

    #[test]
    fn youtube_gets_fewer_than_a_thousand_requests_per_hour() {
        let sent = asks(&super::rules(&SourceOptions::default(), "https://youtu.be/x"), 1_000);
        assert!(sent[999].ms_since(NOW) > 3_600_000);
    }

    #[test]
    fn daily_limits_start_again_the_next_day() {
        let rules = Rules { per_day: Some(3), bytes_per_day: Some(1_000_000_000), ..Rules::default() };
        let mut usage = SiteUsage::default();
        for _ in 0..3 {
            assert_eq!(usage.closed("example.org", &rules, NOW), None);
            usage.count(&rules, NOW);
        }
        let closed = usage.closed("example.org", &rules, NOW).unwrap();
        assert_eq!(closed.why.code, Code::Budget);
        assert!(closed.until > NOW && closed.until.ms_since(NOW) <= clock::DAY_MS);
        assert_eq!(usage.closed("example.org", &rules, closed.until), None);
        let loaded = SiteUsage { bytes: 1_000_000_000, requests: 0, ..usage };
        assert!(loaded.closed("example.org", &rules, NOW).unwrap().why.reason.contains("1.0 GB"));
    }

    #[test]
    fn the_pause_of_a_site_doubles_with_each_rejection() {
        let mut usage = SiteUsage::default();
        let mut now = NOW;
        for times in 0..12 {
            usage.refuse(now, RequestKind::Details);
            usage.refuse(now, RequestKind::Details);
            let closed = usage.closed("example.org", &Rules::default(), now).unwrap();
            assert_eq!(closed.why.code, Code::RateLimited);
            let pause = (FIRST_PAUSE_MS << times).min(MAX_PAUSE_MS);
            assert!((pause..=pause * 3 / 2).contains(&closed.until.ms_since(now)), "{times}");
            now = closed.until;
            // Lists work during a check for bots.
            usage.accept(RequestKind::List);
        }
        usage.accept(RequestKind::Details);
        assert_eq!(usage, SiteUsage::default());
    }

    #[test]
    fn an_outage_pauses_the_site_briefly_until_a_request_succeeds() {
        let (mut usage, mut now) = (SiteUsage::default(), NOW);
        for times in 0..12 {
            usage.note_outage(now);
            usage.note_outage(now);
            let closed = usage.closed("example.org", &Rules::default(), now).unwrap();
            assert_eq!(closed.why.code, Code::Outage);
            let pause = (FIRST_PAUSE_MS << times).min(MAX_OUTAGE_PAUSE_MS);
            assert!((pause..=pause * 3 / 2).contains(&closed.until.ms_since(now)), "{times}");
            now = closed.until;
        }
        usage.accept(RequestKind::List);
        assert_eq!(usage, SiteUsage::default());
    }

    #[test]
    fn hosts_of_one_site_are_counted_together() {
        let options = SourceOptions::default();
        for (url, name) in [
            ("https://www.nicovideo.jp/watch/sm9", "nicovideo.jp"),
            ("https://nvapi.nicovideo.jp/v1", "nicovideo.jp"),
            ("https://nico.ms/sm9", "nicovideo.jp"),
            ("https://youtu.be/x", "youtube.com"),
            ("https://notyoutube.com/x", "notyoutube.com"),
            ("http://127.0.0.1:8000/x", "127.0.0.1:8000"),
        ] {
            assert_eq!(name_of(&options, url), name);
        }
        assert!(super::rules(&options, "http://127.0.0.1:8000/x").per_minute.is_none());
        assert_eq!(super::rules(&options, "https://vimeo.com/1").per_minute, Some(REQUESTS_PER_MINUTE));
    }
}
