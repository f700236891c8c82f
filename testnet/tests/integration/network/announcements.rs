//! Announcements in the DHT and by gossip. Each test closes all other paths, and also shows the result without the announcement.

use std::{collections::BTreeMap, net::UdpSocket, sync::Arc};

use data_encoding::HEXLOWER;
use horahora_protocol::{
    Cid, Codec, NodeId, Timestamp, VideoId,
    entry::{Body, Profile, kind_of},
    feed::{FeedId, Head},
    group::{Change, Genesis, GroupChange, GroupKey, Ticket},
    manifest::Manifest,
    message::{Gossip, Message, Names, Request, Response},
};
use horahora_testnet::{
    chaos::clock,
    cluster::{LOG_MESSAGES, Node, fixture},
    fixture::Fixture,
    hostile::{Chronicle, Conduct, Hostile, Story},
    ports::fixed_address,
    stored::until_idle,
};
use reqwest::{Method, StatusCode};
use serde_bytes::ByteBuf;
use serde_json::{Value, json};

use crate::support::{
    groups::GROUP,
    home_nodes::{Clip, join},
};

const URL: &str = "https://www.nicovideo.jp/watch/sm9";
/// Number of other nodes from which a node sends its records, instead of keeping them.
const LARGE_DHT: usize = 16;
/// Time after which the key of a new segment is announced.
const SEGMENT_DELAY_S: i64 = 60;

/// A node of the open network requests blobs only from members, followed nodes and those that the DHT lists. The holder
/// is neither a member nor followed. It announces nothing while it is in the open network itself.
#[tokio::test]
async fn segment_is_found_only_through_the_dht() {
    let fixture = fixture().await.unwrap();
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let bootstrap = silent.local_addr().unwrap().to_string();
    let open_network = ["--open-network", "--rendezvous-bootstrap", &bootstrap];
    let mut author = Node::at(&fixture).await.unwrap();
    let hub = Node::at(&fixture).await.unwrap();
    let (author_address, hub_address) = (author.address().await.unwrap(), hub.address().await.unwrap());
    let peers = ["--peer", &author_address, "--peer", &hub_address];
    let viewer = Node::at_with(&fixture, &[&peers[..], &open_network[..]].concat()).await.unwrap();
    let (listen, proxy, viewer_address) =
        (fixed_address().unwrap(), fixture.proxy(), viewer.address().await.unwrap());
    let options = [&peers[..], &["--peer", &viewer_address, "--listen", &listen, "--proxy", &proxy]].concat();
    let mut holder = Node::start(&options).await.unwrap();

    author.archive(URL).await.unwrap();
    until_idle(&author).await.unwrap();
    let (video, manifest) = manifest_of(&author).await;
    let cid = video["manifest"].as_str().unwrap();
    let path =
        |rendition: usize, file: &str| format!("/media/{cid}/{}/{file}", manifest.renditions[rendition].id);
    let (first, second) = (path(0, "1.m4s"), path(1, "1.m4s"));
    holder.lists(&video).await.unwrap();
    let (first_bytes, second_bytes) =
        (holder.bytes(&first).await.unwrap(), holder.bytes(&second).await.unwrap());
    // This fetches the manifest, so that the viewer lacks only segments.
    viewer.lists(&video).await.unwrap();
    viewer.bytes(&path(0, "init.mp4")).await.unwrap();
    author.kill().await.unwrap();

    let finds_first = async || Ok(viewer.bytes(&first).await? == first_bytes);
    viewer.until("a segment that the holder has fetched is found", finds_first).await.unwrap();

    let holder_id = holder.id().await.unwrap();
    holder.stop().await.unwrap();
    until_connected(&viewer, &holder_id, false).await;
    holder.set_options(&[&options[..], &open_network[..]].concat());
    holder.restart().await.unwrap();
    until_connected(&viewer, &holder_id, true).await;
    assert_eq!(holder.bytes(&second).await.unwrap(), second_bytes);
    let response = viewer.http_request(Method::GET, &second).send().await.unwrap();
    assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE, "a connection alone is not enough");
    assert_eq!(response.json::<Value>().await.unwrap()["code"], "no-holder");

    holder.stop().await.unwrap();
    holder.set_options(&options);
    holder.restart().await.unwrap();
    let finds_second = async || Ok(viewer.bytes(&second).await? == second_bytes);
    viewer.until("a segment that the holder had at its start is found", finds_second).await.unwrap();
}

