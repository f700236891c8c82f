//! `horahora check-list`: checks which videos of a list are gone from their sites, and recovers them.

use std::{path::PathBuf, process::ExitCode};

use anyhow::Result;
use clap::Args;
use horahora_api::types::requests::Request;
use horahora_protocol::Cid;
use horahora_user_actions::config::RunOptions;
use horahora_web_services::services::list_checks::ListCheck;
use serde_json::json;

use super::{
    Global, POLL_INTERVAL, archive::read, client::Client, ids::Ids, labels::one_line, print,
    sharing::Destination, typed::Typed,
};

const PATH: &str = "/api/v1/list-check";
/// The results in the API, and their headings.
const RESULTS: [(&str, &str); 7] = [
    ("on-site", "On the site"),
    ("archived", "Archived, site not asked"),
    ("gone-archived", "Gone, already archived"),
    ("recoverable", "Gone, a trusted node has a copy"),
    ("unverified", "Gone, a stranger has an unverified copy"),
    ("no-copy", "Gone, no copy found"),
    ("not-checked", "Not checked"),
];

#[derive(Debug, Args)]
pub(super) struct CheckArgs {
    /// Link of a list, or history, favourites, later, list:ID or request:ID [default: show the last check]
    source: Option<String>,
    /// Check the links in a file
    #[arg(long)]
    file: Option<PathBuf>,
    /// Continue the last check, or cancel the running one
    #[arg(long, value_parser = ["resume", "cancel"], conflicts_with_all = ["source", "file"])]
    action: Option<String>,
    /// Take the found copies, also unverified ones, and keep looking for the other missing videos
    #[arg(long)]
    recover: bool,
    #[command(flatten)]
    destination: Destination,
}

pub(super) async fn check(global: &Global, args: CheckArgs, run: RunOptions) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let group = args.destination.named(&client).await?;
    if let Some(action) = &args.action {
        client.post(&format!("{PATH}/{action}"), &json!({})).await?;
    } else if args.source.is_some() || args.file.is_some() {
        let links = match &args.file {
            Some(path) => read(global, path, run).await?.links,
            None => Vec::new(),
        };
        let mut source = args.source.unwrap_or_default();
        if let Some(short) = source.strip_prefix("request:").filter(|id| id.parse::<Cid>().is_err()) {
            let all = client.all::<Request>("/api/v1/requests").await?;
            source = format!("request:{}", Ids::new(&all).find(short, "download", "downloads")?);
        }
        eprintln!("The sites and other nodes learn which videos are checked.");
        client.post(PATH, &json!({ "source": source, "links": links })).await?;
    }
    let mut check = wait(&client).await?;
    if args.recover {
        // As on the page, the videos stay on this node unless the user chooses a group.
        let group = group.as_deref().unwrap_or("private");
        client.post(&format!("{PATH}/recover"), &json!({ "group": group })).await?;
        check = wait(&client).await?;
    }
    if global.json {
        print(&check);
    } else {
        show(&check);
    }
    Ok(if check.complete && check.problem.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

async fn wait(client: &Client) -> Result<Typed<ListCheck>> {
    let mut shown = String::new();
    loop {
        let check = client.get_as::<ListCheck>(PATH).await?;
        let videos = &check.videos;
        let progress = match check.state.as_str() {
            "checking" => {
                let done = videos.iter().filter(|video| video.result != "not-checked").count();
                format!("Checked {done} of {} videos.", videos.len())
            }
            "recovering" => {
                format!("Added to the downloads: {}.", videos.iter().filter(|video| video.requested).count())
            }
            _ => return Ok(check),
        };
        if progress != shown {
            eprintln!("{progress}");
            shown = progress;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn show(check: &ListCheck) {
    let mut can_recover = false;
    for (result, heading) in RESULTS {
        let videos: Vec<_> = check.videos.iter().filter(|video| video.result == result).collect();
        print(format_args!("{heading}: {}", videos.len()));
        if matches!(result, "recoverable" | "unverified" | "no-copy") {
            for video in videos {
                let mark = if video.requested { " (added)" } else { "" };
                can_recover |= mark.is_empty();
                print(format_args!(
                    "  {}  {}{mark}",
                    one_line(&video.id),
                    one_line(video.title.as_deref().unwrap_or_default())
                ));
            }
        }
    }
    if check.truncated {
        print("The list is too long. Only its first part was checked.");
    }
    if let Some(problem) = &check.problem {
        print(format_args!("Last error: {}", one_line(problem)));
    }
    if !check.complete {
        print("The check is incomplete. Continue it with `horahora check-list --action resume`.");
    }
    if can_recover {
        print(
            "Take the copies and keep looking for the other missing videos with `horahora check-list --recover`.",
        );
    }
}
