//! Sends blobs to other nodes. Each stream has its own task, and urgent requests come first. Every blob is verified
//! before it is sent, so that a failing disk does not make this node send invalid data.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    sync::Arc,
};

use anyhow::{Result, anyhow};
use bytes::Bytes;
use futures::{AsyncReadExt, StreamExt};
use horahora_ledger::{
    catalogue::Catalogue,
    in_progress::CapturesInProgress,
    offers::{Asked, may_get},
};
use horahora_protocol::{
    Cid, NodeId, Timestamp, limits,
    manifest::{Manifest, Rendition},
    message::{self, Want},
    transfer::Frame,
};
use horahora_storage::blobs::{Blobs, packs::take_drafted};
use horahora_system::{clock, tasks::Tasks};
use libp2p::{Stream, StreamProtocol};
use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};

use super::{
    Net, Offence, codec,
    encrypted::{Purpose, Slot, is_encrypted},
    misbehaviour::of_io,
    node_id, private_data,
    streams::{Control, IncomingStreams},
};

mod ledbat;
mod maps;
mod pacer;
mod proofs;

pub(crate) use pacer::Pacer;
pub use proofs::PendingRemoval;

/// Number of manifests with cached contents: at most 16 x 100,000 addresses for the longest videos.
const MAX_CACHED: usize = 16;
/// Maximum number of streams per peer. It uses two, and those of a broken connection remain for a while.
const STREAMS_PER_PEER: usize = 8;
/// Memory for outgoing blobs, in units of 64 KiB: 128 MiB for members of this node's groups, and the same for all
/// others. Strangers who read slowly therefore never delay members.
const MEMORY: usize = 2048;
const UNIT: u64 = 64 << 10;
/// Copies count as being sent for this time after the read of a blob, and for the time that it takes at 10 Mbit/s.
const SENDING_MS: u64 = 1_000;
const SENDING_BYTES_PER_MS: u64 = 1_250;

struct Server {
    net: Net,
    members: Arc<Semaphore>,
    strangers: Arc<Semaphore>,
    streams: Mutex<BTreeMap<NodeId, usize>>,
    tasks: Tasks,
}

pub(super) fn start(control: &Control, net: &Net, tasks: &Tasks) -> Result<()> {
    let server = Arc::new(Server {
        net: net.clone(),
        members: Arc::new(Semaphore::new(MEMORY)),
        strangers: Arc::new(Semaphore::new(MEMORY)),
        streams: Mutex::default(),
        tasks: tasks.clone(),
    });
    let incoming = control
        .accept(StreamProtocol::new(message::BLOBS))
        .map_err(|error| anyhow!("could not serve blobs: {error}"))?;
    tasks.spawn("serve", accept(server, incoming));
    maps::start(control, net, tasks)
}

async fn accept(server: Arc<Server>, mut incoming: IncomingStreams) {
    while let Some((peer, stream)) = incoming.next().await {
        let Some(node) = node_id(&peer) else { continue };
        if !server.enter(&node) {
            let net = server.net.clone();
            server.tasks.spawn("refuse", async move { net.refuse(&node, Offence::Flood).await });
            continue;
        }
        let serving = Arc::clone(&server);
        server.tasks.spawn("serve-one", async move {
            if serving.net.serves(&node).await {
                serving.serve(node, stream).await;
            }
            serving.leave(&node);
        });
    }
}

/// Request with its id, the blob, and the object that the blob belongs to. The blob is `None` if the request was
/// cancelled.
type Wanted = (u32, Option<(Cid, Cid)>);

/// Unanswered requests of one stream.
#[derive(Default)]
struct Queue {
    urgent: VecDeque<Wanted>,
    later: VecDeque<Wanted>,
    ended: bool,
}

impl Queue {
    /// The next request, and whether it is urgent.
    fn next(&mut self) -> Option<(Wanted, bool)> {
        let urgent = self.urgent.pop_front().map(|want| (want, true));
        urgent.or_else(|| self.later.pop_front().map(|want| (want, false)))
    }
}

