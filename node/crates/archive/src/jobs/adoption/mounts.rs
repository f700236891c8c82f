//! Notices folders that do not respond, such as a network share whose server is off. Calls to them cannot be cancelled.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use horahora_protocol::Timestamp;
use horahora_system::{clock, tasks::spawn_blocking};
use parking_lot::Mutex;
use tokio::time::timeout;

/// A sleeping disk needs about half of this time to start.
pub(super) const RESPONSE_TIME: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct MountChecks {
    response_time: Duration,
    /// The start of the unanswered check of each folder.
    pending: Arc<Mutex<BTreeMap<PathBuf, Timestamp>>>,
}

impl MountChecks {
    pub(super) fn new(response_time: Duration) -> Self {
        Self { response_time, pending: Arc::default() }
    }

    /// The result of a quick call, or `None` if the folder does not respond. Such a folder gets no further calls until one returns.
    pub(super) async fn check<T: Send + 'static>(
        &self,
        folder: &Path,
        call: impl FnOnce(&Path) -> T + Send + 'static,
    ) -> Option<T> {
        let now = clock::steady();
        let begun = *self.pending.lock().entry(folder.to_owned()).or_insert(now);
        let left = self.response_time.saturating_sub(Duration::from_millis(now.ms_since(begun)));
        if left.is_zero() {
            return None;
        }
        let pending = Arc::clone(&self.pending);
        let path = folder.to_owned();
        let checked = spawn_blocking(move || {
            let result = call(&path);
            pending.lock().remove(&path);
            result
        });
        let result = timeout(left, checked).await;
        if result.is_err() {
            tracing::warn!(folder = %folder.display(), "an imported folder does not respond, so its files are not used");
        }
        result.ok()?.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn a_folder_that_hangs_is_skipped_until_it_responds() {
        let checks = MountChecks::new(Duration::from_millis(100));
        let share = Path::new("/share");
        let (respond, response) = mpsc::channel::<()>();
        assert_eq!(checks.check(share, move |_| response.recv()).await, None);
        assert_eq!(checks.check(share, |_| 1).await, None);
        respond.send(()).unwrap();
        while checks.check(share, |_| ()).await.is_none() {
            tokio::task::yield_now().await;
        }
    }
}
