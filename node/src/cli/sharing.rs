//! `horahora audience`, and the options that choose who gets new videos.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::{
    groups::Group,
    requests::Request,
    safety::{Audience, PublicContent, Withdrawn},
    videos::Video,
};
use serde_json::json;

use super::{Global, client::Client, groups, number_of_videos, print, safety::print_videos, typed::parse};

/// The options that choose who gets a video.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(super) struct Destination {
    /// Group name or ID [default: the group that this node joined first]
    #[arg(long)]
    group: Option<String>,
    /// For the household: only for accounts on this node
    #[arg(long)]
    private: bool,
    /// For files: mark private, and show them only to this node's admins
    #[arg(long)]
    only_me: bool,
    /// For everybody, even if the video is personal or needs cookies
    #[arg(long)]
    public: bool,
}

impl Destination {
    /// The value for `group` in the API. It is empty if the node's setting `publish` decides.
    pub(super) async fn resolve(&self, client: &Client) -> Result<String> {
        match self {
            Self { private: true, .. } => Ok("private".to_owned()),
            Self { only_me: true, .. } => Ok("me".to_owned()),
            Self { public: true, .. } => Ok("public".to_owned()),
            Self { group, .. } => groups::for_videos(client, group.as_deref()).await,
        }
    }

    /// Prints a notice if a new download is public, although the user did not choose that.
    pub(super) async fn warn_if_public(&self, global: &Global, client: &Client, request: &str) {
        if self.public || global.json {
            return;
        }
        // The download has started, so a failure here must not look like its failure.
        let Ok(request) = client.get_as::<Request>(&format!("/api/v1/requests/{request}")).await else {
            return;
        };
        let Ok(all) = client.get_as::<Vec<Group>>("/api/v1/groups").await else { return };
        let Some(group) = all.iter().find(|group| group.id == request.group && !group.private) else {
            return;
        };
        if self.resolve(client).await.is_ok_and(|chosen| chosen.is_empty()) {
            eprintln!(
                "This download is public: anybody who knows this node's address can see its public videos."
            );
            eprintln!(
                "To keep new videos private, add --private, or run `horahora config set publish nothing`."
            );
        } else {
            eprintln!(
                "This download is public, like its group {}. --private keeps a download on this node.",
                group.name
            );
        }
    }
}

#[derive(Debug, Args)]
pub(super) struct Sharing {
    /// Show who sees this video. --private withdraws it from the public, and takes a personal video back from its groups, which
    /// first reads all its data. --public and --group publish it
    video: Option<String>,
    #[command(flatten)]
    destination: Destination,
    /// Withdraw all videos from the public, and keep new ones private; or only uploads and other personal videos
    #[arg(long, value_name = "all|personal", value_parser = ["all", "personal"], conflicts_with = "video")]
    withdraw: Option<String>,
}

pub(super) async fn sharing(global: &Global, args: &Sharing) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let Destination { group, private, only_me, public } = &args.destination;
    let is_change = group.is_some() || *private || *only_me || *public;
    let video = client.video_ids(args.video.as_slice()).await?.pop();
    let response = match (&video, &args.withdraw) {
        (Some(video), _) if is_change => {
            let body = json!({ "group": args.destination.resolve(&client).await? });
            client.post(&format!("/api/v1/videos/{}/visibility", video.in_path()), &body).await?
        }
        (Some(video), _) => {
            let video = client.get_as::<Video>(&format!("/api/v1/videos/{}", video.in_path())).await?;
            json!({ "visibility": video.visibility })
        }
        (None, _) if is_change => anyhow::bail!("name a video, or use --withdraw all"),
        (None, Some(which)) => {
            client.post("/api/v1/sharing/withdraw", &json!({ "only_personal": which == "personal" })).await?
        }
        (None, None) => client.get("/api/v1/sharing").await?,
    };
    let audience = video.map(|_| parse::<Audience>(&response)).transpose()?;
    match audience.as_ref().map(|audience| audience.visibility.as_str()) {
        _ if global.json => print(&response),
        Some("public") => print("Everybody can see this video."),
        Some("me") => print("Only the uploader and this node's admins can see this video."),
        Some("group") if *private || *only_me => print(
            "The members of its private groups can still see this video. A video stays in a group if it is not personal, \
             if this node has left the group, or until every member who added it takes it back. `horahora why` lists its copies.",
        ),
        Some("group") => print("The members of its private groups can see this video."),
        Some(_) => print("Only your household can see this video: the accounts on this node."),
        None if args.withdraw.is_some() => {
            let response: Withdrawn = parse(&response)?;
            print(format_args!(
                "Withdrew {} from the public. Copies that other nodes have made stay there.",
                number_of_videos(response.videos)
            ));
        }
        None => {
            let response: PublicContent = parse(&response)?;
            print(format_args!(
                "Anybody who knows this node's address can see {}.",
                number_of_videos(response.videos)
            ));
            if response.personal != 0 {
                print(format_args!("Personal videos among them: {}", response.personal));
                print_videos(&response.examples);
            }
            if response.videos != 0 || response.requests != 0 {
                print("`horahora audience --withdraw all` makes these private.");
            }
        }
    }
    if audience.is_none() && !global.json {
        name_public_groups(&client).await?;
    }
    if audience.is_some_and(|audience| {
        audience.taken_back && matches!(audience.visibility.as_str(), "private" | "me")
    }) && !global.json
    {
        print(
            "The video is taken back. Members delete their copies when they are online, so back up this node's copy.",
        );
        print("Nodes with an old version, former members and dishonest nodes may not delete it.");
    }
    Ok(ExitCode::SUCCESS)
}

/// The overview and `--withdraw` cover only the group that every node starts with, which is the first in the list.
async fn name_public_groups(client: &Client) -> Result<()> {
    let all = client.get_as::<Vec<Group>>("/api/v1/groups").await?;
    for group in all.iter().filter(|group| groups::is_ours(group)).skip(1).filter(|group| !group.private) {
        print(format_args!("Not included: everybody can see the videos of the public group {}.", group.name));
    }
    Ok(())
}
