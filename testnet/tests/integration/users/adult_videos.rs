//! A node hides videos that their site marks as adult from visitors and chosen accounts.

use std::fs;

use horahora_testnet::cluster::Node;
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const LISTS: [&str; 5] =
    ["/", "/search?q=kettle", "/api/v1/videos", "/api/v1/search?q=kettle", "/feeds/search.atom?q=kettle"];

/// The videos that a Jellyfin app lists for an account.
async fn in_app(node: &Node, name: &str) -> String {
    let client = r#"MediaBrowser Client="Test", Device="Test", DeviceId="test", Version="1""#;
    let login = node.http_request(Method::POST, "/Users/AuthenticateByName").header("authorization", client);
    let session: Value =
        login.json(&json!({ "Username": name, "Pw": PASSWORD })).send().await.unwrap().json().await.unwrap();
    let authorization = format!(r#"{client}, Token="{}""#, session["AccessToken"].as_str().unwrap());
    let items = node.http_request(Method::GET, "/Items?Recursive=true&IncludeItemTypes=Movie");
    items.header("authorization", authorization).send().await.unwrap().text().await.unwrap()
}

#[tokio::test]
async fn adult_videos_are_hidden_from_visitors_and_chosen_accounts() {
    let mut node = Node::start(&["--publish", "everything"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let videos: [(&str, &str, &[&str]); 3] =
        [("sm1", "Kettle mild", &[]), ("sm2", "Kettle spicy", &[]), ("sm3", "Kettle tagged", &["R-18"])];
    write_audio_folder(dir.path(), &videos).await;
    let file = dir.path().join("1 [sm2].info.json");
    let mut info: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    info["age_limit"] = json!(18);
    fs::write(file, info.to_string()).unwrap();
    import_folder(&node, dir.path(), None).await;
    let path = "/api/v1/videos/niconico%3Asm2";
    let manifest = node.get(path).await.unwrap()["manifest"].as_str().unwrap().to_owned();
    let adult = Browser::invited(&node, "ada", "viewer").await.cookie;
    let child = Browser::invited(&node, "kim", "viewer").await.cookie;
    assert!(node.cli_json(&["accounts", "hide-adult", "kim"]).await.is_err(), "the setting is off");

    node.set_options(&["--publish", "everything", "--hide-adult"]);
    node.restart().await.unwrap();
    node.cli_json(&["accounts", "hide-adult", "kim"]).await.unwrap();
    let is_indexed = async || {
        let users = node.get_as_admin("/api/v1/people").await?;
        let count = |name: &str| {
            users["items"].as_array()?.iter().find(|user| user["name"] == name)?["videos"].as_u64()
        };
        Ok([count("ada"), count("kim")] == [Some(3), Some(1)])
    };
    node.until("the search has read the marks", is_indexed).await.unwrap();
    let items = [path.to_owned(), format!("/media/{manifest}/manifest.mpd"), format!("/blobs/{manifest}")];
    for (cookie, sees) in [(String::new(), false), (child, false), (adult, true)] {
        let user = Browser::with(&node, cookie);
        for list in LISTS {
            let page = user.get(list).await.html().await;
            let found = ["mild", "spicy", "tagged"].map(|word| page.contains(word));
            assert_eq!(found, [true, sees, sees], "{list}");
        }
        for item in &items {
            assert_eq!(
                user.get(item).await.status(),
                if sees { StatusCode::OK } else { StatusCode::NOT_FOUND },
                "{item}"
            );
        }
    }
    for (name, sees) in [("kim", false), ("ada", true)] {
        let items = in_app(&node, name).await;
        assert_eq!(["mild", "spicy"].map(|word| items.contains(word)), [true, sees], "{items}");
    }
}
