//! The task that owns the claims of all groups and handles everything that concerns them.
//!
//! The state machine of each group makes the decisions (`GroupClaims`). Every input to it must be followed by a call of
//! [`Machines::perform_outputs`], so that its decisions are carried out in order.

use std::{collections::BTreeMap, time::Duration};

use horahora_net::claims::{Claims, Command};
use horahora_protocol::{
    Timestamp,
    claim::{Input, Kind},
    group::{GroupId, Role},
    rank,
};
use horahora_storage::{
    db::{StoreError, if_readable},
    tables::{Code, JobRow, Lane, State},
};
use horahora_system::clock;
use tokio::{sync::mpsc, time::sleep};

use super::{
    Deps,
    admission::{self, Admission},
    changed_jobs::ChangedJobs,
    facts,
    failed_elsewhere::FailedElsewhere,
    group_claims::{GroupClaims, NEVER},
    on_steady_clock,
    outputs::Machines,
};
use crate::jobs::{FETCHERS, LISTERS};

/// Minimum and maximum time between two reads of the database.
const REFRESH_MIN_MS: u64 = 500;
const REFRESH_MAX_MS: u64 = 20_000;
/// Pause between two reads of the database, as a multiple of the duration of the last one.
const REFRESH_SHARE: u64 = 20;
/// After a start, the node first asks another member what was done meanwhile. If none answers within this time, it starts
/// jobs anyway.
const ASK_FIRST_MS: u64 = 20_000;
/// Minimum time between two checks for work that is due.
const TICK_MIN: Duration = Duration::from_millis(5);
/// The claims of all groups, and the state of the task.
pub(super) struct Coordinator {
    deps: Deps,
    machines: Machines,
    /// Until this time, no job starts in a group whose members have not yet reported what was done.
    asks_first_until: Timestamp,
    /// The group that started the last job of each kind.
    last_served: BTreeMap<Kind, GroupId>,
    changed: ChangedJobs,
    failed_elsewhere: FailedElsewhere,
}

/// Time of the next read of the database.
struct NextRefresh {
    /// Used after a change. The delay lets one read cover several changes.
    earliest: Timestamp,
    /// Used if nothing changed.
    latest: Timestamp,
    has_changed: bool,
}

impl NextRefresh {
    fn after(begun: Timestamp) -> Self {
        let now = clock::steady();
        let pause = (now.ms_since(begun) * REFRESH_SHARE).clamp(REFRESH_MIN_MS, REFRESH_MAX_MS);
        Self { earliest: now.plus_ms(pause), latest: now.plus_ms(REFRESH_MAX_MS), has_changed: false }
    }

    fn at_once() -> Self {
        let now = clock::steady();
        Self { earliest: now, latest: now, has_changed: true }
    }

    fn wait(&self) -> Duration {
        let at = if self.has_changed { self.earliest } else { self.latest };
        Duration::from_millis(at.ms_since(clock::steady()))
    }
}

impl Coordinator {
    pub(super) fn new(deps: Deps, handle: Claims) -> Self {
        Self {
            machines: Machines::new(deps.clone(), handle),
            changed: ChangedJobs::follow(&deps.catalogue.store, deps.key.node_id()),
            failed_elsewhere: FailedElsewhere::new(&deps.catalogue.store, &deps.jobs),
            deps,
            asks_first_until: clock::steady().plus_ms(ASK_FIRST_MS),
            last_served: BTreeMap::new(),
        }
    }

