//! Two Syncthings that copy a folder over TCP on loopback.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
};

use anyhow::{Context, Result};
use reqwest::Method;
use tempfile::TempDir;

use super::{
    CopyCost,
    folder::{Folder, videos_in},
    meter::{Meter, disk_bytes},
    others::{self, call, until},
};
use crate::{
    bench::syncthing::{Config, FOLDER_ID, command, device_id},
    homes::process::{Daemon, output},
    ports::free_port,
};

pub(super) async fn copy(folder: &Folder, quiet_s: u32) -> Result<CopyCost> {
    let homes = [TempDir::with_prefix("horahora-bench-")?, TempDir::with_prefix("horahora-bench-")?];
    let (files, copy) = (folder.link()?, homes[1].path().join("copy"));
    let (ports, api_ports) = ([free_port()?, free_port()?], [free_port()?, free_port()?]);
    let address = |side: usize| SocketAddr::from((Ipv4Addr::LOCALHOST, ports[side]));
    let program = |home: &TempDir, action: &str| {
        command(others::command("syncthing", home.path()), action, home.path())
    };
    let mut devices = Vec::new();
    for home in &homes {
        output(program(home, "generate")).await?;
        devices.push(device_id(home.path())?);
    }
    let mut daemons = Vec::new();
    for (side, (home, dir)) in homes.iter().zip([files.path(), copy.as_path()]).enumerate() {
        fs::create_dir_all(dir.join(".stfolder"))?;
        let config = Config {
            devices: &devices,
            folder: dir,
            sender: address(0),
            listen: address(side),
            api_port: api_ports[side],
            // The receiver connects when the measurement begins.
            is_sender_paused: side == 1,
        };
        config.write(home.path())?;
        daemons.push(Daemon::start(program(home, "serve"), &home.path().join("log"))?);
    }
    let status = format!("/rest/db/status?folder={FOLDER_ID}");
    for (port, videos) in api_ports.into_iter().zip([folder.videos.len(), 0]) {
        let has_read = async || {
            let status = call(Method::GET, port, &status).await?;
            Ok(status["state"] == "idle" && status["localFiles"] == videos)
        };
        until("Syncthing has read its folder", has_read).await?;
    }
    let about = call(Method::GET, api_ports[0], "/rest/system/version").await?;
    let version = format!("Syncthing {}", about["version"].as_str().unwrap_or_default());

    let mut meter = Meter::start([daemons[0].id(), daemons[1].id()], quiet_s).await?;
    let empty = disk_bytes(homes[1].path());
    call(Method::POST, api_ports[1], "/rest/system/resume").await?;
    let used_s =
        meter.until_idle(quiet_s, async || Ok(videos_in(&copy).len() == folder.videos.len())).await?;
    let stored = disk_bytes(homes[1].path()) - empty;

    let connections = call(Method::GET, api_ports[1], "/rest/system/connections").await?;
    let received = connections["total"]["inBytesTotal"].as_f64().context("Syncthing counts its bytes")?;
    folder.verify(&copy)?;
    Ok(CopyCost::new(&version, used_s, received, stored, folder))
}
