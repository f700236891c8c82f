//! Files that wait for their import, or that failed, are not safe.

use std::fs;

use data_encoding::BASE64;
use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, header};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::until_reports_agree,
    home_nodes::{join, start},
    html::ReadHtml,
    storage::until_copied,
};

/// Waits until the archive has this number of safe videos, and otherwise only pending ones with these reasons.
async fn until_safety(node: &Node, safe: usize, pending: &[&str]) {
    let matches = async || {
        let safety = node.get_as_admin("/api/v1/safety").await?;
        let reasons: Vec<_> =
            safety["pending"].as_array().unwrap().iter().map(|one| &one["reason"]).collect();
        let is_expected = safety["states"][3]["videos"] == safe
            && safety["total"] == safe + pending.len()
            && json!(reasons) == json!(pending);
        anyhow::ensure!(is_expected, "{safety}");
        Ok(true)
    };
    node.until(&format!("{safe} videos are safe and {pending:?} pending"), matches).await.unwrap();
    assert_eq!(node.cli(&["safety", "--check"]).await.unwrap().status.success(), pending.is_empty());
}

#[tokio::test]
async fn the_archive_is_safe_only_when_every_added_file_is() {
    let fixture = fixture().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    let group = owner.cli_json(&["group", "create", "Family", "--private"]).await.unwrap()["id"].take();
    let films = dir.path().join("films");
    fs::create_dir(&films).unwrap();
    fs::write(films.join("Picnic.mp4"), fixture.tiny_file("Picnic").await.unwrap()).unwrap();
    let import = async || {
        let response = owner.post("/api/v1/imports", &json!({ "dir": films, "group": group })).await.unwrap();
        response.json::<Value>().await.unwrap()["id"].as_str().unwrap().to_owned()
    };

    owner.cli_json(&["pause"]).await.unwrap();
    let request = import().await;
    until_safety(&owner, 0, &["unlisted"]).await;
    let file = fixture.tiny_file("Wedding").await.unwrap();
    let bytes = file.len();
    let [name, title, group_id] =
        ["Wedding.mp4", "Wedding", group.as_str().unwrap()].map(|text| BASE64.encode(text.as_bytes()));
    let upload = owner
        .http_request(Method::POST, "/api/v1/uploads")
        .bearer_auth(owner.token())
        .header("tus-resumable", "1.0.0")
        .header("upload-length", bytes)
        .header("upload-metadata", format!("filename {name},title {title},group {group_id}"))
        .header(header::CONTENT_TYPE, "application/offset+octet-stream");
    upload.body(file).send().await.unwrap().error_for_status().unwrap();
    until_safety(&owner, 0, &["unlisted", "waiting"]).await;
    let ticket = owner.cli_json(&["invite"]).await.unwrap()["ticket"].take();
    let preview = friend.post("/api/v1/groups/preview", &json!({ "ticket": ticket })).await.unwrap();
    let preview: Value = preview.json().await.unwrap();
    assert!(preview["group"]["videos"] == 1 && preview["group"]["bytes"] == bytes, "{preview}");

    let broken = films.join("Broken.mp4");
    fs::write(&broken, "no video ".repeat(10_000)).unwrap();
    join(&friend, &owner).await;
    owner.cli_json(&["resume"]).await.unwrap();
    until_safety(&owner, 2, &["failed"]).await;
    // The previews follow the first copy, which does not count until it has them too.
    let videos = owner.get_as_admin("/api/v1/videos").await.unwrap();
    for video in videos["items"].as_array().unwrap().iter().filter(|video| video["manifest"].is_string()) {
        until_copied(&owner, &friend, &format!("/api/v1/videos/{}", video["id"].as_str().unwrap())).await;
    }
    until_reports_agree(&owner, &friend, "Family").await;
    let text = String::from_utf8(owner.cli(&["safety"]).await.unwrap().stdout).unwrap();
    assert!(text.contains("2 of 3 safe") && text.contains("1 file could not be imported."), "{text}");
    let html = Browser::admin(&owner).await.get("/overview").await.html().await;
    assert!(html.contains("Safe: 2 of 3.") && html.contains("1 file could not be imported."), "{html}");

    fs::rename(&broken, dir.path().join("Broken.mp4")).unwrap();
    import().await;
    until_safety(&owner, 2, &[]).await;
    fs::rename(dir.path().join("Broken.mp4"), &broken).unwrap();
    import().await;
    until_safety(&owner, 2, &["failed"]).await;
    owner.cli_json(&["downloads", "remove", &request]).await.unwrap();
    until_safety(&owner, 2, &[]).await;
}
