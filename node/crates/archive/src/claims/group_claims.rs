//! The claims of one group: the protocol's state machine, the names of its jobs, and the signed claims behind its state.

use std::collections::{BTreeMap, BTreeSet};

use horahora_net::claims::JobView;
use horahora_protocol::{
    Cid, NodeId, Timestamp, Verified,
    claim::{self, Claim, ClaimState, Fact, Input, JobNo, Kind, Place, Standing, Task},
    group::GroupId,
    limits,
    rank::{self, Subject},
};
use horahora_storage::tables::JobKey;
use horahora_system::clock;

use crate::jobs::PriorityClass;

/// Estimated duration of a listing. A lease ends after four times the estimate, whatever its holder reports. A long film
/// on a slow computer can take half a day. A silent holder loses its lease within a minute anyway.
const LIST_MS: u32 = 60 * 60 * 1000;
const CAPTURE_MS: u32 = 3 * 60 * 60 * 1000;
/// Maximum number of jobs that are known only from other nodes' claims.
const UNKNOWN: usize = 10_000;
/// The progress in a claim whose result waits for a confirmation.
const FINISHED: u16 = 1_000;

/// The jobs of a group and their claims.
#[derive(Debug)]
pub(super) struct GroupClaims {
    pub(super) group: GroupId,
    pub(super) machine: claim::Claims,
    pub(super) members: BTreeMap<NodeId, u32>,
    /// Every known job. Its index is its number in the state machine.
    jobs: Vec<KnownJob>,
    numbers: BTreeMap<String, JobNo>,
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
    /// The job with which [`GroupClaims::block_unwanted`] continues.
    next_to_check: usize,
    /// The weights of the priority classes, as last sent to the state machine.
    class_weights: BTreeMap<u32, u32>,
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

#[derive(Debug)]
struct KnownJob {
    name: String,
    kind: Kind,
    /// Number of the priority class.
    class: u32,
    /// Whether this node wants the job done. Otherwise it is known only from claims of others.
    is_wanted: bool,
    /// Time until which the state machine was last told not to start this job.
    blocked_until: Timestamp,
    /// The member whose result was last passed to the state machine.
    delivered_by: Option<NodeId>,
}

impl GroupClaims {
    pub(super) fn new(group: GroupId, machine: claim::Claims) -> Self {
        Self {
            group,
            machine,
            members: BTreeMap::new(),
            jobs: Vec::new(),
            numbers: BTreeMap::new(),
            signed: BTreeMap::new(),
            grants: BTreeMap::new(),
            begun: BTreeMap::new(),
            failures: BTreeMap::new(),
            downloads_elsewhere: BTreeSet::new(),
            unknown: 0,
            next_to_check: 0,
            class_weights: BTreeMap::new(),
            has_resumed: false,
        }
    }

    /// Replaces the state machine and adds the known jobs to it under their old numbers.
    pub(super) fn restart(&mut self, now: Timestamp, machine: claim::Claims) {
        self.machine = machine;
        self.class_weights.clear();
        for (number, job) in (0..).map(JobNo).zip(&self.jobs) {
            let task = Task {
                job: number,
                subject: Subject::named(&job.name),
                kind: job.kind,
                request: job.class,
                estimate_ms: estimate_ms(job.kind),
            };
            self.machine.handle(now, Input::Task(task));
            self.machine.handle(now, Input::GiveBack { job: number, until: Timestamp(u64::MAX) });
        }
    }

    /// Whether this node's own claims from before a restart still have to be restored. Returns true only once.
    pub(super) fn begin_resuming(&mut self) -> bool {
        !std::mem::replace(&mut self.has_resumed, true)
    }

    pub(super) fn name(&self, job: JobNo) -> &str {
        self.jobs.get(job.0 as usize).map_or("", |job| job.name.as_str())
    }

    pub(super) fn number(&self, job: &str) -> Option<JobNo> {
        self.numbers.get(job).copied()
    }

    /// The rendition jobs of a capture: the name of each rendition and the job's number.
    pub(super) fn renditions_of(&self, capture: &Cid) -> Vec<(String, JobNo)> {
        let prefix = format!("rendition/{capture}/");
        let all = self.numbers.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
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
        let number = self.add_task(now, job, 0, false);
        // Blocked until this node knows where to download it.
        self.machine.handle(now, Input::GiveBack { job: number, until: Timestamp(u64::MAX) });
        Some(number)
    }

