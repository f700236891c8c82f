//! The claims of one group: the protocol's state machine, the names of its jobs, and the signed claims behind its state.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound::{Included, Unbounded},
    sync::Arc,
};

use horahora_net::claims::JobView;
use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified,
    claim::{self, Claim, ClaimState, Fact, Input, JobNo, Kind, Place, Standing, Task},
    group::GroupId,
    limits,
    rank::{self, Subject},
};
use horahora_storage::tables::{JobRow, State};
use horahora_system::clock;

use super::gates::{Gate, Gates, NO_QUEUE};
use crate::jobs::PriorityClass;

/// Estimated duration of a listing. A lease ends after four times the estimate, whatever its holder reports. A long film
/// on a slow computer can take half a day. A silent holder loses its lease within a minute anyway.
const LIST_MS: u32 = 60 * 60 * 1000;
const CAPTURE_MS: u32 = 3 * 60 * 60 * 1000;
/// Maximum number of unfinished jobs that are known only from other nodes' claims.
const UNKNOWN: usize = 10_000;
/// The progress in a claim whose result waits for a confirmation.
const FINISHED: u16 = 1_000;
/// Start times that differ by less are the same, because each conversion to the steady clock rounds differently. The state machine
/// keeps a timer for each time that it gets.
const SAME_START_MS: u64 = 1_000;
/// The start of a job that waits until it is read again.
pub(super) const NEVER: Timestamp = Timestamp(u64::MAX);

/// The jobs of a group and their claims.
#[derive(Debug)]
pub(super) struct GroupClaims {
    pub(super) group: GroupId,
    pub(super) machine: claim::Claims,
    pub(super) members: BTreeMap<NodeId, u32>,
    pub(super) gates: Gates,
    /// Every known job. Its index is its number in the state machine.
    jobs: Vec<KnownJob>,
    numbers: BTreeMap<Arc<str>, JobNo>,
    /// The last signed claim of each claimant for each job.
    signed: BTreeMap<(JobNo, NodeId), SignedClaim>,
    /// Signed votes for this node's own claims.
    pub(super) grants: BTreeMap<(JobNo, u32), BTreeMap<NodeId, Vec<u8>>>,
    /// Claimant and epoch of each job, and when that claim was first seen. This is the system clock, because the steady one
    /// stops in a suspended computer, and an old check of a source would then look recent.
    begun: BTreeMap<JobNo, (NodeId, u32, Timestamp)>,
    failures: BTreeMap<JobNo, BTreeMap<NodeId, (String, String)>>,
    /// The downloads of other members at the last count.
    downloads_elsewhere: BTreeSet<JobNo>,
    unknown: usize,
    /// The jobs that the state machine may have blocked or ended, although their rows may still be open.
    touched: BTreeSet<JobNo>,
    /// Whether this node's own claims from before a restart were already restored.
    has_resumed: bool,
}

/// A signed claim.
#[derive(Debug)]
struct SignedClaim {
    block: Vec<u8>,
    at: Timestamp,
    said: ClaimState,
    /// Number of votes that it contains.
    grants: usize,
}

/// A long list has one for each video, so it is kept small.
#[derive(Debug)]
struct KnownJob {
    name: Arc<str>,
    kind: Kind,
    /// Number of its queue in [`Gates`].
    queue: u32,
    interest: Interest,
    /// Time until which the state machine was last told not to start this job.
    blocked_until: Timestamp,
    /// The member whose result was last passed to the state machine.
    delivered_by: Option<Box<NodeId>>,
}

/// Whether this node wants a job done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Interest {
    /// The job is known only from claims, and counts towards [`UNKNOWN`].
    Unknown,
    /// Its row is open, and it counts in its gate.
    Wanted,
    /// It has ended, or cannot start.
    None,
}

impl GroupClaims {
    pub(super) fn new(group: GroupId, machine: claim::Claims) -> Self {
        Self {
            group,
            machine,
            members: BTreeMap::new(),
            gates: Gates::default(),
            jobs: Vec::new(),
            numbers: BTreeMap::new(),
            signed: BTreeMap::new(),
            grants: BTreeMap::new(),
            begun: BTreeMap::new(),
            failures: BTreeMap::new(),
            downloads_elsewhere: BTreeSet::new(),
            unknown: 0,
            touched: BTreeSet::new(),
            has_resumed: false,
        }
    }

