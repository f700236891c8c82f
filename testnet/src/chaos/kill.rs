//! Kills a node repeatedly while it archives.

use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::{Figures, ensure_clean, finished};
use crate::cluster::{Node, fixture};

/// Default number of kills.
const TIMES: usize = 50;
/// Maximum time between two kills in ms. It is long enough for every stage of a video.
const LIFE_MS: u64 = 3_000;
/// Number of unfinished requests. There are enough to keep every stage busy, and few enough to be completed soon after the
/// last kill.
const OPEN: usize = 4;
/// Some videos with smaller numbers fail on purpose, such as `fx429`.
const FIRST_VIDEO: usize = 1_000;
/// Number of kills between two lines of progress.
const PROGRESS_KILLS: usize = 100;

pub(super) async fn run(
    mut chance: fastrand::Rng,
    times: Option<usize>,
    figures: &mut Figures,
) -> Result<()> {
    let fixture = fixture().await?;
    let mut node = Node::at(&fixture).await?;
    let (mut requests, mut done) = (Vec::new(), Vec::new());
    for time in 0..times.unwrap_or(TIMES) {
        if requests.len() < done.len() + OPEN {
            let source = format!("{}/fixtube/watch/fx{}", fixture.site(), FIRST_VIDEO + requests.len());
            requests.push(node.request(&source).await?);
        }
        tokio::time::sleep(Duration::from_millis(chance.u64(0..LIFE_MS))).await;
        done = finished(&node, &requests).await?;
        node.kill().await?;
        node.restart().await.with_context(|| format!("after kill {}", time + 1))?;
        for request in &requests {
            let known = node.get_as_admin(&format!("/api/v1/requests/{request}")).await;
            let known = known.with_context(|| {
                format!("request {request} was acknowledged, and is gone after kill {}", time + 1)
            })?;
            ensure!(
                !done.contains(request) || known["state"] == "done",
                "request {request} was done, and is {known} after kill {}",
                time + 1
            );
        }
        *figures.entry("kills").or_default() += 1;
        if (time + 1) % PROGRESS_KILLS == 0 {
            eprintln!("{} kills, {} videos", time + 1, done.len());
        }
    }
    for request in &requests {
        node.settled(request, &["done"]).await?;
    }
    figures.insert("videos", requests.len() as u64);
    ensure_clean(&node).await
}
