//! Watching on a node that has no disk space.

use std::fs;

use horahora_testnet::{
    cluster::{self, Node},
    jellyfin_app::App,
    stored::until_idle,
};
use reqwest::{Method, StatusCode, Url};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::{Browser, PASSWORD},
    groups::{GROUP, form_group, request_in_group},
};

#[tokio::test]
async fn a_node_at_its_limits_plays_and_downloads_videos_of_others() {
    let (mut holder, videos) = holder().await;
    let mut viewers = Vec::new();
    for limit in [json!({ "total_gb": "1 kB" }), json!({ "keep_free_mb": "1000000000" })] {
        let viewer = Node::start(&[]).await.unwrap();
        set(&viewer, &limit).await;
        let app = join(&viewer, &holder, &videos).await;
        watch(&viewer, &app, &holder, &videos).await;
        viewers.push(viewer);
    }

    let path = media(&videos[1], "download");
    let download = viewers[1].bytes(&path).await.unwrap();
    set(&viewers[1], &json!({ "keep_free_mb": "1" })).await;
    let rest = range(&viewers[1], &path, 1000, download.len()).await;
    assert!(rest == download[1000..], "a download continues with the same file after space was freed");

    // Not even an init segment fits.
    let limited = Node::start(&["--mirror-gb", "0.5 kB"]).await.unwrap();
    join(&limited, &holder, &videos).await;
    assert!(limited.play_through(&videos[0]).await.unwrap() > 0);
    let used = &limited.cli_json(&["group", "budget", GROUP]).await.unwrap()["used"];
    assert!(*used == 0 && !limited.log().contains("deleted videos"), "watched data would displace copies");

    holder.kill().await.unwrap();
    watch_from_memory(&viewers[0], &videos[0]).await;
}

async fn set(node: &Node, settings: &Value) {
    node.post("/api/v1/settings", settings).await.unwrap().error_for_status().unwrap();
}

mod system {
    use std::io::Write as _;

    use horahora_testnet::{chaos::mounted::Mounted, ports::free_port};

    use super::{
        App, Method, Node, PASSWORD, StatusCode, fs, holder, items, join, json, watch, watch_from_memory,
    };

    #[tokio::test]
    async fn a_node_without_a_free_byte_plays_and_downloads_videos_of_others() {
        let (mut holder, videos) = holder().await;
        let disk = Mounted::new(&["-t", "tmpfs", "-o", "size=64M", "tmpfs"]).await.unwrap();
        let viewer = Node::start_in(&disk.path().join("node"), &["--keep-free-mb", "100"]).await.unwrap();
        let app = join(&viewer, &holder, &videos).await;
        let mut filler = fs::File::create(disk.path().join("filler")).unwrap();
        let (item, mut ticks) = (items(&viewer, &app).await[0]["Id"].clone(), 20_000_000_u64);
        let is_failed = async || {
            while filler.write_all(&[0; 4096]).is_ok() {}
            // The last page of the database's file still has space for some positions.
            let mut status = StatusCode::NO_CONTENT;
            for _ in 0..20 {
                ticks += 10_000;
                let report = app.request(&viewer, Method::POST, "/Sessions/Playing/Progress");
                status =
                    report.json(&json!({ "ItemId": item, "PositionTicks": ticks })).send().await?.status();
            }
            Ok(status == StatusCode::INSUFFICIENT_STORAGE)
        };
        viewer.until("the database cannot write", is_failed).await.unwrap();
        let login = App::log_in(&viewer, "viewer", PASSWORD).await.err().unwrap().to_string();
        assert!(login.contains("disk is full. Free"), "{login}");
        let group =
            viewer.post("/api/v1/groups", &json!({ "name": "Other", "private": true })).await.unwrap();
        assert_eq!(group.status(), StatusCode::INSUFFICIENT_STORAGE);
        watch(&viewer, &app, &holder, &videos).await;
        holder.kill().await.unwrap();
        watch_from_memory(&viewer, &videos[0]).await;
    }

