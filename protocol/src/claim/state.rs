//! The state machine that decides which node does which job. It has no clock, keys or network. The caller passes the
//! time and verified messages, and carries out the resulting actions. For each input, call [`Claims::handle`] and
//! then [`Claims::poll_output`] until it returns `None`. Carry out the actions in order, because grants must be
//! stored before they are sent.
//!
//! The other modules contain parts of it: [`super::lease`] decides which claim wins, [`super::queue`] and
//! [`super::choice`] which job is next, [`super::tenure`] handles the node's own claims, [`super::witness`] those of
//! others, and [`super::delivery`] finished jobs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{
    ClaimState, Fact, Grant, Input, JobNo, Kind, Output, Rules, Standing, Task, Verdict,
    delivery::Delivery,
    lease::Lease,
    patience::Patience,
    queue::{Entry, Queue, Spot},
    tenure::OwnClaim,
};
use crate::{
    id::NodeId,
    limits,
    rank::{self, Subject},
    time::Timestamp,
};

/// One node's view of the jobs of a group.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Claims {
    pub(super) me: NodeId,
    pub(super) rules: Rules,
    /// Members and their weights.
    pub(super) members: BTreeMap<NodeId, u32>,
    /// The sum of all weights, and the weight that a quarter of the members reach.
    pub(super) weights: (u64, u32),
    pub(super) jobs: Vec<Job>,
    pub(super) queue: Queue,
    pub(super) leases: BTreeMap<JobNo, Lease>,
    /// By member: number of its open leases and unconfirmed results. `budgets` has the limits that are lower than
    /// usual.
    pub(super) open: BTreeMap<NodeId, u32>,
    pub(super) budgets: BTreeMap<NodeId, u32>,
    /// Leases that reached their longest duration: the last epoch of each claimant.
    spent: BTreeMap<JobNo, BTreeMap<NodeId, u32>>,
    pub(super) grants: BTreeMap<JobNo, Grant>,
    pub(super) mine: BTreeMap<JobNo, OwnClaim>,
    /// Measures how long to wait for witnesses.
    pub(super) patience: Patience,
    pub(super) workers: BTreeMap<Kind, usize>,
    /// Time since which workers are free although there is work.
    pub(super) idle_since: BTreeMap<Kind, Timestamp>,
    pub(super) delivered: BTreeMap<JobNo, Delivery>,
    /// Members that delivered a result which others found wrong.
    pub(super) doubted: BTreeMap<JobNo, NodeId>,
    /// Members that reported that a job can never be done.
    pub(super) gone: BTreeMap<JobNo, BTreeSet<NodeId>>,
    /// Jobs that witnesses call finished although the feeds do not show it: how often this node waited, and until
    /// when.
    pub(super) postponed: BTreeMap<JobNo, (u8, Timestamp)>,
    /// Jobs that this node cannot do before a certain time.
    pub(super) blocked: BTreeMap<JobNo, Timestamp>,
    pub(super) timers: BTreeSet<(Timestamp, Timer)>,
    /// No grants before this time: grants from before the start may be unknown.
    pub(super) abstain_until: Timestamp,
    /// No new claims before this time, because witnesses said that this node has too many.
    pub(super) rest_until: Timestamp,
    /// State of the random number generator.
    pub(super) lottery: u64,
    /// Whether there may be new work for free workers.
    pub(super) look: bool,
    pub(super) out: VecDeque<Output>,
}

/// The state of a job.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Job {
    pub(super) subject: Subject,
    pub(super) kind: Kind,
    request: u32,
    /// Time that an ordinary node needs.
    pub(super) estimate_ms: u32,
    /// This node's rank for the job. Jobs with a low rank are taken first.
    pub(super) rank: u64,
    /// The highest epoch with enough grants.
    pub(super) epoch: u32,
    pub(super) place: Place,
}

