//! Tables and rows of moderation, and of users' lists and history.

use std::collections::BTreeMap;

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    moderation::{Action, Target},
};
use serde::{Deserialize, Serialize};

use crate::db::Table;

/// Saved items of users: favourites (`f`), videos to watch later (`w`) and history (`h`) under `person ‖ letter ‖ video`,
/// searches under `person ‖ s ‖ search`, own lists under `person ‖ l ‖ list`.
pub const SHELVES: Table<Timestamp> = Table::named("shelves");
/// Video lists of users, under their ids.
pub const LISTS: Table<ListRow> = Table::named("lists");

/// Time of the last backup, under [`BACKUP_KEY`].
pub const BACKUP_AT: Table<Timestamp> = Table::named("meta");
/// Key of the only row of [`BACKUP_AT`].
pub const BACKUP_KEY: &[u8] = b"backup_at";

/// A row of [`LISTS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListRow {
    /// Public key of the owner.
    pub owner: NodeId,
    pub owner_name: String,
    pub name: String,
    /// Description of the list.
    pub about: String,
    /// Whether other users can see the list.
    pub public: bool,
    /// Videos in the order of the list.
    pub videos: Vec<VideoId>,
    /// Time of the last change.
    pub at: Timestamp,
}

/// Custom pages written by admins, under `page/ ‖ name`.
pub const PAGES: Table<String> = Table::named("meta");
/// Videos hidden by earlier versions, under their ids. The next start converts them to measures.
pub const HIDDEN: Table<HiddenRow> = Table::named("hidden");
/// Moderation measures of this node and of others, under `address of the target ‖ node`.
pub const MEASURES: Table<MeasureRow> = Table::named("measures");
/// Nodes whose measures apply here, under their ids.
pub const TRUST: Table<TrustRow> = Table::named("trust");
/// Total weight of trusted nodes that must agree on a measure, under [`THRESHOLD_KEY`].
pub const THRESHOLD: Table<u32> = Table::named("meta");
/// Key of the only row of [`THRESHOLD`].
pub const THRESHOLD_KEY: &[u8] = b"threshold";
/// Moderation log: actions of moderators and admins, under `age ‖ 4 random bytes`.
pub const ACTIONS: Table<ActionRow> = Table::named("actions");

/// Reports of users and visitors, under the hash of their subject and author.
pub const REPORTS: Table<ReportRow> = Table::named("reports");

/// A row of [`REPORTS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportRow {
    /// Time of the last change by the author.
    pub at: Timestamp,
    /// Public key of the author. None for a visitor.
    pub by: Option<NodeId>,
    /// Name of the author. Empty for a visitor.
    pub by_name: String,
    /// Reported video, or the video of the reported comment.
    pub video: VideoId,
    pub comment: Option<Cid>,
    /// Category of the problem.
    pub kind: String,
    /// Description by the author.
    pub text: String,
    pub answer: Option<AnswerRow>,
}

/// Answer of a moderator to a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerRow {
    pub at: Timestamp,
    /// Name of the moderator.
    pub by: String,
    /// Text of the answer: how the report was handled.
    pub text: String,
}

/// A row of [`HIDDEN`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenRow {
    pub at: Timestamp,
    /// Name of the moderator.
    pub by: String,
    pub reason: String,
}

/// A row of [`MEASURES`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasureRow {
    /// Node that took the measure.
    pub node: NodeId,
    pub at: Timestamp,
    pub target: Target,
    pub action: Action,
    pub reason: String,
    /// Name of the moderator, for this node's own measures.
    pub by: Option<String>,
    /// Whether the measure is published to other nodes.
    pub told: bool,
}

/// A row of [`TRUST`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustRow {
    /// Node that publishes the measures.
    pub node: NodeId,
    /// Weight of the node's measures, at least 1.
    pub weight: u32,
}

/// A row of [`ACTIONS`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionRow {
    pub at: Timestamp,
    /// Name of the moderator or admin.
    pub who: String,
    /// Description of the action in English.
    pub what: String,
    /// Description in other languages, by language code.
    #[serde(default)]
    pub said: BTreeMap<String, String>,
}
