//! Fetches blobs from other nodes for a job.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::{StreamExt, stream};
use horahora_net::fetch::{FetchError, Source};
use horahora_protocol::manifest::Blob;
use horahora_storage::tables::{Code, Failure};

use super::{Inner, disk};

/// Maximum number of blobs to fetch at the same time. Blobs for viewers take precedence.
const AT_ONCE: usize = 8;
/// Number of fetched bytes after which the data is synced to the disk, to survive a power cut.
const SYNC: u64 = 64 << 20;

impl Inner {
    /// Fetches those of these blobs that are not on this node yet, as long as `wanted` returns true.
    #[tracing::instrument(name = "bring", skip_all)]
    pub(super) async fn fetch_blobs(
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
                if let Some(rest) = self.deps.rest.now() {
                    self.deps.live.progress(text, share(done.load(Ordering::Relaxed)), &rest.to_string());
                    self.deps.rest.over().await;
                }
                if !wanted()? {
                    return Ok(());
                }
                self.deps.fetch.blob(blob.cid, Some(blob.bytes), source, false).await.map_err(failure)?;
                came.store(true, Ordering::Relaxed);
                if unsafe_bytes.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes >= SYNC {
                    unsafe_bytes.store(0, Ordering::Relaxed);
                    self.deps.blobs.sync().await.map_err(disk)?;
                }
            }
            let done = done.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes;
            let megabytes = |bytes: u64| format!("{:.1}", bytes as f64 / 1e6);
            let doing = format!("fetches, {} of {} MB", megabytes(done), megabytes(total));
            self.deps.live.progress(text, share(done), &doing);
            Ok(())
        };
        let mut fetching = stream::iter(blobs).map(one).buffer_unordered(AT_ONCE);
        while let Some(fetched) = fetching.next().await {
            fetched.map_err(|failure| Failure { went_on: came.load(Ordering::Relaxed), ..failure })?;
        }
        self.deps.blobs.sync().await.map_err(disk)?;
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
