//! A public group shows its missing videos to everybody, and an import adds those of which it finds only an `info.json`.

use std::{fs, path::Path};

use horahora_testnet::cluster::{Node, fixture};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    groups::{GROUP, form_group, request_in_group},
    imports::{import_folder, write_audio_folder},
};

fn write_info(dir: &Path, id: &str, title: &str, (field, value): (&str, Value)) {
    let mut info = json!({
        "id": id, "extractor_key": "Niconico", "title": title, "duration": 90, "tags": ["音MAD"], "uploader": "豆腐工場P",
        "webpage_url": format!("https://www.nicovideo.jp/watch/{id}"),
    });
    info[field] = value;
    fs::write(dir.join(format!("{id}.info.json")), info.to_string()).unwrap();
}

/// Waits until a visitor sees exactly these videos, all deleted from their site.
async fn until_listed(node: &Node, group: &str, ids: &[&str]) -> Vec<Value> {
    let path = format!("/api/v1/groups/{group}/wanted");
    let is_listed = async || {
        let Ok(page) = node.get(&path).await else { return Ok(false) };
        let items = page["items"].as_array().unwrap();
        Ok(items.len() == ids.len()
            && items.iter().zip(ids).all(|(item, id)| item["id"] == *id && item["cause"] == "deleted"))
    };
    node.until("visitors see the missing videos", is_listed).await.unwrap();
    node.get(&path).await.unwrap()["items"].as_array().unwrap().clone()
}

#[tokio::test]
async fn public_missing_videos_reach_the_visitors_of_a_follower_until_a_copy_arrives() {
    let fixture = fixture().await.unwrap();
    for id in ["sm9", "sm91", "sm92", "sm93"] {
        fixture.set_error(id, Some("removed"));
    }
    let nodes = [Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [member] = &nodes;
    let group = member.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let dir = tempfile::tempdir().unwrap();
    write_info(dir.path(), "sm91", "<b>Kettle</b>", ("availability", json!("public")));
    write_info(dir.path(), "sm92", "For members", ("availability", json!("subscriber_only")));
    let body = json!({ "dir": dir.path(), "group": group });
    let import: Value = member.post("/api/v1/imports", &body).await.unwrap().json().await.unwrap();
    let import = import["id"].as_str().unwrap();
    let (offer, request) =
        (format!("/api/v1/imports/{import}/missing"), format!("/api/v1/requests/{import}"));
    let has_ended = async || Ok(member.get_as_admin(&request).await?["state"] == "needs-operator");
    member.until("the import needs an action", has_ended).await.unwrap();
    assert_eq!(member.get_as_admin(&offer).await.unwrap(), json!({ "videos": 2, "public_videos": 1 }));
    for (body, withheld) in [(json!({}), 1), (json!({ "group": "private" }), 0)] {
        let added: Value = member.post(&offer, &body).await.unwrap().json().await.unwrap();
        assert_eq!(added, json!({ "added": 1, "skipped": 0, "withheld": withheld, "remaining": 0 }));
    }
    let is_done = async || Ok(member.get_as_admin(&request).await?["state"] == "done");
    member.until("the import is done", is_done).await.unwrap();
    request_in_group(member, "https://www.nicovideo.jp/watch/sm9").await;

    let follower = Node::at(&fixture).await.unwrap();
    let link = member.cli_json(&["group", "link", GROUP]).await.unwrap()["link"].take();
    follower.cli_json(&["group", "follow", link.as_str().unwrap()]).await.unwrap();
    for node in [member, &follower] {
        let items = until_listed(node, &group, &["niconico:sm9", "niconico:sm91"]).await;
        assert!(items[1]["creator"] == "豆腐工場P" && items[1]["duration_s"] == 90.0, "{items:?}");
        let page = node.http_request(Method::GET, &format!("/groups/{group}/wanted")).send().await.unwrap();
        let page = page.text().await.unwrap();
        assert!(page.contains("Kettle") && !page.contains("<b>Kettle") && !page.contains("For members"));
    }

    let copies = tempfile::tempdir().unwrap();
    write_audio_folder(copies.path(), &[("sm9", "From an old disk", &[])]).await;
    import_folder(member, copies.path(), Some(GROUP)).await;
    let rejection = ["approve", "niconico:sm91", "niconico:sm93", "--refuse", "--group", GROUP];
    member.cli_json(&rejection).await.unwrap();
    for node in [member, &follower] {
        until_listed(node, &group, &[]).await;
    }

    let later = tempfile::tempdir().unwrap();
    write_info(later.path(), "sm93", "Rejected", ("availability", json!("public")));
    member
        .cli_json(&["import", later.path().to_str().unwrap(), "--group", GROUP, "--add-missing"])
        .await
        .unwrap();
    assert!(member.get_as_admin("/api/v1/videos/niconico%3Asm93").await.is_err());
}

#[tokio::test]
async fn a_video_that_the_household_misses_can_be_added_to_a_group() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm91", Some("removed"));
    let nodes = [Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [member] = &nodes;
    let group = member.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let dir = tempfile::tempdir().unwrap();
    write_info(dir.path(), "sm91", "Kettle", ("availability", json!("public")));
    let path = dir.path().to_str().unwrap();
    member.cli_json(&["import", path, "--household", "--add-missing"]).await.unwrap();
    member.cli_json(&["import", path, "--group", GROUP, "--add-missing"]).await.unwrap();
    until_listed(member, &group, &["niconico:sm91"]).await;
}
