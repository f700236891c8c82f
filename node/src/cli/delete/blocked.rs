//! `horahora delete --blocked`: frees the space of the videos that their groups have blocked.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use horahora_api::types::selections::VideoSelection;
use horahora_system::disk::size;
use horahora_web_services::state::selections::BulkState;
use serde_json::json;

use super::{Delete, confirm};
use crate::cli::{
    Global, POLL_INTERVAL,
    client::{Client, Refused},
    number_of_videos, print,
    terminal::ask_default_no,
    typed::Typed,
};

pub(in crate::cli) async fn free(global: &Global, args: &Delete) -> Result<ExitCode> {
    let client = Client::new(global)?;
    let (mut deleted, mut freed) = (0, 0);
    // Videos that stay are selected again, so only the last step has them all.
    let last = loop {
        let new = json!({ "action": "delete", "blocked": true });
        let selection = match client.post_as::<VideoSelection>("/api/v1/selections", &new).await {
            Err(error)
                if error.downcast_ref::<Refused>().is_some_and(|one| one.code == "nothing-to-free") =>
            {
                break None;
            }
            selection => selection?,
        };
        let step = run(global, &client, &selection, args).await?.value;
        (deleted, freed) = (deleted + step.done, freed + step.freed);
        if step.beyond_limit == 0 || step.done == 0 {
            break Some(step);
        }
    };
    let has_failed = last.as_ref().is_some_and(|step| !step.failed.is_empty());
    let unchecked = last.as_ref().map_or(0, |step| step.beyond_limit);
    let kept: Vec<_> =
        last.into_iter().flat_map(|step| step.skipped.into_iter().chain(step.failed)).collect();
    if global.json {
        print(json!({ "deleted": deleted, "freed": freed, "kept": kept, "unchecked": unchecked }));
    } else if deleted == 0 && kept.is_empty() {
        print(
            "Nothing to free. Only videos that have been blocked for 30 days count, without own imports and kept copies.",
        );
    } else {
        print(format_args!("Deleted {} ({} freed).", number_of_videos(deleted), size(freed)));
        for omitted in &kept {
            let reason = match omitted.code.as_str() {
                "last-copy" => "No other member has proved a copy. --force deletes last copies too.",
                "gone-from-site" => "The site no longer has them. --force deletes them too.",
                "video-wanted" => "A user has saved them or has not finished them. --force deletes them too.",
                _ => &omitted.message,
            };
            print(format_args!("Not deleted: {}. {reason}", number_of_videos(omitted.videos.len())));
        }
        if unchecked > 0 {
            print(format_args!("Further blocked videos that wait behind these: {unchecked}."));
        }
    }
    Ok(if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

/// Asks about a selection, deletes it, and returns its result.
async fn run(
    global: &Global,
    client: &Client,
    selection: &VideoSelection,
    args: &Delete,
) -> Result<Typed<VideoSelection>> {
    let asks = !args.yes;
    if asks {
        let videos = number_of_videos(selection.videos.len());
        confirm(&format!(
            "Blocked for 30 days: {videos}, {}. Delete them from this node?",
            size(selection.bytes)
        ))?;
    }
    let also = |count: u64, kind: &str| -> Result<bool> {
        Ok(args.force
            || (asks && count > 0 && ask_default_no(&format!("{kind}: {count}. Delete them too?"))?))
    };
    let options = json!({
        "reason": args.reason,
        "last_copies": also(selection.last_copies, "Last copies, which may be lost for good")?,
        "gone": also(selection.gone, "Videos that are gone from their site")?,
        "wanted": args.force,
    });
    let path = format!("/api/v1/selections/{}", selection.id);
    let mut progress = client.post_as::<VideoSelection>(&format!("{path}/start"), &options).await?;
    let mut shown = 0;
    while progress.state == BulkState::Running {
        if !global.json && progress.done != shown {
            shown = progress.done;
            print(format_args!(
                "{shown} of {} deleted, {} freed",
                progress.videos.len(),
                size(progress.freed)
            ));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        progress = client.get_as(&path).await?;
    }
    ensure!(
        progress.state == BulkState::Finished,
        "the deletion was stopped; run the command again to continue"
    );
    Ok(progress)
}
