//! `horahora import`: imports the videos of a folder, or shows what an import would do.

use std::{collections::BTreeSet, path::PathBuf, pin::pin, process::ExitCode};

use anyhow::{Context, Result, bail};
use clap::Args;
use horahora_sources::to_text;
use serde_json::{Value, json};

use super::{
    Global, car,
    client::Client,
    counted, number_of_videos, print,
    sharing::Destination,
    show::{end_progress, follow, in_query, progress, text},
};

/// States of videos that were not archived and will not be retried.
const NOT_ARCHIVED: [&str; 4] = ["failed", "gone", "refused", "needs-operator"];

#[derive(Debug, Args)]
pub(super) struct Import {
    /// Folder or video file on the node's computer, or a .car file written by `horahora export`
    path: PathBuf,
    #[command(flatten)]
    destination: Destination,
    /// Only show what would be imported, what is already archived, and what would be skipped and why
    #[arg(long)]
    dry_run: bool,
}

/// Imports a folder and waits until all videos are archived. The import continues if the command is stopped.
pub(super) async fn import(global: &Global, args: &Import) -> Result<ExitCode> {
    let Import { path, destination, dry_run } = args;
    if car::is_car(path) {
        if *dry_run {
            bail!("--dry-run is for folders and video files, not for .car files");
        }
        return car::import(global, path, destination).await;
    }
    let client = Client::new(global)?;
    let group = destination.resolve(&client).await?;
    let path = path.canonicalize().with_context(|| format!("could not find {}", path.display()))?;
    let dir = to_text(path);
    if *dry_run {
        let path = format!("/api/v1/imports?dir={}&group={}", in_query(&dir), in_query(group.as_str()));
        let preview = client.get(&path);
        let preview = if global.json { preview.await? } else { show_checks(&client, preview).await? };
        if global.json {
            print(&preview)
        } else {
            preview_lines(&preview).iter().map(|line| visible(line)).for_each(print)
        }
        return Ok(ExitCode::SUCCESS);
    }
    let response = client.post("/api/v1/imports", &json!({ "dir": dir, "group": group })).await?;
    let path = format!("/api/v1/requests/{}", text(&response["id"]));
    let request = follow(&client, &path, global.json).await?;
    let count = |key: &str| request["counts"][key].as_u64().unwrap_or(0);
    let failed = count("failed");
    if global.json {
        print(&request);
    } else {
        let is_complete = failed + count("waiting") == 0;
        let videos = if is_complete { Vec::new() } else { client.all(&format!("{path}/videos")).await? };
        missing(&request, &videos).iter().map(|line| visible(line)).for_each(print);
        if request["state"] != "refused" {
            print(summary(&request));
        }
    }
    if request["state"] == "done" {
        return Ok(ExitCode::SUCCESS);
    }
    if count("done") > 0 && (failed > 0 || request["left_out"].is_object()) {
        bail!("some files were not imported");
    }
    bail!("{}: {}", super::labels::state(text(&request["state"])), text(&request["reason"]))
}

/// Waits for the preview of an import. Meanwhile, it shows how many videos the node has checked.
async fn show_checks(client: &Client, preview: impl Future<Output = Result<Value>>) -> Result<Value> {
    let (mut preview, mut unread, mut is_shown) = (pin!(preview), Vec::new(), false);
    let Ok(mut events) = client.stream("/api/v1/events").await else { return preview.await };
    loop {
        let bytes = tokio::select! {
            found = preview.as_mut() => {
                end_progress(!is_shown);
                return found;
            }
            bytes = events.chunk() => bytes,
        };
        let Ok(Some(bytes)) = bytes else { return preview.await };
        unread.extend_from_slice(&bytes);
        while let Some(end) = unread.iter().position(|byte| *byte == b'\n') {
            let line: Vec<_> = unread.drain(..=end).collect();
            if let Some((checked, found)) = checked(&line) {
                progress(&format!("checked {checked} of {}", number_of_videos(&found)));
                is_shown = true;
            }
        }
    }
}

