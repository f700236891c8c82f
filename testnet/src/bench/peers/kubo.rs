//! Two Kubo nodes that copy a folder over TCP. The receiver pins it.

use std::{fs, path::Path, process::Command};

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{
    CopyCost,
    folder::Folder,
    meter::{Meter, disk_bytes},
    others::{self, call, until},
};
use crate::{
    homes::process::{Daemon, output},
    ports::{fixed_address, free_port},
};

struct Kubo {
    daemon: Daemon,
    dir: TempDir,
    address: String,
    api_port: u16,
}

pub(super) async fn copy(folder: &Folder, quiet_s: u32) -> Result<CopyCost> {
    let (sender, receiver, files) = (Kubo::start().await?, Kubo::start().await?, folder.link()?);
    let version = format!("Kubo {}", sender.run(&["version", "--number"]).await?);
    let root = sender.run(&["add", "--recursive", "--quieter", &files.path().to_string_lossy()]).await?;

    let mut meter = Meter::start([sender.daemon.id(), receiver.daemon.id()], quiet_s).await?;
    let empty = disk_bytes(receiver.dir.path());
    receiver.run(&["swarm", "connect", &sender.address]).await?;
    receiver.run(&["pin", "add", &root]).await?;
    let used_s = meter.until_idle(quiet_s, async || Ok(true)).await?;
    let stored = disk_bytes(receiver.dir.path()) - empty;

    drop(sender);
    let copy = receiver.dir.path().join("copy");
    receiver.run(&["--offline", "get", &root, "--output", &copy.to_string_lossy()]).await?;
    folder.verify(&copy)?;
    let traffic = call(Method::POST, receiver.api_port, "/api/v0/stats/bw").await?;
    let received = traffic["TotalIn"].as_f64().context("Kubo counts its bytes")?;
    Ok(CopyCost::new(&version, used_s, received, stored, folder))
}

impl Kubo {
    async fn start() -> Result<Self> {
        let (dir, listen, api_port) =
            (TempDir::with_prefix("horahora-bench-")?, fixed_address()?, free_port()?);
        // These turn off bootstrapping, mDNS, port mapping, certificates, remote settings and announcements.
        output(command(dir.path(), &["init", "--empty-repo", "--profile", "test,autoconf-off,announce-off"]))
            .await?;
        let file = dir.path().join("repository/config");
        let mut config: Value = serde_json::from_slice(&fs::read(&file)?)?;
        config["Addresses"]["Swarm"] = json!([listen]);
        config["Addresses"]["API"] = json!(format!("/ip4/127.0.0.1/tcp/{api_port}"));
        config["Addresses"]["Gateway"] = json!([]);
        config["Routing"]["Type"] = json!("none");
        config["AutoNAT"]["ServiceMode"] = json!("disabled");
        config["Swarm"]["RelayClient"]["Enabled"] = json!(false);
        config["Swarm"]["RelayService"]["Enabled"] = json!(false);
        config["Swarm"]["EnableHolePunching"] = json!(false);
        config["HTTPRetrieval"]["Enabled"] = json!(false);
        config["Version"]["SwarmCheckEnabled"] = json!(false);
        fs::write(file, config.to_string())?;

        let log = dir.path().join("log");
        let daemon = Daemon::start(command(dir.path(), &["daemon"]), &log)?;
        let ready =
            until("Kubo starts", async || Ok(fs::read_to_string(&log)?.contains("Daemon is ready"))).await;
        ready.with_context(|| fs::read_to_string(&log).unwrap_or_default())?;
        let id = config["Identity"]["PeerID"].as_str().context("Kubo has an ID")?;
        Ok(Self { daemon, dir, address: format!("{listen}/p2p/{id}"), api_port })
    }

    async fn run(&self, args: &[&str]) -> Result<String> {
        let printed =
            output(command(self.dir.path(), args)).await.with_context(|| format!("ipfs {args:?}"))?;
        Ok(printed.trim().to_owned())
    }
}

fn command(home: &Path, args: &[&str]) -> Command {
    let mut command = others::command("ipfs", home);
    command.args(args).env("IPFS_PATH", home.join("repository")).env("IPFS_TELEMETRY", "off");
    command
}
