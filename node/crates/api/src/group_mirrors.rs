//! Groups that mirror other groups.

use axum::{Json, extract::Path};
use horahora_web_services::{
    Service,
    error::ApiError,
    services::{
        group_mirrors::{EndedMirror, MirrorEnd, MirrorList, Mirroring, NewMirror, NewMirrorConsent},
        memberships::Memberships,
        takeovers::{NewTakeover, TakeoverSummary, Takeovers},
    },
};

pub(crate) async fn list(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    Path(group): Path<String>,
) -> Result<Json<MirrorList>, ApiError> {
    Ok(Json(mirroring.list(&*memberships.group(&group)?)?))
}

pub(crate) async fn start(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    Path(group): Path<String>,
    Json(new): Json<NewMirror>,
) -> Result<Json<MirrorList>, ApiError> {
    let view = memberships.group(&group)?;
    mirroring.start(&view, &new).await?;
    Ok(Json(mirroring.list(&view)?))
}

pub(crate) async fn end(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    Path(group): Path<String>,
    Json(end): Json<MirrorEnd>,
) -> Result<Json<EndedMirror>, ApiError> {
    let view = memberships.group(&group)?;
    Ok(Json(mirroring.end(&view, &end).await?))
}

pub(crate) async fn take_over(
    memberships: Service<Memberships>,
    takeovers: Service<Takeovers>,
    Path(group): Path<String>,
    Json(new): Json<NewTakeover>,
) -> Result<Json<TakeoverSummary>, ApiError> {
    let view = memberships.group(&group)?;
    Ok(Json(takeovers.run(&view, &new).await?))
}

pub(crate) async fn consent(
    memberships: Service<Memberships>,
    mirroring: Service<Mirroring>,
    Path(group): Path<String>,
    Json(new): Json<NewMirrorConsent>,
) -> Result<Json<MirrorList>, ApiError> {
    let view = memberships.group(&group)?;
    mirroring.consent(&view, &new).await?;
    Ok(Json(mirroring.list(&view)?))
}
