//! Long lists: the question before one that cannot fit, and changes in batches.

use std::{collections::BTreeMap, time::Duration};

use horahora_protocol::Timestamp;
use horahora_system::clock;
use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    html::ReadHtml,
    long_runs::{env_or, record_measurement},
    sites::{node_with_niconico_settings, request_status, tag_url},
    terminal::in_terminal,
};

const NO_LIMIT: &str = "requests_per_minute = 0";
const MAX_PEAK_MIB: u64 = 600;
const LONG: Duration = Duration::from_secs(3_600);
/// Number of listed videos between two lines of progress.
const PROGRESS_VIDEOS: u64 = 10_000;
const QUESTION: &str = "The list does not fit";
/// The video at the end of every tag.
const LAST_VIDEO: &str = "/api/v1/videos/niconico%3Asm30001";

#[tokio::test]
async fn pages_and_terminals_ask_before_a_list_that_cannot_fit_and_scripts_do_not() {
    let fixture = fixture().await.unwrap();
    let (node, folder) = node_with_niconico_settings(&fixture, &fixture.proxy(), NO_LIMIT).await;
    let (large, small) = (tag_url("LARGE_90000"), tag_url("SMALL_2"));
    let inspect = format!("/api/v1/inspect?url={small}");
    node.until("the tools are ready", async || Ok(node.get_as_admin(&inspect).await.is_ok())).await.unwrap();
    node.cli_json(&["config", "set", "total_gb", "1"]).await.unwrap();
    node.cli_json(&["pause", "2"]).await.unwrap();
    assert!(shortage(&node, json!({ "links": [small] })).await.is_null());
    assert!(shortage(&node, json!({ "links": [small, large] })).await["videos"].as_u64() > Some(90_002));
    assert_eq!(shortage(&node, json!({ "videos": 50 })).await["videos"], 50);

    let admin = Browser::admin(&node).await;
    let requests = async || node.get_as_admin("/api/v1/requests").await.unwrap()["items"].take();
    for (path, links) in [("/add", &format!("{small} {large}")), ("/subscriptions", &large)] {
        let page =
            admin.form(path, &[("url", links), ("do", "follow"), ("existing", "1")]).await.html().await;
        assert!(page.contains(QUESTION) && page.contains("Add anyway"), "{page}");
    }
    let file = folder.path().join("links.txt");
    std::fs::write(&file, format!("sm9\n{large}\n")).unwrap();
    assert!(in_terminal(&node, &format!("archive --from {}", file.display()), "n").await.contains(QUESTION));
    assert!(in_terminal(&node, &format!("follow {large} --all"), "n").await.contains(QUESTION));
    assert_eq!(requests().await, json!([]));

    assert!(!in_terminal(&node, &format!("archive {large} --newest 5"), "n").await.contains(QUESTION));
    let id = requests().await[0]["id"].as_str().unwrap().to_owned();
    let (path, newest) =
        (format!("/archive/{id}"), async || request_status(&node, &id).await["options"]["newest"].take());
    assert!(in_terminal(&node, &format!("downloads edit {id} --newest 0"), "n").await.contains(QUESTION));
    assert!(admin.form(&path, &[("do", "edit")]).await.html().await.contains(QUESTION));
    assert_eq!(newest().await, 5);
    admin.form(&path, &[("do", "edit"), ("confirmed", "true")]).await;
    assert!(newest().await.is_null());
    node.cli_json(&["downloads", "edit", &id, "--newest", "5"]).await.unwrap();
    in_terminal(&node, &format!("downloads edit {id} --newest 0"), "y").await;
    assert!(newest().await.is_null());

    admin.form("/add", &[("url", &tag_url("SECOND_90000")), ("confirmed", "true")]).await;
    assert!(node.cli(&["follow", &tag_url("THIRD_90000"), "--all"]).await.unwrap().status.success());
    assert_eq!(requests().await.as_array().unwrap().len(), 3);

    // With this limit, not even the few videos of a creator fit.
    node.cli_json(&["config", "set", "total_gb", "0.001"]).await.unwrap();
    let existing = [("do", "follow"), ("search", "by=niconico%2F4242"), ("existing", "1")];
    assert!(admin.form("/following", &existing).await.html().await.contains(QUESTION));
    assert_eq!(requests().await.as_array().unwrap().len(), 3);
    admin.form("/following", &[&existing[..], &[("confirmed", "true")]].concat()).await;
    assert_eq!(requests().await.as_array().unwrap().len(), 4);
}

#[tokio::test]
async fn changes_of_a_long_request_reach_all_videos_despite_a_crash() {
    // A batch has 1,000 videos.
    change_a_tag(1_200, true).await;
}

/// `HORAHORA_TAG` sets another number of videos. With `HORAHORA_LATE_MEMBER=true`, a third member joins after the pause.
#[tokio::test]
#[ignore = "lists 200,000 videos, which takes long"]
async fn a_request_of_the_maximum_size_stays_within_the_memory_limit() {
    change_a_tag(env_or("HORAHORA_TAG", 200_000), env_or("HORAHORA_LATE_MEMBER", false)).await;
}

