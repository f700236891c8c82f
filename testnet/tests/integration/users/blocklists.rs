//! Shared blocklists: decisions of moderators apply on nodes that trust them, as soon as enough lists agree, and nowhere
//! else.

use std::{fs, time::Duration};

use horahora_protocol::manifest::Manifest;
use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, group_of_two},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    storage::{blob_path, restore_from_peer, storage_state, until_sent},
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const OTHER: &str = "/api/v1/videos/niconico%3Asm2";
/// A video that the other node archived for itself.
const FOLLOWED: &str = "/api/v1/videos/niconico%3Asm3";
/// Maximum time until a node has restored lost data.
const SETTLED: Duration = Duration::from_secs(120);

async fn decide(node: &Node, kind: &str, id: &str, action: &str, reason: &str) {
    let body = json!({ "kind": kind, "id": id, "action": action, "reason": reason, "tell": true });
    let response = node.post("/api/v1/measures", &body).await.unwrap();
    assert_eq!(response.status(), StatusCode::NO_CONTENT, "{body}: {}", response.text().await.unwrap());
}

async fn weigh(node: &Node, whose: &Node, weight: u32) {
    let path = format!("/api/v1/measures/lists/{}", whose.id().await.unwrap());
    let asked =
        node.http_request(Method::PUT, &path).bearer_auth(node.token()).json(&json!({ "weight": weight }));
    assert_eq!(asked.send().await.unwrap().status(), StatusCode::NO_CONTENT);
}

async fn status(node: &Node, path: &str) -> StatusCode {
    Browser::visitor(node).get(path).await.status()
}

async fn becomes(node: &Node, path: &str, wanted: StatusCode) {
    let there = async || Ok(status(node, path).await == wanted);
    node.until(&format!("{path} answers {wanted}"), there).await.unwrap();
}

async fn shown(node: &Node) -> Vec<String> {
    let response: Value =
        Browser::visitor(node).get(&format!("{OTHER}/comments")).await.json().await.unwrap_or_default();
    let texts = response["items"].as_array().into_iter().flatten().filter_map(|item| item["text"].as_str());
    texts.map(str::to_owned).collect()
}

async fn shows(node: &Node, wanted: &[&str]) {
    node.until(&format!("{wanted:?} is shown"), async || Ok(shown(node).await == wanted)).await.unwrap();
}

async fn comment(user: &Browser<'_>, text: &str) -> StatusCode {
    user.send(Method::POST, &format!("{OTHER}/comments"), &json!({ "text": text })).await.status()
}

/// Three members that archive two videos. attic makes decisions, barn trusts its list, and cellar does not.
async fn three() -> [Node; 3] {
    fixture().await.unwrap();
    let start = async |name| {
        let address = fixed_address().unwrap();
        Node::start(&["--name", name, "--encoders", "0", "--listen", &address]).await.unwrap()
    };
    let nodes = [start("attic").await, start("barn").await, start("cellar").await];
    form_group(&nodes).await;
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["YTPMV"])],
    )
    .await;
    import_folder(&nodes[0], dir.path(), Some(GROUP)).await;
    for node in &nodes[1..] {
        let has_arrived = async || {
            Ok(node.get_as_admin(VIDEO).await?["manifest"].is_string()
                && node.get_as_admin(OTHER).await?["manifest"].is_string())
        };
        node.until("both videos are listed", has_arrived).await.unwrap();
    }
    nodes
}

