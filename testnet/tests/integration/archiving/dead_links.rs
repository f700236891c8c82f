//! The link of a deleted video leads to a copy on this node or on another one.

use horahora_testnet::cluster::{Node, fixture};
use serde_json::{Value, json};

use crate::support::{
    groups::{form_group, request_in_group},
    imports::{import_and_wait, write_audio_folder},
    sites::node_with_options,
};

const URL: &str = "https://www.nicovideo.jp/watch/sm9";
const VIDEO: &str = "/api/v1/videos/niconico%3Asm9";
const FIND: &str = "/find/niconico%3Asm9";

/// Looks for the video until a copy is found, because the other node may still be connecting.
async fn found_copy(node: &Node) -> Value {
    let path = format!("{VIDEO}/lookup");
    let found = async || {
        let lookup: Value = node.post(&path, &json!({})).await?.json().await?;
        Ok(!lookup["copies"][0].is_null())
    };
    node.until("a copy is found", found).await.unwrap();
    node.get_as_admin(&path).await.unwrap()["copies"][0].clone()
}

#[tokio::test]
async fn dead_link_is_done_on_the_node_with_the_video_and_on_its_follower() {
    let fixture = fixture().await.unwrap();
    let mut holder = Node::at(&fixture).await.unwrap();
    let made = holder.archive(URL).await.unwrap().remove(0);
    fixture.set_error("sm9", Some("removed"));
    let follower = node_with_options(&fixture, &["--peer", &holder.address().await.unwrap()]).await;
    follower.lists(&made).await.unwrap();
    for (node, url) in [(&holder, "https://www.nicovideo.jp/shorts/sm9"), (&follower, URL)] {
        let id = node.request(url).await.unwrap();
        let request = node.settled(&id, &["done", "gone"]).await.unwrap();
        assert_eq!(request["state"], "done", "{request}");
        assert_eq!(request["videos"], json!(["niconico:sm9"]));
    }
    let copied = async || {
        let video = follower.get_as_admin(VIDEO).await?;
        Ok(video["state"] == "done" && video["captures"].as_array().map_or(0, Vec::len) == 2)
    };
    follower.until("the follower has taken the copy", copied).await.unwrap();
    assert_eq!(follower.get_as_admin(VIDEO).await.unwrap()["unverified"], false);
    holder.stop().await.unwrap();
    assert!(follower.play_through(&follower.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);
}

#[tokio::test]
async fn copy_of_a_stranger_is_offered_and_stays_unverified() {
    let fixture = fixture().await.unwrap();
    let node = Node::at(&fixture).await.unwrap();
    // The stranger follows the node, which connects them without trust in the other direction.
    let stranger = node_with_options(&fixture, &["--peer", &node.address().await.unwrap()]).await;
    stranger.archive(URL).await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let id = node.request(URL).await.unwrap();
    let request = node.settled(&id, &["done", "gone"]).await.unwrap();
    assert_eq!(request["code"], "gone", "{request}");

    let copy = found_copy(&node).await;
    assert_eq!(copy["unverified"], true, "{copy}");
    let manifest = copy["manifest"].as_str().unwrap();
    let mpd = format!("{FIND}/{manifest}/manifest.mpd");
    assert!(node.get_as_admin(VIDEO).await.unwrap()["manifest"].is_null());
    let play = || node.http_request(reqwest::Method::GET, &mpd);
    assert!(play().send().await.unwrap().status().is_redirection(), "visitors must log in first");
    assert_eq!(play().bearer_auth(node.token()).send().await.unwrap().status(), 200);

    let kept = node.cli(&["keep", "niconico:sm9", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    let video = node.get_as_admin(VIDEO).await.unwrap();
    assert_eq!(video["unverified"], true, "{video}");
    assert!(video["gone_at"].is_u64(), "{video}");
    assert!(node.play_through(&video).await.unwrap() > 0);

    // The original replaces the copy when the site has the video again.
    fixture.set_error("sm9", None);
    assert_eq!(node.post(&format!("{VIDEO}/recover"), &json!({})).await.unwrap().status(), 202);
    let replaced = async || Ok(node.get_as_admin(VIDEO).await?["unverified"] == false);
    node.until("the original is shown", replaced).await.unwrap();
    assert!(node.get_as_admin(VIDEO).await.unwrap()["gone_at"].is_null());
}

#[tokio::test]
async fn copy_is_taken_from_a_node_that_only_the_dht_names() {
    let fixture = fixture().await.unwrap();
    let hub = Node::at(&fixture).await.unwrap();
    let address = hub.address().await.unwrap();
    let holder = node_with_options(&fixture, &["--peer", &address]).await;
    holder.archive(URL).await.unwrap();
    fixture.set_error("sm9", Some("removed"));
    let node = node_with_options(&fixture, &["--peer", &address, "--adopt", "any"]).await;
    found_copy(&node).await;
    node.archive(URL).await.unwrap();
    assert!(node.play_through(&node.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);
}

#[tokio::test]
async fn strangers_are_not_asked_for_the_video_of_a_private_group() {
    let fixture = fixture().await.unwrap();
    let node = node_with_options(&fixture, &["--adopt", "any"]).await;
    fixture.set_error("sm9", Some("removed"));
    let group = node.cli_json(&["group", "create", "Keepers", "--private", "--copies", "0"]).await.unwrap();
    node.post("/api/v1/requests", &json!({ "url": URL, "group": group["id"] })).await.unwrap();
    let ended = async || Ok(node.get_as_admin(VIDEO).await.is_ok_and(|video| video["state"] == "gone"));
    node.until("the capture has ended", ended).await.unwrap();
    let lookup = node.get_as_admin(&format!("{VIDEO}/lookup")).await.unwrap();
    assert!(lookup["at"].is_u64() && lookup["asked_everyone"] == false, "{lookup}");
    let page = node.bytes(FIND).await.unwrap();
    assert!(!String::from_utf8_lossy(&page).contains("No copy was found"), "visitors see no private lookup");
}

#[tokio::test]
async fn an_unpublished_dead_link_reaches_strangers_only_in_the_open_network() {
    let fixture = fixture().await.unwrap();
    let node = node_with_options(&fixture, &["--publish", "nothing"]).await;
    let stranger = node_with_options(&fixture, &["--peer", &node.address().await.unwrap()]).await;
    stranger.archive(URL).await.unwrap();
    let archive = async |id: &str, options: &[&str]| {
        fixture.set_error(id, Some("removed"));
        let output =
            node.cli(&[&["archive", "--wait", &URL.replace("sm9", id)], options].concat()).await.unwrap();
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    let not_asked = "No node outside the video's groups was asked";
    let output = archive("sm9", &[]).await;
    assert!(output.contains(not_asked), "{output}");
    let page = node.http_request(reqwest::Method::GET, FIND).bearer_auth(node.token()).send().await.unwrap();
    let page = page.text().await.unwrap();
    assert!(page.contains("No other node was asked") && page.contains("/open-network"), "{page}");

    node.post(&format!("{FIND}/open-network"), &json!({})).await.unwrap();
    let output = archive("sm10", &[]).await;
    assert!(output.contains("The nodes that were asked have no copy"), "{output}");
    let output = archive("sm11", &["--household"]).await;
    assert!(output.contains(not_asked), "{output}");
    found_copy(&node).await;
    assert!(node.cli(&["keep", "niconico:sm9", "--wait"]).await.unwrap().status.success());

    let left = node.post("/api/v1/settings", &json!({ "open_network": "false" })).await.unwrap();
    assert!(left.status().is_success());
    let output = archive("sm12", &[]).await;
    assert!(output.contains(not_asked), "{output}");
}

#[tokio::test]
async fn independent_strangers_are_counted_and_a_blocked_one_is_left_out() {
    let fixture = fixture().await.unwrap();
    let node = node_with_options(&fixture, &["--adopt", "any"]).await;
    let peer = ["--peer", &node.address().await.unwrap()];
    let strangers = [node_with_options(&fixture, &peer).await, node_with_options(&fixture, &peer).await];
    // The simulated Niconico's downloads are joined by ffmpeg, which gives the same file on both nodes.
    for stranger in &strangers {
        stranger.archive(URL).await.unwrap();
    }
    fixture.set_error("sm9", Some("removed"));
    let both = async || Ok(found_copy(&node).await["independent_nodes"] == 2);
    node.until("both strangers have answered", both).await.unwrap();

    let (blocked, other) = (strangers[0].id().await.unwrap(), strangers[1].id().await.unwrap());
    let measure = json!({ "kind": "node", "id": blocked, "action": "hide", "reason": "A test" });
    assert!(node.post("/api/v1/measures", &measure).await.unwrap().status().is_success());
    let copy = found_copy(&node).await;
    assert!(copy["node"] == json!(other) && copy["independent_nodes"] == 1, "{copy}");

    let id = node.request(URL).await.unwrap();
    assert_eq!(node.settled(&id, &["done", "gone"]).await.unwrap()["state"], "done");
    assert_eq!(node.get_as_admin(VIDEO).await.unwrap()["unverified"], true);
}

#[tokio::test]
async fn request_in_a_public_group_does_not_take_the_video_of_a_private_one() {
    let fixture = fixture().await.unwrap();
    let owner = Node::at(&fixture).await.unwrap();
    let public = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    let [member, outsider] = &public;
    let group = owner.cli_json(&["group", "create", "Family", "--private", "--copies", "0"]).await.unwrap();
    let invitation = owner.cli_json(&["invite", "--group", "Family"]).await.unwrap();
    owner.post("/api/v1/requests", &json!({ "url": URL, "group": group["id"] })).await.unwrap();
    let plays =
        async |node: &Node| node.get_as_admin(VIDEO).await.is_ok_and(|video| video["manifest"].is_string());
    owner.until("the video is archived", async || Ok(plays(&owner).await)).await.unwrap();
    member.cli_json(&["join", "--links=yes", invitation["ticket"].as_str().unwrap()]).await.unwrap();
    member.until("the member has the video", async || Ok(plays(member).await)).await.unwrap();

    fixture.set_error("sm9", Some("removed"));
    form_group(&public).await;
    request_in_group(outsider, URL).await;
    let tried = async || {
        let log = member.log();
        Ok(plays(outsider).await || log.contains("code=Gone") || log.contains("job done job=\"capture/"))
    };
    member.until("the member has tried the capture", tried).await.unwrap();
    assert!(!member.log().contains("video mirrored") && !plays(outsider).await);
}

#[tokio::test]
async fn strangers_get_all_entries_but_no_hidden_or_taken_down_video() {
    let fixture = fixture().await.unwrap();
    let (holder, dir) = (Node::at(&fixture).await.unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(dir.path(), &[("sm9", "Hidden", &[]), ("sm2", "Forbidden", &[])]).await;
    import_and_wait(&holder, dir.path()).await;
    for (id, action) in [("niconico:sm9", "hide"), ("niconico:sm2", "take-down")] {
        let measure = json!({ "kind": "video", "id": id, "action": action, "reason": "A test" });
        assert!(holder.post("/api/v1/measures", &measure).await.unwrap().status().is_success());
    }
    let last = holder.archive(&format!("{}/fixtube/watch/fxt1", fixture.site())).await.unwrap().remove(0);
    let follower = node_with_options(&fixture, &["--peer", &holder.address().await.unwrap()]).await;
    follower.lists(&last).await.unwrap();

    // No node requests a body again, so a gap would outlast the takedown.
    assert!(follower.get_as_admin("/api/v1/videos").await.unwrap().to_string().contains("Forbidden"));
    assert_eq!(follower.cli_json(&["why", "--ask", "niconico:sm2"]).await.unwrap(), json!([]));
    assert_ne!(follower.cli_json(&["why", "--ask", "fixtube:fxt1"]).await.unwrap(), json!([]));
    assert_eq!(follower.cli_json(&["why", "--ask", "niconico:sm9"]).await.unwrap(), json!([]));
    assert!(follower.play_through(&holder.get_as_admin(VIDEO).await.unwrap()).await.is_err());
}
