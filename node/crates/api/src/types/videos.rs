//! Response bodies for videos. The descriptions of types and fields are in `web/locales/api`.

use std::collections::BTreeMap;

use horahora_storage::tables;
use serde::Serialize;
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{ObjectBuilder, RefOr, Schema},
};

use crate::types::requests::{Job, State};

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Found {
    pub(crate) items: Vec<Video>,
    pub(crate) total: u64,
    pub(crate) sites: BTreeMap<String, u64>,
    pub(crate) lengths: BTreeMap<String, u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String)]
    pub(crate) video: Option<String>,
    pub(crate) matches: Vec<super::search::SearchMatch>,
    pub(crate) corrected: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Video {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) creator: Option<String>,
    pub(crate) creator_id: Option<String>,
    pub(crate) duration_s: f64,
    pub(crate) manifest: Option<String>,
    pub(crate) live: Option<String>,
    #[schema(value_type = State)]
    pub(crate) state: tables::State,
    #[schema(value_type = Option<String>)]
    pub(crate) code: Option<tables::Code>,
    pub(crate) reason: Option<String>,
    pub(crate) progress: f64,
    pub(crate) held: String,
    pub(crate) safety: Option<String>,
    pub(crate) visibility: String,
    pub(crate) groups: Vec<String>,
    pub(crate) url: String,
    pub(crate) added_at: u64,
    pub(crate) published_at: Option<u64>,
    pub(crate) gone_at: Option<u64>,
    pub(crate) site_views: Option<u64>,
    pub(crate) site_likes: Option<u64>,
    pub(crate) poster: Option<String>,
}

#[derive(Debug, Serialize)]
pub(crate) struct VideoInFull {
    #[serde(flatten)]
    pub(crate) video: Video,
    #[serde(flatten)]
    pub(crate) more: VideoMore,
    /// None without a manifest.
    #[serde(flatten)]
    pub(crate) content: Option<VideoContent>,
}

impl PartialSchema for VideoInFull {
    fn schema() -> RefOr<Schema> {
        let parts = [Video::schema(), VideoMore::schema(), VideoContent::schema()];
        flattened(parts)
    }
}

impl ToSchema for VideoInFull {
    fn schemas(all: &mut Vec<(String, RefOr<Schema>)>) {
        Video::schemas(all);
        VideoMore::schemas(all);
        VideoContent::schemas(all);
    }
}

/// Schema of a type with `#[serde(flatten)]`: one object with the properties of all parts.
fn flattened<const PARTS: usize>(parts: [RefOr<Schema>; PARTS]) -> RefOr<Schema> {
    let mut all = ObjectBuilder::new().build();
    for part in parts {
        if let RefOr::T(Schema::Object(part)) = part {
            all.properties.extend(part.properties);
        }
    }
    Schema::Object(all).into()
}

/// Details of a video that lists do not include.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct VideoMore {
    pub(crate) captures: Vec<CaptureInfo>,
    pub(crate) renditions: Vec<Rendition>,
    pub(crate) why: String,
    pub(crate) holders: Vec<Holder>,
    pub(crate) kept: Option<Job>,
    pub(crate) unverified: bool,
    pub(crate) web_archive: Option<String>,
    pub(crate) missing_parts: Vec<MissingPart>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MissingPart {
    pub(crate) part: String,
    pub(crate) language: Option<String>,
    pub(crate) code: Option<String>,
    pub(crate) reason: String,
    pub(crate) details: String,
    pub(crate) retry_at: Option<u64>,
}

/// Details from the manifest of a video.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct VideoContent {
    pub(crate) description: String,
    pub(crate) tags: Vec<String>,
    pub(crate) original_bytes: u64,
    pub(crate) subtitles: Vec<String>,
    pub(crate) subtitles_not_shown: Vec<u64>,
    pub(crate) danmaku: Vec<String>,
    pub(crate) chapters: Vec<Chapter>,
    pub(crate) storyboard: Option<Board>,
    pub(crate) looks: Vec<Look>,
}

#[derive(Debug, Serialize)]
pub(crate) struct CaptureInfo {
    #[serde(flatten)]
    pub(crate) capture: Capture,
    /// None except for the capture that is played.
    #[serde(flatten)]
    pub(crate) making: Option<Making>,
}

impl PartialSchema for CaptureInfo {
    fn schema() -> RefOr<Schema> {
        flattened([Capture::schema(), Making::schema()])
    }
}

impl ToSchema for CaptureInfo {
    fn schemas(all: &mut Vec<(String, RefOr<Schema>)>) {
        Capture::schemas(all);
        Making::schemas(all);
    }
}

/// Fields that every capture has.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Capture {
    pub(crate) id: String,
    pub(crate) node: String,
    pub(crate) started_at: u64,
    pub(crate) revisions: Vec<String>,
}

/// Origin of a capture, from its manifest. The fields are null without one, and missing for captures that are not played.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Making {
    pub(crate) fetched_at: Option<u64>,
    pub(crate) tools: Option<BTreeMap<String, String>>,
    pub(crate) adopted: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Rendition {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) codecs: String,
    pub(crate) width: u64,
    pub(crate) height: u64,
    pub(crate) channels: u64,
    pub(crate) lang: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) missing_ms: u64,
    pub(crate) bandwidth: u64,
    pub(crate) bytes: u64,
    pub(crate) segments: u64,
    pub(crate) loudness: Option<Loudness>,
    pub(crate) recipe: Option<Recipe>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Loudness {
    pub(crate) lufs: f64,
    pub(crate) peak_db: f64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Recipe {
    pub(crate) tool: String,
    pub(crate) args: Vec<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Holder {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) held: String,
    pub(crate) blobs: u64,
    pub(crate) of_blobs: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Chapter {
    pub(crate) at_ms: u64,
    pub(crate) title: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Board {
    pub(crate) width: u64,
    pub(crate) height: u64,
    pub(crate) columns: u64,
    pub(crate) rows: u64,
    pub(crate) every_ms: u64,
    pub(crate) pictures: u64,
    pub(crate) sheets: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Look {
    pub(crate) at: u64,
    pub(crate) info: Option<String>,
    pub(crate) danmaku: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Creator {
    pub(crate) site: String,
    pub(crate) id: String,
    pub(crate) name: Option<String>,
    pub(crate) names: Vec<Name>,
    pub(crate) url: Option<String>,
    pub(crate) items: Vec<Video>,
    pub(crate) next: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Name {
    pub(crate) name: String,
    pub(crate) since: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Imported {
    pub(crate) videos: u64,
    pub(crate) others: u64,
    pub(crate) incomplete: Vec<String>,
    pub(crate) damaged: u64,
    pub(crate) bytes: u64,
}
