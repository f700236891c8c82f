//! The friend's side of encrypted copies: its folder, its disk space, and the rules for deleting.

use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use horahora_system::clock::{self, DAY_MS};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::files_in,
};
use serde_json::{Value, json};

use super::{GROUP, pair, save_phrase, wait_for_safety, wait_until_safe};
use crate::support::{home_nodes::Clip, storage::until_copied};

const STATUS: &str = "/api/v1/encrypted-copies";

/// Imports a Household video whose original needs three ciphertexts.
pub(super) async fn import_large(node: &Node, fixture: &Fixture) -> Clip {
    let (dir, filler) = (tempfile::tempdir().unwrap(), vec![7; 9 << 20]);
    let size = u32::try_from(filler.len() + 8).unwrap().to_be_bytes();
    let file = [&fixture.tiny_file("wedding").await.unwrap()[..], &size, b"free", &filler].concat();
    fs::write(dir.path().join("wedding.mp4"), file).unwrap();
    Clip::import_folder(node, dir.path(), "wedding", &["--household"]).await
}

/// Waits until the copies that a friend keeps for its only owner meet a condition, and returns their status.
async fn wait_for_copies(friend: &Node, title: &str, is_met: impl Fn(&Value) -> bool) -> Value {
    let mut copies = Value::Null;
    let matches = async || {
        copies = friend.get_as_admin(STATUS).await?["for_friends"][0].clone();
        anyhow::ensure!(is_met(&copies), "{copies}");
        Ok(true)
    };
    friend.until(title, matches).await.unwrap();
    copies
}

async fn folder_of(friend: &Node, owner: &Node) -> PathBuf {
    friend.data().join("blobs/encrypted").join(owner.id().await.unwrap())
}

async fn change(friend: &Node, action: &str, owner: &str) {
    let change = json!({ "action": action, "node": owner });
    friend.post(STATUS, &change).await.unwrap().error_for_status().unwrap();
}

/// Changes the folder of a stopped friend as if its clock had advanced by `days`, of which it ran on `running`.
fn let_days_pass(folder: &Path, days: u64, running: u64) {
    let earlier = |at: u64| at.saturating_sub(days * DAY_MS);
    for mark in files_in(&folder.join("marks")) {
        if let Some(at) = mark.extension().and_then(|at| at.to_str()?.parse().ok()) {
            fs::rename(&mark, mark.with_extension(earlier(at).to_string())).unwrap();
        }
    }
    let file = folder.join("state.json");
    let mut state: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    state["days"] = (state["days"].as_u64().unwrap() + running).into();
    state["last_day"] = (state["last_day"].as_u64().unwrap() - days).into();
    for time in ["/suspended/at", "/ending/told/at"] {
        if let Some(at) = state.pointer_mut(time) {
            *at = earlier(at.as_u64().unwrap()).into();
        }
    }
    fs::write(file, state.to_string()).unwrap();
}

#[tokio::test]
async fn a_friend_fetches_only_the_lost_blobs_after_a_power_cut_or_a_scrub() {
    let fixture = fixture().await.unwrap();
    let (owner, mut friend) = pair(&fixture).await;
    import_large(&owner, &fixture).await;
    save_phrase(&owner).await;
    wait_until_safe(&owner, 1).await;
    let folder = folder_of(&friend, &owner).await;
    let mut blobs = files_in(&folder.join("blobs"));
    blobs.retain(|file| file.metadata().is_ok_and(|file| file.len() > 1 << 20));
    let [kept, torn, missing] = &blobs[..] else { panic!("{blobs:?}") };
    let written = || kept.metadata().map(|file| (file.ino(), file.modified().unwrap())).unwrap();
    let (originals, first_written) = ([torn, missing].map(|file| fs::read(file).unwrap()), written());
    let damage = || {
        fs::write(torn, vec![0; originals[0].len()]).unwrap();
        fs::remove_file(missing).unwrap();
    };
    let is_whole = async || Ok([fs::read(torn)?, fs::read(missing)?] == originals);
    let is_settled = |copies: &Value| copies["copies"] != 0 && copies["damaged"] == 0;

    friend.stop().await.unwrap();
    for manifest in files_in(&folder.join("captures")) {
        if manifest.extension().is_some_and(|last| last != "part" && last != "tmp") {
            fs::rename(&manifest, format!("{}.part", manifest.display())).unwrap();
        }
    }
    damage();
    friend.restart().await.unwrap();
    wait_for_copies(&friend, "the transfer is complete", is_settled).await;
    assert!(is_whole().await.unwrap());

    damage();
    friend.cli_json(&["doctor", "--repair"]).await.unwrap();
    friend.until("the copy is repaired", is_whole).await.unwrap();
    wait_for_copies(&friend, "the repair is confirmed", is_settled).await;
    wait_until_safe(&owner, 1).await;
    assert_eq!(written(), first_written);
}

