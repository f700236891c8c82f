//! Limits failed login attempts and other requests. The counts are only in memory, so a restart resets them.

use std::collections::BTreeMap;

use horahora_protocol::Timestamp;
use horahora_system::clock;
use parking_lot::Mutex;

/// Number of failed attempts before further ones are blocked.
pub(super) const TRIES: u32 = 8;
const PAUSE_MS: u64 = 5 * 60_000;
/// Maximum number of counts. Above it, expired ones are deleted first, then the oldest.
const KEYS: usize = 10_000;

#[derive(Debug, Clone, Copy)]
struct Count {
    number: u32,
    since: Timestamp,
}

/// Counts of attempts by key.
#[derive(Debug, Default)]
pub struct Throttle(Mutex<BTreeMap<String, Count>>);

impl Throttle {
    /// The remaining time of a block in ms. None if the key is not blocked.
    pub(super) fn blocked(&self, key: &str) -> Option<u64> {
        let count = self.0.lock().get(key).copied().filter(|count| count.number >= TRIES)?;
        PAUSE_MS.checked_sub(clock::steady().ms_since(count.since)).filter(|left| *left > 0)
    }

    /// Counts a failed attempt.
    pub(super) fn failed(&self, key: &str) {
        self.count(key, PAUSE_MS);
    }

    /// Counts a request. Returns false if there were more than `most` in `during_ms`.
    pub fn allow(&self, key: &str, most: u32, during_ms: u64) -> bool {
        self.count(key, during_ms) <= most
    }

    /// Removes one attempt from the count because it succeeded.
    pub(super) fn undo(&self, key: &str) {
        if let Some(count) = self.0.lock().get_mut(key) {
            count.number = count.number.saturating_sub(1);
        }
    }

    /// Resets the count after a successful attempt.
    pub(super) fn forget(&self, key: &str) {
        self.0.lock().remove(key);
    }

    fn count(&self, key: &str, during_ms: u64) -> u32 {
        let (mut counts, now) = (self.0.lock(), clock::steady());
        if counts.len() >= KEYS && !counts.contains_key(key) {
            counts.retain(|_, count| now.ms_since(count.since) < PAUSE_MS);
            if counts.len() >= KEYS {
                let oldest = counts.iter().min_by_key(|(_, count)| count.since).map(|(key, _)| key.clone());
                oldest.and_then(|key| counts.remove(&key));
            }
        }
        let count = counts.entry(key.to_owned()).or_insert(Count { number: 0, since: now });
        if now.ms_since(count.since) >= during_ms {
            *count = Count { number: 0, since: now };
        }
        count.number += 1;
        count.number
    }
}
