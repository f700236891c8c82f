//! Delivered results. Other members check them and confirm or reject them. Then the job is closed or open again.

use std::collections::BTreeSet;

use super::{Claims, JobNo, Kind, Output, Place, state::Timer};
use crate::{id::NodeId, limits, rank, time::Timestamp};

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Delivery {
    by: NodeId,
    since: Timestamp,
    check: Option<Check>,
    /// Time after which the result is no longer believed without a confirmation.
    doubted: Timestamp,
    /// Members that found the result wrong.
    refuted: BTreeSet<NodeId>,
    /// Time of the next timer.
    alarm: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Check {
    /// Time at which this node computes when it is its turn to check.
    Look(Timestamp),
    /// Time at which this node checks the result, unless another member already did.
    At(Timestamp),
}

impl Claims {
    /// Whether a result of this node waits for its confirmation.
    #[must_use]
    pub fn is_own_delivery(&self, job: JobNo) -> bool {
        self.delivered.get(&job).is_some_and(|delivery| delivery.by == self.me)
    }

    pub(super) fn deliver(&mut self, now: Timestamp, number: JobNo, by: NodeId) {
        let Some(job) = self.jobs.get(number.0 as usize) else { return };
        let (subject, kind, rank) = (job.subject, job.kind, job.rank);
        if self.budget(&by) < limits::OPEN_CLAIMS {
            let more = (self.budget(&by) * 2).min(limits::OPEN_CLAIMS);
            self.budgets.insert(by, more);
        }
        if self.is_over(number) {
            return;
        }
        if kind != Kind::Capture || self.members.len() == 1 {
            return self.finish(number, by, Place::Done);
        }
        self.finish(number, by, Place::Delivered);
        // An unconfirmed result counts against the member's limit, like a lease.
        *self.open.entry(by).or_default() += 1;
        // The first members to check nearly always have low lots. The others do not need to compute their place yet.
        let low = (u64::MAX / self.members.len() as u64).saturating_mul(limits::LOW_LOTS);
        let lot = if self.rules.ranked { rank } else { rank::lot(&self.me, subject) };
        let first = if lot <= low { now } else { now.plus_ms(limits::CHECK_LATE_MS) };
        let (since, doubted) = (now, now.plus_ms(limits::DOUBT_MS));
        let check = (by != self.me).then_some(Check::Look(first));
        let delivery = Delivery { by, since, check, doubted, refuted: BTreeSet::new(), alarm: doubted };
        self.delivered.insert(number, delivery);
        self.check_delivery(now, number);
    }

    /// Starts a check or rejects the result, if it is time for that.
    pub(super) fn check_delivery(&mut self, now: Timestamp, job: JobNo) {
        let Some(delivery) = self.delivered.get_mut(&job) else { return };
        if delivery.doubted <= now {
            return self.doubt(now, job);
        }
        if let Some(Check::Look(at)) = delivery.check
            && at <= now
        {
            let subject = self.jobs[job.0 as usize].subject;
            let others = self.members.keys().filter(|node| **node != delivery.by);
            let own = (rank::lot(&self.me, subject), &self.me);
            let before = others.filter(|node| (rank::lot(node, subject), *node) < own).count();
            delivery.check = Some(Check::At(delivery.since.plus_ms(before as u64 * limits::CHECK_MS)));
        }
        if let Some(Check::At(at)) = delivery.check
            && at <= now
        {
            delivery.check = None;
            self.out.push_back(Output::Check { job, by: delivery.by });
        }
        let next = delivery
            .check
            .map_or(delivery.doubted, |(Check::Look(at) | Check::At(at))| at.min(delivery.doubted));
        self.timers.remove(&(std::mem::replace(&mut delivery.alarm, next), Timer::Delivery(job)));
        self.timers.insert((next, Timer::Delivery(job)));
    }

    pub(super) fn refute(&mut self, now: Timestamp, job: JobNo, by: NodeId) {
        let Some(delivery) = self.delivered.get_mut(&job) else { return };
        delivery.refuted.insert(by);
        // One member alone could be lying. In a group of two, no other member can check the result.
        if delivery.refuted.len() >= 2.min(self.members.len() - 1) {
            return self.doubt(now, job);
        }
        // The next member does not need to wait any longer.
        if let Some(Check::At(at)) = &mut delivery.check {
            *at = Timestamp(at.0.saturating_sub(limits::CHECK_MS));
        }
        self.check_delivery(now, job);
    }

    /// Opens a job again because nobody could confirm its result.
    fn doubt(&mut self, now: Timestamp, job: JobNo) {
        let Some(delivery) = self.forget_delivery(job) else { return };
        if delivery.by == self.me {
            self.mine.remove(&job);
            self.blocked.insert(job, Timestamp(u64::MAX));
        } else {
            self.budgets.insert(delivery.by, (self.budget(&delivery.by) / 2).max(1));
            self.doubted.insert(job, delivery.by);
        }
        self.jobs[job.0 as usize].place = Place::Open;
        self.reopen(now, job);
    }

    /// Stops waiting for a confirmation.
    fn forget_delivery(&mut self, job: JobNo) -> Option<Delivery> {
        let delivery = self.delivered.remove(&job)?;
        self.timers.remove(&(delivery.alarm, Timer::Delivery(job)));
        if let Some(open) = self.open.get_mut(&delivery.by) {
            *open = open.saturating_sub(1);
        }
        Some(delivery)
    }

    pub(super) fn close(&mut self, job: JobNo, place: Place) {
        if let Some(known) = self.jobs.get(job.0 as usize)
            && !matches!(known.place, Place::Done | Place::Gone)
        {
            self.forget_delivery(job);
            self.gone.remove(&job);
            self.doubted.remove(&job);
            let by = self.me;
            self.finish(job, by, place);
        }
    }
}
