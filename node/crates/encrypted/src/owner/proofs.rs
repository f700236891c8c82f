//! The proofs of a keeper: of every ciphertext once, and then of a daily sample.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::{Result, anyhow, bail};
use horahora_ledger::encrypted_copies::{CopyRow, CopyState};
use horahora_net::{
    BlobFailure,
    fetch::{Fetch, Piece, Unanswered, first_batch},
};
use horahora_protocol::{
    NodeId,
    audit::{NONCE, PROOF},
    encrypted::Kind,
    limits,
};
use horahora_system::clock;
use tokio::time::sleep;

use super::Shared;

/// Pauses before a request is repeated, in seconds. A keeper stays busy until it has read the blobs of a late request.
const RETRY_PAUSES_S: [u64; 5] = [1, 2, 4, 8, 16];

/// The right proofs for an object. They were computed while it was made, so checking them reads nothing. The keeper gets the nonce
/// only after it has reported the object as complete.
pub(super) struct Expected {
    pub nonce: [u8; NONCE],
    pub pieces: Vec<Piece>,
    pub proofs: Vec<[u8; PROOF]>,
}

impl Expected {
    /// Whether the keeper proves everything.
    pub(super) async fn check(&self, fetch: &Fetch, keeper: &NodeId) -> Result<bool> {
        let (mut done, mut is_slow, mut pauses) = (0, false, RETRY_PAUSES_S.into_iter());
        while done < self.pieces.len() {
            let batch = if is_slow { &self.pieces[done..=done] } else { first_batch(&self.pieces[done..]) };
            match fetch.ask_proofs(keeper, self.nonce, batch).await {
                Ok(given)
                    if given
                        .iter()
                        .zip(&self.proofs[done..])
                        .any(|(given, right)| *given != Some(*right)) =>
                {
                    return Ok(false);
                }
                Ok(_) => (done, pauses) = (done + batch.len(), RETRY_PAUSES_S.into_iter()),
                Err(reason) => {
                    is_slow |= reason == Unanswered::Late;
                    wait_to_repeat(reason, pauses.next()).await?;
                }
            }
        }
        Ok(true)
    }
}

/// Has a keeper prove random ciphertexts of its proved objects. Returns the objects that need a full proof again.
pub(super) async fn sample(shared: &Shared, keeper: &NodeId) -> Result<Vec<CopyRow>> {
    let mut rows = shared.deps.catalogue.encrypted.at(keeper);
    let mut failed = Vec::new();
    // This node no longer has the batches that a snapshot has replaced.
    let log: BTreeSet<_> = shared.deps.log.batches().borrow().iter().map(|batch| batch.blob.cid).collect();
    let is_known =
        |row: &CopyRow| row.kind == Kind::Capture || row.revision.is_some_and(|cid| log.contains(&cid));
    rows.retain(|row| row.state == CopyState::Proved && is_known(row));
    let sizes: Vec<_> = rows.iter().map(|row| row.bytes.div_ceil(limits::CHUNK_BYTES as u64) + 1).collect();
    for (number, places) in draw(&sizes) {
        let row = rows[number];
        // A backup has the rows, but not the encrypted manifests.
        if shared.objects.open(row.object).await.is_err() {
            match shared.deps.net.blob(keeper, row.object, row.object, None, false).await {
                Ok(block) => shared.objects.save(row.object, block).await?,
                Err(BlobFailure::Gone) => bail!("the keeper is offline"),
                Err(BlobFailure::Missing | BlobFailure::Bad(_)) => {}
            }
        }
        let Ok(opened) = shared.objects.open(row.object).await else {
            failed.push(row);
            continue;
        };
        for blob in places.into_iter().map(|place| opened.blobs[place % opened.blobs.len()]) {
            // One at a time, so that a slow disk is in time.
            let piece = [Piece { of: row.object, cid: blob.cid, bytes: blob.bytes }];
            let mut pauses = RETRY_PAUSES_S.into_iter();
            let proofs = loop {
                match shared.deps.fetch.prove_batch(keeper, &piece).await {
                    Ok(proofs) => break proofs,
                    Err(reason) => wait_to_repeat(reason, pauses.next()).await?,
                }
            };
            if proofs.iter().any(|proof| !proof.is_given) {
                failed.push(row);
                break;
            }
        }
    }
    Ok(failed)
}

/// Chooses up to [`limits::SAMPLE`] places in objects with these numbers of ciphertexts, each with the same probability.
fn draw(sizes: &[u64]) -> BTreeMap<usize, BTreeSet<usize>> {
    let add = |end: &mut u64, size: &u64| {
        *end += size;
        Some(*end)
    };
    let ends: Vec<_> = sizes.iter().scan(0, add).collect();
    let (all, mut places) = (ends.last().copied().unwrap_or(0), BTreeSet::new());
    while (places.len() as u64) < all.min(limits::SAMPLE as u64) {
        places.insert(u64::from_le_bytes(clock::random()) % all);
    }
    let mut drawn = BTreeMap::<usize, BTreeSet<usize>>::new();
    for place in places {
        let number = ends.partition_point(|end| *end <= place);
        drawn.entry(number).or_default().insert((ends[number] - 1 - place) as usize);
    }
    drawn
}

async fn wait_to_repeat(reason: Unanswered, pause_s: Option<u64>) -> Result<()> {
    let pause_s = pause_s.filter(|_| matches!(reason, Unanswered::Busy | Unanswered::Late));
    sleep(Duration::from_secs(
        pause_s.ok_or_else(|| anyhow!("no response to a request for proofs: {reason:?}"))?,
    ))
    .await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_covers_a_small_collection_and_is_limited_in_a_large_one() {
        assert!(draw(&[]).is_empty());
        assert_eq!(draw(&[2, 1]), [(0, [0, 1].into()), (1, [0].into())].into());
        assert_eq!(draw(&[500; 40]).values().map(BTreeSet::len).sum::<usize>(), limits::SAMPLE);
    }
}
