//! Finds the captures that have a blob, because its address does not show them. Only `/blobs` and `/ipfs` need this, so the
//! index is in memory and stays empty until their first request.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::{
    catalogue::Catalogue,
    reuse::{Pass, Revision},
};
use horahora_protocol::{Cid, codec};
use horahora_storage::{
    db::{Changes, StoreError, blocking_wait},
    tables::MANIFESTS,
};
use horahora_system::clock;
use parking_lot::RwLock;
use smallvec::SmallVec;

/// Nearly every blob belongs to one capture.
pub(crate) type Captures = SmallVec<Cid, 1>;

/// The blobs that the stored manifests link.
#[derive(Debug)]
pub(crate) struct BlobIndex {
    catalogue: Catalogue,
    blobs: RwLock<Owners>,
    /// `None` until the first update.
    backlog: tokio::sync::Mutex<Option<Backlog>>,
}

/// The captures of each blob, by the first eight bytes of its hash. These take a quarter of the memory, and are too long to
/// match by chance.
#[derive(Debug, Default)]
struct Owners {
    captures: Vec<Cid>,
    places: BTreeMap<Cid, Place>,
    /// Sorted, under the first two bytes. A tree of all blobs would take twice the memory.
    lists: BTreeMap<[u8; 2], Vec<([u8; 6], Place)>>,
}

/// A position in [`Owners::captures`]. As bytes, it needs no padding.
type Place = [u8; 4];

impl Owners {
    fn of(&self, blob: &Cid) -> Captures {
        let (start, rest) = prefix(blob);
        let list = self.lists.get(&start).map_or(&[][..], Vec::as_slice);
        let from_first = list[list.partition_point(|(other, _)| *other < rest)..].iter();
        let matching = from_first.take_while(|(other, _)| *other == rest);
        matching.map(|(_, place)| self.captures[u32::from_be_bytes(*place) as usize]).collect()
    }

    fn add(&mut self, capture: Cid, blobs: &[Cid]) {
        let place = *self.places.entry(capture).or_insert_with(|| {
            let place =
                u32::try_from(self.captures.len()).expect("four billion captures do not fit into memory");
            self.captures.push(capture);
            place.to_be_bytes()
        });
        for (start, rest) in blobs.iter().map(prefix) {
            let list = self.lists.entry(start).or_default();
            if let Err(at) = list.binary_search(&(rest, place)) {
                if list.len() == list.capacity() {
                    // Doubling would leave a third of the memory unused.
                    list.reserve_exact(list.len() / 8 + 1);
                }
                list.insert(at, (rest, place));
            }
        }
    }
}

/// The manifests that are not in the index. An update that is cancelled leaves its remaining work here.
#[derive(Debug)]
struct Backlog {
    changes: Changes,
    unread: BTreeSet<Cid>,
    /// Those that this node did not store when they were read.
    absent: BTreeSet<Cid>,
    /// The latest search for absent ones that have arrived.
    search: Option<Pass>,
}

impl Backlog {
    fn begin(catalogue: &Catalogue) -> Result<Self, StoreError> {
        let changes = catalogue.store.follow(&[MANIFESTS.name()]);
        let keys = blocking_wait(|| catalogue.store.keys(&MANIFESTS, None, usize::MAX))?;
        let unread = keys.iter().filter_map(|key| Cid::from_bytes(key).ok()).collect();
        Ok(Self { changes, unread, absent: BTreeSet::new(), search: None })
    }

    /// Adds the manifests that are new or have arrived. Any visitor can cause this, so a long search is not repeated at once.
    fn update(&mut self, catalogue: &Catalogue) {
        self.unread.extend(self.changes.take().iter().filter_map(|key| Cid::from_bytes(&key[1..]).ok()));
        let (begun, rows) = (clock::steady(), self.absent.len());
        if self.search.is_some_and(|search| search.is_recent(begun)) {
            return;
        }
        let revision = Revision::of(catalogue);
        let arrived: Vec<Cid> =
            blocking_wait(|| self.absent.iter().copied().filter(|cid| catalogue.blobs().has(cid)).collect());
        for manifest in arrived {
            self.absent.remove(&manifest);
            self.unread.insert(manifest);
        }
        self.search = Some(Pass::end(revision, begun, rows));
    }
}

impl BlobIndex {
    pub(crate) fn new(catalogue: &Catalogue) -> Self {
        Self {
            catalogue: catalogue.clone(),
            blobs: RwLock::default(),
            backlog: tokio::sync::Mutex::default(),
        }
    }

    /// The captures that had a blob at the last update. The node may have forgotten some of them since.
    pub(crate) fn captures_with(&self, blob: &Cid) -> Captures {
        self.blobs.read().of(blob)
    }

    /// Adds the manifests that were stored since the last update.
    pub(crate) async fn update(&self) -> Result<(), StoreError> {
        let mut known = self.backlog.lock().await;
        let backlog = known.take().map_or_else(|| Backlog::begin(&self.catalogue), Ok)?;
        let backlog = known.insert(backlog);
        backlog.update(&self.catalogue);
        while let Some(manifest) = backlog.unread.first().copied() {
            if let Some(made) = self.catalogue.captures.manifest(&manifest)? {
                match self.catalogue.blobs().read_verified(manifest).await {
                    Ok(block) => {
                        let links = codec::links(&block).unwrap_or_default();
                        self.blobs.write().add(made.capture, &links);
                    }
                    Err(_) => _ = backlog.absent.insert(manifest),
                }
            }
            backlog.unread.remove(&manifest);
            tokio::task::coop::consume_budget().await;
        }
        Ok(())
    }
}

fn prefix(cid: &Cid) -> ([u8; 2], [u8; 6]) {
    (std::array::from_fn(|at| cid.hash()[at]), std::array::from_fn(|at| cid.hash()[2 + at]))
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[test]
    fn a_blob_has_each_of_its_captures_once() {
        let cid = |number: u32| Cid::of(Codec::DagCbor, &number.to_be_bytes());
        // Among 2,000 blobs, some share a list.
        let blobs: Vec<Cid> = (10..2_010).map(cid).collect();
        let mut owners = Owners::default();
        owners.add(cid(1), &blobs[..1_000]);
        owners.add(cid(2), &blobs[999..]);
        owners.add(cid(1), &blobs[..1_000]);
        assert!(blobs[..999].iter().all(|blob| owners.of(blob)[..] == [cid(1)]));
        assert_eq!(owners.of(&blobs[999])[..], [cid(1), cid(2)]);
        assert!(blobs[1_000..].iter().all(|blob| owners.of(blob)[..] == [cid(2)]));
        assert!(owners.of(&cid(3)).is_empty());
    }
}
