//! The recovery phrase and a friend bring private videos back: on the same node, on a new one, and from a carried folder.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Output, Stdio},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use horahora_system::disk::entries;
use horahora_testnet::{
    cluster::{Node, binary, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use reqwest::StatusCode;
use serde_json::{Value, json};
use tokio::{io::AsyncWriteExt, process::Command};

use super::{pair, save_phrase, start, wait_for_safety, wait_until_safe};
use crate::support::{
    altered_tools::AlteredTools,
    client::Browser,
    home_nodes::{Clip, health, join},
    html::ReadHtml,
    storage::lose_and_restore,
};

pub(super) const STATUS: &str = "/api/v1/encrypted-copies";
const SUBTITLES: &str = "1\n00:00:00,100 --> 00:00:00,900\nHello\n";

/// 1 June 2015 at noon.
fn file_time() -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(1_433_160_000)
}

/// Imports `NAME/NAME.mp4` with its subtitles.
pub(super) async fn import(node: &Node, fixture: &Fixture, dir: &Path, name: &str, options: &[&str]) -> Clip {
    let folder = dir.join(name);
    fs::create_dir_all(&folder).unwrap();
    let file = folder.join(format!("{name}.mp4"));
    fs::write(&file, fixture.tiny_file(name).await.unwrap()).unwrap();
    fs::write(file.with_extension("en.srt"), SUBTITLES).unwrap();
    fs::File::open(&file).unwrap().set_modified(file_time()).unwrap();
    Clip::import_folder(node, &folder, name, &[options, &["--once"]].concat()).await
}

/// Waits until the node's own file has the bytes, the name and the time of the imported one, and the video plays.
pub(super) async fn assert_restored(node: &Node, fixture: &Fixture, clip: &Clip, name: &str) -> Value {
    let (file, bytes) =
        (node.data().join(format!("blobs/videos/{name}/{name}.mp4")), fixture.tiny_file(name).await.unwrap());
    let is_back = async || {
        // A bucket has no ordinary files.
        if horahora_testnet::s3::is_for_all() {
            return Ok(node.get_as_admin(&clip.path).await?["held"] == "whole");
        }
        let subtitles = fs::read_to_string(file.with_extension("en.srt"))?;
        Ok(fs::read(&file)? == bytes && file.metadata()?.modified()? == file_time() && subtitles == SUBTITLES)
    };
    node.until(&format!("{name} is back"), is_back).await.unwrap();
    until_idle(node).await.unwrap();
    let video = node.get_as_admin(&clip.path).await.unwrap();
    let (admin, renditions) = (Browser::admin(node).await, video["renditions"].as_array().unwrap());
    assert!(!renditions.is_empty() && video["held"] == "whole", "{video}");
    for rendition in renditions {
        let segment = format!(
            "/media/{}/{}/1.m4s",
            video["manifest"].as_str().unwrap(),
            rendition["id"].as_str().unwrap()
        );
        assert!(sees(&admin, &segment).await, "{segment}");
    }
    video
}

/// Waits for the end of the restore, and returns the numbers of restored, deleted and undeleted videos.
pub(super) async fn summary(node: &Node) -> [Value; 3] {
    let mut summary = Value::Null;
    let has_ended = async || {
        summary = node.get_as_admin(STATUS).await?["restores"][0].clone();
        anyhow::ensure!(summary["ended"] == true, "{summary}");
        Ok(true)
    };
    node.until("the restore ends", has_ended).await.unwrap();
    assert_eq!([&summary["unreadable"], &summary["without_copy"]], [0, 0], "{summary}");
    ["restored", "deleted", "undeleted"].map(|field| summary[field].clone())
}

pub(super) async fn sees(user: &Browser<'_>, path: &str) -> bool {
    user.get(path).await.status() == StatusCode::OK
}

/// Deletes a video, and waits until the friend has a pending deletion.
pub(super) async fn delete(owner: &Node, friend: &Node, clip: &Clip) {
    owner.cli_json(&["delete", &clip.id, "--force", "--yes"]).await.unwrap();
    let is_dropped = async || Ok(friend.get_as_admin(STATUS).await?["for_friends"][0]["deletions"] != 0);
    friend.until("the friend knows of the deletion", is_dropped).await.unwrap();
    // The friend shows the deletion before its folder has it, and confirms it afterwards.
    let admin = Browser::admin(owner).await;
    let is_confirmed = async || {
        Ok(admin.get("/friends/encrypted").await.html().await.contains("Your friend stores the copy until"))
    };
    owner.until("the friend has confirmed the deletion", is_confirmed).await.unwrap();
}

pub(super) async fn restore(node: &Node, phrase: &str, args: &[&str]) -> Output {
    let mut command = Command::new(binary().unwrap());
    command.arg("--data-dir").arg(node.data()).args(["encrypted", "restore"]).args(args).kill_on_drop(true);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(format!("{phrase}\n").as_bytes()).await.unwrap();
    child.wait_with_output().await.unwrap()
}

/// Copies the folder in which a friend keeps the copies of its only owner.
async fn carry(friend: &Node, to: &Path) -> PathBuf {
    let status = friend.get_as_admin(STATUS).await.unwrap();
    copy_folder(Path::new(status["for_friends"][0]["folder"].as_str().unwrap()), to)
}

pub(super) fn copy_folder(from: &Path, to: &Path) -> PathBuf {
    fs::create_dir_all(to).unwrap();
    for path in entries(from) {
        let copy = to.join(path.strip_prefix(from).unwrap());
        if path.is_dir() {
            copy_folder(&path, &copy);
        } else {
            fs::copy(&path, copy).unwrap();
        }
    }
    to.to_owned()
}

#[tokio::test]
async fn a_change_to_only_me_must_reach_the_friend_and_corrects_a_restore_from_an_older_folder() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, mut friend) = pair(&fixture).await;
    let phrase = save_phrase(&owner).await;
    let diary = import(&owner, &fixture, dir.path(), "diary", &["--household"]).await;
    import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    wait_until_safe(&owner, 2).await;
    friend.stop().await.unwrap();
    let newer = friend.data().join("blobs/encrypted").join(owner.id().await.unwrap());
    let older = copy_folder(&newer, &dir.path().join("older"));

    owner.cli_json(&["audience", &diary.id, "--only-me"]).await.unwrap();
    let video = owner.get_as_admin(&diary.path).await.unwrap();
    assert!(video["why"].as_str().unwrap().contains("has the change that hides"), "{video}");
    owner.stop().await.unwrap();
    owner.restart().await.unwrap();
    let is_one_unsafe = |safety: &Value| [1, 3].iter().all(|state| safety["states"][*state]["videos"] == 1);
    wait_for_safety(&owner, "only the changed video stops counting", is_one_unsafe).await;
    friend.restart().await.unwrap();
    wait_until_safe(&owner, 2).await;
    owner.stop().await.unwrap();
    friend.stop().await.unwrap();

    let heir = start(&fixture, "heir").await;
    assert!(restore(&heir, &phrase, &[older.to_str().unwrap()]).await.status.success());
    assert_eq!(summary(&heir).await, [2, 0, 0]);
    let child = Browser::invited(&heir, "child", "viewer").await;
    assert!(sees(&child, &diary.path).await);
    assert!(restore(&heir, &phrase, &[newer.to_str().unwrap()]).await.status.success());
    heir.until("the video is hidden", async || Ok(!sees(&child, &diary.path).await)).await.unwrap();
}

