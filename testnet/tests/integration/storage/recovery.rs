//! Whenever a node says that all is safe, the 24 words and one friend bring back all that anybody could get from it.

use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
    stored::until_idle,
};
use serde_json::{Value, json};

use super::encrypted::{GROUP, pair, save_phrase, start, wait_for_safety};
use crate::support::{
    home_nodes::{health, join, until_public},
    storage::{lose_data, restore_from_peer},
};

mod allowed;
mod steps;
mod views;

use steps::Story;
use views::{View, Walk};

/// Replaces the seed, to try other moments and decisions.
const SEED: &str = "HORAHORA_TEST_SEED";

async fn until_all_is_safe(node: &Node) {
    until_idle(node).await.unwrap();
    wait_for_safety(node, "all is safe", |safety| {
        safety["unsent_changes"] == 0 && safety["total"] == safety["states"][3]["videos"]
    })
    .await;
}

/// From this moment on, nothing else reaches the friends.
async fn disconnect(owner: &Node, friends: &mut [Node; 2]) {
    // The owner counts a copy before its report reaches the friend whose view is compared.
    wait_for_safety(&friends[0], "all copies are reported", |safety| safety["copying"] == json!([])).await;
    for friend in friends {
        friend.stop().await.unwrap();
    }
    let is_alone = async || Ok(health(owner, "Other nodes").await != "ok");
    owner.until("the friends are offline", is_alone).await.unwrap();
}

/// The view of the first friend while the owner is offline.
async fn member_view(walk: &Walk, friends: &mut [Node; 2]) -> View {
    friends[0].restart().await.unwrap();
    until_idle(&friends[0]).await.unwrap();
    walk.as_member(&friends[0]).await
}

#[tokio::test]
async fn the_phrase_and_one_friend_bring_back_all_that_was_called_safe() {
    let seed = std::env::var(SEED).map_or(1, |seed| seed.parse().unwrap());
    let fixture = fixture().await.unwrap();
    let files = tempfile::tempdir().unwrap();
    let (mut owner, barn) = pair(&fixture).await;
    let mut friends = [barn, start(&fixture, "cellar").await];
    join(&friends[1], &owner).await;
    // Otherwise a restore may move a copy from one friend to the other.
    let rules = format!("/api/v1/groups/{}/rules", owner.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    owner.post(&rules, &json!({ "copies": 2 })).await.unwrap().error_for_status().unwrap();
    let phrase = save_phrase(&owner).await;
    let walk = Story::run(&owner, &friends, &fixture, files.path(), seed).await;

    until_all_is_safe(&owner).await;
    disconnect(&owner, &mut friends).await;
    let before = walk.as_users(&owner).await;
    owner.kill().await.unwrap();
    lose_data(&owner);
    let member_before = member_view(&walk, &mut friends).await;
    friends[1].restart().await.unwrap();

    // The friends do not know the address of the new computer.
    owner.replace_option("--listen", &fixed_address().unwrap());
    let (is_restored, output) =
        restore_from_peer(&owner, &friends[0].address().await.unwrap(), &phrase).await;
    assert!(is_restored, "{output}");
    owner.restart().await.unwrap();
    // A download could get a video from a friend before the node has found its file, which is then no longer used in place.
    let opened = before.opened_in(&walk.as_users_after(&owner, &before).await);
    assert!(opened.is_empty(), "seed {seed}: the restore has opened\n{}", opened.join("\n"));

    let has_ended = async || {
        let summary: Value = owner.get_as_admin("/api/v1/encrypted-copies").await?["restores"][0].take();
        anyhow::ensure!(summary["ended"] == true && summary["awaited"][0].is_null(), "{summary}");
        Ok(true)
    };
    owner.until("the restore has found both friends, and ends", has_ended).await.unwrap();
    owner.cli_json(&["encrypted", "restore", "--close"]).await.unwrap();
    until_public(&owner).await;
    until_all_is_safe(&owner).await;
    // This count is renewed in the background, and later on a busy computer.
    let is_counted = async || {
        let folders = owner.get_as_admin("/api/v1/folders").await?;
        Ok(folders["items"].as_array().unwrap().iter().all(|folder| folder["displaced"] == 0))
    };
    owner.until("no video counts as displaced", is_counted).await.unwrap();
    disconnect(&owner, &mut friends).await;
    let mut differences = before.differences(&walk.as_users(&owner).await);
    owner.stop().await.unwrap();
    differences.extend(member_before.differences(&member_view(&walk, &mut friends).await));
    assert!(differences.is_empty(), "seed {seed}: the manual does not allow\n{}", differences.join("\n"));
}