/// The status of a job, as this node knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Place {
    /// Nobody is working on it.
    Open,
    /// The lease of the last claimant expired. This node may take the job from this time on.
    Expired(Timestamp),
    /// Another node is working on it.
    Leased,
    /// This node is working on it or has claimed it.
    Mine,
    /// This node cannot do it at the moment.
    Blocked,
    /// A node reports that it finished the job. No other member has confirmed that yet.
    Delivered,
    /// The job is done.
    Done,
    /// The job cannot be done. Two members found that independently.
    Gone,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Timer {
    Lease(JobNo),
    Mine(JobNo),
    Delivery(JobNo),
    Unblock(JobNo),
    Look,
}

impl Claims {
    /// Creates the state at the start of a node. `seed` is for random choices. `restored` are the node's stored
    /// grants. Without them the node abstains for the duration of one lease, because it may have given grants that it
    /// does not know.
    #[must_use]
    pub fn new(me: NodeId, rules: Rules, seed: u64, now: Timestamp, restored: Option<Vec<Grant>>) -> Self {
        let abstain_until = if restored.is_some() { now } else { now.plus_ms(limits::LEASE_MS) };
        let until = now.plus_ms(limits::LEASE_MS);
        let grants = restored.into_iter().flatten().map(|grant| (grant.said.job, Grant { until, ..grant }));
        Self {
            me,
            rules,
            members: BTreeMap::from([(me, rank::ORDINARY)]),
            weights: (rank::ORDINARY.into(), rank::ORDINARY),
            jobs: Vec::new(),
            queue: Queue::default(),
            leases: BTreeMap::new(),
            open: BTreeMap::new(),
            budgets: BTreeMap::new(),
            spent: BTreeMap::new(),
            grants: grants.collect(),
            mine: BTreeMap::new(),
            patience: Patience::default(),
            workers: BTreeMap::new(),
            idle_since: BTreeMap::new(),
            delivered: BTreeMap::new(),
            doubted: BTreeMap::new(),
            gone: BTreeMap::new(),
            postponed: BTreeMap::new(),
            blocked: BTreeMap::new(),
            timers: BTreeSet::new(),
            abstain_until,
            rest_until: now,
            lottery: seed,
            look: false,
            out: VecDeque::new(),
        }
    }

    /// Processes an event.
    pub fn handle(&mut self, now: Timestamp, input: Input) {
        self.run_timers(now);
        match input {
            Input::Tick => {}
            Input::Members(members) => self.set_members(members),
            Input::Task(task) => self.add_job(task),
            Input::Subscribers { request, count } => self.queue.subscribe(request, count),
            Input::Workers { kind, count } => {
                self.workers.insert(kind, count);
                self.look = true;
            }
            Input::Heard(said) => self.receive_claim(now, &said),
            Input::Asked(said) => self.receive_request(now, &said),
            Input::Voted { by, job, epoch, vote } => self.receive_vote(now, &by, job, epoch, vote),
            Input::Progress { job, progress } => {
                if let Some(mine) = self.mine.get_mut(&job) {
                    mine.progress = progress;
                }
            }
            Input::GiveBack { job, until } => {
                self.block(job, until);
                self.give_back(now, job);
            }
            Input::Resume { said, granted } => self.resume(now, &said, granted),
            Input::Fact(fact) => self.receive_fact(now, fact),
        }
        self.assign_jobs(now);
    }

    /// The next action for the caller, or `None` if there are no more.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    /// The latest time for the next [`Input::Tick`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Timestamp> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// The known claims of other nodes, ordered by job.
    pub fn leases(&self) -> impl Iterator<Item = &Lease> {
        self.leases.values()
    }

    /// This node's published claims in their current state.
    pub fn own(&self) -> impl Iterator<Item = ClaimState> {
        self.mine
            .keys()
            .filter_map(|job| self.own_claim(*job))
            .filter(|state| state.standing > Standing::Asked)
    }

    /// Jobs that this node is working on or has claimed.
    pub fn claimed(&self) -> impl Iterator<Item = JobNo> {
        self.mine.iter().filter(|(_, mine)| mine.is_busy()).map(|(job, _)| *job)
    }

