//! A site's original file and the segments for playback share disk space.

use std::{collections::BTreeMap, fs, os::unix::fs::MetadataExt, path::Path};

use horahora_testnet::cluster::{Node, fixture, samples};

/// Total size of all blobs, and the disk space that they use.
fn sizes(blobs: &Path) -> (u64, u64) {
    let (mut all, mut files) = (0, BTreeMap::new());
    let mut open = vec![blobs.to_owned()];
    while let Some(dir) = open.pop() {
        let woven = dir.extension().is_some();
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(found) if found.is_dir() => open.push(entry.path()),
                // The label of the disk is not a blob.
                Ok(_) if entry.file_name() == "disk-label" => {}
                Ok(found) => {
                    // The folder of a patch also has hard links to other blobs.
                    all += if woven && entry.file_name() != "patch" { 0 } else { found.len() };
                    files.insert(found.ino(), found.blocks() * 512);
                }
                Err(_) => {}
            }
        }
    }
    (all, files.values().sum())
}

#[tokio::test]
async fn originals_and_segments_share_disk_space() {
    fixture().await.unwrap();
    let (dir, node) = (tempfile::tempdir().unwrap(), Node::start(&[]).await.unwrap());
    let media = samples().await.unwrap();
    let mut originals = Vec::new();
    for name in ["long.mp4", "good.mp4"] {
        fs::copy(media.join(name), dir.path().join(name)).unwrap();
        originals.push(fs::read(media.join(name)).unwrap());
    }
    let done = node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    let bytes: u64 = originals.iter().map(|file| file.len() as u64).sum();
    let once = async || {
        let (all, taken) = sizes(&node.data().join("blobs"));
        Ok(all.saturating_sub(taken) > bytes * 9 / 10)
    };
    node.until("the files and their segments are on the disk once", once).await.unwrap();
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    for video in videos["items"].as_array().unwrap() {
        let path = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
        let original = node.bytes(&path).await.unwrap();
        assert!(originals.iter().any(|file| *file == original), "{video}");
    }
}
