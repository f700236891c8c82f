//! Fetches blobs that are not on this node from other nodes, from several at once if necessary. Callers that want the
//! same blob share one transfer.
//!
//! Every blob is verified before it is stored or shown. If a node is slow, the next one is also asked. A node that
//! sends invalid data is dropped.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures::{StreamExt, stream::FuturesUnordered};
use horahora_ledger::{
    budgets::{Space, room_for_reading},
    catalogue::{Catalogue, ManifestCache},
};
use horahora_protocol::{Cid, NodeId, group::GroupId, manifest::Blob, message::Held};
use horahora_storage::blobs::{BlobError, Blobs, packs::take_drafted, take_shared};
use horahora_system::{boxed, clock, disk::StorageQuota, opaque::Opaque, tasks::Tasks};
use parking_lot::Mutex;
use thiserror::Error;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::{BlobFailure, Net, Offence, open_network::familiar_peers};

mod arrivals;
mod elsewhere;
mod encrypted;
mod holders;
mod manifest;
mod maps;
mod outside;
mod pace;
mod passing;
mod proofs;
mod remake;

pub use arrivals::{Arrival, Arrivals};
pub use elsewhere::{find_captures, find_captures_at};
pub use encrypted::EncryptedSource;
pub use holders::Answers;
pub use maps::find_hint;
pub use outside::{find_outside, has_outside_copy};
pub use proofs::{BlobProof, Piece, Proofs, Unanswered, first_batch};
pub use remake::remake;

use holders::Holders;
use outside::OutsideCopies;
use pace::Pace;
use passing::Passing;

/// A transfer ends if nobody waits for it at two checks in a row. A player that retries finds it still running.
const ABANDON_CHECK: Duration = Duration::from_secs(30);
/// Another node is also asked when a transfer exceeds its expected duration by this factor, but not before `MIN_WAIT`.
const SLOW_FACTOR: f64 = 3.0;
const MIN_WAIT: Duration = Duration::from_millis(1500);
/// Time for which a node stays spared. Afterwards, a slow second holder no longer delays the third copies.
const SPARE_MS: u64 = 10 * 60_000;
/// Weight of the last transfer in a node's average speed.
const WEIGHT: f64 = 0.3;
/// Time for which an unreachable node is asked last.
const AVOID_MS: u64 = 10_000;
/// A node that was connected within this time may only be restarting.
const AWAY_MS: u64 = 3_600_000;
/// Time limit for a DHT query.
const LOOK_UP: Duration = Duration::from_secs(8);
/// Maximum number of remembered speeds of nodes, and of captures that were watched early.
const MAX_CACHED: usize = 1_000;
/// Maximum number of volunteers that are asked for one blob.
const MAX_VOLUNTEERS: usize = 8;
/// Maximum number of revisions of a capture that are tried for a lost manifest or copy. Its author can publish any number.
pub const MAX_REVISIONS: usize = 128;
/// Assumed size of a blob if it is unknown.
const DEFAULT_SIZE: u64 = 1 << 20;
/// The copy of a smaller video trusts the reports. Asking each member would cost more than a partial holder could contribute.
const SMALL_VIDEO_BYTES: u64 = 32 << 20;

/// Origin of a blob, which determines the nodes to ask.
#[derive(Debug, Clone, Copy, Default)]
pub struct Source {
    /// Manifest that the blob belongs to.
    pub manifest: Option<Cid>,
    /// Capture that the blob belongs to, if there is no manifest yet.
    pub capture: Option<Cid>,
    /// Node that made the capture.
    pub maker: Option<NodeId>,
}

impl Source {
    /// Object by which the other node decides whether this one may have the blob.
    fn of(&self, blob: Cid) -> Cid {
        self.manifest.or(self.capture).unwrap_or(blob)
    }
}

/// Reason why a blob could not be fetched.
#[derive(Debug, Clone, Error)]
pub enum FetchError {
    /// No connected node has the blob.
    #[error(
        "no reachable node has a copy (nodes asked: {asked}); it will be fetched when a node with a copy connects"
    )]
    NoHolder {
        /// Number of nodes asked.
        asked: usize,
    },
    /// The transfer took too long.
    #[error("the nodes with a copy are too slow or stopped sending; try again")]
    Late,
    #[error("this address is not in the catalogue")]
    Unknown,
    /// The block is not a valid manifest.
    #[error("invalid manifest: {0}")]
    BadManifest(String),
    /// This node's disk failed.
    #[error("{0}")]
    Disk(String),
    #[error("the disk is full; free some space. No stored data was lost")]
    Full,
}