    /// Replaces the state machine and adds the known jobs to it under their old numbers.
    pub(super) fn restart(&mut self, now: Timestamp, machine: claim::Claims) {
        self.machine = machine;
        for (number, job) in (0..).map(JobNo).zip(&self.jobs) {
            let task = Task {
                job: number,
                subject: Subject::named(&job.name),
                kind: job.kind,
                request: job.queue,
                estimate_ms: estimate_ms(job.kind),
            };
            self.machine.handle(now, Input::Task(task));
            self.machine.handle(now, Input::GiveBack { job: number, until: NEVER });
        }
    }

    /// Whether this node's own claims from before a restart still have to be restored. Returns true only once.
    pub(super) fn begin_resuming(&mut self) -> bool {
        !std::mem::replace(&mut self.has_resumed, true)
    }

    pub(super) fn name(&self, job: JobNo) -> &str {
        self.jobs.get(job.0 as usize).map_or("", |job| &*job.name)
    }

    pub(super) fn number(&self, job: &str) -> Option<JobNo> {
        self.numbers.get(job).copied()
    }

    /// The rendition jobs of a capture: the name of each rendition and the job's number.
    pub(super) fn renditions_of(&self, capture: &Cid) -> Vec<(String, JobNo)> {
        let prefix = format!("rendition/{capture}/");
        let all = self.numbers.range::<str, _>((Included(prefix.as_str()), Unbounded));
        let all = all.take_while(|(name, _)| name.starts_with(&prefix));
        all.map(|(name, number)| (name[prefix.len()..].to_owned(), *number)).collect()
    }

    /// The number of a job that another node claims. Returns `None` if there are too many jobs that are known only from
    /// claims.
    pub(super) fn number_or_add(&mut self, now: Timestamp, job: &str) -> Option<JobNo> {
        if let Some(number) = self.number(job) {
            return Some(number);
        }
        if self.unknown >= UNKNOWN || kind_of(job).is_none() {
            return None;
        }
        self.unknown += 1;
        let number = self.add_task(now, job, NO_QUEUE, Interest::Unknown);
        // Blocked until this node knows where to download it.
        self.machine.handle(now, Input::GiveBack { job: number, until: NEVER });
        Some(number)
    }

    /// Adds or updates a job that this node wants done. It does not start before `begin`, nor while its gate is closed.
    pub(super) fn add_job(
        &mut self,
        now: Timestamp,
        row: &JobRow,
        gate: Gate,
        class: PriorityClass,
        begin: Timestamp,
    ) {
        let name = row.key.text();
        if let Some(job) = self.number(&name) {
            let has_delivered = self.machine.is_own_delivery(job);
            if row.state == State::Running && (has_delivered || self.is_over(job)) {
                // A job publishes its result shortly before its row ends.
                return;
            }
            if has_delivered {
                // This node must make its result again, so no member can confirm the earlier one.
                self.apply_fact(now, Fact::Confirmed { job });
            }
        }
        let queue = self.gates.enter(&mut self.machine, now, gate, class);
        // A job that is requested again after it has ended is a new job with the same name.
        let known = self.number(&name).inspect(|number| self.drop_interest(*number));
        let known = known.filter(|number| !self.is_over(*number));
        let number = known.unwrap_or_else(|| self.add_task(now, &name, queue, Interest::None));
        let job = &mut self.jobs[number.0 as usize];
        job.interest = Interest::Wanted;
        if std::mem::replace(&mut job.queue, queue) != queue {
            self.machine.move_job(number, queue);
        }
        self.set_start(now, number, begin);
    }

    /// Notes that the row of a job has ended. The state machine keeps the job, because its result may still be rejected.
    pub(super) fn end_job(&mut self, name: &str) {
        if let Some(number) =
            self.number(name).filter(|job| self.jobs[job.0 as usize].interest == Interest::Wanted)
        {
            self.drop_interest(number);
        }
    }

    /// Blocks a job that this node cannot do for this group, until [`GroupClaims::add_job`] adds it again.
    pub(super) fn withdraw_job(&mut self, now: Timestamp, name: &str) {
        self.end_job(name);
        if let Some(number) = self.number(name) {
            self.set_start(now, number, NEVER);
        }
    }

    /// The same, and ends this node's claim. No worker reports a job that has ended between its assignment and its start.
    pub(super) fn release_job(&mut self, now: Timestamp, name: &str) {
        self.withdraw_job(now, name);
        if let Some(job) =
            self.number(name).filter(|job| matches!(self.machine.job(*job), Some((Place::Mine, _))))
        {
            self.give_back(now, job, NEVER);
        }
    }

