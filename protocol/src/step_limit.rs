//! Limits that bound one step of a longer task, and their tiny values in tests.
//!
//! A test of a few videos never reaches a limit of thousands, so it cannot notice that the work ends there instead of
//! continuing. With a seed, every [`StepLimit`] gets a tiny value, and small runs cross all of them.

use std::{cell::Cell, ops::RangeInclusive, sync::OnceLock};

static PROCESS_SEED: OnceLock<u64> = OnceLock::new();

thread_local! {
    static THREAD_SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// The size of one step: a page, a batch or a window. The task must give the same result with any value.
#[derive(Debug)]
pub struct StepLimit {
    name: &'static str,
    full: usize,
    tiny: RangeInclusive<usize>,
}

impl StepLimit {
    /// `name` makes the limits of one seed differ from each other.
    #[must_use]
    pub const fn new(name: &'static str, full: usize, tiny: RangeInclusive<usize>) -> Self {
        Self { name, full, tiny }
    }

    /// The full value, or a tiny one if a test has set a seed.
    #[must_use]
    pub fn get(&self) -> usize {
        let Some(seed) = THREAD_SEED.get().or_else(|| PROCESS_SEED.get().copied()) else { return self.full };
        let hash = blake3::Hasher::new().update(&seed.to_le_bytes()).update(self.name.as_bytes()).finalize();
        let draw = usize::from(u16::from_le_bytes([hash.as_bytes()[0], hash.as_bytes()[1]]));
        self.tiny.start() + draw % (self.tiny.end() - self.tiny.start() + 1)
    }
}

/// Makes the limits of this process tiny, for a test on real nodes. Only the first call counts.
pub fn shrink_in_process(seed: u64) {
    PROCESS_SEED.get_or_init(|| seed);
}

/// Makes the limits of this thread tiny until the result is dropped, so that other tests of the process keep theirs.
pub fn shrink_in_thread(seed: u64) -> Shrunk {
    Shrunk(THREAD_SEED.replace(Some(seed)))
}

/// Restores the earlier limits of its thread when it is dropped.
#[derive(Debug)]
#[must_use = "the limits are tiny only while this value exists"]
pub struct Shrunk(Option<u64>);

impl Drop for Shrunk {
    fn drop(&mut self) {
        THREAD_SEED.set(self.0);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const PAGE: StepLimit = StepLimit::new("page", 1_000, 2..=5);

    #[test]
    fn seeds_reach_every_tiny_value_and_the_full_one_returns() {
        let tiny = |seed| {
            let _shrunk = shrink_in_thread(seed);
            assert_eq!(PAGE.get(), PAGE.get());
            PAGE.get()
        };
        assert_eq!((0..50).map(tiny).collect::<BTreeSet<_>>(), (2..=5).collect());
        assert_eq!(PAGE.get(), 1_000);
    }
}
