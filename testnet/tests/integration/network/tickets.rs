//! Tickets have the public address of their node, work as links, and name the reason if they cannot work.

use horahora_protocol::group::Ticket;
use horahora_testnet::cluster::Node;

use crate::support::client::Browser;

const LOOPBACK: &str = "/ip4/127.0.0.1/tcp/0";

#[tokio::test]
async fn ticket_of_a_local_node_has_a_warning_and_works_as_a_link() {
    let server = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    server.set_nonblocking(true).unwrap();
    let stun = server.local_addr().unwrap().to_string();
    let inviter = Node::start(&["--listen", LOOPBACK, "--stun-servers", &stun]).await.unwrap();
    let joiner = Node::start(&["--listen", LOOPBACK]).await.unwrap();
    inviter.cli_json(&["group", "create", "Keepers", "--private"]).await.unwrap();
    let made = inviter.cli_json(&["invite", "--group", "Keepers"]).await.unwrap();
    assert_eq!(made["situation"], "local-only");
    assert!(made["warnings"][0].as_str().unwrap().contains("only on this computer"), "{made}");
    let notes = made["notes"].as_array().unwrap();
    assert!(notes.len() == 1 && notes[0].as_str().unwrap().starts_with("Encrypted copies are on."), "{made}");
    assert!(server.recv(&mut [0; 100]).is_err(), "a node on loopback contacts no STUN server");

    let link = made["link"].as_str().unwrap();
    let (page, secret) = link.split_once('#').unwrap();
    assert!(page.ends_with("/groups/ticket") && made["ticket"] == secret, "{link}");
    assert!(Browser::visitor(&inviter).get("/groups/ticket").await.status().is_success());
    assert_eq!(joiner.cli_json(&["join", "--links=yes", link]).await.unwrap()["state"], "joined");
}

#[tokio::test]
async fn public_address_comes_first_in_a_ticket() {
    let options = ["--listen", LOOPBACK, "--public-address", "127.0.0.2:5000"];
    let node = Node::start(&options).await.unwrap();
    node.cli_json(&["group", "create", "Keepers", "--public"]).await.unwrap();
    let made = node.cli_json(&["invite", "--group", "Keepers"]).await.unwrap();
    let ticket: Ticket = made["ticket"].as_str().unwrap().parse().unwrap();
    assert!(ticket.addresses[0].starts_with("/ip4/127.0.0.2/tcp/5000/p2p/"), "{:?}", ticket.addresses);
    let info = node.get_as_admin("/api/v1/node").await.unwrap();
    assert_eq!(info["situation"], "unknown", "a setting is no evidence");
}
