//! Fetches a node's backup from other members, before the node exists.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use horahora_ledger::{catalogue::Catalogue, in_progress::CapturesInProgress};
use horahora_net::{BlobProvider, Limits, Multiaddr, Net, NetOptions};
use horahora_protocol::{
    NodeId, NodeKey, Timestamp, limits,
    message::{Request, Response},
};
use horahora_storage::{blobs::Blobs, db::Store};
use horahora_system::{boxed, clock, disk::entries, tasks::Tasks};
use tokio::time::{sleep, timeout};

use super::{RESPONSE_TIMEOUT, unseal};
use crate::backup::StoredBackup;

/// Maximum time to search for a node with a backup.
const SEARCH_MS: u64 = 60_000;
/// Additional time after the first backup was found, because other nodes may have a later one.
const OTHERS_MS: u64 = 5_000;
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Name prefix of the temporary folder.
const SCRATCH: &str = "restore-";

/// Requests the backup of the node with this key from the nodes at these addresses and, with `mdns`, on the local network. Returns
/// the time and place of the backup, and its content as written by [`crate::backup::small`].
///
/// # Errors
/// When no node is reachable, or none has a backup.
#[boxed]
pub async fn fetch(
    dir: &Path,
    key: Arc<NodeKey>,
    peers: Vec<Multiaddr>,
    mdns: bool,
) -> Result<(StoredBackup, Vec<u8>)> {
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
    let blob_provider = BlobProvider::new(blobs, catalogue, CapturesInProgress::new(Arc::clone(&key)));
    let is_local = !mdns && peers.iter().all(|peer| peer.to_string().starts_with("/ip4/127."));
    let ip = if is_local { "127.0.0.1" } else { "0.0.0.0" };
    let options = NetOptions {
        listen: vec![format!("/ip4/{ip}/tcp/0").parse()?, format!("/ip4/{ip}/udp/0/quic-v1").parse()?],
        peers,
        mdns,
        relay: false,
        reach: horahora_net::ReachOptions::default(),
        limits: Limits::default(),
    };
    let tasks = Tasks::default();
    let (net, incoming) = Net::open(&key, options, &store, blob_provider, &tasks)?;
    let found = search(&net, &key).await;
    tasks.stop().await;
    drop(incoming);
    found
}

async fn search(net: &Net, key: &NodeKey) -> Result<(StoredBackup, Vec<u8>)> {
    let (begun, mut contacted, mut best) = (clock::steady(), Vec::new(), None);
    let mut until = SEARCH_MS;
    while clock::steady().ms_since(begun) < until {
        for node in net.compatible_peers() {
            if contacted.contains(&node) {
                continue;
            }
            contacted.push(node);
            match withdraw(net, &node).await.and_then(|(at, sealed)| Ok((at, node, unseal(key, &sealed)?))) {
                Ok(found) => {
                    until = until.min(clock::steady().ms_since(begun) + OTHERS_MS);
                    best = best.max(Some(found));
                }
                Err(error) => tracing::info!(%node, "a node has no backup of this node: {error:#}"),
            }
        }
        sleep(CHECK_INTERVAL).await;
    }
    ensure!(
        !contacted.is_empty(),
        "could not reach another node. Add its address with --from; its Friends page and `horahora id` show it."
    );
    let (at, node, packed) = best.context(
        "the reachable nodes have no backup of this node. Add another member's address with --from.",
    )?;
    Ok((StoredBackup { at, with: [node].into(), ..StoredBackup::default() }, packed))
}

async fn withdraw(net: &Net, node: &NodeId) -> Result<(Timestamp, Vec<u8>)> {
    let (mut sealed, mut part, mut first) = (Vec::new(), 0, None);
    loop {
        let response = timeout(RESPONSE_TIMEOUT, net.ask(node, Request::Withdraw { part })).await??;
        let Response::Deposit { at, of, bytes } = response else { anyhow::bail!("no backup stored") };
        ensure!(*first.get_or_insert((at, of)) == (at, of), "the backup was replaced during the download");
        sealed.extend_from_slice(&bytes);
        part += 1;
        if part >= of || part as usize >= limits::DEPOSIT_PARTS {
            return Ok((at, sealed));
        }
    }
}
