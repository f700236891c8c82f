//! Response bodies for actions on many videos. The descriptions of types and fields are in `web/locales/api`.

use horahora_web_services::state::selections::{BulkAction, BulkState};
use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct VideoSelection {
    pub(crate) id: String,
    pub(crate) action: BulkAction,
    pub(crate) state: BulkState,
    pub(crate) videos: Vec<String>,
    pub(crate) bytes: u64,
    pub(crate) beyond_limit: u64,
    pub(crate) unaffected: u64,
    pub(crate) last_copies: u64,
    pub(crate) gone: u64,
    pub(crate) personal: u64,
    pub(crate) personal_videos: Vec<String>,
    pub(crate) marked_private: Vec<String>,
    pub(crate) done: u64,
    pub(crate) freed: u64,
    pub(crate) skipped: Vec<OmittedVideos>,
    pub(crate) failed: Vec<OmittedVideos>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct OmittedVideos {
    pub(crate) code: String,
    pub(crate) message: String,
    pub(crate) videos: Vec<String>,
}
