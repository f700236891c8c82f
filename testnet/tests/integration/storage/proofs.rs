//! A copy is given up only after the full proof of another one, and only a confirmed last copy is a deliberate loss.

use std::{fs, path::PathBuf};

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_testnet::stored::{locate, until_idle};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    groups::GROUP,
    imports::import_folder,
    storage::{blob_path, storage_state},
};

/// Two members of a private group, and the IDs of the videos that the first one has imported.
async fn group_with(names: &[&str], extra_copies: &str) -> (Node, Node, Vec<String>, Fixture) {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let start = async |name| {
        Node::start(&["--proxy", &fixture.proxy(), "--name", name, "--listen", &fixed_address().unwrap()])
            .await
            .unwrap()
    };
    let (ada, bob) = tokio::join!(start("ada"), start("bob"));
    ada.cli_json(&["group", "create", GROUP, "--private", "--copies", extra_copies]).await.unwrap();
    for name in names {
        fs::write(dir.path().join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
    }
    import_folder(&ada, dir.path(), Some(GROUP)).await;
    until_value(&ada, "/api/v1/jobs", "/items", json!([])).await;
    let ticket = ada.cli_json(&["invite"]).await.unwrap();
    bob.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let videos = ada.get_as_admin("/api/v1/videos").await.unwrap()["items"].take();
    let ids: Vec<_> =
        videos.as_array().unwrap().iter().map(|video| video["id"].as_str().unwrap().to_owned()).collect();
    assert_eq!(ids.len(), names.len());
    for id in &ids {
        for node in [&ada, &bob] {
            until_safety(node, id, if extra_copies == "0" { "last-copy" } else { "safe" }).await;
            until_idle(node).await.unwrap();
        }
    }
    (ada, bob, ids, fixture)
}

fn path(id: &str) -> String {
    format!("/api/v1/videos/{}", url::form_urlencoded::byte_serialize(id.as_bytes()).collect::<String>())
}

async fn until_value(node: &Node, path: &str, pointer: &str, value: Value) {
    let is_so = async || Ok(node.get_as_admin(path).await?.pointer(pointer) == Some(&value));
    node.until(&format!("{pointer} of {path} is {value}"), is_so).await.unwrap();
}

async fn until_safety(node: &Node, id: &str, state: &str) {
    until_value(node, &path(id), "/safety", json!(state)).await;
}

async fn page(node: &Node, path: &str) -> String {
    let request = node.http_request(Method::GET, &path.replace("/api/v1/videos", "/watch"));
    request.bearer_auth(node.token()).send().await.unwrap().text().await.unwrap()
}

async fn delete(node: &Node, id: &str, wait_s: u32) -> (StatusCode, Value) {
    let request = node.http_request(Method::DELETE, &format!("{}?wait_s={wait_s}", path(id)));
    let response =
        request.bearer_auth(node.token()).json(&json!({ "reason": "Tidying up" })).send().await.unwrap();
    (response.status(), response.json().await.unwrap())
}

/// The ordinary file of a video.
async fn video_file(node: &Node, id: &str) -> PathBuf {
    let manifest: Cid =
        node.get_as_admin(&path(id)).await.unwrap()["manifest"].as_str().unwrap().parse().unwrap();
    let manifest = Manifest::decode(&fs::read(blob_path(node, &manifest)).unwrap()).unwrap();
    let chunk = manifest.original[0].chunks[0].cid;
    node.until("the video has its file", async || Ok(!blob_path(node, &chunk).exists())).await.unwrap();
    locate(node, &chunk).unwrap().0
}

/// Changes one byte of a video. Returns the file and its intact content.
async fn damage(node: &Node, id: &str) -> (PathBuf, Vec<u8>) {
    let file = video_file(node, id).await;
    let intact = fs::read(&file).unwrap();
    let mut damaged = intact.clone();
    damaged[intact.len() / 2] ^= 1;
    fs::write(&file, damaged).unwrap();
    (file, intact)
}

async fn signal(node: &Node, name: &str) {
    let status = Command::new("kill").args([name, &node.pid().unwrap().to_string()]).status().await;
    assert!(status.unwrap().success());
}

#[tokio::test]
async fn a_bad_byte_in_the_other_copy_stops_the_deletion_until_it_is_repaired() {
    let (ada, bob, ids, _fixture) = group_with(&["birthday"], "1").await;
    let (file, intact) = damage(&bob, &ids[0]).await;
    let (status, refusal) = delete(&ada, &ids[0], 600).await;
    assert_eq!((status, &refusal["code"]), (StatusCode::CONFLICT, &json!("last-copy")), "{refusal}");
    assert_eq!(storage_state(&ada, &path(&ids[0])).await, "whole");

    bob.until("the copy is repaired", async || Ok(fs::read(&file)? == intact)).await.unwrap();
    until_safety(&ada, &ids[0], "safe").await;
    // Damage of the copy that is given up is no obstacle.
    damage(&ada, &ids[0]).await;
    ada.until("the video is deleted", async || Ok(delete(&ada, &ids[0], 600).await.0 == StatusCode::OK))
        .await
        .unwrap();
}

#[tokio::test]
async fn only_a_confirmed_last_copy_is_deleted_on_purpose() {
    let (ada, bob, ids, _fixture) = group_with(&["birthday", "wedding"], "1").await;
    // Even `--force` is no consent while another copy exists.
    ada.cli_json(&["delete", &ids[0], &ids[1], "--yes", "--force"]).await.unwrap();
    bob.cli_json(&["delete", &ids[0], "--yes", "--force"]).await.unwrap();
    damage(&bob, &ids[1]).await;
    bob.cli(&["doctor", "--repair"]).await.unwrap();
    for node in [&ada, &bob] {
        for id in &ids {
            until_safety(node, id, "lost").await;
        }
        until_value(node, "/api/v1/safety", "/deleted", json!(1)).await;
        until_value(node, "/api/v1/safety", "/states/0/examples/0/id", json!(ids[1])).await;
    }
}

#[tokio::test]
async fn leaving_waits_for_the_repair_of_the_other_copy() {
    let (ada, bob, ids, _fixture) = group_with(&["birthday"], "1").await;
    let (file, intact) = damage(&ada, &ids[0]).await;
    fs::remove_file(&file).unwrap();
    bob.cli_json(&["group", "leave"]).await.unwrap();
    ada.until("the file is back", async || Ok(fs::read(&file)? == intact)).await.unwrap();
}

#[tokio::test]
async fn a_member_that_is_removed_while_offline_stops_showing_safe() {
    let (ada, mut bob, ids, _fixture) = group_with(&["birthday"], "1").await;
    let member = bob.id().await.unwrap();
    bob.stop().await.unwrap();
    ada.cli_json(&["group", "remove", &member]).await.unwrap();
    bob.restart().await.unwrap();
    bob.until("the removal is known", async || Ok(bob.group(GROUP).await?["role"] == "removed"))
        .await
        .unwrap();
    drop(ada);
    bob.stop().await.unwrap();
    bob.restart().await.unwrap();
    assert_eq!(bob.group(GROUP).await.unwrap()["role"], "removed");
    assert_eq!(bob.get_as_admin(&path(&ids[0])).await.unwrap()["safety"], "last-copy");
}

#[tokio::test]
async fn a_member_that_answers_late_hides_neither_its_own_copy_nor_another() {
    let (mut ada, bob, ids, fixture) = group_with(&["birthday", "wedding"], "1").await;
    // A follower's copy is known only from its answer.
    let options = ["--proxy", &fixture.proxy(), "--name", "eve", "--listen", &fixed_address().unwrap()];
    let eve = Node::start(&options).await.unwrap();
    let ticket = ada.cli_json(&["invite", "--role", "follower"]).await.unwrap();
    eve.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    for id in &ids {
        until_value(&eve, &path(id), "/state", json!("done")).await;
        eve.cli_json(&["keep", id]).await.unwrap();
        let is_stored = async || Ok(storage_state(&eve, &path(id)).await == "whole");
        eve.until("the follower has a copy", is_stored).await.unwrap();
    }
    // A restart empties the cache of answers.
    ada.stop().await.unwrap();
    ada.restart().await.unwrap();
    until_value(&ada, &path(&ids[1]), "/holders/2/name", json!("eve")).await;

    signal(&bob, "-STOP").await;
    // This route waits for the time limit, and caches the result.
    ada.get_as_admin(&format!("{}/holders", path(&ids[0]))).await.unwrap();
    // The list is sorted by name, so the follower comes third only beside the silent member.
    until_value(&ada, &path(&ids[0]), "/holders/2/name", json!("eve")).await;
    // A follower that becomes too slow keeps its latest answer.
    signal(&eve, "-STOP").await;
    let video = ada.get_as_admin(&path(&ids[0])).await.unwrap();
    for node in [&bob, &eve] {
        signal(node, "-CONT").await;
    }
    assert_eq!(video["holders"][2]["name"], "eve", "{video}");
}

#[tokio::test]
async fn a_deletion_continues_after_a_crash_unless_it_is_cancelled() {
    let (mut ada, mut bob, ids, _fixture) = group_with(&["birthday", "wedding"], "1").await;
    let [first, second] = [0, 1].map(|number| format!("{}/deletion", path(&ids[number])));
    // This syncs the database, so that the crash does not take the records of the copies with it.
    bob.cli_json(&["doctor", "--verify"]).await.unwrap();
    signal(&bob, "-STOP").await;
    for id in &ids {
        assert_eq!(delete(&ada, id, 0).await.0, StatusCode::ACCEPTED);
    }
    until_value(&ada, &first, "/proof/proven_bytes", json!(0)).await;
    assert!(page(&ada, &first).await.contains("Checking every byte"));
    ada.kill().await.unwrap();
    bob.kill().await.unwrap();

    ada.restart().await.unwrap();
    assert_eq!(ada.get_as_admin(&first).await.unwrap()["state"], "waiting");
    ada.http_request(Method::DELETE, &second).bearer_auth(ada.token()).send().await.unwrap();
    assert_eq!(ada.get_as_admin(&second).await.unwrap()["error"]["code"], "deletion-cancelled");
    bob.restart().await.unwrap();
    until_value(&ada, &first, "/state", json!("done")).await;
    assert_ne!(storage_state(&ada, &path(&ids[0])).await, "whole");
    assert_eq!(storage_state(&ada, &path(&ids[1])).await, "whole");
    assert_eq!(page(&ada, "/api/v1/audit").await.matches("Tidying up").count(), 1);
}

#[tokio::test]
async fn a_crash_during_a_bulk_deletion_leaves_no_files_and_a_true_log() {
    let (mut ada, mut bob, ids, _fixture) = group_with(&["birthday", "wedding"], "0").await;
    let files = [video_file(&ada, &ids[0]).await, video_file(&ada, &ids[1]).await];
    // The first entry after a start waits for another member. That pauses the deletion between its record and its files.
    bob.stop().await.unwrap();
    ada.stop().await.unwrap();
    ada.restart().await.unwrap();
    let selection =
        ada.post("/api/v1/selections", &json!({ "action": "delete", "videos": ids })).await.unwrap();
    let selection: Value = selection.json().await.unwrap();
    let start = format!("/api/v1/selections/{}/start", selection["id"].as_str().unwrap());
    ada.post(&start, &json!({ "reason": "Tidying up", "last_copies": true }))
        .await
        .unwrap()
        .error_for_status()
        .unwrap();
    let is_marked = async || Ok(page(&ada, &path(&ids[1])).await.contains("Tidying up"));
    ada.until("the videos are marked as deleted", is_marked).await.unwrap();
    // This form changes nothing, and syncs the database.
    let form = ada.http_request(Method::POST, "/safety").bearer_auth(ada.token()).body("state=safe&do=keep");
    form.header("content-type", "application/x-www-form-urlencoded").send().await.unwrap();
    ada.kill().await.unwrap();

    bob.restart().await.unwrap();
    ada.restart().await.unwrap();
    assert!(page(&ada, "/api/v1/audit").await.contains("deleted 2 of 2"));
    ada.until("the files are removed", async || Ok(!files.iter().any(|file| file.exists()))).await.unwrap();
    until_value(&bob, "/api/v1/safety", "/deleted", json!(2)).await;
}
