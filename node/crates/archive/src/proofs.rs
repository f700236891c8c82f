//! Full proofs: before a copy is given up, the holder of another copy reads every blob of it.
//!
//! Proofs belong to one deletion or handover. Their progress is saved, so that this operation can continue after an
//! interruption. No other operation uses them.

use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
};

use horahora_ledger::catalogue::{Catalogue, StoredCapture, Version};
use horahora_net::fetch::{Fetch, Piece, Unanswered};
use horahora_protocol::{Cid, NodeId, VideoId, group::GroupId, manifest::Manifest};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock, tasks::Tasks};
use parking_lot::Mutex;

mod challenge;
mod failures;
mod saved;

use challenge::{Challenge, Stop};
use failures::Failures;
use saved::SavedProofs;

/// The operation that needs proofs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Purpose {
    Deletion(VideoId),
    /// A member leaves a group or is removed.
    Handover(GroupId, NodeId),
}

/// The result of asking one holder for one version. Later variants say more about a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    /// The holder has no copy, or is about to delete it.
    Absent,
    /// The copy is damaged or incomplete. It no longer counts, and its repair has started.
    Damaged,
    /// The holder did not answer.
    Unknown,
    /// The connection ended during a large proof, which can continue later.
    Interrupted,
    /// The holder has every blob of this manifest.
    Proven(Cid),
}

/// The progress of the proofs of one operation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProofProgress {
    pub proven_bytes: u64,
    pub bytes: u64,
}

impl ProofProgress {
    /// The proven part, from 0 to 1.
    #[must_use]
    pub fn share(self) -> f64 {
        self.proven_bytes as f64 / self.bytes.max(1) as f64
    }
}

type Running = Vec<(Purpose, Weak<Mutex<ProofProgress>>)>;

/// Gets full proofs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Prover {
    catalogue: Catalogue,
    fetch: Fetch,
    failures: Failures,
    running: Arc<Mutex<Running>>,
}

impl Prover {
    /// Creates the handle, and starts to watch the repair of copies that have failed a proof.
    pub fn start(catalogue: Catalogue, fetch: Fetch, tasks: &Tasks) -> Result<Self, StoreError> {
        saved::forget_expired(&catalogue.store)?;
        let failures = Failures::start(catalogue.clone(), fetch.clone(), tasks)?;
        Ok(Self { catalogue, fetch, failures, running: Arc::default() })
    }

    /// Begins or continues the proofs of an operation, which cover `bytes` in all.
    #[must_use]
    pub fn begin(&self, purpose: Purpose, bytes: u64) -> ProofRun<'_> {
        let progress = Arc::new(Mutex::new(ProofProgress { proven_bytes: 0, bytes }));
        let saved = SavedProofs::new(&self.catalogue.store, &purpose, bytes);
        let mut running = self.running.lock();
        running.retain(|(_, progress)| progress.strong_count() > 0);
        running.push((purpose, Arc::downgrade(&progress)));
        ProofRun { prover: self, saved, progress, finished_bytes: 0 }
    }

    /// Forgets the saved proofs of an operation that has ended.
    pub fn forget(&self, purpose: &Purpose) -> Result<(), StoreError> {
        saved::forget(&self.catalogue.store, purpose)
    }

    /// The operations that are getting proofs at this moment.
    #[must_use]
    pub fn running(&self) -> Vec<(Purpose, ProofProgress)> {
        let running = self.running.lock();
        running
            .iter()
            .filter_map(|(purpose, progress)| Some((purpose.clone(), *progress.upgrade()?.lock())))
            .collect()
    }

    /// The progress of an operation that is getting proofs at this moment.
    #[must_use]
    pub fn progress(&self, purpose: &Purpose) -> Option<ProofProgress> {
        self.running().into_iter().find(|(known, _)| known == purpose).map(|(_, progress)| progress)
    }

    /// Stops counting a copy of which a storage check missed a blob, until its holder proves all of it.
    pub fn disprove(&self, holder: NodeId, capture: Cid, missing: &Piece) -> Result<(), StoreError> {
        self.failures.add_sampled(holder, capture, missing)
    }

    /// Checks within seconds whether the failed copies are repaired.
    pub fn recheck_failures(&self) {
        self.failures.recheck_soon();
    }

    /// Whether a holder still stores a manifest completely, and is not about to delete it.
    pub async fn is_still_stored(&self, holder: NodeId, manifest: Cid) -> bool {
        let Ok(read) = self.fetch.manifest(manifest).await else { return false };
        let stored = challenge::stored_blobs(&self.fetch, holder, manifest).await;
        stored.is_ok_and(|blobs| blobs >= read.blobs().len() as u64)
    }
}

