//! Comments, danmaku, votes and numbers of views.
//!
//! A person's comments, danmaku and votes are signed with the person's own key, so no node can invent them. The node
//! with the person's account publishes them in its feed.

use serde::{Deserialize, Serialize};

use crate::{
    codec::Cid,
    id::{NodeId, VideoId},
    limits,
    sign::{Signable, Signed},
    time::Timestamp,
};

/// The body of a feed entry of the kind `said`: a comment, danmaku or vote by a person with an account on the writing
/// node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserPost {
    /// Format version: 1.
    pub v: u8,
    /// The person's display name, at most [`limits::PERSON_NAME_BYTES`].
    pub name: String,
    /// The comment, danmaku or vote, signed by the person.
    pub act: Signed<Act>,
}

/// A comment, danmaku or vote. Its id is the address of the signed block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Act {
    /// Format version: 1.
    pub v: u8,
    /// The person's public key, in the same form as a node's id.
    pub who: NodeId,
    /// The node with the person's account. Only that node may publish this record.
    pub home: NodeId,
    /// Time of writing, by the clock of that node.
    pub at: Timestamp,
    /// The video to which it belongs.
    pub video: VideoId,
    /// The content.
    pub what: PostContent,
}

impl Signable for Act {
    const PURPOSE: &'static str = "horahora/act/1";

    fn signer(&self) -> NodeId {
        self.who
    }
}

/// The content of an [`Act`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PostContent {
    /// A comment below the video.
    Comment {
        /// The text, at most [`limits::COMMENT_BYTES`].
        text: String,
        /// The id of the comment to which this is a reply.
        reply_to: Option<Cid>,
    },
    /// A danmaku comment, shown over the video.
    Danmaku {
        /// Time in the video in milliseconds.
        at_ms: u64,
        /// The text, at most [`limits::DANMAKU_BYTES`].
        text: String,
        /// Text colour: `0xrrggbb`.
        colour: u32,
        /// Position of the text.
        place: Place,
    },
    /// A vote. Only the person's latest vote for a video counts.
    Vote(Vote),
    /// Deletes an earlier comment or danmaku of the same person.
    Erase {
        /// The id of that comment or danmaku.
        target: Cid,
    },
}

/// Features that a group can switch off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Feature {
    /// Comments below videos.
    Comments,
    /// Danmaku over videos.
    Danmaku,
    /// Votes for and against videos.
    Votes,
    /// Counting of views.
    Views,
}

/// Position of a danmaku comment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Place {
    /// Scrolls across the video.
    Scroll,
    /// Fixed at the top.
    Top,
    /// Fixed at the bottom.
    Bottom,
}

/// A person's vote for a video.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Vote {
    /// The person likes the video.
    Up,
    /// The person dislikes the video.
    Down,
    /// Withdraws an earlier vote.
    None,
}

/// The body of a feed entry of the kind `removal`: a moderator of the writing node hides a comment or danmaku. It
/// counts if the person's account is on that node or if the node is an admin of the group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Removal {
    /// Format version: 1.
    pub v: u8,
    /// The id of the hidden comment or danmaku.
    pub target: Cid,
    /// The reason, at most [`limits::REASON_BYTES`].
    pub reason: String,
}

/// The body of a feed entry of the kind `views`: total numbers of views on the writing node. The greatest number for a
/// video counts, and the numbers of all nodes are added: a grow-only counter (Shapiro et al., "A
/// comprehensive study of Convergent and Commutative Replicated Data Types", 2011).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Views {
    /// Format version: 1.
    pub v: u8,
    /// Videos and their numbers of views, at most [`limits::VIEWED`].
    pub videos: Vec<(VideoId, u64)>,
}

impl Feature {
    /// All features.
    pub const ALL: [Self; 4] = [Self::Comments, Self::Danmaku, Self::Votes, Self::Views];

    /// The feature's name in JSON and in forms.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Comments => "comments",
            Self::Danmaku => "danmaku",
            Self::Votes => "votes",
            Self::Views => "views",
        }
    }
}

impl PostContent {
    /// The feature that must be switched on for this content. `None` for deletions, which are always allowed.
    #[must_use]
    pub fn talk(&self) -> Option<Feature> {
        match self {
            Self::Comment { .. } => Some(Feature::Comments),
            Self::Danmaku { .. } => Some(Feature::Danmaku),
            Self::Vote(_) => Some(Feature::Votes),
            Self::Erase { .. } => None,
        }
    }
}

impl UserPost {
    /// Whether all texts are within their limits and the format version is known.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        let act = self.act.claimed();
        let text = match &act.what {
            PostContent::Comment { text, .. } => text.len() <= limits::COMMENT_BYTES,
            PostContent::Danmaku { text, colour, .. } => {
                text.len() <= limits::DANMAKU_BYTES && *colour <= 0xff_ffff
            }
            PostContent::Vote(_) | PostContent::Erase { .. } => true,
        };
        act.v == 1 && text && !self.name.is_empty() && self.name.len() <= limits::PERSON_NAME_BYTES
    }
}
