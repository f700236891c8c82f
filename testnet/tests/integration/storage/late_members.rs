//! A member that was away lacks this node's later decisions, so its response undoes none of them.

use std::{
    fs,
    io::Write,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use serde_json::{Value, json};
use tokio::process::Command;

use super::encrypted::{GROUP, pair, save_phrase, start};
use crate::support::{
    client::Browser,
    home_nodes::{Clip, join},
    html::ReadHtml,
    storage::{lose_and_restore, until_sent},
};

/// The owner `attic`, its friend `barn`, and `cellar`, which is stopped.
async fn trio(fixture: &Fixture) -> (Node, Node, Node) {
    let ((owner, friend), mut late) = tokio::join!(pair(fixture), start(fixture, "cellar"));
    join(&late, &owner).await;
    for node in [&owner, &friend, &late] {
        until_members(node, 3).await;
    }
    save_phrase(&owner).await;
    until_sent(&owner).await;
    late.stop().await.unwrap();
    (owner, friend, late)
}

async fn until_members(node: &Node, count: u64) {
    let knows_all = async || Ok(node.group(GROUP).await?["members"] == count);
    node.until(&format!("the group has {count} members"), knows_all).await.unwrap();
}

/// The file gets an old time, so that a scan takes it for complete.
async fn write(fixture: &Fixture, folder: &Path, title: &str) {
    let bytes = fixture.tiny_file(title).await.unwrap();
    let mut file = fs::File::create(folder.join(format!("{title}.mp4"))).unwrap();
    file.write_all(&bytes).unwrap();
    file.set_modified(UNIX_EPOCH + Duration::from_secs(1_500_000_000)).unwrap();
}

async fn archived(node: &Node, title: &str) -> anyhow::Result<Option<Value>> {
    let videos = node.get_as_admin("/api/v1/videos").await?;
    let mut all = videos["items"].as_array().into_iter().flatten();
    Ok(all.find(|video| video["title"] == title && video["manifest"].is_string()).cloned())
}

async fn until_listed(node: &Node, title: &str, is_listed: bool) {
    let matches = async || Ok(archived(node, title).await?.is_some() == is_listed);
    node.until(&format!("{title} is listed: {is_listed}"), matches).await.unwrap();
}

async fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").arg(from).arg(to).status().await.unwrap().success());
}

#[tokio::test]
async fn a_take_back_is_repeated_when_a_scan_on_an_older_image_has_shared_the_file() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend, mut late) = trio(&fixture).await;
    let [films, image] = ["films", "image"].map(|name| dir.path().join(name));
    fs::create_dir(&films).unwrap();
    write(&fixture, &films, "first").await;
    Clip::import_folder(&owner, &films, "first", &["--in-place", "--group", GROUP]).await;
    late.restart().await.unwrap();
    until_listed(&late, "first", true).await;
    let has_two_keepers =
        async || Ok(owner.get_as_admin("/api/v1/health").await?.to_string().contains("members store an"));
    owner.until("both members store the log", has_two_keepers).await.unwrap();
    owner.stop().await.unwrap();
    late.stop().await.unwrap();
    copy(owner.data(), &image).await;

    owner.restart().await.unwrap();
    write(&fixture, &films, "later").await;
    owner.cli_json(&["folders", "scan"]).await.unwrap();
    until_listed(&friend, "later", true).await;
    let id = archived(&friend, "later").await.unwrap().unwrap()["id"].take();
    owner.cli_json(&["audience", id.as_str().unwrap(), "--only-me"]).await.unwrap();
    until_listed(&friend, "later", false).await;
    until_sent(&owner).await;
    friend.stop().await.unwrap();
    owner.stop().await.unwrap();

    fs::remove_dir_all(owner.data()).unwrap();
    copy(&image, owner.data()).await;
    owner.restart().await.unwrap();
    late.restart().await.unwrap();
    owner.cli_json(&["folders", "scan"]).await.unwrap();
    until_listed(&late, "later", true).await;

    friend.restart().await.unwrap();
    let is_private = async || Ok(archived(&owner, "later").await?.unwrap_or_default()["visibility"] == "me");
    owner.until("the video is private again", is_private).await.unwrap();
    until_listed(&late, "later", false).await;
    until_listed(&friend, "later", false).await;
}