/// Adds, pauses and removes a tag in a group. Its videos wait for approval, so that nothing is downloaded.
async fn change_a_tag(videos: u64, has_late_member: bool) {
    let fixture = fixture().await.unwrap();
    let proxy = fixture.proxy();
    let start = || node_with_niconico_settings(&fixture, &proxy, NO_LIMIT);
    let ((founder, _first), (member, _second)) = tokio::join!(start(), start());
    let mut nodes = [founder, member];
    form_group(&nodes).await;
    nodes[0].cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    let has_rule =
        async || Ok(nodes[1].cli_json(&["group", "policy", GROUP]).await?.to_string().contains("always"));
    nodes[1].until("the member has the rule", has_rule).await.unwrap();
    let mut steps = Steps { videos, begun: clock::steady(), peak_mib: 0 };

    let request = request_in_group(&nodes[0], &tag_url(&format!("LARGE_{videos}"))).await;
    let path = format!("/api/v1/requests/{request}");
    for node in &nodes {
        until_listed(node, &path, videos).await;
        let has_ended = async || Ok(node.get_as_admin(&path).await?["next_at"].is_u64());
        node.until_within(LONG, "the listing has ended", has_ended).await.unwrap();
    }
    steps.end("adding", &nodes);

    nodes[0].post(&path, &json!({ "stand": "paused" })).await.unwrap().error_for_status().unwrap();
    for node in &nodes {
        until_paused(node, &path, videos).await;
    }
    steps.end("pausing", &nodes);

    if has_late_member {
        let (late, _third) = start().await;
        let ticket = nodes[0].cli_json(&["invite", GROUP]).await.unwrap()["ticket"].take();
        late.cli_json(&["join", "--links=yes", ticket.as_str().unwrap()]).await.unwrap();
        until_listed(&late, &path, videos).await;
        until_paused(&late, &path, videos).await;
        steps.end("joining a group with", &[late]);
    }

    let is_counted = async || {
        let listed = nodes[0].cli_json(&["follow"]).await?;
        Ok(listed["items"][0]["completeness"]["waiting"] == videos)
    };
    nodes[0].until_within(LONG, "the subscription has its numbers", is_counted).await.unwrap();
    let printed = nodes[0].cli(&["unfollow", &request]).await.unwrap().stdout;
    let printed = String::from_utf8_lossy(&printed);
    assert!(printed.contains(&format!("still queued: {videos}")), "{printed}");
    nodes[0].post(&path, &json!({ "stand": "removed" })).await.unwrap().error_for_status().unwrap();
    nodes[0].kill().await.unwrap();
    nodes[0].restart().await.unwrap();
    nodes[1].post("/api/v1/nodes", &json!({ "address": nodes[0].address().await.unwrap() })).await.unwrap();
    for node in &nodes {
        let is_empty =
            async || Ok(node.get_as_admin(LAST_VIDEO).await.is_err() && codes(node, &path).await.is_empty());
        node.until_within(LONG, "all videos are removed", is_empty).await.unwrap();
    }
    steps.end("removing", &nodes);
    assert!(steps.peak_mib < MAX_PEAK_MIB, "{} MiB", steps.peak_mib);
}

async fn until_listed(node: &Node, path: &str, videos: u64) {
    let (begun, mut reported) = (clock::steady(), 0);
    let is_listed = async || {
        let seen = node.get_as_admin(path).await?;
        let count = seen["count"].as_u64().unwrap_or(0);
        if count >= reported + PROGRESS_VIDEOS {
            reported = count;
            let seconds = clock::steady().ms_since(begun) / 1_000;
            eprintln!("listed {count} videos: {seconds} s, peak memory {} MiB", peak_mib(node));
        }
        Ok(seen["count"] == videos && seen["counts"]["waiting"] == videos)
    };
    node.until_within(LONG, "the tag is listed", is_listed).await.unwrap();
}

async fn until_paused(node: &Node, path: &str, videos: u64) {
    // Reading all videos while they change would slow down the change.
    let is_paused = async || {
        Ok(node.get_as_admin(LAST_VIDEO).await?["code"] == "paused"
            && codes(node, path).await == BTreeMap::from([("paused".to_owned(), videos)]))
    };
    node.until_within(LONG, "all videos are paused", is_paused).await.unwrap();
}

/// The number of a request's videos with each code.
async fn codes(node: &Node, path: &str) -> BTreeMap<String, u64> {
    let (mut codes, mut after) = (BTreeMap::new(), String::new());
    loop {
        let page = node.get_as_admin(&format!("{path}/videos?limit=200{after}")).await.unwrap();
        for video in page["items"].as_array().unwrap() {
            *codes.entry(video["code"].as_str().unwrap_or_default().to_owned()).or_default() += 1;
        }
        let Some(next) = page["next"].as_str() else { return codes };
        after = format!("&after={next}");
    }
}

/// Measures one step after the other. The limit is checked at the end, so that a long run gives all its figures.
struct Steps {
    videos: u64,
    begun: Timestamp,
    peak_mib: u64,
}

impl Steps {
    fn end(&mut self, step: &str, nodes: &[Node]) {
        let peaks: Vec<u64> = nodes.iter().map(peak_mib).collect();
        let seconds = clock::steady().ms_since(self.begun) / 1_000;
        let line = format!("{step} {} videos: {seconds} s, peak memory {peaks:?} MiB", self.videos);
        eprintln!("{line}");
        record_measurement(&line);
        self.peak_mib = peaks.into_iter().fold(self.peak_mib, u64::max);
        self.begun = clock::steady();
    }
}

fn peak_mib(node: &Node) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid().unwrap())).unwrap();
    let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    kib.split_whitespace().next().unwrap().parse::<u64>().unwrap() / 1024
}

async fn shortage(node: &Node, planned: Value) -> Value {
    let response = node.post("/api/v1/estimate", &planned).await.unwrap().error_for_status().unwrap();
    response.json::<Value>().await.unwrap()["shortage"].take()
}
