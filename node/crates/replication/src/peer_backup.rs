//! Small encrypted backups that members keep for each other. If a node loses everything except its key or recovery
//! phrase, it gets users, lists and settings back from any of these members, and then the videos.
//!
//! The content is written by [`crate::backup`], without the key and without data that is in feeds. It is
//! encrypted with XChaCha20-Poly1305 under a key derived from the node's own.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context, Result, ensure};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce, aead::Aead};
use horahora_ledger::groups::Groups;
use horahora_net::{Net, forget_peer_backups};
use horahora_protocol::{
    NodeId, NodeKey, Timestamp, limits,
    message::{Request, Response},
};
use horahora_storage::db::{Store, StoreError};
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use serde_bytes::ByteBuf;
use tokio::time::{sleep, timeout};

use super::backup::{
    PEER_BACKUP, PEER_BACKUP_KEY, StoredBackup, {self},
};

mod fetch;

pub use fetch::fetch;

/// Number of members that should store the backup, if there are enough.
const KEEPERS: usize = 3;
/// Interval between checks whether the backup must be renewed.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// Delay before the first check, while members are still connecting.
const SOON: Duration = Duration::from_secs(60);

/// Interval between attempts to find more members for the backup.
const MORE_MS: u64 = 3 * 3_600_000;
/// Time after which a member that does not answer is skipped.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const PURPOSE: &str = "horahora 2026-12-18 backup that members keep";
const NONCE: usize = 24;

/// Handle to this node's backups on other members. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PeerBackups(Arc<Deps>);

#[derive(Debug)]
pub struct Deps {
    pub dir: PathBuf,
    pub key: Arc<NodeKey>,
    pub store: Store,
    pub groups: Groups,
    pub net: Net,
}

impl PeerBackups {
    #[must_use]
    pub fn new(deps: Deps) -> Self {
        Self(Arc::new(deps))
    }

    /// Starts the task that renews the backups.
    pub fn start(&self, tasks: &Tasks) {
        let deposits = self.clone();
        tasks.spawn("deposits", async move {
            sleep(SOON).await;
            let mut cleaned = None;
            loop {
                match deposits.is_due() {
                    Ok(true) if deposits.is_unknown_backup().await => tracing::warn!(
                        "a member has an earlier backup of this node that is unknown to its database. To use it, run \
                         `horahora restore` with an empty data folder. To replace it, create a new backup in the settings."
                    ),
                    Ok(true) => {
                        if let Err(error) = deposits.renew().await {
                            tracing::warn!("could not store a backup of this node on other members: {error:#}");
                        }
                    }
                    Ok(false) => {}
                    Err(error) => tracing::error!("{error}"),
                }
                let today = Some(clock::maintenance_day(clock::now()));
                if std::mem::replace(&mut cleaned, today) != today {
                    forget_peer_backups(&deposits.0.dir, |node| deposits.0.groups.is_fellow(node));
                }
                sleep(CHECK_INTERVAL).await;
            }
        });
    }

    /// Last backup that was sent to members.
    pub fn left(&self) -> Result<Option<StoredBackup>, StoreError> {
        self.0.store.get(&PEER_BACKUP, PEER_BACKUP_KEY)
    }

    fn is_due(&self) -> Result<bool, StoreError> {
        let members = self.members();
        let left = self.left()?.unwrap_or_default();
        let age = clock::now().ms_since(left.at);
        let old = clock::maintenance_day(left.at) < clock::maintenance_day(clock::now());
        // Limit the attempts: some members may always refuse the backup.
        let more = age >= MORE_MS
            && left.with.len() < KEEPERS
            && members.iter().any(|node| !left.with.contains(node));
        Ok(!members.is_empty() && (old || more))
    }

    /// Whether a member has a backup that this database does not know. This happens if the disk was lost and the node
    /// started again with only its key. A new backup would overwrite the only one with the node's users.
    async fn is_unknown_backup(&self) -> bool {
        if !matches!(self.left(), Ok(None)) {
            return false;
        }
        for node in self.members() {
            let response =
                timeout(RESPONSE_TIMEOUT, self.0.net.ask(&node, Request::Withdraw { part: 0 })).await;
            if matches!(response, Ok(Ok(Response::Deposit { .. }))) {
                return true;
            }
        }
        false
    }

