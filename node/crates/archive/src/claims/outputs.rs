//! Carries out the decisions of a group's state machine, in order.

use std::collections::BTreeMap;

use horahora_ledger::{apply, events::Event};
use horahora_net::claims::Claims;
use horahora_protocol::{
    NodeId, Timestamp,
    claim::{ClaimState, Fact, Input, JobNo, Kind, Output},
    entry::Body,
    group::GroupId,
    limits,
    message::Gossip,
};
use horahora_storage::{
    db::StoreError,
    tables::{JobKey, State},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{
    Deps,
    admission::Admission,
    check::{self, Checks},
    group_claims::{GroupClaims, NEVER},
    on_steady_clock,
    saved::SavedClaims,
    witness::Witness,
};
use crate::jobs::FULL_DISK_MS;

/// The state machines of all groups, and the means to carry out their decisions.
pub(super) struct Machines {
    deps: Deps,
    me: NodeId,
    checks: Checks,
    pub(super) groups: BTreeMap<GroupId, GroupClaims>,
    pub(super) witness: Witness,
    pub(super) saved: SavedClaims,
    /// The next time at which a gate opens.
    pub(super) next_opening: Option<Timestamp>,
}

impl Machines {
    pub(super) fn new(deps: Deps, handle: Claims) -> Self {
        let (me, witness, saved) = (deps.key.node_id(), Witness::new(&deps, handle), SavedClaims::new(&deps));
        Self {
            deps,
            me,
            checks: Checks::default(),
            groups: BTreeMap::new(),
            witness,
            saved,
            next_opening: None,
        }
    }

    pub(super) fn group_ids(&self) -> Vec<GroupId> {
        self.groups.keys().copied().collect()
    }

    /// Takes all free workers from the state machines. Call this when a job is about to end on this node. Its group would
    /// otherwise take the next job at once, before the coordinator can choose the next group.
    pub(super) fn withhold_workers(&mut self, now: Timestamp) {
        for claims in self.groups.values_mut() {
            for kind in [Kind::Capture, Kind::List, Kind::Rendition] {
                claims.machine.handle(now, Input::Workers { kind, count: 0 });
            }
        }
    }

    /// Opens and closes the gates of all groups.
    pub(super) fn update_gates(&mut self, now: Timestamp) {
        let mut admission = Admission::new(&self.deps.jobs);
        let openings = self.groups.iter_mut().filter_map(|(group, claims)| {
            let GroupClaims { gates, machine, .. } = claims;
            gates.update(machine, |gate, has_jobs| admission.closed_until(gate, group, has_jobs, now))
        });
        self.next_opening = openings.min();
    }

    /// Passes an input to the state machine of a group and carries out its decisions.
    pub(super) async fn handle_input(
        &mut self,
        group: &GroupId,
        now: Timestamp,
        input: Input,
    ) -> Result<(), StoreError> {
        if let Some(claims) = self.groups.get_mut(group) {
            claims.machine.handle(now, input);
        }
        self.perform_outputs(*group).await
    }

    /// Carries out all pending decisions of a group's state machine.
    pub(super) async fn perform_outputs(&mut self, group: GroupId) -> Result<(), StoreError> {
        while let Some(output) = self.groups.get_mut(&group).and_then(|claims| claims.machine.poll_output()) {
            self.perform(group, output).await?;
        }
        Ok(())
    }

    async fn perform(&mut self, group: GroupId, output: Output) -> Result<(), StoreError> {
        match output {
            Output::Persist { grant } => self.save_grant(group, &grant.said).await?,
            Output::Ask { to, said } => self.witness.ask_witness(group, &self.groups[&group], to, &said),
            Output::Vote { to, job, epoch, vote } => {
                self.witness.answer_claimant(group, &self.groups[&group], to, job, epoch, vote)
            }
            Output::Publish { said } => self.publish_claim(group, &said)?,
            Output::Start { job, epoch, look } => self.start_job(group, job, epoch, look)?,
            Output::Stop { job, to } => self.stop_job(group, job, to)?,
            Output::Check { job, by } => self.check_delivery(group, job, by),
        }
        Ok(())
    }

    /// Stores a vote of this node with the signed claim that it is for.
    async fn save_grant(&self, group: GroupId, state: &ClaimState) -> Result<(), StoreError> {
        let claims = &self.groups[&group];
        let known = claims.signed_word(clock::steady(), state.job, &state.claimant).map(|(block, _)| block);
        let own = || (state.claimant == self.me).then(|| self.witness.sign(&group, claims, state).block().1);
        let Some(block) = known.or_else(own) else { return Ok(()) };
        self.saved.save_grant(group, claims.name(state.job), block).await
    }

    /// Sends a claim of this node to the group.
    fn publish_claim(&mut self, group: GroupId, state: &ClaimState) -> Result<(), StoreError> {
        let claim = self.witness.sign(&group, &self.groups[&group], state);
        let block = claim.block().1;
        if let Some(claims) = self.groups.get_mut(&group) {
            claims.remember_own(clock::steady(), state, &claim);
        }
        if self.groups[&group].machine.claimed().any(|job| job == state.job) {
            self.saved.save_own(group, self.groups[&group].name(state.job), Some(block.clone()))?;
        }
        let claims = vec![ByteBuf::from(block)];
        let gossip = Gossip { v: 1, heads: Vec::new(), growing: Vec::new(), claims };
        self.deps.sync.publish(group, gossip);
        self.update_pages(&group, state.job);
        Ok(())
    }

    /// Stops a job that another member has taken over.
    fn stop_job(&mut self, group: GroupId, job: JobNo, to: Option<NodeId>) -> Result<(), StoreError> {
        let name = self.groups[&group].name(job).to_owned();
        tracing::info!(job = name, to = ?to, "job now belongs to another member");
        // This node may still do the same download for another group.
        let elsewhere = self.groups.iter().any(|(of, claims)| {
            let same = claims.number(&name);
            *of != group && claims.machine.claimed().any(|mine| Some(mine) == same)
        });
        if !elsewhere {
            self.deps.jobs.group_jobs().revoke(&name);
        }
        self.saved.forget_own(&group, &self.groups[&group], job)
    }

    /// Starts a job that the state machine assigned to this node, unless the database shows a reason against it. If
    /// `look` names a member, that member's result is checked instead.
    fn start_job(
        &mut self,
        group: GroupId,
        job: JobNo,
        epoch: u32,
        look: Option<NodeId>,
    ) -> Result<(), StoreError> {
        let name = self.groups[&group].name(job).to_owned();
        let witnessed = self.groups[&group].machine.granted(job).len() >= limits::QUORUM;
        // Jobs that were refused or deleted on this node are left to other members.
        let row = self.deps.jobs.queue().named(&name)?.filter(|row| row.state != State::Refused);
        let Some(row) = row else {
            self.give_back(&group, job, NEVER);
            return Ok(());
        };
        if let Some(by) = look {
            self.check_delivery(group, job, by);
        } else if self.saved.is_done(&group, &row)? {
            // Other members finished it while this node was offline or busy, and the message about it was missed.
            self.give_back(&group, job, NEVER);
            if let Some(claims) = self.groups.get_mut(&group) {
                claims.apply_fact(clock::steady(), Fact::Confirmed { job });
            }
            return self.saved.forget_own(&group, &self.groups[&group], job);
        }
        // If the site is paused, the space is used up or the job waits for its next attempt, other members may do it.
        let now = clock::steady();
        let mut admission = Admission::new(&self.deps.jobs);
        let gate = admission.gate_of(&row, &group)?;
        let space = admission.is_too_large(&row, &gate, &group)?.then(|| now.plus_ms(FULL_DISK_MS));
        let own_start = on_steady_clock(now, self.deps.jobs.group_jobs().own_start(&row));
        let begin = own_start.max(admission.closed_until(&gate, &group, true, now).max(space).unwrap_or(now));
        if begin > now {
            // Otherwise each job behind the same gate would be claimed, only to be given back.
            self.update_gates(now);
            self.give_back(&group, job, begin);
            return Ok(());
        }
        tracing::info!(job = name, epoch, witnessed, "job assigned to this node");
        if let Some(before) = self.groups[&group].predecessor(job, &self.me) {
            tracing::info!(job = name, epoch, from = %before, "job taken over; the previous lease expired or was released");
        }
        let block = self.groups[&group].signed_word(clock::steady(), job, &self.me).map(|(block, _)| block);
        self.saved.save_own(group, &name, block)?;
        self.deps.jobs.group_jobs().assign(&row)
    }

    /// Leaves a job to other members until this time.
    fn give_back(&mut self, group: &GroupId, job: JobNo, until: Timestamp) {
        if let Some(claims) = self.groups.get_mut(group) {
            claims.give_back(clock::steady(), job, until);
        }
    }

    /// Checks what a member delivered, and publishes the verdict.
    fn check_delivery(&mut self, group: GroupId, job: JobNo, by: NodeId) {
        let Some(JobKey::Capture { video }) = apply::requests::job_key(self.groups[&group].name(job)) else {
            return;
        };
        let Some(check) = self.checks.begin((group, job, by)) else { return };
        let (catalogue, fetch, feeds) =
            (self.deps.catalogue.clone(), self.deps.fetch.clone(), self.deps.feeds.clone());
        self.deps.tasks.spawn("claims-check", async move {
            if let Some(state) = check::confirm(&check, &catalogue, &fetch, group, video, by).await
                && let Err(error) = feeds.publish(&[group], Body::Confirmation(state), |_, _| ()).await
            {
                tracing::warn!(%group, "could not publish the check of another member's result: {error}");
            }
        });
    }

    /// Makes open pages show which member does a job now.
    pub(super) fn update_pages(&self, group: &GroupId, job: JobNo) {
        let name = self.groups.get(group).map(|claims| claims.name(job).to_owned());
        self.deps.catalogue.events.emit(Event::JobClaimed(name));
    }
}
