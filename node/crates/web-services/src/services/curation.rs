//! Writes the statements with which a group describes itself and curates its videos, and decides who may.
//!
//! A statement is signed by the node and reaches the whole group, so only the node's admins act. Moderators decide for one node.

use std::{collections::BTreeMap, sync::Arc};

use axum::http::StatusCode;
use horahora_accounts::Rank;
use horahora_ledger::{
    catalogue::Catalogue,
    curation::{self, ChangeCounts, Curated},
    feeds::{Feeds, MembershipError},
    groups::View,
};
use horahora_protocol::{
    NodeId,
    curation::{MAX_DESCRIPTION_BYTES, Statement},
    group::{GroupId, Role},
    limits,
};
use horahora_system::boxed;
use horahora_user_actions::services::visibility::Viewer;
use horahora_web::tr;

use crate::{
    error::ApiError,
    state::{NodeParts, auth::Caller},
};

#[derive(Debug, Clone)]
pub struct Curation {
    catalogue: Catalogue,
    feeds: Feeds,
}

impl Curation {
    #[must_use]
    pub fn new(parts: &NodeParts) -> Self {
        Self { catalogue: parts.catalogue.clone(), feeds: parts.feeds.clone() }
    }

    /// The statements in effect in a group. They name videos and creators that a viewer may not see.
    pub(crate) fn of(&self, group: &GroupId) -> Result<Arc<Curated>, ApiError> {
        Ok(curation::of(&self.catalogue, group)?)
    }

    /// The present and former members that have made changes in a group.
    pub(crate) fn change_counts(&self, group: &GroupId) -> Result<BTreeMap<NodeId, ChangeCounts>, ApiError> {
        Ok(curation::change_counts(&self.catalogue, group)?)
    }

    /// Whether a viewer may correct tags, creators and titles in a group, and edit its lists.
    #[must_use]
    pub fn may_curate(&self, viewer: Viewer, group: &GroupId) -> bool {
        viewer.role == Some(Rank::Admin)
            && self
                .view(group)
                .is_ok_and(|view| curation::may_curate(&self.catalogue, &view).unwrap_or(false))
    }

    /// Whether a viewer may also describe a group, name its curators, undo a member's changes and accept donations.
    #[must_use]
    pub fn may_administer(&self, viewer: Viewer, group: &GroupId) -> bool {
        self.catalogue.groups().role(group) == Some(Role::Admin) && self.may_curate(viewer, group)
    }

    /// Publishes statements, which are in effect on this node when this returns. If one is refused, none is written.
    ///
    /// # Errors
    /// 400 `bad-statement`, 403 `not-allowed`, 404 `unknown-group`, and 409 `not-in-group` for a video that the group lacks.
    #[boxed]
    pub async fn publish(
        &self,
        caller: &Caller,
        group: &GroupId,
        statements: Vec<Statement>,
    ) -> Result<(), ApiError> {
        let view = self.check(caller, group, statements.iter().any(Statement::needs_admin))?;
        for statement in &statements {
            if !statement.is_bounded() {
                return Err(bad_statement());
            }
            if !curation::may_name(&self.catalogue, group, statement)? {
                let message = "The group does not have this video. Add the video to the group first.";
                return Err(ApiError::new(StatusCode::CONFLICT, "not-in-group", message)
                    .with_text(tr("curation-not-in-group")));
            }
        }
        Ok(curation::publish(&self.feeds, &view, statements).await?)
    }

    /// Names a member that may curate while the admins govern, or ends that. Its earlier statements stay.
    ///
    /// # Errors
    /// 403 `not-allowed`, 404 `unknown-group` and `unknown-node`.
    #[boxed]
    pub async fn set_curator(
        &self,
        caller: &Caller,
        group: &GroupId,
        node: NodeId,
        is_named: bool,
    ) -> Result<(), ApiError> {
        let view = self.check(caller, group, true)?;
        if self.of(group)?.curators.contains(&node) == is_named {
            return Ok(());
        }
        if is_named && !view.group.counts(&node) {
            return Err(unknown_member());
        }
        let last = curation::last_entries(&self.feeds, group, &node).await?;
        self.publish(caller, group, vec![Statement::Curator { node, is_named, last }]).await
    }

    /// Undoes the statements and edits of tags that this node has received from a present or former member, and returns their
    /// number. The values that they replaced return. The member keeps its rights.
    ///
    /// # Errors
    /// 403 `not-allowed`, 404 `unknown-group` and `unknown-node`.
    #[boxed]
    pub async fn revert(&self, caller: &Caller, group: &GroupId, node: NodeId) -> Result<usize, ApiError> {
        if !self.check(caller, group, true)?.group.has_been_member(&node) {
            return Err(unknown_member());
        }
        let count = self.change_counts(group)?.get(&node).map_or(0, |counts| counts.revertible);
        let last = curation::last_entries(&self.feeds, group, &node).await?;
        self.publish(caller, group, vec![Statement::Revert { node, last }]).await?;
        Ok(count)
    }

    /// Returns all reverted statements of a member to effect, and returns their number.
    ///
    /// # Errors
    /// 403 `not-allowed` and 404 `unknown-group`.
    #[boxed]
    pub async fn undo_revert(
        &self,
        caller: &Caller,
        group: &GroupId,
        node: NodeId,
    ) -> Result<usize, ApiError> {
        self.check(caller, group, true)?;
        let count = self.change_counts(group)?.get(&node).map_or(0, |counts| counts.reverted);
        if self.of(group)?.is_reverted(&node) {
            self.publish(caller, group, vec![Statement::Revert { node, last: Vec::new() }]).await?;
        }
        Ok(count)
    }

    /// The group, if the caller may write in it.
    fn check(&self, caller: &Caller, group: &GroupId, needs_admin: bool) -> Result<Arc<View>, ApiError> {
        let refusal = |message: &str| ApiError::new(StatusCode::FORBIDDEN, "not-allowed", message);
        if caller.rank != Some(Rank::Admin) || caller.reads {
            return Err(refusal("Only an admin of this node can change this for the whole group.")
                .with_text(tr("curation-needs-node-admin")));
        }
        let view = self.view(group)?;
        if needs_admin && !self.may_administer(caller.viewer(), group) {
            return Err(
                refusal("Only an admin of the group can change this.").with_text(tr("curation-needs-admin"))
            );
        }
        if !curation::may_curate(&self.catalogue, &view)? {
            let message = "This node cannot change this. It must be a member, and where admins govern, an admin must name it.";
            return Err(refusal(message).with_text(tr("curation-needs-naming")));
        }
        Ok(view)
    }

    /// The local group is no group to users.
    fn view(&self, group: &GroupId) -> Result<Arc<View>, ApiError> {
        let groups = self.catalogue.groups();
        groups
            .get(group)
            .filter(|view| view.id != groups.local())
            .ok_or_else(|| MembershipError::UnknownGroup.into())
    }
}

fn bad_statement() -> ApiError {
    let message = format!(
        "A text is empty or too long. Titles, tags, names and contacts can have {} bytes, and descriptions {MAX_DESCRIPTION_BYTES}.",
        limits::NAME_BYTES
    );
    ApiError::bad("bad-statement", message).with_text(tr("error-bad-statement"))
}

fn unknown_member() -> ApiError {
    ApiError::not_found("unknown-node", "The group has no member with this ID.")
}
