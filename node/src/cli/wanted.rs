//! `horahora missing`: requested videos of which nobody has a copy.

use std::process::ExitCode;

use anyhow::Result;
use horahora_api::types::wanted::WantedVideo;
use serde_json::json;

use super::{Global, client::Client, labels::one_line, print};

pub(super) async fn wanted(global: &Global, remove: Option<&str>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if let Some(video) = remove {
        let id = client.video_id(video).await?;
        client.delete(&format!("/api/v1/wanted/{}", id.in_path())).await?;
        global
            .report(json!({ "id": id }), "Removed from the missing videos. Archive its link to put it back.");
        return Ok(ExitCode::SUCCESS);
    }
    let videos = client.all::<WantedVideo>("/api/v1/wanted").await?;
    if global.json {
        print(json!({ "items": videos }));
        return Ok(ExitCode::SUCCESS);
    }
    if videos.is_empty() {
        print("No videos are missing.");
    }
    for video in &videos {
        let state = if video.offers == 0 { "missing" } else { "offered" };
        // The ID stands in for an unknown title.
        let is_id = video.id == video.title || video.id.ends_with(&format!(":{}", video.title));
        let title = if is_id { String::new() } else { one_line(&video.title) };
        print(format!("{state:<8} {:<24} {title}", video.id).trim_end());
    }
    if videos.iter().any(|video| video.offers != 0) {
        print("Take an offered copy with `horahora keep ID`.");
    }
    Ok(ExitCode::SUCCESS)
}
