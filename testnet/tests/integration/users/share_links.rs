//! Share links open one video or list without an account, and viewers suggest links to the moderators.

use horahora_testnet::cluster::{Node, fixture};
use reqwest::{Method, StatusCode, header};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD, cookie},
    imports::write_audio_folder,
};

const LINKS: &str = "/api/v1/share-links";
const SUGGESTED: &str = "/api/v1/account/suggested-links";

/// A request without an account, through a proxy that serves the node below `/v`.
async fn as_guest(node: &Node, path: &str) -> reqwest::Response {
    let request = node.http_request(Method::GET, path).header("x-forwarded-for", "203.0.113.5");
    request.header("x-forwarded-prefix", "/v").send().await.unwrap()
}

fn path_of(node: &Node, link: &Value) -> String {
    link["url"].as_str().unwrap().strip_prefix(&node.url("")).unwrap().to_owned()
}

/// The folder of the media on a link's page.
async fn media_of(node: &Node, path: &str) -> String {
    let page = as_guest(node, path).await.text().await.unwrap();
    let (_, rest) = page.split_once("data-mpd=\"/v").unwrap();
    rest.split_once("/manifest.mpd").unwrap().0.to_owned()
}

async fn json_of(user: &Browser<'_>, path: &str) -> Value {
    user.get(path).await.json().await.unwrap()
}

/// Imports the export of a deleted account, which had a link to a list and a suggested link.
async fn assert_links_move_with_the_account(node: &Node, export: &Value) {
    let invitation = node.post("/api/v1/invitations", &json!({ "rank": "trusted" })).await.unwrap();
    let invitation: Value = invitation.json().await.unwrap();
    let body = json!({ "name": "ada", "password": PASSWORD, "code": invitation["code"], "account": export });
    let moved = Browser::visitor(node).send(Method::POST, "/api/v1/people", &body).await;
    assert_eq!(moved.status(), StatusCode::CREATED);
    let ada = Browser::with(node, cookie(&moved));
    let (links, suggested) = (json_of(&ada, LINKS).await, json_of(&ada, SUGGESTED).await);
    for list in [&links, &suggested] {
        assert_eq!(list["items"].as_array().unwrap().len(), 1, "{list}");
    }
    assert_eq!(suggested["items"][0]["state"], "waiting", "{suggested}");
    let page = as_guest(node, &path_of(node, &links["items"][0])).await.text().await.unwrap();
    assert!(page.contains("Open Kettle") && !page.contains("Family Dinner"), "{page}");
}

async fn assert_links_end_with_their_videos(node: &Node) {
    let deletion = json!({ "reason": "space", "last": true });
    let takedown =
        json!({ "kind": "video", "id": "niconico:sm1", "action": "take-down", "reason": "A test" });
    for (video, method, route, body) in [
        ("niconico:sm2", Method::DELETE, "/api/v1/videos/niconico%3Asm2", deletion),
        ("niconico:sm1", Method::POST, "/api/v1/measures", takedown),
    ] {
        let link = node.post(LINKS, &json!({ "video": video })).await.unwrap();
        let page = path_of(node, &link.json::<Value>().await.unwrap());
        let media = media_of(node, &page).await;
        let paths = [page, format!("{media}/manifest.mpd"), format!("{media}/a0/1.m4s")];
        for path in &paths {
            assert_eq!(as_guest(node, path).await.status(), StatusCode::OK, "{video}: {path}");
        }
        let request = node.http_request(method, route).bearer_auth(node.token()).json(&body);
        request.send().await.unwrap().error_for_status().unwrap();
        for path in &paths {
            assert_eq!(as_guest(node, path).await.status(), StatusCode::NOT_FOUND, "{video}: {path}");
        }
    }
}

