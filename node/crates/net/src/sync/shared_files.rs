//! Finds the members that use the same media files as this node, after an import in place. They become neighbours.

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context as _, Result};
use horahora_protocol::{
    NodeId,
    neighbours::{FileIds, MAX_FILES, SHARED_FILES, SharedFiles},
};
use horahora_storage::blobs::packs::identity::{file_ids, in_place_version, save_member_files};
use libp2p::StreamProtocol;

use super::{FeedSync, neighbours};

const PROTOCOL: StreamProtocol = StreamProtocol::new(SHARED_FILES);
const MIN_PAUSE: Duration = Duration::from_secs(2);
/// During an import, each comparison sends all IDs again. This keeps them below 2 kB/s.
const PAUSE_PER_VIDEO: Duration = Duration::from_millis(5);

/// The comparison with one member.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Progress {
    /// Set by each exchange of neighbours and cleared by a failure.
    pub(super) responds: bool,
    is_compared: bool,
    /// The [`in_place_version`] that was compared.
    version: Option<u64>,
}

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |node, theirs| respond(serving.clone(), node, theirs);
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the comparison of files: {error}");
    }
    sync.spawn(|sync| async move {
        loop {
            let blobs = sync.deps().catalogue.blobs();
            tokio::time::sleep(MIN_PAUSE + PAUSE_PER_VIDEO * blobs.packs().index().headers().len() as u32)
                .await;
            let nodes: Vec<_> = sync.asked().keys().copied().collect();
            for node in nodes {
                compare_if_changed(&sync, node).await;
            }
        }
    });
}

/// Compares the files with a member that was not asked since this node started. Call it before its copies are counted.
pub(super) async fn compare_once(sync: &FeedSync, node: NodeId) {
    if !progress(sync, &node).is_compared {
        compare_if_changed(sync, node).await;
    }
}

async fn compare_if_changed(sync: &FeedSync, node: NodeId) {
    let (deps, last) = (sync.deps(), progress(sync, &node));
    if !last.responds || !deps.groups.is_fellow(&node) || !deps.net.peers().contains_key(&node) {
        return;
    }
    let version = in_place_version(deps.catalogue.blobs());
    let is_neighbour = deps.catalogue.copies().stores.are_shared(&node, &deps.catalogue.me());
    if (last.is_compared && last.version == version) || (version.is_none() && !is_neighbour) {
        return;
    }
    let next = match compare(sync, node).await {
        Ok(()) => Progress { is_compared: true, version, ..last },
        Err(error) => {
            tracing::debug!(%node, "could not check whether a member uses this node's files: {error}");
            Progress::default()
        }
    };
    sync.asked().entry(node).or_default().files = next;
}

fn progress(sync: &FeedSync, node: &NodeId) -> Progress {
    sync.asked().get(node).map(|asked| asked.files).unwrap_or_default()
}

async fn compare(sync: &FeedSync, node: NodeId) -> Result<()> {
    let mut files = file_ids(sync.deps().catalogue.blobs()).await?;
    if files.len() > MAX_FILES {
        // One common file is enough to show shared storage.
        tracing::info!(%node, files = files.len(), "comparing only {MAX_FILES} of this node's files with those of a member");
    }
    files.truncate(MAX_FILES);
    let response = sync.deps().net.previews().request(&node, PROTOCOL, &FileIds { files }).await;
    let SharedFiles { shared } = response.context("no response")?;
    save(sync, &node, shared).await?;
    // Each side still has the earlier report of the other.
    neighbours::exchange(sync, node).await
}

async fn respond(sync: FeedSync, node: NodeId, theirs: FileIds) -> Option<SharedFiles> {
    if !sync.deps().groups.is_fellow(&node) {
        return None;
    }
    if let Err(error) = save_member_files(sync.deps().catalogue.blobs(), &node, &theirs.files).await {
        tracing::debug!(%node, "could not save the list of a member's files: {error}");
    }
    let ours = BTreeSet::from_iter(file_ids(sync.deps().catalogue.blobs()).await.ok()?);
    let shared = theirs.files.iter().any(|file| ours.contains(file));
    save(&sync, &node, shared).await.ok().map(|()| SharedFiles { shared })
}

async fn save(sync: &FeedSync, node: &NodeId, is_shared: bool) -> Result<()> {
    sync.deps().catalogue.blobs().neighbours().set_shares_files(node, is_shared)?;
    neighbours::search(sync).await
}
