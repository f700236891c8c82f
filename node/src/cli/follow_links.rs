//! `horahora group link` and `group follow`: follow links of public groups.

use std::io::Write;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{
    client::Client,
    handover::confirm,
    number_of_videos, print,
    show::{items, size_of, text},
};

/// Prints a new link. Warnings go to standard error, so that scripts get only the link.
pub(super) fn print_link(made: &Value) {
    print(text(&made["link"]));
    let warnings = [
        (made["reach"] == "computer").then_some("The members' addresses in the link work only on this computer."),
        (made["reach"] == "network").then_some("The members' addresses in the link work only in this network."),
        (made["page_is_public"] == false).then_some(
            "Others cannot open the link in a browser. Tell them to paste it into the search box of their Horahora node.",
        ),
    ];
    for warning in warnings.into_iter().flatten() {
        let _ = writeln!(std::io::stderr(), "{warning}");
    }
}

pub(super) async fn preview(client: &Client, link: &str) -> Result<Value> {
    client.post("/api/v1/groups/follow/preview", &json!({ "link": link })).await
}

/// Shows the group of a link and follows it. Programs are not asked.
pub(super) async fn follow(client: &Client, link: &str, quiet: bool, is_confirmed: bool) -> Result<Value> {
    if !quiet {
        print_group(&preview(client, link).await?);
    }
    if !quiet && !is_confirmed {
        ensure!(confirm("Follow this group?")?, "the group is not followed");
    }
    client.post("/api/v1/groups/follow", &json!({ "link": link })).await
}

pub(super) fn print_group(preview: &Value) {
    let (name, group) = (name_of(preview), &preview["group"]);
    if group.is_null() {
        let reason = match text(&preview["state"]) {
            "offline" => "No member in the link is reachable",
            _ => "The members in the link run an earlier version or no longer have the group",
        };
        return print(format_args!("{name}: no preview. {reason}. You can follow the group anyway."));
    }
    let size = if group["bytes"] == 0 { String::new() } else { format!(", {}", size_of(&group["bytes"])) };
    print(format_args!(
        "{name}: {}{size}. Members: {}.",
        number_of_videos(&group["videos"]),
        group["members"]
    ));
    for video in items(&group["newest"]) {
        print(format_args!("  {}", text(&video["title"])));
    }
}

pub(super) fn print_followed(group: &Value) {
    print(format_args!("Following {}. Its videos appear when a member is connected.", name_of(group)));
}

/// The name comes from a stranger, so its control characters must not reach the terminal.
fn name_of(group: &Value) -> String {
    text(&group["name"]).replace(char::is_control, " ")
}
