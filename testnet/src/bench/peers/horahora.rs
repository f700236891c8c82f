//! A node with default settings imports or downloads a folder for its group, and a new member copies it.

use std::{fs, os::unix::fs::symlink, path::Path};

use anyhow::{Context, Result, ensure};
use reqwest::{Method, StatusCode};
use serde_json::json;
use tempfile::TempDir;

use super::{
    CopyCost, PeersOptions,
    folder::{Folder, Kind, videos_in},
    meter::{Meter, disk_bytes},
};
use crate::{
    bench::cost::{join, received_bytes},
    cluster::{Node, PRODUCT_DEFAULTS, fixture},
    fixture::Fixture,
    stored::is_idle_except,
};

const GROUP: &str = "Friends";
/// Number of originals that are read of each download.
const MAX_ORIGINALS: usize = 8;

/// Also returns the processor seconds with which the first node added the videos.
pub(super) async fn copy(folder: &Folder, options: &PeersOptions) -> Result<(f64, CopyCost)> {
    let (fixture, dir, files) = (fixture().await?, TempDir::with_prefix("horahora-bench-")?, folder.link()?);
    let mut sender = start(&fixture, dir.path(), "sender", options).await?;
    let receiver = start(&fixture, dir.path(), "receiver", options).await?;
    let pids = [sender.pid().context("the sender runs")?, receiver.pid().context("the receiver runs")?];
    let (quiet_s, videos) = (options.quiet_seconds, folder.videos.len());
    sender.cli_json(&["group", "create", GROUP, "--public"]).await?;
    let group = sender.group(GROUP).await?["id"].take();

    let mut meter = Meter::start([pids[0]], quiet_s).await?;
    if folder.kind == Kind::Downloads {
        for name in &folder.videos {
            let request = json!({ "url": format!("{}/files/{name}.mpd", fixture.site()), "group": group });
            sender.post("/api/v1/requests", &request).await?.error_for_status()?;
        }
    } else {
        sender
            .post("/api/v1/imports", &json!({ "dir": files.path(), "group": group }))
            .await?
            .error_for_status()?;
    }
    let added = meter.until_idle(quiet_s, async || has_all(&sender, videos).await).await;
    let [with_ytdlp_s] = added.with_context(|| state(&sender))?;
    let adding_s = with_ytdlp_s - meter.ytdlp_s();

    let mut meter = Meter::start(pids, quiet_s).await?;
    let empty = disk_bytes(receiver.data());
    join(&receiver, &sender).await?;
    let is_done = async || Ok(has_all(&receiver, videos).await? && is_idle_except(&sender, &[]).await?);
    let used_s = meter.until_idle(quiet_s, is_done).await.with_context(|| state(&receiver))?;
    let (stored, received) = (disk_bytes(receiver.data()) - empty, received_bytes(&receiver).await?);

    sender.stop().await?;
    if folder.kind == Kind::Downloads {
        verify_originals(&receiver, folder).await?;
    } else {
        folder.verify(&receiver.data().join("blobs/videos"))?;
    }
    Ok((adding_s, CopyCost::new("Horahora", used_s, received, stored, folder)))
}

/// Both nodes share one disk, so each names its own failure domain.
async fn start(fixture: &Fixture, dir: &Path, name: &str, options: &PeersOptions) -> Result<Node> {
    let data = dir.join(name);
    fs::create_dir_all(&data)?;
    if let Some(program) = &options.horahora {
        let found =
            program.canonicalize().with_context(|| format!("could not find {}", program.display()))?;
        symlink(found, data.join("horahora"))?;
    }
    let (proxy, ytdlp_args) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let mut args = vec![PRODUCT_DEFAULTS, "--allow-private-sources", "--proxy", &proxy, &ytdlp_args];
    args.extend(["--name", name, "--failure-domain", name, "--listen", "/ip4/127.0.0.1/tcp/0"]);
    if !options.tcp {
        args.extend(["--listen", "/ip4/127.0.0.1/udp/0/quic-v1"]);
    }
    Node::start_in(&data, &args).await
}

/// Whether each video has its ordinary file and can be searched, and no job is left.
async fn has_all(node: &Node, videos: usize) -> Result<bool> {
    Ok(videos_in(&node.data().join("blobs/videos")).len() == videos
        && is_idle_except(node, &[]).await?
        && node.get_as_admin("/api/v1/search").await?["total"] == videos)
}

fn state(node: &Node) -> String {
    let (log, files) = (node.log(), videos_in(&node.data().join("blobs/videos")).len());
    let last: Vec<_> = log.lines().skip(log.lines().count().saturating_sub(20)).collect();
    format!("the node has {files} videos\n{}", last.join("\n"))
}

/// The ordinary file of a download is merged, and the node reads the site's two files from it.
async fn verify_originals(node: &Node, folder: &Folder) -> Result<()> {
    let (mut missing, mut after) = (folder.hashes(&["-video.mp4", "-audio.m4a"])?, String::new());
    loop {
        let page = node.get_as_admin(&format!("/api/v1/videos?limit=200{after}")).await?;
        for video in page["items"].as_array().into_iter().flatten() {
            let manifest = video["manifest"].as_str().context("a manifest")?;
            for number in 0..MAX_ORIGINALS {
                let request = node.http_request(Method::GET, &format!("/media/{manifest}/original/{number}"));
                let response = request.bearer_auth(node.token()).send().await?;
                if response.status() == StatusCode::NOT_FOUND {
                    break;
                }
                missing.remove(blake3::hash(&response.error_for_status()?.bytes().await?).as_bytes());
            }
        }
        let Some(next) = page["next"].as_str() else { break };
        after = format!("&after={next}");
    }
    ensure!(missing.is_empty(), "the copy lacks {} files of the site", missing.len());
    Ok(())
}
