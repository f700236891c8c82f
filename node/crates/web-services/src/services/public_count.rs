//! The content that this node has published, for pages that cannot wait for a pass over the archive.

use std::{sync::Arc, time::Duration};

use horahora_archive::sharing::{PublicContent, Sharing};
use horahora_ledger::{catalogue::Catalogue, feeds::Feeds, reuse};
use horahora_storage::db::StoreError;
use horahora_system::{boxed, clock, tasks::Tasks};
use parking_lot::Mutex;
use tokio::{sync::Semaphore, time::timeout};

use crate::state::NodeParts;

/// Time for which a page waits for a pass over a large archive.
const MAX_WAIT: Duration = Duration::from_millis(300);

/// Counts again only after a change of a group. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PublicCount {
    catalogue: Catalogue,
    feeds: Feeds,
    sharing: Sharing,
    tasks: Tasks,
    latest: Arc<Mutex<Counted>>,
    running: Arc<Semaphore>,
}

#[derive(Debug, Default)]
struct Counted {
    revision: Option<Revision>,
    pass: Option<reuse::Pass>,
    content: Arc<PublicContent>,
}

/// Every publication and withdrawal is an entry in one of this node's feeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Revision {
    entries: u64,
    stored_videos: u64,
}

impl PublicCount {
    pub fn new(parts: &NodeParts) -> Self {
        Self {
            catalogue: parts.catalogue.clone(),
            feeds: parts.feeds.clone(),
            sharing: parts.sharing.clone(),
            tasks: parts.sync.tasks().clone(),
            latest: Arc::default(),
            running: Arc::new(Semaphore::new(1)),
        }
    }

    /// The result of the latest pass, and whether it is current.
    #[boxed]
    pub async fn content(&self) -> Result<(Arc<PublicContent>, bool), StoreError> {
        let revision = self.revision().await;
        let counted = self.latest.lock().revision;
        if counted != Some(revision) {
            self.refresh(revision).await?;
        }
        let latest = self.latest.lock();
        Ok((Arc::clone(&latest.content), latest.revision == Some(revision)))
    }

    /// The content with every change, also those that other members have made. It waits for a pass if there is any.
    #[boxed]
    pub async fn exact(&self) -> Result<Arc<PublicContent>, StoreError> {
        let _turn = self.running.acquire().await;
        let archive = reuse::Revision::of(&self.catalogue);
        let known = {
            let latest = self.latest.lock();
            let is_current = latest.pass.is_some_and(|pass| pass.is_current(archive, clock::steady()));
            is_current.then(|| Arc::clone(&latest.content))
        };
        match known {
            Some(content) => Ok(content),
            None => self.count(self.revision().await).await,
        }
    }

    async fn revision(&self) -> Revision {
        let home = self.feeds.home();
        let local = self.catalogue.groups().local();
        let heads = self.feeds.own_heads().await;
        Revision {
            entries: heads.iter().filter(|(feed, _)| feed.group != local).map(|(_, head)| head.seq + 1).sum(),
            stored_videos: self.catalogue.holdings.totals_in(&home).whole,
        }
    }

    async fn refresh(&self, revision: Revision) -> Result<(), StoreError> {
        if reuse::is_small(&self.catalogue)? {
            return self.count(revision).await.map(drop);
        }
        if let Ok(permit) = Arc::clone(&self.running).try_acquire_owned() {
            let counter = self.clone();
            self.tasks.spawn("public videos", async move {
                if let Err(error) = counter.count(revision).await {
                    tracing::warn!("could not count the public videos: {error}");
                }
                drop(permit);
            });
            drop(timeout(MAX_WAIT, self.running.acquire()).await);
        }
        Ok(())
    }

    async fn count(&self, revision: Revision) -> Result<Arc<PublicContent>, StoreError> {
        // Videos of earlier versions count as personal only once they have their records.
        self.sharing.record_earlier().await?;
        let (begun, archive) = (clock::steady(), reuse::Revision::of(&self.catalogue));
        let content = Arc::new(self.sharing.public_content().await?);
        let pass = Some(reuse::Pass::end(archive, begun, reuse::archive_rows(&self.catalogue)?));
        *self.latest.lock() = Counted { revision: Some(revision), pass, content: Arc::clone(&content) };
        Ok(content)
    }
}