#[tokio::test]
async fn a_removed_member_gets_nothing_from_a_restored_node() {
    let fixture = fixture().await.unwrap();
    let (mut owner, mut friend, mut late) = trio(&fixture).await;
    owner.cli_json(&["group", "remove", "cellar"]).await.unwrap();
    until_members(&friend, 2).await;
    lose_and_restore(&mut owner, &friend).await;
    let friend_id = friend.id().await.unwrap();
    friend.stop().await.unwrap();
    late.restart().await.unwrap();
    owner.restart().await.unwrap();
    owner.cli(&["nodes", "--add", &late.address().await.unwrap()]).await.unwrap();
    // Only the removed member can have sent the entries that admit the two.
    until_members(&owner, 2).await;
    let refused =
        owner.cli_json(&["group", "remove", &friend_id, "--group", GROUP, "--force"]).await.unwrap_err();
    assert!(refused.to_string().contains("may lack entries"), "{refused}");

    let admin = Browser::admin(&owner).await;
    assert!(admin.get("/overview").await.html().await.contains(r#"value="stop-waiting""#));
    admin.form("/sharing", &[("do", "stop-waiting")]).await;
    Clip::import(&owner, &fixture, "film", &["--group", GROUP]).await;
    assert_eq!(owner.group(GROUP).await.unwrap()["members"], 2);
    friend.restart().await.unwrap();
    until_listed(&friend, "film", true).await;
    assert_eq!(archived(&late, "film").await.unwrap(), None);
}

#[tokio::test]
async fn an_import_on_a_restored_member_waits_although_a_removed_member_has_responded() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut admin, mut member, mut late) = trio(&fixture).await;
    admin.cli_json(&["group", "remove", "cellar"]).await.unwrap();
    until_members(&member, 2).await;
    lose_and_restore(&mut member, &admin).await;
    admin.stop().await.unwrap();
    late.restart().await.unwrap();
    member.restart().await.unwrap();
    member.cli(&["nodes", "--add", &late.address().await.unwrap()]).await.unwrap();
    until_members(&member, 3).await;

    write(&fixture, dir.path(), "film").await;
    let import = json!({ "dir": dir.path(), "group": member.group(GROUP).await.unwrap()["id"] });
    let import: Value = member.post("/api/v1/imports", &import).await.unwrap().json().await.unwrap();
    member.settled(import["id"].as_str().unwrap(), &["waiting"]).await.unwrap();
    admin.restart().await.unwrap();
    until_listed(&admin, "film", true).await;
    assert_eq!(archived(&late, "film").await.unwrap(), None);
}

#[tokio::test]
async fn a_shared_file_is_not_called_private_while_its_holder_is_away() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend, mut late) = trio(&fixture).await;
    let [films, image] = ["films", "image"].map(|name| dir.path().join(name));
    fs::create_dir(&films).unwrap();
    write(&fixture, &films, "first").await;
    Clip::import_folder(&owner, &films, "first", &["--in-place", "--group", GROUP]).await;
    late.restart().await.unwrap();
    late.cli_json(&["group", "budget", GROUP, "--set", "0"]).await.unwrap();
    let has_two_keepers =
        async || Ok(owner.get_as_admin("/api/v1/health").await?.to_string().contains("members store an"));
    owner.until("both members store the log", has_two_keepers).await.unwrap();
    owner.stop().await.unwrap();
    copy(owner.data(), &image).await;

    owner.restart().await.unwrap();
    write(&fixture, &films, "later").await;
    owner.cli_json(&["folders", "scan"]).await.unwrap();
    until_listed(&late, "later", true).await;
    until_idle(&owner).await.unwrap();
    friend.stop().await.unwrap();
    owner.cli_json(&["config", "set", "mirror_gb", "77"]).await.unwrap();
    until_sent(&owner).await;
    owner.stop().await.unwrap();

    fs::remove_dir_all(owner.data()).unwrap();
    copy(&image, owner.data()).await;
    owner.restart().await.unwrap();
    let is_stored = async || Ok(archived(&owner, "later").await?.unwrap_or_default()["held"] == "whole");
    owner.until("the file is stored again", is_stored).await.unwrap();
    assert_eq!(archived(&owner, "later").await.unwrap().unwrap()["visibility"], "group");
}
