//! The search finds the texts of a video with their times, but no text that a viewer of the video may not see.

use std::{fs, path::Path};

use horahora_testnet::{chaos::clock, cluster::Node};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, until_reports_agree},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

async fn write_folder(dir: &Path) {
    write_audio_folder(dir, &[("sm1", "Night walk", &[])]).await;
    let at = |ending: &str| dir.join(format!("0 [sm1].{ending}"));
    let mut info: Value = serde_json::from_slice(&fs::read(at("info.json")).unwrap()).unwrap();
    info["description"] = json!("Recorded beside the lighthouse");
    (info["view_count"], info["like_count"]) = (json!(784_325), json!(1_203));
    info["comments"] = json!([{ "id": "1", "author": "a", "text": "A masterpiece" }]);
    fs::write(at("info.json"), info.to_string()).unwrap();
    fs::write(at("en.vtt"), "WEBVTT\n\n00:02.000 --> 00:03.000\nThe kettle is boiling\n").unwrap();
    let danmaku =
        r#"<i><chatid>1</chatid><d p="3.00000,1,25,16777215,1700000001,0,abcd1234,1001,10">前方高能</d></i>"#;
    fs::write(at("danmaku.xml"), format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{danmaku}")).unwrap();
}

/// Waits until a visitor's search has this number of results, and returns the response.
async fn results(node: &Node, word: &str, total: u64) -> Value {
    let path = format!("/api/v1/search?q={word}");
    let has_total = async || Ok(node.get(&path).await?["total"] == total);
    node.until(&format!("“{word}” has {total} results"), has_total).await.unwrap();
    node.get(&path).await.unwrap()
}

async fn assert_found(node: &Node, word: &str, kind: &str, at_ms: Option<u64>) {
    let found = results(node, word, 1).await;
    let sentence = &found["matches"][0];
    assert!(sentence["text"].as_str().is_some_and(|text| text.contains(word)), "{found}");
    assert_eq!((sentence["kind"].as_str(), sentence["at_ms"].as_u64()), (Some(kind), at_ms), "{found}");
}

async fn post(user: &Browser<'_>, kind: &str, body: Value) -> Value {
    let response = user.send(Method::POST, &format!("{VIDEO}/{kind}"), &body).await;
    assert!(response.status().is_success(), "{}", response.status());
    response.json().await.unwrap_or_default()
}

#[tokio::test]
async fn texts_are_found_with_their_times_until_they_are_hidden() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let mut node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_folder(dir.path()).await;
    import_folder(&node, dir.path(), None).await;
    assert_found(&node, "kettle", "subtitles", Some(2_000)).await;
    assert_found(&node, "lighthouse", "description", None).await;
    assert_found(&node, "高能", "danmaku", Some(3_000)).await;
    assert_found(&node, "masterpiece", "comment", None).await;

    let video = node.get(VIDEO).await.unwrap();
    assert_eq!((&video["site_views"], &video["site_likes"]), (&json!(784_325), &json!(1_203)));
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let page = ada.get("/watch/niconico%3Asm1").await.html().await;
    assert!(page.contains("784,325 views · 1,203 likes on niconico"), "{page}");
    let page = ada.get("/search?q=kettle").await.html().await;
    assert!(page.contains("784K views"), "{page}");

    post(&ada, "danmaku", json!({ "at_ms": 1_500, "text": "fireworks", "colour": 0, "place": "top" })).await;
    assert_found(&node, "fireworks", "danmaku", Some(1_500)).await;
    let comment = post(&ada, "comments", json!({ "text": "Cheap sunglasses" })).await;
    assert_found(&node, "sunglasses", "comment", None).await;
    let path = format!("/api/v1/comments/{}", comment["id"].as_str().unwrap());
    let hide = node.http_request(Method::DELETE, &path).bearer_auth(node.token());
    assert_eq!(hide.json(&json!({ "reason": "ads" })).send().await.unwrap().status(), 204);
    results(&node, "sunglasses", 0).await;

    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("search")).unwrap();
    node.restart().await.unwrap();
    assert_found(&node, "kettle", "subtitles", Some(2_000)).await;
    assert_found(&node, "fireworks", "danmaku", Some(1_500)).await;
    results(&node, "sunglasses", 0).await;
}

