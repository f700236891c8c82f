//! Runs nodes in a separate network, each in its own network namespace. Connections can lose packets, be slow or be cut.
//! Needs root, `ip` and `nft`, which are also needed to install the packages for the tests.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Stdio,
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use futures::future::join_all;
use horahora_system::clock;
use serde_json::Value;
use tempfile::TempDir;
use tokio::{
    net::{TcpListener, TcpStream},
    process::{Child, Command},
    sync::{Mutex, MutexGuard},
    task::JoinSet,
};

use crate::{
    chaos::done,
    cluster::{binary, shared_dir},
    fixture::Fixture,
};

/// Name of the group that all nodes join.
pub const GROUP: &str = "Keepers";
/// Address of the test itself in this network.
const OUTSIDE: &str = "10.78.0.254";
/// Start of the names of all bridges. The ID of the test's process and one digit follow.
const BRIDGE: &str = "hhm";
/// Maximum waiting time, and the interval between two checks.
const DEADLINE_MS: u64 = 180_000;
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug)]
struct Place {
    name: String,
    data: TempDir,
    /// Program that this node runs.
    program: PathBuf,
    child: Option<Child>,
}

/// A bridge, and a namespace for each node. Dropping this value deletes them.
#[derive(Debug)]
pub struct Mesh {
    bridge: String,
    nodes: Vec<Place>,
    proxy: String,
    plugins: String,
    _forwards: JoinSet<()>,
    _alone: MutexGuard<'static, ()>,
}

/// Only one mesh at a time, because the names of the namespaces depend only on the process.
static ONE: Mutex<()> = Mutex::const_new(());
/// Number of meshes so far, which is part of their names. The namespaces of the previous mesh stay until its last process
/// has ended.
static MADE: AtomicU32 = AtomicU32::new(0);

impl Mesh {
    /// Starts this number of nodes in one group. Each is invited by the previous one. They can reach the sites of `fixture`
    /// while it runs.
    ///
    /// # Errors
    /// When the network cannot be created, or a node does not start or join.
    pub async fn new(fixture: &Fixture, nodes: usize) -> Result<Self> {
        Self::of(fixture, nodes, &binary()?).await
    }

    /// The same with nodes that run `program`, for example another version.
    ///
    /// # Errors
    /// The same as for [`Self::new`].
    pub async fn of(fixture: &Fixture, nodes: usize, program: &Path) -> Result<Self> {
        let alone = ONE.lock().await;
        delete_abandoned_bridges().await?;
        let id = std::process::id() * 10 + MADE.fetch_add(1, Ordering::Relaxed) % 10;
        let bridge = format!("{BRIDGE}{id}");
        let mut forwards = JoinSet::new();
        ip(&format!("link add {bridge} type bridge")).await?;
        ip(&format!("addr add {OUTSIDE}/24 dev {bridge}")).await?;
        ip(&format!("link set {bridge} up")).await?;
        let sites = fixture.proxy().trim_start_matches("http://").to_owned();
        let proxy = forward(sites, &mut forwards).await?;
        let plugins = fixture.ytdlp_args();
        let mut mesh = Self { bridge, nodes: Vec::new(), proxy, plugins, _forwards: forwards, _alone: alone };
        for number in 0..nodes {
            let (name, link) = (format!("horahora-{id}-{number}"), format!("hh{id}n{number}"));
            ip(&format!("netns add {name}")).await?;
            mesh.nodes.push(Place {
                name: name.clone(),
                data: TempDir::new()?,
                program: program.to_owned(),
                child: None,
            });
            ip(&format!("link add {link} type veth peer name eth0 netns {name}")).await?;
            ip(&format!("link set {link} master {}", mesh.bridge)).await?;
            ip(&format!("link set {link} up")).await?;
            ip(&format!("-n {name} addr add {}/24 dev eth0", address(number))).await?;
            ip(&format!("-n {name} link set eth0 up")).await?;
            ip(&format!("-n {name} link set lo up")).await?;
        }
        for number in 0..nodes {
            mesh.start(number).await?;
        }
        mesh.must(0, &["group", "create", GROUP, "--public", "--copies", "0"]).await?;
        mesh.must(0, &["group", "policy", GROUP, "--members-invite", "yes"]).await?;
        for number in 1..nodes {
            mesh.joins(number, number - 1).await?;
        }
        mesh.until_alike("all have joined", nodes as u64).await?;
        Ok(mesh)
    }

