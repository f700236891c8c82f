//! Followed sources: new uploads are archived soon, the members of a group share the checks, and pages say when they happen.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    browser::{login_link, run_browser_script},
    client::Browser,
    groups::{GROUP, form_group, set_copies},
    html::{Html, ReadHtml, until_page_shows},
    sites::{node_with_check_interval, request_status},
};

/// Requests a channel without video and audio, which this test does not need.
async fn follow(node: &Node, url: &str, group: Value) -> String {
    let body = json!({ "url": url, "group": group, "options": { "media": false } });
    let response = node.post("/api/v1/requests", &body).await.unwrap();
    let reply: Value = response.json().await.unwrap();
    let id = reply["id"].as_str().unwrap_or_else(|| panic!("{reply}")).to_owned();
    let listed = async || Ok(request_status(node, &id).await["checked_at"].is_u64());
    node.until("the channel is listed", listed).await.unwrap();
    id
}

fn has(request: &Value, video: &str) -> bool {
    request["videos"].as_array().unwrap().iter().any(|id| id == video)
}

#[tokio::test]
async fn new_upload_is_archived_soon_and_pages_show_the_next_check() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    let url = format!("{}/fixtube/channel/rabbit_2", fixture.site());
    let id = follow(&node, &url, Value::Null).await;
    // The request has moved into its group, where visitors see it.
    let id = node.settled(&id, &["done"]).await.unwrap()["id"].as_str().unwrap().to_owned();
    assert!(!has(&request_status(&node, &id).await, "fixtube:fxm3"));
    follow(&node, "https://www.nicovideo.jp/tag/YTPMV_1", Value::Null).await;
    fixture.grow("rabbit_2", 1);
    fixture.grow("YTPMV_1", 1);
    for video in ["fixtube%3Afxm3", "niconico%3Asm30002"] {
        let found = async || {
            let video = node.get_as_admin(&format!("/api/v1/videos/{video}")).await;
            Ok(video.is_ok_and(|video| video["state"] == "done"))
        };
        node.until("the new upload is archived", found).await.unwrap();
    }
    assert!(fixture.hits("nvapi.nicovideo.jp/v2/search/video") > 0, "complete listings are a day behind");
    let response = request_status(&node, &id).await;
    assert!(has(&response, "fixtube:fxm3"), "{response}");
    let (last, next) =
        (response["checked_at"].as_u64().unwrap(), response["next_check_at"].as_u64().unwrap());
    assert!(last < next && next <= last + 2_000 && response["late"].is_null(), "{response}");
    let page = Html::new(node.bytes(&format!("/archive/{id}")).await.unwrap());
    assert!(page.contains(", checked just now, next check "), "{page}");
    // The site blocks the node, so checks wait, and the pages show the reason.
    fixture.set_error("rabbit_2", Some("429"));
    let late = async || {
        Ok(request_status(&node, &id).await["late"].as_str().is_some_and(|why| why.contains("limiting")))
    };
    node.until("the check is late", late).await.unwrap();
    let page = Html::new(node.bytes(&format!("/archive/{id}")).await.unwrap());
    assert!(page.contains("; late: "), "{page}");
    let checked = request_status(&node, &id).await;
    assert!(
        checked["next_check_at"].as_u64() > checked["checked_at"].as_u64().map(|at| at + 2_000),
        "{checked}"
    );
}

#[tokio::test]
async fn old_videos_of_a_followed_creator_are_not_opened_and_are_no_failures() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let undated = "https://ch.nicovideo.jp/rabbit_2/video";
    let sources =
        ["https://www.nicovideo.jp/user/4242/video", "https://space.bilibili.com/7003/video", undated];
    for url in sources {
        let options = json!({ "url": url, "options": { "follow": true, "since": "2030-01-01" } });
        let made = node.post("/api/v1/requests", &options).await.unwrap().json::<Value>().await.unwrap();
        let request = node.settled(made["id"].as_str().unwrap(), &["done"]).await.unwrap();
        assert_eq!(
            request["counts"],
            json!({ "done": 0, "running": 0, "failed": 0, "skipped": 0, "waiting": 0, "deleted": 0 }),
            "{request}"
        );
        assert_eq!(request["count"] == 0, url != undated, "{request}");
    }
}

