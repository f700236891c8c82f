//! Applies entries that arrived before this node became a member.

use horahora_protocol::{
    Signed, Verified, codec,
    entry::{Body, Entry},
    group::GroupId,
    limits,
    message::EntryBlocks,
};
use horahora_storage::{
    db::{Batch, StoreError},
    tables::{CLAIMS, ClaimRow, ENTRIES, claim_key},
};

use crate::{catalogue::Transaction, feeds::Feeds};

impl Feeds {
    /// Applies the requests and listings of other members again. They had no effect on arrival if this node was not a
    /// member yet, because only members share the work.
    pub async fn reapply(&self, group: &GroupId) -> Result<(), StoreError> {
        if self.has_reapplied(group)? {
            return Ok(());
        }
        let Some(view) = self.groups.get(group) else { return Ok(()) };
        let _one = self.accepting.lock().await;
        let me = self.key.node_id();
        // The order matters: changes and listings need their request.
        for kind in ["request", "request-change", "listing"] {
            let mut after: Option<Vec<u8>> = None;
            loop {
                let rows =
                    self.store.scan(&ENTRIES, &group.to_bytes(), after.as_deref(), limits::BATCH_ENTRIES)?;
                let Some((last, _)) = rows.last() else { break };
                after = Some(last.clone());
                let mut tx = Transaction::begin(&self.store);
                for (_, row) in &rows {
                    if let Some((entry, body)) = read(row, kind).filter(|(entry, _)| entry.node != me) {
                        self.catalogue.apply(&view, &entry, &body, &mut tx)?;
                    }
                }
                tx.commit()?;
            }
        }
        self.note_reapplied(group)
    }

    fn has_reapplied(&self, group: &GroupId) -> Result<bool, StoreError> {
        Ok(self.store.get(&CLAIMS, &reapplied_key(group))?.is_some())
    }

    fn note_reapplied(&self, group: &GroupId) -> Result<(), StoreError> {
        let mut batch = Batch::default();
        batch.put(&CLAIMS, &reapplied_key(group), &ClaimRow { granted: None, own: None });
        self.store.write(batch)
    }
}

/// Key of the marker that [`Feeds::reapply`] is done for a group: an empty row in the table of claims, under a name
/// that no job has.
///
/// The marker is needed exactly as long as the claims: it is read before the group's first claim, and a rebuilt
/// database has neither.
fn reapplied_key(group: &GroupId) -> Vec<u8> {
    // The name on disk.
    claim_key(group, "learned")
}

/// Decodes an entry and its body if the entry has this kind.
fn read(row: &EntryBlocks, kind: &str) -> Option<(Verified<Entry>, Body)> {
    let signed: Signed<Entry> = codec::decode(&row.entry, limits::ENTRY_BYTES).ok()?;
    let entry = signed.verify().ok().filter(|entry| entry.kind == kind)?;
    let body = Body::decode(kind, row.body.as_ref()?).ok()?;
    Some((entry, body))
}
