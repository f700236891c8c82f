//! Cache for comments from original sites, because pages load them repeatedly.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

use horahora_protocol::Cid;
use horahora_subtitles::replies::Reply;

/// Maximum number of cached videos.
const KEPT: usize = 32;

/// Cached comments by manifest.
#[derive(Debug, Default)]
pub struct Replies(Mutex<VecDeque<(Cid, Arc<Vec<Reply>>)>>);

impl Replies {
    /// The cached comments for a manifest.
    pub(crate) fn get(&self, manifest: &Cid) -> Option<Arc<Vec<Reply>>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.iter().find(|(known, _)| known == manifest).map(|(_, replies)| Arc::clone(replies))
    }

    /// Adds comments to the cache and removes the oldest entries if it is full.
    pub(crate) fn keep(&self, manifest: Cid, replies: Arc<Vec<Reply>>) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.retain(|(known, _)| *known != manifest);
        kept.push_front((manifest, replies));
        kept.truncate(KEPT);
    }
}
