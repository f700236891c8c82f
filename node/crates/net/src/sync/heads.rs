//! Exchange of feed heads and presences between nodes.

use horahora_ledger::budgets::rough;
use horahora_ledger::departures;
use horahora_ledger::events::Event;
use horahora_ledger::feeds::{exchange, follow, membership};
use horahora_protocol::{
    Cid, Codec, NodeId,
    group::{Genesis, GroupId},
    heads::in_turns,
    limits,
    message::{Ask, GroupHeads, Heads, Presence, Request, Response},
    step_limit::StepLimit,
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{
    FeedSync, KnownPresence, PRESENCES,
    holdings::{compare_holdings, has_holdings},
    own_name, ranges, receipts,
};
use crate::{Offence, introductions::relay_of, misbehaviour::of_message};

/// Number of groups in one request. The response has room for one more: the own one of the answering node.
const REQUESTED_GROUPS: StepLimit = StepLimit::new("requested groups", limits::GROUPS - 1, 2..=4);
const SENT_PRESENCES: StepLimit = StepLimit::new("sent presences", limits::PRESENCES, 4..=8);
/// Time for which a node repeats the same presence.
const PRESENCE_MS: u64 = 10_000;

/// Compares everything with a node: feeds, claims and copies. Returns whether it answered.
pub(super) async fn compare_with(sync: &FeedSync, node: NodeId) -> bool {
    let has_answered = compare_feeds(sync, node).await;
    if has_answered {
        sync.compare_claims(node).await;
        compare_holdings(sync, node).await;
    }
    has_answered
}

/// Compares feeds with a node that has other entries. While a group is busy this happens all the time, so claims and
/// copies are only compared where that has not succeeded yet. Their changes are announced separately.
pub(super) async fn compare_changes(sync: &FeedSync, node: NodeId) {
    if compare_feeds(sync, node).await {
        if !sync.has_compared_claims(&node) {
            sync.compare_claims(node).await;
        }
        if !has_holdings(sync, &node) {
            compare_holdings(sync, node).await;
        }
    }
}

/// Sends digests of the known groups to a node, and fetches what it has in addition. Returns whether it answered.
async fn compare_feeds(sync: &FeedSync, node: NodeId) -> bool {
    sync.note_asked(&node);
    let Some(ours) = offered_heads(sync, &node).await else { return false };
    let digests: Vec<_> = ours.iter().map(|(id, heads)| (*id, digest(heads))).collect();
    let mut theirs: Vec<(GroupId, GroupHeads)> = Vec::new();
    for groups in full_parts(&digests, REQUESTED_GROUPS.get()) {
        let presence = ByteBuf::from(own_presence(sync, sync.deps().feeds.home()));
        let ask = Ask { v: 2, presence, groups: groups.to_vec() };
        let response = match sync.ask(&node, Request::Heads(ask)).await {
            Some(Response::Heads(response)) => response,
            Some(Response::Refused(_)) | None => return false,
            Some(_) => {
                sync.deps().net.refuse(&node, Offence::Malformed).await;
                return false;
            }
        };
        if !check_presence(sync, &node, &response.presence).await {
            return true;
        }
        for heads in response.groups {
            let id = genesis_id(&heads);
            match theirs.iter().position(|(known, _)| *known == id) {
                None => theirs.push((id, heads)),
                // Only the response to a group's digest shows whether it is the same.
                Some(index) if groups.iter().any(|(requested, _)| *requested == id) => {
                    theirs[index].1 = heads
                }
                Some(_) => {}
            }
        }
    }
    pull_newer(sync, node, &theirs).await;
    // A restored node has only now learnt that the other one is a member.
    receipts::note(sync, &node, &ours, &theirs);
    true
}

/// Whether a node has this node's latest entry in a group, or `None` if it does not answer. The request makes it fetch what it lacks.
pub(super) async fn has_own_entries(sync: &FeedSync, node: NodeId, group: GroupId) -> Option<bool> {
    let feeds = &sync.deps().feeds;
    let (own, head) = feeds.own_head_in(&group).await?;
    let (_, ours) = feeds.heads(&node).await.ok()?.into_iter().find(|(id, _)| *id == group)?;
    let presence = ByteBuf::from(own_presence(sync, feeds.home()));
    let ask = Ask { v: 2, presence, groups: vec![(group, digest(&ours))] };
    let Response::Heads(response) = sync.ask(&node, Request::Heads(ask)).await? else { return None };
    // A private group is missing once the node knows that this one has left.
    let theirs = response.groups.into_iter().find(|heads| genesis_id(heads) == group);
    Some(
        theirs
            .and_then(|heads| heads.feeds)
            .is_none_or(|all| all.contains(&(own.node, own.incarnation, head))),
    )
}

/// Answers a comparison by another node. Starts one in return if the digests differ, or if the last one is not recent.
pub(super) async fn answer_heads(sync: &FeedSync, node: NodeId, theirs: Ask) -> Option<Heads> {
    if !check_presence(sync, &node, &theirs.presence).await {
        return None;
    }
    let (feeds, turn) = (&sync.deps().feeds, next_turn(sync, node));
    let is_requested = |id: &GroupId| theirs.groups.iter().any(|(requested, _)| requested == id);
    let place = |(id, _): &(GroupId, GroupHeads)| (*id != feeds.home(), !is_requested(id));
    let ours = select_groups(offered_heads(sync, &node).await?, place, turn);
    // After a full request, the other node may request further groups.
    let has_all = theirs.groups.len() < REQUESTED_GROUPS.get();
    let mut differ = theirs.groups.iter().any(|(id, _)| ours.iter().all(|(known, _)| known != id));
    let (count, mut groups) = (ours.len(), Vec::new());
    for (id, mut heads) in ours {
        if theirs.groups.contains(&(id, digest(&heads))) {
            (heads.feeds, heads.forks) = (None, Vec::new());
        } else {
            exchange::shorten(feeds, &id, &mut heads, count, turn);
            differ |= has_all || is_requested(&id);
        }
        heads.presences = presences_of(sync, &id, turn);
        groups.push(heads);
    }
    if differ {
        sync.ask_back(node, &theirs.groups);
    } else if sync.asked().get(&node).is_none_or(|last| clock::now().ms_since(last.at) > limits::COMPARE_MS) {
        // Only answers contain the presences in groups.
        sync.note_asked(&node);
        sync.spawn(move |sync| async move { _ = compare_feeds(&sync, node).await });
    }
    Some(Heads { v: 2, presence: ByteBuf::from(own_presence(sync, feeds.home())), groups })
}

fn next_turn(sync: &FeedSync, node: NodeId) -> usize {
    let mut asked = sync.asked();
    let turn = asked.entry(node).or_default().turn.get_or_insert(u16::from_le_bytes(clock::random()).into());
    *turn += 1;
    *turn
}

/// The complete heads of the groups that a node may read and learn of.
async fn offered_heads(sync: &FeedSync, node: &NodeId) -> Option<Vec<(GroupId, GroupHeads)>> {
    let deps = sync.deps();
    let readable = deps.feeds.heads(node).await;
    let mut known = Vec::new();
    for (id, heads) in
        readable.inspect_err(|error| tracing::error!("could not read the feeds: {error}")).ok()?
    {
        if let Some(view) = deps.groups.get(&id)
            && own_name::is_offered(sync, &view, node).await
        {
            known.push((id, heads));
        }
    }
    Some(known)
}

fn presences_of(sync: &FeedSync, group: &GroupId, turn: usize) -> Vec<ByteBuf> {
    let mut known: Vec<_> = {
        let presences = sync.0.presences.lock();
        let first = (*group, NodeId::from_public_key([0; 32]));
        let last = (*group, NodeId::from_public_key([255; 32]));
        presences.range(first..=last).map(|(_, known)| known.clone()).collect()
    };
    known.sort_by_key(|known| std::cmp::Reverse(known.presence.at));
    let me = sync.deps().key.node_id();
    let own = sync.deps().groups.role(group).map(|_| own_presence(sync, *group));
    let others = known.into_iter().filter(|known| known.presence.node != me).map(|known| known.block);
    in_turns(own.into_iter().chain(others).map(ByteBuf::from).collect(), SENT_PRESENCES.get(), turn)
}

/// Signed presence of this node in a group. It is reused for a while, so that others need not verify it again.
fn own_presence(sync: &FeedSync, group: GroupId) -> Vec<u8> {
    let deps = sync.deps();
    let (now, me) = (clock::now(), deps.key.node_id());
    if let Some(known) = sync.0.presences.lock().get(&(group, me))
        && now.0.abs_diff(known.presence.at.0) < PRESENCE_MS
    {
        return known.block.clone();
    }
    let totals = deps.catalogue.holdings.totals_in(&group);
    let mut addresses = deps.net.addresses();
    let may_relay = |relay: NodeId| !deps.groups.is_public(&group) && deps.groups.may_read(&group, &relay);
    addresses.retain(|address| {
        !deps.net.introductions().has_private_relay(address)
            || address.parse().ok().and_then(|address| relay_of(&address)).is_some_and(may_relay)
    });
    let presence = deps.key.sign(Presence {
        v: 2,
        node: me,
        group,
        at: now,
        name: if sync.gives_name_in(&group) { deps.name.clone() } else { String::new() },
        software: concat!("horahora/", env!("CARGO_PKG_VERSION")).to_owned(),
        videos: totals.whole,
        parts: totals.part,
        bytes: totals.bytes,
        free: rough(sync.free()),
        addresses: crate::for_ticket(&addresses),
    });
    let block = presence.block().1;
    deps.feeds.key_use().record_own(now);
    sync.0
        .presences
        .lock()
        .insert((group, me), KnownPresence { presence: (*presence).clone(), block: block.clone() });
    block
}

/// Fetches the entries that this node lacks, and follows the node's groups if the node should be followed.
async fn pull_newer(sync: &FeedSync, node: NodeId, theirs: &[(GroupId, GroupHeads)]) {
    let deps = sync.deps();
    let is_followed = deps.net.follows(&node);
    for (group, heads) in theirs {
        let ignored = Genesis::decode(&heads.genesis)
            .is_ok_and(|genesis| deps.net.book().get(&genesis.founder).is_some_and(|row| row.ignored));
        if is_followed
            && !ignored
            && let Err(error) = follow(&deps.feeds, &heads.genesis, node).await
        {
            tracing::error!("could not follow a group: {error}");
        }
        for proof in &heads.forks {
            sync.receive_fork(group, proof).await;
        }
        if let Err(error) = exchange::check_own_feed(&deps.feeds, group, node, heads.feeds.as_deref()).await {
            tracing::error!("could not check the head of this node's own feed: {error}");
        }
    }
    let mut has_own_entries = true;
    for (group, heads) in theirs {
        has_own_entries &= compare_group(sync, node, group, heads).await;
    }
    membership::introduce(&deps.feeds).await;
    if has_own_entries {
        confirm_entries(sync, &node, theirs);
    }
}

/// Stops waiting for a node after a start or a restore. Call it once this node has all of its own entries that the node has.
fn confirm_entries(sync: &FeedSync, node: &NodeId, theirs: &[(GroupId, GroupHeads)]) {
    let deps = sync.deps();
    let has_own_feed = |heads: &GroupHeads| {
        heads.feeds.as_ref().is_none_or(|feeds| feeds.iter().any(|(writer, ..)| *writer == deps.feeds.me()))
    };
    let confirmed: Vec<_> =
        theirs.iter().filter(|(_, heads)| has_own_feed(heads)).map(|(id, _)| *id).collect();
    if let Err(error) = deps.catalogue.out_of_date.confirm(node, &confirmed) {
        tracing::error!("could not save the progress of a restore: {error}");
    }
}

/// Returns whether this node has all of its own entries in the group that the other node has.
async fn compare_group(sync: &FeedSync, node: NodeId, group: &GroupId, theirs: &GroupHeads) -> bool {
    let deps = sync.deps();
    let Some(view) = deps.groups.get(group) else { return true };
    let has_own_entries = match &theirs.feeds {
        Some(listed) => ranges::catch_up(sync, node, group, listed).await,
        None => {
            if view.group.counts(&node)
                && let Err(error) = departures::close_open(&deps.feeds, &view).await
            {
                tracing::error!("could not publish where the feeds of a former member end: {error}");
            }
            true
        }
    };
    for block in &theirs.presences {
        note_presence(sync, group, block, &node).await;
    }
    has_own_entries
}

/// Checks that a presence was signed by the node that sent it.
async fn check_presence(sync: &FeedSync, node: &NodeId, block: &[u8]) -> bool {
    let note_clock = |sent| sync.asked().entry(*node).or_default().clock = Some((sent, clock::steady()));
    let is_same = |known: &&KnownPresence| known.presence.node == *node && known.block == block;
    let known = sync.0.presences.lock().values().find(is_same).map(|known| known.presence.at);
    if let Some(sent) = known {
        note_clock(sent);
        return true;
    }
    let reason = match Presence::decode(block) {
        Ok(presence) if presence.node == *node => {
            note_clock(presence.at);
            keep_presence(sync, &presence, block);
            let net = &sync.deps().net;
            if net.follows(node) && !net.book().get(node).is_some_and(|row| row.followed) {
                net.book().follow(node, &[]);
                net.book().durable().await;
            }
            return true;
        }
        Ok(_) => Offence::Forged,
        Err(error) => of_message(&error),
    };
    sync.deps().net.refuse(node, reason).await;
    false
}

async fn note_presence(sync: &FeedSync, group: &GroupId, block: &[u8], from: &NodeId) {
    let known = sync.0.presences.lock().iter().any(|((of, _), said)| of == group && said.block == block);
    if known {
        return;
    }
    match Presence::decode(block) {
        Ok(presence) if presence.node == sync.deps().key.node_id() => {
            sync.deps().feeds.key_use().check_presence_time(presence.at);
        }
        Ok(presence) if presence.group == *group => {
            let view = sync.deps().groups.get(group);
            let member = view.is_some_and(|view| view.group.members.contains_key(&presence.node));
            if member {
                keep_presence(sync, &presence, block);
            }
        }
        Ok(_) => sync.deps().net.refuse(from, Offence::Forged).await,
        Err(error) => sync.deps().net.refuse(from, of_message(&error)).await,
    }
}

fn keep_presence(sync: &FeedSync, presence: &Presence, block: &[u8]) {
    let mut presences = sync.0.presences.lock();
    if presences.len() >= PRESENCES {
        presences.clear();
    }
    let key = (presence.group, presence.node);
    let old = presences.get(&key).map(|known| known.presence.clone());
    if old.as_ref().is_some_and(|old| old.at >= presence.at) {
        return;
    }
    presences.insert(key, KnownPresence { presence: presence.clone(), block: block.to_vec() });
    drop(presences);
    let deps = sync.deps();
    let usable = deps.net.usable(&presence.addresses);
    deps.net.book().at(&presence.node, &usable);
    let same = old.is_some_and(|old| {
        (old.videos, old.parts, old.bytes, &old.name)
            == (presence.videos, presence.parts, presence.bytes, &presence.name)
    });
    // A connection since then has told the version.
    let is_latest = deps
        .net
        .book()
        .get(&presence.node)
        .is_some_and(|row| row.seen < presence.at || row.software.is_empty());
    if is_latest && !presence.software.is_empty() {
        deps.net.book().set_software(&presence.node, &presence.software);
    }
    if !same {
        if !presence.name.is_empty() {
            deps.net.book().name(&presence.node, &presence.name);
            deps.groups.name_own_group(&presence.node, &presence.name);
        }
        deps.events.emit(Event::Node(presence.node));
    }
}

/// Splits a list into parts of `size`. The last one overlaps, because a shorter request stands for all groups of its sender.
fn full_parts<T>(all: &[T], size: usize) -> Vec<&[T]> {
    let ends = (0..all.len().max(1)).step_by(size).map(|start| all.len().min(start + size));
    ends.map(|end| &all[end.saturating_sub(size)..end]).collect()
}

/// Limits groups to the size of a message: first those with the lowest `place`, then a changing selection of the others.
fn select_groups<T, K: Ord>(mut all: Vec<T>, place: impl Fn(&T) -> K, turn: usize) -> Vec<T> {
    if all.len() > limits::GROUPS {
        let count = all.len();
        all.rotate_left(turn % count);
        all.sort_by_key(place);
        all.truncate(limits::GROUPS);
    }
    all
}

fn genesis_id(heads: &GroupHeads) -> GroupId {
    Cid::of(Codec::DagCbor, &heads.genesis)
}

fn digest(heads: &GroupHeads) -> Cid {
    GroupHeads::digest(heads.feeds.as_deref().unwrap_or_default(), heads.forks.len())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn full_requests_name_every_group() {
        assert_eq!(full_parts(&[1, 2, 3, 4, 5], 2), [[1, 2], [3, 4], [4, 5]]);
        assert_eq!(full_parts(&[1, 2], 3), [[1, 2]]);
        assert_eq!(full_parts::<u8>(&[], 3).len(), 1);
    }

    #[test]
    fn groups_take_turns_if_there_are_too_many() {
        let few: Vec<usize> = (0..limits::GROUPS).collect();
        assert_eq!(select_groups(few.clone(), |group| *group != 5, 9), few);
        let mut announced = BTreeSet::new();
        for turn in 0..300 {
            let groups = select_groups((0..300).collect(), |group| *group != 5, turn);
            assert_eq!((groups.len(), groups[0]), (limits::GROUPS, 5));
            announced.extend(groups);
        }
        assert_eq!(announced.len(), 300);
    }
}
