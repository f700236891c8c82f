//! A video that its owner took back stays gone from a member's node, and stays private on a restored node.

use std::{
    cell::Cell,
    fs,
    path::{Path, PathBuf},
};

use horahora_protocol::Cid;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use reqwest::StatusCode;
use serde_json::json;
use tempfile::TempDir;

use crate::support::{
    client::Browser,
    groups::home_node,
    home_nodes::{Clip, join},
    storage::{blob_path, until_copied},
};

const TITLE: &str = "wedding";
const SHARED: &[&str] = &["--group", "Friends"];
const SUBTITLES: &str = "1\n00:00:00,000 --> 00:00:01,000\nYes, I do\n";

#[tokio::test]
async fn a_video_is_taken_back_while_its_sharing_waits_for_a_member() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = &mut two_friends(&fixture).await;
    let clip = Clip::import(owner, &fixture, TITLE, &["--household"]).await;
    friend.stop().await.unwrap();
    owner.stop().await.unwrap();
    // The first entry after a start waits until a member confirms the feed, or gives up.
    owner.restart().await.unwrap();
    let is_shared = Cell::new(false);
    let share = async {
        owner.cli_json(&["audience", &clip.id, "--group", "Friends"]).await.unwrap();
        is_shared.set(true);
    };
    let take_back = async {
        while !is_shared.get() {
            owner.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
        }
    };
    tokio::join!(share, take_back);
    assert_eq!(owner.cli_json(&["audience", &clip.id]).await.unwrap()["visibility"], "private");
}

#[tokio::test]
async fn a_member_keeps_nothing_of_a_video_that_was_taken_back_even_after_a_restore() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = &mut two_friends(&fixture).await;
    let folder = folder_with(&fixture, TITLE).await;
    let Clip { id, path, cid, manifest } = Clip::import_folder(owner, folder.path(), TITLE, SHARED).await;
    until_copied(owner, friend, &path).await;
    let chunk = manifest.original[0].chunks[0].cid;
    let mut paths = ["poster/320.avif", "original/0", "download", "danmaku.json"]
        .map(|file| format!("/media/{cid}/{file}"))
        .to_vec();
    paths.extend([format!("/blobs/{cid}"), format!("/blobs/{chunk}"), format!("/ipfs/{chunk}")]);
    assert_statuses(&Browser::admin(friend).await, &paths, StatusCode::OK).await;
    assert_statuses(&Browser::visitor(friend), &paths, StatusCode::NOT_FOUND).await;
    for cache in ["thumbnails", "downloads", "conversions"] {
        assert!(!files_in(&friend.data().join(cache)).is_empty(), "{cache}");
    }
    let blobs = friend.data().join("blobs");
    let read = |file: PathBuf| Some((fs::read(&file).ok()?, file));
    let older_copy: Vec<_> = files_in(&blobs).into_iter().filter_map(read).collect();

    let car = folder.path().join("carried.car");
    owner.cli_json(&["export", "--group", "Friends", car.to_str().unwrap()]).await.unwrap();

    owner.cli_json(&["audience", &id, "--household"]).await.unwrap();
    until_gone(friend, &cid, &paths).await;

    friend.stop().await.unwrap();
    for (bytes, file) in older_copy.iter().filter(|(_, file)| !file.exists()) {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, bytes).unwrap();
    }
    assert!(!traces(friend, &cid).is_empty());
    friend.restart().await.unwrap();
    until_gone(friend, &cid, &paths).await;
    assert_statuses(&Browser::admin(owner).await, &paths[..2], StatusCode::OK).await;

    // A carried file from before the take-back gives the video to no group.
    friend.cli_json(&[&["import", car.to_str().unwrap()], SHARED].concat()).await.unwrap();
    until_idle(friend).await.unwrap();
    assert_eq!(friend.get_as_admin(&path).await.unwrap()["visibility"], "private");
}

