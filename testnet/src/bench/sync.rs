//! Measures a node that joins a large group, until it finds all videos and is idle. The limit is the minimum work: hash all
//! entries, check one signature per batch, and write them to disk.

use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result};
use clap::Args;
use horahora_protocol::{Cid, Codec, Signed, codec, entry::Entry, limits};
use horahora_storage::{db::Store, tables::ENTRIES};
use horahora_system::clock;
use serde::Serialize;

use super::{MIB, page::until_quiet};
use crate::{
    cluster::{Node, fixture},
    process,
};

mod group;

/// Maximum time until all videos are found.
const DEADLINE: Duration = Duration::from_secs(3_600);
/// Each search makes the node write its index at once, so frequent ones would add to the result.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

/// Options of the benchmark.
#[derive(Debug, Clone, Args)]
pub(super) struct SyncOptions {
    /// Number of videos in the group
    #[arg(long, default_value_t = 200_000)]
    videos: usize,
    /// The program `horahora` of the newcomer, to compare builds [default: the one next to this program]
    #[arg(long)]
    program: Option<PathBuf>,
}

/// Results of the benchmark.
#[derive(Debug, Clone, Serialize)]
pub(super) struct SyncFigures {
    videos: usize,
    entries: usize,
    /// Time from the join until the search has all videos.
    seconds: f64,
    /// The newcomer's processor time from the join until it is idle.
    cpu_ms_per_video: f64,
    limit_ms_per_video: f64,
    /// `cpu_ms_per_video` divided by `limit_ms_per_video`.
    cpu_ratio: f64,
    peak_mib: f64,
}

impl std::fmt::Display for SyncFigures {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { videos, entries, seconds, cpu_ms_per_video, limit_ms_per_video, cpu_ratio, peak_mib } =
            self;
        writeln!(f, "{videos} videos in {entries} entries, all found after {seconds:.0} s")?;
        writeln!(f, "limit    {limit_ms_per_video:.3} ms per video")?;
        writeln!(
            f,
            "newcomer {cpu_ms_per_video:.3} CPU ms per video, {cpu_ratio:.0} x; peak {peak_mib:.0} MiB"
        )
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When a node does not start, or the join takes too long.
pub(super) async fn sync(SyncOptions { videos, program }: &SyncOptions) -> Result<SyncFigures> {
    let dir = tempfile::TempDir::with_prefix("horahora-bench-")?;
    let (founder_data, newcomer_data) = (dir.path().join("founder"), dir.path().join("newcomer"));
    let store = group::write(&founder_data, *videos).await?;
    let (entries, limit_ms) = limit(&store, &dir.path().join("limit"))?;
    drop(store);
    if let Some(program) = program {
        fs::create_dir_all(&newcomer_data)?;
        fs::copy(program, newcomer_data.join("horahora")).context("could not copy the program")?;
    }
    // The newcomer may try to download a listed video whose capture has not arrived yet.
    let fixture = fixture().await?;
    let proxy = fixture.proxy();
    let options = ["--proxy", proxy.as_str(), "--encoders", "0"];
    let founder = Node::start_in(&founder_data, &options).await?;
    let newcomer = Node::start_in(&newcomer_data, &options).await?;
    founder.address().await?;
    tokio::try_join!(until_quiet(&founder), until_quiet(&newcomer))?;
    let ticket = founder.cli_json(&["invite", "--group", group::NAME]).await?;

    let used = || process::cpu(newcomer.pid().context("it runs")?).map(|(itself, _)| itself);
    let (begun, before) = (clock::steady(), used()?);
    newcomer.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().context("a ticket")?]).await?;
    let finds_all = async || {
        tokio::time::sleep(SEARCH_INTERVAL).await;
        Ok(newcomer.get_as_admin("/api/v1/search").await?["total"] == *videos)
    };
    newcomer.until_within(DEADLINE, "all videos are found", finds_all).await?;
    let seconds = clock::steady().ms_since(begun) as f64 / 1000.0;
    until_quiet(&newcomer).await?;
    let cpu_ms = (used()? - before) * 1000.0;
    Ok(SyncFigures {
        videos: *videos,
        entries,
        seconds,
        cpu_ms_per_video: cpu_ms / *videos as f64,
        limit_ms_per_video: limit_ms / *videos as f64,
        cpu_ratio: cpu_ms / limit_ms,
        peak_mib: process::memory(newcomer.pid(), "VmHWM:")? as f64 / MIB,
    })
}

/// The number of entries, and the milliseconds of the minimum work for them, without waiting for the disk.
fn limit(store: &Store, file: &Path) -> Result<(usize, f64)> {
    let (mut out, mut entries, mut ms) = (fs::File::create(file)?, 0, 0);
    for batch in store.pages(&ENTRIES, b"", limits::BATCH_ENTRIES) {
        let (batch, begun, mut bytes) = (batch?, clock::steady(), Vec::new());
        for (_, blocks) in &batch {
            for block in [Some(&blocks.entry), blocks.body.as_ref()].into_iter().flatten() {
                std::hint::black_box(Cid::of(Codec::DagCbor, block));
                bytes.extend_from_slice(block);
            }
        }
        let (_, last) = batch.last().context("a batch has entries")?;
        let signed: Signed<Entry> = codec::decode(&last.entry, limits::ENTRY_BYTES)?;
        signed.verify()?;
        out.write_all(&bytes)?;
        ms += clock::steady().ms_since(begun);
        entries += batch.len();
    }
    fs::remove_file(file)?;
    Ok((entries, ms.max(1) as f64))
}
