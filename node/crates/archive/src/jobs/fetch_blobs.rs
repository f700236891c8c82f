//! Fetches blobs from other nodes for a job.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use futures::{StreamExt, stream};
use horahora_ledger::events::Step;
use horahora_net::fetch::{FetchError, Source};
use horahora_protocol::manifest::Blob;
use horahora_storage::tables::{Code, Failure};

use super::Deps;

/// Maximum number of blobs to fetch at the same time. Blobs for viewers take precedence.
const AT_ONCE: usize = 8;
/// Number of fetched bytes after which the data is synced to the disk, to survive a power cut.
const SYNC: u64 = 64 << 20;

/// Fetches blobs outside quiet hours, and reports the progress.
#[derive(Debug)]
pub(super) struct BlobFetcher {
    deps: Arc<Deps>,
}

impl BlobFetcher {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    /// Fetches those of these blobs that are not on this node yet, as long as `wanted` returns true.
    #[tracing::instrument(name = "bring", skip_all)]
    pub(super) async fn fetch_all(
        &self,
        text: &str,
        source: Source,
        blobs: Vec<Blob>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let total: u64 = blobs.iter().map(|blob| blob.bytes).sum();
        let (done, unsafe_bytes, came) = (AtomicU64::new(0), AtomicU64::new(0), AtomicBool::new(false));
        let share = |done: u64| done as f64 / total.max(1) as f64;
        let one = async |blob: Blob| {
            let here = self.deps.blobs.size(&blob.cid).is_ok_and(|bytes| bytes == blob.bytes);
            if !here {
                if let Some(period) = self.deps.quiet_hours.now() {
                    let step = Step::Paused { message: period.to_string() };
                    self.deps.events.progress(text, share(done.load(Ordering::Relaxed)), step);
                    self.deps.quiet_hours.over().await;
                }
                if !wanted()? {
                    return Ok(());
                }
                self.deps.fetch.blob(blob.cid, Some(blob.bytes), source, false).await.map_err(failure)?;
                came.store(true, Ordering::Relaxed);
                if unsafe_bytes.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes >= SYNC {
                    unsafe_bytes.store(0, Ordering::Relaxed);
                    self.deps.blobs.sync().await?;
                }
            }
            let done = done.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes;
            self.deps.events.progress(text, share(done), Step::Fetch { bytes: done, total });
            Ok(())
        };
        let mut fetching = stream::iter(blobs).map(one).buffer_unordered(AT_ONCE);
        while let Some(fetched) = fetching.next().await {
            fetched.map_err(|failure| Failure { went_on: came.load(Ordering::Relaxed), ..failure })?;
        }
        self.deps.blobs.sync().await?;
        Ok(())
    }
}

/// Converts an error of fetching a blob to the failure of a job.
pub(super) fn failure(error: FetchError) -> Failure {
    let code = match error {
        FetchError::NoHolder { .. } => Code::NoHolder,
        FetchError::Late => Code::Transient,
        FetchError::Unknown | FetchError::BadManifest(_) => Code::Damaged,
        FetchError::Full => Code::DiskFull,
        FetchError::Disk(_) => Code::LocalIo,
    };
    let text = error.to_string();
    let mut letters = text.chars();
    let first = letters.next().map(|c| c.to_uppercase().to_string()).unwrap_or_default();
    Failure::new(code, format!("{first}{}.", letters.as_str()))
}
