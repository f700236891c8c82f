//! Facts: changes of a group with checked signatures, and the feed entries that contain them.

use std::collections::BTreeMap;

use crate::{
    approval::Rules,
    charter::Clause,
    codec::Cid,
    group::{Change, GroupId, GroupKey, Role, invite::Admission},
    id::NodeId,
    succession::Succession,
};

/// The feed entry that contains a fact.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The writing node.
    pub node: NodeId,
    /// Its incarnation.
    pub incarnation: u64,
    /// The entry's position in the feed.
    pub seq: u64,
}

/// A change of a group with checked signatures.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fact {
    /// See [`Change::Admit`].
    Admit {
        /// Address of the signed invitation.
        invite: Cid,
        /// The inviting member.
        issuer: NodeId,
        /// The role that the invitation gives.
        role: Role,
        /// Number of nodes that may use the invitation.
        uses: u32,
        /// The admitted node.
        node: NodeId,
        /// The incarnation in which the admitted node writes.
        incarnation: u64,
        /// Address of the signed request to join.
        redemption: Cid,
    },
    /// See [`Change::Rule`].
    Rule {
        /// The node whose role is set.
        node: NodeId,
        /// The new role. `None` removes the node.
        role: Option<Role>,
        /// Its last entries that still count, by incarnation.
        last: BTreeMap<u64, u64>,
    },
    /// See [`Change::Policy`].
    Policy {
        /// Number of the policy.
        number: u32,
        /// Whether members who are not admins may invite.
        members_invite: bool,
        /// Last admissions that stay valid, by node and incarnation.
        last: BTreeMap<(NodeId, u64), u64>,
    },
    /// See [`Change::Rules`].
    Rules {
        /// Number of the rules.
        number: u32,
        /// The new rules.
        rules: Rules,
    },
    /// See [`Change::Key`].
    Key(GroupKey),
    /// See [`Change::Leave`].
    Leave,
    /// A clause of the group's charter.
    Charter(Clause),
    /// A decision about the entries of a node that loses its role.
    Succession(Succession),
}

/// All known facts about a group, by the entry that contains them.
pub type Facts = BTreeMap<Place, Fact>;
/// Nodes with a proven conflicting history, with the incarnation and `seq` of the first conflicting entry.
pub type Forks = BTreeMap<NodeId, (u64, u64)>;

impl Fact {
    /// Converts a change from a feed entry. Returns `None` if it contains an invalid signature.
    #[must_use]
    pub fn of(group: &GroupId, change: &Change) -> Option<Self> {
        Some(match change {
            Change::Admit { invite, redemption } => {
                let Admission { invite, redemption } = Admission::decode(group, invite, redemption)?;
                Self::Admit {
                    invite: invite.block().0,
                    issuer: invite.issuer,
                    role: invite.role,
                    uses: invite.uses,
                    node: redemption.node,
                    incarnation: redemption.incarnation,
                    redemption: redemption.block().0,
                }
            }
            Change::Rule { node, role, last } => {
                Self::Rule { node: *node, role: *role, last: last.iter().copied().collect() }
            }
            Change::Policy { number, members_invite, last } => Self::Policy {
                number: *number,
                members_invite: *members_invite,
                last: last.iter().map(|(node, incarnation, seq)| ((*node, *incarnation), *seq)).collect(),
            },
            Change::Rules { number, rules } => Self::Rules { number: *number, rules: rules.clone() },
            Change::Key(key) => Self::Key(key.clone()),
            Change::Leave => Self::Leave,
        })
    }
}
