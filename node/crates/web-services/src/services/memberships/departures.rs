//! Changes of roles, and the departure of members. Pages, commands and the API get the same refusals from here.

use std::{collections::BTreeSet, time::Duration};

use axum::http::StatusCode;
use horahora_ledger::{
    charter,
    events::Event,
    feeds::{MembershipError, membership},
    group_mirrors::revocations,
    groups::View,
    handovers::Departure,
    void_copies::{self, Decision},
};
use horahora_protocol::{
    NodeId,
    group::{GroupId, Role},
};
use horahora_replication::handover::{Membership, Progress, Stage};
use horahora_system::boxed;
use horahora_web::tr;
use tokio::time::timeout;

use super::Memberships;
use crate::{error::ApiError, params::node_id, services::succession::is_last_admin};

/// The answers that come with a departure or a lower role.
#[derive(Debug, Clone, Copy, Default)]
pub struct DepartureChoices {
    /// Whether the handover is skipped. This includes `anyway`.
    pub force: bool,
    /// Whether the node departs despite [`Memberships::departure_warning`].
    pub anyway: bool,
    /// Whether its verdicts outlast its role. A node with verdicts needs an answer.
    pub keep_verdicts: Option<bool>,
}

impl Memberships {
    /// Sets the role of a node in a group. A member hands over before it becomes a follower: this then waits up to `limit`, and
    /// returns the progress.
    #[boxed]
    pub async fn set_role(
        &self,
        (group, node): (&str, &str),
        role: Role,
        choices: DepartureChoices,
        limit: Duration,
    ) -> Result<Option<Progress>, ApiError> {
        let (view, node) = (self.group(group)?, node_id(node)?);
        let member = (view.id, node);
        membership::check_rule(&self.feeds, &view, &node, Some(role))?;
        if role == Role::Follower && view.group.counts(&node) {
            return Ok(Some(self.begin_handover(member, Departure::Demotion, choices, limit).await?));
        }
        if Some(role) < view.group.role(&node) {
            self.check_verdicts(member, choices)?;
            if let Some(stay) = choices.keep_verdicts {
                charter::keep_verdicts(&self.feeds, &view, &node, stay).await?;
            }
        }
        // The later choice of a role wins.
        if self.handovers.departure(member)? == Some(Departure::Demotion) {
            self.cancel_handover(member).await?;
        }
        membership::rule(&self.feeds, &view.id, &node, Some(role)).await?;
        Ok(None)
    }

    /// Starts the departure of a member, and waits for its end up to `limit`.
    #[boxed]
    pub async fn begin_handover(
        &self,
        member: Membership,
        departure: Departure,
        choices: DepartureChoices,
        limit: Duration,
    ) -> Result<Progress, ApiError> {
        self.check_departure(member, departure, choices)?;
        let (group, node) = member;
        let is_other = node != self.feeds.me();
        let is_new = self.handovers.departure(member)?.is_none();
        if let Some(stay) = choices.keep_verdicts.filter(|_| is_other) {
            self.keep_verdicts(&group, &node, stay).await?;
        }
        let mut progress = self.handovers.begin(member, departure, !choices.force).await?;
        let is_waiting = progress.borrow().stage == Stage::Copying;
        // The member may still reject videos during its handover, and nobody has agreed to let that lapse.
        if is_other && is_new && is_waiting && choices.keep_verdicts.is_none() {
            self.keep_verdicts(&group, &node, true).await?;
        }
        self.catalogue.events.emit(Event::Nodes);
        let _ = timeout(limit, progress.wait_for(|progress| progress.stage != Stage::Copying)).await;
        Ok(progress.borrow().clone())
    }

