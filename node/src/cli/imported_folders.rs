//! `horahora folders`: lists the imported folders, scans them, and answers their questions.

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Result, bail};
use clap::{Args, ValueEnum};
use horahora_api::types::{
    Items,
    folders::{FolderChange, ImportedFolder},
};
use horahora_sources::{to_path, to_text};
use horahora_web_services::format::ago;
use serde_json::json;

use super::{Global, client::Client, counted, number_of_videos, print, sharing::viewers};

const PATH: &str = "/api/v1/folders";
/// More names would push the question off the screen. `--json` has the others.
const MAX_NAMED_FILES: usize = 10;

#[derive(Debug, Args)]
pub(super) struct Folders {
    /// Action for the folder
    action: Option<Action>,
    /// Imported folder. `scan` without one scans all
    path: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Action {
    /// Look for new, changed and moved files now
    Scan,
    /// Import later files automatically, for the folder's audience
    Watch,
    /// Do not import later files
    Ignore,
    /// Give the folder's audience to the new videos that stay in the household, and confirm its group for later ones
    Share,
    /// Leave these videos in the household for good
    KeepInHousehold,
    /// Unshare the videos whose files are hidden, or have got a narrower audience
    TakeBack,
    /// Leave these videos in their groups
    KeepShared,
    /// Accept that the files which cannot be imported are not stored
    LeaveOut,
    /// Import the changed files as new versions, and fetch the vanished ones from other members
    AcceptChanges,
    /// Fetch the vanished videos, and write them back to their paths, as after replacing the disk. No file is overwritten
    Restore,
    /// Remove a folder that is gone from the list. Its videos stay
    Forget,
}

pub(super) async fn folders(global: &Global, args: &Folders) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let folders = match args.action.and_then(|action| action.to_possible_value()) {
        Some(action) => {
            if args.path.is_none() && args.action != Some(Action::Scan) {
                bail!("name the folder: `horahora folders {} PATH`", action.get_name());
            }
            let dir = args.path.as_deref().map(std::path::absolute).transpose()?.map(to_text);
            let change = FolderChange { action: action.get_name().to_owned(), dir };
            let folders = client.post_as::<Items<ImportedFolder>>(PATH, &json!(change)).await?;
            if change.action == "take-back" && !global.json {
                print(
                    "Members delete their copies when they are online. `horahora audience VIDEO` names those that still have one.",
                );
            }
            folders
        }
        None => client.get_as(PATH).await?,
    };
    if global.json {
        print(&folders);
    } else if folders.items.is_empty() {
        print("No folder is imported. Add one with `horahora import FOLDER`.");
    } else {
        folders.items.iter().flat_map(lines).map(|line| line.replace(char::is_control, "�")).for_each(print);
    }
    Ok(ExitCode::SUCCESS)
}

/// The open questions about take-backs that concern the files at a path.
pub(super) async fn take_back_questions(client: &Client, path: &str) -> Result<Vec<String>> {
    let path = to_path(path.to_owned());
    let is_concerned = |folder: &&ImportedFolder| {
        let dir = to_path(folder.dir.clone());
        dir.starts_with(&path) || path.starts_with(&dir)
    };
    let folders = client.get_as::<Items<ImportedFolder>>(PATH).await?;
    Ok(folders.items.iter().filter(is_concerned).flat_map(take_back_question).collect())
}

