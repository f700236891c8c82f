//! Successions: the bodies of feed entries of the kind `succession`. They decide what stays of a node after it has lost its role.
//!
//! Like charters, they never affect who is a member, so versions that do not read them compute the same members.

use serde::{Deserialize, Serialize};

use crate::{NodeId, limits};

/// The body of a feed entry of the kind `succession`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Succession {
    /// Format version: 1.
    pub v: u8,
    /// The node that has lost its role, or is about to.
    pub node: NodeId,
    /// The decision.
    pub clause: Clause,
}

/// A decision about a node's earlier entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Clause {
    /// A `leave` ends only its own incarnation. This clause ends the earlier ones. The node writes it before its `leave`, or
    /// else an admin does afterwards.
    Ends {
        /// The incarnation that has the `leave`.
        left_in: u64,
        /// The last entry of each earlier incarnation that counts: incarnation and `seq`.
        last: Vec<(u64, u64)>,
    },
    /// An admin sets whether the node's verdicts keep their weight when its role is taken away. The admin closest to the
    /// founder decides, with its last clause.
    Verdicts {
        /// Whether they stay.
        stay: bool,
    },
}

impl Succession {
    /// Whether the list is within its limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        match &self.clause {
            Clause::Ends { last, .. } => last.len() <= limits::LIVES,
            Clause::Verdicts { .. } => true,
        }
    }
}
