//! A node with a large archive. Its videos are generated database rows that share one real file.

use std::{ops::Range, path::Path, time::Duration};

use anyhow::{Context, Result};
use fastrand::Rng;
use horahora_ledger::catalogue::Transaction;
use horahora_protocol::{Timestamp, VideoId};
use horahora_storage::{
    db::Store,
    tables::{State, VIDEOS, VideoRow},
};
use horahora_system::clock;
use serde_json::json;
use tempfile::TempDir;

use crate::cluster::{Node, fixture, samples};

/// Number of videos per write.
const PORTION: usize = 2_000;
/// Number of different tags.
pub const TAGS: usize = 5_000;
/// Number of different creators.
pub const CREATORS_OF: usize = 20_000;
/// First upload time, 2008-01-01, in milliseconds. The videos are spread over 18 years.
const BEGUN: u64 = 1_199_145_600_000;
const YEARS: u64 = 18 * 365 * 86_400_000;
/// In a public archive, one of this many videos has left its site.
const GONE_INTERVAL: usize = 50;
/// Name of the group of a public archive.
pub const PUBLIC_GROUP: &str = "Archive";
/// Number of the first video of a public archive. The tags of the made-up site list only lower numbers.
pub const FIRST_PUBLIC_VIDEO: usize = 10_000_000;

/// Maximum time for indexing or listing a large archive. On a slow computer, that of a benchmark takes over ten minutes.
#[must_use]
pub fn indexing_limit() -> Duration {
    crate::cluster::deadline().max(Duration::from_secs(600))
}

/// Starts a node with one real video and this many generated ones. Also returns the seconds until the search found them all.
///
/// # Errors
/// When the node fails.
pub async fn large_node(videos: usize) -> Result<(Node, f64)> {
    let fixture = fixture().await?;
    let mut node = Node::at_with(&fixture, &["--encoders", "0"]).await?;
    let sample = sample(&node).await?;
    let seconds = multiply(&mut node, &sample.id, videos).await?;
    node.post("/api/v1/house", &json!({ "sign_up": "open" })).await?;
    Ok((node, seconds))
}

/// The same with all videos in a public group, whose page visitors get as their home page. Some have left their site.
///
/// # Errors
/// When the node fails.
pub async fn large_public_node(videos: usize) -> Result<(Node, f64)> {
    let mut node = Node::at_with(&fixture().await?, &["--encoders", "0"]).await?;
    node.post("/api/v1/groups", &json!({ "name": PUBLIC_GROUP, "private": false, "copies": 0 })).await?;
    let group = node.group(PUBLIC_GROUP).await?;
    let sample = sample_in(&node, group["id"].as_str().context("a group")?).await?;
    let remove_some = |number: usize, row: &mut VideoRow| {
        row.gone = number.is_multiple_of(GONE_INTERVAL).then_some(row.added);
    };
    let seconds =
        multiply_with(&mut node, &sample.id, FIRST_PUBLIC_VIDEO..FIRST_PUBLIC_VIDEO + videos, remove_some)
            .await?;
    Ok((node, seconds))
}

/// Adds generated videos that share the captures of a node's only video. Returns the seconds until the search found them all.
pub async fn multiply(node: &mut Node, video: &VideoId, videos: usize) -> Result<f64> {
    multiply_with(node, video, 0..videos, |_, _| {}).await
}

async fn multiply_with(
    node: &mut Node,
    video: &VideoId,
    numbers: Range<usize>,
    change: impl Fn(usize, &mut VideoRow),
) -> Result<f64> {
    node.stop().await?;
    let db = node.data().join("db");
    let store = Store::open(&db)?;
    let sample = store.get(&VIDEOS, video.as_str().as_bytes())?.context("the node has the video")?;
    let videos = numbers.len();
    write(&store, &sample, numbers, change)?;
    drop(store);
    let begun = clock::now();
    node.restart().await?;
    let all = async || Ok(node.get_as_admin("/api/v1/search").await?["total"] == videos + 1);
    node.until_within(indexing_limit(), "all videos are found", all).await?;
    Ok(clock::now().ms_since(begun) as f64 / 1000.0)
}

/// Archives a real video, so that all videos have an existing manifest.
pub async fn sample(node: &Node) -> Result<VideoRow> {
    sample_in(node, "public").await
}

async fn sample_in(node: &Node, group: &str) -> Result<VideoRow> {
    fixture().await?;
    let dir = TempDir::with_prefix("horahora-bench-")?;
    std::fs::copy(samples().await?.join("mini.mp4"), dir.path().join("film.mp4"))?;
    node.post("/api/v1/imports", &json!({ "dir": dir.path(), "group": group })).await?;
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

/// Writes generated videos into a database.
pub fn fill(db: &Path, sample: &VideoRow, videos: usize) -> Result<()> {
    fill_with(db, sample, videos, |_, _| {})
}

/// Writes generated videos into a database. `change` gets each video with its number first.
pub fn fill_with(
    db: &Path,
    sample: &VideoRow,
    videos: usize,
    change: impl Fn(usize, &mut VideoRow),
) -> Result<()> {
    write(&Store::open(db)?, sample, 0..videos, change)
}

fn write(
    store: &Store,
    sample: &VideoRow,
    numbers: Range<usize>,
    change: impl Fn(usize, &mut VideoRow),
) -> Result<()> {
    let (mut batch, mut rng) = (Transaction::begin(store), Rng::with_seed(1));
    for number in numbers {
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
pub fn zipf(rng: &mut Rng, max: usize) -> usize {
    let scale = (max as f64).ln();
    ((rng.f64() * scale).exp() as usize).min(max) - 1
}

/// The tag with this number.
pub fn tag(number: usize) -> String {
    format!("{}{number}", word(&mut Rng::with_seed(1_000_000 + number as u64)))
}

/// Random words, as in a title.
pub fn words(rng: &mut Rng, count: usize) -> String {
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
