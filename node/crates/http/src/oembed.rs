//! The response of oEmbed, which other sites use to embed a video.

use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub struct Embedded {
    pub version: String,
    pub r#type: String,
    pub title: String,
    pub author_name: Option<String>,
    pub provider_name: String,
    pub provider_url: String,
    pub thumbnail_url: Option<String>,
    pub thumbnail_width: Option<u32>,
    pub thumbnail_height: Option<u32>,
    pub width: u32,
    pub height: u32,
    pub html: String,
}
