//! The command line. `horahora run` starts a node. Most other commands talk to a running node.

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use anyhow::Result;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use horahora_system::{
    ownership,
    process::confine::{
        ConfineArgs, {self},
    },
    settings::written,
};
use horahora_user_actions::config::{
    RunOptions, {self},
};
use terminal::print;

// First, because macros apply only to later modules.
#[macro_use]
mod terminal;

mod add_videos;
mod approve;
mod archive;
mod block;
mod budgets;
mod car;
mod catalogue;
mod cleanup;
mod client;
mod config_file;
mod config_set;
mod corrections;
mod curators;
mod delete;
mod doctor;
mod encrypted_copies;
mod failure;
mod folder;
mod follow;
mod follow_links;
mod governance;
mod group_about;
mod group_cookies;
mod group_mirrors;
mod group_viewers;
mod groups;
mod handover;
mod help;
mod ids;
mod import;
mod imported_folders;
mod labels;
mod list_check;
mod logs;
mod maintenance;
mod media;
mod others;
mod recover;
#[cfg(test)]
mod reference;
mod reply_codes;
mod requests;
mod run;
mod safety;
mod share;
mod sharing;
mod show;
mod site_test;
mod space_check;
mod storage;
mod tickets;
mod tools;
mod typed;
mod users;
mod versions;
mod videos;
mod volunteering;
mod wanted;
mod web_archives;

/// Interval at which a waiting command polls the node for progress.
const POLL_INTERVAL: std::time::Duration = std::time::Duration::from_millis(500);

/// Self-hosted, peer-to-peer video archive
#[derive(Debug, Parser)]
#[command(name = "horahora", version)]
struct Cli {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    run: RunOptions,
}

#[derive(Debug, Clone, Args)]
struct Global {
    /// Data folder [default: $XDG_DATA_HOME/horahora; if it has no node, commands use the folder of the system service]
    #[arg(long, global = true, env = "HORAHORA_DATA_DIR", value_name = "DIR", value_parser = written::path())]
    data_dir: Option<PathBuf>,
    /// URL of the node that the command is for [default: the node that uses the data folder]
    #[arg(long, global = true, env = "HORAHORA_API", value_name = "URL")]
    api: Option<String>,
    /// Print JSON instead of text
    #[arg(long, global = true)]
    json: bool,
}

impl Global {
    /// The data folder for `run`.
    fn own_dir(&self) -> PathBuf {
        self.data_dir.clone().unwrap_or_else(config::default_data_dir)
    }

    /// The data folder for all other commands.
    fn data_dir(&self) -> PathBuf {
        let service = Path::new(config::SERVICE_DIR);
        self.data_dir.clone().unwrap_or_else(|| own_or(config::default_data_dir(), service))
    }

    /// Prints the result of a command in the form that the user chose.
    fn report(&self, json: impl std::fmt::Display, text: impl std::fmt::Display) {
        if self.json { print(json) } else { print(text) }
    }
}

