//! Sends the maps of a video to a node that may get all of its blobs. Maps have bytes of the video, and no paths.

use std::{sync::Arc, time::Duration};

use anyhow::{Result, anyhow};
use futures::{AsyncWriteExt, StreamExt};
use horahora_protocol::{
    Cid, NodeId,
    manifest::Manifest,
    maps::{MAPS, Maps, MapsRequest},
    message::{Answer, Message},
};
use horahora_storage::{blobs::packs::maps_for_peer, tables::CHECKED_CAPTURES};
use horahora_system::tasks::Tasks;
use libp2p::{Stream, StreamProtocol};
use tokio::{sync::Semaphore, time::timeout};

use super::BlobProvider;
use crate::{Net, REQUEST_LIMIT, codec, node_id, streams::Control};

/// Maximum number of responses in memory. Strangers have their own share, so that slow ones never delay members.
const FOR_MEMBERS: usize = 12;
const FOR_STRANGERS: usize = 4;
/// A request that waits longer for its turn is refused. Its node then asks another holder, or cuts the segments itself.
const TURN_LIMIT: Duration = Duration::from_secs(5);

pub(super) fn start(control: &Control, net: &Net, tasks: &Tasks) -> Result<()> {
    let incoming = control
        .accept(StreamProtocol::new(MAPS))
        .map_err(|error| anyhow!("could not serve maps: {error}"))?;
    let (members, strangers) =
        (Arc::new(Semaphore::new(FOR_MEMBERS)), Arc::new(Semaphore::new(FOR_STRANGERS)));
    let net = net.clone();
    let serve = incoming.for_each_concurrent(None, move |(peer, stream)| {
        let (net, members, strangers) = (net.clone(), Arc::clone(&members), Arc::clone(&strangers));
        async move {
            let Some(node) = node_id(&peer) else { return };
            let turns = if net.blob_provider().is_fellow(&node) { members } else { strangers };
            if net.serves(&node).await
                && let Ok(Ok(_turn)) = timeout(TURN_LIMIT, turns.acquire_owned()).await
            {
                respond(&net, node, stream).await;
            }
        }
    });
    tasks.spawn("maps", serve);
    Ok(())
}

async fn respond(net: &Net, node: NodeId, mut stream: Stream) -> Option<()> {
    let request: MapsRequest = timeout(REQUEST_LIMIT, codec::read(&mut stream)).await.ok()?.ok()?;
    let traffic = net.traffic();
    if !traffic.limits().gives(false) {
        return None;
    }
    let maps = encoded_maps(net.blob_provider(), &node, request.manifest).await?;
    let answer = Answer { id: 1, bytes: Some(maps.len() as u64) };
    timeout(REQUEST_LIMIT, codec::write(&mut stream, &answer)).await.ok()?.ok()?;
    for piece in maps.chunks(traffic.limits().piece()) {
        traffic.limits().wait_to_send(piece.len(), false).await;
        timeout(REQUEST_LIMIT, stream.write_all(piece)).await.ok()?.ok()?;
        traffic.sent(&node, piece.len());
    }
    timeout(REQUEST_LIMIT, stream.close()).await.ok()?.ok()
}

async fn encoded_maps(provider: &BlobProvider, node: &NodeId, cid: Cid) -> Option<Vec<u8>> {
    if !provider.gives(node, cid, cid).await || provider.is_concealed(&cid).await {
        return None;
    }
    let manifest = Manifest::decode(&provider.read(cid, &cid).await?).ok()?;
    let is_checked = || {
        matches!(provider.catalogue.store.get(&CHECKED_CAPTURES, &manifest.capture.to_bytes()), Ok(Some(_)))
    };
    // An earlier release may have merged the originals out of sync.
    if (manifest.original.len() > 1 && !is_checked())
        || manifest.blobs().iter().any(|blob| provider.is_kept_back(node, &blob.cid))
    {
        return None;
    }
    let encoded = maps_for_peer(&provider.blobs, &manifest).await?.encode();
    (encoded.len() as u64 <= Maps::max_bytes(&manifest)).then_some(encoded)
}
