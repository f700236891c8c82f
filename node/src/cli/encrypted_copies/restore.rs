//! `horahora encrypted restore`: brings videos back from the encrypted copies of a recovery phrase.

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Context, Result};
use clap::Args;
use horahora_system::identity;
use horahora_web_services::services::encrypted_copies::{EncryptedChange, EncryptedStatus, RestoreSummary};
use serde_json::json;

use super::PATH;
use crate::cli::{
    Global, POLL_INTERVAL,
    client::Client,
    maintenance::read_recovery_phrase,
    print,
    terminal::{is_interactive, progress},
};

#[derive(Debug, Args)]
pub(in crate::cli) struct RestoreArgs {
    /// Copy of a friend's folder on the node's computer. Without it, a friend must have released the copies to this node
    folder: Option<PathBuf>,
    /// Wait for the end, as in a terminal. The exit code is a failure if videos are missing
    #[arg(long)]
    wait: bool,
    /// Remove the summary of an ended restore, and delete the lost node's key
    #[arg(long, conflicts_with_all = ["folder", "wait"])]
    close: bool,
}

pub(super) async fn restore(global: &Global, client: &Client, args: &RestoreArgs) -> Result<ExitCode> {
    if args.close {
        let change = EncryptedChange { action: "close-restore".to_owned(), ..EncryptedChange::default() };
        global.report(client.post(PATH, &json!(change)).await?, "The restore is closed.");
        return Ok(ExitCode::SUCCESS);
    }
    let phrase = read_recovery_phrase()?;
    let node = identity::of_words(&phrase)?.node_id().to_string();
    let folder = args.folder.as_ref().map(std::path::absolute).transpose()?;
    let dir =
        folder.as_ref().map(|dir| dir.to_str().context("the folder's path must be UTF-8")).transpose()?;
    let action = "restore".to_owned();
    let dir = dir.map(str::to_owned);
    let change = EncryptedChange { action, dir, phrase: Some(phrase), ..EncryptedChange::default() };
    let find = |status: &EncryptedStatus| {
        status.restores.iter().find(|summary| summary.node == node).cloned().context("the restore was closed")
    };
    let mut summary = find(&client.post_as::<EncryptedStatus>(PATH, &json!(change)).await?.value)?;
    let waits = args.wait || is_interactive();
    if !global.json {
        eprintln!(
            "The node continues on its own, also after a restart. `horahora encrypted` shows the progress."
        );
        summary.sentences().iter().filter(|_| waits).for_each(|sentence| eprintln!("{sentence}"));
    }
    while waits && !summary.ended {
        tokio::time::sleep(POLL_INTERVAL).await;
        summary = find(&client.get_as::<EncryptedStatus>(PATH).await?.value)?;
        if is_interactive() && !summary.searching {
            progress(&format!("{} of {} videos ", summary.restored, summary.restored + summary.waiting));
        }
    }
    if global.json {
        print(json!(summary));
    } else {
        lines(&summary).into_iter().for_each(print);
    }
    Ok(if summary.ended && summary.lacks_videos() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

pub(super) fn lines(summary: &RestoreSummary) -> Vec<String> {
    let sentences = summary.sentences().into_iter().map(|sentence| format!("  {sentence}"));
    [format!("{}:", summary.title())].into_iter().chain(sentences).collect()
}
