//! Chooses the part of a long list of declined captures that goes into the report to members.

use horahora_protocol::{Cid, Timestamp, limits, step_limit::StepLimit};

/// Length of each reported list of declined captures. The rest of the report's list is for other removed videos.
const REPORTED: StepLimit = StepLimit::new("declined captures", limits::NEVER / 4, 4..=8);
/// Time after which captures that no member has copied make way for the next ones.
const TURN_MS: u64 = 30 * 60_000;

/// The reported part of a list. A capture leaves the list once another member has its copy, and the next one moves up.
#[derive(Debug, Default)]
pub(super) struct Declined {
    pub(super) reported: Vec<Cid>,
    start: usize,
    changed: Timestamp,
}

impl Declined {
    /// Takes the present list, whose order must be stable. Returns whether the reported part has changed.
    pub(super) fn update(&mut self, all: &[Cid], now: Timestamp) -> bool {
        let size = REPORTED.get();
        if all.len() <= size {
            self.start = 0;
        } else if now.ms_since(self.changed) >= TURN_MS && self.part(all, size) == self.reported {
            // Their sources may be offline for days, or their takers paused.
            self.start = (self.start + size) % all.len();
        }
        let part = self.part(all, size);
        let has_changed = part != self.reported;
        if has_changed {
            (self.reported, self.changed) = (part, now);
        }
        has_changed
    }

    fn part(&self, all: &[Cid], size: usize) -> Vec<Cid> {
        let (before, after) = all.split_at(self.start.min(all.len()));
        after.iter().chain(before).take(size).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{codec::Codec, step_limit::shrink_in_thread};

    use super::*;

    fn captures(count: u8) -> Vec<Cid> {
        (0..count).map(|number| Cid::of(Codec::Raw, &[number])).collect()
    }

    #[test]
    fn the_next_captures_move_up_as_members_copy_the_reported_ones() {
        let _shrunk = shrink_in_thread(1);
        let (mut all, mut declined) = (captures(50), Declined::default());
        while !all.is_empty() {
            assert!(declined.update(&all, Timestamp(TURN_MS)));
            assert!(!declined.update(&all, Timestamp(2 * TURN_MS - 1)));
            assert_eq!(declined.reported, all[..all.len().min(REPORTED.get())]);
            all.remove(0);
        }
    }

    #[test]
    fn captures_that_nobody_copies_do_not_hold_up_the_others() {
        for seed in 0..20 {
            let _shrunk = shrink_in_thread(seed);
            let (mut all, mut declined) = (captures(50), Declined::default());
            let stuck = [&all[..12], &all[30..40]].concat();
            for turn in 0..100 {
                declined.update(&all, Timestamp(turn * TURN_MS));
                assert_eq!(declined.reported.len(), REPORTED.get());
                all.retain(|capture| stuck.contains(capture) || !declined.reported.contains(capture));
            }
            assert_eq!(all, stuck, "seed {seed}");
        }
    }
}
