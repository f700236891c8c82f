//! Leases: which node has which job, until when, and which of two claims wins.

use std::cmp::Reverse;

use super::JobNo;
use crate::{id::NodeId, limits, time::Timestamp};

/// The content of a claim.
///
/// When converting a record from another node, check the claimant's signature and count the valid grants first;
/// [`super::Claim::said`] does so.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ClaimState {
    /// The job.
    pub job: JobNo,
    /// The node that claims it.
    pub claimant: NodeId,
    /// Number of the tenure, from 1. A new claim on a job uses a higher one than those known before.
    pub epoch: u32,
    /// Counter of the claimant's messages in this epoch, from 0. Only a higher one extends a lease.
    pub beat: u32,
    /// Remaining time of the lease, without the time that the message spent at other nodes.
    pub remaining_ms: u64,
    /// The claimant's estimate for the whole job.
    pub estimate_ms: u64,
    /// Progress in thousandths.
    pub progress: u16,
    /// The strength of the claim.
    pub standing: Standing,
    /// Whether the claimant gives the job back.
    pub released: bool,
    /// Decides between claims of equal standing: hash of job, claimant and epoch. The lowest wins.
    pub lot: u64,
}

/// The strength of a claim, from weakest to strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Standing {
    /// The claimant has only asked witnesses.
    Asked,
    /// The claim was published to the group, but it has too few grants.
    Told,
    /// At least two of the job's witnesses granted it.
    Witnessed,
}

impl ClaimState {
    /// The order of claims on one job: the greatest one wins. The epoch counts only for witnessed claims.
    fn strength(&self) -> (Standing, u32, Reverse<u64>, Reverse<NodeId>) {
        let epoch = if self.standing == Standing::Witnessed { self.epoch } else { 0 };
        (self.standing, epoch, Reverse(self.lot), Reverse(self.claimant))
    }

    /// Whether this claim wins against `other`, which is for the same job.
    #[must_use]
    pub fn beats(&self, other: &Self) -> bool {
        self.strength() > other.strength()
    }

    /// Whether both belong to the same tenure: same claimant and epoch.
    #[must_use]
    pub fn continues(&self, other: &Self) -> bool {
        self.claimant == other.claimant && self.epoch == other.epoch
    }
}

/// Another node's claim and the time when it expires.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Lease {
    /// The claimant's latest message.
    pub said: ClaimState,
    /// Expiry time by this node's clock.
    pub until: Timestamp,
    /// Latest possible expiry time. Messages cannot extend it.
    cap: Timestamp,
    /// Time of the next timer. Renewals do not move it, because most leases end before it fires.
    pub(super) alarm: Timestamp,
}

impl Lease {
    /// Creates the lease for the first message of a tenure. `estimate_ms` is the time that an ordinary node needs for
    /// the job.
    #[must_use]
    pub fn open(now: Timestamp, said: ClaimState, estimate_ms: u64) -> Self {
        // A slow node may estimate more than others, within limits.
        let estimate = said.estimate_ms.min(estimate_ms.saturating_mul(limits::SLOWEST));
        let cap = now.plus_ms(estimate.max(limits::LEASE_MS).saturating_mul(limits::LEASE_ESTIMATES));
        let until = now.plus_ms(said.remaining_ms.min(limits::LEASE_MS)).min(cap);
        Self { said, until, cap, alarm: until }
    }

    /// Applies a later message of the same tenure. A repeated or older message can only raise the standing.
    pub fn hear(&mut self, now: Timestamp, said: &ClaimState) {
        let standing = self.said.standing.max(said.standing);
        if said.beat > self.said.beat {
            self.until = now.plus_ms(said.remaining_ms.min(limits::LEASE_MS)).min(self.cap).max(self.until);
            self.said = said.clone();
        }
        self.said.standing = standing;
    }

    /// Whether the lease has not expired.
    #[must_use]
    pub fn holds(&self, now: Timestamp) -> bool {
        self.until > now
    }

    /// Whether the lease has reached its longest duration, so that no message can extend it.
    #[must_use]
    pub fn is_spent(&self, now: Timestamp) -> bool {
        self.cap <= now
    }

    /// The claim as this node forwards it, with the remaining time from now.
    #[must_use]
    pub fn relayed(&self, now: Timestamp) -> ClaimState {
        ClaimState { remaining_ms: self.until.ms_since(now), ..self.said.clone() }
    }
}
