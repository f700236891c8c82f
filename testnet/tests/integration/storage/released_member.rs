//! A group of this version and a real released program, in which the owner shares videos after their import and takes one back.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
};
use serde_json::{Value, json};
use tokio::process::Command;

use super::file_versions::save_film;
use crate::support::{
    groups::until_reports_agree,
    home_nodes::{Clip, start},
    storage::lose_and_restore,
};

/// The name under which a program in a data folder replaces the new one.
const PROGRAM: &str = "horahora";

#[tokio::test]
#[ignore = "long: needs the program of the newest release"]
async fn a_released_friend_and_a_new_owner_pass_each_others_checks() {
    share_take_back_and_check("friend").await;
}

#[tokio::test]
#[ignore = "long: needs the program of the newest release"]
async fn a_released_owner_and_a_new_friend_pass_each_others_checks() {
    share_take_back_and_check("owner").await;
}

#[tokio::test]
#[ignore = "long: needs the program of the newest release"]
async fn a_released_friend_stores_a_new_version_and_deletes_the_old_one() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    use_released_program(&dir.path().join("friend"));
    let options = ["--repair-after-min", "0"];
    let mut owner = start(&fixture, &dir.path().join("owner"), &options).await;
    let friend = start(&fixture, &dir.path().join("friend"), &options).await;
    run(&owner, &["group", "create", "Family", "--private"]).await;
    run(&friend, &["join", run(&owner, &["invite"]).await.trim()]).await;
    let films = dir.path().join("films");
    save_film(&films.join("Picnic.mp4"), 6).await;
    let options = ["--in-place", "--group", "Family"];
    let clip = Clip::import_folder(&owner, &films, "Picnic", &options).await;
    clip.until(&owner, "safety", "safe").await;

    save_film(&films.join("Picnic.mp4"), 2).await;
    let new = Clip::import_folder(&owner, &films, "Picnic", &options).await;
    new.until(&owner, "safety", "safe").await;
    assert!(!run(&owner, &["versions", &clip.id]).await.contains("may play the older version"));
    run(&owner, &["versions", &clip.id, "--take-back"]).await;
    new.until(&friend, "held", "whole").await;
    check_both_ways(&owner, &friend, &[clip.id]).await;

    // The friend must still pass on the entries of the newest version.
    fs::remove_dir_all(&films).unwrap();
    lose_and_restore(&mut owner, &friend).await;
    owner.restart().await.unwrap();
    new.until(&owner, "held", "whole").await;
}

#[tokio::test]
#[ignore = "long: needs the program of the newest release"]
async fn a_released_friend_stores_encrypted_copies_before_and_after_its_upgrade() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    use_released_program(&dir.path().join("friend"));
    let options = ["--encrypted-copies", "true"];
    let owner = start(&fixture, &dir.path().join("owner"), &options).await;
    let mut friend = start(&fixture, &dir.path().join("friend"), &options).await;
    run(&owner, &["group", "create", "Family", "--private"]).await;
    run(&friend, &["join", run(&owner, &["invite"]).await.trim()]).await;
    Clip::import(&owner, &fixture, "Picnic", &["--household"]).await;
    let status = async || owner.get_as_admin("/api/v1/encrypted-copies").await;
    owner.until("the video is copied", async || Ok(status().await?["copied_videos"] == 1)).await.unwrap();

    friend.stop().await.unwrap();
    fs::remove_file(friend.data().join(PROGRAM)).unwrap();
    friend.restart().await.unwrap();
    Clip::import(&owner, &fixture, "Wedding", &["--household"]).await;
    owner.until("both videos are copied", async || Ok(status().await?["copied_videos"] == 2)).await.unwrap();
}

fn use_released_program(data: &Path) {
    let program = PathBuf::from(env::var_os("HORAHORA_RELEASED_PROGRAM").unwrap_or_default());
    assert!(
        program.is_file(),
        "set HORAHORA_RELEASED_PROGRAM to the path that testdata/released/build.sh prints"
    );
    fs::create_dir(data).unwrap();
    symlink(program.canonicalize().unwrap(), data.join(PROGRAM)).unwrap();
}

async fn share_take_back_and_check(released: &str) {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    use_released_program(&dir.path().join(released));
    // Without a grace time, new copies are checked at once, and a failure shows at once.
    let options = ["--repair-after-min", "0"];
    let owner = start(&fixture, &dir.path().join("owner"), &options).await;
    let friend = start(&fixture, &dir.path().join("friend"), &options).await;

    let videos = import(&owner, &fixture, &dir.path().join("films")).await;
    run(&owner, &["group", "create", "Family", "--private"]).await;
    let ticket = run(&owner, &["invite"]).await;
    run(&friend, &["join", ticket.trim()]).await;
    for video in &videos {
        run(&owner, &["audience", video, "--group", "Family"]).await;
    }
    check_both_ways(&owner, &friend, &videos).await;

    run(&owner, &["audience", &videos[0], "--household"]).await;
    let is_taken_back = async || {
        let video = friend.get_as_admin(&path(&videos[0])).await.unwrap_or_default();
        let is_deleted = friend.log().contains("deleted videos that their owner took back");
        Ok(is_deleted && video["visibility"] != "group" && video["safety"] != "safe")
    };
    friend.until("the friend has applied the take-back", is_taken_back).await.unwrap();
    check_both_ways(&owner, &friend, &videos[1..]).await;
    for node in [&owner, &friend] {
        assert!(!node.log().contains("searching for missing files"), "{}", node.log());
    }
}

/// Imports three private videos, and returns their IDs.
async fn import(node: &Node, fixture: &Fixture, folder: &Path) -> Vec<String> {
    fs::create_dir(folder).unwrap();
    for name in ["Birthday", "Picnic", "Wedding"] {
        fs::write(folder.join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
    }
    run(node, &["import", "--household", folder.to_str().unwrap()]).await;
    let is_idle = async || Ok(node.get_as_admin("/api/v1/jobs").await?["items"] == json!([]));
    node.until("the last revisions exist", is_idle).await.unwrap();
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    videos["items"].as_array().unwrap().iter().map(|video| video["id"].as_str().unwrap().to_owned()).collect()
}

async fn check_both_ways(owner: &Node, friend: &Node, videos: &[String]) {
    let are_safe = async |node: &Node| {
        let mut are_safe = true;
        for video in videos {
            are_safe &= node.get_as_admin(&path(video)).await?["safety"] == "safe";
        }
        anyhow::Ok(are_safe)
    };
    for node in [owner, friend] {
        node.until("the shared videos are safe", async || are_safe(node).await).await.unwrap();
    }
    until_reports_agree(owner, friend, "Family").await;
    for (node, other) in [(friend, owner), (owner, friend)] {
        let route = format!("/api/v1/nodes/{}/audit", other.id().await.unwrap());
        let result: Value = node.post(&route, &json!({})).await.unwrap().json().await.unwrap();
        assert!(result["asked"].as_u64() > Some(4) && result["proven"] == result["asked"], "{result}");
        assert!(are_safe(node).await.unwrap());
    }
}

/// Runs a command with the node's own version of the program, and returns its output.
async fn run(node: &Node, args: &[&str]) -> String {
    let program = node.data().join(PROGRAM);
    let output = if program.exists() {
        let mut command = Command::new(program);
        command.arg("--data-dir").arg(node.data()).args(args).kill_on_drop(true).output().await.unwrap()
    } else {
        node.cli(args).await.unwrap()
    };
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn path(video: &str) -> String {
    format!("/api/v1/videos/{}", video.replace(':', "%3A"))
}