    /// Runs until all handles are dropped.
    pub(super) async fn run(mut self, mut inbox: mpsc::Receiver<Command>) {
        let mut entries = self.deps.feeds.applied();
        let mut jobs_changed = self.deps.jobs.group_jobs().woken();
        let mut feeds_changed = self.deps.feeds.moved();
        let mut compared = self.deps.sync.compared();
        let mut next_refresh = self.refresh(false).await;
        loop {
            let done = tokio::select! {
                command = inbox.recv() => match command {
                    Some(command) => self.handle_command(command).await,
                    None => return,
                },
                entry = entries.recv() => match facts::apply_entry(&self.deps, &mut self.machines, entry).await {
                    Ok(true) => self.assign_workers().await,
                    unchanged => unchanged.map(|_| ()),
                },
                Ok(()) = compared.changed() => self.assign_workers().await,
                () = sleep(self.next_tick()) => self.tick().await,
                () = sleep(next_refresh.wait()) => {
                    next_refresh = self.refresh(next_refresh.has_changed).await;
                    Ok(())
                }
                // Further changes stay visible to `changed()` until after the refresh, and then cause another one.
                Ok(()) = jobs_changed.changed(), if !next_refresh.has_changed => {
                    next_refresh.has_changed = true;
                    Ok(())
                }
                Ok(()) = feeds_changed.changed(), if !next_refresh.has_changed => {
                    next_refresh.has_changed = true;
                    Ok(())
                }
            };
            if let Err(error) = done {
                tracing::error!("could not store a claim: {error}");
            }
            next_refresh.has_changed |= self.machines.groups.values().any(GroupClaims::has_touched);
            // No event reports the end of the wait.
            next_refresh.has_changed |= self.changed.has_postponed();
        }
    }

    /// Updates the state machines from the database. Returns when to do it again.
    async fn refresh(&mut self, is_active: bool) -> NextRefresh {
        let begun = clock::steady();
        match self.read_database(is_active).await {
            Ok(()) if self.changed.has_more() => return NextRefresh::at_once(),
            Ok(()) => {}
            Err(error) => {
                tracing::error!("could not read the jobs to claim: {error}");
                self.changed.request_pass();
            }
        }
        NextRefresh::after(begun)
    }

    async fn read_database(&mut self, is_active: bool) -> Result<(), StoreError> {
        self.read_groups().await?;
        self.changed.resume(|group| !self.deps.feeds.is_catching_up(group));
        let mut names = self.changed.take(is_active)?;
        names.extend(self.machines.groups.values_mut().flat_map(GroupClaims::take_touched));
        // A free worker would take the first job that is read, instead of the most urgent one.
        self.machines.withhold_workers(clock::steady());
        let mut admission = Admission::new(&self.deps.jobs);
        names.extend(self.failed_elsewhere.take_new());
        for group in self.machines.group_ids() {
            names.extend(self.failed_elsewhere.follow_space(group, &mut admission)?);
        }
        for name in names {
            // An unreadable row must not stop the other jobs.
            let is_polled = if_readable(self.read_job(&name, &mut admission).map(Some))?;
            self.changed.set_polled(name, is_polled == Some(true));
        }
        self.machines.update_gates(clock::steady());
        for group in self.machines.group_ids() {
            if let Some(claims) = self.machines.groups.get_mut(&group) {
                self.machines.saved.resume_own(group, claims)?;
            }
            self.machines.perform_outputs(group).await?;
        }
        self.assign_workers().await
    }

    /// Updates the groups that this node is a member of, and their members.
    async fn read_groups(&mut self) -> Result<(), StoreError> {
        let groups = self.deps.feeds.writable().await;
        self.machines.groups.retain(|group, _| groups.contains(group));
        for group in groups {
            let Some(view) = self.deps.catalogue.groups().get(&group) else { continue };
            if !self.machines.groups.contains_key(&group) {
                let claims = self.machines.saved.open_group(group)?;
                self.machines.groups.insert(group, claims);
                self.changed.request_pass();
            }
            let members = view.group.members.iter().filter(|(_, member)| member.role >= Role::Member);
            let members = members.map(|(node, _)| (*node, rank::ORDINARY)).collect();
            // The members decide whose downloads this node does.
            if let Some(claims) = self.machines.groups.get_mut(&group)
                && claims.set_members(clock::steady(), members)
            {
                self.changed.request_pass();
            }
        }
        Ok(())
    }

    /// Passes the state of a job to all groups. Returns whether the job must be read regularly.
    fn read_job(&mut self, name: &str, admission: &mut Admission) -> Result<bool, StoreError> {
        let is_shared = |job: &JobRow| Lane::of(job).is_some_and(|lane| Lane::SHARED.contains(&lane));
        match self.deps.jobs.queue().named(name)? {
            Some(job) if is_shared(&job) => return self.add_job(&job, admission),
            Some(job) if job.is_excluded() => {
                self.machines
                    .groups
                    .values_mut()
                    .for_each(|claims| claims.release_job(clock::steady(), name));
            }
            Some(job) if job.state.ended() && job.state != State::Refused => {
                self.machines.groups.values_mut().for_each(|claims| claims.end_job(name));
            }
            // Otherwise each video of a removed or paused request would be claimed, only to be given back.
            _ => self
                .machines
                .groups
                .values_mut()
                .for_each(|claims| claims.withdraw_job(clock::steady(), name)),
        }
        Ok(false)
    }

