//! Measures how quickly a node with a large archive answers. Requests are sent at fixed times, even if earlier ones are not
//! answered yet (open loop). The results are compared with an empty handler of the same node.

use std::{fmt, sync::Arc, time::Duration};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use futures::future::join_all;
use horahora_system::clock;
use reqwest::{
    Client, Method,
    header::{ACCEPT, AUTHORIZATION},
};
use serde::Serialize;
use serde_json::json;

use super::{
    MIB,
    prepared::{Origin, Prepared},
};
use crate::{
    cluster::Node,
    jellyfin_app::App,
    large_archive::{CREATORS_OF, TAGS, indexing_limit, tag, words, zipf},
    process,
};

/// Number of users who sign up one after the other.
const PEOPLE: usize = 20;
const PASSWORD: &str = "correct horse battery";
/// Number of videos on one page of an app.
const PAGE: usize = 100;
/// Requests per second for the pages of Manage, which only a few people open. Five seconds give a hundred requests.
const MANAGE_RATE: u64 = 20;
const MAIN: [&str; 6] = ["empty handler", "home", "search", "tag", "watch", "app: 100 videos"];
const MANAGE_PAGES: [(&str, &str); 5] = [
    ("manage: overview", "/overview"),
    ("manage: downloads", "/downloads"),
    ("manage: friends", "/friends"),
    ("manage: people", "/people"),
    ("manage: settings", "/settings"),
];

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub(super) struct PageOptions {
    /// Number of videos in the archive
    #[arg(long, default_value_t = 200_000)]
    videos: usize,
    /// Leave out the rarer requests of visitors and apps
    #[arg(long)]
    main: bool,
    #[command(flatten)]
    load: Load,
}

/// The requests that are sent for each type of page.
#[derive(Debug, clap::Args)]
pub(super) struct Load {
    /// Requests per second
    #[arg(long, default_value_t = 200)]
    pub(super) rate: u64,
    /// Number of seconds for each type of page
    #[arg(long, default_value_t = 10)]
    pub(super) seconds: u64,
}

/// Results for one type of page.
#[derive(Debug, Serialize)]
pub(super) struct Kind {
    name: &'static str,
    #[serde(flatten)]
    times: Times,
    /// 95th percentile relative to that of the empty handler.
    ratio: f64,
}

/// Times until the complete response.
#[derive(Debug, Serialize)]
struct Times {
    /// A single request before the load. It pays for the caches that the others use.
    first_ms: f64,
    p50_ms: f64,
    p95_ms: f64,
    /// The slowest request of the load. A percentile hides a cache that is filled again now and then.
    max_ms: f64,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, times: Times { first_ms, p50_ms, p95_ms, max_ms }, ratio } = self;
        write!(
            f,
            "{name}: first {first_ms:.2} ms, p50 {p50_ms:.2} ms, p95 {p95_ms:.2} ms ({ratio:.1} x an empty handler), slowest {max_ms:.2} ms"
        )
    }
}

/// All results.
#[derive(Debug, Serialize)]
pub(super) struct PageFigures {
    videos: usize,
    rate: u64,
    kinds: Vec<Kind>,
    /// Median time from a user's sign-up to their first comment, while home pages are requested at the same rate.
    comes_and_says_ms: f64,
    indexed_s: f64,
    rss_mib: f64,
}