impl FetchError {
    /// Whether the fetched object is invalid, so that asking other nodes cannot help.
    #[must_use]
    pub fn is_wrong(&self) -> bool {
        matches!(self, Self::BadManifest(_))
    }

    /// Whether only this node's disk is at fault, so that a viewer can still get the data.
    fn is_local(&self) -> bool {
        matches!(self, Self::Full | Self::Disk(_))
    }
}

impl From<BlobError> for FetchError {
    fn from(error: BlobError) -> Self {
        match error {
            BlobError::Full(_) => Self::Full,
            other => Self::Disk(other.to_string()),
        }
    }
}

/// The data of a blob, or `None` if the blob is stored on this node.
type Fetched = Result<Option<bytes::Bytes>, FetchError>;

type Outcome = watch::Receiver<Option<Fetched>>;

/// The reason for a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// The node needs the blob.
    Background,
    /// The node needs the blob, and a user is waiting.
    Urgent,
    /// A viewer needs the blob. The node stores it, but deletes nothing for it.
    Viewer,
    /// A viewer of this manifest or capture needs the blob, and the node does not store it.
    Passing(Cid),
}

impl Purpose {
    /// Whether a running transfer also serves this purpose. A user does not wait for a transfer with low priority.
    fn is_served_by(self, running: Self) -> bool {
        self == running
            || (!matches!(self, Self::Passing(_)) && matches!(running, Self::Urgent | Self::Viewer))
    }
}

/// Handle for fetching blobs. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Fetch(Opaque<Inner>);

#[derive(Debug)]
struct Inner {
    blobs: Blobs,
    net: Net,
    catalogue: Catalogue,
    quota: StorageQuota,
    manifests: ManifestCache,
    unstored_manifests: ManifestCache,
    passing: Passing,
    tasks: Tasks,
    /// Running transfers by blob.
    active: Mutex<BTreeMap<(Cid, Purpose), Outcome>>,
    paces: Mutex<BTreeMap<NodeId, Pace>>,
    holders: Holders,
    outside: OutsideCopies,
    /// Captures of which blobs were stored before they had a manifest.
    watched_early: Mutex<BTreeSet<Cid>>,
    arrivals: Arrivals,
    encrypted: OnceLock<Arc<dyn EncryptedSource>>,
    proving: tokio::sync::Mutex<()>,
    searches: governor::DefaultDirectRateLimiter,
}

impl Fetch {
    #[must_use]
    pub fn new(blobs: Blobs, net: Net, catalogue: Catalogue, quota: StorageQuota, tasks: Tasks) -> Self {
        Self(Opaque::new(Inner {
            holders: Holders::new(&net),
            outside: OutsideCopies::new(),
            manifests: ManifestCache::new(blobs.clone()),
            unstored_manifests: ManifestCache::unstored(),
            passing: Passing::new(),
            blobs,
            net,
            catalogue,
            quota,
            tasks,
            active: Mutex::default(),
            paces: Mutex::default(),
            watched_early: Mutex::default(),
            arrivals: Arrivals::default(),
            encrypted: OnceLock::new(),
            proving: tokio::sync::Mutex::default(),
            searches: elsewhere::search_limiter(),
        }))
    }

    /// Only the first call has an effect. The source must not contain this handle, or neither would ever be dropped.
    pub fn set_encrypted_source(&self, source: Arc<dyn EncryptedSource>) {
        _ = self.0.encrypted.set(source);
    }

    /// Whether only encrypted copies can supply the blobs of a manifest. Its segments must then be made on this node.
    #[must_use]
    pub fn is_only_encrypted(&self, manifest: &Cid) -> bool {
        self.0.encrypted.get().is_some_and(|source| source.is_only_source(manifest))
    }

    /// See [`EncryptedSource::is_carried`].
    #[must_use]
    pub fn is_carried(&self, manifest: &Cid) -> bool {
        self.0.encrypted.get().is_some_and(|source| source.is_carried(manifest))
    }

    /// See [`EncryptedSource::is_awaited`].
    #[must_use]
    pub fn awaits_encrypted_copies(&self) -> bool {
        self.0.encrypted.get().is_some_and(|source| source.is_awaited())
    }

