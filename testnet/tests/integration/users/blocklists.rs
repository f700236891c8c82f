//! Shared blocklists: decisions of moderators apply on nodes that trust them, as soon as enough lists agree, and nowhere
//! else.

use horahora_protocol::manifest::Manifest;
use horahora_testnet::{
    cluster::{Node, fixture},
    ports::fixed_address,
};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    client::Browser,
    groups::{GROUP, form_group, request_in_group},
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
    storage::blob_path,
};

const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";
const OTHER: &str = "/api/v1/videos/niconico%3Asm2";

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
        page.contains("Blocked by the moderators of attic") && page.contains("its author asked"),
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
    assert_eq!(gone, "Blocked by the moderators of attic, whose blocklist this node trusts: spam");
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
async fn a_member_leaves_the_downloads_that_it_has_blocked_to_the_others() {
    let fixture = fixture().await.unwrap();
    let nodes = [Node::at(&fixture).await.unwrap(), Node::at(&fixture).await.unwrap()];
    form_group(&nodes).await;
    let [blocker, other] = &nodes;
    let measure = json!({ "kind": "creator", "id": "fixtube/u1", "action": "take-down", "reason": "A test" });
    blocker.post("/api/v1/measures", &measure).await.unwrap().error_for_status().unwrap();
    other.cli_json(&["pause"]).await.unwrap();
    request_in_group(blocker, &format!("{}/fixtube/watch/fxt1", fixture.site())).await;
    let has_declined = async || Ok(blocker.log().contains("Another member has to download"));
    blocker.until("the blocking node declines the download", has_declined).await.unwrap();

    other.cli_json(&["resume"]).await.unwrap();
    let plays = async || {
        let Ok(video) = other.get_as_admin("/api/v1/videos/fixtube%3Afxt1").await else { return Ok(false) };
        Ok(other.play_through(&video).await.is_ok_and(|played| played > 0))
    };
    other.until("the other member plays the video", plays).await.unwrap();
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
    decide(attic, "creator", &creator, "hide", "a letter").await;
    assert_eq!(status(attic, OTHER).await, StatusCode::FORBIDDEN, "a later block ends the exception");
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
