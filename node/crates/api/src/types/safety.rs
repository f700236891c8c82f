//! Types for the safety of the archive, handovers and sharing. Their descriptions are in `web/locales/api`.

use horahora_archive::proofs;
use horahora_web_services::error::Problem;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ArchiveSafety {
    pub states: Vec<SafetyCount>,
    #[serde(default)]
    pub pending: Vec<PendingCount>,
    #[serde(default)]
    pub total: u64,
    pub deleted: u64,
    pub rescued: u64,
    #[serde(default)]
    pub encrypted: u64,
    #[serde(default)]
    pub restoring: u64,
    #[serde(default)]
    pub leftovers: u64,
    #[serde(default)]
    pub unsent_changes: usize,
    #[serde(default)]
    pub awaited_groups: usize,
    #[serde(default)]
    pub needs_backup_file: bool,
    pub overwritten: Option<OverwrittenVideos>,
    #[serde(default)]
    pub undecided: Vec<UndecidedVideo>,
    pub members: Vec<SoleCopies>,
    #[serde(default)]
    pub copying: Vec<RemainingCopies>,
    pub copying_advice: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct OverwrittenVideos {
    pub videos: u64,
    pub message: String,
    pub advice: String,
    pub examples: Vec<NamedVideo>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct UndecidedVideo {
    pub id: String,
    pub title: String,
    pub group: String,
    pub cause: String,
    pub nodes: Vec<String>,
    pub may_decide: bool,
    pub message: String,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct SafetyDecision {
    pub(crate) videos: Vec<String>,
    pub(crate) get_back: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct RemainingCopies {
    pub node: String,
    pub videos: u64,
    pub bytes: u64,
    pub seconds: Option<u64>,
    pub provisional: bool,
    pub message: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SafetyCount {
    pub state: String,
    pub videos: u64,
    pub advice: Option<String>,
    pub examples: Vec<NamedVideo>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PendingCount {
    pub reason: String,
    pub videos: u64,
    pub message: String,
    pub advice: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct NamedVideo {
    pub id: String,
    pub title: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SoleCopies {
    pub node: String,
    pub name: String,
    pub connected: bool,
    pub only_here: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct HandoverProgress {
    pub state: String,
    pub videos: u64,
    pub remaining: u64,
    pub bytes: u64,
    pub remaining_bytes: u64,
    #[serde(default)]
    pub only_here: u64,
    pub reason: Option<String>,
    pub waiting: Option<String>,
    pub warning: Option<String>,
    pub examples: Vec<NamedVideo>,
    pub proof: Option<ProofProgress>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct DeletionProgress {
    pub state: String,
    pub proof: Option<ProofProgress>,
    pub freed: u64,
    pub error: Option<Problem>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ProofProgress {
    pub proven_bytes: u64,
    pub bytes: u64,
}

impl From<proofs::ProofProgress> for ProofProgress {
    fn from(progress: proofs::ProofProgress) -> Self {
        Self { proven_bytes: progress.proven_bytes, bytes: progress.bytes }
    }
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PublicContent {
    pub videos: u64,
    pub personal: u64,
    pub requests: u64,
    pub examples: Vec<NamedVideo>,
    #[serde(default)]
    pub groups: Vec<SharedContent>,
    pub kept_at_home: Vec<NamedVideo>,
    pub shared_by_default: Vec<NamedVideo>,
    pub shared_by_others: Vec<VideoOfOthers>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct VideoOfOthers {
    pub id: String,
    pub title: String,
    pub downloaded_by: Vec<String>,
    pub has_link: bool,
    pub kept: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct SharedContent {
    pub id: String,
    pub name: String,
    pub private: bool,
    pub videos: u64,
    pub personal: u64,
    pub requests: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct LinkAudience {
    pub goes_to_new_group: bool,
    pub visibility: String,
    pub group: Option<String>,
}

#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct Withdrawal {
    #[schema(required = false)]
    pub(crate) only_personal: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Withdrawn {
    pub videos: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Audience {
    pub visibility: String,
    #[serde(default)]
    pub taken_back: bool,
    #[serde(default)]
    pub offline_members: Vec<String>,
    #[serde(default)]
    pub holders: Vec<String>,
    #[serde(default)]
    pub in_former_group: bool,
    #[serde(default)]
    pub limited: bool,
    #[serde(default)]
    pub blocked: bool,
    #[serde(default)]
    pub rejections: Vec<super::blocks::Rejection>,
}
