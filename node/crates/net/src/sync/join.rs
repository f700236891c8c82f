//! Redeems tickets, and finds the nodes that have a video.

use std::{collections::BTreeMap, time::Duration};

use horahora_ledger::{
    events::Event,
    feeds::{MembershipError, membership},
};
use horahora_protocol::{
    Cid, NodeId, VideoId,
    group::{GroupId, Ticket},
    message::{Copies, Names, Refusal, Request, Response},
    preview::{GroupPreview, PreviewRequest},
};
use horahora_system::{
    boxed,
    clock::{self, DAY_MS},
};
use tokio::{
    sync::oneshot,
    time::{MissedTickBehavior, interval, timeout},
};

use super::{FeedSync, NoPreview, answer::copies, heads::compare_with};
use crate::{REQUEST_LIMIT, preview::NoResponse, swarm::Command};

/// Interval between attempts to redeem a ticket.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// After this time, an attempt is made only once in `LATE_TICKS` intervals, or when a node connects. A reply code may take
/// days to arrive. Meanwhile the swarm dials about twice a minute.
const EAGER_MS: u64 = 5 * 60_000;
const LATE_TICKS: u64 = 60;
/// Time limit for connecting to the nodes of a ticket.
const REACH: Duration = Duration::from_secs(12);
/// Number and duration of the waits for the entry that admits this node.
const ROUNDS: u32 = 20;
const ROUND: Duration = Duration::from_millis(500);
/// Time after which a comparison continues in the background. Thousands of feeds take minutes.
const FIRST_COMPARISON: Duration = Duration::from_secs(60);
/// Time limit for a DHT query.
const LOOK_UP: Duration = Duration::from_secs(3);

const EXPIRED: &str = "The ticket has expired; ask for a new one.";
const REVOKED: &str = "The ticket was revoked, or the node that created it is no longer in the group. Ask an admin for a new one.";

/// Result of an attempt to redeem a ticket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Joining {
    /// This node is a member of the group.
    Joined(GroupId),
    /// No node could admit this one yet. The attempt is repeated automatically.
    Waiting(String),
    /// The ticket cannot be used.
    Refused(String),
}

/// Redeems a ticket. If no node is reachable, the attempt is repeated automatically, even after a restart.
///
/// # Errors
/// When the text is not a valid ticket, the ticket has expired, or the disk fails.
#[boxed]
pub async fn join_group(sync: &FeedSync, text: &str) -> Result<Joining, MembershipError> {
    let (id, ticket) = membership::redeem(&sync.deps().feeds, text).await?;
    try_join(sync, &id, &ticket).await
}

/// Asks the nodes in a ticket for the figures of its group, without joining.
///
/// # Errors
/// When the text is not a valid ticket, or the ticket has expired.
#[boxed]
pub async fn preview_group(
    sync: &FeedSync,
    text: &str,
) -> Result<(Ticket, Result<GroupPreview, NoPreview>), MembershipError> {
    let (_, ticket) = membership::read_ticket(text)?;
    let request = PreviewRequest { invite: ticket.invite.clone() };
    let mut cause = NoPreview::Offline;
    for node in reach(sync, &ticket).await? {
        match sync.deps().net.previews().ask(&node, &request).await {
            Ok(preview) => return Ok((ticket, Ok(preview))),
            Err(NoResponse::Refused) => cause = NoPreview::Unsupported,
            Err(NoResponse::Unreachable) => {}
        }
    }
    Ok((ticket, Err(cause)))
}

