//! Measures nodes from outside until they are idle. Requests for their progress would add to their work.

use std::{collections::BTreeMap, os::unix::fs::MetadataExt, path::Path, time::Duration};

use anyhow::{Result, bail, ensure};

use crate::{
    cluster::deadline,
    process::{self, Process},
    stored::files_in,
};

/// yt-dlp is recognised only while it runs, so the processes are read several times per second.
const SAMPLES_PER_S: u32 = 4;
/// Processor seconds that idle nodes use per second, at most.
const MAX_IDLE_CPU_S: f64 = 0.04;
/// Nodes that are idle for this long will not finish their work.
const MAX_STALL_S: u32 = 180;

/// Counts the processor time of some nodes, and of their running and ended children.
pub(super) struct Meter<const NODES: usize> {
    pids: [u32; NODES],
    before_s: [f64; NODES],
    /// The latest time of each yt-dlp and its children, also of those that have ended.
    ytdlp_s: BTreeMap<u32, f64>,
    ytdlp_before_s: f64,
}

impl<const NODES: usize> Meter<NODES> {
    /// Starts counting as soon as the nodes are idle.
    pub(super) async fn start(pids: [u32; NODES], quiet_s: u32) -> Result<Self> {
        let mut meter = Self { pids, before_s: [0.0; NODES], ytdlp_s: BTreeMap::new(), ytdlp_before_s: 0.0 };
        meter.before_s = meter.until_idle(quiet_s, async || Ok(true)).await?;
        meter.ytdlp_before_s = meter.ytdlp_s.values().sum();
        Ok(meter)
    }

    /// Waits until the nodes have been idle for `quiet_s`, and are done. Returns the seconds of each since the start.
    pub(super) async fn until_idle(
        &mut self,
        quiet_s: u32,
        mut is_done: impl AsyncFnMut() -> Result<bool>,
    ) -> Result<[f64; NODES]> {
        let (mut used_s, mut idle_s, mut stalled_s) = (self.read()?, 0, 0);
        for _ in 0..deadline().as_secs() {
            let earlier_s: f64 = used_s.iter().sum();
            for _ in 0..SAMPLES_PER_S {
                tokio::time::sleep(Duration::from_secs(1) / SAMPLES_PER_S).await;
                used_s = self.read()?;
            }
            idle_s = if used_s.iter().sum::<f64>() - earlier_s <= MAX_IDLE_CPU_S { idle_s + 1 } else { 0 };
            if idle_s >= quiet_s {
                if is_done().await? {
                    return Ok(used_s);
                }
                (idle_s, stalled_s) = (0, stalled_s + quiet_s);
                ensure!(stalled_s < MAX_STALL_S, "the nodes are idle, but have not finished their work");
            }
        }
        bail!("the nodes did not become idle")
    }

    /// The part of yt-dlp in the time since the start.
    pub(super) fn ytdlp_s(&self) -> f64 {
        self.ytdlp_s.values().sum::<f64>() - self.ytdlp_before_s
    }

    fn read(&mut self) -> Result<[f64; NODES]> {
        let total_s = |family: &[Process]| family.iter().map(|one| one.own_s + one.children_s).sum::<f64>();
        let mut used_s = [0.0; NODES];
        for ((used_s, pid), before_s) in used_s.iter_mut().zip(self.pids).zip(self.before_s) {
            let family = process::family(pid);
            ensure!(!family.is_empty(), "the process {pid} has ended");
            *used_s = total_s(&family) - before_s;
            let mut counted = Vec::new();
            for python in family.iter().filter(|one| one.name.starts_with("python")) {
                if !counted.contains(&python.id) {
                    let ytdlp = process::family(python.id);
                    let known_s = self.ytdlp_s.entry(python.id).or_default();
                    *known_s = known_s.max(total_s(&ytdlp));
                    counted.extend(ytdlp.iter().map(|one| one.id));
                }
            }
        }
        Ok(used_s)
    }
}

/// The disk space of all files below a folder. Hard links to one file count once.
pub(super) fn disk_bytes(dir: &Path) -> f64 {
    let files = files_in(dir).into_iter().filter_map(|file| file.symlink_metadata().ok());
    let blocks: BTreeMap<u64, u64> = files.map(|file| (file.ino(), file.blocks())).collect();
    (blocks.values().sum::<u64>() * 512) as f64
}
