//! Groups archive complete lists of sites that limit requests. Each node has its own IP address.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use horahora_protocol::Timestamp;
use horahora_system::clock::steady;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    repeated::ensure_downloaded_once,
};
use serde_json::Value;

use crate::support::{
    groups::{form_group, request_in_group},
    long_runs::{env_or, record_measurement},
    sites::tag_url,
};

/// Maximum waiting times. The tests are slow because of the request limits of the sites.
/// Nodes wait for the request limits of several minutes.
const LONG: Duration = Duration::from_secs(600);
const HOURS: Duration = Duration::from_secs(3 * 3600);
/// Requests per minute that the sites accept.
const MAX_PER_MINUTE: usize = 20;

/// State and code of videos by ID.
type Stands = BTreeMap<String, (String, String)>;

#[tokio::test]
async fn group_archives_a_complete_tag_within_the_rate_limit() {
    a_tag_is_archived(2, 10, LONG).await;
}

/// Takes nearly two hours because of the request limit. The environment variable `HORAHORA_TAG` sets another number of
/// videos than 2,000.
#[tokio::test]
#[ignore = "takes two hours"]
async fn five_nodes_archive_a_tag_of_two_thousand_videos() {
    a_tag_is_archived(5, env_or("HORAHORA_TAG", 2_000), HOURS).await;
}

/// Takes half an hour, because a video needs nine requests. `HORAHORA_SPACE` sets another number, below 1,000.
#[tokio::test]
#[ignore = "takes half an hour"]
async fn five_nodes_archive_a_space_of_three_hundred_videos() {
    a_space_is_archived(5, env_or("HORAHORA_SPACE", 300), HOURS).await;
}

/// `HORAHORA_CHANNEL` sets another number of videos.
#[tokio::test]
#[ignore = "takes half an hour"]
async fn five_nodes_archive_a_channel_of_a_thousand_videos() {
    a_channel_is_archived(5, env_or("HORAHORA_CHANNEL", 1_000), HOURS).await;
}

/// Nodes of one group with different IP addresses. The sites block clients with more than 20 requests per minute.
struct Pool {
    fixture: Fixture,
    nodes: Vec<Node>,
    began: Timestamp,
    limit: Duration,
}

impl Pool {
    async fn new(count: usize, limit: Duration) -> Pool {
        let mut fixture = fixture().await.unwrap();
        fixture.set_rule(MAX_PER_MINUTE, LONG);
        let args = format!("--ytdlp-args={}", fixture.ytdlp_args());
        let mut nodes = Vec::new();
        for _ in 0..count {
            let proxy = fixture.another_proxy().await.unwrap();
            nodes.push(Node::start(&["--allow-private-sources", "--proxy", &proxy, &args]).await.unwrap());
        }
        form_group(&nodes).await;
        Pool { fixture, nodes, began: steady(), limit }
    }

    async fn seen(&self, request: &str) -> anyhow::Result<Value> {
        self.nodes[0].get_as_admin(&format!("/api/v1/requests/{request}")).await
    }

    async fn until_some(&self, request: &str, videos: u64) {
        let some = async || Ok(self.seen(request).await?["counts"]["done"].as_u64() >= Some(videos));
        self.nodes[0].until_within(self.limit, "the first videos are archived", some).await.unwrap();
    }

    async fn until_nothing_is_left(&self, request: &str) {
        // A request is not done while its source is still being listed, even if all found videos are complete.
        let ended = async || {
            let seen = self.seen(request).await?;
            let (counts, state) = (&seen["counts"], &seen["state"]);
            Ok(counts["running"] == 0 && counts["waiting"] == 0 && state == "done")
        };
        self.nodes[0].until_within(self.limit, "all available videos are archived", ended).await.unwrap();
    }

    /// State of each video of a request, by the site's ID.
    async fn stands(&self, request: &str) -> anyhow::Result<Stands> {
        let (mut stands, mut after) = (Stands::new(), String::new());
        loop {
            let path = format!("/api/v1/requests/{request}/videos?limit=200{after}");
            let page = self.nodes[0].get_as_admin(&path).await?;
            for video in page["items"].as_array().into_iter().flatten() {
                let word = |key: &str| video[key].as_str().unwrap_or_default().to_owned();
                let id = word("id");
                let ident = id.split_once(':').map_or(&*id, |(_, ident)| ident);
                stands.insert(ident.to_owned(), (word("state"), word("code")));
            }
            match page["next"].as_str() {
                Some(next) => after = format!("&after={next}"),
                None => return Ok(stands),
            }
        }
    }

    /// Requests the source again before the next automatic check. Ends when all videos have the expected state.
    async fn until_all_stand(&self, request: &str, url: &str, expected: &Stands) {
        assert_eq!(request_in_group(&self.nodes[0], url).await, request);
        let mut last = Stands::new();
        let all = async || {
            last = self.stands(request).await?;
            Ok(last == *expected)
        };
        let waited = self.nodes[0].until_within(self.limit, "each video has the expected state", all).await;
        let wrong: Vec<_> = expected.iter().filter(|(id, stand)| last.get(*id) != Some(stand)).collect();
        let more: Vec<_> = last.iter().filter(|(id, _)| !expected.contains_key(*id)).collect();
        waited.unwrap_or_else(|error| panic!("{error}; expected {wrong:?}; too many {more:?}"));
    }

