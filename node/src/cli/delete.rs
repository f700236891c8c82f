//! `horahora delete`: deletes this node's copies of videos. The node's deletion gate decides on each one.

use std::{
    collections::HashSet,
    io::{self, IsTerminal},
    process::ExitCode,
};

use anyhow::{Context, Result, ensure};
use clap::Args;
use horahora_protocol::VideoId;
use serde_json::{Value, json};

use super::{
    Global,
    client::{Client, Refused},
    counted,
    labels::one_line,
    number_of_videos, print,
    show::{items, size_of, text},
};

#[derive(Debug, Args)]
pub(super) struct Delete {
    /// Links or IDs of videos, for example sm9
    #[arg(required = true)]
    videos: Vec<String>,
    /// Do not ask. Last copies stay, unless --force is also given
    #[arg(long, short)]
    yes: bool,
    /// Also delete last copies, favourites, and videos that users have in lists or have not finished
    #[arg(long, short)]
    force: bool,
    /// Reason. Anyone who looks for the video on this node can read it
    #[arg(long, default_value = "Deleted by the admin")]
    reason: String,
}

/// A video that is about to be deleted.
#[derive(Debug)]
struct Target {
    id: VideoId,
    title: String,
    captures: Vec<Value>,
    /// Whether no other connected member reports a complete copy.
    is_last_copy: bool,
}

pub(super) async fn delete(global: &Global, args: &Delete) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let node = client.get("/api/v1/node").await?;
    let (mut targets, mut seen) = (Vec::new(), HashSet::new());
    for id in client.video_ids(&args.videos).await? {
        if seen.insert(id.to_string()) {
            let context = format!("nothing was deleted, because {id} could not be checked");
            targets.push(read_target(&client, id, &node["node_id"]).await.context(context)?);
        }
    }
    if !args.yes {
        confirm(&question(&targets, args.force))?;
    }
    let (mut deleted, mut kept) = (Vec::new(), Vec::new());
    for Target { id, title, captures, is_last_copy } in targets {
        // An answer covers only the last copies that the question named.
        let versions = if args.force || (is_last_copy && !args.yes) { captures } else { Vec::new() };
        let body = json!({ "reason": args.reason, "versions": versions, "wanted": args.force });
        match client.delete_with(&format!("/api/v1/videos/{}", id.in_path()), &body).await {
            Ok(response) => {
                if !global.json {
                    print(format_args!("Deleted {id}  {title} ({} freed)", size_of(&response["freed"])));
                }
                deleted.push(json!({ "id": id, "freed": response["freed"] }));
            }
            Err(error) => {
                let code = error.downcast_ref::<Refused>().map(|refused| refused.code.as_str());
                let reason = advice(code).map_or_else(|| format!("{error:#}"), str::to_owned);
                eprintln!("{id} was not deleted: {reason}");
                kept.push(json!({ "id": id, "code": code, "reason": reason }));
            }
        }
    }
    if global.json {
        print(json!({ "deleted": deleted, "kept": kept }));
    }
    Ok(if kept.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Asks before a step that cannot be undone. Fails unless somebody at a terminal answers yes.
pub(super) fn confirm(question: &str) -> Result<()> {
    ensure!(
        io::stdin().is_terminal() && io::stderr().is_terminal(),
        "cannot ask for confirmation without a terminal, so nothing was changed; add --yes"
    );
    eprint!("{question} [y/N] ");
    let mut reply = String::new();
    io::stdin().read_line(&mut reply)?;
    ensure!(matches!(reply.trim().to_lowercase().as_str(), "y" | "yes"), "cancelled; nothing was changed");
    Ok(())
}

async fn read_target(client: &Client, id: VideoId, own_id: &Value) -> Result<Target> {
    let path = format!("/api/v1/videos/{}", id.in_path());
    // The video lists connected nodes, also strangers. The other list shows whose copies count, also of offline members.
    let (video, holders) = (client.get(&path).await?, client.get(&format!("{path}/holders")).await?);
    let is_connected = |node: &Value| items(&video["holders"]).iter().any(|holder| holder["node"] == *node);
    let has_other_copy = items(&holders)
        .iter()
        .any(|holder| holder["counts"] == true && holder["node"] != *own_id && is_connected(&holder["node"]));
    Ok(Target {
        id,
        title: one_line(text(&video["title"])),
        captures: items(&video["captures"]).iter().map(|capture| capture["id"].clone()).collect(),
        is_last_copy: video["held"] != "none" && !has_other_copy,
    })
}

fn question(targets: &[Target], is_forced: bool) -> String {
    let line = |target: &Target| {
        format!("{:<9}  {}  {}", if target.is_last_copy { "LAST COPY" } else { "" }, target.id, target.title)
    };
    let mut lines: Vec<_> = targets.iter().map(line).collect();
    let last = targets.iter().filter(|target| target.is_last_copy).count();
    if last > 0 {
        let copies = counted(last, "last copy", "last copies");
        lines.push(format!(
            "{copies}: no other connected member has these videos. They may be lost for good."
        ));
    }
    if is_forced {
        lines.push("--force also deletes favourites, and versions that only this node has.".to_owned());
    }
    lines.push(format!("Delete {} from this node?", number_of_videos(targets.len())));
    lines.join("\n")
}

/// Replaces the messages that name fields of the API.
fn advice(code: Option<&str>) -> Option<&'static str> {
    match code? {
        "last-copy" => {
            Some("this node has the last copy of it, or of one version. Add --force to delete it anyway")
        }
        "video-wanted" => {
            Some("a user has saved it or has not finished watching it. Add --force to delete it anyway")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::{Target, question};

    #[test]
    fn the_question_names_last_copies() {
        let target = |id: &str, is_last_copy| Target {
            id: id.parse().unwrap(),
            title: "Title".to_owned(),
            captures: Vec::new(),
            is_last_copy,
        };
        let question = question(&[target("niconico:sm1", false), target("niconico:sm2", true)], false);
        assert!(question.contains("LAST COPY  niconico:sm2") && !question.contains("COPY  niconico:sm1"));
        assert!(question.contains("1 last copy:") && question.ends_with("Delete 2 videos from this node?"));
    }
}
