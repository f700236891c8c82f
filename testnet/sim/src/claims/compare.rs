//! Comparison of two nodes' states.

use horahora_protocol::claim::{ClaimState, Input};

use super::{actor::Node, overlay::Reach, world::World};

impl World {
    /// Two nodes exchange missing entries and active leases. This is immediate, because in reality it takes less than a
    /// second of the interval of 25 s.
    pub(super) fn compare(&mut self, node: Node) {
        let other = self.rng.u32(0..self.options.nodes);
        if other == node || !self.nodes[node as usize].is_up || !self.reaches(node, other) {
            return;
        }
        self.tally.messages.compares += 2;
        self.note(8, node.into(), other.into());
        for (from, to) in [(other, node), (node, other)] {
            for word in 0..self.entries.len().div_ceil(64) {
                let mut more = self.nodes[from as usize].word(word) & !self.nodes[to as usize].word(word);
                while more != 0 {
                    self.learn(to, word * 64 + more.trailing_zeros() as usize);
                    more &= more - 1;
                }
            }
            for state in self.news_for(from, to) {
                self.feed(to, Input::Heard(state));
            }
        }
    }

    /// Claims that one node knows and the other does not.
    fn news_for(&self, from: Node, to: Node) -> Vec<ClaimState> {
        let at = self.queue.now();
        let (from, to) = (&self.nodes[from as usize], &self.nodes[to as usize].machine);
        let news = |known: &ClaimState, state: &ClaimState| {
            (known.claimant, known.epoch, known.beat) != (state.claimant, state.epoch, state.beat)
        };
        let now = from.clock(at);
        // Both lists are sorted by job, so one pass over both is enough.
        let mut known = to.leases().peekable();
        let mut new = |state: &ClaimState| {
            while known.next_if(|lease| lease.said.job < state.job).is_some() {}
            known.peek().is_none_or(|lease| lease.said.job != state.job || news(&lease.said, state))
        };
        let passed = from.machine.leases().filter(|lease| lease.holds(now) && new(&lease.said));
        let mut state: Vec<ClaimState> = passed.map(|lease| lease.relayed(now)).collect();
        state.extend(from.machine.own().filter(|state| {
            to.job(state.job).and_then(|(_, known)| known).is_none_or(|known| news(known, state))
        }));
        state
    }
}
