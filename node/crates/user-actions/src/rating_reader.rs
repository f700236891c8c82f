//! Reads the rating of a video from its metadata, if no member has announced it.
//!
//! Fetched files are never stored as blobs. So this node does not count as a holder, and cannot keep a deleted video alive.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use anyhow::Result;
use bytes::Bytes;
use horahora_accounts::Accounts;
use horahora_ledger::{
    catalogue::{Catalogue, site_counts},
    ratings,
};
use horahora_net::{bandwidth::QuietHours, fetch::Fetch};
use horahora_protocol::{Cid, NodeId, Timestamp, VideoId};
use horahora_storage::{
    db::StoreError,
    tables::{VIDEOS, VideoRow},
};
use horahora_system::{
    boxed, clock,
    tasks::{Tasks, spawn_blocking},
};
use parking_lot::Mutex;
use tokio::{
    sync::Semaphore,
    time::{sleep, timeout},
};

use crate::{rounds::next_round, text_files::reply_files, text_reader::files};

/// Maximum number of videos that are read for requests at once. Anybody can send such requests.
const MAX_REQUESTS: usize = 4;
/// Maximum time that a request waits for a rating.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Time after a failure in which requests do not try that video again.
const FAILURE_MS: u64 = 5_000;
/// Pause between two rounds of the background task.
const ROUND_PAUSE: Duration = Duration::from_secs(10);
/// Delay before the task reads a video, because its author usually announces the rating. It doubles with each failure.
const FIRST_DELAY_MS: u64 = 15_000;
const MAX_DELAY_MS: u64 = 6 * 3_600_000;
/// Pause after each video, to leave the connection to viewers and copies.
const VIDEO_PAUSE: Duration = Duration::from_millis(100);
const VIDEO_TIMEOUT: Duration = Duration::from_secs(60);
/// Larger metadata is not read into memory. The rating then stays unknown, unless a member announces it.
const MAX_INFO_BYTES: u64 = 64 << 20;

/// Handle to the reader. Cheap to clone.
#[derive(Debug, Clone)]
pub struct RatingReader {
    catalogue: Catalogue,
    accounts: Accounts,
    fetch: Fetch,
    quiet_hours: QuietHours,
    permits: Arc<Semaphore>,
    /// The times of the latest failures for requests.
    failures: Arc<Mutex<BTreeMap<VideoId, Timestamp>>>,
}

/// The next attempt of the background task.
#[derive(Debug, Clone, Copy)]
struct Attempt {
    at: Timestamp,
    delay_ms: u64,
}

impl Attempt {
    fn after(delay_ms: u64) -> Self {
        Self { at: clock::steady().plus_ms(delay_ms), delay_ms }
    }
}

impl RatingReader {
    pub fn new(catalogue: &Catalogue, accounts: &Accounts, fetch: &Fetch, quiet_hours: &QuietHours) -> Self {
        Self {
            catalogue: catalogue.clone(),
            accounts: accounts.clone(),
            fetch: fetch.clone(),
            quiet_hours: quiet_hours.clone(),
            permits: Arc::new(Semaphore::new(MAX_REQUESTS)),
            failures: Arc::default(),
        }
    }

    /// Starts reading unknown ratings in the background, so that their videos appear in lists.
    pub fn start(&self, tasks: &Tasks) {
        let reader = self.clone();
        tasks.spawn("unknown ratings", async move {
            if let Err(error) = reader.run().await {
                tracing::error!("could not look for videos with an unknown age rating: {error}");
            }
        });
    }

    /// Tries to learn an unknown rating for a request that waits for it.
    #[boxed]
    pub async fn read_now(&self, video: &VideoId) -> Result<(), StoreError> {
        let is_recent = |failure: &Timestamp| clock::steady().ms_since(*failure) < FAILURE_MS;
        let has_failed = || self.failures.lock().get(video).is_some_and(is_recent);
        if has_failed() || self.unrated(video)?.is_none() {
            return Ok(());
        }
        let read = async {
            let _permit = self.permits.acquire().await;
            if has_failed() { Ok(true) } else { self.read(video).await }
        };
        if !timeout(REQUEST_TIMEOUT, read).await.unwrap_or(Ok(false))? {
            let mut failures = self.failures.lock();
            failures.retain(|_, failure| is_recent(failure));
            failures.insert(video.clone(), clock::steady());
        }
        Ok(())
    }

