//! The same file always results in the same bytes: on a busy and on an idle computer, and after an interruption.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_media::recipe::SOURCE;
use horahora_protocol::manifest::{Manifest, MediaKind, Rendition};
use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::cluster::{Node, PUBLISH_ALL, tools};
use serde_json::json;
use tokio::process::Command;

use crate::support::altered_tools::AlteredTools;

/// Two files: the video of one is copied, the other one is re-encoded completely.
async fn folder(dir: &Path) {
    let ffmpeg = tools().await.unwrap().ffmpeg;
    for (name, codec) in [("copied.mp4", "libx264"), ("encoded.mkv", "mpeg4")] {
        let args = [
            "-nostdin",
            "-v",
            "error",
            "-f",
            "lavfi",
            "-i",
            "testsrc2=s=360x360:r=5:d=12",
            "-f",
            "lavfi",
            "-i",
            "sine=d=12",
        ];
        let how = [
            "-c:v",
            codec,
            "-g",
            "20",
            "-pix_fmt",
            "yuv420p",
            "-b:v",
            "2M",
            "-c:a",
            "aac",
            "-fflags",
            "+bitexact",
        ];
        let done = Command::new(&ffmpeg).args(args).args(how).arg(dir.join(name)).output().await.unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }
}

/// The renditions of all videos, by their names.
async fn made(node: &Node, count: usize) -> Vec<(String, Rendition)> {
    let all = async || {
        let videos = node.get_as_admin("/api/v1/videos").await?;
        let items = videos["items"].as_array().unwrap();
        Ok(items.len() == count && items.iter().all(|video| video["state"] == "done"))
    };
    node.until("all videos are archived", all).await.unwrap();
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    let mut made = Vec::new();
    for video in videos["items"].as_array().unwrap() {
        let cid = video["manifest"].as_str().unwrap();
        let block = node.bytes(&format!("/blobs/{cid}")).await.unwrap();
        for rendition in Manifest::decode(&block).unwrap().renditions {
            made.push((format!("{} {}", video["url"].as_str().unwrap(), rendition.id), rendition));
        }
    }
    made.sort_by(|a, b| a.0.cmp(&b.0));
    made
}

/// Keeps all cores busy until it is dropped.
struct Busy(Arc<AtomicBool>);