    /// Makes sure that a blob is on this node. `bytes` is its size if known. It has no time limit while data arrives.
    #[boxed]
    pub async fn blob(
        &self,
        cid: Cid,
        bytes: Option<u64>,
        source: Source,
        urgent: bool,
    ) -> Result<(), FetchError> {
        let here = self.0.blobs.size(&cid).ok();
        // A power cut may have left an empty file, which must be fetched again.
        if here.is_some_and(|here| bytes.is_none_or(|bytes| bytes == here)) {
            return Ok(());
        }
        self.refetch(cid, bytes, source, urgent).await
    }

    /// Fetches a blob even if there already is one, because that one is damaged.
    #[boxed]
    pub async fn refetch(
        &self,
        cid: Cid,
        bytes: Option<u64>,
        source: Source,
        urgent: bool,
    ) -> Result<(), FetchError> {
        let purpose = if urgent { Purpose::Urgent } else { Purpose::Background };
        self.transfer(cid, bytes, source, purpose).await.map(drop)
    }

    /// Stores a blob for a viewer, or returns its data if the disk, a limit or a budget has no space for it. `None` means that it is
    /// on this node. A caller that waits for the viewer must not keep the data meanwhile, or memory would grow with each viewer.
    #[boxed]
    pub async fn for_viewer(&self, blob: Blob, source: Source) -> Result<Option<bytes::Bytes>, FetchError> {
        if self.0.blobs.size(&blob.cid).is_ok_and(|here| here == blob.bytes) {
            return Ok(None);
        }
        // Nothing counts the blobs of a finished video without its manifest.
        let is_counted =
            || source.capture.is_some() || source.manifest.is_none_or(|cid| self.0.blobs.has(&cid));
        let may_store = || is_counted() && blob.bytes <= self.viewer_room(&source);
        self.store_or_pass(blob, source, may_store).await
    }

    /// The same for a blob that is on this node, but cannot be read.
    #[boxed]
    pub async fn again_for_viewer(
        &self,
        blob: Blob,
        source: Source,
    ) -> Result<Option<bytes::Bytes>, FetchError> {
        self.store_or_pass(blob, source, || true).await
    }

    async fn store_or_pass(&self, blob: Blob, source: Source, may_store: impl FnOnce() -> bool) -> Fetched {
        if let Some(bytes) = self.0.passing.get(&(blob.cid, source.of(blob.cid)), clock::steady()) {
            return Ok(Some(bytes));
        }
        // No other node has the segments of a running download or import, and the limits for copies do not apply to them.
        if take_drafted(&self.0.blobs.optional(), blob.cid).await.unwrap_or(false) {
            return Ok(None);
        }
        if may_store() && self.has_spare_space(blob.bytes) {
            match self.transfer(blob.cid, Some(blob.bytes), source, Purpose::Viewer).await {
                Err(error) if error.is_local() => tracing::debug!("could not store a watched blob: {error}"),
                stored => return stored,
            }
        }
        self.pass(blob.cid, Some(blob.bytes), source).await.map(Some)
    }

    /// Returns a verified blob through the memory.
    async fn pass(&self, cid: Cid, bytes: Option<u64>, source: Source) -> Result<bytes::Bytes, FetchError> {
        match self.0.passing.get(&(cid, source.of(cid)), clock::steady()) {
            Some(blob) => Ok(blob),
            None => self
                .transfer(cid, bytes, source, Purpose::Passing(source.of(cid)))
                .await?
                .ok_or(FetchError::Late),
        }
    }

    /// Whether the node can store and count this many bytes for a viewer.
    fn has_spare_space(&self, bytes: u64) -> bool {
        !self.0.catalogue.store.failed().is_cancelled() && self.0.blobs.has_spare_space(bytes)
    }

    /// Frees the memory of data that viewers no longer read. Their next manifest is stored if there is disk space again.
    pub fn release_memory(&self) {
        self.0.unstored_manifests.clear();
        self.0.passing.drop_unused(clock::steady());
    }

    /// Removes all data that is only in memory.
    pub fn clear_memory(&self) {
        self.0.unstored_manifests.clear();
        self.0.passing.clear();
    }

