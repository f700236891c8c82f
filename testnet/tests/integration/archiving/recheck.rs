//! Later checks of archived videos on the original site find new comments, changed details and better versions.

use horahora_testnet::cluster::{Node, fixture};
use horahora_testnet::stored::files_in;
use serde_json::json;

use crate::support::{
    html::Html,
    imports::{import_folder, write_audio_folder},
    sites::node_with_niconico_settings,
};

#[tokio::test]
async fn recheck_keeps_old_and_new_metadata_and_reports_a_deleted_video() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let made = node.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let path = "/api/v1/videos/niconico%3Asm9";
    let before = node.get_as_admin(path).await.unwrap();
    assert_eq!((before["looks"].as_array().unwrap().len(), made.len()), (0, 1));
    let ask = async || {
        let response = node.post(&format!("{path}/look"), &json!({})).await.unwrap();
        assert_eq!(response.status(), 202);
    };
    let look = async || {
        ask().await;
        let over = async || {
            let jobs = node.get_as_admin("/api/v1/jobs").await?;
            let mut open = jobs["items"].as_array().into_iter().flatten();
            let job = open.find(|job| job["id"] == "look/niconico:sm9");
            // On a busy computer, the site may answer too late. The node then tries again after minutes, or when a user
            // requests it.
            if job.is_some_and(|job| job["state"] == "waiting") {
                ask().await;
            }
            Ok(job.is_none())
        };
        node.until("no recheck is running", over).await.unwrap();
    };
    // Nothing has changed on the site, so there is no new revision.
    look().await;
    assert_eq!(node.get_as_admin(path).await.unwrap()["manifest"], before["manifest"]);
    fixture.remake("sm9");
    look().await;
    let is_announced = async || Ok(node.get_as_admin(path).await?["title"].as_str().unwrap().ends_with('改'));
    node.until("the title has changed", is_announced).await.unwrap();
    let after = node.get_as_admin(path).await.unwrap();
    assert_eq!(after["looks"].as_array().unwrap().len(), 1, "{after}");
    assert_eq!(after["captures"][0]["revisions"].as_array().unwrap().last(), Some(&after["manifest"]));
    assert_eq!(after["captures"].as_array().unwrap().len(), 1);
    // The video stays the same, and the page shows the new details.
    assert_eq!(after["renditions"], before["renditions"]);
    let info = node
        .get_as_admin(&format!("/media/{}/info.json", after["manifest"].as_str().unwrap()))
        .await
        .unwrap();
    assert_eq!(info["title"], after["title"]);
    assert_eq!(fixture.served("sm9"), 1, "no media was fetched again");
    fixture.set_error("sm9", Some("removed"));
    look().await;
    let gone = async || Ok(node.get_as_admin(path).await?["gone_at"].is_u64());
    node.until("the video is marked as deleted on its site", gone).await.unwrap();
    let home = async || Ok(Html::new(node.bytes("/").await?).contains("Saved from deletion"));
    node.until("the home page shows it as saved from deletion", home).await.unwrap();
    assert_eq!(node.get_as_admin(path).await.unwrap()["state"], "done");
    fixture.set_error("sm9", None);
    look().await;
    node.until("it is there again", async || Ok(node.get_as_admin(path).await?["gone_at"].is_null()))
        .await
        .unwrap();
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    let verified = node.post("/api/v1/verify", &json!({})).await.unwrap();
    let verified: serde_json::Value = verified.json().await.unwrap();
    assert_eq!(verified["problems"], json!([]), "{verified}");
    let jobs = node.data().join("jobs");
    node.until("no folder is left", async || Ok(std::fs::read_dir(&jobs)?.next().is_none())).await.unwrap();
}

#[tokio::test]
async fn video_without_any_copy_is_downloaded_again() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let url = format!("{}/fixtube/watch/fxm8", fixture.site());
    node.archive(&url).await.unwrap();
    node.stop().await.unwrap();
    let mut lost = 0;
    for file in files_in(&node.data().join("blobs"))
        .iter()
        .filter(|file| file.metadata().is_ok_and(|found| found.len() > 50_000))
    {
        std::fs::remove_file(file).unwrap();
        lost += 1;
    }
    assert!(lost > 0);
    node.restart().await.unwrap();
    let round = node.cli(&["--json", "doctor", "--repair"]).await.unwrap();
    assert!(!round.status.success(), "nobody has it");
    node.archive(&url).await.unwrap();
    assert_eq!(fixture.served("fxm8"), 2);
    let again = async || Ok(node.get_as_admin("/api/v1/videos/fixtube%3Afxm8").await?["held"] == "whole");
    node.until("the video is stored completely again", again).await.unwrap();
    assert!(
        node.play_through(&node.get_as_admin("/api/v1/videos/fixtube%3Afxm8").await.unwrap()).await.unwrap()
            > 0
    );
    // After the copy was deleted on this node, a new request downloads the video again.
    let response =
        node.http_request(reqwest::Method::DELETE, "/api/v1/videos/fixtube%3Afxm8").bearer_auth(node.token());
    let response = response.json(&json!({ "reason": "a try", "last": true })).send().await.unwrap();
    assert!(response.status().is_success(), "{}", response.text().await.unwrap());
    node.archive(&url).await.unwrap();
    assert_eq!(fixture.served("fxm8"), 3);
}

