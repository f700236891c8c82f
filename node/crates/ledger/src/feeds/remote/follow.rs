//! Groups that this node follows.

use horahora_protocol::{
    Cid, Codec, NodeId,
    group::{Genesis, GroupId},
    limits,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, CHANGES, ENTRIES, FEEDS, GROUPS, GroupRow, OWN_FEEDS},
};
use horahora_system::clock;

use crate::feeds::Feeds;

/// Group that this node follows.
#[derive(Debug, Clone)]
pub struct Followed {
    /// Id of the group.
    pub id: GroupId,
    /// Stored data of the group.
    pub row: GroupRow,
}

impl Feeds {
    /// Groups that this node is in or follows, except its own first one.
    pub fn followed(&self) -> Result<Vec<Followed>, StoreError> {
        let rows = self.store.scan(&GROUPS, b"", None, usize::MAX)?;
        let read = |(key, row): (Vec<u8>, GroupRow)| Some(Followed { id: Cid::from_bytes(&key).ok()?, row });
        Ok(rows.into_iter().filter_map(read).collect())
    }

    /// Follows a public group announced by `via`. Returns whether the group is new.
    pub async fn follow(&self, genesis: &[u8], via: NodeId) -> Result<bool, StoreError> {
        let _one = self.accepting.lock().await;
        let id = Cid::of(Codec::DagCbor, genesis);
        let full = self.followed()?.len() >= limits::GROUPS - 1;
        if full || self.groups.get(&id).is_some() {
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
        let mut batch = Batch::default();
        batch.put(&GROUPS, &id.to_bytes(), &row);
        self.store.write(batch)?;
        self.store.durable().await?;
        self.groups.add(genesis)?;
        tracing::info!(group = %id, name = row.name, "now following a group");
        self.moved.send_replace(());
        Ok(true)
    }

    /// Stops following the groups founded by a node, and removes their data except for videos stored here. Groups that
    /// this node is in are kept.
    pub async fn unfollow(&self, founder: &NodeId) -> Result<(), StoreError> {
        for group in self.followed()?.into_iter().filter(|group| group.row.founder == *founder) {
            if self.groups.role(&group.id).is_none() {
                self.drop_group(&group.id).await?;
            }
        }
        Ok(())
    }

    /// Removes a group and its data, except for videos stored here.
    pub async fn drop_group(&self, group: &GroupId) -> Result<(), StoreError> {
        let _one = self.accepting.lock().await;
        let mut batch = Batch::default();
        let prefix = group.to_bytes();
        batch.remove(&GROUPS, &prefix);
        batch.remove(&OWN_FEEDS, &prefix);
        for (key, _) in self.store.scan(&FEEDS, &prefix, None, usize::MAX)? {
            batch.remove(&FEEDS, &key);
        }
        for (key, _) in self.store.scan(&CHANGES, &prefix, None, usize::MAX)? {
            batch.remove(&CHANGES, &key);
        }
        for (key, _) in self.store.scan(&ENTRIES, &prefix, None, usize::MAX)? {
            batch.remove(&ENTRIES, &key);
        }
        self.store.write(batch)?;
        self.own.lock().await.remove(group);
        self.groups.remove(group);
        self.catalogue.forget(group)?;
        self.store.durable().await?;
        self.moved.send_replace(());
        Ok(())
    }
}
