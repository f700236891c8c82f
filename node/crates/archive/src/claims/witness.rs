//! Messages between a claimant and its witnesses: signs claims, asks for votes, answers and checks them.

use horahora_protocol::{
    NodeId, Timestamp, Verified,
    claim::{self, Claim, Granted, JobNo, Said},
    group::GroupId,
    limits,
    message::Vote,
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::coordinator::Coordinator;

impl Coordinator {
    /// Asks a member to witness a claim of this node. The answer arrives as [`horahora_net::claims::Command::Voted`].
    pub(super) fn ask_witness(&self, group: GroupId, to: NodeId, said: &Said) {
        let Some(claim) = self.sign(&group, said) else { return };
        let (sync, handle) = (self.deps.sync.clone(), self.handle.clone());
        let (job, epoch, block) = (said.job, said.epoch, claim.block().1);
        self.deps.tasks.spawn("claims-ask", async move {
            let vote = sync.ask_witness(&to, block).await;
            handle.voted(group, to, job, epoch, vote).await;
        });
    }

    /// Checks the vote of a witness. Returns `None` if it does not match the claim.
    pub(super) fn check_vote(
        &mut self,
        now: Timestamp,
        group: &GroupId,
        by: &NodeId,
        job: JobNo,
        epoch: u32,
        vote: Vote,
    ) -> Option<claim::Vote> {
        let claims = self.groups.get_mut(group)?;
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
                self.deps.sync.compare_soon(*by);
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
        to: NodeId,
        job: JobNo,
        epoch: u32,
        vote: claim::Vote,
    ) {
        let claims = &self.groups[&group];
        let vote = match vote {
            claim::Vote::Granted => {
                Vote::Granted { grant: ByteBuf::from(self.grant(&group, claims.name(job), &to, epoch)) }
            }
            claim::Vote::Held(said) => {
                let known = claims.signed_word(clock::steady(), job, &said.claimant);
                let own = || self.sign(&group, &said).filter(|_| said.claimant == self.me);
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
    pub(super) fn sign(&self, group: &GroupId, said: &Said) -> Option<Verified<Claim>> {
        let claims = self.groups.get(group)?;
        let grants = claims.grants.get(&(said.job, said.epoch)).into_iter().flatten();
        let mut grants: Vec<_> = grants.map(|(_, grant)| ByteBuf::from(grant.clone())).collect();
        if claims.machine.granted(said.job).contains(&self.me) {
            // This node is also a witness of its own claim.
            grants.push(ByteBuf::from(self.grant(group, claims.name(said.job), &self.me, said.epoch)));
        }
        grants.truncate(limits::PANEL);
        Some(self.deps.key.sign(Claim::of(said, *group, claims.name(said.job).to_owned(), grants)))
    }

    fn grant(&self, group: &GroupId, job: &str, claimant: &NodeId, epoch: u32) -> Vec<u8> {
        let (group, job, claimant) = (*group, job.to_owned(), *claimant);
        self.deps.key.sign(Granted { v: 1, group, job, claimant, epoch, witness: self.me }).block().1
    }
}
