//! `horahora doctor`: the health checks, and the entrance to the longer checks and repairs.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;
use horahora_api::types::measures::Health;
use horahora_user_actions::config::RunOptions;
use horahora_web_services::check_names::title_of;

use super::{Global, client::Client, maintenance, others, print, show, site_test};

#[derive(Debug, Args)]
#[group(multiple = false)]
pub(super) struct Doctor {
    /// Test YouTube, Niconico and Bilibili with one video each, without archiving it (works without a running node)
    #[arg(long)]
    sites: bool,
    /// Verify the hashes and signatures of all stored data, or of one video (works without a running node)
    #[arg(long, value_name = "VIDEO")]
    verify: Option<Option<String>>,
    /// Read all stored data now, and repair damage from other nodes. The node does this about once a month
    #[arg(long)]
    repair: bool,
    /// Check that this member still has its copies. The node does this about once a day
    #[arg(long, value_name = "NODE")]
    member: Option<String>,
}

pub(super) async fn doctor(global: &Global, args: Doctor, run: RunOptions) -> Result<ExitCode> {
    match args {
        Doctor { sites: true, .. } => site_test::test_sites(global, run).await,
        Doctor { verify: Some(video), .. } => show::verify(global, video.as_deref(), run).await,
        Doctor { repair: true, .. } => maintenance::scrub(global).await,
        Doctor { member: Some(node), .. } => others::audit(global, &node).await,
        Doctor { .. } => health(global).await,
    }
}

/// The exit code is a failure if a check needs immediate attention.
async fn health(global: &Global) -> Result<ExitCode> {
    let health = Client::new(global)?.get_as::<Health>("/api/v1/health").await?;
    if global.json {
        print(&health);
    }
    for finding in health.findings.iter().filter(|_| !global.json) {
        print(format_args!("{:<5}{}: {}", finding.state, title_of(&finding.title), finding.said));
        if let Some(todo) = finding.todo.as_deref() {
            print(format_args!("     {todo}"));
        }
    }
    let bad = health.findings.iter().any(|finding| finding.state == "bad");
    Ok(if bad { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
