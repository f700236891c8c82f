//! A file whose renditions fail or need an encode is stored and copied all the same.

use std::{fs, path::Path};

use horahora_testnet::{
    cluster::{Node, fixture, tools},
    stored::until_idle,
};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use crate::support::{
    altered_tools::AlteredTools,
    client::Browser,
    groups::{GROUP, form_group, home_node, set_copies},
    home_nodes::join,
    html::ReadHtml,
    sites::node_with_options,
    storage::until_copied,
};

/// Fails for the video, so that the audio alone succeeds.
const FAILING: &str = r#"case "$*" in *-min_frag_duration*) [ -e "$dir/fails" ] && { echo "odd frames" >&2; exit 1; } ;; esac
exec "$real" "$@"
"#;
/// Holds back the encodes of AVI files.
const PAUSING: &str = r#"case "$*" in *.avi*empty_moov*) while [ -e "$dir/paused" ]; do sleep 0.1; done ;; esac
exec "$real" "$@"
"#;

#[tokio::test]
async fn an_original_without_renditions_is_copied_and_plays_after_a_later_attempt() {
    let fixture = fixture().await.unwrap();
    let failing = AlteredTools::with(FAILING).await;
    let switch = Path::new(failing.options()[1]).join("fails");
    fs::write(&switch, "").unwrap();
    let nodes = [node_with_options(&fixture, &failing.options()).await, home_node(&fixture, "barn").await];
    let [owner, friend] = &nodes;
    owner.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    join(friend, owner).await;
    let original = fixture.tiny_file("harbour").await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("harbour.mp4"), &original).unwrap();
    let done = owner.cli(&["import", folder.path().to_str().unwrap(), "--group", "Friends"]).await.unwrap();
    assert!(!done.status.success(), "the file may be destroyed, so the import needs attention");
    until_idle(owner).await.unwrap();
    let id =
        owner.get_as_admin("/api/v1/videos").await.unwrap()["items"][0]["id"].as_str().unwrap().to_owned();
    let path = format!("/api/v1/videos/{id}");
    until_copied(owner, friend, &path).await;

    let stored = owner.get_as_admin(&path).await.unwrap();
    assert_eq!((&stored["state"], &stored["renditions"]), (&json!("done"), &json!([])), "{stored}");
    let requests = owner.get_as_admin("/api/v1/requests").await.unwrap();
    let request = format!("/api/v1/requests/{}", requests["items"][0]["id"].as_str().unwrap());
    let request = owner.get_as_admin(&request).await.unwrap();
    assert!(request["left_out"].to_string().contains("ffmpeg could not convert it"), "{request}");
    let download = format!("/media/{}/download", stored["manifest"].as_str().unwrap());
    for (node, shows_cause) in [(owner, true), (friend, false)] {
        let admin = Browser::admin(node).await;
        assert_eq!(admin.get(&download).await.bytes().await.unwrap(), original);
        let page = admin.get(&format!("/watch/{id}")).await.html().await;
        assert!(["does not play in the browser", "VLC"].iter().all(|text| page.contains(text)), "{page}");
        assert_eq!(page.contains("odd frames"), shows_cause, "{page}");
    }

    fs::remove_file(switch).unwrap();
    owner.post(&format!("{path}/redo"), &json!({})).await.unwrap().error_for_status().unwrap();
    let is_revised = async || Ok(owner.get_as_admin(&path).await?["manifest"] != stored["manifest"]);
    owner.until("the video has a new revision", is_revised).await.unwrap();
    until_copied(owner, friend, &path).await;
    for node in &nodes {
        let video = node.get_as_admin(&path).await.unwrap();
        assert_eq!(video["captures"].as_array().unwrap().len(), 1, "{video}");
        assert!(video["reason"].is_null(), "{video}");
        let segment = format!(
            "/media/{}/{}/1.m4s",
            video["manifest"].as_str().unwrap(),
            video["renditions"][0]["id"].as_str().unwrap()
        );
        assert!(Browser::admin(node).await.get(&segment).await.status().is_success());
    }
}

