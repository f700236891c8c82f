//! The commands with which users in different homes form a group.

use std::{fs, path::PathBuf};

use anyhow::{Context as _, Result};
use serde_json::Value;

use super::{HomeNode, process::Daemon};

/// The name of the group.
pub const GROUP: &str = "Neighbours";
const REPLY_CODE_PREFIX: &str = "hhr1";

/// Creates the private group.
///
/// # Errors
/// When the command fails.
pub async fn create_group(node: &HomeNode) -> Result<()> {
    node.cli(&["group", "create", "--private", GROUP]).await.map(drop)
}

/// Creates a ticket for the group.
///
/// # Errors
/// When the command fails.
pub async fn invite(node: &HomeNode) -> Result<String> {
    let response: Value = serde_json::from_str(&node.cli(&["invite", "--group", GROUP]).await?)?;
    Ok(response["ticket"].as_str().context("the response has no ticket")?.to_owned())
}

/// A running `group join`. Dropping it ends the command, but the node keeps trying.
#[derive(Debug)]
pub struct Joining {
    _command: Daemon,
    reply: Option<Daemon>,
    output: PathBuf,
}

impl Joining {
    /// Starts the command.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start(node: &HomeNode, ticket: &str) -> Result<Self> {
        let output = node.data().join("test-join");
        let command = Daemon::start(node.command(&["join", "--links=yes", "--yes", ticket]), &output)?;
        Ok(Self { _command: command, reply: None, output })
    }

    /// The output so far, with error messages.
    #[must_use]
    pub fn output(&self) -> String {
        fs::read_to_string(&self.output).unwrap_or_default()
    }

    /// The reply code, once the command has printed one.
    #[must_use]
    pub fn reply_code(&self) -> Option<String> {
        self.output().lines().find(|line| line.starts_with(REPLY_CODE_PREFIX)).map(str::to_owned)
    }

    /// Starts `group reply` on the inviter, if there is a code and it was not pasted before.
    pub(super) fn paste_reply_code(&mut self, inviter: &HomeNode) -> Result<()> {
        if self.reply.is_none()
            && let Some(code) = self.reply_code()
        {
            self.reply = Some(Daemon::start(inviter.command(&["group", "reply", &code]), &self.output)?);
        }
        Ok(())
    }

    /// Whether a response for `groups` shows a membership in the group.
    #[must_use]
    pub fn has_succeeded(groups: &Value) -> bool {
        groups
            .as_array()
            .into_iter()
            .flatten()
            .any(|group| group["name"] == GROUP && group["role"] == "member")
    }
}
