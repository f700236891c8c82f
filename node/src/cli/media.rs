//! `horahora media`: re-encodes archived videos.

use std::process::ExitCode;

use anyhow::Result;
use clap::Subcommand;
use horahora_api::types::videos::Video;
use horahora_storage::tables::State;
use serde_json::json;

use super::{
    Global,
    client::{Client, Refused},
    number_of_videos,
};

#[derive(Debug, Subcommand)]
pub(super) enum MediaCommand {
    /// Re-encode videos made with outdated settings, and create missing files
    Reencode {
        /// Only these videos, for example niconico:sm9 [default: all videos that this node downloaded]
        videos: Vec<String>,
    },
    /// Encode the lower resolutions of videos now, if the node is too slow to do it while they play
    Prepare {
        /// The videos, for example niconico:sm9
        #[arg(required = true)]
        videos: Vec<String>,
    },
}

pub(super) async fn media(global: &Global, command: MediaCommand) -> Result<ExitCode> {
    let (videos, action, result) = match command {
        MediaCommand::Reencode { videos } => (videos, "redo", "Outdated files are re-encoded"),
        MediaCommand::Prepare { videos } => (videos, "prepare", "Missing resolutions are encoded"),
    };
    let client = Client::new(global)?;
    let all = videos.is_empty();
    let ids = if all {
        let known = client.all::<Video>("/api/v1/videos").await?;
        known
            .iter()
            .filter(|video| video.state == State::Done)
            .filter_map(|video| video.id.parse().ok())
            .collect()
    } else {
        client.video_ids(&videos).await?
    };
    let mut asked = Vec::new();
    let is_from_other_node = |refused: &Refused| refused.code == "not-captured-here";
    for id in ids {
        match client.post(&format!("/api/v1/videos/{}/{action}", id.in_path()), &json!({})).await {
            Ok(_) => asked.push(id.to_string()),
            // When all videos are meant, those that other nodes downloaded are skipped.
            Err(error) if all && error.downcast_ref().is_some_and(is_from_other_node) => {}
            Err(error) => return Err(error),
        }
    }
    let message = format!(
        "Checking {}. {result}. `horahora status` shows the progress.",
        number_of_videos(asked.len())
    );
    global.report(json!({ "asked": asked }), message);
    Ok(ExitCode::SUCCESS)
}