/// The user's own folder, or that of the system service if only the service has a node.
fn own_or(own: PathBuf, service: &Path) -> PathBuf {
    // The service's folder is a symlink into a folder that only root can read, so the link itself is checked.
    let other = !client::is_data_dir(&own) && service.symlink_metadata().is_ok();
    if other { service.to_owned() } else { own }
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run a node (default)
    Run(Box<RunOptions>),
    /// Archive videos, playlists or channels by URL
    Archive(Box<archive::Archive>),
    /// List subscriptions, or follow a channel, playlist or tag
    Follow(follow::Follow),
    /// End a subscription (archived videos stay)
    Unfollow {
        /// Link, name or ID of the subscription
        subscription: String,
    },
    /// List and manage downloads
    #[command(name = "downloads")]
    Requests {
        #[command(subcommand)]
        command: Option<requests::RequestCommand>,
    },
    /// List, approve or reject videos that need approval
    Approve(approve::Approve),
    /// As a group's admin, remove videos, creators or tags from the group, undo that, or list the blocks
    ///
    /// Every member hides the videos, and no longer downloads, copies or counts them. Nothing is deleted.
    Block(block::Block),
    /// Import a yt-dlp folder, video files or a .car file (source files are not changed)
    Import(import::Import),
    /// Export videos to a .car file (for offline transfer) or to a folder of video files
    ///
    /// The .car file contains the videos that are complete on this node, with all their data. IPFS tools can read it (`ipfs dag
    /// import --allow-big-block`). The folder contains ordinary files for people, Jellyfin, Kodi and yt-dlp. `horahora import`
    /// reads both.
    Export {
        /// New file, for example archive.car (must not exist yet). With --folder: the folder
        file: PathBuf,
        /// Write a folder of ordinary video files. An existing folder is updated with new and changed videos
        #[arg(long)]
        folder: bool,
        /// Only videos that match this search [default: all videos]
        #[arg(long, value_name = "QUERY")]
        query: Option<String>,
        /// Only videos of this group, for a file that goes to another member
        #[arg(long, value_name = "GROUP", conflicts_with = "folder")]
        group: Option<String>,
        /// With --folder: only videos that are complete on this node [default: also fetch videos from other nodes]
        #[arg(long, requires = "folder")]
        here: bool,
        /// With --folder: also Only me videos and hidden ones, as for a backup. Everybody who uses the folder sees them
        #[arg(long, requires = "folder")]
        include_hidden: bool,
    },
    /// Show what a URL contains, without archiving it
    Inspect {
        /// URL of a video, playlist or channel
        url: String,
        /// Do not contact the site: show only what the URL itself contains
        #[arg(long)]
        offline: bool,
    },
    /// List videos page by page, with filters and a choice of order
    List {
        /// Print all videos instead of one page, newest first
        #[arg(long, conflicts_with = "Filters")]
        all: bool,
        #[command(flatten)]
        filters: videos::Filters,
    },
    /// Search videos by keywords. `-- -word` excludes a word; tag:, by: and site: narrow the search
    Search {
        /// Keywords
        #[arg(required = true)]
        words: Vec<String>,
        #[command(flatten)]
        filters: videos::Filters,
    },
    /// Delete videos from this node
    ///
    /// The command asks once, and marks the videos of which no other connected member has a copy. Other nodes keep their copies.
    Delete(delete::Delete),
    /// List and remove accounts, change their roles, or create an invitation
    #[command(name = "accounts")]
    Users {
        #[command(subcommand)]
        command: Option<users::UserCommand>,
    },
    /// Show the latest log lines of the running node
    Logs(logs::Logs),
    /// Show the current work, the tools and failed downloads
    Status,
    /// Show this node's ID and addresses
    Id,
    /// Print a new one-time login link for the web interface
    Login,
    /// List known nodes, or add one
    Nodes {
        /// Connect to this node and follow its public groups, now and after every restart
        #[arg(long, value_name = "ADDRESS")]
        add: Option<String>,
    },
    /// Create, join and manage groups of nodes that archive together
    Group {
        #[command(subcommand)]
        command: groups::GroupCommand,
    },
    /// Create a ticket with which another node joins your group (for a person, use `horahora accounts invite`)
    Invite {
        /// Group name or ID [default: the only group]
        #[arg(value_name = "GROUP", conflicts_with = "group")]
        name: Option<String>,
        #[command(flatten)]
        options: groups::Invite,
    },
    /// Join a group with a ticket. The node asks the router to open its port for other nodes
    Join(groups::Join),
    /// Create, list and revoke share links, which open a video without an account
    Share(share::ShareArgs),
    /// List missing videos: they are gone from their site, and no copy was found yet
    #[command(name = "missing")]
    Wanted {
        /// Take this video off the list
        #[arg(long, value_name = "VIDEO")]
        remove: Option<String>,
    },
    /// List the nodes with a copy of a video, and explain why this node stores one or not
    Why {
        /// Link or ID of the video, for example sm9
        video: String,
        /// Ask other nodes for copies instead, also for a video that this node does not list
        #[arg(long)]
        ask: bool,
    },
    /// Keep a full copy of a video on this node
    Keep {
        /// Link or ID of the video, for example sm9
        video: String,
        /// Stop keeping the copy
        #[arg(long)]
        let_go: bool,
        /// Wait until the copy is complete
        #[arg(long, conflicts_with = "let_go")]
        wait: bool,
        /// Get a missing video from the Wayback Machine or archive.org, which learn its ID
        #[arg(long, conflicts_with = "let_go")]
        web_archives: bool,
    },
    /// Check which videos of a list are gone from their sites, and recover them
    #[command(name = "check-list")]
    Lost(list_check::CheckArgs),
    /// Re-encode archived videos
    Media {
        #[command(subcommand)]
        command: media::MediaCommand,
    },
    /// Show whether every video has enough copies, and what helps those that do not
    Safety(safety::Safety),
    /// Show or change the encrypted copies that friends store for this node, and this node for them
    Encrypted {
        #[command(subcommand)]
        command: Option<encrypted_copies::EncryptedCommand>,
    },
    /// Show the videos that strangers can see, unshare them, or change who sees one video
    #[command(name = "audience")]
    Sharing(sharing::Sharing),
    /// Show the versions of a video whose file has changed, confirm the new one, or unshare older ones
    Versions(versions::Versions),
    /// Accept that the disk with the videos is lost, so that the node starts with an empty one (stop the node first)
    ///
    /// The node then copies its videos back from other members, or downloads them again.
    NewDisk,
    /// Check the node for problems and suggest fixes
    Doctor(doctor::Doctor),
    /// Pause downloads and encoding (videos stay available)
    Pause {
        /// Number of hours [default: until `horahora resume`]
        hours: Option<f64>,
    },
    /// Resume downloads and encoding, even during quiet hours
    Resume,
    /// Back up the key, settings and database to a file (videos not included)
    Backup {
        /// New file (must not exist yet). Without a file, members of the node's groups store a small encrypted backup, as they
        /// do daily
        file: Option<PathBuf>,
    },
    /// Print the 24-word recovery phrase (write it down on paper)
    RecoveryPhrase,
    /// Restore a node from a backup into an empty data folder
    ///
    /// It uses all that has survived: the folder `blobs`, a backup file, and the data at friends. Without a backup file, it reads
    /// the recovery phrase from standard input, unless the data folder has the key file.
    Restore {
        /// Backup file, surviving `blobs` folder, or copy of a friend's folder of your encrypted copies. A `blobs` folder in
        /// the data folder is found automatically
        file: Option<PathBuf>,
        /// Address of a group member, as `horahora id` prints it. Members on the local network are found automatically
        #[arg(long, value_name = "MULTIADDR")]
        from: Vec<horahora_net::Multiaddr>,
    },
    /// Rebuild a lost or damaged database from the stored files (stop the node first)
    ///
    /// The old database is kept. Accounts and other decisions come from it, and from their log beside the videos.
    Rebuild,
    /// List the imported folders, scan them, and answer their questions
    Folders(imported_folders::Folders),
    /// Show how the videos are stored, or change it
    Storage {
        /// Change to make
        action: Option<storage::Action>,
    },
    /// List what clean-up rules would delete, and turn them on or off
    ///
    /// Always kept: videos with “Keep a copy here”, favourites, videos in lists or Watch later, unfinished ones, and copies
    /// for groups.
    Cleanup(cleanup::Cleanup),
    /// Show, change or check the settings
    Config {
        #[command(subcommand)]
        command: config_file::ConfigCommand,
    },
    /// Print a shell completion script, for example for /etc/bash_completion.d/horahora
    Completions {
        /// Shell
        shell: clap_complete::Shell,
    },
    /// Write manual pages to a folder
    Man {
        /// Output folder
        dir: PathBuf,
    },
    /// Install yt-dlp, ffmpeg and ffprobe without running a node, and print their versions
    Tools {
        /// Installation folder [default: the same as for `horahora run`]
        #[arg(long, value_name = "DIR")]
        tools_dir: Option<PathBuf>,
        /// Install a newer yt-dlp if there is one and it passes its test
        #[arg(long)]
        update: bool,
    },
}

