//! A real node on the computer of a home.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, Result, bail};
use horahora_system::clock;
use serde_json::Value;
use tempfile::TempDir;

use super::{
    Home, START_LIMIT, STUN_SERVER, dht,
    process::{Daemon, Namespace, output},
    wait_for_file,
};
use crate::{chaos, cluster};

/// Each check starts a process, because only processes in the namespace reach the node.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const HTTP: &str = "127.0.0.1:8080";
/// Nothing listens on this port of the namespace.
const UNUSED_PROXY: &str = "http://127.0.0.1:9";
/// A folder that cannot be created, so that the node installs no tools.
const NO_TOOLS: &str = "/dev/null/tools";

/// A node in a home. Dropping it ends its process and deletes its data.
#[derive(Debug)]
pub struct HomeNode {
    process: Option<Daemon>,
    computer: Arc<Namespace>,
    program: PathBuf,
    name: String,
    options: Vec<String>,
    variables: BTreeMap<String, String>,
    data: TempDir,
    id: String,
}

impl HomeNode {
    /// Starts a node with these options of `run`.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(home: &Home, name: &str, options: &[&str]) -> Result<Self> {
        let mut node = Self::new(&cluster::binary()?, home, name, options)?;
        node.restart().await?;
        Ok(node)
    }

    /// Prepares a node that runs after [`Self::restart`].
    ///
    /// # Errors
    /// When its data folder cannot be created.
    pub fn new(program: &Path, home: &Home, name: &str, options: &[&str]) -> Result<Self> {
        Ok(Self {
            process: None,
            computer: Arc::clone(&home.computer),
            program: program.to_owned(),
            name: name.to_owned(),
            options: options.iter().map(ToString::to_string).collect(),
            variables: BTreeMap::new(),
            data: TempDir::with_prefix("horahora-test-")?,
            id: String::new(),
        })
    }

    /// Sets the environment variables for the next start. They replace the name and the address of the web interface.
    pub fn set_variables(&mut self, variables: BTreeMap<String, String>) {
        self.variables = variables;
    }

    /// Gives the node its own clock from the next start on, which [`chaos::clock::set`] can change.
    ///
    /// # Errors
    /// When the clock's library cannot be compiled.
    pub async fn use_own_clock(&mut self) -> Result<()> {
        let library = chaos::clock::library(self.data()).await?;
        chaos::clock::wrap(self.data(), &library, &self.program)?;
        self.program = self.data().join("horahora");
        Ok(())
    }

    /// Stops the node if it runs, and starts it.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn restart(&mut self) -> Result<()> {
        self.stop().await?;
        let (address, log) = (self.data().join("api-address"), self.data().join("test-log"));
        let _ = fs::remove_file(&address);
        let mut command = self.command(&["run", "--no-mdns", "--no-updates"]);
        // Each home stands for a computer of its own.
        command.env("HORAHORA_FAILURE_DOMAIN", &self.name);
        command.env("HORAHORA_NAME", &self.name).env("HORAHORA_HTTP", HTTP).envs(&self.variables);
        command.arg("--stun-servers").arg(format!("{STUN_SERVER}:3478"));
        command.arg("--rendezvous-bootstrap").arg(dht::bootstrap());
        for [name, value] in [["--proxy", UNUSED_PROXY], ["--tools-dir", NO_TOOLS]] {
            if !self.options.iter().any(|option| option == name) {
                command.args([name, value]);
            }
        }
        command.args(&self.options);
        self.process = Some(Daemon::start(command, &log)?);
        wait_for_file(&address, &log).await?;
        let id = |node: &Value| node["node_id"].as_str().map(str::to_owned);
        self.id = self.until(START_LIMIT, "node", id).await?;
        Ok(())
    }

    /// Stops the node with SIGTERM.
    ///
    /// # Errors
    /// When it does not stop.
    pub async fn stop(&mut self) -> Result<()> {
        let Some(process) = self.process.take() else { return Ok(()) };
        process.stop().await.with_context(|| self.log_tail())
    }

    /// Freezes the node with SIGSTOP, as on a sleeping computer.
    ///
    /// # Errors
    /// When it does not run.
    pub async fn suspend(&self) -> Result<()> {
        self.process.as_ref().context("the node does not run")?.signal("STOP").await
    }

    /// Lets a suspended node continue.
    ///
    /// # Errors
    /// When it does not run.
    pub async fn resume(&self) -> Result<()> {
        self.process.as_ref().context("the node does not run")?.signal("CONT").await
    }

    /// Ends the node with SIGKILL, as in a crash.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// The node's ID, after its first start.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The node's data folder.
    #[must_use]
    pub fn data(&self) -> &Path {
        self.data.path()
    }

    /// The log of all starts.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.data().join("test-log")).unwrap_or_default()
    }

    /// The end of the log, for the message of a failed test.
    #[must_use]
    pub fn log_tail(&self) -> String {
        let log = self.log();
        let last: Vec<_> = log.lines().skip(log.lines().count().saturating_sub(40)).collect();
        format!("log of {}:\n{}\n", self.name, last.join("\n"))
    }

    /// Runs a command with `--json` and returns its output.
    ///
    /// # Errors
    /// When the command fails.
    pub async fn cli(&self, args: &[&str]) -> Result<String> {
        let command = self.command(&[&["--json"], args].concat());
        output(command).await.with_context(|| format!("{args:?} failed; {}", self.log_tail()))
    }

    /// Gets JSON from a path below `/api/v1`, as the node's admin.
    ///
    /// # Errors
    /// When the response is an error or not JSON.
    pub async fn get(&self, path: &str) -> Result<Value> {
        Ok(serde_json::from_str(&output(self.curl(&format!("api/v1/{path}"))?).await?)?)
    }

    /// Gets a page of the web interface, as the node's admin.
    ///
    /// # Errors
    /// When the response is an error.
    pub async fn page(&self, path: &str) -> Result<String> {
        output(self.curl(path)?).await
    }

    /// Changes settings while the node runs.
    ///
    /// # Errors
    /// When the node rejects them.
    pub async fn set(&self, settings: &Value) -> Result<()> {
        let mut curl = self.curl("api/v1/settings")?;
        curl.args(["--header", "Content-Type: application/json", "--data", &settings.to_string()]);
        output(curl).await.map(drop)
    }

    /// Sends a form of the web interface, as the node's admin.
    ///
    /// # Errors
    /// When the response is an error.
    pub async fn submit(&self, path: &str, fields: &str) -> Result<()> {
        let mut curl = self.curl(path)?;
        curl.args(["--data", fields, "--max-time", "120"]);
        output(curl).await.map(drop).with_context(|| self.log_tail())
    }

    pub(super) fn curl(&self, path: &str) -> Result<Command> {
        let token = fs::read_to_string(self.data().join("api-token"))?;
        let address = fs::read_to_string(self.data().join("api-address"))?;
        let mut curl = self.computer.command("curl");
        curl.args(["-q", "--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "20"]);
        curl.arg("--header").arg(format!("Authorization: Bearer {}", token.trim()));
        curl.arg(format!("{}/{path}", address.trim()));
        Ok(curl)
    }

    /// Waits until `find` returns a value for the JSON at `path`.
    ///
    /// # Errors
    /// After `limit`, with the last response and the end of the log.
    pub async fn until<T>(
        &self,
        limit: Duration,
        path: &str,
        find: impl Fn(&Value) -> Option<T>,
    ) -> Result<T> {
        let start = clock::steady();
        loop {
            let response = self.get(path).await;
            if let Some(found) = response.as_ref().ok().and_then(&find) {
                return Ok(found);
            }
            if Duration::from_millis(clock::steady().ms_since(start)) > limit {
                let last = response.map_or_else(|error| format!("{error:#}"), |json| json.to_string());
                bail!("{path} was not as expected within {limit:?}: {last}\n{}", self.log_tail());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// This node's entry in another node's response for `nodes`, if the two are connected.
    #[must_use]
    pub fn connection_in<'a>(&self, nodes: &'a Value) -> Option<&'a Value> {
        let mut items = nodes["items"].as_array()?.iter();
        items.find(|node| node["node_id"] == self.id() && node["link"].is_string())
    }

    pub(super) fn command(&self, args: &[&str]) -> Command {
        let mut command = self.computer.command(&self.program);
        command.arg("--data-dir").arg(self.data()).args(args);
        command
    }
}
