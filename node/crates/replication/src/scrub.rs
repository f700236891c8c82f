//! Scrub: slowly reads all stored blobs again and again, and replaces damaged ones with copies from other nodes.
//!
//! Disks can lose data without an error, and damage to rarely used files would be noticed too late. A round over
//! everything uses at most a quarter of the disk's time, starts a month after the previous start, and continues after a
//! restart.
//!
//! If storage checks by other members fail, the node immediately looks for missing files.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use horahora_archive::jobs::{Jobs, delta_compress};
use horahora_ledger::catalogue::Catalogue;
use horahora_net::fetch::{Fetch, FetchError, Source};
use horahora_protocol::{Cid, Codec, Timestamp, VideoId, manifest::Manifest};
use horahora_storage::{
    blobs::{BlobError, Blobs},
    db::{Store, StoreError, Table},
    tables::{CAPTURES, CaptureRow, DROPPED, VIDEOS},
};
use horahora_system::{clock, opaque::Opaque, tasks::Tasks};
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::{sync::Notify, time::sleep};

/// Progress of the scrub, under [`SCRUB_KEY`].
pub const SCRUB: Table<Round> = Table::named("meta");

/// Key of the only row of [`SCRUB`].
pub const SCRUB_KEY: &[u8] = b"scrub";

/// Time from the start of one round to the start of the next.
const ROUND_MS: u64 = 30 * clock::DAY_MS;
/// Minimum work period. The pause after it is `PAUSE_FACTOR` times as long, up to a maximum.
const WORK_MS: u64 = 20;
const PAUSE_FACTOR: u64 = 3;
const MAX_PAUSE_MS: u64 = 2_000;
/// Pause after a failure of the disk or database.
const RETRY_AFTER: Duration = Duration::from_secs(600);
/// Minimum interval between searches for missing files that other nodes trigger.
const SEARCH_MS: u64 = 3_600_000;
/// Maximum number of damaged videos listed in a report.
const MAX_LISTED: usize = 100;

/// One round over all stored blobs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Round {
    /// Time of the start.
    pub begun: Timestamp,
    /// Time of the end, if the round is finished.
    pub ended: Option<Timestamp>,
    /// Number of intact blobs.
    pub blobs: u64,
    /// Size of the intact blobs in bytes.
    pub bytes: u64,
    /// Number of damaged or missing blobs that were repaired from other nodes.
    pub healed: u64,
    /// Number of blobs without a copy on any connected node, for the first 100 affected videos.
    pub lost: BTreeMap<VideoId, u64>,
    /// Size of the unreferenced media blobs deleted at the end, in bytes. A power cut can leave such blobs.
    #[serde(default)]
    pub swept: u64,
    /// Whether a manifest is missing, so that its blobs look like unreferenced ones.
    #[serde(default)]
    blind: bool,
    /// Whether a user started the round. It then runs without pauses.
    hurried: bool,
    /// Whether only the existence of the files is checked.
    #[serde(skip)]
    quick: bool,
    /// Key of the last capture that was checked.
    after: Option<Vec<u8>>,
}