/// Makes a video Only me, and waits until it is safe. The friend then has the records of all earlier changes.
async fn hide(owner: &Node, id: &str) {
    owner.cli_json(&["audience", id, "--only-me"]).await.unwrap();
    wait_for_field(owner, id, "safety", "safe").await;
}

async fn wait_for_field(node: &Node, id: &str, field: &str, value: &str) {
    let path = format!("/api/v1/videos/{}", id.replace(':', "%3A"));
    let has_value = async || Ok(node.get_as_admin(&path).await?[field] == value);
    node.until(&format!("{field} of {id} is {value}"), has_value).await.unwrap();
}

/// A restored node repeats its requests, also before any friend has responded.
async fn assert_no_second_download(owner: &Node) {
    let are_repeated = async || {
        let requests = owner.get_as_admin("/api/v1/requests").await?;
        let listed = requests["items"].as_array().unwrap().iter().map(|request| &request["videos"][0]);
        Ok(listed.filter(|id| id.as_str().is_some_and(|id| id.starts_with("fixtube:"))).count() == 4)
    };
    owner.until("all links are listed again", are_repeated).await.unwrap();
    let jobs = owner.get_as_admin("/api/v1/jobs").await.unwrap();
    assert!(!jobs.to_string().contains("capture/fixtube"), "{jobs}");
    for id in ["fx1", "fx2"] {
        let video = owner.get_as_admin(&format!("/api/v1/videos/fixtube%3A{id}")).await.unwrap();
        assert_eq!(video["captures"].as_array().unwrap().len(), 1, "{video}");
    }
}

