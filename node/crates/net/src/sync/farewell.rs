//! Tells the members what they must know before this node stops. They would otherwise count copies that are gone, for days.

use std::time::Duration;

use futures::{
    StreamExt,
    future::{join, join_all},
    stream::FuturesUnordered,
};
use horahora_protocol::{NodeId, group::GroupId};
use tokio::time::sleep;

use super::{
    FeedSync,
    heads::has_own_entries,
    holdings::{compare_holdings, groups_with},
    publish::connected_members,
};

/// Pause between two attempts with one member.
const PAUSE: Duration = Duration::from_millis(400);

pub(super) async fn say(sync: &FeedSync) {
    let (groups, me) = (sync.deps().groups.all(), sync.deps().key.node_id());
    let left = groups.iter().filter(|view| view.group.gone.contains_key(&me));
    join(report_removed_copies(sync), join_all(left.map(|view| report_departure(sync, view.id)))).await;
}

async fn report_removed_copies(sync: &FeedSync) {
    let deps = sync.deps();
    let Some(removed) = deps.catalogue.copies().removed_at() else { return };
    let me = deps.key.node_id();
    let is_uninformed = |node: &NodeId| {
        groups_with(sync, node).iter().any(|group| deps.groups.counts(group, &me))
            && sync.asked().get(node).is_none_or(|asked| asked.informed <= removed)
    };
    let inform = async |node: NodeId| {
        // The requested node also requests the report of this one, unless it has just done so.
        while deps.net.compatible_peers().contains(&node) && is_uninformed(&node) {
            compare_holdings(sync, node).await;
            sleep(PAUSE).await;
        }
    };
    join_all(deps.net.compatible_peers().into_iter().map(inform)).await;
}

/// A node that has left may never start again. One member is enough, because it passes the entries on.
async fn report_departure(sync: &FeedSync, group: GroupId) {
    let inform = async |node: NodeId| loop {
        match has_own_entries(sync, node, group).await {
            Some(false) => sleep(PAUSE).await,
            answer => return answer.is_some(),
        }
    };
    let mut members: FuturesUnordered<_> = connected_members(sync, &group).into_iter().map(inform).collect();
    while members.next().await == Some(false) {}
}
