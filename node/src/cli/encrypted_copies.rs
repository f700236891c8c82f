//! `horahora encrypted`: shows the encrypted copies at friends and for friends, and decides about them.

use std::{collections::HashSet, path::PathBuf, process::ExitCode};

use anyhow::{Context, Result};
use clap::Subcommand;
use horahora_api::types::groups::{Group, Member};
use horahora_web_services::services::encrypted_copies::{EncryptedChange, EncryptedSizes, EncryptedStatus};
use serde_json::json;

use super::{Global, client::Client, delete::confirm, groups::is_ours, ids, labels::one_line, print};

mod restore;

const PATH: &str = "/api/v1/encrypted-copies";
/// More lines would push the rest off the screen. `--json` has more.
const MAX_NAMED_DELETIONS: usize = 10;

#[derive(Debug, Subcommand)]
pub(super) enum EncryptedCommand {
    /// Send encrypted copies to friends, and store theirs
    On,
    /// Neither send nor accept new copies. Existing ones stay
    Off,
    /// Send no copies of the videos in a folder. Existing ones stay
    LeaveOut {
        /// Any folder on the node's computer
        folder: PathBuf,
    },
    /// Send copies of a left-out folder again
    Include {
        /// The folder, as `horahora encrypted` lists it
        folder: PathBuf,
    },
    /// Bring a deleted video back from its encrypted copy
    Undo {
        /// ID of the video, as `horahora encrypted` lists it
        #[arg(required_unless_present = "all")]
        video: Option<String>,
        /// Undo all deletions that can still be undone
        #[arg(long, conflicts_with = "video")]
        all: bool,
    },
    /// Restore the videos of a lost node on this one, or from a carried folder. Reads the recovery phrase from standard input
    Restore(restore::RestoreArgs),
    /// End the warning about the deletions that a friend has ordered so far
    Dismiss {
        /// Name or ID of the friend's node
        node: String,
    },
    /// Stop a friend's key from fetching and deleting their copies, for example after a theft
    Freeze {
        /// Name or ID of the friend's node
        node: String,
    },
    /// Let a friend's key fetch and delete again
    Unfreeze {
        /// Name or ID of the friend's node
        node: String,
    },
    /// Let a friend's new node fetch the copies of their old one, which is frozen
    Release {
        /// Name or ID of the old node
        node: String,
        /// Name or ID of the new node. Confirm it with your friend in person or by phone
        #[arg(long, value_name = "NODE")]
        to: String,
    },
    /// Stop storing a friend's copies. They are deleted 30 days after their node gets the notice
    End {
        /// Name or ID of the friend's node
        node: String,
        /// Delete them now, without notice
        #[arg(long)]
        now: bool,
        /// With --now: do not ask
        #[arg(long, short, requires = "now")]
        yes: bool,
    },
    /// Cancel the end, and store a friend's copies again
    Resume {
        /// Name or ID of the friend's node
        node: String,
    },
}

pub(super) async fn encrypted(global: &Global, command: Option<EncryptedCommand>) -> Result<ExitCode> {
    let client = Client::new(global)?;
    if let Some(EncryptedCommand::Restore(args)) = &command {
        return restore::restore(global, &client, args).await;
    }
    let mut status = client.get_as::<EncryptedStatus>(PATH).await?;
    if let Some(command) = command {
        let change = change_for(&client, &status, command).await?;
        status = client.post_as(PATH, &json!(change)).await?;
    }
    if global.json {
        print(&status);
    } else {
        lines(&status).iter().map(|line| line.replace(char::is_control, "�")).for_each(print);
    }
    Ok(ExitCode::SUCCESS)
}

/// Explains what joining does. `named` is the value of `--encrypted-copies`.
pub(super) fn print_sizes(sizes: &EncryptedSizes, named: Option<bool>) {
    print(sizes.sentences());
    print(match named.or(sizes.enabled) {
        Some(true) => "Encrypted copies are on after joining.",
        None => "Joining turns encrypted copies on. `--encrypted-copies no` prevents that.",
        Some(false) => "Encrypted copies stay off. `--encrypted-copies yes` turns them on.",
    });
}

/// The deletion has happened, so a failure here is no error.
pub(super) async fn print_undo_hint(client: &Client, deleted: &HashSet<String>) {
    let status = client.get_as::<EncryptedStatus>(PATH).await;
    if status.is_ok_and(|status| status.deletions.iter().any(|one| deleted.contains(&one.video))) {
        print(
            "Encrypted copies stay for 30 days. Until then, `horahora encrypted undo VIDEO` brings a video back.",
        );
    }
}

