//! Adds the decisions that other sources have to the database of a starting node.

use std::{fs, path::Path, sync::Arc};

use anyhow::Result;
use horahora_protocol::NodeKey;
use horahora_replication::decisions::StoppedNode;
use horahora_storage::{blobs::Blobs, db::Store};
use horahora_system::boxed;

use super::settings;
use crate::config::Config;

/// Returns whether that has changed the settings, so that the node must start again.
///
/// # Errors
/// If the disk or the database fails.
#[boxed]
pub async fn add_found(config: &Config, store: &Store, blobs: &Blobs, key: &Arc<NodeKey>) -> Result<bool> {
    let node = StoppedNode { dir: &config.data_dir, store, key };
    node.stamp_rows(None)?;
    node.apply_found(blobs, &config.name, Some(&|folder| adapt_found(folder, config))).await
}

/// Makes the settings in a folder fit this computer.
pub(crate) fn adapt_found(folder: &Path, config: &Config) -> Result<()> {
    settings::adapt(folder, config)?;
    // Nothing was set aside.
    if fs::read(folder.join(settings::ORIGINAL))? == fs::read(folder.join("config.toml"))? {
        fs::remove_file(folder.join(settings::ORIGINAL))?;
    }
    Config::load(folder, config.given.clone())?;
    Ok(())
}
