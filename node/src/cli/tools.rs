//! `horahora tools`: installs yt-dlp and ffmpeg without a node, for container images and computers without internet access.

use std::{path::PathBuf, process::ExitCode};

use anyhow::{Context as _, Result, bail};
use horahora_sources::SCRIPTS;
use horahora_system::{
    data_folder,
    tasks::Tasks,
    tools::{self, NAMES, ToolState, ToolStatus, Tools, hardware::Choice},
};
use horahora_user_actions::config::{Config, RunOptions};
use tokio::{signal, sync::watch};

use super::{Global, print};

pub(super) async fn tools(global: &Global, tools_dir: Option<PathBuf>, update: bool) -> Result<ExitCode> {
    // Load the settings, so that `tools_dir` from config.toml applies.
    let config = Config::load(&global.data_dir(), RunOptions { tools_dir, ..RunOptions::default() })?;
    let tasks = Tasks::default();
    create_data_folder(&config)?;
    let opened =
        Tools::open(config.tools_dir.clone(), &config.data_dir, &SCRIPTS, false, Choice::Never, &tasks);
    let outcome = tokio::select! {
        biased;
        toolset = opened.ready() => Ok(toolset),
        reason = follow(opened.status()) => Err(reason),
        _ = signal::ctrl_c() => Err("interrupted".to_owned()),
    };
    // This ends pip if it is still running.
    tasks.stop().await;
    let mut versions = match &outcome {
        Ok(toolset) => toolset.versions.clone(),
        Err(reason) => bail!("{}: {reason}", config.tools_dir.display()),
    };
    if let (Ok(toolset), true) = (&outcome, update)
        && let Some(version) = tools::update(&config.tools_dir, &config.data_dir, toolset, &SCRIPTS).await?
    {
        versions.insert("yt-dlp".to_owned(), version);
    }
    let note = Some(tools::notes(&config.tools_dir, &SCRIPTS).join("\n")).filter(|note| !note.is_empty());
    if global.json {
        print(serde_json::json!({ "dir": config.tools_dir, "versions": versions, "note": note }));
    } else {
        for name in NAMES {
            print(format_args!("{name:<8} {}", versions.get(name).map_or("unknown", String::as_str)));
        }
        note.into_iter().for_each(print);
    }
    Ok(ExitCode::SUCCESS)
}

/// Shows progress until the installation fails, and returns the reason. Unlike a node, the command does not retry.
pub(super) async fn follow(mut status: watch::Receiver<Vec<ToolStatus>>) -> String {
    let mut shown = String::new();
    loop {
        let now = status.borrow_and_update().clone();
        if let Some(reason) = now.iter().find_map(ToolStatus::problem) {
            return reason.to_owned();
        }
        for tool in now.iter().filter(|tool| tool.state == ToolState::Running) {
            // Print one line per step, not one per megabyte.
            let step = format!("{} {}", tool.name, tool.message.split(", ").next().unwrap_or_default());
            if step != shown {
                let percent = tool.progress.unwrap_or(0.0) * 100.0;
                eprintln!("{:<8} {percent:3.0} %  {}", tool.name, tool.message);
                shown = step;
            }
        }
        if status.changed().await.is_err() {
            return "the installation stopped without an error message; run the command again".to_owned();
        }
    }
}

/// Creates the data folder if the tools are to be installed in it.
pub(super) fn create_data_folder(config: &Config) -> Result<()> {
    let dir = std::path::absolute(&config.data_dir)?;
    if config.tools_dir.starts_with(&dir) {
        data_folder::create(&dir)
            .with_context(|| format!("could not create the data folder {}", dir.display()))?;
    }
    Ok(())
}
