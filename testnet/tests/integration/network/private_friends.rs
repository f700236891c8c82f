//! Strangers and visitors learn neither of a node's private friends, nor the name of a node that publishes nothing.

use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp, VideoId,
    feed::FeedId,
    message::{Ask, Message as _, Names, Presence, Request, Response},
};
use horahora_testnet::{
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    hostile::{Conduct, Hostile},
    stored::until_idle,
};
use serde_json::json;

use crate::support::{
    client::Browser,
    home_nodes::{join, start},
};

const URL: &str = "https://www.nicovideo.jp/watch/sm9";
const VIDEO: &str = "niconico:sm9";

#[tokio::test]
async fn a_private_friend_is_named_only_inside_its_group() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let host = Node::at_with(&fixture, &["--name", "attic"]).await.unwrap();
    let address = host.address().await.unwrap();
    assert!(host.post("/api/v1/house", &json!({ "visitors": true })).await.unwrap().status().is_success());
    host.archive(URL).await.unwrap();
    until_idle(&host).await.unwrap();
    let stranger = Node::at_with(&fixture, &["--peer", &address]).await.unwrap();
    stranger.lists(&host.get_as_admin(&path("")).await.unwrap()).await.unwrap();

    host.cli_json(&["group", "create", "Family", "--private"]).await.unwrap();
    let friend =
        start(&fixture, &dir.path().join("friend"), &[PRODUCT_DEFAULTS, "--name", "sisters-laptop"]).await;
    let id = friend.id().await.unwrap();
    join(&friend, &host).await;
    // The friend follows the host too, and so stores and announces the public video.
    friend.cli_json(&["nodes", "--add", &address]).await.unwrap();
    host.cli_json(&["nodes", "--add", &friend.address().await.unwrap()]).await.unwrap();
    friend
        .until("the friend has the video", async || {
            friend.cli_json(&["keep", VIDEO, "--wait"]).await.map(|_| true)
        })
        .await
        .unwrap();
    let is_holder = async || Ok(host.get_as_admin(&path("/holders")).await?.to_string().contains(&id));
    host.until("the admin sees the friend's copy", is_holder).await.unwrap();

    let visitor = Browser::visitor(&host);
    let pages =
        ["/api/v1/nodes", "/api/v1/node", "/friends", "/friends/connections", "/watch/niconico%3Asm9"];
    for page in pages.map(str::to_owned).into_iter().chain([path(""), path("/holders")]) {
        let response = visitor.get(&page).await;
        assert!(response.status().is_success(), "{page}");
        let text = response.text().await.unwrap();
        assert!(!text.contains(&id) && !text.contains("sisters-laptop"), "{page} names the friend: {text}");
    }

    // A search asks every node that a response names. The friend would list itself.
    let seeker = connected_peer("seeker", &host).await;
    let key = Names::public().video(&VIDEO.parse::<VideoId>().unwrap());
    host.until("the DHT lists the video", async || Ok(seeker.providers(key.clone()).await? > 0))
        .await
        .unwrap();
    let stranger_id: NodeId = stranger.id().await.unwrap().parse().unwrap();
    seeker.met(&stranger_id).await.unwrap();
    let friend_id: NodeId = id.parse().unwrap();
    assert!(!seeker.is_connected(&friend_id), "the DHT names the friend");
    let received = public_data(&seeker, &host).await;
    assert!(contains(&received, b"attic") && !contains(&received, friend_id.public_key()));
    assert!(!contains(&received, id.as_bytes()));
    for (node, other) in [(&stranger, &friend), (&friend, &stranger)] {
        node.get_as_admin(&path("/who")).await.unwrap();
        let nodes = node.get_as_admin("/api/v1/nodes").await.unwrap().to_string();
        assert!(!nodes.contains(&other.id().await.unwrap()), "the DHT has introduced both: {nodes}");
    }

    let member = connected_peer("member", &host).await;
    super::announcements::admit(&host, &member).await;
    let meets_friend =
        async || Ok(member.providers(key.clone()).await? > 0 && member.is_connected(&friend_id));
    host.until("the DHT leads a member to the friend", meets_friend).await.unwrap();
}

#[tokio::test]
async fn strangers_get_only_the_present_name_of_a_node_that_publishes() {
    let (fixture, dir) = (fixture().await.unwrap(), tempfile::tempdir().unwrap());
    let mut node = start(&fixture, dir.path(), &["--name", "aois-laptop", "--publish", "nothing"]).await;
    let received = public_data(&connected_peer("first", &node).await, &node).await;
    assert!(!contains(&received, b"aois-laptop"));

    node.stop().await.unwrap();
    node.replace_option("--name", "Touhou archive");
    node.replace_option("--publish", "public-videos");
    node.restart().await.unwrap();
    let received = public_data(&connected_peer("second", &node).await, &node).await;
    assert!(contains(&received, b"Touhou archive") && !contains(&received, b"aois-laptop"));
    let follower = Node::at_with(&fixture, &["--peer", &node.address().await.unwrap()]).await.unwrap();
    for reader in [&node, &follower] {
        let is_renamed = async || {
            Ok(reader.get_as_admin("/api/v1/node").await?["groups"].to_string().contains("Touhou archive"))
        };
        reader.until("the node's own group has the new name", is_renamed).await.unwrap();
    }
}

fn path(end: &str) -> String {
    format!("/api/v1/videos/niconico%3Asm9{end}")
}

async fn connected_peer(name: &str, node: &Node) -> Hostile {
    let (peer, address) = (Hostile::start(name, Conduct::default()).unwrap(), node.address().await.unwrap());
    node.until("the peer is connected", async || peer.connect(&address).await.map(|_| true)).await.unwrap();
    peer
}

/// The groups, presences and entries that a node gives to a follower.
async fn public_data(peer: &Hostile, node: &Node) -> Vec<u8> {
    let id: NodeId = node.id().await.unwrap().parse().unwrap();
    let presence = peer.key().sign(Presence {
        v: 2,
        node: peer.id(),
        group: peer.group(),
        at: Timestamp(1),
        name: String::new(),
        software: String::new(),
        videos: 0,
        parts: 0,
        bytes: 0,
        free: 0,
        addresses: Vec::new(),
    });
    let ask = Ask { v: 2, presence: presence.block().1.into(), groups: Vec::new() };
    let response = peer.question(&id, &Request::Heads(ask)).await.unwrap();
    let mut received = response.encode();
    let Response::Heads(heads) = response else { panic!("every node gets the public groups") };
    assert!(!heads.groups.is_empty(), "the node has its own group");
    for group in heads.groups {
        for (node, incarnation, _) in group.feeds.unwrap_or_default() {
            let feed = FeedId { group: Cid::of(Codec::DagCbor, &group.genesis), node, incarnation };
            received.extend(peer.question(&id, &Request::Entries { feed, from: 0 }).await.unwrap().encode());
        }
    }
    received
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