#[tokio::test]
async fn dht_records_follow_the_groups_of_a_video_and_the_size_of_the_dht() {
    let fixture = fixture().await.unwrap();
    let mut node = Node::at_with(&fixture, &["--publish", "nothing"]).await.unwrap();
    clock::restart_with_own_clock(&mut node).await.unwrap();
    let address = node.address().await.unwrap();
    let video = node.archive(URL).await.unwrap().remove(0);
    until_idle(&node).await.unwrap();
    let id: VideoId = video["id"].as_str().unwrap().parse().unwrap();
    let keys = [Names::public().video(&id), Names::public().shard(&id)];
    let count =
        async || node.get_as_admin("/api/v1/node").await.unwrap()["announced"]["keys"].as_u64().unwrap();
    assert_eq!(count().await, 0, "Household videos are not announced");

    // The removal of a member replaces the group's key, and with it the DHT keys of its videos.
    create_group(&node, GROUP, true).await;
    let clip = Clip::import(&node, &fixture, "wedding", &["--group", GROUP]).await;
    let wedding: VideoId = clip.id.parse().unwrap();
    let [peer, former] = ["member", "former"].map(|name| Hostile::start(name, Conduct::default()).unwrap());
    let genesis = admit(&node, &peer).await;
    admit(&node, &former).await;
    node.cli_json(&["group", "remove", &former.id().to_string(), "--force"]).await.unwrap();
    let has_new_keys = async || {
        let (_, chronicle) = record_gossip(&node, &peer, genesis.clone()).await;
        let Some(key) = group_key(&chronicle, 2) else { return Ok(false) };
        Ok(peer.providers(Names::private(&key).video(&wedding)).await? > 0)
    };
    node.until("the DHT lists the private video under its new key", has_new_keys).await.unwrap();
    // One key each for the shard, the video and the manifest.
    let current = 3 + clip.manifest.blobs().len() as u64;
    node.until("the old keys are dropped", async || Ok(count().await == current)).await.unwrap();

    create_group(&node, "Everybody", false).await;
    assert_eq!(peer.providers(keys[0].clone()).await.unwrap(), 0, "the video is not public yet");
    node.cli_json(&["group", "add-videos", "Everybody", "--household", "--personal", "yes"]).await.unwrap();
    for key in &keys {
        let is_listed = async || Ok(peer.providers(key.clone()).await? > 0);
        node.until("the DHT lists the shared video", is_listed).await.unwrap();
        assert!(!peer.stores_record(key.clone()).await.unwrap(), "in a small DHT, a node keeps its records");
    }
    // A search also succeeds by the keys of the video, so only this question depends on the key of a segment.
    let (_, manifest) = manifest_of(&node).await;
    let segment = Names::public().blob(&manifest.renditions[0].segments[0].cid);
    clock::set_with_timers(node.data(), SEGMENT_DELAY_S, SEGMENT_DELAY_S).unwrap();
    let is_listed = async || Ok(peer.providers(segment.clone()).await? > 0);
    node.until("the DHT lists a segment under its own key", is_listed).await.unwrap();

    let mut peers = vec![peer];
    for number in 0..LARGE_DHT {
        let peer = Hostile::start(&format!("DHT node {number}"), Conduct::default()).unwrap();
        peer.address().await.unwrap();
        connect(&node, &peer, &address).await;
        peers.push(peer);
    }
    for key in &keys {
        let is_sent = async || {
            for peer in &peers {
                if peer.stores_record(key.clone()).await? {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        node.until("another node of the large DHT stores the record", is_sent).await.unwrap();
    }
}

#[tokio::test]
async fn segment_is_found_only_through_gossip() {
    let fixture = fixture().await.unwrap();
    for is_private in [false, true] {
        relay_gossip(&fixture, is_private).await;
    }
}

/// The author and the reader are never online together after the import. A test peer carries the author's message,
/// entries and blobs between them. In comparisons, that peer reports only the author's first entry, and it uses no DHT record.
async fn relay_gossip(fixture: &Fixture, is_private: bool) {
    let mut author = Node::at_with(fixture, &[LOG_MESSAGES]).await.unwrap();
    let mut reader = Node::at(fixture).await.unwrap();
    create_group(&author, GROUP, is_private).await;
    join(&reader, &author).await;
    let courier = Hostile::start("courier", Conduct::default()).unwrap();
    let genesis = admit(&author, &courier).await;
    let group = Cid::of(Codec::DagCbor, &genesis);
    let knows_all = async || Ok(reader.group(GROUP).await?["members"] == 3);
    reader.until("the reader knows all members", knows_all).await.unwrap();
    reader.stop().await.unwrap();
    if !is_private {
        subscribe(&author, &courier, &group).await;
    }

    let clip = Clip::import(&author, fixture, "wedding", &["--group", GROUP]).await;
    let (gossip, chronicle) = record_gossip(&author, &courier, genesis).await;
    let mut blobs = BTreeMap::new();
    for cid in clip.manifest.blobs().iter().map(|blob| blob.cid).chain([clip.cid]) {
        blobs.insert(cid, courier.fetch(&node_id(&author).await, cid, clip.cid).await.unwrap());
    }
    let rendition = &clip.manifest.renditions[0];
    let (segment, bytes) =
        (format!("/media/{}/{}/1.m4s", clip.cid, rendition.id), blobs[&rendition.segments[0].cid].clone());
    author.kill().await.unwrap();
    // A new peer has no message in its cache that it could offer too early.
    drop(courier);
    let courier = Hostile::start("courier", Conduct::default()).unwrap();
    let marker = empty_group(&courier);
    let marker_id = marker.group.to_string();
    // A comparison handles `own` first, so the marker shows that it has passed the author's group.
    let story = Story {
        own: Some(chronicle),
        learned: Some(marker),
        manifest: Some((clip.cid, clip.manifest.clone())),
        blobs,
    };
    courier.behave(|conduct| conduct.story = Arc::new(story));
    reader.restart().await.unwrap();
    let address = courier.address().await.unwrap();
    reader.post("/api/v1/nodes", &json!({ "address": address })).await.unwrap();
    let has_compared =
        async || Ok(reader.get_as_admin("/api/v1/node").await?["groups"].to_string().contains(&marker_id));
    reader.until("the reader has compared its feeds with the courier", has_compared).await.unwrap();
    let get = async |path: &str| {
        reader.http_request(Method::GET, path).bearer_auth(reader.token()).send().await.unwrap()
    };
    for path in [&clip.path, &segment] {
        assert_eq!(get(path).await.status(), StatusCode::NOT_FOUND, "a comparison alone is not enough");
    }

    if is_private {
        let id = node_id(&reader).await;
        courier.met(&id).await.unwrap();
        assert_eq!(courier.question(&id, &Request::News { group, gossip }).await.unwrap(), Response::Heard);
    } else {
        courier.gossip(&group, &gossip.encode()).await.unwrap();
    }
    clip.until(&reader, "title", "wedding").await;
    assert_eq!(get(&segment).await.bytes().await.unwrap(), bytes);
}

/// Waits for the author's message about its last entry. Returns it with all entries, but with the head of the first one.
async fn record_gossip(author: &Node, peer: &Hostile, genesis: Vec<u8>) -> (Gossip, Chronicle) {
    let id = node_id(author).await;
    let message_from = |seq: u64| -> Option<(FeedId, Gossip)> {
        peer.received_gossip().into_iter().find_map(|gossip| {
            let (feed, _) = *gossip.heads.iter().find(|(feed, head)| feed.node == id && head.seq >= seq)?;
            Some((feed, gossip))
        })
    };
    author.until("the author sends gossip", async || Ok(message_from(0).is_some())).await.unwrap();
    let (feed, _) = message_from(0).unwrap();
    let Response::Entries(entries) = peer.question(&id, &Request::Entries { feed, from: 0 }).await.unwrap()
    else {
        panic!("a member gets the entries")
    };
    let last = entries.len() as u64 - 1;
    author
        .until("the author announces its last entry", async || Ok(message_from(last).is_some()))
        .await
        .unwrap();
    let head = Head { seq: 0, entry: Cid::of(Codec::DagCbor, &entries[0].entry) };
    (message_from(last).unwrap().1, Chronicle { group: feed.group, genesis, feed, head, entries })
}

/// The video at [`URL`], once it is public, and its manifest.
async fn manifest_of(node: &Node) -> (Value, Manifest) {
    let video = node.get("/api/v1/videos/niconico%3Asm9").await.unwrap();
    let path = format!("/ipfs/{}?format=raw", video["manifest"].as_str().unwrap());
    (video, Manifest::decode(&node.bytes(&path).await.unwrap()).unwrap())
}

/// The key with this number among the entries of a private group.
fn group_key(chronicle: &Chronicle, number: u32) -> Option<GroupKey> {
    chronicle.entries.iter().find_map(|blocks| {
        match Body::decode(&kind_of(&blocks.entry)?, blocks.body.as_ref()?).ok()? {
            Body::Group(GroupChange { change: Change::Key(key), .. }) if key.number == number => Some(key),
            _ => None,
        }
    })
}

/// Subscribes to a group. The subscription has arrived when a later message on the same stream is in the node's log.
async fn subscribe(node: &Node, peer: &Hostile, group: &Cid) {
    let empty = Gossip { v: 1, heads: Vec::new(), growing: Vec::new(), claims: Vec::new() }.encode();
    peer.subscribe(group).await.unwrap();
    peer.gossip(group, &empty).await.unwrap();
    let line = format!("received the message {}", HEXLOWER.encode(&empty));
    node.until("the node has the subscription", async || Ok(node.log().contains(&line))).await.unwrap();
}

/// A public group of the peer, without videos.
fn empty_group(peer: &Hostile) -> Chronicle {
    let (founder, name) = (peer.id(), "Marker".to_owned());
    let profile = Body::Profile(Profile { v: 1, name: name.clone(), software: "hostile/1".to_owned() });
    let genesis = Genesis { v: 1, founder, name, public: true, at: Timestamp(1), nonce: vec![0; 16] };
    Chronicle::write(peer.key(), &peer.key().sign(genesis).block().1, 1, &[profile]).unwrap()
}

async fn create_group(node: &Node, name: &str, is_private: bool) {
    let options = json!({ "name": name, "private": is_private, "copies": 0 });
    assert!(node.post("/api/v1/groups", &options).await.unwrap().status().is_success());
}

/// Makes the peer a member of the node's only group. Returns the group's genesis.
pub(super) async fn admit(node: &Node, peer: &Hostile) -> Vec<u8> {
    let invited = node.cli_json(&["invite"]).await.unwrap();
    let ticket: Ticket = invited["ticket"].as_str().unwrap().parse().unwrap();
    let redemption = ByteBuf::from(ticket.redeem(peer.key(), 1).unwrap().block().1);
    connect(node, peer, &node.address().await.unwrap()).await;
    let request = Request::Join { invite: ticket.invite.clone(), redemption };
    let Response::Joined { genesis } = peer.question(&node_id(node).await, &request).await.unwrap() else {
        panic!("the ticket is valid")
    };
    genesis.into_vec()
}

/// The peer alone gives up sooner than a node on a busy computer may need.
async fn connect(node: &Node, peer: &Hostile, address: &str) {
    node.until("the peer is connected", async || peer.connect(address).await.map(|_| true)).await.unwrap();
}

async fn until_connected(node: &Node, other: &str, is_wanted: bool) {
    let is_as_wanted = async || {
        let nodes = node.get_as_admin("/api/v1/nodes").await?;
        let is_identified = |item: &Value| item["software"].as_str().is_some_and(|name| !name.is_empty());
        let mut items = nodes["items"].as_array().into_iter().flatten();
        Ok(items.any(|item| item["node_id"] == other && is_identified(item)) == is_wanted)
    };
    node.until(&format!("the connection to the holder is {is_wanted}"), is_as_wanted).await.unwrap();
}

async fn node_id(node: &Node) -> NodeId {
    node.id().await.unwrap().parse().unwrap()
}
