//! Lets the holder of a video encode a lower quality, so that only the small segments cross its connection.
//!
//! Such segments have no address to verify. They are therefore taken only from members, and never stored.

use std::{sync::Arc, time::Duration};

use anyhow::{Result, anyhow};
use bytes::Bytes;
use futures::{AsyncReadExt, AsyncWriteExt, StreamExt, future::BoxFuture};
use horahora_protocol::{
    NodeId, limits,
    message::Answer,
    transfer::{TRANSCODE, TranscodeRequest},
};
use horahora_system::{boxed, tasks::Tasks};
use libp2p::{Stream, StreamProtocol};
use tokio::{sync::Semaphore, time::timeout};

use super::{Net, REQUEST_LIMIT, codec, exchange, node_id, peer_id, serve::Pacer};

const PROTOCOL: StreamProtocol = StreamProtocol::new(TRANSCODE);
/// After this time without a response, the viewer's node fetches the stored segment.
const ENCODE_LIMIT: Duration = Duration::from_secs(45);
/// Further requests are refused at once, so that their viewers need not wait for the stored segment.
const MAX_STREAMS: usize = 8;

/// Encodes a segment, or refuses to.
pub type Encoder = Arc<dyn Fn(TranscodeRequest) -> BoxFuture<'static, Option<Bytes>> + Send + Sync>;

/// Starts to encode for members.
///
/// # Errors
/// If the protocol is already being served.
pub fn serve(net: &Net, encoder: Encoder, tasks: &Tasks) -> Result<()> {
    let incoming = net.0.streams.accept(PROTOCOL).map_err(|error| anyhow!("{error}"))?;
    let (net, slots) = (net.clone(), Arc::new(Semaphore::new(MAX_STREAMS)));
    let serve = incoming.for_each_concurrent(None, move |(peer, stream)| {
        let (net, encoder, slots) = (net.clone(), Arc::clone(&encoder), Arc::clone(&slots));
        async move {
            if let Some(node) = node_id(&peer).filter(|node| net.blob_provider().is_fellow(node))
                && let Ok(_slot) = slots.try_acquire()
            {
                respond(&net, node, stream, &encoder).await;
            }
        }
    });
    tasks.spawn("transcode", serve);
    Ok(())
}

async fn respond(net: &Net, node: NodeId, mut stream: Stream, encoder: &Encoder) -> Option<()> {
    let request: TranscodeRequest = timeout(REQUEST_LIMIT, codec::read(&mut stream)).await.ok()?.ok()?;
    let (provider, manifest) = (net.blob_provider(), request.manifest);
    if !provider.gives(&node, manifest, manifest).await || provider.is_concealed(&manifest).await {
        return None;
    }
    // The other node closes the stream when it has the segment, or when its viewer has left.
    let mut end = [0];
    let segment = tokio::select! {
        segment = encoder(request) => segment?,
        _ = stream.read(&mut end) => return None,
    };
    let _viewer = net.traffic().limits().viewer();
    Pacer::new(net, node).send(&mut stream, 1, Some(segment), || true).await.ok()?;
    stream.close().await.ok()?;
    timeout(REQUEST_LIMIT, stream.read(&mut end)).await.ok().map(drop)
}

/// Gets a segment from a member. Released nodes do not know the protocol.
#[boxed]
pub async fn request(net: &Net, node: NodeId, request: &TranscodeRequest) -> Option<Bytes> {
    if !net.blob_provider().is_fellow(&node) {
        return None;
    }
    let ask = async {
        let mut stream = net.0.streams.open_stream(peer_id(&node), PROTOCOL).await.ok()?;
        codec::write(&mut stream, request).await.ok()?;
        stream.flush().await.ok()?;
        let response: Answer = codec::read(&mut stream).await.ok()?;
        Some((stream, response.bytes.filter(|bytes| *bytes <= limits::BLOB_BYTES as u64)?))
    };
    let (mut stream, bytes) = timeout(ENCODE_LIMIT, ask).await.ok()??;
    let (_, segment) = exchange::body(&mut stream, &node, bytes, net.traffic(), |_| {}).await.ok()?;
    let _ = stream.close().await;
    Some(segment)
}
