//! Gets blobs that this node only wants to read. Those that a budget has no space for pass through its memory.

use bytes::Bytes;
use horahora_ledger::budgets::room_for_reading;
use horahora_protocol::manifest::Blob;
use horahora_system::boxed;

use super::{Fetch, FetchError, Source};

impl Fetch {
    /// Stores a blob for a viewer, or else returns its data. `None` means that it is on this node.
    #[boxed]
    pub async fn for_viewer(&self, blob: Blob, source: Source) -> Result<Option<Bytes>, FetchError> {
        self.store_if(self.budget_room(&source).is_none_or(|room| blob.bytes <= room), blob, source).await
    }

    /// Succeeds if this or another node has a blob. A sample takes no space from a budget.
    #[boxed]
    pub async fn sample(&self, blob: Blob, source: Source) -> Result<(), FetchError> {
        self.store_if(self.budget_room(&source).is_none(), blob, source).await.map(drop)
    }

    fn budget_room(&self, source: &Source) -> Option<u64> {
        room_for_reading(&self.0.catalogue, &source.manifest?).ok().flatten()
    }

    async fn store_if(&self, fits: bool, blob: Blob, source: Source) -> Result<Option<Bytes>, FetchError> {
        if fits || self.0.blobs.size(&blob.cid).is_ok() {
            return self.blob(blob.cid, Some(blob.bytes), source, true).await.map(|()| None);
        }
        let (_, bytes) = self.receive(blob.cid, Some(blob.bytes), source, true).await?;
        Ok(Some(bytes))
    }
}
