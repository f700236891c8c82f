//! A node without a database rebuilds it from its blobs, including the videos of other members.

use std::fs;

use horahora_protocol::Cid;
use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    stored::until_idle,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::home_nodes::{Clip, join, start};
use crate::support::{
    client::Browser,
    groups::{GROUP, group_of_two},
    imports::{import_folder, write_audio_folder},
    storage::{comments_of, restorable_videos, storage_state},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

#[tokio::test]
async fn lost_database_is_rebuilt_from_the_blobs() {
    let mut nodes = group_of_two().await;
    let (dir, own, far) =
        (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &["YTPMV"])]).await;
    write_audio_folder(own.path(), &[("sm2", "Kettle Minor", &["音MAD"])]).await;
    write_audio_folder(far.path(), &[("sm3", "Kettle Major", &["YTPMV"])]).await;
    import_folder(&nodes[1], dir.path(), Some(GROUP)).await;
    import_folder(&nodes[1], own.path(), None).await;
    import_folder(&nodes[0], far.path(), Some(GROUP)).await;
    let known =
        async || Ok(nodes[1].get_as_admin("/api/v1/videos/niconico%3Asm3").await?["manifest"].is_string());
    nodes[1].until("the other one's video is known", known).await.unwrap();
    let kept = nodes[1].cli(&["keep", "niconico:sm3", "--wait"]).await.unwrap();
    assert!(kept.status.success(), "{}", String::from_utf8_lossy(&kept.stderr));
    let ada = Browser::invited(&nodes[1], "ada", "viewer").await;
    let response =
        ada.send(Method::POST, &format!("{VIDEO}/comments"), &json!({ "text": "It boils." })).await;
    assert!(response.status().is_success());
    drop(ada);
    let settled = async || {
        let mut idle = true;
        for node in &nodes {
            idle &= node.get_as_admin("/api/v1/jobs").await?["items"].as_array().is_some_and(Vec::is_empty);
        }
        let [there, here] =
            [&nodes[0], &nodes[1]].map(async |node| node.get_as_admin("/api/v1/videos/niconico%3Asm3").await);
        // A later revision would change the videos, so that they could not be compared.
        idle &= there.await?["manifest"] == here.await?["manifest"];
        let mut whole = 0;
        for video in ["sm1", "sm2", "sm3"] {
            whole += u8::from(
                storage_state(&nodes[1], &format!("/api/v1/videos/niconico%3A{video}")).await == "whole",
            );
        }
        Ok(idle && whole == 3)
    };
    nodes[1].until("all three copies are complete", settled).await.unwrap();
    let (before, comments) = (restorable_videos(&nodes[1]).await, comments_of(&nodes[1], VIDEO).await);
    let group = nodes[1].group(GROUP).await.unwrap();

    let feeds = nodes[1].data().join(format!("blobs/feeds-{}", nodes[1].id().await.unwrap()));
    let last =
        before.iter().find(|video| video["id"] == "niconico:sm3").unwrap()["manifest"].as_str().unwrap();
    let last = last.parse::<Cid>().unwrap().to_bytes();
    let is_copied = async || Ok(fs::read(&feeds)?.windows(last.len()).any(|bytes| bytes == last));
    nodes[1].until("the blob folder has the last entry of the other node", is_copied).await.unwrap();

    let refused = nodes[1].cli(&["rebuild"]).await.unwrap();
    let why = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && why.contains("in use"), "a node that runs is left alone: {why}");
    let [attic, barn] = nodes.as_mut_slice() else { unreachable!("two") };
    attic.stop().await.unwrap();
    barn.stop().await.unwrap();
    fs::remove_dir_all(barn.data().join("db")).unwrap();
    let refused = barn.cli(&["run", "--http", "127.0.0.1:0"]).await.unwrap();
    let why = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && why.contains("Run `horahora rebuild`"), "{why}");
    let made = barn.cli_json(&["rebuild"]).await.unwrap();
    assert_eq!(
        (&made["groups"], &made["videos"], &made["lost"]),
        (&json!(2), &json!(2), &json!(0)),
        "{made}"
    );
    barn.restart().await.unwrap();
    // Without a connection, the node has its own videos and its copies, and knows the members of its group.
    assert_eq!(restorable_videos(barn).await, before);
    assert_eq!(comments_of(barn, VIDEO).await, comments);
    assert_eq!(barn.group(GROUP).await.unwrap()["members"], 2);
    assert!(barn.play_through(&barn.get_as_admin(VIDEO).await.unwrap()).await.unwrap() > 0);

    attic.restart().await.unwrap();
    let agree =
        async || Ok(barn.group(GROUP).await?["state_digest"] == attic.group(GROUP).await?["state_digest"]);
    barn.until("both agree on the group", agree).await.unwrap();
    assert_eq!(barn.group(GROUP).await.unwrap()["members"], group["members"]);
    let verified = barn.post("/api/v1/verify", &json!({})).await.unwrap().json::<Value>().await.unwrap();
    assert_eq!(verified["problems"], json!([]));
    // The node writes new entries in the group, and the other member receives them.
    let later = tempfile::tempdir().unwrap();
    write_audio_folder(later.path(), &[("sm4", "Kettle Finale", &["YTPMV"])]).await;
    import_folder(barn, later.path(), Some(GROUP)).await;
    let has_arrived = async || Ok(attic.get_as_admin("/api/v1/videos/niconico%3Asm4").await.is_ok());
    attic.until("the other node lists the newly archived video", has_arrived).await.unwrap();

    // If the old database is readable, accounts and deletions are copied from it.
    drop(Browser::invited(barn, "bob", "viewer").await);
    let deleting =
        barn.http_request(Method::DELETE, "/api/v1/videos/niconico%3Asm2").bearer_auth(barn.token());
    let deleted = deleting.json(&json!({ "reason": "a test", "last": true })).send().await.unwrap();
    assert!(deleted.status().is_success());
    barn.stop().await.unwrap();
    let made = barn.cli_json(&["rebuild"]).await.unwrap();
    assert!(made["old"].is_string(), "{made}");
    barn.restart().await.unwrap();
    let people = barn.get_as_admin("/api/v1/people").await.unwrap();
    assert!(people.to_string().contains("\"bob\""), "{people}");
    assert_ne!(storage_state(barn, "/api/v1/videos/niconico%3Asm2").await, "whole");
    assert_eq!(storage_state(barn, VIDEO).await, "whole");
}

