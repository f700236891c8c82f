//! Asks another node to prove that it has blobs which are also on this node.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use horahora_protocol::{
    Cid, NodeId,
    audit::{NONCE, proof},
    limits,
    message::{Request, Response},
};
use horahora_system::clock;
use serde_bytes::ByteArray;
use tokio::time::{sleep, timeout};

use super::Fetch;
use crate::{AskError, PendingRemoval};

/// Time limit for telling other nodes to withhold blobs.
const WITHHOLD_LIMIT: Duration = Duration::from_secs(2);
/// Time limit for a node to read the blobs of one request.
const PROOF_LIMIT: Duration = Duration::from_secs(18);
/// Pause after each proof. It costs the other nodes two requests, and they allow fifty per second.
const PAUSE: Duration = Duration::from_millis(100);
/// Maximum size of the blobs in one request. A slow disk reads them in a second.
const MAX_BYTES: u64 = 32 << 20;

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

impl Fetch {
    /// Asks a node to prove that it has these blobs. Other nodes withhold them from it meanwhile, so that it cannot
    /// fetch missing ones. Returns `None` if the node is not connected or does not support proofs.
    pub async fn prove(&self, node: &NodeId, pieces: &[Piece]) -> Option<Proofs> {
        // A node answers only one such request of another node at a time.
        let _turn = self.0.proving.lock().await;
        let (mut proofs, mut announced) = (Some(Proofs::default()), BTreeSet::new());
        for batch in batches(pieces) {
            announced.extend(self.keep_back(node, batch).await);
            let Some(all) = &mut proofs else { break };
            match self.prove_some(node, batch).await {
                Some(some) => {
                    all.asked += some.asked;
                    all.proven += some.proven;
                }
                None => proofs = None,
            }
        }
        self.0.net.blob_provider().keep_back(self.0.net.me(), *node, Vec::new());
        let over = Request::KeepBack { from: *node, blobs: Vec::new() };
        self.0.net.ask_all(announced.into_iter().collect(), &over, WITHHOLD_LIMIT).await;
        // Without a pause, many short requests could exceed the limit of the other nodes.
        sleep(PAUSE).await;
        proofs
    }

    /// Treats a capture as absent towards other nodes until the returned value is dropped.
    #[must_use]
    pub fn mark_pending_removal(&self, capture: Cid) -> PendingRemoval {
        self.0.net.blob_provider().mark_pending_removal(capture)
    }

    async fn prove_some(&self, node: &NodeId, pieces: &[Piece]) -> Option<Proofs> {
        let nonce = clock::random::<NONCE>();
        let blobs = pieces.iter().map(|piece| (piece.of, piece.cid)).collect();
        let question = Request::Prove { nonce: ByteArray::new(nonce), blobs };
        let given = match timeout(PROOF_LIMIT, self.0.net.ask(node, question)).await {
            Ok(Ok(Response::Proofs(given))) => given,
            Ok(Err(AskError::Gone | AskError::Foreign)) => return None,
            // The time limit is long enough for a node that has the blobs.
            Ok(Ok(_) | Err(AskError::Late)) | Err(_) => Vec::new(),
        };
        let mut proofs = Proofs::default();
        for (number, piece) in pieces.iter().enumerate() {
            let Ok(blob) = self.0.blobs.read_verified(piece.cid).await else { continue };
            proofs.asked += 1;
            let said = given.get(number).copied().flatten();
            proofs.proven += usize::from(said.is_some_and(|said| *said == proof(&nonce, node, &blob)));
        }
        Some(proofs)
    }

    /// Withholds these blobs from a node, and asks all other nodes that may have them to do the same. Returns the nodes
    /// that were asked.
    async fn keep_back(&self, from: &NodeId, pieces: &[Piece]) -> Vec<NodeId> {
        let blobs: Vec<_> = pieces.iter().map(|piece| piece.cid).collect();
        self.0.net.blob_provider().keep_back(self.0.net.me(), *from, blobs);
        let catalogue = &self.0.catalogue;
        let of =
            |piece: &Piece| (piece.cid, catalogue.captures.groups_of_manifest(&piece.of).unwrap_or_default());
        let pieces: Vec<_> = pieces.iter().map(of).collect();
        let others =
            self.0.net.compatible_peers().into_iter().filter(|node| node != from && catalogue.trusts(node));
        let telling = others.map(async |node| {
            let theirs = pieces.iter().filter(|(_, groups)| catalogue.may_have(groups, &node));
            let blobs: Vec<_> = theirs.map(|(cid, _)| *cid).collect();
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

/// Splits the blobs into requests with limited number and size.
fn batches(pieces: &[Piece]) -> impl Iterator<Item = &[Piece]> {
    let mut rest = pieces;
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = |piece: &&Piece| {
            bytes += piece.bytes;
            bytes <= MAX_BYTES
        };
        let some = rest.iter().take(limits::PROOFS).take_while(fits).count().max(1);
        let (batch, later) = rest.split_at_checked(some)?;
        rest = later;
        Some(batch)
    })
}

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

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
    }
}
