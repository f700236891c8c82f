//! Detects whether another machine uses this node's key, for example after its data folder or virtual machine was
//! copied.
//!
//! This node remembers the times of what it signs. Anything else with its signature that is newer than this process
//! comes from another machine. Older messages may stem from a restored backup, a power cut or an earlier run.

use std::{collections::BTreeSet, sync::Arc};

use horahora_protocol::Timestamp;
use horahora_system::clock;
use parking_lot::Mutex;

/// Tolerance for changes of the system clock while the process runs.
const SLACK_MS: u64 = 60_000;
/// Time without a message after which the other machine counts as stopped.
const ACTIVE_MS: u64 = 3_600_000;
/// Maximum number of own timestamps remembered.
const MAX_OWN: usize = 10_000;

/// Handle to what is known of other machines with this node's key. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct KeyUse(Arc<Mutex<Known>>);

#[derive(Debug)]
struct Known {
    /// Start of this process by the steady clock.
    began: Timestamp,
    /// Times of this node's own presence messages.
    own: BTreeSet<Timestamp>,
    /// Time in the latest presence message of another machine.
    other: Option<Timestamp>,
    /// Time of the latest detection by the steady clock.
    heard: Option<Timestamp>,
}

impl Default for Known {
    fn default() -> Self {
        Self { began: clock::steady(), own: BTreeSet::new(), other: None, heard: None }
    }
}

impl KeyUse {
    /// Whether another machine uses this node's key, or did until recently.
    #[must_use]
    pub fn is_shared(&self) -> bool {
        self.0.lock().heard.is_some_and(|last_seen| clock::steady().ms_since(last_seen) < ACTIVE_MS)
    }

    /// Records the time of an own presence message.
    pub fn record_own(&self, at: Timestamp) {
        let mut known = self.0.lock();
        known.own.insert(at);
        if known.own.len() > MAX_OWN {
            known.own.pop_first();
        }
    }

    /// Checks a presence message with this node's signature that came from another node. One unknown message is
    /// tolerated, because it may stem from before a clock change.
    pub fn check_presence_time(&self, at: Timestamp) {
        let mut known = self.0.lock();
        let is_own = known.own.contains(&at) || known.own.first().is_none_or(|first| at < *first);
        if is_own || known.other == Some(at) {
            return;
        }
        if known.other.replace(at).is_some() {
            known.notice();
        }
    }

    /// Checks an entry with this node's signature that this node does not have.
    pub fn check_entry_time(&self, at: Timestamp) {
        self.check_entry_time_at(at, clock::now(), clock::steady());
    }

    fn check_entry_time_at(&self, at: Timestamp, now: Timestamp, steady: Timestamp) {
        let mut known = self.0.lock();
        let runs_ms = steady.ms_since(known.began);
        let is_new = now.ms_since(at).saturating_add(SLACK_MS) < runs_ms && at <= now.plus_ms(SLACK_MS);
        if is_new {
            known.notice();
        }
    }
}

impl Known {
    fn notice(&mut self) {
        if self.heard.replace(clock::steady()).is_none() {
            tracing::error!(
                "another machine uses this node's key, because the data folder was copied. Stop one of the two \
                 machines and restart it with an empty data folder"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(1_800_000_000_000);

    #[test]
    fn entries_of_another_machine_differ_from_those_before_a_crash() {
        let hour = 3_600_000;
        let is_shared = |at: Timestamp| {
            let uses = KeyUse::default();
            let began = uses.0.lock().began;
            uses.check_entry_time_at(at, NOW, began.plus_ms(hour));
            uses.is_shared()
        };
        assert!(is_shared(Timestamp(NOW.0 - hour / 2)), "written while this node was running");
        assert!(
            !is_shared(Timestamp(NOW.0 - 2 * hour)),
            "written before this node started: a backup was restored"
        );
        assert!(!is_shared(NOW.plus_ms(100 * hour)), "written while the clock was ahead");
    }

    #[test]
    fn unknown_presence_messages_come_from_another_machine() {
        let uses = KeyUse::default();
        uses.check_presence_time(NOW);
        assert!(!uses.is_shared(), "it may be from the last run");
        for at in [NOW, NOW.plus_ms(20)] {
            uses.record_own(at);
        }
        for at in [NOW, NOW.plus_ms(20), Timestamp(NOW.0 - 9), NOW.plus_ms(7), NOW.plus_ms(7)] {
            uses.check_presence_time(at);
        }
        assert!(!uses.is_shared());
        uses.check_presence_time(NOW.plus_ms(27));
        assert!(uses.is_shared());
    }
}
