//! Nodes watch, keep and share the videos of other nodes. A real browser checks the playback where necessary.

use horahora_protocol::{Cid, manifest::Manifest};
use horahora_testnet::cluster::IN_ADVANCE;
use horahora_testnet::stored::until_idle;
use horahora_testnet::{
    cluster::{Node, fixture},
    hostile::{Conduct, Hostile},
    ports::fixed_address,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{
    altered_tools::AlteredTools,
    browser::{login_link, run_browser_script},
    home_nodes::Clip,
    sites::node_with_options,
};

const SM9: &str = "niconico:sm9";
const SM9_URL: &str = "https://www.nicovideo.jp/watch/sm9";

/// Opens a video on a node in Chromium, and plays it.
async fn watch(node: &Node, video: &str, shots: Option<&str>) -> Value {
    let path = format!("/watch/{}", video.replace(':', "%3A"));
    let args = ["--login", &login_link(node).await, "--path", &path];
    let seen = run_browser_script("watch-here.mjs", &args, shots.unwrap_or("watch-here"), &[node]).await;
    assert!(seen["watch"]["frames"].as_u64().unwrap() > 0, "{seen}");
    seen
}

/// A node that can reach only other nodes, but no source site.
async fn follower(of: &Node) -> Node {
    Node::start(&["--peer", &of.address().await.unwrap()]).await.unwrap()
}

/// Number of connected nodes.
async fn connected(node: &Node) -> u64 {
    node.get("/api/v1/node").await.unwrap()["connected"].as_u64().unwrap()
}

#[tokio::test]
async fn a_copy_that_a_viewer_has_completed_becomes_an_ordinary_file() {
    let fixture = fixture().await.unwrap();
    let author = Node::publishing_all(&fixture).await.unwrap();
    let clip = Clip::import(&author, &fixture, "Picnic", &["--public"]).await;
    let video = author.get(&clip.path).await.unwrap();
    let follower = Node::at_with(&fixture, &["--peer", &author.address().await.unwrap()]).await.unwrap();
    follower.lists(&video).await.unwrap();
    follower.play_through(&video).await.unwrap();
    let sheets = clip.manifest.storyboard.iter().flat_map(|board| 0..board.sheets.len());
    let files = ["original/0", "poster.jpg", "info.json"].map(str::to_owned);
    for file in sheets.map(|sheet| format!("storyboard/{sheet}.jpg")).chain(files) {
        follower.bytes(&format!("/media/{}/{file}", clip.cid)).await.unwrap();
    }
    clip.until(&follower, "held", "whole").await;
    let is_converted = async || Ok(follower.get_as_admin("/api/v1/storage").await?["unconverted"] == 0);
    follower.until("the copy has a file", is_converted).await.unwrap();
}

#[tokio::test]
async fn pinned_video_is_copied_completely_and_can_be_unpinned() {
    let fixture = fixture().await.unwrap();
    let mut a = Node::at(&fixture).await.unwrap();
    let (listen, peer) = (fixed_address().unwrap(), a.address().await.unwrap());
    let mut b = Node::start(&["--listen", &listen, "--peer", &peer]).await.unwrap();
    let made = a.archive(SM9_URL).await.unwrap().remove(0);
    b.lists(&made).await.unwrap();
    a.kill().await.unwrap();
    let keep = "/api/v1/videos/niconico%3Asm9/keep";
    assert_eq!(b.post(keep, &json!({})).await.unwrap().status(), 202);
    let path = "/api/v1/videos/niconico%3Asm9";
    b.until("the copy waits for a holder and shows the reason", async || {
        let kept = &b.get(path).await?["kept"];
        Ok(kept["state"] == "waiting" && kept["code"] == "no_holder" && kept["reason"].is_string())
    })
    .await
    .unwrap();
    b.kill().await.unwrap();
    b.restart().await.unwrap();
    // The node with the video restarts with another port. It knows the other node from before, so the copy is created.
    a.restart().await.unwrap();
    b.until("the video is stored completely", async || Ok(b.get(path).await?["held"] == "whole"))
        .await
        .unwrap();
    a.kill().await.unwrap();
    let video = b.get(path).await.unwrap();
    let manifest = video["manifest"].as_str().unwrap();
    assert!(b.bytes(&format!("/media/{manifest}/original/0")).await.unwrap().len() > 100_000);
    let verified = b.cli(&["--json", "doctor", "--verify"]).await.unwrap();
    let stderr = String::from_utf8_lossy(&verified.stderr);
    let report: Value =
        serde_json::from_slice(&verified.stdout).unwrap_or_else(|_| panic!("{stderr}\n{}", b.log()));
    assert!(report["problems"].as_array().unwrap().is_empty() && report["strays"] == 0, "{report}");
    until_idle(&b).await.unwrap();
    let gone =
        b.http_request(Method::DELETE, keep).bearer_auth(b.token()).json(&json!({})).send().await.unwrap();
    assert_eq!(gone.status(), 200);
    let video = b.get(path).await.unwrap();
    assert_eq!((&video["kept"], video["held"].as_str()), (&Value::Null, Some("whole")));
}

#[tokio::test]
async fn nodes_reconnect_over_tcp_or_quic_alone() {
    for listen in ["/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"] {
        let mut a = Node::start(&["--listen", listen, "--name", "a"]).await.unwrap();
        let address = a.address().await.unwrap();
        assert_eq!(address.contains("quic-v1"), listen.contains("quic-v1"), "{address}");
        // The address is a host name, without the ID of the node.
        let (place, _) = address.split_once("/p2p/").unwrap();
        let place = place.replace("/ip4/127.0.0.1", "/dns4/localhost");
        let mut b = Node::start(&["--listen", listen, "--name", "b", "--peer", &place]).await.unwrap();
        b.until("they are connected", async || Ok(connected(&b).await == 1)).await.unwrap();
        let (a_id, b_id) = (a.id().await.unwrap(), b.id().await.unwrap());
        // Both nodes get new ports. The second cannot know the address of the first, but the first finds the second.
        for (one, id, name) in [(&a, &b_id, "b"), (&b, &a_id, "a")] {
            one.until("each node has saved the address of the other", async || {
                let nodes = one.get("/api/v1/nodes").await?;
                Ok(nodes["items"][0]["node_id"] == id.as_str() && nodes["items"][0]["name"] == name)
            })
            .await
            .unwrap();
        }
        // New addresses reach the disk with a delay. This command syncs the database.
        a.cli_json(&["doctor", "--verify"]).await.unwrap();
        let before = b.get("/api/v1/nodes").await.unwrap()["items"][0]["last_seen"].clone();
        a.kill().await.unwrap();
        a.restart().await.unwrap();
        assert_ne!(a.address().await.unwrap(), address);
        b.until("the first node has announced its new address", async || {
            Ok(b.get("/api/v1/nodes").await?["items"][0]["last_seen"] != before)
        })
        .await
        .unwrap();
        let nodes = b.get("/api/v1/nodes").await.unwrap();
        assert_eq!(nodes["items"][0]["node_id"], a_id.as_str());
        assert!(nodes["items"][0]["followed"].as_bool().unwrap(), "{nodes}");
        // The second node restarts without any address in its options. The first one has kept its address.
        b.stop().await.unwrap();
        b.set_options(&["--listen", listen, "--name", "b"]);
        b.restart().await.unwrap();
        b.until("they are connected once more", async || Ok(connected(&b).await == 1)).await.unwrap();
    }
}

#[tokio::test]
async fn peers_are_added_and_removed_manually() {
    let fixture = fixture().await.unwrap();
    let a = Node::at(&fixture).await.unwrap();
    let b = Node::start(&[]).await.unwrap();
    let made = a.archive(SM9_URL).await.unwrap().remove(0);
    for (address, code) in [
        ("nonsense", "bad-address"),
        ("/ip4/127.0.0.1/tcp/9", "bad-address"),
        (b.address().await.unwrap().as_str(), "bad-address"),
    ] {
        let response = b.post("/api/v1/nodes", &json!({ "address": address })).await.unwrap();
        assert_eq!(response.status(), 400, "{address}");
        let body: Value = response.json().await.unwrap();
        assert_eq!(body["code"], code);
        assert!(body["message"].as_str().unwrap().len() > 20, "{body}");
    }
    let added = b.post("/api/v1/nodes", &json!({ "address": a.address().await.unwrap() })).await.unwrap();
    assert_eq!(added.status(), 202);
    b.lists(&made).await.unwrap();
    let path = format!("/api/v1/nodes/{}", a.id().await.unwrap());
    let forgotten =
        b.http_request(Method::DELETE, &path).bearer_auth(b.token()).json(&json!({})).send().await.unwrap();
    assert_eq!(forgotten.status(), 200);
    assert_eq!(b.get("/api/v1/videos").await.unwrap()["items"], json!([]));
    let groups = b.get("/api/v1/node").await.unwrap()["groups"].clone();
    assert_eq!(groups.as_array().unwrap().len(), 1, "{groups}");
    // A user can choose to keep the video again.
    b.post("/api/v1/nodes", &json!({ "address": a.address().await.unwrap() })).await.unwrap();
    b.lists(&made).await.unwrap();
}

#[tokio::test]
async fn video_plays_across_a_chain_of_ten_nodes_with_three_offline() {
    let fixture = fixture().await.unwrap();
    let mut chain = vec![Node::at(&fixture).await.unwrap()];
    for _ in 1..10 {
        let next = follower(chain.last().unwrap()).await;
        chain.push(next);
    }
    let first_group = chain[0].get("/api/v1/node").await.unwrap()["groups"][0]["id"].clone();
    let last = chain.last().unwrap();
    last.until("the last node follows the group of the first", async || {
        let groups = last.get("/api/v1/node").await?["groups"].clone();
        Ok(groups.as_array().is_some_and(|all| all.iter().any(|group| group["id"] == first_group)))
    })
    .await
    .unwrap();
    let video = chain[0].archive(SM9_URL).await.unwrap().remove(0);
    let last = chain.last().unwrap();
    last.until("the last node lists the video like the first", async || {
        Ok(last.get("/api/v1/videos/niconico%3Asm9").await?["manifest"] == video["manifest"])
    })
    .await
    .unwrap();
    // Three of the nodes in between are offline. They differ from run to run.
    let mut gone = Vec::new();
    while gone.len() < 3 {
        let mut byte = [0];
        getrandom::fill(&mut byte).unwrap();
        let index = 1 + usize::from(byte[0]) % 8;
        if !gone.contains(&index) {
            chain[index].kill().await.unwrap();
            gone.push(index);
        }
    }
    let last = chain.last().unwrap();
    let there = last.lists(&video).await.unwrap();
    let played = last.play_through(&there).await;
    assert!(played.is_ok_and(|bytes| bytes > 300_000), "without {gone:?}: {}", last.log());
}

mod clients {
    use super::*;

    #[tokio::test]
    async fn watched_video_is_cached_and_served_to_a_third_node() {
        let fixture = fixture().await.unwrap();
        let mut a = Node::at(&fixture).await.unwrap();
        let b = follower(&a).await;
        let made = a.archive(SM9_URL).await.unwrap().remove(0);
        let video = b.lists(&made).await.unwrap();
        assert_eq!(video["held"], "none", "{video}");
        assert_eq!(video["captures"][0]["node"], a.id().await.unwrap().as_str());
        // Only members of a group report the number of copies. Followers do not.
        for (node, ours) in [(&a, 1), (&b, 0)] {
            let now = node.get_as_admin("/api/v1/health").await.unwrap()["now"].clone();
            assert_eq!(now["videos"], 1, "{now}");
            assert_eq!((&now["ours"], &now["single"], &now["lost"]), (&ours.into(), &ours.into(), &0.into()));
        }
        watch(&b, SM9, Some("second-node")).await;
        // A browser plays only one rendition. This loads all of them, like several viewers.
        let bytes = b.play_through(&video).await.unwrap();
        assert!(fixture.served("sm9") == 1, "the origin was asked once: {}", fixture.served("sm9"));

        a.kill().await.unwrap();
        watch(&b, SM9, None).await;
        assert_eq!(b.play_through(&video).await.unwrap(), bytes);
        let c = follower(&b).await;
        let there = c.lists(&made).await.unwrap();
        watch(&c, SM9, None).await;
        assert_eq!(c.play_through(&there).await.unwrap(), bytes);
        // A part that nobody watched is not available without the only node that has it. The node reports this instead of
        // waiting.
        let original = format!("/media/{}/original/0", video["manifest"].as_str().unwrap());
        let response = b.http_request(Method::GET, &original).send().await.unwrap();
        assert_eq!(response.status(), 503);
        assert_eq!(response.json::<Value>().await.unwrap()["code"], "no-holder");
    }

    #[tokio::test]
    async fn video_plays_on_another_node_while_it_is_transcoded() {
        let fixture = fixture().await.unwrap();
        let pausing = AlteredTools::pausing_after(300_000).await;
        let a = node_with_options(&fixture, &[&pausing.options()[..], &[IN_ADVANCE]].concat()).await;
        let b = follower(&a).await;
        let id = a.request(&format!("{}/fixtube/watch/fxfilm", fixture.site())).await.unwrap();
        let path = "/api/v1/videos/fixtube%3Afxfilm";
        b.until("the capture in progress is playable", async || {
            let video = b.get(path).await?;
            // The original is published before the encode begins.
            let Some(live) = video["live"].as_str().filter(|_| video["manifest"].is_string()) else {
                return Ok(false);
            };
            Ok(b.bytes(&format!("/media/live/{live}/manifest.mpd")).await.is_ok())
        })
        .await
        .unwrap();
        let live =
            b.get(path).await.unwrap()["live"].as_str().expect("it plays before it is done").to_owned();
        let seen = watch(&b, "fixtube:fxfilm", None).await;
        let request = a.get_as_admin(&format!("/api/v1/requests/{id}")).await.unwrap();
        assert_eq!(request["state"], "running", "frames came before the job was done: {seen} {request}");
        pausing.resume();
        // A viewer who started with the manifest of the unfinished video can watch it to the end.
        a.settled(&id, &["done"]).await.unwrap();
        let made = a.get(path).await.unwrap();
        // Until the node receives the final manifest, it requests segments of a capture that is no longer in progress.
        let manifest: Cid = made["manifest"].as_str().unwrap().parse().unwrap();
        let block = a.bytes(&format!("/ipfs/{manifest}?format=raw")).await.unwrap();
        let late = Hostile::start("late peer", Conduct::default()).unwrap();
        let from = late.connect(&a.address().await.unwrap()).await.unwrap();
        let made_first =
            Manifest::decode(&block).unwrap().renditions.into_iter().find(|rung| rung.id == "v240");
        late.fetch(&from, made_first.unwrap().segments[0].cid, live.parse().unwrap()).await.unwrap();
        b.until("the manifest of the capture in progress is final", async || {
            let mpd = b.bytes(&format!("/media/live/{live}/manifest.mpd")).await?;
            Ok(String::from_utf8_lossy(&mpd).contains("type=\"static\""))
        })
        .await
        .unwrap();
        let video = b.lists(&made).await.unwrap();
        b.play_through(&video).await.unwrap();
    }
}
