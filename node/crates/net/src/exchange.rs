//! Fetches blobs: one long-lived stream per node with several requests at once. Every blob is verified.
//!
//! A link is a task that writes requests to the stream and reads the answers. It ends with the stream, and the next
//! request opens a new one.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{AsyncReadExt, AsyncWriteExt};
use horahora_protocol::{
    Cid, NodeId, limits,
    message::{self, Answer, Want},
};
use horahora_storage::blobs::Buffer;
use horahora_system::tasks::Tasks;
use libp2p::{Stream, StreamProtocol};
use libp2p_stream::Control;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot},
    time::{sleep, timeout},
};

use super::{Offence, Traffic, codec, misbehaviour::of_io, peer_id};

/// Maximum number of simultaneous requests per link: enough for the bandwidth-delay product of a distant node with 1
/// MiB blobs.
const PARALLEL: usize = 16;
/// Maximum time to open a stream, including the connection.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time without data from a peer that still has requests to answer.
const READ_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of bytes read at once. Hashing is faster with large pieces.
const PIECE: usize = 64 << 10;
/// Minimum number of bytes that must arrive within [`READ_TIMEOUT`].
const MIN_PROGRESS: usize = 8 << 10;
/// Number of attempts to open a stream, and the delay between them. A busy peer may drop a new stream, or the stream
/// was opened on a connection that a direct one is just replacing.
const ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Reason why a blob could not be fetched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum BlobFailure {
    #[error("the node does not have this blob")]
    Missing,
    /// The node is not reachable, or the connection broke.
    #[error("the node is not reachable")]
    Gone,
    /// The node violated the protocol.
    #[error("the node sent invalid data ({})", .0.name())]
    Bad(Offence),
}

/// Handle to the links with all nodes. Cheap to clone.
#[derive(Clone)]
pub(super) struct Links {
    control: Control,
    open: Arc<Mutex<BTreeMap<NodeId, Link>>>,
    traffic: Traffic,
    tasks: Tasks,
}

#[derive(Debug, Clone)]
struct Link {
    orders: mpsc::Sender<Order>,
    room: Arc<Semaphore>,
}

#[derive(Debug)]
enum Order {
    Fetch(Fetch),
    Cancel(u32),
}

#[derive(Debug)]
struct Fetch {
    cid: Cid,
    of: Cid,
    bytes: Option<u64>,
    urgent: bool,
    id: oneshot::Sender<u32>,
    reply: oneshot::Sender<Result<Bytes, BlobFailure>>,
    place: OwnedSemaphorePermit,
}

/// Unanswered request on a link.
#[derive(Debug)]
struct Pending {
    cid: Cid,
    bytes: Option<u64>,
    reply: oneshot::Sender<Result<Bytes, BlobFailure>>,
    /// Released when the request is answered, even if it was cancelled, because the peer also counts it until then.
    _place: OwnedSemaphorePermit,
}

type Waiting = Arc<Mutex<BTreeMap<u32, Pending>>>;

impl Links {
    pub(super) fn new(control: Control, traffic: Traffic, tasks: Tasks) -> Self {
        Self { control, open: Arc::default(), traffic, tasks }
    }

    pub(super) fn forget(&self, node: &NodeId) {
        self.open.lock().remove(node);
    }

    /// Fetches one blob from one node. Dropping the future cancels the request.
    pub(super) async fn fetch(
        &self,
        node: &NodeId,
        cid: Cid,
        of: Cid,
        bytes: Option<u64>,
        urgent: bool,
    ) -> Result<Bytes, BlobFailure> {
        for time in 0..ATTEMPTS {
            if time > 0 {
                sleep(RETRY_DELAY).await;
            }
            let link = self.link(node);
            let Ok(place) = Arc::clone(&link.room).acquire_owned().await else { continue };
            let (tell_id, id) = oneshot::channel();
            let (reply, response) = oneshot::channel();
            let fetch = Fetch { cid, of, bytes, urgent, id: tell_id, reply, place };
            if link.orders.send(Order::Fetch(fetch)).await.is_err() {
                self.drop_link(node, &link);
                continue;
            }
            let mut cancel = CancelOnDrop { orders: link.orders.clone(), id: None };
            cancel.id = id.await.ok();
            match response.await {
                Ok(done) => {
                    cancel.id = None;
                    if done == Err(BlobFailure::Gone) {
                        self.drop_link(node, &link);
                    }
                    return done;
                }
                // The stream ended before the answer arrived.
                Err(_) => self.drop_link(node, &link),
            }
        }
        Err(BlobFailure::Gone)
    }

    fn link(&self, node: &NodeId) -> Link {
        let mut links = self.open.lock();
        if let Some(link) = links.get(node).filter(|link| !link.orders.is_closed()) {
            return link.clone();
        }
        let (orders, inbox) = mpsc::channel(PARALLEL);
        let link = Link { orders, room: Arc::new(Semaphore::new(PARALLEL)) };
        links.insert(*node, link.clone());
        let (control, traffic, node) = (self.control.clone(), self.traffic.clone(), *node);
        self.tasks.spawn("link", run(control, node, inbox, traffic));
        link
    }

    fn drop_link(&self, node: &NodeId, link: &Link) {
        let mut links = self.open.lock();
        if links.get(node).is_some_and(|known| known.orders.same_channel(&link.orders)) {
            links.remove(node);
        }
    }
}

/// Cancels a request when it is dropped.
struct CancelOnDrop {
    orders: mpsc::Sender<Order>,
    id: Option<u32>,
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        if let Some(id) = self.id {
            let _ = self.orders.try_send(Order::Cancel(id));
        }
    }
}

