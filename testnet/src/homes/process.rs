//! Processes and network namespaces that end when they are dropped.

use std::{
    ffi::OsStr,
    fs::OpenOptions,
    io::Read as _,
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, Result, anyhow, ensure};

use super::START_LIMIT;
use crate::wait;

/// A process in the background.
#[derive(Debug)]
pub(crate) struct Daemon(Child);

impl Daemon {
    /// Starts a process that appends its output to `log`.
    pub(crate) fn start(mut command: Command, log: &Path) -> Result<Self> {
        let log = OpenOptions::new().create(true).append(true).open(log)?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        Ok(Self(command.spawn()?))
    }

    pub(crate) fn id(&self) -> u32 {
        self.0.id()
    }

    /// Sends a signal, such as `STOP`.
    pub(super) async fn signal(&self, name: &str) -> Result<()> {
        let mut kill = Command::new("kill");
        kill.args(["-s", name]).arg(self.id().to_string());
        output(kill).await.map(drop)
    }

    /// Sends SIGTERM and waits for the end of the process.
    pub(super) async fn stop(mut self) -> Result<()> {
        self.signal("TERM").await?;
        let ended = wait::until(START_LIMIT, &mut async || Ok(self.0.try_wait()?.is_some())).await;
        ended.map_err(|_| anyhow!("the process did not end after SIGTERM"))
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A network namespace. A process that reads from this one keeps it open, so even SIGKILL leaves no name behind.
#[derive(Debug)]
pub(super) struct Namespace(Daemon);

impl Namespace {
    pub(super) fn new() -> Result<Self> {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", "echo; exec cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut holder = Daemon(command.spawn().context("could not start unshare")?);
        // Until it prints the line, the process can still be in the computer's own network.
        let mut stdout = holder.0.stdout.take().context("the output is a pipe")?;
        stdout.read_exact(&mut [0]).context("could not create a network namespace; run this as root")?;
        Ok(Self(holder))
    }

    /// The ID of a process in the namespace.
    pub(super) fn id(&self) -> String {
        let Self(Daemon(holder)) = self;
        holder.id().to_string()
    }

    /// A command that runs in the namespace.
    pub(super) fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.id())).arg(program);
        command
    }
}

/// Runs a command and returns its output. A failure contains the command's error message.
pub(crate) async fn output(command: Command) -> Result<String> {
    let mut command = tokio::process::Command::from(command);
    let done = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
    let stdout = String::from_utf8_lossy(&done.stdout).into_owned();
    ensure!(
        done.status.success(),
        "{}: {} {stdout}",
        done.status,
        String::from_utf8_lossy(&done.stderr).trim()
    );
    Ok(stdout)
}
