//! The cost of a video with default settings, relative to its source: disk, files, processor time, reads, writes and bytes to a mirror.

use std::{fmt, fs, path::Path};

use anyhow::{Context, Result, ensure};
use horahora_system::clock;
use serde::Serialize;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use super::{
    MIB,
    serve::{REQUESTS, rate_beside_nginx},
};
use crate::{
    cluster::{Node, fixture},
    fixture::Fixture,
    process,
    stored::{disk_usage, files_in, until_idle},
};

mod encrypted;
mod home;
mod meter;
pub(super) mod sources;

use encrypted::Comparison;
use home::Home;
use meter::{Meter, Work};
use sources::{MINUTES, SOURCES};

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub(super) struct CostOptions {
    /// Only these sources: h264, vp9, av1, hevc, vp9-4k or none
    #[arg(long)]
    only: Vec<String>,
    /// Duration of these sources
    #[arg(long, default_value_t = MINUTES, value_parser = clap::value_parser!(u64).range(1..=600))]
    minutes: u64,
    /// Numbers of small videos with which the reference home runs; 0 leaves it out
    #[arg(long, value_delimiter = ',', default_value = "1000,10000")]
    home_videos: Vec<usize>,
    /// Lengths of the films whose encrypted copy is compared with a plain one, in multiples of 12 minutes; 0 leaves it out
    #[arg(long, value_delimiter = ',', default_value = "2,10")]
    encrypted_films: Vec<u64>,
    /// Size of the file whose import shows the peak memory; 0 leaves it out
    #[arg(long, default_value_t = 10)]
    large_gb: u64,
    /// Time for which an idle group is traced; 0 leaves it out. Needs strace
    #[arg(long, default_value_t = 3_600)]
    idle_s: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
enum Way {
    Download,
    Import,
    InPlace,
}

#[derive(Debug, Serialize)]
struct Cost {
    source: &'static str,
    way: Way,
    mbit_s: f64,
    disk_ratio: f64,
    files: u64,
    /// Includes loudness and seek previews.
    cpu_s_per_minute: f64,
    /// Relative to `ffmpeg -c copy`.
    cpu_ratio: f64,
    until_stored: Ratios,
    sent_ratio: f64,
    mirror_disk_ratio: f64,
    mirror: Ratios,
}

/// Processor time relative to `ffmpeg -c copy`, and bytes relative to the source.
#[derive(Debug, Serialize)]
struct Ratios {
    cpu: f64,
    read: f64,
    read_from_disk: f64,
    written: f64,
    syncs: f64,
}

impl Ratios {
    fn of(work: Work, copy_s: f64, bytes: f64) -> Self {
        Self {
            cpu: work.cpu_s / copy_s,
            read: work.read / bytes,
            read_from_disk: work.read_from_disk / bytes,
            written: work.written / bytes,
            syncs: work.syncs,
        }
    }
}

impl fmt::Display for Ratios {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cpu, read, read_from_disk, written, syncs } = self;
        write!(
            f,
            "CPU {cpu:.1} x copy, read {read:.2} x ({read_from_disk:.2} x from disk), written {written:.3} x, {syncs} syncs"
        )
    }
}

#[derive(Debug, Serialize)]
struct Playback {
    source: &'static str,
    /// Seconds until a player has the first segment in H.264 with 720 lines, and the one after a seek.
    start_s: f64,
    seek_s: f64,
    /// Stored segments per second, relative to nginx.
    rate_ratio: f64,
}

/// All results.
#[derive(Debug, Default, Serialize)]
pub(super) struct CostFigures {
    costs: Vec<Cost>,
    playback: Vec<Playback>,
    homes: Vec<Home>,
    encrypted: Vec<Comparison>,
    peak_mib_above_idle: Option<f64>,
    /// The syncs, writes and folder reads of two idle members.
    idle_calls: Option<Vec<String>>,
}

impl fmt::Display for CostFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Cost {
            source,
            way,
            mbit_s,
            disk_ratio,
            files,
            cpu_s_per_minute,
            cpu_ratio,
            until_stored,
            sent_ratio,
            mirror_disk_ratio,
            mirror,
        } in &self.costs
        {
            writeln!(
                f,
                "{source} {way:?}, {mbit_s:.1} Mbit/s: disk {disk_ratio:.3} x, {files} files, {cpu_s_per_minute:.2} CPU s a minute \
                ({cpu_ratio:.1} x copy)\n  until it can be copied: {until_stored}\n  mirror: sent {sent_ratio:.3} x, disk {mirror_disk_ratio:.3} x, {mirror}"
            )?;
        }
        for Playback { source, start_s, seek_s, rate_ratio } in &self.playback {
            writeln!(
                f,
                "{source}: segments {rate_ratio:.2} x nginx; on demand: start {start_s:.1} s, seek {seek_s:.1} s"
            )?;
        }
        self.homes.iter().try_for_each(|home| home.fmt(f))?;
        if let [first, .., last] = self.homes.as_slice() {
            let ratio = last.cpu_s_per_video() / first.cpu_s_per_video();
            writeln!(f, "processor time per video in the last home: {ratio:.2} x the first")?;
        }
        self.encrypted.iter().try_for_each(|comparison| comparison.fmt(f))?;
        self.peak_mib_above_idle
            .iter()
            .try_for_each(|mib| writeln!(f, "large file: {mib:.0} MiB above idle"))?;
        self.idle_calls.iter().try_for_each(|calls| {
            writeln!(f, "idle: {} calls to the disk\n{}", calls.len(), calls.join("\n"))
        })
    }
}

