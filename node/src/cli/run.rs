//! `horahora run`: sets up logging, loads the settings and runs a node.

use std::{
    convert::Infallible,
    io::{ErrorKind, IsTerminal},
    process::ExitCode,
};

use anyhow::{Context, Result};
use futures::FutureExt as _;
use horahora_net::ListenError;
use horahora_storage::db::StoreError;
use horahora_system::{
    data_folder,
    logs::{Logs, names},
    process::restart,
    tasks::spawn_blocking,
};
use horahora_user_actions::config::{
    Config, RunOptions, {self},
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::{net::TcpListener, signal};
use tracing_subscriber::{EnvFilter, Layer, fmt, layer::SubscriberExt, util::SubscriberInitExt};

use super::{Global, client::Client, failure, print, terminal::LogFields};
use crate::{
    allocator,
    node::{
        ADDRESS_FILE, ExitAction, RESTART_FILE, {self},
    },
    traces::Traces,
};

/// Default log filter. Kademlia warns when a node has no peers, and tantivy when it drops a merge of deleted videos.
/// Neither is an error. The mainline DHT logs a failed start whenever it changes its ID; the Groups page shows real failures.
const LOG: &str =
    "info,libp2p_mdns=warn,libp2p_kad=error,mainline::rpc=off,tantivy::indexer::segment_manager=error";

/// Limit for open files and connections that is enough for any node.
const FILES: u64 = 65_536;

/// The seed with which the project's tests make all step limits tiny. It is no setting for users.
const TINY_LIMITS: &str = "HORAHORA_TEST_TINY_LIMITS";

pub(super) async fn run(global: &Global, options: RunOptions) -> Result<ExitCode> {
    let data_dir = global.own_dir();
    start(global, options).await.map_err(|error| failure::at_start(&data_dir, error))
}

async fn start(global: &Global, options: RunOptions) -> Result<ExitCode> {
    raise_file_limit();
    if let Ok(seed) = std::env::var(TINY_LIMITS) {
        let seed = seed.parse().with_context(|| format!("{TINY_LIMITS} must be a number"))?;
        horahora_protocol::step_limit::shrink_in_process(seed);
    }
    let data_dir = global.own_dir();
    horahora_replication::own_disk::check_data_folder(&data_dir)?;
    data_folder::protect(&data_dir)
        .with_context(|| format!("could not create the data folder {}", data_dir.display()))?;
    let data_dir = data_dir.canonicalize()?;
    config::write_template(&data_dir)?;
    let config = Config::load(&data_dir, options)?;
    let (logs, traces) = start_logging(&config)?;
    config::migrate(&data_dir);
    let listener = open_web_interface(global, &config).await?;
    // The restored node has other settings.
    if horahora_user_actions::restore::install(&config).await.context("could not restore the node")? {
        return Err(restart::restart().into());
    }
    let json = global.json;
    let is_open = config.http.ip().is_unspecified();
    let announce = move |page: &str, login: &str| {
        if json {
            print(serde_json::json!({ "page": page, "login": login }));
        } else {
            print(format_args!("Web interface: {page}"));
            print(format_args!("One-time login link: {login}"));
            if is_open {
                print(
                    "On another device, open this computer's name or IP address, and paste the link into the login page.",
                );
            }
        }
    };
    let reloads = reload_on_hangup(config.clone())?;
    let shutdown = shutdown()?.shared();
    let dir = config.data_dir.clone();
    let ended = tokio::select! {
        ended = node::run(config, listener, shutdown.clone(), logs, announce) => ended,
        never = reloads => match never {},
        never = allocator::purge_regularly() => match never {},
    };
    if let Some(traces) = traces {
        spawn_blocking(|| traces.end()).await?;
    }
    match ended? {
        ExitAction::Stop => Ok(ExitCode::SUCCESS),
        // The new program would not know of a signal that came while the node prepared its restart.
        ExitAction::Restart if shutdown.now_or_never().is_some() => {
            for name in [ADDRESS_FILE, RESTART_FILE] {
                _ = std::fs::remove_file(dir.join(name));
            }
            Ok(ExitCode::SUCCESS)
        }
        ExitAction::Restart => Err(restart::restart().into()),
    }
}

/// Opens the address of the web interface.
async fn open_web_interface(global: &Global, config: &Config) -> Result<TcpListener> {
    let running = std::fs::read_to_string(config.data_dir.join(ADDRESS_FILE)).unwrap_or_default();
    let last_port = running.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
    if let Some(port) = last_port.filter(|_| config.http.port() == 0)
        && let Ok(listener) = TcpListener::bind((config.http.ip(), port)).await
    {
        return Ok(listener);
    }
    let error = match TcpListener::bind(config.http).await {
        Ok(listener) => return Ok(listener),
        Err(error) => error,
    };
    let is_own = running.ends_with(&format!(":{}", config.http.port()));
    if error.kind() == ErrorKind::AddrInUse && is_own && Client::new(global)?.answers().await {
        return Err(StoreError::InUse).context(format!("this node is already running at {running}"));
    }
    Err(ListenError::new(&error, config.http, "--http IP:PORT").into())
}

/// Raises the limit for open files: a shell's default of 1,024 is too low for a few hundred visitors and peers.
fn raise_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let max = limit.maximum.map_or(FILES, |max| max.min(FILES));
    if limit.current.is_some_and(|now| now < max)
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(max), maximum: limit.maximum })
    {
        tracing::warn!("could not raise the limit for open files: {error}");
    }
}

