//! Stored data about this node as a whole and about its groups.

use std::{fs::File, path::Path};

use horahora_ledger::{
    catalogue::{Catalogue, Totals},
    feeds::Feeds,
    groups::View,
};
use horahora_protocol::{NodeId, Timestamp, VideoId, audit::Reputation, group::GroupId};
use horahora_replication::{
    backup,
    verify::{Report, verify},
};
use horahora_storage::{
    db::StoreError,
    tables::{BACKUP_AT, BACKUP_KEY, FEED_IDS, FEED_IDS_KEY, GROUPS, GroupRow, VIDEOS},
};
use horahora_system::{boxed, clock};

/// Reads, verifies and backs up the node's data.
#[derive(Debug, Clone)]
pub struct NodeRecords {
    catalogue: Catalogue,
    feeds: Feeds,
}

impl NodeRecords {
    pub fn new(catalogue: &Catalogue, feeds: &Feeds) -> Self {
        Self { catalogue: catalogue.clone(), feeds: feeds.clone() }
    }

    /// The videos and bytes that this node stores.
    pub fn totals(&self) -> Totals {
        self.catalogue.holdings.totals()
    }

    /// The number of keys that were announced in the DHT, and of all keys.
    pub fn announced(&self) -> (usize, usize) {
        self.catalogue.announcer.dht.told()
    }

    pub fn group(&self, group: &GroupId) -> Result<Option<GroupRow>, StoreError> {
        self.catalogue.store.get(&GROUPS, &group.to_bytes())
    }

    /// Hash of a group's members, rules and captures.
    pub fn state_digest(&self, view: &View) -> Result<blake3::Hash, StoreError> {
        self.catalogue.state_digest(view)
    }

    /// Hash of the copies that a group's members report.
    pub fn copies_digest(&self, view: &View) -> blake3::Hash {
        self.catalogue.copies().digest(&view.id, |node| view.group.counts(node))
    }

    /// Whether a member's reports of its copies are withheld.
    pub fn is_withheld(&self, group: &GroupId, node: &NodeId) -> bool {
        self.catalogue.copies().is_withheld(group, node)
    }

    /// Combined results of all storage checks of a member.
    pub fn reputation(&self, node: &NodeId) -> Reputation {
        self.catalogue.reputation(node)
    }

    /// The time from which videos have hashes as IDs in web feeds. The first call stores it: zero for an empty archive.
    pub fn feed_ids_since(&self) -> Result<Timestamp, StoreError> {
        let store = &self.catalogue.store;
        if let Some(since) = store.get(&FEED_IDS, FEED_IDS_KEY)? {
            return Ok(since);
        }
        let since =
            if store.keys(&VIDEOS, None, 1)?.is_empty() { Timestamp::default() } else { clock::now() };
        store.put(&FEED_IDS, FEED_IDS_KEY, &since)?;
        Ok(since)
    }

    /// Checks all stored data, or that of one video.
    #[boxed]
    pub async fn verify(&self, only: Option<&VideoId>) -> Result<Report, StoreError> {
        verify(&self.catalogue, &self.feeds, only).await
    }

    /// Records that the admin has written the recovery phrase down.
    #[boxed]
    pub async fn mark_phrase_saved(&self) -> Result<(), StoreError> {
        self.catalogue.store.put(&backup::PHRASE_SAVED, backup::PHRASE_SAVED_KEY, &clock::now())?;
        self.catalogue.store.durable().await
    }

    /// Makes a backup and records its time. Blocks the thread.
    pub fn back_up(&self, data_dir: &Path) -> anyhow::Result<File> {
        let file = backup::make(data_dir, &self.catalogue.store)?;
        self.catalogue.store.put(&BACKUP_AT, BACKUP_KEY, &clock::now())?;
        Ok(file)
    }
}
