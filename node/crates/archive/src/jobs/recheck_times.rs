//! The times at which a capture is checked for changes on its original site.

use horahora_protocol::{Cid, Timestamp, holdings::mark};
use horahora_storage::{
    db::Batch,
    tables::{RECHECKS, due_key},
};
use horahora_system::clock;

const DAY_MS: u64 = 24 * 3_600_000;
/// Longest time between two checks of a video: half a year.
const MAX_INTERVAL_MS: u64 = 182 * DAY_MS;

/// Returns the time of the next check: one day after the capture at `fetched`, then each time its age has doubled.
fn next_recheck(fetched: Timestamp, now: Timestamp) -> Timestamp {
    // A capture time in the future means that the clock was wrong at that time.
    let age = if fetched > now.plus_ms(DAY_MS) { MAX_INTERVAL_MS } else { now.ms_since(fetched) };
    now.plus_ms(age.clamp(DAY_MS, MAX_INTERVAL_MS))
}

/// Adds the time of a capture's next check to the batch.
pub(super) fn plan_recheck(batch: &mut Batch, capture: &Cid, fetched: Timestamp, now: Timestamp) {
    batch.put(&RECHECKS, &due_key(clock::next_maintenance(next_recheck(fetched, now)), capture), &fetched);
}

/// Adds the first check of a capture that another node has checked so far.
pub(super) fn plan_first_recheck(batch: &mut Batch, capture: &Cid, fetched: Timestamp, now: Timestamp) {
    batch.put(&RECHECKS, &due_key(first_recheck(mark(capture), fetched, now), capture), &fetched);
}

/// Returns a day within the capture's interval, chosen by `hash`. A member that leaves 100,000 videos then causes no burst.
fn first_recheck(hash: u64, fetched: Timestamp, now: Timestamp) -> Timestamp {
    let days = hash % (next_recheck(fetched, now).ms_since(now) / DAY_MS);
    days.checked_sub(1).map_or(now, |days| clock::next_maintenance(now.plus_ms(days * DAY_MS)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_happen_when_the_age_has_doubled_and_later_twice_a_year() {
        let fetched = Timestamp(1_000_000);
        let mut days = Vec::new();
        let mut now = fetched;
        for _ in 0..10 {
            now = next_recheck(fetched, now);
            days.push(now.ms_since(fetched) / DAY_MS);
        }
        assert_eq!(days, [1, 2, 4, 8, 16, 32, 64, 128, 256, 438]);
    }

    #[test]
    fn first_checks_spread_over_the_interval() {
        let days = |age_days: u64| {
            let now = Timestamp(age_days * DAY_MS);
            let times = (0..1_000).map(|hash| first_recheck(hash, Timestamp(0), now));
            times.collect::<std::collections::BTreeSet<_>>().len()
        };
        assert_eq!([0, 10, 900].map(days), [1, 10, 182]);
    }
}