    /// Leaves a job to other members until this time, or until its row is read again.
    pub(super) fn give_back(&mut self, now: Timestamp, job: JobNo, until: Timestamp) {
        self.machine.handle(now, Input::GiveBack { job, until });
        self.touch(job);
    }

    /// Has the row of a job read again.
    pub(super) fn touch(&mut self, job: JobNo) {
        self.jobs[job.0 as usize].blocked_until = Timestamp::default();
        self.touched.insert(job);
    }

    pub(super) fn has_touched(&self) -> bool {
        !self.touched.is_empty()
    }

    /// Returns and clears the names of the touched jobs.
    pub(super) fn take_touched(&mut self) -> Vec<String> {
        std::mem::take(&mut self.touched).into_iter().map(|job| self.name(job).to_owned()).collect()
    }

    /// A running job continues. Only a new start is delayed.
    fn set_start(&mut self, now: Timestamp, number: JobNo, begin: Timestamp) {
        let job = &mut self.jobs[number.0 as usize];
        let is_delayed = begin > now;
        let is_needed = match self.machine.job(number).map(|(place, _)| place) {
            Some(Place::Open | Place::Expired(_)) => is_delayed,
            Some(Place::Blocked) => !is_delayed || job.blocked_until.0.abs_diff(begin.0) >= SAME_START_MS,
            // An earlier delay would return when the lease ends.
            Some(Place::Leased) => true,
            Some(Place::Mine | Place::Delivered | Place::Done | Place::Gone) | None => false,
        };
        if is_needed {
            job.blocked_until = if is_delayed { begin } else { Timestamp::default() };
            self.machine.handle(now, Input::GiveBack { job: number, until: job.blocked_until });
        }
    }

    fn drop_interest(&mut self, number: JobNo) {
        let job = &mut self.jobs[number.0 as usize];
        match std::mem::replace(&mut job.interest, Interest::None) {
            Interest::Unknown => self.unknown -= 1,
            Interest::Wanted => self.gates.leave(job.queue),
            Interest::None => {}
        }
    }

    fn is_over(&self, job: JobNo) -> bool {
        matches!(self.machine.job(job), Some((Place::Done | Place::Gone, _)))
    }

    fn add_task(&mut self, now: Timestamp, name: &str, queue: u32, interest: Interest) -> JobNo {
        let number = JobNo(u32::try_from(self.jobs.len()).unwrap_or(u32::MAX));
        let kind = kind_of(name).unwrap_or(Kind::Capture);
        let estimate_ms = estimate_ms(kind);
        let task = Task { job: number, subject: Subject::named(name), kind, request: queue, estimate_ms };
        self.machine.handle(now, Input::Task(task));
        let (name, blocked_until) = (Arc::<str>::from(name), Timestamp::default());
        self.numbers.insert(Arc::clone(&name), number);
        self.jobs.push(KnownJob { name, kind, queue, interest, blocked_until, delivered_by: None });
        number
    }

    /// Stores a signed claim, to show it to other nodes. Returns it in the form that the state machine reads, or `None`
    /// if it does not count.
    pub(super) fn remember(
        &mut self,
        now: Timestamp,
        claim: &Verified<Claim>,
        held_ms: u64,
    ) -> Option<ClaimState> {
        // Claims of non-members are not stored: there is no limit to their number.
        if !self.members.contains_key(&claim.node) {
            return None;
        }
        let job = self.number_or_add(now, &claim.job)?;
        let known = self.signed.get(&(job, claim.node));
        // The votes for an epoch stay valid, so they are checked once and not with every message of the claimant.
        let checked = known.map(|known| &known.said).filter(|known| {
            claim.told && known.epoch == claim.epoch && known.standing == Standing::Witnessed
        });
        let state = match checked {
            Some(known) => ClaimState {
                beat: claim.beat,
                remaining_ms: claim.remaining_ms.saturating_sub(held_ms),
                estimate_ms: claim.estimate_ms,
                progress: claim.permille,
                released: claim.released,
                ..known.clone()
            },
            None => Claim::said(claim, job, self.members.keys(), held_ms),
        };
        let grants = claim.grants.len();
        let later = known.is_none_or(|known| {
            (known.said.epoch, known.said.beat, known.grants) < (claim.epoch, claim.beat, grants)
        });
        if later {
            let at = Timestamp(now.0.saturating_sub(held_ms));
            let signed = SignedClaim { block: claim.block().1, at, said: state.clone(), grants };
            self.signed.insert((job, claim.node), signed);
        }
        if claim.told
            && self
                .begun
                .get(&job)
                .is_none_or(|(node, epoch, _)| (*node, *epoch) != (claim.node, claim.epoch))
        {
            self.begun.insert(job, (claim.node, claim.epoch, clock::now()));
        }
        Some(state)
    }

