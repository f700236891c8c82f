//! Inspects the data that nodes store, and restores it.

use std::{path::Path, process::Stdio};

use horahora_testnet::{
    cluster::{Node, binary},
    stored::until_idle,
};
use serde_json::Value;
use tokio::{io::AsyncWriteExt, process::Command};

pub(crate) use horahora_testnet::stored::loose_path as blob_path;

pub(crate) async fn storage_state(node: &Node, path: &str) -> Value {
    node.get_as_admin(path).await.unwrap_or_default()["held"].clone()
}

/// Waits until `holder` stores the last revision of a video that `author` archived, and both have written their files.
pub(crate) async fn until_copied(author: &Node, holder: &Node, path: &str) {
    until_idle(author).await.unwrap();
    let made = author.get_as_admin(path).await.unwrap();
    let is_copied = async || {
        let copy = holder.get_as_admin(path).await?;
        Ok(copy["manifest"] == made["manifest"] && copy["held"] == "whole")
    };
    holder.until("the last revision is copied", is_copied).await.unwrap();
    until_idle(holder).await.unwrap();
}

/// Number of nodes with a complete copy of each of these videos.
pub(crate) async fn count_copies(nodes: &[Node], videos: &[&str]) -> Vec<usize> {
    let mut all = Vec::new();
    for video in videos {
        let mut whole = 0;
        for node in nodes {
            whole += usize::from(
                storage_state(node, &format!("/api/v1/videos/niconico%3A{video}")).await == "whole",
            );
        }
        all.push(whole);
    }
    all
}

/// Files in a folder, except for journals, which list the data of interrupted runs.
pub(crate) fn leftover_files(dir: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(dir) else { return Vec::new() };
    let mut all = Vec::new();
    for entry in entries.flatten() {
        if entry.path().is_dir() {
            all.extend(leftover_files(&entry.path()));
        } else if entry.file_name() != "blobs.log" {
            all.push(entry.path().display().to_string());
        }
    }
    all
}

/// The videos in a node's API, without the times and notes that a rebuild does not restore.
pub(crate) async fn restorable_videos(node: &Node) -> Vec<Value> {
    let mut all =
        node.get_as_admin("/api/v1/videos?limit=200").await.unwrap()["items"].as_array().unwrap().clone();
    for video in &mut all {
        // The safety state follows the reports of other nodes, which come later. So do the counts of the site.
        video.as_object_mut().unwrap().retain(|key, _| {
            !["added_at", "reason", "safety", "site_views", "site_likes"].contains(&key.as_str())
        });
    }
    all.sort_by_key(|video| video["id"].as_str().unwrap().to_owned());
    all
}

pub(crate) async fn comments_of(node: &Node, video: &str) -> Value {
    node.get_as_admin(&format!("{video}/comments")).await.unwrap()["items"].clone()
}

/// Waits until the node says that a friend has all its decisions.
pub(crate) async fn until_sent(node: &Node) {
    let is_sent = async || Ok(node.get_as_admin("/api/v1/safety").await?["unsent_changes"] == 0);
    node.until("a friend has all changes", is_sent).await.unwrap();
}

/// Empties the data folder of a stopped node.
pub(crate) fn lose_data(node: &Node) {
    std::fs::remove_dir_all(node.data()).unwrap();
    std::fs::create_dir(node.data()).unwrap();
}

/// Empties a node's data folder once a friend has its decisions, and restores it with the phrase. It stays stopped.
pub(crate) async fn lose_and_restore(node: &mut Node, friend: &Node) {
    let phrase = node.cli_json(&["recovery-phrase"]).await.unwrap()["words"].take();
    until_sent(node).await;
    node.kill().await.unwrap();
    lose_data(node);
    let (is_restored, output) =
        restore_from_peer(node, &friend.address().await.unwrap(), phrase.as_str().unwrap()).await;
    assert!(is_restored, "{output}");
}

/// Restores the node with these words into a folder. Returns whether this succeeded, and the output.
pub(crate) async fn restore_from_peer(node: &Node, from: &str, phrase: &str) -> (bool, String) {
    restore_with(node, &["--from", from], phrase).await
}

/// The same with any arguments of `restore`.
pub(crate) async fn restore_with(node: &Node, args: &[&str], phrase: &str) -> (bool, String) {
    let mut child = Command::new(binary().unwrap())
        .arg("restore")
        .args(args)
        .arg("--data-dir")
        .arg(node.data())
        .env("HORAHORA_NO_MDNS", "true")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(format!("{phrase}\n").as_bytes()).await.unwrap();
    let done = child.wait_with_output().await.unwrap();
    (done.status.success(), String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned())
}
