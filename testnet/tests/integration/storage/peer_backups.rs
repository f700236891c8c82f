//! The backup at a friend needs no action, and names the videos that a dead disk takes with it.

use std::fs;

use horahora_system::disk::entries;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::free_port,
    s3,
};

use crate::support::{
    client::Browser,
    groups::{form_group, home_node},
    home_nodes::{Clip, health},
    html::{Html, ReadHtml},
};

const BACKUP: &str = "/settings?section=backup";
const NOT_SENT: &str = "No other member has confirmed a backup yet";
const RESTORE: &str = "/setup/restore";
const LOST: &str = "/overview?state=lost";

#[tokio::test]
async fn a_narrower_audience_renews_the_backup() {
    let fixture = fixture().await.unwrap();
    let nodes = [home_node(&fixture, "attic").await, home_node(&fixture, "barn").await];
    let [friend, node] = &nodes;
    let clip = Clip::import(node, &fixture, "Picnic", &["--household"]).await;
    form_group(&nodes).await;
    node.until("the friend has a backup", async || Ok(health(node, "Backup").await == "ok")).await.unwrap();
    let first = entries(&friend.data().join("deposits")).find_map(|folder| entries(&folder).next()).unwrap();
    node.cli_json(&["audience", &clip.id, "--only-me"]).await.unwrap();
    node.until("the backup is renewed", async || Ok(!first.exists())).await.unwrap();
}

#[tokio::test]
async fn the_first_backup_is_automatic_and_names_lost_private_videos() {
    let fixture = fixture().await.unwrap();
    let mut nodes = [home_node(&fixture, "attic").await, home_node(&fixture, "barn").await];
    for title in ["Picnic", "Harbour"] {
        Clip::import(&nodes[1], &fixture, title, &["--household"]).await;
    }
    // The friend cannot store a backup while a file has the name of its folder.
    let obstacle = nodes[0].data().join("deposits");
    fs::write(&obstacle, "").unwrap();
    form_group(&nodes).await;
    let [friend, node] = &mut nodes;
    assert!(page(node, BACKUP).await.contains(NOT_SENT));
    fs::remove_file(&obstacle).unwrap();
    for node in [&*friend, &*node] {
        let is_stored = async || Ok(health(node, "Backup").await == "ok");
        node.until("the other node has a backup", is_stored).await.unwrap();
    }
    assert!(!page(node, BACKUP).await.contains(NOT_SENT));
    assert!(page(friend, "/overview").await.contains("the only admin"));
    assert!(!page(node, "/overview").await.contains("the only admin"));

    // The friend deletes a backup when the next one is complete.
    let first = entries(&obstacle).find_map(|folder| entries(&folder).next()).unwrap();
    Browser::invited(node, "kid", "trusted").await;
    node.until("the new account renews the backup", async || Ok(!first.exists())).await.unwrap();

    assert_eq!(health(node, "Recovery phrase").await, "warn");
    let phrase = node.cli_json(&["recovery-phrase"]).await.unwrap();
    assert_eq!(health(node, "Recovery phrase").await, "ok");
    // A bucket would outlive the disk.
    if s3::is_for_all() {
        return;
    }

    node.stop().await.unwrap();
    assert_eq!(node.cli_json(&["recovery-phrase"]).await.unwrap(), phrase);
    let node = &mut restore(&fixture, friend, phrase["words"].as_str().unwrap()).await;
    friend.stop().await.unwrap();
    node.restart().await.unwrap();
    for check in ["Backup", "Recovery phrase"] {
        assert_eq!(health(node, check).await, "ok", "{check}");
    }
    for path in ["/overview", "/"] {
        assert!(page(node, path).await.contains("2 videos are lost"), "{path}");
    }
    assert!(node.get_as_admin("/api/v1/people").await.unwrap().to_string().contains("\"kid\""));
    let trusted = Browser::invited(node, "ada", "trusted").await;
    assert!(!trusted.get(LOST).await.html().await.contains("Harbour"));

    Clip::import(node, &fixture, "Picnic", &["--household"]).await;
    let list = page(node, LOST).await;
    assert!(list.contains("Harbour") && !list.contains("Picnic"), "{list}");
    Browser::admin(node).await.form("/safety", &[("do", "give-up-unrestored")]).await;
    assert!(health(node, "Lost videos").await.is_null());
}

/// Returns the restored node, stopped.
async fn restore(fixture: &Fixture, friend: &Node, phrase: &str) -> Node {
    let http = format!("127.0.0.1:{}", free_port().unwrap());
    let mut node = Node::at_with(fixture, &["--http", &http]).await.unwrap();
    let (admin, replaced) = (Browser::admin(&node).await, node.id().await.unwrap());
    let address = friend.address().await.unwrap();
    admin.form(RESTORE, &[("do", "search"), ("phrase", phrase), ("friend", &address)]).await;
    let is_found = async || Ok(admin.get(RESTORE).await.html().await.contains("Restore and restart"));
    node.until("the backup is found", is_found).await.unwrap();
    admin.form(RESTORE, &[("do", "confirm")]).await;
    let is_restored = async || Ok(node.get("/api/v1/node").await?["node_id"] != replaced);
    node.until("the old node runs", is_restored).await.unwrap();
    let has_searched = async || {
        Ok(Browser::admin(&node).await.get("/overview").await.html().await.contains("2 videos are lost"))
    };
    node.until("the friend has no copy", has_searched).await.unwrap();
    node.stop().await.unwrap();
    node
}

async fn page(node: &Node, path: &str) -> Html {
    let request = node.http_request(reqwest::Method::GET, path).bearer_auth(node.token());
    request.send().await.unwrap().html().await
}