    /// The last signed claim of a claimant for a job, and its age in milliseconds.
    pub(super) fn signed_word(
        &self,
        now: Timestamp,
        job: JobNo,
        claimant: &NodeId,
    ) -> Option<(Vec<u8>, u64)> {
        let signed = self.signed.get(&(job, *claimant))?;
        Some((signed.block.clone(), now.ms_since(signed.at)))
    }

    /// Another node that claimed this job earlier.
    pub(super) fn predecessor(&self, job: JobNo, me: &NodeId) -> Option<NodeId> {
        self.signed.keys().find(|(of, node)| *of == job && node != me).map(|(_, node)| *node)
    }

    /// Stores a claim that this node signed.
    pub(super) fn remember_own(&mut self, now: Timestamp, state: &ClaimState, claim: &Verified<Claim>) {
        let signed =
            SignedClaim { block: claim.block().1, at: now, said: state.clone(), grants: claim.grants.len() };
        self.signed.insert((state.job, claim.node), signed);
    }

    /// Signed claims that are still valid, each with its age in milliseconds.
    pub(super) fn valid_claims(&self, now: Timestamp) -> Vec<(Vec<u8>, u64)> {
        let others = self.machine.leases().filter(|lease| lease.holds(now)).map(|lease| &lease.said);
        let others: Vec<_> =
            others.filter_map(|state| self.signed_word(now, state.job, &state.claimant)).collect();
        let own = self.machine.own().filter_map(|state| self.signed_word(now, state.job, &state.claimant));
        others.into_iter().chain(own).take(limits::CLAIMS).collect()
    }

    /// Passes a fact from a feed to the state machine, and cleans up if the job is over.
    pub(super) fn apply_fact(&mut self, now: Timestamp, fact: Fact) {
        self.machine.handle(now, Input::Fact(fact));
        if let Fact::Delivered { job, by } = fact {
            self.jobs[job.0 as usize].delivered_by = Some(Box::new(by));
        }
        let (Fact::Delivered { job, .. }
        | Fact::Confirmed { job }
        | Fact::Refuted { job, .. }
        | Fact::Failed { job, .. }) = fact;
        self.touch(job);
        if self.is_over(job) {
            self.drop_interest(job);
            self.signed.retain(|(of, _), _| *of != job);
            self.grants.retain(|(of, _), _| *of != job);
            self.failures.remove(&job);
            self.begun.remove(&job);
        }
    }

    /// Whether a claim is for finished work whose result the state machine has never seen. A result that it has rejected does not
    /// count again, or its author could hold the job for ever.
    pub(super) fn lacks_result_of(&self, claim: &ClaimState) -> bool {
        claim.progress == FINISHED
            && self.jobs[claim.job.0 as usize].delivered_by.as_deref() != Some(&claim.claimant)
    }

    /// Records why a member could not do a job. Returns whether the reason differs from its last one.
    pub(super) fn note_failure(&mut self, job: JobNo, node: NodeId, code: String, reason: String) -> bool {
        let known = self.failures.entry(job).or_default().insert(node, (code.clone(), reason));
        known.is_none_or(|(known, _)| known != code)
    }

    /// Number of jobs of a kind that this node does or has claimed.
    pub(super) fn own_jobs(&self, kind: Kind) -> usize {
        self.machine.claimed().filter(|job| self.jobs[job.0 as usize].kind == kind).count()
    }

    /// Number of downloads that other members are doing, and of those that have ended since the last call.
    pub(super) fn count_downloads_elsewhere(&mut self) -> (u64, u64) {
        let leased = self.machine.leases().map(|lease| lease.said.job);
        let running: BTreeSet<_> =
            leased.filter(|job| self.jobs[job.0 as usize].kind == Kind::Capture).collect();
        let ended = self.downloads_elsewhere.difference(&running).count();
        self.downloads_elsewhere = running;
        (self.downloads_elsewhere.len() as u64, ended as u64)
    }

