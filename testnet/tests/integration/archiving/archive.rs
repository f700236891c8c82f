//! Archives everything that sites offer, each video once.

use horahora_testnet::cluster::{Node, fixture};

#[tokio::test]
async fn video_is_downloaded_once_for_all_forms_of_its_link() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.hold(true);
    let first = node.request("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let second = node.request("https://sp.nicovideo.jp/watch/sm9?ref=x#top").await.unwrap();
    assert_eq!(first, second, "the same source is the same request");
    let third = node.request("https://www.nicovideo.jp/shorts/sm9").await.unwrap();
    assert_ne!(first, third);
    fixture.hold(false);
    for id in [&first, &third] {
        let request = node.settled(id, &["done"]).await.unwrap();
        assert_eq!(request["videos"], serde_json::json!(["niconico:sm9"]));
        assert_eq!(request["progress"], 1.0);
    }
    let again = node.request("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    assert_eq!(again, first);
    assert_eq!(node.get(&format!("/api/v1/requests/{again}")).await.unwrap()["state"], "done");
    assert_eq!(fixture.served("sm9"), 1);
    let video = node.get("/api/v1/videos/niconico%3Asm9").await.unwrap();
    assert_eq!(video["danmaku"], serde_json::json!(["comments"]));
    let track = format!("/media/{}/danmaku/0?form=plain", video["manifest"].as_str().unwrap());
    let comments = node.get(&track).await.unwrap();
    let colours: Vec<_> = comments.as_array().unwrap().iter().map(|one| one["colour"].clone()).collect();
    assert_eq!(colours, ["#ffffff", "#ff0000", "#00ff00", "#ffffff", "#ffffff"], "{comments}");
    let path = format!("/media/{}/info.json", video["manifest"].as_str().unwrap());
    let info = node.http_request(reqwest::Method::GET, &path).send().await.unwrap().text().await.unwrap();
    assert!(info.contains("uploader"), "the site's metadata is kept");
    for secret in ["\"cookies\"", "\"http_headers\"", "domand_bid"] {
        assert!(!info.contains(secret), "{secret} must not be published");
    }
    let info: serde_json::Value = serde_json::from_str(&info).unwrap();
    let formats = info["formats"].as_array().unwrap();
    assert!(!formats.is_empty() && formats.iter().all(|format| format["url"].is_null()), "{formats:?}");
}

#[tokio::test]
async fn all_videos_of_a_creator_are_archived_and_listed_newest_first() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let videos = node.archive(&format!("{}/fixtube/user/u1", fixture.site())).await.unwrap();
    assert_eq!(videos.len(), 5);
    let mut seen = Vec::new();
    let mut path = "/api/v1/videos?limit=2".to_owned();
    loop {
        let page = node.get(&path).await.unwrap();
        let items = page["items"].as_array().unwrap();
        assert!(items.len() <= 2);
        seen.extend(items.iter().map(|item| item["id"].as_str().unwrap().to_owned()));
        let added: Vec<_> = items.iter().map(|item| item["added_at"].as_u64().unwrap()).collect();
        assert!(added.is_sorted_by(|newer, older| newer >= older));
        let Some(next) = page["next"].as_str() else { break };
        path = format!("/api/v1/videos?limit=2&after={next}");
    }
    seen.sort();
    assert_eq!(seen, ["fixtube:fx1", "fixtube:fx2", "fixtube:fx3", "fixtube:fx4", "fixtube:fx5"]);
}

#[tokio::test]
async fn download_is_retried_after_a_temporary_site_failure() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    fixture.set_error("fx7", Some("503"));
    let url = format!("{}/fixtube/watch/fx7", fixture.site());
    let id = node.request(&url).await.unwrap();
    let request = node.settled(&id, &["waiting"]).await.unwrap();
    assert_eq!(request["code"], "transient");
    fixture.set_error("fx7", None);
    // A new request for the same link does not wait for the pause.
    assert_eq!(node.request(&url).await.unwrap(), id);
    node.settled(&id, &["done"]).await.unwrap();
    fixture.set_error("fx8", Some("removed"));
    let url = format!("{}/fixtube/watch/fx8", fixture.site());
    let id = node.request(&url).await.unwrap();
    node.settled(&id, &["gone"]).await.unwrap();
    fixture.set_error("fx8", None);
    let again = node.request(&url).await.unwrap();
    let done = node.settled(&again, &["done"]).await.unwrap();
    let first = node.settled(&id, &["done"]).await.unwrap();
    assert_eq!(first["id"], done["id"], "a deleted video can be requested again");

    for video in ["fx5", "fx6", "fx7", "fx8"] {
        fixture.set_error(video, Some("503"));
    }
    let request =
        async |video: &str| node.request(&format!("{}/fixtube/watch/{video}", fixture.site())).await;
    node.settled(&request("fx5").await.unwrap(), &["waiting"]).await.unwrap();
    let path = format!("/api/v1/requests/{}", request("fx6").await.unwrap());
    let is_paused = async || Ok(node.get_as_admin(&path).await?["code"] == "outage");
    node.until("the outage pauses the site", is_paused).await.unwrap();
}
