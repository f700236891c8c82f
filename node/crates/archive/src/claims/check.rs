//! Checks a result that another member delivered: the manifest and a few blobs. Without this, garbage could end a job.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use horahora_ledger::catalogue::Catalogue;
use horahora_net::fetch::{Fetch, Source};
use horahora_protocol::{
    Cid, NodeId, VideoId, claim::JobNo, entry::Confirmation, group::GroupId, manifest::Blob,
};
use horahora_system::clock;
use parking_lot::Mutex;
use tokio::{
    sync::Semaphore,
    time::{sleep, timeout},
};

/// Number of random blobs to check, besides the first one of each original file.
const RANDOM_BLOBS: usize = 3;
/// Time limit of one check.
const CHECK_TIMEOUT: Duration = Duration::from_secs(120);
/// Delay between attempts, and their number. The node that delivered may be offline for a while.
const RETRY_DELAY: Duration = Duration::from_secs(30);
const TRIES: usize = 100;

/// Maximum number of checks at the same time. A node that was offline for days has many checks to do, and the other nodes have
/// limited bandwidth.
const MAX_CHECKS: usize = 4;

/// A job of a group, and the node that reported it as done.
type Delivery = (GroupId, JobNo, NodeId);

/// The checks that are running.
#[derive(Debug)]
pub(super) struct Checks {
    begun: Arc<Mutex<BTreeSet<Delivery>>>,
    places: Arc<Semaphore>,
}

impl Default for Checks {
    fn default() -> Self {
        Self { begun: Arc::default(), places: Arc::new(Semaphore::new(MAX_CHECKS)) }
    }
}

impl Checks {
    /// Starts a check. Returns `None` if this delivery is being checked already.
    pub(super) fn begin(&self, what: Delivery) -> Option<Check> {
        let news = self.begun.lock().insert(what);
        news.then(|| Check { what, begun: Arc::clone(&self.begun), places: Arc::clone(&self.places) })
    }
}

/// One running check. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Check {
    what: Delivery,
    begun: Arc<Mutex<BTreeSet<Delivery>>>,
    places: Arc<Semaphore>,
}

impl Drop for Check {
    fn drop(&mut self) {
        self.begun.lock().remove(&self.what);
    }
}

/// Checks another member's capture and returns the verdict. Returns `None` if that member could not be reached for about
/// an hour.
pub(super) async fn confirm(
    check: &Check,
    catalogue: &Catalogue,
    fetch: &Fetch,
    group: GroupId,
    video: VideoId,
    by: NodeId,
) -> Option<Confirmation> {
    for _ in 0..TRIES {
        if let Some(manifest) = known(catalogue, &group, &video, &by) {
            let place = check.places.acquire().await;
            let looked = timeout(CHECK_TIMEOUT, sample(fetch, manifest, by)).await;
            drop(place);
            if let Ok(Some(good)) = looked {
                tracing::info!(%video, %by, good, "checked the result of another member");
                return Some(Confirmation { v: 1, video, manifest, good });
            }
        }
        sleep(RETRY_DELAY).await;
    }
    None
}

/// The manifest that a member has delivered.
pub(super) fn known(catalogue: &Catalogue, group: &GroupId, video: &VideoId, by: &NodeId) -> Option<Cid> {
    let row = catalogue.video(video).ok()??;
    catalogue.captures.captured(&row, group, by).ok()?
}

/// Checks whether a manifest and some of its blobs are available and valid. Returns `None` if no node could be asked.
async fn sample(fetch: &Fetch, cid: Cid, by: NodeId) -> Option<bool> {
    let manifest = match fetch.manifest(cid).await {
        Ok(manifest) => manifest,
        Err(error) => return error.is_wrong().then_some(false),
    };
    let source = Source { manifest: Some(cid), capture: None, maker: Some(by) };
    let blobs = manifest.blobs();
    let mut chosen: Vec<Blob> =
        manifest.original.iter().filter_map(|file| file.chunks.first().copied()).collect();
    for _ in 0..RANDOM_BLOBS {
        let index = usize::from(u16::from_le_bytes(clock::random())) % blobs.len().max(1);
        chosen.extend(blobs.get(index).copied());
    }
    for blob in chosen {
        // Urgent, because the group waits for the result. Nodes that reached their monthly data limit still send such
        // blobs.
        match fetch.sample(blob, source).await {
            Ok(()) => {}
            Err(error) => return error.is_wrong().then_some(false),
        }
    }
    Some(true)
}