    /// The status of a job, and the claim of another node if there is one.
    #[must_use]
    pub fn job(&self, job: JobNo) -> Option<(Place, Option<&ClaimState>)> {
        let place = self.jobs.get(job.0 as usize)?.place;
        Some((place, self.leases.get(&job).map(|lease| &lease.said)))
    }

    fn set_members(&mut self, mut members: BTreeMap<NodeId, u32>) {
        members.entry(self.me).or_insert(rank::ORDINARY);
        let mut weights: Vec<_> = members.values().copied().collect();
        weights.sort_unstable();
        let quarter = weights[weights.len() - 1 - weights.len() / 4];
        self.weights = (members.values().map(|weight| u64::from(*weight)).sum(), quarter.max(1));
        self.members = members;
        self.look = true;
    }

    fn add_job(&mut self, task: Task) {
        let Task { job, subject, kind, request, estimate_ms } = task;
        debug_assert_eq!(
            job.0 as usize,
            self.jobs.len(),
            "jobs are numbered in the order in which they are told"
        );
        let rank = if self.rules.ranked { rank::lot(&self.me, subject) } else { job.0.into() };
        self.jobs.push(Job { subject, kind, request, estimate_ms, rank, epoch: 0, place: Place::Gone });
        self.set_place(job, Place::Open);
    }

    /// Moves a known job to another request, whose subscribers then decide how soon it is drawn.
    pub fn move_job(&mut self, number: JobNo, request: u32) {
        let Some(place) = self.jobs.get(number.0 as usize).map(|job| job.place) else { return };
        self.set_place(number, Place::Gone);
        self.jobs[number.0 as usize].request = request;
        self.set_place(number, place);
    }

    /// Stops or resumes taking the jobs of a request. Unlike [`Input::GiveBack`], this takes the same time for any number of jobs.
    pub fn set_closed(&mut self, kind: Kind, request: u32, is_closed: bool) {
        self.queue.set_closed(kind, request, is_closed);
        self.look = true;
    }

    /// Whether the request of a job is closed.
    #[must_use]
    pub fn is_closed(&self, job: JobNo) -> bool {
        self.jobs.get(job.0 as usize).is_some_and(|job| self.queue.is_closed(job.kind, job.request))
    }

    /// Changes the status of a job and updates the queue.
    pub(super) fn set_place(&mut self, number: JobNo, place: Place) {
        let Some(job) = self.jobs.get_mut(number.0 as usize) else { return };
        let entry = Entry {
            job: number,
            kind: job.kind,
            request: job.request,
            rank: job.rank,
            estimate_ms: job.estimate_ms,
        };
        if let Some(spot) = spot(job.place) {
            self.queue.take(entry, spot);
        }
        job.place = place;
        if let Some(spot) = spot(place) {
            self.queue.put(entry, spot);
            self.look = true;
            if let Spot::Expired(turn) = spot {
                self.timers.insert((turn, Timer::Look));
            }
        }
    }

    /// Whether no work is left for a job.
    pub(super) fn is_over(&self, job: JobNo) -> bool {
        let place = self.jobs.get(job.0 as usize).map(|job| job.place);
        matches!(place, None | Some(Place::Delivered | Place::Done | Place::Gone))
    }

