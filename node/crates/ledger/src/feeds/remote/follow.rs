//! Groups that this node follows.

use horahora_protocol::{
    Cid, Codec, NodeId,
    follow_link::FollowLink,
    group::{Genesis, GroupId},
    limits,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, CHANGES, ENTRIES, FEEDS, FOLLOW_LINKS, GROUPS, GroupRow, OWN_FEEDS},
};
use horahora_system::{boxed, clock};

use crate::{apply::publications, counting, feeds::Feeds, group_measures, subscriptions};

/// Groups that this node is in or follows, except its own first one.
fn followed(feeds: &Feeds) -> Result<Vec<(GroupId, GroupRow)>, StoreError> {
    let rows = feeds.store.scan(&GROUPS, b"", None, usize::MAX)?;
    Ok(rows.into_iter().filter_map(|(key, row)| Some((Cid::from_bytes(&key).ok()?, row))).collect())
}

/// Follows a public group announced by `via`. Returns whether the group is new.
#[boxed]
pub async fn follow(feeds: &Feeds, genesis: &[u8], via: NodeId) -> Result<bool, StoreError> {
    let _one = feeds.accepting.lock().await;
    let id = Cid::of(Codec::DagCbor, genesis);
    let full = followed(feeds)?.len() >= limits::GROUPS - 1;
    if full || feeds.groups.get(&id).is_some() {
        return Ok(false);
    }
    let Ok(read) = Genesis::decode(genesis) else { return Ok(false) };
    if !read.public {
        return Ok(false);
    }
    let row = GroupRow {
        genesis: Block(genesis.to_vec()),
        name: read.name.clone(),
        founder: read.founder,
        since: clock::now(),
        via,
    };
    feeds.store.put(&GROUPS, &id.to_bytes(), &row)?;
    feeds.store.durable().await?;
    feeds.groups.add(genesis)?;
    tracing::info!(group = %id, name = row.name, "now following a group");
    feeds.moved.send_replace(());
    Ok(true)
}

/// Follows the group of a link. Returns false if this node has too many groups.
///
/// A group that this node has for another reason stays as it is.
#[boxed]
pub async fn follow_link(feeds: &Feeds, link: &FollowLink) -> Result<bool, StoreError> {
    let group = link.group();
    let key = group.to_bytes();
    let is_linked = feeds.store.get(&FOLLOW_LINKS, &key)?.is_some();
    if !is_linked && feeds.groups.get(&group).is_some() {
        return Ok(true);
    }
    // The link is stored first, because it keeps the members of the group from being trusted.
    feeds.store.put(&FOLLOW_LINKS, &key, &link.to_string())?;
    follow(feeds, link.genesis(), link.founder()).await?;
    let is_followed = feeds.groups.get(&group).is_some();
    if !is_followed {
        feeds.store.remove(&FOLLOW_LINKS, &key)?;
    }
    feeds.store.durable().await?;
    Ok(is_followed)
}

/// The links through which this node follows groups.
pub fn followed_links(feeds: &Feeds) -> Result<Vec<FollowLink>, StoreError> {
    let rows = feeds.store.scan(&FOLLOW_LINKS, b"", None, usize::MAX)?;
    Ok(rows.into_iter().filter_map(|(_, code)| code.parse().ok()).collect())
}

/// Stops following the groups founded by a node, and removes their data except for videos stored here. Groups that
/// this node is in, volunteers for or follows through a link are kept.
#[boxed]
pub async fn unfollow(feeds: &Feeds, founder: &NodeId) -> Result<(), StoreError> {
    for (group, _) in followed(feeds)?.into_iter().filter(|(_, row)| row.founder == *founder) {
        let is_linked = feeds.store.get(&FOLLOW_LINKS, &group.to_bytes())?.is_some();
        let has_offer = feeds.catalogue.volunteering.get(&group).is_some();
        if !is_linked && !has_offer && feeds.groups.role(&group).is_none() {
            drop_group(feeds, &group).await?;
        }
    }
    Ok(())
}

/// Removes a group and its data, except for videos stored here.
#[boxed]
pub async fn drop_group(feeds: &Feeds, group: &GroupId) -> Result<(), StoreError> {
    let _one = feeds.accepting.lock().await;
    let mut batch = Batch::default();
    let prefix = group.to_bytes();
    batch.remove(&GROUPS, &prefix);
    batch.remove(&FOLLOW_LINKS, &prefix);
    batch.remove(&OWN_FEEDS, &prefix);
    for (key, _) in feeds.store.scan(&FEEDS, &prefix, None, usize::MAX)? {
        batch.remove(&FEEDS, &key);
    }
    for (key, _) in feeds.store.scan(&CHANGES, &prefix, None, usize::MAX)? {
        batch.remove(&CHANGES, &key);
    }
    for (key, _) in feeds.store.scan(&ENTRIES, &prefix, None, usize::MAX)? {
        batch.remove(&ENTRIES, &key);
    }
    for forget in [counting::forget, group_measures::forget, publications::forget, subscriptions::forget] {
        forget(&feeds.store, group, &mut batch)?;
    }
    feeds.store.write(batch)?;
    feeds.own.lock().await.remove(group);
    feeds.groups.remove(group);
    feeds.catalogue.forget(group)?;
    feeds.catalogue.budgets.set(group, None)?;
    feeds.store.durable().await?;
    feeds.moved.send_replace(());
    Ok(())
}