#[tokio::test]
async fn blocklist_applies_only_on_nodes_that_trust_it() {
    let nodes = three().await;
    let [attic, barn, cellar] = &nodes;
    for node in [barn, cellar] {
        let rules = json!({ "threshold": 2 });
        let asked = node
            .http_request(Method::PUT, "/api/v1/measures/threshold")
            .bearer_auth(node.token())
            .json(&rules);
        assert_eq!(asked.send().await.unwrap().status(), StatusCode::NO_CONTENT);
    }
    weigh(barn, attic, 2).await;
    weigh(cellar, attic, 1).await;

    // A video is hidden, then taken down, then shown again.
    let manifest = barn.get_as_admin(VIDEO).await.unwrap()["manifest"].as_str().unwrap().to_owned();
    let mpd = format!("/media/{manifest}/manifest.mpd");
    decide(attic, "video", "niconico:sm1", "hide", "its author asked").await;
    assert_eq!(status(attic, VIDEO).await, StatusCode::FORBIDDEN, "at once where it was decided");
    becomes(barn, VIDEO, StatusCode::FORBIDDEN).await;
    let page = Browser::visitor(barn).get("/watch/niconico%3Asm1").await.html().await;
    assert!(
        page.contains("Hidden by the moderators of attic") && page.contains("its author asked"),
        "{page}"
    );
    let moderator = Browser::invited(barn, "mod", "moderator").await;
    assert_eq!(moderator.get(&mpd).await.status(), StatusCode::OK, "moderators see hidden videos");
    let found = async || {
        let found: Value = Browser::visitor(barn).get("/api/v1/search?q=Kettle").await.json().await?;
        Ok(found["total"] == 1)
    };
    barn.until("the search does not find the video", found).await.unwrap();
    decide(attic, "video", "niconico:sm1", "take-down", "a court says so").await;
    becomes(barn, VIDEO, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS).await;
    for path in [mpd.as_str(), &format!("/blobs/{manifest}")] {
        assert_eq!(
            moderator.get(path).await.status(),
            StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS,
            "{path}: for nobody"
        );
    }
    // The video also cannot be kept again or exported.
    let kept = attic.post(&format!("{VIDEO}/keep"), &json!({})).await.unwrap();
    assert_eq!(kept.status(), StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS);
    let disk = tempfile::tempdir().unwrap();
    let output = attic.cli(&["export", disk.path().join("archive.car").to_str().unwrap()]).await.unwrap();
    let output = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.contains("archive.car: 1 video,"), "the other one alone: {output}");
    // Its data is not available to users who know its addresses, either.
    let stranger = Browser::visitor(attic);
    let read = std::fs::read(blob_path(attic, &manifest.parse().unwrap())).unwrap();
    let segment = Manifest::decode(&read).unwrap().renditions[0].segments[0].cid;
    for path in [format!("/blobs/{segment}"), format!("/ipfs/{segment}?format=raw")] {
        assert_eq!(stranger.get(&path).await.status(), StatusCode::FORBIDDEN, "{path}");
    }
    assert_eq!(status(cellar, VIDEO).await, StatusCode::OK, "one list of weight 1 is not enough");
    decide(barn, "video", "niconico:sm1", "lift", "").await;
    becomes(barn, VIDEO, StatusCode::OK).await;
    weigh(cellar, barn, 1).await;
    decide(barn, "video", "niconico:sm1", "hide", "it is right").await;
    becomes(cellar, VIDEO, StatusCode::FORBIDDEN).await;
    weigh(cellar, barn, 0).await;
    assert_eq!(status(cellar, VIDEO).await, StatusCode::OK, "whom nobody trusts decides nothing");

    // A user, and a node with all its users.
    let ada = Browser::invited(cellar, "ada", "viewer").await;
    assert_eq!(comment(&ada, "buy this").await, StatusCode::CREATED);
    for node in [attic, barn] {
        shows(node, &["buy this"]).await;
    }
    let user = attic.get_as_admin(&format!("{OTHER}/comments")).await.unwrap()["items"][0]["who"].clone();
    decide(attic, "person", user.as_str().unwrap(), "hide", "spam").await;
    shows(barn, &[]).await;
    assert_eq!(shown(cellar).await, ["buy this"]);
    let gone = barn.get_as_admin(&format!("{OTHER}/comments")).await.unwrap()["items"][0]["gone"].clone();
    assert_eq!(gone, "Hidden by the moderators of attic, whose blocklist this node trusts: spam");
    assert_eq!(barn.get_as_admin(&format!("{OTHER}/comments")).await.unwrap()["count"], 0);
    decide(attic, "person", user.as_str().unwrap(), "lift", "").await;
    shows(barn, &["buy this"]).await;
    decide(attic, "node", &cellar.id().await.unwrap(), "hide", "lets everybody in").await;
    shows(barn, &[]).await;
    decide(cellar, "person", user.as_str().unwrap(), "hide", "spam").await;
    assert_eq!(comment(&ada, "again").await, StatusCode::FORBIDDEN, "whom moderators do not want is told so");

    // Everyone can read the entries of a list.
    let page = moderator.get("/people").await.html().await;
    assert!(page.contains("everything from node cellar") && page.contains("lets everybody in"), "{page}");
    let list =
        barn.get_as_admin(&format!("/api/v1/measures/lists/{}", attic.id().await.unwrap())).await.unwrap();
    let words: Vec<_> =
        list["items"].as_array().unwrap().iter().map(|row| row["reason"].as_str().unwrap()).collect();
    assert_eq!(words, ["lets everybody in", "a court says so"]);
}

