//! The reference home: a folder of small videos is imported in place, mirrored by a friend, and restored after the loss of the
//! data folder.

use std::{
    fmt, fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use horahora_system::clock;
use reqwest::{Method, header};
use serde::Serialize;
use serde_json::json;
use tempfile::TempDir;
use tokio::{process::Command, time::sleep};
use url::form_urlencoded::Serializer;

use super::{
    join,
    meter::{Meter, Work},
    received_bytes,
    sources::ffmpeg,
};
use crate::{
    bench::MIB,
    cluster::{Node, deadline, samples, tools},
    fixture::Fixture,
    ports::free_port,
    process,
    stored::files_in,
};

const SECONDS_PER_VIDEO: usize = 2;
const VIDEOS_PER_FOLDER: usize = 100;
/// Number of files on which the time of ffprobe is measured.
const PROBED: usize = 200;
/// Each answer about safety takes processor time of the node, which would count as its cost.
const POLL: Duration = Duration::from_secs(2);
const RESTORE: &str = "/setup/restore";

#[derive(Debug, Serialize)]
pub(super) struct Home {
    videos: usize,
    listed_s: f64,
    /// Relative to one ffprobe after the other on each file.
    listed_ratio: f64,
    /// From the start of the import until all videos are safe.
    safe_s: f64,
    owner: Work,
    friend: Work,
    peak_mib: f64,
    restored_s: f64,
    restore: Work,
    /// Relative to the files.
    restore_received_ratio: f64,
}

impl Home {
    /// Processor seconds per video for import, copy and restore.
    pub(super) fn cpu_s_per_video(&self) -> f64 {
        (self.owner.cpu_s + self.friend.cpu_s + self.restore.cpu_s) / self.videos as f64
    }

    pub(super) async fn measure(fixture: &Fixture, videos: usize) -> Result<Self> {
        let dir = TempDir::with_prefix("horahora-bench-")?;
        let files = make_collection(dir.path(), videos).await?;
        let probe_s = probe_seconds(&files).await?;
        let mut node = super::founder(fixture).await?;
        let import =
            json!({ "dir": dir.path(), "in_place": true, "group": node.group("Friends").await?["id"] });

        let owner_meter = Meter::start(&node).await?;
        let begun = clock::steady();
        let seconds = || clock::steady().ms_since(begun) as f64 / 1000.0;
        node.post("/api/v1/imports", &import).await?.error_for_status()?;
        let is_listed = async || {
            let found = node.get_as_admin("/api/v1/search?listed=1&limit=1").await?;
            Ok(found["total"].as_u64() >= Some(videos as u64))
        };
        node.until_within(deadline(), "all files can be browsed", is_listed).await?;
        let listed_s = seconds();

        let friend = Node::at(fixture).await?;
        let friend_meter = Meter::start(&friend).await?;
        join(&friend, &node).await?;
        until_safe(&node, videos).await?;
        let safe_s = seconds();
        let owner = owner_meter.stop().await?;
        let friend_work = friend_meter.stop().await?;
        let peak_mib = process::memory(node.pid(), "VmHWM:")? as f64 / MIB;

        let phrase = node.cli_json(&["recovery-phrase"]).await?;
        until_safe(&node, videos).await?;
        node.kill().await?;
        let restored = restore(fixture, &friend, phrase["words"].as_str().context("a phrase")?).await?;
        let restore_meter = Meter::start(&restored).await?;
        let restore_begun_s = seconds();
        until_safe(&restored, videos).await?;
        let bytes = files.iter().map(|file| Ok(file.metadata()?.len())).sum::<Result<u64>>()?;
        Ok(Self {
            videos,
            listed_s,
            listed_ratio: listed_s / probe_s,
            safe_s,
            owner,
            friend: friend_work,
            peak_mib,
            restored_s: seconds() - restore_begun_s,
            restore: restore_meter.stop().await?,
            restore_received_ratio: received_bytes(&restored).await? / bytes as f64,
        })
    }
}

impl fmt::Display for Home {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            videos, listed_s, listed_ratio, safe_s, restored_s, restore_received_ratio, peak_mib, ..
        } = self;
        writeln!(
            f,
            "{videos} videos: listed after {listed_s:.0} s ({listed_ratio:.2} x ffprobe), safe after {safe_s:.0} s with {peak_mib:.0} MiB, \
            restored in {restored_s:.0} s with {restore_received_ratio:.2} x the files received"
        )?;
        for (name, work) in [("owner", &self.owner), ("friend", &self.friend), ("restore", &self.restore)] {
            let [cpu_ms, syncs, processes, written_kb] =
                [work.cpu_s * 1e3, work.syncs, work.processes, work.written / 1e3]
                    .map(|all| all / *videos as f64);
            writeln!(
                f,
                "  {name}, per video: {cpu_ms:.0} CPU ms, {syncs:.1} syncs, {processes:.1} processes, {written_kb:.0} kB written"
            )?;
        }
        Ok(())
    }
}