/// The command with which the node starts ffmpeg and ffprobe. It has its own parser, because building the one for all commands
/// would take longer than the rest of such a start.
#[derive(Debug, Parser)]
enum Internal {
    /// Drop privileges, then run another program
    Confine(ConfineArgs),
}

/// Runs the command line. Every failure prints one message and returns a non-zero exit code.
pub fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|word| word == "confine") {
        let Internal::Confine(args) = Internal::parse();
        // This must run before any other thread starts: privileges are dropped for one thread only.
        return match confine::exec(&args) {
            Ok(never) => match never {},
            Err(error) => failure::report(&error),
        };
    }
    crate::allocator::configure();
    let cli = parse();
    let dir = cli.global.data_dir();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_keep_alive(crate::allocator::IDLE_THREAD_LIFE)
        .enable_all()
        .build();
    let done = runtime.map_err(Into::into).and_then(|runtime| runtime.block_on(dispatch(cli)));
    // Nothing to do if the data folder does not exist.
    let handed = if dir.exists() { ownership::hand_over(&dir) } else { Ok(()) };
    match done.and_then(|code| handed.map(|()| code).map_err(Into::into)) {
        Ok(code) => code,
        Err(error) => failure::report(&error),
    }
}

/// Parses the arguments. Exits after printing the help or a usage error.
fn parse() -> Cli {
    let matches = help::with_overview(Cli::command()).get_matches();
    Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
}

