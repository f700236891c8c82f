//! Entries that take a node's captures and requests out of a group.

use serde::{Deserialize, Serialize};

use crate::{
    VideoId,
    codec::{self, Cid},
};

/// Maximum number of captures, and of requests, in one entry.
pub const MAX_WITHDRAWN: usize = 500;

/// Captures and requests of the writing node no longer belong to the group. The entry has only hashes, so it reveals nothing
/// about them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Withdrawal {
    /// Format version: 1.
    pub v: u8,
    /// Ids of the captures.
    pub captures: Vec<Cid>,
    /// Ids of the requests.
    pub requests: Vec<Cid>,
}

impl Withdrawal {
    /// Whether both lists are within their limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        self.captures.len() <= MAX_WITHDRAWN && self.requests.len() <= MAX_WITHDRAWN
    }
}

/// The writing node takes a video back. Only that node reads the entry: after a restore, it no longer knows the video of a
/// recalled capture, because other nodes do not send the bodies about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PrivateMark {
    /// Format version: 1.
    pub v: u8,
    /// The address of the block `["private-mark", id of the video]` or `["only-me-mark", id of the video]`.
    pub video: Cid,
}

impl PrivateMark {
    /// The mark of a video.
    #[must_use]
    pub fn of(video: &VideoId) -> Self {
        Self { v: 1, video: codec::block(&("private-mark", video)).0 }
    }

    /// The mark of a video that is also limited to its owners.
    #[must_use]
    pub fn only_me(video: &VideoId) -> Self {
        Self { v: 1, video: codec::block(&("only-me-mark", video)).0 }
    }
}
