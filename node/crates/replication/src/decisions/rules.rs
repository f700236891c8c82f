//! Decides when the next batch is written, and when a snapshot replaces the log.

use horahora_system::clock::DAY_MS;

const MIN_PAUSE_MS: u64 = 1_000;
/// A person's decision reaches a connected friend within a minute.
pub(crate) const MAX_URGENT_PAUSE_MS: u64 = 20_000;
const MAX_PAUSE_MS: u64 = 600_000;
/// While changes keep coming, the pause is this part of the time for which they have.
const PAUSE_DIVISOR: u64 = 20;
const MIN_QUIET_MS: u64 = 30_000;
/// A friend stores each batch in at least this size.
const PADDED_BYTES: u64 = 64 << 10;
const MIN_GROWTH_BYTES: u64 = 16 << 20;
/// A deleted account or path stays in the log until the next snapshot.
pub(super) const SNAPSHOT_INTERVAL_MS: u64 = 30 * DAY_MS;

/// The time for which batches have followed each other, after one that comes `gap_ms` after the last.
pub(super) fn busy_ms(before_ms: u64, gap_ms: u64) -> u64 {
    if gap_ms < (2 * pause_ms(before_ms)).max(MIN_QUIET_MS) { before_ms + gap_ms } else { 0 }
}

/// The shortest time between two batches. Friends store each of them, so a long import must not make one for each video.
pub(super) fn pause_ms(busy_ms: u64) -> u64 {
    (busy_ms / PAUSE_DIVISOR).clamp(MIN_PAUSE_MS, MAX_PAUSE_MS)
}

/// `later_batches` is the number of batches since the last snapshot.
pub(super) fn is_snapshot_due(snapshot_bytes: u64, later_batches: usize, age_ms: u64) -> bool {
    later_batches as u64 * PADDED_BYTES > snapshot_bytes.max(MIN_GROWTH_BYTES)
        || age_ms >= SNAPSHOT_INTERVAL_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_of_changes_makes_fewer_than_300_batches_and_a_quiet_time_ends_the_delay() {
        let mut busy = 0;
        let mut batches = 0;
        while busy < DAY_MS {
            busy = busy_ms(busy, pause_ms(busy));
            batches += 1;
        }
        assert!(batches < 300, "{batches}");
        assert_eq!(pause_ms(busy_ms(busy, 2 * MAX_PAUSE_MS)), MIN_PAUSE_MS);
    }

    #[test]
    fn a_snapshot_costs_no_more_than_the_batches_that_it_replaces() {
        assert!(!is_snapshot_due(1_000, 256, DAY_MS) && is_snapshot_due(1_000, 257, DAY_MS));
        assert!(
            !is_snapshot_due(64 << 20, 1_000, DAY_MS) && is_snapshot_due(64 << 20, 0, SNAPSHOT_INTERVAL_MS)
        );
    }
}
