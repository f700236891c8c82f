//! Messages between a claimant and its witnesses: signs claims, asks for votes, answers and checks them.

use std::sync::Arc;

use horahora_net::{FeedSync, claims::Claims};
use horahora_protocol::{
    NodeId, NodeKey, Timestamp, Verified,
    claim::{self, Claim, ClaimState, Granted, JobNo},
    group::GroupId,
    limits,
    message::Vote,
};
use horahora_system::{clock, tasks::Tasks};
use serde_bytes::ByteBuf;
use tokio::sync::oneshot;

use super::{Deps, group_claims::GroupClaims};

/// Signs this node's claims and votes, and exchanges them with other members.
pub(super) struct Witness {
    key: Arc<NodeKey>,
    me: NodeId,
    sync: FeedSync,
    tasks: Tasks,
    /// Handle to the claims task, for answers that arrive later.
    handle: Claims,
    /// The member that waits for this node's vote, while the outputs of its request are carried out.
    pub(super) waiting_for_vote: Option<oneshot::Sender<Vote>>,
}

impl Witness {
    pub(super) fn new(deps: &Deps, handle: Claims) -> Self {
        let (key, sync, tasks) = (deps.key.clone(), deps.sync.clone(), deps.tasks.clone());
        Self { me: key.node_id(), key, sync, tasks, handle, waiting_for_vote: None }
    }

    /// Asks a member to witness a claim of this node. The answer arrives as [`horahora_net::claims::Command::Voted`].
    pub(super) fn ask_witness(&self, group: GroupId, claims: &GroupClaims, to: NodeId, state: &ClaimState) {
        let claim = self.sign(&group, claims, state);
        let (sync, handle) = (self.sync.clone(), self.handle.clone());
        let (job, epoch, block) = (state.job, state.epoch, claim.block().1);
        self.tasks.spawn("claims-ask", async move {
            let vote = sync.ask_witness(&to, block).await;
            handle.voted(group, to, job, epoch, vote).await;
        });
    }

    /// Checks the vote of a witness. Returns `None` if it does not match the claim.
    pub(super) fn check_vote(
        &self,
        now: Timestamp,
        (group, claims): (&GroupId, &mut GroupClaims),
        by: &NodeId,
        job: JobNo,
        epoch: u32,
        vote: Vote,
    ) -> Option<claim::Vote> {
        Some(match vote {
            Vote::Granted { grant } => {
                let granted = Granted::decode(&grant).ok()?;
                let fits = granted.witness == *by
                    && granted.group == *group
                    && granted.job == claims.name(job)
                    && granted.claimant == self.me
                    && granted.epoch == epoch;
                if !fits {
                    return None;
                }
                claims.grants.entry((job, epoch)).or_default().insert(*by, grant.into_vec());
                claim::Vote::Granted
            }
            Vote::Held { claim, held_ms } => {
                let claim = Claim::decode(&claim).ok().filter(|claim| claim.group == *group)?;
                if claim.job != claims.name(job) {
                    return None;
                }
                claim::Vote::Held(claims.remember(now, &claim, held_ms)?)
            }
            Vote::Over => {
                // The feeds of that member contain the result.
                self.sync.compare_soon(*by);
                claim::Vote::Over
            }
            Vote::Behind { epoch } => claim::Vote::Behind(epoch),
            Vote::Exhausted => claim::Vote::Exhausted,
            Vote::Abstain => claim::Vote::Abstain,
        })
    }

    /// Sends this node's vote to the member that waits for it.
    pub(super) fn answer_claimant(
        &mut self,
        group: GroupId,
        claims: &GroupClaims,
        to: NodeId,
        job: JobNo,
        epoch: u32,
        vote: claim::Vote,
    ) {
        let vote = match vote {
            claim::Vote::Granted => {
                Vote::Granted { grant: ByteBuf::from(self.grant(&group, claims.name(job), &to, epoch)) }
            }
            claim::Vote::Held(state) => {
                let known = claims.signed_word(clock::steady(), job, &state.claimant);
                let own = || (state.claimant == self.me).then(|| self.sign(&group, claims, &state));
                match known.or_else(|| own().map(|claim| (claim.block().1, 0))) {
                    Some((claim, held_ms)) => Vote::Held { claim: ByteBuf::from(claim), held_ms },
                    None => Vote::Abstain,
                }
            }
            claim::Vote::Over => Vote::Over,
            claim::Vote::Behind(epoch) => Vote::Behind { epoch },
            claim::Vote::Exhausted => Vote::Exhausted,
            claim::Vote::Abstain => Vote::Abstain,
        };
        if let Some(asking) = self.waiting_for_vote.take() {
            let _ = asking.send(vote);
        }
    }

    /// Signs a claim of this node, together with the votes it has received.
    pub(super) fn sign(&self, group: &GroupId, claims: &GroupClaims, state: &ClaimState) -> Verified<Claim> {
        let grants = claims.grants.get(&(state.job, state.epoch)).into_iter().flatten();
        let mut grants: Vec<_> = grants.map(|(_, grant)| ByteBuf::from(grant.clone())).collect();
        if claims.machine.granted(state.job).contains(&self.me) {
            // This node is also a witness of its own claim.
            grants.push(ByteBuf::from(self.grant(group, claims.name(state.job), &self.me, state.epoch)));
        }
        grants.truncate(limits::PANEL);
        self.key.sign(Claim::of(state, *group, claims.name(state.job).to_owned(), grants))
    }

    fn grant(&self, group: &GroupId, job: &str, claimant: &NodeId, epoch: u32) -> Vec<u8> {
        let (group, job, claimant) = (*group, job.to_owned(), *claimant);
        self.key.sign(Granted { v: 1, group, job, claimant, epoch, witness: self.me }).block().1
    }
}
