//! `horahora safety` and `new-disk`.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::safety::{ArchiveSafety, NamedVideo, UndecidedVideo};
use horahora_replication::own_disk;
use horahora_system::clock;
use serde_json::json;

use super::{
    Global, POLL_INTERVAL, client::Client, counted, delete::confirm, labels::one_line, number_of_videos,
    print, typed::Typed,
};

/// Width of the chart in characters.
const CHART_WIDTH: u64 = 30;
/// Time in which the last changes reach a connected member. If that has just woken up, an attempt on its dead connection first
/// takes 30 s to fail, and the next one has a delay.
const SENDING_MS: u64 = 90_000;

#[derive(Debug, Args)]
pub(super) struct Safety {
    /// List all videos in this state
    #[arg(value_parser = ["lost", "last-copy", "too-few", "safe"])]
    state: Option<String>,
    /// Exit with status 1 unless the archive is safe
    #[arg(long, conflicts_with = "state")]
    check: bool,
    /// As a group's admin, get back videos that a member deleted, or accept the hidden copies of a former member's videos
    #[arg(long, value_name = "VIDEO", num_args = 1.., conflicts_with_all = ["state", "check", "give_up"])]
    get_back: Vec<String>,
    /// As a group's admin, confirm these deletions, or discard these hidden copies
    #[arg(long, value_name = "VIDEO", num_args = 1.., conflicts_with_all = ["state", "check"])]
    give_up: Vec<String>,
    /// Do not ask before giving videos up
    #[arg(long, short, requires = "give_up")]
    yes: bool,
}

pub(super) async fn safety(global: &Global, args: &Safety) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if !args.get_back.is_empty() || !args.give_up.is_empty() {
        decide(global, &client, args).await?;
    } else if let Some(state) = &args.state {
        let mut videos = client.all::<NamedVideo>(&format!("/api/v1/videos?safety={state}")).await?;
        // A video with only a void capture is in no list of videos.
        if state == "lost" {
            for one in &client.get_as::<ArchiveSafety>("/api/v1/safety").await?.undecided {
                if videos.iter().all(|video| video.id != one.id) {
                    videos.push(Typed::new(json!({ "id": one.id, "title": one.title, "safety": state }))?);
                }
            }
        }
        if global.json { print(json!(videos)) } else { print_videos(videos.iter().map(|video| &video.value)) }
    } else {
        let mut safety = client.get_as::<ArchiveSafety>("/api/v1/safety").await?;
        let begun = clock::steady();
        while args.check && is_sending(&safety) && clock::steady().ms_since(begun) < SENDING_MS {
            tokio::time::sleep(POLL_INTERVAL).await;
            safety = client.get_as("/api/v1/safety").await?;
        }
        if global.json {
            print(&safety)
        } else {
            print_overview(&safety)
        }
        if args.check && !is_safe(&safety) {
            return Ok(ExitCode::FAILURE);
        }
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
pub(super) fn print_videos<'a>(videos: impl IntoIterator<Item = &'a NamedVideo>) {
    for video in videos {
        print(format_args!("  {}  {}", video.id, video.title));
    }
}

async fn decide(global: &Global, client: &Client, args: &Safety) -> Result<()> {
    let get_back = args.give_up.is_empty();
    let ids = client.video_ids(if get_back { &args.get_back } else { &args.give_up }).await?;
    let count = number_of_videos(ids.len());
    if !get_back && !args.yes {
        confirm(&format!("Give up {count} for the whole group? The members delete their hidden copies."))?;
    }
    let videos: Vec<_> = ids.iter().map(ToString::to_string).collect();
    client.post("/api/v1/safety", &json!({ "videos": videos, "get_back": get_back })).await?;
    let message = match get_back {
        true => format!("The group tries to get {count} back. `horahora safety` shows the progress."),
        false => format!("The group has given up {count}."),
    };
    global.report(json!({ "videos": videos }), message);
    Ok(())
}

fn print_undecided(videos: &[UndecidedVideo]) {
    if !videos.is_empty() {
        print("\nWaiting for an admin of the group:");
    }
    for video in videos {
        print(format_args!("  {}  {}\n    {}", video.id, one_line(&video.title), one_line(&video.message)));
    }
    if videos.iter().any(|video| video.may_decide) {
        print("  Run `horahora safety --get-back VIDEO` or `horahora safety --give-up VIDEO`.");
    }
}

