//! Signed claims and grants, as sent to other nodes. They contain the job's name instead of its number.
//!
//! Converting a claim to a [`ClaimState`] checks that each grant was signed by one of the job's witnesses.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{ClaimState, JobNo, Standing, claim_lot};
use crate::{
    codec,
    group::GroupId,
    id::NodeId,
    limits,
    message::MessageError,
    rank::{self, Subject},
    sign::{Signable, Signed, Verified},
};

/// A node's claim on a job. The claimant repeats it while it works.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Claim {
    /// Format version: 1.
    pub v: u8,
    /// The group to which the job belongs.
    pub group: GroupId,
    /// The job's name, for example `capture/niconico:sm9`.
    pub job: String,
    /// The claimant.
    pub node: NodeId,
    /// Number of the tenure, from 1. A new claim on a job uses a higher one than those known before.
    pub epoch: u32,
    /// Counter of the claimant's messages in this epoch.
    pub beat: u32,
    /// Remaining time of the lease.
    pub remaining_ms: u64,
    /// The claimant's estimate for the whole job.
    pub estimate_ms: u64,
    /// Progress in thousandths.
    pub permille: u16,
    /// Whether the claim was published to the group. If not, only witnesses are asked.
    pub told: bool,
    /// Whether the claimant gives the job back.
    pub released: bool,
    /// The signed [`Granted`] records of witnesses.
    pub grants: Vec<ByteBuf>,
}

/// A witness's grant for a claim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Granted {
    /// Format version: 1.
    pub v: u8,
    /// The group to which the job belongs.
    pub group: GroupId,
    /// The job's name.
    pub job: String,
    /// The claimant.
    pub claimant: NodeId,
    /// The granted epoch.
    pub epoch: u32,
    /// The witness.
    pub witness: NodeId,
}

impl Signable for Claim {
    const PURPOSE: &'static str = "horahora/claim/1";

    fn signer(&self) -> NodeId {
        self.node
    }
}

impl Signable for Granted {
    const PURPOSE: &'static str = "horahora/granted/1";

    fn signer(&self) -> NodeId {
        self.witness
    }
}

impl Claim {
    /// Creates the record to sign from the state machine's message.
    #[must_use]
    pub fn of(said: &ClaimState, group: GroupId, job: String, grants: Vec<ByteBuf>) -> Self {
        Self {
            v: 1,
            group,
            job,
            node: said.claimant,
            epoch: said.epoch,
            beat: said.beat,
            remaining_ms: said.remaining_ms,
            estimate_ms: said.estimate_ms,
            permille: said.progress,
            told: said.standing > Standing::Asked,
            released: said.released,
            grants,
        }
    }

    /// Decodes and checks a signed claim.
    ///
    /// # Errors
    /// If it is malformed, exceeds a limit or has an invalid signature.
    pub fn decode(block: &[u8]) -> Result<Verified<Self>, MessageError> {
        let signed: Signed<Self> = codec::decode(block, limits::CLAIM_BYTES)?;
        let claim = signed.verify()?;
        if claim.v != 1 {
            return Err(MessageError::Field("version"));
        }
        if claim.job.len() > limits::JOB_BYTES || claim.permille > 1000 || claim.epoch == 0 {
            return Err(MessageError::Field("job"));
        }
        if claim.grants.len() > limits::PANEL {
            return Err(MessageError::Field("list of grants"));
        }
        Ok(claim)
    }

    /// Converts the claim for the state machine. `job` is this node's number for the job, and `members` are the
    /// group's members. `held_ms` is the time that the claim spent at nodes which forwarded it.
    #[must_use]
    pub fn said<'a>(
        claim: &Verified<Self>,
        job: JobNo,
        members: impl IntoIterator<Item = &'a NodeId>,
        held_ms: u64,
    ) -> ClaimState {
        let subject = Subject::named(&claim.job);
        let standing = match (claim.told, claim.is_witnessed(members)) {
            (false, _) => Standing::Asked,
            (true, false) => Standing::Told,
            (true, true) => Standing::Witnessed,
        };
        ClaimState {
            job,
            claimant: claim.node,
            epoch: claim.epoch,
            beat: claim.beat,
            remaining_ms: claim.remaining_ms.saturating_sub(held_ms),
            estimate_ms: claim.estimate_ms,
            progress: claim.permille,
            standing,
            released: claim.released,
            lot: claim_lot(subject, &claim.node, claim.epoch),
        }
    }

    fn is_witnessed<'a>(&self, members: impl IntoIterator<Item = &'a NodeId>) -> bool {
        if self.grants.len() < limits::QUORUM {
            return false;
        }
        let mut witnesses = rank::first(members, Subject::named(&self.job), limits::WITNESSES);
        let before = witnesses.len();
        for grant in &self.grants {
            if let Ok(grant) = Granted::decode(grant)
                && grant.fits(self)
            {
                witnesses.retain(|witness| *witness != grant.witness);
            }
        }
        before - witnesses.len() >= limits::QUORUM
    }
}

impl Granted {
    /// Decodes and checks a signed grant.
    ///
    /// # Errors
    /// If it is malformed or has an invalid signature.
    pub fn decode(block: &[u8]) -> Result<Verified<Self>, MessageError> {
        let signed: Signed<Self> = codec::decode(block, limits::CLAIM_BYTES)?;
        let grant = signed.verify()?;
        if grant.v != 1 || grant.job.len() > limits::JOB_BYTES {
            return Err(MessageError::Field("grant"));
        }
        Ok(grant)
    }

    /// Whether this grant is for `claim`.
    #[must_use]
    pub fn fits(&self, claim: &Claim) -> bool {
        self.group == claim.group
            && self.job == claim.job
            && self.claimant == claim.node
            && self.epoch == claim.epoch
    }
}