/// Blob to send, or `None` if it is refused, with its reserved memory.
type Ready = (Option<Bytes>, OwnedSemaphorePermit);

/// Blob that is read while the previous one is sent.
struct Ahead {
    want: Wanted,
    ready: oneshot::Receiver<Ready>,
}

impl Server {
    fn enter(&self, node: &NodeId) -> bool {
        let mut streams = self.streams.lock();
        let open = streams.entry(*node).or_default();
        let allowed = *open < STREAMS_PER_PEER;
        *open += usize::from(allowed);
        allowed
    }

    fn leave(&self, node: &NodeId) {
        let mut streams = self.streams.lock();
        if let Some(open) = streams.get_mut(node) {
            *open = open.saturating_sub(1);
            if *open == 0 {
                streams.remove(node);
            }
        }
    }

    async fn serve(self: &Arc<Self>, node: NodeId, stream: Stream) {
        let (mut reader, mut writer) = stream.split();
        let (queue, news) = (Mutex::new(Queue::default()), Notify::new());
        let locked = || queue.lock();
        let pacer = Pacer::new(&self.net, node);
        let hear = async {
            loop {
                let want = match codec::read(&mut reader).await {
                    Ok(Frame::Want(want)) => want,
                    Ok(Frame::Ack(ack)) if pacer.acknowledge(ack) => continue,
                    Ok(Frame::Ack(_)) => break Some(Offence::Malformed),
                    Err(error) => break of_io(&error),
                };
                let mut queue = locked();
                match want {
                    Want::Blob { .. } if queue.urgent.len() + queue.later.len() >= limits::WANTS => {
                        break Some(Offence::Flood);
                    }
                    Want::Blob { id, cid, of, urgent: true } => queue.urgent.push_back((id, Some((cid, of)))),
                    Want::Blob { id, cid, of, urgent: false } => queue.later.push_back((id, Some((cid, of)))),
                    // Cancelled requests get an empty answer, so that both sides count the same number of requests.
                    Want::Cancel { id } => {
                        let is = |want: &Wanted| want.0 == id;
                        if let Some(at) = queue.later.iter().position(is) {
                            queue.later.remove(at);
                            queue.urgent.push_front((id, None));
                        } else if let Some(want) = queue.urgent.iter_mut().find(|want| is(want)) {
                            want.1 = None;
                        }
                    }
                }
                drop(queue);
                news.notify_one();
            }
        };
        let response = async {
            let mut ahead: Option<Ahead> = None;
            loop {
                // Urgent requests come first. A blob that was read ahead is then dropped and read again later, because
                // a task with reserved memory must never wait for more.
                if !locked().urgent.is_empty()
                    && let Some(Ahead { want, .. }) = ahead.take()
                {
                    locked().later.push_front(want);
                }
                let ((id, _), urgent, (blob, _memory)) = if let Some(Ahead { want, ready }) = ahead.take() {
                    (want, false, ready.await.map_err(io::Error::other)?)
                } else {
                    let next = locked().next();
                    let Some((want, urgent)) = next else {
                        if locked().ended {
                            break io::Result::Ok(());
                        }
                        news.notified().await;
                        continue;
                    };
                    let memory = self.memory(&node).acquire_many_owned(self.units(want));
                    let memory = memory.await.map_err(io::Error::other)?;
                    (want, urgent, (self.read(&node, want, urgent).await, memory))
                };
                ahead = self.look_ahead(node, &mut locked());
                // Released nodes use one stream, so an urgent request may be waiting behind this one.
                let hurries = || urgent || !locked().urgent.is_empty();
                pacer.send(&mut writer, id, blob, hurries).await?;
            }
        };
        let heard = async {
            let reason = hear.await;
            locked().ended = true;
            news.notify_one();
            reason
        };
        tokio::pin!(response);
        let reason = tokio::select! {
            reason = heard => {
                if reason.is_none() {
                    let _ = response.await;
                }
                reason
            }
            _ = &mut response => None,
        };
        if let Some(reason) = reason {
            self.net.refuse(&node, reason).await;
        }
    }

