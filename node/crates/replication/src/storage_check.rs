//! Storage checks between members ("audits"): about once a day, each member must prove to another one with the same
//! videos that it still has them.
//!
//! A copy that fails stops counting at once, on every member. A member that fails in one sample after another is soon checked
//! again. If that lasts for an hour, none of its copies counts, and other members make new ones.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use horahora_archive::proofs::Prover;
use horahora_ledger::catalogue::Catalogue;
use horahora_net::{
    Net,
    fetch::{Fetch, Piece, Proofs, Unanswered, first_batch},
};
use horahora_plan::failure_grace_ms;
use horahora_protocol::{Cid, NodeId, Timestamp, group::Role, limits, manifest::Manifest};
use horahora_storage::{db::StoreError, tables::CAPTURES};
use horahora_system::{
    boxed, clock,
    disk::StorageQuota,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::time::sleep;

mod rules;

use rules::{SampleFacts, Verdict};

/// Interval between two checks. Each covers one member.
const ROUND_MS: u64 = 10 * 60_000;

/// Number of captures read from the database at once.
const PAGE: usize = 500;
/// Maximum number of failed copies of one member that are tracked one by one. With more, the member fails as a whole.
const MAX_FAILED_COPIES: usize = 256;
/// Number of a capture's latest revisions among which the one that a member stores is searched.
const MAX_REVISIONS: usize = 4;

/// Handle to the storage checks. Cheap to clone.
#[derive(Debug, Clone)]
pub struct StorageChecks {
    deps: Arc<Deps>,
    /// Time of the last attempt for each node, even if there was nothing to prove.
    tried: Arc<Mutex<BTreeMap<NodeId, Timestamp>>>,
}

#[derive(Debug)]
pub struct Deps {
    pub catalogue: Catalogue,
    /// Access to the blobs of other nodes.
    pub fetch: Fetch,
    pub net: Net,
    pub prover: Prover,
    /// Disk space settings, with the time that a node may be offline before its copies are replaced.
    pub share: StorageQuota,
}

/// Result of a storage check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outcome {
    /// Numbers of blobs that the node was asked for in the first sample that it answered, and that it proved to have.
    pub proofs: Proofs,
    pub at: Timestamp,
    /// Time since which the node fails. `None` if it proved everything.
    pub failing_since: Option<Timestamp>,
}

/// A capture that is complete on both nodes.
#[derive(Debug, Clone, Copy)]
struct SharedCapture {
    id: Cid,
    /// Its last revision, which every group of the capture has received.
    manifest: Cid,
    blobs: u64,
}

/// The result of one sample.
#[derive(Debug, Default)]
struct Sample {
    proofs: Proofs,
    /// The captures with a blob that this node could check.
    checked: BTreeSet<Cid>,
    /// A missing blob of each capture that failed.
    failed: BTreeMap<Cid, Piece>,
    is_unanswered: bool,
}

