//! Response bodies for creators, tags and archived playlists. The descriptions of types and fields are in `web/locales/api`.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Collections {
    pub(crate) items: Vec<Collection>,
    pub(crate) total: usize,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Collection {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) videos: u64,
    pub(crate) bytes: u64,
    pub(crate) cover: String,
}
