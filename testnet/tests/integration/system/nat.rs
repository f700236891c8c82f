//! Two home nodes behind routers with address translation, and one node that is reachable for all. Needs root.

use std::time::Duration;

use horahora_testnet::{
    cluster::{Node, binary, fixture, shared_dir},
    homes::{Home, HomeNode, Internet, Kind},
};
use serde_json::Value;

/// Maximum waiting time.
const LIMIT: Duration = Duration::from_secs(120);

/// The connection between the two homes.
#[derive(Clone, Copy, PartialEq)]
enum Way {
    /// The usual rules of home routers: only answers come in.
    Usual,
    /// Packets of one router never reach the other.
    Shut,
}

/// A server and two homes.
async fn network(way: Way) -> (Internet, [Home; 3]) {
    let mut internet = Internet::new().await.unwrap();
    let server = internet.add_home(Kind::Server).await.unwrap();
    let attic = internet.add_home(Kind::Plain).await.unwrap();
    let cellar = internet.add_home(Kind::Plain).await.unwrap();
    if way == Way::Shut {
        internet.separate([&attic, &cellar]).await.unwrap();
    }
    (internet, [server, attic, cellar])
}

/// A direct IPv4 address of the server's node, with this transport.
fn direct(node: &Value, server: &Home, transport: &str) -> Option<String> {
    let ip = server.public_ip().to_string();
    let addresses = node["addresses"].as_array()?.iter().filter_map(Value::as_str);
    let mut usable = addresses.filter(|a| a.contains(&ip) && !a.contains("/p2p-circuit"));
    usable.find(|a| a.contains(transport)).map(str::to_owned)
}

/// The node's IPv4 address through the relay. Such addresses are the last ones in its list.
fn circuit(node: &Value) -> Option<String> {
    let addresses = node["addresses"].as_array()?.iter().rev().filter_map(Value::as_str);
    let mut circuits = addresses.take_while(|address| address.contains("/p2p-circuit/p2p/"));
    circuits.find(|address| address.starts_with("/ip4/")).map(str::to_owned)
}

/// Type of the connection to `other`.
fn link<'a>(nodes: &'a Value, other: &HomeNode) -> Option<&'a str> {
    other.connection_in(nodes)?["link"].as_str()
}

/// A home node archives a video, and a node in another home gets a copy. Both know only the public node, to which they
/// connect over `transport`. The connection between them must become `expected`.
async fn from_home_to_home(way: Way, transport: &str, expected: &str) {
    let fixture = fixture().await.unwrap();
    let (_internet, [server, attic, cellar]) = network(way).await;
    let r = HomeNode::start(&server, "middle", &[]).await.unwrap();
    let relay = r.until(LIMIT, "node", |node| direct(node, &server, transport)).await.unwrap();
    let tools = shared_dir().unwrap().join("tools");
    let options = ["--peer", relay.as_str(), "--tools-dir", tools.to_str().unwrap()];
    let mut a = HomeNode::new(&binary().unwrap(), &attic, "attic", &options).unwrap();

    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let mut maker =
        Node::start_in(a.data(), &["--allow-private-sources", "--proxy", &proxy, &args]).await.unwrap();
    maker.archive(&format!("{}/fixtube/watch/fx1", fixture.site())).await.unwrap();
    maker.stop().await.unwrap();
    drop(maker);

    a.restart().await.unwrap();
    let to_a = a.until(LIMIT, "node", circuit).await.unwrap();
    let b = HomeNode::start(&cellar, "cellar", &options).await.unwrap();
    b.until(LIMIT, "node", |node| (node["connected"].as_u64() >= Some(1)).then_some(())).await.unwrap();
    b.cli(&["nodes", "--add", &to_a]).await.unwrap();
    b.until(LIMIT, "nodes", |nodes| (link(nodes, &a)? == expected).then_some(())).await.unwrap();
    let is_listed = |videos: &Value| {
        let mut items = videos["items"].as_array()?.iter();
        items.any(|video| video["id"] == "fixtube:fx1" && video["manifest"].is_string()).then_some(())
    };
    b.until(LIMIT, "videos", is_listed).await.unwrap();
    b.cli(&["keep", "fixtube:fx1", "--wait"]).await.unwrap();
    let report: Value =
        serde_json::from_str(&b.cli(&["doctor", "--verify", "fixtube:fx1"]).await.unwrap()).unwrap();
    assert!(report["problems"].as_array().unwrap().is_empty(), "{report}");
    assert!(report["blobs"].as_u64().unwrap() > 10, "{report}");

    let nodes = b.get("nodes").await.unwrap();
    assert_eq!(link(&nodes, &a), Some(expected), "{nodes:#}\n{}", b.log());
    let from_a = a.connection_in(&nodes).unwrap();
    assert!(from_a["bytes_in"].as_u64().unwrap() > 100_000, "{from_a}");
    let nodes = a.get("nodes").await.unwrap();
    assert_eq!(link(&nodes, &b), Some(expected), "{nodes:#}\n{}", a.log());
    for node in [&r, &a, &b] {
        let log = node.log();
        assert!(!log.contains("panicked") && !log.contains("task crashed"), "{log}");
    }
}

#[tokio::test]
async fn hole_punching_connects_two_nodes_over_tcp() {
    from_home_to_home(Way::Usual, "/tcp/", "direct").await;
}

#[tokio::test]
async fn hole_punching_connects_two_nodes_over_quic() {
    from_home_to_home(Way::Usual, "/quic-v1", "direct").await;
}

#[tokio::test]
async fn relay_carries_all_traffic_when_hole_punching_fails() {
    from_home_to_home(Way::Shut, "/tcp/", "relayed").await;
}

#[tokio::test]
async fn relay_reservation_is_renewed_after_a_restart_and_known_peers_reconnect() {
    let (_internet, [server, attic, cellar]) = network(Way::Shut).await;
    let mut r = HomeNode::start(&server, "middle", &[]).await.unwrap();
    let relay = r.until(LIMIT, "node", |node| direct(node, &server, "/tcp/")).await.unwrap();
    let a = HomeNode::start(&attic, "attic", &["--peer", &relay]).await.unwrap();
    let to_a = a.until(LIMIT, "node", circuit).await.unwrap();
    let b = HomeNode::start(&cellar, "cellar", &["--peer", &relay]).await.unwrap();
    b.until(LIMIT, "node", circuit).await.unwrap();
    b.cli(&["nodes", "--add", &to_a]).await.unwrap();
    let relayed = |nodes: &Value| (link(nodes, &a)? == "relayed").then_some(());
    b.until(LIMIT, "nodes", relayed).await.unwrap();

    r.kill();
    b.until(LIMIT, "nodes", |nodes| link(nodes, &a).is_none().then_some(())).await.unwrap();
    a.until(LIMIT, "node", |node| circuit(node).is_none().then_some(())).await.unwrap();
    r.restart().await.unwrap();
    let again = a.until(LIMIT, "node", circuit).await.unwrap();
    // Either TCP or QUIC can win, depending on which connects first.
    let through = |address: &str| address.split_once("/p2p/").map(|(_, nodes)| nodes.to_owned());
    assert_eq!(through(&again), through(&to_a));
    b.until(LIMIT, "nodes", relayed).await.unwrap();
}