    /// Starts to read the next blob, if there is enough memory now.
    fn look_ahead(self: &Arc<Self>, node: NodeId, queue: &mut Queue) -> Option<Ahead> {
        let want = *queue.later.front()?;
        let memory = self.memory(&node).try_acquire_many_owned(self.units(want)).ok()?;
        queue.later.pop_front();
        let (tell, ready) = oneshot::channel();
        let server = Arc::clone(self);
        self.tasks.spawn("read-ahead", async move {
            // The stream may have ended meanwhile.
            let _ = tell.send((server.read(&node, want, false).await, memory));
        });
        Some(Ahead { want, ready })
    }

    fn memory(&self, node: &NodeId) -> Arc<Semaphore> {
        let fellow = self.net.blob_provider().is_fellow(node);
        Arc::clone(if fellow { &self.members } else { &self.strangers })
    }

    /// Memory units needed for an answer.
    fn units(&self, (_, wanted): Wanted) -> u32 {
        let size = match wanted {
            // A ciphertext is made from a plain chunk.
            Some((_, of)) if is_encrypted(&of) => 2 * limits::CHUNK_BYTES as u64,
            Some((cid, _)) => self.net.blob_provider().blobs.size(&cid).unwrap_or(0),
            None => 0,
        };
        u32::try_from(size.div_ceil(UNIT)).unwrap_or(u32::MAX).clamp(1, MEMORY as u32)
    }

    /// Reads a blob if the node may have it.
    async fn read(&self, node: &NodeId, (_, wanted): Wanted, urgent: bool) -> Option<Bytes> {
        let (cid, of) = wanted.filter(|_| self.net.traffic().limits().gives(urgent))?;
        let provider = self.net.blob_provider();
        let blob = provider.read_for(node, cid, of).await?;
        if !urgent {
            let until = clock::steady().plus_ms(SENDING_MS + blob.len() as u64 / SENDING_BYTES_PER_MS);
            let mut known = provider.sending_until.lock();
            *known = until.max(*known);
        }
        Some(blob)
    }
}

/// Local blobs, and the rules for which node may have which of them.
#[derive(Debug, Clone)]
pub struct BlobProvider {
    blobs: Blobs,
    catalogue: Catalogue,
    in_progress: CapturesInProgress,
    /// Contents of the last requested manifests.
    contents: Arc<Mutex<Contents>>,
    /// Blobs that are withheld from a node during a storage check, by the checking node.
    kept_back: Arc<Mutex<BTreeMap<NodeId, proofs::KeptBack>>>,
    /// Nodes that are waiting for proofs.
    proving: Arc<Mutex<BTreeSet<NodeId>>>,
    /// Captures that are about to be deleted, with the number of pending removals. Other nodes must not rely on them.
    going: Arc<Mutex<BTreeMap<Cid, usize>>>,
    sending_until: Arc<Mutex<Timestamp>>,
    pub(crate) encrypted: Slot,
}

/// Manifests with their blobs, the last requested one first.
type Contents = VecDeque<(Cid, Arc<BTreeSet<Cid>>)>;

