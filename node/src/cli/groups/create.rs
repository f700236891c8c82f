//! `horahora group create`, with its questions about new links and visitors.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use horahora_api::types::{
    Items,
    groups::MadeGroup,
    people::{Changed, House, Setting},
};
use horahora_ledger::feeds::DEFAULT_EXTRA_COPIES;
use serde_json::{Value, json};

use super::{LINKS_QUESTION, yes_or_no};
use crate::cli::{client::Client, handover::confirm, print, terminal::is_interactive, typed::parse};

const HOUSE: &str = "/api/v1/house";
const SETTINGS: &str = "/api/v1/settings";
const HIDE_ADULT: &str = "hide_adult";
/// Interval between two checks whether the node has restarted.
const RESTART_INTERVAL: Duration = Duration::from_millis(250);
/// Maximum number of those checks. A large archive needs minutes to start.
const MAX_RESTART_CHECKS: u32 = 1_200;

#[derive(Debug, Args)]
#[group(skip)]
pub(in crate::cli) struct Create {
    /// Name of the group
    name: String,
    /// Only members can see the group and its videos
    #[arg(long)]
    private: bool,
    /// Everybody can see the group and its videos
    #[arg(long, conflicts_with = "private")]
    public: bool,
    /// Number of members that keep a copy of each video, besides the node that archived it [default: 1, so two copies in all]
    #[arg(long, value_name = "N")]
    copies: Option<u32>,
    /// Whether your new links go to this group [default: a terminal asks]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    links: Option<bool>,
    /// Whether to let people without an account watch this node's public videos. Yes also hides adult videos from them, and
    /// restarts the node [default: a terminal asks, otherwise no change]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "private")]
    visitors: Option<bool>,
}

pub(super) async fn create(client: &Client, options: &Create, quiet: bool) -> Result<Value> {
    let may_ask = !quiet && is_interactive();
    let links = match options.links {
        None if may_ask => Some(confirm(LINKS_QUESTION)?),
        links => links,
    };
    let may_open = !options.private && options.visitors.unwrap_or(may_ask);
    let is_closed = may_open && !client.get_as::<House>(HOUSE).await?.visitors;
    let opens = is_closed && (options.visitors.is_some() || ask_about_visitors()?);
    let body =
        json!({ "name": options.name, "private": options.private, "copies": options.copies, "links": links });
    let group = client.post("/api/v1/groups", &body).await?;
    if opens {
        admit_visitors(client)
            .await
            .context("the group exists, but visitors cannot watch yet; let them in on the People page")?;
    }
    if !quiet {
        print_created(&parse(&group)?, options);
        if opens {
            print(
                "Visitors can watch. Adult videos are hidden from them; the setting hide_adult changes that.",
            );
        }
    }
    Ok(group)
}

fn ask_about_visitors() -> Result<bool> {
    print(
        "Visitors are people without an account. They would see all public videos of this node, with their comments,",
    );
    print(
        "but never Household, Only me or a private group's videos. Hiding adult videos from them restarts the node.",
    );
    confirm("Let visitors watch?")
}

/// Hides adult videos first, so that no visitor gets one in between.
async fn admit_visitors(client: &Client) -> Result<()> {
    if !setting(client).await?.fixed {
        let changed = client.post_as::<Changed>(SETTINGS, &json!({ HIDE_ADULT: "true" })).await?;
        if changed.waiting.iter().any(|key| key == HIDE_ADULT) {
            restart(client).await?;
        }
    }
    client.post(HOUSE, &json!({ "visitors": true })).await.map(drop)
}

async fn restart(client: &Client) -> Result<()> {
    client.post("/api/v1/restart", &json!({})).await?;
    for _ in 0..MAX_RESTART_CHECKS {
        tokio::time::sleep(RESTART_INTERVAL).await;
        if setting(client).await.is_ok_and(|setting| !setting.waiting) {
            return Ok(());
        }
    }
    bail!("the node has not restarted")
}

/// The state of the setting `hide_adult`.
async fn setting(client: &Client) -> Result<Setting> {
    let all = client.get_as::<Items<Setting>>(SETTINGS).await?.value.items;
    all.into_iter().find(|setting| setting.key == HIDE_ADULT).context("the node cannot hide adult videos")
}

fn print_created(group: &MadeGroup, options: &Create) {
    print(format_args!("Group {} created.", group.name));
    let readers = if options.private { "Only members" } else { "Everybody" };
    let copies = u64::from(options.copies.unwrap_or(DEFAULT_EXTRA_COPIES)) + 1;
    print(format_args!("{readers} can see its videos. Copies of each video: {copies}."));
    if !options.private {
        print("Its admins decide, and only they can invite. `horahora group policy` changes that.");
        print("`horahora group link` prints its follow link, which you can post.");
    }
    print("`horahora invite` creates a ticket for another node.");
    print("`horahora group add-videos` adds the videos that this node already has.");
}
