//! Requests and commands that a node's admin sends.

use std::{process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{process::Command, time::timeout};

use crate::cluster::Node;

/// Maximum time without progress in a step. It includes one expired lease, and is short enough for a stuck run to end soon.
pub(super) const DEADLINE: Duration = Duration::from_secs(120);

/// Sends JSON. Returns the status and the body, also of an error.
pub(super) async fn send(
    node: &Node,
    method: Method,
    path: &str,
    body: &Value,
) -> Result<(StatusCode, Value)> {
    let response =
        node.http_request(method, path).bearer_auth(node.token()).json(body).timeout(DEADLINE).send().await?;
    Ok((response.status(), response.json().await.unwrap_or_default()))
}

/// Sends JSON, and fails unless the node accepts it.
pub(super) async fn succeed(node: &Node, method: Method, path: &str, body: &Value) -> Result<Value> {
    let (status, body) = send(node, method, path, body).await?;
    ensure!(status.is_success(), "{path} returned {status}: {body}");
    Ok(body)
}

/// Changes a setting. An empty value restores its default.
pub(super) async fn set(node: &Node, key: &str, value: &str) -> Result<()> {
    succeed(node, Method::POST, "/api/v1/settings", &json!({ key: value })).await.map(drop)
}

/// Runs a command with the program and the clock of a node, and without a terminal. Returns its output.
pub(super) async fn command(node: &Node, arguments: &[&str]) -> Result<String> {
    let mut command = Command::new(node.data().join("horahora"));
    command.arg("--data-dir").arg(node.data()).args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    let output =
        timeout(DEADLINE, command.output()).await.with_context(|| format!("{arguments:?} did not end"))??;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    ensure!(
        output.status.success(),
        "{arguments:?}: {printed}{}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(printed)
}

/// All pages of a node's videos. A filter looks like `&safety=lost`.
pub(super) async fn videos(node: &Node, filter: &str) -> Result<Vec<Value>> {
    let (mut videos, mut after) = (Vec::new(), String::new());
    loop {
        let page = node.get_as_admin(&format!("/api/v1/videos?limit=200{filter}{after}")).await?;
        videos.extend(array(&page["items"]).cloned());
        let Some(next) = page["next"].as_str() else { return Ok(videos) };
        after = format!("&after={next}");
    }
}

pub(super) fn video_path(id: &str) -> String {
    format!("/api/v1/videos/{}", encode(id))
}

pub(super) fn encode(id: &str) -> String {
    url::form_urlencoded::byte_serialize(id.as_bytes()).collect()
}

/// The elements of an array. Other values have none.
pub(super) fn array(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The text of a string. It is empty for other values.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
