//! Ten nodes in three houses keep the copies that their group requires, even if a complete house goes offline.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use horahora_system::clock;
use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
};
use serde_json::Value;

use crate::support::{
    groups::{GROUP, form_group, set_copies},
    imports::{import_folder, write_audio_folder},
};

const NODES: usize = 10;
const HOUSES: usize = 3;
/// Number of copies of each video, including the first one.
const COPIES: usize = 3;
/// The timeout is long, because two cores do the work of ten computers.
const LONG: Duration = Duration::from_secs(1_200);
/// Maximum time until a video plays that only other nodes store.
const FIRST_BYTES_MS: u64 = 5_000;

/// Number of archived videos. `HORAHORA_HOUSES` sets another number.
fn count() -> usize {
    std::env::var("HORAHORA_HOUSES").ok().and_then(|text| text.parse().ok()).unwrap_or(20)
}

/// Complete videos on each node, as reported by the node itself.
async fn holders(nodes: &[&Node]) -> BTreeMap<String, BTreeSet<usize>> {
    let of = async |node: &Node| {
        let (mut whole, mut after) = (Vec::new(), String::new());
        loop {
            let page =
                node.get_as_admin(&format!("/api/v1/videos?limit=200{after}")).await.unwrap_or_default();
            for video in page["items"].as_array().into_iter().flatten() {
                whole.push((video["id"].as_str().unwrap().to_owned(), video["held"] == "whole"));
            }
            let Some(next) = page["next"].as_str() else { return whole };
            after = format!("&after={next}");
        }
    };
    let mut all = BTreeMap::<String, BTreeSet<usize>>::new();
    for (number, videos) in join_all(nodes.iter().map(|node| of(node))).await.into_iter().enumerate() {
        for (video, whole) in videos {
            let user = all.entry(video).or_default();
            if whole {
                user.insert(number);
            }
        }
    }
    all
}

/// Waits until each video has its copies on these nodes, and all of them agree on the nodes with copies.
async fn settle(nodes: &[&Node], what: &str) -> BTreeMap<String, BTreeSet<usize>> {
    let mut found = BTreeMap::new();
    let enough = async || {
        found = holders(nodes).await;
        Ok(found.len() == count() && found.values().all(|who| who.len() >= COPIES))
    };
    nodes[0].until_within(LONG, what, enough).await.unwrap();
    let agree = async || {
        let groups = join_all(nodes.iter().map(|node| node.group(GROUP))).await;
        let mut digests = groups.iter().map(|group| Some(&group.as_ref().ok()?["copies_digest"]));
        let first = digests.next().flatten();
        Ok(first.is_some() && digests.all(|digest| digest == first))
    };
    nodes[0].until_within(LONG, "all nodes agree on the holders of each video", agree).await.unwrap();
    holders(nodes).await
}

/// Bytes that each node downloaded from each connected node since its start.
async fn fetched(nodes: &[&Node]) -> BTreeMap<(String, String), u64> {
    let mut all = BTreeMap::new();
    for node in nodes {
        let known = node.get_as_admin("/api/v1/nodes").await.unwrap();
        for from in known["items"].as_array().unwrap() {
            let id = from["node_id"].as_str().unwrap().to_owned();
            all.insert((node.url(""), id), from["bytes_in"].as_u64().unwrap());
        }
    }
    all
}

/// Downloads the first seconds of a video, like a player.
async fn begin_to_play(node: &Node, video: &str) -> u64 {
    let begun = clock::steady();
    let video = node.get_as_admin(&format!("/api/v1/videos/{}", video.replace(':', "%3A"))).await.unwrap();
    let (manifest, rendition) =
        (video["manifest"].as_str().unwrap(), video["renditions"][0]["id"].as_str().unwrap());
    for file in ["manifest.mpd".to_owned(), format!("{rendition}/init.mp4"), format!("{rendition}/1.m4s")] {
        node.bytes(&format!("/media/{manifest}/{file}")).await.unwrap();
    }
    clock::steady().ms_since(begun)
}