pub(super) async fn keep_joining(sync: &FeedSync) {
    let mut again = interval(RETRY_INTERVAL);
    again.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut peers = sync.deps().net.peers_changed();
    let mut ticks = 0_u64;
    loop {
        let is_tick = tokio::select! {
            _ = again.tick() => true,
            Ok(()) = peers.changed() => false,
        };
        let is_late_tick = is_tick && ticks.is_multiple_of(LATE_TICKS);
        ticks += u64::from(is_tick);
        if let Err(error) = membership::retry_void_admissions(&sync.deps().feeds) {
            tracing::error!("could not check the admissions of this node: {error}");
        }
        let joins = membership::joins(&sync.deps().feeds).unwrap_or_default();
        for (id, row) in joins.into_iter().filter(|(_, row)| !row.ended) {
            let is_connected = |ticket: Ticket| {
                ticket.invite().is_ok_and(|invite| sync.deps().net.peers().contains_key(&invite.issuer))
            };
            if is_late_tick {
                // The reply code must have the current public address.
                sync.deps().net.reach_out().await;
            } else if is_tick
                && clock::now().ms_since(row.since) > EAGER_MS
                && !row.ticket.parse::<Ticket>().is_ok_and(is_connected)
            {
                continue;
            }
            if let Ok(ticket) = row.ticket.parse::<Ticket>()
                && let Err(error) = try_join(sync, &id, &ticket).await
            {
                tracing::error!("could not redeem a ticket: {error}");
            }
        }
    }
}

async fn try_join(sync: &FeedSync, id: &Cid, ticket: &Ticket) -> Result<Joining, MembershipError> {
    // Connecting comes before the lock, so that a user does not also wait for an automatic attempt.
    let reached = reach(sync, ticket).await?;
    let _one = sync.0.joining.lock().await;
    let deps = sync.deps();
    let (group, issuer) = ticket.invite().map(|invite| (invite.group, invite.issuer))?;
    let joins = membership::joins(&deps.feeds)?;
    let Some((_, row)) = joins.into_iter().find(|(known, _)| known == id) else {
        return Ok(Joining::Joined(group));
    };
    // Another attempt was refused meanwhile. Each repetition would count towards a block of this node.
    if row.ended {
        return Ok(Joining::Refused(row.reason.unwrap_or_default()));
    }
    let redemption = ticket.redeem(&deps.key, row.incarnation)?.block().1;
    let mut last = None;
    for node in reached {
        let request = Request::Join {
            invite: ticket.invite.clone(),
            redemption: serde_bytes::ByteBuf::from(redemption.clone()),
        };
        match sync.ask(&node, request).await {
            Some(Response::Joined { genesis }) => {
                let group = membership::joined(&deps.feeds, id, ticket, &genesis, node).await?;
                tracing::info!(%group, via = %node, "joined a group");
                pull_admission(sync, &node, &group).await;
                deps.events.emit(Event::Nodes);
                return Ok(Joining::Joined(group));
            }
            // A member that does not know the issuer or has old information about it cannot decide this.
            Some(Response::Refused(Refusal::NotAllowed)) if node != issuer => {}
            Some(Response::Refused(Refusal::Unknown | Refusal::Busy)) if last.is_some() => {}
            Some(Response::Refused(refusal)) => last = Some(refusal),
            _ => {}
        }
        // The other members may not know of the revocation yet.
        if node == issuer && last == Some(Refusal::Expired) && ticket.invite()?.expires > clock::now() {
            break;
        }
    }
    let expired = ticket.invite()?.expires.plus_ms(DAY_MS) < clock::now();
    let (ended, why) = match last {
        Some(Refusal::Expired) if ticket.invite()?.expires > clock::now() => (true, REVOKED),
        Some(Refusal::Expired) => (true, EXPIRED),
        // A member that had already admitted this node would confirm it again, but none did.
        Some(Refusal::Unknown | Refusal::Busy) | None if expired => (true, EXPIRED),
        Some(Refusal::UsedUp) => (true, "The ticket has already been used; ask for a new one."),
        Some(Refusal::NotAllowed) => (
            true,
            "The node that created the ticket may no longer invite, or this node was removed from the group. A former member needs a ticket for members. No ticket admits a removed node: an admin of the group must run `horahora group role NODE member` with its ID.",
        ),
        Some(Refusal::Unknown | Refusal::Busy) | None => (
            false,
            "None of the nodes named in the ticket could admit this node yet. The node retries automatically; \
             one of them must be running and reachable.",
        ),
    };
    membership::not_joined(&deps.feeds, id, why, ended)?;
    Ok(if ended { Joining::Refused(why.to_owned()) } else { Joining::Waiting(why.to_owned()) })
}

