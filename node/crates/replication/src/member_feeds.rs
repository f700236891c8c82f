//! Keeps the feeds of other nodes in the blob folder, so that a rebuilt database lists their videos without them. A followed
//! group may be gone by then, and a mirror needs its entries for a takeover.
//!
//! The entries are no blobs, because a node whose entries are blobs here counts as using the same storage. The file is
//! replaced each time, so that it has no entry that the database has dropped or erased.

use std::{
    fs::File,
    io::{self, BufRead, BufReader, BufWriter, Read, Write},
    path::PathBuf,
    time::Duration,
};

use anyhow::Result;
use horahora_ledger::{
    catalogue::Catalogue,
    feeds::{AcceptError, Feeds},
};
use horahora_protocol::{
    codec,
    feed::{FeedId, Head},
    limits,
    message::EntryBlocks,
};
use horahora_storage::tables::{ENTRIES, entry_of, feed_key};
use horahora_system::{boxed, clock, file_system::rename_durably, tasks::spawn_blocking};
use serde_bytes::ByteBuf;
use tokio::{sync::watch, time::sleep};

use crate::others_data::OthersData;

/// Pause after a write, as a multiple of its duration. A large archive has some ten megabytes of entries.
const PAUSE_FACTOR: u64 = 100;
const MIN_PAUSE_MS: u64 = 1_000;
const MAX_PAUSE_MS: u64 = 600_000;
const MAX_RECORD_BYTES: usize = 2 * (limits::ENTRY_BYTES + limits::BODY_BYTES);

/// An entry with its key in the database. In the file, it follows its length as a `u32`.
type Record = (ByteBuf, EntryBlocks);

/// Writes the file after each change of the feeds.
pub async fn keep_current(catalogue: Catalogue, feeds: Feeds, mut recalls: watch::Receiver<()>) {
    let mut moved = feeds.moved();
    let mut written = None;
    loop {
        let begun = clock::steady();
        match update(&catalogue, &feeds, written.as_deref()).await {
            Ok(heads) => written = Some(heads),
            Err(error) => {
                tracing::warn!("could not copy the feeds of the members to the blob folder: {error}")
            }
        }
        let pause_ms = (clock::steady().ms_since(begun) * PAUSE_FACTOR).clamp(MIN_PAUSE_MS, MAX_PAUSE_MS);
        sleep(Duration::from_millis(pause_ms)).await;
        tokio::select! {
            Ok(()) = moved.changed() => {}
            // A take-back erases entries without moving a head.
            Ok(()) = recalls.changed() => written = None,
            else => return,
        }
    }
}

/// Writes the file unless it has these heads already. Returns the current heads.
async fn update(
    catalogue: &Catalogue,
    feeds: &Feeds,
    written: Option<&[(FeedId, Head)]>,
) -> Result<Vec<(FeedId, Head)>> {
    let mut heads = Vec::new();
    for view in catalogue.groups().all() {
        heads.extend(feeds.remote_heads(&view.id)?);
    }
    if Some(heads.as_slice()) != written && !catalogue.blobs().is_disk_missing() {
        let catalogue = catalogue.clone();
        let ids: Vec<_> = heads.iter().map(|(feed, _)| *feed).collect();
        spawn_blocking(move || write(&catalogue, &ids).and_then(|()| OthersData::write(&catalogue)))
            .await??;
    }
    Ok(heads)
}

/// Applies the stored entries that the database lacks, and returns whether there may have been any. Each is verified like one from
/// the network. Call it before [`keep_current`], which replaces the file.
#[boxed]
pub async fn restore(catalogue: &Catalogue, feeds: &Feeds) -> bool {
    let mut has_new = false;
    loop {
        match restore_once(catalogue, feeds).await {
            // The entries of one feed admit the writer of another.
            Ok(true) => has_new = true,
            Ok(false) => return has_new,
            Err(error) => {
                tracing::warn!(
                    "could not restore all videos of other members; they return when a member connects: {error}"
                );
                return true;
            }
        }
    }
}

/// Returns whether there were new entries.
async fn restore_once(catalogue: &Catalogue, feeds: &Feeds) -> Result<bool> {
    let mut file = match File::open(path(catalogue)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        file => BufReader::new(file?),
    };
    let mut has_new = false;
    let mut next = read_record(&mut file)?;
    while let Some((feed, ..)) = next {
        let first = feeds.head(&feed)?.map_or(0, |head| head.seq + 1);
        let mut blocks = Vec::new();
        while let Some((_, seq, entry)) =
            next.take_if(|(of, ..)| *of == feed && blocks.len() < limits::BATCH_ENTRIES)
        {
            blocks.extend((seq >= first).then_some(entry));
            next = read_record(&mut file)?;
        }
        match feeds.accept(feed, &blocks).await {
            Ok(new) => has_new |= new > 0,
            Err(AcceptError::NotAllowed) => {}
            Err(error) => {
                tracing::warn!(group = %feed.group, "could not restore the feed of a member: {error}")
            }
        }
    }
    Ok(has_new)
}

fn write(catalogue: &Catalogue, feeds: &[FeedId]) -> Result<()> {
    let scratch = catalogue.blobs().scratch()?;
    let temporary = scratch.path().join("feeds");
    let mut out = BufWriter::new(File::create(&temporary)?);
    for feed in feeds {
        for page in catalogue.store.pages(&ENTRIES, &feed_key(feed), limits::BATCH_ENTRIES) {
            for (key, blocks) in page? {
                let record = codec::encode::<Record>(&(key.into(), blocks));
                out.write_all(&(record.len() as u32).to_le_bytes())?;
                out.write_all(&record)?;
            }
        }
    }
    out.flush()?;
    out.get_ref().sync_data()?;
    Ok(rename_durably(&temporary, &path(catalogue))?)
}

fn read_record(file: &mut impl BufRead) -> Result<Option<(FeedId, u64, EntryBlocks)>> {
    if file.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let mut length = [0; 4];
    file.read_exact(&mut length)?;
    let mut record = Vec::new();
    file.by_ref().take(u32::from_le_bytes(length).into()).read_to_end(&mut record)?;
    let (key, blocks): Record = codec::decode(&record, MAX_RECORD_BYTES)?;
    Ok(entry_of(&key).map(|(feed, seq)| (feed, seq, blocks)))
}

/// Nodes in one folder each have their own file.
fn path(catalogue: &Catalogue) -> PathBuf {
    catalogue.blobs().dir().join(format!("feeds-{}", catalogue.me()))
}
