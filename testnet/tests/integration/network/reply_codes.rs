//! Reply codes and the mainline DHT. The tickets have no addresses, so the joining node cannot reach the inviting one.

use horahora_protocol::group::Ticket;
use horahora_testnet::cluster::Node;
use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{groups::GROUP, home_nodes::health};

const REPLY: &str = "/api/v1/groups/reply";

async fn start(options: &[&str]) -> Node {
    let usual = ["--encoders", "0", "--listen", "/ip4/127.0.0.1/udp/0/quic-v1"];
    Node::start(&[usual.as_slice(), options].concat()).await.unwrap()
}

async fn post(node: &Node, path: &str, body: &Value) -> Value {
    node.post(path, body).await.unwrap().json().await.unwrap()
}

async fn ticket_without_addresses(node: &Node) -> Value {
    let group = post(node, "/api/v1/groups", &json!({ "name": GROUP, "private": true })).await;
    let path = format!("/api/v1/groups/{}/invites", group["id"].as_str().unwrap());
    let ticket: Ticket = post(node, &path, &json!({})).await["ticket"].as_str().unwrap().parse().unwrap();
    json!({ "ticket": Ticket { addresses: Vec::new(), ..ticket }.to_string() })
}

async fn wait_for_two_members(node: &Node) {
    let has_joined = async || Ok(node.group(GROUP).await?["members"] == 2);
    node.until("the group has two members", has_joined).await.unwrap();
}

#[tokio::test]
async fn a_reply_code_connects_only_the_inviting_node() {
    let (inviter, joiner, stranger) = tokio::join!(start(&[]), start(&[]), start(&[]));
    let ticket = ticket_without_addresses(&inviter).await;
    let waiting = post(&joiner, "/api/v1/groups/join", &ticket).await;
    let code = json!({ "reply_code": waiting["reply_code"] });
    assert_eq!(joiner.get_as_admin(REPLY).await.unwrap()["joins"][0]["reply_code"], code["reply_code"]);
    let by_visitor = reqwest::Client::builder().no_proxy().build().unwrap().get(joiner.url(REPLY));
    assert_ne!(by_visitor.send().await.unwrap().status(), StatusCode::OK);

    assert_eq!(post(&joiner, REPLY, &code).await["code"], "own-reply-code");
    assert_eq!(post(&stranger, REPLY, &code).await["code"], "foreign-reply-code");
    assert_eq!(post(&inviter, REPLY, &json!({ "reply_code": "hhr1abc" })).await["code"], "bad-reply-code");
    let attempt = inviter.cli_json(&["group", "reply", code["reply_code"].as_str().unwrap()]).await.unwrap();
    assert_eq!(attempt["state"], "connected");
    wait_for_two_members(&inviter).await;

    // A new node could not reach the friend in this way, so the phrase alone would restore nothing.
    let warns = async || {
        Ok(inviter
            .get_as_admin("/api/v1/health")
            .await?
            .to_string()
            .contains("could reach none of your friends"))
    };
    inviter.until("a backup file is asked for", warns).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    inviter.cli_json(&["backup", dir.path().join("backup").to_str().unwrap()]).await.unwrap();
    assert_eq!(health(&inviter, "Backup").await, "ok");

    let code = post(&joiner, "/api/v1/groups/reply-code", &json!({})).await;
    assert_eq!(inviter.post(REPLY, &code).await.unwrap().status(), StatusCode::ACCEPTED);
    assert_eq!(post(&stranger, REPLY, &code).await["code"], "foreign-reply-code");
}

#[tokio::test]
async fn the_dht_replaces_the_reply_code() {
    let dht = mainline::Testnet::builder(5).build().unwrap();
    let hosts = dht.bootstrap.join(",");
    let options = ["--rendezvous", "--rendezvous-bootstrap", &hosts];
    let (inviter, joiner) = tokio::join!(start(&options), start(&options));
    let ticket = ticket_without_addresses(&inviter).await;
    post(&joiner, "/api/v1/groups/join", &ticket).await;
    wait_for_two_members(&inviter).await;
}

/// The library logs the same error after a successful start.
#[tokio::test]
async fn an_unreachable_dht_is_a_state_and_no_error_in_the_log() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let host = silent.local_addr().unwrap().to_string();
    let node = start(&["--rendezvous", "--rendezvous-bootstrap", &host]).await;
    let is_unreachable = async || Ok(node.get_as_admin(REPLY).await?["rendezvous"] == "unreachable");
    node.until("the DHT counts as unreachable", is_unreachable).await.unwrap();
    assert!(!node.log().contains("Could not bootstrap"), "{}", node.log());
}
