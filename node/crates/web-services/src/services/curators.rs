//! The members of a group with their right to curate, and with the number of their changes.

use std::collections::BTreeSet;

use horahora_ledger::groups::View;
use horahora_protocol::{NodeId, group::Role};
use horahora_user_actions::services::names::Names;

use super::curation::Curation;
use crate::{Service, error::ApiError};

crate::services! {
    /// Lists the curators of a group for the node's admins.
    pub struct Curators {
        curation: Service<Curation>,
        names: Service<Names>,
    }
}

/// A member, or a former one that has made changes.
#[derive(Debug, Clone)]
pub struct Curator {
    pub node: NodeId,
    pub name: String,
    /// None for a former member.
    pub role: Option<Role>,
    /// Whether the admins have named it.
    pub is_named: bool,
    /// Whether its new changes count.
    pub may_curate: bool,
    /// Number of its changes that an admin can undo.
    pub changes: usize,
    /// Number of its changes that an admin has undone.
    pub undone: usize,
}

impl Curators {
    /// All of them, by name.
    pub fn of(&self, view: &View) -> Result<Vec<Curator>, ApiError> {
        let (curated, counts) = (self.curation.of(&view.id)?, self.curation.change_counts(&view.id)?);
        let members = view.group.members.keys().filter(|node| view.group.counts(node));
        let nodes: BTreeSet<NodeId> = members.chain(counts.keys()).copied().collect();
        let curator = |node: NodeId| {
            let (role, is_named) = (view.group.role(&node), curated.curators.contains(&node));
            let is_entitled = is_named || role == Some(Role::Admin) || !view.group.is_governed();
            Curator {
                node,
                name: self.names.node(&node),
                role,
                is_named,
                may_curate: is_entitled && view.group.counts(&node),
                changes: counts.get(&node).map_or(0, |counts| counts.revertible),
                undone: counts.get(&node).map_or(0, |counts| counts.reverted),
            }
        };
        let mut all: Vec<Curator> = nodes.into_iter().map(curator).collect();
        all.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }
}
