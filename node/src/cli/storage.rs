//! `horahora storage`: shows how the videos are stored, and changes it.

use std::process::ExitCode;

use anyhow::Result;
use clap::ValueEnum;
use horahora_api::types::storage::{StorageChange, StorageStatus};
use horahora_system::disk::size;
use serde_json::json;

use super::{Global, client::Client, number_of_videos, print};

const PATH: &str = "/api/v1/storage";

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(super) enum Action {
    /// Turn the videos that are stored as separate blobs into ordinary files now. Each start does that too
    Convert,
    /// Cancel the encodes of lower resolutions that have not begun
    OnDemand,
    /// Stop waiting for imported folders that are gone for good, and fetch their videos again
    GiveUpMissing,
}

pub(super) async fn storage(global: &Global, action: Option<Action>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let status = match action.and_then(|action| action.to_possible_value()) {
        Some(action) => {
            client
                .post_as::<StorageStatus>(
                    PATH,
                    &json!(StorageChange { action: action.get_name().to_owned() }),
                )
                .await?
        }
        None => client.get_as(PATH).await?,
    };
    if global.json {
        print(&status)
    } else {
        lines(&status).iter().for_each(print)
    }
    Ok(ExitCode::SUCCESS)
}

fn lines(status: &StorageStatus) -> Vec<String> {
    let mut lines = vec![format!(
        "The videos take {}. The node writes its files to {}.",
        size(status.bytes),
        status.folder.as_deref().unwrap_or("the bucket")
    )];
    if status.in_place_bytes > 0 {
        lines.push(format!(
            "{} more are used in place, in {}. Do not delete these files.",
            size(status.in_place_bytes),
            status.in_place_folders.join(", ")
        ));
    }
    if status.converting > 0 {
        lines.push(format!("Writing files in the background: {} left.", number_of_videos(status.converting)));
    }
    lines.extend(status.problem.clone());
    if status.unchecked > 0 {
        let left = number_of_videos(status.unchecked);
        lines.push(format!("Checking in the background whether stored videos play in sync: {left} left."));
        lines.extend(status.check_problem.clone());
    }
    if status.repairing > 0 {
        let left = number_of_videos(status.repairing);
        lines.push(format!("Repairing videos from their original files: {left} left."));
    }
    lines.push(if status.encodes_in_advance {
        format!(
            "Lower resolutions are encoded in advance, and take about {}.",
            size(status.lower_resolution_bytes)
        )
    } else {
        "Lower resolutions are encoded only while a viewer needs them.".to_owned()
    });
    for folder in &status.unmounted {
        lines.push(format!("Missing: {folder}. Mount its disk, import its new path, or run `horahora storage give-up-missing`."));
    }
    for video in &status.too_slow {
        lines.push(format!("Too slow to encode while it plays: run `horahora media prepare {video}`."));
    }
    lines
}
