//! Lists and failures on YouTube, and followed sources that change over time.

use horahora_storage::{
    db::{Batch, Store, Table},
    tables::{JOBS, JobRow, State},
};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::youtube::{COOKIES, watch_url},
};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::{Html, ReadHtml},
    sites::{node_with_check_interval, request_status},
};

const CHANNEL: &str = "https://www.youtube.com/@own";
const PLAYLIST: &str = "https://www.youtube.com/playlist?list=PLfixture_own";

/// Requests a link. Without the option `media`, only details are archived, which is quicker.
async fn request(node: &Node, url: &str, mut options: Value) -> String {
    options["media"] = json!(options["media"] == true);
    options["comments"] = json!(false);
    let response = node.post("/api/v1/requests", &json!({ "url": url, "options": options })).await.unwrap();
    let body: Value = response.json().await.unwrap();
    body["id"].as_str().unwrap_or_else(|| panic!("{body}")).to_owned()
}

async fn until_request(node: &Node, id: &str, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let mut last = Value::Null;
    let reached = node.until(what, async || {
        last = request_status(node, id).await;
        Ok(holds(&last))
    });
    if let Err(error) = reached.await {
        panic!("{error:#}\n{last}");
    }
    last
}

fn video_path(id: &str) -> String {
    format!("/api/v1/videos/{}", id.replace(':', "%3A"))
}

fn reason(of: &Value) -> &str {
    of["reason"].as_str().unwrap_or_default()
}

async fn page(node: &Node, path: &str) -> Html {
    Browser::admin(node).await.get(path).await.html().await
}

async fn status(node: &Node) -> String {
    String::from_utf8(node.cli(&["status"]).await.unwrap().stdout).unwrap()
}

/// Lists a source completely, and waits for the end of that listing.
async fn list_again(node: &Node, id: &str) {
    let before = request_status(node, id).await["next_at"].clone();
    node.post("/api/v1/requests", &json!({ "url": request_status(node, id).await["url"] })).await.unwrap();
    until_request(node, id, "the source is listed again", |now| {
        now["state"] == "done" && now["next_at"] != before
    })
    .await;
}

#[tokio::test]
async fn a_list_that_breaks_off_is_incomplete_until_a_retry_reads_the_rest() {
    for browse_status in [Value::Null, json!(404)] {
        let fixture = fixture().await.unwrap();
        let node = Node::at_youtube(&fixture).await.unwrap();
        fixture.youtube().set(json!({
            "playlists": { "PLfixture_own": ["short______", "translated_"] },
            "site": { "page_size": 1, "empty_from": 1, "browse_status": browse_status },
        }));
        let id = request(&node, PLAYLIST, json!({})).await;
        let broken = until_request(&node, &id, "the listing fails", |now| now["code"] == "transient").await;
        assert_eq!((&broken["state"], &broken["count"]), (&json!("waiting"), &json!(1)));
        assert!(reason(&broken).starts_with("The list is incomplete"), "{broken}");
        let shown =
            async || Ok(page(&node, &format!("/archive/{id}")).await.contains("The list is incomplete"));
        node.until("the page shows the gap", shown).await.unwrap();
        let printed = async || Ok(status(&node).await.contains("The list is incomplete"));
        node.until("the command shows the gap", printed).await.unwrap();

        fixture.youtube().set(json!({ "site": { "empty_from": null } }));
        request(&node, PLAYLIST, json!({})).await;
        assert_eq!(node.settled(&id, &["done"]).await.unwrap()["count"], 2);
    }
}

#[tokio::test]
async fn a_title_filter_uses_original_titles_and_reads_each_once() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    let videos = ["short______", "translated_", "members____", "premiere___"];
    fixture.youtube().set(json!({ "channels": { "@own": { "videos": videos } } }));
    let id = request(&node, CHANNEL, json!({ "title": "歌ってみた" })).await;
    assert_eq!(node.settled(&id, &["done"]).await.unwrap()["videos"], json!(["youtube:translated_"]));
    list_again(&node, &id).await;
    let requests = fixture.youtube().log().into_iter().filter(|entry| entry.video == "short______").count();
    assert_eq!(requests, 1);
}