#[tokio::test]
async fn every_member_checks_a_subscription_that_has_no_videos_yet() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let link = "https://www.nicovideo.jp/user/4242/video";
    nodes[0].cli_json(&["follow", link, "--group", GROUP]).await.unwrap();
    for node in &nodes {
        let is_followed = async || {
            let request = node.get_as_admin("/api/v1/requests").await?["items"][0].take();
            Ok(request["count"] == 0 && request["next_check_at"].is_u64())
        };
        node.until("a check is planned", is_followed).await.unwrap();
    }
    until_page_shows(&nodes[0], "/downloads", &["The subscription has no videos yet."]).await;
}

#[tokio::test]
async fn a_tag_that_is_still_empty_is_followed() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    let id = follow(&node, "https://www.nicovideo.jp/tag/FESTIVAL_0", Value::Null).await;
    node.settled(&id, &["done"]).await.unwrap();
    fixture.grow("FESTIVAL_0", 1);
    let is_listed = async || Ok(has(&request_status(&node, &id).await, "niconico:sm30001"));
    node.until("the first upload is listed", is_listed).await.unwrap();
}

#[tokio::test]
async fn videos_with_only_their_details_are_downloaded_once_a_request_wants_them() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [founder, author] = &nodes;
    set_copies(founder, 1).await;
    let tag = "https://www.nicovideo.jp/tag/YTPMV_3";
    founder.cli_json(&["pause"]).await.unwrap();
    let request = founder.cli_json(&["archive", tag, "--group", GROUP, "--media", "false"]).await.unwrap();
    let id = request[0]["id"].as_str().or(request["id"].as_str()).unwrap();
    founder.settled(id, &["done"]).await.unwrap();
    founder.cli_json(&["resume"]).await.unwrap();
    let is_copied = async || Ok(request_status(founder, id).await["completeness"]["safe"] == 3);
    founder.until("both members store the details", is_copied).await.unwrap();
    let download = async |link: &str, id: &str| {
        assert_eq!(fixture.served(id), 0);
        founder.cli_json(&["archive", link, "--group", GROUP, "--media", "true"]).await.unwrap();
        founder.until("the video is downloaded", async || Ok(fixture.served(id) > 0)).await.unwrap();
    };
    download("https://www.nicovideo.jp/watch/sm30001", "sm30001").await;
    author.cli_json(&["group", "leave", "--force"]).await.unwrap();
    let members =
        format!("/api/v1/groups/{}/members", founder.group(GROUP).await.unwrap()["id"].as_str().unwrap());
    let is_alone = async || Ok(founder.get_as_admin(&members).await?.as_array().unwrap().len() == 1);
    founder.until("the author has left", is_alone).await.unwrap();
    download(tag, "sm30002").await;
}

#[tokio::test]
async fn videos_with_only_their_details_are_missing_until_a_member_downloads_them() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [founder, author] = &nodes;
    let tag = "https://www.nicovideo.jp/tag/YTPMV_2";
    founder.cli_json(&["pause"]).await.unwrap();
    let request = founder.cli_json(&["archive", tag, "--group", GROUP, "--media", "false"]).await.unwrap();
    let id = request[0]["id"].as_str().or(request["id"].as_str()).unwrap();
    founder.settled(id, &["done"]).await.unwrap();
    author.cli_json(&["pause"]).await.unwrap();
    founder.cli_json(&["resume"]).await.unwrap();
    founder.cli_json(&["archive", tag, "--group", GROUP, "--media", "true"]).await.unwrap();
    let counts = async |archived: u64, missing: u64| {
        let counted = &request_status(founder, id).await["completeness"];
        Ok(counted["archived"] == archived && counted["missing"] == missing)
    };
    founder.until("both videos are missing", async || counts(0, 2).await).await.unwrap();
    founder.cli_json(&["downloads", "retry", id]).await.unwrap();
    founder.until("both videos are archived", async || counts(2, 0).await).await.unwrap();
    assert!(fixture.served("sm30001") > 0 && fixture.served("sm30002") > 0);
}

#[tokio::test]
async fn add_asks_before_it_ends_the_filter_of_a_known_link() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let tag = "https://www.nicovideo.jp/tag/YTPMV_2";
    node.cli_json(&["archive", tag, "--title", "absent"]).await.unwrap();
    let admin = Browser::admin(&node).await;
    let filter =
        async || node.get_as_admin("/api/v1/requests").await.unwrap()["items"][0]["options"]["title"].take();
    assert!(admin.form("/add", &[("url", tag)]).await.html().await.contains("ends that filter"));
    assert_eq!(filter().await, "absent");
    admin.form("/add", &[("url", tag), ("confirmed", "true")]).await;
    assert_eq!(filter().await, Value::Null);
}

