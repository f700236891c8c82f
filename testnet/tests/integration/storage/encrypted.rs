//! Encrypted copies at friends, and the helpers of their tests.

use horahora_testnet::{cluster::Node, fixture::Fixture, ports::fixed_address};
use serde_json::Value;

use crate::support::home_nodes::join;

mod decisions;
mod keeper;
mod owner;
mod pages;
mod restore;
mod restore_plans;
mod safety;
mod secrecy;

/// The private group of [`pair`].
pub(crate) const GROUP: &str = "Friends";

/// Starts a node with encrypted copies. It keeps its address after a restart.
pub(crate) async fn start(fixture: &Fixture, name: &str) -> Node {
    let listen = fixed_address().unwrap();
    Node::at_with(fixture, &["--name", name, "--listen", &listen, "--encrypted-copies", "true"])
        .await
        .unwrap()
}

/// The owner `attic`, who has founded a private group, and its member `barn`. No phrase is saved yet.
pub(crate) async fn pair(fixture: &Fixture) -> (Node, Node) {
    let (owner, friend) = tokio::join!(start(fixture, "attic"), start(fixture, "barn"));
    owner.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    join(&friend, &owner).await;
    (owner, friend)
}

/// Returns the recovery phrase, which then counts as saved.
pub(crate) async fn save_phrase(node: &Node) -> String {
    node.cli_json(&["recovery-phrase"]).await.unwrap()["words"].as_str().unwrap().to_owned()
}

/// Waits until the archive has exactly this number of videos, and all are safe.
pub(crate) async fn wait_until_safe(node: &Node, videos: u64) {
    wait_for_safety(node, "all videos are safe", |safety| {
        safety["total"] == videos && safety["states"][3]["videos"] == videos
    })
    .await;
}

/// Waits until the response of `/api/v1/safety` meets a condition.
pub(crate) async fn wait_for_safety(node: &Node, title: &str, is_met: impl Fn(&Value) -> bool) {
    let matches = async || {
        let safety = node.get_as_admin("/api/v1/safety").await?;
        anyhow::ensure!(is_met(&safety), "{safety}");
        Ok(true)
    };
    node.until(title, matches).await.unwrap();
}
