//! Response bodies for the blocks of groups. The descriptions of types and fields are in `web/locales/api`.

use horahora_protocol::approval::Subject;
use horahora_web_services::services::blocks::BlockReason;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::safety::NamedVideo;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Block {
    pub group: String,
    pub group_name: String,
    #[schema(value_type = Object)]
    pub subject: Subject,
    pub title: Option<String>,
    pub reason: BlockReason,
    pub note: String,
    pub earlier: bool,
    pub at: u64,
    pub by: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct BlockEffect {
    pub group: String,
    pub group_name: String,
    pub subjects: u64,
    pub earlier: u64,
    pub identical: Vec<NamedVideo>,
    pub outside: Vec<NamedVideo>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Unblocked {
    pub group: String,
    pub group_name: String,
    pub subjects: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Rejection {
    pub group: String,
    pub group_name: String,
    pub reason: String,
    pub stays_at_home: bool,
}
