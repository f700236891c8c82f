//! Fetches blobs over long-lived streams, with several requests at once. Every blob is verified. Viewers and copies have
//! separate streams to each node, so that a segment never waits behind a copy.
//!
//! A link is a task that writes requests to the stream and reads the answers. It ends with the stream, and the next
//! request opens a new one.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{AsyncReadExt, AsyncWriteExt};
use horahora_protocol::{
    Cid, NodeId, Timestamp, limits,
    message::{Answer, BLOBS, Want},
    step_limit::StepLimit,
    transfer::{Ack, Frame},
};
use horahora_storage::blobs::Buffer;
use horahora_system::{clock, tasks::Tasks};
use libp2p::StreamProtocol;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot, watch},
    time::{sleep, timeout},
};

use super::{Offence, Traffic, codec, misbehaviour::of_io, peer_id, streams::Control};

/// Maximum number of simultaneous requests per link: enough for several small videos from a distant node.
const PARALLEL: StepLimit = StepLimit::new("blob requests per link", 32, 2..=4);
/// Maximum time to open a stream, including the connection.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time without data from a peer that still has requests to answer.
const READ_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of bytes read at once. Hashing is faster with large pieces.
const PIECE: usize = 64 << 10;
/// Minimum number of bytes that must arrive within [`READ_TIMEOUT`].
const MIN_PROGRESS: usize = 8 << 10;
/// Minimum interval between acknowledgements.
const ACK_INTERVAL: Duration = Duration::from_millis(4);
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
    /// By node and urgency.
    open: Arc<Mutex<BTreeMap<(NodeId, bool), Link>>>,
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
    since: Timestamp,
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
        self.open.lock().retain(|(other, _), _| other != node);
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
            let link = self.link(node, urgent);
            let Ok(place) = Arc::clone(&link.room).acquire_owned().await else { continue };
            let (tell_id, id) = oneshot::channel();
            let (reply, response) = oneshot::channel();
            let fetch = Fetch { cid, of, bytes, urgent, id: tell_id, reply, place };
            if link.orders.send(Order::Fetch(fetch)).await.is_err() {
                self.drop_link(&link);
                continue;
            }
            let mut cancel = CancelOnDrop { orders: link.orders.clone(), id: None };
            cancel.id = id.await.ok();
            match response.await {
                Ok(done) => {
                    cancel.id = None;
                    if done == Err(BlobFailure::Gone) {
                        self.drop_link(&link);
                    }
                    return done;
                }
                // The stream ended before the answer arrived.
                Err(_) => self.drop_link(&link),
            }
        }
        Err(BlobFailure::Gone)
    }

    fn link(&self, node: &NodeId, urgent: bool) -> Link {
        let mut links = self.open.lock();
        if let Some(link) = links.get(&(*node, urgent)).filter(|link| !link.orders.is_closed()) {
            return link.clone();
        }
        let (orders, mut inbox) = mpsc::channel(PARALLEL.get());
        let link = Link { orders, room: Arc::new(Semaphore::new(PARALLEL.get())) };
        links.insert((*node, urgent), link.clone());
        let (control, traffic, node) = (self.control.clone(), self.traffic.clone(), *node);
        self.tasks.spawn("link", async move {
            run(control, node, &mut inbox, traffic).await;
            close(&mut inbox, None).await;
        });
        link
    }

    fn drop_link(&self, link: &Link) {
        self.open.lock().retain(|_, known| !known.orders.same_channel(&link.orders));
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

async fn run(control: Control, node: NodeId, inbox: &mut mpsc::Receiver<Order>, traffic: Traffic) {
    let opening = control.open_stream(peer_id(&node), StreamProtocol::new(BLOBS));
    let stream = match timeout(OPEN_TIMEOUT, opening).await {
        Ok(Ok(opened)) => opened,
        // The waiting callers retry.
        Ok(Err(error)) => return tracing::debug!("could not open a stream for blobs: {error}"),
        Err(_) => return close(inbox, Some(BlobFailure::Gone)).await,
    };
    let waiting = Waiting::default();
    let (reader, writer) = stream.split();
    let (received, acks) = watch::channel(Ack::default());
    tokio::select! {
        () = write(writer, inbox, &waiting, acks) => {}
        failure = read(reader, &node, &waiting, &traffic, &received) => {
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

/// Ends the requests that were not sent. Without a failure, their callers retry. Dropping the receiver would miss an order that is
/// just arriving, and its caller would wait forever.
async fn close(inbox: &mut mpsc::Receiver<Order>, failure: Option<BlobFailure>) {
    inbox.close();
    while let Some(order) = inbox.recv().await {
        if let (Order::Fetch(fetch), Some(failure)) = (order, failure) {
            let _ = fetch.reply.send(Err(failure));
        }
    }
}

async fn write(
    mut stream: impl futures::AsyncWrite + Unpin + Send,
    inbox: &mut mpsc::Receiver<Order>,
    waiting: &Waiting,
    mut acks: watch::Receiver<Ack>,
) {
    let mut next = 0_u32;
    loop {
        let ack = async {
            sleep(ACK_INTERVAL).await;
            acks.changed().await.map(|()| *acks.borrow_and_update())
        };
        let frame = tokio::select! {
            Ok(ack) = ack => Frame::Ack(ack),
            order = inbox.recv() => match order {
                Some(order) => Frame::Want(register(order, &mut next, waiting)),
                None => return,
            },
        };
        let written = async {
            codec::write(&mut stream, &frame).await?;
            stream.flush().await
        };
        if !matches!(timeout(READ_TIMEOUT, written).await, Ok(Ok(()))) {
            return;
        }
    }
}

/// Gives a new request its ID, and returns the frame for an order.
fn register(order: Order, next: &mut u32, waiting: &Waiting) -> Want {
    match order {
        Order::Fetch(Fetch { cid, of, bytes, urgent, id, reply, place }) => {
            *next = next.wrapping_add(1);
            waiting
                .lock()
                .insert(*next, Pending { since: clock::steady(), cid, bytes, reply, _place: place });
            // The caller may have been dropped meanwhile.
            let _ = id.send(*next);
            Want::Blob { id: *next, cid, of, urgent }
        }
        // A blob that is already being sent is read and discarded, so its place stays taken until then.
        Order::Cancel(id) => Want::Cancel { id },
    }
}

/// Ends when a request has been open for [`READ_TIMEOUT`] since this call. Idle time before the request does not count.
async fn silence(waiting: &Waiting) {
    let mut left = READ_TIMEOUT;
    while !left.is_zero() {
        sleep(left).await;
        let waited = waiting.lock().values().map(|pending| clock::steady().ms_since(pending.since)).max();
        left = READ_TIMEOUT.saturating_sub(Duration::from_millis(waited.unwrap_or(0)));
    }
}

/// Reads the next response. Those with the ID 0 belong to no request.
async fn next_response(stream: &mut (impl futures::AsyncRead + Unpin + Send)) -> std::io::Result<Answer> {
    loop {
        let response: Answer = codec::read(stream).await?;
        if response.id != 0 {
            return Ok(response);
        }
    }
}

/// Reads answers until the stream ends. Returns the request with an invalid answer, and the offence.
async fn read(
    mut stream: impl futures::AsyncRead + Unpin + Send,
    node: &NodeId,
    waiting: &Waiting,
    traffic: &Traffic,
    received: &watch::Sender<Ack>,
) -> Option<(u32, Offence)> {
    let acknowledge = |bytes: usize| {
        received.send_modify(|ack| *ack = Ack { bytes: ack.bytes + bytes as u64, at: clock::steady().0 })
    };
    loop {
        let response = tokio::select! {
            biased;
            response = next_response(&mut stream) => match response {
                Ok(response) => response,
                Err(error) => return blame(waiting, of_io(&error)?),
            },
            () = silence(waiting) => return blame(waiting, Offence::Stalled),
        };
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
        match body(&mut stream, node, bytes, traffic, acknowledge).await {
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
pub(super) async fn body(
    stream: &mut (impl futures::AsyncRead + Unpin + Send),
    node: &NodeId,
    bytes: u64,
    traffic: &Traffic,
    on_read: impl Fn(usize) + Sync,
) -> Result<(blake3::Hash, Bytes), Option<Offence>> {
    let total = usize::try_from(bytes).map_err(|_| Some(Offence::WrongSize))?;
    let (mut hash, mut blob) = (blake3::Hasher::new(), Buffer::new(total));
    for piece in blob.chunks_mut(PIECE) {
        traffic.limits().wait_to_receive(piece.len()).await;
        let mut done = 0;
        while done < piece.len() {
            let goal = piece.len().min(done + MIN_PROGRESS);
            // Each read takes all that has arrived. The sender may wait for the acknowledgement of less than the goal.
            let read = async {
                while done < goal {
                    let count = stream.read(&mut piece[done..]).await.ok().filter(|count| *count > 0)?;
                    on_read(count);
                    done += count;
                }
                Some(())
            };
            timeout(READ_TIMEOUT, read).await.map_err(|_| Some(Offence::Stalled))?.ok_or(None)?;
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

#[cfg(test)]
mod tests {
    use horahora_protocol::Codec;

    use super::*;

    #[tokio::test]
    async fn a_request_that_arrives_while_its_link_closes_gets_an_answer() {
        let (orders, mut inbox) = mpsc::channel(1);
        let arriving = orders.reserve().await.unwrap();
        let (cid, (id, _), (reply, mut response)) =
            (Cid::of(Codec::Raw, b""), oneshot::channel(), oneshot::channel());
        let place = Arc::new(Semaphore::new(1)).acquire_owned().await.unwrap();
        let order = Order::Fetch(Fetch { cid, of: cid, bytes: None, urgent: false, id, reply, place });
        tokio::join!(biased; close(&mut inbox, Some(BlobFailure::Gone)), async { arriving.send(order) });
        assert_eq!(response.try_recv(), Ok(Err(BlobFailure::Gone)));
    }
}
