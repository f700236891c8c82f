//! The family on a member's node watches the group's videos, and each person can keep videos for themselves.

use horahora_testnet::{
    cluster::{Node, fixture},
    jellyfin_app::App,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::{Browser, PASSWORD},
    imports::write_audio_folder,
    uploads::upload,
};

async fn read(user: &Browser<'_>, path: &str) -> Value {
    user.get(path).await.json().await.unwrap()
}

/// Waits until the list of videos, the search and the list of users agree on the number of videos that a user sees.
async fn wait_until_user_sees(node: &Node, user: &Browser<'_>, count: usize) {
    let name = read(user, "/api/v1/account").await["name"].take();
    let agree = async || {
        let users = node.get_as_admin("/api/v1/people").await?;
        Ok(users["items"]
            .as_array()
            .unwrap()
            .iter()
            .any(|user| user["name"] == name && user["videos"] == count)
            && read(user, "/api/v1/search").await["total"] == count
            && read(user, "/api/v1/videos").await["items"].as_array().unwrap().len() == count)
    };
    node.until(&format!("{name} sees {count} videos"), agree).await.unwrap();
}

#[tokio::test]
async fn viewers_see_a_new_group_unless_the_group_or_the_node_refuses() {
    let site = fixture().await.unwrap();
    let (founder, friend) = (Node::at(&site).await.unwrap(), Node::at(&site).await.unwrap());
    founder.cli_json(&["group", "create", "Keepers", "--private"]).await.unwrap();
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    friend.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Tea", &[])]).await;
    founder.cli_json(&["import", dir.path().to_str().unwrap(), "--group", "Keepers"]).await.unwrap();

    let child = Browser::invited(&friend, "child", "viewer").await;
    wait_until_user_sees(&friend, &child, 1).await;
    let video = read(&child, "/api/v1/videos/niconico:sm1").await;
    let file = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
    assert_eq!(child.get(&file).await.status(), StatusCode::OK);
    assert_eq!(Browser::visitor(&friend).get(&file).await.status(), StatusCode::NOT_FOUND);
    assert!(!read(&child, "/api/v1/groups").await.to_string().contains("Keepers"), "viewers see no members");

    friend.post("/api/v1/house", &json!({ "sign_up": "open" })).await.unwrap().error_for_status().unwrap();
    let form = Browser::visitor(&friend).get("/sign-up?code=abc").await.text().await.unwrap();
    assert!(form.contains(r#"value="abc""#), "an open sign-up keeps the code of an invitation");
    let stranger = Browser::signed_up(&friend, "stranger", "").await;
    wait_until_user_sees(&friend, &stranger, 0).await;
    assert_eq!(stranger.get(&file).await.status(), StatusCode::NOT_FOUND);
    let users = friend.get_as_admin("/api/v1/people").await.unwrap();
    let user = users["items"].as_array().unwrap().iter().find(|user| user["name"] == "stranger").unwrap();
    let path = format!("/api/v1/people/{}", user["id"].as_str().unwrap());
    friend.post(&path, &json!({ "rank": "viewer" })).await.unwrap().error_for_status().unwrap();
    wait_until_user_sees(&friend, &stranger, 1).await;

    let again = founder.cli(&["import", dir.path().to_str().unwrap(), "--only-me"]).await.unwrap();
    assert!(String::from_utf8_lossy(&again.stdout).contains("still shared: Tea"), "{again:?}");

    for (node, option, choice, count) in
        [(&friend, "--here", "no", 0), (&friend, "--here", "yes", 1), (&founder, "--everywhere", "no", 0)]
    {
        node.cli_json(&["group", "viewers", option, choice]).await.unwrap();
        wait_until_user_sees(&friend, &child, count).await;
    }
    for option in ["--here", "--everywhere"] {
        assert!(!friend.cli(&["group", "viewers", option, "yes"]).await.unwrap().status.success());
    }
    assert_eq!(child.get(&file).await.status(), StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn only_me_videos_stay_with_their_owner_after_the_database_is_lost() {
    let site = fixture().await.unwrap();
    let mut node = Node::at(&site).await.unwrap();
    node.cli_json(&["group", "create", "Keepers", "--private"]).await.unwrap();
    let (owner, other) =
        (Browser::invited(&node, "ada", "trusted").await, Browser::invited(&node, "bob", "moderator").await);
    let form = owner.get("/add?kind=files").await.text().await.unwrap();
    assert!(form.contains(r#"<option value="default:private" selected>"#), "no group gets a file unasked");
    let path = upload(&owner, "Diary", "me", &site.tiny_file("diary").await.unwrap()).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Tea", &[])]).await;
    node.cli_json(&["import", dir.path().to_str().unwrap(), "--only-me"]).await.unwrap();
    wait_until_user_sees(&node, &owner, 1).await;
    assert!(owner.send(Method::POST, &path, &json!({ "title": "My diary" })).await.status().is_success());
    assert_eq!(node.cli_json(&["group", "add-videos"]).await.unwrap()["videos"], 0);
    wait_until_user_sees(&node, &other, 0).await;
    assert!(other.get("/api/v1/safety").await.text().await.unwrap().contains("Invite another node"));
    assert_eq!(other.get(&path).await.status(), StatusCode::NOT_FOUND);
    let video = read(&owner, "/api/v1/videos").await["items"][0].take();
    let file = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
    assert_eq!(
        (owner.get(&file).await.status(), other.get(&file).await.status()),
        (StatusCode::OK, StatusCode::NOT_FOUND)
    );
    let app = App::log_in(&node, "ada", PASSWORD).await.unwrap();
    assert_eq!(
        app.get(&node, "/Items?Recursive=true&IncludeItemTypes=Movie").await.unwrap()["TotalRecordCount"],
        1
    );

    node.stop().await.unwrap();
    std::fs::remove_dir_all(node.data().join("db")).unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    wait_until_user_sees(&node, &Browser::invited(&node, "root", "admin").await, 2).await;
    let newcomer = Browser::invited(&node, "eve", "trusted").await;
    wait_until_user_sees(&node, &newcomer, 0).await;
    for (option, count) in [("--household", 1), ("--only-me", 0)] {
        node.cli_json(&["audience", "niconico:sm1", option]).await.unwrap();
        wait_until_user_sees(&node, &newcomer, count).await;
    }
}
