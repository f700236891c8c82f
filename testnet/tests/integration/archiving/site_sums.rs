//! A subscription has exactly the videos that its site offers, whatever happens to the node, and every member sees what is missing.

use std::{collections::BTreeSet, fs};

use fastrand::Rng;
use horahora_testnet::{
    chaos::clock,
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::{
        Fixture, Upload,
        youtube::{COOKIES, watch_url},
    },
};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{
    groups::{GROUP, form_group},
    python::test_driver,
    sites::request_status,
};

const USER: &str = "5000";
const HOUR_S: i64 = 3_600;
const DAY_S: i64 = 24 * HOUR_S;
/// Longer than any interval between two listings.
const LONG_S: i64 = 9 * DAY_S;
/// The node starts in the past, because YouTube has no dates in the future. yt-dlp keeps the real time.
const START_S: i64 = -25 * DAY_S;
const OLD_DAYS: u64 = 400;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Site {
    Niconico,
    Bilibili,
    YouTube,
}

/// A creator on a made-up site, with the record of its own videos.
struct Creator<'a> {
    site: Site,
    fixture: &'a Fixture,
    /// The oldest first.
    ids: Vec<String>,
}

impl<'a> Creator<'a> {
    fn new(site: Site, fixture: &'a Fixture) -> Self {
        fixture.youtube().set(json!({ "site": { "page_size": 2 } }));
        Self { site, fixture, ids: Vec::new() }
    }

    fn url(&self) -> String {
        match self.site {
            Site::Niconico => format!("https://www.nicovideo.jp/user/{USER}/video"),
            Site::Bilibili => format!("https://space.bilibili.com/{USER}/video"),
            Site::YouTube => "https://www.youtube.com/@own".to_owned(),
        }
    }

    /// An inner list is a hidden collection on Bilibili, and the tab of streams on YouTube, which gets every third video.
    fn upload(&mut self, days_ago: u64, is_episode: bool) {
        let number = u32::try_from(self.ids.len()).unwrap() + 1;
        let at_s =
            horahora_system::clock::now().0 / 1_000 - days_ago * DAY_S.cast_unsigned() + u64::from(number);
        self.fixture.upload(USER, Upload { number, at_s, is_episode });
        self.ids.push(match self.site {
            Site::Niconico => format!("niconico:sm{number}"),
            Site::Bilibili => format!("bilibili:BV1Hora{number:05}"),
            Site::YouTube => format!("youtube:own{number:08}"),
        });
        if self.site == Site::YouTube {
            let id = |number: u32| format!("own{number:08}");
            let tab = |is_inner: bool| -> Vec<_> {
                (1..=number).rev().filter(|number| number.is_multiple_of(3) == is_inner).map(id).collect()
            };
            self.fixture.youtube().set(json!({
                "videos": { id(number): { "channel": "@own", "days_ago": days_ago } },
                "channels": { "@own": { "videos": tab(false), "streams": tab(true) } },
            }));
        }
    }
}

async fn start_node(fixture: &Fixture, seed: u64) -> (Node, TempDir) {
    let dir = TempDir::with_prefix("horahora-sums-").unwrap();
    let unlimited = |site| format!("[sites.\"{site}\"]\nrequests_per_minute = 0\n");
    let config = ["nicovideo.jp", "bilibili.com", "youtube.com"].map(unlimited).concat();
    fs::write(dir.path().join("config.toml"), config).unwrap();
    let (args, limits) = (format!("--ytdlp-args={}", fixture.ytdlp_args()), format!("{TINY_LIMITS}{seed}"));
    let options = ["--allow-private-sources", "--proxy", &fixture.proxy(), &args, &limits];
    (Node::start_in(dir.path(), &options).await.unwrap(), dir)
}

async fn run(node: &Node, args: &[&str]) {
    let output = node.cli(args).await.unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
}

/// Listed videos then wait, which saves the time of their downloads.
async fn require_approval(nodes: &[Node]) {
    form_group(nodes).await;
    run(&nodes[0], &["group", "policy", GROUP, "--approve", "always"]).await;
}

async fn only_request(node: &Node) -> anyhow::Result<Value> {
    Ok(node.get_as_admin("/api/v1/requests").await?["items"][0].take())
}

async fn is_listing(node: &Node) -> anyhow::Result<bool> {
    let jobs = node.get_as_admin("/api/v1/jobs").await?;
    Ok(jobs["items"].as_array().unwrap().iter().any(|job| job["kind"] == "list"))
}