#[tokio::test]
async fn copies_from_a_group_that_the_node_left_survive_a_rebuild() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let owner = start(&fixture, &dir.path().join("owner"), &[]).await;
    let mut friend = start(&fixture, &dir.path().join("friend"), &[]).await;
    owner.cli_json(&["group", "create", "Family", "--public"]).await.unwrap();
    join(&friend, &owner).await;
    let clip = Clip::import(&owner, &fixture, "Picnic", &["--group", "Family"]).await;
    clip.until(&friend, "held", "whole").await;
    friend.cli_json(&["group", "leave", "Family", "--force"]).await.unwrap();
    friend.stop().await.unwrap();
    friend.cli_json(&["rebuild"]).await.unwrap();
    friend.restart().await.unwrap();
    clip.until(&friend, "held", "whole").await;
}

#[tokio::test]
async fn a_deleted_video_returns_only_for_a_request_that_follows_its_deletion() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at(&fixture).await.unwrap();
    let archive = async |node: &Node, link: &str| {
        let url = format!("{}/fixtube/watch/{link}", fixture.site());
        node.cli_json(&["archive", "--household", &url]).await.unwrap();
    };
    for link in ["fx1", "fx2", "fx3", "fx1?t=1"] {
        archive(&node, link).await;
        until_idle(&node).await.unwrap();
    }
    for id in ["fixtube:fx1", "fixtube:fx2", "fixtube:fx3"] {
        node.cli_json(&["delete", id, "--force", "--yes"]).await.unwrap();
    }
    node.cli_json(&["pause"]).await.unwrap();
    archive(&node, "fx2?t=1").await;
    node.stop().await.unwrap();
    node.cli_json(&["rebuild"]).await.unwrap();
    node.restart().await.unwrap();
    // The rebuilt request for this link is not listed yet.
    archive(&node, "fx3").await;
    node.cli_json(&["resume"]).await.unwrap();
    until_idle(&node).await.unwrap();
    for (id, captures) in [("fx1", 1), ("fx2", 2), ("fx3", 2)] {
        let video = node.get_as_admin(&format!("/api/v1/videos/fixtube%3A{id}")).await.unwrap();
        assert_eq!(video["captures"].as_array().unwrap().len(), captures, "{video}");
        assert_eq!(video["held"] == "whole", captures == 2, "{video}");
    }
}

#[tokio::test]
async fn the_later_of_a_waiting_request_and_a_deletion_wins() {
    let fixture = fixture().await.unwrap();
    assert_later_action_wins(Node::at(&fixture).await.unwrap(), &fixture, &["--household"]).await;
}

#[tokio::test]
async fn a_waiting_request_does_not_bring_a_deleted_video_back_through_the_default_group() {
    let fixture = fixture().await.unwrap();
    let (node, mut friend) = tokio::try_join!(Node::at(&fixture), Node::at(&fixture)).unwrap();
    node.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    node.cli_json(&["audience", "--links", "--group", "Family"]).await.unwrap();
    friend.cli_json(&["pause", "2"]).await.unwrap();
    join(&friend, &node).await;
    // Only a group with another member gets the request. The deleted copy must be the last one.
    friend.stop().await.unwrap();
    assert_later_action_wins(node, &fixture, &[]).await;
}

async fn assert_later_action_wins(node: Node, fixture: &Fixture, audience: &[&str]) {
    let archive = async |node: &Node, link: &str| {
        let url = format!("{}/fixtube/watch/{link}", fixture.site());
        node.cli_json(&[&["archive", url.as_str()], audience].concat()).await.unwrap();
    };
    let until_stored = async |node: &Node, id: &str| {
        let path = format!("/api/v1/videos/fixtube%3A{id}");
        node.until("the video is stored", async || Ok(node.get_as_admin(&path).await?["held"] == "whole"))
            .await
            .unwrap();
    };
    for link in ["fx1", "fx2"] {
        archive(&node, link).await;
        until_stored(&node, link).await;
    }
    until_idle(&node).await.unwrap();
    node.cli_json(&["pause"]).await.unwrap();
    for id in ["fx1", "fx2"] {
        archive(&node, &format!("{id}?t=1")).await;
        node.cli_json(&["delete", &format!("fixtube:{id}"), "--force", "--yes"]).await.unwrap();
    }
    archive(&node, "fx2?t=1").await;
    node.cli_json(&["resume"]).await.unwrap();
    until_stored(&node, "fx2").await;
    until_idle(&node).await.unwrap();
    for (id, captures) in [("fx1", 1), ("fx2", 2)] {
        let video = node.get_as_admin(&format!("/api/v1/videos/fixtube%3A{id}")).await.unwrap();
        assert_eq!(video["captures"].as_array().unwrap().len(), captures, "{video}");
        assert_eq!(video["held"] == "whole", captures == 2, "{video}");
    }
}
