//! Finds the nodes that share this node's storage, and exchanges such findings with members.

use anyhow::{Context as _, Result};
use horahora_protocol::{
    NodeId,
    neighbours::{MAX_NEIGHBOURS, NEIGHBOURS, Neighbours},
};
use horahora_system::clock;
use libp2p::StreamProtocol;

use super::{FeedSync, same_disk};

const PROTOCOL: StreamProtocol = StreamProtocol::new(NEIGHBOURS);

/// Minimum interval between two exchanges on one connection.
const EXCHANGE_MS: u64 = 60_000;

pub(super) fn start(sync: &FeedSync) {
    let (deps, serving) = (sync.deps(), sync.clone());
    let respond = move |node, theirs| respond(serving.clone(), node, theirs);
    if let Err(error) = deps.net.previews().accept(PROTOCOL, respond, &deps.tasks) {
        tracing::error!("could not offer the list of nodes that share this node's storage: {error}");
    }
    sync.spawn(|sync| async move {
        loop {
            // A new neighbour in the same group reports itself sooner.
            tokio::time::sleep(clock::until_maintenance()).await;
            if let Err(error) = search(&sync).await {
                tracing::debug!("could not look for other nodes on this node's storage: {error}");
            }
        }
    });
}

/// Exchanges neighbours with a member. Call it before the member's copies are counted.
pub(super) async fn compare_neighbours(sync: &FeedSync, node: NodeId) {
    let (deps, now) = (sync.deps(), clock::now());
    let last = sync.asked().entry(node).or_default().neighbours;
    let is_new = deps.net.peers().get(&node).is_some_and(|peer| peer.since > last);
    if deps.groups.is_fellow(&node) && (is_new || now.ms_since(last) > EXCHANGE_MS) {
        match same_disk::compare(sync, node).await.and(exchange(sync, node).await) {
            Ok(()) => sync.asked().entry(node).or_default().neighbours = now,
            Err(error) => {
                tracing::debug!(%node, "could not check whether a member shares this node's storage: {error}");
            }
        }
    }
}

/// Fails while the node is still joining, because it does not respond until then.
pub(super) async fn exchange(sync: &FeedSync, node: NodeId) -> Result<()> {
    let (deps, ours) = (sync.deps(), own(sync, &node));
    let neighbours = deps.catalogue.blobs().neighbours();
    let is_marked = ours.nodes.contains(&node);
    let theirs = deps.net.previews().request(&node, PROTOCOL, &ours).await.context("no response")?;
    sync.asked().entry(node).or_default().files.responds = true;
    if !receive(sync, node, theirs).await? && is_marked {
        // The node has just searched its storage for this node's mark.
        neighbours.remove(&node).await?;
        search(sync).await?;
    }
    Ok(())
}

async fn respond(sync: FeedSync, node: NodeId, theirs: Neighbours) -> Option<Neighbours> {
    if !sync.deps().groups.is_fellow(&node) {
        return None;
    }
    sync.asked().entry(node).or_default().files.responds = true;
    receive(&sync, node, theirs).await.ok().map(|_| own(&sync, &node))
}

/// Saves the report of a node. Returns whether it names this node.
async fn receive(sync: &FeedSync, node: NodeId, theirs: Neighbours) -> Result<bool> {
    let catalogue = &sync.deps().catalogue;
    let names_me = theirs.nodes.contains(&catalogue.me());
    catalogue.copies().stores.report(node, theirs.nodes.into_iter().collect())?;
    if names_me && !own(sync, &node).nodes.contains(&node) {
        search(sync).await?;
    }
    Ok(names_me)
}

pub(super) async fn search(sync: &FeedSync) -> Result<()> {
    let catalogue = &sync.deps().catalogue;
    let found = catalogue.blobs().neighbours().find().await?;
    Ok(catalogue.copies().stores.report(catalogue.me(), found)?)
}

/// The neighbours of which a member may learn.
fn own(sync: &FeedSync, member: &NodeId) -> Neighbours {
    let deps = sync.deps();
    let mut found = deps.catalogue.copies().stores.reported_by(&deps.catalogue.me());
    found.retain(|node| deps.net.introductions().may_name(node, member));
    Neighbours { nodes: found.into_iter().take(MAX_NEIGHBOURS).collect() }
}
