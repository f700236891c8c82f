//! A narrower audience ends the earlier share links of a video.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{client::Browser, home_nodes::Clip};

/// Creates a link, and returns its path.
async fn share(node: &Node, user: &Browser<'_>, target: Value) -> String {
    let link: Value = user.send(Method::POST, "/api/v1/share-links", &target).await.json().await.unwrap();
    link["url"].as_str().unwrap().strip_prefix(&node.url("")).unwrap().to_owned()
}

/// Whether a guest gets the video through a link.
async fn plays(node: &Node, link: &str, clip: &Clip) -> bool {
    let path = format!("{link}/media/{}/manifest.mpd", clip.cid);
    Browser::visitor(node).get(&path).await.status() == StatusCode::OK
}

#[tokio::test]
async fn each_narrower_audience_ends_the_earlier_links_for_good() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let clip = Clip::import(&node, &fixture, "picnic", &["--public"]).await;
    let other = Clip::import(&node, &fixture, "garden", &["--household"]).await;
    let admin = Browser::invited(&node, "ada", "admin").await;
    let list = json!({ "name": "Summer", "videos": [clip.id, other.id] });
    let list: Value = admin.send(Method::POST, "/api/v1/account/lists", &list).await.json().await.unwrap();
    let of_list = share(&node, &admin, json!({ "list": list["id"] })).await;
    assert!(plays(&node, &of_list, &clip).await);

    let mut links = Vec::new();
    for (audience, is_narrower) in [
        ("--household", true),
        ("--household", false),
        ("--only-me", true),
        ("--only-me", false),
        ("--public", false),
    ] {
        links.push((share(&node, &admin, json!({ "video": clip.id })).await, true));
        node.cli_json(&["audience", &clip.id, audience]).await.unwrap();
        for (link, is_open) in &mut links {
            *is_open &= !is_narrower;
            assert_eq!(plays(&node, link, &clip).await, *is_open, "{audience}");
        }
    }
    assert!(!plays(&node, &of_list, &clip).await && plays(&node, &of_list, &other).await);

    node.stop().await.unwrap();
    std::fs::remove_dir_all(node.data().join("db")).unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    node.until("the last link plays", async || Ok(plays(&node, &links[4].0, &clip).await)).await.unwrap();
    assert!(!plays(&node, &links[0].0, &clip).await, "a rebuild revives no link");
}
