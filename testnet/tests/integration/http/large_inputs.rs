//! Large histories, subtitles and danmaku are handled within limits, or refused with the limit.

use std::{fs, io::Write as _, path::Path};

use flate2::{Compression, write::GzEncoder};
use futures::future::join_all;
use horahora_testnet::{
    cluster::{Node, fixture, samples, tools},
    histories::{FORM_TYPE, History, form},
    stored::until_idle,
};
use reqwest::{Method, header};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    process::Command,
};

use crate::support::{
    client::{Browser, PASSWORD, cookie},
    html::{Html, ReadHtml},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

/// Returns the status and the page or error.
async fn upload(browser: &Browser<'_>, file: &[u8]) -> (u16, Html) {
    let request = browser.request(Method::POST, "/library").header(header::CONTENT_TYPE, FORM_TYPE);
    let response = request.body(form(file)).send().await.unwrap();
    (response.status().as_u16(), response.html().await)
}

/// Sends the start of an upload of this length, and may close the sending side. Returns the response.
async fn upload_start(node: &Node, browser: &Browser<'_>, length: u64, closes: bool) -> String {
    let origin = node.url("");
    let host = origin.strip_prefix("http://").unwrap();
    let head = format!(
        "POST /library HTTP/1.1\r\nHost: {host}\r\nOrigin: {origin}\r\nCookie: {}\r\nContent-Type: {FORM_TYPE}\r\n\
        Content-Length: {length}\r\n\r\n",
        browser.cookie
    );
    let mut connection = TcpStream::connect(host).await.unwrap();
    connection.write_all(&[head.as_bytes(), &form(&[b' '; 100])[..120]].concat()).await.unwrap();
    if closes {
        connection.shutdown().await.unwrap();
    }
    let mut response = Vec::new();
    while !response.ends_with(b"}") && connection.read_buf(&mut response).await.unwrap() > 0 {}
    String::from_utf8(response).unwrap()
}

/// Packs a file with Python's module `zipfile` or `tarfile`.
async fn packed(dir: &Path, module: &str, name: &str, text: &str) -> Vec<u8> {
    fs::write(dir.join("watch-history.json"), text).unwrap();
    let mut python = Command::new(tools().await.unwrap().python);
    python.args(["-m", module, "-c", name, "watch-history.json"]).current_dir(dir);
    assert!(python.status().await.unwrap().success());
    fs::read(dir.join(name)).unwrap()
}

#[tokio::test]
async fn too_large_damaged_and_interrupted_files_each_have_their_message() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = Node::at(&fixture).await.unwrap();
    let ada = Browser::invited(&node, "ada", "viewer").await;
    let refused = upload_start(&node, &ada, 300 << 20, false).await;
    assert!(refused.starts_with("HTTP/1.1 413") && refused.contains("The limit is 256 MB."), "{refused}");
    let interrupted = upload_start(&node, &ada, 1 << 20, true).await;
    assert!(interrupted.contains("The upload was interrupted."), "{interrupted}");

    let history = History::Json.text(2_000);
    let zip = packed(dir.path(), "zipfile", "takeout.zip", &history).await;
    let mut huge = zip.clone();
    // The size of the unpacked file, in the list at the end of the archive.
    let size = zip.windows(4).position(|bytes| bytes == b"PK\x01\x02").unwrap() + 24;
    huge[size..size + 4].copy_from_slice(&(300_u32 << 20).to_le_bytes());
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(history.as_bytes()).unwrap();
    let gzip = gzip.finish().unwrap();
    for (file, status, on_page, in_terminal) in [
        (huge.as_slice(), 413, "when unpacked. The limit is 256 MB.", "when unpacked: the limit is 256 MB"),
        (&zip[..zip.len() / 2], 422, "The file is damaged", "the file is damaged"),
        (&gzip[..gzip.len() / 2], 422, "The file is damaged", "the file is damaged"),
        (b"SQLite format 3\0 and nothing else", 422, "The file is damaged", "the file is damaged"),
    ] {
        let (found, error) = upload(&ada, file).await;
        assert!(found == status && error.contains(on_page), "{found} {error}");
        let path = dir.path().join("file");
        fs::write(&path, file).unwrap();
        let output = node.cli(&["archive", "--from", path.to_str().unwrap()]).await.unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && error.contains(in_terminal), "{error}");
    }
    let (_, page) = upload(&ada, &history.as_bytes()[..1_000]).await;
    assert!(page.contains("watch history: 2.") && page.contains("A part of the file is damaged"), "{page}");
}

