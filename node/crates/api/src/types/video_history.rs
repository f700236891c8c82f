//! Types for the history of a video. Their descriptions are in `web/locales/api`.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct VideoChanges {
    pub(crate) changes: Vec<VideoChange>,
    pub(crate) complete: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct VideoChange {
    pub(crate) kind: String,
    pub(crate) noticed_at: u64,
    pub(crate) before: Option<ChangedDetail>,
    pub(crate) after: Option<ChangedDetail>,
}

#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct ChangedDetail {
    pub(crate) text: Option<String>,
    pub(crate) tags: Option<Vec<String>>,
    pub(crate) poster: Option<String>,
    pub(crate) capture: Option<String>,
    pub(crate) duration_ms: Option<u64>,
    pub(crate) has_copy: Option<bool>,
}
