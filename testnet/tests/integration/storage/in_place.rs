//! A collection is used where it lies, and then moves, disappears and changes.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    stored::{files_in, flip_bit, until_idle},
};
use reqwest::Method;

use crate::support::home_nodes::{Clip, health, join, start};

async fn original(node: &Node, clip: &Clip) -> Vec<u8> {
    node.http_request(Method::GET, &clip.original())
        .bearer_auth(node.token())
        .send()
        .await
        .unwrap()
        .bytes()
        .await
        .unwrap()
        .into()
}

fn has_own_copy(node: &Node) -> bool {
    files_in(&node.data().join("blobs/videos"))
        .iter()
        .any(|path| path.extension().is_some_and(|extension| extension == "mp4"))
}

#[tokio::test]
async fn a_moved_file_is_found_again_and_an_ordinary_import_copies_it() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (node, bytes) = (Node::at(&fixture).await.unwrap(), fixture.tiny_file("Picnic").await.unwrap());
    let file = dir.path().join("Picnic.mp4");
    // A repair would find a file that stays in its imported folder.
    let elsewhere = tempfile::tempdir().unwrap();
    let moved = elsewhere.path().join("Picnic.mp4");
    fs::write(dir.path().join("notes.txt"), "the folder is still mounted").unwrap();
    fs::write(&file, &bytes).unwrap();
    let preview =
        node.cli(&["import", "--in-place", "--dry-run", dir.path().to_str().unwrap()]).await.unwrap();
    assert!(String::from_utf8_lossy(&preview.stderr).contains("the import needs about"), "{preview:?}");
    let clip = Clip::import_folder(&node, dir.path(), "Picnic", &["--in-place"]).await;
    assert!(!has_own_copy(&node) && original(&node, &clip).await == bytes);

    fs::rename(&file, &moved).unwrap();
    assert!(!node.cli(&["doctor", "--verify"]).await.unwrap().status.success());
    clip.until(&node, "safety", "lost").await;
    assert!(
        String::from_utf8_lossy(&node.cli(&["doctor"]).await.unwrap().stdout)
            .contains(file.to_str().unwrap())
    );
    node.cli_json(&["import", "--in-place", elsewhere.path().to_str().unwrap()]).await.unwrap();
    clip.until(&node, "held", "whole").await;
    assert!(!has_own_copy(&node));

    node.cli_json(&["import", elsewhere.path().to_str().unwrap()]).await.unwrap();
    fs::remove_file(&moved).unwrap();
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
    let own = node.data().join("blobs/videos");
    assert!(!node.cli(&["import", "--in-place", own.to_str().unwrap()]).await.unwrap().status.success());
}

#[tokio::test]
async fn no_pin_retry_scan_or_repair_gives_up_a_copy_for_a_file_in_place() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let bytes = fixture.tiny_file("Picnic").await.unwrap();
    let [collection, inbox] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    for dir in [&collection, &inbox] {
        fs::write(dir.path().join("Picnic.mp4"), &bytes).unwrap();
    }
    let clip = Clip::import_folder(&node, collection.path(), "Picnic", &["--in-place"]).await;
    Clip::import_folder(&node, inbox.path(), "Picnic", &[]).await;

    assert!(node.cli(&["keep", &clip.id, "--wait"]).await.unwrap().status.success());
    until_idle(&node).await.unwrap();
    assert!(has_own_copy(&node), "after a pin");

    let requests = node.get_as_admin("/api/v1/requests").await.unwrap();
    let first_import = requests["items"][1]["id"].as_str().unwrap();
    assert!(node.cli(&["downloads", "retry", first_import]).await.unwrap().status.success());
    until_idle(&node).await.unwrap();
    assert!(has_own_copy(&node), "after a retry");

    fs::write(collection.path().join("Picnic.en.srt"), "1\n00:00:00,000 --> 00:00:01,000\nLunch\n").unwrap();
    let has_subtitles = async || {
        node.cli_json(&["folders", "scan"]).await?;
        Ok(node.get_as_admin(&clip.path).await?["manifest"] != clip.cid.to_string())
    };
    node.until("a scan has added the subtitles", has_subtitles).await.unwrap();
    until_idle(&node).await.unwrap();
    assert!(has_own_copy(&node), "after a scan");

    drop(inbox);
    flip_bit(&node, &clip.manifest.original[0].chunks[0].cid).unwrap();
    node.cli_json(&["doctor", "--repair"]).await.unwrap();
    let is_intact = async || Ok(node.cli(&["doctor", "--verify"]).await?.status.success());
    node.until("the file is repaired", is_intact).await.unwrap();
    until_idle(&node).await.unwrap();
    drop(collection);
    assert!(has_own_copy(&node) && original(&node, &clip).await == bytes, "after a repair");
}

