//! Videos that a release made wrongly are repaired after the upgrade. `testdata/wrong_videos/make.sh` made its data folder.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use horahora_protocol::manifest::{Manifest, MediaKind};
use horahora_testnet::{
    cluster::{Node, fixture, tools},
    stored::{files_in, until_idle},
};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    altered_tools::AlteredTools,
    client::Browser,
    groups::home_node,
    home_nodes::{join, start},
    html::ReadHtml,
    repository::root,
    storage::{blob_path, until_copied},
};

const OUT_OF_SYNC: [&str; 3] = ["edited", "recording", "split"];
const RIGHT: [&str; 2] = ["encoded", "ordinary"];
const FALSELY_DAMAGED: &str = "subtitled";
const MAX_APART_S: f64 = 0.05;
/// Holds back all renditions, so that a friend can copy the manifests of the release first.
const PAUSING: &str = r#"case "$*" in *empty_moov*) while [ -e "$dir/paused" ]; do sleep 0.1; done ;; esac
exec "$real" "$@"
"#;

#[tokio::test]
async fn only_wrong_videos_get_a_revision_and_a_mirror_follows() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let archive = root().join("testnet/testdata/wrong_videos/node.tar.gz");
    let mut tar = Command::new("tar");
    assert!(
        tar.args(["--no-same-owner", "-xzf"])
            .arg(archive)
            .arg("-C")
            .arg(dir.path())
            .status()
            .await
            .unwrap()
            .success()
    );
    let pausing = AlteredTools::with(PAUSING).await;
    fs::write(Path::new(pausing.options()[1]).join("paused"), "").unwrap();
    assert!(sound_delay(&[&merged_file(dir.path())]).await < -1.0, "the release has merged it wrongly");

    // The encrypted log of decisions would count among the bytes that the friend receives.
    let options = [&pausing.options()[..], &["--encrypted-copies", "false"]].concat();
    let mut owner = start(&fixture, dir.path(), &options).await;
    let is_checked = async || {
        let storage = owner.get_as_admin("/api/v1/storage").await?;
        Ok(storage["unchecked"] == 0 && storage["repairing"].as_u64() >= Some(3))
    };
    owner.until("all videos are checked", is_checked).await.unwrap();
    let (released, admin) = (videos(&owner).await, Browser::admin(&owner).await);
    for title in OUT_OF_SYNC {
        let video = &released[title];
        assert!(stream_delay(&owner, video).await.abs() > 0.5, "{title}");
        let page = admin.get(&format!("/watch/{}", video["id"].as_str().unwrap())).await.html().await;
        assert!(page.contains("repairs the video from its original file"), "{page}");
    }
    assert!(admin.get("/settings?section=storage").await.html().await.contains("Repairing videos"));
    let link = owner.post("/api/v1/share-links", &json!({ "video": released["split"]["id"] })).await.unwrap();
    let link: Value = link.error_for_status().unwrap().json().await.unwrap();

    let friend = home_node(&fixture, "barn").await;
    join(&friend, &owner).await;
    for title in OUT_OF_SYNC.into_iter().chain(RIGHT) {
        let is_copied = async || Ok(friend.get_as_admin(&path(&released[title])).await?["held"] == "whole");
        friend.until("the friend has the revision of the release", is_copied).await.unwrap();
    }
    let original_bytes = manifest(&owner, &released["ordinary"]).original[0].bytes;
    let received = received_bytes(&friend).await;
    assert!(
        received < 2 * original_bytes,
        "the friend must cut the large video itself, but received {received}"
    );

    pausing.resume();
    until_idle(&owner).await.unwrap();
    let repaired = videos(&owner).await;
    for (title, video) in &repaired {
        until_copied(&owner, &friend, &path(video)).await;
        let (before, after) = (manifest(&owner, &released[title]), manifest(&owner, video));
        assert_eq!((after.capture, &after.original), (before.capture, &before.original), "{title}");
        assert!(video["reason"].is_null() && video["state"] == "done", "{video}");
        assert!(after.storyboard.is_some(), "{title}");
        for rendition in &after.renditions {
            assert_eq!(rendition.missing_ms, 0, "{title}");
            assert_eq!(rendition.loudness.is_some(), rendition.kind == MediaKind::Audio, "{title}");
        }
        for node in [&owner, &friend] {
            let delay = stream_delay(node, video).await;
            assert!(delay.abs() < MAX_APART_S, "{title}: {delay} s");
        }
    }
    for title in RIGHT {
        assert_eq!(repaired[title]["manifest"], released[title]["manifest"], "{title}");
    }
    let segments =
        |video| Vec::from_iter(manifest(&owner, video).renditions.into_iter().map(|one| one.segments));
    assert_eq!(segments(&repaired[FALSELY_DAMAGED]), segments(&released[FALSELY_DAMAGED]));
    assert_eq!(segments(&repaired["split"])[0], segments(&released["split"])[0], "its video was right");
    assert!(stream_delay(&owner, &released["split"]).await < -1.0, "the earlier revision keeps its bytes");
    for node in [&owner, &friend] {
        let delay = sound_delay(&[&merged_file(node.data())]).await;
        assert!(delay.abs() < MAX_APART_S, "the ordinary file: {delay} s");
        assert_eq!(node.cli_json(&["doctor", "--verify"]).await.unwrap()["problems"], json!([]));
    }
    let (_, token) = link["url"].as_str().unwrap().split_once("/shared/").unwrap();
    let page = Browser::visitor(&owner).get(&format!("/shared/{token}")).await.html().await;
    assert!(page.contains(repaired["split"]["manifest"].as_str().unwrap()), "{page}");

    owner.stop().await.unwrap();
    owner.restart().await.unwrap();
    let storage = owner.get_as_admin("/api/v1/storage").await.unwrap();
    assert_eq!((&storage["unchecked"], &storage["repairing"]), (&json!(0), &json!(0)), "{storage}");
}