    async fn run(self) -> Result<()> {
        while !self.is_needed()? {
            sleep(ROUND_PAUSE).await;
        }
        let changes = self.catalogue.store.follow(&[VIDEOS.name()]);
        let (mut attempts, mut changed) = (BTreeMap::new(), None);
        loop {
            let reader = self.clone();
            for video in spawn_blocking(move || reader.unrated_among(changed)).await?? {
                attempts.entry(video).or_insert_with(|| Attempt::after(FIRST_DELAY_MS));
            }
            sleep(ROUND_PAUSE).await;
            if self.is_needed()? {
                self.read_due(&mut attempts).await?;
            }
            changed =
                Some(changes.take().into_iter().filter_map(|key| Some(key.get(1..)?.to_vec())).collect());
        }
    }

    async fn read_due(&self, attempts: &mut BTreeMap<VideoId, Attempt>) -> Result<(), StoreError> {
        let times = attempts.iter().map(|(video, attempt)| (attempt.at, video));
        for video in next_round(times, clock::steady()) {
            if self.quiet_hours.now().is_some() {
                break;
            }
            let Some(attempt) = attempts.remove(&video) else { continue };
            if self.unrated(&video)?.is_none() {
                continue;
            }
            if !timeout(VIDEO_TIMEOUT, self.read(&video)).await.unwrap_or(Ok(false))? {
                attempts.insert(video, Attempt::after((2 * attempt.delay_ms).min(MAX_DELAY_MS)));
            }
            sleep(VIDEO_PAUSE).await;
        }
        Ok(())
    }

    /// Whether anybody is kept from a video with an unknown rating.
    fn is_needed(&self) -> Result<bool> {
        Ok(self.catalogue.hides_adult()
            && (self.accounts.access_policy()?.visitors
                || self.accounts.all()?.iter().any(|user| user.hides_adult)))
    }

    /// Without `keys`, all videos are checked. Blocks.
    fn unrated_among(&self, keys: Option<Vec<Vec<u8>>>) -> Result<Vec<VideoId>, StoreError> {
        let keys = keys.map_or_else(|| self.catalogue.store.keys(&VIDEOS, None, usize::MAX), Ok)?;
        let mut found = Vec::new();
        for video in keys.into_iter().filter_map(|key| String::from_utf8(key).ok()?.parse().ok()) {
            found.extend(self.unrated(&video)?.map(|(row, _)| row.id));
        }
        Ok(found)
    }

    /// The row and the manifest of an archived video whose rating is unknown.
    fn unrated(&self, video: &VideoId) -> Result<Option<(VideoRow, Cid)>, StoreError> {
        if ratings::of_video(&self.catalogue.store, video)?.is_some() {
            return Ok(None);
        }
        Ok(self.catalogue.video(video)?.and_then(|row| row.manifest.map(|manifest| (row, manifest))))
    }

    /// Returns whether nothing is left to read.
    async fn read(&self, video: &VideoId) -> Result<bool, StoreError> {
        let Some((row, manifest)) = self.unrated(video)? else { return Ok(true) };
        if self.catalogue.measures().is_taken_down(video)? {
            return Ok(false);
        }
        let mut holders = self.catalogue.holders(&row)?;
        holders.retain(|node| self.fetch.is_connected(node));
        let Some(is_adult) = self.is_adult(manifest, &holders).await else { return Ok(false) };
        site_counts::record_rating(&self.catalogue.store, video, is_adult)?;
        Ok(true)
    }

    /// `None` if a file with metadata is not available, or too large.
    async fn is_adult(&self, cid: Cid, holders: &[NodeId]) -> Option<bool> {
        let manifest = files::decode(self.blob(cid, None, cid, holders).await?).await?;
        for file in reply_files(&manifest) {
            let mut info = Vec::new();
            for chunk in &file.chunks {
                if chunk.bytes.saturating_add(info.len() as u64) > MAX_INFO_BYTES {
                    return None;
                }
                let blob = self.blob(chunk.cid, Some(chunk.bytes), cid, holders).await?;
                // A manifest could understate the size of a blob to get past the limit.
                info.extend_from_slice(Some(&blob).filter(|blob| blob.len() as u64 == chunk.bytes)?);
            }
            if spawn_blocking(move || ratings::is_adult(&info)).await.ok()? {
                return Some(true);
            }
        }
        Some(false)
    }

    /// Reads a blob of a manifest from the disk, from the reported holders, or from any connected node that has it.
    async fn blob(&self, cid: Cid, bytes: Option<u64>, manifest: Cid, reported: &[NodeId]) -> Option<Bytes> {
        if let Ok(blob) = self.catalogue.blobs().read_verified(cid).await {
            return Some(blob);
        }
        for node in reported {
            if let Ok(blob) = self.fetch.read_from(*node, cid, manifest, bytes).await {
                return Some(blob);
            }
        }
        for (node, _) in self.fetch.holders(manifest).await {
            if !reported.contains(&node)
                && let Ok(blob) = self.fetch.read_from(node, cid, manifest, bytes).await
            {
                return Some(blob);
            }
        }
        None
    }
}