/// The proofs of one operation.
#[derive(Debug)]
pub struct ProofRun<'a> {
    prover: &'a Prover,
    saved: SavedProofs<'a>,
    progress: Arc<Mutex<ProofProgress>>,
    finished_bytes: u64,
}

impl ProofRun<'_> {
    /// Has a holder prove its copy of a version. The holder may be this node.
    #[boxed]
    pub async fn prove(&mut self, version: &Version, holder: NodeId) -> Result<Outcome, StoreError> {
        let Prover { catalogue, fetch, .. } = self.prover;
        let (originals, mut outcome) = (stored_originals(catalogue, version).await?, Outcome::Absent);
        for capture in &version.captures {
            if capture.author != holder && !catalogue.copies().is_reported(&holder, &capture.id) {
                continue;
            }
            outcome = outcome.max(match fetch.manifest(capture.manifest).await {
                // Entries name only the first blob of each file.
                Ok(manifest) if !originals.is_subset(&original_blobs(&manifest)) => Outcome::Absent,
                Ok(manifest) => Box::pin(self.prove_capture(capture, &manifest, holder)).await?,
                Err(_) => Outcome::Unknown,
            });
            if matches!(outcome, Outcome::Proven(_)) {
                self.finished_bytes = self.finished_bytes.saturating_add(version.bytes);
                break;
            }
        }
        self.show(0);
        Ok(outcome)
    }

    async fn prove_capture(
        &self,
        capture: &StoredCapture,
        manifest: &Manifest,
        holder: NodeId,
    ) -> Result<Outcome, StoreError> {
        let Prover { catalogue, fetch, failures, .. } = self.prover;
        let mut proof = self.saved.get(&holder, &capture.manifest, clock::now())?;
        let mut challenge = Challenge::new(catalogue, fetch, holder, (capture.manifest, manifest));
        let mut step = challenge.resume(proof.blobs).await;
        while step.is_ok() && !challenge.is_complete() {
            self.show(challenge.proven_bytes());
            step = challenge.advance().await;
            proof.blobs = challenge.proven_blobs();
            self.saved.put(&holder, &capture.manifest, &proof)?;
        }
        match step {
            Ok(()) => return Ok(Outcome::Proven(capture.manifest)),
            Err(Stop::Unanswered(Unanswered::Gone)) if self.saved.is_kept() => {
                return Ok(Outcome::Interrupted);
            }
            Err(Stop::Unanswered(_)) => return Ok(Outcome::Unknown),
            Err(Stop::Failed) => self.saved.remove(&holder, &capture.manifest)?,
        }
        // The failed read has reported damage on this node.
        if holder != catalogue.me() {
            if challenge::stored_blobs(fetch, holder, capture.manifest).await == Ok(0) {
                return Ok(Outcome::Absent);
            }
            tracing::warn!(%holder, video = %manifest.video, "a member could not prove its copy of a video");
            failures.add(holder, capture, challenge.proven_blobs())?;
        }
        Ok(Outcome::Damaged)
    }

    fn show(&self, current_bytes: u64) {
        let mut progress = self.progress.lock();
        progress.proven_bytes = self.finished_bytes.saturating_add(current_bytes).min(progress.bytes);
    }
}

/// The blobs of the original files of a version that are on this node.
async fn stored_originals(catalogue: &Catalogue, version: &Version) -> Result<BTreeSet<Cid>, StoreError> {
    let (blobs, mut stored) = (catalogue.blobs(), BTreeSet::new());
    for capture in &version.captures {
        for revision in catalogue.captures.revisions(&capture.id)?.into_iter().rev() {
            let Ok(block) = blobs.read_verified(revision).await else { continue };
            let Ok(manifest) = Manifest::decode(&block) else { continue };
            stored.extend(original_blobs(&manifest).into_iter().filter(|cid| blobs.has(cid)));
            break;
        }
    }
    Ok(stored)
}

fn original_blobs(manifest: &Manifest) -> BTreeSet<Cid> {
    manifest.original.iter().flat_map(|file| &file.chunks).map(|chunk| chunk.cid).collect()
}