/// Names the copies that this node exchanges with the members from whom it parts. An earlier version has no status.
pub(super) async fn print_parting(client: &Client, nodes: &[String]) {
    let Ok(status) = client.get_as::<EncryptedStatus>(PATH).await else { return };
    let friends = status.at_friends.iter().filter(|friend| nodes.contains(&friend.node));
    let own = friends.filter_map(|friend| {
        Some(format!("{}: {}", one_line(&friend.name), status.stored_at(&friend.node)?))
    });
    let lines: Vec<_> = own.chain(status.stored_for(nodes).map(String::from)).collect();
    if !lines.is_empty() {
        lines.iter().for_each(print);
        print(
            "Encrypted copies count only while both nodes share a private group. Without another friend, these videos are then not safe.",
        );
    }
}

async fn change_for(
    client: &Client,
    status: &EncryptedStatus,
    command: EncryptedCommand,
) -> Result<EncryptedChange> {
    let plain = |action: &str| EncryptedChange { action: action.to_owned(), ..EncryptedChange::default() };
    let for_folder = |action: &str, folder: PathBuf| -> Result<EncryptedChange> {
        let dir =
            std::path::absolute(folder)?.to_str().context("the folder's path must be UTF-8")?.to_owned();
        Ok(EncryptedChange { dir: Some(dir), ..plain(action) })
    };
    let for_friend = |action: &str, node: &str| -> Result<EncryptedChange> {
        Ok(EncryptedChange {
            node: Some(ids::node(&status.for_friends, node, "encrypted")?),
            ..plain(action)
        })
    };
    match command {
        EncryptedCommand::On => Ok(plain("on")),
        EncryptedCommand::Restore(_) => unreachable!("it has its own output"),
        EncryptedCommand::Off => Ok(plain("off")),
        EncryptedCommand::LeaveOut { folder } => for_folder("leave-out", folder),
        EncryptedCommand::Include { folder } => for_folder("include", folder),
        EncryptedCommand::Undo { all: true, .. } => Ok(plain("undo-all")),
        EncryptedCommand::Undo { video, .. } => Ok(EncryptedChange { video, ..plain("undo") }),
        EncryptedCommand::Dismiss { node } => for_friend("dismiss", &node),
        EncryptedCommand::Freeze { node } => for_friend("freeze", &node),
        EncryptedCommand::Unfreeze { node } => for_friend("unfreeze", &node),
        EncryptedCommand::Resume { node } => for_friend("resume", &node),
        EncryptedCommand::End { node, now: false, .. } => for_friend("end", &node),
        EncryptedCommand::End { node, yes, .. } => {
            let change = for_friend("delete-now", &node)?;
            if !yes {
                confirm("These may be your friend's last copies. Delete them now, without notice?")?;
            }
            Ok(change)
        }
        EncryptedCommand::Release { node, to } => {
            let change = for_friend("release", &node)?;
            let mut members = members(client).await?;
            members.retain(|member| !member.here && Some(&member.node_id) != change.node.as_ref());
            Ok(EncryptedChange { to: Some(ids::node(&members, &to, "group members")?), ..change })
        }
    }
}

/// The members of all private groups, each once.
async fn members(client: &Client) -> Result<Vec<Member>> {
    let groups = client.get_as::<Vec<Group>>("/api/v1/groups").await?.value;
    let mut all = Vec::<Member>::new();
    for group in groups.iter().filter(|group| group.private && is_ours(group)) {
        all.extend(
            client.get_as::<Vec<Member>>(&format!("/api/v1/groups/{}/members", group.id)).await?.value,
        );
    }
    all.sort_by(|one, other| one.node_id.cmp(&other.node_id));
    all.dedup_by(|one, other| one.node_id == other.node_id);
    Ok(all)
}

fn lines(status: &EncryptedStatus) -> Vec<String> {
    let mut lines = vec![status.summary()];
    lines.extend((!status.is_on()).then(|| "`horahora encrypted on` turns them on.".to_owned()));
    lines.extend(status.restores.iter().flat_map(restore::lines));
    let mut add = |heading: &str, rows: Vec<String>| {
        if !rows.is_empty() {
            lines.push(heading.to_owned());
            lines.extend(rows.iter().map(|row| format!("  {row}")));
        }
    };
    add("Left-out folders:", status.left_out.clone());
    let at_friends = status.at_friends.iter();
    add(
        "Your copies:",
        at_friends.map(|friend| format!("{}: {}", friend.name, friend.sentences())).collect(),
    );
    let deletions = status.deletions.iter().take(MAX_NAMED_DELETIONS);
    add(
        &format!("Deleted videos that `horahora encrypted undo VIDEO` brings back: {}", status.undoable),
        deletions.map(|one| format!("{}  {}: {}", one.video, one_line(&one.title), one.sentence())).collect(),
    );
    let for_friends = status.for_friends.iter().flat_map(|friend| {
        let folder = (friend.bytes > 0).then(|| format!("  {}", friend.folder));
        [format!("{}: {}", friend.name, friend.sentences())].into_iter().chain(folder)
    });
    add("Copies for friends:", for_friends.collect());
    lines
}
