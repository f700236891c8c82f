//! Another program fills the disk of a node at random moments and frees it again. The node must report this, keep serving
//! pages, and resume automatically.

use std::{fs, io::Write as _, time::Duration};

use anyhow::{Context, Result};

use super::{Figures, ensure_clean, mounted::Mounted};
use crate::{
    cluster::{Node, fixture},
    ports::free_port,
};

const TIMES: usize = 10;
const SIZE_MIB: u32 = 1_000;
/// Maximum time between a request and the full disk, in ms.
const BEFORE_MS: u64 = 4_000;
/// Maximum time for which the disk stays full after the node has reported it, in ms.
const FULL_MS: u64 = 2_000;

/// File of the other program.
const FILLER: &str = "somebody else's";

/// Writes until the disk is full.
fn fill(disk: &Mounted) -> Result<()> {
    let mut file = fs::File::create(disk.path().join(FILLER))?;
    while file.write_all(&[0; 4096]).is_ok() {}
    Ok(())
}

pub(super) async fn run(
    mut chance: fastrand::Rng,
    times: Option<usize>,
    figures: &mut Figures,
) -> Result<()> {
    let size = format!("size={SIZE_MIB}M");
    let (fixture, disk) = (fixture().await?, Mounted::new(&["-t", "tmpfs", "-o", &size, "tmpfs"]).await?);
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    // The port is fixed, because the node restarts automatically and must be reachable at the same address.
    let http = format!("127.0.0.1:{}", free_port()?);
    let options =
        ["--allow-private-sources", "--proxy", &proxy, &args, "--keep-free-mb", "30", "--http", &http];
    let node = Node::start_in(&disk.path().join("node"), &options).await?;
    let mut requests = Vec::new();
    for time in 1..=times.unwrap_or(TIMES) {
        let source = format!("{}/fixtube/watch/fx{time}", fixture.site());
        let accepted = async || {
            requests.push(node.request(&source).await?);
            Ok(true)
        };
        node.until("a video is accepted", accepted).await?;
        tokio::time::sleep(Duration::from_millis(chance.u64(..BEFORE_MS))).await;
        fill(&disk)?;
        let is_announced = async || {
            let health = node.get_as_admin("/api/v1/health").await?;
            let findings = health["findings"].as_array().context("findings")?;
            Ok(findings.iter().any(|finding| finding["title"] == "Disk" && finding["state"] == "bad"))
        };
        node.until("the Health page says that the disk is full", is_announced).await?;
        node.bytes("/").await.context("the page is served while the disk is full")?;
        tokio::time::sleep(Duration::from_millis(chance.u64(..FULL_MS))).await;
        fs::remove_file(disk.path().join(FILLER))?;
        *figures.entry("times full").or_default() += 1;
    }
    for request in &requests {
        node.settled(request, &["done"]).await.context("after the disk was full")?;
    }
    figures.insert("videos", requests.len() as u64);
    ensure_clean(&node).await
}
