//! Stores the claims and grants that bind this node after a restart.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId, Timestamp,
    claim::{self, Claim, Grant, Granted, Input, JobNo, Place, Rules, Said},
    group::GroupId,
    limits,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CLAIMS, ClaimRow, claim_key},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{coordinator::Coordinator, group_claims::GroupClaims};

impl Coordinator {
    /// Opens the claims of a group. The state machine starts with the votes that this node gave, because they still bind
    /// it.
    pub(super) fn open_group(&self, group: GroupId) -> Result<GroupClaims, StoreError> {
        let now = clock::steady();
        let rows = self.deps.store.scan(&CLAIMS, &group.to_bytes(), None, usize::MAX)?;
        let mut claims = GroupClaims::new(group, self.new_machine(now, Vec::new()));
        let mut grants = Vec::new();
        let mut over = Batch::default();
        for (key, row) in rows {
            let Some(claim) = row.granted.and_then(|block| Claim::decode(&block).ok()) else { continue };
            let known = self.deps.jobs.named(&claim.job)?;
            if known.map(|job| self.is_done(&group, &job)).transpose()? == Some(true) {
                over.remove(&CLAIMS, &key);
                continue;
            }
            let number = claims.number_or_add(now, &claim.job);
            let said = number.map(|number| Claim::said(&claim, number, [], 0));
            grants.extend(said.map(|said| Grant { said, until: Timestamp::default() }));
        }
        self.deps.store.write(over)?;
        // The jobs keep their numbers. The new state machine is bound by the votes from before.
        claims.restart(now, self.new_machine(now, grants));
        Ok(claims)
    }

    fn new_machine(&self, now: Timestamp, grants: Vec<Grant>) -> claim::Claims {
        let seed = u64::from_le_bytes(clock::random());
        claim::Claims::new(self.me, Rules::default(), seed, now, Some(grants))
    }

    /// Restores this node's own claims from before a restart if their leases are still valid, and deletes the others.
    /// Only the first call does something.
    pub(super) fn resume_own(&mut self, group: GroupId) -> Result<(), StoreError> {
        let Some(claims) = self.groups.get_mut(&group) else { return Ok(()) };
        if !claims.begin_resuming() {
            return Ok(());
        }
        let (now, time_of_day) = (clock::steady(), clock::now());
        for (key, row) in self.deps.store.scan(&CLAIMS, &group.to_bytes(), None, usize::MAX)? {
            let Some((block, at)) = row.own else { continue };
            let claim = Claim::decode(&block).ok().filter(|claim| claim.node == self.me);
            let holds = time_of_day.ms_since(at) < limits::LEASE_MS && at <= time_of_day;
            if let Some(claim) = claim.filter(|_| holds)
                && let Some(said) = claims.remember(now, &claim, 0)
            {
                let granted = claim.grants.iter().filter_map(|grant| Granted::decode(grant).ok());
                let granted: BTreeMap<NodeId, Vec<u8>> =
                    granted.map(|grant| (grant.witness, grant.block().1)).collect();
                let by = granted.keys().copied().collect();
                claims.grants.insert((said.job, said.epoch), granted);
                claims.machine.handle(now, Input::Resume { said, granted: by });
            } else {
                let mut batch = Batch::default();
                match row.granted {
                    Some(granted) => {
                        batch.put(&CLAIMS, &key, &ClaimRow { granted: Some(granted), own: None })
                    }
                    None => batch.remove(&CLAIMS, &key),
                }
                self.deps.store.write(batch)?;
            }
        }
        Ok(())
    }

    /// Stores a vote of this node. This has to happen before the vote is sent.
    pub(super) async fn save_grant(&self, group: GroupId, said: &Said) -> Result<(), StoreError> {
        let claims = &self.groups[&group];
        let known = claims.signed_word(clock::steady(), said.job, &said.claimant).map(|(block, _)| block);
        let own =
            || self.sign(&group, said).filter(|_| said.claimant == self.me).map(|claim| claim.block().1);
        let Some(block) = known.or_else(own) else { return Ok(()) };
        let key = claim_key(&group, claims.name(said.job));
        let row: Option<ClaimRow> = self.deps.store.get(&CLAIMS, &key)?;
        let mut batch = Batch::default();
        let own = row.and_then(|row| row.own);
        batch.put(&CLAIMS, &key, &ClaimRow { granted: Some(ByteBuf::from(block)), own });
        self.deps.store.write(batch)?;
        self.deps.store.durable().await
    }

    /// Stores a claim of this node. `None` deletes it, when this node no longer does the job.
    pub(super) fn save_own(
        &self,
        group: GroupId,
        job: JobNo,
        block: Option<Vec<u8>>,
    ) -> Result<(), StoreError> {
        let key = claim_key(&group, self.groups[&group].name(job));
        let row: Option<ClaimRow> = self.deps.store.get(&CLAIMS, &key)?;
        let granted = row.and_then(|row| row.granted);
        let own = block.map(|block| (ByteBuf::from(block), clock::now()));
        let mut batch = Batch::default();
        if granted.is_none() && own.is_none() {
            batch.remove(&CLAIMS, &key);
        } else {
            batch.put(&CLAIMS, &key, &ClaimRow { granted, own });
        }
        self.deps.store.write(batch)
    }

    /// Deletes this node's claim for a job. If the job is over, its vote is deleted as well.
    pub(super) fn forget_own(&self, group: &GroupId, job: JobNo) -> Result<(), StoreError> {
        let over = self.groups.get(group).and_then(|claims| claims.machine.job(job)).map(|(place, _)| place);
        if matches!(over, Some(Place::Done | Place::Gone)) {
            let mut batch = Batch::default();
            batch.remove(&CLAIMS, &claim_key(group, self.groups[group].name(job)));
            return self.deps.store.write(batch);
        }
        self.save_own(*group, job, None)
    }

    /// Deletes this node's claim and vote for a job if the job is over.
    pub(super) fn forget_if_over(&self, group: &GroupId, job: JobNo) -> Result<(), StoreError> {
        let claims = &self.groups[group];
        let over = matches!(claims.machine.job(job), Some((Place::Done | Place::Gone, _)));
        let key = claim_key(group, claims.name(job));
        if over && self.deps.store.get(&CLAIMS, &key)?.is_some() {
            self.forget_own(group, job)
        } else {
            Ok(())
        }
    }
}