#[tokio::test]
async fn restored_nodes_apply_a_recall_of_a_video_that_their_backups_lack() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = &mut two_friends(&fixture).await;
    let backups = tempfile::tempdir().unwrap();
    let [of_owner, of_friend] = ["attic", "barn"].map(|name| backups.path().join(format!("{name}.tar.gz")));
    owner.cli_json(&["backup", of_owner.to_str().unwrap()]).await.unwrap();
    friend.cli_json(&["backup", of_friend.to_str().unwrap()]).await.unwrap();
    let folder = folder_with(&fixture, TITLE).await;
    let Clip { id, path, cid, .. } = Clip::import_folder(owner, folder.path(), TITLE, SHARED).await;
    until_copied(owner, friend, &path).await;

    // The friend's disk with the videos outlives its database.
    friend.stop().await.unwrap();
    owner.cli_json(&["audience", &id, "--only-me"]).await.unwrap();
    let later = Clip::import(owner, &fixture, "picnic", SHARED).await.path;
    restore(friend, &of_friend, &["blobs", "disk-label"]).await;
    until_gone(friend, &cid, &[format!("/media/{cid}/original/0")]).await;
    until_copied(owner, friend, &later).await;

    owner.stop().await.unwrap();
    restore(owner, &of_owner, &[]).await;
    owner
        .until("the node has its later entries", async || Ok(owner.get_as_admin(&later).await.is_ok()))
        .await
        .unwrap();
    assert_eq!(Clip::import_folder(owner, folder.path(), TITLE, SHARED).await.id, id);
    assert!(owner.get_as_admin(&path).await.unwrap()["held"] == "whole");
    assert_eq!(
        Browser::invited(owner, "kid", "trusted").await.get(&path).await.status(),
        StatusCode::NOT_FOUND
    );
    assert!(friend.get_as_admin(&path).await.is_err());
}

#[tokio::test]
async fn an_import_on_a_restored_node_waits_for_the_take_backs_that_a_member_has() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = &mut two_friends(&fixture).await;
    let picnic = Clip::import(owner, &fixture, "picnic", SHARED).await.path;
    until_copied(owner, friend, &picnic).await;
    let backups = tempfile::tempdir().unwrap();
    let backup = backups.path().join("attic.tar.gz");
    owner.cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    let folder = folder_with(&fixture, TITLE).await;
    let Clip { id, path, cid, .. } = Clip::import_folder(owner, folder.path(), TITLE, SHARED).await;
    until_copied(owner, friend, &path).await;
    owner.cli_json(&["audience", &id, "--household"]).await.unwrap();
    until_gone(friend, &cid, &[]).await;

    friend.stop().await.unwrap();
    owner.stop().await.unwrap();
    restore(owner, &backup, &[]).await;
    let import = json!({ "dir": folder.path(), "group": owner.group("Friends").await.unwrap()["id"] });
    owner.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let waits =
        async || Ok(owner.get_as_admin("/api/v1/requests").await?.to_string().contains("was restored"));
    owner.until("the import waits for a member", waits).await.unwrap();

    friend.restart().await.unwrap();
    Clip::import_folder(owner, folder.path(), TITLE, SHARED).await;
    assert_eq!(owner.get_as_admin(&path).await.unwrap()["visibility"], "private");
    assert!(friend.get_as_admin(&path).await.is_err());
}

#[tokio::test]
async fn a_file_that_both_members_share_outlasts_a_lost_disk_and_a_take_back() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = &mut two_friends(&fixture).await;
    let mut clips = Vec::new();
    for title in [TITLE, "picnic"] {
        let (folder, name) = (tempfile::tempdir().unwrap(), format!("our {title}"));
        let theirs = Clip::import(friend, &fixture, title, SHARED).await;
        fs::write(folder.path().join(format!("{name}.mp4")), fixture.tiny_file(title).await.unwrap())
            .unwrap();
        fs::write(folder.path().join(format!("{name}.en.srt")), SUBTITLES).unwrap();
        until_copied(friend, owner, &theirs.path).await;
        clips.push(Clip::import_folder(owner, folder.path(), &name, SHARED).await);
    }
    let [copied, left_out] = &clips[..] else { unreachable!("two") };
    for clip in &clips {
        let has_subtitles = async || {
            Ok(blob_path(friend, &clip.cid).exists()
                && blob_path(friend, &clip.manifest.subtitles[0].file.chunks[0].cid).exists())
        };
        friend.until("it copies the owner's capture too", has_subtitles).await.unwrap();
    }
    until_idle(friend).await.unwrap();
    let backups = tempfile::tempdir().unwrap();
    let backup = backups.path().join("attic.tar.gz");
    owner.cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    owner.stop().await.unwrap();
    friend.cli_json(&["audience", &copied.id, "--household"]).await.unwrap();
    friend.stop().await.unwrap();
    // A member with an earlier release would have only its own capture.
    fs::remove_file(blob_path(friend, &left_out.cid)).unwrap();
    friend.restart().await.unwrap();
    friend.post("/api/v1/scrub", &json!({})).await.unwrap().error_for_status().unwrap();
    let is_noticed = async || Ok(friend.get_as_admin("/api/v1/scrub").await?["ended"].is_u64());
    friend.until("it no longer reports that capture", is_noticed).await.unwrap();
    restore(owner, &backup, &[]).await;

    copied.until(owner, "held", "whole").await;
    copied.until(owner, "safety", "safe").await;
    let video = owner.get_as_admin(&copied.path).await.unwrap();
    assert_eq!((&video["title"], &video["subtitles"][0]), (&json!("our wedding"), &json!("en")));

    let folder = folder_with(&fixture, "picnic").await;
    owner.cli_json(&[&["import", folder.path().to_str().unwrap()], SHARED].concat()).await.unwrap();
    let take_back = async || Ok(owner.cli_json(&["audience", &left_out.id, "--household"]).await.is_ok());
    owner.until("a new import permits the take-back", take_back).await.unwrap();
    let is_gone = async || Ok(friend.get_as_admin(&left_out.path).await?["captures"][1].is_null());
    friend.until("it has only its own capture", is_gone).await.unwrap();
}

