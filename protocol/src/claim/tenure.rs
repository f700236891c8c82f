//! This node's own claims: asking witnesses, publishing, starting the work, and renewing.
//!
//! The first [`limits::WITNESSES`] members in the job's rank order are its witnesses. Two of their grants make a
//! claim witnessed. Any two pairs of three witnesses have one in common, so no other node can get two grants for the
//! same epoch. If too few witnesses answer, the node also asks the next members whether they know of another claim.
//! The claim then begins without witnesses, after a short time in which a stronger claim may arrive.

use std::collections::BTreeSet;

use super::{ClaimState, Claims, JobNo, Output, Place, Standing, Vote, claim_lot, state::Timer};
use crate::{id::NodeId, limits, rank, time::Timestamp};

/// One of this node's claims.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct OwnClaim {
    pub(super) epoch: u32,
    beat: u32,
    pub(super) progress: u16,
    phase: Phase,
    /// The members to ask, in rank order, and whether each has answered.
    panel: Vec<(NodeId, Asked)>,
    granted: BTreeSet<NodeId>,
    /// Number of witnesses that said that this node has too many jobs.
    refused: usize,
    /// Number of times that all were asked again with a later epoch.
    again: u8,
    /// Time of the next step if no answer arrives.
    next: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Phase {
    /// Witnesses were asked. Contains the number of the round, from 0.
    Asking(u8),
    /// Other nodes claim the same job but should give way.
    Contested,
    /// The claim is published and waits for a stronger one.
    Settling,
    /// The work has started.
    Running,
    /// The work is finished but not confirmed. Renewing continues, so that nodes that do not know the result yet do
    /// not start the job.
    Delivered,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Asked {
    Not,
    Since(Timestamp),
    Answered,
}

impl OwnClaim {
    /// Whether the work has started and is not finished.
    pub(super) fn is_running(&self) -> bool {
        self.phase == Phase::Running
    }

    /// Whether the work has not started.
    fn is_pending(&self) -> bool {
        !matches!(self.phase, Phase::Running | Phase::Delivered)
    }

    /// Whether the claim occupies a worker.
    pub(super) fn is_busy(&self) -> bool {
        self.phase != Phase::Delivered
    }

    fn standing(&self) -> Standing {
        if self.granted.len() >= limits::QUORUM {
            Standing::Witnessed
        } else if matches!(self.phase, Phase::Settling | Phase::Running | Phase::Delivered) {
            Standing::Told
        } else {
            Standing::Asked
        }
    }
}

impl Claims {
    /// The current message for one of this node's claims.
    pub(super) fn own_claim(&self, job: JobNo) -> Option<ClaimState> {
        let (mine, known) = (self.mine.get(&job)?, self.jobs.get(job.0 as usize)?);
        let weight = self.members.get(&self.me).copied().unwrap_or(rank::ORDINARY).max(1);
        Some(ClaimState {
            job,
            claimant: self.me,
            epoch: mine.epoch,
            beat: mine.beat,
            remaining_ms: limits::LEASE_MS,
            estimate_ms: u64::from(known.estimate_ms) * u64::from(rank::ORDINARY) / u64::from(weight),
            progress: mine.progress,
            standing: mine.standing(),
            released: false,
            lot: claim_lot(known.subject, &self.me, mine.epoch),
        })
    }

    /// Claims a job.
    pub(super) fn claim_job(&mut self, now: Timestamp, job: JobNo) {
        let known = &self.jobs[job.0 as usize];
        let granted = self.grants.get(&job).map_or(0, |grant| grant.said.epoch);
        let panel = rank::first(self.members.keys(), known.subject, limits::PANEL);
        let mine = OwnClaim {
            epoch: known.epoch.max(granted).saturating_add(1),
            beat: 0,
            progress: 0,
            phase: Phase::Asking(0),
            panel: panel.into_iter().map(|node| (node, Asked::Not)).collect(),
            granted: BTreeSet::new(),
            refused: 0,
            again: 0,
            next: now,
        };
        self.mine.insert(job, mine);
        self.set_place(job, Place::Mine);
        if self.members.len() == 1 {
            // No other node could claim it.
            return self.start(now, job);
        }
        if self.rules.witnesses { self.ask(now, job) } else { self.publish_and_wait(now, job) }
    }

    /// Continues a claim from before a restart.
    pub(super) fn resume(&mut self, now: Timestamp, said: &ClaimState, granted: BTreeSet<NodeId>) {
        let job = said.job;
        let free = self.jobs.get(job.0 as usize).is_some_and(|job| job.place == Place::Open);
        if !free || said.claimant != self.me {
            return;
        }
        let mine = OwnClaim {
            epoch: said.epoch,
            beat: said.beat,
            progress: said.progress,
            phase: Phase::Running,
            panel: Vec::new(),
            granted,
            refused: 0,
            again: 0,
            next: now,
        };
        self.mine.insert(job, mine);
        self.set_place(job, Place::Mine);
        self.renew(now, job);
        self.out.push_back(Output::Start { job, epoch: said.epoch, look: None });
    }

    /// Asks all members of the panel that have not answered. Each round includes more of them.
    fn ask(&mut self, now: Timestamp, job: JobNo) {
        let Some(state) = self.own_claim(job) else { return };
        let Some(mine) = self.mine.get_mut(&job) else { return };
        let Phase::Asking(round) = mine.phase else { return };
        let more = (limits::PANEL - limits::WITNESSES).div_ceil(limits::ROUNDS - 1);
        let width = limits::WITNESSES + more * usize::from(round);
        let mut own = false;
        for (node, status) in
            mine.panel.iter_mut().take(width).filter(|(_, status)| *status != Asked::Answered)
        {
            if *node == self.me {
                *status = Asked::Answered;
                own = true;
            } else {
                if *status == Asked::Not {
                    *status = Asked::Since(now);
                }
                self.out.push_back(Output::Ask { to: *node, said: state.clone() });
            }
        }
        mine.next = now.plus_ms(self.patience.ms());
        let next = mine.next;
        self.set_timer(next, Timer::Mine(job));
        if own {
            // This node is a witness of its own claim. The same rules apply as for other claims.
            let vote = self.vote(now, &state);
            let (me, epoch) = (self.me, state.epoch);
            self.receive_vote(now, &me, job, epoch, vote);
        }
    }

    /// Processes the answer of a witness.
    pub(super) fn receive_vote(&mut self, now: Timestamp, by: &NodeId, job: JobNo, epoch: u32, vote: Vote) {
        let Some(mine) = self.mine.get_mut(&job).filter(|mine| mine.epoch == epoch) else { return };
        let Some(at) = mine.panel.iter().position(|(node, _)| node == by) else { return };
        let before = std::mem::replace(&mut mine.panel[at].1, Asked::Answered);
        // Nodes that cannot be reached count as abstaining. Their timeouts do not measure answer times.
        if let Asked::Since(status) = before
            && vote != Vote::Abstain
        {
            self.patience.took(now.ms_since(status));
        }
        match vote {
            Vote::Granted => {
                // Only grants of the first [`limits::WITNESSES`] members count.
                if at < limits::WITNESSES {
                    mine.granted.insert(*by);
                }
                if mine.standing() == Standing::Witnessed && mine.is_pending() {
                    self.start(now, job);
                }
            }
            Vote::Held(state) if state.job == job && state.claimant != self.me => {
                self.resolve_conflict(now, &state)
            }
            // The limits prevent a lying witness from raising epochs without end.
            Vote::Behind(known) => {
                if mine.is_pending() && known >= epoch && mine.again < limits::AGAIN {
                    self.ask_again(now, job, known.min(epoch.saturating_add(limits::EPOCHS)));
                }
            }
            Vote::Exhausted => {
                mine.refused += 1;
                if mine.refused >= limits::QUORUM && mine.is_pending() {
                    self.rest_until = now.plus_ms(limits::LEASE_MS);
                    let until = self.rest_until;
                    self.set_timer(until, Timer::Look);
                    self.give_back(now, job);
                }
            }
            // If no answer is outstanding, continue at once.
            Vote::Abstain => {
                let waits = mine.panel.iter().any(|(_, status)| matches!(status, Asked::Since(_)));
                if matches!(mine.phase, Phase::Asking(_)) && !waits {
                    mine.next = now;
                    self.continue_claim(now, job);
                }
            }
            Vote::Over if mine.is_pending() => self.postpone(now, job),
            Vote::Held(_) | Vote::Over => {}
        }
    }

    /// Handles a witness's statement that the job is finished. This node leaves the job alone until the feeds could
    /// have confirmed that.
    fn postpone(&mut self, now: Timestamp, job: JobNo) {
        let (times, until) = self.postponed.entry(job).or_default();
        if *times < limits::OVERS {
            *until = now.plus_ms(limits::OVER_MS << *times);
            *times += 1;
            self.block(job, now);
            self.give_back(now, job);
        }
    }

    /// Handles a conflicting claim of another node.
    fn resolve_conflict(&mut self, now: Timestamp, theirs: &ClaimState) {
        let job = theirs.job;
        if theirs.standing > Standing::Asked {
            // The other claim is published, so this one gives way, unless the other lease reached its longest
            // duration.
            return self.receive_claim(now, theirs);
        }
        let Some(own) = self.own_claim(job) else { return };
        if own.standing > Standing::Asked {
            return;
        }
        if theirs.beats(&own) {
            // The other node continues. The claim that wins will be published soon.
            self.block(job, now.plus_ms(limits::BEAT_MS));
            self.give_back(now, job);
        } else if let Some(mine) = self.mine.get_mut(&job) {
            mine.phase = Phase::Contested;
            mine.next = now.plus_ms(self.patience.ms());
            let next = mine.next;
            self.set_timer(next, Timer::Mine(job));
        }
    }

    /// Asks all witnesses again, with an epoch later than `epoch`.
    fn ask_again(&mut self, now: Timestamp, job: JobNo, epoch: u32) {
        let Some(mine) = self.mine.get_mut(&job) else { return };
        mine.epoch = mine.epoch.max(epoch).saturating_add(1);
        mine.phase = Phase::Asking(0);
        mine.again += 1;
        mine.refused = 0;
        mine.granted.clear();
        for (_, status) in &mut mine.panel {
            *status = Asked::Not;
        }
        self.ask(now, job);
    }

    /// Takes the next step of a claim when its timer fires.
    pub(super) fn continue_claim(&mut self, now: Timestamp, job: JobNo) {
        let Some(mine) = self.mine.get_mut(&job) else { return };
        if mine.next > now {
            let next = mine.next;
            return self.set_timer(next, Timer::Mine(job));
        }
        match mine.phase {
            Phase::Asking(round) => {
                let unheard = mine.panel.iter().any(|(_, status)| *status != Asked::Answered);
                if unheard && usize::from(round) + 1 < limits::ROUNDS {
                    mine.phase = Phase::Asking(round + 1);
                    self.ask(now, job);
                } else {
                    self.publish_and_wait(now, job);
                }
            }
            Phase::Contested if mine.again < limits::AGAIN => {
                let epoch = mine.epoch;
                self.ask_again(now, job, epoch);
            }
            Phase::Contested => self.publish_and_wait(now, job),
            Phase::Settling => self.start(now, job),
            Phase::Running | Phase::Delivered => self.renew(now, job),
        }
    }

    fn publish_and_wait(&mut self, now: Timestamp, job: JobNo) {
        let Some(mine) = self.mine.get_mut(&job) else { return };
        mine.phase = Phase::Settling;
        mine.next = now.plus_ms(self.patience.settle_ms());
        let next = mine.next;
        self.set_timer(next, Timer::Mine(job));
        self.publish(job);
    }

    fn start(&mut self, now: Timestamp, job: JobNo) {
        let Some(mine) = self.mine.get_mut(&job) else { return };
        // A claim that waited is already published. With enough grants it has a new standing, so publish it again.
        let tell = mine.phase != Phase::Settling || mine.granted.len() >= limits::QUORUM;
        if mine.phase == Phase::Settling {
            mine.beat += 1;
        }
        mine.phase = Phase::Running;
        mine.next = now.plus_ms(limits::BEAT_MS);
        let (next, epoch) = (mine.next, mine.epoch);
        self.set_timer(next, Timer::Mine(job));
        if tell && self.members.len() > 1 {
            self.publish(job);
        }
        let look = self.doubted.get(&job).copied();
        self.out.push_back(Output::Start { job, epoch, look });
    }

    /// Marks the work as finished. The claim continues until another member confirms the result. Nodes that receive
    /// the result late therefore do not start the job.
    pub(super) fn deliver_own(&mut self, job: JobNo) {
        if let Some(mine) = self.mine.get_mut(&job) {
            (mine.phase, mine.progress) = (Phase::Delivered, 1_000);
        }
    }

    fn renew(&mut self, now: Timestamp, job: JobNo) {
        let Some(mine) = self.mine.get_mut(&job) else { return };
        mine.beat += 1;
        mine.next = now.plus_ms(limits::BEAT_MS);
        let next = mine.next;
        self.set_timer(next, Timer::Mine(job));
        if self.members.len() > 1 {
            self.publish(job);
        }
    }

    fn publish(&mut self, job: JobNo) {
        if let Some(said) = self.own_claim(job) {
            self.out.push_back(Output::Publish { said });
        }
    }

    /// Tells others that this node gives a job back: the group if the claim was published, otherwise only the members
    /// that were asked.
    pub(super) fn release(&mut self, job: JobNo) {
        let (Some(said), Some(mine)) = (self.own_claim(job), self.mine.get(&job)) else { return };
        let said = ClaimState { released: true, remaining_ms: 0, beat: said.beat + 1, ..said };
        if let Some(grant) = self.grants.get_mut(&job).filter(|grant| grant.said.continues(&said)) {
            grant.until = Timestamp::default();
        }
        if said.standing > Standing::Asked {
            return self.out.push_back(Output::Publish { said });
        }
        let status = mine.panel.iter().filter(|(node, status)| *status != Asked::Not && *node != self.me);
        let to: Vec<NodeId> = status.map(|(node, _)| *node).collect();
        self.out.extend(to.into_iter().map(|to| Output::Ask { to, said: said.clone() }));
    }
}

impl Claims {
    /// The witnesses that granted one of this node's claims. The caller adds their signed grants to the record.
    #[must_use]
    pub fn granted(&self, job: JobNo) -> Vec<NodeId> {
        self.mine.get(&job).map(|mine| mine.granted.iter().copied().collect()).unwrap_or_default()
    }
}
