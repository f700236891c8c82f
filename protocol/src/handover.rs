//! Entries that ask a group to copy what only one member has, before that member leaves.

use serde::{Deserialize, Serialize};

use crate::id::NodeId;

/// A member is about to leave or to be removed. Until then, its copies do not count when the others place theirs.
///
/// The entry counts if the member wrote it, or an admin who may remove the member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Handover {
    /// Format version: 1.
    pub v: u8,
    /// The member.
    pub node: NodeId,
    /// True when the handover starts, false when it ends.
    pub active: bool,
}