    /// Adds a job that this node wants done. It does not start before `begin`.
    pub(super) fn add_job(&mut self, now: Timestamp, key: &JobKey, class: PriorityClass, begin: Timestamp) {
        let name = key.text();
        if self.class_weights.insert(class.number, class.weight) != Some(class.weight) {
            self.machine.handle(now, Input::Subscribers { request: class.number, count: class.weight });
        }
        let over = |number: &JobNo| matches!(self.machine.job(*number), Some((Place::Done | Place::Gone, _)));
        // The job was requested again after it had ended, so this is a new job with the same name.
        let known = self.number(&name).filter(|number| !over(number));
        let number = known.unwrap_or_else(|| self.add_task(now, &name, class.number, true));
        let place = self.machine.job(number).map(|(place, _)| place);
        let job = &mut self.jobs[number.0 as usize];
        if std::mem::replace(&mut job.class, class.number) != class.number {
            self.machine.move_job(number, class.number);
        }
        if !job.is_wanted || (place == Some(Place::Blocked) && begin <= now) {
            if !job.is_wanted {
                job.is_wanted = true;
                self.unknown = self.unknown.saturating_sub(1);
            }
            job.blocked_until = begin;
            self.machine.handle(now, Input::GiveBack { job: number, until: begin });
        } else if begin > now && job.blocked_until != begin && place != Some(Place::Mine) {
            // A running job continues. Only a new start is delayed.
            job.blocked_until = begin;
            self.machine.handle(now, Input::GiveBack { job: number, until: begin });
        }
    }

    /// Blocks those of the next `limit` jobs that are open downloads and no longer wanted. [`GroupClaims::add_job`] unblocks them.
    pub(super) fn block_unwanted(&mut self, now: Timestamp, limit: usize, is_wanted: impl Fn(&str) -> bool) {
        let (start, never) = (self.next_to_check, Timestamp(u64::MAX));
        for (number, job) in (0..).map(JobNo).zip(&mut self.jobs).skip(start).take(limit) {
            let is_open = matches!(self.machine.job(number), Some((Place::Open, _)));
            if job.kind == Kind::Capture && is_open && !is_wanted(&job.name) {
                job.blocked_until = never;
                self.machine.handle(now, Input::GiveBack { job: number, until: never });
            }
        }
        self.next_to_check = if start + limit < self.jobs.len() { start + limit } else { 0 };
    }

    fn add_task(&mut self, now: Timestamp, name: &str, class: u32, is_wanted: bool) -> JobNo {
        let number = JobNo(u32::try_from(self.jobs.len()).unwrap_or(u32::MAX));
        let kind = kind_of(name).unwrap_or(Kind::Capture);
        let estimate_ms = estimate_ms(kind);
        let task = Task { job: number, subject: Subject::named(name), kind, request: class, estimate_ms };
        self.machine.handle(now, Input::Task(task));
        let blocked_until = Timestamp::default();
        self.jobs.push(KnownJob {
            name: name.to_owned(),
            kind,
            class,
            is_wanted,
            blocked_until,
            delivered_by: None,
        });
        self.numbers.insert(name.to_owned(), number);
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
            self.jobs[job.0 as usize].delivered_by = Some(by);
        }
        let (Fact::Delivered { job, .. }
        | Fact::Confirmed { job }
        | Fact::Refuted { job, .. }
        | Fact::Failed { job, .. }) = fact;
        if matches!(self.machine.job(job), Some((Place::Done | Place::Gone, _))) {
            self.signed.retain(|(of, _), _| *of != job);
            self.grants.retain(|(of, _), _| *of != job);
            self.failures.remove(&job);
            self.begun.remove(&job);
        }
    }

    /// Whether a claim is for finished work whose result the state machine has never seen. A result that it has rejected does not
    /// count again, or its author could hold the job for ever.
    pub(super) fn lacks_result_of(&self, claim: &ClaimState) -> bool {
        claim.progress == FINISHED && self.jobs[claim.job.0 as usize].delivered_by != Some(claim.claimant)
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

    /// Sets the members that may claim jobs.
    pub(super) fn set_members(&mut self, now: Timestamp, members: BTreeMap<NodeId, u32>) {
        if members != self.members {
            self.members = members.clone();
            // Different members are now the witnesses of a job, so the votes in its claims have to be checked again.
            self.signed
                .values_mut()
                .for_each(|signed| signed.said.standing = signed.said.standing.min(Standing::Told));
            self.machine.handle(now, Input::Members(members));
        }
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
            job: known.name.clone(),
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
    use horahora_protocol::{Codec, NodeKey, claim::Rules};

    use super::*;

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
