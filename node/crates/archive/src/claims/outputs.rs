//! Carries out the decisions of a group's state machine, in order.

use horahora_ledger::apply;
use horahora_protocol::{
    NodeId, Timestamp,
    claim::{Fact, Input, JobNo, Output, Said},
    entry::Body,
    group::GroupId,
    limits,
    message::{Gossip, Message},
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{JobKey, JobRow, State},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{check, coordinator::Coordinator, on_steady_clock};

impl Coordinator {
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
            Output::Ask { to, said } => self.ask_witness(group, to, &said),
            Output::Vote { to, job, epoch, vote } => self.answer_claimant(group, to, job, epoch, vote),
            Output::Publish { said } => self.publish_claim(group, &said)?,
            Output::Start { job, epoch, look } => self.start_job(group, job, epoch, look)?,
            Output::Stop { job, to } => self.stop_job(group, job, to)?,
            Output::Check { job, by } => self.check_delivery(group, job, by),
        }
        Ok(())
    }

    /// Sends a claim of this node to the group.
    fn publish_claim(&mut self, group: GroupId, said: &Said) -> Result<(), StoreError> {
        let Some(claim) = self.sign(&group, said) else { return Ok(()) };
        let block = claim.block().1;
        if let Some(claims) = self.groups.get_mut(&group) {
            claims.remember_own(clock::steady(), said, &claim);
        }
        if self.groups[&group].machine.claimed().any(|job| job == said.job) {
            self.save_own(group, said.job, Some(block.clone()))?;
        }
        let claims = vec![ByteBuf::from(block)];
        let gossip = Gossip { v: 1, heads: Vec::new(), growing: Vec::new(), claims };
        debug_assert!(Gossip::decode(&gossip.encode()).is_ok());
        self.deps.sync.publish(group, gossip);
        self.update_pages(&group, said.job);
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
            self.deps.jobs.revoke(&name);
        }
        self.forget_own(&group, job)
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
        let row = self.deps.jobs.named(&name)?.filter(|row| row.state != State::Refused);
        let Some(row) = row else {
            self.give_back(&group, job, Timestamp(u64::MAX));
            return Ok(());
        };
        if let Some(by) = look {
            self.check_delivery(group, job, by);
        } else if self.is_done(&group, &row)? {
            // Other members finished it while this node was offline or busy, and the message about it was missed.
            self.give_back(&group, job, Timestamp(u64::MAX));
            if let Some(claims) = self.groups.get_mut(&group) {
                claims.apply_fact(clock::steady(), Fact::Confirmed { job });
            }
            return self.forget_own(&group, job);
        }
        // If the site is paused or the job waits for its next attempt, other members may do it.
        let now = clock::steady();
        let begin = on_steady_clock(now, self.deps.jobs.earliest_start(&row));
        if begin > now {
            self.give_back(&group, job, begin);
            return Ok(());
        }
        tracing::info!(job = name, epoch, witnessed, "job assigned to this node");
        if let Some(before) = self.groups[&group].predecessor(job, &self.me) {
            tracing::info!(job = name, epoch, from = %before, "job taken over; the previous lease expired or was released");
        }
        let block = self.groups[&group].signed_word(clock::steady(), job, &self.me).map(|(block, _)| block);
        self.save_own(group, job, block)?;
        self.deps.jobs.assign(&row)
    }

    /// Leaves a job to other members until this time.
    fn give_back(&mut self, group: &GroupId, job: JobNo, until: Timestamp) {
        if let Some(claims) = self.groups.get_mut(group) {
            claims.machine.handle(clock::steady(), Input::GiveBack { job, until });
        }
    }

    /// Whether the database shows that this group has the result of a job.
    pub(super) fn is_done(&self, group: &GroupId, job: &JobRow) -> Result<bool, StoreError> {
        if job.state != State::Done {
            return Ok(false);
        }
        let JobKey::Capture { video } = &job.key else { return Ok(true) };
        let catalogue = &self.deps.catalogue;
        let video = catalogue.video(video)?;
        // Another group may have the video while this one does not yet.
        Ok(video.map(|video| catalogue.has_in(&video, group, &Batch::default())).transpose()? == Some(true))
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
            if let Some(said) = check::confirm(&check, &catalogue, &fetch, group, video, by).await
                && let Err(error) = feeds.publish(&[group], Body::Confirmation(said), |_, _| ()).await
            {
                tracing::warn!(%group, "could not publish the check of another member's result: {error}");
            }
        });
    }

    /// Makes open pages show which member does a job now.
    pub(super) fn update_pages(&self, group: &GroupId, job: JobNo) {
        let name = self.groups.get(group).map(|claims| claims.name(job).to_owned());
        self.deps.live.tell("job", serde_json::json!({ "id": name, "state": "claimed" }));
    }
}
