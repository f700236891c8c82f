//! The main job at full size: three empty nodes follow the README, and a whole collection becomes safe without help.

use std::{collections::BTreeSet, fs, path::Path, time::Duration};

use anyhow::Result;
use horahora_system::clock;
use horahora_testnet::{
    chaos::done,
    cluster::{Node, fixture, samples, tools},
};
use horahora_testnet::{cluster::IN_ADVANCE, ports::fixed_address};
use reqwest::Method;
use serde_json::Value;

use crate::support::long_runs::env_or;

const LARGE_FILES: usize = 5;
/// One in this number of clips is tall enough for a lower resolution.
const TALL_SHARE: usize = 20;
/// The mark in the video stream of the samples.
const STAMP: &[u8] = b"horahora-fixture";
/// Frequent questions would take processor time from the nodes, and change the measured times.
const POLL: Duration = Duration::from_secs(2);
/// Time without any progress after which the group is stuck.
const STUCK_MS: u64 = 600_000;

#[tokio::test]
#[ignore = "imports and copies 1,000 videos; `testnet/test.sh --long` runs it"]
async fn a_whole_collection_becomes_safe_although_each_node_is_killed() {
    let (count, large_mb) = (env_or("HORAHORA_COLLECTION", 1_000), env_or("HORAHORA_LARGE_MB", 200));
    let (fixture, folder) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let originals = write_collection(folder.path(), count, large_mb).await;
    assert_eq!(originals.len(), count, "all files differ");
    let mut nodes = Vec::new();
    for name in ["attic", "barn", "cellar"] {
        // Lower resolutions add revisions while the copies run.
        let options =
            [IN_ADVANCE, "--proxy", &fixture.proxy(), "--name", name, "--listen", &fixed_address().unwrap()];
        nodes.push(Node::start(&options).await.unwrap());
    }
    run(&nodes[0], &["group", "create", "YTPMV Keepers", "--private"]).await;
    run(&nodes[0], &["group", "add-videos"]).await;
    let ticket = run(&nodes[0], &["invite", "--uses", "2"]).await;
    for friend in &nodes[1..] {
        run(friend, &["join", "--links=yes", ticket.trim()]).await;
        run(friend, &["group", "add-videos"]).await;
    }

    let begun = clock::steady();
    let report = |text: &str| eprintln!("{:>5} s  {text}", clock::steady().ms_since(begun) / 1000);
    // The command waits for the whole import, and ends when its node is killed.
    let import = ["import", folder.path().to_str().unwrap()];
    tokio::select! {
        _ = run(&nodes[0], &import) => {}
        () = until_safe(&nodes[..1], count / 4, false) => {}
    }
    for number in 0..nodes.len() {
        until_safe(&nodes[..1], count * (number + 1) / 4, false).await;
        nodes[number].kill().await.unwrap();
        nodes[number].restart().await.unwrap();
        report(&format!("{} of 4 quarters are safe; killed and started node {}", number + 1, number + 1));
    }
    until_safe(&nodes, count, false).await;
    report(&format!("all {count} videos are safe"));
    until_safe(&nodes, count, true).await;
    report("all lower resolutions are made and copied");
    for node in &nodes {
        let is_safe = async || Ok(run(node, &["safety"]).await.contains("The archive is safe"));
        node.until("the command reports a safe archive", is_safe).await.unwrap();
    }

    nodes[0].stop().await.unwrap();
    let (mut returned, mut with_lower) = (BTreeSet::new(), 0);
    for video in videos(&nodes[1]).await {
        let media = format!("/media/{}", video["manifest"].as_str().unwrap());
        returned.insert(*blake3::hash(&download(&nodes[1], &format!("{media}/original/0")).await).as_bytes());
        let description = download(&nodes[1], &format!("{media}/manifest.mpd")).await;
        with_lower += usize::from(String::from_utf8_lossy(&description).contains("v240"));
    }
    assert!(returned == originals, "{} originals are missing", originals.difference(&returned).count());
    assert_eq!(with_lower, (count - LARGE_FILES).div_ceil(TALL_SHARE), "videos with a lower resolution");
    report("all originals came back with the first node off");
}

