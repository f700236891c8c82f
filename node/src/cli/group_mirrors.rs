//! `horahora group mirror` and `group consent`: groups that mirror other groups.

use std::process::ExitCode;

use anyhow::{Result, bail, ensure};
use clap::Args;
use horahora_protocol::{Cid, follow_link::FollowLink};
use horahora_web_services::services::{
    group_mirrors::{EndedMirror, MirrorList, MirrorStatus},
    takeovers::TakeoverSummary,
};
use serde_json::{Value, json};

use super::{
    client::Client,
    follow_links,
    groups::{find, yes_or_no},
    handover::confirm,
    labels::one_line,
    number_of_videos, print,
    typed::parse,
};

#[derive(Debug, Args)]
pub(super) struct Mirror {
    /// Follow link of the other group, or the name of a group that this node has [default: list the mirrors]
    source: Option<String>,
    /// The group that gets the copies: name or ID [default: the only group]
    #[arg(long)]
    group: Option<String>,
    /// Only videos with this tag. Repeat the option for more tags
    #[arg(long, requires = "source")]
    tag: Vec<String>,
    /// Only videos of this creator. Repeat the option for more creators
    #[arg(long, value_name = "SITE/ID", requires = "source")]
    creator: Vec<String>,
    /// End the mirror, and delete its videos on all members
    #[arg(long, requires = "source", conflicts_with_all = ["tag", "creator"])]
    end: bool,
    /// With --end: the videos stay as the group's own
    #[arg(long, requires = "end")]
    keep: bool,
    /// With --end: also delete videos of which no other copy is known
    #[arg(long, requires = "end", conflicts_with = "keep")]
    last_copies: bool,
    /// Take over the subscriptions, rejections and takedowns of a mirrored group, and keep its videos
    #[arg(long, requires = "source", conflicts_with_all = ["tag", "creator", "end"])]
    take_over: bool,
    /// With --take-over: only show its size
    #[arg(long, requires = "take_over", conflicts_with_all = ["tag", "creator", "end"])]
    dry_run: bool,
    /// Do not ask before starting or ending the mirror, or before a takeover
    #[arg(long, short)]
    yes: bool,
}

#[derive(Debug, Args)]
pub(super) struct Consent {
    /// Full ID of the private group that may mirror this one, or its name if this node has it
    mirror: String,
    /// The private group that is mirrored: name or ID [default: the only group]
    #[arg(long)]
    group: Option<String>,
    /// Revoke the consent. The other group deletes its copies
    #[arg(long)]
    revoke: bool,
    /// Decide only about the personal videos of this node (for every member)
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, conflicts_with = "revoke")]
    personal: Option<bool>,
}

pub(super) async fn mirror(client: &Client, options: &Mirror, is_json: bool) -> Result<ExitCode> {
    let path = format!("/api/v1/groups/{}/mirrors", find(client, options.group.as_deref()).await?);
    let Some(source) = &options.source else { return print_list(&client.get(&path).await?, is_json) };
    if options.end {
        return end(client, &path, source, options, is_json).await;
    }
    if options.take_over {
        return take_over(client, &path, source, options, is_json).await;
    }
    let is_link = FollowLink::find(source).is_some();
    if is_link && !is_json {
        follow_links::print_group(&parse(&follow_links::preview(client, source).await?)?);
    }
    if !is_json && !options.yes {
        ensure!(
            confirm("Mirror this group? The members of your group will store its videos.")?,
            "no mirror was started"
        );
    }
    let source = if is_link { source.clone() } else { find(client, Some(source)).await? };
    let body = json!({ "source": source, "tags": options.tag, "creators": options.creator });
    print_list(&client.post(&path, &body).await?, is_json)
}

pub(super) async fn consent(client: &Client, options: &Consent, is_json: bool) -> Result<ExitCode> {
    let path = format!("/api/v1/groups/{}/consent", find(client, options.group.as_deref()).await?);
    let mirror = match options.mirror.parse::<Cid>() {
        Ok(id) => id.to_string(),
        Err(_) => find(client, Some(&options.mirror)).await?,
    };
    let allowed = options.personal.is_none().then_some(!options.revoke);
    let body = json!({ "mirror": mirror, "allowed": allowed, "personal": options.personal });
    print_list(&client.post(&path, &body).await?, is_json)
}

async fn end(client: &Client, path: &str, source: &str, options: &Mirror, is_json: bool) -> Result<ExitCode> {
    let source = id_of_source(client, path, source).await?;
    let path = format!("{path}/end");
    let keep = options.keep;
    let body = json!({ "source": source, "keep": keep, "dry_run": true });
    let preview: EndedMirror = parse(&client.post(&path, &body).await?)?;
    if !is_json && preview.last_copies > 0 {
        print(format_args!("No other copy is known of {}:", number_of_videos(preview.last_copies)));
        for title in &preview.titles {
            print(format_args!("  {}", one_line(title)));
        }
    }
    if preview.last_copies > 0 && !options.last_copies {
        bail!(
            "the mirror has last known copies, so it continues; add `--keep` to keep its videos, or `--last-copies` to delete them"
        );
    }
    if !is_json && !options.yes && !keep {
        let question =
            format!("End the mirror and delete {} on all members?", number_of_videos(preview.videos));
        ensure!(confirm(&question)?, "the mirror continues");
    }
    let ended = client
        .post(&path, &json!({ "source": source, "keep": keep, "last_copies": preview.last_copies }))
        .await?;
    if is_json {
        print(&ended);
    } else if keep {
        print("The mirror has ended. Its videos are now the group's own.");
    } else {
        print(format_args!(
            "The mirror has ended. The members delete {}, but keep those of a public source that are in use.",
            number_of_videos(preview.videos)
        ));
    }
    Ok(ExitCode::SUCCESS)
}