    /// Succeeds if this or another node has a blob. A sample takes no space from a budget or from a copy.
    #[boxed]
    pub async fn sample(&self, blob: Blob, source: Source) -> Result<(), FetchError> {
        if self.0.blobs.size(&blob.cid).is_ok()
            || (self.budget_room(&source).is_none() && self.has_spare_space(blob.bytes))
        {
            return self.blob(blob.cid, Some(blob.bytes), source, true).await;
        }
        self.receive(blob.cid, Some(blob.bytes), source, true).await.map(drop)
    }

    /// Bytes that a viewer may add. A partly watched video cannot be deleted, so copies would give way if it made space run low.
    fn viewer_room(&self, source: &Source) -> u64 {
        let spare = Space::new(&self.0.catalogue, &self.0.quota).spare_room();
        self.budget_room(source).map_or(spare, |room| room.min(spare))
    }

    fn budget_room(&self, source: &Source) -> Option<u64> {
        room_for_reading(&self.0.catalogue, &source.manifest?).ok().flatten()
    }

    /// Returns a verified blob for a copy, whose job stores it. It counts for its manifest at once.
    #[boxed]
    pub async fn for_copy(&self, blob: Blob, source: Source) -> Result<bytes::Bytes, FetchError> {
        if let Some(manifest) = &source.manifest {
            self.0.catalogue.damage.suspect(manifest, blob.cid).await;
        }
        let (node, bytes) = self.receive(blob.cid, Some(blob.bytes), source, false).await?;
        self.0.arrivals.add(node, &source, blob.bytes);
        self.holds_more(&source, blob.cid, blob.bytes).await;
        Ok(bytes)
    }

    /// Whether other nodes are fetching copies from this one.
    #[must_use]
    pub fn is_sending_copies(&self) -> bool {
        self.0.net.blob_provider().is_sending_copies()
    }

    /// Returns a verified blob of the manifest `of` from one node, without storing it.
    #[boxed]
    pub async fn read_from(
        &self,
        node: NodeId,
        cid: Cid,
        of: Cid,
        bytes: Option<u64>,
    ) -> Result<bytes::Bytes, FetchError> {
        self.from(node, cid, of, bytes, true).await.1.map_err(|_| FetchError::NoHolder { asked: 1 })
    }

    /// Connected nodes that have at least a part of a manifest, and how much. Answers are cached for 15 s.
    #[boxed]
    pub async fn holders(&self, manifest: Cid) -> Vec<(NodeId, Held)> {
        self.0.holders.get(manifest, || self.nodes_to_ask(&manifest)).await.holders
    }

    /// Prepares a copy. Asks for the holders of a manifest, unless it is small and the reports name a sender.
    #[boxed]
    pub async fn find_senders(&self, manifest: Cid, bytes: u64) {
        if bytes >= SMALL_VIDEO_BYTES || self.reporters(&manifest).is_empty() {
            self.holders(manifest).await;
        }
    }

    /// Connected members that report a complete copy of a manifest's capture, and are not spared.
    fn reporters(&self, manifest: &Cid) -> Vec<NodeId> {
        let catalogue = &self.0.catalogue;
        let Ok(Some(made)) = catalogue.captures.manifest(manifest) else { return Vec::new() };
        let mut peers = self.0.net.compatible_peers();
        peers.retain(|node| !self.pace(node).is_spared(false, clock::now()));
        let counts =
            |group: &GroupId, node: &NodeId| peers.contains(node) && catalogue.groups().counts(group, node);
        catalogue.copies().holders(&made.capture, counts)
    }

    /// The nodes that are known to have at least a part of a manifest. Renews that knowledge if it is worth a question.
    fn known_holders(&self, manifest: Cid, is_watched: bool) -> Vec<NodeId> {
        let mut nodes = if is_watched { Vec::new() } else { self.reporters(&manifest) };
        let is_large =
            || self.0.catalogue.holdings.get(&manifest).is_ok_and(|row| row.of_bytes >= SMALL_VIDEO_BYTES);
        if nodes.is_empty() || is_large() {
            self.prefetch_holders(manifest);
        }
        nodes.extend(self.0.holders.latest(&manifest).into_iter().map(|(node, _)| node));
        nodes
    }

    /// The same as [`Fetch::holders`], but with the answers that arrive before a page would feel slow.
    #[boxed]
    pub async fn holders_for_page(&self, manifest: Cid) -> Answers {
        let answers = self.0.holders.for_page(manifest, || self.nodes_to_ask(&manifest)).await;
        // Renews the answers of nodes that are too slow for a page.
        self.prefetch_holders(manifest);
        answers
    }

