//! Finds the decisions of a lost node at its friends and members, or in a carried folder, before the node exists.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    os::unix::ffi::OsStringExt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Result, bail};
use horahora_ledger::{catalogue::Catalogue, in_progress::CapturesInProgress};
use horahora_net::{BlobProvider, Limits, Multiaddr, Net, NetOptions, bootstrap};
use horahora_protocol::{Cid, Codec, NodeId, NodeKey, Timestamp, encrypted::Kind};
use horahora_replication::{
    backup::{self, PEER_BACKUP, PEER_BACKUP_KEY, StoredBackup},
    decisions::{RecordBatch, open_batches},
    peer_backup,
};
use horahora_storage::{
    blobs::Blobs,
    db::Store,
    tables::{PEERS, PeerRow},
};
use horahora_system::{boxed, clock, disk::entries, tasks::Tasks};
use thiserror::Error;
use tokio::time::{sleep, timeout};

use super::{
    origin::{self, ListError, Origin, Source},
    reader::Reader,
    rows,
};
use crate::keeper::Folder;

/// Time to wait for the first node, for one with data, and for further ones. Each counts from the last answer.
const PATIENCE_MS: [u64; 3] = [60_000, 15_000, 5_000];
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of attempts with a node that stops responding.
const MAX_ATTEMPTS: u32 = 3;
/// Number of the nodes in a backup's address book that are asked.
const MAX_CALLED: usize = 64;
/// Name prefix of the temporary folder.
const SCRATCH: &str = "restore-";

/// The places at which a search begins.
#[derive(Debug, Clone, Default)]
pub struct Leads {
    pub addresses: Vec<Multiaddr>,
    pub local_network: bool,
    /// A copy of a friend's folder of encrypted copies.
    pub folder: Option<PathBuf>,
}

#[derive(Debug, Error)]
pub enum SearchError {
    #[error(
        "this address leads to the lost node itself. Ask a friend for their address, or for a new ticket."
    )]
    OwnAddress,
    #[error(
        "could not reach another node. Add its address with --from; its Groups page and `horahora id` show it. \
         If the folder `blobs` has survived, name that instead."
    )]
    Unreachable,
    #[error("the reachable nodes have no backup of this node. Add another member's address with --from.")]
    NotFound,
    #[error(
        "a friend's node responds, but cannot read its encrypted copies now. Ask the friend to check its disk, and try again."
    )]
    Unavailable,
    #[error("the folder has no encrypted copies for this recovery phrase")]
    NoCopies,
    #[error(
        "a friend has frozen the key, because a thief may have it. After a theft, start a new node, and have the \
         copies released to it. Otherwise ask the friend to unfreeze them."
    )]
    Frozen,
}

/// All that a search has found.
#[derive(Debug, Default)]
pub struct Findings {
    batches: Vec<(Cid, RecordBatch)>,
    /// The nodes that have responded, each with the address that worked.
    reached: BTreeMap<NodeId, String>,
    /// Those with a backup, and its time.
    backups: Vec<(NodeId, Timestamp)>,
    /// Those with encrypted copies.
    keepers: BTreeSet<NodeId>,
    /// Those that have withheld their list, and so may have some.
    unlisted: BTreeSet<NodeId>,
    folder: Option<PathBuf>,
}

impl Findings {
    /// The time of the latest decisions. `None` if there are only encrypted videos.
    #[must_use]
    pub fn at(&self) -> Option<Timestamp> {
        self.batches.iter().map(|(_, batch)| batch.at).max()
    }

    /// The carried folder that has encrypted copies.
    #[must_use]
    pub fn folder(&self) -> Option<&Path> {
        self.folder.as_deref()
    }

    fn has_copies(&self) -> bool {
        !self.keepers.is_empty() || self.folder.is_some()
    }

    fn is_empty(&self) -> bool {
        self.batches.is_empty() && !self.has_copies()
    }

