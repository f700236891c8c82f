//! The limit for everything that a node stores, and rules that delete videos.

use std::path::Path;

use horahora_system::clock;
use horahora_testnet::{
    chaos::done,
    cluster::{Node, fixture},
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two, set_copies},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    storage::{storage_state, until_copied},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

async fn output(node: &Node, args: &[&str]) -> String {
    let output = node.cli(args).await.unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

async fn set(node: &Node, new: Value) {
    assert_eq!(node.post("/api/v1/settings", &new).await.unwrap().status(), StatusCode::OK, "{new}");
}

#[tokio::test]
async fn cleanup_deletes_watched_videos_after_a_preview_and_keeps_requested_ones() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let videos = [("sm1", "Kettle Symphony"), ("sm2", "Kettle Minor"), ("sm3", "Kettle Major")];
    write_audio_folder(dir.path(), &videos.map(|(id, title)| (id, title, &["YTPMV"] as &[&str]))).await;
    import_folder(&node, dir.path(), None).await;
    let of = |id: &str| format!("/api/v1/videos/niconico%3A{id}");
    let there = async || {
        Ok(storage_state(&node, &of("sm1")).await == "whole"
            && storage_state(&node, &of("sm2")).await == "whole")
    };
    node.until("the videos are archived", there).await.unwrap();
    let ada = Browser::invited(&node, "ada", "admin").await;
    let then = clock::now().0 - 40 * clock::DAY_MS;
    let watched = json!({ "position_ms": 99_000, "duration_ms": 100_000, "at": then });
    for id in ["sm1", "sm2"] {
        let path = format!("/api/v1/account/progress/niconico%3A{id}");
        assert!(ada.send(Method::PUT, &path, &watched).await.status().is_success());
    }
    node.cli_json(&["keep", "niconico:sm2", "--wait"]).await.unwrap();

    let wrong = ada.form("/settings/cleanup", &[("do", "preview"), ("watched", "soon")]).await;
    assert_eq!(wrong.status(), StatusCode::BAD_REQUEST);
    let page = wrong.html().await;
    assert!(page.contains("Nothing was changed") && page.contains("value=\"soon\""), "{page}");
    let alone = ada.form("/settings/cleanup", &[("do", "preview"), ("watched", "30")]).await.html().await;
    assert!(alone.contains("1 matching video stays, because it cannot be downloaded again"), "{alone}");
    let rules = [("watched", "30"), ("last", "yes"), ("gone", "yes")];
    let preview = ada.form("/settings/cleanup", &[&[("do", "on")], &rules[..]].concat()).await.html().await;
    for part in ["would delete 1 video", "Kettle Symphony", "watched 40 days ago", "a user wants to keep it"]
    {
        assert!(preview.contains(part), "{part}: {preview}");
    }
    assert!(!preview.contains("Kettle Minor") && !preview.contains("The clean-up rules are on"), "{preview}");
    assert_eq!(storage_state(&node, VIDEO).await, "whole", "a preview deletes nothing");
    let seen = preview.split("name=\"seen\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let on = [&[("do", "on"), ("seen", seen)], &rules[..]].concat();
    assert!(ada.form("/settings/cleanup", &on).await.html().await.contains("The clean-up rules are on"));
    let gone = async || Ok(storage_state(&node, VIDEO).await != "whole");
    node.until("the watched video is deleted", gone).await.unwrap();
    let logged = async || {
        let log: Value = ada.get("/api/v1/audit").await.json().await?;
        let mut rows = log["items"].as_array().into_iter().flatten();
        let is_it = |row: &Value| {
            row["who"] == "the clean-up rules"
                && row["what"].as_str().is_some_and(|what| what.contains("40 days ago"))
        };
        Ok(rows.any(is_it))
    };
    node.until("the log names the reason", logged).await.unwrap();
    assert_eq!(
        (storage_state(&node, &of("sm2")).await, storage_state(&node, &of("sm3")).await),
        (json!("whole"), json!("whole"))
    );
    assert!(output(&node, &["cleanup"]).await.contains("These rules are on"));
    assert!(output(&node, &["cleanup", "--off"]).await.contains("The clean-up rules are off"));
}

/// The disk space that a folder uses.
async fn size_of(dir: &Path) -> u64 {
    let output = Command::new("du").args(["-s", "-B1"]).arg(dir).output().await.unwrap();
    String::from_utf8_lossy(&output.stdout).split_whitespace().next().unwrap().parse().unwrap()
}

/// Writes a file of 2 MB that cannot be compressed. The database and the search index count for the storage limit too, and
/// grow by dozens of kilobytes at any moment. That must be small beside the space that a deletion frees.
async fn write_large_audio(dir: &Path, id: &str, title: &str) {
    write_audio_folder(dir, &[(id, title, &["YTPMV"])]).await;
    let mut skipped = vec![0; 2_000_000];
    blake3::Hasher::new().update(id.as_bytes()).finalize_xof().fill(&mut skipped);
    skipped[..4].copy_from_slice(&2_000_000_u32.to_be_bytes());
    skipped[4..8].copy_from_slice(b"free");
    let file = dir.join(format!("0 [{id}].m4a"));
    std::fs::write(&file, [std::fs::read(&file).unwrap(), skipped].concat()).unwrap();
}

#[tokio::test]
async fn group_copies_are_evicted_for_downloads_and_other_nodes_keep_theirs() {
    let nodes = group_of_two().await;
    let (attic, barn) = (&nodes[0], &nodes[1]);
    set_copies(attic, 1).await;
    let dir = tempfile::tempdir().unwrap();
    write_large_audio(dir.path(), "sm1", "Kettle Symphony").await;
    import_folder(attic, dir.path(), Some(GROUP)).await;
    until_copied(attic, barn, VIDEO).await;

    // Changes the time of the video, as if it had been stored for more than a year.
    let manifest = attic.get_as_admin(VIDEO).await.unwrap()["manifest"].as_str().unwrap().to_owned();
    let file =
        attic.data().join("blobs").join(&manifest[manifest.len() - 3..manifest.len() - 1]).join(&manifest);
    done("touch", &["-d", "400 days ago", file.to_str().unwrap()]).await.unwrap();
    let listed = async || {
        let plan = attic.cli_json(&["cleanup", "--unwatched-days", "365"]).await?;
        Ok(plan["videos"][0]["id"] == "niconico:sm1"
            && plan["videos"][0]["reason"]
                .as_str()
                .is_some_and(|why| why.contains("not watched for 400 days")))
    };
    attic.until("a video that others have could go", listed).await.unwrap();

    let new = tempfile::tempdir().unwrap();
    write_large_audio(new.path(), "sm2", "Kettle Minor").await;
    let spare = size_of(new.path()).await / 4;
    set(barn, json!({ "total_gb": format!("{} B", size_of(barn.data()).await + spare) })).await;
    let shown =
        async || Ok(Browser::admin(barn).await.get("/settings").await.html().await.contains("In use now"));
    barn.until("the size is measured", shown).await.unwrap();
    barn.post("/api/v1/imports", &json!({ "dir": new.path() })).await.unwrap();
    barn.until("the copy is evicted", async || Ok(storage_state(barn, VIDEO).await != "whole"))
        .await
        .unwrap();
    assert_eq!(storage_state(attic, VIDEO).await, "whole", "the node that archived it keeps it");
    set(barn, json!({ "total_gb": "" })).await;
    let there = async || Ok(storage_state(barn, "/api/v1/videos/niconico%3Asm2").await == "whole");
    barn.until("the new video is archived", there).await.unwrap();
}
