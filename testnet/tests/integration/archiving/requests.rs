//! Requests: options, pause, changes, removal and followed sources.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::html::Html;

async fn ask(node: &Node, url: &str, options: &Value) -> String {
    let response = node.post("/api/v1/requests", &json!({ "url": url, "options": options })).await.unwrap();
    let body: Value = response.json().await.unwrap();
    body["id"].as_str().unwrap_or_else(|| panic!("{body}")).to_owned()
}

async fn change(node: &Node, id: &str, body: &Value) -> Value {
    let response = node.post(&format!("/api/v1/requests/{id}"), body).await.unwrap();
    assert!(response.status().is_success(), "{:?}", response.text().await);
    response.json().await.unwrap()
}

async fn one(node: &Node, id: &str) -> Value {
    node.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap()
}

#[tokio::test]
async fn paused_request_starts_no_jobs_until_it_is_resumed() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_rate(Some(20_000));
    let id = ask(&node, &format!("{}/fixtube/user/m_6", fixture.site()), &json!({})).await;
    let begun = async || Ok(fixture.served("fxm1") == 1);
    node.until("the first download began", begun).await.unwrap();
    let paused = change(&node, &id, &json!({ "stand": "paused" })).await;
    assert_eq!(paused["stand"], "paused");
    fixture.set_rate(None);
    // Running jobs finish. No others start, even if the same link is requested again.
    let still = async || Ok(one(&node, &id).await["counts"]["running"] == 0);
    node.until("no job is running", still).await.unwrap();
    let videos = node.get_as_admin(&format!("/api/v1/requests/{id}/videos?limit=4")).await.unwrap();
    assert_eq!(videos["items"].as_array().unwrap().len(), 4);
    let path = format!("/api/v1/requests/{id}/videos?after={}", videos["next"].as_str().unwrap());
    let rest = node.get_as_admin(&path).await.unwrap()["items"].clone();
    for video in rest.as_array().unwrap() {
        assert_eq!(
            (video["state"].as_str(), video["code"].as_str()),
            (Some("waiting"), Some("paused")),
            "{video}"
        );
        let name = video["id"].as_str().unwrap().trim_start_matches("fixtube:");
        assert_eq!(fixture.served(name), 0, "{name}");
    }
    let output = node.cli(&["downloads", "resume", &id]).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let ended = node.settled(&id, &["done"]).await.unwrap();
    assert_eq!(ended["counts"]["done"], 6, "{ended}");
}

#[tokio::test]
async fn request_options_filter_videos_and_skipped_ones_show_the_reason() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let url = format!("{}/fixtube/user/m_30", fixture.site());
    let id = ask(&node, &url, &json!({ "newest": 12, "title": "RABBIT fxm1", "comments": false })).await;
    let ended = node.settled(&id, &["done"]).await.unwrap();
    let wanted: Vec<_> = [1, 10, 11, 12].map(|n| format!("fixtube:fxm{n}")).into();
    assert_eq!(ended["videos"], json!(wanted));
    // The size and date of a video are known only after its own page was read.
    let large =
        ask(&node, &format!("{}/fixtube/watch/fx1", fixture.site()), &json!({ "max_bytes": 1000 })).await;
    let old =
        ask(&node, &format!("{}/fixtube/watch/fx2", fixture.site()), &json!({ "since": "2030-01-01" })).await;
    let ended = node.settled(&large, &["refused", "done"]).await.unwrap();
    let stands = (ended["state"].as_str(), ended["code"].as_str());
    assert_eq!(stands, (Some("refused"), Some("unwanted")), "{ended}");
    let listed = String::from_utf8(node.cli(&["downloads"]).await.unwrap().stdout).unwrap();
    assert!(listed.contains("0 of 1 done, 1 skipped, 0 failed"), "{listed}");
    // The size of a stream is not known in advance. The download stops at the limit, and the video does not count as lost.
    let stream = ask(&node, "https://www.nicovideo.jp/watch/sm16", &json!({ "max_bytes": 1000 })).await;
    let ended = node.settled(&stream, &["refused", "done", "gone", "failed"]).await.unwrap();
    let stands = (ended["state"].as_str(), ended["code"].as_str());
    assert_eq!(stands, (Some("refused"), Some("unwanted")), "{ended}");
    let ended = node.settled(&old, &["done"]).await.unwrap();
    assert_eq!(ended["reason"], "The source has no videos that match the options of this request.");
    let wrong =
        node.post("/api/v1/requests", &json!({ "url": url, "options": { "newest": "many" } })).await.unwrap();
    assert_eq!(wrong.status(), 400);
    // A second request with one additional option keeps the other options.
    assert_eq!(ask(&node, &url, &json!({ "priority": "low" })).await, one(&node, &id).await["id"]);
    let options = one(&node, &id).await["options"].clone();
    let stands = (&options["newest"], &options["title"], &options["comments"], &options["priority"]);
    assert_eq!(stands, (&json!(12), &json!("RABBIT fxm1"), &json!(false), &json!("low")));
}

