//! Machine-readable logs: the log as JSON, and the duration of jobs and requests.

use std::{fs, future::IntoFuture as _, sync::Arc};

use axum::{Router, body::Bytes, routing::post};
use horahora_testnet::cluster::{Node, fixture, samples};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::{net::TcpListener, task::JoinSet};

#[tokio::test]
async fn otlp_collector_receives_the_spans_of_jobs_and_requests() {
    fixture().await.unwrap();
    let received = Arc::<Mutex<Vec<u8>>>::default();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, into) = (format!("http://{}", listener.local_addr().unwrap()), Arc::clone(&received));
    let take = post(async move |body: Bytes| into.lock().extend(body));
    let mut collector = JoinSet::new();
    collector.spawn(axum::serve(listener, Router::new().route("/v1/traces", take)).into_future());

    let mut node = Node::start(&["--name", "attic", "--traces", &url, "--log-json"]).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    fs::copy(samples().await.unwrap().join("good.mp4"), dir.path().join("good.mp4")).unwrap();
    let done = node.cli(&["import", dir.path().to_str().unwrap()]).await.unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    node.stop().await.unwrap();

    let received = received.lock();
    let names = ["horahora", "attic", "job", "capture/", "package", "publish", "request", "/api/v1/requests"];
    for name in names {
        assert!(received.windows(name.len()).any(|part| part == name.as_bytes()), "nothing of {name}");
    }
    let log = node.log();
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let begins = |line: &Value| line["fields"]["message"] == "job started" && line["span"]["name"] == "job";
    assert!(lines.iter().any(begins), "{log}");
}
