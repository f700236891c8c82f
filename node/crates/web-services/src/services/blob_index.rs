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
    /// `None` until the first update.
    backlog: tokio::sync::Mutex<Option<Backlog>>,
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
        let mut known = self.backlog.lock().await;
        let backlog = known.take().map_or_else(|| Backlog::begin(&self.catalogue), Ok)?;
        let backlog = known.insert(backlog);
        backlog.update(&self.catalogue);
        while let Some(manifest) = backlog.unread.first().copied() {
            if let Some(made) = self.catalogue.captures.manifest(&manifest)? {
                match self.catalogue.blobs().read_verified(manifest).await {
                    Ok(block) => self.add(made.capture, &codec::links(&block).unwrap_or_default()),
                    Err(_) => _ = backlog.absent.insert(manifest),
                }
            }
            backlog.unread.remove(&manifest);
            tokio::task::coop::consume_budget().await;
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
