//! The exchange of heads for one group: what this node lists, and how it fetches every feed that another node has.

use std::collections::BTreeSet;

use horahora_protocol::{
    NodeId,
    feed::{FeedId, Head},
    group::GroupId,
    heads::{self, FeedHead, RangesRequest, RangesResponse},
    limits,
    message::GroupHeads,
    step_limit::StepLimit,
};
use horahora_storage::db::StoreError;
use horahora_system::boxed;

use super::{Feeds, FeedsError, confirmation};

const LISTED_FEEDS: StepLimit = StepLimit::new("listed feeds", limits::FEEDS, 2..=6);
const LISTED_FORKS: StepLimit = StepLimit::new("listed forks", limits::FORKS, 1..=2);
/// Heads of all groups in one response, a third of its size limit.
const RESPONSE_FEEDS: usize = 16_000;
/// Maximum number of passes in one comparison, after which the next comparison continues. The entries of one member may admit the
/// next one.
const PASSES: usize = 1_000;
/// Number of its latest feeds that a node is asked for if it cannot list them. Gossip has announced the earlier ones.
const UNLISTED_FEEDS: usize = 8;

/// The node whose feeds are fetched.
pub trait Peer: Sync {
    fn id(&self) -> NodeId;

    /// Sends a request for ranges of feeds.
    fn ranges(&self, request: RangesRequest)
    -> impl Future<Output = Result<RangesResponse, NoRanges>> + Send;

    /// Fetches the wanted entries of a feed up to `head`. Returns whether any arrived.
    fn pull(&self, feed: FeedId, head: Head) -> impl Future<Output = bool> + Send;
}

/// The reason why a request for ranges got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoRanges {
    /// The list of heads is all that this node gets.
    Refused,
    /// A later comparison may get one.
    Failed,
}

/// Shortens the complete heads of a group for a message with the heads of `groups` groups. Each turn has other ones.
pub fn shorten(feeds: &Feeds, group: &GroupId, all: &mut GroupHeads, groups: usize, turn: usize) {
    let view = feeds.groups.get(group);
    let places = view.iter().flat_map(|view| view.facts().keys());
    let with_facts: BTreeSet<_> = places.map(|place| (place.node, place.incarnation)).collect();
    let max = LISTED_FEEDS.get().min(RESPONSE_FEEDS / groups.max(1));
    all.feeds = all.feeds.take().map(|all| heads::select(all, |feed| with_facts.contains(feed), max, turn));
    all.forks = heads::in_turns(std::mem::take(&mut all.forks), LISTED_FORKS.get(), turn);
}

/// Responds to a request for ranges, if `reader` may read the group.
#[boxed]
pub async fn respond(
    feeds: &Feeds,
    reader: &NodeId,
    request: &RangesRequest,
) -> Result<Option<RangesResponse>, StoreError> {
    if !feeds.groups.may_read(&request.group, reader) {
        return Ok(None);
    }
    Ok(Some(request.respond(&feeds.heads_in(&request.group).await?)))
}

/// Checks the own feed as soon as another node has listed its heads, or `None` for the same digest. Fetching a night's
/// entries first would take longer than writes wait, and each start would begin a feed.
#[boxed]
pub async fn check_own_feed(
    feeds: &Feeds,
    group: &GroupId,
    peer: NodeId,
    listed: Option<&[FeedHead]>,
) -> Result<(), FeedsError> {
    let Some(listed) = listed else {
        confirmation::confirm(feeds, group, peer);
        return Ok(());
    };
    // A restored node first needs its later incarnations, so that its next entries can follow them.
    let current = feeds.own.lock().await.get(group).map(|own| own.incarnation);
    if listed.iter().any(|(writer, incarnation, _)| *writer == feeds.me() && Some(*incarnation) > current) {
        return Ok(());
    }
    confirmation::compare(feeds, group, peer, listed).await
}

/// Fetches the listed feeds of a node, and then all others in which it has further entries. Returns whether this node now has all
/// of its own entries that the other one has.
pub async fn catch_up(
    feeds: &Feeds,
    group: &GroupId,
    listed: &[FeedHead],
    peer: &impl Peer,
) -> Result<bool, FeedsError> {
    for _ in 0..PASSES {
        let mut has_own = pull_all(feeds, group, listed, peer).await?;
        let before = feeds.groups.get(group);
        let mut from = None;
        loop {
            let ours = feeds.heads_in(group).await?;
            let response = match peer.ranges(RangesRequest::new(*group, &ours, from)).await {
                Ok(response) => response,
                Err(NoRanges::Failed) => return Ok(false),
                Err(NoRanges::Refused) => {
                    pull_unlisted(group, &ours, listed, peer).await;
                    return Ok(has_own);
                }
            };
            has_own &= pull_all(feeds, group, &response.feeds, peer).await?;
            match response.next {
                None => break,
                next if next > from => from = next,
                Some(_) => return Ok(false),
            }
        }
        // A feed that was passed over may count now.
        if feeds.groups.get(group).zip(before).is_none_or(|(now, before)| now.group == before.group) {
            return Ok(has_own);
        }
    }
    Ok(false)
}

/// Returns whether this node has all of its own entries in these feeds afterwards.
async fn pull_all(
    feeds: &Feeds,
    group: &GroupId,
    listed: &[FeedHead],
    peer: &impl Peer,
) -> Result<bool, FeedsError> {
    let own = feeds.own_head_in(group).await.map(|(feed, _)| feed);
    for _ in 0..PASSES {
        let mut has_new = false;
        for listed in listed {
            let feed = feed_id(group, listed);
            has_new |= own != Some(feed) && peer.pull(feed, listed.2).await;
        }
        if !has_new {
            break;
        }
    }
    confirmation::compare(feeds, group, peer.id(), listed).await?;
    for listed in listed {
        if listed.0 == feeds.me() && feeds.wants(&feed_id(group, listed), listed.2.seq).await {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Release 0.4.0 lists only its first feeds, which may lack its own. It still sends their entries.
async fn pull_unlisted(group: &GroupId, ours: &[FeedHead], listed: &[FeedHead], peer: &impl Peer) {
    let Some(last) = listed.get(limits::FEEDS - 1).map(heads::key) else { return };
    let writer = peer.id();
    let unlisted: Vec<_> = ours.iter().filter(|feed| feed.0 == writer && heads::key(feed) > last).collect();
    for known in &unlisted[unlisted.len().saturating_sub(UNLISTED_FEEDS)..] {
        peer.pull(feed_id(group, known), Head { seq: u64::MAX, ..known.2 }).await;
    }
}

fn feed_id(group: &GroupId, (node, incarnation, _): &FeedHead) -> FeedId {
    FeedId { group: *group, node: *node, incarnation: *incarnation }
}
