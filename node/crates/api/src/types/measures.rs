//! Request and response bodies for moderation measures, logs, health and repair. The descriptions of types and fields are in
//! `web/locales/api`.

use horahora_web_services::schemas::{Against, MeasureAction};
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

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Log {
    pub items: Vec<LogLine>,
    pub next: Option<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LogLine {
    pub number: u64,
    pub at: u64,
    pub level: String,
    pub room: String,
    pub text: String,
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

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Health {
    pub findings: Vec<Finding>,
    pub now: Sample,
    pub history: Vec<Sample>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Finding {
    pub state: String,
    pub title: String,
    pub said: String,
    pub todo: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Sample {
    pub at: u64,
    pub held: u64,
    pub free: u64,
    pub videos: u64,
    pub ours: u64,
    pub single: u64,
    pub lost: u64,
    pub received: u64,
    pub sent: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftWith {
    pub at: u64,
    pub with: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Scrubbed {
    pub begun: u64,
    pub ended: Option<u64>,
    pub blobs: u64,
    pub bytes: u64,
    pub of_bytes: u64,
    pub healed: u64,
    pub swept: u64,
    pub lost: Vec<LostParts>,
    pub failure: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct LostParts {
    pub video: String,
    pub blobs: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Freed {
    pub freed: u64,
}
