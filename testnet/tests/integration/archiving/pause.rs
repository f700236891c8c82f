//! A paused node starts no jobs automatically, but serves pages and videos.

use horahora_testnet::{
    chaos::done,
    cluster::{Node, fixture},
};
use serde_json::json;

use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    storage::storage_state,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

#[tokio::test]
async fn paused_node_starts_no_jobs_until_it_is_resumed() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let told = node.cli_json(&["pause", "2"]).await.unwrap();
    assert_eq!((&told["rests"], &told["said"]), (&json!(true), &json!(true)));
    let request = node.request("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let response = node.get(&format!("/api/v1/requests/{request}")).await.unwrap();
    assert_eq!((&response["state"], &response["code"]), (&json!("waiting"), &json!("budget")), "{response}");
    assert!(response["reason"].as_str().unwrap().contains("paused until"), "{response}");
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    let page = Browser::admin(&node).await.get("/downloads").await.html().await;
    assert!(page.contains("Paused until") && page.contains("Resume now"), "{page}");
    assert_eq!(fixture.served("sm9"), 0);
    assert_eq!(node.cli_json(&["resume"]).await.unwrap()["rests"], false);
    node.settled(&request, &["done"]).await.unwrap();
}

#[tokio::test]
async fn service_reloads_its_settings_on_request() {
    let node = Node::start(&[]).await.unwrap();
    let month = async || node.get_as_admin("/api/v1/rest").await.unwrap()["month"].clone();
    std::fs::write(node.data().join("config.toml"), "month_gb = 300\n").unwrap();
    assert_eq!(month().await, json!(null));
    done("kill", &["-HUP", &node.pid().unwrap().to_string()]).await.unwrap();
    node.until("it counts", async || Ok(month().await["most"] == 300_000_000_000_u64)).await.unwrap();
    let doctor = node.cli(&["doctor"]).await.unwrap();
    assert!(String::from_utf8_lossy(&doctor.stdout).contains("of 300.00 GB used this month"), "{doctor:?}");
}

#[tokio::test]
async fn paused_node_delays_copies_but_fetches_watched_videos() {
    let nodes = group_of_two().await;
    let (attic, barn) = (&nodes[0], &nodes[1]);
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    let known = async || Ok(barn.get_as_admin(VIDEO).await?["manifest"].is_string());
    barn.until("the other node lists the video", known).await.unwrap();
    barn.cli_json(&["pause"]).await.unwrap();
    assert!(barn.cli(&["keep", "niconico:sm1"]).await.unwrap().status.success());
    assert!(barn.play_through(&barn.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);
    assert_ne!(storage_state(barn, VIDEO).await, "whole", "the original is not part of what is played");
    barn.cli_json(&["resume"]).await.unwrap();
    let kept = async || Ok(storage_state(barn, VIDEO).await == "whole");
    barn.until("the copy is stored", kept).await.unwrap();
}