    /// Checks that no video was downloaded twice, and that no node was blocked.
    fn check(&self, what: &str, expected: &Stands) {
        let took = steady().ms_since(self.began) / 1000;
        let is_wrong = |id: &str, state: &str| (self.fixture.served(id) > 0) != (state == "done");
        let wrong: BTreeSet<_> = expected.iter().filter(|(id, (state, _))| is_wrong(id, state)).collect();
        assert!(wrong.is_empty(), "exactly the archived videos are downloaded: {wrong:?}");
        let downloads = expected.keys().map(|id| (id.clone(), self.fixture.served(id)));
        ensure_downloaded_once(&self.nodes, &downloads.filter(|(_, count)| *count > 0).collect(), 0).unwrap();
        let guests = self.fixture.guests();
        assert!(guests.len() > 1, "several nodes took part: {guests:?}");
        assert!(guests.values().all(|(max, bans)| *max <= MAX_PER_MINUTE && *bans == 0), "{guests:?}");
        record_measurement(&format!(
            "{what} by {} nodes in {took} s; each one's busiest minute had {guests:?} requests and bans",
            self.nodes.len()
        ));
    }
}

fn stand(id: impl Into<String>, state: &str, code: &str) -> (String, (String, String)) {
    (id.into(), (state.to_owned(), code.to_owned()))
}

/// A list of a simulated site with numbered videos.
struct List {
    what: &'static str,
    /// Name of the list in the fixture.
    name: String,
    url: String,
    /// Number of the first video, and the number of videos.
    first: u64,
    videos: u64,
    /// ID of a video on the site, and the path that is requested for its download.
    id: fn(u64) -> String,
    asked: fn(&str) -> String,
    /// Videos that fail: the failure in the fixture, and the expected state.
    refused: BTreeMap<u64, (&'static str, &'static str, &'static str)>,
    /// Other entries of the list.
    beside: Vec<(String, (String, String))>,
}

/// While the list is being archived, a video is added and another one is deleted. The reported total is always wrong.
async fn is_archived(list: List, count: usize, limit: Duration) {
    let List { what, name, url, first, videos, id, asked, refused, beside } = list;
    let pool = Pool::new(count, limit).await;
    let fixture = &pool.fixture;
    refused.iter().for_each(|(number, (problem, ..))| fixture.set_error(&id(*number), Some(problem)));
    let request = request_in_group(&pool.nodes[0], &url).await;
    pool.until_some(&request, videos / 4).await;
    fixture.grow(&name, 1);
    let is_untouched =
        |number: &u64| fixture.hits(&asked(&id(*number))) == 0 && !refused.contains_key(number);
    let vanished = (first..first + videos).find(is_untouched);
    vanished.iter().for_each(|number| fixture.vanish(&id(*number)));
    pool.until_nothing_is_left(&request).await;
    let one = |number: u64| match refused.get(&number) {
        Some((_, state, code)) => stand(id(number), state, code),
        // The node may have archived the video before it was deleted.
        None if vanished == Some(number) && fixture.served(&id(number)) == 0 => {
            stand(id(number), "gone", "gone")
        }
        None => stand(id(number), "done", ""),
    };
    let expected: Stands = (first..=first + videos).map(one).chain(beside).collect();
    pool.until_all_stand(&request, &url, &expected).await;
    pool.check(&format!("{videos} videos of {what}"), &expected);
}

/// One video of a hundred was deleted, and one is only for members of a channel.
async fn a_tag_is_archived(count: usize, videos: u64, limit: Duration) {
    const FIRST: u64 = 30_001;
    let name = format!("PACE_{videos}");
    let deleted =
        (FIRST + 2..FIRST + videos).step_by(100).map(|number| (number, ("removed", "gone", "gone")));
    let members_only = (FIRST + 4, ("login", "needs-operator", "login"));
    let list = List {
        what: "a tag",
        url: tag_url(&name),
        name,
        first: FIRST,
        videos,
        id: |number| format!("sm{number}"),
        asked: |id| format!("www.nicovideo.jp/api/watch/v3_guest/{id}"),
        refused: deleted.chain([members_only]).collect(),
        beside: Vec::new(),
    };
    is_archived(list, count, limit).await;
}

/// One video has three parts that the list does not mention. One was removed, and one requires a login.
async fn a_space_is_archived(count: usize, videos: u64, limit: Duration) {
    let name = (9_000 + videos).to_string();
    let parts = (1..=3).map(|part| stand(format!("BV1Part00013_p{part}"), "done", ""));
    let list = List {
        what: "a space",
        url: format!("https://space.bilibili.com/{name}/video"),
        name,
        first: 1,
        videos,
        id: |number| format!("BV1Hora{number:05}"),
        asked: |id| format!("www.bilibili.com/video/{id}"),
        refused: [(2, ("removed", "gone", "gone")), (3, ("login", "needs-operator", "login"))].into(),
        beside: parts.chain([stand("BV1Part00013", "refused", "parts")]).collect(),
    };
    is_archived(list, count, limit).await;
}

/// The channel's lists contain some of its videos again, and unavailable ones.
async fn a_channel_is_archived(count: usize, videos: u64, limit: Duration) {
    let name = format!("usagi_{videos}");
    let list = List {
        what: "a channel",
        url: format!("http://fixtube.test/fixtube/channel/{name}"),
        name,
        first: 1,
        videos,
        id: |number| format!("fxm{number}"),
        asked: |id| format!("fixtube.test/fixtube/api/video/{id}"),
        refused: [(3, ("geo", "needs-operator", "geo"))].into(),
        beside: vec![
            stand("fxm90001", "done", ""),
            stand("fxm90002", "done", ""),
            stand("fxprivate", "needs-operator", "login"),
            stand("fxmembers", "needs-operator", "login"),
            stand("fxremoved", "gone", "gone"),
            stand("fxterminated", "gone", "gone"),
        ],
    };
    is_archived(list, count, limit).await;
}
