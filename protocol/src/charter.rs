//! Charters: the bodies of feed entries of the kind `charter`.
//!
//! They are changes of a group that never affect who is a member. Versions that do not read them therefore still compute the
//! same members, roles and rules.

use serde::{Deserialize, Serialize};

use crate::{Cid, NodeId, limits};

/// The body of a feed entry of the kind `charter`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Charter {
    /// Format version: 1.
    pub v: u8,
    /// The change.
    pub clause: Clause,
}

/// A change of a group's charter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Clause {
    /// An admin sets whether the admins govern: their verdicts and measures apply on all members, and members change only
    /// their own requests. The highest number counts, and equal numbers are decided like those of policies.
    Govern {
        /// Number of the clause, from 1.
        number: u32,
        /// Whether the admins govern.
        admins_decide: bool,
        /// The last entry of each feed to which the earlier clauses apply: node, incarnation and `seq`.
        last: Vec<(NodeId, u64, u64)>,
    },
    /// An admin or the inviting member revokes a ticket. Nodes that it has admitted stay.
    Revoke {
        /// Address of the signed invitation.
        invite: Cid,
    },
}

impl Charter {
    /// Whether the list is within its limit.
    #[must_use]
    pub fn is_bounded(&self) -> bool {
        match &self.clause {
            Clause::Govern { last, .. } => last.len() <= limits::FEEDS,
            Clause::Revoke { .. } => true,
        }
    }
}