#[tokio::test]
async fn a_paused_history_stays_paused_on_another_node() {
    let fixture = fixture().await.unwrap();
    let (node, other) = tokio::try_join!(Node::at(&fixture), Node::at(&fixture)).unwrap();
    let ada = Browser::invited(&node, "ada", "viewer").await;
    ada.send(Method::POST, "/api/v1/account/history", &json!({ "paused": true })).await;
    let export: Value = ada.get("/api/v1/account/export").await.json().await.unwrap();
    let invitation: Value =
        other.post("/api/v1/invitations", &json!({})).await.unwrap().json().await.unwrap();
    let body = json!({ "name": "ada", "password": PASSWORD, "code": invitation["code"], "account": export });
    let moved = Browser::visitor(&other).send(Method::POST, "/api/v1/people", &body).await;
    let moved = Browser::with(&other, cookie(&moved));
    let history: Value = moved.get("/api/v1/account/history").await.json().await.unwrap();
    assert_eq!(history["paused"], true);
}

/// Imports a video with these files beside it. Returns the video when all its jobs are done, and the messages of the import.
async fn video_with(node: &Node, files: &[(&str, &str)]) -> (Value, String) {
    let dir = tempfile::tempdir().unwrap();
    fs::copy(samples().await.unwrap().join("mini.mp4"), dir.path().join("Film [sm1].mp4")).unwrap();
    for (extension, text) in files {
        fs::write(dir.path().join(format!("Film [sm1].{extension}")), text).unwrap();
    }
    let output = node.cli(&["import", dir.path().to_str().unwrap(), "--public"]).await.unwrap();
    node.until("the video is done", async || Ok(node.get_as_admin(VIDEO).await?["state"] == "done"))
        .await
        .unwrap();
    (node.get_as_admin(VIDEO).await.unwrap(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[tokio::test]
async fn large_subtitles_are_converted_once_or_named_as_too_large() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let cue = |number: usize| {
        format!("{number}\n00:00:00,500 --> 00:00:01,200\nLine {number}{}\n\n", " word".repeat(200))
    };
    let [large, huge] = [4_500, 33_000].map(|count| (1..=count).map(cue).collect::<String>());
    let (video, messages) = video_with(&node, &[("en.srt", &large), ("ja.srt", &huge)]).await;
    assert!(messages.contains("ja.srt (it is larger than the limit of 32 MB"), "{messages}");
    assert_eq!(
        (video["subtitles"].as_array().unwrap().len(), &video["subtitles_not_shown"]),
        (3, &json!([1])),
        "{video}"
    );
    let converted =
        node.bytes(&format!("/media/{}/subtitles/2", video["manifest"].as_str().unwrap())).await.unwrap();
    assert!(converted.starts_with(b"WEBVTT") && converted.len() > 4 << 20);
    let page = Html::new(node.bytes("/watch/niconico%3Asm1").await.unwrap());
    assert!(page.contains("too large for the player (limit: 32 MB)"), "{page}");

    node.post(&format!("{VIDEO}/redo"), &json!({})).await.unwrap().error_for_status().unwrap();
    until_idle(&node).await.unwrap();
    assert_eq!(node.get_as_admin(VIDEO).await.unwrap()["subtitles"], video["subtitles"]);
}

#[tokio::test]
async fn danmaku_are_limited_converted_once_and_deleted_with_their_video() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let comments: String =
        (0..60_000).map(|number| format!("<d p=\"{number},1,25,255\">{number}</d>")).collect();
    let (video, _) = video_with(&node, &[("danmaku.xml", &format!("<i>{comments}</i>"))]).await;
    let path = format!("/media/{}/danmaku.json", video["manifest"].as_str().unwrap());
    let folder = node.data().join("conversions");
    let stored = || -> Vec<_> {
        let files = fs::read_dir(&folder).unwrap().map(|file| file.unwrap());
        files.map(|file| (file.file_name(), file.metadata().unwrap().modified().unwrap())).collect()
    };
    let all = join_all((0..6).map(async |_| node.bytes(&path).await.unwrap())).await;
    let danmaku: Value = serde_json::from_slice(&all[0]).unwrap();
    let comments = danmaku["comments"].as_array().unwrap();
    assert_eq!((comments.len(), &danmaku["left_out"]), (50_000, &json!(10_000)));
    assert_eq!(comments.last().unwrap()["text"], "59999");
    let first = stored();
    assert!(first.len() == 1 && all.iter().all(|other| *other == all[0]));
    node.stop().await.unwrap();
    node.restart().await.unwrap();
    assert!(node.bytes(&path).await.unwrap() == all[0] && stored() == first);

    let measure = json!({ "kind": "video", "id": "niconico:sm1", "action": "take-down", "reason": "A test" });
    node.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    assert!(node.bytes(&path).await.is_err());
    node.until("the conversion is deleted", async || Ok(stored().is_empty())).await.unwrap();
}
