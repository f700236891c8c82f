//! Measures how quickly a node with a large archive answers. Requests are sent at fixed times, even if earlier ones are not
//! answered yet (open loop). The results are compared with an empty handler of the same node.

use std::{fmt, path::Path, sync::Arc, time::Duration};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use futures::future::join_all;
use horahora_ledger::catalogue::Transaction;
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::Store,
    tables::{State, VideoRow},
};
use horahora_system::clock;
use reqwest::{Client, Method, header::AUTHORIZATION};
use serde::Serialize;
use serde_json::json;
use tempfile::TempDir;

use super::{MIB, app::App, process};
use crate::{
    chart::{Bar, Panel, Shade},
    cluster::{Node, fixture, samples},
};

/// Number of videos per write.
const PORTION: usize = 2_000;
const TAGS: usize = 5_000;
const CREATORS_OF: usize = 20_000;
/// First upload time, 2008-01-01, in milliseconds. The videos are spread over 18 years.
const BEGUN: u64 = 1_199_145_600_000;
const YEARS: u64 = 18 * 365 * 86_400_000;
/// Number of users who sign up one after the other.
const PEOPLE: usize = 20;
const PASSWORD: &str = "correct horse battery";
const INDEXED: Duration = Duration::from_secs(600);
/// Number of videos on one page of an app.
const PAGE: usize = 100;
/// Requests per second for the pages of Manage, which only a few people open.
const MANAGE_RATE: u64 = 2;
const MANAGE_PAGES: [(&str, &str); 5] = [
    ("manage: overview", "/overview"),
    ("manage: downloads", "/downloads"),
    ("manage: friends", "/friends"),
    ("manage: people", "/people"),
    ("manage: settings", "/settings"),
];

/// Options of the benchmark.
#[derive(Debug, clap::Args)]
pub struct PageOptions {
    /// Print JSON
    #[arg(long)]
    pub json: bool,
    /// Number of videos in the archive
    #[arg(long, default_value_t = 200_000)]
    videos: usize,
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
    p50_ms: f64,
    p95_ms: f64,
    /// 95th percentile relative to that of the empty handler.
    ratio: f64,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, p50_ms, p95_ms, ratio } = self;
        write!(f, "{name}: p50 {p50_ms:.2} ms, p95 {p95_ms:.2} ms, {ratio:.1} x an empty handler")
    }
}