#[tokio::test]
async fn only_the_video_itself_shows_that_it_is_gone_or_back() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    // A channel is always listed completely, and a playlist only the first time.
    let videos = ["short______", "translated_"];
    fixture.youtube().set(
        json!({ "channels": { "@own": { "videos": videos } }, "playlists": { "PLfixture_own": videos } }),
    );
    let channel = request(&node, CHANNEL, json!({})).await;
    node.settled(&channel, &["done"]).await.unwrap();
    let is_gone =
        async || node.get_as_admin(&video_path("youtube:short______")).await.unwrap()["gone_at"].is_u64();

    fixture.youtube().set(json!({ "videos": { "short______": { "refusal": "private" } } }));
    let playlist = request(&node, PLAYLIST, json!({})).await;
    node.settled(&playlist, &["done"]).await.unwrap();
    assert!(is_gone().await, "the entry [Private video] stands for a missing video");
    fixture.youtube().set(json!({ "videos": { "short______": { "refusal": "members" } } }));
    list_again(&node, &channel).await;
    assert!(is_gone().await, "the channel lists the video, but does not show it");
    fixture.youtube().set(json!({ "videos": { "short______": { "refusal": null } } }));
    list_again(&node, &channel).await;
    assert!(!is_gone().await);
}

#[tokio::test]
async fn failures_of_youtube_get_their_codes() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    fixture.youtube().set(json!({ "videos": { "my_account1": { "refusal": "missing" } } }));
    for (video, code) in [
        ("media503___", "transient"),
        ("reload_____", "extractor_broken"),
        ("ended______", "not_yet"),
        ("late_______", "not_yet"),
        ("my_account1", "forbidden"),
        // This pauses the site, so it comes last.
        ("player429__", "rate_limited"),
    ] {
        let id = request(&node, &watch_url(video), json!({ "media": true })).await;
        let failed = until_request(&node, &id, "the video fails", |now| now["code"].is_string()).await;
        assert_eq!(failed["code"], code, "{failed}");
    }
}

#[tokio::test]
async fn a_private_video_does_not_blame_the_cookies_and_has_its_raw_text_under_details() {
    let fixture = fixture().await.unwrap();
    let cookies = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&cookies, COOKIES).unwrap();
    let setting = format!("cookies = '{}'", cookies.path().display());
    let node = Node::at_youtube_with(&fixture, &setting, &[]).await.unwrap();
    let id = request(&node, &watch_url("private____"), json!({ "media": true })).await;
    let failed = node.settled(&id, &["needs-operator"]).await.unwrap();
    assert!(
        reason(&failed).starts_with("This video is private") && !reason(&failed).contains("Export"),
        "{failed}"
    );
    assert!(reason(&failed).contains("Private video. Sign in"), "programs still get the raw text: {failed}");
    let html = page(&node, &format!("/archive/{id}")).await;
    let (message, details) = html.split_once("<details class=\"raw").unwrap();
    assert!(
        message.contains("This video is private") && !message.contains("Private video. Sign in"),
        "{html}"
    );
    assert!(details.split("</details>").next().unwrap().contains("Private video. Sign in"), "{html}");
}

#[tokio::test]
async fn a_premiere_is_archived_at_its_announced_time() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    // Without an announced time, the next attempt would be minutes after the deadline of this test.
    fixture.youtube().set(json!({ "videos": { "premiere___": { "starts_in_s": 30 } } }));
    let id = request(&node, &watch_url("premiere___"), json!({ "media": true })).await;
    let waiting = node.settled(&id, &["waiting"]).await.unwrap();
    assert!(reason(&waiting).contains("at its announced time"), "{waiting}");
    fixture.youtube().set(json!({ "videos": { "premiere___": { "refusal": null } } }));
    node.settled(&id, &["done"]).await.unwrap();
}

#[tokio::test]
async fn the_listing_of_a_single_link_sends_no_request() {
    let fixture = fixture().await.unwrap();
    let node = Node::at_youtube(&fixture).await.unwrap();
    let id = request(&node, "https://youtu.be/removed____?si=abc", json!({ "media": true })).await;
    assert_eq!(node.settled(&id, &["gone"]).await.unwrap()["videos"], json!(["youtube:removed____"]));
    assert_eq!(fixture.youtube().count("watch", "removed____"), 1);
}

#[tokio::test]
async fn an_update_of_yt_dlp_retries_a_job_that_had_failed_for_good() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at_youtube(&fixture).await.unwrap();
    let id = request(&node, &watch_url("reload_____"), json!({ "media": true })).await;
    node.settled(&id, &["waiting"]).await.unwrap();
    node.stop().await.unwrap();
    {
        // This is the database after days of attempts with an older yt-dlp.
        let (store, mut batch) = (Store::open(&node.data().join("db")).unwrap(), Batch::default());
        let job: JobRow = store.get(&JOBS, b"capture/youtube:reload_____").unwrap().unwrap();
        JobRow { state: State::Failed, attempts: 11, ..job }.put(&mut batch);
        batch.put(&Table::named("meta"), b"retried_with_ytdlp", &"2020.01.01");
        store.write(batch).unwrap();
        store.durable().await.unwrap();
    }
    fixture.youtube().set(json!({ "videos": { "reload_____": { "refusal": null } } }));
    node.restart().await.unwrap();
    node.settled(&id, &["done"]).await.unwrap();
}

