//! Response bodies for videos that wait for approval. The descriptions of types and fields are in `web/locales/api`.

use horahora_http::schemas::{Ruling, Step};
use horahora_protocol::approval::{self, Subject};
use serde::Serialize;
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Queue {
    pub(crate) group: String,
    #[schema(value_type = Step)]
    pub(crate) step: approval::Step,
    pub(crate) needed: u64,
    pub(crate) waiting: u64,
    pub(crate) found: u64,
    pub(crate) more: bool,
    pub(crate) categories: Vec<NameCount>,
    pub(crate) creators: Vec<CreatorCount>,
    pub(crate) tags: Vec<TagCount>,
    pub(crate) items: Vec<Waiting>,
    pub(crate) standing: Vec<Standing>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct NameCount {
    // Version 0.1.0 returns null although its document only allows strings. Programs may rely on either, so both stay.
    #[schema(value_type = String)]
    pub(crate) name: Option<String>,
    pub(crate) count: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CreatorCount {
    pub(crate) site: String,
    pub(crate) id: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) count: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct TagCount {
    pub(crate) tag: String,
    pub(crate) count: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Waiting {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) url: String,
    pub(crate) creator: Option<String>,
    pub(crate) creator_id: Option<String>,
    pub(crate) tags: Vec<String>,
    pub(crate) category: Option<String>,
    pub(crate) duration_ms: u64,
    pub(crate) added: u64,
    pub(crate) requests: Vec<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Standing {
    #[schema(value_type = Object)]
    pub(crate) subject: Subject,
    pub(crate) ruling: Ruling,
    pub(crate) reason: String,
    pub(crate) at: u64,
    pub(crate) by: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Judged {
    pub(crate) subjects: u64,
}