#[tokio::test]
async fn restores_return_earlier_versions_and_site_videos_and_correct_an_older_backup_file() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let ((mut owner, mut friend), files) = (pair(&fixture).await, dir.path().join("files"));
    let phrase = save_phrase(&owner).await;
    let spare = import(&owner, &fixture, &files, "spare", &["--household"]).await;
    let tagged = import(&owner, &fixture, &files, "tagged", &["--household"]).await;
    // The second links are newer than the captures.
    for query in ["", "?t=1"] {
        for url in ["fx1", "fx2"].map(|id| format!("{}/fixtube/watch/{id}{query}", fixture.site())) {
            owner.cli_json(&["archive", "--household", &url]).await.unwrap();
        }
        wait_until_safe(&owner, 4).await;
        until_idle(&owner).await.unwrap();
    }
    owner.cli_json(&["delete", "fixtube:fx2", "--force", "--yes"]).await.unwrap();
    // The new version gets a record, but no copy.
    owner.cli_json(&["encrypted", "leave-out", files.to_str().unwrap()]).await.unwrap();
    let is_left_out = async || Ok(owner.get_as_admin(STATUS).await?["videos"] == 1);
    owner.until("the folder is left out", is_left_out).await.unwrap();
    let (file, first) = (files.join("tagged/tagged.mp4"), fixture.tiny_file("tagged").await.unwrap());
    fs::write(&file, [&first[..], b"\0\0\0\x08free"].concat()).unwrap();
    fs::File::open(&file).unwrap().set_modified(file_time() + Duration::from_secs(100)).unwrap();
    Clip::import_folder(&owner, &files.join("tagged"), "tagged", &["--household", "--once"]).await;
    hide(&owner, &spare.id).await;

    fs::remove_dir_all(&files).unwrap();
    lose_and_restore(&mut owner, &friend).await;
    owner.restart().await.unwrap();
    let assert_summary = async |node: &Node| {
        assert_eq!(summary(node).await, [2, 1, 0]);
        assert_eq!(node.get_as_admin(STATUS).await.unwrap()["restores"][0]["earlier_version"], 1);
        assert_restored(node, &fixture, &spare, "spare").await;
        let file = node.data().join("blobs/videos/tagged/tagged.mp4");
        node.until("the earlier version has the path", async || Ok(fs::read(&file)? == first)).await.unwrap();
    };
    assert_summary(&owner).await;
    let explains = |safety: &Value| safety.to_string().contains("only an earlier version is left");
    wait_for_safety(&owner, "the advice names the earlier version", explains).await;
    wait_for_field(&owner, &spare.id, "safety", "safe").await;
    assert_no_second_download(&owner).await;

    let backup = dir.path().join("backup");
    owner.cli_json(&["backup", backup.to_str().unwrap()]).await.unwrap();
    owner.post(&format!("{}/details", spare.path), &json!({ "title": "Renamed" })).await.unwrap();
    hide(&owner, "fixtube:fx1").await;
    owner.stop().await.unwrap();
    fs::remove_dir_all(owner.data()).unwrap();
    fs::create_dir(owner.data()).unwrap();
    owner.cli_json(&["restore", backup.to_str().unwrap()]).await.unwrap();
    owner.restart().await.unwrap();
    wait_for_field(&owner, &spare.id, "title", "Renamed").await;
    assert_summary(&owner).await;
    owner.stop().await.unwrap();

    let (heir, folder) = (start(&fixture, "heir").await, carry(&friend, &dir.path().join("disk")).await);
    restore(&heir, &phrase, &[folder.to_str().unwrap()]).await;
    assert_summary(&heir).await;
    drop(heir);

    // The same node, which knows the copies only from the folder.
    owner.restart().await.unwrap();
    lose_and_restore(&mut owner, &friend).await;
    friend.stop().await.unwrap();
    owner.restart().await.unwrap();
    assert_no_second_download(&owner).await;
    assert!(restore(&owner, &phrase, &[folder.to_str().unwrap()]).await.status.success());
    assert_summary(&owner).await;
    friend.restart().await.unwrap();
    let give_up = [("do", "give-up"), ("video", &tagged.id)];
    assert!(Browser::admin(&owner).await.form("/safety", &give_up).await.status().is_redirection());
    wait_for_field(&owner, &tagged.id, "safety", "safe").await;
}

