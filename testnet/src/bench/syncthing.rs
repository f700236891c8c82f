//! Commands and settings for two Syncthings of version 1 or 2 that share one folder, and contact nobody else.

use std::{fs, net::SocketAddr, path::Path, process::Command};

use anyhow::{Context, Result};

pub(super) const API_KEY: &str = "bench";
pub(super) const FOLDER_ID: &str = "films";
const OFF: [&str; 7] = [
    "globalAnnounceEnabled",
    "localAnnounceEnabled",
    "relaysEnabled",
    "natEnabled",
    "crashReportingEnabled",
    "startBrowser",
    "setLowPriority",
];

/// Completes a command that starts `syncthing`.
pub(super) fn command(mut program: Command, action: &str, home: &Path) -> Command {
    program.args([action, "--home"]).arg(home).env("STNOPORTPROBING", "true");
    // Without its monitor, Syncthing is one process.
    program.env("STMONITORED", "yes");
    program
}

/// The ID that the action `generate` has chosen.
pub(super) fn device_id(home: &Path) -> Result<String> {
    let config = fs::read_to_string(home.join("config.xml"))?;
    let id = config.split_once("<device id=\"").and_then(|(_, rest)| rest.split('"').next());
    Ok(id.context("Syncthing's settings name its device")?.to_owned())
}

pub(super) struct Config<'a> {
    /// The IDs of the sender and the receiver.
    pub(super) devices: &'a [String],
    pub(super) folder: &'a Path,
    pub(super) sender: SocketAddr,
    pub(super) listen: SocketAddr,
    pub(super) api_port: u16,
    pub(super) is_sender_paused: bool,
}

impl Config<'_> {
    /// Compression is off because, unlike real videos, some samples are mostly padding.
    pub(super) fn write(&self, home: &Path) -> Result<()> {
        let Self { devices, folder, sender, listen, api_port, is_sender_paused } = self;
        let (one, other, folder) = (&devices[0], &devices[1], folder.display());
        let off = OFF.map(|name| format!("<{name}>false</{name}>")).concat();
        let config = format!(
            r#"<configuration version="36">
<folder id="{FOLDER_ID}" path="{folder}"><device id="{one}"/><device id="{other}"/></folder>
<device id="{one}" compression="never"><address>tcp://{sender}</address><paused>{is_sender_paused}</paused></device>
<device id="{other}" compression="never"/>
<gui enabled="true"><address>127.0.0.1:{api_port}</address><apikey>{API_KEY}</apikey></gui>
<options>{off}<listenAddress>tcp://{listen}</listenAddress><urAccepted>-1</urAccepted>
<autoUpgradeIntervalH>0</autoUpgradeIntervalH></options>
</configuration>"#
        );
        Ok(fs::write(home.join("config.xml"), config)?)
    }
}
