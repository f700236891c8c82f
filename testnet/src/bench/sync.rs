//! Measures how quickly a node downloads another node's feed on loopback. The limit is the minimum work: hash everything,
//! check one signature per batch, and write everything to disk.

use std::{fs, io::Write, path::Path, time::Duration};

use anyhow::{Context, Result};
use clap::Args;
use horahora_protocol::{
    Cid, Codec, NodeKey, Signed, Timestamp, codec,
    entry::{Body, Entry, Request},
    feed::{Feed, FeedId},
    group::Genesis,
    limits,
    message::EntryBlocks,
    moderation::Ratings,
};
use horahora_storage::{
    db::{Batch, Store},
    tables::{Block, ENTRIES, OWN_FEED, OWN_FEED_KEY, OwnFeed, entry_key},
};
use horahora_system::{clock, identity};
use serde::Serialize;
use serde_bytes::ByteBuf;

use crate::{cluster::Node, process};

/// Maximum time for the download of the feed.
const DEADLINE: Duration = Duration::from_secs(600);
/// Time of all entries.
const THEN: Timestamp = Timestamp(1_750_000_000_000);

/// Options of the benchmark.
#[derive(Debug, Clone, Args)]
pub(super) struct SyncOptions {
    /// Number of entries in the feed
    #[arg(long, default_value_t = 170_000)]
    entries: u64,
    /// Size of each body in bytes
    #[arg(long, default_value_t = 1024)]
    bytes: usize,
    /// Fill each entry with the age ratings of 1,000 videos instead
    #[arg(long, conflicts_with = "bytes")]
    ratings: bool,
}

/// Results of the benchmark.
#[derive(Debug, Clone, Serialize)]
pub(super) struct SyncFigures {
    /// Number of entries in the feed.
    entries: u64,
    /// Size of the entries with their bodies.
    bytes: u64,
    /// Entries per second of the limit: BLAKE3, one signature per batch, one `fdatasync` per batch.
    limit_per_s: f64,
    /// Entries per second between the nodes.
    node_per_s: f64,
    /// `node_per_s` divided by `limit_per_s`.
    of_limit: f64,
    /// Seconds from the receiver's first entry to its last.
    seconds: f64,
    /// Peak memory of the receiver in MB.
    peak_mb: u64,
}

impl std::fmt::Display for SyncFigures {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { entries, bytes, limit_per_s, node_per_s, of_limit, seconds, peak_mb } = self;
        writeln!(f, "{entries} entries, {:.1} MB", *bytes as f64 / 1e6)?;
        writeln!(
            f,
            "limit       {limit_per_s:>9.0} entries/s (BLAKE3, one signature and one fdatasync a batch)"
        )?;
        writeln!(f, "from a node {node_per_s:>9.0} entries/s = {of_limit:.2} of the limit, {seconds:.1} s")?;
        writeln!(f, "the taker's peak memory: {peak_mb} MB")
    }
}

/// Runs the benchmark.
///
/// # Errors
/// When a node does not start, or the download takes too long.
pub(super) async fn sync(options: &SyncOptions) -> Result<SyncFigures> {
    let dir = tempfile::TempDir::with_prefix("horahora-bench-")?;
    let (data, scratch) = (dir.path().join("maker"), dir.path().join("limit"));
    let made = write(&data, options).await?;
    let bytes = made
        .iter()
        .map(|blocks| (blocks.entry.len() + blocks.body.as_ref().map_or(0, |b| b.len())) as u64)
        .sum();
    let limit = limit(&made, &scratch)?;
    drop(made);
    let maker = Node::start_in(&data, &["--name", "maker"]).await?;
    let group = maker.get_as_admin("/api/v1/groups").await?[0]["id"].as_str().context("a group")?.to_owned();
    let fixture = crate::cluster::fixture().await?;
    let taker = Node::at_with(&fixture, &["--name", "taker", "--peer", &maker.address().await?]).await?;
    let path = format!("/api/v1/groups/{group}/members");
    let head = async || -> Result<Option<u64>> {
        let response =
            taker.http_request(reqwest::Method::GET, &path).bearer_auth(taker.token()).send().await?;
        if !response.status().is_success() {
            return Ok(None);
        }
        Ok(response.json::<serde_json::Value>().await?[0]["head"].as_u64())
    };
    let mut begun = None;
    let taken = taker.until_within(DEADLINE, "the feed is taken over", async || {
        let now = head().await?;
        if begun.is_none()
            && let Some(head) = now
        {
            begun = Some((clock::now(), head));
        }
        Ok(now == Some(options.entries - 1))
    });
    taken.await?;
    let (at, first) = begun.context("it began")?;
    let seconds = clock::now().ms_since(at).max(1) as f64 / 1000.0;
    let node = (options.entries - 1 - first) as f64 / seconds;
    let peak = process::memory(taker.pid(), "VmHWM:")?;
    Ok(SyncFigures {
        entries: options.entries,
        bytes,
        limit_per_s: limit,
        node_per_s: node,
        of_limit: node / limit,
        seconds,
        peak_mb: peak >> 20,
    })
}

