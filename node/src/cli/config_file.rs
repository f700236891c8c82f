//! `horahora config`, `completions` and `man`: commands that do not need a running node.

use std::{fs, path::Path, process::ExitCode};

use anyhow::{Context, Result, bail, ensure};
use clap::{Command, Subcommand};
use clap_complete::Shell;
use horahora_sources::check_cookies;
use horahora_user_actions::config::{self, Assignment, Config, RunOptions};
use serde_json::json;

use super::{Global, config_set, print};

/// Subcommands of `horahora config`.
#[derive(Debug, Subcommand)]
pub(super) enum ConfigCommand {
    /// Change settings in config.toml, whether the node runs or not
    ///
    /// Example: horahora config set total_gb "1.5 TB". Write a value that starts with a hyphen as KEY=VALUE. `horahora config
    /// default` lists the keys.
    Set {
        /// Keys, each followed by its value. Lists have commas, and switches are true or false
        #[arg(required = true, value_name = "KEY VALUE")]
        words: Vec<String>,
    },
    /// Restore the default of a setting
    Unset {
        /// Keys in config.toml
        #[arg(required = true, value_name = "KEY")]
        keys: Vec<String>,
    },
    /// Check that config.toml is valid, and show the line of an error
    Check,
    /// Show the settings that are set on the command line, in the environment or in config.toml
    Show,
    /// Print a config.toml with all settings commented out
    Default,
}

pub(super) async fn config(global: &Global, given: RunOptions, command: &ConfigCommand) -> Result<ExitCode> {
    let dir = global.data_dir();
    match command {
        ConfigCommand::Set { words } => {
            return config_set::set(global, &given, &config_set::parse(words)?).await;
        }
        ConfigCommand::Unset { keys } => {
            let all: Result<Vec<_>, _> = keys.iter().map(|key| Assignment::parse(key, "")).collect();
            return config_set::set(global, &given, &all?).await;
        }
        ConfigCommand::Default => print(config::template().trim_end()),
        ConfigCommand::Check => {
            Config::load(&dir, given.clone())?;
            let set = config::options(&dir, given)?;
            let files =
                set.shared_blobs.iter().chain(set.sites.values().filter_map(|site| site.cookies.as_ref()));
            for path in files {
                ensure!(path.exists(), "the configuration names {}, which does not exist", path.display());
            }
            for cookies in set.sites.values().filter_map(|site| site.cookies.as_ref()) {
                match check_cookies(cookies) {
                    Ok(left_out) if !global.json => left_out
                        .iter()
                        .for_each(|line| print(format_args!("{}, {line}; line ignored", cookies.display()))),
                    Ok(_) => {}
                    Err(why) => bail!("could not use the cookies in {}: {why}", cookies.display()),
                }
            }
            let file = dir.join("config.toml");
            let message = if file.exists() { "is valid" } else { "does not exist, so the defaults apply" };
            global.report(json!({ "ok": true }), format_args!("{} {message}", file.display()));
        }
        ConfigCommand::Show => {
            let set = config::options(&dir, given)?;
            let keys = config::keys().filter_map(|key| Some((key, set.text_of(key)?)));
            if global.json {
                print(json!(keys.collect::<std::collections::BTreeMap<_, _>>()));
            } else {
                keys.for_each(|(key, text)| print(format_args!("{key} = {}", text.replace('\n', ", "))));
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Prints a completion script for a shell.
pub(super) fn completions(mut program: Command, shell: Shell) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program, "horahora", &mut script);
    print(String::from_utf8_lossy(&script).trim_end());
    ExitCode::SUCCESS
}

/// Writes a manual page for the program and for each command to a folder.
pub(super) fn man(program: Command, dir: &Path) -> Result<ExitCode> {
    fs::create_dir_all(dir)?;
    clap_mangen::generate_to(program, dir)
        .with_context(|| format!("could not write to {}", dir.display()))?;
    Ok(ExitCode::SUCCESS)
}
