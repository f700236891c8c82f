//! The queue of jobs that can be claimed, and their order.
//!
//! Jobs with an expired lease come first. Otherwise a request is drawn at random, weighted by the number of its
//! subscribers. The node then takes one of the jobs in it for which it ranks best. Different nodes therefore choose
//! different jobs and rarely conflict.

use std::collections::{BTreeMap, BTreeSet};

use super::{JobNo, Kind};
use crate::{limits, time::Timestamp};

/// Jobs that can be claimed. Each job is in at most one of the lists.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Queue {
    /// Unclaimed jobs by kind and request, best rank first.
    open: BTreeMap<(Kind, u32), BTreeSet<(u64, JobNo)>>,
    /// The same for requests of which this node can start no job at the moment. A closed request has an entry even without jobs.
    closed: BTreeMap<(Kind, u32), BTreeSet<(u64, JobNo)>>,
    /// Jobs with an expired lease, by the time when this node may take them.
    expired: BTreeMap<Kind, BTreeSet<(Timestamp, JobNo)>>,
    /// Number of subscribers of each request. One if unknown.
    subscribers: BTreeMap<u32, u32>,
    /// Total time that an ordinary node needs for all queued jobs of a kind, in milliseconds.
    work_ms: BTreeMap<Kind, u64>,
}

/// The list in which a job is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Spot {
    /// Nobody has claimed it.
    Open,
    /// Its lease expired. This node may take it from this time on.
    Expired(Timestamp),
}

/// The properties of a job that decide its place in the queue.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    pub(super) job: JobNo,
    pub(super) kind: Kind,
    pub(super) request: u32,
    pub(super) rank: u64,
    pub(super) estimate_ms: u32,
}

impl Queue {
    pub(super) fn put(&mut self, entry: Entry, spot: Spot) {
        let Entry { job, kind, request, rank, estimate_ms } = entry;
        let new = match spot {
            Spot::Open => match self.closed.get_mut(&(kind, request)) {
                Some(jobs) => jobs.insert((rank, job)),
                None => self.open.entry((kind, request)).or_default().insert((rank, job)),
            },
            Spot::Expired(turn) => self.expired.entry(kind).or_default().insert((turn, job)),
        };
        if new {
            *self.work_ms.entry(kind).or_default() += u64::from(estimate_ms);
        }
    }

    pub(super) fn take(&mut self, entry: Entry, spot: Spot) {
        let Entry { job, kind, request, rank, estimate_ms } = entry;
        let was = match spot {
            Spot::Open => {
                let jobs = self.closed.get_mut(&(kind, request)).or(self.open.get_mut(&(kind, request)));
                jobs.is_some_and(|jobs| jobs.remove(&(rank, job)))
            }
            Spot::Expired(turn) => self.expired.get_mut(&kind).is_some_and(|jobs| jobs.remove(&(turn, job))),
        };
        if was && let Some(work) = self.work_ms.get_mut(&kind) {
            *work = work.saturating_sub(estimate_ms.into());
        }
        if spot == Spot::Open && self.open.get(&(kind, request)).is_some_and(BTreeSet::is_empty) {
            self.open.remove(&(kind, request));
        }
    }

    pub(super) fn subscribe(&mut self, request: u32, subscribers: u32) {
        self.subscribers.insert(request, subscribers);
    }

    pub(super) fn set_closed(&mut self, kind: Kind, request: u32, is_closed: bool) {
        let key = (kind, request);
        let jobs = self.closed.remove(&key).or_else(|| self.open.remove(&key)).unwrap_or_default();
        if is_closed {
            self.closed.insert(key, jobs);
        } else if !jobs.is_empty() {
            self.open.insert(key, jobs);
        }
    }

    pub(super) fn is_closed(&self, kind: Kind, request: u32) -> bool {
        self.closed.contains_key(&(kind, request))
    }

    pub(super) fn work_ms(&self, kind: Kind) -> u64 {
        self.work_ms.get(&kind).copied().unwrap_or(0)
    }

    /// The first job with an expired lease that this node may take now.
    pub(super) fn overdue(&self, kind: Kind, now: Timestamp) -> Option<JobNo> {
        let (turn, job) = self.expired.get(&kind)?.first()?;
        (*turn <= now).then_some(*job)
    }

    /// The time when this node may take the next job with an expired lease.
    pub(super) fn next_turn(&self, kind: Kind) -> Option<Timestamp> {
        Some(self.expired.get(&kind)?.first()?.0)
    }

    /// Draws a request and returns its jobs, best rank first. `lottery` is a random number.
    pub(super) fn draw(&self, kind: Kind, lottery: u64) -> impl Iterator<Item = JobNo> {
        let requests = || self.open.range((kind, 0)..=(kind, u32::MAX));
        let weight = |request: &u32| u64::from(self.subscribers.get(request).copied().unwrap_or(1).max(1));
        let all: u64 = requests().map(|((_, request), _)| weight(request)).sum();
        let mut left = if all == 0 { 0 } else { lottery % all };
        let mut drawn = None;
        for ((_, request), jobs) in requests() {
            if left < weight(request) {
                drawn = Some(jobs);
                break;
            }
            left -= weight(request);
        }
        drawn.into_iter().flatten().take(limits::LOOK_AHEAD).map(|(_, job)| *job)
    }
}
