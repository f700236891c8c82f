//! Nodes on one disk, on one bucket or in one folder are one copy, and neither deletes the other's data.

use std::{fs, os::unix::fs::symlink};

use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    s3::S3,
};
use reqwest::Method;
use serde_json::json;

use crate::support::{
    home_nodes::{Clip, health, join, start},
    storage::storage_state,
};

async fn check_one_copy(fixture: &Fixture, owner: &Node, neighbour: &Node, third: Option<&Node>) {
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    join(neighbour, owner).await;
    let clip = Clip::import(owner, fixture, "Picnic", &["--group", "Family"]).await;
    clip.until(neighbour, "state", "done").await;
    neighbour.cli_json(&["keep", &clip.id, "--wait"]).await.unwrap();
    for node in [owner, neighbour] {
        let warns = async || Ok(health(node, "Shared storage").await == "warn");
        node.until("the node has found its neighbour", warns).await.unwrap();
        assert_eq!(node.get_as_admin(&clip.path).await.unwrap()["safety"], "last-copy");
    }
    if let Some(third) = third {
        join(third, owner).await;
        let digest =
            async |node: &Node| node.group("Family").await.map(|group| group["copies_digest"].clone());
        let agree =
            async || Ok(digest(third).await?.is_string() && digest(third).await? == digest(neighbour).await?);
        third.until("the third member knows both reports", agree).await.unwrap();
        clip.until(third, "safety", "last-copy").await;
    }
    for last in [false, true] {
        until_uploaded([owner, neighbour]).await;
        let delete = owner.http_request(Method::DELETE, &clip.path).bearer_auth(owner.token());
        let response = delete.json(&json!({ "reason": "a test", "last": last })).send().await.unwrap();
        assert_eq!(response.status().is_success(), last);
    }
    owner.cli_json(&["doctor", "--repair"]).await.unwrap();
    until_uploaded([owner, neighbour]).await;
    assert_eq!(storage_state(owner, &clip.path).await, "none");
    neighbour.cli_json(&["doctor", "--verify"]).await.unwrap();
    assert_eq!(storage_state(neighbour, &clip.path).await, "whole");
}

async fn until_uploaded(nodes: [&Node; 2]) {
    for node in nodes {
        let is_idle =
            async || Ok(!node.get_as_admin("/api/v1/health").await?.to_string().contains("to be uploaded"));
        node.until("nothing waits for the bucket", is_idle).await.unwrap();
    }
}

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn two_nodes_on_one_bucket_are_one_copy() {
    let (fixture, dir, s3) =
        (fixture().await.unwrap(), tempfile::tempdir().unwrap(), S3::start().await.unwrap());
    let options = ["--bucket", &s3.bucket("archive").unwrap(), "--cache-gb", "0"];
    let owner = start(&fixture, &dir.path().join("owner"), &options).await;
    let neighbour = start(&fixture, &dir.path().join("neighbour"), &options).await;
    let third = start(&fixture, &dir.path().join("third"), &["--mirror-gb", "0"]).await;
    check_one_copy(&fixture, &owner, &neighbour, Some(&third)).await;
}

#[tokio::test]
async fn two_nodes_in_one_folder_are_one_copy() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    fs::create_dir(dir.path().join("neighbour")).unwrap();
    symlink(owner.data().join("blobs"), dir.path().join("neighbour/blobs")).unwrap();
    let neighbour = start(&fixture, &dir.path().join("neighbour"), &[]).await;
    check_one_copy(&fixture, &owner, &neighbour, None).await;
}

#[tokio::test]
async fn two_nodes_on_one_disk_are_one_copy_unless_their_failure_domains_differ() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut owner = start(&fixture, &dir.path().join("owner"), &[PRODUCT_DEFAULTS]).await;
    let mut neighbour = start(&fixture, &dir.path().join("neighbour"), &[PRODUCT_DEFAULTS]).await;
    check_one_copy(&fixture, &owner, &neighbour, None).await;

    let clip = Clip::import(&owner, &fixture, "Wedding", &["--group", "Family"]).await;
    for (node, domain) in [(&mut owner, "attic"), (&mut neighbour, "barn")] {
        node.stop().await.unwrap();
        let file = node.data().join("config.toml");
        let settings = fs::read_to_string(&file).unwrap_or_default();
        fs::write(file, format!("failure_domain = \"{domain}\"\n{settings}")).unwrap();
        node.restart().await.unwrap();
    }
    for node in [&owner, &neighbour] {
        clip.until(node, "safety", "safe").await;
        assert!(health(node, "Shared storage").await.is_null());
    }
}
