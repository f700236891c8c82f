//! Reads the entries that this node has accepted or written.

use horahora_protocol::{
    Cid, Codec,
    entry::{Body, Entry, decode_accepted},
    message::EntryBlocks,
    step_limit::StepLimit,
};
use horahora_storage::{
    db::{Store, StoreError},
    tables::ENTRIES,
};

/// Entries per database read. A part of a listing has up to 48 kB.
const PAGE: StepLimit = StepLimit::new("stored entries", 100, 1..=5);

/// An entry whose signature was checked before it was stored, with its body.
#[derive(Debug, Clone)]
pub(crate) struct StoredEntry {
    pub(crate) id: Cid,
    pub(crate) entry: Entry,
    pub(crate) body: Body,
}

impl StoredEntry {
    /// `None` if the body is withheld or of a later version, or if the entry is not wanted.
    pub(crate) fn decode(blocks: &EntryBlocks, is_wanted: impl Fn(&Entry) -> bool) -> Option<Self> {
        let entry = decode_accepted(&blocks.entry).filter(is_wanted)?;
        let body = Body::decode(&entry.kind, blocks.body.as_ref()?).ok()?;
        Some(Self { id: Cid::of(Codec::DagCbor, &blocks.entry), entry, body })
    }
}

/// The wanted entries whose keys start with `prefix` and follow `after`. Each feed is in order.
pub(crate) fn read<'a>(
    store: &'a Store,
    prefix: Vec<u8>,
    mut after: Option<Vec<u8>>,
    is_wanted: &'a dyn Fn(&Entry) -> bool,
) -> impl Iterator<Item = Result<StoredEntry, StoreError>> + 'a {
    let mut page = Vec::new().into_iter();
    std::iter::from_fn(move || {
        loop {
            if let Some(stored) = page.find_map(|(_, blocks)| StoredEntry::decode(&blocks, is_wanted)) {
                return Some(Ok(stored));
            }
            let rows = match store.scan(&ENTRIES, &prefix, after.as_deref(), PAGE.get()) {
                Ok(rows) => rows,
                Err(error) => return Some(Err(error)),
            };
            after = Some(rows.last()?.0.clone());
            page = rows.into_iter();
        }
    })
}
