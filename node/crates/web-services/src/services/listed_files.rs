//! The files that wait for their import, as a viewer sees them.

use horahora_archive::jobs::Jobs;
use horahora_ledger::listed_files;
use horahora_protocol::{Cid, VideoId};
use horahora_storage::{
    db::{Store, StoreError},
    tables::Failure,
};
use horahora_user_actions::services::visibility::{Viewer, VisibilityRules, VisibleVideo};

use super::videos::unknown_video;
use crate::{error::ApiError, state::NodeParts};

#[derive(Debug, Clone)]
pub struct ListedFiles {
    store: Store,
    jobs: Jobs,
    visibility: VisibilityRules,
}

/// A listed file with the state of its import.
#[derive(Debug)]
pub struct Listed {
    pub file: VisibleVideo,
    /// Its import, if the viewer may see that.
    pub request: Option<Cid>,
    /// Why the import does not run now.
    pub obstacle: Option<Failure>,
}

impl ListedFiles {
    pub fn new(parts: &NodeParts, visibility: &VisibilityRules) -> Self {
        Self { store: parts.store.clone(), jobs: parts.jobs.clone(), visibility: visibility.clone() }
    }

    /// The file with a provisional ID, while it waits.
    pub fn get(&self, viewer: Viewer, id: &VideoId) -> Result<Option<Listed>, StoreError> {
        let Some(request) = listed_files::get(&self.store, id)?.map(|file| file.request) else {
            return Ok(None);
        };
        let Some(file) = self.visibility.video_or_listed(viewer, id)? else { return Ok(None) };
        let obstacle = self.jobs.import_obstacle(&request)?;
        let request = self.visibility.shows_request(viewer, &request)?.then_some(request);
        Ok(Some(Listed { file, request, obstacle }))
    }

    /// The video that a listed file has become.
    pub fn successor(&self, viewer: Viewer, id: &VideoId) -> Result<Option<VisibleVideo>, StoreError> {
        listed_files::successor(&self.store, id)?
            .map_or(Ok(None), |video| self.visibility.video(viewer, &video))
    }

    /// Whether a video cannot be played until its file is imported.
    pub fn is_waiting(&self, video: &VisibleVideo) -> Result<bool, StoreError> {
        listed_files::awaits_import(&self.store, video)
    }

    /// Moves a listed file or a video to the front of its import. Returns the ID that it has now.
    pub fn import_next(&self, viewer: Viewer, id: &str) -> Result<VideoId, ApiError> {
        let id: VideoId = id.parse().map_err(|_| unknown_video())?;
        let video = match self.visibility.video_or_listed(viewer, &id)? {
            Some(video) => video,
            None => self.successor(viewer, &id)?.ok_or_else(unknown_video)?,
        };
        if !video.state.ended() {
            self.jobs.import_next(&video.id);
        }
        Ok(video.id.clone())
    }
}