/// Runs the benchmark. Needs nginx, and perf with root.
///
/// # Errors
/// When a node or a tool fails.
pub(super) async fn cost(options: &CostOptions) -> Result<CostFigures> {
    let (fixture, mut figures) = (fixture().await?, CostFigures::default());
    for source in SOURCES
        .iter()
        .filter(|source| options.only.is_empty() || options.only.iter().any(|name| name == source.name))
    {
        let ((description, files), dir) =
            (source.make(options.minutes).await?, TempDir::with_prefix("horahora-bench-")?);
        let before = process::cpu("self")?.1;
        let bytes = source.merge(&files, 1, dir.path()).await? as f64;
        let copy_s = process::cpu("self")?.1 - before;
        for way in [Way::Download, Way::Import, Way::InPlace] {
            eprintln!("{} {way:?}", source.name);
            let node = founder(&fixture).await?;
            let empty = disk_usage(&node);
            drop_from_cache(dir.path()).await?;
            let cpu_before = cpu_s(&node)?;
            let meter = Meter::start(&node).await?;
            match way {
                Way::Download => {
                    drop(node.request(&format!("{}/files/{description}", fixture.site())).await?)
                }
                _ => {
                    let import = json!({ "dir": dir.path(), "in_place": way == Way::InPlace, "group": node.group("Friends").await?["id"] });
                    node.post("/api/v1/imports", &import).await?.error_for_status()?;
                }
            }
            until_whole(&node).await?;
            let until_stored = Ratios::of(meter.stop().await?, copy_s, bytes);
            until_idle(&node).await?;
            let full = disk_usage(&node);
            let cpu = cpu_s(&node)? - cpu_before;
            let friend = Node::at(&fixture).await?;
            let meter = Meter::start(&friend).await?;
            mirror(&friend, &node).await?;
            let mirror = Ratios::of(meter.stop().await?, copy_s, bytes);
            figures.costs.push(Cost {
                source: source.name,
                way,
                mbit_s: bytes * 8e-6 / (options.minutes * 60) as f64,
                disk_ratio: (full.bytes - empty.bytes) as f64 / bytes,
                files: full.files - empty.files,
                cpu_s_per_minute: cpu / options.minutes as f64,
                cpu_ratio: cpu / copy_s,
                until_stored,
                sent_ratio: received_bytes(&friend).await? / bytes,
                mirror_disk_ratio: (disk_usage(&friend).bytes - empty.bytes) as f64 / bytes,
                mirror,
            });
            if way == Way::Download {
                figures.playback.push(playback(&node, source.name, options.minutes).await?);
            }
        }
    }
    for &videos in options.home_videos.iter().filter(|videos| **videos > 0) {
        let home = Home::measure(&fixture, videos).await?;
        eprint!("{home}");
        figures.homes.push(home);
    }
    for &repeats in options.encrypted_films.iter().filter(|repeats| **repeats > 0) {
        figures.encrypted.push(Comparison::measure(&fixture, repeats).await?);
    }
    if options.large_gb > 0 {
        figures.peak_mib_above_idle = Some(peak_memory(&fixture, options.large_gb).await?);
    }
    if options.idle_s > 0 {
        figures.idle_calls = Some(idle_calls(&fixture, options.idle_s).await?);
    }
    Ok(figures)
}

async fn founder(fixture: &Fixture) -> Result<Node> {
    let node = Node::at(fixture).await?;
    node.cli_json(&["group", "create", "Friends", "--public"]).await?;
    Ok(node)
}

async fn import(node: &Node, dir: &Path, way: Way) -> Result<()> {
    let mut args = vec!["import", dir.to_str().context("a path in UTF-8")?, "--group", "Friends"];
    args.extend((way == Way::InPlace).then_some("--in-place"));
    node.cli_json(&args).await.map(drop)
}

pub(super) async fn join(friend: &Node, founder: &Node) -> Result<()> {
    let ticket = founder.cli_json(&["invite"]).await?;
    friend.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().context("a ticket")?]).await.map(drop)
}

async fn mirror(friend: &Node, founder: &Node) -> Result<()> {
    join(friend, founder).await?;
    until_whole(friend).await?;
    until_idle(friend).await
}

