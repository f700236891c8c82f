//! Starts the programs of others, and calls their APIs on loopback.

use std::{env, path::Path, process::Command, time::Duration};

use anyhow::{Result, anyhow};
use reqwest::{Client, Method};
use serde_json::Value;

use crate::{bench::syncthing::API_KEY, wait};

/// Maximum time for a program to start and to read its files.
const START_LIMIT: Duration = Duration::from_secs(300);

/// A command that gets neither the user's settings nor a proxy.
pub(super) fn command(program: &str, home: &Path) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", env::var_os("PATH").unwrap_or_default()).env("HOME", home);
    command
}

/// Kubo ignores the key of Syncthing.
pub(super) async fn call(method: Method, port: u16, path: &str) -> Result<Value> {
    let client = Client::builder().no_proxy().tls_certs_only([]).build()?;
    let request =
        client.request(method, format!("http://127.0.0.1:{port}{path}")).header("X-API-Key", API_KEY);
    let body = request.send().await?.error_for_status()?.bytes().await?;
    Ok(if body.is_empty() { Value::Null } else { serde_json::from_slice(&body)? })
}

pub(super) async fn until(what: &str, mut condition: impl AsyncFnMut() -> Result<bool>) -> Result<()> {
    let waited = wait::until(START_LIMIT, &mut condition).await;
    waited.map_err(|last| anyhow!("it did not happen that {what}: {last:?}"))
}
