//! Pages, commands and the API state the space that a deletion frees, and call the video deleted afterwards.

use std::fs;

use horahora_system::disk::size;
use horahora_testnet::{
    cluster::{Node, fixture, samples},
    stored::{files_in, until_idle},
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    browser::assert_pages_are_usable,
    client::Browser,
    groups::home_node,
    html::{ReadHtml, until_page_shows},
    imports::write_audio_folder,
    uploads::upload_named,
};

async fn video(node: &Node, id: &str) -> Value {
    node.get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A"))).await.unwrap()
}

async fn printed(node: &Node, args: &[&str]) -> String {
    String::from_utf8(node.cli(args).await.unwrap().stdout).unwrap()
}

/// Deletes a video, after its dialog and the preview of a selection have announced the space that becomes free.
async fn delete_as_announced(node: &Node, id: &str) {
    let announced = video(node, id).await["plan"]["disk_bytes"].as_u64().unwrap();
    until_page_shows(node, &format!("/watch/{id}"), &[&format!("This frees about {} on", size(announced))])
        .await;
    let selection = node.post("/api/v1/selections", &json!({ "action": "delete", "videos": [id] })).await;
    assert_eq!(selection.unwrap().json::<Value>().await.unwrap()["bytes"], announced);
    let deleted = node.cli_json(&["delete", id, "--yes", "--force"]).await.unwrap();
    let freed = deleted["deleted"][0]["freed"].as_u64().unwrap();
    assert!(
        freed.abs_diff(announced) <= announced / 50 + 1_024,
        "{id}: {announced} announced, {freed} freed"
    );
}

#[tokio::test]
async fn a_deleted_import_frees_no_file_in_place_and_is_counted_as_deleted() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let node = home_node(&fixture, "attic").await;
    write_audio_folder(dir.path(), &[("sm1", "One", &[]), ("sm2", "Two", &[]), ("sm3", "Three", &[])]).await;
    let files = files_in(dir.path());
    let import = ["import", dir.path().to_str().unwrap(), "--in-place"];
    node.cli_json(&import).await.unwrap();
    until_idle(&node).await.unwrap();

    let in_place = video(&node, "niconico:sm1").await["plan"]["in_place_bytes"].as_u64().unwrap();
    assert_eq!(in_place, fs::metadata(dir.path().join("0 [sm1].m4a")).unwrap().len());
    let dialog =
        until_page_shows(&node, "/watch/niconico:sm1", &["is used in place, and stays in its folder"]).await;
    assert!(!dialog.contains("Its disk space becomes free") && !dialog.contains("Delete the last copy"));
    delete_as_announced(&node, "niconico:sm1").await;
    let ada = Browser::invited(&node, "ada", "viewer").await;
    for id in ["sm1", "sm2"] {
        let path = format!("/api/v1/account/progress/niconico%3A{id}");
        ada.send(Method::PUT, &path, &json!({ "position_ms": 40_000, "duration_ms": 100_000 })).await;
    }
    let home = ada.get("/").await.html().await;
    assert_eq!(home.matches("value=\"rewind\"").count(), 1, "a deleted video cannot be continued: {home}");
    assert_eq!(files_in(dir.path()), files);

    let request = node.get_as_admin("/api/v1/requests").await.unwrap()["items"][0].take();
    assert!(request["state"] == "done" && request["deleted"] == false, "{request}");
    assert!(request["counts"]["done"] == 3 && request["counts"]["deleted"] == 1, "{request}");
    let (id, counts) = (request["id"].as_str().unwrap(), ["<b>2</b> done", "<b>1</b> deleted"]);
    let (page, storage) = (format!("/archive/{id}"), "/settings?section=storage");
    until_page_shows(&node, "/downloads", &counts).await;
    until_page_shows(&node, &page, &[counts[0], counts[1], ">Deleted<"]).await;
    until_page_shows(&node, &format!("/add?download={id}"), &["Archived: 2 of 3", "Deleted: 1"]).await;
    until_page_shows(&node, storage, &["Used in place. Videos: 2.", "Deleted: 1."]).await;
    let listed = node.get_as_admin(&format!("/api/v1/requests/{id}/videos")).await.unwrap();
    assert_eq!(listed["items"].as_array().unwrap().iter().filter(|one| one["deleted"] == true).count(), 1);
    for (args, expected) in [
        (&["downloads"][..], "2 of 3 done, 1 deleted"),
        (&["folders"], "2 videos, 1 deleted"),
        (&import, "2 in the archive, 1 deleted"),
    ] {
        let output = printed(&node, args).await;
        assert!(output.contains(expected), "{args:?}: {output}");
    }
    let pages = ["/watch/niconico:sm2#delete", "/watch/niconico:sm1", &page, storage];
    assert_pages_are_usable(&node, "deleted-import", &pages).await;
}

