//! Cache for comments from original sites, because pages load them repeatedly.

use std::{collections::VecDeque, sync::Arc};

use horahora_protocol::Cid;
use horahora_subtitles::replies::{self, Reply};
use horahora_system::{boxed, tasks::spawn_blocking};
use parking_lot::Mutex;

use crate::error::ApiError;

/// Maximum number of cached videos.
const KEPT: usize = 32;

/// Cached comments by manifest.
#[derive(Debug, Default)]
pub struct Replies(Mutex<VecDeque<(Cid, Arc<Vec<Reply>>)>>);

impl Replies {
    /// The cached comments for a manifest.
    pub fn get(&self, manifest: &Cid) -> Option<Arc<Vec<Reply>>> {
        let kept = self.0.lock();
        kept.iter().find(|(known, _)| known == manifest).map(|(_, replies)| Arc::clone(replies))
    }

    /// Removes the comments of some manifests.
    pub(crate) fn forget(&self, is_unwanted: impl Fn(&Cid) -> bool) {
        self.0.lock().retain(|(manifest, _)| !is_unwanted(manifest));
    }

    /// Adds comments to the cache and removes the oldest entries if it is full.
    pub fn keep(&self, manifest: Cid, replies: Arc<Vec<Reply>>) {
        let mut kept = self.0.lock();
        kept.retain(|(known, _)| *known != manifest);
        kept.push_front((manifest, replies));
        kept.truncate(KEPT);
    }
}

/// Reads the comments from these files and caches them.
#[boxed]
pub async fn read_replies(
    cache: &Replies,
    manifest: Cid,
    infos: Vec<Vec<u8>>,
) -> Result<Arc<Vec<Reply>>, ApiError> {
    let read = spawn_blocking(move || replies::read(&infos)).await.map_err(ApiError::ours)?;
    let read = Arc::new(read);
    cache.keep(manifest, Arc::clone(&read));
    Ok(read)
}
