//! `horahora block`: removes videos, creators and tags from a group, undoes that, and lists the blocks.

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use horahora_api::types::{
    Items,
    blocks::{Block as ListedBlock, BlockEffect, Unblocked},
};
use horahora_protocol::approval::Subject;
use serde_json::{Value, json};

use super::{
    Global,
    approve::creators,
    client::Client,
    counted,
    groups::{self, yes_or_no},
    labels::one_line,
    number_of_videos, print,
    safety::print_videos,
    terminal::{ask_default_no, ask_default_yes, is_interactive},
    typed::word,
};

#[derive(Debug, Args)]
pub(super) struct Block {
    /// Links or IDs of videos, for example sm9. Without videos, creators or tags, the command lists the blocks and rejections
    videos: Vec<String>,
    /// All new videos by this creator, for example niconico/4242
    #[arg(long, value_name = "SITE/ID")]
    creator: Vec<String>,
    /// All new videos that have this tag on their site
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    /// Reason, which a block needs
    #[arg(long)]
    reason: Option<Reason>,
    /// Note, shown to anyone who opens one of the videos
    #[arg(long, default_value = "")]
    note: String,
    /// Whether the videos of the creator or tag that the group has already go too [default: a terminal asks, otherwise no]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    earlier: Option<bool>,
    /// Whether the other parts of a video and identical files under other IDs go too [default: a terminal asks, otherwise yes]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    identical: Option<bool>,
    /// Undo the blocks and rejections of these videos, creators and tags
    #[arg(long, conflicts_with_all = ["reason", "note", "earlier", "identical"])]
    undo: bool,
    /// Group name or ID [default: the group with these videos of which this node is an admin]
    #[arg(long)]
    group: Option<String>,
}

#[derive(Debug, Clone, Copy, ValueEnum, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
enum Reason {
    /// Binds only this group. Mirrors keep showing their copies
    DoesNotBelong,
    /// Also reaches mirrors and volunteers
    MustNotBeShown,
}

pub(super) async fn block(global: &Global, args: Block) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let group = match &args.group {
        Some(name) => groups::find(&client, Some(name)).await?,
        None => String::new(),
    };
    if args.videos.is_empty() && args.creator.is_empty() && args.tag.is_empty() {
        ensure!(!args.undo && args.reason.is_none(), "name a video, or add --creator or --tag");
        return list(global, &client, &group).await;
    }
    let videos = client.video_ids(&args.videos).await?;
    let mut body =
        json!({ "group": group, "videos": videos, "creators": creators(&args.creator)?, "tags": args.tag });
    if args.undo {
        let done = client.post_as::<Unblocked>("/api/v1/blocks/undo", &body).await?;
        let blocks = counted(done.subjects, "block", "blocks");
        global.report(&done, format_args!("Undid {blocks} in {}.", one_line(&done.group_name)));
        return Ok(ExitCode::SUCCESS);
    }
    let reason = args.reason.context(
        "nothing was blocked, because the reason is missing; add `--reason does-not-belong` (mirrors keep showing their copies) \
         or `--reason must-not-be-shown` (also reaches mirrors and volunteers)",
    )?;
    let (earlier, identical) = match !global.json && is_interactive() {
        true => ask(&client, &body, &args).await?,
        false => (args.earlier.unwrap_or(false), args.identical.unwrap_or(true)),
    };
    body["reason"] = json!(reason);
    body["note"] = json!(args.note);
    body["earlier"] = json!(earlier);
    body["identical"] = json!(identical);
    let effect = client.post_as::<BlockEffect>("/api/v1/blocks", &body).await?;
    if global.json {
        print(&effect);
    } else {
        print_effect(&effect, earlier);
        let has_creator_or_tag = !args.creator.is_empty() || !args.tag.is_empty();
        if has_creator_or_tag && effect.earlier == 0 {
            print(
                "The group shows no video of this creator or tag so far. If you expected some, check the spelling.",
            );
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Asks whether the earlier videos and the identical files go too, unless an option has the answer.
async fn ask(client: &Client, subjects: &Value, args: &Block) -> Result<(bool, bool)> {
    let preview = async |earlier: bool, identical: bool| {
        let mut body = subjects.clone();
        body["earlier"] = json!(earlier);
        body["identical"] = json!(identical);
        client.post_as::<BlockEffect>("/api/v1/blocks/preview", &body).await
    };
    let earlier = match args.earlier {
        Some(earlier) => earlier,
        None => {
            let effect = preview(false, false).await?;
            let (group, videos) = (one_line(&effect.group_name), number_of_videos(effect.earlier));
            effect.earlier > 0
                && ask_default_no(&format!(
                    "{group} has {videos} of this creator or tag from before. Block those too?"
                ))?
        }
    };
    if let Some(identical) = args.identical {
        return Ok((earlier, identical));
    }
    let effect = preview(earlier, true).await?;
    if effect.identical.is_empty() {
        return Ok((earlier, false));
    }
    print("The group has other parts or identical files under other IDs:");
    print_videos(&effect.identical);
    Ok((earlier, ask_default_yes("Block them too?")?))
}

fn print_effect(effect: &BlockEffect, covers_earlier: bool) {
    print(format_args!(
        "Blocked in {}. The other members are updated within seconds. Nothing is deleted, and `--undo` ends the block.",
        one_line(&effect.group_name)
    ));
    match (effect.earlier, covers_earlier) {
        (0, _) => {}
        (videos, true) => print(format_args!("Earlier videos that are blocked too: {videos}.")),
        (videos, false) => {
            print(format_args!("Earlier videos that stay: {videos}. `--earlier yes` blocks them too."))
        }
    }
    for (videos, heading) in [
        (&effect.identical, "These other parts and identical files are blocked too:"),
        (&effect.outside, "These videos are not in the group, so they are not blocked:"),
    ] {
        if !videos.is_empty() {
            print(heading);
            print_videos(videos);
        }
    }
}

async fn list(global: &Global, client: &Client, group: &str) -> Result<ExitCode> {
    let all = client.get_as::<Items<ListedBlock>>(&format!("/api/v1/blocks?group={group}")).await?;
    if global.json {
        print(&all);
        return Ok(ExitCode::SUCCESS);
    }
    if all.items.is_empty() {
        print("Nothing is blocked or rejected.");
    }
    for block in &all.items {
        let scope = if block.earlier { "all videos" } else { "new videos" };
        let subject = match &block.subject {
            Subject::Video(id) => format!("{id}  {}", block.title.as_deref().unwrap_or_default()),
            Subject::Creator { site, id } => format!("--creator {site}/{id}  {scope}"),
            Subject::Tag(tag) => format!("--tag {tag}  {scope}"),
        };
        let note = if block.note.is_empty() { String::new() } else { format!("  ({})", block.note) };
        let (group, subject) = (one_line(&block.group_name), one_line(&(subject + &note)));
        print(format_args!("{group}  {:<17}  {subject}", word(block.reason)));
    }
    Ok(ExitCode::SUCCESS)
}