#[tokio::test]
async fn blocks_made_while_disconnected_apply_after_reconnecting() {
    let mut nodes = three().await;
    weigh(&nodes[1], &nodes[0], 2).await;
    nodes[1].stop().await.unwrap();
    decide(&nodes[0], "video", "niconico:sm2", "hide", "a mistake").await;
    decide(&nodes[0], "video", "niconico:sm2", "lift", "").await;
    // A feed arrives in order, so the last decision shows that all have arrived.
    decide(&nodes[0], "video", "niconico:sm1", "hide", "its author asked").await;
    nodes[1].restart().await.unwrap();
    let hidden = async || Ok(status(&nodes[1], VIDEO).await == StatusCode::FORBIDDEN);
    nodes[1].until("the video is hidden on the other node", hidden).await.unwrap();
    assert_eq!(status(&nodes[1], OTHER).await, StatusCode::OK);
    // Entries of other nodes apply before they are on the disk. A verification syncs the database.
    nodes[1].post("/api/v1/verify", &json!({})).await.unwrap().error_for_status().unwrap();
    nodes[1].kill().await.unwrap();
    nodes[1].restart().await.unwrap();
    assert_eq!(status(&nodes[1], VIDEO).await, StatusCode::FORBIDDEN, "and stays so");
}

#[tokio::test]
async fn creator_block_hides_all_their_videos_and_local_blocks_stay_local() {
    let nodes = three().await;
    let [attic, barn, _] = &nodes;
    weigh(barn, attic, 2).await;
    let video = attic.get_as_admin(VIDEO).await.unwrap();
    let creator = format!("niconico/{}", video["creator_id"].as_str().unwrap());
    decide(attic, "creator", &creator, "hide", "re-uploads").await;
    for node in [attic, barn] {
        for path in [VIDEO, OTHER] {
            becomes(node, path, StatusCode::FORBIDDEN).await;
        }
    }
    decide(attic, "video", "niconico:sm2", "lift", "").await;
    assert_eq!(
        status(attic, OTHER).await,
        StatusCode::OK,
        "a decision on one video overrides that on its creator"
    );
    decide(attic, "creator", &creator, "lift", "").await;
    becomes(barn, OTHER, StatusCode::OK).await;

    let alone = json!({ "reason": "only here" });
    let hidden = attic.post(&format!("{VIDEO}/hidden"), &alone).await.unwrap();
    assert_eq!(hidden.status(), StatusCode::NO_CONTENT);
    // Later decisions arrive as well.
    decide(attic, "video", "niconico:sm2", "hide", "told").await;
    becomes(barn, OTHER, StatusCode::FORBIDDEN).await;
    assert_eq!(status(barn, VIDEO).await, StatusCode::OK);
    for (body, code) in [
        (json!({ "kind": "video", "id": "niconico:sm1", "action": "hide", "reason": " " }), "reason-needed"),
        (json!({ "kind": "video", "id": "niconico:sm1", "action": "burn", "reason": "x" }), "bad-change"),
        (
            json!({ "kind": "node", "id": attic.id().await.unwrap(), "action": "hide", "reason": "x" }),
            "myself",
        ),
        (json!({ "kind": "node", "id": "x", "action": "hide", "reason": "x" }), "bad-node-id"),
        (json!({ "kind": "video", "id": "niconico:sm77", "action": "hide", "reason": "x" }), "unknown-video"),
    ] {
        let response = attic.post("/api/v1/measures", &body).await.unwrap();
        assert_eq!(response.json::<Value>().await.unwrap()["code"], code, "{body}");
    }
}

/// All decisions of moderators on a node: what they see of them, what visitors get, and the settings for access.
async fn decided(node: &Node) -> Value {
    let measures = node.get_as_admin("/api/v1/measures").await.unwrap();
    let weights = measures["lists"].as_array().unwrap().iter().filter(|list| list["weight"] != 0);
    let weights: Vec<_> = weights.map(|list| json!([list["node"], list["weight"]])).collect();
    let tagged = node.get_as_admin("/api/v1/search?q=tag:pots").await.unwrap();
    let tagged = tagged["items"].as_array().unwrap().iter().map(|video| video["id"].clone());
    json!({
        "standing": measures["standing"], "threshold": measures["threshold"], "weights": weights,
        "tagged": tagged.collect::<Vec<_>>(),
        "strangers": [status(node, VIDEO).await.as_u16(), status(node, OTHER).await.as_u16()],
        "page": node.get_as_admin("/api/v1/pages/about").await.unwrap()["text"],
        "house": node.get_as_admin("/api/v1/house").await.unwrap(),
        "rests": node.get_as_admin("/api/v1/rest").await.unwrap()["rests"],
    })
}

async fn holds(node: &Node, wanted: &Value, what: &str) {
    let mut now = Value::Null;
    let same = async || {
        now = decided(node).await;
        Ok(now == *wanted)
    };
    if let Err(error) = node.until_within(SETTLED, what, same).await {
        panic!("{error}\n{now}\nbefore: {wanted}");
    }
    let page = Browser::admin(node).await.get("/people").await.html().await;
    assert!(page.contains("its author asked") && page.contains("a court says so"), "{page}");
}

async fn lose_everything(node: &mut Node) {
    node.stop().await.unwrap();
    fs::remove_dir_all(node.data()).unwrap();
    fs::create_dir(node.data()).unwrap();
}

