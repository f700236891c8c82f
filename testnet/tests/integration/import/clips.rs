//! Clips that carry the id of a whole video: both get a page, in whichever order they are imported.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, PUBLISH_ALL, tools};
use serde_json::{Value, json};
use tokio::process::Command;

/// Writes a film of this size and length.
async fn film(file: &Path, size: &str, seconds: u32) {
    let made = Command::new(tools().await.unwrap().ffmpeg)
        .args(["-v", "error", "-f", "lavfi", "-i", &format!("testsrc=s={size}:r=5:d={seconds}")])
        .args(["-pix_fmt", "yuv420p", "-preset", "ultrafast"])
        .arg(file)
        .status();
    assert!(made.await.unwrap().success());
}

/// Imports a folder. Returns the site, title and seconds of all videos in the archive.
async fn import(node: &Node, dir: &Path) -> Vec<(String, String, u64)> {
    let done = node.cli(&["import", dir.to_str().unwrap()]).await.unwrap();
    assert!(done.status.success(), "{done:?}\n{}", node.log());
    let mut all = Vec::new();
    for video in node.get_as_admin("/api/v1/videos").await.unwrap()["items"].as_array().unwrap() {
        let id = video["id"].as_str().unwrap();
        let video: Value =
            node.get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A"))).await.unwrap();
        assert!(node.play_through(&video).await.unwrap() > 0, "{video}");
        let (site, title) = (id.split(':').next().unwrap(), video["title"].as_str().unwrap());
        all.push((site.to_owned(), title.to_owned(), video["duration_s"].as_f64().unwrap().round() as u64));
    }
    all.sort();
    all
}

fn video(site: &str, title: &str, seconds: u64) -> (String, String, u64) {
    (site.to_owned(), title.to_owned(), seconds)
}

#[tokio::test]
async fn a_clip_gets_its_own_page_when_the_whole_video_arrives_later() {
    let (clip, whole) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let node = Node::start(&[PUBLISH_ALL]).await.unwrap();
    film(&clip.path().join("Live 2019 - 001 Intro [sm9].mp4"), "320x180", 7).await;
    let subtitles = "1\n00:00:01,000 --> 00:00:02,000\nOnly in the clip\n";
    fs::write(clip.path().join("Live 2019 - 001 Intro [sm9].en.srt"), subtitles).unwrap();
    film(&whole.path().join("Live 2019 [sm9].mp4"), "160x90", 12).await;
    assert_eq!(import(&node, clip.path()).await, [video("niconico", "Live 2019 - 001 Intro", 7)]);
    let both = [video("niconico", "Live 2019", 12), video("upload", "Live 2019 - 001 Intro", 7)];
    for folder in [&whole, &clip, &whole] {
        assert_eq!(import(&node, folder.path()).await, both);
    }
    let video = node.get_as_admin("/api/v1/videos/niconico%3Asm9").await.unwrap();
    assert_eq!(
        (&video["subtitles"], video["captures"].as_array().unwrap().len()),
        (&json!([]), 1),
        "{video}"
    );

    let (folder, second) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    node.cli_json(&["export", "--folder", folder.path().to_str().unwrap()]).await.unwrap();
    assert_eq!(import(&second, folder.path()).await, both);
}

#[tokio::test]
async fn a_section_does_not_count_as_the_whole_video() {
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[PUBLISH_ALL]).await.unwrap());
    for (id, whole) in [("sm9", 600), ("sm10", 3)] {
        film(&dir.path().join(format!("{id}.mp4")), if whole == 3 { "160x90" } else { "96x54" }, 3).await;
        let info = json!({
            "id": id, "extractor_key": "Niconico", "title": id, "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"),
            "duration": whole, "section_start": 60, "section_end": 63,
        });
        fs::write(dir.path().join(format!("{id}.info.json")), info.to_string()).unwrap();
    }
    assert_eq!(import(&node, dir.path()).await, [video("niconico", "sm10", 3), video("upload", "sm9", 3)]);
}
