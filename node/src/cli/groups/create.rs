//! `horahora group create`, with its questions about new links and visitors.

use anyhow::{Context, Result, bail};
use clap::Args;
use horahora_api::types::{groups::MadeGroup, people::House, safety::LinkAudience};
use horahora_ledger::feeds::DEFAULT_EXTRA_COPIES;
use serde_json::{Value, json};

use super::{LINKS_QUESTION, yes_or_no};
use crate::cli::{
    client::Client,
    handover::confirm,
    print,
    sharing::{LINKS_PATH, print_link_default},
    terminal::{ask_default_no, is_interactive},
    typed::parse,
};

const HOUSE: &str = "/api/v1/house";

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
    /// Whether your new links go to this group [default: yes, unless you have chosen their audience; a terminal asks]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    links: Option<bool>,
    /// Whether to let people without an account watch this node's public videos. They get no adult videos, unless the
    /// setting hide_adult is off [default: a terminal asks, otherwise no change]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "private")]
    visitors: Option<bool>,
}

pub(super) async fn create(client: &Client, options: &Create, quiet: bool) -> Result<Value> {
    let may_ask = !quiet && is_interactive();
    let is_private = match options {
        Create { private: false, public: false, .. } if may_ask => {
            confirm("Should the group be private, so that only its members see its videos?")?
        }
        Create { private: false, public: false, .. } => {
            bail!(
                "use `group create NAME --private` if only members should see the group's videos, or --public if everybody should"
            )
        }
        Create { private, .. } => *private,
    };
    let links = match options.links {
        None if may_ask => Some(ask_about_links(client).await?),
        links => links,
    };
    let may_open = !is_private && options.visitors.unwrap_or(may_ask);
    let is_closed = may_open && !client.get_as::<House>(HOUSE).await?.visitors;
    let opens = is_closed && (options.visitors.is_some() || ask_about_visitors()?);
    let body =
        json!({ "name": options.name, "private": is_private, "copies": options.copies, "links": links });
    let group = client.post("/api/v1/groups", &body).await?;
    if opens {
        client
            .post(HOUSE, &json!({ "visitors": true }))
            .await
            .context("the group exists, but visitors cannot watch yet; let them in on the People page")?;
    }
    if !quiet {
        print_created(&parse(&group)?, options.copies, is_private);
        print_link_default(client).await?;
        if opens {
            print(
                "Visitors can watch. The setting hide_adult keeps adult videos from them, unless you turn it off.",
            );
        }
    }
    Ok(group)
}

async fn ask_about_links(client: &Client) -> Result<bool> {
    let present = client.get_as::<LinkAudience>(LINKS_PATH).await?;
    if present.goes_to_new_group { confirm(LINKS_QUESTION) } else { Ok(ask_default_no(LINKS_QUESTION)?) }
}

fn ask_about_visitors() -> Result<bool> {
    print(
        "Visitors are people without an account. They would see all public videos of this node, with their comments,",
    );
    print("but never Household, Only me or a private group's videos.");
    Ok(ask_default_no("Let visitors watch?")?)
}

fn print_created(group: &MadeGroup, copies: Option<u32>, is_private: bool) {
    print(format_args!("Group {} created.", group.name));
    let readers = if is_private { "Only members" } else { "Everybody" };
    let copies = u64::from(copies.unwrap_or(DEFAULT_EXTRA_COPIES)) + 1;
    print(format_args!("{readers} can see its videos. Copies of each video: {copies}."));
    if !is_private {
        print("Its admins decide, and only they can invite. `horahora group policy` changes that.");
        print("`horahora group link` prints its follow link, which you can post.");
    }
    print("`horahora invite` creates a ticket for another node.");
    print("`horahora group add-videos` adds the videos that this node already has.");
}