fn lines(folder: &ImportedFolder) -> Vec<String> {
    let form = if folder.in_place { "used in place" } else { "copied" };
    let scanned = folder.scanned_at.map(|at| format!(" Last scan: {}.", ago(at))).unwrap_or_default();
    let audience = viewers(&folder.visibility, folder.group.as_deref());
    let command = |action: &str| command_for(folder, action);
    let videos = number_of_videos(folder.videos.saturating_sub(folder.deleted));
    let deleted = super::labels::deleted(folder.deleted as u64);
    let mut lines = vec![format!("{videos}, {deleted}{form}.{scanned}")];
    lines.push(match folder.later_files.as_str() {
        "imported" if folder.unconfirmed => format!(
            "Later files are imported, and stay in the household until you confirm the folder's group. {} makes them visible to {audience}.",
            command("share")
        ),
        "imported" => format!("Later files are imported, and visible to {audience}."),
        _ if folder.unconfirmed => format!(
            "Later files are not imported. {} imports them, and they stay in the household until you confirm the folder's group.",
            command("watch")
        ),
        _ => format!("Later files are not imported. {} imports them for {audience}.", command("watch")),
    });
    let is_missing = folder.missing && folder.returning == 0;
    let is_needed = folder.in_place || folder.changed > 0;
    let note = match (is_missing, is_needed, folder.reports.as_str()) {
        (true, true, _) => "The folder is missing. Mount its disk, or import its new path.",
        (true, false, _) => "The folder is not connected. The archive has its own copies.",
        (_, _, "remote") => "Its file system does not report all changes. The daily scan finds the others.",
        (_, _, "limited") => {
            "Some changes are found only daily. Raise the limits fs.inotify.max_user_watches and max_user_instances."
        }
        _ => "",
    };
    lines.extend((!note.is_empty()).then(|| note.to_owned()));
    lines.extend(is_missing.then(|| format!("{} removes it from this list.", command("forget"))));
    let files = |count: usize| counted(count, "file", "files");
    lines.extend(
        (folder.waiting > 0)
            .then(|| format!("Imported when the folder is quiet: {}.", files(folder.waiting))),
    );
    lines.extend((folder.delayed > 0).then(|| {
        format!(
            "Imported when a friend connects, or when you end the wait on Overview: {}.",
            files(folder.delayed)
        )
    }));
    lines.extend(
        (folder.not_imported > 0)
            .then(|| format!("New or changed, and not imported: {}.", files(folder.not_imported))),
    );
    if folder.held > 0 {
        let reasons: Vec<_> = folder.held_for.iter().map(|hold| reason(hold)).collect();
        lines.push(format!(
            "Kept in the household, because {}: {}.",
            reasons.join(" and "),
            number_of_videos(folder.held)
        ));
        lines.extend(folder.held_files.iter().take(MAX_NAMED_FILES).map(|file| format!("  {file}")));
        lines.push(format!("Answer with {} or {}.", command("share"), command("keep-in-household")));
    }
    lines.extend(take_back_question(folder));
    if folder.skipped > 0 {
        lines.push(format!("Not stored, although they may be videos: {}.", files(folder.skipped)));
        lines.extend(folder.skipped_files.iter().take(MAX_NAMED_FILES).map(|file| format!("  {file}")));
        lines.push(format!("Fix them, or run {}.", command("leave-out")));
    }
    lines.extend((folder.left_out > 0).then(|| format!("Left out on purpose: {}.", files(folder.left_out))));
    if folder.changed > 0 {
        let accept = command("accept-changes");
        lines
            .push(format!("Changed or vanished: {}. Put them back, or run {accept}.", files(folder.changed)));
    }
    if folder.returning > 0 {
        let problem = folder.return_problem.as_deref().unwrap_or_default();
        lines.push(format!(
            "Still to return to this folder: {}. {problem}",
            number_of_videos(folder.returning)
        ));
    } else if folder.in_place && (folder.displaced > 0 || folder.changed > 0 || folder.missing) {
        lines.push(format!(
            "{} fetches vanished videos, and writes them back to this folder.",
            command("restore")
        ));
    }
    std::iter::once(folder.dir.clone()).chain(lines.into_iter().map(|line| format!("  {line}"))).collect()
}

fn take_back_question(folder: &ImportedFolder) -> Vec<String> {
    if folder.exposed == 0 {
        return Vec::new();
    }
    let videos = number_of_videos(folder.exposed);
    let mut lines = vec![format!("Still shared, although hidden or given a narrower audience: {videos}.")];
    lines.extend(folder.exposed_files.iter().take(MAX_NAMED_FILES).map(|file| format!("  {file}")));
    let [take_back, keep] = ["take-back", "keep-shared"].map(|action| command_for(folder, action));
    lines.push(format!("Answer with {take_back} or {keep}. A take-back also deletes the last copies of videos that you have deleted from this node."));
    lines
}

fn command_for(folder: &ImportedFolder, action: &str) -> String {
    format!("`horahora folders {action} {}`", quoted(&folder.dir))
}

fn reason(hold: &str) -> &'static str {
    match hold {
        "unconfirmed" => "an earlier version chose the folder's group",
        "many-files" => "many files have arrived",
        "link" => "a new link leads out of the folder",
        "other-disk" => "another disk or folder is at this path",
        "missing-subfolder" => "a subfolder with a narrower audience is gone",
        "hidden" => "a name in the path begins with a dot",
        _ => "this node was restored",
    }
}

fn quoted(path: &str) -> String {
    let is_plain = path.chars().all(|letter| letter.is_alphanumeric() || "/._-".contains(letter));
    if is_plain { path.to_owned() } else { format!("'{}'", path.replace('\'', "'\\''")) }
}