async fn until_whole(node: &Node) -> Result<()> {
    node.until("the video is stored", async || Ok(only_video(node).await?["held"] == "whole")).await
}

pub(super) async fn received_bytes(node: &Node) -> Result<f64> {
    node.get_as_admin("/api/v1/nodes").await?["items"][0]["bytes_in"].as_f64().context("received bytes")
}

/// A collection is larger than the memory, so its files come from the disk.
async fn drop_from_cache(dir: &Path) -> Result<()> {
    for path in files_in(dir) {
        let file = fs::File::open(path)?;
        file.sync_all()?;
        let done =
            Command::new("dd").args(["iflag=nocache", "count=0", "status=none"]).stdin(file).status().await?;
        ensure!(done.success(), "dd could not drop a file from the page cache");
    }
    Ok(())
}

async fn only_video(node: &Node) -> Result<Value> {
    let id =
        node.get_as_admin("/api/v1/videos").await?["items"][0]["id"].as_str().context("a video")?.to_owned();
    node.get_as_admin(&format!("/api/v1/videos/{}", id.replace(':', "%3A"))).await
}

/// Includes ffmpeg. yt-dlp keeps running, so it is not counted.
fn cpu_s(node: &Node) -> Result<f64> {
    process::cpu(node.pid().context("it runs")?).map(|(own, tools)| own + tools)
}

async fn playback(node: &Node, source: &'static str, minutes: u64) -> Result<Playback> {
    let video = only_video(node).await?;
    node.cli_json(&["audience", video["id"].as_str().context("an ID")?, "--public"]).await?;
    let (folder, mut paths) =
        (format!("/media/{}", video["manifest"].as_str().context("a manifest")?), Vec::new());
    let time = async |files: &[&str]| {
        let begun = clock::steady();
        for file in files {
            node.bytes(&format!("{folder}/ondemand720v2/{file}")).await?;
        }
        anyhow::Ok(clock::steady().ms_since(begun) as f64 / 1000.0)
    };
    for rendition in video["renditions"].as_array().context("renditions")? {
        let (id, count) =
            rendition["id"].as_str().zip(rendition["segments"].as_u64()).context("a rendition")?;
        paths.extend((1..=count).map(|number| format!("{folder}/{id}/{number}.m4s")));
    }
    Ok(Playback {
        source,
        start_s: time(&["init.mp4", "1.m4s"]).await?,
        seek_s: time(&[&format!("{}.m4s", 100 * minutes / MINUTES)]).await?,
        rate_ratio: rate_beside_nginx(node, &paths, REQUESTS * minutes as usize / MINUTES as usize).await?,
    })
}

async fn peak_memory(fixture: &Fixture, gigabytes: u64) -> Result<f64> {
    let ([.., source], dir) = (&SOURCES, TempDir::with_prefix("horahora-bench-")?);
    let (_, files) = source.make(MINUTES).await?;
    source
        .merge(&files[..1], (gigabytes * 1_000_000_000).div_ceil(files[0].metadata()?.len()), dir.path())
        .await?;
    let node = founder(fixture).await?;
    let idle = process::memory(node.pid(), "VmRSS:")?;
    import(&node, dir.path(), Way::Import).await?;
    Ok((process::memory(node.pid(), "VmHWM:")? - idle) as f64 / MIB)
}

async fn idle_calls(fixture: &Fixture, seconds: u64) -> Result<Vec<String>> {
    /// A new group first exchanges its backups, and a new node tests its tools.
    const SETTLE: std::time::Duration = std::time::Duration::from_secs(180);
    const CALLS: &str =
        "trace=fsync,fdatasync,syncfs,sync_file_range,write,pwrite64,getdents64,/^(rename|mkdir|unlink)";
    let (node, dir) = (founder(fixture).await?, TempDir::with_prefix("horahora-bench-")?);
    fs::write(dir.path().join("clip.mp4"), fixture.tiny_file("clip").await?)?;
    import(&node, dir.path(), Way::InPlace).await?;
    let friend = Node::at(fixture).await?;
    mirror(&friend, &node).await?;
    let traces = TempDir::with_prefix("horahora-bench-")?;
    let log = traces.path().join("trace");
    tokio::time::sleep(SETTLE).await;
    let pids = [&node, &friend].map(|node| format!("-p{}", node.pid().unwrap_or_default()));
    let traced = Command::new("timeout")
        .args([&seconds.to_string(), "strace", "-fyt", "-e", CALLS, "-o"])
        .arg(&log)
        .args(pids)
        .output()
        .await?;
    ensure!(
        traced.status.code() == Some(124),
        "strace ended early: {}",
        String::from_utf8_lossy(&traced.stderr)
    );
    let names_file =
        |line: &&str| ["</", "(\"/"].iter().any(|start| line.contains(start)) && !line.contains("</proc/");
    Ok(fs::read_to_string(log)?.lines().filter(names_file).map(str::to_owned).collect())
}
