//! The part of `horahora keep` and `horahora archive` for videos that their site does not give.

use anyhow::{Result, bail};
use horahora_protocol::VideoId;
use serde_json::{Value, json};

use super::{POLL_INTERVAL, client::Client, show::text};

/// Archives the first copy of the last lookup if the video has no capture, and waits for the result. `path` is the
/// video's path in the API.
pub(super) async fn recover_if_missing(client: &Client, id: &VideoId, path: &str) -> Result<()> {
    let video = match client.get(path).await {
        Ok(video) => video,
        Err(unknown) => {
            let lookup = client.post(&format!("{path}/lookup"), &json!({})).await.unwrap_or_default();
            let Some(manifest) = lookup["copies"][0]["manifest"].as_str() else { return Err(unknown) };
            client.post(&format!("{path}/recover"), &json!({ "manifest": manifest })).await?;
            return wait_for_copy(client, id, path).await;
        }
    };
    let is_withheld = matches!(text(&video["code"]), "gone" | "legal" | "login" | "geo" | "forbidden");
    if !video["manifest"].is_null() || !is_withheld {
        return Ok(());
    }
    let lookup_path = format!("{path}/lookup");
    let mut lookup = client.get(&lookup_path).await?;
    // Only a user's decision on the page reveals a private video to strangers.
    if lookup["copies"][0].is_null() && video["visibility"] == "public" {
        lookup = client.post(&lookup_path, &json!({})).await?;
    }
    // The lookup itself starts to take a trusted node's copy.
    let video = client.get(path).await?;
    if video["manifest"].is_null() && !is_working(&video) {
        let Some(manifest) = lookup["copies"][0]["manifest"].as_str() else {
            bail!(
                "no copy of {id} was found; look for one at {}",
                client.url(&format!("/find/{}", id.in_path()))
            );
        };
        client.post(&format!("{path}/recover"), &json!({ "manifest": manifest })).await?;
    }
    wait_for_copy(client, id, path).await
}

async fn wait_for_copy(client: &Client, id: &VideoId, path: &str) -> Result<()> {
    eprintln!("Copying the video from another node; `horahora status` shows the progress.");
    loop {
        let video = client.get(path).await?;
        if !video["manifest"].is_null() {
            if video["unverified"] == true {
                eprintln!("The copy is unverified: it comes from a node that this node does not trust.");
            }
            return Ok(());
        }
        if !is_working(&video) {
            let lookup = client.get(&format!("{path}/lookup")).await?;
            let why = lookup["problem"].as_str().unwrap_or(text(&video["reason"]));
            bail!("could not copy {id}: {}", why.replace(char::is_control, " "));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Advice for a failed request whose single video another node has. Empty otherwise.
pub(super) async fn offer(client: &Client, request: &Value) -> String {
    let Some([id]) = request["videos"].as_array().map(Vec::as_slice) else { return String::new() };
    let Ok(id) = text(id).parse::<VideoId>() else { return String::new() };
    match client.get(&format!("/api/v1/videos/{}/lookup", id.in_path())).await {
        Ok(lookup) if !lookup["copies"][0].is_null() => {
            format!("\nAnother node has a copy. Take it with `horahora keep {id}`.")
        }
        Ok(lookup) if lookup["at"].is_u64() => {
            format!(
                "\nNo node has a copy yet, so the video is on the wanted list. Try `horahora keep {id} --web-archives`."
            )
        }
        _ => String::new(),
    }
}

fn is_working(video: &Value) -> bool {
    matches!(text(&video["state"]), "queued" | "running")
}
