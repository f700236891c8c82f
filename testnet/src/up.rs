//! Runs two groups that mirror each other, with sample videos from the made-up sites, to try Horahora by hand.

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

const GROUPS: [Group; 2] = [
    Group {
        name: "Forest",
        members: ["hinoki", "sugi"],
        samples: &["https://www.nicovideo.jp/watch/sm9", "https://www.bilibili.com/video/BV1Hora00001"],
    },
    Group {
        name: "Garden",
        members: ["tsubaki", "sakura"],
        samples: &["https://www.nicovideo.jp/watch/sm14"],
    },
];
const MEMBERS: usize = 2;

struct Group {
    name: &'static str,
    /// Names of the nodes. The first one is the group's admin.
    members: [&'static str; MEMBERS],
    samples: &'static [&'static str],
}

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
    let names: Vec<_> = GROUPS.iter().flat_map(|group| group.members).collect();
    // With fixed ports, the members find each other again in the next run.
    let port_at = |offset: usize| if port == 0 { 0 } else { usize::from(port) + offset };
    let mut nodes = Vec::new();
    for (number, name) in names.iter().enumerate() {
        let node = start(&fixture, dir, name, port_at(number), port_at(names.len() + number)).await;
        nodes.push(node.with_context(|| format!("could not start {name}; --port chooses other ports"))?);
    }
    let groups: Vec<_> = GROUPS.iter().zip(nodes.chunks(MEMBERS)).collect();
    // Later runs must not undo the user's experiments, such as leaving a group.
    let marker = dir.join("groups-prepared");
    if !marker.exists() {
        prepare(&groups).await?;
        std::fs::write(marker, "")?;
    }
    writeln!(stdout(), "\nTwo groups mirror each other. Each link logs you in once:\n")?;
    for (group, members) in groups {
        for (node, name) in members.iter().zip(group.members) {
            writeln!(stdout(), "  {}  {name:<8} {}", group.name, node.login)?;
        }
    }
    writeln!(
        stdout(),
        "\nWatch a video:       {}\nSee the mirrors:     {}\nSee the copies:      {}\n\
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

async fn start(
    fixture: &Fixture,
    dir: &Path,
    name: &str,
    http_port: usize,
    peer_port: usize,
) -> Result<Node> {
    let listen = format!("/ip4/127.0.0.1/tcp/{peer_port}");
    let http = format!("127.0.0.1:{http_port}");
    let (proxy, arguments) = (fixture.proxy(), format!("--ytdlp-args={}", fixture.ytdlp_args()));
    let mut options = vec!["--http", &http, "--listen", &listen, "--name", name];
    // Otherwise all nodes on this disk would count as one copy.
    options.extend(["--failure-domain", name]);
    options.extend(["--allow-private-sources", "--proxy", &proxy, &arguments]);
    Node::start_in(&dir.join(name), &options).await
}

/// Every step can be repeated, because the user may have interrupted an earlier run.
async fn prepare(groups: &[(&Group, &[Node])]) -> Result<()> {
    for (group, members) in groups {
        form_group(group.name, members).await?;
        for (node, url) in members.iter().zip(group.samples) {
            writeln!(stdout(), "Archiving {url} from the made-up site.")?;
            node.cli_json(&["archive", url, "--group", group.name, "--wait"]).await?;
        }
    }
    for ((group, members), (source, source_members)) in groups.iter().zip(groups.iter().rev()) {
        mirror(group, &members[0], source, &source_members[0]).await?;
    }
    Ok(())
}

async fn form_group(name: &str, members: &[Node]) -> Result<()> {
    writeln!(stdout(), "Forming the group {name}.")?;
    if members[0].group(name).await.is_err() {
        members[0].cli_json(&["group", "create", name, "--public"]).await?;
    }
    for node in &members[1..] {
        if node.group(name).await.is_err() {
            let response = members[0].cli_json(&["invite", name]).await?;
            node.cli_json(&[
                "join",
                "--links=yes",
                "--yes",
                response["ticket"].as_str().context("a ticket")?,
            ])
            .await?;
        }
    }
    Ok(())
}

async fn mirror(group: &Group, admin: &Node, source: &Group, source_admin: &Node) -> Result<()> {
    writeln!(stdout(), "Mirroring {} in {}.", source.name, group.name)?;
    let response = source_admin.cli_json(&["group", "link", source.name]).await?;
    let link = response["link"].as_str().context("a follow link")?;
    admin.cli_json(&["group", "mirror", link, "--group", group.name, "--yes"]).await?;
    let id = admin.group(group.name).await?["id"].take();
    let path = format!("/api/v1/groups/{}/mirrors", id.as_str().context("the group's ID")?);
    let is_mirrored = async || {
        let mirrored = admin.get_as_admin(&path).await?["sources"][0]["mirrored"].as_u64();
        Ok(mirrored >= Some(source.samples.len() as u64))
    };
    admin.until("the samples are mirrored", is_mirrored).await
}
