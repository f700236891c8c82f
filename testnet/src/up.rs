//! Runs a group of three nodes with sample videos from the made-up sites, to try Horahora by hand.

use std::{
    io::{Write as _, stdout},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use tokio::signal::unix::{SignalKind, signal};

use crate::{
    cluster::{Node, binary, fixture, shared_dir},
    fixture::Fixture,
};

/// Names of the nodes: trees that grow old.
const NAMES: [&str; 3] = ["hinoki", "sugi", "tsubaki"];
const GROUP: &str = "Sample group";
/// One video for each node to archive.
const SAMPLES: [&str; 3] = [
    "https://www.nicovideo.jp/watch/sm9",
    "https://www.bilibili.com/video/BV1Hora00001",
    "https://www.nicovideo.jp/watch/sm14",
];

/// Runs until Ctrl-C or SIGTERM. A later run continues with the same data.
pub async fn up(dir: Option<PathBuf>, port: u16) -> Result<()> {
    let dir = dir.map_or_else(|| shared_dir().map(|shared| shared.join("up")), Ok)?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        failed = run(&dir, port) => failed,
        interrupted = tokio::signal::ctrl_c() => Ok(interrupted?),
        _ = terminate.recv() => Ok(()),
    }
}

async fn run(dir: &Path, port: u16) -> Result<()> {
    writeln!(stdout(), "Preparing yt-dlp, ffmpeg and the samples. The first time takes some minutes.")?;
    let fixture = fixture().await?;
    let mut nodes = Vec::new();
    for (port, name) in (u32::from(port)..).zip(NAMES) {
        let node = start(&fixture, dir, name, port).await;
        nodes.push(node.with_context(|| format!("could not start {name}; --port chooses other ports"))?);
    }
    // Later runs must not undo the user's experiments, such as leaving the group.
    let marker = dir.join("prepared");
    if !marker.exists() {
        form_group(&nodes).await?;
        for (node, url) in nodes.iter().zip(SAMPLES) {
            writeln!(stdout(), "Archiving {url} from the made-up site.")?;
            node.cli_json(&["archive", url, "--wait"]).await?;
        }
        std::fs::write(marker, "")?;
    }
    writeln!(stdout(), "\nThree nodes share the videos of “{GROUP}”. Each link logs you in once:\n")?;
    for (node, name) in nodes.iter().zip(NAMES) {
        writeln!(stdout(), "  {name:<8} {}", node.login)?;
    }
    writeln!(
        stdout(),
        "\nWatch a video:       {}\nSee the members:     {}\nSee the copies:      {}\n\
         Add a whole channel: paste https://www.nicovideo.jp/user/4242 into Add\n\
         Use a command:       {} --data-dir {} safety\n\n\
         Links open made-up sites, never real ones. Ctrl-C stops all nodes. To start afresh, delete {}.",
        nodes[0].url("/watch/niconico%3Asm9"),
        nodes[0].url("/friends"),
        nodes[0].url("/overview"),
        binary()?.display(),
        nodes[0].data().display(),
        dir.display()
    )?;
    std::future::pending().await
}

async fn start(fixture: &Fixture, dir: &Path, name: &str, port: u32) -> Result<Node> {
    // With fixed ports, the members find each other again in the next run.
    let listen = format!("/ip4/127.0.0.1/tcp/{}", port + NAMES.len() as u32);
    let http = format!("127.0.0.1:{port}");
    let (proxy, arguments) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let mut options = vec!["--http", &http, "--listen", &listen, "--name", name];
    options.extend(["--allow-private-sources", "--proxy", &proxy, &arguments]);
    Node::start_in(&dir.join(name), &options).await
}

async fn form_group(nodes: &[Node]) -> Result<()> {
    writeln!(stdout(), "Forming the group.")?;
    if nodes[0].group(GROUP).await.is_err() {
        nodes[0].cli_json(&["group", "create", GROUP, "--private"]).await?;
    }
    for node in &nodes[1..] {
        if node.group(GROUP).await.is_err() {
            let response = nodes[0].cli_json(&["invite", GROUP]).await?;
            node.cli_json(&["join", response["ticket"].as_str().context("a ticket")?]).await?;
        }
    }
    Ok(())
}
