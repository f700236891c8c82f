//! Cuts the power of a node at random moments. All data that was not synced is lost.
//!
//! The data folder is an ext4 file system inside a file. The test kills the node and immediately copies this file. The copy
//! lacks everything that the kernel had not written yet, like a disk after a power cut. The node continues with the copy.

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use super::{Figures, done, ensure_clean, ensure_complete, finished, mounted::Mounted, strays};
use crate::cluster::{Node, fixture};

/// Default number of power cuts.
const TIMES: usize = 30;
/// Maximum time between two cuts in ms. It is long enough for every stage of a video.
const LIFE_MS: u64 = 4_000;
/// Number of cuts after which a new video is requested.
const LIVES: usize = 3;
const SIZE: &str = "4G";
/// Mount options that disable the automatic write after 5 s. Only a sync writes data to the disk.
const COMMIT: &str = "loop,commit=600";

pub(super) async fn run(
    mut chance: fastrand::Rng,
    times: Option<usize>,
    figures: &mut Figures,
) -> Result<()> {
    let (fixture, images) = (fixture().await?, TempDir::with_prefix("horahora-image-")?);
    let image = images.path().join("disk").display().to_string();
    done("truncate", &["--size", SIZE, &image]).await?;
    done("mkfs.ext4", &["-q", &image]).await?;
    let (options, cut) = (["-o", COMMIT, &image], format!("{image}-cut"));
    let disk = Mounted::new(&options).await?;
    let folder = disk.path().display().to_string();
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let mut node =
        Node::start_in(&disk.path().join("node"), &["--allow-private-sources", "--proxy", &proxy, &args])
            .await?;
    let mut requests = Vec::new();
    for time in 1..=times.unwrap_or(TIMES) {
        if time % LIVES == 1 {
            let source = format!("{}/fixtube/watch/fx{}", fixture.site(), requests.len() + 1);
            requests.push(node.request(&source).await?);
        }
        tokio::time::sleep(Duration::from_millis(chance.u64(..LIFE_MS))).await;
        let done_before = finished(&node, &requests).await?;
        node.kill().await?;
        done("cp", &["--sparse=always", &image, &cut]).await?;
        let free = async || Ok(done("umount", &[&folder]).await.is_ok());
        node.until("nothing of the node runs any more", free).await?;
        fs::rename(&cut, &image)?;
        disk.mount(&options).await?;
        node.restart().await.with_context(|| format!("after cut {time}"))?;
        for request in &requests {
            let known = node.get_as_admin(&format!("/api/v1/requests/{request}")).await;
            let known = known.with_context(|| {
                format!("request {request} was acknowledged, and is gone after cut {time}")
            })?;
            ensure!(
                !done_before.contains(request) || known["state"] == "done",
                "request {request} was done, and is {known} after cut {time}"
            );
        }
        *figures.entry("cuts").or_default() += 1;
    }
    for request in &requests {
        node.settled(request, &["done"]).await?;
    }
    ensure_complete(&node).await?;
    // The journal of a job can be lost together with the power. The next complete check deletes the blobs that it listed.
    figures.extend([("videos", requests.len() as u64), ("strays", strays(&node).await?)]);
    node.cli_json(&["doctor", "--repair"]).await?;
    ensure_clean(&node).await
}
