//! The help of the program itself: its commands, grouped by task.

use std::fmt::Write;

use clap::Command;

/// Related commands, separated by a comma and a space, and their summary.
type Row = (&'static str, &'static str);

pub(super) const TASKS: [(&str, &[Row]); 5] = [
    (
        "Add videos",
        &[
            ("archive", "Download videos, playlists or channels by link"),
            ("import", "Import video files, a folder or a .car file"),
            ("folders", "List and scan the imported folders"),
            ("follow, unfollow", "Start or end a subscription to a channel or playlist"),
            ("inspect", "Show what a link contains"),
            ("downloads", "List, retry and remove downloads"),
            ("approve, block", "Approve or reject waiting videos, or remove videos from a group"),
            ("missing", "List missing videos"),
            ("check-list", "Find the videos of a list that are gone from their sites"),
        ],
    ),
    (
        "Manage videos",
        &[
            ("list, search", "List videos, or search them by keywords"),
            ("delete", "Delete videos from this node"),
            ("cleanup", "Set rules that free disk space"),
            ("export", "Export videos to a folder or a .car file"),
            ("media", "Re-encode videos"),
            ("storage", "Show or change how videos are stored"),
        ],
    ),
    (
        "Friends and people",
        &[
            ("group", "Create and manage groups"),
            ("invite, join", "Create a ticket for a friend, or join a group with one"),
            ("nodes", "List or add other nodes"),
            ("accounts", "Manage accounts and invitations"),
            ("share", "Create a share link for somebody without an account"),
            ("audience", "Show or change who sees a video"),
            ("versions", "Confirm or unshare versions of a changed file"),
        ],
    ),
    (
        "Keep videos safe",
        &[
            ("safety", "Show whether all videos have enough copies"),
            ("why", "Show where the copies of a video are, and why"),
            ("keep", "Keep a copy of a video on this node"),
            ("encrypted", "Manage encrypted copies at friends and for friends"),
            ("backup, restore", "Back up or restore the key, settings and database"),
            ("recovery-phrase", "Print the recovery phrase"),
            ("doctor", "Find and repair problems"),
            ("rebuild, new-disk", "Rebuild a damaged database, or replace a lost disk"),
        ],
    ),
    (
        "Run a node",
        &[
            ("run", "Run a node (default)"),
            ("login", "Print a login link for the web interface"),
            ("config", "Show or change settings"),
            ("status", "Show the current work"),
            ("pause, resume", "Pause or resume downloads and encoding"),
            ("logs", "Show the log"),
            ("id", "Show this node's ID and addresses"),
            ("tools", "Install or update yt-dlp and ffmpeg"),
            ("completions, man", "Write shell completions or manual pages"),
        ],
    ),
];

const SHARED_OPTIONS: &str = "Options for all commands:
  --data-dir <DIR>    Data folder of the node
  --api <URL>         URL of the node [default: the node that uses the data folder]
  --json              Print JSON instead of text

`horahora help COMMAND` explains a command. `horahora help run` lists the options of a node.
`horahora --version` prints the version.";

/// Makes the help a short overview.
pub(super) fn with_overview(program: Command) -> Command {
    let mut help = format!("{}\n\nUsage: horahora [OPTIONS] [COMMAND]\n\n", about(&program));
    // Writing to a String cannot fail.
    for (task, rows) in TASKS {
        let _ = writeln!(help, "{task}:");
        for (names, summary) in rows {
            let _ = writeln!(help, "  {names:<19} {summary}");
        }
        help.push('\n');
    }
    program.override_help(help + SHARED_OPTIONS)
}

#[cfg(test)]
pub(super) fn names(rows: &'static [Row]) -> impl Iterator<Item = &'static str> {
    rows.iter().flat_map(|(names, _)| names.split(", "))
}

pub(super) fn about(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::{TASKS, names, with_overview};
    use crate::cli::Cli;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let program = Cli::command();
        let mut commands: Vec<_> = program.get_subcommands().map(clap::Command::get_name).collect();
        let mut grouped: Vec<_> = TASKS.into_iter().flat_map(|(_, rows)| names(rows)).collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(commands, grouped, "TASKS must name each command once");
        program.debug_assert();
    }

    #[test]
    fn commands_and_options_have_no_hidden_names() {
        let mut commands = vec![Cli::command()];
        while let Some(command) = commands.pop() {
            let name = command.get_name();
            assert!(!command.is_hide_set() && command.get_all_aliases().next().is_none(), "{name}");
            for option in command.get_arguments() {
                assert!(option.get_aliases().unwrap_or_default().is_empty(), "{name} {}", option.get_id());
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }

    #[test]
    fn the_overview_is_short_and_lacks_the_options_of_run() {
        for word in ["help", "-h", "--help"] {
            let program = with_overview(Cli::command());
            let help = program.try_get_matches_from(["horahora", word]).unwrap_err().to_string();
            assert!(help.lines().count() <= 60 && help.lines().all(|line| line.len() <= 100), "{help}");
            assert!(help.contains("Keep videos safe:") && !help.contains("--http"), "{help}");
        }
        let run = with_overview(Cli::command()).try_get_matches_from(["horahora", "help", "run"]);
        let run = run.unwrap_err().to_string();
        assert!(
            ["--http", "[env: HORAHORA_HTTP", "--no-rechecks"].iter().all(|part| run.contains(part)),
            "{run}"
        );
    }

    #[test]
    fn options_of_run_need_no_command() {
        let cli = Cli::try_parse_from(["horahora", "--http", "127.0.0.1:0"]).unwrap();
        assert!(cli.command.is_none() && cli.run.http.is_some());
    }
}