    /// Processes a claim of another node, received directly or through others.
    pub(super) fn receive_claim(&mut self, now: Timestamp, said: &ClaimState) {
        let number = said.job;
        if self.is_over(number) || said.claimant == self.me || !self.members.contains_key(&said.claimant) {
            return;
        }
        let Some(job) = self.jobs.get_mut(number.0 as usize) else { return };
        if said.standing == Standing::Witnessed {
            job.epoch = job.epoch.max(said.epoch);
        }
        if said.released {
            self.update_grant(said);
            if self.leases.get(&number).is_some_and(|lease| lease.said.continues(said)) {
                self.forget_lease(number);
                self.reopen(now, number);
            }
            return;
        }
        let estimate = self.jobs[number.0 as usize].estimate_ms.into();
        match self.leases.get_mut(&number) {
            Some(lease) if lease.said.continues(said) => {
                lease.hear(now, said);
                return self.update_grant(said);
            }
            Some(lease) if lease.holds(now) && !said.beats(&lease.said) => return,
            _ => {}
        }
        if said.remaining_ms == 0 {
            return;
        }
        let spent = self.spent.get(&number).and_then(|spent| spent.get(&said.claimant));
        if spent.is_some_and(|epoch| *epoch >= said.epoch) || self.is_exhausted(&said.claimant, number) {
            return;
        }
        if let Some(own) = self.own_claim(number) {
            if !said.beats(&own) {
                return;
            }
            self.stop(now, number, said.claimant);
        }
        self.forget_lease(number);
        let lease = Lease::open(now, said.clone(), estimate);
        self.timers.insert((lease.alarm, Timer::Lease(number)));
        *self.open.entry(said.claimant).or_default() += 1;
        self.leases.insert(number, lease);
        self.set_place(number, Place::Leased);
        self.update_grant(said);
    }

    /// The number of open leases that a member may have.
    pub(super) fn budget(&self, claimant: &NodeId) -> u32 {
        self.budgets.get(claimant).copied().unwrap_or(limits::OPEN_CLAIMS)
    }

    /// Whether a member has as many open leases as it may have. Does not count a lease on `job`.
    pub(super) fn is_exhausted(&self, claimant: &NodeId, job: JobNo) -> bool {
        let here = self.leases.get(&job).is_some_and(|lease| lease.said.claimant == *claimant);
        let open = self.open.get(claimant).copied().unwrap_or(0) - u32::from(here);
        open >= self.budget(claimant)
    }

    pub(super) fn forget_lease(&mut self, job: JobNo) {
        let Some(lease) = self.leases.remove(&job) else { return };
        self.timers.remove(&(lease.alarm, Timer::Lease(job)));
        if let Some(open) = self.open.get_mut(&lease.said.claimant) {
            *open = open.saturating_sub(1);
        }
    }

    /// Opens a job that nobody is working on. If this node cannot do it yet, the job is blocked here.
    pub(super) fn reopen(&mut self, now: Timestamp, job: JobNo) {
        match self.blocked.get(&job).copied() {
            Some(until) if until > now => {
                self.timers.insert((until, Timer::Unblock(job)));
                self.set_place(job, Place::Blocked);
            }
            _ => {
                self.blocked.remove(&job);
                self.set_place(job, Place::Open);
            }
        }
    }

    /// Prevents this node from taking a job until a certain time.
    pub(super) fn block(&mut self, job: JobNo, until: Timestamp) {
        let until = self.postponed.get(&job).map_or(until, |(_, postponed)| until.max(*postponed));
        self.blocked.insert(job, until);
        let place = self.jobs.get(job.0 as usize).map(|job| job.place);
        if matches!(place, Some(Place::Open | Place::Expired(_) | Place::Blocked)) {
            self.timers.insert((until, Timer::Unblock(job)));
            self.set_place(job, Place::Blocked);
        }
    }

    fn run_timers(&mut self, now: Timestamp) {
        while let Some((at, timer)) = self.timers.first().copied()
            && at <= now
        {
            self.timers.remove(&(at, timer));
            match timer {
                Timer::Look => self.look = true,
                Timer::Mine(job) => self.continue_claim(now, job),
                Timer::Lease(job) => self.check_lease(now, job),
                Timer::Delivery(job) => self.check_delivery(now, job),
                Timer::Unblock(job) => {
                    if self.jobs[job.0 as usize].place == Place::Blocked {
                        self.reopen(now, job);
                    }
                }
            }
        }
    }

    pub(super) fn set_timer(&mut self, at: Timestamp, timer: Timer) {
        self.timers.insert((at, timer));
    }

