//! Stores the claims and grants that bind this node after a restart.

use std::collections::BTreeMap;

use horahora_ledger::{apply, catalogue::Catalogue};
use horahora_protocol::{
    NodeId, Timestamp,
    claim::{self, Claim, Grant, Granted, Input, JobNo, Place, Rules},
    group::GroupId,
    limits,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{CLAIMS, ClaimRow, JobKey, JobRow, State, claim_key},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{Deps, group_claims::GroupClaims};
use crate::jobs::Jobs;

/// The claims and votes of this node in the database.
pub(super) struct SavedClaims {
    store: Store,
    catalogue: Catalogue,
    jobs: Jobs,
    me: NodeId,
}

impl SavedClaims {
    pub(super) fn new(deps: &Deps) -> Self {
        let (store, catalogue, jobs) =
            (deps.catalogue.store.clone(), deps.catalogue.clone(), deps.jobs.clone());
        Self { store, catalogue, jobs, me: deps.key.node_id() }
    }

    /// Opens the claims of a group. The state machine starts with the votes that this node gave, because they still bind
    /// it.
    pub(super) fn open_group(&self, group: GroupId) -> Result<GroupClaims, StoreError> {
        let now = clock::steady();
        let rows = self.store.scan(&CLAIMS, &group.to_bytes(), None, usize::MAX)?;
        let mut claims = GroupClaims::new(group, self.new_machine(now, Vec::new()));
        let mut grants = Vec::new();
        let mut over = Batch::default();
        for (key, row) in rows {
            // These jobs must be read before their claims are restored.
            if let Some(own) = row.own.and_then(|(block, _)| Claim::decode(&block).ok())
                && let Some(number) = claims.number_or_add(now, &own.job)
            {
                claims.touch(number);
            }
            let Some(claim) = row.granted.and_then(|block| Claim::decode(&block).ok()) else { continue };
            let known = self.jobs.queue().named(&claim.job)?;
            if known.map(|job| self.is_done(&group, &job)).transpose()? == Some(true) {
                over.remove(&CLAIMS, &key);
                continue;
            }
            let number = claims.number_or_add(now, &claim.job);
            let said = number.map(|number| Claim::said(&claim, number, [], 0));
            grants.extend(said.map(|said| Grant { said, until: Timestamp::default() }));
        }
        self.store.write(over)?;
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
    pub(super) fn resume_own(&self, group: GroupId, claims: &mut GroupClaims) -> Result<(), StoreError> {
        if !claims.begin_resuming() {
            return Ok(());
        }
        let (now, time_of_day) = (clock::steady(), clock::now());
        for (key, row) in self.store.scan(&CLAIMS, &group.to_bytes(), None, usize::MAX)? {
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
                self.put(&key, &ClaimRow { granted: row.granted, own: None })?;
            }
        }
        Ok(())
    }

    /// Stores a vote of this node. This has to happen before the vote is sent.
    pub(super) async fn save_grant(
        &self,
        group: GroupId,
        job: &str,
        block: Vec<u8>,
    ) -> Result<(), StoreError> {
        let key = claim_key(&group, job);
        let row: Option<ClaimRow> = self.store.get(&CLAIMS, &key)?;
        let own = row.and_then(|row| row.own);
        self.store.put(&CLAIMS, &key, &ClaimRow { granted: Some(ByteBuf::from(block)), own })?;
        self.store.durable().await
    }

    /// Stores a claim of this node. `None` deletes it, when this node no longer does the job.
    pub(super) fn save_own(
        &self,
        group: GroupId,
        job: &str,
        block: Option<Vec<u8>>,
    ) -> Result<(), StoreError> {
        let key = claim_key(&group, job);
        let row: Option<ClaimRow> = self.store.get(&CLAIMS, &key)?;
        let granted = row.and_then(|row| row.granted);
        let own = block.map(|block| (ByteBuf::from(block), clock::now()));
        self.put(&key, &ClaimRow { granted, own })
    }

    /// Stores a row, or deletes it if it is empty.
    fn put(&self, key: &[u8], row: &ClaimRow) -> Result<(), StoreError> {
        if row.granted.is_none() && row.own.is_none() {
            return self.store.remove(&CLAIMS, key);
        }
        self.store.put(&CLAIMS, key, row)
    }

    /// Deletes this node's claim for a job. If the job is over, its vote is deleted as well.
    pub(super) fn forget_own(
        &self,
        group: &GroupId,
        claims: &GroupClaims,
        job: JobNo,
    ) -> Result<(), StoreError> {
        let over = claims.machine.job(job).map(|(place, _)| place);
        if matches!(over, Some(Place::Done | Place::Gone)) {
            return self.store.remove(&CLAIMS, &claim_key(group, claims.name(job)));
        }
        self.save_own(*group, claims.name(job), None)
    }

    /// Deletes this node's claim and vote for a job if the job is over.
    pub(super) fn forget_if_over(
        &self,
        group: &GroupId,
        claims: &GroupClaims,
        job: JobNo,
    ) -> Result<(), StoreError> {
        let over = matches!(claims.machine.job(job), Some((Place::Done | Place::Gone, _)));
        let key = claim_key(group, claims.name(job));
        if over && self.store.get(&CLAIMS, &key)?.is_some() {
            self.forget_own(group, claims, job)
        } else {
            Ok(())
        }
    }

    /// Whether the database shows that this group has the result of a job.
    pub(super) fn is_done(&self, group: &GroupId, job: &JobRow) -> Result<bool, StoreError> {
        Ok(job.state == State::Done && self.has_result(group, &job.key.text())?)
    }

    /// Whether the result of a finished job is in this group. Another group may have a video while this one does not.
    pub(super) fn has_result(&self, group: &GroupId, job: &str) -> Result<bool, StoreError> {
        let Some(JobKey::Capture { video }) = apply::requests::job_key(job) else { return Ok(true) };
        let Some(video) = self.catalogue.video(&video)? else { return Ok(false) };
        self.catalogue.captures.has_in(&video, group, &Batch::default())
    }
}
