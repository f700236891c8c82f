//! Enums of the OpenAPI document for the request bodies that services read. Their descriptions are in `web/locales/api`.

use horahora_accounts::{Rank, Scope};
use horahora_protocol::moderation::{Action, Target};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Ruling {
    /// Allowed.
    Approved,
    /// Rejected.
    Refused,
    /// Withdraws the earlier decision.
    Open,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Before a video is downloaded.
    Fetch,
    /// Before a downloaded video is shown to everyone.
    Show,
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Against {
    /// One video, by video id.
    Video,
    /// All videos by a creator, as `site/id`.
    Creator,
    /// Everything a user writes, by public key.
    Person,
    /// Everything from a node and its users, by node id.
    Node,
}

impl From<&Target> for Against {
    fn from(target: &Target) -> Self {
        match target {
            Target::Video(_) => Self::Video,
            Target::Creator { .. } => Self::Creator,
            Target::Person(_) => Self::Person,
            Target::Node(_) => Self::Node,
        }
    }
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MeasureAction {
    /// Show the content, regardless of the blocklists.
    Lift,
    /// Show it to moderators only.
    Hide,
    /// Show it to nobody and do not send it to other nodes.
    TakeDown,
}

impl From<Action> for MeasureAction {
    fn from(action: Action) -> Self {
        match action {
            Action::Lift => Self::Lift,
            Action::Hide => Self::Hide,
            Action::TakeDown => Self::TakeDown,
        }
    }
}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// The video does not play.
    Broken,
    /// The video violates a person's rights.
    Rights,
    /// The video harms a person.
    Harm,
    /// The video is illegal.
    Unlawful,
    /// The video is for adults only.
    Adult,
    /// The video is advertising.
    Spam,
    /// Anything else, explained in the text.
    Other,
}

impl From<&str> for Kind {
    /// Converts the kind of a stored report, one of `moderation::KINDS`.
    fn from(kind: &str) -> Self {
        match kind {
            "broken" => Self::Broken,
            "rights" => Self::Rights,
            "harm" => Self::Harm,
            "unlawful" => Self::Unlawful,
            "adult" => Self::Adult,
            "spam" => Self::Spam,
            _ => Self::Other,
        }
    }
}

#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum May {
    /// Read-only access.
    Read,
    /// Role `viewer`.
    Viewer,
    /// Role `trusted`.
    Trusted,
    /// Role `moderator`.
    Moderator,
    /// Role `admin`.
    Admin,
}

impl From<Scope> for May {
    fn from(scope: Scope) -> Self {
        match scope.rank {
            _ if scope.reads => Self::Read,
            Rank::Viewer => Self::Viewer,
            Rank::Trusted => Self::Trusted,
            Rank::Moderator => Self::Moderator,
            Rank::Admin => Self::Admin,
        }
    }
}
