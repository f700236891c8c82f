//! Groups that mirror other groups.

use axum::{
    Json,
    extract::{Path, State},
};
use horahora_http::{
    error::ApiError,
    services::group_mirrors::{EndedMirror, MirrorEnd, MirrorList, NewMirror, NewMirrorConsent},
    state::Shared,
};

pub(crate) async fn list(
    State(state): Shared,
    Path(group): Path<String>,
) -> Result<Json<MirrorList>, ApiError> {
    Ok(Json(state.mirroring.list(&*state.memberships.group(&group)?)?))
}

pub(crate) async fn start(
    State(state): Shared,
    Path(group): Path<String>,
    Json(new): Json<NewMirror>,
) -> Result<Json<MirrorList>, ApiError> {
    let view = state.memberships.group(&group)?;
    state.mirroring.start(&view, &new).await?;
    Ok(Json(state.mirroring.list(&view)?))
}

pub(crate) async fn end(
    State(state): Shared,
    Path(group): Path<String>,
    Json(end): Json<MirrorEnd>,
) -> Result<Json<EndedMirror>, ApiError> {
    let view = state.memberships.group(&group)?;
    Ok(Json(state.mirroring.end(&view, &end).await?))
}

pub(crate) async fn consent(
    State(state): Shared,
    Path(group): Path<String>,
    Json(new): Json<NewMirrorConsent>,
) -> Result<Json<MirrorList>, ApiError> {
    let view = state.memberships.group(&group)?;
    state.mirroring.consent(&view, &new).await?;
    Ok(Json(state.mirroring.list(&view)?))
}
