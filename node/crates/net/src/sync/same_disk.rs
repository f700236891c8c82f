//! Finds the members whose data is on this node's disk. They become neighbours.

use anyhow::{Result, bail};
use horahora_protocol::{
    NodeId,
    neighbours::{DiskTags, MAX_DISKS, SAME_DISK, SameDisk},
};
use horahora_system::{clock, linux::disks::boot_secret, tasks::spawn_blocking};
use libp2p::StreamProtocol;

use super::{FeedSync, neighbours};
use crate::preview::NoResponse;

const PROTOCOL: StreamProtocol = StreamProtocol::new(SAME_DISK);

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |node, theirs| respond(serving.clone(), node, theirs);
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the comparison of disks: {error}");
    }
}

/// Compares the disks with a member. After a refusal, the earlier result stays.
pub(super) async fn compare(sync: &FeedSync, node: NodeId) -> Result<()> {
    let (deps, nonce) = (sync.deps(), u64::from_le_bytes(clock::random()));
    let tags = tags(sync, (deps.net.me(), node), nonce).await?;
    let request = DiskTags { nonce, tags, domain: deps.share.domain.clone() };
    match deps.net.previews().exchange(&node, PROTOCOL, &request).await {
        Ok(SameDisk { shared }) => save(sync, &node, shared).await,
        Err(NoResponse::Refused) => Ok(()),
        Err(NoResponse::Unreachable) => bail!("no response"),
    }
}

async fn respond(sync: FeedSync, node: NodeId, theirs: DiskTags) -> Option<SameDisk> {
    let deps = sync.deps();
    if !deps.groups.is_fellow(&node) {
        return None;
    }
    let ours = tags(&sync, (node, deps.net.me()), theirs.nonce).await.ok()?;
    let shared = theirs.is_one_copy(&ours, &deps.share.domain);
    save(&sync, &node, shared).await.ok().map(|()| SameDisk { shared })
}

async fn tags(sync: &FeedSync, (sender, receiver): (NodeId, NodeId), nonce: u64) -> Result<Vec<u64>> {
    let blobs = sync.deps().catalogue.blobs().clone();
    let disks = spawn_blocking(move || blobs.neighbours().disks()).await??;
    // Without the secret, a tag would reveal the name of its disk.
    let Ok(secret) = boot_secret() else { return Ok(Vec::new()) };
    let tag = |disk: &String| DiskTags::tag(&secret, (&sender, &receiver), nonce, disk);
    Ok(disks.iter().take(MAX_DISKS).map(tag).collect())
}

async fn save(sync: &FeedSync, node: &NodeId, is_shared: bool) -> Result<()> {
    let catalogue = &sync.deps().catalogue;
    catalogue.blobs().neighbours().set_shares_disk(node, is_shared)?;
    // A search lists the folder, and perhaps a bucket.
    if catalogue.copies().stores.reported_by(&catalogue.me()).contains(node) != is_shared {
        neighbours::search(sync).await?;
    }
    Ok(())
}
