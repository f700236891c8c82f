//! The protocol for encrypted copies, and the way from requests for blobs and proofs to ciphertexts. A higher layer
//! decides all responses.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Weak},
    time::Duration,
};

use anyhow::{Result, anyhow};
use bytes::Bytes;
use futures::{AsyncWriteExt, StreamExt, future::BoxFuture};
use horahora_protocol::{
    Cid, Codec, NodeId,
    encrypted::message::{self, Refusal, Request, Response},
};
use horahora_system::tasks::Tasks;
use libp2p::{Stream, StreamProtocol};
use libp2p_stream::OpenStreamError;
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::{AskError, REQUEST_LIMIT, codec, node_id, peer_id, streams::Control};

const PROTOCOL: StreamProtocol = StreamProtocol::new(message::PROTOCOL);
/// Maximum number of requests of one node that are answered at once.
const STREAMS_PER_PEER: usize = 8;
/// Time for which a request waits while this node starts.
const START_LIMIT: Duration = Duration::from_secs(10);
/// Number of attempts, and the delay between them. A busy peer may drop a new stream.
const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The reason for reading a ciphertext.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The other node fetches it.
    Send,
    /// The other node requests a proof that this one stores it.
    Prove,
}

/// The owner and the keeper in this node. In all methods, `cid` is the encrypted manifest `of` or one of its ciphertexts.
pub trait Handler: Send + Sync {
    /// Responds to any node, also to a stranger.
    fn answer(&self, from: NodeId, request: Request) -> BoxFuture<'_, Response>;

    /// A verified ciphertext, if `node` may have it.
    fn read(&self, node: NodeId, of: Cid, cid: Cid, purpose: Purpose) -> BoxFuture<'_, Option<Bytes>>;

    /// Whether this node has frozen the key of another one, because a thief may have it.
    fn is_frozen(&self, node: &NodeId) -> bool;

    /// A ciphertext of this node's own object, to compare a keeper's proof with.
    fn expected(&self, of: Cid, cid: Cid) -> BoxFuture<'_, Option<Bytes>>;
}

/// Whether a blob is requested as part of an encrypted copy. Plain manifests and captures are never raw blobs.
pub(crate) fn is_encrypted(of: &Cid) -> bool {
    of.codec() == Codec::Raw
}

/// The place of the [`Handler`], which starts after the network. The reference is weak, because the handler has the network.
#[derive(Clone, Default)]
pub(crate) struct Slot(watch::Sender<Option<Weak<dyn Handler>>>);

impl fmt::Debug for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Slot")
    }
}

impl Slot {
    pub(crate) fn fill(&self, handler: Arc<dyn Handler>, tasks: &Tasks) {
        self.0.send_replace(Some(Arc::downgrade(&handler)));
        tasks.spawn("encrypted-handler", async move {
            let _alive = handler;
            std::future::pending::<()>().await;
        });
    }

    /// `None` while the node stops, or if it starts slowly.
    pub(crate) async fn get(&self) -> Option<Arc<dyn Handler>> {
        let mut slot = self.0.subscribe();
        let filled = timeout(START_LIMIT, slot.wait_for(Option::is_some)).await.ok()?.ok()?;
        filled.as_ref()?.upgrade()
    }
}

/// Accepts the protocol from the first connection on. Otherwise a starting node would look like an earlier version.
pub(crate) fn start(control: &Control, slot: Slot, tasks: &Tasks) -> Result<()> {
    let mut incoming =
        control.accept(PROTOCOL).map_err(|error| anyhow!("could not serve encrypted copies: {error}"))?;
    let (streams, spawner) = (Arc::new(Mutex::new(BTreeMap::<NodeId, usize>::new())), tasks.clone());
    tasks.spawn("encrypted", async move {
        while let Some((peer, stream)) = incoming.next().await {
            let Some(node) = node_id(&peer) else { continue };
            if streams.lock().get(&node).is_some_and(|open| *open >= STREAMS_PER_PEER) {
                continue;
            }
            *streams.lock().entry(node).or_default() += 1;
            let (slot, streams) = (slot.clone(), Arc::clone(&streams));
            spawner.spawn("encrypted-one", async move {
                respond(&slot, node, stream).await;
                streams.lock().retain(|other, open| {
                    *open -= usize::from(*other == node);
                    *open > 0
                });
            });
        }
    });
    Ok(())
}

async fn respond(slot: &Slot, node: NodeId, mut stream: Stream) {
    let Ok(Ok(request)) = timeout(REQUEST_LIMIT, codec::read(&mut stream)).await else { return };
    // Without a time limit, so that a slow disk never leaves a change half done.
    let response = match slot.get().await {
        Some(handler) => handler.answer(node, request).await,
        None => Response::Refused(Refusal::Unavailable),
    };
    let send = async {
        codec::write(&mut stream, &response).await?;
        stream.close().await
    };
    // The other node repeats its request.
    let _ = timeout(REQUEST_LIMIT, send).await;
}

pub(crate) async fn ask(control: &Control, node: &NodeId, request: &Request) -> Result<Response, AskError> {
    let attempts = async {
        for _ in 0..ATTEMPTS {
            match control.open_stream(peer_id(node), PROTOCOL).await {
                Ok(stream) => {
                    if let Ok(response) = exchange(stream, request).await {
                        return Ok(response);
                    }
                }
                Err(OpenStreamError::UnsupportedProtocol(_)) => return Err(AskError::Foreign),
                Err(_) => {}
            }
            sleep(RETRY_DELAY).await;
        }
        Err(AskError::Gone)
    };
    timeout(REQUEST_LIMIT, attempts).await.map_err(|_| AskError::Late)?
}

async fn exchange(mut stream: Stream, request: &Request) -> std::io::Result<Response> {
    codec::write(&mut stream, request).await?;
    stream.flush().await?;
    codec::read(&mut stream).await
}
