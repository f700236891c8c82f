//! The files of the log, and the row that lists them.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Result, ensure};
use horahora_protocol::{Cid, Codec, NodeId, NodeKey, Timestamp, manifest::Blob};
use horahora_storage::db::{Store, StoreError, Table, if_readable};
use horahora_system::{
    disk::{BLOBS, entries},
    file_system::{Readers, create_folder_durably, write_durably},
};
use serde::{Deserialize, Serialize};

use super::batch::{RecordBatch, seal};

pub(super) const LOG: Table<LogRow> = Table::named("meta");
pub(super) const LOG_KEY: &[u8] = b"local/decision_log";
/// The folder in the data folder for records from other nodes. The next start applies them.
pub const INBOX: &str = "restored-decisions";

/// A batch of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Logged {
    /// Its encrypted file.
    pub blob: Blob,
    /// See [`RecordBatch::until`].
    pub until: Timestamp,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct LogRow {
    /// A snapshot, and then the changes. Without any, a snapshot is due.
    pub(super) batches: Vec<Logged>,
    /// The number of batches in the snapshot.
    pub(super) snapshot_batches: usize,
    pub(super) began: Timestamp,
    /// The time in the last batch.
    pub(super) written: Timestamp,
    /// Files whose records the database has. They go when the log has these too.
    pub(super) obsolete: Vec<Cid>,
    /// Hashes of the records for which the node has last restarted.
    pub(super) adopted: Vec<Cid>,
}

impl LogRow {
    pub(super) fn read(store: &Store) -> Result<Self, StoreError> {
        Ok(if_readable(store.get(&LOG, LOG_KEY))?.unwrap_or_default())
    }

    pub(super) fn knows(&self, cid: &Cid) -> bool {
        self.obsolete.contains(cid) || self.batches.iter().any(|batch| batch.blob.cid == *cid)
    }

    /// Makes the next batch a snapshot.
    pub(super) fn start_over(&mut self) {
        self.obsolete.extend(self.batches.drain(..).map(|batch| batch.blob.cid));
    }
}

/// Without it, the blob store would take a batch for one of its own files.
const SUFFIX: &str = ".batch";

/// Encrypted batches, each in a file that is named by its hash. Copying two such folders into one gives their union.
#[derive(Debug, Clone)]
pub(super) struct BatchFolder(PathBuf);

impl BatchFolder {
    /// It lies beside the videos, so that it outlasts the database. Nodes in one folder each have their own.
    pub(super) fn of_log(dir: &Path, node: NodeId) -> Self {
        Self(dir.join(BLOBS).join(format!("decisions-{node}")))
    }

    pub(super) fn inbox(dir: &Path) -> Self {
        Self(dir.join(INBOX))
    }

    pub(super) fn list(&self) -> Vec<Cid> {
        entries(&self.0)
            .filter_map(|path| path.file_name()?.to_str()?.strip_suffix(SUFFIX)?.parse().ok())
            .collect()
    }

    pub(super) fn write(&self, key: &NodeKey, batch: &RecordBatch) -> Result<Blob> {
        let sealed = seal(key, &batch.pack()?)?;
        let blob = Blob { cid: Cid::of(Codec::Raw, &sealed), bytes: sealed.len() as u64 };
        create_folder_durably(&self.0)?;
        write_durably(&self.file(&blob.cid), &sealed, Readers::OwnerOnly)?;
        Ok(blob)
    }

    pub(super) fn read(&self, cid: &Cid) -> Result<Vec<u8>> {
        let sealed = fs::read(self.file(cid))?;
        ensure!(cid.matches(&sealed), "a file of the log of decisions is damaged");
        Ok(sealed)
    }

    /// A file that stays does no harm, because its records have their times.
    pub(super) fn remove(&self, cid: &Cid) {
        _ = fs::remove_file(self.file(cid));
    }

    pub(super) fn remove_if_empty(&self) {
        _ = fs::remove_dir(&self.0);
    }

    fn file(&self, cid: &Cid) -> PathBuf {
        self.0.join(format!("{cid}{SUFFIX}"))
    }
}
