//! Bodies for the versions of changed files. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::safety::NamedVideo;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ChangedVideos {
    pub videos: Vec<NamedVideo>,
    pub other_length: Vec<String>,
    pub lost: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ConfirmedVersions {
    pub confirmed: usize,
    pub waiting: usize,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FileVersions {
    pub versions: Vec<FileVersion>,
    pub safe: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct FileVersion {
    pub id: String,
    pub number: u32,
    pub state: String,
    pub imported_at: u64,
    pub duration_ms: u64,
    pub stored: bool,
    pub in_doubt: bool,
    pub lost: bool,
    pub groups: Vec<String>,
    pub waiting_groups: Vec<String>,
    pub can_take_back: bool,
    #[serde(default)]
    pub can_separate: bool,
}