/// Creates the data folder of a node with a long feed.
async fn write(data: &Path, options: &SyncOptions) -> Result<Vec<EntryBlocks>> {
    fs::create_dir_all(data)?;
    let key: NodeKey = identity::load_or_create(&data.join("identity.key"))?;
    let genesis = key.sign(Genesis {
        v: 1,
        founder: key.node_id(),
        name: "maker".to_owned(),
        public: true,
        at: THEN,
        nonce: vec![1; 16],
    });
    let (group, block) = genesis.block();
    let id = FeedId { group, node: key.node_id(), incarnation: THEN.0 };
    let (mut feed, mut made) = (Feed::new(id, None), Vec::new());
    let store = Store::open(&data.join("db"))?;
    let mut batch = Batch::default();
    for number in 0..options.entries {
        let body = body(number, options);
        let entry = ByteBuf::from(feed.append(&key, &body, THEN).block().1);
        let blocks = EntryBlocks { entry, body: Some(ByteBuf::from(body.block().1)) };
        batch.put(&ENTRIES, &entry_key(&id, number), &blocks);
        made.push(blocks);
        if made.len() % limits::BATCH_ENTRIES == 0 {
            store.write(std::mem::take(&mut batch))?;
        }
    }
    let own = OwnFeed {
        group,
        genesis: Block(block),
        group_name: "maker".to_owned(),
        incarnation: THEN.0,
        head: feed.head(),
        left: false,
    };
    batch.put(&OWN_FEED, OWN_FEED_KEY, &own);
    store.write(batch)?;
    store.durable().await?;
    Ok(made)
}

fn body(number: u64, options: &SyncOptions) -> Body {
    if options.ratings {
        let rating = |place| (Cid::of(Codec::DagCbor, format!("{number}/{place}").as_bytes()), false);
        return Body::Ratings(Ratings::of(&(0..limits::RATED).map(rating).collect::<Vec<_>>()));
    }
    let url = format!("https://videos.example/{number}?{}", "x".repeat(options.bytes.saturating_sub(60)));
    Body::Request(Request { v: 1, url, follow: false })
}

/// Entries per second of the minimum work.
fn limit(made: &[EntryBlocks], file: &Path) -> Result<f64> {
    let mut out = fs::File::create(file)?;
    let begun = clock::now();
    for batch in made.chunks(limits::BATCH_ENTRIES) {
        let mut bytes = Vec::new();
        for blocks in batch {
            for block in [Some(&blocks.entry), blocks.body.as_ref()].into_iter().flatten() {
                std::hint::black_box(Cid::of(Codec::DagCbor, block));
                bytes.extend_from_slice(block);
            }
        }
        let last = batch.last().context("a batch has entries")?;
        let signed: Signed<Entry> = codec::decode(&last.entry, limits::ENTRY_BYTES)?;
        signed.verify()?;
        out.write_all(&bytes)?;
        out.sync_data()?;
    }
    Ok(made.len() as f64 / (clock::now().ms_since(begun).max(1) as f64 / 1000.0))
}
