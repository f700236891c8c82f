//! Two Syncthings that copy a folder over TCP, from one home to another.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
};

use anyhow::{Context, Result, anyhow};
use horahora_system::disk;
use serde_json::Value;
use tempfile::TempDir;

use crate::{
    bench::syncthing::{self, API_KEY, Config},
    cluster::deadline,
    homes::{
        Home,
        process::{Daemon, output},
    },
    wait,
};

const PORT: u16 = 22_000;
const API_PORT: u16 = 8_384;

pub(super) struct Syncthing<'a> {
    _running: Vec<Daemon>,
    receiver: &'a Home,
    dir: TempDir,
}

impl<'a> Syncthing<'a> {
    /// Starts the receiver as soon as the sender has read its files, and waits for their connection.
    pub(super) async fn start(homes: &'a [Home; 2], films: &Path) -> Result<Self> {
        let (dir, mut ids, mut running) = (TempDir::with_prefix("horahora-bench-")?, Vec::new(), Vec::new());
        let path = |name: &str, side: usize| dir.path().join(format!("{name}{side}"));
        let command = |side: usize, action: &str| {
            syncthing::command(homes[side].command("syncthing"), action, &path("home", side))
        };
        for side in 0..2 {
            output(command(side, "generate")).await.context("the benchmark needs Syncthing")?;
            ids.push(syncthing::device_id(&path("home", side))?);
            fs::create_dir_all(path("files", side).join(".stfolder"))?;
        }
        for file in fs::read_dir(films)? {
            let file = file?;
            fs::hard_link(file.path(), path("files", 0).join(file.file_name()))?;
        }
        for side in 0..2 {
            let config = Config {
                devices: &ids,
                folder: &path("files", side),
                sender: SocketAddr::from((homes[0].public_ip(), PORT)),
                listen: SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT)),
                api_port: API_PORT,
                is_sender_paused: false,
            };
            config.write(&path("home", side))?;
            running.push(Daemon::start(command(side, "serve"), &path("log", side))?);
            until(async || Ok(fs::read_to_string(path("log", 0))?.contains("Completed initial scan")))
                .await?;
        }
        until(async || Ok(fs::read_to_string(path("log", 1))?.contains("Established secure connection")))
            .await?;
        Ok(Self { _running: running, receiver: &homes[1], dir })
    }

    pub(super) async fn received(&self) -> Result<u64> {
        let mut curl = self.receiver.command("curl");
        curl.args(["-q", "--noproxy", "*", "--header", &format!("X-API-Key: {API_KEY}")]);
        curl.arg(format!("127.0.0.1:{API_PORT}/rest/system/connections"));
        let connections: Value = serde_json::from_str(&output(curl).await?)?;
        connections["total"]["inBytesTotal"].as_u64().context("Syncthing counts its bytes")
    }

    pub(super) async fn until_copied(&self, count: u32) -> Result<()> {
        let folder = self.dir.path().join("files1");
        let copied =
            || disk::entries(&folder).filter(|file| file.extension().is_some_and(|end| end == "mp4")).count();
        until(async || Ok(copied() == count as usize)).await
    }
}

async fn until(mut condition: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    wait::until(deadline(), &mut condition)
        .await
        .map_err(|last| anyhow!("Syncthing did not finish: {last:?}"))
}
