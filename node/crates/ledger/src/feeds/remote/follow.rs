//! Groups that this node follows.

use horahora_protocol::{
    Cid, Codec, NodeId,
    follow_link::FollowLink,
    group::{Genesis, GroupId},
    limits,
};
use horahora_storage::{
    db::{Batch, Store, StoreError},
    tables::{Block, CHANGES, ENTRIES, FEEDS, FOLLOW_LINKS, GROUPS, GroupRow, OWN_FEEDS},
};
use horahora_system::{boxed, clock};
use serde::{Deserialize, Serialize};

use crate::{
    apply::publications,
    counting, curation,
    feeds::Feeds,
    group_measures,
    group_mirrors::{
        self,
        rows::{FOLLOWED, followed_key},
    },
    subscriptions,
};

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

/// A public group that this node follows without writing to it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FollowedGroup {
    row: GroupRow,
    link: Option<String>,
}

impl FollowedGroup {
    pub fn all(store: &Store) -> Result<Vec<Self>, StoreError> {
        let mut all = Vec::new();
        for (key, row) in store.readable(&GROUPS)? {
            if store.get(&OWN_FEEDS, &key)?.is_none() {
                all.push(Self { row, link: store.get(&FOLLOW_LINKS, &key)? });
            }
        }
        Ok(all)
    }

    /// Follows the group in a rebuilt database.
    #[boxed]
    pub async fn restore(&self, feeds: &Feeds) -> Result<(), StoreError> {
        match self.link.as_ref().map(|code| code.parse()) {
            Some(Ok(link)) => follow_link(feeds, &link).await.map(drop),
            // Without its link, the members of the group would be trusted.
            Some(Err(_)) => Ok(()),
            None => follow(feeds, &self.row.genesis.0, self.row.via).await.map(drop),
        }
    }
}

/// The links through which this node follows groups.
pub fn followed_links(feeds: &Feeds) -> Result<Vec<FollowLink>, StoreError> {
    let rows = feeds.store.scan(&FOLLOW_LINKS, b"", None, usize::MAX)?;
    Ok(rows.into_iter().filter_map(|(_, code)| code.parse().ok()).collect())
}

/// Stops following the groups founded by a node, and removes their data except for videos stored here. Groups that
/// this node is in, volunteers for, mirrors or follows through a link are kept.
#[boxed]
pub async fn unfollow(feeds: &Feeds, founder: &NodeId) -> Result<(), StoreError> {
    for (group, _) in followed(feeds)?.into_iter().filter(|(_, row)| row.founder == *founder) {
        let is_linked = feeds.store.get(&FOLLOW_LINKS, &group.to_bytes())?.is_some();
        let has_offer = feeds.catalogue.volunteering.get(&group).is_some();
        if is_linked || has_offer || feeds.groups.role(&group).is_some() {
            continue;
        }
        let Some(mirror) = group_mirrors::needing_entries(&feeds.catalogue, &group)? else {
            drop_group(feeds, &group).await?;
            continue;
        };
        // From now on the node follows the group like any other source: through its link, and until the mirror ends.
        let mut batch = Batch::default();
        mirror.start.link.iter().for_each(|link| batch.put(&FOLLOW_LINKS, &group.to_bytes(), link));
        batch.put(&FOLLOWED, &followed_key(&group), &group);
        feeds.store.write(batch)?;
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
    for forget in [
        counting::forget,
        curation::rows::forget,
        group_measures::forget,
        publications::forget,
        subscriptions::forget,
    ] {
        forget(&feeds.store, group, &mut batch)?;
    }
    feeds.store.write(batch)?;
    feeds.own.lock().await.remove(group);
    feeds.groups.remove(group);
    feeds.catalogue.forget(group).await?;
    feeds.catalogue.budgets.set(group, None)?;
    feeds.store.durable().await?;
    feeds.moved.send_replace(());
    Ok(())
}