/// All results.
#[derive(Debug, Serialize)]
pub struct PageFigures {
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

impl PageFigures {
    /// Panels of the chart.
    #[must_use]
    pub fn panels(&self) -> Vec<Panel> {
        vec![panel(format!("95 of 100 pages of {} videos come within", self.videos), &self.kinds)]
    }
}

/// A panel with one bar for each type of page. The first one is the empty handler.
pub(super) fn panel(title: String, kinds: &[Kind]) -> Panel {
    let shade = |place| if place == 0 { Shade::Limit } else { Shade::Ours };
    let bar = |(place, kind): (usize, &Kind)| Bar {
        name: kind.name.to_owned(),
        value: kind.p95_ms,
        shade: shade(place),
    };
    Panel::new(title, " ms", kinds.iter().enumerate().map(bar).collect())
}

/// Runs the benchmark.
///
/// # Errors
/// When a part cannot be completed.
pub async fn page(options: &PageOptions) -> Result<PageFigures> {
    let (node, indexed_s) = large_node(options.videos).await?;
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
    for (name, paths) in paths {
        kinds.push(kind(&node, name, paths, None, kinds.first(), &options.load).await?);
    }
    let app = App::sign_up(&node, "app", PASSWORD).await?;
    app.use_it(&node, PAGE).await?;
    let pages = (0..200).map(|_| zipf(&mut rng, (options.videos / PAGE).max(2)) * PAGE).collect::<Vec<_>>();
    for (name, paths) in app.home_screen(&pages, PAGE) {
        kinds.push(kind(&node, name, paths, Some(&app.authorization), kinds.first(), &options.load).await?);
    }
    let comes_and_says_ms = comes_and_says(&node, &options.load).await?;
    let rss_mib = process::memory(node.pid(), "VmRSS:")? as f64 / MIB;
    // These come last, so that People has accounts to list.
    let (admin, slow) = (format!("Bearer {}", node.token()), Load { rate: MANAGE_RATE, ..options.load });
    for (name, path) in MANAGE_PAGES {
        kinds.push(kind(&node, name, vec![path.to_owned()], Some(&admin), kinds.first(), &slow).await?);
    }
    let (videos, rate) = (options.videos, options.load.rate);
    Ok(PageFigures { videos, rate, kinds, comes_and_says_ms, indexed_s, rss_mib })
}

/// Starts a node with one real video and this many generated ones. Also returns the seconds until the search found them all.
///
/// # Errors
/// When the node fails.
pub async fn large_node(videos: usize) -> Result<(Node, f64)> {
    let fixture = fixture().await?;
    let mut node = Node::at_with(&fixture, &["--encoders", "0"]).await?;
    let sample = sample(&node).await?;
    node.stop().await?;
    fill(&node.data().join("db"), &sample, videos)?;
    let begun = clock::now();
    node.restart().await?;
    let all = async || Ok(node.get_as_admin("/api/v1/search").await?["total"] == videos + 1);
    node.until_within(INDEXED, "all videos are found", all).await?;
    node.post("/api/v1/house", &json!({ "sign_up": "open" })).await?;
    Ok((node, clock::now().ms_since(begun) as f64 / 1000.0))
}

/// Waits until the node has merged its index and checked its data. That work would slow down only the first measurements.
pub(super) async fn until_quiet(node: &Node) -> Result<()> {
    let used = || process::cpu(node.pid().context("it runs")?).map(|(itself, _)| itself);
    let is_quiet = async || {
        let before = used()?;
        tokio::time::sleep(Duration::from_secs(2)).await;
        Ok(used()? - before < 0.2)
    };
    node.until_within(INDEXED, "the node uses little processor time", is_quiet).await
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
    let (p50_ms, p95_ms) =
        load(node, paths, authorization, options).await.with_context(|| name.to_owned())?;
    let ratio = p95_ms / empty.map_or(p95_ms, |empty| empty.p95_ms);
    Ok(Kind { name, p50_ms, p95_ms, ratio })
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

/// Archives a real video, so that all videos have an existing manifest.
pub(super) async fn sample(node: &Node) -> Result<VideoRow> {
    fixture().await?;
    let dir = TempDir::with_prefix("horahora-bench-")?;
    std::fs::copy(samples().await?.join("mini.mp4"), dir.path().join("film.mp4"))?;
    node.post("/api/v1/imports", &json!({ "dir": dir.path(), "group": "public" })).await?;
    let there = async || Ok(node.get_as_admin("/api/v1/videos").await?["items"][0]["state"] == "done");
    node.until("a video is there", there).await?;
    let id: VideoId =
        node.get_as_admin("/api/v1/videos").await?["items"][0]["id"].as_str().context("an id")?.parse()?;
    // This needs the running node, because no other process can read its database.
    let manifest = node.get_as_admin("/api/v1/videos").await?["items"][0]["manifest"].clone();
    let video = node.get_as_admin(&format!("/api/v1/videos/{}", id.in_path())).await?;
    let capture = video["captures"][0]["id"].as_str().context("a capture")?.parse()?;
    let mut row = VideoRow::queued(id, String::new(), "https://example.com/".to_owned(), clock::now());
    (row.manifest, row.capture) = (Some(manifest.as_str().context("a manifest")?.parse()?), Some(capture));
    (row.state, row.poster, row.duration_ms) = (State::Done, true, 3_000);
    Ok(row)
}

pub(super) fn fill(db: &Path, sample: &VideoRow, videos: usize) -> Result<()> {
    fill_with(db, sample, videos, |_, _| {})
}

/// Writes generated videos into a database. `change` gets each video with its number first.
pub(super) fn fill_with(
    db: &Path,
    sample: &VideoRow,
    videos: usize,
    change: impl Fn(usize, &mut VideoRow),
) -> Result<()> {
    let (store, mut rng) = (Store::open(db)?, Rng::with_seed(1));
    let mut batch = Transaction::begin(&store);
    for number in 0..videos {
        let id: VideoId = format!("niconico:sm{number}").parse()?;
        let creator = zipf(&mut rng, CREATORS_OF);
        let added = Timestamp(BEGUN + YEARS + number as u64);
        let length = 1 + rng.usize(2..8);
        let mut row = VideoRow {
            id: id.clone(),
            title: words(&mut rng, length),
            creator: Some(format!("{}P{creator}", word(&mut Rng::with_seed(creator as u64)))),
            creator_id: Some(format!("u{creator}")),
            tags: (0..rng.usize(1..8)).map(|_| tag(zipf(&mut rng, TAGS))).collect(),
            published_at: Some(Timestamp(BEGUN + rng.u64(..YEARS))),
            duration_ms: rng.u64(10_000..2_400_000),
            added,
            url: format!("https://www.nicovideo.jp/watch/sm{number}"),
            ..sample.clone()
        };
        change(number, &mut row);
        batch.put_video(&row);
        if (number + 1) % PORTION == 0 {
            batch.commit()?;
        }
    }
    Ok(batch.commit()?)
}

/// A random number below `max`. Small numbers are much more frequent (Zipf's law with exponent 1, by inversion).
pub(super) fn zipf(rng: &mut Rng, max: usize) -> usize {
    let scale = (max as f64).ln();
    ((rng.f64() * scale).exp() as usize).min(max) - 1
}

fn tag(number: usize) -> String {
    format!("{}{number}", word(&mut Rng::with_seed(1_000_000 + number as u64)))
}

fn words(rng: &mut Rng, count: usize) -> String {
    // Words in titles also follow Zipf's law.
    let one = |rng: &mut Rng| word(&mut Rng::with_seed(zipf(rng, 30_000) as u64));
    (0..count).map(|_| one(rng)).collect::<Vec<_>>().join(" ")
}

/// A random word of kanji, kana or Latin letters.
fn word(rng: &mut Rng) -> String {
    let range = match rng.usize(..3) {
        0 => 0x4e00..0x5200_u32,
        1 => 0x30a2..0x30f0,
        _ => 0x61..0x7b,
    };
    let long = if range.start < 0x100 { 4..9 } else { 2..5 };
    (0..rng.usize(long)).filter_map(|_| char::from_u32(rng.u32(range.clone()))).collect()
}

/// Median and 95th percentile of the time until the complete response.
async fn load(
    node: &Node,
    paths: Vec<String>,
    authorization: Option<&str>,
    options: &Load,
) -> Result<(f64, f64)> {
    let (client, paths) = (Arc::new(Client::builder().no_proxy().build()?), Arc::new(paths));
    let (count, gap) =
        (options.rate * options.seconds, Duration::from_secs(1) / u32::try_from(options.rate)?);
    // The first tick of an interval is immediate.
    let begun = tokio::time::interval(gap).tick().await;
    let ask = |number: u64| {
        let (client, url) =
            (Arc::clone(&client), node.url(&paths[usize::try_from(number).unwrap_or(0) % paths.len()]));
        let due = begun + gap * u32::try_from(number).unwrap_or(u32::MAX);
        async move {
            tokio::time::sleep_until(due).await;
            let request = client.get(&url);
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
            Ok(due.elapsed().as_secs_f64() * 1000.0)
        }
    };
    let mut all = join_all((0..count).map(ask)).await.into_iter().collect::<Result<Vec<f64>>>()?;
    all.sort_by(f64::total_cmp);
    let at = |part: f64| all[((all.len() - 1) as f64 * part) as usize];
    Ok((at(0.5), at(0.95)))
}
