//! Warnings about a group that has lost its admins or is about to, and about a void admission of this node.

use horahora_ledger::{
    catalogue::Catalogue,
    groups::{Groups, View},
    handovers,
};
use horahora_protocol::NodeId;
use horahora_storage::db::StoreError;
use horahora_web::{Text, tr};

/// A state of a group that only people can end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupProblem {
    VoidAdmission,
    NoAdmin,
}

impl GroupProblem {
    #[must_use]
    pub fn of(groups: &Groups, view: &View) -> Option<Self> {
        // A group that a node has for itself needs no successor.
        let is_own = view.founder() == groups.me() && view.group.members.len() == 1;
        if groups.has_void_admission(view) {
            Some(Self::VoidAdmission)
        } else {
            (groups.takes_part(view) && !is_own && view.admins().next().is_none()).then_some(Self::NoAdmin)
        }
    }

    /// The key of the health check's title, the situation, and the next step.
    #[must_use]
    pub fn texts(self, group: &str) -> (&'static str, Text, Text) {
        match self {
            Self::VoidAdmission => {
                ("health-void", tr("health-void-said").with("group", group), tr("health-void-do"))
            }
            Self::NoAdmin => {
                ("health-no-admin", tr("health-no-admin-said").with("group", group), tr("health-no-admin-do"))
            }
        }
    }
}

/// The problem of a group with its next step, if there is one.
#[must_use]
pub fn group_warning(groups: &Groups, view: &View) -> Option<String> {
    let (_, situation, step) = GroupProblem::of(groups, view)?.texts(&view.name);
    Some(format!("{situation} {step}"))
}

/// Whether a group would have no admin without this node. An admin that is already handing over its videos is no successor.
pub(super) fn is_last_admin(catalogue: &Catalogue, view: &View, node: &NodeId) -> Result<bool, StoreError> {
    let leaving = handovers::leaving(&catalogue.store, catalogue.groups())?;
    let is_leaving = |admin: &NodeId| leaving.iter().any(|one| one.group == view.id && one.node == *admin);
    Ok(view.admins().any(|admin| admin == node)
        && view.admins().all(|admin| admin == node || is_leaving(admin)))
}
