//! Response bodies for nodes and groups. The descriptions of types and fields are in `web/locales/api`.

#![expect(
    dead_code,
    reason = "some enums only describe values that are received, or sent as types of the protocol crate"
)]

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{approval, community, group};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::safety::NamedVideo;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeInfo {
    pub node_id: String,
    pub name: String,
    pub version: String,
    pub addresses: Vec<String>,
    pub connected: u64,
    #[serde(default)]
    pub situation: String,
    pub announced: Announced,
    pub groups: Vec<Group>,
    #[schema(value_type = Disk)]
    pub disk: Option<Disk>,
    pub confined: String,
    pub encoder: String,
    pub tools: BTreeMap<String, Option<String>>,
    pub tools_status: Vec<ToolStatus>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Announced {
    pub keys: u64,
    pub told: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Disk {
    pub free: u64,
    pub total: u64,
    pub keep_free: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct ToolStatus {
    pub name: String,
    pub state: String,
    pub progress: Option<f64>,
    pub message: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Group {
    pub id: String,
    pub name: String,
    pub role: String,
    pub private: bool,
    pub members: u64,
    pub since: Option<u64>,
    pub successor: Option<String>,
    pub warning: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Left {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct GroupState {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) role: String,
    pub(crate) private: bool,
    pub(crate) members: u64,
    pub(crate) since: Option<u64>,
    pub(crate) successor: Option<String>,
    pub(crate) warning: Option<String>,
    pub(crate) state_digest: String,
    pub(crate) copies_digest: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct MadeGroup {
    pub id: String,
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Joined {
    pub state: String,
    pub id: String,
    pub name: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Waits {
    pub state: String,
    pub reason: String,
    pub reply_code: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct MadeTicket {
    pub ticket: String,
    pub expires_at: u64,
    #[serde(default)]
    pub link: String,
    #[serde(default)]
    pub situation: String,
    #[serde(default)]
    pub notes: Vec<String>,
    #[serde(default)]
    pub warnings: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Also decides who is in the group.
    Admin,
    /// Adds videos to the group.
    Member,
    /// Reads only.
    Follower,
}

impl From<group::Role> for Role {
    fn from(role: group::Role) -> Self {
        match role {
            group::Role::Admin => Self::Admin,
            group::Role::Member => Self::Member,
            group::Role::Follower => Self::Follower,
        }
    }
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Admitted {
    /// Adds videos to the group.
    Member,
    /// Reads only.
    Follower,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Member {
    pub node_id: String,
    pub name: String,
    pub role: Role,
    pub via: String,
    pub here: bool,
    pub connected: bool,
    pub upgrade_needed: bool,
    pub address_kind: Option<String>,
    pub address: Option<String>,
    pub version: Option<String>,
    pub last_seen: Option<u64>,
    pub head: Option<u64>,
    pub videos: Option<u64>,
    pub parts: Option<u64>,
    pub bytes: Option<u64>,
    pub free: Option<u64>,
    #[serde(default)]
    pub room: Option<u64>,
    pub forked: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Brought {
    pub videos: u64,
    #[serde(default)]
    pub requests: u64,
    #[serde(default)]
    pub left_out: u64,
    pub kept_subscriptions: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(default)]
    pub rejected: Vec<NamedVideo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(default)]
    pub personal: Vec<NamedVideo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(default)]
    pub kept_personal: Vec<NamedVideo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(default)]
    pub kept_private: Vec<NamedVideo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[serde(default)]
    pub kept_unconfirmed: Vec<NamedVideo>,
}

#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub struct Policy {
    pub members_invite: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Budget {
    pub budget: Option<u64>,
    pub used: u64,
    pub taken_down: u64,
    pub reserve: u64,
    pub room: u64,
    pub mirror_room: Option<u64>,
    pub offered: u64,
    pub needed: u64,
    pub lacking: u64,
    pub waiting: u64,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewBudget {
    pub(crate) budget: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Charter {
    pub admins_decide: bool,
    pub apply_takedowns: bool,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewCharter {
    pub(crate) admins_decide: Option<bool>,
    pub(crate) apply_takedowns: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct OpenTicket {
    pub id: String,
    pub group: String,
    pub name: String,
    pub uses: u32,
    pub created_at: u64,
    pub expires_at: u64,
}

#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct RevokedTicket {
    pub(crate) ticket: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct MemberContributions {
    pub subscriptions: u64,
    pub uploads: u64,
    pub invitees: Vec<String>,
    #[serde(default)]
    pub has_verdicts: bool,
    #[serde(default)]
    pub invitees_have_verdicts: bool,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct GroupViewers {
    pub allowed: bool,
    pub everywhere: Option<bool>,
    pub here: Option<bool>,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewGroupViewers {
    pub(crate) everywhere: Option<bool>,
    pub(crate) here: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Rules {
    #[schema(value_type = Approve)]
    pub approve: approval::Approve,
    #[schema(value_type = Vec<Category>)]
    pub categories: Vec<approval::Category>,
    #[schema(value_type = Approve)]
    pub show: approval::Approve,
    pub needed: u64,
    pub copies: u64,
    pub exceptions: Vec<String>,
    #[schema(value_type = Vec<Talk>)]
    pub off: BTreeSet<community::Feature>,
}

impl From<approval::Rules> for Rules {
    fn from(rules: approval::Rules) -> Self {
        Self {
            approve: rules.approve,
            categories: rules.categories,
            show: rules.show,
            needed: rules.further.saturating_add(1).into(),
            copies: rules.copies.into(),
            exceptions: rules.exceptions.iter().map(ToString::to_string).collect(),
            off: rules.off,
        }
    }
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Talk {
    /// Comments below videos.
    Comments,
    /// Comments shown over the video.
    Danmaku,
    /// Votes.
    Votes,
    /// The view counter.
    Views,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Approve {
    /// No video needs approval.
    Never,
    /// Videos need approval if the group has no video by their creator and has approved none.
    NewCreators,
    /// All videos need approval.
    Always,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Category {
    pub(crate) name: String,
    pub(crate) words: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Nodes {
    pub items: Vec<Peer>,
    pub refusals: BTreeMap<String, u64>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Peer {
    pub node_id: String,
    pub name: String,
    pub connected: bool,
    pub upgrade_needed: bool,
    pub connected_since: Option<u64>,
    pub last_seen: u64,
    pub followed: bool,
    pub address: Option<String>,
    pub link: Option<String>,
    pub outgoing: Option<bool>,
    pub software: Option<String>,
    pub holds: Option<Holds>,
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub blobs_in: u64,
    pub blobs_out: u64,
    pub rate_in: f64,
    pub rate_out: f64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Holds {
    pub videos: u64,
    pub parts: u64,
    pub bytes: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AddedNode {
    pub(crate) node_id: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Audit {
    pub node: String,
    pub asked: u64,
    pub proven: u64,
    pub at: u64,
    pub failing_since: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct HolderState {
    pub node: String,
    pub name: String,
    pub whole: bool,
    pub counts: bool,
    pub audited_at: Option<u64>,
    pub failing_since: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Has {
    pub node: String,
    pub name: String,
    pub copies: String,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Outlook {
    pub copies: u64,
    pub videos: u64,
    pub fetched: Vec<Fetches>,
    pub lacking: u64,
    pub spare: Spare,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Fetches {
    pub node: String,
    pub name: String,
    pub videos: u64,
    pub bytes: u64,
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct Spare {
    pub copies: u64,
    pub bytes: u64,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn rules_have_all_their_fields() {
        let rules = approval::Rules {
            approve: approval::Approve::NewCreators,
            further: 1,
            copies: 2,
            exceptions: vec!["3 tag:mad".parse().unwrap()],
            off: BTreeSet::from([community::Feature::Danmaku]),
            ..approval::Rules::default()
        };
        let told = json!({
            "approve": "new-creators",
            "categories": [],
            "show": "never",
            "needed": 2,
            "copies": 2,
            "exceptions": ["3 tag:mad"],
            "off": ["danmaku"],
        });
        assert_eq!(json!(Rules::from(rules)), told);
    }
}
