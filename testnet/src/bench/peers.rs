//! Copies the same videos to a second node with Horahora, Kubo (IPFS) and Syncthing, and compares their processor time.

use std::{fmt, path::PathBuf};

use anyhow::{Result, ensure};
use clap::ValueEnum;
use serde::Serialize;

use super::all::computer::is_on_path;

mod folder;
mod horahora;
mod kubo;
mod meter;
mod others;
mod streams;
mod syncthing;

use folder::{CLIP_SECONDS, Folder, Kind};

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub(super) struct PeersOptions {
    /// Folders to copy
    #[arg(long, value_enum, value_delimiter = ',', default_value = "films,clips,downloads")]
    folders: Vec<Kind>,
    /// Programs to measure [default: horahora, and the others that are on the path]
    #[arg(long, value_enum, value_delimiter = ',')]
    programs: Vec<Program>,
    /// Number of films, in 1080p
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..))]
    films: u64,
    /// Duration of a film. The default gives 150 MB
    #[arg(long, default_value_t = 360, value_parser = clap::value_parser!(u64).range(5..=3_600))]
    film_seconds: u64,
    /// Number of clips, of 20 s and 3 MB each
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    clips: u64,
    /// Number of such clips that are downloaded as separate video and audio
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..))]
    downloads: u64,
    /// Run this build of the node instead of the one beside this program
    #[arg(long, value_name = "FILE")]
    horahora: Option<PathBuf>,
    /// Let Horahora's nodes listen only on TCP. By default they also listen on QUIC
    #[arg(long)]
    tcp: bool,
    /// Time without work after which the nodes count as idle
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    quiet_seconds: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Program {
    Horahora,
    Ipfs,
    Syncthing,
}

/// The cost of one verified copy of a folder.
#[derive(Debug, Serialize)]
struct CopyCost {
    version: String,
    /// Processor seconds of both nodes and their children, from the join until both are idle.
    cpu_s: f64,
    sender_s: f64,
    receiver_s: f64,
    /// As the program counts them, relative to the files.
    received_ratio: f64,
    /// Growth of all the receiver's data, relative to the files.
    disk_ratio: f64,
}

impl CopyCost {
    fn new(
        version: &str,
        [sender_s, receiver_s]: [f64; 2],
        received: f64,
        stored: f64,
        folder: &Folder,
    ) -> Self {
        Self {
            version: version.to_owned(),
            cpu_s: sender_s + receiver_s,
            sender_s,
            receiver_s,
            received_ratio: received / folder.bytes,
            disk_ratio: stored / folder.bytes,
        }
    }
}

/// A program that was not measured has no figures.
#[derive(Debug, Serialize)]
struct FolderFigures {
    name: &'static str,
    videos: usize,
    bytes: f64,
    /// Horahora's processor time for the import or the download until the node is idle, without yt-dlp.
    adding_s_per_video: Option<f64>,
    horahora: Option<CopyCost>,
    ipfs: Option<CopyCost>,
    syncthing: Option<CopyCost>,
    /// Horahora's processor time, relative to that of the better one of both peers.
    of_better_peer: Option<f64>,
    of_syncthing: Option<f64>,
}

/// All results.
#[derive(Debug, Serialize)]
pub(super) struct PeersFigures {
    folders: Vec<FolderFigures>,
}

impl fmt::Display for PeersFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.folders.iter().try_for_each(|folder| write!(f, "{folder}"))
    }
}

impl fmt::Display for FolderFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} {}, {:.0} MB", self.videos, self.name, self.bytes / 1e6)?;
        for cost in [&self.horahora, &self.ipfs, &self.syncthing].into_iter().flatten() {
            let CopyCost { version, cpu_s, sender_s, receiver_s, received_ratio, disk_ratio } = cost;
            writeln!(
                f,
                "  {version}: {cpu_s:.2} CPU s (sender {sender_s:.2}, receiver {receiver_s:.2}), received {received_ratio:.3} x, disk {disk_ratio:.3} x"
            )?;
        }
        let figures = [
            (self.of_better_peer, "x the better peer"),
            (self.of_syncthing, "x Syncthing"),
            (self.adding_s_per_video, "CPU s to import or archive one video, without yt-dlp"),
        ];
        for (figure, meaning) in figures {
            if let Some(figure) = figure {
                writeln!(f, "  Horahora: {figure:.3} {meaning}")?;
            }
        }
        Ok(())
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When a named program is missing, or a copy fails or differs.
pub(super) async fn peers(options: &PeersOptions) -> Result<PeersFigures> {
    let is_wanted = |program: Program, name: &str| -> Result<bool> {
        let is_installed = program == Program::Horahora || is_on_path(name);
        let is_named = options.programs.contains(&program);
        ensure!(is_installed || !is_named, "it needs {name} on the path");
        Ok(is_named || (is_installed && options.programs.is_empty()))
    };
    let with_horahora = is_wanted(Program::Horahora, "horahora")?;
    let with_ipfs = is_wanted(Program::Ipfs, "ipfs")?;
    let with_syncthing = is_wanted(Program::Syncthing, "syncthing")?;
    let mut folders = Vec::new();
    for &kind in &options.folders {
        let (videos, seconds) = match kind {
            Kind::Films => (options.films, options.film_seconds),
            Kind::Clips => (options.clips, CLIP_SECONDS),
            Kind::Downloads => (options.downloads, CLIP_SECONDS),
        };
        let folder = Folder::make(kind, videos, seconds).await?;
        let (mut ours, mut ipfs, mut syncthing) = (None, None, None);
        if with_horahora {
            ours = Some(horahora::copy(&folder, options).await?);
        }
        if with_ipfs {
            ipfs = Some(kubo::copy(&folder, options.quiet_seconds).await?);
        }
        if with_syncthing {
            syncthing = Some(syncthing::copy(&folder, options.quiet_seconds).await?);
        }
        let (adding_s, horahora) = ours.unzip();
        let [ours_s, ipfs_s, syncthing_s] =
            [&horahora, &ipfs, &syncthing].map(|cost| cost.as_ref().map(|cost| cost.cpu_s));
        let better_s = ipfs_s.zip(syncthing_s).map(|(one, other)| one.min(other));
        let relative_to = |peer_s: Option<f64>| Some(ours_s? / peer_s?);
        let figures = FolderFigures {
            name: kind.name(),
            videos: folder.videos.len(),
            bytes: folder.bytes,
            adding_s_per_video: adding_s.map(|all_s| all_s / videos as f64),
            horahora,
            ipfs,
            syncthing,
            of_better_peer: relative_to(better_s),
            of_syncthing: relative_to(syncthing_s),
        };
        eprint!("{figures}");
        folders.push(figures);
    }
    Ok(PeersFigures { folders })
}