    /// Sets the members that may claim jobs. Returns whether they have changed.
    pub(super) fn set_members(&mut self, now: Timestamp, members: BTreeMap<NodeId, u32>) -> bool {
        let has_changed = members != self.members;
        if has_changed {
            self.members = members.clone();
            // Different members are now the witnesses of a job, so the votes in its claims have to be checked again.
            self.signed
                .values_mut()
                .for_each(|signed| signed.said.standing = signed.said.standing.min(Standing::Told));
            self.machine.handle(now, Input::Members(members));
        }
        has_changed
    }

    /// The state of the jobs with these names, and of all jobs that members are doing.
    pub(super) fn views(&self, me: NodeId, names: &[String]) -> Vec<JobView> {
        let asked = names.iter().filter_map(|name| self.number(name));
        let done = self.machine.leases().map(|lease| lease.said.job).chain(self.machine.claimed());
        let jobs: BTreeSet<JobNo> = asked.chain(done).collect();
        jobs.into_iter().filter_map(|job| self.view(me, job)).collect()
    }

    fn view(&self, me: NodeId, job: JobNo) -> Option<JobView> {
        let (place, lease) = self.machine.job(job)?;
        let known = self.jobs.get(job.0 as usize)?;
        let own = self.machine.own().find(|state| state.job == job);
        let state = own.as_ref().or(lease);
        let place = match place {
            Place::Open if self.machine.is_closed(job) => "blocked",
            Place::Open => "open",
            Place::Expired(_) => "expired",
            Place::Leased => "claimed",
            Place::Mine => "mine",
            Place::Blocked => "blocked",
            Place::Delivered => "delivered",
            Place::Done | Place::Gone => return None,
        };
        let failures = self.failures.get(&job).into_iter().flatten();
        let can = |node: &&NodeId| !self.failures.get(&job).is_some_and(|all| all.contains_key(*node));
        let next = rank::first(self.members.keys().filter(can), Subject::named(&known.name), 1);
        Some(JobView {
            group: self.group,
            job: known.name.to_string(),
            place,
            claimant: state.map(|state| state.claimant).or((place == "mine").then_some(me)),
            epoch: state.map_or(0, |state| state.epoch),
            since_ms: self.begun.get(&job).map_or(0, |(.., since)| clock::now().ms_since(*since)),
            progress: state.map_or(0.0, |state| f64::from(state.progress) / 1000.0),
            witnessed: state.is_some_and(|state| state.standing == Standing::Witnessed),
            next: next.first().copied().filter(|_| state.is_none()),
            failures: failures.map(|(node, (code, reason))| (*node, code.clone(), reason.clone())).collect(),
        })
    }
}

fn kind_of(job: &str) -> Option<Kind> {
    match job.split_once('/')?.0 {
        "list" => Some(Kind::List),
        "capture" => Some(Kind::Capture),
        "rendition" => Some(Kind::Rendition),
        _ => None,
    }
}