/// Waits until an admin's search has one result, and returns the response.
async fn found_by_admin(node: &Node, query: &str) -> Value {
    let path = format!("/api/v1/search?{query}");
    let is_found = async || Ok(node.get_as_admin(&path).await?["total"] == 1);
    node.until(&format!("“{query}” has a result"), is_found).await.unwrap();
    node.get_as_admin(&path).await.unwrap()
}

async fn assert_visitor_finds_no_sunglasses(node: &Node) {
    for query in ["q=sunglasses", "q=sunglases&correct=1"] {
        let found = node.get(&format!("/api/v1/search?{query}")).await.unwrap();
        assert!(found["total"] == 0 && found["corrected"].is_null(), "{query}: {found}");
    }
    assert_eq!(node.get("/api/v1/search/suggestions?q=sungl").await.unwrap()["items"], json!([]));
    let page = Browser::visitor(node).get("/search?q=sunglases").await.html().await;
    assert!(!page.contains("sunglasses"), "{page}");
}

#[tokio::test]
async fn private_texts_are_found_by_members_without_a_copy_but_not_by_visitors() {
    horahora_testnet::cluster::fixture().await.unwrap();
    let owner = Node::start(&["--name", "attic", "--encoders", "0"]).await.unwrap();
    let mut member = Node::start(&["--name", "barn", "--encoders", "0"]).await.unwrap();
    clock::restart_with_own_clock(&mut member).await.unwrap();
    let group = json!({ "name": GROUP, "private": true, "copies": 0 });
    owner.post("/api/v1/groups", &group).await.unwrap().error_for_status().unwrap();
    let invitation = owner.cli_json(&["invite", "--group", GROUP]).await.unwrap();
    member.cli_json(&["join", "--links=yes", invitation["ticket"].as_str().unwrap()]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_folder(dir.path()).await;
    import_folder(&owner, dir.path(), Some(GROUP)).await;

    // A member fetches the texts when it has known the video for ten minutes.
    found_by_admin(&member, "q=Night").await;
    // Without a reported holder, the next attempt would follow after an hour.
    until_reports_agree(&member, &owner, GROUP).await;
    clock::set(member.data(), 11 * 60).unwrap();
    for (query, kind, at_ms) in [("q=kettle", "subtitles", 2_000), ("q=高能", "danmaku", 3_000)] {
        let found = found_by_admin(&member, query).await;
        assert!(found["matches"][0]["kind"] == kind && found["matches"][0]["at_ms"] == at_ms, "{found}");
        assert_eq!(found["items"][0]["held"], "none", "{found}");
    }
    let refused = member.post("/api/v1/share-links", &json!({ "video": "niconico:sm1" })).await.unwrap();
    assert_eq!(refused.json::<Value>().await.unwrap()["code"], "may-not-share");

    let ada = Browser::invited(&owner, "ada", "trusted").await;
    post(&ada, "comments", json!({ "text": "Cheap sunglasses" })).await;
    found_by_admin(&owner, "q=sunglasses").await;
    assert_eq!(found_by_admin(&owner, "q=sunglases&correct=1").await["corrected"], "sunglasses");
    assert_visitor_finds_no_sunglasses(&owner).await;

    // The comment stays in the private group when the video becomes public.
    let published = owner.post(&format!("{VIDEO}/visibility"), &json!({ "group": "public" })).await.unwrap();
    assert!(published.status().is_success(), "{}", published.status());
    results(&owner, "Night", 1).await;
    assert_visitor_finds_no_sunglasses(&owner).await;
    assert_found(&owner, "kettle", "subtitles", Some(2_000)).await;
    assert_visitor_finds_no_sunglasses(&owner).await;
}
