//! Videos are downloaded only after the approval of a member, if the group's rules require this.

use horahora_testnet::{
    cluster::{Node, TINY_LIMITS, fixture},
    fixture::Fixture,
};
use serde_json::Value;
use tempfile::TempDir;

use crate::support::{
    groups::{GROUP, form_group, request_in_group},
    sites::{node_with_niconico_settings, request_status, tag_url},
};

const FIRST: u64 = 30_001;

/// A node without a request limit for the simulated Niconico. The returned folder must exist as long as the node.
async fn node(fixture: &Fixture) -> (Node, TempDir) {
    node_with_niconico_settings(fixture, &fixture.proxy(), "requests_per_minute = 0").await
}

async fn stands(node: &Node, numbers: impl Iterator<Item = u64>) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for number in numbers {
        // Members that did not list the video receive the decision a moment later.
        let video =
            node.get_as_admin(&format!("/api/v1/videos/niconico%3Asm{number}")).await.unwrap_or_default();
        let word = |key: &str| video[key].as_str().unwrap_or_default().to_owned();
        all.push((word("state"), word("code")));
    }
    all
}

fn served(fixture: &Fixture, numbers: impl Iterator<Item = u64>) -> u64 {
    numbers.map(|number| fixture.served(&format!("sm{number}"))).sum()
}

/// Runs a command on a node. If it fails, returns its error message.
async fn approve(node: &Node, args: &[&str]) {
    let output = node.cli(&[&["approve"], args].concat()).await.unwrap();
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
}

async fn becomes(node: &Node, number: u64, state: &str, code: &str) {
    let what = format!("sm{number} is {state} {code}");
    let there = async || {
        let found = stands(node, std::iter::once(number)).await;
        Ok(found == [(state.to_owned(), code.to_owned())])
    };
    node.until(&what, there).await.unwrap();
}

#[tokio::test]
async fn approval_applies_to_the_whole_group_and_known_creators_need_none() {
    let fixture = fixture().await.unwrap();
    let ((a, _first), (b, _second)) = (node(&fixture).await, node(&fixture).await);
    let nodes = [a, b];
    form_group(&nodes).await;
    let [a, b] = &nodes;
    a.cli_json(&["group", "policy", GROUP, "--approve", "new-creators"]).await.unwrap();
    let has_arrived =
        async || Ok(b.cli_json(&["group", "policy", GROUP]).await?["approve"] == "new-creators");
    b.until("the new rules have arrived", has_arrived).await.unwrap();
    // The node is a member, but not an admin.
    let output = b.cli(&["group", "policy", GROUP, "--approve", "never"]).await.unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("nly an admin"), "{output:?}");
    request_in_group(a, &tag_url("NEWCOMERS_6")).await;
    let group = b.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/approvals?group={group}");
    b.until("all videos are waiting", async || Ok(b.get_as_admin(&path).await?["waiting"] == 6))
        .await
        .unwrap();
    assert_eq!(b.get_as_admin(&path).await.unwrap()["creators"].as_array().unwrap().len(), 2);
    // sm30001, 2, 4 and 5 are by one creator, 3 and 6 by another.
    approve(b, &["niconico:sm30001", "--group", GROUP]).await;
    becomes(a, 30_001, "done", "").await;
    becomes(b, 30_001, "done", "").await;
    // The group now has a video by this creator.
    for number in [30_002, 30_004, 30_005] {
        becomes(a, number, "done", "").await;
    }
    becomes(a, 30_003, "waiting", "approval").await;
    approve(b, &["niconico:sm30003", "--refuse", "--group", GROUP]).await;
    becomes(a, 30_003, "refused", "disapproved").await;
    assert_eq!(served(&fixture, FIRST..FIRST + 6), 4);
}

