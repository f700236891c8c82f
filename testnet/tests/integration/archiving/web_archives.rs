//! A video that no node has comes from the Wayback Machine or from an item on archive.org.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::{python::test_driver, sites::node_with_options};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm90";
const URL: &str = "https://www.nicovideo.jp/watch/sm90";
const ITEM: &str = "archive.org/metadata/niconico-sm90";

async fn archive(node: &Node, url: &str) -> Value {
    let id = node.request(url).await.unwrap();
    node.settled(&id, &["done", "gone", "needs-operator"]).await.unwrap()
}

#[tokio::test]
async fn plugin_chooses_the_best_copy_that_works() {
    test_driver("web_archives.py").await;
}

#[tokio::test]
async fn private_video_is_searched_only_by_a_users_decision() {
    let fixture = fixture().await.unwrap();
    let node = node_with_options(&fixture, &["--web-archives"]).await;
    let group = node.cli_json(&["group", "create", "Keepers", "--private", "--copies", "0"]).await.unwrap();
    node.post("/api/v1/requests", &json!({ "url": URL, "group": group["id"] })).await.unwrap();
    let ended = async || Ok(node.get_as_admin(VIDEO).await.is_ok_and(|video| video["state"] == "gone"));
    node.until("the capture has ended", ended).await.unwrap();
    let by_visitor = node.http_request(reqwest::Method::POST, &format!("{VIDEO}/recover"));
    let refused = by_visitor.json(&json!({ "web_archives": true })).send().await.unwrap();
    assert!(refused.status().is_client_error());
    assert_eq!(fixture.hits(ITEM), 0);

    let kept = node.cli(&["keep", "sm90", "--web-archives"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    let video = node.get_as_admin(VIDEO).await.unwrap();
    assert_eq!(video["title"], "The real title", "{video}");
    assert_eq!(video["web_archive"], "https://archive.org/details/niconico-sm90");
    assert_eq!(video["unverified"], true);
    assert_eq!(video["chapters"][0]["title"], "Opening", "{video}");
    assert_eq!(video["danmaku"].as_array().unwrap().len(), 1, "{video}");
}

#[tokio::test]
async fn wayback_link_ends_under_the_original_id_and_a_wrong_item_is_a_miss() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    assert_eq!(archive(&node, URL).await["state"], "gone");
    assert_eq!(fixture.hits(ITEM), 0, "the setting is off by default");

    let link = "https://web.archive.org/web/2015/https://www.youtube.com/watch?v=removed____";
    let request = archive(&node, link).await;
    assert_eq!(request["videos"], json!(["youtube:removed____"]), "{request}");
    let video = node.get_as_admin("/api/v1/videos/youtube%3Aremoved____").await.unwrap();
    assert!(video["web_archive"].is_string() && video["unverified"] == false, "{video}");

    fixture.set_error("sm91", Some("removed"));
    assert_eq!(archive(&node, "https://archive.org/details/niconico-sm91").await["state"], "gone");
    let lookup = node.get_as_admin("/api/v1/videos/niconico%3Asm91/lookup").await.unwrap();
    assert!(lookup["web_archives_missed_at"].is_u64(), "{lookup}");
}

#[tokio::test]
async fn search_pauses_after_status_429() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("archive.org", Some("429"));
    fixture.set_error("sm91", Some("removed"));
    let node = node_with_options(&fixture, &["--web-archives"]).await;
    for (url, id) in [(URL, "sm90"), ("https://www.nicovideo.jp/watch/sm91", "sm91")] {
        node.request(url).await.unwrap();
        let path = format!("/api/v1/videos/niconico%3A{id}");
        let is_paused = |video: Value| video["state"] == "waiting" && video["code"] == "rate_limited";
        let waits = async || Ok(node.get_as_admin(&path).await.is_ok_and(is_paused));
        node.until("the search waits", waits).await.unwrap();
    }
    assert_eq!((fixture.hits(ITEM), fixture.hits("archive.org/metadata/niconico-sm91")), (1, 0));
}