    /// Adds an open job to each group that wants it, unless it needs no claim. Returns whether it must be read regularly.
    fn add_job(&mut self, job: &JobRow, admission: &mut Admission) -> Result<bool, StoreError> {
        let group_jobs = self.deps.jobs.group_jobs();
        if group_jobs.check_reported_result(job)? || group_jobs.start_recovery(job)? {
            return Ok(true);
        }
        let now = clock::steady();
        let (groups, class) = group_jobs.groups_of(job)?;
        if self.failed_elsewhere.end(job, &groups, admission)? {
            self.machines.groups.values_mut().for_each(|claims| claims.withdraw_job(now, &job.key.text()));
            return Ok(false);
        }
        let begin = on_steady_clock(now, group_jobs.own_start(job));
        let mut lacks_space = job.code == Some(Code::DiskFull);
        for (group, claims) in &mut self.machines.groups {
            if !groups.contains(group) {
                claims.withdraw_job(now, &job.key.text());
                continue;
            }
            // Its result is probably in a feed that has not arrived. This node would repeat the download, or check it years later.
            if self.deps.feeds.is_catching_up(group) && claims.number(&job.key.text()).is_none() {
                self.changed.postpone(*group, job.key.text());
                continue;
            }
            let gate = admission.gate_of(job, group)?;
            let is_too_large = admission.is_too_large(job, &gate, group)?;
            lacks_space |= is_too_large;
            claims.add_job(now, job, gate, class, if is_too_large { NEVER } else { begin });
        }
        Ok(lacks_space)
    }

    /// Distributes this node's workers over its groups. All groups together start no more jobs than there are workers.
    async fn assign_workers(&mut self) -> Result<(), StoreError> {
        let encoders = self.deps.encoders;
        for (kind, workers) in [(Kind::Capture, FETCHERS), (Kind::List, LISTERS), (Kind::Rendition, encoders)]
        {
            // Start with the group after the one that was served last. Otherwise a long list in one group would take all
            // workers.
            let mut order = self.machines.group_ids();
            let last = self.last_served.get(&kind);
            let last = last.and_then(|last| order.iter().position(|group| group == last));
            order.rotate_left(last.map_or(0, |last| last + 1));
            // First one worker per group. The remaining ones go to groups that can use several.
            for limit in [1, usize::MAX] {
                while self.offer_workers(kind, workers, limit, &order).await? {}
            }
        }
        Ok(())
    }

    /// Offers free workers to the groups in this order, at most `limit` to each. Returns whether a job started.
    async fn offer_workers(
        &mut self,
        kind: Kind,
        workers: usize,
        limit: usize,
        order: &[GroupId],
    ) -> Result<bool, StoreError> {
        let mut any_began = false;
        for group in order.iter().copied() {
            let is_delayed =
                kind != Kind::Rendition && self.deps.catalogue.out_of_date.delays_downloads(&group);
            if is_delayed || !self.may_begin(&group) {
                continue;
            }
            let busy: usize = self.machines.groups.values().map(|claims| claims.own_jobs(kind)).sum();
            let Some(claims) = self.machines.groups.get_mut(&group) else { continue };
            let before = claims.own_jobs(kind);
            let (running, ended) = claims.count_downloads_elsewhere();
            self.deps.catalogue.budgets.note_downloads_elsewhere(group, running, ended);
            let purpose = claims.gates.widest_purpose();
            let space = (kind == Kind::Capture).then(|| admission::slots(&self.deps.jobs, &group, purpose));
            let slots = space.map_or(usize::MAX, |(slots, _)| slots);
            let count = (before + workers.saturating_sub(busy).min(limit)).min(slots.max(before));
            self.machines.handle_input(&group, clock::steady(), Input::Workers { kind, count }).await?;
            let after = self.machines.groups.get(&group).map_or(0, |claims| claims.own_jobs(kind));
            if let Some((_, bytes)) = space {
                self.deps
                    .catalogue
                    .budgets
                    .reserve(group, |reserved| reserved.downloading = bytes * after as u64);
            }
            if after > before {
                self.last_served.insert(kind, group);
                any_began = true;
            }
        }
        Ok(any_began)
    }

