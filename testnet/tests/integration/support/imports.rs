//! Creates folders of videos and imports them.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, samples};
use serde_json::{Value, json};

/// A folder like those of yt-dlp, with one short audio file for each title.
pub(crate) async fn write_audio_folder(dir: &Path, videos: &[(&str, &str, &[&str])]) {
    let media = samples().await.unwrap().join("audio.m4a");
    for (number, (id, title, tags)) in videos.iter().enumerate() {
        let at = |ending: &str| dir.join(format!("{number} [{id}].{ending}"));
        let mut bytes = fs::read(&media).unwrap();
        // An additional box makes all files different. Players skip it.
        bytes.extend([0, 0, 0, 16, b'f', b'r', b'e', b'e']);
        bytes.extend(blake3::hash(title.as_bytes()).as_bytes()[..8].iter());
        fs::write(at("m4a"), bytes).unwrap();
        let info = json!({
            "id": id, "extractor_key": "Niconico", "title": title, "tags": tags, "_type": "video",
            "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"), "upload_date": "20091114",
            "uploader": "豆腐工場P", "uploader_id": "12",
        });
        fs::write(at("info.json"), info.to_string()).unwrap();
    }
}

/// Imports a folder into a group, or for the node's shared audience.
pub(crate) async fn import_folder(node: &Node, dir: &Path, group: Option<&str>) {
    let audience = match group {
        Some(group) => format!("--group={group}"),
        None => node.share_option().await.unwrap(),
    };
    let output = node.cli(&["import", dir.to_str().unwrap(), &audience]).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Imports a folder for the node's shared audience, and returns its videos once no job is left.
pub(crate) async fn import_and_wait(node: &Node, dir: &Path) -> Vec<Value> {
    node.cli_json(&["import", dir.to_str().unwrap(), &node.share_option().await.unwrap()]).await.unwrap();
    let is_idle =
        async || Ok(node.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty));
    node.until("all jobs are done", is_idle).await.unwrap();
    node.get_as_admin("/api/v1/videos").await.unwrap()["items"].as_array().unwrap().clone()
}