#[tokio::test]
async fn a_deleted_download_and_upload_are_called_deleted_until_they_return() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let link = |id: &str| format!("{}/fixtube/watch/{id}", fixture.site());
    // The site's videos share their pictures, so only the deletion of a single one frees all of its data.
    node.archive(&link("fxt3")).await.unwrap();
    until_idle(&node).await.unwrap();
    delete_as_announced(&node, "fixtube:fxt3").await;
    for id in ["fxt1", "fxt2"] {
        node.archive(&link(id)).await.unwrap();
    }
    let song = fs::read(samples().await.unwrap().join("audio.m4a")).unwrap();
    let path = upload_named(&Browser::admin(&node).await, ("song.m4a", "Song"), "private", &song).await;
    until_page_shows(&node, "/upload", &[">Complete<", "Visible to: Household<"]).await;
    until_idle(&node).await.unwrap();
    let uploaded = node.get_as_admin(&path).await.unwrap()["video"].as_str().unwrap().to_owned();
    let inspect = ["inspect", &link("fxt1")];
    assert_eq!(node.cli_json(&inspect).await.unwrap()["archived"], true);
    delete_as_announced(&node, &uploaded).await;
    node.cli_json(&["delete", "fixtube:fxt1", "--yes", "--force"]).await.unwrap();
    node.stop().await.unwrap();
    node.restart().await.unwrap();

    let hint = node.cli_json(&inspect).await.unwrap();
    assert!(hint["archived"] == false && hint["says"].as_str().unwrap().contains("then deleted"), "{hint}");
    until_page_shows(&node, "/downloads", &[">Deleted<", ">Complete<"]).await;
    assert!(!until_page_shows(&node, "/upload", &[">Deleted<"]).await.contains(">Complete<"));
    for id in ["fixtube:fxt1", &uploaded] {
        let page = until_page_shows(&node, &format!("/watch/{id}"), &["<b>Deleted.</b>"]).await;
        assert!(!page.contains("has part of it") && !page.contains("This frees"), "{page}");
        let video = video(&node, id).await;
        assert!(video["state"] == "done" && video["deleted"] == true && video["held"] != "whole", "{video}");
    }
    for args in [&["downloads"][..], &["list", "--all"]] {
        let output = printed(&node, args).await;
        assert!(output.lines().any(|line| line.starts_with("deleted ")), "{args:?}: {output}");
    }
    assert!(printed(&node, &["why", "fixtube:fxt1"]).await.contains("deleted on purpose"));

    node.request(&link("fxt1")).await.unwrap();
    let is_back = async || {
        let video = video(&node, "fixtube:fxt1").await;
        Ok(video["held"] == "whole" && video["deleted"] == false)
    };
    node.until("the video is back", is_back).await.unwrap();
    assert_eq!(node.cli_json(&inspect).await.unwrap()["archived"], true);
}

#[tokio::test]
async fn a_low_disk_does_not_stop_the_deletion_of_videos_that_share_blobs() {
    let (node, dir) = (Node::start(&[]).await.unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(dir.path(), &[("sm1", "First", &[]), ("sm2", "Second", &[])]).await;
    printed(&node, &["import", dir.path().to_str().unwrap(), "--household"]).await;
    until_idle(&node).await.unwrap();
    printed(&node, &["config", "set", "keep_free_mb", "1000000000"]).await;
    for id in ["niconico:sm1", "niconico:sm2"] {
        node.cli_json(&["delete", id, "--yes", "--force"]).await.unwrap();
        assert_eq!(video(&node, id).await["deleted"], true);
    }
}

#[tokio::test]
async fn identical_files_go_with_the_last_of_their_videos() {
    let (node, dir) = (Node::start(&[]).await.unwrap(), tempfile::tempdir().unwrap());
    // Equal titles give equal files.
    write_audio_folder(dir.path(), &[("sm1", "Same", &[]), ("sm2", "Same", &[])]).await;
    let file_bytes = fs::metadata(dir.path().join("0 [sm1].m4a")).unwrap().len();
    printed(&node, &["import", dir.path().to_str().unwrap(), "--household"]).await;
    until_idle(&node).await.unwrap();
    node.cli_json(&["delete", "niconico:sm1", "--yes", "--force"]).await.unwrap();
    assert_eq!(video(&node, "niconico:sm2").await["held"], "whole");
    let deleted = node.cli_json(&["delete", "niconico:sm2", "--yes", "--force"]).await.unwrap();
    assert!(deleted["deleted"][0]["freed"].as_u64().unwrap() > file_bytes / 2, "{deleted}");
}