    /// Connected members of this node's groups, always in the same order.
    fn members(&self) -> Vec<NodeId> {
        let (peers, me) = (self.0.net.peers(), self.0.key.node_id());
        let mut members = self.0.groups.fellows();
        // Followers of a group do not store backups.
        members.retain(|node| {
            peers.get(node).is_some_and(|peer| peer.is_compatible) && self.0.groups.is_fellow(node)
        });
        members.sort_by_key(|node| *blake3::hash(format!("{me}{node}").as_bytes()).as_bytes());
        members
    }

    /// Creates a new backup and sends it to members now.
    ///
    /// # Errors
    /// When the backup cannot be created, or no member accepts it.
    #[boxed]
    pub async fn renew(&self) -> Result<StoredBackup> {
        let members = self.members();
        ensure!(!members.is_empty(), "no other member of this node's groups is connected");
        let (dir, store, key) = (self.0.dir.clone(), self.0.store.clone(), Arc::clone(&self.0.key));
        let make = move || seal(&key, &backup::small(&dir, &store, &key.node_id())?);
        let sealed = spawn_blocking(make).await??;
        ensure!(
            sealed.len() <= limits::DEPOSIT_PARTS * limits::DEPOSIT_BYTES,
            "the backup is too large ({} MB)",
            sealed.len() / 1_000_000
        );
        let mut left = StoredBackup { at: clock::now(), with: BTreeSet::new() };
        for node in members {
            if left.with.len() == KEEPERS {
                break;
            }
            if self.send_to(&node, left.at, &sealed).await {
                left.with.insert(node);
            }
        }
        ensure!(!left.with.is_empty(), "no member accepted the backup; they may run an older version");
        self.0.store.put(&PEER_BACKUP, PEER_BACKUP_KEY, &left)?;
        tracing::info!(
            members = left.with.len(),
            bytes = sealed.len(),
            "stored a backup of this node on other members"
        );
        Ok(left)
    }

    async fn send_to(&self, node: &NodeId, at: Timestamp, sealed: &[u8]) -> bool {
        let parts = sealed.chunks(limits::DEPOSIT_BYTES);
        let of = u32::try_from(parts.len()).unwrap_or(u32::MAX);
        for (part, bytes) in (0..).zip(parts) {
            let request = Request::Deposit { at, part, of, bytes: ByteBuf::from(bytes) };
            let response = timeout(RESPONSE_TIMEOUT, self.0.net.ask(node, request)).await;
            if !matches!(response, Ok(Ok(Response::Heard))) {
                tracing::debug!(%node, "a member did not accept the backup of this node: {response:?}");
                return false;
            }
        }
        true
    }
}

fn cipher(key: &NodeKey) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(&blake3::derive_key(PURPOSE, &key.secret()).into())
}

fn seal(key: &NodeKey, bytes: &[u8]) -> Result<Vec<u8>> {
    let nonce: [u8; NONCE] = clock::random();
    let sealed = cipher(key).encrypt(XNonce::from_slice(&nonce), bytes);
    let sealed = sealed.map_err(|_| anyhow::anyhow!("could not encrypt the backup"))?;
    Ok([nonce.as_slice(), &sealed].concat())
}

fn unseal(key: &NodeKey, sealed: &[u8]) -> Result<Vec<u8>> {
    let (nonce, sealed) = sealed.split_at_checked(NONCE).context("the backup is incomplete")?;
    let opened = cipher(key).decrypt(XNonce::from_slice(nonce), sealed);
    opened.map_err(|_| anyhow::anyhow!("the backup is damaged or belongs to another key"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_key_decrypts_the_backup() {
        let (key, other) = (NodeKey::from_secret(&[1; 32]), NodeKey::from_secret(&[2; 32]));
        let mut sealed = seal(&key, b"people and lists").unwrap();
        assert_eq!(unseal(&key, &sealed).unwrap(), b"people and lists");
        assert!(unseal(&other, &sealed).is_err() && unseal(&key, &sealed[..9]).is_err());
        *sealed.last_mut().unwrap() ^= 1;
        assert!(unseal(&key, &sealed).is_err());
    }
}
