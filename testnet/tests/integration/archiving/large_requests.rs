//! Long lists: the question before one that cannot fit, and changes in batches.

use std::{collections::BTreeMap, time::Duration};

use horahora_testnet::cluster::{Node, fixture};
use serde_json::json;

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    html::ReadHtml,
    long_runs::{env_or, record_measurement},
    sites::{node_with_niconico_settings, tag_url},
};

const NO_LIMIT: &str = "requests_per_minute = 0";
const MAX_PEAK_MIB: u64 = 600;
const LONG: Duration = Duration::from_secs(3_600);
const UPDATED: &str = "all videos of the changed downloads are updated";

#[tokio::test]
async fn pages_ask_before_a_list_that_cannot_fit_and_scripts_do_not() {
    let fixture = fixture().await.unwrap();
    let (node, _folder) = node_with_niconico_settings(&fixture, &fixture.proxy(), NO_LIMIT).await;
    node.cli_json(&["config", "set", "total_gb", "1"]).await.unwrap();
    let (large, small) = (tag_url("LARGE_90000"), tag_url("SMALL_2"));
    let inspect = async |url: &str| node.get_as_admin(&format!("/api/v1/inspect?url={url}")).await;
    node.until("the tools are ready", async || Ok(inspect(&small).await.is_ok())).await.unwrap();
    assert!(inspect(&small).await.unwrap()["shortage"].is_null());
    assert!(inspect(&large).await.unwrap()["shortage"]["videos"].as_u64() >= Some(90_000));

    let admin = Browser::admin(&node).await;
    let requests =
        async || node.get_as_admin("/api/v1/requests").await.unwrap()["items"].as_array().unwrap().len();
    for path in ["/add", "/subscriptions"] {
        let page =
            admin.form(path, &[("url", &large), ("do", "follow"), ("existing", "1")]).await.html().await;
        assert!(page.contains("The list does not fit") && page.contains("Add anyway"), "{page}");
    }
    assert_eq!(requests().await, 0);
    node.cli_json(&["pause", "2"]).await.unwrap();
    admin.form("/add", &[("url", &large), ("confirmed", "true")]).await;
    assert!(node.cli(&["follow", &tag_url("OTHER_90000"), "--all"]).await.unwrap().status.success());
    assert_eq!(requests().await, 2);
}

#[tokio::test]
async fn changes_of_a_long_request_reach_all_videos_despite_a_crash() {
    change_a_tag(2_500).await;
}

/// `HORAHORA_TAG` sets another number of videos.
#[tokio::test]
#[ignore = "lists 200,000 videos, which takes long"]
async fn a_request_of_the_maximum_size_stays_within_the_memory_limit() {
    change_a_tag(env_or("HORAHORA_TAG", 200_000)).await;
}

/// Adds, pauses and removes a tag in a group of two. Its videos wait for approval, so that nothing is downloaded.
async fn change_a_tag(videos: u64) {
    let fixture = fixture().await.unwrap();
    let proxy = fixture.proxy();
    let start = || node_with_niconico_settings(&fixture, &proxy, NO_LIMIT);
    let ((founder, _first), (member, _second)) = tokio::join!(start(), start());
    let mut nodes = [founder, member];
    form_group(&nodes).await;
    nodes[0].cli_json(&["group", "policy", GROUP, "--approve", "always"]).await.unwrap();
    let request = request_in_group(&nodes[0], &tag_url(&format!("LARGE_{videos}"))).await;
    let path = format!("/api/v1/requests/{request}");
    // Each view of a growing request counts all its videos, which would slow down the listing.
    let has_ended = async || Ok(nodes.iter().any(|node| node.log().contains("job done job=\"list/")));
    nodes[0].until_within(LONG, "the listing has ended", has_ended).await.unwrap();
    for node in &nodes {
        let is_listed = async || {
            Ok(node
                .get_as_admin(&path)
                .await
                .is_ok_and(|seen| seen["next_at"].is_u64() && seen["count"] == videos))
        };
        node.until_within(LONG, "the tag is listed", is_listed).await.unwrap();
    }
    check_memory(&nodes, videos, "adding");

    nodes[0].post(&path, &json!({ "stand": "paused" })).await.unwrap().error_for_status().unwrap();
    until_updated(&nodes, 1).await;
    for node in &nodes {
        assert_eq!(codes(node, &path).await, BTreeMap::from([("paused".to_owned(), videos)]));
    }
    check_memory(&nodes, videos, "pausing");

    nodes[0].post(&path, &json!({ "stand": "removed" })).await.unwrap().error_for_status().unwrap();
    nodes[0].kill().await.unwrap();
    nodes[0].restart().await.unwrap();
    nodes[1].post("/api/v1/nodes", &json!({ "address": nodes[0].address().await.unwrap() })).await.unwrap();
    until_updated(&nodes[1..], 2).await;
    for node in &nodes {
        let is_empty = async || Ok(codes(node, &path).await.is_empty());
        node.until_within(LONG, "all videos are removed", is_empty).await.unwrap();
    }
    check_memory(&nodes, videos, "removing");
}

async fn until_updated(nodes: &[Node], times: usize) {
    for node in nodes {
        let is_updated = async || Ok(node.log().matches(UPDATED).count() >= times);
        node.until_within(LONG, "the change has reached all videos", is_updated).await.unwrap();
    }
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

fn check_memory(nodes: &[Node], videos: u64, step: &str) {
    let peak_mib = |node: &Node| {
        let status = std::fs::read_to_string(format!("/proc/{}/status", node.pid().unwrap())).unwrap();
        let kib = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        kib.split_whitespace().next().unwrap().parse::<u64>().unwrap() / 1024
    };
    let peaks: Vec<u64> = nodes.iter().map(peak_mib).collect();
    record_measurement(&format!("peak memory after {step} {videos} videos: {peaks:?} MiB"));
    assert!(peaks.iter().all(|peak| *peak < MAX_PEAK_MIB), "{step}: {peaks:?} MiB");
}
