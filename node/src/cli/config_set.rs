//! `horahora config set` and `unset`: change `config.toml`, and make a running node read it.

use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use horahora_api::types::people::Changed;
use horahora_system::ownership;
use horahora_user_actions::config::{Assignment, RunOptions};
use serde::Serialize;
use serde_json::json;

use super::{
    Global,
    client::{Client, is_data_dir},
    print,
};

/// The time from which a saved value applies.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Effect {
    Now,
    AfterRestart,
    AtStart,
    Overridden,
}

/// Reads `KEY VALUE` and `KEY=VALUE`, any number of times.
pub(super) fn parse(words: &[String]) -> Result<Vec<Assignment>> {
    let (mut words, mut all) = (words.iter(), Vec::new());
    while let Some(word) = words.next() {
        let pair = word.split_once('=').or_else(|| Some((word.as_str(), words.next()?.as_str())));
        let Some((key, value)) = pair else {
            bail!(
                "{word} has no value. Put quotation marks around a value with spaces, and commas into a list"
            )
        };
        all.push(Assignment::parse(key, value)?);
    }
    Ok(all)
}

/// The command writes the file itself, because the API must not change settings that run programs or name files.
pub(super) async fn set(global: &Global, given: &RunOptions, all: &[Assignment]) -> Result<ExitCode> {
    let dir = global.data_dir();
    ensure!(
        global.api.is_none() || is_data_dir(&dir),
        "this command cannot change a node through --api; run it on the node's computer, with its --data-dir"
    );
    horahora_replication::own_disk::check_data_folder(&dir)?;
    horahora_system::data_folder::protect(&dir)
        .with_context(|| format!("could not create {}", dir.display()))?;
    Assignment::save(&dir, given, all)?;
    // After sudo, the node can read the file only once it is the owner again.
    ownership::hand_over(&dir)?;
    let running =
        reload(global).await.context("config.toml is saved, but the running node did not apply it")?;
    let (file, mut items) = (dir.join("config.toml"), Vec::new());
    for assignment in all {
        let effect = effect(assignment.key(), given, running.as_ref());
        items.push(json!({ "key": assignment.key(), "effect": effect }));
        if !global.json {
            print(format_args!("{assignment}\n  {}", explanation(assignment, effect)));
        }
    }
    global.report(json!({ "file": file, "items": items }), format_args!("Saved in {}.", file.display()));
    Ok(ExitCode::SUCCESS)
}

/// A change without settings makes the node read its file. None if no node runs.
async fn reload(global: &Global) -> Result<Option<Changed>> {
    let client = Client::new(global)?;
    if !client.is_named || !client.answers().await {
        return Ok(None);
    }
    Ok(Some(client.post_as("/api/v1/settings", &json!({})).await?.value))
}

fn effect(key: &str, given: &RunOptions, running: Option<&Changed>) -> Effect {
    let has_key = |keys: &[String]| keys.iter().any(|other| other == key);
    match running {
        Some(node) if has_key(&node.fixed) => Effect::Overridden,
        Some(node) if has_key(&node.waiting) => Effect::AfterRestart,
        Some(_) => Effect::Now,
        None if given.sets(key) => Effect::Overridden,
        None => Effect::AtStart,
    }
}

fn explanation(assignment: &Assignment, effect: Effect) -> String {
    let overrides = assignment.overrides();
    match effect {
        Effect::Now => "The node uses this value now.".to_owned(),
        Effect::AfterRestart => "Restart the node to apply this value.".to_owned(),
        Effect::AtStart => format!("This value applies when the node starts, unless {overrides} is set."),
        Effect::Overridden => {
            format!("No effect: {overrides} overrides this value. Start the node without it.")
        }
    }
}
