//! Videos whose author loses the disk before the latest revision has a copy.

use std::fs;

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::{flip_bit, locate, until_idle, until_idle_except},
};
use serde_json::json;

use crate::support::{
    client::Browser,
    groups::{GROUP, home_node},
    home_nodes::{Clip, join},
    html::ReadHtml,
    storage::{blob_path, lose_and_restore, until_copied},
};

const SUBTITLES: &str = "1\n00:00:01,000 --> 00:00:02,000\nHello\n";
const SHARED: &[&str] = &["--group", GROUP];

#[tokio::test]
async fn the_last_complete_revision_is_played_copied_and_repaired() {
    let fixture = fixture().await.unwrap();
    let (mut holder, mut author, newcomer) = tokio::join!(
        home_node(&fixture, "attic"),
        home_node(&fixture, "barn"),
        home_node(&fixture, "cellar")
    );
    let clips = revise_without_copy(&fixture, &author, &holder).await;
    let [subtitled, renamed] = &clips;
    let author_id = author.id().await.unwrap();
    author.kill().await.unwrap();
    holder.cli_json(&["group", "remove", &author_id, "--force"]).await.unwrap();
    holder.cli_json(&["resume"]).await.unwrap();

    newcomer.cli_json(&["pause"]).await.unwrap();
    join(&newcomer, &holder).await;
    until_renamed(&newcomer).await;
    let viewer = Browser::admin(&newcomer).await;
    let has_player = async || {
        let page = viewer.get(&renamed.path.replace("/api/v1/videos", "/watch")).await.html().await;
        Ok(page.contains(&format!("/media/{}/", renamed.cid)))
    };
    newcomer.until("a node without a copy plays the earlier revision", has_player).await.unwrap();
    assert!(viewer.get(&renamed.original()).await.status().is_success());

    newcomer.cli_json(&["resume"]).await.unwrap();
    until_safe(&[&holder, &newcomer], &clips).await;
    assert!(clips.iter().all(|clip| blob_path(&newcomer, &clip.cid).exists()));

    holder.stop().await.unwrap();
    until_idle_except(&newcomer, &["no_holder"]).await.unwrap();
    // A retry of the copy would find the damage before the scrub does.
    newcomer.cli_json(&["pause"]).await.unwrap();
    fs::remove_file(locate(&newcomer, &subtitled.manifest.original[0].chunks[0].cid).unwrap().0).unwrap();
    flip_bit(&newcomer, &renamed.manifest.original[0].chunks[0].cid).unwrap();
    newcomer.cli(&["doctor", "--repair"]).await.unwrap();
    for clip in &clips {
        assert_eq!(newcomer.get_as_admin(&clip.path).await.unwrap()["safety"], "last-copy");
    }
    newcomer.cli_json(&["resume"]).await.unwrap();
    // The only intact copies must count again without any help.
    holder.cli_json(&["rebuild"]).await.unwrap();
    holder.restart().await.unwrap();
    until_safe(&[&newcomer], &clips).await;
    holder.stop().await.unwrap();
    for clip in &clips {
        let original = viewer.get(&clip.original()).await.bytes().await.unwrap();
        assert!(clip.manifest.original[0].chunks[0].cid.matches(&original));
    }
}

#[tokio::test]
async fn a_restored_author_replaces_a_revision_of_which_only_the_manifest_is_left() {
    let fixture = fixture().await.unwrap();
    let (holder, mut author) = tokio::join!(home_node(&fixture, "attic"), home_node(&fixture, "barn"));
    let clips = revise_without_copy(&fixture, &author, &holder).await;
    lose_and_restore(&mut author, &holder).await;
    holder.cli_json(&["resume"]).await.unwrap();
    author.restart().await.unwrap();
    for clip in &clips {
        for node in [&author, &holder] {
            let is_complete = async || Ok(node.get_as_admin(&clip.path).await?["held"] == "whole");
            node.until("it has a new latest revision", is_complete).await.unwrap();
        }
    }
}

#[tokio::test]
async fn an_earlier_revision_on_another_member_does_not_hide_damage() {
    let fixture = fixture().await.unwrap();
    let (lagging, mut author, mut current) = tokio::join!(
        home_node(&fixture, "attic"),
        home_node(&fixture, "barn"),
        home_node(&fixture, "cellar")
    );
    let [_, renamed] = revise_without_copy(&fixture, &author, &lagging).await;
    join(&current, &lagging).await;
    until_renamed(&current).await;
    current.cli_json(&["keep", &renamed.id]).await.unwrap();
    until_copied(&author, &current, &renamed.path).await;
    until_idle(&current).await.unwrap();
    // The earlier manifest would be enough for a complete copy.
    assert!(Browser::admin(&current).await.get(&renamed.original()).await.status().is_success());
    let latest = author.get_as_admin(&renamed.path).await.unwrap()["manifest"].take();
    author.stop().await.unwrap();

    fs::remove_file(blob_path(&current, &latest.as_str().unwrap().parse().unwrap())).unwrap();
    current.stop().await.unwrap();
    current.restart().await.unwrap();
    for _ in 0..2 {
        assert!(!current.cli(&["doctor", "--repair"]).await.unwrap().status.success());
        until_idle_except(&current, &["no_holder"]).await.unwrap();
    }
}

/// Leaves the holder paused with the earlier revisions of two videos. It has the latest manifest only of the first.
async fn revise_without_copy(fixture: &Fixture, author: &Node, holder: &Node) -> [Clip; 2] {
    holder.cli_json(&["group", "create", GROUP, "--private"]).await.unwrap();
    join(author, holder).await;
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("picnic.mp4"), fixture.tiny_file("picnic").await.unwrap()).unwrap();
    let subtitled = Clip::import_folder(author, folder.path(), "picnic", SHARED).await;
    let renamed = Clip::import(author, fixture, "wedding", SHARED).await;
    for clip in [&subtitled, &renamed] {
        until_copied(author, holder, &clip.path).await;
    }
    until_idle(holder).await.unwrap();

    // A paused node gets the entries of new revisions, and a manifest only when somebody opens its video.
    holder.cli_json(&["pause"]).await.unwrap();
    let title = json!({ "title": "Teapot" });
    author.post(&format!("{}/details", renamed.path), &title).await.unwrap().error_for_status().unwrap();
    fs::write(folder.path().join("picnic.en.srt"), SUBTITLES).unwrap();
    Clip::import_folder(author, folder.path(), "picnic", SHARED).await.until(holder, "held", "part").await;
    until_renamed(holder).await;
    until_safe(&[holder], std::slice::from_ref(&subtitled)).await;
    [subtitled, renamed]
}

async fn until_safe(nodes: &[&Node], clips: &[Clip]) {
    for node in nodes {
        for clip in clips {
            let is_safe = async || Ok(node.get_as_admin(&clip.path).await?["safety"] == "safe");
            node.until("the earlier revision has two copies", is_safe).await.unwrap();
        }
    }
}

async fn until_renamed(node: &Node) {
    let has_title = async || Ok(node.get_as_admin("/api/v1/videos").await?.to_string().contains("Teapot"));
    node.until("the list has the new title", has_title).await.unwrap();
}
