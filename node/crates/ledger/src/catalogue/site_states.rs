//! The times at which members found a video removed from its original site, or back on it. The video's row has only the latest.

use horahora_protocol::{
    Timestamp, VideoId,
    entry::{Body, kind_of},
    group::GroupId,
    limits,
};
use horahora_storage::{
    db::{Batch, Store, StoreError, Table},
    tables::ENTRIES,
};
use serde::{Deserialize, Serialize};

use crate::{feeds::verified_entry, groups::Groups};

/// The states of each video in order, under its id.
const SITE_STATES: Table<Vec<SiteState>> = Table::named("site_states");
/// Key of an empty row that exists once the entries that earlier versions stored were read. No video has this id.
const INDEXED_KEY: &[u8] = b"indexed";
/// Maximum number of states per video, because any member can publish them. The latest ones stay.
const MAX_STATES: usize = 128;
const ENTRY_KIND: &str = "origin";

/// The content of one `origin` entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SiteState {
    /// Time of the entry, by its author's clock.
    pub at: Timestamp,
    /// The group in which the entry was published.
    pub group: GroupId,
    pub is_gone: bool,
}

/// The states of a video, oldest first.
pub fn of(store: &Store, video: &VideoId) -> Result<Vec<SiteState>, StoreError> {
    Ok(store.get(&SITE_STATES, video.as_str().as_bytes())?.unwrap_or_default())
}

/// Adds a state. The result does not depend on the order in which entries arrive.
pub fn record(store: &Store, video: &VideoId, state: SiteState, batch: &mut Batch) -> Result<(), StoreError> {
    let key = video.as_str().as_bytes();
    let mut states = store.get_after(batch, &SITE_STATES, key)?.unwrap_or_default();
    if let Err(index) = states.binary_search(&state) {
        states.insert(index, state);
        if states.len() > MAX_STATES {
            states.remove(0);
        }
        batch.put(&SITE_STATES, key, &states);
    }
    Ok(())
}

/// Records the entries that earlier versions stored, once per database.
pub(super) fn index_stored_entries(store: &Store, groups: &Groups) -> Result<(), StoreError> {
    if store.get(&SITE_STATES, INDEXED_KEY)?.is_some() {
        return Ok(());
    }
    let mut batch = Batch::default();
    for page in store.pages(&ENTRIES, b"", limits::BATCH_ENTRIES) {
        // A damaged entry must not prevent the start. The next start tries again.
        let Ok(page) = page else { return store.write(batch) };
        for (_, row) in page {
            if kind_of(&row.entry).is_some_and(|kind| kind == ENTRY_KIND)
                && let Some(entry) = verified_entry(&row.entry)
                && groups.counts(&entry.group, &entry.node)
                && let Some(body) = &row.body
                && let Ok(Body::Origin(origin)) = Body::decode(ENTRY_KIND, body)
            {
                let state = SiteState { at: entry.at, group: entry.group, is_gone: origin.gone };
                record(store, &origin.video, state, &mut batch)?;
            }
        }
    }
    batch.put(&SITE_STATES, INDEXED_KEY, &Vec::new());
    store.write(batch)
}
