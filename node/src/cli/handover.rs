//! `horahora group leave`, `remove` and the question before `join`: the steps that move videos between members.

use std::io::{IsTerminal, Write};

use anyhow::{Result, bail};
use clap::Args;
use serde_json::{Value, json};

use super::{
    POLL_INTERVAL,
    client::Client,
    number_of_videos, print,
    safety::print_videos,
    show::{size_of, text},
};

/// The options of a command that takes a node out of a group.
#[derive(Debug, Args)]
pub(super) struct Handover {
    /// Do not hand over the videos that only this node has; the group loses them
    #[arg(long)]
    force: bool,
    /// Change nothing, only list the videos that only this node has
    #[arg(long, conflicts_with = "force")]
    pub(super) dry_run: bool,
}

/// Takes a node out of a group, after the other members have its videos. Without `node`, this node leaves.
pub(super) async fn depart(
    client: &Client,
    group: &str,
    node: Option<&str>,
    options: &Handover,
    quiet: bool,
) -> Result<Value> {
    let members = client.get(&format!("/api/v1/groups/{group}/members")).await?;
    let own = members.as_array().into_iter().flatten().find(|member| member["here"] == true);
    let member = node.or_else(|| own?["node_id"].as_str());
    let Some(member) = member else { bail!("this node is not a member of that group") };
    let progress_path = format!("/api/v1/groups/{group}/members/{member}/handover");
    let mut progress = client.get(&progress_path).await?;
    if !quiet && (progress["remaining"] != 0 || options.dry_run) {
        let (videos, bytes) =
            (number_of_videos(&progress["remaining"]), size_of(&progress["remaining_bytes"]));
        print(format_args!(
            "Only {} has {videos} of the group ({bytes}).",
            if node.is_some() { "that node" } else { "this node" }
        ));
        print_videos(&progress["examples"]);
    }
    if options.dry_run {
        return Ok(progress);
    }
    let query = format!("?force={}&wait_s=0", options.force);
    progress = match node {
        Some(node) => client.delete(&format!("/api/v1/groups/{group}/members/{node}{query}")).await?,
        None => client.post(&format!("/api/v1/groups/{group}/leave{query}"), &json!({})).await?,
    };
    let mut shown = Value::Null;
    while progress["state"] == "copying" {
        if !quiet && progress["remaining"] != shown {
            shown = progress["remaining"].clone();
            let bytes = size_of(&progress["remaining_bytes"]);
            print(format_args!(
                "Handing over: {shown} of {} left, {bytes}",
                number_of_videos(&progress["videos"])
            ));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        progress = client.get(&progress_path).await?;
    }
    match progress["state"].as_str() {
        None | Some("done") => Ok(json!({})),
        Some("failed") => {
            bail!("{} To continue without these videos, add --force", text(&progress["reason"]))
        }
        Some(_) => bail!("the handover was cancelled; the node is still a member"),
    }
}

/// Prints the group of a ticket.
pub(super) fn print_preview(preview: &Value) {
    let (name, group) = (text(&preview["name"]), &preview["group"]);
    if group.is_null() {
        return print(format_args!(
            "{name}: the size is unknown. Its members cannot be reached yet or run an earlier version."
        ));
    }
    let kind = if group["private"] == true { "private" } else { "public: everybody sees its videos" };
    print(format_args!(
        "{name} ({kind}): {}, {}. Members: {}.",
        number_of_videos(&group["videos"]),
        size_of(&group["bytes"]),
        group["members"]
    ));
    print(format_args!(
        "Copies of each video: {}. They take about {} on this node, which has {} free.",
        group["copies"].as_u64().unwrap_or(0) + 1,
        size_of(&group["share_bytes"]),
        size_of(&group["free_bytes"])
    ));
}

pub(super) fn confirm_join() -> Result<()> {
    if confirm("Join this group?")? {
        Ok(())
    } else {
        bail!("the group was not joined; the ticket is still valid")
    }
}

/// Asks a question whose default is yes. Programs are not asked.
pub(super) fn confirm(question: &str) -> Result<bool> {
    if !std::io::stdin().is_terminal() || !std::io::stdout().is_terminal() {
        return Ok(true);
    }
    write!(std::io::stdout(), "{question} [Y/n] ")?;
    std::io::stdout().flush()?;
    let mut reply = String::new();
    Ok(std::io::stdin().read_line(&mut reply)? > 0
        && matches!(reply.trim().to_lowercase().as_str(), "" | "y" | "yes"))
}
