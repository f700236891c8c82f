//! Makes other members prove that they have a version of a video, before this node deletes its own copy.

use std::collections::BTreeSet;

use horahora_ledger::catalogue::Version;
use horahora_net::fetch::Piece;
use horahora_protocol::{Cid, NodeId, manifest::Manifest};
use horahora_storage::db::StoreError;
use horahora_system::clock;

use super::Gate;

/// Number of blobs that another node has to prove from the original files, and again from all blobs.
const PROVEN_BLOBS: usize = 4;

/// Whether at least `needed` of these members prove a complete copy of a version.
pub(super) async fn is_stored_by(
    gate: &Gate,
    version: &Version,
    members: &[NodeId],
    needed: usize,
) -> Result<bool, StoreError> {
    if members.len() < needed {
        return Ok(false);
    }
    let (originals, mut proven) = (stored_originals(gate, version).await?, BTreeSet::new());
    for capture in &version.captures {
        let Ok(manifest) = gate.fetch.manifest(capture.manifest).await else { continue };
        // Entries name only the first blob of each file.
        if !originals.is_subset(&original_blobs(&manifest)) {
            continue;
        }
        let pieces = sample(gate, capture.manifest, &manifest);
        for (node, stored) in gate.fetch.current_holders(capture.manifest).await {
            let is_complete = members.contains(&node) && stored.blobs >= manifest.blobs().len() as u64;
            if is_complete
                && !proven.contains(&node)
                && gate.fetch.prove(&node, &pieces).await.is_some_and(|proofs| proofs.proven == proofs.asked)
            {
                proven.insert(node);
            }
            if proven.len() >= needed {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// The blobs of the original files of a version that are on this node.
async fn stored_originals(gate: &Gate, version: &Version) -> Result<BTreeSet<Cid>, StoreError> {
    let mut stored = BTreeSet::new();
    for capture in &version.captures {
        for revision in gate.catalogue.captures.revisions(&capture.id)?.into_iter().rev() {
            let Ok(block) = gate.catalogue.blobs().read_verified(revision).await else { continue };
            let Ok(manifest) = Manifest::decode(&block) else { continue };
            stored
                .extend(original_blobs(&manifest).into_iter().filter(|cid| gate.catalogue.blobs().has(cid)));
            break;
        }
    }
    Ok(stored)
}

fn original_blobs(manifest: &Manifest) -> BTreeSet<Cid> {
    manifest.original.iter().flat_map(|file| &file.chunks).map(|chunk| chunk.cid).collect()
}

/// A random selection of a manifest's blobs. Only blobs that are on this node can be used for a proof.
fn sample(gate: &Gate, of: Cid, manifest: &Manifest) -> Vec<Piece> {
    let originals = manifest.original.iter().flat_map(|file| file.chunks.iter().copied()).collect();
    let mut pieces = Vec::new();
    for mut blobs in [originals, manifest.blobs()] {
        blobs.retain(|blob| gate.catalogue.blobs().has(&blob.cid));
        for _ in 0..PROVEN_BLOBS.min(blobs.len()) {
            let blob = blobs.swap_remove(u32::from_le_bytes(clock::random()) as usize % blobs.len());
            pieces.push(Piece { of, cid: blob.cid, bytes: blob.bytes });
        }
    }
    pieces
}
