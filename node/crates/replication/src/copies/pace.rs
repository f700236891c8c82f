//! Estimates the end of a member's copying. It assumes that the coming days repeat the past ones, with their nights and pauses.

use horahora_protocol::Timestamp;
use horahora_system::clock::DAY_MS;
use serde::{Deserialize, Serialize};

/// Minimum time between two stored samples.
const SAMPLE_INTERVAL_MS: u64 = 30 * 60_000;
/// A week includes a weekend.
const MAX_DAYS: u64 = 7;
/// Minimum time of measurement for an estimate.
const MIN_MEASURED_MS: u64 = 60_000;

/// The time until a member has its copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeLeft {
    pub ms: u64,
    /// Whether less than a day was measured, so that the daily offline hours are unknown.
    pub is_provisional: bool,
}

/// The recent progress of one member.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Pace {
    /// Times with the bytes that were copied until then, the oldest first.
    samples: Vec<(Timestamp, u64)>,
}

impl Pace {
    /// Adds the bytes that were copied since the latest sample.
    pub(super) fn record(&mut self, added: u64, now: Timestamp) {
        // The clock may have been set back.
        self.samples.retain(|(at, _)| *at <= now);
        let copied = self.samples.last().map_or(0, |(_, copied)| copied.saturating_add(added));
        if matches!(self.samples[..], [.., (earlier, _), _] if now.ms_since(earlier) <= SAMPLE_INTERVAL_MS) {
            self.samples.pop();
        }
        self.samples.push((now, copied));
        let old = self.samples.partition_point(|(at, _)| now.ms_since(*at) >= MAX_DAYS * DAY_MS);
        self.samples.drain(..old.saturating_sub(1));
    }

    /// The time from the latest sample until `bytes` more are copied. `None` without recent progress.
    pub(super) fn time_left(&self, bytes: u64) -> Option<TimeLeft> {
        let ((first, _), (now, _)) = (*self.samples.first()?, *self.samples.last()?);
        let days = (now.ms_since(first) / DAY_MS).min(MAX_DAYS);
        // Whole days have the right share of nights, at whatever hour they start.
        let period_ms = if days == 0 { now.ms_since(first) } else { days * DAY_MS };
        let start = Timestamp(now.0 - period_ms);
        let steps = self.samples.windows(2).filter(|pair| pair[1].0 > start).map(|pair| {
            let ((from, before), (to, after)) = (pair[0], pair[1]);
            let ms = to.ms_since(from.max(start));
            (ms, scale(after - before, ms, to.ms_since(from)))
        });
        let period_bytes: u64 = steps.clone().map(|(_, copied)| copied).sum();
        if period_bytes == 0 || period_ms < MIN_MEASURED_MS {
            return None;
        }
        let periods = bytes.saturating_sub(1) / period_bytes;
        let (mut ms, mut left) = (periods.saturating_mul(period_ms), bytes - periods * period_bytes);
        for (step_ms, copied) in steps {
            ms = ms.saturating_add(scale(step_ms, left.min(copied), copied));
            left = left.saturating_sub(copied);
            if left == 0 {
                break;
            }
        }
        Some(TimeLeft { ms, is_provisional: days == 0 })
    }
}

/// `value × part / whole`, or `value` if `whole` is 0.
pub(super) fn scale(value: u64, part: u64, whole: u64) -> u64 {
    let scaled = (u128::from(value) * u128::from(part)).checked_div(whole.into());
    scaled.map_or(value, |scaled| u64::try_from(scaled).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Bytes after some minutes at 10 Mbit/s, for 14 hours of each day.
    fn copied(minutes: u64) -> u64 {
        (minutes / 1_440 * 840 + (minutes % 1_440).min(840)) * 75_000_000
    }

    #[test]
    fn both_nodes_know_the_end_after_one_day_although_one_is_off_at_night() {
        let total = 3_000_000_000_000;
        let end = (0..100_000).find(|minute| copied(*minute) >= total).unwrap();
        for runs_at_night in [true, false] {
            let (mut pace, mut before) = (Pace::default(), 0);
            for minute in (0..end).step_by(10).filter(|minute| runs_at_night || minute % 1_440 <= 840) {
                pace.record(
                    copied(minute) - std::mem::replace(&mut before, copied(minute)),
                    Timestamp(minute * 60_000),
                );
                let left = pace.time_left(total - copied(minute));
                assert_eq!(left.map(|left| left.is_provisional), (minute > 0).then_some(minute < 1_440));
                if let Some(left) = left.filter(|left| !left.is_provisional) {
                    assert!((left.ms / 60_000).abs_diff(end - minute) <= 30, "{minute}: {left:?}");
                }
            }
            assert!(pace.samples.len() < 400);
        }
    }

    #[test]
    fn old_progress_does_not_count() {
        let mut pace = Pace::default();
        for (minute, added, expected) in [
            (0, 500, None),
            (60, 100, Some(600)),
            (120, 0, Some(1_140)),
            (20_000, 0, None),
            (10, 0, None),
            (70, 100, Some(600)),
        ] {
            pace.record(added, Timestamp(minute * 60_000));
            assert_eq!(pace.time_left(1_000).map(|left| left.ms / 60_000), expected, "{minute}");
        }
    }
}
