//! Applies entries that arrived before this node became a member.

use horahora_protocol::{
    Verified,
    entry::{Body, Entry, kind_of},
    group::GroupId,
    message::EntryBlocks,
};
use horahora_storage::{
    db::StoreError,
    tables::{CLAIMS, ClaimRow, ENTRIES, claim_key, entry_of},
};
use horahora_system::boxed;

use crate::{
    catalogue::Transaction,
    feeds::{Feeds, verified_entry},
};

/// Entries per database read. A part of a listing has up to 48 kB.
const PAGE: usize = 100;

/// Applies the requests and listings of other members again. They had no effect on arrival if this node was not a
/// member yet, because only members share the work.
#[boxed]
pub async fn reapply(feeds: &Feeds, group: &GroupId) -> Result<(), StoreError> {
    if feeds.store.get(&CLAIMS, &reapplied_key(group))?.is_some() {
        return Ok(());
    }
    let Some(view) = feeds.groups.get(group) else { return Ok(()) };
    let _one = feeds.accepting.lock().await;
    let me = feeds.key.node_id();
    // The order matters: changes and listings need their request.
    for kind in ["request", "request-change", "listing"] {
        for page in feeds.store.pages(&ENTRIES, &group.to_bytes(), PAGE) {
            let page = page?;
            let mut tx = Transaction::begin(&feeds.store);
            for (_, row) in
                page.iter().filter(|(key, _)| entry_of(key).is_none_or(|(feed, _)| feed.node != me))
            {
                if let Some((entry, body)) = read(row, kind) {
                    feeds.catalogue.apply(&view, &entry, &body, &mut tx)?;
                }
                if tx.is_full() {
                    tx.commit()?;
                }
            }
            tx.commit()?;
        }
    }
    feeds.store.put(&CLAIMS, &reapplied_key(group), &ClaimRow { granted: None, own: None })
}

/// Key of the marker that [`reapply`] is done for a group: an empty row in the table of claims, under a name
/// that no job has.
///
/// The marker is needed exactly as long as the claims: it is read before the group's first claim, and a rebuilt
/// database has neither.
fn reapplied_key(group: &GroupId) -> Vec<u8> {
    // The name on disk.
    claim_key(group, "learned")
}

/// Decodes an entry and its body if the entry has this kind.
fn read(row: &EntryBlocks, kind: &str) -> Option<(Verified<Entry>, Body)> {
    // Checking a signature takes ten times as long as reading the kind.
    kind_of(&row.entry).filter(|found| found == kind)?;
    let entry = verified_entry(&row.entry)?;
    let body = Body::decode(kind, row.body.as_ref()?).ok()?;
    Some((entry, body))
}
