//! Applies the recorded entries of the local group, and of groups whose entries no member has. This node's own belong to earlier
//! incarnations of its feeds, so its new entries cannot conflict with them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use horahora_ledger::{
    apply::requests,
    catalogue::{Catalogue, Transaction},
    feeds::{AcceptError, Feeds, membership},
    groups::local_group,
};
use horahora_protocol::{
    Cid, Codec, NodeKey,
    entry::{Body, kind_of},
    feed::FeedId,
    group::GroupId,
    limits,
    message::EntryBlocks,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{MAX_SNAPSHOT_ENTRY_BYTES, Record, Store, StoreError},
    tables::{CAPTURES, ENTRIES, entry_of},
};

/// Entries per write.
const BATCH: StepLimit = StepLimit::new("restored entries", limits::BATCH_ENTRIES, 1..=8);

/// The records of each feed, by the numbers of their entries.
type Chains<'a> = BTreeMap<FeedId, BTreeMap<u64, &'a Record>>;

/// Whether the records have an entry that the database lacks and needs.
pub(super) fn has_unknown(store: &Store, records: &[Record]) -> Result<bool, StoreError> {
    for key in needed(store, records)?.values().flat_map(BTreeMap::values).filter_map(|record| record.key()) {
        if store.get(&ENTRIES, key)?.is_none() {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(super) async fn apply(catalogue: &Catalogue, feeds: &Feeds, records: &[Record]) -> Result<()> {
    let local = catalogue.groups().local();
    let (local_chains, other_chains): (Chains<'_>, Chains<'_>) =
        needed(&catalogue.store, records)?.into_iter().partition(|(feed, _)| feed.group == local);
    if !local_chains.is_empty() {
        membership::local_group(feeds).await?;
    }
    let mut revisions = BTreeMap::<Cid, Revisions>::new();
    for (feed, chain) in &local_chains {
        apply_chain(catalogue, feeds, (*feed, chain), Some(&mut revisions)).await?;
    }
    for (capture, both) in revisions.into_iter().filter(|(_, both)| !both.known.is_empty()) {
        set_revisions(catalogue, &capture, both.ordered())?;
    }
    // The entries of one feed may admit the writer of another.
    let mut has_new = true;
    while has_new {
        has_new = false;
        for (feed, chain) in &other_chains {
            has_new |= apply_chain(catalogue, feeds, (*feed, chain), None).await?;
        }
    }
    Ok(catalogue.blobs().sync().await?)
}

/// The groups for whose entries the snapshot at members has space. A part of a group would restore an earlier state.
/// The `local` group gets the remaining space if it has a subscription, which has no video that could count as unsafe.
pub(super) fn small_groups(store: &Store, local: Option<GroupId>) -> Result<BTreeSet<GroupId>, StoreError> {
    let mut sizes = Vec::new();
    for group in store.decisions().logged_groups()? {
        sizes.push((store.decisions().entry_bytes(&group)?, group));
    }
    let mut groups = fitting(sizes.clone(), MAX_SNAPSHOT_ENTRY_BYTES);
    let used: usize = sizes.iter().filter(|(_, group)| groups.contains(group)).map(|(bytes, _)| bytes).sum();
    if let Some(local) = local
        && used + store.decisions().entry_bytes(&local)? <= MAX_SNAPSHOT_ENTRY_BYTES
        && has_subscription(store, &local)?
    {
        groups.insert(local);
    }
    Ok(groups)
}

/// Reads all entries of the group, which must be small.
fn has_subscription(store: &Store, group: &GroupId) -> Result<bool, StoreError> {
    for (_, blocks) in store.scan(&ENTRIES, &group.to_bytes(), None, usize::MAX)? {
        if let Some((_, row)) = requests::find(store, &Cid::of(Codec::DagCbor, &blocks.entry))?
            && requests::options_of(&row).follow
            && !requests::is_local(&row.url)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Removes the entries of all groups but the local one.
pub fn retain_local_entries(key: &NodeKey, records: &mut Vec<Record>) {
    let local = local_group(key);
    records.retain(|record| !record.is_in(&ENTRIES) || group_of(record) == Some(local));
}

/// As many groups as possible within a size.
fn fitting(mut sizes: Vec<(usize, GroupId)>, mut free_bytes: usize) -> BTreeSet<GroupId> {
    sizes.sort_unstable();
    let take = |(bytes, group): (usize, GroupId)| {
        free_bytes = free_bytes.checked_sub(bytes)?;
        Some(group)
    };
    sizes.into_iter().map_while(take).collect()
}

fn place_of(record: &Record) -> Option<(FeedId, u64)> {
    entry_of(record.key().filter(|_| record.is_in(&ENTRIES))?)
}

fn group_of(record: &Record) -> Option<GroupId> {
    place_of(record).map(|(feed, _)| feed.group)
}

/// The log also has the first entries of groups that have members by now. Alone, they would undo the later ones.
fn needed<'a>(store: &Store, records: &'a [Record]) -> Result<Chains<'a>, StoreError> {
    let mut chains = Chains::new();
    for record in records {
        if let Some((feed, seq)) = place_of(record) {
            chains.entry(feed).or_default().insert(seq, record);
        }
    }
    for group in chains.keys().map(|feed| feed.group).collect::<BTreeSet<_>>() {
        if !store.decisions().is_logged_with(&group, records)? {
            chains.retain(|feed, _| feed.group != group);
        }
    }
    Ok(chains)
}

/// Returns whether the feed has grown. `revisions` collects those of its captures.
async fn apply_chain(
    catalogue: &Catalogue,
    feeds: &Feeds,
    (feed, chain): (FeedId, &BTreeMap<u64, &Record>),
    mut revisions: Option<&mut BTreeMap<Cid, Revisions>>,
) -> Result<bool> {
    let mut has_grown = false;
    loop {
        let next = feeds.head(&feed)?.map_or(0, |head| head.seq + 1);
        let blocks = following(chain, next);
        // The feed that this node writes now is never wanted.
        if blocks.is_empty() || !feeds.wants(&feed, next).await {
            return Ok(has_grown);
        }
        if let Some(revisions) = revisions.as_deref_mut() {
            note_revisions(catalogue, &blocks, revisions)?;
        }
        // A rebuild reads this node's own entries from the blobs.
        if feed.node == feeds.me() {
            let copies: Vec<_> =
                blocks.iter().flat_map(|one| one.body.iter().chain([&one.entry])).cloned().collect();
            for block in copies {
                catalogue.blobs().put_copy(Cid::of(Codec::DagCbor, &block), block.into_vec()).await?;
            }
        }
        match feeds.accept(feed, &blocks).await {
            Err(AcceptError::Store(error)) => return Err(error.into()),
            Err(error) => {
                tracing::warn!("could not apply all recorded entries of this node: {error}");
                return Ok(has_grown);
            }
            Ok(0) => return Ok(has_grown),
            Ok(_) => has_grown = true,
        }
    }
}

/// The entries for one write. Those after a gap cannot be verified.
fn following(chain: &BTreeMap<u64, &Record>, next: u64) -> Vec<EntryBlocks> {
    let read = |seq: u64| chain.get(&seq)?.read(&ENTRIES).map(|(_, blocks)| blocks);
    (next..).map_while(read).take(BATCH.get()).collect()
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
    fn a_snapshot_has_the_smallest_groups_whole() {
        let [small, medium, large] = [b"a", b"b", b"c"].map(|name| Cid::of(Codec::DagCbor, name));
        let sizes = vec![(7, large), (2, small), (4, medium)];
        assert_eq!(fitting(sizes.clone(), 12), BTreeSet::from([small, medium]));
        assert!(fitting(sizes, 1).is_empty());
    }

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
