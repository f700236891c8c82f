//! `horahora group follow --keep`: disk space that this node gives to a public group.

use anyhow::{Result, bail, ensure};
use clap::Args;
use horahora_api::types::groups::{Group, MadeGroup};
use horahora_protocol::follow_link::FollowLink;
use horahora_system::{disk::size, settings::written};
use horahora_web_services::services::volunteering::{NewOffer, OfferChange, Volunteers, notice};
use serde_json::{Value, json};

use super::{
    client::Client,
    follow_links,
    groups::{find, yes_or_no},
    handover::confirm,
    labels::one_line,
    number_of_videos, print,
    terminal::{ask_default_no, is_interactive, print_to_stderr},
    typed::parse,
};

#[derive(Debug, Args)]
#[group(skip)]
pub(super) struct Keep {
    /// Store and serve the group's most endangered videos in this much disk space, for example 500GB. 0 frees the space
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(super) keep: Option<u64>,
    /// Whether to store files that members uploaded or imported too [default: no]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, requires = "keep")]
    uploads: Option<bool>,
    /// Delete videos that no longer fit even if no connected member has them
    #[arg(long, requires = "keep")]
    delete_last_copies: bool,
}

/// Follows the group of a link if necessary, and sets the offer. `named` can also be a group that this node follows.
pub(super) async fn keep(
    client: &Client,
    named: &str,
    options: &Keep,
    quiet: bool,
    yes: bool,
) -> Result<Value> {
    let keep_bytes = options.keep.unwrap_or(0);
    let is_link = FollowLink::find(named).is_some();
    if !quiet && keep_bytes > 0 {
        if is_link {
            follow_links::print_group(&parse(&follow_links::preview(client, named).await?)?);
        }
        print(notice());
        let question = format!("Give {} to this group?", size(keep_bytes));
        ensure!(yes || confirm(&question)?, "cancelled; nothing was changed");
    }
    let group = match is_link {
        true => parse::<MadeGroup>(&follow_links::follow(client, named, true, true).await?)?.id,
        false => find(client, Some(named)).await?,
    };
    let offer = NewOffer { keep_bytes, uploads: options.uploads, confirmation: None };
    let change = set(client, &group, offer, options.delete_last_copies, quiet).await?;
    if !quiet && keep_bytes > 0 {
        print(format_args!(
            "This node stores up to {} for the group. `horahora group list` shows the progress.",
            size(keep_bytes)
        ));
    }
    Ok(json!(change))
}

/// Ends the offer for a group, if there is one.
pub(super) async fn end(client: &Client, group: &str, delete_last_copies: bool, quiet: bool) -> Result<()> {
    if volunteers(client, group).await?.own.is_some() {
        set(client, group, NewOffer::default(), delete_last_copies, quiet).await?;
    }
    Ok(())
}

/// Prints a line for each of these groups that has volunteers, or for which this node is one.
pub(super) async fn print_all(client: &Client, groups: &[Group]) -> Result<()> {
    for group in groups.iter().filter(|group| !group.private) {
        let found = volunteers(client, &group.id).await?;
        if let Some(text) = found.text().map(String::from).or_else(|| found.own.map(|own| own.text())) {
            print(format_args!("{}: {text}", one_line(&group.name)));
        }
    }
    Ok(())
}

/// A number without a unit is refused, because nobody means 500 bytes.
fn parse_size(text: &str) -> Result<u64, String> {
    let has_unit = text == "0" || text.contains(char::is_alphabetic);
    let bytes = written::bytes(text).ok().filter(|_| has_unit);
    bytes.ok_or_else(|| "use a number and a unit, for example 500GB or 2TB".to_owned())
}

async fn volunteers(client: &Client, group: &str) -> Result<Volunteers> {
    parse(&client.get(&format!("/api/v1/groups/{group}/volunteers")).await?)
}

async fn set(
    client: &Client,
    group: &str,
    mut offer: NewOffer,
    delete_last_copies: bool,
    quiet: bool,
) -> Result<OfferChange> {
    loop {
        let change: OfferChange =
            parse(&client.post(&format!("/api/v1/groups/{group}/keep"), &json!(offer)).await?)?;
        if change.done {
            if !quiet && change.videos > 0 {
                print(format_args!("Deleted {}, {}.", number_of_videos(change.videos), size(change.bytes)));
            }
            return Ok(change);
        }
        print_to_stderr(format_args!("{}\n", change.warning()));
        for video in &change.last_copies {
            print_to_stderr(format_args!("  {}  {}\n", video.id, one_line(&video.title)));
        }
        let is_confirmed =
            delete_last_copies || (is_interactive() && ask_default_no("Delete these last known copies?")?);
        if !is_confirmed {
            bail!("nothing was changed; to delete these videos, add --delete-last-copies");
        }
        offer.confirmation = Some(change.confirmation);
    }
}
