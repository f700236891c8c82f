//! The videos that jobs of this node need, and that therefore cannot be deleted.

use std::collections::BTreeSet;

use horahora_protocol::VideoId;
use horahora_storage::{
    db::{Store, if_readable},
    tables::{JOBS, JobKey},
};

/// The videos that are being processed or fetched on this node.
#[derive(Debug)]
pub struct BusyVideos {
    store: Store,
    /// Waiting downloads are left out and looked up one by one, because a long list has one for each video.
    videos: BTreeSet<VideoId>,
}

impl BusyVideos {
    pub(super) fn new(store: &Store, videos: BTreeSet<VideoId>) -> Self {
        Self { store: store.clone(), videos }
    }

    /// If the database fails, the video counts as busy.
    #[must_use]
    pub fn contains(&self, video: &VideoId) -> bool {
        let name = JobKey::Capture { video: video.clone() }.text();
        self.videos.contains(video)
            || !if_readable(self.store.get(&JOBS, name.as_bytes()))
                .is_ok_and(|job| job.is_none_or(|job| job.state.ended()))
    }
}
