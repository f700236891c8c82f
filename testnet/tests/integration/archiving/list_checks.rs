//! A whole list is checked for videos that are gone, and one action recovers them.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::sites::node_with_options;

const CHECK: &str = "/api/v1/list-check";
const VIDEO: &str = "/api/v1/videos/niconico%3Asm2001";

fn results(check: &Value) -> Vec<&str> {
    check["videos"].as_array().unwrap().iter().map(|video| video["result"].as_str().unwrap()).collect()
}

/// The other node may still be connecting.
async fn wait_for_copy(node: &Node) {
    let found = async || {
        let lookup: Value = node.post(&format!("{VIDEO}/lookup"), &json!({})).await?.json().await?;
        Ok(!lookup["copies"][0].is_null())
    };
    node.until("a copy is found", found).await.unwrap();
}

#[tokio::test]
async fn check_of_a_mylist_requests_nothing_until_its_lost_videos_are_recovered() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let stranger = node_with_options(&fixture, &["--peer", &node.address().await.unwrap()]).await;
    stranger.archive("https://www.nicovideo.jp/watch/sm2001").await.unwrap();
    fixture.set_error("sm2001", Some("removed"));
    wait_for_copy(&node).await;

    let check = node.cli_json(&["check-list", "https://www.nicovideo.jp/mylist/2"]).await.unwrap();
    assert_eq!(results(&check), ["unverified", "on-site"], "{check}");
    assert_eq!(node.get_as_admin("/api/v1/requests").await.unwrap()["items"], json!([]));
    let visitor = node.http_request(reqwest::Method::GET, CHECK).send().await.unwrap();
    assert!(visitor.status().is_client_error(), "visitors see no check");

    // The default group for downloads does not apply to a personal check.
    node.cli_json(&["group", "create", "Club", "--public"]).await.unwrap();
    node.cli_json(&["check-list", "--recover"]).await.unwrap();
    let recovered = async || Ok(results(&node.get_as_admin(CHECK).await?) == ["gone-archived", "on-site"]);
    node.until("the video is recovered", recovered).await.unwrap();
    assert_eq!(node.get_as_admin(VIDEO).await.unwrap()["unverified"], true);
    let visitor = node.http_request(reqwest::Method::GET, VIDEO).send().await.unwrap();
    assert!(visitor.status().is_client_error(), "the recovered video is private");
    let visitor = node.http_request(reqwest::Method::GET, "/api/v1/requests").send().await.unwrap();
    assert_eq!(visitor.json::<Value>().await.unwrap()["items"], json!([]));
}

#[tokio::test]
async fn keep_requests_a_video_that_nobody_requested() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let stranger = node_with_options(&fixture, &["--peer", &node.address().await.unwrap()]).await;
    stranger.archive("https://www.nicovideo.jp/watch/sm2001").await.unwrap();
    fixture.set_error("sm2001", Some("removed"));
    wait_for_copy(&node).await;
    let kept = node.cli(&["keep", "niconico:sm2001", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    assert_eq!(node.get_as_admin(VIDEO).await.unwrap()["unverified"], true);
}
