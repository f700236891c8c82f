//! Carries the exchange of heads of `ledger::feeds::exchange` over the network: the requests for ranges of feeds, and the entries.

use horahora_ledger::feeds::exchange::{self, NoRanges, Peer};
use horahora_protocol::{
    NodeId,
    feed::{FeedId, Head},
    group::GroupId,
    heads::{FEED_RANGES, FeedHead, RangesRequest, RangesResponse},
};
use libp2p::StreamProtocol;

use super::{FeedSync, own_name};
use crate::preview::NoResponse;

const PROTOCOL: StreamProtocol = StreamProtocol::new(FEED_RANGES);
/// Maximum number of tasks that request the ranges of one group from one node, which can name further ones without end.
const MAX_TASKS: u8 = 4;

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |node, request| respond(serving.clone(), node, request);
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the comparison of feeds: {error}");
    }
}

/// Fetches every feed of a group in which a node has further entries. Returns whether this node has all of its own entries then.
pub(super) async fn catch_up(sync: &FeedSync, node: NodeId, group: &GroupId, listed: &[FeedHead]) -> bool {
    let begin = |task: u8| sync.begin_pull([&node.public_key()[..], &group.to_bytes(), &[task]].concat());
    let turn = (0..MAX_TASKS).find_map(begin);
    let peer = Connected { sync, node, has_turn: turn.is_some() };
    let result = exchange::catch_up(&sync.deps().feeds, group, listed, &peer).await;
    result
        .inspect_err(|error| tracing::error!("could not compare the feeds of a group: {error}"))
        .unwrap_or(false)
}

struct Connected<'a> {
    sync: &'a FeedSync,
    node: NodeId,
    has_turn: bool,
}

impl Peer for Connected<'_> {
    fn id(&self) -> NodeId {
        self.node
    }

    async fn ranges(&self, request: RangesRequest) -> Result<RangesResponse, NoRanges> {
        // The request names feeds of this node.
        if !is_offered(self.sync, &request.group, &self.node).await {
            return Err(NoRanges::Refused);
        }
        if !self.has_turn {
            return Err(NoRanges::Failed);
        }
        tokio::time::sleep(self.sync.ask_delay(&self.node)).await;
        let response = self.sync.deps().net.previews().exchange(&self.node, PROTOCOL, &request).await;
        response.map_err(|reason| match reason {
            NoResponse::Refused => NoRanges::Refused,
            NoResponse::Unreachable => NoRanges::Failed,
        })
    }

    async fn pull(&self, feed: FeedId, head: Head) -> bool {
        self.sync.pull(self.node, feed, head).await.is_more()
    }
}

async fn respond(sync: FeedSync, node: NodeId, request: RangesRequest) -> Option<RangesResponse> {
    if !sync.deps().net.serves(&node).await || !is_offered(&sync, &request.group, &node).await {
        return None;
    }
    let response = exchange::respond(&sync.deps().feeds, &node, &request).await;
    response.inspect_err(|error| tracing::error!("could not read the feeds: {error}")).ok()?
}

async fn is_offered(sync: &FeedSync, group: &GroupId, node: &NodeId) -> bool {
    let Some(view) = sync.deps().groups.get(group) else { return false };
    view.group.may_read(node) && own_name::is_offered(sync, &view, node).await
}
