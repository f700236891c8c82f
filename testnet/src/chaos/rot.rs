//! The disk of a member fails: blobs are changed, shortened and deleted, and the database is lost. The other member has
//! copies.

use std::fs;

use anyhow::{Result, ensure};
use horahora_protocol::{Cid, Codec};
use serde_json::json;

use super::{Figures, GROUP, blobs, ensure_clean, group};
use crate::stored::{files_in, until_idle};
use crate::{
    cluster::{Node, fixture},
    ports::fixed_address,
};

const VIDEOS: usize = 8;

pub(super) async fn run(
    mut chance: fastrand::Rng,
    times: Option<usize>,
    figures: &mut Figures,
) -> Result<()> {
    let fixture = fixture().await?;
    let (proxy, args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let (here, there) = (fixed_address()?, fixed_address()?);
    let options = ["--allow-private-sources", "--proxy", &proxy, &args, "--encoders", "0", "--listen", &here];
    let mut node = Node::start(&options).await?;
    let other = Node::start(&["--encoders", "0", "--listen", &there, "--name", "other"]).await?;
    let group = group(&[&node, &other]).await?;
    node.cli_json(&["group", "policy", GROUP, "--copies", "1"]).await?;
    // Each video has many blobs, so a small test needs only a few videos.
    let count = times.map_or(VIDEOS, |times| VIDEOS.min(times + 1));
    for number in 1..=count {
        let url = format!("{}/fixtube/watch/fx{number}", fixture.site());
        let response = node.post("/api/v1/requests", &json!({ "url": url, "group": group })).await?;
        ensure!(response.status().is_success(), "{url} was not accepted");
    }
    let whole = async |node: &Node| {
        let videos = node.get_as_admin("/api/v1/videos?limit=200").await?;
        let items = videos["items"].as_array().cloned().unwrap_or_default();
        let jobs = node.get_as_admin("/api/v1/jobs").await?;
        // No lower resolutions are encoded in this test.
        let idle =
            jobs["items"].as_array().is_some_and(|jobs| jobs.iter().all(|job| job["kind"] == "rendition"));
        Ok(idle && items.iter().filter(|video| video["held"] == "whole").count() == count)
    };
    for member in [&node, &other] {
        member.until("both hold everything", async || whole(member).await).await?;
    }

    until_idle(&node).await?;
    node.stop().await?;
    let mut all = blobs(node.data());
    // Blobs that no other node has cannot be repaired. If the first block of a group is lost, the node has to join the group
    // again.
    all.retain(|path| {
        let there = path.strip_prefix(node.data()).is_ok_and(|blob| other.data().join(blob).exists());
        let name = path.file_name().and_then(|name| name.to_str()?.parse::<Cid>().ok());
        there && name.is_some_and(|cid| cid.codec() == Codec::Raw)
    });
    let mut videos = files_in(&node.data().join("blobs"));
    videos.retain(|path| path.extension().is_some_and(|extension| extension == "mp4" || extension == "pack"));
    chance.shuffle(&mut videos);
    chance.shuffle(&mut all);
    // Every second damaged file is a video or its pack.
    for (number, path) in videos.into_iter().enumerate() {
        all.insert((2 * number).min(all.len()), path);
    }
    // One blob in a hundred is damaged in each way, but at least a few.
    let harmed = times.unwrap_or_else(|| (all.len() / 100).max(5)) * 3;
    for (number, path) in all.iter().take(harmed).enumerate() {
        let mut bytes = fs::read(path)?;
        match number % 3 {
            0 => {
                let at = chance.usize(..bytes.len().max(1));
                bytes[at] ^= 1 << chance.u8(..8);
                crate::stored::corrupt(path, &bytes)?;
            }
            1 => fs::write(path, &bytes[..bytes.len() / 2])?,
            _ => fs::remove_file(path)?,
        }
    }
    fs::remove_dir_all(node.data().join("db"))?;
    figures.extend([("blobs", all.len() as u64), ("harmed", harmed.min(all.len()) as u64)]);
    node.cli_json(&["rebuild"]).await?;
    node.restart().await?;
    node.until("it holds everything again", async || whole(&node).await).await?;
    let round = node.cli_json(&["doctor", "--repair"]).await?;
    ensure!(round["lost"] == json!([]), "not all came back: {round}");
    ensure_clean(&node).await
}
