//! Each video is one ordinary file, which takes its space once and travels once.

use std::{fs, path::PathBuf};

use horahora_testnet::{
    cluster::{Node, fixture, samples, tools},
    s3::S3,
    stored::{corrupt, disk_usage, files_in, until_idle},
};
use tokio::process::Command;

use crate::support::{
    altered_tools::AlteredTools,
    home_nodes::{Clip, join, start},
};

fn library(node: &Node) -> Vec<PathBuf> {
    let dir = node.data().join("blobs/videos");
    files_in(&dir).iter().map(|path| path.strip_prefix(&dir).unwrap().to_owned()).collect()
}

fn video_file(node: &Node) -> PathBuf {
    let mut files = library(node);
    files.retain(|path| path.extension().is_some_and(|extension| extension == "mp4"));
    assert_eq!(files.len(), 1, "{files:?}");
    node.data().join("blobs/videos").join(&files[0])
}

#[tokio::test]
async fn separate_streams_become_one_file_on_the_owner_and_its_mirror() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let owner = Node::at(&fixture).await.unwrap();
    // The copy must need no ffmpeg, so it fails on arriving files.
    let failing = AlteredTools::changing("case \"$a\" in */.incomplete/*) exit 1 ;; esac").await;
    let mut friend = Node::at_with(&fixture, &failing.options()).await.unwrap();
    let args = "-v error -f lavfi -i testsrc2=s=320x180:d=6,noise=alls=60:allf=t -f lavfi -i anoisesrc=d=6 \
        -map 0 -preset ultrafast -g 50 -crf 15 sm1.f137.mp4 -map 1 sm1.f140.m4a";
    assert!(
        Command::new(tools().await.unwrap().ffmpeg)
            .current_dir(&dir)
            .args(args.split(' '))
            .status()
            .await
            .unwrap()
            .success()
    );
    let info = r#"{"id": "sm1", "extractor_key": "Niconico", "title": "../../a", "uploader": "..", "webpage_url": "https://www.nicovideo.jp/watch/sm1"}"#;
    fs::write(dir.path().join("sm1.info.json"), info).unwrap();
    fs::write(dir.path().join("sm1.en.vtt"), "WEBVTT\n\n00:01.000 --> 00:02.000\nHello\n").unwrap();
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    let clip = Clip::import_folder(&owner, dir.path(), "../../a", &[]).await;
    join(&friend, &owner).await;
    clip.until(&friend, "held", "whole").await;
    until_idle(&friend).await.unwrap();

    let allowed = clip.manifest.original.iter().map(|file| file.bytes).sum::<u64>() * 12 / 10;
    let sent = friend.get_as_admin("/api/v1/nodes").await.unwrap()["items"][0]["bytes_in"].as_u64().unwrap();
    assert!(clip.manifest.original.len() == 2 && sent < allowed, "{sent} of {allowed}");
    let names = ["-poster.jpg", ".en.vtt", ".info.json", ".jpg", ".mp4", ".nfo"]
        .map(|suffix| PathBuf::from(format!("niconico/Unknown creator/⧸..⧸a [sm1]{suffix}")));
    for node in [&owner, &friend] {
        assert_eq!(library(node), names);
        let counted = node.cli_json(&["storage"]).await.unwrap()["bytes"].as_u64().unwrap();
        assert!(
            counted.max(disk_usage(node).bytes) < allowed,
            "{counted} {:?} of {allowed}",
            disk_usage(node)
        );
        node.cli_json(&["doctor", "--verify"]).await.unwrap();
    }

    assert!(!friend.log().contains("could not use the maps"));
    assert!(fs::read(video_file(&friend)).unwrap() == fs::read(video_file(&owner)).unwrap());

    // No blob needs the first bytes, but players do.
    let (file, intact) = (video_file(&friend), fs::read(video_file(&friend)).unwrap());
    corrupt(&file, &[&[9; 8], &intact[8..]].concat()).unwrap();
    friend.cli_json(&["doctor", "--repair"]).await.unwrap();
    assert!(fs::read(&file).unwrap() == intact);

    clip.until(&owner, "safety", "safe").await;
    owner.cli_json(&["delete", &clip.id, "--reason", "a test", "--yes"]).await.unwrap();
    assert_eq!(fs::read_dir(owner.data().join("blobs/videos")).unwrap().count(), 0);
    friend.stop().await.unwrap();
    let new = Node::at(&fixture).await.unwrap();
    let again = Clip::import_folder(&new, &friend.data().join("blobs/videos"), "../../a", &[]).await;
    assert_eq!((again.id, again.manifest.renditions.len(), again.manifest.subtitles.len()), (clip.id, 2, 1));
}

