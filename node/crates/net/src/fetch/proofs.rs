//! Asks another node to prove that it has blobs.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use horahora_ledger::offers::{Asked, may_get};
use horahora_protocol::{
    Cid, NodeId,
    audit::{NONCE, PROOF, proof},
    limits,
    message::{Held, Refusal, Request, Response},
    step_limit::StepLimit,
};
use horahora_system::{boxed, clock};
use serde_bytes::ByteArray;
use tokio::time::{sleep, timeout};

use super::Fetch;
use crate::{AskError, PendingRemoval, encrypted::is_encrypted};

/// Time limit for telling other nodes to withhold blobs.
const WITHHOLD_LIMIT: Duration = Duration::from_secs(2);
/// Time limit for a node to read the blobs of one request.
const PROOF_LIMIT: Duration = Duration::from_secs(18);
/// Pause after each request, so that proofs leave room in the node's request queue.
const PAUSE: Duration = Duration::from_millis(50);
/// Maximum size of the blobs in one request. A slow disk reads them in a second.
const MAX_BYTES: u64 = 32 << 20;
const BLOBS_PER_REQUEST: StepLimit = StepLimit::new("proofs per request", limits::PROOFS, 2..=4);

/// Blob with its size and manifest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Piece {
    /// Manifest of the blob.
    pub of: Cid,
    /// Address of the blob.
    pub cid: Cid,
    pub bytes: u64,
}

/// Result of a request for proofs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Proofs {
    /// Number of blobs asked for that are intact on this node.
    pub asked: usize,
    /// Number of these that the node proved to have.
    pub proven: usize,
}

/// A node's proof of one blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlobProof {
    /// Whether the node sent a proof, and the proof is not known to be wrong.
    pub is_given: bool,
    /// Whether this node has the intact blob, without which it cannot check a proof.
    pub is_checked: bool,
}

/// Reason why a request says nothing about a node's copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unanswered {
    /// The node is not connected, or runs an incompatible version.
    Gone,
    /// The node has too many requests.
    Busy,
    /// The node took too long.
    Late,
    /// The node proves nothing to this one.
    Refused,
}

impl Fetch {
    /// Asks a node to prove the blobs of one request, as [`first_batch`] chooses them. Other nodes withhold them from it
    /// meanwhile, so that it cannot fetch missing ones.
    #[boxed]
    pub async fn prove_batch(&self, node: &NodeId, batch: &[Piece]) -> Result<Vec<BlobProof>, Unanswered> {
        self.in_turn(node, batch, self.compare_proofs(node, batch)).await
    }

    /// Like [`Fetch::prove_batch`], for a caller that has computed the right proofs for `nonce` and kept it secret.
    #[boxed]
    pub async fn ask_proofs(
        &self,
        node: &NodeId,
        nonce: [u8; NONCE],
        batch: &[Piece],
    ) -> Result<Vec<Option<[u8; PROOF]>>, Unanswered> {
        self.in_turn(node, batch, self.request_proofs(node, nonce, batch)).await
    }

    async fn in_turn<T>(&self, node: &NodeId, batch: &[Piece], request: impl Future<Output = T>) -> T {
        // A node answers only one such request of another node at a time.
        let _turn = self.0.proving.lock().await;
        let announced = self.keep_back(node, batch).await;
        let requests = if announced.is_empty() { 1 } else { 2 };
        let (proofs, ()) = tokio::join!(request, sleep(PAUSE * requests));
        self.0.net.blob_provider().keep_back(self.0.net.me(), *node, Vec::new());
        let over = Request::KeepBack { from: *node, blobs: Vec::new() };
        self.0.net.ask_all(announced, &over, WITHHOLD_LIMIT).await;
        proofs
    }

    /// The part of a manifest that a node stores at this moment. A copy that the node is about to delete counts as absent.
    #[boxed]
    pub async fn stored_by(&self, node: &NodeId, manifest: Cid) -> Result<Held, Unanswered> {
        let _turn = self.0.proving.lock().await;
        let request = Request::Holding { manifests: vec![manifest] };
        match tokio::join!(self.ask_holder(node, request), sleep(PAUSE)).0? {
            Response::Holding(stored) => stored.first().copied().ok_or(Unanswered::Refused),
            _ => Err(Unanswered::Refused),
        }
    }

    /// Treats a capture as absent towards other nodes until the returned value is dropped.
    #[must_use]
    pub fn mark_pending_removal(&self, capture: Cid) -> PendingRemoval {
        self.0.net.blob_provider().mark_pending_removal(capture)
    }