    /// Handles the timer of a lease. The lease may have been renewed in the meantime.
    fn check_lease(&mut self, now: Timestamp, number: JobNo) {
        let Some(lease) = self.leases.get_mut(&number) else { return };
        if lease.holds(now) {
            lease.alarm = lease.until;
            self.timers.insert((lease.alarm, Timer::Lease(number)));
            return;
        }
        // A member that claims jobs without delivering results may claim fewer.
        let claimant = lease.said.claimant;
        if lease.is_spent(now) {
            self.spent.entry(number).or_default().insert(claimant, lease.said.epoch);
        }
        let left = (self.budget(&claimant) / 2).max(1);
        self.budgets.insert(claimant, left);
        self.forget_lease(number);
        if self.is_closed(number) || self.blocked.get(&number).is_some_and(|until| *until > now) {
            return self.reopen(now, number);
        }
        let subject = self.jobs[number.0 as usize].subject;
        let weight = self.members.get(&self.me).copied().unwrap_or(rank::ORDINARY);
        let before = rank::place(&self.members, subject, &self.me, weight).min(limits::TURNS);
        self.set_place(number, Place::Expired(now.plus_ms(before as u64 * limits::TURN_MS)));
    }

    fn receive_fact(&mut self, now: Timestamp, fact: Fact) {
        match fact {
            Fact::Delivered { job, by } => self.deliver(now, job, by),
            Fact::Confirmed { job } => self.close(job, Place::Done),
            Fact::Refuted { job, by } => self.refute(now, job, by),
            Fact::Failed { job, by, verdict } => {
                if self.is_over(job) {
                    return;
                }
                if let Verdict::Gone = verdict {
                    let who = self.gone.entry(job).or_default();
                    who.insert(by);
                    // Two members must agree, if there are two.
                    if who.len() >= 2.min(self.members.len()) {
                        return self.close(job, Place::Gone);
                    }
                }
                if by == self.me {
                    let until = if let Verdict::Until(until) = verdict { until } else { Timestamp(u64::MAX) };
                    self.blocked.insert(job, until);
                    self.give_back(now, job);
                } else if self.leases.get(&job).is_some_and(|lease| lease.said.claimant == by) {
                    self.forget_lease(job);
                    self.reopen(now, job);
                }
            }
        }
    }

    /// Closes a job, or marks it as delivered.
    pub(super) fn finish(&mut self, job: JobNo, by: NodeId, place: Place) {
        self.forget_lease(job);
        self.blocked.remove(&job);
        self.postponed.remove(&job);
        if place == Place::Delivered {
            // Keep the epoch: if the result is rejected, the same epoch must not be granted again.
            self.grants.entry(job).and_modify(|grant| grant.until = Timestamp::default());
        } else {
            self.grants.remove(&job);
            self.spent.remove(&job);
        }
        if place == Place::Delivered && by == self.me {
            self.deliver_own(job);
        } else if self.mine.remove(&job).is_some_and(|mine| mine.is_running()) && by != self.me {
            self.out.push_back(Output::Stop { job, to: Some(by) });
        }
        self.look = true;
        self.set_place(job, place);
    }

    /// Ends one of this node's claims and opens the job again.
    pub(super) fn give_back(&mut self, now: Timestamp, job: JobNo) {
        self.release(job);
        if self.mine.remove(&job).is_some_and(|mine| mine.is_running()) {
            self.out.push_back(Output::Stop { job, to: None });
        }
        if !self.is_over(job) && !self.leases.contains_key(&job) {
            self.reopen(now, job);
        }
        self.look = true;
    }

    /// Ends one of this node's claims because a stronger one exists.
    fn stop(&mut self, now: Timestamp, job: JobNo, to: NodeId) {
        self.release(job);
        if self.mine.remove(&job).is_some_and(|mine| mine.is_running()) {
            self.out.push_back(Output::Stop { job, to: Some(to) });
        }
        self.reopen(now, job);
    }
}

fn spot(place: Place) -> Option<Spot> {
    match place {
        Place::Open => Some(Spot::Open),
        Place::Expired(turn) => Some(Spot::Expired(turn)),
        Place::Leased | Place::Mine | Place::Blocked | Place::Delivered | Place::Done | Place::Gone => None,
    }
}
