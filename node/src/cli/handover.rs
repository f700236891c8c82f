//! `horahora group leave`, `remove` and the question before `join`: the steps that move videos between members.

use std::io::{IsTerminal, Write};

use anyhow::{Result, bail};
use clap::Args;
use horahora_api::types::{
    groups::{Left, Member},
    safety::HandoverProgress,
};
use horahora_system::disk::size;
use horahora_web_services::services::memberships::TicketPreview;
use serde_json::{Value, json};

use super::{
    POLL_INTERVAL,
    client::Client,
    delete::proof_line,
    number_of_videos, print,
    safety::print_videos,
    terminal::{ask_default_no, is_interactive},
    typed::{Typed, parse},
};

/// The options of a command that takes a node out of a group.
#[derive(Debug, Args)]
pub(super) struct Handover {
    /// Do not hand over the videos that only this node has; the group loses them
    #[arg(long)]
    pub(super) force: bool,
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
    keep_verdicts: Option<bool>,
    quiet: bool,
) -> Result<Value> {
    let members = client.get_as::<Vec<Member>>(&format!("/api/v1/groups/{group}/members")).await?;
    let own = members.iter().find(|member| member.here);
    let member = node.or(own.map(|own| own.node_id.as_str()));
    let Some(member) = member else { bail!("this node is not a member of that group") };
    let progress_path = format!("/api/v1/groups/{group}/members/{member}/handover");
    let mut progress = client.get_as::<HandoverProgress>(&progress_path).await?;
    if !quiet && (progress.remaining != 0 || options.dry_run) {
        let videos = number_of_videos(progress.remaining);
        let bytes = size(progress.remaining_bytes);
        print(format_args!(
            "Only {} has {videos} of the group ({bytes}).",
            if node.is_some() { "that node" } else { "this node" }
        ));
        print_videos(&progress.examples);
    }
    if !quiet {
        let mut nodes: Vec<_> = members.iter().map(|member| member.node_id.clone()).collect();
        nodes.retain(|other| node.is_none_or(|node| node == other));
        super::encrypted_copies::print_parting(client, &nodes).await;
    }
    let warning = progress.warning.clone();
    if let Some(warning) = warning.as_ref().filter(|_| !quiet) {
        print(warning);
        if !options.dry_run && is_interactive() && !ask_default_no("Continue anyway?")? {
            bail!("the node stays in the group");
        }
    }
    if options.dry_run {
        return Ok(progress.json);
    }
    let verdicts = keep_verdicts.map(|keep| format!("&keep_verdicts={keep}")).unwrap_or_default();
    let query = format!("?force={}&wait_s=0{verdicts}", options.force);
    let response = match node {
        Some(node) => client.delete(&format!("/api/v1/groups/{group}/members/{node}{query}")).await?,
        None => client.post(&format!("/api/v1/groups/{group}/leave{query}"), &json!({})).await?,
    };
    // The response has no progress if there was nothing to hand over.
    if parse::<HandoverProgress>(&response).is_err() {
        return Ok(response);
    }
    progress = Typed::new(response)?;
    if !quiet {
        print(
            "The handover continues if you stop this command or restart the node. Cancel it on the Friends page.",
        );
    }
    let mut shown = String::new();
    while progress.state == "copying" {
        let line =
            progress.proof.as_ref().map(proof_line).or_else(|| progress.waiting.clone()).unwrap_or_else(
                || {
                    let all = number_of_videos(progress.videos);
                    let bytes = size(progress.remaining_bytes);
                    format!("Handing over: {} of {all} left, {bytes}", progress.remaining)
                },
            );
        if !quiet && line != shown {
            print(&line);
            shown = line;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        progress = client.get_as::<HandoverProgress>(&progress_path).await?;
    }
    match progress.state.as_str() {
        "done" => Ok(json!(Left { warning })),
        "failed" => {
            bail!(
                "{} To continue without these videos, add --force",
                progress.reason.as_deref().unwrap_or_default()
            )
        }
        _ => bail!("the handover was cancelled; the node is still a member"),
    }
}

/// Prints the group of a ticket.
pub(super) fn print_preview(preview: &TicketPreview, encrypted_copies: Option<bool>) {
    print_group(preview);
    if let Some(sizes) = &preview.encrypted_copies {
        super::encrypted_copies::print_sizes(sizes, encrypted_copies);
    }
}

fn print_group(preview: &TicketPreview) {
    let name = &preview.name;
    let Some(group) = &preview.group else {
        return print(format_args!(
            "{name}: the size is unknown. Its members cannot be reached yet or run an earlier version."
        ));
    };
    let kind = if group.private { "private" } else { "public: everybody sees its videos" };
    print(format_args!(
        "{name} ({kind}): {}, {}. Members: {}.",
        number_of_videos(group.videos),
        size(group.bytes),
        group.members
    ));
    print(format_args!(
        "Copies of each video: {}. They take about {} on this node, which has {} free.",
        group.copies + 1,
        size(group.share_bytes),
        size(group.free_bytes)
    ));
    let encrypted_bytes = preview.encrypted_copies.as_ref().and_then(|sizes| sizes.friend_bytes);
    if let Some(bytes) = encrypted_bytes.filter(|bytes| *bytes > 0) {
        let total = size(group.share_bytes.saturating_add(bytes));
        print(format_args!("With encrypted copies, this node stores about {total} for the group."));
    }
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
    write!(std::io::stdout(), "{} [Y/n] ", super::terminal::escaped(question))?;
    std::io::stdout().flush()?;
    let mut reply = String::new();
    Ok(std::io::stdin().read_line(&mut reply)? > 0
        && matches!(reply.trim().to_lowercase().as_str(), "" | "y" | "yes"))
}
