//! A node exports its videos to a folder for other programs, and another node imports this folder without loss.

use std::{collections::BTreeSet, fs, path::Path};

use horahora_testnet::cluster::{Node, fixture, shared_dir};
use serde_json::{Value, json};

use crate::support::home_nodes::Clip;

const SM9: &str = "ボカロうさぎP/【初音ミク】月見うさぎ sm9【オリジナル】 [sm9]";
const SPLIT: &str = "うさぎP/月見うさぎの跳躍 fxsplit — Rabbit & ＜Moon＞ [fxsplit]";
const VIDEOS: [&str; 2] = ["/api/v1/videos/niconico%3Asm9", "/api/v1/videos/fixtube%3Afxsplit"];

/// Exports the videos with the node's tools. Returns the result for each video.
async fn export(node: &Node, folder: &Path) -> Value {
    let tools = shared_dir().unwrap().join("tools");
    let args = ["--tools-dir", tools.to_str().unwrap(), "export", "--folder", folder.to_str().unwrap()];
    let output = node.cli_json(&args).await.unwrap();
    assert_eq!(
        (&output["summary"]["failed"], &output["summary"]["notes"]),
        (&json!([]), &json!([])),
        "{output}"
    );
    json!([output["summary"]["written"], output["summary"]["unchanged"]])
}

/// The part of a file name after the name of its video.
fn endings(folder: &Path, video: &str) -> BTreeSet<String> {
    let (creator, name) = video.split_once('/').unwrap();
    let files = fs::read_dir(folder.join(creator)).unwrap().flatten();
    let names = files.map(|file| file.file_name().into_string().unwrap());
    names.filter_map(|file| Some(file.strip_prefix(name)?.to_owned())).collect()
}

/// All data that an import must restore: details, danmaku, and subtitles with their languages.
async fn content(node: &Node, video: &str) -> Value {
    let video = node.get_as_admin(video).await.unwrap();
    let media = format!("/media/{}", video["manifest"].as_str().unwrap());
    let mut subtitles = BTreeSet::new();
    for (number, lang) in video["subtitles"].as_array().unwrap().iter().enumerate() {
        let text = node.bytes(&format!("{media}/subtitles/{number}")).await.unwrap();
        subtitles.insert(format!("{lang}: {}", String::from_utf8_lossy(&text)));
    }
    let words = ["id", "title", "description", "creator", "published_at", "tags", "chapters"];
    let words: Vec<_> = words.iter().map(|key| &video[key]).collect();
    let pictures = video["renditions"].as_array().unwrap().iter().map(|one| one["height"].as_u64()).max();
    let danmaku = node.get_as_admin(&format!("{media}/danmaku.json")).await.unwrap();
    json!([words, pictures, danmaku, subtitles])
}

#[tokio::test]
async fn an_exported_folder_brings_the_same_videos_to_another_node() {
    let fixture = fixture().await.unwrap();
    let first = Node::at(&fixture).await.unwrap();
    let split = format!("{}/fixtube/watch/fxsplit", fixture.site());
    for url in ["https://www.nicovideo.jp/watch/sm9", &split] {
        first.archive(url).await.unwrap();
    }
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("videos");
    assert_eq!(export(&first, &folder).await, json!([2, 0]));
    let default = [".info.json", ".nfo", ".jpg", "-poster.jpg", ".mp4"];
    let with = |more: &[&str]| default.iter().chain(more).map(ToString::to_string).collect::<BTreeSet<_>>();
    assert_eq!(endings(&folder, SM9), with(&[".comments.json"]));
    assert_eq!(endings(&folder, SPLIT), with(&[".danmaku.xml", ".en.vtt", ".ja.vtt"]));
    let archived = fs::read_to_string(folder.join("archive.txt")).unwrap();
    assert_eq!(archived.lines().collect::<BTreeSet<_>>(), ["fixtube fxsplit", "niconico sm9"].into());

    // Only missing files are written again.
    assert_eq!(export(&first, &folder).await, json!([0, 2]));
    fs::remove_file(folder.join(format!("{SM9}.nfo"))).unwrap();
    assert_eq!(export(&first, &folder).await, json!([1, 1]));
    assert_eq!(endings(&folder, SM9), with(&[".comments.json"]));

    let second = Node::start(&[]).await.unwrap();
    let imported = second.cli(&["import", folder.to_str().unwrap(), "--public"]).await.unwrap();
    let output = String::from_utf8_lossy(&[imported.stdout, imported.stderr].concat()).into_owned();
    assert!(imported.status.success(), "{output}\n{}", second.log());
    for video in VIDEOS {
        assert_eq!(content(&second, video).await, content(&first, video).await);
        assert!(second.play_through(&second.get_as_admin(video).await.unwrap()).await.unwrap() > 0);
    }
}

