//! A simulated node with its state, worker, disk and clock.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId, Timestamp,
    claim::{ClaimState, Claims, Fact, Grant, Input, JobNo, Kind, Rules, Task},
};

use super::Lie;
use crate::queue::Micros;

/// Number of a node.
pub(super) type Node = u32;

#[derive(Debug)]
pub(super) struct Actor {
    pub(super) id: NodeId,
    pub(super) machine: Claims,
    pub(super) is_up: bool,
    /// Number of crashes. A job that was started before a crash is not finished after it.
    pub(super) life: u32,
    /// Speed in thousandths of an ordinary node's.
    pub(super) speed: u32,
    pub(super) lie: Option<Lie>,
    /// Entries that the node has, with one bit each.
    pub(super) knows: Vec<u64>,
    pub(super) runs: BTreeMap<JobNo, Run>,
    pub(super) disk: Disk,
    /// Time of the next timer. Events for other times are outdated and are ignored.
    pub(super) wake: Micros,
    offset_ms: u64,
    drift_ppm: u64,
}

/// A running job.
#[derive(Debug, Clone, Copy)]
pub(super) struct Run {
    pub(super) since: Micros,
    /// Progress before this run.
    pub(super) before: Micros,
    pub(super) epoch: u32,
}

/// Data that survives a crash if the disk is kept.
#[derive(Debug, Default)]
pub(super) struct Disk {
    pub(super) grants: BTreeMap<JobNo, Grant>,
    /// The node's running claim, the witnesses that granted it, its progress, and the time of its last announcement.
    pub(super) claim: Option<(ClaimState, Vec<NodeId>, Micros, Micros)>,
}

impl Actor {
    pub(super) fn new(number: Node, speed: u32, lie: Option<Lie>, clock: (u64, u64), entries: usize) -> Self {
        let id = NodeId::from_public_key(*blake3::hash(&number.to_le_bytes()).as_bytes());
        Self {
            id,
            machine: Claims::new(id, Rules::default(), 0, Timestamp(0), None),
            is_up: true,
            life: 0,
            speed,
            lie,
            knows: vec![0; entries],
            runs: BTreeMap::new(),
            disk: Disk::default(),
            wake: Micros::MAX,
            offset_ms: clock.0,
            drift_ppm: clock.1,
        }
    }

    /// Time on the node's own clock, which has an offset and drifts.
    pub(super) fn clock(&self, at: Micros) -> Timestamp {
        Timestamp(
            self.offset_ms + (u128::from(at) * u128::from(1_000_000 + self.drift_ppm) / 1_000_000_000) as u64,
        )
    }

    /// Virtual time at which the node's clock will show a certain time.
    pub(super) fn when(&self, local: Timestamp) -> Micros {
        let ms = u128::from(local.0.saturating_sub(self.offset_ms));
        (ms * 1_000_000_000).div_ceil(u128::from(1_000_000 + self.drift_ppm)) as Micros
    }

    /// Starts the node with the data on its disk.
    pub(super) fn boot(
        &mut self,
        at: Micros,
        rules: Rules,
        members: &BTreeMap<NodeId, u32>,
        tasks: &[Task],
        fresh: bool,
    ) {
        let now = self.clock(at);
        let restored =
            (fresh || !self.disk.grants.is_empty()).then(|| self.disk.grants.values().cloned().collect());
        let seed = u64::from_le_bytes(self.id.public_key()[..8].try_into().expect("eight bytes of 32"));
        self.machine = Claims::new(self.id, rules, seed, now, restored);
        self.machine.handle(now, Input::Members(members.clone()));
        for task in tasks {
            self.machine.handle(now, Input::Task(*task));
        }
    }

    /// Allows the node to take jobs from now on.
    pub(super) fn employ(&mut self, at: Micros) {
        // A malicious node that only claims jobs takes as many as possible.
        let count = if matches!(self.lie, Some(Lie::Claim | Lie::Progress)) { 64 } else { 1 };
        let now = self.clock(at);
        self.machine.handle(now, Input::Workers { kind: Kind::Capture, count });
    }

    /// Adds an entry, unless the node already has it.
    pub(super) fn learn(&mut self, at: Micros, entry: usize, fact: Fact) {
        let (word, bit) = (entry / 64, 1 << (entry % 64));
        if word >= self.knows.len() {
            self.knows.resize(word + 1024, 0);
        }
        if self.knows[word] & bit == 0 {
            self.knows[word] |= bit;
            self.machine.handle(self.clock(at), Input::Fact(fact));
        }
    }

    pub(super) fn has(&self, entry: usize) -> bool {
        self.word(entry / 64) >> (entry % 64) & 1 == 1
    }

    /// A group of 64 bits that show which entries the node has.
    pub(super) fn word(&self, word: usize) -> u64 {
        self.knows.get(word).copied().unwrap_or(0)
    }
}
