//! Response bodies for videos that wait for approval. The descriptions of types and fields are in `web/locales/api`.

use horahora_protocol::approval::{self, Subject};
use horahora_web_services::schemas::{Ruling, Step};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Queue {
    pub group: String,
    #[schema(value_type = Step)]
    pub step: approval::Step,
    pub needed: u64,
    pub waiting: u64,
    pub found: u64,
    pub more: bool,
    pub categories: Vec<NameCount>,
    pub creators: Vec<CreatorCount>,
    pub tags: Vec<TagCount>,
    pub items: Vec<Waiting>,
    pub standing: Vec<Standing>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct NameCount {
    pub name: Option<String>,
    pub count: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct CreatorCount {
    pub site: String,
    pub id: Option<String>,
    pub name: Option<String>,
    pub count: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct TagCount {
    pub tag: String,
    pub count: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Waiting {
    pub id: String,
    pub title: String,
    pub url: String,
    pub creator: Option<String>,
    pub creator_id: Option<String>,
    pub tags: Vec<String>,
    pub category: Option<String>,
    pub duration_ms: u64,
    pub added: u64,
    pub requests: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Standing {
    #[schema(value_type = Object)]
    pub subject: Subject,
    pub ruling: Ruling,
    pub reason: String,
    pub at: u64,
    pub by: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Judged {
    pub subjects: u64,
    pub still_shown: u64,
    pub still_rejected: u64,
    pub may_block: bool,
}