#[tokio::test]
async fn export_never_overwrites_files_that_it_did_not_write() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    node.archive("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let own = folder.path().join(format!("{SM9}.nfo"));
    fs::create_dir_all(own.parent().unwrap()).unwrap();
    fs::write(&own, "my notes").unwrap();
    let exported = node.cli(&["export", "--folder", folder.path().to_str().unwrap()]).await.unwrap();
    let output = String::from_utf8_lossy(&exported.stdout).into_owned();
    assert!(!exported.status.success() && output.contains("niconico:sm9"), "{output}");
    assert!(output.contains("already exists but was not exported"), "{output}");
    assert_eq!(fs::read_to_string(own).unwrap(), "my notes");
    assert_eq!(endings(folder.path(), SM9).len(), 1, "no half of a video is left");
}

/// The files below a folder, without those in folders that media centres ignore.
fn shown_files(folder: &Path) -> Vec<String> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let below = |path: std::path::PathBuf| match path.is_dir() {
        true if path.join(".ignore").exists() => Vec::new(),
        true => shown_files(&path),
        false => vec![path.display().to_string()],
    };
    paths.flat_map(below).collect()
}

#[tokio::test]
async fn only_me_and_hidden_videos_are_exported_only_on_request() {
    let fixture = fixture().await.unwrap();
    let (node, folder) = (Node::at(&fixture).await.unwrap(), tempfile::tempdir().unwrap());
    let picnic = Clip::import(&node, &fixture, "picnic", &["--household"]).await;
    let quarrel = Clip::import(&node, &fixture, "quarrel", &["--household"]).await;
    Clip::import(&node, &fixture, "diary", &["--only-me"]).await;
    Clip::import(&node, &fixture, "garden", &["--household"]).await;
    let hide = json!({ "kind": "video", "id": quarrel.id, "action": "hide", "reason": "A test" });
    node.post("/api/v1/measures", &hide).await.unwrap().error_for_status().unwrap();
    let run = async |options: &[&str]| {
        let args = [&["export", "--folder", folder.path().to_str().unwrap()], options].concat();
        let summary = node.cli_json(&args).await.unwrap()["summary"].take();
        let files = shown_files(folder.path());
        let mut shown = vec!["picnic", "quarrel", "diary", "garden"];
        shown.retain(|name| files.iter().any(|file| file.contains(name)));
        json!([shown, summary["written"], summary["left_out"], summary["set_aside"]])
    };
    assert_eq!(run(&[]).await, json!([["picnic", "garden"], 2, 2, 0]));

    node.cli_json(&["audience", &picnic.id, "--only-me"]).await.unwrap();
    assert_eq!(run(&["--query", "garden"]).await, json!([["garden"], 0, 0, 1]));
    assert_eq!(run(&[]).await, json!([["garden"], 0, 3, 0]));

    // The files that were set aside return without a transfer, and name their new audience.
    assert_eq!(run(&["--include-hidden"]).await, json!([["picnic", "quarrel", "diary", "garden"], 2, 0, 0]));
    let files = shown_files(folder.path());
    let info = files.iter().find(|file| file.contains("picnic") && file.ends_with(".info.json")).unwrap();
    let info: Value = serde_json::from_slice(&fs::read(info).unwrap()).unwrap();
    assert_eq!(info["horahora_audience"], "only-me");
}
