//! Twenty nodes of one group archive while connections lose packets, are slow or are cut. Nodes are killed, stopped and
//! upgraded.

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use tokio::process::Command;

use super::{Figures, Options};
use crate::{
    cluster::{fixture, shared_dir},
    mesh::{GROUP, Mesh},
    process,
};

const NODES: usize = 20;
/// Minimum number of nodes. A short run has one node per fault.
const FEWEST: usize = 4;
/// Default number of faults. Each takes a quarter of a minute, including the start of a node, so the run takes half an hour.
const TIMES: usize = 120;
/// Duration of a fault.
const HARM: Duration = Duration::from_secs(20);
/// Speed of a slow connection, in kilobits per second.
const SLOW_KBIT_S: u32 = 2_000;
/// Memory that a node may need for videos that were archived after the first third of the run.
const MORE_MEMORY: u64 = 48 << 20;
const MORE_FILES: u64 = 64;

/// The highest memory use in bytes, and the highest number of open files and sockets, of all nodes.
fn most(mesh: &Mesh) -> Result<(u64, u64)> {
    let mut max = (0, 0);
    for number in 0..mesh.size() {
        let pid = mesh.pid(number).context("every node runs")?;
        let files = fs::read_dir(format!("/proc/{pid}/fd"))?.count() as u64;
        max = (max.0.max(process::memory(Some(pid), "VmRSS:")?), max.1.max(files));
    }
    Ok(max)
}

/// Number of videos that a node lists as archived.
async fn archived(mesh: &Mesh, number: usize) -> usize {
    let videos = mesh.cli_json(number, &["list", "--all"]).await;
    let videos = videos["items"].as_array().into_iter().flatten();
    videos.filter(|video| video["manifest"].is_string()).count()
}

/// Causes one fault, waits, and ends it.
async fn harm(mesh: &mut Mesh, chance: &mut fastrand::Rng, figures: &mut Figures) -> Result<()> {
    let victim = chance.usize(..mesh.size());
    let kind = match chance.u8(..5) {
        0 => {
            mesh.part(1 + chance.usize(..mesh.size() - 1)).await?;
            tokio::time::sleep(HARM).await;
            for number in 0..mesh.size() {
                mesh.unfilter(number).await?;
            }
            "partitions"
        }
        1 => {
            for number in 0..mesh.size() {
                mesh.lose(number).await?;
            }
            tokio::time::sleep(HARM).await;
            for number in 0..mesh.size() {
                mesh.unfilter(number).await?;
            }
            "losses"
        }
        2 => {
            mesh.slow(victim, Some(SLOW_KBIT_S)).await?;
            tokio::time::sleep(HARM).await;
            mesh.slow(victim, None).await?;
            "slow lines"
        }
        3 => {
            mesh.kill(victim).await?;
            tokio::time::sleep(HARM / 2).await;
            mesh.start(victim).await?;
            "kills"
        }
        _ => {
            mesh.stop(victim).await?;
            let upgraded = mesh.upgrade(victim)?;
            mesh.start(victim).await?;
            if upgraded { "upgrades" } else { "restarts" }
        }
    };
    *figures.entry(kind).or_default() += 1;
    Ok(())
}

pub(super) async fn run(mut chance: fastrand::Rng, options: &Options, figures: &mut Figures) -> Result<()> {
    let (fixture, times) = (fixture().await?, options.times.unwrap_or(TIMES));
    let nodes = times.clamp(FEWEST, NODES);
    let mut mesh = match &options.before {
        Some(program) => {
            // An earlier version may need other tools, and nodes in this network cannot download them.
            let tools = shared_dir()?.join("tools");
            let installed = Command::new(program).args(["tools", "--tools-dir"]).arg(tools).output().await?;
            ensure!(installed.status.success(), "{}", String::from_utf8_lossy(&installed.stderr));
            Mesh::of(&fixture, nodes, program).await?
        }
        None => Mesh::new(&fixture, nodes).await?,
    };
    let ask = async |mesh: &Mesh, number: usize, video: usize| {
        let url = format!("{}/fixtube/watch/fxm{video}", fixture.site());
        mesh.must(number, &["archive", &url, "--group", GROUP]).await
    };
    ask(&mesh, 0, 1).await?;
    for number in 0..nodes {
        mesh.until(number, "it lists the first video", async || archived(&mesh, number).await == 1).await?;
    }
    let (mut memory, mut files) = (0, 0);
    for time in 1..=times {
        ask(&mesh, chance.usize(..nodes), time + 1).await?;
        harm(&mut mesh, &mut chance, figures).await?;
        // Caches first fill for some minutes, from 70 to 120 MB.
        if time == times.div_ceil(3) {
            (memory, files) = most(&mesh)?;
        }
    }
    let videos = times + 1;
    for number in 0..nodes {
        let all = async || archived(&mesh, number).await == videos;
        mesh.until(number, &format!("it lists all {videos} videos"), all).await?;
    }
    let alike_ms = mesh.until_alike("all agree in the end", nodes as u64).await?;
    let (memory_after, files_after) = most(&mesh)?;
    let fetched: u64 = (1..=videos).map(|number| fixture.served(&format!("fxm{number}"))).sum();
    figures.extend([
        ("videos", videos as u64),
        ("downloads", fetched),
        ("alike after ms", alike_ms),
        ("MiB before", memory >> 20),
        ("MiB after", memory_after >> 20),
        ("files before", files),
        ("files after", files_after),
    ]);
    // Only downloads of nodes that were killed or cut off may be repeated.
    let harmed: u64 = ["kills", "restarts", "upgrades", "partitions", "losses"]
        .iter()
        .filter_map(|kind| figures.get(kind))
        .sum();
    ensure!(fetched <= videos as u64 + 2 * harmed, "{videos} videos were downloaded {fetched} times");
    ensure!(memory_after <= memory + MORE_MEMORY, "memory grew from {memory} to {memory_after} bytes");
    ensure!(files_after <= files + MORE_FILES, "open files and sockets grew from {files} to {files_after}");
    Ok(())
}
