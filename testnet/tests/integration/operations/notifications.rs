//! A node sends notifications when it needs attention.

use std::{
    future::IntoFuture as _,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use axum::{Json, Router, http::StatusCode, routing::post};
use horahora_testnet::cluster::{Node, fixture};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::{net::TcpListener, task::JoinSet};

use crate::support::{client::Browser, html::ReadHtml};

#[tokio::test]
async fn admin_is_notified_when_the_node_needs_attention() {
    fixture().await.unwrap();
    let (received, broken) = (Arc::<Mutex<Vec<Value>>>::default(), Arc::new(AtomicBool::new(true)));
    // One phone always answers, the other one only later.
    let (into, is_broken) = (Arc::clone(&received), Arc::clone(&broken));
    let phone = post(async move |Json(message): Json<Value>| into.lock().push(message));
    let into = Arc::clone(&received);
    let later = post(async move |Json(message): Json<Value>| {
        if is_broken.load(Ordering::Relaxed) {
            return StatusCode::SERVICE_UNAVAILABLE;
        }
        into.lock().push(message);
        StatusCode::OK
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("json://{}", listener.local_addr().unwrap());
    let phones = Router::new().route("/phone", phone).route("/later", later);
    let mut servers = JoinSet::new();
    servers.spawn(axum::serve(listener, phones).into_future());

    let node = Node::start(&["--name", "attic"]).await.unwrap();
    let set = async |new: Value| node.post("/api/v1/settings", &new).await.unwrap();
    let hears = async |title: &str, words: &str| {
        let said = |message: &Value| {
            message["title"] == title && message["message"].as_str().is_some_and(|all| all.contains(words))
        };
        node.until(words, async || Ok(received.lock().iter().any(said))).await.unwrap();
    };
    set(json!({ "notify": format!("{address}/phone") })).await;
    hears("attic is OK", "Notifications from attic are on").await;
    set(json!({ "keep_free_mb": "1000000000000" })).await;
    hears("attic needs attention", "Downloads are stopped").await;
    set(json!({ "keep_free_mb": "1" })).await;
    hears("attic is OK", "Disk: resolved").await;
    assert_eq!(received.lock().len(), 3, "each notification is sent once");

    // The page shows the result of the first message to a new address.
    let operator = Browser::admin(&node).await;
    let form = |what: &'static str, to: String| {
        let operator = &operator;
        async move { operator.form("/settings", &[("do", what), ("notify", &to)]).await.html().await }
    };
    let page = form("save", format!("{address}/later")).await;
    assert!(
        page.contains("The test notification was not sent") && page.contains("/later was not sent: "),
        "{page}"
    );
    assert!(!page.contains("Saved and applied"), "{page}");
    let unheard = async || {
        let health = node.get_as_admin("/api/v1/health").await?;
        let of = |finding: &&Value| finding["title"] == "Messages";
        Ok(health["findings"].as_array().into_iter().flatten().any(|finding| of(&finding)))
    };
    node.until("the health page shows it, too", unheard).await.unwrap();
    received.lock().clear();
    broken.store(false, Ordering::Relaxed);
    let page = form("notify", format!("{address}/later")).await;
    assert!(page.contains("Test notification sent to json://"), "{page}");
    hears("Test from attic", "Notifications from attic are on").await;
    set(json!({ "keep_free_mb": "2" })).await;
    hears("attic is OK", "Notifications from attic are on").await;
    node.until("the node is healthy again", async || Ok(!unheard().await?)).await.unwrap();
    let page = form("save", format!("{address}/phone, {address}/later")).await;
    assert!(page.contains("<b>Saved") && page.contains("/phone."), "{page}");

    broken.store(true, Ordering::Relaxed);
    let page = form("notify", format!("{address}/later")).await;
    assert!(page.contains("/later was not sent: ") && !page.contains("<b>Saved"), "{page}");
    set(json!({ "notify": "" })).await;
    assert!(!unheard().await.unwrap(), "no recipient is configured");
}
