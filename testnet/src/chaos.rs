//! Fault tests. Each scenario damages real nodes at random moments in one way, and then checks that they recover.
//!
//! The same seed causes the same faults at the same times. The work of the nodes in between can differ.

use std::{
    collections::BTreeMap,
    fmt, fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::process::Command;

pub use self::life::Part;
use crate::cluster::Node;

mod bucket;
mod churn;
pub mod clock;
mod connections;
mod disk;
mod kill;
mod life;
pub mod mounted;
mod peers;
mod power;
mod rot;
mod sites;

/// Type of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Scenario {
    /// Kill a node repeatedly (SIGKILL) while it archives
    Kill,
    /// Cut the power repeatedly, so that data that was not synced is lost. Needs root
    Power,
    /// Fill the disk and free it again. Needs root
    Disk,
    /// Change, shorten and delete blobs, and delete the database
    Rot,
    /// Move the clocks of a group's members by up to a day
    Clock,
    /// Stop and restart the S3 service with the blobs
    Bucket,
    /// Open thousands of connections that send nothing, or one character per second
    Connections,
    /// Run malicious nodes that lie, stall, flood and forge, each in turn
    Peers,
    /// Serve endless media and lists, and redirect into the node's own network. Needs root
    Sites,
    /// Run twenty nodes with packet loss, slow and broken connections, and kill them while they archive. Needs root
    Churn,
    /// Play months of a private group with default settings, and check that no video is lost, left without a copy, shown as safer than it is, or leaked
    Life,
    /// Follow the README with two empty nodes and a mixed collection: import, invite, 35 days, new files, and a restore
    Readme,
    /// Let three members follow a tag of 210,000 videos that need approval, and archive 500 from all over the list
    Wide,
    /// Let twelve members archive a tag of 600 videos through a year, while they go off at night, leave and join
    Long,
}

/// Options of the fault tests.
#[derive(Debug, Default, clap::Args)]
pub struct Options {
    /// Scenarios to run [default: all]
    pub names: Vec<Scenario>,
    /// Seed of the random numbers
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Number of faults. For `life`, the number of random steps after its fixed ones. For `readme`, `wide` and `long`, the number of videos [default: depends on the scenario]
    #[arg(long)]
    pub times: Option<usize>,
    /// Program of an earlier version. The nodes of `churn` start with it and are upgraded while they work
    #[arg(long, value_name = "FILE")]
    pub before: Option<PathBuf>,
    /// Program that the nodes of `life`, `readme`, `wide` and `long` run [default: the one next to this program]
    #[arg(long, value_name = "FILE")]
    pub program: Option<PathBuf>,
    /// Play only this part of `life` [default: all]
    #[arg(long)]
    pub part: Option<Part>,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// Result of a scenario.
#[derive(Debug, Serialize)]
pub struct Outcome {
    scenario: Scenario,
    /// Description of the first failed check, or none.
    broken: Option<String>,
    seconds: f64,
    figures: Figures,
    /// Command that repeats the same run.
    again: String,
}

/// Counted values, with their names in the output.
type Figures = BTreeMap<&'static str, u64>;

impl Outcome {
    /// Whether all checks passed.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.broken.is_none()
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = if self.passed() { "pass" } else { "FAIL" };
        write!(f, "{word} {:<12}{:>6.0} s", format!("{:?}", self.scenario).to_lowercase(), self.seconds)?;
        self.figures.iter().try_for_each(|(name, number)| write!(f, "   {name} {number}"))?;
        match &self.broken {
            Some(why) => write!(f, "\n     {why}\n     again with: {}", self.again),
            None => Ok(()),
        }
    }
}

