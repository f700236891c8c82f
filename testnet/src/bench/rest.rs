//! Measures an idle node: start time, memory and processor time, with an empty and with a large archive, alone and in
//! groups. Also compares the speed of the scrub with hashing the same video.

use std::{fmt, path::Path, time::Duration};

use anyhow::{Context, Result};
use horahora_system::{clock, tasks::spawn_blocking};
use serde::Serialize;
use tempfile::TempDir;

use super::{MIB, media, page, prepared::Prepared};
use crate::{
    cluster::{
        Node, {self},
    },
    large_archive, process,
};

/// A node begins to check its data within this time after its start.
const SETTLES: Duration = Duration::from_secs(30);

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub(super) struct RestOptions {
    /// Number of videos in the large archive
    #[arg(long, default_value_t = 200_000)]
    videos: usize,
    /// Number of seconds for which the processor time is measured
    #[arg(long, default_value_t = 30)]
    seconds: u64,
    /// Duration of the video for the scrub, in seconds
    #[arg(long, default_value_t = 1_800)]
    film: u32,
}

/// Results of an idle node.
#[derive(Debug, Serialize)]
struct Resting {
    videos: usize,
    /// Time from the start of the program until the home page is available.
    start_ms: u64,
    /// Processor time from the start until the node is idle.
    start_cpu_s: f64,
    rss_mib: f64,
    /// The part of `rss_mib` that is mapped from the program and the search index. The system can drop it at any time.
    mapped_mib: f64,
    /// Processor use, in percent of one core.
    cpu_percent: f64,
}

/// All results.
#[derive(Debug, Serialize)]
pub(super) struct RestFigures {
    /// The empty node, the large one, the member and the mirror.
    resting: Vec<Resting>,
    scrub_mb_per_s: f64,
    hash_mb_per_s: f64,
}

impl fmt::Display for RestFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (resting, role) in self.resting.iter().zip(["alone", "alone", "as a member", "as a mirror"]) {
            let Resting { videos, start_ms, start_cpu_s, rss_mib, mapped_mib, cpu_percent } = resting;
            writeln!(
                f,
                "{videos} videos {role}: home page {start_ms} ms after the start, idle after {start_cpu_s:.1} CPU s; {rss_mib:.0} MiB ({mapped_mib:.0} of them mapped files) and {cpu_percent:.1} % of a core at rest"
            )?;
        }
        let (ours, bare) = (self.scrub_mb_per_s, self.hash_mb_per_s);
        writeln!(f, "scrub {ours:.0} MB/s, hashing alone {bare:.0} MB/s, {:.2} x", ours / bare)
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When a part cannot be completed.
pub(super) async fn rest(options: &RestOptions, prepared: &Prepared) -> Result<RestFigures> {
    let fixture = cluster::fixture().await?;
    let (mut large, _) = prepared.archive(options.videos).await?;
    let mut empty = Node::at_with(&fixture, &["--encoders", "0"]).await?;
    empty.stop().await?;
    let empty_ms = start(&mut empty).await?;
    let large_ms = start(&mut large).await?;
    // Each figure is of one process, and an idle node hardly disturbs the other.
    let resting = tokio::try_join!(
        rests(&empty, 0, empty_ms, options),
        rests(&large, options.videos, large_ms, options)
    )?;
    large.kill().await?;
    let (member, mirror) = in_groups(options).await?;
    let (scrub_mb_per_s, hash_mb_per_s) = scrub(&empty, options).await?;
    Ok(RestFigures { resting: vec![resting.0, resting.1, member, mirror], scrub_mb_per_s, hash_mb_per_s })
}

/// Measures a member of a group and a mirror of it, while they are connected to its founder.
async fn in_groups(options: &RestOptions) -> Result<(Resting, Resting)> {
    let fixture = cluster::fixture().await?;
    let start_node = async || Node::at_with(&fixture, &["--encoders", "0"]).await;
    let (founder, mut member, mut mirror) = (start_node().await?, start_node().await?, start_node().await?);
    let video = large_archive::sample(&founder).await?.id;
    founder.cli_json(&["group", "policy", "--copies", "1"]).await?;
    let ticket = founder.cli_json(&["invite"]).await?;
    let link = founder.cli_json(&["group", "link"]).await?;
    member.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().context("a ticket")?]).await?;
    mirror.cli_json(&["group", "create", "Mirror", "--public"]).await?;
    mirror
        .cli_json(&["group", "mirror", link["link"].as_str().context("a link")?, "--group", "Mirror"])
        .await?;
    let path = format!("/api/v1/videos/{}", video.in_path());
    let mut start_ms = Vec::new();
    for (node, reason) in [(&mut member, "placed"), (&mut mirror, "mirrored")] {
        let is_stored = async || {
            let reasons = node.get_as_admin(&path).await?["plan"]["reasons"].take();
            Ok(reasons.as_array().is_some_and(|all| all.contains(&reason.into())))
        };
        node.until("the video is copied", is_stored).await?;
        large_archive::multiply(node, &video, options.videos).await?;
        page::until_quiet(node).await?;
        node.stop().await?;
        start_ms.push(start(node).await?);
    }
    tokio::try_join!(
        rests(&member, options.videos, start_ms[0], options),
        rests(&mirror, options.videos, start_ms[1], options)
    )
}

/// Starts a stopped node. Returns the milliseconds until its home page is available.
async fn start(node: &mut Node) -> Result<u64> {
    let begun = clock::steady();
    node.restart().await?;
    node.bytes("/").await?;
    Ok(clock::steady().ms_since(begun))
}

async fn rests(node: &Node, videos: usize, start_ms: u64, options: &RestOptions) -> Result<Resting> {
    tokio::time::sleep(SETTLES).await;
    page::until_quiet(node).await?;
    let used = || process::cpu(node.pid().context("it runs")?).map(|(itself, _)| itself);
    let before = used()?;
    tokio::time::sleep(Duration::from_secs(options.seconds)).await;
    let cpu_percent = (used()? - before) / options.seconds as f64 * 100.0;
    Ok(Resting {
        videos,
        start_ms,
        start_cpu_s: before,
        rss_mib: process::memory(node.pid(), "VmRSS:")? as f64 / MIB,
        mapped_mib: process::memory(node.pid(), "RssFile:")? as f64 / MIB,
        cpu_percent,
    })
}

/// Speed of a complete scrub and of hashing the video alone, in MB per second.
async fn scrub(node: &Node, options: &RestOptions) -> Result<(f64, f64)> {
    let dir = TempDir::with_prefix("horahora-bench-")?;
    let video = media::film(&cluster::tools().await?, dir.path(), options.film).await?;
    media::import(node, &video).await?;
    media::published(node).await?;
    // The first scrub compresses the files and loads them into memory, so it is not measured.
    node.cli_json(&["doctor", "--repair"]).await?;
    let round = node.cli_json(&["doctor", "--repair"]).await?;
    let of = |name: &str| round[name].as_f64().context("a number");
    let scrubbed = of("bytes")? / 1e3 / (of("ended")? - of("begun")?).max(1.0);
    let hashed = spawn_blocking(move || hash(&video)).await??;
    Ok((scrubbed, hashed))
}

fn hash(path: &Path) -> Result<f64> {
    let begun = clock::steady();
    std::hint::black_box(media::hash(path)?);
    Ok(path.metadata()?.len() as f64 / 1e3 / clock::steady().ms_since(begun).max(1) as f64)
}
