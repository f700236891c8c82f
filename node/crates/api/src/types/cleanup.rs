//! Request and response bodies for the clean-up rules. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct NewCleanup {
    pub(crate) watched_days: Option<u32>,
    #[schema(minimum = 1)]
    pub(crate) newest: Option<u32>,
    #[schema(minimum = 1)]
    pub(crate) unwatched_days: Option<u32>,
    pub(crate) last_copies: bool,
    pub(crate) gone: bool,
    pub(crate) preview: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CleanupRules {
    pub(crate) watched_days: Option<u32>,
    pub(crate) newest: Option<u32>,
    pub(crate) unwatched_days: Option<u32>,
    pub(crate) last_copies: bool,
    pub(crate) gone: bool,
    pub(crate) videos: Vec<CleanupVideo>,
    pub(crate) bytes: u64,
    pub(crate) protected: CleanupProtected,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CleanupVideo {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) bytes: u64,
    pub(crate) reason: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CleanupProtected {
    pub(crate) wanted: u64,
    pub(crate) group: u64,
    pub(crate) last: u64,
    pub(crate) gone: u64,
}
