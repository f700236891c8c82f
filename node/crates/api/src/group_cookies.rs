//! Whether a group may use this node's cookies.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{error::ApiError, services::lending::GroupCookies, state::Shared};

pub(crate) async fn show(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<GroupCookies>, ApiError> {
    let view = state.memberships.group(&group)?;
    Ok(Json(state.lending.get(&view)?))
}

pub(crate) async fn set(
    State(state): Shared,
    Path(group): Path<String>,
    Json(choice): Json<GroupCookies>,
) -> Result<Json<GroupCookies>, ApiError> {
    let view = state.memberships.group(&group)?;
    state.lending.set(&view, choice).await?;
    Ok(Json(choice))
}
