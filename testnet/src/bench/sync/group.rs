//! A group whose members have downloaded a tag. Each video has the entries of a real download: an item in a listing, a capture,
//! its revision with previews, its rating, and another member's confirmation. No manifest or media exists, because a newcomer
//! lists and searches videos without them.

use std::{fs, path::Path, sync::Arc};

use anyhow::Result;
use fastrand::Rng;
use horahora_ledger::{
    catalogue::Catalogue,
    feeds::{Feeds, membership},
};
use horahora_protocol::{
    Cid, Codec, NodeKey, Timestamp,
    entry::{About, Body, Capture, Confirmation, Listed, Listing, Request},
    feed::{Feed, FeedId},
    group::Role,
    limits,
    manifest::{Blob, Creator},
    message::EntryBlocks,
    moderation::Ratings,
    summary::Summary,
};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store},
    tables::{ENTRIES, FEEDS, entry_key, feed_key},
};
use horahora_system::{clock, identity};
use serde_bytes::ByteBuf;

use crate::large_archive::{CREATORS_OF, TAGS, tag, words, zipf};

pub(super) const NAME: &str = "Archive";
const AUTHORS: u8 = 8;
/// The time between two downloads.
const STEP_MS: u64 = 10_000;

/// A member that is offline.
struct Author {
    key: NodeKey,
    feed: Feed,
}

impl Author {
    /// Returns the address of the new entry.
    fn append(&mut self, body: &Body, at: Timestamp, batch: &mut Batch) -> Cid {
        let entry = self.feed.append(&self.key, body, at);
        let (id, block) = entry.block();
        let blocks = EntryBlocks { entry: ByteBuf::from(block), body: Some(ByteBuf::from(body.block().1)) };
        batch.put(&ENTRIES, &entry_key(&self.feed.id(), entry.seq), &blocks);
        if let Some(head) = self.feed.head() {
            batch.put(&FEEDS, &feed_key(&self.feed.id()), &head);
        }
        id
    }
}

/// Creates the founder's data folder, and returns its database. The founder only passes the entries on, so they are not applied.
pub(super) async fn write(data: &Path, videos: usize) -> Result<Store> {
    fs::create_dir_all(data)?;
    let key = Arc::new(identity::load_or_create(&data.join("identity.key"))?);
    let store = Store::open(&data.join("db"))?;
    let catalogue = Catalogue::open(store.clone(), Blobs::open(&data.join("blobs"))?, &key).await?;
    let feeds = Feeds::open(key, catalogue, "founder").await?;
    let group = membership::create(&feeds, NAME, false, 0).await?;
    let mut authors = Vec::new();
    for number in 1..=AUTHORS {
        let key = NodeKey::from_secret(&[number; 32]);
        membership::rule(&feeds, &group, &key.node_id(), Some(Role::Member)).await?;
        authors.push(Author {
            feed: Feed::new(FeedId { group, node: key.node_id(), incarnation: 1 }, None),
            key,
        });
    }
    let (mut rng, mut batch) = (Rng::with_seed(1), Batch::default());
    let first = Timestamp(clock::now().0 - STEP_MS * videos as u64);
    let url = "https://www.nicovideo.jp/tag/archive".to_owned();
    let request = authors[0].append(&Body::Request(Request { v: 1, url, follow: false }), first, &mut batch);
    for start in (0..videos).step_by(limits::LISTED) {
        let (at, end) = (first.plus_ms(STEP_MS * start as u64), videos.min(start + limits::LISTED));
        let captures =
            (start..end).map(|number| capture(number, at, &mut rng)).collect::<Result<Vec<_>>>()?;
        let items = captures.iter().map(listed).collect();
        let listing =
            Listing { v: 1, request, n: 0, title: Some(NAME.to_owned()), items, last: end == videos };
        authors[0].append(&Body::Listing(listing), at, &mut batch);
        for capture in captures {
            let author = rng.usize(..authors.len());
            let (video, manifest) = (capture.video.clone(), capture.manifest);
            let rating = Body::Ratings(Ratings::of(&[(capture.capture, false)]));
            let revision = Capture { manifest: address(Codec::DagCbor, &mut rng), ..capture.clone() };
            for body in [Body::Capture(capture), rating, Body::Capture(revision)] {
                authors[author].append(&body, at, &mut batch);
            }
            let confirmation = Body::Confirmation(Confirmation { v: 1, video, manifest, good: true });
            authors[(author + 1) % usize::from(AUTHORS)].append(&confirmation, at, &mut batch);
        }
        store.write(std::mem::take(&mut batch))?;
    }
    store.durable().await?;
    Ok(store)
}

fn capture(number: usize, at: Timestamp, rng: &mut Rng) -> Result<Capture> {
    // The order of a listing says nothing about the IDs of most sites. The factor is coprime to the modulus, so no ID repeats.
    let id = format!("sm{}", 10_000_000 + number as u64 * 12_345_679 % 30_000_000);
    let (creator, title_words) = (zipf(rng, CREATORS_OF), rng.usize(3..9));
    let summary = Summary {
        title: words(rng, title_words),
        creator: Some(Creator {
            name: words(&mut Rng::with_seed(creator as u64), 1),
            id: Some(creator.to_string()),
            url: Some(format!("https://www.nicovideo.jp/user/{creator}")),
        }),
        tags: (0..rng.usize(3..11)).map(|_| tag(zipf(rng, TAGS))).collect(),
        published_at: Some(Timestamp(rng.u64(at.0 * 3 / 4..at.0))),
        duration_ms: rng.u64(10_000..600_000),
        audio_only: false,
        poster: Some(Blob { cid: address(Codec::Raw, rng), bytes: rng.u64(5_000..50_000) }),
        bytes: rng.u64(1 << 20..100 << 20),
        height: Some(720),
        bit_rate: Some(rng.u64(500_000..4_000_000)),
    };
    let tools = [("ffmpeg", "8.0"), ("horahora", "0.5.0"), ("yt-dlp", "2026.12.01")];
    Ok(Capture {
        v: 2,
        capture: address(Codec::DagCbor, rng),
        video: format!("niconico:{id}").parse()?,
        source_url: format!("https://www.nicovideo.jp/watch/{id}"),
        fetched_at: at,
        tools: tools.map(|(tool, version)| (tool.to_owned(), version.to_owned())).into(),
        info: Some(address(Codec::Raw, rng)),
        original: vec![address(Codec::Raw, rng), address(Codec::Raw, rng)],
        manifest: address(Codec::DagCbor, rng),
        summary: Some(summary),
        missing: Vec::new(),
    })
}

/// Sites list no tags.
fn listed(capture: &Capture) -> Listed {
    let Summary { title, creator, published_at, duration_ms, .. } =
        capture.summary.clone().unwrap_or_default();
    Listed {
        video: capture.video.clone(),
        url: capture.source_url.clone(),
        title: Some(title),
        about: Some(About { creator, tags: Vec::new(), published_at, duration_ms }),
    }
}

fn address(codec: Codec, rng: &mut Rng) -> Cid {
    Cid::of(codec, &rng.u128(..).to_be_bytes())
}