#[tokio::test]
#[ignore = "takes minutes; testnet/test.sh --long runs it"]
async fn videos_play_and_regain_their_copies_after_a_failure_domain_is_lost() {
    fixture().await.unwrap();
    let mut nodes = Vec::new();
    for number in 0..NODES {
        let (name, house) = (format!("n{number}"), format!("house {}", number % HOUSES));
        let address = fixed_address().unwrap();
        let options = [
            "--name",
            &name,
            "--encoders",
            "0",
            "--listen",
            &address,
            "--failure-domain",
            &house,
            "--repair-after-min",
            "1",
        ];
        nodes.push(Node::start(&options).await.unwrap());
    }
    form_group(&nodes).await;
    // Half of the videos come from the house that goes offline later.
    let names: Vec<_> = (0..count()).map(|number| format!("sm{number}")).collect();
    let archived = nodes.iter().zip(names.chunks(count().div_ceil(2))).map(async |(node, names)| {
        let dir = tempfile::tempdir().unwrap();
        let videos: Vec<_> =
            names.iter().map(|name| (name.as_str(), name.as_str(), &["YTPMV"] as &[&str])).collect();
        write_audio_folder(dir.path(), &videos).await;
        import_folder(node, dir.path(), Some(GROUP)).await;
        let all = async || {
            let whole = holders(&[node]).await.into_iter().filter(|(_, user)| !user.is_empty());
            Ok(whole.filter(|(id, _)| names.iter().any(|name| id.ends_with(&format!(":{name}")))).count()
                == names.len())
        };
        node.until_within(LONG, "all videos are archived", all).await.unwrap();
    });
    join_all(archived).await;
    set_copies(&nodes[0], u32::try_from(COPIES - 1).unwrap()).await;
    let all: Vec<_> = nodes.iter().collect();
    let before = settle(&all, "each video has its copies").await;
    let houses =
        |user: &BTreeSet<usize>| user.iter().map(|node| node % HOUSES).collect::<BTreeSet<_>>().len();
    assert!(before.values().all(|user| houses(user) == HOUSES), "each house has one: {before:?}");
    let archive: u64 = {
        let stored = join_all(all.iter().map(|node| node.get_as_admin("/api/v1/scrub"))).await;
        stored.iter().map(|node| node.as_ref().unwrap()["of_bytes"].as_u64().unwrap()).sum()
    };

    let gone: Vec<_> = (0..NODES).filter(|number| number % HOUSES == 0).collect();
    let mut moved = fetched(&all).await;
    for number in &gone {
        nodes[*number].kill().await.unwrap();
    }
    let left: Vec<_> =
        nodes.iter().enumerate().filter(|(number, _)| !gone.contains(number)).map(|(_, node)| node).collect();
    let mut slowest = 0;
    for (number, video) in before.keys().enumerate() {
        slowest = slowest.max(begin_to_play(left[number % left.len()], video).await);
    }
    assert!(slowest < FIRST_BYTES_MS, "the slowest one plays after {slowest} ms");
    settle(&left, "each video has its copies again, in the two houses that are left").await;

    // Data from offline nodes is no longer listed. Restarted nodes have other addresses for their web interfaces.
    moved.extend(fetched(&left).await);
    for number in gone {
        nodes[number].restart().await.unwrap();
    }
    let all: Vec<_> = nodes.iter().collect();
    let together = async || {
        let peers = join_all(all.iter().map(|node| node.get_as_admin("/api/v1/node"))).await;
        Ok(peers
            .iter()
            .all(|node| node.as_ref().is_ok_and(|node| node["connected"].as_u64() >= Some(NODES as u64 - 1))))
    };
    nodes[0].until_within(LONG, "all nodes are connected again", together).await.unwrap();
    settle(&all, "nothing is missing with them").await;
    let idle = async || {
        let jobs: Vec<Result<Value, _>> =
            join_all(all.iter().map(|node| node.get_as_admin("/api/v1/jobs"))).await;
        Ok(jobs
            .iter()
            .all(|jobs| jobs.as_ref().is_ok_and(|jobs| jobs["items"].as_array().is_some_and(Vec::is_empty))))
    };
    nodes[0].until_within(LONG, "no node has a job", idle).await.unwrap();
    let since = |(user, bytes): (&(String, String), &u64)| bytes - moved.get(user).copied().unwrap_or(0);
    let storm: u64 = fetched(&all).await.iter().map(since).sum();
    assert!(storm * 20 <= archive, "{storm} bytes moved of an archive of {archive}");
}
