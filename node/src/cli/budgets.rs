//! `horahora group budget`: the disk space that this node gives to a group.

use anyhow::Result;
use clap::Args;
use horahora_api::types::groups::Budget;
use horahora_system::{disk::size, settings::written::gigabytes};
use serde_json::{Value, json};

use super::{client::Client, groups::find, number_of_videos, print};

#[derive(Debug, Args)]
pub(super) struct BudgetOptions {
    /// Group name or ID [default: the only group]
    group: Option<String>,
    /// Limit for the group's downloads and copies on this node, for example 500GB. Copies beyond it move to other members
    #[arg(long, value_name = "SIZE", value_parser = parse_budget)]
    set: Option<u64>,
    /// Remove the limit
    #[arg(long, conflicts_with = "set")]
    unset: bool,
}

/// Parses a size into bytes. A bare number means gigabytes, as in the settings.
pub(super) fn parse_budget(text: &str) -> Result<u64, String> {
    Ok((gigabytes(text)? * 1e9).round() as u64)
}

/// Applies the change, if there is one, and returns the result.
pub(super) async fn change(client: &Client, options: &BudgetOptions) -> Result<Value> {
    let path = format!("/api/v1/groups/{}/budget", find(client, options.group.as_deref()).await?);
    if options.set.is_none() && !options.unset {
        return client.get(&path).await;
    }
    client.post(&path, &json!({ "budget": options.set })).await
}

pub(super) fn print_budget(space: &Budget) {
    let (used, room) = (size(space.used), size(space.room));
    print(match space.budget {
        Some(budget) => format!("This node stores {used} of its budget of {}. Free: {room}.", size(budget)),
        None => format!("This node stores {used} and has no budget, so it offers another {room}."),
    });
    if space.taken_down > 0 {
        print(format_args!(
            "Blocked videos use {} of that. They stay until you delete them.",
            size(space.taken_down)
        ));
    }
    if space.budget.is_some_and(|budget| space.used > budget) {
        print("Copies move when other members have space for them. Imported videos and videos in use stay.");
    }
    if let Some(room) = space.mirror_room.filter(|_| space.budget.is_none()) {
        print(format_args!(
            "Mirrored videos get a tenth of the free space, of which {} are left.",
            size(room)
        ));
    }
    let (waiting, offered) = (number_of_videos(space.waiting), size(space.offered));
    let needed =
        if space.needed == 0 && space.waiting > 0 { "unknown".to_owned() } else { size(space.needed) };
    print(format_args!(
        "Waiting: {waiting}. Estimate for all copies: {needed}. The members offer {offered}."
    ));
    if space.lacking > 0 {
        print(format_args!(
            "The group lacks about {}. Raise a budget with --set, or invite another node.",
            size(space.lacking)
        ));
    }
}