/// Sends the log to the web interface, to standard error and to the trace collector.
fn start_logging(config: &Config) -> Result<(Logs, Option<Traces>)> {
    let filter = std::env::var("HORAHORA_LOG")
        .ok()
        .and_then(|wanted| EnvFilter::try_new(names::directives(&wanted)).ok())
        .unwrap_or_else(|| EnvFilter::new(LOG));
    let colours = std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let lines = fmt::layer().with_ansi(colours).with_writer(std::io::stderr);
    let lines = if config.log_json { lines.json().boxed() } else { lines.fmt_fields(LogFields).boxed() };
    let traces = config.traces.as_deref().map(|url| Traces::to(url, &config.name)).transpose();
    let traces = traces.context("--traces must be a URL such as http://127.0.0.1:4318")?;
    let (logs, layer) = (Logs::default(), traces.as_ref().map(Traces::layer));
    tracing_subscriber::registry().with(filter).with(logs.clone()).with(lines).with(layer).init();
    Ok((logs, traces))
}

/// Reloads `config.toml` at each SIGHUP if the node runs as a service. In a terminal, SIGHUP means that the window was closed,
/// so the default action ends the node.
fn reload_on_hangup(config: Config) -> Result<impl Future<Output = Infallible>> {
    let service = !std::io::stdin().is_terminal() && !std::io::stderr().is_terminal();
    let hangup = || signal::unix::signal(signal::unix::SignalKind::hangup());
    let mut asked = service.then(hangup).transpose()?;
    Ok(async move {
        loop {
            match &mut asked {
                Some(asked) => _ = asked.recv().await,
                None => std::future::pending().await,
            }
            match config.reload().and_then(|()| config.waiting()) {
                Ok(waiting) if waiting.is_empty() => tracing::info!("configuration reloaded"),
                Ok(waiting) => {
                    tracing::warn!(
                        "configuration reloaded; restart the node to apply: {}",
                        waiting.join(", ")
                    );
                }
                Err(error) => tracing::error!(
                    "could not reload the configuration, so the old settings stay in use: {error}"
                ),
            }
        }
    })
}

/// Completes at Ctrl-C or SIGTERM.
fn shutdown() -> Result<impl Future<Output = ()>> {
    let mut terminate = signal::unix::signal(signal::unix::SignalKind::terminate())?;
    let mut interrupt = signal::unix::signal(signal::unix::SignalKind::interrupt())?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("shutting down");
    })
}
