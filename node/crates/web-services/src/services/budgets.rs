//! The disk space that this node gives to its groups, and the space that the groups need.

use axum::http::StatusCode;
use horahora_archive::{
    jobs::Jobs,
    safety::{Demand, Safety, Summary},
};
use horahora_ledger::{
    budgets::GroupSpace,
    catalogue::{Catalogue, Totals},
    events::Event,
    feeds::membership,
    group_mirrors,
    groups::View,
};
use horahora_protocol::{group::GroupId, rendezvous::ReplyCode};
use horahora_storage::tables::Code;
use horahora_system::{boxed, disk::size, settings::written::gigabytes};
use horahora_web::{Text, tr};

use crate::{error::ApiError, state::NodeParts};

/// The space of one group.
#[derive(Debug, Clone)]
pub struct BudgetStatus {
    /// The space on this node.
    pub own: GroupSpace,
    /// The part of the used space whose videos were taken down.
    pub taken_down_bytes: u64,
    /// The space on all members.
    pub demand: Demand,
    /// Bytes that are left for mirrored videos on this node, if the group mirrors another one.
    pub mirror_room: Option<u64>,
    /// Size of the latest mirrored video that did not fit. A group without videos has no mean size.
    refused_bytes: u64,
}

impl BudgetStatus {
    /// The needed and the offered space, with the queue.
    pub fn demand_text(&self) -> Text {
        let Demand { needed, offered, waiting_videos, video_bytes, .. } = self.demand;
        match (waiting_videos, video_bytes) {
            (0, _) => tr("budget-demand").with("needed", size(needed)),
            (_, 0) if needed == 0 => tr("budget-demand-unknown"),
            _ => tr("budget-demand-queue").with("needed", size(needed)).with("n", waiting_videos),
        }
        .with("offered", size(offered))
    }

    /// Whether a mirror has used the space that it gets without a budget.
    #[must_use]
    pub fn mirror_needs_budget(&self) -> bool {
        let is_used_up =
            |room: u64| room < self.demand.video_bytes.saturating_mul(2).max(self.refused_bytes).max(1);
        self.own.budget.is_none() && self.mirror_room.is_some_and(is_used_up)
    }
}

/// The space of this node for a further mirror of a group, in bytes.
#[derive(Debug, Clone, Copy)]
pub struct MirrorSpace {
    pub budget: Option<u64>,
    /// The present size of the group on this node.
    pub used: u64,
    /// Space for mirrored videos with the present budget, or without one.
    pub room: u64,
    /// Space for mirrored videos with any budget.
    pub spare: u64,
}

/// Shows and changes the budgets of this node.
#[derive(Debug, Clone)]
pub struct Budgets {
    catalogue: Catalogue,
    jobs: Jobs,
    safety: Safety,
}

impl Budgets {
    pub fn new(parts: &NodeParts) -> Self {
        Self { catalogue: parts.catalogue.clone(), jobs: parts.jobs.clone(), safety: parts.safety.clone() }
    }

    pub fn status(&self, group: &GroupId, summary: &Summary) -> Result<BudgetStatus, ApiError> {
        let (space, has_mirror) =
            (self.safety.space(), !group_mirrors::active(&self.catalogue, group)?.is_empty());
        Ok(BudgetStatus {
            own: space.of(group),
            taken_down_bytes: self.catalogue.holdings.taken_down_bytes(group)?,
            demand: self.safety.demand(group, summary),
            mirror_room: has_mirror.then(|| space.mirror_room(group)),
            refused_bytes: self.catalogue.budgets.reserved(group).refused_mirrored,
        })
    }

    /// The videos of a group on this node.
    #[must_use]
    pub fn stored(&self, group: &GroupId) -> Totals {
        self.catalogue.holdings.totals_in(group)
    }

    #[must_use]
    pub fn for_mirror(&self, group: &GroupId) -> MirrorSpace {
        let space = self.safety.space();
        let GroupSpace { budget, used, .. } = space.of(group);
        MirrorSpace { budget, used, room: space.mirror_room(group), spare: space.spare_room() }
    }

    /// Sets the budget of a group in bytes, or removes it.
    #[boxed]
    pub async fn set(&self, view: &View, bytes: Option<u64>) -> Result<(), ApiError> {
        if !self.catalogue.groups().takes_part(view) {
            let text = || tr("budget-not-member");
            return Err(ApiError::new(StatusCode::FORBIDDEN, "not-a-member", text()).with_text(text()));
        }
        self.store(&view.id, bytes).await
    }

    /// Joins the group of a ticket with a budget that already applies to the first download. A refusal restores the earlier one.
    pub async fn join_with<T: Send>(
        &self,
        ticket: &str,
        bytes: Option<u64>,
        join: impl Future<Output = Result<T, ApiError>> + Send,
    ) -> Result<T, ApiError> {
        if bytes.is_none() || ReplyCode::is_meant(ticket) {
            return join.await;
        }
        let (_, ticket) = membership::read_ticket(ticket)?;
        let invite = ticket.invite().map_err(horahora_ledger::feeds::MembershipError::from)?;
        let earlier = self.catalogue.budgets.get(&invite.group);
        self.store(&invite.group, bytes).await?;
        let joined = join.await;
        if joined.is_err() {
            self.store(&invite.group, earlier).await?;
        }
        joined
    }

    async fn store(&self, group: &GroupId, bytes: Option<u64>) -> Result<(), ApiError> {
        self.catalogue.budgets.set(group, bytes)?;
        self.catalogue.store.durable().await?;
        self.catalogue.copies().announce();
        self.jobs.queue().try_again(&[Code::DiskFull])?;
        self.catalogue.events.emit(Event::Nodes);
        Ok(())
    }
}

/// Parses a size such as `500 GB`. A bare number means gigabytes, and an empty text means no budget.
pub fn parse_budget(text: &str) -> Result<Option<u64>, ApiError> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let wrong = |_| ApiError::bad("bad-budget", tr("budget-bad")).with_text(tr("budget-bad"));
    Ok(Some((gigabytes(text.trim()).map_err(wrong)? * 1e9).round() as u64))
}
