//! Encrypted copies in the safety states, before a deletion, and in a handover.

use horahora_testnet::{
    cluster::{Node, fixture},
    stored::flip_bit,
};
use reqwest::StatusCode;
use serde_json::{Value, json};

use super::{GROUP, pair, save_phrase, start, wait_for_safety, wait_until_safe};
use crate::support::{
    client::Browser,
    home_nodes::{Clip, health, join},
    html::ReadHtml,
    storage::lose_and_restore,
};

#[tokio::test]
async fn an_encrypted_copy_makes_a_video_safe_but_replaces_no_own_copy() {
    let fixture = fixture().await.unwrap();
    let (mut owner, mut friend) = pair(&fixture).await;
    let clip = Clip::import(&owner, &fixture, "Picnic", &["--household"]).await;
    wait_for_reason(&owner, &clip, "counts once the recovery phrase is saved").await;
    wait_for_last_copy(&owner, "Save the recovery phrase").await;
    save_phrase(&owner).await;
    wait_until_safe(&owner, 1).await;
    wait_for_reason(&owner, &clip, "barn has proved an encrypted copy").await;
    let safety = owner.get_as_admin("/api/v1/safety").await.unwrap();
    assert!(safety["encrypted"] == 1 && safety["members"][0]["only_here"] == 0, "{safety}");
    assert_deletion_is_refused(&owner, &clip).await;

    friend.cli_json(&["encrypted", "freeze", "attic"]).await.unwrap();
    wait_for_last_copy(&owner, "No friend takes an encrypted copy").await;
    friend.cli_json(&["encrypted", "unfreeze", "attic"]).await.unwrap();
    wait_until_safe(&owner, 1).await;

    friend.stop().await.unwrap();
    flip_bit(&owner, &clip.manifest.original[0].chunks[0].cid).unwrap();
    assert!(!owner.cli(&["doctor", "--verify"]).await.unwrap().status.success());
    wait_for_last_copy(&owner, "fetches the encrypted copy").await;
    assert_eq!(owner.get_as_admin("/api/v1/safety").await.unwrap()["restoring"], 1);
    assert!(health(&owner, "Lost videos").await.is_null());
    let watch = format!("/watch/{}", clip.id.replace(':', "%3A"));
    let page = Browser::admin(&owner).await.get(&watch).await.html().await;
    assert!(page.contains("Being restored") && !page.contains("This video is lost"), "{page}");
    assert_deletion_is_refused(&owner, &clip).await;
    friend.restart().await.unwrap();
    wait_until_safe(&owner, 1).await;

    lose_and_restore(&mut owner, &friend).await;
    friend.stop().await.unwrap();
    owner.restart().await.unwrap();
    let safety = owner.get_as_admin("/api/v1/safety").await.unwrap();
    assert!(safety["states"][0]["videos"] == 0 && safety["pending"][0]["reason"] == "searched", "{safety}");
    friend.restart().await.unwrap();
    wait_until_safe(&owner, 1).await;
}

#[tokio::test]
async fn a_friend_leaves_after_another_one_has_the_encrypted_copies() {
    let fixture = fixture().await.unwrap();
    let ((owner, friend), third) = tokio::join!(pair(&fixture), start(&fixture, "cellar"));
    let clip = Clip::import(&owner, &fixture, "Picnic", &["--household"]).await;
    save_phrase(&owner).await;
    wait_until_safe(&owner, 1).await;
    // The pause keeps the third member from fetching its copy.
    third.cli_json(&["pause"]).await.unwrap();
    join(&third, &owner).await;
    let has_two_friends = async || {
        let friends = owner.get_as_admin("/api/v1/encrypted-copies").await?["at_friends"].take();
        let is_ready = |friend: &&Value| friend["state"] == "ok";
        Ok(friends.as_array().is_some_and(|friends| friends.iter().filter(is_ready).count() == 2))
    };
    owner.until("both friends accept copies", has_two_friends).await.unwrap();

    let group = friend.group(GROUP).await.unwrap()["id"].take();
    let leave = format!("/api/v1/groups/{}/leave?wait_s=0", group.as_str().unwrap());
    let response = friend.post(&leave, &json!({})).await.unwrap();
    assert_eq!(response.status(), StatusCode::ACCEPTED);
    let waiting = response.json::<Value>().await.unwrap()["waiting"].take();
    assert!(waiting.as_str().unwrap().contains("the encrypted copies of attic"), "{waiting}");

    third.cli_json(&["resume"]).await.unwrap();
    let has_left = async || Ok(owner.group(GROUP).await?["members"] == 2);
    owner.until("the friend has left", has_left).await.unwrap();
    let video = owner.get_as_admin(&clip.path).await.unwrap();
    assert!(video["safety"] == "safe" && video["why"].as_str().unwrap().contains("cellar"), "{video}");
}

async fn wait_for_reason(node: &Node, clip: &Clip, reason: &str) {
    let has_reason = async || {
        let why = node.get_as_admin(&clip.path).await?["why"].take();
        anyhow::ensure!(why.as_str().is_some_and(|why| why.contains(reason)), "{why}");
        Ok(true)
    };
    node.until(reason, has_reason).await.unwrap();
}

/// Waits until the only video is a last copy with this advice.
async fn wait_for_last_copy(node: &Node, advice: &str) {
    wait_for_safety(node, advice, |safety| {
        let state = &safety["states"][1];
        state["videos"] == 1 && state["advice"].as_str().is_some_and(|text| text.contains(advice))
    })
    .await;
}

async fn assert_deletion_is_refused(node: &Node, clip: &Clip) {
    let output = node.cli(&["delete", &clip.id, "--yes", "--json"]).await.unwrap();
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(result["kept"][0]["code"], "last-copy", "{result}");
}
