//! A copy of the budgets and the moved captures beside the videos. Without it, a node whose database is lost would fill its disk
//! for its groups, and take the captures that it has handed over for deleted or lost.

use std::{fs, io, path::PathBuf};

use horahora_protocol::{NodeId, Timestamp, codec};
use horahora_storage::{
    blobs::Blobs,
    db::{Batch, Store, StoreError, Table},
};
use horahora_system::{
    clock,
    file_system::{Readers, write_durably},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{BUDGETS, MOVED};

/// The time of the newest copy whose records the database has.
const SAVED: Table<Timestamp> = Table::named("meta");
const SAVED_KEY: &[u8] = b"budgets_saved";
/// Enough for some million captures.
const MAX_BYTES: usize = 1 << 28;

#[derive(Debug, Serialize, Deserialize)]
struct Records {
    at: Timestamp,
    budgets: Vec<(ByteBuf, u64)>,
    moved: Vec<ByteBuf>,
}

/// A failure of the file stops nothing, because the database has the records.
#[derive(Debug)]
pub(super) struct BudgetCopy {
    store: Store,
    blobs: Blobs,
    /// Nodes in one folder each have their own file.
    path: PathBuf,
    /// An earlier state must not replace a later one.
    writing: Mutex<()>,
}

impl BudgetCopy {
    pub(super) fn new(store: Store, blobs: Blobs, me: NodeId) -> Self {
        Self { path: blobs.dir().join(format!("budgets-{me}")), store, blobs, writing: Mutex::default() }
    }

    /// Gives the database the records of a newer copy.
    pub(super) fn restore(&self) {
        if let Err(error) = self.read_newer() {
            tracing::warn!("could not read the budgets from the blob folder: {error}");
        }
    }

    pub(super) fn save(&self) {
        let _writing = self.writing.lock();
        if !self.blobs.is_disk_missing()
            && let Err(error) = self.write()
        {
            tracing::warn!("could not copy the budgets to the blob folder: {error}");
        }
    }

    fn read_newer(&self) -> Result<(), StoreError> {
        let records: Records = match fs::read(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            bytes => codec::decode(&bytes?, MAX_BYTES).map_err(io::Error::other)?,
        };
        if self.store.get(&SAVED, SAVED_KEY)? >= Some(records.at) {
            return Ok(());
        }
        let mut batch = Batch::default();
        for (key, _) in self.store.readable(&BUDGETS)? {
            if records.budgets.iter().all(|(group, _)| **group != key) {
                batch.remove(&BUDGETS, &key);
            }
        }
        records.budgets.iter().for_each(|(group, bytes)| batch.put(&BUDGETS, group, bytes));
        records.moved.iter().for_each(|capture| batch.put(&MOVED, capture, &records.at));
        batch.put(&SAVED, SAVED_KEY, &records.at);
        self.store.write(batch)
    }

    fn write(&self) -> Result<(), StoreError> {
        let store = &self.store;
        let records = Records {
            // The clock may have been set back.
            at: clock::now().max(store.get(&SAVED, SAVED_KEY)?.unwrap_or_default().plus_ms(1)),
            budgets: store.readable(&BUDGETS)?.into_iter().map(|(key, bytes)| (key.into(), bytes)).collect(),
            moved: store.readable(&MOVED)?.into_iter().map(|(key, _)| key.into()).collect(),
        };
        if !records.budgets.is_empty() || !records.moved.is_empty() || self.path.exists() {
            store.put(&SAVED, SAVED_KEY, &records.at)?;
            write_durably(&self.path, &codec::encode(&records), Readers::OwnerOnly)?;
        }
        Ok(())
    }
}