#[tokio::test]
async fn removed_request_stops_keeps_its_videos_and_can_be_repeated() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let url = format!("{}/fixtube/user/m_5", fixture.site());
    // Only the first video can be downloaded. The others are announced for later, so no retry starts during the removal.
    (2..=5).for_each(|n| fixture.set_error(&format!("fxm{n}"), Some("upcoming")));
    let id = ask(&node, &url, &json!({})).await;
    let first = async || Ok(one(&node, &id).await["counts"]["done"] == 1);
    node.until("the first video is archived", first).await.unwrap();
    // The request also counts queued videos as waiting, and those can start at any moment.
    let waits = async || {
        let videos = node.get_as_admin(&format!("/api/v1/requests/{id}/videos")).await?;
        Ok(videos["items"].as_array().unwrap().iter().filter(|video| video["state"] == "waiting").count()
            == 4)
    };
    node.until("the others wait", waits).await.unwrap();
    change(&node, &id, &json!({ "stand": "removed" })).await;
    assert_eq!(node.get_as_admin("/api/v1/requests").await.unwrap()["items"], json!([]));
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap()["items"].clone();
    assert_eq!(videos.as_array().unwrap().len(), 1, "{videos}");
    assert_eq!(node.get_as_admin("/api/v1/jobs").await.unwrap()["items"], json!([]));
    (2..=5).for_each(|n| fixture.set_error(&format!("fxm{n}"), None));
    let again = ask(&node, &url, &json!({})).await;
    assert_ne!(again, id);
    let ended = node.settled(&again, &["done"]).await.unwrap();
    assert_eq!(ended["counts"]["done"], 5, "{ended}");
    assert_eq!(fixture.served("fxm1"), 1);
}

#[tokio::test]
async fn video_deleted_on_the_original_site_is_marked_and_kept() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let url = "https://www.nicovideo.jp/tag/GONE_3";
    let id = ask(&node, url, &json!({})).await;
    let ended = node.settled(&id, &["done"]).await.unwrap();
    assert_eq!(ended["counts"]["done"], 3, "{ended}");
    fixture.vanish("sm30002");
    assert_eq!(node.request(url).await.unwrap(), id);
    let video = async || node.get_as_admin("/api/v1/videos/niconico%3Asm30002").await;
    let gone = async || Ok(video().await?["gone_at"].is_number());
    node.until("the video is marked as deleted on its site", gone).await.unwrap();
    let kept = video().await.unwrap();
    assert_eq!(kept["state"], "done");
    assert!(node.play_through(&kept).await.unwrap() > 0);
    assert!(node.get_as_admin("/api/v1/videos/niconico%3Asm30001").await.unwrap()["gone_at"].is_null());
    let page = node.bytes("/watch/niconico:sm30002").await.unwrap();
    assert!(Html::new(&page).contains("No longer on niconico (since"));
}
