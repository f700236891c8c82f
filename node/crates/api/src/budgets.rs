//! The disk space that this node gives to a group.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{error::ApiError, state::Shared};

use crate::{
    body::Body,
    types::groups::{Budget, NewBudget},
};

pub(crate) async fn show(State(state): Shared, Path(group): Path<String>) -> Result<Json<Budget>, ApiError> {
    let view = state.memberships.group(&group)?;
    let status = state.budgets.status(&view.id, &*state.copies.summary().await?)?;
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
    State(state): Shared,
    Path(group): Path<String>,
    body: Body<NewBudget>,
) -> Result<Json<Budget>, ApiError> {
    let new = body.read_strictly("bad-budget")?;
    state.budgets.set(&*state.memberships.group(&group)?, new.budget).await?;
    show(State(state), Path(group)).await
}
