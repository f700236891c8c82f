//! `horahora group reply`: connects to the node of a reply code, or prints this node's code.

use std::{process::ExitCode, time::Duration};

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{
    client::Client,
    print,
    show::{items, text},
};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) async fn reply(client: &Client, code: Option<&str>, is_json: bool) -> Result<ExitCode> {
    let Some(code) = code else {
        let response = client.post("/api/v1/groups/reply-code", &json!({})).await?;
        if is_json {
            print(&response);
        } else {
            print(text(&response["reply_code"]));
        }
        return Ok(ExitCode::SUCCESS);
    };
    let mut attempt = client.post("/api/v1/groups/reply", &json!({ "reply_code": code })).await?;
    if !is_json {
        print(text(&attempt["message"]));
    }
    // The node ends each attempt after two minutes.
    while attempt["state"] == "connecting" {
        tokio::time::sleep(POLL_INTERVAL).await;
        let status = client.get("/api/v1/groups/reply").await?;
        let found = items(&status["attempts"]).iter().find(|known| known["node_id"] == attempt["node_id"]);
        attempt = found.cloned().context("the node has restarted; run the command again")?;
    }
    if is_json {
        print(&attempt);
    } else {
        print(text(&attempt["message"]));
    }
    Ok(if attempt["state"] == "connected" { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Prints the reply code of a ticket that waits. It goes to stderr, because scripts read one result from stdout.
pub(super) fn print_code(waiting: &Value) {
    if let Some(code) = waiting["reply_code"].as_str() {
        eprintln!(
            "Send this reply code to the person who invited you, who runs `horahora group reply CODE`:\n{code}"
        );
    }
}