/// Reads the numbers of checked and of found videos from a line of the node's events.
fn checked(line: &[u8]) -> Option<(u64, Value)> {
    let data: Value = serde_json::from_slice(line.strip_prefix(b"data: ")?).ok()?;
    Some((data["checked"].as_u64()?, data["found"].clone()))
}

/// Titles and reasons of the videos of a request that are not archived: those that failed, then those that wait for another
/// attempt.
pub(super) fn unarchived(videos: &[Value]) -> impl Iterator<Item = (&str, &str)> {
    let in_state = |has: fn(&str) -> bool| videos.iter().filter(move |video| has(text(&video["state"])));
    let all = in_state(|state| NOT_ARCHIVED.contains(&state)).chain(in_state(|state| state == "waiting"));
    all.map(|video| (text(&video["title"]), text(&video["reason"])))
}

/// Replaces control characters, which file names can contain and terminals would execute.
fn visible(line: &str) -> String {
    line.replace(char::is_control, "�")
}

/// One line with the reason for each video and file that was not imported.
fn missing(request: &Value, videos: &[Value]) -> Vec<String> {
    let left = parts(&request["left_out"]["first"]);
    let named = left.len() as u64;
    let all = unarchived(videos).chain(left).map(|(name, why)| format!("not imported: {name}: {why}"));
    let more = request["left_out"]["count"].as_u64().unwrap_or(0).saturating_sub(named);
    let more = (more > 0).then(|| {
        format!("not imported: {}; --dry-run lists all of them", counted(more, "more file", "more files"))
    });
    all.chain(more).collect()
}

fn summary(request: &Value) -> String {
    let count = |key: &str| request["counts"][key].as_u64().unwrap_or(0);
    let left = match request["left_out"]["count"].as_u64().unwrap_or(0) {
        0 => String::new(),
        left => format!("; {} skipped", counted(left, "file", "files")),
    };
    let waiting = match count("waiting") {
        0 => String::new(),
        waiting => format!(", {waiting} waiting for another attempt"),
    };
    let (videos, done, failed) = (number_of_videos(&request["count"]), count("done"), count("failed"));
    format!("{videos}: {done} in the archive, {failed} not imported{waiting}{left}")
}

