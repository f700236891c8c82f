//! Response bodies for nodes and groups. The descriptions of types and fields are in `web/locales/api`.

#![expect(
    dead_code,
    reason = "some enums only describe values that are received, or sent as types of the protocol crate"
)]

use std::collections::{BTreeMap, BTreeSet};

use horahora_protocol::{approval, community, group};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct NodeInfo {
    pub(crate) node_id: String,
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) addresses: Vec<String>,
    pub(crate) connected: u64,
    pub(crate) situation: String,
    pub(crate) announced: Announced,
    pub(crate) groups: Vec<Group>,
    #[schema(value_type = Disk)]
    pub(crate) disk: Option<Disk>,
    pub(crate) confined: String,
    pub(crate) encoder: String,
    pub(crate) tools: BTreeMap<String, Option<String>>,
    pub(crate) tools_status: Vec<ToolStatus>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Announced {
    pub(crate) keys: u64,
    pub(crate) told: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Disk {
    pub(crate) free: u64,
    pub(crate) total: u64,
    pub(crate) keep_free: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ToolStatus {
    pub(crate) name: String,
    pub(crate) state: String,
    pub(crate) progress: Option<f64>,
    pub(crate) message: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Group {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) role: String,
    pub(crate) private: bool,
    pub(crate) members: u64,
    pub(crate) since: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct GroupState {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) role: String,
    pub(crate) private: bool,
    pub(crate) members: u64,
    pub(crate) since: Option<u64>,
    pub(crate) state_digest: String,
    pub(crate) copies_digest: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MadeGroup {
    pub(crate) id: String,
    pub(crate) name: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Joined {
    pub(crate) state: String,
    pub(crate) id: String,
    pub(crate) name: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Waits {
    pub(crate) state: String,
    pub(crate) reason: String,
    pub(crate) reply_code: Option<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MadeTicket {
    pub(crate) ticket: String,
    pub(crate) expires_at: u64,
    pub(crate) link: String,
    pub(crate) situation: String,
    pub(crate) notes: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Role {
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

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Member {
    pub(crate) node_id: String,
    pub(crate) name: String,
    pub(crate) role: Role,
    pub(crate) via: String,
    pub(crate) here: bool,
    pub(crate) connected: bool,
    pub(crate) address_kind: Option<String>,
    pub(crate) address: Option<String>,
    pub(crate) version: Option<String>,
    pub(crate) last_seen: Option<u64>,
    pub(crate) head: Option<u64>,
    pub(crate) videos: Option<u64>,
    pub(crate) parts: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) free: Option<u64>,
    pub(crate) forked: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Brought {
    pub(crate) videos: u64,
    pub(crate) requests: u64,
    pub(crate) left_out: u64,
}

#[derive(Debug, Deserialize, Serialize, ToSchema)]
pub(crate) struct Policy {
    pub(crate) members_invite: bool,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Rules {
    #[schema(value_type = Approve)]
    pub(crate) approve: approval::Approve,
    #[schema(value_type = Vec<Category>)]
    pub(crate) categories: Vec<approval::Category>,
    #[schema(value_type = Approve)]
    pub(crate) show: approval::Approve,
    pub(crate) needed: u64,
    pub(crate) copies: u64,
    pub(crate) exceptions: Vec<String>,
    #[schema(value_type = Vec<Talk>)]
    pub(crate) off: BTreeSet<community::Talk>,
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

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Nodes {
    pub(crate) items: Vec<Peer>,
    pub(crate) refusals: BTreeMap<String, u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Peer {
    pub(crate) node_id: String,
    pub(crate) name: String,
    pub(crate) connected: bool,
    pub(crate) connected_since: Option<u64>,
    pub(crate) last_seen: u64,
    pub(crate) followed: bool,
    pub(crate) address: Option<String>,
    pub(crate) link: Option<String>,
    pub(crate) outgoing: Option<bool>,
    pub(crate) software: Option<String>,
    pub(crate) holds: Option<Holds>,
    pub(crate) bytes_in: u64,
    pub(crate) bytes_out: u64,
    pub(crate) blobs_in: u64,
    pub(crate) blobs_out: u64,
    pub(crate) rate_in: f64,
    pub(crate) rate_out: f64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Holds {
    pub(crate) videos: u64,
    pub(crate) parts: u64,
    pub(crate) bytes: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AddedNode {
    pub(crate) node_id: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Audit {
    pub(crate) node: String,
    pub(crate) asked: u64,
    pub(crate) proven: u64,
    pub(crate) at: u64,
    pub(crate) failing_since: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HolderState {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) whole: bool,
    pub(crate) counts: bool,
    pub(crate) audited_at: Option<u64>,
    pub(crate) failing_since: Option<u64>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Has {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) copies: String,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Outlook {
    pub(crate) copies: u64,
    pub(crate) videos: u64,
    pub(crate) fetched: Vec<Fetches>,
    pub(crate) lacking: u64,
    pub(crate) spare: Spare,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Fetches {
    pub(crate) node: String,
    pub(crate) name: String,
    pub(crate) videos: u64,
    pub(crate) bytes: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Spare {
    pub(crate) copies: u64,
    pub(crate) bytes: u64,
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
            off: BTreeSet::from([community::Talk::Danmaku]),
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