#[tokio::test]
async fn naming_the_group_of_a_secret_feed_keeps_its_start_and_is_shown() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    form_group(std::slice::from_ref(&node)).await;
    let feed = format!("{}/paid/moths/feed.xml?auth=SUBSCRIBER", fixture.site());
    node.cli_json(&["follow", &feed, "--all", "--household"]).await.unwrap();
    let id = node.cli_json(&["follow", &feed, "--group", GROUP]).await.unwrap()["id"].take();
    assert_eq!(request_status(&node, id.as_str().unwrap()).await["options"]["since"], Value::Null);
    node.settled(id.as_str().unwrap(), &["done"]).await.unwrap();
    let subscriptions = node.get_as_admin("/api/v1/subscriptions").await.unwrap();
    assert_eq!(subscriptions["items"][0]["groups"][0]["group"], GROUP, "{subscriptions}");

    let again = node.cli_json(&["follow", &feed, "--all"]).await.unwrap();
    assert!(again["notice"].as_str().unwrap().contains("stay in the household"), "{again}");
    let subscriptions = node.get_as_admin("/api/v1/subscriptions").await.unwrap();
    assert_eq!(subscriptions["items"][0]["groups"][0]["visibility"], "private", "{subscriptions}");
    node.cli_json(&["unfollow", &feed]).await.unwrap();
}

#[tokio::test]
async fn the_follow_button_also_archives_new_uploads() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    let ada = Browser::invited(&node, "ada", "trusted").await;
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let form = |archive: &'static str| {
        [("do", "follow"), ("search", "by=fixtube/u1"), ("at", "creator"), ("archive", archive)]
    };
    let page = Browser::visitor(&node).get("/watch/fixtube%3Afx1").await.html().await;
    assert!(!page.contains("id=\"follow\""), "{page}");
    // Viewers can follow, but not archive.
    assert_eq!(bob.form("/following", &form("new")).await.status(), StatusCode::FORBIDDEN);
    assert_eq!(bob.form("/following", &form("")).await.status(), StatusCode::SEE_OTHER);
    let page = bob.get("/creators/fixtube/u1").await.html().await;
    assert!(page.contains("On this node: ada.") && !page.contains("name=\"archive\""), "{page}");
    let page = ada.get("/creators/fixtube/u1").await.html().await;
    assert!(page.contains("name=\"archive\"") && page.contains("MB per video"), "{page}");
    let page = ada.get("/watch/fixtube%3Afx1").await.html().await;
    assert!(page.contains("name=\"archive\"") && page.contains("watch/fixtube:fx1"), "{page}");
    let done = ada.form("/following", &form("new")).await;
    assert_eq!(done.headers()[header::LOCATION], "/creators/fixtube/u1");
    let requests = node.get_as_admin("/api/v1/requests").await.unwrap();
    let request = &requests["items"][0];
    assert!(request["url"].as_str().unwrap().ends_with("/fixtube/user/u1"), "{request}");
    assert_eq!(request["options"]["follow"], true);
    assert!(request["options"]["since"].is_u64(), "only new uploads: {request}");
    let request = node.settled(request["id"].as_str().unwrap(), &["done"]).await.unwrap();
    let id = request["id"].as_str().unwrap();
    let page = ada.get("/subscriptions").await.html().await;
    assert!(page.contains("New uploads are archived, checked ") && page.contains(id), "{page}");
    // The existing videos can be added later.
    let all = [("do", "follow"), ("search", "by=fixtube/u1"), ("existing", "1")];
    assert_eq!(ada.form("/following", &all).await.status(), StatusCode::SEE_OTHER);
    assert!(request_status(&node, id).await["options"]["since"].is_null());
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn the_follow_form_works_in_a_browser() {
        let fixture = fixture().await.unwrap();
        let node = Node::at(&fixture).await.unwrap();
        node.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
        let args = ["--login", &login_link(&node).await, "--path", "/watch/fixtube%3Afx1"];
        let seen = run_browser_script("follow.mjs", &args, "follow", &[&node]).await;
        for shot in seen["shots"].as_array().unwrap() {
            assert_eq!((&shot["inside"], &shot["axe"]), (&json!(true), &json!([])), "{shot}");
        }
        let text = |name: &str| seen[name].as_str().unwrap().to_owned();
        assert!(text("offered").contains("Also archive existing videos"), "{seen}");
        assert_eq!(seen["reloaded"], false, "{seen}");
        for place in ["archived", "following"] {
            assert!(text(place).contains("New uploads are archived"), "{place}: {seen}");
        }
    }
}