/// The preview of an import: one line per video and file, then a summary.
fn preview_lines(preview: &Value) -> Vec<String> {
    let (mut lines, mut counts, mut ids, mut copies) = (Vec::new(), [0_u64; 5], BTreeSet::new(), 0);
    let standings = [
        ("no", "new", "new"),
        ("worse", "better", "better than the archived copy"),
        ("better", "copy", "added as another copy"),
        ("same", "archived", "already archived"),
        ("incomplete", "more", "archived with files missing"),
    ];
    for video in preview["videos"].as_array().into_iter().flatten() {
        // Two new files with one id are copies of a video.
        let is_copy = video["id"].as_str().is_some_and(|id| !ids.insert(id)) && video["archived"] == "no";
        let standing = if is_copy { "better" } else { text(&video["archived"]) };
        let found = standings.iter().position(|(name, ..)| standing == *name).unwrap_or(0);
        counts[found] += 1;
        copies += u64::from(is_copy);
        let id = video["id"].as_str().unwrap_or("-");
        let files =
            |key: &str| -> Vec<&str> { video[key].as_array().into_iter().flatten().map(text).collect() };
        let beside: Vec<_> = files("beside").into_iter().map(file_name).collect();
        let beside = if beside.is_empty() { String::new() } else { format!(" with {}", beside.join(", ")) };
        let (word, title) = (standings[found].1, text(&video["title"]));
        lines.push(format!("{word:<9} {id:<28} {title}  ({}{beside})", files("files").join(", ")));
    }
    let (left, ignored) = (parts(&preview["left_out"]), parts(&preview["ignored"]));
    for (word, files) in [("skipped", &left), ("ignored", &ignored)] {
        lines.extend(files.iter().map(|(name, why)| format!("{word:<9} {name}: {why}")));
    }
    let known = counts.iter().zip(standings).filter(|(count, _)| **count > 0);
    let mut parts: Vec<_> = known.map(|(count, (.., words))| format!("{count} {words}")).collect();
    if !left.is_empty() {
        parts.push(format!("{} skipped", counted(left.len(), "file", "files")));
    }
    if !ignored.is_empty() {
        let files = counted(ignored.len(), "file of another program", "files of other programs");
        parts.push(format!("{files} ignored"));
    }
    let found = number_of_videos(counts.iter().sum::<u64>() - copies);
    let parts = if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) };
    let reason = preview["reason"].as_str().map(|reason| format!("{reason} ")).unwrap_or_default();
    lines.push(format!("{reason}{found}{parts}. Nothing was changed."));
    lines
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn parts(list: &Value) -> Vec<(&str, &str)> {
    let parts = list.as_array().into_iter().flatten();
    parts.map(|part| (text(&part["name"]), text(&part["reason"]))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn videos_that_were_not_imported_are_listed_with_the_reason() {
        let clean = json!({ "count": 1, "counts": { "done": 1, "failed": 0 } });
        assert_eq!(
            (missing(&clean, &[]), summary(&clean)),
            (vec![], "1 video: 1 in the archive, 0 not imported".into())
        );
        let first = json!([{ "name": "a.mp4", "reason": "could not read it" }]);
        let request = json!({
            "count": 4, "counts": { "done": 2, "failed": 1, "waiting": 1 }, "left_out": { "count": 2, "first": first },
        });
        let videos = [
            json!({ "title": "A", "state": "done" }),
            json!({ "title": "C", "state": "waiting", "reason": "The disk is full." }),
            json!({ "title": "B", "state": "failed", "reason": "It is damaged." }),
        ];
        let lines = [
            "not imported: B: It is damaged.",
            "not imported: C: The disk is full.",
            "not imported: a.mp4: could not read it",
            "not imported: 1 more file; --dry-run lists all of them",
        ];
        assert_eq!(missing(&request, &videos), lines);
        let message =
            "4 videos: 2 in the archive, 1 not imported, 1 waiting for another attempt; 2 files skipped";
        assert_eq!(summary(&request), message);
    }

    #[test]
    fn checked_videos_are_counted() {
        assert_eq!(checked(b"data: {\"checked\":100,\"found\":250}\n"), Some((100, json!(250))));
        assert_eq!((checked(b"event: preview\n"), checked(b"data: {}\n")), (None, None));
    }

    #[test]
    fn a_dry_run_lists_each_video_and_file() {
        let video = |id: Value, archived: &str| json!({ "id": id, "title": "T", "files": ["t.mp4"], "archived": archived });
        let mut first = video(json!("niconico:sm9"), "worse");
        first["beside"] = json!(["t.info.json", "subs/t.ja.vtt"]);
        let preview = json!({
            "videos": [first, video(Value::Null, "no")],
            "left_out": [{ "name": "b.mp4", "reason": "could not read it" }],
            "ignored": [{ "name": "t.mp4.part", "reason": "unfinished" }],
        });
        let lines = [
            "better    niconico:sm9                 T  (t.mp4 with t.info.json, t.ja.vtt)",
            "new       -                            T  (t.mp4)",
            "skipped   b.mp4: could not read it",
            "ignored   t.mp4.part: unfinished",
            "2 videos: 1 new, 1 better than the archived copy, 1 file skipped, 1 file of another program ignored. Nothing was changed.",
        ];
        assert_eq!(preview_lines(&preview), lines);
        let empty = json!({ "reason": "This folder is empty." });
        assert_eq!(preview_lines(&empty), ["This folder is empty. 0 videos. Nothing was changed."]);
        assert_eq!(visible("a\u{1b}[2J\nb"), "a�[2J�b");
    }
}
