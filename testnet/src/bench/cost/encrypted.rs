//! An encrypted copy of a film at a friend, beside a plain copy of the same film.

use std::{fmt, fs, os::unix::fs::MetadataExt, path::Path};

use anyhow::{Context, Result};
use serde::Serialize;
use tempfile::TempDir;

use super::{
    cpu_s, join, received_bytes,
    sources::{MINUTES, SOURCES},
    until_whole,
};
use crate::{
    bench::MIB,
    cluster::Node,
    fixture::Fixture,
    process,
    stored::{files_in, until_idle},
};

/// The cost from the friend's joining until the film is safe. Pairs are the owner and the friend.
#[derive(Debug, Serialize)]
struct CopyCost {
    cpu_s: [f64; 2],
    peak_mib_above_idle: [f64; 2],
    /// Growth of the data folders, relative to the film.
    disk_ratio: [f64; 2],
    sent_ratio: f64,
}

impl fmt::Display for CopyCost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cpu_s: cpu, peak_mib_above_idle: peak, disk_ratio: disk, sent_ratio } = self;
        write!(f, "sent {sent_ratio:.4} x")?;
        for (side, name) in ["owner", "friend"].iter().enumerate() {
            write!(
                f,
                "; {name}: {:.2} CPU s, disk {:.4} x, {:.0} MiB above idle",
                cpu[side], disk[side], peak[side]
            )?;
        }
        Ok(())
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Comparison {
    bytes: u64,
    plain: CopyCost,
    encrypted: CopyCost,
    /// Processor time of both nodes, relative to the plain copy.
    cpu_ratio: f64,
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self { plain, encrypted, cpu_ratio, .. }, gigabytes) = (self, self.bytes as f64 / 1e9);
        writeln!(f, "encrypted copy of {gigabytes:.2} GB: CPU {cpu_ratio:.2} x a plain copy")?;
        writeln!(f, "  plain: {plain}\n  encrypted: {encrypted}")
    }
}

impl Comparison {
    /// Measures a film that repeats the H.264 source this many times.
    pub(super) async fn measure(fixture: &Fixture, repeats: u64) -> Result<Self> {
        let ([source, ..], dir) = (&SOURCES, TempDir::with_prefix("horahora-bench-")?);
        let bytes = source.merge(&source.make(MINUTES).await?.1, repeats, dir.path()).await?;
        let plain = copy(fixture, dir.path(), bytes, false).await?;
        let encrypted = copy(fixture, dir.path(), bytes, true).await?;
        let cpu_ratio = encrypted.cpu_s.iter().sum::<f64>() / plain.cpu_s.iter().sum::<f64>();
        Ok(Self { bytes, plain, encrypted, cpu_ratio })
    }
}

async fn copy(fixture: &Fixture, dir: &Path, bytes: u64, is_encrypted: bool) -> Result<CopyCost> {
    let options = ["--encrypted-copies", if is_encrypted { "true" } else { "false" }];
    let (owner, friend) = (Node::at_with(fixture, &options).await?, Node::at_with(fixture, &options).await?);
    owner.cli_json(&["group", "create", "Friends", "--private"]).await?;
    owner.cli_json(&["recovery-phrase"]).await?;
    let audience = if is_encrypted { "--household" } else { "--group=Friends" };
    owner.cli_json(&["import", dir.to_str().context("a path in UTF-8")?, "--in-place", audience]).await?;
    until_whole(&owner).await?;
    until_idle(&owner).await?;
    let before = [Usage::start(&owner)?, Usage::start(&friend)?];
    join(&friend, &owner).await?;
    let is_safe = async || Ok(owner.get_as_admin("/api/v1/safety").await?["states"][3]["videos"] == 1);
    owner.until("the film is safe", is_safe).await?;
    until_idle(&friend).await?;
    let after = [Usage::now(&owner)?, Usage::now(&friend)?];
    let growth = |value: fn(&Usage) -> f64| [0, 1].map(|side| value(&after[side]) - value(&before[side]));
    Ok(CopyCost {
        cpu_s: growth(|usage| usage.cpu_s),
        peak_mib_above_idle: growth(|usage| usage.peak_bytes).map(|peak| peak / MIB),
        disk_ratio: growth(|usage| usage.disk_bytes).map(|disk| disk / bytes as f64),
        sent_ratio: received_bytes(&friend).await? / bytes as f64,
    })
}

struct Usage {
    cpu_s: f64,
    peak_bytes: f64,
    disk_bytes: f64,
}

impl Usage {
    /// Resets the peak of the memory to its current value (proc_pid_clear_refs(5)).
    fn start(node: &Node) -> Result<Self> {
        fs::write(format!("/proc/{}/clear_refs", node.pid().context("the node runs")?), "5")?;
        Self::now(node)
    }

    fn now(node: &Node) -> Result<Self> {
        let files = files_in(node.data());
        let blocks: u64 =
            files.iter().filter_map(|file| file.metadata().ok()).map(|file| file.blocks()).sum();
        Ok(Self {
            cpu_s: cpu_s(node)?,
            peak_bytes: process::memory(node.pid(), "VmHWM:")? as f64,
            disk_bytes: (blocks * 512) as f64,
        })
    }
}
