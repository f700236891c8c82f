//! Exchange of feed heads and presences between nodes.

use horahora_ledger::budgets::rough;
use horahora_ledger::departures;
use horahora_ledger::events::Event;
use horahora_ledger::feeds::{follow, membership};
use horahora_protocol::{
    Cid, Codec, NodeId, codec,
    feed::FeedId,
    group::{Genesis, GroupId},
    limits,
    message::{Ask, GroupHeads, Heads, Presence, Request, Response},
};
use horahora_system::clock;
use serde_bytes::ByteBuf;

use super::{
    FeedSync, KnownPresence, PRESENCES,
    holdings::{compare_holdings, has_holdings},
    own_name,
};
use crate::{Offence, introductions::relay_of, misbehaviour::of_message};

/// Maximum number of passes over a group's feeds. The entries of one member may admit the next one.
const ROUNDS: usize = 1_000;
/// Number of groups in a request, if a node knows more than fit into a message.
const MAX_REQUESTED_GROUPS: usize = limits::GROUPS - 1;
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
    let Some(ours) = heads_for(sync, &node, &[]).await else { return false };
    let groups = ours.groups.iter().map(|group| (genesis_id(group), digest(group))).collect();
    let ask = Ask { v: 2, presence: ours.presence, groups };
    match sync.ask(&node, Request::Heads(ask)).await {
        Some(Response::Heads(theirs)) => {
            pull_newer(sync, node, theirs).await;
            return true;
        }
        Some(Response::Refused(_)) | None => {}
        Some(_) => sync.deps().net.refuse(&node, Offence::Malformed).await,
    }
    false
}

/// Answers a comparison by another node. Starts one in return if the digests differ, or if the last one is not recent.
pub(super) async fn answer_heads(sync: &FeedSync, node: NodeId, theirs: Ask) -> Option<Heads> {
    if !check_presence(sync, &node, &theirs.presence).await {
        return None;
    }
    let requested: Vec<_> = theirs.groups.iter().map(|(id, _)| *id).collect();
    let mut ours = heads_for(sync, &node, &requested).await?;
    // If the other node knows too many groups for one message, it requests the others later.
    let has_all = requested.len() < MAX_REQUESTED_GROUPS;
    let mut differ = false;
    for group in &mut ours.groups {
        let id = genesis_id(group);
        let same = theirs.groups.iter().any(|(known, short)| *known == id && *short == digest(group));
        if same {
            group.feeds = None;
            group.forks = Vec::new();
        }
        differ |= !same && (has_all || requested.contains(&id));
    }
    differ |= theirs.groups.iter().any(|(id, _)| ours.groups.iter().all(|group| genesis_id(group) != *id));
    if differ {
        sync.ask_back(node, blake3::hash(&codec::encode(&theirs.groups)));
    } else if sync.asked().get(&node).is_none_or(|last| clock::now().ms_since(last.at) > limits::COMPARE_MS) {
        // Only answers contain the presences in groups.
        sync.note_asked(&node);
        sync.spawn(move |sync| async move { _ = compare_feeds(&sync, node).await });
    }
    Some(ours)
}

/// Heads that a node may read. If there are too many groups for one message, those in the request come first, and
/// the others take turns.
async fn heads_for(sync: &FeedSync, node: &NodeId, requested: &[GroupId]) -> Option<Heads> {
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
    let presence = own_presence(sync, deps.feeds.home());
    let mut groups = Vec::new();
    let turn = usize::from(u16::from_le_bytes(clock::random()));
    // An answer has room for one more group: the own one of the answering node.
    let max = if requested.is_empty() { MAX_REQUESTED_GROUPS } else { limits::GROUPS };
    let place = |(id, _): &(GroupId, GroupHeads)| (*id != deps.feeds.home(), !requested.contains(id));
    for (id, mut heads) in select_groups(known, place, turn, max) {
        heads.presences = presences_of(sync, &id);
        groups.push(heads);
    }
    Some(Heads { v: 2, presence: ByteBuf::from(presence), groups })
}

