//! Response bodies for actions on many videos. The descriptions of types and fields are in `web/locales/api`.

use horahora_web_services::state::selections::{BulkAction, BulkState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct VideoSelection {
    pub id: String,
    pub action: BulkAction,
    pub state: BulkState,
    pub videos: Vec<String>,
    pub bytes: u64,
    pub beyond_limit: u64,
    pub unaffected: u64,
    pub last_copies: u64,
    pub gone: u64,
    pub personal: u64,
    pub personal_videos: Vec<String>,
    pub marked_private: Vec<String>,
    pub done: u64,
    pub freed: u64,
    pub skipped: Vec<OmittedVideos>,
    pub failed: Vec<OmittedVideos>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct OmittedVideos {
    pub code: String,
    pub message: String,
    pub videos: Vec<String>,
}