    /// Whether this node knows what the group did while it was offline, or has waited long enough for a member to report
    /// it.
    fn may_begin(&self, group: &GroupId) -> bool {
        clock::steady() >= self.asks_first_until
            || self.machines.groups.get(group).is_some_and(|claims| claims.members.len() <= 1)
            || self.deps.sync.compared().borrow().contains(group)
    }

    /// Time until a state machine has to act without an input.
    fn next_tick(&self) -> Duration {
        let now = clock::steady();
        let asks_first = Some(self.asks_first_until).filter(|until| *until > now);
        let machines = self.machines.groups.values().filter_map(|claims| claims.machine.poll_timeout());
        let next = machines.chain(asks_first).chain(self.machines.next_opening).min();
        let wait = next.map_or(REFRESH_MAX_MS, |next| next.ms_since(now));
        Duration::from_millis(wait).max(TICK_MIN)
    }

    /// Passes the progress of this node's jobs to the state machines, then lets them do what is due.
    async fn tick(&mut self) -> Result<(), StoreError> {
        let now = clock::steady();
        if self.machines.next_opening.is_some_and(|at| at <= now) {
            self.machines.update_gates(now);
        }
        for claims in self.machines.groups.values_mut() {
            for job in claims.machine.claimed().collect::<Vec<_>>() {
                if let Some(at) = self.deps.catalogue.events.of(claims.name(job)) {
                    let progress = (at.fraction * 1000.0) as u16;
                    claims.machine.handle(now, Input::Progress { job, progress });
                }
            }
        }
        for group in self.machines.group_ids() {
            self.machines.handle_input(&group, now, Input::Tick).await?;
        }
        self.assign_workers().await
    }

    async fn handle_command(&mut self, command: Command) -> Result<(), StoreError> {
        let now = clock::steady();
        match command {
            Command::Heard(claim, held_ms) => {
                let Some(claims) = self.machines.groups.get_mut(&claim.group) else { return Ok(()) };
                if let Some(state) = claims.remember(now, &claim, held_ms) {
                    self.machines.update_pages(&claim.group, state.job);
                    facts::apply_claim(&self.deps, &mut self.machines, now, &claim.group, state).await?;
                }
            }
            Command::Asked(claim, reply) => {
                let Some(claims) = self.machines.groups.get_mut(&claim.group) else { return Ok(()) };
                let Some(state) = claims.remember(now, &claim, 0) else { return Ok(()) };
                self.machines.witness.waiting_for_vote = Some(reply);
                self.machines.handle_input(&claim.group, now, Input::Asked(state)).await?;
                // A claim that is given back gets no answer.
                self.machines.witness.waiting_for_vote = None;
            }
            Command::Voted { group, by, job, epoch, vote } => {
                let Machines { groups, witness, .. } = &mut self.machines;
                let vote = vote.zip(groups.get_mut(&group)).and_then(|(vote, claims)| {
                    witness.check_vote(now, (&group, claims), &by, job, epoch, vote)
                });
                if let Some(vote) = vote {
                    self.machines.handle_input(&group, now, Input::Voted { by, job, epoch, vote }).await?;
                }
            }
            Command::Known(group, reply) => {
                let valid = self.machines.groups.get(&group).map(|claims| claims.valid_claims(now));
                let _ = reply.send(valid.unwrap_or_default());
                return Ok(());
            }
            Command::Ended(ended) => facts::end_own_job(&self.deps, &mut self.machines, now, ended).await?,
            Command::Views(names, reply) => {
                let me = self.deps.key.node_id();
                let views = self.machines.groups.values().flat_map(|claims| claims.views(me, &names));
                let _ = reply.send(views.collect());
                return Ok(());
            }
        }
        self.assign_workers().await
    }
}
