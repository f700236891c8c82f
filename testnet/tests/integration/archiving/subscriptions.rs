//! Subscriptions: each followed source is listed once, under its name, and only for those who may see it.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{client::Browser, html::ReadHtml, sites::request_status};

const PATH: &str = "/api/v1/subscriptions";

async fn listed(browser: &Browser<'_>) -> Vec<Value> {
    let page: Value = browser.get(PATH).await.json().await.unwrap();
    page["items"].as_array().unwrap_or_else(|| panic!("{page}")).clone()
}

#[tokio::test]
async fn a_pasted_channel_and_its_followed_creator_are_one_subscription() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let admin = Browser::admin(&node).await;
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let videos = node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let link = format!("{}/fixtube/user/u1", fixture.site());
    let refused = bob.send(Method::POST, PATH, &json!({ "url": link })).await;
    assert_eq!(refused.status(), StatusCode::FORBIDDEN);
    let request = node.cli_json(&["follow", &link, "--household"]).await.unwrap();
    let request = request["id"].as_str().unwrap();
    assert_eq!(listed(&admin).await.len(), 1, "a subscription is listed before its first check");
    let is_done = async || Ok(request_status(&node, request).await["state"] == "done");
    node.until("the channel is archived", is_done).await.unwrap();
    let counted =
        async || Ok(listed(&admin).await.first().is_some_and(|row| row["videos"].as_u64() > Some(0)));
    node.until("the videos are counted", counted).await.unwrap();
    assert!(listed(&bob).await.is_empty(), "the request is private");
    let page = admin.get("/creators/fixtube/u1").await.html().await;
    assert!(page.contains("New uploads are archived, checked "), "{page}");

    ada.form("/following", &[("do", "follow"), ("search", "by=fixtube/u1")]).await;
    let rows = listed(&ada).await;
    assert_eq!(rows.len(), 1, "{rows:?}");
    assert_eq!(rows[0]["name"], videos[0]["creator"], "{rows:?}");
    assert!(rows[0]["archives_new"] == true && rows[0]["bytes"].as_u64() > Some(0), "{rows:?}");
    assert!(ada.get("/subscriptions").await.html().await.contains("All subscriptions"));

    // Ada did not make the request, so she ends only her own part.
    let id = rows[0]["id"].as_str().unwrap();
    let form = |action: &'static str| [("do", action), ("id", id)];
    assert_eq!(ada.form("/subscriptions", &form("pause")).await.status(), StatusCode::FORBIDDEN);
    assert_eq!(ada.form("/subscriptions", &form("unfollow")).await.status(), StatusCode::SEE_OTHER);
    assert_eq!(listed(&admin).await[0]["archives_new"], true);
    admin.form("/subscriptions", &form("pause")).await;
    let page = admin.get("/subscriptions").await.html().await;
    assert!(page.contains("Archiving is paused."), "{page}");
    admin.form("/subscriptions", &form("archive")).await;
    assert_eq!(request_status(&node, request).await["stand"], "active");

    node.cli_json(&["unfollow", rows[0]["name"].as_str().unwrap()]).await.unwrap();
    assert_eq!(node.cli_json(&["follow"]).await.unwrap()["items"], json!([]));
    assert_eq!(request_status(&node, request).await["options"]["follow"], false);
    assert_eq!(node.get_as_admin("/api/v1/videos/fixtube%3Afx1").await.unwrap()["state"], "done");
}