#[tokio::test]
async fn an_encode_delays_neither_other_videos_nor_its_own_copy() {
    let (fixture, folder) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    // More videos need an encode than a node has workers for it. The audio of the last one needs one too.
    let files = [
        ("a.avi", 121, "-c:v mpeg4"),
        ("b.avi", 122, "-c:v mpeg4"),
        ("c.avi", 123, "-c:v mpeg4"),
        ("d.avi", 124, "-c:v mpeg4"),
        ("x.mov", 1, "-c:v mpeg4"),
        ("y.mp4", 1, "-c:v libx264"),
        ("z.mkv", 61, "-c:v libx264 -g 10 -c:a ac3"),
    ];
    for (name, seconds, codecs) in files {
        let args = format!(
            "-v error -f lavfi -i color=s=64x64:r=1 -f lavfi -i anullsrc=cl=mono:r=32000 -t {seconds} {codecs}"
        );
        let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
        assert!(ffmpeg.args(args.split(' ')).arg(folder.path().join(name)).status().await.unwrap().success());
    }
    let pausing = AlteredTools::with(PAUSING).await;
    fs::write(Path::new(pausing.options()[1]).join("paused"), "").unwrap();
    let (owner, friend) =
        (node_with_options(&fixture, &pausing.options()).await, home_node(&fixture, "barn").await);
    owner.cli_json(&["group", "create", "Friends", "--private"]).await.unwrap();
    join(&friend, &owner).await;
    let dir = folder.path().to_str().unwrap();
    let estimate = async |path: &str| {
        owner.get_as_admin(&format!("/api/v1/imports/space?dir={dir}/{path}&in_place=true")).await
    };
    let has_encodes = async || Ok(estimate("a.avi").await?["encoded_bytes"].as_u64() > Some(0));
    owner.until("the estimate includes the encode", has_encodes).await.unwrap();
    assert_eq!(estimate("y.mp4").await.unwrap()["encoded_bytes"], 0);

    let import =
        json!({ "dir": dir, "in_place": true, "group": owner.group("Friends").await.unwrap()["id"] });
    owner.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let states = async |node: &Node, field: &str| {
        let mut videos =
            node.get_as_admin("/api/v1/videos").await?["items"].as_array().cloned().unwrap_or_default();
        videos.sort_by_key(|video| video["title"].to_string());
        anyhow::Ok(Vec::from_iter(
            videos.iter().map(|video| video[field].as_str().unwrap_or_default().to_owned()),
        ))
    };
    let are_done = async || {
        Ok(states(&owner, "state").await?
            == ["running", "running", "running", "running", "done", "done", "done"])
    };
    owner.until("the videos behind the encodes are complete", are_done).await.unwrap();
    friend
        .until("all originals are copied", async || Ok(states(&friend, "held").await? == ["whole"; 7]))
        .await
        .unwrap();
    let mut ids = states(&owner, "id").await.unwrap();
    let page = Browser::admin(&owner).await.get(&format!("/watch/{}", ids[0])).await.html().await;
    assert!(
        ["Not playable yet", "Browsers need an encoded version"].iter().all(|text| page.contains(text)),
        "{page}"
    );

    // The import goes by name, so this is a running encode. Without it, the friend's copy would never play.
    let is_refused = async || {
        let refused = owner.cli(&["delete", &ids[0], "--yes"]).await?;
        Ok(String::from_utf8_lossy(&refused.stderr).contains("being processed"))
    };
    owner.until("the deletion is refused for the friend's sake", is_refused).await.unwrap();
    owner.cli_json(&["delete", &ids.remove(0), "--yes", "--force"]).await.unwrap();
    pausing.resume();
    for id in ids {
        let path = format!("/api/v1/videos/{id}");
        until_copied(&owner, &friend, &path).await;
        let video = friend.get_as_admin(&path).await.unwrap();
        assert_eq!(video["renditions"].as_array().unwrap().len(), 2, "{video}");
    }
    let requests = owner.get_as_admin("/api/v1/requests").await.unwrap();
    assert!(requests["items"][0]["left_out"].is_null(), "{requests}");
}

#[tokio::test]
async fn a_first_encode_continues_after_a_deletion_and_a_rebuild() {
    let (fixture, (folder, pausing)) = (fixture().await.unwrap(), file_with_paused_encode().await);
    let mut node = node_with_options(&fixture, &pausing.options()).await;
    let import = json!({ "dir": folder.path(), "in_place": true });
    node.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let video =
        async |node: &Node| anyhow::Ok(node.get_as_admin("/api/v1/videos").await?["items"][0].clone());
    node.until("the original is stored", async || Ok(video(&node).await?["manifest"].is_string()))
        .await
        .unwrap();
    let stored = video(&node).await.unwrap();
    let (unplayable, id) = (stored["manifest"].clone(), stored["id"].as_str().unwrap());
    // The import's own job may still be running.
    let is_deleted = async || Ok(node.cli(&["delete", id, "--yes", "--force"]).await?.status.success());
    node.until("the video is deleted", is_deleted).await.unwrap();
    let import = json!({ "dir": folder.path().join("a.avi"), "in_place": true });
    node.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let awaits_encode = async || {
        let video = video(&node).await?;
        Ok(video["held"] == "whole" && video["state"] == "running" && video["reason"].is_string())
    };
    node.until("the encode is queued again", awaits_encode).await.unwrap();

    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    pausing.resume();
    node.restart().await.unwrap();
    let is_done = async || {
        let video = video(&node).await?;
        Ok(video["manifest"].is_string() && video["manifest"] != unplayable && video["state"] == "done")
    };
    node.until("the video is encoded and done", is_done).await.unwrap();
}

