//! A node makes every copy that it must store, and reports those that it does not make.

use std::fs;

use horahora_storage::{db::Store, tables::JOBS};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
};

use crate::support::{
    groups::{GROUP, home_node, set_copies},
    imports::{import_folder, write_audio_folder},
    storage::storage_state,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

/// A private group in which the first node has a video, and the second one is paused.
async fn owner_and_paused_friend(fixture: &Fixture, extra_copies: u32) -> (Node, Node) {
    let (owner, friend) = (home_node(fixture, "attic").await, home_node(fixture, "barn").await);
    owner.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    set_copies(&owner, extra_copies).await;
    let ticket = owner.cli_json(&["invite"]).await.unwrap();
    friend.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    friend.cli_json(&["pause"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[])]).await;
    import_folder(&owner, dir.path(), Some(GROUP)).await;
    let is_listed = async || {
        let made = owner.get_as_admin(VIDEO).await?;
        Ok(made["state"] == "done" && friend.get_as_admin(VIDEO).await?["manifest"] == made["manifest"])
    };
    friend.until("the friend lists the last revision", is_listed).await.unwrap();
    (owner, friend)
}

async fn until_why(node: &Node, text: &str) {
    let has_text = async || Ok(node.get_as_admin(VIDEO).await?["why"].to_string().contains(text));
    node.until(&format!("the reason contains “{text}”"), has_text).await.unwrap();
}

#[tokio::test]
async fn a_kept_video_without_a_job_is_copied() {
    let fixture = fixture().await.unwrap();
    let (_owner, mut friend) = owner_and_paused_friend(&fixture, 0).await;
    assert!(friend.cli(&["keep", "niconico:sm1"]).await.unwrap().status.success());
    friend.stop().await.unwrap();
    let store = Store::open(&friend.data().join("db")).unwrap();
    store.remove(&JOBS, b"keep/niconico:sm1").unwrap();
    store.durable().await.unwrap();
    drop(store);
    friend.restart().await.unwrap();
    friend.cli_json(&["resume"]).await.unwrap();
    friend
        .until("the copy is stored", async || Ok(storage_state(&friend, VIDEO).await == "whole"))
        .await
        .unwrap();
}

#[tokio::test]
async fn why_and_health_name_the_obstacle_of_a_copy() {
    let fixture = fixture().await.unwrap();
    let (mut owner, friend) = owner_and_paused_friend(&fixture, 1).await;
    until_why(&friend, "is paused").await;

    // No blob can be written while a file has the name of this folder.
    let unfinished = friend.data().join("blobs/tmp");
    fs::rename(&unfinished, friend.data().join("moved")).unwrap();
    fs::write(&unfinished, "").unwrap();
    friend.cli_json(&["resume"]).await.unwrap();
    until_why(&friend, "last attempt failed").await;
    let warns =
        async || Ok(friend.get_as_admin("/api/v1/health").await?.to_string().contains("Stalled work"));
    friend.until("Health warns", warns).await.unwrap();

    owner.stop().await.unwrap();
    until_why(&friend, "No connected member").await;
}
