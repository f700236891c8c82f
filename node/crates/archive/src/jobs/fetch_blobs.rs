//! Fetches blobs from other nodes for a job.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use futures::{StreamExt, stream};
use horahora_ledger::events::Step;
use horahora_net::fetch::{FetchError, Source, find_hint};
use horahora_protocol::manifest::{Blob, Manifest};
use horahora_storage::{
    blobs::packs::{Hint, partial::PartialFiles},
    tables::{Code, Failure},
};

use super::Deps;

/// Maximum number of blobs to fetch at the same time. Blobs for viewers take precedence.
pub(super) const AT_ONCE: usize = 8;
/// Number of fetched bytes after which the data is synced to the disk, to survive a power cut.
const SYNC: u64 = 64 << 20;

/// Fetches blobs outside quiet hours, and reports the progress.
#[derive(Debug)]
pub struct BlobFetcher {
    deps: Arc<Deps>,
}

impl BlobFetcher {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self { deps: deps.clone() }
    }

    /// Fetches those of these blobs that are not on this node yet, as long as `wanted` returns true.
    pub async fn fetch_all(
        &self,
        text: &str,
        source: Source,
        blobs: Vec<Blob>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        self.fetch_into(None, text, source, blobs, wanted).await?;
        Ok(self.deps.blobs.sync().await?)
    }

    /// Fetches the maps of a holder, outside quiet hours.
    pub(super) async fn hint(&self, text: &str, source: Source, manifest: &Manifest) -> Option<Hint> {
        if let Some(period) = self.deps.quiet_hours.now().filter(|_| !text.is_empty()) {
            self.deps.events.progress(text, 0.0, Step::Paused { message: period.to_string() });
        }
        self.deps.quiet_hours.over().await;
        find_hint(&self.deps.fetch, manifest, source).await
    }

    /// Like [`BlobFetcher::fetch_all`], but the chunks of `files` are written into them, also those that are on this node. After
    /// a success, the caller syncs the files and the other blobs. The job `text` gets the progress, unless it is empty.
    #[tracing::instrument(name = "bring", skip_all)]
    pub(super) async fn fetch_into(
        &self,
        files: Option<&PartialFiles>,
        text: &str,
        source: Source,
        blobs: Vec<Blob>,
        wanted: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let total: u64 = blobs.iter().map(|blob| blob.bytes).sum();
        let done = AtomicU64::new(0);
        let unsafe_bytes = AtomicU64::new(0);
        let came = AtomicBool::new(false);
        let report = |step: Step| {
            if !text.is_empty() {
                self.deps.events.progress(
                    text,
                    done.load(Ordering::Relaxed) as f64 / total.max(1) as f64,
                    step,
                );
            }
        };
        let one = async |blob: Blob| {
            let mut here = self.deps.blobs.size(&blob.cid).is_ok_and(|bytes| bytes == blob.bytes);
            let target = files.filter(|files| files.lacks(&blob.cid));
            if let Some(files) = target.filter(|_| here) {
                match self.deps.blobs.read_verified(blob.cid).await {
                    Ok(bytes) if wanted()? => files.write(blob.cid, bytes).await?,
                    _ => here = false,
                }
            }
            if !here {
                if let Some(period) = self.deps.quiet_hours.now() {
                    report(Step::Paused { message: period.to_string() });
                    if let Some(files) = files {
                        files.save().await?;
                    }
                    self.deps.quiet_hours.over().await;
                }
                if !wanted()? {
                    return Ok(());
                }
                if let Some(files) = target {
                    let bytes = self.deps.fetch.for_copy(blob, source).await.map_err(failure)?;
                    if wanted()? {
                        files.write(blob.cid, bytes).await?;
                    }
                } else {
                    self.deps.fetch.blob(blob.cid, Some(blob.bytes), source, false).await.map_err(failure)?;
                    if unsafe_bytes.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes >= SYNC {
                        unsafe_bytes.store(0, Ordering::Relaxed);
                        self.deps.blobs.sync().await?;
                    }
                }
                came.store(true, Ordering::Relaxed);
            }
            let bytes = done.fetch_add(blob.bytes, Ordering::Relaxed) + blob.bytes;
            report(Step::Fetch { bytes, total });
            Ok::<_, Failure>(())
        };
        let mut fetching = match files.zip(files.and_then(PartialFiles::order)) {
            // A slow chunk must stop those after it, or they would fill the memory.
            Some((files, mut ordered)) => {
                ordered.extend(blobs.into_iter().filter(|blob| !files.lacks(&blob.cid)));
                stream::iter(ordered).map(one).buffered(AT_ONCE).left_stream()
            }
            None => stream::iter(blobs).map(one).buffer_unordered(AT_ONCE).right_stream(),
        };
        let mut result = Ok(());
        // An encrypted copy is the last one, so a damaged chunk must not cost those after it.
        let is_last_copy = source.manifest.is_some_and(|cid| self.deps.fetch.is_only_encrypted(&cid));
        let mut failures_in_a_row = 0;
        while let Some(fetched) = fetching.next().await {
            let Err(failure) = fetched else {
                failures_in_a_row = 0;
                continue;
            };
            failures_in_a_row += 1;
            let goes_on = is_last_copy && failure.code == Code::NoHolder && failures_in_a_row < AT_ONCE;
            result = Err(Failure { went_on: came.load(Ordering::Relaxed), ..failure });
            if !goes_on {
                break;
            }
        }
        drop(fetching);
        // The next attempt continues with these chunks.
        if let Some(files) = files.filter(|_| result.is_err())
            && wanted()?
        {
            _ = files.save().await;
        }
        result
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
