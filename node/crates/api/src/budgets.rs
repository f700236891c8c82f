//! The disk space that this node gives to a group.

use axum::{Json, extract::Path};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{budgets::Budgets, copies::Copies, memberships::Memberships},
};

use crate::{
    body::Body,
    types::groups::{Budget, NewBudget},
};

pub(crate) async fn show(
    budgets: Service<Budgets>,
    copies: Service<Copies>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
) -> Result<Json<Budget>, ApiError> {
    let view = memberships.group(&group)?;
    let status = budgets.status(&view.id, &*copies.summary().await?)?;
    Ok(Json(Budget {
        budget: status.own.budget,
        used: status.own.used,
        taken_down: status.taken_down_bytes,
        reserve: status.own.reserve,
        room: status.own.room,
        mirror_room: status.mirror_room,
        offered: status.demand.offered,
        needed: status.demand.needed,
        lacking: status.demand.lacking(),
        waiting: status.demand.waiting_videos,
    }))
}

pub(crate) async fn set(
    budgets: Service<Budgets>,
    copies: Service<Copies>,
    memberships: Service<Memberships>,
    Path(group): Path<String>,
    body: Body<NewBudget>,
) -> Result<Json<Budget>, ApiError> {
    let new = body.read_strictly("bad-budget")?;
    budgets.set(&*memberships.group(&group)?, new.budget).await?;
    show(budgets, copies, memberships, Path(group)).await
}
