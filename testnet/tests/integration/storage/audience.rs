//! Personal videos move only with consent, and their owner can take them back.

use std::fs;

use horahora_protocol::manifest::Manifest;
use horahora_testnet::stored::{files_in, flip_bit, locate};
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    html::ReadHtml,
    sites::node_with_options,
    storage::{blob_path, storage_state, until_copied},
};

pub(super) async fn start(fixture: &Fixture) -> Node {
    node_with_options(fixture, &["--listen", &fixed_address().unwrap()]).await
}

pub(super) async fn create_group(node: &Node, args: &[&str]) -> String {
    let group = node.cli_json(&[&["group", "create"], args].concat()).await.unwrap();
    group["id"].as_str().unwrap().to_owned()
}

pub(super) async fn join(node: &Node, founder: &Node) {
    let ticket = founder.cli_json(&["invite"]).await.unwrap();
    node.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().unwrap()]).await.unwrap();
}

pub(super) async fn output(node: &Node, args: &[&str]) -> String {
    let done = node.cli(args).await.unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8_lossy(&done.stdout).into_owned()
}

/// Imports a folder with one home video. Returns the video's ID.
pub(super) async fn import(node: &Node, fixture: &Fixture, name: &str, options: &[&str]) -> String {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join(format!("{name}.mp4")), fixture.tiny_file(name).await.unwrap()).unwrap();
    output(node, &[&["import", dir.path().to_str().unwrap()], options].concat()).await;
    let videos = node.get_as_admin("/api/v1/videos").await.unwrap();
    let video = videos["items"].as_array().unwrap().iter().find(|video| video["title"] == name);
    video.unwrap()["id"].as_str().unwrap().to_owned()
}

pub(super) async fn visibility(node: &Node, video: &str) -> Value {
    node.get_as_admin(&format!("/api/v1/videos/{video}")).await.unwrap()["visibility"].clone()
}

pub(super) async fn until_visibility(node: &Node, video: &str, expected: &str) {
    node.until(&format!("{video} is {expected}"), async || Ok(visibility(node, video).await == expected))
        .await
        .unwrap();
}

pub(super) async fn until_stored(node: &Node, video: &str) {
    let is_stored = async || Ok(storage_state(node, &format!("/api/v1/videos/{video}")).await == "whole");
    node.until("the node has a complete copy", is_stored).await.unwrap();
}

/// Moves one video as a selection. Returns the code with which it was skipped.
async fn bulk_move(node: &Node, video: &str, options: Value) -> Value {
    let created = node.post("/api/v1/selections", &json!({ "action": "move", "videos": [video] })).await;
    let selection: Value = created.unwrap().json().await.unwrap();
    let path = format!("/api/v1/selections/{}", selection["id"].as_str().unwrap());
    node.post(&format!("{path}/start"), &options).await.unwrap().error_for_status().unwrap();
    node.until("the move has ended", async || Ok(node.get_as_admin(&path).await?["state"] == "finished"))
        .await
        .unwrap();
    node.get_as_admin(&path).await.unwrap()["skipped"][0]["code"].clone()
}

