//! Request and response bodies for moderation measures, logs, health and repair. The descriptions of types and fields are in
//! `web/locales/api`.

use horahora_http::schemas::{Against, MeasureAction};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct Weight {
    #[schema(minimum = 0, maximum = 100)]
    pub(crate) weight: u32,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct Threshold {
    #[schema(minimum = 1, maximum = 100)]
    pub(crate) threshold: u32,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Measures {
    pub(crate) threshold: u32,
    pub(crate) lists: Vec<ModerationList>,
    pub(crate) standing: Vec<MeasureStanding>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ModerationList {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) here: bool,
    pub(crate) weight: u32,
    pub(crate) words: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MeasureStanding {
    pub(crate) kind: Against,
    pub(crate) id: String,
    pub(crate) action: MeasureAction,
    pub(crate) reason: String,
    pub(crate) at: u64,
    pub(crate) nodes: Vec<String>,
    pub(crate) by: Option<String>,
    pub(crate) told: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Word {
    pub(crate) kind: Against,
    pub(crate) id: String,
    pub(crate) action: MeasureAction,
    pub(crate) reason: String,
    pub(crate) at: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Log {
    pub(crate) items: Vec<LogLine>,
    pub(crate) next: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LogLine {
    pub(crate) number: u64,
    pub(crate) at: u64,
    pub(crate) level: String,
    pub(crate) room: String,
    pub(crate) text: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Replies {
    pub(crate) items: Vec<Reply>,
    pub(crate) site: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Reply {
    pub(crate) id: String,
    pub(crate) parent: Option<String>,
    pub(crate) author: String,
    pub(crate) text: String,
    pub(crate) at: Option<u64>,
    pub(crate) likes: Option<u64>,
    pub(crate) by_creator: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Health {
    pub(crate) findings: Vec<Finding>,
    pub(crate) now: Sample,
    pub(crate) history: Vec<Sample>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Finding {
    pub(crate) state: String,
    pub(crate) title: String,
    pub(crate) said: String,
    pub(crate) todo: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Sample {
    pub(crate) at: u64,
    pub(crate) held: u64,
    pub(crate) free: u64,
    pub(crate) videos: u64,
    pub(crate) ours: u64,
    pub(crate) single: u64,
    pub(crate) lost: u64,
    pub(crate) received: u64,
    pub(crate) sent: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LeftWith {
    pub(crate) at: u64,
    pub(crate) with: Vec<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Scrubbed {
    pub(crate) begun: u64,
    pub(crate) ended: Option<u64>,
    pub(crate) blobs: u64,
    pub(crate) bytes: u64,
    pub(crate) of_bytes: u64,
    pub(crate) healed: u64,
    pub(crate) swept: u64,
    pub(crate) lost: Vec<LostParts>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct LostParts {
    pub(crate) video: String,
    pub(crate) blobs: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Freed {
    pub(crate) freed: u64,
}
