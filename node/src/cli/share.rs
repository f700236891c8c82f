//! `horahora share`: links that open one video for somebody without an account.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::share_links::ShareLink;
use horahora_web_services::format::date;
use serde_json::json;

use super::{Global, client::Client, print, show::in_query, typed::Typed};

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
        let link = client.post_as::<ShareLink>(PATH, &json!({ "video": id, "days": args.days })).await?;
        global.report(&link, link.url.as_deref().unwrap_or_default());
        // Scripts read the link alone from the standard output.
        if !global.json {
            let (until, id) = (expiry(&link), &link.id);
            eprintln!("The link expires on {until}. Revoke it with `horahora share --revoke {id}`.");
            warn(&[link]);
        }
    } else {
        list(global, &client.all(PATH).await?);
    }
    Ok(ExitCode::SUCCESS)
}

fn list(global: &Global, links: &[Typed<ShareLink>]) {
    if global.json {
        print(json!({ "items": links }));
        return;
    }
    if links.is_empty() {
        print("There are no share links. Create one with `horahora share VIDEO`.");
    }
    for link in links {
        let title = link.title.replace(char::is_control, " ");
        let (id, state) = (&link.id, &link.state);
        print(format_args!("{id}  {state:<11}  expires {}  {title}", expiry(link)));
        if let Some(url) = link.url.as_deref() {
            print(format_args!("  {url}"));
        }
    }
    warn(links);
}

fn warn(links: &[Typed<ShareLink>]) {
    if let Some(warning) = links.iter().find_map(|link| link.warning.as_deref()) {
        eprintln!("{warning}");
    }
}

fn expiry(link: &ShareLink) -> String {
    date(link.expires_at)
}
