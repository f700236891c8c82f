//! The bytes that members send, counted at their network devices with all headers.

use std::{fs, path::Path, time::Duration};

use anyhow::{Context, Result};
use serde_json::Value;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::{
    cluster::{deadline, shared_dir},
    homes::{
        GROUP, Home, HomeNode, Internet, Kind, Uplink,
        friends::{make_film, until_copied},
        invite,
        process::output,
    },
};

const FILMS: u32 = 10;
/// Time after the last copy in which the nodes still compare often.
const SETTLE: Duration = Duration::from_secs(10 * 60);

/// Megabytes a day for each member of an idle group of five.
pub(super) async fn idle(minutes: u64) -> Result<Vec<f64>> {
    let (films, group) = (films(3).await?, Group::start(&[None; 5]).await?);
    group.import(films.path()).await?;
    sleep(SETTLE).await;
    let before = group.sent().await?;
    sleep(Duration::from_secs(minutes * 60)).await;
    let daily = |(after, before): (u64, u64)| (after - before) as f64 / 1e6 * 1440.0 / minutes as f64;
    Ok(group.sent().await?.into_iter().zip(before).map(daily).collect())
}

/// The bytes that a founder sends for two more copies, as a multiple of the size of its films. All have the same uplink.
pub(super) async fn third_copy(uplink: Uplink) -> Result<f64> {
    let (films, group) = (films(40).await?, Group::start(&[Some(uplink); 3]).await?);
    group.import(films.path()).await?;
    let bytes = fs::read_dir(films.path())?.map(|file| Ok(file?.metadata()?.len())).sum::<Result<u64>>()?;
    Ok(group.sent().await?[0] as f64 / bytes as f64)
}

async fn films(seconds: u32) -> Result<TempDir> {
    let dir = TempDir::with_prefix("horahora-bench-")?;
    for number in 0..FILMS {
        make_film(&dir.path().join(format!("film {number}.mp4")), seconds, 800 + number).await?;
    }
    Ok(dir)
}

/// Members that each want a copy of everything. The founder comes first.
struct Group {
    members: Vec<(HomeNode, Home)>,
    _internet: Internet,
}

impl Group {
    async fn start(uplinks: &[Option<Uplink>]) -> Result<Self> {
        let (mut internet, tools) =
            (Internet::new().await?, shared_dir()?.join("tools").display().to_string());
        let mut members = Vec::<(HomeNode, Home)>::new();
        for uplink in uplinks {
            let home = internet.add_home(Kind::Server).await?;
            if let Some(uplink) = uplink {
                internet.shape(&home, *uplink).await?;
            }
            let node = HomeNode::start(&home, &format!("member {}", members.len()), &["--tools-dir", &tools])
                .await?;
            match members.first() {
                Some((founder, _)) => {
                    node.cli(&["join", "--links=yes", "--yes", &invite(founder).await?]).await?
                }
                None => {
                    node.cli(&["group", "create", GROUP, "--public", "--copies", &uplinks.len().to_string()])
                        .await?
                }
            };
            members.push((node, home));
        }
        for (node, _) in &members {
            for (other, _) in members.iter().filter(|(other, _)| other.id() != node.id()) {
                node.until(deadline(), "nodes", |nodes| other.connection_in(nodes).map(drop)).await?;
            }
        }
        Ok(Self { members, _internet: internet })
    }

    /// Imports films on the founder, and waits for all copies.
    async fn import(&self, films: &Path) -> Result<()> {
        self.members[0].0.cli(&["import", &films.display().to_string(), "--group", GROUP]).await?;
        for (node, _) in &self.members {
            until_copied(node, FILMS).await?;
        }
        Ok(())
    }

    async fn sent(&self) -> Result<Vec<u64>> {
        let mut all = Vec::new();
        for (_, home) in &self.members {
            let mut ip = home.command("ip");
            ip.args(["-json", "-statistics", "link", "show", "wan"]);
            let devices: Value = serde_json::from_str(&output(ip).await?)?;
            all.push(devices[0]["stats64"]["tx"]["bytes"].as_u64().context("the sent bytes")?);
        }
        Ok(all)
    }
}