/// Fetches feeds until this node's admission has arrived. Only then may it write and invite.
async fn pull_admission(sync: &FeedSync, node: &NodeId, group: &GroupId) {
    let mut moved = sync.deps().feeds.moved();
    for _ in 0..ROUNDS {
        let (node, (done, ended)) = (*node, oneshot::channel());
        sync.spawn(move |sync| async move { _ = done.send(compare_with(&sync, node).await) });
        let _ = timeout(FIRST_COMPARISON, ended).await;
        if sync.deps().groups.role(group).is_some() {
            return;
        }
        // Another task may be fetching the same feed.
        let _ = timeout(ROUND, moved.changed()).await;
    }
}

/// Connects to the nodes named in a ticket. Returns the reachable ones, the issuer first.
async fn reach(sync: &FeedSync, ticket: &Ticket) -> Result<Vec<NodeId>, MembershipError> {
    let net = &sync.deps().net;
    let issuer = ticket.invite()?.issuer;
    let mut named: BTreeMap<NodeId, Vec<String>> = BTreeMap::from([(issuer, Vec::new())]);
    for address in &ticket.addresses {
        if let Some(node) = crate::node_of(address).filter(|node| *node != net.me()) {
            named.entry(node).or_default().push(address.clone());
        }
    }
    net.introductions().add_ticket_nodes(named.keys().copied());
    let mut reached = connect(sync, &named).await;
    reached.sort_by_key(|node| *node != issuer);
    Ok(reached)
}

/// Connects to nodes at these addresses, and waits for the first one. Returns the reachable ones.
pub(super) async fn connect(sync: &FeedSync, named: &BTreeMap<NodeId, Vec<String>>) -> Vec<NodeId> {
    let net = &sync.deps().net;
    for (node, addresses) in named {
        net.book().at(node, addresses);
        net.send(Command::Call(*node)).await;
    }
    let mut peers = net.peers_changed();
    let any = peers.wait_for(|peers| named.keys().any(|node| peers.contains_key(node)));
    let _ = timeout(REACH, any).await;
    let connected = net.peers();
    named.keys().copied().filter(|node| connected.contains_key(node)).collect()
}

/// Nodes that have a video, including this one. Asks connected nodes and those listed in the DHT, unless the video is private:
/// its ID would confirm a file that they know.
#[boxed]
pub async fn find_holders(sync: &FeedSync, video: &VideoId) -> Vec<(NodeId, Copies)> {
    let deps = sync.deps();
    let mut holders = vec![(deps.net.me(), copies(sync, None, video))];
    holders.retain(|(_, copies)| *copies != Copies::None);
    let Ok(row) = deps.catalogue.video(video) else { return holders };
    // A download that has no capture yet can still be looked for.
    if row.is_some_and(|row| row.groups == [deps.groups.local()] && row.manifest.is_some()) {
        return holders;
    }
    let mut keys = vec![Names::public().video(video), Names::public().shard(video)];
    for view in deps.groups.all().iter().filter(|view| !view.group.public) {
        if let Some(names) = view.names() {
            keys.extend([names.video(video), names.shard(video)]);
        }
    }
    deps.net.named(keys, LOOK_UP).await;
    let request = Request::Videos { videos: vec![video.clone()] };
    let nodes = crate::open_network::familiar_peers(&deps.net, &deps.groups);
    for (node, answer) in deps.net.ask_all(nodes, &request, REQUEST_LIMIT).await {
        if let Response::Videos(copies) = answer {
            holders.extend(copies.first().map(|copies| (node, *copies)));
        }
    }
    holders.retain(|(_, copies)| *copies != Copies::None);
    holders
}
