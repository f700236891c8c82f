//! Damage counts at once, whoever finds it.

use std::fs;

use horahora_testnet::cluster::{Node, fixture};
use horahora_testnet::stored::{flip_bit, until_idle};
use reqwest::Method;

use crate::support::{
    groups::until_reports_agree,
    home_nodes::{Clip, health, join, start},
    storage::{blob_path, storage_state},
};

const STORED_DATA: &str = "What is on it";

async fn watch(node: &Node, clip: &Clip) -> reqwest::Response {
    let path = format!("/media/{}/{}/1.m4s", clip.cid, clip.manifest.renditions[0].id);
    node.http_request(Method::GET, &path).bearer_auth(node.token()).send().await.unwrap()
}

#[tokio::test]
async fn a_viewer_a_proof_and_verify_each_start_a_repair() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let mut friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    join(&friend, &owner).await;
    let clip = Clip::import(&owner, &fixture, "Picnic", &["--group", "Family"]).await;
    clip.until(&friend, "held", "whole").await;
    let segment = clip.manifest.renditions[0].segments[0].cid;
    let intact = watch(&owner, &clip).await.bytes().await.unwrap();
    until_idle(&friend).await.unwrap();
    let until_repaired = async |friend: &Node| {
        let is_repaired = async || {
            Ok(friend.cli(&["doctor", "--verify"]).await?.status.success()
                && health(friend, STORED_DATA).await == "warn")
        };
        friend.until("the copy is repaired", is_repaired).await.unwrap();
    };

    flip_bit(&friend, &segment).unwrap();
    assert_eq!(watch(&friend, &clip).await.bytes().await.unwrap(), intact);
    until_repaired(&friend).await;

    // The manifest is damaged, and the node is stopped.
    owner.stop().await.unwrap();
    friend.stop().await.unwrap();
    fs::write(blob_path(&friend, &clip.cid), "cut").unwrap();
    for _ in 0..2 {
        assert!(!friend.cli(&["doctor", "--verify"]).await.unwrap().status.success());
    }
    friend.restart().await.unwrap();
    assert_eq!(health(&friend, STORED_DATA).await, "bad");
    assert_ne!(friend.get_as_admin("/api/v1/videos").await.unwrap()["items"][0]["safety"], "safe");
    owner.restart().await.unwrap();
    until_repaired(&friend).await;
    // The report of the damage may still be on its way, and would refuse the deletion below without a proof.
    until_reports_agree(&owner, &friend, "Family").await;
    clip.until(&owner, "safety", "safe").await;

    until_idle(&friend).await.unwrap();
    // The pause delays the repair, so that the other member can be seen to learn of the damage.
    friend.cli_json(&["pause"]).await.unwrap();
    flip_bit(&friend, &clip.manifest.original[0].chunks[0].cid).unwrap();
    assert!(!owner.cli(&["delete", &clip.id, "--reason", "a test", "--yes"]).await.unwrap().status.success());
    assert_ne!(storage_state(&friend, &clip.path).await, "whole");
    assert_eq!(health(&friend, STORED_DATA).await, "bad");
    clip.until(&owner, "safety", "last-copy").await;
    friend.cli_json(&["resume"]).await.unwrap();
    clip.until(&friend, "held", "whole").await;
    // The failed proof starts a scrub, which must not hide the warning about the disk.
    until_repaired(&friend).await;
}
