//! Applies recorded entries of the local group. They belong to earlier incarnations of the feed, so the node's new entries
//! cannot conflict with them.

use std::collections::BTreeMap;

use anyhow::Result;
use horahora_ledger::{
    catalogue::{Catalogue, Transaction},
    feeds::{AcceptError, Feeds, membership},
};
use horahora_protocol::{
    Cid, Codec,
    entry::{Body, kind_of},
    feed::FeedId,
    limits,
    message::EntryBlocks,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Record, Store, StoreError},
    tables::{CAPTURES, ENTRIES, entry_of},
};

/// Entries per write.
const BATCH: StepLimit = StepLimit::new("restored entries", limits::BATCH_ENTRIES, 1..=8);

/// Whether the records have an entry that the database lacks.
pub(super) fn has_unknown(store: &Store, records: &[Record]) -> Result<bool, StoreError> {
    for key in records.iter().filter(|record| record.is_in(&ENTRIES)).filter_map(Record::key) {
        if store.get(&ENTRIES, key)?.is_none() {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) async fn apply(catalogue: &Catalogue, feeds: &Feeds, records: &[Record]) -> Result<()> {
    let group = membership::local_group(feeds).await?;
    let mut chains = BTreeMap::<u64, BTreeMap<u64, EntryBlocks>>::new();
    for (key, blocks) in records.iter().filter_map(|record| record.read(&ENTRIES)) {
        if let Some((feed, seq)) = entry_of(key) {
            chains.entry(feed.incarnation).or_default().insert(seq, blocks);
        }
    }
    let written = feeds.own_head_in(&group).await.map(|(feed, _)| feed.incarnation);
    let mut revisions = BTreeMap::<Cid, Revisions>::new();
    for (incarnation, mut chain) in
        chains.into_iter().filter(|(incarnation, _)| Some(*incarnation) != written)
    {
        let feed = FeedId { group, node: feeds.me(), incarnation };
        let next = feeds.head(&feed)?.map_or(0, |head| head.seq + 1);
        // Entries after a gap cannot be verified.
        let blocks: Vec<_> = (next..).map_while(|seq| chain.remove(&seq)).collect();
        for blocks in blocks.chunks(BATCH.get()) {
            note_revisions(catalogue, blocks, &mut revisions)?;
            // A rebuild reads the entries from the blobs.
            let copies: Vec<_> =
                blocks.iter().flat_map(|one| one.body.iter().chain([&one.entry])).cloned().collect();
            for block in copies {
                catalogue.blobs().put_copy(Cid::of(Codec::DagCbor, &block), block.into_vec()).await?;
            }
            match feeds.accept(feed, blocks).await {
                Err(AcceptError::Store(error)) => return Err(error.into()),
                Err(error) => {
                    tracing::warn!("could not apply all recorded entries of this node: {error}");
                    break;
                }
                Ok(_) => {}
            }
        }
    }
    for (capture, both) in revisions.into_iter().filter(|(_, both)| !both.known.is_empty()) {
        set_revisions(catalogue, &capture, both.ordered())?;
    }
    Ok(catalogue.blobs().sync().await?)
}

/// Replaces the revisions of a capture. The last one is the current one.
pub fn set_revisions(catalogue: &Catalogue, capture: &Cid, revisions: Vec<Cid>) -> Result<(), StoreError> {
    let mut tx = Transaction::begin(&catalogue.store);
    let Some(mut row) = catalogue.captures.row(capture)? else { return Ok(()) };
    row.revisions = revisions;
    tx.put(&CAPTURES, &capture.to_bytes(), &row);
    if let Some(mut video) = catalogue.video(&row.video)? {
        catalogue.captures.show(&mut video, &mut tx)?;
        tx.put_video(&video);
    }
    tx.commit()
}

/// The revisions of one capture.
#[derive(Debug)]
struct Revisions {
    /// From the feeds of other groups, or from a backup.
    known: Vec<Cid>,
    recorded: Vec<Cid>,
}

impl Revisions {
    /// Sharing repeats the latest revision in the new group. Recorded ones before that are older than all of that group.
    fn ordered(self) -> Vec<Cid> {
        let shared = self.recorded.iter().rposition(|revision| self.known.contains(revision));
        let (before, after) = self.recorded.split_at(shared.unwrap_or_default());
        let is_new = |revision: &&Cid| !self.known.contains(revision);
        before.iter().filter(is_new).chain(&self.known).chain(after.iter().filter(is_new)).copied().collect()
    }
}

fn note_revisions(
    catalogue: &Catalogue,
    blocks: &[EntryBlocks],
    revisions: &mut BTreeMap<Cid, Revisions>,
) -> Result<(), StoreError> {
    for EntryBlocks { entry, body } in blocks {
        let body = kind_of(entry).zip(body.as_ref()).and_then(|(kind, body)| Body::decode(&kind, body).ok());
        let Some(Body::Capture(body)) = body else { continue };
        let known = catalogue.captures.revisions(&body.capture)?;
        let both = revisions.entry(body.capture).or_insert(Revisions { known, recorded: Vec::new() });
        if !both.recorded.contains(&body.manifest) {
            both.recorded.push(body.manifest);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revisions_of_two_feeds_get_the_order_of_their_creation() {
        let cids =
            |names: &str| names.bytes().map(|name| Cid::of(Codec::DagCbor, &[name])).collect::<Vec<_>>();
        for (known, recorded, expected) in
            [("23", "12", "123"), ("12", "3", "123"), ("23", "124", "1234"), ("2", "12", "12")]
        {
            assert_eq!(Revisions { known: cids(known), recorded: cids(recorded) }.ordered(), cids(expected));
        }
    }
}
