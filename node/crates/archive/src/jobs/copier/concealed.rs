//! Transfers data that only a private video has here, so that the sender cannot tell. It is not stored twice.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::{StreamExt, stream};
use horahora_ledger::events::Step;
use horahora_protocol::{Cid, manifest::Blob};
use horahora_storage::tables::{Code, Failure};
use parking_lot::Mutex;

use super::Transfer;
use crate::jobs::{
    Deps, WITHDRAWN,
    fetch_blobs::{AT_ONCE, failure},
};

#[derive(Debug)]
pub(super) struct ConcealedCopies {
    deps: Arc<Deps>,
    /// For each interrupted transfer, the number of its manifest's first blobs that are done.
    progress: Mutex<BTreeMap<Cid, usize>>,
}

impl ConcealedCopies {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone(), progress: Mutex::default() }
    }

    /// Receives the stored blobs that a node without them would fetch: all but the `spared` ones. They then count
    /// for the manifest.
    pub(super) async fn receive(
        &self,
        transfer: Transfer<'_>,
        spared: &BTreeSet<Cid>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let Transfer { cid, manifest, source, job, .. } = transfer;
        let Deps { blobs, catalogue, events, fetch, quiet_hours, .. } = &*self.deps;
        // The spared blobs stay in the list, because the next attempt may spare others.
        let mut all = manifest.blobs();
        let size = |blob: Blob| if spared.contains(&blob.cid) { 0 } else { blob.bytes };
        let skipped = self.progress.lock().remove(&cid).unwrap_or(0).min(all.len());
        let total: u64 = all.iter().copied().map(size).sum();
        let mut bytes: u64 = all.drain(..skipped).map(size).sum();
        let one = async |blob: Blob| {
            if blobs.has(&blob.cid) && !spared.contains(&blob.cid) {
                quiet_hours.over().await;
                // Success would let the caller count the blobs.
                if !wanted()? {
                    return Err(Failure::new(Code::Unwanted, WITHDRAWN));
                }
                fetch.for_copy(blob, source).await.map_err(failure)?;
            }
            Ok::<_, Failure>(size(blob))
        };
        let (mut receiving, mut done) = (stream::iter(all).map(one).buffered(AT_ONCE), skipped);
        while let Some(received) = receiving.next().await {
            match received {
                Ok(size) => (done, bytes) = (done + 1, bytes + size),
                Err(failure) if failure.code == Code::Unwanted => return Err(failure),
                Err(failure) => {
                    self.progress.lock().insert(cid, done);
                    return Err(Failure { went_on: done > skipped, ..failure });
                }
            }
            if !job.is_empty() {
                events.progress(job, bytes as f64 / total.max(1) as f64, Step::Fetch { bytes, total });
            }
        }
        catalogue.holdings.count(cid, manifest)?;
        Ok(())
    }
}
