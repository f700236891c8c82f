//! Compares the heads of a group's feeds, however many there are.
//!
//! [`Heads`](crate::message::Heads) has room for a [selection](select). A [`RangesRequest`] finds the others: it has a digest for
//! each range of the sender's feeds, and gets the heads of the ranges that differ.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use crate::{
    Cid, NodeId, codec, feed::Head, group::GroupId, limits, message::Message, step_limit::StepLimit,
};

/// Name of the libp2p protocol. A stream has one [`RangesRequest`] and one [`RangesResponse`].
pub const FEED_RANGES: &str = "/horahora/feed-ranges/1";

/// Feeds in one range. A digest is as large as a head, and one new entry has the whole range sent.
const RANGE_FEEDS: StepLimit = StepLimit::new("feeds in a range", 32, 1..=3);
/// Ranges in one request, and heads in one response. A slow connection carries both within the time limit of a stream.
const REQUEST_RANGES: StepLimit = StepLimit::new("ranges in a request", 256, 1..=4);
const RESPONSE_HEADS: StepLimit = StepLimit::new("heads of differing ranges", 500, 1..=4);

/// A feed within its group: writer and incarnation. Lists of feeds are in this order.
pub type FeedKey = (NodeId, u64);
/// The same with the last entry.
pub type FeedHead = (NodeId, u64, Head);

/// Asks for the heads in those ranges of feeds in which the receiver has other entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RangesRequest {
    /// The group.
    pub group: GroupId,
    /// The start of the first range, or `None` for the start of all feeds.
    pub from: Option<FeedKey>,
    /// For each range: the start of the next one, or `None` if it is the last, and the digest of the sender's heads in it.
    pub ranges: Vec<(Option<FeedKey>, Cid)>,
}

/// The response to a [`RangesRequest`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RangesResponse {
    /// The heads in the ranges that differ.
    pub feeds: Vec<FeedHead>,
    /// The start of the next request, or `None` if all feeds were compared.
    pub next: Option<FeedKey>,
}

impl RangesRequest {
    /// The request for the next ranges of a sorted list.
    #[must_use]
    pub fn new(group: GroupId, ours: &[FeedHead], from: Option<FeedKey>) -> Self {
        let (rest, size) = (starting_at(ours, from), RANGE_FEEDS.get());
        // The first range also stands for the feeds that only the receiver has.
        let starts = (0..rest.len().max(1)).step_by(size).take(REQUEST_RANGES.get());
        let range = |start: usize| {
            let end = rest.len().min(start + size);
            (rest.get(end).map(key), digest(&rest[start..end]))
        };
        Self { group, from, ranges: starts.map(range).collect() }
    }

    /// The response of a node with this sorted list.
    #[must_use]
    pub fn respond(&self, ours: &[FeedHead]) -> RangesResponse {
        let (mut rest, mut feeds, mut next) = (starting_at(ours, self.from), Vec::new(), None);
        for (until, theirs) in &self.ranges {
            let count = until.map_or(rest.len(), |until| rest.partition_point(|feed| key(feed) < until));
            let (range, later) = rest.split_at(count);
            if digest(range) != *theirs {
                let room = RESPONSE_HEADS.get() - feeds.len();
                feeds.extend(range.iter().take(room).copied());
                if let Some(left_out) = range.get(room) {
                    return RangesResponse { feeds, next: Some(key(left_out)) };
                }
            }
            (rest, next) = (later, *until);
        }
        RangesResponse { feeds, next }
    }
}

impl Message for RangesRequest {
    const CAP: usize = 256 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if self.ranges.len() <= limits::FEEDS { Ok(()) } else { Err("list of ranges") }
    }
}

impl Message for RangesResponse {
    const CAP: usize = 256 << 10;

    fn check(&self) -> Result<(), &'static str> {
        if self.feeds.len() <= limits::FEEDS { Ok(()) } else { Err("list of feeds") }
    }
}

/// At most `max` heads of a sorted list. A node that cannot ask for ranges gets the others in later turns.
///
/// The latest feed of each writer comes first, because the writer waits for its confirmation. Then come the feeds that change the
/// group, without which others are refused, and then the newest.
#[must_use]
pub fn select(
    all: Vec<FeedHead>,
    changes_group: impl Fn(&FeedKey) -> bool,
    max: usize,
    turn: usize,
) -> Vec<FeedHead> {
    if all.len() <= max {
        return all;
    }
    let mut order: Vec<_> = (0..all.len()).collect();
    order.sort_by_cached_key(|index| {
        let (writer, incarnation) = key(&all[*index]);
        let has_later = all.get(index + 1).is_some_and(|next| next.0 == writer);
        (has_later, !changes_group(&(writer, incarnation)), Reverse(incarnation))
    });
    in_turns(order, max, turn).into_iter().map(|index| all[index]).collect()
}

