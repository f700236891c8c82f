//! Clients behind reverse proxies: who may name them, and the limits that count per client.

use horahora_testnet::cluster::{self, Node};
use reqwest::Method;
use serde_json::json;

use crate::support::{
    client::{Browser, PASSWORD},
    home_nodes::health,
    html::ReadHtml,
    imports::{import_folder, write_audio_folder},
};

const HEADER: &str = "x-forwarded-for";
const VIDEO: &str = "/api/v1/videos/niconico%3Asm1";

/// The status of a login that passed through this chain of proxies.
async fn log_in(node: &Node, chain: &str, name: &str, password: &str) -> u16 {
    let request = node.http_request(Method::POST, "/api/v1/session").header(HEADER, chain);
    request.json(&json!({ "name": name, "password": password })).send().await.unwrap().status().as_u16()
}

#[tokio::test]
async fn limits_and_views_count_per_client() {
    cluster::fixture().await.unwrap();
    let node = Node::start(&["--encoders", "0", "--trusted-proxies", "10.0.0.0/24,fd00::2"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_audio_folder(dir.path(), &[("sm1", "Kettle Symphony", &[])]).await;
    import_folder(&node, dir.path(), None).await;
    let ada = Browser::invited(&node, "ada", "viewer").await;

    // Two people share an address, and one keeps mistyping.
    let shared = "203.0.113.5, 10.0.0.2";
    for attempt in 0..10 {
        assert_eq!(log_in(&node, shared, "bob", "wrong").await, if attempt < 8 { 401 } else { 429 });
    }
    assert_eq!(log_in(&node, shared, "ada", PASSWORD).await, 200);
    // Other names, and other addresses at the start of the header, give no more attempts.
    for guess in 8..40 {
        let chain = format!("198.51.100.{guess}, {shared}");
        assert_eq!(log_in(&node, &chain, &format!("guess{guess}"), "wrong").await, 401);
    }
    assert_eq!(log_in(&node, shared, "ada", PASSWORD).await, 429);
    assert_eq!(log_in(&node, "203.0.113.6, 10.0.0.2", "ada", PASSWORD).await, 200);
    assert_eq!(health(&node, "Reverse proxy").await, json!(null), "strangers cause no warning");

    for (chain, views) in [
        (shared, 1),
        ("203.0.113.5:4711, [fd00::2]:80", 1),
        ("203.0.113.6, 10.0.0.2", 2),
        ("2001:db8::5, 10.0.0.2", 3),
        ("2001:db8::6, 10.0.0.2", 3),
        ("fd01::5, 10.0.0.2", 4),
        ("fd01::6, 10.0.0.2", 5),
    ] {
        let view = ada.request(Method::POST, &format!("{VIDEO}/view")).header(HEADER, chain);
        assert_eq!(view.json(&json!({})).send().await.unwrap().status(), 204);
        let comments = node.get_as_admin(&format!("{VIDEO}/comments")).await.unwrap();
        assert_eq!(comments["views"]["here"], views, "{chain}");
    }

    for chain in ["127.0.0.1, 10.0.0.2", "203.0.113.5, 10.0.1.2"] {
        let metrics = node.http_request(Method::GET, "/metrics").header(HEADER, chain);
        assert_eq!(metrics.send().await.unwrap().status(), 401, "{chain} replaces no token");
    }
    // A proxy with a public address is named once an admin uses it.
    let admin = Browser::admin(&node).await;
    let overview = admin.request(Method::GET, "/overview").header(HEADER, "203.0.113.5, 192.0.2.9");
    let page = overview.send().await.unwrap().html().await;
    assert!(page.contains("10.0.1.2, 192.0.2.9"), "{page}");
    assert_eq!(health(&node, "Reverse proxy").await, "warn");
    let settings = admin.get("/settings?section=remote").await.html().await;
    assert!(settings.contains("10.0.1.2, 192.0.2.9"), "{settings}");
}

#[tokio::test]
async fn loopback_gets_only_what_a_visitor_gets() {
    let node = Node::start(&[horahora_testnet::cluster::PRODUCT_DEFAULTS]).await.unwrap();
    let status = async |path| node.http_request(Method::GET, path).send().await.unwrap().status().as_u16();
    let statuses = async || {
        let mut all = Vec::new();
        for path in ["/healthz", "/metrics", "/", "/api/v1/videos", "/api/v1/nodes", "/api/v1/node"] {
            all.push(status(path).await);
        }
        all
    };
    assert_eq!(statuses().await, [200, 401, 303, 401, 401, 401]);
    assert_eq!(Browser::admin(&node).await.get("/metrics").await.status(), 200);
    node.cli_json(&["status"]).await.unwrap();
    node.admit_visitors(true).await.unwrap();
    assert_eq!(statuses().await, [200, 401, 200, 200, 200, 200]);
}