    #[tokio::test]
    async fn the_database_writes_again_after_another_program_has_taken_every_free_byte() {
        let disk = Mounted::new(&["-t", "tmpfs", "-o", "size=400M", "tmpfs"]).await.unwrap();
        // The node restarts, and must be reachable at the same address.
        let http = format!("127.0.0.1:{}", free_port().unwrap());
        let options = ["--keep-free-mb", "100", "--http", &http];
        let node = Node::start_in(&disk.path().join("node"), &options).await.unwrap();
        let has_ballast = async || {
            let info = node.get_as_admin("/api/v1/node").await?;
            Ok(info["disk"]["free"].as_u64().is_some_and(|free| free < 300_000_000))
        };
        node.until("the node has set space aside", has_ballast).await.unwrap();
        let mut filler = fs::File::create(disk.path().join("filler")).unwrap();
        while filler.write_all(&[0; 4096]).is_ok() {}
        let mut number = 0;
        let mut create_group = async || {
            number += 1;
            let group = json!({ "name": format!("Group {number}"), "private": true });
            node.post("/api/v1/groups", &group).await.ok().map(|response| response.status())
        };
        let is_refused = async || Ok(create_group().await == Some(StatusCode::INSUFFICIENT_STORAGE));
        node.until("the database cannot write", is_refused).await.unwrap();
        let is_accepted = async || Ok(create_group().await.is_some_and(|status| status.is_success()));
        node.until("the database writes again", is_accepted).await.unwrap();
    }
}

/// A node with two videos. The first has subtitles, and the second has separate video and audio files.
async fn holder() -> (Node, Vec<Value>) {
    let fixture = cluster::fixture().await.unwrap();
    let holder = Node::at_with(&fixture, &["--encoders", "0"]).await.unwrap();
    form_group(std::slice::from_ref(&holder)).await;
    let mut videos = Vec::new();
    for name in ["fx1", "fxsplit"] {
        let request = request_in_group(&holder, &format!("{}/fixtube/watch/{name}", fixture.site())).await;
        holder.settled(&request, &["done"]).await.unwrap();
        until_idle(&holder).await.unwrap();
        videos.push(holder.get(&format!("/api/v1/videos/fixtube%3A{name}")).await.unwrap());
    }
    (holder, videos)
}

/// Joins the holder's group, and logs an app in.
async fn join(viewer: &Node, holder: &Node, videos: &[Value]) -> App {
    let ticket = holder.cli_json(&["invite", GROUP]).await.unwrap();
    viewer.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    Browser::invited(viewer, "viewer", "viewer").await;
    let app = App::log_in(viewer, "viewer", PASSWORD).await.unwrap();
    for video in videos {
        viewer.lists(video).await.unwrap();
    }
    let is_listed = async || Ok(items(viewer, &app).await.len() == videos.len());
    viewer.until("the app lists the videos", is_listed).await.unwrap();
    app
}

async fn items(node: &Node, app: &App) -> Vec<Value> {
    let listed = app.get(node, "/Items?Recursive=true&IncludeItemTypes=Movie").await.unwrap();
    listed["Items"].as_array().unwrap().clone()
}

fn media(video: &Value, file: &str) -> String {
    format!("/media/{}/{file}", video["manifest"].as_str().unwrap())
}

