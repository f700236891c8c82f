//! Entries that take a node's captures and requests out of a group.

use serde::{Deserialize, Serialize};

use crate::codec::Cid;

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
