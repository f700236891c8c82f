//! Apps for Jellyfin play a node: its SDK, its Python library, and jellyfin-mpv-shim with mpv. The web interface then continues at
//! the position where they stopped. The requests of seven native apps are replayed.

use std::{path::PathBuf, process::Stdio};

use horahora_testnet::cluster::{Node, fixture, samples};
use serde_json::Value;
use tokio::process::Command;

use crate::support::{
    client::{Browser, PASSWORD},
    python::python_environment,
};

/// A word of the video's title.
const SEARCH: &str = "うさぎ";

fn script(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("jellyfin").join(name)
}

/// Runs a client, and gives what it printed.
async fn run(command: &mut Command, node: &Node) -> String {
    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await.unwrap();
    let seen = String::from_utf8_lossy(&output.stdout).into_owned();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}\n{command:?}\n{seen}\n{stderr}", node.log());
    seen
}

/// Runs a client, and checks that the web interface continues at the position where it stopped.
async fn plays(command: &mut Command, who: &Browser<'_>, node: &Node, video: &str) {
    let seen = run(command, node).await;
    let last =
        seen.lines().find_map(|line| serde_json::from_str::<Value>(line).ok()?["position_ms"].as_u64());
    let progress = who.get(&format!("/api/v1/account/progress/{}", video.replace(':', "%3A"))).await;
    let progress: Value = progress.json().await.unwrap();
    assert!(last >= Some(1_900), "{seen}");
    assert_eq!(progress["position_ms"].as_u64(), last, "{command:?}");
}

#[tokio::test]
async fn apps_find_play_and_resume_a_video() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let other = Node::start(&["--peer", &node.address().await.unwrap(), "--encoders", "0"]).await.unwrap();
    let made = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap().remove(0);
    let video = made["id"].as_str().unwrap();
    other.lists(&made).await.unwrap();
    let is_indexed = async || Ok(node.get_as_admin("/api/v1/search").await?["total"] == 1);
    node.until("the search has the video", is_indexed).await.unwrap();
    let venv = python_environment("jellyfin", "testnet/jellyfin.txt");
    let address = node.url("").trim_end_matches('/').to_owned();

    let bob = Browser::invited(&node, "bob", "viewer").await;
    let mut library = Command::new(venv.join("python"));
    library.arg(script("library.py")).args([&address, "bob", PASSWORD, SEARCH]);
    plays(&mut library, &bob, &node, video).await;

    let eve = Browser::invited(&node, "eve", "viewer").await;
    let folder = tempfile::tempdir().unwrap();
    let mut shim = Command::new(venv.join("python"));
    shim.arg(script("shim.py")).args([&address, "eve", PASSWORD, SEARCH]).arg(folder.path());
    plays(&mut shim, &eve, &node, video).await;

    // Last, because it ends with a hidden video.
    Browser::invited(&node, "ada", "viewer").await;
    Browser::invited(&other, "ada", "viewer").await;
    let mut sdk = Command::new("node");
    sdk.arg(script("sdk.mjs")).args(["--url", &address, "--other", other.url("").trim_end_matches('/')]);
    sdk.args(["--name", "ada", "--password", PASSWORD, "--search", SEARCH, "--video", video]);
    sdk.args(["--admin-token", node.token()]);
    run(&mut sdk, &node).await;
}

#[tokio::test]
async fn replayed_requests_of_native_apps_get_what_the_apps_need() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.admit_visitors(false).await.unwrap();
    for video in ["fx1", "fxvp9"] {
        node.archive(&format!("{}/fixtube/watch/{video}", fixture.site())).await.unwrap();
    }
    let is_indexed = async || Ok(node.get_as_admin("/api/v1/search").await?["total"] == 2);
    node.until("the search has both videos", is_indexed).await.unwrap();
    let mut replay = Command::new("node");
    replay.arg(script("replay.mjs")).arg(node.url("").trim_end_matches('/')).arg(node.token());
    replay.arg(samples().await.unwrap().join("mini.mp4"));
    run(&mut replay, &node).await;
}