#[tokio::test]
async fn a_new_video_for_members_is_archived_when_it_becomes_public() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 2).await;
    fixture.youtube().set(json!({ "playlists": { "PLfixture_own": ["removed____"] } }));
    let id = request(&node, PLAYLIST, json!({ "media": true })).await;
    node.settled(&id, &["gone"]).await.unwrap();
    fixture.youtube().set(json!({ "playlists": { "PLfixture_own": ["removed____", "members____"] } }));
    until_request(&node, &id, "the new video fails", |now| now["counts"]["failed"] == 2).await;
    fixture.youtube().set(json!({ "videos": { "members____": { "needs": null } } }));
    let archived =
        async || Ok(node.get_as_admin(&video_path("youtube:members____")).await?["manifest"].is_string());
    node.until("the new video is archived", archived).await.unwrap();
    assert_eq!(fixture.youtube().count("watch", "removed____"), 0, "a deleted entry is not tried so soon");
}

#[tokio::test]
async fn a_followed_source_that_stops_working_raises_a_warning_until_it_works_again() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 1).await;
    let id = request(&node, &format!("{}/fixtube/channel/moved_1", fixture.site()), json!({})).await;
    node.settled(&id, &["done"]).await.unwrap();
    fixture.set_error("moved_1", Some("removed"));
    let failing = |now: &Value| {
        reason(now).starts_with("The checks for new videos keep failing. This list is no longer")
    };
    assert_eq!(until_request(&node, &id, "the checks fail", failing).await["state"], "needs-operator");
    assert!(status(&node).await.contains("The checks for new videos keep failing"));
    let warns = async || {
        let health = node.get_as_admin("/api/v1/health").await.unwrap();
        let findings = health["findings"].as_array().unwrap();
        findings.iter().any(|finding| finding["title"] == "Followed sources" && finding["state"] == "warn")
    };
    assert!(warns().await);
    fixture.set_error("moved_1", None);
    node.settled(&id, &["done"]).await.unwrap();
    assert!(!warns().await);
}

#[tokio::test]
async fn a_check_finds_a_new_video_at_the_end_of_a_long_playlist() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 1).await;
    // The filter skips deleted videos, so that only one video is downloaded.
    let mut videos: Vec<_> = (0..130).map(|number| format!("old{number:08}")).collect();
    fixture.youtube().set(json!({ "playlists": { "PLfixture_own": videos } }));
    let id = request(&node, PLAYLIST, json!({ "title": "short" })).await;
    assert_eq!(node.settled(&id, &["done"]).await.unwrap()["count"], 0);
    videos.push("short______".to_owned());
    fixture.youtube().set(json!({ "playlists": { "PLfixture_own": videos } }));
    until_request(&node, &id, "the new video is found", |now| {
        now["videos"] == json!(["youtube:short______"])
    })
    .await;
}

#[tokio::test]
async fn an_episode_keeps_its_identity_when_its_url_and_title_change() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) = node_with_check_interval(&fixture, 1).await;
    let feed = format!("{}/paid/bees/feed.xml?auth=SUBSCRIBER", fixture.site());
    let id = request(&node, &feed, json!({ "media": true })).await;
    let archived = until_request(&node, &id, "the episode is archived", |now| now["state"] == "done").await;
    let videos = archived["videos"].clone();
    let path = video_path(videos[0].as_str().unwrap());
    let episode = node.get_as_admin(&path).await.unwrap();
    assert!(episode["description"].as_str().is_some_and(|text| text.starts_with("About bees")), "{episode}");
    assert_eq!((&episode["title"], &episode["creator"]), (&json!("Episode of bees"), &json!("bees")));

    fixture.remake("bees");
    let moved = async || Ok(node.get_as_admin(&path).await?["url"].as_str().unwrap().ends_with("/moved.mp4"));
    node.until("the episode has its new URL", moved).await.unwrap();
    list_again(&node, &id).await;
    assert_eq!(request_status(&node, &id).await["videos"], videos);
    let after = node.get_as_admin(&path).await.unwrap();
    assert_eq!((&after["manifest"], &after["gone_at"]), (&episode["manifest"], &Value::Null));
    assert!(!after.to_string().contains("SUBSCRIBER"), "{after}");
}
