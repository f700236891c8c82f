//! Twenty nodes in a test network with packet loss and a temporary split.

use std::time::Duration;

use futures::future::join_all;
use horahora_system::clock;
use horahora_testnet::{
    cluster::fixture,
    mesh::{GROUP, Mesh},
};
use serde_json::Value;

use crate::support::long_runs::record_measurement;

const NODES: usize = 20;
/// Number of nodes on one side of the split network.
const HALF: usize = 10;
const PAUSE: Duration = Duration::from_millis(500);
/// Duration of the split.
const PARTITION: Duration = Duration::from_secs(60);

/// Whether the node with this name is on the same side of the split network.
fn same_half(number: usize, name: &Value) -> bool {
    let other = name.as_str().and_then(|name| name.strip_prefix('n')?.parse::<usize>().ok());
    other.is_some_and(|other| (number < HALF) == (other < HALF))
}

#[tokio::test]
#[ignore = "takes minutes and both cores; test.sh --long runs it"]
async fn twenty_nodes_agree_after_loss_a_partition_crashes_and_a_wiped_disk() {
    let fixture = fixture().await.unwrap();
    let mut mesh = Mesh::new(&fixture, NODES).await.unwrap();
    record_measurement("all have joined and agree");

    // All nodes lose 5 % of their packets until the end.
    for number in 0..NODES {
        mesh.lose(number).await.unwrap();
    }
    let asked = ["archive", "https://www.nicovideo.jp/watch/sm9", "--group", GROUP];
    mesh.must(3, &asked).await.unwrap();
    let founder = mesh.must(10, &["id"]).await.unwrap()["node_id"].as_str().unwrap().to_owned();
    mesh.must(0, &["group", "role", &founder, "admin", "--group", GROUP]).await.unwrap();
    mesh.until(3, "the video is archived", async || {
        let status = mesh.cli_json(3, &["status"]).await;
        status["requests"][0]["state"] == "done" && status["jobs"].as_array().is_some_and(Vec::is_empty)
    })
    .await
    .unwrap();
    record_measurement("with 5 % loss a video is archived");
    let lossy = mesh.until_alike("all know the video and the new admin", NODES as u64).await.unwrap();
    record_measurement(&format!("all know it after {lossy} ms"));

    // The network is split, and both sides continue to write.
    mesh.part(HALF).await.unwrap();
    let halves = tokio::time::Instant::now() + PARTITION;
    let mut ids = Vec::new();
    for number in [2, 12] {
        ids.push(mesh.must(number, &["id"]).await.unwrap()["node_id"].as_str().unwrap().to_owned());
    }
    mesh.must(0, &["group", "role", &ids[0], "admin", "--group", GROUP]).await.unwrap();
    mesh.must(0, &["group", "policy", GROUP, "--members-invite", "no"]).await.unwrap();
    mesh.must(10, &["group", "role", &ids[1], "follower", "--force", "--group", GROUP]).await.unwrap();
    let asked = ["archive", "https://www.nicovideo.jp/watch/sm8628149", "--group", GROUP];
    mesh.must(15, &asked).await.unwrap();
    tokio::time::sleep_until(halves).await;
    for number in [0, NODES - 1] {
        mesh.until(number, "the node notices the partition", async || {
            let nodes = mesh.cli_json(number, &["nodes"]).await;
            let mut nodes = nodes["items"].as_array().into_iter().flatten();
            nodes.all(|node| node["connected"] == false || same_half(number, &node["name"]))
        })
        .await
        .unwrap();
    }
    for number in 0..NODES {
        mesh.unfilter(number).await.unwrap();
        mesh.lose(number).await.unwrap();
    }
    record_measurement("the halves are joined again");
    // Three nodes crash, and one loses its disk and joins as a new node.
    for number in [4, 8, 16] {
        mesh.kill(number).await.unwrap();
        mesh.start(number).await.unwrap();
    }
    mesh.kill(19).await.unwrap();
    mesh.wipe(19).unwrap();
    mesh.start(19).await.unwrap();
    mesh.until(15, "the other half's video is archived", async || {
        let status = mesh.cli_json(15, &["status"]).await;
        status["requests"][0]["state"] == "done" && status["jobs"].as_array().is_some_and(Vec::is_empty)
    })
    .await
    .unwrap();
    record_measurement("three crashed, one lost its disk, the other half's video is archived");
    mesh.joins(19, 0).await.unwrap();
    record_measurement("the one without a disk is in again");
    let healed = mesh.until_alike("all agree again", NODES as u64 + 1).await.unwrap();
    for number in [0, 9, 19] {
        let members = mesh.must(number, &["group", "members", GROUP]).await.unwrap();
        let members = members.as_array().unwrap();
        let role =
            |id: &String| members.iter().find(|m| m["node_id"] == id.as_str()).map(|m| m["role"].clone());
        assert_eq!(role(&ids[0]), Some("admin".into()), "said on one side");
        assert_eq!(role(&ids[1]), Some("follower".into()), "said on the other");
        assert!(members.iter().all(|member| member["forked"] == false), "nobody lied");
        let videos = mesh.must(number, &["list", "--all"]).await.unwrap();
        assert_eq!(videos["items"].as_array().unwrap().len(), 2, "n{number} {videos}");
    }
    record_measurement(&format!("all agree again after {healed} ms"));
}

