//! Replaces a new, running node by one from a backup. The backup is unpacked beside the node, and the next start installs it.

use std::{fs, io, path::PathBuf, sync::Arc};

use anyhow::Result;
use horahora_encrypted::restore::{Leads, SearchError, search};
use horahora_net::Multiaddr;
use horahora_protocol::{NodeId, NodeKey, Timestamp};
use horahora_replication::{backup, decisions};
use horahora_storage::db::{Store, StoreError};
use horahora_system::tasks::{Tasks, spawn_blocking};
use parking_lot::Mutex;
use tempfile::TempPath;

use crate::config::Config;

mod found;
mod install;
mod settings;

pub(crate) use found::adapt_found;
pub use found::add_found;
pub use install::install;
pub use settings::has_lost_remote_access;

/// Folder of an unpacked backup that the admin has not confirmed.
const UNPACKED: &str = "backup-unpacked";
/// Name of that folder after the confirmation.
const CONFIRMED: &str = "backup-confirmed";

/// The place of a backup.
#[derive(Debug)]
pub enum BackupSource {
    File(TempPath),
    /// Members at these addresses or on the local network.
    Members {
        key: Arc<NodeKey>,
        addresses: Vec<Multiaddr>,
    },
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum RestoreState {
    #[default]
    Idle,
    Searching,
    Unpacking,
    /// The backup waits for the confirmation. Only members report its time.
    Ready(Option<Timestamp>),
    /// No reachable member has a backup.
    NotFound,
    /// A friend has frozen the key.
    Frozen,
    /// The backup cannot be used, for this reason.
    Failed(String),
}

/// Prepares one restore at a time. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Restore {
    config: Config,
    store: Store,
    me: NodeId,
    state: Arc<Mutex<RestoreState>>,
}

impl Restore {
    pub fn new(config: &Config, store: &Store, me: NodeId) -> Self {
        Self { config: config.clone(), store: store.clone(), me, state: Arc::default() }
    }

    /// Whether replacing this node would lose nothing.
    pub fn is_allowed(&self) -> Result<bool, StoreError> {
        Ok(!install::has_data(&self.store, &self.me)?)
    }

    pub fn state(&self) -> RestoreState {
        self.state.lock().clone()
    }

    /// Gets and unpacks a backup in the background. Returns false if another one is in progress.
    pub fn prepare(&self, source: BackupSource, tasks: &Tasks) -> bool {
        let mut state = self.state.lock();
        if matches!(*state, RestoreState::Searching | RestoreState::Unpacking) {
            return false;
        }
        *state = match source {
            BackupSource::File(_) => RestoreState::Unpacking,
            BackupSource::Members { .. } => RestoreState::Searching,
        };
        let restore = self.clone();
        tasks.spawn("restore", async move {
            let result = restore.unpack(source).await.unwrap_or_else(|error| {
                tracing::warn!("could not unpack the backup: {error:#}");
                let _ = fs::remove_dir_all(restore.folder());
                RestoreState::Failed(error.root_cause().to_string())
            });
            *restore.state.lock() = result;
        });
        true
    }

    /// Makes the next start install the backup. Returns false if none is ready.
    pub fn confirm(&self) -> io::Result<bool> {
        let is_ready = self.take_ready();
        if is_ready {
            fs::rename(self.folder(), self.config.data_dir.join(CONFIRMED))?;
        }
        Ok(is_ready)
    }

    /// Deletes the backup that waits for the confirmation.
    pub fn cancel(&self) -> io::Result<()> {
        if self.take_ready() { fs::remove_dir_all(self.folder()) } else { Ok(()) }
    }

    fn take_ready(&self) -> bool {
        let mut state = self.state.lock();
        let is_ready = matches!(*state, RestoreState::Ready(_));
        if is_ready {
            *state = RestoreState::Idle;
        }
        is_ready
    }

    async fn unpack(&self, source: BackupSource) -> Result<RestoreState> {
        let folder = self.folder();
        install::remove_folder(&folder)?;
        fs::create_dir(&folder)?;
        let made_at = match source {
            BackupSource::File(file) => {
                spawn_blocking(move || backup::restore(&folder, &file)).await??;
                None
            }
            BackupSource::Members { key, addresses } => {
                let leads = Leads { addresses, local_network: self.config.mdns, folder: None };
                let found = match search(&folder, Arc::clone(&key), leads).await {
                    Ok(found) => found,
                    Err(error) => {
                        tracing::warn!("found no backup: {error:#}");
                        let is_frozen = matches!(error.downcast_ref(), Some(SearchError::Frozen));
                        return Ok(if is_frozen { RestoreState::Frozen } else { RestoreState::NotFound });
                    }
                };
                let at = found.at();
                spawn_blocking(move || found.install(&folder, &key)).await??;
                at
            }
        };
        settings::adapt(&self.folder(), &self.config)?;
        decisions::note_adapted_files(&self.folder())?;
        Ok(RestoreState::Ready(made_at))
    }

    fn folder(&self) -> PathBuf {
        self.config.data_dir.join(UNPACKED)
    }
}