    /// Asks in the background, for the next blob or the next page.
    fn prefetch_holders(&self, manifest: Cid) {
        if self.0.holders.may_prefetch(&manifest) {
            let fetch = self.clone();
            self.0.tasks.spawn("holders", async move { _ = fetch.holders(manifest).await });
        }
    }

    fn nodes_to_ask(&self, manifest: &Cid) -> Vec<NodeId> {
        if self.is_only_encrypted(manifest) {
            return Vec::new();
        }
        familiar_peers(&self.0.net, self.0.catalogue.groups())
    }

    #[must_use]
    pub fn is_connected(&self, node: &NodeId) -> bool {
        self.0.net.peers().contains_key(node)
    }

    /// Whether a node is connected or was within the last hour.
    #[must_use]
    pub fn was_there_lately(&self, node: &NodeId) -> bool {
        let seen = || self.0.net.book().get(node).map(|row| row.seen);
        self.is_connected(node) || seen().is_some_and(|seen| clock::now().ms_since(seen) < AWAY_MS)
    }

    async fn transfer(&self, cid: Cid, bytes: Option<u64>, source: Source, purpose: Purpose) -> Fetched {
        let mut outcome = self.join(cid, bytes, source, purpose);
        let finished = outcome.wait_for(Option::is_some).await;
        finished.ok().and_then(|finished| finished.clone()).unwrap_or(Err(FetchError::Late))
    }

    /// Joins the running transfer of a blob or starts one.
    fn join(&self, cid: Cid, bytes: Option<u64>, source: Source, purpose: Purpose) -> Outcome {
        let mut active = self.0.active.lock();
        let mut running =
            active.range((cid, Purpose::Background)..).take_while(|((blob, _), _)| *blob == cid);
        if let Some((_, outcome)) = running.find(|((_, other), _)| purpose.is_served_by(*other)) {
            return outcome.clone();
        }
        let (sender, outcome) = watch::channel(None);
        active.insert((cid, purpose), outcome.clone());
        let fetch = self.clone();
        self.0.tasks.spawn("fetch", async move {
            let mut transfer = std::pin::pin!(fetch.run_transfer(cid, bytes, source, purpose));
            let mut idle_checks = 0;
            let finished = loop {
                let ended = timeout(ABANDON_CHECK, &mut transfer).await;
                let mut active = fetch.0.active.lock();
                // One receiver is in `active`.
                idle_checks = if sender.receiver_count() > 1 { 0 } else { idle_checks + 1 };
                if ended.is_ok() || idle_checks == 2 {
                    active.remove(&(cid, purpose));
                    break ended.unwrap_or(Err(FetchError::Late));
                }
            };
            sender.send_replace(Some(finished));
        });
        outcome
    }

    async fn run_transfer(&self, cid: Cid, bytes: Option<u64>, source: Source, purpose: Purpose) -> Fetched {
        if let Some(manifest) = &source.manifest {
            // A complete copy has no need to fetch anything.
            self.0.catalogue.damage.suspect(manifest, cid).await;
        }
        let keep_in_memory = |blob| self.0.passing.put((cid, source.of(cid)), blob, clock::steady());
        if matches!(purpose, Purpose::Passing(_)) {
            let (node, blob) = self.receive(cid, bytes, source, true).await?;
            self.0.arrivals.add(node, &source, blob.len() as u64);
            keep_in_memory(blob.clone());
            return Ok(Some(blob));
        }
        let blobs = if purpose == Purpose::Viewer { self.0.blobs.optional() } else { self.0.blobs.clone() };
        if take_drafted(&blobs, cid).await.unwrap_or(false) {
            return Ok(None);
        }
        if let Some(size) = take_shared(&blobs, cid).await? {
            self.holds_more(&source, cid, size).await;
            return Ok(None);
        }
        let (node, blob) = self.receive(cid, bytes, source, purpose != Purpose::Background).await?;
        // Another transfer may have been faster.
        let counted = blobs.size(&cid).is_ok_and(|here| here == blob.len() as u64);
        if let Err(error) = blobs.put_fetched(cid, blob.clone()).await {
            if purpose == Purpose::Viewer {
                keep_in_memory(blob);
            }
            return Err(error.into());
        }
        self.0.arrivals.add(node, &source, blob.len() as u64);
        if !counted {
            self.holds_more(&source, cid, blob.len() as u64).await;
        }
        Ok(None)
    }

