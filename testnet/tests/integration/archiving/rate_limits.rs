//! Request limits of sites. Lists are read completely but not further, and every state has a reason.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    html::ReadHtml,
    sites::{node_with_niconico_settings, tag_url},
};

const SEARCH: &str = "snapshot.search.nicovideo.jp/api/v2/snapshot/video/contents/search";

/// The usage of sites reaches the disk with a delay, and a restart kills the node. A verification syncs the database.
async fn sync_and_restart(node: &mut Node) {
    node.post("/api/v1/verify", &json!({})).await.unwrap().error_for_status().unwrap();
    node.restart().await.unwrap();
}

async fn site(node: &Node) -> Value {
    let sites = node.get_as_admin("/api/v1/sites").await.unwrap();
    let mut items = sites["items"].as_array().unwrap().clone();
    items.retain(|site| site["site"] == "nicovideo.jp");
    items.pop().unwrap_or_default()
}

#[tokio::test]
async fn daily_limit_survives_a_restart_and_is_shown() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_day = 12").await;
    let first = node.archive("https://www.nicovideo.jp/watch/sm101").await.unwrap();
    assert_eq!(first[0]["state"], "done");
    let second = node.request("https://www.nicovideo.jp/watch/sm102").await.unwrap();
    let waits = node.settled(&second, &["waiting"]).await.unwrap();
    assert_eq!(waits["code"], "budget", "{waits}");
    assert!(
        waits["reason"].as_str().unwrap().contains("request limit for nicovideo.jp (12) is reached"),
        "{waits}"
    );
    sync_and_restart(&mut node).await;
    let waits = node.settled(&second, &["waiting"]).await.unwrap();
    assert_eq!(waits["code"], "budget", "{waits}");
    let site = site(&node).await;
    assert_eq!((site["requests_today"].as_u64(), site["requests_per_day"].as_u64()), (Some(12), Some(12)));
    assert!(site["bytes_today"].as_u64().unwrap() > 100_000, "{site}");
    // The limit does not affect other sites.
    let other = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    assert_eq!(other[0]["state"], "done");
}

#[tokio::test]
async fn site_pause_survives_a_restart_until_a_user_ends_it() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    fixture.set_error("sm9", Some("429"));
    let id = node.request("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let waits = node.settled(&id, &["waiting"]).await.unwrap();
    assert_eq!(waits["code"], "rate_limited", "{waits}");
    sync_and_restart(&mut node).await;
    let body = site(&node).await;
    assert_eq!(body["code"], "rate_limited", "{body}");
    let page = node
        .http_request(Method::GET, "/settings?section=sites")
        .bearer_auth(node.token())
        .send()
        .await
        .unwrap();
    let page = page.html().await;
    assert!(page.contains("nicovideo.jp is limiting requests"), "{page}");
    fixture.set_error("sm9", None);
    let response = node.post("/api/v1/sites/nicovideo.jp/resume", &json!({})).await.unwrap();
    assert!(response.status().is_success());
    assert_eq!(site(&node).await["code"], Value::Null);
    node.settled(&id, &["done"]).await.unwrap();
}

#[tokio::test]
async fn interrupted_listing_resumes_at_its_position() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let path = format!("{}/fixtube/watch/fx1", fixture.site());
    node.archive(&path).await.unwrap();
    // No video can be downloaded. This test needs only the list.
    let id = node.request(&tag_url("LONG_2000")).await.unwrap();
    let count = async |node: &Node| {
        let seen = node.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap();
        seen["count"].as_u64().unwrap()
    };
    let some = async || Ok(count(&node).await >= 500);
    node.until("the listing has begun", some).await.unwrap();
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    let all = async || Ok(count(&node).await == 2_000);
    node.until("the listing is complete", all).await.unwrap();
    let pages = fixture.hits(SEARCH);
    // The first page, which has the total, and a video that may have been deleted in the meantime.
    assert!(pages <= 21 + 5, "{pages} pages were asked for");
}

#[tokio::test]
async fn cookies_are_saved_on_the_sites_page_and_errors_are_shown() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let give = async |site: &str, text: String| {
        let path = format!("/api/v1/sites/{site}/cookies");
        let ask = node.http_request(Method::PUT, &path).bearer_auth(node.token());
        let response = ask.json(&json!({ "cookies": text })).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    };
    let cookie = |end: u64| format!(".nicovideo.jp\tTRUE\t/\tTRUE\t{end}\tuser_session\tsecret\n");
    for (site, text, code) in [
        ("nicovideo.jp", "<html>".to_owned(), "bad-cookies"),
        ("youtube.com", cookie(0), "bad-cookies"),
        ("nicovideo", cookie(0), "bad-site"),
    ] {
        let (status, body) = give(site, text).await;
        assert!(status == 400 && body.contains(code), "{site}: {status} {body}");
    }
    assert_eq!(give("nicovideo.jp", cookie(1_000_000_000)).await.0, 204);
    assert!(site(&node).await["cookies"].as_str().unwrap().contains("expired"));
    let id = node.request("https://www.nicovideo.jp/watch/sm93").await.unwrap();
    let needs = node.settled(&id, &["needs-operator"]).await.unwrap();
    assert!(needs["reason"].as_str().unwrap().contains("expired"), "{needs}");
    // Testing a link uses the current settings of the node.
    for (video, message) in [("sm93", "expired"), ("sm9", "This link works: 【初音ミク】月見うさぎ sm9")]
    {
        let path = format!("/settings?section=sites&try=https%3A%2F%2Fwww.nicovideo.jp%2Fwatch%2F{video}");
        let ask = node.http_request(Method::GET, &path).bearer_auth(node.token());
        let page = ask.send().await.unwrap().html().await;
        assert!(page.contains(message), "{video}: {page}");
    }
    let stranger = reqwest::get(node.url("/api/v1/sites")).await.unwrap();
    assert_eq!(stranger.status(), 401);
    let ask =
        node.http_request(Method::DELETE, "/api/v1/sites/nicovideo.jp/cookies").bearer_auth(node.token());
    assert_eq!(ask.json(&json!({})).send().await.unwrap().status(), 204);
    assert_eq!(site(&node).await["cookies"], Value::Null);
}