#[tokio::test]
async fn a_take_back_ends_the_encode_of_a_mirror_and_deletes_its_copy() {
    let (fixture, (folder, pausing)) = (fixture().await.unwrap(), file_with_paused_encode().await);
    let options = pausing.options();
    let (owner, mirror) =
        tokio::join!(node_with_options(&fixture, &options), node_with_options(&fixture, &options));
    owner.cli_json(&["group", "create", "Source", "--public"]).await.unwrap();
    mirror.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    let link = owner.cli_json(&["group", "link", "Source"]).await.unwrap();
    mirror
        .cli_json(&["group", "mirror", link["link"].as_str().unwrap(), "--group", "Keepers"])
        .await
        .unwrap();
    let import = json!({ "dir": folder.path(), "group": owner.group("Source").await.unwrap()["id"] });
    owner.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let encodes =
        async || anyhow::Ok(mirror.get_as_admin("/api/v1/jobs").await?.to_string().contains("/encode"));
    mirror.until("the mirror has to encode its copy", encodes).await.unwrap();

    let video = owner.get_as_admin("/api/v1/videos").await.unwrap()["items"][0].clone();
    owner.cli_json(&["audience", video["id"].as_str().unwrap(), "--household"]).await.unwrap();
    let original = fs::read(folder.path().join("a.avi")).unwrap();
    let is_gone = async || Ok(!encodes().await? && !has_file(mirror.data(), &original));
    mirror.until("the job and the original are gone", is_gone).await.unwrap();
}

#[tokio::test]
async fn a_holder_encodes_the_original_of_a_former_member() {
    let (fixture, (folder, pausing)) = (fixture().await.unwrap(), file_with_paused_encode().await);
    let nodes =
        [node_with_options(&fixture, &[]).await, node_with_options(&fixture, &pausing.options()).await];
    form_group(&nodes).await;
    let [mut holder, mut author] = nodes;
    set_copies(&holder, 1).await;
    let import = json!({ "dir": folder.path(), "group": author.group(GROUP).await.unwrap()["id"] });
    author.post("/api/v1/imports", &import).await.unwrap().error_for_status().unwrap();
    let first =
        async |node: &Node| anyhow::Ok(node.get_as_admin("/api/v1/videos").await?["items"][0].clone());
    holder
        .until("the original is copied", async || Ok(first(&holder).await?["held"] == "whole"))
        .await
        .unwrap();
    let path = format!("/api/v1/videos/{}", first(&holder).await.unwrap()["id"].as_str().unwrap());
    let member = author.id().await.unwrap();
    author.stop().await.unwrap();
    holder.cli_json(&["group", "remove", &member, "--force", "--group", GROUP]).await.unwrap();
    // A start saves the minute until the next search for such videos.
    holder.stop().await.unwrap();
    holder.restart().await.unwrap();
    let has_renditions = async || {
        Ok(holder.get_as_admin(&path).await?["renditions"].as_array().is_some_and(|all| !all.is_empty()))
    };
    holder.until("the holder has encoded the video", has_renditions).await.unwrap();
    assert!(holder.play_through(&holder.get_as_admin(&path).await.unwrap()).await.unwrap() > 0);
}

/// A folder with `a.avi`, and tools that hold back its encode.
async fn file_with_paused_encode() -> (TempDir, AlteredTools) {
    let folder = tempfile::tempdir().unwrap();
    let mut ffmpeg = Command::new(tools().await.unwrap().ffmpeg);
    let args = "-v error -f lavfi -i color=s=64x64:r=1:d=2 -c:v mpeg4".split(' ');
    assert!(ffmpeg.args(args).arg(folder.path().join("a.avi")).status().await.unwrap().success());
    let pausing = AlteredTools::with(PAUSING).await;
    fs::write(Path::new(pausing.options()[1]).join("paused"), "").unwrap();
    (folder, pausing)
}

fn has_file(path: &Path, content: &[u8]) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_file(&entry.path(), content)),
        Err(_) => {
            path.metadata().is_ok_and(|file| file.len() == content.len() as u64)
                && fs::read(path).is_ok_and(|found| found == content)
        }
    }
}
