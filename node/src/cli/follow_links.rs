//! `horahora group link` and `group follow`: follow links of public groups.

use anyhow::{Result, ensure};
use horahora_api::types::groups::MadeGroup;
use horahora_system::disk::size;
use horahora_web_services::services::follow_links::{FollowPreview, MadeFollowLink};
use serde_json::{Value, json};

use super::{client::Client, handover::confirm, labels::one_line, number_of_videos, print, typed::parse};

/// Prints a new link. Warnings go to standard error, so that scripts get only the link.
pub(super) fn print_link(made: &MadeFollowLink) {
    print(&made.link);
    let warnings = [
        (made.reach == "computer").then_some("The members' addresses in the link work only on this computer."),
        (made.reach == "network").then_some("The members' addresses in the link work only in this network."),
        (!made.page_is_public).then_some(
            "Others cannot open the link in a browser. Tell them to paste it into Add on their Horahora node.",
        ),
    ];
    for warning in warnings.into_iter().flatten() {
        eprintln!("{warning}");
    }
}

pub(super) async fn preview(client: &Client, link: &str) -> Result<Value> {
    client.post("/api/v1/groups/follow/preview", &json!({ "link": link })).await
}

/// Shows the group of a link and follows it. Programs are not asked.
pub(super) async fn follow(client: &Client, link: &str, quiet: bool, is_confirmed: bool) -> Result<Value> {
    if !quiet {
        print_group(&parse(&preview(client, link).await?)?);
    }
    if !quiet && !is_confirmed {
        ensure!(confirm("Follow this group?")?, "the group is not followed");
    }
    client.post("/api/v1/groups/follow", &json!({ "link": link })).await
}

pub(super) fn print_group(preview: &FollowPreview) {
    // The name comes from a stranger, so its control characters must not reach the terminal.
    let name = one_line(&preview.name);
    let Some(group) = &preview.group else {
        let reason = match preview.state.as_str() {
            "offline" => "No member in the link is reachable",
            _ => "The members in the link run an earlier version or no longer have the group",
        };
        return print(format_args!("{name}: no preview. {reason}. You can follow the group anyway."));
    };
    let size = if group.bytes == 0 { String::new() } else { format!(", {}", size(group.bytes)) };
    print(format_args!("{name}: {}{size}. Members: {}.", number_of_videos(group.videos), group.members));
    for video in &group.newest {
        print(format_args!("  {}", video.title));
    }
}

pub(super) fn print_followed(group: &MadeGroup) {
    print(format_args!("Following {}. Its videos appear when a member is connected.", one_line(&group.name)));
}
