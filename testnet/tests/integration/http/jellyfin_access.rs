//! Passes in the addresses of Jellyfin apps: what they open, and when they end.

use std::fs;

use horahora_testnet::{
    cluster::{Node, deadline, fixture, samples},
    jellyfin_app::App,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;

use crate::support::client::{Browser, PASSWORD};

const MOVIES: &str = "/Items?Recursive=true&IncludeItemTypes=Movie&SortBy=SortName";
const QUEUE: &str = "/Jellyfin.Plugin.KodiSyncQueue/me/GetItems";

/// Starts a node with two videos: "a" is in a private group without viewers, and "b" is for all accounts.
async fn node_with_private_videos() -> Node {
    fixture().await.unwrap();
    let node = Node::start(&[]).await.unwrap();
    node.cli_json(&["group", "create", "family", "--private"]).await.unwrap();
    node.cli_json(&["group", "viewers", "--here", "no"]).await.unwrap();
    for (name, sample, audience) in [("a", "good.mp4", "--group=family"), ("b", "mini.mp4", "--household")] {
        let dir = tempfile::tempdir().unwrap();
        fs::copy(samples().await.unwrap().join(sample), dir.path().join(format!("{name}.mp4"))).unwrap();
        let output = node.cli(&["import", dir.path().to_str().unwrap(), audience]).await.unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
    node.until("the search has both videos", async || {
        Ok(node.get_as_admin("/api/v1/search").await?["total"] == 2)
    })
    .await
    .unwrap();
    node
}

async fn status(node: &Node, path: &str) -> StatusCode {
    node.http_request(Method::GET, path).send().await.unwrap().status()
}

/// The ID, the pass for playback and the pass for the image of an item.
fn passes(item: &Value) -> [&str; 3] {
    [&item["Id"], &item["Etag"], &item["ImageTags"]["Primary"]].map(|text| text.as_str().unwrap())
}

async fn open_socket(node: &Node, app: &App) -> reqwest::Upgraded {
    let headers = [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
    ];
    let request = app.request(node, Method::GET, "/socket");
    let request = headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
    request.send().await.unwrap().upgrade().await.unwrap()
}

#[tokio::test]
async fn a_pass_opens_only_its_own_files() {
    let node = node_with_private_videos().await;
    Browser::invited(&node, "ada", "trusted").await;
    let videos = App::log_in(&node, "ada", PASSWORD).await.unwrap().get(&node, MOVIES).await.unwrap();
    let ([id, playback, image], [other, ..]) = (passes(&videos["Items"][0]), passes(&videos["Items"][1]));

    for (path, pass) in [
        ("/Videos/{}/stream?static=true", playback),
        ("/Videos/{}/master.m3u8?", playback),
        ("/Items/{}/Download?", playback),
        ("/Items/{}/File?", playback),
        ("/Items/{}/Images/Primary?", image),
    ] {
        let request = async |id: &str, pass: &str| {
            status(&node, &format!("{}&tag={pass}", path.replace("{}", id))).await
        };
        assert_eq!(request(id, pass).await, StatusCode::OK, "{path}");
        let wrong_purpose = if pass == image { playback } else { image };
        for (id, pass) in [(id, ""), (id, id), (id, wrong_purpose), (other, pass)] {
            assert_eq!(request(id, pass).await, StatusCode::NOT_FOUND, "{path} for {id} with {pass}");
        }
    }
}

#[tokio::test]
async fn passes_and_sockets_end_with_their_token_or_role() {
    let node = node_with_private_videos().await;
    for change in ["revoke", "logout", "lower", "lock", "delete"] {
        let browser = Browser::invited(&node, change, "trusted").await;
        let account: Value = browser.get("/api/v1/account").await.json().await.unwrap();
        let account = format!("/api/v1/people/{}", account["id"].as_str().unwrap());
        let app = App::log_in(&node, change, PASSWORD).await.unwrap();
        // A viewer may see this video too, so only the end of the pass can close it.
        let videos = app.get(&node, MOVIES).await.unwrap();
        let [id, playback, image] = passes(&videos["Items"][1]);
        let info = app.get(&node, &format!("/Items/{id}/PlaybackInfo")).await.unwrap();
        let playlist = node
            .http_request(Method::GET, &format!("/Videos/{id}/master.m3u8?tag={playback}"))
            .send()
            .await
            .unwrap();
        let playlist = playlist.text().await.unwrap();
        let addresses = [
            format!("/Videos/{id}/stream?tag={playback}"),
            format!("/Videos/{id}/stream?PlaySessionId={}", info["PlaySessionId"].as_str().unwrap()),
            format!("/Videos/{id}/{}", playlist.lines().find(|line| line.starts_with("hls1/")).unwrap()),
            format!("/Items/{id}/Images/Primary?tag={image}"),
        ];
        for address in &addresses {
            assert_eq!(status(&node, address).await, StatusCode::OK, "{address}");
        }
        let mut socket = open_socket(&node, &app).await;
        let events = app.authorization.rsplit('"').nth(1).unwrap();
        let events =
            node.http_request(Method::GET, "/api/v1/events").bearer_auth(events).send().await.unwrap();

        let response = match change {
            "revoke" => {
                let tokens: Value = browser.get("/api/v1/account/tokens").await.json().await.unwrap();
                let token = format!("/api/v1/account/tokens/{}", tokens["items"][0]["id"].as_str().unwrap());
                browser.send(Method::DELETE, &token, &json!({})).await
            }
            "logout" => app.request(&node, Method::POST, "/Sessions/Logout").send().await.unwrap(),
            "lower" => node.post(&account, &json!({ "rank": "viewer" })).await.unwrap(),
            "lock" => node.post(&account, &json!({ "locked": "test" })).await.unwrap(),
            _ => node.http_request(Method::DELETE, &account).bearer_auth(node.token()).send().await.unwrap(),
        };
        assert!(response.status().is_success(), "{change}: {}", response.text().await.unwrap());

        for address in &addresses {
            assert_eq!(status(&node, address).await, StatusCode::NOT_FOUND, "{change}: {address}");
        }
        // A reset of the connection is an end too.
        assert!(
            tokio::time::timeout(deadline(), socket.read_to_end(&mut Vec::new())).await.is_ok(),
            "{change}: the socket"
        );
        tokio::time::timeout(deadline(), events.bytes()).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn the_sync_queue_follows_the_role_and_names_no_private_video_to_viewers() {
    let node = node_with_private_videos().await;
    let browser = Browser::invited(&node, "ada", "trusted").await;
    Browser::invited(&node, "bob", "viewer").await;
    let (ada, bob) = tokio::join!(App::log_in(&node, "ada", PASSWORD), App::log_in(&node, "bob", PASSWORD));
    let (ada, bob) = (ada.unwrap(), bob.unwrap());
    let videos = ada.get(&node, MOVIES).await.unwrap();
    let (private, shared) = (json!([videos["Items"][0]["Id"]]), json!([videos["Items"][1]["Id"]]));
    let has_both =
        async || Ok(ada.get(&node, QUEUE).await?["ItemsAdded"].as_array().is_some_and(|ids| ids.len() == 2));
    node.until("the queue has both videos", has_both).await.unwrap();

    let queue = bob.get(&node, QUEUE).await.unwrap();
    assert_eq!((&queue["ItemsAdded"], &queue["ItemsRemoved"]), (&shared, &json!([])));

    let now = ada.get(&node, "/Jellyfin.Plugin.KodiSyncQueue/GetServerDateTime").await.unwrap();
    let since = format!("{QUEUE}?LastUpdateDT={}", now["ServerDateTime"].as_str().unwrap());
    assert_eq!(ada.get(&node, &since).await.unwrap()["ItemsRemoved"], json!([]));
    let account: Value = browser.get("/api/v1/account").await.json().await.unwrap();
    node.post(&format!("/api/v1/people/{}", account["id"].as_str().unwrap()), &json!({ "rank": "viewer" }))
        .await
        .unwrap();
    let queue = ada.get(&node, &since).await.unwrap();
    assert_eq!((&queue["ItemsUpdated"], &queue["ItemsRemoved"]), (&shared, &private));
}

#[tokio::test]
async fn token_with_a_viewers_rights_gets_no_private_ids_after_a_promotion() {
    let node = node_with_private_videos().await;
    let browser = Browser::invited(&node, "ada", "viewer").await;
    let body = json!({ "name": "script", "may": "viewer" });
    let made: Value = browser.send(Method::POST, "/api/v1/account/tokens", &body).await.json().await.unwrap();
    let account: Value = browser.get("/api/v1/account").await.json().await.unwrap();
    let account = format!("/api/v1/people/{}", account["id"].as_str().unwrap());
    node.post(&account, &json!({ "rank": "trusted" })).await.unwrap().error_for_status().unwrap();

    let request = node.http_request(Method::GET, QUEUE).bearer_auth(made["token"].as_str().unwrap());
    let queue: Value = request.send().await.unwrap().json().await.unwrap();
    assert_eq!(queue["ItemsRemoved"], json!([]));
}