#[tokio::test]
async fn personal_and_marked_videos_move_only_with_their_consent() {
    let fixture = fixture().await.unwrap();
    let mut node = start(&fixture).await;
    let wedding = import(&node, &fixture, "wedding", &["--household"]).await;
    // A withdrawal of all personal videos chooses Household for none of them.
    let birthday = import(&node, &fixture, "birthday", &["--public"]).await;
    output(&node, &["audience", "--withdraw", "personal"]).await;
    let admin = Browser::admin(&node).await;
    let form = [
        ("group", ""),
        ("name", "Friends"),
        ("role", "member"),
        ("days", "7"),
        ("uses", "1"),
        ("videos", "yes"),
    ];
    // The first ticket creates the group, and reloading its page creates no second one.
    for _ in 0..2 {
        let page = admin.form("/groups/invite", &form).await.html().await;
        assert!(page.contains("hh1") && !page.contains("Personal videos: 2"), "{page}");
        assert!(page.contains("Friends") && !page.contains("Friends and 1 more"), "{page}");
    }
    let group = node.group("Friends").await.unwrap()["id"].as_str().unwrap().to_owned();
    let page = admin.form(&format!("/groups/{group}/bring"), &[]).await.html().await;
    assert!(["Keep them here", "wedding", "birthday"].iter().all(|text| page.contains(text)), "{page}");
    import(&node, &fixture, "wedding", &[]).await;

    assert_eq!(node.cli_json(&["group", "add-videos"]).await.unwrap()["kept_personal"][0]["id"], birthday);
    let printed = output(&node, &["group", "add-videos", "--personal", "yes"]).await;
    node.kill().await.unwrap();
    node.restart().await.unwrap();
    let (moved, kept) = printed.split_once("for the household only").unwrap();
    assert!(moved.contains("birthday") && kept.contains("wedding"), "{printed}");
    until_visibility(&node, &birthday, "group").await;
    assert_eq!(
        bulk_move(&node, &wedding, json!({ "group": group, "personal": true })).await,
        "private-video"
    );

    node.stop().await.unwrap();
    fs::remove_dir_all(node.data().join("db")).unwrap();
    output(&node, &["rebuild"]).await;
    node.restart().await.unwrap();
    assert_eq!(node.cli_json(&["group", "add-videos"]).await.unwrap()["kept_private"][0]["id"], wedding);
    assert_eq!(visibility(&node, &wedding).await, "private");
    let added = node.cli_json(&["group", "add-videos", "--household"]).await.unwrap();
    assert_eq!((&added["videos"], &added["kept_personal"][0]["id"]), (&json!(0), &json!(wedding)));
    output(&node, &["group", "add-videos", "--household", "--personal", "yes"]).await;
    until_visibility(&node, &wedding, "group").await;
}

#[tokio::test]
async fn selected_personal_videos_move_while_the_ticket_stays_open() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let wedding = import(&node, &fixture, "wedding", &[]).await;
    let birthday = import(&node, &fixture, "birthday", &[]).await;
    let group = create_group(&node, &["Friends", "--private"]).await;
    let issued = node.cli_json(&["invite"]).await.unwrap();
    let (admin, ticket) = (Browser::admin(&node).await, issued["ticket"].as_str().unwrap());
    let form = [("do", "selected"), ("ticket", ticket), ("video", birthday.as_str())];
    for (fields, expected) in [(&form[..2], "No video was selected"), (&form[..], "Adding 1 video")] {
        let page = admin.form(&format!("/groups/{group}/bring"), fields).await.html().await;
        assert!([expected, "ticket-made", ticket].iter().all(|text| page.contains(text)), "{page}");
    }
    until_visibility(&node, &birthday, "group").await;
    assert_eq!(visibility(&node, &wedding).await, "private");
}

#[tokio::test]
async fn the_people_page_follows_publications_and_withdrawals() {
    let fixture = fixture().await.unwrap();
    let node = start(&fixture).await;
    let admin = Browser::admin(&node).await;
    assert!(admin.get("/people").await.html().await.contains("Strangers see nothing"));
    import(&node, &fixture, "wedding", &["--public"]).await;
    assert!(admin.get("/people").await.html().await.contains("1 public video is personal"));
    let page = admin.form("/sharing", &[("do", "all")]).await.html().await;
    assert!(page.contains("Strangers see nothing"), "{page}");
}

#[tokio::test]
async fn a_member_that_was_offline_deletes_a_video_that_was_taken_back() {
    let fixture = fixture().await.unwrap();
    let (owner, mut friend) = tokio::join!(start(&fixture), start(&fixture));
    create_group(&owner, &["Friends", "--private"]).await;
    join(&friend, &owner).await;
    let video = import(&owner, &fixture, "wedding", &["--group", "Friends"]).await;
    until_copied(&owner, &friend, &format!("/api/v1/videos/{video}")).await;
    assert!(!friend.cli(&["audience", &video, "--household"]).await.unwrap().status.success());

    let details = owner.get_as_admin(&format!("/api/v1/videos/{video}")).await.unwrap();
    let block = fs::read(blob_path(&owner, &details["manifest"].as_str().unwrap().parse().unwrap())).unwrap();
    let segment = Manifest::decode(&block).unwrap().renditions[0].segments[0].cid;
    flip_bit(&owner, &segment).unwrap();
    let refusal = owner.cli(&["audience", &video, "--household"]).await.unwrap();
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("no complete, intact copy"), "{refusal:?}");
    assert_eq!(visibility(&owner, &video).await, "group");
    until_stored(&owner, &video).await;

    friend.stop().await.unwrap();
    let is_alone = async || {
        Ok(owner.get_as_admin("/api/v1/nodes").await?.to_string().matches("\"connected\":true").count() == 0)
    };
    owner.until("the friend is offline", is_alone).await.unwrap();
    let printed = output(&owner, &["audience", &video, "--household"]).await;
    assert!(printed.contains("Could not reach") && printed.contains("may not delete"), "{printed}");
    assert_eq!(visibility(&owner, &video).await, "private");
    assert!(locate(&friend, &segment).is_ok());
    friend.restart().await.unwrap();
    friend
        .until("the copy is deleted", async || {
            Ok(locate(&friend, &segment).is_err() && files_in(&friend.data().join("blobs/videos")).is_empty())
        })
        .await
        .unwrap();
    assert_eq!(friend.get_as_admin("/api/v1/videos").await.unwrap()["items"], json!([]));
    assert_eq!(owner.cli_json(&["group", "add-videos"]).await.unwrap()["videos"], 0);

    output(&owner, &["audience", &video, "--group", "Friends"]).await;
    until_stored(&friend, &video).await;
}

