//! `horahora safety` and `new-disk`.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_replication::own_disk;
use serde_json::{Value, json};

use super::{
    Global,
    client::Client,
    number_of_videos, print,
    show::{items, text},
};

/// Width of the chart in characters.
const CHART_WIDTH: u64 = 30;

#[derive(Debug, Args)]
pub(super) struct Safety {
    /// List all videos in this state
    #[arg(value_parser = ["lost", "last-copy", "too-few", "safe"])]
    state: Option<String>,
}

pub(super) async fn safety(global: &Global, args: &Safety) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let response = match &args.state {
        Some(state) => Value::from(client.all(&format!("/api/v1/videos?safety={state}")).await?),
        None => client.get("/api/v1/safety").await?,
    };
    match &args.state {
        _ if global.json => print(&response),
        Some(_) => print_videos(&response),
        None => print_overview(&response),
    }
    Ok(ExitCode::SUCCESS)
}

pub(super) async fn new_disk(global: &Global) -> Result<ExitCode> {
    let videos = own_disk::replace(&global.own_dir()).await?;
    let message = format!(
        "The node accepts the disk that is there now. Start it; it then fetches {} again.",
        number_of_videos(videos as u64)
    );
    global.report(json!({ "videos": videos }), message);
    Ok(ExitCode::SUCCESS)
}

/// Prints the ids and titles of a list of videos.
pub(super) fn print_videos(videos: &Value) {
    for video in items(videos) {
        print(format_args!("  {}  {}", text(&video["id"]), text(&video["title"])));
    }
}

fn print_overview(safety: &Value) {
    let count = |state: &Value| state["videos"].as_u64().unwrap_or(0);
    let total: u64 = items(&safety["states"]).iter().map(count).sum();
    let unsafe_states: Vec<_> = items(&safety["states"])
        .iter()
        .filter(|state| state["state"] != "safe" && count(state) > 0)
        .collect();
    match unsafe_states.iter().map(|state| count(state)).sum::<u64>() {
        _ if total == 0 => print("The archive has no videos yet."),
        0 => print("The archive is safe: every video has enough copies."),
        at_risk => print(format_args!(
            "The archive is not safe: {at_risk} of {} lack copies.",
            number_of_videos(total)
        )),
    }
    for state in items(&safety["states"]).iter().filter(|_| total > 0) {
        let bar = "█".repeat((count(state) * CHART_WIDTH).div_ceil(total) as usize);
        print(format!("  {:<10}{:>7}  {bar}", text(&state["state"]), count(state)).trim_end());
    }
    for state in unsafe_states {
        print(format_args!("\n{}: {}", text(&state["state"]), text(&state["advice"])));
        print_videos(&state["examples"]);
        if count(state) > items(&state["examples"]).len() as u64 {
            print(format_args!("  `horahora safety {}` lists all.", text(&state["state"])));
        }
    }
    print("\nVideos that exist only on one node:");
    for member in items(&safety["members"]) {
        let offline = if member["connected"] == true { "" } else { " (offline)" };
        let videos = member["only_here"].as_u64().unwrap_or(0);
        print(format_args!("  {videos:>7}  {}{offline}", text(&member["name"])));
    }
    for (field, label) in [
        ("rescued", "Deleted on their site and saved here"),
        ("deleted", "Deleted on purpose and not counted"),
    ] {
        if safety[field] != 0 {
            print(format_args!("{label}: {}", number_of_videos(&safety[field])));
        }
    }
}