/// Reason why a round cannot continue now.
#[derive(Debug, Error)]
enum ScrubError {
    #[error("{0}")]
    Blob(#[from] BlobError),
    #[error("{0}")]
    Store(#[from] StoreError),
    #[error("{0}")]
    Fetch(#[from] FetchError),
}

/// Handle to the scrub. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Scrub(Opaque<Inner>);

#[derive(Debug)]
struct Inner {
    store: Store,
    blobs: Blobs,
    catalogue: Catalogue,
    fetch: Fetch,
    jobs: Jobs,
    asked: Notify,
}

impl Scrub {
    #[must_use]
    pub fn new(catalogue: Catalogue, fetch: Fetch, jobs: Jobs) -> Self {
        let (store, blobs) = (catalogue.store.clone(), catalogue.blobs().clone());
        Self(Opaque::new(Inner { store, blobs, catalogue, fetch, jobs, asked: Notify::new() }))
    }

    /// Starts the background tasks. An unfinished round continues.
    pub fn start(&self, tasks: &Tasks) {
        let (scrub, hearing) = (self.clone(), self.clone());
        tasks.spawn("scrub", async move { scrub.run().await });
        tasks.spawn("audited", async move { hearing.watch_reputation().await });
    }

    /// Searches for missing files when other nodes report failed storage checks of this node.
    async fn watch_reputation(&self) {
        let catalogue = &self.0.catalogue;
        let (mut changes, mut searched) = (catalogue.copies().others_changed(), None::<Timestamp>);
        loop {
            let (failing, now) = (catalogue.reputation(&catalogue.me()).failing.is_some(), clock::steady());
            if failing && searched.is_none_or(|at| now.ms_since(at) > SEARCH_MS) {
                searched = Some(now);
                tracing::warn!(
                    "other nodes report failed storage checks of this node; searching for missing files"
                );
                if let Err(error) = self.search().await {
                    tracing::error!("the search for missing files failed: {error}");
                }
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Searches for missing files without reading the existing ones. Afterwards starts a full round, unless one is
    /// running.
    async fn search(&self) -> Result<(), ScrubError> {
        let mut found = Round { hurried: true, quick: true, ..Round::default() };
        while let Some((key, capture)) =
            self.0.store.scan(&CAPTURES, b"", found.after.as_deref(), 1)?.into_iter().next()
        {
            self.check_capture(&capture, &mut found).await?;
            found.after = Some(key);
        }
        tracing::info!(
            healed = found.healed,
            lost = found.lost.len(),
            "finished the search for missing files"
        );
        if self.round()?.is_none_or(|round| round.ended.is_some()) {
            self.begin(false)?;
            self.0.asked.notify_one();
        }
        Ok(())
    }

    /// The current or last round, or `None` before the first.
    pub fn round(&self) -> Result<Option<Round>, StoreError> {
        self.0.store.get(&SCRUB, SCRUB_KEY)
    }

    /// Starts a round without pauses now. A running one is restarted.
    pub fn now(&self) -> Result<Round, StoreError> {
        let round = self.begin(true)?;
        self.0.asked.notify_one();
        Ok(round)
    }

    fn begin(&self, hurried: bool) -> Result<Round, StoreError> {
        let _changing = self.0.store.changing();
        let round = Round { begun: clock::now(), hurried, ..Round::default() };
        self.0.store.put(&SCRUB, SCRUB_KEY, &round)?;
        Ok(round)
    }

    /// Saves the progress of a round, unless another one has started meanwhile.
    fn save_progress(&self, round: &Round) -> Result<(), StoreError> {
        let _changing = self.0.store.changing();
        let is_now =
            self.round()?.is_some_and(|now| (now.begun, now.hurried) == (round.begun, round.hurried));
        if is_now { self.0.store.put(&SCRUB, SCRUB_KEY, round) } else { Ok(()) }
    }

    async fn run(&self) {
        loop {
            let turn = async {
                let pause = self.step().await.unwrap_or_else(|error| {
                    tracing::error!("could not check the stored data: {error}");
                    RETRY_AFTER
                });
                sleep(pause).await;
            };
            // A new round interrupts the current capture.
            tokio::select! {
                () = turn => {}
                () = self.0.asked.notified() => {}
            }
        }
    }

    /// Checks the next capture. Returns the pause after it.
    async fn step(&self) -> Result<Duration, ScrubError> {
        let deps = &self.0;
        let mut round = match self.round()? {
            Some(round) if round.ended.is_none() => round,
            Some(round) if clock::now().ms_since(round.begun) < ROUND_MS => {
                return Ok(Duration::from_millis(ROUND_MS - clock::now().ms_since(round.begun)));
            }
            _ => self.begin(false)?,
        };
        if let Some(rest) = deps.jobs.quiet_hours().now().filter(|_| !round.hurried) {
            return Ok(rest.wait(clock::now()));
        }
        let next = deps.store.scan(&CAPTURES, b"", round.after.as_deref(), 1)?.into_iter().next();
        let Some((key, capture)) = next else {
            if !round.blind {
                round.swept = deps.jobs.remove_strays().await.unwrap_or_else(|error| {
                    tracing::warn!("could not delete unreferenced blobs: {error}");
                    0
                });
            }
            round.ended = Some(clock::now());
            self.save_progress(&round)?;
            let (blobs, healed, lost, swept) = (round.blobs, round.healed, round.lost.len(), round.swept);
            tracing::info!(blobs, healed, lost, swept, "finished checking all stored data");
            return Ok(Duration::ZERO);
        };
        self.check_capture(&capture, &mut round).await?;
        round.after = Some(key);
        self.save_progress(&round)?;
        Ok(Duration::ZERO)
    }

    async fn check_capture(&self, capture: &CaptureRow, round: &mut Round) -> Result<(), ScrubError> {
        // The node restarts when the disk is back.
        if self.0.blobs.is_disk_missing() {
            std::future::pending::<()>().await;
        }
        let maker = capture.by.unwrap_or(self.0.catalogue.me());
        let source = Source { maker: Some(maker), ..Source::default() };
        let woke = clock::steady();
        let mut look = CaptureCheck {
            scrub: &self.0,
            capture,
            round,
            source,
            seen: BTreeSet::new(),
            superseded: false,
            woke,
        };
        for revision in capture.revisions.iter().rev() {
            look.revision(*revision).await?;
        }
        Ok(())
    }
}

struct CaptureCheck<'a> {
    scrub: &'a Inner,
    capture: &'a CaptureRow,
    round: &'a mut Round,
    source: Source,
    seen: BTreeSet<Cid>,
    /// Whether a later revision is complete on this node.
    superseded: bool,
    /// End of the last pause.
    woke: Timestamp,
}

/// Result of checking a blob.
#[derive(PartialEq, Eq)]
enum BlobState {
    Intact,
    /// The blob is damaged or missing, and no connected node has it.
    Lost,
}

impl CaptureCheck<'_> {
    async fn revision(&mut self, cid: Cid) -> Result<(), ScrubError> {
        let deps = self.scrub;
        self.source.manifest = Some(cid);
        let stored = deps.catalogue.holdings.get(&cid)?;
        let whole = stored.is_whole();
        let last = self.capture.revisions.last().filter(|last| **last != cid);
        self.superseded = match last {
            Some(last) => deps.catalogue.holdings.get(last)?.is_whole(),
            None => false,
        };
        let mut lost = self.blob(cid, whole, true).await? == BlobState::Lost;
        let parts_alone = stored.blobs > 0 && !self.superseded && !deps.blobs.has(&cid);
        self.round.blind |= lost || parts_alone;
        let manifest = match deps.blobs.read_verified(cid).await {
            // A manifest made by another node may be invalid.
            Ok(block) => Manifest::decode(&block).ok(),
            Err(BlobError::Missing(_) | BlobError::Damaged(_)) => None,
            Err(error) => return Err(error.into()),
        };
        for blob in manifest.iter().flat_map(Manifest::blobs) {
            if self.seen.insert(blob.cid) {
                // If no node had one blob, do not search for the next ones.
                lost |= self.blob(blob.cid, whole, !lost).await? == BlobState::Lost;
            }
        }
        if let Some(manifest) = manifest.as_ref().filter(|_| whole && !lost && !self.round.quick) {
            delta_compress(&deps.blobs, manifest).await?;
        }
        if lost && self.capture.revisions.last() == Some(&cid) {
            if let Some(manifest) = &manifest {
                deps.catalogue.holdings.count(cid, manifest)?;
            }
            if let Some(video) = deps.store.get(&VIDEOS, self.capture.video.as_str().as_bytes())? {
                deps.jobs.bring_back(&video, self.capture.by.is_none()).await?;
            }
        }
        Ok(())
    }

    /// Checks one blob. It must exist if the revision is complete (`whole`). Other nodes are only searched if `ask` is
    /// set.
    async fn blob(&mut self, cid: Cid, whole: bool, ask: bool) -> Result<BlobState, ScrubError> {
        let deps = self.scrub;
        self.rest().await;
        let found = match self.round.quick {
            true => deps.blobs.size(&cid),
            false => deps.blobs.read_verified(cid).await.map(|bytes| bytes.len() as u64),
        };
        match found {
            Ok(bytes) => {
                self.round.blobs += 1;
                self.round.bytes += bytes;
                return Ok(BlobState::Intact);
            }
            Err(BlobError::Missing(_)) if !whole && self.capture.by.is_some() => {
                return Ok(BlobState::Intact);
            }
            Err(BlobError::Missing(_) | BlobError::Damaged(_)) => {}
            Err(error) => return Err(error.into()),
        }
        let gone = !deps.blobs.has(&cid);
        let video = &self.capture.video;
        if deps.store.get(&DROPPED, video.as_str().as_bytes())?.is_some() {
            return Ok(BlobState::Intact);
        }
        let came =
            if ask { deps.fetch.refetch(cid, None, self.source, false).await } else { Err(FetchError::Late) };
        match came {
            Ok(()) => {
                tracing::info!(%video, %cid, "repaired a damaged blob from another node");
                self.round.healed += 1;
                Ok(BlobState::Intact)
            }
            Err(error @ (FetchError::Disk(_) | FetchError::Full)) => Err(error.into()),
            // The blob belongs to an old revision that no node kept, as after a restore. It is no longer needed.
            Err(_) if self.superseded => {
                if !gone {
                    deps.blobs.set_aside(&cid)?;
                }
                Ok(BlobState::Intact)
            }
            // The disk may have been unavailable for a moment.
            Err(_) if deps.blobs.read_verified(cid).await.is_ok() => Ok(BlobState::Intact),
            Err(error) => {
                tracing::warn!(%video, %cid, "could not repair a damaged blob: {error}");
                // A damaged manifest stays: while it exists, the garbage collector deletes nothing that it may link.
                if cid.codec() == Codec::Raw {
                    deps.blobs.set_aside(&cid)?;
                }
                if self.round.lost.len() < MAX_LISTED || self.round.lost.contains_key(video) {
                    *self.round.lost.entry(video.clone()).or_default() += 1;
                }
                Ok(BlobState::Lost)
            }
        }
    }

    async fn rest(&mut self) {
        let worked = clock::steady().ms_since(self.woke);
        if worked >= WORK_MS {
            if !self.round.hurried {
                sleep(Duration::from_millis((worked * PAUSE_FACTOR).min(MAX_PAUSE_MS))).await;
            }
            self.woke = clock::steady();
        }
    }
}
