//! The response of oEmbed, which other sites use to embed a video.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Embedded {
    pub(crate) version: String,
    pub(crate) r#type: String,
    pub(crate) title: String,
    pub(crate) author_name: Option<String>,
    pub(crate) provider_name: String,
    pub(crate) provider_url: String,
    pub(crate) thumbnail_url: Option<String>,
    pub(crate) thumbnail_width: Option<u32>,
    pub(crate) thumbnail_height: Option<u32>,
    pub(crate) width: u32,
    pub(crate) height: u32,
    pub(crate) html: String,
}