fn is_safe(safety: &ArchiveSafety) -> bool {
    has_safe_videos(safety)
        && safety.unsent_changes == 0
        && safety.awaited_groups == 0
        && !safety.needs_backup_file
}

/// Whether only changes are missing that are on their way. The first member is this node.
fn is_sending(safety: &ArchiveSafety) -> bool {
    has_safe_videos(safety)
        && (safety.unsent_changes > 0 || safety.awaited_groups > 0)
        && safety.members.iter().skip(1).any(|one| one.connected)
}

/// An archive without videos is not safe, as on the Overview page.
fn has_safe_videos(safety: &ArchiveSafety) -> bool {
    safety.pending.is_empty()
        && safety.overwritten.is_none()
        && safety.states.iter().all(|state| (state.videos > 0) == (state.state == "safe"))
}

fn print_overview(safety: &ArchiveSafety) {
    let pending: u64 = safety.pending.iter().map(|pending| pending.videos).sum();
    let total = pending + safety.states.iter().map(|state| state.videos).sum::<u64>();
    let unsafe_states: Vec<_> =
        safety.states.iter().filter(|state| state.state != "safe" && state.videos > 0).collect();
    match unsafe_states.iter().map(|state| state.videos).sum::<u64>() {
        _ if total == 0 => print("The archive has no videos yet."),
        at_risk if pending > 0 => {
            let safe = total - pending - at_risk;
            print(format_args!("The archive is not safe: {safe} of {total} safe, {pending} not stored yet."));
        }
        0 if safety.overwritten.is_some() => {
            print("The archive is not safe: the earlier content of an overwritten file is lost.")
        }
        0 if safety.awaited_groups > 0 => print(format_args!(
            "The archive is not safe yet: the restored node waits for a member of {}.",
            counted(safety.awaited_groups, "group", "groups")
        )),
        0 if safety.needs_backup_file => print(
            "The archive is not safe: a new node could reach none of your friends, so the recovery phrase alone would restore nothing. Run `horahora backup FILE`, and keep that file on another disk.",
        ),
        0 if safety.unsent_changes > 0 => print(format_args!(
            "The archive is not safe yet: every video has enough copies, but no friend has the last {}.",
            counted(safety.unsent_changes, "change", "changes")
        )),
        0 => print("The archive is safe: every video has enough copies."),
        at_risk => print(format_args!(
            "The archive is not safe: {at_risk} of {} lack copies.",
            number_of_videos(total)
        )),
    }
    let states = safety.states.iter().map(|state| (state.state.as_str(), state.videos));
    for (name, videos) in
        (pending > 0).then_some(("pending", pending)).into_iter().chain(states).filter(|_| total > 0)
    {
        let bar = "█".repeat((videos * CHART_WIDTH).div_ceil(total) as usize);
        print(format!("  {name:<10}{videos:>7}  {bar}").trim_end());
    }
    if let Some(overwritten) = &safety.overwritten {
        print(format_args!("\n{} {}", overwritten.message, overwritten.advice));
        print_videos(&overwritten.examples);
    }
    for pending in &safety.pending {
        print(format_args!("\n{} {}", pending.message, pending.advice));
    }
    if !safety.copying.is_empty() {
        print("\nCopies in progress:");
    }
    for line in safety.copying.iter().map(|member| &member.message).chain(&safety.copying_advice) {
        print(format_args!("  {line}"));
    }
    for state in unsafe_states {
        print(format_args!("\n{}: {}", state.state, state.advice.as_deref().unwrap_or_default()));
        print_videos(&state.examples);
        if state.videos > state.examples.len() as u64 {
            print(format_args!("  `horahora safety {}` lists all.", state.state));
        }
    }
    print_undecided(&safety.undecided);
    print("\nVideos that exist only on one node:");
    for member in &safety.members {
        let offline = if member.connected { "" } else { " (offline)" };
        let videos = member.only_here;
        print(format_args!("  {videos:>7}  {}{offline}", member.name));
    }
    for (videos, label) in [
        (safety.encrypted, "With an encrypted copy at a friend"),
        (safety.restoring, "Being restored from encrypted copies"),
        (safety.rescued, "Deleted on their site and saved here"),
        (safety.deleted, "Deleted on purpose and not counted"),
        (safety.leftovers, "Leftovers of others' videos, not counted until you keep them"),
    ] {
        if videos != 0 {
            print(format_args!("{label}: {}", number_of_videos(videos)));
        }
    }
}