#[tokio::test]
async fn blocks_survive_a_rebuild_a_backup_and_a_total_loss() {
    let mut nodes = group_of_two().await;
    let [attic, barn] = nodes.as_mut_slice() else { unreachable!("two") };
    let (dir, far) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    write_audio_folder(
        dir.path(),
        &[("sm1", "Kettle Symphony", &["YTPMV"]), ("sm2", "Kettle Minor", &["YTPMV"])],
    )
    .await;
    write_audio_folder(far.path(), &[("sm3", "Kettle Major", &["YTPMV"])]).await;
    import_folder(barn, dir.path(), Some(GROUP)).await;
    // The other node only follows the group of these videos, so only the group's own moderators see changes of its tags.
    import_folder(attic, far.path(), None).await;
    let followed = barn.post("/api/v1/nodes", &json!({ "address": attic.address().await.unwrap() })).await;
    assert!(followed.unwrap().status().is_success());
    for (node, video) in [(&*barn, FOLLOWED), (attic, VIDEO), (attic, OTHER)] {
        let known =
            async || Ok(node.get_as_admin(video).await.is_ok_and(|video| video["manifest"].is_string()));
        node.until("the other node lists the video", known).await.unwrap();
    }
    for video in ["niconico:sm1", "niconico:sm2"] {
        assert!(attic.cli(&["keep", video, "--wait"]).await.unwrap().status.success());
    }

    let moderator = Browser::invited(barn, "mod", "moderator").await;
    for (id, action, reason) in
        [("niconico:sm1", "hide", "its author asked"), ("niconico:sm2", "take-down", "a court says so")]
    {
        let alone = json!({ "kind": "video", "id": id, "action": action, "reason": reason, "tell": false });
        assert!(moderator.send(Method::POST, "/api/v1/measures", &alone).await.status().is_success());
    }
    let tags = json!({ "videos": ["niconico:sm3"], "add": ["pots"], "remove": ["YTPMV"] });
    assert!(moderator.send(Method::POST, "/api/v1/tags", &tags).await.status().is_success());
    drop(moderator);
    weigh(barn, attic, 2).await;
    let mut access_policy = barn.get_as_admin("/api/v1/house").await.unwrap();
    access_policy["uploads"] = json!("nobody");
    let put = async |path: &str, body: Value| {
        let asked =
            barn.http_request(Method::PUT, path).bearer_auth(barn.token()).json(&body).send().await.unwrap();
        assert!(asked.status().is_success(), "{path}");
    };
    put("/api/v1/measures/threshold", json!({ "threshold": 3 })).await;
    put("/api/v1/pages/about", json!({ "text": "Kettles only." })).await;
    assert!(barn.post("/api/v1/house", &access_policy).await.unwrap().status().is_success());
    // Imports wait in the meantime.
    assert!(barn.post("/api/v1/rest", &json!({})).await.unwrap().status().is_success());
    let later = tempfile::tempdir().unwrap();
    write_audio_folder(later.path(), &[("sm4", "Kettle Finale", &["YTPMV"])]).await;
    let asked = barn.post("/api/v1/imports", &json!({ "dir": later.path() })).await.unwrap();
    assert!(asked.status().is_success());
    let found = async || Ok(decided(barn).await["tagged"] == json!(["niconico:sm3"]));
    barn.until("the search finds the video by its new tag", found).await.unwrap();
    let before = decided(barn).await;
    assert_eq!(before["strangers"], json!([403, 451]), "{before}");
    assert_eq!((&before["threshold"], &before["rests"]), (&json!(3), &json!(true)), "{before}");

    barn.stop().await.unwrap();
    barn.cli_json(&["rebuild"]).await.unwrap();
    barn.restart().await.unwrap();
    holds(barn, &before, "a rebuild keeps what was decided").await;
    assert!(barn.cli_json(&["resume"]).await.is_ok());
    let imported = async || Ok(storage_state(barn, "/api/v1/videos/niconico%3Asm4").await == "whole");
    barn.until("the waiting imports continue", imported).await.unwrap();
    let before = decided(barn).await;

    let elsewhere = tempfile::tempdir().unwrap();
    let file = elsewhere.path().join("backup");
    barn.cli_json(&["backup", file.to_str().unwrap()]).await.unwrap();
    lose_everything(barn).await;
    barn.cli_json(&["restore", file.to_str().unwrap()]).await.unwrap();
    barn.restart().await.unwrap();
    holds(barn, &before, "so does a backup").await;

    let phrase = barn.cli_json(&["words"]).await.unwrap()["words"].as_str().unwrap().to_owned();
    until_sent(barn).await;
    lose_everything(barn).await;
    let (done, output) = restore_from_peer(barn, &attic.address().await.unwrap(), &phrase).await;
    assert!(done, "{output}");
    barn.restart().await.unwrap();
    holds(barn, &before, "so does what members keep").await;
}