    async fn compare_proofs(&self, node: &NodeId, pieces: &[Piece]) -> Result<Vec<BlobProof>, Unanswered> {
        let nonce = clock::random::<NONCE>();
        let expected = async {
            let mut expected = Vec::new();
            for piece in pieces {
                expected.push(self.own_blob(piece).await.map(|blob| proof(&nonce, node, &blob)));
            }
            expected
        };
        let (given, expected) = tokio::join!(self.request_proofs(node, nonce, pieces), expected);
        let compared = expected.into_iter().zip(given?).map(|(expected, given)| BlobProof {
            is_given: given.is_some_and(|given| expected.is_none_or(|expected| given == expected)),
            is_checked: expected.is_some(),
        });
        Ok(compared.collect())
    }

    async fn own_blob(&self, piece: &Piece) -> Option<Bytes> {
        if is_encrypted(&piece.of) {
            return self.0.net.blob_provider().encrypted.get().await?.expected(piece.of, piece.cid).await;
        }
        let blob = self.0.blobs.read_verified(piece.cid).await.ok();
        if blob.is_none() {
            self.0.catalogue.damage.suspect(&piece.of, piece.cid).await;
        }
        blob
    }

    /// One item for each blob, however many the node sends.
    async fn request_proofs(
        &self,
        node: &NodeId,
        nonce: [u8; NONCE],
        pieces: &[Piece],
    ) -> Result<Vec<Option<[u8; PROOF]>>, Unanswered> {
        let blobs = pieces.iter().map(|piece| (piece.of, piece.cid)).collect();
        let request = Request::Prove { nonce: ByteArray::new(nonce), blobs };
        let Response::Proofs(given) = self.ask_holder(node, request).await? else {
            return Err(Unanswered::Refused);
        };
        Ok((0..pieces.len()).map(|number| given.get(number).copied().flatten().map(|given| *given)).collect())
    }

    async fn ask_holder(&self, node: &NodeId, request: Request) -> Result<Response, Unanswered> {
        match timeout(PROOF_LIMIT, self.0.net.ask(node, request)).await {
            Ok(Ok(Response::Refused(Refusal::Busy))) => Err(Unanswered::Busy),
            Ok(Ok(response)) => Ok(response),
            Ok(Err(AskError::Gone | AskError::Foreign)) => Err(Unanswered::Gone),
            Ok(Err(AskError::Late)) | Err(_) => Err(Unanswered::Late),
        }
    }

    /// Withholds these blobs from a node, and asks all other nodes that may have them to do the same. Returns the nodes
    /// that were asked.
    async fn keep_back(&self, from: &NodeId, pieces: &[Piece]) -> Vec<NodeId> {
        let blobs: Vec<_> = pieces.iter().map(|piece| piece.cid).collect();
        self.0.net.blob_provider().keep_back(self.0.net.me(), *from, blobs);
        let catalogue = &self.0.catalogue;
        let others =
            self.0.net.compatible_peers().into_iter().filter(|node| node != from && catalogue.trusts(node));
        let telling = others.map(async |node| {
            let theirs = pieces.iter().filter(|piece| may_get(catalogue, &node, Asked::Proof(&piece.of)));
            let blobs: Vec<_> = theirs.map(|piece| piece.cid).collect();
            if blobs.is_empty() {
                return None;
            }
            let question = Request::KeepBack { from: *from, blobs };
            _ = timeout(WITHHOLD_LIMIT, self.0.net.ask(&node, question)).await;
            Some(node)
        });
        join_all(telling).await.into_iter().flatten().collect()
    }
}

/// The first of these blobs, as many as fit into one request.
#[must_use]
pub fn first_batch(pieces: &[Piece]) -> &[Piece] {
    batches(pieces).next().unwrap_or_default()
}

/// Splits the blobs into requests with limited number and size.
fn batches(pieces: &[Piece]) -> impl Iterator<Item = &[Piece]> {
    let mut rest = pieces;
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |piece: &&Piece| {
            bytes += piece.bytes;
            bytes <= MAX_BYTES
        };
        let some = rest.iter().take(BLOBS_PER_REQUEST.get()).take_while(fits).count().max(1);
        let (batch, later) = rest.split_at_checked(some)?;
        rest = later;
        Some(batch)
    })
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, step_limit::shrink_in_thread};

    use super::*;

    #[test]
    fn requests_are_limited_and_cover_each_blob_once() {
        let piece = |bytes: u64| {
            let cid = Cid::of(Codec::Raw, &bytes.to_be_bytes());
            Piece { of: cid, cid, bytes }
        };
        let sizes = |pieces: &[Piece]| batches(pieces).map(<[_]>::len).collect::<Vec<_>>();
        assert_eq!(sizes(&[]), [] as [usize; 0]);
        assert_eq!(sizes(&vec![piece(1); 40]), [16, 16, 8]);
        assert_eq!(
            sizes(&[piece(1), piece(MAX_BYTES * 2), piece(MAX_BYTES - 1), piece(1), piece(1)]),
            [1, 1, 2, 1]
        );
        for seed in 0..8 {
            let _shrunk = shrink_in_thread(seed);
            assert_eq!(sizes(&vec![piece(1); 41]).into_iter().sum::<usize>(), 41);
        }
    }
}
