//! Nodes on one bucket are one copy, and neither deletes the other's data.

use horahora_testnet::{
    cluster::{Node, fixture},
    s3::S3,
};
use reqwest::Method;
use serde_json::json;

use crate::support::{
    home_nodes::{Clip, health, join, start},
    storage::storage_state,
};

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn two_nodes_on_one_bucket_are_one_copy() {
    let (fixture, dir, s3) =
        (fixture().await.unwrap(), tempfile::tempdir().unwrap(), S3::start().await.unwrap());
    let options = ["--bucket", &s3.bucket("archive").unwrap(), "--cache-gb", "0"];
    let owner = &start(&fixture, &dir.path().join("owner"), &options).await;
    let neighbour = &start(&fixture, &dir.path().join("neighbour"), &options).await;
    let third = &start(&fixture, &dir.path().join("third"), &["--mirror-gb", "0"]).await;
    owner.cli_json(&["group", "create", "Family"]).await.unwrap();
    join(neighbour, owner).await;
    let clip = Clip::import(owner, &fixture, "Picnic", &["--group", "Family"]).await;
    clip.until(neighbour, "state", "done").await;
    neighbour.cli_json(&["keep", &clip.id, "--wait"]).await.unwrap();
    for node in [owner, neighbour] {
        let warns = async || Ok(health(node, "Shared storage").await == "warn");
        node.until("the node has found its neighbour", warns).await.unwrap();
        assert_eq!(node.get_as_admin(&clip.path).await.unwrap()["safety"], "last-copy");
    }
    join(third, owner).await;
    let digest = async |node: &Node| node.group("Family").await.map(|group| group["copies_digest"].clone());
    let agree =
        async || Ok(digest(third).await?.is_string() && digest(third).await? == digest(neighbour).await?);
    third.until("the third member knows both reports", agree).await.unwrap();
    clip.until(third, "safety", "last-copy").await;
    for last in [false, true] {
        until_uploaded([owner, neighbour]).await;
        let delete = owner.http_request(Method::DELETE, &clip.path).bearer_auth(owner.token());
        let response = delete.json(&json!({ "reason": "a test", "last": last })).send().await.unwrap();
        assert_eq!(response.status().is_success(), last);
    }
    owner.cli_json(&["scrub"]).await.unwrap();
    until_uploaded([owner, neighbour]).await;
    assert_eq!(storage_state(owner, &clip.path).await, "none");
    neighbour.cli_json(&["verify"]).await.unwrap();
    assert_eq!(storage_state(neighbour, &clip.path).await, "whole");
}

async fn until_uploaded(nodes: [&Node; 2]) {
    for node in nodes {
        let is_idle =
            async || Ok(!node.get_as_admin("/api/v1/health").await?.to_string().contains("to be uploaded"));
        node.until("nothing waits for the bucket", is_idle).await.unwrap();
    }
}
