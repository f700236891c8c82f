//! Calls each address in each role, and each command, on a node that has just started.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::{Method, header};
use serde::Serialize;

use super::{
    GrowthOptions,
    archive::{Account, account, with_waiting_videos},
    calls::{COMMANDS, Items, addresses},
};
use crate::{
    bench::{page::until_quiet, prepared::Prepared},
    cluster::Node,
    process,
    report::median,
};

/// The local user who runs commands.
pub(super) const SHELL: &str = "shell";
/// Visitors come first, so that they meet the shared caches empty.
pub(super) const ROLES: [&str; 6] = ["visitor", "viewer", "trusted", "moderator", "admin", SHELL];
/// A long response is cut off at this size, and any call after this time.
const MAX_BYTES: usize = 4 << 20;
const MAX_TIME: Duration = Duration::from_secs(15);
/// A call that takes this long is repeated only once, and the next one waits for the work that it has left behind.
const SLOW_MS: f64 = 50.0;
const REPEATS: usize = 3;

#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Timing {
    /// The first call in this role since the node's start.
    pub(super) first_ms: f64,
    /// The median of the calls right after it.
    pub(super) repeated_ms: f64,
    pub(super) bytes: f64,
    /// Whether the response was longer, or the call slower, than the benchmark allows.
    pub(super) is_cut: bool,
}

/// Role, request, and its timing or the reason why it failed.
type Outcome = (&'static str, String, Result<Timing, String>);

pub(super) async fn walk(
    videos: usize,
    options: &GrowthOptions,
    prepared: &Prepared,
) -> Result<Vec<Outcome>> {
    eprintln!("preparing {videos} stored and {videos} waiting videos");
    let mut node = with_waiting_videos(videos, prepared).await?;
    node.restart().await?;
    let (items, addresses) = (Items::of(&node).await?, addresses(&node).await?);
    let mut users = Vec::new();
    for role in ROLES.into_iter().filter(|role| options.roles.iter().any(|wanted| wanted == role)) {
        let has_account = role != ROLES[0] && role != SHELL;
        users.push((role, if has_account { Some(account(&node, role).await?) } else { None }));
    }
    // The requests above have filled caches.
    node.stop().await?;
    node.restart().await?;
    until_quiet(&node).await?;

    let is_wanted = |request: &str| {
        options.only.is_empty() || options.only.iter().any(|text| request.contains(text.as_str()))
    };
    let mut outcomes = Vec::new();
    for (role, account) in users {
        eprintln!("  {role}");
        let user = account.as_ref().map_or("0", |account| account.app.user.as_str());
        if role == SHELL {
            for command in COMMANDS.into_iter().filter(|command| is_wanted(command)) {
                let line = items.fill(&node, command, user);
                let timing = time(&node, async || run(&node, &line).await).await;
                outcomes.push((
                    role,
                    format!("horahora {command}"),
                    timing.map_err(|error| format!("{error:#}")),
                ));
            }
        } else {
            for address in addresses.iter().filter(|address| is_wanted(address)) {
                let filled = items.fill(&node, address, user);
                let timing = time(&node, async || get(&node, account.as_ref(), &filled).await).await;
                outcomes.push((role, address.clone(), timing.map_err(|error| format!("{error:#}"))));
            }
        }
    }
    // A node that has ended must not pass for one that refuses.
    node.bytes("/healthz").await?;
    Ok(outcomes)
}

/// `call` returns the size of its response.
async fn time(node: &Node, call: impl AsyncFn() -> Result<usize>) -> Result<Timing> {
    let once = async || {
        // The first tick of an interval is immediate. Unlike the node's clock, it has fractions of a millisecond.
        let begun = tokio::time::interval(MAX_TIME).tick().await;
        let waited_s = begun.elapsed().as_secs_f64();
        let bytes = tokio::time::timeout(MAX_TIME, call()).await.ok().transpose()?;
        let took_ms = (begun.elapsed().as_secs_f64() - waited_s) * 1_000.0;
        if took_ms >= SLOW_MS || bytes >= Some(MAX_BYTES) {
            until_calm(node).await?;
        }
        anyhow::Ok((took_ms, bytes))
    };
    let (first_ms, bytes) = once().await?;
    let mut repeated_ms = vec![if bytes.is_some() { once().await?.0 } else { first_ms }];
    while repeated_ms.len() < REPEATS && repeated_ms[0] < SLOW_MS {
        repeated_ms.push(once().await?.0);
    }
    let is_cut = bytes.is_none_or(|bytes| bytes >= MAX_BYTES);
    Ok(Timing { first_ms, repeated_ms: median(repeated_ms), bytes: bytes.unwrap_or(0) as f64, is_cut })
}

async fn get(node: &Node, account: Option<&Account>, address: &str) -> Result<usize> {
    let request = match account {
        Some(account) if address.starts_with("/jellyfin") => account.app.request(node, Method::GET, address),
        Some(account) => node.http_request(Method::GET, address).header(header::COOKIE, &account.cookie),
        None => node.http_request(Method::GET, address),
    };
    let mut response = request.send().await?.error_for_status().map_err(reqwest::Error::without_url)?;
    let field = |name: header::HeaderName| {
        response.headers().get(name).and_then(|text| text.to_str().ok()).unwrap_or_default().to_owned()
    };
    ensure!(!field(header::LOCATION).starts_with("/login"), "it needs a login");
    // An event stream has no end.
    if field(header::CONTENT_TYPE) == "text/event-stream" {
        return Ok(0);
    }
    let mut bytes = 0;
    while bytes < MAX_BYTES
        && let Some(chunk) = response.chunk().await?
    {
        bytes += chunk.len();
    }
    Ok(bytes)
}

async fn run(node: &Node, line: &str) -> Result<usize> {
    let done = node.cli(&line.split(' ').collect::<Vec<_>>()).await?;
    // Some commands report their findings in the exit status.
    let message = String::from_utf8_lossy(&done.stderr);
    ensure!(
        done.status.success() || !done.stdout.is_empty(),
        "{}",
        message.lines().next().unwrap_or_default()
    );
    Ok(done.stdout.len())
}

/// Work that continues after a response would slow down the next request.
async fn until_calm(node: &Node) -> Result<()> {
    const STEP: Duration = Duration::from_millis(50);
    let used_s = || process::cpu(node.pid().context("it runs")?).map(|(itself, _)| itself);
    for _ in 0..MAX_TIME.as_millis() / STEP.as_millis() {
        let before_s = used_s()?;
        tokio::time::sleep(STEP).await;
        if used_s()? - before_s < STEP.as_secs_f64() / 2.0 {
            break;
        }
    }
    Ok(())
}
