//! Response bodies for comments, danmaku, votes, reports and uploads. The descriptions of types and fields are in
//! `web/locales/api`.

use horahora_protocol::community;
use horahora_user_actions::comments::destinations::{Destination, Group, GroupKind};
use horahora_web_services::{schemas::Kind, services::comments::Danmaku};
use serde::Serialize;
use utoipa::ToSchema;

use crate::types::groups::Talk;

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct UserReport {
    pub(crate) id: String,
    pub(crate) at: u64,
    pub(crate) by: String,
    pub(crate) video: String,
    pub(crate) comment: Option<String>,
    pub(crate) kind: Kind,
    pub(crate) text: String,
    pub(crate) answer: Option<ReportAnswer>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ReportAnswer {
    pub(crate) at: u64,
    pub(crate) by: String,
    pub(crate) text: String,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Vote {
    /// For the video.
    Up,
    /// Against the video.
    Down,
    /// No vote.
    None,
}

impl From<community::Vote> for Vote {
    fn from(vote: community::Vote) -> Self {
        match vote {
            community::Vote::Up => Self::Up,
            community::Vote::Down => Self::Down,
            community::Vote::None => Self::None,
        }
    }
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Voted {
    pub(crate) up: u64,
    pub(crate) down: u64,
    pub(crate) vote: Vote,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Comments {
    pub(crate) items: Vec<Comment>,
    pub(crate) count: u64,
    pub(crate) votes: Votes,
    pub(crate) views: Views,
    #[schema(value_type = Vec<Talk>)]
    pub(crate) off: Vec<community::Feature>,
    pub(crate) destinations: PostDestinations,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PostDestinations {
    pub(crate) comments: Option<PostDestination>,
    pub(crate) danmaku: Option<PostDestination>,
    pub(crate) votes: Option<PostDestination>,
    pub(crate) views: Option<PostDestination>,
}

#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct PostDestination {
    pub(crate) fingerprint: String,
    pub(crate) local: bool,
    pub(crate) groups: Vec<PostGroup>,
    pub(crate) unreached: Vec<PostGroup>,
}

impl From<Destination> for PostDestination {
    fn from(destination: Destination) -> Self {
        Self {
            fingerprint: destination.fingerprint(),
            local: destination.is_local(),
            groups: destination.named().into_iter().map(PostGroup::from).collect(),
            unreached: destination.unreached().into_iter().map(PostGroup::from).collect(),
        }
    }
}

#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct PostGroup {
    pub(crate) name: String,
    pub(crate) public: bool,
    pub(crate) own: bool,
}

impl From<&Group> for PostGroup {
    fn from(group: &Group) -> Self {
        let own = group.kind == GroupKind::Own;
        Self { name: group.name.clone(), public: own || group.kind == GroupKind::Public, own }
    }
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Votes {
    pub(crate) up: u64,
    pub(crate) down: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Views {
    pub(crate) here: u64,
    pub(crate) everywhere: u64,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Comment {
    pub(crate) id: String,
    pub(crate) who: String,
    pub(crate) name: String,
    pub(crate) node: String,
    pub(crate) at: u64,
    pub(crate) text: Option<String>,
    pub(crate) reply_to: Option<String>,
    pub(crate) gone: Option<String>,
    pub(crate) reply_destination: Option<PostDestination>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AllDanmaku {
    pub(crate) form: String,
    pub(crate) comments: Vec<Danmaku>,
}

#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Upload {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) offset: u64,
    pub(crate) state: String,
    pub(crate) by: String,
    pub(crate) changed_at: u64,
    pub(crate) title: Option<String>,
    pub(crate) description: Option<String>,
    pub(crate) tags: Option<Vec<String>>,
    pub(crate) video: Option<String>,
    pub(crate) reason: Option<String>,
}
