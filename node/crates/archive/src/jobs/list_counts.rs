//! The lists that had fewer entries than their site counts. A large difference counts as missing on every member, and is read again.

use horahora_ledger::{apply::requests::find, list_counts};
use horahora_protocol::{Cid, Timestamp, entry::Body, request};
use horahora_storage::{
    db::{Store, StoreError, Table},
    tables::{Failure, RequestRow},
};
use horahora_system::clock::{self, DAY_MS};
use serde::{Deserialize, Serialize};

use super::{Deps, local_io};

/// The results of this node's own listings and its attempts, under [`PREFIX`] and the request.
const LIST_COUNTS: Table<ListCount> = Table::named("meta");
const PREFIX: &[u8] = b"local/list_count/";
const MAX_DELAY_MS: u64 = 32 * DAY_MS;
/// Sites count hidden videos, but do not list them. They explain neither this share of a list, nor a whole page.
const LARGE_GAP_DIVISOR: u64 = 10;
const LARGE_GAP_ENTRIES: u64 = 100;

/// The result of the last listing that a member has read to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ListCount {
    pub(crate) announced: u64,
    pub(crate) received: u64,
    /// Number of the listing.
    #[serde(default)]
    n: u32,
    /// The times of the first listing with a difference, and of the last attempt.
    since: Timestamp,
    tried: Timestamp,
    /// The version of yt-dlp at the last attempt. It is empty if another member made the listing.
    tool: String,
}

impl ListCount {
    /// `None` if no entries were missing.
    pub(crate) fn of(store: &Store, request: &Cid) -> Result<Option<Self>, StoreError> {
        let group = find(store, request)?.and_then(|(_, row)| row.group);
        let shared = group.map(|group| list_counts::of(store, &group, request)).transpose()?.flatten();
        let shared = shared.map(|statement| Self::stated(&statement.count, statement.at.min(clock::now())));
        Ok(Self::latest(store.get(&LIST_COUNTS, &key(request))?, shared))
    }

    /// Stores the result of the listing `n`, and publishes it in the request's group.
    pub(super) async fn record(
        deps: &Deps,
        request: &Cid,
        n: u32,
        announced: u64,
        received: u64,
    ) -> Result<(), Failure> {
        let (store, now) = (&deps.store, clock::now());
        let earlier = Self::of(store, request)?;
        if announced == 0 && earlier.is_none() {
            return Ok(());
        }
        let since =
            earlier.as_ref().filter(|earlier| earlier.is_large()).map_or(now, |earlier| earlier.since);
        let count = request::ListCount { v: 1, request: *request, n, announced, received, since };
        if received < announced || earlier.is_some() {
            let tool = deps.ytdlp_version().unwrap_or_default();
            store.put(&LIST_COUNTS, &key(request), &Self { tool, ..Self::stated(&count, now) })?;
        }
        // Later members of a group of one list the source themselves.
        let group = find(store, request)?.and_then(|(_, row)| row.group);
        if let Some(group) = group.filter(|group| deps.catalogue.members(group) > 1) {
            deps.feeds.publish(&[group], Body::ListCount(count), |_, _| ()).await.map_err(local_io)?;
        }
        Ok(())
    }

    /// Whether the list lacks more entries than hidden videos explain.
    pub(crate) fn is_large(&self) -> bool {
        let missing = self.announced.saturating_sub(self.received);
        missing > 0 && missing >= self.announced.div_ceil(LARGE_GAP_DIVISOR).min(LARGE_GAP_ENTRIES)
    }

    /// Whether the next listing is the attempt to close this gap. The regular ones in between read only the start of the list.
    pub(super) fn is_tried_next(&self, row: &RequestRow, now: Timestamp, tool: &str) -> bool {
        self.is_due(now, tool) || (self.is_large() && (!row.by_itself || self.tried > row.listed_at))
    }

