//! Publishes where the feeds of a leaving node end, so that it cannot continue an earlier incarnation or open another one.

use std::{cmp::Reverse, collections::BTreeSet};

use horahora_protocol::{
    NodeId,
    entry::{Body, decode_accepted},
    feed::FeedId,
    group::{GroupId, Role},
    limits,
    step_limit::StepLimit,
    succession::{Clause, Succession},
};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock};

use crate::{
    feeds::{Feeds, FeedsError},
    groups::View,
};

/// Time in which the earlier feeds of a node that has left may still be on their way to both admin and member.
const ARRIVAL_MS: u64 = 3_600_000;
/// Readers add up the ends of all entries about one `leave`.
const ENDS_PER_ENTRY: StepLimit = StepLimit::new("ends in an entry", limits::LIVES, 1..=3);

/// States the ends for the nodes that have left without doing so, as earlier versions do. Call it only when another member has the
/// same entries, because entries beyond these ends never count.
#[boxed]
pub async fn close_open(feeds: &Feeds, view: &View) -> Result<(), FeedsError> {
    if view.group.role(&feeds.me()) != Some(Role::Admin) || view.group.forks.contains_key(&feeds.me()) {
        return Ok(());
    }
    for (node, left_in) in view.group.open_departures().collect::<Vec<_>>() {
        let feed = FeedId { group: view.id, node, incarnation: left_in };
        let Some(head) = feeds.head(&feed)? else { continue };
        let leave = feeds.entry(&feed, head.seq)?.and_then(|block| decode_accepted(&block));
        if leave.is_some_and(|leave| leave.at.0.abs_diff(clock::now().0) > ARRIVAL_MS) {
            state_ends(feeds, &view.id, node, left_in).await?;
        }
    }
    Ok(())
}

/// Publishes the ends of a node's incarnations before `left_in`, as far as this node has them.
pub(crate) async fn state_ends(
    feeds: &Feeds,
    group: &GroupId,
    node: NodeId,
    left_in: u64,
) -> Result<(), FeedsError> {
    let heads = feeds
        .remote_heads(group)?
        .into_iter()
        .filter(|(feed, _)| feed.node == node && feed.incarnation < left_in);
    let ends: Vec<_> = heads.rev().map(|(feed, head)| (feed.incarnation, head.seq)).collect();
    // A node without earlier incarnations states that too.
    let parts: Vec<_> =
        if ends.is_empty() { vec![&ends[..]] } else { ends.chunks(ENDS_PER_ENTRY.get()).collect() };
    for last in parts {
        let clause = Clause::Ends { left_in, last: last.to_vec() };
        feeds.publish(&[*group], Body::Succession(Succession { v: 1, node, clause }), |_, _| ()).await?;
    }
    Ok(())
}

/// The ends of a node's feeds for a `rule` about it, the latest first. Feeds that do not fit lose the role that the rule takes away.
pub(crate) fn ends_for_rule(
    feeds: &Feeds,
    view: &View,
    node: &NodeId,
) -> Result<Vec<(u64, u64)>, StoreError> {
    let heads = feeds.remote_heads(&view.id)?.into_iter().filter(|(feed, _)| feed.node == *node);
    let mut ends: Vec<_> = heads.map(|(feed, head)| (feed.incarnation, head.seq)).collect();
    let places = view.facts().keys().filter(|place| place.node == *node);
    let left_out = split_off_least(&mut ends, &places.map(|place| place.incarnation).collect());
    if !left_out.is_empty() {
        tracing::warn!(
            %node,
            group = %view.id,
            feeds = ?left_out,
            "a change of a role can name only {} feeds of a node; its shortest other feeds, with {} entries, lose any role that is \
             taken away",
            limits::LIVES,
            left_out.iter().map(|(_, seq)| seq + 1).sum::<u64>()
        );
    }
    ends.sort_unstable_by_key(|end| Reverse(*end));
    Ok(ends)
}

/// Keeps the ends that fit into a `rule`: those of feeds that change the group, then those of the longest. Returns the others.
fn split_off_least(ends: &mut Vec<(u64, u64)>, with_facts: &BTreeSet<u64>) -> Vec<(u64, u64)> {
    ends.sort_unstable_by_key(|(incarnation, seq)| {
        Reverse((with_facts.contains(incarnation), *seq, *incarnation))
    });
    ends.split_off(ends.len().min(limits::LIVES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_keeps_the_feeds_with_admissions_and_the_longest() {
        let short = (2..).map(|incarnation| (incarnation, 1)).take(limits::LIVES);
        let mut ends: Vec<_> = [(0, 0), (1, 50_000)].into_iter().chain(short).collect();
        assert_eq!(split_off_least(&mut ends, &[0].into()), [(3, 1), (2, 1)]);
        assert_eq!((&ends[..2], ends.len()), (&[(0, 0), (1, 50_000)][..], limits::LIVES));
    }
}
