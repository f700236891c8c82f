//! `horahora cleanup`: shows and changes the clean-up rules.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::cleanup::CleanupRules;
use horahora_system::disk::size;
use serde_json::json;

use super::{Global, client::Client, number_of_videos, print, typed::parse};

#[derive(Debug, Args)]
pub(super) struct Cleanup {
    /// Delete videos this number of days after a user watched them to the end
    #[arg(long, value_name = "DAYS")]
    watched_days: Option<u32>,
    /// Keep only this number of videos of each subscription
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    newest: Option<u32>,
    /// Delete videos that nobody watched for this number of days, if other members have copies
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..))]
    unwatched_days: Option<u32>,
    /// With the first two rules: also delete videos that no other node has
    #[arg(long)]
    last_copies: bool,
    /// Also delete videos that are no longer on their original site
    #[arg(long)]
    gone: bool,
    /// Turn these rules on [default: only list what they would delete]
    #[arg(long, conflicts_with = "off")]
    on: bool,
    /// Turn all rules off
    #[arg(long)]
    off: bool,
}

pub(super) async fn cleanup(global: &Global, args: &Cleanup) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let path = "/api/v1/settings/cleanup";
    let Cleanup { watched_days, newest, unwatched_days, last_copies, gone, on, off } = args;
    let names_rules = watched_days.or(*newest).or(*unwatched_days).is_some();
    anyhow::ensure!(
        names_rules || !(*on || *last_copies || *gone),
        "name a rule, for example: horahora cleanup --watched-days 30{}",
        if *on { " --on" } else { "" }
    );
    let rules = if *off {
        client.post(path, &json!({})).await?
    } else if names_rules {
        let rules = json!({
            "watched_days": watched_days,
            "newest": newest,
            "unwatched_days": unwatched_days,
            "last_copies": last_copies,
            "gone": gone,
            "preview": !on,
        });
        client.post(path, &rules).await?
    } else {
        client.get(path).await?
    };
    if global.json {
        print(&rules);
        return Ok(ExitCode::SUCCESS);
    }
    let rules: CleanupRules = parse(&rules)?;
    let are_on = rules.watched_days.or(rules.newest).or(rules.unwatched_days).is_some();
    if !are_on {
        print("The clean-up rules are off. `horahora cleanup --help` lists them.");
        return Ok(ExitCode::SUCCESS);
    }
    list(&rules);
    if names_rules && !on {
        print("Nothing was changed. To turn these rules on, add --on.");
    } else {
        print("These rules are on. To turn them off: horahora cleanup --off");
    }
    Ok(ExitCode::SUCCESS)
}

fn list(rules: &CleanupRules) {
    let videos = &rules.videos;
    for video in videos {
        let [id, title, reason] = [&video.id, &video.title, &video.reason];
        print(format_args!("{:>9}  {id:<24} {title} ({reason})", size(video.bytes)));
    }
    print(format_args!("{} to delete, {}", number_of_videos(videos.len()), size(rules.bytes)));
    for (count, why) in [
        (rules.protected.wanted, "a user wants to keep them"),
        (rules.protected.group, "this node keeps them for a group"),
        (rules.protected.last, "no other node has a copy; --last-copies includes them"),
        (rules.protected.gone, "they are no longer on their site; --gone includes them"),
    ] {
        if count > 0 {
            print(format_args!("{} protected: {why}", number_of_videos(count)));
        }
    }
}