    /// Whether a request needs another listing now. That attempt is then recorded, because another member may make it.
    pub(crate) fn take_due(
        store: &Store,
        row: &RequestRow,
        now: Timestamp,
        tool: &str,
    ) -> Result<bool, StoreError> {
        let Some(mut count) = Self::of(store, &row.id)?.filter(|count| count.is_due(now, tool)) else {
            return Ok(false);
        };
        if !count.tool.is_empty() {
            tool.clone_into(&mut count.tool);
        }
        store.put(&LIST_COUNTS, &key(&row.id), &Self { tried: now, ..count })?;
        Ok(true)
    }

    fn stated(count: &request::ListCount, at: Timestamp) -> Self {
        let request::ListCount { n, announced, received, since, .. } = *count;
        Self { announced, received, n, since, tried: at, tool: String::new() }
    }

    /// If two members have made the same listing, all show the result that counts in the group.
    fn latest(own: Option<Self>, shared: Option<Self>) -> Option<Self> {
        let latest = match (own, shared) {
            (Some(own), Some(shared)) if own.n == shared.n => {
                Some(Self { tried: own.tried.max(shared.tried), tool: own.tool, ..shared })
            }
            (own, shared) => own.into_iter().chain(shared).max_by_key(|count| count.n),
        };
        latest.filter(|count| count.received < count.announced)
    }

    /// The delay is the age of the gap, so it doubles.
    fn is_due(&self, now: Timestamp, tool: &str) -> bool {
        let delay_ms = self.tried.ms_since(self.since).clamp(DAY_MS, MAX_DELAY_MS);
        let is_updated = !self.tool.is_empty() && tool != self.tool;
        self.is_large() && (is_updated || now.0.abs_diff(self.tried.0) >= delay_ms)
    }
}

fn key(request: &Cid) -> Vec<u8> {
    [PREFIX, &request.to_bytes()[..]].concat()
}

#[cfg(test)]
mod tests {
    use horahora_protocol::{Codec, NodeKey};

    use super::*;

    fn count(n: u32, announced: u64, received: u64) -> ListCount {
        ListCount { announced, received, n, since: Timestamp(0), tried: Timestamp(0), tool: "1".to_owned() }
    }

    #[test]
    fn only_a_large_difference_is_read_again_after_a_day_or_an_update() {
        for (announced, received, day, tool, is_due) in [
            (140, 2, 0, "1", false),
            (140, 2, 1, "1", true),
            (140, 2, 0, "2", true),
            (140, 126, 1, "1", true),
            (140, 127, 99, "2", false),
            (199_500, 185_201, 1, "1", true),
            (199_500, 199_401, 1, "1", false),
        ] {
            assert_eq!(
                count(0, announced, received).is_due(Timestamp(day * DAY_MS), tool),
                is_due,
                "{announced} {received} {day} {tool}"
            );
        }
        assert!(!ListCount { tool: String::new(), ..count(0, 140, 2) }.is_due(Timestamp(0), "2"));
    }

    #[test]
    fn regular_listings_between_two_attempts_do_not_read_everything() {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let day = |day: u64| Timestamp(day * DAY_MS);
        let new = RequestRow::new(id, "https://example.org/tag", day(0), id, by, request::Options::default());
        let row = RequestRow { by_itself: true, listed_at: day(4), ..new };
        for (tried, now, expected) in [(4, 5, false), (4, 8, true), (8, 8, true)] {
            let gap = ListCount { tried: day(tried), ..count(0, 1_620, 1_500) };
            assert_eq!(gap.is_tried_next(&row, day(now), "1"), expected, "{tried} {now}");
        }
    }

    #[test]
    fn the_latest_listing_counts_whoever_has_made_it() {
        for (own, shared, received) in [
            (None, Some((0, 3)), Some(3)),
            (Some((0, 3)), None, Some(3)),
            (Some((0, 3)), Some((1, 9)), None),
            (Some((2, 9)), Some((1, 3)), None),
            (Some((1, 9)), Some((1, 3)), Some(3)),
        ] {
            let of_nine = |(n, received)| count(n, 9, received);
            let latest = ListCount::latest(own.map(of_nine), shared.map(of_nine));
            assert_eq!(latest.map(|count| count.received), received, "{own:?} {shared:?}");
        }
    }
}