async fn watch(viewer: &Node, app: &App, holder: &Node, videos: &[Value]) {
    for video in videos {
        assert_eq!(viewer.play_through(video).await.unwrap(), holder.play_through(video).await.unwrap());
    }
    let page = viewer.bytes("/watch/fixtube%3Afx1").await.unwrap();
    assert!(String::from_utf8_lossy(&page).contains(&media(&videos[0], "manifest.mpd")));
    for file in ["poster.jpg", "subtitles/0", "original/0"] {
        let path = media(&videos[0], file);
        assert!(viewer.bytes(&path).await.unwrap() == holder.bytes(&path).await.unwrap(), "{file}");
    }
    assert!(!viewer.bytes(&media(&videos[0], "poster/320.avif")).await.unwrap().is_empty());
    let original = holder.bytes(&media(&videos[0], "original/0")).await.unwrap();
    assert!(viewer.bytes(&media(&videos[0], "download")).await.unwrap() == original);

    let path = media(&videos[1], "download");
    let merged = viewer.bytes(&path).await.unwrap();
    assert_eq!(packets(&merged).await, packets(&holder.bytes(&path).await.unwrap()).await);
    // The range begins within the ID of a track.
    let start = merged.windows(4).rposition(|kind| kind == b"tfhd").unwrap() + 10;
    assert!(range(viewer, &path, start, merged.len()).await == merged[start..]);

    for item in items(viewer, app).await {
        let id = item["Id"].as_str().unwrap();
        let info = app.get(viewer, &format!("/Items/{id}/PlaybackInfo")).await.unwrap();
        assert_eq!(info["MediaSources"].as_array().unwrap().len(), 1, "{info}");
        let file = app.request(viewer, Method::GET, &format!("/Items/{id}/Download")).send().await.unwrap();
        let file = file.error_for_status().unwrap().bytes().await.unwrap();
        assert!(file == original || file == merged, "{item}");
    }
    for video in videos {
        let path = format!("/blobs/{}", video["manifest"].as_str().unwrap());
        let stored = viewer.http_request(Method::GET, &path).send().await.unwrap();
        assert_eq!(stored.status(), StatusCode::NOT_FOUND, "not even the manifest is stored");
    }
}

/// Without the holder, ranges must come from memory, and the node must encode itself.
async fn watch_from_memory(viewer: &Node, video: &Value) {
    let path = media(video, "original/0");
    let original = viewer.bytes(&path).await.unwrap();
    for start in (0..original.len() - 100).step_by(original.len() / 20) {
        assert!(range(viewer, &path, start, start + 100).await == original[start..start + 100]);
    }
    let text = async |url: &Url| get(viewer, url).await.text().await.unwrap();
    let main = Url::parse(&viewer.url(&media(video, "playlist.m3u8?transcode=h264"))).unwrap();
    let listed = text(&main).await;
    let picture = listed.lines().find(|line| !line.is_empty() && !line.starts_with('#')).unwrap();
    let sound = listed.split("URI=\"").nth(1).unwrap().split('"').next().unwrap();
    for name in [picture, sound] {
        assert!(name.contains("ondemand"), "{listed}");
        let playlist = main.join(name).unwrap();
        let segments = text(&playlist).await;
        let first = segments.lines().find(|line| !line.is_empty() && !line.starts_with('#')).unwrap();
        assert_eq!(&get(viewer, &playlist.join(first).unwrap()).await.bytes().await.unwrap()[4..8], b"moof");
    }
}

async fn get(node: &Node, url: &Url) -> reqwest::Response {
    let path = format!("{}?{}", url.path(), url.query().unwrap_or_default());
    node.http_request(Method::GET, &path).send().await.unwrap().error_for_status().unwrap()
}

async fn range(node: &Node, path: &str, start: usize, end: usize) -> Vec<u8> {
    let request = node.http_request(Method::GET, path).header("range", format!("bytes={start}-{}", end - 1));
    let response = request.send().await.unwrap();
    assert_eq!(response.status(), StatusCode::PARTIAL_CONTENT);
    response.bytes().await.unwrap().to_vec()
}

/// The codecs and the numbers of packets of a file's first video and audio stream.
async fn packets(bytes: &[u8]) -> Vec<String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, bytes).unwrap();
    let mut ffprobe = Command::new(cluster::tools().await.unwrap().ffprobe);
    ffprobe
        .args("-v error -count_packets -show_entries stream=codec_name,nb_read_packets -of csv".split(' '));
    let output = ffprobe.arg(file.path()).output().await.unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).lines().take(2).map(str::to_owned).collect()
}