/// Runs the scenarios one after the other. Calls `report` with each result.
pub async fn run(options: &Options, mut report: impl FnMut(&Outcome)) -> Vec<Outcome> {
    let all = <Scenario as clap::ValueEnum>::value_variants();
    let names = if options.names.is_empty() { all } else { &options.names };
    let mut outcomes = Vec::new();
    for scenario in names.iter().copied() {
        let (begun, mut figures) = (horahora_system::clock::steady(), Figures::new());
        let chance = fastrand::Rng::with_seed(options.seed);
        let done = match scenario {
            Scenario::Kill => kill::run(chance, options.times, &mut figures).await,
            Scenario::Power => power::run(chance, options.times, &mut figures).await,
            Scenario::Disk => disk::run(chance, options.times, &mut figures).await,
            Scenario::Rot => rot::run(chance, options.times, &mut figures).await,
            Scenario::Clock => clock::run(chance, options.times, &mut figures).await,
            Scenario::Bucket => bucket::run(chance, options.times, &mut figures).await,
            Scenario::Connections => connections::run(options.times, &mut figures).await,
            Scenario::Peers => peers::run(options.times, &mut figures).await,
            Scenario::Sites => sites::run(&mut figures).await,
            Scenario::Churn => churn::run(chance, options, &mut figures).await,
            Scenario::Life => life::run(chance, options, &mut figures).await,
            Scenario::Readme => life::follow_readme(options, &mut figures).await,
            Scenario::Wide => life::reference::wide::run(chance, options, &mut figures).await,
            Scenario::Long => life::reference::long::run(chance, options, &mut figures).await,
        };
        let times = options.times.map_or_else(String::new, |times| format!(" --times {times}"));
        let before = options.before.as_ref().map(|before| format!(" --before {}", before.display()));
        let program = options.program.as_ref().map(|program| format!(" --program {}", program.display()));
        let part = options.part.map(|part| format!(" --part {part:?}").to_lowercase());
        let name = format!("{scenario:?}").to_lowercase();
        let outcome = Outcome {
            scenario,
            broken: done.err().map(|error| format!("{error:#}")),
            seconds: horahora_system::clock::steady().ms_since(begun) as f64 / 1000.0,
            figures,
            again: format!(
                "testnet chaos {name} --seed {}{times}{}{}{}",
                options.seed,
                before.unwrap_or_default(),
                program.unwrap_or_default(),
                part.unwrap_or_default()
            ),
        };
        report(&outcome);
        outcomes.push(outcome);
    }
    outcomes
}

const GROUP: &str = "Chaos";

/// Creates a group of all nodes and returns it.
async fn group(nodes: &[&Node]) -> Result<Value> {
    let (first, others) = nodes.split_first().context("a node")?;
    first.cli_json(&["group", "create", GROUP, "--public", "--copies", "0"]).await?;
    for other in others {
        let ticket = first.cli_json(&["invite", "--group", GROUP]).await?;
        other.cli_json(&["join", "--links=yes", ticket["ticket"].as_str().context("a ticket")?]).await?;
    }
    for node in nodes {
        let all = async || Ok(node.group(GROUP).await?["members"] == nodes.len());
        node.until("everybody knows everybody", all).await?;
    }
    Ok(first.group(GROUP).await?["id"].clone())
}

/// Runs a program and waits until it ends.
///
/// # Errors
/// When the program fails, with its error message.
pub async fn done(program: &str, args: &[&str]) -> Result<()> {
    let done = Command::new(program).args(args).output().await?;
    ensure!(done.status.success(), "{program}: {}", String::from_utf8_lossy(&done.stderr).trim());
    Ok(())
}

/// Returns the completed ones of these requests.
async fn finished(node: &Node, requests: &[String]) -> Result<Vec<String>> {
    let mut finished = Vec::new();
    for request in requests {
        if node.get_as_admin(&format!("/api/v1/requests/{request}")).await?["state"] == "done" {
            finished.push(request.clone());
        }
    }
    Ok(finished)
}

/// Checks that all archived videos are complete, and that no other data is left.
async fn ensure_clean(node: &Node) -> Result<()> {
    ensure_complete(node).await?;
    // Blobs of running jobs are not linked yet, so this can take a moment.
    node.until("every blob belongs to something", async || Ok(strays(node).await? == 0)).await
}

/// Checks that all archived videos are complete, and that no unfinished data is left.
async fn ensure_complete(node: &Node) -> Result<()> {
    let jobs = node.data().join("jobs");
    let is_empty = async || Ok(fs::read_dir(&jobs)?.next().is_none());
    let emptied = node.until("the work folder is empty", is_empty).await;
    emptied
        .with_context(|| format!("it has {:?}", horahora_system::disk::entries(&jobs).collect::<Vec<_>>()))?;
    ensure_sound(node).await?;
    // The files of a video may still be in progress.
    let clean = async || Ok(fs::read_dir(node.data().join("blobs/tmp"))?.next().is_none());
    node.until("nothing half-written is left", clean).await
}

/// Checks that all stored data is correct.
async fn ensure_sound(node: &Node) -> Result<()> {
    let problems = verified(node).await?["problems"].take();
    ensure!(problems == json!([]), "not all is well: {problems}");
    Ok(())
}

async fn verified(node: &Node) -> Result<Value> {
    Ok(node.post("/api/v1/verify", &json!({})).await?.json().await?)
}

/// Number of unreferenced blobs.
async fn strays(node: &Node) -> Result<u64> {
    verified(node).await?["strays"].as_u64().context("a number of blobs")
}

/// Paths of the loose blobs in a data folder.
#[must_use]
pub fn blobs(data: &Path) -> Vec<std::path::PathBuf> {
    let read = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let folders = read(&data.join("blobs"))
        .filter(|path| path.is_dir() && !["tmp", "packs", "videos"].iter().any(|name| path.ends_with(name)));
    let mut all: Vec<_> = folders.flat_map(|folder| read(&folder).collect::<Vec<_>>()).collect();
    all.sort();
    all
}