/// Writes distinct videos, and returns their hashes.
async fn write_collection(folder: &Path, count: usize, large_mb: usize) -> BTreeSet<[u8; 32]> {
    let (samples, ffmpeg) = (samples().await.unwrap(), tools().await.unwrap().ffmpeg);
    for number in 0..count - LARGE_FILES {
        let sample = if number.is_multiple_of(TALL_SHARE) { "good.mp4" } else { "mini.mp4" };
        let mut bytes = fs::read(samples.join(sample)).unwrap();
        let at = bytes.windows(STAMP.len()).position(|window| window == STAMP).unwrap();
        bytes[at..at + STAMP.len()].copy_from_slice(format!("{number:016}").as_bytes());
        fs::write(folder.join(format!("{number:05} clip.mp4")), bytes).unwrap();
    }
    for number in 0..LARGE_FILES {
        // Noise does not compress, so a short video with few lines is large.
        let arguments = format!(
            "-v error -f lavfi -i color=gray:size=384x216:rate=25,noise=alls=100:allf=t:all_seed={number} \
             -c:v libx264 -preset ultrafast -qp 10 -g 25 -pix_fmt yuv420p -fs {large_mb}M"
        );
        let file = folder.join(format!("{:05} noise.mp4", number * count / LARGE_FILES));
        let arguments: Vec<_> = arguments.split(' ').chain(file.to_str()).collect();
        done(ffmpeg.to_str().unwrap(), &arguments).await.unwrap();
    }
    let files = fs::read_dir(folder).unwrap().map(|entry| fs::read(entry.unwrap().path()).unwrap());
    files.map(|bytes| *blake3::hash(&bytes).as_bytes()).collect()
}

/// Waits until each node shows this number of safe videos. With `until_idle`, no job for a video may be left either.
async fn until_safe(nodes: &[Node], count: usize, until_idle: bool) {
    let (mut polls, mut last) = (tokio::time::interval(POLL), (Vec::new(), clock::steady()));
    loop {
        polls.tick().await;
        let mut states = Vec::new();
        for node in nodes {
            states.push(safe_videos_and_jobs(node).await.unwrap());
        }
        if states.iter().all(|(safe, jobs)| *safe >= count as u64 && (jobs.is_empty() || !until_idle)) {
            return;
        }
        if states != last.0 {
            last = (states, clock::steady());
        }
        assert!(clock::steady().ms_since(last.1) < STUCK_MS, "safe videos and jobs stay at {:?}", last.0);
    }
}

async fn safe_videos_and_jobs(node: &Node) -> Result<(u64, Vec<Value>)> {
    let (safety, jobs) =
        (node.get_as_admin("/api/v1/safety").await?, node.get_as_admin("/api/v1/jobs").await?);
    let safe = items(&safety["states"]).find(|state| state["state"] == "safe");
    let jobs = items(&jobs["items"]).filter(|job| job["kind"] != "list").map(|job| job["id"].clone());
    Ok((safe.and_then(|state| state["videos"].as_u64()).unwrap_or(0), jobs.collect()))
}

async fn videos(node: &Node) -> Vec<Value> {
    let (mut videos, mut after) = (Vec::new(), String::new());
    loop {
        let page = node.get_as_admin(&format!("/api/v1/videos?limit=200{after}")).await.unwrap();
        videos.extend(items(&page["items"]).cloned());
        let Some(next) = page["next"].as_str() else { return videos };
        after = format!("&after={next}");
    }
}

async fn download(node: &Node, path: &str) -> bytes::Bytes {
    let response = node.http_request(Method::GET, path).bearer_auth(node.token()).send().await.unwrap();
    response.error_for_status().unwrap().bytes().await.unwrap()
}

async fn run(node: &Node, arguments: &[&str]) -> String {
    let output = node.cli(arguments).await.unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
