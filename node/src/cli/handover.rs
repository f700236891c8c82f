//! `horahora group leave`, `remove`, `role` and the question before `join`: the steps that move videos between members.

use std::io::{IsTerminal, Write};

use anyhow::{Result, bail, ensure};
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

/// The options of a command that ends the membership of a node.
#[derive(Debug, Args)]
pub(super) struct Handover {
    /// Do not hand over the videos that only this node has; the group loses them. Includes --anyway
    #[arg(long)]
    pub(super) force: bool,
    /// Continue even if the group loses its last admin or a hidden copy [default: a terminal asks]
    #[arg(long)]
    anyway: bool,
    /// Change nothing, only list the videos that only this node has
    #[arg(long, conflicts_with = "force")]
    pub(super) dry_run: bool,
}

/// A departure whose effects were shown.
pub(super) struct Departing {
    /// The response of a dry run.
    pub(super) preview: Value,
    /// The query of the request that starts the handover.
    pub(super) query: String,
    progress_path: String,
    warning: Option<String>,
}

/// Takes this node out of a group, after the other members have its videos.
pub(super) async fn leave(client: &Client, group: &str, options: &Handover, quiet: bool) -> Result<Value> {
    let departing = prepare(client, group, None, options, quiet).await?;
    if options.dry_run {
        return Ok(departing.preview);
    }
    let response =
        client.post(&format!("/api/v1/groups/{group}/leave{}", departing.query), &json!({})).await?;
    wait(client, departing, response, quiet).await
}

/// Shows what the group loses with a node, or else with this one. A terminal asks about a warning.
pub(super) async fn prepare(
    client: &Client,
    group: &str,
    node: Option<&str>,
    options: &Handover,
    quiet: bool,
) -> Result<Departing> {
    let members = client.get_as::<Vec<Member>>(&format!("/api/v1/groups/{group}/members")).await?;
    let own = members.iter().find(|member| member.here);
    let member = node.or(own.map(|own| own.node_id.as_str()));
    let Some(member) = member else { bail!("this node is not a member of that group") };
    let progress_path = format!("/api/v1/groups/{group}/members/{member}/handover");
    let progress = client.get_as::<HandoverProgress>(&progress_path).await?;
    if !quiet && (progress.only_here != 0 || options.dry_run) {
        let holder = if node.is_some() { "that node" } else { "this node" };
        let videos = number_of_videos(progress.only_here);
        // A handover that is under way may also wait for other videos.
        if progress.remaining == progress.only_here {
            print(format_args!(
                "Only {holder} has {videos} of the group ({}).",
                size(progress.remaining_bytes)
            ));
            print_videos(&progress.examples);
        } else {
            print(format_args!("Only {holder} has {videos} of the group."));
        }
    }
    if let Some(reason) = progress.waiting.as_ref().filter(|_| !quiet && options.dry_run) {
        print(reason);
    }
    if !quiet {
        let mut nodes: Vec<_> = members.iter().map(|member| member.node_id.clone()).collect();
        nodes.retain(|other| node.is_none_or(|node| node == other));
        super::encrypted_copies::print_parting(client, &nodes).await;
        if node.is_none()
            && members.len() > 1
            && members.iter().all(|member| member.here || !member.connected)
        {
            print(
                "No other member is online. Keep this node running until one is, or the group still counts its copies.",
            );
        }
    }
    let (warning, mut anyway) = (progress.warning.clone(), options.anyway || options.force);
    // In a script, the node's refusal has the warning.
    if let Some(warning) =
        warning.as_ref().filter(|_| !quiet && (anyway || options.dry_run || is_interactive()))
    {
        print(warning);
        anyway = anyway || options.dry_run || ask_default_no("Continue anyway?")?;
        ensure!(anyway, "the node stays in the group");
    }
    let query = format!("?force={}&anyway={anyway}&wait_s=0", options.force);
    Ok(Departing { preview: progress.json, query, progress_path, warning })
}

/// Waits for the end of the handover that a response has started.
pub(super) async fn wait(
    client: &Client,
    departing: Departing,
    response: Value,
    quiet: bool,
) -> Result<Value> {
    let Departing { progress_path, warning, .. } = departing;
    // The response has no progress if there was nothing to hand over.
    if parse::<HandoverProgress>(&response).is_err() {
        return Ok(response);
    }
    let mut progress = Typed::<HandoverProgress>::new(response)?;
    if !quiet {
        print(
            "The handover continues if you stop this command or restart the node. Cancel it on the Groups page.",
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
    if let Some(sizes) = preview.encrypted_copies.as_ref().filter(|_| !preview.declined) {
        super::encrypted_copies::print_sizes(sizes, encrypted_copies);
    }
}

fn print_group(preview: &TicketPreview) {
    let name = &preview.name;
    let Some(group) = &preview.group else {
        let cause = if preview.declined {
            "a member is online, but has declined the ticket. It is probably used or revoked."
        } else {
            "no member could be reached."
        };
        return print(format_args!("{name}: {cause} The group's size is unknown, and it may be public."));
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