#[tokio::test]
async fn copies_outlive_a_clock_jump_a_removal_and_the_loss_of_the_database() {
    let fixture = fixture().await.unwrap();
    let (mut friend, owner) = pair(&fixture).await;
    let mistake = Clip::import(&owner, &fixture, "mistake", &["--household"]).await;
    Clip::import(&owner, &fixture, "wedding", &["--household"]).await;
    save_phrase(&owner).await;
    wait_until_safe(&owner, 2).await;
    let (folder, id) = (folder_of(&friend, &owner).await, owner.id().await.unwrap());
    let names = || fs::read_dir(folder.join("blobs")).unwrap().map(|name| name.unwrap().path());
    owner.cli_json(&["delete", &mistake.id, "--yes", "--force"]).await.unwrap();
    wait_for_copies(&friend, "a deletion is pending", |copies| copies["deletions"] != 0).await;
    let before: Vec<_> = names().collect();
    let pass = async |friend: &mut Node, days: u64, running: u64| {
        friend.stop().await.unwrap();
        let_days_pass(&folder, days, running);
        friend.restart().await.unwrap();
    };
    let is_weeks_away =
        |copies: &Value| copies["next_deletion"].as_u64() > Some(clock::now().0 + 25 * DAY_MS);

    pass(&mut friend, 400, 0).await;
    wait_for_copies(&friend, "the jump counts as one day", is_weeks_away).await;
    change(&friend, "freeze", &id).await;
    wait_for_safety(&owner, "a frozen copy is not safe", |safety| safety["states"][3]["videos"] == 0).await;
    friend.stop().await.unwrap();
    let_days_pass(&folder, 40, 40);
    fs::remove_dir_all(friend.data().join("db")).unwrap();
    friend.cli_json(&["rebuild"]).await.unwrap();
    friend.restart().await.unwrap();
    wait_for_copies(&friend, "the freeze stays", |copies| copies["standing"] == "frozen").await;
    change(&friend, "unfreeze", &id).await;
    wait_for_copies(&friend, "the 30 days start again", is_weeks_away).await;
    assert!(before.iter().all(|name| name.exists()));

    pass(&mut friend, 31, 30).await;
    wait_for_copies(&friend, "the deletion is done", |copies| copies["deletions"] == 0).await;
    assert_eq!(before.iter().filter(|name| !name.exists()).count(), 1);
    wait_until_safe(&owner, 1).await;

    change(&friend, "end", &id).await;
    wait_for_copies(&friend, "the owner knows of the end", |copies| copies["notified"] == true).await;
    friend.cli_json(&["group", "remove", &id, "--group", GROUP, "--force"]).await.unwrap();
    let removed =
        wait_for_copies(&friend, "the removal counts", |copies| copies["standing"] == "removed").await;
    assert_ne!(removed["copies"], 0);
    pass(&mut friend, 31, 30).await;
    wait_for_copies(&friend, "all copies are gone", |copies| copies["ended"] == true && copies["bytes"] == 0)
        .await;
    assert_eq!(files_in(&folder), ["lock", "state.json"].map(|name| folder.join(name)));
}

#[tokio::test]
async fn a_video_that_its_site_offers_leaves_scarce_space_to_encrypted_copies() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = pair(&fixture).await;
    let set_limit = async |gb: &str| {
        friend
            .post("/api/v1/settings", &json!({ "mirror_gb": gb }))
            .await
            .unwrap()
            .error_for_status()
            .unwrap();
    };
    set_limit("0.008").await;
    import_large(&owner, &fixture).await;
    wait_for_copies(&friend, "space is missing", |copies| copies["missing_bytes"].as_u64() > Some(1_000_000))
        .await;

    let (dir, link) = (tempfile::tempdir().unwrap(), "https://www.nicovideo.jp/watch/sm1");
    let info = json!({ "id": "sm1", "extractor_key": "Niconico", "title": "clip", "webpage_url": link });
    fs::write(dir.path().join("clip.info.json"), info.to_string()).unwrap();
    fs::write(dir.path().join("clip.mp4"), fixture.tiny_file("clip").await.unwrap()).unwrap();
    let path = Clip::import_folder(&owner, dir.path(), "clip", &["--group", GROUP]).await.path;
    let waits = async || {
        let video = friend.get_as_admin(&path).await?;
        anyhow::ensure!(video["why"].to_string().contains("has too little disk space"), "{}", video["why"]);
        Ok(true)
    };
    friend.until("the small video waits", waits).await.unwrap();

    set_limit("").await;
    save_phrase(&owner).await;
    until_copied(&owner, &friend, &path).await;
    wait_until_safe(&owner, 2).await;
}
