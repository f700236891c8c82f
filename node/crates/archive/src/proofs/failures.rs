//! Copies of other members that have failed a proof. They do not count until they are repaired.
//!
//! Other members learn of them from this node's caveats. A holder repairs the damage that it finds while proving. Earlier
//! versions do not, but they search for missing files after a failed storage check. A holder that fails again and still reports
//! the copy therefore gets a notice in that form.

use std::{sync::Arc, time::Duration};

use horahora_ledger::catalogue::{Catalogue, StoredCapture};
use horahora_net::fetch::{Fetch, Piece};
use horahora_protocol::{Cid, NodeId, Timestamp};
use horahora_storage::db::{StoreError, Table};
use horahora_system::{clock, tasks::Tasks};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use super::challenge::{Challenge, Stop};

/// Under `PREFIX ‖ holder ‖ capture`.
const FAILURES: Table<Failure> = Table::named("copy_proofs");
const PREFIX: &[u8] = b"failed/";
/// The pause between two checks grows from the first to the second value, because some copies cannot be repaired.
const MIN_PAUSE: Duration = Duration::from_secs(3);
const MAX_PAUSE: Duration = Duration::from_secs(300);

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Failure {
    holder: NodeId,
    capture: Cid,
    manifest: Cid,
    /// Number of the manifest's blobs before the request that failed.
    proven: usize,
    /// Time at which this node notified the holder.
    published: Option<Timestamp>,
    /// The blob that failed, with its size, if a storage check found it. Requesting only that blob is cheap.
    #[serde(default)]
    blob: Option<(Cid, u64)>,
}

impl Failure {
    fn key(&self) -> Vec<u8> {
        [PREFIX, self.holder.public_key(), &self.capture.to_bytes()].concat()
    }
}

/// Handle to the failed proofs. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Failures {
    catalogue: Catalogue,
    fetch: Fetch,
    added: Arc<Notify>,
}

impl Failures {
    pub(super) fn start(catalogue: Catalogue, fetch: Fetch, tasks: &Tasks) -> Result<Self, StoreError> {
        let failures = Self { catalogue, fetch, added: Arc::default() };
        for failure in failures.all()? {
            failures.catalogue.copies().set_disproved(failure.holder, failure.capture, true);
        }
        let watcher = failures.clone();
        tasks.keep("failed-proofs", async move { watcher.watch().await });
        Ok(failures)
    }

    pub(super) fn add(
        &self,
        holder: NodeId,
        capture: &StoredCapture,
        proven: usize,
    ) -> Result<(), StoreError> {
        let manifest = capture.manifest;
        self.put(&Failure { holder, capture: capture.id, manifest, proven, published: None, blob: None })
    }

    /// Adds a copy that failed a storage check. That check notifies the holder.
    pub(super) fn add_sampled(&self, holder: NodeId, capture: Cid, piece: &Piece) -> Result<(), StoreError> {
        let blob = Some((piece.cid, piece.bytes));
        self.put(&Failure {
            holder,
            capture,
            manifest: piece.of,
            proven: 0,
            published: Some(clock::now()),
            blob,
        })
    }

    pub(super) fn recheck_soon(&self) {
        self.added.notify_one();
    }

    fn put(&self, failure: &Failure) -> Result<(), StoreError> {
        self.catalogue.store.put(&FAILURES, &failure.key(), failure)?;
        self.catalogue.copies().set_disproved(failure.holder, failure.capture, true);
        self.recheck_soon();
        Ok(())
    }

    async fn watch(&self) {
        let mut pause = Duration::ZERO;
        loop {
            let is_new = timeout(pause, self.added.notified()).await.is_ok();
            pause = if is_new { Duration::ZERO } else { (pause * 3 / 2).clamp(MIN_PAUSE, MAX_PAUSE) };
            sleep(MIN_PAUSE).await;
            let is_member = |group: &_, node: &_| self.catalogue.groups().counts(group, node);
            if let Err(error) = self.catalogue.copies().caveats.expire(is_member, clock::now()) {
                tracing::error!("could not remove old caveats about copies: {error}");
            }
            for failure in self.all().unwrap_or_default() {
                if let Err(error) = self.recheck(failure).await {
                    tracing::error!("could not check the repair of a member's copy: {error}");
                }
            }
        }
    }

    async fn recheck(&self, mut failure: Failure) -> Result<(), StoreError> {
        let (copies, holder) = (self.catalogue.copies(), failure.holder);
        let Some(latest) = self.catalogue.captures.revisions(&failure.capture)?.pop() else {
            return self.remove(&failure);
        };
        let groups = self.catalogue.captures.groups_of(&failure.capture)?;
        let is_reported = if groups.is_empty() {
            copies.is_reported(&holder, &failure.capture)
        } else {
            copies.is_reported_in(&groups, &holder, &failure.capture)
        };
        if !is_reported {
            // The holder's own reports are true again.
            return self.remove(&failure);
        }
        if !self.fetch.is_connected(&holder) {
            return Ok(());
        }
        let Ok(manifest) = self.fetch.manifest(latest).await else { return Ok(()) };
        if let Some((cid, bytes)) = failure.blob.filter(|_| latest == failure.manifest) {
            let proofs = self.fetch.prove_batch(&holder, &[Piece { of: latest, cid, bytes }]).await;
            if !proofs.is_ok_and(|proofs| proofs.iter().all(|proof| proof.is_given)) {
                return Ok(());
            }
        }
        failure.blob = None;
        let mut challenge = Challenge::new(&self.catalogue, &self.fetch, holder, (latest, &manifest));
        let mut step = challenge.resume(if latest == failure.manifest { failure.proven } else { 0 }).await;
        while step.is_ok() && !challenge.is_complete() {
            step = challenge.advance().await;
        }
        if step.is_ok() {
            return self.remove(&failure);
        }
        if step == Err(Stop::Failed) && failure.published.is_none() {
            copies.add_damage_notice(holder);
            failure.published = Some(clock::now());
        }
        (failure.manifest, failure.proven) = (latest, challenge.proven_blobs());
        self.catalogue.store.put(&FAILURES, &failure.key(), &failure)
    }

    fn remove(&self, failure: &Failure) -> Result<(), StoreError> {
        self.catalogue.copies().set_disproved(failure.holder, failure.capture, false);
        self.catalogue.store.remove(&FAILURES, &failure.key())
    }

    fn all(&self) -> Result<Vec<Failure>, StoreError> {
        let rows = self.catalogue.store.scan(&FAILURES, PREFIX, None, usize::MAX)?;
        Ok(rows.into_iter().map(|(_, failure)| failure).collect())
    }
}