/// Number of the uploader's videos that twenty nodes share.
const VIDEOS: u64 = 200;
/// Maximum time without a new video. The total time depends on the computer.
const STUCK: Duration = Duration::from_secs(300);
/// Interval between two kills, and the time until the killed node restarts.
const KILL: Duration = Duration::from_secs(30);
const AWAY: Duration = Duration::from_secs(10);

#[tokio::test]
#[ignore = "takes minutes and both cores; test.sh --long runs it"]
async fn twenty_nodes_fetch_two_hundred_videos_once() {
    share("well", false, false).await;
}

#[tokio::test]
#[ignore = "takes minutes and both cores; test.sh --long runs it"]
async fn twenty_nodes_fetch_two_hundred_videos_once_with_loss() {
    share("with 5 % loss", true, false).await;
}

#[tokio::test]
#[ignore = "takes minutes and both cores; test.sh --long runs it"]
async fn twenty_nodes_fetch_two_hundred_videos_once_while_two_a_minute_are_killed() {
    share("with two kills a minute", false, true).await;
}

/// All nodes request the same uploader. The site counts the bytes that it sends.
async fn share(how: &str, loss: bool, kills: bool) {
    let fixture = fixture().await.unwrap();
    let mut mesh = Mesh::new(&fixture, NODES).await.unwrap();
    for number in (0..NODES).filter(|_| loss) {
        mesh.lose(number).await.unwrap();
    }
    let begun = clock::now();
    let url = format!("{}/fixtube/user/m_{VIDEOS}", fixture.site());
    for number in 0..NODES {
        mesh.must(number, &["archive", &url, "--group", GROUP]).await.unwrap();
    }
    let (mut killed, mut next) = (0_u32, tokio::time::Instant::now() + KILL);
    let (mut max, mut deadline) = (0, tokio::time::Instant::now() + STUCK);
    loop {
        let known = join_all((0..NODES).map(async |number| listed(&mesh, number).await)).await;
        if known.iter().all(|count| *count == VIDEOS) {
            break;
        }
        let all = known.iter().sum::<u64>();
        if all > max {
            (max, deadline) = (all, tokio::time::Instant::now() + STUCK);
        }
        assert!(tokio::time::Instant::now() < deadline, "{how}: nodes list {known:?} of {VIDEOS} videos");
        if kills && tokio::time::Instant::now() > next {
            let victim = 1 + usize::from(clock::random::<1>()[0]) % (NODES - 1);
            mesh.kill(victim).await.unwrap();
            tokio::time::sleep(AWAY).await;
            mesh.start(victim).await.unwrap();
            (killed, next) = (killed + 1, tokio::time::Instant::now() + KILL - AWAY);
        }
        tokio::time::sleep(PAUSE).await;
    }
    let took = clock::now().ms_since(begun);
    let size = fixture.sent("fxm1") / fixture.served("fxm1").max(1);
    let (mut twice, mut bytes) = (Vec::new(), 0);
    for number in 1..=VIDEOS {
        let name = format!("fxm{number}");
        bytes += fixture.sent(&name);
        let served = fixture.served(&name);
        assert!(served > 0, "{name} was never fetched");
        if served > 1 {
            twice.push((name, served));
        }
    }
    let ratio = bytes as f64 / (size * VIDEOS) as f64;
    let logs: Vec<_> = (0..NODES).map(|number| mesh.log(number)).collect();
    let makers = logs.iter().filter(|log| log.contains("job assigned to this node")).count();
    record_measurement(&format!(
        "{how}: {VIDEOS} videos by {makers} of {NODES} nodes in {took} ms, {killed} kills, {ratio:.3} x their bytes, \
         fetched more than once: {twice:?}"
    ));
    for (name, _) in &twice {
        let name = format!(":{name}\"");
        for (number, log) in logs.iter().enumerate() {
            log.lines()
                .filter(|line| line.contains(&name))
                .for_each(|line| record_measurement(&format!("  n{number} {line}")));
        }
    }
    for (name, served) in &twice {
        let explained = logs.iter().any(|log| {
            log.lines()
                .filter(|line| line.contains(&format!(":{name}\"")))
                .any(|line| line.contains("job taken over") || line.contains("witnessed=false"))
        });
        assert!(explained, "{how}: {name} was served {served} times with witnesses and without a take-over");
    }
    // Each kill can interrupt up to two downloads.
    let bound = 1.05 + 2.0 * killed as f64 / VIDEOS as f64;
    assert!(ratio <= bound, "{how}: the site sent {ratio} x the videos' bytes with {killed} kills");
}

/// Number of complete videos on a node: those of other nodes, and its own.
async fn listed(mesh: &Mesh, number: usize) -> u64 {
    if !mesh.runs(number) {
        return 0;
    }
    let videos = mesh.cli_json(number, &["list", "--all"]).await;
    let videos = videos["items"].as_array().into_iter().flatten();
    videos.filter(|video| video["manifest"].is_string()).count() as u64
}