impl Busy {
    fn new() -> Self {
        let goes_on = Arc::new(AtomicBool::new(true));
        for _ in 0..std::thread::available_parallelism().unwrap().get() {
            let goes_on = Arc::clone(&goes_on);
            std::thread::spawn(move || {
                while goes_on.load(Ordering::Relaxed) {
                    std::hint::spin_loop()
                }
            });
        }
        Self(goes_on)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

#[tokio::test]
#[ignore = "keeps all cores busy; `testnet/test.sh --long` runs it"]
async fn the_same_file_gives_the_same_bytes_on_a_busy_machine_and_after_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    folder(dir.path()).await;
    let path = dir.path().to_str().unwrap();
    let quiet = Node::start(&[PUBLISH_ALL, IN_ADVANCE]).await.unwrap();
    quiet.cli(&["import", path]).await.unwrap();
    let first = made(&quiet, 2).await;

    let pausing = AlteredTools::pausing_after(70_000).await;
    let mut busy = Node::start(&[&pausing.options()[..], &[PUBLISH_ALL, IN_ADVANCE]].concat()).await.unwrap();
    let load = Busy::new();
    let response = busy.post("/api/v1/imports", &json!({ "dir": path })).await.unwrap();
    assert_eq!(response.status(), 202);
    // The node is killed during an encoding, which then starts again from the beginning.
    let encodes = async || {
        let jobs = busy.get_as_admin("/api/v1/jobs").await?;
        let at_work = |job: &serde_json::Value| {
            job["doing"].as_str().is_some_and(|doing| doing.starts_with("transcodes"))
        };
        Ok(jobs["items"].as_array().unwrap().iter().any(at_work))
    };
    busy.until("the node is encoding", encodes).await.unwrap();
    busy.kill().await.unwrap();
    pausing.resume();
    busy.restart().await.unwrap();
    let again = made(&busy, 2).await;
    drop(load);
    let names = |made: &[(String, Rendition)]| made.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
    assert_eq!(names(&first), names(&again));
    assert!(
        first
            .iter()
            .any(|(name, made)| name.contains("copied") && made.recipe.args.contains(&"copy".to_owned()))
    );
    for ((name, one), (_, other)) in first.iter().zip(&again) {
        assert_eq!(one, other, "{name}");
    }
    // Each video was created with another recipe, which the manifest names.
    let pictures: Vec<_> = first.iter().filter(|(_, made)| made.kind == MediaKind::Video).collect();
    let recipes: BTreeSet<_> = pictures.iter().map(|(_, made)| format!("{:?}", made.recipe)).collect();
    assert_eq!(recipes.len(), pictures.len(), "{recipes:?}");
}

#[tokio::test]
async fn reencoding_replaces_only_renditions_with_another_recipe() {
    let dir = tempfile::tempdir().unwrap();
    folder(dir.path()).await;
    std::fs::remove_file(dir.path().join("encoded.mkv")).unwrap();
    let mut node = Node::start(&[PUBLISH_ALL, IN_ADVANCE]).await.unwrap();
    node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    let video = async |node: &Node| {
        let first = node.get_as_admin("/api/v1/videos").await.unwrap()["items"][0].clone();
        let id = first["id"].as_str().unwrap().replace(':', "%3A");
        node.get_as_admin(&format!("/api/v1/videos/{id}")).await.unwrap()
    };
    let quiet = async |node: &Node| {
        let none =
            async || Ok(node.get_as_admin("/api/v1/jobs").await?["items"].as_array().unwrap().is_empty());
        node.until("no job is left", none).await.unwrap();
    };
    let before = video(&node).await;
    let output = String::from_utf8(node.cli(&["media", "reencode"]).await.unwrap().stdout).unwrap();
    assert!(output.starts_with("Checking 1 video."), "{output}");
    quiet(&node).await;
    assert_eq!(video(&node).await["manifest"], before["manifest"], "equal recipes cause no encoding");

    node.stop().await.unwrap();
    node.set_options(&["--av1"]);
    node.restart().await.unwrap();
    let id = before["id"].as_str().unwrap();
    node.cli(&["media", "reencode", id]).await.unwrap();
    quiet(&node).await;
    let after = video(&node).await;
    let of = |video: &serde_json::Value| {
        let all = video["renditions"].as_array().unwrap().iter();
        all.map(|r| (r["id"].as_str().unwrap().to_owned(), r["bytes"].as_u64())).collect::<BTreeSet<_>>()
    };
    let new: Vec<_> = of(&after).difference(&of(&before)).map(|(id, _)| id.clone()).collect();
    assert_eq!(new, ["v240av1", "v360av1"], "{after}");
    assert!(of(&before).is_subset(&of(&after)), "existing renditions are unchanged");
    let codecs: Vec<_> =
        after["renditions"].as_array().unwrap().iter().filter(|r| r["id"] == "v360av1").collect();
    assert!(codecs[0]["codecs"].as_str().unwrap().starts_with("av01."), "{codecs:?}");
    assert!(node.play_through(&after).await.unwrap() > 0);
    let verified = node.post("/api/v1/verify", &json!({})).await.unwrap();
    let verified: serde_json::Value = verified.json().await.unwrap();
    assert_eq!(verified["problems"], json!([]), "{verified}");

    let other = node.post("/api/v1/videos/niconico%3Asm9/redo", &json!({})).await;
    assert_eq!(other.unwrap().status(), 404);
}

/// Running ffmpeg with the arguments of a recipe gives the same bytes, although the node uses faster ways.
#[tokio::test]
async fn copied_streams_equal_the_output_of_the_plain_ffmpeg_command() {
    let dir = tempfile::tempdir().unwrap();
    let ffmpeg = tools().await.unwrap().ffmpeg;
    let fragmented = "-movflags +frag_keyframe+empty_moov+default_base_moof";
    let files = [
        ("stereo.mp4", "-c:a aac -ac 2"),
        ("mono.m4a", "-vn -c:a aac -ac 1 -ar 22050"),
        ("surround.mp4", "-c:a aac -ac 6"),
        ("opus.mp4", "-c:a libopus"),
        ("flac.mp4", "-c:a flac -strict -2"),
        ("pieces.mp4", &format!("-c:a aac {fragmented}")),
        ("opus-pieces.mp4", &format!("-vn -c:a libopus {fragmented} -frag_duration 1000000")),
        ("late.mov", "-c:a aac -output_ts_offset 3"),
        ("broadcast.ts", "-c:a aac"),
    ];
    for (name, how) in &files {
        let input =
            "-nostdin -v error -f lavfi -i testsrc2=s=320x240:r=10:d=6 -f lavfi -i sine=d=6 -shortest";
        let picture = "-c:v libx264 -preset veryfast -g 20 -bf 2 -pix_fmt yuv420p";
        let args = input.split(' ').chain(picture.split(' ')).chain(how.split(' '));
        let done = Command::new(&ffmpeg).args(args).arg(dir.path().join(name)).output().await.unwrap();
        assert!(done.status.success(), "{name}: {}", String::from_utf8_lossy(&done.stderr));
    }
    let node = Node::start(&[PUBLISH_ALL, IN_ADVANCE]).await.unwrap();
    node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    let made = made(&node, files.len()).await;
    let mut copies = 0;
    for (name, made) in made.iter().filter(|(_, made)| made.recipe.args.contains(&"copy".to_owned())) {
        let (url, _) = name.split_once(' ').unwrap();
        let mut bytes = node.bytes(&format!("/blobs/{}", made.init.cid)).await.unwrap().to_vec();
        for segment in &made.segments {
            bytes.extend(node.bytes(&format!("/blobs/{}", segment.cid)).await.unwrap());
        }
        let file = url.strip_prefix("file:").unwrap();
        let args = made.recipe.args.as_slice();
        let source = args.iter().position(|arg| arg == SOURCE);
        let (before, after) = source.map_or((&[][..], args), |at| (&args[..at - 1], &args[at + 1..]));
        let bare = Command::new(&ffmpeg)
            .args(before)
            .args(["-nostdin", "-v", "error", "-fflags", "+bitexact+discardcorrupt", "-i"])
            .arg(dir.path().join(file))
            .args(after)
            .arg("pipe:1")
            .output()
            .await
            .unwrap();
        let (same, rest) = bare.stdout.split_at(bytes.len().min(bare.stdout.len()));
        assert!(bytes == same, "{name}: {} and {} bytes", bytes.len(), bare.stdout.len());
        // An index of the whole file, which players of segments do not need (ISO/IEC 14496-12, 8.8.9).
        assert!(rest.is_empty() || rest.get(4..8) == Some(b"mfra"), "{name}: {} bytes more", rest.len());
        copies += 1;
    }
    assert!(copies >= 12, "{copies} copies");
}
