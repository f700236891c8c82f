//! Rows of comments, danmaku, votes and counters.

use horahora_protocol::{
    Cid, NodeId, Timestamp, VideoId,
    community::{PostContent, Vote},
    group::GroupId,
};
use serde::{Deserialize, Serialize};

/// A row of [`super::POSTS`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PostRow {
    /// Address of the signed act.
    pub id: Cid,
    /// Public key of the author.
    pub who: NodeId,
    /// Name of the author on their node.
    pub name: String,
    /// Node of the author.
    pub home: NodeId,
    /// Time at which the act was signed.
    pub at: Timestamp,
    /// Video that the act is about.
    pub video: VideoId,
    /// Content: a comment or danmaku.
    pub what: PostContent,
    /// Groups in which it was published.
    pub groups: Vec<GroupId>,
    /// Reason why it is hidden, if it is.
    pub gone: Option<Gone>,
}

/// Reason why a comment or danmaku is hidden. Also a row of [`super::ERASED`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Gone {
    /// The author deleted it.
    Erased,
    /// A moderator removed it for this reason.
    Removed(String),
}

/// A row of [`super::VOTES`].
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct VoteRow {
    pub at: Timestamp,
    pub vote: Vote,
}

/// A row of [`super::TALLIES`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Tally {
    pub up: u64,
    pub down: u64,
    /// Number of visible comments.
    pub comments: u64,
    /// Number of visible danmaku, without those from the original site.
    pub danmaku: u64,
    /// Number of views on each node.
    pub views: Vec<(NodeId, u64)>,
}

impl Tally {
    /// Number of views on all nodes.
    #[must_use]
    pub fn viewed(&self) -> u64 {
        self.views.iter().fold(0, |sum, (_, views)| sum.saturating_add(*views))
    }

    /// Number of views on one node.
    #[must_use]
    pub fn viewed_on(&self, node: &NodeId) -> u64 {
        self.views.iter().find(|(known, _)| known == node).map_or(0, |(_, views)| *views)
    }

    /// Updates the view count of a node. Returns whether it is higher than before.
    pub fn count(&mut self, node: NodeId, views: u64) -> bool {
        match self.views.iter_mut().find(|(known, _)| *known == node) {
            Some((_, known)) if *known >= views => return false,
            Some((_, known)) => *known = views,
            None => self.views.push((node, views)),
        }
        true
    }
}
