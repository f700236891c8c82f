//! Stores other nodes' changes to this node's groups as blobs, so that a rebuilt database knows the members.

use horahora_protocol::{
    Cid, Codec, Signed, codec,
    entry::{Body, Entry},
    group::GroupId,
    limits,
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{Block, CHANGES, ENTRIES},
};

use super::{Feeds, FeedsError};
use crate::groups::Groups;

impl Feeds {
    /// Stores missing changes of this group as blobs.
    pub(super) async fn keep_changes(&self, group: &GroupId) -> Result<(), FeedsError> {
        if !self.own.lock().await.contains_key(group) {
            return Ok(());
        }
        for block in self.changes(group)? {
            let cid = Cid::of(Codec::DagCbor, &block);
            if !self.blobs.has(&cid) {
                self.keep(cid, block).await?;
            }
        }
        Ok(())
    }

    /// Blocks of all entries that changed a group, with their bodies.
    pub(super) fn changes(&self, group: &GroupId) -> Result<Vec<Vec<u8>>, StoreError> {
        let mut blocks = Vec::new();
        for (key, Block(body)) in self.store.scan(&CHANGES, &group.to_bytes(), None, usize::MAX)? {
            let entry = self.store.get(&ENTRIES, &key)?;
            blocks.extend(entry.map(|row| row.entry.into_vec()));
            blocks.push(body);
        }
        Ok(blocks)
    }

    /// Applies changes to groups before the feeds with these entries arrive again.
    pub fn remember<'a>(&self, entries: impl Iterator<Item = &'a EntryBlocks>) -> Result<(), StoreError> {
        for EntryBlocks { entry, body } in entries {
            let signed = codec::decode::<Signed<Entry>>(entry, limits::ENTRY_BYTES);
            let (Ok(Ok(entry)), Some(body)) = (signed.map(Signed::verify), body) else { continue };
            let Ok(Body::Group(said)) = Body::decode(&entry.kind, body) else { continue };
            let mut batch = Batch::default();
            let fact = Groups::note(&entry, &said.change, body, &mut batch);
            self.store.write(batch)?;
            self.apply_facts(&entry.group, fact.into_iter().collect())?;
        }
        Ok(())
    }
}