impl fmt::Display for PageFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} videos, {} requests a second ({MANAGE_RATE} for Manage), open loop",
            self.videos, self.rate
        )?;
        self.kinds.iter().try_for_each(|kind| writeln!(f, "{kind}"))?;
        writeln!(f, "sign-up to first comment under the same load: {:.0} ms", self.comes_and_says_ms)?;
        writeln!(f, "indexed in {:.1} s; memory of the node {:.0} MiB", self.indexed_s, self.rss_mib)
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When a part cannot be completed.
pub(super) async fn page(options: &PageOptions, prepared: &Prepared) -> Result<PageFigures> {
    let (mut node, Origin { indexed_s, .. }) = prepared.archive(options.videos).await?;
    node.restart().await?;
    until_quiet(&node).await?;
    let mut rng = Rng::with_seed(7);
    let encoded = |text: String| url::form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
    let paths: [(&'static str, Vec<String>); 7] = [
        ("empty handler", vec!["/healthz".to_owned()]),
        ("home", vec!["/".to_owned()]),
        ("search", (0..200).map(|_| format!("/search?q={}", encoded(words(&mut rng, 2)))).collect()),
        (
            "search by one word",
            (0..200).map(|_| format!("/search?q={}", encoded(words(&mut rng, 1)))).collect(),
        ),
        (
            "tag",
            (0..200)
                .map(|_| format!("/search?q=tag%3A{}&sort=newest", encoded(tag(zipf(&mut rng, TAGS)))))
                .collect(),
        ),
        (
            "creator",
            (0..200).map(|_| format!("/creators/niconico/u{}", zipf(&mut rng, CREATORS_OF))).collect(),
        ),
        ("watch", (0..200).map(|_| format!("/watch/niconico%3Asm{}", rng.usize(..options.videos))).collect()),
    ];
    let mut kinds: Vec<Kind> = Vec::new();
    let is_wanted = |(name, _): &(&str, Vec<String>)| !options.main || MAIN.contains(name);
    for (name, paths) in paths.into_iter().filter(is_wanted) {
        kinds.push(kind(&node, name, paths, None, kinds.first(), &options.load).await?);
    }
    let app = App::sign_up(&node, "app", PASSWORD).await?;
    app.use_it(&node, PAGE).await?;
    let pages = (0..200).map(|_| zipf(&mut rng, (options.videos / PAGE).max(2)) * PAGE).collect::<Vec<_>>();
    for (name, paths) in app.home_screen(&pages, PAGE).into_iter().filter(is_wanted) {
        kinds.push(kind(&node, name, paths, Some(&app.authorization), kinds.first(), &options.load).await?);
    }
    let comes_and_says_ms = comes_and_says(&node, &options.load).await?;
    let rss_mib = process::memory(node.pid(), "VmRSS:")? as f64 / MIB;
    // These come last, so that People has accounts to list.
    let (admin, slow) = (format!("Bearer {}", node.token()), Load { rate: MANAGE_RATE, ..options.load });
    for (name, path) in MANAGE_PAGES {
        kinds.push(kind(&node, name, vec![path.to_owned()], Some(&admin), kinds.first(), &slow).await?);
    }
    node.stop().await?;
    kinds.push(archive_home(options, prepared, kinds.first()).await?);
    let (videos, rate) = (options.videos, options.load.rate);
    Ok(PageFigures { videos, rate, kinds, comes_and_says_ms, indexed_s, rss_mib })
}

/// The visitors' home page on a node with a public group. That node has other rows, so it is a second one.
async fn archive_home(options: &PageOptions, prepared: &Prepared, empty: Option<&Kind>) -> Result<Kind> {
    let mut node = prepared.public_archive(options.videos).await?;
    node.restart().await?;
    until_quiet(&node).await?;
    let measured = kind(&node, "archive", vec!["/".to_owned()], None, empty, &options.load).await?;
    let page = node.bytes("/").await?;
    ensure!(String::from_utf8_lossy(&page).contains("id=\"newest\""), "the home page is that of the group");
    Ok(measured)
}

/// Waits until the node has merged its index and checked its data. That work would slow down only the first measurements.
pub(super) async fn until_quiet(node: &Node) -> Result<()> {
    let used = || process::cpu(node.pid().context("it runs")?).map(|(itself, _)| itself);
    let is_quiet = async || {
        let before = used()?;
        tokio::time::sleep(Duration::from_secs(2)).await;
        Ok(used()? - before < 0.2)
    };
    node.until_within(indexing_limit(), "the node uses little processor time", is_quiet).await
}

/// Compares one type of page with the empty handler.
pub(super) async fn kind(
    node: &Node,
    name: &'static str,
    paths: Vec<String>,
    authorization: Option<&str>,
    empty: Option<&Kind>,
    options: &Load,
) -> Result<Kind> {
    let times = load(node, paths, authorization, options).await.with_context(|| name.to_owned())?;
    let ratio = times.p95_ms / empty.map_or(times.p95_ms, |empty| empty.times.p95_ms);
    Ok(Kind { name, times, ratio })
}

/// Creates an account and returns its cookie.
async fn sign_up(node: &Node, name: &str) -> Result<String> {
    let user = json!({ "name": name, "password": PASSWORD });
    let asked = node
        .http_request(Method::POST, "/api/v1/people")
        .header("origin", node.url("").trim_end_matches('/'));
    let made = asked.json(&user).send().await?;
    ensure!(made.status().is_success(), "{}", made.text().await?);
    let cookie = made.headers().get("set-cookie").and_then(|cookie| cookie.to_str().ok());
    Ok(cookie.and_then(|cookie| cookie.split(';').next()).context("a session")?.to_owned())
}

/// Users sign up and comment one after the other, while the home page is requested as before.
async fn comes_and_says(node: &Node, options: &Load) -> Result<f64> {
    let origin = node.url("").trim_end_matches('/').to_owned();
    let people = async {
        let mut took = Vec::new();
        for number in 0..PEOPLE {
            let begun = clock::now();
            let cookie = sign_up(node, &format!("person {number}")).await?;
            let response = node
                .http_request(Method::POST, &format!("/api/v1/videos/niconico%3Asm{number}/comments"))
                .header("origin", &origin)
                .header("cookie", cookie)
                .json(&json!({ "text": "ここ伝説" }));
            let response = response.send().await?;
            ensure!(response.status().is_success(), "{}", response.text().await?);
            took.push(clock::now().ms_since(begun) as f64);
        }
        Ok(took)
    };
    let (took, load): (Result<Vec<f64>>, _) =
        tokio::join!(people, load(node, vec!["/".to_owned()], None, options));
    load?;
    let mut took = took?;
    took.sort_by(f64::total_cmp);
    Ok(took[took.len() / 2])
}

async fn load(node: &Node, paths: Vec<String>, authorization: Option<&str>, options: &Load) -> Result<Times> {
    let (client, paths) = (Arc::new(Client::builder().no_proxy().build()?), Arc::new(paths));
    let (count, gap) =
        (options.rate * options.seconds, Duration::from_secs(1) / u32::try_from(options.rate)?);
    // Only the requests of browsers pass the layer for forms.
    let is_app = authorization.is_some_and(|text| text.starts_with("MediaBrowser"));
    let accept = if is_app { "application/json" } else { "text/html" };
    // The first tick of an interval is immediate.
    let started = tokio::time::interval(gap).tick().await;
    // `due` is the planned start, as the time since `started`.
    let ask = |number: u64, due: Duration| {
        let (client, url) =
            (Arc::clone(&client), node.url(&paths[usize::try_from(number).unwrap_or(0) % paths.len()]));
        async move {
            tokio::time::sleep_until(started + due).await;
            let request = client.get(&url).header(ACCEPT, accept);
            let request =
                authorization.into_iter().fold(request, |request, text| request.header(AUTHORIZATION, text));
            let response = request.send().await?;
            ensure!(
                response.status().is_success() || response.status() == 404,
                "{url}: {}",
                response.status()
            );
            ensure!(response.url().path() != "/login", "{url} needs a login");
            response.bytes().await?;
            // Measured from the planned start, so that a delayed request also counts its waiting time.
            anyhow::Ok((started + due).elapsed().as_secs_f64() * 1000.0)
        }
    };
    let first_ms = ask(0, Duration::ZERO).await?;
    let begun = started.elapsed();
    let planned = |number: u64| ask(number, begun + gap * u32::try_from(number).unwrap_or(u32::MAX));
    let mut all = join_all((0..count).map(planned)).await.into_iter().collect::<Result<Vec<f64>>>()?;
    all.sort_by(f64::total_cmp);
    let at = |percent: usize| percentile(&all, percent).context("the load has no requests");
    Ok(Times { first_ms, p50_ms: at(50)?, p95_ms: at(95)?, max_ms: at(100)? })
}

/// The smallest of the sorted values that this percentage of them does not exceed.
fn percentile(sorted: &[f64], percent: usize) -> Option<f64> {
    sorted.get((sorted.len() * percent).div_ceil(100).checked_sub(1)?).copied()
}

#[cfg(test)]
mod tests {
    use super::percentile;

    #[test]
    fn the_95th_percentile_of_ten_requests_is_the_slowest() {
        let times: Vec<f64> = (1..=10).map(f64::from).collect();
        assert_eq!(
            [50, 95, 100].map(|percent| percentile(&times, percent)),
            [Some(5.0), Some(10.0), Some(10.0)]
        );
        assert_eq!(percentile(&[], 95), None);
    }
}
