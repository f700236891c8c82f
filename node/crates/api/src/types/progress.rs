//! Request and response bodies for playback positions. The descriptions of types and fields are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct PlaybackReport {
    #[schema(example = 61000)]
    pub(crate) position_ms: Option<u64>,
    pub(crate) duration_ms: Option<u64>,
    pub(crate) watched: Option<bool>,
    pub(crate) at: Option<u64>,
    pub(crate) user: Option<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct KeptPositions {
    pub(crate) items: Vec<KeptPosition>,
    pub(crate) user: Option<String>,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct KeptPosition {
    pub(crate) video: String,
    pub(crate) position_ms: u64,
    pub(crate) duration_ms: Option<u64>,
    pub(crate) at: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Played {
    pub(crate) video: String,
    pub(crate) position_ms: u64,
    pub(crate) duration_ms: u64,
    pub(crate) watched: bool,
    pub(crate) at: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Position {
    pub(crate) video: String,
    pub(crate) title: String,
    pub(crate) position_ms: u64,
    pub(crate) duration_ms: u64,
    pub(crate) watched: bool,
    pub(crate) at: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Positions {
    pub(crate) items: Vec<Position>,
    pub(crate) total: u64,
    pub(crate) next: Option<u64>,
}