#[tokio::test]
async fn a_new_node_takes_the_videos_over_from_a_carried_folder_or_after_a_theft() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut owner, friend) = pair(&fixture).await;
    let (phrase, stolen) = (save_phrase(&owner).await, owner.id().await.unwrap());
    let beach = import(&owner, &fixture, dir.path(), "beach", &["--household"]).await;
    let diary = import(&owner, &fixture, dir.path(), "diary", &["--only-me"]).await;
    let party = import(&owner, &fixture, dir.path(), "party", &["--household"]).await;
    wait_until_safe(&owner, 3).await;
    delete(&owner, &friend, &party).await;
    owner.stop().await.unwrap();

    // This ffmpeg cuts other segments than those in the manifests.
    let tools = AlteredTools::changing("[ \"$a\" = -min_frag_duration ] && a=-frag_duration").await;
    let (alone, folder) = (
        Node::at_with(&fixture, &tools.options()).await.unwrap(),
        carry(&friend, &dir.path().join("disk")).await,
    );
    Clip::import_folder(&alone, &dir.path().join("diary"), "diary", &["--household", "--once"]).await;
    let misspelt = restore(&alone, &phrase.replacen(' ', " hosue ", 1), &[]).await;
    assert!(String::from_utf8_lossy(&misspelt.stderr).contains("word 2, “hosue”"), "{misspelt:?}");
    let other_phrase = save_phrase(&friend).await;
    assert!(!restore(&alone, &other_phrase, &[folder.to_str().unwrap()]).await.status.success());
    assert!(restore(&alone, &phrase, &[folder.to_str().unwrap()]).await.status.success());
    assert_eq!(summary(&alone).await, [2, 1, 0]);
    assert_restored(&alone, &fixture, &beach, "beach").await;
    let child = Browser::invited(&alone, "child", "viewer").await;
    assert_eq!([sees(&child, &beach.path).await, sees(&child, &diary.path).await], [true, false]);
    assert!(alone.get_as_admin(&party.path).await.is_err());
    drop(alone);

    let mut heir = start(&fixture, "heir").await;
    heir.cli_json(&["group", "create", "Again", "--private"]).await.unwrap();
    join(&friend, &heir).await;
    let form = [("action", "restore"), ("phrase", &phrase), ("dir", "")];
    assert!(Browser::admin(&heir).await.form("/friends/encrypted", &form).await.status().is_redirection());
    heir.restart().await.unwrap();
    let release = json!({ "action": "release", "node": stolen, "to": heir.id().await.unwrap() });
    assert_eq!(health(&heir, "Restored videos").await, "warn");
    friend.post(STATUS, &release).await.unwrap().error_for_status().unwrap();
    assert_eq!(summary(&heir).await, [3, 0, 1]);
    for (clip, name) in [(&beach, "beach"), (&diary, "diary"), (&party, "party")] {
        assert_restored(&heir, &fixture, clip, name).await;
    }
    let child = Browser::invited(&heir, "child", "viewer").await;
    let seen =
        [sees(&child, &beach.path).await, sees(&child, &diary.path).await, sees(&child, &party.path).await];
    assert_eq!(seen, [true, false, false]);
    assert!(
        Browser::admin(&heir)
            .await
            .get("/friends/encrypted")
            .await
            .html()
            .await
            .contains("Videos restored: 3.")
    );
    save_phrase(&heir).await;
    wait_until_safe(&heir, 3).await;
}
