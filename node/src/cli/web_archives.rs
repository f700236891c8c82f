//! `horahora keep --web-archives`.

use std::process::ExitCode;

use anyhow::{Result, bail};
use serde_json::json;

use super::{Global, POLL_INTERVAL, client::Client, others, show::text};

/// Archives a video from the web archives if it has no capture, and keeps it.
pub(super) async fn keep(global: &Global, video: &str, wait: bool) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let id = client.video_id(video).await?;
    let path = format!("/api/v1/videos/{}", id.in_path());
    let mut found = client.get(&path).await?;
    if found["manifest"].is_null() {
        client.post(&format!("{path}/recover"), &json!({ "web_archives": true })).await?;
        eprintln!("Searching the web archives; `horahora status` shows the progress.");
    }
    while found["manifest"].is_null() {
        tokio::time::sleep(POLL_INTERVAL).await;
        found = client.get(&path).await?;
        if found["manifest"].is_null() && !matches!(text(&found["state"]), "queued" | "running") {
            let lookup = client.get(&format!("{path}/lookup")).await?;
            let why = lookup["problem"].as_str().unwrap_or(text(&found["reason"]));
            bail!("could not archive {id}: {}", why.replace(char::is_control, " "));
        }
    }
    if let Some(link) = found["web_archive"].as_str() {
        eprintln!("The copy comes from {}", link.replace(char::is_control, " "));
        if found["unverified"] == true {
            eprintln!("The copy is unverified: anybody can upload to archive.org.");
        }
    }
    others::keep(global, video, false, wait).await
}
