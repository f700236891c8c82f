//! The program `testnet`: starts the made-up sites and test nodes by hand, and runs benchmarks and simulations.

use std::io::Write as _;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{Parser, Subcommand};
#[cfg(feature = "bench")]
use horahora_testnet::bench;
use horahora_testnet::{
    chaos,
    fixture::{Fixture, Media},
    homes, hostile,
    sim::{
        self,
        claims::{shrink::same_kind, table},
    },
    up,
};

/// Benchmarks run parts of a node in this program, so it has the same allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(Debug, Parser)]
#[command(name = "testnet", about = "Made-up video sites, test nodes, benchmarks and simulations")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Serve the made-up sites until Ctrl-C
    Fixture {
        /// Folder for the sample files. The first start creates them
        #[arg(long)]
        media: PathBuf,
        /// Path of the ffmpeg that creates the samples
        #[arg(long, default_value = "ffmpeg")]
        ffmpeg: PathBuf,
        /// Address to listen on. With 0.0.0.0, other computers can use the proxy
        #[arg(long, default_value_t = Ipv4Addr::LOCALHOST)]
        bind: Ipv4Addr,
        /// Port of the made-up site. 0 chooses a free one
        #[arg(long, default_value_t = 0)]
        site_port: u16,
        /// Port of the proxy with the simulated Niconico and Bilibili. 0 chooses a free one
        #[arg(long, default_value_t = 0)]
        proxy_port: u16,
        /// Maximum bytes per second of every media response
        #[arg(long)]
        rate: Option<u64>,
    },
    /// Measure one part of the program against a limit in the same run. Build with --release
    #[cfg(feature = "bench")]
    Bench(bench::Arguments),
    /// Run a benchmark. Build with --release --features bench
    #[cfg(not(feature = "bench"))]
    #[command(disable_help_flag = true)]
    Bench {
        #[arg(allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Damage real nodes and check that they recover
    Chaos(chaos::Options),
    /// Connect real nodes through different routers, and print the results as a Markdown table. Needs root
    Homes(homes::table::Options),
    /// Run the DHT of an isolated internet (used by `homes` and by tests)
    #[command(hide = true)]
    HomesDht { ready: PathBuf },
    /// Run one process of a benchmark (used by the benchmark itself)
    #[cfg(feature = "bench")]
    #[command(hide = true)]
    BenchSide(bench::SideArguments),
    /// Run two groups that mirror each other, with sample videos, until Ctrl-C, to try Horahora by hand
    Up {
        /// Folder for the nodes' data. It is kept [default: target/testnet/up]
        #[arg(long)]
        dir: Option<PathBuf>,
        /// Port of the first node's web interface. The next seven ports are used too. 0 chooses free ones, for one run
        #[arg(long, default_value_t = 8091)]
        port: u16,
    },
    /// Simulate many nodes in one thread and in virtual time. Build with --release
    Sim {
        #[command(subcommand)]
        what: Sim,
    },
    /// Attack a node in one way, until Ctrl-C or until the node disconnects
    Hostile {
        /// Address of the node, with its `/p2p/` part
        #[arg(long)]
        to: String,
        /// Type of the attack
        #[arg(long)]
        kind: hostile::Kind,
        /// Seed of the attacker's key. A node that blocked one attacker does not know the next one
        #[arg(long, default_value = "hostile")]
        seed: String,
    },
}

#[derive(Debug, Subcommand)]
enum Sim {
    /// Simulate how a group shares its jobs while nodes fail or lie
    Claims {
        #[command(flatten)]
        options: sim::claims::Options,
        /// Print JSON
        #[arg(long)]
        json: bool,
        /// Search for a smaller run with the same error
        #[arg(long)]
        shrink: bool,
    },
    /// Print the results that claims must reach as a Markdown table. Takes hours
    ClaimsTable {
        /// Number of seeds for each case with 100 nodes
        #[arg(long, default_value_t = 20)]
        seeds: u64,
        /// Number of seeds for the case with 1,000 nodes. 0 skips it
        #[arg(long, default_value_t = 5)]
        large_seeds: u64,
        /// Commit to name above the table [default: the current one]
        #[arg(long)]
        commit: Option<String>,
    },
    /// Draw the charts of docs/development/DESIGN.md
    ClaimsFigures {
        /// Folder for the charts
        #[arg(long, default_value = "docs/figures")]
        out: PathBuf,
    },
    /// Check every possible run of a very small group, up to a limit
    Model(sim::model::Bound),
    /// Simulate which videos volunteers store, compared with a central planner
    Volunteers(sim::volunteers::Options),
    /// Play years of groups with the plan for copies, and shrink the first history that breaks a rule
    Copies(sim::copies::Options),
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    match Arguments::parse().command {
        Command::Fixture { media, ffmpeg, bind, site_port, proxy_port, rate } => {
            let media = Media::prepare(&media, &ffmpeg).await?;
            serve_sites(&Fixture::start_at(&media, bind, site_port, proxy_port).await?, rate).await
        }
        Command::Hostile { to, kind, seed } => hostile::by_hand(&to, kind, &seed, std::io::stdout()).await,
        #[cfg(feature = "bench")]
        Command::Bench(arguments) => bench::run(arguments).await,
        #[cfg(not(feature = "bench"))]
        Command::Bench { arguments } => anyhow::bail!(
            "this build has no benchmarks. Run:\n    cargo build --release --workspace --features bench\n    \
             target/release/testnet bench {}",
            arguments.join(" ")
        ),
        Command::Sim { what: Sim::Claims { options, json, shrink } } => {
            simulate_claims(&options, json, shrink)
        }
        Command::Sim { what: Sim::ClaimsTable { seeds, large_seeds, commit } } => {
            claims_table(seeds, large_seeds, commit)
        }
        Command::Sim { what: Sim::ClaimsFigures { out } } => claims_figures(&out),
        Command::Sim { what: Sim::Model(bound) } => check_model(&bound),
        Command::Sim { what: Sim::Volunteers(options) } => {
            Ok(std::io::stdout().write_all(sim::volunteers::run(&options).text().as_bytes())?)
        }
        Command::Sim { what: Sim::Copies(options) } => {
            Ok(writeln!(std::io::stdout(), "no rule was broken: {:?}", sim::copies::run(&options)?)?)
        }
        Command::Chaos(options) => break_things(&options).await,
        Command::Homes(options) => homes::table::run(&options, std::io::stdout()).await,
        Command::HomesDht { ready } => homes::dht::serve(&ready).await,
        #[cfg(feature = "bench")]
        Command::BenchSide(arguments) => bench::side(arguments).await,
        Command::Up { dir, port } => up::up(dir, port).await,
    }
}