    /// Number of nodes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.nodes.len()
    }

    fn command(&self, number: usize) -> Command {
        let node = &self.nodes[number];
        let mut command = Command::new("ip");
        command
            .args(["netns", "exec", &node.name])
            .arg(&node.program)
            .arg("--data-dir")
            .arg(node.data.path());
        command
    }

    /// Makes a node run the current version from its next start on. Returns whether it ran another one before.
    ///
    /// # Errors
    /// When the current version was not built.
    pub fn upgrade(&mut self, number: usize) -> Result<bool> {
        let new = binary()?;
        Ok(std::mem::replace(&mut self.nodes[number].program, new.clone()) != new)
    }

    /// Starts a stopped node.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn start(&mut self, number: usize) -> Result<()> {
        let log = self.nodes[number].data.path().join("log");
        let log = fs::OpenOptions::new().create(true).append(true).open(log)?;
        let mut command = self.command(number);
        command.args(["run", "--http", "127.0.0.1:8080", "--no-mdns", "--allow-private-sources"]);
        command.envs(crate::cluster::NO_ROUTER_OR_STUN);
        command.args([
            "--name",
            &format!("n{number}"),
            "--failure-domain",
            &format!("n{number}"),
            "--listen",
        ]);
        command.arg(format!("/ip4/{}/tcp/4150", address(number)));
        command.args(["--proxy", &self.proxy]).arg(format!("--ytdlp-args={}", self.plugins));
        command.arg("--tools-dir").arg(shared_dir()?.join("tools"));
        command.stderr(log).stdout(Stdio::null()).kill_on_drop(true);
        self.nodes[number].child = Some(command.spawn()?);
        self.until(number, "it answers", async || !self.cli_json(number, &["status"]).await.is_null()).await
    }

    /// Whether a node is running.
    #[must_use]
    pub fn runs(&self, number: usize) -> bool {
        self.nodes[number].child.is_some()
    }

    /// Process ID of a running node.
    #[must_use]
    pub fn pid(&self, number: usize) -> Option<u32> {
        self.nodes[number].child.as_ref().and_then(Child::id)
    }

    /// Kills a node with SIGKILL, as in a crash.
    ///
    /// # Errors
    /// When the node is not running.
    pub async fn kill(&mut self, number: usize) -> Result<()> {
        Ok(self.nodes[number].child.take().context("it runs")?.kill().await?)
    }

    /// Stops a node normally, and waits until its process has ended.
    ///
    /// # Errors
    /// When the node is not running, or does not stop.
    pub async fn stop(&mut self, number: usize) -> Result<()> {
        let mut child = self.nodes[number].child.take().context("it runs")?;
        done("kill", &[&child.id().context("it runs")?.to_string()]).await?;
        let ended = tokio::time::timeout(Duration::from_millis(DEADLINE_MS), child.wait()).await;
        ended.context("it ends when it is asked to")??;
        Ok(())
    }

    /// Deletes all data of a stopped node.
    ///
    /// # Errors
    /// When the new folder cannot be created.
    pub fn wipe(&mut self, number: usize) -> Result<()> {
        self.nodes[number].data = TempDir::new()?;
        Ok(())
    }

    /// Runs a command on a node and returns its JSON output, or null if the command fails.
    pub async fn cli_json(&self, number: usize, args: &[&str]) -> Value {
        self.must(number, args).await.unwrap_or_default()
    }

    /// The same, but returns an error if the command fails.
    ///
    /// # Errors
    /// When the command fails, with its error message.
    pub async fn must(&self, number: usize, args: &[&str]) -> Result<Value> {
        let output = self.command(number).arg("--json").args(args).output().await?;
        ensure!(output.status.success(), "n{number} {args:?}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Log of a node.
    #[must_use]
    pub fn log(&self, number: usize) -> String {
        fs::read_to_string(self.nodes[number].data.path().join("log")).unwrap_or_default()
    }

    /// Waits until a condition is true.
    ///
    /// # Errors
    /// When it takes longer than three minutes. The error contains the node's log.
    pub async fn until(
        &self,
        number: usize,
        what: &str,
        mut condition: impl AsyncFnMut() -> bool,
    ) -> Result<()> {
        let begun = clock::steady();
        while !condition().await {
            if clock::steady().ms_since(begun) > DEADLINE_MS {
                bail!("n{number}: it did not happen that {what}\n{}", self.log(number));
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Lets a node join the group with a ticket of another one.
    ///
    /// # Errors
    /// When one of them refuses.
    pub async fn joins(&self, number: usize, from: usize) -> Result<()> {
        let ticket = self.must(from, &["invite", "--group", GROUP]).await?;
        self.must(number, &["join", "--links=yes", ticket["ticket"].as_str().context("a ticket")?]).await?;
        Ok(())
    }

    /// Number of members, and digest of the group, on each running node.
    async fn states(&self) -> Vec<(u64, String)> {
        let all = (0..self.size()).map(async |number| {
            let groups = self.cli_json(number, &["group", "list"]).await;
            let mut all = groups.as_array().into_iter().flatten();
            let group = all.find(|group| group["name"] == GROUP)?;
            Some((group["members"].as_u64()?, group["state_digest"].as_str()?.to_owned()))
        });
        join_all(all).await.into_iter().map(Option::unwrap_or_default).collect()
    }

    /// Waits until every node has the same group with this number of members and the same catalogue. Returns the time in
    /// milliseconds.
    ///
    /// # Errors
    /// When it takes too long. The error contains the state of each node.
    pub async fn until_alike(&self, what: &str, members: u64) -> Result<u64> {
        let begun = clock::steady();
        loop {
            let states = self.states().await;
            let took = clock::steady().ms_since(begun);
            if states.iter().all(|state| *state == states[0] && state.0 == members) {
                return Ok(took);
            }
            ensure!(took <= DEADLINE_MS, "it did not happen that {what}: {states:#?}");
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Adds a rule to the packet filter in a node's namespace, in the syntax of nft(8).
    ///
    /// # Errors
    /// When nft rejects the rule.
    pub async fn filter(&self, number: usize, rule: &str) -> Result<()> {
        let chain = "add chain inet faults in { type filter hook input priority 0 ; }";
        for line in ["add table inet faults", chain, &format!("add rule inet faults in {rule}")] {
            done("ip", &["netns", "exec", &self.nodes[number].name, "nft", line]).await?;
        }
        Ok(())
    }

    /// Deletes all rules of a node's packet filter.
    ///
    /// # Errors
    /// When nft fails.
    pub async fn unfilter(&self, number: usize) -> Result<()> {
        done("ip", &["netns", "exec", &self.nodes[number].name, "nft", "flush", "ruleset"]).await
    }

    /// Makes a node lose 5 % of the packets that are sent to it.
    ///
    /// # Errors
    /// When nft rejects the rule.
    pub async fn lose(&self, number: usize) -> Result<()> {
        self.filter(number, "iifname eth0 numgen random mod 100 < 5 drop").await
    }

    /// Cuts the connections between the nodes before `half` and the others. All nodes can still reach the sites.
    ///
    /// # Errors
    /// When nft rejects a rule.
    pub async fn part(&self, half: usize) -> Result<()> {
        for number in 0..self.size() {
            let (from, to) = if number < half { (half + 1, self.size()) } else { (1, half) };
            self.filter(number, &format!("ip saddr 10.78.0.{from}-10.78.0.{to} drop")).await?;
        }
        Ok(())
    }

    /// Limits the upload of a node, in kilobits per second. `None` removes the limit.
    ///
    /// # Errors
    /// When the kernel rejects the limit.
    pub async fn slow(&self, number: usize, kbit_s: Option<u32>) -> Result<()> {
        let name = &self.nodes[number].name;
        let line = match kbit_s {
            Some(rate) => format!(
                "netns exec {name} tc qdisc replace dev eth0 root tbf rate {rate}kbit burst 32kbit latency 400ms"
            ),
            None => format!("netns exec {name} tc qdisc del dev eth0 root"),
        };
        ip(&line).await
    }
}

impl Drop for Mesh {
    fn drop(&mut self) {
        for node in &self.nodes {
            let _ = std::process::Command::new("ip").args(["netns", "del", &node.name]).status();
        }
        let _ = std::process::Command::new("ip").args(["link", "del", &self.bridge]).status();
    }
}

fn address(number: usize) -> String {
    format!("10.78.0.{}", number + 1)
}

/// Deletes the bridges of tests that were killed. They have the same address, so nodes would send their packets there.
async fn delete_abandoned_bridges() -> Result<()> {
    for device in fs::read_dir("/sys/class/net")? {
        let name = device?.file_name().to_string_lossy().into_owned();
        let process = name.strip_prefix(BRIDGE).and_then(|id| Some(id.parse::<u32>().ok()? / 10));
        if process.is_some_and(|process| !Path::new(&format!("/proc/{process}")).exists()) {
            ip(&format!("link del {name}")).await?;
        }
    }
    Ok(())
}

async fn ip(line: &str) -> Result<()> {
    done("ip", &line.split(' ').collect::<Vec<_>>()).await.with_context(|| format!("ip {line}"))
}

/// Forwards connections from this network to the made-up sites, which listen on loopback.
async fn forward(to: String, tasks: &mut JoinSet<()>) -> Result<String> {
    let listener = TcpListener::bind((OUTSIDE, 0)).await?;
    let port = listener.local_addr()?.port();
    tasks.spawn(async move {
        let mut open = JoinSet::new();
        while let Ok((mut from, _)) = listener.accept().await {
            let to = to.clone();
            open.spawn(async move {
                if let Ok(mut to) = TcpStream::connect(&to).await {
                    let _ = tokio::io::copy_bidirectional(&mut from, &mut to).await;
                }
            });
        }
    });
    Ok(format!("http://{OUTSIDE}:{port}"))
}