#[tokio::test]
async fn wanted_videos_move_to_the_group() {
    let fixture = fixture().await.unwrap();
    let (owner, friend) = tokio::join!(start(&fixture), start(&fixture));
    fixture.set_error("sm9", Some("removed"));
    owner.request("https://www.nicovideo.jp/watch/sm9").await.unwrap();
    fixture.set_error("sm2002", Some("removed"));
    let mylist = owner.request("https://www.nicovideo.jp/mylist/2").await.unwrap();
    owner.settled(&mylist, &["done"]).await.unwrap();
    let until_wanted = async |node: &Node| {
        let has_both = async || {
            Ok(node.get_as_admin("/api/v1/wanted").await?["items"].as_array().map(Vec::len) == Some(2))
        };
        node.until("both videos are wanted", has_both).await.unwrap();
    };
    until_wanted(&owner).await;
    create_group(&owner, &["Friends", "--private"]).await;
    assert_eq!(owner.cli_json(&["group", "add-videos"]).await.unwrap()["requests"], 2);
    join(&friend, &owner).await;
    until_wanted(&friend).await;
    until_wanted(&owner).await;
}

#[tokio::test]
async fn a_moved_subscription_neither_narrows_nor_pauses_that_of_another_member() {
    const TAG: &str = "https://www.nicovideo.jp/tag/CLUB_2";
    let fixture = fixture().await.unwrap();
    let (owner, friend) = tokio::join!(start(&fixture), start(&fixture));
    for node in [&owner, &friend] {
        output(node, &["pause"]).await;
    }
    let requests = async |node: &Node| {
        node.get_as_admin("/api/v1/requests").await.unwrap()["items"].as_array().unwrap().clone()
    };
    create_group(&owner, &["Friends", "--private"]).await;
    output(&owner, &["follow", TAG, "--all", "--group", "Friends", "--without-tags", "spam"]).await;
    let shared = requests(&owner).await.remove(0);
    output(&friend, &["follow", TAG, "--title", "piano"]).await;
    let own = requests(&friend).await.remove(0);
    output(&friend, &["downloads", "pause", own["id"].as_str().unwrap()]).await;
    join(&friend, &owner).await;
    let has_arrived =
        async || Ok(requests(&friend).await.iter().any(|request| request["options"] == shared["options"]));
    friend.until("the group's subscription has arrived", has_arrived).await.unwrap();

    assert_eq!(friend.cli_json(&["group", "add-videos"]).await.unwrap()["requests"], 1);
    friend
        .until("the subscription has moved", async || Ok(requests(&friend).await.len() == 1))
        .await
        .unwrap();
    let moved = requests(&friend).await.remove(0);
    assert_eq!((&moved["stand"], &moved["options"]), (&json!("active"), &shared["options"]));
}

#[tokio::test]
async fn the_overview_of_sharing_names_public_groups() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    let overview = async || String::from_utf8(node.cli(&["audience"]).await.unwrap().stdout).unwrap();
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    assert!(!overview().await.contains("public group"));
    node.cli_json(&["group", "create", "Open", "--public", "--copies", "0"]).await.unwrap();
    node.cli_json(&["archive", "--wait", "https://www.nicovideo.jp/watch/sm9", "--group", "Open"])
        .await
        .unwrap();
    assert!(overview().await.contains("Everybody, in the public group Open: 1 video from this node."));
}