#[tokio::test]
async fn link_opens_only_videos_that_its_user_may_publish() {
    fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0"]).await.unwrap();
    node.admit_visitors(false).await.unwrap();
    for (video, audience) in [(("sm1", "Open Kettle"), "--public"), (("sm2", "Family Dinner"), "--household")]
    {
        let dir = tempfile::tempdir().unwrap();
        write_audio_folder(dir.path(), &[(video.0, video.1, &[])]).await;
        node.cli_json(&["import", dir.path().to_str().unwrap(), audience]).await.unwrap();
    }
    let (viewer, ada) =
        (Browser::invited(&node, "bob", "viewer").await, Browser::invited(&node, "ada", "trusted").await);
    for (user, video) in [(&viewer, "niconico:sm1"), (&ada, "niconico:sm2")] {
        let refused = user.send(Method::POST, LINKS, &json!({ "video": video })).await;
        assert_eq!(refused.status(), StatusCode::FORBIDDEN, "{video}");
    }

    let link = node.cli_json(&["share", "niconico:sm2", "--days", "1"]).await.unwrap();
    assert!(link["warning"].as_str().unwrap().contains("only on this computer"), "{link}");
    let private = path_of(&node, &link);
    let page = as_guest(&node, &private).await.text().await.unwrap();
    assert!(page.contains("Family Dinner") && !page.contains("Open Kettle"), "{page}");
    assert!(["/search", "/login", "/api/", "/watch/"].iter().all(|path| !page.contains(path)), "{page}");
    let media = media_of(&node, &private).await;
    let segment = as_guest(&node, &format!("{media}/a0/1.m4s")).await;
    assert_eq!(segment.status(), StatusCode::OK);
    assert_eq!(segment.headers()[header::CACHE_CONTROL], "private, no-store");
    let bare = media.strip_prefix(&private).unwrap();
    for path in [format!("{media}/info.json"), format!("{media}/original/0"), format!("{bare}/a0/1.m4s")] {
        assert!(as_guest(&node, &path).await.status().is_client_error(), "{path}");
    }

    // A list's link leaves out the video that its user may not publish.
    let list = json!({ "name": "Mixed", "videos": ["niconico:sm2", "niconico:sm1"] });
    let list: Value = ada.send(Method::POST, "/api/v1/account/lists", &list).await.json().await.unwrap();
    let created = ada.form("/share-links", &[("list", list["id"].as_str().unwrap())]).await;
    assert_eq!(created.status(), StatusCode::SEE_OTHER);
    let own = json_of(&ada, LINKS).await;
    assert_eq!(own["items"].as_array().unwrap().len(), 1, "{own}");
    let mixed = path_of(&node, &own["items"][0]);
    let page = as_guest(&node, &format!("{mixed}?v=niconico%3Asm2")).await.text().await.unwrap();
    assert!(page.contains("Open Kettle") && !page.contains("Family Dinner"), "{page}");
    assert_eq!(as_guest(&node, &format!("{mixed}{bare}/a0/1.m4s")).await.status(), StatusCode::NOT_FOUND);

    let id = link["id"].as_str().unwrap();
    let stranger = ada.send(Method::DELETE, &format!("{LINKS}/{id}"), &json!({})).await;
    assert_eq!(stranger.status(), StatusCode::NOT_FOUND);
    node.cli_json(&["share", "--revoke", id]).await.unwrap();
    let suggestion = json!({ "url": "https://www.nicovideo.jp/watch/sm9" });
    assert!(ada.send(Method::POST, SUGGESTED, &suggestion).await.status().is_success());
    let export = json_of(&ada, "/api/v1/account/export").await;
    let left = ada.send(Method::DELETE, "/api/v1/account", &json!({ "password": PASSWORD })).await;
    assert_eq!(left.status(), StatusCode::NO_CONTENT);
    assert_eq!(as_guest(&node, &format!("{media}/a0/1.m4s")).await.status(), StatusCode::NOT_FOUND);
    for path in [&private, &mixed] {
        let ended = as_guest(&node, path).await;
        assert_eq!(ended.status(), StatusCode::NOT_FOUND);
        let page = ended.text().await.unwrap();
        assert!(page.contains("This link does not work") && !page.contains("<form"), "{page}");
        assert!(!node.log().contains(path.as_str()));
    }
    for path in [LINKS, "/api/v1/suggested-links"] {
        assert_eq!(node.get_as_admin(path).await.unwrap()["items"], json!([]), "{path}");
    }
    assert_links_move_with_the_account(&node, &export).await;
    assert_eq!(as_guest(&node, &mixed).await.status(), StatusCode::NOT_FOUND, "the old address stays closed");
    assert_links_end_with_their_videos(&node).await;
}

#[tokio::test]
async fn suggested_link_is_requested_only_after_approval() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let node = Node::at(&fixture).await.unwrap();
    let bob = Browser::invited(&node, "bob", "viewer").await;
    let moderator = Browser::invited(&node, "mod", "moderator").await;
    let page = bob.get("/add?text=sm9").await.text().await.unwrap();
    assert!(page.contains("id=\"suggest-link\""), "{page}");
    let file = bob.send(Method::POST, SUGGESTED, &json!({ "url": "file:///videos" })).await;
    assert_eq!(file.status(), StatusCode::BAD_REQUEST);
    let mut paths = Vec::new();
    for url in ["https://www.nicovideo.jp/watch/sm9", "sm10"] {
        let made: Value =
            bob.send(Method::POST, SUGGESTED, &json!({ "url": url })).await.json().await.unwrap();
        paths.push(format!("/api/v1/suggested-links/{}", made["id"].as_str().unwrap()));
    }
    let requests =
        async || node.get_as_admin("/api/v1/requests").await.unwrap()["items"].as_array().unwrap().len();
    assert_eq!(requests().await, 0);
    let page = moderator.get("/downloads?filter=approval").await.text().await.unwrap();
    assert!(page.contains("watch/sm10"), "{page}");

    let (approve, decline) =
        (json!({ "approved": true }), json!({ "approved": false, "reason": "Too long" }));
    assert_eq!(bob.send(Method::POST, &paths[0], &approve).await.status(), StatusCode::FORBIDDEN);
    assert_eq!(moderator.send(Method::POST, &paths[0], &approve).await.status(), StatusCode::NO_CONTENT);
    assert_eq!(moderator.send(Method::POST, &paths[1], &decline).await.status(), StatusCode::NO_CONTENT);
    assert_eq!(moderator.send(Method::POST, &paths[1], &approve).await.status(), StatusCode::NOT_FOUND);
    assert_eq!(requests().await, 1);
    let page = bob.get("/suggested-links").await.text().await.unwrap();
    assert!(page.contains("Approved") && page.contains("Too long"), "{page}");
    assert_eq!(json_of(&bob, "/api/v1/account/export").await["suggested_links"].as_array().unwrap().len(), 2);
}