/// The videos of a node by their titles.
async fn videos(node: &Node) -> BTreeMap<String, Value> {
    let all = node.get_as_admin("/api/v1/videos").await.unwrap();
    let titled = |video: &Value| (video["title"].as_str().unwrap().to_owned(), video.clone());
    all["items"].as_array().unwrap().iter().map(titled).collect()
}

fn path(video: &Value) -> String {
    format!("/api/v1/videos/{}", video["id"].as_str().unwrap())
}

fn manifest(node: &Node, video: &Value) -> Manifest {
    let cid = video["manifest"].as_str().unwrap().parse().unwrap();
    Manifest::decode(&fs::read(blob_path(node, &cid)).unwrap()).unwrap()
}

fn merged_file(data: &Path) -> PathBuf {
    let is_merged = |file: &PathBuf| {
        file.file_name().unwrap().to_string_lossy().starts_with("split") && file.extension().unwrap() == "mp4"
    };
    files_in(&data.join("blobs/videos")).into_iter().find(is_merged).unwrap()
}

async fn received_bytes(node: &Node) -> u64 {
    let response = node.http_request(Method::GET, "/metrics").bearer_auth(node.token()).send().await.unwrap();
    let metrics = response.text().await.unwrap();
    metrics
        .lines()
        .find_map(|line| line.strip_prefix("horahora_received_bytes_total "))
        .unwrap()
        .parse()
        .unwrap()
}

/// Seconds by which the beep of a video's renditions comes after the flash.
async fn stream_delay(node: &Node, video: &Value) -> f64 {
    let (dir, admin) = (tempfile::tempdir().unwrap(), Browser::admin(node).await);
    let mut files = Vec::new();
    for rendition in manifest(node, video).renditions {
        let mut bytes = Vec::new();
        for blob in rendition.blobs() {
            bytes.extend(
                admin
                    .get(&format!("/blobs/{}", blob.cid))
                    .await
                    .error_for_status()
                    .unwrap()
                    .bytes()
                    .await
                    .unwrap(),
            );
        }
        files.push(dir.path().join(&rendition.id));
        fs::write(dir.path().join(&rendition.id), bytes).unwrap();
    }
    sound_delay(&[&files[0], &files[1]]).await
}

/// The same for one file, or for a video and an audio file.
async fn sound_delay(files: &[&Path]) -> f64 {
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    ffmpeg.args(["-nostdin", "-copyts"]);
    for file in files {
        ffmpeg.arg("-i").arg(file);
    }
    ffmpeg.args(["-vf", "blackdetect=d=0.1", "-af", "silencedetect=d=0.1", "-f", "null", "-"]);
    let log = String::from_utf8_lossy(&ffmpeg.output().await.unwrap().stderr).into_owned();
    let first = |name: &str| -> f64 {
        let after = log.split_once(name).unwrap_or_else(|| panic!("{log}")).1;
        after.split_whitespace().next().unwrap().parse().unwrap()
    };
    // Browsers show the first frame at 0. ffmpeg delays it by the frames that a decoder holds back.
    first("silence_end:") - (first("black_end:") - first("black_start:"))
}
