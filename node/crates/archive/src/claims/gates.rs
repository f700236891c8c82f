//! Stops and resumes all jobs that wait for the same thing, without reading them.
//!
//! The jobs of one priority class behind one gate form a queue, which the state machine calls a request. A pause of the node or of
//! a site, and a lack of space, close queues as a whole.

use std::collections::BTreeMap;

use horahora_protocol::{
    Timestamp,
    claim::{Claims, Input, Kind},
};

use crate::jobs::{ClassId, PriorityClass, Purpose};

/// The queue of jobs that are known only from claims. It has no gate.
pub(super) const NO_QUEUE: u32 = 0;

/// The things that a job needs in order to start.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Gate {
    pub(super) kind: Kind,
    /// The job's link without its path. Empty if it needs no site.
    pub(super) site: String,
    /// The purpose of a download, which decides how much space it gets.
    pub(super) purpose: Option<Purpose>,
}

/// The gates of one group.
#[derive(Debug, Default)]
pub(super) struct Gates {
    gates: Vec<GateState>,
    indexes: BTreeMap<Gate, usize>,
    /// The index of each queue's gate, and the weight that the state machine has.
    queues: BTreeMap<u32, (usize, u32)>,
    widest_purpose: Option<Purpose>,
}

#[derive(Debug)]
struct GateState {
    gate: Gate,
    is_closed: bool,
    open_jobs: usize,
    queues: BTreeMap<ClassId, u32>,
}

impl Gates {
    /// Counts an open job, and returns the number of its queue. A new gate is closed until the next [`Gates::update`].
    pub(super) fn enter(
        &mut self,
        machine: &mut Claims,
        now: Timestamp,
        gate: Gate,
        class: PriorityClass,
    ) -> u32 {
        let index = *self.indexes.entry(gate).or_insert_with_key(|gate| {
            self.gates.push(GateState {
                gate: gate.clone(),
                is_closed: true,
                open_jobs: 0,
                queues: BTreeMap::new(),
            });
            self.gates.len() - 1
        });
        let state = &mut self.gates[index];
        state.open_jobs += 1;
        let queue = *state.queues.entry(class.id).or_insert_with(|| {
            let queue = self.queues.last_key_value().map_or(NO_QUEUE, |(last, _)| *last) + 1;
            machine.set_closed(state.gate.kind, queue, state.is_closed);
            queue
        });
        if self.queues.insert(queue, (index, class.weight)) != Some((index, class.weight)) {
            machine.handle(now, Input::Subscribers { request: queue, count: class.weight });
        }
        queue
    }

    /// Stops counting a job of this queue.
    pub(super) fn leave(&mut self, queue: u32) {
        if let Some((index, _)) = self.queues.get(&queue) {
            self.gates[*index].open_jobs -= 1;
        }
    }

    /// Opens and closes the gates. `closed_until` gets each gate, and whether it has open jobs. Returns the next time at which
    /// one opens.
    pub(super) fn update(
        &mut self,
        machine: &mut Claims,
        mut closed_until: impl FnMut(&Gate, bool) -> Option<Timestamp>,
    ) -> Option<Timestamp> {
        let mut next = None;
        for state in self.gates.iter_mut().filter(|state| state.is_closed || state.open_jobs > 0) {
            let until = closed_until(&state.gate, state.open_jobs > 0);
            if std::mem::replace(&mut state.is_closed, until.is_some()) != until.is_some() {
                for queue in state.queues.values() {
                    machine.set_closed(state.gate.kind, *queue, state.is_closed);
                }
            }
            next = next.into_iter().chain(until).min();
        }
        let used = self.gates.iter().filter(|state| state.open_jobs > 0);
        self.widest_purpose = used.filter_map(|state| state.gate.purpose).max();
        next
    }

    /// Among the purposes of the open downloads at the last update, the one that gets the most space.
    pub(super) fn widest_purpose(&self) -> Option<Purpose> {
        self.widest_purpose
    }
}
