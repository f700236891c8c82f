//! Finds the nodes that share this node's storage, and exchanges such findings with members.

use anyhow::Result;
use horahora_protocol::{
    Cid, Codec, NodeId,
    entry::{Body, kind_of},
    neighbours::{MAX_NEIGHBOURS, NEIGHBOURS, Neighbours},
};
use horahora_system::clock;
use libp2p::StreamProtocol;

use super::FeedSync;

const PROTOCOL: StreamProtocol = StreamProtocol::new(NEIGHBOURS);

/// Minimum interval between two exchanges on one connection.
const EXCHANGE_MS: u64 = 60_000;
/// Number of latest entries of a feed among which one is chosen that only its author stores.
const LATEST_ENTRIES: usize = 8;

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
        let is_done = exchange(sync, node).await.unwrap_or_else(|error| {
            tracing::debug!(%node, "could not check whether a member shares this node's storage: {error}");
            true
        });
        if is_done {
            sync.asked().entry(node).or_default().neighbours = now;
        }
    }
}

/// Returns false if the node is still joining: it does not respond, and has no entry to be recognised by.
pub(super) async fn exchange(sync: &FeedSync, node: NodeId) -> Result<bool> {
    let (deps, ours) = (sync.deps(), own(sync));
    let neighbours = deps.catalogue.blobs().neighbours();
    let is_marked = ours.nodes.contains(&node);
    let Some(theirs) = deps.net.previews().request(&node, PROTOCOL, &ours).await else {
        let entries = entries_of(sync, &node)?;
        for entry in &entries {
            if !is_marked && neighbours.recognise(&node, entry).await? {
                search(sync).await?;
            }
        }
        return Ok(!entries.is_empty());
    };
    sync.asked().entry(node).or_default().files.responds = true;
    if !receive(sync, node, theirs).await? && is_marked {
        // The node has just searched its storage for this node's mark.
        neighbours.remove(&node).await?;
        search(sync).await?;
    }
    Ok(true)
}

async fn respond(sync: FeedSync, node: NodeId, theirs: Neighbours) -> Option<Neighbours> {
    if !sync.deps().groups.is_fellow(&node) {
        return None;
    }
    sync.asked().entry(node).or_default().files.responds = true;
    receive(&sync, node, theirs).await.ok().map(|_| own(&sync))
}

/// Saves the report of a node. Returns whether it names this node.
async fn receive(sync: &FeedSync, node: NodeId, theirs: Neighbours) -> Result<bool> {
    let catalogue = &sync.deps().catalogue;
    let names_me = theirs.nodes.contains(&catalogue.me());
    catalogue.copies().stores.report(node, theirs.nodes.into_iter().collect())?;
    if names_me && !own(sync).nodes.contains(&node) {
        search(sync).await?;
    }
    Ok(names_me)
}

pub(super) async fn search(sync: &FeedSync) -> Result<()> {
    let catalogue = &sync.deps().catalogue;
    let found = catalogue.blobs().neighbours().find().await?;
    Ok(catalogue.copies().stores.report(catalogue.me(), found)?)
}

fn own(sync: &FeedSync) -> Neighbours {
    let catalogue = &sync.deps().catalogue;
    let found = catalogue.copies().stores.reported_by(&catalogue.me());
    Neighbours { nodes: found.into_iter().take(MAX_NEIGHBOURS).collect() }
}

/// A recent entry of a node in each group. Changes of a group are left out, because every member stores them as blobs.
fn entries_of(sync: &FeedSync, node: &NodeId) -> Result<Vec<Cid>> {
    let (feeds, mut entries) = (&sync.deps().feeds, Vec::new());
    for group in sync.deps().groups.joined() {
        let latest = feeds.remote_heads(&group)?.into_iter().rfind(|(feed, _)| feed.node == *node);
        let Some((feed, head)) = latest else { continue };
        let mut blocks =
            (0..=head.seq).rev().take(LATEST_ENTRIES).filter_map(|seq| feeds.entry(&feed, seq).ok()?);
        let block = blocks.find(|block| kind_of(block).is_some_and(|kind| !Body::is_fact(&kind)));
        entries.extend(block.map(|block| Cid::of(Codec::DagCbor, &block)));
    }
    Ok(entries)
}
