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

#[derive(Debug)]
pub struct ProblemTexts {
    /// The key of the health check's title.
    pub title: &'static str,
    pub situation: Text,
    /// The next step.
    pub step: Text,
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

    #[must_use]
    pub fn texts(self, group: &str) -> ProblemTexts {
        match self {
            Self::VoidAdmission => ProblemTexts {
                title: "health-void",
                situation: tr("health-void-said").with("group", group),
                step: tr("health-void-do"),
            },
            Self::NoAdmin => ProblemTexts {
                title: "health-no-admin",
                situation: tr("health-no-admin-said").with("group", group),
                step: tr("health-no-admin-do"),
            },
        }
    }
}

/// The problem of a group with its next step, if there is one.
#[must_use]
pub fn group_warning(groups: &Groups, view: &View) -> Option<String> {
    let ProblemTexts { situation, step, .. } = GroupProblem::of(groups, view)?.texts(&view.name);
    Some(format!("{situation} {step}"))
}

/// Whether a group would have no admin without this node. An admin that is `absent`, or already handing over its videos, is no
/// successor.
pub(super) fn is_last_admin(
    catalogue: &Catalogue,
    view: &View,
    node: &NodeId,
    absent: &[NodeId],
) -> Result<bool, StoreError> {
    let leaving = handovers::leaving(&catalogue.store, catalogue.groups())?;
    let is_leaving = |admin: &NodeId| leaving.iter().any(|one| one.group == view.id && one.node == *admin);
    Ok(view.admins().any(|admin| admin == node)
        && view.admins().all(|admin| admin == node || absent.contains(admin) || is_leaving(admin)))
}