/// Waits until the request has these videos and no others, and counts them all.
async fn until_listed(node: &Node, expected: &[String], step: &str) {
    let expected: BTreeSet<_> = expected.iter().map(String::as_str).collect();
    let is_equal = async || {
        let request = only_request(node).await?;
        let listed: BTreeSet<_> =
            request["videos"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
        let sum = |name: &str| request["completeness"][name].as_u64().unwrap_or(0);
        let sums = [sum("on_site"), sum("waiting"), sum("missing")];
        Ok(listed == expected
            && sums == [listed.len() as u64, listed.len() as u64, 0]
            && !is_listing(node).await?)
    };
    if let Err(error) = node.until(step, is_equal).await {
        panic!("{error:#}\nexpected {expected:?}\n{}", only_request(node).await.unwrap());
    }
}

async fn subscription_equals_the_site(site: Site) {
    let seed = std::env::var("HORAHORA_TEST_SEED").map_or(1, |seed| seed.parse().unwrap());
    let (mut chance, fixture) = (Rng::with_seed(seed), fixture().await.unwrap());
    let (node, _dir) = start_node(&fixture, seed).await;
    let mut nodes = [node];
    clock::restart_with_own_clock(&mut nodes[0]).await.unwrap();
    nodes[0].stop().await.unwrap();
    clock::set(nodes[0].data(), START_S).unwrap();
    nodes[0].restart().await.unwrap();
    require_approval(&nodes).await;
    let [mut node] = nodes;

    let (mut creator, old) = (Creator::new(site, &fixture), chance.usize(7..=9));
    (0..old).for_each(|index| creator.upload(OLD_DAYS, index == 0 || chance.u8(..4) == 0));
    run(&node, &["follow", &creator.url(), "--group", GROUP]).await;
    until_listed(&node, &[], "the subscription starts without old videos").await;
    let id = only_request(&node).await.unwrap()["id"].as_str().unwrap().to_owned();

    // The time for which the node is off, and whether the subscription is also paused. After an hour only a check is due.
    let mut absences = [(LONG_S, false), (LONG_S, true), (HOUR_S, false)];
    chance.shuffle(&mut absences[1..]);
    let mut offset_s = START_S;
    for (off_s, is_paused) in absences {
        if is_paused {
            run(&node, &["downloads", "pause", &id]).await;
        }
        node.stop().await.unwrap();
        offset_s += off_s;
        let (uploads, days_ago) = (chance.usize(4..=7), (offset_s / DAY_S).unsigned_abs() + 1);
        (0..uploads).for_each(|index| {
            creator.upload(days_ago, off_s == LONG_S && (index == 0 || chance.u8(..4) == 0))
        });
        clock::set(node.data(), offset_s).unwrap();
        node.restart().await.unwrap();
        if is_paused {
            run(&node, &["downloads", "resume", &id]).await;
        }
        until_listed(
            &node,
            &creator.ids[old..],
            &format!("seed {seed}: off for {off_s} s, paused: {is_paused}"),
        )
        .await;
    }
    run(&node, &["follow", &creator.url(), "--all", "--group", GROUP]).await;
    until_listed(&node, &creator.ids, &format!("seed {seed}: wider options")).await;
}

#[tokio::test]
async fn a_subscription_on_niconico_equals_the_site() {
    subscription_equals_the_site(Site::Niconico).await;
}

#[tokio::test]
async fn a_subscription_on_bilibili_equals_the_site() {
    subscription_equals_the_site(Site::Bilibili).await;
}

#[tokio::test]
async fn a_subscription_on_youtube_equals_the_site() {
    subscription_equals_the_site(Site::YouTube).await;
}

#[tokio::test]
async fn lists_have_their_counts_and_hidden_videos() {
    test_driver("site_lists.py").await;
}

#[tokio::test]
async fn every_member_sees_a_cut_list_on_each_site_until_one_reads_the_rest() {
    let fixture = fixture().await.unwrap();
    let ((first, _first_dir), (second, _second_dir)) =
        (start_node(&fixture, 1).await, start_node(&fixture, 2).await);
    let mut nodes = [first, second];
    require_approval(&nodes).await;
    let mut creator = Creator::new(Site::YouTube, &fixture);
    (0..3).for_each(|_| creator.upload(OLD_DAYS, false));
    fixture
        .youtube()
        .set(json!({ "playlists": { "PLcutcutcutcutcut0": ["own00000001", "own00000002", "own00000003"] } }));
    let cut = |entries: Option<usize>| {
        fixture.cut_list(USER, entries);
        fixture.youtube().set(json!({ "site": { "ends_after": entries } }));
    };
    cut(Some(1));
    let users = [Site::Niconico, Site::Bilibili].map(|site| Creator::new(site, &fixture).url());
    let mut ids = Vec::new();
    for url in
        users.into_iter().chain(["https://www.youtube.com/playlist?list=PLcutcutcutcutcut0".to_owned()])
    {
        let body = json!({ "url": url, "group": nodes[0].group(GROUP).await.unwrap()["id"] });
        let request: Value = nodes[0].post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
        ids.push(request["id"].as_str().unwrap().to_owned());
    }
    let until_missing = async |node: &Node, missing: u64| {
        for id in &ids {
            let has_sums = async || {
                let request = node.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap_or_default();
                Ok(request["completeness"]["on_site"] == 3 && request["completeness"]["missing"] == missing)
            };
            node.until(&format!("{missing} videos of {id} are missing"), has_sums).await.unwrap();
        }
    };
    for node in &nodes {
        until_missing(node, 2).await;
        node.until("the listings have ended", async || Ok(!is_listing(node).await?)).await.unwrap();
    }

    cut(None);
    for id in &ids {
        run(&nodes[1], &["downloads", "retry", id]).await;
    }
    for node in &mut nodes {
        until_missing(node, 0).await;
    }
}

async fn save_cookies(node: &Node, site: &str, cookies: &str) {
    let request = node.http_request(Method::PUT, &format!("/api/v1/sites/{site}/cookies"));
    let request = request.bearer_auth(node.token()).json(&json!({ "cookies": cookies }));
    request.send().await.unwrap().error_for_status().unwrap();
}

#[tokio::test]
async fn an_ended_session_costs_no_video_and_new_cookies_end_the_block() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = start_node(&fixture, 1).await;
    let cookies = |session: &str| format!(".nicovideo.jp\tTRUE\t/\tFALSE\t0\tuser_session\t{session}\n");
    save_cookies(&node, "nicovideo.jp", &cookies("ended")).await;
    let id = node.request("https://www.nicovideo.jp/mylist/2").await.unwrap();
    let is_blocked = async || {
        let (sites, request) = (node.get_as_admin("/api/v1/sites").await?, request_status(&node, &id).await);
        let reason = request["reason"].as_str().unwrap_or_default();
        Ok(sites.to_string().contains("were withdrawn by the site")
            && request["counts"]
                == json!({ "done": 0, "running": 0, "failed": 0, "skipped": 0, "waiting": 2, "deleted": 0 })
            && reason.contains("has ended the session"))
    };
    node.until("the site is paused, and names the cookies", is_blocked).await.unwrap();
    save_cookies(&node, "nicovideo.jp", &cookies("new")).await;
    assert_eq!(node.settled(&id, &["done"]).await.unwrap()["counts"]["done"], 2);
}