/// Cuts one long film into pieces, so that no two videos share a segment or a poster.
async fn make_collection(dir: &Path, videos: usize) -> Result<Vec<PathBuf>> {
    let cache = samples().await?;
    let name = format!("bench-home-{videos}.mp4");
    if !cache.join(&name).exists() {
        let seconds = videos * SECONDS_PER_VIDEO;
        let picture = format!("-f lavfi -i testsrc=s=160x90:r=5:d={seconds}:decimals=1");
        let sound = format!("-f lavfi -i anoisesrc=d={seconds}:r=16000:seed=1");
        let key_frames = 5 * SECONDS_PER_VIDEO;
        let codecs = format!(
            "-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g {key_frames} -c:a aac -aac_coder fast -b:a 24k"
        );
        ffmpeg(&cache, &[], &format!("{picture} {sound} {codecs} -f mp4 bench-unfinished")).await?;
        fs::rename(cache.join("bench-unfinished"), cache.join(&name))?;
    }
    let film = cache.join(name);
    let cut = format!(
        "-c copy -f segment -segment_time {SECONDS_PER_VIDEO} -segment_time_delta 0.2 -reset_timestamps 1 %d.mp4"
    );
    ffmpeg(dir, &["-i", film.to_str().context("a path in UTF-8")?], &cut).await?;
    for number in 0..videos {
        let folder = dir.join(format!("Trip {}", number / VIDEOS_PER_FOLDER + 1));
        fs::create_dir_all(&folder)?;
        fs::rename(dir.join(format!("{number}.mp4")), folder.join(format!("Scene {}.mp4", number + 1)))?;
    }
    let files = files_in(dir);
    ensure!(files.len() == videos, "ffmpeg has cut {} videos", files.len());
    Ok(files)
}

/// The time that ffprobe takes for all files, estimated from some of them.
async fn probe_seconds(files: &[PathBuf]) -> Result<f64> {
    let ffprobe = tools().await?.ffprobe;
    let sample = &files[..files.len().min(PROBED)];
    let begun = clock::steady();
    for file in sample {
        let done = Command::new(&ffprobe)
            .args(["-v", "error", "-show_format", "-show_streams"])
            .arg(file)
            .output()
            .await?;
        ensure!(done.status.success(), "ffprobe cannot read {}", file.display());
    }
    Ok(clock::steady().ms_since(begun) as f64 / 1000.0 * files.len() as f64 / sample.len() as f64)
}

async fn until_safe(node: &Node, videos: usize) -> Result<()> {
    let is_safe = async || {
        sleep(POLL).await;
        let safety = node.get_as_admin("/api/v1/safety").await?;
        let mut states = safety["states"].as_array().into_iter().flatten();
        Ok(safety["total"] == videos
            && safety["unsent_changes"] == 0
            && states.any(|state| state["state"] == "safe" && state["videos"] == videos))
    };
    node.until_within(2 * deadline(), "all videos are safe", is_safe).await
}

/// Follows the manual on a new node.
async fn restore(fixture: &Fixture, friend: &Node, phrase: &str) -> Result<Node> {
    let mut node = Node::at_with(fixture, &["--http", &format!("127.0.0.1:{}", free_port()?)]).await?;
    let replaced = node.id().await?;
    send_form(&node, RESTORE, &[("do", "search"), ("phrase", phrase), ("friend", &friend.address().await?)])
        .await?;
    let is_found = async || {
        let page = node.http_request(Method::GET, RESTORE).bearer_auth(node.token()).send().await?;
        Ok(page.text().await?.contains("value=\"confirm\""))
    };
    node.until("the backup is found", is_found).await?;
    send_form(&node, RESTORE, &[("do", "confirm")]).await?;
    node.until("the restored node runs", async || Ok(node.id().await? != replaced)).await?;
    node.reload_token()?;
    Ok(node)
}

async fn send_form(node: &Node, path: &str, fields: &[(&str, &str)]) -> Result<()> {
    let body = Serializer::new(String::new()).extend_pairs(fields).finish();
    let request = node.http_request(Method::POST, path).bearer_auth(node.token());
    request
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(body)
        .send()
        .await?
        .error_for_status()?;
    Ok(())
}
