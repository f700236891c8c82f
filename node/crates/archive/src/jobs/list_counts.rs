//! The lists that had fewer entries than their site counts. A large difference counts as missing, and is read again.

use horahora_protocol::{Cid, Timestamp};
use horahora_sources::is_large_gap;
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::RequestRow,
};
use horahora_system::clock::DAY_MS;
use serde::{Deserialize, Serialize};

/// Under [`PREFIX`] and the request.
const LIST_COUNTS: Table<ListCount> = Table::named("meta");
const PREFIX: &[u8] = b"local/list_count/";
const MAX_DELAY_MS: u64 = 32 * DAY_MS;

/// The result of the last listing that this node has read to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ListCount {
    pub(crate) announced: u64,
    received: u64,
    /// Number of the request's videos after that listing. Later ones, also from other members, close the gap.
    listed: u64,
    /// The times of the first listing with a difference, and of the last attempt.
    since: Timestamp,
    tried: Timestamp,
    /// The version of yt-dlp at the last attempt.
    tool: String,
}

impl ListCount {
    pub(crate) fn of(store: &Store, request: &Cid) -> Result<Option<Self>, StoreError> {
        store.get(&LIST_COUNTS, &key(request))
    }

    /// Stores the result of a listing. `row` has its videos.
    pub(super) fn record(
        store: &Store,
        row: &RequestRow,
        announced: u64,
        received: u64,
        now: Timestamp,
        tool: String,
    ) -> Result<(), StoreError> {
        let earlier = Self::of(store, &row.id)?;
        if received >= announced {
            return earlier.map_or(Ok(()), |_| store.remove(&LIST_COUNTS, &key(&row.id)));
        }
        let since =
            earlier.filter(|earlier| earlier.is_large(row.count)).map_or(now, |earlier| earlier.since);
        store.put(
            &LIST_COUNTS,
            &key(&row.id),
            &Self { announced, received, listed: row.count, since, tried: now, tool },
        )
    }

    /// The entries that have arrived, if the request has `listed` videos now.
    pub(crate) fn received(&self, listed: u64) -> u64 {
        (self.received + listed.saturating_sub(self.listed)).min(self.announced)
    }

    pub(crate) fn is_large(&self, listed: u64) -> bool {
        is_large_gap(self.announced, self.received(listed))
    }

    /// Whether a request needs another listing now. That attempt is then recorded, because another member may make it.
    pub(crate) fn take_due(
        store: &Store,
        row: &RequestRow,
        now: Timestamp,
        tool: &str,
    ) -> Result<bool, StoreError> {
        let Some(count) = Self::of(store, &row.id)?.filter(|count| count.is_due(row.count, now, tool)) else {
            return Ok(false);
        };
        store.put(&LIST_COUNTS, &key(&row.id), &Self { tried: now, tool: tool.to_owned(), ..count })?;
        Ok(true)
    }

    /// The delay is the age of the gap, so it doubles.
    fn is_due(&self, listed: u64, now: Timestamp, tool: &str) -> bool {
        let delay_ms = self.tried.ms_since(self.since).clamp(DAY_MS, MAX_DELAY_MS);
        self.is_large(listed) && (tool != self.tool || now.0.abs_diff(self.tried.0) >= delay_ms)
    }
}

fn key(request: &Cid) -> Vec<u8> {
    [PREFIX, &request.to_bytes()[..]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_difference_is_read_again_after_a_day_or_an_update() {
        let count = |received| ListCount {
            announced: 140,
            received,
            listed: received,
            since: Timestamp(0),
            tried: Timestamp(0),
            tool: "1".to_owned(),
        };
        for (received, listed, day, tool, is_due) in [
            (2, 2, 0, "1", false),
            (2, 2, 1, "1", true),
            (2, 2, 0, "2", true),
            (2, 138, 1, "2", false),
            (126, 126, 1, "1", true),
            (127, 127, 99, "2", false),
        ] {
            assert_eq!(
                count(received).is_due(listed, Timestamp(day * DAY_MS), tool),
                is_due,
                "{received} {listed} {day} {tool}"
            );
        }
    }
}
