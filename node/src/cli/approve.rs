//! `horahora approve`: lists and decides on videos that need approval before they are downloaded or shown.

use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::Args;
use horahora_api::types::approvals::{Judged, Queue};
use horahora_protocol::VideoId;
use horahora_sources::{
    anthology::{PartId, Place},
    sites,
};
use serde_json::{Value, json};
use url::form_urlencoded::byte_serialize;

use super::{
    Global,
    client::Client,
    groups::{self, yes_or_no},
    number_of_videos, print,
    terminal::{ask_default_no, is_interactive},
    typed::{Typed, word},
};

#[derive(Debug, Args)]
pub(super) struct Approve {
    /// Links or IDs of videos, for example sm9. Without videos, creators or tags, the command lists what waits for approval
    videos: Vec<String>,
    /// All videos by this creator, now and later, for example niconico/4242
    #[arg(long, value_name = "SITE/ID")]
    creator: Vec<String>,
    /// All videos with this tag, now and later
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    /// List only the waiting videos with these words in their title, creator or tags, or with this ID
    #[arg(long, value_name = "WORDS", conflicts_with_all = ["videos", "creator", "tag"])]
    search: Option<String>,
    /// Decide on downloaded videos that wait to be shown, instead of videos that wait to be downloaded
    #[arg(long)]
    fetched: bool,
    /// Reject the videos
    #[arg(long, conflicts_with = "open")]
    refuse: bool,
    /// With --refuse: whether the videos of the creator or tag that the group already shows go too. Only for the group's
    /// admins [default: a terminal asks, otherwise no]
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no, requires = "refuse")]
    earlier: Option<bool>,
    /// Undo an earlier decision
    #[arg(long)]
    open: bool,
    /// Reason, shown to the person who added the video
    #[arg(long, default_value = "")]
    reason: String,
    /// Group name or ID [default: the group that this node joined first]
    #[arg(long)]
    group: Option<String>,
}

pub(super) async fn approve(global: &Global, args: Approve) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let group = groups::for_approvals(&client, args.group.as_deref()).await?;
    let step = if args.fetched { "show" } else { "fetch" };
    if args.videos.is_empty() && args.creator.is_empty() && args.tag.is_empty() {
        let words: String = byte_serialize(args.search.unwrap_or_default().as_bytes()).collect();
        let path = format!("/api/v1/approvals?group={group}&step={step}&limit=1000&q={words}");
        let queue = client.get_as::<Queue>(&path).await?;
        show(global, &queue);
        return Ok(ExitCode::SUCCESS);
    }
    let ruling = match (args.refuse, args.open) {
        (true, _) => "refused",
        (_, true) => "open",
        _ => "approved",
    };
    let mut videos = client.video_ids(&args.videos).await?;
    if args.refuse {
        // The link of a whole video on Bilibili finds only its first part. The node adds the others for the video's own ID.
        let is_whole = |id: &VideoId| PartId::of(id).is_some_and(|part| part.place == Place::Whole);
        let named = args.videos.iter().filter_map(|text| sites::of_text(text));
        let wholes: Vec<_> = named.filter(|id| is_whole(id) && !videos.contains(id)).collect();
        videos.extend(wholes);
    }
    let mut body = json!({
        "group": group,
        "ruling": ruling,
        "videos": videos,
        "creators": creators(&args.creator)?,
        "tags": args.tag,
        "reason": args.reason,
        "step": step,
        "earlier": args.earlier == Some(true),
    });
    let mut judged = client.post_as::<Judged>("/api/v1/approvals", &body).await?;
    if judged.still_shown > 0
        && judged.may_block
        && args.earlier.is_none()
        && !global.json
        && is_interactive()
    {
        let videos = number_of_videos(judged.still_shown);
        if ask_default_no(&format!(
            "New videos are rejected. The group still shows {videos} from before. Block those too?"
        ))? {
            body["earlier"] = json!(true);
            judged = client.post_as("/api/v1/approvals", &body).await?;
        }
    }
    global.report(&judged, outcome(&judged));
    Ok(ExitCode::SUCCESS)
}

/// Turns the values of `--creator` into the form of the API.
pub(super) fn creators(texts: &[String]) -> Result<Vec<Value>> {
    let parse = |creator: &String| -> Result<Value> {
        // A creator has the site of its videos, so a name that no video's ID can have would match nothing.
        let id = creator.split_once('/').and_then(|(site, id)| VideoId::new(site, id).ok());
        let id = id.with_context(|| {
            format!("{creator} is not a creator ID; use SITE/ID, for example niconico/4242")
        })?;
        Ok(json!({ "site": id.site(), "id": id.site_id() }))
    };
    texts.iter().map(parse).collect()
}

fn outcome(judged: &Judged) -> String {
    let videos = number_of_videos(judged.still_shown);
    match (judged.still_shown, judged.may_block) {
        (0, _) if judged.still_rejected > 0 => format!(
            "The decision is saved, but {} of {} stay rejected. `horahora block` lists the rejections, and an admin lifts one with `--undo`.",
            judged.still_rejected, judged.subjects
        ),
        (0, _) => "Done. The other group members are updated within seconds.".to_owned(),
        (_, true) => format!(
            "New videos are rejected. The group still shows {videos} from before. To block them too, add `--earlier yes`."
        ),
        (_, false) => format!(
            "The rejection is saved, but the group still shows {videos}. This node is no admin of the group, so ask an admin to run `horahora block`."
        ),
    }
}

fn show(global: &Global, queue: &Typed<Queue>) {
    if global.json {
        print(queue);
        return;
    }
    if queue.waiting > 0 && queue.found == 0 {
        print(format_args!("None of the {} waiting videos matches the search.", queue.waiting));
    } else if queue.items.is_empty() {
        let rule = if word(queue.step) == "show" { "show" } else { "approve" };
        print(format_args!(
            "Nothing is waiting for approval. To require approval, run `horahora group policy --{rule} always`."
        ));
    }
    for video in &queue.items {
        let category = video.category.as_deref().unwrap_or("General");
        print(format_args!(
            "{:<24} {category:<12} {}  {}",
            video.id,
            video.title,
            video.creator.as_deref().unwrap_or_default()
        ));
    }
    let shown = queue.items.len() as u64;
    if queue.found > shown {
        print(format_args!(
            "Shown: {shown} of {} waiting videos. To find the others, add `--search WORDS`.",
            queue.found
        ));
    }
}