/// At most `max` items. The first ones always fill half of the places, and each turn has the next of the others.
#[must_use]
pub fn in_turns<T>(mut all: Vec<T>, max: usize, turn: usize) -> Vec<T> {
    if all.len() > max {
        let others = &mut all[max / 2..];
        let count = others.len();
        others.rotate_left(turn % count * max.div_ceil(2) % count);
        all.truncate(max);
    }
    all
}

/// The writer and the incarnation of a feed.
#[must_use]
pub fn key(feed: &FeedHead) -> FeedKey {
    (feed.0, feed.1)
}

fn starting_at(all: &[FeedHead], from: Option<FeedKey>) -> &[FeedHead] {
    &all[all.partition_point(|feed| Some(key(feed)) < from)..]
}

fn digest(range: &[FeedHead]) -> Cid {
    codec::block(&range).0
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::{Codec, NodeKey, step_limit::shrink_in_thread};

    fn cid(number: u64) -> Cid {
        Cid::of(Codec::DagCbor, &number.to_be_bytes())
    }

    /// The feeds of three writers. `seq` leaves one out with `None`.
    fn list(count: u64, seq: impl Fn(u64) -> Option<u64>) -> Vec<FeedHead> {
        let writers = [1, 2, 3].map(|byte| NodeKey::from_secret(&[byte; 32]).node_id());
        let feed = |(number, writer): (u64, &NodeId)| {
            seq(number).map(|seq| (*writer, (1 << 40) + number, Head { seq, entry: cid(seq) }))
        };
        let mut all: Vec<_> = (0..count).zip(writers.iter().cycle()).filter_map(feed).collect();
        all.sort_by_key(key);
        all
    }

    /// The heads that a whole comparison sends, as the receivers decode them.
    fn compare(ours: &[FeedHead], theirs: &[FeedHead]) -> Vec<FeedHead> {
        let (mut from, mut received) = (None, Vec::new());
        loop {
            let request = RangesRequest::decode(&RangesRequest::new(cid(0), ours, from).encode()).unwrap();
            let response = RangesResponse::decode(&request.respond(theirs).encode()).unwrap();
            received.extend(response.feeds);
            if response.next.is_none() {
                return received;
            }
            assert!(response.next > from);
            from = response.next;
        }
    }

    #[test]
    fn every_head_that_differs_arrives_with_any_limits() {
        for seed in 0..200 {
            let _shrunk = shrink_in_thread(seed);
            let side = |side: u64, count: u64| {
                list(count, |number| {
                    let draw = blake3::hash(&(seed << 16 | side << 8 | number).to_be_bytes()).as_bytes()[0];
                    [None, Some(1), Some(0), Some(0), Some(0)][usize::from(draw % 5)]
                })
            };
            let (ours, theirs) = (side(0, seed % 7 * 5), side(1, seed % 5 * 8));
            let received = compare(&ours, &theirs);
            assert!(theirs.iter().all(|feed| ours.contains(feed) || received.contains(feed)), "seed {seed}");
            assert!(compare(&theirs, &theirs).is_empty(), "seed {seed}");
        }
    }

    #[test]
    fn one_new_entry_among_ten_thousand_feeds_costs_one_range() {
        let (ours, theirs) = (list(10_000, |_| Some(0)), list(10_000, |number| Some((number == 77).into())));
        assert_eq!(compare(&ours, &theirs).len(), RANGE_FEEDS.get());
        assert_eq!(compare(&[], &theirs), theirs);
    }

    #[test]
    fn selections_always_have_the_important_feeds_and_together_all() {
        let all = list(2_400, |_| Some(0));
        let important = [0, 2_397, 2_398, 2_399].map(|number| (1 << 40) + number);
        for first_turn in [0, 7, 60_000] {
            let mut sent = BTreeSet::new();
            for turn in first_turn..first_turn + 4 {
                let selected = select(all.clone(), |feed| feed.1 == important[0], limits::FEEDS, turn);
                assert_eq!(selected.len(), limits::FEEDS);
                assert!(important.iter().all(|life| selected.iter().any(|feed| feed.1 == *life)));
                sent.extend(selected.iter().map(key));
            }
            assert_eq!(sent.len(), all.len());
        }
    }
}