    /// Returns a verified blob and the node that sent it.
    async fn receive(
        &self,
        cid: Cid,
        bytes: Option<u64>,
        source: Source,
        urgent: bool,
    ) -> Result<(NodeId, bytes::Bytes), FetchError> {
        let Some((manifest, encrypted)) = source.manifest.zip(self.0.encrypted.get()) else {
            return self.receive_plain(cid, bytes, source, urgent).await;
        };
        let error = if encrypted.is_only_source(&manifest) {
            FetchError::NoHolder { asked: 0 }
        } else {
            match self.receive_plain(cid, bytes, source, urgent).await {
                Ok(received) => return Ok(received),
                Err(error) => error,
            }
        };
        encrypted.blob(manifest, cid, urgent).await.ok_or(error)
    }

    async fn receive_plain(
        &self,
        cid: Cid,
        bytes: Option<u64>,
        source: Source,
        urgent: bool,
    ) -> Result<(NodeId, bytes::Bytes), FetchError> {
        let size = bytes.unwrap_or(DEFAULT_SIZE);
        let mut contacted = BTreeSet::new();
        let outside = source.manifest.map_or_else(Vec::new, |manifest| self.0.outside.of(&manifest));
        let mut candidates = self.candidates(&cid, &source, size, urgent);
        // Only these nodes are known to have the blobs of a lost version.
        candidates.sort_by_key(|node| outside.iter().any(|(holder, _)| holder == node));
        let mut under_way = FuturesUnordered::new();
        let mut looked_up = false;
        let mut slow = MIN_WAIT;
        loop {
            while let Some(node) = candidates.pop() {
                if contacted.insert(node) {
                    slow = self.slow_after(&node, size);
                    let theirs = outside.iter().find(|(holder, _)| *holder == node);
                    let of = theirs.map_or(source.of(cid), |(_, manifest)| *manifest);
                    under_way.push(self.from(node, cid, of, bytes, urgent));
                    break;
                }
            }
            if under_way.is_empty() {
                if looked_up {
                    return Err(FetchError::NoHolder { asked: contacted.len() });
                }
                looked_up = true;
                candidates = self.look_up(&cid, &source, &contacted).await;
                continue;
            }
            let has_next =
                candidates.last().is_some_and(|next| !self.pace(next).is_spared(urgent, clock::now()));
            tokio::select! {
                Some((node, got)) = under_way.next() => match got {
                    Ok(blob) => {
                        tracing::trace!(%cid, %node, "fetched a blob");
                        return Ok((node, blob));
                    }
                    Err(failure) => tracing::debug!(%cid, %node, "could not fetch a blob from this node: {failure}"),
                },
                () = sleep(slow), if has_next => {
                    tracing::debug!(%cid, "slow transfer; also asking the next node");
                }
            }
        }
    }

    /// Counts a newly stored blob for its manifest.
    async fn holds_more(&self, source: &Source, cid: Cid, bytes: u64) {
        if let (None, Some(capture)) = (source.manifest, source.capture) {
            let mut captures = self.0.watched_early.lock();
            if captures.len() >= MAX_CACHED {
                captures.pop_first();
            }
            captures.insert(capture);
        }
        if let Some(manifest) = source.manifest
            && let Err(error) = self.0.catalogue.holdings.add_blob(&manifest, &cid, bytes).await
        {
            tracing::error!("could not update the stored part of a manifest: {error}");
        }
    }

    /// Records an offence of a node.
    #[boxed]
    pub async fn refuse(&self, node: &NodeId, reason: Offence) {
        self.0.net.refuse(node, reason).await;
    }

    /// Connected nodes, the best last. Those that have a part of the manifest or made it are preferred, then those that
    /// would finish first.
    fn candidates(&self, cid: &Cid, source: &Source, size: u64, urgent: bool) -> Vec<NodeId> {
        // Copies also fetch their manifests urgently.
        let known = |manifest: Cid| self.known_holders(manifest, urgent && manifest != *cid);
        let holders = source.manifest.map_or_else(Vec::new, known);
        let holds = |node: &NodeId| source.maker == Some(*node) || holders.contains(node);
        let (now, mut nodes) = (clock::now(), familiar_peers(&self.0.net, self.0.catalogue.groups()));
        let stranger = source.maker.filter(|maker| !nodes.contains(maker) && self.is_connected(maker));
        nodes.extend(stranger);
        nodes.sort_by_cached_key(|node| self.pace(node).rank(holds(node), size, urgent, now));
        // Anybody can report a copy, so volunteers are asked last.
        let mut volunteers = self.volunteers(source);
        volunteers.retain(|node| !nodes.contains(node));
        [volunteers, nodes].concat()
    }

