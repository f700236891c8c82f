//! Three members follow a very large tag whose videos need approval, and archive those that are approved all over the list.

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use horahora_system::clock::steady;
use tempfile::TempDir;

use super::{ADMIN, Community, site_id};
use crate::{
    chaos::{
        Figures, Options,
        life::{conclude, violations::Violations},
    },
    process,
};

const MEMBERS: usize = 3;
const VIDEOS: usize = 210_000;
/// One video is approved in each stretch of this length.
const STRETCH: usize = 420;
/// Time for which the idle nodes are measured, after they have had as long to come to rest.
const IDLE: Duration = Duration::from_secs(45);

pub(in crate::chaos) async fn run(chance: Rng, options: &Options, figures: &mut Figures) -> Result<()> {
    let (folder, videos) = (TempDir::with_prefix("horahora-wide-")?, options.times.unwrap_or(VIDEOS));
    let mut community = Community::found(folder.path(), options, videos).await?;
    let played = play(&mut community, videos, chance, figures).await;
    drop(community);
    conclude(&Violations::default(), played, folder, figures)
}

async fn play(
    community: &mut Community,
    videos: usize,
    mut chance: Rng,
    figures: &mut Figures,
) -> Result<()> {
    community.run(ADMIN, &["group", "policy", "--approve", "always"]).await?;
    for _ in 1..MEMBERS {
        community.invite(&[]).await?;
    }
    let begun = steady();
    community.follow_tag().await?;
    let mut peak_bytes = 0;
    community
        .until_none("thousands of videos that a member does not know", async |community| {
            let mut lacking = Vec::new();
            for (number, node) in community.online() {
                peak_bytes = peak_bytes.max(process::memory(node.pid(), "RssAnon:")?);
                let known = Community::progress(node, "waiting").await?;
                let thousands = videos.saturating_sub(known).div_ceil(1_000);
                lacking.extend(vec![format!("member {number} knows {known}"); thousands]);
            }
            Ok(lacking)
        })
        .await?;
    figures.extend([
        ("videos", videos as u64),
        ("listing s", steady().ms_since(begun) / 1_000),
        ("listing anonymous MiB", peak_bytes >> 20),
        ("idle ms per minute", idle_ms_per_minute(community).await?),
    ]);
    eprintln!("{figures:?}");

    let stretches = (0..videos).step_by(STRETCH);
    let approved: BTreeSet<_> =
        stretches.map(|start| chance.usize(start..videos.min(start + STRETCH))).collect();
    let ids: Vec<_> = approved.iter().map(|place| site_id(*place)).collect();
    for ids in ids.chunks(100) {
        let command: Vec<_> = ["approve"].into_iter().chain(ids.iter().map(String::as_str)).collect();
        community.run(ADMIN, &command).await?;
    }
    community.until_stored(&approved, 2).await?;
    let all = (0..videos).collect();
    community.until_all_agree(&all, &approved).await?;
    let unapproved = all.difference(&approved).map(|place| site_id(*place));
    let downloaded: Vec<_> = unapproved.filter(|id| community.fixture.served(id) > 0).collect();
    ensure!(downloaded.is_empty(), "downloaded without an approval: {downloaded:?}");
    community.conclude(&approved, 0, figures).await
}

/// The processor time of the busiest member.
async fn idle_ms_per_minute(community: &Community) -> Result<u64> {
    let used = || -> Result<Vec<f64>> {
        community.online().map(|(_, node)| Ok(process::cpu(node.pid().context("it runs")?)?.0)).collect()
    };
    tokio::time::sleep(IDLE).await;
    let before = used()?;
    tokio::time::sleep(IDLE).await;
    let most = used()?.iter().zip(before).map(|(after, before)| after - before).fold(0.0, f64::max);
    Ok(u64::try_from(Duration::from_secs_f64(most * 60.0 / IDLE.as_secs_f64()).as_millis())?)
}