impl StorageChecks {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self { deps: Arc::new(deps), tried: Arc::default() }
    }

    pub fn start(&self, tasks: &Tasks) {
        let audits = self.clone();
        tasks.spawn("audits", async move {
            loop {
                sleep(Duration::from_millis(clock::jittered(ROUND_MS))).await;
                if let Some(node) = audits.next()
                    && let Err(error) = audits.audit(&node).await
                {
                    tracing::error!("the storage check of another node failed: {error}");
                }
            }
        });
    }

    /// Chooses the next member to check: one that failed, or that passed no check for a day. Among these, the one that this
    /// node checked longest ago. Newly connected members first get time to fetch their copies.
    fn next(&self) -> Option<NodeId> {
        let deps = &self.deps;
        let now = clock::now();
        let own = deps.catalogue.copies().audits();
        let mut tried = self.tried.lock();
        let asked = |node: &NodeId| {
            let word = own.iter().find(|word| word.node == *node).map(|word| word.at);
            word.max(tried.get(node).copied())
        };
        let due = |node: &NodeId| {
            let reputation = deps.catalogue.reputation(node);
            reputation.failing.is_some()
                || deps.catalogue.copies().has_damage_notice(node)
                || reputation.proven.is_none_or(|at| clock::maintenance_day(at) < clock::maintenance_day(now))
        };
        let settled = deps
            .net
            .peers()
            .into_iter()
            .filter(|(_, peer)| now.ms_since(peer.since) >= failure_grace_ms(deps.share.repair_after_ms));
        let members = settled.map(|(node, _)| node).filter(|node| deps.catalogue.trusts(node) && due(node));
        let next = members.min_by_key(asked)?;
        tried.insert(next, now);
        Some(next)
    }

    /// Checks random samples of the blobs that a node claims to store, and records the result. Returns `None` if the
    /// node is not connected or has no complete capture in common with this node.
    #[boxed]
    pub async fn audit(&self, node: &NodeId) -> Result<Option<Outcome>, StoreError> {
        let copies = self.deps.catalogue.copies();
        let (audits, of) = (self.clone(), *node);
        let Ok(shared) = spawn_blocking(move || audits.shared(&of)).await else {
            return Ok(None);
        };
        let mut shared = shared?;
        copies.end_damage_notice(node);
        if shared.is_empty() {
            // Nothing could end a failure.
            if copies.reputation(node, |_, _| false).failing.is_some() {
                copies.forget_audit(node)?;
            }
            return Ok(None);
        }
        let Some(mut sample) = self.check(node, &shared).await.filter(|sample| sample.proofs.asked > 0)
        else {
            return Ok(None);
        };
        let mut proofs = sample.proofs;
        let mut samples = Vec::new();
        let is_reliable = loop {
            let discounted = self.discount(node, &sample.failed)?;
            samples.push(SampleFacts {
                proven: sample.checked.len() - sample.failed.len(),
                failed: sample.failed.len(),
                is_unanswered: sample.is_unanswered,
            });
            let verdict = rules::verdict(&samples);
            if verdict != Verdict::Open {
                break verdict == Verdict::Reliable;
            }
            shared.retain(|capture| !discounted.contains(&capture.id));
            let Some(next) = self.check(node, &shared).await else { break false };
            // A late response is no failure if the next sample arrives.
            if samples.iter().all(|facts| facts.is_unanswered && facts.failed == 0) && next.proofs.asked > 0 {
                proofs = next.proofs;
            }
            sample = next;
        };
        let result = copies.audited(*node, is_reliable)?;
        let Proofs { asked, proven } = proofs;
        if proven < asked {
            tracing::warn!(%node, asked, proven, "storage check failed: the node did not prove that it has its copies");
        } else {
            tracing::debug!(%node, asked, "storage check passed");
            self.deps.prover.recheck_failures();
        }
        let failing_since = result.failing.or((proven < asked).then_some(result.at));
        Ok(Some(Outcome { proofs, at: result.at, failing_since }))
    }

    /// Stops counting the failed copies of a node. Returns all its captures that no longer count.
    fn discount(&self, node: &NodeId, failed: &BTreeMap<Cid, Piece>) -> Result<BTreeSet<Cid>, StoreError> {
        let copies = self.deps.catalogue.copies();
        let of_node = copies.own_disproved().into_iter().filter(|(holder, _)| holder == node);
        let mut discounted: BTreeSet<_> = of_node.map(|(_, capture)| capture).collect();
        for (capture, piece) in failed {
            if discounted.len() < MAX_FAILED_COPIES && discounted.insert(*capture) {
                self.deps.prover.disprove(*node, *capture, piece)?;
                copies.add_damage_notice(*node);
            }
        }
        Ok(discounted)
    }

    /// Captures that are complete here, and that `node` reports in a group to which they still belong. New revisions are
    /// skipped, because the node may not know them yet.
    fn shared(&self, node: &NodeId) -> Result<Vec<SharedCapture>, StoreError> {
        let catalogue = &self.deps.catalogue;
        let mut shared = Vec::new();
        // Nodes on the same storage prove nothing to each other.
        if catalogue.copies().stores.are_shared(node, &catalogue.me()) {
            return Ok(shared);
        }
        // Members answer only other members.
        let mut common: Vec<_> = catalogue.groups().all().iter().map(|view| view.id).collect();
        common.retain(|group| {
            catalogue.groups().counts(group, node) && catalogue.groups().role(group) >= Some(Role::Member)
        });
        let excused_s =
            clock::now().0.saturating_sub(failure_grace_ms(self.deps.share.repair_after_ms)) / 1000;
        for page in catalogue.store.pages(&CAPTURES, b"", PAGE) {
            for (key, row) in page? {
                let (Ok(id), Some(last)) = (Cid::from_bytes(&key), row.revisions.last()) else {
                    continue;
                };
                // Earlier versions keep reporting a capture that has left the group, but no longer prove it.
                let mut groups = common.clone();
                groups.retain(|group| row.groups.is_empty() || row.groups.contains(group));
                if !catalogue.copies().is_reported_in(&groups, node, &id)
                    || catalogue.blobs().packs().is_unmounted(&row.video)
                {
                    continue;
                }
                let stored = catalogue.holdings.get(last)?;
                if stored.is_whole()
                    && (1..=excused_s).contains(&catalogue.holdings.since(last).unsigned_abs())
                {
                    shared.push(SharedCapture { id, manifest: *last, blobs: stored.of_blobs });
                }
            }
        }
        Ok(shared)
    }

    /// Has a node prove one sample. Returns `None` if the node is not connected.
    async fn check(&self, node: &NodeId, shared: &[SharedCapture]) -> Option<Sample> {
        let mut sample = Sample::default();
        match self.add_proofs(node, shared, &mut sample).await {
            Ok(()) => {}
            Err(Unanswered::Gone) => return None,
            // A node must not escape its checks by refusing them.
            Err(Unanswered::Busy | Unanswered::Late | Unanswered::Refused) => {
                let blobs: u64 = shared.iter().map(|capture| capture.blobs).sum();
                sample.proofs.asked = blobs.min(limits::SAMPLE as u64) as usize;
                sample.is_unanswered = true;
            }
        }
        Some(sample)
    }

    async fn add_proofs(
        &self,
        node: &NodeId,
        shared: &[SharedCapture],
        sample: &mut Sample,
    ) -> Result<(), Unanswered> {
        let (captures, pieces): (Vec<_>, Vec<_>) = self.choose(node, shared).await?.into_iter().unzip();
        let mut done = 0;
        while done < pieces.len() {
            let batch = first_batch(&pieces[done..]);
            let proofs = self.deps.fetch.prove_batch(node, batch).await?;
            for ((capture, piece), proof) in captures[done..].iter().zip(batch).zip(proofs) {
                if proof.is_checked {
                    sample.checked.insert(*capture);
                    sample.proofs.asked += 1;
                    sample.proofs.proven += usize::from(proof.is_given);
                    sample.failed.extend((!proof.is_given).then_some((*capture, *piece)));
                }
            }
            done += batch.len();
        }
        Ok(())
    }

    /// Chooses random blobs, with equal probability for each, and returns them with their captures.
    async fn choose(&self, node: &NodeId, shared: &[SharedCapture]) -> Result<Vec<(Cid, Piece)>, Unanswered> {
        let all = shared.iter().map(|capture| capture.blobs).sum();
        let (mut places, mut pieces, mut begin) = (places(all), Vec::new(), 0);
        for capture in shared {
            let later = places.split_off(&(begin + capture.blobs));
            let here = std::mem::replace(&mut places, later);
            if !here.is_empty()
                && let Ok(manifest) = self.deps.fetch.manifest(capture.manifest).await
            {
                let all = self.reported_blobs(node, capture, &manifest).await?;
                let at = |place: &u64| usize::try_from(place - begin).ok()?.checked_rem(all.len());
                let chosen: BTreeSet<_> = here.iter().filter_map(at).collect();
                pieces.extend(chosen.into_iter().map(|at| (capture.id, all[at])));
            }
            begin += capture.blobs;
        }
        Ok(pieces)
    }

    /// The blobs that a node must have. Reports name no revision, so a node that lacks the last one proves only the original
    /// files, which all revisions contain.
    async fn reported_blobs(
        &self,
        node: &NodeId,
        capture: &SharedCapture,
        manifest: &Manifest,
    ) -> Result<Vec<Piece>, Unanswered> {
        let mut of = capture.manifest;
        let mut has_last = false;
        let revisions = self.deps.catalogue.captures.revisions(&capture.id).unwrap_or_default();
        for revision in revisions.into_iter().rev().take(MAX_REVISIONS) {
            match self.deps.fetch.stored_by(node, revision).await {
                Ok(stored) if stored.blobs == 0 => continue,
                Ok(stored) => {
                    of = revision;
                    has_last = revision == capture.manifest && stored.blobs >= capture.blobs;
                }
                Err(reason) => return Err(reason),
            }
            break;
        }
        let originals: BTreeSet<_> =
            manifest.original.iter().flat_map(|file| &file.chunks).map(|chunk| chunk.cid).collect();
        let blobs = manifest.blobs().into_iter().filter(|blob| has_last || originals.contains(&blob.cid));
        Ok(blobs.map(|blob| Piece { of, cid: blob.cid, bytes: blob.bytes }).collect())
    }
}

/// Random numbers below `all`, as many as a check needs, or all numbers if there are fewer.
fn places(all: u64) -> BTreeSet<u64> {
    if all <= limits::SAMPLE as u64 {
        return (0..all).collect();
    }
    let mut places = BTreeSet::new();
    while places.len() < limits::SAMPLE {
        places.insert(u64::from_le_bytes(clock::random()) % all);
    }
    places
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_has_no_duplicates_and_covers_small_sets() {
        assert!(places(0).is_empty());
        assert_eq!(places(3), [0, 1, 2].into());
        for all in [limits::SAMPLE as u64, limits::SAMPLE as u64 + 1, u64::MAX] {
            let places = places(all);
            assert_eq!(places.len(), limits::SAMPLE);
            assert!(places.iter().all(|place| *place < all));
        }
    }
}