#[tokio::test]
async fn deleted_video_is_restored_by_an_import() {
    let (node, dir) = (Node::start(&[]).await.unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    let path = "/api/v1/videos/niconico%3Asm1";
    import_folder(&node, dir.path(), None).await;
    let idle =
        async || Ok(node.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty));
    node.until("the video has no open jobs", idle).await.unwrap();
    // The video can be deleted even if the list of its parts is damaged on the disk.
    let manifest = node.get_as_admin(path).await.unwrap()["manifest"].as_str().unwrap().to_owned();
    let folders = std::fs::read_dir(node.data().join("blobs")).unwrap().flatten();
    let file = folders.map(|folder| folder.path().join(&manifest)).find(|file| file.is_file()).unwrap();
    std::fs::write(file, "").unwrap();
    let response = node.http_request(reqwest::Method::DELETE, path).bearer_auth(node.token());
    let response = response.json(&json!({ "reason": "a try", "last": true })).send().await.unwrap();
    assert!(response.status().is_success(), "{}", response.text().await.unwrap());
    assert_ne!(node.get_as_admin(path).await.unwrap()["held"], "whole");
    // Another folder with the same video, like that of another program.
    let other = tempfile::tempdir().unwrap();
    write_audio_folder(other.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    import_folder(&node, other.path(), None).await;
    let video = node.get_as_admin(path).await.unwrap();
    assert_eq!(video["held"], "whole", "{video}");
    assert!(node.play_through(&video).await.unwrap() > 0);
}

#[tokio::test]
async fn better_quality_is_archived_as_a_second_capture() {
    let fixture = fixture().await.unwrap();
    let (mut node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let url = format!("{}/fixtube/watch/fxm7", fixture.site());
    node.archive(&url).await.unwrap();
    let path = "/api/v1/videos/fixtube%3Afxm7";
    let before = node.get_as_admin(path).await.unwrap();
    fixture.remake("fxm7");
    let response = node.post(&format!("{path}/look"), &json!({})).await.unwrap();
    assert_eq!(response.status(), 202);
    let better = async || {
        let now = node.get_as_admin(path).await?;
        let tallest = now["renditions"].as_array().unwrap().iter().filter_map(|r| r["height"].as_u64()).max();
        Ok(tallest == Some(360) && now["state"] == "done")
    };
    node.until("the better capture is shown", better).await.unwrap();
    let after = node.get_as_admin(path).await.unwrap();
    assert_eq!(after["captures"].as_array().unwrap().len(), 2, "{after}");
    assert_eq!(after["captures"][1]["id"], before["captures"][0]["id"]);
    assert_eq!((&after["state"], fixture.served("fxm7")), (&json!("done"), 2));
    // The first capture is unchanged.
    let first = format!("/media/{}/manifest.mpd", before["manifest"].as_str().unwrap());
    assert!(!node.bytes(&first).await.unwrap().is_empty());
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    let verified = node.post("/api/v1/verify", &json!({})).await.unwrap();
    let verified: serde_json::Value = verified.json().await.unwrap();
    assert_eq!(verified["problems"], json!([]), "{verified}");
}

#[tokio::test]
async fn metadata_only_capture_gets_its_media_on_a_later_request() {
    let fixture = fixture().await.unwrap();
    let (node, _dir) =
        node_with_niconico_settings(&fixture, &fixture.proxy(), "requests_per_minute = 0").await;
    let url = "https://www.nicovideo.jp/watch/sm21";
    let body = json!({ "url": url, "options": { "media": false } });
    let response: serde_json::Value =
        node.post("/api/v1/requests", &body).await.unwrap().json().await.unwrap();
    let id = response["id"].as_str().unwrap();
    node.settled(id, &["done"]).await.unwrap();
    let path = "/api/v1/videos/niconico%3Asm21";
    let video = node.get_as_admin(path).await.unwrap();
    assert_eq!((&video["renditions"], &video["danmaku"]), (&json!([]), &json!(["comments"])), "{video}");
    assert_eq!((fixture.served("sm21"), video["poster"].is_string()), (0, true));
    let page = Html::new(node.bytes("/watch/niconico%3Asm21").await.unwrap());
    assert!(page.contains("Only details and comments were archived") && !page.contains("<video"), "{page}");
    // This request also includes the video itself.
    node.post(&format!("/api/v1/requests/{id}"), &json!({ "options": { "media": true } })).await.unwrap();
    node.post(&format!("{path}/look"), &json!({})).await.unwrap();
    let whole = async || Ok(!node.get_as_admin(path).await?["renditions"].as_array().unwrap().is_empty());
    node.until("the video has its media", whole).await.unwrap();
    let video = node.get_as_admin(path).await.unwrap();
    assert!(node.play_through(&video).await.unwrap() > 0);
    assert_eq!(fixture.served("sm21"), 1);
}