    /// Creates the node in a folder, or adds to the rebuilt one in it, with the plan for its videos. This blocks.
    pub fn install(self, dir: &Path, key: &Arc<NodeKey>) -> Result<()> {
        let is_open = self.has_copies() || !self.unlisted.is_empty();
        let Self { batches, reached, backups, mut keepers, unlisted, folder } = self;
        keepers.extend(unlisted);
        backup::restore_records(dir, key, RecordBatch::union(batches), |store| {
            for (node, address) in &reached {
                let is_source = keepers.contains(node) || backups.iter().any(|(other, _)| other == node);
                let mut row = match store.get(&PEERS, node.public_key())? {
                    Some(row) => row,
                    None if is_source => PeerRow { followed: true, ..PeerRow::default() },
                    None => continue,
                };
                row.addresses.retain(|known| known != address);
                row.addresses.insert(0, address.clone());
                row.seen = clock::now();
                store.put(&PEERS, node.public_key(), &row)?;
            }
            let at = backups.iter().map(|(_, at)| *at).max().unwrap_or_default();
            let with = backups.iter().filter(|(_, time)| *time == at).map(|(node, _)| *node).collect();
            let known = backups.clone();
            store.put(
                &PEER_BACKUP,
                PEER_BACKUP_KEY,
                &StoredBackup { at, with, known, ..StoredBackup::default() },
            )?;
            rows::change_run(store, &key.node_id(), |run| {
                run.is_open = is_open;
                run.folder = folder.map(|dir| dir.into_os_string().into_vec().into());
                run.without_copies = reached.into_keys().filter(|node| !keepers.contains(node)).collect();
                run.with_copies = keepers.into_iter().collect();
            })
        })
    }
}

/// Asks the nodes at the given addresses, and then all that these or their data name.
///
/// # Errors
/// With a [`SearchError`], or if the disk fails.
#[boxed]
pub async fn search(dir: &Path, key: Arc<NodeKey>, mut leads: Leads) -> Result<Findings> {
    let has_addresses = !leads.addresses.is_empty();
    leads.addresses.retain(|address| bootstrap::node_at(address) != Some(key.node_id()));
    if has_addresses && leads.addresses.is_empty() {
        bail!(SearchError::OwnAddress);
    }
    // Remove the folder of an interrupted run.
    let is_left = |path: &PathBuf| {
        path.is_dir() && path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(SCRATCH))
    };
    for left in entries(dir).filter(is_left) {
        std::fs::remove_dir_all(left)?;
    }
    // The network code needs a database and a blob store.
    let scratch = tempfile::TempDir::with_prefix_in(SCRATCH, dir)?;
    let store = Store::open(&scratch.path().join("db"))?;
    let blobs = Blobs::open(&scratch.path().join("blobs"))?;
    let catalogue = Catalogue::open(store.clone(), blobs.clone(), &key).await?;
    let provider = BlobProvider::new(blobs, catalogue.clone(), CapturesInProgress::new(Arc::clone(&key)));
    let is_local =
        !leads.local_network && leads.addresses.iter().all(|peer| peer.to_string().starts_with("/ip4/127."));
    let ip = if is_local { "127.0.0.1" } else { "0.0.0.0" };
    let options = NetOptions {
        listen: vec![format!("/ip4/{ip}/tcp/0").parse()?, format!("/ip4/{ip}/udp/0/quic-v1").parse()?],
        peers: leads.addresses.clone(),
        mdns: leads.local_network,
        relay: false,
        reach: horahora_net::ReachOptions::default(),
        limits: Limits::default(),
    };
    let tasks = Tasks::default();
    let (net, incoming) = Net::open(&key, options, &store, provider, &tasks)?;
    let reader = Reader::new(catalogue, net.clone(), Origin::new(Arc::clone(&key)), false);
    let mut search = Search {
        net,
        key,
        reader,
        leads,
        called: BTreeSet::new(),
        has_met_freeze: false,
        found: Findings::default(),
    };
    let result = search.run().await;
    tasks.stop().await;
    drop(incoming);
    result.map(|()| search.found)
}

struct Search {
    net: Net,
    key: Arc<NodeKey>,
    reader: Reader,
    leads: Leads,
    /// The nodes that a source has named.
    called: BTreeSet<NodeId>,
    has_met_freeze: bool,
    found: Findings,
}

impl Search {
    async fn run(&mut self) -> Result<()> {
        if let Some(dir) = self.leads.folder.clone() {
            self.read_folder(dir).await?;
            if self.leads.addresses.is_empty() {
                return Ok(());
            }
        }
        let mut attempts = BTreeMap::<NodeId, u32>::new();
        let mut answered_at = clock::steady();
        let mut interrupted = None;
        loop {
            for node in self.net.readable_peers().into_keys() {
                let attempt = attempts.entry(node).or_default();
                if self.found.reached.contains_key(&node) || *attempt >= MAX_ATTEMPTS {
                    continue;
                }
                *attempt += 1;
                match self.ask(node).await {
                    Err(error) if error.is::<SearchError>() => return Err(error),
                    Err(error) => interrupted = Some(error),
                    Ok(()) => {}
                }
                answered_at = clock::steady();
            }
            let stage = usize::from(!self.found.reached.is_empty()) + usize::from(!self.found.is_empty());
            let has_all = !self.found.is_empty()
                && !self.leads.local_network
                && self.found.reached.len() >= self.leads.addresses.len()
                && self.called.iter().all(|node| self.found.reached.contains_key(node));
            if has_all || clock::steady().ms_since(answered_at) >= PATIENCE_MS[stage] {
                break;
            }
            sleep(CHECK_INTERVAL).await;
        }
        match interrupted {
            _ if !self.found.is_empty() => Ok(()),
            _ if self.has_met_freeze => bail!(SearchError::Frozen),
            _ if !self.found.unlisted.is_empty() => bail!(SearchError::Unavailable),
            Some(error) => Err(error.context(SearchError::Unreachable)),
            None if self.found.reached.is_empty() => bail!(SearchError::Unreachable),
            None => bail!(SearchError::NotFound),
        }
    }

