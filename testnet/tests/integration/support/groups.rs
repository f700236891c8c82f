//! Groups of test nodes.

use horahora_testnet::{
    cluster::{Node, fixture},
    fixture::Fixture,
    ports::fixed_address,
};
use reqwest::StatusCode;
use serde_json::{Value, json};

pub(crate) const GROUP: &str = "Keepers";

/// Creates one group of some nodes, in which all members decide. Each is invited by the previous one. Many tests start with this, so it uses the API:
/// starting the command line would take longer than the rest.
pub(crate) async fn form_group(nodes: &[Node]) {
    let post = async |node: &Node, path: &str, body: Value| {
        let response = node.post(path, &body).await.unwrap();
        assert!(response.status().is_success(), "{path}: {}", response.text().await.unwrap());
        response.json::<Value>().await.unwrap()
    };
    post(&nodes[0], "/api/v1/groups", json!({ "name": GROUP, "private": false, "copies": 0 })).await;
    let path = format!("/api/v1/groups/{}", nodes[0].group(GROUP).await.unwrap()["id"].as_str().unwrap());
    post(&nodes[0], &format!("{path}/charter"), json!({ "admins_decide": false })).await;
    post(&nodes[0], &format!("{path}/policy"), json!({ "members_invite": true })).await;
    for (last, node) in nodes.iter().zip(&nodes[1..]) {
        let group = last.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
        let options = json!({ "role": "member", "expires_s": 3_600, "uses": 1 });
        let ticket = post(last, &format!("/api/v1/groups/{group}/invites"), options).await["ticket"].take();
        let join = async || {
            Ok(post(node, "/api/v1/groups/join", json!({ "ticket": ticket, "links": true })).await["state"]
                == "joined")
        };
        node.until("the node has joined the group", join).await.unwrap();
    }
    for node in nodes {
        let all = async || Ok(node.group(GROUP).await?["members"] == nodes.len());
        node.until("every node knows all members", all).await.unwrap();
    }
}

/// Starts a node with the default settings. It keeps its address after a restart.
pub(crate) async fn home_node(fixture: &Fixture, name: &str) -> Node {
    let (proxy, listen) = (fixture.proxy(), fixed_address().unwrap());
    Node::start(&["--proxy", &proxy, "--name", name, "--listen", &listen]).await.unwrap()
}

/// Two members of a group with fixed addresses.
pub(crate) async fn group_of_two() -> Vec<Node> {
    fixture().await.unwrap();
    let mut nodes = Vec::new();
    for name in ["attic", "barn"] {
        let address = fixed_address().unwrap();
        let options = ["--name", name, "--encoders", "0", "--listen", &address];
        nodes.push(Node::start(&options).await.unwrap());
    }
    form_group(&nodes).await;
    nodes
}

pub(crate) async fn group_of_three(options: &[&str]) -> Vec<Node> {
    fixture().await.unwrap();
    let mut nodes = Vec::new();
    for name in ["attic", "barn", "cellar"] {
        let address = fixed_address().unwrap();
        let mut all = vec!["--name", name, "--encoders", "0", "--listen", &address];
        all.extend(options);
        nodes.push(Node::start(&all).await.unwrap());
    }
    form_group(&nodes).await;
    nodes
}

/// Requests a link in the group, and returns the ID of the request.
pub(crate) async fn request_in_group(node: &Node, url: &str) -> String {
    let group = node.group(GROUP).await.unwrap()["id"].clone();
    let response = node.post("/api/v1/requests", &json!({ "url": url, "group": group })).await.unwrap();
    let body: Value = response.json().await.unwrap();
    body["id"].as_str().unwrap_or_else(|| panic!("{body}")).to_owned()
}

/// Waits until two members have the same reports of the copies in a group.
pub(crate) async fn until_reports_agree(one: &Node, other: &Node, group: &str) {
    let agree = async || {
        let digest = one.group(group).await?["copies_digest"].take();
        Ok(digest.is_string() && digest == other.group(group).await?["copies_digest"])
    };
    one.until("both members have each other's latest report", agree).await.unwrap();
}

pub(crate) async fn set_copies(node: &Node, copies: u32) {
    let group = node.group(GROUP).await.unwrap()["id"].as_str().unwrap().to_owned();
    let rules = json!({ "copies": copies });
    let response = node.post(&format!("/api/v1/groups/{group}/rules"), &rules).await.unwrap();
    assert_eq!(response.status(), StatusCode::OK);
}