    /// Returns an error if a member may not depart, or if an answer is missing. A handover got its answers at its start.
    pub fn check_departure(
        &self,
        member: Membership,
        departure: Departure,
        choices: DepartureChoices,
    ) -> Result<(), ApiError> {
        let (group, node) = member;
        let is_other = node != self.feeds.me();
        if is_other {
            let view = self.catalogue.groups().get(&group).ok_or(MembershipError::UnknownGroup)?;
            membership::check_rule(&self.feeds, &view, &node, departure.role())?;
        }
        if self.handovers.departure(member)?.is_some() {
            return Ok(());
        }
        if is_other {
            self.check_verdicts(member, choices)?;
        }
        let Some(warning) = self.departure_warning(member)?.filter(|_| !choices.force && !choices.anyway)
        else {
            return Ok(());
        };
        let message = format!(
            "{warning} To continue, add `--anyway`, or `--force`, which also skips the handover. The API has `anyway` and `force`."
        );
        Err(ApiError::new(StatusCode::CONFLICT, "departure-unconfirmed", message).with_text(warning))
    }

    /// The warning for a node that would leave its group without an admin or a hidden copy.
    pub fn departure_warning(&self, (group, node): Membership) -> Result<Option<String>, ApiError> {
        let view = self.catalogue.groups().get(&group).ok_or(MembershipError::UnknownGroup)?;
        let mut warnings = Vec::new();
        // A node cannot leave its own group, and other admins cannot remove the last one.
        let may_leave = node == self.feeds.me() && group != self.feeds.home();
        let has_others = view.group.members.len() > 1;
        let absent = || self.safety.census().absent_members(&group);
        if may_leave && has_others && is_last_admin(&self.catalogue, &view, &node, &absent())? {
            warnings.push(tr("group-leave-last-admin").with("name", &view.name).to_string());
        }
        let mut copies = void_copies::reported(&self.catalogue)?;
        copies.retain(|copy| {
            copy.group == group && copy.holders == [node] && copy.decision != Some(Decision::Discard)
        });
        if !copies.is_empty() {
            warnings.push(tr("group-leave-hidden-copies").with("n", copies.len() as u64).to_string());
        }
        Ok((!warnings.is_empty()).then(|| warnings.join(" ")))
    }

    /// The members without which no take-back of a private source would reach this group's mirror.
    pub fn last_connecting(&self, view: &View) -> Result<BTreeSet<NodeId>, ApiError> {
        Ok(revocations::last_connecting(&self.catalogue, view)?)
    }

    /// Whether any of these nodes has approved or rejected something in a group.
    pub fn have_verdicts(&self, group: &GroupId, nodes: &[NodeId]) -> Result<bool, ApiError> {
        for node in nodes {
            if self.catalogue.approvals().has_verdicts_of(group, node)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A member that is to be removed.
    pub fn other_member(&self, group: &str, node: &str) -> Result<Membership, ApiError> {
        let member = (self.group(group)?.id, node_id(node)?);
        let own = MembershipError::NotAllowed(
            "only an admin who is closer to the group's founder than that node can change its role",
        );
        if member.1 == self.catalogue.me() { Err(own.into()) } else { Ok(member) }
    }

    /// Cancels the handover of a member, which then stays in its group.
    #[boxed]
    pub async fn cancel_handover(&self, member: Membership) -> Result<(), ApiError> {
        Ok(self.handovers.cancel(member).await.map_err(MembershipError::from)?)
    }

    /// Kept verdicts may be a vandal's, and lapsed ones publish rejected videos, so neither is a default.
    fn check_verdicts(&self, (group, node): Membership, choices: DepartureChoices) -> Result<(), ApiError> {
        if choices.keep_verdicts.is_none() && self.have_verdicts(&group, &[node])? {
            return Err(verdicts_undecided());
        }
        Ok(())
    }

    async fn keep_verdicts(&self, group: &GroupId, node: &NodeId, stay: bool) -> Result<(), MembershipError> {
        let view = self.catalogue.groups().get(group).ok_or(MembershipError::UnknownGroup)?;
        charter::keep_verdicts(&self.feeds, &view, node, stay).await
    }
}

/// The refusal of a removal or a lower role without an answer about the verdicts.
#[must_use]
pub fn verdicts_undecided() -> ApiError {
    let message = "Nothing was changed, because the member has approved or rejected videos. Choose whether that stays with \
                   `--keep-verdicts yes` or `no`, or with `keep_verdicts` in the API. If it lapses, approved videos wait again, \
                   and rejected or blocked ones are shown or downloaded unless they need approval.";
    ApiError::new(StatusCode::CONFLICT, "verdicts-undecided", message)
}
