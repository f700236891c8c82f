//! The database and the blobs can be of different ages. The node uses the newer data, and never publishes a withdrawn video.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::{Node, fixture},
    s3::S3,
};

use crate::support::{
    client::Browser,
    home_nodes::{Clip, health, start, until_public},
    html::ReadHtml,
    storage::storage_state,
};

/// Restores the node from `dir/backup`. Its blobs move to `dir/blobs`.
async fn restore(node: &mut Node, dir: &Path) {
    node.stop().await.unwrap();
    fs::rename(node.data().join("blobs"), dir.join("blobs")).unwrap();
    fs::remove_dir_all(node.data()).unwrap();
    node.cli_json(&["restore", dir.join("backup").to_str().unwrap()]).await.unwrap();
}

async fn copy_blobs(node: &Node, to: &Path) {
    let copy = tokio::process::Command::new("cp").arg("-a").arg(node.data().join("blobs")).arg(to).status();
    assert!(copy.await.unwrap().success());
}

async fn back_up_and_withdraw(node: &Node, dir: &Path, clip: &Clip) {
    node.cli_json(&["backup", dir.join("backup").to_str().unwrap()]).await.unwrap();
    node.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
}

async fn assert_hidden(node: &Node, clip: &Clip) {
    assert!(node.get(&clip.path).await.is_err() && node.bytes(&clip.original()).await.is_err());
}

#[tokio::test]
async fn a_disk_that_is_put_back_brings_newer_videos_groups_and_withdrawals() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut node = start(&fixture, &dir.path().join("node"), &[]).await;
    let withdrawn = Clip::import(&node, &fixture, "Picnic", &["--public"]).await;
    back_up_and_withdraw(&node, dir.path(), &withdrawn).await;
    let newer = Clip::import(&node, &fixture, "Harbour", &["--public"]).await;
    node.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    for is_late in [false, true] {
        restore(&mut node, dir.path()).await;
        if is_late {
            node.restart().await.unwrap();
            assert_eq!(health(&node, "Restore").await, "warn");
            assert_hidden(&node, &withdrawn).await;
            node.stop().await.unwrap();
            fs::remove_dir_all(node.data().join("blobs")).unwrap();
        }
        fs::rename(dir.path().join("blobs"), node.data().join("blobs")).unwrap();
        node.restart().await.unwrap();
        assert_hidden(&node, &withdrawn).await;
        assert_eq!(storage_state(&node, &withdrawn.path).await, "whole");
        node.bytes(&newer.original()).await.unwrap();
        node.group("Family").await.unwrap();
        node.cli_json(&["doctor", "--verify"]).await.unwrap();
    }

    // Without the disk, only the admin can end the pause.
    restore(&mut node, dir.path()).await;
    node.restart().await.unwrap();
    let admin = Browser::admin(&node).await;
    assert!(admin.get("/people").await.html().await.contains(r#"value="resume""#));
    admin.form("/sharing", &[("do", "resume")]).await;
    assert!(health(&node, "Restore").await.is_null());
}

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn a_bucket_brings_newer_videos_and_withdrawals() {
    let (fixture, dir, s3) =
        (fixture().await.unwrap(), tempfile::tempdir().unwrap(), S3::start().await.unwrap());
    let mut node =
        start(&fixture, &dir.path().join("node"), &["--bucket", &s3.bucket("archive").unwrap()]).await;
    let withdrawn = Clip::import(&node, &fixture, "Picnic", &["--public"]).await;
    back_up_and_withdraw(&node, dir.path(), &withdrawn).await;
    let newer = Clip::import(&node, &fixture, "Harbour", &["--public"]).await;
    let is_uploaded =
        async || Ok(node.get_as_admin("/api/v1/health").await?.to_string().contains("All data is stored in"));
    node.until("everything is in the bucket", is_uploaded).await.unwrap();
    restore(&mut node, dir.path()).await;
    node.restart().await.unwrap();
    assert_hidden(&node, &withdrawn).await;
    node.bytes(&newer.original()).await.unwrap();
}

#[tokio::test]
async fn public_videos_wait_for_a_withdrawal_that_only_a_follower_knows() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut node = start(&fixture, &dir.path().join("node"), &[]).await;
    let clip = Clip::import(&node, &fixture, "Picnic", &["--public"]).await;
    let address = node.address().await.unwrap();
    let mut follower = start(&fixture, &dir.path().join("follower"), &["--peer", &address]).await;
    clip.until(&follower, "state", "done").await;
    let old = dir.path().join("old");
    copy_blobs(&node, &old).await;
    back_up_and_withdraw(&node, dir.path(), &clip).await;
    follower
        .until("the withdrawal has arrived", async || Ok(follower.get(&clip.path).await.is_err()))
        .await
        .unwrap();
    follower.stop().await.unwrap();

    restore(&mut node, dir.path()).await;
    fs::rename(old, node.data().join("blobs")).unwrap();
    node.restart().await.unwrap();
    let stranger = start(&fixture, &dir.path().join("stranger"), &["--peer", &address]).await;
    stranger
        .until("the stranger is connected", async || Ok(health(&stranger, "Other nodes").await == "ok"))
        .await
        .unwrap();
    assert_eq!(health(&node, "Restore").await, "warn");
    assert_hidden(&node, &clip).await;
    assert_hidden(&stranger, &clip).await;
    follower.restart().await.unwrap();
    until_public(&node).await;
    assert_hidden(&node, &clip).await;
    assert_eq!(storage_state(&node, &clip.path).await, "whole");
}
