//! The owner's side of encrypted copies: they are sent once, and follow changes of the video, its file and the friend's disk.

use std::{fs, path::PathBuf, time::SystemTime};

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{files_in, until_idle},
};
use serde_json::{Value, json};

use super::{GROUP, pair, save_phrase, wait_for_safety, wait_until_safe};
use crate::support::{home_nodes::Clip, storage::until_copied};

const STATUS: &str = "/api/v1/encrypted-copies";

/// A file whose ciphertext is larger than those of all side files and records.
async fn large_file(fixture: &Fixture, name: &str) -> Vec<u8> {
    let filler = vec![7; 1 << 20];
    let size = u32::try_from(filler.len() + 8).unwrap().to_be_bytes();
    [&fixture.tiny_file(name).await.unwrap()[..], &size, b"free", &filler].concat()
}

/// The ciphertexts of large files at a friend, with the times at which they were written.
fn originals_at(friend: &Node) -> Vec<(PathBuf, SystemTime)> {
    let written = |file: PathBuf| {
        let facts = file.metadata().ok().filter(|facts| facts.len() > 1 << 20)?;
        Some((file, facts.modified().ok()?))
    };
    let mut files: Vec<_> =
        files_in(&friend.data().join("blobs/encrypted")).into_iter().filter_map(written).collect();
    files.sort();
    files
}

async fn wait_for(node: &Node, title: &str, is_met: impl Fn(&Value) -> bool) {
    let matches = async || {
        let status = node.get_as_admin(STATUS).await?;
        anyhow::ensure!(is_met(&status), "{status}");
        Ok(true)
    };
    node.until(title, matches).await.unwrap();
}

#[tokio::test]
async fn an_original_is_sent_once_whatever_happens_to_its_details_its_audience_or_the_database() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    fs::write(dir.path().join("wedding.mp4"), large_file(&fixture, "wedding").await).unwrap();
    let clip = Clip::import_folder(&owner, dir.path(), "wedding", &["--household", "--once"]).await;
    wait_until_safe(&owner, 1).await;
    let sent = originals_at(&friend);
    assert_eq!(sent.len(), 1, "{sent:?}");

    let captures = friend.data().join("blobs/encrypted").join(owner.id().await.unwrap()).join("captures");
    let revisions = files_in(&captures).len();
    owner.post(&format!("{}/details", clip.path), &json!({ "title": "Vows" })).await.unwrap();
    friend.until("a new revision arrives", async || Ok(files_in(&captures).len() > revisions)).await.unwrap();

    owner.cli_json(&["audience", &clip.id, "--group", GROUP]).await.unwrap();
    until_copied(&owner, &friend, &clip.path).await;
    wait_for(&owner, "the shared video needs no copy", |status| status["videos"] == 0).await;
    owner.cli_json(&["audience", &clip.id, "--household"]).await.unwrap();
    wait_for(&owner, "the private video has its copy", |status| status["copied_videos"] == 1).await;
    wait_until_safe(&owner, 1).await;

    until_idle(&owner).await.unwrap();
    owner.stop().await.unwrap();
    for folder in ["db", "encrypted-manifests"] {
        fs::remove_dir_all(owner.data().join(folder)).unwrap();
    }
    owner.cli_json(&["rebuild"]).await.unwrap();
    owner.set_options(&[
        "--proxy",
        &fixture.proxy(),
        "--encrypted-copies",
        "true",
        "--peer",
        &friend.address().await.unwrap(),
    ]);
    owner.restart().await.unwrap();
    save_phrase(&owner).await;
    wait_for(&owner, "the copy is found and proved", |status| status["copied_videos"] == 1).await;
    assert_eq!(originals_at(&friend), sent);
    assert_eq!(friend.get_as_admin(STATUS).await.unwrap()["for_friends"][0]["deletions"], 0);
}

#[tokio::test]
async fn undo_brings_back_a_video_whose_latest_revision_had_no_copy() {
    let fixture = fixture().await.unwrap();
    let (owner, mut friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let clip = Clip::import(&owner, &fixture, "wedding", &["--household"]).await;
    wait_until_safe(&owner, 1).await;

    friend.stop().await.unwrap();
    owner.post(&format!("{}/details", clip.path), &json!({ "title": "Vows" })).await.unwrap();
    until_idle(&owner).await.unwrap();
    owner.cli_json(&["delete", &clip.id, "--yes", "--force"]).await.unwrap();
    owner.cli_json(&["encrypted", "undo", &clip.id]).await.unwrap();
    friend.restart().await.unwrap();
    wait_until_safe(&owner, 1).await;
    until_idle(&owner).await.unwrap();
}

#[tokio::test]
async fn an_owner_restored_from_a_backup_file_keeps_its_proofs_and_sends_no_deletion() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let mistake = Clip::import(&owner, &fixture, "mistake", &["--household"]).await;
    wait_until_safe(&owner, 1).await;

    friend.stop().await.unwrap();
    owner.cli_json(&["delete", &mistake.id, "--yes", "--force"]).await.unwrap();
    let backup = dir.path().join("backup");
    owner.cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    owner.stop().await.unwrap();
    fs::remove_dir_all(owner.data()).unwrap();
    fs::create_dir(owner.data()).unwrap();
    owner.cli_json(&["restore", backup.to_str().unwrap()]).await.unwrap();
    friend.restart().await.unwrap();
    owner.restart().await.unwrap();
    // Deletions are sent before any offer.
    Clip::import(&owner, &fixture, "wedding", &["--household"]).await;
    wait_for(&owner, "both videos have a proved copy", |status| status["at_friends"][0]["videos"] == 2).await;
    assert_eq!(friend.get_as_admin(STATUS).await.unwrap()["for_friends"][0]["deletions"], 0);
    assert_eq!(owner.get_as_admin(STATUS).await.unwrap()["undoable"], 1);
}

#[tokio::test]
async fn copies_recover_from_a_vanished_file_a_lost_ciphertext_and_a_lost_folder() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = pair(&fixture).await;
    save_phrase(&owner).await;
    let (file, bytes) = (dir.path().join("wedding.mp4"), large_file(&fixture, "wedding").await);
    fs::write(&file, &bytes).unwrap();
    friend.stop().await.unwrap();
    let options = ["--household", "--in-place", "--once"];
    Clip::import_folder(&owner, dir.path(), "wedding", &options).await;
    Clip::import(&owner, &fixture, "birthday", &["--household"]).await;
    fs::remove_file(&file).unwrap();
    friend.restart().await.unwrap();
    wait_for(&owner, "the missing file holds up no other video", |status| status["copied_videos"] == 1).await;
    wait_for_safety(&owner, "the missing file is not safe", |safety| safety["states"][3]["videos"] == 1)
        .await;
    fs::write(&file, &bytes).unwrap();
    owner.cli_json(&[&["import", dir.path().to_str().unwrap()][..], &options].concat()).await.unwrap();
    wait_until_safe(&owner, 2).await;

    // Only the owner's sample can find this, because the friend runs no scrub.
    owner.stop().await.unwrap();
    let (ciphertext, _) = originals_at(&friend).remove(0);
    fs::remove_file(&ciphertext).unwrap();
    owner.restart().await.unwrap();
    owner.until("the ciphertext is sent again", async || Ok(ciphertext.exists())).await.unwrap();
    wait_until_safe(&owner, 2).await;

    friend.stop().await.unwrap();
    fs::remove_dir_all(friend.data().join("blobs/encrypted")).unwrap();
    friend.restart().await.unwrap();
    owner.until("all copies are sent again", async || Ok(ciphertext.exists())).await.unwrap();
    wait_until_safe(&owner, 2).await;
}
