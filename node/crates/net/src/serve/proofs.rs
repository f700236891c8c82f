//! Proves that this node has blobs, and withholds blobs from a node that must prove the same.

use std::collections::BTreeSet;

use horahora_ledger::offers::{Asked, may_get};
use horahora_protocol::{
    Cid, NodeId, Timestamp,
    audit::{NONCE, PROOF, proof},
    limits,
};
use horahora_system::{boxed, clock};
use serde_bytes::ByteArray;

use super::BlobProvider;
use crate::encrypted::{Purpose, is_encrypted};

/// Blobs that are withheld from a node while another one checks it.
#[derive(Debug)]
pub(super) struct KeptBack {
    from: NodeId,
    blobs: BTreeSet<Cid>,
    until: Timestamp,
}

impl BlobProvider {
    /// Creates a proof for each of these blobs that is stored here. Returns `None` while another request has the same
    /// `turn`, because a request is cheap but reading the blobs is not.
    #[boxed]
    pub async fn prove(
        &self,
        asker: &NodeId,
        turn: NodeId,
        nonce: &[u8; NONCE],
        blobs: &[(Cid, Cid)],
    ) -> Option<Vec<Option<ByteArray<PROOF>>>> {
        // The proof of a neighbour shows no second copy.
        if self.catalogue.copies().stores.are_shared(asker, &self.catalogue.me()) {
            return None;
        }
        let _turn = Turn::begin(self, turn)?;
        let (me, mut proofs) = (self.catalogue.me(), Vec::new());
        for (of, cid) in blobs {
            let here = if is_encrypted(of) {
                self.encrypted.get().await?.read(*asker, *of, *cid, Purpose::Prove).await
            } else if self.holds(asker, cid, of).await {
                self.read(*cid, of).await
            } else {
                None
            };
            proofs.push(here.map(|blob| ByteArray::new(proof(nonce, &me, &blob))));
        }
        Some(proofs)
    }

    /// Whether a blob belongs to a capture that stays here and that the requesting node may have. Any stored revision
    /// counts, because a later one may not have arrived yet.
    async fn holds(&self, asker: &NodeId, cid: &Cid, of: &Cid) -> bool {
        let Ok(Some(made)) = self.catalogue.captures.manifest(of) else { return false };
        if self.is_going(&made.capture) {
            return false;
        }
        let revisions = self.catalogue.captures.revisions(&made.capture).unwrap_or_default();
        for revision in revisions.iter().rev() {
            if may_get(&self.catalogue, asker, Asked::Proof(revision)) && self.is_part_of(cid, revision).await
            {
                return true;
            }
        }
        false
    }

    /// Treats a capture as absent towards other nodes until the returned value is dropped. Two nodes that rely on each
    /// other's copies therefore never both delete them.
    #[must_use]
    pub fn mark_pending_removal(&self, capture: Cid) -> PendingRemoval {
        *self.going.lock().entry(capture).or_default() += 1;
        PendingRemoval { blob_provider: self.clone(), capture }
    }

    /// Whether a capture is about to be deleted from this node.
    #[must_use]
    pub fn is_going(&self, capture: &Cid) -> bool {
        self.going.lock().contains_key(capture)
    }

    /// Withholds these blobs from `from` until the checking node names others, or a time limit is reached.
    pub fn keep_back(&self, auditor: NodeId, from: NodeId, blobs: Vec<Cid>) {
        let now = clock::steady();
        let mut all = self.kept_back.lock();
        all.retain(|_, kept| kept.until > now);
        if blobs.is_empty() {
            all.remove(&auditor);
        } else {
            let until = now.plus_ms(limits::KEPT_BACK_MS);
            all.insert(auditor, KeptBack { from, blobs: blobs.into_iter().collect(), until });
        }
    }

    pub(super) fn is_kept_back(&self, node: &NodeId, cid: &Cid) -> bool {
        let all = self.kept_back.lock();
        // Usually there is no storage check.
        let is = |kept: &KeptBack| kept.from == *node && kept.blobs.contains(cid);
        !all.is_empty() && all.values().any(|kept| is(kept) && kept.until > clock::steady())
    }
}

/// Marks a capture that is about to be deleted from this node.
#[derive(Debug)]
pub struct PendingRemoval {
    blob_provider: BlobProvider,
    capture: Cid,
}

impl Drop for PendingRemoval {
    fn drop(&mut self) {
        let mut going = self.blob_provider.going.lock();
        if let Some(times) = going.get_mut(&self.capture) {
            *times -= 1;
            if *times == 0 {
                going.remove(&self.capture);
            }
        }
    }
}

/// Guard that limits each node to one request for proofs at a time.
struct Turn<'a> {
    blob_provider: &'a BlobProvider,
    asker: NodeId,
}

impl<'a> Turn<'a> {
    fn begin(blob_provider: &'a BlobProvider, asker: NodeId) -> Option<Self> {
        let mut proving = blob_provider.proving.lock();
        proving.insert(asker).then_some(Self { blob_provider, asker })
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.blob_provider.proving.lock().remove(&self.asker);
    }
}
