//! `horahora share`: links that open one video for somebody without an account.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_http::format::date;
use serde_json::{Value, json};

use super::{
    Global,
    client::Client,
    print,
    show::{in_query, text},
};

const PATH: &str = "/api/v1/share-links";

#[derive(Debug, Args)]
pub(super) struct ShareArgs {
    /// Link or ID of the video. Without it, the share links are listed
    video: Option<String>,
    /// Days until the link expires, 1 to 365 [default: 7]
    #[arg(long, value_name = "N", requires = "video", value_parser = clap::value_parser!(u64).range(1..=365))]
    days: Option<u64>,
    /// Revoke the share link with this ID
    #[arg(long, value_name = "ID", conflicts_with = "video")]
    revoke: Option<String>,
}

pub(super) async fn share(global: &Global, args: ShareArgs) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if let Some(id) = &args.revoke {
        client.delete(&format!("{PATH}/{}", in_query(id))).await?;
        global.report(json!({ "id": id }), "Revoked. The link no longer works.");
    } else if let Some(video) = &args.video {
        let id = client.video_id(video).await?;
        let link = client.post(PATH, &json!({ "video": id, "days": args.days })).await?;
        global.report(&link, text(&link["url"]));
        // Scripts read the link alone from the standard output.
        if !global.json {
            let (until, id) = (expiry(&link), text(&link["id"]));
            eprintln!("The link expires on {until}. Revoke it with `horahora share --revoke {id}`.");
            warn(&[link]);
        }
    } else {
        list(global, &client.all(PATH).await?);
    }
    Ok(ExitCode::SUCCESS)
}

fn list(global: &Global, links: &[Value]) {
    if global.json {
        print(json!({ "items": links }));
        return;
    }
    if links.is_empty() {
        print("There are no share links. Create one with `horahora share VIDEO`.");
    }
    for link in links {
        let title = text(&link["title"]).replace(char::is_control, " ");
        let (id, state) = (text(&link["id"]), text(&link["state"]));
        print(format_args!("{id}  {state:<11}  expires {}  {title}", expiry(link)));
        if let Some(url) = link["url"].as_str() {
            print(format_args!("  {url}"));
        }
    }
    warn(links);
}

fn warn(links: &[Value]) {
    if let Some(warning) = links.iter().find_map(|link| link["warning"].as_str()) {
        eprintln!("{warning}");
    }
}

fn expiry(link: &Value) -> String {
    date(link["expires_at"].as_u64().unwrap_or_default())
}