async fn take_over(
    client: &Client,
    path: &str,
    source: &str,
    options: &Mirror,
    is_json: bool,
) -> Result<ExitCode> {
    let source = id_of_source(client, path, source).await?;
    let path = format!("{path}/takeover");
    let body = |dry_run: bool| json!({ "source": source, "dry_run": dry_run });
    if is_json {
        print(&client.post(&path, &body(options.dry_run)).await?);
        return Ok(ExitCode::SUCCESS);
    }
    let summary: TakeoverSummary = parse(&client.post(&path, &body(true)).await?)?;
    for (label, value) in summary.facts() {
        print(format_args!("{label}: {value}"));
    }
    for subscription in &summary.subscriptions {
        print(format_args!("{}: {}", subscription.label(), one_line(&subscription.url)));
    }
    if summary.subscriptions.is_empty() {
        print("There are no subscriptions to add.");
    }
    let name = one_line(&summary.name);
    print(format_args!("Where {name} is this node's default for new videos, this group takes its place."));
    if options.dry_run {
        return Ok(ExitCode::SUCCESS);
    }
    ensure!(options.yes || confirm(&format!("Take over {name}?"))?, "nothing was taken over");
    client.post(&path, &body(false)).await?;
    print(format_args!(
        "This group has taken over {name}. `horahora group mirror` shows what is still being copied."
    ));
    Ok(ExitCode::SUCCESS)
}

/// A member may know the name of a source only from the mirror.
async fn id_of_source(client: &Client, path: &str, source: &str) -> Result<String> {
    let list: MirrorList = parse(&client.get(path).await?)?;
    let named = list.sources.into_iter().find(|status| status.name == source);
    Ok(named.map_or_else(|| source.to_owned(), |status| status.id))
}

fn print_list(response: &Value, is_json: bool) -> Result<ExitCode> {
    if is_json {
        print(response);
        return Ok(ExitCode::SUCCESS);
    }
    let MirrorList { sources, mirrors, reported, consents, unconfirmed } = parse(response)?;
    for one in &unconfirmed {
        let scope = if one.personal { " for the personal videos of this node" } else { "" };
        print(format_args!(
            "The revocation{scope} is unconfirmed: no member of {} has answered yet, so it may still have the videos. \
             `horahora group mirror` shows when it has. Otherwise, ask its admin to end the mirror and delete them.",
            one_line(one.name.as_ref().unwrap_or(&one.id))
        ));
    }
    if sources.is_empty()
        && mirrors.is_empty()
        && reported.is_empty()
        && consents.is_empty()
        && unconfirmed.is_empty()
    {
        print("This group has no mirrors. `horahora group mirror LINK` mirrors another group.");
    }
    for status in &sources {
        let note = if status.taken_over { " It was taken over." } else { "" };
        print(format_args!("Mirrors {}: {}{note}", one_line(&status.name), describe(status)));
    }
    for (relation, all) in [("Mirrored by", &mirrors), ("Reported (unchecked) mirror", &reported)] {
        for status in all {
            let personal = match consents.iter().find(|consent| consent.id == status.id) {
                Some(consent) if consent.personal => " The personal videos of this node are included.",
                Some(_) => " The personal videos of this node are not included.",
                None => "",
            };
            print(format_args!("{relation} {}: {}{personal}", one_line(&status.name), describe(status)));
        }
    }
    let is_used = |id: &str| mirrors.iter().chain(&reported).any(|status| status.id == id);
    for consent in consents.into_iter().filter(|consent| !is_used(&consent.id)) {
        let personal = if consent.personal { "with" } else { "without" };
        let name = consent.name.unwrap_or(consent.id);
        print(format_args!(
            "{} may mirror this group, {personal} the personal videos of this node.",
            one_line(&name)
        ));
    }
    Ok(ExitCode::SUCCESS)
}

fn describe(status: &MirrorStatus) -> String {
    let MirrorStatus { mirrored, waiting, withheld, .. } = *status;
    let total = mirrored + waiting + withheld;
    match status.state.as_str() {
        "private" => {
            "a private group. Only members that are also in it copy and count its videos.".to_owned()
        }
        "no-consent" => "its admin has revoked the consent.".to_owned(),
        _ if total == 0 => {
            "no matching videos are counted yet. That takes a moment, and one of its members must be online."
                .to_owned()
        }
        _ => format!("{mirrored} of {}, {waiting} waiting, {withheld} withheld.", number_of_videos(total)),
    }
}