async fn break_things(options: &chaos::Options) -> anyhow::Result<()> {
    let say = |text: &dyn std::fmt::Display| {
        // An error means that the reader has closed the pipe, so the rest is not needed.
        let _ = writeln!(std::io::stdout(), "{text}");
    };
    let outcomes = chaos::run(options, |outcome| {
        if !options.json {
            say(outcome);
        }
    })
    .await;
    if options.json {
        say(&serde_json::to_string_pretty(&outcomes)?);
    }
    anyhow::ensure!(outcomes.iter().all(chaos::Outcome::passed), "at least one fault test failed");
    Ok(())
}

fn simulate_claims(options: &sim::claims::Options, json: bool, shrink: bool) -> anyhow::Result<()> {
    let report = sim::claims::run(options);
    let text = if json { serde_json::to_string_pretty(&report)? + "\n" } else { report.table() };
    std::io::stdout().write_all(text.as_bytes())?;
    if shrink && !report.broken.is_empty() {
        let mut fails = |smaller: &sim::claims::Options| same_kind(&sim::claims::run(smaller), &report);
        let mut told = |smaller: &sim::claims::Options| {
            // These lines only show the progress. An error while writing them must not end the search.
            let _ = writeln!(std::io::stderr(), "also fails with: {}", smaller.replay());
        };
        let smallest = sim::claims::shrink::shrink(options, &mut fails, &mut told);
        anyhow::bail!("the simulation broke a rule; smallest run that fails: {}", smallest.replay());
    }
    anyhow::ensure!(
        report.broken.is_empty(),
        "the simulation broke a rule; repeat the run with: {}",
        options.replay()
    );
    Ok(())
}

fn claims_table(seeds: u64, large_seeds: u64, commit: Option<String>) -> anyhow::Result<()> {
    let mut out = std::io::stdout();
    let commit = commit.map_or_else(current_commit, Ok)?;
    out.write_all(table::head(&commit).as_bytes())?;
    let small = table::hundred().into_iter().map(|case| (case, seeds));
    let mut missed = Vec::new();
    for (case, seeds) in small.chain([(table::thousand(), large_seeds)]).filter(|(_, seeds)| *seeds > 0) {
        let (row, more) = table::row(&case, seeds);
        writeln!(out, "{row}")?;
        missed.extend(more);
    }
    anyhow::ensure!(missed.is_empty(), "not reached:\n  {}", missed.join("\n  "));
    Ok(())
}

fn current_commit() -> anyhow::Result<String> {
    let git =
        std::process::Command::new("git").args(["describe", "--always", "--dirty", "--abbrev=10"]).output();
    let git = git.context("git does not say which commit this is; use --commit")?;
    anyhow::ensure!(git.status.success(), "this is no clone of the repository; use --commit");
    Ok(String::from_utf8_lossy(&git.stdout).trim().to_owned())
}

fn claims_figures(out: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(out)?;
    for (name, svg) in sim::claims::figures::draw(100, 1_000, 5) {
        std::fs::write(out.join(&name), svg)?;
        writeln!(std::io::stdout(), "{name}")?;
    }
    Ok(())
}

fn check_model(bound: &sim::model::Bound) -> anyhow::Result<()> {
    let findings = sim::model::check(bound);
    std::io::stdout().write_all(findings.text().as_bytes())?;
    anyhow::ensure!(findings.broken.is_none(), "what must never happen can");
    Ok(())
}

async fn serve_sites(fixture: &Fixture, rate: Option<u64>) -> anyhow::Result<()> {
    fixture.set_rate(rate);
    std::io::stdout().write_all(greeting(fixture).as_bytes())?;
    tokio::signal::ctrl_c().await?;
    Ok(())
}

fn greeting(fixture: &Fixture) -> String {
    let (site, proxy, arguments) = (fixture.site(), fixture.proxy(), fixture.ytdlp_args());
    format!(
        "fixtube   {site}/fixtube/watch/fx1   {site}/fixtube/user/u1   {site}/fixtube/channel/rabbit_8   {site}/files/bbb.mp4\n\
         niconico  https://www.nicovideo.jp/watch/sm9   https://www.nicovideo.jp/user/4242   (through {proxy})\n\
         bilibili  https://www.bilibili.com/video/BV1Part00012   https://space.bilibili.com/7003   (through it, too)\n\
         \n\
         yt-dlp --ignore-config {arguments} --proxy {proxy} https://www.nicovideo.jp/watch/sm9\n\
         horahora run --allow-private-sources --proxy {proxy} --ytdlp-args \"{arguments}\"\n\
         \n\
         Ctrl-C ends it.\n"
    )
}
