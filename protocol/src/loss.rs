//! Entries that record the deliberate deletion of last copies.

use serde::{Deserialize, Serialize};

use crate::codec::Cid;

/// Maximum number of captures in one entry.
pub const MAX_CAPTURES: usize = 500;

/// The writing node deletes the last copies of these captures, and its admin has confirmed that. Members therefore do not report
/// them as lost, unless the admins govern the group and the writer is none of them. The entry deletes nothing on other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AcceptedLoss {
    /// Format version: 1.
    pub v: u8,
    /// Ids of the captures.
    pub captures: Vec<Cid>,
}

impl AcceptedLoss {
    /// Whether the list is within its limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        self.captures.len() <= MAX_CAPTURES
    }
}