impl BlobProvider {
    pub(super) fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }

    #[must_use]
    pub fn new(blobs: Blobs, catalogue: Catalogue, in_progress: CapturesInProgress) -> Self {
        Self {
            blobs,
            catalogue,
            in_progress,
            contents: Arc::default(),
            kept_back: Arc::default(),
            proving: Arc::default(),
            going: Arc::default(),
            sending_until: Arc::default(),
            encrypted: Slot::default(),
        }
    }

    pub(crate) fn is_sending_copies(&self) -> bool {
        clock::steady() < *self.sending_until.lock()
    }

    pub(crate) fn is_fellow(&self, node: &NodeId) -> bool {
        self.catalogue.groups().is_fellow(node)
    }

    async fn read_for(&self, node: &NodeId, cid: Cid, of: Cid) -> Option<Bytes> {
        if is_encrypted(&of) {
            let handler = self.encrypted.get().await.filter(|_| !self.is_kept_back(node, &cid))?;
            return handler.read(*node, of, cid, Purpose::Send).await;
        }
        if !self.gives(node, cid, of).await {
            return None;
        }
        if !self.blobs.has(&cid) {
            _ = take_drafted(&self.blobs, cid).await;
        }
        self.read(cid, &of).await
    }

    /// Whether a node may have a blob as part of a manifest or of an unfinished capture.
    pub(crate) async fn gives(&self, node: &NodeId, cid: Cid, of: Cid) -> bool {
        if let Some((video, groups)) = self.in_progress.video(&of).zip(self.in_progress.groups(&of)) {
            let asked = Asked::Unfinished { capture: &of, video: &video, groups: &groups };
            return may_get(&self.catalogue, node, asked) && self.in_progress.has(&of, &cid);
        }
        // A viewer of an unfinished capture uses its id until the message arrives that it is complete.
        let of = self.catalogue.captures.revisions(&of).ok().and_then(|mut all| all.pop()).unwrap_or(of);
        !self.is_kept_back(node, &cid)
            && may_get(&self.catalogue, node, Asked::Manifest(&of))
            && self.is_part_of(&cid, &of).await
    }

    async fn is_part_of(&self, cid: &Cid, of: &Cid) -> bool {
        cid == of || (self.is_in(cid, *of).await && !self.is_concealed(of).await)
    }

    /// Whether the blobs of a manifest are here only for a private video.
    pub(crate) async fn is_concealed(&self, of: &Cid) -> bool {
        // This is called for each requested blob, and nearly all manifests are counted.
        if matches!(private_data::uncounted_capture(&self.catalogue, of), Ok(None)) {
            return false;
        }
        let Some(block) = self.read(*of, of).await else { return true };
        Manifest::decode(&block)
            .is_ok_and(|manifest| private_data::is_concealed(&self.catalogue, of, &manifest).unwrap_or(true))
    }

    /// Reads a blob of a manifest if it exists and is intact.
    async fn read(&self, cid: Cid, of: &Cid) -> Option<Bytes> {
        match self.blobs.read_verified(cid).await {
            Ok(blob) => return Some(blob),
            Err(error) if error.is_loss() => self.catalogue.damage.suspect(of, cid).await,
            Err(error) => tracing::error!("could not read a blob for another node: {error}"),
        }
        None
    }

    async fn is_in(&self, cid: &Cid, manifest: Cid) -> bool {
        if let Some(known) = self.known(&manifest) {
            return known.contains(cid);
        }
        let Some(block) = self.read(manifest, &manifest).await else { return false };
        let blobs = match Manifest::decode(&block) {
            Ok(read) => read.blobs(),
            // The block may be a single rendition that another member made.
            Err(_) => Rendition::decode(&block).map_or_else(|_| Vec::new(), |read| read.blobs().collect()),
        };
        let contents: Arc<BTreeSet<Cid>> = Arc::new(blobs.iter().map(|blob| blob.cid).collect());
        let mut all = self.contents.lock();
        all.truncate(MAX_CACHED - 1);
        all.push_front((manifest, Arc::clone(&contents)));
        contents.contains(cid)
    }

    fn known(&self, manifest: &Cid) -> Option<Arc<BTreeSet<Cid>>> {
        let mut all = self.contents.lock();
        let at = all.iter().position(|(known, _)| known == manifest)?;
        let found = all.remove(at)?;
        let contents = Arc::clone(&found.1);
        all.push_front(found);
        Some(contents)
    }
}
