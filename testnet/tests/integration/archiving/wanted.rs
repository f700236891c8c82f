//! The wanted list holds dead links until a copy appears.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::youtube::watch_url,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    groups::{GROUP, form_group, request_in_group},
    imports::{import_folder, write_audio_folder},
    sites::node_with_options,
    youtube::Setup,
};

const URL: &str = "https://www.nicovideo.jp/watch/sm9";
const VIDEO: &str = "/api/v1/videos/niconico%3Asm9";
const WANTED: &str = "/api/v1/wanted";

async fn until_wanted(node: &Node, count: usize) -> Value {
    let listed =
        async || Ok(node.get_as_admin(WANTED).await?["items"].as_array().map(Vec::len) == Some(count));
    node.until("the wanted list has its length", listed).await.unwrap();
    node.get_as_admin(WANTED).await.unwrap()["items"][0].clone()
}

/// Waits until a video has this number of captures, and is marked as gone from its site.
async fn until_saved(node: &Node, path: &str, captures: usize) {
    let is_saved = async || {
        let video = node.get_as_admin(path).await?;
        let finished = video["captures"].as_array().filter(|_| video["state"] == "done");
        Ok(finished.map(Vec::len) == Some(captures) && video["gone_at"].is_u64())
    };
    node.until("the video is saved from deletion", is_saved).await.unwrap();
}

async fn until_page_has(node: &Node, path: &str, words: &str) {
    let shown = async || {
        let page = node.http_request(Method::GET, path).bearer_auth(node.token()).send().await?;
        Ok(page.text().await?.contains(words))
    };
    node.until("the page has the news", shown).await.unwrap();
}

#[tokio::test]
async fn wanted_video_is_offered_and_recovered_when_its_holder_connects() {
    let fixture = fixture().await.unwrap();
    let holder = Node::at(&fixture).await.unwrap();
    holder.archive(URL).await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let node = Node::at(&fixture).await.unwrap();
    node.request(URL).await.unwrap();
    let wanted = until_wanted(&node, 1).await;
    assert!(wanted["id"] == "niconico:sm9" && wanted["offers"] == 0, "{wanted}");

    // The holder follows the node, so it stays a stranger to it.
    holder.post("/api/v1/nodes", &json!({ "address": node.address().await.unwrap() })).await.unwrap();
    until_page_has(&node, "/downloads?filter=missing", "Copy offered:").await;
    until_page_has(&node, "/downloads", "There is news about").await;
    node.post("/api/v1/nodes", &json!({ "address": holder.address().await.unwrap() })).await.unwrap();
    until_wanted(&node, 0).await;
    until_page_has(&node, "/downloads?filter=missing", "Recovered:").await;
}

#[tokio::test]
async fn wanted_list_is_hidden_from_visitors_and_can_be_edited() {
    let fixture = fixture().await.unwrap();
    let node = node_with_options(&fixture, &[]).await;
    fixture.set_error("sm9", Some("removed"));
    let group = node.cli_json(&["group", "create", "Keepers", "--private", "--copies", "0"]).await.unwrap();
    let request = json!({ "url": URL, "group": group["id"] });
    node.post("/api/v1/requests", &request).await.unwrap();
    let wanted = until_wanted(&node, 1).await;
    // A new request retries nothing while the listing is still running.
    node.settled(wanted["requests"][0].as_str().unwrap(), &["gone"]).await.unwrap();
    assert!(node.http_request(Method::GET, WANTED).send().await.unwrap().status().is_client_error());
    assert_eq!(node.cli_json(&["missing"]).await.unwrap()["items"][0]["id"], "niconico:sm9");
    node.cli_json(&["missing", "--remove", "niconico:sm9"]).await.unwrap();
    until_wanted(&node, 0).await;
    node.post("/api/v1/requests", &request).await.unwrap();
    until_wanted(&node, 1).await;
}

#[tokio::test]
async fn members_share_the_wanted_list_until_one_of_them_imports_the_video() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let members = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&members).await;
    request_in_group(&members[0], URL).await;
    for member in &members {
        assert_eq!(until_wanted(member, 1).await["id"], "niconico:sm9");
    }
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm9", "From an old disk", &[])]).await;
    import_folder(&members[1], dir.path(), Some(GROUP)).await;
    for member in &members {
        until_wanted(member, 0).await;
        until_saved(member, VIDEO, 1).await;
    }
    until_page_has(&members[0], "/downloads?filter=missing", "From an old disk").await;
}