#[tokio::test]
async fn visitors_get_the_blobs_of_public_videos_beside_private_ones() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let mut expected = Vec::new();
    for (title, audience, status) in
        [(TITLE, "--only-me", StatusCode::NOT_FOUND), ("picnic", "--public", StatusCode::OK)]
    {
        let Clip { cid, manifest, .. } = Clip::import(&node, &fixture, title, &[audience]).await;
        let chunk = manifest.original[0].chunks[0].cid;
        let paths = [format!("/blobs/{chunk}"), format!("/ipfs/{chunk}"), format!("/ipfs/{cid}?format=car")];
        // The second video is newer than the index that this request builds.
        assert_statuses(&Browser::admin(&node).await, &paths, StatusCode::OK).await;
        expected.push((paths, status));
    }
    for (paths, status) in expected {
        assert_statuses(&Browser::visitor(&node), &paths, status).await;
    }
}

async fn folder_with(fixture: &Fixture, title: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join(format!("{title}.mp4")), fixture.tiny_file(title).await.unwrap()).unwrap();
    fs::write(dir.path().join(format!("{title}.en.srt")), SUBTITLES).unwrap();
    dir
}

/// An owner and a friend in the private group "Friends".
async fn two_friends(fixture: &Fixture) -> (Node, Node) {
    let (owner, friend) = tokio::join!(home_node(fixture, "attic"), home_node(fixture, "barn"));
    owner.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    join(&friend, &owner).await;
    (owner, friend)
}

/// Replaces the data of a stopped node by a backup, except for the entries `kept`, and starts the node.
async fn restore(node: &mut Node, backup: &Path, kept: &[&str]) {
    for entry in fs::read_dir(node.data()).unwrap().map(|entry| entry.unwrap().path()) {
        if !kept.iter().any(|name| entry.ends_with(name)) {
            if entry.is_dir() { fs::remove_dir_all(entry) } else { fs::remove_file(entry) }.unwrap();
        }
    }
    node.cli_json(&["restore", backup.to_str().unwrap()]).await.unwrap();
    node.restart().await.unwrap();
}

async fn assert_statuses(browser: &Browser<'_>, paths: &[String], status: StatusCode) {
    for path in paths {
        assert_eq!(browser.get(path).await.status(), status, "{path}");
    }
}

/// The files with the video's title or manifest in their path, or with the title in their content.
fn traces(node: &Node, manifest: &Cid) -> Vec<PathBuf> {
    let folders = ["blobs", "thumbnails", "downloads", "conversions"];
    let mut files = folders.map(|folder| files_in(&node.data().join(folder))).concat();
    files.retain(|file| {
        let content = fs::read(file).unwrap_or_default();
        [TITLE, &manifest.to_string()].iter().any(|name| file.to_string_lossy().contains(name))
            || content.windows(TITLE.len()).any(|part| part == TITLE.as_bytes())
    });
    files
}

async fn until_gone(node: &Node, manifest: &Cid, paths: &[String]) {
    let gone =
        node.until("no file has a trace of the video", async || Ok(traces(node, manifest).is_empty())).await;
    gone.unwrap_or_else(|error| panic!("{:?}: {error}", traces(node, manifest)));
    assert_statuses(&Browser::admin(node).await, paths, StatusCode::NOT_FOUND).await;
    for path in paths {
        assert!(Browser::visitor(node).get(path).await.status() != StatusCode::OK, "{path}");
    }
}