async fn dispatch(cli: Cli) -> Result<ExitCode> {
    RunOptions::refuse_removed_variables()?;
    let global = &cli.global;
    match cli.command {
        None => run::run(global, cli.run).await,
        Some(Command::Run(options)) => run::run(global, options.or(cli.run)).await,
        Some(Command::Archive(args)) => archive::archive(global, &args, cli.run).await,
        Some(Command::Import(args)) => import::import(global, &args).await,
        Some(Command::Export { file: dir, folder: true, query, here, include_hidden, .. }) => {
            let selection = folder::Selection { query: query.as_deref(), here, include_hidden };
            folder::export(global, &dir, selection, cli.run).await
        }
        Some(Command::Export { file, query, group, .. }) => {
            car::export(global, &file, query.as_deref(), group.as_deref()).await
        }
        Some(Command::Approve(args)) => approve::approve(global, args).await,
        Some(Command::Block(args)) => block::block(global, args).await,
        Some(Command::Follow(args)) => follow::follow(global, args).await,
        Some(Command::Unfollow { subscription }) => follow::unfollow(global, &subscription).await,
        Some(Command::Requests { command }) => requests::requests(global, command).await,
        Some(Command::Inspect { url, offline }) => show::inspect(global, &url, offline).await,
        Some(Command::Search { words, filters }) => videos::search(global, &words, &filters).await,
        Some(Command::List { all: false, filters }) => videos::search(global, &[], &filters).await,
        Some(Command::List { all: true, .. }) => videos::all(global).await,
        Some(Command::Delete(args)) if args.blocked => delete::blocked::free(global, &args).await,
        Some(Command::Delete(args)) => delete::delete(global, &args).await,
        Some(Command::Users { command }) => users::users(global, command).await,
        Some(Command::Logs(args)) => logs::logs(global, &args).await,
        Some(Command::Media { command }) => media::media(global, command).await,
        Some(Command::Status) => show::status(global).await,
        Some(Command::Id) => show::id(global).await,
        Some(Command::Login) => show::login(global).await,
        Some(Command::Pause { hours }) => maintenance::pause(global, hours).await,
        Some(Command::Resume) => maintenance::resume(global).await,
        Some(Command::Safety(args)) => safety::safety(global, &args).await,
        Some(Command::Sharing(args)) => sharing::sharing(global, &args).await,
        Some(Command::Versions(args)) => versions::versions(global, &args).await,
        Some(Command::NewDisk) => safety::new_disk(global).await,
        Some(Command::Doctor(args)) => doctor::doctor(global, args, cli.run).await,
        Some(Command::Backup { file: Some(file) }) => maintenance::backup(global, &file).await,
        Some(Command::Backup { file: None }) => maintenance::store_with_members(global).await,
        Some(Command::RecoveryPhrase) => maintenance::words(global).await,
        Some(Command::Restore { file, from }) => maintenance::restore(global, file, from, cli.run).await,
        Some(Command::Rebuild) => maintenance::rebuild(global, cli.run).await,
        Some(Command::Encrypted { command }) => encrypted_copies::encrypted(global, command).await,
        Some(Command::Folders(args)) => imported_folders::folders(global, &args).await,
        Some(Command::Storage { action }) => storage::storage(global, action).await,
        Some(Command::Cleanup(args)) => cleanup::cleanup(global, &args).await,
        Some(Command::Nodes { add }) => others::nodes(global, add).await,
        Some(Command::Keep { video, wait, web_archives: true, .. }) => {
            web_archives::keep(global, &video, wait).await
        }
        Some(Command::Keep { video, let_go, wait, .. }) => others::keep(global, &video, let_go, wait).await,
        Some(Command::Lost(args)) => list_check::check(global, args, cli.run).await,
        Some(Command::Group { command }) => groups::group(global, command).await,
        Some(Command::Invite { name, options }) => groups::invite(global, name, options).await,
        Some(Command::Join(args)) => groups::group(global, groups::GroupCommand::Join(args)).await,
        Some(Command::Why { video, ask: false }) => others::why(global, &video).await,
        Some(Command::Share(args)) => share::share(global, args).await,
        Some(Command::Wanted { remove }) => wanted::wanted(global, remove.as_deref()).await,
        Some(Command::Why { video, ask: true }) => groups::who(global, &video).await,
        Some(Command::Config { command }) => config_file::config(global, cli.run, &command).await,
        Some(Command::Completions { shell }) => Ok(config_file::completions(Cli::command(), shell)),
        Some(Command::Man { dir }) => config_file::man(Cli::command(), &dir),
        Some(Command::Tools { tools_dir, update }) => {
            tools::tools(global, tools_dir.or(cli.run.tools_dir), update).await
        }
    }
}

/// Formats a count with its noun, such as "1 entry" or "2 entries".
fn counted(count: impl std::fmt::Display, one: &str, many: &str) -> String {
    let count = count.to_string();
    let noun = if count == "1" { one } else { many };
    format!("{count} {noun}")
}

/// Formats a count as "1 video" or "2 videos".
fn number_of_videos(count: impl std::fmt::Display) -> String {
    counted(count, "video", "videos")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::own_or;

    #[test]
    fn commands_use_the_service_if_the_user_has_no_node() {
        let dir = tempfile::tempdir().unwrap();
        let (own, service) = (dir.path().join("own"), dir.path().join("service"));
        fs::create_dir(&own).unwrap();
        assert_eq!(own_or(own.clone(), &service), own, "there is no service");
        std::os::unix::fs::symlink("private/nobody-may-look", &service).unwrap();
        assert_eq!(own_or(own.clone(), &service), service);
        fs::write(own.join("identity.key"), "").unwrap();
        assert_eq!(own_or(own.clone(), &service), own, "the user has a node");
    }
}