#[tokio::test]
async fn a_members_only_video_is_not_gone_and_new_cookies_retry_it() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = start_node(&fixture, 1).await;
    fixture.youtube().set(json!({ "playlists": { "PLmembersmembers00": ["members____"] } }));
    let id = node.request("https://www.youtube.com/playlist?list=PLmembersmembers00").await.unwrap();
    let sums = node.settled(&id, &["needs-operator"]).await.unwrap()["completeness"].take();
    assert_eq!([&sums["on_site"], &sums["gone"], &sums["missing"]], [1, 0, 1], "{sums}");
    save_cookies(&node, "youtube.com", COOKIES).await;
    node.settled(&id, &["done"]).await.unwrap();
}

#[tokio::test]
async fn the_first_retry_with_cookies_works_in_a_default_group() {
    let fixture = fixture().await.unwrap();
    let ((first, _first_dir), (second, _second_dir)) =
        (start_node(&fixture, 1).await, start_node(&fixture, 2).await);
    let nodes = [first, second];
    form_group(&nodes).await;
    run(&nodes[0], &["audience", "--links", "--group", GROUP]).await;
    let id = nodes[0].request(&watch_url("members____")).await.unwrap();
    nodes[0].settled(&id, &["needs-operator"]).await.unwrap();
    save_cookies(&nodes[0], "youtube.com", COOKIES).await;
    run(&nodes[0], &["downloads", "retry", &id]).await;
    let is_archived =
        async || Ok(nodes[0].get_as_admin("/api/v1/videos/youtube%3Amembers____").await?["state"] == "done");
    nodes[0].until("the video is archived", is_archived).await.unwrap();
}