fn estimate_ms(kind: Kind) -> u32 {
    match kind {
        Kind::List => LIST_MS,
        Kind::Capture | Kind::Rendition => CAPTURE_MS,
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{
        Codec, NodeKey, VideoId,
        claim::{Output, Rules},
    };
    use horahora_storage::tables::JobKey;

    use super::*;
    use crate::jobs::Purpose;

    const NOW: Timestamp = Timestamp(1_000);

    fn node(number: u8) -> NodeId {
        NodeKey::from_secret(&[number; 32]).node_id()
    }

    /// The claims of node 1, in a group whose other members never answer.
    fn group_of(members: u8) -> GroupClaims {
        let machine = claim::Claims::new(node(1), Rules::default(), 1, NOW, Some(Vec::new()));
        let mut claims = GroupClaims::new(Cid::of(Codec::DagCbor, b"a group"), machine);
        claims.set_members(NOW, (1..=members).map(|number| (node(number), rank::ORDINARY)).collect());
        claims
    }

    fn add(claims: &mut GroupClaims, now: Timestamp, site: &str, id: &str) {
        let key = JobKey::Capture { video: VideoId::new(site, id).unwrap() };
        let row = JobRow::queued(key, None, String::new(), String::new(), now);
        let gate = Gate { kind: Kind::Capture, site: site.to_owned(), purpose: Some(Purpose::Own) };
        claims.add_job(now, &row, gate, PriorityClass::DEFAULT, now);
    }

    /// The jobs that start within half a lease after `now`, while one site is paused.
    fn started(claims: &mut GroupClaims, now: Timestamp, paused: &str) -> Vec<String> {
        claims.gates.update(&mut claims.machine, |gate, _| (gate.site == paused).then_some(NEVER));
        claims.machine.handle(now, Input::Workers { kind: Kind::Capture, count: 9 });
        while let Some(at) =
            claims.machine.poll_timeout().filter(|at| at.ms_since(now) < limits::LEASE_MS / 2)
        {
            claims.machine.handle(at.max(now), Input::Tick);
        }
        let mut names = Vec::new();
        while let Some(output) = claims.machine.poll_output() {
            if let Output::Start { job, .. } = output {
                names.push(claims.name(job).to_owned());
            }
        }
        names
    }

    #[test]
    fn jobs_behind_a_closed_gate_start_when_it_opens_and_withdrawn_ones_when_they_return() {
        let mut claims = group_of(1);
        for (site, id) in [("paused", "a"), ("open", "b"), ("open", "withdrawn")] {
            add(&mut claims, NOW, site, id);
        }
        claims.withdraw_job(NOW, "capture/open:withdrawn");
        assert_eq!(started(&mut claims, NOW, "paused"), ["capture/open:b"]);
        let later = NOW.plus_ms(limits::LEASE_MS);
        assert_eq!(started(&mut claims, later, ""), ["capture/paused:a"]);
        let later = later.plus_ms(limits::LEASE_MS);
        add(&mut claims, later, "open", "withdrawn");
        assert_eq!(started(&mut claims, later, ""), ["capture/open:withdrawn"]);
    }

    #[test]
    fn a_new_request_does_not_wait_for_the_confirmation_of_this_nodes_deleted_result() {
        let (mut claims, name) = (group_of(2), "capture/site:a");
        add(&mut claims, NOW, "site", "a");
        assert_eq!(started(&mut claims, NOW, ""), [name]);
        let (job, later) = (claims.number(name).unwrap(), NOW.plus_ms(limits::LEASE_MS));
        claims.apply_fact(later, Fact::Delivered { job, by: node(1) });
        add(&mut claims, later, "site", "a");
        assert_eq!(started(&mut claims, later, ""), [name]);
    }

    #[test]
    fn finished_jobs_of_other_members_do_not_count_towards_the_limit() {
        let mut claims = group_of(2);
        for number in 0..=UNKNOWN {
            let job = claims.number_or_add(NOW, &format!("capture/site:{number}")).unwrap();
            claims.apply_fact(NOW, Fact::Confirmed { job });
        }
        assert_eq!(claims.unknown, 0);
    }

    #[test]
    fn claims_of_non_members_are_ignored() {
        let [me, fellow, stranger] = [1, 2, 3].map(|secret| NodeKey::from_secret(&[secret; 32]));
        let (now, group) = (Timestamp(1_000), Cid::of(Codec::DagCbor, b"a group"));
        let machine = claim::Claims::new(me.node_id(), Rules::default(), 1, now, Some(Vec::new()));
        let mut claims = GroupClaims::new(group, machine);
        claims.set_members(now, [&me, &fellow].map(|key| (key.node_id(), rank::ORDINARY)).into());
        let claim = |key: &NodeKey| {
            let (job, node) = ("capture/niconico:sm9".to_owned(), key.node_id());
            let claim = Claim {
                v: 1,
                group,
                job,
                node,
                epoch: 1,
                beat: 0,
                remaining_ms: limits::LEASE_MS,
                estimate_ms: 1_000,
                permille: 0,
                told: true,
                released: false,
                grants: Vec::new(),
            };
            key.sign(claim)
        };
        assert_eq!(claims.remember(now, &claim(&stranger), 0), None);
        assert!(claims.numbers.is_empty() && claims.signed.is_empty());
        let state = claims.remember(now, &claim(&fellow), 250).expect("a member's claim counts");
        assert_eq!((state.standing, state.remaining_ms), (Standing::Told, limits::LEASE_MS - 250));
        assert_eq!(
            claims.signed_word(now, state.job, &fellow.node_id()).map(|(_, held_ms)| held_ms),
            Some(250)
        );
        // This node does not know where to download the video, so it must not start the job.
        claims.machine.handle(now, Input::Workers { kind: Kind::Capture, count: 1 });
        assert_eq!(claims.own_jobs(Kind::Capture), 0);
    }
}
