//! Opens the key, the database and the blobs of a node, and checks that they belong together.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::{Result, ensure};
use horahora_ledger::catalogue::Catalogue;
use horahora_protocol::NodeKey;
use horahora_replication::{backup, own_disk};
use horahora_storage::{
    blobs::{BlobError, Blobs},
    db::{RESTORED, RESTORED_KEY, Store},
    tables::{OWN_FEED, OWN_FEED_KEY},
};
use horahora_system::{clock, disk::BLOBS, identity, mounts};
use horahora_user_actions::{config::Config, rebuild, restore};

/// Time for which the start waits for the bucket's list of nodes. Without it, the list of the last run applies.
const BUCKET_LIMIT: Duration = Duration::from_secs(10);

/// Fails if the disk with the blobs, the database or the key is missing. `None` if other settings were restored.
pub(super) async fn open(config: &Config) -> Result<Option<(Arc<NodeKey>, Catalogue)>> {
    let dir = &config.data_dir;
    let label = config.space.label();
    if !dir.join("db").exists() {
        own_disk::check_videos(dir, None, config.bucket.is_some())?;
    }
    rebuild::ensure_database(dir, config.bucket.clone()).await?;
    let store = Store::open(&dir.join("db"))?;
    own_disk::check_videos(dir, Some(&store), config.bucket.is_some())?;
    rebuild::mend_times(&store, clock::now())?;
    if label.matches() == Some(false) || store.get(&RESTORED, RESTORED_KEY)? == Some(true) {
        backup::note_older_database(&store)?;
        store.durable().await?;
    }
    let blobs = Blobs::open(&dir.join(BLOBS))?.within(config.space.clone());
    label.accept().map_err(BlobError::from)?;
    mounts::remember(dir);
    let blobs = blobs.beside(config.bucket.clone()).await?.sharing(config.shared_blobs.clone());
    let key = Arc::new(own_key(dir, &store)?);
    blobs.neighbours().register(key.node_id())?;
    if restore::add_found(config, &store, &blobs, &key).await? {
        return Ok(None);
    }
    Box::pin(rebuild::catch_up(dir, &store, &blobs, &key)).await?;
    let catalogue = Catalogue::open(store, blobs.clone(), &key).await?;
    if let Ok(Ok(found)) = tokio::time::timeout(BUCKET_LIMIT, blobs.neighbours().find()).await {
        catalogue.copies().stores.report(key.node_id(), found)?;
    }
    Ok(Some((key, catalogue)))
}

/// Loads the node's key. Only a data folder without a node gets a new one.
fn own_key(dir: &Path, store: &Store) -> Result<NodeKey> {
    let file = dir.join("identity.key");
    ensure!(
        file.exists() || store.get(&OWN_FEED, OWN_FEED_KEY)?.is_none(),
        "the node's key identity.key is missing in {}. Restore it from a backup or from the folder that you moved the \
         node to. To start a new node, use an empty data folder",
        dir.display()
    );
    identity::load_or_create(&file)
}
