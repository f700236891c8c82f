//! `horahora versions`: the versions of videos whose files have changed.

use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::Args;
use horahora_api::types::file_versions::{ChangedVideos, ConfirmedVersions, FileVersion, FileVersions};
use horahora_protocol::VideoId;
use horahora_web_services::format::{date, duration};
use serde_json::json;

use super::{
    Global,
    client::{Client, Refused},
    counted, print,
};

const CHANGED_PATH: &str = "/api/v1/changed-videos";

#[derive(Debug, Args)]
pub(super) struct Versions {
    /// Show the versions of this video. Without it, list the videos whose new version waits for a confirmation
    video: Option<String>,
    /// Confirm that the new version is the same video. It gets the groups and share links of the earlier one
    #[arg(long, requires = "video", group = "action")]
    confirm: bool,
    /// Confirm all versions that wait, as after transcoding a library
    #[arg(long, conflicts_with = "video", group = "action")]
    confirm_all: bool,
    /// Leave the new version with the audience of its folder, and without share links
    #[arg(long, requires = "video", group = "action")]
    limit: bool,
    /// Make the members delete the older versions. This first reads all data of the newest one
    #[arg(long, requires = "video", group = "action")]
    take_back: bool,
    /// The files are different videos: make each older one a video of its own
    #[arg(long, requires = "video", group = "action")]
    separate: bool,
    /// Unshare even though the newest version has too few copies
    #[arg(long, requires = "take_back")]
    force: bool,
}

pub(super) async fn versions(global: &Global, args: &Versions) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if args.confirm_all {
        return confirm_all(global, &client).await;
    }
    let Some(video) = &args.video else { return waiting(global, &client).await };
    let path = format!("/api/v1/videos/{}/versions", client.video_id(video).await?.in_path());
    let mut list = client.get_as::<FileVersions>(&path).await?;
    if args.confirm || args.limit || args.take_back || args.separate {
        let (action, ids) = chosen(args, &list)?;
        for id in ids {
            list = client
                .post_as(&path, &json!({ "version": id, "action": action, "force": args.force }))
                .await?;
        }
    }
    if global.json {
        print(&list);
        return Ok(ExitCode::SUCCESS);
    }
    if args.separate {
        print(
            "The older version becomes a video of its own, with the same title and audience. `horahora list` shows both.",
        );
        return Ok(ExitCode::SUCCESS);
    }
    if list.versions.is_empty() {
        print("The file of this video has not changed on this node.");
    }
    list.versions.iter().for_each(print_version);
    if args.take_back {
        print(
            "Members delete the older versions when they are online. Former members and dishonest nodes may not.",
        );
    }
    Ok(ExitCode::SUCCESS)
}

async fn waiting(global: &Global, client: &Client) -> Result<ExitCode> {
    let changed = client.get_as::<ChangedVideos>(CHANGED_PATH).await?;
    if global.json {
        print(&changed);
    } else if changed.videos.is_empty() {
        print("No new version waits for a confirmation.");
    } else {
        print(
            "Video or audio has changed in these files. Watch each one, then run `horahora versions VIDEO --confirm`, or `--separate` if it is another video:",
        );
        for video in &changed.videos {
            let note = |ids: &[String], text: &'static str| if ids.contains(&video.id) { text } else { "" };
            let other_length = note(&changed.other_length, "  (other length)");
            let lost = note(&changed.lost, "  (earlier content lost)");
            print(format_args!("  {}  {}{other_length}{lost}", video.id, video.title));
        }
        if changed.videos.len() > 1 {
            print("If you have transcoded them, `horahora versions --confirm-all` confirms all.");
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn confirm_all(global: &Global, client: &Client) -> Result<ExitCode> {
    let result = client.post_as::<ConfirmedVersions>(CHANGED_PATH, &json!({})).await?;
    let versions = |count: usize| counted(count, "version", "versions");
    let (confirmed, waiting) = (result.confirmed, result.waiting);
    global.report(result, format!("Confirmed {}.", versions(confirmed)));
    if waiting > 0 {
        bail!(
            "still unconfirmed: {}; `horahora versions` lists them. A video that may have been unshared needs `horahora versions VIDEO --confirm`",
            versions(waiting)
        );
    }
    Ok(ExitCode::SUCCESS)
}

/// The versions that this node made of a video. There are none for a user who is not an admin.
pub(super) async fn own_versions(client: &Client, video: &VideoId) -> Result<Vec<FileVersion>> {
    match client.get_as::<FileVersions>(&format!("/api/v1/videos/{}/versions", video.in_path())).await {
        Ok(list) => Ok(list.value.versions),
        Err(error) if error.is::<Refused>() => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Names the groups that play an older version than this node does.
pub(super) async fn print_withheld(client: &Client, video: &VideoId) -> Result<()> {
    if let Some(version) =
        own_versions(client, video).await?.iter().find(|one| !one.waiting_groups.is_empty())
    {
        print(format_args!(
            "The file has changed, and an older version is still shared with: {}. `horahora versions {video}` lists both.",
            version.waiting_groups.join(", ")
        ));
    }
    Ok(())
}

/// The action in the API, and the IDs of its versions.
fn chosen(args: &Versions, list: &FileVersions) -> Result<(&'static str, Vec<String>)> {
    if args.separate {
        let ids: Vec<_> =
            list.versions.iter().filter(|one| one.can_separate).map(|one| one.id.clone()).collect();
        anyhow::ensure!(
            !ids.is_empty(),
            "this node stores no older version of this video that can become a video of its own"
        );
        return Ok(("separate", ids));
    }
    let is_chosen = |one: &&FileVersion| {
        if args.take_back {
            one.can_take_back
        } else {
            matches!(one.state.as_str(), "unconfirmed" | "limited")
        }
    };
    let ids: Vec<_> = list.versions.iter().filter(is_chosen).map(|one| one.id.clone()).collect();
    match (args.take_back, ids.is_empty()) {
        (true, true) => bail!("no group has an older version of this video that this node can unshare"),
        (true, false) if !list.safe && !args.force => bail!(
            "the newest version has too few copies, and the members would delete the older ones; wait until the video is safe, or add --force"
        ),
        (true, false) => Ok(("take-back", ids)),
        (false, true) => bail!("this video has no version that waits for a decision"),
        (false, false) => Ok((if args.confirm { "confirm" } else { "limit" }, ids)),
    }
}

fn print_version(version: &FileVersion) {
    let groups =
        if version.groups.is_empty() { "this node only".to_owned() } else { version.groups.join(", ") };
    let FileVersion { number, state, imported_at, duration_ms, .. } = version;
    print(format_args!("{number}  {}  {}  {state}  {groups}", date(*imported_at), duration(*duration_ms)));
    if version.lost {
        print("   Lost: its file was overwritten, and no copy is known.");
    }
    if !version.waiting_groups.is_empty() {
        print(format_args!("   --confirm shares it with: {}", version.waiting_groups.join(", ")));
    } else if matches!(state.as_str(), "unconfirmed" | "limited") {
        print("   Share links open it after --confirm.");
    }
}
