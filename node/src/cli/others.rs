//! `horahora nodes`, `doctor --member`, `why` and `keep`: other nodes, and copies of their videos on this node.

use std::{collections::BTreeMap, process::ExitCode};

use anyhow::{Result, bail};
use horahora_api::types::{
    groups::{Audit, Group, HolderState, Member, Nodes},
    requests::Job,
    videos::VideoInFull,
};
use horahora_system::disk::size;
use serde_json::json;

use super::{
    Global, POLL_INTERVAL,
    client::Client,
    groups::is_ours,
    ids::{
        Ids, {self},
    },
    labels, number_of_videos, print,
    typed::word,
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
    let nodes = client.get_as::<Nodes>("/api/v1/nodes").await?;
    if global.json {
        print(&nodes);
        return Ok(ExitCode::SUCCESS);
    }
    let known = &nodes.items;
    if known.is_empty() {
        print(
            "No nodes are connected or followed. `horahora group members` lists members, and `--add ADDRESS` adds a node.",
        );
    }
    let ids = Ids::new(known);
    for node in known {
        let state = match (node.connected, node.link.as_deref()) {
            (true, Some("relayed")) => "relayed",
            (true, _) => "connected",
            (false, _) if node.upgrade_needed => "upgrade needed",
            (false, _) => "offline",
        };
        let (videos, bytes) = node.holds.as_ref().map_or((0, 0), |holds| (holds.videos, holds.bytes));
        print(format_args!(
            "{state:<10} {:<20} {:>12} {:>9}  {}",
            labels::one_line(&node.name),
            number_of_videos(videos),
            size(bytes),
            ids.short(node)
        ));
    }
    Ok(ExitCode::SUCCESS)
}

/// Checks the data that another node claims to store. The exit code is a failure if the node fails the check.
pub(super) async fn audit(global: &Global, node: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let nodes = client.get_as::<Nodes>("/api/v1/nodes").await?;
    let named = ids::node(&nodes.items, node, "nodes")?;
    let response = client.post_as::<Audit>(&format!("/api/v1/nodes/{named}/audit"), &json!({})).await?;
    let message =
        format!("The node proved that it has {} of {} checked blobs.", response.proven, response.asked);
    global.report(&response, message);
    Ok(if response.failing_since.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

pub(super) async fn why(global: &Global, video: &str) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let video = client.get_as::<VideoInFull>(&format!("/api/v1/videos/{}", id.in_path())).await?;
    let why = &video.more.why;
    let held = &video.video.held;
    let holders = &video.more.holders;
    let absent = offline_members(&client, &video.video.groups).await?;
    if global.json {
        print(
            json!({ "why": why, "held": held, "holders": holders, "offline": absent, "plan": video.more.plan }),
        );
        return Ok(ExitCode::SUCCESS);
    }
    print(why);
    if let Some(plan) = &video.more.plan {
        print(format_args!("Copies: {} of {}, {} each.", plan.copies, plan.wanted, size(plan.bytes)));
        if !plan.reasons.is_empty() {
            print(format_args!("Reasons to keep it here: {}.", plan.reasons.join(", ")));
        }
    }
    for holder in holders.iter().filter(|holder| !absent.contains_key(&holder.node)) {
        print(format_args!("{:<8} {}", labels::copy(&holder.held), holder.name));
    }
    if !absent.is_empty() {
        let reported =
            client.get_as::<Vec<HolderState>>(&format!("/api/v1/videos/{}/holders", id.in_path())).await?;
        for (node, name) in &absent {
            let has_copy = reported.iter().any(|holder| holder.node == *node && holder.whole);
            print(format_args!(
                "{:<8} {name}{}",
                "offline",
                if has_copy { " (had a complete copy)" } else { "" }
            ));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Names by node ID. A member without a copy counts too, because the missing copy may wait for it.
async fn offline_members(client: &Client, groups: &[String]) -> Result<BTreeMap<String, String>> {
    let mut names = BTreeMap::new();
    let known = client.get_as::<Vec<Group>>("/api/v1/groups").await?;
    for group in known.iter().filter(|group| is_ours(group) && groups.contains(&group.id)) {
        let members = client.get_as::<Vec<Member>>(&format!("/api/v1/groups/{}/members", group.id)).await?;
        for member in members.value {
            if !member.here && !member.connected && matches!(word(member.role).as_str(), "admin" | "member") {
                names.insert(member.node_id, member.name);
            }
        }
    }
    Ok(names)
}

pub(super) async fn keep(global: &Global, video: &str, let_go: bool, wait: bool) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let path = format!("/api/v1/videos/{}", id.in_path());
    if let_go {
        client.delete(&format!("{path}/keep")).await?;
        global.report(
            json!({ "id": id }),
            "This node no longer keeps the copy. The data stays until disk space runs low.",
        );
        return Ok(ExitCode::SUCCESS);
    }
    super::recover::recover_if_missing(&client, &id, &path).await?;
    client.post(&format!("{path}/keep"), &json!({})).await?;
    loop {
        let video = client.get_as::<VideoInFull>(&path).await?;
        let Some(Job { standing: kept, own, .. }) = &video.more.kept else {
            bail!("this node no longer keeps the video")
        };
        match word(&kept.state).as_str() {
            "done" if global.json => print(&video),
            "done" => print(format_args!("This node has a full copy of {}.", video.video.title)),
            "queued" | "running" if wait => {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            "queued" | "running" => {
                global.report(&video, "Copying the video; `horahora status` shows the progress.")
            }
            state => bail!(
                "{}: {} ({})",
                labels::state(state),
                kept.reason.as_deref().unwrap_or_default(),
                word(own.as_ref().and_then(|own| own.code))
            ),
        }
        return Ok(ExitCode::SUCCESS);
    }
}
