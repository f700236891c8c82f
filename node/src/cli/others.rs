//! `horahora nodes`, `audit`, `why` and `keep`: other nodes, and copies of their videos on this node.

use std::process::ExitCode;

use anyhow::{Result, bail};
use serde_json::{Value, json};

use super::{
    Global, POLL_INTERVAL,
    client::Client,
    ids::{self, Ids},
    labels, number_of_videos, print,
    show::{items, size_of, text},
};

pub(super) async fn nodes(global: &Global, add: Option<String>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if let Some(address) = add {
        let added = client.post("/api/v1/nodes", &json!({ "address": address })).await?;
        let message =
            "Node added. This node follows it once they are connected; `horahora nodes` shows the state.";
        global.report(&added, message);
        return Ok(ExitCode::SUCCESS);
    }
    let nodes = client.get("/api/v1/nodes").await?;
    if global.json {
        print(&nodes);
        return Ok(ExitCode::SUCCESS);
    }
    let known = items(&nodes["items"]);
    if known.is_empty() {
        print("No other nodes known yet. Add one with `horahora nodes --add ADDRESS`.");
    }
    let ids = Ids::new(known, "node_id");
    for node in known {
        let state = match (node["connected"] == true, text(&node["link"])) {
            (true, "relayed") => "relayed",
            (true, _) => "connected",
            (false, _) => "offline",
        };
        let holds = &node["holds"];
        print(format_args!(
            "{state:<10} {:<20} {:>12} {:>9}  {}",
            labels::one_line(text(&node["name"])),
            number_of_videos(holds["videos"].as_u64().unwrap_or(0)),
            size_of(&holds["bytes"]),
            ids.short(node)
        ));
    }
    Ok(ExitCode::SUCCESS)
}

/// Checks the data that another node claims to store. The exit code is a failure if the node fails the check.
pub(super) async fn audit(global: &Global, node: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let nodes = client.get("/api/v1/nodes").await?;
    let named = ids::node(items(&nodes["items"]), node, "nodes")?;
    let response = client.post(&format!("/api/v1/nodes/{named}/audit"), &json!({})).await?;
    let message =
        format!("The node proved that it has {} of {} checked blobs.", response["proven"], response["asked"]);
    global.report(&response, message);
    Ok(if response["failing_since"].is_null() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

pub(super) async fn why(global: &Global, video: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let video = client.get(&format!("/api/v1/videos/{}", id.in_path())).await?;
    let (why, held, holders) = (&video["why"], &video["held"], &video["holders"]);
    if global.json {
        print(json!({ "why": why, "held": held, "holders": holders }));
        return Ok(ExitCode::SUCCESS);
    }
    print(text(why));
    for holder in holders.as_array().into_iter().flatten() {
        print(format_args!("{:<8} {}", labels::copy(text(&holder["held"])), text(&holder["name"])));
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn keep(global: &Global, video: &str, let_go: bool, wait: bool) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let path = format!("/api/v1/videos/{}", id.in_path());
    if let_go {
        client.delete(&format!("{path}/keep")).await?;
        print("This node no longer keeps the copy. The data stays until disk space runs low.");
        return Ok(ExitCode::SUCCESS);
    }
    super::recover::recover_if_missing(&client, &id, &path).await?;
    client.post(&format!("{path}/keep"), &json!({})).await?;
    loop {
        let video: Value = client.get(&path).await?;
        let kept = &video["kept"];
        match text(&kept["state"]) {
            "done" if global.json => print(&video),
            "done" => print(format_args!("This node has a full copy of {}.", text(&video["title"]))),
            "queued" | "running" if wait => {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            "queued" | "running" => print("Copying the video; `horahora status` shows the progress."),
            state => bail!("{}: {} ({})", labels::state(state), text(&kept["reason"]), text(&kept["code"])),
        }
        return Ok(ExitCode::SUCCESS);
    }
}
