//! Gives a file to the copies that viewers have completed by watching and downloading. No job knows of those.

use std::time::Duration;

use horahora_protocol::Cid;
use horahora_storage::tables::{Failure, HOLDINGS};

use super::Library;

/// Time for which changes are collected. A job that completes a copy writes its file meanwhile.
const DELAY: Duration = Duration::from_secs(10);

pub(super) async fn watch(library: &Library) {
    let changes = library.deps.store.follow(&[HOLDINGS.name()]);
    loop {
        changes.some().await;
        tokio::time::sleep(DELAY).await;
        for manifest in changes.take().iter().filter_map(|key| Cid::from_bytes(key.get(1..)?).ok()) {
            if let Err(failure) = queue_if_new(library, manifest).await {
                tracing::warn!(%manifest, "could not queue the file of a watched video: {failure}");
            }
        }
    }
}

async fn queue_if_new(library: &Library, cid: Cid) -> Result<(), Failure> {
    let catalogue = &library.deps.catalogue;
    let stored = catalogue.holdings.get(&cid)?;
    if !stored.is_whole() || stored.is_packed {
        return Ok(());
    }
    let Some(made) = catalogue.captures.manifest(&cid)?.filter(|made| made.by != catalogue.me()) else {
        return Ok(());
    };
    if library.has_files().await? {
        library.queue(&made.video)?;
    }
    Ok(())
}
