//! Decides when the backup at other members is renewed.

use horahora_protocol::{NodeId, Timestamp};
use horahora_system::clock;

use super::KEEPERS;
use crate::backup::StoredBackup;

/// Interval between attempts to find more members for the backup. Some members may always refuse it.
const MORE_MS: u64 = 3 * 3_600_000;

/// `unshared` is the checksum of the videos that a new backup would name.
pub(super) fn is_due(last: &StoredBackup, connected: &[NodeId], unshared: u32, now: Timestamp) -> bool {
    let is_old = clock::maintenance_day(last.at) < clock::maintenance_day(now);
    let needs_more = now.ms_since(last.at) >= MORE_MS
        && last.with.len() < KEEPERS
        && connected.iter().any(|node| !last.with.contains(node));
    last.with.is_empty() || is_old || needs_more || last.unshared != unshared
}

#[cfg(test)]
mod tests {
    use horahora_protocol::NodeKey;

    use super::*;

    #[test]
    fn only_a_missing_or_outdated_backup_is_due() {
        let [friend, other] = [1, 2].map(|byte| NodeKey::from_secret(&[byte; 32]).node_id());
        let at = Timestamp(100 * clock::DAY_MS);
        let last = StoredBackup { at, with: [friend].into(), unshared: 7, unnamed: 0 };
        assert!(!is_due(&last, &[friend, other], 7, at));
        assert!(is_due(&last, &[friend, other], 7, at.plus_ms(MORE_MS)));
        assert!(is_due(&last, &[friend], 7, at.plus_ms(clock::DAY_MS)));
        assert!(is_due(&last, &[friend], 8, at), "a private video was added");
        assert!(is_due(&StoredBackup { with: [].into(), ..last }, &[other], 7, at), "the friend has left");
    }
}
