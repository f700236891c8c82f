//! Finds the captures that have a blob, because its address does not show them. Only `/blobs` and `/ipfs` need this, so the
//! index is in memory and stays empty until their first request.

use std::collections::{BTreeMap, BTreeSet};

use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::{Cid, codec};
use horahora_storage::{db::StoreError, tables::MANIFESTS};
use parking_lot::RwLock;
use smallvec::SmallVec;

/// Manifests per database read.
const PAGE: usize = 500;

/// The start of a blob's hash. It takes a quarter of the memory, and is too long to match by chance.
type Prefix = [u8; 8];

/// Nearly every blob belongs to one capture.
pub(crate) type Captures = SmallVec<Cid, 1>;

/// The blobs that the stored manifests link.
#[derive(Debug)]
pub(crate) struct BlobIndex {
    catalogue: Catalogue,
    /// Sorted, for each capture.
    blobs: RwLock<BTreeMap<Cid, Box<[Prefix]>>>,
    /// The manifests that are in the index.
    indexed: tokio::sync::Mutex<BTreeSet<Cid>>,
}

impl BlobIndex {
    pub(crate) fn new(catalogue: &Catalogue) -> Self {
        Self {
            catalogue: catalogue.clone(),
            blobs: RwLock::default(),
            indexed: tokio::sync::Mutex::default(),
        }
    }

    /// The captures that had a blob at the last update. The node may have forgotten some of them since.
    pub(crate) fn captures_with(&self, blob: &Cid) -> Captures {
        let wanted = prefix(blob);
        let blobs = self.blobs.read();
        blobs
            .iter()
            .filter(|(_, all)| all.binary_search(&wanted).is_ok())
            .map(|(capture, _)| *capture)
            .collect()
    }

    /// Adds the manifests that were stored since the last update.
    pub(crate) async fn update(&self) -> Result<(), StoreError> {
        let mut indexed = self.indexed.lock().await;
        for page in self.catalogue.store.pages(&MANIFESTS, b"", PAGE) {
            for (key, made) in page? {
                let Some(manifest) = Cid::from_bytes(&key).ok().filter(|cid| !indexed.contains(cid)) else {
                    continue;
                };
                let Ok(block) = self.catalogue.blobs().read_verified(manifest).await else { continue };
                self.add(made.capture, &codec::links(&block).unwrap_or_default());
                indexed.insert(manifest);
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    fn add(&self, capture: Cid, links: &[Cid]) {
        let mut blobs = self.blobs.write();
        let known = blobs.entry(capture).or_default();
        let all: BTreeSet<_> = known.iter().copied().chain(links.iter().map(prefix)).collect();
        *known = all.into_iter().collect();
    }
}

fn prefix(cid: &Cid) -> Prefix {
    std::array::from_fn(|at| cid.hash()[at])
}