async fn run(mut control: Control, node: NodeId, mut inbox: mpsc::Receiver<Order>, traffic: Traffic) {
    let opening = control.open_stream(peer_id(&node), StreamProtocol::new(message::BLOBS));
    let stream: Stream = match timeout(OPEN_TIMEOUT, opening).await {
        Ok(Ok(stream)) => stream,
        // The waiting callers retry.
        Ok(Err(error)) => return tracing::debug!("could not open a stream for blobs: {error}"),
        Err(_) => return refuse_all(&mut inbox),
    };
    let waiting = Waiting::default();
    let (reader, writer) = stream.split();
    tokio::select! {
        () = write(writer, &mut inbox, &waiting) => {}
        failure = read(reader, &node, &waiting, &traffic) => {
            // The request that was being answered fails with the offence, and the others only with the end of the
            // stream.
            if let Some((id, reason)) = failure {
                for (waits, pending) in std::mem::take(&mut *waiting.lock()) {
                    let message = if waits == id { BlobFailure::Bad(reason) } else { BlobFailure::Gone };
                    let _ = pending.reply.send(Err(message));
                }
            }
        }
    }
    // The stream broke without an offence, for example because a direct connection replaced a relayed one. The waiting
    // callers retry.
    waiting.lock().clear();
}

/// Fails all requests because the node does not answer.
fn refuse_all(inbox: &mut mpsc::Receiver<Order>) {
    inbox.close();
    while let Ok(order) = inbox.try_recv() {
        if let Order::Fetch(fetch) = order {
            let _ = fetch.reply.send(Err(BlobFailure::Gone));
        }
    }
}

async fn write(
    mut stream: impl futures::AsyncWrite + Unpin + Send,
    inbox: &mut mpsc::Receiver<Order>,
    waiting: &Waiting,
) {
    let mut next = 0_u32;
    while let Some(order) = inbox.recv().await {
        let want = match order {
            Order::Fetch(Fetch { cid, of, bytes, urgent, id, reply, place }) => {
                next = next.wrapping_add(1);
                waiting.lock().insert(next, Pending { cid, bytes, reply, _place: place });
                // The caller may have been dropped meanwhile.
                let _ = id.send(next);
                Want::Blob { id: next, cid, of, urgent }
            }
            Order::Cancel(id) => {
                // A blob that is already being sent is read and discarded, so its place stays taken until then.
                Want::Cancel { id }
            }
        };
        let written = async {
            codec::write(&mut stream, &want).await?;
            stream.flush().await
        };
        if !matches!(timeout(READ_TIMEOUT, written).await, Ok(Ok(()))) {
            return;
        }
    }
}

/// Reads answers until the stream ends. Returns the request with an invalid answer, and the offence.
async fn read(
    mut stream: impl futures::AsyncRead + Unpin + Send,
    node: &NodeId,
    waiting: &Waiting,
    traffic: &Traffic,
) -> Option<(u32, Offence)> {
    loop {
        let response: Answer = match timeout(READ_TIMEOUT, codec::read(&mut stream)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => return blame(waiting, of_io(&error)?),
            Err(_) if waiting.lock().is_empty() => continue,
            Err(_) => return blame(waiting, Offence::Stalled),
        };
        if response.id == 0 {
            continue;
        }
        let Some(expected) = waiting.lock().get(&response.id).map(|pending| (pending.cid, pending.bytes))
        else {
            // There is no request with this id.
            return blame(waiting, Offence::Malformed);
        };
        let Some(bytes) = response.bytes else {
            reply(waiting, response.id, Err(BlobFailure::Missing));
            continue;
        };
        let (cid, size) = expected;
        if size.is_some_and(|size| size != bytes) || bytes > limits::BLOB_BYTES as u64 {
            return Some((response.id, Offence::WrongSize));
        }
        match body(&mut stream, node, bytes, traffic).await {
            Ok((hash, blob)) if hash.as_bytes() == cid.hash() => {
                traffic.received_blob(node);
                reply(waiting, response.id, Ok(blob));
            }
            Ok(_) => return Some((response.id, Offence::WrongBytes)),
            Err(Some(reason)) => return Some((response.id, reason)),
            Err(None) => return None,
        }
    }
}

/// Reads and hashes a blob. A link needs memory for only one blob at a time.
async fn body(
    stream: &mut (impl futures::AsyncRead + Unpin + Send),
    node: &NodeId,
    bytes: u64,
    traffic: &Traffic,
) -> Result<(blake3::Hash, Bytes), Option<Offence>> {
    let total = usize::try_from(bytes).map_err(|_| Some(Offence::WrongSize))?;
    let (mut hash, mut blob) = (blake3::Hasher::new(), Buffer::new(total));
    for piece in blob.chunks_mut(PIECE) {
        traffic.limits().wait_to_receive(piece.len()).await;
        for part in piece.chunks_mut(MIN_PROGRESS) {
            match timeout(READ_TIMEOUT, stream.read_exact(part)).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(None),
                Err(_) => return Err(Some(Offence::Stalled)),
            }
        }
        hash.update(piece);
        traffic.received(node, piece.len());
    }
    Ok((hash.finalize(), blob.into()))
}

/// Attributes an unreadable answer to the oldest request.
fn blame(waiting: &Waiting, reason: Offence) -> Option<(u32, Offence)> {
    waiting.lock().keys().next().map(|id| (*id, reason))
}

fn reply(waiting: &Waiting, id: u32, done: Result<Bytes, BlobFailure>) {
    if let Some(pending) = waiting.lock().remove(&id) {
        // The caller may have been dropped.
        let _ = pending.reply.send(done);
    }
}
