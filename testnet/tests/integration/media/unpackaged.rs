//! A file whose renditions fail is stored and copied all the same.

use std::{fs, path::Path};

use horahora_testnet::{cluster::fixture, stored::until_idle};
use serde_json::json;

use crate::support::{
    altered_tools::AlteredTools, client::Browser, groups::home_node, home_nodes::join, html::ReadHtml,
    sites::node_with_options, storage::until_copied,
};

/// Fails for the video, so that the audio alone succeeds.
const FAILING: &str = r#"case "$*" in *-min_frag_duration*) [ -e "$dir/fails" ] && { echo "odd frames" >&2; exit 1; } ;; esac
exec "$real" "$@"
"#;

#[tokio::test]
async fn an_original_without_renditions_is_copied_and_plays_after_a_later_attempt() {
    let fixture = fixture().await.unwrap();
    let tools = AlteredTools::with(FAILING).await;
    let switch = Path::new(tools.options()[1]).join("fails");
    fs::write(&switch, "").unwrap();
    let nodes = [node_with_options(&fixture, &tools.options()).await, home_node(&fixture, "barn").await];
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
