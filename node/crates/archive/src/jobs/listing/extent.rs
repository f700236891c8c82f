//! Decides how far a listing reads its source.
//!
//! Known videos alone do not show that the rest of a list is known: a check or an interrupted listing may have found them, and
//! left a gap behind them.

use horahora_ledger::apply::requests::{DAY_MS, FULL_PASS, list_job};
use horahora_protocol::Timestamp;
use horahora_sources::is_arranged;
use horahora_storage::{
    db::{Store, StoreError},
    tables::{JOBS, JobRow, RequestRow},
};

/// Interval from which every listing of a search reads all of it. Ten such intervals would be too long a wait for an older
/// video that has got the tag. Only a source without news has this interval, and reaches it at most once a week.
const QUIET_INTERVAL_MS: u64 = 4 * DAY_MS;
/// Parts of the links of tags and searches, which older videos join.
const SEARCHES: [&str; 3] = ["nicovideo.jp/tag/", "nicovideo.jp/search/", "://search.bilibili.com/"];

/// The part of a source that one listing reads.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    /// Whether the listing reads all videos that the options want.
    pub(super) is_whole: bool,
    /// Whether the group also gets the known videos again, which closes gaps of other members. Entries stay forever, so most
    /// listings publish only new videos.
    pub(super) publishes_known: bool,
    requested_at: Timestamp,
    listed_at: Timestamp,
}

impl Extent {
    /// `has_gap` is whether the listing is an attempt to find the many videos that the site counts and has not sent.
    pub(super) fn of(row: &RequestRow, n: u32, has_gap: bool) -> Self {
        let (is_full_pass, is_resumed) = (n.is_multiple_of(FULL_PASS), row.reached > 0);
        // Every later member has to apply each repetition, so their intervals double. A gap also closes whenever a member that
        // has it reads the whole source.
        let is_repetition = is_full_pass && (n / FULL_PASS).is_power_of_two();
        // Members that joined a lone founder have no earlier listing, so a repeated link tells them. A retry reads too much.
        let closes_gaps = if row.by_itself { is_repetition } else { !is_full_pass };
        let is_quiet_search = row.by_itself
            && row.interval_ms >= QUIET_INTERVAL_MS
            && SEARCHES.iter().any(|part| row.url.contains(part));
        Self {
            is_whole: is_full_pass || is_resumed || has_gap || is_quiet_search || is_arranged(&row.url),
            publishes_known: n == 0 || is_resumed || !row.is_list() || closes_gaps,
            requested_at: row.at,
            listed_at: row.listed_at,
        }
    }

    /// Whether the listing may stop after many videos like this known one. Videos get tags late, so every listing reads back
    /// to the start of its subscription.
    pub(super) fn may_stop_at(self, published: Option<Timestamp>, found_at: Timestamp) -> bool {
        !self.is_whole && found_at <= self.listed_at && published.is_none_or(|at| at < self.requested_at)
    }
}

/// Whether a later listing of this node is about to read the whole source, so that listing `n` need not continue.
pub(in crate::jobs) fn is_replaced(store: &Store, row: &RequestRow, n: u32) -> Result<bool, StoreError> {
    let latest = row.listings - 1;
    if latest <= n || !latest.is_multiple_of(FULL_PASS) {
        return Ok(false);
    }
    let job: Option<JobRow> = store.get(&JOBS, list_job(row).key.text().as_bytes())?;
    Ok(job.is_some_and(|job| !job.state.ended()))
}

#[cfg(test)]
mod tests {
    use horahora_ledger::apply::requests::{default_options, schedule_next_listing};
    use horahora_protocol::{Cid, Codec, NodeKey};

    use super::*;

    /// A subscription since the time 100, whose last listing ended at 200.
    fn row() -> RequestRow {
        let (id, by) = (Cid::of(Codec::DagCbor, b"a request"), NodeKey::from_secret(&[7; 32]).node_id());
        let mut row =
            RequestRow::new(id, "https://example.org/tag", Timestamp(100), id, by, default_options());
        schedule_next_listing(&mut row, Timestamp(200), true);
        RequestRow { list: true, by_itself: true, ..row }
    }

    #[test]
    fn a_listing_stops_only_at_videos_from_before_the_subscription_that_an_earlier_listing_covered() {
        for (n, published, found_at, may_stop) in [
            (3, Some(50), 150, true),
            (3, None, 150, true),
            (3, Some(120), 150, false),
            (3, Some(50), 250, false),
            (3, None, 250, false),
            (10, Some(50), 150, false),
        ] {
            let extent = Extent::of(&row(), n, false);
            let stops = extent.may_stop_at(published.map(Timestamp), Timestamp(found_at));
            assert_eq!(stops, may_stop, "{n} {published:?} {found_at}");
        }
        let of_a_release = RequestRow { listed_at: Timestamp::default(), ..row() };
        assert!(!Extent::of(&of_a_release, 3, false).may_stop_at(None, Timestamp(150)));
    }

    #[test]
    fn a_tag_is_read_completely_within_twenty_days_whenever_it_has_news() {
        // Each bit is whether a listing finds new videos.
        for news in 0..1_u32 << FULL_PASS {
            let mut row = RequestRow { url: "https://www.nicovideo.jp/tag/a".to_owned(), ..row() };
            let mut waited_ms = 0;
            for n in 1..=2 * FULL_PASS {
                schedule_next_listing(&mut row, Timestamp(200), (news >> (n % FULL_PASS)) & 1 == 1);
                waited_ms += row.interval_ms;
                assert!(waited_ms <= 20 * DAY_MS, "{news:b} {n}");
                if Extent::of(&row, n, false).is_whole {
                    waited_ms = 0;
                }
            }
        }
        let creator = RequestRow { interval_ms: 8 * DAY_MS, ..row() };
        assert!(!Extent::of(&creator, 3, false).is_whole);
    }

    #[test]
    fn a_year_of_daily_listings_repeats_the_known_videos_six_times() {
        let repeating: Vec<u32> =
            (1..=365).filter(|n| Extent::of(&row(), *n, false).publishes_known).collect();
        assert_eq!(repeating, [10, 20, 40, 80, 160, 320]);
    }

    #[test]
    fn a_retry_reads_everything_but_publishes_only_new_videos() {
        let retry = Extent::of(&RequestRow { by_itself: false, ..row() }, 10, false);
        assert!(retry.is_whole && !retry.publishes_known);
        assert!(
            Extent::of(&row(), 10, false).publishes_known && !Extent::of(&row(), 9, false).publishes_known
        );
        assert!(Extent::of(&RequestRow { by_itself: false, ..row() }, 9, false).publishes_known);
        assert!(Extent::of(&RequestRow { reached: 300, ..row() }, 9, false).publishes_known);
    }
}
