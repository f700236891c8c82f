//! Finds the files in the imported folders that have the sizes of a capture's originals.

use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use horahora_files::folders;
use horahora_import_readers::scan;
use horahora_protocol::{Timestamp, manifest::Manifest};
use horahora_sources::Fetched;
use horahora_storage::{blobs::packs::VIDEOS, tables::Failure};
use horahora_system::{
    clock,
    hanging::{HangingFolders, RESPONSE_TIME},
    tasks::spawn_blocking,
};
use tokio::time::timeout;

use crate::jobs::{Deps, local_io};

/// Time for which a listing is used, as a multiple of the time that it took. A repair needs a recent one, because the user
/// may just have moved the file.
const REUSE_FACTOR: u64 = 500;
const REPAIR_REUSE_FACTOR: u64 = 10;

#[derive(Debug)]
pub(super) struct FileFinder {
    deps: Arc<Deps>,
    /// Held while folders are read, because many copies start at the same time.
    listings: tokio::sync::Mutex<BTreeMap<PathBuf, Listing>>,
    is_outdated: AtomicBool,
    hanging: HangingFolders,
}

#[derive(Debug)]
struct Listing {
    /// The videos, by the sorted sizes of their media files.
    videos: HashMap<Vec<u64>, Vec<Fetched>>,
    ended: Timestamp,
    duration_ms: u64,
}

impl FileFinder {
    pub(super) fn new(deps: &Arc<Deps>) -> Self {
        Self {
            deps: deps.clone(),
            listings: tokio::sync::Mutex::default(),
            is_outdated: AtomicBool::new(false),
            hanging: HangingFolders::default(),
        }
    }

    /// `None` if the folder does not respond.
    async fn metadata(&self, root: &Path) -> Option<std::io::Result<std::fs::Metadata>> {
        let (hanging, root) = (self.hanging.clone(), root.to_owned());
        spawn_blocking(move || hanging.check(&root, Path::metadata)).await.ok()?
    }

    pub(super) fn forget(&self) {
        self.is_outdated.store(true, Ordering::Relaxed);
    }

    /// The files of the right sizes, each with its imported folder if that is used in place. Those come first, because they
    /// need no disk space. A repair also looks among the node's own files.
    pub(super) async fn find(
        &self,
        manifest: &Manifest,
        is_repair: bool,
    ) -> Result<Vec<(Fetched, Option<PathBuf>)>, Failure> {
        let records = folders::all(&self.deps.store)?;
        let own = is_repair.then(|| self.deps.blobs.dir().join(VIDEOS));
        let mut roots: Vec<&Path> = Vec::new();
        for record in &records {
            if !roots.last().is_some_and(|root| record.path.starts_with(root)) {
                roots.push(&record.path);
            }
        }
        let sizes = sorted(manifest.original.iter().map(|file| file.bytes));
        // The scan of a single file reads its whole folder.
        let mut present = Vec::new();
        for root in roots {
            let found = self.metadata(root).await.and_then(Result::ok);
            present
                .extend(found.filter(|found| found.is_dir() || sizes.contains(&found.len())).map(|_| root));
        }
        let factor = if is_repair { REPAIR_REUSE_FACTOR } else { REUSE_FACTOR };
        let mut listings = self.listings.lock().await;
        if self.is_outdated.swap(false, Ordering::Relaxed) {
            listings.clear();
        }
        let mut found = Vec::new();
        for root in present.into_iter().chain(own.as_deref()) {
            let is_current =
                |known: &Listing| clock::steady().ms_since(known.ended) < known.duration_ms * factor;
            if !listings.get(root).is_some_and(is_current) {
                let Some(listing) = self.list(root).await? else { continue };
                listings.insert(root.to_owned(), listing);
            }
            for files in listings[root].videos.get(&sizes).into_iter().flatten() {
                let closest = records
                    .iter()
                    .rfind(|record| files.media.iter().any(|path| path.starts_with(&record.path)));
                found.push((
                    files.clone(),
                    closest.filter(|record| record.is_in_place).map(|record| record.path.clone()),
                ));
            }
        }
        found.sort_by_key(|(_, in_place)| in_place.is_none());
        Ok(found)
    }

    /// A large folder on a slow disk takes minutes, so the listing is only given up if the folder stops responding.
    async fn list(&self, root: &Path) -> Result<Option<Listing>, Failure> {
        let folder = root.to_owned();
        let mut listing = pin!(spawn_blocking(move || list(&folder)));
        loop {
            if let Ok(listed) = timeout(RESPONSE_TIME, &mut listing).await {
                return listed.map(Some).map_err(local_io);
            }
            if self.metadata(root).await.is_none() {
                return Ok(None);
            }
        }
    }
}

/// A folder that is missing has no videos.
fn list(folder: &Path) -> Listing {
    let begun = clock::steady();
    let mut videos = HashMap::<_, Vec<_>>::new();
    for found in scan(folder).unwrap_or_default().videos {
        let sizes = found.files.media.iter().filter_map(|path| path.metadata().ok()).map(|file| file.len());
        videos.entry(sorted(sizes)).or_default().push(found.files);
    }
    let ended = clock::steady();
    Listing { videos, ended, duration_ms: ended.ms_since(begun) }
}

fn sorted(sizes: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut sizes: Vec<_> = sizes.collect();
    sizes.sort_unstable();
    sizes
}