#[tokio::test]
async fn private_import_fulfils_no_request_of_another_group_until_a_user_shares_it() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let members = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    let [owner, member] = &members;
    form_group(&members).await;
    owner.cli_json(&["group", "create", "Family", "--private", "--copies", "0"]).await.unwrap();
    owner.post("/api/v1/requests", &json!({ "url": URL, "group": "public" })).await.unwrap();
    request_in_group(member, URL).await;
    let asked_twice = async || {
        Ok(owner.get_as_admin(WANTED).await?["items"][0]["requests"].as_array().map(Vec::len) == Some(2))
    };
    owner.until("two public groups want the video", asked_twice).await.unwrap();

    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm9", "From an old disk", &[])]).await;
    import_folder(owner, dir.path(), Some("Family")).await;
    // Later revisions and the review of the wanted list have their chance to publish it.
    until_page_has(owner, "/downloads?filter=missing", "Recovered:").await;
    let is_idle = async || Ok(owner.get_as_admin("/api/v1/jobs").await?["items"] == json!([]));
    owner.until("all jobs are done", is_idle).await.unwrap();
    // Pasting the link is no decision to share the file.
    let other = owner.cli_json(&["group", "create", "Club", "--public", "--copies", "0"]).await.unwrap();
    let pasted = owner.post("/api/v1/requests", &json!({ "url": URL, "group": other["id"] })).await.unwrap();
    let pasted: Value = pasted.json().await.unwrap();
    owner.settled(pasted["id"].as_str().unwrap(), &["done"]).await.unwrap();
    let video = owner.get_as_admin("/api/v1/videos/niconico%3Asm9").await.unwrap();
    assert!(video["visibility"] == "group" && video["groups"].as_array().map(Vec::len) == Some(1), "{video}");
    until_wanted(member, 1).await;

    import_folder(owner, dir.path(), Some(GROUP)).await;
    until_wanted(member, 0).await;
}

#[tokio::test]
async fn deleted_entry_of_a_playlist_is_wanted() {
    let setup = Setup::start().await;
    setup.youtube().set(json!({ "playlists": { "PLfixture_own": ["removed____"] } }));
    let request = setup.node.request("https://www.youtube.com/playlist?list=PLfixture_own").await.unwrap();
    let wanted = until_wanted(&setup.node, 1).await;
    let request = setup.node.get_as_admin(&format!("/api/v1/requests/{request}")).await.unwrap();
    assert!(
        wanted["id"] == "youtube:removed____" && wanted["requests"] == json!([request["id"]]),
        "{wanted}"
    );
}

#[tokio::test]
async fn follower_copies_deleted_youtube_videos_by_link_and_by_playlist() {
    let mut setup = Setup::start().await;
    let follower = setup.another_node().await;
    follower.post("/api/v1/nodes", &json!({ "address": setup.node.address().await.unwrap() })).await.unwrap();
    setup.youtube().set(json!({ "playlists": { "PLfixture_own": ["in_playlist"] } }));
    let playlist = "https://www.youtube.com/playlist?list=PLfixture_own".to_owned();
    let mut paths = Vec::new();
    for (id, link) in [("single_link", watch_url("single_link")), ("in_playlist", playlist)] {
        setup.set(id, json!({}));
        follower.lists(&setup.archive(id).await).await.unwrap();
        setup.set(id, json!({ "refusal": "removed" }));
        follower.request(&link).await.unwrap();
        let path = format!("/api/v1/videos/youtube%3A{id}");
        until_saved(&follower, &path, 2).await;
        paths.push(path);
    }
    setup.node.stop().await.unwrap();
    for path in paths {
        assert!(follower.play_through(&follower.get_as_admin(&path).await.unwrap()).await.unwrap() > 0);
    }
}

#[tokio::test]
async fn import_of_a_followed_node_is_copied_and_later_members_see_the_deletion() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let mut holder = Node::at(&fixture).await.unwrap();
    let node = node_with_options(&fixture, &["--peer", &holder.address().await.unwrap()]).await;
    node.request(URL).await.unwrap();
    until_wanted(&node, 1).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm9", "From an old disk", &[])]).await;
    import_folder(&holder, dir.path(), None).await;
    until_saved(&node, VIDEO, 2).await;
    holder.stop().await.unwrap();
    assert!(node.play_through(&node.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);

    let members = [node, Node::at(&fixture).await.unwrap()];
    form_group(&members).await;
    members[0].cli_json(&["group", "add-videos", GROUP]).await.unwrap();
    until_saved(&members[1], VIDEO, 1).await;
}

#[tokio::test]
async fn dead_link_of_a_site_from_a_plugin_is_wanted_until_the_site_has_it_again() {
    let fixture = fixture().await.unwrap();
    fixture.set_error("fxt1", Some("removed"));
    let (node, link) = (Node::at(&fixture).await.unwrap(), format!("{}/fixtube/watch/fxt1", fixture.site()));
    let request = node.request(&link).await.unwrap();
    assert_eq!(until_wanted(&node, 1).await["id"], "fixtube:fxt1");
    // A new request retries nothing while the listing is still running.
    node.settled(&request, &["gone"]).await.unwrap();
    fixture.set_error("fxt1", None);
    assert_eq!(node.archive(&link).await.unwrap()[0]["gone_at"], Value::Null);
}