#[tokio::test]
async fn an_import_as_a_copy_also_copies_the_version_before_a_tag() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("Picnic.mp4");
    let bytes = fixture.tiny_file("Picnic").await.unwrap();
    fs::write(&file, &bytes).unwrap();
    let clip = Clip::import_folder(&node, dir.path(), "Picnic", &["--in-place"]).await;

    fs::write(&file, [&bytes, &b"\0\0\0\x0cfreetag!"[..]].concat()).unwrap();
    node.cli_json(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    fs::remove_file(&file).unwrap();
    assert_eq!(original(&node, &clip).await, bytes);
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
}

#[tokio::test]
async fn a_missing_disk_starts_no_repair_but_a_changed_file_comes_back() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, friend) = (
        start(&fixture, &dir.path().join("owner"), &[]).await,
        start(&fixture, &dir.path().join("friend"), &[]).await,
    );
    let (disk, away, bytes) =
        (dir.path().join("disk"), dir.path().join("away"), fixture.tiny_file("Picnic").await.unwrap());
    fs::create_dir(&disk).unwrap();
    fs::write(disk.join("Picnic.mp4"), &bytes).unwrap();
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    let clip = Clip::import_folder(&owner, &disk, "Picnic", &["--in-place"]).await;
    join(&friend, &owner).await;
    clip.until(&owner, "safety", "safe").await;

    fs::rename(&disk, &away).unwrap();
    fs::create_dir(&disk).unwrap();
    assert_eq!(health(&owner, "Imported folders").await, "bad");
    clip.until(&owner, "safety", "last-copy").await;
    let scrub = owner.cli(&["doctor", "--repair"]).await.unwrap();
    assert!(
        !scrub.status.success() && String::from_utf8_lossy(&scrub.stdout).contains("0 damaged blobs"),
        "{scrub:?}"
    );
    until_idle(&friend).await.unwrap();
    assert!(
        !friend.cli(&["delete", &clip.id, "--reason", "a test", "--yes"]).await.unwrap().status.success()
    );
    assert!(!has_own_copy(&owner));

    owner.stop().await.unwrap();
    fs::rename(&away, &disk).unwrap();
    let changed = vec![7; bytes.len()];
    fs::write(disk.join("Picnic.mp4"), &changed).unwrap();
    owner.restart().await.unwrap();
    owner.cli_json(&["folders", "scan"]).await.unwrap();
    owner.until("the video is back from the group", async || Ok(has_own_copy(&owner))).await.unwrap();
    assert_eq!(original(&owner, &clip).await, bytes);
    assert_eq!(fs::read(disk.join("Picnic.mp4")).unwrap(), changed);
}

#[tokio::test]
async fn two_members_on_the_same_files_are_one_copy_until_one_copies_them() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (nas, desktop) = (
        start(&fixture, &dir.path().join("nas"), &[]).await,
        start(&fixture, &dir.path().join("desktop"), &[]).await,
    );
    let disk = dir.path().join("disk");
    fs::create_dir(&disk).unwrap();
    fs::write(disk.join("Picnic.mp4"), fixture.tiny_file("Picnic").await.unwrap()).unwrap();
    nas.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    let clip = Clip::import_folder(&nas, &disk, "Picnic", &["--in-place"]).await;
    Clip::import_folder(&desktop, &disk, "Picnic", &["--in-place"]).await;
    join(&desktop, &nas).await;
    desktop.cli_json(&["audience", &clip.id, "--group", "Family"]).await.unwrap();
    let until = async |safety: &str, is_shared: bool| {
        for node in [&nas, &desktop] {
            let holds = async || {
                Ok(health(node, "Shared storage").await.is_string() == is_shared
                    && node.get_as_admin(&clip.path).await?["safety"] == safety)
            };
            node.until(safety, holds).await.unwrap();
        }
    };
    until("last-copy", true).await;
    for node in [&nas, &desktop] {
        assert_eq!(node.get_as_admin(&clip.path).await.unwrap()["held"], "whole");
    }
    desktop.cli_json(&["import", disk.to_str().unwrap()]).await.unwrap();
    until("safe", false).await;
    let theirs = desktop.data().join("blobs/videos");
    let refused = nas.cli(&["import", "--in-place", theirs.to_str().unwrap()]).await.unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("another node"), "{refused:?}");
}
