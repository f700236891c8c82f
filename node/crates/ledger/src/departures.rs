//! Publishes where the feeds of a leaving node end, so that it cannot continue an earlier incarnation or open another one.

use horahora_protocol::{
    NodeId,
    entry::{Body, decode_accepted},
    feed::FeedId,
    group::{GroupId, Role},
    limits,
    succession::{Clause, Succession},
};
use horahora_system::{boxed, clock};

use crate::{
    feeds::{Feeds, FeedsError},
    groups::View,
};

/// Time in which the earlier feeds of a node that has left may still be on their way to both admin and member.
const ARRIVAL_MS: u64 = 3_600_000;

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
    let last = heads.rev().take(limits::LIVES).map(|(feed, head)| (feed.incarnation, head.seq)).collect();
    let body = Body::Succession(Succession { v: 1, node, clause: Clause::Ends { left_in, last } });
    feeds.publish(&[*group], body, |_, _| ()).await.map(drop)
}
