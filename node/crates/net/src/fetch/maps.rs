//! Asks the holders of a video for its maps.

use std::time::Duration;

use futures::AsyncWriteExt;
use horahora_protocol::{
    Cid, NodeId,
    manifest::Manifest,
    maps::{MAPS, Maps, MapsRequest},
    message::{Answer, Message},
};
use horahora_storage::blobs::packs::Hint;
use horahora_system::{boxed, clock};
use libp2p::StreamProtocol;
use tokio::time::timeout;

use super::{DEFAULT_SIZE, Fetch, Source};
use crate::{codec, exchange, peer_id};

/// Number of holders that are asked. Without maps, the copy only takes more work.
const MAX_ASKED: usize = 3;
/// Time limits for the start of a response, and for the rest.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);
const TRANSFER_LIMIT: Duration = Duration::from_secs(120);

/// The maps of the first holder that has some which fit the manifest of `source`.
#[boxed]
pub async fn find_hint(fetch: &Fetch, manifest: &Manifest, source: Source) -> Option<Hint> {
    let cid = source.manifest?;
    fetch.find_senders(cid, 0).await;
    let answers = fetch.0.holders.latest(&cid);
    let most = answers.iter().map(|(_, held)| held.blobs).max().unwrap_or(0);
    let mut nodes = fetch.known_holders(cid, false);
    nodes.sort_unstable();
    nodes.dedup();
    // A node that is still copying the video has no maps.
    nodes.retain(|node| {
        !answers.iter().any(|(holder, held)| holder == node && held.blobs < most)
            && (manifest.original.len() == 1 || may_send_container(fetch, node, &manifest.capture))
    });
    nodes.sort_by_cached_key(|node| fetch.pace(node).rank(true, DEFAULT_SIZE, false, clock::now()));
    nodes.reverse();
    nodes.truncate(MAX_ASKED);
    for node in nodes {
        if let Some(maps) = maps_from(fetch, node, cid, Maps::max_bytes(manifest)).await
            && let Some(hint) = Hint::check(manifest, maps).await
        {
            return Some(hint);
        }
    }
    None
}

/// No signed hash covers the container of a merged file. It is therefore taken only from the node that signed the
/// originals, over a connection that its key authenticates.
fn may_send_container(fetch: &Fetch, node: &NodeId, capture: &Cid) -> bool {
    matches!(fetch.0.catalogue.captures.row(capture), Ok(Some(row)) if row.by == Some(*node))
}

/// Released nodes do not know the protocol.
async fn maps_from(fetch: &Fetch, node: NodeId, manifest: Cid, max_bytes: u64) -> Option<Maps> {
    let net = &fetch.0.net;
    let ask = async {
        let mut stream = net.0.streams.open_stream(peer_id(&node), StreamProtocol::new(MAPS)).await.ok()?;
        codec::write(&mut stream, &MapsRequest { manifest }).await.ok()?;
        stream.close().await.ok()?;
        let answer: Answer = codec::read(&mut stream).await.ok()?;
        Some((stream, answer.bytes.filter(|bytes| *bytes <= max_bytes)?))
    };
    let (mut stream, bytes) = timeout(ANSWER_LIMIT, ask).await.ok()??;
    let body = exchange::body(&mut stream, &node, bytes, net.traffic(), |_| {});
    let (_, encoded) = timeout(TRANSFER_LIMIT, body).await.ok()?.ok()?;
    Maps::decode(&encoded).ok()
}
