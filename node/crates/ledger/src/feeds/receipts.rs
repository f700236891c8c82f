//! The parts of this node's own feeds that each member has, from the heads that it lists. A restore gets them only from there.

use std::collections::BTreeMap;

use horahora_protocol::{
    NodeId,
    entry::kind_of,
    group::GroupId,
    heads::FeedHead,
    message::EntryBlocks,
    moderation::Ratings,
    request::{ListCount, ListPosition},
};
use horahora_storage::{
    db::{MAX_COUNTED_CHANGES, Store, StoreError, Table, if_readable},
    tables::{ENTRIES, copies_key, entry_key, entry_of, feed_key},
};

use crate::{catalogue::Catalogue, groups::View, stored_entries};

/// The number of the last entry in each incarnation, under [`PREFIX`]` ‖ group ‖ member`.
const RECEIPTS: Table<Vec<(u64, u64)>> = Table::named("meta");
const PREFIX: &[u8] = b"local/receipts/";
const PROFILE: &str = "profile";
/// The kinds of entries that a group's work writes again. A capture has its own safety state, which needs a member's copy.
const ROUTINE_KINDS: [&str; 12] = [
    PROFILE,
    "capture",
    "confirmation",
    "failure",
    "listing",
    "missing-parts",
    "origin",
    "rendition",
    "views",
    ListCount::KIND,
    ListPosition::KIND,
    Ratings::KIND,
];

/// Records the heads that a member has listed. A long list comes in parts, so the feeds that it lacks keep their numbers.
pub fn note(
    catalogue: &Catalogue,
    group: &GroupId,
    member: &NodeId,
    heads: &[FeedHead],
) -> Result<(), StoreError> {
    let known = received_by(&catalogue.store, group, member)?;
    let mut received = known.clone();
    let own = heads.iter().filter(|(writer, ..)| *writer == catalogue.me());
    received.extend(own.map(|(_, incarnation, head)| (*incarnation, head.seq)));
    if received == known {
        return Ok(());
    }
    catalogue.store.put(&RECEIPTS, &receipt_key(group, member), &Vec::from_iter(received))
}

/// Number of this node's decisions in a group that none of these members has. It is at least 1 if they lack more entries than
/// can be read quickly.
pub fn count_missing(catalogue: &Catalogue, view: &View, members: &[NodeId]) -> Result<usize, StoreError> {
    let store = &catalogue.store;
    let mut received = BTreeMap::<u64, u64>::new();
    for member in members {
        for (incarnation, seq) in received_by(store, &view.id, member)? {
            let last = received.entry(incarnation).or_default();
            *last = seq.max(*last);
        }
    }
    let own_feeds = copies_key(&view.id, &catalogue.me());
    let mut after = None::<Vec<u8>>;
    let (mut missing, mut decisions) = (0, 0);
    while let Some((feed, _)) =
        store.scan(&ENTRIES, &own_feeds, after.as_deref(), 1)?.first().and_then(|(key, _)| entry_of(key))
    {
        let last = received.get(&feed.incarnation).map(|seq| entry_key(&feed, *seq));
        let mut rows =
            store.scan(&ENTRIES, &feed_key(&feed), last.as_deref(), MAX_COUNTED_CHANGES - missing)?;
        // No member accepts the entries after a fork or a change of the role.
        let limit = view.group.limit(&feed);
        rows.retain(|(key, _)| entry_of(key).is_some_and(|(_, seq)| limit.allows(seq)));
        missing += rows.len();
        decisions += rows.iter().filter(|(_, blocks)| is_decision(blocks)).count();
        if missing == MAX_COUNTED_CHANGES {
            return Ok(decisions.max(1));
        }
        after = Some(entry_key(&feed, u64::MAX));
    }
    Ok(decisions)
}

/// Whether this node has written more in a group than the profile with which each feed begins.
pub fn has_written(catalogue: &Catalogue, group: &GroupId) -> Result<bool, StoreError> {
    let own_feeds = copies_key(group, &catalogue.me());
    let first =
        stored_entries::read(&catalogue.store, own_feeds, None, &|entry| entry.kind != PROFILE).next();
    Ok(first.transpose()?.is_some())
}

fn is_decision(blocks: &EntryBlocks) -> bool {
    kind_of(&blocks.entry).is_none_or(|kind| !ROUTINE_KINDS.contains(&kind.as_str()))
}

fn received_by(store: &Store, group: &GroupId, member: &NodeId) -> Result<BTreeMap<u64, u64>, StoreError> {
    let row = if_readable(store.get(&RECEIPTS, &receipt_key(group, member)))?;
    Ok(row.into_iter().flatten().collect())
}

fn receipt_key(group: &GroupId, member: &NodeId) -> Vec<u8> {
    [PREFIX, &copies_key(group, member)].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::feeds::{membership, remote::tests::feeds};

    #[tokio::test]
    async fn a_decision_is_missing_until_one_of_the_members_lists_its_feed() {
        let dir = tempfile::tempdir().unwrap();
        let node = feeds(dir.path()).await;
        let group = membership::create(&node, "Family", true, 0).await.unwrap();
        let [first, second] = [8, 9].map(|byte| NodeId::from_public_key([byte; 32]));
        let missing = |members: &[NodeId]| {
            count_missing(&node.catalogue, &node.groups.get(&group).unwrap(), members).unwrap()
        };
        let receive = async || {
            let (feed, head) = node.own_head_in(&group).await.unwrap();
            note(&node.catalogue, &group, &first, &[(feed.node, feed.incarnation, head)]).unwrap();
        };
        receive().await;
        node.publish(&[group], node.profile(), |_, _| ()).await.unwrap();
        assert_eq!(missing(&[first, second]), 0);
        assert!(missing(&[second]) > 0);

        membership::set_policy(&node, &group, false).await.unwrap();
        node.reincarnate(&group).await.unwrap();
        membership::set_policy(&node, &group, true).await.unwrap();
        assert_eq!(missing(&[first]), 2);
        receive().await;
        assert_eq!(missing(&[first]), 1, "the member lacks the end of the earlier feed");
    }

    #[tokio::test]
    async fn a_profile_alone_is_not_worth_a_place_in_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let node = feeds(dir.path()).await;
        let group = membership::create(&node, "Family", true, 0).await.unwrap();
        assert_eq!([node.home(), group].map(|id| has_written(&node.catalogue, &id).unwrap()), [false, true]);
    }
}
