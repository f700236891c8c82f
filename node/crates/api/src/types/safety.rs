//! Types for the safety of the archive, handovers and sharing. Their descriptions are in `web/locales/api`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ArchiveSafety {
    pub(crate) states: Vec<SafetyCount>,
    pub(crate) deleted: u64,
    pub(crate) rescued: u64,
    pub(crate) members: Vec<SoleCopies>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SafetyCount {
    pub(crate) state: String,
    pub(crate) videos: u64,
    pub(crate) advice: Option<String>,
    pub(crate) examples: Vec<NamedVideo>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct NamedVideo {
    pub(crate) id: String,
    pub(crate) title: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SoleCopies {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) connected: bool,
    pub(crate) only_here: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HandoverProgress {
    pub(crate) state: String,
    pub(crate) videos: u64,
    pub(crate) remaining: u64,
    pub(crate) bytes: u64,
    pub(crate) remaining_bytes: u64,
    pub(crate) reason: Option<String>,
    pub(crate) examples: Vec<NamedVideo>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PublicContent {
    pub(crate) videos: u64,
    pub(crate) personal: u64,
    pub(crate) requests: u64,
    pub(crate) examples: Vec<NamedVideo>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct Withdrawal {
    #[schema(required = false)]
    pub(crate) only_personal: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Withdrawn {
    pub(crate) videos: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Audience {
    pub(crate) visibility: String,
}