fn presences_of(sync: &FeedSync, group: &GroupId) -> Vec<ByteBuf> {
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
    own.into_iter().chain(others).take(limits::PRESENCES).map(ByteBuf::from).collect()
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
async fn pull_newer(sync: &FeedSync, node: NodeId, theirs: Heads) {
    if !check_presence(sync, &node, &theirs.presence).await {
        return;
    }
    let deps = sync.deps();
    let is_followed = deps.net.follows(&node);
    for heads in &theirs.groups {
        let ignored = Genesis::decode(&heads.genesis)
            .is_ok_and(|genesis| deps.net.book().get(&genesis.founder).is_some_and(|row| row.ignored));
        if is_followed
            && !ignored
            && let Err(error) = follow(&deps.feeds, &heads.genesis, node).await
        {
            tracing::error!("could not follow a group: {error}");
        }
        compare_group(sync, node, heads).await;
    }
    membership::introduce(&deps.feeds).await;
    if deps.catalogue.public_pause.is_on() || !deps.catalogue.restored_groups.is_empty() {
        confirm_restore(sync, &node, &theirs.groups).await;
    }
}

/// Stops waiting for a node after a restore, once this node has all of its own entries that the node has.
async fn confirm_restore(sync: &FeedSync, node: &NodeId, theirs: &[GroupHeads]) {
    let (deps, mut confirmed) = (sync.deps(), Vec::new());
    for heads in theirs {
        let group = genesis_id(heads);
        confirmed.extend(heads.feeds.is_none().then_some(group));
        for (writer, incarnation, head) in heads.feeds.as_deref().unwrap_or_default() {
            let feed = FeedId { group, node: *writer, incarnation: *incarnation };
            if *writer == deps.feeds.me() {
                if deps.feeds.wants(&feed, head.seq).await {
                    return;
                }
                confirmed.push(group);
            }
        }
    }
    let saved = deps.catalogue.public_pause.confirm(Some(node), &confirmed);
    if let Err(error) = saved.and(deps.catalogue.restored_groups.confirm(&confirmed)) {
        tracing::error!("could not save the progress of a restore: {error}");
    }
}

async fn compare_group(sync: &FeedSync, node: NodeId, theirs: &GroupHeads) {
    let deps = sync.deps();
    let group = genesis_id(theirs);
    if deps.groups.get(&group).is_none() {
        return;
    }
    for proof in &theirs.forks {
        sync.receive_fork(&group, proof).await;
    }
    let own = deps.feeds.own_head_in(&group).await;
    match &theirs.feeds {
        None => {
            vouched(sync, &group, None).await;
            if let Some(view) = deps.groups.get(&group).filter(|view| view.group.counts(&node))
                && let Err(error) = departures::close_open(&deps.feeds, &view).await
            {
                tracing::error!("could not publish where the feeds of a former member end: {error}");
            }
        }
        Some(feeds) => {
            for _ in 0..ROUNDS {
                let mut more = false;
                for (writer, incarnation, head) in feeds {
                    let feed = FeedId { group, node: *writer, incarnation: *incarnation };
                    if own.is_none_or(|(own, _)| own != feed) {
                        more |= sync.pull(node, feed, *head).await.is_more();
                    }
                }
                if !more {
                    break;
                }
            }
            for (writer, incarnation, head) in feeds {
                let feed = FeedId { group, node: *writer, incarnation: *incarnation };
                if own.is_some_and(|(own, _)| own == feed) {
                    vouched(sync, &group, Some(*head)).await;
                }
            }
        }
    }
    for block in &theirs.presences {
        note_presence(sync, &group, block, &node).await;
    }
}

async fn vouched(sync: &FeedSync, group: &GroupId, theirs: Option<horahora_protocol::feed::Head>) {
    if let Err(error) = sync.deps().feeds.vouched(group, theirs).await {
        tracing::error!("could not check the head of this node's own feed: {error}");
    }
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

/// Limits groups to the size of a message. If there are too many, returns `max` of them: first those with the lowest
/// `place`, then a changing selection of the others.
fn select_groups<T, K: Ord>(mut all: Vec<T>, place: impl Fn(&T) -> K, turn: usize, max: usize) -> Vec<T> {
    if all.len() > limits::GROUPS {
        let count = all.len();
        all.rotate_left(turn % count);
        all.sort_by_key(place);
        all.truncate(max);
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
    fn groups_take_turns_if_there_are_too_many() {
        let few: Vec<usize> = (0..limits::GROUPS).collect();
        assert_eq!(select_groups(few.clone(), |group| *group != 5, 9, MAX_REQUESTED_GROUPS), few);
        let mut announced = BTreeSet::new();
        for turn in 0..300 {
            let groups = select_groups((0..300).collect(), |group| *group != 5, turn, MAX_REQUESTED_GROUPS);
            assert_eq!((groups.len(), groups[0]), (MAX_REQUESTED_GROUPS, 5));
            announced.extend(groups);
        }
        assert_eq!(announced.len(), 300);
    }
}