#[tokio::test]
#[cfg_attr(not(feature = "bucket"), ignore = "needs the feature `bucket`")]
async fn a_bucket_that_is_added_later_gets_each_video_once() {
    let (fixture, dir, s3) =
        (fixture().await.unwrap(), tempfile::tempdir().unwrap(), S3::start().await.unwrap());
    let mut node = start(&fixture, &dir.path().join("node"), &[]).await;
    let clip = Clip::import_folder(&node, &samples().await.unwrap().join("good.mp4"), "good", &[]).await;
    node.stop().await.unwrap();
    node.set_options(&[
        "--proxy",
        &fixture.proxy(),
        "--bucket",
        &s3.bucket("once").unwrap(),
        "--cache-gb",
        "0",
    ]);
    node.restart().await.unwrap();
    let (chunk, segment) = (
        clip.manifest.original[0].chunks[0].cid.to_string(),
        clip.manifest.renditions[0].segments[0].cid.to_string(),
    );
    let is_once = async || {
        let objects = format!("{:?}", s3.objects("once"));
        Ok(objects.contains(".pack") && objects.contains(&chunk) && !objects.contains(&segment))
    };
    node.until("the bucket has the original, and a pack instead of the segments", is_once).await.unwrap();
    until_idle(&node).await.unwrap();
    assert!(library(&node).is_empty());
    node.cli_json(&["doctor", "--verify"]).await.unwrap();
}

#[tokio::test]
async fn a_conversion_starts_automatically_waits_for_space_and_survives_kills() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let (mut node, proxy) = (Node::at(&fixture).await.unwrap(), fixture.proxy());
    // Beside a neighbour, a node stores loose blobs as earlier releases did.
    let mark =
        node.data().join(format!("blobs/node-{}", Node::at(&fixture).await.unwrap().id().await.unwrap()));
    fs::write(&mark, "").unwrap();
    for name in ["good.mp4", "vp9.webm", "audio.m4a", "hevc.mp4"] {
        fs::copy(samples().await.unwrap().join(name), dir.path().join(name)).unwrap();
    }
    Clip::import_folder(&node, dir.path(), "good", &[]).await;
    assert_eq!(node.cli_json(&["storage"]).await.unwrap()["unconverted"], 4);

    node.stop().await.unwrap();
    fs::remove_file(mark).unwrap();
    node.set_options(&["--proxy", &proxy, "--keep-free-mb", "1000000000"]);
    node.restart().await.unwrap();
    node.cli_json(&["doctor", "--repair"]).await.unwrap();
    let before = node.cli_json(&["doctor", "--verify"]).await.unwrap();
    node.until("the node names the full disk", async || {
        Ok(node.get_as_admin("/api/v1/storage").await?["problem"].is_string())
    })
    .await
    .unwrap();
    node.set_options(&["--proxy", &proxy]);
    for packs in 1..=4 {
        node.restart().await.unwrap();
        node.until("the next pack appears", async || {
            Ok(files_in(&node.data().join("blobs/packs")).len() > packs)
        })
        .await
        .unwrap();
        node.kill().await.unwrap();
    }
    node.restart().await.unwrap();
    until_idle(&node).await.unwrap();
    assert_eq!(node.cli_json(&["storage"]).await.unwrap()["unconverted"], 0);
    assert_eq!(node.cli_json(&["doctor", "--verify"]).await.unwrap()["bytes"], before["bytes"]);
    let stored: Vec<_> =
        files_in(&node.data().join("blobs/videos")).iter().map(|path| fs::read(path).unwrap()).collect();
    assert!(files_in(dir.path()).iter().all(|source| stored.contains(&fs::read(source).unwrap())));
}
