//! The volunteers of a group, and the disk space that this node gives as one.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{
    error::ApiError,
    services::volunteering::{NewOffer, OfferChange, Volunteers},
    state::Shared,
};

pub(crate) async fn show(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<Volunteers>, ApiError> {
    Ok(Json(state.memberships.volunteering.of(&state.memberships.group(&group)?.id)?))
}

pub(crate) async fn keep(
    State(state): Shared,
    Path(group): Path<String>,
    Json(new): Json<NewOffer>,
) -> Result<Json<OfferChange>, ApiError> {
    Ok(Json(state.memberships.volunteering.set(state.memberships.group(&group)?, new).await?))
}