#[tokio::test]
async fn approved_and_requested_videos_start_from_the_middle_of_a_long_queue() {
    const VIDEOS: u64 = 24;
    let fixture = fixture().await.unwrap();
    let dir = TempDir::with_prefix("horahora-queue-").unwrap();
    std::fs::write(dir.path().join("config.toml"), "[sites.\"nicovideo.jp\"]\nrequests_per_minute = 0\n")
        .unwrap();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, &format!("{TINY_LIMITS}1")];
    let node = Node::start_in(dir.path(), &options).await.unwrap();
    let waiting = async |group: &str, words: &str| {
        node.cli_json(&["approve", "--group", group, "--search", words]).await.unwrap()["found"].take()
    };
    let other_list = format!("{}/fixtube/user/m_3", fixture.site());
    for (group, url, videos) in
        [(GROUP, tag_url(&format!("LONG_{VIDEOS}")), VIDEOS), ("Second", other_list, 3)]
    {
        node.cli_json(&["group", "create", group, "--public"]).await.unwrap();
        node.cli_json(&["group", "policy", group, "--approve", "always"]).await.unwrap();
        node.cli_json(&["archive", &url, "--group", group]).await.unwrap();
        node.until("the list waits", async || Ok(waiting(group, "").await == videos)).await.unwrap();
    }
    for words in ["sm30012", "https://www.nicovideo.jp/watch/sm30012?ref=x"] {
        assert_eq!(waiting(GROUP, words).await, 1, "{words}");
    }
    approve(&node, &["niconico:sm30012", "--group", GROUP]).await;
    becomes(&node, 30_012, "done", "").await;

    let request = request_in_group(&node, "https://www.nicovideo.jp/watch/sm30017").await;
    let is_listed = async || Ok(request_status(&node, &request).await["count"] == 1);
    node.until("the link is listed", is_listed).await.unwrap();
    node.cli_json(&["pause", "2"]).await.unwrap();
    node.cli_json(&["group", "policy", GROUP, "--approve", "never"]).await.unwrap();
    let are_known = async || {
        let jobs = node.get_as_admin("/api/v1/jobs").await?["items"].take();
        let is_known = |job: &&Value| job["kind"] == "capture" && job["group"].is_string();
        Ok(jobs.as_array().into_iter().flatten().filter(is_known).count() as u64 == VIDEOS - 1)
    };
    node.until("the group can claim all other videos", are_known).await.unwrap();
    node.cli_json(&["resume"]).await.unwrap();
    let second_download = || {
        let log = node.log();
        let mut starts =
            log.lines().filter(|line| line.contains("job assigned") && line.contains("capture/"));
        starts.nth(1).map(str::to_owned)
    };
    node.until("a download has started", async || Ok(second_download().is_some())).await.unwrap();
    assert!(second_download().unwrap().contains("sm30017"), "{:?}", second_download());
}

#[tokio::test]
async fn missing_creators_and_tags_are_fetched_before_approval() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node(&fixture).await;
    node.cli_json(&["group", "policy", "--approve", "always"]).await.unwrap();
    // The lists of this site contain titles and times, but no creators and tags.
    let url = format!("{}/fixtube/user/m_3", fixture.site());
    node.request(&url).await.unwrap();
    let is_announced = async || {
        let queue = node.get_as_admin("/api/v1/approvals?q=bunny").await?;
        Ok(queue["found"] == 3 && queue["creators"][0]["count"] == 3)
    };
    node.until("creators and tags are known", is_announced).await.unwrap();
    let queue = node.get_as_admin("/api/v1/approvals").await.unwrap();
    assert_eq!(queue["creators"][0]["name"], "うさぎP", "{queue}");
    assert_eq!((1..=3).map(|n| fixture.served(&format!("fxm{n}"))).sum::<u64>(), 0);
    approve(&node, &["--creator", "fixtube/u1"]).await;
    let done = async || Ok((1..=3).all(|n| fixture.served(&format!("fxm{n}")) == 1));
    node.until("all videos are downloaded", done).await.unwrap();
}