    /// Some connected volunteers that report the capture, the checked ones last.
    fn volunteers(&self, source: &Source) -> Vec<NodeId> {
        let catalogue = &self.0.catalogue;
        let made = source.manifest.and_then(|manifest| catalogue.captures.manifest(&manifest).ok().flatten());
        let mut nodes = made.map_or_else(Vec::new, |made| catalogue.volunteers.claimants(&made.capture));
        nodes.retain(|node| self.is_connected(node));
        nodes.truncate(MAX_VOLUNTEERS);
        nodes.reverse();
        nodes
    }

    /// Makes copies prefer other holders for a while, because this node is sending videos that only it has.
    pub fn spare(&self, node: NodeId) {
        self.with_pace(node, |pace| pace.spared_until = clock::now().plus_ms(SPARE_MS));
    }

    /// Nodes that the DHT lists for the blob or its manifest, and the node that made it, even if it is not connected.
    async fn look_up(&self, cid: &Cid, source: &Source, contacted: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let keys = self.0.catalogue.announcer.keys(cid, source.manifest.as_ref()).unwrap_or_default();
        let mut found = self.0.net.named(keys, LOOK_UP).await;
        found.extend(source.maker);
        found.retain(|node| !contacted.contains(node) && *node != self.0.net.me());
        found.into_iter().collect()
    }

    /// Requests the blob from one node and updates the node's measured speed.
    async fn from(
        &self,
        node: NodeId,
        cid: Cid,
        of: Cid,
        bytes: Option<u64>,
        urgent: bool,
    ) -> (NodeId, Result<bytes::Bytes, BlobFailure>) {
        let owed = Owed::new(self, node, bytes.unwrap_or(DEFAULT_SIZE));
        let begun = clock::now();
        let got = self.0.net.blob(&node, cid, of, bytes, urgent).await;
        drop(owed);
        let elapsed = clock::now().ms_since(begun).max(1) as f64 / 1000.0;
        self.with_pace(node, |pace| match &got {
            Ok(blob) => {
                let rate = blob.len() as f64 / elapsed;
                pace.rate = pace.rate * (1.0 - WEIGHT) + rate * WEIGHT;
            }
            Err(BlobFailure::Missing) => {}
            Err(BlobFailure::Gone | BlobFailure::Bad(_)) => {
                pace.avoid_until = clock::now().plus_ms(AVOID_MS);
                pace.rate = (pace.rate / 2.0).max(1000.0);
            }
        });
        (node, got)
    }

    fn slow_after(&self, node: &NodeId, size: u64) -> Duration {
        let pace = self.pace(node);
        MIN_WAIT.max(Duration::from_secs_f64((pace.owed + size) as f64 / pace.rate.max(1.0) * SLOW_FACTOR))
    }

    fn pace(&self, node: &NodeId) -> Pace {
        self.0.paces.lock().get(node).copied().unwrap_or_default()
    }

    fn with_pace(&self, node: NodeId, change: impl FnOnce(&mut Pace)) {
        let mut paces = self.0.paces.lock();
        if paces.len() >= MAX_CACHED {
            paces.retain(|_, pace| pace.owed > 0);
        }
        change(paces.entry(node).or_default());
    }

    #[must_use]
    pub fn arrivals(&self) -> &Arrivals {
        &self.0.arrivals
    }
}

/// Counts the bytes requested from a node while a transfer is running.
struct Owed<'a> {
    fetch: &'a Fetch,
    node: NodeId,
    bytes: u64,
}

impl<'a> Owed<'a> {
    fn new(fetch: &'a Fetch, node: NodeId, bytes: u64) -> Self {
        fetch.with_pace(node, |pace| pace.owed += bytes);
        Self { fetch, node, bytes }
    }
}

impl Drop for Owed<'_> {
    fn drop(&mut self) {
        self.fetch.with_pace(self.node, |pace| pace.owed = pace.owed.saturating_sub(self.bytes));
    }
}
