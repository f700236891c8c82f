//! Whenever a node reports that all is safe, each source of a restore brings back all that anybody could get from it.

use std::collections::BTreeSet;

use horahora_testnet::{
    cluster::{Node, fixture},
    s3,
    stored::until_idle,
};
use reqwest::Method;
use serde_json::json;

use super::encrypted::{GROUP, pair, save_phrase, start, wait_for_safety};
use crate::support::{
    groups::until_reports_agree,
    home_nodes::{health, join, until_public},
};

mod ages;
mod allowed;
mod community;
mod groups;
mod sources;
mod steps;
mod views;

use sources::{Source, Survivor};
use steps::Story;
use views::{View, Walk};

/// Replaces the seed, to try other moments and decisions.
const SEED: &str = "HORAHORA_TEST_SEED";
const COPIES: &str = "/api/v1/encrypted-copies";

async fn until_all_is_safe(node: &Node) {
    until_idle(node).await.unwrap();
    wait_for_safety(node, "all is safe", |safety| {
        safety["unsent_changes"] == 0 && safety["total"] == safety["states"][3]["videos"]
    })
    .await;
}

/// From this moment on, nothing else reaches the other nodes.
async fn disconnect(owner: &Node, friends: &mut [Node; 2], relative: Option<&mut Node>) {
    // A node counts a copy before its report reaches the others, and a friend may still have a report from before the loss.
    for friend in &*friends {
        let state = async |node: &Node| anyhow::Ok(node.group(GROUP).await?["state_digest"].take());
        let agree = async || Ok(state(owner).await? == state(friend).await?);
        owner.until("the friend has the owner's entries", agree).await.unwrap();
        until_reports_agree(owner, friend, GROUP).await;
    }
    if let Some(relative) = &relative {
        until_reports_agree(owner, relative, groups::FAMILY).await;
    }
    wait_for_safety(&friends[0], "all copies are reported", |safety| safety["copying"] == json!([])).await;
    for node in friends.iter_mut().chain(relative) {
        node.stop().await.unwrap();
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

/// The stored part of each video, and the encrypted copies at each friend. These return in the background, also after all is safe.
async fn stock(owner: &Node) -> anyhow::Result<BTreeSet<String>> {
    let (videos, copies) = (owner.get_as_admin("/api/v1/videos").await?, owner.get_as_admin(COPIES).await?);
    let mut stock = BTreeSet::from([format!("{} deletions can be undone", copies["undoable"])]);
    stock.insert(format!("{} have no file", owner.get_as_admin("/api/v1/storage").await?["unconverted"]));
    for friend in copies["at_friends"].as_array().into_iter().flatten() {
        stock.insert(format!("{} has {}", friend["name"], friend["videos"]));
    }
    for video in videos["items"].as_array().into_iter().flatten() {
        let manifest = video["manifest"].as_str().unwrap_or_default();
        // A deleted video has only its manifest.
        let status = owner.http_request(Method::GET, &format!("/blobs/{manifest}"));
        let status = owner.send(status.bearer_auth(owner.token())).await?.status();
        stock.insert(format!(
            "{} is whole: {}, {manifest}: {status}",
            video["title"],
            video["held"] == "whole"
        ));
    }
    Ok(stock)
}

/// A rebuilt node does not know who has its encrypted copies, and would give them to the friend that responds first. While it is
/// paused, it reads each friend's list and offers nothing.
async fn start_friends(owner: &Node, friends: &mut [Node; 2], source: Source) {
    let is_rebuilt = source == Source::Blobs;
    if is_rebuilt {
        owner.cli_json(&["pause"]).await.unwrap();
    }
    for friend in &mut *friends {
        friend.restart().await.unwrap();
    }
    if is_rebuilt {
        let have_responded = async || {
            let keepers = owner.get_as_admin(COPIES).await?["at_friends"].take();
            let count = keepers.as_array().into_iter().flatten().filter(|one| one["state"] == "ok").count();
            anyhow::ensure!(count == friends.len(), "{keepers}");
            Ok(true)
        };
        owner.until("both friends have responded", have_responded).await.unwrap();
        owner.cli_json(&["resume"]).await.unwrap();
    }
}

async fn until_restored(owner: &Node, source: Source, stock_before: &BTreeSet<String>) {
    let is_back = async || {
        let now = stock(owner).await?;
        anyhow::ensure!(now == *stock_before, "{:?} became {:?}", stock_before - &now, &now - stock_before);
        Ok(true)
    };
    owner.until("all videos and their copies are back", is_back).await.unwrap();
    let has_ended = async || {
        let summary = owner.get_as_admin(COPIES).await?["restores"][0].clone();
        // With a database from another source, a summary appears only if a video is missing when a friend lists its copies.
        let is_unneeded = summary.is_null() && source != Source::Friend;
        anyhow::ensure!(
            is_unneeded || (summary["ended"] == true && summary["awaited"][0].is_null()),
            "{summary}"
        );
        Ok(true)
    };
    owner.until("the restore has found both friends, and ends", has_ended).await.unwrap();
    if source == Source::OlderImage {
        // Each friend's snapshot can restart the node, which reads it before it sends a new one.
        let has_read_both = async || Ok(owner.cli_json(&["backup"]).await?["with"][1].is_string());
        owner.until("both friends have a new snapshot", has_read_both).await.unwrap();
    }
    owner.cli_json(&["encrypted", "restore", "--close"]).await.unwrap();
    until_public(owner).await;
    until_all_is_safe(owner).await;
    // This count is renewed in the background, and later on a busy computer.
    let is_counted = async || {
        let folders = owner.get_as_admin("/api/v1/folders").await?;
        Ok(folders["items"].as_array().unwrap().iter().all(|folder| folder["displaced"] == 0))
    };
    owner.until("no video counts as displaced", is_counted).await.unwrap();
}

/// The groups of the owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Groups {
    One,
    /// Also groups without other members, and one whose other member is off during the restore.
    Several,
}

async fn compare_before_and_after(source: Source, groups: Groups) {
    // A bucket would outlive the disk.
    if s3::is_for_all() && source != Source::Friend {
        return;
    }
    let seed = std::env::var(SEED).map_or(1, |seed| seed.parse().unwrap());
    let fixture = fixture().await.unwrap();
    let files = tempfile::tempdir().unwrap();
    let (mut owner, barn) = pair(&fixture).await;
    let mut friends = [barn, start(&fixture, "cellar").await];
    join(&friends[1], &owner).await;
    // Otherwise a restore may move a copy from one friend to the other.
    let rules = format!("/api/v1/groups/{}/rules", owner.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    owner.post(&rules, &json!({ "copies": 2 })).await.unwrap().error_for_status().unwrap();
    let survivor = Survivor::new(source, save_phrase(&owner).await);
    let mut relative = match groups {
        Groups::One => None,
        Groups::Several => Some(groups::add_several(&owner, &fixture, files.path()).await),
    };
    if source == Source::OlderImage {
        survivor.save_older_image(&mut owner, &friends[0], &fixture, files.path()).await;
    }
    let walk = Story::run(&owner, &friends, &fixture, files.path(), seed).await;

    until_all_is_safe(&owner).await;
    disconnect(&owner, &mut friends, relative.as_mut()).await;
    let before = walk.as_users(&owner).await;
    let stock_before = stock(&owner).await.unwrap();
    survivor.lose_the_rest(&mut owner).await;
    let member_before = member_view(&walk, &mut friends).await;
    match source {
        Source::Friend => friends[1].restart().await.unwrap(),
        _ => friends[0].stop().await.unwrap(),
    }

    survivor.restore(&mut owner, &friends[0]).await;
    // An older image shows its own state until a friend connects.
    if source != Source::OlderImage {
        // A download could get a video from a friend before the node has found its file, which is then no longer used in place.
        let opened = before.opened_in(&walk.as_users_after(&owner, &before).await);
        assert!(opened.is_empty(), "seed {seed}: the restore has opened\n{}", opened.join("\n"));
    }
    if source != Source::Friend {
        survivor.check_alone(&owner).await;
        start_friends(&owner, &mut friends, source).await;
    }
    if let Some(relative) = &mut relative {
        relative.restart().await.unwrap();
        groups::until_members(&owner, groups::FAMILY, 2).await;
    }

    until_restored(&owner, source, &stock_before).await;
    disconnect(&owner, &mut friends, relative.as_mut()).await;
    let mut differences = before.differences(&walk.as_users(&owner).await);
    owner.stop().await.unwrap();
    differences.extend(member_before.differences(&member_view(&walk, &mut friends).await));
    assert!(differences.is_empty(), "seed {seed}: the manual does not allow\n{}", differences.join("\n"));
}

#[tokio::test]
async fn the_phrase_and_one_friend_bring_back_all_that_was_called_safe() {
    Box::pin(compare_before_and_after(Source::Friend, Groups::One)).await;
}

#[tokio::test]
#[ignore = "repeats the whole story; `testnet/test.sh --long` runs it"]
async fn several_groups_return_although_a_member_is_off() {
    Box::pin(compare_before_and_after(Source::Friend, Groups::Several)).await;
}

#[tokio::test]
#[ignore = "repeats the whole story; `testnet/test.sh --long` runs it"]
async fn the_phrase_and_the_blobs_restore_the_node_while_all_friends_are_off() {
    Box::pin(compare_before_and_after(Source::Blobs, Groups::Several)).await;
}

#[tokio::test]
#[ignore = "repeats the whole story; `testnet/test.sh --long` runs it"]
async fn a_backup_file_restores_the_node_while_all_friends_are_off() {
    Box::pin(compare_before_and_after(Source::BackupFile, Groups::One)).await;
}

#[tokio::test]
#[ignore = "repeats the whole story; `testnet/test.sh --long` runs it"]
async fn an_older_image_gives_way_to_all_that_was_called_safe() {
    Box::pin(compare_before_and_after(Source::OlderImage, Groups::One)).await;
}