    async fn read_folder(&mut self, dir: PathBuf) -> Result<()> {
        let origin = Origin::new(Arc::clone(&self.key));
        let folder = Folder::find(&dir, &origin.owner).filter(|_| origin.has_copies_in(&dir));
        let Some(folder) = folder else { bail!(SearchError::NoCopies) };
        if folder.is_frozen().unwrap_or(true) {
            bail!(SearchError::Frozen);
        }
        origin.add(&Source::Folder(folder.clone()), &folder.list()?, false);
        self.found.batches = self.read_log(&origin).await?;
        self.found.folder = Some(dir);
        Ok(())
    }

    /// Nothing of a node counts unless it responds to the end.
    async fn ask(&mut self, node: NodeId) -> Result<()> {
        let Some(peer) = self.net.readable_peers().remove(&node) else { return Ok(()) };
        let common = timeout(RESPONSE_TIMEOUT, bootstrap::common_groups(&self.net, &self.key, &node))
            .await
            .unwrap_or_default();
        if bootstrap::is_frozen_at(&self.net, &node).await {
            // A removal freezes too. A former friend must not prevent the restore from another one.
            if common.has_private_group {
                bail!(SearchError::Frozen);
            }
            self.has_met_freeze = true;
            self.found.reached.insert(node, peer.address);
            return Ok(());
        }
        let origin = Origin::new(Arc::clone(&self.key));
        let (list, is_withheld) = match origin::list(&self.net, &node, origin.owner).await {
            // Its snapshot of the decisions is on another disk.
            Err(ListError::Withheld) => (Vec::new(), true),
            listed => (listed?.unwrap_or_default().0, false),
        };
        origin.add(&Source::Keeper(node), &list, false);
        let mut batches = self.read_log(&origin).await?;
        match peer_backup::withdraw(&self.net, &self.key, &node).await? {
            Some(Ok(batch)) => {
                self.found.backups.push((node, batch.at));
                batches.push((Cid::of(Codec::Raw, node.public_key()), batch));
            }
            Some(Err(error)) => {
                tracing::warn!(%node, "a node has an unreadable backup of this node: {error:#}")
            }
            None => {}
        }
        for (other, addresses) in common.members.into_iter().chain(address_book(&batches)) {
            if other != origin.owner && other != node && !addresses.is_empty() {
                self.called.insert(other);
                bootstrap::call(&self.net, other, &addresses).await;
            }
        }
        self.found.batches.append(&mut batches);
        self.found.unlisted.extend(is_withheld.then_some(node));
        self.found.keepers.extend((!list.is_empty()).then_some(node));
        self.found.reached.insert(node, peer.address);
        Ok(())
    }

    async fn read_log(&self, origin: &Origin) -> Result<Vec<(Cid, RecordBatch)>> {
        let read = self.reader.read_batches(origin, origin.objects_of(Kind::Records)).await?;
        Ok(open_batches(&self.key, read.into_iter().map(|batch| (batch.cid, batch.block)).collect()))
    }
}

/// The nodes that the lost one has met last.
fn address_book(batches: &[(Cid, RecordBatch)]) -> Vec<(NodeId, Vec<String>)> {
    let records = batches.iter().flat_map(|(_, batch)| &batch.records);
    let mut rows: Vec<_> = records.filter_map(|record| record.read(&PEERS)).collect();
    rows.sort_by_key(|(_, row)| Reverse(row.seen));
    let mut met = BTreeSet::new();
    rows.retain(|(key, row)| met.insert(*key) && !row.ignored);
    let latest = rows.into_iter().take(MAX_CALLED);
    latest
        .filter_map(|(key, row)| Some((NodeId::from_public_key(key.try_into().ok()?), row.addresses)))
        .collect()
}
